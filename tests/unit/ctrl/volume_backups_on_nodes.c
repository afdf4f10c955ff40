/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of volumes in a cluster without a bucket, on virtual time. [fields: unchecked] */
#include "tests/unit/ctrl/volume_backups.h"

/* Each word is a node: its name, its zone, its free bytes, and letters for its flags. */
static size_t parse_nodes(struct arena *a, const char *text, struct backup_node *nodes)
{
	size_t count = 0;

	for (char *rest = arena_strdup(a, text); rest != NULL;) {
		const char *word = strsep(&rest, " "), *flags = word + 3;

		nodes[count++] = (struct backup_node){ arena_strndup(a, word, 1),
						       arena_strndup(a, word + 1, 1),
						       word[2] - '0',
						       .is_usable = strchr(flags, '-') == NULL,
						       .is_master = strchr(flags, 'M') != NULL,
						       .has_copy = strchr(flags, 'C') != NULL,
						       .is_reader = strchr(flags, 'R') != NULL,
						       .is_store = strchr(flags, 'S') != NULL,
						       .has_failed = strchr(flags, 'F') != NULL };
	}
	return count;
}

TEST(volume_backups, the_storing_node_is_as_far_from_the_data_as_possible)
{
	static const char *const rows[][2] = {
		{ "ax9CR", "" },
		{ "ax9C", "" },
		{ "ax9CR bx5", "b" },
		{ "ax9CR bx5-", "" },
		{ "ax9CR bx5F", "" },
		{ "ax9CR bx2", "" },
		{ "ax9CR bx5 cx6", "c" },
		{ "ax9CR cx5 bx5", "b" },
		{ "ax9CR bx9 cy3", "c" },
		{ "ax9CR by9C cx3", "c" },
		{ "ax9CR by9C cy9 dz3", "d" },
		{ "ax9CR bx9C", "b" },
		{ "ax9R bx9C", "" },
	};
	struct backup_node nodes[4];
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct backup_node *n =
			backup_choose_store(nodes, parse_nodes(&a, rows[i][0], nodes), 2);

		CHECK_STR(n != NULL ? n->name : "", rows[i][1]);
	}
}

TEST(volume_backups, a_node_with_the_data_prunes_only_if_no_other_can)
{
	static const char *const rows[][2] = {
		{ "ax0SM", "" },
		{ "ax0R bx0SM", "a" },
		{ "ax0RM bx0S cx0", "c" },
		{ "ax0RM bx0S cx0F", "c" },
		{ "ax0RM bx0S cx0-", "a" },
		{ "ax0R bx0S cx0CM dx0", "d" },
		{ "ax0R bx0S cx0 dx0M", "d" },
		{ "ax0R bx0S cx0 dx0MF", "c" },
	};
	struct backup_node nodes[4];
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct backup_node *n =
			backup_choose_pruner(nodes, parse_nodes(&a, rows[i][0], nodes), false);

		CHECK_STR(n != NULL ? n->name : "", rows[i][1]);
	}
}

/* `free` is NULL for an agent of an earlier release. */
static void put_node(struct cluster *c, const char *name, const char *free, const char *ready)
{
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s','uid':'uid-%s',"
		  "'annotations':{'%s':'%s'}},'status':{"
		  "'addresses':[{'type':'InternalIP','address':'127.0.0.1'},"
		  "{'type':'InternalIP','address':'fd00::%s'}],"
		  "'daemonEndpoints':{'kubeletEndpoint':{'Port':10250}},"
		  "'conditions':[{'type':'Ready','status':'%s'}]}}",
		  name, name, free != NULL ? BACKUP_STORE_FREE_NOTE : "other", free ?: "", name,
		  ready);
}

static void use_nodes(struct cluster *c)
{
	c->sees_prunes = true;
	c->target.uses_nodes = true;
	c->target.bucket = "";
	put_node(c, "a", "900", "True");
	put_node(c, "b", "800", "True");
	put_node(c, "c", "700", "True");
}

