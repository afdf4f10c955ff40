/* SPDX-License-Identifier: Apache-2.0 */
/* api/machinery/address_range.c: ranges of addresses. */
#include "api/machinery/address_range.h"
#include "tests/lib/test.h"

TEST(address_range, parse)
{
	static const struct {
		const char *text, *first, *last;
	} cases[] = {
		{ "10.0.0.1-10.0.0.9", "10.0.0.1", "10.0.0.9" },
		{ "10.0.0.1", "10.0.0.1", "10.0.0.1" },
		{ "10.0.0.77/28", "10.0.0.64", "10.0.0.79" },
		{ "0.0.0.0/0", "0.0.0.0", "255.255.255.255" },
		{ "2001:db8::/126", "2001:db8::", "2001:db8::3" },
		{ "10.0.0.9-10.0.0.1", NULL, NULL },
		{ "10.0.0.1-2001:db8::1", NULL, NULL },
		{ "10.0.0.1-", NULL, NULL },
		{ "-10.0.0.1", NULL, NULL },
		{ "10.0.0.0/33", NULL, NULL },
		{ "::ffff:10.0.0.1", NULL, NULL },
		{ "", NULL, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct address_range r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		if (address_range_parse(BYTES_STR(cases[i].text), &r) != (cases[i].first != NULL))
			test_fail(__FILE__, __LINE__, "%s", cases[i].text);
		if (cases[i].first == NULL)
			continue;
		CHECK_STR(arena_ip_text(&a, &r.first), cases[i].first);
		CHECK_STR(arena_ip_text(&a, &r.last), cases[i].last);
		CHECK(address_range_has(&r, &r.first) && address_range_has(&r, &r.last));
	}
}
