/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts field sets from and to FieldsV1, and paths to the form of messages.
 *
 * FieldsV1 is an object. Its keys are path elements with a prefix (f: field, k: keys of a list
 * item, v: item of a set, i: index), its values their children, or {}. "." marks an element with
 * children as a member itself.
 */
#include "api/machinery/patch/field_set.h"
#include "api/machinery/codec/json.h"

static const char prefixes[] = "fkvi"; /* By enum path_kind. */

/* Strings as Go's %q, numbers and booleans unquoted. */
static void write_shown(const struct value *v, struct buf *out)
{
	struct bytes text = value_bytes(v);

	if (v->type != VALUE_STRING) {
		json_write(out, v);
		return;
	}
	buf_add_byte(out, '"');
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c == '"' || c == '\\')
			buf_printf(out, "\\%c", c);
		else if (c == '\n' || c == '\t' || c == '\r')
			buf_add_str(out, c == '\n' ? "\\n" : c == '\t' ? "\\t" : "\\r");
		else if (c < 0x20 || c == 0x7f)
			buf_printf(out, "\\x%02x", c);
		else
			buf_add_byte(out, c);
	}
	buf_add_byte(out, '"');
}

void path_element_write(const struct path_element *e, struct buf *out)
{
	switch (e->kind) {
	case PATH_FIELD:
		buf_add_byte(out, '.');
		buf_add(out, value_chars(&e->value), e->value.len);
		break;
	case PATH_KEY:
		for (uint32_t i = 0; i < value_member_count(&e->value); i++) {
			const struct member *m = value_member_at(&e->value, i);

			buf_add_byte(out, i == 0 ? '[' : ',');
			buf_add(out, m->key, m->key_len);
			buf_add_byte(out, '=');
			write_shown(&m->value, out);
		}
		buf_add_byte(out, ']');
		break;
	case PATH_VALUE:
		buf_add_str(out, "[=");
		write_shown(&e->value, out);
		buf_add_byte(out, ']');
		break;
	case PATH_INDEX:
		buf_printf(out, "[%lld]", (long long)e->value.integer);
		break;
	}
}

size_t field_set_count(const struct field_set *s)
{
	size_t n = 0;

	for (uint32_t i = 0; s != NULL && i < s->count; i++)
		n += (size_t)s->items[i].member + field_set_count(s->items[i].below);
	return n;
}

struct listing {
	struct arena *arena;
	struct buf path;
	size_t count_max, bytes_max;
	struct field_paths *out;
};

static bool is_full(const struct listing *l)
{
	return l->out->count == l->count_max || l->out->bytes >= l->bytes_max;
}

static void list_paths(struct listing *l, const struct field_set *s)
{
	size_t len = l->path.len;

	for (uint32_t i = 0; i < s->count && !is_full(l); i++) {
		if (!s->items[i].member)
			continue;
		path_element_write(&s->items[i].element, &l->path);
		l->out->items[l->out->count++] = arena_text(l->arena, buf_bytes(&l->path));
		l->out->bytes += l->path.len;
		l->path.len = len;
	}
	for (uint32_t i = 0; i < s->count && !is_full(l); i++) {
		if (s->items[i].below == NULL)
			continue;
		path_element_write(&s->items[i].element, &l->path);
		list_paths(l, s->items[i].below);
		l->path.len = len;
	}
}

void field_set_paths(struct arena *a, const struct field_set *s, size_t count_max, size_t bytes_max,
		     struct field_paths *ret)
{
	struct listing l = { .arena = a,
			     .count_max = min(count_max, field_set_count(s)),
			     .bytes_max = bytes_max,
			     .out = ret };

	*ret = (struct field_paths){ .items = arena_alloc(a, l.count_max * sizeof(char *)) };
	if (s != NULL)
		list_paths(&l, s);
	buf_deinit(&l.path);
}

static void write_key(const struct path_element *e, struct buf *scratch, struct buf *out)
{
	struct bytes text = value_bytes(&e->value);
	size_t quote = out->len + 2;

	if (e->kind != PATH_FIELD) {
		scratch->len = 0;
		json_write(scratch, &e->value);
		text = buf_bytes(scratch);
	}
	buf_add_byte(out, '"');
	buf_add_byte(out, (uint8_t)prefixes[e->kind]);
	json_write_string(out, text);
	out->data[quote] = ':'; /* Turns "f"name" into "f:name". */
	buf_add_byte(out, ':');
}

