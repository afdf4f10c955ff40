/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: exchanges neighbour solicitations and advertisements through a packet socket. A filter in the
 * kernel passes only these. Messages that cannot be sent are dropped, as a network may drop them.
 */
#include "net/ndp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <unistd.h>

#define HOP_LIMIT 255 /* Routers decrease it, so only neighbours can send it. */

static const uint8_t all_nodes[16] = { 0xff, 0x02, [15] = 1 };
static const uint8_t unspecified[16];

/* A solicitation has the same layout. */
struct advertisement {
	struct ip6_hdr ip;
	struct nd_neighbor_advert na;
	uint8_t option[2], mac[6];
};
_Static_assert(sizeof(struct advertisement) == NDP_ADVERTISEMENT_BYTES, "no padding");

static bool parse_message(struct bytes packet, uint8_t type, struct ndp_solicitation *ret)
{
	struct ip6_hdr ip;
	struct nd_neighbor_solicit ns;

	if (packet.len < sizeof(ip) + sizeof(ns))
		return false;
	memcpy(&ip, packet.data, sizeof(ip));
	memcpy(&ns, packet.data + sizeof(ip), sizeof(ns));
	if (ip.ip6_nxt != IPPROTO_ICMPV6 || ip.ip6_hlim != HOP_LIMIT || ns.nd_ns_type != type ||
	    ns.nd_ns_code != 0 || IN6_IS_ADDR_MULTICAST(&ns.nd_ns_target))
		return false;
	memcpy(ret->target, &ns.nd_ns_target, sizeof(ret->target));
	memcpy(ret->sender, &ip.ip6_src, sizeof(ret->sender));
	return true;
}

bool ndp_parse_solicitation(struct bytes packet, struct ndp_solicitation *ret)
{
	return parse_message(packet, ND_NEIGHBOR_SOLICIT, ret);
}

static uint32_t add_words(uint32_t sum, const void *data, size_t len)
{
	const uint8_t *p = data;

	for (size_t i = 0; i + 1 < len; i += 2)
		sum += (uint32_t)p[i] << 8 | p[i + 1];
	return sum;
}

/* RFC 4443, 2.3: over the addresses, length and protocol, and the message. */
static uint16_t compute_checksum(const struct advertisement *m)
{
	const size_t len = sizeof(*m) - sizeof(m->ip);
	uint32_t sum = (uint32_t)len + IPPROTO_ICMPV6;

	sum = add_words(sum, &m->ip.ip6_src, 2 * sizeof(m->ip.ip6_src));
	sum = add_words(sum, &m->na, len);
	while (sum >> 16 != 0)
		sum = (sum & 0xffff) + (sum >> 16);
	return htons((uint16_t)~sum);
}

/* `m` has its type, flags and the type of its option. */
static void complete_message(struct advertisement *m, const uint8_t from[16], const uint8_t to[16],
			     const uint8_t target[16], const uint8_t mac[6])
{
	m->ip.ip6_flow = htonl(UINT32_C(6) << 28);
	m->ip.ip6_plen = htons(sizeof(*m) - sizeof(m->ip));
	m->ip.ip6_nxt = IPPROTO_ICMPV6;
	m->ip.ip6_hlim = HOP_LIMIT;
	memcpy(&m->ip.ip6_src, from, 16);
	memcpy(&m->ip.ip6_dst, to, 16);
	memcpy(&m->na.nd_na_target, target, 16);
	memcpy(m->mac, mac, sizeof(m->mac));
	m->na.nd_na_cksum = compute_checksum(m);
}

void ndp_write_advertisement(const uint8_t address[16], const uint8_t to[16], const uint8_t mac[6],
			     uint8_t ret[NDP_ADVERTISEMENT_BYTES])
{
	bool to_all = memcmp(to, unspecified, sizeof(unspecified)) == 0;
	struct advertisement m = { .option = { ND_OPT_TARGET_LINKADDR, 1 } };

	m.na.nd_na_type = ND_NEIGHBOR_ADVERT;
	m.na.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE | (to_all ? 0 : ND_NA_FLAG_SOLICITED);
	complete_message(&m, address, to_all ? all_nodes : to, address, mac);
	memcpy(ret, &m, sizeof(m));
}

/* RFC 4291, 2.7.1: solicitations go to a group with the last three bytes of their target. */
static void name_group(const uint8_t address[16], uint8_t ret[16])
{
	static const uint8_t prefix[13] = { 0xff, 0x02, [11] = 0x01, 0xff };

	memcpy(ret, prefix, sizeof(prefix));
	memcpy(ret + sizeof(prefix), address + sizeof(prefix), 16 - sizeof(prefix));
}

