/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: purges kept volumes before their time. A key is a node that asks for room, or with a
 * namespace that namespace, which may have too many.
 *
 * The node says how much it lacks and what each volume takes. Only the masters know which volumes
 * are held, how old they are, and which have other copies.
 *
 * Only a disk that is about to fill costs data. A copy, even the second one of a volume in use, gets
 * no more than the room of spare copies, and otherwise waits.
 */
#include "api/machinery/space/disks.h"
#include "api/machinery/text_format.h"
#include "api/machinery/tripod/loss.h"
#include "base/array.h"
#include "base/limits.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/kept/kept.h"
#include "ctrl/volume/local_path/local_path.h"
#include "ctrl/volume/replicated/replicated.h"

#define ROUND_MS          5000
#define ROUND_VOLUMES_MAX 128
#define ERASE_S           120   /* By then a node that does not answer is no longer ready. */
#define OUTDATED_MS       30000 /* A node renews its request every 10 s. */
#define RECENT_MS         600000
/* A deletion is recent for longer if a claim of the same name waits: it was probably a mistake. */
#define RECREATED_MS 3600000

/* Times are monotonic. */
struct room_memory {
	uint64_t next_ms;
	uint64_t outdated_ms; /* Since when requests name a volume that is gone; 0: they do not. */
};

/* What freeing the room of a volume costs, the least first. */
enum cost {
	COST_NONE, /* Its copy on the node is already being removed. */
	COST_COPY, /* Another copy stays. */
	COST_DATA,
	COST_RECENT_DATA, /* Its undo is the most likely. */
};

struct candidate {
	const struct cache_row *row;
	enum cost cost;
	uint64_t amount;
	double bytes, *namespace_bytes; /* Requested sizes, whose sum may exceed any integer. */
};

struct candidates {
	struct candidate *items;
	size_t count;
	uint64_t amount;
	bool is_erasing; /* A recent purge has not ended. */
};

/* ---- candidates ---- */

static const struct cache_row *find_record(struct reconcile *rc, const char *name)
{
	return cache_get(reconcile_kind(rc, KIND_REPLICATED_VOLUME), "", name);
}

static const struct cache_row *find_new_claim(struct reconcile *rc, struct arena *a,
					      const struct value *kept)
{
	const struct value *ref = value_path(kept, "spec.volume.spec.claimRef");

	return cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM),
			 value_get_cstr(a, ref, "namespace"), value_get_cstr(a, ref, "name"));
}

/* The stored count bounds the age if the date was set back. */
static enum cost assess_data(struct reconcile *rc, struct arena *a, const struct cache_row *row,
			     const struct value *kept)
{
	const struct cache_row *claim = find_new_claim(rc, a, kept);
	const int64_t least_ms = claim != NULL && !claim->ready ? RECREATED_MS : RECENT_MS;
	const int64_t age_ms = max((reconcile_now_s(rc) - row->created_s) * 1000,
				   value_integer(value_path(kept, "spec.elapsedMilliseconds")));

	return age_ms < least_ms ? COST_RECENT_DATA : COST_DATA;
}

/* Lowers the cost if the data outlives the copy on the node. False: the node has none. */
static bool assess_copy(struct reconcile *rc, struct arena *a, struct candidate *c)
{
	const struct cache_row *row = find_record(rc, c->row->name);
	const struct value *object = row != NULL ? cache_read(a, row) : NULL;
	const struct replicated_record r = replicated_read(a, object);
	const struct volume_copy *own = replicated_copy_on(&r, rc->name);

	if (own == NULL)
		return false;
	if (own->state == COPY_REMOVED || volume_note(object, REPLICATED_REPLACE_NOTE) != NULL)
		c->cost = COST_NONE;
	else if (replicated_is_spare(&r, own))
		c->cost = own->is_retiring ? COST_NONE : COST_COPY;
	return true;
}

