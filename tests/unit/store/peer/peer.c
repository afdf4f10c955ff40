/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of the peer transport: real sockets on the loopback interface, real TLS, several transports
 * on one loop.
 *
 * A test waits for its condition with run_until; a watchdog fails it after 20 s.
 */
#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/rand.h"
#include "net/conn/conn.h"
#include "net/tls/pki.h"
#include "proto/out/tripod/peer.pb-c.h"
#include "store/raft/peer_tls.h"

#define MEMBERS 3

static const char *const names[MEMBERS] = { "m-1", "m-2", "m-3" };

struct node {
	struct transport *t;
	struct tls *server;
	struct tls *client;
	uint64_t raft_id;
	int up[MEMBERS];
	int down[MEMBERS];
	int refused[MEMBERS];
	uint64_t peer_id[MEMBERS];
	size_t messages;
	size_t bytes;
	uint32_t last; /* First four bytes of the newest message. */
	bool out_of_order;
	bool stopped;
	int sent; /* Files: done() was called. */
	enum err_code sent_code;
	int received;
	char path[512];
	char header[64];
	bool keep_open; /* on_bulk does not answer. */
	char staging[256];
};

static struct loop *loop;
static struct node nodes[MEMBERS];
static char ports[MEMBERS][TEST_ADDRESS_MAX];
static char ca_cert[256];
static char ca_key[256];
static bool waited_in_vain;

static int index_of(const char *name)
{
	for (int i = 0; i < MEMBERS; i++) {
		if (strcmp(names[i], name) == 0)
			return i;
	}
	return -1;
}

static void on_up(void *data, const char *peer, uint64_t raft_id, struct bytes hello)
{
	struct node *n = data;

	CHECK(hello.len > 0);
	n->up[index_of(peer)]++;
	n->peer_id[index_of(peer)] = raft_id;
}

static void on_down(void *data, const char *peer, bool refused)
{
	struct node *n = data;

	n->down[index_of(peer)]++;
	n->refused[index_of(peer)] += refused;
}

static void on_message(void *data, const char *peer, uint64_t raft_id, struct bytes message)
{
	struct node *n = data;
	uint32_t number;

	CHECK(message.len >= 4);
	CHECK(n->peer_id[index_of(peer)] == raft_id);
	memcpy(&number, message.data, 4);
	n->out_of_order |= n->messages > 0 && number <= n->last;
	n->last = number;
	n->messages++;
	n->bytes += message.len;
}

static const struct transport_events events = { on_up, on_down, on_message };

/* ---- running ---- */

static void on_watchdog(struct loop_timer *timer)
{
	waited_in_vain = true;
	loop_stop(loop);
}

static void tick(struct loop_timer *timer)
{
	loop_stop(loop);
}

/* Runs the loop until `condition`; a timer of 1 ms wakes each iteration. */
#define run_until(condition)                                                                       \
	do {                                                                                       \
		struct loop_timer guard, pulse;                                                    \
		loop_timer_init(&guard, loop, on_watchdog);                                        \
		loop_timer_init(&pulse, loop, tick);                                               \
		loop_timer_start(&guard, 100000);                                                  \
		while (!(condition)) {                                                             \
			loop_timer_start(&pulse, 1);                                               \
			loop_run(loop);                                                            \
			if (waited_in_vain)                                                        \
				test_fail(__FILE__, __LINE__, "timeout: %s", #condition);          \
		}                                                                                  \
		loop_timer_stop(&guard);                                                           \
		loop_timer_stop(&pulse);                                                           \
	} while (0)

/* Gives unwanted events the time to happen; counters are compared afterwards. */
static void run_for(uint64_t ms)
{
	uint64_t end = loop_now_ms(loop) + ms;

	run_until(loop_now_ms(loop) >= end);
}

static void make_authority(const char *name, char *cert, char *key)
{
	snprintf(cert, 256, "%s/%s.crt", test_dir(), name);
	snprintf(key, 256, "%s/%s.key", test_dir(), name);
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = name }, cert, key));
}

