/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of each plugin by tables: a pod, a node and existing pods, with the reason of a rejection
 * or a score by Kubernetes' formula.
 */
#include "tests/unit/sched/world.h"

#define CONTAINER           "'containers':[{'name':'c','image':'i'}]"
#define REQUESTS(resources) "'containers':[{'name':'c','resources':{'requests':{" resources "}}}]"
#define ON(node)            "'nodeName':'" node "',"

struct filter_case {
	const char *node_labels, *node_spec; /* Of node n. */
	const char *there;                   /* Spec of an existing pod, or NULL. */
	const char *pod;                     /* Spec. */
	const char *want;
};

static void check_filter(enum plugin_id id, const struct filter_case *cases, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct world w;
		struct pod *p;

		world_init(&w);
		world_node(&w, "n", cases[i].node_labels, cases[i].node_spec);
		if (cases[i].there != NULL)
			world_pod(&w, "there", cases[i].there);
		p = world_pod(&w, "p", cases[i].pod);
		CHECK_STR(world_filter(&w, id, p, "n"), cases[i].want);
		world_deinit(&w);
	}
}

TEST(node_unschedulable, only_accepts_pods_that_tolerate_it)
{
	static const char refused[] = "never: node(s) were unschedulable";
	static const struct filter_case cases[] = {
		{ "", "", NULL, CONTAINER, "" },
		{ "", "'unschedulable':true", NULL, CONTAINER, refused },
		{ "", "'unschedulable':true", NULL,
		  CONTAINER
		  ",'tolerations':[{'key':'node.kubernetes.io/unschedulable','operator':'Exists'}]",
		  "" },
		{ "", "'unschedulable':true", NULL,
		  CONTAINER
		  ",'tolerations':[{'key':'node.kubernetes.io/unschedulable','operator':'Exists',"
		  "'effect':'NoExecute'}]",
		  refused },
		{ "", "'unschedulable':true", NULL,
		  CONTAINER ",'tolerations':[{'operator':'Exists'}]", "" },
	};

	check_filter(PLUGIN_NODE_UNSCHEDULABLE, cases, ARRAY_SIZE(cases));
}

TEST(taint_toleration, keys_values_and_effects)
{
	static const char refused[] = "never: node(s) had untolerated taint(s)";
	static const struct filter_case cases[] = {
		{ "", "'taints':[{'key':'k','value':'v','effect':'NoSchedule'}]", NULL, CONTAINER,
		  refused },
		{ "", "'taints':[{'key':'k','value':'v','effect':'NoExecute'}]", NULL, CONTAINER,
		  refused },
		{ "", "'taints':[{'key':'k','value':'v','effect':'PreferNoSchedule'}]", NULL,
		  CONTAINER, "" },
		{ "", "'taints':[{'key':'k','value':'v','effect':'NoSchedule'}]", NULL,
		  CONTAINER ",'tolerations':[{'key':'k','value':'v'}]", "" },
		{ "", "'taints':[{'key':'k','value':'v','effect':'NoSchedule'}]", NULL,
		  CONTAINER ",'tolerations':[{'key':'k','value':'w'}]", refused },
		{ "", "'taints':[{'key':'k','value':'v','effect':'NoSchedule'}]", NULL,
		  CONTAINER
		  ",'tolerations':[{'key':'k','operator':'Exists','effect':'NoSchedule'}]",
		  "" },
		{ "", "'taints':[{'key':'k','value':'v','effect':'NoSchedule'}]", NULL,
		  CONTAINER ",'tolerations':[{'key':'k','operator':'Exists','effect':'NoExecute'}]",
		  refused },
		{ "",
		  "'taints':[{'key':'k','effect':'NoSchedule'},{'key':'l','effect':'NoSchedule'}]",
		  NULL, CONTAINER ",'tolerations':[{'key':'k'}]", refused },
		{ "", "'taints':[{'key':'k','effect':'NoSchedule'}]", NULL,
		  CONTAINER ",'tolerations':[{'key':'k'}]", "" },
	};

	check_filter(PLUGIN_TAINT_TOLERATION, cases, ARRAY_SIZE(cases));
}

