/* SPDX-License-Identifier: Apache-2.0 */
/* Masters judge what any user may store, so the cost must not be the product of two sizes. */
#include "health/judge.h"
#include "health/process/coverage.h"
#include "health/process/steps.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define MANY       1000
#define LONG_BYTES 30000
#define USED_MAX   ((size_t)8 << 20)

#define X META(OLD)

/* "<text>" stands for MANY times that text, and '~' for a long word. */
static struct value expand_facts(struct arena *a, const char *pattern)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "nowMs: 3600000, status: {hasLeader: true}, ");
	for (const char *at = pattern; *at != '\0'; at++) {
		if (*at == '<') {
			const size_t len = strcspn(at, ">");

			for (size_t i = 0; i < MANY; i++)
				buf_add(&text, at + 1, len - 1);
			at += len;
		} else if (*at == '~') {
			for (size_t i = 0; i < LONG_BYTES; i++)
				buf_add_byte(&text, 'z');
		} else {
			buf_add_byte(&text, (uint8_t)*at);
		}
	}
	return health_case_parse(a, arena_text(a, buf_bytes(&text)));
}

TEST(health, needs_little_memory_for_large_objects)
{
	static const char *const cases[][2] = {
		{ "peers and namespaces",
		  "objects: {pods: [], namespaces: [<{metadata: {name: t}},>], networkpolicies: "
		  "[{" X "spec: {policyTypes: [Egress], egress: [{to: [<{namespaceSelector: {}, "
		  "podSelector: {matchLabels: {a: b}}},>]}]}}]}" },
		{ "volumes and a variable",
		  "objects: {persistentvolumes: [{metadata: {name: d}}], persistentvolumeclaims: "
		  "[{" X "spec: {volumeName: d}}], pods: [{" X "status: {phase: Running}, spec: "
		  "{containers: [{env: [{name: PGDATA, value: /~}], volumeMounts: [{name: v}]}], "
		  "volumes: [<{name: v, persistentVolumeClaim: {claimName: x}},>]}}]}" },
		{ "subjects and the name of a role",
		  "objects: {pods: [{" X
		  "spec: {serviceAccountName: a}}], clusterrolebindings: [], "
		  "roles: [], rolebindings: [{" X "roleRef: {kind: Role, name: r~}, "
		  "subjects: [<{kind: ServiceAccount, name: a},>]}]}" },
		{ "pull secrets and their hosts",
		  "secrets: {s/a: {type: docker, registries: [r~]}}, objects: {pods: [{" X
		  "spec: {nodeName: a, imagePullSecrets: [<{name: a},>]}, status: "
		  "{containerStatuses: [{image: r.test/a, state: {waiting: {reason: ErrImagePull, "
		  "message: unauthorized}}}]}}]}" },
		{ "hosts and the names of a certificate",
		  "secrets: {s/a: {hasKey: true, certificate: {names: "
		  "[<'DNS:www.one.example',>]}}}, objects: {ingresses: [{" X
		  "spec: {tls: [{secretName: a, hosts: [<two.example,>]}]}}]}" },
		{ "failed Jobs of one CronJob",
		  "objects: {jobs: [<{metadata: {name: x, creationTimestamp: " OLD
		  ", ownerReferences: [{kind: CronJob, uid: c, controller: true}]}, " IS(
			  "Failed", "True") "},>]}" },
		{ "pods and their log",
		  "logs: {s/x: a~}, objects: {pods: [<{" X "spec: {nodeName: a}, status: {phase: "
		  "Running, conditions: [{type: Ready, status: 'False'}]}},>]}" },
		{ "pods and policies",
		  "objects: {networkpolicies: [<{" X
		  "spec: {policyTypes: [Egress]}},>], pods: [<{" X
		  "spec: {nodeName: a}, status: {phase: Running, conditions: [{type: Ready, "
		  "status: 'False', lastTransitionTime: " OLD "}]}},>]}" },
	};
	scoped_buf wrong = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena input = { 0 }, a = { 0 };
		const struct value facts = expand_facts(&input, cases[i][1]);

		(void)health_judge(&a, &facts);
		if (a.used > USED_MAX)
			buf_printf(&wrong, "%s: %zu MiB; ", cases[i][0], a.used >> 20);
	}
	buf_add_byte(&wrong, '\0');
	CHECK_STR((const char *)wrong.data, "");
}

TEST(health, reads_the_annotations_of_an_ingress_not_for_each_path)
{
	scoped_arena a = { 0 };
	const struct value facts = expand_facts(
		&a, "objects: {ingresses: [{metadata: {namespace: s, name: i, annotations: "
		    "{nginx.ingress.kubernetes.io/app-root: /~}, creationTimestamp: " OLD "}, "
		    "spec: {ingressClassName: tripod, rules: [{http: {paths: [<{backend: {service: "
		    "{name: x, port: {number: 80}}}},>]}}]}}], services: [{" X
		    "spec: {ports: [{port: 80}]}}]}, machines: [{name: a, probes: [{type: "
		    "protocol, target: 's/x:80', result: plain}]}]");
	WORK(judgement, "test", NULL, NULL, NULL);

	(void)health_judge(&a, &facts);
	CHECK(work_thread.allocated < USED_MAX);
}

TEST(health, skips_only_what_is_set_aside)
{
	static const char *const cases[][2] = {
		{ "jobs s/x: {}", "warning crash s/x; warning workload s/y" },
		{ "jobs s/y: {}", "warning crash s/y; warning workload s/x" },
		{ "pods s/y: {}", "warning crash s/y; warning workload s/x, s/y" },
	};
	scoped_arena a = { 0 };
	struct value facts = expand_facts(
		&a,
		"objects: {jobs: [{" X IS(
			"Failed",
			"True") "}, {metadata: {namespace: s, name: 'y', creationTimestamp: " OLD
				"}, " IS("Failed", "True") "}]}");

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		value_set(&a, &facts, "unjudged", health_case_parse(&a, cases[i][0]));
		CHECK_STR(health_case_summarize(&a, facts, NULL), cases[i][1]);
		CHECK(work_thread.current == NULL);
	}
}

