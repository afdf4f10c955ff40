/* SPDX-License-Identifier: Apache-2.0 */
/*
 * IP addresses and prefixes, see ip.h. The C library reads and writes IPv6 addresses. IPv4 addresses
 * are read here, because it has no decimal reading of leading zeros.
 */
#include "base/ip.h"

#include <arpa/inet.h>
#include <stdio.h>

#define MAPPED_BYTES 12

static const uint8_t mapped_prefix[MAPPED_BYTES] = { [10] = 0xff, [11] = 0xff };

/* ---- parsing ---- */

/* Removes a decimal number from the front of the text. */
static bool take_number(struct bytes *text, unsigned most, uint8_t *ret, unsigned *ambiguities)
{
	unsigned n = 0;
	size_t len = 0;

	while (len < text->len && text->data[len] >= '0' && text->data[len] <= '9' && n <= most)
		n = n * 10 + (unsigned)(text->data[len++] - '0');
	if (len == 0 || n > most)
		return false;
	if (len > 1 && text->data[0] == '0')
		*ambiguities |= IP_LEADING_ZEROS;
	*text = BYTES(text->data + len, text->len - len);
	*ret = (uint8_t)n;
	return true;
}

static bool read_v4(struct bytes text, struct ip *ret, unsigned *ambiguities)
{
	*ret = (struct ip){ .len = 4 };
	for (size_t i = 0; i < 4; i++) {
		if (i > 0) {
			if (text.len == 0 || text.data[0] != '.')
				return false;
			text = BYTES(text.data + 1, text.len - 1);
		}
		if (!take_number(&text, UINT8_MAX, &ret->bytes[i], ambiguities))
			return false;
	}
	return text.len == 0;
}

static bool read_v6(struct bytes text, struct ip *ret, unsigned *ambiguities)
{
	char copy[IP_TEXT_MAX];

	if (text.len >= sizeof(copy) || memchr(text.data, '\0', text.len) != NULL)
		return false;
	memcpy(copy, text.data, text.len);
	copy[text.len] = '\0';
	*ret = (struct ip){ .len = 16 };
	if (inet_pton(AF_INET6, copy, ret->bytes) != 1)
		return false;
	if (memcmp(ret->bytes, mapped_prefix, MAPPED_BYTES) == 0)
		*ambiguities |= IP_MAPPED;
	return true;
}

/* Reads every form, and adds its ambiguities to the last argument. */
static bool read_address(struct bytes text, struct ip *ret, unsigned *ambiguities)
{
	if (text.len > 0 && memchr(text.data, ':', text.len) != NULL)
		return read_v6(text, ret, ambiguities);
	return read_v4(text, ret, ambiguities);
}

/* The part before the slash; the whole text if there is none. */
static struct bytes address_part(struct bytes text)
{
	const uint8_t *slash = text.len > 0 ? memchr(text.data, '/', text.len) : NULL;

	return slash == NULL ? text : BYTES(text.data, (size_t)(slash - text.data));
}

/* Reads what follows the address, which is in c already. */
static bool read_length(struct bytes text, struct cidr *c, unsigned *ambiguities)
{
	size_t start = address_part(text).len + 1;

	if (start > text.len)
		return false;
	text = BYTES(text.data + start, text.len - start);
	return take_number(&text, ip_bits(&c->ip), &c->bits, ambiguities) && text.len == 0;
}

bool ip_parse(struct bytes text, struct ip *ret)
{
	unsigned ambiguities = 0;
	struct ip ip;

	if (!read_address(text, &ip, &ambiguities) || (ambiguities & IP_LEADING_ZEROS) != 0)
		return false;
	*ret = ip;
	return true;
}

bool ip_parse_sloppy(struct bytes text, struct ip *ret)
{
	unsigned ambiguities = 0;
	struct ip ip;

	if (!read_address(text, &ip, &ambiguities))
		return false;
	ip_unmap(&ip);
	*ret = ip;
	return true;
}

bool cidr_parse(struct bytes text, struct cidr *ret)
{
	unsigned ambiguities = 0;
	struct cidr c;

	if (!ip_parse(address_part(text), &c.ip) || !read_length(text, &c, &ambiguities))
		return false;
	*ret = c;
	return true;
}

bool cidr_parse_network(struct bytes text, struct cidr *ret)
{
	struct cidr c;

	if (ip_parse(text, &c.ip))
		c.bits = (uint8_t)ip_bits(&c.ip);
	else if (!cidr_parse(text, &c))
		return false;
	*ret = cidr_masked(&c);
	return true;
}

