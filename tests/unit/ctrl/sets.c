/* SPDX-License-Identifier: Apache-2.0 */
/* StatefulSets and DaemonSets over time, and their revisions. */
#include "tests/unit/ctrl/objects.h"
#include "tests/unit/ctrl/world.h"

TEST(stateful_set, creates_and_deletes_pods_in_order)
{
	struct world w;

	world_start(&w);
	fake_client_put(
		&w.client,
		"{\"apiVersion\":\"apps/v1\",\"kind\":\"StatefulSet\",\"metadata\":{\"name\":"
		"\"s\",\"namespace\":\"n\"},\"spec\":{\"replicas\":2,\"serviceName\":"
		"\"s\"," SELECTOR "," TEMPLATE(
			"\"a\":\"b\"", "i") ",\"volumeClaimTemplates\":[{\"metadata\":{\"name\":"
					    "\"data\"},\"spec\":{\"resources\":{\"requests\":{"
					    "\"storage\":\"1Gi\"}}}}]}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	CHECK_INT(fake_client_count(&w.client, "persistentvolumeclaims"), 1);
	CHECK_STR(world_only(&w, "persistentvolumeclaims"), "data-s-0");
	CHECK(strstr(world_field(&w, "pods", "n", "s-0", "metadata.labels"),
		     "\"apps.kubernetes.io/pod-index\":\"0\"") != NULL);
	CHECK_STR(world_field(&w, "pods", "n", "s-0", "spec.hostname"), "\"s-0\"");
	world_set_pod(&w, "s-0", "Running", true);
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_set_pod(&w, "s-1", "Running", true);
	world_run(&w, 1000);
	/* A rolling update starts at the highest ordinal and waits for each Pod. */
	fake_client_change(
		&w.client, "statefulsets.apps", "n", "s",
		"{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"x\":\"1\"}}}}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "pods", "n", "s-1", "metadata.annotations"), "{\"x\":\"1\"}");
	CHECK_STR(world_field(&w, "pods", "n", "s-0", "metadata.annotations"), "");
	world_set_pod(&w, "s-1", "Running", true);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "pods", "n", "s-0", "metadata.annotations"), "{\"x\":\"1\"}");
	world_set_pod(&w, "s-0", "Running", true);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "statefulsets.apps", "n", "s", "status.currentRevision"),
		  world_field(&w, "statefulsets.apps", "n", "s", "status.updateRevision"));
	CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"), 2);
	fake_client_change(&w.client, "statefulsets.apps", "n", "s", "{\"spec\":{\"replicas\":0}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	/* The claims are kept. */
	CHECK_INT(fake_client_count(&w.client, "persistentvolumeclaims"), 2);
	world_deinit(&w);
}

static void make_ready(void *data, const char *ns, const char *name)
{
	(void)ns;
	world_set_pod(data, name, "Running", true);
}

TEST(daemon_set, runs_on_matching_nodes_and_updates_one_by_one)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client, NODE("y"));
	fake_client_put(&w.client,
			"{\"apiVersion\":\"apps/v1\",\"kind\":\"DaemonSet\",\"metadata\":{\"name\":"
			"\"d\",\"namespace\":\"n\"},\"spec\":{" SELECTOR
			"," TEMPLATE("\"a\":\"b\"", "i") "}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	fake_client_each(&w.client, "pods", make_ready, &w);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "daemonsets.apps", "n", "d", "status.numberAvailable"), "2");
	fake_client_put(&w.client, NODE("z"));
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 3);
	fake_client_each(&w.client, "pods", make_ready, &w);
	world_run(&w, 1000);
	fake_client_change(
		&w.client, "daemonsets.apps", "n", "d",
		"{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"x\":\"1\"}}}}}");
	world_run(&w, 1000);
	/* One is replaced, and the others wait until it is ready. */
	CHECK_STR(world_field(&w, "daemonsets.apps", "n", "d", "status.updatedNumberScheduled"),
		  "1");
	CHECK_STR(world_field(&w, "daemonsets.apps", "n", "d", "status.numberAvailable"), "2");
	fake_client_each(&w.client, "pods", make_ready, &w);
	world_run(&w, 1000);
	fake_client_each(&w.client, "pods", make_ready, &w);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "daemonsets.apps", "n", "d", "status.updatedNumberScheduled"),
		  "3");
	fake_client_remove(&w.client, "nodes", "", "z");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "daemonsets.apps", "n", "d", "status.desiredNumberScheduled"),
		  "2");
	world_deinit(&w);
}

