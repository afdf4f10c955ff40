/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: deletes the Pods that a node has stopped because it could not renew its Lease (docs/internals/agent/fencing.md).
 *
 *   key ("", node)   the Lease expires -> revoke it -> taint the node -> take the volumes of its Pods out of
 *                    volumesInUse -> mark the Pods as failed -> delete them
 *                    the node reports again -> remove the taint -> delete the Lease
 *   key (ns, name)   an event for a Pod that asks for fencing and runs without it
 *                    its node is lost before it has bound the Pod -> mark it as failed -> delete it
 *
 * Each step follows from the objects, so a new leader continues. The volumes come before the Pods, since nothing
 * else says which they are; they stay attached until their Pod has failed.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/csi_attachment.h"
#include "api/machinery/taints.h"
#include "api/machinery/tripod/fencing.h"
#include "base/array.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/node/fencing_decide.h"
#include "ctrl/pods.h"
#include "proto/out/k8s_numbers.h"

#define HEARTBEAT_NAMESPACE "kube-node-lease"
#define DELETION_REASON     "DeletionByFencing"

struct fenced_node {
	struct reconcile *rc;
	const struct cache_row *lease, *row; /* Either may be NULL. */
	const struct value *node;
	const struct cache_row **pods; /* Bound to the Lease, and still to be deleted. */
	size_t count, cap;
};

/* To avoid decoding the many objects that have nothing to do with fencing. */
static bool mentions(struct bytes encoded, const char *text)
{
	return encoded.len > 0 && memmem(encoded.data, encoded.len, text, strlen(text)) != NULL;
}

static bool may_ask_for_fencing(const struct cache_row *pod)
{
	return mentions(wire_payload(cache_message(pod), NUMBER_OF_METADATA), FENCING_ANNOTATION);
}

static const struct cache_row *find_lease(const struct cache_kind *leases, const char *node)
{
	scoped_free char *name = mem_printf(FENCING_LEASE_PREFIX "%s", node);

	return cache_get(leases, FENCING_NAMESPACE, name);
}

static struct plan_op *patch_at_revision(struct reconcile *rc, const struct cache_row *row,
					 const char *subresource, const char *type,
					 struct value *patch)
{
	value_set_str(rc->arena, value_need_object(rc->arena, patch, "metadata"), "resourceVersion",
		      arena_printf(rc->arena, "%lld", (long long)row->revision));
	return plan_patch(rc->plan, row, subresource, type, arena_json_text(rc->arena, patch));
}

/* ---- the Node ---- */

/* These two return true if they write the Node; the key then runs again. */
static bool set_taint(const struct fenced_node *n, bool wanted)
{
	const struct value *old = value_path(n->node, "spec.taints");
	const struct value *own = taint_find(old, FENCING_TAINT, TAINT_NO_SCHEDULE);
	struct value taints = value_list(), taint = value_object(), patch = value_object();
	struct arena *a = n->rc->arena;

	if (n->node == NULL || (own != NULL) == wanted)
		return false;
	VALUE_FOR(item, old)
		if (item != own)
			value_append(a, &taints, *item);
	value_set_str(a, &taint, "key", FENCING_TAINT);
	value_set_str(a, &taint, "effect", TAINT_NO_SCHEDULE);
	if (wanted)
		value_append(a, &taints, taint);
	value_set(a, value_need_object(a, &patch, "spec"), "taints", taints);
	patch_at_revision(n->rc, n->row, "", CLIENT_MERGE_PATCH, &patch);
	return true;
}

/* Sets the names of a Pod's volumes, as in volumesInUse, as keys of an object. False: they are unknown. */
static bool add_volumes(struct reconcile *rc, const struct cache_row *pod, struct value *names)
{
	struct arena *a = rc->arena;
	struct value seen = value_object(); /* All volumes may name one large claim. */
	ROW_WORK(fencing_controller.name, pod);
	const struct value *object = cache_read_work(a, &work);

	VALUE_FOR(v, value_path(object, "spec.volumes")) {
		const char *name =
			value_get(v, "ephemeral") != NULL
				? arena_printf(a, "%s-%s", pod->name, value_get_cstr(a, v, "name"))
				: value_cstr(a, value_path(v, "persistentVolumeClaim.claimName"));
		const struct cache_row *row =
			cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), pod->ns, name);
		struct attachable volume;

		if (value_get(&seen, name) != NULL)
			continue;
		value_set(a, &seen, name, value_null());
		if (row != NULL)
			row = cache_get(
				reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "",
				value_cstr(a, value_path(cache_read(a, row), "spec.volumeName")));
		if (row == NULL)
			continue;
		volume = attachable_read(a, row->name, value_get(cache_read(a, row), "spec"));
		if (volume.driver[0] != '\0')
			value_set(a, names, attachable_name(a, &volume), value_bool(true));
	}
	return object != NULL;
}

