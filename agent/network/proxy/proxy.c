/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: tracks the content of the nftables maps and computes changes.
 *
 * An owner (a service, the nodes, or a pod's host ports) has a list of elements. After a change the
 * new list is compared with the previous one, and the differences are written (proxy_batch.c).
 *
 * An element of a set may have several owners, such as one pod behind two services, and is
 * reference-counted. An element of a map belongs to the first owner that claims it. Conflicts arise
 * while an address or port passes from one service to another (proxy_addresses.c), and from a pod
 * and its replacement during termination; the losing element is marked as contested and retried
 * after every change.
 */
#include <stdio.h>

#include "agent/network/proxy/proxy_impl.h"
#include "base/array.h"
#include "base/ip.h"
#include "base/limits.h"

/* A resync with more elements for endpoints takes twice the time, to save memory. */
#define RESYNC_ELEMENTS ((size_t)2 * BATCH_ELEMENTS)

struct claim {
	size_t refs;
	bool queued; /* Already written in this resync, though it has several owners. */
	char id[];
};

struct host_ports {
	struct element_list elements;
	struct list link;
	/* The host ports from which the elements are built. */
	struct ip pods[2]; /* The pod's addresses. */
	size_t pod_count;
	struct proxy_host_port *ports;
	size_t count;
	bool flows_due; /* UDP flows to earlier pods must be deleted from conntrack. */
	char uid[];
};

/* The proxy's data for a service (services.proxied). */
struct proxied {
	struct element_list elements;
	struct list link;      /* In proxy.services. */
	struct list contested; /* In proxy.contested, or unlinked. */
	struct service *row;
	size_t refused_ports;
};

struct proxy {
	struct proxy_config config;
	char *service_cidrs[2];
	struct cidr *reserved;
	struct map claims; /* id -> struct claim */
	/* Name -> copied name. Names begin with '4' or '6' for the address family. */
	struct map chains;
	struct list services, host_ports, contested;
	struct element_list nodes;
	struct element_list next_nodes; /* For the next step; empty: no change. */
	bool used_ports_changed;        /* Host ports or listeners, since the last step. */
	/* Commands being built. */
	struct proxy_batch batch;
	struct buf new_chains;
};

void element_list_init(struct element_list *l)
{
	*l = (struct element_list){ 0 };
	arena_init(&l->arena, 512);
}

void element_list_deinit(struct element_list *l)
{
	free(l->items);
	arena_deinit(&l->arena);
	*l = (struct element_list){ 0 };
}

void element_add(struct element_list *l, bool v6, enum proxy_map map, const char *key,
		 const char *value)
{
	ARRAY_GROW(l->items, l->count, l->cap);
	l->items[l->count++] = (struct element){
		.id = arena_printf(&l->arena, "%c%c%s", v6 ? '6' : '4', 'A' + map, key),
		.value = value[0] == '\0' ? "" : arena_strdup(&l->arena, value),
	};
}

static int element_cmp(const void *a, const void *b)
{
	return strcmp(((const struct element *)a)->id, ((const struct element *)b)->id);
}

void element_list_finish(struct element_list *l)
{
	size_t n = 0;

	if (l->count > 1)
		qsort(l->items, l->count, sizeof(*l->items), element_cmp);
	for (size_t i = 0; i < l->count; i++)
		if (n == 0 || strcmp(l->items[n - 1].id, l->items[i].id) != 0)
			l->items[n++] = l->items[i];
	l->count = n;
}

static void copy_reserved(struct proxy *p, const struct cidr *list, size_t count)
{
	ARRAY_RESIZE(p->reserved, count + 1);
	if (count > 0)
		memcpy(p->reserved, list, count * sizeof(*list));
	p->config.reserved = p->reserved;
	p->config.reserved_count = count;
}

struct proxy *proxy_new(const struct proxy_config *config)
{
	struct proxy *p = NEW(struct proxy);

	p->config = *config;
	if (config->dns_endpoint.len == 0)
		p->config.dns_endpoint = config->cluster_dns;
	for (size_t i = 0; i < 2; i++) {
		if (config->service_cidrs[i] != NULL)
			p->service_cidrs[i] = mem_strdup(config->service_cidrs[i]);
		p->config.service_cidrs[i] = p->service_cidrs[i];
	}
	copy_reserved(p, config->reserved, config->reserved_count);
	list_init(&p->services);
	list_init(&p->host_ports);
	list_init(&p->contested);
	element_list_init(&p->nodes);
	return p;
}

static void map_free_values(struct map *m)
{
	MAP_FOR(void, value, m)
		free(value);
	map_deinit(m);
}

static void proxied_free(struct proxied *d)
{
	d->row->proxied = NULL;
	list_remove(&d->link);
	list_remove(&d->contested);
	element_list_deinit(&d->elements);
	free(d);
}

static void host_ports_free(struct host_ports *h)
{
	list_remove(&h->link);
	element_list_deinit(&h->elements);
	free(h->ports);
	free(h);
}

void proxy_free(struct proxy *p, struct services *s)
{
	if (p == NULL)
		return;
	LIST_FOR_SAFE(link, &p->services)
		proxied_free(container_of(link, struct proxied, link));
	LIST_FOR_SAFE(link, &p->host_ports)
		host_ports_free(container_of(link, struct host_ports, link));
	element_list_deinit(&p->nodes);
	element_list_deinit(&p->next_nodes);
	map_free_values(&p->claims);
	map_free_values(&p->chains);
	proxy_batch_deinit(&p->batch);
	buf_deinit(&p->new_chains);
	free(p->service_cidrs[0]);
	free(p->service_cidrs[1]);
	free(p->reserved);
	free(p);
}

size_t proxy_element_count(const struct proxy *p)
{
	return p->claims.count;
}

/* Creates the chain that a map entry refers to before its first use. */
static void ensure_chain(struct proxy *p, const struct element *e)
{
	char name[CHAIN_NAME_MAX + 2];
	struct chain c;

	if (strncmp(e->value, "goto ", 5) != 0 ||
	    !proxy_chain_parse(element_v6(e), e->value + 5, &c))
		return;
	snprintf(name, sizeof(name), "%c%s", e->id[0], e->value + 5);
	if (map_get(&p->chains, BYTES_STR(name)) != NULL)
		return;
	char *copy = mem_strdup(name);
	map_set(&p->chains, BYTES_STR(copy), copy);
	proxy_chain_commands(&c, "", &p->new_chains);
}

static void queue_add(struct proxy *p, const struct element *e)
{
	ensure_chain(p, e);
	proxy_batch_add(&p->batch, e);
}

static void flush_commands(struct proxy *p, struct buf *out)
{
	buf_add(out, p->new_chains.data, p->new_chains.len);
	buf_reset(&p->new_chains);
	proxy_batch_write_parts(&p->batch, "", out);
	proxy_batch_deinit(&p->batch);
}

/* Returns true if the element must be added to its map. *ret_owned: this owner has it, perhaps
 * shared. */
static bool claim_element(struct proxy *p, const struct element *e, bool *ret_owned)
{
	struct claim *c = map_get(&p->claims, BYTES_STR(e->id));
	size_t len = strlen(e->id);

	*ret_owned = true;
	if (c != NULL) {
		if (e->value[0] != '\0') {
			*ret_owned = false;
			return false;
		}
		c->refs++;
		return false;
	}
	c = mem_alloc(sizeof(*c) + len + 1);
	*c = (struct claim){ .refs = 1 };
	memcpy(c->id, e->id, len + 1);
	map_set(&p->claims, BYTES(c->id, len), c);
	return true;
}

/* Returns true if the element has no owner left. */
static bool release_element(struct proxy *p, const struct element *e)
{
	struct claim *c = map_get(&p->claims, BYTES_STR(e->id));

	if (--c->refs > 0)
		return false;
	map_remove(&p->claims, BYTES_STR(e->id));
	free(c);
	return true;
}

/*
 * Replaces an owner's list. Two passes ensure that an element that changes its owner or value is
 * deleted before it is added. On return `after` contains the elements that the owner actually has.
 */
static bool replace_elements(struct proxy *p, struct element_list *before,
			     struct element_list *after)
{
	size_t i = 0, j = 0, kept = 0;
	bool changed = false, *keep;

	keep = mem_zalloc(after->count + 1);
	while (i < before->count || j < after->count) {
		int c = i == before->count  ? 1
			: j == after->count ? -1
					    : strcmp(before->items[i].id, after->items[j].id);

		if (c == 0 && strcmp(before->items[i].value, after->items[j].value) == 0)
			keep[j] = true;
		else if (c <= 0 && release_element(p, &before->items[i])) {
			proxy_batch_remove(&p->batch, &before->items[i]);
			changed = true;
		}
		i += c <= 0;
		j += c >= 0;
	}
	for (j = 0; j < after->count; j++) {
		bool owned = true;

		if (!keep[j] && claim_element(p, &after->items[j], &owned)) {
			queue_add(p, &after->items[j]);
			changed = true;
		}
		if (owned)
			after->items[kept++] = after->items[j];
		else
			after->contested = true;
	}
	after->count = kept;
	free(keep);
	element_list_deinit(before);
	*before = *after;
	return changed;
}

static void mark_changed(struct services *s, struct service *row)
{
	if (list_empty(&row->changed))
		list_push_back(&s->changed, &row->changed);
}

static void retry_contested(struct proxy *p, struct services *s)
{
	LIST_FOR_SAFE(link, &p->contested) {
		mark_changed(s, container_of(link, struct proxied, contested)->row);
	}
}

void proxy_set_reserved(struct proxy *p, struct services *s, const struct cidr *list, size_t count)
{
	if (count == p->config.reserved_count &&
	    (count == 0 || memcmp(list, p->reserved, count * sizeof(*list)) == 0))
		return;
	copy_reserved(p, list, count);
	s->addresses_changed = true;
}

void proxy_set_own_addresses(struct proxy *p, struct services *s,
			     const struct proxy_own_addresses *own)
{
	bool same = own->count == p->config.own.count;

	for (size_t i = 0; same && i < own->count; i++)
		same = ip_eq(&own->ips[i], &p->config.own.ips[i]);
	if (same)
		return;
	p->config.own = *own;
	s->addresses_changed = true;
	MAP_FOR(struct service, row, &s->services)
		if (row->present && row->spec->node_address.len != 0)
			mark_changed(s, row);
}

void proxy_recheck_tunnels(const struct proxy *p, struct services *s)
{
	if (!p->config.masquerade_to_nodes)
		return;
	MAP_FOR(struct service, row, &s->services)
		if (row->present && (row->spec->of_gateway || row->spec->of_ingress))
			mark_changed(s, row);
}

void proxy_set_listeners(struct proxy *p, const struct map *listeners)
{
	p->config.listeners = listeners;
	p->used_ports_changed = true;
}

/* The list has room for the next power of two of its count. */
static void append_flows(struct arena *a, struct proxy_flow_list *flows,
			 const struct proxy_flows *more, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		ARENA_GROW_BY_COUNT(a, flows->items, flows->count);
		flows->items[flows->count++] = more[i];
	}
}

