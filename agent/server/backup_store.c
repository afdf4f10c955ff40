/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: serves the backups that this node stores for others (docs/internals/agent/backup-store.md).
 *
 *   opening -+-> receiving -> publishing -+-> closing
 *            +-> sending -----------------+
 *
 * An error, or the loss of the client, leads to closing from any state. All calls to the disk are jobs of
 * one thread, which begins with the first request. A transfer has at most one job, and holds two pieces
 * of its file. Its grant is checked before each job. The backups of the cluster need no grant.
 */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/server/server_impl.h"
#include "agent/storage/backups/cluster.h"
#include "api/machinery/space/disks.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "edge/port/gate.h"
#include "net/http/http_guard.h"

#define PIECE_BYTES ((size_t)256 << 10)

struct backup_store {
	char *root;
	struct worker *worker; /* NULL: no request has needed it. */
	struct backup_grants grants;
	size_t transfers;
	bool has_removed_drafts; /* The worker's thread. */
};

struct transfer {
	struct server_stream stream;
	struct agent_server *server;
	struct http_exchange *x; /* NULL: it is answered, or the client is gone. */
	enum { OPENING, RECEIVING, PUBLISHING, SENDING, CLOSING } state;
	bool is_of_cluster, has_job, has_whole_body, awaits_room;
	struct buf received;
	struct loop_timer idle;
	struct loop_later release;
	struct loop_job job;

	/* The job uses these. */
	struct arena arena;
	struct rest_request request;
	bool frees_room;
	uint64_t thresholds[SPACE_UNITS], device; /* Of the agent's directory. */
	struct stored_draft draft;
	int fd;
	int64_t file_bytes, offset, left;
	struct buf piece;
	struct err *error;
};

static struct backup_store *need_store(struct agent_server *s)
{
	if (s->backup_store == NULL) {
		s->backup_store = NEW(struct backup_store);
		s->backup_store->root = mem_printf("%s/" BACKUP_STORE_PATH, s->config.dir);
	}
	return s->backup_store;
}

void server_backup_store_deinit(struct agent_server *s)
{
	struct backup_store *store = s->backup_store;

	if (store == NULL)
		return;
	if (store->worker != NULL)
		worker_free(store->worker);
	backup_grants_deinit(&store->grants);
	free(store->root);
	free(store);
}

/* ---- on the worker's thread ---- */

/* Pruning has to write before it frees anything, so it may go as low as a snapshot. */
static struct err *check_room(const struct transfer *t, uint64_t bytes)
{
	const uint64_t needs[SPACE_UNITS] = { [SPACE_BYTES] = bytes, [SPACE_INODES] = 1 };
	struct disk_space disk;
	struct stat st;

	if (fstat(t->draft.fd, &st) != 0 || !disk_space_read_fd(t->draft.fd, &disk))
		return err_errno(errno, "cannot measure the disk");
	for (enum space_unit unit = 0; unit < SPACE_UNITS; unit++) {
		struct space_account account = space_account_of(&disk, unit);
		struct space_levels levels;

		account.threshold = st.st_dev == t->device ? t->thresholds[unit] : 0;
		levels = space_find_levels(&account);
		if (account.capacity > 0 &&
		    account.available <
			    (t->frees_room ? levels.snapshots : levels.copies) + needs[unit])
			return err_new(ERR_NO_SPACE, "this node has no room for backups");
	}
	return NULL;
}

static struct err *begin_put(struct transfer *t, struct backup_store *store)
{
	if (!store->has_removed_drafts)
		TRY(stored_drafts_remove(store->root));
	store->has_removed_drafts = true;
	return stored_draft_begin(store->root, &t->draft) ?: check_room(t, (uint64_t)t->left);
}

static void keep_prefix(struct stored_listing *listing, const char *prefix)
{
	size_t kept = 0;

	for (size_t i = 0; i < listing->count; i++) {
		if (strncmp(listing->files[i].name, prefix, strlen(prefix)) == 0)
			listing->files[kept++] = listing->files[i];
	}
	listing->count = kept;
}

static struct err *open_file(struct transfer *t, struct backup_store *store)
{
	struct stored_listing listing = { 0 };
	const char *name = t->request.name;