bool cidr_parse_sloppy(struct bytes text, struct cidr *ret)
{
	unsigned ambiguities = 0;
	struct cidr c;

	if (!read_address(address_part(text), &c.ip, &ambiguities) ||
	    !read_length(text, &c, &ambiguities))
		return false;
	/* A shorter prefix also covers addresses that are not mapped. */
	if (c.bits >= MAPPED_BYTES * 8 && ip_unmap(&c.ip))
		c.bits -= MAPPED_BYTES * 8;
	*ret = c;
	return true;
}

unsigned ip_ambiguities(struct bytes text)
{
	unsigned ambiguities = 0;
	struct cidr c;

	if (read_address(address_part(text), &c.ip, &ambiguities))
		read_length(text, &c, &ambiguities);
	return ambiguities;
}

/* ---- other forms ---- */

const char *ip_text(const struct ip *ip, char text[IP_TEXT_MAX])
{
	static const struct cidr compatible = { { 16, { 0 } }, 96 };
	const uint8_t *last = ip->bytes + 12;

	/* The C library writes these as "::1.2.3.4", which Kubernetes does not accept as canonical. */
	if (cidr_has(&compatible, ip) && (last[0] | last[1]) != 0)
		snprintf(text, IP_TEXT_MAX, "::%x:%x", last[0] << 8 | last[1],
			 last[2] << 8 | last[3]);
	else
		inet_ntop(ip->len == 4 ? AF_INET : AF_INET6, ip->bytes, text, IP_TEXT_MAX);
	return text;
}

const char *arena_ip_text(struct arena *a, const struct ip *ip)
{
	char text[IP_TEXT_MAX];

	return arena_strdup(a, ip_text(ip, text));
}

const char *arena_cidr_text(struct arena *a, const struct cidr *c)
{
	char text[IP_TEXT_MAX];

	return arena_printf(a, "%s/%u", ip_text(&c->ip, text), c->bits);
}

const char *cidr_text_short(const struct cidr *c, char text[CIDR_TEXT_MAX])
{
	size_t len = strlen(ip_text(&c->ip, text));

	if (c->bits != ip_bits(&c->ip))
		snprintf(text + len, CIDR_TEXT_MAX - len, "/%u", c->bits);
	return text;
}

bool ip_from_bytes(struct bytes raw, struct ip *ret)
{
	struct ip ip = { .len = (uint8_t)raw.len };

	if (raw.len != 4 && raw.len != 16)
		return false;
	memcpy(ip.bytes, raw.data, raw.len);
	*ret = ip;
	return true;
}

bool ip_unmap(struct ip *ip)
{
	return ip_is_v6(ip) && memcmp(ip->bytes, mapped_prefix, MAPPED_BYTES) == 0 &&
	       ip_from_bytes(BYTES(ip->bytes + MAPPED_BYTES, 4), ip);
}

socklen_t ip_to_socket(const struct ip *ip, uint16_t port, struct sockaddr_storage *ret)
{
	struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(port) };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) };

	*ret = (struct sockaddr_storage){ 0 };
	if (ip->len == 4) {
		memcpy(&v4.sin_addr, ip->bytes, 4);
		memcpy(ret, &v4, sizeof(v4));
		return sizeof(v4);
	}
	memcpy(&v6.sin6_addr, ip->bytes, 16);
	memcpy(ret, &v6, sizeof(v6));
	return sizeof(v6);
}

bool ip_from_socket(const struct sockaddr *from, struct ip *ret)
{
	const struct sockaddr_in *v4 = (const void *)from;
	const struct sockaddr_in6 *v6 = (const void *)from;

	*ret = (struct ip){ 0 };
	if (from != NULL && from->sa_family == AF_INET)
		return ip_from_bytes(BYTES(&v4->sin_addr, 4), ret);
	return from != NULL && from->sa_family == AF_INET6 &&
	       ip_from_bytes(BYTES(&v6->sin6_addr, 16), ret);
}

/* ---- order and classes ---- */

int ip_cmp(const struct ip *a, const struct ip *b)
{
	if (a->len != b->len)
		return a->len < b->len ? -1 : 1;
	return memcmp(a->bytes, b->bytes, a->len);
}

bool ip_next(struct ip *ip)
{
	for (size_t i = ip->len; i > 0; i--) {
		if (++ip->bytes[i - 1] != 0)
			return true;
	}
	return false;
}

