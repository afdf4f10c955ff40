/* SPDX-License-Identifier: Apache-2.0 */
/* io: lists links, addresses, routes and neighbours by rtnetlink(7). */
#include "agent/network/pod/link_state.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <unistd.h>

#include "agent/network/pod/cni.h"
#include "net/link/netlink.h"

struct reader {
	const struct map *ports;
	struct arena *a;
	struct route_state *state;
	unsigned loopback, vxlan, bridge; /* Indexes; 0 = there is none. */
	struct buf addresses[3];          /* Of these, as struct ip. */
	struct buf routes;                /* struct route_entry */
};

/* Copies the struct with which a body begins. */
static bool read_header(struct bytes body, void *ret, size_t size)
{
	if (body.len >= size)
		memcpy(ret, body.data, size);
	return body.len >= size;
}

static void read_device(const struct ifinfomsg *h, struct bytes body, struct route_device *ret)
{
	ret->exists = true;
	ret->up = (h->ifi_flags & IFF_UP) != 0;
	netlink_copy(body, sizeof(*h), IFLA_ADDRESS, ret->mac, sizeof(ret->mac));
}

static void on_link(void *data, uint16_t type, struct bytes body)
{
	struct reader *r = data;
	struct route_state *s = r->state;
	struct ifinfomsg h;
	struct bytes name = netlink_text(body, sizeof(h), IFLA_IFNAME);

	if (!read_header(body, &h, sizeof(h)))
		return;
	if (bytes_eq_str(name, ROUTES_VXLAN))
		read_device(&h, body, &s->vxlan);
	else if (bytes_eq_str(name, CNI_BRIDGE))
		read_device(&h, body, &s->bridge);
	else if (map_get(r->ports, name) != NULL && s->loose_count < r->ports->count &&
		 (netlink_u32(body, sizeof(h), IFLA_MASTER) == 0 || (h.ifi_flags & IFF_UP) == 0))
		s->loose_ports[s->loose_count++] = arena_text(r->a, name);
}

static void on_address(void *data, uint16_t type, struct bytes body)
{
	struct reader *r = data;
	const unsigned indexes[] = { r->loopback, r->vxlan, r->bridge };
	struct ifaddrmsg h;
	struct bytes address = netlink_attribute(body, sizeof(h), IFA_ADDRESS);
	struct ip ip;

	if (!read_header(body, &h, sizeof(h)) || !ip_from_bytes(address, &ip))
		return;
	for (size_t i = 0; i < ARRAY_SIZE(indexes); i++)
		if (h.ifa_index == indexes[i])
			buf_add(&r->addresses[i], &ip, sizeof(ip));
}

static void on_route(void *data, uint16_t type, struct bytes body)
{
	struct reader *r = data;
	struct rtmsg h;
	const unsigned device = netlink_u32(body, sizeof(h), RTA_OIF);
	struct route_entry entry = { .is_tunnel = device != 0 && device == r->vxlan };

	if (!read_header(body, &h, sizeof(h)) || h.rtm_protocol != ROUTES_PROTOCOL ||
	    h.rtm_table != RT_TABLE_MAIN ||
	    !ip_from_bytes(netlink_attribute(body, sizeof(h), RTA_DST), &entry.to.ip))
		return;
	entry.to.bits = h.rtm_dst_len;
	buf_add(&r->routes, &entry, sizeof(entry));
}

static void on_neighbour(void *data, uint16_t type, struct bytes body)
{
	struct reader *r = data;
	struct ndmsg h;

	if (read_header(body, &h, sizeof(h)) && (unsigned)h.ndm_ifindex == r->vxlan &&
	    (h.ndm_state & NUD_PERMANENT) != 0)
		r->state->tunnel_entry_count++;
}

static struct err *dump(struct reader *r, uint16_t type, const void *filter, size_t size,
			netlink_fn *fn)
{
	return netlink_request(NETLINK_ROUTE, type, true, BYTES(filter, size), fn, r);
}

static struct err *dump_all(struct reader *r)
{
	static const struct ifinfomsg links;
	static const struct ifaddrmsg addresses;
	static const struct rtmsg routes[] = {
		{ .rtm_family = AF_INET, .rtm_protocol = ROUTES_PROTOCOL },
		{ .rtm_family = AF_INET6, .rtm_protocol = ROUTES_PROTOCOL }
	};
	static const struct ndmsg neighbours[] = { { .ndm_family = AF_UNSPEC },
						   { .ndm_family = AF_BRIDGE } };
	/* A kernel without IPv6 would answer a request for it with the routes of all families. */
	size_t families = access("/proc/net/if_inet6", F_OK) == 0 ? 2 : 1;

	TRY(dump(r, RTM_GETLINK, &links, sizeof(links), on_link));
	TRY(dump(r, RTM_GETADDR, &addresses, sizeof(addresses), on_address));
	for (size_t i = 0; i < families; i++)
		TRY(dump(r, RTM_GETROUTE, &routes[i], sizeof(routes[i]), on_route));
	for (size_t i = 0; i < ARRAY_SIZE(neighbours) && r->vxlan != 0; i++)
		TRY(dump(r, RTM_GETNEIGH, &neighbours[i], sizeof(neighbours[i]), on_neighbour));
	return NULL;
}

struct err *link_state_read(const struct map *ports, struct arena *a, struct route_state *ret)
{
	struct route_device *const devices[] = { &ret->loopback, &ret->vxlan, &ret->bridge };
	struct reader r = { .ports = ports,
			    .a = a,
			    .state = ret,
			    .loopback = if_nametoindex("lo"),
			    .vxlan = if_nametoindex(ROUTES_VXLAN),
			    .bridge = if_nametoindex(CNI_BRIDGE) };
	struct err *e;

	*ret = (struct route_state){ .loose_ports = arena_alloc(a, ports->count * sizeof(char *)) };
	e = dump_all(&r);
	ret->route_count = r.routes.len / sizeof(struct route_entry);
	ret->routes = arena_dup(a, r.routes.data, r.routes.len);
	buf_deinit(&r.routes);
	for (size_t i = 0; i < ARRAY_SIZE(devices); i++) {
		struct buf *list = &r.addresses[i];

		devices[i]->address_count = list->len / sizeof(struct ip);
		if (list->len > 0)
			devices[i]->addresses = arena_dup(a, list->data, list->len);
		buf_deinit(list);
	}
	return e;
}

struct err *link_state_subscribe(bool vxlan, int *ret_fd)
{
	static const unsigned groups[] = { RTNLGRP_LINK,        RTNLGRP_IPV4_IFADDR,
					   RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV4_ROUTE,
					   RTNLGRP_IPV6_ROUTE,  RTNLGRP_NEIGH };
	struct err *e = NULL;
	int fd;

	TRY(netlink_open(NETLINK_ROUTE, &fd));
	for (size_t i = 0; i < ARRAY_SIZE(groups) && e == NULL; i++)
		if (vxlan || groups[i] != RTNLGRP_NEIGH)
			e = netlink_subscribe(fd, groups[i], true);
	if (e == NULL)
		*ret_fd = fd;
	else
		close(fd);
	return e;
}

bool link_state_changed(int fd)
{
	return netlink_read(fd, NULL, NULL) != NETLINK_NOTHING;
}
