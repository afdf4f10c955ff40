/* SPDX-License-Identifier: Apache-2.0 */
/* The reclaim policy Recycle, for the volume v of the deleted claim n/c. */
#include "tests/unit/ctrl/world.h"

#define POD   "recycler-for-v"
#define NFS   "'nfs':{'server':'192.0.2.1','path':'/x','readOnly':true}"
#define PATH  "'hostPath':{'path':'/srv/x'}"
#define BOUND "'phase':'Bound'"

static void start_world(struct world *w, const char *image)
{
	world_init(w);
	w->settings.recycler_image = image;
	world_open_manager(w, 0);
	world_lead(w, 0);
}

static void put_volume(struct world *w, const char *name, const char *size, const char *source,
		       const char *status)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'%s',"
		  "'annotations':{'pv.kubernetes.io/bound-by-controller':'yes'}},'spec':{%s,"
		  "'capacity':{'storage':'%s'},'accessModes':['ReadWriteOnce'],"
		  "'volumeMode':'Filesystem','persistentVolumeReclaimPolicy':'Recycle',"
		  "'claimRef':{'namespace':'n','name':'c','uid':'old'}},'status':{%s}}",
		  name, source, size, status);
	world_run(w, 1000);
}

static void start_recycling(struct world *w)
{
	start_world(w, "sh:1");
	put_volume(w, "v", "1Gi", NFS, BOUND);
	CHECK_STR(world_only(w, "pods"), POD);
}

static const char *get_phase(struct world *w)
{
	return world_field(w, "persistentvolumes", "", "v", "status.phase");
}

static const char *of_pod(struct world *w, const char *path)
{
	return world_field(w, "pods", "kube-system", POD, path);
}

static void change_volume(struct world *w, const char *patch)
{
	fake_client_change(&w->client, "persistentvolumes", "", "v", patch);
	world_run(w, 1000);
}

static void end_pod(struct world *w, const char *phase)
{
	fake_client_change(&w->client, "pods", "kube-system", POD,
			   arena_printf(&w->arena, "{\"status\":{\"phase\":\"%s\"}}", phase));
	world_run(w, 1000);
}

TEST(recycle, pod_follows_from_the_volume)
{
	static const struct {
		const char *size, *source, *path, *want;
	} cases[] = {
		{ "1Gi", NFS, "spec.activeDeadlineSeconds", "300" },
		{ "1Gi", PATH, "spec.activeDeadlineSeconds", "60" },
		{ "20Gi", NFS, "spec.activeDeadlineSeconds", "600" },
		{ "7Ei", NFS, "spec.activeDeadlineSeconds", "2147483647" },
		{ "1Gi", NFS, "spec.volumes", "{\"server\":\"192.0.2.1\",\"path\":\"/x\"}" },
		{ "1Gi", PATH, "spec.volumes", "\"path\":\"/srv/x\"" },
		{ "1Gi", PATH, "spec.containers", "\"image\":\"sh:1\"" },
		{ "1Gi",
		  PATH ",'nodeAffinity':{'required':{'nodeSelectorTerms':[{'matchExpressions':"
		       "[{'key':'disk','operator':'Exists'}]}]}}",
		  "spec.affinity.nodeAffinity", "\"key\":\"disk\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, "sh:1");
		put_volume(&w, "v", cases[i].size, cases[i].source, BOUND);
		if (strchr(cases[i].want, ':') != NULL)
			CHECK(strstr(of_pod(&w, cases[i].path), cases[i].want) != NULL);
		else
			CHECK_STR(of_pod(&w, cases[i].path), cases[i].want);
		world_deinit(&w);
	}
}

TEST(recycle, long_names_get_different_pods)
{
	struct world w;

	start_world(&w, "sh:1");
	put_volume(&w, arena_printf(&w.arena, "%0253d", 1), "1Gi", NFS, BOUND);
	CHECK_INT(strlen(world_only(&w, "pods")), 253);
	put_volume(&w, arena_printf(&w.arena, "%0253d", 2), "1Gi", NFS, BOUND);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}

TEST(recycle, next_leader_continues_at_every_step)
{
	const char *uid;
	struct world w;

	start_recycling(&w);
	uid = of_pod(&w, "metadata.uid");
	world_close_manager(&w, 0);
	world_open_manager(&w, 1);
	world_lead(&w, 1);
	world_run(&w, 1000);
	CHECK_STR(get_phase(&w), "\"Released\"");
	world_close_manager(&w, 1);
	end_pod(&w, "Succeeded");

	/* This leader unbinds the volume, but does not get further. */
	world_refuse(&w, "delete", "pods");
	world_open_manager(&w, 0);
	world_lead(&w, 0);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "persistentvolumes", "", "v", "spec.claimRef"), "");
	CHECK_STR(of_pod(&w, "metadata.uid"), uid);
	world_close_manager(&w, 0);

	w.client.faults[0].times = 0;
	world_open_manager(&w, 1);
	world_lead(&w, 1);
	world_run(&w, 1000);
	CHECK_STR(get_phase(&w), "\"Available\"");
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	CHECK(strstr(world_events(&w), "1 VolumeRecycled: Volume recycled\n") != NULL);
	world_deinit(&w);
}

TEST(recycle, failed_pod_is_replaced_after_a_minute)
{
	const char *uid;
	struct world w;

	start_recycling(&w);
	uid = of_pod(&w, "metadata.uid");
	end_pod(&w, "Failed");
	world_run(&w, 50000);
	CHECK_STR(get_phase(&w), "\"Failed\"");
	CHECK_STR(of_pod(&w, "metadata.uid"), uid);
	world_run(&w, 15000);
	CHECK(strcmp(of_pod(&w, "metadata.uid"), uid) != 0);
	end_pod(&w, "Succeeded");
	CHECK_STR(get_phase(&w), "\"Available\"");
	world_deinit(&w);
}

