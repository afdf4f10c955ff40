/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The master's side of an agent's session, over TLS on loopback: who may open one, what is
 * answered, and what a client that does not keep to the protocol gets.
 */
#include <stdio.h>
#include <unistd.h>
#include <urcu/urcu-memb.h>

#include "api/client/rest.h"
#include "api/server/server.h"
#include "api/server/session/session_table.h"
#include "base/rand.h"
#include "net/tls/pki.h"
#include "proto/out/tripod/agent.pb-c.h"
#include "tests/lib/test.h"
#include "tests/unit/store/etcd_single.h"

struct bench {
	struct loop *loop;
	struct loop_timer limit;
	struct store *store;
	struct session_table *sessions;
	struct api_server *server;
	struct tls *server_tls;
	struct address address;
	size_t closed;
	bool down;
	/* Of the client. */
	struct grpc_client *client;
	struct grpc_client_call *call;
	struct tls *tls;
	int status; /* -1: not ended. */
	char message[256];
	struct buf said;
};

static const char *in_dir(const char *name)
{
	static char paths[8][300];
	static int next;

	next = (next + 1) % 8;
	snprintf(paths[next], sizeof(paths[next]), "%s/%s", test_dir(), name);
	return paths[next];
}

static void issue(const char *file, const char *name, const char *organization)
{
	const char *const organizations[] = { organization, NULL };
	const char *const sans[] = { "IP:127.0.0.1", NULL };
	const struct pki_request request = { .common_name = name,
					     .organizations = organizations,
					     .sans = sans,
					     .server = true,
					     .client = true };
	char cert[64], key[64];

	snprintf(cert, sizeof(cert), "%s.crt", file);
	snprintf(key, sizeof(key), "%s.key", file);
	CHECK_OK(
		pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &request, in_dir(cert), in_dir(key)));
}

static struct tls *open_tls(const char *file, bool server)
{
	static const char *const alpn[] = { "h2", NULL };
	char cert[64], key[64];
	struct tls_config config = { .ca_file = in_dir("ca.crt"),
				     .server = server,
				     .client_cert_optional = true,
				     .alpn = alpn };
	struct tls *tls;

	snprintf(cert, sizeof(cert), "%s.crt", file);
	snprintf(key, sizeof(key), "%s.key", file);
	if (file[0] != '\0') {
		config.cert_file = in_dir(cert);
		config.key_file = in_dir(key);
	}
	CHECK_OK(tls_open(&config, &tls));
	return tls;
}

static void on_limit(struct loop_timer *t)
{
	test_fail(__FILE__, __LINE__, "nothing happened in 20 s");
}

static void run(struct bench *b)
{
	loop_timer_start(&b->limit, 20000);
	loop_run(b->loop);
	loop_timer_stop(&b->limit);
}

static void on_closed(void *data)
{
	struct bench *b = data;

	b->closed++;
	loop_stop(b->loop);
}

/* A master whose cluster has no objects of its own yet. */
static void bench_open_early(struct bench *b)
{
	struct api_server_config config = { .cluster = "c",
					    .version = "1",
					    .kubernetes_version = "v1.36.0" };
	const struct pki_request ca = { .common_name = "ca" };
	char text[TEST_ADDRESS_MAX];

	*b = (struct bench){ .loop = loop_new("session") };
	urcu_memb_register_thread();
	loop_timer_init(&b->limit, b->loop, on_limit);
	CHECK_OK(pki_create_authority(&ca, in_dir("ca.crt"), in_dir("ca.key")));
	issue("server", "server", "none");
	issue("n1", "system:node:n1", "system:nodes");
	issue("stray", "system:node:n1", "others");
	issue("admin", "kubernetes-admin", "system:masters");
	b->server_tls = open_tls("server", true);
	b->store = single_open(b->loop, test_dir());
	b->sessions = session_table_new(0);
	test_address(6443, text);
	CHECK_OK(address_parse(text, &b->address));
	config.store = b->store;
	config.tls = b->server_tls;
	config.sessions = b->sessions;
	config.address = b->address;
	CHECK_OK(api_server_open(b->loop, &config, &b->server));
}

static void bench_open(struct bench *b)
{
	bench_open_early(b);
	session_table_admit(b->sessions);
}

static void close_server(struct bench *b)
{
	api_server_close(b->server, 1000, on_closed, b);
	while (b->closed < 1)
		run(b);
}

static void bench_close(struct bench *b)
{
	if (b->closed == 0)
		close_server(b);
	single_close(b->store, on_closed, b);
	while (b->closed < 2)
		run(b);
	session_table_free(b->sessions);
	tls_unref(b->server_tls);
	buf_deinit(&b->said);
	loop_free(b->loop);
	urcu_memb_unregister_thread();
}

/* ---- the client ---- */

