/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: imports the archives provided in a directory, and those of `tripod images import`.
 *
 *   open -> read new archives and install their images (worker) -> add them to the index
 *   -> save the index -> call ready and continue held requests
 *
 * Archives are read in the order of their names. If two contain the same image name, the later one
 * is used. Invalid archives and images are logged and skipped. The images of an archive that was
 * removed stay, but may be collected.
 *
 * Imports run one at a time, and never beside a collection, which would take their files for unused.
 */
#include "agent/runtime/image/images_impl.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/image_archive.h"
#include "agent/runtime/image/image_documents.h"
#include "agent/runtime/image/image_install.h"
#define LOG_COMPONENT "image"
#include "base/architecture.h"
#include "base/array.h"
#include "base/log.h"

enum import_kind { IMPORT_START, IMPORT_CHANGES, IMPORT_FILE, IMPORT_BLOBS };

struct import {
	struct images *images;
	struct list link;
	enum import_kind kind;
	struct buf names;                   /* IMPORT_CHANGES */
	struct images_file_import *request; /* IMPORT_FILE, IMPORT_BLOBS */
	bool keep_blobs;                    /* For other nodes. */
	struct err *error;                  /* The first one. */
	struct loop_job job;
	/* Contains the known archives, and afterwards those that were read. */
	struct image_index known;
	bool known_changed;
	struct found *found;
	size_t count, cap;
};

static void note_error(struct import *im, struct err *e)
{
	im->error = err_keep_first(im->error, e);
}

static struct err *install_image(struct import *im, const struct image_archive_entry *entry)
{
	struct found f = { .like = { .provided = true } };
	struct image_install install = { .dir = im->images->config.dir,
					 .manifest = entry->manifest,
					 .cancel = &im->images->stop,
					 .keep_blobs = true };
	scoped_arena a = { 0 };
	struct image_ref ref;

	TRY(image_ref_parse(&a, entry->name, &ref));
	TRY(image_install(&install));
	strcpy(f.like.digest, entry->digest);
	strcpy(f.like.manifest, entry->manifest);
	strcpy(f.like.config, install.config);
	f.like.size = install.size;
	f.name = mem_strdup(entry->name);
	ARRAY_GROW(im->found, im->count, im->cap);
	im->found[im->count++] = f;
	return NULL;
}

static void remove_layer_blobs(const char *dir, const char *manifest)
{
	struct image_document d = { 0 };
	scoped_arena a = { 0 };

	err_free(image_document_read(&a, dir, manifest, &d));
	for (size_t i = 0; i < d.layer_count; i++) {
		scoped_free char *path = image_blob_path(dir, d.layers[i].digest);

		unlink(path);
	}
}

/* Returns false if the import should be repeated at the next start. */
static bool install_images(struct import *im, const char *path,
			   const struct image_archive_entry *entries, size_t count)
{
	const char *dir = im->images->config.dir;
	bool all = true, read_again = im->kind != IMPORT_START;

	for (size_t i = 0; i < count; i++) {
		struct err *e = install_image(im, &entries[i]);

		/* A pull may have used up a blob that both need. */
		if (e != NULL && e->code == ERR_NOT_FOUND && read_again) {
			struct image_archive_entry *same;
			scoped_arena a = { 0 };
			size_t same_count;

			read_again = false;
			err_free(e);
			e = image_archive_import(&a, path, dir, &im->images->stop, &same,
						 &same_count);
			if (e == NULL)
				e = install_image(im, &entries[i]);
		}
		if (e == NULL)
			continue;
		log_warn("ignoring an invalid image in an archive",
			 LOG_STR("image", entries[i].name), LOG_ERR(e));
		all &= !image_failure_is_local(e);
		note_error(im, err_wrap(e, "%.255s", entries[i].name));
	}
	/* Only now, since its images may have the same layer on different bases. */
	for (size_t i = 0; i < count && !im->keep_blobs; i++)
		remove_layer_blobs(dir, entries[i].manifest);
	return all;
}

static void note_archive(struct import *im, struct image_archive_seen seen,
			 const struct image_archive_entry *entries, size_t count)
{
	scoped_free char **digests = mem_alloc((count + 1) * sizeof(char *));

	for (size_t i = 0; i < count; i++)
		digests[i] = (char *)entries[i].digest;
	seen.digests = digests;
	seen.digest_count = count;
	seen.has_digests = true;
	image_index_note_archive(&im->known, &seen);
	im->known_changed = true;
}

