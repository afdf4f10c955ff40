/* SPDX-License-Identifier: Apache-2.0 */
/* master/failover/verdict.c: which Nodes are probed, and where. */
#include "master/failover/verdict.h"

#include "api/machinery/codec/json.h"
#include "tests/unit/tables.h"

TEST(verdict, only_machines_with_an_agent_are_probed)
{
	static const struct {
		const char *type, *address, *boot_id, *feature;
		int port;
		const char *want;
	} cases[] = {
		{ "InternalIP", "10.0.0.1", "b", "TripodAgent", 10250, "10.0.0.1:10250" },
		{ "InternalIP", "fd00::1", "b", "TripodAgent", 10251, "[fd00::1]:10251" },
		{ "ExternalIP", "10.0.0.1", "b", "TripodAgent", 10250, "" },
		{ "InternalIP", "10.0.0.1", "b", "TripodAgent", 0, "" },
		{ "InternalIP", "10.0.0.1", "", "TripodAgent", 10250, "" },
		{ "InternalIP", "10.0.0.1", "b", "UserNamespaces", 10250, "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *got,
			*text = arena_printf(
				&a,
				"{\"status\":{\"addresses\":[{\"type\":\"%s\",\"address\":\"%s\"}],"
				"\"nodeInfo\":{\"bootID\":\"%s\"},\"declaredFeatures\":[\"%s\"],"
				"\"daemonEndpoints\":{\"kubeletEndpoint\":{\"Port\":%d}}}}",
				cases[i].type, cases[i].address, cases[i].boot_id, cases[i].feature,
				cases[i].port);
		struct value node;

		CHECK_OK(json_parse(&a, BYTES_STR(text), &node));
		json_numbers(&node);
		got = verdict_address(&a, &node);
		CHECK_STR(got == NULL ? "" : got, cases[i].want);
	}
}

TEST(verdict, the_next_leader_reads_the_conclusion_from_the_node)
{
	static const struct {
		enum liveness_state state;
		const char *address, *reason, *message;
	} rows[] = {
		{ LIVENESS_AWAITED, "x:1", "Awaited", "are not replaced yet" },
		{ LIVENESS_SILENT, "x:1", "NotAnswering", "at x:1 does not answer" },
		{ LIVENESS_LOST, "", "MachineLost", "the tunnel has not answered" },
	};
	scoped_arena a = { 0 };
	char *observers[] = { arena_strdup(&a, "b"), arena_strdup(&a, "c"), NULL };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct verdict v = { verdict_of_state(rows[i].state), "a", observers,
					   rows[i].address };
		const char *message = verdict_message(&a, &v);
		scoped_buf patch = { 0 };
		const struct value *node;

		verdict_patch(&v, 7, 60, &patch);
		node = table_parse(&a, arena_text(&a, buf_bytes(&patch)));
		CHECK_INT(verdict_of_node(node), rows[i].state);
		CHECK(strstr(message, rows[i].message) != NULL &&
		      strstr(message, "by master a, b, c)") != NULL);
		CHECK_VALUE(
			value_path(node, "status.conditions"),
			arena_printf(
				&a,
				"[{type: Unreachable, status: 'True', reason: %s, message: '%s', "
				"lastHeartbeatTime: '1970-01-01T00:01:00Z', "
				"lastTransitionTime: '1970-01-01T00:01:00Z'}]",
				rows[i].reason, message));
	}
}

TEST(verdict, without_a_conclusion_the_condition_is_deleted)
{
	const struct verdict v = { verdict_of_state(LIVENESS_SUSPECT), "a" };
	scoped_buf patch = { 0 };
	scoped_arena a = { 0 };

	verdict_patch(&v, 7, 60, &patch);
	CHECK_VALUE(table_parse(&a, arena_text(&a, buf_bytes(&patch))),
		    "{metadata: {resourceVersion: '7'}, "
		    "status: {conditions: [{type: Unreachable, $patch: delete}]}}");
	CHECK_STR(verdict_reason(&v), "AnsweringAgain");
	CHECK_INT(verdict_of_node(YAML(&a, "{}")), LIVENESS_ANSWERING);
}

TEST(verdict, a_proof_holds_for_one_address)
{
	scoped_buf set = { 0 }, removed = { 0 };
	scoped_arena a = { 0 };
	const struct value *node;

	verdict_proof_patch("10.0.0.1:10250", &set);
	node = table_parse(&a, arena_text(&a, buf_bytes(&set)));
	CHECK(verdict_has_proof(node, "10.0.0.1:10250"));
	CHECK(!verdict_has_proof(node, "10.0.0.2:10250"));
	CHECK(!verdict_has_proof(YAML(&a, "{}"), ""));
	verdict_proof_patch(NULL, &removed);
	CHECK_VALUE(table_parse(&a, arena_text(&a, buf_bytes(&removed))),
		    "{metadata: {annotations: {tripod.io/answers-probes-at: null}}}");
}
