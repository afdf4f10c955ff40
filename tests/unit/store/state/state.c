/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state with its database: restart, crash, old revisions, compaction, hashes, snapshots,
 * durability.
 */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <sqlite3.h>

#include "store/state_impl.h"
#include "store/watch_impl.h"
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

static void open_fixture(void)
{
	fixture_open(&f, test_seed(), NULL);
}

TEST(store_state, a_restart_restores_everything)
{
	uint64_t hash;

	open_fixture();
	do_grant(&f, 5, 60);
	do_put(&f, "a", "1");
	do_put(&f, "a", "2");
	do_op(&f, op_put_lease(&f, "b", "3", 5));
	do_put(&f, "c", "4");
	do_delete(&f, "c", "");
	state_apply_configuration(f.state, f.log_count + 1, 1, BYTES_STR("conf"));
	f.log = mem_realloc(f.log, (f.log_count + 1) * sizeof(*f.log));
	f.log[f.log_count++] = NULL;
	state_publish(f.state);
	hash = state_hash(f.state);
	for (int i = 0; i < 2; i++) {
		fixture_reopen(&f);
		CHECK(state_hash(f.state) == hash);
		CHECK_STR(show_now(&f, "a", "z"), "2: a=2@3/2/2 b=3@4/4/1");
		CHECK_INT(state_meta(f.state)->applied_index, f.log_count);
		CHECK_INT(state_meta(f.state)->conf_index, f.log_count);
		CHECK(bytes_eq_str(blob_bytes(state_meta(f.state)->conf), "conf"));
		CHECK_INT(state_revision(f.state), 6);
		CHECK_INT(state_keys(f.state), 2);
		CHECK_INT(state_durable_index(f.state), f.log_count);
		CHECK_STR(show_at(&f, "a", "z", 2), "1: a=1@2/2/1");
		CHECK_STR(show_at(&f, "a", "z", 5), "3: a=2@3/2/2 b=3@4/4/1 c=4@5/5/1");
		CHECK_STR(show_at(&f, "c", "", 6), "0: ");
	}
	fixture_close(&f);
}

TEST(store_state, after_a_crash_the_log_is_applied_after_the_last_row)
{
	uint64_t hash;

	open_fixture();
	for (int i = 0; i < 40; i++) {
		do_put(&f, i % 2 == 0 ? "a" : "b", "x");
		if (i == 20)
			fixture_run(&f, 500); /* Committed up to here. */
	}
	hash = state_hash(f.state);
	world_loop_kill(f.loop);
	state_kill(f.state);
	f.loop = world_loop_new(f.world, "store");
	{
		struct state_config config = { .dir = f.dir, .loop = f.loop };

		CHECK_OK(state_open(&config, &f.state));
		CHECK_INT(state_meta(f.state)->applied_index, 21);
		CHECK_INT(state_revision(f.state), 22);
	}
	fixture_crash(&f);
	CHECK(state_hash(f.state) == hash);
	CHECK_STR(show_now(&f, "a", "z"), "2: a=x@40/2/20 b=x@41/3/20");
	CHECK_STR(show_at(&f, "a", "z", 39), "2: a=x@38/2/19 b=x@39/3/19");
	fixture_close(&f);
}

static int64_t rows(const char *dir)
{
	char path[600];
	char line[64] = "";
	FILE *p;

	snprintf(path, sizeof(path), "sqlite3 %s/state.db 'SELECT count(*) FROM history'", dir);
	p = popen(path, "r");
	if (p == NULL || fgets(line, sizeof(line), p) == NULL)
		line[0] = '\0';
	if (p != NULL)
		pclose(p);
	return line[0] != '\0' ? atoll(line) : -1;
}