TEST(health, concludes_nothing_from_a_namespace_that_is_set_aside)
{
	scoped_arena a = { 0 };
	struct value facts = expand_facts(
		&a, "objects: {pods: [], endpointslices: [], services: [{" X
		    "spec: {type: ExternalName, externalName: db.t.svc.cluster.local}}]}");

	CHECK_STR(health_case_summarize(&a, facts, NULL), "warning Service s/x");
	value_set(&a, &facts, "unjudged", health_case_parse(&a, "t: {}"));
	CHECK_STR(health_case_summarize(&a, facts, NULL), "warning crash t/*");
}

TEST(health, keeps_searches_for_each_namespace)
{
	scoped_arena a = { 0 };
	struct judge_effort effort = { BYTES_STR("s"), .searches.shares = value_object() };
	const struct judge j = { &a, .effort = &effort };

	while (judge_may_search(&j))
		;
	effort.ns = BYTES_STR("t");
	CHECK(judge_may_search(&j));
}

TEST(health, keeps_a_place_for_the_findings_of_each_namespace)
{
	static const struct {
		const char *instance;
		bool has_place;
	} cases[] = { { "s/a", true },  { "s/b", true }, { "s/c", false }, { "t/a", true },
		      { "t/b", false }, { "u/a", true }, { "v/a", false } };
	struct finding_places places = { 2 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_INT(finding_take_place(&a, &places,
					     &(struct finding){ .instance = cases[i].instance }),
			  cases[i].has_place);
}

TEST(health, leaves_out_only_the_largest_namespaces)
{
	static const char *const objects[][2] = { { "a/x", "1234" },
						  { "b/x", "12" },
						  { "a/y", "12" },
						  { "c/x", "12345" },
						  { "node", "123456789" } };
	static const size_t left_out[][2] = { { 13, 0 }, { 12, 1 }, { 7, 1 }, { 6, 2 } };

	for (size_t i = 0; i < ARRAY_SIZE(left_out); i++) {
		scoped_arena a = { 0 };
		struct judgement j = { &a, value_object() };

		for (size_t k = 0; k < ARRAY_SIZE(objects); k++)
			judgement_add(&j, (struct judgement_input){ FRAME_JSON, 0,
								    BYTES_STR(objects[k][0]),
								    BYTES_STR(objects[k][1]) });
		judgement_limit_input(&j, left_out[i][0]);
		CHECK_INT(j.unjudged.len, left_out[i][1]);
		CHECK_INT(unjudged_has_namespace(&j.unjudged, BYTES_STR("a")), left_out[i][1] > 0);
		CHECK(!unjudged_has_namespace(&j.unjudged, BYTES_STR("b")));
	}
}

TEST(health, takes_no_malformed_result_for_a_healthy_one)
{
	static const char *const cases[] = { "r: null", "r: {}", "r: [[]]",
					     "r: [[-1, 1, false, [], a, a, a, a, a, a, a, a, a]]",
					     "r: [[1, 4, false, [], a, a, a, a, a, a, a, a, a]]" };
	scoped_arena a = { 0 };
	struct findings found;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct value parsed = health_case_parse(&a, cases[i]);

		CHECK(!judgement_read_findings(&a, value_get(&parsed, "r"), &found));
	}
}

TEST(health, says_when_policies_are_too_large_to_compare)
{
	scoped_arena a = { 0 };
	const struct value facts = expand_facts(
		&a, "objects: {pods: [], namespaces: [], cronjobs: [<{" X "},{" X
		    "},>], networkpolicies: [{" X
		    "spec: {policyTypes: [Egress], egress: [{to: [<{podSelector: {matchLabels: "
		    "{a: b, c: d, e: f}}},>]}]}}]}");

	CHECK_STR(health_case_summarize(&a, facts, NULL), "skipped API selectors");
}

TEST(health, sees_the_mounts_of_all_containers)
{
	scoped_arena a = { 0 };
	const struct value facts = expand_facts(
		&a,
		"objects: {persistentvolumes: [{metadata: {name: d}}], persistentvolumeclaims: [{" X
		"spec: {volumeName: d}}], pods: [{" X "status: {phase: Running}, spec: "
		"{nodeName: a, containers: [<{name: c},> {volumeMounts: [{name: v}]}], "
		"volumes: [{name: v, persistentVolumeClaim: {claimName: x}}]}}]}");

	CHECK_STR(health_case_summarize(&a, facts, NULL), "");
}

TEST(health, shows_no_password_of_a_text_that_it_cuts)
{
	scoped_arena a = { 0 };
	struct value facts = expand_facts(
		&a, "logs: {s/x: 'unauthorized sql://u:~@db'}, objects: {pods: [{" X
		    "spec: {nodeName: a}, status: {phase: Running, conditions: [{type: Ready, "
		    "status: 'False', lastTransitionTime: " OLD "}]}}]}, custom: {" X
		    "status: {conditions: [{type: Ready, status: 'False', message: 'at "
		    "https://~@git'}]}}");
	const struct value trouble = health_describe_trouble(&a, value_get(&facts, "custom"));
	struct findings found;

	value_append(&a, value_need_list(&a, &facts, "troubled"), trouble);
	found = health_judge(&a, &facts);
	CHECK_INT(found.count, 2);
	for (size_t i = 0; i < found.count; i++)
		CHECK(strstr(found.items[i].detail, "zz") == NULL);
}
