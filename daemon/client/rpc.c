/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gRPC calls of commands, see rpc.h. The connection is closed when a call ends and no other follows.
 * A connection that breaks after the last call has succeeded is no error.
 */
#include "daemon/client/rpc.h"

static void note_error(struct rpc *r, const struct err *e)
{
	if (e != NULL && r->error == NULL)
		r->error = err_copy(e);
}

static void expect_response(struct rpc *r)
{
	if (r->silence_ms > 0)
		loop_timer_start(&r->silence, r->silence_ms);
}

static void on_silence(struct loop_timer *timer)
{
	struct rpc *r = container_of(timer, struct rpc, silence);

	if (r->error == NULL)
		r->error = err_new(ERR_TIMEOUT, "nothing was sent for %g s",
				   (double)r->silence_ms / 1000);
	grpc_client_cancel(r->call);
}

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	struct rpc *r = grpc_client_call_data(call);

	if (r->error != NULL)
		return;
	expect_response(r);
	r->error = r->on_response(r, packed);
	if (r->error != NULL)
		grpc_client_cancel(call);
}

static void on_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct rpc *r = grpc_client_call_data(call);

	r->call = NULL;
	loop_timer_stop(&r->silence);
	note_error(r, e);
	r->succeeded = r->error == NULL;
	if (r->succeeded && r->on_success != NULL)
		r->on_success(r);
	if (r->call == NULL)
		grpc_client_close(r->client);
}

static void on_down(void *data, const struct err *e)
{
	struct rpc *r = data;

	r->client = NULL;
	if (!r->succeeded)
		note_error(r, e);
	loop_stop(r->loop);
}

static struct err *unpack_response(struct rpc *r, struct bytes packed)
{
	scoped_arena a = { 0 };
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, &a };
	const void *message =
		protobuf_c_message_unpack(r->type, &allocator, packed.len, packed.data);

	return message != NULL ? r->on_unpacked(r, message)
			       : err_new(ERR_PROTOCOL, "the master has sent an invalid response");
}

void rpc_expect(struct rpc *r, const ProtobufCMessageDescriptor *type,
		struct err *(*on_unpacked)(struct rpc *r, const void *message))
{
	r->on_response = unpack_response;
	r->type = type;
	r->on_unpacked = on_unpacked;
}

struct err *rpc_open(struct rpc *r, struct loop *loop, const struct request_target *to)
{
	char *authorization = to->bearer == NULL ? NULL : mem_printf("Bearer %s", to->bearer);
	const struct grpc_client_config config = {
		.address = to->address,
		.tls = to->tls,
		/* The path of a socket is no valid authority. */
		.server_name = to->tls == NULL ? "localhost" : to->server_name,
		.connect_timeout_ms = to->connect_ms ?: REQUEST_CONNECT_MS,
		.dead_after_ms = to->dead_after_ms,
		.metadata_name = authorization == NULL ? NULL : "authorization",
		.metadata_value = authorization,
		.on_down = on_down,
		.data = r,
	};
	struct err *e = grpc_client_open(loop, &config, &r->client);

	if (e != NULL) {
		free(authorization);
		return e;
	}
	r->loop = loop;
	r->authorization = authorization;
	loop_timer_init(&r->silence, loop, on_silence);
	return NULL;
}

void rpc_send(struct rpc *r, const char *method, uint64_t timeout_ms,
	      const ProtobufCMessage *request)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_message,
							 .on_done = on_done };

	r->succeeded = false;
	r->call = grpc_client_call(r->client, method, timeout_ms, &ops, r);
	if (r->call == NULL)
		return; /* The connection is lost; on_down says why. */
	grpc_client_send(r->call, request);
	grpc_client_half_close(r->call);
	expect_response(r);
}

struct err *rpc_wait(struct rpc *r)
{
	struct err *e;

	/* Other connections on this loop stop it too. */
	while (r->client != NULL)
		loop_run(r->loop);
	free(r->authorization);
	r->authorization = NULL;
	e = r->error;
	r->error = NULL;
	return e;
}

struct err *rpc_call(struct rpc *r, const struct request_target *to, const char *method,
		     uint64_t timeout_ms, const ProtobufCMessage *request)
{
	struct loop *loop = loop_new("request");
	struct err *e = rpc_open(r, loop, to);

	if (e == NULL) {
		rpc_send(r, method, timeout_ms, request);
		e = rpc_wait(r);
	}
	loop_free(loop);
	return e;
}
