/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compiles a version of a CustomResourceDefinition to a struct custom: names, verbs,
 * subresources, columns and schema tables. The definition was validated when it was stored and is
 * not checked again. Parts that are invalid nevertheless are ignored, so that every stored
 * definition results in a kind.
 */
#include <ctype.h>
#include <stdio.h>

#include "api/machinery/custom/custom_rules.h"
#include "api/machinery/custom/custom_tables.h"
#include "api/machinery/custom/json_path.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/map.h"

struct custom *custom_ref(struct custom *c)
{
	__atomic_add_fetch(&c->refs, 1, __ATOMIC_RELAXED);
	return c;
}

void custom_unref(struct custom *c)
{
	if (c == NULL || __atomic_sub_fetch(&c->refs, 1, __ATOMIC_ACQ_REL) != 0)
		return;
	structural_set_deinit(&c->set);
	arena_deinit(&c->arena);
	free(c);
}

/* ---- sort order of versions ---- */

uint16_t custom_version_priority(const char *version)
{
	unsigned major = 0, minor = 0;
	char stage[6] = "", end = 0;
	int n = version[0] == 'v' && isdigit((unsigned char)version[1])
			? sscanf(version, "v%4u%5[a-z]%4u%c", &major, stage, &minor, &end)
			: 0;

	if (n == 1 && strspn(version + 1, "0123456789") == strlen(version + 1))
		return (uint16_t)(40000 + min(major, 9999u));
	if (n != 3 || minor > 99)
		return 0;
	if (strcmp(stage, "beta") == 0)
		return (uint16_t)(20000 + min(major, 99u) * 100 + minor);
	return strcmp(stage, "alpha") == 0 ? (uint16_t)(10000 + min(major, 99u) * 100 + minor) : 0;
}

/* "example.com" -> "com.example", as in OpenAPI names. */
static void write_reversed(const char *group, struct buf *out)
{
	const char *end = group + strlen(group);

	for (const char *at = end; at > group;) {
		const char *start = at;

		while (start > group && start[-1] != '.')
			start--;
		if (at != end)
			buf_add_byte(out, '.');
		buf_add(out, start, (size_t)(at - start));
		at = start > group ? start - 1 : start;
	}
}

static void add_package(struct custom *c, struct tables *t, const char *group, const char *version)
{
	struct schema_package *p = ARENA_NEW(&c->arena, struct schema_package);
	scoped_buf name = { 0 };

	write_reversed(group, &name);
	buf_printf(&name, ".%s", version);
	buf_add_byte(&name, 0);
	*p = (struct schema_package){ .package = tables_string(t, (const char *)name.data),
				      .group = tables_string(t, group),
				      .version = tables_string(t, version),
				      .order = CUSTOM_ORDER,
				      .group_priority = 1000,
				      .version_priority = custom_version_priority(version) };
	c->schema.packages = p;
	c->schema.package_count = 1;
}

/* ---- columns ---- */

static enum column_type column_type(const struct value *type)
{
	static const char *const names[] = { "string", "integer", "boolean", "date", "number" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (value_is(type, names[i]))
			return (enum column_type)i;
	}
	return COLUMN_STRING;
}

static void add_column(struct custom *c, struct tables *t, size_t i, const struct value *v)
{
	struct arena *a = &c->arena;
	const char *path = value_get_cstr(a, v, "jsonPath");
	const struct value *description = value_get(v, "description");

	c->columns[i] = (struct custom_column){
		.path = json_path_new(a, path),
		.type = value_get_cstr(a, v, "type"),
		.description =
			value_empty(description)
				? arena_printf(a,
					       "Custom resource definition column (in JSONPath "
					       "format): %s",
					       path)
				: value_cstr(a, description),
	};
	tables_add_column(t,
			  &(struct schema_column){
				  .name = tables_string(t, value_get_cstr(a, v, "name")),
				  .format = tables_string(t, value_get_cstr(a, v, "format")),
				  .type = (uint8_t)column_type(value_get(v, "type")),
				  .priority = (uint8_t)value_integer(value_get(v, "priority")) });
}

static size_t add_columns(struct custom *c, struct tables *t, const struct value *list)
{
	size_t n = min(value_count(list), (size_t)UINT16_MAX - 1);
	struct value age = value_object();
	struct arena *a = &c->arena;

	tables_add_column(t,
			  &(struct schema_column){ .name = tables_string(t, "Name"),
						   .format = tables_string(t, "name"),
						   .cell = tables_string(t, "{metadata.name}") });
	c->columns = arena_zalloc(a, (n + 1) * sizeof(*c->columns));
	for (size_t i = 0; i < n; i++)
		add_column(c, t, i, value_at(list, i));
	if (n > 0)
		return n + 1;
	value_set_str(a, &age, "name", "Age");
	value_set_str(a, &age, "type", "date");
	value_set_str(a, &age, "jsonPath", ".metadata.creationTimestamp");
	value_set_str(a, &age, "description", "When the object was created.");
	add_column(c, t, 0, &age);
	return 2;
}

