/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see transfer.h.
 *
 *   client --- body ---> relay --- socket ---> thread
 *          <-- response --     <-- struct answer, then its bytes
 *
 * Each side pauses while the other is behind, so a transfer holds a few pieces of its file. The relay
 * ends a transfer by closing the socket, which makes the next call of the thread fail.
 */
#include "daemon/backups/transfer.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "net/http/http_guard.h"

#define STALLED_MS  (5 * 60 * 1000) /* A slow disk may need minutes to sync a large file. */
#define STACK_BYTES ((size_t)1 << 20)
#define WAIT_MS     10
#define PARTS_MAX   5

struct answer {
	int status;
	int64_t bytes; /* That follow; for a stat, those of the file. */
	int64_t offset, file_bytes;
};

static pthread_mutex_t grants_lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- the thread ---- */

static struct err closed = ERR_STATIC(ERR_CLOSED, "the client is gone");

static struct err *read_socket(struct transfer *t, void *to, size_t len, int flags)
{
	for (size_t got = 0; got < len;) {
		const ssize_t n = recv(t->socket, (char *)to + got, len - got, flags);

		if (n == 0 || (n < 0 && errno != EINTR))
			return &closed;
		got += (size_t)max(n, 0);
	}
	return NULL;
}

struct err *transfer_receive(struct transfer *t, void *to, size_t len)
{
	return read_socket(t, to, len, 0);
}

/* A peek returns what has arrived so far, whatever its flags. */
struct err *transfer_peek(struct transfer *t, void *to, size_t len)
{
	struct pollfd end = { t->socket, POLLRDHUP };

	while (recv(t->socket, to, len, MSG_PEEK | MSG_DONTWAIT) < (ssize_t)len)
		if (poll(&end, 1, WAIT_MS) > 0)
			return &closed;
	return NULL;
}

struct err *transfer_send(struct transfer *t, struct bytes piece)
{
	for (size_t sent = 0; sent < piece.len;) {
		const ssize_t n =
			send(t->socket, piece.data + sent, piece.len - sent, MSG_NOSIGNAL);

		if (n < 0 && errno != EINTR)
			return &closed;
		sent += (size_t)max(n, 0);
	}
	return NULL;
}

static struct err *send_answer(struct transfer *t, int status, int64_t bytes, int64_t offset,
			       int64_t file_bytes)
{
	struct answer answer;

	ASSERT(!t->is_answered);
	t->is_answered = true;
	memset(&answer, 0, sizeof(answer));
	answer.status = status;
	answer.bytes = bytes;
	answer.offset = offset;
	answer.file_bytes = file_bytes;
	return transfer_send(t, BYTES(&answer, sizeof(answer)));
}

static struct err *send_text(struct transfer *t, int status, struct bytes text)
{
	return send_answer(t, status, (int64_t)text.len, 0, 0) ?: transfer_send(t, text);
}

struct err *transfer_answer_text(struct transfer *t, struct bytes text)
{
	return send_text(t, 200, text);
}

struct err *transfer_answer_file(struct transfer *t, int64_t file_bytes, int64_t *ret_offset,
				 int64_t *ret_bytes)
{
	int64_t bytes;

	*ret_offset = *ret_bytes = 0;
	if (!rest_parse_range(BYTES_STR(t->range), file_bytes, ret_offset, &bytes))
		return send_text(t, 416, BYTES_STR(""));
	if (t->request.verb == REST_GET)
		*ret_bytes = bytes;
	return send_answer(t, t->range[0] != '\0' ? 206 : 200, bytes, *ret_offset, file_bytes);
}

static void free_transfer(struct transfer *t)
{
	arena_deinit(&t->arena);
	free(t);
}

/* Closing a socket with unread input would discard the answer too. */
static void drain_socket(int socket)
{
	char rest[4096];

	shutdown(socket, SHUT_WR);
	while (recv(socket, rest, sizeof(rest), 0) > 0)
		continue;
}

static void *run_thread(void *data)
{
	struct transfer *t = data;
	struct transfer_lane *lane = t->lane;
	struct err *e;

	pthread_setname_np(pthread_self(), "backups");
	setpriority(PRIO_PROCESS, (id_t)gettid(), 0); /* The loop of the API has a higher one. */
	e = lane->serve(t);
	if (!t->is_answered)
		err_free(send_text(t, err_code_http(e != NULL ? e->code : ERR_OK),
				   BYTES_STR(e != NULL ? e->message : "")));
	err_free(e);
	drain_socket(t->socket);
	close(t->socket);
	free_transfer(t);
	lane->threads--;
	return NULL;
}

/* It inherits the blocked signals of the loop's thread. */
static struct err *start_thread(struct transfer *t)
{
	pthread_attr_t attributes;
	pthread_t thread;
	int eno;

	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	eno = pthread_create(&thread, &attributes, run_thread, t);
	pthread_attr_destroy(&attributes);
	return eno != 0 ? err_errno(eno, "cannot start a thread") : NULL;
}

void transfer_lane_wait(const struct transfer_lane *lane, int ms)
{
	for (; lane->threads > 0 && ms > 0; ms -= WAIT_MS)
		poll(NULL, 0, WAIT_MS);
}

