/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the files of the write-ahead log. Random bytes never have a valid checksum, so the
 * input describes records, four bytes each, after four of its own.
 *
 * 'd': a correct log, in which the next two bytes select a byte and the third changes it. Damage
 * before the last write is reported; otherwise the entries before the damage are there.
 * 'm': the file "meta" after two writes; each four bytes change one of its bytes, and may correct the
 * checksum. It is refused, or has the content of one write; with a forged slot, sizes that fit.
 * 't': the rest is the file "terms", without its Raft id and checksum. It keeps its content when it is
 * written again, and can be continued.
 * Else: records in any order. The log is refused as corrupt, or all its entries can be read, and
 * are the same when it is opened again.
 */
#include <endian.h>

#include "base/crc32c.h"
#include "store/repair/terms.h"
#include "store/wal/wal_meta.h"
#include "store/wal/wal_private.h"
#include "tests/fuzz/fuzz.h"
#include "tests/sim/fs.h"

#define RAFT_ID     7
#define RECORDS_MAX 200

struct segment {
	struct buf bytes;
	struct wal_record last;
};

/* The bytes of an entry repeat its term. */
static void add_record(struct segment *s, struct wal_record r)
{
	uint8_t data[UINT8_MAX];

	memset(data, (int)r.term, r.len);
	wal_record_encode(buf_reserve(&s->bytes, wal_record_bytes(r.len)), wal_salt(1, RAFT_ID), &r,
			  data);
	s->bytes.len += wal_record_bytes(r.len);
	s->last = r;
}

static struct sim_fs *write_segment(const struct segment *s)
{
	struct sim_fs *fs = sim_fs_new(1, 1 << 30);
	char path[40] = "/w/";
	struct sim_file *f;

	wal_segment_name(path + strlen(path), 1);
	f = sim_file_open(fs, path, true);
	ASSERT(sim_file_write(f, 0, s->bytes.data, s->bytes.len) == NULL);
	ASSERT(sim_file_truncate(f, s->bytes.len + 256) == NULL);
	sim_file_close(f);
	return fs;
}

/* Appends index and term of each entry. Returns false if the log is corrupt. */
static bool read_log(struct sim_fs *fs, struct buf *out)
{
	struct world *world = world_new(1);
	const struct wal_config config = { .disk = sim_disk_new(fs, "/w"),
					   .loop = world_loop_new(world, "wal"),
					   .raft_id = RAFT_ID,
					   .segment_bytes = 64 * 1024 };
	struct wal *w;
	scoped_err struct err *e = wal_open(&config, &w);

	ASSERT(e == NULL || e->code == ERR_CORRUPT);
	for (uint64_t i = e == NULL ? wal_first(w) : 0; e == NULL && i <= wal_last(w); i++) {
		struct log_entry entry;

		ASSERT(wal_get(w, i, &entry) == NULL && wal_is_entry(entry.kind));
		for (size_t at = 0; at < blob_bytes(entry.data).len; at++)
			ASSERT(entry.data->data[at] == (uint8_t)entry.term);
		buf_add(out, (uint64_t[]){ i, entry.term }, 2 * sizeof(uint64_t));
		blob_unref(entry.data);
	}
	world_loop_kill(config.loop);
	if (e == NULL)
		wal_kill(w);
	config.disk->ops->free(config.disk);
	world_free(world);
	return e == NULL;
}

/* p[0] says whether a write begins. */
static struct wal_record next_record(const struct segment *s, const uint8_t *p)
{
	const bool begins = p[0] & 1;

	return (struct wal_record){ .kind = WAL_COMMAND,
				    .len = p[1],
				    .index = s->last.kind == WAL_HEADER ? 1 : s->last.index + 1,
				    .term = p[2],
				    .batch = s->last.batch + begins,
				    .start = begins ? (uint32_t)s->bytes.len : s->last.start };
}

static void check_damage(struct segment *s, const uint8_t *input, size_t count)
{
	const size_t at = (size_t)input[1] << 8 | input[2];
	scoped_buf before = { 0 }, got = { 0 };
	bool is_padding = false;
	struct sim_fs *fs;

	for (size_t i = 1; i <= count; i++) {
		const struct wal_record r = next_record(s, input + 4 * i);
		const size_t end = s->bytes.len + WAL_RECORD_HEADER + r.len;

		add_record(s, r);
		is_padding |= at >= end && at < s->bytes.len;
		if (at >= s->bytes.len)
			buf_add(&before, (uint64_t[]){ r.index, r.term }, 2 * sizeof(uint64_t));
	}
	if (is_padding)
		return;
	if (at < s->bytes.len)
		s->bytes.data[at] ^= max(input[3], (uint8_t)1);
	fs = write_segment(s);
	ASSERT(read_log(fs, &got) == (at >= s->last.start));
	ASSERT(at < s->last.start || bytes_eq(buf_bytes(&got), buf_bytes(&before)));
	sim_fs_free(fs);
}

