/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads a part of the log back and verifies it. That is a job of the writer's thread, so no
 * segment is recycled meanwhile.
 */
#include "store/wal/wal_private.h"

static struct err *check_records(const struct wal_scrub *scrub)
{
	struct disk_file *f = scrub->segment->file;
	scoped_free uint8_t *bytes = mem_zalloc(scrub->len);
	struct wal_record r;
	size_t got;

	if (scrub->from_device && f->ops->drop_cache != NULL)
		f->ops->drop_cache(f, scrub->offset, scrub->len);
	TRY(f->ops->read(f, scrub->offset, bytes, scrub->len, &got));
	for (size_t at = 0; at < scrub->len; at += wal_record_bytes(r.len)) {
		if (wal_record_decode(bytes + at, scrub->len - at, scrub->segment->salt, &r) !=
		    WAL_GOOD)
			return err_new(ERR_CORRUPT, "log segment %llu is damaged at offset %zu",
				       (unsigned long long)scrub->segment->number,
				       scrub->offset + at);
	}
	return NULL;
}

static void scrub_work(struct loop_job *job)
{
	struct wal *w = container_of(job, struct wal, scrub.job);
	struct wal_scrub *scrub = &w->scrub;
	char name[32];

	wal_segment_name(name, scrub->segment->number);
	scrub->error = disk_check_name(w->disk, name, scrub->segment->file) ?: check_records(scrub);
}

static void scrub_done(struct loop_job *job)
{
	struct wal *w = container_of(job, struct wal, scrub.job);

	w->scrub.segment = NULL;
	if (wal_idle(w) && w->config.on_idle != NULL)
		w->config.on_idle(w->config.data);
}

struct err *wal_scrub_error(struct wal *w)
{
	struct err *e = w->scrub.segment == NULL ? w->scrub.error : NULL;

	if (e != NULL)
		w->scrub.error = NULL;
	return e;
}

uint64_t wal_scrub(struct wal *w, uint64_t from, uint32_t bytes, bool from_device)
{
	uint64_t index = max(from, wal_first(w));
	const struct wal_slot *first, *last;

	if (w->scrub.segment != NULL || w->scrub.error != NULL || index > w->written)
		return index;
	first = last = wal_slot(w, index);
	for (index++; index <= w->written; index++) {
		const struct wal_slot *next = wal_slot(w, index);

		if (next->segment != first->segment ||
		    next->offset + next->len - first->offset > bytes)
			break;
		last = next;
	}
	w->scrub.segment = w->segments[first->segment - w->segment_base];
	w->scrub.offset = first->offset;
	w->scrub.len = last->offset + wal_record_bytes(last->len) - first->offset;
	w->scrub.from_device = from_device;
	worker_submit(w->worker, &w->scrub.job, scrub_work, scrub_done);
	return index;
}