/* ---- the resource ---- */

static void add_kind(struct custom *c, struct tables *t, const struct value *definition,
		     const struct value *version, const struct value *names)
{
	const unsigned read = 1u << VERB_GET | 1u << VERB_LIST | 1u << VERB_WATCH |
			      1u << VERB_DELETE | 1u << VERB_DELETECOLLECTION;
	const unsigned write = 1u << VERB_CREATE | 1u << VERB_PATCH | 1u << VERB_UPDATE;
	const struct value *subs = value_get(version, "subresources"),
			   *scale = value_get(subs, "scale"), *spec = value_get(definition, "spec");
	struct schema_kind *k = ARENA_NEW(&c->arena, struct schema_kind);
	struct arena *a = &c->arena;
	bool status = value_get(subs, "status") != NULL;

	*k = (struct schema_kind){
		.flags = (uint16_t)(KIND_CUSTOM | KIND_STORAGE_JSON | KIND_GENERATION |
				    (value_is(value_get(spec, "scope"), "Namespaced")
					     ? KIND_NAMESPACED
					     : 0) |
				    (status ? KIND_STATUS | KIND_STATUS_RESET | KIND_STATUS_KEPT
					    : 0) |
				    (scale != NULL ? KIND_SCALE : 0)),
		.verbs = (uint16_t)(read | (c->terminating ? 0 : write)),
		.plural = tables_string(t, value_get_cstr(a, names, "plural")),
		.singular = tables_string(t, value_get_cstr(a, names, "singular")),
		.shorts = tables_list(t, value_get(names, "shortNames")),
		.categories = tables_list(t, value_get(names, "categories")),
		.prefix =
			tables_string(t, arena_printf(a, "%s/%s", value_get_cstr(a, spec, "group"),
						      value_get_cstr(a, names, "plural"))),
		.storage_version = tables_string(t, c->api_version),
		.scale_replicas = tables_string(t, value_get_cstr(a, scale, "specReplicasPath")),
		.scale_ready = tables_string(t, value_get_cstr(a, scale, "statusReplicasPath")),
		.scale_selector = tables_string(t, value_get_cstr(a, scale, "labelSelectorPath")),
		.column_count =
			(uint16_t)add_columns(c, t, value_get(version, "additionalPrinterColumns")),
	};
	c->schema.kinds = k;
	c->schema.kind_count = 1;
}

static const char *deprecation_warning(struct custom *c, const struct value *spec,
				       const struct value *version, const char *kind)
{
	const struct value *text = value_get(version, "deprecationWarning"),
			   *versions = value_get(spec, "versions");
	const char *group = value_get_cstr(&c->arena, spec, "group"), *best = NULL;
	uint16_t own = custom_version_priority(value_get_cstr(&c->arena, version, "name"));

	if (!value_true(value_get(version, "deprecated")))
		return NULL;
	if (text != NULL)
		return value_cstr(&c->arena, text);
	VALUE_FOR(v, versions) {
		const char *name = value_get_cstr(&c->arena, v, "name");

		if (value_true(value_get(v, "served")) && !value_true(value_get(v, "deprecated")) &&
		    custom_version_priority(name) > own &&
		    (best == NULL || custom_version_priority(name) > custom_version_priority(best)))
			best = name;
	}
	if (best == NULL)
		return arena_printf(&c->arena, "%s %s is deprecated", c->api_version, kind);
	return arena_printf(&c->arena, "%s %s is deprecated; use %s/%s %s", c->api_version, kind,
			    group, best, kind);
}

static void add_selectable(struct custom *c, const struct value *list)
{
	const char **names = arena_zalloc(&c->arena, (value_count(list) + 1) * sizeof(*names));

	c->selectable = names;
	for (size_t i = 0; i < value_count(list); i++) {
		const char *path = value_get_cstr(&c->arena, value_at(list, i), "jsonPath");

		names[i] = path[0] == '.' ? path + 1 : path;
	}
}

static const struct value *find_version(const struct value *versions, const char *name)
{
	for (size_t i = 0; i < value_count(versions); i++) {
		if (value_is(value_get(value_at(versions, i), "name"), name))
			return value_at(versions, i);
	}
	return NULL;
}

static const struct value *storage_version(const struct value *versions)
{
	VALUE_FOR(version, versions) {
		if (value_true(value_get(version, "storage")))
			return value_get(version, "name");
	}
	return NULL;
}

static const struct value *schema_of(const struct value *version)
{
	return value_path(version, "schema.openAPIV3Schema");
}

