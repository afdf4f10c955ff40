/* SPDX-License-Identifier: Apache-2.0 */
/* See http_fixture.h. */
#include "tests/unit/net/http/http_fixture.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/metrics.h"
#include "net/http/http_guard.h"
#include "net/http/http_pace.h"

/* State of a handler, in the arena of its exchange. */
struct job {
	struct http_fixture *f;
	struct http_exchange *x;
	struct loop_timer timer;
	uint64_t sum;
	size_t bytes;
	size_t size;
};

uint64_t pattern_hash(struct bytes b, uint64_t so_far)
{
	uint64_t h = so_far == 0 ? UINT64_C(0xcbf29ce484222325) : so_far;

	for (size_t i = 0; i < b.len; i++)
		h = (h ^ b.data[i]) * UINT64_C(0x100000001b3);
	return h;
}

void pattern_fill(uint8_t *to, size_t len, size_t offset)
{
	for (size_t i = 0; i < len; i++)
		to[i] = (uint8_t)("0123456789abcdefghijklmnopqrstuvwxyz."[(offset + i) % 37]);
}

static bool path_is(const struct http_exchange *x, const char *path)
{
	size_t len = strlen(path);

	return x->path.len >= len && memcmp(x->path.data, path, len) == 0 &&
	       (x->path.len == len || x->path.data[len] == '?' || path[len - 1] == '/');
}

static void respond_stream(struct http_exchange *x)
{
	const struct http_header h = { BYTES_STR("content-type"), BYTES_STR("text/plain") };

	http_respond(x, 200, &h, 1, false);
}

static void reply_text(struct http_exchange *x, const char *text)
{
	http_reply(x, 200, "text/plain", BYTES_STR(text));
}

static void fill(struct http_exchange *x)
{
	struct job *j = x->data;
	uint8_t part[5000];

	while (j->bytes < j->size) {
		size_t n = min(sizeof(part), j->size - j->bytes);

		pattern_fill(part, n, j->bytes);
		j->bytes += n;
		if (!http_write(x, BYTES(part, n)) && j->bytes < j->size)
			return;
	}
	http_end(x, NULL, 0);
}

static void on_body(struct http_exchange *x, struct bytes part)
{
	struct job *j = x->data;

	atomic_fetch_add(&j->f->body_bytes, (long long)part.len);
	j->bytes += part.len;
	j->sum = pattern_hash(part, j->sum);
	if (path_is(x, "/echo") && !http_write(x, part))
		http_pause(x);
	if (path_is(x, "/stutter")) {
		http_pause(x);
		loop_timer_start(&j->timer, 1);
	}
}

static void on_end(struct http_exchange *x)
{
	struct job *j = x->data;
	char text[80];

	if (path_is(x, "/echo"))
		http_end(x, NULL, 0);
	if (path_is(x, "/sum") || path_is(x, "/pause") || path_is(x, "/stutter")) {
		snprintf(text, sizeof(text), "%zu %016llx", j->bytes, (unsigned long long)j->sum);
		reply_text(x, text);
	}
}

static void on_writable(struct http_exchange *x)
{
	if (path_is(x, "/size/"))
		fill(x);
	else
		http_resume(x);
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct job *j = x->data;

	loop_timer_stop(&j->timer);
	if (e != NULL) {
		atomic_store(&j->f->last_code, (int)e->code);
		atomic_fetch_add(&j->f->failures, 1);
	}
	atomic_fetch_add(&j->f->dones, 1);
}

static const struct http_ops ops = {
	.on_body = on_body,
	.on_end = on_end,
	.on_writable = on_writable,
	.on_done = on_done,
};

static void on_timer(struct loop_timer *timer)
{
	struct job *j = container_of(timer, struct job, timer);

	if (path_is(j->x, "/pause") || path_is(j->x, "/stutter")) {
		http_resume(j->x);
		atomic_fetch_add(&j->f->resumes, 1);
	} else {
		reply_text(j->x, "hello");
	}
}

static void upgraded_data(struct conn *conn, struct bytes data)
{
	conn_write(conn, data);
}

static void upgraded_close(struct conn *conn, const struct err *e)
{
}

static const struct conn_ops upgraded_ops = { .on_data = upgraded_data,
					      .on_close = upgraded_close };

static void upgrade(struct http_exchange *x)
{
	const struct http_header h = { BYTES_STR("upgrade"), BYTES_STR("echo") };
	struct bytes rest;
	struct conn *conn = http_upgrade(x, &h, 1, &rest);

	if (conn == NULL) {
		reply_text(x, "not upgraded");
		return;
	}
	conn_set(conn, &upgraded_ops, NULL);
	conn_write(conn, BYTES_STR("<"));
	conn_write(conn, rest);
}

