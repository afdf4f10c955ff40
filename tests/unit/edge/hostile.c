/* SPDX-License-Identifier: Apache-2.0 */
/*
 * agent/edge and agent/server/port.c against processes that misbehave. This program plays them:
 * the agent's code starts it in the place of `tripod`. The server behind the port is replaced too.
 */
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/edge/prober.h"
#include "agent/server/port.h"
#include "agent/server/port_step.h"
#include "agent/server/recheck.h"
#include "base/os/file.h"
#include "net/tls/pki.h"
#include "tests/lib/test.h"

#define BLANKS  "                                "
#define AS(who) BLANKS BLANKS "TLS 1.3, " who " CertificateVerify\0" BLANKS
#define SIGN(who)                                                                                  \
	{                                                                                          \
		.type = EDGE_SIGN, .signing = {                                                    \
			{ (const uint8_t *)AS(who), sizeof(AS(who)) - 1 },                         \
			256,                                                                       \
			false                                                                      \
		}                                                                                  \
	}
#define REQUEST(token)                                                                             \
	{                                                                                          \
		.type = EDGE_REQUEST, .request = { "GET", "exec", 4, token }                       \
	}

/* The number of the port tells the listener what to play. */
enum play {
	PLAY_INTRUDERS = 10250,
	PLAY_LOST_WHILE_WAITING,
	PLAY_LOST_WHILE_PAUSED,
	PLAY_NO_PROCESS,
};

/* After the last message of each, the agent must close the channel and have the process killed. */
static const struct attempt {
	size_t count;
	struct edge_message messages[3];
} attempts[] = {
	{ 1, { SIGN("client") } },
	{ 2, { SIGN("server"), SIGN("server") } },
	{ 1, { { .type = EDGE_PROOF } } },
	{ 2, { SIGN("server"), { .type = EDGE_PROOF } } },
	{ 1, { REQUEST("early") } },
	{ 2, { SIGN("server"), REQUEST("early") } },
	{ 3, { SIGN("server"), { .type = EDGE_ANONYMOUS }, { .type = EDGE_PROOF } } },
	{ 1, { { .type = EDGE_PORT_CLIENT, .client = { { 4 } } } } },
};

/* ---- the processes ---- */

static struct edge_message await_type(struct edge_channel *c, struct arena *a, enum edge_type type)
{
	struct edge_message m;

	do {
		ASSERT(edge_channel_wait(c, a, &m) == NULL);
		if (m.type == EDGE_PING)
			ASSERT(edge_channel_send(c, &(struct edge_message){ .type = EDGE_PONG,
									    .counts = { 0 } }) ==
			       NULL);
	} while (m.type != type);
	return m;
}

/* Returns the id of the connection, and its channel. */
static uint64_t make_attempt(struct edge_channel *agent, struct arena *a,
			     const struct attempt *attempt, struct edge_channel *own)
{
	struct edge_message serve;

	ASSERT(edge_channel_send(agent, &(struct edge_message){ .type = EDGE_PORT_CLIENT,
								.client = { { 4 } } }) == NULL);
	serve = await_type(agent, a, EDGE_PORT_SERVE);
	edge_channel_init(own, serve.fd, false, EDGE_TYPE(EDGE_SIGNATURE));
	for (size_t i = 0; i < attempt->count; i++) {
		ASSERT(edge_channel_send(own, &attempt->messages[i]) == NULL);
		if (attempt->messages[i].type == EDGE_SIGN && i + 1 < attempt->count)
			await_type(own, a, EDGE_SIGNATURE);
	}
	return serve.process.id;
}

static void play_intruders(struct edge_channel *agent, struct arena *a)
{
	static const struct attempt last = {
		3, { SIGN("server"), { .type = EDGE_ANONYMOUS }, REQUEST("all-were-refused") }
	};
	struct edge_channel own;
	struct edge_message m;

	for (size_t i = 0; i < ARRAY_SIZE(attempts); i++) {
		const uint64_t id = make_attempt(agent, a, &attempts[i], &own);
		const struct err *e = edge_channel_wait(&own, a, &m);

		ASSERT(e != NULL && e->code == ERR_CLOSED);
		ASSERT(await_type(agent, a, EDGE_PORT_KILL).process.id == id);
	}
	make_attempt(agent, a, &last, &own);
}

