/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ReplicaSets and ReplicationControllers keep a number of Pods (pkg/controller/replicaset).
 *
 * A run claims the existing Pods, plans the creation of missing or the deletion of surplus ones,
 * and requests another run with the results. That run finds the Pods in the cache and writes the
 * status, with the condition ReplicaFailure after a failure. If the number is correct, the first
 * run writes the status.
 *
 * There are never too many Pods: a run sees everything that earlier runs wrote; creates have fixed
 * names and are repeated with the same names (ctrl/core/runner.c); and after a change of leader no
 * write of the old one can be applied (ctrl/core/manager.h).
 *
 * Pods on a lost machine do not count (lost_pods.h), and are deleted when others are ready in their place. If the
 * node's agent reports before that, they count again, and surplus Pods are deleted as usual.
 * Pods that a node has refused are replaced after a delay (pod_backoff.h).
 */
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "ctrl/apps/lost_pods.h"
#include "ctrl/apps/pod_backoff.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/namespaces.h"
#include "ctrl/pods.h"

#define BURST 500 /* BurstReplicas: Pods created or deleted in one run. */

struct replicas {
	struct reconcile *rc;
	enum controller_kind kind;
	const struct cache_row *row;
	struct value *object;
	const struct event_about *about;
	int64_t replicas, min_ready_s;
	const struct cache_row **pods; /* Active Pods of this owner. */
	size_t count, terminating;
	struct claims lost; /* Further active ones. */
};

/* ---- Pods ---- */

static void create_pods(struct replicas *r, size_t count)
{
	const struct value *pod_template = value_path(r->object, "spec.template");
	struct reconcile *rc = r->rc;

	plan_group_begin(rc->plan, true);
	for (size_t i = 0; i < count; i++) {
		struct value pod = pod_from_template(rc, pod_template, r->row, r->kind, NULL);
		const char *name = metadata_name(rc->arena, &pod);
		struct plan_op *op = plan_create(rc->plan, kind_resource(KIND_POD),
						 kind_message(KIND_POD), &pod);

		op->on_success =
			(struct plan_op_event){ r->about, EVENT_NORMAL, "SuccessfulCreate",
						arena_printf(rc->arena, "Created pod: %s", name) };
		op->on_failure = (struct plan_op_event){ r->about, EVENT_WARNING, "FailedCreate",
							 "Error creating: %s" };
	}
	plan_group_end(rc->plan);
}

/* The Pods of all ReplicaSets with the same controller, which count as neighbours on a node. */
static struct claims related_pods(const struct replicas *r)
{
	const struct cache_kind *sets = reconcile_kind(r->rc, r->kind);
	const struct cache_kind *pods = reconcile_kind(r->rc, KIND_POD);
	struct claims all = { 0 };
	struct cache_cursor at, pod_at;
	size_t cap = 0;

	if (r->row->controller == NULL)
		return (struct claims){ r->pods, r->count };
	for (const struct cache_row *s = cache_owned(sets, r->row->controller->uid, &at); s != NULL;
	     s = cache_next(&at)) {
		for (const struct cache_row *p = cache_owned(pods, s->uid, &pod_at); p != NULL;
		     p = cache_next(&pod_at)) {
			ARENA_GROW(r->rc->arena, all.rows, all.count, cap);
			all.rows[all.count++] = p;
		}
	}
	/* The cache does not know the owner of those that this run adopts. */
	for (size_t i = 0; i < r->count; i++) {
		if (r->pods[i]->controller != NULL)
			continue;
		ARENA_GROW(r->rc->arena, all.rows, all.count, cap);
		all.rows[all.count++] = r->pods[i];
	}
	return all;
}

/*
 * How many Pods to create now; not above 0 if none. A deleted Pod with fencing keeps its place until
 * it is known to have stopped, also if it belongs to another ReplicaSet of the same Deployment.
 */
static int64_t count_missing(const struct replicas *r)
{
	int64_t missing = r->replicas - (int64_t)r->count;
	struct cache_cursor at;

	if (missing <= 0 || namespace_ends(r->rc))
		return 0;
	if (r->row->controller == NULL)
		return missing - pods_awaiting_fencing(r->rc, r->row);
	for (const struct cache_row *s =
		     cache_owned(reconcile_kind(r->rc, r->kind), r->row->controller->uid, &at);
	     s != NULL; s = cache_next(&at))
		missing -= pods_awaiting_fencing(r->rc, s);
	return missing;
}

