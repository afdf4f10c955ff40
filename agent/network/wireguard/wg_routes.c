/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: compares and changes routes by rtnetlink(7).
 *
 *   main table   the cluster's pod range -> device
 *   rule         from that range: look at TABLE first
 *   TABLE        the address of each other node -> device
 *
 * So pods reach nodes through the device, while the encrypted packets take the usual routes. Each route
 * has a black hole behind it, since the kernel removes routes with their device.
 *
 * A device that carries only copies of volumes leaves the main table alone:
 *
 *   rules        from or to the range of copies: look at TABLE, and otherwise discard
 *   TABLE        that range, and the address of each member -> device
 */
#include "agent/network/wireguard/wg_routes.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "base/array.h"
#include "net/link/netlink.h"

#define PROTOCOL          85 /* Not that of pod/routes.h, which removes routes that it does not know. */
#define TABLE             WG_PORT
#define ROUTE_METRIC      1024
#define BLACK_HOLE_METRIC 4096

/* In the order in which they are added. */
enum kind {
	KIND_BLACK_HOLE,
	KIND_FROM_PODS,
	KIND_DISCARD_FROM,
	KIND_DISCARD_TO,
	KIND_FROM_COPIES,
	KIND_TO_COPIES,
	KIND_ADDRESS,
	KIND_ROUTE,
	KINDS
};
/* The rules for copies precede those of VPNs, which often take all packets. */
static const struct {
	const char *name;
	uint16_t add, remove;
	uint32_t priority; /* This and the rest are for rules. */
	uint16_t side;
	uint8_t action;
} kinds[KINDS] = {
#define RULE(...)                                                                                  \
	{                                                                                          \
		"routing rule", RTM_NEWRULE, RTM_DELRULE, __VA_ARGS__                              \
	}
	[KIND_BLACK_HOLE] = { "blackhole route", RTM_NEWROUTE, RTM_DELROUTE },
	[KIND_FROM_PODS] = RULE(WG_PORT, FRA_SRC, FR_ACT_TO_TBL),
	[KIND_DISCARD_FROM] = RULE(85, FRA_SRC, FR_ACT_BLACKHOLE),
	[KIND_DISCARD_TO] = RULE(85, FRA_DST, FR_ACT_BLACKHOLE),
	[KIND_FROM_COPIES] = RULE(84, FRA_SRC, FR_ACT_TO_TBL),
	[KIND_TO_COPIES] = RULE(84, FRA_DST, FR_ACT_TO_TBL),
	[KIND_ADDRESS] = { "address", RTM_NEWADDR, RTM_DELADDR },
	[KIND_ROUTE] = { "route", RTM_NEWROUTE, RTM_DELROUTE },
};

struct entry {
	enum kind kind;
	uint32_t table;
	struct cidr cidr;
};
struct entries {
	struct arena *a;
	unsigned device;
	struct entry *items;
	size_t count, cap;
};

static void add_entry(struct entries *list, enum kind kind, uint32_t table, struct cidr cidr)
{
	if (cidr.ip.len == 0 || (list->device == 0 && (kind == KIND_ADDRESS || kind == KIND_ROUTE)))
		return;
	ARENA_GROW(list->a, list->items, list->count, list->cap);
	list->items[list->count++] = (struct entry){ kind, table, cidr };
}

static int compare_entries(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;

	if (x->kind != y->kind)
		return x->kind < y->kind ? -1 : 1;
	if (x->table != y->table)
		return x->table < y->table ? -1 : 1;
	return wg_cidr_cmp(&x->cidr, &y->cidr);
}

static void sort_entries(struct entries *list)
{
	if (list->count > 0)
		qsort(list->items, list->count, sizeof(*list->items), compare_entries);
}

static void list_wanted_for_copies(const struct ip *address, struct entries *out)
{
	const struct cidr range = wg_copy_range(ip_is_v6(address));

	add_entry(out, KIND_DISCARD_FROM, 0, range);
	add_entry(out, KIND_DISCARD_TO, 0, range);
	add_entry(out, KIND_FROM_COPIES, TABLE, range);
	add_entry(out, KIND_TO_COPIES, TABLE, range);
	add_entry(out, KIND_ADDRESS, 0, cidr_of_ip(address));
	add_entry(out, KIND_ROUTE, TABLE, range);
}