TEST(daemon_set, a_finished_pod_with_a_finalizer_is_replaced)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client,
			"{\"apiVersion\":\"apps/v1\",\"kind\":\"DaemonSet\",\"metadata\":{\"name\":"
			"\"d\",\"namespace\":\"n\"},\"spec\":{" SELECTOR
			"," TEMPLATE("\"a\":\"b\"", "i") "}}");
	world_run(&w, 1000);
	fake_client_change(&w.client, "pods", "n", world_only(&w, "pods"),
			   "{\"metadata\":{\"finalizers\":[\"x.io/held\"],\"deletionTimestamp\":"
			   "\"2026-01-01T00:00:00Z\"},\"status\":{\"phase\":\"Failed\"}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}

#define OWNER(w, claim, what)                                                                      \
	(strstr(world_field(w, "persistentvolumeclaims", "n", claim, "metadata.ownerReferences"),  \
		"\"kind\":\"" what "\"") != NULL)

TEST(stateful_set, claims_are_owned_as_the_retention_policy_requires)
{
	struct world w;

	world_start(&w);
	fake_client_put(
		&w.client,
		"{\"apiVersion\":\"apps/v1\",\"kind\":\"StatefulSet\",\"metadata\":{\"name\":"
		"\"s\",\"namespace\":\"n\"},\"spec\":{\"replicas\":2,\"podManagementPolicy\":"
		"\"Parallel\"," SELECTOR "," TEMPLATE(
			"\"a\":\"b\"",
			"i") ",\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":"
			     "\"Delete\","
			     "\"whenScaled\":\"Delete\"},\"volumeClaimTemplates\":[{\"metadata\":{"
			     "\"name\":\"data\"},\"spec\":{}}]}}");
	world_run(&w, 1000);
	CHECK(OWNER(&w, "data-s-0", "StatefulSet") && OWNER(&w, "data-s-1", "StatefulSet"));
	world_set_pod(&w, "s-0", "Running", true);
	world_set_pod(&w, "s-1", "Running", true);
	fake_client_change(&w.client, "statefulsets.apps", "n", "s", "{\"spec\":{\"replicas\":1}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	CHECK(OWNER(&w, "data-s-0", "StatefulSet"));
	CHECK(OWNER(&w, "data-s-1", "Pod") && !OWNER(&w, "data-s-1", "StatefulSet"));
	/* A claim that is being deleted is not used again. */
	fake_client_change(&w.client, "statefulsets.apps", "n", "s", "{\"spec\":{\"replicas\":2}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "data-s-1");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	CHECK(OWNER(&w, "data-s-1", "StatefulSet"));
	/* Another policy: no owner any more. */
	fake_client_change(&w.client, "statefulsets.apps", "n", "s",
			   "{\"spec\":{\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":"
			   "\"Retain\",\"whenScaled\":\"Retain\"}}}");
	world_run(&w, 1000);
	CHECK(!OWNER(&w, "data-s-0", "StatefulSet") && !OWNER(&w, "data-s-1", "StatefulSet"));
	CHECK(strstr(world_events(&w), "1 SuccessfulUpdate: update Pod s-0 in StatefulSet s") !=
	      NULL);
	world_deinit(&w);
}

static void abandon(struct world *w, const char *resource, const char *name)
{
	fake_client_change(&w->client, resource, "n", name,
			   "{\"metadata\":{\"ownerReferences\":null}}");
}

static void abandon_pod(void *data, const char *ns, const char *name)
{
	(void)ns;
	abandon(data, "pods", name);
}

struct pod_search {
	struct world *w;
	const char *text, *found;
};

static void find_pod(void *data, const char *ns, const char *name)
{
	struct pod_search *s = data;

	(void)ns;
	if (strstr(world_field(s->w, "pods", "n", name, "spec.affinity"), s->text) != NULL &&
	    world_field(s->w, "pods", "n", name, "metadata.deletionTimestamp")[0] == '\0')
		s->found = name;
}

/* The DaemonSet's Pod for this node, or NULL. */
static const char *pod_for(struct world *w, const char *node)
{
	struct pod_search s = { w, arena_printf(&w->arena, "[\"%s\"]", node), NULL };

	fake_client_each(&w->client, "pods", find_pod, &s);
	return s.found == NULL ? NULL : arena_strdup(&w->arena, s.found);
}

static void bind_pod(struct world *w, const char *node)
{
	fake_client_change(&w->client, "pods", "n", pod_for(w, node),
			   arena_printf(&w->arena, "{\"spec\":{\"nodeName\":\"%s\"}}", node));
}

TEST(daemon_set, selects_nodes_by_affinity_and_assigns_pods_by_name)
{
	struct world w;
	const char *pod;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(
		&w.client,
		"{\"apiVersion\":\"apps/v1\",\"kind\":\"DaemonSet\",\"metadata\":{\"name\":\"d\","
		"\"namespace\":\"n\"},\"spec\":{" SELECTOR
		",\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{"
		"\"name\":\"c\",\"image\":\"i\"}],\"affinity\":{\"nodeAffinity\":{"
		"\"requiredDuringSchedulingIgnoredDuringExecution\":{\"nodeSelectorTerms\":[{"
		"\"matchExpressions\":[{\"key\":\"k\",\"operator\":\"DoesNotExist\"}]},{"
		"\"matchExpressions\":[{\"key\":\"l\",\"operator\":\"Exists\"}]}]}}}}}}}");
	world_run(&w, 1000);
	pod = world_only(&w, "pods");
	CHECK_STR(world_field(&w, "pods", "n", pod,
			      "spec.affinity.nodeAffinity."
			      "requiredDuringSchedulingIgnoredDuringExecution"),
		  "{\"nodeSelectorTerms\":[{\"matchFields\":[{\"key\":\"metadata.name\","
		  "\"operator\":\"In\",\"values\":[\"x\"]}]}]}");
	world_deinit(&w);
}

TEST(daemon_set, a_failing_node_does_not_delay_others)
{
	struct world w;
	const char *x, *y;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client, NODE("y"));
	fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
	world_run(&w, 100);
	bind_pod(&w, "y");
	for (int i = 0; i < 4; i++) { /* Further replacements wait 1 s, 2 s, 4 s, 8 s. */
		bind_pod(&w, "x");
		world_set_pod(&w, pod_for(&w, "x"), "Failed", false);
		world_run(&w, i < 3 ? (UINT64_C(1000) << i) + 100 : 100);
	}
	bind_pod(&w, "x");
	x = pod_for(&w, "x");
	y = pod_for(&w, "y");
	world_set_pod(&w, x, "Failed", false);
	world_set_pod(&w, y, "Failed", false);
	world_run(&w, 100);
	CHECK_STR(pod_for(&w, "x"), x);
	CHECK(pod_for(&w, "y") != NULL && strcmp(pod_for(&w, "y"), y) != 0);
	world_run(&w, 8000);
	CHECK(pod_for(&w, "x") != NULL && strcmp(pod_for(&w, "x"), x) != 0);
	world_deinit(&w);
}

TEST(daemon_set, with_max_surge_new_pods_do_not_wait_for_old_ones)
{
	static const char *const strategies[] = { "{\"maxSurge\":1,\"maxUnavailable\":0}",
						  "{\"maxUnavailable\":1}" };

	for (size_t i = 0; i < ARRAY_SIZE(strategies); i++) {
		struct world w;

		world_start(&w);
		fake_client_put(&w.client, NODE("x"));
		fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
		fake_client_change(&w.client, "daemonsets.apps", "n", "d",
				   arena_printf(&w.arena,
						"{\"spec\":{\"updateStrategy\":{\"type\":"
						"\"RollingUpdate\",\"rollingUpdate\":%s}}}",
						strategies[i]));
		world_run(&w, 100);
		bind_pod(&w, "x");
		fake_client_change(
			&w.client, "pods", "n", pod_for(&w, "x"),
			"{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
		world_run(&w, 100);
		CHECK_INT(fake_client_count(&w.client, "pods"), i == 0 ? 2 : 1);
		world_deinit(&w);
	}
}

TEST(daemon_set, a_rejected_create_does_not_stop_deletions)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_change(&w.client, "nodes", "", "x",
			   "{\"metadata\":{\"labels\":{\"k\":\"v\"}}}");
	fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
	fake_client_change(&w.client, "daemonsets.apps", "n", "d",
			   "{\"spec\":{\"template\":{\"spec\":{\"nodeSelector\":{\"k\":\"v\"}}}}}");
	world_run(&w, 100);
	bind_pod(&w, "x");
	fake_client_fail(&w.client, &(struct fake_fault){ .kind = FAKE_REFUSE,
							  .verb = "create",
							  .resource = "pods",
							  .code = ERR_FORBIDDEN,
							  .message = "exceeded quota",
							  .times = 1000 });
	/* The label moves from one node to another. */
	fake_client_put(&w.client, NODE("y"));
	fake_client_change(&w.client, "nodes", "", "y",
			   "{\"metadata\":{\"labels\":{\"k\":\"v\"}}}");
	fake_client_change(&w.client, "nodes", "", "x", "{\"metadata\":{\"labels\":null}}");
	world_run(&w, 100);
	CHECK(pod_for(&w, "x") == NULL);
	world_deinit(&w);
}

/* kubectl delete --cascade=orphan and a new set: the way to change immutable fields. */
TEST(revisions, orphaned_revisions_are_adopted_without_restarting_pods)
{
	static const char *const cases[][2] = {
		{ "statefulsets.apps", WORKLOAD("StatefulSet", "s", "\"replicas\":1,") },
		{ "daemonsets.apps", WORKLOAD("DaemonSet", "s", "") },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *pod, *uid, *revision;
		struct world w;

		world_start(&w);
		fake_client_put(&w.client, NODE("x"));
		fake_client_put(&w.client, cases[i][1]);
		world_run(&w, 1000);
		pod = world_only(&w, "pods");
		world_set_pod(&w, pod, "Running", true);
		uid = world_field(&w, "pods", "n", pod, "metadata.uid");
		revision = world_only(&w, "controllerrevisions.apps");
		fake_client_remove(&w.client, cases[i][0], "n", "s");
		fake_client_each(&w.client, "pods", abandon_pod, &w);
		abandon(&w, "controllerrevisions.apps", revision);
		world_run(&w, 1000);
		fake_client_put(&w.client, cases[i][1]);
		world_run(&w, 5000);
		CHECK_STR(world_field(&w, "pods", "n", world_only(&w, "pods"), "metadata.uid"),
			  uid);
		CHECK_STR(world_only(&w, "controllerrevisions.apps"), revision);
		CHECK(strstr(world_field(&w, "pods", "n", pod, "metadata.ownerReferences"),
			     "\"name\":\"s\"") != NULL);
		world_deinit(&w);
	}
}

#define PLAIN_POD(name)                                                                            \
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"" name                   \
	"\",\"namespace\":\"n\",\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{\"name\":"    \
	"\"c\","                                                                                   \
	"\"image\":\"i\"}]}}"

TEST(stateful_set, only_owns_pods_with_its_name)
{
	static const char *const others[] = { "x", "s-x", "s-01", "s-", "t-0" };
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, PLAIN_POD("x"));
	fake_client_put(&w.client, PLAIN_POD("s-x"));
	fake_client_put(&w.client, PLAIN_POD("s-01"));
	fake_client_put(&w.client, PLAIN_POD("s-"));
	fake_client_put(&w.client, PLAIN_POD("t-0"));
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", "\"replicas\":1,"));
	world_run(&w, 1000);
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		CHECK_STR(world_field(&w, "pods", "n", others[i], "metadata.ownerReferences"), "");
	CHECK_STR(world_field(&w, "statefulsets.apps", "n", "s", "status.replicas"), "1");
	/* A later claim is found as well. */
	fake_client_put(&w.client, PLAIN_POD("s-1"));
	world_run(&w, 1000);
	CHECK(strstr(world_field(&w, "pods", "n", "s-1", "metadata.ownerReferences"),
		     "StatefulSet") != NULL);
	world_deinit(&w);
}