/* A node gets only the room of volumes that it has, whatever it names. */
static bool takes_room(struct reconcile *rc, struct arena *a, const struct value *volume,
		       struct candidate *c)
{
	return local_path_made(volume)
		       ? value_is(volume_note(volume, LOCAL_PATH_NODE_NOTE), rc->name)
		       : assess_copy(rc, a, c);
}

/* A request without names is for the class of its annotation. */
static uint64_t find_amount(const struct space_request *request, const char *note, const char *name,
			    const struct value *volume)
{
	const bool is_local = strcmp(note, KEPT_LOCAL_PATH_ROOM_NOTE) == 0;

	return request->volumes != NULL || is_local == local_path_made(volume)
		       ? space_request_amount(request, name)
		       : 0;
}

static bool may_purge(const struct value *kept)
{
	const struct loss loss = { LOSS_OF_DELETED_DATA, LOSS_FOR_ROOM,
				   .is_held = value_true(value_path(kept, "spec.held")) };

	return loss_judge(&loss) == LOSS_ALLOWED;
}

/* Those of the node's request in that annotation, or with NULL those of the key's namespace. */
static struct candidates list_candidates(struct reconcile *rc, const struct space_request *request,
					 const char *note)
{
	struct candidates all = { 0 };
	struct map sums = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *row = cache_first(reconcile_kind(rc, KIND_KEPT_VOLUME), &at);
	     row != NULL; row = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *kept = cache_read(&a, row),
				   *volume = value_path(kept, "spec.volume");
		const char *ns =
			value_cstr(rc->arena, value_path(volume, "spec.claimRef.namespace"));
		struct candidate c = { row, assess_data(rc, &a, row, kept) };

		c.amount = request != NULL ? find_amount(request, note, row->name, volume)
					   : strcmp(ns, rc->ns) == 0;
		if (c.amount == 0 || (request != NULL && !takes_room(rc, &a, volume, &c)))
			continue;
		all.is_erasing |= row->deleting && row->deleted_s > reconcile_now_s(rc) - ERASE_S;
		if (row->deleting || !may_purge(kept))
			continue;
		c.bytes = (double)provisioner_bytes(value_path(volume, "spec.capacity.storage"));
		c.namespace_bytes = map_get(&sums, BYTES_STR(ns)) ?: ARENA_NEW(rc->arena, double);
		*c.namespace_bytes += c.bytes;
		map_set(&sums, BYTES_STR(ns), c.namespace_bytes);
		ARENA_GROW_BY_COUNT(rc->arena, all.items, all.count);
		all.items[all.count++] = c;
		all.amount += c.amount;
	}
	map_deinit(&sums);
	return all;
}

/* As in a full history, the namespace with the most bytes loses its oldest. */
static bool goes_before(const struct candidate *x, const struct candidate *y)
{
	if (x->cost != y->cost)
		return x->cost < y->cost;
	if (*x->namespace_bytes != *y->namespace_bytes)
		return *x->namespace_bytes > *y->namespace_bytes;
	return x->row->created_s < y->row->created_s;
}

/* Returns the number of items, whose data are candidates. The dearest comes last. */
static size_t choose_volumes(struct arena *a, struct candidates all, uint64_t lacking,
			     struct space_item ret[ROUND_VOLUMES_MAX])
{
	size_t count = 0;

	while (count < ROUND_VOLUMES_MAX && all.count > 0) {
		struct candidate *first = all.items;

		for (size_t i = 1; i < all.count; i++)
			if (goes_before(&all.items[i], first))
				first = &all.items[i];
		ret[count++] =
			(struct space_item){ first->amount, arena_dup(a, first, sizeof(*first)) };
		*first->namespace_bytes -= first->bytes;
		*first = all.items[--all.count];
	}
	return space_choose(ret, count, lacking);
}

/* ---- purging ---- */

