/* SPDX-License-Identifier: Apache-2.0 */
/* step: building blocks of validation (rules.h): errors, and checks that many kinds share. */
#include "api/server/strategy/rules.h"

#include "api/server/strategy/semantic.h"

/*
 * ---- errors ----
 *
 * Errors beyond the limit are neither kept nor formatted: a client controls how many there are and
 * how long their values would be.
 */

/* Formats the detail, which may be "". */
#define DETAIL(e, fmt, ret)                                                                        \
	do {                                                                                       \
		va_list args_;                                                                     \
		struct err *text_;                                                                 \
		va_start(args_, fmt);                                                              \
		text_ = err_newv(ERR_INVALID, fmt, args_);                                         \
		va_end(args_);                                                                     \
		(ret) = arena_strdup((e)->arena, text_->message);                                  \
		err_free(text_);                                                                   \
	} while (0)

void bad_required(struct field_errors *e, const struct field_path *p, const char *detail)
{
	if (field_errors_full(e))
		return;
	field_required(e, field_path_text(e->arena, p), detail);
}

void bad_value(struct field_errors *e, const struct field_path *p, const struct value *value,
	       const char *fmt, ...)
{
	const char *detail;

	if (field_errors_full(e))
		return;
	DETAIL(e, fmt, detail);
	field_invalid(e, field_path_text(e->arena, p), value, "%s", detail);
}

void bad_text(struct field_errors *e, const struct field_path *p, struct bytes value,
	      const char *fmt, ...)
{
	const char *detail;

	if (field_errors_full(e))
		return;
	DETAIL(e, fmt, detail);
	field_invalid_text(e, field_path_text(e->arena, p), value, "%s", detail);
}

void bad_int(struct field_errors *e, const struct field_path *p, int64_t value, const char *fmt,
	     ...)
{
	const char *detail;

	if (field_errors_full(e))
		return;
	DETAIL(e, fmt, detail);
	field_invalid_int(e, field_path_text(e->arena, p), value, "%s", detail);
}

void bad_printed(struct field_errors *e, const struct field_path *p, const char *printed,
		 const char *detail)
{
	if (field_errors_full(e))
		return;
	field_error_add(e, FIELD_ERROR_INVALID, field_path_text(e->arena, p), printed, detail);
}

void bad_forbidden(struct field_errors *e, const struct field_path *p, const char *fmt, ...)
{
	const char *detail;

	if (field_errors_full(e))
		return;
	DETAIL(e, fmt, detail);
	field_forbidden(e, field_path_text(e->arena, p), "%s", detail);
}

/* Prints as field.Error does: strings quoted, objects as JSON. */
static const char *print_value(struct arena *a, const struct value *v)
{
	struct field_errors one = { .arena = a };

	field_invalid(&one, "", v, "%s", "");
	return one.items[0].value;
}

void bad_unsupported(struct field_errors *e, const struct field_path *p, const struct value *value,
		     const char *const *supported)
{
	const char *path;

	if (field_errors_full(e))
		return;
	path = field_path_text(e->arena, p);
	if (value == NULL || value->type == VALUE_STRING) {
		field_not_supported(e, path, value_bytes(value), supported);
		return;
	}
	field_not_supported(e, path, BYTES("", 0), supported);
	e->items[e->count - 1].value = print_value(e->arena, value);
}

void bad_duplicate(struct field_errors *e, const struct field_path *p, const struct value *value)
{
	if (field_errors_full(e))
		return;
	field_duplicate(e, field_path_text(e->arena, p), value);
}

void bad_not_found(struct field_errors *e, const struct field_path *p, const struct value *value)
{
	const struct value empty = value_str("");

	if (field_errors_full(e))
		return;
	field_not_found(e, field_path_text(e->arena, p), value == NULL ? &empty : value);
}

void bad_too_long(struct field_errors *e, const struct field_path *p, size_t max)
{
	if (field_errors_full(e))
		return;
	field_too_long(e, field_path_text(e->arena, p), max);
}

void bad_too_many(struct field_errors *e, const struct field_path *p, size_t count, size_t max)
{
	if (field_errors_full(e))
		return;
	field_too_many(e, field_path_text(e->arena, p), count, max);
}

static struct value convert_for_message(struct arena *a, enum k8s_message type, bool internal,
					const struct value *v)
{
	struct type t = type_builtin(type);

	return internal ? semantic_internal(a, t, v) : semantic_json(a, t, v);
}

void bad_object(struct field_errors *e, const struct field_path *p, enum k8s_message type,
		bool internal, const struct value *v, const char *detail)
{
	struct value json;

	if (field_errors_full(e))
		return;
	json = v == NULL ? value_null() : convert_for_message(e->arena, type, internal, v);
	bad_value(e, p, &json, "%s", detail);
}

/* ---- checks of a member ---- */

bool check_required(struct field_errors *e, const struct field_path *p, const struct value *v,
		    const char *name)
{
	if (!value_empty(value_get(v, name)))
		return true;
	bad_required(e, IN(p, name), "");
	return false;
}

