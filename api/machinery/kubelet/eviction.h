/* SPDX-License-Identifier: Apache-2.0 */
/* The signals and thresholds of node-pressure eviction. Pure. */
#ifndef API_MACHINERY_KUBELET_EVICTION_H
#define API_MACHINERY_KUBELET_EVICTION_H

#include "base/mem.h"

/* Kubelet's signals, in order of precedence. */
enum eviction_signal {
	EVICTION_MEMORY,
	EVICTION_NODEFS,
	EVICTION_NODEFS_INODES,
	EVICTION_IMAGEFS,
	EVICTION_IMAGEFS_INODES,
	EVICTION_PIDS,
	EVICTION_SIGNALS /* Also stands for "none". */
};
enum eviction_condition {
	EVICTION_MEMORY_PRESSURE,
	EVICTION_DISK_PRESSURE,
	EVICTION_PID_PRESSURE,
	EVICTION_CONDITIONS
};
struct eviction_signal_row {
	const char *name, *resource;
	enum eviction_condition condition;
};
extern const struct eviction_signal_row eviction_signals[EVICTION_SIGNALS];

/* The threshold is met if less than this is available. Both 0 = never. */
struct eviction_threshold {
	uint64_t amount;
	double percent; /* Of the capacity. */
};
struct eviction_thresholds {
	/* Hard thresholds, with immediate effect. */
	struct eviction_threshold of[EVICTION_SIGNALS];
	/* Soft thresholds, which take effect after their grace period; pods get time to
	 * terminate. */
	struct eviction_threshold soft[EVICTION_SIGNALS];
	int64_t soft_grace_ms[EVICTION_SIGNALS]; /* 0 = not configured. */
	int64_t pod_grace_s;                     /* evictionMaxPodGracePeriod */
	/* evictionMinimumReclaim: must be available above the threshold before the pressure
	 * ends. */
	struct eviction_threshold reclaim[EVICTION_SIGNALS];
};
extern const struct eviction_thresholds eviction_defaults;
/* Sets a threshold in one of the lists, from kubelet's syntax: "memory.available", "10%" or
 * "100Mi"; "0%" = never. BAD_REQUEST: unknown signal or invalid amount. */
struct err *eviction_threshold_set(struct eviction_threshold list[EVICTION_SIGNALS],
				   const char *signal, const char *text) MUST_CHECK;
/* evictionSoftGracePeriod: "1m30s". */
struct err *eviction_grace_set(struct eviction_thresholds *t, const char *signal,
			       const char *text) MUST_CHECK;
/* Checks that every soft threshold has a grace period. */
struct err *eviction_thresholds_check(const struct eviction_thresholds *t) MUST_CHECK;
uint64_t eviction_threshold_amount(const struct eviction_threshold *t, uint64_t capacity);

#endif