	switch (t->request.verb) {
	case REST_LIST:
		TRY(stored_files_list(&t->arena, store->root, name, &listing));
		keep_prefix(&listing, t->request.prefix ?: "");
		rest_write_listing(&listing, &t->piece);
		return NULL;
	case REST_STAT:
	case REST_GET:
		return stored_file_open(store->root, name, &t->fd, &t->file_bytes);
	case REST_PUT:
		return begin_put(t, store);
	case REST_DELETE:
		return stored_files_remove(store->root, name);
	default:
		return NULL; /* Folders come with their first file. */
	}
}

static struct err *publish_file(struct transfer *t, const char *root)
{
	const struct rest_request *r = &t->request;

	if (r->unless != NULL) {
		struct err *e = stored_file_open(root, r->unless, &t->fd, &t->file_bytes);

		if (e == NULL || e->code != ERR_NOT_FOUND)
			return e ?: err_new(ERR_FORBIDDEN, "the repository has its key");
		err_free(e);
	}
	return stored_draft_publish(&t->draft, root, r->name, r->sha256);
}

static struct err *read_piece(struct transfer *t)
{
	const size_t wanted = (size_t)min(t->left, (int64_t)PIECE_BYTES);
	const ssize_t got = pread(t->fd, buf_reserve(&t->piece, wanted), wanted, t->offset);

	if (got <= 0)
		return err_errno(got < 0 ? errno : EIO, "cannot read %s", t->request.name);
	t->piece.len = (size_t)got;
	t->offset += got;
	t->left -= got;
	return NULL;
}

static void run_job(struct loop_job *job)
{
	struct transfer *t = container_of(job, struct transfer, job);
	struct backup_store *store = t->server->backup_store;

	switch (t->state) {
	case OPENING:
		t->error = open_file(t, store);
		break;
	case RECEIVING:
		t->error =
			check_room(t, t->piece.len) ?: fd_write(t->draft.fd, buf_bytes(&t->piece));
		break;
	case PUBLISHING:
		t->error = publish_file(t, store->root);
		break;
	case SENDING:
		t->error = read_piece(t);
		break;
	case CLOSING:
		stored_draft_end(&t->draft);
		fd_cleanup(&t->fd);
	}
}

/* ---- transfers ---- */

static struct backup_grant *find_grant(const struct agent_server *s, const struct http_exchange *x,
				       const struct rest_request *r)
{
	const struct tls_peer *peer = conn_peer(x->conn);

	if (s->backup_store == NULL || !peer->verified)
		return NULL;
	return backup_grants_find(&s->backup_store->grants, peer->common_name,
				  http_header_get(x, "authorization"), r,
				  loop_now_ms(s->config.loop));
}

static struct err *make_refusal(void)
{
	return err_new(ERR_FORBIDDEN, "the masters have given the client no task that needs this");
}

static struct http_exchange *detach_exchange(struct transfer *t)
{
	struct http_exchange *x = t->x;

	t->x = NULL;
	x->ops = NULL;
	x->data = NULL;
	http_resume(x);
	return x;
}

/* Takes the error. */
static void fail_transfer(struct transfer *t, struct err *e)
{
	struct backup_grant *grant = find_grant(t->server, t->x, &t->request);

	if (e->code == ERR_NO_SPACE && grant != NULL)
		grant->was_full = true;
	if (t->state != SENDING) {
		server_fail(detach_exchange(t), e);
		return;
	}
	http_abort(detach_exchange(t));
	err_free(e);
}

static void begin_sending(struct transfer *t)
{
	const struct bytes range = http_header_get(t->x, "range");
	struct arena *a = &t->x->arena;
	struct http_header length = { BYTES_STR("content-length") };
	bool ends;

	if (!rest_parse_range(range, t->file_bytes, &t->offset, &t->left)) {
		http_reply(detach_exchange(t), 416, "text/plain", BYTES_STR(""));
		return;
	}
	if (range.len > 0)
		http_add_header(
			t->x, "content-range",
			BYTES_STR(arena_printf(a, "bytes %lld-%lld/%lld", (long long)t->offset,
					       (long long)(t->offset + t->left - 1),
					       (long long)t->file_bytes)));
	length.value = BYTES_STR(arena_printf(a, "%lld", (long long)t->left));
	ends = t->request.verb == REST_STAT || t->left == 0;
	t->state = SENDING;
	http_respond(ends ? detach_exchange(t) : t->x, range.len > 0 ? 206 : 200, &length, 1, ends);
}

