/* SPDX-License-Identifier: Apache-2.0 */
/* The gRPC client, shared by grpc_client.c (connection and session) and grpc_client_call.c
 * (calls). */
#ifndef NET_GRPC_GRPC_CLIENT_H
#define NET_GRPC_GRPC_CLIENT_H

#include <nghttp2/nghttp2.h>

#include "net/grpc/grpc.h"
#include "net/grpc/grpc_frame.h"
#include "net/http/h2_memory.h"
#include "net/http/http_queue.h"

enum grpc_client_state {
	GRPC_CLIENT_CONNECTING,
	GRPC_CLIENT_OPEN,
	GRPC_CLIENT_LEAVING,  /* Its owner has closed it, and it sends GOAWAY. */
	GRPC_CLIENT_CANCELED, /* Aborted, or closed while it connected. It sends nothing. */
	GRPC_CLIENT_GONE,     /* The connection has ended, and the last callbacks run. */
};

struct grpc_client {
	struct loop *loop;
	struct conn *conn;
	nghttp2_session *session;
	struct h2_memory memory; /* Of the session. */
	char *authority;
	bool tls;
	uint32_t dead_after_ms;
	const char *metadata_name, *metadata_value;
	void (*on_down)(void *data, const struct err *e);
	void *data;
	struct list calls; /* Active calls. */
	struct list ready; /* on_done or on_writable is due. */
	struct list unused;
	size_t unused_count;
	struct loop_later later;
	struct err *error; /* The error for on_down. */
	enum grpc_client_state state;
};

static inline bool grpc_client_is_ending(const struct grpc_client *c)
{
	return c->state == GRPC_CLIENT_LEAVING || c->state == GRPC_CLIENT_CANCELED;
}

struct grpc_client_call {
	struct grpc_client *client;
	struct list link;
	struct list ready;
	const struct grpc_client_call_ops *ops;
	void *data;
	int32_t stream_id;
	struct http_queue out;
	struct grpc_deframer in;
	struct loop_timer deadline;
	int http_status;
	int grpc_status; /* -1: none came. */
	char *message;   /* grpc-message, decoded. */
	const struct cause *cause;
	struct err *error; /* Ended locally or by the connection. */
	bool is_grpc;      /* The response has a gRPC content-type. */
	bool half_closed;
	bool deferred;
	bool notify_writable;
	bool ended;
};

/* grpc_client.c */
void grpc_client_work_soon(struct grpc_client *c);

/* grpc_client_call.c: events of the session. */
void grpc_client_call_header(struct grpc_client_call *call, struct bytes name, struct bytes value);
void grpc_client_call_body(struct grpc_client_call *call, struct bytes part);
void grpc_client_call_closed(struct grpc_client_call *call, uint32_t error_code);
/* Ends the call with a local error; takes ownership of e. grpc_client_run_ready calls on_done. */
void grpc_client_call_fail(struct grpc_client_call *call, int status, struct err *e);
void grpc_client_run_ready(struct grpc_client *c);
ssize_t grpc_client_take_body(nghttp2_session *session, int32_t stream_id, uint8_t *buf, size_t len,
			      uint32_t *flags, nghttp2_data_source *source, void *user_data);
int grpc_client_send_data(nghttp2_session *session, nghttp2_frame *frame,
			  const uint8_t *frame_header, size_t len, nghttp2_data_source *source,
			  void *user_data);

#endif
