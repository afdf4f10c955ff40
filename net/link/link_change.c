/* SPDX-License-Identifier: Apache-2.0 */
/* io: one request of rtnetlink(7) for each change. */
#include "net/link/link_change.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>

#include "net/link/netlink.h"

#define VXLAN_ID   1
#define VXLAN_PORT 8472 /* As in flannel. */

static bool has_mac(const struct link_change *c)
{
	return memcmp(c->mac, (const uint8_t[sizeof(c->mac)]){ 0 }, sizeof(c->mac)) != 0;
}

static uint8_t family_of(const struct ip *ip)
{
	return ip_is_v6(ip) ? AF_INET6 : AF_INET;
}

static void put_ip(struct buf *out, uint16_t type, struct ip ip)
{
	if (ip.len != 0)
		netlink_put(out, type, ip.bytes, ip.len);
}

static void write_link(const struct link_change *c, unsigned index, struct buf *out)
{
	const unsigned flags = c->kind == LINK_UP ? IFF_UP : 0;
	const struct ifinfomsg h = { .ifi_flags = flags, .ifi_change = flags };
	size_t info, data;

	buf_add(out, &h, sizeof(h));
	netlink_put(out, IFLA_IFNAME, c->device, strlen(c->device) + 1);
	if (has_mac(c))
		netlink_put(out, IFLA_ADDRESS, c->mac, sizeof(c->mac));
	if (c->mtu != 0)
		netlink_put_u32(out, IFLA_MTU, c->mtu);
	if (c->kind == LINK_UP && c->parent != NULL)
		netlink_put_u32(out, IFLA_MASTER, if_nametoindex(c->parent));
	if (c->kind == LINK_UP || c->remove)
		return;
	info = netlink_begin_nest(out, IFLA_LINKINFO);
	if (c->type != NULL)
		netlink_put(out, IFLA_INFO_KIND, c->type, strlen(c->type) + 1);
	data = netlink_begin_nest(out, c->type != NULL ? IFLA_INFO_DATA : IFLA_INFO_SLAVE_DATA);
	if (c->kind == LINK_HAIRPIN) {
		netlink_put(out, IFLA_BRPORT_MODE, &(uint8_t){ BRIDGE_MODE_HAIRPIN }, 1);
	} else if (c->parent != NULL) {
		if (index == 0) { /* The kernel refuses them for a device that exists. */
			netlink_put_u32(out, IFLA_VXLAN_ID, VXLAN_ID);
			netlink_put(out, IFLA_VXLAN_PORT, &(uint16_t){ htons(VXLAN_PORT) }, 2);
			netlink_put(out, IFLA_VXLAN_LEARNING, &(uint8_t){ 0 }, 1);
		}
		netlink_put_u32(out, IFLA_VXLAN_LINK, if_nametoindex(c->parent));
		put_ip(out, ip_is_v6(&c->source) ? IFLA_VXLAN_LOCAL6 : IFLA_VXLAN_LOCAL, c->source);
	}
	netlink_end_nest(out, data);
	netlink_end_nest(out, info);
}

/* IPv6 addresses skip the detection of duplicates, which would delay their first use. Those on lo are
 * deprecated, so that the machine does not choose them as the source of its own connections. */
static void write_address(const struct link_change *c, unsigned index, struct buf *out)
{
	const bool v6 = ip_is_v6(&c->to.ip);
	const struct ifa_cacheinfo deprecated = { .ifa_valid = UINT32_MAX };
	const struct ifaddrmsg h = { .ifa_family = family_of(&c->to.ip),
				     .ifa_prefixlen = c->to.bits,
				     .ifa_flags = v6 ? IFA_F_NODAD : 0,
				     .ifa_index = index };

	buf_add(out, &h, sizeof(h));
	put_ip(out, IFA_LOCAL, c->to.ip);
	put_ip(out, IFA_ADDRESS, c->to.ip);
	if (!v6 && c->to.bits < 31)
		put_ip(out, IFA_BROADCAST, cidr_last(&c->to));
	if (v6 && strcmp(c->device, "lo") == 0)
		netlink_put(out, IFA_CACHEINFO, &deprecated, sizeof(deprecated));
}

static void write_route(const struct link_change *c, unsigned index, struct buf *out)
{
	const uint8_t scope = c->via.len != 0 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK;
	const struct rtmsg h = { .rtm_family = family_of(c->via.len != 0 ? &c->via : &c->to.ip),
				 .rtm_dst_len = c->to.bits,
				 .rtm_table = RT_TABLE_MAIN,
				 .rtm_protocol = c->protocol,
				 .rtm_scope = c->remove ? RT_SCOPE_NOWHERE : scope,
				 .rtm_type = RTN_UNICAST,
				 .rtm_flags = c->onlink ? RTNH_F_ONLINK : 0 };

	buf_add(out, &h, sizeof(h));
	put_ip(out, RTA_DST, c->to.ip);
	put_ip(out, RTA_GATEWAY, c->via);
	put_ip(out, RTA_PREFSRC, c->source);
	netlink_put_u32(out, RTA_OIF, index);
}

