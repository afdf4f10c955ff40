/* SPDX-License-Identifier: Apache-2.0 */
/* step: see node_lists.h. */
#include "agent/network/node_lists.h"

#include "daemon/config/config_agent.h"

const char *node_lists_find_cidr(const char *const *cidrs, size_t count, bool v6)
{
	for (size_t i = 0; i < count; i++)
		if ((strchr(cidrs[i], ':') != NULL) == v6)
			return cidrs[i];
	return "";
}

/* Without an address of the node, addresses of its pods could not be reached. */
static void add_own_node(const struct node_rows *nodes, const struct config_agent *keys,
			 struct node_lists *l)
{
	const struct node_row *row = node_rows_get(nodes, keys->name);

	for (size_t i = 0; row != NULL && i < row->cidr_count; i++)
		if (network_keys_address(keys, strchr(row->cidrs[i], ':') != NULL) != NULL)
			l->own[l->own_count++] = row->cidrs[i];
	for (size_t i = 0; i < l->own_count; i++)
		l->cidrs[l->cidr_count++] = l->own[i];
	for (int v6 = 0; v6 < 2; v6++)
		if (network_keys_address(keys, v6) != NULL)
			l->addresses[l->address_count++] = network_keys_address(keys, v6);
}

/* Routes lead to a node's pods through its address of the same family. */
static void add_node(const struct config_agent *keys, bool with_routes, const struct node_row *row,
		     struct node_lists *l)
{
	const char *mac_cidr = node_lists_find_cidr(row->cidrs, row->cidr_count, false);

	for (size_t v6 = 0; v6 < 2; v6++) {
		const char *cidr = node_lists_find_cidr(row->cidrs, row->cidr_count, v6);

		if (row->addresses[v6][0] == '\0')
			continue;
		l->addresses[l->address_count++] = row->addresses[v6];
		if (cidr[0] != '\0' && network_keys_address(keys, v6) != NULL && with_routes)
			l->routes[l->route_count++] = (struct route_node){
				.pod_cidr = cidr,
				.address = row->addresses[v6],
				.mac_cidr = mac_cidr[0] != '\0' ? mac_cidr : cidr,
			};
	}
}

/* Duplicates are possible when two nodes report the same CIDR or address; the proxy removes
 * them. */
void node_lists_gather(const struct node_rows *nodes, const struct config_agent *keys,
		       bool with_routes, struct arena *a, struct node_lists *l)
{
	size_t max = nodes->rows.count + 1;

	*l = (struct node_lists){ .cidrs = arena_alloc(a,
						       (max + 1) * NODE_CIDRS_MAX * sizeof(char *)),
				  .addresses = arena_alloc(a, (max + 1) * 2 * sizeof(char *)),
				  .routes = arena_alloc(a, max * 2 * sizeof(struct route_node)) };
	add_own_node(nodes, keys, l);
	MAP_FOR(const struct node_row, row, &nodes->rows) {
		if (strcmp(row->name, keys->name) == 0)
			continue;
		for (size_t i = 0; i < row->cidr_count; i++)
			l->cidrs[l->cidr_count++] = row->cidrs[i];
		add_node(keys, with_routes, row, l);
	}
}