static void delete_pods(struct replicas *r, size_t count)
{
	struct reconcile *rc = r->rc;
	struct claims related = related_pods(r);

	if (count < r->count)
		pods_rank(rc->arena, r->pods, r->count, &related, rc->now_ms);
	plan_group_begin(rc->plan, false);
	for (size_t i = 0; i < count; i++) {
		struct plan_op *op = plan_delete(rc->plan, r->pods[i], NULL);

		op->on_success = (struct plan_op_event){ r->about, EVENT_NORMAL, "SuccessfulDelete",
							 arena_printf(rc->arena, "Deleted pod: %s",
								      r->pods[i]->name) };
		op->on_failure = (struct plan_op_event){ r->about, EVENT_WARNING, "FailedDelete",
							 "Error deleting: %s" };
	}
	plan_group_end(rc->plan);
}

/* Returns whether any is deleted. */
static bool delete_replaced_pods(struct replicas *r)
{
	int64_t missing = r->replicas;

	for (size_t i = 0; i < r->count && missing > 0; i++)
		missing -= r->pods[i]->ready;
	if ((int64_t)r->lost.count <= missing)
		return false;
	/* A replacement that was lost before it was ready goes first. */
	pods_rank(r->rc->arena, r->lost.rows, r->lost.count, &r->lost, r->rc->now_ms);
	plan_group_begin(r->rc->plan, false);
	for (size_t i = 0; i < min(r->lost.count - (size_t)missing, (size_t)BURST); i++) {
		const struct cache_row *pod = r->lost.rows[i];
		struct plan_op *op = plan_delete(r->rc->plan, pod, NULL);

		op->on_success =
			(struct plan_op_event){ r->about, EVENT_NORMAL, "SuccessfulDelete",
						arena_printf(r->rc->arena,
							     "Deleted pod: %s, since its node %s "
							     "is lost and enough others are ready",
							     pod->name, pod->node) };
		op->on_failure = (struct plan_op_event){ r->about, EVENT_WARNING, "FailedDelete",
							 "Error deleting: %s" };
	}
	plan_group_end(r->rc->plan);
	return true;
}

static void delete_refused_pods(struct replicas *r, const struct claims *pods)
{
	plan_group_begin(r->rc->plan, false);
	for (size_t i = 0; i < min(pods->count, (size_t)BURST); i++)
		plan_delete(r->rc->plan, pods->rows[i], NULL)->alone = true;
	plan_group_end(r->rc->plan);
}

/* ---- status ---- */

static void count_pods(struct replicas *r, struct value *status)
{
	struct arena *a = r->rc->arena;
	const struct selector *full =
		selector_from_map(a, value_path(r->object, "spec.template.metadata.labels"));
	int64_t ready = 0, available = 0, labeled = 0;
	uint64_t next_ms = UINT64_MAX;
	scoped_arena scratch = { 0 };

	for (size_t i = 0; i < r->count; i++) {
		const struct cache_row *pod = r->pods[i];

		if (owner_refs_match(full, pod, &scratch))
			labeled++;
		arena_reset(&scratch);
		if (pod->ready)
			ready++;
		if (pod_is_available(pod, r->min_ready_s, r->rc->now_ms, &next_ms))
			available++;
	}
	value_set(a, status, "replicas", value_int((int64_t)r->count));
	value_set(a, status, "fullyLabeledReplicas", value_int(labeled));
	value_set(a, status, "readyReplicas", value_int(ready));
	value_set(a, status, "availableReplicas", value_int(available));
	value_set(a, status, "observedGeneration", value_int(r->row->generation));
	if (r->kind == KIND_REPLICA_SET)
		value_set(a, status, "terminatingReplicas", value_int((int64_t)r->terminating));
	if (next_ms != UINT64_MAX)
		plan_again(r->rc->plan, next_ms);
}

/* Protobuf does not distinguish zero from a missing number. */
static bool same_number(const struct value *a, const struct value *b, const char *key)
{
	return value_integer(value_get(a, key)) == value_integer(value_get(b, key));
}

