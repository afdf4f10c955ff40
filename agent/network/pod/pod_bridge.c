/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: gives the bridge cni0 a fixed MAC address. A rule in nftables' bridge family sets this
 * address as the destination of every frame between pods, so that the bridge delivers the frame to
 * the node's IP layer, which routes it back to the bridge.
 *
 * The bridge is created here, before the CNI plugin uses it: without an explicit address it would
 * take that of a port and change it when ports come and go.
 */
#include "agent/network/pod/pod_bridge.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "agent/network/pod/cni.h"
#include "agent/network/pod/leases.h"
#include "agent/network/pod/routes.h"
#include "agent/network/sysctl.h"
#include "base/closing.h"
#include "base/log.h"
#include "net/link/link_change.h"
#include "net/link/netlink.h"

#define LOG_COMPONENT "network"

struct pod_bridge {
	struct loop *loop;
	struct nft *nft;
	struct nft_run run;
	struct buf commands;
	struct setup *setup;
	char cidrs[2][CIDR_TEXT_MAX]; /* "" = none. */
	char mac[18];                 /* In the rules; "" = they must be written. */
	bool busy;
	struct loop_later later;
	struct closing closing;
};

void pod_bridge_rules(const char *const *cidrs, size_t count, const char *mac, struct buf *out)
{
	buf_add_str(out, "add table bridge tripod\ndelete table bridge tripod\n"
			 "table bridge tripod {\nchain route_pods {\n"
			 "type filter hook prerouting priority -300; policy accept;\n");
	for (size_t i = 0; i < count; i++) {
		const char *ip = strchr(cidrs[i], ':') != NULL ? "ip6" : "ip";

		/* RFC 4861, 7.1: messages of neighbour discovery are invalid after a router. */
		if (strcmp(ip, "ip6") == 0)
			buf_add_str(
				out,
				"icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n");
		buf_printf(out,
			   "%s saddr %s %s daddr %s ether daddr set %s meta pkttype set host\n", ip,
			   cidrs[i], ip, cidrs[i], mac);
	}
	buf_add_str(out, "}\n}\n");
}

static void format_mac(const struct ifreq *request, char mac[18])
{
	const uint8_t *b = (const uint8_t *)request->ifr_hwaddr.sa_data;

	snprintf(mac, 18, "%02x:%02x:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3], b[4], b[5]);
}

static bool read_mac(char mac[18])
{
	scoped_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = { .ifr_name = CNI_BRIDGE };

	if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &request) != 0)
		return false;
	format_mac(&request, mac);
	return true;
}

/* Creates the bridge if necessary and sets its MAC address permanently. */
static struct err *prepare_bridge(char mac[18])
{
	scoped_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = { .ifr_name = CNI_BRIDGE };

	if (fd < 0)
		return err_errno(errno, "cannot create a socket");
	if (ioctl(fd, SIOCBRADDBR, CNI_BRIDGE) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot create the bridge " CNI_BRIDGE);
	if (ioctl(fd, SIOCGIFHWADDR, &request) != 0 || ioctl(fd, SIOCSIFHWADDR, &request) != 0)
		return err_errno(errno, "cannot set the address of the bridge " CNI_BRIDGE);
	format_mac(&request, mac);
	/* sysctl_needs.routed_bridge, before the first packet. */
	network_sysctl("net/ipv4/conf/" CNI_BRIDGE "/send_redirects", "0");
	return NULL;
}

void pod_bridge_prepare_v6(void)
{
	char mac[18];
	struct err *e = prepare_bridge(mac);

	if (e == NULL)
		network_sysctl("net/ipv6/conf/" CNI_BRIDGE "/accept_dad", "0");
	else
		log_warn("cannot prepare the bridge of the pods", LOG_ERR(e));
	err_free(e);
}

struct gateway_search {
	const char *leases;
	const struct cidr *own;
	struct cidr found;
};

static void on_address(void *data, uint16_t type, struct bytes body)
{
	struct gateway_search *s = data;
	struct cidr c = { .ip.len = s->own->ip.len };

	if (!netlink_copy(body, sizeof(struct ifaddrmsg), IFA_ADDRESS, c.ip.bytes, c.ip.len))
		return;
	c.bits = body.data[offsetof(struct ifaddrmsg, ifa_prefixlen)];
	if (!cidr_overlaps(&c, s->own) && leases_have_used(s->leases, &c))
		s->found = c;
}

struct err *pod_bridge_leave_former(const char *dir, const struct cidr *own, struct cidr *ret)
{
	scoped_free char *leases = mem_printf("%s/addresses/tripod", dir);
	const struct ifaddrmsg filter = { .ifa_family = ip_is_v6(&own->ip) ? AF_INET6 : AF_INET,
					  .ifa_index = if_nametoindex(CNI_BRIDGE) };
	struct gateway_search s = { .leases = leases, .own = own };