TEST(stateful_set, a_taken_name_stops_only_an_ordered_set)
{
	for (int is_parallel = 0; is_parallel < 2; is_parallel++) {
		struct world w;

		world_start(&w);
		world_put(
			&w,
			"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'s-0','namespace':'n'},"
			"'spec':{'containers':[{'name':'c','image':'i'}]}}");
		world_put(&w,
			  WORKLOAD("StatefulSet", "s", "'replicas':3,'podManagementPolicy':'%s',"),
			  is_parallel ? "Parallel" : "OrderedReady");
		world_run(&w, 1000);
		CHECK_INT(fake_client_count(&w.client, "pods"), is_parallel ? 3 : 1);
		world_deinit(&w);
	}
}

TEST(stateful_set, billions_of_replicas_are_created_from_the_lowest_ordinal)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, PLAIN_POD("s-2147483000"));
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", "\"replicas\":2147483647,"));
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	CHECK_STR(world_field(&w, "statefulsets.apps", "n", "s", "status.replicas"), "2");
	CHECK(strstr(world_field(&w, "pods", "n", "s-0", "metadata.labels"), "s-0") != NULL);
	world_deinit(&w);
}

TEST(stateful_set, pods_below_the_partition_keep_their_revision_when_all_are_lost)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s",
					    "\"replicas\":2,\"podManagementPolicy\":\"Parallel\","
					    "\"updateStrategy\":{\"type\":\"RollingUpdate\","
					    "\"rollingUpdate\":{\"partition\":1}},"));
	for (int i = 0; i < 2; i++) {
		world_run(&w, 1000);
		fake_client_each(&w.client, "pods", make_ready, &w);
		world_run(&w, 1000);
		if (i == 0)
			fake_client_change(
				&w.client, "statefulsets.apps", "n", "s",
				"{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{"
				"\"x\":\"1\"}}}}}");
	}
	fake_client_remove(&w.client, "pods", "n", "s-0");
	fake_client_remove(&w.client, "pods", "n", "s-1");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "pods", "n", "s-0", "metadata.annotations"), "");
	CHECK_STR(world_field(&w, "pods", "n", "s-1", "metadata.annotations"), "{\"x\":\"1\"}");
	world_deinit(&w);
}

