/* SPDX-License-Identifier: Apache-2.0 */
/* From a store through the recorder and back, with given times. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <urcu/urcu-memb.h>

#include "api/machinery/storage_keys.h"
#include "base/os/file.h"
#include "master/backup/recorder.h"
#include "master/backup/replay.h"
#include "master/backup/upload_step.h"
#include "master/backup/uploader.h"
#include "store/database/database_rows.h"
#include "store/deferral.h"
#include "tests/lib/test.h"
#include "tests/unit/store/etcd_single.h"

#define SECOND INT64_C(1000)
#define LEASE(holder, time)                                                                        \
	"{\"apiVersion\":\"coordination.k8s.io/v1\",\"kind\":\"Lease\",\"spec\":{"                 \
	"\"holderIdentity\":\"" holder "\",\"renewTime\":\"2027-01-01T00:00:" time ".000000Z\"}}"

static struct world *world;
static struct loop *loop;
static struct store *store;
static struct arena arena;
static struct config config;
static struct recorder recorder;
static struct backup_place place;
static struct backup_settings settings = { .interval_ms = 50 * SECOND, .keep = 3 };
static struct backup_sample samples[100];
static size_t sample_count;
static int64_t now_s;
static const char *restored_dir;
static struct recorder_round inputs = { &settings, .settings_revision = 1, .member = 1000,
					.sole = true };

static void on_written(struct store_write *w, const struct store_result *result)
{
	CHECK(result->err == NULL);
}

static void submit(const Tripod__Log__Command *command)
{
	struct store_write w = { .command = command, .loop = loop, .done = on_written };

	store_write_submit(store, &w);
	world_run_until(world, world_now_ms(world) + 3000);
}

/* `value` NULL deletes. */
static void set_key(const char *key, const char *value)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT, *ops[] = { &op };
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;
	Tripod__Log__DeleteRange removal = TRIPOD__LOG__DELETE_RANGE__INIT;

	put.key = removal.key = record_field(BYTES_STR(key));
	op.op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
	op.delete_range = &removal;
	if (value != NULL) {
		put.value = record_field(BYTES_STR(value));
		op.op_case = TRIPOD__LOG__OP__OP_PUT;
		op.put = &put;
	}
	txn.success = ops;
	txn.n_success = 1;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	submit(&command);
}

static void compact_to(int64_t revision)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Compact compact = TRIPOD__LOG__COMPACT__INIT;

	compact.revision = revision;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	command.compact = &compact;
	submit(&command);
}

static void sample_at(int64_t s)
{
	now_s = s;
	samples[sample_count++] = (struct backup_sample){ s * SECOND, store_revision(store) };
}

/* Leaves a full backup unwritten. */
static struct err *run_changes(void)
{
	struct err *e;

	inputs.samples = samples;
	inputs.count = sample_count;
	inputs.backlog = store_backlog_copy(store);
	e = recorder_run(&recorder, &inputs);
	CHECK_INT(inputs.used, e == NULL ? sample_count : 0);
	sample_count -= inputs.used;
	return e;
}

static void write_full(void)
{
	series_full_write(recorder.full);
	inputs.full_written = true;
}

static struct err *run_round(bool last)
{
	inputs.last = last;
	TRY(run_changes());
	if (recorder.full == NULL)
		return NULL;
	write_full();
	return run_changes();
}

/* Loses the memory, and publishes nothing. */
static void kill_recorder(void)
{
	if (recorder.full != NULL)
		err_free(series_full_end(recorder.full));
	recorder = (struct recorder){ recorder.files, recorder.deadline_ms };
	inputs.full_written = false;
	inputs.copied = (struct backup_file){ 0 };
}

static void record_at(int64_t s)
{
	sample_at(s);
	CHECK_OK(run_round(false));
}

static const char *join_path(const char *dir, const char *name)
{
	return arena_printf(&arena, "%s/%s", dir, name);
}

