/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of connections with TLS, on real sockets of the loopback: who is let in and who is not,
 * what each side learns of the other, reload, ALPN, ends, and bytes that are not TLS at all.
 */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "base/cause/cause.h"
#include "base/limits.h"
#include "base/rand.h"
#include "tests/unit/net/fixture.h"

#define PEER_SAN "URI:tripod://test/raft/1f3a"

static const char *const server_sans[] = { "DNS:server.test", "IP:127.0.0.1", "IP:::1", PEER_SAN,
					   NULL };

static void make_certs(void)
{
	static const char *const groups[] = { "system:masters", "second", NULL };
	int64_t now_s = time(NULL);

	make_ca("ca");
	make_ca("foreign");
	make_cert("ca", "server",
		  &(struct pki_request){
			  .common_name = "server", .sans = server_sans, .server = true });
	make_cert("ca", "client",
		  &(struct pki_request){ .common_name = "admin",
					 .organizations = groups,
					 .sans = (const char *[]){ PEER_SAN, NULL },
					 .client = true });
	make_cert("ca", "expired",
		  &(struct pki_request){ .common_name = "old",
					 .sans = server_sans,
					 .server = true,
					 .client = true,
					 .not_before_s = now_s - 7200,
					 .not_after_s = now_s - 3600 });
	make_cert("foreign", "foreign-cert",
		  &(struct pki_request){ .common_name = "admin",
					 .sans = server_sans,
					 .server = true,
					 .client = true });
}

/* ---- one client against one server ---- */

struct pairing {
	const char *server_ca,
		*server_cert; /* server_ca NULL: no client certificate is requested. */
	bool optional;
	const char *client_ca, *client_cert;
	const char *server_name;
	bool server_opens, client_succeeds;
	enum err_code server_code, client_code; /* When they fail; ERR_OK: does not matter. */
	const struct cause *cause;              /* Of the client's error; NULL: does not matter. */
};

static void echo_and_leave(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_OPEN)
		conn_write(end->conn, BYTES_STR("hello"));
	else if (event == ON_DATA)
		conn_close(end->conn);
}

static void check_pairing(const struct pairing *p)
{
	struct fixture f = { .server_script = echo, .client_script = echo_and_leave };
	struct tls_config server_config = {
		.cert_file = in_test_dir(p->server_cert, ".crt"),
		.key_file = in_test_dir(p->server_cert, ".key"),
		.ca_file = p->server_ca == NULL ? NULL : in_test_dir(p->server_ca, ".crt"),
		.server = true,
		.client_cert_optional = p->optional,
	};
	struct tls *client_tls;
	struct end *client;

	CHECK_OK(tls_open(&server_config, &f.listen.tls));
	client_tls = make_tls(p->client_ca, p->client_cert, false, NULL);
	fixture_open(&f);
	client = fixture_connect(&f, client_tls, p->server_name);
	fixture_run(&f, 2);
	CHECK_INT(f.server[0].seen[ON_OPEN], p->server_opens);
	CHECK_INT(client->failed, !p->client_succeeds);
	CHECK_INT(client->got.len, p->client_succeeds ? 5 : 0);
	if (!p->client_succeeds && p->client_code != ERR_OK)
		CHECK_INT(client->code, p->client_code);
	if (p->cause != NULL)
		CHECK_STR(cause_name(client->cause), p->cause->name);
	if (!p->server_opens && p->server_code != ERR_OK)
		CHECK_INT(f.server[0].code, p->server_code);
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(client_tls);
}

