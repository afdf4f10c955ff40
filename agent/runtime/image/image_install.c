/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: fetches and unpacks the layers of an image, several at a time.
 *
 *   each lane: take the lowest waiting layer -> fetch its blob -> unpack it in tmp/ -> drop the blob
 *   at last:   sync the file system once -> rename the layers to l/
 *
 * A layer depends on lower ones only if it uses a directory that it does not contain. Its lane then
 * waits for them, which ends because they were taken before. After an error the lanes finish their
 * layers and take no others.
 */
#include "agent/runtime/image/image_install.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "agent/runtime/image/image_documents.h"
#include "agent/runtime/image/image_layers.h"
#include "agent/runtime/image/image_unpack.h"

enum layer_state { LAYER_MISSING, LAYER_PRESENT, LAYER_UNPACKED, LAYER_FAILED };

struct layer {
	const struct image_blob *blob;
	const char *diff_id;
	char *final, *tmp;
	enum layer_state state;
	bool is_blocked; /* A lower layer that it needs has failed. */
};

struct run {
	struct image_install *install;
	struct layer layers[IMAGE_LAYERS_MAX];
	int directories[IMAGE_LAYERS_MAX]; /* Topmost first; -1 = not made yet. */
	size_t count;
	pthread_mutex_t lock; /* For what follows, and the states of the layers. */
	pthread_cond_t changed;
	size_t next;
	struct err *error; /* The first one. */
};

struct lane {
	struct run *run;
	size_t number;
	pthread_t thread;
	struct layer *layer;
};

static int *directory_of(struct run *r, const struct layer *l)
{
	return &r->directories[r->count - 1 - (size_t)(l - r->layers)];
}

/* ---- one layer ---- */

static struct err *wait_for_below(void *data, struct image_below *ret)
{
	struct lane *lane = data;
	struct layer *l = lane->layer;
	struct run *r = lane->run;

	pthread_mutex_lock(&r->lock);
	for (const struct layer *lower = r->layers; lower < l; lower++) {
		while (lower->state == LAYER_MISSING)
			pthread_cond_wait(&r->changed, &r->lock);
		l->is_blocked |= lower->state == LAYER_FAILED;
	}
	pthread_mutex_unlock(&r->lock);
	*ret = (struct image_below){ directory_of(r, l) + 1, (size_t)(l - r->layers) };
	return l->is_blocked ? err_new(ERR_CANCELED, "a lower layer has failed") : NULL;
}

static struct err *unpack_blob(struct lane *lane, int blob)
{
	const struct image_install *install = lane->run->install;
	struct layer *l = lane->layer;
	int *directory = directory_of(lane->run, l);
	scoped_free char *tmp = mem_printf("%s/tmp/layer.XXXXXX", install->dir);

	if (mkdtemp(tmp) == NULL)
		return image_path_error("make", tmp);
	l->tmp = mem_strdup(tmp);
	*directory = open(tmp, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*directory < 0 || fchmod(*directory, 0755) != 0)
		return image_path_error("open", tmp);
	return err_wrap(image_unpack(&(struct image_unpack){ .blob = blob,
							     .directory = *directory,
							     .diff_id = l->diff_id,
							     .cancel = install->cancel,
							     .find_below = wait_for_below,
							     .data = lane }),
			"layer %s", l->blob->digest);
}

/* Unless it is kept, the blob is removed before the kernel has to write it to the disk. */
static struct err *fetch_and_unpack(struct lane *lane)
{
	const struct image_install *install = lane->run->install;
	const struct layer *l = lane->layer;
	struct image_writer *w;
	struct err *e = NULL;

	TRY(install->fetch(install->data, lane->number, l->blob, &w));
	if (l->state == LAYER_MISSING) {
		scoped_fd blob = -1;

		e = image_writer_read(w, &blob) ?: unpack_blob(lane, blob);
	}
	if (e == NULL && install->keep_blobs)
		return image_writer_commit(w, NULL, -1, NULL);
	if (l->is_blocked) /* For the next attempt. */
		err_free(image_writer_commit(w, NULL, -1, NULL));
	else
		image_writer_abort(w);
	return e;
}

static struct err *install_layer(struct lane *lane)
{
	const struct image_install *install = lane->run->install;
	const struct layer *l = lane->layer;
	scoped_free char *path = image_blob_path(install->dir, l->blob->digest);
	scoped_fd blob = open(path, O_RDONLY | O_CLOEXEC);

	if (blob >= 0)
		return l->state == LAYER_MISSING ? unpack_blob(lane, blob) : NULL;
	if (errno != ENOENT)
		return image_path_error("open", path);
	if (install->fetch == NULL)
		return err_new(ERR_NOT_FOUND, "blob %s does not exist", l->blob->digest);
	return fetch_and_unpack(lane);
}

/* ---- lanes ---- */

static bool needs_work(const struct run *r, const struct layer *l)
{
	return l->state == LAYER_MISSING || (r->install->keep_blobs && r->install->fetch != NULL);
}

static void record_result(struct lane *lane, struct err *e)
{
	struct run *r = lane->run;

	if (lane->layer->state == LAYER_MISSING)
		lane->layer->state = e == NULL ? LAYER_UNPACKED : LAYER_FAILED;
	if (e != NULL && r->error == NULL) {
		r->error = e;
		r->install->failed_lane = lane->number;
	} else {
		err_free(e);
	}
	pthread_cond_broadcast(&r->changed);
}

