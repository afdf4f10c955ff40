/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: StatefulSets (pkg/controller/statefulset/stateful_set_control.go).
 *
 *   ordinals in ascending order: create the Pod, or replace a finished one; with OrderedReady
 *     wait until it is available before the next ordinal
 *   Pods beyond the last ordinal, in descending order: delete them one after the other
 *   rolling update, in descending order down to the partition: delete Pods of an old revision,
 *     all that are down, and ready ones as long as maxUnavailable allows
 *
 * With podManagementPolicy Parallel only the rolling update waits. The current revision becomes the
 * update revision when all Pods have it and are ready.
 */
#include "ctrl/apps/stateful_set.h"

#include <stdlib.h>

#include "ctrl/apps/int_or_percent.h"
#include "ctrl/apps/lost_pods.h"
#include "ctrl/apps/pod_backoff.h"
#include "ctrl/controllers.h"
#include "ctrl/namespaces.h"
#include "ctrl/pods.h"

#define BURST 500 /* MaxBatchSize */

const char *stateful_pod_revision(struct stateful *s, const struct cache_row *pod)
{
	struct bytes label = cache_label(pod, REVISION_HASH);

	return arena_text(s->rc->arena, label);
}

static bool is_ready(const struct cache_row *pod)
{
	return pod->phase == POD_RUNNING && pod->ready;
}

static bool is_available(struct stateful *s, const struct cache_row *pod)
{
	uint64_t next_ms = UINT64_MAX;
	bool yes = is_ready(pod) && pod_is_available(pod, s->min_ready_s, s->rc->now_ms, &next_ms);

	if (next_ms != UINT64_MAX)
		plan_again(s->rc->plan, next_ms);
	return yes;
}

static bool is_revision(struct stateful *s, const struct cache_row *pod, const struct revision *r)
{
	return strcmp(stateful_pod_revision(s, pod), r->row->name) == 0;
}

/* ---- Pods ---- */

static int higher_first(const void *x, const void *y)
{
	const struct cache_row *const *a = x, *const *b = y;
	const char *da = strrchr((*a)->name, '-'), *db = strrchr((*b)->name, '-');
	long long na = strtoll(da + 1, NULL, 10), nb = strtoll(db + 1, NULL, 10);

	return na == nb ? 0 : na > nb ? -1 : 1;
}

static bool is_member(const struct owner *o, const struct cache_row *pod)
{
	return stateful_ordinal(o->row->name, pod->name) >= 0;
}

/*
 * The array has room for the existing Pods and those that one run creates, not for `replicas`,
 * which may be two billion. Pods beyond it are only counted for now.
 */
static void read_pods(struct stateful *s)
{
	const struct owner owner = { .row = s->row,
				     .kind = KIND_STATEFUL_SET,
				     .selector = s->selector,
				     .may_claim = is_member };

	owner_refs_claim(s->rc, &owner, KIND_POD, &s->pods);
	s->slot_count = min(s->replicas, (int64_t)s->pods.count + BURST);
	s->slots = arena_zalloc(s->rc->arena, ((size_t)s->slot_count + 1) * sizeof(*s->slots));
	s->condemned = arena_alloc(s->rc->arena, (s->pods.count + 1) * sizeof(*s->condemned));
	for (size_t i = 0; i < s->pods.count; i++) {
		const struct cache_row *pod = s->pods.rows[i];
		int64_t slot = stateful_ordinal(s->row->name, pod->name) - s->start;

		if (slot >= 0 && slot < s->slot_count)
			s->slots[slot] = pod;
		else if (slot < 0 || slot >= s->replicas)
			s->condemned[s->condemned_count++] = pod;
	}
	qsort(s->condemned, s->condemned_count, sizeof(*s->condemned), higher_first);
}

/* ---- status ---- */

struct counts {
	const char *current_name, *update_name; /* Of the revisions. */
	int64_t replicas, ready, available, current, updated;
};

