/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The buckets of Prometheus' native histograms (KEP-5808): bucket i ends at 2^(i/8). Any thread.
 *
 * Nothing is allocated or counted until a scrape has asked for them. A histogram then gets its
 * buckets with its next observation. Earlier observations count at the bounds of their classic
 * buckets; they are in every scrape, so they do not affect rates.
 */
#ifndef BASE_METRICS_NATIVE_H
#define BASE_METRICS_NATIVE_H

#include "base/mem.h"

#define NATIVE_SCHEMA  3 /* What Kubernetes' growth factor of 1.1 results in. */
#define NATIVE_BUCKETS 256
#define NATIVE_COMMENT "# NATIVE "

struct native_buckets {
	/* Of the value 0, then from the value 1 on. The last one also has all larger values. */
	uint64_t counts[1 + NATIVE_BUCKETS];
};

struct classic_buckets {
	const uint32_t *bounds;
	size_t bound_count;
	const uint64_t *counts; /* One more than bounds. */
	bool in_us;             /* Values are microseconds, and are exposed as seconds. */
};

void native_buckets_enable(void);
/* Call it before the value is counted in `classic`. *native is NULL at first; its owner frees it. */
void native_buckets_observe(struct native_buckets **native, const struct classic_buckets *classic,
			    uint64_t value);
void native_buckets_add(struct native_buckets *sum, struct native_buckets *const *native,
			const struct classic_buckets *classic);
/* Appends "# NATIVE <zeros> <index> <count> <index> <count>...", which precedes the classic buckets. */
void native_buckets_write(struct buf *out, const struct native_buckets *b, bool in_us);

#endif