TEST(conn_tls, client_certificates_are_verified)
{
	static const struct pairing cases[] = {
		/* Server certificates. */
		{ NULL, "server", false, "ca", NULL, "server.test", true, true },
		{ NULL, "server", false, "ca", NULL, "127.0.0.1", true, true },
		{ NULL, "server", false, "ca", NULL, "::1", true, true },
		{ NULL, "server", false, "ca", NULL, NULL, true, true },
		{ NULL, "server", false, "ca", NULL, "other.test", false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSNameMismatch) },
		{ NULL, "server", false, "ca", NULL, "server", false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED }, /* The CN is no host name. */
		{ NULL, "server", false, "ca", NULL, "10.0.0.1", false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSNameMismatch) },
		{ NULL, "server", false, "foreign", NULL, NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSUnknownCA) },
		{ NULL, "server", false, NULL, NULL, NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED }, /* No CA: no client is trusted. */
		{ NULL, "expired", false, "ca", NULL, NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSExpired) },
		{ NULL, "client", false, "ca", NULL, NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSCertificateInvalid) }, /* Made for clients. */
		/* Client certificates. The client learns of the refusal after it was open
		   (TLS 1.3). */
		{ "ca", "server", false, "ca", "client", "server.test", true, true },
		{ "ca", "server", false, "ca", "foreign-cert", NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSAlertUnknownCA) },
		{ "ca", "server", false, "ca", "expired", NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSAlertExpired) },
		{ "ca", "server", false, "ca", "server", NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED, CAUSE(TLSAlertBadCertificate) }, /* Made for servers. */
		{ "ca", "server", false, "ca", NULL, NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED },
		/* Optional ones: none is fine, a bad one is not. */
		{ "ca", "server", true, "ca", NULL, NULL, true, true },
		{ "ca", "server", true, "ca", "client", NULL, true, true },
		{ "ca", "server", true, "ca", "foreign-cert", NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED },
		{ "ca", "server", true, "ca", "expired", NULL, false, false, ERR_UNAUTHORIZED,
		  ERR_UNAUTHORIZED },
	};

	make_certs();
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fprintf(stderr, "case %zu\n", i);
		check_pairing(&cases[i]);
	}
}

/* ---- what the sides learn of each other ---- */

static bool has_san(const struct tls_peer *peer, const char *san)
{
	for (size_t i = 0; i < peer->san_count; i++) {
		if (strcmp(peer->sans[i], san) == 0)
			return true;
	}
	return false;
}

static void check_peer(struct end *end, enum event event, struct bytes data)
{
	const struct tls_peer *peer = conn_peer(end->conn);

	if (event == ON_DATA)
		conn_close(end->conn);
	if (event == ON_ACCEPT)
		CHECK(!peer->verified);
	if (event != ON_OPEN)
		return;
	CHECK(peer->verified);
	if (end->is_server) {
		CHECK_STR(peer->common_name, "admin");
		CHECK_INT(peer->organization_count, 2);
		CHECK_STR(peer->organizations[0], "system:masters");
		CHECK_STR(peer->organizations[1], "second");
		CHECK(has_san(peer, PEER_SAN));
		CHECK_INT(peer->san_count, 1);
		conn_write(end->conn, BYTES_STR("x"));
	} else {
		CHECK_STR(peer->common_name, "server");
		CHECK_INT(peer->organization_count, 0);
		CHECK(has_san(peer, "IP:127.0.0.1"));
		CHECK(has_san(peer, "IP:::1"));
		CHECK(has_san(peer, "DNS:server.test"));
	}
}

TEST(conn_tls, both_sides_have_the_names_of_the_peer)
{
	struct fixture f = { .server_script = check_peer, .client_script = check_peer };
	struct tls *client_tls;
	struct pki_names names;
	scoped_arena arena = { 0 };

	make_certs();
	f.listen.tls = make_tls("ca", "server", true, NULL);
	client_tls = make_tls("ca", "client", false, NULL);
	fixture_open(&f);
	fixture_connect(&f, client_tls, "server.test");
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].got.len, 1);
	CHECK_OK(pki_read_certificate(in_test_dir("server", ".crt"), &arena, &names));
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(client_tls);
}

/* To another process this one looks as another service does: neither knows of the listener. */
TEST(conn_tls, another_service_cannot_share_an_address)
{
	static const char *const addresses[] = { "127.0.0.1", "0.0.0.0" };
	struct fixture f = { .listen = { .shared = true } };
	struct listener_config config;
	struct listener *second;
	struct tls *other;
	const char *port;

	make_certs();
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	other = make_tls(NULL, "server", true, NULL);
	fixture_open(&f);
	config = f.listen;
	config.tls = other;
	port = strrchr(listener_address(f.listener), ':');
	for (size_t i = 0; i < ARRAY_SIZE(addresses); i++) {
		scoped_free char *text = mem_printf("%s%s", addresses[i], port);
		scoped_err struct err *e = NULL;

		CHECK_OK(address_parse(text, &config.address));
		e = listener_open(f.loop, &config, &second);
		CHECK(e != NULL && strstr(e->message, "Address already in use") != NULL);
	}
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(other);
}

/* ---- reload ---- */

struct reload_test {
	struct fixture f;
	uint8_t fingerprints[2][32];
	struct tls *server_tls, *client_tls;
};
static struct reload_test reloading;

