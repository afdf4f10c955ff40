/* SPDX-License-Identifier: Apache-2.0 */
/* The kept volumes of deleted claims, with local-path as the example. */
#include "base/limits.h"
#include "ctrl/volume/kept/kept.h"
#include "ctrl/volume/local_path/local_path.h"
#include "tests/unit/ctrl/world.h"

#define HISTORY_MS      600000
#define HOUR_MS         INT64_C(3600000)
#define RECENT_MS       600000
#define KEPT            "keptvolumes.tripod.io"
#define RESTORED        "'tripod.io/filled-from':'old'"
#define URGENT(volumes) "{'lacking':1,'urgent':true,'volumes':{" volumes "}}"

static void put_node(struct world *w, const char *name, const char *notes)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s','annotations':{%s}},'"
		  "status':{'conditions':[{'type':'Ready','status':'True'}]}}",
		  name, notes);
}

static void start_world(struct world *w, int64_t history_ms)
{
	world_init(w);
	w->settings.history_ms = history_ms;
	w->periods.node_grace_ms = UINT64_C(100) * HISTORY_MS;
	w->client.node_answer = "{}";
	put_node(w, "a", "");
	world_open_manager(w, 0);
	world_lead(w, 0);
}

/* A volume of the class s on node a, whose claim c is gone. */
static void put_released(struct world *w, const char *name, const char *ns)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'%s','"
		  "creationTimestamp':'2001-01-01T00:00:00Z',"
		  "'annotations':{'" PROVISIONED_BY "':'" LOCAL_PATH_PROVISIONED_BY
		  "','" LOCAL_PATH_NODE_NOTE
		  "':'a'}},'spec':{'capacity':{'storage':'1Gi'},'storageClassName':'s',"
		  "'persistentVolumeReclaimPolicy':'Delete','hostPath':{'path':'/data/"
		  "%s'},'claimRef':{'namespace':'%s','name':'c','uid':'old'}}}",
		  name, name, ns);
}

static void put_claim(struct world *w, const char *ns, int ns_year, const char *notes,
		      const char *volume, const char *size)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'%s','"
		  "creationTimestamp':'%d-01-01T00:00:00Z'}}",
		  ns, ns_year);
	world_run(w, 100);
	world_put(w,
		  "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c','"
		  "namespace':'%s','uid':'new','annotations':{%s}},"
		  "'spec':{'storageClassName':'s','volumeName':'%s','resources':{'requests':{'"
		  "storage':'%s'}}}}",
		  ns, notes, volume, size);
}

static bool has_called(struct world *w, const char *action, const char *volume)
{
	const char *path = arena_printf(&w->arena, "localVolumes/%s?name=%s&", action, volume);

	return memmem(w->client.transcript.data, w->client.transcript.len, path, strlen(path)) !=
	       NULL;
}

/* `request` is JSON with single quotes. */
static void ask_node_for_room(struct world *w, const char *node, const char *request)
{
	scoped_buf text = { 0 };

	for (const char *c = request; *c != '\0'; c++)
		buf_printf(&text, "%s%c", *c == '\'' ? "\\" : "", *c);
	put_node(w, node,
		 arena_printf(&w->arena, "'" KEPT_LOCAL_PATH_ROOM_NOTE "':'%.*s'",
			      BYTES_ARGS(buf_bytes(&text))));
}

static void ask_for_room(struct world *w, const char *request)
{
	ask_node_for_room(w, "a", request);
}

TEST(kept_volumes, data_lasts_as_long_as_the_history_unless_the_class_opts_out)
{
	static const struct {
		int64_t history_ms;
		const char *choice; /* NULL: there is no class. */
		bool is_kept;
	} cases[] = {
		{ HISTORY_MS, NULL, true },    { HISTORY_MS, "true", true },
		{ HISTORY_MS, "flase", true }, { HISTORY_MS, "False", false },
		{ 0, "true", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, cases[i].history_ms);
		if (cases[i].choice != NULL)
			world_put(&w,
				  "{'apiVersion':'storage.k8s.io/"
				  "v1','kind':'StorageClass','metadata':{'name':'s','annotations':{"
				  "'" KEPT_VOLUME_CLASS_NOTE "':'%s'}}}",
				  cases[i].choice);
		put_released(&w, "v", "n");
		world_run(&w, HISTORY_MS - 2000);
		CHECK_INT(fake_client_count(&w.client, "persistentvolumes"), 0);
		CHECK_INT(has_called(&w, "keep", "v"), cases[i].is_kept);
		CHECK_INT(has_called(&w, "remove", "v"), !cases[i].is_kept);
		world_run(&w, 4000);
		CHECK(has_called(&w, "remove", "v"));
		CHECK_INT(fake_client_count(&w.client, KEPT), 0);
		world_deinit(&w);
	}
}

