/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a link over gRPC: one connection with one call of tripod.v1.Agent/Session.
 *
 * The server's certificate must contain the host of the address. If the call or the connection
 * ends, the other is closed too, and on_down is called with the first error.
 */
#include "agent/node/session/link.h"

#include "net/grpc/grpc.h"

#define DEAD_AFTER_MS 3000 /* A third of it is the interval of keepalives. */

enum link_state {
	LINK_OPEN,
	LINK_ENDING, /* By either side. No message passes any more, and on_down follows. */
};

struct link {
	struct grpc_client *client;
	struct grpc_client_call *call; /* NULL after it has ended. */
	const struct link_ops *ops;
	void *data;
	struct err *error; /* Reason of the end; NULL = link_close. */
	enum link_state state;
};

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	struct link *l = grpc_client_call_data(call);
	struct arena arena;
	ProtobufCAllocator allocator = { .alloc = arena_protobuf_alloc,
					 .free = arena_protobuf_free,
					 .allocator_data = &arena };
	Tripod__V1__MasterMessage *m;

	if (l->state == LINK_ENDING)
		return;
	arena_init(&arena, 0);
	m = tripod__v1__master_message__unpack(&allocator, packed.len, packed.data);
	if (m != NULL) {
		l->ops->on_message(l->data, m);
	} else {
		l->error = err_new(ERR_PROTOCOL, "the master sent an invalid message");
		l->state = LINK_ENDING;
		grpc_client_close(l->client);
	}
	arena_deinit(&arena);
}

static void on_writable(struct grpc_client_call *call)
{
	struct link *l = grpc_client_call_data(call);

	if (l->state == LINK_OPEN)
		l->ops->on_writable(l->data);
}

static void on_done(struct grpc_client_call *call, int grpc_status, const struct err *e)
{
	struct link *l = grpc_client_call_data(call);

	l->call = NULL;
	if (l->state == LINK_ENDING)
		return;
	l->state = LINK_ENDING;
	l->error = e != NULL ? err_copy(e) : err_new(ERR_CLOSED, "the master ended the session");
	grpc_client_close(l->client);
}

static void on_down(void *data, const struct err *e)
{
	struct link *l = data;

	l->ops->on_down(l->data, l->error != NULL ? l->error : e);
	err_free(l->error);
	free(l);
}

static struct err *link_open(const struct link_maker *maker, struct loop *loop,
			     const struct address *to, const struct link_ops *ops, void *data,
			     struct link **ret)
{
	static const struct grpc_client_call_ops call_ops = { .on_message = on_message,
							      .on_done = on_done,
							      .on_writable = on_writable };
	const struct link_grpc *g = container_of(maker, const struct link_grpc, maker);
	struct link *l = NEW(struct link);
	struct grpc_client_config config = { .address = *to,
					     .tls = g->tls,
					     .tcp_timeout_ms = g->tcp_timeout_ms,
					     .connect_timeout_ms = g->connect_timeout_ms,
					     .dead_after_ms = DEAD_AFTER_MS,
					     .on_down = on_down,
					     .data = l };
	struct bytes host, port;
	scoped_free char *name = NULL;
	struct err *e;

	address_split(to->text, &host, &port);
	name = mem_text(host);
	config.server_name = g->server_name != NULL ? g->server_name : name;
	l->ops = ops;
	l->data = data;
	e = grpc_client_open(loop, &config, &l->client);
	if (e != NULL) {
		free(l);
		return e;
	}
	l->call = grpc_client_call(l->client, "/tripod.v1.Agent/Session", 0, &call_ops, l);
	*ret = l;
	return NULL;
}

static bool link_send(struct link *l, const Tripod__V1__AgentMessage *message)
{
	return l->state == LINK_ENDING || l->call == NULL ||
	       grpc_client_send(l->call, &message->base);
}

static void link_close(struct link *l, bool orderly)
{
	if (l->state == LINK_ENDING)
		return;
	l->state = LINK_ENDING;
	if (orderly)
		grpc_client_close(l->client);
	else
		grpc_client_abort(l->client);
}

static struct tcp_silence link_silence(const struct link *l)
{
	const struct conn *conn = l->state == LINK_ENDING ? NULL : grpc_client_conn(l->client);

	return conn == NULL ? (struct tcp_silence){ 0 } : conn_silence(conn);
}

void link_grpc_init(struct link_grpc *g, struct tls *tls)
{
	*g = (struct link_grpc){
		.maker = { .open = link_open,
			   .send = link_send,
			   .close = link_close,
			   .silence = link_silence },
		.tls = tls,
	};
}
