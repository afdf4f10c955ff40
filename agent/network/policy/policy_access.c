/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see policy_access.h.
 *
 *   ports = those that the source's egress rules allow, of those that the target's ingress rules allow
 *
 * An address of the ranges of pods or Services that belongs to nothing known is closed, so a new pod is never
 * open before its policies are. The work for rules is charged to the namespace that has them. Beyond its share they
 * allow nothing, which harms only that namespace and its clients.
 */
#include "agent/network/policy/policy_access_impl.h"
#include "agent/network/policy/policy_proxy.h"
#include "api/machinery/selector.h"
#include "api/machinery/tripod/proxy/proxy_pod.h"
#include "base/array.h"

/* ---- reading ---- */

struct space *policy_access_space(struct policy_access *x, struct bytes name)
{
	struct space *s = map_get(&x->spaces, name);

	if (s == NULL) {
		s = ARENA_NEW(&x->a, struct space);
		s->name = arena_text(&x->a, name);
		s->labels = policy_rows_namespace_labels(x->rows, s->name);
		map_set(&x->spaces, BYTES_STR(s->name), s);
	}
	return s;
}

static bool read_block(struct arena *a, const struct value *block, struct peer *p)
{
	p->is_block = true;
	p->holes =
		arena_alloc(a, (value_count(value_get(block, "except")) + 1) * sizeof(*p->holes));
	VALUE_FOR(item, value_get(block, "except"))
		p->hole_count += cidr_parse_network(value_bytes(item), &p->holes[p->hole_count]);
	p->hole_count = cidr_merge(p->holes, p->hole_count);
	return cidr_parse_network(value_get_bytes(block, "cidr"), &p->network);
}

static bool read_peer(struct arena *a, const struct value *v, struct peer *p)
{
	*p = (struct peer){ .in_own_namespace = value_get(v, "namespaceSelector") == NULL };
	if (value_get(v, "ipBlock") != NULL)
		return read_block(a, value_get(v, "ipBlock"), p);
	return policy_read_selector(a, value_get(v, "namespaceSelector"), &p->namespaces) &&
	       policy_read_selector(a, value_get(v, "podSelector"), &p->pods);
}

static struct rule read_rule(struct policy_access *x, const struct space *s, const struct value *v,
			     enum policy_direction d)
{
	const struct value *peers = value_get(v, d == POLICY_INGRESS ? "from" : "to");
	struct rule r = { .ports = value_get(v, "ports"),
			  .has_all_peers = value_count(peers) == 0 };

	r.steps = 1 + value_count(r.ports);
	r.selects_proxy = d == POLICY_EGRESS && policy_proxy_is_selected(x->rows, s->name, peers);
	r.peers = arena_alloc(&x->a, (value_count(peers) + 1) * sizeof(*r.peers));
	VALUE_FOR(peer, peers) {
		r.peer_count += read_peer(&x->a, peer, &r.peers[r.peer_count]);
		r.steps += 1 + policy_count_requirements(value_get(peer, "namespaceSelector")) +
			   policy_count_requirements(value_get(peer, "podSelector")) +
			   value_count(value_path(peer, "ipBlock.except"));
	}
	return r;
}

static void read_policy(struct policy_access *x, const struct policy_row *row)
{
	struct space *s = policy_access_space(x, BYTES_STR(row->ns));
	struct policy p = { .scope = policy_read_scope(&x->a, row),
			    .steps = 1 +
				     policy_count_requirements(value_get(&row->v, "podSelector")) };

	for (int d = POLICY_INGRESS; d <= POLICY_EGRESS && !p.scope.unreadable; d++) {
		const struct value *rules =
			value_get(&row->v, d == POLICY_INGRESS ? "ingress" : "egress");

		p.rules[d] = arena_alloc(&x->a, (value_count(rules) + 1) * sizeof(struct rule));
		for (size_t i = 0; p.scope.isolates[d] && i < value_count(rules); i++)
			p.rules[d][p.rule_counts[d]++] =
				read_rule(x, s, value_at(rules, i), (enum policy_direction)d);
	}
	s->isolates_all |= p.scope.isolates[POLICY_EGRESS] && p.scope.selector == NULL;
	ARENA_GROW_BY_COUNT(&x->a, s->policies, s->policy_count);
	s->policies[s->policy_count++] = p;
}