/* So that rounds find some rows in the file and some in the backlog. */
/* The first series begins at second 100. */
static void set_up(void)
{
	static const _Atomic uint64_t never = UINT64_MAX;

	urcu_memb_register_thread();
	config.dir = test_dir();
	config.pki = join_path(config.dir, "pki");
	config.manifests = join_path(config.dir, "manifests");
	place.dir = join_path(config.dir, BACKUP_DIRECTORY);
	recorder = (struct recorder){ { &config, join_path(config.dir, "master.json") }, &never };
	CHECK_OK(dir_make(config.pki, 0700));
	CHECK_OK(dir_make(config.manifests, 0700));
	CHECK_OK(file_write(recorder.files.config_path, BYTES_STR("{}"), 0600));
	world = world_new(test_seed());
	loop = world_loop_new(world, "store");
	store = single_open(loop, config.dir);
	store_deferral_set(store, 60 * SECOND);
	set_key("a", "first");
	record_at(100);
}

static struct err *print_row(void *data, const struct database_row *row)
{
	if (!bytes_eq_str(row->key, BACKUP_LINEAGE_KEY))
		buf_printf(data, "%s=%s %lld/%lld/%lld;", arena_text(&arena, row->key),
			   arena_text(&arena, row->value), (long long)row->create_revision,
			   (long long)row->revision, (long long)row->version);
	return NULL;
}

/* The rows as text, or the refusal. */
static const char *restore_series(const char *prefix, int64_t s)
{
	static int number;
	struct replay r = { .place = &place, .key = &settings.key, .time_ms = s * SECOND };
	scoped_err struct err *e = NULL;
	struct database_position position;
	struct database_rows *rows;
	struct catalog c = { 0 };
	scoped_buf text = { 0 };

	r.store = r.files = restored_dir = arena_printf(&arena, "%s/%d", config.dir, number++);
	CHECK_OK(dir_make(r.store, 0700));
	CHECK_OK(backup_place_list(&place, "", &c));
	e = catalog_choose(&c, prefix, r.time_ms, now_s * SECOND, &r.series) ?: replay_run(&r);
	catalog_deinit(&c);
	if (e != NULL)
		return arena_strdup(&arena, e->message);
	CHECK_OK(database_rows_open(r.store, NULL, &position, &rows));
	CHECK(position.revision > store_revision(store));
	CHECK_OK(database_rows_live(rows, position.revision, print_row, &text));
	database_rows_free(rows);
	return arena_text(&arena, buf_bytes(&text));
}

static const char *restore_at(int64_t s)
{
	return restore_series("", s);
}

/* The same text from the memory of the store, for the keys a to e. */
static const char *describe_store(void)
{
	scoped_buf text = { 0 };

	for (int64_t revision = 1; revision <= store_revision(store); revision++) {
		for (const char *key = "abcde"; *key != '\0'; key++) {
			struct store_kv *kv = store_get_now(store, BYTES(key, 1), NULL);

			if (kv != NULL && kv->mod_revision == revision)
				CHECK_OK(print_row(
					&text, &(struct database_row){ store_kv_key(kv),
								       store_kv_value(kv), revision,
								       kv->create_revision,
								       kv->version }));
			store_kv_unref(kv);
		}
	}
	return arena_text(&arena, buf_bytes(&text));
}

TEST(backup_series, every_moment_of_random_writes_returns)
{
	const char *states[40];
	struct rng rng;

	set_up();
	rng_seed(&rng, test_seed());
	for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
		for (uint64_t n = rng_below(&rng, 4); n > 0; n--)
			set_key(arena_printf(&arena, "%c", 'a' + (int)rng_below(&rng, 5)),
				rng_chance(&rng, 300) ? NULL : arena_printf(&arena, "%zu", i));
		if (i % 6 == 5) /* The database is ahead of the last sample. */
			CHECK_OK(run_round(false));
		if (i == 20)
			compact_to(recorder.current.saved.revision);
		sample_at(now_s + 3);
		states[i] = describe_store();
	}
	CHECK_OK(run_round(true));
	CHECK(recorder.current.head.start_ms > 200 * SECOND);
	for (size_t i = 0; i < ARRAY_SIZE(states); i++)
		CHECK_STR(restore_at(103 + 3 * (int64_t)i), states[i]);
}

TEST(backup_series, a_damaged_or_missing_file_is_found_and_followed_by_a_full_backup)
{
	settings.interval_ms = 3600 * SECOND;
	set_up();
	for (int removes = 0; removes < 2; removes++) {
		const int64_t start_ms = recorder.current.head.start_ms;
		const char *middle;

		set_key("b", "1");
		record_at(now_s + 1);
		middle = join_path(place.dir, backup_file_name(&recorder.current.head).text);
		set_key("c", "1");
		record_at(now_s + 310);
		CHECK_INT(removes ? unlink(middle) : truncate(middle, 100), 0);
		record_at(now_s + 200);
		CHECK_INT(recorder.current.head.start_ms, start_ms);
		record_at(now_s + 110);
		CHECK_INT(recorder.current.head.start_ms, now_s * SECOND);
		CHECK_STR(restore_at(now_s), describe_store());
	}
}

