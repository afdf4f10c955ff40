/* SPDX-License-Identifier: Apache-2.0 */
/* The built-in provisioner of local volumes. Objects are JSON with ' instead of ". */
#include "api/machinery/tripod/local_path.h"
#include "ctrl/volume/local_path/local_path.h"
#include "tests/unit/ctrl/world.h"

static void put_object(struct world *w, const char *object)
{
	char *s = arena_strdup(&w->arena, object);

	for (char *c = s; *c != '\0'; c++)
		if (*c == '\'')
			*c = '"';
	fake_client_put(&w->client, s);
}

#define CLASS(notes)                                                                               \
	"{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','metadata':{'name':'local-path'," \
	"'annotations':{" notes "}},'provisioner':'rancher.io/local-path','volumeBindingMode':"    \
	"'WaitForFirstConsumer'}"
#define BUILT_IN "'tripod.io/provisioner':'built-in'"
#define CLAIM(modes, notes)                                                                        \
	"{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c','namespace':"    \
	"'n','uid':'u','annotations':{" notes "}},'spec':{'storageClassName':'local-path',"        \
	"'accessModes':['" modes "'],'resources':{'requests':{'storage':'1Gi'}}}}"
#define SELECTED "'volume.kubernetes.io/selected-node':'a'"
#define NODE(name, ready, notes)                                                                   \
	"{'apiVersion':'v1','kind':'Node','metadata':{'name':'" name                               \
	"','uid':'node','labels':{'kubernetes.io/hostname':'" name "'},'annotations':{" notes      \
	"}},'status':{'conditions':[{'type':'Ready','status':'" ready "'}]}}"

static void start(struct world *w, const char *class)
{
	world_start(w);
	put_object(w, class);
	put_object(w, NODE("a", "True", ""));
	w->client.node_answer = "{\"path\":\"/data/pvc-u_n_c\"}";
	world_run(w, 100);
}

static const char *claim_field(struct world *w, const char *path)
{
	return world_field(w, "persistentvolumeclaims", "n", "c", path);
}

static const char *volume_field(struct world *w, const char *path)
{
	return world_field(w, "persistentvolumes", "", "pvc-u", path);
}

static bool has_event(struct world *w, const char *text)
{
	return strstr(world_events(w), text) != NULL;
}

TEST(local_path, a_claim_gets_a_directory_on_the_selected_node)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, CLAIM("ReadWriteOnce", ""));
	world_run(&w, 1000);
	CHECK_STR(volume_field(&w, "spec"), "");
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	CHECK_STR(volume_field(&w, "spec.hostPath"),
		  "{\"path\":\"/data/pvc-u_n_c\",\"type\":\"Directory\"}");
	CHECK_STR(volume_field(&w, "spec.nodeAffinity.required.nodeSelectorTerms"),
		  "[{\"matchExpressions\":[{\"key\":\"kubernetes.io/hostname\",\"operator\":"
		  "\"In\",\"values\":[\"a\"]}]}]");
	CHECK_STR(claim_field(&w, "status.phase"), "\"Bound\"");
	CHECK(strstr((const char *)w.client.transcript.data, "localVolumes/create") != NULL);
	/* No other provisioner may feel responsible. */
	CHECK(strstr(claim_field(&w, "metadata.annotations"), "storage-provisioner") == NULL);
	world_deinit(&w);
}

TEST(local_path, a_claim_with_a_selector_gets_an_event_before_it_has_a_node)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c',"
		       "'namespace':'n','uid':'u'},'spec':{'storageClassName':'local-path',"
		       "'selector':{'matchLabels':{'a':'b'}},'accessModes':['ReadWriteOnce'],"
		       "'resources':{'requests':{'storage':'1Gi'}}}}");
	world_run(&w, 1000);
	CHECK(has_event(&w, "Selector is not supported; the claim waits for a PersistentVolume"));
	CHECK_STR(volume_field(&w, "spec"), "");
	world_deinit(&w);
}

static size_t count_node_calls(const struct world *w)
{
	size_t n = 0;

	LIST_FOR(link, &w->client.calls) {
		n += strcmp(container_of(link, struct client_call, link)->target.resource,
			    "nodes") == 0;
	}
	return n;
}

