/* SPDX-License-Identifier: Apache-2.0 */
/* Extended resources that a DeviceClass provides (KEP-5004): the scheduler makes a claim for them. */
#ifndef SCHED_DEVICES_EXTENDED_H
#define SCHED_DEVICES_EXTENDED_H

#include "sched/objects.h"

/* The class for the name of a resource, or NULL. The newest of several wins, then the first by name. */
const struct object *sched_extended_class(const struct objects *o, struct bytes resource);

struct extended_claim {
	struct value devices;  /* spec.devices of the claim. */
	struct value mappings; /* For status.extendedResourceClaimStatus of the pod. */
};

/* Adds the requests of the pod's containers for one resource. Borrows the arguments. */
void sched_extended_add(struct arena *a, struct extended_claim *claim, const struct value *pod,
			const char *resource, const char *class_name);

#endif