__typeof__(s3_list) __wrap_s3_list;
__typeof__(s3_put) __wrap_s3_put;
static struct backup_file in_bucket; /* Without bytes: the bucket is empty. */
static int put_count;

struct err *__wrap_s3_list(struct s3 *s, const char *prefix, struct catalog *c)
{
	return in_bucket.bytes > 0
		       ? catalog_add(c, backup_file_name(&in_bucket).text, in_bucket.bytes)
		       : NULL;
}

struct err *__wrap_s3_put(struct s3 *s, const char *name, int fd)
{
	put_count++;
	return NULL;
}

static int count_uploads(void)
{
	struct upload_order order = { .goal = UPLOAD_SERIES, .head = recorder.current.head };

	put_count = 0;
	err_free(uploader_run(&(struct uploader){ .data_dir = config.dir }, &settings, &order));
	return put_count;
}

TEST(backup_series, damage_that_looks_like_another_key_is_not_uploaded)
{
	scoped_fd last = -1;

	set_up();
	set_key("b", "1");
	record_at(101);
	CHECK_INT(count_uploads(), 2);
	last = open(join_path(place.dir, backup_file_name(&recorder.current.head).text),
		    O_WRONLY | O_CLOEXEC);
	CHECK_INT(pwrite(last, "the salt", 8, sizeof(CIPHER_MAGIC)), 8);
	CHECK_INT(count_uploads(), 1);
	memset(&settings.key, 1, sizeof(settings.key));
	CHECK_INT(count_uploads(), 2);
	in_bucket = recorder.current.head;
	in_bucket.bytes = lseek(last, 0, SEEK_END) + 1;
	CHECK_INT(count_uploads(), 1);
}

TEST(backup_series, renewals_write_nothing_but_a_new_holder_does)
{
	set_up();
	set_key(KEYS_ROOT "leases/n/l", LEASE("one", "01"));
	record_at(101);
	set_key(KEYS_ROOT "leases/n/l", LEASE("one", "02"));
	record_at(102);
	CHECK_INT(recorder.current.head.number, 1);
	compact_to(store_revision(store));
	set_key(KEYS_ROOT "leases/n/l", LEASE("two", "03"));
	record_at(103);
	CHECK_INT(recorder.current.head.number, 2);
	CHECK(strstr(restore_at(102), "\"one\"") != NULL);
	CHECK(strstr(restore_at(103), "\"two\"") != NULL);
}

static int64_t get_change_ns(const char *name)
{
	struct stat st;

	CHECK_INT(stat(join_path(config.dir, name), &st), 0);
	return st.st_ctim.tv_sec * INT64_C(1000000000) + st.st_ctim.tv_nsec;
}

TEST(backup_series, rounds_at_rest_leave_the_disk_alone)
{
	const char *note;
	int64_t log_ns;

	settings.interval_ms = 86400 * SECOND;
	set_up();
	note = join_path(place.dir, ".open");
	log_ns = get_change_ns("state.db-wal");
	CHECK_INT(unlink(note), 0);
	while (now_s < 1800)
		record_at(now_s + 20);
	CHECK_INT(get_change_ns("state.db-wal"), log_ns);
	CHECK(access(note, F_OK) != 0);
	record_at(1900);
	CHECK_INT(unlink(note), 0);
	set_key("a", "second");
	record_at(2020);
	CHECK_INT(access(note, F_OK), 0);
}

TEST(backup_series, compaction_of_unsaved_changes_is_a_gap)
{
	set_up();
	set_key("a", NULL);
	sample_at(101);
	set_key("b", "x");
	compact_to(store_revision(store));
	record_at(102);
	CHECK(strstr(restore_at(101), "have a gap") != NULL);
	CHECK_STR(restore_at(102), describe_store());
}

TEST(backup_series, times_of_a_master_that_was_cut_off_are_not_guessed)
{
	set_up();
	set_key("a", "some time");
	record_at(140);
	CHECK(strstr(restore_at(102), "does not know the times") != NULL);
	CHECK(strstr(restore_at(120), "does not know the times") != NULL);
	CHECK_STR(restore_at(140), describe_store());
	record_at(50);
	CHECK_INT(recorder.current.head.start_ms, 50 * SECOND);
}

