/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: opening and closing the image store, its index on disk, and root file systems.
 *
 * Slow operations (imports, removals, writing the index) run on one worker in sequence. Pulls have
 * a worker for each registry, so that a slow registry does not delay others. Mounts run in the
 * loop's pool, so that containers need not wait for pulls. Only the loop's thread accesses the
 * index.
 *
 *   images.json   names and digests; images with missing files are ignored
 *   c/<id>/image  link to the manifest of the image that a container uses
 */
#include "agent/runtime/image/images_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/image/image_blobs.h"
#include "agent/runtime/image/image_documents.h"
#include "agent/runtime/image/image_layers.h"
#include "api/machinery/tripod/image_sharing.h"
#define LOG_COMPONENT "image"
#include "base/log.h"
#include "base/os/directory.h"
#include "base/os/file.h"

#define INDEX_BYTES_MAX ((size_t)16 << 20)

/* ---- the index on disk ---- */

static struct err *write_file(const char *dir, const char *name, struct bytes text)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	scoped_free char *tmp = mem_printf("%s/tmp/%s", dir, name);
	scoped_fd fd = open(tmp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0)
		return err_errno(errno, "cannot write %s", path);
	TRY(err_wrap(fd_write(fd, text), "%s", path));
	return fdatasync(fd) == 0 ? file_publish(tmp, path)
				  : err_errno(errno, "cannot write %s", path);
}

static struct err *read_index(struct images *m)
{
	scoped_free char *path = mem_printf("%s/images.json", m->config.dir);
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	scoped_buf text = { 0 };
	struct err *e;
	ssize_t n;

	if (fd < 0)
		return errno == ENOENT
			       ? NULL
			       : err_new(ERR_IO, "cannot open %s: %s", path, strerror(errno));
	while ((n = read(fd, buf_reserve(&text, 65536), 65536)) > 0 && text.len < INDEX_BYTES_MAX)
		text.len += (size_t)n;
	e = image_index_parse(&m->index, buf_bytes(&text));
	if (e != NULL) {
		/* No content is lost: archives and pulls restore the names. */
		log_error("cannot read the list of images; starting with an empty one", LOG_ERR(e));
		err_free(e);
	}
	return NULL;
}

/* The error is logged. */
static enum err_code load_config(struct images *m, struct image *i)
{
	scoped_err struct err *e =
		i->is_parsed ? NULL
			     : image_config_read(&i->arena, m->config.dir, i->config, &i->parsed);

	i->is_parsed = e == NULL;
	if (e == NULL)
		return ERR_OK;
	log_error("cannot read the configuration of an image", LOG_STR("image", i->digest),
		  LOG_ERR(e));
	return e->code;
}

const struct image_config *images_config_of(struct images *m, struct image *i)
{
	return load_config(m, i) == ERR_OK ? &i->parsed : NULL;
}

/* Removes images with missing files from the index. */
static void drop_broken(struct images *m)
{
	for (size_t n = m->index.count; n-- > 0;) {
		struct image *i = m->index.items[n];
		const enum err_code code = load_config(m, i);
		struct image_layers layers;

		if (code == ERR_IO) /* Such as a parser that cannot start. */
			continue;
		if (code != ERR_OK || !image_blob_has(m->config.dir, i->manifest) ||
		    !image_layers_find(m->config.dir, &i->parsed, &layers)) {
			log_warn("ignoring an incomplete image", LOG_STR("image", i->digest));
			if (i->provided) /* Imports its archive again. */
				image_index_outdate_archives(&m->index);
			image_index_remove(&m->index, i);
		}
	}
}

void images_use_container(struct images *m, const char *id, struct image *image)
{
	struct container_use *u = map_get(&m->containers, BYTES_STR(id));

	if (u != NULL)
		return;
	u = mem_zalloc(sizeof(*u) + strlen(id) + 1);
	strcpy(u->id, id);
	u->image = image;
	if (image != NULL)
		image->containers++;
	map_set(&m->containers, BYTES_STR(u->id), u);
}

void images_leave_container(struct images *m, const char *id)
{
	struct container_use *u = map_remove(&m->containers, BYTES_STR(id));

	if (u == NULL)
		return;
	if (u->image != NULL) {
		u->image->containers--;
		u->image->used_ms = loop_now_ms(m->config.loop);
	}
	free(u);
}

/* c/<id>/image names the image of a container, for the next agent. */
static void find_containers(struct images *m)
{
	scoped_free char *path = mem_printf("%s/c", m->config.dir);
	scoped_dir *d = opendir(path);

	DIR_FOR(e, d) {
		scoped_free char *link = mem_printf("%s/%s/image", path, e->d_name);
		char digest[IMAGE_DIGEST_MAX];
		ssize_t n = readlink(link, digest, sizeof(digest) - 1);

		if (n <= 0)
			continue;
		digest[n] = '\0';
		images_use_container(m, e->d_name, image_index_find_digest(&m->index, digest));
	}
}

/* ---- saving the index after a change ---- */