static bool same_status(struct replicas *r, const struct value *old, const struct value *status)
{
	static const char *const numbers[] = { "replicas", "fullyLabeledReplicas", "readyReplicas",
					       "availableReplicas", "observedGeneration" };

	for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
		if (!same_number(old, status, numbers[i]))
			return false;
	if (r->kind == KIND_REPLICA_SET && (value_get(old, "terminatingReplicas") == NULL ||
					    !same_number(old, status, "terminatingReplicas")))
		return false;
	return value_count(value_get(old, "conditions")) == 0 &&
			       value_count(value_get(status, "conditions")) == 0
		       ? true
		       : value_equal(r->rc->arena, value_get(old, "conditions"),
				     value_get(status, "conditions"));
}

/* Returns NULL if nothing has changed. */
static struct plan_op *write_status(struct replicas *r, const struct plan_op *failure)
{
	struct arena *a = r->rc->arena;
	struct value *status = value_need_object(a, r->object, "status");
	struct value old = value_copy(a, status);

	count_pods(r, status);
	if (failure == NULL) {
		condition_remove(status, "ReplicaFailure");
	} else if (condition_find(status, "ReplicaFailure") == NULL) {
		const struct condition c = {
			.type = "ReplicaFailure",
			.status = "True",
			.reason = failure->type == PLAN_DELETE ? "FailedDelete" : "FailedCreate",
			.message = failure->message,
			.now_s = reconcile_now_s(r->rc),
		};

		condition_set(a, status, &c, true);
	}
	if (same_status(r, &old, status))
		return NULL;
	return plan_update_status(r->rc->plan, kind_resource(r->kind), kind_message(r->kind),
				  r->object);
}

/* ---- reconcile ---- */

static bool is_active(const struct owner *o, const struct cache_row *pod)
{
	(void)o;
	return pod_is_active(pod);
}

static struct err *claim_pods(struct replicas *r)
{
	struct reconcile *rc = r->rc;
	struct selector *selector;
	struct cache_cursor at;
	struct claims claims;
	struct owner owner = { .row = r->row, .kind = r->kind, .may_claim = is_active };

	TRY(owner_refs_selector(rc->arena, r->kind, r->object, &selector));
	owner.selector = selector;
	owner_refs_claim(rc, &owner, KIND_POD, &claims);
	r->lost = lost_pods_take(rc, r->row, value_path(r->object, "spec.template"), &claims);
	r->pods = claims.rows;
	r->count = claims.count;
	for (const struct cache_row *p =
		     cache_owned(reconcile_kind(rc, KIND_POD), r->row->uid, &at);
	     p != NULL; p = cache_next(&at)) {
		scoped_arena scratch = { 0 };

		if (pod_is_terminating(p) && p->controller != NULL &&
		    strcmp(p->controller->uid, r->row->uid) == 0)
			r->terminating += owner_refs_match(selector, p, &scratch);
	}
	return NULL;
}

/*
 * ReplicaFailure only reports failed creations and deletions of Pods, not conflicts of adoptions.
 */
static bool is_pod_failure(const struct plan_op *failure)
{
	return failure != NULL && (failure->type == PLAN_CREATE || failure->type == PLAN_DELETE);
}

static struct err *reconcile_replicas(struct reconcile *rc, enum controller_kind kind)
{
	struct replicas r = { .rc = rc, .kind = kind };
	const struct plan_op *failure = plan_failure(rc->results);
	const struct value *spec;
	struct refused_pods refused;
	int64_t missing;

	r.row = cache_get(reconcile_kind(rc, kind), rc->ns, rc->name);
	r.object = r.row == NULL ? NULL : cache_read(rc->arena, r.row);
	if (r.object == NULL) {
		reconcile_forget(rc);
		return NULL; /* The garbage collector deletes its Pods. */
	}
	spec = value_get(r.object, "spec");
	r.replicas = value_get(spec, "replicas") == NULL
			     ? 1
			     : value_integer(value_get(spec, "replicas"));
	r.min_ready_s = value_integer(value_get(spec, "minReadySeconds"));
	r.about = owner_refs_about(rc->arena, r.row, kind);
	TRY(claim_pods(&r));
	missing = count_missing(&r);
	refused = pod_backoff_review(rc, r.row, missing);
	missing -= refused.held;
	if (failure == NULL && !r.row->deleting && (missing > 0 || (int64_t)r.count > r.replicas)) {
		/*
		 * The number may never be reached, for example if nodes reject the Pods. The Deployment
		 * needs a current status to scale it down.
		 */
		struct plan_op *status = rc->results == NULL ? NULL : write_status(&r, NULL);

		if (status != NULL)
			status->tolerate = ERR_CONFLICT;
		if (missing > 0)
			create_pods(&r, min((size_t)missing, pod_burst(r.row, BURST)));
		else
			delete_pods(&r, (size_t)min((int64_t)r.count - r.replicas, BURST));
		rc->plan->rerun = true;
		return NULL;
	}
	if (failure == NULL && !r.row->deleting && delete_replaced_pods(&r)) {
		rc->plan->rerun = true;
		return NULL;
	}
	write_status(&r,
		     is_pod_failure(failure) && !plan_failed_for_good(failure) ? failure : NULL);
	if (failure != NULL)
		plan_retry_failed(rc->plan, failure);
	else if (!r.row->deleting)
		delete_refused_pods(&r, &refused.surplus);
	return NULL;
}

