/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: JSON Patch and JSON Merge Patch.
 *
 * A JSON Patch is applied completely or not at all: the caller discards the document on error, so
 * operations work in place. Messages of failed operations are those of Kubernetes.
 */
#include "api/machinery/go_print.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/patch.h"
#include "base/cause/cause.h"
#include "base/limits.h"

static struct err *parse_json(struct arena *a, struct bytes patch, struct value *ret)
{
	struct err *e = json_parse(a, patch, ret);

	return e == NULL ? NULL : err_wrap(e, "error decoding patch");
}

static bool has_repeats(const struct value *v)
{
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		if (has_repeats(value_item(v, i)))
			return true;
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++)
		if (value_member(v, member_key(value_member_at(v, i))) != value_member_at(v, i) ||
		    has_repeats(&value_member_at(v, i)->value))
			return true;
	return false;
}

static void take_last(struct arena *a, struct value *v)
{
	struct value out = value_object();

	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		take_last(a, value_item(v, i));
	if (v->type != VALUE_OBJECT)
		return;
	value_reserve(a, &out, v->len);
	for (uint32_t i = 0; i < v->len; i++)
		value_set_key(a, &out, member_key(value_member_at(v, i)),
			      value_member_at(v, i)->value);
	for (uint32_t i = 0; i < value_member_count(&out); i++)
		take_last(a, &value_member_at(&out, i)->value);
	*v = out;
}

/* Of duplicate keys only the last counts, as in Go. Otherwise each of them would be merged with the
 * whole document. */
static void settle_repeats(struct arena *a, struct value *changes)
{
	if (has_repeats(changes))
		take_last(a, changes);
}

struct err *json_patch_apply(struct arena *a, struct value *doc, struct bytes patch)
{
	struct value operations;

	TRY(parse_json(a, patch, &operations));
	return patch_json(a, doc, &operations);
}

struct err *merge_patch_apply(struct arena *a, struct value *doc, struct bytes patch)
{
	struct value changes;

	TRY(parse_json(a, patch, &changes));
	settle_repeats(a, &changes);
	if (changes.type == VALUE_NULL)
		return err_new(ERR_BAD_REQUEST, "Invalid JSON Patch");
	if (changes.type != VALUE_OBJECT)
		return err_new(ERR_BAD_REQUEST,
			       "error decoding patch: json: cannot unmarshal %s into Go value of "
			       "type map[string]interface {}",
			       go_json_word(&changes));
	patch_merge(a, doc, &changes);
	return NULL;
}

struct err *strategic_patch_apply(struct arena *a, struct type t, struct value *doc,
				  struct bytes patch)
{
	struct value changes;

	/* Kubernetes has no message here. */
	TRY(json_parse(a, patch, &changes));
	settle_repeats(a, &changes);
	return patch_strategic(a, t, doc, &changes);
}

/* ---- JSON Merge Patch ---- */

/* A copy without null members, for values that are new to the document. Beyond RFC 7386, Kubernetes
 * also removes them from the items of lists. */
static struct value without_nulls(struct arena *a, const struct value *v)
{
	struct value out;

	if (v->type == VALUE_LIST) {
		out = value_copy_shallow(a, v);
		for (uint32_t i = 0; i < value_item_count(v); i++)
			*value_item(&out, i) = without_nulls(a, value_item(v, i));
		return out;
	}
	if (v->type != VALUE_OBJECT)
		return value_copy(a, v);
	out = value_object();
	value_reserve(a, &out, v->len);
	for (uint32_t i = 0; i < value_member_count(v); i++)
		if (value_member_at(v, i)->value.type != VALUE_NULL)
			value_set_key(a, &out, member_key(value_member_at(v, i)),
				      without_nulls(a, &value_member_at(v, i)->value));
	return out;
}

