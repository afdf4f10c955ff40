/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: names, addresses and the `ip` commands of a cluster on one machine. See the diagram in
 * topology.h.
 */
#include "cli/lab_directory/topology.h"

#include <stdio.h>

#include "base/address.h"
#include "base/crc32c.h"

static const char *const families[] = {
	[TOPOLOGY_IPV4] = "ipv4", [TOPOLOGY_IPV6] = "ipv6", [TOPOLOGY_DUAL] = "dual"
};

bool topology_family_parse(const char *text, enum topology_family *ret)
{
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		if (strcmp(text, families[i]) != 0)
			continue;
		*ret = (enum topology_family)i;
		return true;
	}
	return false;
}

const char *topology_family_name(enum topology_family family)
{
	return families[family];
}

unsigned topology_network_wanted(const char *dir)
{
	return crc32c(0, dir, strlen(dir)) % TOPOLOGY_NETWORKS;
}

static void format_address(const struct topology *t, bool v6, unsigned host, char ret[static 40])
{
	char prefix[sizeof(t->prefix)];

	memcpy(prefix, v6 ? t->prefix_v6 : t->prefix, sizeof(prefix));
	snprintf(ret, 40, v6 ? "%s::%u" : "%s.%u", prefix, host);
}

static void fill_node(struct topology *t, bool master, unsigned host, const char *name)
{
	struct topology_node *n = &t->nodes[t->node_count++];
	char tag[sizeof(t->tag)];

	memcpy(tag, t->tag, sizeof(tag));
	n->master = master;
	snprintf(n->name, sizeof(n->name), "%s", name);
	snprintf(n->machine, sizeof(n->machine), "%s", name);
	snprintf(n->netns, sizeof(n->netns), "%s-%s", tag, name);
	snprintf(n->link_address, sizeof(n->link_address), "02:00:00:%02x:%02x:%02x",
		 (t->network >> 8) & 0xff, t->network & 0xff, host & 0xff);
	format_address(t, t->family == TOPOLOGY_IPV6, host, n->address);
	if (t->family == TOPOLOGY_DUAL)
		format_address(t, true, host, n->other_address);
}

static void fill_nodes(struct topology *t, bool master, size_t count)
{
	char name[sizeof(t->nodes[0].name)];

	for (unsigned i = 0; i < count; i++) {
		struct topology_node *n = &t->nodes[t->node_count];

		snprintf(name, sizeof(name), "%s-%u", master ? "master" : "agent", i + 1);
		snprintf(n->fabric_if, sizeof(n->fabric_if), "%c%u", master ? 'm' : 'a', i + 1);
		fill_node(t, master, (master ? 11 : 101) + i, name);
	}
}

static void add_agents_of_masters(struct topology *t)
{
	for (unsigned i = 0; i < t->master_count; i++) {
		struct topology_node *n = &t->nodes[t->node_count++];

		*n = t->nodes[i];
		n->master = false;
		snprintf(n->name, sizeof(n->name), "master-%u-agent", i + 1);
		t->agent_count++;
	}
}

void topology_fill(struct topology *t, const char *dir, unsigned network, struct topology_size size)
{
	ASSERT(size.masters <= TOPOLOGY_MASTERS_MAX);
	ASSERT(size.agents <= TOPOLOGY_AGENTS_MAX);
	*t = (struct topology){ .network = network,
				.family = size.family,
				.master_count = size.masters,
				.agent_count = size.agents,
				.hollow_count = size.hollow,
				.has_witness = size.witness,
				.masters_run_pods = size.masters_run_pods };
	snprintf(t->tag, sizeof(t->tag), "tp%06x", crc32c(0, dir, strlen(dir)) & 0xffffff);
	snprintf(t->fabric, sizeof(t->fabric), "%s-fabric", t->tag);
	snprintf(t->host_if, sizeof(t->host_if), "%s-h", t->tag);
	snprintf(t->prefix, sizeof(t->prefix), "198.%u.%u", 18 + network / 256, network % 256);
	snprintf(t->prefix_v6, sizeof(t->prefix_v6), "2001:2:0:%x", 0x1000 + network);
	format_address(t, t->family == TOPOLOGY_IPV6, 10, t->virtual_ip);
	if (t->family == TOPOLOGY_DUAL)
		format_address(t, true, 10, t->other_virtual_ip);
	fill_nodes(t, true, size.masters);
	if (size.masters_run_pods)
		add_agents_of_masters(t);
	fill_nodes(t, false, size.agents);
	if (size.hollow > 0) {
		snprintf(t->nodes[t->node_count].fabric_if, sizeof(t->nodes[0].fabric_if),
			 "hollow");
		fill_node(t, false, 201, "hollow");
	}
	if (size.witness) {
		snprintf(t->nodes[t->node_count].fabric_if, sizeof(t->nodes[0].fabric_if),
			 "witness");
		fill_node(t, true, 19, "witness");
	}
}

