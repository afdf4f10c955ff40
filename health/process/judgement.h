/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the judges, and all else that reads users' objects for a diagnosis, in a child process with
 * limits (docs/internals/master/doctor.md). Calls block. All calls for one judgement are on one thread.
 */
#ifndef HEALTH_PROCESS_JUDGEMENT_H
#define HEALTH_PROCESS_JUDGEMENT_H

#include <stdatomic.h>

#include "health/health.h"
#include "health/process/frame.h"
#include "health/process/launch.h"

#define JUDGEMENT_SECRETS health_list_count /* As a list: items for the fact `secrets`. */

enum judgement_step {
	JUDGEMENT_FINDINGS,
	JUDGEMENT_PROBES, /* For the enum health_depth in the fact `depth`. */
	JUDGEMENT_TRIALS,
	JUDGEMENT_DELETIONS,
	JUDGEMENT_SPLIT_LISTS,
	JUDGEMENT_CUSTOM_LISTS,
	JUDGEMENT_LOGS,
	JUDGEMENT_SECRET_READS,
	JUDGEMENT_TRAFFIC,
	JUDGEMENT_DIGEST,
	JUDGEMENT_STEPS,
};

struct judgement_input {
	enum frame_type type;
	size_t list;
	struct bytes key, data; /* Borrowed until judgement_end. */
};

struct judgement {
	struct arena *a;
	/*
	 * The fact `unjudged`, an object. Failures add members, whose `retryAtMs` says until when on
	 * the monotonic clock a later judgement should begin with them.
	 */
	struct value unjudged;
	/* Of a master, which sets the flag when it stops. NULL: this is a command. */
	const atomic_bool *abandon;
	const char *failure; /* Why nothing could be judged; NULL: something could. */
	uint64_t cpu_us;     /* Of the steps that have succeeded. */

	/* Private. */
	struct judgement_input *inputs;
	size_t input_count, sent_count;
	struct health_process process;
};

void judgement_add(struct judgement *j, struct judgement_input input);
/* Adds those of health_lists that the facts have. Steps do not send these lists again. */
void judgement_add_lists(struct judgement *j, const struct value *facts);
/* Leaves out the largest namespaces until the others have at most so many bytes. */
void judgement_limit_input(struct judgement *j, size_t bytes_max);
/* Null: `failure` is set. */
struct value judgement_run(struct judgement *j, enum judgement_step step,
			   const struct value *facts);
/* After a failure of any step, the only finding is JudgementFails. */
struct findings judgement_find(struct judgement *j, const struct value *facts);
void judgement_end(struct judgement *j);

/* ---- attempt.c ---- */

struct judgement_fault {
	const char *cause;
	const char *object; /* The key of FRAME_FAULT. NULL: the process has ended without one. */
	uint64_t spent_ms;
};
/* Runs a step once, in the present process or a new one. False: the process is gone. */
bool judgement_attempt(struct judgement *j, enum judgement_step step, const struct value *facts,
		       struct value *ret, struct judgement_fault *ret_fault);
/* The namespace with which the input is left out. Empty: it is always needed. */
struct bytes judgement_owner(const struct judgement_input *input);

#endif
