/* SPDX-License-Identifier: Apache-2.0 */
/* What the scheduler has decided about a ResourceClaim, and the writes that lead there. Pure. */
#ifndef SCHED_DEVICES_CLAIM_STEPS_H
#define SCHED_DEVICES_CLAIM_STEPS_H

#include "sched/objects.h"

#define DEVICE_BINDING_S 600 /* From an allocation until its binding conditions must be true. */

enum claim_step {
	CLAIM_DONE,
	CLAIM_CREATE,   /* The claim for extended resources. */
	CLAIM_PROTECT,  /* Adds the finalizer. */
	CLAIM_ALLOCATE, /* And reserves. */
	CLAIM_RESERVE,
	CLAIM_ANNOUNCE, /* Names the claim for extended resources in the pod's status. */
	CLAIM_RETRACT, /* Removes that name, if a later attempt has chosen a node with a device plugin. */
	/* For a pod that fits no node. */
	CLAIM_UNRESERVE,
	CLAIM_DEALLOCATE,
	CLAIM_DELETE,
};

struct claim_choice {
	const char *key;
	const char *uid;                /* NULL: the claim is to be created. */
	int64_t revision;               /* On which the decision is based. */
	enum claim_step goal;           /* CLAIM_RESERVE or a later one; CLAIM_DONE: nothing. */
	struct value allocation;        /* Null if the claim has one. */
	struct value devices, mappings; /* For CLAIM_ANNOUNCE, see struct extended_claim. */
};

struct claim_pod {
	const char *ns, *name, *uid;
};

/* Returns why the goal cannot be reached any more, or NULL with the next write. `claim` may be NULL. */
const char *sched_claim_next(const struct claim_choice *choice, const struct object *claim,
			     const struct claim_pod *pod, bool is_held, enum claim_step *ret);
/* The body of that write as JSON. Patches are strategic. */
void sched_claim_write(struct buf *out, enum claim_step step, const struct claim_choice *choice,
		       const struct object *claim, const struct claim_pod *pod);

enum claim_readiness { CLAIM_READY, CLAIM_WAITING, CLAIM_FAILED, CLAIM_TIMED_OUT };
/* Have drivers set the binding conditions of the allocated devices (KEP-5007)? */
enum claim_readiness sched_claim_readiness(const struct object *claim, int64_t now_s);

#endif