/* A refusal as an agent reads it: with the message of its Status. */
static void say_answer(struct bench *b, const Tripod__V1__Answer *m)
{
	buf_printf(&b->said, "%llu %u%s", (unsigned long long)m->id, m->status,
		   m->end ? " end" : "");
	if (m->status >= 400) {
		scoped_arena a = { 0 };
		const char *reason;
		int64_t seconds;
		scoped_err struct err *e = NULL;

		arena_init(&a, 0);
		e = rest_error(&a, (int)m->status, BYTES(m->body.data, m->body.len), NULL, &reason,
			       &seconds);
		buf_printf(&b->said, " %s", e->message);
	}
	buf_add_byte(&b->said, '|');
}

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	struct bench *b = grpc_client_call_data(call);
	Tripod__V1__MasterMessage *m =
		tripod__v1__master_message__unpack(NULL, packed.len, packed.data);

	CHECK(m != NULL);
	if (m->welcome != NULL)
		buf_printf(&b->said, "welcome %s|", m->welcome->view->cluster);
	if (m->heartbeat != NULL)
		buf_printf(&b->said, "beat %llu|", (unsigned long long)m->heartbeat->sequence);
	if (m->answer != NULL)
		say_answer(b, m->answer);
	tripod__v1__master_message__free_unpacked(m, NULL);
	loop_stop(b->loop);
}

static void on_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct bench *b = grpc_client_call_data(call);

	b->status = status;
	b->call = NULL;
	snprintf(b->message, sizeof(b->message), "%s", e == NULL ? "" : e->message);
	loop_stop(b->loop);
}

static void on_down(void *data, const struct err *e)
{
	struct bench *b = data;

	b->down = true;
	loop_stop(b->loop);
}

static void client_open(struct bench *b, const char *identity)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_message,
							 .on_done = on_done };
	struct grpc_client_config config = { .address = b->address,
					     .server_name = "127.0.0.1",
					     .connect_timeout_ms = 5000,
					     .on_down = on_down,
					     .data = b };

	b->tls = open_tls(identity, false);
	config.tls = b->tls;
	b->down = false;
	b->status = -1;
	buf_reset(&b->said);
	CHECK_OK(grpc_client_open(b->loop, &config, &b->client));
	b->call = grpc_client_call(b->client, "/tripod.v1.Agent/Session", 0, &ops, b);
}

static void client_close(struct bench *b)
{
	if (!b->down)
		grpc_client_close(b->client);
	while (!b->down)
		run(b);
	tls_unref(b->tls);
}

/* Runs until this message arrived. */
static void want(struct bench *b, const char *text)
{
	size_t len = strlen(text);

	while (b->status == -1 &&
	       (b->said.len < len || memmem(b->said.data, b->said.len, text, len) == NULL))
		run(b);
	CHECK(b->said.len >= len && memmem(b->said.data, b->said.len, text, len) != NULL);
	buf_reset(&b->said);
}

static void want_end(struct bench *b, int status, const char *message)
{
	while (b->status == -1)
		run(b);
	CHECK_INT(b->status, status);
	if (strstr(b->message, message) == NULL)
		test_fail(__FILE__, __LINE__, "\"%s\" is not in \"%s\"", message, b->message);
}

static void send_hello_of(struct bench *b, const char *node, const char *agent, const char *version)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Hello hello = TRIPOD__V1__HELLO__INIT;

	hello.node = (char *)node;
	hello.user_agent = (char *)agent;
	hello.version = (char *)version;
	m.hello = &hello;
	grpc_client_send(b->call, &m.base);
}

static void send_hello(struct bench *b, const char *node, const char *agent)
{
	send_hello_of(b, node, agent, "0.3.0");
}

static void send_request(struct bench *b, uint64_t id, const char *method, const char *path)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Request request = TRIPOD__V1__REQUEST__INIT;

	request.id = id;
	request.method = (char *)method;
	request.path = (char *)path;
	request.accept = (char *)REST_WATCH_ACCEPT;
	m.request = &request;
	grpc_client_send(b->call, &m.base);
}

static void send_beat(struct bench *b, uint64_t sequence)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Heartbeat beat = TRIPOD__V1__HEARTBEAT__INIT;

	beat.sequence = sequence;
	beat.ready = true;
	beat.pods = 3;
	m.heartbeat = &beat;
	grpc_client_send(b->call, &m.base);
}

/* ---- the tests ---- */

