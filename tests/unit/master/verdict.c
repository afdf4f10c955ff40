/* SPDX-License-Identifier: Apache-2.0 */
/* master/failover/verdict.c: which Nodes are probed, and where. */
#include "master/failover/verdict.h"

#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

TEST(verdict, only_machines_with_an_agent_are_probed)
{
	static const struct {
		const char *type, *address, *boot_id, *runtime;
		int port;
		const char *want;
	} cases[] = {
		{ "InternalIP", "10.0.0.1", "b", "runc://1", 10250, "10.0.0.1:10250" },
		{ "InternalIP", "fd00::1", "b", "crun://1", 10251, "[fd00::1]:10251" },
		{ "ExternalIP", "10.0.0.1", "b", "runc://1", 10250, "" },
		{ "InternalIP", "10.0.0.1", "b", "hollow://1", 0, "" },
		{ "InternalIP", "10.0.0.1", "", "", 10250, "" },
		{ "InternalIP", "10.0.0.1", "b", "containerd://2", 10250, "" },
	};
	scoped_arena a = { 0 };

	arena_init(&a, 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *got,
			*text = arena_printf(
				&a,
				"{\"status\":{\"addresses\":[{\"type\":\"%s\",\"address\":\"%s\"}],"
				"\"nodeInfo\":{\"bootID\":\"%s\",\"containerRuntimeVersion\":\"%"
				"s\"},"
				"\"daemonEndpoints\":{\"kubeletEndpoint\":{\"Port\":%d}}}}",
				cases[i].type, cases[i].address, cases[i].boot_id, cases[i].runtime,
				cases[i].port);
		struct value node;

		CHECK_OK(json_parse(&a, BYTES_STR(text), &node));
		json_numbers(&node);
		got = verdict_address(&a, &node);
		CHECK_STR(got == NULL ? "" : got, cases[i].want);
	}
}

TEST(verdict, an_agent_with_containerd_is_not_taken_for_a_kubelet)
{
	static const char text[] =
		"{\"status\":{\"declaredFeatures\":[\"TripodFencing\"],"
		"\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"10.0.0.1\"}],"
		"\"nodeInfo\":{\"bootID\":\"b\",\"containerRuntimeVersion\":\"containerd://2\"},"
		"\"daemonEndpoints\":{\"kubeletEndpoint\":{\"Port\":10250}}}}";
	scoped_arena a = { 0 };
	struct value node;

	CHECK_OK(json_parse(&a, BYTES_STR(text), &node));
	json_numbers(&node);
	CHECK(verdict_address(&a, &node) != NULL);
}
