/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: deletes Pods that no other component deletes (pkg/controller/podgc).
 *
 *   key ("", node)      the Pods of a node that has been missing for 40 s, confirmed by a live
 *                       read; or terminating Pods of a node that is out of service
 *   key (ns, name)      a Pod that is being deleted and was never bound, after one interval, so
 *                       that users can see it and finalizers can be removed
 *   key ("", "/ended")  finished Pods beyond 12,500: evicted ones, then the oldest (no node can
 *                       have this name)
 *
 * A Pod that is not finished is marked as failed first, so that its controller sees the result.
 */
#include <stdlib.h>

#include "api/machinery/codec/wire.h"
#include "api/machinery/tripod/fencing.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/pods.h"
#include "proto/out/k8s_numbers.h"

#define ENDED_KEY      "/ended"
#define ENDED_MAX      12500       /* --terminated-pod-gc-threshold */
#define QUARANTINE_MS  (40 * 1000) /* quarantineTime */
#define PODS_A_RUN     500
#define OUT_OF_SERVICE "node.kubernetes.io/out-of-service"
/* Monotonic times, plus one. */
struct pod_gc_memory {
	uint64_t node_missing_since_ms;
	uint64_t pod_deleting_since_ms;
};

static size_t get_ended_max(const struct manager_settings *s)
{
	return s->ended_pods_max != 0 ? s->ended_pods_max : ENDED_MAX;
}

/* ---- deletion of a Pod ---- */

/*
 * markFailedAndDeletePodWithCondition: sets phase and condition, then deletes without grace period.
 * Uses a patch, since the controller may not update Pods.
 */
static void fail_and_delete_pod(struct reconcile *rc, const struct cache_row *pod,
				const char *message)
{
	static const struct plan_delete_options at_once = { .grace_s = 0 };
	struct value now = condition_time(rc->arena, reconcile_now_s(rc));
	const char *conditions = "";

	if (message != NULL)
		conditions = arena_printf(
			rc->arena,
			",\"conditions\":[{\"type\":\"DisruptionTarget\",\"status\":\"True\","
			"\"reason\":"
			"\"DeletionByPodGC\",\"message\":\"%s\",\"observedGeneration\":%lld,"
			"\"lastTransitionTime\":\"%s\"}]",
			message, (long long)pod->generation, value_cstr(rc->arena, &now));
	if (!pod_is_ended(pod)) {
		struct plan_op *op = plan_patch(
			rc->plan, pod, "status", CLIENT_STRATEGIC_PATCH,
			arena_printf(rc->arena,
				     "{\"metadata\":{\"uid\":\"%s\"},\"status\":{\"phase\":"
				     "\"Failed\"%s}}",
				     pod->uid, conditions));

		op->tolerate = ERR_NOT_FOUND;
		op->alone = true; /* A failure must not stop the others, as below. */
	}
	plan_delete(rc->plan, pod, &at_once)->alone = true;
}

/* ---- nodes ---- */

static bool is_out_of_service(struct reconcile *rc, const struct cache_row *row)
{
	const struct value *node = cache_read(rc->arena, row);
	const struct value *taints = node == NULL ? NULL : value_path(node, "spec.taints");
	bool marked = false;

	VALUE_FOR(taint, taints)
		marked = marked || value_is(value_get(taint, "key"), OUT_OF_SERVICE);
	return marked && !condition_is(value_get(node, "status"), "Ready", "True");
}

/* The machine of a deleted Node may run on. Its agent ends such a Pod, or else the expiry of its Lease does. */
static bool is_fenced(struct reconcile *rc, const struct cache_row *pod)
{
	const struct cache_row *lease =
		cache_get(reconcile_kind(rc, KIND_LEASE), FENCING_NAMESPACE,
			  arena_printf(rc->arena, FENCING_LEASE_PREFIX "%s", pod->node));
	const struct value *object;
	ROW_WORK(pod_gc_controller.name, pod);

	if (lease == NULL || pod_is_ended(pod))
		return false;
	object = cache_read_work(rc->arena, &work);
	return object == NULL || bytes_eq_str(fencing_lease_of(object), lease->uid);
}

static void delete_pods_on_node(struct reconcile *rc, bool only_terminating, const char *message)
{
	struct cache_cursor at;
	size_t n = 0;

	for (const struct cache_row *p = cache_on_node(reconcile_kind(rc, KIND_POD), rc->name, &at);
	     p != NULL; p = cache_next(&at)) {
		if (only_terminating && !p->deleting)
			continue;
		if (n++ == PODS_A_RUN) {
			plan_again(rc->plan, 0);
			return;
		}
		if (only_terminating || !is_fenced(rc, p)) {
			fail_and_delete_pod(rc, p, message);
			continue;
		}
		if (!p->deleting)
			plan_delete(rc->plan, p, NULL)->alone = true;
		plan_again(rc->plan, QUARANTINE_MS);
	}
}

static struct err *reconcile_node(struct reconcile *rc)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	const struct plan_op *live = plan_result(rc->results, "node");
	const struct client_target target = { .group = "",
					      .version = "v1",
					      .resource = "nodes",
					      .ns = "",
					      .name = rc->name,
					      .subresource = "" };
	uint64_t *since = &reconcile_memory(rc, struct pod_gc_memory)->node_missing_since_ms;
	uint64_t missing_ms;
	struct cache_cursor at;

	if (node != NULL || cache_on_node(reconcile_kind(rc, KIND_POD), rc->name, &at) == NULL) {
		*since = 0;
		if (node != NULL && is_out_of_service(rc, node))
			delete_pods_on_node(rc, true, NULL);
		return NULL;
	}
	if (*since == 0)
		*since = rc->monotonic_ms + 1;
	missing_ms = rc->monotonic_ms + 1 - *since;
	if (missing_ms < QUARANTINE_MS) {
		plan_again(rc->plan, QUARANTINE_MS - missing_ms);
		return NULL;
	}
	if (live == NULL) {
		struct plan_op *op = plan_get(rc->plan, &target);

		op->tag = "node";
		rc->plan->rerun = true;
		return NULL;
	}
	if (live->code == ERR_NOT_FOUND)
		delete_pods_on_node(rc, false, "PodGC: node no longer exists");
	else if (live->code != ERR_OK)
		plan_retry(rc->plan, live->message);
	return NULL;
}