TEST(agent_session, requests_are_made_as_the_node)
{
	struct bench b;
	struct session_entry *entries;
	scoped_arena a = { 0 };
	size_t n;

	bench_open(&b);
	client_open(&b, "n1");
	send_hello(&b, "n1", "kubelet/v1.36.0");
	want(&b, "welcome c|");
	/* Without an authorizer a node has no permission: the error names it. */
	send_request(&b, 1, "GET", "/api/v1/nodes/n1");
	want(&b, "1 403 nodes \"n1\" is forbidden: User \"system:node:n1\" cannot get resource "
		 "\"nodes\" in API group \"\" at the cluster scope|1 0 end|");
	send_beat(&b, 7);
	want(&b, "beat 7|");
	entries = session_table_copy(b.sessions, &a, &n);
	CHECK_INT(n, 1);
	CHECK_STR(entries[0].name, "n1");
	CHECK(entries[0].ready);
	CHECK_INT(entries[0].pods, 3);
	/* A master that stops closes its sessions at once. */
	close_server(&b);
	want_end(&b, 14, "stopping");
	(void)session_table_copy(b.sessions, &a, &n);
	CHECK_INT(n, 0);
	client_close(&b);
	bench_close(&b);
}

TEST(agent_session, changed_masters_are_sent_once_without_a_heartbeat)
{
	struct bench b;

	bench_open(&b);
	client_open(&b, "n1");
	send_hello(&b, "n1", "");
	want(&b, "welcome c|");
	session_table_note_masters(b.sessions, 5);
	want(&b, "beat 0|");
	session_table_note_masters(b.sessions, 5);
	send_beat(&b, 1);
	while (b.said.len == 0)
		run(&b);
	CHECK(bytes_eq(buf_bytes(&b.said), BYTES_STR("beat 1|")));
	/* The server begins to close while a notice is pending. */
	session_table_note_masters(b.sessions, 6);
	close_server(&b);
	client_close(&b);
	bench_close(&b);
}

TEST(agent_session, only_nodes_can_open_one_for_their_own_name)
{
	static const struct {
		const char *identity, *node, *agent, *message;
		int status;
	} cases[] = {
		{ "admin", "n1", "x", "requires the identity of a node", 7 },
		{ "stray", "n1", "x", "requires the identity of a node", 7 },
		{ "n1", "n2", "x", "does not belong to node \"n2\"", 7 },
		{ "n1", "", "x", "does not belong to node", 7 },
		{ "n1", "n1", "x\r\ny: z", "user_agent", 3 },
		{ "", "n1", "x", "", 16 },
	};
	struct bench b;

	bench_open(&b);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		client_open(&b, cases[i].identity);
		send_hello(&b, cases[i].node, cases[i].agent);
		want_end(&b, cases[i].status, cases[i].message);
		client_close(&b);
	}
	bench_close(&b);
}

TEST(agent_session, waits_for_the_roles_of_nodes)
{
	struct bench b;

	bench_open_early(&b);
	client_open(&b, "n1");
	send_hello(&b, "n1", "");
	want_end(&b, 14, "does not have the bootstrap roles yet");
	client_close(&b);
	session_table_admit(b.sessions);
	client_open(&b, "n1");
	send_hello(&b, "n1", "");
	want(&b, "welcome c|");
	client_close(&b);
	bench_close(&b);
}

static void begin(struct bench *b)
{
	client_open(b, "n1");
	send_hello(b, "n1", "");
	want(b, "welcome c|");
}

TEST(agent_session, protocol_errors_end_it)
{
	static const struct {
		uint64_t id;
		const char *method, *path;
	} requests[] = {
		{ 0, "GET", "/api" },      { 1, "TRACE", "/api" }, { 1, "GET", "api" },
		{ 1, "GET", "" },          { 1, "GET", "/a b" },   { 1, "GET", "/a\r\nx: y" },
		{ 1, "GET", "/\xff\xfe" },
	};
	struct bench b;

	bench_open(&b);
	client_open(&b, "n1");
	send_beat(&b, 1);
	want_end(&b, 9, "Hello must be the first message");
	client_close(&b);
	begin(&b);
	send_hello(&b, "n1", "");
	want_end(&b, 9, "Hello must be sent once");
	client_close(&b);
	client_open(&b, "n1");
	send_hello_of(&b, "n1", "", "0.2.0-g1");
	want_end(&b, 9, "n1 runs Tripod 0.2.0-g1, which is too old");
	client_close(&b);
	for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
		begin(&b);
		send_request(&b, requests[i].id, requests[i].method, requests[i].path);
		/* gRPC refuses text that is not UTF-8 before any handler runs. */
		want_end(&b, 13, "");
		client_close(&b);
	}
	begin(&b);
	send_request(&b, 5, "GET", "/api");
	send_request(&b, 5, "GET", "/api");
	want_end(&b, 13, "does not follow 5");
	client_close(&b);
	bench_close(&b);
}

TEST(session_table, only_the_first_sessions_of_a_replicated_master_have_quick_heartbeats)
{
	struct session_table *t = session_table_new(0);
	struct session_entry entries[33] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
		session_table_add(t, &entries[i]);
		CHECK_INT(session_table_choose_beat_ms(t, 3), i < 32 ? 1000 : 5000);
		CHECK_INT(session_table_choose_beat_ms(t, 1), 5000);
	}
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++)
		session_table_remove(t, &entries[i]);
	session_table_free(t);
}

