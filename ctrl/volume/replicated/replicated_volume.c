/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: keeps a ReplicatedVolume in line with nodes, pods and its PersistentVolume. A key is the name
 * of both volumes.
 *
 *   the claim is deleted, policy Delete -> the data is kept for a time (kept.c)
 *     -> the ReplicatedVolume is deleted -> each node deletes its copy -> the finalizer is removed
 *
 * The copies stay while the PersistentVolume exists, even if a user deletes the ReplicatedVolume.
 * They also stay while another volume is filled from them. A snapshot has no PersistentVolume.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/array.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/snapshot/fill.h"
#include "ctrl/volume/kept/kept.h"
#include "ctrl/volume/local_path/local_path.h"
#include "proto/out/k8s_numbers.h"

/* Free space changes without a key being enqueued. */
#define UNSETTLED_AGAIN_MS 10000
#define SPREAD_AGAIN_MS    60000

#define ZONE_LABEL "topology.kubernetes.io/zone"

struct upkeep {
	struct reconcile *rc;
	const struct cache_row *row, *volume_row, *claim; /* The last two may be NULL. */
	struct value *object, *volume;
	enum kept_state kept;
	struct replicated_record old, record;
	struct replicated_situation situation;
};

/* ---- nodes ---- */

/* All room of kept volumes counts as taken, until count_other_volumes finds spare copies. */
static struct replicated_node read_node(struct arena *a, const struct cache_row *row)
{
	scoped_arena scratch = { 0 };
	const struct value *node = cache_read(&scratch, row);
	const bool takes_copies = row->ready && node_unreachable(node) == NULL &&
				  !value_true(value_path(node, "spec.unschedulable"));
	const int64_t offered = max(provisioner_bytes(volume_note(node, REPLICATED_FREE_NOTE)), 0),
		      kept = min(max(provisioner_bytes(volume_note(node, KEPT_BYTES_NOTE)), 0),
				 offered);

	return (struct replicated_node){
		.name = row->name,
		.zone = arena_text(a, cache_label(row, ZONE_LABEL)),
		.is_lost = replicated_lost_since(node) != 0 ||
			   !cache_has_label(row, REPLICATED_NODE_LABEL, NULL),
		.is_evacuating = volume_note(node, REPLICATED_EVACUATE_NOTE) != NULL,
		.free_bytes = offered - kept,
		.purge_bytes = kept,
		.is_closed = !takes_copies,
	};
}

/* What the records say about the copies of one node. */
struct node_copies {
	int64_t promised_bytes;          /* Not created yet, and so not counted by the node. */
	int64_t kept_bytes, spare_bytes; /* The second is a part of the first. */
};

static bool is_volume_held(struct reconcile *rc, struct arena *a, const char *volume)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_KEPT_VOLUME), "", volume);

	return row != NULL && value_true(value_path(cache_read(a, row), "spec.held"));
}

static void count_copy(const struct replicated_record *r, const struct volume_copy *c, bool is_held,
		       struct node_copies *sum)
{
	const int64_t bytes = min(c->bytes, REPLICATED_BYTES_MAX);

	if (c->state == COPY_REMOVED)
		return;
	if (bytes == 0)
		sum->promised_bytes += replicated_joining_bytes(r);
	if (bytes <= 0 || strcmp(r->phase, KEPT_PHASE) != 0)
		return;
	sum->kept_bytes += bytes;
	if (!is_held && replicated_is_spare(r, c))
		sum->spare_bytes += bytes;
}

static void correct_room(struct replicated_node *n, const struct node_copies *sum)
{
	/* A node that is too full reports only the part of its kept volumes that copies could use. */
	const int64_t overdrawn = n->free_bytes == 0 ? max(sum->kept_bytes - n->purge_bytes, 0) : 0;

	n->kept_bytes = min(max(sum->spare_bytes - overdrawn, 0), n->purge_bytes);
	n->purge_bytes -= n->kept_bytes;
	n->free_bytes += n->kept_bytes - sum->promised_bytes;
}

