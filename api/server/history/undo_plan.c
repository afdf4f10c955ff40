/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: finds the objects that were deleted with another one, as they were just before it.
 *
 *   keys that changed since -> those whose object is gone or terminating
 *     -> the content of a Namespace or definition, and dependents of all that -> in order
 *
 * Ownership is that at an object's end, so that an orphan does not return with its former owner.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/history/undo.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/progress.h"

struct candidate {
	const char *key;
	int64_t first_id;   /* Its first change since; 0: that created it. */
	int64_t removal_id; /* 0: it still exists. */
	enum undo_progress progress;
	struct bytes uid;
	bool is_chosen;
};

struct dependent {
	struct candidate *candidate;
	struct dependent *next;
};

struct cascade {
	struct undo_plan *plan;
	struct timeline *t;
	struct arena arena;
	const char *ns_part;   /* "/name/", which all keys of interest contain; or "/". */
	struct map candidates; /* By key. */
	struct map dependents; /* By the uid of their owner. */
	struct candidate **chosen;
	size_t count;
};

static struct err *note_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct cascade *x = data;
	struct candidate *k;

	if (memmem(c->key.data, c->key.len, x->ns_part, strlen(x->ns_part)) == NULL)
		return NULL;
	k = map_get(&x->candidates, c->key);
	if (k == NULL) {
		k = ARENA_NEW(&x->arena, struct candidate);
		k->key = arena_text(&x->arena, c->key);
		k->first_id = c->type == TIMELINE_CREATED ? 0 : c->id;
		map_set(&x->candidates, BYTES_STR(k->key), k);
	}
	if (c->type == TIMELINE_DELETED && k->removal_id == 0)
		k->removal_id = c->id;
	else if (c->type == TIMELINE_DELETED && k->progress == UNDO_RESTORED)
		k->progress = UNDO_DELETED_AGAIN;
	else if (c->origin.undoes == x->plan->revision)
		k->progress = UNDO_RESTORED;
	return NULL;
}

static void choose_candidate(struct cascade *x, struct candidate *k)
{
	if (k->is_chosen)
		return;
	k->is_chosen = true;
	ARENA_GROW_BY_COUNT(&x->arena, x->chosen, x->count);
	x->chosen[x->count++] = k;
}

static bool is_content_of(const struct object_name *root, const struct object_name *n)
{
	return (object_name_is(root, "namespaces") && strcmp(n->ns, root->name) == 0) ||
	       (object_name_is(root, RESOURCE_CRDS) && object_name_is(n, root->name));
}

static struct err *examine_candidate(struct cascade *x, struct candidate *k)
{
	scoped_arena a = { 0 };
	struct object_name n;
	struct metadata last;

	if (k->first_id == 0 || !object_key_parse(&a, BYTES_STR(k->key), &n))
		return NULL;
	TRY(search_metadata(&a, x->t, BYTES_STR(k->key), k->removal_id, &last));
	if (k->removal_id == 0 && !last.deleting)
		return NULL;
	k->uid = BYTES(arena_dup(&x->arena, last.uid.data, last.uid.len), last.uid.len);
	for (size_t i = 0; i < last.owner_count; i++) {
		struct dependent *d = ARENA_NEW(&x->arena, struct dependent);
		const char *owner = arena_text(&x->arena, last.owners[i].uid);

		d->candidate = k;
		d->next = map_set(&x->dependents, BYTES_STR(owner), d);
	}
	if (strcmp(k->key, x->plan->root.key) == 0 || is_content_of(&x->plan->root.name, &n))
		choose_candidate(x, k);
	return NULL;
}

static void append_item(struct undo_plan *p, struct undo_item *item)
{
	ARENA_GROW_BY_COUNT(&p->search.arena, p->items, p->count);
	p->items[p->count++] = item;
}

static struct err *add_item(struct cascade *x, const struct candidate *k)
{
	struct undo_plan *p = x->plan;
	struct arena *a = &p->search.arena;
	bool is_root = strcmp(k->key, p->root.key) == 0;
	struct undo_item *item = is_root ? &p->root : ARENA_NEW(a, struct undo_item);
	scoped_arena scratch = { 0 };
	struct value old;

	TRY(search_object(&scratch, x->t, BYTES_STR(k->key), k->first_id, &old));
	/* What was terminating before is not part of this deletion. */
	if (metadata_is_deleting(&old) || !object_key_parse(a, BYTES_STR(k->key), &item->name))
		return NULL;
	item->key = arena_strdup(a, k->key);
	item->progress = k->progress;
	item->rank = restore_rank(&item->name);
	item->skip_reason = is_root && p->force ? NULL : restore_skip_reason(&item->name, &old);
	if (!is_root && !(search_is_allowed(&p->search, "list", &item->name) &&
			  p->revision > search_find_list_start(&p->search, &item->name))) {
		p->unreadable += item->skip_reason == NULL;
		return NULL;
	}
	append_item(p, item);
	if (item->skip_reason != NULL)
		return NULL;
	map_set(&p->returning, BYTES(arena_dup(a, k->uid.data, k->uid.len), k->uid.len), item);
	if (!is_root)
		TRY(timeline_value(x->t, BYTES_STR(k->key), k->first_id, &item->before));
	p->bytes += item->before->value_len;
	return NULL;
}

