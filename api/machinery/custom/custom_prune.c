/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts any tree to the canonical form of a custom object: parsed numbers; unique, sorted
 * keys; metadata as ObjectMeta; no fields that the schema does not specify (pruning), and no null
 * that it does not allow. Also applies defaults.
 *
 * The rules are those of apiextensions-apiserver (pkg/apiserver/schema/pruning, defaulting,
 * objectmeta), including a surprising one: below `additionalProperties: true` objects lose all
 * their members unless the schema preserves unknown fields.
 */
#include "api/machinery/custom/custom.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/value_size.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/short_text.h"

struct pass {
	struct arena *arena;
	struct codec_problems *problems; /* NULL: do not report. */
	/* Bytes of paths in problems, which are limited because keys may be long. */
	size_t reported_bytes;
	/* Tolerate errors, because the object was accepted once. */
	bool stored;
	/* An applier owns its nulls and unknown fields too, so they stay until after the merge. */
	bool applied;
	struct buf path;
	char **unknown; /* Paths of unknown fields, sorted at the end. */
	size_t unknown_count;
};

static void add_problem(struct pass *p, const char *text)
{
	struct codec_problems *list = p->problems;

	if (list == NULL || list->count >= (size_t)LIMIT_STRICT_ERRORS)
		return;
	ARENA_GROW_BY_COUNT(p->arena, list->items, list->count);
	list->items[list->count++] = arena_strdup(p->arena, text);
}

/* A problem at the current path. */
static char *field_problem(struct pass *p, const char *what)
{
	return arena_printf(p->arena, "%s field \"%.*s\"", what, BYTES_ARGS(p->path));
}

static bool is_reported(struct pass *p)
{
	if (p->problems == NULL || p->reported_bytes >= (size_t)LIMIT_FIELD_ERROR_BYTES)
		return false;
	p->reported_bytes += p->path.len;
	return true;
}

/* Nothing is reported of stored objects, so they need no paths. */
static inline size_t enter_field(struct pass *p, struct bytes key)
{
	size_t before = p->path.len;

	if (p->stored)
		return before;
	if (before > 0)
		buf_add_byte(&p->path, '.');
	buf_add(&p->path, key.data, key.len);
	return before;
}

static size_t enter_index(struct pass *p, size_t i)
{
	size_t before = p->path.len;

	if (p->stored)
		return before;
	buf_add_byte(&p->path, '[');
	json_write_int(&p->path, (int64_t)i);
	buf_add_byte(&p->path, ']');
	return before;
}

static bool is_scalar(const struct value *v)
{
	return v->type != VALUE_NULL && v->type != VALUE_LIST && v->type != VALUE_OBJECT;
}

/* ---- unique, sorted keys ---- */

static int by_key(const void *a, const void *b)
{
	const struct member *x = a, *y = b;
	int c = short_text_cmp(member_key(x), member_key(y));

	/* Sorts by both halves of the original position. */
	if (c == 0)
		c = (int)x->slot - (int)y->slot;
	return c != 0 ? c : (int)x->pad - (int)y->pad;
}

static bool is_sorted(const struct value *v)
{
	for (uint32_t i = 1; i < value_member_count(v); i++) {
		if (short_text_cmp(member_key(value_member_at(v, i - 1)),
				   member_key(value_member_at(v, i))) >= 0)
			return false;
	}
	return true;
}

static void settle_members(struct pass *p, struct value *v)
{
	uint32_t kept = 0;

	if (is_sorted(v))
		return;
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		value_member_at(v, i)->slot = (uint16_t)(i >> 16);
		value_member_at(v, i)->pad = (uint16_t)i;
	}
	qsort(value_members(v), v->len, sizeof(struct member), by_key);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		struct member *m = value_member_at(v, i);

		if (kept > 0 && bytes_eq(member_key(value_member_at(v, kept - 1)), member_key(m))) {
			size_t before = enter_field(p, member_key(m));

			if (is_reported(p))
				add_problem(p, field_problem(p, "duplicate"));
			p->path.len = before;
			value_member_at(v, kept - 1)->value = m->value;
			continue;
		}
		*value_member_at(v, kept++) = *m;
	}
	for (uint32_t i = 0; i < kept; i++)
		value_member_at(v, i)->pad = 0;
	v->len = kept;
	value_moved(v);
}