static void report_refused_ports(const struct proxy *p, const struct service *row, size_t count)
{
	scoped_free char *message = mem_printf(
		"the last %zu of %zu ports refuse connections: ports times addresses times "
		"endpoints and source ranges exceed %zu; use several Services",
		count, row->spec->port_count, (size_t)LIMIT_SERVICE_ENTRIES);

	if (p->config.on_refused != NULL)
		p->config.on_refused(p->config.data, row, "PortsRefused", message);
}

static void update_service(struct proxy *p, struct services *s, struct service *row,
			   struct arena *a, struct proxy_flow_list *flows)
{
	struct proxied *d = row->proxied;
	struct element_list after, before_copy;
	size_t refused_ports;
	bool changed;
	struct proxy_flow_list mine = { 0 };
	const struct proxy_flows api = proxy_flows_of_api(row, a);

	element_list_init(&after);
	refused_ports = proxy_service_elements(s, row, &p->config, &after);
	element_list_finish(&after);
	if (d == NULL && after.count == 0) {
		element_list_deinit(&after);
		return;
	}
	if (d == NULL) {
		d = NEW(struct proxied);
		d->row = row;
		element_list_init(&d->elements);
		list_init(&d->contested);
		list_push_back(&p->services, &d->link);
		row->proxied = d;
	}
	if (refused_ports > d->refused_ports)
		report_refused_ports(p, row, refused_ports);
	d->refused_ports = refused_ports;
	before_copy = d->elements;
	proxy_flows_of(&before_copy, &after, a, &mine);
	changed = replace_elements(p, &d->elements, &after);
	if (changed)
		append_flows(a, flows, mine.items, mine.count);
	if (api.backend_count > 0) /* The loss of a terminating endpoint changes no rule. */
		append_flows(a, flows, &api, 1);
	list_remove(&d->contested);
	if (d->elements.contested)
		list_push_back(&p->contested, &d->contested);
	if (changed)
		retry_contested(p, s);
	if (d->elements.count == 0 && !d->elements.contested)
		proxied_free(d);
}