static void fingerprint_script(struct end *end, enum event event, struct bytes data)
{
	struct reload_test *t = &reloading;

	if (event == ON_OPEN) {
		memcpy(t->fingerprints[end->number], conn_peer(end->conn)->fingerprint, 32);
		conn_write(end->conn, BYTES_STR("a"));
	} else if (event == ON_DATA && end->number == 0 && end->got.len == 1) {
		/* The first connection continues while the files change and a second one is opened. */
		make_ca("ca");
		make_cert("ca", "server",
			  &(struct pki_request){ .sans = server_sans, .server = true });
		CHECK_OK(tls_reload(t->server_tls));
		CHECK_OK(tls_reload(t->client_tls));
		fixture_connect(&t->f, t->client_tls, "server.test");
	} else if (event == ON_DATA && end->number == 1) {
		conn_write(t->f.client[0].conn, BYTES_STR("b"));
		conn_close(end->conn);
	} else if (event == ON_DATA && end->got.len == 2) {
		conn_close(end->conn);
	}
}

TEST(conn_tls, reload_serves_new_connections_and_keeps_old_ones)
{
	struct reload_test *t = &reloading;

	make_certs();
	t->server_tls = make_tls(NULL, "server", true, NULL);
	t->client_tls = make_tls("ca", NULL, false, NULL);
	t->f = (struct fixture){ .server_script = echo, .client_script = fingerprint_script };
	t->f.listen.tls = t->server_tls;
	fixture_open(&t->f);
	fixture_connect(&t->f, t->client_tls, "server.test");
	fixture_run(&t->f, 4);
	CHECK_INT(t->f.client[0].got.len, 2);
	CHECK_INT(t->f.client[1].got.len, 1);
	CHECK(memcmp(t->fingerprints[0], t->fingerprints[1], 32) != 0);
	fixture_close(&t->f);
	tls_unref(t->server_tls);
	tls_unref(t->client_tls);
}

static void overwrite(const char *path, const char *content)
{
	FILE *file = fopen(path, "w");

	CHECK(file != NULL);
	fputs(content, file);
	fclose(file);
}

TEST(conn_tls, reload_of_broken_files_keeps_the_old_state)
{
	struct pairing p = { NULL, "server", false, "ca", NULL, "server.test", true, true };
	struct fixture f = { .server_script = echo, .client_script = echo_and_leave };
	struct tls *client_tls;

	make_certs();
	check_pairing(&p);
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	client_tls = make_tls("ca", NULL, false, NULL);
	overwrite(in_test_dir("server", ".crt"), "-----BEGIN CERTIFICATE-----\nAAAA\n");
	CHECK_ERR(tls_reload(f.listen.tls), ERR_CORRUPT);
	CHECK_INT(unlink(in_test_dir("server", ".crt")), 0);
	CHECK_ERR(tls_reload(f.listen.tls), ERR_NOT_FOUND);
	overwrite(in_test_dir("ca", ".crt"), "");
	CHECK_ERR(tls_reload(client_tls), ERR_CORRUPT);
	fixture_open(&f);
	fixture_connect(&f, client_tls, "server.test");
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].got.len, 5);
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(client_tls);
}

TEST(conn_tls, invalid_configurations_are_refused)
{
	struct tls_config config = { .server = true };
	struct tls *tls;

	make_certs();
	CHECK_ERR(tls_open(&config, &tls), ERR_INVALID);
	config.cert_file = in_test_dir("server", ".crt");
	CHECK_ERR(tls_open(&config, &tls), ERR_INVALID);
	config.key_file = in_test_dir("client", ".key");
	CHECK_ERR(tls_open(&config, &tls), ERR_INVALID);
	config.key_file = in_test_dir("server", ".key");
	CHECK_INT(chmod(config.key_file, 0644), 0);
	CHECK_ERR(tls_open(&config, &tls), ERR_FORBIDDEN);
}

/* ---- ALPN ---- */

static void alpn_script(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_OPEN || end->is_server)
		return;
	snprintf(end->message, sizeof(end->message), "%s", conn_alpn(end->conn));
	conn_close(end->conn);
}

static void check_alpn(const char *const *server, const char *const *client, const char *want)
{
	struct fixture f = { .client_script = alpn_script };
	struct tls *client_tls = make_tls("ca", NULL, false, client);

	f.listen.tls = make_tls(NULL, "server", true, server);
	fixture_open(&f);
	fixture_connect(&f, client_tls, NULL);
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].failed, want == NULL);
	if (want != NULL)
		CHECK_STR(f.client[0].message, want);
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(client_tls);
}

