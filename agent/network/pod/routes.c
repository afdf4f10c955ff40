/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: routes to the pods of other nodes.
 *
 * host-gw: one route for each node through its address; packets keep their source address and size.
 * Nodes must share a link. VXLAN: one device. The IPv4 gateway to a node's pods is the first address of
 * its pod network, as in flannel. Its MAC address is derived from that IP address (0a:58 and its
 * four bytes, as in CNI's bridge plugin), so that it need not be published. IPv6 packets between pods
 * use the same tunnel, which is over IPv6 only if the node has no IPv4 address.
 *
 * NETWORK_AUTO: the device, its neighbours and forwarding entries are the same for all nodes; only the
 * route to a neighbour, a node in the same subnet, may be direct. path.h decides that.
 */

#include "agent/network/pod/cni.h"
#include "agent/network/pod/routes.h"

struct known {
	char *address; /* Address of the node; "" for a route of the previous run. */
	char *mac_cidr;
	struct path path; /* Only that of a neighbour is ever direct. */
	bool seen;
	char cidr[];
};

/* More would fill the kernel's table of neighbours, which holds 1,024. */
#define PROBES_PER_ROUND 8

#define ADD(out, ...)       buf_add(out, &(struct link_change){ __VA_ARGS__ }, sizeof(struct link_change))
#define ADD_ROUTE(out, ...) ADD(out, LINK_ROUTE, __VA_ARGS__, .protocol = ROUTES_PROTOCOL)

/* Of an empty text these return an address of length 0. */
static struct cidr to_cidr(const char *text)
{
	struct cidr c;

	return cidr_parse(BYTES_STR(text), &c) ? c : (struct cidr){ 0 };
}

static struct ip to_ip(const char *text)
{
	struct ip ip;

	return ip_parse(BYTES_STR(text), &ip) ? ip : (struct ip){ 0 };
}

/* The four bytes in which the pod networks of nodes differ: in IPv6 the last ones of the prefix. */
static const uint8_t *find_node_bytes(const struct cidr *n)
{
	return n->ip.bytes + (n->ip.len == 4 || n->bits < 32 ? 0 : (n->bits + 7) / 8 - 4);
}

/* Link-local in IPv6, where Linux refuses a gateway that a route through another device covers. */
static struct ip tunnel_gateway(const struct cidr *pods)
{
	struct ip link_local = { .bytes = { 0xfe, 0x80, [11] = 1 }, .len = 16 };

	memcpy(link_local.bytes + 12, find_node_bytes(pods), 4);
	return ip_is_v6(&pods->ip) ? link_local : pods->ip;
}

static void derive_mac(const char *network, uint8_t ret[static 6])
{
	const struct cidr n = to_cidr(network);

	ret[0] = 0x0a;
	ret[1] = 0x58;
	memcpy(ret + 2, find_node_bytes(&n), 4);
}

/* For the VXLAN device, with the MAC address of the node that has this pod network. */
static void add_with_mac(struct buf *out, const char *network, struct link_change c)
{
	c.device = ROUTES_VXLAN;
	derive_mac(network, c.mac);
	buf_add(out, &c, sizeof(c));
}

/* Is this the IP family of the VXLAN packets, whose entries name the other nodes? */
static bool is_tunnel_family(const struct route_config *config, const struct ip *ip)
{
	return (ip->len == 16) == (config->address[0] == '\0');
}

void routes_base(const struct route_config *config, struct buf *out)
{
	const char *cidr = config->own_cidr[0] != '\0' ? config->own_cidr : config->own_cidr_v6;
	const struct ip own[] = { to_ip(config->address), to_ip(config->address_v6) };
	const struct ip dns = to_ip(config->cluster_dns);

	for (int v6 = 0; v6 < 2; v6++) {
		const struct cidr services =
			to_cidr(v6 ? config->service_cidr_v6 : config->service_cidr);

		if (services.ip.len != 0)
			ADD_ROUTE(out, config->device, .to = services, .source = own[v6]);
	}
	if (dns.len != 0)
		ADD(out, LINK_ADDRESS, "lo", .to = cidr_of_ip(&dns));
	if (!network_has_vxlan(config->backend) || cidr[0] == '\0')
		return;
	ADD(out, LINK_DEVICE, ROUTES_VXLAN, .type = "vxlan", .parent = config->device,
	    .source = own[own[0].len == 0]);
	/* With NETWORK_AUTO pods may have a larger MTU, so the device keeps the one that the kernel derives from its parent. */
	add_with_mac(out, cidr,
		     (struct link_change){
			     LINK_UP, .mtu = config->backend == NETWORK_AUTO ? 0 : config->mtu });
	for (int v6 = 0; v6 < 2; v6++) {
		const struct ip pods = to_cidr(v6 ? config->own_cidr_v6 : config->own_cidr).ip;

		if (pods.len != 0)
			ADD(out, LINK_ADDRESS, ROUTES_VXLAN, .to = cidr_of_ip(&pods));
	}
}

static bool is_neighbour(const struct route_config *config, const char *address)
{
	const struct ip ip = to_ip(address);

	return config->backend == NETWORK_AUTO && ip.len != 0 &&
	       cidr_has(&config->links[ip_is_v6(&ip)], &ip);
}

static void add_route(const struct route_config *config, const struct known *k, struct buf *out)
{
	const struct cidr pods = to_cidr(k->cidr);
	const struct ip address = to_ip(k->address);
	const bool is_direct = config->backend == NETWORK_HOST_GW ||
			       (is_neighbour(config, k->address) && !path_is_tunnel(&k->path));

	if (is_direct)
		ADD_ROUTE(out, config->device, .to = pods, .via = address);
	if (config->backend == NETWORK_HOST_GW || k->mac_cidr[0] == '\0')
		return;
	add_with_mac(out, k->mac_cidr,
		     (struct link_change){ LINK_NEIGHBOUR, .via = tunnel_gateway(&pods) });
	if (is_tunnel_family(config, &pods.ip))
		add_with_mac(out, k->mac_cidr,
			     (struct link_change){ LINK_FORWARDING, .via = address });
	if (!is_direct)
		ADD_ROUTE(out, ROUTES_VXLAN, .to = pods, .via = tunnel_gateway(&pods),
			  .onlink = true);
}

static void remove_route(const struct route_config *config, const struct known *k, struct buf *out)
{
	const struct cidr pods = to_cidr(k->cidr);

	ADD_ROUTE(out, .remove = true, .to = pods);
	if (!network_has_vxlan(config->backend))
		return;
	ADD(out, LINK_NEIGHBOUR, ROUTES_VXLAN, .remove = true, .via = tunnel_gateway(&pods));
	if (k->address[0] != '\0' && is_tunnel_family(config, &pods.ip))
		add_with_mac(out, k->cidr,
			     (struct link_change){ LINK_FORWARDING, .remove = true,
						   .via = to_ip(k->address) });
}

static void known_free(struct known *k)
{
	if (k == NULL)
		return;
	free(k->address);
	free(k->mac_cidr);
	free(k);
}

static struct known *remember_route(struct routes *r, const char *cidr, const char *address,
				    const char *mac_cidr)
{
	size_t len = strlen(cidr) + 1;
	struct known *k = mem_zalloc(sizeof(*k) + len);

	memcpy(k->cidr, cidr, len);
	k->address = mem_strdup(address);
	k->mac_cidr = mem_strdup(mac_cidr);
	known_free(map_remove(&r->known, BYTES_STR(cidr)));
	map_set(&r->known, BYTES_STR(k->cidr), k);
	return k;
}

void routes_learn(struct routes *r, const char *cidr, bool is_tunnel,
		  const struct route_config *config)
{
	if (strcmp(cidr, config->service_cidr) != 0 && strcmp(cidr, config->service_cidr_v6) != 0)
		remember_route(r, cidr, "", "")->path.state =
			is_tunnel ? PATH_SWITCHING : PATH_TESTING;
}

/* `earlier`: the route to these pods so far, or NULL. */
static struct known *add_node(struct routes *r, const struct route_config *config,
			      const struct route_node *node, const struct known *earlier,
			      struct buf *out)
{
	const bool is_learned = earlier != NULL && earlier->address[0] == '\0';
	struct path path = is_learned ? earlier->path : (struct path){ 0 };
	struct known *k = remember_route(r, node->pod_cidr, node->address, node->mac_cidr);

	if (!is_neighbour(config, node->address))
		path = (struct path){ PATH_TUNNEL, .due_ms = UINT64_MAX };
	k->path = path;
	add_route(config, k, out);
	return k;
}

void routes_update(struct routes *r, const struct route_config *config,
		   const struct route_node *nodes, size_t count, struct buf *out)
{
	size_t pos = 0;
	struct bytes key;
	void *p;

	if (config->backend == NETWORK_NONE)
		return;
	while (map_next(&r->known, &pos, &key, &p))
		((struct known *)p)->seen = false;
	r->neighbours = 0;
	for (size_t i = 0; i < count; i++) {
		struct known *k = map_get(&r->known, BYTES_STR(nodes[i].pod_cidr));

		if (k == NULL || strcmp(k->address, nodes[i].address) != 0)
			k = add_node(r, config, &nodes[i], k, out);
		r->neighbours += is_neighbour(config, k->address);
		k->seen = true;
	}
	pos = 0;
	while (map_next(&r->known, &pos, &key, &p)) {
		struct known *k = p;

		if (k->seen)
			continue;
		remove_route(config, k, out);
		map_remove(&r->known, key);
		known_free(k);
	}
}

void routes_deinit(struct routes *r)
{
	MAP_FOR(void, p, &r->known)
		known_free(p);
	map_deinit(&r->known);
}

/* ---- paths ---- */

static void step_path(const struct routes *r, struct known *k, enum path_event event,
		      uint64_t now_ms, struct buf *probes)
{
	struct route_probe probe = { path_step(&k->path, event, r->neighbours, now_ms),
				     to_cidr(k->cidr) };

	derive_mac(k->mac_cidr, probe.mac);
	if (probe.action.sends_echo || probe.action.message != PATH_NOTHING)
		buf_add(probes, &probe, sizeof(probe));
}

void routes_step_path(struct routes *r, const struct route_config *config, const char *cidr,
		      enum path_event event, uint64_t now_ms, struct buf *probes, struct buf *out)
{
	struct known *k = map_get(&r->known, BYTES_STR(cidr));
	bool was_tunnel;

	if (k == NULL || k->address[0] == '\0')
		return;
	was_tunnel = path_is_tunnel(&k->path);
	step_path(r, k, event, now_ms, probes);
	if (path_is_tunnel(&k->path) != was_tunnel)
		add_route(config, k, out);
}

uint64_t routes_test_paths(struct routes *r, uint64_t now_ms, struct buf *probes)
{
	struct known *first = NULL;

	/* Those that have waited longest, so that silent nodes starve no others. */
	for (size_t sent = 0;; sent++, first = NULL) {
		MAP_FOR(struct known, k, &r->known)
			if (k->address[0] != '\0' &&
			    (first == NULL || k->path.due_ms < first->path.due_ms))
				first = k;
		if (first == NULL)
			return UINT64_MAX;
		if (first->path.due_ms > now_ms || sent == PROBES_PER_ROUND)
			return max(first->path.due_ms, now_ms + PATH_ROUND_MS);
		step_path(r, first, PATH_DUE, now_ms, probes);
	}
}

/* ---- restoring ---- */

static bool has_address(const struct route_device *d, const struct ip *ip)
{
	for (size_t i = 0; i < d->address_count; i++)
		if (ip_cmp(&d->addresses[i], ip) == 0)
			return true;
	return false;
}

/* The address of a pod network (offset 0, on the VXLAN device) or its gateway (1, on the bridge). */
static bool find_own_address(const struct route_config *config, bool v6, uint8_t offset,
			     struct cidr *ret)
{
	if (!cidr_parse_network(BYTES_STR(v6 ? config->own_cidr_v6 : config->own_cidr), ret))
		return false;
	ret->ip.bytes[ret->ip.len - 1] |= offset;
	return true;
}

static bool is_device_whole(const struct route_config *config, const struct route_device *d,
			    uint8_t offset)
{
	struct cidr own;

	for (int v6 = 0; v6 < 2; v6++)
		if (find_own_address(config, v6, offset, &own) && !has_address(d, &own.ip))
			return false;
	return d->up;
}

const char *routes_missing(const struct routes *r, const struct route_config *config,
			   const struct route_state *state)
{
	size_t routes = (config->service_cidr[0] != '\0') + (config->service_cidr_v6[0] != '\0');
	size_t entries = 0;
	/* Neighbours can do without the tunnel. */
	const bool vxlan = network_has_vxlan(config->backend) &&
			   !(r->lacks_vxlan && config->backend == NETWORK_AUTO &&
			     r->neighbours == r->known.count);
	struct ip ip;

	MAP_FOR(struct known, p, &r->known) {
		if (!ip_parse(BYTES_STR(p->address), &ip))
			continue;
		routes++;
		entries += 1 + is_tunnel_family(config, &ip);
	}
	if (ip_parse(BYTES_STR(config->cluster_dns), &ip) && !has_address(&state->loopback, &ip))
		return "lo lacks the address of the cluster DNS";
	if (state->has_pods && !is_device_whole(config, &state->bridge, 1))
		return "the bridge " CNI_BRIDGE " is missing, down or without its address";
	if (state->loose_count > 0)
		return "the interface of a pod is down or not on the bridge " CNI_BRIDGE;
	if (vxlan && !is_device_whole(config, &state->vxlan, 0))
		return "the device " ROUTES_VXLAN " is missing, down or without its address";
	if (vxlan && state->tunnel_entry_count < entries)
		return "the device " ROUTES_VXLAN " lacks entries for other nodes";
	if (state->route_count < routes)
		return "routes to Services or to pods of other nodes are missing";
	return NULL;
}

/* As the CNI plugin `bridge` leaves it. */
static void restore_bridge(const struct route_config *config, const struct route_state *state,
			   const uint8_t mac[6], struct buf *out)
{
	struct link_change bridge = { LINK_DEVICE, CNI_BRIDGE, .type = "bridge",
				      .mtu = config->mtu };
	struct cidr gateway;

	memcpy(bridge.mac, mac, sizeof(bridge.mac));
	buf_add(out, &bridge, sizeof(bridge));
	ADD(out, LINK_UP, CNI_BRIDGE);
	for (int v6 = 0; v6 < 2; v6++)
		if (find_own_address(config, v6, 1, &gateway) &&
		    !has_address(&state->bridge, &gateway.ip))
			ADD(out, LINK_ADDRESS, CNI_BRIDGE, .to = gateway);
	for (size_t i = 0; i < state->loose_count; i++) {
		ADD(out, LINK_UP, state->loose_ports[i], .parent = CNI_BRIDGE);
		ADD(out, LINK_HAIRPIN, state->loose_ports[i]);
	}
}

void routes_restore(const struct routes *r, const struct route_config *config,
		    const struct route_state *state, const uint8_t bridge_mac[6], struct buf *out)
{
	if (state->has_pods)
		restore_bridge(config, state, bridge_mac, out);
	routes_base(config, out);
	MAP_FOR(const struct known, k, &r->known) {
		if (k->address[0] != '\0')
			add_route(config, k, out);
	}
}
