/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: NetworkPolicies as an nftables table.
 *
 *   forward  egress   source is a pod of this node isolated by a policy -> the pod's chain
 *            ingress  destination is such a pod                         -> the pod's chain
 *
 * A pod's chain accepts packets from the pod to itself, jumps to the chain of each of its policies,
 * and drops the rest. Lists of pods, networks and ports are sets, so that the size is linear in that of the policies. Each direction has its own base chain, since a packet must pass both.
 * Established connections are accepted. Packets between a pod and its own node are not forwarded
 * and thus always allowed, as the API requires. The exception is HAProxy (policy_proxy.c).
 * Service addresses are translated before (proxy_rules.c), so rules see addresses and ports of pods.
 *
 * Each IP family has its own table. A change rewrites the whole table in one transaction; it contains only policies that select a
 * pod of this node. From user input it contains only parsed numbers and addresses.
 */
#include <stdio.h>

#include "agent/network/policy/policy_proxy.h"
#include "agent/network/policy/policy_scope.h"
#include "api/machinery/selector.h"
#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/proxy/proxy_pod.h"
#include "base/array.h"
#include "base/ip.h"
#include "base/limits.h"

/* With br_netfilter the pods of one node find each other through the forward hook. */
#define DISCOVERY "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n"

/* For LIMIT_POLICY_STEPS, in which one comparison with labels or with a port is a step. */
#define ELEMENT_STEPS 32
#define SET_STEPS     8192

static const struct {
	const char *rules, *peers; /* Field names in the API. */
	const char *own, *peer;    /* The address to match for the pod and for its peers. */
	const char *chain, *map, *proxies;
} words[] = {
	[POLICY_INGRESS] = { "ingress", "from", "daddr", "saddr", "in", POLICY_TO_POD,
			     POLICY_PROXIES },
	[POLICY_EGRESS] = { "egress", "to", "saddr", "daddr", "out", POLICY_FROM_POD,
			    POLICY_TUNNELS },
};

struct row_list {
	const struct policy_row **items;
	size_t count, cap;
};

/* The pods of a namespace, as a range of all pods. */
struct space {
	const char *ns;
	size_t begin, end;
};

/* Match expressions such as "ip saddr @s1 ", of which one must match. */
struct matches {
	const char **items;
	size_t count;
};

struct policy {
	const struct policy_row *row;
	struct policy_scope scope;
	bool written[2]; /* Its chain exists. */
};

struct writer {
	const struct policy_rows *rows;
	bool v6;
	const char *ip, *type; /* As nftables spells the family. */
	struct arena a;
	struct row_list pods;  /* Pods with an address, sorted by namespace. */
	struct row_list local; /* Those of this node. */
	struct policy_proxies proxies;
	struct space *spaces;
	struct policy *policies;
	size_t space_count, policy_count, set_count, chain_count;
	size_t sets_max; /* For the policy that is being written. */
	bool is_cut;     /* It has reached a limit, or a part of it cannot be read. */
	size_t steps;    /* Spent on the policies of the namespace that is being written. */
	struct map *cut;
	struct buf sets, policy_chains, chains, maps[2];
};

/* ---- sorted rows ---- */

static int by_key(const void *a, const void *b)
{
	return strcmp((*(const struct policy_row *const *)a)->key,
		      (*(const struct policy_row *const *)b)->key);
}

static void add_row(struct arena *a, struct row_list *l, const struct policy_row *row)
{
	ARENA_GROW(a, l->items, l->count, l->cap);
	l->items[l->count++] = row;
}

static struct row_list sort_rows(struct arena *a, const struct map *rows)
{
	struct row_list l = { 0 };

	MAP_FOR(void, p, rows)
		add_row(a, &l, p);
	if (l.count > 1)
		qsort(l.items, l.count, sizeof(const struct policy_row *), by_key);
	return l;
}

