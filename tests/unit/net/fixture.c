/* SPDX-License-Identifier: Apache-2.0 */
/* See fixture.h. */
#include "tests/unit/net/fixture.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

static struct end *end_of(struct conn *conn)
{
	return conn_data(conn);
}

static void happened(struct end *end, enum event event, struct bytes data)
{
	script *s = end->is_server ? end->f->server_script : end->f->client_script;

	CHECK_INT(end->seen[ON_CLOSE], event == ON_CLOSE); /* Nothing after on_close, that once. */
	if (event != ON_CLOSE && event != ON_ACCEPT && event != ON_OPEN)
		CHECK_INT(end->seen[ON_OPEN], 1);
	CHECK(loop_is_current(end->f->loop));
	if (s != NULL)
		s(end, event, data);
}

static void on_open(struct conn *conn)
{
	struct end *end = end_of(conn);

	end->seen[ON_OPEN]++;
	CHECK_INT(end->seen[ON_OPEN], 1);
	happened(end, ON_OPEN, BYTES(NULL, 0));
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct end *end = end_of(conn);

	CHECK(data.len > 0);
	CHECK_INT(end->seen[ON_EOF], 0);
	end->seen[ON_DATA]++;
	buf_add(&end->got, data.data, data.len);
	happened(end, ON_DATA, data);
}

static void on_eof(struct conn *conn)
{
	end_of(conn)->seen[ON_EOF]++;
	happened(end_of(conn), ON_EOF, BYTES(NULL, 0));
}

static void on_writable(struct conn *conn)
{
	end_of(conn)->seen[ON_WRITABLE]++;
	happened(end_of(conn), ON_WRITABLE, BYTES(NULL, 0));
}

static void on_listener_closed(void *data)
{
	loop_stop(((struct fixture *)data)->loop);
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct end *end = end_of(conn);
	struct fixture *f = end->f;

	end->seen[ON_CLOSE]++;
	if (e != NULL) {
		end->failed = true;
		end->code = e->code;
		end->cause = e->cause;
		snprintf(end->message, sizeof(end->message), "%s", e->message);
	}
	happened(end, ON_CLOSE, BYTES(NULL, 0));
	loop_timer_stop(&end->timer);
	end->conn = NULL;
	if (++f->closes == f->closes_expected)
		loop_stop(f->loop);
}

static const struct conn_ops ops = { on_open, on_data, NULL, on_writable, on_close };
static const struct conn_ops half_open_ops = { on_open, on_data, on_eof, on_writable, on_close };

static void end_init(struct fixture *f, struct end *end, bool is_server, int number)
{
	*end = (struct end){ .f = f, .is_server = is_server, .number = number };
	loop_timer_init(&end->timer, f->loop, NULL);
}

static bool on_accept(void *data, struct conn *conn)
{
	struct fixture *f = data;
	struct end *end = &f->server[f->servers];

	if (f->refuse)
		return false;
	CHECK(f->servers < ENDS_MAX);
	end_init(f, end, true, f->servers++);
	end->conn = conn;
	conn_set(conn, f->keep_half_open ? &half_open_ops : &ops, end);
	end->seen[ON_ACCEPT]++;
	happened(end, ON_ACCEPT, BYTES(NULL, 0));
	return true;
}

void fixture_open(struct fixture *f)
{
	f->loop = loop_new("test");
	if (f->listen.address.text[0] == '\0')
		CHECK_OK(address_parse("127.0.0.1:0", &f->listen.address));
	f->listen.on_accept = on_accept;
	f->listen.data = f;
	CHECK_OK(listener_open(f->loop, &f->listen, &f->listener));
}

struct end *fixture_connect(struct fixture *f, struct tls *tls, const char *server_name)
{
	struct end *end = &f->client[f->clients];
	struct address to;

	CHECK(f->clients < ENDS_MAX);
	end_init(f, end, false, f->clients++);
	CHECK_OK(address_parse(listener_address(f->listener), &to));
	CHECK_OK(conn_connect(f->loop, &to, tls, server_name, f->connect_timeout_ms,
			      f->keep_half_open ? &half_open_ops : &ops, end, &end->conn));
	return end;
}

void fixture_run(struct fixture *f, int closes)
{
	f->closes_expected = closes;
	loop_run(f->loop);
	CHECK_INT(f->closes, closes);
}

void fixture_close(struct fixture *f)
{
	listener_close(f->listener, on_listener_closed, f);
	loop_run(f->loop);
	loop_free(f->loop);
	for (int i = 0; i < ENDS_MAX; i++) {
		buf_deinit(&f->server[i].got);
		buf_deinit(&f->client[i].got);
	}
}

void echo(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_DATA)
		conn_write(end->conn, data);
}

int raw_connect(struct fixture *f)
{
	struct sockaddr_in to = { .sin_family = AF_INET };
	struct timeval limit = { .tv_sec = 20 };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	to.sin_port = htons((uint16_t)atoi(strrchr(listener_address(f->listener), ':') + 1));
	to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	CHECK_INT(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	return fd;
}

/* ---- certificates ---- */

const char *in_test_dir(const char *name, const char *suffix)
{
	static char paths[8][256];
	static int next;

	next = (next + 1) % 8;
	snprintf(paths[next], sizeof(paths[next]), "%s/%s%s", test_dir(), name, suffix);
	return paths[next];
}

void make_ca(const char *ca)
{
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = ca },
				      in_test_dir(ca, ".crt"), in_test_dir(ca, ".key")));
}

void make_cert(const char *ca, const char *name, const struct pki_request *request)
{
	CHECK_OK(pki_issue(in_test_dir(ca, ".crt"), in_test_dir(ca, ".key"), request,
			   in_test_dir(name, ".crt"), in_test_dir(name, ".key")));
}

struct tls *make_tls(const char *ca, const char *name, bool server, const char *const *alpn)
{
	struct tls_config config = { .server = server, .alpn = alpn };
	struct tls *tls;

	if (ca != NULL)
		config.ca_file = in_test_dir(ca, ".crt");
	if (name != NULL) {
		config.cert_file = in_test_dir(name, ".crt");
		config.key_file = in_test_dir(name, ".key");
	}
	CHECK_OK(tls_open(&config, &tls));
	return tls;
}
