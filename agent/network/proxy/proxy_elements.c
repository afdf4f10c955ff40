/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the map elements of a Service.
 *
 *   frontend            from pods and nodes         from outside
 *   cluster IP          service_ips                 service_ips
 *   external IP, LB IP  service_ips                 service_ips_external, then service_ips
 *   address of the node the same
 *   node port           node_ports                  node_ports_external, then node_ports
 *
 * The external maps are used only with externalTrafficPolicy Local: traffic from outside then keeps
 * its source address and stays on this node, while this node and its pods may use every endpoint,
 * as if the traffic had passed a load balancer (as in kube-proxy). Each entry refers to the chain
 * for its number of endpoints. Endpoints are in slots 0..n-1 (external: from 65536). With affinity
 * they are stored under marks derived from their addresses, so that a client's endpoint keeps its
 * mark when others change.
 */
#include <stdio.h>

#include "agent/network/proxy/proxy_impl.h"
#include "base/ip.h"
#include "base/limits.h"

/* With up to so many addresses, the first port is served whatever the number of endpoints. */
#define FEW_ADDRESSES 8

struct addresses {
	struct ip *items;
	size_t count;
};

/* What all ports of a Service have in common, for one address family. */
struct family {
	bool v6;
	struct addresses cluster, external, ingress;
	struct addresses own; /* Of the node, for ports that are OWN_PORT_SERVED. */
	bool has_firewall;    /* Only `ranges` may use the addresses of the load balancer. */
	struct cidr *ranges;
	size_t range_count;
};

struct frontend {
	bool v6, node_port, external_local;
	char key[96]; /* "10.96.0.1 . tcp . 80", "tcp . 30080" */
	uint32_t affinity_s;
};

/* The mark of an endpoint within its service port: the IPv4 address, or a hash of the IPv6
 * address. */
static uint32_t mark_of(const struct backend *b)
{
	uint32_t h = 2166136261u;

	if (b->address.len == 4)
		return (uint32_t)b->address.bytes[0] << 24 | (uint32_t)b->address.bytes[1] << 16 |
		       (uint32_t)b->address.bytes[2] << 8 | b->address.bytes[3];
	for (size_t i = 0; i < 16; i++)
		h = (h ^ b->address.bytes[i]) * 16777619u;
	return h | UINT32_C(0x80000000);
}

static void add_endpoint(struct element_list *out, const struct frontend *f, uint32_t mark,
			 const struct backend *b)
{
	char key[128], value[64], text[IP_TEXT_MAX];

	snprintf(key, sizeof(key), "%s . 0x%x", f->key, mark);
	snprintf(value, sizeof(value), "%s . %u", ip_text(&b->address, text), b->port);
	element_add(out, f->v6, f->node_port ? MAP_NODE_PORT_ENDPOINTS : MAP_ENDPOINTS, key, value);
}

/* Endpoints are sorted, so ports with the same address are adjacent; each gets the next mark. */
static void add_endpoints(struct element_list *out, const struct frontend *f, bool external,
			  const struct backend *list, size_t count)
{
	uint32_t base = external ? EXTERNAL_SLOT : 0, last = 0;

	for (size_t i = 0; i < count; i++) {
		char key[128], value[16];
		uint32_t mark;

		if (f->affinity_s == 0) {
			add_endpoint(out, f, base + (uint32_t)i, &list[i]);
			continue;
		}
		mark = mark_of(&list[i]);
		if (i > 0 && ip_cmp(&list[i - 1].address, &list[i].address) == 0)
			mark = last + 1;
		last = mark;
		snprintf(key, sizeof(key), "%s . 0x%x", f->key, base + (uint32_t)i);
		snprintf(value, sizeof(value), "0x%x", mark);
		element_add(out, f->v6, f->node_port ? MAP_NODE_PORT_IDS : MAP_ENDPOINT_IDS, key,
			    value);
		add_endpoint(out, f, mark, &list[i]);
	}
}

/* Adds a frontend to its map. Without endpoints, packets are dropped unless they are rejected
 * (see add_frontend), since another node may have an endpoint. */
static void add_entry(struct element_list *out, const struct frontend *f, bool external,
		      enum masquerade masquerade, const struct backend *list, size_t count)
{
	struct chain chain = { .v6 = f->v6,
			       .node_port = f->node_port,
			       .external = external,
			       .masquerade = masquerade,
			       .count = (uint32_t)count,
			       .affinity_s = f->affinity_s };
	enum proxy_map map = f->node_port ? MAP_NODE_PORTS : MAP_SERVICE_IPS;
	char name[CHAIN_NAME_MAX], verdict[CHAIN_NAME_MAX + 8] = "drop";

	if (external)
		map = f->node_port ? MAP_NODE_PORTS_EXTERNAL : MAP_SERVICE_IPS_EXTERNAL;
	if (count > 0)
		snprintf(verdict, sizeof(verdict), "goto %s", proxy_chain_name(&chain, name));
	element_add(out, f->v6, map, f->key, verdict);
	add_endpoints(out, f, external, list, count);
}

