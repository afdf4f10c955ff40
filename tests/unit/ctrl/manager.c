/* SPDX-License-Identifier: Apache-2.0 */
/* The manager with all controllers on virtual time: leadership, failures, and invariants. */
#include "api/machinery/tripod/object_work.h"
#include "base/cause/cause.h"
#include "tests/lib/sample.h"
#include "tests/unit/ctrl/world.h"

#define SET                                                                                        \
	"{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"metadata\":{\"name\":\"r\","        \
	"\"namespace\":\"n\"},\"spec\":{\"replicas\":7,\"selector\":{\"matchLabels\":{\"a\":"      \
	"\"b\"}},"                                                                                 \
	"\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{"        \
	"\"name\":"                                                                                \
	"\"c\",\"image\":\"i\"}]}}}}"
#define WANT 7

TEST(manager, does_nothing_until_it_leads)
{
	struct world w;

	world_init(&w);
	fake_client_put(&w.client, SET);
	world_open_manager(&w, 0);
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	CHECK(!manager_active(w.managers[0]));
	world_lead(&w, 0);
	world_run(&w, 1000);
	CHECK(manager_active(w.managers[0]));
	CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
	CHECK_STR(world_field(&w, "leases.coordination.k8s.io", "kube-system",
			      "kube-controller-manager", "spec.holderIdentity"),
		  "\"master-1\"");
	world_deinit(&w);
}

TEST(manager, slow_start_stops_after_a_failed_batch)
{
	struct world w;
	struct buf *t = &w.client.transcript;

	world_init(&w);
	fake_client_put(&w.client, SET);
	fake_client_fail(&w.client, &(struct fake_fault){ .verb = "create",
							  .resource = "pods",
							  .kind = FAKE_REFUSE,
							  .code = ERR_FORBIDDEN,
							  .message = "exceeded quota",
							  .skip = 1,
							  .times = 3 });
	world_open_manager(&w, 0);
	world_lead(&w, 0);
	world_run(&w, 4);
	/*
	 * One create alone, then two that fail. Writing the status is a change, which triggers
	 * another attempt; then nothing until the back-off ends.
	 */
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.replicas"), "1");
	CHECK(strstr(world_field(&w, "replicasets.apps", "n", "r", "status.conditions"),
		     "\"reason\":\"FailedCreate\",\"message\":\"exceeded quota\"") != NULL);
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.conditions"), "");
	CHECK(strstr(world_events(&w), "3 FailedCreate: Error creating: exceeded quota\n") != NULL);
	buf_add_byte(t, '\0');
	CHECK(strstr((char *)t->data, "create pods") != NULL);
	/* The attempt with two refused pods, and that with the third. */
	CHECK(sample_value("workqueue_retries_total{name=\"replicaset-controller\"}") == 2);
	CHECK(sample_value(
		      "workqueue_work_duration_seconds_count{name=\"replicaset-controller\"}") > 2);
	world_deinit(&w);
}

TEST(manager, a_key_waits_until_the_cache_has_its_writes)
{
	struct world w;

	world_init(&w);
	fake_client_put(&w.client, SET);
	world_open_manager(&w, 0);
	world_lead(&w, 0);
	while (!manager_active(w.managers[0]))
		CHECK(fake_client_step(&w.client) || fake_clock_step(&w.clock, 1000));
	/*
	 * Pods are created, but the watch does not report them; the ReplicaSet changes meanwhile.
	 */
	w.client.held = "pods";
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
	fake_client_change(&w.client, "replicasets.apps", "n", "r",
			   "{\"metadata\":{\"labels\":{\"x\":\"y\"}}}");
	world_run(&w, 100000);
	CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
	w.client.held = NULL;
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.replicas"), "7");
	world_deinit(&w);
}

/*
 * Runs until there is nothing to do before `until`, and checks that there are never too many Pods.
 */
static void run_checked(struct world *w, uint64_t until_ms, size_t most)
{
	do
		CHECK(fake_client_count(&w->client, "pods") <= most);
	while (fake_client_step(&w->client) || fake_clock_step(&w->clock, until_ms));
}