TEST(stateful_set, a_rejected_pod_does_not_keep_old_revisions)
{
	struct world w;

	world_start(&w);
	fake_client_fail(&w.client, &(struct fake_fault){ .kind = FAKE_REFUSE,
							  .verb = "create",
							  .resource = "pods",
							  .code = ERR_FORBIDDEN,
							  .message = "exceeded quota",
							  .times = 1000 });
	world_put(&w, WORKLOAD("StatefulSet", "s", "'replicas':1,'revisionHistoryLimit':0,"));
	for (int version = 0; version < 4; version++) {
		scoped_free char *patch = mem_printf(
			"{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"v\":\"%d\"}}}}}",
			version);

		fake_client_change(&w.client, "statefulsets.apps", "n", "s", patch);
		world_run(&w, 10000);
	}
	/* The current one and the update. */
	CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"), 2);
	world_deinit(&w);
}

TEST(stateful_set, a_rejected_pod_does_not_prevent_status_updates)
{
	struct world w;

	world_start(&w);
	fake_client_fail(&w.client, &(struct fake_fault){ .kind = FAKE_REFUSE,
							  .verb = "create",
							  .resource = "pods",
							  .code = ERR_FORBIDDEN,
							  .message = "exceeded quota",
							  .times = 1000 });
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", "\"replicas\":1,"));
	world_run(&w, 1000);
	CHECK(world_field(&w, "statefulsets.apps", "n", "s", "status.updateRevision")[0] != '\0');
	world_deinit(&w);
}

