/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of session resumption, without sockets: when a client that returns is spared the
 * certificates, and when not.
 */
#include <sys/time.h>
#include <time.h>

#include "net/tls/tls_session.h"
#include "tests/unit/net/fixture.h"

/* Replaces the function of libc, also for OpenSSL, so that tickets can become old. */
static int64_t time_offset_s;

__attribute__((visibility("default"))) time_t time(time_t *ret)
{
	struct timespec t;

	clock_gettime(CLOCK_REALTIME, &t);
	t.tv_sec += time_offset_s;
	if (ret != NULL)
		*ret = t.tv_sec;
	return t.tv_sec;
}

/* Later versions of OpenSSL take the age of a session from here. */
__attribute__((visibility("default"))) int gettimeofday(struct timeval *ret, void *zone)
{
	struct timespec t;

	clock_gettime(CLOCK_REALTIME, &t);
	*ret = (struct timeval){ t.tv_sec + time_offset_s, t.tv_nsec / 1000 };
	return 0;
}

static void write_secret(const char *name, const char *text)
{
	scoped_free char *command =
		mem_printf("umask 077; printf %%s '%s' >'%s'", text, in_test_dir(name, ""));

	CHECK_INT(system(command), 0);
}

static void make_files(void)
{
	static const char *const groups[] = { "system:nodes", NULL };

	make_ca("ca");
	make_ca("second");
	make_cert("ca", "server",
		  &(struct pki_request){ .common_name = "server",
					 .sans = (const char *[]){ "DNS:server.test", NULL },
					 .server = true });
	make_cert("ca", "client",
		  &(struct pki_request){
			  .common_name = "node", .organizations = groups, .client = true });
	write_secret("secret", "one");
	write_secret("other-secret", "two");
}

static struct tls *open_server(const char *secret)
{
	struct tls *tls;

	CHECK_OK(tls_open(
		&(struct tls_config){ .cert_file = in_test_dir("server", ".crt"),
				      .key_file = in_test_dir("server", ".key"),
				      .ca_file = in_test_dir("ca", ".crt"),
				      .ticket_secret_file =
					      secret == NULL ? NULL : in_test_dir(secret, ""),
				      .server = true,
				      .client_cert_optional = true },
		&tls));
	return tls;
}

static struct tls *open_client(void)
{
	struct tls *tls;

	CHECK_OK(tls_open(&(struct tls_config){ .cert_file = in_test_dir("client", ".crt"),
						.key_file = in_test_dir("client", ".key"),
						.ca_file = in_test_dir("ca", ".crt"),
						.resumes = true },
			  &tls));
	return tls;
}

struct pair {
	struct tls_session *server, *client;
	struct buf to_server, to_client;
	size_t server_bytes; /* What the server sent during the handshake, after its ServerHello. */
};

/* Reads what the other side wrote. */
static void deliver(struct tls_session *to, struct buf *from, struct buf *back, const char *want)
{
	struct bytes in = buf_bytes(from);
	struct err *e = NULL;
	uint8_t text[16];
	size_t len;

	CHECK_INT(tls_session_read(to, &in, back, text, sizeof(text), &len, &e), TLS_AGAIN);
	CHECK(bytes_eq_str(BYTES(text, len), want));
	buf_reset(from);
}

static enum tls_status advance(struct tls_session *s, struct buf *from, struct buf *to)
{
	struct bytes in = buf_bytes(from);
	struct err *e = NULL;
	enum tls_status status = tls_session_handshake(s, &in, to, &e);

	CHECK_OK(e);
	buf_reset(from);
	return status;
}

/* Connects, and exchanges a message, with which the client gets its ticket. */
static void connect_pair(struct pair *p, struct tls *server, struct tls *client)
{
	*p = (struct pair){ 0 };
	CHECK_OK(tls_session_new(server, NULL, &p->server));
	CHECK_OK(tls_session_new(client, "server.test", &p->client));
	CHECK_INT(advance(p->client, &p->to_client, &p->to_server), TLS_AGAIN);
	CHECK_INT(advance(p->server, &p->to_server, &p->to_client), TLS_AGAIN);
	/* The first record has the key share, which is over 1 KiB with ML-KEM. */
	p->server_bytes =
		p->to_client.len - ((size_t)p->to_client.data[3] << 8 | p->to_client.data[4]);
	CHECK_INT(advance(p->client, &p->to_client, &p->to_server), TLS_OK);
	CHECK_INT(advance(p->server, &p->to_server, &p->to_client), TLS_OK);
	CHECK_OK(tls_session_write(p->server, BYTES_STR("hello"), &p->to_client));
	deliver(p->client, &p->to_client, &p->to_server, "hello");
}

static void free_pair(struct pair *p)
{
	tls_session_free(p->server);
	tls_session_free(p->client);
	buf_deinit(&p->to_server);
	buf_deinit(&p->to_client);
}