void check_format(struct field_errors *e, const struct field_path *p, const struct value *v,
		  const char *name, enum format format)
{
	const struct value *text = value_get(v, name);

	if (!value_empty(text))
		check_text(e, IN(p, name), value_bytes(text), format);
}

void check_given(struct field_errors *e, const struct field_path *p, const struct value *v,
		 const char *name, enum format format)
{
	const struct value *text = value_get(v, name);

	if (text != NULL)
		check_text(e, IN(p, name), value_bytes(text), format);
}

void check_required_format(struct field_errors *e, const struct field_path *p,
			   const struct value *v, const char *name, enum format format)
{
	if (check_required(e, p, v, name))
		check_format(e, p, v, name, format);
}

void check_enum(struct field_errors *e, const struct field_path *p, const struct value *v,
		const char *name, const char *const *supported)
{
	const struct value *text = value_get(v, name);

	if (!value_empty(text) && !text_in(value_bytes(text), supported))
		bad_unsupported(e, IN(p, name), text, supported);
}

void check_given_enum(struct field_errors *e, const struct field_path *p, const struct value *v,
		      const char *name, const char *const *supported)
{
	const struct value *text = value_get(v, name);

	if (text != NULL && !text_in(value_bytes(text), supported))
		bad_unsupported(e, IN(p, name), text, supported);
}

void check_required_enum(struct field_errors *e, const struct field_path *p, const struct value *v,
			 const char *name, const char *const *supported)
{
	if (check_required(e, p, v, name))
		check_enum(e, p, v, name, supported);
}

void check_min(struct field_errors *e, const struct field_path *p, const struct value *v,
	       const char *name, int64_t min)
{
	const struct value *n = value_get(v, name);

	if (n != NULL && value_integer(n) < min)
		bad_int(e, IN(p, name), value_integer(n), "must be greater than or equal to %lld",
			(long long)min);
}

void check_not_negative(struct field_errors *e, const struct field_path *p, const struct value *v,
			const char *name)
{
	check_min(e, p, v, name, 0);
}

void check_range(struct field_errors *e, const struct field_path *p, const struct value *v,
		 const char *name, int64_t min, int64_t max)
{
	const struct value *n = value_get(v, name);

	if (n != NULL && (value_integer(n) < min || value_integer(n) > max))
		bad_int(e, IN(p, name), value_integer(n),
			"must be between %lld and %lld, inclusive", (long long)min, (long long)max);
}

void check_too_long(struct field_errors *e, const struct field_path *p, const struct value *v,
		    const char *name, size_t max)
{
	if (value_get_bytes(v, name).len > max)
		bad_too_long(e, IN(p, name), max);
}

void check_mode(struct field_errors *e, const struct field_path *p, const struct value *v,
		const char *name)
{
	const struct value *mode = value_get(v, name);

	if (mode != NULL && (value_integer(mode) < 0 || value_integer(mode) > 0777))
		bad_int(e, IN(p, name), value_integer(mode),
			"must be a number between 0 and 0777 (octal), both inclusive");
}

void check_forbidden(struct field_errors *e, const struct field_path *p, const struct value *v,
		     const char *name, const char *detail)
{
	if (value_get(v, name) != NULL)
		bad_forbidden(e, IN(p, name), "%s", detail);
}

/* ---- checks of a value ---- */

bool check_text(struct field_errors *e, const struct field_path *p, struct bytes text,
		enum format format)
{
	struct format_messages m;

	/* Thousands of fields can share one long text, as with matchLabelKeys. */
	if (field_errors_full(e))
		return false;
	format_check(e->arena, format, text, &m);
	for (size_t i = 0; i < m.count; i++)
		bad_text(e, p, text, "%s", m.items[i]);
	return m.count == 0;
}

void check_port_number(struct field_errors *e, const struct field_path *p, int64_t port)
{
	if (port < 1 || port > 65535)
		bad_int(e, p, port, "must be between 1 and 65535, inclusive");
}

void check_port(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	if (v != NULL && v->type == VALUE_STRING)
		check_text(e, p, value_bytes(v), FORMAT_PORT_NAME);
	else
		check_port_number(e, p, value_integer(v));
}

int64_t int_or_percent(const struct value *v, bool *ret_percent)
{
	struct bytes t = value_bytes(v);
	int64_t n = 0;

	*ret_percent = v != NULL && v->type == VALUE_STRING;
	if (!*ret_percent)
		return value_integer(v);
	for (size_t i = 0; i < t.len && t.data[i] >= '0' && t.data[i] <= '9' && n < INT32_MAX; i++)
		n = n * 10 + (t.data[i] - '0');
	return n;
}

void check_int_or_percent(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	if (v != NULL && v->type == VALUE_STRING)
		check_text(e, p, value_bytes(v), FORMAT_PERCENT);
	else if (value_integer(v) < 0)
		bad_int(e, p, value_integer(v), NOT_NEGATIVE);
}

void check_at_most_100_percent(struct field_errors *e, const struct field_path *p,
			       const struct value *v)
{
	bool percent;
	int64_t n = int_or_percent(v, &percent);

	if (percent && format_ok(FORMAT_PERCENT, value_bytes(v)) && n > 100)
		bad_value(e, p, v, "must not be greater than 100%%");
}

