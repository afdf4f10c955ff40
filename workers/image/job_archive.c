/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads an image archive and hands its blobs to the agent.
 *
 * Reads the tar once. Files in blobs/sha256 are stored if their name is their digest, and
 * index.json is kept. The index then leads to the manifest for this platform. `docker save` of
 * Docker 25 and later writes this layout too.
 *
 * Archives without index.json have the older format "docker-archive": manifest.json names the
 * configuration and layers by path. Their files are stored by their computed digests, and a
 * manifest like that of a registry is generated (image_docker.c).
 */
#include <stdio.h>

#include "workers/image/image_docker.h"
#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_library.h"
#include "agent/runtime/image/image_ref.h"

struct import {
	const struct archive_library *lib;
	struct archive *tar;
	struct channel *channel;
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
	while ((n = im->lib->archive_read_data(im->tar, im->chunk, CHANNEL_CHUNK_BYTES)) > 0) {
		if (text->len + (size_t)n > IMAGE_DOCUMENT_MAX)
			return err_new(ERR_TOO_LARGE, "the archive's index is too large");
		buf_add(text, im->chunk, (size_t)n);
	}
	return n < 0 ? archive_error(im) : NULL;
}

static struct err *ask_agent(struct channel *c, enum channel_type type, const char *digest,
			     char ret_digest[IMAGE_DIGEST_MAX])
{
	TRY(channel_send(c, type, BYTES_STR(digest)));
	TRY(channel_expect(c, CHANNEL_DONE));
	snprintf(ret_digest, IMAGE_DIGEST_MAX, "%.*s", BYTES_ARGS(c->body));
	return NULL;
}

static struct err *store_manifest(void *channel, struct bytes blob,
				  char ret_digest[IMAGE_DIGEST_MAX])
{
	TRY(channel_send(channel, CHANNEL_DATA, blob));
	return ask_agent(channel, CHANNEL_COMMIT, "", ret_digest);
}

/* digest "": accept any content. */
static struct err *store_content(struct import *im, const char *digest,
				 char ret_digest[IMAGE_DIGEST_MAX], int64_t *ret_size)
{
	la_ssize_t n;

	*ret_size = 0;
	while ((n = im->lib->archive_read_data(im->tar, im->chunk, CHANNEL_CHUNK_BYTES)) > 0) {
		TRY(channel_send(im->channel, CHANNEL_DATA, BYTES(im->chunk, (size_t)n)));
		*ret_size += n;
	}
	return n < 0 ? archive_error(im)
		     : ask_agent(im->channel, CHANNEL_COMMIT, digest, ret_digest);
}

static struct err *store_blob(struct import *im, const char *hex)
{
	scoped_free char *digest = mem_printf("sha256:%s", hex);
	char have[IMAGE_DIGEST_MAX];
	int64_t size;

	if (!image_digest_valid(digest))
		return err_new(ERR_BAD_REQUEST,
			       "the archive has a blob with the invalid name '%.80s'", hex);
	TRY(ask_agent(im->channel, CHANNEL_REQUEST, digest, have));
	return have[0] != '\0' ? NULL : store_content(im, digest, have, &size);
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
	TRY(store_content(im, "", digest, &size));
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
		return docker_archive_list(a, &im->docker, ret, ret_count);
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

struct err *job_archive(struct channel *c, struct buf *result)
{
	struct import im = { .channel = c, .docker = { .store = store_manifest, .data = c } };
	struct image_archive_entry *entries = NULL;
	scoped_arena a = { 0 };
	struct err *e = NULL;
	size_t count = 0;

	TRY(archive_library_load(&im.lib));
	TRY(jail_enter(JAIL_STREAMS));
	im.chunk = mem_alloc(CHANNEL_CHUNK_BYTES);
	im.tar = im.lib->archive_read_new();
	im.lib->archive_read_support_filter_gzip(im.tar);
	im.lib->archive_read_support_filter_zstd(im.tar);
	im.lib->archive_read_support_format_tar(im.tar);
	if (im.lib->archive_read_open_fd(im.tar, JOB_FD(0), CHANNEL_CHUNK_BYTES) != ARCHIVE_OK)
		e = archive_error(&im);
	if (e == NULL)
		e = read_entries(&im);
	if (e == NULL)
		e = list_images(&a, &im, &entries, &count);
	if (e == NULL)
		message_archive(&(struct fields){ .out = result }, &entries, &count);
	im.lib->archive_read_free(im.tar);
	docker_archive_deinit(&im.docker);
	buf_deinit(&im.index);
	free(im.chunk);
	return e;
}
