/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compact rows of Ingresses.
 *
 * Whether an Ingress is served is determined at lookup, because its class may be created, changed
 * or deleted later.
 */
#include "agent/network/ingress/rows.h"

#include "agent/network/ingress/guards/missing.h"
#include "agent/network/ingress/guards/reach.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/hosts/ingress_outline.h"
#include "base/array.h"

#define ROW_BYTES      512
#define PATH_BYTES     128 /* Count as one path. */
#define NAMES_PER_PATH 8   /* Hosts and options that count as one path. */

/* A retired switch: see "Former configuration keys" in docs/reference/versions.md. */
#define DETECT_HTTPS "tripod.io/detect-https-ports"

struct ingress_class {
	bool ours, seen;
	bool ignores_https_ports;
	char *namespaces; /* Owned; see ingress_namespaces_read. */
	uint32_t name_len;
	char name[];
};

/* ---- parsing ---- */

static struct ingress_backend read_backend(struct arena *a, const struct value *backend)
{
	const struct value *service = value_get(backend, "service"),
			   *port = value_get(service, "port");
	int64_t number = value_integer(value_get(port, "number"));

	if (service == NULL)
		return (struct ingress_backend){ 0 };
	return (struct ingress_backend){
		.service = value_get_cstr(a, service, "name"),
		.port = number != 0 ? arena_printf(a, "%lld", (long long)number)
				    : value_get_cstr(a, port, "name"),
	};
}

static size_t path_count(const struct value *rules)
{
	size_t n = 0;

	VALUE_FOR(rule, rules)
		n += value_count(value_path(rule, "http.paths"));
	return n;
}

/* An expression may have caused the crash, so of those in an outline only the literal beginning is used. */
static bool is_invalid(struct ingress_row *row, struct bytes path, bool exact)
{
	if (row->content == INGRESS_OUTLINE && ingress_options_pattern(&row->options, path, exact))
		return true;
	return ingress_options_check(&row->arena, &row->options, path, exact) != NULL;
}

/* The paths are left out, since they would be compiled. */
static void read_outline_options(struct ingress_row *row, const struct value *ingress)
{
	struct value reduced = value_object(), rules = value_list();
	struct arena *a = &row->arena;
	struct value spec = value_copy(a, value_get(ingress, "spec"));

	VALUE_FOR(rule, value_path(ingress, "spec.rules"))
		value_take(a, value_append(a, &rules, value_object()), rule, "host");
	value_take(a, &reduced, ingress, "metadata");
	value_set(a, &spec, "rules", rules);
	value_set(a, &reduced, "spec", spec);
	ingress_options_read(a, &reduced, &row->options);
	row->options.guarded = true;
}

static void read_rule(struct ingress_row *row, const struct value *rule)
{
	const struct value *host = value_get(rule, "host"), *paths = value_path(rule, "http.paths");
	struct arena *a = &row->arena;
	const char *name = value_empty(host) ? "*" : value_cstr(a, host);

	row->hosts[row->host_count++] = name;
	VALUE_FOR(v, paths) {
		struct bytes path = value_get_bytes(v, "path");
		bool exact = value_is(value_get(v, "pathType"), "Exact");

		if (path.len == 0)
			path = BYTES_STR("/");
		row->paths[row->path_count++] = (struct ingress_path){
			.host = name,
			.path = BYTES(arena_dup(a, path.data, path.len), path.len),
			.exact = exact,
			.by_segments =
				!value_is(value_get(v, "pathType"), "ImplementationSpecific"),
			.pattern = ingress_options_pattern(&row->options, path, exact),
			.invalid = is_invalid(row, path, exact),
			.backend = read_backend(a, value_get(v, "backend")),
		};
		ingress_reach_read_path(a, &row->options, &row->paths[row->path_count - 1]);
	}
}

static void read_tls(struct ingress_row *row, const struct value *v, struct ingress_tls *ret)
{
	const struct value *secret = value_get(v, "secretName"), *hosts = value_get(v, "hosts");
	struct arena *a = &row->arena;
	const char **names = arena_alloc(a, value_count(hosts) * sizeof(*names));

	*ret = (struct ingress_tls){ .hosts = row->hosts, .host_count = row->host_count };
	if (!value_empty(secret))
		ret->secret = arena_printf(a, "%s/%s", row->ns, value_cstr(a, secret));
	if (value_count(hosts) == 0)
		return;
	for (size_t i = 0; i < value_count(hosts); i++)
		names[i] = value_cstr(a, value_at(hosts, i));
	ret->hosts = names;
	ret->host_count = value_count(hosts);
}