/* Its process is admitted, sends a request, and ends without a word. */
static void play_lost_client(struct edge_channel *agent, struct arena *a, const char *request)
{
	static const struct attempt entry = {
		3, { SIGN("server"), { .type = EDGE_ANONYMOUS }, REQUEST("admit") }
	};
	struct edge_channel own;
	char byte;
	int fd;

	make_attempt(agent, a, &entry, &own);
	own.accepts = EDGE_TYPE(EDGE_ADMITTED);
	fd = await_type(&own, a, EDGE_ADMITTED).fd;
	ASSERT(fd_write(fd, BYTES_STR(request)) == NULL);
	if (strstr(request, "Upgrade") != NULL)
		ASSERT(read(fd, &byte, 1) == 1);
	close(fd);
	edge_channel_deinit(&own);
}

static void play_listener(struct edge_channel *agent, struct arena *a)
{
	const int fd = await_type(agent, a, EDGE_PORT_SOCKET).fd;
	struct sockaddr_in own = { 0 };
	socklen_t len = sizeof(own);

	ASSERT(getsockname(fd, (struct sockaddr *)&own, &len) == 0);
	switch (ntohs(own.sin_port)) {
	case PLAY_INTRUDERS:
		play_intruders(agent, a);
		break;
	case PLAY_LOST_WHILE_WAITING:
		play_lost_client(agent, a, "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n");
		break;
	case PLAY_LOST_WHILE_PAUSED:
		play_lost_client(agent, a,
				 "GET /exec HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: "
				 "a\r\n\r\n");
		break;
	default:
		ASSERT(edge_channel_send(agent, &(struct edge_message){
							.type = EDGE_PORT_NO_PROCESS }) == NULL);
	}
}

/* Answers a request that nobody made, and then each request twice. */
static void play_prober(struct edge_channel *agent, struct arena *a)
{
	for (int i = 0; i < 2; i++) {
		const uint64_t id = await_type(agent, a, EDGE_PROBE_START).probe.id;
		const struct edge_result results[] = {
			{ id + 100, EDGE_FAILURE, BYTES_STR("unasked") },
			{ id, EDGE_SUCCESS, BYTES_STR("") },
			{ id, EDGE_FAILURE, BYTES_STR("again") },
		};

		for (size_t k = 0; k < ARRAY_SIZE(results); k++) {
			const struct edge_message m = { .type = EDGE_PROBE_RESULT,
							.result = results[k] };

			err_free(edge_channel_send(agent, &m));
		}
	}
}

/* glibc passes the arguments of main to constructors. */
__attribute__((constructor)) static void play_role(int argc, char **argv)
{
	const struct edge_message pong = { .type = EDGE_PONG, .counts = { 0 } };
	struct edge_channel agent;
	struct edge_message m;
	struct arena a = { 0 };

	if (argc != 3 || strcmp(argv[1], EDGE_COMMAND) != 0)
		return;
	edge_channel_init(&agent, EDGE_CHANNEL_FD, false, EDGE_ANY_TYPE);
	if (strcmp(argv[2], "failing") == 0)
		_exit(1);
	if (strcmp(argv[2], EDGE_LISTENER) == 0) {
		play_listener(&agent, &a);
	} else if (strcmp(argv[2], EDGE_PROBES) == 0) {
		play_prober(&agent, &a);
	} else if (strcmp(argv[2], "chatty") == 0) {
		await_type(&agent, &a, EDGE_PING);
		err_free(edge_channel_send(&agent, &pong));
	} else {
		await_type(&agent, &a, EDGE_PING);
		err_free(edge_channel_send(&agent, &attempts[0].messages[0]));
	}
	while (edge_channel_wait(&agent, &a, &m) == NULL)
		continue;
	_exit(0);
}

/* ---- the agent ---- */

static struct loop *loop;
static char *reviewed_token;
static int starts, starts_wanted;

static void stop_loop(void *data)
{
	loop_stop(loop);
}

static void on_start(struct edge_part *part)
{
	if (++starts == starts_wanted)
		loop_stop(loop);
}

