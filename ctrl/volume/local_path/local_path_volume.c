/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: deletes local volumes. A key is a PersistentVolume.
 *
 *   its claim was deleted, policy Delete -> the data is kept for a time (kept.c)
 *     -> the agent removes the directory -> the object is deleted
 *
 * While the node is away, the volume stays with an event that says so, and the return of the node
 * continues the deletion. If the Node object was deleted, the directory cannot be reached; the
 * volume then stays until a user deletes it.
 */
#include "ctrl/controllers.h"
#include "ctrl/volume/kept/kept.h"
#include "ctrl/volume/local_path/local_path.h"

struct deletion {
	struct reconcile *rc;
	enum controller_kind kind; /* Of the row: a PersistentVolume or a KeptVolume. */
	const struct cache_row *row;
	struct value *volume;
	const char *node;
};

struct deletion_memory {
	bool reported;      /* The event about the absent node was sent. */
	bool is_agent_told; /* That the volume is kept. */
};

static void report_absence(struct deletion *d, const char *why)
{
	struct deletion_memory *memory = reconcile_memory(d->rc, struct deletion_memory);

	if (!memory->reported)
		plan_event(d->rc->plan, owner_refs_about(d->rc->arena, d->row, d->kind),
			   EVENT_WARNING, "VolumeFailedDelete", why);
	memory->reported = true;
}

static void delete_object(struct deletion *d)
{
	if (d->kind == KIND_KEPT_VOLUME)
		kept_forget(d->rc);
	else
		provisioner_delete_volume(d->rc, d->row, d->volume);
}

static void remove_directory(struct deletion *d)
{
	local_path_request(d->rc, d->node, "remove",
			   local_path_directory_of(d->rc->arena, d->volume), 0)
		->tag = KEPT_ERASE_TAG;
	d->rc->plan->rerun = true;
}

static void reclaim_volume(struct deletion *d)
{
	const struct cache_row *node = cache_get(reconcile_kind(d->rc, KIND_NODE), "", d->node);
	const struct plan_op *removed = plan_result(d->rc->results, KEPT_ERASE_TAG);
	struct arena *a = d->rc->arena;

	if (node == NULL && d->row->deleting) {
		delete_object(d);
	} else if (node == NULL) {
		report_absence(d,
			       arena_printf(a,
					    "node \"%s\" does not exist any more; its directory "
					    "cannot be deleted, and the volume stays until it is "
					    "deleted by hand",
					    d->node));
	} else if (!node->ready) {
		report_absence(d, arena_printf(a,
					       "node \"%s\" is not ready; the volume is deleted "
					       "when it returns",
					       d->node));
	} else if (removed == NULL) {
		remove_directory(d);
	} else if (removed->code == ERR_OK) {
		delete_object(d);
	} else {
		report_absence(d, arena_printf(a, "cannot delete the directory on node \"%s\": %s",
					       d->node, removed->message));
		plan_retry_failed(d->rc->plan, removed);
	}
}

/* Has the agent count the volume's space as free ("keep") or as taken ("resume"). True: it does. */
static bool tell_agent(struct deletion *d, const char *action)
{
	const struct cache_row *node = cache_get(reconcile_kind(d->rc, KIND_NODE), "", d->node);
	const struct plan_op *told = plan_result(d->rc->results, action);

	/* NOT_FOUND: the agent is older than this request, or lacks the directory. */
	if (node == NULL || (told != NULL && (told->code == ERR_OK || told->code == ERR_NOT_FOUND)))
		return true;
	if (told != NULL) {
		plan_retry_failed(d->rc->plan, told);
	} else if (node->ready) {
		local_path_request(
			d->rc, d->node, action, local_path_directory_of(d->rc->arena, d->volume),
			provisioner_bytes(value_path(d->volume, "spec.capacity.storage")))
			->tag = action;
		d->rc->plan->rerun = true;
	}
	return false;
}

static struct err *local_path_volume_reconcile(struct reconcile *rc)
{
	struct deletion d = { .rc = rc,
			      .kind = KIND_PERSISTENT_VOLUME,
			      .volume = kept_read_volume(rc) };
	struct deletion_memory *memory = reconcile_memory(rc, struct deletion_memory);
	const struct value *phase = value_path(d.volume, "status.phase");
	const bool is_released = value_is(phase, "Released") || value_is(phase, "Failed");
	const bool deletes =
		value_is(value_path(d.volume, "spec.persistentVolumeReclaimPolicy"), "Delete");

	if (!local_path_made(d.volume)) {
		reconcile_forget(rc);
		return NULL;
	}
	if (cache_get(reconcile_kind(rc, d.kind), "", rc->name) == NULL)
		d.kind = KIND_KEPT_VOLUME;
	d.row = cache_get(reconcile_kind(rc, d.kind), "", rc->name);
	d.node = value_cstr(rc->arena, volume_note(d.volume, LOCAL_PATH_NODE_NOTE));
	switch (kept_reconcile(rc, is_released && deletes)) {
	case KEPT_NONE:
		if (is_released && deletes)
			reclaim_volume(&d);
		else if (is_released &&
			 d.row->deleting) /* A user changed the policy to keep the data. */
			delete_object(&d);
		break;
	case KEPT_CHANGING:
		memory->is_agent_told = false;
		break;
	case KEPT_WAITING:
		memory->is_agent_told = memory->is_agent_told || tell_agent(&d, "keep");
		break;
	case KEPT_RETURNED:
		if (tell_agent(&d, "resume"))
			kept_forget(rc);
		break;
	case KEPT_PURGED:
		reclaim_volume(&d);
		break;
	}
	return NULL;
}

/* Volumes wait for their node. */
static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	struct cache_cursor at;

	if (e->all || (old != NULL && row != NULL && old->ready == row->ready))
		return;
	for (const struct cache_row *v = cache_first(e->kinds[KIND_PERSISTENT_VOLUME], &at);
	     v != NULL; v = cache_next(&at)) {
		if (provisioner_mentions(v, LOCAL_PATH_PROVISIONED_BY))
			enqueue_key(e, "", v->name);
	}
	for (const struct cache_row *v = cache_first(e->kinds[KIND_KEPT_VOLUME], &at); v != NULL;
	     v = cache_next(&at))
		enqueue_key(e, "", v->name);
}

static void enqueue_of_volume(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	enqueue_self(e, old, row);
	kept_enqueue_of_volume(e, old, row);
}

const struct controller local_path_volume_controller = {
	.name = "local-path-provisioner",
	.account = "local-path-provisioner",
	.watches = { { KIND_PERSISTENT_VOLUME, enqueue_of_volume },
		     { KIND_NODE, enqueue_of_node },
		     { KIND_KEPT_VOLUME, enqueue_self },
		     { KIND_PERSISTENT_VOLUME_CLAIM, kept_enqueue_of_claim },
		     { KIND_POD, NULL },
		     { KIND_STORAGE_CLASS, NULL },
		     { KIND_NAMESPACE, NULL } },
	.backoff_ms = 1000,
	.backoff_ms_max = 300000,
	.runs_max = LOCAL_PATH_RUNS_MAX,
	.reconcile = local_path_volume_reconcile,
};