static struct ingress_row *read_row(const struct value *ingress)
{
	const struct value *spec = value_get(ingress, "spec"), *rules = value_get(spec, "rules"),
			   *fallback = value_get(spec, "defaultBackend"),
			   *tls = value_get(spec, "tls"),
			   *addresses = value_path(ingress, "status.loadBalancer.ingress");
	struct bytes ingress_class = ingress_class_name(ingress);
	struct ingress_row *row;
	struct arena arena, *a;
	const char *key;

	arena_init(&arena, ROW_BYTES);
	row = ARENA_NEW(&arena, struct ingress_row);
	row->arena = arena;
	a = &row->arena;
	row->ns = metadata_namespace(a, ingress);
	key = arena_printf(a, "%s/%s", row->ns, metadata_name(a, ingress));
	row->key = BYTES_STR(key);
	row->dates = host_dates_read(a, ingress);
	row->ingress_class =
		BYTES(arena_dup(a, ingress_class.data, ingress_class.len), ingress_class.len);
	row->uid = metadata_uid(a, ingress);
	row->first_address =
		value_count(addresses) == 0 ? "" : value_get_cstr(a, value_at(addresses, 0), "ip");
	row->namespaces = ingress_namespaces_read(a, ingress, INGRESS_HOST_NAMESPACES);
	row->content = ingress_is_outline(ingress) ? INGRESS_OUTLINE : INGRESS_WHOLE;
	if (row->content == INGRESS_OUTLINE)
		read_outline_options(row, ingress);
	else
		ingress_options_read(a, ingress, &row->options);
	row->own_option_count = row->options.count;
	row->has_default = fallback != NULL;
	row->fallback = read_backend(a, fallback);
	row->hosts = arena_alloc(a, value_count(rules) * sizeof(*row->hosts));
	row->paths = arena_alloc(a, path_count(rules) * sizeof(*row->paths));
	VALUE_FOR(rule, rules)
		read_rule(row, rule);
	row->tls_count = value_count(tls);
	row->tls = arena_alloc(a, row->tls_count * sizeof(*row->tls));
	for (size_t i = 0; i < row->tls_count; i++)
		read_tls(row, value_at(tls, i), &row->tls[i]);
	if (row->options.clients.secret != NULL)
		row->clients = arena_printf(a, "%s/%s", row->ns, row->options.clients.secret);
	if (row->options.headers != NULL)
		row->headers = arena_printf(a, "%s/%s", row->ns, row->options.headers);
	row->seen = true;
	return row;
}

/* ---- rows ---- */

const char *ingress_row_namespaces(const struct ingress_row *row)
{
	return row->namespaces != NULL ? row->namespaces : row->class_namespaces;
}

void ingress_rows_remove(struct ingress_rows *r, struct bytes key)
{
	struct ingress_row *row = map_remove(&r->rows, key);
	struct arena arena;

	if (row == NULL)
		return;
	free(row->refusal);
	arena = row->arena;
	arena_deinit(&arena);
}

void ingress_rows_put(struct ingress_rows *r, const struct value *ingress)
{
	struct ingress_row *row = read_row(ingress);
	const struct ingress_row *before = map_get(&r->rows, row->key);

	if (before != NULL && before->refusal != NULL) {
		row->standing = INGRESS_CHANGED;
		row->refusal = mem_strdup(before->refusal);
	}
	ingress_rows_remove(r, row->key);
	map_set(&r->rows, row->key, row);
}

void ingress_rows_put_unreadable(struct ingress_rows *r, const char *ns, const char *name)
{
	scoped_arena a = { 0 };
	struct value ingress = value_object(), *meta = value_need_object(&a, &ingress, "metadata");
	struct ingress_row *row;

	value_set_str(&a, meta, "namespace", ns);
	value_set_str(&a, meta, "name", name);
	row = read_row(&ingress);
	row->content = INGRESS_UNREADABLE;
	ingress_rows_remove(r, row->key);
	map_set(&r->rows, row->key, row);
}

