/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: server-side apply (KEP-555).
 *
 *   validate -> merge live and applied object
 *   -> prune fields that the applier applied before but not now, and that no other manager owns
 *   -> conflicts: fields of other managers that would change; an error, or with force taken over
 *   -> the applier owns the fields that it applied
 *
 * kubectl's manager also knows the annotation of client-side apply: fields that it shows as applied
 * with the live value are no conflict. The annotation is kept up to date, so that users can switch
 * back.
 */
#include "api/machinery/convert.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/defaults.h"
#include "api/machinery/metadata.h"
#include "api/machinery/patch/managed_rules.h"
#include "api/machinery/status.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define LAST_APPLIED         "kubectl.kubernetes.io/last-applied-configuration"
#define ANNOTATION_BYTES_MAX (256 * 1024) /* Limit for all annotations of an object. */

struct apply {
	struct arena *result; /* For the merged object. */
	struct arena *arena;  /* For all else, which is several times as large. */
	struct type type;
	const struct value *live; /* NULL: the object does not exist. */
	const struct value *applied;
	const struct managed_update *update;
	struct managed_entry writer;
	struct managed_entries entries;
};

struct conflict {
	const struct managed_entry *entry;
	const struct field_set *set;
};
struct conflicts {
	struct conflict *items;
	size_t count;
};

/* ---- conflicts ---- */

static int conflict_cmp(const void *a, const void *b)
{
	const struct conflict *x = a;
	const struct conflict *y = b;

	return managed_entry_cmp(x->entry, y->entry);
}

/* `"name" with subresource "status" using apps/v1`; appliers have no version. */
static void write_manager(const struct managed_entry *e, struct buf *out)
{
	json_write_string(out, e->manager);
	if (e->subresource.len > 0) {
		buf_add_str(out, " with subresource ");
		json_write_string(out, e->subresource);
	}
	if (!managed_is_apply(e))
		buf_printf(out, " using %.*s", BYTES_ARGS(e->api_version));
}

static struct err *conflict_error(struct arena *a, const struct conflicts *c)
{
	scoped_buf text = { 0 };
	scoped_buf who = { 0 };
	size_t count = 0, shown = 0; /* Fields; managers. */
	size_t paths_left = (size_t)LIMIT_FIELD_ERRORS, bytes = 0;
	struct field_paths *paths = arena_alloc(a, c->count * sizeof(*paths));
	struct err *e;

	for (size_t i = 0; i < c->count; i++)
		count += field_set_count(c->items[i].set);
	for (; shown < c->count && paths_left > 0 && bytes < (size_t)LIMIT_FIELD_ERROR_BYTES;
	     shown++) {
		const struct managed_entry *owner = c->items[shown].entry;
		/* Each cause repeats the owner. */
		size_t owner_bytes =
			1 + owner->manager.len + owner->subresource.len + owner->api_version.len;
		size_t bytes_left = (size_t)LIMIT_FIELD_ERROR_BYTES - bytes;

		field_set_paths(a, c->items[shown].set,
				min(paths_left, 1 + bytes_left / owner_bytes), bytes_left,
				&paths[shown]);
		paths_left -= paths[shown].count;
		bytes += paths[shown].bytes + paths[shown].count * owner_bytes;
	}
	for (size_t i = 0; i < shown; i++) {
		buf_printf(&text, "%sconflict%s with ", i == 0 ? "" : "\n", count == 1 ? "" : "s");
		write_manager(c->items[i].entry, &text);
		buf_add_byte(&text, ':');
		for (size_t j = 0; j < paths[i].count; j++)
			buf_printf(&text, "%s%s", count == 1 ? " " : "\n- ", paths[i].items[j]);
	}
	buf_add_byte(&text, 0);
	e = err_new(ERR_CONFLICT, "Apply failed with %zu conflict%s: %s", count,
		    count == 1 ? "" : "s", (const char *)text.data);
	for (size_t i = 0; i < shown; i++) {
		who.len = 0;
		buf_add_str(&who, "conflict with ");
		write_manager(c->items[i].entry, &who);
		buf_add_byte(&who, 0);
		for (size_t j = 0; j < paths[i].count; j++)
			e = status_add_cause(e, "FieldManagerConflict", (const char *)who.data,
					     paths[i].items[j]);
	}
	return e;
}

