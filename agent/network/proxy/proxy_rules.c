/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the nftables table of the service proxy: maps, fixed chains, and chains that choose one of
 * N endpoints.
 *
 *   prerouting  filter  drops packets that loadBalancerSourceRanges do not allow, and packets from
 *                       outside from or to 127.0.0.0/8, which is routed (rules.c) so that host and
 *                       node ports work on it
 *               nat     service addresses, host ports, node ports -> chain that chooses an endpoint
 *   output      nat     the same for packets sent by this node, after loadBalancerSourceRanges
 *   input, forward, output  filter  reject service addresses without endpoints
 *   postrouting nat     masquerade where replies would not return through this node
 *
 * A chain that chooses an endpoint sets the packet's mark to a random slot and looks up the
 * endpoint by {address, protocol, port, mark}. With affinity, the client's previous mark is looked
 * up first. If its endpoint no longer exists, the chain deletes the affinity entry and chooses
 * again. Removed pods thus need no cleanup, and updates need not know the clients.
 *
 * nftables has no other variable than the mark. Other programs route and filter by it, so it is
 * saved before the choice and restored directly after the translation.
 *
 * As in kube-proxy, bit 0x4000 of the connection mark requests masquerading.
 */
#include <stdio.h>

#include "agent/network/pod/cni.h"
#include "agent/network/proxy/proxy_impl.h"

#define TABLE "tripod"
#define ADMIT "ct mark set ct mark or " PROXY_MARK_ADMITTED
/* In the connection mark between save_mark and restore_mark. */
#define MARK_SAVED "0x2000"

/* Expressions of an address family; key_ip and KEY_PORT look up a frontend. */
struct words {
	const char *ip, *type, *loopback, *key_ip;
	/* Clients are known by a hash: libnftables 1.0.6 aborts when a rule adds a key of more than 16
	 * bytes to a map. Clients with the same hash share an endpoint. */
	bool hashed;
};
static const struct words words[2] = {
	{ "ip", "ipv4_addr", "127.0.0.0/8", "ip daddr . meta l4proto . th dport", false },
	{ "ip6", "ipv6_addr", "::1", "ip6 daddr . meta l4proto . th dport", true },
};
#define OWN_VXLAN "udp dport 8472 @th,96,24 1" /* With the network identifier 1. */
#define KEY_PORT  "meta l4proto . th dport"

struct map_row {
	const char *name, *kind, *key, *value, *flags;
};
/* %T is replaced by the address type of the family. */
static const struct map_row maps[PROXY_MAP_COUNT] = {
	[MAP_SERVICE_IPS] = { "service_ips", "map", "%T . inet_proto . inet_service", "verdict" },
	[MAP_SERVICE_IPS_EXTERNAL] = { "service_ips_external", "map",
				       "%T . inet_proto . inet_service", "verdict" },
	[MAP_ENDPOINTS] = { "endpoints", "map", "%T . inet_proto . inet_service . mark",
			    "%T . inet_service" },
	[MAP_ENDPOINT_IDS] = { "endpoint_ids", "map", "%T . inet_proto . inet_service . mark",
			       "mark" },
	[MAP_NODE_PORTS] = { "node_ports", "map", "inet_proto . inet_service", "verdict" },
	[MAP_NODE_PORTS_EXTERNAL] = { "node_ports_external", "map", "inet_proto . inet_service",
				      "verdict" },
	[MAP_NODE_PORT_ENDPOINTS] = { "node_port_endpoints", "map",
				      "inet_proto . inet_service . mark", "%T . inet_service" },
	[MAP_NODE_PORT_IDS] = { "node_port_ids", "map", "inet_proto . inet_service . mark",
				"mark" },
	[MAP_HOST_PORTS] = { "host_ports", "map", "inet_proto . inet_service",
			     "%T . inet_service" },
	[MAP_HOST_IP_PORTS] = { "host_ip_ports", "map", "%T . inet_proto . inet_service",
				"%T . inet_service" },
	[SET_REFUSED_IPS] = { "refused_ips", "set", "%T . inet_proto . inet_service" },
	[SET_REFUSED_PORTS] = { "refused_ports", "set", "inet_proto . inet_service" },
	[SET_CLUSTER_IPS] = { "cluster_ips", "set", "%T" },
	[SET_FIREWALL] = { "firewall", "set", "%T . inet_proto . inet_service" },
	[SET_FIREWALL_ALLOWED] = { "firewall_ranges", "set",
				   "%T . inet_proto . inet_service . %T . %T" },
	[SET_HAIRPIN] = { "hairpin", "set", "%T . %T" },
	[SET_OWN_PODS] = { "own_pods", "set", "%T", NULL, "interval" },
	[SET_PODS_AND_NODES] = { "pods_and_nodes", "set", "%T", NULL, "interval" },
	[SET_NO_MASQUERADE] = { "no_masquerade", "set", "%T", NULL, "interval" },
	[SET_GLOBAL_PODS] = { "global_pods", "set", "%T", NULL, "interval" },
	[SET_INTERNAL_PORTS] = { "internal_ports", "set", "inet_proto . inet_service" },
};

