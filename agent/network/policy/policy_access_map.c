/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the map of policy_access.h.
 *
 * All pods and Services are listed once, for a namespace without labels and policies. A namespace that may connect
 * anywhere adds only the entries that differ, and looks for these only in namespaces whose rules tell it from others.
 * One whose pods are all isolated has all that it needs.
 */
#include "agent/network/policy/policy_access_impl.h"

#define ANYONE      "*"
#define ENTRY_STEPS 512

/* An address with an entry for ANYONE. */
struct listed {
	struct ip address;
	const struct target *pod; /* NULL: it is that of the Service. */
	const struct service *service;
	struct space *space; /* That of all pods behind it; NULL: it may lead elsewhere too. */
	struct policy_ports ports;
};

static int by_address(const void *a, const void *b)
{
	return ip_cmp(&((const struct listed *)a)->address, &((const struct listed *)b)->address);
}

static int by_network(const void *a, const void *b)
{
	const struct cidr *x = a, *y = b;

	return ip_cmp(&x->ip, &y->ip) ?: x->bits - y->bits;
}

static void list_address(struct buf *list, struct listed item)
{
	buf_add(list, &item, sizeof(item));
}

static struct space *get_sole_space(const struct target *pods)
{
	return pods != NULL && pods->next == NULL ? pods->space : NULL;
}

static struct space *find_space_of_endpoints(struct policy_access *x, const struct service *row)
{
	struct space *own = policy_access_space(x, BYTES(row->key, row->ns_len));

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count; i++)
			if (get_sole_space(policy_access_find_pods(
				    x, &slice->endpoints[i].address)) != own)
				return NULL;
	}
	return own;
}

/* Any user can name an external IP, so beside the cluster IPs only the addresses of pools count. */
static void list_service(struct policy_access *x, const struct service *row, struct buf *list)
{
	struct space *space = find_space_of_endpoints(x, row);

	for (size_t i = 0; i < row->spec->cluster_ip_count; i++)
		if (policy_access_find_pods(x, &row->spec->cluster_ips[i]) == NULL)
			list_address(list, (struct listed){ row->spec->cluster_ips[i], NULL, row,
							    space });
	for (size_t i = 0; row->spec->announced && i < row->spec->ingress_ip_count; i++) {
		const struct ip *address = &row->spec->ingress_ips[i];

		if (!is_internal(x, address) && policy_access_find_pods(x, address) == NULL &&
		    map_get(&x->nodes, ip_bytes(address)) == NULL)
			list_address(list, (struct listed){ *address, NULL, row });
	}
}

static void write_entry(const struct space *from, const struct cidr *network,
			const struct policy_ports *ports, struct buf *out)
{
	char bits[128];

	for (unsigned bit = 0; bit < network->bits; bit++)
		bits[bit] = (network->ip.bytes[bit / 8] >> (7 - bit % 8) & 1) != 0 ? '1' : '0';
	buf_add_str(out, from->name);
	buf_add_str(out, ip_is_v6(&network->ip) ? "|6" : "|4");
	buf_add(out, bits, network->bits);
	buf_add_byte(out, ' ');
	policy_ports_write(ports, out);
	buf_add_byte(out, '\n');
}

/* Of the items from *at on that have the same address, since Services may share one. Moves past them. */
static struct policy_ports find_listed_ports(struct policy_access *x, struct space *from,
					     const struct listed *list, size_t count, size_t *at)
{
	const struct ip *address = &list[*at].address;
	struct policy_ports ports = { 0 };

	if (list[*at].pod != NULL)
		return policy_access_pod(x, from, list[(*at)++].pod);
	for (; *at < count && ip_eq(&list[*at].address, address); ++*at) {
		const struct policy_ports more =
			policy_access_service(x, from, list[*at].service, address->len);

		for (size_t i = 0; i < more.count; i++)
			policy_ports_add(&ports, more.ranges[i].first, more.ranges[i].last);
	}
	return ports;
}

/* Where the answers for a namespace whose pods are all isolated may change, outside of the cluster's ranges. */
static void list_boundaries(const struct policy_access *x, const struct space *from,
			    struct buf *out)
{
	MAP_FOR(const struct ip, address, &x->nodes) {
		const struct cidr network = cidr_of_ip(address);

		buf_add(out, &network, sizeof(network));
	}
	for (size_t i = 0; i < from->policy_count; i++) {
		const struct policy *p = &from->policies[i];

		for (size_t k = 0; k < p->rule_counts[POLICY_EGRESS]; k++) {
			const struct rule *r = &p->rules[POLICY_EGRESS][k];

			for (const struct peer *b = r->peers; b < r->peers + r->peer_count; b++) {
				if (!b->is_block)
					continue;
				buf_add(out, &b->network, sizeof(b->network));
				buf_add(out, b->holes, b->hole_count * sizeof(*b->holes));
			}
		}
	}
}

