/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: sends a file (a snapshot) to a peer, on a separate connection.
 *
 * Sender: preamble, Hello, header and size are sent at once, then chunks. Each is read and hashed
 * on the job pool, the next one when the connection accepts more. The digest follows, and the
 * sender waits for the answer. Receiver: each chunk is hashed and written to a file in the staging
 * directory on the job pool. Meanwhile nothing is read from the connection, so that TCP flow
 * control slows the sender. After the digest the file is synced and delivered; bulk_done sends the
 * answer.
 *
 *   receiver: header -> size -> chunks -> digest -> syncing -> delivered -> (answered)
 *
 * Failure modes: a connection that ends early, stalls for 30 s, or sends a wrong size or digest
 * leaves no file. A second file from the same peer replaces one that is still being received (the
 * sender started again), but is refused with CONFLICT while an earlier one is being installed. At
 * start, files left by a crash are deleted from the staging directory.
 */
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/os/directory.h"
#include "base/os/disk_space.h"
#include "store/raft/peer_tls.h"

#define LOG_COMPONENT "peer"

#define STAGED     "incoming-"
#define LOW_BYTES  ((size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)
#define ANSWER_MAX 1024
/* A file that would leave less free space is refused. */
#define RESERVE_BYTES (16 * 1024 * 1024)

METRIC_COUNTER(bulk_sent, "tripod_peer_bulk_sent_bytes_total", "Bytes of snapshot files sent");
METRIC_COUNTER(bulk_received, "tripod_peer_bulk_received_bytes_total",
	       "Bytes of snapshot files received");

struct bulk_out {
	struct peer *peer;
	struct peer_conn *pc; /* NULL after its end */
	int fd;
	uint64_t size;
	uint64_t read;
	EVP_MD_CTX *md;
	struct loop_job job;
	bool busy;
	bool reported;
	struct blob *chunk;
	struct blob *header;
	struct err *error;
	void (*done)(void *data, const char *peer, const struct err *e);
	void *data;
};

struct bulk_in {
	struct peer *peer;
	struct peer_conn *pc; /* NULL after its end */
	enum { IN_HEADER, IN_SIZE, IN_CHUNKS, IN_DIGEST, IN_SYNC, IN_DELIVERED } state;
	int fd;
	char *path; /* NULL: there is no file, or it has been handed over. */
	uint64_t size;
	uint64_t got;
	struct blob *header;
	struct blob *chunk;
	uint8_t digest[PEER_DIGEST_BYTES];
	EVP_MD_CTX *md;
	struct loop_job job;
	bool busy;
	struct err *error;
};

static struct err busy_sending =
	ERR_STATIC(ERR_CONFLICT, "a file is being sent to this peer already");
static struct err lost =
	ERR_STATIC(ERR_UNAVAILABLE, "the connection ended before the peer had the file");

static EVP_MD_CTX *digest_new(void)
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();

	ASSERT(md != NULL && EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1);
	return md;
}

/* ---- sender ---- */

/* Reports the result once; the rest waits until connection and job have ended. */
static void out_report(struct bulk_out *out, const struct err *e)
{
	if (out->reported)
		return;
	out->reported = true;
	if (out->peer->out == out)
		out->peer->out = NULL;
	out->done(out->data, out->peer->name, e);
}

static void out_check_end(struct bulk_out *out)
{
	if (out->pc != NULL || out->busy)
		return;
	out_report(out, out->error != NULL ? out->error : &lost);
	close(out->fd);
	EVP_MD_CTX_free(out->md);
	blob_unref(out->chunk);
	blob_unref(out->header);
	err_free(out->error);
	free(out);
}

