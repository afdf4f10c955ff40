/* SPDX-License-Identifier: Apache-2.0 */
/* The downward API: fields that a pod can read about itself. Pure. */
#ifndef AGENT_STORAGE_VOLUME_DOWNWARD_H
#define AGENT_STORAGE_VOLUME_DOWNWARD_H

#include "api/machinery/value.h"

/* Allocatable resources of the node: the default for unset limits. */
struct downward_node {
	int64_t cpu_milli, memory_bytes, ephemeral_bytes;
};

void volume_downward_node(const struct value *allocatable, struct downward_node *ret);

/* Value of an ObjectFieldSelector path that is allowed in files (metadata.*). Borrowed from the pod
 * or in the arena. BAD_REQUEST: unsupported path. */
struct err *volume_downward_field(struct arena *a, const struct value *pod, const char *path,
				  struct bytes *ret) MUST_CHECK;
/* Value of a ResourceFieldSelector; `own` is the container if the selector names none. */
struct err *volume_downward_resource(struct arena *a, const struct value *pod,
				     const struct value *own, const struct value *selector,
				     const struct downward_node *node,
				     struct bytes *ret) MUST_CHECK;

#endif
