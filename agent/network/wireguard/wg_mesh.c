/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: makes the mesh of the rows.
 *
 * The kernel knows a peer by its key, and gives a network to the peer that named it last. So each key,
 * address and pod network gets one owner here: a key the node that showed it first, the others the
 * oldest node. This node always keeps its own.
 */
#include "agent/network/wireguard/wg_mesh.h"

#include "base/array.h"
#include "base/stable_hash.h"

#define REPORTERS 3

struct claim {
	struct cidr pods; /* First member. */
	size_t node;      /* Its index; the lowest one wins. */
};

struct builder {
	const struct wg_site *site;
	const struct map *partners;
	struct wg_mesh *mesh;
	struct arena scratch;
	const struct wg_node **nodes; /* This one, then the others by age. */
	size_t count;
	bool *overlaps;             /* For each node: its pod network belongs to another one. */
	struct map keys, addresses; /* To their owners. */
};

void wg_cidrs_add(struct arena *a, struct wg_cidrs *list, const struct cidr *c)
{
	ARENA_GROW(a, list->items, list->count, list->cap);
	list->items[list->count++] = *c;
}

int wg_cidr_cmp(const void *a, const void *b)
{
	const struct cidr *x = a, *y = b;
	int order = ip_cmp(&x->ip, &y->ip);

	return order != 0 ? order : x->bits - y->bits;
}

/* No network routes 240.0.0.0/4 (RFC 1112, 4). The other range is a unique local one (RFC 4193). */
struct cidr wg_copy_range(bool v6)
{
	static const struct cidr ranges[] = {
		{ { 4, { 244 } }, 6 },
		{ { 16, { 0xfd, 0x3b, 0x91, 0xc4, 0x5e, 0x07, 0x84, 0x74 } }, 64 },
	};

	return ranges[v6];
}

struct ip wg_copy_address(const char *node, bool v6)
{
	const struct cidr range = wg_copy_range(v6);
	uint64_t hash = stable_hash(BYTES_STR(node));
	struct ip ip = range.ip;

	if (!v6)
		hash = (hash ^ hash >> 32) & (UINT32_MAX >> range.bits);
	for (size_t i = ip.len; hash != 0; hash >>= 8)
		ip.bytes[--i] |= (uint8_t)hash;
	return ip;
}

static int compare_ages(const void *a, const void *b)
{
	const struct wg_node *x = *(const struct wg_node *const *)a,
			     *y = *(const struct wg_node *const *)b;

	if (x->created_s != y->created_s)
		return x->created_s < y->created_s ? -1 : 1;
	return strcmp(x->name, y->name);
}

static void list_nodes(struct builder *b, const struct wg_nodes *nodes, const struct wg_node *own)
{
	b->nodes = arena_alloc(&b->scratch, nodes->rows.count * sizeof(struct wg_node *));
	b->nodes[b->count++] = own;
	MAP_FOR(const struct wg_node, p, &nodes->rows)
		if (p != own)
			b->nodes[b->count++] = p;
	qsort(b->nodes + 1, b->count - 1, sizeof(struct wg_node *), compare_ages);
}

static bool has_pods(const struct builder *b, const struct wg_node *n, size_t v6)
{
	return b->site->links[v6].ip.len != 0 && n->pods[v6].ip.len != 0;
}

static bool is_in_ranges(const struct builder *b, const struct wg_node *n)
{
	for (size_t v6 = 0; v6 < 2; v6++)
		if (has_pods(b, n, v6) && !cidr_contains(&b->site->ranges[v6], &n->pods[v6]))
			return false;
	return true;
}

static void find_overlaps(struct builder *b)
{
	struct claim *claims = arena_alloc(&b->scratch, 2 * b->count * sizeof(*claims));
	size_t count = 0;

	b->overlaps = arena_zalloc(&b->scratch, b->count * sizeof(bool));
	for (size_t i = 0; i < b->count; i++)
		for (size_t v6 = 0; v6 < 2; v6++)
			if (has_pods(b, b->nodes[i], v6) && is_in_ranges(b, b->nodes[i]))
				claims[count++] = (struct claim){ b->nodes[i]->pods[v6], i };
	qsort(claims, count, sizeof(*claims), wg_cidr_cmp);
	for (size_t i = 0; i < count; i++) {
		const struct claim *outer = &claims[i];
		bool *lost = &b->overlaps[outer->node];
		size_t end = i + 1;

		while (!*lost && end < count && cidr_contains(&outer->pods, &claims[end].pods))
			*lost = claims[end++].node < outer->node;
		for (size_t inner = i + 1; !*lost && inner < end; inner++)
			b->overlaps[claims[inner].node] = true;
	}
}