void ingress_rows_remove_class(struct ingress_rows *r, struct bytes name)
{
	struct ingress_class *c = map_remove(&r->classes, name);

	if (c != NULL)
		free(c->namespaces);
	free(c);
}

void ingress_rows_put_class(struct ingress_rows *r, const struct value *ingress_class)
{
	struct bytes name = metadata_name_bytes(ingress_class);
	struct ingress_class *c = mem_alloc(sizeof(*c) + name.len);
	const char *namespaces;
	scoped_arena a = { 0 };

	namespaces = ingress_namespaces_read(&a, ingress_class, INGRESS_HOST_NAMESPACES);
	*c = (struct ingress_class){ .namespaces =
					     namespaces == NULL ? NULL : mem_strdup(namespaces),
				     .ours = ingress_class_is_ours(name, ingress_class),
				     .seen = true,
				     .name_len = (uint32_t)name.len };
	c->ignores_https_ports =
		value_is(metadata_annotation(ingress_class, DETECT_HTTPS), "false");
	memcpy(c->name, name.data, name.len);
	ingress_rows_remove_class(r, name);
	map_set(&r->classes, BYTES(c->name, c->name_len), c);
}

void ingress_rows_mark(struct ingress_rows *r)
{
	MAP_FOR(struct ingress_row, p, &r->rows)
		p->seen = false;
}

void ingress_rows_sweep(struct ingress_rows *r)
{
	struct bytes key;
	size_t pos = 0;
	void *p;

	while (map_next(&r->rows, &pos, &key, &p))
		if (!((struct ingress_row *)p)->seen)
			ingress_rows_remove(r, key);
}

void ingress_rows_mark_classes(struct ingress_rows *r)
{
	MAP_FOR(struct ingress_class, p, &r->classes)
		p->seen = false;
}

void ingress_rows_sweep_classes(struct ingress_rows *r)
{
	struct bytes key;
	size_t pos = 0;
	void *p;

	while (map_next(&r->classes, &pos, &key, &p))
		if (!((struct ingress_class *)p)->seen)
			ingress_rows_remove_class(r, key);
}

void ingress_rows_deinit(struct ingress_rows *r)
{
	ingress_rows_mark(r);
	ingress_rows_sweep(r);
	ingress_rows_mark_classes(r);
	ingress_rows_sweep_classes(r);
	map_deinit(&r->rows);
	map_deinit(&r->classes);
}

/* ---- selection ---- */

static void add_option(struct ingress_row *row, const char *name, const char *value)
{
	struct ingress_options *o = &row->options;

	ARENA_GROW(&row->arena, o->items, o->count, o->cap);
	o->items[o->count++] = (struct ingress_option){ name, value };
}

static void complete_options(struct ingress_row *row)
{
	row->options.count = row->own_option_count;
	if (row->guards != NULL)
		add_option(row, "guards", row->guards);
	else if (row->options.middlewares != NULL || row->content == INGRESS_OUTLINE)
		add_option(row, "closed", "1");
}

static bool is_ours(const struct ingress_rows *r, const struct ingress_row *row)
{
	const struct ingress_class *ingress_class = map_get(&r->classes, row->ingress_class);

	return ingress_class != NULL ? ingress_class->ours
				     : ingress_class_is_ours(row->ingress_class, NULL);
}

static bool apply_class(const struct ingress_rows *r, struct ingress_row *row)
{
	const struct ingress_class *ingress_class = map_get(&r->classes, row->ingress_class);

	complete_options(row);
	row->ignores_https_ports = ingress_class != NULL && ingress_class->ignores_https_ports;
	row->class_namespaces = ingress_class == NULL ? NULL : ingress_class->namespaces;
	return is_ours(r, row);
}

/* If two Ingresses define the same path, the older one is used. */
static int older_first(const void *x, const void *y)
{
	const struct ingress_row *a = *(const struct ingress_row *const *)x,
				 *b = *(const struct ingress_row *const *)y;

	if (a->dates.created_s != b->dates.created_s)
		return a->dates.created_s < b->dates.created_s ? -1 : 1;
	return bytes_cmp(a->key, b->key);
}