static bool is_within_internal(const struct policy_access *x, const struct cidr *network)
{
	for (size_t i = 0; is_internal(x, &network->ip) && i < x->internal_count; i++)
		if (cidr_contains(&x->internal[i], network))
			return true;
	return false;
}

/* The entries of listed addresses and internal ranges have precedence, so no boundary may lie in these. */
static bool write_boundaries(const struct policy_access *x, struct space *from,
			     const struct listed *list, size_t count, struct buf *out)
{
	scoped_buf all = { 0 };
	struct cidr *networks;

	list_boundaries(x, from, &all);
	networks = (struct cidr *)all.data;
	if (all.len > 0)
		qsort(networks, all.len / sizeof(*networks), sizeof(*networks), by_network);
	for (size_t i = 0; i < all.len / sizeof(*networks); i++) {
		const struct target t = { networks[i] };
		const struct ip last = cidr_last(&t.network);
		struct policy_ports ports;

		if ((i > 0 && by_network(&networks[i - 1], &t.network) == 0) ||
		    is_within_internal(x, &t.network) ||
		    (ip_eq(&last, &t.network.ip) && count > 0 &&
		     bsearch(&(struct listed){ last }, list, count, sizeof(*list), by_address) !=
			     NULL))
			continue;
		ports = policy_access_egress(x, from, &t);
		write_entry(from, &t.network, &ports, out);
		if (!spend_steps(from, ENTRY_STEPS))
			return false;
	}
	return true;
}

static void close_internal(const struct policy_access *x, const struct space *from, struct buf *out)
{
	for (size_t i = 0; i < x->internal_count; i++)
		write_entry(from, &x->internal[i], &(struct policy_ports){ 0 }, out);
}

/* False: the namespace has used up its share, and the entries are incomplete. */
static bool write_own_entries(struct policy_access *x, struct space *from,
			      const struct listed *list, size_t count, struct buf *out)
{
	for (size_t at = 0; at < count;) {
		const struct listed *item = &list[at];
		struct policy_ports ports;
		struct cidr network;

		if (!from->isolates_all && item->space != NULL &&
		    policy_access_is_stranger(from, item->space)) {
			at++;
			continue;
		}
		ports = find_listed_ports(x, from, list, count, &at);
		network = cidr_of_ip(&item->address);
		if (from->isolates_all ? ports.count == 0 && is_internal(x, &item->address)
				       : policy_ports_equal(&ports, &item->ports))
			continue;
		write_entry(from, &network, &ports, out);
		if (!spend_steps(from, ENTRY_STEPS))
			return false;
	}
	if (!from->isolates_all)
		return true;
	close_internal(x, from, out);
	return write_boundaries(x, from, list, count, out);
}

static void write_namespace(struct policy_access *x, struct space *from, const struct listed *list,
			    size_t count, struct buf *out)
{
	const size_t begin = out->len;
	struct policy_ports rest = { 0 };

	if (!write_own_entries(x, from, list, count, out)) {
		out->len = begin;
		return;
	}
	buf_printf(out, "%s| ", from->name);
	if (from->isolates_all) {
		rest = policy_access_egress(x, from, &(struct target){ 0 });
		policy_ports_write(&rest, out);
	} else {
		buf_add_str(out, ANYONE);
	}
	buf_add_byte(out, '\n');
}

void policy_access_write_map(struct policy_access *x, const char *const *namespaces, size_t count,
			     struct buf *out)
{
	struct space anyone = { .name = ANYONE };
	scoped_buf all = { 0 };
	struct listed *list;
	size_t listed;

	policy_access_read(x);
	MAP_FOR(const struct policy_address, address, &x->rows->by_address) {
		const struct target *pod = policy_access_find_pods(x, &address->ip);

		if (pod != NULL)
			list_address(&all, (struct listed){ address->ip, pod, NULL,
							    get_sole_space(pod) });
	}
	MAP_FOR(const struct service, row, &x->services->services)
		if (row->present)
			list_service(x, row, &all);
	list = (struct listed *)all.data;
	listed = all.len / sizeof(*list);
	if (listed > 0)
		qsort(list, listed, sizeof(*list), by_address);
	for (size_t at = 0; at < listed;) {
		struct listed *item = &list[at];
		const struct cidr network = cidr_of_ip(&item->address);

		item->ports = find_listed_ports(x, &anyone, list, listed, &at);
		write_entry(&anyone, &network, &item->ports, out);
		if (item + 1 < list + at) /* Services share the address. */
			item->space = NULL;
	}
	close_internal(x, &anyone, out);
	buf_add_str(out, ANYONE "| 1-65535\n");
	for (size_t i = 0; i < count; i++)
		write_namespace(x, policy_access_space(x, BYTES_STR(namespaces[i])), list, listed,
				out);
}