static void write_level(const struct field_set *s, bool self, struct buf *scratch, struct buf *out)
{
	buf_add_byte(out, '{');
	if (self && s != NULL)
		buf_add_str(out, "\".\":{}");
	for (uint32_t i = 0; s != NULL && i < s->count; i++) {
		if (i > 0 || self)
			buf_add_byte(out, ',');
		write_key(&s->items[i].element, scratch, out);
		if (s->items[i].below != NULL) {
			write_level(s->items[i].below, s->items[i].member, scratch, out);
		} else {
			buf_add_byte(out, '{');
			buf_add_byte(out, '}');
		}
	}
	buf_add_byte(out, '}');
}

void field_set_write(const struct field_set *s, struct buf *out)
{
	scoped_buf scratch = { 0 };

	write_level(s, false, &scratch, out);
}

static struct err *bad_element(struct bytes key)
{
	return err_new(ERR_BAD_REQUEST, "\"%.*s\" is not a path element",
		       (int)min(key.len, (size_t)80), (const char *)key.data);
}

/* *ret_known: false for an unknown kind of element. */
static struct err *parse_element(struct arena *a, struct bytes key, struct path_element *ret,
				 bool *ret_known)
{
	const char *at = key.len < 2 ? NULL : memchr(prefixes, key.data[0], sizeof(prefixes) - 1);
	struct bytes text = BYTES(key.data + 2, key.len < 2 ? 0 : key.len - 2);
	struct path_element e;

	if (key.len < 2 || key.data[1] != ':')
		return bad_element(key);
	*ret_known = at != NULL;
	if (at == NULL)
		return NULL;
	e.kind = (enum path_kind)(at - prefixes);
	if (e.kind == PATH_FIELD) {
		*ret = path_field(BYTES(arena_dup(a, text.data, text.len), text.len));
		return NULL;
	}
	TRY(json_parse(a, text, &e.value));
	json_numbers(&e.value);
	if ((e.kind == PATH_KEY) != (e.value.type == VALUE_OBJECT) ||
	    (e.kind == PATH_INDEX && e.value.type != VALUE_INT))
		return bad_element(key);
	if (e.kind == PATH_KEY)
		value_sort(&e.value);
	*ret = e;
	return NULL;
}

/* Leaves the set unfinished: duplicates are merged from the top, so that each is copied once. */
static struct err *parse_level(struct arena *a, const struct value *v, struct field_set_item *ret)
{
	struct field_set *s;

	if (v->type != VALUE_OBJECT && v->type != VALUE_NULL)
		return err_new(ERR_BAD_REQUEST, "a set of fields must be an object");
	ret->member = value_count(v) == 0;
	ret->below = NULL;
	if (ret->member)
		return NULL;
	s = ARENA_NEW(a, struct field_set);
	field_set_reserve(a, s, v->len);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		struct bytes key = member_key(value_member_at(v, i));
		struct field_set_item item = { 0 };
		bool known = false;

		if (bytes_eq_str(key, ".")) {
			ret->member = true;
			continue;
		}
		TRY(parse_element(a, key, &item.element, &known));
		if (!known)
			continue;
		TRY(parse_level(a, &value_member_at(v, i)->value, &item));
		field_set_add(a, s, item);
	}
	ret->below = s->count == 0 ? NULL : s;
	return NULL;
}

struct err *field_set_read(struct arena *a, const struct value *v, const struct field_set **ret)
{
	struct field_set_item top = { 0 };
	struct value tree = *v;
	scoped_arena scratch = { 0 };

	TRY(value_expand(&scratch, &tree));
	TRY(parse_level(a, &tree, &top));
	*ret = top.below == NULL ? NULL
				 : field_set_finish(a, (struct field_set *)(uintptr_t)top.below);
	return NULL;
}

struct err *field_set_parse(struct arena *a, struct bytes json, const struct field_set **ret)
{
	const struct value v = value_raw(json);

	return field_set_read(a, &v, ret);
}
