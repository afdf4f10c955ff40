/* SPDX-License-Identifier: Apache-2.0 */
/* The controllers of the backups of volumes, on virtual time. [fields: unchecked] */
#include "tests/unit/ctrl/volume_backups.h"

TEST(volume_backups, annotations_of_claim_and_class_decide)
{
	static const struct {
		const char *claim, *class, *backups, *problem;
	} rows[] = {
		{ "", "", "none", "" },
		{ OFTEN, "", "1", "" },
		{ "", OFTEN, "1", "" },
		{ "'tripod.io/backup':'Off'", OFTEN, "none", "" },
		{ "'tripod.io/backup':'Off'", "'tripod.io/backup':'Never'", "none", "" },
		{ "'tripod.io/backup-request':'x'", "", "1", "" },
		{ OFTEN, "'tripod.io/backup':'never'", "none",
		  "the StorageClass allows no backups" },
		{ "'tripod.io/backup-freez':'5s'", OFTEN, "none",
		  "the annotation tripod.io/backup-freez is unknown" },
		{ "", "'tripod.io/backups':'1h'", "none",
		  "the annotation tripod.io/backups is unknown" },
		{ "'tripod.io/backup':'true'", "", "none",
		  "the annotation tripod.io/backup must be a duration from 1m to 8760h" },
		{ "'tripod.io/backup-min-keep':'1'", OFTEN, "none",
		  "the annotation tripod.io/backup-min-keep is only for a StorageClass" },
		{ "'tripod.io/backup-keep':'0'", OFTEN, "none",
		  "the annotation tripod.io/backup-keep must be a number from 1 to 500" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, rows[i].claim, rows[i].class);
		run(&c, MINUTE, DONE("1", ""));
		CHECK_STR(list_backups(&c, "e1"), rows[i].backups);
		CHECK_STR(get_problem(&c), rows[i].problem);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, the_last_consistent_backup_outlasts_the_others)
{
	struct cluster c;

	start(&c, OFTEN, "'tripod.io/backup-keep':'1','tripod.io/backup-freeze':'5s'");
	CHECK_STR(run(&c, MINUTE, DONE("1", ",\"consistent\":true")), "backup");
	CHECK_STR(run(&c, 8 * MINUTE, NULL), "");
	run(&c, 10 * MINUTE, DONE("2", ""));
	run(&c, 10 * MINUTE, DONE("3", ""));
	CHECK_STR(arena_json_text(&c.w.arena, value_get(&c.task, "keep")), "[\"1\",\"2\"]");
	CHECK(value_is(value_get(&c.task, "consistentParent"), "1"));
	CHECK_STR(list_backups(&c, "e1"), "13");
	CHECK(value_is(value_get(value_at(get_state(&c, "u", "backups"), 0), "time"),
		       get_status(&c, "last.consistentTime")));
	run(&c, 10 * MINUTE, DONE("4", ",\"missing\":[\"1\"]"));
	CHECK_STR(list_backups(&c, "e1"), "4");
	world_deinit(&c.w);
}

TEST(volume_backups, a_backup_without_its_snapshot_displaces_no_consistent_one)
{
	struct cluster c;

	start(&c, OFTEN, "'tripod.io/backup-keep':'1'");
	run(&c, MINUTE, DONE("1", ",\"consistent\":true"));
	run(&c, 18 * MINUTE, DONE("2", ",\"message\":\"the backup is not consistent\""));
	CHECK_STR(list_backups(&c, "e1"), "12");
	world_deinit(&c.w);
}

TEST(volume_backups, a_failure_is_shown_and_tried_again_before_the_interval)
{
	struct cluster c;

	start(&c, "'tripod.io/backup':'24h'", "");
	run(&c, 1000, "{\"state\":\"failed\",\"message\":\"full\"}");
	CHECK_STR(get_problem(&c), "node a: full");
	run(&c, 7 * MINUTE, NULL);
	CHECK_STR(get_problem(&c), "node a: connection refused");
	run(&c, 5 * MINUTE, DONE("1", ""));
	CHECK_STR(get_problem(&c), "");
	CHECK_STR(list_backups(&c, "e1"), "1");
	world_deinit(&c.w);
}

static bool is_unverified(struct cluster *c)
{
	return volume_claim_is_unverified(
		fake_client_get(&c->w.client, &c->w.arena, CLAIMS, "n", "c"));
}

TEST(volume_backups, only_a_good_backup_verifies_a_claim_of_a_restored_cluster)
{
	struct cluster c;

	start(&c, OFTEN "},'labels':{'" VOLUME_UNVERIFIED_LABEL "':'true'", "");
	run(&c, 1000, "{\"state\":\"failed\"}");
	CHECK(is_unverified(&c));
	run(&c, 2 * MINUTE, DONE("1", ""));
	CHECK(!is_unverified(&c));
	world_deinit(&c.w);
}

TEST(volume_backups, one_is_overdue_after_two_intervals_and_an_hour)
{
	CHECK(!volume_backup_is_overdue("1h", 10800));
	CHECK(volume_backup_is_overdue("1h", 10801));
	CHECK(volume_backup_is_overdue("daily", 0));
}

TEST(volume_backups, a_holder_gives_way_to_another_pod)
{
	struct cluster c;

	start(&c, OFTEN, "");
	fake_client_remove(&c.w.client, "pods", "n", "p");
	CHECK_STR(run(&c, MINUTE, NULL), "");
	CHECK_STR(world_only(&c.w, "pods"), "volume-backup-u-e1");
	put_pod(&c);
	CHECK_STR(run(&c, 100, "{\"state\":\"running\"}"), "backup");
	CHECK_STR(world_only(&c.w, "pods"), "p");
	world_deinit(&c.w);
}

TEST(volume_backups, those_of_a_deleted_claim_expire)
{
	struct cluster c;

	start(&c, OFTEN, "");
	run(&c, MINUTE, DONE("1", ""));
	fake_client_remove(&c.w.client, CLAIMS, "n", "c");
	CHECK_STR(run(&c, 29 * MINUTE, DONE("", "")), "");
	CHECK_STR(run(&c, 2 * MINUTE, "{\"state\":\"failed\"}"), "erase");
	CHECK_STR(list_backups(&c, "e1"), "");
	run(&c, 61 * MINUTE, DONE("", ""));
	CHECK_STR(list_backups(&c, "e1"), "none");
	world_deinit(&c.w);
}

TEST(volume_backups, those_of_a_moved_claim_stay_until_it_has_its_own)
{
	static const char *const rows[][2] = {
		{ "'tripod.io/filled-from':'u'", "1" },
		{ "'tripod.io/filled-from':'u'," OFTEN, "none" },
		{ "", "none" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, OFTEN, "");
		run(&c, MINUTE, DONE("1", ""));
		fake_client_remove(&c.w.client, CLAIMS, "n", "c");
		run(&c, 1000, NULL);
		put_claim(&c, "w", rows[i][0]);
		run(&c, 125 * MINUTE, DONE("2", ""));
		CHECK_STR(list_backups(&c, "e1"), rows[i][1]);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, only_a_primary_with_newer_backups_erases_those_of_the_original)
{
	struct cluster c;

	start(&c, OFTEN, "");
	run(&c, MINUTE, DONE("1", ""));
	set_epoch(&c, "e2", 2, true);
	run(&c, 45 * MINUTE, DONE("2", ""));
	CHECK_STR(list_backups(&c, "e2"), "22222");
	CHECK_STR(list_backups(&c, "e1"), "1");
	set_epoch(&c, "e3", 3, false);
	run(&c, 45 * MINUTE, "{\"state\":\"failed\"}");
	CHECK_STR(list_backups(&c, "e1"), "1");
	run(&c, 75 * MINUTE, DONE("3", ""));
	CHECK_STR(list_backups(&c, "e1"), "none");
	world_deinit(&c.w);
}

TEST(volume_backups, a_secret_of_another_namespace_is_no_repository)
{
	static const char *const rows[][2] = { { "n", "" }, { "kube-system", "erase" } };
	struct cluster c;

	start(&c, "", "");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		world_put(&c.w,
			  "{'apiVersion':'v1','kind':'Secret','type':'tripod.io/"
			  "volume-backup','metadata':{"
			  "'name':'x','namespace':'%s','annotations':{'tripod.io/repository':"
			  "'{\\'repository\\':\\'e1\\',\\'erasing\\':true}'}}}",
			  rows[i][0]);
		CHECK_STR(run(&c, MINUTE, DONE("", "")), rows[i][1]);
	}
	world_deinit(&c.w);
}

TEST(volume_backups, they_expire_only_after_a_live_read_of_the_claim)
{
	struct cluster c;

	start(&c, OFTEN, "");
	run(&c, MINUTE, DONE("1", ""));
	fake_client_remove(&c.w.client, CLAIMS, "n", "c");
	world_refuse(&c.w, "get", CLAIMS);
	CHECK_STR(run(&c, 35 * MINUTE, DONE("", "")), "");
	CHECK_STR(list_backups(&c, "e1"), "1");
	world_deinit(&c.w);
}

TEST(volume_backups, a_backup_says_that_it_waits)
{
	struct cluster c;

	start(&c, "'tripod.io/backup-request':'x'", "");
	run(&c, MINUTE, "{\"state\":\"queued\"}");
	CHECK_STR(get_status(&c, "waiting"), "it waits for other backups on node a");
	run(&c, MINUTE, "{\"state\":\"running\"}");
	CHECK_STR(get_status(&c, "waiting"), "");
	CHECK_STR(get_status(&c, "request"), "");
	world_deinit(&c.w);
}

TEST(volume_backups, the_class_bounds_what_a_claim_keeps_even_while_it_is_missing)
{
	static const char *const rows[][2] = { { "", "2" },
					       { "'tripod.io/backup-min-keep':'2'", "22" },
					       { "'tripod.io/backup-min-age':'35m'", "122" } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, OFTEN ",'tripod.io/backup-keep':'1'", rows[i][0]);
		run(&c, 11 * MINUTE, DONE("1", ""));
		fake_client_remove(&c.w.client, "storageclasses.storage.k8s.io", "", "s");
		run(&c, 20 * MINUTE, DONE("2", ""));
		CHECK_STR(list_backups(&c, "e1"), rows[i][1]);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, the_class_bounds_the_retention)
{
	static const char *const rows[][2] = {
		{ "{'metadata':{'annotations':{'tripod.io/backup-retain':'3650d'}}}",
		  OFTEN ",'tripod.io/backup-max-retain':'5m'" },
		{ "{'metadata':{'annotations':{'tripod.io/backup-retain':'1m','tripod.io/"
		  "backup-min-age':'1m'}}}",
		  "'tripod.io/backup':'1h','tripod.io/backup-retain':'1m','tripod.io/"
		  "backup-min-age':'5m'" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, "", rows[i][1]);
		run(&c, 1000, DONE("1", ""));
		world_change(&c.w, CLAIMS, "c", rows[i][0]);
		run(&c, 1000, NULL);
		fake_client_remove(&c.w.client, CLAIMS, "n", "c");
		CHECK_STR(run(&c, 4 * MINUTE, DONE("", "")), "");
		CHECK_STR(run(&c, 2 * MINUTE, DONE("", "")), "erase");
		world_deinit(&c.w);
	}
}

TEST(volume_backups, those_of_deleted_claims_count_against_their_namespace)
{
	static const char *const rows[][2] = { { "other", "1" }, { "n", "none" } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, "", "");
		for (int n = 0; n < 9; n++)
			world_put(
				&c.w,
				"{'apiVersion':'v1','kind':'Secret','type':'" VOLUME_REPOSITORY_TYPE
				"','metadata':{'name':'x%d','namespace':'kube-system',"
				"'annotations':{'" VOLUME_REPOSITORY_NOTE
				"':'{\\'namespace\\':\\'%s\\'}%120000s'}}}",
				n, rows[i][0], "");
		run(&c, 1000, NULL);
		world_change(&c.w, CLAIMS, "c", "{'metadata':{'annotations':{" OFTEN "}}}");
		run(&c, MINUTE, DONE("1", ""));
		CHECK_STR(list_backups(&c, "e1"), rows[i][1]);
		CHECK_INT(strstr(get_problem(&c), "share of the namespace") != NULL, i == 1);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_forged_status_is_corrected)
{
	static const struct {
		const char *claim, *answer, *last, *problem;
	} rows[] = {
		{ "", NULL, "", "" },
		{ OFTEN, DONE("1", ""), "1", "" },
		{ OFTEN, "{\"state\":\"running\"}", "", "" },
		{ OFTEN, "{\"state\":\"failed\",\"message\":\"full\"}", "", "node a: full" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start(&c, rows[i].claim, "");
		run(&c, 1000, rows[i].answer);
		world_change(&c.w, CLAIMS, "c",
			     "{'metadata':{'annotations':{'" VOLUME_BACKUP_STATUS_NOTE
			     "':'{\\'last\\':{\\'id\\':\\'forged\\'}}'}}}");
		run(&c, 1000, rows[i].answer);
		CHECK_STR(get_status(&c, "last.id"), rows[i].last);
		CHECK_STR(get_problem(&c), rows[i].problem);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_wrong_date_does_not_shorten_the_retention)
{
	struct cluster c;

	start(&c, "'tripod.io/backup':'1h','tripod.io/backup-retain':'90m'", "");
	run(&c, MINUTE, DONE("1", ""));
	fake_client_remove(&c.w.client, CLAIMS, "n", "c");
	run(&c, MINUTE, NULL);
	c.w.clock.wall_offset_ms = 50000 * MINUTE;
	CHECK_STR(run(&c, 88 * MINUTE, DONE("", "")), "check");
	CHECK_STR(run(&c, 2 * MINUTE, DONE("", "")), "erase");
	world_deinit(&c.w);
}

TEST(volume_backups, a_retention_that_an_earlier_release_began_continues)
{
	struct cluster c;

	start(&c, "", "");
	world_put(&c.w,
		  "{'apiVersion':'v1','kind':'Secret','type':'" VOLUME_REPOSITORY_TYPE "',"
		  "'metadata':{'name':'x','namespace':'kube-system','annotations':{"
		  "'" VOLUME_REPOSITORY_NOTE "':'{\\'repository\\':\\'r\\',"
		  "\\'namespace\\':\\'n\\',\\'claim\\':\\'gone\\',"
		  "\\'retainMs\\':600000,\\'retiredMs\\':%lld}'}}}",
		  (long long)(FAKE_CLOCK_START_S - 300) * 1000);
	CHECK_STR(run(&c, 4 * MINUTE, DONE("", "")), "");
	CHECK_STR(run(&c, 2 * MINUTE, DONE("", "")), "erase");
	world_deinit(&c.w);
}

TEST(volume_backups, a_wrong_date_costs_two_backups_of_the_minimum_age)
{
	struct cluster c;

	start(&c, OFTEN ",'tripod.io/backup-keep':'1'", "'tripod.io/backup-min-age':'1d'");
	run(&c, 45 * MINUTE, DONE("1", ",\"timeMs\":1767225600000"));
	CHECK_STR(list_backups(&c, "e1"), "11111");
	c.w.clock.wall_offset_ms = 50000 * MINUTE;
	run(&c, 10 * MINUTE, DONE("2", ""));
	CHECK_STR(list_backups(&c, "e1"), "1112");
	world_deinit(&c.w);
}

/* ---- siblings ---- */

/* The IDs of both claims. An extra backup of d has a '+'. */
static const char *list_pair(struct cluster *c)
{
	struct arena *a = &c->w.arena;
	const char *text = arena_printf(a, "%s ", list_backups(c, "e1"));

	VALUE_FOR(backup, get_state(c, "w", "backups"))
		text = arena_printf(a, "%s%s%s", text, value_get_cstr(a, backup, "id"),
				    value_true(value_get(backup, "extra")) ? "+" : "");
	return text;
}

TEST(volume_backups, siblings_come_along_without_losing_their_own_history)
{
	static const char *const rows[][3] = {
		{ EVERY("10m", "2"), EVERY("10m", "2"), "34 34" },
		{ EVERY("10m", "3"), EVERY("10m", "1"), "234 2+3+4" },
		{ EVERY("10m", "2"), EVERY("24h", "1"), "034 03+4+" },
		{ EVERY("10m", "2"), "", "34 " },
		{ EVERY("10m", "2"), EVERY("10m", "none"), "34 " },
		{ EVERY("10m", "2"), REQUEST("once"), "034 0" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start_pair(&c, rows[i][0], rows[i][1]);
		run(&c, 40 * MINUTE, AGENT);
		CHECK_STR(list_pair(&c), rows[i][2]);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_request_saves_the_siblings_that_the_node_reports)
{
	static const char *const rows[][3] = {
		{ OFTEN, AGENT, "01 01+" },
		{ REQUEST("once"), AGENT, "01 01+" },
		{ REQUEST("once") ",'tripod.io/backup':'off'", AGENT, "01 0" },
		{ OFTEN, "{\"state\":\"failed\",\"siblings\":[" DONE("1", "") "]}", "0 0" },
		{ OFTEN, DONE("1", ",\"siblings\":[{\"state\":\"failed\"}]"), "01 0" },
		{ OFTEN, DONE("1", ""), "01 0" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster c;

		start_pair(&c, OFTEN, rows[i][0]);
		request_backup(&c);
		run(&c, 10000, rows[i][1]);
		CHECK_STR(list_pair(&c), rows[i][2]);
		CHECK_STR(get_status(&c, "request"), "now");
		world_deinit(&c.w);
	}
}

TEST(volume_backups, an_older_agent_saves_siblings_one_by_one)
{
	struct cluster c;

	start_pair(&c, OFTEN, OFTEN);
	run(&c, 10 * MINUTE, DONE("1", ""));
	CHECK_STR(list_pair(&c), "01 01");
	CHECK(value_get(value_at(get_state(&c, "w", "backups"), 1), "moment") == NULL);
	run(&c, 10 * MINUTE, AGENT);
	CHECK_STR(list_pair(&c), "011 011");
	world_deinit(&c.w);
}

/* The node is away afterwards, so no second task can make up for a lost write. */
TEST(volume_backups, an_election_at_any_step_lists_a_moment_for_all_claims_or_none)
{
	bool is_answered = false;

	for (int steps = 0; !is_answered; steps++) {
		struct cluster c;
		bool is_stored;

		ASSERT(steps < 1000);
		start_pair(&c, OFTEN, OFTEN);
		request_backup(&c);
		for (int i = 0; i < steps; i++)
			step(&c, UINT64_MAX, AGENT);
		is_answered = get_status(&c, "request")[0] != '\0';
		if (is_answered)
			CHECK_STR(list_pair(&c), "01 01+");
		fake_client_drop_calls(&c.w.client);
		world_close_manager(&c.w, 0);
		is_stored =
			get_state(&c, "u", "outcomes") != NULL || strcmp(list_pair(&c), "0 0") != 0;
		fake_client_remove(&c.w.client, "pods", "n", "p");
		open_manager(&c);
		run(&c, 10000, NULL);
		CHECK_STR(list_pair(&c), is_stored ? "01 01+" : "0 0");
		CHECK(get_state(&c, "u", "outcomes") == NULL);
		world_deinit(&c.w);
	}
}

TEST(volume_backups, a_write_that_fails_records_no_backup_twice)
{
	for (int i = 0; i < 6; i++) {
		const struct fake_fault fault = { "update",
						  "secrets",
						  i % 2 == 0 ? FAKE_LOSE : FAKE_REFUSE,
						  ERR_CONFLICT,
						  "conflict",
						  i / 2,
						  1 };
		struct cluster c;

		start_pair(&c, OFTEN, OFTEN);
		fake_client_fail(&c.w.client, &fault);
		run(&c, 12 * MINUTE, AGENT);
		CHECK_INT(c.w.client.faults[0].times, 0);
		CHECK_STR(list_pair(&c), "01 01");
		CHECK(value_equal(&c.w.arena, get_state(&c, "u", "backups"),
				  get_state(&c, "w", "backups")));
		world_deinit(&c.w);
	}
}

/* ---- checks ---- */

TEST(volume_backups, daily_checks_read_each_share_also_of_a_deleted_claim)
{
	struct cluster c;

	start(&c, REQUEST("once"), "");
	CHECK_STR(run(&c, HOUR, SOUND), "backup");
	for (int day = 0; day < 9; day++) {
		if (day == 4)
			fake_client_remove(&c.w.client, CLAIMS, "n", "c");
		CHECK_STR(run(&c, 24 * HOUR, SOUND), "check");
		CHECK_STR(value_get_cstr(&c.w.arena, &c.task, "share"),
			  arena_printf(&c.w.arena, "%d/7", day % 7 + 1));
	}
	world_deinit(&c.w);
}

TEST(volume_backups, damage_ends_only_when_a_node_has_seen_it_gone)
{
	static const struct {
		const char *share; /* Of the check; "" for a backup. */
		const char *answer;
		bool is_damaged, is_suspect;
	} days[] = {
		{ "1/7", DAMAGED, true, true },
		{ "1/7", SOUND, false, false },
		{ "2/7", DAMAGED, true, true },
		{ "", DAMAGED, true, false },
		{ "2/7", DAMAGED, true, false },
		{ "3/7", DONE("", ",\"damage\":\"bad\",\"wrongPacks\":1"), true, true },
		{ "3/7", "{\"state\":\"failed\"}", true, true },
		{ "", SOUND, false, false },
	};
	struct cluster c;
	struct arena *a = &c.w.arena;

	start(&c, REQUEST("once"), "");
	use_earlier_release(&c); /* Its agent repairs a repository. */
	run(&c, MINUTE, SOUND);
	for (size_t i = 0; i < ARRAY_SIZE(days); i++) {
		const bool is_backup = days[i].share[0] == '\0';

		if (is_backup)
			world_change(
				&c.w, CLAIMS, "c",
				arena_printf(a, "{'metadata':{'annotations':{" REQUEST("%zu") "}}}",
					     i));
		run(&c, is_backup ? MINUTE : 24 * HOUR, days[i].answer);
		CHECK_STR(value_get_cstr(a, &c.task, "share"), days[i].share);
		CHECK_INT(value_true(value_get(&c.task, "suspect")), is_backup);
		CHECK_INT(get_state(&c, "u", "damage") != NULL, days[i].is_damaged);
		CHECK_INT(get_state(&c, "u", "suspect") != NULL, days[i].is_suspect);
	}
	world_deinit(&c.w);
}

TEST(volume_backups, no_backup_runs_beside_the_check_of_a_sibling)
{
	struct cluster c;

	start_pair(&c, "", REQUEST("once"));
	CHECK_STR(run(&c, 24 * HOUR, "{\"state\":\"running\"}"), "check");
	request_backup(&c);
	run(&c, MINUTE, "{\"state\":\"running\"}");
	CHECK_STR(get_status(&c, "waiting"), "it waits for a check of the backups of claim d");
	CHECK_STR(run(&c, MINUTE, AGENT), "backup");
	world_deinit(&c.w);
}
