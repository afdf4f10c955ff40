/* SPDX-License-Identifier: Apache-2.0 */
/* Requests from inside the process, on virtual time: the callbacks of both sides and their order. */
#include "net/http/http_local.h"

#include <stdio.h>

#include "tests/lib/test.h"

struct bench {
	struct world *world;
	struct loop *loop;
	struct http_server *server;
	struct buf said; /* The transcript. */
	bool closed;
	/* The handler's. */
	struct http_exchange *open; /* Of /stream. */
	size_t written, want;
	void *identity;
};

struct asker {
	struct http_local local;
	struct bench *bench;
	const char *name;
	struct asker *next; /* Submitted from on_done. */
	size_t bytes;
	size_t pause_at; /* 0 = never. */
	size_t cancel_at;
	bool quiet; /* Only the number of bytes is recorded. */
};

static void say(struct bench *b, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void say(struct bench *b, const char *fmt, ...)
{
	char line[256];
	va_list args;

	va_start(args, fmt);
	vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	buf_add_str(&b->said, line);
	buf_add_byte(&b->said, '|');
}

static const char *said(struct bench *b)
{
	buf_add_byte(&b->said, '\0');
	b->said.len--;
	return (const char *)b->said.data;
}

/* ---- the handler ---- */

static void pour(struct http_exchange *x)
{
	struct bench *b = x->data;
	static uint8_t block[10000];

	while (b->written < b->want) {
		b->written += sizeof(block);
		if (!http_write(x, BYTES(block, sizeof(block))))
			return;
	}
	http_end(x, NULL, 0);
}

static void handler_body(struct http_exchange *x, struct bytes part)
{
	say(x->data, "handler body %.*s", (int)part.len, (const char *)part.data);
}

/* Each letter is a call: a header of 3 bytes, an invalid header, 2 bytes of body, the end. */
static void make_calls(struct http_exchange *x, struct bytes calls)
{
	const struct http_header length = { BYTES_STR("content-length"), BYTES_STR("3 ") };

	for (size_t i = 0; i < calls.len; i++) {
		if (calls.data[i] == 'H' || calls.data[i] == 'I')
			http_respond(x, calls.data[i] == 'H' ? 200 : 101, &length, 1, false);
		else if (calls.data[i] == 'B')
			http_write(x, BYTES_STR("ab"));
		else if (calls.data[i] == 'E')
			http_end(x, NULL, 0);
	}
}

static void handler_end(struct http_exchange *x)
{
	struct bench *b = x->data;
	const struct http_header headers[] = { { BYTES_STR("content-type"), BYTES_STR("a/b") } };

	say(b, "handler end");
	b->identity = x->identity;
	if (bytes_eq_str(x->path, "/echo")) {
		http_reply(x, 201, "text/plain", BYTES_STR("pong"));
	} else if (bytes_has_prefix(x->path, BYTES_STR("/calls/"))) {
		make_calls(x, x->path);
	} else if (bytes_eq_str(x->path, "/abort")) {
		http_abort(x);
	} else if (bytes_eq_str(x->path, "/stream")) {
		b->open = x;
		http_respond(x, 200, headers, 1, false);
	} else {
		http_respond(x, 200, headers, 1, false);
		pour(x);
	}
}

static void handler_done(struct http_exchange *x, const struct err *e)
{
	struct bench *b = x->data;

	say(b, "handler done %s", e == NULL ? "ok" : err_code_name(e->code));
	if (b->open == x)
		b->open = NULL;
}

static const struct http_ops handler = {
	.on_body = handler_body, .on_end = handler_end, .on_writable = pour, .on_done = handler_done
};

static void on_request(void *data, struct http_exchange *x)
{
	say(data, "request %s %.*s", x->method, (int)x->path.len, (const char *)x->path.data);
	x->ops = &handler;
	x->data = data;
}

/* ---- the client ---- */

static void on_header(struct http_local *l, int status, const struct http_header *headers, size_t n)
{
	struct asker *a = container_of(l, struct asker, local);

	say(a->bench, "%s %d %.*s", a->name, status, (int)headers[0].value.len,
	    (const char *)headers[0].value.data);
}

static void on_body(struct http_local *l, struct bytes part)
{
	struct asker *a = container_of(l, struct asker, local);

	if (!a->quiet)
		say(a->bench, "%s body %.*s", a->name, (int)part.len, (const char *)part.data);
	a->bytes += part.len;
	if (a->pause_at != 0 && a->bytes >= a->pause_at) {
		a->pause_at = 0;
		http_local_pause(l);
	}
	if (a->cancel_at != 0 && a->bytes >= a->cancel_at)
		http_local_cancel(l);
}

static void on_done(struct http_local *l, const struct err *e)
{
	struct asker *a = container_of(l, struct asker, local);

	say(a->bench, "%s done %s", a->name, e == NULL ? "ok" : err_code_name(e->code));
	if (a->next != NULL)
		http_local_submit(a->bench->server, &a->next->local);
}

static const struct http_local_ops asker_ops = { on_header, on_body, on_done };

static struct asker asker(struct bench *b, const char *name, const char *path, const char *body)
{
	return (struct asker){ .local = { .method = body == NULL ? "GET" : "POST",
					  .path = BYTES_STR(path),
					  .body = body == NULL ? BYTES(NULL, 0) : BYTES_STR(body),
					  .identity = b,
					  .ops = &asker_ops },
			       .bench = b,
			       .name = name };
}

static void bench_open(struct bench *b)
{
	const struct http_server_config config = {
		.no_listener = true, .on_request = on_request, .data = b, .body_bytes_max = 1000
	};

	*b = (struct bench){ .world = world_new(test_seed()) };
	b->loop = world_loop_new(b->world, "server");
	CHECK_OK(http_server_open(b->loop, &config, &b->server));
}

static void run(struct bench *b)
{
	world_run_until(b->world, world_now_ms(b->world) + 100);
}

static void on_closed(void *data)
{
	struct bench *b = data;

	b->closed = true;
}

static void bench_close(struct bench *b)
{
	if (!b->closed)
		http_server_close(b->server, 50, on_closed, b);
	run(b);
	CHECK(b->closed);
	buf_deinit(&b->said);
	world_free(b->world);
}

TEST(http_local, no_callback_runs_inside_the_submit)
{
	struct bench b;
	struct asker a;

	bench_open(&b);
	a = asker(&b, "a", "/echo", "ping");
	http_local_submit(b.server, &a.local);
	CHECK_STR(said(&b), "request POST /echo|");
	run(&b);
	CHECK_STR(said(&b), "request POST /echo|handler body ping|handler end|a 201 text/plain|"
			    "a body pong|handler done ok|a done ok|");
	CHECK(b.identity == &b);
	bench_close(&b);
}

TEST(http_local, a_request_can_be_submitted_in_the_callback_of_another)
{
	struct bench b;
	struct asker first, second;

	bench_open(&b);
	first = asker(&b, "first", "/echo", NULL);
	second = asker(&b, "second", "/echo", NULL);
	first.next = &second;
	http_local_submit(b.server, &first.local);
	run(&b);
	CHECK(strstr(said(&b), "first done ok|request GET /echo|") != NULL);
	CHECK(strstr(said(&b), "second done ok|") != NULL);
	bench_close(&b);
}

TEST(http_local, a_paused_response_stops_the_handler)
{
	struct bench b;
	struct asker a;

	bench_open(&b);
	b.want = 1000 * 1000;
	a = asker(&b, "a", "/pour", NULL);
	a.quiet = true;
	a.pause_at = 1;
	http_local_submit(b.server, &a.local);
	run(&b);
	CHECK(b.written < 300 * 1000);
	CHECK(a.bytes <= 10000);
	http_local_resume(&a.local);
	run(&b);
	CHECK_INT(a.bytes, b.want);
	CHECK(strstr(said(&b), "a done ok|") != NULL);
	bench_close(&b);
}

TEST(http_local, a_canceled_request_ends_on_both_sides)
{
	struct bench b;
	struct asker a;

	bench_open(&b);
	b.want = 1000 * 1000;
	a = asker(&b, "a", "/pour", NULL);
	a.quiet = true;
	a.cancel_at = 20000;
	http_local_submit(b.server, &a.local);
	run(&b);
	CHECK(a.bytes >= 20000 && a.bytes < 40000);
	CHECK(strstr(said(&b), "handler done CANCELED|a done CANCELED|") != NULL);
	http_local_cancel(&a.local);
	run(&b);
	bench_close(&b);
}

TEST(http_local, a_response_that_the_handler_aborts_is_an_error)
{
	struct bench b;
	struct asker a;

	bench_open(&b);
	a = asker(&b, "a", "/abort", NULL);
	http_local_submit(b.server, &a.local);
	run(&b);
	CHECK(strstr(said(&b), "a done CANCELED|") != NULL);
	bench_close(&b);
}

TEST(http_local, a_body_beyond_the_limit_gets_413_without_a_handler)
{
	char large[1100] = "";
	struct bench b;
	struct asker a;

	memset(large, 'x', sizeof(large) - 1);
	bench_open(&b);
	a = asker(&b, "a", "/echo", large);
	a.quiet = true;
	http_local_submit(b.server, &a.local);
	run(&b);
	CHECK_STR(said(&b), "a 413 text/plain; charset=utf-8|a done ok|");
	bench_close(&b);
}

TEST(http_local, a_drain_waits_for_streams_then_ends_them)
{
	struct bench b;
	struct asker a, late;

	bench_open(&b);
	a = asker(&b, "a", "/stream", NULL);
	late = asker(&b, "late", "/echo", NULL);
	http_local_submit(b.server, &a.local);
	run(&b);
	http_write(b.open, BYTES_STR("one"));
	http_server_close(b.server, 50, on_closed, &b);
	http_local_submit(b.server, &late.local);
	world_run_until(b.world, world_now_ms(b.world) + 20);
	CHECK(strstr(said(&b), "a body one|") != NULL);
	CHECK(strstr(said(&b), "late done CLOSED|") != NULL);
	CHECK(!b.closed);
	run(&b);
	CHECK(strstr(said(&b), "handler done CLOSED|a done CLOSED|") != NULL);
	CHECK(b.closed);
	bench_close(&b);
}

TEST(http_local, a_mistake_of_a_handler_ends_only_its_request)
{
	static const char *const paths[] = { "/calls/B",  "/calls/E",   "/calls/I",
					     "/calls/HH", "/calls/HBB", "/calls/BHBE" };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		struct bench b;
		struct asker wrong, next;

		bench_open(&b);
		wrong = asker(&b, "wrong", paths[i], NULL);
		next = asker(&b, "next", "/echo", NULL);
		wrong.next = &next;
		http_local_submit(b.server, &wrong.local);
		run(&b);
		CHECK(strstr(said(&b), "handler done CANCELED") != NULL);
		CHECK(strstr(said(&b), "next done ok") != NULL);
		bench_close(&b);
	}
}
