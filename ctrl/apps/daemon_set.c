/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: DaemonSets run one Pod on every matching node (pkg/controller/daemon).
 *
 *   revision of the template -> nodes and Pods -> missing, surplus and finished Pods
 *     changes needed: plan them, run again with the results
 *     none: rolling update -> status, old revisions
 *
 * Failed Pods are replaced. Each node has a back-off of its own (pod_backoff.h).
 */
#include "ctrl/apps/daemon_set.h"

#include "api/machinery/metadata.h"
#include "ctrl/apps/pod_backoff.h"
#include "ctrl/controllers.h"
#include "ctrl/namespaces.h"
#include "ctrl/pods.h"

#define BURST 250 /* BurstReplicas */

bool daemon_is_updated(const struct daemons *d, const struct cache_row *pod)
{
	return bytes_eq_str(cache_label(pod, REVISION_HASH), d->hash);
}

bool daemon_is_available(struct daemons *d, const struct cache_row *pod)
{
	uint64_t next_ms = UINT64_MAX;
	bool yes = pod_is_available(pod, d->min_ready_s, d->rc->now_ms, &next_ms);

	if (next_ms != UINT64_MAX)
		plan_again(d->rc->plan, next_ms);
	return yes;
}

/* ---- missing and surplus Pods ---- */

static void remove_pod(struct daemons *d, const struct cache_row *pod)
{
	d->remove[d->remove_count++] = pod;
}

/* Finished Pods are deleted so that they can be replaced. */
static void replace_ended(struct daemons *d, const struct cache_row *pod)
{
	const struct event_about *about = d->about;
	bool failed = pod->phase == POD_FAILED;

	if (failed && pod_backoff_holds(d->rc, POD_BACKOFF_DAEMON_MS, d->row, pod->node, pod))
		return;
	plan_event(d->rc->plan, about, failed ? EVENT_WARNING : EVENT_NORMAL,
		   failed ? "FailedDaemonPod" : "SucceededDaemonPod",
		   arena_printf(d->rc->arena,
				"Found %s daemon pod %s/%s on node %s, will try to %s it",
				failed ? "failed" : "succeeded", pod->ns, pod->name, pod->node,
				failed ? "kill" : "delete"));
	remove_pod(d, pod);
}

/* With maxSurge a node may have an old Pod until the updated one is available. */
static void trim_surging(struct daemons *d, const struct cache_row **running, size_t count)
{
	const struct cache_row *fresh = NULL, *old = NULL;

	for (size_t i = 0; i < count; i++) {
		const struct cache_row **to = daemon_is_updated(d, running[i]) ? &fresh : &old;

		if (*to == NULL)
			*to = running[i];
		else
			remove_pod(d, running[i]);
	}
	if (fresh == NULL || old == NULL)
		return;
	if ((!old->ready && !pod_is_healthy_by_its_node(old, 0, d->rc->now_ms)) ||
	    daemon_is_available(d, fresh))
		remove_pod(d, old);
}

static void manage_node(struct daemons *d, struct daemon_node *n)
{
	const struct cache_row **running =
		arena_alloc(d->rc->arena, (n->count + 1) * sizeof(*running));
	size_t count = 0, going = 0;

	for (size_t i = 0; i < n->count; i++)
		going += n->pods[i]->deleting;
	/* With maxSurge a new Pod need not wait until the old one is gone. */
	if (n->should_run && (n->count == 0 || (d->surge_max > 0 && going == n->count))) {
		d->create[d->create_count++] = n->row;
		return;
	}
	for (size_t i = 0; i < n->count; i++) {
		if (n->pods[i]->deleting)
			continue;
		if (!n->may_stay)
			remove_pod(d, n->pods[i]);
		else if (pod_is_ended(n->pods[i]))
			replace_ended(d, n->pods[i]);
		else
			running[count++] = n->pods[i];
	}
	if (d->surge_max > 0)
		trim_surging(d, running, count);
	else
		for (size_t i = 1; i < count; i++)
			remove_pod(d, running[i]);
}

static void manage_all_nodes(struct daemons *d)
{
	for (size_t i = 0; i < d->node_count; i++)
		manage_node(d, &d->nodes[i]);
	for (size_t i = 0; i < d->stray_count; i++)
		if (!d->strays[i]->deleting)
			remove_pod(d, d->strays[i]);
}