	if (filter.ifa_index != 0)
		TRY(netlink_request(NETLINK_ROUTE, RTM_GETADDR, true,
				    BYTES(&filter, sizeof(filter)), on_address, &s));
	if (s.found.ip.len == 0)
		return NULL;
	*ret = cidr_masked(&s.found);
	TRY(link_change_apply(
		(struct link_change){ LINK_ADDRESS, CNI_BRIDGE, .remove = true, .to = s.found }));
	return link_change_apply((struct link_change){ LINK_ADDRESS, ROUTES_VXLAN, .remove = true,
						       .to = cidr_of_ip(&ret->ip) });
}

static void finish_close(struct loop_later *later)
{
	struct pod_bridge *b = container_of(later, struct pod_bridge, later);
	const struct closing closing = b->closing;

	buf_deinit(&b->commands);
	free(b);
	closing_end(closing);
}

static void on_done(struct nft_run *run, struct err *e)
{
	struct pod_bridge *b = container_of(run, struct pod_bridge, run);

	b->busy = false;
	err_free(e);
	if (b->closing.has_begun)
		loop_later(b->loop, &b->later, finish_close);
	else if (b->mac[0] == '\0')
		pod_bridge_check(b);
}

void pod_bridge_check(struct pod_bridge *b)
{
	const char *const cidrs[] = { b->cidrs[0], b->cidrs[1] };
	scoped_err struct err *e = NULL;
	char mac[18];

	if (b->busy || b->closing.has_begun || cidrs[0][0] == '\0')
		return;
	/* A deleted bridge is restored with its ports and its MAC address (routing.h). */
	if (b->mac[0] != '\0' && (!read_mac(mac) || strcmp(mac, b->mac) == 0))
		return;
	e = prepare_bridge(b->mac);
	setup_report_error(b->setup, "bridge of the pods", e);
	if (e != NULL)
		return;
	buf_reset(&b->commands);
	pod_bridge_rules(cidrs, cidrs[1][0] == '\0' ? 1 : 2, b->mac, &b->commands);
	b->run = (struct nft_run){ .table = NFT_TABLE_BRIDGE, .done = on_done };
	b->run.commands = buf_bytes(&b->commands);
	buf_add_byte(&b->commands, '\0');
	b->run.commands.data = b->commands.data;
	b->busy = true;
	nft_submit(b->nft, &b->run);
}

static void restore_table(void *data)
{
	struct pod_bridge *b = data;

	b->mac[0] = '\0';
	pod_bridge_check(b);
}

struct pod_bridge *pod_bridge_new(struct loop *loop, struct nft *nft, struct setup *setup)
{
	struct pod_bridge *b = NEW(struct pod_bridge);

	b->loop = loop;
	b->nft = nft;
	b->setup = setup;
	return b;
}

void pod_bridge_set_cidrs(struct pod_bridge *b, const char *const *cidrs, size_t count)
{
	const char *second = count > 1 ? cidrs[1] : "";

	if (strcmp(b->cidrs[0], cidrs[0]) == 0 && strcmp(b->cidrs[1], second) == 0)
		return;
	snprintf(b->cidrs[0], sizeof(b->cidrs[0]), "%s", cidrs[0]);
	snprintf(b->cidrs[1], sizeof(b->cidrs[1]), "%s", second);
	nft_keep(b->nft, NFT_TABLE_BRIDGE, restore_table, b);
	restore_table(b);
}

void pod_bridge_close(struct pod_bridge *b, void (*closed)(void *data), void *data)
{
	closing_begin(&b->closing, closed, data);
	if (!b->busy)
		loop_later(b->loop, &b->later, finish_close);
}