/* A certificate for `san` from the given CA, and contexts that trust ours. */
static void make_tls(struct node *n, const char *tag, const char *san, const char *issuer_cert,
		     const char *issuer_key)
{
	char cert[256];
	char key[256];
	struct tls_config config = { .cert_file = cert, .key_file = key, .ca_file = ca_cert };
	struct pki_request request = { .common_name = tag,
				       .sans = (const char *const[]){ san, NULL },
				       .server = true,
				       .client = true };

	snprintf(cert, sizeof(cert), "%s/%s.crt", test_dir(), tag);
	snprintf(key, sizeof(key), "%s/%s.key", test_dir(), tag);
	CHECK_OK(pki_issue(issuer_cert, issuer_key, &request, cert, key));
	CHECK_OK(tls_open(&config, &n->client));
	config.server = true;
	CHECK_OK(tls_open(&config, &n->server));
}

static void set_hello(struct node *n, const char *cluster, const char *name, uint64_t raft_id,
		      uint64_t session)
{
	Tripod__Peer__Hello hello = TRIPOD__PEER__HELLO__INIT;
	uint8_t packed[512];

	hello.protocol = 1;
	hello.cluster = (char *)cluster;
	hello.name = (char *)name;
	hello.raft_id = raft_id;
	hello.session = session;
	n->t->ops->set_hello(n->t, BYTES(packed, tripod__peer__hello__pack(&hello, packed)));
}

static void on_bulk(void *data, const char *peer, struct bytes header, const char *path)
{
	struct node *n = data;

	n->received++;
	snprintf(n->path, sizeof(n->path), "%s", path);
	snprintf(n->header, sizeof(n->header), "%.*s", (int)header.len, (const char *)header.data);
	if (!n->keep_open)
		n->t->ops->bulk_done(n->t, peer, NULL);
}

static void open_node(int i, const char *cluster)
{
	struct node *n = &nodes[i];
	const char *others[MEMBERS];
	const char *addresses[MEMBERS];
	struct peer_tls_config config = { .loop = loop,
					  .self = names[i],
					  .listen = ports[i],
					  .cluster = cluster,
					  .names = others,
					  .addresses = addresses,
					  .tls_server = n->server,
					  .tls_client = n->client,
					  .dead_after_ms = 1000 };

	for (int j = 0; j < MEMBERS; j++) {
		if (j == i)
			continue;
		others[config.count] = names[j];
		addresses[config.count++] = ports[j];
	}
	CHECK_OK(peer_tls_open(&config, &n->t));
	n->stopped = false;
	snprintf(n->staging, sizeof(n->staging), "%s/staging-%d", test_dir(), i);
	mkdir(n->staging, 0700);
	n->t->ops->set_bulk(n->t, n->staging, on_bulk, n);
}

static void start_node(int i, uint64_t session)
{
	set_hello(&nodes[i], "c-1", names[i], nodes[i].raft_id, session);
	CHECK_OK(nodes[i].t->ops->start(nodes[i].t, &events, &nodes[i]));
}

static void make_node(int i)
{
	char san[128];

	nodes[i].raft_id = 0xa0 + (uint64_t)i;
	snprintf(san, sizeof(san), "URI:tripod://c-1/%s/%016llx", names[i],
		 (unsigned long long)nodes[i].raft_id);
	make_tls(&nodes[i], names[i], san, ca_cert, ca_key);
	open_node(i, "c-1");
}

static void setup(int count)
{
	loop = loop_new("test");
	make_authority("ca", ca_cert, ca_key);
	for (int i = 0; i < MEMBERS; i++)
		test_address(7001 + (unsigned)i, ports[i]);
	for (int i = 0; i < count; i++) {
		make_node(i);
		start_node(i, 1);
	}
}

/* The connections of a member that lead to another one, or may do so. */
static int connections(int from, int to)
{
	struct peer_tls *t = container_of(nodes[from].t, struct peer_tls, transport);
	int count = 0;

	for (struct list *l = t->conns.next; l != &t->conns; l = l->next) {
		const struct peer *peer = container_of(l, struct peer_conn, link)->peer;

		count += peer == NULL || strcmp(peer->name, names[to]) == 0;
	}
	return count;
}

/* Both sides may connect. Until the redundant connection is closed, messages can be lost. */
static bool settled(int a, int b)
{
	return nodes[a].up[b] > 0 && nodes[b].up[a] > 0 && connections(a, b) == 1 &&
	       connections(b, a) == 1;
}

static void stopped(void *data)
{
	((struct node *)data)->stopped = true;
}

static void stop_node(int i)
{
	struct node *n = &nodes[i];

	if (n->t == NULL)
		return;
	n->t->ops->stop(n->t, stopped, n);
	run_until(n->stopped);
	n->t->ops->free(n->t);
	n->t = NULL;
}

