/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The write-ahead log: reading back, and all kinds of damage at the end of a file.
 */
#include "store/wal/wal.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "store/wal/wal_meta.h"
#include "store/wal/wal_private.h"
#include "tests/lib/test.h"

#define SEGMENT (128u * 1024)
#define RAFT_ID 0x1234

struct rig {
	struct world *world;
	struct loop *loop;
	struct disk *disk;
	struct wal *wal;
	uint64_t written;
	struct err *failed;
	uint32_t segment_bytes; /* 0 = SEGMENT. */
	uint64_t applied;
	bool clean;
	uint64_t clean_segment;
	uint32_t clean_offset;
};

static void on_written(void *data, uint64_t index)
{
	struct rig *r = data;

	r->written = index;
}

static void on_fatal(void *data, struct err *e)
{
	struct rig *r = data;

	CHECK(r->failed == NULL);
	r->failed = e;
}

static struct err *rig_try_open(struct rig *r)
{
	struct wal_config config = {
		.raft_id = RAFT_ID,
		.segment_bytes = r->segment_bytes != 0 ? r->segment_bytes : SEGMENT,
		.cache_bytes = 4096,
		.on_written = on_written,
		.on_fatal = on_fatal,
		.data = r,
		.applied = r->applied,
		.clean = r->clean,
		.clean_segment = r->clean_segment,
		.clean_offset = r->clean_offset,
	};

	r->world = world_new(test_seed());
	r->loop = world_loop_new(r->world, "store");
	CHECK_OK(disk_posix_open(test_dir(), &r->disk));
	config.loop = r->loop;
	config.disk = r->disk;
	return wal_open(&config, &r->wal);
}

static void rig_open(struct rig *r)
{
	CHECK_OK(rig_try_open(r));
}

static void rig_run(struct rig *r)
{
	wal_flush(r->wal);
	while (!wal_idle(r->wal))
		CHECK(world_step(r->world));
	CHECK(r->failed == NULL);
}

static void rig_free(struct rig *r)
{
	r->disk->ops->free(r->disk);
	world_free(r->world);
}

static void rig_close(struct rig *r)
{
	wal_stop(r->wal);
	rig_run(r);
	wal_close(r->wal, &r->clean_segment, &r->clean_offset);
	rig_free(r);
}

static void append(struct rig *r, uint64_t index, uint64_t term, size_t len)
{
	struct blob *data = blob_new_uninit(len);
	struct log_entry entry = { .term = term, .kind = WAL_COMMAND, .data = data };

	for (size_t i = 0; i < len; i++)
		data->data[i] = (uint8_t)(index * 7 + term + i);
	wal_append(r->wal, index, &entry, 1);
	blob_unref(data);
}

static void check_entry(struct rig *r, uint64_t index, uint64_t term, size_t len)
{
	struct log_entry entry;

	CHECK_INT(wal_term(r->wal, index), term);
	CHECK_OK(wal_get(r->wal, index, &entry));
	CHECK_INT(entry.term, term);
	CHECK_INT(entry.data != NULL ? entry.data->len : 0, len);
	for (size_t i = 0; i < len; i++)
		CHECK_INT(entry.data->data[i], (uint8_t)(index * 7 + term + i));
	blob_unref(entry.data);
}

TEST(wal, entries_are_read_after_a_restart)
{
	struct rig r = { 0 };

	rig_open(&r);
	CHECK(wal_is_new(r.wal));
	CHECK_INT(wal_last(r.wal), 0);
	CHECK_INT(wal_first(r.wal), 1);
	for (uint64_t i = 1; i <= 300; i++)
		append(&r, i, 1 + i / 100, i % 97 == 0 ? 0 : i * 3);
	CHECK_INT(r.written, 0);
	rig_run(&r);
	CHECK_INT(r.written, 300);
	wal_release(r.wal, 300);
	CHECK(r.wal->cached_bytes <= 4096);
	for (uint64_t i = 1; i <= 300; i++)
		check_entry(&r, i, 1 + i / 100, i % 97 == 0 ? 0 : i * 3);
	rig_close(&r);
	r.clean = true;
	rig_open(&r);
	CHECK_INT(wal_first(r.wal), 1);
	CHECK_INT(wal_last(r.wal), 300);
	CHECK_INT(wal_written(r.wal), 300);
	for (uint64_t i = 1; i <= 300; i++)
		check_entry(&r, i, 1 + i / 100, i % 97 == 0 ? 0 : i * 3);
	rig_close(&r);
}

