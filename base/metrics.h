/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Metrics in Prometheus' text format 0.0.4. A metric is a static struct, registered on first use of
 * its constructor; updates are relaxed atomics from any thread; metrics_render() may run at any
 * time.
 *
 *   METRIC_COUNTER(wal_syncs, "tripod_wal_syncs_total", "Calls of fdatasync on the log");
 *   metric_add(&wal_syncs, 1);
 */
#ifndef BASE_METRICS_H
#define BASE_METRICS_H

#include "base/mem.h"

enum metric_type { METRIC_COUNTER_TYPE, METRIC_GAUGE_TYPE, METRIC_HISTOGRAM_TYPE };
#define METRIC_BUCKETS 14 /* And +Inf. */
/* Upper bounds of histograms in microseconds. */
extern const uint32_t metric_bounds_short[METRIC_BUCKETS]; /* 0.1 ms, doubling up to 0.8 s. */
extern const uint32_t
	metric_bounds_disk[METRIC_BUCKETS]; /* 1 ms, doubling up to 8 s, as in etcd. */
/* Some of those of kube-apiserver, with the ones that alerts name: 1, 5 and 30 s. */
extern const uint32_t metric_bounds_request[METRIC_BUCKETS];

struct metric {
	const char *name;
	const char *help;
	const char *labels; /* "method=\"put\"" or NULL. Metrics of one name may differ in labels;
			       each is its own struct. */
	enum metric_type type;
	/* Left out until its first update, because not every daemon has a value for it. */
	bool on_use;
	bool used;
	/* A histogram of long times: its bounds, values and sum are seconds. */
	bool in_seconds;
	const uint32_t *bounds_us;     /* Histogram; NULL = metric_bounds_short. */
	struct native_buckets *native; /* metrics_native.h */
	int64_t value;                 /* Counter, gauge; histogram: the sum. */
	uint64_t buckets[METRIC_BUCKETS + 1];
	struct metric *next;
};
void metric_register(struct metric *m); /* Called by the constructors that the macros make. */
void metric_add(struct metric *m, int64_t n);
void metric_set(struct metric *m, int64_t value);      /* Gauge. */
void metric_observe_us(struct metric *m, uint64_t us); /* Histogram. */
void metric_observe_s(struct metric *m, uint64_t s);   /* Histogram in seconds. */
/* Appends all metrics, grouped by name in name order, and those of the process. */
void metrics_render(struct buf *out);
/* With `native`, the text is for metrics_to_protobuf(). */
void metrics_render_as(struct buf *out, bool native);
/* Appends the lines HELP and TYPE, for metrics that are computed on demand. */
void metric_write_head(struct buf *out, const char *name, const char *help, const char *type);

/* METRIC_WITH(x, .name = "x_total", .help = "Number of x", .on_use = true) */
#define METRIC_WITH(var, ...)                                                                      \
	static struct metric var = { __VA_ARGS__ };                                                \
	__attribute__((constructor)) static void var##_register_(void)                             \
	{                                                                                          \
		metric_register(&var);                                                             \
	}                                                                                          \
	struct metric /* swallows the semicolon */
#define METRIC_DEFINE_(var, name_, help_, labels_, type_)                                          \
	METRIC_WITH(var, .name = (name_), .help = (help_), .labels = (labels_), .type = (type_))
#define METRIC_COUNTER(var, name, help) METRIC_DEFINE_(var, name, help, NULL, METRIC_COUNTER_TYPE)
#define METRIC_GAUGE(var, name, help)   METRIC_DEFINE_(var, name, help, NULL, METRIC_GAUGE_TYPE)
#define METRIC_HISTOGRAM(var, name, help)                                                          \
	METRIC_DEFINE_(var, name, help, NULL, METRIC_HISTOGRAM_TYPE)
#define METRIC_COUNTER_L(var, name, help, labels)                                                  \
	METRIC_DEFINE_(var, name, help, labels, METRIC_COUNTER_TYPE)
#define METRIC_HISTOGRAM_L(var, name, help, labels)                                                \
	METRIC_DEFINE_(var, name, help, labels, METRIC_HISTOGRAM_TYPE)

#endif