/* A client that keeps its source port would otherwise stay with the previous pod of this host
 * port. */
static void add_host_port_flows(struct proxy *p, struct arena *a, struct proxy_flow_list *flows)
{
	LIST_FOR(link, &p->host_ports) {
		struct host_ports *h = container_of(link, struct host_ports, link);

		for (size_t i = 0; h->flows_due && i < h->count; i++) {
			struct proxy_flows f = { .address = h->ports[i].host_ip,
						 .port = h->ports[i].host_port,
						 .backend_count = h->pod_count };

			if (h->ports[i].protocol != PROTOCOL_UDP)
				continue;
			f.backends = arena_zalloc(a, ARRAY_SIZE(h->pods) * sizeof(*f.backends));
			for (size_t k = 0; k < h->pod_count; k++)
				f.backends[k] =
					(struct proxy_backend){ h->pods[k], h->ports[i].port };
			append_flows(a, flows, &f, 1);
		}
		h->flows_due = false;
	}
}

static bool has_dns_pods(const struct proxy *p, const struct proxy_flow_list *flows)
{
	for (size_t i = 0; i < flows->count; i++)
		if (flows->items[i].port == 53 && flows->items[i].backend_count > 0 &&
		    ip_cmp(&flows->items[i].address, &p->config.cluster_dns) == 0)
			return true;
	return false;
}

