/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The timeline: past states, times, retention, and what happens when a part is missing.
 */
#include <stdio.h>

#include "store/database/database_sql.h"
#include "store/timeline_erasure.h"
#include "tests/lib/test.h"
#include "tests/unit/store/state/state_fixture.h"

#define HOUR_MS INT64_C(3600000)
#define UNKNOWN 0

static struct fixture f;

static bool keeps_key(struct bytes key)
{
	return key.data[0] != 'L' && key.data[0] != '/';
}

static void open_with(int64_t bytes_max)
{
	f.timeline = (struct store_timeline_config){ HOUR_MS, bytes_max, keeps_key };
	fixture_open(&f, test_seed(), NULL);
}

static int64_t now_ms(void)
{
	return loop_wall_ms(f.loop);
}

/* Returns the revision. */
static int64_t write_at(int64_t time_ms, Tripod__Log__Op *op)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Origin origin = TRIPOD__LOG__ORIGIN__INIT;

	origin.time_ms = time_ms;
	origin.user = (char *)"ann";
	c.origin = time_ms == UNKNOWN ? NULL : &origin;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	c.txn = txn_then(&f, txn_new(&f), op);
	return fixture_command(&f, &c, true)->r.revision;
}

static int64_t put_now(const char *key, const char *value)
{
	return write_at(now_ms(), op_put(&f, key, value));
}

struct question {
	struct store_timeline_read read;
	int64_t revision, time_ms; /* Both 0: the list of changes. */
	const char *owner;         /* NULL: all keys. */
	struct buf answer;
	bool done;
};

static bool show_kv(void *data, struct store_kv *kv)
{
	buf_printf(data, "%.*s=%.*s ", (int)kv->key_len, (const char *)kv->data, (int)kv->value_len,
		   (const char *)store_kv_value(kv).data);
	store_kv_unref(kv);
	return true;
}

static struct err *show_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	buf_printf(data, "%c%.*s:%s ", "+~-"[c->type], (int)c -> key.len, (const char *)c->key.data,
		   c->origin.user);
	return NULL;
}

static struct err *find_answer(struct store_timeline_read *r, struct timeline *t)
{
	struct question *q = container_of(r, struct question, read);
	struct timeline_keys keys = { BYTES_STR("A"), BYTES_STR("x") };

	if (q->owner != NULL) {
		keys = (struct timeline_keys){ BYTES_STR(q->owner),
					       BYTES_STR(arena_printf(&f.arena, "%s0", q->owner)) };
		TRY(timeline_focus(t, &keys.low, 1));
	}
	if (q->time_ms != 0)
		TRY(timeline_revision_at(t, keys, q->time_ms, &q->revision));
	if (q->revision != 0)
		return timeline_range(t, keys, q->revision, show_kv, &q->answer);
	return timeline_walk(t, &(struct timeline_walk){
					.keys = keys, .visit = show_change, .data = &q->answer });
}

static void on_answer(struct store_timeline_read *r, struct err *e)
{
	struct question *q = container_of(r, struct question, read);

	if (e != NULL)
		buf_add_str(&q->answer, err_code_name(e->code));
	err_free(e);
	q->done = true;
}

static const char *ask_about(const char *owner, int64_t revision, int64_t time_ms)
{
	struct question q = { .read = { .loop = f.loop, .work = find_answer, .done = on_answer },
			      .revision = revision,
			      .time_ms = time_ms,
			      .owner = owner };
	const char *text;

	state_timeline_submit(f.state, &q.read);
	while (!q.done)
		CHECK(world_step(f.world));
	text = arena_text(&f.arena, buf_bytes(&q.answer));
	buf_deinit(&q.answer);
	return text;
}

static const char *ask_timeline(int64_t revision, int64_t time_ms)
{
	return ask_about(NULL, revision, time_ms);
}