static struct err *replica_set_reconcile(struct reconcile *rc)
{
	return reconcile_replicas(rc, KIND_REPLICA_SET);
}

static struct err *replication_controller_reconcile(struct reconcile *rc)
{
	return reconcile_replicas(rc, KIND_REPLICATION_CONTROLLER);
}

/* ---- keys ---- */

/* Also the other sets of the same controller, if they may have waited for this Pod to stop. */
static void enqueue_of_pod(struct enqueue *e, enum controller_kind kind,
			   const struct cache_row *old, const struct cache_row *row)
{
	const struct cache_row *set;
	struct cache_cursor at;

	owner_refs_enqueue_claimants(e, kind, old, row);
	if (old == NULL || old->controller == NULL || !pod_awaits_fencing(old))
		return;
	set = cache_get_uid(e->kinds[kind], old->controller->uid);
	if (set == NULL || set->controller == NULL)
		return;
	for (set = cache_owned(e->kinds[kind], set->controller->uid, &at); set != NULL;
	     set = cache_next(&at))
		enqueue_key(e, set->ns, set->name);
}

static void enqueue_set_of_pod(struct enqueue *e, const struct cache_row *old,
			       const struct cache_row *row)
{
	enqueue_of_pod(e, KIND_REPLICA_SET, old, row);
}

static void enqueue_controller_of_pod(struct enqueue *e, const struct cache_row *old,
				      const struct cache_row *row)
{
	enqueue_of_pod(e, KIND_REPLICATION_CONTROLLER, old, row);
}

static void enqueue_sets_of_node(struct enqueue *e, const struct cache_row *old,
				 const struct cache_row *row)
{
	lost_pods_enqueue(e, KIND_REPLICA_SET, old, row);
}

static void enqueue_controllers_of_node(struct enqueue *e, const struct cache_row *old,
					const struct cache_row *row)
{
	lost_pods_enqueue(e, KIND_REPLICATION_CONTROLLER, old, row);
}

/*
 * A quota can refuse the successor of a lost Pod for minutes, until that Pod is evicted. Quotas are
 * not watched, so only a retry notices that the quota allows it.
 */
#define RETRY_MS_MAX (60 * 1000)

const struct controller replica_set_controller = {
	.name = "replicaset-controller",
	.account = "replicaset-controller",
	.watches = { { KIND_REPLICA_SET, enqueue_self },
		     { KIND_POD, enqueue_set_of_pod },
		     { KIND_NODE, enqueue_sets_of_node },
		     { KIND_PERSISTENT_VOLUME_CLAIM, NULL },
		     { KIND_DEPLOYMENT, NULL },
		     { KIND_NAMESPACE, NULL } },
	.backoff_ms_max = RETRY_MS_MAX,
	.reconcile = replica_set_reconcile,
};

const struct controller replication_controller_controller = {
	.name = "replication-controller",
	.account = "replication-controller",
	.watches = { { KIND_REPLICATION_CONTROLLER, enqueue_self },
		     { KIND_POD, enqueue_controller_of_pod },
		     { KIND_NODE, enqueue_controllers_of_node },
		     { KIND_PERSISTENT_VOLUME_CLAIM, NULL },
		     { KIND_DEPLOYMENT, NULL },
		     { KIND_NAMESPACE, NULL } },
	.backoff_ms_max = RETRY_MS_MAX,
	.reconcile = replication_controller_reconcile,
};