static int64_t modification_ns(const struct stat *st)
{
	return (int64_t)st->st_mtim.tv_sec * 1000000000 + st->st_mtim.tv_nsec;
}

static void import_archive(struct import *im, const char *file)
{
	const struct images_config *config = &im->images->config;
	scoped_free char *path = mem_printf("%s/%s", config->archives_dir, file);
	struct image_archive_entry *entries;
	scoped_arena a = { 0 };
	struct err *e;
	struct stat st;
	size_t count;
	struct image_archive_seen seen = { .file = (char *)file };

	arena_init(&a, 8192);
	if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
		return;
	if (image_index_knows_archive(&im->known, file, modification_ns(&st), st.st_size))
		return;
	e = image_archive_import(&a, path, config->dir, &im->images->stop, &entries, &count);
	if (e != NULL) {
		log_warn("cannot read an image archive", LOG_STR("file", file), LOG_ERR(e));
		note_error(im, e);
		return;
	}
	if (install_images(im, path, entries, count)) {
		seen.mtime_ns = modification_ns(&st);
		seen.size = st.st_size;
	}
	note_archive(im, seen, entries, count);
	log_info("image archive imported", LOG_STR("file", file), LOG_UINT("images", count));
}

static bool is_archive_name(const char *name)
{
	static const char *const patterns[] = { "*.tar", "*.tar.gz", "*.tgz", "*.tar.zst" };

	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++)
		if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
			return true;
	if (name[0] != '.')
		log_warn("ignoring a file that is not named like an image archive",
			 LOG_STR("file", name),
			 LOG_STR("expected", "*.tar, *.tar.gz, *.tgz, *.tar.zst"));
	return false;
}