static void collect_pods(struct writer *w)
{
	struct row_list all = sort_rows(&w->a, &w->rows->rows[POLICY_PODS]);

	w->spaces = arena_alloc(&w->a, (all.count + 1) * sizeof(*w->spaces));
	for (size_t i = 0; i < all.count; i++) {
		const struct policy_row *pod = all.items[i];

		if (pod->ips[w->v6][0] == '\0')
			continue;
		if (w->space_count == 0 || strcmp(w->spaces[w->space_count - 1].ns, pod->ns) != 0)
			w->spaces[w->space_count++] = (struct space){ pod->ns, w->pods.count, 0 };
		add_row(&w->a, &w->pods, pod);
		if (pod->local)
			add_row(&w->a, &w->local, pod);
		w->spaces[w->space_count - 1].end = w->pods.count;
	}
}

/* ---- peers ---- */

struct peer {
	bool own_namespace, here; /* here: the peer includes the current namespace. */
	struct selector *namespaces, *pods;
	size_t steps; /* Of one comparison, at most. */
};

/* False: the policy is cut here. Leaving out a part of a rule only allows less. */
static bool spend_steps(struct writer *w, size_t steps)
{
	w->steps += steps;
	w->is_cut |= w->steps > (size_t)LIMIT_POLICY_STEPS;
	return w->steps <= (size_t)LIMIT_POLICY_STEPS;
}

static bool includes_namespace(const struct writer *w, const struct policy_row *policy,
			       const struct peer *p, const char *name)
{
	const struct policy_row *ns;

	if (p->own_namespace)
		return strcmp(name, policy->ns) == 0;
	ns = map_get(&w->rows->rows[POLICY_NAMESPACES], BYTES_STR(name));
	return ns != NULL && selector_match_labels(p->namespaces, value_get(&ns->v, "labels"));
}

static size_t read_peers(struct writer *w, const struct value *list, struct peer *peers)
{
	size_t n = 0;

	VALUE_FOR(v, list) {
		const struct value *ns = value_get(v, "namespaceSelector");
		struct peer *p = &peers[n];

		p->own_namespace = ns == NULL;
		p->steps = 1 + policy_count_requirements(ns) +
			   policy_count_requirements(value_get(v, "podSelector"));
		if (value_get(v, "ipBlock") != NULL)
			continue;
		if (policy_read_selector(&w->a, ns, &p->namespaces) &&
		    policy_read_selector(&w->a, value_get(v, "podSelector"), &p->pods))
			n++;
		else
			w->is_cut = true;
	}
	return n;
}

static bool selected_by_any(const struct peer *peers, size_t n, const struct policy_row *pod)
{
	for (size_t i = 0; i < n; i++)
		if (peers[i].here &&
		    selector_match_labels(peers[i].pods, value_get(&pod->v, "labels")))
			return true;
	return false;
}

/* Skips namespaces that no peer selects, since there may be thousands of pods. */
static struct row_list find_peer_pods(struct writer *w, const struct policy_row *policy,
				      const struct value *list)
{
	struct peer *peers = arena_alloc(&w->a, (value_count(list) + 1) * sizeof(*peers));
	size_t n = read_peers(w, list, peers), steps = 0;
	struct row_list found = { 0 };

	if (value_count(list) == 0)
		return w->pods;
	for (size_t k = 0; k < n; k++)
		steps += peers[k].steps;
	for (size_t i = 0; n > 0 && i < w->space_count && spend_steps(w, steps); i++) {
		const struct space *s = &w->spaces[i];
		bool any = false;

		for (size_t k = 0; k < n; k++) {
			peers[k].here = includes_namespace(w, policy, &peers[k], s->ns);
			any |= peers[k].here;
		}
		for (size_t k = s->begin; any && k < s->end && spend_steps(w, steps); k++)
			if (selected_by_any(peers, n, w->pods.items[k]) &&
			    spend_steps(w, ELEMENT_STEPS))
				add_row(&w->a, &found, w->pods.items[k]);
	}
	return found;
}