/* In paths, by the size of what is written for it. */
static size_t weigh_row(const struct ingress_row *row)
{
	const struct ingress_options *o = &row->options;
	size_t names = row->host_count + o->alias_count + o->count, paths = 0,
	       target = o->rewrite == NULL ? 0 : strlen(o->rewrite);

	for (size_t i = 0; i < row->tls_count; i++)
		names += row->tls[i].host_count;
	for (size_t i = 0; i < row->path_count; i++)
		paths += 1 + (row->paths[i].path.len + target) / PATH_BYTES;
	if (row->guards != NULL)
		names += strlen(row->guards) / PATH_BYTES * NAMES_PER_PATH;
	return 1 + paths * (1 + o->alias_count) + names / NAMES_PER_PATH;
}

struct share {
	size_t wanted, used;
};

static bool admit_row(struct share *s, const struct ingress_row *row, size_t share)
{
	size_t weight = weigh_row(row);
	bool fits = s->used + weight <= share;

	s->used += fits ? weight : 0;
	return fits;
}

/* The largest number of paths for each namespace with which all together have at most paths_max. */
static size_t find_share(const struct map *shares, size_t paths_max)
{
	size_t low = 0, high = paths_max;

	while (low < high) {
		size_t middle = (low + high + 1) / 2, sum = 0;

		MAP_FOR(struct share, p, shares)
			sum += min(p->wanted, middle);
		if (sum <= paths_max)
			low = middle;
		else
			high = middle - 1;
	}
	return low;
}

/* Moves the rows that do not fit to the end. Returns the number of the others. */
static size_t keep_fitting(const struct ingress_row **list, size_t count, size_t paths_max,
			   struct arena *a)
{
	const struct ingress_row **rest =
		arena_zalloc(a, count * sizeof(const struct ingress_row *));
	struct map shares = { 0 };
	size_t share, kept = 0, n;

	for (size_t i = 0; i < count; i++) {
		struct share *s = map_get(&shares, BYTES_STR(list[i]->ns));

		if (s == NULL) {
			s = ARENA_NEW(a, struct share);
			map_set(&shares, BYTES_STR(list[i]->ns), s);
		}
		s->wanted += weigh_row(list[i]);
	}
	share = find_share(&shares, paths_max);
	/* Guards come first, since a missing guard closes other Ingresses. */
	for (int guarded = 1; guarded >= 0; guarded--) {
		for (size_t i = 0; i < count; i++) {
			struct share *s = map_get(&shares, BYTES_STR(list[i]->ns));

			if (list[i]->options.guarded == guarded && !admit_row(s, list[i], share))
				rest[i] = list[i];
		}
	}
	for (size_t i = 0; i < count; i++)
		if (rest[i] == NULL)
			list[kept++] = list[i];
	n = kept;
	for (size_t i = 0; i < count; i++)
		if (rest[i] != NULL)
			list[n++] = rest[i];
	map_deinit(&shares);
	return kept;
}

static void close_bypasses(struct ingress_rows *r, struct arena *a,
			   const struct ingress_row *const *left_out, size_t count)
{
	struct ingress_missing missing = { .a = a };

	for (size_t i = 0; i < count; i++)
		if (left_out[i]->options.guarded)
			ingress_missing_add(&missing, left_out[i]);
	MAP_FOR(const struct ingress_row, row, &r->rows)
		if (row->content == INGRESS_UNREADABLE ||
		    (row->content == INGRESS_OUTLINE && is_ours(r, row)))
			ingress_missing_add(&missing, row);
	MAP_FOR(struct ingress_row, row, &r->rows) {
		row->missing_guard = ingress_missing_find(&missing, row);
		if (row->missing_guard != NULL)
			add_option(row, "closed", "1");
	}
	ingress_missing_deinit(&missing);
}

size_t ingress_rows_served(struct ingress_rows *r, size_t paths_max, struct arena *a,
			   const struct ingress_row ***ret, size_t *ret_left_out)
{
	const struct ingress_row **list =
		arena_alloc(a, r->rows.count * sizeof(const struct ingress_row *));
	size_t count = 0, kept;

	MAP_FOR(struct ingress_row, row, &r->rows)
		if (apply_class(r, row) && row->content != INGRESS_UNREADABLE)
			list[count++] = row;
	if (count > 0)
		qsort(list, count, sizeof(const struct ingress_row *), older_first);
	kept = keep_fitting(list, count, paths_max, a);
	if (kept > 0)
		close_bypasses(r, a, list + kept, count - kept);
	*ret = list;
	*ret_left_out = count - kept;
	return kept;
}