void patch_merge(struct arena *a, struct value *document, const struct value *patch)
{
	struct value out;
	bool removes = false;

	if (document->type != VALUE_OBJECT) {
		*document = without_nulls(a, patch);
		return;
	}
	if (patch->type != VALUE_OBJECT) {
		*document = value_copy(a, patch);
		return;
	}
	for (uint32_t i = 0; i < value_member_count(patch); i++) {
		const struct member *m = value_member_at(patch, i);
		struct value *old;

		if (m->value.type == VALUE_NULL) {
			removes = true;
			continue;
		}
		old = value_get_key(document, member_key(m));
		if (old != NULL)
			patch_merge(a, old, &m->value);
		else
			value_set_key(a, document, member_key(m), without_nulls(a, &m->value));
	}
	if (!removes)
		return;
	/* One pass for all removals, because a patch may remove many keys. */
	out = value_object();
	value_reserve(a, &out, document->len);
	for (uint32_t i = 0; i < value_member_count(document); i++) {
		const struct member *m = value_member_at(document, i);
		const struct value *p = value_get_key(patch, member_key(m));

		if (p == NULL || p->type != VALUE_NULL)
			value_add_member(a, &out, member_key(m), m->slot, m->value);
	}
	*document = out;
}

/* ---- JSON Patch ---- */

struct pointer {
	struct bytes text; /* "/spec/containers/0" */
	size_t count;
	struct bytes *parts; /* Unescaped parts. */
};

static struct bytes unescape_part(struct arena *a, struct bytes part)
{
	uint8_t *out;
	size_t n = 0;

	if (memchr(part.data, '~', part.len) == NULL)
		return part;
	out = arena_alloc(a, part.len + 1);
	for (size_t i = 0; i < part.len; i++) {
		bool escaped = part.data[i] == '~' && i + 1 < part.len &&
			       (part.data[i + 1] == '0' || part.data[i + 1] == '1');

		out[n++] = escaped ? (part.data[i + 1] == '1' ? '/' : '~') : part.data[i];
		i += escaped;
	}
	return BYTES(out, n);
}

static struct err *read_pointer(struct arena *a, const struct value *v, struct pointer *ret)
{
	struct pointer p = { .text = value_bytes(v) };
	size_t at = 0;

	if (v == NULL || v->type != VALUE_STRING || (p.text.len > 0 && p.text.data[0] != '/'))
		return err_new(ERR_INVALID, "jsonpatch operation has no valid path");
	for (size_t i = 0; i < p.text.len; i++)
		p.count += p.text.data[i] == '/';
	p.parts = arena_alloc(a, sizeof(*p.parts) * (p.count + 1));
	for (size_t i = 0; i < p.count; i++) {
		size_t start = ++at;

		while (at < p.text.len && p.text.data[at] != '/')
			at++;
		p.parts[i] = unescape_part(a, BYTES(p.text.data + start, at - start));
	}
	*ret = p;
	return NULL;
}

/* Parses an index of a list of `count` items; -1 is the last item, or for "add" the position after
 * it. Returns false if it is invalid. */
static bool read_index(struct bytes part, size_t count, bool may_append, size_t *ret)
{
	size_t n = 0, end = count + may_append;

	if (may_append && bytes_eq_str(part, "-")) {
		*ret = count;
		return true;
	}
	if (part.len > 1 && part.data[0] == '-') {
		if (!read_index(BYTES(part.data + 1, part.len - 1), end + 1, false, &n) || n == 0)
			return false;
		*ret = end - n;
		return true;
	}
	if (part.len == 0 || part.len > 9)
		return false;
	for (size_t i = 0; i < part.len; i++) {
		if (part.data[i] < '0' || part.data[i] > '9')
			return false;
		n = n * 10 + (size_t)(part.data[i] - '0');
	}
	*ret = n;
	return n < count || (may_append && n == count);
}

static struct value *step_into(struct value *v, struct bytes part)
{
	size_t index;

	if (v->type == VALUE_OBJECT)
		return value_get_key(v, part);
	if (v->type == VALUE_LIST && read_index(part, v->len, false, &index))
		return value_item(v, index);
	return NULL;
}

struct value *patch_step_into(struct arena *a, struct value *v, struct bytes part)
{
	return step_into(v, unescape_part(a, part));
}

/* The value at the first `count` parts of the path, or NULL. */
static struct value *walk_path(struct value *document, const struct pointer *p, size_t count)
{
	struct value *v = document;

	for (size_t i = 0; i < count && v != NULL; i++)
		v = step_into(v, p->parts[i]);
	return v;
}

static struct err *missing_path(const char *op, const struct pointer *p)
{
	return err_new(ERR_INVALID,
		       "%s operation does not apply: doc is missing path: \"%.*s\": missing value",
		       op, BYTES_ARGS(p->text));
}

/* Operations may copy the document into itself, and everything that walks a document uses stack for
 * each level. */