TEST(conn_tls, alpn_selects_the_first_common_protocol_of_the_server)
{
	static const char *const both[] = { "h2", "http/1.1", NULL };
	static const char *const other_way[] = { "http/1.1", "h2", NULL };
	static const char *const old[] = { "http/1.1", NULL };
	static const char *const other[] = { "spdy/3", NULL };

	make_certs();
	check_alpn(both, both, "h2");
	check_alpn(both, other_way, "h2");
	check_alpn(other_way, both, "http/1.1");
	check_alpn(both, old, "http/1.1");
	check_alpn(both, NULL, "");
	check_alpn(NULL, both, "");
	check_alpn(both, other, NULL);
}

/* Bulk with a reader that pauses in the middle of records. */

#define BULK_BYTES (4 * 1024 * 1024)

static void resume(struct loop_timer *timer)
{
	conn_resume(container_of(timer, struct end, timer)->conn);
}

static void bulk_writer(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_OPEN && event != ON_WRITABLE)
		return;
	while (end->position < BULK_BYTES &&
	       conn_write_pending(end->conn) < (size_t)LIMIT_CONNECTION_WRITE_BYTES / 2) {
		size_t len = min(70 * 1000, BULK_BYTES - end->position);
		struct blob *blob = blob_new_uninit(len);

		for (size_t i = 0; i < len; i++)
			blob->data[i] =
				(uint8_t)((end->position + i) * 7 + (end->position + i) / 509);
		conn_write(end->conn, BYTES(blob->data, 100));
		conn_write_blob(end->conn, blob, 100, len - 100);
		blob_unref(blob);
		end->position += len;
	}
	if (end->position == BULK_BYTES)
		conn_close(end->conn);
}

static void bulk_reader(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_DATA)
		return;
	conn_pause(end->conn);
	if (end->seen[ON_DATA] % 10 == 0) {
		conn_resume(end->conn); /* In the same callback. */
		return;
	}
	end->timer.fn = resume;
	loop_timer_start(&end->timer, end->seen[ON_DATA] % 3);
}

TEST(conn_tls, bulk_to_a_reader_that_pauses)
{
	struct fixture f = { .server_script = bulk_writer, .client_script = bulk_reader };
	struct tls *client_tls;

	make_certs();
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	client_tls = make_tls("ca", NULL, false, NULL);
	fixture_open(&f);
	fixture_connect(&f, client_tls, NULL);
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].got.len, BULK_BYTES);
	for (size_t i = 0; i < BULK_BYTES; i++) {
		if (f.client[0].got.data[i] != (uint8_t)(i * 7 + i / 509))
			test_fail(__FILE__, __LINE__, "byte %zu differs", i);
	}
	CHECK(!f.client[0].failed);
	CHECK(!f.server[0].failed);
	CHECK(f.server[0].seen[ON_WRITABLE] > 0);
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(client_tls);
}

/* ---- ends ---- */

static void answer_at_eof(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_EOF) {
		conn_write(end->conn, BYTES_STR("dropped by the closing peer"));
		conn_close(end->conn);
	}
}

TEST(conn_tls, close_notify_is_the_end_of_the_peer)
{
	struct fixture f = { .server_script = answer_at_eof,
			     .client_script = echo_and_leave,
			     .keep_half_open = true };
	struct tls *client_tls;

	make_certs();
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	client_tls = make_tls("ca", NULL, false, NULL);
	fixture_open(&f);
	conn_close(fixture_connect(&f, client_tls, NULL)
			   ->conn); /* Before it is open: no TLS at all. */
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].seen[ON_OPEN], 0);
	CHECK(!f.client[0].failed);
	CHECK_INT(f.server[0].seen[ON_OPEN], 0);
	CHECK(f.server[0].failed);
	CHECK_INT(f.server[0].code, ERR_CLOSED);
	f.server_script = answer_at_eof;
	f.client_script = alpn_script; /* Closes in on_open. */
	fixture_connect(&f, client_tls, NULL);
	fixture_run(&f, 4);
	CHECK_INT(f.server[1].seen[ON_EOF], 1);
	CHECK(!f.server[1].failed);
	CHECK(!f.client[1].failed);
	CHECK_INT(f.client[1].seen[ON_DATA], 0);
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(client_tls);
}