static void save_index(struct loop_job *job)
{
	struct change *c = container_of(job, struct change, job);

	c->error = write_file(c->images->config.dir, "images.json", buf_bytes(&c->text));
}

static void on_saved(struct loop_job *job)
{
	struct change *c = container_of(job, struct change, job);
	struct images *m = c->images;

	closing_release(&m->closing);
	buf_deinit(&c->text);
	c->done(c);
	images_try_close(m);
}

void images_save(struct images *m, void (*done)(struct change *c), void *data)
{
	struct change *c = NEW(struct change);

	c->images = m;
	c->done = done;
	c->data = data;
	image_index_format(&m->index, &c->text);
	closing_hold(&m->closing);
	worker_submit(m->worker, &c->job, save_index, on_saved);
}

static void on_sharing_saved(struct change *c)
{
	if (c->error != NULL)
		log_error("cannot save the list of images", LOG_ERR(c->error));
	if (!c->images->index.shares)
		images_sweep(c->images);
	err_free(c->error);
	free(c);
}

void images_set_sharing(struct images *m, enum image_sharing sharing)
{
	const bool shares = sharing == IMAGE_SHARING_DIGESTS || sharing == IMAGE_SHARING_ALL;

	if (m->index.shares == shares)
		return;
	m->index.shares = shares;
	for (size_t i = 0; i < m->index.count; i++)
		image_clear_grants(m->index.items[i]);
	images_save(m, on_sharing_saved, NULL);
}

struct image *images_adopt(struct images *m, const struct found *f)
{
	scoped_arena a = { 0 };
	struct image_ref ref;
	struct image *i;
	struct err *e;

	arena_init(&a, 1024);
	e = image_ref_parse(&a, f->name, &ref);
	if (e != NULL) {
		log_warn("ignoring an image with an invalid name in an archive",
			 LOG_STR("name", f->name), LOG_ERR(e));
		err_free(e);
		return NULL;
	}
	i = image_index_put(&m->index, &ref, &f->like);
	i->from_node = f->like.from_node;
	if (f->like.provided && m->index.shares)
		image_add_grant(i, ref.name, IMAGE_KEY_PUBLIC, loop_wall_ms(m->config.loop));
	i->used_ms = loop_now_ms(m->config.loop);
	return i;
}

/* ---- root file systems ---- */

struct rootfs_job {
	struct images *images;
	struct pod_rootfs_request *request;
	struct loop_job job;
	struct loop_post post;
	bool remove;
	struct image *image;
	const struct image_config *config;
	char *id, *label, *rootfs;
	struct err *error;
};

static void change_rootfs(struct loop_job *job)
{
	struct rootfs_job *j = container_of(job, struct rootfs_job, job);
	const char *dir = j->images->config.dir;
	scoped_free char *link = mem_printf("%s/c/%s/image", dir, j->id);

	if (j->remove) {
		j->error = image_rootfs_remove(dir, j->id);
		return;
	}
	j->error = image_rootfs_mount(dir, j->config, j->id, j->label, &j->request->idmap,
				      j->request->is_volatile, &j->rootfs);
	if (j->error == NULL && symlink(j->image->manifest, link) != 0 && errno != EEXIST)
		j->error = err_new(ERR_IO, "cannot create %s: %s", link, strerror(errno));
}

/* Containers may still use the image. Without its names, it is pulled or imported again. */
static void renew_if_incomplete(struct images *m, struct image *i)
{
	const char *archive = image_pinning_archive(&m->index, i);
	struct image_layers layers;

	if (m->closing.has_begun || i->name_count == 0 ||
	    image_layers_find(m->config.dir, &i->parsed, &layers))
		return;
	log_warn("an image has lost layers", LOG_STR("image", i->digest));
	image_forget_names(i);
	if (archive == NULL)
		return;
	image_index_outdate_archives(&m->index);
	images_import_changes(m, BYTES(archive, strlen(archive) + 1));
}

static void finish_rootfs(struct rootfs_job *j)
{
	struct images *m = j->images;
	struct pod_rootfs_request *r = j->request;
	struct err *e = j->error;

	closing_release(&m->closing);
	if (e != NULL && j->config != NULL)
		renew_if_incomplete(m, j->image);
	if ((j->remove && e == NULL) || (!j->remove && e != NULL))
		images_leave_container(m, j->id);
	if (!j->remove && e == NULL) {
		const struct image_config *c = j->config;

		r->rootfs = j->rootfs;
		r->config = (struct pod_image_config){ .entrypoint = c->entrypoint,
						       .command = c->command,
						       .env = c->env,
						       .user = c->user,
						       .volumes = c->volumes,
						       .working_dir = c->working_dir,
						       .stop_signal = c->stop_signal };
	}
	r->done(r, e);
	free(j->rootfs);
	free(j->id);
	free(j->label);
	free(j);
	images_try_close(m);
}

static void on_rootfs(struct loop_job *job)
{
	finish_rootfs(container_of(job, struct rootfs_job, job));
}