static bool is_listed(const struct fenced_node *n, const struct cache_row *pod)
{
	for (size_t i = 0; i < n->count; i++)
		if (n->pods[i] == pod)
			return true;
	return false;
}

/* Other Pods of the node may still run, so their volumes stay in use. */
static bool release_volumes(const struct fenced_node *n)
{
	const struct value *old = value_path(n->node, "status.volumesInUse");
	struct value fenced = value_object(), others = value_object(), kept = value_list(),
		     patch = value_object(), unknown = value_object();
	struct reconcile *rc = n->rc;
	struct cache_cursor at;

	for (const struct cache_row *p = cache_on_node(reconcile_kind(rc, KIND_POD), rc->name, &at);
	     p != NULL && value_count(old) > 0; p = cache_next(&at))
		if (!pod_is_ended(p) && !is_listed(n, p) && !add_volumes(rc, p, &others))
			value_set(rc->arena, &unknown, p->ns, value_null());
	/* A Pod that is set aside may use any claim of its namespace. */
	for (size_t i = 0; i < n->count && value_count(old) > 0; i++)
		add_volumes(rc, n->pods[i],
			    value_get(&unknown, n->pods[i]->ns) == NULL ? &fenced : &others);
	VALUE_FOR(item, old) {
		struct bytes name = value_bytes(item);

		if (value_get_key(&fenced, name) == NULL || value_get_key(&others, name) != NULL)
			value_append(rc->arena, &kept, *item);
	}
	if (value_count(&kept) == value_count(old))
		return false;
	value_set(rc->arena, value_need_object(rc->arena, &patch, "status"), "volumesInUse", kept);
	patch_at_revision(rc, n->row, "status", CLIENT_MERGE_PATCH, &patch);
	return true;
}

/* ---- Pods ---- */

/* Pods whose end their node has reported stay, for their Job or their user, unless they wait for it to delete them. */
static bool is_to_be_deleted(const struct cache_row *row, const struct value *pod)
{
	const struct value *c = condition_find(value_get(pod, "status"), "DisruptionTarget");

	if (!pod_is_ended(row))
		return true;
	return row->deleting
		       ? value_integer(value_path(pod, "metadata.deletionGracePeriodSeconds")) > 0
		       : value_is(value_get(c, "reason"), DELETION_REASON);
}

static void list_pods(struct fenced_node *n)
{
	scoped_arena scratch = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *p =
		     cache_on_node(reconcile_kind(n->rc, KIND_POD), n->rc->name, &at);
	     p != NULL; p = cache_next(&at)) {
		ROW_WORK(fencing_controller.name, p);
		const struct value *pod =
			may_ask_for_fencing(p) ? cache_read_work(&scratch, &work) : NULL;

		if (fencing_is_requested(pod) &&
		    bytes_eq_str(fencing_lease_of(pod), n->lease->uid) &&
		    is_to_be_deleted(p, pod)) {
			ARENA_GROW(n->rc->arena, n->pods, n->count, n->cap);
			n->pods[n->count++] = p;
		}
		arena_reset(&scratch);
	}
}

/* The revision fails this write if the node has bound the Pod to another Lease meanwhile. */
static void fail_pod(struct reconcile *rc, const struct cache_row *pod, const char *what)
{
	struct arena *a = rc->arena;
	const char *message = arena_printf(a, "Node %s %s.", pod->node, what);
	struct value patch = value_object(), c = value_object(), *status;
	struct plan_op *op;

	value_set_str(a, &c, "type", "DisruptionTarget");
	value_set_str(a, &c, "status", "True");
	value_set_str(a, &c, "reason", DELETION_REASON);
	value_set_str(a, &c, "message", message);
	value_set(a, &c, "lastTransitionTime", condition_time(a, reconcile_now_s(rc)));
	status = value_need_object(a, &patch, "status");
	value_set_str(a, status, "phase", "Failed");
	value_set_str(a, status, "reason", FENCING_FENCED);
	value_set_str(a, status, "message", message);
	value_append(a, value_need_list(a, status, "conditions"), c);
	op = patch_at_revision(rc, pod, "status", CLIENT_STRATEGIC_PATCH, &patch);
	op->alone = true;
	op->on_success = (struct plan_op_event){ owner_refs_about(a, pod, KIND_POD), EVENT_WARNING,
						 FENCING_FENCED, message };
}