/* ---- single Pods ---- */

static struct err *reconcile_pod(struct reconcile *rc)
{
	const struct cache_row *pod = cache_get(reconcile_kind(rc, KIND_POD), rc->ns, rc->name);
	uint64_t *since = &reconcile_memory(rc, struct pod_gc_memory)->pod_deleting_since_ms;
	uint64_t deleting_ms;

	if (pod == NULL || !pod->deleting || pod->node[0] != '\0') {
		*since = 0;
		return NULL;
	}
	if (*since == 0)
		*since = rc->monotonic_ms + 1;
	deleting_ms = rc->monotonic_ms + 1 - *since;
	if (deleting_ms < rc->periods->pod_gc_ms) {
		plan_again(rc->plan, rc->periods->pod_gc_ms - deleting_ms);
		return NULL;
	}
	fail_and_delete_pod(rc, pod, NULL);
	/* A finalizer may delay it. */
	plan_again(rc->plan, rc->periods->pod_gc_ms);
	return NULL;
}

/* ---- finished Pods ---- */

struct ended_pod {
	const struct cache_row *row;
	bool evicted;
};

static bool is_evicted(const struct cache_row *pod)
{
	return pod->phase == POD_FAILED &&
	       bytes_eq_str(wire_payload(wire_payload(cache_message(pod), NUMBER_OF(Pod, status)),
					 NUMBER_OF(PodStatus, reason)),
			    "Evicted");
}

static int compare_ended(const void *a, const void *b)
{
	const struct ended_pod *x = a, *y = b;

	if (x->evicted != y->evicted)
		return x->evicted ? -1 : 1;
	if (x->row->created_s != y->row->created_s)
		return x->row->created_s < y->row->created_s ? -1 : 1;
	return strcmp(x->row->name, y->row->name);
}

static struct err *reconcile_finished(struct reconcile *rc)
{
	static const struct plan_delete_options now = { .grace_s = 0 };
	const struct cache_kind *pods = reconcile_kind(rc, KIND_POD);
	struct ended_pod *ended;
	struct cache_cursor at;
	size_t n = 0, kept = get_ended_max(&rc->settings), extra;

	if (pods->count <= kept)
		return NULL;
	ended = arena_alloc(rc->arena, pods->count * sizeof(struct ended_pod));
	for (const struct cache_row *p = cache_first(pods, &at); p != NULL; p = cache_next(&at)) {
		if (pod_is_ended(p) && !p->deleting)
			ended[n++] = (struct ended_pod){ p, is_evicted(p) };
	}
	if (n <= kept)
		return NULL;
	extra = n - kept;
	qsort(ended, n, sizeof(struct ended_pod), compare_ended);
	plan_group_begin(rc->plan, false);
	for (size_t i = 0; i < min(extra, (size_t)PODS_A_RUN); i++)
		plan_delete(rc->plan, ended[i].row, &now)->alone = true;
	plan_group_end(rc->plan);
	plan_again(rc->plan, extra > PODS_A_RUN ? 0 : rc->periods->pod_gc_ms);
	return NULL;
}

static struct err *pod_gc_reconcile(struct reconcile *rc)
{
	if (rc->ns[0] != '\0')
		return reconcile_pod(rc);
	return strcmp(rc->name, ENDED_KEY) == 0 ? reconcile_finished(rc) : reconcile_node(rc);
}

/* ---- keys ---- */

static void enqueue_pod(struct enqueue *e, const struct cache_row *old, const struct cache_row *row)
{
	const struct cache_row *pod = row == NULL ? old : row;
	const struct cache_row *node = cache_get(e->kinds[KIND_NODE], "", pod->node);
	bool starts_deleting = row != NULL && row->deleting && (old == NULL || !old->deleting);

	/*
	 * The last Pod of a missing node, whose state can be freed; or a terminating Pod whose
	 * agent may never delete it, if the node is out of service.
	 */
	if (pod->node[0] != '\0' && (node == NULL || (starts_deleting && !node->ready)))
		enqueue_key(e, "", pod->node);
	if (row == NULL)
		return;
	if (row->deleting && row->node[0] == '\0')
		enqueue_key(e, row->ns, row->name);
	if (pod_is_ended(row) && e->kinds[KIND_POD]->count > get_ended_max(&e->settings))
		enqueue_key(e, "", ENDED_KEY);
}

static void enqueue_node(struct enqueue *e, const struct cache_row *old,
			 const struct cache_row *row)
{
	/*
	 * The node may have been marked as out of service. Apart from heartbeats it rarely changes.
	 */
	enqueue_key(e, "", row == NULL ? old->name : row->name);
}

const struct controller pod_gc_controller = {
	.name = "pod-garbage-collector",
	.account = "pod-garbage-collector",
	.watches = { { KIND_POD, enqueue_pod }, { KIND_NODE, enqueue_node }, { KIND_LEASE, NULL } },
	.reconcile = pod_gc_reconcile,
};