static void on_rootfs_refused(struct loop_post *post)
{
	finish_rootfs(container_of(post, struct rootfs_job, post));
}

static void submit_rootfs(struct images *m, struct pod_rootfs_request *r, bool remove)
{
	struct rootfs_job *j = NEW(struct rootfs_job);
	const char *at = r->image_id != NULL ? strrchr(r->image_id, '@') : NULL;

	*j = (struct rootfs_job){ .images = m, .request = r, .remove = remove };
	j->id = mem_strdup(r->container_id);
	j->label = mem_strdup(r->label != NULL ? r->label : "");
	closing_hold(&m->closing);
	if (!remove) {
		j->image = at != NULL ? image_index_find_digest(&m->index, at + 1) : NULL;
		j->config = j->image != NULL ? images_config_of(m, j->image) : NULL;
		if (j->config == NULL) {
			j->error = err_new(ERR_NOT_FOUND, "the image %s does not exist",
					   r->image_id != NULL ? r->image_id : "");
			loop_post(m->config.loop, &j->post, on_rootfs_refused);
			return;
		}
		/* Marks the image as used, so that it is not collected meanwhile. */
		images_use_container(m, j->id, j->image);
	}
	if (remove && m->config.remover != NULL)
		worker_submit(m->config.remover, &j->job, change_rootfs, on_rootfs);
	else
		loop_job_submit(m->config.loop, &j->job, change_rootfs, on_rootfs);
}

static void mount_rootfs(struct pod_images *base, struct pod_rootfs_request *r)
{
	submit_rootfs(images_of(base), r, false);
}

static void unmount_rootfs(struct pod_images *base, struct pod_rootfs_request *r)
{
	submit_rootfs(images_of(base), r, true);
}

/* ---- open and close ---- */

static const struct pod_image_ops ops = { .ensure = images_ensure,
					  .cancel = images_cancel,
					  .mount = mount_rootfs,
					  .unmount = unmount_rootfs };

/* An entry applies to the images whose registry is exactly its name. */
static void check_registries(const struct images_config *config)
{
	for (size_t i = 0; i < config->keys->registry_count; i++) {
		const char *name = config->keys->registries[i].name;
		scoped_arena a = { 0 };
		struct image_ref ref;
		scoped_err struct err *e =
			image_ref_parse(&a, arena_printf(&a, "%s/a/b", name), &ref);

		if (e != NULL || strcmp(ref.registry, name) != 0)
			log_warn("an entry of registries applies to no image: its name must be a "
				 "host as in image names, such as docker.io or localhost:5000",
				 LOG_STR("name", name));
	}
}

struct err *images_open(const struct images_config *config, void (*ready)(void *data), void *data,
			struct pod_images **ret)
{
	struct images *m;
	struct err *e;

	check_registries(config);
	TRY(image_blobs_open(config->dir));
	m = NEW(struct images);
	m->base.ops = &ops;
	m->config = *config;
	m->opened_ms = loop_now_ms(config->loop);
	m->ready = ready;
	m->ready_data = data;
	list_init(&m->pulls);
	list_init(&m->imports);
	m->known = known_new(KNOWN_BYTES_MAX);
	e = read_index(m);
	if (e != NULL) {
		known_free(m->known);
		image_index_deinit(&m->index);
		free(m);
		return e;
	}
	drop_broken(m);
	find_containers(m);
	image_orphans_remove(image_orphans_new(m, 0));
	m->worker = worker_new(config->loop, "image");
	m->sources =
		image_sources_open(&(struct image_sources_config){ .loop = config->loop,
								   .client = config->client,
								   .dir = config->dir,
								   .keys = config->keys,
								   .on_refused = config->on_refused,
								   .data = data });
	images_import_begin(m);
	m->watch = images_watch_new(m);
	*ret = &m->base;
	return NULL;
}

static void finish_close(struct loop_post *post)
{
	struct images *m = container_of(post, struct images, close_post);

	images_watch_free(m->watch);
	worker_free(m->worker);
	if (m->importer != NULL)
		worker_free(m->importer);
	for (size_t queue = 0; queue < IMAGE_QUEUES; queue++)
		for (size_t i = 0; i < IMAGE_PULLERS; i++)
			if (m->pullers[queue][i].worker != NULL)
				worker_free(m->pullers[queue][i].worker);
	MAP_FOR(void, use, &m->containers)
		free(use);
	map_deinit(&m->containers);
	known_free(m->known);
	image_index_deinit(&m->index);
	image_sources_close(m->sources, m->closing.closed, m->closing.data);
	free(m);
}

void images_try_close(struct images *m)
{
	if (closing_is_due(&m->closing) && list_empty(&m->pulls) && m->close_post.fn == NULL)
		loop_post(m->config.loop, &m->close_post, finish_close);
}

void images_close(struct pod_images *base, void (*closed)(void *data), void *data)
{
	struct images *m = images_of(base);

	closing_begin(&m->closing, closed, data);
	__atomic_store_n(&m->stop, true, __ATOMIC_RELAXED);
	images_cancel_all(m);
	images_try_close(m);
}
