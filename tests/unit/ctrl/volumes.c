/* SPDX-License-Identifier: Apache-2.0 */
/* PersistentVolumes and claims. Objects are JSON with ' instead of ". */
#include <stdio.h>

#include "tests/unit/ctrl/world.h"

static void put_object(struct world *w, const char *object)
{
	char *s = arena_strdup(&w->arena, object);

	for (char *c = s; *c != '\0'; c++)
		if (*c == '\'')
			*c = '"';
	fake_client_put(&w->client, s);
}

#define VOLUME(name, size, modes, more)                                                            \
	"{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'" name "','finalizers':" \
	"['kubernetes.io/pv-protection']},'spec':{'capacity':{'storage':'" size                    \
	"'},'accessModes':[" modes "],'volumeMode':'Filesystem'," more "},'status':{'phase':"      \
	"'Pending'}}"
#define CLAIM(name, size, modes, more)                                                             \
	"{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'" name              \
	"','namespace':'n','finalizers':['kubernetes.io/"                                          \
	"pvc-protection']},'spec':{'accessModes':[" modes                                          \
	"],'volumeMode':'Filesystem','resources':{'requests':{'storage':'" size "'}}" more         \
	"},'status':{'phase':'Pending'}}"
#define RWO    "'ReadWriteOnce'"
#define RWX    "'ReadWriteMany'"
#define PATH   "'hostPath':{'path':'/tmp/x'}"
#define RETAIN PATH ",'persistentVolumeReclaimPolicy':'Retain'"

static const char *volume_of(struct world *w, const char *claim)
{
	return world_field(w, "persistentvolumeclaims", "n", claim, "spec.volumeName");
}

static const char *get_phase(struct world *w, const char *volume)
{
	return world_field(w, "persistentvolumes", "", volume, "status.phase");
}

static void start_world(struct world *w)
{
	world_init(w);
	world_open_manager(w, 0);
	world_lead(w, 0);
	world_run(w, 10);
}

TEST(volume_binder, selects_the_best_volume)
{
	static const struct {
		const char *name, *claim, *want;
	} cases[] = {
		{ "the smallest with enough capacity", CLAIM("c", "2Gi", RWO, ""), "\"m\"" },
		{ "fewest access modes before capacity", CLAIM("c", "1Gi", RWO, ""), "\"m\"" },
		{ "all requested access modes", CLAIM("c", "1Gi", RWX, ""), "\"s\"" },
		{ "request exceeds all capacities", CLAIM("c", "9Gi", RWO, ""), "" },
		{ "with a storage class", CLAIM("c", "1Gi", RWO, ",'storageClassName':'f'"),
		  "\"f\"" },
		{ "labels", CLAIM("c", "1Gi", RWO, ",'selector':{'matchLabels':{'x':'y'}}"), "" },
		{ "reserved for the claim", CLAIM("r", "1Gi", RWO, ""), "\"r\"" },
		{ "requested by name", CLAIM("c", "1Gi", RWO, ",'volumeName':'l'"), "\"l\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *claim = i == 6 ? "r" : "c", *got;
		struct world w;

		start_world(&w);
		put_object(&w, VOLUME("s", "1Gi", RWO "," RWX, RETAIN));
		put_object(&w, VOLUME("m", "2Gi", RWO, RETAIN));
		put_object(&w, VOLUME("l", "5Gi", RWO, RETAIN));
		put_object(&w, VOLUME("f", "5Gi", RWO, RETAIN ",'storageClassName':'f'"));
		put_object(&w, VOLUME("r", "8Gi", RWO,
				      RETAIN ",'claimRef':{'name':'r','namespace':'n'}"));
		world_run(&w, 100);
		put_object(&w, cases[i].claim);
		world_run(&w, 100);
		got = volume_of(&w, claim);
		if (strcmp(got, cases[i].want) != 0)
			fprintf(stderr, "%s: %s\n", cases[i].name, got);
		CHECK_STR(got, cases[i].want);
		CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", claim, "status.phase"),
			  cases[i].want[0] == '\0' ? "\"Pending\"" : "\"Bound\"");
		world_deinit(&w);
	}
}