static struct err *check_depth(const struct pointer *p, const struct value *v)
{
	if (p->count > (size_t)LIMIT_JSON_DEPTH ||
	    value_deeper_than(v, (size_t)LIMIT_JSON_DEPTH - p->count))
		return err_new(ERR_BAD_REQUEST, "exceeded max depth");
	return NULL;
}

static struct err *add_value(struct arena *a, struct value *document, const struct pointer *p,
			     struct value v, const char *op)
{
	struct value *parent;
	size_t index;

	TRY(check_depth(p, &v));
	if (p->count == 0) {
		*document = v;
		return NULL;
	}
	parent = walk_path(document, p, p->count - 1);
	if (parent == NULL)
		return missing_path(op, p);
	if (parent->type == VALUE_OBJECT) {
		value_set_key(a, parent, p->parts[p->count - 1], v);
		return NULL;
	}
	if (parent->type != VALUE_LIST ||
	    !read_index(p->parts[p->count - 1], parent->len, true, &index))
		return missing_path(op, p);
	value_insert(a, parent, index, v);
	return NULL;
}

static struct err *take_value(struct value *document, const struct pointer *p, const char *op,
			      struct value *ret)
{
	struct value *parent;
	struct value *v = p->count == 0 ? NULL : walk_path(document, p, p->count);
	size_t index;

	parent = p->count == 0 ? NULL : walk_path(document, p, p->count - 1);
	if (v == NULL && parent != NULL && parent->type == VALUE_OBJECT) {
		const struct bytes key = p->parts[p->count - 1],
				   /* As in Kubernetes. */
			shown = strcmp(op, "move") == 0 ? key : p->text;

		return err_new(ERR_INVALID,
			       "error in %s for path: '%.*s': Unable to remove nonexistent key: "
			       "%.*s: missing value",
			       op, BYTES_ARGS(shown), BYTES_ARGS(key));
	}
	if (v == NULL)
		return missing_path(op, p);
	*ret = *v;
	if (parent->type == VALUE_OBJECT)
		value_remove_key(parent, p->parts[p->count - 1]);
	else if (read_index(p->parts[p->count - 1], parent->len, false, &index))
		value_remove_at(parent, index);
	return NULL;
}

/* Succeeds if the member does not exist, but its parent must (evanphx/json-patch v4 as used by
 * Kubernetes, unlike RFC 6902). */
static bool is_member(struct value *document, const struct pointer *p)
{
	struct value *parent = p->count == 0 ? NULL : walk_path(document, p, p->count - 1);

	return parent != NULL && parent->type == VALUE_OBJECT;
}

static struct err *replace_value(struct arena *a, struct value *document, const struct pointer *p,
				 struct value v)
{
	struct value *old = walk_path(document, p, p->count);

	TRY(check_depth(p, &v));
	if (old != NULL)
		*old = v;
	else if (is_member(document, p))
		value_set_key(a, walk_path(document, p, p->count - 1), p->parts[p->count - 1], v);
	else
		return missing_path("replace", p);
	return NULL;
}

static struct err *test_value(struct arena *a, struct value *document, const struct pointer *p,
			      const struct value *want)
{
	struct value *v = walk_path(document, p, p->count);
	bool nothing = want == NULL || want->type == VALUE_NULL;

	if (v == NULL && nothing)
		return NULL;
	if (v == NULL || !value_equal(a, v, want))
		return err_because(CAUSE(PatchTestFailed),
				   err_new(ERR_INVALID, "testing value %.*s failed: test failed",
					   BYTES_ARGS(p->text)));
	return NULL;
}

static bool is_prefix(const struct pointer *p, const struct pointer *of)
{
	if (p->count >= of->count)
		return false;
	for (size_t i = 0; i < p->count; i++)
		if (!bytes_eq(p->parts[i], of->parts[i]))
			return false;
	return true;
}

/* What the operations of a patch have cost so far. */
struct patch_cost {
	size_t copied_bytes; /* Copies share their strings, so the arena does not show them. */
	size_t passed;       /* Members and items that may have been compared or moved. */
};

/* About the length of its JSON. */
static size_t measure_value(const struct value *v)
{
	size_t bytes = 2 + value_bytes(v).len;

	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		bytes += measure_value(value_item(v, i));
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++)
		bytes += value_member_at(v, i)->key_len +
			 measure_value(&value_member_at(v, i)->value);
	return bytes;
}