const char *proxy_map_name(enum proxy_map map)
{
	return maps[map].name;
}

/* Appends text, replacing %T by the address type. */
static void add_type(struct buf *out, const char *text, const char *type)
{
	for (; *text != '\0'; text++) {
		if (text[0] == '%') {
			buf_add_str(out, type);
			text++;
		} else {
			buf_add_byte(out, (uint8_t)*text);
		}
	}
}

static void add_map(const struct words *w, const struct map_row *m, const char *suffix,
		    struct buf *out)
{
	buf_printf(out, "add %s %s " TABLE " %s%s { type ", m->kind, w->ip, m->name, suffix);
	add_type(out, m->key, w->type);
	if (m->value != NULL) {
		buf_add_str(out, " : ");
		add_type(out, m->value, w->type);
	}
	if (m->flags != NULL)
		buf_printf(out, "; flags %s", m->flags);
	buf_add_str(out, "; }\n");
}

bool proxy_map_has_standby(enum proxy_map map)
{
	return map == MAP_ENDPOINTS || map == MAP_ENDPOINT_IDS || map == MAP_NODE_PORT_ENDPOINTS ||
	       map == MAP_NODE_PORT_IDS;
}

void proxy_standby_add(bool v6, struct buf *out)
{
	for (int i = 0; i < PROXY_MAP_COUNT; i++)
		if (proxy_map_has_standby((enum proxy_map)i))
			add_map(&words[v6], &maps[i], STANDBY, out);
}

void proxy_standby_delete(bool v6, struct buf *out)
{
	for (int i = 0; i < PROXY_MAP_COUNT; i++)
		if (proxy_map_has_standby((enum proxy_map)i))
			buf_printf(out, "delete map %s " TABLE " %s" STANDBY "\n", words[v6].ip,
				   maps[i].name);
}

static void add_maps(const struct words *w, struct buf *out)
{
	for (size_t i = 0; i < PROXY_MAP_COUNT; i++) {
		add_map(w, &maps[i], "", out);
		buf_printf(out, "flush %s %s " TABLE " %s\n", maps[i].kind, w->ip, maps[i].name);
	}
	/* Client affinity. Filled by the kernel and never flushed. */
	for (int port = 0; port < 2; port++) {
		buf_printf(out, "add map %s " TABLE " %s { type ", w->ip,
			   port ? "node_port_affinity" : "affinity");
		for (int i = port; i < 2 && !w->hashed; i++)
			buf_printf(out, "%s . ", w->type);
		buf_add_str(out, w->hashed ? "mark" : "inet_proto . inet_service");
		buf_add_str(out, " : mark; size 262144; flags dynamic,timeout; timeout 3h; }\n");
	}
}

static void add_chain(struct buf *out, const struct words *w, const char *name, const char *hook)
{
	if (hook == NULL)
		buf_printf(out, "add chain %s " TABLE " %s\n", w->ip, name);
	else
		buf_printf(out, "add chain %s " TABLE " %s { type %s; policy accept; }\n", w->ip,
			   name, hook);
}

static void add_rule(struct buf *out, const struct words *w, const char *chain, const char *fmt,
		     ...) PRINTF_LIKE(4, 5);
static void add_rule(struct buf *out, const struct words *w, const char *chain, const char *fmt,
		     ...)
{
	char text[512];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	buf_printf(out, "add rule %s " TABLE " %s %s\n", w->ip, chain, text);
}

/* Translation to endpoints, shared by prerouting and output. Node ports and host ports work only
 * on the node's own addresses, whatever hostIP a pod specifies, and not on the cluster's DNS
 * address, which every node has. */