/* Events go to the claim's namespace, where its owner can read them, while that exists. */
static const struct event_about *find_subject(struct reconcile *rc, const struct cache_row *row)
{
	struct arena *a = rc->arena;
	const struct value *kept = cache_read(a, row),
			   *ref = value_path(kept, "spec.volume.spec.claimRef");
	const struct cache_row *claim = find_new_claim(rc, a, kept);
	const struct event_about about = { "v1", kind_name(KIND_PERSISTENT_VOLUME_CLAIM),
					   value_get_cstr(a, ref, "namespace"),
					   value_get_cstr(a, ref, "name"),
					   value_get_cstr(a, ref, "uid") };
	const struct cache_row *ns = cache_get(reconcile_kind(rc, KIND_NAMESPACE), "", about.ns);

	if (ns == NULL || ns->deleting)
		return owner_refs_about(a, row, KIND_KEPT_VOLUME);
	if (claim != NULL)
		return owner_refs_about(a, claim, KIND_PERSISTENT_VOLUME_CLAIM);
	return arena_dup(a, &about, sizeof(about));
}

static void purge_volume(struct reconcile *rc, const struct candidate *c, const char *why)
{
	struct plan_op *op;

	ASSERT(c->cost >= COST_DATA && c->amount > 0);
	ASSERT(!c->row->deleting && may_purge(cache_read(rc->arena, c->row)));
	op = plan_delete(
		rc->plan, c->row,
		&(struct plan_delete_options){ .grace_s = -1, .revision = c->row->revision });
	op->on_success =
		(struct plan_op_event){ find_subject(rc, c->row), EVENT_WARNING, "VolumePurged",
					arena_printf(rc->arena, "the kept volume %s is erased: %s",
						     c->row->name, why) };
}

/* The controller of the volume never removes its last current copy for this annotation. */
static void give_up_copy(struct reconcile *rc, const struct candidate *c, const char *why)
{
	const struct cache_row *row = find_record(rc, c->row->name);
	struct arena *a = rc->arena;
	struct value *object;
	struct plan_op *op;

	ASSERT(row != NULL);
	object = cache_read(a, row);
	value_set_str(a, value_need_object(a, value_get(object, "metadata"), "annotations"),
		      REPLICATED_REPLACE_NOTE, rc->name);
	op = plan_update(rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
			 kind_message(KIND_REPLICATED_VOLUME), object);
	op->on_success =
		(struct plan_op_event){ find_subject(rc, c->row), EVENT_WARNING, "CopyPurged",
					arena_printf(a, "the kept volume %s loses a copy: %s",
						     c->row->name, why) };
}

/* Returns whether room is being freed. */
static bool answer_request(struct reconcile *rc, const struct space_request *request,
			   const char *note)
{
	const struct candidates all = list_candidates(rc, request, note);
	const char *why = arena_printf(rc->arena, "node %s needs the room", rc->name);
	struct space_item chosen[ROUND_VOLUMES_MAX];
	const struct candidate *dearest;
	size_t count;

	if (all.is_erasing || all.count == 0 ||
	    !space_would_help(request->need, all.amount + request->others))
		return false;
	count = choose_volumes(rc->arena, all, request->need.amount, chosen);
	ASSERT(count > 0);
	dearest = chosen[count - 1].data;
	/* The others would not be enough, so they wait too. */
	if (dearest->cost >= COST_DATA && !request->need.is_urgent)
		return false;
	for (size_t i = 0; i < count; i++) {
		const struct candidate *c = chosen[i].data;

		ASSERT(c->cost <= dearest->cost);
		if (c->cost == COST_COPY)
			give_up_copy(rc, c, why);
		else if (c->cost != COST_NONE)
			purge_volume(rc, c, why);
	}
	return dearest->cost != COST_NONE;
}

/* ---- a run ---- */

/* The node has not yet counted the last purge, or has a volume that the cluster does not know. */
static bool names_missing_volume(struct reconcile *rc, const struct space_request *request)
{
	for (size_t i = 0; i < value_member_count(request->volumes); i++) {
		scoped_arena a = { 0 };
		const char *name = arena_text(&a, member_key(value_member_at(request->volumes, i)));
		struct candidate c = { cache_get(reconcile_kind(rc, KIND_KEPT_VOLUME), "", name) };

		if (c.row == NULL ||
		    !takes_room(rc, &a, value_path(cache_read(&a, c.row), "spec.volume"), &c))
			return true;
	}
	return false;
}