TEST(database_timeline, has_every_state_after_compactions_and_crashes)
{
	char states[130][40] = { "" };
	int values[4] = { 0 };
	int64_t revision = 0;

	open_with(1 << 20);
	for (int i = 1; i <= 120; i++) {
		uint64_t dice = hash64_u64(test_seed(), (uint64_t)i);
		const char key[] = { (char)('a' + dice % 4), '\0' };
		scoped_buf state = { 0 };

		values[dice % 4] = dice % 3 == 0 ? 0 : i;
		revision = dice % 3 == 0 ? write_at(now_ms(), op_delete(&f, key, ""))
					 : put_now(key, arena_printf(&f.arena, "%d", i));
		for (int k = 0; k < 4; k++)
			if (values[k] != 0)
				buf_printf(&state, "%c=%d ", 'a' + k, values[k]);
		snprintf(states[revision], sizeof(states[0]), "%s",
			 arena_text(&f.arena, buf_bytes(&state)));
		fixture_run(&f, dice % 101);
		if (i % 25 == 0)
			do_compact(&f, revision);
		if (i % 40 == 0)
			fixture_crash(&f);
	}
	for (int64_t r = 1; r <= revision; r++)
		CHECK_STR(ask_timeline(r, 0), states[r]);
	CHECK_STR(ask_timeline(revision + 1, 0), "FUTURE_REVISION");
	fixture_close(&f);
}

TEST(database_timeline, gives_each_change_its_own_origin)
{
	open_with(1 << 20);
	put_now("a", "1");
	put_now("Lease", "1");
	write_at(UNKNOWN, op_put(&f, "b", "1"));
	put_now("a", "2");
	write_at(now_ms(), op_delete(&f, "a", "c"));
	CHECK_STR(ask_timeline(0, 0), "+a:ann +b: ~a:ann -a:ann -b:ann ");
	fixture_close(&f);
}

TEST(database_timeline, erases_the_past_of_one_key)
{
	scoped_buf large = { 0 };
	int64_t early, erased;

	for (int i = 0; i < 10000; i++)
		buf_add_str(&large, "sesame ");
	open_with(1 << 20);
	put_now("d/b", "1");
	put_now("d/a", arena_text(&f.arena, buf_bytes(&large)));
	early = put_now("d/a", "sesame");
	fixture_run(&f, 1000);
	put_now("d/b", "2");
	put_now("d/a", "clean"); /* In the batch of the erasure. */
	erased = put_now(TIMELINE_ERASURE_KEY, "d/a");
	put_now("d/a", "later");
	for (int round = 0; round < 2; round++) {
		CHECK_STR(ask_timeline(0, 0), "+d/b:ann ~d/b:ann +d/a:ann ~d/a:ann ");
		CHECK_STR(ask_timeline(early, 0), "d/b=1 ");
		CHECK_STR(ask_timeline(erased, 0), "d/a=clean d/b=2 ");
		fixture_crash(&f);
	}
	fixture_close(&f);
}

TEST(database_timeline, an_erased_change_has_no_value_and_keeps_its_id)
{
	struct timeline_entry e = { .change = { .type = TIMELINE_DELETED,
						.origin = { .user = (char *)"ann" } },
				    .old_revision = 1,
				    .old_value = BYTES_STR("sesame") };
	scoped_timeline_chunk c = { 0 }, again = { 0 };
	scoped_buf bytes = { 0 };

	e.change.key = BYTES_STR("d/root");
	timeline_entry_encode(&e, &bytes);
	e.change.key = BYTES_STR("d/roof");
	e.old_value = BYTES_STR("public");
	timeline_entry_encode(&e, &bytes);
	CHECK_OK(timeline_chunk_decode(&c, buf_bytes(&bytes), 1000));
	CHECK(!timeline_chunk_erase(&c, BYTES_STR("d/roo")));
	CHECK(timeline_chunk_erase(&c, BYTES_STR("d/root")));
	CHECK(memmem(c.bytes.data, c.bytes.len, "sesame", 6) == NULL);
	CHECK(memmem(c.bytes.data, c.bytes.len, "root", 4) == NULL);
	CHECK_OK(timeline_chunk_decode(&again, buf_bytes(&c.bytes), 1000));
	CHECK_INT(again.entries[0].change.id, c.entries[0].change.id);
	CHECK(timeline_entry_is_erased(&again.entries[0]));
	CHECK(bytes_eq_str(timeline_owner_of(again.entries[0].change.key), "d"));
	CHECK(bytes_eq_str(again.entries[1].old_value, "public"));
}

