/* SPDX-License-Identifier: Apache-2.0 */
/* What the cache of upstream answers keeps, for how long, and in how much memory. */
#include "edge/dns/dns_cache.h"

#include "base/limits.h"
#include "tests/lib/test.h"

#define WIRE(text)                                                                                 \
	{                                                                                          \
		(const uint8_t *)(text), sizeof(text) - 1                                          \
	}
#define KEY BYTES("key", 3)

/* Counts and TTLs are given by their last byte. The question is for the type A. */
#define HEAD(flags, answers, authorities, additionals)                                             \
	"\0\0" flags "\0\1\0" answers "\0" authorities "\0" additionals "\1a\0\0\1\0\1"
#define QUERY     "\1\0"
#define NOERROR   "\x81\x80"
#define NXDOMAIN  "\x81\x83"
#define A(ttl, n) "\xc0\x0c\0\1\0\1\0\0\0" ttl "\0\4\xc0\0\2" n
#define OTHER_A   "\xc0\x0e\0\1\0\1\0\0\0\x14\0\4\xc0\0\2\x09"
#define CNAME     "\xc0\x0c\0\5\0\1\0\0\0\x0a\0\3\1b\0"
#define NS        "\0\0\2\0\1\0\0\0\x0f\0\1\0"
#define SOA(ttl, minimum)                                                                          \
	"\0\0\6\0\1\0\0\0" ttl "\0\x16\0\0"                                                        \
	"1111222233334444\0\0\0" minimum
#define OPT(rcode, length) "\0\0\x29\x04\xd0" rcode "\0\x80\0\0" length
#define COOKIE             "\0\x0a\0\x08secret.."
#define NSID               "\0\3\0\0"

static void open_cache(struct dns_cache *c)
{
	dns_cache_init(c);
	dns_cache_set_ttl_max(c, 30);
}

static bool has(struct dns_cache *c, struct bytes key, uint64_t now_ms)
{
	scoped_buf out = { 0 };

	return dns_cache_get(c, key, now_ms, &out);
}