static void list_wanted(const struct wg_site *site, const struct wg_mesh *mesh, struct entries *out)
{
	if (!wg_carries_pods(site))
		list_wanted_for_copies(&site->copies, out);
	for (size_t v6 = 0; v6 < 2; v6++) {
		add_entry(out, KIND_BLACK_HOLE, RT_TABLE_MAIN, site->ranges[v6]);
		add_entry(out, KIND_ROUTE, RT_TABLE_MAIN, site->ranges[v6]);
		add_entry(out, KIND_FROM_PODS, TABLE, site->ranges[v6]);
		if (mesh != NULL)
			add_entry(out, KIND_ADDRESS, 0, cidr_of_ip(&mesh->own[v6].ip));
	}
	for (size_t i = 0; mesh != NULL && i < mesh->addresses.count; i++) {
		add_entry(out, KIND_BLACK_HOLE, TABLE, mesh->addresses.items[i]);
		add_entry(out, KIND_ROUTE, TABLE, mesh->addresses.items[i]);
	}
	sort_entries(out);
}

static struct cidr read_cidr(struct bytes body, size_t header_bytes, uint16_t type, uint8_t bits)
{
	struct cidr c = { .bits = bits };

	(void)ip_from_bytes(netlink_attribute(body, header_bytes, type), &c.ip);
	return c;
}

/* A rule that discards names no table, so only its range shows that it is ours. */
static void add_rule(struct entries *out, const struct fib_rule_hdr *h, struct bytes body)
{
	const struct cidr copies = wg_copy_range(h->family == AF_INET6);
	const uint32_t table = netlink_u32(body, sizeof(*h), FRA_TABLE);

	for (enum kind kind = 0; kind < KINDS; kind++) {
		const uint16_t side = kinds[kind].side;
		struct cidr c;

		if (kinds[kind].add != RTM_NEWRULE || h->action != kinds[kind].action ||
		    netlink_u32(body, sizeof(*h), FRA_PRIORITY) != kinds[kind].priority)
			continue;
		c = read_cidr(body, sizeof(*h), side, side == FRA_SRC ? h->src_len : h->dst_len);
		if (table == TABLE || (table == 0 && wg_cidr_cmp(&c, &copies) == 0))
			add_entry(out, kind, table, c);
	}
}

static void on_entry(void *data, uint16_t type, struct bytes body)
{
	struct entries *out = data;
	union {
		struct ifaddrmsg address;
		struct fib_rule_hdr rule;
		struct rtmsg route;
	} h = { 0 };

	memcpy(&h, body.data, min(body.len, sizeof(h)));
	if (type == RTM_NEWADDR && h.address.ifa_index == out->device &&
	    h.address.ifa_scope == RT_SCOPE_UNIVERSE)
		add_entry(out, KIND_ADDRESS, 0,
			  read_cidr(body, sizeof(h.address), IFA_ADDRESS, h.address.ifa_prefixlen));
	if (type == RTM_NEWRULE)
		add_rule(out, &h.rule, body);
	if (type == RTM_NEWROUTE && h.route.rtm_protocol == PROTOCOL &&
	    (h.route.rtm_type == RTN_BLACKHOLE ||
	     netlink_u32(body, sizeof(h.route), RTA_OIF) == out->device))
		add_entry(out, h.route.rtm_type == RTN_BLACKHOLE ? KIND_BLACK_HOLE : KIND_ROUTE,
			  netlink_u32(body, sizeof(h.route), RTA_TABLE),
			  read_cidr(body, sizeof(h.route), RTA_DST, h.route.rtm_dst_len));
}

/* A kernel without routing rules has none of ours, and still gets the black holes. */
static struct err *list_present(struct entries *out)
{
	static const struct ifaddrmsg addresses;
	static const struct fib_rule_hdr rules;
	static const struct rtmsg routes = { .rtm_protocol = PROTOCOL };

	TRY(netlink_request(NETLINK_ROUTE, RTM_GETADDR, true, BYTES(&addresses, sizeof(addresses)),
			    on_entry, out));
	TRY(netlink_request(NETLINK_ROUTE, RTM_GETROUTE, true, BYTES(&routes, sizeof(routes)),
			    on_entry, out));
	err_free(netlink_request(NETLINK_ROUTE, RTM_GETRULE, true, BYTES(&rules, sizeof(rules)),
				 on_entry, out));
	sort_entries(out);
	return NULL;
}

