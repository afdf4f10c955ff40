/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside api/server: calls of tripod.v1.State on resources. A call is a request of the pipeline
 * without a REST path: same client, limits and rules. `r->x` is NULL after the call has ended; a
 * store operation in flight then holds a reference.
 */
#ifndef API_SERVER_SESSION_STATE_CALL_H
#define API_SERVER_SESSION_STATE_CALL_H

#include "api/server/verbs/verbs.h"
#include "net/grpc/grpc.h"
#include "proto/out/tripod/state.pb-c.h"

struct state_call {
	struct api_request r; /* Must be first: request_unref frees it. */
	struct grpc_call *call;
	struct store_barrier barrier;
	/* Called after the barrier unless the call has ended. */
	void (*then)(struct state_call *c);
	void (*cleanup)(struct state_call *c); /* Called when the call has ended; may be NULL. */
	void *own;
};

/* Runs the pipeline up to finding the resource and sets call->data. NULL: the call was finished
 * with an error. */
struct state_call *state_call_begin(struct grpc_call *call, const char *verb,
				    const Tripod__V1__ResourceName *name);
void state_call_done(struct grpc_call *call); /* on_done of every method. */
/* Calls `then` when this member's memory is recent enough for the revision ("" = current, "0" =
 * any, N = not older); otherwise the call fails. */
void state_call_wait(struct state_call *c, const char *resource_version,
		     void (*then)(struct state_call *c));
/* Finishes the call with the error; takes it. */
void state_call_fail(struct state_call *c, struct err *e);
/* Converts a stored object to the message; bytes are in `arena`. */
struct err *state_object(struct state_call *c, struct arena *arena, const struct store_kv *kv,
			 Tripod__V1__Object *ret) MUST_CHECK;

/* The methods. */
void state_get(struct grpc_call *call, const ProtobufCMessage *message);
void state_list(struct grpc_call *call, const ProtobufCMessage *message);
void state_watch(struct grpc_call *call, const ProtobufCMessage *message);
void state_watch_writable(struct grpc_call *call);

#endif