static void on_server_closed(void *data)
{
	struct http_fixture *f = data;

	loop_stop(f->loop);
}

static void close_server(struct http_fixture *f)
{
	if (atomic_exchange(&f->closing, true))
		return;
	http_server_close(f->server, f->grace_ms == 0 ? 5000 : f->grace_ms, on_server_closed, f);
}

static void reply_blob(struct http_exchange *x, size_t size)
{
	struct blob *b = blob_new_uninit(size);

	pattern_fill(b->data, size, 0);
	respond_stream(x);
	http_write_blob(x, b, 0, size / 2);
	http_write_blob(x, b, size / 2, size - size / 2);
	blob_unref(b);
	http_end(x, NULL, 0);
}

static void inject(struct http_exchange *x)
{
	const struct http_header h = { BYTES_STR("x-repeat"),
				       BYTES_STR("a\r\nx-evil: 1\r\n\r\nHTTP/1.1 200 OK") };

	http_respond(x, 200, &h, 1, true);
}

static void cut_short(struct http_exchange *x)
{
	const struct http_header h = { BYTES_STR("content-length"), BYTES_STR("10") };

	http_respond(x, 200, &h, 1, false);
	http_write(x, BYTES_STR("12345"));
	http_end(x, NULL, 0);
}

static void reply_trailers(struct http_exchange *x)
{
	const struct http_header t = { BYTES_STR("x-trailer"), BYTES_STR("end") };

	respond_stream(x);
	http_write(x, BYTES_STR("body"));
	http_end(x, &t, 1);
}

static void reply_metrics(struct http_exchange *x)
{
	scoped_buf text = { 0 };

	metrics_render(&text);
	http_reply(x, 200, "text/plain", buf_bytes(&text));
}

static void route(struct job *j, struct http_exchange *x)
{
	if (path_is(x, "/hello")) {
		reply_text(x, "hello");
	} else if (path_is(x, "/later") || path_is(x, "/drain")) {
		if (path_is(x, "/drain"))
			close_server(j->f);
		loop_timer_start(&j->timer, 30);
	} else if (path_is(x, "/echo")) {
		respond_stream(x);
	} else if (path_is(x, "/size/")) {
		j->size = strtoul((const char *)x->path.data + 6, NULL, 10);
		respond_stream(x);
		fill(x);
	} else if (path_is(x, "/blob/")) {
		reply_blob(x, strtoul((const char *)x->path.data + 6, NULL, 10));
	} else if (path_is(x, "/stream") || path_is(x, "/cut")) {
		respond_stream(x);
		http_write(x, BYTES_STR("part"));
		if (path_is(x, "/cut"))
			http_abort(x);
	} else if (path_is(x, "/drop")) {
		http_abort(x);
	} else if (path_is(x, "/refuse")) {
		http_reply(x, 401, "text/plain", BYTES_STR("no"));
	} else if (path_is(x, "/trailers")) {
		reply_trailers(x);
	} else if (path_is(x, "/pause") || path_is(x, "/stuck")) {
		http_pause(x);
		if (path_is(x, "/pause"))
			loop_timer_start(&j->timer, 30);
	} else if (path_is(x, "/upgrade")) {
		upgrade(x);
	} else if (path_is(x, "/inject")) {
		inject(x);
	} else if (path_is(x, "/short")) {
		cut_short(x);
	} else if (path_is(x, "/claim")) {
		http_claim(x, HTTP_READER_PATIENT);
	} else if (path_is(x, "/metrics")) {
		reply_metrics(x);
	} else if (!path_is(x, "/hold") && !path_is(x, "/sum") && !path_is(x, "/stutter")) {
		http_reply(x, 404, "text/plain", BYTES_STR("no such path"));
	}
}

static void pace_connection(struct http_fixture *f, struct http_exchange *x)
{
	struct backlog_client *busy = backlog_client_get(f->backlog, BYTES_STR("busy"), 1);

	backlog_client_unref(backlog_client_get(f->backlog, BYTES_STR("other"), 1));
	backlog_charge(busy, 1000000);
	http_pace(x, busy);
	backlog_client_unref(busy);
}

static void on_request(void *data, struct http_exchange *x)
{
	struct http_fixture *f = data;
	struct job *j;

	if (f->grpc != NULL) {
		grpc_serve(f->grpc, x);
		return;
	}
	j = ARENA_NEW(&x->arena, struct job);
	CHECK(loop_is_current(f->loop));
	atomic_fetch_add(&f->requests, 1);
	j->f = f;
	j->x = x;
	loop_timer_init(&j->timer, x->loop, on_timer);
	x->ops = &ops;
	x->data = j;
	if (f->paced)
		pace_connection(f, x);
	route(j, x);
}