#define REQUIRED(terms)                                                                            \
	CONTAINER                                                                                  \
	",'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{"          \
	"'nodeSelectorTerms':[" terms "]}}}"

TEST(node_affinity, node_selector_and_required_terms)
{
	static const char refused[] = "never: node(s) didn't match Pod's node affinity/selector";
	static const struct filter_case cases[] = {
		{ "", "", NULL, CONTAINER, "skip" },
		{ "'disk':'ssd'", "", NULL, CONTAINER ",'nodeSelector':{'disk':'ssd'}", "" },
		{ "'disk':'hdd'", "", NULL, CONTAINER ",'nodeSelector':{'disk':'ssd'}", refused },
		{ "'disk':'ssd'", "", NULL, CONTAINER ",'nodeSelector':{'disk':'ssd','x':'y'}",
		  refused },
		{ "'n':'5'", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'Gt','values':['4']}]}"),
		  "" },
		{ "'n':'5'", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'Gt','values':['5']}]}"),
		  refused },
		{ "'n':'5'", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'Lt','values':['10']}]}"),
		  "" },
		{ "'n':'x'", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'Lt','values':['10']}]}"),
		  refused },
		{ "", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'NotIn','values':['1']}]}"),
		  "" },
		{ "", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'DoesNotExist'}]}"), "" },
		{ "'n':'1'", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'DoesNotExist'}]}"),
		  refused },
		{ "'n':'1'", "", NULL,
		  REQUIRED("{'matchExpressions':[{'key':'n','operator':'In','values':['2']}]},"
			   "{'matchExpressions':[{'key':'n','operator':'Exists'}]}"),
		  "" },
		{ "", "", NULL,
		  REQUIRED("{'matchFields':[{'key':'metadata.name','operator':'In','values':['n']}]"
			   "}"),
		  "" },
		{ "", "", NULL,
		  REQUIRED("{'matchFields':[{'key':'metadata.name','operator':'In','values':['m']}]"
			   "}"),
		  refused },
		{ "", "", NULL,
		  REQUIRED("{'matchFields':[{'key':'metadata.name','operator':'In','values':['m']},"
			   "{'key':'metadata.name','operator':'In','values':['n']}]}"),
		  "pod: pod affinity terms conflict" },
		/* An empty term matches no node. */
		{ "", "", NULL, REQUIRED("{}"), refused },
	};

	check_filter(PLUGIN_NODE_AFFINITY, cases, ARRAY_SIZE(cases));
}

#define PORT(members) "'containers':[{'name':'c','ports':[{'containerPort':80," members "}]}]"

TEST(node_ports, addresses_and_protocols)
{
	static const char refused[] = "node(s) didn't have free ports for the requested pod ports";
	static const struct filter_case cases[] = {
		{ "", "", ON("n") PORT("'hostPort':80"), CONTAINER, "skip" },
		{ "", "", ON("n") PORT("'hostPort':80"), PORT("'hostPort':80"), refused },
		{ "", "", ON("n") PORT("'hostPort':80"), PORT("'hostPort':81"), "" },
		{ "", "", ON("n") PORT("'hostPort':80"), PORT("'hostPort':80,'protocol':'UDP'"),
		  "" },
		{ "", "", ON("n") PORT("'hostPort':80,'hostIP':'10.0.0.1'"),
		  PORT("'hostPort':80,'hostIP':'10.0.0.2'"), "" },
		{ "", "", ON("n") PORT("'hostPort':80,'hostIP':'10.0.0.1'"), PORT("'hostPort':80"),
		  refused },
		{ "", "", ON("n") PORT("'hostPort':80"), PORT("'hostPort':80,'hostIP':'10.0.0.2'"),
		  refused },
		{ "", "", ON("n") PORT("'hostPort':80,'hostIP':'0.0.0.0'"),
		  PORT("'hostPort':80,'hostIP':'10.0.0.2'"), refused },
		/* The port of a sidecar is in use, too. */
		{ "", "",
		  ON("n") CONTAINER
		  ",'initContainers':[{'name':'s','restartPolicy':'Always','ports':["
		  "{'containerPort':1,'hostPort':80}]}]",
		  PORT("'hostPort':80"), refused },
	};

	check_filter(PLUGIN_NODE_PORTS, cases, ARRAY_SIZE(cases));
}