static void add_translate(const struct proxy_config *config, const struct words *w, struct buf *out)
{
	bool v6 = w == &words[1],
	     serves_dns = !config->external_proxy && config->cluster_dns.len == (v6 ? 16 : 4);
	char dns[IP_TEXT_MAX], server[IP_TEXT_MAX];

	ip_text(&config->cluster_dns, dns);
	add_chain(out, w, "translate", NULL);
	add_rule(out, w, "translate", "%s vmap @service_ips", w->key_ip);
	for (int udp = 0; udp < 2 && serves_dns; udp++)
		add_rule(out, w, "translate", "%s daddr %s %s dport 53 " ADMIT " dnat to %s%s%s:%u",
			 w->ip, dns, udp ? "udp" : "tcp", v6 ? "[" : "",
			 ip_text(&config->dns_endpoint, server), v6 ? "]" : "", PROXY_DNS_PORT);
	/* IPv6 does not route its loopback address. */
	if (v6)
		add_rule(out, w, "translate", "%s daddr %s return", w->ip, w->loopback);
	add_rule(out, w, "translate", "fib daddr type != local return");
	if (serves_dns)
		add_rule(out, w, "translate", "%s daddr %s return", w->ip, dns);
	add_rule(out, w, "translate", "dnat %s to %s map @host_ip_ports", w->ip, w->key_ip);
	add_rule(out, w, "translate", "dnat %s to " KEY_PORT " map @host_ports", w->ip);
	add_rule(out, w, "translate", KEY_PORT " vmap @node_ports");
}

/*
 * Most packets have no mark and need no entry. An id is a hash of 32 bits, which is enough since an
 * entry lasts only from one hook to the next. Before Linux 5.10 a new connection has no id, and its
 * first packet ends without a mark. A chain of the type route repeats the route lookup.
 */
static void add_saved_marks(const struct words *w, struct buf *out)
{
	static const char *const hooks[][2] = {
		{ "mark_prerouting", "filter hook prerouting priority -99" },
		{ "mark_output", "route hook output priority -99" },
	};

	buf_printf(out,
		   "add map %s " TABLE " marks { typeof ct id : meta mark; size 262144; "
		   "flags dynamic,timeout; timeout 5s; }\n",
		   w->ip);
	add_chain(out, w, "save_mark", NULL);
	add_rule(out, w, "save_mark", "ct mark set ct mark or " MARK_SAVED);
	add_rule(out, w, "save_mark", "meta mark != 0 update @marks { ct id : meta mark }");
	add_chain(out, w, "restore_mark", NULL);
	add_rule(out, w, "restore_mark", "ct mark set ct mark xor " MARK_SAVED " meta mark set 0");
	add_rule(out, w, "restore_mark",
		 "meta mark set ct id map @marks delete @marks { ct id : meta mark }");
	for (size_t i = 0; i < ARRAY_SIZE(hooks); i++) {
		add_chain(out, w, hooks[i][0], hooks[i][1]);
		add_rule(out, w, hooks[i][0],
			 "ct mark and " MARK_SAVED " != 0 "
			 "ct status and (dnat | confirmed) == dnat goto restore_mark");
	}
}

static void add_nat(const struct proxy_config *config, const struct words *w, struct buf *out)
{
	add_translate(config, w, out);
	add_chain(out, w, "nat_prerouting", "nat hook prerouting priority dstnat");
	add_rule(out, w, "nat_prerouting", "%s saddr != @own_pods %s vmap @service_ips_external",
		 w->ip, w->key_ip);
	add_rule(out, w, "nat_prerouting",
		 "%s saddr != @own_pods %s daddr != %s fib daddr type local " KEY_PORT
		 " vmap @node_ports_external",
		 w->ip, w->ip, w->loopback);
	add_rule(out, w, "nat_prerouting", "jump translate");
	add_chain(out, w, "nat_output", "nat hook output priority -100");
	add_rule(out, w, "nat_output", "jump translate");
	add_chain(out, w, "nat_postrouting", "nat hook postrouting priority srcnat");
	/* Random ports: connections that begin at once could otherwise get the same one. */
	add_rule(out, w, "nat_postrouting",
		 "ct status dnat ct mark and 0x4000 == 0x4000 masquerade fully-random");
	/* Packets sent to a port on 127.0.0.1 need a source address that can be answered. */
	if (w == &words[0])
		add_rule(out, w, "nat_postrouting",
			 "ct status dnat oifname != \"lo\" ip saddr %s masquerade", w->loopback);
	/*
	 * A pod that reaches itself through a service must not see its own address as the client.
	 */
	add_rule(out, w, "nat_postrouting",
		 "ct status dnat %s saddr . %s daddr @hairpin masquerade", w->ip, w->ip);
	if (config->external_network)
		return;
	add_rule(out, w, "nat_postrouting",
		 "%s saddr @own_pods %s daddr != @no_masquerade %s saddr != @global_pods "
		 "fib daddr type != local masquerade",
		 w->ip, w->ip, w->ip);
}

