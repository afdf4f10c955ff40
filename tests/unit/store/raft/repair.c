/* SPDX-License-Identifier: Apache-2.0 */
/* Members with a damaged log, a damaged vote or a wrong state. */
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "store/database/backup.h"
#include "store/repair/repair.h"
#include "store/state_impl.h"
#include "store/store_private.h"
#include "tests/unit/store/cluster.h"

#define SEGMENT "wal-0000000000000001.log"

static struct cluster c;

TEST(repair, a_log_is_complete_if_it_reaches_that_of_a_leader_or_of_all_voters)
{
	const struct peer_knowledge silent = { .is_voter = true },
				    behind = { true, true, LOG_OF_FOLLOWER, { 2, 90 } },
				    ahead = { true, true, LOG_OF_FOLLOWER, { 3, 11 } },
				    leader = { true, true, LOG_OF_LEADER, { 3, 10 } },
				    new_leader = { true, true, LOG_OF_LEADER, { 4, 9 } },
				    standby = { false, true, LOG_OF_FOLLOWER, { 3, 11 } };
	const struct {
		struct peer_knowledge peers[2];
		bool knows_voters, is_complete;
	} rows[] = {
		{ { behind, behind }, true, true },      { { behind, silent }, true, false },
		{ { behind, ahead }, true, false },      { { silent, leader }, true, true },
		{ { behind, new_leader }, true, false }, { { behind, standby }, true, true },
		{ { standby, standby }, false, false },  { { standby, leader }, false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(judge_log_is_complete((struct log_end){ 3, 10 }, rows[i].peers, 2,
						rows[i].knows_voters),
			  rows[i].is_complete);
}

TEST(repair, only_a_majority_decides_which_state_is_right)
{
	const struct peer_knowledge unknown = { .is_voter = true },
				    equal = { true, true, .state = STATE_EQUAL, 5 },
				    left_before = { true, false, .state = STATE_EQUAL, 5 },
				    left_after = { true, false, .state = STATE_EQUAL, 9 },
				    different = { true, true, .state = STATE_DIFFERENT, 9, 9 },
				    alone = { true, true, .state = STATE_DIFFERENT, 9, 8 },
				    standby = { false, true, .state = STATE_DIFFERENT, 9 };
	const struct {
		struct peer_knowledge peers[4];
		enum state_verdict verdict;
	} rows[] = {
		{ { unknown, unknown }, STATE_UNCONFIRMED },
		{ { equal, unknown }, STATE_CONFIRMED },
		{ { equal, different }, STATE_CONFIRMED },
		{ { unknown, different }, STATE_DISPUTED },
		{ { different }, STATE_DISPUTED },
		{ { left_before, different }, STATE_DISPUTED },
		{ { left_after, different }, STATE_CONFIRMED },
		{ { different, different }, STATE_OUTVOTED },
		{ { different, alone }, STATE_OUTVOTED },
		{ { alone, alone }, STATE_DISPUTED },
		{ { standby, standby }, STATE_UNCONFIRMED },
		{ { equal, different, different, unknown }, STATE_DISPUTED },
		{ { equal, different, different, different }, STATE_OUTVOTED },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(judge_state(rows[i].peers, 4, true), rows[i].verdict);
	/* The own state of a standby has no vote. */
	CHECK_INT(judge_state((struct peer_knowledge[]){ equal, different, unknown }, 3, false),
		  STATE_DISPUTED);
}

TEST(repair, a_state_is_agreed_as_far_as_a_majority_has_it)
{
	const struct peer_knowledge early = { true, .state = STATE_EQUAL, 5 },
				    late = { true, .state = STATE_EQUAL, 9 },
				    different = { true, .state = STATE_DIFFERENT, 10 },
				    standby = { false, .state = STATE_EQUAL, 11 };
	const struct {
		struct peer_knowledge peers[4];
		uint64_t index;
	} rows[] = {
		{ { standby }, 12 },
		{ { different, standby }, 0 },
		{ { early, different }, 5 },
		{ { late, early }, 9 },
		{ { late, early, different, different }, 5 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(judge_agreed_index(rows[i].peers, 4, true, 12), rows[i].index);
}

/* Returns the leader. */
static size_t start_cluster(size_t count)
{
	cluster_init(&c, count);
	cluster_start_all(&c);
	for (size_t i = 0; i < count; i++)
		store_deferral_set(c.nodes[i].store, 600000);
	cluster_run(&c, 3000);
	return cluster_leader(&c, 5000);
}

static void write_zeros(const char *dir, const char *name, size_t offset, size_t len)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	scoped_fd fd = open(path, O_WRONLY | O_CLOEXEC);
	scoped_free void *zeros = mem_zalloc(len);

	CHECK_INT(pwrite(fd, zeros, len, (off_t)offset), len);
}

static void damage_log_at(size_t member, const char *text, size_t len)
{
	scoped_free char *path = mem_printf("%s/" SEGMENT, c.nodes[member].dir);
	scoped_buf log = { 0 };
	const uint8_t *found;

	CHECK_OK(file_read(path, 1 << 25, &log));
	found = memmem(log.data, log.len, text, strlen(text));
	CHECK(found != NULL);
	write_zeros(c.nodes[member].dir, SEGMENT, (size_t)(found - log.data), len);
}

static struct store_status status_of(size_t member)
{
	struct store_status st;

	store_status_get(c.nodes[member].store, &st);
	return st;
}

static void check_value(size_t member, const char *key, const char *wanted)
{
	char value[32] = "";

	CHECK_INT(cluster_get(&c, member, key, value, sizeof(value)), ERR_OK);
	CHECK_STR(value, wanted);
}

/* Runs until the member has ended because of damage. */
static void check_ends(size_t member, uint64_t within_ms)
{
	for (uint64_t ms = 0; ms < within_ms && c.nodes[member].failed == NULL; ms++)
		world_run_until(c.world, world_now_ms(c.world) + 1);
	CHECK_ERR(c.nodes[member].failed, ERR_CORRUPT);
	c.nodes[member].failed = NULL;
	cluster_kill(&c, member);
}

TEST(repair, a_restart_replays_the_committed_log_without_a_leader)
{
	const size_t leader = start_cluster(3);

	for (int i = 0; i < 5; i++)
		CHECK_INT(cluster_put(&c, leader, "a", "1"), ERR_OK);
	cluster_run(&c, 100);
	for (size_t i = 0; i < 3; i++)
		cluster_kill(&c, i);
	for (size_t i = 0; i < 2; i++) {
		cluster_start(&c, i);
		/* Only a later entry, if there is one, says that the last put is committed. */
		CHECK(status_of(i).revision == 5 || status_of(i).revision == 6);
		CHECK(!status_of(i).doubts_log && !store_is_unreliable(c.nodes[i].store));
	}
	check_value(cluster_leader(&c, 5000), "a", "1");
	cluster_end(&c);
}

TEST(repair, a_member_without_the_end_of_its_log_elects_nobody_who_is_behind)
{
	const size_t intact = start_cluster(3), damaged = (intact + 1) % 3,
		     behind = (intact + 2) % 3;

	cluster_kill(&c, behind);
	CHECK_INT(cluster_put(&c, intact, "a", "acknowledged"), ERR_OK);
	cluster_kill(&c, intact);
	cluster_kill(&c, damaged);
	damage_log_at(damaged, "acknowledged", 4096);
	cluster_start(&c, damaged);
	cluster_close(&c, damaged); /* An orderly stop does not end the doubt. */
	cluster_start(&c, damaged);
	cluster_start(&c, behind);
	cluster_run(&c, 9000);
	CHECK(status_of(behind).leader_id == 0 && status_of(damaged).doubts_log);
	CHECK(store_is_unreliable(c.nodes[damaged].store));
	cluster_start(&c, intact);
	cluster_run(&c, 3000);
	check_value(damaged, "a", "acknowledged");
	CHECK(!status_of(damaged).doubts_log && !store_is_unreliable(c.nodes[damaged].store));
	cluster_end(&c);
}

TEST(repair, without_the_third_member_a_torn_log_votes_and_a_cut_one_does_not)
{
	const size_t intact = start_cluster(3), torn = (intact + 1) % 3;
	scoped_free char *log = mem_printf("%s/" SEGMENT, c.nodes[torn].dir);

	CHECK_INT(cluster_put(&c, intact, "a", "torn-write"), ERR_OK);
	cluster_run(&c, 100);
	cluster_kill(&c, torn);
	damage_log_at(torn, "torn-write", 4096);
	CHECK_INT(cluster_put(&c, intact, "a", "later"), ERR_OK);
	cluster_kill(&c, (intact + 2) % 3);
	cluster_kill(&c, intact);
	cluster_start(&c, torn);
	cluster_run(&c, 30000); /* The wait begins with a majority. */
	cluster_start(&c, intact);
	cluster_run(&c, 9000);
	CHECK(status_of(torn).doubts_log);
	cluster_run(&c, 5000);
	check_value(torn, "a", "later");

	cluster_kill(&c, intact);
	cluster_kill(&c, torn);
	CHECK_INT(truncate(log, 400), 0);
	cluster_start(&c, intact);
	cluster_start(&c, torn);
	cluster_run(&c, 14000);
	CHECK(status_of(torn).doubts_log && status_of(intact).leader_id == 0);
	cluster_end(&c);
}

TEST(repair, a_leader_gives_the_lost_end_to_its_only_follower)
{
	const size_t leader = start_cluster(3), damaged = (leader + 1) % 3;

	cluster_kill(&c, (leader + 2) % 3);
	CHECK_INT(cluster_put(&c, leader, "a", "acknowledged"), ERR_OK);
	cluster_kill(&c, damaged);
	damage_log_at(damaged, "acknowledged", 1);
	cluster_start(&c, damaged);
	cluster_run(&c, 10000);
	check_value(damaged, "a", "acknowledged");
	CHECK_INT(cluster_put(&c, damaged, "b", "1"), ERR_OK);
	cluster_end(&c);
}

/* A member in doubt that is connected to one other member, and has not heard from a leader. */
static struct store *start_in_doubt(struct store_peer **ret_peer)
{
	const size_t leader = start_cluster(3), damaged = (leader + 1) % 3,
		     other = (leader + 2) % 3;

	CHECK_INT(cluster_put(&c, leader, "a", "acknowledged"), ERR_OK);
	cluster_run(&c, 100);
	cluster_kill(&c, leader);
	cluster_kill(&c, damaged);
	damage_log_at(damaged, "acknowledged", 4096);
	cluster_start(&c, damaged);
	cluster_run(&c, 1000);
	*ret_peer = store_peer_by_name(c.nodes[damaged].store, c.nodes[other].name);
	CHECK(status_of(damaged).doubts_log);
	return c.nodes[damaged].store;
}

TEST(repair, a_leader_of_an_earlier_term_ends_no_doubt)
{
	Tripod__Peer__Report report = TRIPOD__PEER__REPORT__INIT;
	struct store_peer *p;
	struct store *s = start_in_doubt(&p);
	const struct raft_rpc transfer = { RAFT_RPC_TIMEOUT_NOW, p->raft_id, s->meta.term };

	report.leader_term = s->checks.first_term - 1;
	reports_message(s, p, &report);
	CHECK(store_doubts_log(s) && !reports_admit(s, &transfer));
	report.leader_term++;
	reports_message(s, p, &report);
	CHECK(!store_doubts_log(s) && reports_admit(s, &transfer));
	cluster_end(&c);
}

TEST(repair, neither_a_forgotten_hash_nor_a_replaced_member_counts_as_different)
{
	const size_t leader = start_cluster(3);
	struct store *s = c.nodes[leader].store;
	struct store_peer *p = store_peer_by_name(s, c.nodes[(leader + 1) % 3].name);
	const Tripod__Peer__Hello hello = TRIPOD__PEER__HELLO__INIT;
	Tripod__Peer__Report report = TRIPOD__PEER__REPORT__INIT;

	report.hash_index = s->checks.last_hashed;
	report.hash = 2; /* Hashes are odd. */
	s->checks.last_hashed += RECENT_HASHES;
	reports_message(s, p, &report);
	CHECK_INT(p->checks.known.state, STATE_EQUAL);
	s->checks.last_hashed = report.hash_index;
	reports_message(s, p, &report);
	reports_peer_up(p, p->raft_id, &hello);
	CHECK_INT(p->checks.known.state, STATE_DIFFERENT);
	reports_peer_up(p, p->raft_id + 1, &hello);
	CHECK_INT(p->checks.known.state, STATE_UNCOMPARED);
	cluster_end(&c);
}

TEST(repair, the_hashes_from_before_a_snapshot_stand_for_no_later_entry)
{
	const size_t leader = start_cluster(3);
	struct store *s = c.nodes[leader].store;
	struct store_peer *p = store_peer_by_name(s, c.nodes[(leader + 1) % 3].name);
	Tripod__Peer__Report report = TRIPOD__PEER__REPORT__INIT;

	memset(s->checks.hashes, 1, sizeof(s->checks.hashes));
	s->checks.last_hashed -= RECENT_HASHES;
	reports_applied(s);
	p->checks.known.state_index = 0;
	report.hash_index = s->applied - 1;
	report.hash = 3;
	reports_message(s, p, &report);
	CHECK_INT(p->checks.known.state, STATE_EQUAL);
	cluster_end(&c);
}

TEST(repair, an_only_master_saves_its_state_when_it_finds_its_log_damaged)
{
	start_cluster(1);
	CHECK_INT(cluster_put(&c, 0, "a", "deferred"), ERR_OK);
	CHECK_INT(cluster_put(&c, 0, "b", "1"), ERR_OK);
	damage_log_at(0, "deferred", 1);
	check_ends(0, 30000);
	cluster_start(&c, 0);
	check_value(cluster_leader(&c, 5000), "a", "deferred");
	cluster_end(&c);
}

TEST(repair, a_running_member_notices_a_removed_or_replaced_file)
{
	static const char *const names[] = { "meta", SEGMENT, "state.db" };
	scoped_arena a = { 0 };

	start_cluster(3);
	cluster_run(&c, 40000);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const char *path = arena_printf(&a, "%s/%s", c.nodes[i].dir, names[i]);

		CHECK(c.nodes[i].failed == NULL);
		if (i == 0)
			CHECK_OK(file_replace(path, BYTES_STR("another file"), 0600));
		else
			CHECK_INT(unlink(path), 0);
		check_ends(i, 30000);
	}
	cluster_end(&c);
}

TEST(repair, an_only_master_saves_its_state_when_its_log_is_removed)
{
	scoped_free char *path = NULL;
	int64_t revision;

	start_cluster(1);
	CHECK_INT(cluster_put(&c, 0, "a", "deferred"), ERR_OK);
	path = mem_printf("%s/" SEGMENT, c.nodes[0].dir);
	CHECK_INT(unlink(path), 0);
	check_ends(0, 30000);
	cluster_end(&c);
	CHECK_OK(
		backup_recover(&(struct backup_member){ c.nodes[0].dir, "test", "m1" }, &revision));
	check_value(start_cluster(1), "a", "deferred");
	cluster_end(&c);
}

static void set_aside(size_t member)
{
	struct disk *disk;

	CHECK_OK(disk_posix_open(c.nodes[member].dir, &disk));
	CHECK_ERR(damage_check_note(disk), ERR_CORRUPT);
	CHECK_OK(damage_set_aside(disk, c.nodes[(member + 1) % 3].store->config.cluster, 77,
				  "test"));
	disk->ops->free(disk);
}

static void on_refused(struct store_read *r, const struct store_range_result *result)
{
	CHECK(result->err != NULL);
	r->done = NULL;
}

static void check_refuses_local_read(size_t member)
{
	struct store_read read = { .range = TRIPOD__LOG__RANGE__INIT,
				   .loop = c.nodes[member].loop,
				   .done = on_refused };

	read.range.key = (ProtobufCBinaryData){ 1, (uint8_t *)"a" };
	read.range.serializable = true;
	store_read_submit(c.nodes[member].store, &read);
	cluster_run(&c, 100);
	CHECK(read.done == NULL);
}

/* Returns a stopped member whose files are from before its replacement. */
static size_t retire_member(size_t leader)
{
	const size_t old = (leader + 1) % 3;
	scoped_free char *saved = mem_printf("%s.saved", c.nodes[old].dir);

	CHECK_INT(cluster_put(&c, leader, "a", "1"), ERR_OK);
	cluster_close(&c, old);
	CHECK(rename(c.nodes[old].dir, saved) == 0 && mkdir(c.nodes[old].dir, 0700) == 0);
	cluster_start(&c, old);
	cluster_run(&c, 10000);
	CHECK(cluster_ready(&c, old) && !status_of(old).removed);
	cluster_close(&c, old);
	CHECK(renameat2(AT_FDCWD, saved, AT_FDCWD, c.nodes[old].dir, RENAME_EXCHANGE) == 0);
	return old;
}

TEST(repair, a_master_that_was_replaced_joins_again)
{
	const size_t old = retire_member(start_cluster(3));

	cluster_start(&c, old);
	check_ends(old, 2000);
	set_aside(old);
	cluster_start(&c, old);
	cluster_run(&c, 10000);
	check_value(old, "a", "1");
	cluster_end(&c);
}

TEST(repair, a_master_that_was_removed_serves_nothing_even_after_a_restart)
{
	const size_t leader = start_cluster(3), old = retire_member(leader);
	scoped_free char *key = mem_printf(STORE_REMOVED_PREFIX "%s", c.nodes[old].name);

	CHECK_INT(cluster_put(&c, leader, key, "1"), ERR_OK);
	for (int start = 0; start < 2; start++) {
		cluster_start(&c, old);
		cluster_run(&c, 100);
		CHECK(status_of(old).removed && store_is_unreliable(c.nodes[old].store));
		cluster_run(&c, 5000);
		check_refuses_local_read(old);
		cluster_kill(&c, old);
		cluster_cut(&c, old, true);
	}
	cluster_end(&c);
}

static void check_stays_retired(size_t member, uint64_t ms)
{
	for (uint64_t i = 0; i < ms; i++) {
		cluster_run(&c, 1);
		CHECK(status_of(member).removed && !cluster_ready(&c, member));
	}
}

/* The follower learns of its removal on a new connection, before its election timeout. */
static void remove_follower(size_t leader, size_t follower)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__MemberInfo info = TRIPOD__LOG__MEMBER_INFO__INIT;

	info.member = status_of(follower).member_id;
	info.leaving = true;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
	command.member_info = &info;
	cluster_cut(&c, follower, true);
	CHECK_INT(cluster_command(&c, leader, &command, 1000), ERR_OK);
	for (int ms = 0; conf_find(&c.nodes[leader].store->applied_conf, info.member); ms++) {
		CHECK(ms < 1000);
		cluster_run(&c, 1);
	}
	cluster_cut(&c, follower, false);
	for (int ms = 0; !status_of(follower).removed; ms++) {
		CHECK(ms < 1000);
		cluster_run(&c, 1);
	}
	CHECK(raft_core_leader(c.nodes[follower].store->core) == status_of(leader).member_id);
}

TEST(repair, a_removed_master_stays_retired_while_it_remembers_the_leader)
{
	const size_t leader = start_cluster(3), removed = (leader + 1) % 3;

	remove_follower(leader, removed);
	check_stays_retired(removed, 3000);
	cluster_end(&c);
}

TEST(repair, a_removed_master_stays_retired_after_a_late_message_of_the_leader)
{
	const size_t leader = start_cluster(3), removed = (leader + 1) % 3;
	struct store *s = c.nodes[removed].store;
	struct raft_rpc rpc = { RAFT_RPC_APPEND, status_of(leader).member_id, s->meta.term,
				.append = { s->applied, s->meta.term } };

	remove_follower(leader, removed);
	check_stays_retired(removed, 20);
	raft_loop_receive(s, &rpc, true);
	CHECK(raft_core_heard(s->core) == loop_now_ms(s->loop));
	check_stays_retired(removed, 3000);
	cluster_end(&c);
}

TEST(repair, a_member_that_was_taken_for_retired_serves_again_with_a_leader)
{
	const size_t member = (start_cluster(3) + 1) % 3;
	scoped_free char *path = mem_printf("%s/" STORE_RETIRED_FILE, c.nodes[member].dir);

	cluster_close(&c, member);
	CHECK_OK(file_write(path, BYTES_STR(""), 0600));
	cluster_start(&c, member);
	CHECK(status_of(member).removed);
	cluster_run(&c, 3000);
	CHECK(cluster_ready(&c, member) && access(path, F_OK) != 0);
	cluster_end(&c);
}

TEST(repair, a_leader_cannot_replace_a_committed_entry)
{
	const size_t leader = start_cluster(3), intact = (leader + 1) % 3;
	struct store *s = c.nodes[intact].store;
	struct raft_rpc rpc = { RAFT_RPC_APPEND, status_of(leader).member_id, s->meta.term + 1,
				.append = { s->applied, s->meta.term + 1 } };

	raft_loop_receive(s, &rpc, true);
	cluster_run(&c, 2000);
	CHECK(status_of(intact).has_diverged && c.nodes[intact].failed == NULL);
	check_refuses_local_read(intact);
	cluster_end(&c);
}

static void copy_directory(const char *from, const char *to)
{
	scoped_arena a = { 0 };
	glob_t found;

	CHECK_INT(mkdir(to, 0700), 0);
	CHECK(glob(arena_printf(&a, "%s/*", from), 0, NULL, &found) == 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		scoped_buf content = { 0 };

		CHECK_OK(file_read(found.gl_pathv[i], 1 << 25, &content));
		CHECK_OK(file_write(arena_printf(&a, "%s%s", to, strrchr(found.gl_pathv[i], '/')),
				    buf_bytes(&content), 0600));
	}
	globfree(&found);
}

TEST(repair, members_that_were_rolled_back_elect_the_one_that_was_not)
{
	const size_t intact = start_cluster(3);
	scoped_arena a = { 0 };

	for (size_t i = 1; i < 3; i++) {
		const char *dir = c.nodes[(intact + i) % 3].dir;

		copy_directory(dir, arena_printf(&a, "%s.old", dir));
	}
	for (int i = 0; i < 3; i++)
		CHECK_INT(cluster_put(&c, intact, "a", "acknowledged"), ERR_OK);
	for (size_t i = 0; i < 3; i++)
		cluster_kill(&c, i);
	for (size_t i = 1; i < 3; i++) {
		const char *dir = c.nodes[(intact + i) % 3].dir;

		CHECK(renameat2(AT_FDCWD, arena_printf(&a, "%s.old", dir), AT_FDCWD, dir,
				RENAME_EXCHANGE) == 0);
	}
	cluster_start_all(&c);
	raft_core_defer_election(c.nodes[intact].store->core, world_now_ms(c.world) + 3000);
	CHECK_INT(cluster_leader(&c, 10000), intact);
	check_value((intact + 1) % 3, "a", "acknowledged");
	cluster_end(&c);
}

static bool install_rebuilt(size_t member)
{
	struct disk *disk;
	bool is_installed;

	CHECK_ERR(cluster_try_start(&c, member), ERR_CORRUPT);
	CHECK_OK(disk_posix_open(c.nodes[member].dir, &disk));
	CHECK_OK(rebuild_install(disk, c.nodes[member].dir, "test", &is_installed));
	disk->ops->free(disk);
	return is_installed;
}

/* Afterwards only the memory has the key "a". */
static void destroy_database(size_t member)
{
	struct store *s;

	CHECK_INT(cluster_put(&c, member, "a", "1"), ERR_OK);
	cluster_close(&c, member);
	cluster_start(&c, member);
	cluster_leader(&c, 5000);
	CHECK_INT(cluster_put(&c, member, "b", "1"), ERR_OK);
	s = c.nodes[member].store;
	store_deferral_set(s, 600000);
	for (int i = 0; i < 3; i++) {
		raft_loop_compact_before(s, s->applied);
		cluster_run(&c, 300);
	}
	CHECK(wal_first(s->wal) > 1);
	CHECK_INT(cluster_put(&c, member, "b", "2"), ERR_OK);
	write_zeros(c.nodes[member].dir, "state.db", 4096, 32768);
}

TEST(repair, an_only_master_rewrites_its_database_from_memory)
{
	struct machine *m;
	uint64_t hash;

	destroy_database(start_cluster(1));
	m = &c.nodes[0].store->state->machine;
	m->compact_revision = m->revision;
	hash = machine_hash(m);
	check_ends(0, 30000);
	CHECK(install_rebuilt(0));
	cluster_start(&c, 0);
	CHECK(state_hash(c.nodes[0].store->state) == hash && status_of(0).repairs == 1);
	CHECK(database_was_verified(c.nodes[0].store->state->database));
	check_value(cluster_leader(&c, 5000), "a", "1");
	check_value(0, "b", "2");
	cluster_end(&c);
}

TEST(repair, the_last_master_saves_its_memory_for_a_recovery)
{
	int64_t revision;

	start_cluster(3);
	destroy_database(0);
	cluster_kill(&c, 1);
	cluster_kill(&c, 2);
	check_ends(0, 30000);
	CHECK(!install_rebuilt(0));
	cluster_end(&c);
	CHECK_OK(
		backup_recover(&(struct backup_member){ c.nodes[0].dir, "test", "m1" }, &revision));
	check_value(start_cluster(1), "a", "1");
	check_value(0, "b", "2");
	cluster_end(&c);
}

TEST(repair, a_recovery_does_without_the_database_if_the_log_is_whole)
{
	int64_t revision;

	CHECK_INT(cluster_put(&c, start_cluster(1), "a", "1"), ERR_OK);
	cluster_close(&c, 0);
	cluster_end(&c);
	write_zeros(c.nodes[0].dir, "state.db", 4096, 32768);
	CHECK_OK(
		backup_recover(&(struct backup_member){ c.nodes[0].dir, "test", "m1" }, &revision));
	check_value(start_cluster(1), "a", "1");
	cluster_end(&c);
}

static void on_no_snapshot(struct store_snapshot *sn, const struct err *e)
{
	CHECK(e != NULL);
	sn->done = NULL;
}

TEST(repair, of_three_different_states_none_is_given_up_or_saved)
{
	const size_t leader = start_cluster(3);

	for (size_t i = 0; i < 3; i++)
		c.nodes[i].store->state->machine.kv_hash += i;
	CHECK_INT(cluster_put(&c, leader, "a", "1"), ERR_OK);
	cluster_run(&c, 10000);
	for (size_t i = 0; i < 3; i++) {
		struct store_snapshot sn = { .loop = c.nodes[i].loop, .done = on_no_snapshot };

		store_snapshot_submit(c.nodes[i].store, &sn);
		cluster_run(&c, 100);
		CHECK(status_of(i).is_disputed && c.nodes[i].failed == NULL && sn.done == NULL);
	}
	cluster_end(&c);
}

TEST(repair, no_lease_expires_during_a_dispute_or_at_its_end)
{
	const size_t right = start_cluster(3), wrong = (right + 1) % 3, third = (right + 2) % 3;
	const struct map *leases = &c.nodes[right].store->state->machine.leases.by_id;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant grant = TRIPOD__LOG__LEASE_GRANT__INIT;

	cluster_kill(&c, third);
	c.nodes[wrong].store->state->machine.kv_hash++;
	grant.id = 1;
	grant.ttl = 10;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	command.lease_grant = &grant;
	CHECK_INT(cluster_command(&c, right, &command, 1000), ERR_OK);
	cluster_run(&c, 20000);
	cluster_start(&c, third);
	check_ends(wrong, 5000);
	cluster_run(&c, 2000);
	CHECK_INT(leases->count, 1);
	cluster_run(&c, 12000);
	CHECK_INT(leases->count, 0);
	cluster_end(&c);
}

TEST(repair, two_masters_that_differ_serve_nothing_until_the_third_decides)
{
	const size_t wrong = start_cluster(3), right = (wrong + 1) % 3, third = (wrong + 2) % 3;

	cluster_kill(&c, third);
	c.nodes[wrong].store->state->machine.kv_hash++;
	CHECK_INT(cluster_put(&c, right, "a", "1"), ERR_OK);
	cluster_run(&c, 2000);
	CHECK(status_of(wrong).is_disputed && status_of(right).is_disputed);
	CHECK(!cluster_ready(&c, wrong) && store_is_unreliable(c.nodes[wrong].store));
	CHECK(cluster_put(&c, wrong, "a", "2") != ERR_OK);
	check_refuses_local_read(wrong);
	cluster_start(&c, third);
	check_ends(wrong, 5000);
	set_aside(wrong);
	cluster_start(&c, wrong);
	cluster_run(&c, 10000);
	check_value(wrong, "a", "1");
	CHECK(status_of(wrong).repairs == 1 && status_of(wrong).role == STORE_FOLLOWER);
	cluster_check_equal(&c);
	cluster_end(&c);
}

/* Returns the only master that runs. The next one differs. */
static size_t restart_in_dispute(void)
{
	const size_t right = start_cluster(3), wrong = (right + 1) % 3, third = (right + 2) % 3;

	cluster_kill(&c, third);
	c.nodes[wrong].store->state->machine.kv_hash++;
	CHECK_INT(cluster_put(&c, right, "a", "1"), ERR_OK);
	cluster_run(&c, 2000);
	cluster_kill(&c, wrong);
	cluster_kill(&c, right);
	cluster_start(&c, right);
	CHECK(store_is_unreliable(c.nodes[right].store));
	cluster_run(&c, 5000);
	check_refuses_local_read(right);
	return right;
}

TEST(repair, a_dispute_outlasts_a_restart_until_the_other_state_is_gone)
{
	const size_t right = restart_in_dispute(), wrong = (right + 1) % 3, third = (right + 2) % 3;

	cluster_wipe(&c, third);
	cluster_start(&c, third);
	cluster_run(&c, 2000);
	CHECK(status_of(right).is_disputed);
	cluster_wipe(&c, wrong);
	cluster_start(&c, wrong);
	cluster_run(&c, 2000);
	CHECK(!status_of(right).is_disputed);
	cluster_end(&c);
}

TEST(repair, a_dispute_outlasts_a_restart_until_another_master_agrees)
{
	const size_t right = restart_in_dispute();

	cluster_start(&c, (right + 2) % 3);
	check_value(cluster_leader(&c, 10000), "a", "1");
	cluster_kill(&c, right);
	cluster_start(&c, right);
	CHECK(!status_of(right).is_disputed);
	cluster_end(&c);
}

TEST(repair, a_master_that_starts_with_another_state_is_never_ready)
{
	const size_t leader = start_cluster(3), wrong = (leader + 1) % 3;

	cluster_kill(&c, wrong);
	CHECK_INT(cluster_put(&c, leader, "a", "1"), ERR_OK);
	cluster_start(&c, wrong);
	c.nodes[wrong].store->state->machine.kv_hash++;
	for (int ms = 0; ms < 5000 && c.nodes[wrong].failed == NULL; ms++) {
		CHECK(!cluster_ready(&c, wrong) && cluster_ready(&c, leader));
		world_run_until(c.world, world_now_ms(c.world) + 1);
	}
	check_ends(wrong, 0);
	cluster_end(&c);
}

TEST(repair, a_vote_survives_the_loss_of_any_block)
{
	struct wal_meta meta;
	struct disk *disk;

	CHECK_OK(disk_posix_open(test_dir(), &disk));
	CHECK_OK(wal_meta_open(disk, "c", 1, &meta));
	for (uint64_t vote = 0; vote < 8; vote++) {
		meta.voted_for = vote;
		CHECK_OK(wal_meta_write(&meta));
		wal_meta_close(&meta);
		write_zeros(test_dir(), "meta", vote / 2 * 4096, 4096);
		CHECK_OK(wal_meta_open(disk, "c", 1, &meta));
		CHECK_INT(meta.voted_for, vote);
	}
	wal_meta_close(&meta);
	disk->ops->free(disk);
}

TEST(repair, no_repair_replaces_the_files_of_another_and_their_number_is_limited)
{
	scoped_arena a = { 0 };
	struct wal_meta meta;
	struct disk *disk;
	bool found;

	CHECK_OK(disk_posix_open(test_dir(), &disk));
	for (unsigned i = 1; i <= STORE_REPAIRS_MAX; i++) {
		CHECK_OK(disk_find_file(disk, "state.db", true, &found));
		CHECK_OK(damage_set_aside(disk, "c", i, "test"));
		CHECK_OK(disk_find_file(disk, arena_printf(&a, "damaged-%u.state.db", i), false,
					&found));
		CHECK(found);
	}
	CHECK_ERR(damage_set_aside(disk, "c", 99, "test"), ERR_PRECONDITION);
	CHECK_OK(wal_meta_open(disk, "c", 1, &meta));
	CHECK(meta.raft_id == STORE_REPAIRS_MAX && meta.formed == WAL_JOINING);
	wal_meta_close(&meta);
	disk->ops->free(disk);
}

TEST(repair, a_master_that_lags_does_not_confirm_a_later_state)
{
	const size_t wrong = start_cluster(3), lagging = (wrong + 1) % 3;

	c.cut[wrong][lagging] = true;
	c.nodes[wrong].store->state->machine.kv_hash++;
	CHECK_INT(cluster_put(&c, wrong, "a", "1"), ERR_OK);
	cluster_run(&c, 1500);
	CHECK(!reports_allow_snapshot(c.nodes[wrong].store));
	cluster_run(&c, 4000);
	CHECK(status_of(wrong).is_disputed);
	cluster_end(&c);
}
