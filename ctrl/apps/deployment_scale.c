/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: calculates the size of each ReplicaSet of a Deployment
 * (pkg/controller/deployment/rolling.go, sync.go, util/deployment_util.go).
 *
 * A rolling update never exceeds replicas + maxSurge and never goes below replicas - maxUnavailable
 * by scaling down; at least one of the two is not 0 (ResolveFenceposts). If spec.replicas changes
 * during an update, all ReplicaSets with Pods are scaled in proportion, and the largest one gets
 * the remainder.
 */
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "ctrl/apps/deployment.h"
#include "ctrl/apps/int_or_percent.h"

/* ---- limits ---- */

static void read_limits(const struct rollout *r, int64_t *ret_surge, int64_t *ret_unavailable)
{
	const struct value *limits = value_path(r->spec, "strategy.rollingUpdate");

	*ret_surge = int_or_percent_scale(r->rc->arena, value_get(limits, "maxSurge"), r->replicas,
					  true);
	*ret_unavailable = int_or_percent_scale(r->rc->arena, value_get(limits, "maxUnavailable"),
						r->replicas, false);
	if (*ret_surge == 0 && *ret_unavailable == 0)
		*ret_unavailable = 1;
}

int64_t rollout_max_surge(const struct rollout *r)
{
	int64_t surge, unavailable;

	if (!r->rolling)
		return 0;
	read_limits(r, &surge, &unavailable);
	return surge;
}

int64_t rollout_max_unavailable(const struct rollout *r)
{
	int64_t surge, unavailable;

	if (!r->rolling || r->replicas == 0)
		return 0;
	read_limits(r, &surge, &unavailable);
	return min(unavailable, r->replicas);
}

int64_t rollout_total(const struct rollout *r)
{
	int64_t n = 0;

	for (size_t i = 0; i < r->count; i++)
		n += r->sets[i].replicas;
	return n;
}

/*
 * A ReplicaSet that was scaled down keeps its Pods until its controller has acted, and may even be
 * creating another one at this moment. Kubernetes counts only spec.replicas and temporarily exceeds
 * the limit; here scaling up waits for the status of the others.
 */
static bool all_sizes_observed(const struct rollout *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (!r->sets[i].observed)
			return false;
	return true;
}

int64_t rollout_current_size(const struct rollout *r, int64_t of)
{
	int64_t available = r->replicas + rollout_max_surge(r);

	if (!r->rolling)
		return r->replicas;
	if (!all_sizes_observed(r))
		return of;
	for (size_t i = 0; i < r->count; i++)
		available -= max(r->sets[i].replicas, r->sets[i].actual);
	return available <= 0 ? of : of + min(available, r->replicas - of);
}

/* ---- one ReplicaSet ---- */

static bool set_number(struct arena *a, struct value *annotations, const char *key, int64_t n)
{
	const char *text = arena_printf(a, "%lld", (long long)n);

	if (value_is(value_get(annotations, key), text))
		return false;
	value_set_str(a, annotations, key, text);
	return true;
}

bool rollout_annotate_size(const struct rollout *r, struct value *set)
{
	struct arena *a = r->rc->arena;
	struct value *annotations =
		value_need_object(a, value_need_object(a, set, "metadata"), "annotations");
	bool desired = set_number(a, annotations, DEPLOYMENT_DESIRED, r->replicas);
	bool max = set_number(a, annotations, DEPLOYMENT_MAX, r->replicas + rollout_max_surge(r));

	return desired || max;
}

/*
 * Returns `otherwise` unless the annotation is a non-negative int32, since users can write any
 * text.
 */
static int64_t read_annotation(const struct rollout *r, const struct rollout_set *s,
			       const char *key, int64_t otherwise)
{
	const char *text = value_cstr(r->rc->arena, metadata_annotation(s->object, key));
	char *end;
	long long n = strtoll(text, &end, 10);

	return text[0] == '\0' || *end != '\0' || n < 0 || n > INT32_MAX ? otherwise : n;
}

/* scaleReplicaSetAndRecordEvent: does nothing if the size is correct. */
bool rollout_set_replicas(struct rollout *r, struct rollout_set *s, int64_t replicas)
{
	if (s->replicas == replicas)
		return false;
	s->replicas = replicas;
	s->changed |= rollout_annotate_size(r, s->object);
	return true;
}

