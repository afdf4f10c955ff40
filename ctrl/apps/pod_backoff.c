/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: when a failed Pod may get its successor. The first is replaced at once. Further ones are
 * replaced in rounds, whose distance doubles from a second to the caller's limit.
 *
 * rc->delays has the time until the next round, and an entry for each Pod that has had its round.
 * A new leader knows neither, and begins again with a second.
 */
#include "ctrl/apps/pod_backoff.h"

#include <stdlib.h>

#include "api/machinery/codec/wire.h"
#include "base/array.h"
#include "ctrl/conditions.h"
#include "proto/out/k8s_numbers.h"

#define FIRST_MS     1000
#define REFUSED_KEPT 3

/* An owner may have thousands of failed Pods, so they are not decoded. */
static bool had_container(struct bytes status)
{
	struct wire w = wire_open(status);
	struct wire_field f;

	while (wire_next(&w, &f)) {
		bool is_container = f.number == NUMBER_OF(PodStatus, containerStatuses) ||
				    f.number == NUMBER_OF(PodStatus, initContainerStatuses);

		if (is_container && f.type == WIRE_BYTES &&
		    wire_payload(f.payload, NUMBER_OF(ContainerStatus, containerID)).len > 0)
			return true;
	}
	return false;
}

bool pod_was_refused(const struct cache_row *pod)
{
	struct bytes status;

	if (pod->phase != POD_FAILED || pod->node[0] == '\0')
		return false;
	status = wire_payload(cache_message(pod), NUMBER_OF(Pod, status));
	return wire_payload(status, NUMBER_OF(PodStatus, reason)).len > 0 &&
	       wire_payload(status, NUMBER_OF(PodStatus, podIP)).len == 0 && !had_container(status);
}

/* Such a node refuses no further Pod. One that is only not ready may do so, as in a shutdown. */
static bool is_node_lost(const struct reconcile *rc, const char *name)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", name);
	scoped_arena a = { 0 };

	if (node == NULL)
		return true;
	return !node->ready &&
	       condition_is(value_get(cache_read(&a, node), "status"), "Ready", "Unknown");
}

static uint64_t memory_ms(enum pod_backoff_limit limit)
{
	return 2 * (uint64_t)limit;
}

void pod_backoff_expire(struct reconcile *rc, enum pod_backoff_limit limit)
{
	delays_expire(rc->delays, rc->monotonic_ms, memory_ms(limit));
}

/* An old Pod is no part of a fast loop, and its entry may have expired. */
static bool needs_round(const struct reconcile *rc, enum pod_backoff_limit limit,
			const struct cache_row *pod)
{
	return rc->now_ms - pod->created_s * 1000 < (int64_t)memory_ms(limit) &&
	       delays_left(rc->delays, pod->uid, rc->monotonic_ms) == 0 &&
	       !is_node_lost(rc, pod->node);
}

static void release_pod(struct reconcile *rc, enum pod_backoff_limit limit,
			const struct cache_row *pod)
{
	delays_until(rc->delays, pod->uid, rc->monotonic_ms, rc->monotonic_ms + memory_ms(limit));
}

/* Returns false if it is too early. The key then runs again in time. */
static bool begin_round(struct reconcile *rc, enum pod_backoff_limit limit,
			const struct cache_row *owner, const char *group)
{
	/* A changed spec may be the correction, so it begins without a delay. */
	const char *name = arena_printf(rc->arena, "%s/%lld/%s", owner->uid,
					(long long)owner->generation, group);
	const uint64_t left_ms = delays_left(rc->delays, name, rc->monotonic_ms);

	if (left_ms > 0) {
		plan_again(rc->plan, left_ms);
		return false;
	}
	delays_failed(rc->delays, name, rc->monotonic_ms, FIRST_MS, limit);
	return true;
}

bool pod_backoff_holds(struct reconcile *rc, enum pod_backoff_limit limit,
		       const struct cache_row *owner, const char *group,
		       const struct cache_row *pod)
{
	if (!needs_round(rc, limit, pod))
		return false;
	if (!begin_round(rc, limit, owner, group))
		return true;
	release_pod(rc, limit, pod);
	return false;
}

static int older_first(const void *x, const void *y)
{
	const struct cache_row *const *a = x, *const *b = y;

	if ((*a)->created_s != (*b)->created_s)
		return (*a)->created_s < (*b)->created_s ? -1 : 1;
	return strcmp((*a)->name, (*b)->name);
}

struct refused_pods pod_backoff_review(struct reconcile *rc, const struct cache_row *owner,
				       int64_t missing)
{
	const enum pod_backoff_limit limit = POD_BACKOFF_MS;
	struct refused_pods refused = { 0 };
	struct claims replaced = { 0 };
	struct cache_cursor at;
	bool is_round = false;
	size_t cap = 0;

	pod_backoff_expire(rc, limit);
	for (const struct cache_row *p = cache_owned(reconcile_kind(rc, KIND_POD), owner->uid, &at);
	     p != NULL; p = cache_next(&at)) {
		if (p->deleting || !pod_was_refused(p) || p->controller == NULL ||
		    strcmp(p->controller->uid, owner->uid) != 0 || strcmp(p->ns, owner->ns) != 0)
			continue;
		if (needs_round(rc, limit, p)) {
			is_round = is_round || begin_round(rc, limit, owner, "");
			/* If its place is filled, it must not take that of a Pod that is lost later. */
			if (!is_round && refused.held < missing) {
				refused.held++;
				continue;
			}
			release_pod(rc, limit, p);
		}
		ARENA_GROW(rc->arena, replaced.rows, replaced.count, cap);
		replaced.rows[replaced.count++] = p;
	}
	if (replaced.count > REFUSED_KEPT) {
		qsort(replaced.rows, replaced.count, sizeof(const struct cache_row *), older_first);
		refused.surplus = (struct claims){ replaced.rows, replaced.count - REFUSED_KEPT };
	}
	return refused;
}