TEST(stateful_set, deletion_of_an_old_claim_triggers_a_new_one)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\","
				   "\"metadata\":{\"name\":\"my-data-s-0\",\"namespace\":\"n\","
				   "\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	fake_client_put(&w.client,
			WORKLOAD("StatefulSet", "s",
				 "\"replicas\":1,\"volumeClaimTemplates\":[{\"metadata\":{"
				 "\"name\":\"my-data\"},\"spec\":{}}],"));
	world_run(&w, 600 * 1000); /* The back-off is minutes by now. */
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "my-data-s-0");
	world_run(&w, 100);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	world_deinit(&w);
}

TEST(revisions, of_a_stateful_set_have_the_same_names_as_in_kubernetes)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client,
			"{\"apiVersion\":\"apps/v1\",\"kind\":\"StatefulSet\",\"metadata\":{"
			"\"name\":\"test\",\"namespace\":\"n\"},\"spec\":{\"replicas\":0,"
			"\"selector\":{\"matchLabels\":{\"app\":\"foo\"}},\"template\":{"
			"\"metadata\":{\"labels\":{\"app\":\"foo\"},\"annotations\":{\"test\":"
			"\"value\"}},\"spec\":{\"containers\":[{\"image\":\"test\",\"name\":"
			"\"test\"}]}}}}");
	world_run(&w, 1000);
	CHECK_STR(world_only(&w, "controllerrevisions.apps"), "test-776999688b");
	world_deinit(&w);
}

/* A selector may contain a label that the controller sets: it would match no created object. */
TEST(sets, pods_that_the_selector_would_not_match_are_not_created)
{
#define OF(kind, version, label, more)                                                             \
	"{\"apiVersion\":\"" version "\",\"kind\":\"" kind "\",\"metadata\":{\"name\":\"o\","      \
	"\"namespace\":\"n\"},\"spec\":{\"selector\":{\"matchLabels\":{\"" label                   \
	"\":\"x\"}}," more TEMPLATE("\"" label "\":\"x\"", "i") "}}"
	static const char *const objects[] = {
		OF("Deployment", "apps/v1", "pod-template-hash", ""),
		OF("DaemonSet", "apps/v1", "controller-revision-hash", ""),
		OF("DaemonSet", "apps/v1", "pod-template-generation", ""),
		OF("Job", "batch/v1", "batch.kubernetes.io/job-completion-index",
		   "\"manualSelector\":true,\"completionMode\":\"Indexed\",\"completions\":2,"
		   "\"parallelism\":2,"),
	};
#undef OF

	for (size_t i = 0; i < ARRAY_SIZE(objects); i++) {
		struct world w;

		world_start(&w);
		fake_client_put(&w.client, NODE("x"));
		fake_client_put(&w.client, objects[i]);
		world_run(&w, 60 * 1000);
		CHECK_INT(fake_client_count(&w.client, "pods"), 0);
		CHECK_INT(fake_client_count(&w.client, "replicasets.apps"), 0);
		CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"),
			  i == 1 || i == 2);
		CHECK(strstr(world_events(&w), "the selector requires another value for a label") !=
		      NULL);
		world_deinit(&w);
	}
}

