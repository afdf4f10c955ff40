/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A gRPC service for tests, and a client on a loop of its own. Messages are
 * grpc.health.v1.HealthCheckRequest: one string.
 *
 *   Echo      unary, the same back
 *   Later     the same, from a timer
 *   Fail      FAILED_PRECONDITION with a text that needs escapes
 *   Hold      never answers
 *   Download  "N SIZE": N messages
 *   Upload    counts, "N BYTES" at the end
 *   Slow      as Upload; pauses at the first message
 *   Chat      each message back
 *   Quit      as Chat; finishes with ABORTED at the message "quit"
 *   Nested    takes etcdserverpb.TxnRequest, which can contain itself
 */
#ifndef TESTS_UNIT_NET_GRPC_SERVICE_H
#define TESTS_UNIT_NET_GRPC_SERVICE_H

#include "net/grpc/grpc.h"
#include "proto/out/grpc/health.pb-c.h"
#include "tests/unit/net/http/http_fixture.h"

typedef Grpc__Health__V1__HealthCheckRequest Text;

extern const struct grpc_service test_service;
extern atomic_int service_calls, service_dones; /* Calls that reached a handler, and their ends. */
extern atomic_int service_messages;

/* A client and its calls; the main thread runs the loop. */
struct caller {
	struct loop *loop;
	struct grpc_client *client;
	int under_way; /* Calls. */
	int downs;     /* on_down */
	bool down_failed;
	char down_message[300];
	struct loop_timer limit; /* The test fails after 30 s. */
};
struct test_call {
	struct caller *caller;
	struct grpc_client_call *call; /* NULL after on_done. */
	int messages;
	size_t bytes;
	char first[100], last[100]; /* Messages as text. */
	struct buf packed;          /* The last one. */
	int status;                 /* -2 before on_done. */
	enum err_code code;
	const struct cause *cause;
	char error[300];
	int writable;
	int cancel_at; /* Cancels when this many messages came; 0 = never. */
	int stop_at;   /* Stops the loop when this many messages came; 0 = never. */
};
void caller_open(struct caller *c, const char *address, struct tls *tls, const char *server_name);
/* Runs until all calls ended. */
void caller_run(struct caller *c);
void caller_run_until_down(struct caller *c);
void caller_close(struct caller *c);
/* Starts a call of "/test.Echo/<method>", or of a whole path; sends text if it is not NULL, and
 * half-closes if `end`. */
void caller_call(struct caller *c, struct test_call *t, const char *method, uint64_t timeout_ms,
		 const char *text, bool end);
bool caller_send(struct test_call *t, const char *text);

#endif