/*
 * Fields that the last client-side apply set and that still have its value; NULL if there are none.
 */
static const struct field_set *client_side_set(const struct apply *p)
{
	const struct value *text = metadata_annotation(p->live, LAST_APPLIED);
	char version[API_VERSION_MAX];
	struct apply_difference d;
	const struct field_set *set;
	struct value last;
	struct err *e;

	if (value_bytes(text).len == 0)
		return NULL;
	e = codec_json_read(p->arena, p->type, value_bytes(text), NULL, &last);
	if (e != NULL) {
		err_free(e);
		return NULL;
	}
	if (!value_is(value_get(&last, "apiVersion"), type_api_version(p->type, version)))
		return NULL;
	set = apply_field_set(p->arena, p->type, &last);
	apply_compare(p->arena, p->type, &last, p->live, &d);
	set = field_set_difference(p->arena, set, d.modified);
	set = field_set_difference(p->arena, set, d.added);
	return field_set_difference(p->arena, set, d.removed);
}

/* Removes the conflicts that client-side apply explains if those are all; else removes them only
 * from the message. */
static void allow_client_side(const struct apply *p, struct conflicts *c)
{
	const struct field_set *allowed;
	size_t kept = 0;

	if (c->count == 0 || !bytes_eq_str(p->writer.manager, "kubectl"))
		return;
	allowed = client_side_set(p);
	for (size_t i = 0; i < c->count; i++) {
		struct conflict left = { c->items[i].entry,
					 field_set_difference(p->arena, c->items[i].set, allowed) };

		if (left.set != NULL)
			c->items[kept++] = left;
	}
	c->count = kept;
}

static bool is_writer(const struct apply *p, const struct managed_entry *e)
{
	return managed_is_apply(e) && bytes_eq(e->manager, p->writer.manager) &&
	       bytes_eq(e->subresource, p->writer.subresource);
}

/* Of removed fields, all but the containers in `staying`. Their content was pruned, but their owners
 * stay. */
static const struct field_set *without_emptied(struct arena *a, const struct field_set *removed,
					       const struct field_set *staying)
{
	struct field_set *out;

	if (removed == NULL || staying == NULL)
		return removed;
	out = ARENA_NEW(a, struct field_set);
	for (uint32_t i = 0; i < removed->count; i++) {
		struct field_set_item item = removed->items[i];
		const struct field_set_item *set = field_set_find(staying, &item.element);

		if (set != NULL && item.below != NULL) {
			item.member = false;
			item.below = without_emptied(a, item.below, set->below);
		}
		field_set_add(a, out, item);
	}
	return field_set_finish(a, out);
}

/* A container stays if the applier has set it to an empty value, or if defaults fill it again. */
static const struct field_set *without_staying(const struct apply *p,
					       const struct field_set *removed,
					       const struct field_set *applied)
{
	scoped_arena a = { 0 };
	struct value rest;

	if (removed == NULL || p->live == NULL)
		return removed;
	rest = apply_prune(&a, p->type, p->live, removed, NULL);
	defaults_apply(&(struct defaults){ .arena = &a }, p->type, &rest);
	removed = without_emptied(p->arena, removed, apply_field_set(&a, p->type, &rest));
	return without_emptied(p->arena, removed, applied);
}

/*
 * Fields that other managers lose: an error without `force`. `applied`: the fields that the applier
 * sets. One that is not in the merged object was set to an empty value ("[]"), which is a change
 * like any other.
 */