TEST(wal, entries_that_are_larger_than_the_buffer_are_written_whole)
{
	static const size_t sizes[] = { 5, 131072, 131073, 7, 262144, 2097152, 131000, 2000003, 1 };
	struct rig r = { .segment_bytes = 4u * 1024 * 1024 };

	rig_open(&r);
	for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
		append(&r, i + 1, 1, sizes[i]);
		if (i % 3 == 2)
			rig_run(&r);
	}
	rig_close(&r);
	rig_open(&r);
	for (size_t i = 0; i < ARRAY_SIZE(sizes); i++)
		check_entry(&r, i + 1, 1, sizes[i]);
	rig_close(&r);
}

TEST(wal, a_newer_entry_replaces_the_old_one_and_all_later_ones)
{
	struct rig r = { 0 };

	rig_open(&r);
	for (uint64_t i = 1; i <= 10; i++)
		append(&r, i, 1, 50);
	wal_flush(r.wal);
	append(&r, 11, 1, 50); /* Appended while the first ten are being written. */
	append(&r, 7, 3, 20);
	CHECK_INT(wal_last(r.wal), 7);
	rig_run(&r);
	CHECK_INT(r.written, 7);
	check_entry(&r, 6, 1, 50);
	check_entry(&r, 7, 3, 20);
	rig_close(&r);
	rig_open(&r);
	CHECK_INT(wal_last(r.wal), 7);
	check_entry(&r, 7, 3, 20);
	rig_close(&r);
}

TEST(wal, a_pending_write_does_not_acknowledge_replaced_entries)
{
	struct rig r = { 0 };

	rig_open(&r);
	for (uint64_t i = 1; i <= 10; i++)
		append(&r, i, 1, 50);
	wal_flush(r.wal);
	append(&r, 5, 2, 10);
	while (r.written == 0)
		CHECK(world_step(r.world));
	CHECK_INT(r.written, 4);
	rig_run(&r);
	CHECK_INT(r.written, 5);
	rig_close(&r);
}

TEST(wal, segments_roll_and_are_recycled)
{
	struct rig r = { 0 };
	scoped_arena arena = { 0 };
	const char **names;
	size_t count;
	size_t segments = 0;

	rig_open(&r);
	for (uint64_t i = 1; i <= 400; i++) {
		append(&r, i, 1, 3000);
		rig_run(&r);
		if (i > 50)
			wal_remove_prefix(r.wal, i - 50);
	}
	rig_run(&r);
	CHECK_INT(wal_first(r.wal), 350);
	CHECK_OK(r.disk->ops->list(r.disk, &arena, &names, &count));
	for (size_t i = 0; i < count; i++)
		segments += strncmp(names[i], "wal-", 4) == 0;
	CHECK(segments >= 2 && segments <= 4);
	check_entry(&r, 350, 1, 3000);
	check_entry(&r, 400, 1, 3000);
	rig_close(&r);
	rig_open(&r);
	CHECK(wal_first(r.wal) <= 350); /* Only whole segments are removed. */
	CHECK_INT(wal_last(r.wal), 400);
	check_entry(&r, 400, 1, 3000);
	rig_close(&r);
}

