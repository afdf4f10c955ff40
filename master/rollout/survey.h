/* SPDX-License-Identifier: Apache-2.0 */
/* What the leader's store says about the machines of a plan. Any thread with RCU; nothing waits. */
#ifndef MASTER_ROLLOUT_SURVEY_H
#define MASTER_ROLLOUT_SURVEY_H

#include "api/server/session/session_table.h"
#include "master/rollout/step.h"
#include "store/store.h"

/*
 * Sets all facts but those that only the component knows: time, window, calls and examination.
 * `sessions` NULL: the masters do not report whether they are ready.
 */
struct rollout_facts rollout_survey(struct store *s, struct session_table *sessions,
				    uint64_t now_ms, struct arena *a, const struct rollout *plan);
struct value rollout_read_node(struct store *s, struct arena *a, const char *name); /* Or null. */
/* An upgrade names only the member, but its order also replaces the agent, whatever its node is called. */
struct rollout_machine rollout_add_node(struct store *s, struct arena *a,
					const struct rollout_machine *m);

#endif
