/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the life of a target.
 *
 *   created with spec.source -> its copies exist -> the source's writer writes it too
 *     -> (that node: status.filledTime) -> two copies are current -> spec.source is removed
 *
 * Until then it has no data of value. If it cannot be completed it is deleted, and its claim or snapshot
 * gets another one. That has a new name, since a lost node may return with a file of the old one.
 */
#include "ctrl/volume/snapshot/fill.h"

struct search {
	const char *label, *text;
	struct cache_cursor at;
};

/* The cache returns all rows while it cannot use its index. */
static const struct cache_row *skip_others(struct search *s, const struct cache_row *row)
{
	while (row != NULL && !bytes_eq_str(cache_label(row, s->label), s->text))
		row = cache_next(&s->at);
	return row;
}

static const struct cache_row *find_first(struct search *s, const struct cache_kind *records)
{
	const struct selector_key key = selector_label_key(BYTES_STR(s->label), BYTES_STR(s->text));

	if (s->text[0] == '\0')
		return NULL;
	return skip_others(s, cache_with_values(records, "", &key, 1, &s->at));
}

static const struct cache_row *find_next(struct search *s)
{
	return skip_others(s, cache_next(&s->at));
}

static bool goes_before(const struct cache_row *x, const struct cache_row *y)
{
	if (fill_is_pending(x) != fill_is_pending(y))
		return fill_is_pending(y);
	return strcmp(x->name, y->name) < 0;
}

/* There are two after a create that was applied although it had timed out. */
const struct cache_row *fill_find_target(const struct cache_kind *records, const char *uid)
{
	const struct cache_row *best = NULL;
	struct search targets = { FILL_OWNER_LABEL, uid };

	for (const struct cache_row *t = find_first(&targets, records); t != NULL;
	     t = find_next(&targets))
		if (!t->deleting && (best == NULL || goes_before(t, best)))
			best = t;
	return best;
}

/* ---- the beginning ---- */

struct err *fill_find_volume(struct reconcile *rc, const char *ns, const char *claim,
			     const struct value **ret)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), ns, claim);
	struct arena *a = rc->arena;

	if (row == NULL)
		return err_new(ERR_NOT_FOUND, "the claim \"%.253s\" does not exist", claim);
	if (row->deleting)
		return err_new(ERR_INVALID, "the claim \"%s\" is being deleted", claim);
	*ret = provisioner_read(rc, KIND_PERSISTENT_VOLUME, "",
				value_cstr(a, value_path(cache_read(a, row), "spec.volumeName")));
	if (!row->ready || *ret == NULL || !volume_is_for(*ret, row))
		return err_new(ERR_UNAVAILABLE, "the claim \"%s\" is not bound", claim);
	if (!replicated_made(*ret))
		return err_new(ERR_INVALID,
			       "the claim \"%s\" has the class \"%s\", and only replicated volumes "
			       "have snapshots and clones",
			       claim, volume_class(a, *ret));
	return NULL;
}

static struct err *read_source(struct reconcile *rc, const char *name, struct fill_source *ret)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_REPLICATED_VOLUME), "", name);
	struct replicated_record r;

	if (row == NULL || row->deleting)
		return err_new(
			ERR_NOT_FOUND,
			"the ReplicatedVolume \"%.253s\" with the data does not exist, or is "
			"being deleted",
			name);
	if (fill_is_pending(row))
		return err_new(ERR_UNAVAILABLE, "the ReplicatedVolume \"%s\" has no data yet",
			       name);
	ret->name = name;
	ret->object = cache_read(rc->arena, row);
	r = replicated_read(rc->arena, ret->object);
	ret->bytes = replicated_joining_bytes(&r);
	return NULL;
}

struct err *fill_read_volume(struct reconcile *rc, const struct value *volume,
			     struct fill_source *ret)
{
	const struct value *fs_type = value_path(volume, "spec.csi.fsType");

	if (value_is(value_path(volume, "spec.volumeMode"), "Block"))
		ret->content = FILL_CONTENT_BLOCK;
	else
		ret->content = value_empty(fs_type) ? "ext4" : value_cstr(rc->arena, fs_type);
	return read_source(rc, metadata_name(rc->arena, volume), ret);
}

struct err *fill_read_snapshot(struct reconcile *rc, const char *handle, struct fill_source *ret)
{
	TRY(read_source(rc, handle, ret));
	if (metadata_label(ret->object, SNAPSHOT_NAMESPACE_LABEL) == NULL)
		return err_new(ERR_INVALID, "the ReplicatedVolume \"%s\" is not a snapshot",
			       handle);
	/* As when a tool has restored the object without its status. Its copies are zeros. */
	if (value_integer(value_path(ret->object, "status.epoch")) == 0)
		return err_new(ERR_INVALID, "the ReplicatedVolume \"%s\" has never had data",
			       handle);
	ret->content = value_cstr(rc->arena, volume_note(ret->object, FILL_CONTENT_NOTE));
	return NULL;
}

