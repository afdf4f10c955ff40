/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the files in store/etcd/ only: the server of one loop, and the lifetime of calls.
 *
 * A call and its request to the store end independently: the client may disconnect while the store
 * still uses the request's struct. So a handler allocates a separate struct, which the store's
 * callback frees; call->data points to it until on_done clears that pointer.
 */
#ifndef STORE_ETCD_ETCD_SERVICE_H
#define STORE_ETCD_ETCD_SERVICE_H

#include "base/closing.h"
#include "net/grpc/grpc.h"
#include "store/encryption/vault.h"
#include "store/etcd/etcd_error.h"
#include "store/etcd/etcd_guard.h"
#include "store/etcd/etcd_pack.h"
#include "proto/out/etcd/rpc.desc.h"
#include "store/etcd/etcd_server.h"

struct etcd_server {
	struct loop *loop;
	struct store *store;
	struct http_server *http;
	struct grpc_server *grpc;
	bool is_guarded;
	const struct vault *vault;
	struct err *(*check_client)(void *data, const struct http_exchange *x);
	void *client_data;
	size_t txn_ops_max;
	uint64_t progress_notify_ms;

	struct etcd_pack pack;      /* Buffer for the answer being packed. */
	struct store_status status; /* Refreshed at most every STATUS_AGE_MS: see etcd_header. */
	struct etcd_header header;
	uint64_t status_at_ms;

	struct list streams; /* struct etcd_stream; finished when the server closes. */
	size_t held;         /* Number of requests held by the store. */
	bool refuses_streams;
	bool http_closed;
	struct closing closing;
};

/* A call without an end of its own (watch, keep-alive). finish() ends it. */
struct etcd_stream {
	struct list link;
	void (*finish)(struct etcd_stream *stream, struct err *e);
};

/* The server of a call. */
static inline struct etcd_server *etcd_of(const struct grpc_call *call)
{
	return call->user;
}
/* For a server that is_guarded. */
struct etcd_guard etcd_current_guard(const struct etcd_server *server);
/* Ids and term for an answer's header; the term may be some milliseconds old. Borrowed until the
 * next call. */
const struct etcd_header *etcd_header(struct etcd_server *server);
/* Whether this member has contact with a leader, as of some milliseconds ago. */
bool etcd_ready(struct etcd_server *server);
/* Whether this member has been up to date at any time since its start. */
bool etcd_caught_up(struct etcd_server *server);
/* The header as a protobuf-c message, for answers packed by generated code. */
void etcd_header_fill(struct etcd_server *server, int64_t revision,
		      Etcdserverpb__ResponseHeader *ret);
/* etcd_hold is called before a request is submitted to the store, etcd_release at the end of its
 * callback. The server may be freed in etcd_release. */
void etcd_hold(struct etcd_server *server);
void etcd_release(struct etcd_server *server);
/* Remaining time of the call's deadline, for the store; 0 = the store's default. */
uint64_t etcd_timeout_ms(const struct grpc_call *call);
/* Ends a call that needs no further on_done. */
void etcd_fail(struct grpc_call *call, struct err *e);
void etcd_reply(struct grpc_call *call, const ProtobufCMessage *message);
/* Sends the message in the server's pack, without a further copy if it is large. The pack must
 * be reset before its next use. */
bool etcd_send_packed(struct grpc_call *call);
void etcd_reply_packed(struct grpc_call *call);

/* Handlers of unsupported calls. */
#define ETCD_UNIMPLEMENTED(fn, error)                                                              \
	static void fn(struct grpc_call *call, const ProtobufCMessage *message)                    \
	{                                                                                          \
		grpc_finish(call, &(error));                                                       \
	}

extern const struct grpc_service etcd_kv_service;
extern const struct grpc_service etcd_watch_service;
extern const struct grpc_service etcd_lease_service;
extern const struct grpc_service etcd_cluster_service;
extern const struct grpc_service etcd_maintenance_service;
extern const struct grpc_service etcd_auth_service;

/* store/etcd/etcd_http.c: requests other than gRPC. */
void etcd_http_serve(struct etcd_server *server, struct http_exchange *x);

#endif
