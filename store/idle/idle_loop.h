/* SPDX-License-Identifier: Apache-2.0 */
/* An idle period on the store's loop (docs/internals/store/idle.md). A part of store/store_private.h. */
#ifndef STORE_IDLE_IDLE_LOOP_H
#define STORE_IDLE_IDLE_LOOP_H

#include "proto/out/tripod/peer.pb-c.h"
#include "store/state_machine.h"

struct pending;
struct store_peer;

/* What the leader knows of a peer's process. */
struct idle_peer {
	uint64_t session;
	enum { IDLE_PEER_UNKNOWN, IDLE_PEER_AGREES, IDLE_PEER_LEAVES } state;
	uint64_t held; /* Its newest step. */
};

struct idle_key {
	struct blob *key;
	uint64_t renewed_ms;
};

/* Of one term as leader. */
struct idle_leader {
	uint64_t term;
	/* Until this entry is applied, the state does not say whether the log ends in an idle period. */
	uint64_t wait_index;
	uint64_t ended_index; /* Of the Begin whose End is in the log. */
	uint64_t busy_ms;     /* The last write that was no renewal, or the last failed step. */
	uint64_t renewed_ms;  /* The last renewal that went to the log. */
	uint64_t begun_ms, step_ms;
	uint32_t
		savings; /* Log entries that waiting only brief_ms has saved lately, or would have. */
	uint32_t run;    /* Entries with only renewals since busy_ms + brief_ms. */
	struct idle_key *keys; /* For the next Begin. */
	size_t key_count;
};

struct store_idle {
	struct store_renewals renewals;
	struct store_idle_periods published; /* Written under publication.lock. */
	uint64_t index;     /* Of the Begin to which the two lists belong; 0 = none. */
	struct list reads;  /* They wait for the held step, or for End. */
	struct list writes; /* Own ones in the step that this member has made. */
	enum {
		IDLE_UNINVOLVED,
		IDLE_AGREED,   /* A leader may begin an idle period. */
		IDLE_RELEASED, /* Closing: there is none from released_index on. */
	} part;
	uint64_t released_index;
	struct idle_leader leader;
};

/* ---- idle_loop.c: every member ---- */

const struct machine_idle *idle_of(const struct store *s);
void idle_send(struct store *s, struct store_peer *p, Tripod__Peer__Idle__Type type,
	       uint64_t number);
void idle_message(struct store *s, struct store_peer *p, const Tripod__Peer__Idle *m);
void idle_apply_held(struct store *s);
void idle_after_apply(struct store *s); /* Of entries or a snapshot, before reads are released. */
void idle_tick(struct store *s);
/* The state may lack steps that others have applied, until End. */
bool idle_is_unknown(const struct store *s);
/* For a read whose index is applied. True: read_answer is called later. */
bool idle_delays_read(struct store *s, struct pending *p);
/* To be repeated while closing. True: versions without idle periods can continue from this state. */
bool idle_leave(struct store *s);

/* ---- idle_leader.c ---- */

/* In each turn of a leader; begins and ends idle periods. False: commands must wait. */
bool idle_leader_turn(struct store *s);
/* After that, for the entry of the waiting commands. */
enum idle_route {
	IDLE_TO_LOG,
	IDLE_TO_MEMORY, /* It is a step now. */
	IDLE_LATER,     /* End comes first. */
};
enum idle_route idle_leader_route(struct store *s, struct bytes entry);
bool idle_leader_is_awake(struct store *s); /* Its log ends outside an idle period. */
void idle_leader_message(struct store *s, struct store_peer *p, const Tripod__Peer__Idle *m);
void idle_leader_tick(struct store *s);
void idle_leader_deinit(struct idle_leader *l);

#endif