/* ---- match expressions ---- */

static void add_match(struct matches *m, const char *text)
{
	m->items[m->count++] = text;
}

/* `elements` are separated by commas. Returns the number of the set. */
static size_t write_set(struct writer *w, const char *type, bool intervals,
			const struct buf *elements)
{
	buf_printf(&w->sets, "set s%zu {\ntype %s\n%selements = { ", w->set_count, type,
		   intervals ? "flags interval\n" : "");
	buf_add(&w->sets, elements->data, elements->len);
	buf_add_str(&w->sets, " }\n}\n");
	w->steps += SET_STEPS;
	return w->set_count++;
}

static const char *separator(const struct buf *elements)
{
	return elements->len > 0 ? ",\n" : "";
}

static const char *match_pods(struct writer *w, const struct row_list *pods, const char *side)
{
	scoped_buf elements = { 0 };

	for (size_t i = 0; i < pods->count; i++)
		buf_printf(&elements, "%s%s", separator(&elements), pods->items[i]->ips[w->v6]);
	return arena_printf(&w->a, "%s %s @s%zu ", w->ip, side,
			    write_set(w, w->type, false, &elements));
}

/* Matches addresses in any of the networks, or with `relation` "!= " in none. */
static const char *match_networks(struct writer *w, const char *side, const char *relation,
				  const struct cidr *list, size_t count)
{
	char text[CIDR_TEXT_MAX];
	scoped_buf elements = { 0 };

	if (count == 1)
		return arena_printf(&w->a, "%s %s %s%s ", w->ip, side, relation,
				    cidr_text_short(list, text));
	for (size_t i = 0; i < count; i++)
		buf_printf(&elements, "%s%s", separator(&elements),
			   cidr_text_short(&list[i], text));
	return arena_printf(&w->a, "%s %s %s@s%zu ", w->ip, side, relation,
			    write_set(w, w->type, true, &elements));
}

static bool read_network(const struct writer *w, const struct value *text, struct cidr *ret)
{
	return cidr_parse_network(value_bytes(text), ret) && ret->ip.len == (w->v6 ? 16 : 4);
}

static bool has_room(struct writer *w)
{
	w->is_cut |= w->set_count >= w->sets_max;
	return w->set_count < w->sets_max && spend_steps(w, ELEMENT_STEPS);
}

/* Networks of a rule, as cidr_merge leaves them. */
struct block {
	const struct cidr *networks, *holes;
	size_t network_count, hole_count;
};

static bool block_has(const struct block *b, const struct ip *address)
{
	return cidr_list_has(b->networks, b->network_count, address) &&
	       !cidr_list_has(b->holes, b->hole_count, address);
}

/* The address by which a pod's rules see the proxy, other than that of its node. */
static const struct ip *get_proxy_address(const struct policy_proxy *p, enum policy_direction d)
{
	return d == POLICY_INGRESS ? &p->address : &p->pods.ip;
}

/* A block that admits a node, by its address or that of its tunnel, also admits its proxy. */
static void admit_proxies(struct writer *w, const struct block *b, enum policy_direction d,
			  bool *admitted)
{
	if ((d == POLICY_EGRESS && !w->rows->site.has_tunnel) || !spend_steps(w, w->proxies.count))
		return;
	for (size_t i = 0; i < w->proxies.count; i++) {
		const struct policy_proxy *p = &w->proxies.items[i];

		admitted[i] |= !block_has(b, get_proxy_address(p, d)) &&
			       (block_has(b, &p->node) || block_has(b, &p->pods.ip));
	}
}

static void match_proxies(struct writer *w, enum policy_direction d, const bool *admitted,
			  struct matches *out)
{
	scoped_buf elements = { 0 };
	char text[IP_TEXT_MAX];
	size_t count = 0;