TEST(backup_series, a_failed_round_loses_nothing)
{
	const char *before;

	set_up();
	CHECK_OK(dir_make(join_path(place.dir, ".draft"), 0700));
	set_key("b", "x");
	before = describe_store();
	sample_at(101);
	CHECK_ERR(run_round(false), ERR_IO);
	CHECK(rmdir(join_path(place.dir, ".draft")) == 0);
	set_key("b", "y");
	record_at(102);
	CHECK_STR(restore_at(101), before);
}

TEST(backup_series, missing_and_exchanged_files_are_noticed)
{
	const char *paths[3];

	set_up();
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		set_key("a", "x");
		record_at(now_s + 1);
		paths[i] = join_path(place.dir, backup_file_name(&recorder.current.head).text);
	}
	CHECK(unlink(paths[1]) == 0);
	CHECK(strstr(restore_at(103), "up to --at 1970-01-01T00:01:41.000Z: file 2") != NULL);
	CHECK_STR(restore_at(101), "a=x 2/3/2;");
	CHECK(rename(paths[2], paths[1]) == 0);
	CHECK(strstr(restore_at(102), "content of another file") != NULL);
	record_at(104);
	CHECK_STR(restore_at(104), describe_store());
}

static bool has_restored(int64_t s, const char *path)
{
	CHECK_STR(restore_at(s), describe_store());
	return access(join_path(restored_dir, path), F_OK) == 0;
}

TEST(backup_series, files_follow_and_an_unreadable_manifest_stops_nothing)
{
	set_up();
	CHECK_OK(file_write(join_path(config.pki, "new.key"), BYTES_STR("k"), 0600));
	CHECK_OK(file_write(join_path(config.manifests, "m.yaml"), BYTES_STR("m"), 0600));
	CHECK(symlink("nowhere", join_path(config.manifests, "link.yaml")) == 0);
	record_at(102);
	CHECK(strstr(recorder.current.files.omitted[BACKUP_MANIFESTS], "link.yaml") != NULL);
	CHECK(unlink(join_path(config.manifests, "m.yaml")) == 0);
	record_at(103);
	CHECK(has_restored(101, "pki/new.key"));
	CHECK(!has_restored(101, "manifests/m.yaml"));
	CHECK(has_restored(102, "manifests/m.yaml"));
	CHECK(!has_restored(103, "manifests/m.yaml"));
}

TEST(backup_series, the_series_in_s3_stays_current_through_slow_backups_and_kills)
{
	struct backup_file in_s3;
	struct rng rng;

	set_up();
	rng_seed(&rng, test_seed());
	inputs.has_target = true;
	settings.keep = 1;
	in_s3 = recorder.current.head;
	for (int i = 0; i < 60; i++) {
		set_key(arena_printf(&arena, "%c", 'a' + i % 4), arena_printf(&arena, "%d", i));
		set_key("e", i % 2 == 0 ? "x" : NULL);
		if (recorder.full != NULL && rng_chance(&rng, 400))
			write_full();
		else if (rng_chance(&rng, 250))
			inputs.copied = recorder.current.head;
		if (rng_chance(&rng, 150))
			kill_recorder();
		if (inputs.copied.start_ms != 0)
			in_s3 = inputs.copied;
		sample_at(now_s + 20);
		CHECK_OK(run_changes());
		compact_to(store_revision(store));
		CHECK(backup_is_same_series(&recorder_oldest(&recorder)->head, &in_s3));
		CHECK_STR(restore_series(backup_series_name(&in_s3).text, now_s), describe_store());
		CHECK_STR(restore_at(now_s), describe_store());
	}
	recorder_deinit(&recorder);
}

