/* SPDX-License-Identifier: Apache-2.0 */
/* io: the agent's side of job_archive. Verifies and stores the blobs, and selects the images. */
#include "agent/runtime/image/image_archive.h"

#include <fcntl.h>

#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_child.h"
#include "agent/runtime/image/image_ref.h"
#include "agent/runtime/image/image_select.h"
#include "base/architecture.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

static struct err *answer_request(struct channel *c, const char *dir)
{
	scoped_free char *digest = mem_text(buf_bytes(&c->body));
	const bool has = image_digest_valid(digest) && image_blob_has(dir, digest);

	return channel_send(c, CHANNEL_DONE, BYTES(digest, has ? strlen(digest) : 0));
}

static struct err *receive_content(struct channel *c, struct image_writer *w)
{
	while (c->type == CHANNEL_DATA) {
		TRY(image_writer_add(w, c->body.data, c->body.len));
		TRY(channel_receive(c));
	}
	return channel_check(c, CHANNEL_COMMIT);
}

static struct err *receive_blob(struct channel *c, const char *dir)
{
	scoped_free char *expected = NULL;
	char digest[IMAGE_DIGEST_MAX];
	struct image_writer *w;
	struct err *e;

	TRY(image_writer_open(dir, &w));
	e = receive_content(c, w);
	if (e != NULL) {
		image_writer_abort(w);
		return e;
	}
	if (c->body.len > 0)
		expected = mem_text(BYTES(c->body.data, min(c->body.len, sizeof(digest))));
	TRY(image_writer_commit(w, expected, -1, digest));
	return channel_send(c, CHANNEL_DONE, BYTES_STR(digest));
}

static struct err *receive_blobs(struct channel *c, const char *dir)
{
	for (;;) {
		TRY(channel_receive(c));
		if (c->type == CHANNEL_DONE)
			return NULL;
		TRY(c->type == CHANNEL_REQUEST ? answer_request(c, dir) : receive_blob(c, dir));
	}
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

static struct err *keep_usable(const char *dir, struct image_archive_entry *list, size_t *count)
{
	size_t kept = 0;

	for (size_t i = 0; i < *count; i++) {
		scoped_err struct err *e = find_manifest(dir, &list[i]);

		if (e != NULL && e->code == ERR_IO) /* No fault of the image. */
			return err_new(ERR_IO, "%s", e->message);
		if (e == NULL)
			list[kept++] = list[i];
		else
			log_warn("ignoring an image in an archive", LOG_STR("image", list[i].name),
				 LOG_ERR(e));
	}
	*count = kept;
	return NULL;
}

struct err *image_archive_import(struct arena *a, const char *file, const char *dir,
				 const bool *cancel, struct image_archive_entry **ret,
				 size_t *ret_count)
{
	scoped_image_child child = { .channel.cancel = cancel };
	scoped_fd fd = open(file, O_RDONLY | O_CLOEXEC);
	struct fields f = { .a = a };

	*ret = NULL;
	if (fd < 0)
		return image_path_error("open", file);
	TRY(image_child_start(&child, "archive", &fd, 1));
	TRY(receive_blobs(&child.channel, dir));
	f.in = buf_bytes(&child.channel.body);
	message_archive(&f, ret, ret_count);
	TRY(fields_end(&f));
	return keep_usable(dir, *ret, ret_count);
}