static void read_chunk(struct loop_job *job)
{
	struct bulk_out *out = container_of(job, struct bulk_out, job);
	size_t len = (size_t)min((uint64_t)PEER_CHUNK_BYTES, out->size - out->read);
	ssize_t n;

	out->chunk = blob_new_uninit(len);
	for (size_t done = 0; done < len; done += (size_t)n) {
		n = pread(out->fd, out->chunk->data + done, len - done, (off_t)(out->read + done));
		if (n < 0 && errno == EINTR) {
			n = 0;
		} else if (n <= 0) {
			out->error =
				n < 0 ? err_errno(errno, "cannot read the file")
				      : err_new(ERR_IO, "the file was truncated while it was read");
			return;
		}
	}
	EVP_DigestUpdate(out->md, out->chunk->data, len);
}

static void out_pump(struct bulk_out *out);

static void chunk_was_read(struct loop_job *job)
{
	struct bulk_out *out = container_of(job, struct bulk_out, job);
	struct peer_tls *t = out->peer->t;
	struct blob *chunk = out->chunk;
	uint8_t len[4];

	out->busy = false;
	t->bulks--;
	out->chunk = NULL;
	if (out->error != NULL && out->pc != NULL)
		peer_conn_fail(out->pc, err_new(out->error->code, "%s", out->error->message));
	if (out->pc == NULL || out->pc->state == PEER_CONN_CLOSING) {
		blob_unref(chunk);
		out_check_end(out);
		peer_stop_check(t);
		return;
	}
	peer_wire_u32(len, chunk->len);
	conn_write(out->pc->conn, BYTES(len, sizeof(len)));
	conn_write_blob(out->pc->conn, chunk, 0, chunk->len);
	out->read += chunk->len;
	metric_add(&bulk_sent, chunk->len);
	blob_unref(chunk);
	loop_timer_start(&out->pc->deadline, PEER_BULK_STALL_MS);
	out_pump(out);
}

static void send_digest(struct bulk_out *out)
{
	uint8_t digest[PEER_DIGEST_BYTES];

	EVP_DigestFinal_ex(out->md, digest, NULL);
	peer_conn_frame(out->pc, BYTES(NULL, 0));
	peer_conn_frame(out->pc, BYTES(digest, sizeof(digest)));
	loop_timer_start(&out->pc->deadline, PEER_BULK_ANSWER_MS);
	out->read = UINT64_MAX;
}

static void out_pump(struct bulk_out *out)
{
	if (out->busy || out->read == UINT64_MAX || conn_write_pending(out->pc->conn) >= LOW_BYTES)
		return;
	if (out->read == out->size) {
		send_digest(out);
		return;
	}
	out->busy = true;
	out->peer->t->bulks++;
	loop_job_submit(out->peer->t->loop, &out->job, read_chunk, chunk_was_read);
}

struct err *peer_bulk_send(struct peer *peer, struct bytes header, const char *path,
			   void (*done)(void *data, const char *peer, const struct err *e),
			   void *data)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	struct peer_conn *pc;
	struct bulk_out *out;
	struct stat st;

	if (peer->out != NULL)
		return &busy_sending;
	if (header.len > PEER_BULK_HEADER_MAX)
		return err_new(ERR_TOO_LARGE, "header of %zu bytes", header.len);
	if (fd < 0 || fstat(fd, &st) != 0)
		return err_errno(errno, "cannot open '%s'", path);
	TRY(peer_connect(peer, PEER_BULK, &pc));
	out = NEW(struct bulk_out);
	out->peer = peer;
	out->pc = pc;
	out->fd = fd;
	fd = -1;
	out->size = (uint64_t)st.st_size;
	out->md = digest_new();
	out->header = blob_new(header.data, header.len);
	out->done = done;
	out->data = data;
	pc->out = out;
	peer->out = out;
	return NULL;
}

void peer_bulk_opened(struct peer_conn *pc)
{
	uint8_t size[8];

	peer_conn_frame(pc, blob_bytes(pc->out->header));
	peer_wire_u64(size, pc->out->size);
	peer_conn_frame(pc, BYTES(size, sizeof(size)));
}

static struct err *take_answer(struct peer_conn *pc, struct bytes frame)
{
	struct err *e = NULL;

