/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One request to a store of backups, whatever has the files (docs/internals/agent/backup-store.md).
 *
 * A thread of its own serves it with blocking calls, and is connected to the loop by a socket. Neither
 * side waits for the end of the other, so a bucket or disk that hangs holds up only that thread.
 */
#ifndef DAEMON_BACKUPS_TRANSFER_H
#define DAEMON_BACKUPS_TRANSFER_H

#include "daemon/backups/rest.h"
#include "net/http/http.h"

#define TRANSFER_PIECE_BYTES ((size_t)256 << 10)

/* What the thread gets. All pointers lead into the arena. */
struct transfer {
	struct arena arena;
	struct rest_request request;
	enum backup_access access; /* Of the grant; none if the request needs no grant. */
	const char *target;        /* As in a grant. */
	void *data;                /* For the lane. */
	int64_t body_bytes;        /* Of a put. */

	/* Private. */
	struct transfer_lane *lane;
	const char *range;
	int socket;
	bool is_answered;
};

/* A kind of target. Static, since threads may outlast their server. */
struct transfer_lane {
	/* On the thread. Without a call of transfer_answer_*, success has an empty response. */
	struct err *(*serve)(struct transfer *t);
	_Atomic size_t threads;
};
/* For the end of the process: gives the threads this long to end. */
void transfer_lane_wait(const struct transfer_lane *lane, int ms);

/* ---- on a loop. Several loops may share the grants. ---- */

/* Answers a request for BACKUP_GRANT_PATH. */
void transfer_answer_grant(struct backup_grants *g, struct http_exchange *x, struct bytes body);

struct transfer *transfer_new(void);
/* Reads a request of restic into `t`. FORBIDDEN: the client has no grant for it. */
struct err *transfer_admit(struct transfer *t, struct backup_grants *g,
			   const struct http_exchange *x) MUST_CHECK;
/* Takes `t` and the error. */
void transfer_refuse(struct transfer *t, struct http_exchange *x, struct err *e);

/* The loop's side. The caller sets the first two members, and zeroes the rest. */
struct transfer_relay {
	struct backup_grants *grants; /* Checked for each piece; NULL: the request needs none. */
	void (*on_end)(struct transfer_relay *r); /* Once and last; never inside a call. */

	struct http_exchange *x; /* NULL: it is answered, or the client is gone. */
	struct conn *conn;
	struct rest_request request; /* Only what a grant depends on. */
	char repository[BACKUP_REPOSITORY_NAME_MAX + 1];
	enum { RELAY_AWAITING_ANSWER, RELAY_SENDING } state;
	struct buf answer;
	int64_t left;
	struct loop_timer stall;
};
/* On success it takes `t` and the exchange. */
struct err *transfer_start(struct transfer_relay *r, struct transfer *t, struct transfer_lane *lane,
			   struct http_exchange *x) MUST_CHECK;
void transfer_abort(struct transfer_relay *r);

/* ---- on the thread. CLOSED: the client or its grant is gone. ---- */

/* Fills `to` with the next bytes of the body. After a peek they come again. */
struct err *transfer_receive(struct transfer *t, void *to, size_t len) MUST_CHECK;
struct err *transfer_peek(struct transfer *t, void *to, size_t len) MUST_CHECK;
struct err *transfer_answer_text(struct transfer *t, struct bytes text) MUST_CHECK;
/* For a stat or get. The caller then sends the part of the file that this returns, which may be none. */
struct err *transfer_answer_file(struct transfer *t, int64_t file_bytes, int64_t *ret_offset,
				 int64_t *ret_bytes) MUST_CHECK;
struct err *transfer_send(struct transfer *t, struct bytes piece) MUST_CHECK;

#endif