TEST(kept_volumes, only_the_restored_claim_gets_the_data)
{
	static const struct {
		const char *ns;
		int ns_year;
		const char *notes, *volume, *size;
		bool has_consent, returns;
	} cases[] = {
		{ "n", 2000, RESTORED, "v", "1Gi", false, true },
		{ "n", 2000, "", "", "1Gi", false, false },
		{ "n", 2000, "", "", "1Gi", true, false },
		{ "n", 2000, "", "v", "1Gi", false, false },
		{ "n", 2000, RESTORED, "v", "1Mi", false, false },
		{ "n", 2002, RESTORED, "v", "1Gi", false, false },
		{ "n", 2002, RESTORED, "v", "1Gi", true, true },
		{ "other", 2000, RESTORED, "v", "1Gi", true, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, HISTORY_MS);
		put_released(&w, "v", "n");
		world_run(&w, 1000);
		put_claim(&w, cases[i].ns, cases[i].ns_year, cases[i].notes, cases[i].volume,
			  cases[i].size);
		if (cases[i].has_consent)
			fake_client_change(
				&w.client, KEPT, "", "v",
				"{\"spec\":{\"volume\":{\"spec\":{\"claimRef\":{\"uid\":null}}}}}");
		world_run(&w, HISTORY_MS + 1000);
		CHECK_STR(world_field(&w, "persistentvolumes", "", "v", "status.phase"),
			  cases[i].returns ? "\"Bound\"" : "");
		CHECK_INT(has_called(&w, "resume", "v"), cases[i].returns);
		CHECK_INT(has_called(&w, "remove", "v"), !cases[i].returns);
		CHECK_INT(fake_client_count(&w.client, KEPT), 0);
		world_deinit(&w);
	}
}

TEST(kept_volumes, data_that_another_volume_names_is_held)
{
	static const struct {
		const char *source, *path;
		bool is_held;
	} cases[] = {
		{ "hostPath", "/data/v", true }, { "local", "/link/v/", true },
		{ "local", "/data/v/db", true }, { "hostPath", "/data/v2", false },
		{ "hostPath", "/data", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, HISTORY_MS);
		put_released(&w, "v", "n");
		world_run(&w, 1000);
		world_put(&w,
			  "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'own'},"
			  "'spec':{'%s':{'path':'%s'}}}",
			  cases[i].source, cases[i].path);
		world_run(&w, 1000);
		ask_for_room(&w, URGENT("'v':9"));
		world_run(&w, HISTORY_MS);
		fake_client_remove(&w.client, "persistentvolumes", "", "own");
		world_run(&w, HISTORY_MS + 1000);
		CHECK_INT(has_called(&w, "remove", "v"), !cases[i].is_held);
		world_deinit(&w);
	}
}

TEST(kept_volumes, no_lost_answer_erases_the_data)
{
	static const char *const resources[] = { "keptvolumes", "persistentvolumes", "nodes" };

	for (int i = 0; i < 15; i++) {
		struct world w;

		start_world(&w, HISTORY_MS);
		world_run(&w, 100);
		fake_client_fail(&w.client, &(struct fake_fault){ .kind = FAKE_LOSE,
								  .resource = resources[i % 3],
								  .skip = i / 3,
								  .times = 1 });
		put_released(&w, "v", "n");
		world_run(&w, 100);
		put_claim(&w, "n", 2000, RESTORED, "v", "1Gi");
		world_run(&w, 120000);
		CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c", "status.phase"),
			  "\"Bound\"");
		CHECK_INT(fake_client_count(&w.client, KEPT), 0);
		CHECK(!has_called(&w, "remove", "v"));
		world_deinit(&w);
	}
}

TEST(kept_volumes, a_purge_needs_a_live_read_of_the_persistent_volume)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	put_released(&w, "v", "n");
	world_run(&w, 1000);
	world_refuse(&w, "get", "persistentvolumes");
	world_run(&w, HISTORY_MS + 60000);
	CHECK(!has_called(&w, "remove", "v"));
	world_deinit(&w);
}

TEST(kept_volumes, a_node_gets_room_from_the_largest_namespace_first)
{
	static const char *const volumes[][2] = {
		{ "held", "big" }, { "single", "n" }, { "first", "big" }, { "second", "big" }
	};
	static const char request[] = URGENT("'held':1,'single':1,'first':1,'second':1");
	struct world w;

	start_world(&w, HOUR_MS);
	for (size_t i = 0; i < ARRAY_SIZE(volumes); i++) {
		put_released(&w, volumes[i][0], volumes[i][1]);
		world_run(&w, 2000);
	}
	fake_client_change(&w.client, KEPT, "", "held", "{\"spec\":{\"held\":true}}");
	ask_node_for_room(&w, "b", request);
	world_run(&w, RECENT_MS);
	ask_for_room(&w, request);
	world_run(&w, 2000);
	put_node(&w, "a", "");
	world_run(&w, 60000);
	CHECK(has_called(&w, "remove", "first"));
	CHECK_INT(fake_client_count(&w.client, KEPT), 3);
	ask_for_room(&w, request);
	world_run(&w, 80000);
	CHECK_STR(world_only(&w, KEPT), "held");
	world_run(&w, HOUR_MS);
	CHECK_STR(world_only(&w, KEPT), "held");
	world_deinit(&w);
}

