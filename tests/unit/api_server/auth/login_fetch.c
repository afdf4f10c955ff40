/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to an identity provider or webhook that fails, over real connections. */
#include "api/server/login/fetch.h"

#include "base/limits.h"
#include "net/tls/pki.h"
#include "tests/lib/test.h"

#define HEAD(status, length) "HTTP/1.1 " status "\r\ncontent-length: " length "\r\n\r\n"

/* The linker gives fetcher_submit this name, since login.c replaces it. */
void submit_fetch(struct fetcher *f,
		  const struct fetch_request *r) __asm__("__real_fetcher_submit");

struct exchange {
	const char *response;
	const char *result; /* A part of the body, or of "error: " and the message. */
	enum { THEN_CLOSE, THEN_WAIT, THEN_STOP } then;
	int resets;      /* So many requests get no response. */
	const char *url; /* NULL: that of the server. */
	uint64_t timeout_ms;
};

static struct arena arena;
static struct loop *loop;
static struct fetcher fetcher;
static struct listener *listener;
static struct tls *server_tls, *client_tls;
static struct exchange current;
static const char *result;
static int connections;

static void on_request(struct conn *conn, struct bytes data)
{
	if (current.resets-- > 0) {
		conn_abort(conn);
		return;
	}
	conn_write(conn, BYTES_STR(current.response));
	if (current.then == THEN_CLOSE)
		conn_close(conn);
	else if (current.then == THEN_STOP)
		fetcher_stop(&fetcher);
}

static void on_close(struct conn *conn, const struct err *e)
{
	connections--;
}

static bool on_accept(void *data, struct conn *conn)
{
	static const struct conn_ops ops = { .on_data = on_request, .on_close = on_close };

	connections++;
	conn_set(conn, &ops, NULL);
	return true;
}

static void open_server(const char *san)
{
	const char *ca = arena_printf(&arena, "%s/ca.crt", test_dir());
	const char *ca_key = arena_printf(&arena, "%s/ca.key", test_dir());
	const struct tls_config tls = { .cert_file = arena_printf(&arena, "%s/a.crt", test_dir()),
					.key_file = arena_printf(&arena, "%s/a.key", test_dir()),
					.ca_file = ca,
					.server = true,
					.client_cert_optional = true };
	const struct pki_request names = { "a", .sans = (const char *[]){ san, NULL },
					   .server = true };

	CHECK_OK(pki_create_authority(&(struct pki_request){ "ca" }, ca, ca_key));
	CHECK_OK(pki_issue(ca, ca_key, &names, tls.cert_file, tls.key_file));
	CHECK_OK(tls_open(&tls, &server_tls));
	CHECK_OK(tls_open(&(struct tls_config){ .ca_file = ca }, &client_tls));
	loop = loop_new("test");
	CHECK_OK(listener_open(
		loop,
		&(struct listener_config){ { "127.0.0.1:0" }, server_tls, .on_accept = on_accept },
		&listener));
	fetcher_init(&fetcher, loop);
}

static void on_result(void *data, struct bytes body, const struct err *e)
{
	CHECK(result == NULL);
	result = e != NULL ? arena_printf(&arena, "error: %s", e->message)
			   : arena_text(&arena, body);
}

static void on_poll(struct loop_timer *timer)
{
	if (result != NULL && connections == 0)
		loop_stop(loop);
	else
		loop_timer_start(timer, 1);
}

/* Also waits for the end of the connection, which a failed request must not keep. */
static void check_exchange(struct exchange x)
{
	const struct fetch_request request = {
		.tls = client_tls,
		.url = x.url ?: arena_printf(&arena, "https://%s?a=b", listener_address(listener)),
		.bearer = "token",
		.timeout_ms = x.timeout_ms ?: 60000,
		.done = on_result,
	};
	struct loop_timer poll;

	current = x;
	result = NULL;
	submit_fetch(&fetcher, &request);
	loop_timer_init(&poll, loop, on_poll);
	loop_timer_start(&poll, 0);
	loop_run(loop);
	if (strstr(result, x.result) == NULL)
		CHECK_STR(result, x.result);
}

TEST(login_fetch, only_a_complete_and_successful_response_is_an_answer)
{
	const struct exchange cases[] = {
		{ HEAD("201 Created", "2") "{}", "{}" },
		{ HEAD("500 Broken", "2") "{}", "error: HTTP status 500" },
		{ HEAD("302 Found\r\nlocation: /b", "2") "{}", "error: HTTP status 302" },
		{ HEAD("200 OK", "3") "{}", "error: " },
		{ "{}\r\n\r\n", "error: " },
		{ HEAD("200 OK", "2") "{}", "{}", .resets = 2 },
		{ HEAD("200 OK", "2") "{}", "error: ", .resets = 3 },
		{ arena_printf(&arena, "HTTP/1.1 200 OK\r\n\r\n{}%*s",
			       (int)LIMIT_LOGIN_ANSWER_BYTES, ""),
		  "error: the answer is too long", THEN_WAIT },
		{ "", "error: not a URL with https", .url = "http://127.0.0.1:1" },
		{ "", "error: the host name is too long",
		  .url = arena_printf(&arena, "https://a%0300d", 0) },
		{ HEAD("200 OK", "3") "{}", "error: no answer in time", THEN_WAIT,
		  .timeout_ms = 100 },
		{ "HTTP", "error: no answer in time", THEN_WAIT, .timeout_ms = 100 },
	};

	open_server("IP:127.0.0.1");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_exchange(cases[i]);
}

TEST(login_fetch, a_stop_fails_running_and_later_requests)
{
	open_server("IP:127.0.0.1");
	for (int i = 0; i < 2; i++)
		check_exchange(
			(struct exchange){ "HTTP", "error: the master is stopping", THEN_STOP });
}

static void on_closed(void *data)
{
	loop_stop(loop);
}

static void on_result_close(void *data, struct bytes body, const struct err *e)
{
	on_result(data, body, e);
	fetcher_close(&fetcher, on_closed, NULL);
}

/* Both posts run before the loop takes the answer of the lookup. */
TEST(login_fetch, closing_waits_for_a_name_lookup)
{
	struct fetch_request request = { .url = "https://127.0.0.1:1",
					 .bearer = "",
					 .timeout_ms = 60000,
					 .done = on_result_close };

	CHECK_OK(tls_open(&(struct tls_config){ 0 }, &request.tls));
	loop = loop_new("test");
	fetcher_init(&fetcher, loop);
	submit_fetch(&fetcher, &request);
	fetcher_stop(&fetcher);
	loop_run(loop);
	CHECK_STR(result, "error: the master is stopping");
	CHECK_INT(fetcher.closing.pending, 0);
	loop_free(loop);
	tls_unref(request.tls);
}

TEST(login_fetch, a_server_with_another_name_gets_no_request)
{
	open_server("DNS:other.test");
	check_exchange((struct exchange){ "", "certificate", .resets = 1 });
	CHECK_INT(current.resets, 1);
}