TEST(store_state, compaction_deletes_rows_in_slices_and_keeps_readable_ones)
{
	int64_t before;
	int64_t used;

	open_fixture();
	for (int i = 0; i < 1000; i++) {
		char key[16];

		snprintf(key, sizeof(key), "k%d", i % 10);
		do_put(&f, key, "some value of some length");
	}
	do_delete(&f, "k3", "");
	do_put(&f, "k3", "again");
	do_delete(&f, "k4", "");
	fixture_run(&f, 1000);
	before = f.state->machine.database_bytes;
	CHECK(before > 50000);
	do_compact(&f, 1003); /* The revision of the put of k3. */
	CHECK_STR(show_at(&f, "k3", "", 1002),
		  "etcdserver: mvcc: required revision has been compacted");
	CHECK_STR(show_at(&f, "k3", "k5", 1003),
		  "2: k3=again@1003/1003/1 k4=some value of some length@996/6/100");
	fixture_run(&f, 2000);
	CHECK_STR(show_at(&f, "k3", "k5", 1003),
		  "2: k3=again@1003/1003/1 k4=some value of some length@996/6/100");
	CHECK(f.state->machine.database_bytes < 1000);
	CHECK(state_db_bytes(f.state, &used) > used); /* Free pages are kept for reuse. */
	fixture_reopen(&f);
	CHECK(f.state->machine.database_bytes < 1000);
	/* Nine live keys, and k4 with its deletion below the compaction revision. */
	CHECK(rows(f.dir) == 11 || rows(f.dir) == -1);
	/* A deletion exactly at the compaction revision stays for watches that start there. */
	do_compact(&f, 1004);
	fixture_run(&f, 2000);
	fixture_reopen(&f);
	CHECK(rows(f.dir) == 10 || rows(f.dir) == -1);
	do_put(&f, "x", "1");
	do_compact(&f, 1005);
	fixture_run(&f, 2000);
	fixture_reopen(&f);
	CHECK(rows(f.dir) == 10 || rows(f.dir) == -1);
	fixture_close(&f);
}

struct hashed {
	struct store_hash h;
	bool done;
	enum err_code code;
	uint32_t hash;
	int64_t revision;
	int64_t compact_revision;
};

static void hash_done(struct store_hash *h, const struct err *e, uint32_t hash, int64_t revision,
		      int64_t compact_revision)
{
	struct hashed *x = container_of(h, struct hashed, h);

	x->done = true;
	x->code = e != NULL ? e->code : ERR_OK;
	x->hash = hash;
	x->revision = revision;
	x->compact_revision = compact_revision;
}

static struct hashed hash_at(int64_t revision)
{
	struct hashed x = { .h = { .loop = f.loop, .revision = revision, .done = hash_done } };

	state_hash_submit(f.state, &x.h);
	while (!x.done)
		CHECK(world_step(f.world));
	return x;
}

TEST(store_state, one_hash_runs_at_a_time)
{
	struct hashed x[3] = { 0 };

	open_fixture();
	do_put(&f, "a", "1");
	for (size_t i = 0; i < ARRAY_SIZE(x); i++) {
		x[i].h = (struct store_hash){ .loop = f.loop, .done = hash_done };
		state_hash_submit(f.state, &x[i].h);
	}
	fixture_run(&f, 1000);
	for (size_t i = 0; i < ARRAY_SIZE(x); i++) {
		CHECK(x[i].done);
		CHECK_INT(x[i].code, i == 0 ? ERR_OK : ERR_TOO_MANY_REQUESTS);
	}
	CHECK_INT(hash_at(0).code, ERR_OK);
	fixture_close(&f);
}

TEST(store_state, hashes_of_revisions)
{
	struct hashed old;
	struct hashed now;
	uint32_t folded;

	open_fixture();
	for (int i = 0; i < 30; i++)
		do_put(&f, i % 3 == 0 ? "a" : "b", i % 7 == 0 ? "x" : "y");
	now = hash_at(0);
	CHECK_INT(now.revision, 31);
	/* The incrementally updated hash equals that of SQLite's rows. */
	folded = (uint32_t)(f.state->machine.kv_hash ^ f.state->machine.kv_hash >> 32);
	CHECK_INT(now.hash, folded);
	old = hash_at(20);
	CHECK(old.hash != now.hash);
	do_delete(&f, "a", "c");
	CHECK(hash_at(0).hash == 0);
	CHECK_INT(hash_at(31).hash, now.hash);
	CHECK_INT(hash_at(20).hash, old.hash);
	do_compact(&f, 20);
	fixture_run(&f, 1000);
	CHECK_INT(hash_at(20).hash, old.hash);
	CHECK_INT(hash_at(20).compact_revision, 20);
	CHECK_INT(hash_at(19).code, ERR_COMPACTED);
	CHECK_INT(hash_at(33).code, ERR_FUTURE_REVISION);
	fixture_close(&f);
}

