/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: plans and judges a run of the test pod.
 *
 * A run leaves out what Tripod does not provide on the node, and its report says so. The outcome
 * NotStarted fails `init` and `join`, so slowness and faults of the test's own image never give it.
 */
#include "agent/pod/test_pod/test_pod_step.h"

#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"

#define RETRIES_MS  5000 /* The pod's worker repeats a failed operation meanwhile. */
#define ERROR_BYTES 1000

struct test_pod_plan test_pod_plan(struct arena *a, const struct test_pod_node *node)
{
	/* Other CNI plugins may need a Pod object, and a CRI runtime has no built-in images. */
	struct test_pod_plan plan = {
		.uses_host_network = node->has_other_cni || !node->is_network_ready,
		.ends_with_sandbox = node->has_cri,
	};

	if (node->has_cri) {
		plan.success = "the CRI runtime started a sandbox; DNS and Services were not tried";
	} else if (node->has_other_cni) {
		plan.success = "a container ran; the network of other CNI plugins was not tried";
	} else if (!node->is_network_ready) {
		plan.success = "a container ran; the pod network is not ready, and was not tried";
	} else if (node->has_other_proxy) {
		plan.success = "a container ran; the external service proxy was not tried";
	} else if (node->domain == NULL) {
		plan.host = "$(KUBERNETES_SERVICE_HOST)";
		plan.success = "a container reached a Service; the node has no cluster DNS";
	} else {
		const struct bytes domain = bytes_trim(BYTES_STR(node->domain), ".");

		/* With the final dot, no query leaves the cluster. */
		plan.host = arena_printf(a, "kubernetes.default.svc.%.*s.", BYTES_ARGS(domain));
		plan.success = "a container resolved a name and reached a Service";
	}
	return plan;
}

/* Seccomp, AppArmor and SELinux are the node's defaults, as for most pods. */
const char *test_pod_manifest(struct arena *a, const struct test_pod_plan *plan)
{
	struct value args = value_list();

	if (plan->host != NULL)
		value_append(a, &args, value_str(plan->host));
	return arena_printf(a,
			    "apiVersion: v1\n"
			    "kind: Pod\n"
			    "metadata: {name: test}\n"
			    "spec:\n"
			    "  hostNetwork: %s\n"
			    "  restartPolicy: Never\n"
			    "  terminationGracePeriodSeconds: 0\n"
			    "  dnsConfig: {options: [{name: timeout, value: '2'}]}\n"
			    "  containers:\n"
			    "  - name: test\n"
			    "    image: " TEST_POD_IMAGE "\n"
			    "    imagePullPolicy: %s\n"
			    "    args: %s\n"
			    "    terminationMessagePolicy: FallbackToLogsOnError\n"
			    "    securityContext: {capabilities: {drop: [ALL]}}\n",
			    plan->uses_host_network ? "true" : "false",
			    plan->ends_with_sandbox ? "Never" : "IfNotPresent",
			    arena_json_text(a, &args));
}

static const char *add_error(struct arena *a, const char *text, const char *error)
{
	const struct bytes trimmed = bytes_trim(BYTES_STR(error ?: ""), " \n");

	if (trimmed.len == 0)
		return text;
	return arena_printf(a, "%s: %.*s", text, (int)min(trimmed.len, ERROR_BYTES), trimmed.data);
}

static struct test_pod_report wait_for(struct arena *a, const struct test_pod_facts *facts,
				       const char *what)
{
	return (struct test_pod_report){
		facts->elapsed_ms < TEST_POD_LIMIT_MS ? TEST_POD_RUNNING : TEST_POD_FAILED,
		arena_printf(a, "still waits for %s after %llu s", what,
			     (unsigned long long)(facts->elapsed_ms / 1000)),
		CAUSE(RuntimeSlow)
	};
}

static struct test_pod_report report_refusal(struct arena *a, const char *error)
{
	return (struct test_pod_report){ TEST_POD_NOT_STARTED,
					 add_error(a, "a container cannot start", error),
					 CAUSE(RuntimeFailed) };
}

static struct test_pod_report judge_sandbox(struct arena *a, const struct test_pod_plan *plan,
					    const struct test_pod_facts *facts)
{
	if (facts->sandbox_error == NULL || facts->elapsed_ms < RETRIES_MS)
		return wait_for(a, facts, "its sandbox");
	/* A CRI runtime pulls an image for it, which an administrator may import later. */
	return (struct test_pod_report){
		plan->ends_with_sandbox ? TEST_POD_FAILED : TEST_POD_NOT_STARTED,
		add_error(a, "a pod cannot get its sandbox", facts->sandbox_error),
		CAUSE(SandboxRefused)
	};
}

static struct test_pod_report judge_exit(struct arena *a, const struct test_pod_plan *plan,
					 const struct container_end *end)
{
	if (end->exit_code == 0)
		return (struct test_pod_report){ TEST_POD_PASSED, plan->success };
	if (strcmp(end->reason ?: "", "StartError") == 0)
		return report_refusal(a, end->message);
	if (end->exit_code == TEST_POD_EXIT_NO_SERVICE)
		return (struct test_pod_report){
			TEST_POD_NO_SERVICE,
			add_error(a, "a container does not reach the Service kubernetes",
				  end->message),
			CAUSE(ServicesUnreachable)
		};
	return (struct test_pod_report){
		TEST_POD_FAILED,
		add_error(a, arena_printf(a, "a container ended with status %d", end->exit_code),
			  end->message),
		CAUSE(RuntimeFailed)
	};
}

struct test_pod_report test_pod_step(struct arena *a, const struct test_pod_plan *plan,
				     const struct test_pod_facts *facts)
{
	const struct pod_record *r = facts->record;
	const struct pod_container *c;

	if (r == NULL)
		return wait_for(a, facts, "the removal of the previous test pod");
	ASSERT(r->count == 1);
	c = &r->containers[0];
	if (r->fail_reason != NULL)
		return (struct test_pod_report){ TEST_POD_FAILED, add_error(a, "the agent ended it",
									    r->fail_message) };
	if (c->phase == CONTAINER_EXITED)
		return judge_exit(a, plan, &c->end);
	if (r->sandbox != SANDBOX_READY)
		return judge_sandbox(a, plan, facts);
	if (plan->ends_with_sandbox)
		return (struct test_pod_report){ TEST_POD_PASSED, plan->success };
	if (c->pull_failed_ms != 0)
		return (struct test_pod_report){ TEST_POD_FAILED,
						 add_error(a, "its image cannot be built",
							   c->waiting_message),
						 CAUSE(BuiltinImageFailed) };
	if (c->phase == CONTAINER_NONE && c->waiting_message != NULL &&
	    facts->elapsed_ms >= RETRIES_MS)
		return report_refusal(a, c->waiting_message);
	return wait_for(a, facts, c->phase == CONTAINER_PULLING ? "its image" : "its container");
}