void rollout_write_sets(struct rollout *r)
{
	struct arena *a = r->rc->arena;

	for (size_t i = 0; i < r->count; i++) {
		struct rollout_set *s = &r->sets[i];
		struct plan_op *op;

		if (s->deleted || (!s->changed && s->replicas == s->stored))
			continue;
		value_set(a, value_need_object(a, s->object, "spec"), "replicas",
			  value_int(s->replicas));
		op = plan_update(r->rc->plan, kind_resource(KIND_REPLICA_SET),
				 kind_message(KIND_REPLICA_SET), s->object);
		if (s->replicas != s->stored)
			op->on_success = (struct plan_op_event){
				r->about, EVENT_NORMAL, "ScalingReplicaSet",
				arena_printf(a, "Scaled %s replica set %s from %lld to %lld",
					     s->replicas > s->stored ? "up" : "down", s->row->name,
					     (long long)s->stored, (long long)s->replicas)
			};
	}
}

/* ---- change of spec.replicas ---- */

bool rollout_is_scaling(const struct rollout *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->sets[i].replicas > 0 &&
		    read_annotation(r, &r->sets[i], DEPLOYMENT_DESIRED, r->replicas) != r->replicas)
			return true;
	return false;
}

/*
 * Returns the only ReplicaSet with replicas. If there is none, the current or else the newest one;
 * NULL if there are several.
 */
static struct rollout_set *active_or_latest(struct rollout *r)
{
	struct rollout_set *active = NULL;
	size_t count = 0;

	for (size_t i = 0; i < r->count; i++) {
		if (r->sets[i].replicas > 0) {
			active = &r->sets[i];
			count++;
		}
	}
	if (count == 1)
		return active;
	if (count > 1)
		return NULL;
	return r->current != NULL ? r->current : &r->sets[r->count - 1];
}

static bool is_saturated(const struct rollout *r)
{
	const struct rollout_set *s = r->current;

	return s != NULL && s->replicas == r->replicas && s->available == r->replicas &&
	       read_annotation(r, s, DEPLOYMENT_DESIRED, -1) == r->replicas;
}

/*
 * Calculates the change of this ReplicaSet, from the total change and the part of it that was
 * assigned to others.
 */
static int64_t proportional_change(const struct rollout *r, const struct rollout_set *s,
				   int64_t add, int64_t added)
{
	int64_t allowed = add - added, before, fraction;
	uint64_t whole;

	if (s->replicas == 0 || add == 0 || allowed == 0)
		return 0;
	if (r->replicas == 0) {
		fraction = -s->replicas;
	} else {
		before = read_annotation(r, s, DEPLOYMENT_MAX, 0);
		if (before == 0)
			before = value_integer(value_get(&r->old_status, "replicas"));
		if (before <= 0)
			return 0;
		/* Rounded. The product of two int32 and their sum fits into uint64_t. */
		whole = (uint64_t)s->replicas * (uint64_t)(r->replicas + rollout_max_surge(r));
		fraction = (int64_t)((2 * whole + (uint64_t)before) / (2 * (uint64_t)before)) -
			   s->replicas;
	}
	return add > 0 ? min(fraction, allowed) : max(fraction, allowed);
}

/* Larger ones first; of equal ones the newer (older) first. The array is sorted, oldest first. */
static int larger_newer(const void *x, const void *y)
{
	const struct rollout_set *const *a = x, *const *b = y;

	if ((*a)->replicas != (*b)->replicas)
		return (*a)->replicas > (*b)->replicas ? -1 : 1;
	return *a > *b ? -1 : 1;
}

static int larger_older(const void *x, const void *y)
{
	const struct rollout_set *const *a = x, *const *b = y;

	if ((*a)->replicas != (*b)->replicas)
		return (*a)->replicas > (*b)->replicas ? -1 : 1;
	return *a < *b ? -1 : 1;
}

