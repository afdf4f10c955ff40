/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gRPC calls of commands: one connection to a master, and one call at a time, with one request and any
 * number of responses. The caller embeds a struct rpc, sets its first members, and finds its own struct by
 * container_of.
 *
 *   rpc_call                       all in one, on a loop of its own
 *   rpc_open, rpc_send, rpc_wait   for several calls on one connection, or several masters at once
 */
#ifndef DAEMON_CLIENT_RPC_H
#define DAEMON_CLIENT_RPC_H

#include "net/grpc/grpc.h"
#include "daemon/client/request.h"

struct rpc {
	/* The response is borrowed for the call. An error cancels the call and becomes the result. */
	struct err *(*on_response)(struct rpc *r, struct bytes packed);
	/* Optional: a call has succeeded. The connection stays open if this sends the next one. */
	void (*on_success)(struct rpc *r);
	uint64_t silence_ms; /* A call fails after this time without a response; 0 = never. */

	/* Private. */
	const ProtobufCMessageDescriptor *type;
	struct err *(*on_unpacked)(struct rpc *r, const void *message);
	struct loop *loop;
	struct grpc_client *client;    /* NULL once the connection is closed. */
	struct grpc_client_call *call; /* NULL between calls. */
	struct loop_timer silence;
	char *authorization;
	bool succeeded; /* The last call. */
	struct err *error;
};

/* In place of setting on_response: the callback borrows each response as a message of this type. */
void rpc_expect(struct rpc *r, const ProtobufCMessageDescriptor *type,
		struct err *(*on_unpacked)(struct rpc *r, const void *message));
/* After success, call rpc_send and rpc_wait. The struct can then be opened again. */
struct err *rpc_open(struct rpc *r, struct loop *loop, const struct request_target *to) MUST_CHECK;
/* timeout_ms 0 = none. */
void rpc_send(struct rpc *r, const char *method, uint64_t timeout_ms,
	      const ProtobufCMessage *request);
/* Runs the loop until this connection is closed. Returns the first error. */
struct err *rpc_wait(struct rpc *r) MUST_CHECK;

struct err *rpc_call(struct rpc *r, const struct request_target *to, const char *method,
		     uint64_t timeout_ms, const ProtobufCMessage *request) MUST_CHECK;

#endif