static void teardown(void)
{
	for (int i = 0; i < MEMBERS; i++) {
		stop_node(i);
		tls_unref(nodes[i].server);
		tls_unref(nodes[i].client);
	}
	loop_free(loop);
}

static bool send_number(int from, int to, uint32_t number, size_t len, bool droppable)
{
	scoped_free uint8_t *bytes = mem_zalloc(len);
	struct transport_part part = { BYTES(bytes, len), NULL };

	memcpy(bytes, &number, 4);
	return nodes[from].t->ops->send(nodes[from].t, names[to], &part, 1, droppable);
}

/* ---- messages ---- */

TEST(store_peer, three_members_connect_and_exchange_messages)
{
	setup(3);
	run_until(settled(0, 1) && settled(0, 2) && settled(1, 2));
	CHECK_INT(nodes[0].peer_id[1], 0xa1);
	for (uint32_t i = 1; i <= 1000; i++) {
		CHECK(send_number(0, 1, i, 100, true));
		CHECK(send_number(1, 0, i, 100, true));
	}
	run_until(nodes[0].messages == 1000 && nodes[1].messages == 1000);
	CHECK(!nodes[0].out_of_order && !nodes[1].out_of_order);
	teardown();
}

TEST(store_peer, one_connection_remains_for_each_pair)
{
	setup(2);
	run_until(settled(0, 1));
	run_for(300);
	for (int i = 0; i < 2; i++) {
		CHECK_INT(nodes[i].up[1 - i], nodes[i].down[1 - i] + 1);
		CHECK_INT(connections(i, 1 - i), 1);
	}
	teardown();
}

TEST(store_peer, large_messages_of_referenced_blobs_arrive_in_order)
{
	struct blob *blob = blob_new_uninit(1 << 20);

	setup(2);
	memset(blob->data, 'x', blob->len);
	run_until(settled(0, 1));
	for (uint32_t i = 1; i <= 12; i++) {
		struct transport_part parts[] = { { BYTES(&i, 4), NULL },
						  { BYTES("head", 4), NULL },
						  { blob_bytes(blob), blob },
						  { BYTES(blob->data + 100, 5000), blob },
						  { BYTES(blob->data, 10), blob } };

		CHECK(nodes[0].t->ops->send(nodes[0].t, names[1], parts, ARRAY_SIZE(parts), true));
	}
	blob_unref(blob);
	run_until(nodes[1].messages == 12);
	CHECK(!nodes[1].out_of_order);
	CHECK_INT(nodes[1].bytes, 12 * (8 + (1 << 20) + 5000 + 10));
	teardown();
}

TEST(store_peer, a_full_queue_drops_droppable_messages)
{
	uint32_t number = 0;
	uint32_t taken = 0;

	setup(2);
	run_until(settled(0, 1));
	/* Nothing is read meanwhile, because all is sent in one iteration. */
	while (number < 200) {
		if (send_number(0, 1, ++number, 256 * 1024, true))
			taken++;
	}
	CHECK(taken >= 64 && taken < 100); /* 16 MiB and what the connection accepted. */
	CHECK(send_number(0, 1, ++number, 100, false));
	run_until(nodes[1].messages == taken + 1);
	CHECK_INT(nodes[1].last, 201);
	CHECK(send_number(0, 1, ++number, 256 * 1024, true));
	run_until(nodes[1].messages == taken + 2);
	teardown();
}

TEST(store_peer, messages_to_a_disconnected_peer_are_dropped)
{
	setup(1);
	CHECK(!send_number(0, 1, 1, 10, false));
	run_for(50);
	CHECK_INT(nodes[0].up[1] + nodes[0].down[1], 0);
	teardown();
}

TEST(store_peer, an_ended_process_is_reported_as_refused_and_reconnects)
{
	setup(2);
	run_until(settled(0, 1));
	memset(nodes[0].down, 0, sizeof(nodes[0].down));
	memset(nodes[0].up, 0, sizeof(nodes[0].up));
	stop_node(1);
	run_until(nodes[0].down[1] == 1);
	CHECK_INT(nodes[0].refused[1], 1);
	run_for(100);
	CHECK_INT(nodes[0].down[1], 1); /* Reported once. */
	open_node(1, "c-1");
	start_node(1, 2);
	run_until(nodes[0].up[1] > 0 && nodes[1].up[0] > 0);
	/* Both sides may have connected: messages on the connection that is closed are lost, and
	 * the layer above sends again. */
	run_until((send_number(0, 1, 1, 10, false), nodes[1].messages > 0));
	teardown();
}