TEST(database_timeline, refuses_times_that_are_in_doubt)
{
	int64_t start;

	open_with(1 << 20);
	start = now_ms();
	put_now("a", "1");
	write_at(start + 10, op_put(&f, "a", "2"));
	fixture_run(&f, 60000);
	write_at(UNKNOWN, op_put(&f, "a", "3"));
	CHECK_STR(ask_timeline(0, start - 1), "COMPACTED");
	CHECK_STR(ask_timeline(0, start + 9), "a=1 ");
	CHECK_STR(ask_timeline(0, start + 30000), "PRECONDITION");
	CHECK_STR(ask_timeline(0, now_ms()), "a=3 ");
	write_at(now_ms() + HOUR_MS, op_put(&f, "a", "4"));
	put_now("b", "1");
	CHECK_STR(ask_timeline(0, now_ms()), "PRECONDITION");
	fixture_close(&f);
}

TEST(database_timeline, expires_by_age)
{
	open_with(1 << 20);
	put_now("a", "1");
	fixture_run(&f, HOUR_MS / 2);
	put_now("a", "2");
	fixture_run(&f, HOUR_MS / 2 + 1000);
	put_now("z", "1");
	CHECK_STR(ask_timeline(0, 0), "~a:ann ");
	CHECK_STR(ask_timeline(0, now_ms() - HOUR_MS), "a=1 ");
	CHECK_STR(ask_timeline(1, 0), "COMPACTED");
	fixture_close(&f);
}

TEST(database_timeline, expires_whole_revisions_by_bytes)
{
	open_with(130); /* Two changes. */
	put_now("a", "1");
	put_now("b", "1");
	write_at(now_ms(), op_delete(&f, "a", "c"));
	CHECK_STR(ask_timeline(0, 0), "-a:ann -b:ann ");
	put_now("c", "1");
	CHECK_STR(ask_timeline(0, 0), "+c:ann ");
	CHECK_STR(ask_timeline(3, 0), "COMPACTED");
	fixture_close(&f);
}

TEST(database_timeline, keeps_the_newest_states_across_chunks_of_all_sizes)
{
	enum { WRITES = 300, BYTES_MAX = 200000 };
	const char *states[WRITES];
	scoped_arena a = { 0 };
	int64_t start, bytes = 0;

	open_with(BYTES_MAX);
	start = now_ms();
	for (int i = 0; i < WRITES; i++) {
		uint64_t dice = hash64_u64(test_seed(), (uint64_t)i);
		const char *value =
			arena_printf(&f.arena, "%*d", (int)(dice % (i % 10 == 0 ? 40000 : 900)), i);

		CHECK_INT(write_at(start + i, op_put(&f, "a", value)), i + 2);
		states[i] = arena_printf(&a, "a=%s ", value);
		fixture_run(&f, dice % 3 == 0 ? 300 : 0);
		if (i % 70 == 69)
			fixture_crash(&f);
	}
	for (int i = WRITES - 2; i >= 0; i--) {
		const char *got = ask_timeline(i + 2, 0);

		bytes += (int64_t)strlen(states[i]) + 56;
		if (bytes > BYTES_MAX)
			CHECK_STR(got, "COMPACTED");
		else if (bytes < BYTES_MAX - BYTES_MAX / 16 || strcmp(got, "COMPACTED") != 0)
			CHECK_STR(got, states[i]);
		CHECK_STR(ask_timeline(0, start + i), got);
	}
	CHECK(bytes > BYTES_MAX);
	fixture_close(&f);
}