TEST(store_state, an_idle_store_writes_nothing)
{
	struct stat wal;
	struct stat again;
	char path[600];

	open_fixture();
	do_put(&f, "a", "1");
	fixture_run(&f, 2000);
	snprintf(path, sizeof(path), "%s/state.db-wal", f.dir);
	CHECK_INT(stat(path, &wal), 0);
	fixture_run(&f, 3600 * 1000);
	state_publish(f.state);
	state_make_durable(f.state);
	fixture_run(&f, 1000);
	state_make_durable(f.state);
	fixture_run(&f, 3600 * 1000);
	CHECK_INT(stat(path, &again), 0);
	CHECK_INT(wal.st_size, again.st_size);
	CHECK_INT(state_compact_wanted(f.state, 1000), 0); /* Too young: first seen now. */
	fixture_run(&f, 5000);
	CHECK_INT(state_compact_wanted(f.state, 1000), 2);
	do_compact(&f, 2);
	do_put(&f, "a", "2");
	fixture_run(&f, 5000);
	state_compact_wanted(f.state, 1000);
	fixture_run(&f, 5000);
	CHECK_INT(state_compact_wanted(f.state, 1000), 3);
	do_compact(&f, 3);
	fixture_run(&f, 5000);
	CHECK_INT(state_compact_wanted(f.state, 1000), 0);
	fixture_close(&f);
}

TEST(store_state, durable_commits)
{
	open_fixture();
	CHECK_INT(state_durable_index(f.state), 0);
	do_put(&f, "a", "1");
	fixture_run(&f, 1000);
	CHECK_INT(state_durable_index(f.state), 0); /* Committed, not synced. */
	state_make_durable(f.state);
	fixture_run(&f, 1000);
	CHECK_INT(state_durable_index(f.state), 1);
	CHECK(f.historys > 0);
	do_put(&f, "a", "2");
	state_make_durable(f.state);
	fixture_run(&f, 1000);
	CHECK_INT(state_durable_index(f.state), 2);
	fixture_close(&f);
}

TEST(store_state, automatic_compaction_keeps_the_configured_age)
{
	open_fixture();
	for (int i = 0; i < 100; i++) {
		do_put(&f, "a", "1");
		fixture_run(&f, 1000);
	}
	CHECK_INT(state_compact_wanted(f.state, -1), 0);
	CHECK_INT(state_compact_wanted(f.state, 200 * 1000), 0);
	{
		int64_t floor = state_compact_wanted(f.state, 50 * 1000);

		CHECK(floor >= 45 && floor <= 52);
		do_compact(&f, floor);
	}
	CHECK_INT(state_compact_wanted(f.state, 50 * 1000), 0);
	fixture_run(&f, 100 * 1000);
	CHECK_INT(state_compact_wanted(f.state, 50 * 1000), 101);
	fixture_close(&f);
}

/* More changes in the configured age than samples. */
TEST(store_state, compaction_by_age_under_constant_load)
{
	const int64_t age_ms = 300 * 1000, step_ms = 200;
	int64_t first_ms = 0;

	open_fixture();
	for (int64_t ms = 0; ms < 3 * age_ms; ms += step_ms) {
		int64_t floor = state_compact_wanted(f.state, age_ms), kept_ms;

		do_put(&f, "a", "1");
		fixture_run(&f, (uint64_t)step_ms);
		fixture_forget(&f);
		if (floor == 0)
			continue;
		first_ms = first_ms == 0 ? ms : first_ms;
		kept_ms = (state_revision(f.state) - floor) * step_ms;
		CHECK(kept_ms >= age_ms && kept_ms <= age_ms * 5 / 4);
		do_compact(&f, floor);
	}
	CHECK(first_ms >= age_ms && first_ms <= age_ms * 5 / 4);
	fixture_close(&f);
}