static bool is_stored_version(const struct value *definition, const struct value *version)
{
	return value_list_has(value_path(definition, "status.storedVersions"),
			      value_get_bytes(version, "name")) ||
	       value_true(value_get(version, "storage"));
}

/* Other versions in which objects may be stored. Most have the same schema. */
static struct err *add_stored_versions(struct custom *c, const struct value *definition,
				       const struct value *own)
{
	const struct value *versions = value_path(definition, "spec.versions");
	struct structural_set set = { .arena = &c->arena, .shape_only = true };
	struct custom_stored *list =
		arena_alloc(&c->arena, (value_count(versions) + 1) * sizeof(*list));
	scoped_arena scratch = { 0 };

	c->stored = list;
	VALUE_FOR(version, versions) {
		const struct value *schema = schema_of(version), *own_schema = schema_of(own);
		struct custom_stored *s = &list[c->stored_count];

		if (version == own || !is_stored_version(definition, version) ||
		    (schema != NULL && own_schema != NULL &&
		     value_equal(&scratch, schema, own_schema)))
			continue;
		s->version = value_get_cstr(&c->arena, version, "name");
		set.nodes = 0;
		TRY(structural_new(&set, schema, &s->root));
		c->stored_count++;
	}
	return NULL;
}

struct value custom_definition_schema(struct arena *a, const struct value *definition,
				      const char *version)
{
	const struct type props = type_builtin(K8S_APIEXTENSIONS_V1_JSON_SCHEMA_PROPS);
	const struct value *schema =
		schema_of(find_version(value_path(definition, "spec.versions"), version));
	struct value copy;
	struct err *e;

	if (schema == NULL)
		return value_null();
	copy = value_copy(a, schema);
	e = codec_json_form(a, props, &copy);
	if (e != NULL)
		copy = value_null();
	err_free(e);
	return copy;
}

/* A hash of the definition without its conditions, which change often. */
static uint64_t hash_definition(const struct value *definition)
{
	static const char *const parts[] = { "spec", "status.acceptedNames" };
	scoped_buf text = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
		const struct value *v = value_path(definition, parts[i]);

		if (v != NULL)
			json_write(&text, v);
	}
	return hash_bytes(buf_bytes(&text));
}

static struct err *fill_custom(struct custom *c, const struct value *definition, const char *name,
			       enum custom_part part)
{
	const struct value *spec = value_get(definition, "spec"),
			   *versions = value_get(spec, "versions"),
			   *names = value_path(definition, "status.acceptedNames"),
			   *webhook = value_path(spec, "conversion.webhook"),
			   *version = find_version(versions, name);
	struct arena *a = &c->arena;
	const char *group = value_get_cstr(a, spec, "group"),
		   *kind = value_get_cstr(a, names, "kind");
	struct tables t;

	c->terminating = metadata_is_deleting(definition);
	/* The garbage collector needs a version to delete the last objects. */
	c->is_served = value_true(value_get(version, "served")) ||
		       (c->terminating && value_true(value_get(version, "storage")));
	if (version == NULL || (part == CUSTOM_HEAD && !c->is_served))
		return err_new(ERR_NOT_FOUND, "version %s is not served", name);
	c->api_version = arena_printf(a, "%s/%s", group, name);
	c->storage_version = value_cstr(a, storage_version(versions));
	if (value_is(value_path(spec, "conversion.strategy"), "Webhook") && webhook != NULL)
		c->webhook = value_copy_deep(a, webhook);
	c->list_kind = value_get_cstr(a, names, "listKind");
	c->warning = deprecation_warning(c, spec, version, kind);
	add_selectable(c, value_get(version, "selectableFields"));
	if (part == CUSTOM_WHOLE) {
		c->look = hash_definition(definition);
		TRY(structural_new(&c->set, schema_of(version), &c->root));
		if (c->webhook.type == VALUE_NULL)
			TRY(add_stored_versions(c, definition, version));
		custom_rules_compile(&c->set, c->root, "", NULL, NULL);
	}
	tables_open(&t);
	add_package(c, &t, group, name);
	add_kind(c, &t, definition, version, names);
	tables_add_kind(&t, kind, c->root, true);
	return tables_close(&t, a, &c->schema);
}

struct err *custom_new(const struct value *definition, const char *version, int64_t revision,
		       enum custom_part part, struct custom **ret)
{
	struct custom *c = NEW(struct custom);
	struct err *e;

	c->refs = 1;
	c->revision = revision;
	arena_init(&c->arena, part == CUSTOM_HEAD ? 1024 : 8192);
	c->set.arena = &c->arena;
	c->schema.custom = c;
	e = fill_custom(c, definition, version, part);
	if (e != NULL) {
		custom_unref(c);
		return e;
	}
	*ret = c;
	return NULL;
}
