/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How long changes of endpoints take until the kernel has their rules (kube-proxy's network programming
 * latency). One thread; times are Unix times in ms.
 */
#ifndef AGENT_NETWORK_PROXY_CHANGE_TIMES_H
#define AGENT_NETWORK_PROXY_CHANGE_TIMES_H

#include <stddef.h>
#include <stdint.h>

#define CHANGE_TIMES_MAX 256 /* Further changes that wait are not measured. */

struct change_times {
	int64_t items[CHANGE_TIMES_MAX];
	size_t count, taken;
};
/* Pods of a Service have changed. */
void change_times_add(struct change_times *t, int64_t at_ms);
/* The next transaction contains all changes so far. */
void change_times_take(struct change_times *t);
/* It has succeeded: measures the changes that it contained. */
void change_times_finish(struct change_times *t, int64_t now_ms);
/* It has failed: its changes are part of a later one. */
void change_times_fail(struct change_times *t);

#endif
