/* SPDX-License-Identifier: Apache-2.0 */
/* What a drill can do to a cluster. Pure. */
#ifndef LAB_DRILL_STEPS_H
#define LAB_DRILL_STEPS_H

#include "lab/fault.h"

enum step_kind {
	STEP_FAULT,    /* Until the cluster has recovered without the machines. */
	STEP_GREY,     /* The same, but the machine half works, so its pods may stay. */
	STEP_MAJORITY, /* So many masters fail with the node that the API stops. */
	STEP_BLACKOUT, /* All machines fail, and all but the node return. */
	STEP_ROLLOUT,
	STEP_DRAIN,
	STEP_CALM, /* Nothing happens, so nothing may be reset or replaced. */
};

struct step {
	const char *part;
	enum step_kind kind;
	enum fault fault;
	/* Who is hit. The node has a pod of the workload, and if possible the load balancer's address. */
	bool of_leader, of_follower, of_node;
	const char *peers; /* As in fault_options. */
	bool is_fenced;    /* The workload is workload_fenced. */
};

#define STEPS_FENCING "fencing" /* The part of the option --fencing. */

/*
 * Appends the struct step of these parts, each name followed by a comma, in the order of a drill. That repeats the steps of
 * one workload before it turns to the next. BAD_REQUEST: a part is unknown.
 */
struct err *steps_select(const char *parts, unsigned rounds, struct buf *out) MUST_CHECK;

const char *step_name(const struct step *s);
/* Whether its machines neither answer nor close their connections. */
bool step_silences(const struct step *s);
/* How long it lasts at least, unless the user says otherwise. */
uint64_t step_duration_ms(const struct step *s);

#endif