TEST(store_state, too_much_history_is_compacted_early)
{
	int64_t floor = 0;

	f.quota_bytes = 100000;
	open_fixture();
	for (int i = 0; i < 1000 && floor == 0; i++) {
		do_put(&f, "a", "0123456789012345678901234567890123456789");
		fixture_run(&f, 150);
		floor = state_compact_wanted(f.state, 3600 * 1000);
	}
	CHECK(floor > 100);
	CHECK(floor < state_revision(f.state) - 50);
	fixture_close(&f);
}

static void on_stopped(void *data)
{
	*(bool *)data = true;
}

TEST(store_state, a_closing_state_sends_no_queries_to_history)
{
	struct hashed x = { .h = { .loop = NULL, .done = hash_done } };
	bool done = false;

	open_fixture();
	do_put(&f, "a", "1");
	do_put(&f, "a", "2");
	state_stop(f.state, on_stopped, &done);
	x.h.loop = f.loop;
	state_hash_submit(f.state, &x.h);
	CHECK_STR(show_at(&f, "a", "", 2), "etcdserver: server stopped");
	while (!done || !x.done)
		CHECK(world_step(f.world));
	CHECK_INT(x.code, ERR_CLOSED);
	state_close(f.state);
	f.state = NULL;
	arena_deinit(&f.arena);
	for (size_t i = 0; i < f.log_count; i++)
		blob_unref(f.log[i]);
	free(f.log);
	world_free(f.world);
}

struct made {
	struct state_snapshot sn;
	bool done;
	struct err *err;
};

static void snapshot_done(struct state_snapshot *sn, struct err *e)
{
	struct made *m = container_of(sn, struct made, sn);

	m->done = true;
	m->err = e;
}

static void snapshot_make(struct made *m, const char *name)
{
	m->sn.done = snapshot_done;
	snprintf(m->sn.path, sizeof(m->sn.path), "%s/%s", f.dir, name);
	state_snapshot_make(f.state, &m->sn);
	while (!m->done)
		CHECK(world_step(f.world));
}

struct old_read {
	struct store_read read;
	bool done;
};

static void old_done(struct store_read *r, const struct store_range_result *result)
{
	container_of(r, struct old_read, read)->done = true;
}

TEST(store_state, a_snapshot_makes_another_member_equal)
{
	struct old_read old = { .read = { .range = TRIPOD__LOG__RANGE__INIT, .done = old_done } };
	static struct fixture g;
	static struct made m;
	struct stat st;
	char dir[600];
	uint64_t hash;

	open_fixture();
	do_grant(&f, 5, 60);
	for (int i = 0; i < 200; i++) {
		char key[16];

		snprintf(key, sizeof(key), "k%d", i % 50);
		do_op(&f, op_put_lease(&f, key, "value", i % 2 == 0 ? 5 : 0));
	}
	do_delete(&f, "k7", "");
	do_compact(&f, 100);
	hash = state_hash(f.state);
	snapshot_make(&m, "snapshot");
	CHECK(m.err == NULL);
	CHECK_INT(m.sn.index, f.log_count);
	CHECK_INT(m.sn.term, 1);
	CHECK_INT(m.sn.revision, state_revision(f.state));
	CHECK_INT(stat(m.sn.path, &st), 0);
	CHECK_INT(m.sn.size, st.st_size);
	/* One file. */
	snprintf(dir, sizeof(dir), "%s-wal", m.sn.path);
	CHECK(access(dir, F_OK) != 0);
	snprintf(dir, sizeof(dir), "%s/second", f.dir);
	CHECK_INT(mkdir(dir, 0700), 0);
	g.world = f.world;
	fixture_open(&g, 0, dir);
	do_put(&g, "other", "state");
	do_put(&g, "other", "again");
	/* It waits for rows that the snapshot replaces. */
	old.read.loop = g.loop;
	old.read.range.key = data_of(&g, "other");
	old.read.range.revision = 2;
	state_read_old(g.state, &old.read);
	CHECK_INT(fixture_install(g.world, g.state, m.sn.path, &g.fatals), ERR_OK);
	fixture_run(&g, 2000);
	CHECK(old.done);
	CHECK(state_hash(g.state) == hash);
	CHECK_INT(state_meta(g.state)->applied_index, m.sn.index);
	CHECK_INT(state_durable_index(g.state), m.sn.index);
	CHECK_STR(show_now(&g, "other", ""), "0: ");
	CHECK_STR(show_now(&g, "k5", ""), show_now(&f, "k5", ""));
	/* It continues from there, also after a restart. */
	for (size_t i = 0; i < f.log_count; i++) {
		g.log = mem_realloc(g.log, (g.log_count + 1) * sizeof(*g.log));
		if (i >= g.log_count)
			g.log[g.log_count++] = blob_ref(f.log[i]);
	}
	g.sequence = 1000;
	do_put(&g, "k5", "more");
	CHECK_STR(show_at(&g, "k5", "", 150), show_at(&f, "k5", "", 150));
	hash = state_hash(g.state);
	fixture_reopen(&g);
	CHECK(state_hash(g.state) == hash);
	CHECK_STR(show_at(&g, "k5", "", 150), show_at(&f, "k5", "", 150));
	/* A damaged snapshot changes nothing. */
	CHECK_INT(truncate(m.sn.path, st.st_size / 2), 0);
	CHECK_INT(fixture_install(g.world, g.state, m.sn.path, &g.fatals), ERR_CORRUPT);
	CHECK(state_hash(g.state) == hash);
	CHECK_STR(show_now(&g, "k5", ""), "1: k5=more@203/7/5");
	world_loop_kill(g.loop);
	fixture_forget(&g);
	state_kill(g.state);
	for (size_t i = 0; i < g.log_count; i++)
		blob_unref(g.log[i]);
	free(g.log);
	arena_deinit(&g.arena);
	blob_unref(m.sn.conf);
	fixture_close(&f);
}

