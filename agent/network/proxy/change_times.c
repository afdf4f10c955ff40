/* SPDX-License-Identifier: Apache-2.0 */
/* io: the metric of the time from the change of a pod to the rules of its Services. */
#include "agent/network/proxy/change_times.h"

#include <string.h>

#include "base/metrics.h"

METRIC_WITH(programming, .name = "kubeproxy_network_programming_duration_seconds",
	    .help = "[ALPHA] In Cluster Network Programming Latency in seconds",
	    .type = METRIC_HISTOGRAM_TYPE, .bounds_us = metric_bounds_request, .on_use = true);

void change_times_add(struct change_times *t, int64_t at_ms)
{
	if (t->count < CHANGE_TIMES_MAX)
		t->items[t->count++] = at_ms;
}

void change_times_take(struct change_times *t)
{
	t->taken = t->count;
}

void change_times_finish(struct change_times *t, int64_t now_ms)
{
	for (size_t i = 0; i < t->taken; i++)
		metric_observe_us(&programming, now_ms > t->items[i]
							? (uint64_t)(now_ms - t->items[i]) * 1000
							: 0);
	t->count -= t->taken;
	memmove(t->items, t->items + t->taken, t->count * sizeof(t->items[0]));
	t->taken = 0;
}

void change_times_fail(struct change_times *t)
{
	t->taken = 0;
}