TEST(wal, after_a_reset_the_log_continues_after_the_snapshot)
{
	struct rig r = { 0 };

	rig_open(&r);
	for (uint64_t i = 1; i <= 10; i++)
		append(&r, i, 1, 50);
	wal_flush(r.wal);
	wal_reset(r.wal, 1000);
	CHECK_INT(wal_last(r.wal), 1000);
	CHECK_INT(wal_first(r.wal), 1001);
	append(&r, 1001, 5, 8);
	rig_run(&r);
	CHECK_INT(r.written, 1001);
	rig_close(&r);
	rig_open(&r);
	CHECK_INT(wal_first(r.wal), 1001);
	CHECK_INT(wal_last(r.wal), 1001);
	check_entry(&r, 1001, 5, 8);
	wal_reset(r.wal, 2000);
	rig_close(&r);
	rig_open(&r);
	CHECK_INT(wal_last(r.wal), 2000);
	CHECK_INT(wal_term(r.wal, 2000), 0);
	rig_close(&r);
}

/* Three writes in the only segment: entries 1-4, 5-8, 9-12, each 100 bytes. Returns the offset of
 * each record. */
static void three_writes(struct rig *r, uint32_t offsets[13])
{
	rig_open(r);
	for (uint64_t i = 1; i <= 12; i++) {
		append(r, i, 1, 100);
		offsets[i] = wal_slot(r->wal, i)->offset;
		if (i % 4 == 0)
			rig_run(r);
	}
	rig_close(r);
}

static void damage(const char *name, uint64_t offset, size_t len)
{
	char path[256];
	char junk[256];
	int fd;

	memset(junk, 0x5a, sizeof(junk));
	snprintf(path, sizeof(path), "%s/%s", test_dir(), name);
	fd = open(path, O_WRONLY);
	CHECK(fd >= 0);
	CHECK_INT(pwrite(fd, junk, len, (off_t)offset), len);
	close(fd);
}

static size_t count_junk(const char *name, uint64_t offset, size_t len)
{
	scoped_buf bytes = { 0 };
	char path[256];
	size_t n = 0;
	int fd;

	snprintf(path, sizeof(path), "%s/%s", test_dir(), name);
	fd = open(path, O_RDONLY);
	CHECK(fd >= 0);
	CHECK_INT(pread(fd, buf_reserve(&bytes, len), len, (off_t)offset), len);
	close(fd);
	for (size_t i = 0; i < len; i++)
		n += bytes.data[i] == 0x5a;
	return n;
}

/* Else the kernel would have to read the rest of the block from the disk first. */
TEST(wal, a_write_fills_the_block_that_it_begins)
{
	const char *name = "wal-0000000000000001.log";
	struct rig r = { 0 };

	rig_open(&r);
	append(&r, 1, 1, 100);
	rig_run(&r);
	/* The ends of the first two blocks, and the start of the third. */
	damage(name, 4000, 96);
	damage(name, 8000, 200);
	append(&r, 2, 1, 100);
	rig_run(&r);
	CHECK_INT(count_junk(name, 4000, 96), 96);
	append(&r, 3, 1, 4000);
	rig_run(&r);
	CHECK_INT(count_junk(name, 8000, 200), 8);
	append(&r, 4, 1, 100);
	rig_close(&r);
	rig_open(&r);
	CHECK_INT(wal_last(r.wal), 4);
	check_entry(&r, 3, 1, 4000);
	check_entry(&r, 4, 1, 100);
	rig_close(&r);
}