TEST(store_state, a_damaged_database_is_reported)
{
	struct state_config config = { .dir = NULL };
	struct state *st;
	char path[600];
	FILE *db;

	open_fixture();
	for (int i = 0; i < 300; i++)
		do_put(&f, "a", "0123456789012345678901234567890123456789");
	fixture_reopen(&f);
	world_loop_kill(f.loop);
	state_kill(f.state);
	snprintf(path, sizeof(path), "%s/state.db", f.dir);
	db = fopen(path, "r+");
	CHECK(db != NULL);
	for (long at = 4096; at < 40960; at += 64) {
		fseek(db, at, SEEK_SET);
		fputs("damage", db);
	}
	fclose(db);
	config.dir = f.dir;
	config.loop = world_loop_new(f.world, "store");
	CHECK_ERR(state_open(&config, &st), ERR_CORRUPT);
}

TEST(store_state, a_store_at_its_quota_is_compacted_at_once)
{
	scoped_free char *value = mem_zalloc(20001);
	int64_t floor = 0;

	memset(value, 'x', 20000);
	f.quota_bytes = 100000;
	open_fixture();
	for (const char *key = "abcdef"; *key != '\0'; key++) {
		do_put(&f, (const char[]){ *key, '\0' }, value);
		fixture_run(&f, 150);
		state_sample(f.state);
	}
	CHECK(state_over_quota(f.state));
	CHECK_INT(state_compact_wanted(f.state, 3600 * 1000), 0); /* No old revisions yet. */
	do_delete(&f, "a", "b");
	do_delete(&f, "b", "c");
	CHECK(state_over_quota(f.state));
	for (int i = 0; i < 20 && floor == 0; i++) {
		fixture_run(&f, 150);
		floor = state_compact_wanted(f.state, 3600 * 1000);
	}
	CHECK_INT(floor, state_revision(f.state));
	do_compact(&f, floor);
	fixture_run(&f, 2000);
	CHECK(!state_over_quota(f.state));
	fixture_close(&f);
}

TEST(store_state, compaction_frees_what_was_kept_for_watches)
{
	const struct windows *ws;

	open_fixture();
	ws = &f.state->hub->windows;
	for (int i = 0; i < 3000; i++) {
		do_put(&f, "/registry/configmaps/a", "0123456789012345678901234567890123456789");
		fixture_forget(&f);
	}
	fixture_run(&f, 2000);
	CHECK(ws->bytes > 3000 * 100);
	do_compact(&f, state_revision(f.state));
	fixture_run(&f, 2000);
	CHECK_INT(ws->kinds[0]->count, 1); /* A watch may start at the newest revision. */
	CHECK_INT(ws->kinds[0]->cap, 16);
	CHECK(ws->bytes < 1000);
	fixture_close(&f);
}

