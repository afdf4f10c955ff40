/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: hands a claim of the default class to one of the two built-in provisioners.
 *
 *   its pod has a node -+-> ReplicatedVolume -+-> its copies exist -> PersistentVolume
 *                       +---------------------+-> the annotation -> no ReplicatedVolume -> local volume
 *
 * Both provisioners give the PersistentVolume the same name, so a claim never gets two.
 */
#include "ctrl/volume/default_class/default_claim.h"

#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/machinery/tripod/volumes/replicated_closed.h"
#include "ctrl/volume/default_class/kind_choice.h"
#include "ctrl/volume/snapshot/snapshots.h"

#define AGAIN_MS  2000
#define STARTED_S 30  /* A node that has just become ready may not know its free space yet. */
#define WAITING_S 600 /* A claim that has had no pod for so long may never get one. */

static int64_t read_request(const struct value *claim)
{
	return provisioner_bytes(value_path(claim, "spec.resources.requests.storage"));
}

static bool needs_local(const struct value *claim)
{
	VALUE_FOR(mode, value_path(claim, "spec.accessModes"))
		if (!value_is(mode, "ReadWriteOnce") && !value_is(mode, "ReadWriteOncePod"))
			return true;
	return value_path(claim, "spec.selector") != NULL ||
	       !value_empty(value_path(claim, "spec.volumeAttributesClassName")) ||
	       volume_note(claim, "volumeType") != NULL;
}

/* A cordon has no date, so there the claim's age bounds the wait. */
static bool is_restarting(const struct provision *p, const struct cache_row *row,
			  const struct value *node)
{
	const int64_t now_s = reconcile_now_s(p->rc);
	const int64_t changed_s = condition_seconds(value_get(
		condition_find(value_get(node, "status"), "Ready"), "lastTransitionTime"));

	if (!row->ready)
		return llabs(now_s - changed_s) < KIND_WAIT_S;
	if (volume_note(node, NODE_REBOOT_CORDON_NOTE) != NULL || node_unreachable(node) != NULL)
		return llabs(now_s - p->row->created_s) < KIND_WAIT_S;
	return llabs(now_s - changed_s) < STARTED_S;
}

static struct kind_node read_node(const struct provision *p, const struct replicated_node *n)
{
	const struct cache_row *row = cache_get(reconcile_kind(p->rc, KIND_NODE), "", n->name);
	scoped_arena a = { 0 };
	const struct value *node = cache_read(&a, row),
			   *closed = volume_note(node, REPLICATED_CLOSED_NOTE);
	const bool is_cut_off = value_is(closed, CLOSED_FOR_SILENCE);

	return (struct kind_node){
		.can_replicate = cache_has_label(row, REPLICATED_NODE_LABEL, NULL) &&
				 (closed == NULL || is_cut_off),
		.works = !n->is_closed && !n->is_evacuating && !is_cut_off,
		.is_restarting = !n->is_evacuating && is_restarting(p, row, node),
		.is_cut_off = is_cut_off,
		.is_selected = value_is(volume_note(p->claim, SELECTED_NODE), n->name),
		.is_outdated = volume_note(node, BACKUP_STORE_FREE_NOTE) == NULL,
		.free_bytes = n->free_bytes - n->kept_bytes,
		.kept_bytes = n->kept_bytes + n->purge_bytes,
		.local_bytes = provisioner_bytes(volume_note(node, LOCAL_PATH_FREE_NOTE)),
	};
}

static void read_nodes(const struct provision *p, struct kind_situation *s)
{
	const struct replicated_node *all = replicated_list_nodes(p->rc, &s->node_count);
	struct kind_node *nodes = arena_alloc(p->rc->arena, s->node_count * sizeof(*nodes));

	for (size_t i = 0; i < s->node_count; i++)
		nodes[i] = read_node(p, &all[i]);
	s->nodes = nodes;
}

/*
 * How often the size of another claim is still missing from the nodes' reports. Claims may be decided at
 * the same time, so each leaves a second copy to those whose UID is smaller.
 */