TEST(node_resources_fit, reports_all_missing_resources_and_whether_eviction_helps)
{
	static const struct filter_case cases[] = {
		{ "", "", NULL, REQUESTS("'cpu':'4','memory':'8Gi'"), "" },
		{ "", "", NULL, REQUESTS("'cpu':'4001m'"), "never: Insufficient cpu" },
		{ "", "", ON("n") REQUESTS("'cpu':'1'"), REQUESTS("'cpu':'3001m'"),
		  "Insufficient cpu" },
		{ "", "", ON("n") REQUESTS("'cpu':'1'"), REQUESTS("'cpu':'3'"), "" },
		{ "", "", ON("n") REQUESTS("'cpu':'1','memory':'1Gi'"),
		  REQUESTS("'cpu':'4','memory':'8Gi'"), "Insufficient cpu, Insufficient memory" },
		{ "", "", ON("n") REQUESTS("'cpu':'1','memory':'1Gi'"),
		  REQUESTS("'cpu':'4','memory':'9Gi'"),
		  "never: Insufficient cpu, Insufficient memory" },
		{ "", "", NULL, REQUESTS("'ephemeral-storage':'1'"),
		  "never: Insufficient ephemeral-storage" },
		{ "", "", NULL,
		  "'containers':[{'name':'c','resources':{'limits':{'x.io/"
		  "gpu':'1'},'requests':{'x.io/gpu':'1'}}}]",
		  "never: Insufficient x.io/gpu" },
		/* A pod without requests fits on a full node. */
		{ "", "", ON("n") REQUESTS("'cpu':'4','memory':'8Gi'"), CONTAINER, "" },
	};
	struct world w;

	check_filter(PLUGIN_NODE_RESOURCES_FIT, cases, ARRAY_SIZE(cases));
	world_init(&w);
	world_node_object(&w, "{'metadata':{'name':'n'},'status':{'allocatable':{'cpu':'4','memory'"
			      ":'8Gi','pods':'1'}}}");
	world_pod(&w, "there", ON("n") CONTAINER);
	CHECK_STR(world_filter(&w, PLUGIN_NODE_RESOURCES_FIT, world_pod(&w, "p", CONTAINER), "n"),
		  "Too many pods");
	world_deinit(&w);
}