bool ip_is_unspecified(const struct ip *ip)
{
	return ip->len != 0 && ip_eq(ip, &(struct ip){ .len = ip->len });
}

static bool is_in_either(const struct ip *ip, const struct cidr networks[2])
{
	return cidr_has(&networks[ip_is_v6(ip)], ip);
}

bool ip_is_loopback(const struct ip *ip)
{
	static const struct cidr networks[] = { { { 4, { 127 } }, 8 },
						{ { 16, { [15] = 1 } }, 128 } };

	return is_in_either(ip, networks);
}

bool ip_is_link_local(const struct ip *ip)
{
	static const struct cidr networks[] = { { { 4, { 169, 254 } }, 16 },
						{ { 16, { 0xfe, 0x80 } }, 10 } };

	return is_in_either(ip, networks);
}

bool ip_is_link_local_multicast(const struct ip *ip)
{
	static const struct cidr v4 = { { 4, { 224 } }, 24 };

	/* Four bits of flags lie between prefix and scope (RFC 4291, 2.7). */
	return ip_is_v6(ip) ? ip->bytes[0] == 0xff && (ip->bytes[1] & 0x0f) == 2
			    : cidr_has(&v4, ip);
}

bool ip_is_global_unicast(const struct ip *ip)
{
	static const struct cidr multicast[] = { { { 4, { 224 } }, 4 }, { { 16, { 0xff } }, 8 } };
	static const struct ip broadcast = { 4, { 255, 255, 255, 255 } };

	return ip->len != 0 && !is_in_either(ip, multicast) && !ip_eq(ip, &broadcast) &&
	       !ip_is_unspecified(ip) && !ip_is_loopback(ip) && !ip_is_link_local(ip);
}

/* ---- networks ---- */

/* The host bits in one byte of the address. */
static uint8_t host_mask(const struct cidr *c, unsigned byte)
{
	return c->bits <= byte * 8 ? 0xff : (uint8_t)(0xff >> min(c->bits - byte * 8, 8u));
}

struct cidr cidr_of_ip(const struct ip *ip)
{
	return (struct cidr){ *ip, (uint8_t)ip_bits(ip) };
}

struct ip cidr_first(const struct cidr *c)
{
	struct ip ip = c->ip;

	for (unsigned i = 0; i < ip.len; i++)
		ip.bytes[i] &= (uint8_t)~host_mask(c, i);
	return ip;
}

struct ip cidr_last(const struct cidr *c)
{
	struct ip ip = c->ip;

	for (unsigned i = 0; i < ip.len; i++)
		ip.bytes[i] |= host_mask(c, i);
	return ip;
}

struct cidr cidr_masked(const struct cidr *c)
{
	return (struct cidr){ cidr_first(c), c->bits };
}

bool cidr_has(const struct cidr *c, const struct ip *ip)
{
	if (c->ip.len != ip->len)
		return false;
	for (unsigned i = 0; i * 8 < c->bits; i++) {
		if (((c->ip.bytes[i] ^ ip->bytes[i]) & ~host_mask(c, i)) != 0)
			return false;
	}
	return true;
}

bool cidr_contains(const struct cidr *outer, const struct cidr *inner)
{
	return outer->bits <= inner->bits && cidr_has(outer, &inner->ip);
}

/* Two networks are either disjoint or nested. */
bool cidr_overlaps(const struct cidr *a, const struct cidr *b)
{
	return cidr_contains(a, b) || cidr_contains(b, a);
}

static int compare_networks(const void *a, const void *b)
{
	const struct cidr *x = a, *y = b;
	int order = ip_cmp(&x->ip, &y->ip);

	return order != 0 ? order : (int)x->bits - (int)y->bits;
}

/* In the order of address and length, a nested network follows the one that contains it. */
size_t cidr_merge(struct cidr *list, size_t count)
{
	size_t n = 0;

	if (count > 1)
		qsort(list, count, sizeof(*list), compare_networks);
	for (size_t i = 0; i < count; i++) {
		if (n == 0 || !cidr_contains(&list[n - 1], &list[i]))
			list[n++] = list[i];
	}
	return n;
}

static int compare_with_network(const void *ip, const void *network)
{
	const struct cidr *c = network;

	return cidr_has(c, ip) ? 0 : ip_cmp(ip, &c->ip);
}

bool cidr_list_has(const struct cidr *list, size_t count, const struct ip *ip)
{
	return count > 0 && bsearch(ip, list, count, sizeof(*list), compare_with_network) != NULL;
}