	for (size_t i = 0; i < w->proxies.count; i++)
		count += admitted[i];
	if (count == 0)
		return;
	if (count == w->proxies.count) {
		add_match(out, arena_printf(&w->a, "%s %s @%s ", w->ip, words[d].peer,
					    words[d].proxies));
		return;
	}
	if (!has_room(w) || !spend_steps(w, count * ELEMENT_STEPS))
		return;
	for (size_t i = 0; i < w->proxies.count; i++)
		if (admitted[i])
			buf_printf(&elements, "%s%s", separator(&elements),
				   ip_text(get_proxy_address(&w->proxies.items[i], d), text));
	add_match(out, arena_printf(&w->a, "%s %s @s%zu ", w->ip, words[d].peer,
				    write_set(w, w->type, false, &elements)));
}

/* Blocks without exceptions share one set. `proxies`: as for admit_proxies. */
static void match_blocks(struct writer *w, const struct value *peers, enum policy_direction d,
			 bool *proxies, struct matches *out)
{
	const char *side = words[d].peer;
	struct cidr *whole = arena_alloc(&w->a, (value_count(peers) + 1) * sizeof(*whole));
	size_t whole_count = 0;

	VALUE_FOR(peer, peers) {
		const struct value *block = value_get(peer, "ipBlock"),
				   *except = value_get(block, "except");
		struct cidr network, *holes;
		size_t count = 0;

		if (!read_network(w, value_get(block, "cidr"), &network))
			continue;
		holes = arena_alloc(&w->a, (value_count(except) + 1) * sizeof(*holes));
		VALUE_FOR(item, except)
			count += read_network(w, item, &holes[count]);
		count = cidr_merge(holes, count);
		if (count == 0)
			whole[whole_count++] = network;
		if (count == 0 || holes[0].bits == 0 || !has_room(w))
			continue;
		add_match(out,
			  arena_printf(&w->a, "%s%s",
				       network.bits == 0 ? ""
							 : match_networks(w, side, "", &network, 1),
				       match_networks(w, side, "!= ", holes, count)));
		admit_proxies(w, &(struct block){ &network, holes, 1, count }, d, proxies);
	}
	whole_count = cidr_merge(whole, whole_count);
	if (whole_count == 0)
		return;
	add_match(out, whole[0].bits == 0 ? "" : match_networks(w, side, "", whole, whole_count));
	admit_proxies(w, &(struct block){ whole, .network_count = whole_count }, d, proxies);
}

static enum protocol read_protocol(const struct value *port)
{
	const struct value *p = value_get(port, "protocol");

	return value_is(p, "UDP")    ? PROTOCOL_UDP
	       : value_is(p, "SCTP") ? PROTOCOL_SCTP
				     : PROTOCOL_TCP;
}

struct port_range {
	int64_t from, to;
};

static int by_first_port(const void *a, const void *b)
{
	return (int)(((const struct port_range *)a)->from - ((const struct port_range *)b)->from);
}

/* Merges the ranges, since nftables refuses sets with overlaps. */
static const char *match_numbers(struct writer *w, const char *protocol, struct port_range *list,
				 size_t count)
{
	scoped_buf elements = { 0 };
	size_t written = 0;

	qsort(list, count, sizeof(*list), by_first_port);
	for (size_t i = 0; i < count; written++) {
		struct port_range r = list[i++];

		for (; i < count && list[i].from <= r.to; i++)
			r.to = max(r.to, list[i].to);
		buf_printf(&elements, "%s%lld", separator(&elements), (long long)r.from);
		if (r.to > r.from)
			buf_printf(&elements, "-%lld", (long long)r.to);
	}
	if (written == 1)
		return arena_printf(&w->a, "%s dport %.*s ", protocol, BYTES_ARGS(elements));
	return arena_printf(&w->a, "%s dport @s%zu ", protocol,
			    write_set(w, "inet_service", true, &elements));
}

