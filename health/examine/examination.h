/* SPDX-License-Identifier: Apache-2.0 */
/* Has the agents examine their machines and probe the network, for `tripod doctor` and the leader. */
#ifndef HEALTH_EXAMINE_EXAMINATION_H
#define HEALTH_EXAMINE_EXAMINATION_H

#include "daemon/client/request.h"
#include "health/examine/plan.h"
#include "health/process/judgement.h"

struct examination {
	struct arena *a;
	struct judgement *judgement; /* Has the objects, and makes the plans. */
	struct request_target api;   /* A master with a leader. */
	enum health_depth depth;
	const struct value *wanted; /* Names of nodes; NULL or empty: all. */
	bool with_logs;
	int64_t keep_ms;    /* How long the agents should keep their probe pods; 0: a minute. */
	bool is_passive;    /* The machines leave out the tests that write to their disks. */
	const char *tested; /* The node that runs its test pod; NULL = none. */
};
/* Adds `machines` and `leftOut` to facts that have `objects.nodes`. Blocks for up to 40 s. */
void examination_run(const struct examination *x, struct value *facts);
/* Adds what the objects call for: dry runs, further lists, Secrets and logs. Needs only the members up to `api`. */
void examination_follow_up(const struct examination *x, struct value *facts);

bool examination_is_hollow(const struct value *node); /* There is no machine to examine. */
/* Moves the error of a job into `to`, as `code` and `error`. Returns whether there was one. */
bool examination_take_error(struct arena *a, struct request_job *job, struct value *to);

#endif