	if (frame.len == 0)
		return err_new(ERR_PROTOCOL, "empty answer");
	if (frame.data[0] >= ERR_CODE_COUNT)
		return err_new(ERR_PROTOCOL, "answer with unknown code %u", frame.data[0]);
	if (frame.data[0] != ERR_OK)
		e = err_new(frame.data[0], "the peer refused the file: %.*s", (int)frame.len - 1,
			    (const char *)frame.data + 1);
	else if (pc->out->read != UINT64_MAX)
		return err_new(ERR_PROTOCOL, "answer before the end of the file");
	out_report(pc->out, e);
	err_free(e);
	peer_conn_close(pc);
	return NULL;
}

/* ---- receiver ---- */

static void in_free(struct bulk_in *in)
{
	if (in->fd >= 0)
		close(in->fd);
	if (in->path != NULL)
		unlink(in->path);
	free(in->path);
	EVP_MD_CTX_free(in->md);
	blob_unref(in->header);
	blob_unref(in->chunk);
	err_free(in->error);
	free(in);
}

/* A delivered file stays until bulk_done; any other one is deleted with its connection. */
static void in_check_end(struct bulk_in *in)
{
	if (in->pc != NULL || in->busy || in->state == IN_DELIVERED)
		return;
	if (in->peer->incoming == in)
		in->peer->incoming = NULL;
	in_free(in);
}

static void send_answer(struct peer_conn *pc, const struct err *e)
{
	uint8_t frame[ANSWER_MAX];
	size_t len = e != NULL ? min(strlen(e->message), sizeof(frame) - 1) : 0;

	if (pc->state != PEER_CONN_UP)
		return;
	frame[0] = (uint8_t)(e != NULL ? e->code : ERR_OK);
	memcpy(frame + 1, e != NULL ? e->message : "", len);
	peer_conn_frame(pc, BYTES(frame, 1 + len));
	peer_conn_close(pc);
}

/* Sends the reason to the sender and ends the transfer; owns e. */
static void in_refuse(struct bulk_in *in, struct err *e)
{
	log_warn("refused a file", LOG_STR("peer", in->peer->name), LOG_ERR(e));
	if (in->pc != NULL)
		send_answer(in->pc, e);
	err_free(e);
}

static void in_job(struct bulk_in *in, void (*work)(struct loop_job *job),
		   void (*done)(struct loop_job *job))
{
	in->busy = true;
	in->peer->t->bulks++;
	in->pc->held = true;
	conn_pause(in->pc->conn);
	loop_job_submit(in->peer->t->loop, &in->job, work, done);
}

/* False: the transfer has ended meanwhile, or ends here. */
static bool in_job_ended(struct bulk_in *in)
{
	struct peer_tls *t = in->peer->t;
	struct err *e = in->error;

	in->busy = false;
	in->error = NULL;
	t->bulks--;
	if (in->pc == NULL || in->pc->state == PEER_CONN_CLOSING) {
		err_free(e);
		in_check_end(in);
		peer_stop_check(t);
		return false;
	}
	in->pc->held = false;
	if (e == NULL)
		return true;
	in_refuse(in, e);
	return false;
}

static void write_chunk(struct loop_job *job)
{
	struct bulk_in *in = container_of(job, struct bulk_in, job);
	ssize_t n;

	for (size_t done = 0; done < in->chunk->len; done += (size_t)n) {
		n = pwrite(in->fd, in->chunk->data + done, in->chunk->len - done,
			   (off_t)(in->got + done));
		if (n < 0 && errno == EINTR) {
			n = 0;
		} else if (n < 0) {
			in->error = err_errno(errno, "cannot write '%s'", in->path);
			return;
		}
	}
	EVP_DigestUpdate(in->md, in->chunk->data, in->chunk->len);
}