/* ---- free pages ---- */

/* A database created without auto_vacuum. */
static const char *old_database(void)
{
	const char *dir = test_dir();
	scoped_free char *path = mem_printf("%s/state.db", dir);
	sqlite3 *db;

	CHECK_INT(sqlite3_open(path, &db), SQLITE_OK);
	CHECK_INT(sqlite3_exec(db, "PRAGMA journal_mode = WAL; CREATE TABLE x(a); DROP TABLE x",
			       NULL, NULL, NULL),
		  SQLITE_OK);
	sqlite3_close(db);
	return dir;
}

static int64_t file_bytes(void)
{
	scoped_free char *path = mem_printf("%s/state.db", f.dir);
	struct stat st;

	CHECK_INT(stat(path, &st), 0);
	return st.st_size;
}

static void free_pages_are_given_back(const char *dir)
{
	scoped_free char *value = mem_zalloc(100001);
	char key[16];
	int64_t used;

	memset(value, 'x', 100000);
	fixture_open(&f, test_seed(), dir);
	do_put(&f, "first", "one");
	for (int i = 0; i < 200; i++) {
		snprintf(key, sizeof(key), "k%d", i);
		do_put(&f, key, value);
		fixture_forget(&f);
	}
	fixture_run(&f, 2000);
	do_delete(&f, "k", "l");
	do_put(&f, "last", "one");
	do_compact(&f, state_revision(f.state));
	fixture_forget(&f);
	fixture_run(&f, 5000);
	/* Too few to be returned without a request: the next rows use them. */
	CHECK(file_bytes() > 20 * 1000 * 1000);
	CHECK(state_db_bytes(f.state, &used) > 20 * 1000 * 1000);
	CHECK(used < 200 * 1000);
	state_shrink(f.state, true);
	fixture_run(&f, 5000);
	CHECK(!state_is_shrinking(f.state));
	CHECK(file_bytes() < 200 * 1000);
	CHECK_INT(state_db_bytes(f.state, &used), used);
	fixture_reopen(&f);
	CHECK_STR(show_now(&f, "a", "z"), "2: first=one@2/2/1 last=one@204/204/1");
	/* And again, however the database was created. */
	do_put(&f, "k", value);
	do_delete(&f, "k", "");
	do_put(&f, "last", "two");
	do_compact(&f, state_revision(f.state));
	fixture_run(&f, 5000);
	state_shrink(f.state, false);
	fixture_run(&f, 5000);
	CHECK(file_bytes() < 200 * 1000);
	fixture_close(&f);
}

TEST(store_state, free_pages_are_returned_to_the_file_system)
{
	free_pages_are_given_back(NULL);
}

TEST(store_state, free_pages_of_an_older_database_are_returned_too)
{
	free_pages_are_given_back(old_database());
}

TEST(store_state, shares_count_live_keys_and_pending_writes)
{
	const Tripod__Log__Put *put;

	f.quota_bytes = 100000;
	open_fixture();
	do_put(&f, "/registry/pods/a/x", arena_printf(&f.arena, "%85000d", 1));
	fixture_reopen(&f);
	put = op_put(&f, "/registry/pods/a/y", arena_printf(&f.arena, "%4000d", 1))->put;
	CHECK_OK(state_check_share(f.state, put, 0));
	CHECK_ERR(state_check_share(f.state, put, 4000), ERR_FORBIDDEN);
	do_put(&f, "/registry/pods/a/x", "small");
	CHECK_OK(state_check_share(f.state, put, 90000));
	fixture_close(&f);
}

TEST(store_state, old_revisions_do_not_fill_the_rest_of_a_nearly_full_store)
{
	f.quota_bytes = 100000;
	open_fixture();
	do_put(&f, "large", arena_printf(&f.arena, "%90000d", 1));
	for (int i = 0; i < 60; i++) {
		int64_t floor;

		do_put(&f, "a", arena_printf(&f.arena, "%500d", i));
		fixture_run(&f, 1000);
		floor = state_compact_wanted(f.state, INT64_C(3600) * 1000);
		if (floor != 0)
			do_compact(&f, floor);
		CHECK(!state_over_quota(f.state));
	}
	fixture_close(&f);
}
