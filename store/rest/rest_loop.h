/* SPDX-License-Identifier: Apache-2.0 */
/* A rest on the store's loop (docs/internals/rest.md). A part of store/store_private.h. */
#ifndef STORE_REST_REST_LOOP_H
#define STORE_REST_REST_LOOP_H

#include "proto/out/tripod/peer.pb-c.h"
#include "store/state_machine.h"

struct pending;
struct store_peer;

/* What the leader knows of a peer's process. */
struct rest_peer {
	uint64_t session;
	enum { REST_PEER_UNKNOWN, REST_PEER_AGREES, REST_PEER_LEAVES } state;
	uint64_t held; /* Its newest step. */
};

struct rest_key {
	struct blob *key;
	uint64_t renewed_ms;
};

/* Of one term as leader. */
struct rest_leader {
	uint64_t term;
	/* Until this entry is applied, the state does not say whether the log ends in a rest. */
	uint64_t wait_index;
	uint64_t ended_index; /* Of the Begin whose End is in the log. */
	uint64_t busy_ms;     /* The last write that was no renewal, or the last failed step. */
	uint64_t renewed_ms;  /* The last renewal that went to the log. */
	uint64_t begun_ms, step_ms;
	struct rest_key *keys; /* For the next Begin. */
	size_t key_count;
};

struct store_rest {
	struct store_renewals renewals;
	struct store_rests published; /* Written under publication.lock. */
	uint64_t index;               /* Of the Begin to which the two lists belong; 0 = none. */
	struct list reads;            /* They wait for the held step, or for End. */
	struct list writes;           /* Own ones in the step that this member has made. */
	enum {
		REST_UNINVOLVED,
		REST_AGREED,   /* A leader may begin a rest. */
		REST_RELEASED, /* Closing: there is none from released_index on. */
	} part;
	uint64_t released_index;
	struct rest_leader leader;
};

/* ---- rest_loop.c: every member ---- */

const struct machine_rest *rest_of(const struct store *s);
void rest_send(struct store *s, struct store_peer *p, Tripod__Peer__Rest__Type type,
	       uint64_t number);
void rest_message(struct store *s, struct store_peer *p, const Tripod__Peer__Rest *m);
void rest_apply_held(struct store *s);
void rest_after_apply(struct store *s); /* Of entries or a snapshot, before reads are released. */
void rest_tick(struct store *s);
/* The state may lack steps that others have applied, until End. */
bool rest_is_unknown(const struct store *s);
/* For a read whose index is applied. True: read_answer is called later. */
bool rest_delays_read(struct store *s, struct pending *p);
/* To be repeated while closing. True: versions without rests can continue from this state. */
bool rest_leave(struct store *s);

/* ---- rest_leader.c ---- */

/* In each turn of a leader; begins and ends rests. False: commands must wait. */
bool rest_leader_turn(struct store *s);
/* After that, for the entry of the waiting commands. */
enum rest_route {
	REST_TO_LOG,
	REST_TO_MEMORY, /* It is a step now. */
	REST_LATER,     /* End comes first. */
};
enum rest_route rest_leader_route(struct store *s, struct bytes entry);
bool rest_leader_is_awake(struct store *s); /* Its log ends outside a rest. */
void rest_leader_message(struct store *s, struct store_peer *p, const Tripod__Peer__Rest *m);
void rest_leader_tick(struct store *s);
void rest_leader_deinit(struct rest_leader *l);

#endif