static int is_archive(const struct dirent *e)
{
	return is_archive_name(e->d_name);
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

/* One that cannot be inspected is not removed, nor is a link whose target is away. */
static bool is_removed(const char *dir, const char *file)
{
	scoped_free char *path = dir != NULL ? mem_printf("%s/%s", dir, file) : NULL;
	struct stat st;

	return path == NULL || (lstat(path, &st) != 0 && errno == ENOENT);
}

static void drop_removed_archives(struct import *im)
{
	struct image_index *known = &im->known;

	for (size_t i = known->archive_count; i-- > 0;) {
		if (!is_removed(im->images->config.archives_dir, known->archives[i].file))
			continue;
		log_info("an image archive was removed; its images may be collected",
			 LOG_STR("file", known->archives[i].file));
		image_index_drop_archive(known, i);
		im->known_changed = true;
	}
	/* Which images those of an earlier version have is needed only now. */
	for (size_t i = 0; im->known_changed && i < known->archive_count; i++)
		if (!known->archives[i].has_digests)
			known->archives[i].mtime_ns = known->archives[i].size = 0;
}

static void import_archives(struct loop_job *job)
{
	struct import *im = container_of(job, struct import, job);
	const char *dir = im->images->config.archives_dir;
	struct dirent **files = NULL;
	int count = dir != NULL ? scandir(dir, &files, is_archive, by_name) : 0;

	if (count < 0 && errno != ENOENT)
		log_warn("cannot read the directory of image archives", LOG_STR("dir", dir),
			 LOG_STR("error", strerror(errno)));
	drop_removed_archives(im);
	for (int i = 0; i < count; i++) {
		if (!__atomic_load_n(&im->images->stop, __ATOMIC_RELAXED))
			import_archive(im, files[i]->d_name);
		free(files[i]);
	}
	free(files);
}

static void import_changes(struct loop_job *job)
{
	struct import *im = container_of(job, struct import, job);

	drop_removed_archives(im);
	for (size_t at = 0; at < im->names.len;) {
		const char *name = (const char *)im->names.data + at;

		if (is_archive_name(name) && !__atomic_load_n(&im->images->stop, __ATOMIC_RELAXED))
			import_archive(im, name);
		at += strlen(name) + 1;
	}
}

static struct err *read_file(struct import *im, const char *path)
{
	struct image_archive_entry *entries;
	scoped_arena a = { 0 };
	struct stat st;
	size_t count;

	if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
		return err_new(ERR_BAD_REQUEST, "the agent finds no regular file at '%s'", path);
	TRY(image_archive_import(&a, path, im->images->config.dir, &im->images->stop, &entries,
				 &count));
	if (count == 0)
		return err_new(ERR_BAD_REQUEST,
			       "the archive has no image with a name for linux/" ARCHITECTURE);
	if (im->kind == IMPORT_FILE)
		install_images(im, path, entries, count);
	return NULL;
}

static void import_file(struct loop_job *job)
{
	struct import *im = container_of(job, struct import, job);

	note_error(im, read_file(im, im->request->path));
	while (im->error != NULL && im->count > 0)
		free(im->found[--im->count].name);
}

static void copy_archives(struct image_index *to, const struct image_index *from)
{
	while (to->archive_count > 0)
		image_index_drop_archive(to, 0);
	for (size_t i = 0; i < from->archive_count; i++)
		image_index_note_archive(to, &from->archives[i]);
}

void images_announce(struct images *m)
{
	if (m->ready != NULL && m->imported)
		m->ready(m->ready_data);
}

static void finish_import(struct import *im)
{
	struct images *m = im->images;

	list_remove(&im->link);
	m->sweep_due |= im->error != NULL && im->kind != IMPORT_START;
	if (im->request != NULL)
		im->request->done(im->request, im->found, im->count, im->error);
	else
		err_free(im->error);
	for (size_t i = 0; i < im->count; i++)
		free(im->found[i].name);
	free(im->found);
	buf_deinit(&im->names);
	image_index_deinit(&im->known);
	free(im);
	closing_release(&m->closing);
	m->imported = true;
	images_import_next(m);
	images_announce(m);
	images_run_held(m);
	images_resume_sweep(m);
}

static void on_import_saved(struct change *c)
{
	if (c->error != NULL)
		log_error("cannot save the list of images", LOG_ERR(c->error));
	note_error(c->data, c->error);
	finish_import(c->data);
	free(c);
}

static void on_imported(struct loop_job *job)
{
	struct import *im = container_of(job, struct import, job);
	struct images *m = im->images;

	for (size_t i = 0; i < im->count; i++)
		images_adopt(m, &im->found[i]);
	copy_archives(&m->index, &im->known);
	if (im->known_changed || im->count > 0)
		images_save(m, on_import_saved, im);
	else
		finish_import(im);
	images_try_close(m);
}

void images_import_next(struct images *m)
{
	struct import *im;

	if (m->collecting || list_empty(&m->imports))
		return;
	im = container_of(list_first(&m->imports), struct import, link);
	copy_archives(&im->known, &m->index);
	im->keep_blobs = m->index.shares || m->sharing_lookups > 0;
	if (im->kind == IMPORT_START) {
		worker_submit(m->worker, &im->job, import_archives, on_imported);
		return;
	}
	/* Pulls need the other worker to save the index. */
	if (m->importer == NULL)
		m->importer = worker_new(m->config.loop, "import");
	worker_submit(m->importer, &im->job, im->request != NULL ? import_file : import_changes,
		      on_imported);
}

static void queue_import(struct images *m, struct import like)
{
	struct import *im = NEW(struct import);
	bool is_first = list_empty(&m->imports);

	*im = like;
	im->images = m;
	closing_hold(&m->closing);
	list_push_back(&m->imports, &im->link);
	if (is_first)
		images_import_next(m);
}

void images_import_changes(struct images *m, struct bytes names)
{
	struct import im = { .kind = IMPORT_CHANGES };

	if (names.len > 0)
		buf_add(&im.names, names.data, names.len);
	queue_import(m, im);
}

void images_import_file(struct images *m, struct images_file_import *r)
{
	queue_import(m, (struct import){ .kind = IMPORT_FILE, .request = r });
}

void images_import_blobs(struct images *m, struct images_file_import *r)
{
	queue_import(m, (struct import){ .kind = IMPORT_BLOBS, .request = r });
}

static void on_usable(struct loop_post *post)
{
	struct images *m = container_of(post, struct images, usable_post);

	closing_release(&m->closing);
	if (m->ready != NULL && !m->imported)
		m->ready(m->ready_data);
	images_try_close(m);
}

void images_import_begin(struct images *m)
{
	/* Pods may be running, and a node that is not ready would lose them. */
	if (m->index.count > 0) {
		closing_hold(&m->closing);
		loop_post(m->config.loop, &m->usable_post, on_usable);
	}
	queue_import(m, (struct import){ .kind = IMPORT_START });
}