TEST(recycle, data_stays_unless_erasing_was_asked_for)
{
	static const struct {
		const char *image, *source, *status, *event;
		size_t pods_when_released;
	} cases[] = {
		{ NULL, NFS, BOUND, "recycleVolumes is off", 0 },
		{ NULL, NFS, "'phase':'Released'", "recycleVolumes is off", 0 },
		{ "sh:1", "'local':{'path':'/x'}", BOUND, "No recycler plugin found", 0 },
		{ "sh:1", NFS,
		  "'phase':'Failed','message':'No recycler plugin found for the volume!'",
		  "keeps its data", 1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, cases[i].image);
		put_volume(&w, "v", "1Gi", cases[i].source, cases[i].status);
		CHECK_STR(get_phase(&w), "\"Failed\"");
		CHECK_INT(fake_client_count(&w.client, "pods"), 0);
		CHECK(strstr(world_events(&w), cases[i].event) != NULL);
		change_volume(&w, "{\"status\":{\"phase\":\"Released\"}}");
		CHECK_INT(fake_client_count(&w.client, "pods"), cases[i].pods_when_released);
		world_deinit(&w);
	}
}

TEST(recycle, waits_for_pods_of_the_claim)
{
	struct world w;

	start_world(&w, "sh:1");
	world_put(&w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},"
		  "'spec':{'volumes':[{'name':'d','persistentVolumeClaim':{'claimName':'c'}}]}}");
	put_volume(&w, "v", "1Gi", NFS, BOUND);
	CHECK_STR(world_only(&w, "pods"), "p");
	CHECK(strstr(world_events(&w), "Volume is used by pods: n/p") != NULL);
	world_set_pod(&w, "p", "Succeeded", false);
	world_run(&w, 15000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}

TEST(recycle, another_policy_stops_the_pod)
{
	struct world w;

	start_recycling(&w);
	change_volume(&w, "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}");
	CHECK_INT(fake_client_count(&w.client, "pods"), 0);
	CHECK_STR(get_phase(&w), "\"Released\"");
	world_deinit(&w);
}

TEST(recycle, no_claim_is_bound_while_the_pod_exists)
{
	struct world w;

	start_recycling(&w);
	world_refuse(&w, "delete", "pods");
	change_volume(&w, "{\"spec\":{\"claimRef\":null}}");
	world_put(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'d',"
		      "'namespace':'n'},'spec':{'accessModes':['ReadWriteOnce'],'volumeName':'v',"
		      "'volumeMode':'Filesystem','resources':{'requests':{'storage':'1Gi'}}},"
		      "'status':{'phase':'Pending'}}");
	world_run(&w, 5000);
	CHECK_STR(get_phase(&w), "\"Released\"");
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "d", "status.phase"),
		  "\"Pending\"");
	fake_client_remove(&w.client, "pods", "kube-system", POD);
	world_run(&w, 5000);
	CHECK_STR(get_phase(&w), "\"Bound\"");
	world_deinit(&w);
}

TEST(recycle, another_pod_of_that_name_proves_nothing)
{
	struct world w;

	start_world(&w, "sh:1");
	world_put(&w, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'" POD "',"
		      "'namespace':'kube-system'},'status':{'phase':'Succeeded'}}");
	put_volume(&w, "v", "1Gi", NFS, BOUND);
	CHECK_STR(get_phase(&w), "\"Released\"");
	CHECK(strstr(world_events(&w), "Cannot create the recycler pod") != NULL);
	world_deinit(&w);
}

#define ON(label)                                                                                  \
	",'nodeAffinity':{'required':{'nodeSelectorTerms':[{'matchExpressions':"                   \
	"[{'key':'" label "','operator':'Exists'}]}]}}"

TEST(recycle, waits_while_another_volume_has_its_files_there)
{
	static const struct {
		const char *source, *other, *policy;
		bool waits;
	} cases[] = {
		{ NFS, NFS, "Retain", true },
		{ NFS, NFS, "Recycle", false },
		{ NFS, "'nfs':{'server':'192.0.2.2','path':'/x'}", "Retain", false },
		{ NFS, "'hostPath':{'path':'/x'}", "Retain", false },
		{ "'hostPath':{'path':'/srv/'}", PATH, "Retain", true },
		{ PATH, "'local':{'path':'/srv/x/db'}" ON("a"), "Retain", true },
		{ PATH, "'hostPath':{'path':'/srv/x2'}", "Retain", false },
		{ PATH, "'hostPath':{'path':'/srv'}", "Retain", false },
		{ PATH ON("a"), PATH ON("a"), "Retain", true },
		{ PATH ON("a"), PATH ON("b"), "Retain", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, "sh:1");
		world_put(
			&w,
			"{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'other'},"
			"'spec':{%s,'persistentVolumeReclaimPolicy':'%s'}}",
			cases[i].other, cases[i].policy);
		put_volume(&w, "v", "1Gi", cases[i].source, BOUND);
		CHECK_INT(fake_client_count(&w.client, "pods"), cases[i].waits ? 0 : 1);
		fake_client_remove(&w.client, "persistentvolumes", "", "other");
		world_run(&w, 20000);
		CHECK_STR(world_only(&w, "pods"), POD);
		world_deinit(&w);
	}
}