/* Another TLS client: sends "hello", then closes the socket without close_notify. */
static void raw_tls_hello(int fd)
{
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	SSL *ssl = SSL_new(context);
	char reply[8];

	SSL_set_fd(ssl, fd);
	CHECK_INT(SSL_connect(ssl), 1);
	CHECK_INT(SSL_write(ssl, "hello", 5), 5);
	CHECK_INT(SSL_read(ssl, reply, sizeof(reply)), 5);
	SSL_free(ssl);
	SSL_CTX_free(context);
}

TEST(conn_tls, end_without_close_notify_is_an_error)
{
	struct fixture f = { .server_script = echo };
	int fd;

	make_certs();
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	fixture_open(&f);
	f.closes_expected = 1;
	fd = raw_connect(&f);
	loop_thread_start(f.loop);
	raw_tls_hello(fd);
	close(fd);
	loop_thread_join(f.loop);
	CHECK(f.server[0].failed);
	CHECK_INT(f.server[0].code, ERR_CLOSED);
	fixture_close(&f);
	tls_unref(f.listen.tls);
}

static enum event abort_in;

static void abort_script(struct end *end, enum event event, struct bytes data)
{
	static const uint8_t big[700 * 1000];

	if (event == ON_OPEN && abort_in == ON_WRITABLE)
		conn_write(end->conn, BYTES(big, sizeof(big)));
	if (event == abort_in) {
		conn_abort(end->conn);
		conn_write(end->conn, BYTES_STR("dropped"));
		conn_resume(end->conn);
	}
}

static void provoke(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_OPEN)
		return;
	conn_write(end->conn, BYTES_STR("x"));
	if (abort_in == ON_EOF || abort_in == ON_CLOSE)
		conn_close(end->conn);
}

TEST(conn_tls, abort_in_each_callback)
{
	struct tls *server_tls, *client_tls;

	make_certs();
	server_tls = make_tls(NULL, "server", true, NULL);
	client_tls = make_tls("ca", NULL, false, NULL);
	for (int event = ON_ACCEPT; event < EVENT_COUNT; event++) {
		struct fixture f = { .server_script = abort_script,
				     .client_script = provoke,
				     .keep_half_open = event == ON_EOF };

		abort_in = (enum event)event;
		f.listen.tls = server_tls;
		fixture_open(&f);
		fixture_connect(&f, client_tls, NULL);
		fixture_run(&f, 2);
		CHECK_INT(f.server[0].seen[event], 1);
		if (event != ON_CLOSE)
			CHECK_INT(f.server[0].code, ERR_CANCELED);
		if (event != ON_EOF && event != ON_CLOSE)
			CHECK(f.client[0].failed); /* It was reset. */
		fixture_close(&f);
	}
	tls_unref(server_tls);
	tls_unref(client_tls);
}

/* ---- bytes that are not TLS ---- */

static void drain(int fd)
{
	uint8_t buf[4096];

	while (TEMP_FAILURE_RETRY(recv(fd, buf, sizeof(buf), 0)) > 0)
		;
}

TEST(conn_tls, other_protocols_are_refused)
{
	static const char http[] = "GET / HTTP/1.1\r\n\r\n";
	struct fixture f = { 0 };
	struct rng rng;

	make_certs();
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	rng_seed(&rng, test_seed());
	for (int i = 0; i < 60; i++) {
		uint8_t junk[600];
		size_t len = 1 + rng_below(&rng, sizeof(junk));
		int fd;

		f = (struct fixture){ .listen.tls = f.listen.tls };
		for (size_t k = 0; k < sizeof(junk); k++)
			junk[k] = (uint8_t)rng_u64(&rng);
		if (i == 0)
			memcpy(junk, http, len = sizeof(http) - 1);
		if (i % 3 == 1) /* The header of a handshake record, then junk. */
			memcpy(junk, "\x16\x03\x01\x01\x00\x01\x00\x00\xfc\x03\x03", 11);
		fixture_open(&f);
		f.closes_expected = 1;
		fd = raw_connect(&f);
		CHECK_INT(send(fd, junk, len, 0), len);
		shutdown(fd, SHUT_WR);
		loop_thread_start(f.loop);
		drain(fd);
		close(fd);
		loop_thread_join(f.loop);
		CHECK_INT(f.server[0].seen[ON_OPEN], 0);
		CHECK(f.server[0].failed);
		if (i == 0)
			CHECK_INT(f.server[0].code, ERR_PROTOCOL);
		fixture_close(&f);
	}
	tls_unref(f.listen.tls);
}

