/* SPDX-License-Identifier: Apache-2.0 */
/* What speaks against the removal of the machine "a". */
#include "master/machines/machines.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/tripod/local_volume.h"
#include "api/server/auth/removed.h"
#include "api/server/request.h"
#include "tests/lib/test.h"

static struct value parse_yaml(struct arena *a, const char *text)
{
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(text), &v));
	json_numbers(&v);
	return v;
}

TEST(machines, only_a_dead_machine_that_the_majority_can_spare_is_removed)
{
	/* The members a, b, ...: a master, a witness or a learner. Capital letters run. */
	static const struct {
		const char *members, *refusal;
		bool node_up, even_if_running;
	} cases[] = {
		{ "mMM", NULL },
		{ "mMW", NULL },
		{ "wMM", NULL },
		{ "mmMMM", NULL },
		{ "lM", NULL },
		{ "mMM", "running", true },
		{ "MMM", "running" },
		{ "MMm", "no majority" },
		{ "mmML", "no majority" },
		{ "MW", "last master" },
		{ "ML", "last master" },
		{ "MMM", NULL, true, true },
		{ "MMm", "no majority", false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		Tripod__V1__Machine m = { .member = (char *)"a",
					  .node = (char *)"a",
					  .node_up = cases[i].node_up };
		struct store_status st = { .member_count = strlen(cases[i].members) };
		scoped_err struct err *e = NULL;

		for (size_t n = 0; n < st.member_count; n++) {
			const char c = cases[i].members[n];

			st.members[n] =
				(struct store_member){ .id = n + 1,
						       .name = { (char)('a' + n) },
						       .voter = strchr("lL", c) == NULL,
						       .witness = strchr("wW", c) != NULL,
						       .reachable = strchr("MWL", c) != NULL };
		}
		m.member_up = st.members[0].reachable;
		e = machine_check_removal(&m, &st, cases[i].even_if_running);
		CHECK_INT(e != NULL, cases[i].refusal != NULL);
		CHECK(e == NULL || strstr(e->message, cases[i].refusal) != NULL);
	}
}

TEST(machines, a_copy_is_the_last_unless_a_running_node_has_a_current_one)
{
	static const struct {
		const char *own, *other_node, *other;
		bool is_last;
		int differing_bytes;
	} cases[] = {
		{ "Current", "up", "Current", false },      { "Current", "up", "Syncing", true },
		{ "Current", "up", "Stale", true },         { "Current", "down", "Current", true },
		{ "Current", "deleted", "Current", true },  { "Stale", "down", "Current", false },
		{ "Current", "up", "Current", true, 4096 },
	};
	Tripod__V1__Machine up = { .node = (char *)"up", .member = (char *)"", .node_up = true };
	Tripod__V1__Machine down = { .node = (char *)"down", .member = (char *)"" };
	Tripod__V1__Machine *list[] = { &up, &down };
	const Tripod__V1__MachineList all = { .machine = list, .n_machine = 2 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct value volume =
			parse_yaml(&a, arena_printf(&a,
						    "status: {differingBytes: %d, copies: [{node: "
						    "a, state: %s}, {node: %s, state: %s}]}",
						    cases[i].differing_bytes, cases[i].own,
						    cases[i].other_node, cases[i].other));

		CHECK_INT(machine_find_last_copy(&a, &all, "a", &volume) != NULL, cases[i].is_last);
	}
}

TEST(machines, a_volume_is_local_if_no_other_node_can_use_it)
{
	static const char *const cases[][2] = {
		{ "{matchExpressions: [{operator: In, values: [a]}]}", "shop/db" },
		{ "{matchFields: [{operator: In, values: [a]}]}", "shop/db" },
		{ "{matchExpressions: [{operator: In, values: [a, b]}]}", "" },
		{ "{matchExpressions: [{operator: NotIn, values: [a]}]}", "" },
		{ "{matchFields: [{operator: In, values: [a]}]}, {matchFields: [{operator: In, "
		  "values: [ab]}]}",
		  "" },
		{ "", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct value volume = parse_yaml(
			&a, arena_printf(&a,
					 "spec: {claimRef: {namespace: shop, name: db}, "
					 "nodeAffinity: {required: {nodeSelectorTerms: [%s]}}}",
					 cases[i][0]));

		CHECK_STR(local_volume_find_loss(&a, "a", &volume) ?: "", cases[i][1]);
	}
}

TEST(machines, certificates_of_agents_and_kubelets_are_backdated_differently)
{
	static const char *const groups[] = { "system:nodes", "tripod:agents" };
	const struct user kubelet = { .groups = groups, .group_count = 1 };
	const struct user agent = { .groups = groups, .group_count = 2 };

	CHECK_INT(removed_issue_time_s(&kubelet, 1000), 1300);
	CHECK_INT(removed_issue_time_s(&agent, 1000), 87400);
}