static void chunk_was_written(struct loop_job *job)
{
	struct bulk_in *in = container_of(job, struct bulk_in, job);

	in->got += in->chunk->len;
	metric_add(&bulk_received, in->chunk->len);
	blob_unref(in->chunk);
	in->chunk = NULL;
	if (!in_job_ended(in))
		return;
	loop_timer_start(&in->pc->deadline, PEER_BULK_STALL_MS);
	peer_conn_input(in->pc);
	if (in->pc != NULL && !in->pc->held && in->pc->state == PEER_CONN_UP)
		conn_resume(in->pc->conn);
}

static void sync_file(struct loop_job *job)
{
	struct bulk_in *in = container_of(job, struct bulk_in, job);
	uint8_t digest[PEER_DIGEST_BYTES];

	EVP_DigestFinal_ex(in->md, digest, NULL);
	if (memcmp(digest, in->digest, sizeof(digest)) != 0)
		in->error = err_new(ERR_CORRUPT, "the digest does not match");
	else if (fdatasync(in->fd) != 0)
		in->error = err_errno(errno, "cannot sync '%s'", in->path);
}

static void file_was_synced(struct loop_job *job)
{
	struct bulk_in *in = container_of(job, struct bulk_in, job);
	struct peer_tls *t = in->peer->t;
	scoped_free char *path = NULL;

	if (!in_job_ended(in))
		return;
	loop_timer_stop(&in->pc->deadline);
	conn_resume(in->pc->conn); /* Reading on detects the end of the connection. */
	if (t->on_bulk == NULL) {
		in_refuse(in, err_new(ERR_UNAVAILABLE, "this member accepts no files"));
		return;
	}
	close(in->fd);
	in->fd = -1;
	in->state = IN_DELIVERED;
	path = in->path;
	in->path = NULL;
	t->on_bulk(t->bulk_data, in->peer->name, blob_bytes(in->header), path);
}

static struct err *take_size(struct bulk_in *in, struct bytes frame)
{
	struct peer_tls *t = in->peer->t;
	struct disk_space disk;

