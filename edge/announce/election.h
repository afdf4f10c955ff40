/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which node announces the address of a load balancer. Pure; one thread.
 *
 * The holder of an address sends a claim to the other nodes of its link every ELECTION_CLAIM_MS, as in
 * VRRP (RFC 9568). Others take the address over when they have not heard from it for ELECTION_DEAD_MS, or
 * immediately when it releases the address. Each waits for a time of its own before that, so that
 * usually one of them is first. If two nodes hold an address, the greater term wins, which is that
 * of the last takeover; among equal terms the greater node address.
 *
 * No master takes part, so addresses also move while the control plane is down.
 */
#ifndef EDGE_ANNOUNCE_ELECTION_H
#define EDGE_ANNOUNCE_ELECTION_H

#include "base/ip.h"

#define ELECTION_CLAIM_MS 200
#define ELECTION_DEAD_MS  650
/* A new address is free if no claim was heard for this time. */
#define ELECTION_LISTEN_MS 450
/* After an offer, the holder sends no claims for this time. */
#define ELECTION_OFFER_MS 400

enum election_rank {
	ELECTION_NOT,      /* This node cannot serve the address. */
	ELECTION_POSSIBLE, /* It has no endpoint, but can forward to other nodes. */
	ELECTION_PREFERRED,
	ELECTION_LAST_RESORT, /* Its rules may be outdated, since it has no agent. */
};

struct election_address {
	struct ip ip;
	enum election_rank rank;
	/* Private to the election. */
	uint64_t term; /* The greatest that was seen. */
	bool held;
	uint64_t free_ms;       /* When the last holder's claim of the address ends. */
	unsigned announcements; /* That are still to be sent, */
	uint64_t announce_ms;   /* and when. */
};

struct election {
	struct ip node;                     /* Address of this node. */
	struct election_address *addresses; /* Sorted by ip. */
	size_t count;
};

/* What a node announces about an address. */
struct election_claim {
	struct ip ip;
	uint64_t term;
	bool released; /* It no longer holds the address. */
};

/* What must be sent. Functions append; the caller resets the counts. */
struct election_effects {
	struct ip *announce; /* To the neighbours. */
	size_t announce_count, announce_cap;
	struct election_claim *claims; /* To the other nodes. */
	size_t claim_count, claim_cap;
	uint64_t next_ms; /* When election_step must be called again; UINT64_MAX: never. */
};
void election_effects_deinit(struct election_effects *out);

void election_init(struct election *e, const struct ip *node);
void election_deinit(struct election *e);
/* Replaces the addresses; `list` is sorted by ip, without duplicates. Those that remain keep their
 * state. */
void election_set(struct election *e, const struct election_address *list, size_t count,
		  uint64_t now_ms, struct election_effects *out);
/* A claim of another node was received. */
void election_receive(struct election *e, const struct ip *from, const struct election_claim *claim,
		      uint64_t now_ms);
/* Holds an address that the node's previous process held. A node that has taken it since then wins. */
void election_resume(struct election *e, const struct election_claim *claim);
/* The node is on its link again. What it still holds after ELECTION_LISTEN_MS is announced once more. */
void election_rejoin(struct election *e, uint64_t now_ms);
/* Takes and releases addresses. Call it after the functions above, and at next_ms. */
void election_step(struct election *e, uint64_t now_ms, struct election_effects *out);
/* Appends the claims of all addresses that this node holds. */
void election_claims(const struct election *e, struct election_effects *out);
/* Appends a release of each address that this node holds, but keeps it until another node claims it. Nodes
 * of ELECTION_LAST_RESORT do not do so within ELECTION_OFFER_MS. */
void election_offer(const struct election *e, struct election_effects *out);
bool election_holds(const struct election *e, const struct ip *ip);

#endif