TEST(node_resources_fit, least_allocated_uses_defaults_without_requests)
{
	static const struct {
		const char *there, *pod;
		int64_t want;
	} cases[] = {
		/* ((4000 - 1000) * 100 / 4000 + (8192 - 2048) * 100 / 8192) / 2 */
		{ NULL, REQUESTS("'cpu':'1','memory':'2Gi'"), 75 },
		/* cpu (4000 - 1100) * 100 / 4000 = 72, memory (8192 - 200 - 1024) * 100 / 8192 = 85
		 */
		{ ON("n") CONTAINER, REQUESTS("'cpu':'1','memory':'1Gi'"), 78 },
		/* cpu 97, memory 97 */
		{ NULL, CONTAINER, 97 },
		/* The request exceeds the node: 0. */
		{ ON("n") REQUESTS("'cpu':'4','memory':'8Gi'"), CONTAINER, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		world_init(&w);
		world_node(&w, "n", "", "");
		if (cases[i].there != NULL)
			world_pod(&w, "there", cases[i].there);
		CHECK_INT(world_score(&w, PLUGIN_NODE_RESOURCES_FIT,
				      world_pod(&w, "p", cases[i].pod), "n"),
			  cases[i].want);
		world_deinit(&w);
	}
}

TEST(node_resources_balanced_allocation, prefers_nodes_that_become_balanced)
{
	static const struct {
		const char *there, *pod;
		int64_t want;
	} cases[] = {
		/* Balanced before (100) and after (100): 50 + 50 / 2. */
		{ NULL, REQUESTS("'cpu':'1','memory':'2Gi'"), 75 },
		/* 0.5 and 0: std 0.25, 75 with, 100 without: 50 + (50 - 25) / 2. */
		{ NULL, REQUESTS("'cpu':'2'"), 62 },
		/* There 0.5 and 0 (75); with the pod 0.5 and 0.5 (100): 50 + (50 + 25) / 2. */
		{ ON("n") REQUESTS("'cpu':'2'"), REQUESTS("'memory':'4Gi'"), 87 },
		/* Without requests it is not scored. */
		{ NULL, CONTAINER, -1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		world_init(&w);
		world_node(&w, "n", "", "");
		if (cases[i].there != NULL)
			world_pod(&w, "there", cases[i].there);
		CHECK_INT(world_score(&w, PLUGIN_NODE_RESOURCES_BALANCED_ALLOCATION,
				      world_pod(&w, "p", cases[i].pod), "n"),
			  cases[i].want);
		world_deinit(&w);
	}
}

TEST(image_locality, size_scaled_by_the_share_of_nodes)
{
	struct world w;
	struct pod *p;

	world_init(&w);
	world_node_object(
		&w,
		"{'metadata':{'name':'a'},'status':{'images':[{'names':['big:latest'],'sizeBytes':"
		"1048576000},{'names':['small:v1'],'sizeBytes':1048576}]}}");
	world_node_object(
		&w,
		"{'metadata':{'name':'b'},'status':{'images':[{'names':['small:v1'],'sizeBytes':"
		"1048576}]}}");
	p = world_pod(&w, "p", "'containers':[{'name':'c','image':'big'}]");
	/* 1000 MiB on one of two nodes: 500 MiB of 23 to 1000 MiB. */
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), 48);
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "b"), 0);
	/* Two containers: the range is 23 to 2000 MiB. */
	p = world_pod(&w, "q",
		      "'containers':[{'name':'c','image':'big'},{'name':'d','image':'small:v1'}]");
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), 24);
	/* Less than 23 MiB counts as nothing. */
	p = world_pod(&w, "r", "'containers':[{'name':'d','image':'small:v1'}]");
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), 0);
	/* No node has the image: not scored. */
	p = world_pod(&w, "s", "'containers':[{'name':'d','image':'other'}]");
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), -1);
	world_deinit(&w);
}

TEST(volume_binding, prefers_the_nodes_with_a_copy)
{
	static const char *const cases[][2] = { { "a", "-> a" },
						{ "ab,x", "-> ab" },
						{ "abc,b", "-> b" } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		world_init(&w);
		world_node(&w, "a", "", "");
		world_node(&w, "ab", "", "");
		world_node(&w, "b", "", "");
		world_object(&w, OBJECT_CLAIM, "", "PersistentVolumeClaim",
			     "{'metadata':{'name':'c','namespace':'default','annotations':{'pv."
			     "kubernetes.io/bind-completed':'yes'}},'spec':{'volumeName':'v'}}");
		world_object(&w, OBJECT_VOLUME, "", "PersistentVolume",
			     arena_printf(&w.arena,
					  "{'metadata':{'name':'v','annotations':{'tripod.io/"
					  "current-copies':'%s'}}}",
					  cases[i][0]));
		world_pod(&w, "p",
			  "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}]");
		CHECK_STR(world_schedule(&w, "p", NULL), cases[i][1]);
		world_deinit(&w);
	}
}

#define USES_CLAIM "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}]"