	if (frame.len != 8)
		return err_new(ERR_PROTOCOL, "size of %zu bytes", frame.len);
	in->size = peer_wire_get_u64(frame.data);
	if (t->staging == NULL || t->on_bulk == NULL) {
		in_refuse(in, err_new(ERR_UNAVAILABLE, "this member accepts no files"));
		return NULL;
	}
	if (in->size > (uint64_t)LIMIT_PEER_BULK_BYTES) {
		in_refuse(in, err_new(ERR_TOO_LARGE, "a file of %llu bytes",
				      (unsigned long long)in->size));
		return NULL;
	}
	/* The receiver copies the contents elsewhere before the file is deleted. */
	if (disk_space_read(t->staging, &disk) && 2 * in->size + RESERVE_BYTES > disk.available) {
		in_refuse(in, err_new(ERR_NO_SPACE, "no space for %llu bytes",
				      (unsigned long long)in->size));
		return NULL;
	}
	in->path = mem_printf("%s/" STAGED "%s-%llu", t->staging, in->peer->name,
			      (unsigned long long)t->bulk_number++);
	in->fd = open(in->path, O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
	if (in->fd < 0) {
		in_refuse(in, err_errno(errno, "cannot create '%s'", in->path));
		return NULL;
	}
	in->md = digest_new();
	in->state = IN_CHUNKS;
	return NULL;
}

static struct err *take_chunk(struct bulk_in *in, struct bytes frame)
{
	if (frame.len == 0) {
		if (in->got != in->size)
			return err_new(ERR_PROTOCOL, "end after %llu of %llu bytes",
				       (unsigned long long)in->got, (unsigned long long)in->size);
		in->state = IN_DIGEST;
		return NULL;
	}
	if (frame.len > in->size - in->got)
		return err_new(ERR_PROTOCOL, "more than the %llu bytes that were announced",
			       (unsigned long long)in->size);
	in->chunk = blob_new(frame.data, frame.len);
	in_job(in, write_chunk, chunk_was_written);
	return NULL;
}

static struct err *take_piece(struct bulk_in *in, struct bytes frame)
{
	switch (in->state) {
	case IN_HEADER:
		in->header = blob_new(frame.data, frame.len);
		in->state = IN_SIZE;
		return NULL;
	case IN_SIZE:
		return take_size(in, frame);
	case IN_CHUNKS:
		return take_chunk(in, frame);
	case IN_DIGEST:
		if (frame.len != PEER_DIGEST_BYTES)
			return err_new(ERR_PROTOCOL, "digest of %zu bytes", frame.len);
		memcpy(in->digest, frame.data, frame.len);
		in->state = IN_SYNC;
		in_job(in, sync_file, file_was_synced);
		return NULL;
	case IN_SYNC:
	case IN_DELIVERED:
		break;
	}
	return err_new(ERR_PROTOCOL, "a frame after the end");
}

void peer_bulk_answer(struct peer *peer, const struct err *e)
{
	struct bulk_in *in = peer->incoming;

	if (in == NULL || in->state != IN_DELIVERED)
		return;
	peer->incoming = NULL;
	if (in->pc != NULL) {
		in->pc->incoming = NULL;
		send_answer(in->pc, e);
	}
	in_free(in);
}

/* ---- both ---- */

void peer_bulk_established(struct peer_conn *pc)
{
	struct peer *peer = pc->peer;
	struct bulk_in *in;

	loop_timer_start(&pc->deadline, PEER_BULK_STALL_MS);
	if (pc->initiator) {
		out_pump(pc->out);
		return;
	}
	if (peer->incoming != NULL && peer->incoming->state == IN_DELIVERED) {
		send_answer(pc, &(struct err)ERR_STATIC(ERR_CONFLICT,
							"an earlier file is being installed"));
		return;
	}
	if (peer->incoming != NULL && peer->incoming->pc != NULL)
		peer_conn_fail(peer->incoming->pc, err_new(ERR_CANCELED, "the sender began again"));
	in = NEW(struct bulk_in);
	in->peer = peer;
	in->pc = pc;
	in->fd = -1;
	pc->incoming = in;
	peer->incoming = in;
}

uint32_t peer_bulk_frame_max(const struct peer_conn *pc)
{
	if (pc->initiator)
		return ANSWER_MAX;
	if (pc->incoming != NULL && pc->incoming->state == IN_HEADER)
		return PEER_BULK_HEADER_MAX;
	return PEER_CHUNK_BYTES;
}

struct err *peer_bulk_frame(struct peer_conn *pc, struct bytes frame)
{
	if (pc->initiator)
		return take_answer(pc, frame);
	if (pc->incoming == NULL)
		return NULL; /* Already answered; the rest is discarded. */
	return take_piece(pc->incoming, frame);
}

void peer_bulk_writable(struct peer_conn *pc)
{
	if (pc->initiator && pc->state == PEER_CONN_UP)
		out_pump(pc->out);
}

void peer_bulk_gone(struct peer_conn *pc, const struct err *e)
{
	if (pc->out != NULL) {
		struct bulk_out *out = pc->out;

		out->pc = NULL;
		if (!out->busy && out->error == NULL && e != NULL)
			out->error = err_new(e->code, "cannot send a file to '%s': %s",
					     out->peer->name, e->message);
		out_check_end(out);
	}
	if (pc->incoming != NULL) {
		pc->incoming->pc = NULL;
		in_check_end(pc->incoming);
	}
}

void peer_bulk_forget(struct peer *peer)
{
	if (peer->incoming != NULL)
		in_free(peer->incoming);
	peer->incoming = NULL;
}

void peer_bulk_staging(struct peer_tls *t, const char *dir)
{
	scoped_dir *d = opendir(dir); /* Receiving reports a failure. */

	free(t->staging);
	t->staging = mem_strdup(dir);
	DIR_FOR(entry, d) {
		if (strncmp(entry->d_name, STAGED, strlen(STAGED)) == 0)
			unlinkat(dirfd(d), entry->d_name, 0);
	}
}