static struct err *take_over(struct apply *p, const struct value *merged,
			     const struct field_set *applied, bool force)
{
	struct arena *a = p->arena;
	struct conflicts c = { .items = arena_alloc(a, (p->entries.count + 1) * sizeof(*c.items)) };
	struct managed_change change;
	struct apply_difference d;

	managed_change_open(&change, a, p->type, p->update->subresource, p->live, merged);
	change.versions = p->update->versions;
	change.difference.removed = without_staying(p, change.difference.removed, applied);
	for (size_t i = 0; i < p->entries.count && !force; i++) {
		const struct managed_entry *e = &p->entries.items[i];
		struct conflict found = { .entry = e };

		if (is_writer(p, e) || !managed_change_for(&change, e, &d))
			continue;
		/* Each operation begins with the entry's set, since there may be thousands of entries. */
		found.set = field_set_intersection(a, field_set_intersection(a, e->set, d.removed),
						   applied);
		found.set = field_set_union(a, found.set,
					    field_set_intersection(a, e->set, d.modified));
		found.set =
			field_set_union(a, found.set, field_set_intersection(a, e->set, d.added));
		if (found.set != NULL)
			c.items[c.count++] = found;
	}
	allow_client_side(p, &c);
	if (c.count > 0) {
		qsort(c.items, c.count, sizeof(*c.items), conflict_cmp);
		return conflict_error(a, &c);
	}
	for (size_t i = 0; i < p->entries.count; i++) {
		struct managed_entry *e = &p->entries.items[i];

		if (is_writer(p, e))
			continue;
		if (!managed_change_for(&change, e, &d)) {
			e->set = NULL;
			continue;
		}
		e->set = field_set_difference(a, e->set, d.modified);
		e->set = field_set_difference(a, e->set, d.added);
		e->set = field_set_difference(a, e->set, d.removed);
	}
	return NULL;
}

/* ---- pruning ---- */

static const struct field_set *all_fields(struct arena *a, struct type t,
					  const struct value *object)
{
	return apply_with_parents(a, t, apply_field_set(a, t, object));
}

/* Of the fields `whole` of an object, those that go with the removal of `removed`, except `kept`. */
static const struct field_set *find_lost(const struct apply *p, const struct value *object,
					 const struct field_set *whole,
					 const struct field_set *removed,
					 const struct field_set *kept)
{
	scoped_arena a = { 0 };
	struct value pruned = apply_remove(&a, p->type, object, removed);
	const struct field_set *left = all_fields(&a, p->type, &pruned);

	return field_set_difference(p->arena, field_set_difference(p->arena, whole, kept), left);
}

/*
 * In a custom object, an emptied container stays if another applier has set it, as in
 * "selfSigned: {}". Kubernetes refuses the apply there, and removes the container from a built-in
 * object. Other writers own every container that they have created around a field, so they keep none.
 */
static const struct field_set *find_kept(struct arena *a, const struct apply *p)
{
	struct field_set *kept = ARENA_NEW(a, struct field_set);

	if (!type_is_custom(p->type))
		return NULL;
	for (size_t i = 0; i < p->entries.count; i++) {
		const struct managed_entry *e = &p->entries.items[i];

		if (managed_is_apply(e) && !is_writer(p, e))
			field_set_add_all(a, kept, e->set);
	}
	return field_set_finish(a, kept);
}

/* Removes from `merged` the fields that the applier owned by `last` and that no entry owns any
 * more. The applier's entry already has its new set. */
static struct value prune_fields(const struct apply *p, const struct value *merged,
				 const struct field_set *last)
{
	scoped_arena a = { 0 };
	struct field_set owned = { 0 };
	const struct field_set *whole = all_fields(&a, p->type, merged);
	const struct field_set *lost;

	last = apply_with_parents(&a, p->type, last);
	for (size_t i = 0; i < p->entries.count; i++)
		field_set_add_all(&a, &owned, p->entries.items[i].set);
	/* Fields that have an owner stay, and so do their parents. */
	lost = find_lost(p, merged, whole, last,
			 apply_with_parents(&a, p->type, field_set_finish(&a, &owned)));
	/* So do fields that would go with their parent, but that the applier never owned. */
	lost = find_lost(p, merged, whole, lost, NULL);
	return apply_prune(p->arena, p->type, merged, field_set_intersection(&a, lost, last),
			   find_kept(&a, p));
}

/* ---- pruning of an object whose managers use several versions ---- */

