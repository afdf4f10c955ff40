/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API port (6443): the Kubernetes API, health, version, metrics, and the gRPC services for
 * State and agents. One server for each API loop, all on one address (SO_REUSEPORT). Every path
 * except /healthz, /livez, /readyz and /version requires authentication and authorization.
 */
#ifndef API_SERVER_SERVER_H
#define API_SERVER_SERVER_H

#include "net/grpc/grpc.h"
#include "store/store.h"

struct api_server;
struct api_auth;
struct session_table;
struct custom_kinds;
struct old_certificates;
struct aggregate_documents;
struct audit_log;
struct join_authority;
struct long_requests;
struct orders_handler;
/* The keys of the cluster that this master uses; 0 = not known yet. */
struct server_keys {
	_Atomic int64_t generation;
	_Atomic uint64_t ca;         /* The CA file, as in tripod.v1.ClusterView. */
	_Atomic uint64_t token_keys; /* Likewise. */
	_Atomic uint64_t cas;        /* The files of all CAs, as in tripod.v1.MemberStatus. */
};
/* Serves the backups of volumes in the bucket. */
struct api_backup_store {
	/* True: ended(data) follows, when the loop has nothing left of the request. */
	bool (*serve)(struct http_exchange *x, void (*ended)(void *data), void *data);
	void (*grant)(struct http_exchange *x, struct bytes body);
};
struct api_server_config {
	struct store *store;
	/* Appends to /metrics; may be NULL. */
	void (*write_store_metrics)(struct store *store, struct buf *out);
	/* Authentication and authorization (auth.h); NULL: only certificates of system:masters. */
	struct api_auth *auth;
	/* Sessions of agents (session_table.h), one table for all servers of a process; NULL:
	 * agents are refused. */
	struct session_table *sessions;
	/* Custom kinds (custom_kinds.h), one instance for all servers of a process; NULL: its own.
	 */
	struct custom_kinds *kinds;
	/* Processes long requests (long_request.h); NULL: this server does. */
	struct long_requests *long_requests;
	/* Admits new machines (join_service.h); borrowed; NULL: refused. */
	const struct join_authority *join;
	/* Answers tripod.v1.Maintenance (orders/service.h); borrowed; NULL: refused. */
	struct orders_handler *orders;
	const struct api_backup_store *backups; /* NULL: none. */
	/* When the first certificate of this master expires, for its status; 0 or NULL: unknown. */
	const _Atomic int64_t *certificates_expire_s;
	/* For its status: this master cannot take the virtual IPs over. NULL: there are none. */
	const _Atomic bool *virtual_ip_missing;
	const struct server_keys *keys; /* NULL: unknown. */
	/* Notes clients with certificates of an earlier CA (old_certificates.h); NULL: nothing does. */
	struct old_certificates *old_certificates;
	/* The same for the etcd API, for the status. */
	struct old_certificates *old_etcd_certificates;
	/* Client identity for connections to agents; NULL: there are none. */
	struct tls *agents;
	/* Files of the front proxy's client certificate, for aggregated API servers; NULL: none. */
	const char *front_proxy_cert, *front_proxy_key;
	/* What these servers offer, the same for all servers of a process; NULL: not listed. */
	struct aggregate_documents *aggregated;
	/* The audit log, the same for all servers of a process; NULL: none. */
	struct audit_log *audit;
	/* The settings of login (login/login.h); NULL: none apply, as for controllers. */
	struct login *login;
	bool local_only; /* No listener: all requests come from inside the process (local.h). */
	struct address address;
	struct address also[HTTP_ALSO_MAX]; /* Further addresses; "" = none. */
	bool freebind;
	/* Whether a new connection is closed at once. NULL = never. */
	bool (*refuses)(void *data, const struct conn *conn);
	void *refuses_data;
	struct tls *tls;
	const char *cluster; /* Borrowed for the life of the server, like the store. */
	/* Of the masters, one of each IP family; NULL = none. Borrowed. */
	const char *virtual_ip, *other_virtual_ip;
	const char *version;            /* Of this program: "0.1.0". */
	const char *kubernetes_version; /* "v1.36.0" */
	/* For the administrators' local socket without TLS: every client is in system:masters and
	 * is never refused for load. */
	bool unlimited;
};
/* On the loop's thread, or before it runs. */
struct err *api_server_open(struct loop *loop, const struct api_server_config *config,
			    struct api_server **ret) MUST_CHECK;
/* As http_server_abort_connections. Loop's thread. */
size_t api_server_abort_connections(struct api_server *s,
				    bool (*is_chosen)(void *data, const struct conn *conn),
				    void *data);
/* Waits at most grace_ms for requests in flight. Then frees the server and calls closed(data), on
 * the loop's thread. Loop's thread. */
void api_server_close(struct api_server *s, uint64_t grace_ms, void (*closed)(void *data),
		      void *data);

#endif