TEST(manager, lost_responses_never_create_too_many_pods)
{
	for (int skip = 0; skip < 12; skip++) {
		for (int kind = FAKE_LOSE; kind <= FAKE_DROP; kind++) {
			struct world w;

			world_init(&w);
			fake_client_put(&w.client, SET);
			fake_client_fail(
				&w.client,
				&(struct fake_fault){ .kind = kind, .skip = skip, .times = 3 });
			world_open_manager(&w, 0);
			world_lead(&w, 0);
			while (!manager_active(w.managers[0]))
				CHECK(fake_client_step(&w.client) ||
				      fake_clock_step(&w.clock, 60000));
			/* Watch events are also delayed for some time. */
			w.client.held = "pods";
			run_checked(&w, w.clock.now_ms + 300, WANT);
			w.client.held = NULL;
			run_checked(&w, 60000, WANT);
			CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
			CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.replicas"),
				  "7");
			world_deinit(&w);
		}
	}
}

/*
 * The leader fails after every possible step. The next one sees all its writes, and no others
 * follow.
 */
TEST(manager, a_leader_killed_at_any_step_never_creates_too_many_pods)
{
	for (int steps = 0; steps < 160; steps++) {
		struct world w;

		world_init(&w);
		fake_client_put(&w.client, SET);
		world_open_manager(&w, 0);
		world_open_manager(&w, 1);
		world_lead(&w, 0);
		for (int i = 0; i < steps; i++) {
			if (!fake_client_step(&w.client) && !fake_clock_step(&w.clock, 5000))
				break;
			CHECK(fake_client_count(&w.client, "pods") <= WANT);
		}
		/* The old leader does not know about its successor, whose cache is behind. */
		w.client.held = "pods";
		world_lead(&w, 1);
		run_checked(&w, w.clock.now_ms + 50, WANT);
		w.client.held = NULL;
		run_checked(&w, 10000, WANT);
		world_close_manager(&w, 0);
		run_checked(&w, 20000, WANT);
		CHECK_INT(fake_client_count(&w.client, "pods"), WANT);
		CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.replicas"), "7");
		world_deinit(&w);
	}
}

TEST(manager, writes_nothing_without_changes)
{
	struct world w;
	size_t len;

	world_init(&w);
	fake_client_put(&w.client, SET);
	world_open_manager(&w, 0);
	world_lead(&w, 0);
	world_run(&w, 5000);
	/* Enqueues every key again: nothing is written except for the Lease. */
	fake_client_put(&w.client, "{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\","
				   "\"metadata\":{\"name\":\"d\",\"namespace\":\"n\"},\"spec\":{"
				   "\"selector\":{\"matchLabels\":{\"d\":\"d\"}},\"template\":{"
				   "\"metadata\":{\"labels\":{\"d\":\"d\"}},\"spec\":{"
				   "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}}}");
	world_run(&w, 5000);
	len = w.client.transcript.len;
	manager_stop_leading(w.managers[0]);
	world_lead(&w, 0);
	world_run(&w, 5000);
	buf_add_byte(&w.client.transcript, '\0');
	CHECK(strstr((char *)w.client.transcript.data + len, "pods") == NULL);
	CHECK(strstr((char *)w.client.transcript.data + len, "sets") == NULL);
	CHECK(strstr((char *)w.client.transcript.data + len, "deployments") == NULL);
	world_deinit(&w);
}

#define WORKLOAD(group, kind)                                                                      \
	"{\"apiVersion\":\"" group "/v1\",\"kind\":\"" kind "\",\"metadata\":{\"name\":\"r\","     \
	"\"namespace\":\"n\"},\"spec\":{\"selector\":{\"matchLabels\":{\"a\":\"b\"}},"             \
	"\"template\":"                                                                            \
	"{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{\"name\":\"c\","      \
	"\"image\":\"i\"}]}}}}"

