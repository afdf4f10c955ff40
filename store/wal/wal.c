/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the write-ahead log on the loop's side.
 *
 * The log on disk is append-only. An entry with an index that already exists replaces that entry
 * and all later ones (Raft paper, figure 2, AppendEntries 3: "delete the existing entry and all
 * that follow it"); reading the file in order gives the same result. So truncation needs no I/O of
 * its own and cannot be torn. A snapshot leaves a RESET record.
 *
 * The position of a record on disk is determined here when it is appended, because segments are
 * created ahead:
 *
 *   spare-7, spare-8  --roll-->  wal-...12 (written to)  --log compacted-->  spare-9 or deleted
 *
 * There are two spares. When a full disk prevents further ones, the log continues in them while
 * deletes and compaction free space (wal_short, wal_fits).
 */
#include "store/wal/wal.h"

#include <stdio.h>

#include "base/array.h"
#include "base/limits.h"
#include "store/wal/wal_private.h"

#define SEGMENT_MAX   (16u * 1024 * 1024)
#define SEGMENT_MIN   (4u * 1024 * 1024)
#define SEGMENT_LEAST (64u * 1024)
/* Everyone waits for it, and it needs little time. */
#define WRITER_NICE (-10)
#define CACHE_BYTES (8u * 1024 * 1024)
/* Reserved in the last segment for entries that cannot be refused: the no-op of a new leader and
 * configurations. */
#define MARGIN     4096u
#define SEAL_BYTES ((uint32_t)WAL_RECORD_HEADER)

void wal_segment_name(char name[32], uint64_t number)
{
	snprintf(name, 32, "wal-%016llx.log", (unsigned long long)number);
}

struct wal_segment *wal_segment_add(struct wal *w, uint64_t number, struct disk_file *file)
{
	struct wal_segment *s = NEW(struct wal_segment);

	s->number = number;
	s->salt = wal_salt(number, w->config.raft_id);
	s->file = file;
	if (w->segment_count == 0)
		w->segment_base = number;
	ASSERT(number == w->segment_base + w->segment_count);
	ARRAY_GROW(w->segments, w->segment_count, w->segment_cap);
	w->segments[w->segment_count++] = s;
	return s;
}

void wal_fail(struct wal *w, struct err *e)
{
	if (w->failed) {
		err_free(e);
		return;
	}
	w->failed = true;
	w->config.on_fatal(w->config.data, e);
}

/* ---- opening and closing ---- */

static uint32_t pick_segment_bytes(const struct wal *w, int64_t total)
{
	uint32_t size = SEGMENT_MAX;

	if (w->config.segment_bytes != 0)
		return max(w->config.segment_bytes, SEGMENT_LEAST);
	while (size > SEGMENT_MIN && (int64_t)size * 64 > total)
		size /= 2;
	return size;
}

static struct err *open_files(struct wal *w)
{
	int64_t total;
	int64_t available;

	TRY(w->disk->ops->space(w->disk, &available, &total));
	w->segment_bytes = pick_segment_bytes(w, total);
	TRY(wal_scan(w));
	w->was_cut = w->segment_count == 0 || w->limit < (w->config.segment_bytes ?: SEGMENT_MIN);
	if (w->spare_count == 0 && w->segment_count == 0) {
		struct wal_spare spare;

		TRY(wal_spare_make(w, &spare));
		w->spares_coming++;
		wal_spare_add(w, &spare);
	}
	return NULL;
}

struct err *wal_open(const struct wal_config *config, struct wal **ret)
{
	struct wal *w = NEW(struct wal);
	struct err *e;

	w->config = *config;
	w->disk = config->disk;
	if (w->config.cache_bytes == 0)
		w->config.cache_bytes = CACHE_BYTES;
	w->worker = worker_new_nice(config->loop, "wal", WRITER_NICE);
	e = open_files(w);
	if (e != NULL) {
		wal_kill(w);
		return e;
	}
	w->written = wal_last(w);
	*ret = w;
	return NULL;
}

static void close_files(struct wal *w)
{
	for (size_t i = 0; i < w->segment_count; i++) {
		if (w->segments[i]->file != NULL)
			w->segments[i]->file->ops->close(w->segments[i]->file);
		free(w->segments[i]);
	}
	for (size_t i = 0; i < w->spare_count; i++)
		w->spares[i].file->ops->close(w->spares[i].file);
	if (w->fill_spare.file != NULL)
		w->fill_spare.file->ops->close(w->fill_spare.file);
}

static void free_all(struct wal *w)
{
	worker_free(w->worker);
	close_files(w);
	wal_batch_deinit(&w->collecting);
	wal_batch_deinit(&w->writing);
	wal_index_deinit(w);
	buf_deinit(&w->buffer);
	err_free(w->write_error);
	err_free(w->fill_error);
	err_free(w->scrub.error);
	free(w->segments);
	free(w);
}

void wal_stop(struct wal *w)
{
	w->stopping = true;
}

void wal_close(struct wal *w, uint64_t *ret_segment, uint32_t *ret_offset)
{
	ASSERT(wal_idle(w) || w->failed);
	*ret_segment = w->segment_count > 0 ? w->segment_base + w->segment_count - 1 : 0;
	*ret_offset = w->offset;
	free_all(w);
}

void wal_kill(struct wal *w)
{
	free_all(w);
}

uint64_t wal_stalled_ms(const struct wal *w)
{
	return w->busy ? loop_now_ms(w->config.loop) - w->busy_from_ms : 0;
}

bool wal_idle(const struct wal *w)
{
	return !w->busy && !w->filling && w->scrub.segment == NULL && w->collecting.count == 0;
}

uint64_t wal_written(const struct wal *w)
{
	return w->written;
}

bool wal_end_is_doubtful(const struct wal *w)
{
	return !w->has_end && !w->config.clean;
}

bool wal_end_is_lost(const struct wal *w)
{
	return w->was_cut;
}

void wal_commit(struct wal *w, uint64_t index)
{
	w->committed = max(w->committed, min(index, wal_last(w)));
}

uint64_t wal_committed(const struct wal *w)
{
	return w->committed;
}

/* ---- appending ---- */

static struct wal_segment *current_segment(const struct wal *w)
{
	return w->segment_count > 0 ? w->segments[w->segment_count - 1] : NULL;
}

static void put_record(struct wal *w, uint8_t kind, uint64_t index, uint64_t term,
		       struct blob *data)
{
	struct wal_op *op = wal_op_add(w);

	op->kind = WAL_OP_RECORD;
	op->record = kind;
	op->segment = current_segment(w);
	op->offset = w->offset;
	op->index = index;
	op->term = term;
	op->data = data != NULL ? blob_ref(data) : NULL;
	w->offset += (uint32_t)wal_record_bytes(data != NULL ? data->len : 0);
}

static void roll_segment(struct wal *w)
{
	uint64_t number =
		w->segment_count > 0 ? w->segment_base + w->segment_count : w->segment_base + 1;
	struct wal_op *op;

	if (w->segment_count > 0 && !w->sealed)
		put_record(w, WAL_SEAL, 0, 0, NULL);
	if (w->spare_count == 0) {
		struct wal_spare spare;
		struct err *e = wal_spare_make(w, &spare);

		if (e != NULL) {
			wal_fail(w, err_wrap(e, "no space for the log"));
			return;
		}
		w->spares_coming++;
		wal_spare_add(w, &spare);
	}
	op = wal_op_add(w);
	op->kind = WAL_OP_RENAME;
	op->index = number;
	op->spare = w->spares[0];
	w->spare_count--;
	memmove(&w->spares[0], &w->spares[1], w->spare_count * sizeof(w->spares[0]));
	wal_segment_add(w, number, op->spare.file);
	w->offset = 0;
	w->limit = w->segment_bytes;
	w->sealed = false;
}

/* Ensures that a record with len bytes of data fits after the current offset. */
static void ensure_space(struct wal *w, size_t len)
{
	size_t bytes = wal_record_bytes(len);

	ASSERT(bytes + 2 * WAL_RECORD_HEADER <= w->segment_bytes);
	if (w->segment_count == 0 || w->sealed || w->offset + bytes + SEAL_BYTES > w->limit)
		roll_segment(w);
	if (w->offset == 0 && !w->failed)
		put_record(w, WAL_HEADER, current_segment(w)->number, w->config.raft_id, NULL);
}

/* Turns segments before the oldest one needed into spares. */
static void recycle_segments(struct wal *w)
{
	uint64_t needed = w->count > 0 ? wal_slot(w, w->first)->segment : w->empty_segment;

	while (w->segment_count > 1 && w->segment_base < needed) {
		struct wal_segment *s = w->segments[0];
		struct wal_op *op = wal_op_add(w);

		op->kind = WAL_OP_UNLINK;
		op->index = s->number;
		op->spare.file = s->file;
		op->segment = s; /* Records queued before this operation still point to it. */
		if (w->spare_count + w->spares_coming < WAL_SPARES && !w->sizes_differ &&
		    s->number >= w->erase_before) {
			op->kind = WAL_OP_RECYCLE;
			op->spare.id = w->spare_next_id++;
			snprintf(op->spare.name, sizeof(op->spare.name), "spare-%u", op->spare.id);
			w->spares_coming++;
		}
		w->segment_count--;
		w->segment_base++;
		memmove(&w->segments[0], &w->segments[1],
			w->segment_count * sizeof(struct wal_segment *));
	}
}

static void truncate_from(struct wal *w, uint64_t index)
{
	wal_slots_truncate(w, max(index, w->first));
	w->written = min(w->written, index - 1);
	w->write_last = min(w->write_last, index - 1);
	if (w->count == 0)
		w->next = index; /* Every entry was replaced. */
}

void wal_append(struct wal *w, uint64_t index, const struct log_entry *entries, size_t n)
{
	if (w->failed)
		return;
	if (w->count > 0 && index <= wal_last(w))
		truncate_from(w, index);
	ASSERT(w->count > 0 || w->next == 0 || index == w->next);
	for (size_t i = 0; i < n; i++) {
		const struct log_entry *entry = &entries[i];
		size_t len = entry->data != NULL ? entry->data->len : 0;
		struct wal_slot slot = {
			.term = entry->term,
			.kind = entry->kind,
			.len = (uint32_t)len,
			.cached = true,
		};

		ASSERT(wal_is_entry(entry->kind));
		ensure_space(w, len);
		if (w->failed)
			return;
		slot.segment = (uint32_t)current_segment(w)->number;
		slot.offset = w->offset;
		slot.data = len > 0 ? blob_ref(entry->data) : NULL;
		put_record(w, entry->kind, index + i, entry->term, slot.data);
		wal_slot_push(w, index + i, &slot);
	}
	w->next = index + n;
	wal_fill_start(w);
}

void wal_reset(struct wal *w, uint64_t index)
{
	if (w->failed)
		return;
	if (w->count > 0)
		wal_slots_truncate(w, w->first);
	ensure_space(w, 0);
	if (w->failed)
		return;
	put_record(w, WAL_RESET, index, 0, NULL);
	w->empty_segment = current_segment(w)->number;
	w->next = index + 1;
	w->written = index;
	w->write_last = 0;
	w->released = max(w->released, index);
	recycle_segments(w);
}

void wal_flush(struct wal *w)
{
	if (w->failed || w->busy || w->collecting.count == 0)
		return;
	wal_write_start(w);
}

/* ---- reading ---- */

static struct err *read_back(struct wal *w, uint64_t index, const struct wal_slot *slot,
			     struct blob **ret)
{
	const struct wal_segment *s = w->segments[slot->segment - w->segment_base];
	uint8_t header[WAL_RECORD_HEADER];
	struct wal_record record;
	struct blob *data = blob_new_uninit(slot->len);
	struct err *e;
	size_t got = 0;

	e = s->file->ops->read(s->file, slot->offset, header, sizeof(header), &got);
	if (e == NULL && got == sizeof(header) && slot->len > 0)
		e = s->file->ops->read(s->file, slot->offset + WAL_RECORD_HEADER, data->data,
				       slot->len, &got);
	if (e == NULL &&
	    (got < (slot->len > 0 ? slot->len : sizeof(header)) ||
	     wal_record_check(header, data->data, slot->len, s->salt, &record) != WAL_GOOD ||
	     record.index != index || record.term != slot->term))
		e = err_new(ERR_CORRUPT, "entry %llu of the log is damaged on disk",
			    (unsigned long long)index);
	if (e != NULL) {
		blob_unref(data);
		return e;
	}
	*ret = data;
	return NULL;
}

struct err *wal_get(struct wal *w, uint64_t index, struct log_entry *ret)
{
	const struct wal_slot *slot = wal_slot(w, index);
	struct log_entry entry;

	ASSERT(slot != NULL);
	entry = (struct log_entry){ .term = slot->term, .kind = slot->kind };
	if (slot->len > 0 && slot->data != NULL)
		entry.data = blob_ref(slot->data);
	else if (slot->len > 0)
		TRY(read_back(w, index, slot, &entry.data));
	*ret = entry;
	return NULL;
}

/* ---- limits ---- */

void wal_release(struct wal *w, uint64_t index)
{
	w->released = max(w->released, index);
	wal_cache_evict(w);
}

void wal_remove_prefix(struct wal *w, uint64_t first)
{
	if (w->failed || w->count == 0 || first <= w->first)
		return;
	ASSERT(first <= wal_last(w) + 1);
	if (first == wal_last(w) + 1) {
		w->empty_segment = current_segment(w)->number;
		w->next = first;
	}
	wal_slots_remove_prefix(w, first);
	recycle_segments(w);
}

bool wal_erase_begin(struct wal *w)
{
	w->erase_before = UINT64_MAX;
	if (!wal_spares_zero(w))
		return false;
	w->erase_before = w->segment_base + w->segment_count;
	w->limit = w->offset; /* The next record begins a segment. */
	return true;
}

static bool deletes_segment(const struct wal_batch *b)
{
	for (size_t i = 0; i < b->count; i++) {
		if (b->ops[i].kind == WAL_OP_UNLINK)
			return true;
	}
	return false;
}

bool wal_erase_end(struct wal *w)
{
	return w->segment_base >= w->erase_before && !deletes_segment(&w->collecting) &&
	       !deletes_segment(&w->writing);
}

uint64_t wal_bytes(const struct wal *w, uint64_t from)
{
	const struct wal_slot *s = wal_slot(w, from);
	uint64_t segments;

	if (s == NULL)
		return 0;
	segments = w->segment_base + w->segment_count - 1 - s->segment;
	return segments * w->segment_bytes + w->offset - s->offset;
}

bool wal_fits(const struct wal *w, size_t bytes, size_t n)
{
	size_t need = bytes + n * (WAL_RECORD_HEADER + 8);

	if (w->segment_count > 0 && !w->sealed && w->offset + need + MARGIN <= w->limit)
		return true;
	/* A record may leave up to its own size unused at the end of a segment: assume half. */
	return need <=
	       w->spare_count * (size_t)(w->segment_bytes / 2) - (w->spare_count > 0 ? MARGIN : 0);
}

bool wal_short(const struct wal *w)
{
	return w->space_short;
}

void wal_space_check(struct wal *w)
{
	w->fill_held = false;
	wal_fill_start(w);
}

uint32_t wal_entry_bytes_max(const struct wal *w)
{
	return (uint32_t)min(LIMIT_LOG_ENTRY_BYTES, (int64_t)(w->segment_bytes / 2 - MARGIN));
}
