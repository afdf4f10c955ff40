/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of base/ip.c. */
#include "base/ip.h"

#include <arpa/inet.h>
#include <sys/un.h>

#include "base/rand.h"
#include "tests/lib/test.h"

#define ROUNDS 20000

static struct ip make_ip(const char *text)
{
	struct ip ip;

	CHECK(ip_parse(BYTES_STR(text), &ip));
	return ip;
}

static struct cidr make_cidr(const char *text)
{
	struct cidr c;

	CHECK(cidr_parse(BYTES_STR(text), &c));
	return c;
}

static void check_text(const char *given, const char *got, const char *want)
{
	if (strcmp(got, want) != 0)
		test_fail(__FILE__, __LINE__, "'%s' is read as '%s', want '%s'", given, got, want);
}

TEST(ip, addresses_are_read_strictly_and_sloppily)
{
	/* "" = refused. */
	static const struct {
		const char *given, *strict, *sloppy;
		unsigned ambiguities;
	} cases[] = {
		{ "10.1.2.3", "10.1.2.3", "10.1.2.3", 0 },
		{ "255.255.255.255", "255.255.255.255", "255.255.255.255", 0 },
		{ "0.0.0.0", "0.0.0.0", "0.0.0.0", 0 },
		{ "010.1.2.3", "", "10.1.2.3", IP_LEADING_ZEROS },
		{ "10.1.2.00", "", "10.1.2.0", IP_LEADING_ZEROS },
		{ "FD00:0:0:0:0:0:0:00A1", "fd00::a1", "fd00::a1", 0 },
		{ "1:0:0:2:0:0:0:3", "1:0:0:2::3", "1:0:0:2::3", 0 },
		{ "1:2:3:0:5:6:7:8", "1:2:3:0:5:6:7:8", "1:2:3:0:5:6:7:8", 0 },
		{ "64:ff9b::10.1.2.3", "64:ff9b::a01:203", "64:ff9b::a01:203", 0 },
		{ "::10.1.2.3", "::a01:203", "::a01:203", 0 },
		{ "::0.0.2.3", "::203", "::203", 0 },
		{ "::", "::", "::", 0 },
		{ "::ffff:a01:203", "::ffff:10.1.2.3", "10.1.2.3", IP_MAPPED },
	};
	static const char *const invalid[] = {
		"",          "10.1.2",           "10.1.2.3.",   "10.1.2.3.4", "10..2.3",
		"256.1.2.3", "4294967306.1.2.3", "0x10.1.2.3",  " 10.1.2.3",  "10.1.2.3\n",
		"+1.1.2.3",  "10.1.2.3:80",      "10.1.2.3/32", "[fd00::1]",  "fe80::1%eth0",
		"1::2::3",   "12345::",          "example.com",
	};
	char text[IP_TEXT_MAX];
	struct ip ip;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bytes given = BYTES_STR(cases[i].given);

		check_text(cases[i].given, ip_parse(given, &ip) ? ip_text(&ip, text) : "",
			   cases[i].strict);
		check_text(cases[i].given, ip_parse_sloppy(given, &ip) ? ip_text(&ip, text) : "",
			   cases[i].sloppy);
		CHECK_INT(ip_ambiguities(given), cases[i].ambiguities);
	}
	ip = make_ip("192.0.2.1");
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		if (ip_parse(BYTES_STR(invalid[i]), &ip) ||
		    ip_parse_sloppy(BYTES_STR(invalid[i]), &ip))
			test_fail(__FILE__, __LINE__, "'%s' is accepted", invalid[i]);
	}
	CHECK(!ip_parse(BYTES("10.1.2.3\0", 9), &ip) && !ip_parse(BYTES("::1\0x", 5), &ip));
	CHECK(!ip_parse(BYTES(NULL, 0), &ip));
	CHECK_STR(ip_text(&ip, text), "192.0.2.1");
}

