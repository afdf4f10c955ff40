/* SPDX-License-Identifier: Apache-2.0 */
/* The list of missing parts of a node's setup. */
#include "agent/network/setup.h"

#include "tests/lib/test.h"

static void count_change(void *data)
{
	++*(int *)data;
}

TEST(setup, only_changes_are_reported)
{
	scoped_arena a = { 0 };
	struct setup s;
	int changes = 0;

	setup_init(&s, count_change, &changes);
	setup_report(&s, "routes", NULL);
	CHECK(setup_message(&s, &a) == NULL);
	setup_report(&s, "routes", "removed");
	setup_report(&s, "DNS server", "port in use\nsecond line");
	setup_report(&s, "routes", "removed");
	CHECK_INT(changes, 2);
	CHECK_STR(setup_message(&s, &a), "routes: removed; DNS server: port in use");
	setup_report(&s, "routes", NULL);
	CHECK_INT(changes, 3);
	CHECK(!setup_is_missing(&s, "routes") && setup_is_missing(&s, "DNS server"));
	setup_deinit(&s);
}

TEST(setup, the_message_is_bounded)
{
	scoped_arena a = { 0 };
	struct setup s;

	setup_init(&s, NULL, NULL);
	for (int i = 0; i < 20; i++)
		setup_report(&s, arena_printf(&a, "port %d", i), arena_printf(&a, "%0900d", i));
	CHECK(strlen(setup_message(&s, &a)) < 2600);
	CHECK(strstr(setup_message(&s, &a), "; and 12 more") != NULL);
	setup_deinit(&s);
}