TEST(local_path, many_claims_share_a_few_connections_to_agents)
{
	struct world w;
	size_t most = 0;

	start(&w, CLASS(BUILT_IN));
	for (int i = 0; i < 40; i++)
		put_object(&w, arena_printf(&w.arena,
					    "{'apiVersion':'v1','kind':'PersistentVolumeClaim',"
					    "'metadata':{'name':'c%d','namespace':'n','uid':'u%d',"
					    "'annotations':{" SELECTED "}},'spec':{"
					    "'storageClassName':'local-path','accessModes':["
					    "'ReadWriteOnce'],'resources':{'requests':{"
					    "'storage':'1Gi'}}}}",
					    i, i));
	do
		most = max(most, count_node_calls(&w));
	while (fake_client_step(&w.client) || fake_clock_step(&w.clock, 60000));
	CHECK_INT(most, LOCAL_PATH_RUNS_MAX);
	CHECK_INT(fake_client_count(&w.client, "persistentvolumes"), 40);
	world_deinit(&w);
}

#define FREE "'" LOCAL_PATH_FREE_NOTE "':'1'"

static bool has_called(struct world *w, const char *path)
{
	return memmem(w->client.transcript.data, w->client.transcript.len, path, strlen(path)) !=
	       NULL;
}

TEST(local_path, a_node_that_returns_removes_directories_without_a_volume)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	w.client.node_answer = "{\"empty\":[\"pvc-u_n_c\",\"mine\"]}";
	put_object(&w, NODE("a", "Unknown", FREE));
	world_run(&w, 1000);
	CHECK(!has_called(&w, "localVolumes/list"));
	put_object(&w, NODE("a", "True", FREE));
	world_run(&w, 1000);
	CHECK(has_called(&w, "localVolumes/list"));
	CHECK(!has_called(&w, "localVolumes/removeEmpty"));
	w.client.node_answer = "{\"empty\":[\"pvc-gone_n_c\"]}";
	put_object(&w, NODE("a", "Unknown", FREE));
	world_run(&w, 1000);
	put_object(&w, NODE("a", "True", FREE));
	world_run(&w, 1000);
	CHECK(has_called(&w, "localVolumes/removeEmpty"));
	world_deinit(&w);
}

TEST(local_path, claims_of_other_classes_are_left_to_the_external_provisioner)
{
	struct world w;

	start(&w, CLASS(""));
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	CHECK_STR(volume_field(&w, "spec"), "");
	CHECK(strstr(claim_field(&w, "metadata.annotations"),
		     "\"volume.kubernetes.io/storage-provisioner\":\"rancher.io/local-path\"") !=
	      NULL);
	world_deinit(&w);
}

TEST(local_path, a_node_that_cannot_have_the_volume_is_deselected)
{
	static const struct {
		const char *node, *event;
		enum err_code code; /* The agent's answer. */
		bool deselected;
	} cases[] = {
		{ NODE("a", "True", ""), "node \"a\": no space", ERR_NO_SPACE, true },
		{ NODE("a", "True", ""), "node \"a\": no space", ERR_NOT_FOUND, true },
		{ NODE("a", "Unknown", ""), "node \"a\": the node is not ready", ERR_OK, true },
		{ NODE("a", "True", ""), "\"local-path\": no space", ERR_INTERNAL, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start(&w, CLASS(BUILT_IN));
		put_object(&w, cases[i].node);
		if (cases[i].code != ERR_OK)
			fake_client_fail(&w.client, &(struct fake_fault){ .verb = "create",
									  .resource = "nodes",
									  .code = cases[i].code,
									  .message = "no space",
									  .times = 1 });
		world_run(&w, 100);
		put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
		world_run(&w, 100);
		CHECK(has_event(&w, cases[i].event));
		CHECK((strstr(claim_field(&w, "metadata"), "selected-node") == NULL) ==
		      cases[i].deselected);
		/* Other errors are temporary. */
		world_run(&w, 10000);
		CHECK((volume_field(&w, "spec")[0] == '\0') == cases[i].deselected);
		world_deinit(&w);
	}
}

TEST(local_path, access_modes_for_several_nodes_are_refused)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, CLAIM("ReadWriteMany", SELECTED));
	world_run(&w, 1000);
	CHECK(has_event(&w, "ProvisioningFailed: failed to provision volume with StorageClass "
			    "\"local-path\": NodePath only supports ReadWriteOnce"));
	world_deinit(&w);
}

