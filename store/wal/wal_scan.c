/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reading the log at start.
 *
 * Segments are read in order of their numbers, each from its HEADER to its SEAL, the last one up to
 * the end of its records. Each entry gets a slot.
 *
 * At the end of the records of the last segment, two cases must be distinguished. If the last write
 * was torn, the rest was never acknowledged and the log continues here. If the disk damaged
 * something in the middle, acknowledged entries may be missing, and a member that forgets those
 * breaks the log of the whole cluster. A write starts only after the fdatasync of the previous one.
 * So:
 *
 *   the END of the last write                               -> complete
 *   a valid record after the bad one, of a later write      -> damage
 *   a valid record after it, of the same or an older write  -> torn: sectors written out of order
 *   no valid record after it                                -> torn
 *   a bad record in a segment that is not the last          -> damage: the next segment got its name
 *                                                              after this one was synced
 *   an end before the one recorded at an orderly close      -> damage
 *
 * A damaged last write looks like a torn one, so a torn end is in doubt (docs/internals/store/damage.md).
 * After damage the scan continues with the next write. If the state has an entry that follows the
 * damage, the log begins there, and nothing is lost.
 *
 * Records that were read need not be on disk. If a process ended between its last write and the
 * fdatasync, they may be in the page cache only; and after a failed fdatasync the cache may hold
 * them as clean, so that another fdatasync alone would not write them. But the member acknowledges
 * everything it finds in its log. So the last write is repeated and synced. All earlier writes were
 * synced before the next one began.
 *
 * A write has at most WAL_BATCH_BYTES plus one record, which limits the search. Records of an
 * earlier torn write that was partly overwritten have a smaller number than those before them and
 * are ignored.
 */
#include <stdio.h>

#include "base/limits.h"
#include "base/log.h"
#include "store/wal/wal_private.h"

#define LOG_COMPONENT "store"

#define READ_BYTES   (256u * 1024)
#define SEARCH_BYTES (WAL_BATCH_BYTES + 4u * 1024 * 1024)

struct scan {
	struct wal *w;
	struct wal_segment *segment;
	uint64_t size; /* Size of the file. */
	struct buf window;
	uint64_t window_at;
	uint32_t pos;
	uint32_t start; /* Write to which the last valid record belongs. */
	bool has_header;
	bool sealed;
	struct err **damage; /* The first one of all segments. */
};

/* Returns at least `need` bytes at pos if the file has them; *ret_len may be more or less. */
static struct err *read_ahead(struct scan *s, uint64_t pos, size_t need, const uint8_t **ret,
			      size_t *ret_len)
{
	uint64_t end = s->window_at + s->window.len;
	struct disk_file *f = s->segment->file;
	size_t len;

	need = (size_t)min(need, s->size - min(pos, s->size));
	if (pos < s->window_at || pos + need > end) {
		buf_reset(&s->window);
		len = (size_t)min(max(need, READ_BYTES), s->size - pos);
		TRY(f->ops->read(f, pos, buf_reserve(&s->window, len), len, &s->window.len));
		s->window_at = pos;
	}
	*ret = s->window.data + (pos - s->window_at);
	*ret_len = s->window.len - (size_t)(pos - s->window_at);
	return NULL;
}

static struct err *read_record(struct scan *s, uint64_t pos, struct wal_record *ret,
			       enum wal_check *ret_check)
{
	enum wal_check check;
	const uint8_t *p;
	size_t len;

	TRY(read_ahead(s, pos, WAL_RECORD_HEADER, &p, &len));
	check = wal_record_decode(p, len, s->segment->salt, ret);
	if (check == WAL_MORE && pos + wal_record_bytes(ret->len) <= s->size) {
		TRY(read_ahead(s, pos, wal_record_bytes(ret->len), &p, &len));
		check = wal_record_decode(p, len, s->segment->salt, ret);
	}
	*ret_check = check == WAL_GOOD ? WAL_GOOD : WAL_BAD;
	return NULL;
}

static struct err *damage_error(const struct scan *s, const char *what)
{
	return err_new(ERR_CORRUPT,
		       "log segment %llu is damaged at offset %u: %s; entries that this member "
		       "acknowledged may be lost",
		       (unsigned long long)s->segment->number, s->pos, what);
}

/* Whether the record continues those before it, or is left over from an older write. */
static bool in_sequence(const struct scan *s, const struct wal_record *r)
{
	if (!s->has_header)
		return r->kind == WAL_HEADER && r->index == s->segment->number &&
		       r->term == s->w->config.raft_id;
	if (r->kind == WAL_HEADER)
		return false;
	if (r->batch == s->w->batch)
		return r->start == s->start;
	return r->kind != WAL_END && r->batch > s->w->batch && r->start == s->pos;
}

