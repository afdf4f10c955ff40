/* SPDX-License-Identifier: Apache-2.0 */
/* What the test pod tries on which node, and which outcome each of its states has. */
#include "agent/pod/test_pod/test_pod_step.h"

#include "agent/pod/static/static_pods.h"
#include "api/machinery/codec/codec.h"
#include "tests/lib/test.h"

#define READY .is_network_ready = true

TEST(test_pod_step, tries_only_what_tripod_provides)
{
	static const struct {
		struct test_pod_node node;
		const char *host;
		bool uses_host_network;
	} cases[] = {
		{ { READY, .domain = "a.b" }, "kubernetes.default.svc.a.b." },
		{ { READY, .domain = "a.b." }, "kubernetes.default.svc.a.b." },
		{ { READY }, "$(KUBERNETES_SERVICE_HOST)" },
		{ { READY, .has_other_proxy = true }, "" },
		{ { READY, .has_cri = true }, "" },
		{ { READY, .has_other_cni = true }, "", true },
		{ { .domain = "a.b" }, "", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct test_pod_plan plan = test_pod_plan(&a, &cases[i].node);
		const struct value *c;
		struct bytes stored;
		struct value pod;
		struct type type;

		CHECK_OK(static_pod_read(&a, BYTES_STR(test_pod_manifest(&a, &plan)), "", "n",
					 &stored));
		CHECK_OK(codec_storage_read(&a, stored, &type, &pod));
		c = value_at(value_path(&pod, "spec.containers"), 0);
		CHECK_STR(value_cstr(&a, value_at(value_get(c, "args"), 0)), cases[i].host);
		CHECK_INT(value_true(value_path(&pod, "spec.hostNetwork")),
			  cases[i].uses_host_network);
		CHECK_INT(value_is(value_get(c, "imagePullPolicy"), "Never"),
			  cases[i].node.has_cri);
		CHECK_INT(strstr(plan.success, "not tried") != NULL, cases[i].host[0] == '\0');
	}
}

static char cause[] = "cause\n", start_error[] = "StartError";
#define EXITED(...)                                                                                \
	{                                                                                          \
		.phase = CONTAINER_EXITED, .end = { true, __VA_ARGS__ }                            \
	}

TEST(test_pod_step, only_a_refusal_means_that_no_pod_starts)
{
	static const struct {
		const char *outcome, *text;
		uint64_t elapsed_s;
		struct pod_container container;
		const char *sandbox_error;
		bool has_cri;
	} cases[] = {
		{ "Passed", "resolved a name", 1, EXITED(0) },
		{ "NotStarted", "start: cause", 1, EXITED(128, start_error, cause) },
		{ "NoService", "kubernetes: cause", 1, EXITED(3, NULL, cause) },
		{ "Failed", "status 139", 1, EXITED(139) },
		{ "Running", "its image", 179, { .phase = CONTAINER_PULLING } },
		{ "Failed", "its container", 180, { .phase = CONTAINER_STARTING } },
		{ "Failed", "built: cause", 9, { .waiting_message = cause, .pull_failed_ms = 1 } },
		{ "Running", "its container", 1, { .waiting_message = cause } },
		{ "NotStarted", "start: cause", 9, { .waiting_message = cause } },
		{ "Running", "its sandbox", 1, .sandbox_error = cause },
		{ "NotStarted", "sandbox: cause", 9, .sandbox_error = cause },
		{ "Failed", "sandbox: cause", 9, .sandbox_error = cause, .has_cri = true },
		{ "Passed", "a sandbox", 9, { .waiting_message = cause }, .has_cri = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct test_pod_node node = { cases[i].has_cri, READY, .domain = "a" };
		const struct test_pod_plan plan = test_pod_plan(&a, &node);
		struct pod_container container = cases[i].container;
		const struct pod_record record = { &container, 1,
						   .sandbox = cases[i].sandbox_error != NULL
								      ? SANDBOX_NONE
								      : SANDBOX_READY };
		const struct test_pod_facts facts = { &record, cases[i].sandbox_error,
						      cases[i].elapsed_s * 1000 };
		const struct test_pod_report report = test_pod_step(&a, &plan, &facts);

		CHECK_STR(report.outcome, cases[i].outcome);
		CHECK(strstr(report.text, cases[i].text) != NULL);
		CHECK(strchr(report.text, '\n') == NULL);
	}
}
