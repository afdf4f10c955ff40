/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The etcd v3 API: the gRPC services KV, Watch, Lease, Cluster, Maintenance and Auth, reflection
 * and health, and /health, /version, /metrics, /livez and /readyz over HTTPS, as etcd 3.5 provides
 * them on its client port.
 *
 * There is one server for each API loop; several share an address by SO_REUSEPORT. Clients need a
 * certificate of the etcd client CA, which the TLS context verifies.
 *
 * Differences from etcd: compaction with `physical` does not wait until rows are deleted (the
 * compaction revision applies at once, the store deletes rows in the background); snapshots have
 * the store's own format, as their version field shows; downgrade, adding members, users and roles
 * return Unimplemented.
 */
#ifndef STORE_ETCD_ETCD_SERVER_H
#define STORE_ETCD_ETCD_SERVER_H

#include "net/http/http.h"
#include "store/store.h"

/* Reported by Maintenance.Status and /version. Clients derive the supported features from it
 * (progress requests of watches from 3.5.13 on). */
#define ETCD_COMPATIBLE_VERSION "3.5.21"

struct etcd_server_config {
	struct store *store;
	struct address address;
	struct tls *tls;           /* Mutual TLS; NULL = plain text (tests). */
	bool is_guarded;           /* In a full cluster: see etcd_guard.h. */
	const struct vault *vault; /* That of the store; NULL: it has none. */
	size_t txn_ops_max;        /* 0 = LIMIT_TXN_OPS. */
	/* Interval of progress notifications for watches that request them; 0 = 10 minutes. */
	uint64_t progress_notify_ms;
	size_t max_connections; /* 0 = LIMIT_CONNECTIONS. */
	/* For each request of a client with a certificate, on the loop. An error refuses it. NULL: all are served. */
	struct err *(*check_client)(void *data, const struct http_exchange *x);
	void *data;
};

struct etcd_server;
/* Opens the listener on this loop. On the loop's thread, or before the loop runs. The store must
 * outlive the server. */
struct err *etcd_server_open(struct loop *loop, const struct etcd_server_config *config,
			     struct etcd_server **ret) MUST_CHECK;
/* The address with its actual port. */
const char *etcd_server_address(const struct etcd_server *server);
/* Ends watches and keep-alives with "etcdserver: no leader", so that clients try another member. */
void etcd_server_end_streams(struct etcd_server *server);
/* As http_server_abort_connections. */
size_t etcd_server_abort_connections(struct etcd_server *server,
				     bool (*is_chosen)(void *data, const struct conn *conn),
				     void *data);
/* While this is set, new ones get that error. */
void etcd_server_refuse_streams(struct etcd_server *server, bool refuses);
/*
 * Stops accepting, ends streams with "etcdserver: server stopped", gives unary calls at most
 * grace_ms, and waits for the store's answers (limited by their timeouts). Then closed(data) is
 * called on the loop, and the server is freed.
 */
void etcd_server_close(struct etcd_server *server, uint64_t grace_ms, void (*closed)(void *data),
		       void *data);

/* Appends the state of this member with the names of etcd. Any thread. (etcd_metrics.c) */
void etcd_write_metrics(struct store *store, struct buf *out);

#endif
