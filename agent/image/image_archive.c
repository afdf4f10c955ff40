/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: imports image archives.
 *
 * Reads the tar once. Files in blobs/sha256 are stored if their name is their digest, and
 * index.json is kept. The index then leads to the manifest for this platform. `docker save` of
 * Docker 25 and later writes this layout too.
 *
 * Archives without index.json have the older format "docker-archive": manifest.json names the
 * configuration and layers by path. Their files are stored by their computed digests, and a
 * manifest like that of a registry is generated (image_docker.c).
 */
#include "agent/image/image_archive.h"

#include "agent/image/image_docker.h"
#include "agent/image/image_library.h"
#include "agent/image/image_ref.h"
#include "agent/image/image_select.h"
#include "base/architecture.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define CHUNK_BYTES (256 * 1024)

struct import {
	const struct archive_library *lib;
	struct archive *tar;
	const char *dir;
	const bool *cancel;
	struct buf index;
	struct docker_archive docker;
	uint8_t *chunk;
};

static struct err *archive_error(const struct import *im)
{
	const char *text = im->lib->archive_error_string(im->tar);

	return err_new(ERR_BAD_REQUEST, "the archive cannot be read: %s",
		       text != NULL ? text : "unknown error");
}

static struct err *read_text(struct import *im, struct buf *text)
{
	la_ssize_t n;

	buf_reset(text);
	while ((n = im->lib->archive_read_data(im->tar, im->chunk, CHUNK_BYTES)) > 0) {
		if (text->len + (size_t)n > IMAGE_DOCUMENT_MAX)
			return err_new(ERR_TOO_LARGE, "the archive's index is too large");
		buf_add(text, im->chunk, (size_t)n);
	}
	return n < 0 ? archive_error(im) : NULL;
}

/* digest NULL: accept any content. */
static struct err *store_content(struct import *im, const char *digest,
				 char ret_digest[IMAGE_DIGEST_MAX], int64_t *ret_size)
{
	struct image_writer *w;
	la_ssize_t n;

	TRY(image_writer_open(im->dir, &w));
	while ((n = im->lib->archive_read_data(im->tar, im->chunk, CHUNK_BYTES)) > 0) {
		struct err *e = image_writer_add(w, im->chunk, (size_t)n);

		if (e == NULL && __atomic_load_n(im->cancel, __ATOMIC_RELAXED))
			e = err_new(ERR_CANCELED, "canceled");
		if (e != NULL) {
			image_writer_abort(w);
			return e;
		}
	}
	if (n < 0) {
		image_writer_abort(w);
		return archive_error(im);
	}
	*ret_size = image_writer_size(w);
	return image_writer_commit(w, digest, -1, ret_digest);
}

static struct err *store_blob(struct import *im, const char *hex)
{
	scoped_free char *digest = mem_printf("sha256:%s", hex);
	char have[IMAGE_DIGEST_MAX];
	int64_t size;

	if (!image_digest_valid(digest))
		return err_new(ERR_BAD_REQUEST,
			       "the archive has a blob with the invalid name '%.80s'", hex);
	return image_blob_has(im->dir, digest) ? NULL : store_content(im, digest, have, &size);
}

/* Stores a file or link of a docker-archive. */
static struct err *store_docker_file(struct import *im, struct archive_entry *entry,
				     const char *name)
{
	char digest[IMAGE_DIGEST_MAX];
	int64_t size;

	if (im->lib->archive_entry_filetype(entry) == AE_IFLNK)
		return docker_archive_add_link(&im->docker, name,
					       im->lib->archive_entry_symlink(entry));
	TRY(store_content(im, NULL, digest, &size));
	return docker_archive_add(&im->docker, name, digest, size);
}

static struct err *read_entries(struct import *im)
{
	static const char blobs[] = "blobs/sha256/";
	struct archive_entry *entry;
	int rc;

