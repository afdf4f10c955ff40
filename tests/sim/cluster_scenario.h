/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scenarios of the simulated cluster.
 */
#ifndef TESTS_SIM_CLUSTER_SCENARIO_H
#define TESTS_SIM_CLUSTER_SCENARIO_H

#include "tests/sim/cluster.h"

/* ---- a rollout (cluster_rollout.c) ---- */

enum rollout_fault {
	ROLLOUT_KILL,    /* The leader's process is killed. */
	ROLLOUT_POWER,   /* Its machine loses power. */
	ROLLOUT_DEPOSE,  /* It is cut off from the other masters; nodes and user still reach it. */
	ROLLOUT_ISOLATE, /* It is cut off from everyone. */
	ROLLOUT_FAULTS
};
const char *rollout_fault_name(enum rollout_fault fault);
bool rollout_fault_parse(const char *text, enum rollout_fault *ret);

/* Creates a cluster whose Deployment was just given a new template. */
struct cluster *rollout_begin(const struct cluster_options *o);
/* Runs to the next revision. False: the rollout is complete, or the run has failed. */
bool rollout_advance(struct cluster *c);
/* Makes the leader fail now; then the cluster must reach the requested state. `at` is the number
 * of this step. */
void rollout_strike(struct cluster *c, enum rollout_fault fault, uint64_t at);

/* ---- random workload and faults (cluster_random.c) ---- */

/* Runs them for this many virtual seconds; then the cluster must reach the requested state. */
struct cluster *random_run(const struct cluster_options *o, unsigned seconds);

/* ---- many nodes (cluster_large.c) ---- */

/* Masters, nodes and zones fail, for about 12 virtual minutes. */
struct cluster *large_run(const struct cluster_options *o, size_t nodes);

/* ---- several mishaps at once (cluster_outages.c, cluster_fencing.c) ---- */

/* Short outages in a full cluster with stalled rollouts: no healthy pod may be stopped for them. */
struct cluster *outages_run(const struct cluster_options *o);
/* Faults beside deletions, drains, rollouts and preemption: no pod with fencing may run twice. */
struct cluster *fencing_run(const struct cluster_options *o);

#endif
