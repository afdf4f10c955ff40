/* SPDX-License-Identifier: Apache-2.0 */
/* Interface between images.c (open, close, index on disk, root file systems), the other
 * images_*.c and image_orphans.c. The loop's thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGES_IMPL_H
#define AGENT_RUNTIME_IMAGE_IMAGES_IMPL_H

#include "agent/runtime/image/image.h"
#include "agent/runtime/image/image_index.h"
#include "api/client/known.h"
#include "base/closing.h"
#include "base/list.h"
#include "base/map.h"
#include "net/loop/loop.h"

/* Checks of images that the node has never wait for downloads. */
enum image_queue { IMAGE_CHECKS, IMAGE_DOWNLOADS, IMAGE_QUEUES };
#define IMAGE_PULLERS 7 /* For each queue. */
/* So many of them serve any pull. The others are for registries without one, which a slow one must not delay. */
#define IMAGE_PULLERS_SHARED 4

struct image_puller {
	struct worker *worker; /* NULL: not started yet. */
	const char *registry;  /* Borrowed from its pull; NULL: it is free. */
};

struct images {
	struct pod_images base;
	struct images_config config;
	struct image_sources *sources;
	struct worker *worker;
	struct image_puller pullers[IMAGE_QUEUES][IMAGE_PULLERS];
	struct image_index index;
	struct map containers; /* container id -> struct container_use */
	struct list pulls;     /* All running ensure requests. */
	struct known *known;   /* For pull secrets. */
	struct images_watch *watch;
	struct worker *importer; /* For imports after the start; NULL: not started yet. */
	struct list imports;     /* The first one runs, unless a collection does. */
	bool imported;           /* The import at the start has ended. */
	unsigned built;          /* The built-in images that this process has made. */
	bool sweep_due;          /* See images_sweep. */
	void (*ready)(void *data);
	void *ready_data;
	struct loop_post usable_post;
	int offers, uploads;      /* Running operations that serve other nodes. */
	unsigned sharing_lookups; /* For imports. Packed layers stay while one runs. */
	bool stop;                /* Relaxed atomic, read by the jobs. */
	bool collecting;
	uint64_t collect_target; /* This collection ends when so many bytes are available. */
	uint64_t opened_ms;
	/* Called at the end of the collection; NULL = none. */
	void (*reclaimed)(void *data);
	void *reclaimed_data;
	struct loop_post reclaimed_post;
	struct closing closing; /* Counts running operations of any kind. */
	struct loop_post close_post;
};

/* A container with a mounted image. */
struct container_use {
	struct image *image; /* NULL: removed from the index. */
	char id[];
};

/* The result of an import or pull: an image and its names. */
struct found {
	struct image like;
	char *name;
};

struct change {
	struct images *images;
	struct loop_job job;
	struct buf text;
	struct err *error;
	void (*done)(struct change *c); /* Called on the loop's thread; owns c. */
	void *data;
};

static inline struct images *images_of(struct pod_images *i)
{
	return container_of(i, struct images, base);
}

/* Completes images_close when no operation is running. */
void images_try_close(struct images *m);
/* Returns the parsed configuration, valid as long as the image; NULL if it cannot be read
 * (logged). */
const struct image_config *images_config_of(struct images *m, struct image *i);
void images_use_container(struct images *m, const char *id, struct image *image);
void images_leave_container(struct images *m, const char *id);
/* Writes images.json with the state at the time of the call. `done` owns the change and its
 * error. */
void images_save(struct images *m, void (*done)(struct change *c), void *data);
/* Takes the present setting. When sharing ends, the packed layers are removed. */
void images_set_sharing(struct images *m, enum image_sharing sharing);
/* Adds the result of a job to the index. NULL: the name is invalid (logged). */
struct image *images_adopt(struct images *m, const struct found *f);

/* image_orphans.c: finds unused files older than the given time (0 = all), then removes them and
 * frees the struct. new: the loop's thread; remove: any thread, while no pull runs. */
struct image_orphans;
struct image_orphans *image_orphans_new(struct images *m, int64_t before_s);
void image_orphans_remove(struct image_orphans *o);

/* images_collect.c: removes the files that no image uses, as soon as no pull or import runs. */
void images_sweep(struct images *m);
void images_resume_sweep(struct images *m); /* One of those has ended. */

/* images_import.c */
void images_import_begin(struct images *m);
/* names: of new or changed files in the directory, each with a NUL. Also notices removed ones. */
void images_import_changes(struct images *m, struct bytes names);
struct images_file_import {
	const char *path;
	void (*done)(struct images_file_import *r, const struct found *found, size_t count,
		     struct err *e);
};
/* Imports all images that an archive has for this node, or none. They are not pinned. */
void images_import_file(struct images *m, struct images_file_import *r);
/* Only stores the blobs of an archive; no name changes. */
void images_import_blobs(struct images *m, struct images_file_import *r);
void images_import_next(struct images *m); /* A collection has ended. */
void images_announce(struct images *m);    /* Tells the owner that the images have changed. */

/* images_watch.c */
struct images_watch *images_watch_new(struct images *m);
void images_watch_free(struct images_watch *w); /* While no job runs. */

/* images_ensure.c */
void images_ensure(struct pod_images *base, struct pod_image_request *r);
void images_cancel(struct pod_images *base, struct pod_image_request *r);
void images_cancel_all(struct images *m);
void images_run_held(struct images *m); /* The import or collection has ended. */

#endif
