/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests at a steady rate, on a thread of their own; none waits for an earlier one. Writes use an idle connection
 * if there is one, as clients of the API do. The functions are for one other thread.
 */
#ifndef LAB_DRILL_TRAFFIC_H
#define LAB_DRILL_TRAFFIC_H

#include "lab/drill/samples.h"
#include "daemon/client/request.h"

#define TRAFFIC_INTERVAL_MS 25
#define TRAFFIC_TIMEOUT_MS  2000 /* Of a GET. TCP repeats its SYN once in that time. */

struct traffic_config {
	struct request_target to; /* Borrowed, like the path. */
	const char *path;
	const char *host; /* The header; NULL = the default. */
	bool writes; /* Request N creates the ConfigMap "write-N" at the path. Otherwise each is a GET. */
	size_t write_bytes;   /* Of data in each. */
	uint64_t interval_ms; /* At least TRAFFIC_INTERVAL_MS. */
};

struct traffic;
struct traffic *traffic_start(const struct traffic_config *config);
/* Both return when all requests have ended, and accept NULL. */
void traffic_stop(struct traffic *t);
void traffic_free(struct traffic *t);

struct sample_figures traffic_sum_up(struct traffic *t, uint64_t begin_ms, uint64_t end_ms);
/* Whether all requests of a recent period of this length have succeeded. */
bool traffic_is_working(struct traffic *t, uint64_t period_ms);
/* After traffic_stop. */
const struct sample *traffic_samples(const struct traffic *t, size_t *ret_count);

#endif
