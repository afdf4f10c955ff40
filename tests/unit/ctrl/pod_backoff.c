/* SPDX-License-Identifier: Apache-2.0 */
/* Workloads whose Pods a node refuses. */
#include "api/machinery/tripod/node_unreachable.h"
#include "tests/unit/ctrl/objects.h"
#include "tests/unit/ctrl/world.h"

#define REFUSED     "'phase':'Failed','reason':'NodePorts'"
#define REPLICA_SET WORKLOAD("ReplicaSet", "w", "'replicas':1,")
#define STATEFUL    WORKLOAD("StatefulSet", "w", "'replicas':1,")
#define TICK_MS     250

/* A node that gives each new Pod the same status. */
struct node {
	struct world *world;
	const char *name, *status;
	int pods;
};

static void take_pod(void *data, const char *ns, const char *name)
{
	struct node *n = data;

	if (world_field(n->world, "pods", ns, name, "spec.nodeName")[0] != '\0')
		return;
	n->pods++;
	world_change(n->world, "pods", name,
		     arena_printf(&n->world->arena, "{'spec':{'nodeName':'%s'},'status':{%s}}",
				  n->name, n->status));
}

/* Returns the number of Pods that the node has got. */
static int run_node(struct world *w, const char *name, const char *status, int for_ms)
{
	struct node n = { w, name, status };

	for (int ms = 0; ms < for_ms; ms += TICK_MS) {
		world_run(w, TICK_MS / 2);
		fake_client_each(&w->client, "pods", take_pod, &n);
		world_run(w, TICK_MS / 2);
	}
	return n.pods;
}

static int refuse_for(struct world *w, int ms)
{
	return run_node(w, "x", REFUSED, ms);
}

static void start(struct world *w, const char *workload)
{
	world_init(w);
	w->periods.node_grace_ms = 3600 * 1000;
	world_open_manager(w, 0);
	world_lead(w, 0);
	fake_client_put(&w->client, NODE("x"));
	world_put(w, "%s", workload);
}

static void lose_machine(struct world *w, const char *name)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s'},'status':{"
		  "'conditions':[{'type':'Ready','status':'True'},{'type':'" NODE_UNREACHABLE "',"
		  "'status':'True','reason':'" NODE_MACHINE_LOST "',"
		  "'lastTransitionTime':'2026-01-01T00:00:20Z'}]}}",
		  name);
}

TEST(pod_backoff, doubles_for_all_workloads)
{
	static const char *const workloads[] = {
		REPLICA_SET,
		STATEFUL,
		WORKLOAD("DaemonSet", "w", ""),
		"{'apiVersion':'v1','kind':'ReplicationController','metadata':{'name':'w',"
		"'namespace':'n'},'spec':{'selector':{'a':'b'}," TEMPLATE("'a':'b'", "i") "}}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(workloads); i++) {
		const bool is_daemon = strstr(workloads[i], "DaemonSet") != NULL;
		struct world w;

		start(&w, workloads[i]);
		CHECK_INT(refuse_for(&w, 500), 2);
		CHECK_INT(refuse_for(&w, 70 * 1000), 6); /* After 1, 3, 7, 15, 31 and 63 s. */
		CHECK_INT(refuse_for(&w, 240 * 1000), is_daemon ? 2 : 4);
		CHECK(fake_client_count(&w.client, "pods") <= 4);
		world_deinit(&w);
	}
}

TEST(pod_backoff, replicas_are_replaced_together_and_few_refused_ones_stay)
{
	struct world w;

	start(&w, WORKLOAD("ReplicaSet", "w", "'replicas':5,"));
	refuse_for(&w, 20 * 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 5 + 3);
	CHECK_INT(run_node(&w, "x", "'phase':'Running'", 12 * 1000), 5);
	CHECK_INT(fake_client_count(&w.client, "pods"), 5 + 3);
	world_deinit(&w);
}

TEST(pod_backoff, pods_that_have_run_are_replaced_at_once_and_kept)
{
	static const char *const statuses[] = {
		"'phase':'Failed'",
		"'phase':'Failed','reason':'Evicted','podIP':'10.0.0.1'",
		"'phase':'Failed','reason':'Evicted','containerStatuses':[{'containerID':'c'}]",
		"'phase':'Failed','reason':'Evicted','initContainerStatuses':[{'containerID':'c'}]",
	};

	for (size_t i = 0; i < ARRAY_SIZE(statuses); i++) {
		struct world w;

		start(&w, REPLICA_SET);
		CHECK_INT(run_node(&w, "x", statuses[i], 8 * TICK_MS), 8);
		CHECK_INT(fake_client_count(&w.client, "pods"), 9);
		world_deinit(&w);
	}
}

TEST(pod_backoff, ends_with_a_change_of_the_spec)
{
	struct world w;

	start(&w, REPLICA_SET);
	refuse_for(&w, 20 * 1000);
	world_change(&w, "replicasets.apps", "w", "{'spec':{'minReadySeconds':1}}");
	CHECK_INT(refuse_for(&w, TICK_MS), 1);
	world_deinit(&w);
}

TEST(pod_backoff, does_not_delay_the_successor_of_a_lost_pod)
{
	struct world w;

	start(&w, REPLICA_SET);
	fake_client_put(&w.client, NODE("y"));
	run_node(&w, "y", "'phase':'Running'", TICK_MS);
	world_change(&w, "replicasets.apps", "w", "{'spec':{'replicas':2}}");
	refuse_for(&w, 20 * 1000);
	CHECK_INT(refuse_for(&w, TICK_MS), 0);
	lose_machine(&w, "y");
	CHECK_INT(refuse_for(&w, TICK_MS), 1);
	world_deinit(&w);
}

TEST(pod_backoff, ends_when_the_refusing_node_is_lost)
{
	static const char *const workloads[] = { REPLICA_SET, STATEFUL };

	for (size_t i = 0; i < ARRAY_SIZE(workloads); i++) {
		struct world w;

		start(&w, workloads[i]);
		fake_client_put(&w.client, NODE("y"));
		refuse_for(&w, 20 * 1000);
		lose_machine(&w, "x");
		CHECK_INT(run_node(&w, "y", "'phase':'Running'", TICK_MS), 1);
		world_deinit(&w);
	}
}

TEST(pod_backoff, a_job_keeps_its_specified_delays)
{
	struct world w;

	start(&w, "{'apiVersion':'batch/v1','kind':'Job','metadata':{'name':'w','namespace':'n'},"
		  "'spec':{'backoffLimit':6," SELECTOR "," TEMPLATE("'a':'b'", "i") "}}");
	CHECK_INT(refuse_for(&w, 60 * 1000), 3); /* After 0, 10 and 30 s. */
	world_deinit(&w);
}