static void count_other_volumes(struct reconcile *rc, struct replicated_node *nodes, size_t count)
{
	struct node_copies *sums = arena_alloc(rc->arena, count * sizeof(*sums));
	scoped_arena scratch = { 0 };
	struct cache_cursor at;

	memset(sums, 0, count * sizeof(*sums));
	for (const struct cache_row *v =
		     cache_first(reconcile_kind(rc, KIND_REPLICATED_VOLUME), &at);
	     v != NULL; v = cache_next(&at)) {
		const struct replicated_record r =
			replicated_read(&scratch, cache_read(&scratch, v));
		const bool held = is_volume_held(rc, &scratch, v->name);

		COPIES_FOR(c, &r)
			for (size_t i = 0; i < count; i++)
				if (strcmp(nodes[i].name, c->node) == 0)
					count_copy(&r, c, held, &sums[i]);
		arena_reset(&scratch);
	}
	for (size_t i = 0; i < count; i++)
		correct_room(&nodes[i], &sums[i]);
}

struct replicated_node *replicated_list_nodes(struct reconcile *rc, size_t *ret_count)
{
	struct replicated_node *nodes = NULL;
	struct cache_cursor at;

	*ret_count = 0;
	for (const struct cache_row *n = cache_first(reconcile_kind(rc, KIND_NODE), &at); n != NULL;
	     n = cache_next(&at)) {
		ARENA_GROW_BY_COUNT(rc->arena, nodes, *ret_count);
		nodes[(*ret_count)++] = read_node(rc->arena, n);
	}
	if (*ret_count > 0)
		count_other_volumes(rc, nodes, *ret_count);
	return nodes;
}

static void list_all_nodes(struct upkeep *u)
{
	u->situation.nodes = replicated_list_nodes(u->rc, &u->situation.node_count);
}

/* Reading all nodes and volumes costs too much for the usual run, which places no copy. */
static void list_own_nodes(struct upkeep *u)
{
	struct replicated_node *nodes = NULL;
	size_t count = 0, cap = 0;
	struct cache_cursor at;

	for (const struct cache_row *n = cache_first(reconcile_kind(u->rc, KIND_NODE), &at);
	     n != NULL; n = cache_next(&at)) {
		if (replicated_copy_on(&u->old, n->name) == NULL &&
		    strcmp(n->name, u->old.writer) != 0 && strcmp(n->name, u->situation.user) != 0)
			continue;
		ARENA_GROW(u->rc->arena, nodes, count, cap);
		nodes[count++] = read_node(u->rc->arena, n);
	}
	u->situation.nodes = nodes;
	u->situation.node_count = count;
}

static bool may_need_node(const struct upkeep *u)
{
	const struct replicated_situation *s = &u->situation;
	int64_t staying = 0;

	for (size_t i = 0; i < s->node_count; i++) {
		const struct volume_copy *c = replicated_copy_on(&u->old, s->nodes[i].name);

		staying += c != NULL && c->state != COPY_REMOVED && !c->is_retiring &&
			   c->unhealthy_s == 0 && !replicated_keeps_failing(c) &&
			   !s->nodes[i].is_evacuating;
	}
	return staying < u->old.wanted_copies || s->replaced[0] != '\0';
}

/* Volumes may wait for this for months, so it reads only the nodes of other zones. */
static bool may_regain_spread(const struct upkeep *u)
{
	const struct replicated_situation *s = &u->situation;
	struct cache_cursor at;

	if (!replicated_lacks_spread(&u->old, s))
		return false;
	for (const struct cache_row *row = cache_first(reconcile_kind(u->rc, KIND_NODE), &at);
	     row != NULL; row = cache_next(&at)) {
		scoped_arena a = { 0 };
		struct replicated_node n;

		if (!replicated_is_new_zone(&u->old, s,
					    arena_text(&a, cache_label(row, ZONE_LABEL))))
			continue;
		plan_again(u->rc->plan, SPREAD_AGAIN_MS);
		n = read_node(&a, row);
		if (replicated_welcomes_copy(&u->old, s, &n))
			return true;
	}
	return false;
}

/* ---- writes ---- */

static void set_note(struct reconcile *rc, const struct cache_row *row, const char *key,
		     struct value text)
{
	struct arena *a = rc->arena;
	struct value patch = value_object();