#define CLAIMS                                                                                     \
	"\"persistentVolumeClaimRetentionPolicy\":{\"whenScaled\":\"Delete\"},"                    \
	"\"volumeClaimTemplates\":[{\"metadata\":{\"name\":\"data\"},\"spec\":{}}],"

TEST(stateful_set, scaling_up_again_keeps_the_claim_of_a_terminating_pod)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s",
					    CLAIMS "\"podManagementPolicy\":\"Parallel\","));
	world_run(&w, 1000);
	world_change(&w, "pods", "s-0",
		     "{'spec':{'nodeName':'x'},'metadata':{'finalizers':['x.io/y']}}");
	world_set_pod(&w, "s-0", "Running", true);
	world_change(&w, "statefulsets.apps", "s", "{'spec':{'replicas':0}}");
	world_run(&w, 1000);
	CHECK(OWNER(&w, "data-s-0", "Pod"));
	world_change(&w, "statefulsets.apps", "s", "{'spec':{'replicas':1}}");
	world_run(&w, 1000);
	CHECK(!OWNER(&w, "data-s-0", "Pod"));
	world_deinit(&w);
}

TEST(stateful_set, reports_a_claim_with_another_controller)
{
	struct world w;

	world_start(&w);
	world_put(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'data-"
		      "s-0','namespace':'n',"
		      "'ownerReferences':[{'apiVersion':'x.io/"
		      "v1','kind':'Backup','name':'b','uid':'u','controller':true}]}}");
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", CLAIMS));
	world_run(&w, 1000);
	CHECK(strstr(world_events(&w), "ConflictingController: PersistentVolumeClaim data-s-0 ") !=
	      NULL);
	world_deinit(&w);
}

TEST(stateful_set, scaling_down_does_not_wait_for_min_ready_seconds)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", "\"minReadySeconds\":600,"));
	world_run(&w, 1000);
	world_set_pod(&w, "s-0", "Running", true);
	world_change(&w, "statefulsets.apps", "s", "{'spec':{'replicas':0}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	world_deinit(&w);
}

TEST(revisions, a_refused_one_is_reported)
{
	struct world w;

	world_start(&w);
	world_refuse(&w, "create", "controllerrevisions");
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", ""));
	world_run(&w, 1000);
	CHECK(strstr(world_events(&w), "FailedCreate: Error creating ControllerRevision: denied") !=
	      NULL);
	world_deinit(&w);
}

#define NEW_TEMPLATE "{'spec':{'template':{'metadata':{'annotations':{'x':'1'}}}}}"

TEST(daemon_set, an_update_removes_old_pods_from_nodes_that_take_no_new_ones)
{
	static const char *const limits[] = {
		"{'spec':{'updateStrategy':{'rollingUpdate':{'maxUnavailable':1}}}}",
		"{'spec':{'updateStrategy':{'rollingUpdate':{'maxUnavailable':0,'maxSurge':1}}}}"
	};

	for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
		struct world w;

		world_start(&w);
		fake_client_put(&w.client, NODE("x"));
		fake_client_put(&w.client, NODE("y"));
		fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
		world_change(&w, "daemonsets.apps", "d", limits[i]);
		world_run(&w, 1000);
		fake_client_each(&w.client, "pods", make_ready, &w);
		fake_client_change(
			&w.client, "nodes", "", "y",
			"{\"spec\":{\"taints\":[{\"key\":\"k\",\"effect\":\"NoSchedule\"}]}}");
		world_run(&w, 1000);
		CHECK_INT(fake_client_count(&w.client, "pods"), 2);
		world_change(&w, "daemonsets.apps", "d", NEW_TEMPLATE);
		for (int round = 0; round < 3; round++) {
			world_run(&w, 1000);
			fake_client_each(&w.client, "pods", make_ready, &w);
		}
		CHECK_INT(fake_client_count(&w.client, "pods"), 1);
		CHECK_STR(world_field(&w, "pods", "n", world_only(&w, "pods"),
				      "metadata.annotations"),
			  "{\"x\":\"1\"}");
		world_deinit(&w);
	}
}

static void make_containers_ready(void *data, const char *ns, const char *name)
{
	(void)ns;
	world_change(data, "pods", name,
		     "{'status':{'phase':'Running','conditions':[{'type':'Ready','status':'True'},"
		     "{'type':'ContainersReady','status':'True'}]}}");
}

