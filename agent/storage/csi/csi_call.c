/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: connect -> call -> close -> done. */
#include "agent/storage/csi/csi_call.h"
#include "base/crash/owner.h"

#define CONNECT_MS 5000
#define CALL_MS    120000 /* kubelet's csiTimeout. */

static void finish_call(struct csi_call *call)
{
	struct err *e = call->error;
	struct buf answer = call->answer;
	INHERITED_WORK(call->work_owner);

	list_remove(&call->link);
	call->error = NULL;
	call->answer = (struct buf){ 0 };
	/* The callback may free the struct or start it again. */
	call->done(call, buf_bytes(&answer), e);
	err_free(e);
	buf_deinit(&answer);
}

static void set_error(struct csi_call *call, const struct err *e)
{
	if (e != NULL && call->error == NULL)
		call->error = err_new(e->code, "%s", e->message);
}

static void on_down(void *data, const struct err *e)
{
	struct csi_call *call = data;

	if (!call->ended)
		set_error(call, e);
	if (!call->ended && call->error == NULL)
		call->error = err_new(ERR_UNAVAILABLE, "the connection was closed");
	finish_call(call);
}

static void on_message(struct grpc_client_call *c, struct bytes packed)
{
	struct csi_call *call = grpc_client_call_data(c);

	if (call->on_message != NULL) {
		call->on_message(call, packed);
		return;
	}
	if (call->answer_count++ == 0)
		buf_add(&call->answer, packed.data, packed.len);
}

static void on_done(struct grpc_client_call *c, int status, const struct err *e)
{
	struct csi_call *call = grpc_client_call_data(c);

	(void)status;
	set_error(call, e);
	/* No message would be read as an empty one: no containers, or the exit status 0. */
	if (call->error == NULL && call->on_message == NULL && call->answer_count != 1)
		call->error =
			err_new(ERR_PROTOCOL, "%s was answered with %zu messages instead of one",
				call->method, call->answer_count);
	call->ended = true;
	grpc_client_close(call->client);
}

static void on_refused(struct loop_later *later)
{
	finish_call(container_of(later, struct csi_call, later));
}

void csi_call_cancel(struct csi_call *call)
{
	if (call->client != NULL)
		grpc_client_close(call->client);
}

void csi_calls_cancel(struct list *running)
{
	LIST_FOR_SAFE(l, running) {
		csi_call_cancel(container_of(l, struct csi_call, link));
	}
}

void csi_call_start(struct loop *loop, struct list *running, struct csi_call *call,
		    const ProtobufCMessage *request)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_message,
							 .on_done = on_done };
	struct grpc_client_config config = {
		.server_name = "localhost", /* As gRPC does for Unix sockets. */
		.connect_timeout_ms = CONNECT_MS,
		.on_down = on_down,
		.data = call
	};
	scoped_free char *address = mem_printf("unix:%s", call->socket);
	const uint64_t timeout_ms = call->timeout_ms != 0 ? call->timeout_ms : CALL_MS;
	struct grpc_client_call *c;

	call->answer = (struct buf){ 0 };
	call->answer_count = 0;
	call->later = (struct loop_later){ 0 };
	call->ended = false;
	call->client = NULL;
	list_push_back(running, &call->link);
	call->work_owner = work_owner_current();
	call->error = address_parse(address, &config.address);
	if (call->error == NULL)
		call->error = grpc_client_open(loop, &config, &call->client);
	if (call->error != NULL) {
		loop_later(loop, &call->later, on_refused);
		return;
	}
	c = grpc_client_call(call->client, call->method, call->on_message != NULL ? 0 : timeout_ms,
			     &ops, call);
	ASSERT(c != NULL);
	grpc_client_send(c, request);
	grpc_client_half_close(c);
}