/* The pod runs on a, and b stores the backup 1. */
static void start_on_nodes(struct cluster *c, const char *of_claim, const char *of_class)
{
	start(c, of_claim, of_class);
	use_nodes(c);
	run(c, MINUTE, DONE("1", ""));
}

static const char *list_calls(struct cluster *c)
{
	const char *text = "";

	VALUE_FOR(call, &c->calls)
		text = arena_printf(&c->w.arena, "%s%s%s", text, text[0] != '\0' ? " " : "",
				    value_cstr(&c->w.arena, call));
	return text;
}

TEST(volume_backups, each_task_on_nodes_gets_its_own_access_for_its_own_time)
{
	struct cluster c;

	start_on_nodes(&c, REQUEST("once"), "");
	CHECK_STR(list_calls(&c), "append>b backup@a none>b prune>b prune@c");
	CHECK_STR(value_cstr(&c.w.arena, value_path(&c.task, "store.url")),
		  "https://uid-c@[fd00::b]:10250/backups/volumes/e1/");
	CHECK_STR(get_status(&c, "last.store"), "b");
	run(&c, 24 * HOUR, SOUND);
	CHECK_STR(list_calls(&c), "read>b check@a none>b");
	fake_client_remove(&c.w.client, CLAIMS, "n", "c");
	run(&c, 29 * 24 * HOUR + 12 * HOUR, SOUND);
	CHECK_STR(list_backups(&c, "e1"), "1");
	CHECK_STR(run(&c, 13 * HOUR, SOUND), "erase");
	CHECK(value_list_has(&c.calls, BYTES_STR("erase@b")));
	CHECK_STR(list_backups(&c, "e1"), "none");
	world_deinit(&c.w);
}

TEST(volume_backups, only_the_pruning_node_takes_a_backup_off_the_list)
{
	struct cluster c;

	start_on_nodes(&c, OFTEN, "");
	while (strcmp(list_backups(&c, "e1"), "1") == 0)
		step(&c, UINT64_MAX, DONE("2", ",\"missing\":[\"1\"]"));
	CHECK_STR(list_backups(&c, "e1"), "12");
	CHECK_STR(run(&c, MINUTE, DONE("", ",\"missing\":[\"1\"]")), "prune");
	CHECK_STR(list_backups(&c, "e1"), "2");
	world_deinit(&c.w);
}

TEST(volume_backups, a_restored_cluster_does_not_go_on_pruning)
{
	struct cluster c;

	start(&c, REQUEST("once"), "");
	use_nodes(&c);
	while (get_state(&c, "u", "pruner") == NULL)
		step(&c, UINT64_MAX, DONE("1", ""));
	CHECK_STR(run(&c, 1000, "{\"state\":\"running\"}"), "prune");
	c.target.epoch = "e2";
	CHECK_STR(run(&c, MINUTE, "{\"state\":\"running\"}"), "");
	world_deinit(&c.w);
}

TEST(volume_backups, a_prune_ends_with_its_node)
{
	struct cluster c;

	start(&c, REQUEST("once"), "");
	use_nodes(&c);
	while (get_state(&c, "u", "pruner") == NULL)
		step(&c, UINT64_MAX, DONE("1", ""));
	fake_client_remove(&c.w.client, "nodes", "", "c");
	run(&c, 10000, "{\"state\":\"running\"}");
	CHECK(!value_is(get_state(&c, "u", "pruner"), "c"));
	world_deinit(&c.w);
}