static void find_owners(struct builder *b)
{
	const struct wg_node *own = b->nodes[0];

	for (size_t i = 0; i < b->count; i++) {
		const struct wg_node *n = b->nodes[i];
		const struct wg_node *owner = map_get(&b->keys, wg_key_bytes(&n->key));

		if (owner == own)
			b->mesh->key_copied = wg_key_is_set(&n->key);
		else if (owner == NULL || n->key_order < owner->key_order)
			map_set(&b->keys, wg_key_bytes(&n->key), (void *)n);
		for (size_t v6 = 0; v6 < 2; v6++) {
			/* The address of a machine that is off may have been given to another. */
			owner = map_get(&b->addresses, ip_bytes(&n->internal[v6]));
			if (owner == NULL || (owner != own && owner->down && !n->down))
				map_set(&b->addresses, ip_bytes(&n->internal[v6]), (void *)n);
		}
	}
}

/* A node that is down may not have finished its registration. */
static void add_fault(struct wg_mesh *m, const struct wg_node *n, const char *message)
{
	if (!n->down && m->fault_count < WG_FAULTS_MAX)
		m->faults[m->fault_count++] =
			(struct wg_fault){ arena_strdup(&m->arena, n->name), message };
}

static const char *find_refusal(const struct builder *b, size_t index)
{
	const struct wg_node *n = b->nodes[index];

	if (!wg_key_is_set(&n->key))
		return "Pods cannot reach this node: it has no valid key in " WG_KEY_NOTE
		       ". Is its podNetwork wireguard?";
	if (map_get(&b->keys, wg_key_bytes(&n->key)) != n)
		return "Pods cannot reach this node: it shows the WireGuard key of another node";
	if (!is_in_ranges(b, n))
		return "Pods cannot reach this node: its podCIDR is outside that of the cluster";
	if (b->overlaps[index])
		return "Pods cannot reach this node: its podCIDR overlaps that of another node";
	return NULL;
}

static void add_networks(struct builder *b, const struct wg_node *n, struct wg_member *member)
{
	for (size_t v6 = 0; v6 < 2; v6++) {
		const struct cidr address = cidr_of_ip(&n->internal[v6]);

		if (has_pods(b, n, v6))
			member->networks[member->network_count++] = n->pods[v6];
		if (address.ip.len == 0 || b->site->ranges[v6].ip.len == 0)
			continue;
		if (map_get(&b->addresses, ip_bytes(&address.ip)) != n ||
		    cidr_has(&b->site->ranges[v6], &address.ip)) {
			add_fault(b->mesh, n,
				  "Pods cannot reach the InternalIP of this node: it belongs to "
				  "another node or to pods");
			continue;
		}
		member->networks[member->network_count++] = address;
		wg_cidrs_add(&b->mesh->arena, &b->mesh->addresses, &address);
	}
}

/* A guess, since two sites may use the same private network. Only a handshake proves it. */
static bool is_nearby(const struct builder *b, const struct wg_node *n)
{
	const struct wg_node *own = b->nodes[0];

	for (size_t v6 = 0; v6 < 2; v6++)
		if ((n->internal[v6].len != 0 && cidr_has(&b->site->links[v6], &n->internal[v6])) ||
		    (n->external[v6].len != 0 && ip_eq(&n->external[v6], &own->external[v6])))
			return true;
	return own->zone[0] != '\0' && strcmp(own->zone, n->zone) == 0;
}

static void add_endpoints(const struct wg_site *site, const struct ip ips[2],
			  struct wg_member *member)
{
	for (size_t v6 = 0; v6 < 2; v6++)
		if (ips[v6].len != 0 && site->links[v6].ip.len != 0 &&
		    !cidr_has(&site->ranges[v6], &ips[v6]))
			member->endpoints[member->endpoint_count++] = ips[v6];
}

static void choose_endpoints(const struct builder *b, const struct wg_node *n,
			     struct wg_member *member)
{
	bool nearby = is_nearby(b, n);

	if (nearby)
		add_endpoints(b->site, n->internal, member);
	/* The router of a node behind NAT may forward the port, which saves the relay. */
	if (!n->behind_nat || b->mesh->behind_nat)
		add_endpoints(b->site, n->external, member);
	if (!nearby && !n->behind_nat)
		add_endpoints(b->site, n->internal, member);
}

/* Returns why the node is no member, or NULL. */
static const char *admit_for_pods(struct builder *b, size_t index, struct wg_member *member)
{
	add_networks(b, b->nodes[index], member);
	choose_endpoints(b, b->nodes[index], member);
	return find_refusal(b, index);
}

/* Not by a node that only reports it as its InternalIP, which could otherwise shut out any other. */
static bool is_taken_for_copies(const struct builder *b, const struct ip *address)
{
	const struct wg_node *owner = map_get(&b->addresses, ip_bytes(address));
	struct ip of_owner;

	if (owner == NULL)
		return false;
	of_owner = wg_copy_address(owner->name, ip_is_v6(address));
	return ip_eq(&of_owner, address);
}