TEST(database_timeline, busy_owners_lose_their_own_changes_first)
{
	enum { WRITES = 240, BYTES_MAX = 50000, OWNERS = 3 };
	static const char *const owners[OWNERS] = { "a", "b", "quiet" };
	const char *states[WRITES][OWNERS];
	int64_t start, kept[OWNERS] = { 0 };
	int writers[WRITES];
	scoped_arena a = { 0 };

	open_with(BYTES_MAX);
	start = now_ms();
	for (int i = 0; i < WRITES; i++) {
		const uint64_t dice = hash64_u64(test_seed(), (uint64_t)i);
		const int w = writers[i] = i % 7 == 0 ? 2 : dice % 5 < 2;
		const char *key = arena_printf(&a, "%s/k", owners[w]);
		const char *value = arena_printf(&a, "%*d", w == 2 ? 1 : (int)(dice % 3001), i);

		CHECK_INT(write_at(start + i, op_put(&f, key, value)), i + 2);
		for (int k = 0; k < OWNERS; k++)
			states[i][k] = i == 0 ? "" : states[i - 1][k];
		states[i][w] = arena_printf(&a, "%s=%s ", key, value);
		fixture_run(&f, i % 3 == 0 ? 1000 : 0);
		if (i % 70 == 69)
			fixture_crash(&f);
	}
	for (int i = 0; i < WRITES - 1; i++) {
		const char *whole =
			arena_printf(&a, "%s%s%s", states[i][0], states[i][1], states[i][2]);

		for (int k = 0; k < OWNERS; k++) {
			const char *got = i % 2 == 0 ? ask_about(owners[k], i + 2, 0)
						     : ask_about(owners[k], 0, start + i);

			if (k != 2 && kept[k] == 0 && strcmp(got, "COMPACTED") == 0) {
				whole = "COMPACTED";
				continue;
			}
			CHECK_STR(got, states[i][k]);
			kept[k] += writers[i + 1] == k ? (int64_t)strlen(got) : 0;
		}
		CHECK_STR(ask_timeline(i + 2, 0), whole);
	}
	CHECK(kept[0] > BYTES_MAX / 8 && kept[1] > BYTES_MAX / 8);
	CHECK(kept[0] + kept[1] + kept[2] <= BYTES_MAX);
	fixture_run(&f, HOUR_MS + 1000); /* Holes expire like changes. */
	put_now("quiet/k", "new");
	CHECK_STR(ask_about("quiet", 0, 0), "~quiet/k:ann ");
	fixture_close(&f);
}

TEST(database_timeline, stays_bounded_if_cuts_cannot_keep_pace_with_many_owners)
{
	enum { WRITES = 2500, BYTES_MAX = 50000, OWNERS = 64, VALUE_BYTES = 500 };
	scoped_arena a = { 0 };
	int kept = 0;

	open_with(BYTES_MAX);
	for (int i = 0; i < WRITES; i++)
		put_now(arena_printf(&a, "n%02d/k", i % OWNERS),
			arena_printf(&a, "%*d", VALUE_BYTES, i));
	for (int i = 0; i < OWNERS; i++) {
		for (const char *c = ask_about(arena_printf(&a, "n%02d", i), 0, 0); *c != '\0'; c++)
			kept += *c == '~';
	}
	CHECK(kept > 0 && kept * VALUE_BYTES <= 2 * BYTES_MAX);
	fixture_close(&f);
}

TEST(database_timeline, begins_anew_after_a_suspension)
{
	open_with(1 << 20);
	put_now("a", "1");
	CHECK_STR(ask_timeline(2, 0), "a=1 ");
	state_timeline_suspend(f.state, true);
	put_now("a", "2");
	CHECK_STR(ask_timeline(0, 0), "COMPACTED");
	state_timeline_suspend(f.state, false);
	put_now("a", "3");
	CHECK_STR(ask_timeline(2, 0), "COMPACTED");
	CHECK_STR(ask_timeline(3, 0), "a=2 ");
	fixture_close(&f);
}

static void on_snapshot(struct state_snapshot *sn, struct err *e)
{
	CHECK_OK(e);
	blob_unref(sn->conf);
}

TEST(database_timeline, comes_with_a_snapshot_unless_an_earlier_release_went_on_without_it)
{
	struct state_snapshot sn = { .done = on_snapshot };
	struct sql copy;

	open_with(1 << 20);
	put_now("a", "1");
	put_now("a", "2");
	snprintf(sn.path, sizeof(sn.path), "%s/copy.db", f.dir);
	state_snapshot_make(f.state, &sn);
	fixture_run(&f, 10000);
	CHECK_INT(fixture_install(f.world, f.state, sn.path, &f.fatals), 0);
	CHECK_STR(ask_timeline(2, 0), "a=1 ");

	state_snapshot_make(f.state, &sn);
	fixture_run(&f, 10000);
	copy = (struct sql){ 0 };
	CHECK_INT(sqlite3_open(sn.path, &copy.db), SQLITE_OK);
	CHECK_OK(sql_exec(&copy, "INSERT INTO history VALUES(3, 4, CAST('b' AS BLOB), 4, 1, 0, "
				 "x'31'); UPDATE meta SET revision = 4, next_id = 4 WHERE id = 1"));
	sql_close(&copy, false);
	CHECK_INT(fixture_install(f.world, f.state, sn.path, &f.fatals), 0);
	CHECK_STR(ask_timeline(2, 0), "COMPACTED");
	put_now("a", "3");
	CHECK_STR(ask_timeline(3, 0), "COMPACTED");
	CHECK_STR(ask_timeline(4, 0), "a=2 b=1 ");
	fixture_close(&f);
}