struct shown {
	struct type type;
	struct value value;
};

/* Without a webhook, the versions of a custom kind have the same names. */
static bool uses_other_version(const struct apply *p)
{
	if (type_is_custom(p->type) && p->update->versions == NULL)
		return false;
	for (size_t i = 0; i < p->entries.count; i++) {
		const struct managed_entry *e = &p->entries.items[i];

		if (e->set != NULL && !bytes_eq(e->api_version, p->writer.api_version))
			return true;
	}
	return false;
}

/* As in Kubernetes, a built-in result has the fields that JSON always shows. */
static struct err *show_in(const struct apply *p, struct bytes version, struct shown *s)
{
	struct managed_versions *versions = p->update->versions;
	const struct shown from = *s;
	struct arena *a = p->arena;
	char own[API_VERSION_MAX];

	if (bytes_eq_str(version, type_api_version(from.type, own)))
		return NULL;
	if (versions != NULL)
		return versions->show(versions, version, from.type, &from.value, &s->type,
				      &s->value);
	s->type = schema_type_gvk(version, BYTES_STR(type_name(from.type)));
	s->value = value_copy(a, &from.value);
	TRY(codec_normalize(a, from.type, &s->value, NULL));
	TRY(convert_value(a, from.type, s->type, &s->value));
	TRY(codec_json_form(a, s->type, &s->value));
	return codec_normalize_applied(a, s->type, &s->value);
}

/* Returns to `pruned` the fields of `merged` that have an owner in `version`. Both keep their type. */
static struct err *restore_owned(const struct apply *p, struct bytes version, struct shown merged,
				 struct shown *pruned)
{
	struct arena *a = p->arena;
	struct field_set owned = { 0 };
	const struct field_set *lost;
	struct shown shown = merged;
	char first[API_VERSION_MAX];
	struct err *e;

	for (size_t i = 0; i < p->entries.count; i++) {
		if (bytes_eq(p->entries.items[i].api_version, version))
			field_set_add_all(a, &owned, p->entries.items[i].set);
	}
	type_api_version(merged.type, first);
	e = show_in(p, version, &shown);
	if (e == NULL) {
		merged = shown;
		TRY(show_in(p, version, pruned));
	} else if (e->code == ERR_NOT_FOUND) {
		err_free(e); /* The fields of a removed version count by their names. */
	} else {
		return e;
	}
	lost = field_set_difference(a, all_fields(a, merged.type, &merged.value),
				    all_fields(a, merged.type, &pruned->value));
	lost = field_set_difference(
		a, lost, apply_with_parents(a, merged.type, field_set_finish(a, &owned)));
	pruned->value = apply_remove(a, merged.type, &merged.value, lost);
	return show_in(p, BYTES_STR(first), pruned);
}

/* Like prune_fields, in the version of the applier's last entry. An error leaves `object` as it is. */
static struct err *prune_converted(const struct apply *p, const struct managed_entry *last,
				   struct value *object)
{
	struct arena *a = p->arena;
	struct shown merged = { p->type, *object }, pruned;
	struct value seen = value_object();
	const struct field_set *given_up, *lost;

	TRY(show_in(p, last->api_version, &merged));
	given_up = apply_with_parents(a, merged.type, last->set);
	pruned = (struct shown){ merged.type,
				 apply_remove(a, merged.type, &merged.value, given_up) };
	value_set_key(a, &seen, last->api_version, value_null());
	TRY(restore_owned(p, last->api_version, merged, &pruned));
	for (size_t i = 0; i < p->entries.count; i++) {
		const struct managed_entry *e = &p->entries.items[i];

		if ((e->set == NULL && !is_writer(p, e)) ||
		    value_get_key(&seen, e->api_version) != NULL)
			continue;
		value_set_key(a, &seen, e->api_version, value_null());
		TRY(restore_owned(p, e->api_version, merged, &pruned));
	}
	lost = field_set_difference(a, all_fields(a, merged.type, &merged.value),
				    all_fields(a, merged.type, &pruned.value));
	merged.value = apply_prune(a, merged.type, &merged.value,
				   field_set_intersection(a, lost, given_up), find_kept(a, p));
	TRY(show_in(p, p->writer.api_version, &merged));
	*object = merged.value;
	return NULL;
}