TEST(wal, a_bad_record_is_the_torn_end_or_damage)
{
	static const struct {
		const char *name;
		int bad;      /* The entry whose record is damaged, */
		int also_bad; /* and another one. */
		int last;     /* Last remaining entry; -1: refuses to start. */
	} cases[] = {
		{ "last record of the last write", 12, 0, 11 },
		{ "first record of the last write, the others are good", 9, 0, 8 },
		{ "in the middle of the last write", 10, 0, 9 },
		{ "last record of a write before the last", 8, 0, -1 },
		{ "first record of a write before the last", 5, 0, -1 },
		{ "first write", 1, 0, -1 },
		{ "before the last write, whose first record is bad too", 8, 9, -1 },
		{ "two of the last write", 9, 11, 8 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct rig r = { 0 };
		uint32_t offsets[13];
		char command[256];

		snprintf(command, sizeof(command), "rm -f %s/*", test_dir());
		CHECK_INT(system(command), 0);
		three_writes(&r, offsets);
		damage("wal-0000000000000001.log", offsets[cases[i].bad] + 60, 8);
		if (cases[i].also_bad != 0)
			damage("wal-0000000000000001.log", offsets[cases[i].also_bad] + 60, 8);
		if (cases[i].last < 0) {
			CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
			rig_free(&r);
			continue;
		}
		rig_open(&r);
		CHECK_INT(wal_last(r.wal), cases[i].last);
		/* The log continues there, and the rest of the torn write does not reappear. */
		append(&r, (uint64_t)cases[i].last + 1, 2, 100);
		rig_close(&r);
		rig_open(&r);
		CHECK_INT(wal_last(r.wal), cases[i].last + 1);
		check_entry(&r, (uint64_t)cases[i].last + 1, 2, 100);
		rig_close(&r);
	}
}

TEST(wal, damage_is_ignored_only_if_the_state_has_an_entry_after_it)
{
	struct rig r = { 0 };
	uint32_t offsets[13];

	three_writes(&r, offsets);
	damage("wal-0000000000000001.log", offsets[6] + 60, 8);
	for (r.applied = 0; r.applied < 9; r.applied++) {
		CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
		rig_free(&r);
	}
	rig_open(&r);
	CHECK(wal_first(r.wal) == 9 && wal_last(r.wal) == 12 && !wal_end_is_doubtful(r.wal));
	rig_close(&r);
}

TEST(wal, only_the_end_of_the_last_write_shows_that_the_log_is_complete)
{
	scoped_free char *path = mem_printf("%s/wal-0000000000000001.log", test_dir());
	const uint32_t salt = wal_salt(1, RAFT_ID);
	uint8_t bytes[WAL_RECORD_HEADER];
	uint32_t offsets[13], at;
	struct wal_record end;
	struct rig r = { 0 };
	scoped_fd fd = -1;

	three_writes(&r, offsets);
	at = offsets[12] + (uint32_t)wal_record_bytes(100);
	fd = open(path, O_RDWR | O_CLOEXEC);
	CHECK_INT(pread(fd, bytes, sizeof(bytes), at), sizeof(bytes));
	CHECK(wal_record_decode(bytes, sizeof(bytes), salt, &end) == WAL_GOOD &&
	      end.kind == WAL_END);
	end.batch++;
	end.start = at;
	wal_record_encode(bytes, salt, &end, "");
	CHECK_INT(pwrite(fd, bytes, sizeof(bytes), at), sizeof(bytes));
	rig_open(&r);
	CHECK(wal_last(r.wal) == 12 && wal_end_is_doubtful(r.wal));
	rig_close(&r);
}

TEST(wal, an_intact_record_of_another_write_does_not_continue_the_log)
{
	static const struct {
		int entry; /* Whose record is changed; 0: the segment's header. */
		int index, term, batch, start; /* Added to its fields. */
		uint8_t kind;                  /* 0: unchanged. */
		int last;                      /* Last remaining entry; -1: refuses to start. */
	} cases[] = {
		{ 10, .last = 12 },
		{ 10, .start = -8, .last = 9 },
		{ 10, .kind = WAL_HEADER, .last = 9 },
		{ 9, .batch = -2, .last = 8 },
		{ 9, .start = -8, .last = 8 },
		{ 0, .index = 1, .last = -1 },
		{ 0, .term = 1, .last = -1 },
		{ 0, .kind = WAL_BARRIER, .last = -1 },
	};
	scoped_free char *path = mem_printf("%s/wal-0000000000000001.log", test_dir());
	const uint32_t salt = wal_salt(1, RAFT_ID);

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint32_t offsets[13] = { 0 };
		struct wal_record record;
		struct rig r = { 0 };
		scoped_fd fd = -1;
		uint8_t bytes[256];

		unlink(path);
		three_writes(&r, offsets);
		fd = open(path, O_RDWR | O_CLOEXEC);
		CHECK_INT(pread(fd, bytes, sizeof(bytes), offsets[cases[i].entry]), sizeof(bytes));
		CHECK_INT(wal_record_decode(bytes, sizeof(bytes), salt, &record), WAL_GOOD);
		record.index += cases[i].index;
		record.term += cases[i].term;
		record.batch += cases[i].batch;
		record.start += cases[i].start;
		record.kind = cases[i].kind ?: record.kind;
		wal_record_encode_header(bytes, salt, &record, bytes + WAL_RECORD_HEADER);
		CHECK_INT(pwrite(fd, bytes, sizeof(bytes), offsets[cases[i].entry]), sizeof(bytes));
		if (cases[i].last < 0) {
			CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
			rig_free(&r);
			continue;
		}
		rig_open(&r);
		CHECK_INT(wal_last(r.wal), cases[i].last);
		rig_close(&r);
	}
}

