/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the order in which surplus Pods are deleted (controller.ActivePodsWithRanks). Each rule
 * only applies if the previous ones are equal:
 *
 *   1 not bound to a node             5 more related Pods on its node
 *   2 Pending, Unknown, Running       6 ready for a shorter time (in powers of two)
 *   3 not ready                       7 more restarts of a container
 *   4 lower pod-deletion-cost         8 younger (in powers of two)
 *
 * Times are compared by the logarithm of their age, and equal ones by uid, so that the newest Pod
 * is not always the first (KEP 2185). Pods of a Job have exact times, and no cost.
 */
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "base/map.h"
#include "ctrl/pods.h"

#define DELETION_COST "controller.kubernetes.io/pod-deletion-cost"

struct ranked {
	const struct cache_row *row;
	int64_t cost, restarts, sidecar_restarts;
	size_t crowd; /* Number of related Pods on its node. */
	int64_t now_ms;
	bool is_of_job;
	bool is_healthy; /* Ready, or only marked as not ready because its node was silent. */
};

/* The highest restart count of the containers, or of the init containers that are sidecars. */
static int64_t restarts_max(const struct value *pod, const char *statuses, const char *specs)
{
	const struct value *containers = specs == NULL ? NULL : value_path(pod, specs);
	struct value sidecars = value_object();
	scoped_arena a = { 0 };
	int64_t max = 0;

	VALUE_FOR(c, containers)
		if (value_is(value_get(c, "restartPolicy"), "Always"))
			value_set_key(&a, &sidecars, value_get_bytes(c, "name"), value_null());
	VALUE_FOR(status, value_path(pod, statuses)) {
		if (specs == NULL ||
		    value_get_key(&sidecars, value_get_bytes(status, "name")) != NULL)
			max = max(max, value_integer(value_get(status, "restartCount")));
	}
	return max;
}

/* Returns 0 for anything but an int32, which the API rejects. */
static int64_t read_deletion_cost(struct arena *a, const struct value *pod)
{
	const char *text = value_cstr(a, metadata_annotation(pod, DELETION_COST));
	char *end;
	long long n = strtoll(text, &end, 10);

	return *end == '\0' && n >= INT32_MIN && n <= INT32_MAX ? n : 0;
}

static int phase_order(enum pod_phase p)
{
	return p == POD_PENDING ? 0 : p == POD_UNKNOWN ? 1 : 2;
}

/* Logarithm (base 2) of the age in nanoseconds; -1 for the future. */
static int log_age(int64_t now_ms, int64_t then_s)
{
	int64_t nanos = (now_ms - then_s * 1000) * 1000000;

	return nanos <= 0 ? -1 : 63 - __builtin_clzll((unsigned long long)nanos);
}

/* Negative if a is later or unknown. The times differ. */
static int later_first(const struct ranked *a, const struct ranked *b, int64_t ta, int64_t tb)
{
	int diff;

	if (ta == 0 || tb == 0)
		return ta == tb ? 0 : ta == 0 ? -1 : 1;
	if (a->is_of_job)
		return ta > tb ? -1 : 1;
	diff = log_age(a->now_ms, ta) - log_age(b->now_ms, tb);
	return diff != 0 ? diff : strcmp(a->row->uid, b->row->uid);
}

static int compare_rank(const void *x, const void *y)
{
	const struct ranked *a = x, *b = y;
	bool a_bound = a->row->node[0] != '\0', b_bound = b->row->node[0] != '\0';
	int diff;

	if (a_bound != b_bound)
		return a_bound ? 1 : -1;
	diff = phase_order(a->row->phase) - phase_order(b->row->phase);
	if (diff != 0)
		return diff;
	if (a->row->ready != b->row->ready)
		return a->row->ready ? 1 : -1;
	if (a->is_healthy != b->is_healthy)
		return a->is_healthy ? 1 : -1;
	if (a->cost != b->cost)
		return a->cost < b->cost ? -1 : 1;
	if (a->crowd != b->crowd)
		return a->crowd > b->crowd ? -1 : 1;
	if (a->row->ready && a->row->ready_since_s != b->row->ready_since_s) {
		diff = later_first(a, b, a->row->ready_since_s, b->row->ready_since_s);
		if (diff != 0)
			return diff;
	}
	if (a->restarts != b->restarts)
		return a->restarts > b->restarts ? -1 : 1;
	if (a->sidecar_restarts != b->sidecar_restarts)
		return a->sidecar_restarts > b->sidecar_restarts ? -1 : 1;
	if (a->row->created_s != b->row->created_s) {
		diff = later_first(a, b, a->row->created_s, b->row->created_s);
		if (diff != 0)
			return diff;
	}
	return strcmp(a->row->name, b->row->name); /* Makes the order deterministic. */
}

static void read_rank_fields(struct ranked *r, struct arena *scratch)
{
	const struct value *pod = cache_read(scratch, r->row);

	r->is_healthy = r->row->ready || pod_is_healthy_by_its_node(r->row, 0, r->now_ms);
	r->cost = r->is_of_job ? 0 : read_deletion_cost(scratch, pod);
	r->restarts = restarts_max(pod, "status.containerStatuses", NULL);
	r->sidecar_restarts =
		restarts_max(pod, "status.initContainerStatuses", "spec.initContainers");
}

void pods_rank(struct arena *a, const struct cache_row **pods, size_t count,
	       const struct claims *related, int64_t now_ms)
{
	struct ranked *list = arena_zalloc(a, count * sizeof(*list));
	struct map crowds = { 0 };
	scoped_arena scratch = { 0 };

	for (size_t i = 0; related != NULL && i < related->count; i++) {
		struct bytes node = BYTES_STR(related->rows[i]->node);
		size_t *n = map_get(&crowds, node);

		if (!pod_is_active(related->rows[i]))
			continue;
		if (n == NULL) {
			n = ARENA_NEW(a, size_t);
			map_set(&crowds, node, n);
		}
		++*n;
	}
	for (size_t i = 0; i < count; i++) {
		const size_t *n = map_get(&crowds, BYTES_STR(pods[i]->node));

		list[i] = (struct ranked){ .row = pods[i],
					   .crowd = n == NULL ? 0 : *n,
					   .now_ms = now_ms,
					   .is_of_job = related == NULL };
		read_rank_fields(&list[i], &scratch);
		arena_reset(&scratch);
	}
	qsort(list, count, sizeof(*list), compare_rank);
	for (size_t i = 0; i < count; i++)
		pods[i] = list[i].row;
	map_deinit(&crowds);
}
