/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the facts and has them judged; docs/internals/master/doctor.md describes them. Blocks. */
#ifndef CLI_DOCTOR_COLLECT_H
#define CLI_DOCTOR_COLLECT_H

#include "cli/grammar/call.h"
#include "daemon/client/masters.h"
#include "health/process/judgement.h"

/*
 * What does not answer is a fact, and no error. The result is in the arena of the call. After an
 * error it may still have `local`, and findings about that.
 */
struct err *doctor_collect(const struct call *call, bool with_logs, struct value *ret,
			   struct findings *ret_found) MUST_CHECK;

/* ---- between the files collect*.c ---- */

struct collection {
	struct arena *a;
	const struct call *call;
	bool with_logs;
	struct masters masters;
	struct request_target api; /* The best master; without `tls` if none answers. */
	struct value facts;
	struct judgement judgement;
};
struct err *collect_masters(struct collection *c) MUST_CHECK;
void collect_local(struct collection *c);
void collect_kubeconfig(struct collection *c);

#endif