static void count_pod(struct stateful *s, const struct cache_row *pod, struct counts *c)
{
	c->replicas++;
	c->ready += is_ready(pod);
	c->available += is_available(s, pod);
	if (pod->deleting)
		return;
	c->current += bytes_eq_str(cache_label(pod, REVISION_HASH), c->current_name);
	c->updated += bytes_eq_str(cache_label(pod, REVISION_HASH), c->update_name);
}

static void set_status_count(struct stateful *s, const char *key, int64_t n, bool always)
{
	if (n != 0 || always)
		value_set(s->rc->arena, s->status, key, value_int(n));
	else
		value_remove(s->status, key);
}

static void write_counts(struct stateful *s, const struct counts *c)
{
	set_status_count(s, "observedGeneration", s->row->generation, false);
	set_status_count(s, "replicas", c->replicas, true);
	set_status_count(s, "readyReplicas", c->ready, false);
	set_status_count(s, "availableReplicas", c->available, true);
	set_status_count(s, "currentReplicas", c->current, false);
	set_status_count(s, "updatedReplicas", c->updated, false);
}

static void count_status(struct stateful *s)
{
	struct counts c = { s->current->row->name, s->update->row->name };

	for (size_t i = 0; i < s->pods.count; i++)
		count_pod(s, s->pods.rows[i], &c);
	s->current_replicas = c.current;
	/*
	 * completeRollingUpdate, but only if no Pod is missing, since it could be one below the
	 * partition.
	 */
	if (c.updated == s->replicas && c.ready == s->replicas && c.replicas == s->replicas) {
		s->current = s->update;
		c.current = c.updated;
	}
	write_counts(s, &c);
	value_set_str(s->rc->arena, s->status, "currentRevision", s->current->row->name);
	value_set_str(s->rc->arena, s->status, "updateRevision", s->update->row->name);
	if (value_get(s->status, "collisionCount") == NULL)
		value_set(s->rc->arena, s->status, "collisionCount", value_int(0));
}

static void write_status(struct stateful *s)
{
	if (!value_equal(s->rc->arena, &s->old_status, s->status))
		plan_update_status(s->rc->plan, kind_resource(KIND_STATEFUL_SET),
				   kind_message(KIND_STATEFUL_SET), s->object);
}

/* ---- ordinals ---- */

static bool is_backing_off(struct stateful *s, const struct cache_row *pod)
{
	return pod_was_refused(pod) &&
	       pod_backoff_holds(s->rc, POD_BACKOFF_MS, s->row, pod->name, pod);
}

/* Returns true if the next ordinal has to wait. */
static bool process_ordinal(struct stateful *s, int64_t i)
{
	const struct cache_row *pod = s->slots[i];
	int64_t ordinal = s->start + i;
	struct plan_op *claims;

	if (pod == NULL) {
		/* Old claims must be deleted first, which enqueues the key. */
		if (!stateful_claims_are_stale(s, ordinal) && !namespace_ends(s->rc))
			stateful_create(s, ordinal);
		return !s->parallel || !stateful_claims_fit(s);
	}
	/* Finished Pods are replaced whatever their exit codes. */
	if (pod_is_ended(pod)) {
		if (!pod->deleting && !is_backing_off(s, pod))
			stateful_delete(s, pod);
		return !s->parallel;
	}
	if (pod->phase == POD_PENDING) {
		stateful_create_claims(s, ordinal);
		stateful_fix_claims(s, pod);
	}
	if ((pod->deleting || !is_available(s, pod)) && !s->parallel)
		return true;
	/* A terminating Pod may own its claims, if the set was scaled down and up again. */
	if (!pod->deleting)
		stateful_fix_identity(s, pod, ordinal);
	claims = pod->phase == POD_PENDING ? NULL : stateful_fix_claims(s, pod);
	if (claims != NULL)
		stateful_report_update(s, claims, pod);
	return false;
}

