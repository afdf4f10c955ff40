/* SPDX-License-Identifier: Apache-2.0 */
/* An agent that crashes repeatedly, from its records to the finding. */
#include "api/machinery/tripod/agent_crashes.h"
#include "health/health.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define NOW_MS INT64_C(3600000)

TEST(health, counts_recent_crashes_of_an_agent)
{
	static const struct {
		size_t count;
		int64_t ages_s[4];
		ptrdiff_t last; /* -1: none. */
	} cases[] = {
		{ 0, { 0 }, -1 },
		{ 2, { 2, 1 }, -1 },
		{ 3, { 3, 2, 1 }, 2 },
		{ 4, { 120, 60, 900, 180 }, 1 },
		{ 3, { 599, 2, 1 }, 2 },
		{ 3, { 600, 2, 1 }, -1 },
		{ 3, { -864000, 2, 1 }, -1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct crash crashes[4] = { 0 };

		for (size_t k = 0; k < cases[i].count; k++)
			crashes[k].record.time_ms = NOW_MS - cases[i].ages_s[k] * 1000;
		CHECK(agent_crashes_find(crashes, cases[i].count, NOW_MS) ==
		      (cases[i].last < 0 ? NULL : &crashes[cases[i].last].record));
	}
}

#define NOTE(minute)                                                                               \
	"'{\"cause\":\"SIGILL\",\"version\":\"v2\",\"time\":\"1970-01-01T00:" minute ":00Z\"}'"
#define NODE(note, ready)                                                                          \
	OBJECTS("nodes: [{metadata: {name: a, annotations: {" AGENT_CRASHES_NOTE ": " note         \
		"}}, " IS("Ready", ready) "}]")
#define SILENT ", machines: [{name: a, code: UNAVAILABLE, error: reset}]"
#define LOCAL  ", local: [{name: a, agentObstacle: x, agentCrashes: " NOTE("59") "}]"

TEST(health, names_a_crashing_agent)
{
	static const struct health_case cases[] = {
		{ NODE(NOTE("59"), "True"), "error crash a", "SIGILL" },
		{ NODE(NOTE("50"), "True"), "" },
		{ NODE("'{'", "True"), "" },
		{ NODE("'{\"time\":\"1971-01-01T00:00:00Z\"}'", "True") SILENT, "error node a" },
		{ NODE(NOTE("59"), "True") SILENT, "error crash a; effect node a" },
		{ NODE(NOTE("59"), "Unknown") SILENT,
		  "error crash a; effect node a; effect node a" },
		{ NODE(NOTE("55"), "True") SILENT, "error crash a; error node a", "it is off" },
		{ NODE("''", "True") SILENT LOCAL, "error crash a; effect node a" },
		{ OBJECTS("nodes: []") LOCAL, "error crash a", "SIGILL" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

/* NodeUnreachable would keep the upgrade of the node from beginning. */
TEST(health, gives_rollouts_the_release_that_crashes)
{
	scoped_arena a = { 0 };
	const struct value facts = health_case_parse(
		&a, "nowMs: 3600000, status: {hasLeader: true, agents: [{name: a, connected: "
		    "true}]}, " NODE(NOTE("59"), "True") SILENT);
	const struct findings found = health_judge(&a, &facts);

	CHECK_INT(found.count, 2);
	CHECK_STR(finding_key(&a, &found.items[0]), "AgentCrashes a v2");
	CHECK(finding_stops_rollout(&found.items[0]));
	CHECK_STR(finding_key(&a, &found.items[1]), "NodeLost a");
}