TEST(daemon_set, an_update_with_max_surge_passes_a_lost_node)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client, NODE("y"));
	fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
	world_change(
		&w, "daemonsets.apps", "d",
		"{'spec':{'updateStrategy':{'rollingUpdate':{'maxUnavailable':0,'maxSurge':1}}}}");
	world_run(&w, 1000);
	fake_client_each(&w.client, "pods", make_containers_ready, &w);
	world_change(&w, "daemonsets.apps", "d", NEW_TEMPLATE);
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 3);
	for (int seconds = 1; seconds < 120; seconds += 10) {
		/* Only y reports. */
		fake_client_change(
			&w.client, "nodes", "", "y",
			arena_printf(&w.arena,
				     "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":"
				     "\"True\","
				     "\"lastHeartbeatTime\":\"2026-01-01T00:%02d:%02dZ\"}]}}",
				     seconds / 60, seconds % 60));
		world_run(&w, 10000);
	}
	CHECK(strstr(world_field(&w, "nodes", "", "x", "spec.taints"), "NoExecute") != NULL);
	CHECK_INT(fake_client_count(&w.client, "pods"), 4);
	world_deinit(&w);
}

TEST(daemon_set, tolerates_a_lost_node_forever_whatever_the_template_says)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
	world_change(&w, "daemonsets.apps", "d",
		     "{'spec':{'template':{'spec':{'tolerations':[{'key':'node.kubernetes.io/"
		     "unreachable',"
		     "'operator':'Exists','effect':'NoExecute','tolerationSeconds':30}]}}}}");
	world_run(&w, 1000);
	CHECK(strstr(world_field(&w, "pods", "n", world_only(&w, "pods"), "spec.tolerations"),
		     "tolerationSeconds") == NULL);
	CHECK(strstr(world_field(&w, "pods", "n", world_only(&w, "pods"), "spec.tolerations"),
		     "{\"key\":\"node.kubernetes.io/unreachable\",\"operator\":\"Exists\","
		     "\"effect\":\"NoExecute\"}") != NULL);
	world_deinit(&w);
}

TEST(daemon_set, a_refused_deletion_does_not_keep_other_nodes_without_a_pod)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client, WORKLOAD("DaemonSet", "d", ""));
	world_run(&w, 1000);
	world_refuse(&w, "delete", "pods");
	fake_client_remove(&w.client, "nodes", "", "x");
	fake_client_put(&w.client, NODE("y"));
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}

TEST(daemon_set, a_corrected_template_does_not_inherit_the_delay_of_failed_pods)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	fake_client_put(&w.client,
			WORKLOAD("DaemonSet", "d", "\"updateStrategy\":{\"type\":\"OnDelete\"},"));
	for (int second = 0; second < 40; second++) {
		world_run(&w, 1000);
		world_change(&w, "pods", world_only(&w, "pods"),
			     "{'spec':{'nodeName':'x'},'status':{'phase':'Failed'}}");
	}
	world_change(&w, "daemonsets.apps", "d", NEW_TEMPLATE);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "pods", "n", world_only(&w, "pods"), "metadata.annotations"),
		  "{\"x\":\"1\"}");
	world_deinit(&w);
}

/* Its Deployment scales only when the status is current, also if the number is never reached. */
TEST(replica_set, writes_its_status_while_pods_are_still_missing)
{
	struct world w;
	const char *status;

	world_start(&w);
	fake_client_put(&w.client, WORKLOAD("ReplicaSet", "r", "\"replicas\":510,"));
	world_run(&w, 1000);
	status = strstr((const char *)w.client.transcript.data, "update replicasets/status");
	CHECK(status != NULL && strstr(status, "create pods") != NULL);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.replicas"), "510");
	world_deinit(&w);
}

TEST(revisions, one_that_only_lacks_defaults_is_still_current)
{
	struct world w;
	const char *name;

	world_start(&w);
	fake_client_put(&w.client, WORKLOAD("StatefulSet", "s", ""));
	world_run(&w, 1000);
	name = world_only(&w, "controllerrevisions.apps");
	CHECK(strstr(world_field(&w, "controllerrevisions.apps", "n", name, "data"),
		     "schedulerName") != NULL);
	world_change(&w, "controllerrevisions.apps", name,
		     "{'data':{'spec':{'template':{'spec':{'schedulerName':null}}}}}");
	world_run(&w, 1000);
	CHECK(strstr(world_field(&w, "controllerrevisions.apps", "n", name, "data"),
		     "schedulerName") == NULL);
	CHECK_STR(world_only(&w, "controllerrevisions.apps"), name);
	world_deinit(&w);
}