static struct err *settle_value(struct pass *p, struct value *v)
{
	if (v->type == VALUE_NUMBER)
		*v = json_number(value_bytes(v));
	if (v->type == VALUE_RAW) {
		TRY(value_expand(p->arena, v));
		json_numbers(v);
	}
	if (v->type == VALUE_LIST) {
		for (uint32_t i = 0; i < v->len; i++) {
			size_t before = enter_index(p, i);

			TRY(settle_value(p, value_item(v, i)));
			p->path.len = before;
		}
	} else if (v->type == VALUE_OBJECT) {
		settle_members(p, v);
		for (uint32_t i = 0; i < v->len; i++) {
			size_t before;

			value_member_at(v, i)->slot = SLOT_NONE;
			if (value_member_at(v, i)->value.type == VALUE_STRING)
				continue;
			before = enter_field(p, member_key(value_member_at(v, i)));
			TRY(settle_value(p, &value_member_at(v, i)->value));
			p->path.len = before;
		}
	}
	return NULL;
}

/* ---- metadata ---- */

/* Like the encoder of ObjectMeta, whose only pointer to a number stays if it is 0. */
static void drop_empty_metadata(struct value *meta)
{
	for (uint32_t i = value_member_count(meta); i-- > 0;) {
		struct member *m = value_member_at(meta, i);

		if (value_empty(&m->value) &&
		    !bytes_eq_str(member_key(m), "deletionGracePeriodSeconds"))
			value_remove_member(meta, m);
	}
}

static struct err *settle_metadata(struct pass *p, struct value *v)
{
	const struct type meta = type_builtin(K8S_META_V1_OBJECT_META);
	struct codec_problems found = { 0 };

	if (p->applied)
		TRY(codec_normalize_applied(p->arena, meta, v));
	else
		TRY(codec_normalize(p->arena, meta, v, p->problems == NULL ? NULL : &found));
	for (size_t i = 0; i < found.count; i++) {
		/* unknown field "x" -> unknown field "metadata.x" */
		const char *quote = strchr(found.items[i], '"');

		add_problem(p, arena_printf(p->arena, "%.*s\"%.*s%smetadata.%s",
					    (int)(quote - found.items[i]), found.items[i],
					    BYTES_ARGS(p->path), p->path.len > 0 ? "." : "",
					    quote + 1));
	}
	value_sort(v);
	return NULL;
}

/* ---- pruning ---- */

static void note_unknown(struct pass *p, struct bytes key)
{
	size_t before = enter_field(p, key);

	if (p->unknown_count < (size_t)LIMIT_STRICT_ERRORS && is_reported(p)) {
		if (p->unknown == NULL)
			p->unknown =
				arena_alloc(p->arena, sizeof(char *) * (size_t)LIMIT_STRICT_ERRORS);
		p->unknown[p->unknown_count++] = field_problem(p, "unknown");
	}
	p->path.len = before;
}

/* keep: the value is in a list that preserves unknown fields, and so do its items. */
static void prune_value(struct pass *p, const struct structural *s, bool resource, bool keep,
			struct value *v);

static bool prune_member(struct pass *p, const struct structural *s, bool resource, bool keep,
			 struct member *m)
{
	const struct structural *inner = structural_property(s, member_key(m));
	bool known = inner != NULL;
	size_t before;

	if (resource && structural_is_meta(member_key(m)))
		return true;
	if (!known && s != NULL && (s->maps || s->forbids_others)) {
		inner = s->additional;
		known = true;
	}
	if (!known) {
		if (!keep)
			note_unknown(p, member_key(m));
		return keep;
	}
	if (value_count(&m->value) == 0)
		return true;
	before = enter_field(p, member_key(m));
	prune_value(p, inner, inner != NULL && inner->embedded, false, &m->value);
	p->path.len = before;
	return true;
}

static void prune_items(struct pass *p, const struct structural *s, bool keep, struct value *v)
{
	const struct structural *items = s == NULL ? NULL : s->items;

	for (uint32_t i = 0; i < value_item_count(v); i++) {
		size_t before = enter_index(p, i);

		prune_value(p, items, items != NULL && items->embedded, keep, value_item(v, i));
		p->path.len = before;
	}
}

