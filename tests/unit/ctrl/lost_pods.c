/* SPDX-License-Identifier: Apache-2.0 */
/* What the controllers do when masters find that the machine of a node has failed. */
#include "api/machinery/tripod/node_unreachable.h"
#include "tests/unit/ctrl/world.h"

#define READY          "{'type':'Ready','status':'True','lastHeartbeatTime':'2026-01-01T00:00:00Z'}"
#define TOLERATE(more) "{'key':'node.kubernetes.io/unreachable','operator':'Exists'" more "}"
#define FOR_SECONDS(n)                                                                             \
	"'tolerations':[" TOLERATE(",'effect':'NoExecute','tolerationSeconds':" #n) "],"
#define CLAIM(name) "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'" name "'}}],"
#define SHARED_AND(name)                                                                           \
	"'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'shared'}},"                  \
	"{'name':'w','persistentVolumeClaim':{'claimName':'" name "'}}],"
#define DEFAULT FOR_SECONDS(300)
#define LOST_AT "2026-01-01T00:00:05Z"

/* The ReplicaSet r with the ready Pod p on the node x, at the time LOST_AT. */
static void start(struct world *w, const char *in_template, const char *in_pod)
{
	world_start(w);
	for (const char *name = "xy"; *name != '\0'; name++)
		world_put(w,
			  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%c'},'status':{'"
			  "conditions':[" READY "]}}",
			  *name);
	for (int many = 0; many < 2; many++)
		world_put(w,
			  "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'%"
			  "s','namespace':'n'},'spec':{'accessModes':['%s']}}",
			  many ? "shared" : "own", many ? "ReadWriteMany" : "ReadWriteOnce");
	world_put(w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n','labels':"
		  "{'a':'b'}},'spec':{%s%s'nodeName':'x','containers':[{'name':'c','image':'i'}]},'"
		  "status':{'phase':'Running','conditions':[{'type':'Ready','status':'True'}]}}",
		  strstr(in_template, "nodeName") != NULL ? "" : in_template, in_pod);
	world_put(w,
		  "{'apiVersion':'apps/"
		  "v1','kind':'ReplicaSet','metadata':{'name':'r','namespace':'n'},'spec':{'"
		  "replicas':1,'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{'"
		  "labels':{'a':'b'}},'spec':{%s'containers':[{'name':'c','image':'i'}]}}}}",
		  in_template);
	world_run(w, 5000);
	CHECK_INT(fake_client_count(&w->client, "pods"), 1);
}

/* reason NULL: the agent reports again. */
static void set_machine(struct world *w, const char *reason)
{
	const char *condition =
		reason == NULL
			? ""
			: arena_printf(
				  &w->arena,
				  ",{'type':'" NODE_UNREACHABLE
				  "','status':'True','reason':'%s','lastTransitionTime':'" LOST_AT
				  "'}",
				  reason);
	char *patch = arena_printf(&w->arena, "{'status':{'conditions':[" READY "%s]}}", condition);

	for (char *c = strchr(patch, '\''); c != NULL; c = strchr(c, '\''))
		*c = '"';
	fake_client_change(&w->client, "nodes", "", "x", patch);
	world_run(w, 100);
}

static bool has_text(struct world *w, const char *resource, const char *name, const char *path,
		     const char *text)
{
	return strstr(world_field(w, resource, strcmp(resource, "nodes") == 0 ? "" : "n", name,
				  path),
		      text) != NULL;
}

static bool is_deleted(struct world *w)
{
	return world_field(w, "pods", "n", "p", "metadata.name")[0] == '\0' ||
	       has_text(w, "pods", "p", "metadata.deletionTimestamp", "2026");
}

TEST(lost_pods, a_machine_that_is_awaited_only_loses_its_traffic)
{
	struct world w;

	start(&w, "", FOR_SECONDS(0));
	set_machine(&w, NODE_AWAITED);
	world_run(&w, 30000);
	CHECK(has_text(&w, "pods", "p", "status.conditions", "False"));
	CHECK(has_text(&w, "nodes", "x", "spec.taints", "NoSchedule"));
	CHECK(!has_text(&w, "nodes", "x", "spec.taints", "NoExecute"));
	CHECK(!has_text(&w, "nodes", "x", "status.conditions", "Unknown"));
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	set_machine(&w, NULL);
	CHECK_STR(world_field(&w, "nodes", "", "x", "spec.taints"), "");
	CHECK(!is_deleted(&w));
	world_deinit(&w);
}

TEST(lost_pods, which_get_a_replacement)
{
	static const struct {
		const char *name, *in_template, *in_pod;
		int after_s; /* -1: not within the grace period. */
	} cases[] = {
		{ "the default toleration", "", DEFAULT, 0 },
		{ "no toleration", "", "", 0 },
		{ "a short one", FOR_SECONDS(20), "", 20 },
		{ "one of a webhook", "", FOR_SECONDS(30), 30 },
		{ "the default one, written by the user", DEFAULT, "", -1 },
		{ "one without end", "'tolerations':[" TOLERATE(",'effect':'NoExecute'") "],", "",
		  -1 },
		{ "one of NoSchedule", "'tolerations':[" TOLERATE(",'effect':'NoSchedule'") "],",
		  "", -1 },
		{ "a fixed node", "'nodeName':'x',", DEFAULT, -1 },
		{ "a shared volume", CLAIM("shared"), DEFAULT, 0 },
		{ "a volume of its own", CLAIM("own"), DEFAULT, -1 },
		{ "a shared volume twice", SHARED_AND("shared"), DEFAULT, 0 },
		{ "its own after a shared volume", SHARED_AND("own"), DEFAULT, -1 },
		{ "an unknown volume", CLAIM("other"), DEFAULT, -1 },
		{ "files of the node", "'volumes':[{'name':'v','hostPath':{'path':'/data'}}],",
		  DEFAULT, -1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		int after_s = 0;

		start(&w, cases[i].in_template, cases[i].in_pod);
		set_machine(&w, NODE_NOT_ANSWERING);
		if (fake_client_count(&w.client, "pods") != (cases[i].after_s == 0 ? 2 : 1))
			test_fail(__FILE__, __LINE__, "%s: before the machine is lost",
				  cases[i].name);
		set_machine(&w, NODE_MACHINE_LOST);
		for (; after_s < 40 && fake_client_count(&w.client, "pods") == 1; after_s++)
			world_run(&w, 1000);
		if ((after_s < 40 ? after_s : -1) != cases[i].after_s)
			test_fail(__FILE__, __LINE__, "%s: after %d s", cases[i].name, after_s);
		CHECK(has_text(&w, "nodes", "x", "status.conditions", "Unknown"));
		CHECK(!has_text(&w, "nodes", "x", "spec.taints", "NoExecute"));
		CHECK(!is_deleted(&w));
		world_deinit(&w);
	}
}

TEST(lost_pods, the_replacement_waits_for_the_taint_of_the_node)
{
	struct world w;

	start(&w, "", DEFAULT);
	fake_client_fail(&w.client, &(struct fake_fault){ .resource = "nodes",
							  .code = ERR_UNAVAILABLE,
							  .message = "busy",
							  .times = 8 });
	set_machine(&w, NODE_NOT_ANSWERING);
	CHECK(has_text(&w, "pods", "p", "status.conditions", "False"));
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	world_run(&w, 20000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}

TEST(lost_pods, one_that_asks_for_fencing_waits_for_it)
{
	struct world w;

	start(&w, "", DEFAULT);
	world_change(&w, "pods", "p", "{'metadata':{'annotations':{'tripod.io/fencing':'true'}}}");
	set_machine(&w, NODE_MACHINE_LOST);
	world_run(&w, 30000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	world_deinit(&w);
}

static const char *find_replacement(struct world *w)
{
	const char *name = strstr(world_events(w), "Created pod: ");

	CHECK(name != NULL);
	name += strlen("Created pod: ");
	return arena_strndup(&w->arena, name, strcspn(name, "\n"));
}

TEST(lost_pods, the_old_one_is_deleted_when_its_replacement_is_ready)
{
	struct world w;

	start(&w, "", DEFAULT);
	set_machine(&w, NODE_MACHINE_LOST);
	world_set_pod(&w, find_replacement(&w), "Running", false);
	world_run(&w, 1000);
	CHECK(!is_deleted(&w));
	world_set_pod(&w, find_replacement(&w), "Running", true);
	world_run(&w, 100);
	CHECK(is_deleted(&w));
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "r", "status.readyReplicas"), "1");
	world_deinit(&w);
}

TEST(lost_pods, the_old_one_stays_if_its_machine_returns_before)
{
	struct world w;

	start(&w, "", DEFAULT);
	set_machine(&w, NODE_MACHINE_LOST);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	set_machine(&w, NULL);
	CHECK(!is_deleted(&w));
	CHECK(strstr(world_events(&w),
		     arena_printf(&w.arena, "Deleted pod: %s", find_replacement(&w))) != NULL);
	world_deinit(&w);
}

TEST(lost_pods, the_replacement_stays_while_only_the_kernel_is_back)
{
	struct world w;

	start(&w, "", DEFAULT);
	set_machine(&w, NODE_MACHINE_LOST);
	fake_client_change(&w.client, "nodes", "", "x",
			   "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":"
			   "\"Unknown\",\"reason\":\"" NODE_MACHINE_LOST
			   "\",\"lastTransitionTime\":\"" LOST_AT "\"}]}}");
	world_run(&w, 10000);
	CHECK(!has_text(&w, "nodes", "x", "status.conditions", NODE_UNREACHABLE));
	CHECK(strstr(world_events(&w), "Deleted pod") == NULL);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}

TEST(lost_pods, a_deployment_that_allows_no_surge_gets_no_second_pod)
{
	static const struct {
		const char *strategy;
		size_t pods;
	} cases[] = {
		{ "'Recreate'", 1 },
		{ "'RollingUpdate'", 2 },
		{ "'RollingUpdate','rollingUpdate':{'maxSurge':0}", 1 },
		{ "'RollingUpdate','rollingUpdate':{'maxSurge':'0%'}", 1 },
		{ "'RollingUpdate','rollingUpdate':{'maxSurge':'1%'}", 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start(&w, "", DEFAULT);
		/* It adopts the ReplicaSet. */
		world_put(&w,
			  "{'apiVersion':'apps/"
			  "v1','kind':'Deployment','metadata':{'name':'d','namespace':'n'},'spec':{"
			  "'replicas':1,'paused':true,'strategy':{'type':%s},'selector':{'"
			  "matchLabels':{'a':'b'}},'template':{'metadata':{'labels':{'a':'b'}},'"
			  "spec':{'containers':[{'name':'c','image':'i'}]}}}}",
			  cases[i].strategy);
		world_change(&w, "replicasets.apps", "r", "{'metadata':{'labels':{'a':'b'}}}");
		world_run(&w, 100);
		CHECK(has_text(&w, "replicasets.apps", "r", "metadata.ownerReferences",
			       "Deployment"));
		set_machine(&w, NODE_MACHINE_LOST);
		CHECK_INT(fake_client_count(&w.client, "pods"), cases[i].pods);
		world_deinit(&w);
	}
}

TEST(lost_pods, a_refused_replacement_is_tried_each_minute)
{
	const int refusals = 22; /* Doubled so often, the delay would be 1000 s. */
	struct world w;

	start(&w, "", "");
	fake_client_fail(&w.client, &(struct fake_fault){ .verb = "create",
							  .resource = "pods",
							  .code = ERR_FORBIDDEN,
							  .message = "exceeded quota",
							  .times = refusals });
	set_machine(&w, NODE_MACHINE_LOST);
	world_run(&w, 5 * 60 * 1000);
	CHECK(has_text(&w, "replicasets.apps", "r", "status.conditions", "exceeded quota"));
	world_run(&w, 6 * 60 * 1000);
	CHECK(!has_text(&w, "replicasets.apps", "r", "status.conditions", "exceeded quota"));
	world_deinit(&w);
}

TEST(lost_pods, evictions_begin_after_the_usual_grace_period)
{
	struct world w;

	start(&w, "", DEFAULT);
	set_machine(&w, NODE_MACHINE_LOST);
	world_run(&w, 30000);
	fake_client_change(&w.client, "nodes", "", "y",
			   "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\","
			   "\"lastHeartbeatTime\":\"2026-01-01T00:00:35Z\"}]}}");
	world_run(&w, 10000);
	CHECK(!has_text(&w, "nodes", "x", "spec.taints", "NoExecute"));
	world_run(&w, 10000);
	CHECK(has_text(&w, "nodes", "x", "spec.taints", "NoExecute"));
	world_deinit(&w);
}

TEST(pod_gc, number_of_finished_pods_can_be_set)
{
	struct world w;

	world_init(&w);
	w.settings.ended_pods_max = 2;
	world_open_manager(&w, 0);
	world_lead(&w, 0);
	for (int i = 0; i < 5; i++)
		world_put(&w,
			  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%d',"
			  "'namespace':'a'},'status':{'phase':'Failed'}}",
			  i);
	world_run(&w, 30000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}
