/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The facts for health/health.h, from this master's memory. Nothing here writes, or asks another
 * machine. Any thread with RCU.
 */
#ifndef MASTER_HEALTH_FACTS_H
#define MASTER_HEALTH_FACTS_H

#include "health/process/judgement.h"
#include "master/certificates.h"

struct health_sources {
	const struct config *config;
	struct store *store;
	struct session_table *sessions;
	const struct master_certificates *certificates;
	struct login *login;
};

/* facts.c: what State/Status lacks, for commands: {member, stopped, overdueBackups, backupChecks}. */
struct value health_facts_of_master(struct arena *a, const struct health_sources *from);
/* All but `objects`. `member` is that of the function above, with whatever the caller has added. */
struct value health_facts_of_cluster(struct arena *a, const struct health_sources *from,
				     const struct value *own, uint64_t uptime_ms);

struct health_input {
	struct judgement judgement;
	struct value facts;
	enum health_need need;  /* Only HEALTH_FOR_DOCTOR has pods that are well. */
	struct store_kv **held; /* References to what the judgement borrows. */
	size_t held_count;
};
/* objects.c: gives the judgement its objects. Of those, `facts` gets only `objects.nodes`. */
void health_input_read(struct health_input *in, struct store *store);
void health_input_end(struct health_input *in);
/* For a stored pod: whether it has succeeded, or is ready and has hardly restarted. Pure. */
bool health_is_pod_well(struct bytes stored);

/*
 * rollouts.c: an object with a member "upgrade", "reboots" or "restarts" for each plan that waits for a
 * person. Its value is the message.
 */
struct value health_stopped_rollouts(struct store *store, struct arena *a);

#endif