/* Returns true if this run must not continue with scaling and updates. */
static bool process_ordinals(struct stateful *s)
{
	size_t burst = min(pod_burst(s->row, BURST), pod_burst(s->current->row, BURST));
	bool lacks_pod = false;
	uint32_t before = s->rc->plan->op_count;

	for (int64_t i = 0; i < s->slot_count; i++) {
		if (process_ordinal(s, i) || s->rc->plan->op_count - before > burst)
			return true;
		lacks_pod |= s->slots[i] == NULL && stateful_name_is_taken(s, s->start + i);
	}
	return lacks_pod;
}

/*
 * The first unhealthy Pod may be deleted although it is not available; otherwise the set could wait
 * forever.
 */
static const struct cache_row *first_unhealthy(struct stateful *s)
{
	for (int64_t i = 0; i < s->slot_count; i++)
		if (s->slots[i] != NULL && (!is_available(s, s->slots[i]) || s->slots[i]->deleting))
			return s->slots[i];
	for (size_t i = s->condemned_count; i-- > 0;)
		if (!is_available(s, s->condemned[i]) || s->condemned[i]->deleting)
			return s->condemned[i];
	return NULL;
}

static bool remove_condemned(struct stateful *s)
{
	const struct cache_row *unhealthy = first_unhealthy(s);

	for (size_t i = 0; i < s->condemned_count; i++)
		stateful_fix_claims(s, s->condemned[i]);
	for (size_t i = 0; i < s->condemned_count; i++) {
		const struct cache_row *pod = s->condemned[i];

		if (pod->deleting) {
			if (!s->parallel)
				return true;
			continue;
		}
		if (!s->parallel && pod != unhealthy && !is_available(s, pod))
			return true;
		stateful_delete(s, pod);
		if (!s->parallel)
			return true;
	}
	return false;
}

static bool is_leaving(const struct cache_row *pod)
{
	return pod == NULL || pod->deleting || pod_is_ended(pod);
}

/* A Pod that is unready only because its node is silent may still serve. */
static bool is_down(const struct cache_row *pod)
{
	return !is_ready(pod) && !pod_is_healthy_by_its_node(pod, 0, 0);
}

/* Deletes at most `budget` Pods of old revisions. */
static void delete_outdated(struct stateful *s, int64_t partition,
			    bool (*is_chosen)(const struct cache_row *pod), int64_t budget)
{
	budget = min(budget, BURST);
	for (int64_t i = s->replicas - 1; i >= partition && budget > 0; i--) {
		const struct cache_row *pod = s->slots[i];

		if (!is_leaving(pod) && !is_revision(s, pod, s->update) && is_chosen(pod)) {
			stateful_delete(s, pod);
			budget--;
		}
	}
}

/* Old Pods that are down cost no availability, and their replacements may need each other for a quorum. */
static void roll_pods(struct stateful *s)
{
	const struct value *update = value_path(s->spec, "updateStrategy.rollingUpdate");
	const int64_t partition = max(value_integer(value_get(update, "partition")), 0);
	const int64_t allowed =
		max(int_or_percent_scale(s->rc->arena, value_get(update, "maxUnavailable"),
					 s->replicas, false),
		    1);
	int64_t unavailable = 0;

	if (s->slot_count < s->replicas)
		return; /* Not all Pods have been created yet. */
	for (int64_t i = 0; i < s->replicas; i++) {
		const struct cache_row *pod = s->slots[i];

		unavailable += is_leaving(pod) || !is_available(s, pod);
	}
	delete_outdated(s, partition, is_down, s->replicas);
	delete_outdated(s, partition, is_ready, allowed - unavailable);
}

static bool is_in_use(void *data, const struct revision *revision)
{
	struct stateful *s = data;

	if (revision == s->current || revision == s->update)
		return true;
	for (size_t i = 0; i < s->pods.count; i++)
		if (is_revision(s, s->pods.rows[i], revision))
			return true;
	return false;
}

/* ---- reconcile ---- */

static void find_current(struct stateful *s)
{
	const char *name = value_get_cstr(s->rc->arena, s->status, "currentRevision");

	s->update = s->revisions.update;
	s->current = revisions_find(&s->revisions, name);
	if (s->current == NULL)
		s->current = s->update;
}

