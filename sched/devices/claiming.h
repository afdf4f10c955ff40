/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a decision about the ResourceClaims of a pod: PreBind and PostFilter of DynamicResources. */
#ifndef SCHED_DEVICES_CLAIMING_H
#define SCHED_DEVICES_CLAIMING_H

#include "sched/sched_impl.h"

struct claiming;

/* Holds the chosen devices and begins to write. The caller ends it with sched_claiming_abandon. */
struct claiming *sched_claiming_start(struct sched *s, const struct pod *p,
				      const struct decision *d);
/* Gives up a claim of a pod that fits no node. Ends by itself. */
void sched_claiming_release(struct sched *s, const struct pod *p, const struct decision *d);
/*
 * May the pod be bound to the node? If it never will, *ret_problem says why; it is valid until
 * sched_claiming_abandon.
 */
bool sched_claiming_is_ready(struct claiming *c, const struct pod *p, const char **ret_problem);
/* It is freed when the outcome of its last write is known. Accepts NULL. */
void sched_claiming_abandon(struct claiming *c);

/* After changes of claims or of the term. */
void sched_claimings_continue(struct sched *s);
/* No write may be in flight. */
void sched_claimings_free(struct sched *s);

#endif
