/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the list of all series of the process, and their text for Prometheus. */
#include "api/server/fairness/series.h"

#include <pthread.h>

#include "base/array.h"
#include "base/metrics.h"
#include "base/metrics_native.h"

#define PREFIX "apiserver_flowcontrol_"

/* The buckets of kube-apiserver. */
static const uint32_t bounds_us[] = { 0,        5000,     20000,   50000,   100000,
				      200000,   500000,   1000000, 2000000, 5000000,
				      10000000, 15000000, 30000000 };
static const uint32_t bounds_length[] = { 0, 10, 25, 50, 100, 250, 500, 1000 };
static const uint32_t bounds_width[] = { 1, 2, 4, 8, 16, 32, 64, 100 };

static const struct row {
	enum { LEVEL_GAUGE, GAUGE, COUNTER, HISTOGRAM } type;
	unsigned index;
	const char *name;
	const char *label;
	const char *help; /* NULL: it continues the row before. */
} rows[] = {
	{ LEVEL_GAUGE, LEVEL_NOMINAL, "nominal_limit_seats", "", "Seats by the level's shares" },
	{ LEVEL_GAUGE, LEVEL_LOWER, "lower_limit_seats", "", "Seats that the level never lends" },
	{ LEVEL_GAUGE, LEVEL_UPPER, "upper_limit_seats", "", "Most seats with borrowed ones" },
	{ LEVEL_GAUGE, LEVEL_LIMIT, "current_limit_seats", "", "Seats that the level has now" },
	{ LEVEL_GAUGE, LEVEL_TARGET, "target_seats", "", "Seats that the level asks for" },
	{ LEVEL_GAUGE, LEVEL_PEAK, "demand_seats_high_watermark", "", "Peak of the last period" },
	{ LEVEL_GAUGE, LEVEL_AVERAGE, "demand_seats_average", "", "Mean of the last period" },
	{ LEVEL_GAUGE, LEVEL_DEVIATION, "demand_seats_stdev", "", "Deviation in the last period" },
	{ LEVEL_GAUGE, LEVEL_SMOOTHED, "demand_seats_smoothed", "", "Demand of the last minutes" },
	{ COUNTER, SCHEMA_DISPATCHED, "dispatched_requests_total", "", "Requests that got seats" },
	{ COUNTER, SCHEMA_NO_SEAT, "rejected_requests_total", ",reason=\"concurrency-limit\"",
	  "Requests that got no seats" },
	{ COUNTER, SCHEMA_QUEUE_FULL, "rejected_requests_total", ",reason=\"queue-full\"", NULL },
	{ COUNTER, SCHEMA_TIMED_OUT, "rejected_requests_total", ",reason=\"time-out\"", NULL },
	{ COUNTER, SCHEMA_CANCELLED, "rejected_requests_total", ",reason=\"cancelled\"", NULL },
	{ GAUGE, SCHEMA_WAITING, "current_inqueue_requests", "", "Requests that wait" },
	{ GAUGE, SCHEMA_WAITING_SEATS, "current_inqueue_seats", "", "Seats that are waited for" },
	{ GAUGE, SCHEMA_RUNNING, "current_executing_requests", "", "Requests that have seats" },
	{ GAUGE, SCHEMA_RUNNING_SEATS, "current_executing_seats", "", "Seats that are taken" },
	{ HISTOGRAM, SCHEMA_WAIT_US, "request_wait_duration_seconds", ",execute=\"true\"",
	  "Time in a queue" },
	{ HISTOGRAM, SCHEMA_FUTILE_WAIT_US, "request_wait_duration_seconds", ",execute=\"false\"",
	  NULL },
	{ HISTOGRAM, SCHEMA_RUN_US, "request_execution_seconds", ",type=\"regular\"",
	  "Time for which a request had seats" },
	{ HISTOGRAM, SCHEMA_WATCH_US, "request_execution_seconds", ",type=\"watch\"", NULL },
	{ HISTOGRAM, SCHEMA_QUEUE_LENGTH, "request_queue_length_after_enqueue", "",
	  "Length of the queue that a request has joined" },
	{ HISTOGRAM, SCHEMA_WIDTH, "work_estimated_seats", "", "Seats that a request asks for" },
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list all = { &all, &all };

static void add_label(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "%s%s=\"", out->len > 0 ? "," : "", name);
	for (; *value != '\0'; value++) {
		if (strchr("\"\\\n", *value) != NULL)
			buf_add_byte(out, '\\');
		buf_add_byte(out, *value == '\n' ? 'n' : (uint8_t)*value);
	}
	buf_add_byte(out, '"');
}

struct series *series_new(const char *level, const char *schema)
{
	size_t count = schema == NULL ? (size_t)LEVEL_NUMBERS : (size_t)SCHEMA_NUMBERS;
	struct series *s = mem_zalloc(sizeof(*s) + count * sizeof(int64_t));
	scoped_buf labels = { 0 };

	if (schema != NULL)
		add_label(&labels, "flow_schema", schema);
	add_label(&labels, "priority_level", level);
	s->labels = mem_text(buf_bytes(&labels));
	s->refs = 1;
	s->of_schema = schema != NULL;
	pthread_mutex_lock(&lock);
	list_push_back(&all, &s->link);
	pthread_mutex_unlock(&lock);
	return s;
}