TEST(volume_binding, a_claim_of_the_default_class_prefers_nodes_that_can_replicate)
{
	static const struct {
		const char *class, *label_of_c;
		int64_t lead;
	} cases[] = { { "replicated-or-local", "tripod.io/replicated-volumes", 200 },
		      { "replicated-or-local", "other", 0 },
		      { "local-path", "tripod.io/replicated-volumes", 0 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		struct pod *p;

		world_init(&w);
		world_node(&w, "a", "", "");
		world_node(&w, "b", "'tripod.io/replicated-volumes':'true'", "");
		world_node(&w, "c", arena_printf(&w.arena, "'%s':'true'", cases[i].label_of_c), "");
		world_object(&w, OBJECT_CLASS, "storage.k8s.io", "StorageClass",
			     arena_printf(&w.arena,
					  "{'metadata':{'name':'%s'},'provisioner':'p',"
					  "'volumeBindingMode':'WaitForFirstConsumer'}",
					  cases[i].class));
		world_object(&w, OBJECT_CLAIM, "", "PersistentVolumeClaim",
			     arena_printf(&w.arena,
					  "{'metadata':{'name':'c','namespace':'default'},"
					  "'spec':{'storageClassName':'%s'}}",
					  cases[i].class));
		p = world_pod(&w, "p", USES_CLAIM);
		CHECK_INT(world_score(&w, PLUGIN_VOLUME_BINDING, p, "b") -
				  world_score(&w, PLUGIN_VOLUME_BINDING, p, "a"),
			  cases[i].lead);
		world_deinit(&w);
	}
}

TEST(volume_restrictions, the_pods_of_a_replicated_volume_share_a_node)
{
	static const struct {
		const char *copies;
		bool is_deleting;
		const char *same, *other;
	} cases[] = {
		{ "a,b", false, "",
		  "never: node(s) unavailable due to a replicated volume in use on another node" },
		{ "a,b", true, "skip", "skip" },
		{ "", false, "skip", "skip" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		struct pod *p;

		world_init(&w);
		world_node(&w, "a", "", "");
		world_node(&w, "b", "", "");
		world_object(&w, OBJECT_CLAIM, "", "PersistentVolumeClaim",
			     "{'metadata':{'name':'c','namespace':'default'},'spec':{'volumeName':'"
			     "v'}}");
		world_object(&w, OBJECT_VOLUME, "", "PersistentVolume",
			     arena_printf(&w.arena,
					  "{'metadata':{'name':'v','annotations':{'tripod.io/"
					  "current-copies':'%s'}}}",
					  cases[i].copies));
		world_pod(&w, "old", "'nodeName':'a'," USES_CLAIM)->deleting = cases[i].is_deleting;
		p = world_pod(&w, "new", USES_CLAIM);
		CHECK_STR(world_filter(&w, PLUGIN_VOLUME_RESTRICTIONS, p, "a"), cases[i].same);
		CHECK_STR(world_filter(&w, PLUGIN_VOLUME_RESTRICTIONS, p, "b"), cases[i].other);
		world_deinit(&w);
	}
}

TEST(taint_toleration, scores_by_untolerated_soft_taints)
{
	static const char soft[] = "'taints':[{'key':'a','effect':'PreferNoSchedule'},"
				   "{'key':'b','effect':'PreferNoSchedule'}]";
	struct world w;
	struct pod *p;

	world_init(&w);
	world_node(&w, "two", "", soft);
	world_node(&w, "one", "", "'taints':[{'key':'a','effect':'PreferNoSchedule'}]");
	world_node(&w, "none", "", "");
	p = world_pod(&w, "p", CONTAINER);
	CHECK_INT(world_score(&w, PLUGIN_TAINT_TOLERATION, p, "two"), 0);
	CHECK_INT(world_score(&w, PLUGIN_TAINT_TOLERATION, p, "one"), 50);
	CHECK_INT(world_score(&w, PLUGIN_TAINT_TOLERATION, p, "none"), 100);
	p = world_pod(&w, "q", CONTAINER ",'tolerations':[{'key':'b','operator':'Exists'}]");
	CHECK_INT(world_score(&w, PLUGIN_TAINT_TOLERATION, p, "two"), 0);
	CHECK_INT(world_score(&w, PLUGIN_TAINT_TOLERATION, p, "one"), 0);
	world_deinit(&w);
}

TEST(node_affinity, scores_by_weights_of_preferred_terms)
{
	struct world w;
	struct pod *p;

	world_init(&w);
	world_node(&w, "a", "'z':'1','d':'ssd'", "");
	world_node(&w, "b", "'z':'1'", "");
	world_node(&w, "c", "", "");
	p = world_pod(
		&w, "p",
		CONTAINER
		",'affinity':{'nodeAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':["
		"{'weight':10,'preference':{'matchExpressions':[{'key':'z','operator':'Exists'}]}},"
		"{'weight':30,'preference':{'matchExpressions':[{'key':'d','operator':'In','values'"
		":"
		"['ssd']}]}}]}}");
	CHECK_INT(world_score(&w, PLUGIN_NODE_AFFINITY, p, "a"), 100);
	CHECK_INT(world_score(&w, PLUGIN_NODE_AFFINITY, p, "b"), 25);
	CHECK_INT(world_score(&w, PLUGIN_NODE_AFFINITY, p, "c"), 0);
	world_deinit(&w);
}

TEST(image_locality, image_volumes_count_but_do_not_widen_the_range)
{
	struct world w;
	struct pod *p;

	world_init(&w);
	world_node_object(&w, "{'metadata':{'name':'a'},'status':{'images':[{'names':['big:v1'],"
			      "'sizeBytes':1048576000}]}}");
	p = world_pod(&w, "p",
		      "'containers':[{'name':'c','image':'other'}],"
		      "'volumes':[{'name':'v','image':{'reference':'big:v1'}}]");
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), 100);
	world_deinit(&w);
}