static void prune_value(struct pass *p, const struct structural *s, bool resource, bool keep,
			struct value *v)
{
	uint32_t kept = 0;

	if (keep && s == NULL)
		return;
	keep = keep || (s != NULL && s->preserve);
	if (v->type == VALUE_LIST) {
		prune_items(p, s, keep, v);
		return;
	}
	if (v->type != VALUE_OBJECT)
		return;
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		if (prune_member(p, s, resource, keep, value_member_at(v, i)))
			*value_member_at(v, kept++) = *value_member_at(v, i);
	}
	if (kept < v->len) {
		v->len = kept;
		value_moved(v);
	}
}

bool custom_is_pruned(struct arena *a, const struct structural *s, const struct value *v)
{
	struct codec_problems problems = { 0 };
	struct pass p = { .arena = a, .problems = &problems };
	struct value copy = value_copy(a, v);

	prune_value(&p, s, s->embedded, false, &copy);
	buf_deinit(&p.path);
	return p.unknown_count == 0;
}

/* ---- null values, and metadata of embedded objects ---- */

/* Checks each member; drops those that are not in ObjectMeta or have another type. */
static void keep_valid_metadata(struct pass *p, struct value *v)
{
	const struct type meta = type_builtin(K8S_META_V1_OBJECT_META);
	struct value kept = value_object();

	for (size_t i = 0; v->type == VALUE_OBJECT && i < value_member_count(v); i++) {
		struct value one = value_object();
		struct err *e;

		value_add_member(p->arena, &one, member_key(value_member_at(v, i)), SLOT_NONE,
				 value_copy(p->arena, &value_member_at(v, i)->value));
		e = codec_normalize(p->arena, meta, &one, NULL);
		if (e == NULL && one.len == 1)
			value_add_member(p->arena, &kept, member_key(value_members(&one)),
					 value_member_at(&one, 0)->slot,
					 value_member_at(&one, 0)->value);
		err_free(e);
	}
	value_sort(&kept);
	*v = kept;
}

/* The schema may have declared an embedded object here after the object was stored. It must stay
 * readable, or no list of the kind could be read. */
static struct err *settle_embedded(struct pass *p, struct member *m, bool *ret_keep)
{
	scoped_buf shown = { 0 };

	*ret_keep = true;
	if (bytes_eq_str(member_key(m), "metadata")) {
		struct value before = value_copy(p->arena, &m->value);
		struct err *e = settle_metadata(p, &m->value);

		if (e == NULL && !p->applied)
			drop_empty_metadata(&m->value);
		if (e == NULL)
			return NULL;
		if (!p->stored) {
			json_write(&shown, &before);
			return err_wrap(e, "%.*s.metadata: Invalid value: %.*s",
					BYTES_ARGS(p->path), BYTES_ARGS(shown));
		}
		err_free(e);
		m->value = before;
		keep_valid_metadata(p, &m->value);
		return NULL;
	}
	if (!structural_is_meta(member_key(m)) || m->value.type == VALUE_STRING ||
	    (p->applied && m->value.type == VALUE_NULL))
		return NULL;
	*ret_keep = false;
	if (p->stored)
		return NULL;
	json_write(&shown, &m->value);
	return err_new(ERR_BAD_REQUEST, "%.*s.%.*s: Invalid value: %.*s: must be a string",
		       BYTES_ARGS(p->path), (int)m->key_len, m->key, BYTES_ARGS(shown));
}

static struct err *finish_value(struct pass *p, const struct structural *s, bool root,
				struct value *v)
{
	uint32_t kept = 0;