/*
 * The first client sends a byte and gets it back, again and again, while the others connect. The
 * position of the first client counts the answers, that of the others the open connections.
 */
static void answer_while_others_connect(struct end *end, enum event event, struct bytes data)
{
	struct end *first = &end->f->client[0];

	if (event == ON_OPEN && end == first) {
		for (int i = 1; i < ENDS_MAX; i++)
			fixture_connect(end->f, end->f->client_tls, NULL);
	} else if (event == ON_OPEN && ++end->f->client[1].position == ENDS_MAX - 1) {
		for (int i = 0; i < ENDS_MAX; i++)
			conn_close(end->f->client[i].conn);
		return;
	}
	if (end == first && (event == ON_OPEN || event == ON_DATA)) {
		first->position++;
		conn_write(end->conn, BYTES_STR("x"));
	}
}

TEST(conn_tls, open_connections_are_served_between_handshakes)
{
	struct fixture f = { .server_script = echo, .client_script = answer_while_others_connect };

	/* On a busy machine, 60 handshakes take longer than one may. */
	f.listen.handshake_ms = f.connect_timeout_ms = 100 * 1000;
	make_ca("ca");
	make_cert("ca", "server", &(struct pki_request){ .common_name = "server" });
	f.listen.tls = make_tls("ca", "server", true, NULL);
	f.client_tls = make_tls("ca", "server", false, NULL);
	fixture_open(&f);
	fixture_connect(&f, f.client_tls, NULL);
	fixture_run(&f, 2 * ENDS_MAX);
	/* Without a bound the handshakes take three turns: ClientHello, answer, Finished. */
	CHECK(f.client[0].position > 6);
	tls_unref(f.listen.tls);
	tls_unref(f.client_tls);
	fixture_close(&f);
}

TEST(conn_tls, silent_client_is_closed_at_the_deadline)
{
	struct fixture f = { .listen.handshake_ms = 50 };
	uint8_t byte;
	int fd;

	make_certs();
	f.listen.tls = make_tls(NULL, "server", true, NULL);
	fixture_open(&f);
	f.closes_expected = 1;
	fd = raw_connect(&f);
	loop_run(f.loop);
	CHECK_INT(f.server[0].code, ERR_TIMEOUT);
	CHECK_INT(TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)), 0);
	close(fd);
	fixture_close(&f);
	tls_unref(f.listen.tls);
}

TEST(conn_tls, connecting_to_a_silent_server_times_out)
{
	struct fixture f = { .connect_timeout_ms = 50 }; /* Without TLS: it sends nothing. */
	struct tls *client_tls;

	make_certs();
	client_tls = make_tls("ca", NULL, false, NULL);
	fixture_open(&f);
	fixture_connect(&f, client_tls, NULL);
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].seen[ON_OPEN], 0);
	CHECK_INT(f.client[0].code, ERR_TIMEOUT);
	fixture_close(&f);
	tls_unref(client_tls);
}

/* Handshakes on several loops at once under one context, which is reloaded meanwhile. */

#define LOOPS 3

TEST(conn_tls, one_context_serves_several_threads_while_it_is_reloaded)
{
	struct tls *server_tls, *client_tls;
	struct fixture f[LOOPS];

	make_certs();
	server_tls = make_tls("ca", "server", true, NULL);
	client_tls = make_tls("ca", "client", false, NULL);
	for (int i = 0; i < LOOPS; i++) {
		f[i] = (struct fixture){ .server_script = echo, .client_script = echo_and_leave };
		f[i].listen.tls = server_tls;
		f[i].listen.handshake_ms = f[i].connect_timeout_ms = 100 * 1000;
		fixture_open(&f[i]);
		for (int k = 0; k < ENDS_MAX; k++)
			fixture_connect(&f[i], client_tls, "server.test");
		f[i].closes_expected = 2 * ENDS_MAX;
	}
	for (int i = 0; i < LOOPS; i++)
		loop_thread_start(f[i].loop);
	for (int i = 0; i < 20; i++) {
		CHECK_OK(tls_reload(server_tls));
		CHECK_OK(tls_reload(client_tls));
	}
	for (int i = 0; i < LOOPS; i++) {
		loop_thread_join(f[i].loop);
		for (int k = 0; k < ENDS_MAX; k++)
			CHECK(bytes_eq_str(buf_bytes(&f[i].client[k].got), "hello"));
		fixture_close(&f[i]);
	}
	tls_unref(server_tls);
	tls_unref(client_tls);
}
