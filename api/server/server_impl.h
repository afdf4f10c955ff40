/* SPDX-License-Identifier: Apache-2.0 */
/* Inside api/server: the server as its files share it. */
#ifndef API_SERVER_SERVER_IMPL_H
#define API_SERVER_SERVER_IMPL_H

#include "api/server/flow.h"
#include "api/server/server.h"
#include "base/closing.h"
#include "base/map.h"
#include "net/conn/splice.h"
#include "net/http/http_pool.h"

struct api_server {
	struct api_server_config config;
	struct loop *loop;
	struct http_server *http;
	char too_large[256]; /* Response to a body above the limit: a Status. */
	struct grpc_server *grpc;
	struct closing closing;
	struct list sessions;      /* Agent sessions. (session.c) */
	struct splices splices;    /* Upgraded connections. */
	struct list watch_sockets; /* Watches over a WebSocket. (watch.c) */
	struct list lasting; /* Streams whose rights are checked again. (auth/lasting_rights.c) */
	struct loop_timer lasting_timer;
	struct flow flow;
	struct fairness *fairness; /* NULL until a request needs it. */
	struct backlog *backlog;
	uint64_t requests; /* Alive: some outlive their exchange. */
	/* The listener is closed; the last request frees the server. */
	bool stopping;
	struct list documents; /* Created at first use. (documents.c) */
	struct map hashes;     /* Of the OpenAPI documents of built-in groups. (paths.c) */
	struct map committing; /* Writes that await the store, by key. (verbs/write.c) */
	struct custom_kinds *kinds;
	struct list_pieces *pieces;  /* Encoded parts of lists. */
	struct event_cache *events;  /* Encoded events of watches. */
	struct pod_index *pod_index; /* NULL while it is not in use. */
	struct arena scratch;        /* For one event of a watch; reset after each use. */
	/* Latest validating and mutating policies. (policy/set.c) */
	struct policies *policies[2];
	/* Latest validating and mutating webhooks. (webhook/set.c) */
	struct webhooks *webhooks[2];
	struct list calls;      /* Calls of webhooks in flight. (webhook/call.c) */
	struct map backends;    /* Aggregated API servers. (aggregate/backend.c) */
	struct list converters; /* Conversions in flight. (webhook/convert.c) */
	struct http_pool pool;  /* Idle connections to webhooks and aggregated API servers. */
};

/* Serves health and version paths; false = not such a path. (health.c) */
bool api_health_serve(struct api_server *s, struct http_exchange *x);
/* Writes the result of each check as a metric. */
void api_health_indicators(const struct api_server *s, struct buf *out);
/* The n-th path of a single check ("/livez/ping"), in the arena; NULL after the last. */
const char *api_health_path(struct arena *a, size_t n);
/* Serves "/", the list of all paths. (paths_index.c) */
struct discovery;
struct api_request;
void api_index_serve(struct api_request *r, const struct discovery *d);
/* The store of backups; the second is for authenticated clients. (backups.c) */
bool api_backups_are_meant(const struct api_server *s, const struct http_exchange *x);
void api_backups_serve(struct api_server *s, struct http_exchange *x);
/* For a request from inside the process. False: it is no grant. */
bool api_backups_take_grant(struct api_server *s, struct http_exchange *x);
/* Does a verified certificate put the client into the group system:masters? */
bool api_peer_is_master(const struct tls_peer *peer);
/* The tripod.v1.State service; its calls find the server in call->user. (state_service.c) */
extern const struct grpc_service api_state_service;
/*
 * Joins two connections; the server is not freed before they end. r: the upgraded request, which is
 * kept until then; NULL: there is none. (server.c)
 */
void api_splice(struct api_server *s, struct api_request *r, struct conn *a, struct conn *b,
		struct bytes rest_a, struct bytes rest_b);
/* Frees a closing server without requests. (server.c) */
void api_server_end(struct api_server *s);

#endif
