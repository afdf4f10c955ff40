/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see policy_proxy.h. The user of a socket tells HAProxy from other programs of the node.
 *
 *   postrouting  nat     to a pod: the source becomes the address of this node's proxy
 *                filter  to a pod of this node: its ingress rules, since the packet is not forwarded
 *   input        filter  from a pod of this node: its egress rules, for the same reason
 *
 * That address is the pods' gateway. Nothing else sends from it to other nodes, whereas the node's own address,
 * and that of its tunnel, are also those of hostNetwork pods and of masqueraded clients. The translation needs no
 * device with the address, so it works before the node's first pod.
 *
 * A node port, host port or external address leads to pods that policy_access.h cannot see. On such a
 * path HAProxy therefore counts as its node, like any masqueraded client.
 */
#include "agent/network/policy/policy_proxy.h"

#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/proxy/proxy_pod.h"

#define SOURCE_HOOK "type nat hook postrouting priority srcnat - 5; policy accept;"

static const char *name_family(const struct policy_proxies *p)
{
	return p->v6 ? "ip6" : "ip";
}

/* ---- the proxies ---- */

static int by_address(const void *a, const void *b)
{
	const struct policy_proxy *x = a, *y = b;

	return ip_cmp(&x->address, &y->address) ?: ip_cmp(&x->node, &y->node);
}

static bool read_proxy(const struct node_row *row, bool v6, struct policy_proxy *ret)
{
	struct cidr pods;

	for (size_t i = 0; i < row->cidr_count; i++) {
		if (!cidr_parse_network(BYTES_STR(row->cidrs[i]), &pods) ||
		    ip_is_v6(&pods.ip) != v6 || pods.bits == ip_bits(&pods.ip))
			continue;
		*ret = (struct policy_proxy){ .address = proxy_pod_address(&pods),
					      .pods = pods,
					      .knows_proxies = row->knows_proxies };
		(void)ip_parse(BYTES_STR(row->addresses[v6]), &ret->node);
		return true;
	}
	return false;
}

struct policy_proxies policy_proxies_list(struct arena *a, const struct policy_rows *r, bool v6)
{
	struct policy_proxies p = { .rows = r, .v6 = v6 };

	if (r->site.nodes == NULL)
		return p;
	p.items = arena_alloc(a, (r->site.nodes->rows.count + 1) * sizeof(*p.items));
	MAP_FOR(const struct node_row, row, &r->site.nodes->rows)
		if (read_proxy(row, v6, &p.items[p.count]))
			p.items[p.count++].is_own = strcmp(row->name, r->site.node) == 0;
	qsort(p.items, p.count, sizeof(*p.items), by_address);
	for (size_t i = 0; i < p.count; i++)
		if (p.items[i].is_own)
			p.own = &p.items[i];
	return p;
}

bool policy_proxy_runs(const struct policy_rows *r)
{
	return r->ingress_ports[0] != 0 || r->ingress_ports[1] != 0 || r->has_gateways;
}

static const struct value *get_namespace_labels(const void *data, const char *name)
{
	return policy_rows_namespace_labels(data, name);
}

bool policy_proxy_is_selected(const struct policy_rows *r, const char *ns,
			      const struct value *peers)
{
	VALUE_FOR(peer, peers)
		if (proxy_pod_is_selected(peer, BYTES_STR(ns),
					  (struct proxy_pod_namespaces){ get_namespace_labels, r }))
			return true;
	return false;
}

/* ---- declarations ---- */

/* `networks`: struct cidr, in any order. */
static void write_set(const struct policy_proxies *p, const char *name, struct buf *networks,
		      struct buf *out)
{
	struct cidr *list = (struct cidr *)networks->data;
	const size_t count = cidr_merge(list, networks->len / sizeof(*list));
	char text[CIDR_TEXT_MAX];

	buf_printf(out, "set %s {\ntype %s\nflags interval\n", name,
		   p->v6 ? "ipv6_addr" : "ipv4_addr");
	for (size_t i = 0; i < count; i++)
		buf_printf(out, "%s%s", i == 0 ? "elements = { " : ",\n",
			   cidr_text_short(&list[i], text));
	buf_add_str(out, count > 0 ? " }\n}\n" : "}\n");
}

static void add_address(struct buf *networks, const struct ip *address)
{
	const struct cidr network = cidr_of_ip(address);

	buf_add(networks, &network, sizeof(network));
}

static void add_tunnels(const struct policy_proxies *p, struct buf *networks)
{
	for (size_t i = 0; p->rows->site.has_tunnel && i < p->count; i++)
		add_address(networks, &p->items[i].pods.ip);
}

/* One rule for each port at which HAProxy listens. */
static void write_for_ports(const struct policy_proxies *p, const char *rest, struct buf *out)
{
	const uint16_t *ports = p->rows->ingress_ports;

	for (size_t i = 0; i < ARRAY_SIZE(p->rows->ingress_ports); i++)
		if (ports[i] != 0)
			buf_printf(out, "tcp dport %u %s\n", ports[i], rest);
	if (p->rows->has_gateways)
		buf_printf(out, "tcp dport %d-%d %s\n", GATEWAY_PROXY_PORT_FIRST,
			   GATEWAY_PROXY_PORT_FIRST + GATEWAY_PROXY_PORTS - 1, rest);
}

