/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: maintenance.Snapshot: streams a consistent copy of the store.
 *
 * A read barrier comes first, which etcd lacks. The call continues when that fails: the copy of a slow
 * or cut-off member may be all that is left of the cluster.
 *
 * The store creates a file. It is read in pieces on the job pool, and each piece is sent when gRPC
 * accepts it, so that a slow client costs one piece of memory. The last piece is followed by the 32
 * bytes of the SHA-256, as in etcd. The content is the store's own database, not etcd's backend, as
 * the version field of every message shows.
 *
 * In a full cluster, a copy with Secrets that are not encrypted goes only to a client that presents
 * root_key_proof() as its bearer token. Tripod's own commands do, since they run on a master.
 *
 * Failures: a file that cannot be created or read ends the call. So does a client that disconnects,
 * after the current job.
 *
 *   MAKING -> READING <-> WAITING        WAITING: gRPC's queue is full
 *      \         \          /
 *       +---------+--> OVER <+
 */
#include "store/etcd/etcd_snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"
#include "base/sm.h"
#include "store/encryption/root_key.h"
#include "store/etcd/etcd_service.h"

#define LOG_COMPONENT "etcd"
#define PIECE_BYTES   (64 * 1024)
#define BARRIER_MS    3000

static const char format_version[] = "tripod-snapshot-1";

enum { MAKING, READING, WAITING, OVER };
static const struct sm_state states[] = {
	[MAKING] = { .name = "making", .allowed = SM_TO(READING) | SM_TO(OVER) },
	[READING] = { .name = "reading", .allowed = SM_TO(READING) | SM_TO(WAITING) | SM_TO(OVER) },
	[WAITING] = { .name = "waiting", .allowed = SM_TO(READING) | SM_TO(OVER) },
	[OVER] = { .name = "over", .final = true },
};
static const struct sm_conf conf = { .name = "etcd-snapshot",
				     .states = states,
				     .count = ARRAY_SIZE(states) };

struct snapshot {
	struct etcd_stream base;
	struct etcd_server *server;
	struct grpc_call *call; /* NULL: the call has ended. */
	struct sm sm;
	struct store_barrier barrier;
	struct store_snapshot made;
	bool have_file;
	char *authorization; /* The header as the client has sent it. */
	bool needs_proof;
	struct loop_job job;
	int fd;
	int64_t offset;
	uint8_t *piece;
	struct err *error; /* Error of the job. */
	size_t piece_len;
};

static void snapshot_tick(struct snapshot *s);

/* Frees the struct when nothing is pending and the call has ended. */
static void snapshot_free(struct snapshot *s)
{
	struct etcd_server *server = s->server;

	list_remove(&s->base.link);
	if (s->fd >= 0)
		close(s->fd);
	if (s->have_file)
		store_snapshot_free(&s->made);
	err_free(s->error);
	free(s->piece);
	free(s->authorization);
	free(s);
	etcd_release(server);
}

static void finish_call(struct snapshot *s, struct err *e)
{
	struct grpc_call *call = s->call;

	sm_move(&s->sm, OVER);
	s->call = NULL;
	snapshot_free(s);
	call->data = NULL;
	grpc_finish(call, e);
}

/* Returns false if the next piece must wait. */
static bool send_piece(struct snapshot *s, const uint8_t *data, size_t len)
{
	Etcdserverpb__SnapshotResponse response = ETCDSERVERPB__SNAPSHOT_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	etcd_header_fill(s->server, s->made.revision, &header);
	response.header = &header;
	response.remaining_bytes = (uint64_t)(s->made.size - s->offset);
	response.blob.data = (uint8_t *)data;
	response.blob.len = len;
	response.version = (char *)format_version;
	return grpc_send(s->call, &response.base);
}

/* Blocks. */
static struct err *check_proof(const struct snapshot *s)
{
	char proof[ROOT_KEY_PROOF_BYTES];
	scoped_free char *expected = NULL;

	if (s->server->vault == NULL)
		return &etcd_err_plain_snapshot;
	TRY(root_key_proof(s->server->vault->pki, proof));
	expected = mem_printf("Bearer %s", proof);
	return bytes_eq_consttime(BYTES_STR(expected), BYTES_STR(s->authorization))
		       ? NULL
		       : &etcd_err_plain_snapshot;
}

/* On the job pool. */
static void read_work(struct loop_job *job)
{
	struct snapshot *s = container_of(job, struct snapshot, job);
	ssize_t n;

	if (s->fd < 0 && s->needs_proof)
		s->error = check_proof(s);
	if (s->error != NULL)
		return;
	if (s->fd < 0) {
		s->fd = open(s->made.path, O_RDONLY | O_CLOEXEC);
		if (s->fd < 0) {
			s->error = err_errno(errno, "cannot open snapshot '%s'", s->made.path);
			return;
		}
	}
	n = pread(s->fd, s->piece, (size_t)min(PIECE_BYTES, s->made.size - s->offset), s->offset);
	if (n < 0)
		s->error = err_errno(errno, "cannot read snapshot '%s'", s->made.path);
	else if (n == 0 && s->offset < s->made.size)
		s->error = err_new(ERR_IO, "snapshot '%s' was truncated", s->made.path);
	else
		s->piece_len = (size_t)n;
}