void proxy_add_all_flows(struct proxy *p, struct arena *a, struct proxy_flow_list *flows)
{
	static const struct element_list none;
	struct proxy_backend *server = ARENA_NEW(a, struct proxy_backend);
	bool node_serves_dns = p->config.dns_endpoint.len != 0 && !p->config.external_proxy;

	LIST_FOR(link, &p->services) {
		struct proxy_flow_list mine;

		proxy_flows_of(&none, &container_of(link, struct proxied, link)->elements, a,
			       &mine);
		append_flows(a, flows, mine.items, mine.count);
		node_serves_dns &= !has_dns_pods(p, &mine);
	}
	*server = (struct proxy_backend){ p->config.dns_endpoint, PROXY_DNS_PORT };
	if (node_serves_dns)
		append_flows(a, flows,
			     &(struct proxy_flows){ p->config.cluster_dns, 53, server, 1 }, 1);
	LIST_FOR(link, &p->host_ports)
		container_of(link, struct host_ports, link)->flows_due = true;
	add_host_port_flows(p, a, flows);
}

/* Once a step: a transaction that changes a set of intervals several times can fail with ENOENT. */
static void write_nodes(struct proxy *p, struct buf *commands)
{
	if (p->next_nodes.count == 0)
		return;
	replace_elements(p, &p->nodes, &p->next_nodes);
	p->next_nodes = (struct element_list){ 0 };
	flush_commands(p, commands);
}

