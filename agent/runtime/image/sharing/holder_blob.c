/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: sends a blob of an image to a master, as fast as that reads.
 *
 *   is it a part of the image? open it (pool) -> read a piece (pool) <-> write it
 *
 * The open file outlasts a collection. A blob that turns out to be damaged is removed, so that it is
 * not offered again and the next pull replaces it.
 */
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "agent/runtime/image/image_documents.h"
#include "agent/runtime/image/images_impl.h"
#include "agent/runtime/image/sharing/holder.h"
#include "agent/runtime/image/sharing/parts.h"
#include "base/encoding.h"
#include "base/limits.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define PIECE_BYTES 131072

struct upload {
	struct images *images;
	struct http_exchange *x; /* NULL: the master has left. */
	enum { UPLOAD_READING, UPLOAD_BLOCKED } state;
	struct loop_job job;
	/* The job's, while it runs. */
	char digest[IMAGE_DIGEST_MAX], blob[IMAGE_DIGEST_MAX];
	char *path;
	int fd;
	EVP_MD_CTX *hash;
	ssize_t len; /* Of the piece. */
	uint8_t piece[PIECE_BYTES];
};

static void upload_free(struct upload *u)
{
	struct images *m = u->images;

	if (u->x != NULL)
		u->x->data = NULL;
	if (u->fd >= 0)
		close(u->fd);
	EVP_MD_CTX_free(u->hash);
	free(u->path);
	free(u);
	m->uploads--;
	closing_release(&m->closing);
	images_try_close(m);
}

static void remove_if_damaged(struct upload *u)
{
	uint8_t hash[32];
	char hex[2 * sizeof(hash) + 1];

	EVP_DigestFinal_ex(u->hash, hash, NULL);
	hex_encode(hash, sizeof(hash), hex);
	if (strcmp(hex, u->blob + strlen("sha256:")) == 0)
		return;
	log_warn("removing a damaged blob", LOG_STR("file", u->path));
	unlink(u->path);
}

static void read_piece(struct loop_job *job)
{
	struct upload *u = container_of(job, struct upload, job);

	do
		u->len = read(u->fd, u->piece, sizeof(u->piece));
	while (u->len < 0 && errno == EINTR);
	if (u->len > 0)
		EVP_DigestUpdate(u->hash, u->piece, (size_t)u->len);
	else if (u->len == 0)
		remove_if_damaged(u);
}

static void on_piece(struct loop_job *job);

static void continue_upload(struct upload *u)
{
	u->state = UPLOAD_READING;
	loop_job_submit(u->images->config.loop, &u->job, read_piece, on_piece);
}

static void on_piece(struct loop_job *job)
{
	struct upload *u = container_of(job, struct upload, job);

	if (u->x != NULL && u->len > 0) {
		u->state = UPLOAD_BLOCKED;
		if (http_write(u->x, BYTES(u->piece, (size_t)u->len)))
			continue_upload(u);
		return;
	}
	if (u->x != NULL && u->len == 0)
		http_end(u->x, NULL, 0);
	else if (u->x != NULL)
		http_abort(u->x);
	upload_free(u);
}

static void open_if_wanted(void *data, const char *digest)
{
	struct upload *u = data;

	if (u->fd < 0 && strcmp(digest, u->blob) == 0)
		u->fd = open(u->path, O_RDONLY | O_CLOEXEC);
}

static bool is_manifest_or_index(const char *dir, const char *digest)
{
	scoped_arena a = { 0 };
	struct image_document d;
	scoped_err struct err *e = image_document_read(&a, dir, digest, &d);

	return e == NULL;
}

static void open_blob(struct loop_job *job)
{
	struct upload *u = container_of(job, struct upload, job);
	struct image_select s = { .dir = u->images->config.dir,
				  .visit = open_if_wanted,
				  .data = u };

	err_free(image_select_run(&s, u->digest));
	/* Any image can list the digest of a private one as a layer that is unpacked already. */
	if (u->fd < 0 && !is_manifest_or_index(s.dir, u->blob))
		err_free(image_parts_walk(&s, u->digest));
}

static void on_opened(struct loop_job *job)
{
	struct upload *u = container_of(job, struct upload, job);

	if (u->x != NULL && u->fd >= 0) {
		http_respond(u->x, 200, NULL, 0, false);
		continue_upload(u);
		return;
	}
	if (u->x != NULL)
		http_reply(u->x, 404, "text/plain", BYTES_STR("no such blob"));
	upload_free(u);
}

static void on_writable(struct http_exchange *x)
{
	struct upload *u = x->data;

	if (u != NULL && u->state == UPLOAD_BLOCKED)
		continue_upload(u);
}

static void on_master_gone(struct http_exchange *x, const struct err *e)
{
	struct upload *u = x->data;

	if (u == NULL)
		return;
	u->x = NULL;
	if (u->state == UPLOAD_BLOCKED)
		upload_free(u);
}

struct err *images_send_blob(struct pod_images *base, struct http_exchange *x, const char *digest,
			     const char *blob)
{
	static const struct http_ops ops = { .on_writable = on_writable,
					     .on_done = on_master_gone };
	struct images *m = images_of(base);
	struct upload *u;

	if (!m->index.shares || image_index_find_digest(&m->index, digest) == NULL ||
	    !image_digest_valid(blob))
		return err_new(ERR_NOT_FOUND, "no such blob");
	if (m->uploads >= LIMIT_IMAGE_UPLOADS)
		return err_new(ERR_TOO_MANY_REQUESTS, "is busy");
	u = NEW(struct upload);
	u->images = m;
	u->x = x;
	strcpy(u->digest, digest);
	strcpy(u->blob, blob);
	u->path = image_blob_path(m->config.dir, blob);
	u->fd = -1;
	u->hash = EVP_MD_CTX_new();
	EVP_DigestInit_ex(u->hash, EVP_sha256(), NULL);
	x->ops = &ops;
	x->data = u;
	m->uploads++;
	closing_hold(&m->closing);
	loop_job_submit(m->config.loop, &u->job, open_blob, on_opened);
	return NULL;
}
