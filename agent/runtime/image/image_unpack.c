/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: unpacks a layer by two confined processes.
 *
 *   blob -> job_decompress -> pipe -> SHA-256, here -> pipe -> job_extract -> directory
 *
 * Images share a layer by the digest of its tar. It is computed between the two, so that a blob which
 * takes over either of them still cannot pass for the layer of another image.
 */
#include "agent/runtime/image/image_unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_child.h"
#include "base/encoding.h"
#include "base/limits.h"

#define PIPE_BYTES (1024 * 1024)

struct relay {
	const struct image_unpack *layer;
	struct image_child decompressor, extractor;
	int from[2], to[2]; /* Pipes. to[0] stays open, so that writing raises no SIGPIPE. */
	EVP_MD_CTX *hash;
	uint8_t *chunk;
};

static void close_end(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

static struct err *start_children(struct relay *r)
{
	if (pipe2(r->from, O_CLOEXEC) != 0 || pipe2(r->to, O_CLOEXEC) != 0)
		return err_new(ERR_IO, "cannot make a pipe: %s", strerror(errno));
	/* Smaller pipes work too, with more switches between the processes. */
	fcntl(r->from[0], F_SETPIPE_SZ, PIPE_BYTES);
	fcntl(r->to[0], F_SETPIPE_SZ, PIPE_BYTES);
	TRY(image_child_start(&r->decompressor, "decompress",
			      (const int[]){ r->layer->blob, r->from[1] }, 2));
	close_end(&r->from[1]);
	return image_child_start(&r->extractor, "extract",
				 (const int[]){ r->to[0], r->layer->directory }, 2);
}

static struct err *answer_lookup(struct relay *r)
{
	struct channel *c = &r->extractor.channel;
	struct image_below below = { 0 };
	struct image_lower lower;
	scoped_buf answer = { 0 };
	scoped_arena a = { 0 };

	TRY(channel_check(c, CHANNEL_REQUEST));
	if (r->layer->find_below != NULL)
		TRY(r->layer->find_below(r->layer->data, &below));
	TRY(image_below_find(&a, &below, arena_text(&a, buf_bytes(&c->body)), &lower));
	message_lower(&(struct fields){ .out = &answer }, &lower);
	return channel_send(c, CHANNEL_DONE, buf_bytes(&answer));
}

/* Serves the extractor meanwhile. */
static struct err *wait_for_pipe(struct relay *r, int fd, short events)
{
	struct channel *c = &r->extractor.channel;
	struct pollfd fds[] = { { .fd = c->fd, .events = POLLIN }, { .fd = fd, .events = events } };

	for (;;) {
		TRY(channel_poll(c, fds, ARRAY_SIZE(fds)));
		if (fds[0].revents == 0)
			return NULL;
		TRY(channel_receive(c));
		TRY(answer_lookup(r));
	}
}

static struct err *relay_tar(struct relay *r)
{
	for (int64_t bytes = 0; bytes <= LIMIT_IMAGE_LAYER_BYTES;) {
		ssize_t n;

		TRY(wait_for_pipe(r, r->from[0], POLLIN));
		n = tee(r->from[0], r->to[1], CHANNEL_CHUNK_BYTES, SPLICE_F_NONBLOCK);
		if (n == 0)
			return channel_expect(&r->decompressor.channel, CHANNEL_DONE);
		if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
			TRY(wait_for_pipe(r, r->to[1], POLLOUT));
			continue;
		}
		if (n < 0 || read(r->from[0], r->chunk, (size_t)n) != n)
			return err_new(ERR_IO, "cannot pass on a layer: %s", strerror(errno));
		EVP_DigestUpdate(r->hash, r->chunk, (size_t)n);
		bytes += n;
	}
	return err_new(ERR_TOO_LARGE, "the layer has more than %lld bytes",
		       (long long)LIMIT_IMAGE_LAYER_BYTES);
}

static struct err *check_digest(struct relay *r)
{
	char text[IMAGE_DIGEST_MAX] = "sha256:";
	uint8_t digest[32];

	EVP_DigestFinal_ex(r->hash, digest, NULL);
	hex_encode(digest, sizeof(digest), text + strlen(text));
	if (r->layer->diff_id != NULL && strcmp(text, r->layer->diff_id) != 0)
		return err_new(ERR_CORRUPT, "the layer has the digest %s instead of %s", text,
			       r->layer->diff_id);
	return NULL;
}

static struct err *run_relay(struct relay *r)
{
	TRY(start_children(r));
	TRY(relay_tar(r));
	close_end(&r->to[1]);
	for (;;) {
		TRY(channel_receive(&r->extractor.channel));
		if (r->extractor.channel.type == CHANNEL_DONE)
			return check_digest(r);
		TRY(answer_lookup(r));
	}
}

struct err *image_unpack(const struct image_unpack *layer)
{
	struct relay r = { .layer = layer,
			   .decompressor.channel.cancel = layer->cancel,
			   .extractor.channel.cancel = layer->cancel,
			   .from = { -1, -1 },
			   .to = { -1, -1 },
			   .hash = EVP_MD_CTX_new(),
			   .chunk = mem_alloc(CHANNEL_CHUNK_BYTES) };
	struct err *e;

	EVP_DigestInit_ex(r.hash, EVP_sha256(), NULL);
	e = run_relay(&r);
	image_child_end(&r.decompressor);
	image_child_end(&r.extractor);
	for (size_t i = 0; i < 2; i++) {
		close_end(&r.from[i]);
		close_end(&r.to[i]);
	}
	EVP_MD_CTX_free(r.hash);
	free(r.chunk);
	return e;
}
