/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A link: the stream to one master. Implemented behind a table, so that tests can replace it
 * without a network. Used on the loop's thread; callbacks never run inside a call.
 */
#ifndef AGENT_NODE_SESSION_LINK_H
#define AGENT_NODE_SESSION_LINK_H

#include "net/conn/conn.h"
#include "proto/out/tripod/agent.pb-c.h"

struct link;
struct link_ops {
	/* message is borrowed for the call. */
	void (*on_message)(void *data, const Tripod__V1__MasterMessage *message);
	/* Called after link_send returned false, when there is room again. */
	void (*on_writable)(void *data);
	/* The stream has ended. Called exactly once, as the last callback; the link is freed
	 * afterwards. e is borrowed; NULL after link_close. */
	void (*on_down)(void *data, const struct err *e);
};

struct link_maker {
	/* Connects and starts the stream; messages can be sent at once. */
	struct err *(*open)(const struct link_maker *maker, struct loop *loop,
			    const struct address *to, const struct link_ops *ops, void *data,
			    struct link **ret);
	/* Always queues the message. Returns false if the queue is full now; on_writable
	 * follows. */
	bool (*send)(struct link *l, const Tripod__V1__AgentMessage *message);
	/* orderly: waits until queued messages are sent. Otherwise closes at once, so that an
	 * unresponsive master cannot delay the agent. A further call has no effect. */
	void (*close)(struct link *l, bool orderly);
	/* Of the master's machine. On an idle link it is asked after each second of silence. */
	struct tcp_silence (*silence)(const struct link *l);
};

/* The gRPC implementation, with the node's certificate. */
struct link_grpc {
	struct link_maker maker;
	struct tls *tls;
	/* Both are set before a link is opened, see struct grpc_client_config. */
	uint64_t tcp_timeout_ms, connect_timeout_ms;
	const char *server_name; /* Likewise. NULL: the host of the address. */
};
void link_grpc_init(struct link_grpc *g, struct tls *tls);

#endif
