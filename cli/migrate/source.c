/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: lists everything that a running cluster stores.
 *
 *   namespaces, APIServices, definitions -> custom resources -> the other resources of discovery
 *
 * All lists are of the revision of the first, so that owners and dependents fit together. When the
 * source has compacted it, reading goes on at a newer one, and the report says so. Custom resources
 * are read in their storage version, which needs no conversion webhook on either side. Aggregated
 * servers keep their objects themselves and are not asked.
 */
#include "cli/migrate/source.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "base/array.h"
#include "cli/migrate/migrant.h"
#include "daemon/client/terminal.h"

#define PAGE_ITEMS   500
#define RESTARTS_MAX 3

struct resource {
	const char *group, *version, *plural, *kind; /* version NULL: none is served. */
};

struct reader {
	struct source_client *client;
	struct exclusions *exclusions;
	struct spool *spool;
	struct findings *findings;
	struct arena *a;
	const char *revision; /* NULL: the next list chooses it. */
	struct map seen; /* "plural.group" that were read, "version.group" that are aggregated. */
	struct resource *customs;
	size_t custom_count, custom_cap;
};

struct listing {
	struct reader *reader;
	const struct resource *resource;
	const char *name, *api_version, *key_prefix;
	struct buf token; /* Of the next page. */
};

static const char *join_group(struct arena *a, const char *name, const char *group)
{
	return arena_printf(a, "%s%s%s", name, group[0] != '\0' ? "." : "", group);
}

/* Returns false if it was marked before. */
static bool mark_seen(struct reader *r, const char *name)
{
	return map_set(&r->seen, BYTES_STR(name), r) == NULL;
}

static void add_escaped(struct buf *path, const char *before, const char *text)
{
	buf_add_str(path, before);
	buf_add_escaped(path, BYTES_STR(text), "");
}

static void add_version_path(struct buf *path, const char *group, const char *version)
{
	add_escaped(path, group[0] != '\0' ? "/apis/" : "/api", group);
	add_escaped(path, "/", version);
}

/* ---- one resource ---- */

static void note_definition(struct reader *r, const struct value *definition)
{
	const struct value *spec = value_get(definition, "spec"),
			   *versions = value_get(spec, "versions");
	struct resource custom = { .group = value_get_cstr(r->a, spec, "group"),
				   .plural = value_cstr(r->a, value_path(spec, "names.plural")),
				   .kind = value_cstr(r->a, value_path(spec, "names.kind")) };

	VALUE_FOR(version, versions) {
		if (value_true(value_get(version, "served")) &&
		    (custom.version == NULL || value_true(value_get(version, "storage"))))
			custom.version = value_get_cstr(r->a, version, "name");
	}
	ARENA_GROW(r->a, r->customs, r->custom_count, r->custom_cap);
	r->customs[r->custom_count++] = custom;
}

static struct err *on_item(void *data, struct bytes json)
{
	struct listing *l = data;
	struct reader *r = l->reader;
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct value object;
	const char *ns, *key;

	TRY(json_parse(&a, json, &object));
	/* The items of built-in kinds lack both. */
	value_set_str(&a, &object, "apiVersion", l->api_version);
	value_set_str(&a, &object, "kind", l->resource->kind);
	if (strcmp(l->key_prefix, KEYS_CRDS) == 0)
		note_definition(r, &object);
	if (strcmp(l->key_prefix, KEYS_API_SERVICES) == 0 &&
	    !value_empty(value_path(&object, "spec.service")))
		mark_seen(r, metadata_name(r->a, &object));
	ns = metadata_namespace(&a, &object);
	key = arena_printf(&a, "%s%s%s%s", l->key_prefix, ns, ns[0] != '\0' ? "/" : "",
			   metadata_name(&a, &object));
	json_write(&text, &object);
	progress_slowly("%zu objects are read", r->spool->entries.count);
	return spool_append(r->spool, BYTES_STR(key), buf_bytes(&text));
}

/* Leaves the token of the next page; after 410 the source may offer one for a newer revision. */
static struct err *read_page(struct listing *l, long *ret_status)
{
	struct source_request q = { .on_item = on_item, .data = l };
	struct reader *r = l->reader;
	scoped_arena a = { 0 };
	scoped_buf path = { 0 };
	struct bytes token;
	struct err *e;

	add_version_path(&path, l->resource->group, l->resource->version);
	add_escaped(&path, "/", l->resource->plural);
	buf_printf(&path, "?limit=%d", PAGE_ITEMS);
	if (l->token.len > 0)
		add_escaped(&path, "&continue=", arena_text(&a, buf_bytes(&l->token)));
	else if (r->revision != NULL)
		add_escaped(&path, "&resourceVersionMatch=Exact&resourceVersion=", r->revision);
	q.path = arena_text(&a, buf_bytes(&path));
	e = source_get(r->client, &a, &q);
	*ret_status = q.status;
	token = value_bytes(value_path(&q.body, "metadata.continue"));
	if (e == NULL && value_get(&q.body, "items") == NULL)
		return err_new(ERR_PROTOCOL, "the answer is not a list");
	if (e == NULL && token.len > 0 && bytes_eq(token, buf_bytes(&l->token)))
		return err_new(ERR_PROTOCOL, "the server repeats a page");
	if (e == NULL && r->revision == NULL && metadata_resource_version(&a, &q.body)[0] != '\0')
		r->revision = metadata_resource_version(r->a, &q.body);
	buf_reset(&l->token);
	buf_add(&l->token, token.data, token.len);
	return e;
}

static struct err *read_pages(struct listing *l, long *ret_status)
{
	struct reader *r = l->reader;
	uint64_t begin = r->spool->end;

