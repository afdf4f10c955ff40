/* SPDX-License-Identifier: Apache-2.0 */
/*
 * IP addresses and prefixes of both families. Pure. Parsers leave *ret unchanged when they fail, and
 * accept no blanks, brackets or zones. Addresses with ports: base/address.h.
 */
#ifndef BASE_IP_H
#define BASE_IP_H

#include <sys/socket.h>

#include "base/mem.h"

struct ip {
	uint8_t len;       /* 4 or 16; 0 = no address. */
	uint8_t bytes[16]; /* In network order. */
};

/* An address and the length of its prefix. Host bits may be set, as in "10.1.2.3/8". */
struct cidr {
	struct ip ip;
	uint8_t bits; /* At most ip_bits(). */
};

#define IP_TEXT_MAX   46 /* With the NUL. */
#define CIDR_TEXT_MAX (IP_TEXT_MAX + 4)

/* ---- addresses ---- */

static inline bool ip_is_v6(const struct ip *ip)
{
	return ip->len == 16;
}

static inline unsigned ip_bits(const struct ip *ip)
{
	return ip->len * 8u;
}

static inline struct bytes ip_bytes(const struct ip *ip)
{
	return BYTES(ip->bytes, ip->len);
}

/* Refuses leading zeros in IPv4 addresses. "::ffff:10.0.0.1" is an IPv6 address. */
bool ip_parse(struct bytes text, struct ip *ret);
/* From 4 or 16 bytes in network order; false for another length. */
bool ip_from_bytes(struct bytes raw, struct ip *ret);
/* The canonical form (RFC 5952). Returns text. */
const char *ip_text(const struct ip *ip, char text[IP_TEXT_MAX]);
const char *arena_ip_text(struct arena *a, const struct ip *ip);

/* Numeric order, IPv4 first. */
int ip_cmp(const struct ip *a, const struct ip *b);
static inline bool ip_eq(const struct ip *a, const struct ip *b)
{
	return ip_cmp(a, b) == 0;
}

/* Moves to the next address; false after the last one of the family. */
bool ip_next(struct ip *ip);
/* Converts an IPv4-mapped IPv6 address to IPv4. Returns whether it was one. */
bool ip_unmap(struct ip *ip);

/* As the methods of Go's netip.Addr. */
bool ip_is_unspecified(const struct ip *ip);
bool ip_is_loopback(const struct ip *ip);
bool ip_is_link_local(const struct ip *ip); /* Unicast. */
bool ip_is_link_local_multicast(const struct ip *ip);
bool ip_is_global_unicast(const struct ip *ip); /* Includes private networks. */

/* Returns the length of the socket address. */
socklen_t ip_to_socket(const struct ip *ip, uint16_t port, struct sockaddr_storage *ret);
/* False, and no address in *ret, for NULL and for other families. */
bool ip_from_socket(const struct sockaddr *from, struct ip *ret);

/* ---- prefixes ---- */

/* "10.1.2.3/8", with the address as for ip_parse. Keeps the host bits. */
bool cidr_parse(struct bytes text, struct cidr *ret);
/* The same, but clears the host bits, and also accepts an address for that address alone. */
bool cidr_parse_network(struct bytes text, struct cidr *ret);
const char *arena_cidr_text(struct arena *a, const struct cidr *c);
/* Omits the length of a single address, as nft and ip do. Returns text. */
const char *cidr_text_short(const struct cidr *c, char text[CIDR_TEXT_MAX]);

/* The network that consists of one address. */
struct cidr cidr_of_ip(const struct ip *ip);
struct ip cidr_first(const struct cidr *c);
struct ip cidr_last(const struct cidr *c);
/* With the host bits cleared. */
struct cidr cidr_masked(const struct cidr *c);

/* These ignore host bits. A network contains nothing of the other family. */
bool cidr_contains(const struct cidr *outer, const struct cidr *inner);
bool cidr_has(const struct cidr *c, const struct ip *ip);
bool cidr_overlaps(const struct cidr *a, const struct cidr *b);
/* Sorts networks whose host bits are clear, and removes those that others contain: nftables refuses
 * interval sets with overlaps. Returns the new count. */
size_t cidr_merge(struct cidr *list, size_t count);
/* Searches such a list. */
bool cidr_list_has(const struct cidr *list, size_t count, const struct ip *ip);

/* ---- fields of the Kubernetes API ---- */

/*
 * As ParseIPSloppy and ParseCIDRSloppy of k8s.io/utils: the numbers of an IPv4 address may have leading
 * zeros and are decimal even then, and an IPv4-mapped address or network is one of IPv4.
 */
bool ip_parse_sloppy(struct bytes text, struct ip *ret);
bool cidr_parse_sloppy(struct bytes text, struct cidr *ret);

/* The forms that programs read in different ways, and that strict validation therefore refuses. */
enum ip_ambiguity {
	IP_LEADING_ZEROS = 1, /* "010.0.0.1", "10.0.0.0/08" */
	IP_MAPPED = 2,        /* "::ffff:10.0.0.1" */
};
/* Those of an address or prefix that the sloppy parsers accept; 0 for none. */
unsigned ip_ambiguities(struct bytes text);

#endif