/* Each destination may have another number for a name. */
static void match_names(struct writer *w, enum protocol protocol, const struct map *names,
			const struct row_list *pods, struct matches *out)
{
	scoped_buf elements = { 0 };

	for (size_t i = 0; i < pods->count; i++) {
		const struct value *list = value_get(&pods->items[i]->v, "ports");

		if (!spend_steps(w, 1 + value_count(list)))
			break;
		VALUE_FOR(p, list) {
			int64_t number = value_integer(value_get(p, "containerPort"));

			if (read_protocol(p) == protocol && number > 0 && number <= UINT16_MAX &&
			    map_get(names, value_get_bytes(p, "name")) != NULL &&
			    spend_steps(w, ELEMENT_STEPS))
				buf_printf(&elements, "%s%s . %lld", separator(&elements),
					   pods->items[i]->ips[w->v6], (long long)number);
		}
	}
	if (elements.len > 0)
		add_match(
			out,
			arena_printf(&w->a, "%s daddr . %s dport @s%zu ", w->ip,
				     protocol_name(protocol),
				     write_set(w, arena_printf(&w->a, "%s . inet_service", w->type),
					       false, &elements)));
}

/* Adds at most two matches. */
static void match_ports(struct writer *w, const struct value *ports, enum protocol protocol,
			const struct row_list *destinations, struct matches *out)
{
	struct port_range *ranges = arena_alloc(&w->a, value_count(ports) * sizeof(*ranges));
	struct map names = { 0 };
	size_t count = 0;
	bool all = false;

	VALUE_FOR(port, ports) {
		const struct value *number = value_get(port, "port");
		struct port_range *r = &ranges[count];

		if (read_protocol(port) != protocol)
			continue;
		all |= number == NULL;
		if (number != NULL && number->type != VALUE_INT) {
			map_set(&names, value_bytes(number), w);
			continue;
		}
		r->from = value_integer(number);
		r->to = max(r->from, value_integer(value_get(port, "endPort")));
		count += r->from > 0 && r->to <= UINT16_MAX;
	}
	if (all)
		add_match(out, arena_printf(&w->a, "meta l4proto %s ", protocol_name(protocol)));
	if (!all && count > 0)
		add_match(out, match_numbers(w, protocol_name(protocol), ranges, count));
	if (!all && names.count > 0)
		match_names(w, protocol, &names, destinations, out);
	map_deinit(&names);
}

/* ---- rules ---- */

static bool has_block(const struct value *peers)
{
	VALUE_FOR(peer, peers)
		if (value_get(peer, "ipBlock") != NULL)
			return true;
	return false;
}

/* Adds the matches of a rule for its blocks, and for the proxies that they or `all_proxies` admit. */
static void match_other_peers(struct writer *w, enum policy_direction d, const struct value *peers,
			      bool all_proxies, struct matches *out)
{
	scoped_free bool *admitted = NULL;

	if (!all_proxies && !has_block(peers))
		return;
	admitted = mem_alloc(w->proxies.count + 1);
	memset(admitted, all_proxies, w->proxies.count);
	match_blocks(w, peers, d, admitted, out);
	match_proxies(w, d, admitted, out);
}

/* Users cannot know the internal port of a Gateway, so a rule matches the port of its listener. */
static void write_usual_proxy_ports(struct writer *w, const struct value *ports)
{
	for (int https = 0; https < 2; https++) {
		if (!proxy_pod_has_port(ports, https))
			continue;
		if (w->rows->ingress_ports[https] != 0)
			buf_printf(&w->policy_chains, "tcp dport %u jump " POLICY_TO_PROXY "\n",
				   w->rows->ingress_ports[https]);
		if (w->rows->has_gateways)
			buf_printf(&w->policy_chains,
				   "tcp dport %d-%d ct original proto-dst %d jump " POLICY_TO_PROXY
				   "\n",
				   GATEWAY_PROXY_PORT_FIRST,
				   GATEWAY_PROXY_PORT_FIRST + GATEWAY_PROXY_PORTS - 1,
				   https ? 443 : 80);
	}
}