static struct err *take_entry(struct scan *s, const struct wal_record *r)
{
	struct wal *w = s->w;
	struct wal_slot slot = {
		.term = r->term,
		.kind = r->kind,
		.len = r->len,
		.segment = (uint32_t)s->segment->number,
		.offset = s->pos,
	};

	if (w->count > 0 && r->index > wal_last(w) + 1)
		return damage_error(s, "an entry is missing before it");
	if (w->count == 0 && w->next != 0 && r->index != w->next)
		return damage_error(s, "the first entry after a snapshot is missing");
	if (w->count > 0 && r->index <= wal_last(w))
		wal_slots_truncate(w, max(r->index, w->first));
	wal_slot_push(w, r->index, &slot);
	w->next = r->index + 1;
	return NULL;
}

static struct err *take_record(struct scan *s, const struct wal_record *r)
{
	struct wal *w = s->w;

	if (wal_is_entry(r->kind))
		TRY(take_entry(s, r));
	if (r->kind == WAL_RESET) {
		if (w->count > 0)
			wal_slots_truncate(w, w->first);
		w->next = r->index + 1;
		w->empty_segment = s->segment->number;
	}
	s->sealed = r->kind == WAL_SEAL;
	s->has_header = true;
	w->batch = r->batch;
	s->start = r->start;
	s->pos += (uint32_t)wal_record_bytes(r->len);
	return NULL;
}

static struct err *compare_with_close(const struct scan *s)
{
	const struct wal_config *c = &s->w->config;

	if (c->clean && (c->clean_segment > s->segment->number ||
			 (c->clean_segment == s->segment->number && c->clean_offset > s->pos)))
		return damage_error(s, "the log was longer when it was closed");
	return NULL;
}

/* Drops the entries before the damage, since the damaged records may have replaced them. Owns e. */
static void note_damage(struct scan *s, struct err *e)
{
	*s->damage = err_keep_first(*s->damage, e);
	if (s->w->count > 0)
		wal_slots_truncate(s->w, s->w->first);
	s->w->next = 0;
	s->w->empty_segment = 0;
}

/*
 * Called when there is no further entry at s->pos. *ret_resumes: a later write follows, and s->pos is
 * now its beginning.
 */
static struct err *judge_end(struct scan *s, bool *ret_resumes)
{
	uint32_t newest = s->w->batch;
	struct wal_record r;
	enum wal_check check;

	*ret_resumes = false;
	for (uint64_t at = s->pos; at < s->size && at < (uint64_t)s->pos + SEARCH_BYTES; at += 8) {
		TRY(read_record(s, at, &r, &check));
		if (check != WAL_GOOD || r.batch <= s->w->batch)
			continue;
		if (r.start > s->pos)
			note_damage(s, damage_error(s, "a later write follows"));
		if (r.start > s->pos && r.start == at) {
			s->pos = r.start;
			s->has_header = *ret_resumes = true;
			return NULL;
		}
		newest = max(newest, r.batch);
		at += wal_record_bytes(r.len) - 8;
	}
	s->w->batch = newest;
	return NULL;
}

/* Repeats the last write with the bytes that were read, and syncs it. */
static struct err *make_durable(struct scan *s)
{
	struct disk_file *f = s->segment->file;
	const uint64_t end = s->pos + (s->w->has_end ? WAL_RECORD_HEADER : 0);

	for (uint64_t at = s->start; at < end;) {
		const uint8_t *p;
		size_t len;

		TRY(read_ahead(s, at, min(READ_BYTES, end - at), &p, &len));
		len = min(len, end - at);
		if (len == 0)
			return damage_error(s, "a second read returned other data");
		TRY(f->ops->write(f, at, p, len));
		at += len;
	}
	return s->pos > 0 ? f->ops->sync(f) : NULL;
}

/* Takes the records from s->pos on, as long as they follow each other. */
static struct err *take_records(struct scan *s)
{
	s->w->has_end = false;
	s->w->committed = 0;
	while (!s->sealed) {
		struct wal_record r;
		enum wal_check check;

		TRY(read_record(s, s->pos, &r, &check));
		if (check != WAL_GOOD || !in_sequence(s, &r))
			break;
		if (r.kind == WAL_END) {
			s->w->has_end = true;
			wal_commit(s->w, r.index);
			break;
		}
		TRY(take_record(s, &r));
	}
	return NULL;
}

static struct err *read_segment(struct scan *s, bool last)
{
	bool resumes = true;