/* Only the chain `proxy` passes on packets for this node, and only those for HAProxy. */
static void write_destinations(const struct policy_proxies *p, struct buf *out)
{
	const struct node_rows none = { 0 }, *nodes = p->rows->site.nodes ?: &none;
	scoped_buf addresses = { 0 };

	MAP_FOR(const struct node_row, row, &nodes->rows)
		for (size_t i = 0; i < row->ip_count; i++)
			if (ip_is_v6(&row->ips[i]) == p->v6)
				add_address(&addresses, &row->ips[i]);
	add_tunnels(p, &addresses);
	write_set(p, "nodes", &addresses, out);
	buf_add_str(out, "chain " POLICY_TO_PROXY " {\nfib daddr type local accept\n");
	write_for_ports(p, p->v6 ? "ip6 daddr @nodes accept" : "ip daddr @nodes accept", out);
	buf_add_str(out, "}\n");
}

void policy_proxies_write_peers(const struct policy_proxies *p, bool ingress, bool egress,
				struct buf *out)
{
	scoped_buf addresses = { 0 };
	scoped_buf tunnels = { 0 };

	for (size_t i = 0; i < p->count; i++)
		add_address(&addresses, &p->items[i].address);
	if (ingress && p->count > 0)
		write_set(p, POLICY_PROXIES, &addresses, out);
	add_tunnels(p, &tunnels);
	if (egress && tunnels.len > 0)
		write_set(p, POLICY_TUNNELS, &tunnels, out);
	if (egress && policy_proxy_runs(p->rows))
		write_destinations(p, out);
}

/* Matches connections that were translated from another address than a cluster IP. */
static void write_other_translation(const struct policy_proxies *p, struct buf *out)
{
	const struct cidr *services = &p->rows->site.services[p->v6];
	char text[CIDR_TEXT_MAX];

	buf_add_str(out, "ct status dnat ");
	if (services->ip.len != 0)
		buf_printf(out, "ct original %s daddr != %s ", name_family(p),
			   cidr_text_short(services, text));
}

/*
 * Precedes the masquerading of proxy_rules.c. A node without the feature admits only the address that its
 * policies name, so its pods see that of this node.
 */
void policy_proxies_write_source(const struct policy_proxies *p, struct buf *out)
{
	scoped_buf ranges = { 0 };
	char text[IP_TEXT_MAX];

	if (p->own == NULL || !policy_proxy_runs(p->rows))
		return;
	for (size_t i = 0; i < p->count; i++)
		if (p->items[i].is_own || p->items[i].knows_proxies)
			buf_add(&ranges, &p->items[i].pods, sizeof(struct cidr));
	write_set(p, "pod_ranges", &ranges, out);
	buf_add_str(out, "chain proxy_source {\n" SOURCE_HOOK "\n");
	write_other_translation(p, out);
	buf_printf(out, "accept\nmeta skuid %u %s daddr @pod_ranges snat to %s\n}\n",
		   p->rows->site.proxy_user, name_family(p), ip_text(&p->own->address, text));
}

void policy_proxy_write_source_alone(const struct policy_rows *r, bool v6, struct buf *out)
{
	scoped_arena a = { 0 };
	const struct policy_proxies p = policy_proxies_list(&a, r, v6);
	const char *table = arena_printf(&a, "%s " POLICY_TABLE, name_family(&p));

	if (p.own == NULL || !policy_proxy_runs(r))
		return;
	buf_printf(out, "add table %s\n", table);
	buf_printf(out, "add chain %s proxy_source { " SOURCE_HOOK " }\n", table);
	buf_printf(out, "flush chain %s proxy_source\ntable %s {\n", table, table);
	policy_proxies_write_source(&p, out);
	buf_add_str(out, "}\n");
}

/* After the translation of the source; and for other paths before masquerading gives them the same one. */
static void write_ingress_hooks(const struct policy_proxies *p, struct buf *out)
{
	const unsigned user = p->rows->site.proxy_user;

	buf_printf(out,
		   "chain from_proxy {\ntype filter hook postrouting priority srcnat + 5; "
		   "policy accept;\nct state new meta skuid %u %s daddr vmap @" POLICY_TO_POD
		   "\n}\n",
		   user, name_family(p));
	buf_printf(out,
		   "chain from_proxy_as_node {\ntype filter hook output priority -4; "
		   "policy accept;\nct state new meta skuid %u ",
		   user);
	write_other_translation(p, out);
	buf_printf(out, "%s daddr vmap @" POLICY_TO_POD "\n}\n", name_family(p));
}

void policy_proxies_write_hooks(const struct policy_proxies *p, bool ingress, bool egress,
				struct buf *out)
{
	if (!policy_proxy_runs(p->rows))
		return;
	if (ingress && p->own != NULL)
		write_ingress_hooks(p, out);
	if (!egress)
		return;
	buf_add_str(out, "chain proxy {\ntype filter hook input priority -4; policy accept;\n"
			 "ct state established,related accept\n");
	write_for_ports(
		p, p->v6 ? "ip6 saddr vmap @" POLICY_FROM_POD : "ip saddr vmap @" POLICY_FROM_POD,
		out);
	buf_add_str(out, "}\n");
}