TEST(volume_backups, a_repository_moves_only_for_a_lasting_cause)
{
	enum {
		NOTHING,
		REBOOT,
		DOWN,
		GONE,
		POD_ARRIVES,
		ONLY_COPY,
		FULL,
		FIREWALL,
		DAMAGE,
		CAUSES
	};
	static const char *const stores[CAUSES] = { "b", "b", "c", "c", "a", "c", "c", "c", "b" };

	for (int cause = 0; cause < CAUSES; cause++) {
		struct cluster c;

		start_on_nodes(&c, "'tripod.io/backup':'1h'", "");
		put_node(&c, "c", "850", cause == DAMAGE ? "False" : "True");
		if (cause == REBOOT || cause == DOWN)
			put_node(&c, "b", "800", "False");
		if (cause == GONE)
			fake_client_remove(&c.w.client, "nodes", "", "b");
		if (cause == POD_ARRIVES)
			world_change(&c.w, "pods", "p", "{'spec':{'nodeName':'b'}}");
		if (cause == ONLY_COPY)
			world_put(&c.w,
				  "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{"
				  "'name':'u','annotations':{'tripod.io/current-copies':'b'}},"
				  "'spec':{'claimRef':{'namespace':'n','name':'c','uid':'u'}}}");
		while (cause >= FULL && strcmp(list_backups(&c, "e1n1"), "none") == 0)
			CHECK(step(&c, c.w.clock.now_ms + 2 * HOUR,
				   cause == FULL ? "{\"state\":\"running\",\"full\":true}"
				   : cause == FIREWALL
					   ? "{\"state\":\"failed\",\"unreachable\":true}"
					   : "{\"state\":\"failed\",\"damage\":\"bad\"}"));
		run(&c, cause == GONE ? MINUTE : 75 * MINUTE, DONE("2", ""));
		if (cause == REBOOT)
			put_node(&c, "b", "800", "True");
		run(&c, cause == GONE ? 0 : HOUR, DONE("2", ""));
		CHECK_STR(get_status(&c, "last.id"), "2");
		CHECK_STR(get_status(&c, "last.store"), stores[cause]);
		CHECK_INT(strcmp(list_backups(&c, "e1n1"), "none") != 0, cause > REBOOT);
		CHECK_INT(list_backups(&c, "e1")[0], '1');
		world_deinit(&c.w);
	}
}

TEST(volume_backups, full_nodes_are_tried_once_and_the_old_backups_stay)
{
	struct cluster c;

	start_on_nodes(&c, OFTEN, "");
	put_node(&c, "d", "600", "True");
	run(&c, 10 * HOUR, "{\"state\":\"failed\",\"full\":true}");
	CHECK_STR(list_backups(&c, "e1"), "1");
	CHECK_STR(list_backups(&c, "e1n2"), "");
	CHECK_STR(list_backups(&c, "e1n3"), "none");
	CHECK(value_list_has(&c.calls, BYTES_STR("erase@c")));
	CHECK(!value_list_has(&c.calls, BYTES_STR("erase@b")));
	CHECK_STR(get_problem(&c), "node d has no room for the backups");
	world_deinit(&c.w);
}