static void add_admit(const struct words *w, struct buf *out)
{
	add_chain(out, w, "admit", NULL);
	add_rule(out, w, "admit", "iifname \"" CNI_BRIDGE "\" " ADMIT " return");
	add_rule(out, w, "admit", "ct mark and 0x4000 == 0x4000 " ADMIT " return");
	add_rule(out, w, "admit", "%s daddr != @own_pods return", w->ip);
	add_rule(out, w, "admit", "%s saddr @pods_and_nodes " ADMIT, w->ip);
	add_rule(out, w, "admit", "ct status dnat " ADMIT);
}

/*
 * Looks up the source's network for each prefix length. A set of intervals would need one lookup, but
 * the kernel fills and empties it in quadratic time if its key has several fields.
 */
static void add_source_ranges(const struct words *w, bool v6, struct buf *out)
{
	struct cidr zeros = { .ip.len = v6 ? 16 : 4 }, ones = { .ip = cidr_last(&zeros) };

	add_chain(out, w, "source_ranges", NULL);
	for (unsigned bits = ip_bits(&zeros.ip); bits > 0; bits--) {
		char network_text[IP_TEXT_MAX], host_text[IP_TEXT_MAX];
		struct ip network_mask, host_mask;

		zeros.bits = ones.bits = (uint8_t)bits;
		network_mask = cidr_first(&ones);
		host_mask = cidr_last(&zeros);
		add_rule(out, w, "source_ranges",
			 "%s . (%s saddr & %s) . (%s saddr | %s) @firewall_ranges return",
			 w->key_ip, w->ip, ip_text(&network_mask, network_text), w->ip,
			 ip_text(&host_mask, host_text));
	}
	add_rule(out, w, "source_ranges", "drop");
}

/* Admits what came through a Service, on this node or on another. */
static void add_internal_only(const struct words *w, struct buf *out)
{
	add_chain(out, w, "internal_only", NULL);
	add_rule(out, w, "internal_only", "ct status dnat return");
	add_rule(out, w, "internal_only", "iifname \"lo\" return");
	add_rule(out, w, "internal_only", "%s saddr @pods_and_nodes return", w->ip);
	add_rule(out, w, "internal_only", "drop");
}

/*
 * VXLAN has no authentication: its sender can put any packet among the pods. So only nodes may send it, and no pod, whose
 * packets would get its node's address. With a tunnel, no_masquerade has the pods but not the nodes.
 */
static void add_tunnel_filter(const struct words *w, struct buf *out)
{
	add_rule(out, w, "filter_input", OWN_VXLAN " %s saddr != @pods_and_nodes drop", w->ip);
	add_rule(out, w, "filter_input", OWN_VXLAN " %s saddr @no_masquerade drop", w->ip);
	add_rule(out, w, "filter_forward",
		 OWN_VXLAN " %s saddr @own_pods %s daddr != @no_masquerade drop", w->ip, w->ip);
}

static void add_filter(const struct proxy_config *config, const struct words *w, bool v6,
		       struct buf *out)
{
	char dns[IP_TEXT_MAX];