/* ---- grants ---- */

static void reply_with_error(struct http_exchange *x, const struct err *e)
{
	http_reply(x, err_code_http(e->code), "text/plain; charset=utf-8", BYTES_STR(e->message));
}

void transfer_answer_grant(struct backup_grants *g, struct http_exchange *x, struct bytes body)
{
	const struct value grant = volume_document_parse(&x->arena, body);
	scoped_err struct err *e = NULL;
	bool was_full;

	pthread_mutex_lock(&grants_lock);
	e = backup_grants_apply(g, &grant, loop_now_ms(x->loop), &was_full);
	pthread_mutex_unlock(&grants_lock);
	if (e != NULL)
		reply_with_error(x, e);
	else
		http_reply(x, 200, "application/json",
			   BYTES_STR(was_full ? "{\"full\":true}" : "{}"));
}

/* With the lock. */
static struct backup_grant *find_grant(const struct backup_grants *g, const struct http_exchange *x,
				       const struct rest_request *r)
{
	const struct tls_peer *peer = conn_peer(x->conn);

	return peer->verified ? backup_grants_find(g, peer->common_name,
						   http_header_get(x, "authorization"), r,
						   loop_now_ms(x->loop))
			      : NULL;
}

static struct err no_grant =
	ERR_STATIC(ERR_FORBIDDEN, "the masters have given the client no task that needs this");

struct transfer *transfer_new(void)
{
	struct transfer *t = NEW(struct transfer);

	t->target = "";
	return t;
}

/* The names of restic need no escapes. */
static struct err *parse_request(struct transfer *t, const struct http_exchange *x)
{
	char *rest = arena_text(&t->arena, x->path);
	const char *parts[PARTS_MAX + 1] = { 0 };
	size_t count = 0;

	*strchrnul(rest, '?') = '\0';
	while (rest != NULL && count < ARRAY_SIZE(parts)) {
		parts[count] = strsep(&rest, "/");
		count += parts[count][0] != '\0';
	}
	ASSERT(count > 0); /* BACKUP_STORE_PATH */
	return rest_parse_request(&t->arena, x->method, parts + 1, count - 1, &t->request);
}

struct err *transfer_admit(struct transfer *t, struct backup_grants *g,
			   const struct http_exchange *x)
{
	const struct backup_grant *grant;

	TRY(parse_request(t, x));
	pthread_mutex_lock(&grants_lock);
	grant = find_grant(g, x, &t->request);
	if (grant != NULL) {
		t->access = grant->access;
		t->target = arena_strdup(&t->arena, grant->target);
	}
	pthread_mutex_unlock(&grants_lock);
	if (t->access == BACKUP_NO_ACCESS)
		return &no_grant;
	if (t->request.verb == REST_PUT &&
	    (x->content_length < 0 || x->content_length > LIMIT_BACKUP_PUT_BYTES))
		return err_new(ERR_TOO_LARGE, "a file needs a Content-Length of at most %lld",
			       (long long)LIMIT_BACKUP_PUT_BYTES);
	return NULL;
}

void transfer_refuse(struct transfer *t, struct http_exchange *x, struct err *e)
{
	free_transfer(t);
	reply_with_error(x, e);
	err_free(e);
}

/* ---- the relay ---- */

static struct http_exchange *detach_exchange(struct transfer_relay *r)
{
	struct http_exchange *x = r->x;

	r->x = NULL;
	x->ops = NULL;
	x->data = NULL;
	http_resume(x);
	if (r->conn != NULL)
		conn_abort(r->conn);
	return x;
}

void transfer_abort(struct transfer_relay *r)
{
	if (r->x != NULL)
		http_abort(detach_exchange(r));
}

static void fail_relay(struct transfer_relay *r, const struct err *e)
{
	if (r->state == RELAY_SENDING)
		transfer_abort(r);
	else if (r->x != NULL)
		reply_with_error(detach_exchange(r), e);
}

/* Before each piece. False: the transfer has ended. */
static bool may_proceed(struct transfer_relay *r, bool is_full)
{
	bool is_granted = r->grants == NULL;

	if (r->x == NULL)
		return false;
	if (r->grants != NULL) {
		struct backup_grant *grant;

		pthread_mutex_lock(&grants_lock);
		grant = find_grant(r->grants, r->x, &r->request);
		is_granted = grant != NULL;
		if (is_granted)
			grant->was_full |= is_full;
		pthread_mutex_unlock(&grants_lock);
	}
	loop_timer_start(&r->stall, STALLED_MS);
	if (!is_granted)
		fail_relay(r, &no_grant);
	return is_granted;
}

