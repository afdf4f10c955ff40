/* SPDX-License-Identifier: Apache-2.0 */
/* Native buckets with relaxed atomics, see metrics_native.h. */
#include "base/metrics_native.h"

#include <inttypes.h>
#include <math.h>

static bool is_enabled;

static int find_index(uint64_t value, bool in_us)
{
	/* 2^(i/8) / 2 */
	static const double bounds[1 << NATIVE_SCHEMA] = { 0.5,
							   0.5452538663326288,
							   0.5946035575013605,
							   0.6484197773255048,
							   0.7071067811865476,
							   0.7711054127039704,
							   0.8408964152537145,
							   0.9170040432046712 };
	int exponent;
	const double fraction = frexp((double)value / (in_us ? 1e6 : 1), &exponent);
	int index = (exponent - 1) * (1 << NATIVE_SCHEMA);

	for (size_t i = 0; i < ARRAY_SIZE(bounds); i++)
		index += fraction > bounds[i];
	return index;
}

/* That of the value 1. */
static int first_index(bool in_us)
{
	return in_us ? -159 : 0;
}

static int find_slot(uint64_t value, bool in_us)
{
	return value == 0 ? 0
			  : min(1 + find_index(value, in_us) - first_index(in_us), NATIVE_BUCKETS);
}

static void add_classic(struct native_buckets *sum, const struct classic_buckets *classic)
{
	uint64_t bound = 0;

	for (size_t i = 0; i <= classic->bound_count; i++) {
		bound = i < classic->bound_count ? classic->bounds[i] : 2 * bound;
		sum->counts[find_slot(bound, classic->in_us)] +=
			__atomic_load_n(&classic->counts[i], __ATOMIC_RELAXED);
	}
}

void native_buckets_enable(void)
{
	__atomic_store_n(&is_enabled, true, __ATOMIC_RELAXED);
}

static struct native_buckets *need_buckets(struct native_buckets **native,
					   const struct classic_buckets *classic)
{
	struct native_buckets *present = __atomic_load_n(native, __ATOMIC_ACQUIRE), *fresh;

	if (present != NULL)
		return present;
	fresh = NEW(struct native_buckets);
	add_classic(fresh, classic);
	if (__atomic_compare_exchange_n(native, &present, fresh, false, __ATOMIC_ACQ_REL,
					__ATOMIC_ACQUIRE))
		return fresh;
	free(fresh);
	return present;
}

void native_buckets_observe(struct native_buckets **native, const struct classic_buckets *classic,
			    uint64_t value)
{
	struct native_buckets *b;

	if (!__atomic_load_n(&is_enabled, __ATOMIC_RELAXED))
		return;
	b = need_buckets(native, classic);
	__atomic_fetch_add(&b->counts[find_slot(value, classic->in_us)], 1, __ATOMIC_RELAXED);
}

void native_buckets_add(struct native_buckets *sum, struct native_buckets *const *native,
			const struct classic_buckets *classic)
{
	struct native_buckets earlier = { 0 };
	const struct native_buckets *b;

	/* In this order, a value that has a native bucket never shows in another one first. */
	add_classic(&earlier, classic);
	b = __atomic_load_n(native, __ATOMIC_ACQUIRE) ?: &earlier;
	for (size_t i = 0; i < ARRAY_SIZE(b->counts); i++)
		sum->counts[i] += __atomic_load_n(&b->counts[i], __ATOMIC_RELAXED);
}

void native_buckets_write(struct buf *out, const struct native_buckets *b, bool in_us)
{
	buf_printf(out, NATIVE_COMMENT "%" PRIu64, b->counts[0]);
	for (int i = 0; i < NATIVE_BUCKETS; i++)
		if (b->counts[1 + i] != 0)
			buf_printf(out, " %d %" PRIu64, first_index(in_us) + i, b->counts[1 + i]);
	buf_add_byte(out, '\n');
}