static void add_frontend(struct element_list *out, const struct service *row,
			 const struct frontend *f, bool cluster_ip, const struct backends *b)
{
	if (b->cluster_count == 0 && b->local_count == 0) {
		element_add(out, f->v6, f->node_port ? SET_REFUSED_PORTS : SET_REFUSED_IPS, f->key,
			    "");
		return;
	}
	if (cluster_ip) {
		if (row->spec->internal_local)
			add_entry(out, f, false, MASQUERADE_OTHERS, b->local, b->local_count);
		else
			add_entry(out, f, false, MASQUERADE_OTHERS, b->cluster, b->cluster_count);
		return;
	}
	if (f->external_local) {
		add_entry(out, f, false, MASQUERADE_OTHERS, b->cluster, b->cluster_count);
		add_entry(out, f, true, MASQUERADE_NONE, b->local, b->local_count);
	} else {
		add_entry(out, f, false, MASQUERADE_ALL, b->cluster, b->cluster_count);
	}
}

/* A UDP listener gives a Gateway's Service the policy Cluster, but guards need the addresses of clients. */
static bool is_external_local(const struct service_spec *spec, const struct service_port *port)
{
	return spec->external_local || (spec->of_gateway && port->protocol == PROTOCOL_TCP);
}

static void ip_frontend(const struct service *row, const struct ip *ip,
			const struct service_port *port, struct frontend *ret)
{
	char text[IP_TEXT_MAX];

	*ret = (struct frontend){ .v6 = ip->len == 16,
				  .external_local = is_external_local(row->spec, port),
				  .affinity_s = row->spec->affinity_s };
	snprintf(ret->key, sizeof(ret->key), "%s . %s . %u", ip_text(ip, text),
		 protocol_name(port->protocol), port->port);
}

static void port_frontend(const struct service *row, const struct service_port *port, bool v6,
			  struct frontend *ret)
{
	*ret = (struct frontend){ .v6 = v6,
				  .node_port = true,
				  .external_local = is_external_local(row->spec, port),
				  .affinity_s = row->spec->affinity_s };
	snprintf(ret->key, sizeof(ret->key), "%s . %u", protocol_name(port->protocol),
		 port->node_port);
}

static void add_ips(struct element_list *out, const struct service *row,
		    const struct addresses *ips, const struct service_port *port, bool cluster_ip,
		    const struct backends *b)
{
	struct frontend f;

	for (size_t i = 0; i < ips->count; i++) {
		char text[IP_TEXT_MAX];

		ip_frontend(row, &ips->items[i], port, &f);
		add_frontend(out, row, &f, cluster_ip, b);
		if (cluster_ip)
			element_add(out, f.v6, SET_CLUSTER_IPS, ip_text(&ips->items[i], text), "");
	}
}

/* loadBalancerSourceRanges apply only to addresses of the load balancer. */
static void add_firewall(struct element_list *out, const struct service *row,
			 const struct family *family, const struct addresses *ips,
			 const struct service_port *port)
{
	struct frontend f;

	for (size_t i = 0; family->has_firewall && i < ips->count; i++) {
		ip_frontend(row, &ips->items[i], port, &f);
		element_add(out, f.v6, SET_FIREWALL, f.key, "");
		for (size_t j = 0; j < family->range_count; j++) {
			const struct ip first = cidr_first(&family->ranges[j]),
					last = cidr_last(&family->ranges[j]);
			char key[200], from[IP_TEXT_MAX], to[IP_TEXT_MAX];

			snprintf(key, sizeof(key), "%s . %s . %s", f.key, ip_text(&first, from),
				 ip_text(&last, to));
			element_add(out, f.v6, SET_FIREWALL_ALLOWED, key, "");
		}
	}
}

static void add_hairpins(struct element_list *out, const struct backend *list, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		char text[IP_TEXT_MAX], key[2 * IP_TEXT_MAX + 4];

		ip_text(&list[i].address, text);
		snprintf(key, sizeof(key), "%s . %s", text, text);
		element_add(out, list[i].address.len == 16, SET_HAIRPIN, key, "");
	}
}

/* Node ports would bypass the source ranges of a Gateway. Other Services keep them, as in Kubernetes. */
static bool has_node_ports(const struct service_spec *spec, const struct family *family)
{
	if (spec->of_gateway && family->has_firewall && !spec->of_cloud)
		return false;
	return spec->node_ports;
}

static void close_proxy_ports(struct element_list *out, const struct service_spec *spec,
			      const struct family *family)
{
	for (size_t i = 0; family->has_firewall && i < spec->port_count; i++) {
		char key[16];

		if (spec->ports[i].proxy_port == 0)
			continue;
		snprintf(key, sizeof(key), "tcp . %u", spec->ports[i].proxy_port);
		element_add(out, family->v6, SET_INTERNAL_PORTS, key, "");
	}
}

