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
};

/* The samples are in the order in which they were sent. */
struct sample_figures samples_sum_up(const struct sample *samples, size_t count, uint64_t begin_ms,
				     uint64_t end_ms);

#endif