static void assign_own_ports(struct proxy *p, struct services *s)
{
	struct map used = { 0 };

	LIST_FOR(link, &p->host_ports) {
		struct host_ports *h = container_of(link, struct host_ports, link);

		for (size_t i = 0; i < h->count; i++)
			map_set_u64(&used,
				    proxy_port_key(h->ports[i].protocol, h->ports[i].host_port), h);
	}
	proxy_assign_own_ports(s, &p->config, &used);
	map_deinit(&used);
	p->used_ports_changed = false;
}

void proxy_step(struct proxy *p, struct services *s, size_t max, struct buf *commands,
		struct arena *a, struct proxy_flow_list *ret_flows)
{
	*ret_flows = (struct proxy_flow_list){ 0 };
	write_nodes(p, commands);
	if (s->on_nodes > 0 && (s->addresses_changed || p->used_ports_changed))
		assign_own_ports(p, s);
	if (s->addresses_changed)
		proxy_assign_addresses(s, &p->config);
	for (size_t i = 0; i < max && !list_empty(&s->changed); i++) {
		struct service *row =
			container_of(list_pop_front(&s->changed), struct service, changed);

		update_service(p, s, row, a, ret_flows);
		services_release(s, row);
	}
	add_host_port_flows(p, a, ret_flows);
	flush_commands(p, commands);
}

static void queue_all_elements(struct proxy *p, const struct element_list *l,
			       struct proxy_batch *endpoints)
{
	for (size_t i = 0; i < l->count; i++) {
		const struct element *e = &l->items[i];
		struct claim *c = map_get(&p->claims, BYTES_STR(e->id));

		if (proxy_map_has_standby(element_map(e)))
			proxy_batch_add(endpoints, e);
		else if (!c->queued)
			queue_add(p, e);
		c->queued = true;
	}
}

static void mark_unqueued(struct proxy *p)
{
	MAP_FOR(struct claim, value, &p->claims)
		value->queued = false;
}

static void write_chains(const struct proxy *p, const char *suffix, struct buf *out)
{
	MAP_FOR(const char, name, &p->chains) {
		struct chain c;

		if (proxy_chain_parse(name[0] == '6', name + 1, &c))
			proxy_chain_commands(&c, suffix, out);
	}
}

/* Replaces all content, and leaves the maps of endpoints empty. */
static void write_tables(const struct proxy *p, const char *suffix, struct buf *out)
{
	for (int v6 = 0; v6 <= p->config.v6; v6++)
		proxy_table_commands(&p->config, v6, out);
	write_chains(p, suffix, out);
	proxy_batch_write(&p->batch, "", out);
}

/* In a transaction of its own, which the kernel refuses while a chain reads them. */
static void delete_standby(const struct proxy *p, struct buf *out)
{
	buf_add_str(out, PROXY_COMMIT);
	for (int v6 = 0; v6 <= p->config.v6; v6++) {
		proxy_standby_add(v6, out);
		proxy_standby_delete(v6, out);
	}
}

/* While the maps of endpoints are filled in several transactions, packets use complete copies. */
static void write_through_standby(const struct proxy *p, const struct proxy_batch *endpoints,
				  struct buf *out)
{
	delete_standby(p, out);
	buf_add_str(out, PROXY_COMMIT);
	for (int v6 = 0; v6 <= p->config.v6; v6++)
		proxy_standby_add(v6, out);
	proxy_batch_write_parts(endpoints, STANDBY, out);
	buf_add_str(out, PROXY_COMMIT);
	write_tables(p, STANDBY, out);
	buf_add_str(out, PROXY_COMMIT);
	proxy_batch_write_parts(endpoints, "", out);
	write_chains(p, "", out);
	delete_standby(p, out);
}