const struct topology_node *topology_find_agent(const struct topology *t,
						const struct topology_node *n)
{
	for (size_t i = 0; i < t->node_count; i++)
		if (!t->nodes[i].master && strcmp(t->nodes[i].machine, n->machine) == 0)
			return &t->nodes[i];
	return NULL;
}

static void add_address(const char *address, const char *device, struct buf *out)
{
	if (address[0] != '\0')
		buf_printf(out,
			   host_is_v6(address) ? "addr add %s/64 dev %s nodad\n"
					       : "addr add %s/24 dev %s\n",
			   address, device);
}

static bool has_family(const struct topology *t, bool v6)
{
	return t->family == TOPOLOGY_DUAL || (t->family == TOPOLOGY_IPV6) == v6;
}

void topology_fabric_commands(const struct topology *t, struct buf *out_root,
			      struct buf *out_fabric)
{
	char host[40];

	buf_printf(out_root, "netns add %s\n", t->fabric);
	buf_printf(out_root, "link add %s type veth peer name " TOPOLOGY_HOST_PORT " netns %s\n",
		   t->host_if, t->fabric);
	for (int v6 = 0; v6 < 2; v6++) {
		format_address(t, v6, 1, host);
		if (has_family(t, v6))
			add_address(host, t->host_if, out_root);
	}
	buf_printf(out_root, "link set %s up\n", t->host_if);
	buf_printf(out_fabric, "link set lo up\n");
	buf_printf(out_fabric, "link add br0 type bridge\n");
	buf_printf(out_fabric, "link set br0 up\n");
	buf_printf(out_fabric, "link set " TOPOLOGY_HOST_PORT " master br0 up\n");
}

void topology_node_commands(const struct topology *t, const struct topology_node *n,
			    struct buf *out_root, struct buf *out_fabric, struct buf *out_node)
{
	char host[40];

	buf_printf(out_root, "netns add %s\n", n->netns);
	buf_printf(out_fabric, "link add %s type veth peer name eth0 address %s netns %s\n",
		   n->fabric_if, n->link_address, n->netns);
	buf_printf(out_fabric, "link set %s master br0 up\n", n->fabric_if);
	buf_printf(out_node, "link set lo up\n");
	add_address(n->address, "eth0", out_node);
	add_address(n->other_address, "eth0", out_node);
	buf_printf(out_node, "link set eth0 up\n");
	for (int v6 = 0; v6 < 2; v6++) {
		format_address(t, v6, 1, host);
		if (has_family(t, v6))
			buf_printf(out_node, "route add default via %s\n", host);
	}
}

static const char *find_address(const struct topology_node *n, bool v6)
{
	return host_is_v6(n->address) == v6 ? n->address : v6 ? n->other_address : "";
}

static void add_source_rules(const struct topology *t, bool v6, struct buf *out)
{
	const char *ip = v6 ? "ip6" : "ip";
	char host[40];

	format_address(t, v6, 1, host);
	buf_printf(out, "%s saddr %s drop\n", ip, host);
	for (const struct topology_node *n = t->nodes; n < t->nodes + t->node_count; n++)
		if (find_address(n, v6)[0] != '\0' && strcmp(n->name, n->machine) == 0)
			buf_printf(out, "%s saddr %s iifname != %s drop\n", ip, find_address(n, v6),
				   n->fabric_if);
	if (v6)
		buf_printf(out, "ip6 saddr != { ::, fe80::/10, %s::/64 } drop\n", t->prefix_v6);
	else
		buf_printf(out, "ip saddr != %s.0/24 drop\n", t->prefix);
}

void topology_source_check(const struct topology *t, struct buf *out)
{
	/* The ports of all machines that the cluster may ever have. Others are those of clients and routers. */
	buf_add_str(out, "table " TOPOLOGY_SOURCES " {\nchain forward {\n"
			 "type filter hook forward priority 0\niifname != { hollow, witness");
	for (unsigned i = 1; i <= TOPOLOGY_MASTERS_MAX; i++)
		buf_printf(out, ", m%u", i);
	for (unsigned i = 1; i <= TOPOLOGY_AGENTS_MAX; i++)
		buf_printf(out, ", a%u", i);
	buf_add_str(out, " } accept\n");
	add_source_rules(t, false, out);
	add_source_rules(t, true, out);
	buf_add_str(out, "}\n}\n");
}