static void answer_node(struct reconcile *rc, struct room_memory *memory, const struct value *node)
{
	static const char *const notes[] = { KEPT_REPLICATED_ROOM_NOTE, KEPT_LOCAL_PATH_ROOM_NOTE };
	struct space_request requests[ARRAY_SIZE(notes)];
	bool is_outdated = false;

	for (size_t i = 0; i < ARRAY_SIZE(notes); i++) {
		requests[i] =
			space_request_parse(rc->arena, value_bytes(volume_note(node, notes[i])));
		is_outdated |= names_missing_volume(rc, &requests[i]);
	}
	if (!is_outdated)
		memory->outdated_ms = 0;
	else if (memory->outdated_ms == 0)
		memory->outdated_ms = rc->monotonic_ms;
	if (is_outdated && rc->monotonic_ms < memory->outdated_ms + OUTDATED_MS)
		return;
	/* One at a time, since both may be about the same file system. */
	for (size_t i = 0; i < ARRAY_SIZE(notes); i++) {
		if (requests[i].need.amount > 0 && answer_request(rc, &requests[i], notes[i])) {
			*memory = (struct room_memory){ 0 };
			return;
		}
	}
}

static bool asks_for_room(const struct cache_row *node)
{
	return node != NULL && node->ready &&
	       (provisioner_mentions(node, KEPT_LOCAL_PATH_ROOM_NOTE) ||
		provisioner_mentions(node, KEPT_REPLICATED_ROOM_NOTE));
}

static void make_room(struct reconcile *rc)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	struct room_memory *memory = reconcile_memory(rc, struct room_memory);

	if (rc->monotonic_ms >= memory->next_ms) {
		if (!asks_for_room(node)) {
			reconcile_forget(rc);
			return;
		}
		answer_node(rc, memory, cache_read(rc->arena, node));
		memory->next_ms = rc->monotonic_ms + ROUND_MS;
	}
	plan_again(rc->plan, memory->next_ms - rc->monotonic_ms);
}

static void limit_namespace(struct reconcile *rc)
{
	const struct candidates all = list_candidates(rc, NULL, NULL);
	struct space_item chosen[ROUND_VOLUMES_MAX];
	size_t count;

	if (all.count <= LIMIT_KEPT_VOLUMES)
		return;
	count = choose_volumes(rc->arena, all, all.count - LIMIT_KEPT_VOLUMES, chosen);
	ASSERT(all.count - count >= LIMIT_KEPT_VOLUMES);
	for (size_t i = 0; i < count; i++)
		purge_volume(rc, chosen[i].data, "the namespace has too many kept volumes");
}

static struct err *kept_room_reconcile(struct reconcile *rc)
{
	if (rc->ns[0] == '\0')
		make_room(rc);
	else
		limit_namespace(rc);
	return NULL;
}

static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (e->kinds[KIND_KEPT_VOLUME]->count > 0 && asks_for_room(row))
		enqueue_key(e, "", row->name);
}

static void enqueue_of_kept(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const char *ns;

	if (row == NULL || e->kinds[KIND_KEPT_VOLUME]->count <= LIMIT_KEPT_VOLUMES)
		return;
	ns = value_cstr(&a, value_path(cache_read(&a, row), "spec.volume.spec.claimRef.namespace"));
	if (format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(ns)))
		enqueue_key(e, ns, ns);
}

const struct controller kept_room_controller = {
	.name = "kept-volume-controller",
	.account = REPLICATED_CONTROLLER,
	.watches = { { KIND_NODE, enqueue_of_node },
		     { KIND_KEPT_VOLUME, enqueue_of_kept },
		     { KIND_REPLICATED_VOLUME, NULL },
		     { KIND_PERSISTENT_VOLUME_CLAIM, NULL },
		     { KIND_NAMESPACE, NULL } },
	.backoff_ms_max = ROUND_MS,
	.reconcile = kept_room_reconcile,
};