static void write_rule(struct writer *w, const struct policy_row *policy, enum policy_direction d,
		       const struct value *rule)
{
	const struct value *list = value_get(rule, words[d].peers),
			   *ports = value_get(rule, "ports");
	const struct row_list pods = find_peer_pods(w, policy, list);
	const struct row_list *destinations = d == POLICY_INGRESS ? &w->local
					      : has_block(list)   ? &w->pods
								  : &pods;
	const bool selects_proxy = policy_proxy_is_selected(w->rows, policy->ns, list),
		   leads_to_proxy =
			   d == POLICY_EGRESS && selects_proxy && policy_proxy_runs(w->rows);
	const char *port_texts[2 * PROTOCOL_COUNT];
	struct matches peers = { .items = arena_alloc(&w->a,
						      (value_count(list) + 2) * sizeof(char *)) },
		       allowed = { .items = port_texts };

	if (value_count(list) == 0)
		add_match(&peers, "");
	else if (pods.count > 0)
		add_match(&peers, match_pods(w, &pods, words[d].peer));
	match_other_peers(w, d, list, d == POLICY_INGRESS && selects_proxy, &peers);
	if (value_count(ports) == 0)
		add_match(&allowed, "");
	if (peers.count == 0 && !leads_to_proxy)
		return;
	for (int p = 0; p < PROTOCOL_COUNT && value_count(ports) > 0; p++)
		match_ports(w, ports, (enum protocol)p, destinations, &allowed);
	for (size_t i = 0; i < peers.count; i++)
		for (size_t k = 0; k < allowed.count; k++)
			buf_printf(&w->policy_chains, "%s%saccept\n", peers.items[i],
				   allowed.items[k]);
	for (size_t k = 0; leads_to_proxy && k < allowed.count; k++)
		buf_printf(&w->policy_chains, "%sjump " POLICY_TO_PROXY "\n", allowed.items[k]);
	if (leads_to_proxy ||
	    (d == POLICY_EGRESS && value_count(list) == 0 && policy_proxy_runs(w->rows)))
		write_usual_proxy_ports(w, ports);
}

/* The kernel's time to create sets grows with the square of their number. */
static void write_policy(struct writer *w, size_t index, enum policy_direction d)
{
	struct policy *p = &w->policies[index];
	const struct value *list =
		p->scope.unreadable ? NULL : value_get(&p->row->v, words[d].rules);

	if (p->written[d])
		return;
	p->written[d] = true;
	w->sets_max = w->set_count + LIMIT_POLICY_SETS;
	w->is_cut = p->scope.unreadable;
	buf_printf(&w->policy_chains, "chain %s_policy%zu {\n", words[d].chain, index);
	for (size_t i = 0; i < value_count(list) && has_room(w); i++)
		write_rule(w, p->row, d, value_at(list, i));
	buf_add_str(&w->policy_chains, "}\n");
	if (w->is_cut && w->cut != NULL)
		map_set(w->cut, BYTES_STR(p->row->key),
			map_get(&w->rows->rows[POLICY_POLICIES], BYTES_STR(p->row->key)));
}

/* ---- pods ---- */

static bool policy_selects(const struct policy *p, enum policy_direction d,
			   const struct policy_row *pod)
{
	return p->scope.isolates[d] && strcmp(p->row->ns, pod->ns) == 0 &&
	       selector_match_labels(p->scope.selector, value_get(&pod->v, "labels"));
}

