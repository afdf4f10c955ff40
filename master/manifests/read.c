/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the objects of a manifest, as kubectl does: YAML with several documents, or JSON values one after
 * the other; lists count as their items; empty documents are ignored.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/helm_chart.h"
#include "base/array.h"
#include "base/limits.h"
#include "master/manifests/manifest.h"

struct reading {
	struct arena *arena;
	struct manifest_object *objects;
	size_t count, cap;
};

/* ---- documents ---- */

/* The length of the JSON value at the beginning of the text, or all of it if the value has no end. */
static size_t measure_json(struct bytes text)
{
	bool string = false;
	size_t depth = 0;

	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (string) {
			i += c == '\\';
			string = c != '"';
		} else if (c == '"') {
			string = true;
		} else if (c == '{' || c == '[') {
			depth++;
		} else if ((c == '}' || c == ']') && depth > 0 && --depth == 0) {
			return i + 1;
		}
	}
	return text.len;
}

static struct err *read_json_values(struct arena *a, struct bytes text, struct value *ret)
{
	struct value list = value_list(), v;

	while (text.len > 0) {
		size_t len = measure_json(text);

		TRY(json_parse(a, BYTES(text.data, len), &v));
		value_append(a, &list, v);
		text = bytes_trim(BYTES(text.data + len, text.len - len), " \t\r\n");
	}
	*ret = list;
	return NULL;
}

/* `cat` of files that were saved with a byte order mark leaves one at the beginning of each. */
static struct bytes drop_marks(struct arena *a, struct bytes text)
{
	const struct bytes mark = BYTES_STR("\xef\xbb\xbf");
	uint8_t *plain;
	size_t len = 0;

	if (text.len == 0 || memmem(text.data, text.len, mark.data, mark.len) == NULL)
		return text;
	plain = arena_alloc(a, text.len);
	for (size_t i = 0; i < text.len; i++) {
		if ((i == 0 || text.data[i - 1] == '\n') &&
		    bytes_has_prefix(BYTES(text.data + i, text.len - i), mark))
			i += mark.len - 1;
		else
			plain[len++] = text.data[i];
	}
	return BYTES(plain, len);
}

/*
 * The line of the first comment of JavaScript in what is otherwise JSON; 0 = none. YAML would take it for a
 * part of the next key.
 */
static size_t find_comment(struct bytes text)
{
	bool string = false;
	size_t line = 1;

	for (size_t i = 0; i + 1 < text.len; i++) {
		uint8_t c = text.data[i];

		line += c == '\n';
		if (string) {
			i += c == '\\';
			string = c != '"';
		} else if (c == '"') {
			string = true;
		} else if (c == '/' && (text.data[i + 1] == '/' || text.data[i + 1] == '*')) {
			return line;
		} else if (strchr("{}[]:,+-.0123456789E truefalsn\t\r\n", c) == NULL) {
			return 0;
		}
	}
	return 0;
}

static struct err *read_documents(struct arena *a, struct bytes text, struct value *ret)
{
	struct bytes plain = drop_marks(a, text), json = bytes_trim(plain, " \t\r\n");
	bool braced = json.len > 0 && json.data[0] == '{';

	if (braced) {
		struct err *e = read_json_values(a, json, ret);

		if (e == NULL)
			return NULL;
		err_free(e); /* YAML may begin with a brace, too. */
	}
	if ((braced || bytes_has_prefix(json, BYTES_STR("/"))) && find_comment(plain) != 0)
		return err_new(ERR_BAD_REQUEST, "line %zu: JSON has no comments",
			       find_comment(plain));
	return yaml_parse_all(a, plain, ret);
}

/* ---- objects ---- */

static struct err *add_object(struct reading *r, const struct value *v, const char *api_version,
			      const char *kind);

/* Objects of a typed list, such as a ConfigMapList, need not name their kind. */
static struct err *add_items(struct reading *r, const struct value *items, const char *api_version,
			     const char *list_kind)
{
	const char *kind =
		strcmp(list_kind, "List") == 0
			? ""
			: arena_strndup(r->arena, list_kind, strlen(list_kind) - strlen("List"));

	if (items->type != VALUE_LIST && items->type != VALUE_NULL)
		return err_new(ERR_BAD_REQUEST, "items is not a list");
	for (size_t i = 0; i < value_item_count(items); i++)
		TRY(err_wrap(
			add_object(r, value_at(items, i), kind[0] != '\0' ? api_version : "", kind),
			"item %zu", i + 1));
	return NULL;
}

static const char *read_text(struct arena *a, const struct value *object, const char *key,
			     const char *otherwise)
{
	const char *text = value_get_cstr(a, object, key);

	return text[0] != '\0' ? text : otherwise;
}

static bool is_set(const struct value *v)
{
	return v->type != VALUE_NULL;
}

/* k3s ignores a key without a value, which server-side apply refuses. In `values`, null has a meaning. */
static void remove_chart_nulls(struct value *v, bool is_spec)
{
	if (v != NULL && v->type == VALUE_LIST) {
		for (size_t i = 0; i < v->len; i++)
			remove_chart_nulls(value_at(v, i), false);
	}
	if (v == NULL || v->type != VALUE_OBJECT)
		return;
	for (size_t i = 0; i < v->len; i++) {
		struct member *m = value_member_at(v, i);

		if (!is_spec || !bytes_eq_str(member_key(m), "values"))
			remove_chart_nulls(&m->value, false);
	}
	value_filter(v, is_set);
}