static void check_any_order(struct segment *s, const uint8_t *input, size_t count)
{
	scoped_buf first = { 0 }, second = { 0 };
	struct sim_fs *fs;
	bool opens;

	for (size_t i = 1; i <= count; i++) {
		const uint8_t *p = input + 4 * i;
		struct wal_record r = next_record(s, p);

		r.kind = (uint8_t)(WAL_COMMAND + (p[0] >> 1 & 7) % WAL_HEADER);
		r.batch -= p[0] >> 4 & 3;
		r.start += 8 * (p[0] >> 6);
		r.index = (uint64_t)max((int64_t)r.index + (int8_t)p[3], (int64_t)1);
		add_record(s, r);
	}
	fs = write_segment(s);
	opens = read_log(fs, &first);
	ASSERT(read_log(fs, &second) == opens);
	ASSERT(bytes_eq(buf_bytes(&first), buf_bytes(&second)));
	sim_fs_free(fs);
}

/* The layout of a slot on disk. */
#define SLOT_BYTES  4096
#define SLOT_CRC    8
#define SLOT_SUMMED 12
#define SLOT_USED   1232

/* p[0] selects the slot, and whether its checksum is corrected, which is returned. */
static bool change_slot(struct sim_file *f, const uint8_t *p)
{
	const uint64_t at = (p[0] & 1) != 0 ? SLOT_BYTES : 0;
	const bool forges = (p[0] & 2) != 0;
	uint8_t slot[SLOT_USED];
	uint32_t crc;

	ASSERT(sim_file_read(f, at, slot, sizeof(slot)) == sizeof(slot));
	slot[((size_t)p[1] << 8 | p[2]) % sizeof(slot)] ^= p[3];
	crc = htole32(crc32c(0, slot + SLOT_SUMMED, sizeof(slot) - SLOT_SUMMED));
	if (forges)
		memcpy(slot + SLOT_CRC, &crc, sizeof(crc));
	ASSERT(sim_file_write(f, at, slot, sizeof(slot)) == NULL);
	return forges;
}

static void check_meta(const uint8_t *input, size_t count)
{
	struct sim_fs *fs = sim_fs_new(1, 1 << 30);
	struct disk *disk = sim_disk_new(fs, "/w");
	bool is_forged = false, is_newest_changed = false;
	scoped_err struct err *e = NULL;
	struct sim_file *f;
	struct wal_meta m;

	ASSERT(wal_meta_open(disk, "c", RAFT_ID, &m) == NULL);
	m.term = m.voted_for = 5;
	ASSERT(wal_meta_write(&m) == NULL && m.sequence == 2); /* In the first slot. */
	wal_meta_close(&m);
	f = sim_file_open(fs, "/w/meta", false);
	for (size_t i = 1; i <= count; i++) {
		is_forged |= change_slot(f, input + 4 * i);
		is_newest_changed |= (input[4 * i] & 1) == 0 && input[4 * i + 3] != 0;
	}
	sim_file_close(f);
	e = wal_meta_open(disk, "c", RAFT_ID + 1, &m);
	if (e == NULL) {
		ASSERT(m.conf_len <= sizeof(m.conf) && m.formed <= WAL_JOINING);
		ASSERT(is_forged || (m.raft_id == RAFT_ID && m.voted_for == m.term));
		ASSERT(is_forged || m.term == 5 || (is_newest_changed && m.term == 0));
		wal_meta_close(&m);
	} else {
		ASSERT(is_forged ? e->code == ERR_CORRUPT || e->code == ERR_CONFLICT
				 : e->code == ERR_CORRUPT && is_newest_changed);
	}
	disk->ops->free(disk);
	sim_fs_free(fs);
}

static void check_terms(struct bytes input)
{
	scoped_buf file = { 0 }, again = { 0 };
	struct terms t = { 0 }, reread = { 0 };

	buf_add(&file, &(uint64_t){ htole64(RAFT_ID) }, sizeof(uint64_t));
	buf_add(&file, input.data, input.len);
	buf_add(&file, &(uint64_t){ htole64(crc32c(0, file.data, file.len)) }, sizeof(uint64_t));
	terms_decode(buf_bytes(&file), RAFT_ID, &t);
	terms_encode(&t, RAFT_ID, &again);
	terms_decode(buf_bytes(&again), RAFT_ID, &reread);
	ASSERT(memcmp(&t, &reread, sizeof(t)) == 0);
	for (uint64_t i = 0; i < 2 * TERM_CHECKED_ENTRIES && terms_last(&t) < UINT64_MAX; i++) {
		if (terms_add(&t, terms_last(&t) + 1, 1 + i / TERM_CHECKED_ENTRIES))
			terms_add_data(&t, input);
		ASSERT(t.count <= TERMS_MAX);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct segment s = { 0 };

	if (size > 0 && data[0] == 't') {
		check_terms(BYTES(data + 1, size - 1));
		return 0;
	}
	if (size < 4 || size / 4 > RECORDS_MAX)
		return 0;
	if (data[0] == 'm') {
		check_meta(data, size / 4 - 1);
		return 0;
	}
	add_record(&s, (struct wal_record){
			       .kind = WAL_HEADER, .index = 1, .term = RAFT_ID, .batch = 1 });
	if (data[0] == 'd')
		check_damage(&s, data, size / 4 - 1);
	else
		check_any_order(&s, data, size / 4 - 1);
	buf_deinit(&s.bytes);
	return 0;
}