const struct target *policy_access_find_pods(struct policy_access *x, const struct ip *address)
{
	struct target *first = NULL;

	for (const struct policy_address *at = map_get(&x->rows->by_address, ip_bytes(address));
	     at != NULL; at = at->next) {
		struct target *t;

		if (at->is_of_node)
			continue;
		t = ARENA_NEW(&x->a, struct target);
		*t = (struct target){ cidr_of_ip(address), at->pod,
				      policy_access_space(x, BYTES_STR(at->pod->ns)), first };
		first = t;
	}
	return first;
}

static void add_internal(struct policy_access *x, struct cidr network)
{
	ARENA_GROW_BY_COUNT(&x->a, x->internal, x->internal_count);
	x->internal[x->internal_count++] = network;
}

static void read_nodes(struct policy_access *x)
{
	MAP_FOR(struct node_row, row, &x->rows->site.nodes->rows)
		for (size_t i = 0; i < row->ip_count; i++)
			map_set(&x->nodes, ip_bytes(&row->ips[i]), &row->ips[i]);
	for (size_t v6 = 0; v6 < 2; v6++) {
		const struct policy_proxies proxies = policy_proxies_list(&x->a, x->rows, v6);

		for (size_t i = 0; i < proxies.count; i++) {
			add_internal(x, proxies.items[i].pods);
			map_set(&x->gateways, ip_bytes(&proxies.items[i].pods.ip), x);
			map_set(&x->gateways, ip_bytes(&proxies.items[i].address), x);
		}
		if (x->rows->site.services[v6].ip.len != 0)
			add_internal(x, x->rows->site.services[v6]);
		if (proxies.own != NULL) {
			x->sources[v6] = proxies.own->address;
			ip_next(&x->sources[v6]);
		}
	}
	x->internal_count = cidr_merge(x->internal, x->internal_count);
}

struct policy_access *policy_access_new(const struct policy_rows *rows,
					const struct services *services)
{
	struct policy_access *x = NEW(struct policy_access);

	ASSERT(rows->site.nodes != NULL);
	x->rows = rows;
	x->services = services;
	arena_init(&x->a, 65536);
	return x;
}

void policy_access_read(struct policy_access *x)
{
	if (x->is_read)
		return;
	x->is_read = true;
	MAP_FOR(const struct policy_row, row, &x->rows->rows[POLICY_POLICIES])
		read_policy(x, row);
	read_nodes(x);
}

void policy_access_free(struct policy_access *x)
{
	if (x == NULL)
		return;
	map_deinit(&x->spaces);
	map_deinit(&x->nodes);
	map_deinit(&x->gateways);
	arena_deinit(&x->a);
	free(x);
}

/* ---- one target ---- */

static bool block_contains(const struct peer *p, const struct cidr *network)
{
	for (size_t i = 0; i < p->hole_count; i++)
		if (cidr_contains(&p->holes[i], network))
			return false;
	return cidr_contains(&p->network, network);
}

/* `own`: the namespace of the rule. */
static bool includes_space(const struct peer *p, const struct space *own, const struct space *other)
{
	return p->in_own_namespace ? own == other
				   : selector_match_labels(p->namespaces, other->labels);
}

static bool leads_to(const struct rule *r, const struct space *from, const struct target *t)
{
	for (size_t i = 0; i < r->peer_count; i++) {
		const struct peer *p = &r->peers[i];

		if (p->is_block ? block_contains(p, &t->network)
				: t->pod != NULL && includes_space(p, from, t->space) &&
					  selector_match_labels(p->pods,
								value_get(&t->pod->v, "labels")))
			return true;
	}
	return r->has_all_peers;
}