/* Returns whether the server was spared its certificate. In both cases it must know the client. */
static bool is_resumed(struct tls *server, struct tls *client)
{
	const struct tls_peer *peer;
	struct pair p;
	bool resumed;

	connect_pair(&p, server, client);
	peer = tls_session_peer(p.server);
	CHECK(peer->verified);
	CHECK_STR(peer->common_name, "node");
	CHECK_INT(peer->organization_count, 1);
	CHECK_STR(peer->organizations[0], "system:nodes");
	resumed = tls_session_resumed(p.server);
	CHECK_INT(tls_session_resumed(p.client), resumed);
	/* A certificate alone is longer. */
	CHECK_INT(p.server_bytes < 250, resumed);
	free_pair(&p);
	return resumed;
}

TEST(tls_ticket, a_ticket_of_one_server_is_valid_at_all_that_share_the_secret)
{
	struct tls *one, *two, *foreign, *without, *client;

	make_files();
	one = open_server("secret");
	two = open_server("secret");
	foreign = open_server("other-secret");
	without = open_server(NULL);
	client = open_client();
	CHECK(!is_resumed(one, client));
	CHECK(is_resumed(two, client));
	CHECK(is_resumed(one, client));
	CHECK(!is_resumed(foreign, client));
	CHECK(!is_resumed(without, client));
	tls_unref(one);
	tls_unref(two);
	tls_unref(foreign);
	tls_unref(without);
	tls_unref(client);
}

TEST(tls_ticket, certificates_are_verified_again_after_a_change_of_the_authorities)
{
	scoped_free char *add = NULL;
	struct tls *server, *client;

	make_files();
	server = open_server("secret");
	client = open_client();
	CHECK(!is_resumed(server, client));
	CHECK_OK(tls_reload(server));
	CHECK(is_resumed(server, client));
	CHECK_OK(tls_reload(client));
	CHECK(!is_resumed(server, client));
	add = mem_printf("cat '%s' >>'%s'", in_test_dir("second", ".crt"),
			 in_test_dir("ca", ".crt"));
	CHECK_INT(system(add), 0);
	CHECK_OK(tls_reload(server));
	CHECK(!is_resumed(server, client));
	CHECK(is_resumed(server, client));
	tls_unref(server);
	tls_unref(client);
}

TEST(tls_ticket, tickets_are_valid_for_a_day)
{
	struct tls *server, *client;

	make_files();
	server = open_server("secret");
	client = open_client();
	CHECK(!is_resumed(server, client));
	time_offset_s += (int64_t)23 * 3600;
	CHECK(is_resumed(server, client));
	time_offset_s += (int64_t)25 * 3600;
	CHECK(!is_resumed(server, client));
	tls_unref(server);
	tls_unref(client);
}

TEST(tls_ticket, a_client_whose_certificate_has_expired_is_not_resumed)
{
	struct tls *server, *client;
	struct pair p = { 0 };
	struct err *e = NULL;
	struct bytes in;

	make_files();
	make_cert("ca", "client",
		  &(struct pki_request){ .common_name = "node",
					 .organizations = (const char *[]){ "system:nodes", NULL },
					 .client = true,
					 .not_after_s = time(NULL) + 3600 });
	server = open_server("secret");
	client = open_client();
	CHECK(!is_resumed(server, client));
	CHECK(is_resumed(server, client));
	time_offset_s += 7200;
	CHECK_OK(tls_session_new(server, NULL, &p.server));
	CHECK_OK(tls_session_new(client, "server.test", &p.client));
	CHECK_INT(advance(p.client, &p.to_client, &p.to_server), TLS_AGAIN);
	CHECK_INT(advance(p.server, &p.to_server, &p.to_client), TLS_AGAIN);
	CHECK_INT(advance(p.client, &p.to_client, &p.to_server), TLS_OK);
	in = buf_bytes(&p.to_server);
	CHECK_INT(tls_session_handshake(p.server, &in, &p.to_client, &e), TLS_FAILED);
	CHECK_ERR(e, ERR_UNAUTHORIZED);
	free_pair(&p);
	tls_unref(server);
	tls_unref(client);
}

TEST(tls_ticket, an_old_connection_gets_new_tickets)
{
	struct tls *server, *client;
	struct pair p;

	make_files();
	server = open_server("secret");
	client = open_client();
	connect_pair(&p, server, client);
	for (int i = 0; i < 3; i++) {
		time_offset_s += (int64_t)13 * 3600;
		CHECK_OK(tls_session_write(p.server, BYTES_STR("again"), &p.to_client));
		deliver(p.client, &p.to_client, &p.to_server, "again");
	}
	CHECK(is_resumed(server, client));
	free_pair(&p);
	tls_unref(server);
	tls_unref(client);
}
