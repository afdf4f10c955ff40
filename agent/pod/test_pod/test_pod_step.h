/* SPDX-License-Identifier: Apache-2.0 */
/* What the test pod tries on a node, and what its state means. Pure. */
#ifndef AGENT_POD_TEST_POD_TEST_POD_STEP_H
#define AGENT_POD_TEST_POD_TEST_POD_STEP_H

#include "agent/pod/record.h"
#include "api/machinery/tripod/test_pod.h"

struct test_pod_node {
	bool has_cri, has_other_cni, has_other_proxy;
	bool is_network_ready;
	const char *domain; /* Of the cluster DNS; NULL: the node has none. */
};
struct test_pod_plan {
	bool uses_host_network;
	bool ends_with_sandbox;
	const char *host;    /* To which the container connects; NULL = none. */
	const char *success; /* The text of a run that passes. */
};
struct test_pod_plan test_pod_plan(struct arena *a, const struct test_pod_node *node);
/* As in the file of a static pod. */
const char *test_pod_manifest(struct arena *a, const struct test_pod_plan *plan);

struct test_pod_facts {
	const struct pod_record *record; /* NULL: the pod of an earlier run is still there. */
	const char *sandbox_error;       /* The last one; NULL = none. */
	uint64_t elapsed_ms;
};
struct test_pod_report {
	const char *outcome, *text;
	const struct cause *cause; /* NULL: it has passed, or the cause is not known. */
};
/* The result does not borrow from the facts. */
struct test_pod_report test_pod_step(struct arena *a, const struct test_pod_plan *plan,
				     const struct test_pod_facts *facts);

#endif