static struct err *collect_items(struct cascade *x)
{
	void *candidate;

	TRY(timeline_walk(x->t, &(struct timeline_walk){ .keys = search_keys(&x->arena, KEYS_ROOT),
							 .revision = x->plan->revision,
							 .visit = note_change,
							 .data = x }));
	for (size_t pos = 0; map_next(&x->candidates, &pos, NULL, &candidate);) {
		progress_beat();
		TRY(examine_candidate(x, candidate));
	}
	for (size_t i = 0; i < x->count; i++) {
		for (struct dependent *d = map_get(&x->dependents, x->chosen[i]->uid); d != NULL;
		     d = d->next)
			choose_candidate(x, d->candidate);
		progress_beat();
		TRY(add_item(x, x->chosen[i]));
		if (x->count > (size_t)LIMIT_UNDO_OBJECTS ||
		    x->plan->bytes > (size_t)LIMIT_UNDO_BYTES)
			return err_new(
				ERR_TOO_LARGE, "an undo is limited to %lld objects and %lld MiB",
				(long long)LIMIT_UNDO_OBJECTS, (long long)LIMIT_UNDO_BYTES >> 20);
	}
	return NULL;
}

static int compare_items(const void *left, const void *right)
{
	const struct undo_item *x = *(struct undo_item *const *)left,
			       *y = *(struct undo_item *const *)right;

	return x->rank != y->rank ? x->rank - y->rank : strcmp(x->key, y->key);
}

static struct err *plan_restoration(struct undo_plan *p, struct timeline *t)
{
	struct cascade x = { .plan = p, .t = t, .ns_part = "/" };
	struct store_kv *present;
	struct err *e;

	if (p->root.name.ns[0] != '\0')
		x.ns_part = arena_printf(&x.arena, "/%s/", p->root.name.ns);
	e = collect_items(&x);
	map_deinit(&x.candidates);
	map_deinit(&x.dependents);
	arena_deinit(&x.arena);
	TRY(e);
	if (p->root.skip_reason != NULL)
		return err_new(ERR_PRECONDITION, "%s; force restores it nevertheless",
			       p->root.skip_reason);
	/* A conflict of the root ends the undo, and should do so before anything is written. */
	TRY(timeline_value(t, BYTES_STR(p->root.key), 0, &present));
	if (present != NULL || p->root.progress == UNDO_DELETED_AGAIN)
		p->root.rank = -1;
	store_kv_unref(present);
	qsort(p->items, p->count, sizeof(struct undo_item *), compare_items);
	return NULL;
}

/* The root has no namespace, so the objects that were deleted with it may have been in any. */
static struct err *check_all_namespaces(struct undo_plan *p, struct timeline *t)
{
	TRY(timeline_focus(t, NULL, 0));
	p->may_lack_dependents = p->revision <= timeline_span(t)->first_revision;
	if (p->may_lack_dependents && undo_is_container(&p->root.name))
		return err_new(ERR_COMPACTED,
			       "not all of its objects may return, since this master has the "
			       "history of all namespaces only from %s on",
			       search_span_text(&p->search.arena, t));
	return search_focus_on_key(t, BYTES_STR(p->root.key));
}

static struct err *find_owned_data(struct undo_plan *p, struct timeline *t)
{
	scoped_arena a = { 0 };
	struct metadata live;

	TRY(search_metadata(&a, t, BYTES_STR(p->root.key), 0, &live));
	p->owns_data =
		live.uid.len > 0 && undo_owns_data(p->search.r->server, p->root.name.ns, live.uid);
	return NULL;
}

struct err *undo_plan_make(struct undo_plan *p, struct timeline *t)
{
	const bool is_global =
		p->root.name.ns[0] == '\0' && !object_name_is(&p->root.name, "namespaces");

	TRY(search_check_resource(&p->search, &p->root.name));
	p->root.key = object_key_make(&p->search.arena, &p->root.name);
	if (is_global)
		TRY(search_focus_on_key(t, BYTES_STR(p->root.key)));
	TRY(undo_find_target(p, t));
	if (p->type == UNDO_DELETION && is_global)
		TRY(check_all_namespaces(p, t));
	if (p->type == UNDO_DELETION)
		return plan_restoration(p, t);
	if (p->type == UNDO_CREATION)
		TRY(find_owned_data(p, t));
	append_item(p, &p->root);
	return NULL;
}