	if (s == NULL)
		return NULL;
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++) {
		size_t before = enter_index(p, i);

		TRY(finish_value(p, s->items, false, value_item(v, i)));
		p->path.len = before;
	}
	if (v->type != VALUE_OBJECT)
		return NULL;
	for (uint32_t i = 0; i < v->len; i++) {
		struct member *m = value_member_at(v, i);
		const struct structural *inner;
		bool keep = true;
		size_t before;

		if (is_scalar(&m->value) && !s->embedded) {
			*value_member_at(v, kept++) = *m;
			continue;
		}
		inner = structural_member(s, member_key(m));
		if (m->value.type == VALUE_NULL && inner != NULL && !inner->nullable &&
		    !inner->has_default && !p->applied)
			continue;
		if (!root && s->embedded)
			TRY(settle_embedded(p, m, &keep));
		if (!keep)
			continue;
		before = enter_field(p, member_key(m));
		if (!(root && structural_is_meta(member_key(m))))
			TRY(finish_value(p, inner, false, &m->value));
		p->path.len = before;
		*value_member_at(v, kept++) = *m;
	}
	if (kept < v->len) {
		v->len = kept;
		value_moved(v);
	}
	return NULL;
}

/* Prunes and removes nulls. Called twice for an object stored in another version, once for each
 * schema. */
static struct err *apply_schema(struct pass *p, const struct structural *root, struct value *v)
{
	if (root == NULL)
		return NULL;
	if (!p->applied)
		prune_value(p, root, true, false, v);
	if (p->unknown_count > 1)
		qsort(p->unknown, p->unknown_count, sizeof(char *), text_compare);
	for (size_t i = 0; i < p->unknown_count; i++)
		add_problem(p, p->unknown[i]);
	return finish_value(p, root, true, v);
}

static struct err *normalize_object(struct pass *p, const struct structural *root, struct value *v)
{
	static const char *const texts[] = { "apiVersion", "kind" };
	struct value *meta;

	TRY(settle_value(p, v));
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		const struct value *text = value_get(v, texts[i]);

		if (text != NULL && text->type != VALUE_STRING && text->type != VALUE_NULL)
			return err_new(ERR_BAD_REQUEST,
				       ".%s accessor error: is of the wrong type, expected string",
				       texts[i]);
	}
	meta = value_get(v, "metadata");
	if (meta != NULL)
		TRY(settle_metadata(p, meta));
	if (!p->stored && !p->applied)
		drop_empty_metadata(meta);
	return apply_schema(p, root, v);
}

static struct err *run_pass(struct pass *p, const struct structural *root, struct value *v)
{
	struct err *e;

	if (v->type == VALUE_NULL)
		*v = value_object();
	if (v->type != VALUE_OBJECT)
		return err_new(ERR_BAD_REQUEST,
			       "json: cannot unmarshal into Go value of type map[string]interface "
			       "{}");
	e = normalize_object(p, root, v);
	buf_deinit(&p->path);
	return e;
}

/* ---- defaults ---- */

/* Null counts as absent if the schema does not allow it. */
static bool is_gone(const struct structural *s, const struct value *v)
{
	return v == NULL || (v->type == VALUE_NULL && !s->nullable);
}

struct filling {
	struct arena *arena;
	/* Limit of the arena's size: an object with so many defaults is too large to be stored. */
	size_t used_max;
	size_t text_bytes; /* Copies of a default share its texts, until the object is encoded. */
};

static void fill_defaults(struct filling *f, const struct structural *s, struct value *v);

static bool is_full(const struct filling *f)
{
	return f->arena->used > f->used_max || f->text_bytes > (size_t)LIMIT_HTTP_BODY_BYTES;
}

static struct value copy_default(struct filling *f, const struct structural *s)
{
	f->text_bytes += value_measure(&s->def).bytes;
	return value_copy(f->arena, &s->def);
}

static void fill_items(struct filling *f, const struct structural *s, struct value *v)
{
	for (uint32_t i = 0; i < value_item_count(v) && s->items != NULL && !is_full(f); i++) {
		if (is_gone(s->items, value_item(v, i)) && s->items->has_default)
			*value_item(v, i) = copy_default(f, s->items);
		fill_defaults(f, s->items, value_item(v, i));
	}
}