/* Kubernetes stops retrying if the cause of the error is NamespaceTerminating. */
TEST(manager, a_terminating_namespace_is_no_failure)
{
	static const struct {
		const char *object, *refused;
	} cases[] = {
		{ SET, "pods" },
		{ WORKLOAD("batch", "Job"), "pods" },
		{ WORKLOAD("apps", "DaemonSet"), "pods" },
		{ WORKLOAD("apps", "StatefulSet"), "pods" },
		{ WORKLOAD("apps", "DaemonSet"), "controllerrevisions" },
		{ WORKLOAD("apps", "StatefulSet"), "controllerrevisions" },
		{ WORKLOAD("apps", "Deployment"), "replicasets" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		world_init(&w);
		fake_client_put(&w.client,
				"{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":"
				"\"x\"}}");
		fake_client_put(&w.client, cases[i].object);
		fake_client_fail(&w.client,
				 &(struct fake_fault){ .verb = "create",
						       .resource = cases[i].refused,
						       .kind = FAKE_REFUSE,
						       .code = ERR_FORBIDDEN,
						       .message = "refused",
						       .cause = CAUSE(NamespaceTerminating),
						       .times = 1000 });
		world_open_manager(&w, 0);
		world_lead(&w, 0);
		world_run(&w, 60000);
		CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.conditions"), "");
		/* One attempt, without further retries. */
		CHECK(w.client.faults[0].times < 1000);
		CHECK(w.client.faults[0].times > 995);
		world_deinit(&w);
	}
}

/* Otherwise there would be a key for each object that ever existed. */
TEST(manager, state_of_deleted_objects_is_freed)
{
	static const struct controller *const remember[] = {
		&cron_job_controller,       &daemon_set_controller,     &job_controller,
		&node_lifecycle_controller, &volume_binder_controller,  &volume_expander_controller,
		&endpoints_controller,      &endpoint_slice_controller,
	};

	for (size_t i = 0; i < ARRAY_SIZE(remember); i++) {
		struct world w;

		world_init(&w);
		memset(w.memory, 1, sizeof(w.memory));
		world_plan(&w, remember[i], "", "n", "x", "");
		for (int k = 0; k < RECONCILE_MEMORY; k++)
			CHECK_INT(w.memory[k], 0);
		world_deinit(&w);
	}
}

TEST(manager, a_lost_response_needs_no_list_if_the_object_may_exist)
{
	struct world w;

	world_start(&w);
	fake_client_fail(&w.client, &(struct fake_fault){ "create", "serviceaccounts", FAKE_LOSE,
							  .times = 1 });
	world_put(&w, "{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'n'}}");
	world_refuse(&w, "list", "serviceaccounts");
	world_run(&w, 10000);
	CHECK_INT(fake_client_count(&w.client, "serviceaccounts"), 1);
	CHECK(sample_value(arena_printf(&w.arena, "workqueue_retries_total{name=\"%s\"}",
					service_account_controller.name)) == 0);
	world_deinit(&w);
}

static void release_all(struct world *w)
{
	set_aside_replace(NULL, 0);
	manager_retry(w->managers[0]);
	world_run(w, 1000);
}

TEST(manager, a_pod_that_is_set_aside_stops_no_eviction_of_another)
{
	const char *const actors[] = { taint_eviction_controller.name, ACTOR_CODEC };

	for (size_t i = 0; i < ARRAY_SIZE(actors); i++) {
		struct world w;

		world_start(&w);
		world_set_aside(actors[i], "pods", "a", "p");
		world_put(&w, "{'apiVersion':'v1','kind':'Node','metadata':{'name':'x'},'spec':{"
			      "'taints':[{'key':'k','effect':'NoExecute'}]}}");
		for (const char *ns = "ab"; *ns != '\0'; ns++)
			world_put(&w,
				  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','"
				  "namespace':'%c'},"
				  "'spec':{'nodeName':'x'},'status':{'phase':'Running'}}",
				  *ns);
		world_run(&w, 1000);
		CHECK(strstr(world_events(&w), "deletion Pod b/p") != NULL);
		CHECK(strstr(world_events(&w), "deletion Pod a/p") == NULL);
		release_all(&w);
		CHECK(strstr(world_events(&w), "deletion Pod a/p") != NULL);
		world_deinit(&w);
	}
}

TEST(manager, an_object_that_cannot_be_decoded_does_not_count_as_absent)
{
	struct world w;

	world_start(&w);
	world_put(&w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'x','labels':{'a':'b'}}}");
	world_put(&w,
		  "{'apiVersion':'apps/"
		  "v1','kind':'DaemonSet','metadata':{'name':'d','namespace':'n'},"
		  "'spec':{'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{'labels':{'"
		  "a':'b'}},"
		  "'spec':{'nodeSelector':{'a':'b'},'containers':[{'name':'c','image':'i'}]}}}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	world_set_aside(ACTOR_CODEC, "nodes", "", "x");
	fake_client_change(&w.client, "nodes", "", "x", "{\"metadata\":{\"labels\":null}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	release_all(&w);
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	world_deinit(&w);
}