#define ISCSI(iqn, more)     "'iscsi':{'targetPortal':'10.0.0.1','iqn':'" iqn "'" more "}"
#define RBD(monitors, image) "'rbd':{'monitors':[" monitors "],'pool':'p','image':'" image "'}"
#define READ_ONLY            ",'readOnly':true"

TEST(volume_restrictions, pods_of_a_node_share_a_disk_only_to_read_it)
{
	static const struct {
		const char *there, *wanted;
		bool conflict;
	} cases[] = {
		{ ISCSI("a", ""), ISCSI("a", ""), true },
		{ ISCSI("a", ""), ISCSI("b", ""), false },
		{ ISCSI("a", READ_ONLY), ISCSI("a", ""), true },
		{ ISCSI("a", READ_ONLY), ISCSI("a", READ_ONLY), false },
		{ ISCSI("a", ""), "'gcePersistentDisk':{'pdName':'a'}", false },
		{ "'gcePersistentDisk':{'pdName':'a'}", "'gcePersistentDisk':{'pdName':'a'}",
		  true },
		{ "'awsElasticBlockStore':{'volumeID':'a'" READ_ONLY "}",
		  "'awsElasticBlockStore':{'volumeID':'a'" READ_ONLY "}", true },
		{ RBD("'x','y'", "i"), RBD("'y','z'", "i"), true },
		{ RBD("'x'", "i"), RBD("'z'", "i"), false },
		{ RBD("'x'", "i"), RBD("'x'", "j"), false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		struct pod *p;

		world_init(&w);
		world_node(&w, "a", "", "");
		world_node(&w, "b", "", "");
		world_pod(&w, "there",
			  arena_printf(&w.arena, "'nodeName':'a','volumes':[{'name':'v',%s}]",
				       cases[i].there));
		p = world_pod(
			&w, "p",
			arena_printf(&w.arena, "'volumes':[{'name':'v',%s}]", cases[i].wanted));
		CHECK_STR(world_filter(&w, PLUGIN_VOLUME_RESTRICTIONS, p, "a"),
			  cases[i].conflict ? "node(s) had no available disk" : "");
		CHECK_STR(world_filter(&w, PLUGIN_VOLUME_RESTRICTIONS, p, "b"), "");
		world_deinit(&w);
	}
}

/* Labels k0 to k19999, and as many host ports: every second one, downwards from `last_port`. */
static struct pod *put_large_pod(struct world *w, const char *name, const char *spec, int last_port)
{
	scoped_buf text = { 0 };

	buf_printf(&text, "'metadata':{'name':'%s','labels':{", name);
	for (int i = 0; i < 20000; i++)
		buf_printf(&text, "%s'k%d':'%d'", i > 0 ? "," : "", i, i);
	buf_printf(&text, "}},'spec':{%s'containers':[{'name':'c','ports':[", spec);
	for (int i = 0; i < 20000; i++)
		buf_printf(&text, "%s{'hostPort':%d}", i > 0 ? "," : "", last_port - 2 * i);
	buf_add_str(&text, "]}]}");
	return world_pod_object(w, name, arena_text(&w->arena, buf_bytes(&text)));
}

TEST(node_ports, long_lists_of_ports_and_labels_are_searched)
{
	struct pod *there, *p;
	struct world w;

	world_init(&w);
	world_node(&w, "n", "", "");
	there = put_large_pod(&w, "there", ON("n"), 50000);
	p = put_large_pod(&w, "p", "", 50001);
	CHECK_INT(p->labels.count, 20000);
	CHECK(sched_labels_equal(&there->labels, &p->labels));
	CHECK(sched_labels_get(&p->labels, p->ns) == NULL);
	CHECK_STR(world_filter(&w, PLUGIN_NODE_PORTS, p, "n"), "");
	world_pod(&w, "one", ON("n") PORT("'hostPort':20001,'hostIP':'10.0.0.1'"));
	CHECK(strstr(world_filter(&w, PLUGIN_NODE_PORTS, p, "n"), "free ports") != NULL);
	world_deinit(&w);
}

TEST(image_locality, only_the_first_names_of_a_node_count_and_sizes_do_not_overflow)
{
	scoped_buf names = { 0 };
	struct world w;
	struct pod *p;

	world_init(&w);
	for (int i = 1; i < 4096; i++)
		buf_printf(&names, "'i:%d',", i);
	world_node_object(&w,
			  arena_printf(&w.arena,
				       "{'metadata':{'name':'a'},'status':{'images':[{'names':[%.*"
				       "s'i:last','i:beyond'],'sizeBytes':9223372036854775807}]}}",
				       BYTES_ARGS(names)));
	p = world_pod(&w, "p", "'containers':[{'image':'i:last'},{'image':'i:last'}]");
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), 100);
	p = world_pod(&w, "q", "'containers':[{'image':'i:beyond'}]");
	CHECK_INT(world_score(&w, PLUGIN_IMAGE_LOCALITY, p, "a"), -1);
	world_deinit(&w);
}