TEST(database_timeline, a_namespace_is_not_the_resource_of_the_same_name)
{
	static const char *const rows[][2] = {
		{ "/registry/namespaces/shop", "/registry/namespaces" },
		{ "/registry/pods/namespaces/a.b", "namespaces" },
		{ "/registry/services/specs/shop/web", "shop" },
		{ "/registry/example.test/namespaces/a", "/registry/example.test/namespaces" },
		{ "/registry/example.test/registry/shop/a", "shop" },
		{ "a", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK(bytes_eq_str(timeline_owner_of(BYTES_STR(rows[i][0])), rows[i][1]));
}

/* Installs a snapshot of the store. Returns whether a release without holes would accept its mark. */
static bool install_own_snapshot(void)
{
	struct state_snapshot sn = { .done = on_snapshot };
	bool row, is_accepted;
	sqlite3_stmt *mark;
	struct sql copy;

	snprintf(sn.path, sizeof(sn.path), "%s/copy.db", f.dir);
	state_snapshot_make(f.state, &sn);
	fixture_run(&f, 10000);
	CHECK_OK(sql_open(sn.path, NULL, SQLITE_OPEN_READWRITE, &copy));
	CHECK_OK(sql_get(&copy, SQL_TIMELINE_MARK, &mark));
	CHECK_OK(sql_step(&copy, mark, &row));
	is_accepted = row && sql_column_bytes(mark, 1).len == 3448;
	sql_close(&copy, false);
	CHECK_INT(fixture_install(f.world, f.state, sn.path, &f.fatals), 0);
	return is_accepted;
}

TEST(database_timeline, holes_come_with_a_snapshot_and_are_hidden_from_earlier_releases)
{
	open_with(50000);
	put_now("quiet/k", "1");
	put_now("quiet/k", "2");
	CHECK(install_own_snapshot());
	for (int i = 1; i <= 60; i++) {
		put_now("busy/k", arena_printf(&f.arena, "%4000d", i));
		fixture_run(&f, 1000);
		if (i % 20 != 0)
			continue;
		CHECK(!install_own_snapshot());
		CHECK_STR(ask_about("quiet", 2, 0), "quiet/k=1 ");
		CHECK_STR(ask_about("busy", i - 15, 0), "COMPACTED");
		CHECK_STR(ask_about("busy", i, 0), arena_printf(&f.arena, "busy/k=%4000d ", i - 3));
	}
	fixture_run(&f, 2 * HOUR_MS);
	put_now("quiet/k", "3");
	CHECK(install_own_snapshot());
	fixture_close(&f);
}

TEST(database_timeline, a_damaged_chunk_is_refused_and_does_not_end_the_store)
{
	struct state_snapshot sn = { .done = on_snapshot };
	struct sql copy;

	open_with(1 << 20);
	put_now("a", arena_printf(&f.arena, "%5000d", 1));
	put_now("a", "2");
	snprintf(sn.path, sizeof(sn.path), "%s/copy.db", f.dir);
	state_snapshot_make(f.state, &sn);
	fixture_run(&f, 10000);
	CHECK_OK(sql_open(sn.path, NULL, SQLITE_OPEN_READWRITE, &copy));
	CHECK_OK(sql_exec(&copy, "UPDATE timeline SET changes = substr(changes, 1, 999)"));
	sql_close(&copy, false);
	CHECK_INT(fixture_install(f.world, f.state, sn.path, &f.fatals), 0);
	CHECK_STR(ask_timeline(2, 0), "CORRUPT");
	fixture_run(&f, 2 * HOUR_MS);
	put_now("a", "3");
	CHECK_STR(ask_timeline(0, 0), "COMPACTED");
	put_now("a", "4");
	CHECK_STR(ask_timeline(4, 0), "a=3 ");
	fixture_close(&f);
}

/* Replaces the timeline as a release with a row for each change does, which leaves row 3 of meta. */
static void install_earlier_layout(const char *then)
{
	struct state_snapshot sn = { .done = on_snapshot };
	struct sql copy;

	snprintf(sn.path, sizeof(sn.path), "%s/copy.db", f.dir);
	state_snapshot_make(f.state, &sn);
	fixture_run(&f, 10000);
	CHECK_OK(sql_open(sn.path, NULL, SQLITE_OPEN_READWRITE, &copy));
	CHECK_OK(sql_exec(
		&copy,
		arena_printf(
			&f.arena,
			"DROP TABLE timeline; CREATE TABLE timeline_span(revision, time_ms, bytes, "
			"id);"
			"CREATE TABLE timeline(id INTEGER PRIMARY KEY, key, revision, type, "
			"origin, "
			"time_ms, applied_ms, undoes, user, old_revision, old_value);"
			"INSERT INTO timeline_span VALUES(2, 2000, 0, 0);"
			"INSERT INTO timeline SELECT id, key, revision + 1, 1, 0, revision * 1000 "
			"+ 1000, "
			"%lld, 0, x'626f62', revision, value FROM history "
			"WHERE id < (SELECT max(id) FROM history);"
			"INSERT INTO meta SELECT 2, 1, 0, 0, 0, NULL, revision, 0, next_id, 0, 0 "
			"FROM meta WHERE id = 1; %s",
			(long long)now_ms(), then)));
	sql_close(&copy, false);
	CHECK_INT(fixture_install(f.world, f.state, sn.path, &f.fatals), 0);
}

TEST(database_timeline, converts_the_earlier_layout)
{
	open_with(1 << 20);
	for (int i = 2; i <= 7; i++)
		put_now("a", arena_printf(&f.arena, "%20000d", i));
	install_earlier_layout("");
	CHECK_STR(ask_timeline(0, 0), "~a:bob ~a:bob ~a:bob ~a:bob ~a:bob ");
	put_now("a", "8");
	CHECK_STR(ask_timeline(1, 0), "COMPACTED");
	CHECK_STR(ask_timeline(0, 1999), "COMPACTED");
	for (int i = 2; i <= 7; i++)
		CHECK_STR(ask_timeline(0, i * 1000), arena_printf(&f.arena, "a=%20000d ", i));
	fixture_run(&f, 2 * HOUR_MS);
	put_now("b", "1");
	CHECK_STR(ask_timeline(0, 0), "+b:ann ");
	fixture_close(&f);
}

TEST(database_timeline, begins_anew_if_the_earlier_layout_is_incomplete)
{
	static const char *const faults[] = {
		"UPDATE meta SET revision = 2 WHERE id = 2",
		"DELETE FROM timeline_span",
		"DELETE FROM meta WHERE id = 2; DROP TABLE timeline",
	};

	open_with(1 << 20);
	put_now("a", arena_printf(&f.arena, "%5000d", 1));
	put_now("a", "2");
	for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
		install_earlier_layout(faults[i]);
		CHECK_STR(ask_timeline(0, 0), "COMPACTED");
		put_now("a", "3");
		CHECK_STR(ask_timeline(0, 0), "~a:ann ");
	}
	fixture_close(&f);
}

TEST(database_timeline, an_owner_with_a_nul_byte_loses_its_own_changes)
{
	static uint8_t key[] = "b\0, and more bytes than a copy up to the NUL has/k";

	open_with(50000);
	put_now("quiet/k", "1");
	put_now("quiet/k", "2");
	for (int i = 0; i < 60; i++) {
		Tripod__Log__Op *op = op_put(&f, "", arena_printf(&f.arena, "%4000d", i));

		op->put->key = (ProtobufCBinaryData){ sizeof(key) - 1, key };
		write_at(now_ms(), op);
		fixture_run(&f, 1000);
	}
	CHECK_STR(ask_about("quiet", 2, 0), "quiet/k=1 ");
	CHECK_STR(ask_timeline(2, 0), "COMPACTED");
	fixture_close(&f);
}