TEST(local_path, a_node_cannot_make_another_directory_the_volume)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	w.client.node_answer = "{\"path\":\"/etc/tripod\"}";
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	CHECK_STR(volume_field(&w, "spec.hostPath.path"), "\"/etc/pvc-u_n_c\"");
	world_deinit(&w);
}

/* Whatever answer is lost, the claim gets one volume. */
TEST(local_path, lost_answers_are_repeated)
{
	for (int skip = 0; skip < 8; skip++) {
		struct world w;

		start(&w, CLASS(BUILT_IN));
		fake_client_fail(&w.client, &(struct fake_fault){
						    .kind = FAKE_LOSE, .skip = skip, .times = 1 });
		put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
		world_run(&w, 120000);
		CHECK_STR(claim_field(&w, "status.phase"), "\"Bound\"");
		CHECK_INT(fake_client_count(&w.client, "persistentvolumes"), 1);
		world_deinit(&w);
	}
}

TEST(local_path, the_volume_of_a_deleted_claim_waits_for_its_node)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	put_object(&w, NODE("a", "Unknown", ""));
	world_run(&w, 100);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 600000);
	CHECK_STR(volume_field(&w, "status.phase"), "\"Released\"");
	CHECK(has_event(&w, "1 VolumeFailedDelete: node \"a\" is not ready; the volume is deleted "
			    "when it returns"));
	CHECK(strstr((const char *)w.client.transcript.data, "localVolumes/remove") == NULL);
	put_object(&w, NODE("a", "True", ""));
	world_run(&w, 1000);
	CHECK(strstr((const char *)w.client.transcript.data, "localVolumes/remove") != NULL);
	CHECK_INT(fake_client_count(&w.client, "persistentvolumes"), 0);
	world_deinit(&w);
}

/* A volume that was retained, and bound to the claim c after the claim "before". */
TEST(local_path, a_volume_keeps_its_directory_under_another_claim)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'pvc-old','"
		       "annotations':{'pv.kubernetes.io/provisioned-by':'" LOCAL_PATH_PROVISIONED_BY
		       "','" LOCAL_PATH_NODE_NOTE
		       "':'a'}},'spec':{'capacity':{'storage':'1Gi'},'accessModes':['ReadWriteOnce'"
		       "],'storageClassName':'local-path','persistentVolumeReclaimPolicy':'Delete',"
		       "'claimRef':{'namespace':'n','name':'c','uid':'u'},'hostPath':{'path':'/"
		       "data/pvc-old_n_before'}},'status':{'phase':'Bound'}}");
	put_object(&w,
		   "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c','"
		   "namespace':'n','uid':'u','annotations':{'pv.kubernetes.io/"
		   "bind-completed':'yes'}},'spec':{'storageClassName':'local-path','volumeName':'"
		   "pvc-old','accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'"
		   "2Gi'}}},'status':{'phase':'Bound','capacity':{'storage':'1Gi'}}}");
	world_run(&w, 1000);
	CHECK(has_called(&w, "localVolumes/grow?name=pvc-old_n_before&"));
	CHECK_STR(claim_field(&w, "status.capacity.storage"), "\"2Gi\"");
	CHECK_STR(claim_field(&w, "status.allocatedResources.storage"), "\"2Gi\"");
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 1000);
	CHECK(has_called(&w, "localVolumes/remove?name=pvc-old_n_before&"));
	world_deinit(&w);
}

TEST(local_path, settings_of_a_class_have_an_effect_or_an_event)
{
	struct world w;

	start(&w,
	      "{'apiVersion':'storage.k8s.io/"
	      "v1','kind':'StorageClass','metadata':{'name':'local-path','annotations':{" BUILT_IN
	      ",'defaultVolumeType':'local'}},'provisioner':'rancher.io/"
	      "local-path','volumeBindingMode':'WaitForFirstConsumer','parameters':{'nodePath':'/"
	      "ssd'}}");
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	CHECK_STR(volume_field(&w, "spec.local"), "{\"path\":\"/data/pvc-u_n_c\"}");
	CHECK(has_event(&w, "SettingIgnored: the built-in provisioner ignores these settings of "
			    "the StorageClass: parameter nodePath"));
	world_deinit(&w);
}

