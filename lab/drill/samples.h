/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of a drill, and the figures that follow from them. Pure; times are monotonic. */
#ifndef LAB_DRILL_SAMPLES_H
#define LAB_DRILL_SAMPLES_H

#include "base/mem.h"

enum sample_state { SAMPLE_RUNNING, SAMPLE_SUCCEEDED, SAMPLE_FAILED };

struct sample {
	uint64_t sent_ms, ended_ms;
	enum sample_state state;
};

/* Of the requests that were sent in a period. */
struct sample_figures {
	size_t succeeded, failed;
	/* The longest time without a success, from the beginning of the period to its end. */
	uint64_t gap_ms;
	/* From the beginning until the last request was sent that failed; 0 if none did. */
	uint64_t failing_ms;
	uint64_t slowest_ms; /* Of those that succeeded. */
	size_t running;
};

/* The samples are in the order in which they were sent. */
struct sample_figures samples_sum_up(const struct sample *samples, size_t count, uint64_t begin_ms,
				     uint64_t end_ms);

#define WAITER_NODE_HEADER "node" /* By which a pod names its node. */

/* A connection that only waits. */
struct waiter_sample {
	enum { WAITER_OPENING, WAITER_OPEN, WAITER_ENDED } state;
	uint64_t ended_ms;
	char node[24];  /* "" = unknown. */
	char cause[96]; /* Of its end. */
};

struct wait_figures {
	/* Of those to the machines that were hit. NONE: there were none. */
	enum { WAIT_NONE, WAIT_HANGS, WAIT_RESET } state;
	uint64_t reset_ms; /* From the beginning. */
	size_t others_reset;
};

/* Connections to pods; they count as reset when the last one on the nodes `hit` is. */
struct wait_figures waiters_sum_up_pods(const struct waiter_sample *samples, size_t count,
					const char *const *hit, size_t hit_count,
					uint64_t begin_ms);
/* Connections to the API do not tell their master. If one was hit, those that have ended are taken for its. */
struct wait_figures waiters_sum_up_api(const struct waiter_sample *samples, size_t count,
				       bool is_master_hit, uint64_t begin_ms);

#endif