static bool admits_space(const struct policy_access *x, const struct rule *r,
			 const struct space *from, const struct target *t)
{
	const struct ip *source = &x->sources[ip_is_v6(&t->network.ip)];
	const struct cidr network = source->len != 0 ? cidr_of_ip(source) : t->network;

	for (size_t i = 0; i < r->peer_count; i++)
		if (r->peers[i].is_block ? block_contains(&r->peers[i], &network)
					 : includes_space(&r->peers[i], t->space, from))
			return true;
	return r->has_all_peers;
}

static bool distinguishes(const struct rule *r, const struct space *own, const struct space *from)
{
	static const struct space stranger;

	for (const struct peer *p = r->peers; p < r->peers + r->peer_count; p++)
		if (!p->is_block &&
		    includes_space(p, own, from) != includes_space(p, own, &stranger))
			return true;
	return false;
}

bool policy_access_is_stranger(const struct space *from, struct space *to)
{
	if (to->asked == from)
		return to->is_stranger;
	to->asked = from;
	to->is_stranger = to != from && spend_steps(to, to->policy_count);
	for (size_t i = 0; i < to->policy_count && to->is_stranger; i++) {
		const struct policy *p = &to->policies[i];

		for (size_t k = 0; k < p->rule_counts[POLICY_INGRESS] && to->is_stranger; k++) {
			const struct rule *r = &p->rules[POLICY_INGRESS][k];

			to->is_stranger = spend_steps(to, r->steps) && !distinguishes(r, to, from);
		}
	}
	return to->is_stranger;
}

static const struct value *get_named_ports(const struct target *t)
{
	return t->pod == NULL ? NULL : value_get(&t->pod->v, "ports");
}

static bool is_node(const struct policy_access *x, const struct target *t)
{
	return t->network.ip.len != 0 && t->network.bits == ip_bits(&t->network.ip) &&
	       map_get(&x->nodes, ip_bytes(&t->network.ip)) != NULL;
}

static void add_proxy_ports(const struct policy_access *x, const struct rule *r,
			    struct policy_ports *out)
{
	struct policy_ports named = { 0 };

	policy_ports_add_rule(&named, r->ports, NULL);
	for (int https = 0; https < 2; https++) {
		const uint16_t port = x->rows->ingress_ports[https];

		if (port != 0 &&
		    (policy_ports_has(&named, port) || proxy_pod_has_port(r->ports, https)))
			policy_ports_add(out, port, port);
	}
}

static bool spend_rule(struct space *s, const struct rule *r, const struct target *t)
{
	return spend_steps(s, r->steps + value_count(r->ports) * value_count(get_named_ports(t)));
}

struct policy_ports policy_access_egress(const struct policy_access *x, struct space *from,
					 const struct target *t)
{
	struct policy_ports ports = { 0 };

	if (!from->isolates_all)
		return policy_ports_all();
	for (size_t i = 0; i < from->policy_count && spend_steps(from, 1); i++) {
		const struct policy *p = &from->policies[i];

		for (size_t k = 0; k < p->rule_counts[POLICY_EGRESS]; k++) {
			const struct rule *r = &p->rules[POLICY_EGRESS][k];

			if (!spend_rule(from, r, t))
				break;
			if (leads_to(r, from, t))
				policy_ports_add_rule(&ports, r->ports, get_named_ports(t));
			else if (r->selects_proxy && is_node(x, t))
				add_proxy_ports(x, r, &ports);
		}
	}
	return ports;
}

static struct policy_ports find_ingress_ports(const struct policy_access *x,
					      const struct space *from, const struct target *t)
{
	struct policy_ports ports = { 0 };
	bool is_isolated = false;

	for (size_t i = 0; i < t->space->policy_count; i++) {
		const struct policy *p = &t->space->policies[i];

		if (!spend_steps(t->space, p->steps))
			return ports;
		if (!p->scope.isolates[POLICY_INGRESS] ||
		    !selector_match_labels(p->scope.selector, value_get(&t->pod->v, "labels")))
			continue;
		is_isolated = true;
		for (size_t k = 0; k < p->rule_counts[POLICY_INGRESS]; k++) {
			const struct rule *r = &p->rules[POLICY_INGRESS][k];

			if (!spend_rule(t->space, r, t))
				return ports;
			if (admits_space(x, r, from, t))
				policy_ports_add_rule(&ports, r->ports, get_named_ports(t));
		}
	}
	return is_isolated ? ports : policy_ports_all();
}