void http_fixture_open(struct http_fixture *f)
{
	signal(SIGPIPE, SIG_IGN);
	f->loop = loop_new("http");
	f->backlog = backlog_new(f->loop);
	if (f->config.listener.address.text[0] == '\0')
		CHECK_OK(address_parse("127.0.0.1:0", &f->config.listener.address));
	f->config.on_request = on_request;
	f->config.data = f;
	if (f->config.name == NULL)
		f->config.name = "test";
	CHECK_OK(http_server_open(f->loop, &f->config, &f->server));
	snprintf(f->address, sizeof(f->address), "%s", http_server_address(f->server));
	loop_thread_start(f->loop);
}

static void on_close_post(struct loop_post *post)
{
	close_server(container_of(post, struct http_fixture, close_post));
}

void http_fixture_drain(struct http_fixture *f)
{
	f->drain_posted = true;
	loop_post(f->loop, &f->close_post, on_close_post);
}

void http_fixture_close(struct http_fixture *f)
{
	if (!f->drain_posted && !atomic_load(&f->closing)) /* /drain may have done it. */
		http_fixture_drain(f);
	loop_thread_join(f->loop);
	backlog_free(f->backlog);
	loop_free(f->loop);
	CHECK_INT(f->dones, f->requests);
}

void wait_for(atomic_int *counter, int at_least)
{
	for (int i = 0; atomic_load(counter) < at_least; i++) {
		if (i == 20000)
			test_fail(__FILE__, __LINE__, "the counter is %d, want %d",
				  atomic_load(counter), at_least);
		poll(NULL, 0, 1);
	}
}

int client_connect(const struct http_fixture *f)
{
	struct sockaddr_in to = { .sin_family = AF_INET };
	struct timeval limit = { .tv_sec = 20 };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	to.sin_port = htons((uint16_t)atoi(strrchr(f->address, ':') + 1));
	to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (f->client_host != 0) {
		struct sockaddr_in from = { .sin_family = AF_INET,
					    .sin_addr = {
						    htonl(INADDR_LOOPBACK + f->client_host) } };

		CHECK_INT(bind(fd, (struct sockaddr *)&from, sizeof(from)), 0);
	}
	CHECK_INT(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	return fd;
}

void client_send(int fd, struct bytes data)
{
	while (data.len > 0) {
		ssize_t n = send(fd, data.data, data.len, MSG_NOSIGNAL);

		if (n < 0)
			return;
		data.data += n;
		data.len -= (size_t)n;
	}
}

/* Appends received bytes; 0 = the end. */
static size_t read_some(int fd, struct buf *into)
{
	ssize_t n = TEMP_FAILURE_RETRY(recv(fd, buf_reserve(into, 65536), 65536, 0));

	if (n < 0 && errno == ECONNRESET)
		return 0;
	if (n < 0)
		test_fail(__FILE__, __LINE__, "recv: %s, after \"%.*s\"", strerror(errno),
			  (int)min(into->len, (size_t)500), (const char *)into->data);
	into->len += (size_t)n;
	return (size_t)n;
}

struct buf client_read_all(int fd)
{
	struct buf b = { 0 };

	while (read_some(fd, &b) > 0)
		;
	close(fd);
	return b;
}

void client_read_until(int fd, struct buf *into, const char *text)
{
	while (into->len == 0 || memmem(into->data, into->len, text, strlen(text)) == NULL) {
		if (read_some(fd, into) == 0)
			test_fail(__FILE__, __LINE__, "closed before \"%s\", after \"%.*s\"", text,
				  (int)into->len, (const char *)into->data);
	}
}

int client_get(const struct http_fixture *f, const char *path)
{
	char request[200];
	int fd = client_connect(f);
	struct buf b;
	int status = 0;

	client_send(fd, BYTES(request,
			      (size_t)snprintf(
				      request, sizeof(request),
				      "GET %s HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n",
				      path)));
	b = client_read_all(fd);
	buf_add_byte(&b, 0);
	sscanf((const char *)b.data, "HTTP/1.1 %d", &status);
	buf_deinit(&b);
	return status;
}

const char *statuses(const struct buf *answers)
{
	static char text[4096];
	const char *at = (const char *)answers->data;
	size_t left = answers->len;
	size_t n = 0;

	text[0] = '\0';
	while (left > 0) {
		const char *hit = memmem(at, left, "HTTP/1.1 ", 9);

		if (hit == NULL || (size_t)(hit - at) + 12 > left || n + 5 > sizeof(text))
			break;
		n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%.3s", n > 0 ? " " : "",
				      hit + 9);
		left -= (size_t)(hit - at) + 12;
		at = hit + 12;
	}
	return text;
}
