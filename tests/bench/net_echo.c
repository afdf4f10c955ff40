/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures connections: a server loop that answers each small request at once, and clients on a
 * loop of their own.
 *
 *   net-echo [tls|plain] [connections] [seconds] [request bytes] [depth]
 *
 * `depth` requests are under way a connection. Prints requests per second, and what a core could
 * do: requests per second of processor time of the server's thread, which does not depend on what
 * else the machine runs.
 */
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "net/conn/conn.h"
#include "net/tls/pki.h"

struct server {
	struct loop *loop;
	struct listener *listener;
	struct loop_post close_post;
	size_t request_bytes;
	uint64_t requests;
	double cpu_s;
};

struct client {
	struct conn *conn;
	size_t waiting; /* Bytes of the answer that are missing. */
};

static struct server server;
static uint8_t request[1 << 16];
static size_t depth = 1;
static int clients_open;
static bool stopping;
static struct loop *client_loop;

static void must(struct err *e)
{
	if (e != NULL) {
		fprintf(stderr, "net-echo: %s\n", e->message);
		exit(1);
	}
}

/* ---- server ---- */

static void server_open(struct conn *conn)
{
}

static void server_data(struct conn *conn, struct bytes data)
{
	server.requests += data.len; /* Bytes; requests in the end. */
	conn_write(conn, data);
}

static void server_closed(struct conn *conn, const struct err *e)
{
}

static const struct conn_ops server_ops = { .on_open = server_open,
					    .on_data = server_data,
					    .on_close = server_closed };

static bool on_accept(void *data, struct conn *conn)
{
	conn_set(conn, &server_ops, NULL);
	return true;
}

static void on_listener_closed(void *data)
{
	struct timespec ts;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ts);
	server.cpu_s = (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
	loop_stop(server.loop);
}

static void on_close_post(struct loop_post *post)
{
	listener_close(server.listener, on_listener_closed, NULL);
}

/* ---- clients ---- */

static void client_send(struct client *c, size_t requests)
{
	for (size_t i = 0; i < requests; i++)
		conn_write(c->conn, BYTES(request, server.request_bytes));
	c->waiting += requests * server.request_bytes;
}

static void client_open(struct conn *conn)
{
	client_send(conn_data(conn), depth);
}

static void client_data(struct conn *conn, struct bytes data)
{
	struct client *c = conn_data(conn);
	size_t before = (c->waiting + server.request_bytes - 1) / server.request_bytes;

	c->waiting -= data.len;
	if (stopping)
		conn_close(conn);
	else
		client_send(c, before - (c->waiting + server.request_bytes - 1) /
						server.request_bytes);
}

static void client_closed(struct conn *conn, const struct err *e)
{
	if (e != NULL)
		fprintf(stderr, "net-echo: %s\n", e->message);
	if (--clients_open == 0)
		loop_stop(client_loop);
}

static const struct conn_ops client_ops = { .on_open = client_open,
					    .on_data = client_data,
					    .on_close = client_closed };

static void on_end(struct loop_timer *timer)
{
	stopping = true;
}

static long rss_kib(void)
{
	long pages = 0;
	FILE *f = fopen("/proc/self/statm", "r");

	if (f == NULL || fscanf(f, "%*d %ld", &pages) != 1)
		pages = 0;
	if (f != NULL)
		fclose(f);
	return pages * (sysconf(_SC_PAGESIZE) / 1024);
}

static struct tls *tls_of(const char *dir, bool is_server)
{
	scoped_free char *crt = mem_printf("%s/a.crt", dir);
	scoped_free char *key = mem_printf("%s/a.key", dir);
	scoped_free char *ca = mem_printf("%s/ca.crt", dir);
	scoped_free char *ca_key = mem_printf("%s/ca.key", dir);
	struct tls *tls;

	if (is_server) {
		must(pki_create_authority(&(struct pki_request){ .common_name = "ca" }, ca,
					  ca_key));
		must(pki_issue(
			ca, ca_key,
			&(struct pki_request){ .common_name = "a", .server = true, .client = true },
			crt, key));
	}
	must(tls_open(
		&(struct tls_config){
			.cert_file = crt, .key_file = key, .ca_file = ca, .server = is_server },
		&tls));
	return tls;
}

int main(int argc, char **argv)
{
	bool use_tls = argc <= 1 || strcmp(argv[1], "tls") == 0;
	int connections = argc > 2 ? atoi(argv[2]) : 50;
	int seconds = argc > 3 ? atoi(argv[3]) : 3;
	char dir[] = "/tmp/net-echo-XXXXXX";
	struct listener_config config = { .on_accept = on_accept };
	struct tls *client_tls = NULL;
	struct address to;
	struct loop_timer timer;
	long before_kib;

	server.request_bytes = argc > 4 ? (size_t)atol(argv[4]) : 100;
	depth = argc > 5 ? (size_t)atol(argv[5]) : 1;
	if (server.request_bytes == 0 || server.request_bytes > sizeof(request) || depth == 0)
		return 2;
	if (use_tls) {
		if (mkdtemp(dir) == NULL)
			return 1;
		config.tls = tls_of(dir, true);
		client_tls = tls_of(dir, false);
	}
	must(address_parse("127.0.0.1:0", &config.address));
	server.loop = loop_new("server");
	client_loop = loop_new("client");
	must(listener_open(server.loop, &config, &server.listener));
	must(address_parse(listener_address(server.listener), &to));
	before_kib = rss_kib();
	loop_thread_start(server.loop);
	clients_open = connections;
	for (int i = 0; i < connections; i++) {
		struct client *c = NEW(struct client);

		must(conn_connect(client_loop, &to, client_tls, NULL, 0, &client_ops, c, &c->conn));
	}
	loop_timer_init(&timer, client_loop, on_end);
	loop_timer_start(&timer, (uint64_t)seconds * 1000);
	loop_run(client_loop);
	fprintf(stderr, "memory a connection, both ends: %ld KiB\n",
		(rss_kib() - before_kib) / connections);
	loop_post(server.loop, &server.close_post, on_close_post);
	loop_thread_join(server.loop);
	server.requests /= server.request_bytes;
	printf("%s %d connections, %zu bytes: %.0f requests/s, %.0f requests/s a core (%.2f us)\n",
	       use_tls ? "tls" : "plain", connections, server.request_bytes,
	       (double)server.requests / seconds, (double)server.requests / server.cpu_s,
	       server.cpu_s * 1e6 / (double)server.requests);
	tls_unref(config.tls);
	tls_unref(client_tls);
	return 0;
}
