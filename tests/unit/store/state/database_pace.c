/* SPDX-License-Identifier: Apache-2.0 */
/* How long rows wait for their transaction. */
#include <stdio.h>

#include "store/database/database_sql.h"
#include "store/state_impl.h"
#include "store/timeline_erasure.h"
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

static void write_rows(int per_second, int seconds)
{
	for (int i = 0; i < per_second * seconds; i++) {
		char key[16];

		snprintf(key, sizeof(key), "k%d", i);
		do_put(&f, key, "v");
		fixture_run(&f, (uint64_t)(1000 / per_second));
		fixture_forget(&f);
	}
}

TEST(database_pace, follows_the_rate_of_rows)
{
	const struct database *h;

	fixture_open(&f, test_seed(), NULL);
	h = f.state->database;
	write_rows(200, 1);
	CHECK(h->pace == &database_pace_quiet);
	write_rows(1000, 1);
	CHECK(h->pace == &database_pace_busy && h->cache_pace == h->pace);
	CHECK(database_backlog(h) > 0);
	fixture_run(&f, database_pace_busy.delay_ms + 100);
	CHECK_INT(database_backlog(h), 0);
	write_rows(10, 3);
	CHECK(h->pace == &database_pace_quiet && h->cache_pace == h->pace);
	fixture_close(&f);
}

TEST(database_pace, a_busy_writer_returns_its_cache_when_no_rows_follow)
{
	const struct database *h;

	fixture_open(&f, test_seed(), NULL);
	h = f.state->database;
	write_rows(1000, 2);
	fixture_run(&f, 1000);
	CHECK(h->cache_pace == &database_pace_busy);
	fixture_run(&f, 2 * database_pace_busy.delay_ms);
	CHECK(h->cache_pace == &database_pace_quiet);
	fixture_close(&f);
}

TEST(database_pace, compacted_rows_are_deleted_under_steady_load)
{
	const struct database *h;

	fixture_open(&f, test_seed(), NULL);
	h = f.state->database;
	write_rows(1000, 4);
	do_compact(&f, 4000);
	write_rows(1000, 5);
	CHECK_INT(h->swept_revision, 4000);
	fixture_close(&f);
}

TEST(database_pace, readers_and_restarts_see_rows_that_still_wait)
{
	fixture_open(&f, test_seed(), NULL);
	write_rows(1000, 1);
	do_put(&f, "k999", "new");
	CHECK_STR(show_at(&f, "k999", "", 1001), "1: k999=v@1001/1001/1");
	do_put(&f, "k999", "newer");
	fixture_crash(&f);
	CHECK_STR(show_now(&f, "k999", ""), "1: k999=newer@1003/1001/3");
	fixture_close(&f);
}

/* ---- deferred rows ---- */

#define DEFERRAL_MS 60000

static struct database *open_deferring(void)
{
	fixture_open(&f, test_seed(), NULL);
	database_defer(f.state->database, DEFERRAL_MS);
	return f.state->database;
}

static bool is_committed_after(uint64_t ms)
{
	fixture_run(&f, ms);
	return database_backlog(f.state->database) == 0;
}

static void compact_automatically(int64_t revision)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Compact compact = TRIPOD__LOG__COMPACT__INIT;

	compact.revision = revision;
	compact.automatic = true;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	c.compact = &compact;
	fixture_command(&f, &c, true);
}

TEST(database_pace, deferred_rows_wait_from_the_first_one_and_survive_a_crash)
{
	open_deferring();
	do_put(&f, "k", "1");
	CHECK(!is_committed_after(DEFERRAL_MS - 1000));
	do_put(&f, "k", "2");
	CHECK(is_committed_after(2000));
	do_put(&f, "k", "3");
	CHECK(!is_committed_after(1000));
	fixture_crash(&f);
	CHECK_STR(show_now(&f, "k", ""), "1: k=3@4/2/3");
	fixture_close(&f);
}

TEST(database_pace, requests_for_space_end_the_deferral)
{
	open_deferring();
	do_put(&f, "k", "1");
	do_put(&f, "settings", "1");
	compact_automatically(2);
	CHECK(!is_committed_after(1000));
	do_compact(&f, 3);
	CHECK(is_committed_after(1000));
	do_put(&f, "k", "2");
	state_shrink(f.state, true);
	CHECK(is_committed_after(1000));
	f.state->config.quota_bytes = 2 * state_used_bytes(f.state);
	compact_automatically(4);
	CHECK(is_committed_after(1000));
	fixture_close(&f);
}

TEST(database_pace, an_erasure_is_not_deferred)
{
	open_deferring();
	do_put(&f, TIMELINE_ERASURE_KEY, "k");
	CHECK(is_committed_after(1000));
	fixture_close(&f);
}

static bool keeps_key(struct bytes key)
{
	return bytes_eq_str(key, "kept");
}

TEST(database_pace, compacted_rows_are_not_written_unless_the_timeline_has_them)
{
	const struct database *h;

	f.timeline = (struct store_timeline_config){ 100 * DEFERRAL_MS, 1 << 20, keeps_key };
	h = open_deferring();
	for (int i = 0; i < 5; i++) {
		do_put(&f, "k", "v");
		do_put(&f, "kept", "v");
	}
	compact_automatically(9);
	CHECK_INT(h->pending->row_count, 2 + 5);
	CHECK_STR(show_at(&f, "k", "", 9), "1: k=v@8/2/4");
	compact_automatically(11);
	CHECK(is_committed_after(2 * DEFERRAL_MS));
	CHECK_INT(state_used_bytes(f.state), state_live_bytes(f.state));
	fixture_close(&f);
}

static struct database_rows *reader;

static struct err *show_row(void *data, const struct database_row *row)
{
	buf_printf(data, "%s:", arena_text(&f.arena, row->key));
	TRY(database_rows_previous(reader, data));
	buf_printf(data, ">%s/%d ", arena_text(&f.arena, row->value), (int)row->lease_ttl_s);
	return NULL;
}

TEST(database_pace, a_reader_of_the_file_gets_deferred_rows_from_the_backlog)
{
	struct database *h = open_deferring();
	scoped_buf live = { 0 }, changed = { 0 };
	struct database_position position;
	struct database_backlog *backlog;

	do_put(&f, "ka", "1");
	do_put(&f, "kb", "1");
	do_put(&f, "x", "1");
	database_hurry(h);
	CHECK(is_committed_after(1000));
	do_put(&f, "ka", "2");
	do_delete(&f, "kb", "");
	do_grant(&f, 7, 300);
	do_op(&f, op_put_lease(&f, "ka", "3", 7));
	do_put(&f, "ka", "4");
	backlog = database_backlog_copy(h, &f.state->machine.leases);
	CHECK_OK(database_rows_open(f.dir, NULL, &position, &reader));
	CHECK_INT(position.revision, 4);
	database_rows_extend(reader, backlog, &position);
	CHECK_INT(position.revision, 8);
	CHECK_OK(database_rows_live(reader, 7, show_row, &live));
	CHECK_STR(arena_text(&f.arena, buf_bytes(&live)), "x:>1/0 ka:2>3/300 ");
	CHECK_OK(database_rows_changed(reader, 3, 6, show_row, &changed));
	CHECK_STR(arena_text(&f.arena, buf_bytes(&changed)), "x:>1/0 ka:1>2/0 kb:1>/0 ");
	database_rows_free(reader);
	fixture_close(&f);
}