const struct value *text_or_empty(const struct value *v)
{
	static const struct value empty = VALUE_LITERAL("");

	return v == NULL ? &empty : v;
}

void check_immutable_text(struct field_errors *e, const struct field_path *p, const struct value *v,
			  const struct value *old)
{
	/* Stored objects have a 0 only where it differs from no number. */
	bool is_number =
		(v != NULL && v->type == VALUE_INT) || (old != NULL && old->type == VALUE_INT);

	if (!is_number && value_empty(v) && value_empty(old))
		return;
	if (v == NULL || old == NULL || !value_equal(e->arena, v, old))
		bad_value(e, p, v, IMMUTABLE);
}

void check_immutable_object(struct field_errors *e, const struct field_path *p,
			    enum k8s_message type, bool internal, const struct value *v,
			    const struct value *old)
{
	struct type t = type_builtin(type);
	bool list =
		(v != NULL && v->type == VALUE_LIST) || (old != NULL && old->type == VALUE_LIST);

	if (list ? !semantic_list_equal(t, v, old)
		 : (v == NULL) != (old == NULL) || !semantic_equal(t, v, old))
		bad_object(e, p, type, internal, v, IMMUTABLE);
}

/* ---- lists ---- */

bool text_in(struct bytes text, const char *const *list)
{
	for (; *list != NULL; list++) {
		if (bytes_eq_str(text, *list))
			return true;
	}
	return false;
}

struct value *list_find(const struct value *list, const char *key, struct bytes text)
{
	for (EACH(i, list)) {
		if (bytes_eq(value_get_bytes(value_at(list, i), key), text))
			return value_at(list, i);
	}
	return NULL;
}

struct bytes lower_case(struct arena *a, struct bytes text)
{
	char *copy = arena_dup(a, text.data, text.len); /* It may contain NUL. */

	for (size_t i = 0; i < text.len; i++) {
		if (copy[i] >= 'A' && copy[i] <= 'Z')
			copy[i] = (char)(copy[i] - 'A' + 'a');
	}
	return BYTES(copy, text.len);
}

/* ---- long lists ---- */

#define INDEXED_FROM 32 /* Shorter lists are searched linearly. */
#define INDEXES_KEPT 16 /* Number of cached indexes: rules alternate between a few lists. */

struct list_index {
	const struct value *items;
	uint32_t count;
	const char *key;
	struct value places; /* Text to the index of the first item with it. */
	struct list_index *next;
};

static struct list_index *make_index(struct arena *a, const struct value *list, const char *key)
{
	struct list_index *x = ARENA_NEW(a, struct list_index);

	*x = (struct list_index){
		.items = value_items(list), .count = list->len, .key = key, .places = value_object()
	};
	for (EACH(i, list)) {
		struct bytes text = value_get_bytes(value_at(list, i), key);

		if (value_get_key(&x->places, text) == NULL)
			value_add_member(a, &x->places, text, SLOT_NONE, value_int((int64_t)i));
	}
	return x;
}

/* Moves the index that is used to the front. */
static const struct list_index *index_of(struct field_errors *e, const struct value *list,
					 const char *key)
{
	struct list_index **link = &e->indexes, *x;

	for (int i = 0; i < INDEXES_KEPT && *link != NULL; i++, link = &(*link)->next) {
		x = *link;
		if (x->items != value_items(list) || x->count != list->len ||
		    strcmp(x->key, key) != 0)
			continue;
		*link = x->next;
		x->next = e->indexes;
		e->indexes = x;
		return x;
	}
	x = make_index(e->arena, list, key);
	x->next = e->indexes;
	e->indexes = x;
	return x;
}

struct value *list_seek(struct field_errors *e, const struct value *list, const char *key,
			struct bytes text)
{
	const struct value *place;

	if (value_count(list) < INDEXED_FROM)
		return list_find(list, key, text);
	/* [fields: unchecked] */
	place = value_get_key(&index_of(e, list, key)->places, text);
	return place == NULL ? NULL : value_at(list, (size_t)place->integer);
}

struct value text_set(struct arena *a, const struct value *list)
{
	struct value set = value_object();

	for (EACH(i, list))
		(void)text_once(a, &set, value_bytes(value_at(list, i)));
	return set;
}

bool text_once(struct arena *a, struct value *set, struct bytes text)
{
	if (value_get_key(set, text) != NULL)
		return false;
	value_add_member(a, set, text, SLOT_NONE, value_bool(true));
	return true;
}

bool text_is_blank(struct bytes text)
{
	return bytes_trim(text, WHITE_SPACE).len == 0;
}

bool text_ends_with(struct bytes text, const char *end)
{
	size_t n = strlen(end);

	return text.len >= n && memcmp(text.data + text.len - n, end, n) == 0;
}

bool is_same_reference(const struct value *a, const struct value *b)
{
	return value_same_text(a, b, "apiGroup") && value_same_text(a, b, "kind") &&
	       value_same_text(a, b, "name");
}