/* ---- plan ---- */

static void plan_creates(struct daemons *d)
{
	struct arena *a = d->rc->arena;

	plan_group_begin(d->rc->plan, true);
	for (size_t i = 0; i < min(d->create_count, pod_burst(d->row, BURST)); i++) {
		struct value pod = daemons_pod(d, d->create[i]);
		const char *name = metadata_name(a, &pod);
		struct plan_op *op = plan_create(d->rc->plan, kind_resource(KIND_POD),
						 kind_message(KIND_POD), &pod);

		op->on_success = (struct plan_op_event){ d->about, EVENT_NORMAL, "SuccessfulCreate",
							 arena_printf(a, "Created pod: %s", name) };
		op->on_failure = (struct plan_op_event){ d->about, EVENT_WARNING, "FailedCreate",
							 "Error creating: %s" };
	}
	plan_group_end(d->rc->plan);
}

static void plan_deletes(struct daemons *d)
{
	struct arena *a = d->rc->arena;

	plan_group_begin(d->rc->plan, false);
	for (size_t i = 0; i < min(d->remove_count, (size_t)BURST); i++) {
		struct plan_op *op = plan_delete(d->rc->plan, d->remove[i], NULL);

		op->on_success = (struct plan_op_event){ d->about, EVENT_NORMAL, "SuccessfulDelete",
							 arena_printf(a, "Deleted pod: %s",
								      d->remove[i]->name) };
		op->on_failure = (struct plan_op_event){ d->about, EVENT_WARNING, "FailedDelete",
							 "Error deleting: %s" };
		op->alone = true; /* Other nodes still get their Pods. */
	}
	plan_group_end(d->rc->plan);
}

static bool selects_its_pods(struct daemons *d)
{
	struct value pod = daemons_pod(d, d->create[0]);

	if (pod_is_selected(d->selector, &pod))
		return true;
	plan_event(d->rc->plan, d->about, EVENT_WARNING, "FailedCreate",
		   "Error creating: " POD_NOT_SELECTED);
	return false;
}

static bool plan_pods(struct daemons *d)
{
	if (namespace_ends(d->rc) || (d->create_count > 0 && !selects_its_pods(d)))
		d->create_count = 0;
	if (d->create_count == 0 && d->remove_count == 0)
		return false;
	/* Deletes first: a Pod that cannot be created must not keep a surplus one running. */
	plan_deletes(d);
	plan_creates(d);
	d->rc->plan->rerun = true;
	return true;
}

/* ---- status ---- */

static void set_status_count(struct daemons *d, const char *key, int64_t n, bool always)
{
	if (n != 0 || always)
		value_set(d->rc->arena, d->status, key, value_int(n));
	else
		value_remove(d->status, key);
}

static void count_status(struct daemons *d)
{
	int64_t desired = 0, current = 0, misplaced = 0, ready = 0, updated = 0, available = 0;

	for (size_t i = 0; i < d->node_count; i++) {
		const struct daemon_node *n = &d->nodes[i];

		if (!n->should_run) {
			misplaced += n->count > 0;
			continue;
		}
		desired++;
		if (n->count == 0)
			continue;
		current++;
		ready += n->pods[0]->ready;
		available += daemon_is_available(d, n->pods[0]);
		updated += daemon_is_updated(d, n->pods[0]);
	}
	set_status_count(d, "desiredNumberScheduled", desired, true);
	set_status_count(d, "currentNumberScheduled", current, true);
	set_status_count(d, "numberMisscheduled", misplaced, true);
	set_status_count(d, "numberReady", ready, true);
	set_status_count(d, "updatedNumberScheduled", updated, false);
	set_status_count(d, "numberAvailable", available, false);
	set_status_count(d, "numberUnavailable", desired - available, false);
	set_status_count(d, "observedGeneration", d->row->generation, false);
}

static void write_status(struct daemons *d)
{
	/*
	 * Writes the first status even if all counts are zero, since its fields are not stored yet.
	 */
	bool observed = value_integer(value_get(&d->old_status, "observedGeneration")) != 0;

	if (!observed || !value_equal(d->rc->arena, &d->old_status, d->status))
		plan_update_status(d->rc->plan, kind_resource(KIND_DAEMON_SET),
				   kind_message(KIND_DAEMON_SET), d->object);
}

