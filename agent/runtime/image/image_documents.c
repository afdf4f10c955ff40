/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: has a confined process parse a document, and keeps its answer in parsed/.
 *
 * So a start of the agent or of a container needs no process. Those files are only a cache: one that
 * is missing, damaged or of another version is made again.
 */
#include "agent/runtime/image/image_documents.h"

#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_child.h"
#include "base/crc32c.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"

#define PARSE_MS 60000

/* Covers the job too, since a manifest may name any blob as its configuration. */
static uint32_t compute_checksum(const char *job, struct bytes fields)
{
	return crc32c(crc32c(MESSAGE_DOCUMENTS_VERSION, job, strlen(job)), fields.data, fields.len);
}

static bool read_cached(const char *path, const char *job, struct buf *fields)
{
	uint32_t sum;
	scoped_err struct err *e = file_read(path, CHANNEL_BODY_MAX + sizeof(sum), fields);

	if (e != NULL || fields->len < sizeof(sum))
		return false;
	fields->len -= sizeof(sum);
	memcpy(&sum, fields->data + fields->len, sizeof(sum));
	return sum == compute_checksum(job, buf_bytes(fields));
}

static void write_cached(const char *path, const char *job, struct buf *fields)
{
	const uint32_t sum = compute_checksum(job, buf_bytes(fields));

	buf_add(fields, &sum, sizeof(sum));
	err_free(file_write(path, buf_bytes(fields), 0600));
	fields->len -= sizeof(sum);
}

static struct err *load_fields(const char *dir, const char *digest, const char *job,
			       struct buf *fields)
{
	scoped_free char *path = mem_printf("%s/parsed/%s", dir, digest + strlen("sha256:"));
	scoped_image_child child = { .channel.deadline_ms = system_monotonic_ms() + PARSE_MS };
	scoped_arena a = { 0 };
	struct bytes text;

	TRY(image_blob_read(&a, dir, digest, IMAGE_DOCUMENT_MAX, &text));
	if (read_cached(path, job, fields))
		return NULL;
	TRY(image_child_start(&child, job, NULL, 0));
	TRY(channel_send(&child.channel, CHANNEL_REQUEST, text));
	TRY(channel_expect(&child.channel, CHANNEL_DONE));
	buf_reset(fields);
	buf_add(fields, child.channel.body.data, child.channel.body.len);
	write_cached(path, job, fields);
	return NULL;
}

struct err *image_document_read(struct arena *a, const char *dir, const char *digest,
				struct image_document *ret)
{
	struct image_document d = { 0 };
	struct fields f = { .a = a };
	scoped_buf fields = { 0 };

	TRY(load_fields(dir, digest, "document", &fields));
	f.in = buf_bytes(&fields);
	message_document(&f, &d);
	TRY(fields_end(&f));
	*ret = d;
	return NULL;
}

struct err *image_config_read(struct arena *a, const char *dir, const char *digest,
			      struct image_config *ret)
{
	struct image_config c = { 0 };
	struct fields f = { .a = a };
	scoped_buf fields = { 0 };

	TRY(load_fields(dir, digest, "config", &fields));
	f.in = buf_bytes(&fields);
	message_config(&f, &c);
	TRY(fields_end(&f));
	*ret = c;
	return NULL;
}