static void write_entry(const struct entry *e, unsigned device, struct buf *out)
{
	const struct ip *ip = &e->cidr.ip;
	const uint8_t family = ip_is_v6(ip) ? AF_INET6 : AF_INET;

	if (e->kind == KIND_ADDRESS) {
		const struct ifaddrmsg h = { .ifa_family = family,
					     .ifa_prefixlen = e->cidr.bits,
					     .ifa_flags = IFA_F_NODAD,
					     .ifa_index = device };

		buf_add(out, &h, sizeof(h));
		netlink_put(out, IFA_LOCAL, ip->bytes, ip->len);
	} else if (kinds[e->kind].add == RTM_NEWRULE) {
		const uint16_t side = kinds[e->kind].side;
		const struct fib_rule_hdr h = { .family = family,
						.src_len = side == FRA_SRC ? e->cidr.bits : 0,
						.dst_len = side == FRA_DST ? e->cidr.bits : 0,
						.action = kinds[e->kind].action };
		const uint8_t protocol = RTPROT_KERNEL;

		buf_add(out, &h, sizeof(h));
		netlink_put(out, side, ip->bytes, ip->len);
		netlink_put_u32(out, FRA_TABLE, e->table);
		netlink_put_u32(out, FRA_PRIORITY, kinds[e->kind].priority);
		/* systemd-networkd removes all other rules that it does not know. */
		if (e->kind != KIND_FROM_PODS)
			netlink_put(out, FRA_PROTOCOL, &protocol, sizeof(protocol));
	} else {
		const bool hole = e->kind == KIND_BLACK_HOLE;
		const struct rtmsg h = { .rtm_family = family,
					 .rtm_dst_len = e->cidr.bits,
					 .rtm_protocol = PROTOCOL,
					 .rtm_type = hole ? RTN_BLACKHOLE : RTN_UNICAST };

		buf_add(out, &h, sizeof(h));
		netlink_put(out, RTA_DST, ip->bytes, ip->len);
		netlink_put_u32(out, RTA_TABLE, e->table);
		netlink_put_u32(out, RTA_PRIORITY, hole ? BLACK_HOLE_METRIC : ROUTE_METRIC);
		if (!hole)
			netlink_put_u32(out, RTA_OIF, device);
	}
}

/* Adds or removes the entries that `except` lacks, and returns their number. Keeps the first failure. */
static size_t change_entries(const struct entries *list, const struct entries *except, bool add,
			     struct err **failure)
{
	char text[CIDR_TEXT_MAX];
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		const struct entry *e = &list->items[i];
		uint16_t flags = NLM_F_CREATE |
				 (kinds[e->kind].add == RTM_NEWRULE ? NLM_F_EXCL : NLM_F_REPLACE);
		scoped_buf body = { 0 };
		int eno;

		if (except->count > 0 &&
		    bsearch(e, except->items, except->count, sizeof(*e), compare_entries) != NULL)
			continue;
		write_entry(e, list->device, &body);
		eno = netlink_change(NETLINK_ROUTE,
				     add ? kinds[e->kind].add : kinds[e->kind].remove,
				     add ? flags : 0, buf_bytes(&body));
		if (eno != 0 && eno != ESRCH && *failure == NULL)
			*failure = err_errno(eno, "cannot %s the %s %s", add ? "add" : "remove",
					     kinds[e->kind].name, cidr_text_short(&e->cidr, text));
		count++;
	}
	return count;
}

struct err *wg_routes_keep(const struct wg_site *site, const struct wg_mesh *mesh, unsigned device,
			   bool *added)
{
	scoped_arena a = { 0 };
	struct entries wanted = { .a = &a, .device = device }, present = wanted;
	struct err *e = NULL;

	TRY(list_present(&present));
	list_wanted(site, mesh, &wanted);
	*added |= change_entries(&wanted, &present, true, &e) > 0;
	if (mesh != NULL)
		change_entries(&present, &wanted, false, &e);
	return e;
}

struct err *wg_routes_remove(void)
{
	scoped_arena a = { 0 };
	struct entries none = { .a = &a }, present = none;
	struct err *e = NULL;

	TRY(list_present(&present));
	change_entries(&present, &none, false, &e);
	return e;
}
