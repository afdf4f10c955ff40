/* SPDX-License-Identifier: Apache-2.0 */
/* What masters do about the fencing Lease of a node. Objects are JSON with ' instead of ". */
#include "api/machinery/tripod/fencing.h"
#include "ctrl/node/fencing_decide.h"
#include "tests/unit/ctrl/world.h"

#define LEASES      "leases.coordination.k8s.io"
#define ATTACHMENTS "volumeattachments.storage.k8s.io"
#define LEASE       FENCING_LEASE_PREFIX "x"
#define ASKS        "'" FENCING_ANNOTATION "':'true'"
#define WAIT_MS     17000

TEST(fencing, decisions_about_a_lease)
{
	static const struct {
		struct fencing_view view;
		enum fencing_action at_once, later;
	} cases[] = {
		{ { 7, 16, false, true, false }, FENCING_WAIT, FENCING_REVOKE },
		{ { 7, 16, false, true, true }, FENCING_WAIT, FENCING_REVOKE },
		{ { 7, 16, false, false, false }, FENCING_WAIT, FENCING_DELETE_LEASE },
		{ { 7, 17, false, true, false }, FENCING_WAIT, FENCING_WAIT },
		{ { 7, 0, false, true, false }, FENCING_WAIT, FENCING_WAIT },
		{ { 7, 16, true, true, true }, FENCING_DELETE_PODS, FENCING_DELETE_PODS },
		{ { 7, 16, true, false, false }, FENCING_WAIT, FENCING_WAIT },
		{ { 7, 16, true, false, true }, FENCING_DELETE_LEASE, FENCING_DELETE_LEASE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct fencing_view *v = &cases[i].view;
		struct fencing_watch w = { 0 };
		uint64_t again_ms;

		/* The first time may be from before a pause. */
		if (fencing_decide(&w, v, 0, &again_ms) != cases[i].at_once ||
		    fencing_decide(&w, v, 60000, &again_ms) != cases[i].at_once ||
		    fencing_decide(&w, v, 60000 + WAIT_MS - 1, &again_ms) != cases[i].at_once ||
		    fencing_decide(&w, v, 60000 + WAIT_MS, &again_ms) != cases[i].later)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
}

static void put_pod(struct world *w, const char *name, const char *node, const char *annotations,
		    const char *lease, const char *claim)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'n',"
		  "'annotations':{%s}},'spec':{'nodeName':'%s','containers':[{'name':'c','image':'"
		  "i'}],"
		  "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'%s'}}]},"
		  "'status':{'phase':'Running','conditions':[{'type':'%s','status':'True',"
		  "'message':'" FENCING_BOUND_TO "%s'}]}}",
		  name, annotations, node, claim, lease[0] != '\0' ? FENCING_CONDITION : "Other",
		  lease);
}

static void put_lease(struct world *w, const char *ns, const char *name, int count)
{
	world_put(w,
		  "{'apiVersion':'coordination.k8s.io/v1','kind':'Lease','metadata':{'name':'%s',"
		  "'namespace':'%s','uid':'%s','finalizers':['" FENCING_FINALIZER
		  "']},'spec':{'leaseDurationSeconds':16,'"
		  "leaseTransitions':%d}}",
		  name, ns, strcmp(name, LEASE) == 0 ? "lease" : name, count);
}

/* The Pod p on the node x is bound to its Lease, which has just been renewed, and has a disk. */
static void start(struct world *w)
{
	world_start(w);
	for (const char *name = "xy"; *name != '\0'; name++)
		world_put(w,
			  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%c'},'status':{"
			  "'volumesInUse':['kubernetes.io/csi/d^h','kubernetes.io/csi/d^other'],"
			  "'conditions':[{'type':'Ready','status':'True'}]}}",
			  *name);
	world_put(
		w,
		"{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'v'},'spec':{"
		"'capacity':{'storage':'1Gi'},'accessModes':['ReadWriteOnce'],'claimRef':{"
		"'name':'c','namespace':'n','uid':'u'},'csi':{'driver':'d','volumeHandle':'h'}}}");
	world_put(w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c',"
		     "'namespace':'n','uid':'u','annotations':{'pv.kubernetes.io/bind-completed':"
		     "'yes'}},'spec':{'accessModes':['ReadWriteOnce'],'volumeName':'v'},'status':{"
		     "'phase':'Bound'}}");
	put_pod(w, "p", "x", ASKS, "lease", "c");
	world_run(w, 1000);
	CHECK_INT(fake_client_count(&w->client, ATTACHMENTS), 1);
	put_lease(w, "kube-node-lease", "x", 0);
	put_lease(w, FENCING_NAMESPACE, LEASE, 0);
}