TEST(volume_binder, a_volume_passes_through_its_phases)
{
	struct world w;

	start_world(&w);
	put_object(&w, CLAIM("c", "1Gi", RWO, ""));
	world_run(&w, 100);
	CHECK_STR(world_events(&w), "1 FailedBinding: no persistent volumes available for this "
				    "claim and no storage class is set\n");
	/* Another volume that does not match does not repeat the event. */
	put_object(&w, VOLUME("x", "1Gi", RWX, RETAIN));
	world_run(&w, 100);
	CHECK_STR(get_phase(&w, "x"), "\"Available\"");
	CHECK(strstr(world_events(&w), "1 FailedBinding") != NULL);
	world_run(&w, 15000);
	CHECK(strstr(world_events(&w), "2 FailedBinding") != NULL);
	put_object(&w, VOLUME("v", "1Gi", RWO, RETAIN));
	world_run(&w, 100);
	CHECK_STR(get_phase(&w, "v"), "\"Bound\"");
	CHECK_STR(world_field(&w, "persistentvolumes", "", "v", "metadata.annotations"),
		  "{\"pv.kubernetes.io/bound-by-controller\":\"yes\"}");
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "status.capacity"),
		  "{\"storage\":\"1Gi\"}");
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 100);
	CHECK_STR(get_phase(&w, "v"), "\"Released\"");
	/* A later claim with the same name is a different one. */
	put_object(&w, CLAIM("c", "1Gi", RWO, ""));
	world_run(&w, 100);
	CHECK_STR(get_phase(&w, "v"), "\"Released\"");
	CHECK_STR(volume_of(&w, "c"), "");
	fake_client_change(&w.client, "persistentvolumes", "", "v",
			   "{\"spec\":{\"claimRef\":null}}");
	world_run(&w, 100);
	CHECK_STR(volume_of(&w, "c"), "\"v\"");
	fake_client_remove(&w.client, "persistentvolumes", "", "v");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "status.phase"), "\"Lost\"");
	CHECK(strstr(world_events(&w), "1 ClaimLost: Bound claim has lost its PersistentVolume.") !=
	      NULL);
	world_deinit(&w);
}

TEST(volume_binder, released_volumes_are_deleted_or_marked_as_failed)
{
	struct world w;

	start_world(&w);
	put_object(&w, VOLUME("a", "1Gi", RWO, PATH ",'persistentVolumeReclaimPolicy':'Delete'"));
	put_object(&w,
		   VOLUME("b", "1Gi", RWX,
			  "'hostPath':{'path':'/srv'},'persistentVolumeReclaimPolicy':'Delete'"));
	put_object(&w, CLAIM("a", "1Gi", RWO, ""));
	put_object(&w, CLAIM("b", "1Gi", RWX, ""));
	world_run(&w, 100);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "a");
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "b");
	world_run(&w, 100);
	CHECK_STR(world_only(&w, "persistentvolumes"), "b");
	CHECK_STR(get_phase(&w, "b"), "\"Failed\"");
	CHECK_STR(world_field(&w, "persistentvolumes", "", "b", "status.message"),
		  "\"host_path deleter only supports /tmp/.+ but received provided /srv\"");
	world_deinit(&w);
}

TEST(volume_binder, a_csi_volume_made_by_hand_is_left_to_its_driver)
{
	struct world w;

	start_world(&w);
	put_object(&w, VOLUME("a", "1Gi", RWO,
			      "'csi':{'driver':'d','volumeHandle':'h'},'"
			      "persistentVolumeReclaimPolicy':'Delete'"));
	put_object(&w, CLAIM("a", "1Gi", RWO, ""));
	world_run(&w, 100);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "a");
	world_run(&w, 60000);
	CHECK_STR(get_phase(&w, "a"), "\"Released\"");
	world_deinit(&w);
}

