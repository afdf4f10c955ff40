/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A master's judgement of the cluster, by the functions of `tripod doctor`. It works only on demand, on
 * threads that exist only meanwhile. Any thread with RCU, unless a comment says otherwise.
 */
#ifndef MASTER_HEALTH_MONITOR_H
#define MASTER_HEALTH_MONITOR_H

#include "health/finding.h"
#include "master/health/facts.h"

struct health_monitor;
/* These two on the main thread, while no API server runs. The sources are first read on demand. */
struct health_monitor *health_monitor_new(const struct health_sources *sources);
void health_monitor_free(struct health_monitor *m); /* Before the store closes. */
void health_monitor_stop(struct health_monitor *m); /* From now on, judgements fail at once. */

/*
 * Has a machine and up to four other ready nodes examined and probed now; NULL: all. Returns a ticket.
 * A newer request replaces an older one. daemon_wake is called when the result is there.
 */
uint64_t health_monitor_examine(struct health_monitor *m, const char *machine);
enum examination_state {
	EXAMINATION_RUNNING,
	EXAMINATION_DONE,    /* *ret has all findings, in the arena. */
	EXAMINATION_UNKNOWN, /* The request was replaced. */
};
enum examination_state health_monitor_result(struct health_monitor *m, uint64_t ticket,
					     struct arena *a, struct findings *ret);

/* ---- for the notifier ---- */

struct health_round {
	uint64_t for_ms;     /* Of the alerts. The leader starts probes if they are due. */
	bool with_workloads; /* Otherwise their objects are not even read. */
	bool has_probes;     /* Result: current probes and a full examination are included. */
	uint64_t cpu_us;     /* Result: what the process of the judges has used. */
};
struct findings health_monitor_round(struct health_monitor *m, struct arena *a,
				     struct health_round *round);
void health_monitor_set_alert_problem(struct health_monitor *m, const char *text); /* NULL: none. */

#endif