TEST(store_peer, a_new_hello_reconnects_without_reporting_a_loss)
{
	setup(2);
	run_until(settled(0, 1));
	nodes[0].up[1] = nodes[0].down[1] = nodes[0].refused[1] = 0;
	set_hello(&nodes[1], "c-1", "m-2", 0xa1, 7);
	run_until(nodes[0].down[1] > 0 && nodes[0].up[1] > 0);
	CHECK_INT(nodes[0].refused[1], 0);
	run_until(settled(0, 1));
	CHECK(send_number(1, 0, 5, 10, false));
	run_until(nodes[0].messages == 1);
	teardown();
}

/* ---- peers that must be rejected ---- */

/* m-2 as an impostor; m-1 must never accept it. */
static void impostor(const char *san, bool foreign, const char *cluster, const char *hello_cluster,
		     const char *hello_name, uint64_t hello_id)
{
	char cert[256];
	char key[256];

	setup(1);
	make_authority("foreign", cert, key);
	make_tls(&nodes[1], "impostor", san, foreign ? cert : ca_cert, foreign ? key : ca_key);
	open_node(1, cluster);
	set_hello(&nodes[1], hello_cluster, hello_name, hello_id, 1);
	CHECK_OK(nodes[1].t->ops->start(nodes[1].t, &events, &nodes[1]));
	run_for(400);
	CHECK_INT(nodes[0].up[1], 0);
	CHECK_INT(nodes[0].messages, 0);
	/* The real m-2 is accepted as before. */
	stop_node(1);
	tls_unref(nodes[1].server);
	tls_unref(nodes[1].client);
	make_node(1);
	start_node(1, 1);
	run_until(nodes[0].up[1] > 0);
	teardown();
}

TEST(store_peer, a_certificate_of_another_ca_is_refused)
{
	impostor("URI:tripod://c-1/m-2/00000000000000a1", true, "c-1", "c-1", "m-2", 0xa1);
}

TEST(store_peer, a_certificate_of_another_cluster_is_refused)
{
	impostor("URI:tripod://c-2/m-2/00000000000000a1", false, "c-1", "c-1", "m-2", 0xa1);
}

TEST(store_peer, a_cluster_name_must_match_completely)
{
	impostor("URI:tripod://c-11/m-2/00000000000000a1", false, "c-1", "c-1", "m-2", 0xa1);
}

TEST(store_peer, a_hello_of_another_cluster_is_refused)
{
	impostor("URI:tripod://c-1/m-2/00000000000000a1", false, "c-1", "c-2", "m-2", 0xa1);
}

TEST(store_peer, a_hello_with_another_raft_id_than_the_certificate_is_refused)
{
	impostor("URI:tripod://c-1/m-2/00000000000000a1", false, "c-1", "c-1", "m-2", 0xa9);
}

TEST(store_peer, a_hello_with_the_name_of_another_member_is_refused)
{
	impostor("URI:tripod://c-1/m-3/00000000000000a1", false, "c-1", "c-1", "m-2", 0xa1);
}

TEST(store_peer, a_certificate_without_a_member_is_refused)
{
	impostor("DNS:m-2", false, "c-1", "c-1", "m-2", 0xa1);
}

TEST(store_peer, a_certificate_of_an_unknown_member_is_refused)
{
	impostor("URI:tripod://c-1/m-9/00000000000000a1", false, "c-1", "c-1", "m-9", 0xa1);
}

/* ---- malformed input ---- */

static int dial(int i)
{
	struct sockaddr_in address = { .sin_family = AF_INET };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	char host[TEST_ADDRESS_MAX];

	CHECK_INT(sscanf(ports[i], "%[^:]:%hu", host, &address.sin_port), 2);
	address.sin_port = htons(address.sin_port);
	CHECK_INT(inet_aton(host, &address.sin_addr), 1);
	CHECK(fd >= 0);
	connect(fd, (struct sockaddr *)&address, sizeof(address));
	return fd;
}

static bool check_connected(void)
{
	size_t before = nodes[1].messages;

	if (!send_number(0, 1, nodes[1].last + 1, 10, false))
		return false;
	run_until(nodes[1].messages == before + 1);
	return true;
}

