/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A listener and connections to it on one loop, for tests: what each end saw is recorded, a script
 * function answers. The run ends when as many ends as expected are closed; then the listener is
 * closed too and the loop stops.
 */
#ifndef TESTS_UNIT_NET_FIXTURE_H
#define TESTS_UNIT_NET_FIXTURE_H

#include <stdio.h>

#include "net/conn/conn.h"
#include "net/tls/pki.h"
#include "tests/lib/test.h"

enum event { ON_ACCEPT, ON_OPEN, ON_DATA, ON_EOF, ON_WRITABLE, ON_CLOSE, EVENT_COUNT };

struct fixture;
struct end {
	struct fixture *f;
	struct conn *conn; /* NULL after on_close. */
	bool is_server;
	int number; /* Among its side. */
	struct buf got;
	int seen[EVENT_COUNT];
	bool failed; /* on_close came with an error: */
	enum err_code code;
	const struct cause *cause;
	char message[256];
	struct loop_timer timer; /* The script's. */
	size_t position;         /* The script's. */
};
typedef void script(struct end *end, enum event event, struct bytes data);

#define ENDS_MAX 64
struct fixture {
	struct loop *loop;
	struct listener *listener;
	struct listener_config listen;
	struct end server[ENDS_MAX], client[ENDS_MAX];
	int servers, clients;
	script *server_script, *client_script; /* May be NULL. */
	bool keep_half_open;                   /* Ends have on_eof. */
	uint64_t connect_timeout_ms;           /* 0 = the default. */
	struct tls *client_tls;                /* For scripts that connect. */
	bool refuse;                           /* on_accept returns false. */
	int closes_expected;
	int closes;
};

/* Listens as f->listen says (address 127.0.0.1:0 by default). */
void fixture_open(struct fixture *f);
/* Connects; the address is the listener's. */
struct end *fixture_connect(struct fixture *f, struct tls *tls, const char *server_name);
/* Runs until `closes` ends are closed. */
void fixture_run(struct fixture *f, int closes);
void fixture_close(struct fixture *f);

/* Script: sends back what came. */
void echo(struct end *end, enum event event, struct bytes data);
/* The port of the listener, for raw sockets: a connected blocking socket with a time limit. */
int raw_connect(struct fixture *f);

/* Certificates in test_dir(): name.crt, name.key by the authority `ca`. */
void make_ca(const char *ca);
void make_cert(const char *ca, const char *name, const struct pki_request *request);
const char *in_test_dir(const char *name, const char *suffix); /* Borrowed for some calls. */
/* ca, name: NULL for none. */
struct tls *make_tls(const char *ca, const char *name, bool server, const char *const *alpn);

#endif