/* However many responses are lost, a volume has one claim and a claim has one volume. */
TEST(volume_binder, two_claims_never_share_a_volume)
{
	for (int skip = 0; skip < 12; skip++) {
		struct world w;
		bool a, b;

		start_world(&w);
		put_object(&w, CLAIM("a", "1Gi", RWO, ""));
		put_object(&w, CLAIM("b", "1Gi", RWO, ""));
		fake_client_fail(&w.client, &(struct fake_fault){
						    .kind = FAKE_LOSE, .skip = skip, .times = 1 });
		put_object(&w, VOLUME("v", "1Gi", RWO, RETAIN));
		world_run(&w, 60000);
		a = volume_of(&w, "a")[0] != '\0';
		b = volume_of(&w, "b")[0] != '\0';
		CHECK(a != b);
		CHECK_STR(get_phase(&w, "v"), "\"Bound\"");
		CHECK(strstr(world_field(&w, "persistentvolumes", "", "v", "spec.claimRef"),
			     a ? "\"name\":\"a\"" : "\"name\":\"b\"") != NULL);
		world_deinit(&w);
	}
}

TEST(volume_protection, a_claim_is_kept_while_a_scheduled_pod_uses_it)
{
	static const char pod[] =
		"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},'spec':{"
		"'nodeName':'x','containers':[{'name':'c','image':'i'}],'volumes':[{'name':'d',"
		"'persistentVolumeClaim':{'claimName':'c'}}]}}";
	struct world w;

	start_world(&w);
	put_object(&w, pod);
	put_object(&w, CLAIM("c", "1Gi", RWO, ""));
	world_run(&w, 100);
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "c",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "metadata.finalizers"),
		  "[\"kubernetes.io/pvc-protection\"]");
	fake_client_remove(&w.client, "pods", "n", "p");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "metadata.finalizers"), "");
	world_deinit(&w);
}

TEST(volume_protection, a_claim_is_kept_for_a_pod_missing_in_the_cache)
{
	struct world w;

	start_world(&w);
	put_object(&w, CLAIM("c", "1Gi", RWO, ""));
	put_object(&w, CLAIM("free", "1Gi", RWO, ""));
	world_run(&w, 100);
	w.client.held = "pods";
	put_object(
		&w,
		"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},'spec':{"
		"'nodeName':'x','containers':[{'name':'c','image':'i'}],'volumes':[{'name':'d',"
		"'persistentVolumeClaim':{'claimName':'c'}}]}}");
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "c",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "free",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	world_run(&w, 5000);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "metadata.finalizers"),
		  "[\"kubernetes.io/pvc-protection\"]");
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "free", "metadata.finalizers"),
		  "");
	/* The Pod is deleted before it appears in the cache. */
	fake_client_remove(&w.client, "pods", "n", "p");
	world_run(&w, 15000);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "metadata.finalizers"), "");
	w.client.held = NULL;
	world_run(&w, 100);
	world_deinit(&w);
}

static bool is_listing_pods(const struct fake_client *c)
{
	LIST_FOR(link, &c->calls) {
		const struct client_call *call = container_of(link, struct client_call, link);

		if (strcmp(call->verb, "list") == 0 && strcmp(call->target.resource, "pods") == 0)
			return true;
	}
	return false;
}

/* The change only causes the run that evaluates the list, which is older than the claim then. */
TEST(volume_protection, a_claim_that_changes_while_pods_are_listed_is_released)
{
	struct world w;

	start_world(&w);
	put_object(&w, CLAIM("c", "1Gi", RWO, ""));
	world_run(&w, 100);
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "c",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	while (!is_listing_pods(&w.client))
		CHECK(fake_client_step(&w.client) ||
		      fake_clock_step(&w.clock, w.clock.now_ms + 1000));
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "c",
			   "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "metadata.finalizers"), "");
	world_deinit(&w);
}