TEST(ip, prefixes_are_read_in_three_ways)
{
	static const struct {
		const char *given, *strict, *network, *sloppy;
		unsigned ambiguities;
	} cases[] = {
		{ "10.1.2.3/8", "10.1.2.3/8", "10.0.0.0/8", "10.1.2.3/8", 0 },
		{ "10.1.2.3/31", "10.1.2.3/31", "10.1.2.2/31", "10.1.2.3/31", 0 },
		{ "10.1.2.3/32", "10.1.2.3/32", "10.1.2.3", "10.1.2.3/32", 0 },
		{ "10.1.2.3", "", "10.1.2.3", "", 0 },
		{ "0.0.0.0/0", "0.0.0.0/0", "0.0.0.0/0", "0.0.0.0/0", 0 },
		{ "fd00::1/64", "fd00::1/64", "fd00::/64", "fd00::1/64", 0 },
		{ "fd00::1/128", "fd00::1/128", "fd00::1", "fd00::1/128", 0 },
		{ "10.0.0.0/08", "10.0.0.0/8", "10.0.0.0/8", "10.0.0.0/8", IP_LEADING_ZEROS },
		{ "010.0.0.0/8", "", "", "10.0.0.0/8", IP_LEADING_ZEROS },
		{ "::ffff:10.0.0.0/104", "::ffff:10.0.0.0/104", "::ffff:10.0.0.0/104", "10.0.0.0/8",
		  IP_MAPPED },
		{ "::ffff:10.0.0.0/8", "::ffff:10.0.0.0/8", "::/8", "::ffff:10.0.0.0/8",
		  IP_MAPPED },
		{ "10.0.0.0/33", "", "", "", 0 },
		{ "fd00::/129", "", "", "", 0 },
		{ "10.0.0.0/264", "", "", "", 0 },
		{ "10.0.0.0/", "", "", "", 0 },
		{ "10.0.0/8", "", "", "", 0 },
		{ "10.0.0.0/8x", "", "", "", 0 },
		{ "10.0.0.0/8/8", "", "", "", 0 },
		{ "10.0.0.0/-1", "", "", "", 0 },
		{ "/8", "", "", "", 0 },
		{ "", "", "", "", 0 },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bytes given = BYTES_STR(cases[i].given);
		char text[CIDR_TEXT_MAX];
		struct cidr c;

		check_text(cases[i].given, cidr_parse(given, &c) ? arena_cidr_text(&a, &c) : "",
			   cases[i].strict);
		check_text(cases[i].given,
			   cidr_parse_network(given, &c) ? cidr_text_short(&c, text) : "",
			   cases[i].network);
		check_text(cases[i].given,
			   cidr_parse_sloppy(given, &c) ? arena_cidr_text(&a, &c) : "",
			   cases[i].sloppy);
		CHECK_INT(ip_ambiguities(given), cases[i].ambiguities);
	}
}

