/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: sends and receives ARP frames through a packet socket. Frames that cannot be sent are
 * dropped, as a network may drop them.
 */
#include "net/arp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

static const uint8_t broadcast[ETH_ALEN] = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff };

static struct err *find_interface(const char *interface, struct arp *a)
{
	struct sockaddr_ll bind_to = { .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP) };
	struct ifreq request = { 0 };

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", interface);
	if (ioctl(a->fd, SIOCGIFINDEX, &request) != 0)
		return err_errno(errno, "no interface '%s'", interface);
	a->interface_index = request.ifr_ifindex;
	if (ioctl(a->fd, SIOCGIFHWADDR, &request) != 0 ||
	    request.ifr_hwaddr.sa_family != ARPHRD_ETHER)
		return err_new(ERR_UNAVAILABLE, "interface '%s' has no Ethernet address",
			       interface);
	memcpy(a->mac, request.ifr_hwaddr.sa_data, ETH_ALEN);
	bind_to.sll_ifindex = a->interface_index;
	if (bind(a->fd, (const struct sockaddr *)&bind_to, sizeof(bind_to)) != 0)
		return err_errno(errno, "cannot bind to interface '%s'", interface);
	return NULL;
}

struct err *arp_open(const char *interface, struct arp *ret)
{
	struct err *e;

	*ret = (struct arp){ .fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ARP)) };
	if (ret->fd < 0)
		return err_errno(errno, "cannot open a packet socket");
	e = find_interface(interface, ret);
	if (e != NULL)
		arp_close(ret);
	return e;
}

void arp_close(struct arp *a)
{
	if (a->fd >= 0)
		close(a->fd);
	a->fd = -1;
}

enum arp_frame arp_read(const struct arp *a, struct arp_request *ret)
{
	struct ether_arp arp;

	if (recv(a->fd, &arp, sizeof(arp), MSG_DONTWAIT) != (ssize_t)sizeof(arp) ||
	    (ntohs(arp.arp_op) != ARPOP_REQUEST && ntohs(arp.arp_op) != ARPOP_REPLY))
		return ARP_NOTHING;
	memcpy(ret->target, arp.arp_tpa, sizeof(ret->target));
	memcpy(ret->mac, arp.arp_sha, sizeof(ret->mac));
	memcpy(ret->sender, arp.arp_spa, sizeof(ret->sender));
	return ntohs(arp.arp_op) == ARPOP_REQUEST ? ARP_REQUEST : ARP_REPLY;
}

static void send_frame(const struct arp *a, uint16_t operation, const uint8_t *address,
		       const uint8_t *to_mac, const uint8_t *to_address)
{
	struct ether_arp arp = { .arp_hln = ETH_ALEN, .arp_pln = 4 };
	struct sockaddr_ll to = { .sll_family = AF_PACKET,
				  .sll_protocol = htons(ETH_P_ARP),
				  .sll_ifindex = a->interface_index,
				  .sll_halen = ETH_ALEN };

	arp.arp_hrd = htons(ARPHRD_ETHER);
	arp.arp_pro = htons(ETH_P_IP);
	arp.arp_op = htons(operation);
	memcpy(arp.arp_sha, a->mac, ETH_ALEN);
	memcpy(arp.arp_spa, address, 4);
	memcpy(arp.arp_tha, to_mac, ETH_ALEN);
	memcpy(arp.arp_tpa, to_address, 4);
	memcpy(to.sll_addr, to_mac, ETH_ALEN);
	(void)!sendto(a->fd, &arp, sizeof(arp), MSG_DONTWAIT, (const struct sockaddr *)&to,
		      sizeof(to));
}

void arp_reply(const struct arp *a, const struct arp_request *request)
{
	send_frame(a, ARPOP_REPLY, request->target, request->mac, request->sender);
}

void arp_ask(const struct arp *a, const uint8_t sender[4], const uint8_t target[4])
{
	send_frame(a, ARPOP_REQUEST, sender, broadcast, target);
}

void arp_announce(const struct arp *a, const uint8_t address[4])
{
	send_frame(a, ARPOP_REQUEST, address, broadcast, address);
}
