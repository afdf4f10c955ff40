/* SPDX-License-Identifier: Apache-2.0 */
/*
 * agent/edge/process.c and agent/server/port.c against processes that misbehave. This program plays them:
 * the agent's code starts it in the place of `tripod`. The server behind the port is replaced too.
 */
#include <netinet/in.h>
#include <unistd.h>

#include "agent/edge/process.h"
#include "agent/server/port.h"
#include "agent/server/port_step.h"
#include "agent/server/server_impl.h"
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

static void play_listener(struct edge_channel *agent, struct arena *a)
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
static int starts;

static void stop_loop(void *data)
{
	loop_stop(loop);
}

static void on_start(struct edge_part *part)
{
	if (++starts == 3)
		loop_stop(loop);
}

static bool is_missing_after_restarts(const char *role)
{
	struct edge_part part = { .on_start = on_start };
	struct edge_process *p;
	struct setup setup;
	bool is_missing;

	starts = 0;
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
	CHECK_INT(starts, 3);
	setup_deinit(&setup);
	loop_free(loop);
	return is_missing;
}

TEST(edge_process, one_that_breaks_the_protocol_is_replaced)
{
	CHECK(!is_missing_after_restarts("chatty"));
	CHECK(!is_missing_after_restarts("asking"));
}

TEST(edge_process, one_that_cannot_start_is_reported_and_tried_again)
{
	CHECK(is_missing_after_restarts("failing"));
}

struct server_review *server_review_first_request(struct agent_server *s,
						  const struct edge_request *request,
						  server_review_fn *then, void *data)
{
	CHECK(reviewed_token == NULL);
	reviewed_token = mem_strdup(request->token);
	loop_stop(loop);
	return NULL;
}

void server_review_cancel(struct server_review *r)
{
}

static void on_setup(void *data)
{
	loop_stop(loop);
}

TEST(agent_port, a_process_gets_one_signature_as_a_server_and_no_admission_without_proof)
{
	scoped_fd knock = socket(AF_INET, SOCK_STREAM, 0);
	struct sockaddr_storage to;
	struct bytes host, number;
	struct ip ip;
	struct agent_port_config config = { 0 };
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
	setup_init(&setup, on_setup, NULL);
	config.setup = &setup;
	test_address(10250, config.address.text);
	CHECK_OK(agent_port_open(&config, &port));
	CHECK(address_split(config.address.text, &host, &number) && ip_parse(host, &ip));
	CHECK_INT(connect(knock, (struct sockaddr *)&to, ip_to_socket(&ip, 10250, &to)), 0);
	loop_run(loop);
	CHECK_STR(reviewed_token, "all-were-refused");
	agent_port_close(port, stop_loop, NULL);
	loop_run(loop);
	free(reviewed_token);
	setup_deinit(&setup);
	tls_unref(config.tls);
	loop_free(loop);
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