TEST(store_peer, half_open_connections_and_random_bytes_do_no_harm)
{
	int fds[300];
	struct rng rng;

	rng_seed(&rng, test_seed());
	setup(2);
	run_until(settled(0, 1));
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
		uint8_t bytes[512];
		size_t len = rng_below(&rng, sizeof(bytes));

		fds[i] = dial(1);
		if (i % 8 == 0)
			run_for(1);
		for (size_t j = 0; j < len; j++)
			bytes[j] = (uint8_t)rng_u64(&rng);
		if (i % 2 == 0 && send(fds[i], bytes, len, MSG_NOSIGNAL) < 0)
			continue;
	}
	run_for(50);
	CHECK(check_connected());
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		close(fds[i]);
	run_until(container_of(nodes[1].t, struct peer_tls, transport)->conns.next->next ==
		  &container_of(nodes[1].t, struct peer_tls, transport)->conns);
	CHECK(check_connected());
	teardown();
}

/* A member with a valid certificate that violates the protocol. */
struct rogue {
	struct conn *conn;
	bool open;
	bool closed;
	struct buf got;
};

static void rogue_open(struct conn *conn)
{
	((struct rogue *)conn_data(conn))->open = true;
}

static void rogue_data(struct conn *conn, struct bytes data)
{
	struct rogue *r = conn_data(conn);

	buf_add(&r->got, data.data, data.len);
}

static void rogue_eof(struct conn *conn)
{
	conn_close(conn);
}

static void rogue_close(struct conn *conn, const struct err *e)
{
	((struct rogue *)conn_data(conn))->closed = true;
}

static const struct conn_ops rogue_ops = {
	.on_open = rogue_open, .on_data = rogue_data, .on_eof = rogue_eof, .on_close = rogue_close
};

static void rogue_dial(struct rogue *r, int as, int to)
{
	struct address address;

	*r = (struct rogue){ 0 };
	CHECK_OK(address_parse(ports[to], &address));
	CHECK_OK(conn_connect(loop, &address, nodes[as].client, NULL, 5000, &rogue_ops, r,
			      &r->conn));
	run_until(r->open);
}

static void rogue_frame(struct rogue *r, const void *p, size_t len)
{
	uint8_t head[4];

	peer_wire_u32(head, (uint32_t)len);
	conn_write(r->conn, BYTES(head, 4));
	if (p != NULL)
		conn_write(r->conn, BYTES(p, len));
}

static void rogue_greet(struct rogue *r, enum peer_kind kind, int as)
{
	uint8_t preamble[PEER_PREAMBLE_BYTES];
	Tripod__Peer__Hello hello = TRIPOD__PEER__HELLO__INIT;
	uint8_t packed[512];

	peer_wire_preamble(kind, preamble);
	conn_write(r->conn, BYTES(preamble, sizeof(preamble)));
	hello.protocol = 1;
	hello.cluster = (char *)"c-1";
	hello.name = (char *)names[as];
	hello.raft_id = 0xa0 + (uint64_t)as;
	hello.session = 99;
	rogue_frame(r, packed, tripod__peer__hello__pack(&hello, packed));
}

TEST(store_peer, a_member_with_invalid_framing_is_disconnected)
{
	struct rng rng;

	rng_seed(&rng, test_seed());
	setup(2);
	make_node(2); /* Its transport never starts: the rogue has its certificate. */
	run_until(settled(0, 1));
	for (int round = 0; round < 12; round++) {
		uint8_t noise[4096];
		struct rogue r;

		for (size_t i = 0; i < sizeof(noise); i++)
			noise[i] = (uint8_t)rng_u64(&rng);
		rogue_dial(&r, 2, 1);
		switch (round % 6) {
		case 0: /* No preamble. */
			noise[0] = 'X';
			conn_write(r.conn, BYTES(noise, sizeof(noise)));
			break;
		case 1: /* An invalid Hello. */
			peer_wire_preamble(PEER_MESSAGES, noise);
			conn_write(r.conn, BYTES(noise, PEER_PREAMBLE_BYTES));
			memset(noise, 0xff, sizeof(noise));
			rogue_frame(&r, noise, sizeof(noise));
			break;
		case 2: /* A Hello beyond the limit. */
			peer_wire_preamble(PEER_MESSAGES, noise);
			conn_write(r.conn, BYTES(noise, PEER_PREAMBLE_BYTES));
			rogue_frame(&r, NULL, LIMIT_PEER_HELLO_BYTES + 1);
			break;
		case 3: /* A frame beyond the limit. */
			rogue_greet(&r, PEER_MESSAGES, 2);
			rogue_frame(&r, NULL, LIMIT_PEER_FRAME_BYTES + 1);
			break;
		case 4: /* A chunk beyond the limit. */
			rogue_greet(&r, PEER_BULK, 2);
			rogue_frame(&r, "h", 1);
			rogue_frame(&r, "\0\0\0\0\0\1\0\0", 8);
			rogue_frame(&r, NULL, PEER_CHUNK_BYTES + 1);
			break;
		case 5: /* More than announced. */
			rogue_greet(&r, PEER_BULK, 2);
			rogue_frame(&r, "h", 1);
			rogue_frame(&r, "\0\0\0\0\0\0\0\4", 8);
			rogue_frame(&r, noise, 100);
			break;
		}
		run_until(r.closed);
		buf_deinit(&r.got);
		CHECK(check_connected());
	}
	CHECK_INT(nodes[1].received, 0);
	teardown();
}

