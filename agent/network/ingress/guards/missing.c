/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the requests of a missing Ingress go to the same host, its wildcard, the rules without a host, or a
 * default backend. Only its own namespace matters, since no other can name its Services.
 */
#include "agent/network/ingress/guards/missing.h"

#include "api/machinery/tripod/gateway_table.h"

#define ROUTE_NAMES_MAX 256 /* Of one Ingress. With more, it counts for every host. */

/* These are not valid as names of hosts. */
#define EVERY_HOST      "(every)"
#define DEFAULT_BACKEND "(default)"

static size_t count_names(const struct ingress_row *row)
{
	return row->host_count + row->options.alias_count;
}

static const char *get_name(const struct ingress_row *row, size_t i)
{
	return i < row->host_count ? row->hosts[i] : row->options.aliases[i - row->host_count];
}

static const struct ingress_row *find_host(const struct ingress_missing *m, const char *ns,
					   const char *host)
{
	scoped_free char *key = mem_printf("%s %s", ns, host);

	return map_get(&m->hosts, BYTES_STR(key));
}

static void add_host(struct ingress_missing *m, const struct ingress_row *row, const char *host)
{
	const char *key = arena_printf(m->a, "%s %s", row->ns, host);

	map_set(&m->hosts, BYTES_STR(key), (void *)row);
}

void ingress_missing_add(struct ingress_missing *m, const struct ingress_row *row)
{
	add_host(m, row, row->content == INGRESS_UNREADABLE ? EVERY_HOST : DEFAULT_BACKEND);
	if (count_names(row) > 0)
		add_host(m, row, "*");
	for (size_t i = 0; i < count_names(row); i++) {
		const char *name = get_name(row, i);

		add_host(m, row, name);
		add_host(m, row, arena_printf(m->a, "*%s", strchrnul(name, '.')));
	}
}

const struct ingress_row *ingress_missing_find(const struct ingress_missing *m,
					       const struct ingress_row *row)
{
	const struct ingress_row *found;

	if (m->hosts.count == 0)
		return NULL;
	found = find_host(m, row->ns, EVERY_HOST);
	if (found == NULL && row->has_default)
		found = find_host(m, row->ns, DEFAULT_BACKEND);
	for (size_t i = 0; found == NULL && i < count_names(row); i++)
		found = find_host(m, row->ns, get_name(row, i));
	return found;
}

static void add_with_wildcards(struct ingress_missing *m, const struct ingress_row *row)
{
	scoped_arena a = { 0 };
	size_t added = 0;

	add_host(m, row, "*");
	for (size_t i = 0; i < count_names(row); i++) {
		for (const char *name = get_name(row, i); find_host(m, row->ns, name) == NULL;
		     name = gateway_host_parent(&a, name)) {
			if (added++ == ROUTE_NAMES_MAX) {
				add_host(m, row, EVERY_HOST);
				return;
			}
			add_host(m, row, name);
		}
	}
}

void ingress_missing_add_for_routes(struct ingress_missing *m, const struct ingress_rows *all,
				    const struct ingress_row *const *left_out, size_t count)
{
	MAP_FOR(const struct ingress_row, row, &all->rows)
		if (row->content == INGRESS_UNREADABLE)
			add_host(m, row, EVERY_HOST);
	for (size_t i = 0; i < count; i++)
		if (left_out[i]->options.guarded &&
		    find_host(m, left_out[i]->ns, EVERY_HOST) == NULL)
			add_with_wildcards(m, left_out[i]);
}

const struct ingress_row *ingress_missing_find_for_route(const struct ingress_missing *m,
							 const char *ns, const char *host)
{
	return find_host(m, ns, EVERY_HOST) ?: find_host(m, ns, host);
}

void ingress_missing_deinit(struct ingress_missing *m)
{
	map_deinit(&m->hosts);
}
