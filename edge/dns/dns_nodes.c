/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the table of node names. A machine chooses its own name and addresses, so neither may displace
 * another answer. That is also why there are no reverse records.
 */
#include "edge/dns/dns_nodes.h"

#include "base/mem.h"

/*
 * By default, resolvers try a single label last. A longer name could come first: with the search
 * domain "lan", a node "example.org.lan" would get the traffic for example.org.
 */
static bool is_harmless(const char *name)
{
	return strchr(name, '.') == NULL && strcmp(name, "localhost") != 0;
}

void dns_nodes_set(struct dns_nodes *n, const char *name, const struct ip addresses[2])
{
	const size_t size = strlen(name) + 1;
	struct dns_node *node;

	free(map_remove(&n->by_name, BYTES_STR(name)));
	if (!is_harmless(name) || (addresses[0].len == 0 && addresses[1].len == 0))
		return;
	node = mem_alloc(sizeof(*node) + size);
	memcpy(node->addresses, addresses, sizeof(node->addresses));
	memcpy(node->name, name, size);
	map_set(&n->by_name, BYTES_STR(node->name), node);
}

const struct dns_node *dns_nodes_find(const struct dns_nodes *n, const char *name)
{
	return n == NULL ? NULL : map_get(&n->by_name, BYTES_STR(name));
}

void dns_nodes_deinit(struct dns_nodes *n)
{
	MAP_FOR(struct dns_node, node, &n->by_name)
		free(node);
	map_deinit(&n->by_name);
}
