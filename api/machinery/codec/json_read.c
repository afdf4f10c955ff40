/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: parses JSON to a tree with yyjson. Numbers are kept as text, because Kubernetes keeps it in
 * raw fields and quotes it in errors. yyjson's values are copied to struct value and freed; their
 * strings stay in a copy of the text in the arena.
 */
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <yyjson.h>

#include "api/machinery/codec/json.h"
#include "base/limits.h"

/* yyjson's values for a longer text are on the heap: in the arena they would double the tree. */
#define IN_ARENA_BYTES_MAX 4096

static void *alc_malloc(void *ctx, size_t size)
{
	return arena_alloc(ctx, size);
}

static void *alc_realloc(void *ctx, void *p, size_t old_size, size_t size)
{
	void *q = arena_alloc(ctx, size);

	memcpy(q, p, min(old_size, size));
	return q;
}

static void alc_free(void *ctx, void *p)
{
}

/* Rejects numbers that overflow a double: no kind and no expression could use them. */
static struct err *read_number(const char *text, size_t len, struct value *ret)
{
	char copy[512];

	*ret = (struct value){ .type = VALUE_NUMBER, .len = (uint32_t)len, .text = text };
	if (len < 300 && memchr(text, 'e', len) == NULL && memchr(text, 'E', len) == NULL)
		return NULL;
	snprintf(copy, sizeof(copy), "%.*s", (int)min(len, sizeof(copy) - 1), text);
	if (isfinite(strtod(copy, NULL)))
		return NULL;
	return err_new(ERR_BAD_REQUEST,
		       "json: cannot unmarshal number %.*s into Go value of type float64", (int)len,
		       text);
}

static struct err *convert_value(struct arena *a, yyjson_val *from, int depth, struct value *ret)
{
	struct value out = { 0 };

	switch (yyjson_get_type(from)) {
	case YYJSON_TYPE_BOOL:
		out = value_bool(yyjson_get_bool(from));
		break;
	case YYJSON_TYPE_RAW:
		TRY(read_number(yyjson_get_raw(from), yyjson_get_len(from), &out));
		break;
	case YYJSON_TYPE_STR:
		out = value_text(BYTES(yyjson_get_str(from), yyjson_get_len(from)));
		break;
	case YYJSON_TYPE_ARR: {
		yyjson_arr_iter iter;
		yyjson_val *item;

		if (depth == 0)
			return err_new(ERR_BAD_REQUEST, "exceeded max depth");
		out = value_list();
		value_reserve(a, &out, yyjson_arr_size(from));
		yyjson_arr_iter_init(from, &iter);
		while ((item = yyjson_arr_iter_next(&iter)) != NULL)
			TRY(convert_value(a, item, depth - 1, &out.items[out.len++]));
		break;
	}
	case YYJSON_TYPE_OBJ: {
		yyjson_obj_iter iter;
		yyjson_val *key;

		if (depth == 0)
			return err_new(ERR_BAD_REQUEST, "exceeded max depth");
		out = value_object();
		value_reserve(a, &out, yyjson_obj_size(from));
		yyjson_obj_iter_init(from, &iter);
		while ((key = yyjson_obj_iter_next(&iter)) != NULL) {
			struct value v;

			TRY(convert_value(a, yyjson_obj_iter_get_val(key), depth - 1, &v));
			value_add_member(a, &out, BYTES(yyjson_get_str(key), yyjson_get_len(key)),
					 SLOT_NONE, v);
		}
		break;
	}
	default:
		break;
	}
	*ret = out;
	return NULL;
}

struct err *json_parse(struct arena *a, struct bytes text, struct value *ret)
{
	const yyjson_alc alc = {
		.malloc = alc_malloc, .realloc = alc_realloc, .free = alc_free, .ctx = a
	};
	char *copy = arena_alloc(a, text.len + YYJSON_PADDING_SIZE);
	struct value out;
	yyjson_doc *doc;
	struct err *e;

	if (text.len > 0)
		memcpy(copy, text.data, text.len);
	memset(copy + text.len, 0, YYJSON_PADDING_SIZE);
	doc = yyjson_read_opts(copy, text.len, YYJSON_READ_NUMBER_AS_RAW | YYJSON_READ_INSITU,
			       text.len <= IN_ARENA_BYTES_MAX ? &alc : NULL, NULL);
	if (doc == NULL)
		return json_syntax_error(text);
	e = convert_value(a, yyjson_doc_get_root(doc), (int)LIMIT_JSON_DEPTH, &out);
	yyjson_doc_free(doc);
	if (e == NULL)
		*ret = out;
	return e;
}

size_t json_count_values(struct bytes text)
{
	size_t count = 1;
	bool opened = false;

	/* Each further value follows a comma or is the first of its list or object. */
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c <= ' ')
			continue;
		count += c == ',' || (opened && c != ']' && c != '}');
		opened = c == '[' || c == '{';
		if (c != '"')
			continue;
		for (i++; i < text.len && text.data[i] != '"'; i++)
			i += text.data[i] == '\\';
	}
	return count;
}

struct err *json_check_values(struct bytes text)
{
	return text.len <= (size_t)LIMIT_OBJECT_VALUES ? NULL
						       : value_check_count(json_count_values(text));
}

struct value json_number(struct bytes text)
{
	char copy[512];
	char *end;
	long long n;

	/* Longer numbers do not fit an integer, and the rest does not change the double. */
	snprintf(copy, sizeof(copy), "%.*s", (int)min(text.len, sizeof(copy) - 1),
		 (const char *)text.data);
	if (strpbrk(copy, ".eE") == NULL) {
		errno = 0;
		n = strtoll(copy, &end, 10);
		if (errno == 0 && *end == '\0')
			return value_int(n);
	}
	return value_double(strtod(copy, NULL));
}

void json_numbers(struct value *v)
{
	if (v->type == VALUE_NUMBER)
		*v = json_number(value_bytes(v));
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		json_numbers(&v->items[i]);
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++)
		json_numbers(&v->members[i].value);
}