static bool has_pod(struct world *w, const char *name)
{
	return world_field(w, "pods", "n", name, "metadata.name")[0] != '\0';
}

static bool has_lease(struct world *w)
{
	return world_field(w, LEASES, FENCING_NAMESPACE, LEASE, "metadata.name")[0] != '\0';
}

static bool is_tainted(struct world *w)
{
	return strstr(world_field(w, "nodes", "", "x", "spec.taints"), FENCING_TAINT) != NULL;
}

TEST(fencing, pod_and_volume_leave_the_node_after_the_lease_and_the_margin)
{
	struct world w;

	start(&w);
	world_run(&w, WAIT_MS - 1);
	CHECK(has_pod(&w, "p") && !is_tainted(&w));
	CHECK_INT(fake_client_count(&w.client, ATTACHMENTS), 1);
	world_run(&w, 100);
	CHECK(!has_pod(&w, "p") && is_tainted(&w));
	CHECK_INT(fake_client_count(&w.client, ATTACHMENTS), 0);
	CHECK_STR(world_field(&w, "nodes", "", "x", "status.volumesInUse"),
		  "[\"kubernetes.io/csi/d^other\"]");
	CHECK(strstr(world_events(&w), "FencingLeaseRevoked: The node has not renewed its fencing "
				       "lease for 17 s") != NULL);
	CHECK(strstr(world_events(&w), "Fenced: Node x has not renewed") != NULL);
	world_run(&w, 20000);
	CHECK(has_lease(&w) && is_tainted(&w));
	put_lease(&w, "kube-node-lease", "x", 1);
	world_run(&w, 100);
	CHECK(!has_lease(&w) && !is_tainted(&w));
	world_deinit(&w);
}

TEST(fencing, only_pods_of_the_node_that_ask_and_are_bound_are_deleted)
{
	static const char *const others[] = { "unbound", "of-older-lease", "elsewhere", "plain" };
	struct world w;

	start(&w);
	put_pod(&w, others[0], "x", ASKS, "", "none");
	put_pod(&w, others[1], "x", ASKS, "older", "none");
	put_pod(&w, others[2], "y", ASKS, "lease", "none");
	put_pod(&w, others[3], "x", "", "lease", "c");
	world_run(&w, WAIT_MS + 100);
	CHECK(!has_pod(&w, "p"));
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		CHECK_STR(world_field(&w, "pods", "n", others[i], "status.phase"), "\"Running\"");
	CHECK(strstr(world_events(&w),
		     "1 FencingUnavailable: The pod asks for fencing, but node x") != NULL);
	/* The last one may still use the disk. */
	CHECK(strstr(world_field(&w, "nodes", "", "x", "status.volumesInUse"), "d^h") != NULL);
	world_deinit(&w);
}

TEST(fencing, a_renewal_that_the_leader_has_not_seen_defeats_the_revocation)
{
	struct world w;

	start(&w);
	world_run(&w, WAIT_MS - 100);
	w.client.held = LEASES;
	put_lease(&w, FENCING_NAMESPACE, LEASE, 1);
	world_run(&w, 5000);
	CHECK(has_pod(&w, "p") && !is_tainted(&w));
	CHECK_STR(world_field(&w, LEASES, FENCING_NAMESPACE, LEASE, "metadata.annotations"), "");
	w.client.held = NULL;
	world_run(&w, WAIT_MS - 100);
	CHECK(has_pod(&w, "p"));
	world_run(&w, 3000);
	CHECK(!has_pod(&w, "p"));
	world_deinit(&w);
}

TEST(fencing, a_new_leader_waits_the_whole_time_again)
{
	struct world w;

	start(&w);
	world_open_manager(&w, 1);
	world_run(&w, WAIT_MS - 100);
	world_lead(&w, 1);
	world_run(&w, WAIT_MS - 100);
	CHECK(has_pod(&w, "p"));
	world_run(&w, 1000);
	CHECK(!has_pod(&w, "p"));
	world_deinit(&w);
}

TEST(fencing, a_lease_without_pods_is_deleted_and_taints_nothing)
{
	struct world w;

	start(&w);
	world_set_pod(&w, "p", "Succeeded", false);
	world_run(&w, WAIT_MS + 100);
	CHECK(has_pod(&w, "p") && !has_lease(&w) && !is_tainted(&w));
	world_deinit(&w);
}