static bool is_in_use(void *data, const struct revision *revision)
{
	const struct daemons *d = data;

	for (size_t i = 0; i < d->pods.count; i++)
		if (bytes_eq_str(cache_label(d->pods.rows[i], REVISION_HASH), revision->hash))
			return true;
	return false;
}

/* ---- reconcile ---- */

static bool selects_all(struct daemons *d)
{
	const struct value *s = value_get(d->spec, "selector");

	if (value_count(value_get(s, "matchLabels")) > 0 ||
	    value_count(value_get(s, "matchExpressions")) > 0)
		return false;
	plan_event(d->rc->plan, d->about, EVENT_WARNING, "SelectingAll",
		   "This daemon set is selecting all pods. A non-empty selector is required.");
	return true;
}

static void reconcile_pods(struct daemons *d, const struct plan_op *failure)
{
	size_t most = 0;

	for (size_t i = 0; i < d->node_count; i++)
		most += d->nodes[i].count + 1;
	most += d->stray_count;
	/* The rolling update may add a Pod or node again. */
	d->create = arena_alloc(d->rc->arena, (2 * most + 1) * sizeof(struct cache_row *));
	d->remove = arena_alloc(d->rc->arena, (2 * most + 1) * sizeof(struct cache_row *));
	if (failure == NULL) {
		manage_all_nodes(d);
		if (plan_pods(d))
			return;
		daemons_roll(d);
		if (plan_pods(d))
			return;
		revisions_prune(&d->revisions, is_in_use, d);
	}
	count_status(d);
	write_status(d);
	if (failure != NULL)
		plan_retry_failed(d->rc->plan, failure);
}

static struct err *daemon_set_reconcile(struct reconcile *rc)
{
	struct daemons d = { .rc = rc };

	d.row = cache_get(reconcile_kind(rc, KIND_DAEMON_SET), rc->ns, rc->name);
	d.object = d.row == NULL ? NULL : cache_read(rc->arena, d.row);
	/* A set that is being deleted loses the revisions by which its Pods are counted. */
	if (d.object == NULL || d.row->deleting) {
		reconcile_forget(rc);
		return NULL;
	}
	value_need_object(rc->arena, d.object, "status");
	d.spec = value_need_object(rc->arena, d.object, "spec");
	d.status = value_get(d.object, "status");
	d.old_status = value_copy(rc->arena, d.status);
	d.min_ready_s = value_integer(value_get(d.spec, "minReadySeconds"));
	d.about = owner_refs_about(rc->arena, d.row, KIND_DAEMON_SET);
	if (selects_all(&d))
		return NULL;
	TRY(owner_refs_selector(rc->arena, KIND_DAEMON_SET, d.object, &d.selector));
	d.revisions = (struct revisions){ .rc = rc,
					  .owner = d.row,
					  .kind = KIND_DAEMON_SET,
					  .selector = d.selector,
					  .object = d.object };
	if (!revisions_sync(&d.revisions)) {
		write_status(&d);
		return NULL;
	}
	d.hash = d.revisions.update->hash;
	pod_backoff_expire(rc, POD_BACKOFF_DAEMON_MS);
	daemons_place(&d);
	daemons_read_limits(&d);
	reconcile_pods(&d, plan_failure(rc->results));
	return NULL;
}

/* ---- keys ---- */

static void enqueue_of_owned(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	owner_refs_enqueue_claimants(e, KIND_DAEMON_SET, old, row);
}

/* Labels and taints of a node determine which Pods run there; heartbeats do not matter. */
static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	struct cache_cursor at;

	if (e->all || (old != NULL && row != NULL && cache_same_labels_and_spec(old, row)))
		return;
	for (const struct cache_row *d = cache_first(e->kinds[KIND_DAEMON_SET], &at); d != NULL;
	     d = cache_next(&at))
		enqueue_key(e, d->ns, d->name);
}

const struct controller daemon_set_controller = {
	.name = "daemonset-controller",
	.account = "daemon-set-controller",
	.watches = { { KIND_DAEMON_SET, enqueue_self },
		     { KIND_POD, enqueue_of_owned },
		     { KIND_NODE, enqueue_of_node },
		     { KIND_CONTROLLER_REVISION, enqueue_of_owned },
		     { KIND_NAMESPACE, NULL } },
	.reconcile = daemon_set_reconcile,
};