/* An exported object has these from another object or time, and an apply would refuse them. */
static void remove_exported_fields(struct value *meta)
{
	value_remove(meta, "uid");
	value_remove(meta, "resourceVersion");
	value_remove(meta, "managedFields");
}

static void encode_object(struct reading *r, const struct value *v, struct manifest_object *o)
{
	struct value named = value_copy(r->arena, v);
	scoped_buf json = { 0 };

	value_set_str(r->arena, &named, "apiVersion", o->api_version);
	value_set_str(r->arena, &named, "kind", o->kind);
	remove_exported_fields(value_get(&named, "metadata"));
	if (strcmp(o->api_version, HELM_GROUP "/v1") == 0)
		remove_chart_nulls(value_get(&named, "spec"), true);
	o->content = loss_content_of_object(&named);
	json_write(&json, &named);
	o->json = BYTES(arena_dup(r->arena, json.data, json.len), json.len);
}

bool manifest_is_marked_to_stay(const struct value *object)
{
	return value_is(metadata_annotation(object, "helm.sh/resource-policy"), "keep");
}

static size_t count_key(const struct value *object, const char *key)
{
	size_t n = 0;

	for (size_t i = 0; i < value_member_count(object); i++)
		n += bytes_eq_str(member_key(value_member_at(object, i)), key);
	return n;
}

static struct err *add_object(struct reading *r, const struct value *v, const char *api_version,
			      const char *kind)
{
	const struct value *items = value_get(v, "items"), *meta = value_get(v, "metadata");
	struct manifest_object o = { 0 };
	size_t len;

	if (v->type == VALUE_NULL)
		return NULL;
	if (v->type != VALUE_OBJECT)
		return err_new(ERR_BAD_REQUEST, "is not an object");
	if (count_key(v, "kind") > 1 || count_key(v, "metadata") > 1)
		return err_new(ERR_BAD_REQUEST,
			       "has kind or metadata twice: a line \"---\" must separate objects");
	if (count_key(v, "items") > 1)
		return err_new(ERR_BAD_REQUEST, "has items twice");
	o.api_version = read_text(r->arena, v, "apiVersion", api_version);
	o.kind = read_text(r->arena, v, "kind", kind);
	if (o.api_version[0] == '\0' || o.kind[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "%s is missing",
			       o.kind[0] == '\0' ? "kind" : "apiVersion");
	len = strlen(o.kind);
	if (len >= 4 && strcmp(o.kind + len - 4, "List") == 0 && items != NULL)
		return add_items(r, items, o.api_version, o.kind);
	o.name = value_get_cstr(r->arena, meta, "name");
	o.ns = value_get_cstr(r->arena, meta, "namespace");
	o.kept = manifest_is_marked_to_stay(v);
	if (o.name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "%s: metadata.name is missing", o.kind);
	if (r->count == (size_t)LIMIT_MANIFEST_OBJECTS)
		return err_new(ERR_TOO_LARGE, "more than %d objects in one file",
			       (int)LIMIT_MANIFEST_OBJECTS);
	encode_object(r, v, &o);
	ARENA_GROW(r->arena, r->objects, r->count, r->cap);
	r->objects[r->count++] = o;
	return NULL;
}

/* What others need: kinds and namespaces. */
static bool is_foundation(const struct manifest_object *o)
{
	return strcmp(o->kind, "CustomResourceDefinition") == 0 ||
	       (strcmp(o->kind, "Namespace") == 0 && strcmp(o->api_version, "v1") == 0);
}

static void order_objects(struct reading *r)
{
	struct manifest_object *sorted = arena_alloc(r->arena, (r->count + 1) * sizeof(*sorted));
	size_t n = 0;

	for (int pass = 0; pass < 2; pass++) {
		for (size_t i = 0; i < r->count; i++) {
			if (is_foundation(&r->objects[i]) == (pass == 0))
				sorted[n++] = r->objects[i];
		}
	}
	r->objects = sorted;
}

struct err *manifest_read(struct arena *a, struct bytes text, struct manifest_object **ret,
			  size_t *ret_count)
{
	struct reading r = { .arena = a };
	struct value documents;

	TRY(read_documents(a, text, &documents));
	for (size_t i = 0; i < value_count(&documents); i++)
		TRY(err_wrap(add_object(&r, value_at(&documents, i), "", ""), "document %zu",
			     i + 1));
	order_objects(&r);
	*ret = r.objects;
	*ret_count = r.count;
	return NULL;
}

struct err *manifest_read_archive(struct arena *a, const char *path, struct bytes archive,
				  struct manifest_object **ret, size_t *ret_count)
{
	struct value secret = value_object(), *meta = value_need_object(a, &secret, "metadata");
	struct reading r = { .arena = a };

	if (archive.len > HELM_SECRET_BYTES_MAX)
		return err_new(ERR_TOO_LARGE,
			       "the chart has more than %d bytes; put it into a repository",
			       HELM_SECRET_BYTES_MAX);
	value_set_str(a, meta, "namespace", HELM_JOB_NAMESPACE);
	value_set_str(a, meta, "name", helm_static_secret(a, path));
	value_set_str(a, value_need_object(a, meta, "annotations"), "tripod.io/file", path);
	value_set_str(a, &secret, "type", HELM_STATIC_TYPE);
	value_set(a, value_need_object(a, &secret, "data"), HELM_STATIC_KEY, value_text(archive))
		->type = VALUE_BYTES;
	TRY(add_object(&r, &secret, "v1", "Secret"));
	*ret = r.objects;
	*ret_count = r.count;
	return NULL;
}