TEST(taint_toleration, a_long_list_tolerates_the_same_taints)
{
	static const struct {
		const char *toleration;
		bool fits;
	} cases[] = {
		{ "'operator':'Exists'", true },
		{ "'operator':'Exists','effect':'NoSchedule'", true },
		{ "'operator':'Exists','effect':'NoExecute'", false },
		{ "'operator':'Exists','key':'k'", true },
		{ "'key':'k','value':'v'", true },
		{ "'key':'k','value':'v','effect':'NoSchedule'", true },
		{ "'key':'k'", false },
		{ "'key':'other','value':'v'", false },
	};
	scoped_buf others = { 0 };
	struct world w;

	world_init(&w);
	world_node(&w, "n", "", "'taints':[{'key':'k','value':'v','effect':'NoSchedule'}]");
	for (int i = 0; i < 50; i++)
		buf_printf(&others, "{'key':'k','value':'%d'},{'key':'k%d'},", i, i);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct pod *p = world_pod(&w, "p",
					  arena_printf(&w.arena, "'tolerations':[%.*s{%s}]",
						       BYTES_ARGS(others), cases[i].toleration));

		CHECK_INT(world_filter(&w, PLUGIN_TAINT_TOLERATION, p, "n")[0] == '\0',
			  cases[i].fits);
	}
	world_deinit(&w);
}

TEST(pod_topology_spread, services_with_one_selector_need_its_memory_once)
{
	struct world w;
	struct decision d;
	size_t before;

	world_init(&w);
	world_node(&w, "a", "", "");
	world_node(&w, "b", "", "");
	for (int i = 0; i < 1000; i++)
		world_object(&w, OBJECT_SERVICE, "", "Service",
			     arena_printf(&w.arena,
					  "{'metadata':{'name':'s%d','namespace':'default'},'spec':"
					  "{'selector':{'k':'v'}}}",
					  i));
	world_pod_object(&w, "there", "'metadata':{'labels':{'k':'v'}},'spec':{'nodeName':'a'}");
	world_pod_object(&w, "p", "'metadata':{'labels':{'k':'v'}}");
	before = w.arena.used;
	CHECK_STR(world_schedule(&w, "p", &d), "-> b");
	CHECK(w.arena.used - before < 16384);
	world_deinit(&w);
}