static void sync_pods(struct stateful *s)
{
	bool on_delete = value_is(value_path(s->spec, "updateStrategy.type"), "OnDelete");

	count_status(s);
	/* These come first: a Pod that cannot be created must not prevent them. */
	write_status(s);
	revisions_prune(&s->revisions, is_in_use, s);
	if (!process_ordinals(s) && !remove_condemned(s) && !on_delete)
		roll_pods(s);
}

/* Its revisions may be gone, and new ones would delay a deletion in the foreground. */
static void count_while_deleting(struct stateful *s)
{
	struct counts c = { value_get_cstr(s->rc->arena, s->status, "currentRevision"),
			    value_get_cstr(s->rc->arena, s->status, "updateRevision") };

	read_pods(s);
	for (size_t i = 0; i < s->pods.count; i++)
		count_pod(s, s->pods.rows[i], &c);
	write_counts(s, &c);
	write_status(s);
}

static struct err *stateful_set_reconcile(struct reconcile *rc)
{
	struct stateful s = { .rc = rc };
	const struct value *replicas;

	s.row = cache_get(reconcile_kind(rc, KIND_STATEFUL_SET), rc->ns, rc->name);
	s.object = s.row == NULL ? NULL : cache_read(rc->arena, s.row);
	if (s.object == NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	pod_backoff_expire(rc, POD_BACKOFF_MS);
	value_need_object(rc->arena, s.object, "status");
	s.spec = value_need_object(rc->arena, s.object, "spec");
	s.status = value_get(s.object, "status");
	s.old_status = value_copy(rc->arena, s.status);
	replicas = value_get(s.spec, "replicas");
	s.replicas = replicas == NULL ? 1 : value_integer(replicas);
	s.start = value_integer(value_path(s.spec, "ordinals.start"));
	s.min_ready_s = value_integer(value_get(s.spec, "minReadySeconds"));
	s.parallel = value_is(value_get(s.spec, "podManagementPolicy"), "Parallel");
	stateful_read_retention(&s);
	s.about = owner_refs_about(rc->arena, s.row, KIND_STATEFUL_SET);
	TRY(owner_refs_selector(rc->arena, KIND_STATEFUL_SET, s.object, &s.selector));
	s.revisions = (struct revisions){ .rc = rc,
					  .owner = s.row,
					  .kind = KIND_STATEFUL_SET,
					  .selector = s.selector,
					  .object = s.object };
	if (s.row->deleting) {
		count_while_deleting(&s);
		return NULL;
	}
	if (!revisions_sync(&s.revisions)) {
		write_status(&s);
		return NULL;
	}
	find_current(&s);
	read_pods(&s);
	sync_pods(&s);
	return NULL;
}

static void enqueue_of_owned(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	owner_refs_enqueue_claimants(e, KIND_STATEFUL_SET, old, row);
}

/*
 * Deletion of an old claim allows the creation of a new one. The set is found by the name of the
 * claim, <template>-<set>-<ordinal>, in which each part may contain "-".
 */
static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const char *last = old == NULL ? NULL : strrchr(old->name, '-'), *set;

	if (row != NULL || last == NULL)
		return;
	set = arena_strndup(&a, old->name, (size_t)(last - old->name));
	while ((set = strchr(set, '-')) != NULL)
		if (cache_get(e->kinds[KIND_STATEFUL_SET], old->ns, ++set) != NULL)
			enqueue_key(e, old->ns, set);
}

/* The loss of a node ends the back-off of the Pods that it has refused. */
static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	lost_pods_enqueue(e, KIND_STATEFUL_SET, old, row);
}

const struct controller stateful_set_controller = {
	.name = "statefulset-controller",
	.account = "statefulset-controller",
	.watches = { { KIND_STATEFUL_SET, enqueue_self },
		     { KIND_POD, enqueue_of_owned },
		     { KIND_CONTROLLER_REVISION, enqueue_of_owned },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_NODE, enqueue_of_node },
		     { KIND_NAMESPACE, NULL } },
	.reconcile = stateful_set_reconcile,
};