TEST(store_peer, a_file_larger_than_the_free_space_is_refused_at_once)
{
	struct rogue r;

	setup(2);
	make_node(2);
	rogue_dial(&r, 2, 1);
	rogue_greet(&r, PEER_BULK, 2);
	rogue_frame(&r, "h", 1);
	rogue_frame(&r, "\0\0\0\0\0\0\0\4", 8);
	run_until(r.got.len > 0); /* The Hello. */
	conn_abort(r.conn);
	run_until(r.closed);
	buf_deinit(&r.got);
	rogue_dial(&r, 2, 1);
	rogue_greet(&r, PEER_BULK, 2);
	rogue_frame(&r, "h", 1);
	rogue_frame(&r, "\x7f\0\0\0\0\0\0\0", 8);
	run_until(r.closed);
	CHECK(memmem(r.got.data, r.got.len, "a file of", 9) != NULL);
	buf_deinit(&r.got);
	CHECK_INT(nodes[1].received, 0);
	teardown();
}

/* ---- files ---- */

static void file_done(void *data, const char *peer, const struct err *e)
{
	struct node *n = data;

	n->sent++;
	n->sent_code = e != NULL ? e->code : ERR_OK;
}

static void make_file(const char *path, size_t size, uint8_t digest[32])
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	scoped_fd fd = open(path, O_CREAT | O_TRUNC | O_WRONLY, 0600);
	struct rng rng;

	rng_seed(&rng, 5);
	EVP_DigestInit_ex(md, EVP_sha256(), NULL);
	for (size_t done = 0; done < size;) {
		uint64_t part[8192];
		size_t len = min(size - done, sizeof(part));

		for (size_t i = 0; i < ARRAY_SIZE(part); i++)
			part[i] = rng_u64(&rng);
		CHECK(write(fd, part, len) == (ssize_t)len);
		EVP_DigestUpdate(md, part, len);
		done += len;
	}
	EVP_DigestFinal_ex(md, digest, NULL);
	EVP_MD_CTX_free(md);
}

static void digest_of(const char *path, uint8_t digest[32])
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	scoped_fd fd = open(path, O_RDONLY);
	uint8_t part[65536];
	ssize_t n;

	CHECK(fd >= 0);
	EVP_DigestInit_ex(md, EVP_sha256(), NULL);
	while ((n = read(fd, part, sizeof(part))) > 0)
		EVP_DigestUpdate(md, part, (size_t)n);
	EVP_DigestFinal_ex(md, digest, NULL);
	EVP_MD_CTX_free(md);
}

static size_t files_in(const char *dir)
{
	char command[512];
	size_t count = 0;
	FILE *p;

	snprintf(command, sizeof(command), "ls -A '%s' | wc -l", dir);
	p = popen(command, "r");
	CHECK(fscanf(p, "%zu", &count) == 1);
	pclose(p);
	return count;
}

static void transfer(size_t size)
{
	char path[256];
	uint8_t want[32];
	uint8_t got[32];
	uint32_t number = 0;

	setup(2);
	snprintf(path, sizeof(path), "%s/file", test_dir());
	make_file(path, size, want);
	run_until(settled(0, 1));
	CHECK_OK(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("header", 6), path, file_done,
					    &nodes[0]));
	CHECK_ERR(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("header", 6), path, file_done,
					     &nodes[0]),
		  ERR_CONFLICT);
	CHECK_INT(nodes[0].sent, 0); /* Never inside the call. */
	CHECK(send_number(0, 1, ++number, 10, false));
	run_until(nodes[0].sent == 1);
	CHECK_INT(nodes[0].sent_code, ERR_OK);
	CHECK_INT(nodes[1].received, 1);
	CHECK_STR(nodes[1].header, "header");
	CHECK_INT(nodes[1].messages, 1);
	digest_of(nodes[1].path, got);
	CHECK(memcmp(want, got, 32) == 0);
	teardown();
}

