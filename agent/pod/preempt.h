/* SPDX-License-Identifier: Apache-2.0 */
/* Which pods a node ends to make room for a critical pod that no scheduler has placed. Pure. */
#ifndef AGENT_POD_PREEMPT_H
#define AGENT_POD_PREEMPT_H

#include "agent/pod/admit.h"

/*
 * refusal: of pod_admit for the same pods, with shortages. Returns for each of the others whether it has to
 * end, in the arena. NULL: ending all that may be preempted would not make enough room.
 */
const bool *preempt_choose(struct arena *a, const struct value *pod,
			   const struct admit_refusal *refusal, const struct value *const *others,
			   size_t other_count);

#endif