	add_chain(out, w, "refuse", NULL);
	add_rule(out, w, "refuse", "%s @refused_ips reject", w->key_ip);
	add_rule(out, w, "refuse", "fib daddr type local " KEY_PORT " @refused_ports reject");
	if (config->cluster_dns.len == (v6 ? 16 : 4))
		add_rule(out, w, "refuse", "%s daddr %s return", w->ip,
			 ip_text(&config->cluster_dns, dns));
	/* Ports that a Service does not have, then unused cluster IPs. */
	add_rule(out, w, "refuse", "%s daddr @cluster_ips reject", w->ip);
	if (config->service_cidrs[v6] != NULL && !config->external_proxy)
		add_rule(out, w, "refuse", "%s daddr %s drop", w->ip, config->service_cidrs[v6]);
	add_source_ranges(w, v6, out);
	add_chain(out, w, "firewall_output", "filter hook output priority -110");
	add_rule(out, w, "firewall_output", "ct state new %s @firewall jump source_ranges",
		 w->key_ip);
	add_chain(out, w, "firewall_prerouting", "filter hook prerouting priority dstnat - 10");
	add_rule(out, w, "firewall_prerouting", "ct state new %s @firewall jump source_ranges",
		 w->key_ip);
	if (!v6) {
		add_rule(out, w, "firewall_prerouting", "iifname != \"lo\" ip daddr %s drop",
			 w->loopback);
		add_rule(out, w, "firewall_prerouting", "iifname != \"lo\" ip saddr %s drop",
			 w->loopback);
	}
	add_chain(out, w, "filter_input", "filter hook input priority filter - 5");
	add_rule(out, w, "filter_input", "ct state new jump refuse");
	add_internal_only(w, out);
	add_rule(out, w, "filter_input",
		 "ct state new " KEY_PORT " @internal_ports jump internal_only");
	if (config->external_proxy && config->dns_endpoint.len == (v6 ? 16 : 4))
		add_rule(out, w, "filter_input", "ct status dnat %s daddr %s th dport %u " ADMIT,
			 w->ip, ip_text(&config->dns_endpoint, dns), PROXY_DNS_PORT);
	add_chain(out, w, "filter_forward", "filter hook forward priority filter - 5");
	if (config->masquerade_to_nodes)
		add_tunnel_filter(w, out);
	/* A packet that conntrack considers invalid is not translated back. The receiver would
	 * answer with a reset and break the connection. Other traffic that this machine routes may be asymmetric, and passes. */
	if (!config->external_proxy) {
		add_rule(out, w, "filter_forward", "ct state invalid %s saddr @pods_and_nodes drop",
			 w->ip);
		add_rule(out, w, "filter_forward", "ct state invalid %s daddr @own_pods drop",
			 w->ip);
	}
	add_rule(out, w, "filter_forward", "ct state new jump refuse");
	add_admit(w, out);
	add_rule(out, w, "filter_forward", "ct state new jump admit");
	add_chain(out, w, "filter_output", "filter hook output priority filter - 5");
	add_rule(out, w, "filter_output", "ct state new jump refuse");
}

void proxy_table_add(bool v6, bool recreate, struct buf *out)
{
	const struct words *w = &words[v6];

	buf_printf(out, "add table %s " TABLE "\n", w->ip);
	if (recreate)
		buf_printf(out, "delete table %s " TABLE "\nadd table %s " TABLE "\n", w->ip,
			   w->ip);
}

void proxy_table_commands(const struct proxy_config *config, bool v6, struct buf *out)
{
	const struct words *w = &words[v6];

	/* Flushes rules but keeps chains and maps, so that references to chains stay valid until
	 * the maps are flushed too. */
	buf_printf(out, "flush table %s " TABLE "\n", w->ip);
	add_maps(w, out);
	if (!config->external_proxy)
		add_saved_marks(w, out);
	add_nat(config, w, out);
	add_filter(config, w, v6, out);
}

static const char masquerade_letters[] = "can";

const char *proxy_chain_name(const struct chain *c, char name[CHAIN_NAME_MAX])
{
	size_t n = (size_t)snprintf(name, CHAIN_NAME_MAX, "%s_%c%u%s", c->node_port ? "port" : "ip",
				    masquerade_letters[c->masquerade], c->count,
				    c->external ? "x" : "");

	if (c->affinity_s > 0)
		snprintf(name + n, CHAIN_NAME_MAX - n, "_t%u", c->affinity_s);
	return name;
}

