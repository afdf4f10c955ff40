/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside api/server: sessions of agents (proto/tripod/agent.proto). A node has one stream for all
 * its requests; each request passes the pipeline as that node.
 */
#ifndef API_SERVER_SESSION_SESSION_H
#define API_SERVER_SESSION_SESSION_H

#include "api/server/local.h"
#include "api/server/session/session_table.h"
#include "net/grpc/grpc.h"
#include "proto/out/tripod/agent.pb-c.h"

struct session {
	struct api_server *server;
	/* NULL: the stream has ended; requests in flight are being finished. */
	struct grpc_call *call;
	struct list link;   /* In the server's sessions. */
	struct arena arena; /* The authenticated user and the contents of Hello. */
	struct user user;
	const char *node; /* NULL: before Hello. */
	struct session_entry entry;
	const char *user_agent;
	struct usage *usage; /* The latest one of this stream; NULL: none. */
	struct list requests;
	size_t request_count;
	size_t watch_count; /* Among the requests. */
	size_t body_bytes;  /* Of requests in flight. */
	int64_t ends_s;     /* Unix time from which the agent must authenticate again. */
	uint64_t last_id;
	size_t trials;         /* Asked for, and not reported. */
	size_t probes;         /* Sent to the agent, and not answered. */
	uint64_t next_hint_ms; /* Earlier hints at silent nodes are dropped. */
	bool blocked;          /* The stream is full: responses are paused. */
	bool paused;           /* Too many bytes of requests: reading is paused. */
};

extern const struct grpc_service api_agent_service;
/* Ends every session, so that agents reconnect to another master. For a server that closes. */
void session_end_all(struct api_server *s);
/* The name by which agents know this master, borrowed from st; "" before it is a member. */
struct store_status;
const char *session_master_name(const struct store_status *st);

/* ---- requests of a session (session_request.c) ---- */

/* Starts a request of the agent; a refused one gets a response, too. PROTOCOL: the session must
 * end. */
struct err *session_request_begin(struct session *s, const Tripod__V1__Request *m) MUST_CHECK;
/* Only printable ASCII from `lowest` on? Required for paths and header values. */
bool session_text_is_plain(const char *text, char lowest);
void session_request_cancel(struct session *s, uint64_t id);
void session_request_cancel_all(struct session *s);
/* Pauses or resumes all responses according to s->blocked. */
void session_request_hold(struct session *s);
/* Ends watches that the node is no longer authorized for. */
void session_request_check(struct session *s);
/* Sends a message; sets s->blocked when the stream is full. */
void session_send(struct session *s, const Tripod__V1__MasterMessage *m);
/* Frees a session after its stream and requests have ended. */
void session_end(struct session *s);

#endif
