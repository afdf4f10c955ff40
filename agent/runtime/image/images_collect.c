/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: lists images for the node's status and removes unused ones.
 *
 *   remove files that no image uses (worker)
 *   -> remove the least recently used image from the index, if it is too old or the disk too full
 *   -> save the index -> repeat
 */
#include "agent/runtime/image/images_impl.h"

#define LOG_COMPONENT "image"
#include "agent/runtime/image/collect_step.h"
#include "api/machinery/space/disks.h"
#include "base/array.h"
#include "base/log.h"

#define ORPHAN_S (60 * 60) /* Longer than the maximum back-off of pulls. */

static int by_size(const void *a, const void *b)
{
	const struct image *const *x = a, *const *y = b;

	return (*x)->size < (*y)->size ? 1 : (*x)->size > (*y)->size ? -1 : 0;
}

size_t images_list(struct pod_images *base, struct image_view *ret, size_t max)
{
	struct images *m = images_of(base);
	size_t count = min(max, m->index.count);

	if (m->index.count > 1)
		qsort(m->index.items, m->index.count, sizeof(struct image *), by_size);
	for (size_t i = 0; i < count; i++) {
		struct image *image = m->index.items[i];

		/* NULL-terminated. */
		ARRAY_RESIZE(image->names, image->name_count + 1);
		image->names[image->name_count] = NULL;
		ret[i] = (struct image_view){ (const char *const *)image->names, image->size };
	}
	return count;
}

static void remove_unused_files(struct images *m, int64_t before_s);

static void on_collect_saved(struct change *c)
{
	struct images *m = c->images;

	/* The saved list then still contains the image. The next start checks whether it is
	 * complete. */
	if (c->error != NULL)
		log_error("cannot save the list of images", LOG_ERR(c->error));
	err_free(c->error);
	free(c);
	remove_unused_files(m, 0);
}

static void remove_image(struct images *m, struct image *image)
{
	log_info("removing an image", LOG_STR("image", image->digest),
		 LOG_INT("bytes", image->size));
	image_index_remove(&m->index, image);
	images_save(m, on_collect_saved, NULL);
}

static struct space_account measure_disk(const struct images *m)
{
	struct disk_space disk = { 0 };

	(void)disk_space_read(m->config.dir, &disk);
	return space_account_of(&disk, SPACE_BYTES);
}

static bool is_unused(const struct images *m, const struct image *image)
{
	return image->containers == 0 && !image_is_pinned(&m->index, image);
}

bool images_has_unused(struct pod_images *base)
{
	const struct images *m = images_of(base);

	for (size_t i = 0; i < m->index.count; i++)
		if (is_unused(m, m->index.items[i]))
			return true;
	return false;
}

/* NULL: no image may go. */
static struct image *find_least_recently_used(const struct images *m)
{
	const struct space_account disk = measure_disk(m);
	const bool needs_space = disk.capacity > 0 && disk.available < m->collect_target;
	const uint64_t now_ms = loop_now_ms(m->config.loop);
	struct image *oldest = NULL;

	for (size_t i = 0; i < m->index.count; i++) {
		struct image *image = m->index.items[i];
		const struct unused_image unused = {
			.unused_ms = now_ms - max(image->used_ms, m->opened_ms),
			.was_touched = image->used_ms != 0,
		};

		if (!is_unused(m, image) ||
		    !image_is_removable(m->config.keys, unused, needs_space))
			continue;
		if (oldest == NULL || image->used_ms < oldest->used_ms)
			oldest = image;
	}
	return oldest;
}

static void on_reclaimed(struct loop_post *post)
{
	struct images *m = container_of(post, struct images, reclaimed_post);
	void (*done)(void *data) = m->reclaimed;

	m->reclaimed = NULL;
	post->fn = NULL;
	if (done != NULL)
		done(m->reclaimed_data);
	closing_release(&m->closing);
	images_try_close(m);
}

static void report_reclaimed(struct images *m)
{
	if (m->reclaimed == NULL || m->reclaimed_post.fn != NULL)
		return;
	closing_hold(&m->closing);
	loop_post(m->config.loop, &m->reclaimed_post, on_reclaimed);
}

static void collect_next(struct images *m)
{
	struct image *oldest = NULL;

	m->collecting = false;
	if (!m->closing.has_begun && list_empty(&m->pulls))
		oldest = find_least_recently_used(m);
	if (oldest == NULL) {
		images_run_held(m); /* Requests that arrived meanwhile. */
		images_import_next(m);
		report_reclaimed(m);
		images_resume_sweep(m);
		return;
	}
	m->collecting = true;
	remove_image(m, oldest);
}

/* ---- files that no image uses ---- */

struct sweep {
	struct images *images;
	struct loop_job job;
	struct image_orphans *orphans;
};

static void remove_orphans(struct loop_job *job)
{
	image_orphans_remove(container_of(job, struct sweep, job)->orphans);
}

static void on_orphans_removed(struct loop_job *job)
{
	struct sweep *w = container_of(job, struct sweep, job);
	struct images *m = w->images;

	closing_release(&m->closing);
	free(w);
	collect_next(m);
	images_try_close(m);
}

static void remove_unused_files(struct images *m, int64_t before_s)
{
	struct sweep *w = NEW(struct sweep);

	w->images = m;
	w->orphans = image_orphans_new(m, before_s);
	m->collecting = true;
	closing_hold(&m->closing);
	worker_submit(m->worker, &w->job, remove_orphans, on_orphans_removed);
}

/* Removes unused files, then images until collect_target is reached. Does nothing while a pull
 * runs. */
static void start_collection(struct images *m, int64_t before_s)
{
	if (m->closing.has_begun || !list_empty(&m->pulls))
		collect_next(m);
	else
		remove_unused_files(m, before_s);
}

void images_reconfigure(struct pod_images *base, const struct config_agent *keys)
{
	images_of(base)->config.keys = keys;
}

void images_collect(struct pod_images *base)
{
	struct images *m = images_of(base);
	const struct space_account disk = measure_disk(m);
	const uint64_t target = space_images_target(&disk, m->config.keys->images_high_percent,
						    m->config.keys->images_low_percent);

	if (m->collecting || !list_empty(&m->imports))
		return;
	m->collect_target = target;
	start_collection(m, target > 0 ? 0 : loop_wall_ms(m->config.loop) / 1000 - ORPHAN_S);
}

void images_reclaim(struct pod_images *base, void (*done)(void *data), void *data)
{
	struct images *m = images_of(base);

	ASSERT(done == NULL || m->reclaimed == NULL);
	m->reclaimed = done;
	m->reclaimed_data = data;
	if (done == NULL)
		return;
	m->collect_target = UINT64_MAX;
	if (m->collecting)
		return;
	if (list_empty(&m->imports))
		start_collection(m, 0);
	else
		report_reclaimed(m);
}

void images_resume_sweep(struct images *m)
{
	if (!m->sweep_due || m->closing.has_begun || m->collecting || !list_empty(&m->pulls) ||
	    !list_empty(&m->imports))
		return;
	m->sweep_due = false;
	m->collect_target = 0;
	remove_unused_files(m, 0);
}

void images_sweep(struct images *m)
{
	m->sweep_due = true;
	images_resume_sweep(m);
}