static void fail_or_delete_pod(struct reconcile *rc, const struct cache_row *pod, const char *what)
{
	static const struct plan_delete_options at_once = { .grace_s = 0 };

	if (pod_is_ended(pod))
		plan_delete(rc->plan, pod, &at_once)->alone = true;
	else
		fail_pod(rc, pod, what);
}

static void delete_pods(const struct fenced_node *n)
{
	/* A node whose agent alone has died still counts as ready, and would get the next Pod. */
	if (set_taint(n, true) || release_volumes(n))
		return;
	plan_group_begin(n->rc->plan, false);
	for (size_t i = 0; i < n->count; i++)
		fail_or_delete_pod(n->rc, n->pods[i],
				   "has not renewed its fencing lease, so it has stopped this pod");
	plan_group_end(n->rc->plan);
}

/* ---- the Lease ---- */

static struct value revocation(struct arena *a)
{
	struct value patch = value_object();

	value_set_str(a,
		      value_need_object(a, value_need_object(a, &patch, "metadata"), "annotations"),
		      FENCING_REVOKED, "true");
	return patch;
}

static void revoke_lease(const struct fenced_node *n, int64_t duration_s)
{
	struct arena *a = n->rc->arena;
	struct value patch = revocation(a);
	struct plan_op *op;

	op = patch_at_revision(n->rc, n->lease, "", CLIENT_MERGE_PATCH, &patch);
	if (n->row != NULL)
		op->on_success = (struct plan_op_event){
			owner_refs_about(a, n->row, KIND_NODE), EVENT_WARNING,
			"FencingLeaseRevoked",
			arena_printf(
				a,
				"The node has not renewed its fencing lease for %llu s. Its "
				"pods with fencing (%zu) have stopped by now, and are deleted.",
				(unsigned long long)(fencing_wait_ms(duration_s) / 1000), n->count)
		};
}

/* It is revoked when it loses its finalizer, so that no agent keeps using it. */
static void delete_lease(const struct fenced_node *n, bool is_revoked)
{
	struct arena *a = n->rc->arena;
	struct value patch = revocation(a);

	if (is_revoked && !n->lease->has_finalizers) {
		plan_delete(n->rc->plan, n->lease,
			    &(struct plan_delete_options){ .grace_s = -1,
							   .revision = n->lease->revision });
		return;
	}
	value_set(a, value_get(&patch, "metadata"), "finalizers", value_list());
	patch_at_revision(n->rc, n->lease, "", CLIENT_MERGE_PATCH, &patch);
}

static struct fencing_view view_lease(struct fenced_node *n)
{
	const struct value *lease = cache_read(n->rc->arena, n->lease);
	const struct cache_row *heartbeat =
		cache_get(reconcile_kind(n->rc, KIND_LEASE), HEARTBEAT_NAMESPACE, n->rc->name);

	list_pods(n);
	return (struct fencing_view){
		.revision = n->lease->revision,
		.duration_s = value_integer(value_path(lease, "spec.leaseDurationSeconds")),
		.is_revoked = metadata_annotation(lease, FENCING_REVOKED) != NULL,
		.has_pods = n->count > 0,
		.node_is_back = n->row == NULL || !n->lease->has_finalizers ||
				(heartbeat != NULL && heartbeat->revision > n->lease->revision),
	};
}

