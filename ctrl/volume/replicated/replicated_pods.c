/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the node whose pods get a replicated volume, and takes such pods off lost nodes.
 *
 * Such a pod is deleted without its node's confirmation. It may still run, but cannot complete a
 * write once its successor's node has become the writer.
 */
#include "api/machinery/taints.h"
#include "api/machinery/tripod/fencing.h"
#include "ctrl/pods.h"
#include "ctrl/volume/replicated/replicated.h"

int64_t replicated_lost_since(const struct value *node)
{
	const struct value *ready = condition_find(value_get(node, "status"), "Ready");

	return value_is(value_get(ready, "status"), "Unknown")
		       ? max(condition_seconds(value_get(ready, "lastTransitionTime")), 1)
		       : 0;
}

static bool has_copy_elsewhere(const struct replicated_record *r, const char *node)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && !c->is_away && c->bytes > 0 &&
		    strcmp(c->node, node) != 0)
			return true;
	return false;
}

static const struct value *read_object(struct reconcile *rc, struct arena *a,
				       enum controller_kind kind, const char *ns, const char *name)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, kind), ns, name);

	return row == NULL ? NULL : cache_read(a, row);
}

static bool claim_can_move(struct reconcile *rc, const struct cache_row *pod, struct bytes name)
{
	scoped_arena a = { 0 };
	const struct value *claim =
		read_object(rc, &a, KIND_PERSISTENT_VOLUME_CLAIM, pod->ns, arena_text(&a, name));
	const struct value *volume =
		read_object(rc, &a, KIND_REPLICATED_VOLUME, "",
			    value_cstr(&a, value_path(claim, "spec.volumeName")));
	const struct replicated_record r = replicated_read(&a, volume);

	return pod_claim_is_shared(claim) || has_copy_elsewhere(&r, pod->node);
}

/* Nothing keeps the old pod from writing to other kinds of volumes. */
static bool volumes_can_move(struct reconcile *rc, const struct cache_row *row,
			     const struct value *pod)
{
	static const char *const disks[] = { "iscsi", "fc", "rbd", "flexVolume" };
	struct map checked = { 0 }; /* Many volumes may name one claim. */
	bool can_move = true;

	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const struct value *claim = value_path(volume, "persistentVolumeClaim.claimName");

		if (can_move && claim != NULL && map_set(&checked, value_bytes(claim), rc) == NULL)
			can_move = claim_can_move(rc, row, value_bytes(claim));
		for (size_t i = 0; i < ARRAY_SIZE(disks); i++)
			can_move &= value_get(volume, disks[i]) == NULL;
	}
	map_deinit(&checked);
	return can_move;
}

/* A pod with a toleration of its own, or without a controller, waits for the usual eviction. */
static bool is_replaced_early(struct arena *a, const struct cache_row *row, const struct value *pod,
			      int64_t lost_s)
{
	const struct value *toleration = pod_unreachable_toleration(a, pod, TAINT_NO_EXECUTE);

	/* One that came to the node after the loss is tied to it, and so would be its successor. */
	return row->controller != NULL && row->created_s < lost_s &&
	       (toleration == NULL ||
		value_integer(value_get(toleration, "tolerationSeconds")) == DEFAULT_TOLERATION_S);
}

static void move_pod(struct reconcile *rc, const struct cache_row *row, int64_t lost_s)
{
	static const char message[] = "The node or its disk is lost, and the pod's replicated "
				      "volumes have a current copy elsewhere";
	static const struct plan_delete_options at_once = { .grace_s = 0 };
	const struct value *pod = cache_read(rc->arena, row);

	if (fencing_is_requested(pod) || !volumes_can_move(rc, row, pod))
		return;
	if (row->deleting) {
		plan_delete(rc->plan, row, &at_once)->alone = true;
	} else if (is_replaced_early(rc->arena, row, pod, lost_s)) {
		plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_POD), EVENT_WARNING,
			   "VolumeFailover", message);
		pod_evict(rc, row, "DeletionByVolumeFailover", message);
	}
}

/* Writes on this node hang in a disk whose copy is stale since then; 0 = not. */
static int64_t blocked_since(const struct replicated_record *r, const char *node)
{
	const struct volume_copy *own = replicated_copy_on(r, node);

	if (r->own_connection != CONNECTION_BLOCKED || strcmp(r->writer, node) != 0 || own == NULL)
		return 0;
	return own->stale_s;
}

/* The writer keeps the volume while it has a pod; otherwise the oldest pod gets it. */
void replicated_follow_pods(struct reconcile *rc, const struct cache_row *claim,
			    const struct replicated_record *r, struct replicated_situation *s)
{
	const struct cache_row *oldest = NULL;
	struct cache_cursor at;

	for (const struct cache_row *p = cache_in_ns(reconcile_kind(rc, KIND_POD), claim->ns, &at);
	     p != NULL; p = cache_next(&at)) {
		const struct value *node;
		int64_t lost_s;

		if (p->node[0] == '\0' || volume_use(p, claim->name) == CLAIM_UNUSED ||
		    volume_pod_is_shut_down(p))
			continue;
		node = provisioner_read(rc, KIND_NODE, "", p->node);
		lost_s = replicated_lost_since(node) ?: blocked_since(r, p->node);
		if (lost_s != 0 && (p->deleting || !pod_is_ended(p)))
			move_pod(rc, p, lost_s);
		if (pod_is_ended(p))
			continue;
		s->writer_has_pods |= strcmp(p->node, r->writer) == 0;
		if (lost_s == 0 && metadata_label(node, REPLICATED_NODE_LABEL) != NULL &&
		    (oldest == NULL || p->created_s < oldest->created_s))
			oldest = p;
	}
	s->user = s->writer_has_pods ? r->writer : oldest != NULL ? oldest->node : "";
}