static bool is_missing_after_restarts(const char *role, int count)
{
	struct edge_part part = { .on_start = on_start };
	struct edge_process *p;
	struct setup setup;
	bool is_missing;

	starts = 0;
	starts_wanted = count;
	loop = loop_new("agent");
	setup_init(&setup, NULL, NULL);
	p = edge_process_new(&(struct edge_process_config){
		.loop = loop, .setup = &setup, .role = role, .title = role });
	edge_process_add(p, &part);
	edge_process_start(p);
	loop_run(loop);
	is_missing = setup_is_missing(&setup, role);
	edge_process_close(p, stop_loop, NULL);
	loop_run(loop);
	CHECK_INT(starts, count);
	setup_deinit(&setup);
	loop_free(loop);
	return is_missing;
}

TEST(edge_process, one_that_breaks_the_protocol_is_replaced)
{
	CHECK(!is_missing_after_restarts("chatty", 3));
	CHECK(!is_missing_after_restarts("asking", 3));
}

TEST(edge_process, one_that_cannot_start_is_reported_and_tried_again)
{
	CHECK(is_missing_after_restarts("failing", 3));
}

TEST(edge_process, one_that_answers_but_keeps_ending_is_reported)
{
	CHECK(is_missing_after_restarts("asking", 10));
}

static int result_count;

static void on_probe_done(struct prober_request *r, const struct edge_result *result)
{
	CHECK_INT(result->verdict, EDGE_SUCCESS);
	result_count++;
	loop_stop(loop);
}

TEST(edge_prober, a_request_gets_one_result_and_only_its_own)
{
	struct prober_request request = {
		.probe = { .kind = EDGE_GRPC_PROBE,
			   .address = "",
			   .service = "",
			   .user_agent = "" },
		.done = on_probe_done,
	};
	struct prober *p;

	loop = loop_new("agent");
	p = prober_new(loop, NULL);
	for (int i = 0; i < 2; i++) {
		prober_send(p, &request);
		loop_run(loop);
	}
	prober_close(p, stop_loop, NULL);
	loop_run(loop);
	CHECK_INT(result_count, 2);
	loop_free(loop);
}

static struct {
	struct loop_later later;
	server_review_fn *then;
	void *data;
} admission;

static void on_admission(struct loop_later *later)
{
	admission.then(admission.data, NULL);
}

struct server_review *server_review_first_request(struct agent_server *s,
						  const struct edge_request *request,
						  server_review_fn *then, void *data)
{
	CHECK(reviewed_token == NULL);
	reviewed_token = mem_strdup(request->token);
	admission.then = then;
	admission.data = data;
	if (strcmp(request->token, "admit") == 0)
		loop_later(loop, &admission.later, on_admission);
	else
		loop_stop(loop);
	return NULL;
}

void server_review_cancel(struct server_review *r)
{
}

/* The server of these tests reviews no streams. */
bool server_client_is_master(const struct http_exchange *x)
{
	return false;
}

struct err *recheck_begin(struct list *all, struct agent_server *s, struct http_exchange *x,
			  const char *verb, const char *subresource)
{
	return NULL;
}

void recheck_end_all(struct list *all)
{
	CHECK(list_empty(all));
}

struct outcome {
	char token[32];
	enum err_code end; /* Of the request or stream. */
	bool lacks_processes;
};
static struct outcome outcome;

static void note_end(const struct err *e)
{
	CHECK(e != NULL);
	outcome.end = e->code;
	loop_stop(loop);
}

static void on_stream_close(struct conn *conn, const struct err *e)
{
	note_end(e);
}

static void on_request_done(struct http_exchange *x, const struct err *e)
{
	note_end(e);
}

/* Never answers a request, and never reads from a stream. */
static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops request_ops = { .on_done = on_request_done };
	static const struct conn_ops stream_ops = { .on_close = on_stream_close };
	const struct http_header upgrade = { BYTES_STR("upgrade"), BYTES_STR("a") };
	struct bytes rest;
	struct conn *conn;

	if (bytes_eq_str(x->path, "/slow")) {
		x->ops = &request_ops;
		return;
	}
	conn = http_upgrade(x, &upgrade, 1, &rest);
	CHECK(conn != NULL);
	conn_set(conn, &stream_ops, NULL);
	conn_pause(conn);
}