static int count_parts(const struct provision *p, struct arena *a, const struct cache_row *row,
		       const struct value *claim)
{
	const char *name = arena_printf(a, "pvc-%s", row->uid);
	const struct cache_row *record =
		cache_get(reconcile_kind(p->rc, KIND_REPLICATED_VOLUME), "", name);

	if (!bytes_eq_str(volume_class_name(claim), DEFAULT_CLASS) ||
	    !value_empty(value_path(claim, "spec.volumeName")) ||
	    cache_get(reconcile_kind(p->rc, KIND_PERSISTENT_VOLUME), "", name) != NULL)
		return 0;
	if (volume_note(claim, DEFAULT_CLASS_LOCAL_NOTE) != NULL)
		return 1;
	if (record != NULL)
		return replicated_read(a, cache_read(a, record)).count > 0 ? 0 : 2;
	if (volume_note(claim, SELECTED_NODE) != NULL)
		return strcmp(row->uid, p->row->uid) < 0 ? 2 : 1;
	return reconcile_now_s(p->rc) - row->created_s < WAITING_S;
}

/* Without those that no node could take anyway. */
static void count_waiting(const struct provision *p, struct kind_situation *s)
{
	struct cache_cursor at;
	int64_t most = 0;

	for (size_t i = 0; i < s->node_count; i++)
		most = max(most, min(s->nodes[i].local_bytes, REPLICATED_BYTES_MAX));
	for (const struct cache_row *row =
		     cache_first(reconcile_kind(p->rc, KIND_PERSISTENT_VOLUME_CLAIM), &at);
	     row != NULL; row = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *claim =
			row->ready || row->deleting || row == p->row ? NULL : cache_read(&a, row);
		const int64_t bytes = read_request(claim);
		const int parts = bytes > 0 && bytes <= most ? count_parts(p, &a, row, claim) : 0;

		if (parts == 0)
			continue;
		s->waiting_bytes = min(s->waiting_bytes + parts * bytes, INT64_MAX / 2);
		s->largest_waiting_bytes = max(s->largest_waiting_bytes, bytes);
	}
}

static void read_copies(const struct provision *p, const struct value *object,
			struct kind_situation *s)
{
	const struct replicated_record r = replicated_read(p->rc->arena, object);

	s->is_placed = true;
	s->placed_s = reconcile_now_s(p->rc) -
		      condition_seconds(value_path(object, "metadata.creationTimestamp"));
	COPIES_FOR(c, &r) {
		s->placed_copies += c->state != COPY_REMOVED;
		s->has_problem |= c->state != COPY_REMOVED && c->problem[0] != '\0';
	}
}

bool default_claim_wants_copies(struct provision *p, const struct value *record)
{
	struct kind_situation s = {
		.bytes = read_request(p->claim),
		.is_ephemeral = value_is(value_get(metadata_controller(p->claim), "kind"), "Pod"),
		.needs_local = needs_local(p->claim),
	};
	struct reconcile *rc = p->rc;
	struct kind_choice choice;

	/* A local volume can be neither of these. */
	if (volume_claim_is_block(p->claim) || data_source_of(p->claim) != NULL)
		return true;
	if (volume_note(p->claim, SELECTED_NODE) == NULL ||
	    volume_note(p->claim, DEFAULT_CLASS_LOCAL_NOTE) != NULL)
		return false;
	if (record == NULL) {
		read_nodes(p, &s);
		count_waiting(p, &s);
	} else if (value_empty(value_path(record, "status.phase"))) {
		return true;
	} else {
		read_copies(p, record, &s);
	}
	choice = kind_choose(&s);
	if (choice.kind == VOLUME_KIND_LOCAL) {
		value_set_str(rc->arena, metadata_annotations(p->claim), DEFAULT_CLASS_LOCAL_NOTE,
			      choice.reason);
		plan_update(rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			    kind_message(KIND_PERSISTENT_VOLUME_CLAIM), p->claim);
		return false;
	}
	if (choice.kind == VOLUME_KIND_UNDECIDED)
		plan_event(rc->plan, p->about, EVENT_NORMAL, "WaitForSecondNode",
			   arena_printf(rc->arena,
					"%s; without it, the volume is local after five minutes",
					choice.reason));
	plan_again(rc->plan, AGAIN_MS);
	return choice.kind == VOLUME_KIND_REPLICATED;
}