TEST(kept_volumes, only_those_go_that_help_and_only_if_it_is_urgent)
{
	/* a and b are old, h is held, r is recent, and x does not exist. */
	static const char *const names[] = { "a", "b", "h", "r" };
	static const char *const cases[][2] = {
		{ "{'lacking':500,'volumes':{'a':1,'b':900},'urgent':true}", "b" },
		{ "{'lacking':500,'volumes':{'a':900,'b':900},'urgent':true}", "a" },
		{ "{'lacking':500,'volumes':{'a':300,'b':300,'r':900},'urgent':true}", "ab" },
		{ "{'lacking':500,'volumes':{'a':900,'b':900}}", "" },
		{ "{'lacking':500,'volumes':{'a':300},'others':200}", "" },
		{ "{'lacking':500,'volumes':{'a':1,'r':300},'urgent':true}", "r" },
		{ "{'lacking':500,'volumes':{'a':1,'h':900},'urgent':true}", "" },
		{ "{'lacking':500,'volumes':{'a':900,'x':900},'urgent':true}", "" },
		{ "{'lacking':-1,'volumes':{'a':900},'urgent':true}", "" },
		{ "{'lacking':1,'volumes':['a'],'urgent':true}", "" },
		{ "true", "" },
		{ "false", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, HOUR_MS);
		for (size_t k = 0; k < ARRAY_SIZE(names); k++) {
			put_released(&w, names[k], "n");
			world_run(&w, k == 2 ? RECENT_MS : 2000);
		}
		fake_client_change(&w.client, KEPT, "", "h", "{\"spec\":{\"held\":true}}");
		world_run(&w, 100);
		ask_for_room(&w, cases[i][0]);
		world_run(&w, 20000);
		for (size_t k = 0; k < ARRAY_SIZE(names); k++)
			if (has_called(&w, "remove", names[k]) !=
			    (strstr(cases[i][1], names[k]) != NULL))
				test_fail(__FILE__, __LINE__, "%s: %s", cases[i][0], names[k]);
		world_deinit(&w);
	}
}

TEST(kept_volumes, a_copy_that_needs_the_room_waits_for_the_whole_time)
{
	struct world w;

	start_world(&w, 2 * HOUR_MS);
	put_released(&w, "v", "n");
	ask_for_room(&w, "{'lacking':5,'volumes':{'v':9,'unknown':9}}");
	world_run(&w, 2 * HOUR_MS - 10000);
	CHECK(!has_called(&w, "remove", "v"));
	world_run(&w, 20000);
	CHECK(has_called(&w, "remove", "v"));
	world_deinit(&w);
}

TEST(kept_volumes, one_whose_name_a_new_claim_has_taken_goes_last)
{
	struct world w;

	start_world(&w, 2 * HOUR_MS);
	put_released(&w, "older", "n");
	put_claim(&w, "n", 2000, "", "", "1Gi");
	world_run(&w, 2000);
	put_released(&w, "newer", "other");
	world_run(&w, RECENT_MS + 2000);
	ask_for_room(&w, URGENT("'older':9,'newer':9"));
	world_run(&w, 20000);
	CHECK_STR(world_only(&w, KEPT), "older");
	world_deinit(&w);
}

TEST(kept_volumes, a_namespace_with_too_many_loses_its_own_oldest)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	put_released(&w, "other", "other");
	put_released(&w, "oldest", "n");
	world_run(&w, 2000);
	for (int i = 0; i < LIMIT_KEPT_VOLUMES; i++)
		world_put(&w,
			  "{'apiVersion':'tripod.io/"
			  "v1','kind':'KeptVolume','metadata':{'name':'v%d'},'spec':{'volume':{'"
			  "spec':{'claimRef':{'namespace':'n'}}}}}",
			  i);
	world_run(&w, 2000);
	CHECK(has_called(&w, "remove", "oldest"));
	CHECK_INT(fake_client_count(&w.client, KEPT), LIMIT_KEPT_VOLUMES + 1);
	world_deinit(&w);
}

