/* SPDX-License-Identifier: Apache-2.0 */
/* step: the headers of IPv4 (RFC 791), IPv6 (RFC 8200) and TCP (RFC 9293). */
#include "agent/network/reach/segments.h"

#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <linux/ip.h> /* netinet/ip.h has another struct ip. */

#define HOP_LIMIT       64
#define FRAGMENT_OFFSET 0x1fff

_Static_assert(sizeof(struct tcp_ends) == 2 * sizeof(struct ip) + 2 * sizeof(uint16_t), "padding");

static void parse_tcp(struct bytes packet, size_t offset, struct segment *s)
{
	struct tcphdr tcp;

	if (packet.len < offset + sizeof(tcp))
		return;
	memcpy(&tcp, packet.data + offset, sizeof(tcp));
	s->ends.from_port = ntohs(tcp.th_sport);
	s->ends.to_port = ntohs(tcp.th_dport);
	s->sequence = ntohl(tcp.th_seq);
	s->acknowledgment = ntohl(tcp.th_ack);
	s->flags = tcp.th_flags;
}

bool segment_parse(struct bytes packet, struct segment *ret)
{
	struct ip6_hdr v6;
	struct iphdr v4;

	*ret = (struct segment){ 0 };
	if (packet.len >= sizeof(v4) && packet.data[0] >> 4 == 4) {
		memcpy(&v4, packet.data, sizeof(v4));
		ip_from_bytes(BYTES(&v4.saddr, 4), &ret->ends.from);
		ip_from_bytes(BYTES(&v4.daddr, 4), &ret->ends.to);
		if (v4.protocol == IPPROTO_TCP && (ntohs(v4.frag_off) & FRAGMENT_OFFSET) == 0)
			parse_tcp(packet, v4.ihl * (size_t)4, ret);
		return true;
	}
	if (packet.len < sizeof(v6) || packet.data[0] >> 4 != 6)
		return false;
	memcpy(&v6, packet.data, sizeof(v6));
	ip_from_bytes(BYTES(&v6.ip6_src, 16), &ret->ends.from);
	ip_from_bytes(BYTES(&v6.ip6_dst, 16), &ret->ends.to);
	if (v6.ip6_nxt == IPPROTO_TCP)
		parse_tcp(packet, sizeof(v6), ret);
	return true;
}

static uint32_t sum_words(struct bytes b)
{
	uint32_t sum = 0;

	for (size_t i = 0; i + 1 < b.len; i += 2)
		sum += (uint32_t)b.data[i] << 8 | b.data[i + 1];
	return sum;
}

/* The pseudo-headers of both families have the same sum, apart from the addresses (RFC 1071). */
static uint16_t compute_checksum(const struct tcp_ends *ends, const struct tcphdr *tcp)
{
	uint32_t sum = sum_words(ip_bytes(&ends->from)) + sum_words(ip_bytes(&ends->to)) +
		       IPPROTO_TCP + (uint32_t)sizeof(*tcp) + sum_words(BYTES(tcp, sizeof(*tcp)));

	while (sum > UINT16_MAX)
		sum = (sum & UINT16_MAX) + (sum >> 16);
	return (uint16_t)~sum;
}

/* The kernel fills in the checksum of IPv4. */
static size_t write_ip_header(const struct tcp_ends *ends, uint8_t *packet)
{
	struct iphdr v4 = { .version = 4,
			    .ihl = sizeof(v4) / 4,
			    .tot_len = htons(sizeof(v4) + sizeof(struct tcphdr)),
			    .ttl = HOP_LIMIT,
			    .protocol = IPPROTO_TCP };
	struct ip6_hdr v6 = { 0 };

	if (!ip_is_v6(&ends->to)) {
		memcpy(&v4.saddr, ends->from.bytes, 4);
		memcpy(&v4.daddr, ends->to.bytes, 4);
		memcpy(packet, &v4, sizeof(v4));
		return sizeof(v4);
	}
	v6.ip6_vfc = 6 << 4;
	v6.ip6_plen = htons(sizeof(struct tcphdr));
	v6.ip6_nxt = IPPROTO_TCP;
	v6.ip6_hlim = HOP_LIMIT;
	memcpy(&v6.ip6_src, ends->from.bytes, 16);
	memcpy(&v6.ip6_dst, ends->to.bytes, 16);
	memcpy(packet, &v6, sizeof(v6));
	return sizeof(v6);
}

size_t segment_write(const struct segment *s, uint8_t packet[SEGMENT_BYTES_MAX])
{
	const size_t offset = write_ip_header(&s->ends, packet);
	struct tcphdr tcp = { 0 };

	tcp.th_sport = htons(s->ends.from_port);
	tcp.th_dport = htons(s->ends.to_port);
	tcp.th_seq = htonl(s->sequence);
	tcp.th_ack = htonl(s->acknowledgment);
	tcp.th_off = sizeof(tcp) / 4;
	tcp.th_flags = s->flags;
	tcp.th_sum = htons(compute_checksum(&s->ends, &tcp));
	memcpy(packet + offset, &tcp, sizeof(tcp));
	return offset + sizeof(tcp);
}
