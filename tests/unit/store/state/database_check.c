/* SPDX-License-Identifier: Apache-2.0 */
/* Damaged databases, and databases that other programs have written. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/os/file.h"
#include "store/database/database_merge.h"
#include "store/database/database_sql.h"
#include "store/state_impl.h"
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;
static struct arena texts;

static const char *path_of(const char *name)
{
	return arena_printf(&texts, "%s/%s", test_dir(), name);
}

static bool keeps_all(struct bytes key)
{
	return true;
}

/* The replaced values stay only in the timeline. */
static void open_with_rows(void)
{
	memset(&f, 0, sizeof(f));
	f.timeline = (struct store_timeline_config){ 3600000, 1 << 20, keeps_all };
	fixture_open(&f, test_seed(), test_dir());
	for (int i = 0; i < 8; i++)
		do_put(&f, "large", arena_printf(&texts, "%d%6000d", i, i));
	do_grant(&f, 7, 600);
	do_put(&f, "key", "the live value");
	do_compact(&f, state_revision(f.state));
	fixture_run(&f, 1000);
}

static struct bytes read_whole(const char *name)
{
	scoped_buf content = { 0 };

	CHECK_OK(file_read(path_of(name), 1 << 24, &content));
	return BYTES(arena_dup(&texts, content.data, content.len), content.len);
}