TEST(backup_series, a_restart_goes_on_unless_the_series_may_be_of_another_state)
{
	enum { ONLY_RENEWALS, UNSAVED_CHANGE, OTHER_KEY, OTHER_ID, OTHER_MASTERS, CASES };

	set_up();
	settings.interval_ms = 1000 * SECOND;
	for (int c = 0; c < CASES; c++) {
		set_key(KEYS_ROOT "leases/n/l", LEASE("one", "01"));
		record_at(now_s + 1);
		set_key(KEYS_ROOT "leases/n/l", LEASE("one", "02"));
		record_at(now_s + 120);
		if (c == UNSAVED_CHANGE)
			set_key("a", NULL);
		compact_to(store_revision(store));
		kill_recorder();
		settings.key.bytes[0] += c == OTHER_KEY;
		inputs.member += c == OTHER_ID;
		inputs.sole = c != OTHER_MASTERS;
		sample_at(now_s + 1);
		CHECK_OK(run_changes());
		CHECK_INT(recorder.current.state, c == ONLY_RENEWALS ? SERIES_OPEN : SERIES_CLOSED);
		CHECK_OK(run_round(false));
	}
}

TEST(backup_series, a_replaced_key_does_not_open_the_new_one)
{
	struct backup_text old;

	set_up();
	old = backup_series_name(&recorder.current.head);
	set_key("a", "before");
	sample_at(101);
	set_key("b", "new settings");
	CHECK_OK(file_write(join_path(config.pki, RECOVERY_KEY_FILE), BYTES_STR("new"), 0600));
	inputs.settings_revision = store_revision(store);
	settings.key.bytes[0]++;
	record_at(102);
	CHECK(has_restored(102, "pki/" RECOVERY_KEY_FILE));
	settings.key.bytes[0]--;
	CHECK(strstr(restore_series(old.text, 102), "the backups end") != NULL);
	CHECK_STR(restore_at(101), "a=before 2/3/2;");
	CHECK(access(join_path(restored_dir, "pki/" RECOVERY_KEY_FILE), F_OK) != 0);
}

TEST(backup_series, a_cluster_that_is_made_primary_is_chosen_once_the_others_are_silent)
{
	/* Member 1 is the original, and member 2 its restored copy. The third series has a new lineage. */
	static const struct {
		uint64_t primary;
		int64_t until_ms[3];
		int chosen; /* From 1; 0: a restore is refused. */
	} cases
		[] = {
			{ 2, { 15, 31, 40 }, 3 },
			{ 2, { 15, 35, 31 }, 2 }, /* The new series has not caught up yet. */
			{ 2, { 35, 31, 40 }, 0 },
			{ 1, { 31, 25, 40 }, 3 },
			{ 1, { 31, 35, 40 }, 0 },
		};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct backup_series *s;
		scoped_err struct err *e = NULL;
		struct catalog c = { 0 };

		for (uint32_t k = 0; k < 3; k++) {
			const struct backup_file file = { .member =
								  k < 2 ? k + 1 : cases[i].primary,
							  .start_ms = 10 * (int64_t)(k + 1),
							  .lineage = backup_lineage_make(k, k == 1),
							  .until_ms = cases[i].until_ms[k],
							  .revision = cases[i].until_ms[k] };

			CHECK_OK(catalog_add(&c, backup_file_name(&file).text, 1));
		}
		catalog_group(&c);
		e = catalog_choose(&c, "", BACKUP_LATEST, 100, &s);
		CHECK_INT(e == NULL ? s - c.series + 1 : 0, cases[i].chosen);
		catalog_deinit(&c);
	}
}

TEST(backup_uploads, changes_go_on_while_a_series_is_copied)
{
	static const struct {
		struct upload_view view;
		struct upload_plan plan;
	} cases[] = {
		{ { UPLOAD_STAGE_NOTHING }, { .series = true } },
		{ { UPLOAD_STAGE_NOTHING, .has_previous = true }, { true, .series = true } },
		{ { UPLOAD_STAGE_NOTHING, .is_outdated = true }, { true } },
		{ { UPLOAD_STAGE_SERIES, .has_previous = true }, { true } },
		{ { UPLOAD_STAGE_SERIES }, { true, .backlog = true } },
		{ { UPLOAD_STAGE_SERIES, .has_former = true }, { true, .backlog = true } },
		{ { UPLOAD_STAGE_COMPLETE }, { true } },
		{ { UPLOAD_STAGE_COMPLETE, .has_former = true }, { true, .leave = true } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct upload_plan plan = upload_step(cases[i].view);

		CHECK_INT(plan.changes, cases[i].plan.changes);
		CHECK_INT(plan.series, cases[i].plan.series);
		CHECK_INT(plan.backlog, cases[i].plan.backlog);
		CHECK_INT(plan.leave, cases[i].plan.leave);
	}
}