void proxy_resync(struct proxy *p, enum proxy_resync how, struct buf *commands)
{
	struct proxy_batch endpoints = { 0 };

	map_free_values(&p->chains);
	p->chains = (struct map){ 0 };
	mark_unqueued(p);
	queue_all_elements(p, &p->nodes, &endpoints);
	LIST_FOR(link, &p->host_ports)
		queue_all_elements(p, &container_of(link, struct host_ports, link)->elements,
				   &endpoints);
	LIST_FOR(link, &p->services)
		queue_all_elements(p, &container_of(link, struct proxied, link)->elements,
				   &endpoints);
	for (int v6 = 0; v6 <= p->config.v6; v6++)
		proxy_table_add(v6, how >= RESYNC_RECREATE, commands);
	if (how == RESYNC_IN_PARTS && endpoints.count > RESYNC_ELEMENTS) {
		write_through_standby(p, &endpoints, commands);
	} else if (how == RESYNC_RECREATE_IN_PARTS) {
		/* The filters must return in the transaction that deletes them. */
		write_tables(p, "", commands);
		proxy_batch_write_parts(&endpoints, "", commands);
	} else {
		write_tables(p, "", commands);
		proxy_batch_write(&endpoints, "", commands);
		/* An agent that was killed may have left them, whatever the size is now. */
		if (how != RESYNC_RECREATE)
			delete_standby(p, commands);
	}
	buf_reset(&p->new_chains);
	proxy_batch_deinit(&p->batch);
	proxy_batch_deinit(&endpoints);
}

/* Merges three lists into one set and skips invalid CIDRs. */
struct networks {
	const char *const *items;
	size_t count;
};

static void add_networks(struct element_list *l, enum proxy_map set, const struct networks *lists,
			 size_t list_count, bool v6_too)
{
	struct cidr *all;
	size_t n = 0, max = 0;
	scoped_arena a = { 0 };

	for (size_t i = 0; i < list_count; i++)
		max += lists[i].count;
	all = arena_alloc(&a, max * sizeof(*all));
	for (size_t i = 0; i < list_count; i++)
		for (size_t j = 0; j < lists[i].count; j++)
			if (cidr_parse_network(BYTES_STR(lists[i].items[j]), &all[n]) &&
			    (all[n].ip.len == 4 || v6_too))
				n++;
	n = cidr_merge(all, n);
	for (size_t i = 0; i < n; i++) {
		char text[CIDR_TEXT_MAX];

		element_add(l, all[i].ip.len == 16, set, cidr_text_short(&all[i], text), "");
	}
}

/* Pods with addresses of the Internet (2000::/3) need no masquerading. */
static void add_global(struct element_list *l, const char *const *cidrs, size_t count)
{
	char text[CIDR_TEXT_MAX];
	struct cidr c;

	for (size_t i = 0; i < count; i++)
		if (cidr_parse_network(BYTES_STR(cidrs[i]), &c) && c.ip.len == 16 &&
		    (c.ip.bytes[0] & 0xe0) == 0x20)
			element_add(l, true, SET_GLOBAL_PODS, cidr_text_short(&c, text), "");
}