static void begin_response(struct transfer_relay *r, const struct answer *answer)
{
	const bool is_list = r->request.verb == REST_LIST && answer->status == 200;
	struct arena *a = &r->x->arena;
	const struct http_header headers[] = {
		{ BYTES_STR("content-length"),
		  BYTES_STR(arena_printf(a, "%lld", (long long)answer->bytes)) },
		{ BYTES_STR("content-type"),
		  BYTES_STR(is_list ? REST_LIST_TYPE : "application/octet-stream") },
		{ BYTES_STR("content-range"),
		  BYTES_STR(arena_printf(a, "bytes %lld-%lld/%lld", (long long)answer->offset,
					 (long long)(answer->offset + answer->bytes - 1),
					 (long long)answer->file_bytes)) },
	};
	const bool ends = r->request.verb == REST_STAT || answer->bytes == 0;

	r->state = RELAY_SENDING;
	r->left = answer->bytes;
	http_respond(ends ? detach_exchange(r) : r->x, answer->status, headers,
		     ARRAY_SIZE(headers) - (answer->status != 206), ends);
}

static void on_thread_data(struct conn *conn, struct bytes data)
{
	struct transfer_relay *r = conn_data(conn);

	if (r->state == RELAY_AWAITING_ANSWER) {
		const size_t taken = min(data.len, sizeof(struct answer) - r->answer.len);
		struct answer answer;

		buf_add(&r->answer, data.data, taken);
		data = BYTES(data.data + taken, data.len - taken);
		if (r->answer.len < sizeof(answer))
			return;
		memcpy(&answer, r->answer.data, sizeof(answer));
		if (may_proceed(r, answer.status == err_code_http(ERR_NO_SPACE)))
			begin_response(r, &answer);
	}
	if (data.len == 0 || !may_proceed(r, false))
		return;
	ASSERT((int64_t)data.len <= r->left);
	r->left -= (int64_t)data.len;
	if (!http_write(r->x, data))
		conn_pause(conn);
	if (r->left == 0 && r->x != NULL)
		http_end(detach_exchange(r), NULL, 0);
}

static void on_thread_end(struct conn *conn)
{
	transfer_abort(conn_data(conn));
}

static void on_thread_writable(struct conn *conn)
{
	const struct transfer_relay *r = conn_data(conn);

	if (r->x != NULL)
		http_resume(r->x);
}

static void on_thread_closed(struct conn *conn, const struct err *e)
{
	struct transfer_relay *r = conn_data(conn);

	r->conn = NULL;
	transfer_abort(r);
	loop_timer_stop(&r->stall);
	buf_deinit(&r->answer);
	r->on_end(r);
}

static void on_body(struct http_exchange *x, struct bytes part)
{
	struct transfer_relay *r = x->data;

	if (r->request.verb != REST_PUT || r->state == RELAY_SENDING || !may_proceed(r, false))
		return;
	conn_write(r->conn, part);
	if (conn_write_pending(r->conn) >= (size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)
		http_pause(x);
}

static void on_writable(struct http_exchange *x)
{
	conn_resume(((const struct transfer_relay *)x->data)->conn);
}

static void on_client_gone(struct http_exchange *x, const struct err *e)
{
	struct transfer_relay *r = x->data;

	r->x = NULL;
	conn_abort(r->conn);
}

static void on_stalled(struct loop_timer *timer)
{
	static struct err stalled = ERR_STATIC(ERR_TIMEOUT, "the transfer has stalled");

	fail_relay(container_of(timer, struct transfer_relay, stall), &stalled);
}

/* Afterwards on_thread_closed follows in any case. */
static struct err *connect_relay(struct transfer_relay *r, struct transfer *t, struct loop *loop)
{
	static const struct conn_ops ops = { .on_data = on_thread_data,
					     .on_eof = on_thread_end,
					     .on_writable = on_thread_writable,
					     .on_close = on_thread_closed };
	int sockets[2];
	struct err *e;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0)
		return err_errno(errno, "cannot create a socket");
	e = conn_adopt(loop, sockets[0], NULL, NULL, STALLED_MS, &ops, r, &r->conn);
	if (e != NULL)
		close(sockets[1]);
	t->socket = sockets[1];
	return e;
}

struct err *transfer_start(struct transfer_relay *r, struct transfer *t, struct transfer_lane *lane,
			   struct http_exchange *x)
{
	static const struct http_ops ops = { .on_body = on_body,
					     .on_writable = on_writable,
					     .on_done = on_client_gone };
	struct err *e = lane->threads++ < LIMIT_BACKUP_TRANSFERS
				? connect_relay(r, t, x->loop)
				: err_new(ERR_UNAVAILABLE, "the store is busy with other backups");

	if (e != NULL) {
		lane->threads--;
		return e;
	}
	snprintf(r->repository, sizeof(r->repository), "%s", t->request.repository ?: "");
	r->request = (struct rest_request){ t->request.verb, t->request.type, r->repository };
	r->x = x;
	x->ops = &ops;
	x->data = r;
	/* A download may take longer than an unknown client gets. */
	http_claim(x, HTTP_READER_PROMPT);
	loop_timer_init(&r->stall, x->loop, on_stalled);
	loop_timer_start(&r->stall, STALLED_MS);
	t->lane = lane;
	t->range = arena_text(&t->arena, http_header_get(x, "range"));
	t->body_bytes = x->content_length;
	e = start_thread(t);
	if (e != NULL) {
		lane->threads--;
		close(t->socket);
		transfer_refuse(t, detach_exchange(r), e);
	}
	return NULL;
}