static void apply_result(struct transfer *t)
{
	const enum rest_verb verb = t->request.verb;

	if (t->state == SENDING) {
		t->awaits_room = !http_write(t->x, buf_bytes(&t->piece));
		if (t->left == 0)
			http_end(detach_exchange(t), NULL, 0);
	} else if (verb == REST_STAT || verb == REST_GET) {
		begin_sending(t);
	} else if (verb == REST_PUT && t->state != PUBLISHING) {
		t->state = RECEIVING;
	} else {
		http_reply(detach_exchange(t), 200,
			   verb == REST_LIST ? REST_LIST_TYPE : "text/plain",
			   verb == REST_LIST ? buf_bytes(&t->piece) : BYTES_STR(""));
	}
}

static void on_job_done(struct loop_job *job);

/* False: the transfer waits for its client. */
static bool prepare_job(struct transfer *t)
{
	const struct buf spare = t->piece;

	if (t->state == SENDING)
		return !t->awaits_room;
	if (t->state != RECEIVING)
		return true;
	if (t->received.len == 0 && t->has_whole_body) {
		t->state = PUBLISHING;
		return true;
	}
	if (t->received.len < PIECE_BYTES && !t->has_whole_body)
		return false;
	t->piece = t->received;
	t->received = spare;
	return true;
}

static void transfer_tick(struct transfer *t)
{
	if (t->has_job)
		return;
	if (t->x != NULL && !t->is_of_cluster && find_grant(t->server, t->x, &t->request) == NULL)
		fail_transfer(t, make_refusal());
	if (t->x == NULL)
		t->state = CLOSING;
	t->has_job = prepare_job(t);
	if (!t->has_job) {
		loop_timer_start(&t->idle, LIMIT_HTTP_WAIT_MS);
		return;
	}
	loop_timer_stop(&t->idle);
	worker_submit(t->server->backup_store->worker, &t->job, run_job, on_job_done);
	if (t->state == RECEIVING)
		http_resume(t->x);
}

/* Not in the callback of the job, since the server may free the worker. */
static void on_release(struct loop_later *later)
{
	struct transfer *t = container_of(later, struct transfer, release);

	t->server->backup_store->transfers--;
	server_stream_end(t->server, &t->stream);
	buf_deinit(&t->received);
	buf_deinit(&t->piece);
	arena_deinit(&t->arena);
	free(t);
}

static void on_job_done(struct loop_job *job)
{
	struct transfer *t = container_of(job, struct transfer, job);
	struct err *e = t->error;

	if (t->state == CLOSING) {
		loop_later(t->server->config.loop, &t->release, on_release);
		return;
	}
	t->error = NULL;
	if (t->x == NULL)
		err_free(e);
	else if (e != NULL)
		fail_transfer(t, e);
	else
		apply_result(t);
	buf_reset(&t->piece);
	t->has_job = false;
	transfer_tick(t);
}

static void on_body(struct http_exchange *x, struct bytes part)
{
	struct transfer *t = x->data;

	if (t->request.verb != REST_PUT)
		return;
	buf_add(&t->received, part.data, part.len);
	if (t->received.len >= PIECE_BYTES)
		http_pause(x);
	transfer_tick(t);
}

static void on_body_end(struct http_exchange *x)
{
	struct transfer *t = x->data;

	t->has_whole_body = true;
	transfer_tick(t);
}

static void on_writable(struct http_exchange *x)
{
	struct transfer *t = x->data;

	t->awaits_room = false;
	transfer_tick(t);
}

static void on_client_gone(struct http_exchange *x, const struct err *e)
{
	struct transfer *t = x->data;

	t->x = NULL;
	transfer_tick(t);
}

static void abort_transfer(struct server_stream *stream)
{
	struct transfer *t = container_of(stream, struct transfer, stream);

	if (t->x == NULL)
		return;
	http_abort(detach_exchange(t));
	transfer_tick(t);
}

static void on_idle(struct loop_timer *timer)
{
	abort_transfer(&container_of(timer, struct transfer, idle)->stream);
}

static void take_thresholds(struct transfer *t, const struct space_disk *disk)
{
	t->device = disk->device;
	for (size_t unit = 0; unit < SPACE_UNITS; unit++)
		t->thresholds[unit] = disk->accounts[unit].threshold;
}