static void write_at(const char *name, size_t offset, struct bytes content)
{
	scoped_fd fd = open(path_of(name), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	CHECK_INT(pwrite(fd, content.data, content.len, (off_t)offset), content.len);
}

static void replace_database(struct bytes content)
{
	unlink(path_of("state.db"));
	unlink(path_of("state.db-wal"));
	write_at("state.db", 0, content);
}

static void damage_text(const char *name, const char *text)
{
	const struct bytes all = read_whole(name);

	for (size_t i = 0; i + strlen(text) <= all.len; i++) {
		if (memcmp(all.data + i, text, strlen(text)) == 0)
			write_at(name, i, BYTES_STR("T"));
	}
}

static enum err_code code_of(struct err *e)
{
	const enum err_code code = e != NULL ? e->code : ERR_OK;

	err_free(e);
	return code;
}

static enum err_code try_open(uint32_t *ret_hash)
{
	struct world *w = world_new(1);
	const struct state_config config = { .dir = test_dir(), .loop = world_loop_new(w, "test") };
	struct state *state;
	const enum err_code code = code_of(state_open(&config, &state));

	if (code == ERR_OK) {
		CHECK(state->database->sql.vfs->has_checksums);
		*ret_hash = machine_content_hash(&state->machine);
		state_close(state);
	}
	world_free(w);
	return code;
}

static uint32_t make_closed_database(void)
{
	uint32_t hash;

	open_with_rows();
	hash = machine_content_hash(&f.state->machine);
	fixture_close(&f);
	return hash;
}

static void run_other_program(const char *sql)
{
	sqlite3 *db;

	CHECK_INT(sqlite3_open(path_of("state.db"), &db), SQLITE_OK);
	CHECK_INT(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(db);
}

TEST(database_check, the_hash_of_a_state_is_part_of_the_format)
{
	int64_t stored = 0;
	struct sql s;

	CHECK_INT(make_closed_database(), 3643773657);
	CHECK_OK(sql_open(path_of("state.db"), NULL, SQLITE_OPEN_READWRITE, &s));
	CHECK_OK(sql_read_number(&s, "PRAGMA user_version", &stored));
	CHECK_INT(stored, -821690671);
	sql_close(&s, false);
}

TEST(database_check, a_wrong_bit_in_the_header_or_any_page_is_damage)
{
	uint32_t hash = make_closed_database();
	const struct bytes intact = read_whole("state.db");
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (size_t at = 0; at < intact.len; at += at < 100 ? 1 : rng_range(&rng, 1, PAGE_BYTES)) {
		const uint8_t wrong = intact.data[at] ^ (uint8_t)(1u << rng_below(&rng, 8));

		replace_database(intact);
		write_at("state.db", at, BYTES(&wrong, 1));
		CHECK_INT(try_open(&hash), ERR_CORRUPT);
	}
}

TEST(database_check, an_outdated_page_does_not_change_the_state)
{
	uint32_t hash = make_closed_database(), found = 0;
	const struct bytes old = read_whole("state.db");
	struct bytes new;
	size_t refused = 0;

	replace_database(BYTES("", 0));
	open_with_rows();
	do_revoke(&f, 7);
	hash = machine_content_hash(&f.state->machine);
	fixture_close(&f);
	new = read_whole("state.db");
	for (size_t at = 0; at < min(old.len, new.len); at += PAGE_BYTES) {
		replace_database(new);
		write_at("state.db", at, BYTES(old.data + at, PAGE_BYTES));
		if (try_open(&found) == ERR_CORRUPT)
			refused++;
		else
			CHECK_INT(found, hash);
	}
	CHECK(refused > 0);
}

TEST(database_check, a_new_database_accepts_no_page_of_its_predecessor)
{
	uint32_t hash = make_closed_database(), found = 0;
	const struct bytes old = read_whole("state.db");
	struct bytes new;

	replace_database(BYTES("", 0));
	CHECK_INT(try_open(&hash), ERR_OK);
	new = read_whole("state.db");
	CHECK(new.len > PAGE_BYTES);
	for (size_t at = 0; at < min(old.len, new.len); at += PAGE_BYTES) {
		replace_database(new);
		write_at("state.db", at, BYTES(old.data + at, PAGE_BYTES));
		if (try_open(&found) != ERR_CORRUPT)
			CHECK_INT(found, hash);
	}
}

static enum err_code scrub_all(void)
{
	struct database_scrub scrub = { 0 };
	enum err_code code = ERR_OK;

	while (code == ERR_OK && !scrub.is_complete)
		code = code_of(database_scrub(f.state->database, &scrub, PAGE_BYTES));
	return code;
}

TEST(database_check, a_damaged_frame_reaches_neither_the_database_nor_a_snapshot)
{
	struct database_meta meta;
	int64_t size;
	bool durable;

	open_with_rows();
	CHECK_INT(scrub_all(), ERR_OK);
	damage_text("state.db-wal", "the live value");
	CHECK_INT(scrub_all(), ERR_CORRUPT);
	CHECK_ERR(database_copy(f.state->database, path_of("copy"), &meta, &size), ERR_CORRUPT);
	CHECK_ERR(database_checkpoint(f.state->database, &durable), ERR_CORRUPT);
	fixture_close(&f);
}

TEST(database_check, a_new_file_has_its_hash_before_any_rows)
{
	const size_t user_version_at = 60; /* In SQLite's header. */

	fixture_open(&f, test_seed(), test_dir());
	CHECK(memcmp(read_whole("state.db").data + user_version_at, "\0\0\0\0", 4) != 0);
	fixture_close(&f);
}

TEST(database_check, a_scrub_completes_a_checkpoint_that_a_reader_has_hindered)
{
	sqlite3 *reader;
	bool durable;

	open_with_rows();
	CHECK_INT(sqlite3_open(path_of("state.db"), &reader), SQLITE_OK);
	CHECK_INT(sqlite3_exec(reader, "BEGIN; SELECT * FROM meta", NULL, NULL, NULL), SQLITE_OK);
	do_put(&f, "later", "1");
	fixture_run(&f, 1000);
	CHECK_OK(database_checkpoint(f.state->database, &durable));
	CHECK(!durable && scrub_all() == ERR_OK);
	sqlite3_close(reader);
	CHECK_INT(scrub_all(), ERR_OK);
	damage_text("state.db", "the live value");
	CHECK_INT(scrub_all(), ERR_CORRUPT);
	fixture_close(&f);
}

TEST(database_check, a_scrub_finds_an_outdated_page_and_a_removed_file)
{
	struct bytes old;
	bool durable;

	open_with_rows();
	old = read_whole("state.db");
	CHECK_OK(database_checkpoint(f.state->database, &durable));
	CHECK_INT(scrub_all(), ERR_OK);
	CHECK_INT(rename(path_of("state.db"), path_of("moved")), 0);
	CHECK_INT(scrub_all(), ERR_CORRUPT);
	CHECK_INT(rename(path_of("moved"), path_of("state.db")), 0);
	write_at("state.db", 0, old);
	CHECK_INT(scrub_all(), ERR_CORRUPT);
	fixture_close(&f);
}

/* The batch reads the oldest changes of the timeline, since they have expired. */
TEST(database_check, a_wrong_read_within_a_batch_commits_no_part_of_it)
{
	static const uint8_t zeros[PAGE_BYTES];
	size_t len = SIZE_MAX;
	int fatals = 0;

	for (size_t at = PAGE_BYTES; at < len; at += 3 * (size_t)PAGE_BYTES) {
		int64_t revision = 0;
		struct bytes intact;

		replace_database(BYTES("", 0));
		open_with_rows();
		fixture_run(&f, 2 * (uint64_t)f.timeline.age_ms);
		CHECK(database_restart_log(f.state->database));
		sqlite3_db_release_memory(f.state->database->sql.db);
		intact = read_whole("state.db");
		len = intact.len;
		write_at("state.db", at, BYTES(zeros, PAGE_BYTES));
		do_put(&f, "key", "a later value");
		fixture_run(&f, 1000);
		write_at("state.db", 0, intact);
		CHECK_OK(sql_read_number(&f.state->database->sql,
					 "SELECT max(revision) FROM history", &revision));
		CHECK_INT(revision == state_revision(f.state), f.fatals == 0);
		fatals += f.fatals;
		f.fatals = 0;
		fixture_crash(&f);
		CHECK(strstr(show_now(&f, "key", ""), "a later value") != NULL);
		fixture_close(&f);
	}
	CHECK(fatals > 0);
}

TEST(database_check, an_earlier_version_may_write_in_between)
{
	const uint32_t before = make_closed_database();
	uint32_t after = before;

	/* Every version begins with this pragma. */
	run_other_program(
		"PRAGMA auto_vacuum = INCREMENTAL; UPDATE meta SET revision = revision + 1");
	CHECK_INT(try_open(&after), ERR_OK);
	CHECK(after != before);
	damage_text("state.db", "the live value");
	CHECK_INT(try_open(&after), ERR_CORRUPT);
}

TEST(database_check, the_sqlite_shell_may_read_it_after_a_crash)
{
	struct bytes database, log;
	uint32_t hash, found = 0;
	int64_t swept = 0;

	open_with_rows();
	hash = machine_content_hash(&f.state->machine);
	/* Of all transactions, that of a compaction has the least reason to change page 1. */
	CHECK(database_restart_log(f.state->database));
	f.state->database->floor++;
	CHECK_OK(database_sweep(f.state->database, 0, &swept));
	database = read_whole("state.db");
	log = read_whole("state.db-wal");
	CHECK(log.len > 0);
	fixture_close(&f);
	replace_database(database);
	write_at("state.db-wal", 0, log);
	run_other_program("SELECT * FROM meta");
	CHECK_INT(try_open(&found), ERR_OK);
	CHECK_INT(found, hash);
}

TEST(database_check, a_database_of_a_later_version_is_not_called_damaged)
{
	uint32_t hash = make_closed_database();

	run_other_program("PRAGMA user_version = 0; UPDATE meta SET format = 99");
	CHECK_INT(try_open(&hash), ERR_INVALID);
}

TEST(database_check, salvage_gives_the_same_state_or_none)
{
	static const uint8_t zeros[PAGE_BYTES];
	const uint32_t hash = make_closed_database();
	const struct bytes intact = read_whole("state.db");
	size_t saved = 0;
	uint32_t found = 0;

	for (size_t at = 0; at < intact.len; at += PAGE_BYTES) {
		replace_database(intact);
		write_at("state.db", at, BYTES(zeros, PAGE_BYTES));
		if (code_of(database_salvage(path_of("state.db"))) != ERR_OK ||
		    try_open(&found) != ERR_OK)
			continue;
		CHECK_INT(found, hash);
		saved++;
	}
	CHECK(saved > intact.len / PAGE_BYTES / 3);
	replace_database(intact);
	damage_text("state.db", "the live value");
	CHECK_OK(database_salvage(path_of("state.db")));
	CHECK_INT(try_open(&found), ERR_CORRUPT);
}

/* ---- a merge with a backup ---- */

#define MERGE_KEYS 60

static struct database_row backup_rows[2 * MERGE_KEYS];
static size_t backup_row_count;

static struct err *save_row(void *data, const struct database_row *row)
{
	struct database_row *copy = &backup_rows[backup_row_count++];

	*copy = *row;
	copy->key.data = arena_dup(&texts, row->key.data, row->key.len);
	copy->value.data = arena_dup(&texts, row->value.data, row->value.len);
	return NULL;
}

static struct err *read_saved(void *data, database_row_fn *fn, void *fn_data)
{
	for (size_t i = 0; i < backup_row_count; i++)
		TRY(fn(fn_data, &backup_rows[i]));
	return NULL;
}

/* The backup lacks the last write of the database, and has a later one. */
static uint64_t make_database_and_backup(struct saved_rows *ret)
{
	struct database_position position;
	struct database_rows *rows;
	uint64_t hash;

	open_with_rows();
	for (int i = 0; i < MERGE_KEYS; i++)
		do_put(&f, arena_printf(&texts, "saved-%d", i), arena_printf(&texts, "%900d", i));
	*ret = (struct saved_rows){ state_revision(f.state), read_saved };
	do_put(&f, "saved-last", "next to the renewal");
	do_put(&f, "key", "only renewed");
	state_apply_configuration(f.state, f.log_count + 1, 1, BYTES_STR("conf"));
	state_publish(f.state);
	hash = machine_hash(&f.state->machine);
	fixture_close(&f);
	backup_row_count = 0;
	CHECK_OK(database_rows_open(test_dir(), NULL, &position, &rows));
	CHECK_OK(database_rows_live(rows, position.revision - 1, save_row, NULL));
	database_rows_free(rows);
	backup_rows[backup_row_count] = backup_rows[0];
	backup_rows[backup_row_count++].revision = position.revision + 1;
	return hash;
}

/* False: it was refused. */
static bool merges_to(const struct saved_rows *saved, uint64_t hash)
{
	if (code_of(database_merge(path_of("state.db"), NULL, saved, path_of("merged"))) != ERR_OK)
		return false;
	replace_database(read_whole("merged"));
	unlink(path_of("merged"));
	memset(&f, 0, sizeof(f));
	fixture_open(&f, test_seed(), test_dir());
	CHECK(machine_hash(&f.state->machine) == hash);
	fixture_close(&f);
	return true;
}

TEST(database_check, a_merge_gives_the_same_state_or_none)
{
	static const uint8_t zeros[PAGE_BYTES];
	struct saved_rows saved;
	const uint64_t hash = make_database_and_backup(&saved);
	const struct bytes intact = read_whole("state.db");
	size_t refused = 0;

	for (size_t at = 0; at < intact.len; at += PAGE_BYTES) {
		const size_t place = at + hash64_u64(test_seed(), at) % PAGE_BYTES;
		const uint8_t wrong = intact.data[place] ^ 1;

		replace_database(intact);
		write_at("state.db", at, BYTES(zeros, PAGE_BYTES));
		refused += !merges_to(&saved, hash);
		replace_database(intact);
		write_at("state.db", place, BYTES(&wrong, 1));
		merges_to(&saved, hash);
	}
	/* The schema, five small tables, and the root and the last leaf of the rows. */
	CHECK_INT(refused, 8);
}

TEST(database_check, a_merge_needs_each_row_once_and_the_hash)
{
	struct saved_rows saved;
	const uint64_t hash = make_database_and_backup(&saved);
	const struct bytes intact = read_whole("state.db");

	damage_text("state.db", "saved-");
	CHECK(merges_to(&saved, hash));
	replace_database(intact);
	damage_text("state.db", "only renewed");
	CHECK(!merges_to(&saved, hash));
	replace_database(intact);
	run_other_program("PRAGMA user_version = 0");
	CHECK(!merges_to(&saved, hash));
}