/* Prunes by names if the version of the applier's last entry has been removed. */
static struct err *prune_by_webhook(const struct apply *p, const struct managed_entry *last,
				    struct value *object)
{
	struct err *e = prune_converted(p, last, object);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	*object = prune_fields(p, object, last->set);
	return NULL;
}

/* ---- annotation of client-side apply ---- */

static void sort_all(struct value *v)
{
	if (v->type == VALUE_OBJECT)
		value_sort(v);
	for (uint32_t i = 0; i < value_count(v); i++)
		sort_all(v->type == VALUE_OBJECT ? &value_member_at(v, i)->value
						 : value_item(v, i));
}

static size_t annotation_bytes(const struct value *annotations)
{
	size_t n = 0;

	for (uint32_t i = 0; i < value_member_count(annotations); i++)
		n += value_member_at(annotations, i)->key_len +
		     value_bytes(&value_member_at(annotations, i)->value).len;
	return n;
}

static void sync_annotation(const struct apply *p, struct value *object)
{
	struct value *annotations = metadata_annotations(object);
	scoped_buf text = { 0 };
	struct value applied;

	if (!bytes_eq_str(p->writer.manager, "kubectl") ||
	    value_get_bytes(annotations, LAST_APPLIED).len == 0)
		return;
	applied = value_copy(p->arena, p->applied);
	value_remove(metadata_annotations(&applied), LAST_APPLIED);
	sort_all(&applied);
	json_write(&text, &applied);
	buf_add_byte(&text, '\n');
	value_set(p->result, annotations, LAST_APPLIED,
		  value_text(BYTES(arena_dup(p->result, text.data, text.len), text.len)));
	if (annotation_bytes(annotations) > ANNOTATION_BYTES_MAX)
		value_remove(annotations, LAST_APPLIED);
}

/* ---- apply ---- */

struct err *managed_fields_check(struct arena *a, struct type t, const struct value *applied)
{
	size_t longest;
	scoped_arena scratch = { 0 };
	const char *problem = apply_check(&scratch, t, applied, &longest);
	const struct value *meta = value_get(applied, "metadata");

	if (longest > (size_t)LIMIT_PATCH_LIST_ITEMS)
		return err_new(ERR_TOO_LARGE, "a list is too long to be merged: limit is %d items",
			       (int)LIMIT_PATCH_LIST_ITEMS);
	if (problem == NULL)
		return NULL;
	return err_because(
		CAUSE(SchemaMismatch),
		status_new(ERR_INTERNAL, 500, "", 0,
			   "failed to create typed patch object (%s/%s; %s/%s, Kind=%s): %s",
			   value_get_cstr(a, meta, "namespace"), value_get_cstr(a, meta, "name"),
			   type_group(t), type_version(t), type_name(t), problem));
}

/* An untracked object: its existing fields get a manager of their own. */
static void adopt_fields(struct apply *p)
{
	const struct managed_update before = {
		.manager = "before-first-apply",
		.operation = "Update",
		.subresource = p->update->subresource,
		.time = p->update->time,
	};
	struct managed_change c;

	managed_change_open(&c, p->arena, p->type, p->update->subresource, NULL, p->live);
	managed_note(&c, &before, &p->entries);
}

static bool may_give_up_fields(const struct apply *p, const struct managed_entry *last,
			       const struct field_set *set)
{
	if (last->set != NULL && p->update->versions != NULL &&
	    !bytes_eq(last->api_version, p->writer.api_version))
		return true;
	return field_set_difference(p->arena, last->set, set) != NULL;
}

/*
 * An applied null has no effect on a container that other managers have filled. If such a null had
 * an owner, find_kept() would later take the null for an applied {}.
 */