static struct err *open_socket(struct ndp *n)
{
	/* Offsets in the IPv6 packet: next header, type of the ICMPv6 message. */
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 6),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 4),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, sizeof(struct ip6_hdr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ND_NEIGHBOR_ADVERT, 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ND_NEIGHBOR_SOLICIT, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog filter = { .len = ARRAY_SIZE(code), .filter = code };
	struct sockaddr_ll to = { .sll_family = AF_PACKET,
				  .sll_protocol = htons(ETH_P_IPV6),
				  .sll_ifindex = n->interface_index };

	/* Protocol 0 receives nothing until the filter is in place. */
	n->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	n->group_fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (n->fd < 0 || n->group_fd < 0 ||
	    setsockopt(n->fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) != 0 ||
	    bind(n->fd, (const struct sockaddr *)&to, sizeof(to)) != 0)
		return err_errno(errno, "cannot open a packet socket for neighbour discovery");
	return NULL;
}

struct err *ndp_open(int interface_index, const uint8_t mac[6], struct ndp *ret)
{
	struct err *e;

	*ret = (struct ndp){ .interface_index = interface_index };
	memcpy(ret->mac, mac, sizeof(ret->mac));
	e = open_socket(ret);
	if (e != NULL)
		ndp_close(ret);
	return e;
}

void ndp_close(struct ndp *n)
{
	if (n->fd >= 0)
		close(n->fd);
	if (n->group_fd >= 0)
		close(n->group_fd);
	n->fd = n->group_fd = -1;
}

enum ndp_message ndp_read(const struct ndp *n, struct ndp_solicitation *ret)
{
	struct sockaddr_ll from = { 0 };
	socklen_t from_len = sizeof(from);
	uint8_t packet[sizeof(struct ip6_hdr) + sizeof(struct nd_neighbor_solicit)];
	ssize_t len = recvfrom(n->fd, packet, sizeof(packet), MSG_DONTWAIT,
			       (struct sockaddr *)&from, &from_len);

	if (len < 0 || from.sll_halen != sizeof(ret->mac) || from.sll_pkttype == PACKET_OUTGOING)
		return NDP_NOTHING;
	memcpy(ret->mac, from.sll_addr, sizeof(ret->mac));
	if (ndp_parse_solicitation(BYTES(packet, (size_t)len), ret))
		return NDP_SOLICITATION;
	return parse_message(BYTES(packet, (size_t)len), ND_NEIGHBOR_ADVERT, ret)
		       ? NDP_ADVERTISEMENT
		       : NDP_NOTHING;
}

static void send_message(const struct ndp *n, const void *message, const uint8_t to_mac[6])
{
	struct sockaddr_ll link = { .sll_family = AF_PACKET,
				    .sll_protocol = htons(ETH_P_IPV6),
				    .sll_ifindex = n->interface_index,
				    .sll_halen = 6 };

	memcpy(link.sll_addr, to_mac, 6);
	(void)!sendto(n->fd, message, NDP_ADVERTISEMENT_BYTES, MSG_DONTWAIT,
		      (const struct sockaddr *)&link, sizeof(link));
}

static void send_advertisement(const struct ndp *n, const uint8_t address[16], const uint8_t to[16],
			       const uint8_t to_mac[6])
{
	uint8_t message[NDP_ADVERTISEMENT_BYTES];

	ndp_write_advertisement(address, to, n->mac, message);
	send_message(n, message, to_mac);
}

void ndp_ask(const struct ndp *n, const uint8_t sender[16], const uint8_t target[16])
{
	struct advertisement m = { .option = { ND_OPT_SOURCE_LINKADDR, 1 } };
	uint8_t group[16], mac[6] = { 0x33, 0x33 }; /* RFC 2464, 7 */

	name_group(target, group);
	memcpy(mac + 2, group + 12, 4);
	m.na.nd_na_type = ND_NEIGHBOR_SOLICIT;
	complete_message(&m, sender, group, target, n->mac);
	send_message(n, &m, mac);
}

static void advertise_to_all(const struct ndp *n, const uint8_t address[16])
{
	static const uint8_t mac[6] = { 0x33, 0x33, [5] = 1 }; /* RFC 2464, 7: of ff02::1 */

	send_advertisement(n, address, unspecified, mac);
}

void ndp_reply(const struct ndp *n, const struct ndp_solicitation *s)
{
	if (memcmp(s->sender, unspecified, sizeof(unspecified)) == 0)
		advertise_to_all(n, s->target);
	else
		send_advertisement(n, s->target, s->sender, s->mac);
}

void ndp_announce(struct ndp *n, const uint8_t address[16])
{
	struct ipv6_mreq group = { .ipv6mr_interface = (unsigned)n->interface_index };

	/* It may have been joined before. */
	name_group(address, group.ipv6mr_multiaddr.s6_addr);
	(void)!setsockopt(n->group_fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &group, sizeof(group));
	advertise_to_all(n, address);
}