static struct err *admit_task(struct transfer *t, struct http_exchange *x,
			      const struct server_target *target)
{
	const struct backup_grant *grant;

	TRY(rest_parse_request(&t->arena, x->method, target->parts + 1, target->part_count - 1,
			       &t->request));
	grant = find_grant(t->server, x, &t->request);
	if (grant == NULL)
		return make_refusal();
	if (t->request.verb == REST_PUT &&
	    (x->content_length < 0 || x->content_length > LIMIT_BACKUP_PUT_BYTES))
		return err_new(ERR_TOO_LARGE, "a file needs a Content-Length of at most %lld",
			       (long long)LIMIT_BACKUP_PUT_BYTES);
	t->frees_room = grant->access == BACKUP_PRUNE;
	return NULL;
}

struct err *server_backup_check_reader(struct agent_server *s, struct bytes token)
{
	return cluster_backups_have_reader(need_store(s)->root, token)
		       ? NULL
		       : err_new(ERR_UNAUTHORIZED, "Unauthorized");
}

static struct err *admit_for_cluster(struct transfer *t, struct http_exchange *x,
				     const struct server_target *target)
{
	const struct bytes authorization = http_header_get(x, "authorization");
	const bool is_master = server_client_is_master(x) &&
			       bytes_eq_str(authorization, BACKUP_MASTER_AUTHORIZATION);

	if (!is_master)
		TRY(server_backup_check_reader(t->server, gate_find_token(authorization)));
	TRY(cluster_backups_parse_request(&t->arena, x->method, target->parts + 1,
					  target->part_count - 1,
					  server_target_get(target, "sha256"),
					  server_target_get(target, "prefix"), &t->request));
	if (!is_master && !cluster_backups_reader_may(&t->request))
		return err_new(ERR_FORBIDDEN,
			       "this token may only read the backups of the cluster");
	if (t->request.verb == REST_PUT && x->content_length < 0)
		return err_new(ERR_BAD_REQUEST, "a file needs a Content-Length");
	/* A download may take longer than an unknown client gets. */
	http_claim(x, HTTP_READER_PROMPT);
	t->is_of_cluster = true;
	return NULL;
}

static struct err *admit_transfer(struct transfer *t, struct http_exchange *x)
{
	const struct agent_server *s = t->server;
	struct server_target target;

	if (!server_target_parse(&t->arena, x->path, &target))
		return err_new(ERR_BAD_REQUEST, "the path has too many components");
	TRY(cluster_backups_are_meant(target.parts + 1, target.part_count - 1)
		    ? admit_for_cluster(t, x, &target)
		    : admit_task(t, x, &target));
	if (need_store(t->server)->transfers == LIMIT_BACKUP_TRANSFERS || s->closing.has_begun)
		return err_new(ERR_UNAVAILABLE, "this node is busy with other backups");
	t->left = x->content_length;
	if (s->config.disks != NULL)
		take_thresholds(t, space_disk_of(s->config.disks, SPACE_FOR_NODE));
	return NULL;
}

bool server_is_for_backup_store(void *server, const struct http_exchange *x)
{
	return bytes_has_prefix(x->path, BYTES_STR("/" BACKUP_STORE_PATH "/"));
}

void server_backup_store(struct agent_server *s, struct http_exchange *x)
{
	static const struct http_ops ops = { on_body, on_body_end, on_writable, on_client_gone };
	struct transfer *t = NEW(struct transfer);
	struct err *e;

	*t = (struct transfer){ .stream.abort = abort_transfer, .server = s, .x = x, .fd = -1 };
	e = admit_transfer(t, x);
	if (e != NULL) {
		arena_deinit(&t->arena);
		free(t);
		server_fail(x, e);
		return;
	}
	if (s->backup_store->worker == NULL)
		s->backup_store->worker = worker_new(s->config.loop, "backups");
	s->backup_store->transfers++;
	x->ops = &ops;
	x->data = t;
	loop_timer_init(&t->idle, s->config.loop, on_idle);
	server_stream_begin(s, &t->stream);
	transfer_tick(t);
}

void server_backup_grant(struct agent_server *s, struct http_exchange *x,
			 const struct server_target *t)
{
	const struct value grant = volume_document_parse(&x->arena, t->body);
	bool was_full;
	struct err *e = backup_grants_apply(&need_store(s)->grants, &grant,
					    loop_now_ms(s->config.loop), &was_full);

	if (e != NULL)
		server_fail(x, e);
	else
		http_reply(x, 200, "application/json",
			   BYTES_STR(was_full ? "{\"full\":true}" : "{}"));
}