/* Foreground deletion: the Pod waits for its claim, but its containers have stopped. */
TEST(volume_protection, an_ephemeral_claim_and_its_pod_do_not_deadlock)
{
	struct world w;

	start_world(&w);
	put_object(
		&w,
		"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n',"
		"'finalizers':['foregroundDeletion']},'spec':{'nodeName':'x','containers':[{'name':"
		"'c','image':'i'}],'volumes':[{'name':'d','ephemeral':{'volumeClaimTemplate':{"
		"'spec':{'accessModes':['ReadWriteOnce']}}}}]}}");
	world_run(&w, 100);
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "p-d",
			   "{\"metadata\":{\"finalizers\":[\"kubernetes.io/pvc-protection\"],"
			   "\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	fake_client_change(&w.client, "pods", "n", "p",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\","
			   "\"deletionGracePeriodSeconds\":30}}");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "p-d", "metadata.finalizers"),
		  "[\"kubernetes.io/pvc-protection\"]");
	fake_client_change(&w.client, "pods", "n", "p",
			   "{\"metadata\":{\"deletionGracePeriodSeconds\":0}}");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "p-d", "metadata.finalizers"), "");
	world_deinit(&w);
}

TEST(volume_binder, an_event_lists_the_pods_that_wait_for_a_claim)
{
	struct world w;

	start_world(&w);
	put_object(
		&w,
		"{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','metadata':{'name':'l'},"
		"'provisioner':'kubernetes.io/no-provisioner','volumeBindingMode':"
		"'WaitForFirstConsumer'}");
	put_object(
		&w,
		"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},'spec':{"
		"'containers':[{'name':'c','image':'i'}],'volumes':[{'name':'x','emptyDir':{}},"
		"{'name':'d','ephemeral':{'volumeClaimTemplate':{'spec':{'accessModes':["
		"'ReadWriteOnce'],'storageClassName':'l'}}}}]}}");
	world_run(&w, 100);
	CHECK(strstr(world_events(&w), "WaitForPodScheduled: waiting for pod p to be scheduled\n"));
	world_deinit(&w);
}

TEST(volume_expander, expansion_waits_for_a_driver)
{
#define BOUND(size)                                                                                \
	"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":{\"name\":\"c\","  \
	"\"namespace\":\"n\"},\"spec\":{\"resources\":{\"requests\":{\"storage\":\"" size          \
	"\"}}},\"status\":{\"phase\":\"Bound\",\"capacity\":{\"storage\":\"1Gi\"}}}\n"
	struct world w;

	world_init(&w);
	CHECK_STR(world_plan(&w, &volume_expander_controller, BOUND("1Gi"), "n", "c", ""), "");
	CHECK_STR(world_plan(&w, &volume_expander_controller, BOUND("2Gi"), "n", "c", ""),
		  "event Normal ExternalExpanding PersistentVolumeClaim/c: waiting for an external "
		  "controller to expand this PVC\n");
	CHECK_STR(world_plan(&w, &volume_expander_controller, BOUND("2Gi"), "n", "c", ""), "");
	world_deinit(&w);
#undef BOUND
}

TEST(volume_protection, an_attributes_class_is_kept_while_a_claim_refers_to_it)
{
	struct world w;

	start_world(&w);
	put_object(&w,
		   "{'apiVersion':'storage.k8s.io/v1','kind':'VolumeAttributesClass','metadata':{"
		   "'name':'fast'},'driverName':'d','parameters':{'a':'b'}}");
	put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c',"
		       "'namespace':'n'},'spec':{'accessModes':['ReadWriteOnce'],"
		       "'volumeAttributesClassName':'fast'}}");
	world_run(&w, 100);
	fake_client_change(&w.client, "volumeattributesclasses.storage.k8s.io", "", "fast",
			   "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "volumeattributesclasses.storage.k8s.io", "", "fast",
			      "metadata.finalizers"),
		  "[\"kubernetes.io/vac-protection\"]");
	fake_client_change(&w.client, "persistentvolumeclaims", "n", "c",
			   "{\"spec\":{\"volumeAttributesClassName\":null}}");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "volumeattributesclasses.storage.k8s.io", "", "fast",
			      "metadata.finalizers"),
		  "");
	world_deinit(&w);
}