/* Runs the port until a token is reviewed, a request ends or the setup changes. */
static struct outcome run_port(enum play play, uint64_t drain_ms)
{
	const struct http_server_config http = { .no_listener = true, .on_request = on_request };
	scoped_fd knock = socket(AF_INET, SOCK_STREAM, 0);
	struct agent_server server = { 0 };
	struct sockaddr_storage to;
	struct bytes host, number;
	struct ip ip;
	struct agent_port_config config = { .server = &server, .drain_ms = drain_ms };
	struct agent_port *port;
	struct setup setup;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = "ca" }, "ca.crt",
				      "ca.key"));
	CHECK_OK(tls_open(&(struct tls_config){ .cert_file = "ca.crt",
						.key_file = "ca.key",
						.ca_file = "ca.crt",
						.server = true },
			  &config.tls));
	loop = config.loop = loop_new("agent");
	CHECK_OK(http_server_open(loop, &http, &server.http));
	setup_init(&setup, stop_loop, NULL);
	config.setup = &setup;
	test_address((uint16_t)play, config.address.text);
	CHECK_OK(agent_port_open(&config, &port));
	CHECK(address_split(config.address.text, &host, &number) && ip_parse(host, &ip));
	CHECK_INT(connect(knock, (struct sockaddr *)&to, ip_to_socket(&ip, (uint16_t)play, &to)),
		  0);
	outcome = (struct outcome){ 0 };
	loop_run(loop);
	if (reviewed_token != NULL)
		snprintf(outcome.token, sizeof(outcome.token), "%s", reviewed_token);
	outcome.lacks_processes = setup_is_missing(&setup, "connections to the agent's port");
	agent_port_close(port, stop_loop, NULL);
	loop_run(loop);
	http_server_close(server.http, 0, stop_loop, NULL);
	loop_run(loop);
	free(reviewed_token);
	reviewed_token = NULL;
	setup_deinit(&setup);
	tls_unref(config.tls);
	loop_free(loop);
	return outcome;
}

#define DAY_MS 86400000

TEST(agent_port, a_process_gets_one_signature_as_a_server_and_no_admission_without_proof)
{
	const struct outcome got = run_port(PLAY_INTRUDERS, DAY_MS);

	CHECK_STR(got.token, "all-were-refused");
}

TEST(agent_port, a_request_is_canceled_when_its_process_ends)
{
	CHECK_INT(run_port(PLAY_LOST_WHILE_WAITING, DAY_MS).end, ERR_CLOSED);
}

TEST(agent_port, a_paused_stream_is_aborted_some_time_after_its_process_has_ended)
{
	CHECK_INT(run_port(PLAY_LOST_WHILE_PAUSED, 1).end, ERR_CANCELED);
}

TEST(agent_port, a_fork_that_fails_is_reported)
{
	CHECK(run_port(PLAY_NO_PROCESS, DAY_MS).lacks_processes);
}

static size_t fill_places(struct port_place *places, size_t at, size_t count, uint64_t source,
			  enum port_state state)
{
	for (size_t i = 0; i < count; i++)
		places[at + i] = (struct port_place){ source, state };
	return at + count;
}

TEST(agent_port, the_source_with_the_most_strangers_loses_its_oldest)
{
	struct port_place places[PORT_CONNECTIONS_MAX];
	size_t count = fill_places(places, 0, 300, 1, PORT_ADMITTED);

	count = fill_places(places, count, 10, 1, PORT_SIGNED);
	count = fill_places(places, count, PORT_STRANGERS_MAX - 11, 2, PORT_NEW);
	CHECK_INT(port_choose_victim(places, count), count);
	count = fill_places(places, count, 1, 3, PORT_REFUSED);
	CHECK_INT(port_choose_victim(places, count), 310);
}

TEST(agent_port, admitted_clients_give_way_only_if_all_places_are_taken)
{
	struct port_place places[PORT_CONNECTIONS_MAX];
	size_t count = fill_places(places, 0, 5, 1, PORT_NEW);

	count = fill_places(places, count, PORT_CONNECTIONS_MAX - 6, 2, PORT_ADMITTED);
	CHECK_INT(port_choose_victim(places, count), count);
	count = fill_places(places, count, 1, 3, PORT_DRAINING);
	CHECK_INT(port_choose_victim(places, count), 5);
}
