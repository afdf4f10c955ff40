/* SPDX-License-Identifier: Apache-2.0 */
/* Internals of a session, included by agent/node/session only. */
#ifndef AGENT_NODE_SESSION_SESSION_IMPL_H
#define AGENT_NODE_SESSION_SESSION_IMPL_H

#include "agent/node/session/choice.h"
#include "agent/node/session/connect_limit.h"
#include "agent/node/session/fallback.h"
#include "agent/node/session/link.h"
#include "agent/node/session/release_check.h"
#include "agent/node/session/watch_shares.h"
#include "base/closing.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/sm.h"
#include "net/loop/loop.h"

/* A request on the session, by a call or a watch. */
struct outgoing {
	struct list link; /* In the session's queue, or in `sent`. */
	uint64_t id;      /* 0 = not sent over the current link. */
	bool is_watch;
};

/*
 *   NEW -> GREETING -> CONNECTED -> WAITING -> GREETING ...; every state can lead to CLOSING
 */
enum {
	/* It has not tried to connect yet. Calls do not time out: thousands of hollow nodes wait for
	 * each other. */
	SESSION_NEW,
	SESSION_WAITING, /* No link: for the back-off, then for a place in `connects`. */
	SESSION_GREETING, /* The Hello is sent; the timer `connect` limits the wait for the Welcome. */
	SESSION_CONNECTED, /* Requests may be sent. It stays so until the link reports its end. */
	SESSION_CLOSING,   /* After session_close, until the link has ended. */
};

/* The last heartbeat on the current link. */
enum heartbeat_state {
	HEARTBEAT_ANSWERED, /* Or there was none. */
	HEARTBEAT_SENT,
	HEARTBEAT_OVERDUE, /* The link is closed unless the next poll brings the answer. */
};

struct session {
	struct client client; /* Must be first: returned by session_client. */
	struct loop *loop;
	char *node, *version, *user_agent;
	void (*on_change)(void *data);
	void (*on_order)(void *data, uint64_t id);
	void (*on_barrier)(void *data, int64_t wanted, int64_t applied);
	char *(*on_settings)(void *data, const char *json);
	uint64_t settings_digest;
	char *settings_note;
	const _Atomic uint64_t *ca; /* NULL: it is not followed. */
	void (*on_ca)(void *data);
	uint64_t wanted_ca;   /* For which on_ca was called last, */
	uint64_t ca_asked_ms; /* and when. */
	void (*on_token_keys)(void *data);
	uint64_t token_keys;
	void *data;
	struct sm sm;
	/* Watches that the master ends are not logged until then. */
	uint64_t interruptions_quiet_ms;
	struct link_grpc grpc;
	const struct link_maker *links;
	struct connect_limit *connects;
	struct connect_place connecting;
	char *masters_file; /* NULL = none. */
	bool masters_saved; /* Since the start. */
	struct choice choice;
	struct fallback *fallback;     /* NULL = none. */
	struct tunnel_client *tunnels; /* NULL = none. */
	bool moving;                   /* To the master that the previous one named. */
	uint64_t stay_until_ms;        /* No further moves before. */
	uint64_t calls_end_ms; /* The last deadline, after session_shorten_calls; 0 = none. */
	/* State of the link. */
	struct link *link;
	uint64_t link_ms; /* When it was opened. */
	bool blocked;     /* The link's queue is full. */
	char *master, *cluster, *virtual_ip, *other_virtual_ip;
	uint64_t beat_sequence, moves;
	enum heartbeat_state heartbeat;
	uint64_t heartbeat_sent_ms;
	uint64_t patient_until_ms; /* Until then, no master is left early as paused. */
	uint32_t beat_ms;          /* Interval of heartbeats, set by the master. */
	struct loop_timer connect; /* Delay before connecting, and timeout of the Welcome. */
	struct loop_timer beat;
	/* While the master's machine answers, and after it has missed a keepalive. At most one runs. */
	struct loop_timer listen, doubt;
	uint64_t doubt_ms; /* When the latter began. */
	/* What heartbeats say about the node. */
	bool ready;
	uint32_t pods;
	/* Hash of the names in the last Usage on this link. */
	uint64_t usage_names;
	bool usage_sent;
	struct tcp_probes *probes;           /* NULL until a master asks for one. */
	struct http_trials *trials;          /* The same. */
	struct release_check *release_check; /* NULL: none runs. */
	/* The time on earlier links since the node last had its pods, and when that goes on counting. */
	uint64_t unserved_ms, unserved_from_ms;
	/* State of the requests. */
	uint64_t last_id;    /* Never reused on another link, so that late answers cannot be
			  * confused. */
	struct map requests; /* Sent requests: id -> struct outgoing. */
	struct list queue;   /* Queued requests, in order. */
	struct list sent;
	size_t sent_calls, calls; /* Number of calls sent, and of all calls. */
	struct list due;          /* Refused calls, completed in the next run_queue. */
	struct list watches;
	struct watch_shares shares;
	struct client sender; /* Sends watches without regard to shares. */
	struct loop_later work;
	/* Set by session_close. */
	struct closing closing;
};

static inline bool session_is(const struct session *s, int state)
{
	return sm_state(&s->sm) == state;
}

/* session.c */
void session_work_soon(struct session *s);
void session_send_cancel(struct session *s, uint64_t id);

/* Drops the message if there is no connection, or it is busy. */
void session_send_now(struct session *s, const Tripod__V1__AgentMessage *m);

/* observer.c */
void session_answer_probe(struct session *s, const Tripod__V1__Probe *m);
void session_try_masters(struct session *s, const Tripod__V1__TrialRequest *m);

/* calls.c */
void session_call(struct client *c, struct client_call *call);
void session_call_send(struct session *s, struct outgoing *o);
/* Processes a part of the answer. */
void session_call_answer(struct session *s, struct outgoing *o, const Tripod__V1__Answer *a);
/* The link was lost: queues the call again, or fails it. */
void session_call_lost(struct session *s, struct outgoing *o);
/* For the calls that were made in SESSION_NEW. */
void session_call_start_deadlines(struct session *s);
void session_call_run_due(struct session *s);
void session_call_close_all(struct session *s);

/* watches.c */
void session_watches_init(struct session *s);
void session_watch(struct client *c, struct client_watch *watch);
void session_unwatch(struct client *c, struct client_watch *watch);
void session_watch_send(struct session *s, struct outgoing *o);
void session_watch_answer(struct session *s, struct outgoing *o, const Tripod__V1__Answer *a);
void session_watch_lost(struct session *s, struct outgoing *o);
/* Whether the node's pods are listed, and their watch is open on this link. Also if nobody watches them. */
bool session_watch_has_pods(const struct session *s);
void session_keep(struct client *c, void *owner);
void session_release(struct client *c, void *owner);

/* Assigns an id to the request and sends it. */
void session_send_request(struct session *s, struct outgoing *o, Tripod__V1__Request *request);
/* Removes the request; later answers to it are ignored. */
void session_forget(struct session *s, struct outgoing *o);

#endif