	for (int restarts = 0;;) {
		struct err *e = read_page(l, ret_status);

		if (e == NULL && l->token.len > 0)
			continue;
		/* 504: the resource is in another etcd, which has not reached the revision. */
		if ((*ret_status != 410 && *ret_status != 504) || restarts == RESTARTS_MAX)
			return e;
		err_free(e);
		if (restarts++ == 0)
			findings_add(r->findings, FINDING_INCONSISTENT, l->name, NULL);
		r->revision = NULL;
		if (l->token.len == 0)
			spool_rewind(r->spool, begin);
	}
}

/* An excluded resource is read too if it can be, since what its objects own stays behind with them. */
static struct err *settle_failure(struct reader *r, const char *name, long status, struct err *e)
{
	enum finding why = exclusions_match(r->exclusions, name) ? FINDING_EXCLUDED
								 : migrant_omitted_name(name);

	if (status < 403) /* The other resources would fail too. */
		return err_wrap(e, "cannot list %s", name);
	if (why == FINDING_NONE)
		why = status == 403 ? FINDING_FORBIDDEN : FINDING_NOT_LISTED;
	findings_add(r->findings, why, name, status == 403 ? NULL : e->message);
	err_free(e);
	return NULL;
}

static struct err *read_resource(struct reader *r, const struct resource *what)
{
	const struct schema_kind *kind = migrant_find_kind(what->group, what->plural);
	const char *slash = what->group[0] != '\0' ? "/" : "";
	struct listing l = { .reader = r, .resource = what };
	long status = 0;
	struct err *e;

	l.name = join_group(r->a, what->plural, what->group);
	if (!mark_seen(r, l.name) || (kind != NULL && (kind->flags & KIND_NOT_STORED) != 0))
		return NULL;
	if (what->version == NULL) {
		findings_add(r->findings, FINDING_NOT_SERVED, l.name, NULL);
		return NULL;
	}
	l.api_version = arena_printf(r->a, "%s%s%s", what->group, slash, what->version);
	l.key_prefix = kind != NULL ? arena_printf(r->a, KEYS_ROOT "%s/",
						   schema_string(&schema_builtin, kind->prefix))
				    : arena_printf(r->a, KEYS_ROOT "%s%s%s/", what->group, slash,
						   what->plural);
	e = read_pages(&l, &status);
	buf_deinit(&l.token);
	return e == NULL ? NULL : settle_failure(r, l.name, status, e);
}

/* ---- discovery ---- */

static struct err *read_version(struct reader *r, const char *group, const char *version)
{
	struct source_request q = { 0 };
	const struct value *resources;
	scoped_arena a = { 0 };
	scoped_buf path = { 0 };
	struct err *e;

	if (!mark_seen(r, join_group(r->a, version, group)))
		return NULL;
	add_version_path(&path, group, version);
	q.path = arena_text(&a, buf_bytes(&path));
	e = source_get(r->client, &a, &q);
	if (e != NULL) /* For a user who may not list APIServices, it can be an aggregated one. */
		return settle_failure(r, join_group(&a, version, group), q.status, e);
	resources = value_get(&q.body, "resources");
	VALUE_FOR(v, resources) {
		const struct resource what = { group, version, value_get_cstr(&a, v, "name"),
					       value_get_cstr(&a, v, "kind") };

		if (strchr(what.plural, '/') == NULL &&
		    value_list_has(value_get(v, "verbs"), BYTES_STR("list")))
			TRY(read_resource(r, &what));
	}
	return NULL;
}

static struct err *read_all(struct reader *r)
{
	static const struct resource first[] = {
		{ "", "v1", "namespaces", "Namespace" },
		{ "apiregistration.k8s.io", "v1", "apiservices", "APIService" },
		{ "apiextensions.k8s.io", "v1", "customresourcedefinitions",
		  "CustomResourceDefinition" },
	};
	static const struct resource events = { "", "v1", "events", "Event" };
	struct source_request q = { .path = "/apis" };
	const struct value *groups;

	TRY(err_wrap(source_get(r->client, r->a, &q), "cannot read /apis"));
	for (size_t i = 0; i < ARRAY_SIZE(first); i++)
		TRY(read_resource(r, &first[i]));
	for (size_t i = 0; i < r->custom_count; i++)
		TRY(read_resource(r, &r->customs[i]));
	mark_seen(r, "events.events.k8s.io"); /* The same objects as those of the core group. */
	mark_seen(r, events.plural);
	TRY(read_version(r, "", "v1"));
	groups = value_get(&q.body, "groups");
	VALUE_FOR(group, groups) {
		const struct value *versions = value_get(group, "versions");

		for (size_t j = 0; j < value_count(versions); j++) /* The preferred one is first. */
			TRY(read_version(r, value_get_cstr(r->a, group, "name"),
					 value_get_cstr(r->a, value_at(versions, j), "version")));
	}
	/* Events often have an etcd of their own, whose revisions mean nothing for other resources. */
	map_remove(&r->seen, BYTES_STR(events.plural));
	r->revision = NULL;
	return read_resource(r, &events);
}

struct err *source_read(struct kubeconfig *k, struct exclusions *x, struct spool *s,
			struct findings *f)
{
	scoped_arena a = { 0 };
	struct reader r = { .exclusions = x, .spool = s, .findings = f, .a = &a };
	struct err *e;

	TRY(source_client_new(k, &r.client));
	e = read_all(&r);
	source_client_free(r.client);
	map_deinit(&r.seen);
	return err_wrap(e, "%s", k->server);
}