static void add_port(struct element_list *out, const struct service *row,
		     const struct family *family, const struct service_port *port,
		     const struct backends *b)
{
	struct frontend f;

	add_ips(out, row, &family->cluster, port, true, b);
	add_ips(out, row, &family->external, port, false, b);
	add_ips(out, row, &family->ingress, port, false, b);
	if (port->own == OWN_PORT_SERVED)
		add_ips(out, row, &family->own, port, false, b);
	if (has_node_ports(row->spec, family) && port->node_port != 0) {
		port_frontend(row, port, family->v6, &f);
		add_frontend(out, row, &f, false, b);
	}
	add_hairpins(out, b->local, b->local_count);
}

/* `refused` may be NULL. */
static struct addresses select_addresses(struct arena *a, const struct ip *ips, const bool *refused,
					 size_t count, uint8_t ip_len)
{
	struct addresses list = { .items = arena_alloc(a, count * sizeof(*ips)) };

	for (size_t i = 0; i < count; i++)
		if (ips[i].len == ip_len && (refused == NULL || !refused[i]))
			list.items[list.count++] = ips[i];
	return list;
}

static struct family read_family(struct arena *a, const struct service_spec *spec, uint8_t ip_len)
{
	struct family f = {
		.v6 = ip_len == 16,
		.cluster = select_addresses(a, spec->cluster_ips, NULL, spec->cluster_ip_count,
					    ip_len),
		.external = select_addresses(a, spec->external_ips, spec->external_refused,
					     spec->external_ip_count, ip_len),
		.ingress = select_addresses(a, spec->ingress_ips, spec->ingress_refused,
					    spec->ingress_ip_count, ip_len),
		.ranges = arena_alloc(a, spec->source_range_count * sizeof(struct cidr)),
	};

	if (spec->source_range_count == 0)
		return f;
	for (size_t i = 0; i < spec->source_range_count; i++)
		if (cidr_parse_network(BYTES_STR(spec->source_ranges[i]),
				       &f.ranges[f.range_count]) &&
		    f.ranges[f.range_count].ip.len == ip_len)
			f.range_count++;
	f.range_count = cidr_merge(f.ranges, f.range_count);
	/* A range that contains all addresses needs no rule. */
	f.has_firewall = f.range_count == 0 || f.ranges[0].bits != 0;
	return f;
}

/* The elements are a product of lists that are each cheap to send. Endpoints count whether they are
 * ready or not, so that all nodes serve the same ports. */
static size_t count_served_ports(const struct service_spec *spec, const struct family *f,
				 size_t endpoints)
{
	size_t balanced = f->ingress.count + f->own.count;
	size_t addresses = f->cluster.count + f->external.count + balanced + spec->node_ports;
	size_t each = addresses * endpoints + balanced * f->range_count;
	size_t ports = (size_t)LIMIT_SERVICE_ENTRIES / max(each, (size_t)1);

	if (ports == 0 && addresses <= FEW_ADDRESSES)
		ports = 1;
	return min(ports, spec->port_count);
}

/* Returns the number of ports that are refused. */
static size_t add_family(struct element_list *out, const struct services *s,
			 const struct service *row, const struct proxy_config *config,
			 uint8_t ip_len)
{
	const struct service_spec *spec = row->spec;
	scoped_arena a = { 0 };
	scoped_arena scratch = { 0 };
	struct family family;
	size_t served;

	family = read_family(&a, spec, ip_len);
	close_proxy_ports(out, spec, &family); /* HAProxy listens in both families. */
	if (family.cluster.count == 0)
		return 0;
	if (spec->node_address.len != 0)
		family.own = select_addresses(&a, config->own.ips, NULL, config->own.count, ip_len);
	served = count_served_ports(spec, &family, services_count_endpoints(row, ip_len));
	for (size_t i = 0; i < spec->port_count; i++) {
		struct backends b = { 0 };

		if (i < served) {
			arena_reset(&scratch);
			proxy_backends(s, row, &spec->ports[i], ip_len, &scratch, &b);
			proxy_keep_pod_sources(s, row, &spec->ports[i], config, &b);
			add_firewall(out, row, &family, &family.ingress, &spec->ports[i]);
			if (spec->ports[i].own == OWN_PORT_SERVED)
				add_firewall(out, row, &family, &family.own, &spec->ports[i]);
		}
		add_port(out, row, &family, &spec->ports[i], &b);
	}
	return spec->port_count - served;
}

bool proxy_serves(const struct service *row, const struct proxy_config *config)
{
	if (!row->present || row->spec->external_name != NULL || row->spec->headless ||
	    row->spec->other_proxy || row->spec->cluster_ip_count == 0)
		return false;
	/* The policies of a provider may allow DNS only to pods. */
	if (config->external_network && row->spec->has_selector)
		return true;
	return config->cluster_dns.len == 0 ||
	       ip_cmp(&row->spec->cluster_ips[0], &config->cluster_dns) != 0;
}

size_t proxy_service_elements(const struct services *s, const struct service *row,
			      const struct proxy_config *config, struct element_list *out)
{
	size_t refused_v4, refused_v6;

	if (config->external_proxy || !proxy_serves(row, config))
		return 0;
	refused_v4 = add_family(out, s, row, config, 4);
	refused_v6 = config->v6 ? add_family(out, s, row, config, 16) : 0;
	return max(refused_v4, refused_v6);
}