static void scale_in_proportion(struct rollout *r)
{
	struct rollout_set **active =
		arena_alloc(r->rc->arena, (r->count + 1) * sizeof(struct rollout_set *));
	int64_t *sizes = arena_alloc(r->rc->arena, (r->count + 1) * sizeof(*sizes));
	int64_t allowed = r->replicas > 0 ? r->replicas + rollout_max_surge(r) : 0;
	int64_t add = allowed - rollout_total(r), added = 0;
	size_t count = 0;

	for (size_t i = 0; i < r->count; i++)
		if (r->sets[i].replicas > 0)
			active[count++] = &r->sets[i];
	qsort(active, count, sizeof(*active), add > 0 ? larger_newer : larger_older);
	for (size_t i = 0; i < count; i++) {
		int64_t n = proportional_change(r, active[i], add, added);

		sizes[i] = active[i]->replicas + n;
		added += n;
	}
	if (count > 0)
		sizes[0] = max(sizes[0] + add - added, 0);
	for (size_t i = 0; i < count; i++) {
		rollout_set_replicas(r, active[i], sizes[i]);
		active[i]->changed |= rollout_annotate_size(r, active[i]->object);
	}
}

/*
 * A change of spec.replicas is complete when the annotation desired-replicas has the new value,
 * even if the size of a ReplicaSet did not change.
 */
static void annotate_active(struct rollout *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->sets[i].replicas > 0)
			r->sets[i].changed |= rollout_annotate_size(r, r->sets[i].object);
}

void rollout_scale(struct rollout *r)
{
	struct rollout_set *only;

	if (r->count == 0 || (r->rolling && !all_sizes_observed(r)))
		return;
	only = active_or_latest(r);
	if (only != NULL)
		rollout_set_replicas(r, only, r->replicas);
	else if (is_saturated(r))
		rollout_set_all_old_to_zero(r);
	else if (r->rolling)
		scale_in_proportion(r);
	if (rollout_is_scaling(r))
		annotate_active(r);
}

/* ---- rolling update ---- */

bool rollout_set_all_old_to_zero(struct rollout *r)
{
	bool any = false;

	for (size_t i = 0; i < r->count; i++)
		if (rollout_is_old(r, &r->sets[i]))
			any |= rollout_set_replicas(r, &r->sets[i], 0);
	return any;
}

bool rollout_grow(struct rollout *r)
{
	struct rollout_set *s = r->current;

	if (s->replicas > r->replicas)
		return rollout_set_replicas(r, s, r->replicas);
	if (s->replicas == r->replicas)
		return false;
	return rollout_set_replicas(r, s, rollout_current_size(r, s->replicas));
}

/* Scales down Pods that never became available first, since that has no effect on clients. */
static int64_t scale_down_unavailable(struct rollout *r, int64_t most)
{
	int64_t done = 0;

	for (size_t i = 0; i < r->count && done < most; i++) {
		struct rollout_set *s = &r->sets[i];
		int64_t cut;

		if (!rollout_is_old(r, s) || s->replicas == 0 || s->replicas <= s->available)
			continue;
		cut = min(most - done, s->replicas - s->available);
		rollout_set_replicas(r, s, s->replicas - cut);
		done += cut;
	}
	return done;
}

static int64_t scale_down_available(struct rollout *r, int64_t min_available)
{
	int64_t spare = -min_available, done = 0;

	/* The status may still include a Pod that was removed by scaling down. */
	for (size_t i = 0; i < r->count; i++)
		spare += min(r->sets[i].available, r->sets[i].replicas);
	for (size_t i = 0; i < r->count && done < spare; i++) {
		struct rollout_set *s = &r->sets[i];
		int64_t cut = min(s->replicas, spare - done);

		if (!rollout_is_old(r, s) || cut == 0)
			continue;
		rollout_set_replicas(r, s, s->replicas - cut);
		done += cut;
	}
	return max(done, 0);
}

bool rollout_shrink(struct rollout *r)
{
	int64_t min_available = r->replicas - rollout_max_unavailable(r), old = 0, most;

	for (size_t i = 0; i < r->count; i++)
		if (rollout_is_old(r, &r->sets[i]))
			old += r->sets[i].replicas;
	if (old == 0)
		return false;
	/* Unavailable Pods of the current ReplicaSet keep the same number of old ones running. */
	most = rollout_total(r) - min_available - (r->current->replicas - r->current->available);
	if (most <= 0)
		return false;
	return scale_down_unavailable(r, most) + scale_down_available(r, min_available) > 0;
}