void proxy_set_nodes(struct proxy *p, const char *const *pod_cidrs, size_t cidr_count,
		     const char *const *own_cidrs, size_t own_count,
		     const char *const *node_addresses, size_t address_count)
{
	/* These stay on the pods' link. 169.254.0.0/16 does not: clouds have their services there. */
	static const char *const links[] = { "224.0.0.0/4", "fe80::/10", "ff00::/8" };
	const struct networks pods = { pod_cidrs, cidr_count }, own = { own_cidrs, own_count },
			      nodes = { node_addresses, address_count },
			      cluster[] = { pods, nodes },
			      not_hidden[] = { pods, { links, ARRAY_SIZE(links) }, nodes };
	struct element_list after;

	element_list_init(&after);
	add_networks(&after, SET_OWN_PODS, &own, 1, p->config.v6);
	add_networks(&after, SET_PODS_AND_NODES, cluster, ARRAY_SIZE(cluster), p->config.v6);
	add_networks(&after, SET_NO_MASQUERADE, not_hidden, p->config.masquerade_to_nodes ? 2 : 3,
		     p->config.v6);
	if (p->config.v6)
		add_global(&after, own_cidrs, own_count);
	element_list_finish(&after);
	element_list_deinit(&p->next_nodes);
	p->next_nodes = after;
}

static struct host_ports *host_ports_find(struct proxy *p, const char *uid)
{
	LIST_FOR(link, &p->host_ports) {
		struct host_ports *h = container_of(link, struct host_ports, link);

		if (strcmp(h->uid, uid) == 0)
			return h;
	}
	return NULL;
}

static void host_port_element(const struct ip *pod, const struct proxy_host_port *port,
			      struct element_list *out)
{
	char key[96], value[64], text[IP_TEXT_MAX];
	size_t n = 0;

	if (port->host_ip.len != 0)
		n = (size_t)snprintf(key, sizeof(key), "%s . ", ip_text(&port->host_ip, text));
	snprintf(key + n, sizeof(key) - n, "%s . %u", protocol_name(port->protocol),
		 port->host_port);
	snprintf(value, sizeof(value), "%s . %u", ip_text(pod, text), port->port);
	element_add(out, pod->len == 16, n > 0 ? MAP_HOST_IP_PORTS : MAP_HOST_PORTS, key, value);
}

/* Rebuilds the list of elements. */
static void host_ports_replace(struct proxy *p, struct host_ports *h)
{
	struct element_list after;
	char text[IP_TEXT_MAX], key[2 * IP_TEXT_MAX + 4];

	element_list_init(&after);
	for (size_t k = 0; k < h->pod_count && h->count > 0; k++) {
		const struct ip *pod = &h->pods[k];

		if (pod->len == 16 && !p->config.v6)
			continue;
		for (size_t i = 0; i < h->count; i++)
			if (h->ports[i].host_ip.len == 0 || h->ports[i].host_ip.len == pod->len)
				host_port_element(pod, &h->ports[i], &after);
		ip_text(pod, text);
		snprintf(key, sizeof(key), "%s . %s", text, text);
		element_add(&after, pod->len == 16, SET_HAIRPIN, key, "");
	}
	element_list_finish(&after);
	if (replace_elements(p, &h->elements, &after))
		h->flows_due = true;
}

void proxy_set_host_ports(struct proxy *p, const char *uid, const struct ip *pods, size_t pod_count,
			  const struct proxy_host_port *ports, size_t count, struct buf *commands)
{
	struct host_ports *h = host_ports_find(p, uid);

	if (h == NULL && count == 0)
		return;
	if (h == NULL) {
		h = mem_zalloc(sizeof(*h) + strlen(uid) + 1);
		memcpy(h->uid, uid, strlen(uid) + 1);
		element_list_init(&h->elements);
		list_push_back(&p->host_ports, &h->link);
	}
	h->pod_count = min(pod_count, ARRAY_SIZE(h->pods));
	if (h->pod_count > 0)
		memcpy(h->pods, pods, h->pod_count * sizeof(*pods));
	h->count = count;
	p->used_ports_changed = true;
	ARRAY_RESIZE(h->ports, count + 1);
	if (count > 0)
		memcpy(h->ports, ports, count * sizeof(*ports));
	host_ports_replace(p, h);
	if (count == 0)
		host_ports_free(h);
	LIST_FOR(link, &p->host_ports) {
		struct host_ports *other = container_of(link, struct host_ports, link);

		if (other->elements.contested)
			host_ports_replace(p, other);
	}
	flush_commands(p, commands);
}
