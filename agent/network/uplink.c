/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds the interface of the node's addresses. Fails unless one interface has them all. */
#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <netinet/in.h>
#include <unistd.h>

#include "agent/network/pod/cni.h"
#include "agent/network/uplink.h"
#include "agent/network/wireguard/wireguard.h"
#include "base/cause/cause.h"
#include "net/link/netlink.h"

#define VXLAN_BYTES 50 /* Overhead over IPv4. */
#define V6_BYTES    20 /* By which IPv6 headers are longer. */

/* The network of an address by its mask. */
static void read_link(const struct sockaddr *mask, const struct ip *address, struct cidr *ret)
{
	struct ip bits;

	*ret = (struct cidr){ 0 };
	if (!ip_from_socket(mask, &bits) || bits.len != address->len)
		return;
	ret->ip = *address;
	for (size_t i = 0; i < bits.len; i++) {
		ret->ip.bytes[i] &= bits.bytes[i];
		ret->bits = (uint8_t)(ret->bits + __builtin_popcount(bits.bytes[i]));
	}
}

/* Returns the interface that has the address, and the network that it is in there. */
static struct err *find_device(const char *address, char device[IF_NAMESIZE], struct cidr *ret_link)
{
	struct ifaddrs *list, *i;
	struct ip expected, found;

	device[0] = '\0';
	if (!ip_parse(BYTES_STR(address), &expected))
		return err_new(ERR_INVALID, "'%s' is not an IP address", address);
	if (getifaddrs(&list) != 0)
		return err_errno(errno, "cannot list the addresses of this node");
	for (i = list; i != NULL; i = i->ifa_next)
		if (ip_from_socket(i->ifa_addr, &found) && ip_cmp(&found, &expected) == 0 &&
		    strcmp(i->ifa_name, "lo") != 0)
			break;
	if (i != NULL) {
		snprintf(device, IF_NAMESIZE, "%s", i->ifa_name);
		read_link(i->ifa_netmask, &expected, ret_link);
	}
	freeifaddrs(list);
	if (device[0] == '\0')
		return err_because(
			CAUSE(MachineAddressLost),
			err_new(ERR_NOT_FOUND, "no interface has the node's address %s", address));
	return NULL;
}

static struct err *find_devices(const struct config_agent *keys, struct uplink *u)
{
	const char *v4 = network_keys_address(keys, false), *v6 = network_keys_address(keys, true);
	char device[IF_NAMESIZE];

	if (v4 != NULL)
		TRY(find_device(v4, u->device, &u->links[0]));
	if (v6 != NULL)
		TRY(find_device(v6, device, &u->links[1]));
	if (v4 == NULL)
		memcpy(u->device, device, sizeof(device));
	else if (v6 != NULL && strcmp(device, u->device) != 0)
		return err_new(
			ERR_INVALID,
			"the node's addresses %s and %s are on different interfaces, %s and %s", v4,
			v6, u->device, device);
	return NULL;
}

/* 0 if the device does not exist. */
static unsigned read_mtu(const char *device, bool *ret_running)
{
	scoped_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = { 0 };

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", device);
	*ret_running =
		ioctl(fd, SIOCGIFFLAGS, &request) == 0 && (request.ifr_flags & IFF_RUNNING) != 0;
	return ioctl(fd, SIOCGIFMTU, &request) == 0 ? (unsigned)request.ifr_mtu : 0;
}

/*
 * Pods that began under host-gw have the MTU of the link. A bridge drops their large packets to a pod with a smaller one
 * without a word, so new pods get the same while those run. A router, as before the tunnel, tells the sender.
 */
static bool has_pods_of_mtu(unsigned mtu)
{
	bool has_ports;

	return read_mtu(CNI_BRIDGE, &has_ports) == mtu && has_ports;
}

/* A pod's packet must fit the link between nodes, including the headers of a tunnel. */
static void find_mtu(const struct config_agent *keys, struct uplink *u)
{
	bool is_running;
	const unsigned link_mtu = read_mtu(u->device, &is_running) ?: 1500;

	u->mtu = u->link_mtu = link_mtu;
	if (network_has_vxlan(network_keys_backend(keys)))
		u->mtu -= VXLAN_BYTES + (network_keys_address(keys, false) == NULL ? V6_BYTES : 0);
	if (network_keys_backend(keys) == NETWORK_WIREGUARD)
		u->mtu = wireguard_mtu(u->mtu, network_keys_address(keys, true) != NULL);
	if (network_keys_backend(keys) == NETWORK_AUTO && has_pods_of_mtu(link_mtu))
		u->mtu = link_mtu;
}

struct err *uplink_find(const struct config_agent *keys, struct uplink *ret)
{
	*ret = (struct uplink){ 0 };
	TRY(find_devices(keys, ret));
	find_mtu(keys, ret);
	return NULL;
}

struct router_search {
	uint32_t device;
	struct ip found;
};

static void on_route(void *data, uint16_t type, struct bytes body)
{
	struct router_search *s = data;

	if (type == RTM_NEWROUTE && netlink_u32(body, sizeof(struct rtmsg), RTA_OIF) == s->device)
		ip_from_bytes(netlink_attribute(body, sizeof(struct rtmsg), RTA_GATEWAY),
			      &s->found);
}

/* Looks up an address that no network has (RFC 7600, RFC 6666). That sends nothing. */
struct ip uplink_find_router(const char *device, bool v6)
{
	static const struct ip nowhere[] = { { 4, { 192, 0, 0, 8 } }, { 16, { 1, 0, [15] = 1 } } };
	const struct rtmsg header = { .rtm_family = v6 ? AF_INET6 : AF_INET,
				      .rtm_dst_len = (uint8_t)ip_bits(&nowhere[v6]) };
	struct router_search search = { .device = if_nametoindex(device) };
	scoped_buf request = { 0 };

	buf_add(&request, &header, sizeof(header));
	netlink_put(&request, RTA_DST, nowhere[v6].bytes, nowhere[v6].len);
	err_free(netlink_request(NETLINK_ROUTE, RTM_GETROUTE, false, buf_bytes(&request), on_route,
				 &search));
	return search.found;
}
