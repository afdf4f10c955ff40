/* SPDX-License-Identifier: Apache-2.0 */
/* Queries of the system log, on a node whose journal knows the services a and sshd. */
#include "agent/server/node_log_query.h"

#include "tests/lib/test.h"

#define JOURNAL "journalctl --utc --no-pager --output=short-precise "

/* The error, the file, or the command and then the services that are left. */
static const char *describe_query(struct arena *a, const char *rest)
{
	scoped_err struct err *e = NULL;
	struct node_log_query q;
	struct server_target t;
	const char *text = "", **argv;

	CHECK(server_target_parse(a, BYTES_STR(arena_printf(a, "/logs/%s", rest)), &t));
	e = node_log_query_parse(a, &t, &q);
	if (e != NULL)
		return arena_printf(a, "%d %.*s", err_code_http(e->code),
				    (int)strcspn(e->message, ":"), e->message);
	if (q.file != NULL)
		return q.file;
	argv = node_log_query_take_units(a, &q, BYTES_STR("a.service\nb.scope\nsshd.service"));
	for (size_t i = 0; argv != NULL && argv[i] != NULL; i++)
		text = arena_printf(a, "%s%s%s", text, i > 0 ? " " : "", argv[i]);
	for (size_t i = 0; i < q.service_count; i++)
		text = arena_printf(a, "%s[%s]", text, q.services[i]);
	return text;
}

TEST(node_log_query, becomes_a_command_or_an_error)
{
	static const char *const cases[][2] = {
		{ "syslog?timeout=5s", "" },
		{ "?query=sshd", JOURNAL "--unit=sshd.service" },
		{ "?query=d&query=a&query=b&query=-f", JOURNAL "--unit=a.service[d][b][-f]" },
		{ "?query=a&tailLines=0&boot=-1&pattern=--x;%24y&sinceTime=1960-01-01T00:00:00Z"
		  "&untilTime=2026-01-01T01:00:00%2B01:00",
		  JOURNAL "--unit=a.service --since=@0 --until=@1767225600 --lines=0 --boot=-1 "
			  "--grep=--x;$y" },
		{ "?query=/apt/history.log", "apt/history.log" },
		{ "?query=apt%5Chistory.log", "apt/history.log" },
		{ "?query=/", "." },
		{ "?query", "400 query" },
		{ "?query=+", "400 query" },
		{ "?query=a&sinceTime=today", "400 sinceTime" },
		{ "?query=a&tailLines=3x", "400 tailLines" },
		{ "?query=a&tailLines=100001", "406 tailLines" },
		{ "?query=a&tailLines=-1", "406 tailLines" },
		{ "?query=a&boot=1", "406 boot" },
		{ "?query=a&boot=-99999999999999999999", "406 boot" },
		{ "?query=a&pattern=(", "406 pattern" },
		{ "?query=a&sinceTime=2026-01-02T00:00:00Z&untilTime=2026-01-01T00:00:00Z",
		  "406 untilTime" },
		{ "?query=a*", "406 query" },
		{ "?query=a&query=b&query=c&query=d&query=e", "406 query" },
		{ "?query=/a&query=/b", "406 query" },
		{ "?query=/a&query=b", "406 query" },
		{ "?query=/a&tailLines=1", "406 query" },
		{ "?boot=0", "406 query" },
		{ "syslog?query=a", "406 query" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(describe_query(&a, cases[i][0]), cases[i][1]);
	CHECK_STR(describe_query(&a, arena_printf(&a, "?query=%0257d", 1)), "406 query");
	CHECK_STR(describe_query(&a, arena_printf(&a, "?query=a&pattern=%01025d", 1)),
		  "406 pattern");
}
