/* SPDX-License-Identifier: Apache-2.0 */
/* step: see targets.h. targets.lua reads the map. */
#include "agent/network/ingress/guards/targets.h"

#include "base/array.h"

#define ALL_OPEN       "!open 1\n"
#define NAMESPACE_STEP " with,namespace,"

struct names {
	struct arena *a;
	struct map seen;
	const char **items;
	size_t count;
};

static void add_name(struct names *n, struct bytes name)
{
	if (map_get(&n->seen, name) != NULL)
		return;
	ARENA_GROW_BY_COUNT(n->a, n->items, n->count);
	n->items[n->count] = arena_text(n->a, name);
	map_set(&n->seen, BYTES_STR(n->items[n->count]), n);
	n->count++;
}

/* Arguments of steps have no blanks or commas. */
static void add_names_of_steps(struct names *n, struct bytes steps)
{
	const char *text = arena_printf(n->a, " %.*s", BYTES_ARGS(steps));

	for (const char *at = text; (at = strstr(at, NAMESPACE_STEP)) != NULL;) {
		at += strlen(NAMESPACE_STEP);
		add_name(n, BYTES(at, strcspn(at, " ")));
	}
}

static bool has_auth_url(const struct ingress_row *row)
{
	for (size_t i = 0; row->options.auth && i < row->options.count; i++)
		if (strcmp(row->options.items[i].name, "auth:url") == 0)
			return true;
	return false;
}

static int by_text(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The namespaces that name a server. [fields: unchecked] */
static void list_names(struct names *n, const struct ingress_row *const *rows, size_t count,
		       const struct gateway_rows *table)
{
	for (size_t i = 0; i < count; i++) {
		if (has_auth_url(rows[i]))
			add_name(n, BYTES_STR(rows[i]->ns));
		if (rows[i]->guards != NULL)
			add_names_of_steps(n, BYTES_STR(rows[i]->guards));
	}
	MAP_FOR(const struct gateway_row, row, &table->rows)
		for (size_t i = 0; i < row->route_count; i++)
			VALUE_FOR(rule, value_get(&row->routes[i].record, "rules"))
				add_names_of_steps(n,
						   value_bytes(value_path(rule, "guarded.steps")));
	if (n->count > 1)
		qsort(n->items, n->count, sizeof(*n->items), by_text);
}

void ingress_targets_add_map(struct arena *a, struct policy_access *access,
			     const struct ingress_row *const *rows, size_t count,
			     const struct gateway_rows *table, struct ingress_routes *routes)
{
	struct names names = { .a = a };
	scoped_buf text = { 0 };

	if (!routes->has_auth && !routes->has_clients && !routes->has_guards)
		return;
	if (access == NULL)
		buf_add_str(&text, ALL_OPEN);
	else
		list_names(&names, rows, count, table);
	if (names.count > 0)
		policy_access_write_map(access, names.items, names.count, &text);
	map_deinit(&names.seen);
	ingress_routes_add_file(
		a, routes,
		(struct ingress_file){ "targets.map", buf_bytes(&text), INGRESS_FILE_MAP });
}

/* NULL = none. */
static const struct ip *find_refused(struct policy_access *access, const struct service *service,
				     const struct service_port *port)
{
	LIST_FOR(link, &service->slices) {
		const struct slice *slice = container_of(link, struct slice, link);
		const struct slice_port *p = services_find_port(slice, port->name);

		for (size_t i = 0; p != NULL && slice->ip_len != 0 && i < slice->endpoint_count;
		     i++)
			if (slice->endpoints[i].ready &&
			    !policy_access_has_endpoint(access, service,
							&slice->endpoints[i].address, p->port))
				return &slice->endpoints[i].address;
	}
	return NULL;
}

void ingress_targets_problems(struct policy_access *access, const struct services *services,
			      const struct ingress_row *row, struct ingress_problems *problems)
{
	struct map seen = { 0 }; /* Many paths have the same backend. */
	char text[IP_TEXT_MAX];

	for (size_t i = 0; access != NULL && i < row->path_count + row->has_default; i++) {
		const struct ingress_backend *b =
			i < row->path_count ? &row->paths[i].backend : &row->fallback;
		scoped_free char *key = mem_printf("%s/%s", row->ns, b->service ?: "");
		const struct service *service = services_get(services, BYTES_STR(key));
		const struct service_port *port =
			service == NULL ? NULL : services_find_tcp_port(service->spec, b->port);
		const struct ip *refused;

		if (port == NULL || map_set_u64(&seen, (uintptr_t)port, problems) != NULL)
			continue;
		refused = find_refused(access, service, port);
		if (refused != NULL)
			ingress_problems_add(
				problems, row, "InvalidBackend",
				"the endpoint %s of the Service %s gets no requests: "
				"NetworkPolicies keep the pods of this namespace from it",
				ip_text(refused, text), service->name);
	}
	map_deinit(&seen);
}
