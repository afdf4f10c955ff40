/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The metrics apiserver_flowcontrol_*. Each API loop has series of its own and is their only writer;
 * a scrape on any thread adds up those with equal labels. A series ends with its object.
 */
#ifndef API_SERVER_FAIRNESS_SERIES_H
#define API_SERVER_FAIRNESS_SERIES_H

#include "base/list.h"
#include "base/mem.h"

#define SERIES_HISTOGRAM 15 /* Numbers: the sum, and up to 14 buckets. */

/* Indexes in the series of a priority level. All are thousandths of seats. */
enum {
	LEVEL_NOMINAL,
	LEVEL_LOWER,
	LEVEL_UPPER,
	LEVEL_LIMIT,
	LEVEL_TARGET,
	LEVEL_PEAK,
	LEVEL_AVERAGE,
	LEVEL_DEVIATION,
	LEVEL_SMOOTHED,
	LEVEL_NUMBERS,
};

/* Indexes in the series of a FlowSchema. */
enum {
	SCHEMA_DISPATCHED,
	SCHEMA_NO_SEAT,
	SCHEMA_QUEUE_FULL,
	SCHEMA_TIMED_OUT,
	SCHEMA_CANCELLED,
	SCHEMA_WAITING,
	SCHEMA_WAITING_SEATS,
	SCHEMA_RUNNING,
	SCHEMA_RUNNING_SEATS,
	/* Histograms. */
	SCHEMA_WAIT_US,
	SCHEMA_FUTILE_WAIT_US = SCHEMA_WAIT_US + SERIES_HISTOGRAM,
	SCHEMA_RUN_US = SCHEMA_FUTILE_WAIT_US + SERIES_HISTOGRAM,
	SCHEMA_WATCH_US = SCHEMA_RUN_US + SERIES_HISTOGRAM,
	SCHEMA_QUEUE_LENGTH = SCHEMA_WATCH_US + SERIES_HISTOGRAM,
	SCHEMA_WIDTH = SCHEMA_QUEUE_LENGTH + SERIES_HISTOGRAM,
	SCHEMA_NUMBERS = SCHEMA_WIDTH + SERIES_HISTOGRAM,
};

struct series {
	struct list link;
	char *labels;
	unsigned refs;
	bool of_schema;
	struct native_buckets *native[(SCHEMA_NUMBERS - SCHEMA_WAIT_US) / SERIES_HISTOGRAM];
	int64_t numbers[];
};

/* schema NULL: the series of the level. */
struct series *series_new(const char *level, const char *schema);
struct series *series_ref(struct series *s); /* Both accept NULL. */
void series_unref(struct series *s);

static inline void series_set(struct series *s, size_t index, int64_t value)
{
	__atomic_store_n(&s->numbers[index], value, __ATOMIC_RELAXED);
}
static inline void series_add(struct series *s, size_t index, int64_t n)
{
	series_set(s, index, s->numbers[index] + n);
}
void series_observe(struct series *s, size_t histogram, uint64_t value);
void series_write_all(struct buf *out, bool native); /* See metrics_render_as(). */

#endif
