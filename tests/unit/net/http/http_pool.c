/* SPDX-License-Identifier: Apache-2.0 */
/* Which connections the HTTP client keeps, over socket pairs. */
#include "net/http/http_pool.h"

#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "net/http/http_client.h"
#include "tests/lib/test.h"

#define EMPTY "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n"

struct fixture {
	struct loop *loop;
	struct http_pool pool;
	struct http_request request;
	bool failed, stale;
};

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
}

static void on_body(struct http_request *r, struct bytes part)
{
}

static void on_done(struct http_request *r, const struct err *e)
{
	struct fixture *f = container_of(r, struct fixture, request);

	f->failed = e != NULL;
	f->stale = http_request_is_stale(r, e);
	loop_stop(f->loop);
}

static void open_fixture(struct fixture *f)
{
	*f = (struct fixture){ .loop = loop_new("client") };
	http_pool_init(&f->pool);
}

static void on_closed(void *loop)
{
	loop_stop(loop);
}

/* loop_free asserts that no connection is left. */
static void close_fixture(struct fixture *f)
{
	http_pool_close(&f->pool, f->loop, on_closed, f->loop);
	CHECK_INT(f->pool.count, 0);
	loop_run(f->loop);
	loop_free(f->loop);
}

static void run_request(struct fixture *f, const char *key, int connected, struct conn *reused)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };

	f->request = (struct http_request){ .connected = connected,
					    .reused = reused,
					    .pool = &f->pool,
					    .pool_key = key,
					    .method = "GET",
					    .path = "/",
					    .ops = &ops };
	CHECK_OK(http_request_start(f->loop, &f->request));
	loop_run(f->loop);
}

struct server {
	struct loop_timer timer;
	int fd;
	const char *response; /* NULL: none. */
	bool closes;
};

/* Responds when the request has arrived. */
static void on_server_timer(struct loop_timer *timer)
{
	struct server *s = container_of(timer, struct server, timer);
	char request[256];

	if (recv(s->fd, request, sizeof(request), MSG_DONTWAIT) <= 0) {
		loop_timer_start(timer, 1);
		return;
	}
	if (s->response != NULL)
		CHECK_INT(write(s->fd, s->response, strlen(s->response)), strlen(s->response));
	if (s->closes)
		CHECK_INT(shutdown(s->fd, SHUT_WR), 0);
}

static void start_server(struct fixture *f, struct server *s)
{
	loop_timer_init(&s->timer, f->loop, on_server_timer);
	loop_timer_start(&s->timer, 0);
}

/* Returns the server's end. */
static int request_on_new_connection(struct fixture *f, const char *key, const char *response)
{
	struct server s = { .response = response };
	int ends[2];

	CHECK_INT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	s.fd = ends[1];
	start_server(f, &s);
	run_request(f, key, ends[0], NULL);
	CHECK(!f->failed);
	return ends[1];
}

TEST(http_pool, a_connection_is_kept_only_if_another_request_may_follow)
{
	static const struct {
		const char *response;
		size_t kept;
	} cases[] = {
		{ EMPTY, 1 },
		{ "HTTP/1.1 404 Not Found\r\ncontent-length: 2\r\n\r\nno", 1 },
		{ "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n", 1 },
		{ "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n", 0 },
		{ "HTTP/1.0 200 OK\r\ncontent-length: 0\r\n\r\n", 0 },
		{ EMPTY EMPTY, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture f;
		int server;

		open_fixture(&f);
		server = request_on_new_connection(&f, "a", cases[i].response);
		if (f.pool.count != cases[i].kept)
			test_fail(__FILE__, __LINE__, "%s: %zu kept", cases[i].response,
				  f.pool.count);
		close_fixture(&f);
		close(server);
	}
}

TEST(http_pool, a_reused_connection_is_stale_only_before_the_response)
{
	static const struct {
		const char *response;
		bool closes, failed, stale;
	} cases[] = {
		{ EMPTY, false, false, false },
		{ NULL, true, true, true },
		{ "HTTP/1.1 2", true, true, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct server s = { .response = cases[i].response, .closes = cases[i].closes };
		struct conn *reused;
		struct fixture f;

		open_fixture(&f);
		s.fd = request_on_new_connection(&f, "a", EMPTY);
		CHECK(http_pool_take(&f.pool, NULL, "b") == NULL);
		reused = http_pool_take(&f.pool, NULL, "a");
		CHECK(reused != NULL);
		CHECK_INT(f.pool.count, 0);
		start_server(&f, &s);
		run_request(&f, "a", 0, reused);
		CHECK_INT(f.failed, cases[i].failed);
		CHECK_INT(f.stale, cases[i].stale);
		CHECK_INT(f.pool.count, !cases[i].failed);
		close_fixture(&f);
		close(s.fd);
	}
}

TEST(http_pool, a_full_pool_drops_its_oldest_connection)
{
	int servers[64];
	size_t count = (size_t)LIMIT_HTTP_POOL_CONNECTIONS + 1;
	struct fixture f;

	CHECK(count <= ARRAY_SIZE(servers));
	open_fixture(&f);
	for (size_t i = 0; i < count; i++)
		servers[i] = request_on_new_connection(&f, i == 0 ? "oldest" : "other", EMPTY);
	CHECK_INT(f.pool.count, count - 1);
	CHECK(http_pool_take(&f.pool, NULL, "oldest") == NULL);
	close_fixture(&f);
	for (size_t i = 0; i < count; i++)
		close(servers[i]);
}

TEST(http_pool, a_connection_leaves_when_its_server_closes_it_or_sends_data)
{
	struct fixture f;
	int closing, sending, other;

	open_fixture(&f);
	closing = request_on_new_connection(&f, "closing", EMPTY);
	sending = request_on_new_connection(&f, "sending", EMPTY);
	close(closing);
	CHECK_INT(write(sending, "x", 1), 1);
	other = request_on_new_connection(&f, "other", EMPTY);
	CHECK(http_pool_take(&f.pool, NULL, "closing") == NULL);
	CHECK(http_pool_take(&f.pool, NULL, "sending") == NULL);
	close_fixture(&f);
	close(sending);
	close(other);
}

TEST(http_pool, connections_may_outlive_a_pool_that_is_closed_without_a_callback)
{
	struct fixture *f = NEW(struct fixture);
	struct loop *loop;
	char byte;
	int server;

	open_fixture(f);
	loop = f->loop;
	server = request_on_new_connection(f, "a", EMPTY);
	http_pool_close(&f->pool, loop, NULL, NULL);
	free(f);
	loop_stop(loop); /* One more turn closes the connection. */
	loop_run(loop);
	loop_free(loop);
	CHECK_INT(recv(server, &byte, 1, MSG_DONTWAIT), 0);
	close(server);
}
