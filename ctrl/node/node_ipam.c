/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: assigns a range of pod addresses of each IP family to every node (pkg/controller/nodeipam,
 * range allocator): the lowest free one of the cluster's range (cluster_network.h). As in
 * Kubernetes, a node that already has ranges keeps them when the cluster gets a second family.
 *
 * All nodes share one key. A key runs again only when the cache contains its writes, so no range
 * can be assigned twice.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/tripod/cluster_network.h"
#include "base/ip.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "proto/out/k8s_numbers.h"

#define NODES_A_RUN  512
#define EVENTS_A_RUN 16 /* An exhausted range must not keep the masters busy with Events. */
#define NODES_A_MS   4  /* 5,000 nodes: a run every 1.25 s at most. */

/* The pod range of an IP family, divided into ranges for nodes. */
struct pool {
	const struct ip_range *range;
	unsigned node_bits;
	uint32_t count, next;
	bool *used;
};

static struct bytes pod_cidr(const struct cache_row *node)
{
	return wire_payload(wire_payload(cache_message(node), NUMBER_OF(Node, spec)),
			    NUMBER_OF(NodeSpec, podCIDR));
}

/* Marks every range that overlaps with a node's: it may have been given for another prefix length. */
static void mark_used(struct arena *a, struct pool *p, struct bytes cidr)
{
	struct ip_range theirs = { 0 };
	uint64_t first, count;
	struct err *e = ip_range_parse(a, cidr, &theirs);

	if (e != NULL || !cidr_overlaps(&theirs.net, &p->range->net)) {
		err_free(e);
		return;
	}
	if (theirs.net.bits <= p->range->net.bits) {
		memset(p->used, true, p->count);
		return;
	}
	first = ip_range_number(p->range, p->node_bits, &theirs.net.ip);
	count = theirs.net.bits >= p->node_bits ? 1
						: UINT64_C(1) << (p->node_bits - theirs.net.bits);
	memset(p->used + first, true, count);
}

/* The first of podCIDRs is also podCIDR. */
static void mark_node(struct arena *a, struct pool *pools, const struct cache_row *node)
{
	struct wire w = wire_open(wire_payload(cache_message(node), NUMBER_OF(Node, spec)));
	struct wire_field f;

	while (wire_next(&w, &f)) {
		if (f.type != WIRE_BYTES || (f.number != NUMBER_OF(NodeSpec, podCIDR) &&
					     f.number != NUMBER_OF(NodeSpec, podCIDRs)))
			continue;
		for (size_t i = 0; i < cluster_network.pods.count; i++)
			mark_used(a, &pools[i], f.payload);
	}
}

static void open_pools(struct arena *a, struct pool *pools)
{
	for (size_t i = 0; i < cluster_network.pods.count; i++) {
		struct pool *p = &pools[i];

		p->range = &cluster_network.pods.items[i];
		p->node_bits = cluster_network_node_bits(&cluster_network, p->range);
		p->count = UINT32_C(1) << (p->node_bits - p->range->net.bits);
		p->used = arena_zalloc(a, p->count);
	}
}

/* Takes the next free range of each pool. Returns false if one is exhausted. */
static bool take_ranges(struct arena *a, struct pool *pools, struct value *cidrs)
{
	for (size_t i = 0; i < cluster_network.pods.count; i++) {
		struct pool *p = &pools[i];
		struct ip ip;

		while (p->next < p->count && p->used[p->next])
			p->next++;
		if (p->next == p->count)
			return false;
		ip_range_at(p->range, p->node_bits, p->next, &ip);
		value_append(
			a, cidrs,
			value_str(arena_printf(a, "%s/%u", arena_ip_text(a, &ip), p->node_bits)));
	}
	for (size_t i = 0; i < cluster_network.pods.count; i++)
		pools[i].next++;
	return true;
}

static void assign_ranges(struct reconcile *rc, const struct cache_row *node, struct value cidrs)
{
	struct value patch = value_object(), *spec = value_need_object(rc->arena, &patch, "spec");

	value_set(rc->arena, spec, "podCIDR", *value_at(&cidrs, 0));
	value_set(rc->arena, spec, "podCIDRs", cidrs);
	plan_patch(rc->plan, node, "", CLIENT_STRATEGIC_PATCH, arena_json_text(rc->arena, &patch))
		->tolerate = ERR_NOT_FOUND;
}

/*
 * Each run reads all nodes. When thousands register, a run for each would take time that grows with
 * their square, so runs then follow at a distance that grows with the number of nodes.
 */
static bool is_too_soon(struct reconcile *rc, size_t node_count)
{
	uint64_t *next_ms = reconcile_memory(rc, uint64_t);

	if (rc->monotonic_ms < *next_ms) {
		plan_again(rc->plan, *next_ms - rc->monotonic_ms);
		return true;
	}
	*next_ms = rc->monotonic_ms + node_count / NODES_A_MS;
	return false;
}

static struct err *node_ipam_reconcile(struct reconcile *rc)
{
	const struct cache_kind *nodes = reconcile_kind(rc, KIND_NODE);
	const struct cache_row *without[NODES_A_RUN];
	struct pool pools[ARRAY_SIZE(cluster_network.pods.items)] = { 0 };
	struct cache_cursor at;
	size_t count = 0, given = 0;

	if (is_too_soon(rc, nodes->count))
		return NULL;
	open_pools(rc->arena, pools);
	for (const struct cache_row *n = cache_first(nodes, &at); n != NULL; n = cache_next(&at)) {
		mark_node(rc->arena, pools, n);
		if (pod_cidr(n).len == 0 && !n->deleting && count < NODES_A_RUN)
			without[count++] = n;
	}
	plan_group_begin(rc->plan, false);
	for (; given < count; given++) {
		struct value cidrs = value_list();

		if (!take_ranges(rc->arena, pools, &cidrs))
			break;
		assign_ranges(rc, without[given], cidrs);
	}
	plan_group_end(rc->plan);
	for (size_t i = given; i < min(count, given + EVENTS_A_RUN); i++)
		plan_event(rc->plan, owner_refs_about(rc->arena, without[i], KIND_NODE),
			   EVENT_NORMAL, "CIDRNotAvailable",
			   arena_printf(rc->arena, "Node %s status is now: CIDRNotAvailable",
					without[i]->name));
	if (count == NODES_A_RUN && given == count)
		plan_again(rc->plan, 0);
	return NULL;
}

/* A new node may need a range, and a deleted one may leave its range to another. */
static void enqueue_nodes(struct enqueue *e, const struct cache_row *old,
			  const struct cache_row *row)
{
	if (row == NULL || pod_cidr(row).len == 0)
		enqueue_key(e, "", "nodes");
}

const struct controller node_ipam_controller = {
	.name = "cidrAllocator",
	.account = "node-controller",
	.watches = { { KIND_NODE, enqueue_nodes } },
	.reconcile = node_ipam_reconcile,
};
