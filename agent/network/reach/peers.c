/* SPDX-License-Identifier: Apache-2.0 */
/* step: see peers.h. */
#include "agent/network/reach/peers.h"

#include "agent/network/master_addresses.h"
#include "base/array.h"

/* Firewalls between nodes let it pass. If the agent listens elsewhere, the kernel's reset is the answer. */
#define AGENT_PORT 10250

struct listing {
	struct arena *arena;
	const struct ip *own;
	struct peer_list list;
};

static struct ip find_gateway(const struct cidr *pods)
{
	struct ip gateway = pods->ip;

	ip_next(&gateway);
	return gateway;
}

static void add_peer(struct listing *l, struct peer peer)
{
	const struct ip *own = &l->own[ip_is_v6(&peer.range.ip)];

	if (own->len == 0 || cidr_has(&peer.range, own) || !ip_is_global_unicast(&peer.probe))
		return;
	ARENA_GROW_BY_COUNT(l->arena, l->list.items, l->list.count);
	l->list.items[l->list.count++] = peer;
}

static void add_machine(struct listing *l, const struct node_row *row)
{
	struct ip address;

	for (size_t v6 = 0; v6 < 2; v6++)
		if (ip_parse(BYTES_STR(row->addresses[v6]), &address))
			add_peer(l, (struct peer){ .range = cidr_of_ip(&address),
						   .is_machine = true,
						   .node = row->name,
						   .probe = address,
						   .probe_port = AGENT_PORT,
						   .suspected = row->unreachable });
}

static void add_pods(struct listing *l, const struct node_row *row, bool is_own)
{
	struct cidr pods;

	for (size_t i = 0; i < row->cidr_count; i++) {
		if (!cidr_parse_network(BYTES_STR(row->cidrs[i]), &pods) ||
		    pods.bits == ip_bits(&pods.ip))
			continue;
		if (is_own)
			l->list.own_gateways[ip_is_v6(&pods.ip)] = find_gateway(&pods);
		else
			add_peer(l, (struct peer){ .range = pods,
						   .node = row->name,
						   .probe = find_gateway(&pods),
						   .probe_port = PEER_GATEWAY_PORT,
						   .suspected = row->unreachable });
	}
}

static void add_masters(struct listing *l, const struct services *services)
{
	const struct service *row = services_get(services, BYTES_STR("default/" MASTERS_SLICE));

	if (row == NULL)
		return;
	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count && slice->port_count > 0; i++)
			add_peer(l,
				 (struct peer){ .range = cidr_of_ip(&slice->endpoints[i].address),
						.is_machine = true,
						.node = "",
						.probe = slice->endpoints[i].address,
						.probe_port = slice->ports[0].port });
	}
}

/* Of those that overlap, the first counts: the wider one, a node, one that the masters do not suspect. */
static int compare_peers(const void *first, const void *second)
{
	const struct peer *a = first, *b = second;

	return ip_cmp(&a->range.ip, &b->range.ip)          ?:
	       a->range.bits - b->range.bits               ?:
	       (a->node[0] == '\0') - (b->node[0] == '\0') ?:
	       a->suspected - b->suspected                 ?:
							     strcmp(a->node, b->node);
}

struct peer_list peers_list(struct arena *a, const struct node_rows *nodes,
			    const struct services *services, const struct ip own[2], bool with_pods)
{
	struct listing l = { .arena = a, .own = own };
	struct peer *items;
	size_t kept = 0;

	MAP_FOR(const struct node_row, row, &nodes->rows) {
		const bool is_own = strcmp(row->name, services->node) == 0;

		if (!is_own)
			add_machine(&l, row);
		if (with_pods)
			add_pods(&l, row, is_own);
	}
	add_masters(&l, services);
	items = l.list.items;
	if (l.list.count > 1)
		qsort(items, l.list.count, sizeof(*items), compare_peers);
	for (size_t i = 0; i < l.list.count; i++)
		if (kept == 0 || !cidr_overlaps(&items[kept - 1].range, &items[i].range))
			items[kept++] = items[i];
	l.list.count = kept;
	return l.list;
}

static const struct address_use *get_next_use(const struct address_use *use)
{
	return container_of(use->ring.next, struct address_use, ring);
}

static bool is_only_on(const struct address_use *first, const struct map *nodes)
{
	const struct address_use *use = first;

	do {
		if (use->endpoint == NULL || map_get(nodes, BYTES_STR(use->endpoint->node)) == NULL)
			return false;
		use = get_next_use(use);
	} while (use != first);
	return true;
}

void peers_add_endpoints(const struct services *services, const struct map *nodes, struct buf *out)
{
	if (nodes->count == 0)
		return;
	MAP_FOR(const struct address_use, use, &services->addresses) {
		const struct cidr address = cidr_of_ip(use->address);

		if (is_only_on(use, nodes))
			buf_add(out, &address, sizeof(address));
	}
}

static bool has_port(const struct service *row, uint16_t port)
{
	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->port_count; i++)
			if (slice->ports[i].port == port)
				return true;
	}
	return false;
}

bool peers_is_pod_port(const struct services *services, const struct ip *address, uint16_t port)
{
	const struct address_use *first = services_find_address(services, address), *use = first;

	if (first == NULL)
		return false;
	do {
		if (use->endpoint != NULL && use->endpoint->pod[0] != '\0' &&
		    has_port(use->service, port))
			return true;
		use = get_next_use(use);
	} while (use != first);
	return false;
}