	TRY(s->segment->file->ops->size(s->segment->file, &s->size));
	s->w->sizes_differ |= s->size != s->w->segment_bytes;
	while (resumes && !s->sealed) {
		TRY(take_records(s));
		if (!s->sealed)
			TRY(judge_end(s, &resumes));
	}
	if (!last && !s->sealed)
		note_damage(s, damage_error(s, "another segment follows"));
	if (!last)
		return NULL;
	TRY(compare_with_close(s));
	return make_durable(s);
}

static struct err *scan_segment(struct wal *w, struct wal_segment *segment, bool last,
				struct err **damage)
{
	struct scan s = { .w = w, .segment = segment, .damage = damage };
	struct err *e = read_segment(&s, last);

	w->offset = s.pos;
	w->limit = (uint32_t)s.size;
	w->sealed = s.sealed;
	buf_deinit(&s.window);
	return e;
}

static struct err *take_spare(struct wal *w, const char *name)
{
	struct wal_spare spare = { 0 };
	struct err *e;
	uint64_t size = 0;
	unsigned id;

	if (sscanf(name, "spare-%u", &id) != 1)
		return NULL;
	w->spare_next_id = max(w->spare_next_id, id + 1);
	snprintf(spare.name, sizeof(spare.name), "%s", name);
	spare.id = id;
	TRY(w->disk->ops->open(w->disk, name, false, &spare.file));
	e = spare.file->ops->size(spare.file, &size);
	if (e == NULL && w->spare_count < WAL_SPARES && size == w->segment_bytes) {
		w->spares[w->spare_count++] = spare;
		return NULL;
	}
	spare.file->ops->close(spare.file);
	return e != NULL ? e : w->disk->ops->unlink(w->disk, name);
}

static struct err *open_segment(struct wal *w, const char *name)
{
	unsigned long long number;
	struct disk_file *file;
	char check[32];

	if (sscanf(name, "wal-%16llx.log", &number) != 1)
		return NULL;
	wal_segment_name(check, number);
	if (strcmp(check, name) != 0)
		return NULL;
	if (w->segment_count > 0 && number != w->segment_base + w->segment_count)
		return err_new(ERR_CORRUPT, "log segment %llu is missing, '%s' follows",
			       (unsigned long long)(w->segment_base + w->segment_count), name);
	TRY(w->disk->ops->open(w->disk, name, false, &file));
	wal_segment_add(w, number, file);
	return NULL;
}

struct err *wal_find_raft_id(struct disk *disk, uint64_t *ret)
{
	scoped_arena arena = { 0 };
	const char **names;
	size_t count;

	*ret = 0;
	TRY(disk->ops->list(disk, &arena, &names, &count));
	for (size_t i = 0; i < count && *ret == 0; i++) {
		uint8_t header[WAL_RECORD_HEADER] = { 0 };
		struct disk_file *file;
		struct err *e;
		size_t len;

		if (strncmp(names[i], "wal-", 4) != 0)
			continue;
		TRY(disk->ops->open(disk, names[i], false, &file));
		e = file->ops->read(file, 0, header, sizeof(header), &len);
		file->ops->close(file);
		TRY(e);
		*ret = wal_record_raft_id(header);
	}
	return NULL;
}

/* Owns `damage`, which may be NULL. */
static struct err *judge_damage(const struct wal *w, struct err *damage)
{
	if (damage == NULL || w->config.applied == 0 || wal_is_new(w))
		return damage;
	/* The caller compares the term of the applied entry, unless a RESET has emptied the log. */
	if (wal_first(w) > w->config.applied + (w->empty_segment != 0 ? 1 : 0))
		return damage;
	log_warn("ignoring a damaged part of the log that the database does not need",
		 LOG_UINT("first_entry", wal_first(w)));
	err_free(damage);
	return NULL;
}

struct err *wal_scan(struct wal *w)
{
	struct err *damage = NULL, *e = NULL;
	scoped_arena arena = { 0 };
	const char **names;
	size_t count;

	TRY(w->disk->ops->list(w->disk, &arena, &names, &count));
	for (size_t i = 0; i < count; i++) {
		TRY(open_segment(w, names[i]));
		TRY(take_spare(w, names[i]));
	}
	if (w->segment_count == 0 && w->config.clean && w->config.clean_segment > 0)
		return err_new(ERR_CORRUPT, "the log's segments are missing");
	for (size_t i = 0; e == NULL && i < w->segment_count; i++)
		e = scan_segment(w, w->segments[i], i + 1 == w->segment_count, &damage);
	w->stored_committed = w->committed;
	return e != NULL ? err_keep_first(e, damage) : judge_damage(w, damage);
}