TEST(kept_volumes, neither_a_wrong_date_nor_a_shorter_history_erases_data_early)
{
	static const struct {
		int jump_hours, history_hours, kept_hours;
	} cases[] = { { 9000, 2, 2 }, { -9000, 2, 2 }, { 0, 0, 2 }, { 0, 1, 2 }, { 0, 3, 3 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_world(&w, 2 * HOUR_MS);
		put_released(&w, "v", "n");
		world_run(&w, HOUR_MS + 1000);
		world_close_manager(&w, 0);
		w.clock.wall_offset_ms = cases[i].jump_hours * HOUR_MS;
		w.settings.history_ms = cases[i].history_hours * HOUR_MS;
		world_open_manager(&w, 1);
		world_lead(&w, 1);
		world_run(&w, (uint64_t)((cases[i].kept_hours - 1) * HOUR_MS - 2000));
		CHECK(!has_called(&w, "remove", "v"));
		world_run(&w, 4000);
		CHECK(has_called(&w, "remove", "v"));
		world_deinit(&w);
	}
}

TEST(kept_volumes, a_second_deletion_gets_the_whole_time_again)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	put_released(&w, "v", "n");
	world_run(&w, HISTORY_MS / 2);
	put_claim(&w, "n", 2000, RESTORED, "v", "1Gi");
	world_run(&w, 1000);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, HISTORY_MS - 2000);
	CHECK_STR(world_only(&w, KEPT), "v");
	CHECK(!has_called(&w, "remove", "v"));
	world_deinit(&w);
}

TEST(kept_volumes, a_node_gets_room_soon_after_a_long_failure)
{
	struct world w;

	start_world(&w, HOUR_MS);
	put_released(&w, "v", "n");
	world_run(&w, RECENT_MS);
	world_refuse(&w, "delete", "keptvolumes");
	ask_for_room(&w, URGENT("'v':9"));
	world_run(&w, 200000);
	CHECK(!has_called(&w, "remove", "v"));
	w.client.fault_count = 0;
	world_run(&w, 11000);
	CHECK(has_called(&w, "remove", "v"));
	world_deinit(&w);
}

TEST(kept_volumes, a_volume_that_cannot_be_recorded_as_kept_stays_as_it_is)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	world_refuse(&w, "create", "keptvolumes");
	put_released(&w, "v", "n");
	world_run(&w, HISTORY_MS + 60000);
	CHECK_STR(world_only(&w, "persistentvolumes"), "v");
	CHECK(!has_called(&w, "remove", "v"));
	world_deinit(&w);
}

TEST(kept_volumes, a_volume_whose_return_fails_does_not_expire)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	put_released(&w, "v", "n");
	world_run(&w, 1000);
	world_refuse(&w, "create", "persistentvolumes");
	put_claim(&w, "n", 2000, RESTORED, "v", "1Gi");
	world_run(&w, HISTORY_MS + 400000);
	CHECK_STR(world_only(&w, KEPT), "v");
	CHECK(!has_called(&w, "remove", "v"));
	world_deinit(&w);
}

TEST(kept_volumes, a_purge_is_repeated_until_the_agent_confirms_it)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	w.client.node_answer = NULL;
	put_released(&w, "v", "n");
	world_run(&w, HISTORY_MS + 400000);
	CHECK_STR(world_only(&w, KEPT), "v");
	CHECK(strstr(world_events(&w), "cannot delete the directory") != NULL);
	w.client.node_answer = "{}";
	world_run(&w, 400000);
	CHECK_INT(fake_client_count(&w.client, KEPT), 0);
	world_deinit(&w);
}

static bool is_creating_directory(struct world *w)
{
	LIST_FOR(link, &w->client.calls) {
		const struct client_call *call = container_of(link, struct client_call, link);

		if (strcmp(call->target.path ?: "", "localVolumes/create") == 0)
			return true;
	}
	return false;
}

TEST(kept_volumes, an_abandoned_provisioning_removes_only_an_empty_directory)
{
	struct world w;

	start_world(&w, HISTORY_MS);
	world_put(&w,
		  "{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass',"
		  "'metadata':{'name':'s','annotations':{'" LOCAL_PATH_CLASS_NOTE "':'built-in'}},"
		  "'volumeBindingMode':'WaitForFirstConsumer',"
		  "'provisioner':'" LOCAL_PATH_PROVISIONER "'}");
	world_run(&w, 100);
	world_put(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c',"
		      "'namespace':'n','uid':'u','annotations':{'" SELECTED_NODE "':'a'}},"
		      "'spec':{'storageClassName':'s','accessModes':['ReadWriteOnce']}}");
	while (!is_creating_directory(&w))
		CHECK(fake_client_step(&w.client) || fake_clock_step(&w.clock, 5000));
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 1000);
	CHECK(has_called(&w, "removeEmpty", "pvc-u_n_c"));
	CHECK(!has_called(&w, "remove", "pvc-u_n_c"));
	world_deinit(&w);
}