	while ((rc = im->lib->archive_read_next_header(im->tar, &entry)) == ARCHIVE_OK ||
	       rc == ARCHIVE_WARN) {
		const char *name = im->lib->archive_entry_pathname(entry);

		mode_t type = im->lib->archive_entry_filetype(entry);

		if (name == NULL || (type != AE_IFREG && type != AE_IFLNK))
			continue;
		if (strncmp(name, "./", 2) == 0)
			name += 2;
		if (type == AE_IFREG && strcmp(name, "index.json") == 0)
			TRY(read_text(im, &im->index));
		else if (type == AE_IFREG && strcmp(name, "manifest.json") == 0)
			TRY(read_text(im, &im->docker.manifest));
		else if (type == AE_IFREG && strncmp(name, blobs, sizeof(blobs) - 1) == 0)
			TRY(store_blob(im, name + sizeof(blobs) - 1));
		else if (strcmp(name, "oci-layout") != 0 && strcmp(name, "repositories") != 0)
			TRY(store_docker_file(im, entry, name));
	}
	return rc == ARCHIVE_EOF ? NULL : archive_error(im);
}

static struct err *list_images(struct arena *a, const struct import *im,
			       struct image_archive_entry **ret, size_t *ret_count)
{
	struct image_archive_entry *list;
	struct image_document d;
	struct bytes text = BYTES(arena_dup(a, im->index.data, im->index.len), im->index.len);

	if (text.len == 0)
		return docker_archive_list(a, &im->docker, im->dir, ret, ret_count);
	TRY(image_document_parse(a, text, &d));
	list = arena_zalloc(a, max(d.entry_count, 1) * sizeof(*list));
	for (size_t i = 0; i < d.entry_count; i++) {
		list[i].name = d.entries[i].name;
		strcpy(list[i].digest, d.entries[i].blob.digest);
	}
	*ret = list;
	*ret_count = d.entry_count;
	return NULL;
}

/* Archives for several architectures may lie in one directory and use the same names. */
static struct err *find_manifest(const char *dir, struct image_archive_entry *entry)
{
	struct image_select s = { .dir = dir };

	if (entry->name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "%s has no name", entry->digest);
	TRY(image_select_run(&s, entry->digest));
	if (!s.fits && strcmp(s.manifest, entry->digest) == 0)
		return err_new(ERR_NOT_FOUND, "it is not for linux/%s", ARCHITECTURE);
	strcpy(entry->manifest, s.manifest);
	return NULL;
}

static void keep_usable(const char *dir, struct image_archive_entry *list, size_t *count)
{
	size_t kept = 0;

	for (size_t i = 0; i < *count; i++) {
		scoped_err struct err *e = find_manifest(dir, &list[i]);

		if (e == NULL)
			list[kept++] = list[i];
		else
			log_warn("ignoring an image in an archive", LOG_STR("image", list[i].name),
				 LOG_ERR(e));
	}
	*count = kept;
}

struct err *image_archive_import(struct arena *a, const char *file, const char *dir,
				 const bool *cancel, struct image_archive_entry **ret,
				 size_t *ret_count)
{
	struct import im = { .dir = dir, .cancel = cancel };
	struct err *e = NULL;

	TRY(archive_library_load(&im.lib));
	im.chunk = mem_alloc(CHUNK_BYTES);
	im.tar = im.lib->archive_read_new();
	im.lib->archive_read_support_filter_gzip(im.tar);
	im.lib->archive_read_support_filter_zstd(im.tar);
	im.lib->archive_read_support_format_tar(im.tar);
	if (im.lib->archive_read_open_filename(im.tar, file, CHUNK_BYTES) != ARCHIVE_OK)
		e = archive_error(&im);
	if (e == NULL)
		e = read_entries(&im);
	if (e == NULL)
		e = list_images(a, &im, ret, ret_count);
	if (e == NULL)
		keep_usable(dir, *ret, ret_count);
	im.lib->archive_read_free(im.tar);
	docker_archive_deinit(&im.docker);
	buf_deinit(&im.index);
	free(im.chunk);
	archive_library_release(&im.lib);
	return e;
}
