/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Members of a cluster: formation, replication, failures, rejoining. Virtual time.
 */
#include <stdio.h>

#include "store/deferral.h"
#include "store/wal/wal_meta.h"
#include "net/loop/loop_world.h"
#include "tests/unit/store/cluster.h"

TEST(store, a_single_member_forms_at_once_and_keeps_its_data)
{
	struct cluster c;
	char value[64];

	cluster_init(&c, 1);
	cluster_start_all(&c);
	CHECK_INT(cluster_leader(&c, 1000), 0);
	CHECK_INT(cluster_put(&c, 0, "a", "1"), ERR_OK);
	CHECK_INT(cluster_get(&c, 0, "a", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "1");
	cluster_close(&c, 0);
	cluster_start_all(&c);
	CHECK_INT(cluster_leader(&c, 1000), 0);
	CHECK_INT(cluster_get(&c, 0, "a", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "1");
	cluster_kill(&c, 0);
	cluster_start_all(&c);
	CHECK_INT(cluster_leader(&c, 1000), 0);
	CHECK_INT(cluster_get(&c, 0, "a", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "1");
	cluster_end(&c);
}

static size_t count_reachable(struct cluster *c, size_t number)
{
	struct store_status st;
	size_t count = 0;

	store_status_get(c->nodes[number].store, &st);
	for (size_t i = 0; i < st.member_count; i++)
		count += st.members[i].reachable;
	return count;
}

TEST(store, a_witness_that_is_connected_but_silent_is_not_reachable)
{
	struct cluster c;

	cluster_init(&c, 3);
	c.nodes[2].witness = true;
	cluster_start_all(&c);
	for (int round = 0; round < 3; round++) {
		const bool is_silent = round == 1;

		c.cut[2][0] = c.cut[2][1] = c.cut[0][2] = c.cut[1][2] = is_silent;
		cluster_run(&c, 8000);
		CHECK_INT(count_reachable(&c, 0), is_silent ? 2 : 3);
		CHECK_INT(count_reachable(&c, 1), is_silent ? 2 : 3);
		CHECK_INT(count_reachable(&c, 2), is_silent ? 1 : 3);
	}
	cluster_end(&c);
}

TEST(store, an_interrupted_first_start_can_be_repeated)
{
	struct cluster c;
	struct disk *disk;
	struct disk_file *state;
	struct wal_meta m;

	cluster_init(&c, 1);
	CHECK_OK(disk_posix_open(c.nodes[0].dir, &disk));
	CHECK_OK(wal_meta_open(disk, "test", 77, &m));
	wal_meta_close(&m);
	CHECK_OK(disk->ops->open(disk, "state.db", true, &state));
	state->ops->close(state);
	disk->ops->free(disk);
	cluster_start(&c, 0);
	CHECK_INT(store_raft_id(c.nodes[0].store), 77);
	CHECK_INT(cluster_leader(&c, 1000), 0);
	cluster_end(&c);
}

TEST(store, three_members_form_a_cluster_and_each_serves_reads_and_writes)
{
	struct cluster c;
	char key[16];
	char value[64];

	cluster_init(&c, 3);
	cluster_start_all(&c);
	cluster_leader(&c, 3000);
	for (size_t i = 0; i < 3; i++) {
		snprintf(key, sizeof(key), "k%zu", i);
		CHECK_INT(cluster_put(&c, i, key, key), ERR_OK);
		for (size_t k = 0; k < 3; k++) {
			CHECK_INT(cluster_get(&c, k, key, value, sizeof(value)), ERR_OK);
			CHECK_STR(value, key);
		}
	}
	cluster_run(&c, 500);
	cluster_check_equal(&c);
	cluster_end(&c);
}

static void check_has(struct cluster *c, size_t number, const char *prefix, size_t n)
{
	char key[64];
	char value[16];

	for (size_t i = 0; i < n; i++) {
		snprintf(key, sizeof(key), "%s%06zu", prefix, i);
		value[0] = 'x';
		CHECK_INT(cluster_get(c, number, key, value, sizeof(value)), ERR_OK);
		CHECK_STR(value, "");
	}
}

TEST(store, a_killed_leader_is_replaced_quickly_and_recovers_from_its_log)
{
	struct cluster c;
	size_t leader, next;
	uint64_t from;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	CHECK_INT(cluster_put_many(&c, leader, "a", 0, 200, 100), 0);
	from = world_now_ms(c.world);
	cluster_kill(&c, leader);
	CHECK_INT(cluster_put(&c, (leader + 1) % 3, "after", "kill"), ERR_OK);
	CHECK(world_now_ms(c.world) - from < 300);
	next = cluster_leader(&c, 1000);
	CHECK(next != leader);
	CHECK_INT(cluster_put_many(&c, next, "b", 0, 200, 100), 0);
	cluster_start(&c, leader);
	cluster_run(&c, 1500);
	cluster_check_equal(&c);
	check_has(&c, leader, "a", 20);
	CHECK_INT(c.files_sent, 0);
	cluster_end(&c);
}

TEST(store, killing_all_members_loses_no_acknowledged_write)
{
	struct cluster c;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	for (size_t round = 0; round < 4; round++) {
		size_t leader = cluster_leader(&c, 5000);

		CHECK_INT(cluster_put_many(&c, leader, "a", round * 50, 50, 2000), 0);
		for (size_t i = 0; i < 3; i++)
			cluster_kill(&c, i);
		cluster_start_all(&c);
	}
	cluster_leader(&c, 5000);
	cluster_run(&c, 1000);
	cluster_check_equal(&c);
	CHECK_INT(cluster_put(&c, 0, "x", "y"), ERR_OK);
	for (size_t i = 0; i < 3; i++) {
		char value[16];

		CHECK_INT(cluster_get(&c, i, "x", value, sizeof(value)), ERR_OK);
		CHECK_STR(value, "y");
		CHECK_INT(state_keys(store_state(c.nodes[i].store)), 201);
	}
	cluster_end(&c);
}

TEST(store, an_isolated_member_refuses_linearizable_reads_and_catches_up)
{
	struct cluster c;
	char value[16];
	size_t leader, follower;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	follower = (leader + 1) % 3;
	CHECK_INT(cluster_put(&c, leader, "k", "1"), ERR_OK);
	cluster_cut(&c, follower, true);
	cluster_run(&c, 1200);
	CHECK(!cluster_ready(&c, follower));
	CHECK_INT(cluster_get(&c, follower, "k", value, sizeof(value)), ERR_UNAVAILABLE);
	CHECK_INT(cluster_put(&c, leader, "k", "2"), ERR_OK);
	cluster_cut(&c, follower, false);
	cluster_leader(&c, 3000);
	CHECK_INT(cluster_get(&c, follower, "k", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "2");
	cluster_end(&c);
}

TEST(store, an_isolated_leader_acknowledges_nothing_and_its_entries_are_replaced)
{
	struct cluster c;
	char value[16];
	size_t old, leader;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	old = cluster_leader(&c, 3000);
	cluster_cut(&c, old, true);
	CHECK_INT(cluster_put(&c, old, "k", "lost"), ERR_TIMEOUT);
	leader = cluster_leader(&c, 3000);
	CHECK(leader != old);
	CHECK_INT(cluster_put(&c, leader, "k", "kept"), ERR_OK);
	cluster_cut(&c, old, false);
	cluster_run(&c, 2000);
	cluster_check_equal(&c);
	CHECK_INT(cluster_get(&c, old, "k", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "kept");
	cluster_end(&c);
}

TEST(store, a_member_far_behind_gets_one_snapshot)
{
	struct cluster c;
	size_t leader, behind;

	cluster_init(&c, 3);
	c.log_entries_max = 10;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	behind = (leader + 1) % 3;
	CHECK_INT(cluster_put_many(&c, leader, "a", 0, 100, 100), 0);
	cluster_kill(&c, behind);
	for (size_t i = 0; i < 60; i++)
		CHECK_INT(cluster_put_many(&c, leader, "b", i * 200, 200, 1000), 0);
	cluster_run(&c, 3000);
	cluster_start(&c, behind);
	cluster_run(&c, 4000);
	cluster_leader(&c, 3000);
	cluster_check_equal(&c);
	CHECK_INT(c.files_sent, 1);
	CHECK_INT(cluster_put(&c, behind, "x", "y"), ERR_OK);
	/* And again from disk: the log begins after the snapshot. */
	cluster_kill(&c, behind);
	cluster_start(&c, behind);
	cluster_run(&c, 2000);
	cluster_check_equal(&c);
	CHECK_INT(c.files_sent, 1);
	cluster_end(&c);
}

TEST(store, a_snapshot_waits_for_space_on_both_disks)
{
	struct cluster c;
	struct store_status st;
	size_t leader, behind;

	cluster_init(&c, 3);
	c.log_entries_max = 10;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	behind = (leader + 1) % 3;
	cluster_kill(&c, behind);
	for (size_t i = 0; i < 60; i++)
		CHECK_INT(cluster_put_many(&c, leader, "b", i * 200, 200, 1000), 0);
	cluster_run(&c, 3000);
	/* Both, or the other one would become the leader. */
	c.nodes[leader].disk_full = c.nodes[(leader + 2) % 3].disk_full = true;
	cluster_run(&c, 1100); /* The disk is checked once a second. */
	cluster_start(&c, behind);
	cluster_run(&c, 3000);
	CHECK_INT(c.files_sent, 0);
	c.nodes[leader].disk_full = c.nodes[(leader + 2) % 3].disk_full = false;
	c.nodes[behind].disk_full = true;
	cluster_run(&c, 12000); /* The interval between attempts grows. */
	CHECK(c.files_sent > 0);
	CHECK(c.nodes[behind].failed == NULL);
	store_status_get(c.nodes[behind].store, &st);
	CHECK_INT(st.keys, 0);
	c.nodes[behind].disk_full = false;
	cluster_run(&c, 40000);
	cluster_check_equal(&c);
	cluster_end(&c);
}

TEST(store, a_wiped_member_joins_again_under_a_new_id)
{
	struct cluster c;
	struct store_status st;
	size_t leader, wiped;
	uint64_t old_id;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	wiped = (leader + 2) % 3;
	old_id = store_raft_id(c.nodes[wiped].store);
	CHECK_INT(cluster_put_many(&c, leader, "a", 0, 300, 500), 0);
	cluster_kill(&c, wiped);
	cluster_wipe(&c, wiped);
	CHECK_INT(cluster_put_many(&c, leader, "a", 300, 300, 500), 0);
	cluster_start(&c, wiped);
	do {
		cluster_run(&c, 1);
		store_status_get(c.nodes[wiped].store, &st);
	} while (!st.ready);
	CHECK_INT(state_keys(store_state(c.nodes[wiped].store)), 600); /* Not ready without data. */
	cluster_run(&c, 6000);
	cluster_leader(&c, 3000);
	CHECK(store_raft_id(c.nodes[wiped].store) != old_id);
	store_status_get(c.nodes[wiped].store, &st);
	CHECK_INT(st.role, STORE_FOLLOWER);
	CHECK_INT(st.member_count, 3);
	for (size_t i = 0; i < 3; i++) {
		CHECK(st.members[i].voter);
		CHECK(st.members[i].id != old_id);
	}
	cluster_check_equal(&c);
	CHECK_INT(state_keys(store_state(c.nodes[wiped].store)), 600);
	/* It counts as a voter: with it and one other the cluster continues. */
	cluster_kill(&c, leader);
	CHECK_INT(cluster_put(&c, wiped, "x", "y"), ERR_OK);
	cluster_end(&c);
}

TEST(store, lost_messages_only_cause_delay)
{
	struct cluster c;

	cluster_init(&c, 3);
	c.drop_per_mille = 80;
	cluster_start_all(&c);
	cluster_leader(&c, 10000);
	for (size_t i = 0; i < 30; i++) {
		size_t failed = cluster_put_many(&c, i % 3, "a", i * 10, 10, 50);

		CHECK_INT(failed, 0);
	}
	c.drop_per_mille = 0;
	cluster_run(&c, 3000);
	cluster_check_equal(&c);
	CHECK_INT(state_keys(store_state(c.nodes[0].store)), 300);
	cluster_end(&c);
}

TEST(store, a_closing_leader_transfers_its_leadership)
{
	struct cluster c;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	for (int round = 0; round < 5; round++) {
		size_t leader = cluster_leader(&c, 3000);
		uint64_t from;

		CHECK_INT(cluster_put(&c, leader, "k", "1"), ERR_OK);
		cluster_close(&c, leader);
		from = world_now_ms(c.world);
		CHECK_INT(cluster_put(&c, (leader + 1) % 3, "k", "2"), ERR_OK);
		CHECK(world_now_ms(c.world) - from < 150);
		cluster_start(&c, leader);
		cluster_leader(&c, 3000);
		cluster_run(&c, 1000);
	}
	cluster_check_equal(&c);
	cluster_end(&c);
}

TEST(store, five_members_continue_without_two)
{
	struct cluster c;
	size_t leader;

	cluster_init(&c, 5);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 5000);
	cluster_kill(&c, leader);
	cluster_kill(&c, (leader + 1) % 5);
	CHECK_INT(cluster_put(&c, (leader + 2) % 5, "k", "1"), ERR_OK);
	cluster_start_all(&c);
	cluster_leader(&c, 3000);
	cluster_run(&c, 1500);
	cluster_check_equal(&c);
	cluster_end(&c);
}

static uint64_t newest_term(struct cluster *c)
{
	uint64_t term = 0;

	for (size_t i = 0; i < c->count; i++) {
		struct store_status st;

		store_status_get(c->nodes[i].store, &st);
		term = max(term, st.term);
	}
	return term;
}

/* Each process stalls for up to a second, about half of the time. */
static void run_slowly(struct cluster *c, struct rng *rng, uint64_t ms)
{
	uint64_t end_ms = world_now_ms(c->world) + ms, next_ms[NODES_MAX] = { 0 };

	for (uint64_t now; (now = world_now_ms(c->world)) < end_ms; cluster_run(c, 10)) {
		for (size_t i = 0; i < c->count; i++) {
			uint64_t stall_ms = rng_range(rng, 1, 1000);

			if (now < next_ms[i])
				continue;
			world_loop_pause(c->nodes[i].loop, stall_ms);
			next_ms[i] = now + stall_ms + rng_range(rng, 100, 1000);
		}
	}
	cluster_run(c, 1000);
}

TEST(store, slow_machines_keep_their_leader_and_return_to_fast_elections)
{
	struct cluster c;
	struct rng rng;
	uint64_t term;
	size_t leader;

	rng_seed(&rng, test_seed());
	cluster_init(&c, 3);
	cluster_start_all(&c);
	run_slowly(&c, &rng, 30000);
	cluster_leader(&c, 10000);
	term = newest_term(&c);
	run_slowly(&c, &rng, 180000);
	CHECK_INT(newest_term(&c), term);
	CHECK_INT(cluster_put(&c, 0, "k", "v"), ERR_OK);
	cluster_run(&c, 180000);
	leader = cluster_leader(&c, 100);
	cluster_cut(&c, leader, true);
	cluster_run(&c, 1100); /* Two elections, in case the first one is split. */
	CHECK(newest_term(&c) > term);
	cluster_end(&c);
}

TEST(store, a_follower_that_was_paused_keeps_its_leader)
{
	struct cluster c;
	size_t follower;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	follower = (cluster_leader(&c, 5000) + 1) % 3;
	cluster_run(&c, 1000);
	world_loop_pause(c.nodes[follower].loop, 2000);
	for (uint64_t end_ms = world_now_ms(c.world) + 3000; world_now_ms(c.world) < end_ms;) {
		CHECK(world_step(c.world));
		CHECK(cluster_ready(&c, follower));
	}
	cluster_end(&c);
}

static void on_watch_ready(struct store_watch *w)
{
}

static void on_watch_canceled(struct store_watch *w, const struct err *e, int64_t compact_revision)
{
	*(enum err_code *)store_watch_data(w) = e->code;
}

TEST(store, a_watch_outlasts_an_election_but_not_a_long_partition)
{
	static const struct store_watch_ops ops = { on_watch_ready, on_watch_canceled };
	enum err_code end = ERR_OK;
	struct store_watch_config config = { .key = BYTES_STR("k"), .ops = &ops, .data = &end };
	struct store_watch *watch;
	struct cluster c;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	cluster_leader(&c, 5000);
	config.loop = c.nodes[0].loop;
	watch = store_watch_open(c.nodes[0].store, &config);
	cluster_cut(&c, 0, true);
	cluster_run(&c, 2500);
	CHECK(!cluster_ready(&c, 0));
	cluster_cut(&c, 0, false);
	cluster_run(&c, 5000);
	CHECK_INT(end, ERR_OK);
	cluster_cut(&c, 0, true);
	cluster_run(&c, 5000);
	CHECK_INT(end, ERR_UNAVAILABLE);
	store_watch_close(watch);
	cluster_end(&c);
}

TEST(store, after_a_crash_of_all_members_none_is_ready_without_its_deferred_rows)
{
	static struct cluster all;
	size_t ready = 0;

	cluster_init(&all, 3);
	cluster_start_all(&all);
	for (size_t i = 0; i < 3; i++)
		store_deferral_set(all.nodes[i].store, 60000);
	cluster_run(&all, 5000);
	CHECK_INT(cluster_put(&all, 0, "a", "1"), ERR_OK);
	cluster_run(&all, 1000);
	for (size_t i = 0; i < 3; i++)
		cluster_kill(&all, i);
	cluster_start_all(&all);
	CHECK_INT(store_revision(all.nodes[0].store), 1);
	for (int ms = 0; ms < 5000 && ready < 3; ms++) {
		cluster_run(&all, 1);
		ready = 0;
		for (size_t i = 0; i < 3; i++) {
			ready += cluster_ready(&all, i);
			CHECK(!cluster_ready(&all, i) || store_revision(all.nodes[i].store) == 2);
		}
	}
	CHECK_INT(ready, 3);
	cluster_end(&all);
}