TEST(wal, a_lost_end_of_a_segment_is_damage_also_before_an_empty_one)
{
	struct rig r = { 0 };
	uint32_t offsets[13];
	bool found;

	three_writes(&r, offsets);
	CHECK_OK(disk_posix_open(test_dir(), &r.disk));
	CHECK_OK(disk_find_file(r.disk, "wal-0000000000000002.log", true, &found));
	r.disk->ops->free(r.disk);
	CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
	rig_free(&r);
}

TEST(wal, after_an_orderly_close_a_missing_end_is_damage)
{
	struct rig r = { 0 };
	uint32_t offsets[13];

	three_writes(&r, offsets);
	damage("wal-0000000000000001.log", offsets[12] + 60, 8);
	r.clean = true;
	CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
	rig_free(&r);
}

TEST(wal, after_an_orderly_close_a_missing_last_segment_is_damage)
{
	struct rig r = { 0 };
	char path[256];
	uint64_t last;

	rig_open(&r);
	for (uint64_t i = 1; i <= 150; i++)
		append(&r, i, 1, 3000);
	rig_run(&r);
	last = wal_slot(r.wal, 150)->segment;
	CHECK(last > 1);
	rig_close(&r);
	snprintf(path, sizeof(path), "%s/wal-%016llx.log", test_dir(), (unsigned long long)last);
	CHECK_INT(unlink(path), 0);
	r.clean = true;
	CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
	rig_free(&r);
}

TEST(wal, damage_in_a_segment_before_the_last_is_never_a_torn_end)
{
	struct rig r = { 0 };
	uint32_t offset;

	rig_open(&r);
	for (uint64_t i = 1; i <= 100; i++)
		append(&r, i, 1, 3000);
	rig_run(&r);
	offset = wal_slot(r.wal, 40)->offset;
	CHECK_INT(wal_slot(r.wal, 40)->segment, 1);
	CHECK(wal_slot(r.wal, 100)->segment >= 2);
	rig_close(&r);
	damage("wal-0000000000000001.log", offset + 60, 8);
	CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
	rig_free(&r);
}

TEST(wal, a_missing_segment_is_damage)
{
	struct rig r = { 0 };
	char path[256];

	rig_open(&r);
	for (uint64_t i = 1; i <= 150; i++)
		append(&r, i, 1, 3000);
	rig_run(&r);
	rig_close(&r);
	snprintf(path, sizeof(path), "%s/wal-0000000000000002.log", test_dir());
	CHECK_INT(unlink(path), 0);
	CHECK_ERR(rig_try_open(&r), ERR_CORRUPT);
	rig_free(&r);
}

TEST(wal, a_new_segment_whose_first_write_was_lost_is_reused)
{
	struct rig r = { 0 };
	uint64_t last;

	rig_open(&r);
	for (last = 1; wal_slot(r.wal, last - 1) == NULL || wal_slot(r.wal, last - 1)->segment < 2;
	     last++) {
		append(&r, last, 1, 3000);
		rig_run(&r);
	}
	last--; /* The only entry of segment 2. */
	rig_close(&r);
	damage("wal-0000000000000002.log", 0, 40);
	damage("wal-0000000000000002.log", 60, 40);
	rig_open(&r);
	CHECK_INT(wal_last(r.wal), last - 1);
	append(&r, last, 2, 10);
	rig_close(&r);
	rig_open(&r);
	CHECK_INT(wal_last(r.wal), last);
	check_entry(&r, last, 2, 10);
	rig_close(&r);
}

