/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulated masters: records every link that the session opens and every message as text; the test
 * determines the master's answers.
 */
#ifndef TESTS_UNIT_AGENT_SESSION_FAKE_MASTER_H
#define TESTS_UNIT_AGENT_SESSION_FAKE_MASTER_H

#include "agent/node/session/link.h"
#include "agent/node/session/session.h"

struct fake {
	struct link_maker maker;
	struct world *world;
	struct loop *loop;
	struct session *session;
	struct client *client;
	struct link *link;        /* The open link; NULL = none. */
	struct buf said;          /* Text recorded since the last fake_recorded. */
	unsigned links;           /* Number of links opened so far. */
	bool full;                /* The link's queue is full. */
	bool refuse;              /* Opening a link fails immediately. */
	uint64_t last_id;         /* Id of the last request. */
	uint64_t silent_since_ms; /* Of the master's machine; 0 = it answers. */
	uint32_t round_trip_ms, without_data_ms;
	uint32_t heartbeat_ms; /* In the Welcome. */
	uint64_t last_beat;
	bool is_stalled; /* By that heartbeat. */
	bool closed;
	bool lively; /* Sends Welcome and answers heartbeats automatically. */
};
void fake_open(struct fake *f, size_t masters);
void fake_open_limited(struct fake *f, size_t masters, struct connect_limit *connects);
/* Closes the session and frees everything. */
void fake_close(struct fake *f);
void fake_record(struct fake *f, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The recorded text, such as "hello node-1|get /api/...|"; borrowed until the next call. */
const char *fake_recorded(struct fake *f);
void fake_run(struct fake *f, uint64_t ms);

/* ---- Actions of the master ---- */
void fake_welcome(struct fake *f, bool contact);
void fake_beat(struct fake *f, uint64_t sequence, bool contact);
/* Reports the masters m1 to m3, asks to move to one, and waits for the longest delay before a new
 * link. */
void fake_ask_to_move(struct fake *f, const char *master);
void fake_answer(struct fake *f, uint64_t id, unsigned status, struct bytes body, bool end);
void fake_down(struct fake *f);

/* One frame of a watch: an object of kind Pod, or a Status for "ERROR". */
void fake_event(struct buf *out, const char *type, const char *name, int64_t revision);
void fake_initial_end(struct buf *out, int64_t revision);

#endif
