/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether this node reaches one peer, from its own traffic and probes. Pure.
 *
 *            traffic, or the                5 probes                   6 s of
 *            masters' suspicion             unanswered                 silence
 *   QUIET ---------------------> EXPECTING -----------> AVOIDED ---------------> LOST
 *     ^                              |                     |                      |
 *     +------------------------------+----- an answer -----+----------------------+
 *
 * LOST also ends when the masters drop their suspicion, and without one after a time that doubles.
 * Traffic then shows whether the peer is back, since a firewall may hide that from probes.
 *
 * Silence is counted in probes, not in time, so a node that was paused or starved concludes nothing.
 */
#ifndef AGENT_NETWORK_REACH_REACHABILITY_H
#define AGENT_NETWORK_REACH_REACHABILITY_H

#include "base/mem.h"

/* After a packet to a peer, or from it, the kernel reports no other one for this long. */
#define REACH_SAMPLE_MS 100
#define REACH_LOST_MS   6000
/*
 * WireGuard passes nothing while it lacks a session, and repeats its handshake after 5 to 5.3 s. With
 * 5 % loss in each direction, one in 100 series fails twice, and one in 100,000 five times.
 */
#define REACH_HANDSHAKES_MS 22000

enum reach_state { REACH_QUIET, REACH_EXPECTING, REACH_AVOIDED, REACH_LOST };
/* Whether probes pass. Doubtful: a firewall may drop them. */
enum reach_probing { PROBING_UNTRIED, PROBING_DOUBTFUL, PROBING_WORKS };

/* Zeroed, it is a peer of which nothing is known. Times are monotonic and above 0. */
struct reachability {
	enum reach_state state;
	uint64_t due_ms;            /* Of the next reachability_tick; 0 = none. */
	uint64_t sent_ms, heard_ms; /* The last reports of traffic, and of any answer. */
	uint64_t unanswered_ms; /* The first report of traffic that no answer covers; 0 = none. */
	unsigned missed;        /* Probes since the last answer, or since the state began. */
	uint64_t round_trips_ms[2];      /* Of the last two probes. */
	uint64_t hold_ms, held_until_ms; /* How long LOST lasts without the masters' suspicion. */
	enum reach_probing probing;
	bool suspected; /* By the masters. */
	/* The caller sets it. Such a peer is lost after REACH_HANDSHAKES_MS, unless it is suspected. */
	bool uses_wireguard;
};

struct reach_actions {
	bool probe;
	/* A probe that no firewall can tell from the traffic: a SYN with its addresses and ports. */
	bool imitate;
};

void reachability_note_sent(struct reachability *r, uint64_t now_ms);
/* An answer to traffic, or to its imitation. */
void reachability_note_heard(struct reachability *r, uint64_t now_ms);
void reachability_note_probe_answer(struct reachability *r, uint64_t probed_ms, uint64_t now_ms);
/* This node could not send the probe of the last tick. */
void reachability_note_unsent(struct reachability *r);
void reachability_set_suspected(struct reachability *r, bool suspected, uint64_t now_ms);
/* At `due_ms` or later, after the answers that have arrived were noted. */
struct reach_actions reachability_tick(struct reachability *r, uint64_t now_ms);

/* A single slow answer, as when this node was busy, does not count. */
static inline uint64_t reachability_round_trip_ms(const struct reachability *r)
{
	return min(r->round_trips_ms[0], r->round_trips_ms[1]);
}

/* AVOIDED or LOST. */
static inline bool reachability_is_silent(const struct reachability *r)
{
	return r->state >= REACH_AVOIDED;
}

#endif