TEST(local_path, the_volume_of_a_deleted_node_can_be_deleted_by_hand)
{
	struct world w;

	start(&w, CLASS(BUILT_IN));
	put_object(&w, CLAIM("ReadWriteOnce", SELECTED));
	world_run(&w, 1000);
	fake_client_remove(&w.client, "nodes", "", "a");
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 1000);
	CHECK(has_event(&w, "1 VolumeFailedDelete: node \"a\" does not exist any more"));
	fake_client_change(&w.client, "persistentvolumes", "", "pvc-u",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	world_run(&w, 1000);
	CHECK_INT(fake_client_count(&w.client, "persistentvolumes"), 0);
	world_deinit(&w);
}

TEST(local_path, the_class_is_created_once_and_only_if_it_is_needed)
{
	static const char system[] = "{'apiVersion':'v1','kind':'Namespace','metadata':{'name':"
				     "'kube-system'}}";
	static const struct {
		const char *storage_class;
		size_t count;
	} cases[] = {
		{ NULL, 1 },
		{ CLASS(""), 1 },
		{ "{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','metadata':{'name':'x',"
		  "'annotations':{'storageclass.kubernetes.io/is-default-class':'true'}},"
		  "'provisioner':'p'}",
		  1 },
		{ "{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','metadata':{'name':'x'},"
		  "'provisioner':'p'}",
		  2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		world_start(&w);
		if (cases[i].storage_class != NULL)
			put_object(&w, cases[i].storage_class);
		world_run(&w, 100);
		put_object(&w, system);
		world_run(&w, 1000);
		CHECK_INT(fake_client_count(&w.client, "storageclasses.storage.k8s.io"),
			  cases[i].count);
		if (i == 0)
			fake_client_remove(&w.client, "storageclasses.storage.k8s.io", "",
					   "local-path");
		fake_client_change(&w.client, "namespaces", "", "kube-system",
				   "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
		world_run(&w, 1000);
		CHECK_INT(fake_client_count(&w.client, "storageclasses.storage.k8s.io"),
			  i == 0 ? 0 : cases[i].count);
		world_deinit(&w);
	}
}

TEST(local_path, the_class_is_no_default_where_volumes_exist)
{
	static const char *const expected[] = { "is-default-class\":\"true\"",
						"is-default-class\":\"false\"" };
	struct world w;

	for (int existing = 0; existing < 2; existing++) {
		world_start(&w);
		if (existing)
			put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'"
				       "name':'v'},"
				       "'spec':{'hostPath':{'path':'/x'}}}");
		world_run(&w, 100);
		put_object(
			&w,
			"{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'kube-system'}}");
		world_run(&w, 1000);
		CHECK(strstr(world_field(&w, "storageclasses.storage.k8s.io", "", "local-path",
					 "metadata.annotations"),
			     expected[existing]) != NULL);
		world_deinit(&w);
	}
}

TEST(local_path, the_capacity_of_a_node_follows_its_annotation)
{
	static const char resource[] = "csistoragecapacities.storage.k8s.io";
	const char *name;
	struct world w;

	start(&w, CLASS(BUILT_IN));
	CHECK_INT(fake_client_count(&w.client, resource), 0);
	put_object(&w, NODE("a", "True", "'tripod.io/local-path-available':'1073741824'"));
	world_run(&w, 100);
	name = world_only(&w, resource);
	CHECK_STR(world_field(&w, resource, "kube-system", name, "nodeTopology"),
		  "{\"matchLabels\":{\"kubernetes.io/hostname\":\"a\"}}");
	put_object(&w, NODE("a", "True", "'tripod.io/local-path-available':'5'"));
	world_run(&w, 100);
	CHECK_STR(world_field(&w, resource, "kube-system", name, "capacity"), "\"5\"");
	put_object(&w, NODE("a", "True", ""));
	world_run(&w, 100);
	CHECK_INT(fake_client_count(&w.client, resource), 0);
	world_deinit(&w);
}