static void write_pod(struct writer *w, enum policy_direction d, const struct policy_row *pod)
{
	bool isolated = false;

	for (size_t i = 0; i < w->policy_count; i++) {
		struct policy *p = &w->policies[i];

		if (!policy_selects(p, d, pod))
			continue;
		write_policy(w, i, d);
		if (!isolated)
			buf_printf(&w->chains, "chain %s%zu {\n%s %s %s accept\n", words[d].chain,
				   w->chain_count, w->ip, words[d].peer, pod->ips[w->v6]);
		isolated = true;
		buf_printf(&w->chains, "jump %s_policy%zu\n", words[d].chain, i);
	}
	if (!isolated)
		return;
	buf_add_str(&w->chains, "drop\n}\n");
	buf_printf(&w->maps[d], "%s%s : goto %s%zu", w->maps[d].len > 0 ? ",\n" : "",
		   pod->ips[w->v6], words[d].chain, w->chain_count++);
}

static void write_base_chain(struct writer *w, enum policy_direction d, const char *name,
			     int priority, struct buf *out)
{
	if (w->maps[d].len == 0)
		return;
	buf_printf(out, "map %s {\ntype %s : verdict\nelements = { ", words[d].map, w->type);
	buf_add(out, w->maps[d].data, w->maps[d].len);
	buf_printf(out,
		   " }\n}\nchain %s {\ntype filter hook forward priority %d; policy accept;\n"
		   "%sct state established,related accept\n%s %s vmap @%s\n}\n",
		   name, priority, w->v6 ? DISCOVERY : "", w->ip, words[d].own, words[d].map);
}

void policy_rules(const struct policy_rows *r, bool v6, struct buf *out, struct map *cut)
{
	struct writer w = { .rows = r,
			    .cut = cut,
			    .v6 = v6,
			    .ip = v6 ? "ip6" : "ip",
			    .type = v6 ? "ipv6_addr" : "ipv4_addr" };
	scoped_buf source = { 0 };
	struct row_list policies;
	bool ingress, egress;

	arena_init(&w.a, 65536);
	w.proxies = policy_proxies_list(&w.a, r, v6);
	policies = sort_rows(&w.a, &r->rows[POLICY_POLICIES]);
	w.policies = arena_zalloc(&w.a, (policies.count + 1) * sizeof(*w.policies));
	for (size_t i = 0; i < policies.count; i++)
		w.policies[w.policy_count++] =
			(struct policy){ policies.items[i],
					 policy_read_scope(&w.a, policies.items[i]) };
	collect_pods(&w);
	for (size_t i = 0; i < w.local.count; i++) {
		if (i > 0 && strcmp(w.local.items[i]->ns, w.local.items[i - 1]->ns) != 0)
			w.steps = 0;
		for (int d = POLICY_INGRESS; d <= POLICY_EGRESS; d++)
			write_pod(&w, (enum policy_direction)d, w.local.items[i]);
	}
	ingress = w.maps[POLICY_INGRESS].len > 0;
	egress = w.maps[POLICY_EGRESS].len > 0;
	policy_proxies_write_source(&w.proxies, &source);
	/* Adds the table first, so that deleting it cannot fail. */
	buf_printf(out, "add table %s " POLICY_TABLE "\ndelete table %s " POLICY_TABLE "\n", w.ip,
		   w.ip);
	if (w.chains.len > 0 || source.len > 0) {
		buf_printf(out, "table %s " POLICY_TABLE " {\n", w.ip);
		buf_add(out, w.sets.data, w.sets.len);
		policy_proxies_write_peers(&w.proxies, ingress, egress, out);
		buf_add(out, w.policy_chains.data, w.policy_chains.len);
		buf_add(out, w.chains.data, w.chains.len);
		write_base_chain(&w, POLICY_EGRESS, "egress", -4, out);
		write_base_chain(&w, POLICY_INGRESS, "ingress", -3, out);
		buf_add(out, source.data, source.len);
		policy_proxies_write_hooks(&w.proxies, ingress, egress, out);
		buf_add_str(out, "}\n");
	}
	buf_deinit(&w.sets);
	buf_deinit(&w.policy_chains);
	buf_deinit(&w.chains);
	buf_deinit(&w.maps[0]);
	buf_deinit(&w.maps[1]);
	arena_deinit(&w.a);
}
