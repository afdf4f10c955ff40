/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which node announces the address of a load balancer. Pure; one thread.
 *
 * The holder of an address sends a claim to the other nodes of its link every ELECTION_CLAIM_MS, as in
 * VRRP (RFC 9568). If two nodes hold an address, the greater term wins, which is that of the last
 * takeover; among equal terms the greater node address.
 *
 * A takeover breaks the connections that pass the old holder, so a missing claim is only a reason to
 * ask. docs/internals/agent/announcement.md has the rules and their times.
 *
 * No master takes part, so addresses also move while the control plane is down.
 */
#ifndef EDGE_ANNOUNCE_ELECTION_H
#define EDGE_ANNOUNCE_ELECTION_H

#include "edge/announce/link_check.h"
#include "edge/announce/mtu_check.h"

#define ELECTION_CLAIM_MS 200
/* A new address is free if no claim was heard for this time. */
#define ELECTION_LISTEN_MS 450
/* The rules of a node count as outdated after this time as ELECTION_LAST_RESORT, and as current after
 * the same time with a better rank. So a restart of an agent or of the masters moves no address. */
#define ELECTION_OUTDATED_MS 10000
/* Of `missing` and `relayed` in one turn, so that each list fits a datagram. */
#define ELECTION_QUESTIONS_MAX 48

enum election_rank {
	ELECTION_NOT, /* This node cannot serve the address. */
	/* Its rules may not work: it has no agent or no master, or reaches none of the endpoints. */
	ELECTION_LAST_RESORT,
	ELECTION_POSSIBLE, /* It has no endpoint, but can forward to other nodes. */
	ELECTION_PREFERRED,
};

/* What this node knows of the node that holds an address. */
struct election_holder {
	struct ip ip;      /* len 0: nobody holds it. */
	uint64_t heard_ms; /* Its last claim; a relayed one does not count. */
	uint64_t doubt_ms; /* From then on the claim is missing. */
	uint32_t patience_ms;
	enum trouble trouble;
	/* Its claims went on while it became deaf, so the cause is no outage of the whole link. */
	bool is_deaf_alone;
	uint64_t outdone_ms; /* Since when this node has less trouble; 0 = it has not. */
	/* Since doubt_ms: rounds of questions, those that a neighbour has answered, and whether the
	 * holder's kernel has. */
	unsigned rounds, answered_rounds;
	bool runs;
};

struct election_address {
	struct ip ip;
	enum election_rank rank;
	/* Private to the election. */
	uint64_t rank_ms; /* When the rank last became, or ceased to be, ELECTION_LAST_RESORT. */
	uint64_t term;    /* The greatest that was seen. */
	enum {
		ADDRESS_NOT_HELD,
		/* Taken while no neighbour answered. Its claims have the term 0, which loses to any holder. */
		ADDRESS_HELD_ALONE,
		ADDRESS_HELD,
	} state;
	struct election_holder holder; /* While it is not held. */
	unsigned announcements;        /* That are still to be sent, */
	uint64_t announce_ms;          /* and when. */
};

struct election {
	struct ip node; /* Address of this node. */
	struct link_check link;
	struct mtu_check mtu;
	struct election_address *addresses; /* Sorted by ip. */
	size_t count;
	/* Private. */
	uint64_t claim_ms, round_ms; /* When claims and questions are sent next. */
	bool round_is_open;          /* No neighbour has answered the last questions yet. */
};

/* What a node announces about an address. */
struct election_claim {
	struct ip ip;
	uint64_t term;
	bool released; /* It no longer holds the address. */
	enum trouble trouble;
	uint32_t patience_ms; /* Others should wait so much longer for its answers. */
};

struct ip_list {
	struct ip *items;
	size_t count, cap;
};

/* What must be sent. Functions append; election_effects_clear empties it. */
struct election_effects {
	struct ip_list announce;       /* Addresses, to the neighbours. */
	struct election_claim *claims; /* To all other nodes. The first ones are changes. */
	size_t claim_count, claim_cap, change_count;
	struct ip_list probed;    /* Machines whose kernels are asked for their link address. */
	struct ip_list asked;     /* Nodes that are asked about */
	struct ip_list missing;   /* these addresses. */
	struct ip_list echoes[2]; /* Nodes that are asked for a small echo, and for a large one. */
	uint64_t next_ms;         /* When election_step must be called again. */
};
void election_effects_clear(struct election_effects *out);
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
/* The kernel of a machine has answered ARP or a solicitation. */
void election_add_answer(struct election *e, const struct ip *from, uint64_t now_ms);
/* The answer to a node that misses the claim: whether this one holds the address or hears its holder. */
bool election_vouches_for(const struct election *e, const struct ip *ip, uint64_t now_ms);
/* Another node has answered so. */
void election_receive_relayed(struct election *e, const struct ip *ip, uint64_t now_ms);
/* Holds an address that the node's previous process held. A node that has taken it since then wins. */
void election_resume(struct election *e, const struct election_claim *claim, uint64_t now_ms);
/* The node is on its link again. What it still holds after ELECTION_LISTEN_MS is announced once more. */
void election_rejoin(struct election *e, uint64_t now_ms);
/* Takes, claims and releases addresses. Call it after the functions above, and at next_ms. */
void election_step(struct election *e, uint64_t now_ms, struct election_effects *out);
bool election_holds(const struct election *e, const struct ip *ip);

#endif