void fill_prepare_target(struct reconcile *rc, struct value *object, const char *prefix,
			 const char *uid, const struct fill_source *source)
{
	struct arena *a = rc->arena;
	struct value *meta, *labels;

	value_set_str(a, value_need_object(a, object, "spec"), "source", source->name);
	meta = value_need_object(a, object, "metadata");
	value_set_str(a, meta, "name", plan_name(rc->plan, arena_printf(a, "%s-%s-", prefix, uid)));
	value_set_str(a, value_need_object(a, meta, "annotations"), FILL_CONTENT_NOTE,
		      source->content);
	labels = value_need_object(a, meta, "labels");
	value_set_str(a, labels, FILL_OWNER_LABEL, uid);
	value_set_str(a, labels, FILL_SOURCE_LABEL, source->name);
}

/* ---- while it lasts ---- */

void fill_read_situation(struct reconcile *rc, const struct replicated_record *r,
			 struct replicated_situation *s)
{
	const struct cache_kind *records = reconcile_kind(rc, KIND_REPLICATED_VOLUME);
	const struct value *object = provisioner_read(rc, KIND_REPLICATED_VOLUME, "", r->source);
	struct search targets = { FILL_SOURCE_LABEL, rc->name };

	if (object != NULL) {
		struct replicated_record *source = ARENA_NEW(rc->arena, struct replicated_record);

		*source = replicated_read(rc->arena, object);
		if (!metadata_is_deleting(object) || replicated_count(source, COPY_CURRENT) > 0)
			s->source = source;
	}
	/* A deletion that has reached the copies is not held up. */
	if (replicated_count(r, COPY_CURRENT) == 0)
		return;
	for (const struct cache_row *t = find_first(&targets, records); t != NULL && !s->is_read;
	     t = find_next(&targets)) {
		scoped_arena a = { 0 };
		const struct replicated_record target = replicated_read(&a, cache_read(&a, t));

		s->has_targets |= !t->deleting;
		s->is_read |= !t->deleting && replicated_awaits_data(&target);
	}
}

/* NULL: the target can still be completed. */
static const char *find_obstacle(const struct replicated_record *r,
				 const struct replicated_record *source)
{
	if (r->source[0] == '\0')
		return "its record has no spec.source";
	if (source == NULL)
		return r->filled_s == 0 ? "its source is gone" : NULL;
	if (r->filled_s == 0 && replicated_joining_bytes(source) > r->bytes)
		return "its source has been expanded";
	if (r->epoch != 0 && replicated_count_readable(r) == 0 &&
	    replicated_count_readable(source) > 0)
		return "none of its current copies is available";
	return NULL;
}

static void complete_target(struct reconcile *rc, const struct cache_row *row, int64_t filled_s)
{
	struct arena *a = rc->arena;
	struct value *object = cache_read(a, row), *spec = value_get(object, "spec");

	value_remove(metadata_labels(object), FILL_SOURCE_LABEL);
	value_remove(spec, "source");
	value_set(a, spec, "dataTime", condition_time(a, filled_s));
	plan_update(rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
		    kind_message(KIND_REPLICATED_VOLUME), object);
}

bool fill_end(struct reconcile *rc, const struct cache_row *row, const struct replicated_record *r,
	      const struct replicated_situation *s, const struct event_about *about)
{
	const struct plan_delete_options unchanged = { .grace_s = -1, .revision = row->revision };
	const char *owner = arena_text(rc->arena, cache_label(row, FILL_OWNER_LABEL));
	const char *obstacle = find_obstacle(r, s->source);

	ASSERT(fill_is_pending(row) && !row->deleting);
	if (fill_find_target(row->kind, owner) != row)
		obstacle = "another one takes its place";
	if (obstacle != NULL) {
		plan_delete(rc->plan, row, &unchanged)->on_success = (struct plan_op_event){
			about, EVENT_WARNING, "CopyingAbandoned",
			arena_printf(rc->arena, "the unfinished volume %s is deleted, since %s",
				     row->name, obstacle)
		};
		return true;
	}
	if (r->filled_s == 0 || replicated_count_readable(r) < 2)
		return false;
	complete_target(rc, row, r->filled_s);
	return true;
}

void fill_enqueue_related(struct enqueue *e, const struct cache_row *old,
			  const struct cache_row *row)
{
	const struct cache_row *record = old ?: row;
	scoped_free char *source = mem_text(cache_label(record, FILL_SOURCE_LABEL));
	struct search targets = { FILL_SOURCE_LABEL, record->name };

	enqueue_key(e, "", record->name);
	if (source[0] != '\0')
		enqueue_key(e, "", source);
	for (const struct cache_row *t = find_first(&targets, e->kinds[KIND_REPLICATED_VOLUME]);
	     t != NULL; t = find_next(&targets))
		enqueue_key(e, "", t->name);
}
