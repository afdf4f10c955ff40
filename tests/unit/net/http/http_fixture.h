/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An HTTP server on a thread of its own, with handlers that do one thing each, and blocking client
 * sockets for tests.
 *
 *   /hello     "hello"                             /later     the same, from a timer
 *   /echo      sends the body back as it comes     /size/N    N bytes of a pattern, pulled
 *   /sum       "<bytes> <hash>" of the body        /blob/N    the same from one blob
 *   /hold      never answers                       /stream    header and "part", then nothing
 *   /claim     the same, and claims the exchange
 *   /drop      aborts before, /cut aborts in the answer
 *   /refuse    401 at once, whatever the body      /trailers  "body" and a trailer
 *   /pause     takes the body only after a while, like /sum
 *   /stutter   pauses for a moment after each part, like /sum
 *   /stuck     pauses for ever                     /upgrade   101, then echo
 *   /inject    repeats the query in a header       /short     promises more than it sends
 *   /metrics   metrics                             /drain     closes the server, answers later
 */
#ifndef TESTS_UNIT_NET_HTTP_FIXTURE_H
#define TESTS_UNIT_NET_HTTP_FIXTURE_H

#include <stdatomic.h>
#include <stdio.h>

#include "net/grpc/grpc.h"
#include "tests/lib/test.h"

struct http_fixture {
	struct http_server_config
		config;           /* Of which tests set what they need before http_fixture_open. */
	struct grpc_server *grpc; /* Not NULL: every request is a gRPC call. */
	uint8_t client_host;      /* New clients connect from 127.0.0.1 plus this. */
	bool paced;               /* Connections belong to a busy client. */
	struct backlog *backlog;
	struct loop *loop;
	struct http_server *server;
	char address[128];
	atomic_bool closing;
	uint64_t grace_ms;       /* 0 = 5 s. */
	atomic_int requests;     /* on_request */
	atomic_int dones;        /* on_done */
	atomic_int failures;     /* on_done with an error */
	atomic_int last_code;    /* its code */
	atomic_int resumes;      /* of /pause and /stutter */
	atomic_llong body_bytes; /* on_body */
	bool drain_posted;
	struct loop_post close_post;
};

void http_fixture_open(struct http_fixture *f);
/* Begins the drain; the end is http_fixture_close. */
void http_fixture_drain(struct http_fixture *f);
/* Drains the server, ends the thread. Checks that on_done was called for every request. */
void http_fixture_close(struct http_fixture *f);
/* Waits until a counter has reached a value. */
void wait_for(atomic_int *counter, int at_least);

/* Blocking client. Receiving fails after 20 s. */
int client_connect(const struct http_fixture *f);
void client_send(int fd, struct bytes data); /* A peer that closed is not an error. */
/* Everything until the server closes. A reset counts as the end. */
struct buf client_read_all(int fd);
/* Until the buffer contains the text. */
void client_read_until(int fd, struct buf *into, const char *text);
/* What a GET of a path on a connection of its own answers: the status. */
int client_get(const struct http_fixture *f, const char *path);
/* "200 404 " - the statuses of HTTP/1.1 answers in the text. */
const char *statuses(const struct buf *answers);
uint64_t pattern_hash(struct bytes b, uint64_t so_far); /* FNV-1a; start with 0. */
void pattern_fill(uint8_t *to, size_t len, size_t offset);

#endif