	value_set(a, value_need_object(a, value_need_object(a, &patch, "metadata"), "annotations"),
		  key, text);
	plan_patch(rc->plan, row, "", CLIENT_MERGE_PATCH, arena_json_text(a, &patch));
}

static const struct event_about *about_snapshot(const struct upkeep *u)
{
	struct arena *a = u->rc->arena;
	struct event_about *about = ARENA_NEW(a, struct event_about);

	*about = (struct event_about){
		.api_version = kind_api_version(KIND_VOLUME_SNAPSHOT),
		.kind = kind_name(KIND_VOLUME_SNAPSHOT),
		.ns = arena_text(a, cache_label(u->row, SNAPSHOT_NAMESPACE_LABEL)),
		.name = value_cstr(a, volume_note(u->object, SNAPSHOT_NAME_NOTE)),
		.uid = arena_text(a, cache_label(u->row, FILL_OWNER_LABEL)),
	};
	return about;
}

static const struct event_about *event_subject(const struct upkeep *u)
{
	if (fill_is_snapshot(u->row))
		return about_snapshot(u);
	return u->claim != NULL
		       ? owner_refs_about(u->rc->arena, u->claim, KIND_PERSISTENT_VOLUME_CLAIM)
		       : owner_refs_about(u->rc->arena, u->row, KIND_REPLICATED_VOLUME);
}

static void write_status(struct upkeep *u)
{
	const struct replicated_record *r = &u->record;
	const bool is_bad = replicated_is_unhealthy(r);
	struct arena *a = u->rc->arena;
	struct plan_op *op;

	if (replicated_same_status(&u->old, r))
		return;
	value_set(a, u->object, "status", replicated_status(a, r));
	op = plan_update_status(u->rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
				kind_message(KIND_REPLICATED_VOLUME), u->object);
	if (!u->situation.is_deleted && !u->situation.is_kept &&
	    (strcmp(r->phase, u->old.phase) != 0 || strcmp(r->message, u->old.message) != 0))
		op->on_success = (struct plan_op_event){
			event_subject(u), is_bad ? EVENT_WARNING : EVENT_NORMAL,
			arena_printf(a, "Volume%s", r->phase),
			r->message[0] != '\0' ? r->message : "all copies are current"
		};
}

static void publish_nodes(struct upkeep *u)
{
	const char *nodes = "";

	COPIES_FOR(c, &u->record)
		if (c->state == COPY_CURRENT)
			nodes = arena_printf(u->rc->arena, "%s%s%s", nodes,
					     nodes[0] != '\0' ? "," : "", c->node);
	if (u->volume != NULL && !value_is(volume_note(u->volume, REPLICATED_NODES_NOTE), nodes))
		set_note(u->rc, u->volume_row, REPLICATED_NODES_NOTE, value_str(nodes));
}

/* The permission lasts as long as that copy waits for a successor. */
static void end_overwrite_request(struct upkeep *u)
{
	const struct volume_copy *c = replicated_copy_on(&u->record, u->situation.overwritten),
				 *was = replicated_copy_on(&u->old, u->situation.overwritten);

	if (volume_note(u->object, REPLICATED_OVERWRITE_NOTE) == NULL ||
	    (c != NULL && c->is_retiring))
		return;
	if (was == NULL || (!was->is_retiring && !was->needs_rewrite))
		plan_event(u->rc->plan, event_subject(u), EVENT_WARNING, "CopyNotReplaced",
			   arena_printf(u->rc->arena,
					"node \"%s\" has no copy that is being replaced",
					u->situation.overwritten));
	set_note(u->rc, u->row, REPLICATED_OVERWRITE_NOTE, value_null());
}