static void read_done(struct loop_job *job)
{
	struct snapshot *s = container_of(job, struct snapshot, job);

	if (s->call == NULL) {
		sm_move(&s->sm, OVER);
		snapshot_free(s);
	} else {
		snapshot_tick(s);
	}
}

/* A piece was read, or gRPC accepts more. */
static void snapshot_tick(struct snapshot *s)
{
	bool writable;

	if (sm_state(&s->sm) == WAITING) {
		sm_move(&s->sm, READING);
		loop_job_submit(s->server->loop, &s->job, read_work, read_done);
		return;
	}
	if (s->error != NULL) {
		struct err *e = s->error;

		s->error = NULL;
		log_warn("snapshot not sent", LOG_ERR(e));
		finish_call(s, e);
		return;
	}
	s->offset += (int64_t)s->piece_len;
	writable = send_piece(s, s->piece, s->piece_len);
	if (s->offset == s->made.size) {
		send_piece(s, s->made.sha256, sizeof(s->made.sha256));
		finish_call(s, NULL);
		return;
	}
	sm_move(&s->sm, writable ? READING : WAITING);
	if (writable)
		loop_job_submit(s->server->loop, &s->job, read_work, read_done);
}

static bool has_plain_secrets(const struct snapshot *s)
{
	struct store_status *status = arena_alloc(s->call->arena, sizeof(*status));

	store_status_get(s->server->store, status);
	return s->server->is_guarded &&
	       !etcd_guard_is_sealed(vault_newest(s->server->vault), status);
}

static void on_made(struct store_snapshot *made, const struct err *e)
{
	struct snapshot *s = container_of(made, struct snapshot, made);

	s->have_file = e == NULL;
	if (s->call == NULL) {
		sm_move(&s->sm, OVER);
		snapshot_free(s);
		return;
	}
	if (e != NULL) {
		finish_call(s, etcd_error(e));
		return;
	}
	s->needs_proof |= has_plain_secrets(s); /* Encryption may have been turned off meanwhile. */
	s->piece = mem_alloc(PIECE_BYTES);
	sm_move(&s->sm, READING);
	loop_job_submit(s->server->loop, &s->job, read_work, read_done);
}

static void on_barrier(struct store_barrier *b, const struct err *e, int64_t revision)
{
	struct snapshot *s = container_of(b, struct snapshot, barrier);

	if (s->call == NULL) {
		sm_move(&s->sm, OVER);
		snapshot_free(s);
		return;
	}
	s->needs_proof = has_plain_secrets(s);
	if (e != NULL)
		log_warn("a snapshot may lack acknowledged writes", LOG_ERR(e));
	store_snapshot_submit(s->server->store, &s->made);
}

/* The call was ended by the client or by the server's shutdown. A running job frees the struct
 * later. */
static void detach_call(struct snapshot *s)
{
	s->call->data = NULL;
	s->call = NULL;
	if (sm_state(&s->sm) == WAITING) {
		sm_move(&s->sm, OVER);
		snapshot_free(s);
	} else {
		list_remove(&s->base.link);
	}
}

static void on_server_close(struct etcd_stream *base, struct err *e)
{
	struct snapshot *s = container_of(base, struct snapshot, base);
	struct grpc_call *call = s->call;

	detach_call(s);
	grpc_finish(call, e);
}

void etcd_snapshot_on_message(struct grpc_call *call, const ProtobufCMessage *message)
{
	const struct bytes authorization = http_header_get(call->exchange, "authorization");
	struct snapshot *s = NEW(struct snapshot);

	s->authorization = mem_printf("%.*s", BYTES_ARGS(authorization));
	s->server = etcd_of(call);
	s->call = call;
	s->fd = -1;
	s->base.finish = on_server_close;
	list_push_back(&s->server->streams, &s->base.link);
	sm_init(&s->sm, &conf, MAKING);
	call->data = s;
	s->made.loop = call->loop;
	s->made.done = on_made;
	s->barrier.loop = call->loop;
	s->barrier.timeout_ms = BARRIER_MS;
	s->barrier.done = on_barrier;
	etcd_hold(s->server);
	store_barrier_submit(s->server->store, &s->barrier);
}

void etcd_snapshot_on_writable(struct grpc_call *call)
{
	struct snapshot *s = call->data;

	if (s != NULL && sm_state(&s->sm) == WAITING)
		snapshot_tick(s);
}

void etcd_snapshot_on_done(struct grpc_call *call)
{
	if (call->data != NULL)
		detach_call(call->data);
}