static void fill_defaults(struct filling *f, const struct structural *s, struct value *v)
{
	bool added = false;

	if (s == NULL || is_full(f))
		return;
	if (v->type == VALUE_LIST)
		fill_items(f, s, v);
	if (v->type != VALUE_OBJECT)
		return;
	for (uint32_t i = 0; i < s->defaulted_count; i++) {
		const struct structural_property *p = &s->properties[s->defaulted[i]];

		if (!is_gone(p->schema, value_get(v, p->name)))
			continue;
		value_set(f->arena, v, p->name, copy_default(f, p->schema));
		f->text_bytes += p->name_len;
		added = true;
	}
	if (added)
		value_sort(v);
	for (uint32_t i = 0; i < value_member_count(v) && !is_full(f); i++) {
		const struct structural *inner;

		if (is_scalar(&value_member_at(v, i)->value))
			continue;
		inner = structural_member(s, member_key(value_member_at(v, i)));
		if (inner != NULL && inner == s->additional && inner->has_default &&
		    is_gone(inner, &value_member_at(v, i)->value))
			value_member_at(v, i)->value = copy_default(f, inner);
		fill_defaults(f, inner, &value_member_at(v, i)->value);
	}
}

static void add_defaults(struct arena *a, const struct structural *root, struct value *v)
{
	struct filling f = { a, a->used + LIMIT_CUSTOM_DEFAULT_BYTES, 0 };

	fill_defaults(&f, root, v);
}

void custom_default(struct arena *a, const struct custom *c, struct value *v)
{
	add_defaults(a, c->root, v);
}

struct err *custom_normalize(struct arena *a, const struct custom *c, struct value *v,
			     struct codec_problems *problems)
{
	return run_pass(&(struct pass){ .arena = a, .problems = problems }, c->root, v);
}

struct err *custom_normalize_applied(struct arena *a, const struct custom *c, struct value *v)
{
	return run_pass(&(struct pass){ .arena = a, .applied = true }, c->root, v);
}

bool custom_has_wrong_null(const struct structural *s, const struct value *v)
{
	if (s == NULL)
		return false;
	if (v->type == VALUE_NULL)
		return !s->nullable && (s->type != JSON_ANY || s->int_or_string);
	for (uint32_t i = 0; i < value_item_count(v); i++) {
		if (custom_has_wrong_null(s->items, value_item(v, i)))
			return true;
	}
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		const struct member *m = value_member_at(v, i);

		/* Go's encoder of ObjectMeta writes a null for creationTimestamp. */
		if (s->embedded && bytes_eq_str(member_key(m), "metadata"))
			continue;
		if (custom_has_wrong_null(structural_member(s, member_key(m)), &m->value))
			return true;
	}
	return false;
}

/* ---- conversion between versions ---- */

/* NULL: that version has the same schema as this one. */
static const struct custom_stored *find_stored(const struct custom *c, struct bytes version)
{
	for (size_t i = 0; i < c->stored_count; i++) {
		if (bytes_eq_str(version, c->stored[i].version))
			return &c->stored[i];
	}
	return NULL;
}

/* "example.com/v1" -> "v1" */
static struct bytes version_of(const struct value *object)
{
	struct bytes text = value_get_bytes(object, "apiVersion");
	const uint8_t *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);

	return slash == NULL ? text : BYTES(slash + 1, text.len - (size_t)(slash + 1 - text.data));
}

/*
 * Applies a schema to an object that is valid in another version, and removes what does not match.
 */
static void apply_other_schema(struct arena *a, const struct structural *root, struct value *v)
{
	struct pass p = { .arena = a, .stored = true };

	err_free(apply_schema(&p, root, v));
	buf_deinit(&p.path);
}

void custom_prune_for_store(struct arena *a, const struct custom *c, struct value *v)
{
	const struct custom_stored *s = find_stored(c, BYTES_STR(c->storage_version));

	if (s != NULL)
		apply_other_schema(a, s->root, v);
}

struct err *custom_read_stored(struct arena *a, const struct custom *c, struct bytes json,
			       struct value *ret)
{
	const struct custom_stored *s;
	const struct structural *root = c->root;
	struct value v;

	TRY(json_parse(a, json, &v));
	s = find_stored(c, version_of(&v));
	if (s != NULL)
		root = s->root;
	TRY(run_pass(&(struct pass){ .arena = a, .stored = true }, root, &v));
	if (json.data[0] != CUSTOM_CONVERTED)
		add_defaults(a, root, &v);
	if (s != NULL)
		apply_other_schema(a, c->root, &v);
	*ret = v;
	return NULL;
}