TEST(session_table, agents_stay_during_an_election_and_leave_a_lonely_master)
{
	struct session_table *t = session_table_new(0);
	uint32_t beat_ms = session_table_pace(t).beat_ms;

	CHECK(session_table_keeps(t, true, 1000));
	CHECK(session_table_keeps(t, false, 2000));
	CHECK(session_table_keeps(t, false, 1999 + beat_ms));
	CHECK(!session_table_keeps(t, false, 2000 + beat_ms));
	CHECK(session_table_keeps(t, true, 9000));
	CHECK(session_table_keeps(t, false, 9001));
	session_table_set_grace(t, 3600000);
	CHECK(session_table_keeps(t, false, 14000));
	CHECK(!session_table_keeps(t, false, 14001));
	session_table_free(t);
}

TEST(session_table, reads_the_reports_of_other_masters)
{
	struct session_table *t = session_table_new(0), *other = session_table_new(0);
	struct session_entry entries[90] = { 0 };
	char move_to[SESSION_BALANCE_NAME_MAX];
	scoped_buf report = { 0 };

	CHECK_ERR(session_table_receive(t, BYTES("\xff", 1), 0), ERR_PROTOCOL);
	CHECK_ERR(session_table_receive(t, BYTES(NULL, 0), 0), ERR_PROTOCOL);
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++)
		session_table_add(t, &entries[i]);
	session_table_pack_load(other, "m2", 3, true, &report);
	CHECK_OK(session_table_receive(t, buf_bytes(&report), 0));
	session_table_take_move(t, 0, move_to);
	CHECK_STR(move_to, "");
	buf_reset(&report);
	session_table_pack_load(other, "m2", 3, false, &report);
	CHECK_OK(session_table_receive(t, buf_bytes(&report), 0));
	for (int i = 0; i <= 30; i++) {
		session_table_take_move(t, 0, move_to);
		CHECK_STR(move_to, i < 30 ? "m2" : "");
	}
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++)
		session_table_remove(t, &entries[i]);
	session_table_free(other);
	session_table_free(t);
}

static void report_load(struct session_table *from, const char *name, struct session_table *to,
			uint64_t now_ms)
{
	scoped_buf report = { 0 };

	session_table_pack_load(from, name, 3, true, &report);
	CHECK_OK(session_table_receive(to, buf_bytes(&report), now_ms));
}

TEST(session_table, a_master_is_ready_while_it_reports)
{
	struct session_table *t = session_table_new(0), *other = session_table_new(0);
	const struct bytes of_earlier_release = BYTES_STR("\x1a\x04\x0a\x02m3");

	for (char name[] = "a"; name[0] <= 'z'; name[0]++)
		report_load(other, name, t, 0);
	CHECK_INT(session_table_presence(t, "m2", 0).state, PRESENCE_UNKNOWN);
	report_load(other, "m2", t, 1000);
	CHECK_OK(session_table_receive(t, of_earlier_release, 1000));
	CHECK_INT(session_table_presence(t, "m2", 3999).state, PRESENCE_READY);
	CHECK_INT(session_table_presence(t, "m2", 4000).state, PRESENCE_SILENT);
	CHECK_INT(session_table_presence(t, "m3", 15999).state, PRESENCE_READY);
	CHECK_INT(session_table_presence(t, "m3", 16000).state, PRESENCE_SILENT);
	session_table_set_stopping(other);
	report_load(other, "m2", t, 20000);
	CHECK_INT(session_table_presence(t, "m2", 30000).state, PRESENCE_STOPPING);
	report_load(t, "m2", t, 30000);
	CHECK_INT(session_table_presence(t, "m2", 30000).state, PRESENCE_READY);
	session_table_free(other);
	session_table_free(t);
}

/* All pending requests end with the stream. */
TEST(agent_session, lost_connections_end_pending_requests)
{
	static const char *const paths[] = { "/api/v1/pods?watch=true", "/api/v1/nodes",
					     "/apis/apps/v1/deployments", "/version", "/x" };
	struct bench b;
	struct rng rng;

	rng_seed(&rng, test_seed());
	bench_open(&b);
	for (int round = 0; round < 30; round++) {
		begin(&b);
		for (uint64_t id = 1; id < 20; id++)
			send_request(&b, id, rng_chance(&rng, 800) ? "GET" : "DELETE",
				     paths[rng_below(&rng, ARRAY_SIZE(paths))]);
		if (rng_chance(&rng, 500)) {
			send_beat(&b, 1);
			want(&b, "beat 1|");
		}
		client_close(&b);
	}
	bench_close(&b);
}
