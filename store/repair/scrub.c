/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: reads log and database again and again, a slice each second, so that damage is found while
 * the other members still have good copies.
 *
 *   PAUSED -> BETWEEN_SLICES <-> IN_SLICE;  BETWEEN_SLICES -> PAUSED at the end of both
 *
 * Damage ends the process, and the next start repairs it. For damage in the log, the database first
 * gets what is applied (SAVING_STATE): the next start can then do without those entries.
 */
#include "base/metrics.h"
#include "store/state_impl.h"
#include "store/store_private.h"

#define SLICE_BYTES ((uint32_t)256 << 10)
#define PAUSE_MS    15000
#define DEVICE_MS   (UINT64_C(24) * 3600 * 1000)
#define SAVING_MS   5000

METRIC_COUNTER(passes, "tripod_store_scrubs_total", "Complete checks of log and database");

struct err *scrub_open(struct store *s)
{
	s->scrub.device_ms = loop_now_ms(s->loop); /* The start has read everything. */
	s->scrub.until_ms = loop_now_ms(s->loop) + PAUSE_MS;
	return s->disk->ops->open(s->disk, "state.db", false, &s->scrub.database_file);
}

void scrub_free(struct store *s)
{
	if (s->scrub.database_file != NULL)
		s->scrub.database_file->ops->close(s->scrub.database_file);
	err_free(s->scrub.error);
}

static void read_slice(struct database_job *job)
{
	struct store_scrub *scrub = container_of(job, struct store_scrub, job);
	struct disk_file *f = scrub->database_file;

	if (scrub->from_device && f->ops->drop_cache != NULL)
		f->ops->drop_cache(f, (uint64_t)scrub->database.offset, SLICE_BYTES);
	scrub->error = database_scrub(job->database, &scrub->database, SLICE_BYTES);
}

static void fail_store(struct store *s)
{
	struct err *e = s->scrub.error;

	s->scrub.error = NULL;
	store_fail(s, e);
}

static void on_slice_read(struct database_job *job)
{
	struct store *s = container_of(job, struct store, scrub.job);
	struct err *e = s->scrub.error;

	ASSERT(s->scrub.step == SCRUB_IN_SLICE);
	s->scrub.step = SCRUB_BETWEEN_SLICES;
	s->scrub.error = NULL;
	if (e != NULL)
		rebuild_and_fail(s, e);
}

static void begin_pass(struct store *s, uint64_t now)
{
	struct store_scrub *scrub = &s->scrub;

	scrub->step = SCRUB_BETWEEN_SLICES;
	scrub->from_device = now - scrub->device_ms >= DEVICE_MS;
	if (scrub->from_device)
		scrub->device_ms = now;
	scrub->entry = 0;
	scrub->last_entry = wal_written(s->wal);
	scrub->database = (struct database_scrub){ 0 };
}

static void continue_pass(struct store *s, uint64_t now)
{
	struct store_scrub *scrub = &s->scrub;
	const bool log_is_read = scrub->entry > min(scrub->last_entry, wal_written(s->wal));

	ASSERT(scrub->step == SCRUB_BETWEEN_SLICES && scrub->error == NULL);
	if (!log_is_read)
		scrub->entry = wal_scrub(s->wal, scrub->entry, SLICE_BYTES, scrub->from_device);
	if (!scrub->database.is_complete) {
		scrub->step = SCRUB_IN_SLICE;
		database_submit(s->state->database, &scrub->job, s->loop, read_slice,
				on_slice_read);
	} else if (log_is_read) {
		scrub->step = SCRUB_PAUSED;
		scrub->until_ms = now + PAUSE_MS;
		metric_add(&passes, 1);
	}
}

void scrub_tick(struct store *s)
{
	struct store_scrub *scrub = &s->scrub;
	const uint64_t now = loop_now_ms(s->loop);

	if (s->stopping || scrub->step == SCRUB_IN_SLICE)
		return;
	if (scrub->step == SCRUB_SAVING_STATE) {
		if (state_durable_index(s->state) >= scrub->last_entry || now >= scrub->until_ms)
			fail_store(s);
		return;
	}
	scrub->error = wal_scrub_error(s->wal);
	if (scrub->error != NULL) {
		scrub->step = SCRUB_SAVING_STATE;
		scrub->until_ms = now + SAVING_MS;
		scrub->last_entry = s->applied;
		state_make_durable(s->state);
	}
	if (scrub->step == SCRUB_PAUSED && now >= scrub->until_ms) {
		scrub->error = disk_check_name(s->disk, "meta", s->meta.file);
		begin_pass(s, now);
	}
	if (scrub->step != SCRUB_BETWEEN_SLICES)
		return;
	if (scrub->error != NULL)
		fail_store(s);
	else
		continue_pass(s, now);
}
