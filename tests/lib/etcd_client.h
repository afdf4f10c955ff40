/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A small client for etcd v3 servers, for load generators and checkers: connections that reconnect
 * automatically, and unary calls.
 *
 * One loop, its thread only. Calls are not retried; the caller handles errors.
 */
#ifndef TESTS_LIB_ETCD_CLIENT_H
#define TESTS_LIB_ETCD_CLIENT_H

#include "net/grpc/grpc.h"
#include "proto/out/etcd/rpc.pb-c.h"

struct etcd_pool_config {
	struct loop *loop;
	const char *const *endpoints; /* "10.0.0.1:2379"; borrowed for the call. */
	size_t endpoint_count;
	size_t connections; /* In all, spread over the endpoints; at least one each is made. */
	const char *ca_file, *cert_file, *key_file; /* ca_file NULL = without TLS. */
	uint64_t connect_timeout_ms;
	bool needs_leader; /* Sends `hasleader: true` with each call, as Kubernetes does. */
};
/* Connections to some endpoints, each connected again RECONNECT_MS after it was lost. */
struct etcd_pool;
struct err *etcd_pool_open(const struct etcd_pool_config *config,
			   struct etcd_pool **ret) MUST_CHECK;
/* Connection `i` stands for endpoint i % endpoint_count. */
size_t etcd_pool_connections(const struct etcd_pool *pool);
/* NULL = being connected again. */
struct grpc_client *etcd_pool_client(struct etcd_pool *pool, size_t i);
/* All calls end; closed(data) when every connection is gone. The pool is freed after it. */
void etcd_pool_close(struct etcd_pool *pool, void (*closed)(void *data), void *data);

/* One unary call. Embedded by the caller; done may start it again, but must not free it. */
struct etcd_call {
	/* status is gRPC's; e has details and is NULL for OK; reply is borrowed for the call. */
	void (*done)(struct etcd_call *call, int status, const struct err *e, struct bytes reply);
	struct buf reply;
};
/* False: the connection is down at the moment; done is not called then. */
bool etcd_call_start(struct etcd_call *call, struct grpc_client *client, const char *path,
		     uint64_t timeout_ms, const ProtobufCMessage *request);
void etcd_call_deinit(struct etcd_call *call);

/* One command line option a line: the options that every program here takes (--endpoints, --ca,
 * --cert, --key, --plain). */
struct etcd_options {
	char *endpoints[16];
	size_t endpoint_count;
	const char *ca_file, *cert_file, *key_file;
};
/* Splits "a:1,b:2"; takes https:// and http:// off. Exits with a message when there are too many.
 */
void etcd_options_endpoints(struct etcd_options *o, const char *text);

#endif