TEST(store_peer, a_file_of_50_mb_arrives_completely)
{
	transfer(50 * 1000 * 1000);
}

/* The connection on which this node receives a file, while no chunk is being written. */
static struct conn *find_idle_receiver(int node)
{
	const struct peer_tls *t = container_of(nodes[node].t, struct peer_tls, transport);

	LIST_FOR(link, &t->conns) {
		const struct peer_conn *pc = container_of(link, struct peer_conn, link);

		if (pc->incoming != NULL && !pc->held)
			return pc->conn;
	}
	return NULL;
}

TEST(store_peer, a_receiver_with_a_slow_disk_is_not_taken_for_dead)
{
	struct loop_timer step;
	char path[256];
	uint8_t digest[32];

	setup(2);
	snprintf(path, sizeof(path), "%s/file", test_dir());
	make_file(path, (size_t)16 << 20, digest);
	run_until(settled(0, 1));
	CHECK_OK(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("header", 6), path, file_done,
					    &nodes[0]));
	/* One iteration at a time, so as not to miss the moment before the first chunk. */
	loop_timer_init(&step, loop, tick);
	while (find_idle_receiver(1) == NULL) {
		CHECK_INT(nodes[0].sent, 0);
		loop_timer_start(&step, 0);
		loop_run(loop);
	}
	loop_timer_stop(&step);
	conn_pause(find_idle_receiver(1));
	run_for(3000);
	CHECK_INT(nodes[0].sent, 0);
	conn_resume(find_idle_receiver(1));
	run_until(nodes[0].sent == 1);
	CHECK_INT(nodes[0].sent_code, ERR_OK);
	teardown();
}

TEST(store_peer, an_empty_file_arrives)
{
	transfer(0);
}

TEST(store_peer, the_receivers_error_reaches_the_sender)
{
	char path[256];
	uint8_t digest[32];
	static struct err bad = ERR_STATIC(ERR_CORRUPT, "quick_check failed");

	setup(2);
	snprintf(path, sizeof(path), "%s/file", test_dir());
	make_file(path, 100000, digest);
	nodes[1].keep_open = true;
	CHECK_OK(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("h", 1), path, file_done,
					    &nodes[0]));
	run_until(nodes[1].received == 1);
	run_for(20);
	CHECK_INT(nodes[0].sent, 0);
	nodes[1].t->ops->bulk_done(nodes[1].t, "m-1", &bad);
	run_until(nodes[0].sent == 1);
	CHECK_INT(nodes[0].sent_code, ERR_CORRUPT);
	/* The next one succeeds. */
	nodes[1].keep_open = false;
	CHECK_OK(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("h", 1), path, file_done,
					    &nodes[0]));
	run_until(nodes[0].sent == 2);
	CHECK_INT(nodes[0].sent_code, ERR_OK);
	teardown();
}

TEST(store_peer, an_interrupted_transfer_fails_and_leaves_no_file)
{
	char path[256];
	uint8_t digest[32];

	setup(2);
	snprintf(path, sizeof(path), "%s/file", test_dir());
	make_file(path, 50 * 1000 * 1000, digest);
	/* The receiver ends. */
	CHECK_OK(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("h", 1), path, file_done,
					    &nodes[0]));
	run_until(files_in(nodes[1].staging) == 1);
	stop_node(1);
	run_until(nodes[0].sent == 1);
	CHECK(nodes[0].sent_code != ERR_OK);
	CHECK_INT(files_in(nodes[1].staging), 0);
	/* The sender ends. */
	open_node(1, "c-1");
	start_node(1, 2);
	CHECK_OK(nodes[0].t->ops->send_file(nodes[0].t, "m-2", BYTES("h", 1), path, file_done,
					    &nodes[0]));
	run_until(files_in(nodes[1].staging) == 1);
	stop_node(0);
	CHECK_INT(nodes[0].sent, 2);
	CHECK(nodes[0].sent_code != ERR_OK);
	run_until(files_in(nodes[1].staging) == 0);
	CHECK_INT(nodes[1].received, 0);
	teardown();
}