bool proxy_chain_parse(bool v6, const char *name, struct chain *ret)
{
	struct chain c = { .v6 = v6 };
	const char *letter, *s;
	char *end;

	if (strncmp(name, "ip_", 3) == 0)
		s = name + 3;
	else if (strncmp(name, "port_", 5) == 0)
		s = name + 5;
	else
		return false;
	c.node_port = name[0] == 'p';
	letter = strchr(masquerade_letters, s[0]);
	if (letter == NULL || *letter == '\0')
		return false;
	c.masquerade = (enum masquerade)(letter - masquerade_letters);
	c.count = (uint32_t)strtoul(s + 1, &end, 10);
	if (*end == 'x') {
		c.external = true;
		end++;
	}
	if (strncmp(end, "_t", 2) == 0)
		c.affinity_s = (uint32_t)strtoul(end + 2, &end, 10);
	*ret = c;
	return *end == '\0' && c.count > 0;
}

static void add_choice(const struct words *w, const struct chain *c, const char *chain,
		       struct buf *out)
{
	uint32_t base = c->external ? EXTERNAL_SLOT : 0;

	if (c->count == 1)
		add_rule(out, w, chain, "meta mark set 0x%x", base);
	else
		add_rule(out, w, chain, "meta mark set numgen random mod %u offset %u", c->count,
			 base);
}

static void add_mark(const struct words *w, const struct chain *c, const char *chain,
		     struct buf *out)
{
	if (c->masquerade == MASQUERADE_ALL)
		add_rule(out, w, chain, "ct mark set ct mark or 0x4000");
	else if (c->masquerade == MASQUERADE_OTHERS)
		/* Replies are certain to return through this node only for its own pods: a pod on
		 * another node that used our node port may be on the same node as the endpoint. */
		add_rule(out, w, chain, "%s saddr != @own_pods ct mark set ct mark or 0x4000",
			 w->ip);
}

static void reset_chain(struct buf *out, const struct words *w, const char *name)
{
	add_chain(out, w, name, NULL);
	buf_printf(out, "flush chain %s " TABLE " %s\n", w->ip, name);
}

void proxy_chain_commands(const struct chain *c, const char *suffix, struct buf *out)
{
	const struct words *w = &words[c->v6];
	const char *key = c->node_port ? KEY_PORT : w->key_ip,
		   *prefix = c->node_port ? "node_port" : "endpoint",
		   *endpoints = c->node_port ? "node_port_endpoints" : "endpoints",
		   *affinity = c->node_port ? "node_port_affinity" : "affinity";
	char name[CHAIN_NAME_MAX], hit[CHAIN_NAME_MAX + 8], choose[CHAIN_NAME_MAX + 8], client[160];

	proxy_chain_name(c, name);
	reset_chain(out, w, name);
	add_rule(out, w, name, "jump save_mark");
	if (c->affinity_s == 0) {
		add_mark(w, c, name, out);
		add_choice(w, c, name, out);
		add_rule(out, w, name, "dnat %s to %s . meta mark map @%s%s", w->ip, key, endpoints,
			 suffix);
		return;
	}
	snprintf(hit, sizeof(hit), "%s_hit", name);
	snprintf(choose, sizeof(choose), "%s_new", name);
	snprintf(client, sizeof(client),
		 w->hashed ? "jhash %s saddr . %s mod 4294967295 seed 0x1" : "%s saddr . %s", w->ip,
		 key);
	reset_chain(out, w, choose);
	add_choice(w, c, choose, out);
	add_rule(out, w, choose, "meta mark set %s . meta mark map @%s_ids%s", key, prefix, suffix);
	add_rule(out, w, choose, "update @%s { %s timeout %us : meta mark }", affinity, client,
		 c->affinity_s);
	add_rule(out, w, choose, "dnat %s to %s . meta mark map @%s%s", w->ip, key, endpoints,
		 suffix);
	reset_chain(out, w, hit);
	add_rule(out, w, hit, "update @%s { %s timeout %us : meta mark }", affinity, client,
		 c->affinity_s);
	add_rule(out, w, hit, "dnat %s to %s . meta mark map @%s%s", w->ip, key, endpoints, suffix);
	add_rule(out, w, hit, "delete @%s { %s : meta mark }", affinity, client);
	add_rule(out, w, hit, "goto %s", choose);
	add_mark(w, c, name, out);
	if (w->hashed)
		add_rule(out, w, name, "meta mark set %s", client);
	add_rule(out, w, name, "meta mark set %s map @%s goto %s", w->hashed ? "meta mark" : client,
		 affinity, hit);
	add_rule(out, w, name, "goto %s", choose);
}