static struct err *charge_copy(struct patch_cost *cost, const struct value *v)
{
	cost->copied_bytes += measure_value(v);
	if (cost->copied_bytes <= (size_t)LIMIT_PATCH_COPY_BYTES)
		return NULL;
	return err_new(ERR_INVALID,
		       "Unable to complete the copy, the accumulated size increase of copy is %zu, "
		       "exceeding the limit %lld",
		       cost->copied_bytes, (long long)LIMIT_PATCH_COPY_BYTES);
}

/* An insertion or removal moves the rest of its container, and an object then loses its index. */
static struct err *charge_path(struct patch_cost *cost, struct value *v, const struct pointer *p)
{
	for (size_t i = 0; i < p->count && v != NULL; i++) {
		cost->passed += value_count(v);
		v = step_into(v, p->parts[i]);
	}
	return cost->passed <= (size_t)LIMIT_PATCH_STEPS
		       ? NULL
		       : err_new(ERR_TOO_LARGE,
				 "the patch has too many operations on large lists or objects");
}

/* [fields: unchecked] */
static struct err *run_operation(struct arena *a, struct value *document,
				 const struct value *operation, struct patch_cost *cost)
{
	const struct value *op = value_get(operation, "op");
	const struct value *given = value_get(operation, "value");
	struct value v = given == NULL ? value_null() : value_copy(a, given);
	struct pointer path;
	struct pointer from;

	TRY(read_pointer(a, value_get(operation, "path"), &path));
	TRY(charge_path(cost, document, &path));
	if (value_is(op, "add"))
		return add_value(a, document, &path, v, "add");
	if (value_is(op, "remove"))
		return take_value(document, &path, "remove", &v);
	if (value_is(op, "replace"))
		return replace_value(a, document, &path, v);
	if (value_is(op, "test"))
		return test_value(a, document, &path, given);
	if (value_is(op, "move") || value_is(op, "copy")) {
		bool moves = value_is(op, "move");
		struct value *source;

		TRY(read_pointer(a, value_get(operation, "from"), &from));
		TRY(charge_path(cost, document, &from));
		if (moves && is_prefix(&from, &path))
			return err_new(
				ERR_INVALID,
				"move operation does not apply: cannot move a value into itself");
		source = walk_path(document, &from, from.count);
		if (source == NULL && moves)
			return take_value(document, &from, "move", &v);
		if (source == NULL && !is_member(document, &from))
			return missing_path("copy", &from);
		if (moves) {
			cost->passed += measure_value(source); /* For the check of its depth. */
			TRY(take_value(document, &from, "move", &v));
		} else if (source != NULL) {
			TRY(charge_copy(cost, source));
			v = value_copy(a, source);
		} else {
			v = value_null();
		}
		return add_value(a, document, &path, v, moves ? "move" : "copy");
	}
	return err_new(ERR_INVALID, "Unexpected kind: %s", value_cstr(a, op));
}

struct err *patch_json(struct arena *a, struct value *document, const struct value *patch)
{
	const size_t used_max = a->used + (size_t)LIMIT_PATCH_BYTES;
	struct patch_cost cost = { 0 };

	if (patch->type == VALUE_NULL)
		return NULL;
	if (patch->type != VALUE_LIST)
		return err_new(ERR_BAD_REQUEST,
			       "error decoding patch: json: cannot unmarshal %s into Go value of "
			       "type []handlers.jsonPatchOp",
			       go_json_word(patch));
	if (patch->len > (uint32_t)LIMIT_PATCH_OPERATIONS)
		return err_new(ERR_TOO_LARGE,
			       "The allowed maximum operations in a JSON patch is %d, got %u",
			       (int)LIMIT_PATCH_OPERATIONS, patch->len);
	for (uint32_t i = 0; i < value_item_count(patch); i++) {
		if (value_item(patch, i)->type != VALUE_OBJECT)
			return err_new(ERR_BAD_REQUEST,
				       "error decoding patch: json: cannot unmarshal %s into Go "
				       "value of type handlers.jsonPatchOp",
				       go_json_word(value_item(patch, i)));
		TRY(run_operation(a, document, value_item(patch, i), &cost));
		if (a->used > used_max)
			return err_new(ERR_TOO_LARGE, "the patch makes the document too large");
	}
	return NULL;
}