TEST(dns_cache, an_answer_lasts_as_long_as_its_shortest_record)
{
	static const struct {
		const char *name;
		struct bytes answer;
		uint64_t seconds;
	} cases[] = {
		{ "address", WIRE(HEAD(NOERROR, "\1", "\0", "\0") A("\x14", "\1")), 20 },
		{ "long TTL", WIRE(HEAD(NOERROR, "\1", "\0", "\0") A("\xff", "\1")), 30 },
		{ "TTL 0", WIRE(HEAD(NOERROR, "\1", "\0", "\0") A("\0", "\1")), 0 },
		{ "negative TTL",
		  WIRE(HEAD(NOERROR, "\1", "\0", "\0") "\0\0\1\0\1\x80\0\0\x14\0\0"), 0 },
		{ "alias", WIRE(HEAD(NOERROR, "\2", "\0", "\0") CNAME A("\x14", "\1")), 10 },
		{ "authority", WIRE(HEAD(NOERROR, "\1", "\1", "\0") A("\x14", "\1") NS), 15 },
		{ "EDNS", WIRE(HEAD(NOERROR, "\1", "\0", "\1") A("\x14", "\1") OPT("\0", "\0")),
		  20 },
		{ "BADVERS", WIRE(HEAD(NOERROR, "\1", "\0", "\1") A("\x14", "\1") OPT("\1", "\0")),
		  0 },
		{ "no name", WIRE(HEAD(NXDOMAIN, "\0", "\1", "\0") SOA("\x14", "\7")), 7 },
		{ "no name, by TTL", WIRE(HEAD(NXDOMAIN, "\0", "\1", "\0") SOA("\5", "\7")), 5 },
		{ "no name, no SOA", WIRE(HEAD(NXDOMAIN, "\0", "\0", "\0")), 0 },
		{ "no data", WIRE(HEAD(NOERROR, "\0", "\1", "\0") SOA("\x14", "\7")), 7 },
		{ "no data, no SOA", WIRE(HEAD(NOERROR, "\0", "\0", "\0")), 0 },
		{ "misplaced SOA", WIRE(HEAD(NXDOMAIN, "\0", "\0", "\1") SOA("\x14", "\7")), 0 },
		{ "alias alone", WIRE(HEAD(NOERROR, "\1", "\0", "\0") CNAME), 0 },
		{ "alias to nothing", WIRE(HEAD(NOERROR, "\1", "\1", "\0") CNAME SOA("\x14", "\7")),
		  7 },
		{ "referral", WIRE(HEAD(NOERROR, "\0", "\1", "\1") NS A("\x14", "\1")), 0 },
		{ "SERVFAIL", WIRE(HEAD("\x81\x82", "\0", "\1", "\0") SOA("\x14", "\7")), 0 },
		{ "truncated", WIRE(HEAD("\x83\x80", "\1", "\0", "\0") A("\x14", "\1")), 0 },
		{ "missing record", WIRE(HEAD(NOERROR, "\2", "\0", "\0") A("\x14", "\1")), 0 },
		{ "cut record", WIRE(HEAD(NOERROR, "\1", "\0", "\0") A("\x14", "")), 0 },
		{ "surplus byte", WIRE(HEAD(NOERROR, "\1", "\0", "\0") A("\x14", "\1\1")), 0 },
		{ "no answer", WIRE(""), 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct dns_cache c;
		uint64_t ms = 0;

		open_cache(&c);
		dns_cache_put(&c, KEY, cases[i].answer, 5000);
		while (ms < 60000 && has(&c, KEY, 5000 + ms))
			ms += 500;
		if (ms != cases[i].seconds * 1000)
			test_fail(__FILE__, __LINE__, "%s: %d ms", cases[i].name, (int)ms);
		dns_cache_deinit(&c);
	}
}

TEST(dns_cache, a_hit_has_the_remaining_ttls_and_the_next_address_first)
{
#define THREE(ttl, a, b, c)                                                                        \
	WIRE(HEAD(NOERROR, "\4", "\0", "\1") A(ttl, a) A(ttl, b) A(ttl, c) OTHER_A OPT("\0", "\0"))
	static const struct {
		struct bytes stored, got;
		int hits;
		uint64_t age_ms;
	} cases[] = {
		{ THREE("\x14", "\1", "\2", "\3"), THREE("\x14", "\2", "\3", "\1"), 1, 999 },
		{ THREE("\x14", "\1", "\2", "\3"), THREE("\x14", "\3", "\1", "\2"), 2, 0 },
		{ THREE("\x14", "\1", "\2", "\3"), THREE("\x14", "\1", "\2", "\3"), 3, 0 },
		{ WIRE(HEAD(NOERROR, "\1", "\0", "\1") A("\xff", "\1") OPT("\0", "\0")),
		  WIRE(HEAD(NOERROR, "\1", "\0", "\1") A("\xfc", "\1") OPT("\0", "\0")), 2, 3000 },
		{ WIRE(HEAD(NXDOMAIN, "\0", "\1", "\0") SOA("\x14", "\7")),
		  WIRE(HEAD(NXDOMAIN, "\0", "\1", "\0") SOA("\4", "\7")), 1, 3000 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_buf out = { 0 };
		struct dns_cache c;

		open_cache(&c);
		dns_cache_put(&c, KEY, cases[i].stored, 0);
		for (int hit = 0; hit < cases[i].hits; hit++) {
			buf_reset(&out);
			CHECK(dns_cache_get(&c, KEY, cases[i].age_ms, &out));
		}
		CHECK(bytes_eq(buf_bytes(&out), cases[i].got));
		dns_cache_deinit(&c);
	}
}

TEST(dns_cache, queries_lose_only_what_belongs_to_one_client)
{
	static const struct {
		struct bytes query, normal; /* Empty: it shares no answer. */
	} cases[] = {
		{ WIRE("ID\1\0\0\1\0\0\0\0\0\0\2Xy\0\0A\0\1"),
		  WIRE("\0\0\1\0\0\1\0\0\0\0\0\0\2xy\0\0A\0\1") },
		{ WIRE(HEAD("\1\x10", "\0", "\0", "\1") OPT("\0", "\0")),
		  WIRE(HEAD("\1\x10", "\0", "\0", "\1") OPT("\0", "\0")) },
		{ WIRE(HEAD(QUERY, "\0", "\0", "\1") OPT("\0", "\x10") COOKIE NSID),
		  WIRE(HEAD(QUERY, "\0", "\0", "\1") OPT("\0", "\4") NSID) },
		{ WIRE(HEAD(QUERY, "\0", "\0", "\1") OPT("\0", "\4") "\0\3\0\1"), WIRE("") },
		{ WIRE(HEAD(QUERY, "\0", "\0", "\1") OPT("\0", "\1") "x"), WIRE("") },
		{ WIRE(HEAD(QUERY, "\0", "\0", "\2") OPT("\0", "\0") NS), WIRE("") },
		{ WIRE(HEAD(QUERY, "\0", "\0", "\1") NS), WIRE("") },
		{ WIRE(HEAD(QUERY, "\1", "\0", "\0") OPT("\0", "\0")), WIRE("") },
		{ WIRE(HEAD(QUERY, "\0", "\0", "\0") "x"), WIRE("") },
		{ WIRE("\0\0\1\0"), WIRE("") },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_buf out = { 0 };

		CHECK_INT(dns_cache_normalize(cases[i].query, &out), cases[i].normal.len > 0);
		CHECK(bytes_eq(buf_bytes(&out), cases[i].normal));
	}
}

static const struct bytes address = WIRE(HEAD(NOERROR, "\1", "\0", "\0") A("\x14", "\1"));

TEST(dns_cache, a_flood_of_names_stays_within_the_limit_and_spares_names_in_use)
{
	const int first = 0, last = 100000;
	struct dns_cache c;

	open_cache(&c);
	dns_cache_put(&c, KEY, address, 0);
	for (int i = first; i <= last; i++) {
		dns_cache_put(&c, BYTES(&i, sizeof(i)), address, 0);
		CHECK(c.bytes <= (size_t)LIMIT_DNS_CACHE_BYTES);
		CHECK(i % 1000 != 0 || has(&c, KEY, 0));
	}
	CHECK(!has(&c, BYTES(&first, sizeof(first)), 0));
	CHECK(has(&c, BYTES(&last, sizeof(last)), 0));
	dns_cache_put(&c, KEY, address, 20000);
	CHECK_INT(c.entries.count, 1);
	dns_cache_deinit(&c);
}

TEST(dns_cache, only_another_limit_of_time_empties_it)
{
	struct dns_cache c;

	open_cache(&c);
	dns_cache_put(&c, KEY, address, 0);
	dns_cache_set_ttl_max(&c, 30);
	CHECK(has(&c, KEY, 0));
	dns_cache_set_ttl_max(&c, 0);
	CHECK(!has(&c, KEY, 0));
	dns_cache_put(&c, KEY, address, 0);
	CHECK_INT(c.bytes, 0);
	dns_cache_deinit(&c);
}