static void end_requests(struct upkeep *u)
{
	const struct volume_copy *c = replicated_copy_on(&u->record, u->situation.replaced);

	if (volume_note(u->object, REPLICATED_COMPARE_NOTE) != NULL)
		set_note(u->rc, u->row, REPLICATED_COMPARE_NOTE, value_null());
	if (volume_note(u->object, REPLICATED_REPLACE_NOTE) == NULL)
		return;
	if (c == NULL || (!c->is_retiring && c->predecessor == 0 && !c->needs_rewrite))
		plan_event(u->rc->plan, event_subject(u), EVENT_WARNING, "CopyNotReplaced",
			   arena_printf(u->rc->arena, "node \"%s\" has %s", u->situation.replaced,
					c == NULL ? "no copy" : "the last current copy"));
	set_note(u->rc, u->row, REPLICATED_REPLACE_NOTE, value_null());
}

/* ---- a run ---- */

/* The copies are deleted or about to be, so the KeptVolume has nothing to return. */
static bool has_no_copies(const struct upkeep *u)
{
	return u->row != NULL && u->row->deleting;
}

/* Returns true if the run ends with what it plans. */
static bool follow_kept(struct upkeep *u, bool is_reclaimed)
{
	if (!replicated_made(kept_read_volume(u->rc))) {
		reconcile_forget(u->rc);
		return false;
	}
	u->kept = kept_reconcile(u->rc, is_reclaimed && u->row != NULL && !u->row->deleting);
	if (u->kept == KEPT_PURGED && u->row != NULL && !u->row->deleting)
		plan_delete(u->rc->plan, u->row, NULL);
	else if (u->kept == KEPT_PURGED || u->kept == KEPT_RETURNED ||
		 (u->kept == KEPT_WAITING && has_no_copies(u)))
		kept_forget(u->rc);
	return u->rc->plan->op_count > 0 || u->kept == KEPT_CHANGING;
}

/* The same. */
static bool reclaim_volume(struct upkeep *u)
{
	const struct value *phase = value_path(u->volume, "status.phase");
	const bool deletes =
		value_is(value_path(u->volume, "spec.persistentVolumeReclaimPolicy"), "Delete");
	const bool is_released = value_is(phase, "Released") || value_is(phase, "Failed");
	const bool ends =
		u->volume != NULL && ((deletes && is_released) ||
				      (u->volume_row->deleting && !value_is(phase, "Bound")));

	if (follow_kept(u, ends && deletes))
		return true;
	if (!ends)
		return false;
	if (deletes && u->row != NULL && !u->row->deleting)
		plan_delete(u->rc->plan, u->row, NULL);
	provisioner_delete_volume(u->rc, u->volume_row, u->volume);
	return true;
}

static const struct cache_row *find_claim(const struct upkeep *u)
{
	const char *uid = value_cstr(u->rc->arena, value_path(u->volume, "spec.claimRef.uid"));

	if (u->volume == NULL && cache_has_label(u->row, FILL_OWNER_LABEL, NULL))
		uid = arena_text(u->rc->arena, cache_label(u->row, FILL_OWNER_LABEL));
	else if (u->volume == NULL && strncmp(u->rc->name, "pvc-", 4) == 0)
		uid = u->rc->name + 4;
	return cache_get_uid(reconcile_kind(u->rc, KIND_PERSISTENT_VOLUME_CLAIM), uid);
}

static void read_situation(struct upkeep *u)
{
	struct arena *a = u->rc->arena;
	const struct value *claim = u->claim != NULL ? cache_read(a, u->claim) : NULL;
	const char *replaced = value_cstr(a, volume_note(u->object, REPLICATED_REPLACE_NOTE));
	struct replicated_situation *s = &u->situation;

	*s = (struct replicated_situation){
		.user = "",
		.replaced = replaced,
		.overwritten = value_cstr(a, volume_note(u->object, REPLICATED_OVERWRITE_NOTE)),
		.is_snapshot = fill_is_snapshot(u->row),
		.is_kept = u->kept == KEPT_WAITING,
		.is_new = u->volume == NULL && u->kept == KEPT_NONE && u->old.epoch == 0 &&
			  value_empty(value_path(claim, "spec.volumeName")),
		.is_deleted = u->volume == NULL && u->row->deleting,
		.wants_comparison = volume_note(u->object, REPLICATED_COMPARE_NOTE) != NULL,
		.now_s = reconcile_now_s(u->rc),
	};
	fill_read_situation(u->rc, &u->old, s);
	if (s->has_targets)
		s->is_new = s->is_deleted = false;
	if (u->claim != NULL && !fill_is_pending(u->row))
		replicated_follow_pods(u->rc, u->claim, &u->old, s);
	s->preferred = s->is_new ? value_cstr(a, volume_note(claim, SELECTED_NODE)) : s->user;
	list_own_nodes(u);
	if (!s->is_kept && may_need_node(u)) {
		list_all_nodes(u);
		plan_again(u->rc->plan, UNSETTLED_AGAIN_MS);
	} else if (may_regain_spread(u)) {
		list_all_nodes(u);
	}
}

