/* SPDX-License-Identifier: Apache-2.0 */
/* The backup that `tripod volumes restore` takes by default. */
#include "api/machinery/codec/yaml.h"
#include "cli/volumes/choice.h"
#include "tests/lib/test.h"

#define SAVED(claim, time, more) "{namespace: s, claim: " claim ", time: t" time ", " more "},"
#define GOOD(time, more)         SAVED("db", time, "uid: u, consistent: true, " more)
#define TORN(time, more)         SAVED("db", time, "uid: u, " more)
#define FILLED_FROM(uid)         "template: {metadata: {annotations: {tripod.io/filled-from: " uid "}}}"

TEST(backup_choice, is_the_newest_consistent_moment_of_the_same_data)
{
	static const char *const cases[][2] = {
		{ GOOD("1", "") GOOD("2", ""), "t2" },
		{ GOOD("1", "") GOOD("2", "") TORN("3", "") TORN("4", ""), "t2" },
		{ TORN("1", "") TORN("2", ""), "t2" },
		/* Other claims. */
		{ SAVED("log", "1", "uid: u, consistent: true") TORN("2", ""), "t2" },
		{ "{namespace: z, claim: db, time: t1, uid: u, consistent: true}," TORN("2", ""),
		  "t2" },
		{ SAVED("db", "1", "uid: old, consistent: true") TORN("2", ""), "t2" },
		{ SAVED("db", "1", "uid: old, consistent: true") TORN("2", FILLED_FROM("old")),
		  "t1" },
		/* Siblings, before and after the claim in the list. */
		{ GOOD("1", "") SAVED("log", "2", "moment: m") GOOD("2", "moment: m"), "t1" },
		{ GOOD("1", "") GOOD("2", "moment: m") SAVED("log", "2", "moment: m"), "t1" },
		{ GOOD("1", "") GOOD("2", "moment: m")
			  SAVED("log", "2", "moment: m, consistent: true"),
		  "t2" },
		{ GOOD("1", "") GOOD("2", "moment: m") SAVED("log", "2", "moment: other"), "t2" },
		{ GOOD("1", "moment: l") SAVED("log", "1", "moment: l") GOOD("2", "moment: m")
			  SAVED("log", "2", "moment: m") TORN("3", ""),
		  "t2" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct value backups;
		const char *got;
		size_t newest;

		CHECK_OK(
			yaml_parse(&a, BYTES_STR(arena_printf(&a, "[%s]", cases[i][0])), &backups));
		newest = backups.len - 1;
		while (!value_is(value_get(value_item(&backups, newest), "claim"), "db"))
			newest--;
		got = value_get_cstr(&a, backups_choose(&backups, newest), "time");
		if (strcmp(got, cases[i][1]) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, got);
	}
}