struct series *series_ref(struct series *s)
{
	if (s != NULL)
		s->refs++;
	return s;
}

void series_unref(struct series *s)
{
	if (s == NULL || --s->refs > 0)
		return;
	pthread_mutex_lock(&lock);
	list_remove(&s->link);
	pthread_mutex_unlock(&lock);
	for (size_t i = 0; i < ARRAY_SIZE(s->native); i++)
		free(s->native[i]);
	free(s->labels);
	free(s);
}

static struct classic_buckets classic_of(const struct series *s, size_t histogram)
{
	const uint64_t *counts = (const uint64_t *)&s->numbers[histogram + 1];

	if (histogram < SCHEMA_QUEUE_LENGTH)
		return (struct classic_buckets){ bounds_us, ARRAY_SIZE(bounds_us), counts, true };
	if (histogram == SCHEMA_WIDTH)
		return (struct classic_buckets){ bounds_width, ARRAY_SIZE(bounds_width), counts,
						 false };
	return (struct classic_buckets){ bounds_length, ARRAY_SIZE(bounds_length), counts, false };
}

static size_t native_index(size_t histogram)
{
	return (histogram - SCHEMA_WAIT_US) / SERIES_HISTOGRAM;
}

void series_observe(struct series *s, size_t histogram, uint64_t value)
{
	const struct classic_buckets classic = classic_of(s, histogram);
	size_t i = 0;

	native_buckets_observe(&s->native[native_index(histogram)], &classic, value);
	while (i < classic.bound_count && value > classic.bounds[i])
		i++;
	series_add(s, histogram, (int64_t)value);
	series_add(s, histogram + 1 + i, 1);
}

/* ---- text ---- */

/* Series with equal labels. */
struct group {
	const struct series **items;
	size_t count;
};

static double add_up(struct group g, size_t index)
{
	int64_t sum = 0;

	for (size_t i = 0; i < g.count; i++)
		sum += __atomic_load_n(&g.items[i]->numbers[index], __ATOMIC_RELAXED);
	return (double)sum;
}

static void write_sample(struct buf *out, const struct row *row, struct group g, const char *suffix,
			 double value)
{
	buf_printf(out, PREFIX "%s%s{%s%s} %.15g\n", row->name, suffix, g.items[0]->labels,
		   row->label, value);
}

static void write_native(struct buf *out, size_t histogram, struct group g, bool in_us)
{
	struct native_buckets sum = { 0 };

	for (size_t i = 0; i < g.count; i++) {
		const struct classic_buckets classic = classic_of(g.items[i], histogram);

		native_buckets_add(&sum, &g.items[i]->native[native_index(histogram)], &classic);
	}
	native_buckets_write(out, &sum, in_us);
}

static void write_histogram(struct buf *out, const struct row *row, struct group g, bool native)
{
	const struct classic_buckets classic = classic_of(g.items[0], row->index);
	double unit = classic.in_us ? 1e6 : 1, count = 0;
	size_t before = out->len;

	if (native)
		write_native(out, row->index, g, classic.in_us);
	for (size_t i = 0;; i++) {
		count += add_up(g, row->index + 1 + i);
		buf_printf(out, PREFIX "%s_bucket{%s%s,le=", row->name, g.items[0]->labels,
			   row->label);
		if (i == classic.bound_count)
			break;
		buf_printf(out, "\"%g\"} %.15g\n", classic.bounds[i] / unit, count);
	}
	buf_printf(out, "\"+Inf\"} %.15g\n", count);
	write_sample(out, row, g, "_sum", add_up(g, row->index) / unit);
	write_sample(out, row, g, "_count", count);
	if (count < 1) /* An empty histogram is left out. */
		out->len = before;
}

static void write_row(struct buf *out, const struct row *row, const struct series **sorted,
		      size_t count, bool native)
{
	static const char *const types[] = { "gauge", "gauge", "counter", "histogram" };
	scoped_free char *name = mem_printf(PREFIX "%s", row->name);

	if (row->help != NULL)
		metric_write_head(out, name, row->help, types[row->type]);
	for (size_t i = 0; i < count;) {
		struct group g = { sorted + i, 0 };

		for (; i < count && strcmp(sorted[i]->labels, g.items[0]->labels) == 0; i++)
			g.count++;
		if (g.items[0]->of_schema == (row->type == LEVEL_GAUGE))
			continue;
		if (row->type == HISTOGRAM)
			write_histogram(out, row, g, native);
		else
			write_sample(out, row, g, "",
				     add_up(g, row->index) / (row->type == LEVEL_GAUGE ? 1000 : 1));
	}
}

static int compare_series(const void *a, const void *b)
{
	return strcmp((*(const struct series *const *)a)->labels,
		      (*(const struct series *const *)b)->labels);
}

void series_write_all(struct buf *out, bool native)
{
	const struct series **sorted = NULL;
	size_t count = 0, cap = 0;

	pthread_mutex_lock(&lock);
	LIST_FOR(l, &all) {
		ARRAY_GROW(sorted, count, cap);
		sorted[count++] = container_of(l, struct series, link);
	}
	if (count > 0) {
		qsort(sorted, count, sizeof(const struct series *), compare_series);
		for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
			write_row(out, &rows[i], sorted, count, native);
	}
	pthread_mutex_unlock(&lock);
	free(sorted);
}
