/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: the map elements of a Service.
 *
 *   frontend            from pods and nodes         from outside
 *   cluster IP          service_ips                 service_ips
 *   external IP, LB IP  service_ips                 service_ips_external, then service_ips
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

struct frontend {
	bool v6, node_port;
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
	if (row->spec->external_local) {
		add_entry(out, f, false, MASQUERADE_OTHERS, b->cluster, b->cluster_count);
		add_entry(out, f, true, MASQUERADE_NONE, b->local, b->local_count);
	} else {
		add_entry(out, f, false, MASQUERADE_ALL, b->cluster, b->cluster_count);
	}
}

static void ip_frontend(const struct service *row, const struct ip *ip,
			const struct service_port *port, struct frontend *ret)
{
	char text[IP_TEXT_MAX];

	*ret = (struct frontend){ .v6 = ip->len == 16, .affinity_s = row->spec->affinity_s };
	snprintf(ret->key, sizeof(ret->key), "%s . %s . %u", ip_text(ip, text),
		 protocol_name(port->protocol), port->port);
}

static void port_frontend(const struct service *row, const struct service_port *port, bool v6,
			  struct frontend *ret)
{
	*ret = (struct frontend){ .v6 = v6,
				  .node_port = true,
				  .affinity_s = row->spec->affinity_s };
	snprintf(ret->key, sizeof(ret->key), "%s . %u", protocol_name(port->protocol),
		 port->node_port);
}

static void add_ips(struct element_list *out, const struct service *row, const struct ip *ips,
		    size_t count, const struct service_port *port, uint8_t ip_len, bool cluster_ip,
		    const struct backends *b)
{
	struct frontend f;

	for (size_t i = 0; i < count; i++) {
		char text[IP_TEXT_MAX];

		if (ips[i].len != ip_len)
			continue;
		ip_frontend(row, &ips[i], port, &f);
		add_frontend(out, row, &f, cluster_ip, b);
		if (cluster_ip)
			element_add(out, f.v6, SET_CLUSTER_IPS, ip_text(&ips[i], text), "");
	}
}

/* loadBalancerSourceRanges apply only to addresses of the load balancer. A range that contains
 * all addresses needs no rule. */
static void add_firewall(struct element_list *out, const struct service *row,
			 const struct ip *ingress, size_t ingress_count,
			 const struct service_port *port, uint8_t ip_len)
{
	const struct service_spec *spec = row->spec;
	size_t count = 0;
	struct cidr *ranges;
	struct frontend f;
	scoped_arena a = { 0 };

	if (spec->source_range_count == 0)
		return;
	arena_init(&a, 0);
	ranges = arena_alloc(&a, spec->source_range_count * sizeof(*ranges));
	for (size_t i = 0; i < spec->source_range_count; i++)
		if (cidr_parse_network(BYTES_STR(spec->source_ranges[i]), &ranges[count]) &&
		    ranges[count].ip.len == ip_len)
			count++;
	count = cidr_merge(ranges, count);
	if (count > 0 && ranges[0].bits == 0)
		return;
	for (size_t i = 0; i < ingress_count; i++) {
		if (ingress[i].len != ip_len)
			continue;
		ip_frontend(row, &ingress[i], port, &f);
		element_add(out, f.v6, SET_FIREWALL, f.key, "");
		for (size_t j = 0; j < count; j++) {
			char key[192], text[CIDR_TEXT_MAX];

			snprintf(key, sizeof(key), "%s . %s", f.key,
				 cidr_text_short(&ranges[j], text));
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

static size_t filter_refused(const struct ip *ips, const bool *refused, size_t count,
			     struct ip *ret)
{
	size_t n = 0;

	for (size_t i = 0; i < count; i++)
		if (!refused[i])
			ret[n++] = ips[i];
	return n;
}

static void add_port(struct element_list *out, const struct services *s, const struct service *row,
		     const struct service_port *port, uint8_t ip_len)
{
	const struct service_spec *spec = row->spec;
	struct ip *external, *ingress;
	size_t external_count, ingress_count;
	struct backends b;
	struct frontend f;
	scoped_arena a = { 0 };

	arena_init(&a, 0);
	proxy_backends(s, row, port, ip_len, &a, &b);
	add_ips(out, row, spec->cluster_ips, spec->cluster_ip_count, port, ip_len, true, &b);
	external = arena_alloc(&a, spec->external_ip_count * sizeof(*external));
	external_count = filter_refused(spec->external_ips, spec->external_refused,
					spec->external_ip_count, external);
	ingress = arena_alloc(&a, spec->ingress_ip_count * sizeof(*ingress));
	ingress_count = filter_refused(spec->ingress_ips, spec->ingress_refused,
				       spec->ingress_ip_count, ingress);
	add_ips(out, row, external, external_count, port, ip_len, false, &b);
	add_ips(out, row, ingress, ingress_count, port, ip_len, false, &b);
	add_firewall(out, row, ingress, ingress_count, port, ip_len);
	if (spec->node_ports && port->node_port != 0) {
		port_frontend(row, port, ip_len == 16, &f);
		add_frontend(out, row, &f, false, &b);
	}
	add_hairpins(out, b.local, b.local_count);
}

static bool has_family(const struct service_spec *spec, uint8_t ip_len)
{
	for (size_t i = 0; i < spec->cluster_ip_count; i++)
		if (spec->cluster_ips[i].len == ip_len)
			return true;
	return false;
}

bool proxy_serves(const struct service *row, const struct proxy_config *config)
{
	if (!row->present || row->spec->external_name != NULL || row->spec->headless ||
	    row->spec->other_proxy || row->spec->cluster_ip_count == 0)
		return false;
	return config->cluster_dns.len == 0 ||
	       ip_cmp(&row->spec->cluster_ips[0], &config->cluster_dns) != 0;
}

void proxy_service_elements(const struct services *s, const struct service *row,
			    const struct proxy_config *config, struct element_list *out)
{
	if (!proxy_serves(row, config))
		return;
	for (size_t i = 0; i < row->spec->port_count; i++) {
		if (has_family(row->spec, 4))
			add_port(out, s, row, &row->spec->ports[i], 4);
		if (config->v6 && has_family(row->spec, 16))
			add_port(out, s, row, &row->spec->ports[i], 16);
	}
}