TEST(fencing, a_pod_that_has_ended_but_waits_for_its_node_is_deleted)
{
	struct world w;

	start(&w);
	world_change(&w, "pods", "p",
		     "{'metadata':{'deletionTimestamp':'2020-01-01T00:00:00Z',"
		     "'deletionGracePeriodSeconds':30},'status':{'phase':'Succeeded'}}");
	world_run(&w, WAIT_MS - 1);
	CHECK(has_pod(&w, "p"));
	world_run(&w, 1000);
	CHECK(!has_pod(&w, "p"));
	CHECK_INT(fake_client_count(&w.client, ATTACHMENTS), 0);
	world_deinit(&w);
}

TEST(fencing, the_deletion_of_a_node_does_not_shorten_its_lease)
{
	struct world w;

	start(&w);
	put_pod(&w, "plain", "x", "", "", "none");
	world_change(&w, "pods", "p",
		     "{'metadata':{'deletionTimestamp':'2020-01-01T00:00:00Z',"
		     "'deletionGracePeriodSeconds':30}}");
	fake_client_remove(&w.client, "nodes", "", "x");
	for (int i = 1; i <= 10; i++) {
		put_lease(&w, FENCING_NAMESPACE, LEASE, i);
		world_run(&w, 10000);
	}
	CHECK(!has_pod(&w, "plain"));
	CHECK_STR(world_field(&w, "pods", "n", "p", "status.phase"), "\"Running\"");
	world_run(&w, WAIT_MS);
	CHECK(!has_pod(&w, "p") && !has_lease(&w));
	world_deinit(&w);
}

TEST(fencing, a_pod_that_a_lost_node_cannot_have_started_fails)
{
	static const struct {
		const char *feature, *ready, *created, *is_controller, *status;
		bool fails;
	} cases[] = {
		{ FENCING_FEATURE, "Unknown", "2020", "true", "", true },
		{ "Other", "Unknown", "2020", "true", "", false },
		{ FENCING_FEATURE, "True", "2020", "true", "", false },
		{ FENCING_FEATURE, "False", "2020", "true", "", false },
		{ FENCING_FEATURE, "Unknown", "2022", "true", "", false },
		{ FENCING_FEATURE, "Unknown", "2020", "false", "", false },
		{ FENCING_FEATURE, "Unknown", "2020", "true", ",'startTime':'2020-01-01T00:00:00Z'",
		  false },
		{ FENCING_FEATURE, "Unknown", "2020", "true",
		  ",'conditions':[{'type':'" FENCING_CONDITION "','message':'" FENCING_BOUND_TO
		  "a'}]",
		  false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *objects = mem_printf(
			"{'apiVersion':'v1','kind':'Node','metadata':{'name':'x'},'status':{"
			"'declaredFeatures':['%s'],'conditions':[{'type':'Ready','status':'%s',"
			"'lastTransitionTime':'2021-01-01T00:00:00Z'}]}}\n"
			"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n',"
			"'creationTimestamp':'%s-01-01T00:00:00Z','annotations':{" ASKS "},"
			"'ownerReferences':[{'apiVersion':'apps/v1','kind':'StatefulSet',"
			"'name':'s','uid':'s','controller':%s}]},'spec':{'nodeName':'x'},"
			"'status':{'phase':'Pending'%s}}",
			cases[i].feature, cases[i].ready, cases[i].created, cases[i].is_controller,
			cases[i].status);
		const char *plan;
		struct world w;

		for (char *c = strchr(objects, '\''); c != NULL; c = strchr(c, '\''))
			*c = '"';
		world_init(&w);
		plan = world_plan(&w, &fencing_controller, objects, "n", "p", "");
		if ((strstr(plan, "patch") != NULL) != cases[i].fails)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, plan);
		world_deinit(&w);
	}
}

TEST(fencing, a_pod_that_is_set_aside_holds_only_the_volumes_of_its_namespace)
{
	static const struct {
		const char *ns;
		size_t attachments;
	} cases[] = { { "n", 1 }, { "other", 0 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start(&w);
		world_set_aside(fencing_controller.name, "pods", cases[i].ns, "q");
		world_put(
			&w,
			"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'q','namespace':'%s'},"
			"'spec':{'nodeName':'x'}}",
			cases[i].ns);
		world_run(&w, WAIT_MS + 100);
		CHECK(!has_pod(&w, "p"));
		CHECK_INT(fake_client_count(&w.client, ATTACHMENTS), cases[i].attachments);
		world_deinit(&w);
	}
}

TEST(fencing, continues_within_two_seconds_after_many_failures)
{
	struct world w;

	start(&w);
	world_refuse(&w, "delete", "pods");
	world_run(&w, WAIT_MS + 25000);
	CHECK(has_pod(&w, "p") && is_tainted(&w));
	w.client.fault_count = 0;
	world_run(&w, 2100);
	CHECK(!has_pod(&w, "p"));
	world_deinit(&w);
}