TEST(volume_binder, built_in_provisioners_are_mapped_to_csi_drivers)
{
	static const char provisioner[] = "volume.kubernetes.io/storage-provisioner";
	struct world w;

	start_world(&w);
	put_object(
		&w,
		"{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','metadata':{'name':'old'},"
		"'provisioner':'kubernetes.io/aws-ebs','volumeBindingMode':'Immediate'}");
	put_object(&w,
		   "{'apiVersion':'storage.k8s.io/"
		   "v1','kind':'StorageClass','metadata':{'name':'none'},"
		   "'provisioner':'kubernetes.io/no-provisioner','volumeBindingMode':'Immediate'}");
	put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c',"
		       "'namespace':'n'},'spec':{'accessModes':['ReadWriteOnce'],'storageClassName'"
		       ":'old'}}");
	put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'d',"
		       "'namespace':'n'},'spec':{'accessModes':['ReadWriteOnce'],'storageClassName'"
		       ":'none'}}");
	world_run(&w, 100);
	CHECK(strstr(world_field(&w, "persistentvolumeclaims", "n", "c", "metadata.annotations"),
		     arena_printf(&w.arena, "\"%s\":\"ebs.csi.aws.com\"", provisioner)));
	CHECK(strstr(world_events(&w), "external provisioner 'ebs.csi.aws.com' or"));
	CHECK(strstr(world_events(&w), "ProvisioningFailed: no volume plugin matched name: "
				       "kubernetes.io/no-provisioner\n"));
	world_deinit(&w);
}

TEST(ephemeral_volume, creates_a_claim_owned_by_the_pod)
{
	struct world w;

	start_world(&w);
	put_object(
		&w,
		"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},'spec':{"
		"'containers':[{'name':'c','image':'i'}],'volumes':[{'name':'d','ephemeral':{"
		"'volumeClaimTemplate':{'metadata':{'labels':{'a':'b'}},'spec':{'accessModes':["
		"'ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}}}]}}");
	world_run(&w, 100);
	CHECK_STR(world_only(&w, "persistentvolumeclaims"), "p-d");
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "p-d", "metadata.labels"),
		  "{\"a\":\"b\"}");
	CHECK(strstr(world_field(&w, "persistentvolumeclaims", "n", "p-d",
				 "metadata.ownerReferences"),
		     "\"kind\":\"Pod\"") != NULL);
	world_deinit(&w);
}

TEST(ephemeral_volume, waits_for_a_foreign_claim_with_the_same_name)
{
	struct world w;

	start_world(&w);
	put_object(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'p-d',"
		       "'namespace':'n'},'spec':{'accessModes':['ReadWriteOnce']}}");
	put_object(
		&w,
		"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},'spec':{"
		"'containers':[{'name':'c','image':'i'}],'volumes':[{'name':'d','ephemeral':{"
		"'volumeClaimTemplate':{'spec':{'accessModes':['ReadWriteOnce']}}}}]}}");
	world_run(&w, 100);
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "p-d", "metadata.ownerReferences"),
		  "");
	CHECK(strstr(world_events(&w),
		     "FailedBinding: ephemeral volume d: PVC n/p-d was not created for pod n/p "
		     "(pod is not owner)\n"));
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "p-d");
	world_run(&w, 10 * 1000);
	CHECK(strstr(world_field(&w, "persistentvolumeclaims", "n", "p-d",
				 "metadata.ownerReferences"),
		     "\"kind\":\"Pod\"") != NULL);
	world_deinit(&w);
}