TEST(ip, classes_are_those_of_go)
{
	enum { UNSPECIFIED = 1, LOOPBACK = 2, LINK = 4, LINK_MULTICAST = 8, GLOBAL = 16 };
	static const struct {
		const char *text;
		int want;
	} cases[] = {
		{ "0.0.0.0", UNSPECIFIED },
		{ "::", UNSPECIFIED },
		{ "0.0.0.1", GLOBAL },
		{ "127.9.9.9", LOOPBACK },
		{ "::1", LOOPBACK },
		{ "::2", GLOBAL },
		{ "169.254.0.1", LINK },
		{ "169.255.0.1", GLOBAL },
		{ "febf::1", LINK },
		{ "fec0::1", GLOBAL },
		{ "224.0.0.251", LINK_MULTICAST },
		{ "224.0.1.1", 0 },
		{ "239.1.1.1", 0 },
		{ "240.0.0.1", GLOBAL },
		{ "ff02::1", LINK_MULTICAST },
		{ "ff12::1", LINK_MULTICAST },
		{ "ff05::1", 0 },
		{ "255.255.255.255", 0 },
		{ "192.168.0.1", GLOBAL },
		{ "fd00::1", GLOBAL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct ip ip = make_ip(cases[i].text);
		int got = ip_is_unspecified(&ip) * UNSPECIFIED + ip_is_loopback(&ip) * LOOPBACK +
			  ip_is_link_local(&ip) * LINK +
			  ip_is_link_local_multicast(&ip) * LINK_MULTICAST +
			  ip_is_global_unicast(&ip) * GLOBAL;

		if (got != cases[i].want)
			test_fail(__FILE__, __LINE__, "%s: %d, want %d", cases[i].text, got,
				  cases[i].want);
	}
	CHECK(!ip_is_unspecified(&(struct ip){ 0 }) && !ip_is_global_unicast(&(struct ip){ 0 }));
}

TEST(ip, networks_contain_and_overlap)
{
	static const struct {
		const char *outer, *inner;
		bool contains, overlaps;
	} cases[] = {
		{ "10.0.0.0/8", "10.255.0.0/16", true, true },
		{ "10.9.9.9/8", "10.0.0.0/8", true, true },
		{ "10.0.0.0/16", "10.0.0.0/8", false, true },
		{ "10.0.0.0/9", "10.128.0.0/9", false, false },
		{ "0.0.0.0/0", "192.0.2.1/32", true, true },
		{ "0.0.0.0/0", "::/0", false, false },
		{ "::/0", "10.0.0.0/8", false, false },
		{ "fd00::/127", "fd00::1/128", true, true },
		{ "fd00::/127", "fd00::2/128", false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct cidr outer = make_cidr(cases[i].outer),
				  inner = make_cidr(cases[i].inner);

		if (cidr_contains(&outer, &inner) != cases[i].contains ||
		    cidr_overlaps(&outer, &inner) != cases[i].overlaps)
			test_fail(__FILE__, __LINE__, "%s and %s", cases[i].outer, cases[i].inner);
	}
}

TEST(ip, merge_removes_nested_networks)
{
	static const char *const given[] = { "10.1.0.0/16",  "192.0.2.1",  "10.0.0.0/8", "10.1.2.3",
					     "192.0.2.1/32", "11.0.0.0/8", "fd00::/8" };
	struct cidr list[ARRAY_SIZE(given)];
	char out[CIDR_TEXT_MAX];

	for (size_t i = 0; i < ARRAY_SIZE(given); i++)
		CHECK(cidr_parse_network(BYTES_STR(given[i]), &list[i]));
	CHECK_INT(cidr_merge(list, ARRAY_SIZE(given)), 4);
	CHECK_STR(cidr_text_short(&list[0], out), "10.0.0.0/8");
	CHECK_STR(cidr_text_short(&list[1], out), "11.0.0.0/8");
	CHECK_STR(cidr_text_short(&list[2], out), "192.0.2.1");
	CHECK_STR(cidr_text_short(&list[3], out), "fd00::/8");
}

TEST(ip, next_carries_and_ends)
{
	struct ip ip = make_ip("10.0.255.255");
	char text[IP_TEXT_MAX];

	CHECK(ip_next(&ip));
	CHECK_STR(ip_text(&ip, text), "10.1.0.0");
	ip = make_ip("255.255.255.255");
	CHECK(!ip_next(&ip));
}

TEST(ip, socket_addresses_have_family_and_port)
{
	const struct ip v4 = make_ip("192.0.2.1"), v6 = make_ip("fd00::1");
	struct sockaddr_storage s;
	struct ip back;

	CHECK_INT(ip_to_socket(&v4, 6443, &s), sizeof(struct sockaddr_in));
	CHECK_INT(ntohl(((struct sockaddr_in *)&s)->sin_addr.s_addr), 0xc0000201);
	CHECK_INT(ntohs(((struct sockaddr_in *)&s)->sin_port), 6443);
	CHECK(ip_from_socket((struct sockaddr *)&s, &back) && ip_eq(&back, &v4));
	CHECK_INT(ip_to_socket(&v6, 53, &s), sizeof(struct sockaddr_in6));
	CHECK_INT(ntohs(((struct sockaddr_in6 *)&s)->sin6_port), 53);
	CHECK(ip_from_socket((struct sockaddr *)&s, &back) && ip_eq(&back, &v6));
	s.ss_family = AF_UNIX;
	CHECK(!ip_from_socket((struct sockaddr *)&s, &back) && back.len == 0);
	CHECK(!ip_from_socket(NULL, &back));
}

/* ---- properties ---- */

/* With many bytes of 0 and 255, where the special cases are. */
static struct ip random_ip(struct rng *r, uint8_t len)
{
	struct ip ip = { .len = len };

	for (size_t i = 0; i < len; i++)
		ip.bytes[i] = rng_chance(r, 700)   ? 0
			      : rng_chance(r, 500) ? 0xff
						   : (uint8_t)rng_u64(r);
	return ip;
}

TEST(ip, the_text_of_any_prefix_is_read_back)
{
	scoped_arena a = { 0 };
	struct rng r;

	rng_seed(&r, test_seed());
	for (int i = 0; i < ROUNDS; i++) {
		struct cidr c = { .ip = random_ip(&r, i % 2 == 0 ? 4 : 16) }, back;

		c.bits = (uint8_t)rng_range(&r, 0, ip_bits(&c.ip));
		CHECK(cidr_parse(BYTES_STR(arena_cidr_text(&a, &c)), &back));
		CHECK(ip_eq(&back.ip, &c.ip) && back.bits == c.bits);
	}
}

TEST(ip, a_network_has_the_addresses_from_its_first_to_its_last)
{
	struct rng r;

	rng_seed(&r, test_seed());
	for (int i = 0; i < ROUNDS; i++) {
		struct cidr c = { .ip = random_ip(&r, i % 2 == 0 ? 4 : 16) };
		unsigned bit = (unsigned)rng_below(&r, ip_bits(&c.ip));
		struct ip other = c.ip, first, last;

		c.bits = (uint8_t)rng_range(&r, 0, ip_bits(&c.ip));
		other.bytes[bit / 8] ^= (uint8_t)(0x80 >> bit % 8);
		first = cidr_first(&c);
		last = cidr_last(&c);
		CHECK_INT(cidr_has(&c, &other), bit >= c.bits);
		CHECK_INT(ip_cmp(&first, &other) <= 0 && ip_cmp(&other, &last) <= 0, bit >= c.bits);
		CHECK(cidr_has(&c, &first) && cidr_has(&c, &last));
		CHECK(!ip_next(&last) || !cidr_has(&c, &last));
	}
}

TEST(ip, strict_parsing_of_ipv4_agrees_with_the_c_library)
{
	static const char alphabet[] = "0012569...x";
	int accepted = 0;
	struct rng r;

	rng_seed(&r, test_seed());
	for (int i = 0; i < ROUNDS; i++) {
		struct ip ip = random_ip(&r, 4), theirs = { .len = 4 };
		char text[IP_TEXT_MAX];
		size_t len = strlen(ip_text(&ip, text)), at = rng_below(&r, len);
		bool valid;

		/* Inserts or replaces a character. */
		if (rng_chance(&r, 500))
			memmove(text + at + 1, text + at, len - at + 1);
		text[at] = alphabet[rng_below(&r, sizeof(alphabet) - 1)];
		valid = inet_pton(AF_INET, text, theirs.bytes) == 1;
		if (ip_parse(BYTES_STR(text), &ip) != valid || (valid && !ip_eq(&ip, &theirs)))
			test_fail(__FILE__, __LINE__, "%s", text);
		accepted += valid;
	}
	CHECK(accepted > ROUNDS / 20 && accepted < ROUNDS / 2);
}
