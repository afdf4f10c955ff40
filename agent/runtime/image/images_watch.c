/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: follows the directory of archives while the agent runs.
 *
 *   scan (pool) -> files that have settled or disappeared since the last scan -> import
 *
 * An archive is read once after each change, so an invalid one is not tried again and again.
 */
#include "agent/runtime/image/images_impl.h"

#include "base/os/dir_scan.h"
#include "base/limits.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define SCAN_MS   1000
#define SETTLE_MS 250

struct images_watch {
	struct images *images;
	struct loop_timer timer;
	struct loop_job job;
	bool failure_logged;
	/* The job's, while it runs. */
	struct dir_scan scan;
	struct buf settled; /* Names, each with a NUL. */
	bool removed;
	struct err *error;
};

/* The import warns of other files. */
static bool is_any_file(const char *name)
{
	return true;
}

static void scan_directory(struct loop_job *job)
{
	struct images_watch *w = container_of(job, struct images_watch, job);
	struct map changing = { 0 };
	scoped_arena a = { 0 };

	w->removed = false;
	for (size_t i = 0; i < w->scan.count; i++) {
		const struct dir_file *f = &w->scan.files[i];
		char *name = f->settled ? NULL : arena_strdup(&a, f->path);

		if (name != NULL)
			map_set(&changing, BYTES_STR(name), name);
		w->removed |= f->missing;
	}
	w->error = dir_scan_run(&w->scan, w->images->config.archives_dir, 0, LIMIT_IMAGE_ARCHIVES,
				is_any_file);
	if (w->error != NULL) {
		w->removed = w->scan.count > 0;
		dir_scan_deinit(&w->scan);
	}
	for (size_t i = 0; i < w->scan.count; i++) {
		const struct dir_file *f = &w->scan.files[i];

		if (f->settled && f->stamp.error == 0 &&
		    map_get(&changing, BYTES_STR(f->path)) != NULL)
			buf_add(&w->settled, f->path, strlen(f->path) + 1);
	}
	map_deinit(&changing);
}

static void on_scanned(struct loop_job *job)
{
	struct images_watch *w = container_of(job, struct images_watch, job);
	scoped_err struct err *e = w->error;
	bool failed = e != NULL && e->code != ERR_NOT_FOUND;
	struct images *m = w->images;

	if (failed && !w->failure_logged)
		log_warn("cannot follow the directory of image archives", LOG_ERR(e));
	w->failure_logged = failed;
	if (w->removed || w->settled.len > 0)
		images_import_changes(m, buf_bytes(&w->settled));
	buf_reset(&w->settled);
	loop_timer_start(&w->timer, e != NULL || w->scan.settled ? SCAN_MS : SETTLE_MS);
	closing_release(&m->closing);
	images_try_close(m);
}

static void on_scan_due(struct loop_timer *timer)
{
	struct images_watch *w = container_of(timer, struct images_watch, timer);

	if (w->images->closing.has_begun)
		return;
	closing_hold(&w->images->closing);
	loop_job_submit(w->images->config.loop, &w->job, scan_directory, on_scanned);
}

struct images_watch *images_watch_new(struct images *m)
{
	struct images_watch *w = NEW(struct images_watch);

	w->images = m;
	loop_timer_init(&w->timer, m->config.loop, on_scan_due);
	if (m->config.archives_dir != NULL)
		loop_timer_start(&w->timer, 0);
	return w;
}

void images_watch_free(struct images_watch *w)
{
	if (w == NULL)
		return;
	loop_timer_stop(&w->timer);
	dir_scan_deinit(&w->scan);
	buf_deinit(&w->settled);
	free(w);
}
