/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the map of policy_access.h.
 *
 * All pods and Services are listed once, for a namespace without labels and policies. A namespace that may connect
 * anywhere adds only the entries that differ. One whose pods are all isolated has all that it needs.
 */
#include "agent/network/policy/policy_access_impl.h"

#define ANYONE      "*"
#define ENTRY_STEPS 512

/* An address with an entry for ANYONE. */
struct listed {
	struct ip address;
	const struct target *pod; /* NULL: it is that of the Service. */
	const struct service *service;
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

/* Any user can name an external IP, so beside the cluster IPs only the addresses of pools count. */
static void list_service(const struct policy_access *x, const struct service *row, struct buf *list)
{
	for (size_t i = 0; i < row->spec->cluster_ip_count; i++)
		if (map_get(&x->pods, ip_bytes(&row->spec->cluster_ips[i])) == NULL)
			list_address(list, (struct listed){ row->spec->cluster_ips[i], NULL, row });
	for (size_t i = 0; row->spec->announced && i < row->spec->ingress_ip_count; i++) {
		const struct ip *address = &row->spec->ingress_ips[i];

		if (!is_internal(x, address) && map_get(&x->pods, ip_bytes(address)) == NULL &&
		    map_get(&x->nodes, ip_bytes(address)) == NULL)
			list_address(list, (struct listed){ *address, NULL, row });
	}
}

static void write_entry(const struct space *from, const struct cidr *network,
			const struct policy_ports *ports, struct buf *out)
{
	buf_printf(out, "%s|%c", from->name, ip_is_v6(&network->ip) ? '6' : '4');
	for (unsigned bit = 0; bit < network->bits; bit++)
		buf_add_byte(out,
			     (network->ip.bytes[bit / 8] >> (7 - bit % 8) & 1) != 0 ? '1' : '0');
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
		const struct policy_ports ports = find_listed_ports(x, from, list, count, &at);
		const struct cidr network = cidr_of_ip(&item->address);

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

	MAP_FOR(const struct target, pod, &x->pods)
		list_address(&all, (struct listed){ pod->network.ip, pod });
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
	}
	close_internal(x, &anyone, out);
	buf_add_str(out, ANYONE "| 1-65535\n");
	for (size_t i = 0; i < count; i++)
		write_namespace(x, policy_access_space(x, BYTES_STR(namespaces[i])), list, listed,
				out);
}
