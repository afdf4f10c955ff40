/* SPDX-License-Identifier: Apache-2.0 */
/* The pod network of the nodes a and b, which have no probe pod. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "health/network/pod_paths.h"
#include "tests/lib/test.h"

#define POD(address)                                                                               \
	"{nodeName: b, conditions: {ready: true}, targetRef: {kind: Pod}, addresses: [" address    \
	"]},"
#define PROBE(address, result) "{target: pods of b, address: " address ", result: " result "},"

static struct value parse_facts(struct arena *a, const char *yaml)
{
	struct value facts;

	CHECK_OK(yaml_parse(a, BYTES_STR(yaml), &facts));
	json_numbers(&facts);
	return facts;
}

TEST(pod_paths, a_few_ready_pods_without_policies_are_probed)
{
	static const struct {
		const char *probe_pod, *ns, *protocol, *endpoints;
		size_t count;
	} cases[] = {
		{ "", "open", "TCP", POD("p") POD("p"), 1 },
		{ "", "open", "TCP", POD("p") POD("q") POD("r") POD("s"), 3 },
		{ "addresses: [x]", "open", "TCP", POD("p"), 0 },
		{ "", "guarded", "TCP", POD("p"), 0 },
		{ "", "spared", "TCP", POD("p"), 0 },
		{ "", "open", "UDP", POD("p"), 0 },
		{ "", "open", "TCP", POD("host"), 0 },
		{ "", "open", "TCP", "{nodeName: b, targetRef: {kind: Pod}, addresses: [p]}", 0 },
		{ "", "open", "TCP", "{nodeName: b, conditions: {ready: true}, addresses: [p]}",
		  0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *yaml = arena_printf(
			&a,
			"machines: [{name: a, ready: true}, {name: b, ready: true, pod: {%s}}]\n"
			"probedNamespaces: {open: true, guarded: true}\n"
			"objects:\n"
			" nodes: [{metadata: {name: b}, status: {addresses: [{address: host}]}}]\n"
			" networkpolicies: [{metadata: {namespace: guarded}}]\n"
			" endpointslices:\n"
			" - metadata: {namespace: %s}\n"
			"   ports: [{protocol: %s, port: 80}]\n"
			"   endpoints: [%s]\n",
			cases[i].probe_pod, cases[i].ns, cases[i].protocol, cases[i].endpoints);
		const struct value facts = parse_facts(&a, yaml);
		struct value plans = parse_facts(&a, "[[], []]");

		pod_paths_plan(&a, &facts, &plans);
		CHECK_INT(value_count(value_at(&plans, 0)), cases[i].count);
		CHECK_INT(value_count(value_at(&plans, 1)), cases[i].count);
	}
}

TEST(pod_paths, a_node_is_cut_off_if_its_pods_answer_only_there)
{
	static const struct {
		const char *from_a, *from_b;
		size_t findings;
	} cases[] = {
		{ PROBE("p", "ok"), PROBE("p", "ok"), 0 },
		{ PROBE("p", "timeout") PROBE("q", "unreachable"),
		  PROBE("p", "ok") PROBE("q", "ok"), 1 },
		{ PROBE("p", "timeout") PROBE("q", "ok"), PROBE("p", "ok") PROBE("q", "ok"), 0 },
		{ PROBE("p", "timeout"), PROBE("p", "refused"), 0 },
		{ PROBE("p", "foreign"), PROBE("p", "ok"), 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *yaml = arena_printf(
			&a, "machines: [{name: a, probes: [%s]}, {name: b, probes: [%s]}]",
			cases[i].from_a, cases[i].from_b);
		const struct value facts = parse_facts(&a, yaml);
		struct judge j = { &a, &facts, .blamed = value_object(),
				   .effort = ARENA_NEW(&a, struct judge_effort) };

		pod_paths_judge(&j);
		CHECK_INT(j.found.count, cases[i].findings);
		for (size_t n = 0; n < j.found.count; n++) {
			const struct finding *f = &j.found.items[n];

			CHECK_STR(f->text, "the machine does not reach the pods on b");
			CHECK(finding_stops_rollout(f) && finding_concerns(f, "a") &&
			      finding_concerns(f, "b"));
		}
	}
}