TEST(volume_backups, an_earlier_agent_neither_stores_nor_takes_backups_on_nodes)
{
	static const char *const rows[][2] = {
		{ "b", "the cluster has no bucket, and no other node with room for the backups" },
		{ "a", "node a is not upgraded yet" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, OFTEN, "");
		use_nodes(&c);
		put_node(&c, "c", "0", "True");
		put_node(&c, rows[i][0], NULL, "True");
		CHECK_STR(run(&c, HOUR, DONE("1", "")), "");
		CHECK_STR(get_problem(&c), rows[i][1]);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, those_in_a_bucket_that_was_removed_are_left_alone)
{
	struct cluster c;

	start(&c, OFTEN, "");
	run(&c, MINUTE, DONE("1", ""));
	set_epoch(&c, "e2", 1, false);
	use_nodes(&c);
	run(&c, 48 * HOUR, DONE("2", ""));
	CHECK_STR(get_status(&c, "last.store"), "b");
	CHECK_STR(list_backups(&c, "e1"), "1");
	world_deinit(&c.w);
}

/* ---- defaults ---- */

#define LOCAL_PATH "rancher.io/local-path"
#define DAY        (24 * HOUR)

static void start_with_class(struct cluster *c, const char *of_claim, const char *provisioner,
			     const char *of_class)
{
	start(c, of_claim, "");
	use_nodes(c);
	world_put(&c->w,
		  "{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','provisioner':'%s',"
		  "'metadata':{'name':'s','annotations':{%s%s'tripod.io/provisioner':'built-in'}}}",
		  provisioner, of_class, of_class[0] != '\0' ? "," : "");
}

TEST(volume_backups, a_claim_of_a_built_in_class_is_saved_daily_from_its_first_hour)
{
	static const char *const rows[][4] = {
		{ "", LOCAL_PATH, "", "11" },
		{ "", "replicated.tripod.io", "", "11" },
		{ "", "csi.example.com", "", "none" },
		{ "'tripod.io/backup':'off'", LOCAL_PATH, "", "none" },
		{ "", LOCAL_PATH, "'tripod.io/backup':'off'", "none" },
		{ "", LOCAL_PATH, "'tripod.io/backup':'never'", "none" },
		{ "},'ownerReferences':[{'apiVersion':'v1','kind':'Pod','name':'p','uid':'pod',"
		  "'controller':true}],'labels':{",
		  LOCAL_PATH, "", "none" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start_with_class(&c, rows[i][0], rows[i][1], rows[i][2]);
		c.target.new_name = "000927c0"; /* 10 minutes. */
		run(&c, 44 * MINUTE, DONE("1", ""));
		CHECK_STR(list_backups(&c, "e1"), "none");
		CHECK_STR(run(&c, 10 * MINUTE, DONE("1", "")), "");
		run(&c, DAY + 2 * MINUTE, DONE("1", ""));
		CHECK_STR(list_backups(&c, "e1"), rows[i][3]);
		CHECK_STR(get_problem(&c), "");
		world_deinit(&c.w);
	}
}

static const char *get_expected(struct cluster *c)
{
	struct arena *a = &c->w.arena;

	return volume_backup_expected(
		       a, fake_client_get(&c->w.client, a, CLAIMS, "n", "c"),
		       fake_client_get(&c->w.client, a, "storageclasses.storage.k8s.io", "", "s"))
		       ?: "";
}

static void use_bucket(struct cluster *c)
{
	use_nodes(c);
	c->target.uses_nodes = false;
	c->target.bucket = "credentials";
}

TEST(volume_backups, a_default_backup_goes_to_the_bucket_through_the_master)
{
	struct cluster c;

	start_with_class(&c, "", LOCAL_PATH, "");
	use_bucket(&c);
	run(&c, 2 * HOUR, DONE("1", ""));
	CHECK_STR(list_calls(&c), "append>own backup@a none>own prune>own prune@b");
	CHECK_STR(value_cstr(&c.w.arena, value_path(&c.task, "store.url")),
		  "https://uid-b@10.0.0.1:6443/backups/volumes/e1/");
	CHECK_STR(list_backups(&c, "e1"), "1");
	CHECK_STR(get_expected(&c), "24h");
	world_deinit(&c.w);
}

TEST(volume_backups, a_node_gets_no_credentials_by_calling_itself_old)
{
	struct cluster c;

	start(&c, OFTEN, "");
	use_bucket(&c);
	put_node(&c, "a", NULL, "True");
	run(&c, HOUR, DONE("1", ""));
	CHECK_STR(list_calls(&c), "");
	CHECK_STR(get_problem(&c), "node a is not upgraded yet");
	world_deinit(&c.w);
}

TEST(volume_backups, an_earlier_repository_needs_credentials_until_its_node_is_upgraded)
{
	struct cluster c;

	start(&c, OFTEN, "");
	use_bucket(&c);
	use_earlier_release(&c);
	run(&c, 15 * MINUTE, DONE("1", ""));
	CHECK_STR(list_calls(&c), "backup@a+credentials prune>own prune@b none>own");
	put_node(&c, "a", "900", "True");
	run(&c, 10 * MINUTE, DONE("2", ""));
	CHECK_STR(list_calls(&c), "append>own backup@a none>own prune>own prune@b");
	put_node(&c, "a", NULL, "True");
	run(&c, 10 * MINUTE, DONE("3", ""));
	CHECK(strstr(list_calls(&c), "credentials") == NULL);
	CHECK_STR(list_backups(&c, "e1"), "112");
	world_deinit(&c.w);
}

TEST(volume_backups, a_damaged_repository_in_the_bucket_gets_a_successor)
{
	struct cluster c;

	start(&c, REQUEST("once"), "");
	run(&c, MINUTE, SOUND);
	CHECK_STR(run(&c, DAY, DAMAGED), "check");
	CHECK(value_true(find_in_status(&c, "last.damaged")));
	request_backup(&c);
	run(&c, MINUTE, DONE("2", ""));
	CHECK(find_in_status(&c, "last.damaged") == NULL);
	CHECK_STR(list_backups(&c, "e1"), "1");
	CHECK_STR(list_backups(&c, "e1n1"), "2");
	world_deinit(&c.w);
}

TEST(volume_backups, the_host_of_a_directory_gets_no_password_while_another_node_will_do)
{
	static const char *const rows[][3] = {
		{ "b", "True", "append>b backup@a none>b prune>b prune@c" },
		{ "b", "False", "append>b backup@a none>b prune>b prune@a" },
		{ "a", "False", "append>a backup@a none>a prune>a prune@b" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, REQUEST("once"), "");
		use_nodes(&c);
		put_node(&c, "c", "700", rows[i][1]);
		c.target.uses_nodes = false;
		c.target.directory_node = rows[i][0];
		c.target.directory_id = "1d";
		c.target.directory = "1d:/mnt";
		run(&c, MINUTE, DONE("1", ""));
		CHECK_STR(list_calls(&c), rows[i][2]);
		/* Its files are not in another directory, and their absence there is no damage. */
		c.target.directory_id = "2d";
		run(&c, 2 * DAY, DAMAGED);
		CHECK_STR(list_calls(&c), "");
		world_deinit(&c.w);
	}
}

TEST(volume_backups, no_task_waits_for_a_directory_whose_node_was_removed)
{
	struct cluster c;

	start(&c, REQUEST("once"), "");
	use_nodes(&c);
	c.target.uses_nodes = false;
	c.target.directory_node = "b";
	c.target.directory_id = "1d";
	c.target.directory = "1d:/mnt";
	run(&c, MINUTE, DONE("1", ""));
	CHECK(value_true(find_in_status(&c, "last.directory")));
	fake_client_remove(&c.w.client, "nodes", "", "b");
	request_backup(&c);
	run(&c, 1000, DONE("2", ""));
	CHECK(strstr(get_problem(&c), "backup configure --directory") != NULL);
	world_deinit(&c.w);
}

TEST(volume_backups, a_default_backup_that_cannot_be_had_is_no_problem)
{
	enum { ALONE, OLD_AGENT, EMPTY, TURNED_OFF, CAUSES };
	static const char *const notes[CAUSES] = {
		"the cluster has no bucket, and no other node with room for the backups",
		"node a is not upgraded yet", "node a: empty", "off"
	};
	static const char empty[] = "{\"state\":\"failed\",\"skipped\":true,\"message\":\"empty\"}";

	for (int cause = 0; cause < CAUSES; cause++) {
		struct cluster c;

		start_with_class(&c, "", LOCAL_PATH, "");
		if (cause == ALONE) {
			fake_client_remove(&c.w.client, "nodes", "", "b");
			fake_client_remove(&c.w.client, "nodes", "", "c");
		}
		if (cause == OLD_AGENT)
			put_node(&c, "a", NULL, "True");
		c.target.refusal = cause == TURNED_OFF ? "off" : NULL;
		run(&c, 3 * DAY, empty);
		CHECK_STR(get_status(&c, "skipped"), notes[cause]);
		CHECK_STR(get_problem(&c), "");
		CHECK_STR(get_expected(&c), "");
		CHECK(value_integer(get_state(&c, "u", "recorded")) < 10);

		request_backup(&c);
		run(&c, 1000, empty);
		CHECK(get_problem(&c)[0] != '\0');

		set_epoch(&c, "e1", 1, false);
		world_change(&c.w, CLAIMS, "c", "{'metadata':{'labels':{'wakes':'it'}}}");
		use_nodes(&c);
		run(&c, DAY, DONE("1", ""));
		CHECK_STR(get_status(&c, "skipped"), "");
		CHECK_STR(get_problem(&c), "");
		CHECK_STR(get_expected(&c), "24h");
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_pod_pauses_for_seconds_unless_an_annotation_says_otherwise)
{
	static const char *const rows[][3] = {
		{ "", "", "5000 may lapse" },
		{ ",'tripod.io/backup-freeze':'off'", "", "0" },
		{ "", ",'tripod.io/backup-freeze':'off'", "0" },
		{ "", ",'tripod.io/backup-freeze':'2s'", "2000" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start_pair(&c, arena_printf(&a, OFTEN "%s", rows[i][0]),
			   arena_printf(&a, OFTEN "%s", rows[i][1]));
		put_node(&c, "a", "0", "True");
		run(&c, 10 * MINUTE, AGENT);
		CHECK_STR(arena_printf(
				  &a, "%d%s", (int)value_integer(value_get(&c.task, "freezeMs")),
				  value_true(value_get(&c.task, "mayLapse")) ? " may lapse" : ""),
			  rows[i][2]);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_team_cannot_make_the_daily_backups_of_a_week_expire)
{
	/* Of the class; the backups after 9 days; whether they outlast their claim by 6 days. */
	static const char *const rows[][3] = {
		{ "", "23456788", "kept" },
		{ "'tripod.io/backup-keep':'2'", "788", "" },
		{ "'tripod.io/backup-retain':'1d'", "23456788", "" },
		{ "'tripod.io/backup-min-age':'off'", "8", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start_with_class(&c, EVERY("6h", "1") ",'tripod.io/backup-retain':'1m'", LOCAL_PATH,
				 rows[i][0]);
		for (int day = 0; day < 9; day++)
			run(&c, day == 0 ? DAY - HOUR : DAY,
			    arena_printf(&c.w.arena, DONE("%d", ""), day));
		CHECK_STR(list_backups(&c, "e1"), rows[i][1]);
		fake_client_remove(&c.w.client, CLAIMS, "n", "c");
		run(&c, 6 * DAY, SOUND);
		CHECK_STR(list_backups(&c, "e1"), rows[i][2][0] != '\0' ? rows[i][1] : "none");
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_holder_avoids_nodes_where_it_would_be_in_the_way)
{
	struct cluster c;
	const struct value *rules;
	struct value avoided = value_object();
	struct arena *a = &c.w.arena;

	start_with_class(&c, "", LOCAL_PATH, "");
	run(&c, HOUR, DONE("1", ""));
	fake_client_remove(&c.w.client, "pods", "n", "p");
	put_node(&c, "d", "0", "False");
	world_put(&c.w, "{'apiVersion':'v1','kind':'Node','metadata':{'name':'e'},"
			"'spec':{'unschedulable':true},"
			"'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
	run(&c, DAY - 14 * MINUTE, SOUND);
	rules = value_path(
		fake_client_get(&c.w.client, a, "pods", "n", "volume-backup-u-e1"),
		"spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
		"nodeSelectorTerms");
	VALUE_FOR(rule, value_get(value_at(rules, 0), "matchFields"))
		value_set(a, &avoided, value_cstr(a, value_at(value_get(rule, "values"), 0)),
			  *rule);
	CHECK(value_count(&avoided) == 3 && value_get(&avoided, "a") == NULL);
	run(&c, 10 * MINUTE, SOUND);
	CHECK(fake_client_get(&c.w.client, a, "pods", "n", "volume-backup-u-e1") == NULL);
	CHECK_STR(get_status(&c, "skipped"), "no pod uses the claim, and no node can mount it now");
	world_deinit(&c.w);
}