/* As admit_for_pods. A writer sends from its InternalIP, so firewalls treat it as they do outside the device. */
static const char *admit_for_copies(struct builder *b, size_t index, struct wg_member *member)
{
	const struct wg_node *n = b->nodes[index];
	const bool v6 = ip_is_v6(&b->site->copies);
	const struct cidr range = wg_copy_range(v6);
	const struct ip address = wg_copy_address(n->name, v6), *internal = &n->internal[v6];

	if (map_get(&b->keys, wg_key_bytes(&n->key)) != n)
		return "Volumes cannot reach this node: it shows the WireGuard key of another node";
	if (internal->len == 0 || cidr_has(&range, internal) ||
	    map_get(&b->addresses, ip_bytes(internal)) != n)
		return "Volumes cannot reach this node: its InternalIP is unusable, or belongs to "
		       "another node";
	if (ip_eq(&address, &b->site->copies) || is_taken_for_copies(b, &address))
		return "Volumes cannot reach this node: its name yields the same address in "
		       "WireGuard as that of another node. Let it join under another name";
	member->networks[member->network_count++] = cidr_of_ip(&address);
	member->networks[member->network_count++] = cidr_of_ip(internal);
	member->endpoints[member->endpoint_count++] = *internal;
	map_set(&b->addresses,
		BYTES(arena_dup(&b->scratch, address.bytes, address.len), address.len), (void *)n);
	wg_cidrs_add(&b->mesh->arena, &b->mesh->addresses, &member->networks[1]);
	return NULL;
}

/* Both ends must choose the same relay, so only Nodes decide. The highest rank wins; 0 = never. */
static int rank_relay(const struct wg_node *n)
{
	if (n->behind_nat)
		return 0;
	return 1 + (n->down ? 0 : 2) + n->relay_label;
}

static void add_members(struct builder *b)
{
	struct wg_mesh *m = b->mesh;
	size_t elders = 0;
	int relay_rank = 0;

	m->members = arena_alloc(&m->arena, b->count * sizeof(*m->members));
	for (size_t i = 1; i < b->count; i++) {
		const struct wg_node *n = b->nodes[i];
		struct wg_member member = { .key = n->key,
					    .behind_nat = n->behind_nat,
					    .down = n->down,
					    .takes_copies = n->takes_copies,
					    .is_partner = map_get(b->partners,
								  BYTES_STR(n->name)) != NULL };
		const char *refusal;

		if (wg_carries_pods(b->site))
			refusal = admit_for_pods(b, i, &member);
		else if (wg_key_is_set(&n->key))
			refusal = admit_for_copies(b, i, &member);
		else /* It has had no volume yet. */
			continue;
		if (refusal != NULL) {
			add_fault(m, n, refusal);
			continue;
		}
		member.name = arena_strdup(&m->arena, n->name);
		if (rank_relay(n) > relay_rank) {
			relay_rank = rank_relay(n);
			m->relay = &m->members[m->member_count];
		}
		m->members[m->member_count++] = member;
		m->member_down |= n->down;
		elders += !n->down && compare_ages(&n, &b->nodes[0]) < 0;
	}
	m->reports = elders < REPORTERS;
}

/* With wrong ranges nothing can be routed, but the pods of all known nodes stay protected. */
static void list_pods(struct builder *b)
{
	struct wg_mesh *m = b->mesh;

	if (!is_in_ranges(b, b->nodes[0]))
		m->misconfigured = "the podCIDR of this Node is outside the key podCIDR of its "
				   "agent, which must be as on the masters";
	for (size_t v6 = 0; v6 < 2; v6++) {
		if (has_pods(b, b->nodes[0], v6))
			m->own[v6] = b->nodes[0]->pods[v6];
		if (b->site->ranges[v6].ip.len != 0)
			wg_cidrs_add(&m->arena, &m->pods, &b->site->ranges[v6]);
		for (size_t i = 0; m->misconfigured != NULL && i < b->count; i++)
			if (has_pods(b, b->nodes[i], v6))
				wg_cidrs_add(&m->arena, &m->pods, &b->nodes[i]->pods[v6]);
	}
	if (m->pods.count > 0)
		m->pods.count = cidr_merge(m->pods.items, m->pods.count);
}

struct wg_mesh *wg_mesh_new(const struct wg_site *site, const struct wg_nodes *nodes)
{
	const struct wg_node *own = map_get(&nodes->rows, BYTES_STR(site->name));
	struct builder b = { .site = site, .partners = &nodes->partners };

	if (own == NULL)
		return NULL;
	b.mesh = NEW(struct wg_mesh);
	b.mesh->behind_nat = own->behind_nat;
	list_nodes(&b, nodes, own);
	find_overlaps(&b);
	find_owners(&b);
	add_members(&b);
	if (wg_carries_pods(site))
		list_pods(&b);
	map_deinit(&b.keys);
	map_deinit(&b.addresses);
	arena_deinit(&b.scratch);
	return b.mesh;
}

void wg_mesh_free(struct wg_mesh *m)
{
	if (m != NULL)
		arena_deinit(&m->arena);
	free(m);
}