static void write_neighbour(const struct link_change *c, unsigned index, struct buf *out)
{
	const bool forwards = c->kind == LINK_FORWARDING;
	const struct ndmsg h = { .ndm_family = forwards ? AF_BRIDGE : family_of(&c->via),
				 .ndm_ifindex = (int)index,
				 .ndm_state = forwards ? NUD_PERMANENT | NUD_NOARP : NUD_PERMANENT,
				 .ndm_flags = forwards ? NTF_SELF : 0 };

	buf_add(out, &h, sizeof(h));
	put_ip(out, NDA_DST, c->via);
	netlink_put(out, NDA_LLADDR, c->mac, sizeof(c->mac));
}

#define REPLACE (NLM_F_CREATE | NLM_F_REPLACE)

static const struct {
	const char *name;
	void (*write)(const struct link_change *c, unsigned index, struct buf *out);
	uint16_t add, remove, flags;
} kinds[] = {
	[LINK_DEVICE] = { "link", write_link, RTM_NEWLINK, RTM_DELLINK, NLM_F_CREATE | NLM_F_EXCL },
	[LINK_UP] = { "link up", write_link, RTM_NEWLINK },
	[LINK_HAIRPIN] = { "hairpin", write_link, RTM_NEWLINK },
	[LINK_ADDRESS] = { "address", write_address, RTM_NEWADDR, RTM_DELADDR, REPLACE },
	[LINK_ROUTE] = { "route", write_route, RTM_NEWROUTE, RTM_DELROUTE, REPLACE },
	[LINK_NEIGHBOUR] = { "neighbour", write_neighbour, RTM_NEWNEIGH, RTM_DELNEIGH, REPLACE },
	[LINK_FORWARDING] = { "fdb", write_neighbour, RTM_NEWNEIGH, RTM_DELNEIGH, REPLACE },
};

struct err *link_change_apply(struct link_change c)
{
	const unsigned index = c.device != NULL ? if_nametoindex(c.device) : 0;
	const bool exists = c.kind == LINK_DEVICE && !c.remove && index != 0;
	scoped_buf body = { 0 };
	scoped_arena a = { 0 };
	int eno = ENODEV;

	/* A tunnel follows the machine to a new address. */
	if (exists && c.parent == NULL)
		return NULL;
	kinds[c.kind].write(&c, index, &body);
	if (index != 0 || c.device == NULL || c.kind == LINK_DEVICE)
		eno = netlink_change(
			NETLINK_ROUTE, c.remove ? kinds[c.kind].remove : kinds[c.kind].add,
			c.remove || exists ? 0 : kinds[c.kind].flags, buf_bytes(&body));
	if (eno == 0 ||
	    (c.remove && (eno == ENODEV || eno == ESRCH || eno == ENOENT || eno == EADDRNOTAVAIL)))
		return NULL;
	if (eno == EOPNOTSUPP && c.type != NULL)
		return err_new(ERR_UNIMPLEMENTED, "the kernel has no devices of the type %s",
			       c.type);
	return err_errno(eno, "cannot %s", link_change_text(&a, &c));
}

const char *link_change_text(struct arena *a, const struct link_change *c)
{
	scoped_buf text = { 0 };

	buf_printf(&text, "%s %s", c->remove ? "remove" : "set", kinds[c->kind].name);
	if (c->to.ip.len != 0)
		buf_printf(&text, " %s", arena_cidr_text(a, &c->to));
	for (size_t i = 0; has_mac(c) && i < sizeof(c->mac); i++)
		buf_printf(&text, i == 0 ? " %02x" : ":%02x", c->mac[i]);
	if (c->via.len != 0)
		buf_printf(&text, " via %s%s", arena_ip_text(a, &c->via),
			   c->onlink ? " onlink" : "");
	if (c->device != NULL)
		buf_printf(&text, " dev %s", c->device);
	if (c->source.len != 0)
		buf_printf(&text, " src %s", arena_ip_text(a, &c->source));
	if (c->mtu != 0)
		buf_printf(&text, " mtu %u", c->mtu);
	return arena_text(a, buf_bytes(&text));
}

struct err *link_change_loopback(const char *address, bool remove)
{
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip))
		return err_new(ERR_BAD_REQUEST, "'%s' is no IP address", address);
	return link_change_apply(
		(struct link_change){ LINK_ADDRESS, "lo", remove, .to = cidr_of_ip(&ip) });
}
