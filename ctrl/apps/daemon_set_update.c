/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the rolling update of a DaemonSet (pkg/controller/daemon/update.go). Without maxSurge, old
 * Pods are deleted: unavailable ones immediately, others up to maxUnavailable. With maxSurge, a
 * second Pod is created next to up to so many old ones, which are deleted when it is available
 * (daemon_set.c).
 */
#include "api/machinery/taints.h"
#include "ctrl/apps/daemon_set.h"
#include "ctrl/apps/int_or_percent.h"
#include "ctrl/pods.h"

static bool is_rolling(const struct daemons *d)
{
	return value_is(value_path(d->spec, "updateStrategy.type"), "RollingUpdate");
}

void daemons_read_limits(struct daemons *d)
{
	const struct value *limits = value_path(d->spec, "updateStrategy.rollingUpdate");
	struct arena *a = d->rc->arena;
	int64_t desired = 0;

	if (!is_rolling(d))
		return;
	for (size_t i = 0; i < d->node_count; i++)
		desired += d->nodes[i].should_run;
	d->surge_max = int_or_percent_scale(a, value_get(limits, "maxSurge"), desired, true);
	d->unavailable_max =
		int_or_percent_scale(a, value_get(limits, "maxUnavailable"), desired, true);
	/* Invalid, since it would allow no update: update one at a time. */
	if (d->surge_max == 0 && d->unavailable_max == 0)
		d->unavailable_max = 1;
}

/* Returns the updated Pod and the old Pod of a node. False if there are several of either. */
static bool find_pods(const struct daemons *d, const struct daemon_node *n,
		      const struct cache_row **ret_new, const struct cache_row **ret_old)
{
	*ret_new = *ret_old = NULL;
	for (size_t i = 0; i < n->count; i++) {
		const struct cache_row **to = daemon_is_updated(d, n->pods[i]) ? ret_new : ret_old;

		if (n->pods[i]->deleting)
			continue;
		if (*to != NULL)
			return false;
		*to = n->pods[i];
	}
	return true;
}

static void remove_pod(struct daemons *d, const struct cache_row *pod)
{
	d->remove[d->remove_count++] = pod;
}

/* Such a Pod is replaced at once, whatever the limits of the update are. */
static bool is_unhealthy(struct daemons *d, const struct cache_row *pod)
{
	return !daemon_is_available(d, pod) &&
	       !pod_is_healthy_by_its_node(pod, d->min_ready_s, d->rc->now_ms);
}

static void replace_old_pods(struct daemons *d)
{
	int64_t unavailable = 0;
	const struct cache_row **candidates =
		arena_alloc(d->rc->arena, (d->node_count + 1) * sizeof(struct cache_row *));
	size_t count = 0;

	for (size_t i = 0; i < d->node_count; i++) {
		const struct cache_row *fresh, *old;

		if (!d->nodes[i].should_run && d->nodes[i].count == 0)
			continue;
		if (!find_pods(d, &d->nodes[i], &fresh, &old) || (fresh == NULL) == (old == NULL)) {
			unavailable++;
		} else if (fresh != NULL) {
			unavailable += !daemon_is_available(d, fresh);
		} else if (!daemon_is_available(d, old)) {
			unavailable++;
			if (is_unhealthy(d, old))
				remove_pod(d, old);
		} else {
			candidates[count++] = old;
		}
	}
	for (size_t i = 0; i < count && unavailable < d->unavailable_max; i++, unavailable++)
		remove_pod(d, candidates[i]);
}

/* NoSchedule comes after two seconds of silence, and NoExecute when the node counts as lost. */
static bool is_unreachable(const struct daemons *d, const struct daemon_node *n, const char *effect)
{
	return taint_find(value_path(cache_read(d->rc->arena, n->row), "spec.taints"),
			  TAINT_UNREACHABLE, effect) != NULL;
}

static void create_surge_pods(struct daemons *d)
{
	int64_t surging = 0;
	const struct cache_row **candidates =
		arena_alloc(d->rc->arena, (d->node_count + 1) * sizeof(struct cache_row *));
	size_t count = 0;

	for (size_t i = 0; i < d->node_count; i++) {
		const struct cache_row *fresh, *old;

		if (!find_pods(d, &d->nodes[i], &fresh, &old) || (old != NULL && fresh != NULL)) {
			/* A lost node keeps its old Pod, and would hold up the update for ever. */
			surging += !is_unreachable(d, &d->nodes[i], TAINT_NO_EXECUTE);
		} else if (old != NULL && d->nodes[i].should_run) {
			if (is_unhealthy(d, old))
				d->create[d->create_count++] = d->nodes[i].row;
			else
				candidates[count++] = d->nodes[i].row;
		}
	}
	for (size_t i = 0; i < count && surging < d->surge_max; i++, surging++)
		d->create[d->create_count++] = candidates[i];
}

/*
 * With maxSurge, an old Pod on a node that takes no new one is deleted when the others are enough
 * without it, or when it is of no use anyway.
 */
static void remove_irreplaceable_pods(struct daemons *d)
{
	const struct cache_row *fresh, *old;
	int64_t spare = 0;

	for (size_t i = 0; i < d->node_count; i++) {
		spare -= d->nodes[i].should_run;
		if (find_pods(d, &d->nodes[i], &fresh, &old) && (old != NULL || fresh != NULL))
			spare += daemon_is_available(d, old != NULL ? old : fresh);
	}
	for (size_t i = 0; i < d->node_count; i++) {
		if (d->nodes[i].should_run || !find_pods(d, &d->nodes[i], &fresh, &old) ||
		    old == NULL || fresh != NULL ||
		    is_unreachable(d, &d->nodes[i], TAINT_NO_SCHEDULE))
			continue;
		if (!daemon_is_available(d, old) || spare-- > 0)
			remove_pod(d, old);
	}
}

void daemons_roll(struct daemons *d)
{
	if (!is_rolling(d))
		return;
	if (d->surge_max > 0) {
		create_surge_pods(d);
		remove_irreplaceable_pods(d);
	} else {
		replace_old_pods(d);
	}
}