TEST(stateful_set, counts_its_pods_while_it_is_being_deleted)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client,
			WORKLOAD("StatefulSet", "s",
				 "\"replicas\":2,\"podManagementPolicy\":\"Parallel\","));
	world_run(&w, 1000);
	world_change(&w, "statefulsets.apps", "s",
		     "{'metadata':{'finalizers':['x.io/"
		     "y'],'deletionTimestamp':'2026-01-01T00:00:00Z'}}");
	fake_client_remove(&w.client, "controllerrevisions.apps", "n",
			   world_only(&w, "controllerrevisions.apps"));
	fake_client_remove(&w.client, "pods", "n", "s-1");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "statefulsets.apps", "n", "s", "status.replicas"), "1");
	CHECK_STR(world_field(&w, "statefulsets.apps", "n", "s", "status.updatedReplicas"), "1");
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"), 0);
	world_deinit(&w);
}

TEST(stateful_set, labels_times_claim_templates_are_limited)
{
	static const struct {
		int templates, claims, pods;
	} table[] = { { 2, 4, 2 }, { 60, 0, 0 } };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const char *labels;
		struct world w;

		world_start(&w);
		labels = world_repeat(&w, "'label-#':''", 1000);
		world_put(&w,
			  "{'apiVersion':'apps/v1','kind':'StatefulSet','metadata':{'name':'s',"
			  "'namespace':'n'},'spec':{'replicas':2,'podManagementPolicy':'Parallel',"
			  "'selector':{'matchLabels':{%s}},'template':{'metadata':{'labels':{%s}}},"
			  "'volumeClaimTemplates':[%s]}}",
			  labels, labels,
			  world_repeat(&w, "{'metadata':{'name':'c#'}}", table[i].templates));
		world_run(&w, 1000);
		CHECK_INT(fake_client_count(&w.client, "persistentvolumeclaims"), table[i].claims);
		CHECK_INT(fake_client_count(&w.client, "pods"), table[i].pods);
		CHECK_INT(strstr(world_events(&w), "too many labels") != NULL, table[i].pods == 0);
		world_deinit(&w);
	}
}

static void annotate_template(struct world *w, int version)
{
	world_change(w, "daemonsets.apps", "d",
		     arena_printf(&w->arena,
				  "{'spec':{'template':{'metadata':{'annotations':{'x':'%d'}}}}}",
				  version));
	world_run(w, 1000);
}

TEST(daemon_set, revisions_in_use_count_towards_the_history_limit)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	world_put(&w, WORKLOAD("DaemonSet", "d",
			       "'revisionHistoryLimit':1,'updateStrategy':{'type':'OnDelete'},"));
	world_run(&w, 1000);
	annotate_template(&w, 1);
	annotate_template(&w, 2);
	CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"), 2);
	world_deinit(&w);
}

TEST(daemon_set, keeps_the_revision_of_a_finished_pod_until_that_is_gone)
{
	struct world w;
	const char *pod;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	world_put(&w, WORKLOAD("DaemonSet", "d", "'revisionHistoryLimit':0,"));
	world_run(&w, 1000);
	pod = pod_for(&w, "x");
	world_change(&w, "pods", pod,
		     "{'metadata':{'finalizers':['x.io/f']},'status':{'phase':'Failed'}}");
	annotate_template(&w, 1);
	CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"), 2);
	fake_client_remove(&w.client, "pods", "n", pod);
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "controllerrevisions.apps"), 1);
	world_deinit(&w);
}

TEST(replica_set, counts_only_terminating_pods_that_it_selects)
{
	struct world w;
	const char *pod;

	world_start(&w);
	world_put(&w, WORKLOAD("ReplicaSet", "r", "'replicas':1,"));
	world_run(&w, 1000);
	pod = arena_strdup(&w.arena, world_only(&w, "pods"));
	world_change(&w, "pods", pod, "{'metadata':{'finalizers':['x.io/f']}}");
	world_change(&w, "replicasets.apps", "r", "{'spec':{'replicas':0}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.terminatingReplicas"), "1");
	world_change(&w, "pods", pod, "{'metadata':{'labels':{'a':'other'}}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.terminatingReplicas"), "0");
	world_deinit(&w);
}

TEST(daemon_set, keeps_its_status_while_it_is_being_deleted)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, NODE("x"));
	world_put(&w, WORKLOAD("DaemonSet", "d", ""));
	world_run(&w, 1000);
	world_change(&w, "daemonsets.apps", "d",
		     "{'metadata':{'deletionTimestamp':'2026-01-01T00:00:01Z',"
		     "'finalizers':['foregroundDeletion']}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "daemonsets.apps", "n", "d", "status.updatedNumberScheduled"),
		  "1");
	world_deinit(&w);
}