static void reconcile_node(struct reconcile *rc)
{
	struct fenced_node n = { .rc = rc,
				 .lease = find_lease(reconcile_kind(rc, KIND_LEASE), rc->name),
				 .row = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name) };
	struct fencing_view view;
	uint64_t again_ms;

	n.node = n.row == NULL ? NULL : cache_read(rc->arena, n.row);
	if (n.lease == NULL) {
		reconcile_forget(rc);
		set_taint(&n, false);
		return;
	}
	view = view_lease(&n);
	switch (fencing_decide(reconcile_memory(rc, struct fencing_watch), &view, rc->monotonic_ms,
			       &again_ms)) {
	case FENCING_WAIT:
		if (!view.is_revoked)
			set_taint(&n, false);
		if (again_ms != UINT64_MAX)
			plan_again(rc->plan, again_ms);
		break;
	case FENCING_REVOKE:
		revoke_lease(&n, view.duration_s);
		break;
	case FENCING_DELETE_PODS:
		delete_pods(&n);
		break;
	case FENCING_DELETE_LEASE:
		delete_lease(&n, view.is_revoked);
		break;
	}
}

/* A Pod that is younger than the loss was put there on purpose, and so would be its successor. */
static bool is_stranded(struct reconcile *rc, const struct cache_row *row, const struct value *pod)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", row->node);
	const struct value *status =
		node == NULL ? NULL : value_get(cache_read(rc->arena, node), "status");
	const struct value *ready = condition_find(status, "Ready");

	return row->controller != NULL && value_path(pod, "status.startTime") == NULL &&
	       value_list_has(value_get(status, "declaredFeatures"), BYTES_STR(FENCING_FEATURE)) &&
	       value_is(value_get(ready, "status"), "Unknown") &&
	       row->created_s <= condition_seconds(value_get(ready, "lastTransitionTime"));
}

/* An agent binds a Pod before it starts it. */
static void reconcile_pod(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_POD), rc->ns, rc->name);
	const struct value *pod = row == NULL ? NULL : cache_read(rc->arena, row);

	if (row == NULL || !fencing_is_requested(pod) || fencing_lease_of(pod).len > 0)
		return;
	if (row->phase != POD_RUNNING) {
		if (is_stranded(rc, row, pod) && is_to_be_deleted(row, pod))
			fail_or_delete_pod(rc, row, "was lost before it started this pod");
		return;
	}
	plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_POD), EVENT_WARNING,
		   FENCING_UNAVAILABLE,
		   arena_printf(
			   rc->arena,
			   "The pod asks for fencing, but node %s runs it without: it has a "
			   "kubelet or an older agent. The pod is not replaced if the node fails.",
			   row->node));
}

static struct err *fencing_reconcile(struct reconcile *rc)
{
	if (rc->ns[0] == '\0')
		reconcile_node(rc);
	else
		reconcile_pod(rc);
	return NULL;
}

/* ---- keys ---- */

static void enqueue_of_lease(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	const struct cache_row *lease = row != NULL ? row : old;
	const char *node = fencing_node_of(lease->ns, lease->name);

	if (node != NULL)
		enqueue_key(e, "", node);
	else if (strcmp(lease->ns, HEARTBEAT_NAMESPACE) == 0 &&
		 find_lease(e->kinds[KIND_LEASE], lease->name) != NULL)
		enqueue_key(e, "", lease->name);
}

static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	const struct cache_row *node = row != NULL ? row : old;
	struct cache_cursor at;

	if (mentions(wire_payload(cache_message(node), NUMBER_OF(Node, spec)), FENCING_TAINT))
		enqueue_key(e, "", node->name);
	if (node->ready)
		return;
	for (const struct cache_row *p = cache_on_node(e->kinds[KIND_POD], node->name, &at);
	     p != NULL; p = cache_next(&at))
		if (p->phase != POD_RUNNING && may_ask_for_fencing(p))
			enqueue_key(e, p->ns, p->name);
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	const struct cache_row *pod = row != NULL ? row : old;

	if (pod->node[0] == '\0' || !may_ask_for_fencing(pod))
		return;
	enqueue_key(e, "", pod->node);
	if (row != NULL && (row->phase != POD_RUNNING || old == NULL || old->phase != POD_RUNNING))
		enqueue_key(e, row->ns, row->name);
}

const struct controller fencing_controller = {
	.name = "fencing-controller",
	.account = "fencing-controller",
	.watches = { { KIND_LEASE, enqueue_of_lease },
		     { KIND_NODE, enqueue_of_node },
		     { KIND_POD, enqueue_of_pod },
		     { KIND_PERSISTENT_VOLUME_CLAIM, NULL },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.backoff_ms_max = 2000,
	.reconcile = fencing_reconcile,
};