static const struct field_set *without_ignored_nulls(const struct apply *p,
						     const struct field_set *set)
{
	struct arena *a = p->arena;
	struct field_set others = { 0 };
	const struct field_set *nulls, *filled;

	if (!type_is_custom(p->type) || p->entries.count == 1) /* Only the applier's entry. */
		return set;
	nulls = field_set_difference(a, set, apply_valued_set(a, p->type, p->applied));
	if (nulls == NULL)
		return set;
	for (size_t i = 0; i < p->entries.count; i++) {
		if (!is_writer(p, &p->entries.items[i]))
			field_set_add_all(a, &others, p->entries.items[i].set);
	}
	filled = apply_with_parents(a, p->type, field_set_finish(a, &others));
	return field_set_difference(a, set, field_set_intersection(a, nulls, filled));
}

static struct err *run_apply(struct apply *p, bool force, struct value *ret)
{
	struct arena *a = p->arena;
	const struct field_set *set = managed_reset(a, p->type, p->update->subresource,
						    apply_field_set(a, p->type, p->applied));
	struct managed_entry *own = managed_entries_need(a, &p->entries, &p->writer);
	const struct managed_entry last = *own;
	const bool has_versions = uses_other_version(p);
	struct value merged =
		apply_merge(last.set != NULL ? a : p->result, p->type, p->live, p->applied);

	own->set = set;
	own->api_version = p->writer.api_version;
	if (last.set != NULL && has_versions && p->update->versions == NULL) {
		TRY(prune_converted(p, &last, &merged));
		merged = value_copy_deep(p->result, &merged); /* A conversion makes texts. */
	} else if (may_give_up_fields(p, &last, set)) {
		if (has_versions)
			TRY(prune_by_webhook(p, &last, &merged));
		else
			merged = prune_fields(p, &merged, last.set);
		/* Pruning removes what it has emptied, but an applied null, {} or [] must stay. */
		merged = apply_merge(p->result, p->type, &merged, p->applied);
	} else if (last.set != NULL) { /* Most applies give up no field. */
		merged = value_copy(p->result, &merged);
	}
	TRY(take_over(p, &merged, set, force));
	/* A null has unset its field. Only in the content of a custom object may it be a value. */
	if (type_is_custom(p->type))
		TRY(codec_normalize(p->result, type_builtin(K8S_META_V1_OBJECT_META),
				    value_need_object(p->result, &merged, "metadata"), NULL));
	else
		TRY(codec_normalize(p->result, p->type, &merged, NULL));
	own->set = managed_strip(a, without_ignored_nulls(p, set));
	/* The time is that of the last apply that changed the object. */
	if (p->live == NULL || !value_equal(a, p->live, &merged))
		own->time = BYTES_STR(arena_strdup(a, p->update->time));
	managed_entries_sweep(&p->entries);
	managed_entries_write(p->result, &p->entries,
			      value_need_object(p->result, &merged, "metadata"));
	sync_annotation(p, &merged);
	*ret = merged;
	return NULL;
}

struct err *managed_fields_apply(struct arena *a, struct type t, const struct value *live,
				 const struct value *applied, const struct managed_update *update,
				 bool force, struct value *ret)
{
	struct managed_update u = *update;
	scoped_arena scratch = { 0 };
	struct apply p = { .result = a,
			   .arena = &scratch,
			   .type = t,
			   .live = live,
			   .applied = applied,
			   .update = &u };
	struct err *e;

	if (u.subresource == NULL)
		u.subresource = "";
	p.writer = managed_writer(&scratch, t, &u);
	e = managed_entries_read(&scratch, value_path(live, "metadata.managedFields"), &p.entries);
	if (e != NULL) {
		struct err *shown = status_new(ERR_INTERNAL, 500, "", 0,
					       "failed to decode managed fields: %s", e->message);

		err_free(e);
		return shown;
	}
	/* Other programs may write entries without fields. */
	managed_entries_sweep(&p.entries);
	if (live != NULL && p.entries.count == 0)
		adopt_fields(&p);
	for (size_t i = 0; i < p.entries.count; i++) {
		if (u.versions == NULL && !managed_knows_version(t, p.entries.items[i].api_version))
			p.entries.items[i].set = NULL;
	}
	return run_apply(&p, force, ret);
}