TEST(store_peer, a_corrupted_file_is_detected_by_its_digest)
{
	uint8_t bytes[1000] = { 0 };
	uint8_t digest[32] = { 0 };
	struct rogue r;

	setup(2);
	make_node(2);
	rogue_dial(&r, 2, 1);
	rogue_greet(&r, PEER_BULK, 2);
	rogue_frame(&r, "h", 1);
	rogue_frame(&r, "\0\0\0\0\0\0\3\xe8", 8);
	rogue_frame(&r, bytes, 1000);
	rogue_frame(&r, "", 0);
	rogue_frame(&r, digest, 32);
	run_until(r.closed);
	CHECK(memmem(r.got.data, r.got.len, "digest", 6) != NULL);
	buf_deinit(&r.got);
	CHECK_INT(nodes[1].received, 0);
	CHECK_INT(files_in(nodes[1].staging), 0);
	teardown();
}

TEST(store_peer, files_left_in_the_staging_directory_are_removed)
{
	char path[512];

	setup(1);
	snprintf(path, sizeof(path), "%s/incoming-m-2-7", nodes[0].staging);
	close(open(path, O_CREAT | O_WRONLY, 0600));
	snprintf(path, sizeof(path), "%s/mine", nodes[0].staging);
	close(open(path, O_CREAT | O_WRONLY, 0600));
	nodes[0].t->ops->set_bulk(nodes[0].t, nodes[0].staging, on_bulk, &nodes[0]);
	CHECK_INT(files_in(nodes[0].staging), 1);
	teardown();
}

TEST(store_peer, a_malformed_transfer_is_not_delivered_and_leaves_no_file)
{
	const struct bytes four = BYTES("\0\0\0\0\0\0\0\4", 8), end = BYTES("", 0);
	const struct bytes transfers[][4] = {
		{ BYTES_STR("no size") },
		{ four, BYTES_STR("abc"), end },
		{ four, BYTES_STR("abcd"), end, BYTES_STR("no digest") },
	};

	setup(2);
	make_node(2);
	for (size_t i = 0; i < ARRAY_SIZE(transfers); i++) {
		struct rogue r;

		rogue_dial(&r, 2, 1);
		rogue_greet(&r, PEER_BULK, 2);
		rogue_frame(&r, "h", 1);
		for (size_t k = 0; k < ARRAY_SIZE(transfers[i]) && transfers[i][k].data != NULL;
		     k++)
			rogue_frame(&r, transfers[i][k].data, transfers[i][k].len);
		run_until(r.closed && files_in(nodes[1].staging) == 0);
		buf_deinit(&r.got);
	}
	CHECK_INT(nodes[1].received, 0);
	teardown();
}

static enum err_code send_and_wait(const char *path)
{
	struct node *n = &nodes[0];

	n->sent = 0;
	CHECK_OK(n->t->ops->send_file(n->t, "m-2", BYTES("h", 1), path, file_done, n));
	run_until(n->sent == 1);
	return n->sent_code;
}

TEST(store_peer, errors_of_either_disk_fail_one_transfer)
{
	scoped_free char *path = mem_printf("%s/file", test_dir());
	struct node *n = &nodes[0];
	struct rlimit limit, lowered;
	uint8_t digest[32];

	setup(2);
	CHECK_ERR(n->t->ops->send_file(n->t, "m-2", BYTES("h", 1), path, file_done, n),
		  ERR_NOT_FOUND);
	make_file(path, 2000000, digest);
	CHECK_INT(rmdir(nodes[1].staging), 0);
	CHECK(send_and_wait(path) != ERR_OK);
	CHECK_INT(mkdir(nodes[1].staging, 0700), 0);

	signal(SIGXFSZ, SIG_IGN);
	CHECK_INT(getrlimit(RLIMIT_FSIZE, &limit), 0);
	lowered = (struct rlimit){ 1000000, limit.rlim_max };
	CHECK_INT(setrlimit(RLIMIT_FSIZE, &lowered), 0);
	CHECK(send_and_wait(path) != ERR_OK);
	CHECK_INT(setrlimit(RLIMIT_FSIZE, &limit), 0);
	run_until(files_in(nodes[1].staging) == 0);
	CHECK_INT(nodes[1].received, 0);

	CHECK_INT(send_and_wait(path), ERR_OK);
	teardown();
}