static void *run_lane(void *data)
{
	struct lane *lane = data;
	struct run *r = lane->run;

	pthread_mutex_lock(&r->lock);
	while (r->error == NULL && r->next < r->count) {
		struct err *e;

		lane->layer = &r->layers[r->next++];
		if (!needs_work(r, lane->layer))
			continue;
		pthread_mutex_unlock(&r->lock);
		e = install_layer(lane);
		pthread_mutex_lock(&r->lock);
		record_result(lane, e);
	}
	pthread_mutex_unlock(&r->lock);
	return NULL;
}

/* The calling thread is the first lane. If a thread cannot be created, the others do its part. */
static void run_lanes(struct run *r)
{
	struct lane lanes[IMAGE_LANES] = { { .run = r } };
	size_t wanted = 0, count = 1;

	for (size_t i = 0; i < r->count; i++)
		wanted += needs_work(r, &r->layers[i]);
	for (; count < min(wanted, ARRAY_SIZE(lanes)); count++) {
		lanes[count] = (struct lane){ .run = r, .number = count };
		if (pthread_create(&lanes[count].thread, NULL, run_lane, &lanes[count]) != 0)
			break;
	}
	run_lane(&lanes[0]);
	while (--count > 0)
		pthread_join(lanes[count].thread, NULL);
}

/* ---- the image ---- */

static struct err *find_present(struct run *r)
{
	for (struct layer *l = r->layers; l < r->layers + r->count; l++) {
		*directory_of(r, l) = open(l->final, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (*directory_of(r, l) >= 0)
			l->state = LAYER_PRESENT;
		else if (errno != ENOENT)
			return image_path_error("open", l->final);
	}
	return NULL;
}

/* store: opened before the first write, since syncfs reports only the errors after that. */
static struct err *publish_layers(struct run *r, int store)
{
	size_t published = 0;

	for (struct layer *l = r->layers; l < r->layers + r->count; l++) {
		if (l->state != LAYER_UNPACKED)
			continue;
		if (published++ == 0 && syncfs(store) != 0)
			return image_path_error("sync", l->tmp);
		/* A concurrent pull may have been faster. */
		if (access(l->final, F_OK) != 0 && rename(l->tmp, l->final) != 0 &&
		    errno != ENOTEMPTY && errno != EEXIST)
			return image_path_error("rename", l->tmp);
	}
	return published == 0 || fsync(store) == 0 ? NULL
						   : image_path_error("sync", r->install->dir);
}

static struct err *install_layers(struct run *r)
{
	scoped_free char *path = mem_printf("%s/l", r->install->dir);
	scoped_fd store = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (store < 0)
		return image_path_error("open", path);
	TRY(find_present(r));
	run_lanes(r);
	if (r->error == NULL)
		return publish_layers(r, store);
	err_free(publish_layers(r, store));
	return r->error;
}

static void release_layer(struct run *r, struct layer *l, bool is_installed)
{
	scoped_free char *blob = image_blob_path(r->install->dir, l->blob->digest);

	/* For a present layer the manifest may name any blob, also a document of another image. */
	if (is_installed && l->state == LAYER_UNPACKED && !r->install->keep_blobs)
		unlink(blob);
	if (*directory_of(r, l) >= 0)
		close(*directory_of(r, l));
	if (l->tmp != NULL)
		err_free(disk_remove(l->tmp));
	free(l->tmp);
	free(l->final);
}

static struct err *read_documents(struct arena *a, struct image_install *install,
				  struct image_document *d, struct image_config *c)
{
	struct bytes text;

	TRY(image_document_read(a, install->dir, install->manifest, d));
	if (d->is_index)
		return err_new(ERR_BAD_REQUEST, "expected a manifest, found an index");
	TRY(image_config_read(a, install->dir, d->config.digest, c));
	if (c->diff_count != d->layer_count)
		return err_new(ERR_BAD_REQUEST, "%zu layers, but %zu diff ids", d->layer_count,
			       c->diff_count);
	TRY(image_blob_read(a, install->dir, install->manifest, IMAGE_DOCUMENT_MAX, &text));
	install->size = (int64_t)text.len + d->config.size;
	strcpy(install->config, d->config.digest);
	return NULL;
}

struct err *image_install(struct image_install *install)
{
	struct run r = { .install = install,
			 .lock = PTHREAD_MUTEX_INITIALIZER,
			 .changed = PTHREAD_COND_INITIALIZER };
	scoped_arena a = { 0 };
	struct image_layers chain;
	struct image_document d;
	struct image_config c = { 0 };
	struct err *e;

	TRY(read_documents(&a, install, &d, &c));
	image_layers_chain(&c, &chain);
	r.count = d.layer_count;
	for (size_t i = 0; i < r.count; i++) {
		r.layers[i] =
			(struct layer){ .blob = &d.layers[i],
					.diff_id = c.diff_ids[i],
					.final = image_layer_path(install->dir, chain.ids[i]) };
		r.directories[i] = -1;
		install->size += d.layers[i].size;
	}
	e = install_layers(&r);
	for (size_t i = 0; i < r.count; i++)
		release_layer(&r, &r.layers[i], e == NULL);
	return e;
}