TEST(wal, fits_is_false_when_no_prepared_segment_is_left)
{
	struct rig r = { 0 };

	rig_open(&r);
	append(&r, 1, 1, 10);
	rig_run(&r);
	CHECK_INT(r.wal->spare_count, 2);
	CHECK(wal_fits(r.wal, SEGMENT / 2, 1));
	r.wal->fill_held = true; /* The disk is full: no further spare is created. */
	for (uint64_t i = 2; wal_fits(r.wal, 3000, 1); i++) {
		CHECK(i < 200);
		append(&r, i, 1, 3000);
		rig_run(&r);
	}
	CHECK_INT(r.wal->spare_count, 0);
	CHECK(wal_fits(r.wal, 0, 1)); /* A no-op always fits. */
	wal_space_check(r.wal);
	rig_run(&r);
	CHECK(wal_fits(r.wal, 3000, 1));
	rig_close(&r);
}

TEST(wal_meta, the_newest_valid_slot_is_used)
{
	struct disk *disk;
	struct wal_meta m;

	CHECK_OK(disk_posix_open(test_dir(), &disk));
	CHECK_OK(wal_meta_open(disk, "c1", 77, &m));
	CHECK_INT(m.raft_id, 77);
	CHECK_INT(m.formed, WAL_NEW);
	m.term = 5;
	m.voted_for = 77;
	CHECK_OK(wal_meta_write(&m));
	m.term = 6;
	m.voted_for = 0;
	m.formed = WAL_FORMED;
	CHECK_OK(wal_meta_write(&m));
	wal_meta_close(&m);
	CHECK_OK(wal_meta_open(disk, "c1", 78, &m));
	CHECK_INT(m.raft_id, 77);
	CHECK_INT(m.term, 6);
	CHECK_INT(m.formed, WAL_FORMED);
	CHECK_INT(m.sequence, 3);
	wal_meta_close(&m);
	damage("meta", 4096 + 100, 8); /* The torn write of sequence 3. */
	damage("meta", 3 * 4096 + 100, 8);
	CHECK_OK(wal_meta_open(disk, "c1", 78, &m));
	CHECK_INT(m.term, 5);
	CHECK_INT(m.voted_for, 77);
	wal_meta_close(&m);
	CHECK_ERR(wal_meta_open(disk, "c2", 78, &m), ERR_CONFLICT);
	damage("meta", 100, 8);
	damage("meta", 2 * 4096 + 100, 8);
	CHECK_ERR(wal_meta_open(disk, "c1", 78, &m), ERR_CORRUPT);
	disk->ops->free(disk);
}

TEST(wal_meta, a_log_or_state_without_metadata_is_refused)
{
	static const char *const names[] = { "wal-0000000000000001.log", "state.db" };
	struct disk *disk;
	struct disk_file *f;
	struct wal_meta m;

	CHECK_OK(disk_posix_open(test_dir(), &disk));
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		CHECK_OK(disk->ops->open(disk, names[i], true, &f));
		f->ops->close(f);
		CHECK_ERR(wal_meta_open(disk, "c1", 77, &m), ERR_CORRUPT);
		CHECK_ERR(wal_meta_open(disk, "c1", 77, &m), ERR_CORRUPT);
		CHECK_OK(disk->ops->unlink(disk, names[i]));
	}
	CHECK_OK(wal_meta_open(disk, "c1", 77, &m));
	wal_meta_close(&m);
	disk->ops->free(disk);
}

TEST(disk_posix, a_second_process_cannot_open_the_directory)
{
	struct disk *disk;
	struct disk *second;

	CHECK_OK(disk_posix_open(test_dir(), &disk));
	CHECK_ERR(disk_posix_open(test_dir(), &second), ERR_CONFLICT);
	disk->ops->free(disk);
	CHECK_OK(disk_posix_open(test_dir(), &second));
	second->ops->free(second);
}