/* Its claim has become local, by default_claim.c or by a leader of an earlier release. */
static bool is_superseded(const struct upkeep *u)
{
	struct arena *a = u->rc->arena;

	if (u->volume != NULL || u->old.epoch != 0 || u->old.source[0] != '\0')
		return false;
	if (u->volume_row != NULL)
		return local_path_made(cache_read(a, u->volume_row));
	return u->situation.is_new && u->claim != NULL &&
	       bytes_eq_str(volume_class_name(cache_read(a, u->claim)), DEFAULT_CLASS) &&
	       !volume_claim_is_block(cache_read(a, u->claim)) &&
	       volume_note(cache_read(a, u->claim), DEFAULT_CLASS_LOCAL_NOTE) != NULL;
}

/* A local volume does not wait for lost nodes to delete files that have only zeros. */
static bool are_copies_gone(const struct upkeep *u)
{
	COPIES_FOR(c, &u->old)
		if (!c->is_away || !is_superseded(u))
			return false;
	return true;
}

/* It was made for a claim, and no pod can have used it. */
static bool is_unclaimed(const struct upkeep *u)
{
	if (fill_is_snapshot(u->row) || u->volume != NULL || u->kept != KEPT_NONE)
		return false;
	if (cache_has_label(u->row, FILL_OWNER_LABEL, NULL))
		return u->claim == NULL || (u->claim->ready && fill_is_pending(u->row));
	return (u->situation.is_new && u->claim == NULL) || is_superseded(u);
}

/* From then on a clone is like any volume, whose data outlasts its claim. True if it plans that. */
static bool hand_over_clone(struct upkeep *u)
{
	if (u->volume == NULL || fill_is_snapshot(u->row) ||
	    !cache_has_label(u->row, FILL_OWNER_LABEL, NULL) ||
	    (u->claim != NULL && !u->claim->ready))
		return false;
	value_remove(metadata_labels(u->object), FILL_OWNER_LABEL);
	plan_update(u->rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
		    kind_message(KIND_REPLICATED_VOLUME), u->object);
	return true;
}

static const char *describe_owner(const struct upkeep *u)
{
	const struct event_about *owner = event_subject(u);

	if (fill_is_snapshot(u->row))
		return arena_printf(u->rc->arena, "%s/%s (snapshot)", owner->ns, owner->name);
	if (u->claim != NULL)
		return arena_printf(u->rc->arena, "%s/%s", owner->ns, owner->name);
	return u->old.claim;
}

static void keep_volume(struct upkeep *u)
{
	struct reconcile *rc = u->rc;
	int64_t again_s;

	u->record = u->old = replicated_read(rc->arena, u->object);
	u->claim = find_claim(u);
	read_situation(u);
	if (u->situation.is_deleted && are_copies_gone(u)) {
		provisioner_remove_finalizer(rc, KIND_REPLICATED_VOLUME, u->object,
					     REPLICATED_FINALIZER);
		return;
	}
	if (is_unclaimed(u) && !u->row->deleting) {
		plan_delete(rc->plan, u->row,
			    &(struct plan_delete_options){ .grace_s = -1,
							   .revision = u->row->revision });
		return;
	}
	if (hand_over_clone(u))
		return;
	again_s = replicated_decide(&u->record, &u->situation);
	if (fill_is_pending(u->row) && !u->row->deleting &&
	    fill_end(rc, u->row, &u->record, &u->situation, event_subject(u)))
		return;
	replicated_describe(rc->arena, &u->record, &u->situation);
	u->record.claim = describe_owner(u);
	if (again_s != INT64_MAX)
		plan_again(rc->plan, (uint64_t)(again_s * 1000 - rc->now_ms));
	write_status(u);
	end_requests(u);
	end_overwrite_request(u);
	publish_nodes(u);
}