/* Each of the pods must be reached, unless one is the namespace's own. */
struct policy_ports policy_access_pod(const struct policy_access *x, struct space *from,
				      const struct target *first)
{
	struct policy_ports ports = policy_ports_all();

	for (const struct target *t = first; t != NULL; t = t->next)
		if (t->space == from)
			return ports;
	for (const struct target *t = first; t != NULL; t = t->next) {
		const struct policy_ports out = policy_access_egress(x, from, t),
					  in = find_ingress_ports(x, from, t),
					  both = policy_ports_intersect(&out, &in);

		ports = policy_ports_intersect(&ports, &both);
	}
	return ports;
}

/* Pods and EndpointSlices arrive by separate watches, so the pod of a selector's endpoint may be unknown. */
static bool may_be_late(const struct policy_access *x, const struct service *service,
			const struct ip *address)
{
	return service->spec->has_selector && map_get(&x->gateways, ip_bytes(address)) == NULL &&
	       !cidr_has(&x->rows->site.services[ip_is_v6(address)], address);
}

static bool has_pod(const struct policy_access *x, struct bytes ns, const struct ip *address,
		    bool is_of_node)
{
	for (const struct policy_address *at = map_get(&x->rows->by_address, ip_bytes(address));
	     at != NULL; at = at->next)
		if (at->is_of_node == is_of_node && bytes_eq_str(ns, at->pod->ns))
			return true;
	return false;
}

static bool reaches_endpoint(struct policy_access *x, struct space *from,
			     const struct service *service, const struct ip *address, uint16_t port)
{
	const struct target *pod = policy_access_find_pods(x, address);
	struct policy_ports ports;

	if (pod != NULL)
		ports = policy_access_pod(x, from, pod);
	else if (is_internal(x, address))
		return may_be_late(x, service, address);
	else if (has_pod(x, BYTES_STR(from->name), address, true))
		return true;
	else
		ports = policy_access_egress(x, from, &(struct target){ cidr_of_ip(address) });
	return policy_ports_has(&ports, port);
}

bool policy_access_has_endpoint(struct policy_access *x, const struct service *service,
				const struct ip *address, uint16_t port)
{
	const struct bytes ns = BYTES(service->key, service->ns_len);

	if (has_pod(x, ns, address, false))
		return true;
	policy_access_read(x);
	return reaches_endpoint(x, policy_access_space(x, ns), service, address, port);
}

/* A port without endpoints is closed, since the kernel learns of the first one before HAProxy does. */
static bool reaches_port(struct policy_access *x, struct space *from, const struct service *service,
			 const struct service_port *port, uint8_t ip_len)
{
	struct space *own = policy_access_space(x, BYTES(service->key, service->ns_len));
	bool has_endpoint = false;

	LIST_FOR(link, &service->slices) {
		const struct slice *slice = container_of(link, struct slice, link);
		const struct slice_port *p = services_find_port(slice, port->name);

		if (!spend_steps(own, 1 + slice->endpoint_count))
			return false;
		if (p == NULL || slice->ip_len != ip_len)
			continue;
		for (size_t i = 0; i < slice->endpoint_count; i++) {
			const struct endpoint *e = &slice->endpoints[i];

			if (!e->ready && !e->serving)
				continue;
			if (!reaches_endpoint(x, from, service, &e->address, p->port))
				return false;
			has_endpoint = true;
		}
	}
	return has_endpoint;
}

struct policy_ports policy_access_service(struct policy_access *x, struct space *from,
					  const struct service *service, uint8_t ip_len)
{
	struct policy_ports ports = { 0 };

	for (size_t i = 0; i < service->spec->port_count; i++) {
		const struct service_port *port = &service->spec->ports[i];

		if (port->protocol == PROTOCOL_TCP && reaches_port(x, from, service, port, ip_len))
			policy_ports_add(&ports, port->port, port->port);
	}
	return ports;
}