static struct err *replicated_volume_reconcile(struct reconcile *rc)
{
	struct upkeep u = {
		.rc = rc,
		.row = cache_get(reconcile_kind(rc, KIND_REPLICATED_VOLUME), "", rc->name),
		.volume_row = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "", rc->name),
	};

	u.object = u.row == NULL ? NULL : cache_read(rc->arena, u.row);
	u.volume = u.volume_row == NULL ? NULL : cache_read(rc->arena, u.volume_row);
	if (!replicated_made(u.volume))
		u.volume = NULL;
	if (!reclaim_volume(&u) && u.object != NULL)
		keep_volume(&u);
	return NULL;
}

/* ---- keys ---- */

static bool has_volumes(const struct enqueue *e)
{
	return !e->all && e->kinds[KIND_REPLICATED_VOLUME]->count > 0;
}

static void enqueue_of_volume(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	const struct cache_row *volume = row != NULL ? row : old;

	if (provisioner_mentions(volume, REPLICATED_DRIVER) ||
	    cache_get(e->kinds[KIND_REPLICATED_VOLUME], "", volume->name) != NULL)
		enqueue_key(e, "", volume->name);
	kept_enqueue_of_volume(e, old, row);
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	const struct cache_row *claim = row != NULL ? row : old, *target;
	scoped_free char *name = NULL;
	struct bytes bound;

	if (claim == NULL || !has_volumes(e))
		return;
	target = fill_find_target(e->kinds[KIND_REPLICATED_VOLUME], claim->uid);
	if (target != NULL)
		enqueue_key(e, "", target->name);
	bound = wire_payload(
		wire_payload(cache_message(claim), NUMBER_OF(PersistentVolumeClaim, spec)),
		NUMBER_OF(PersistentVolumeClaimSpec, volumeName));
	name = bound.len > 0 ? mem_text(bound) : mem_printf("pvc-%s", claim->uid);
	if (cache_get(e->kinds[KIND_REPLICATED_VOLUME], "", name) != NULL)
		enqueue_key(e, "", name);
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	const struct cache_row *pod = row != NULL ? row : old;
	struct map claims = { 0 };
	scoped_arena a = { 0 };
	struct bytes name;
	size_t pos = 0;
	void *unused;

	if (!has_volumes(e))
		return;
	volume_claims_held(&a, cache_message(pod), &claims);
	while (map_next(&claims, &pos, &name, &unused))
		enqueue_of_claim(e, NULL,
				 cache_get(e->kinds[KIND_PERSISTENT_VOLUME_CLAIM], pod->ns,
					   arena_text(&a, name)));
	map_deinit(&claims);
}

static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	struct cache_cursor at;

	if (!has_volumes(e) || (old != NULL && row != NULL && old->ready && row->ready &&
				cache_same_labels_and_spec(old, row) &&
				provisioner_mentions(old, REPLICATED_EVACUATE_NOTE) ==
					provisioner_mentions(row, REPLICATED_EVACUATE_NOTE)))
		return;
	for (const struct cache_row *v = cache_first(e->kinds[KIND_REPLICATED_VOLUME], &at);
	     v != NULL; v = cache_next(&at))
		enqueue_key(e, "", v->name);
}

const struct controller replicated_volume_controller = {
	.name = REPLICATED_CONTROLLER,
	.account = REPLICATED_CONTROLLER,
	.watches = { { KIND_REPLICATED_VOLUME, fill_enqueue_related },
		     { KIND_PERSISTENT_VOLUME, enqueue_of_volume },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_POD, enqueue_of_pod },
		     { KIND_KEPT_VOLUME, enqueue_of_volume },
		     { KIND_STORAGE_CLASS, NULL },
		     { KIND_NAMESPACE, NULL },
		     { KIND_NODE, enqueue_of_node } },
	.backoff_ms_max = 2000,
	.reconcile = replicated_volume_reconcile,
};
