/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How well this node's link works, judged by whether its neighbours answer ARP or neighbour
 * solicitations. Their kernels do that, whatever their load, firewall or release. Pure; one thread.
 */
#ifndef EDGE_ANNOUNCE_LINK_CHECK_H
#define EDGE_ANNOUNCE_LINK_CHECK_H

#include "base/ip.h"

#define LINK_NODES_MAX 3

/* Whom this node asks. All are of the family of its own address; len 0 = none. */
struct link_neighbours {
	struct ip router;
	struct ip nodes[LINK_NODES_MAX];
};

/* Why a node serves an address badly, from the least to the worst reason. Claims carry the numbers. */
enum trouble {
	TROUBLE_NONE,
	TROUBLE_OUTDATED,  /* It has had the rank ELECTION_LAST_RESORT for a while. */
	TROUBLE_NO_ROUTER, /* Other nodes answer, but the router does not. */
	TROUBLE_MTU_HOLE,  /* See mtu_check.h. */
	TROUBLE_ISOLATED,  /* Too many answers are lost. */
	TROUBLE_DEAF,      /* No neighbour answers at all. */
};

/* Zeroed at first. */
struct link_check {
	struct link_neighbours neighbours;
	enum trouble trouble; /* Never TROUBLE_OUTDATED or TROUBLE_MTU_HOLE. */
	/* Private. */
	enum { LINK_UNUSED, LINK_RESTING, LINK_CHECKING, LINK_SURVEYING } state;
	uint64_t due_ms, asked_ms;
	uint64_t lossy_until_ms;
	uint32_t round_trip_ms; /* To the neighbour that answers first. */
	unsigned asked, router_answers, node_answers[LINK_NODES_MAX];
};

/* Whom to ask now. */
enum link_question { LINK_ASK_NOBODY, LINK_ASK_ROUTER, LINK_ASK_ALL };

bool link_check_has_neighbours(const struct link_check *c);
/* Returns whether the address is that of a neighbour. */
bool link_check_add_answer(struct link_check *c, const struct ip *from, uint64_t now_ms);
/* How much longer than usual an answer of this node may take. 0 on a good link. */
uint32_t link_check_patience_ms(const struct link_check *c, uint64_t now_ms);
/* Replaces the verdict by what the caller has just found out. */
void link_check_assume(struct link_check *c, enum trouble trouble, uint64_t now_ms);
/*
 * Nothing is asked unless the verdict is needed, and a new need begins with TROUBLE_ISOLATED.
 * Lowers *next_ms to the time of the next call.
 */
enum link_question link_check_step(struct link_check *c, bool is_needed, uint64_t now_ms,
				   uint64_t *next_ms);

#endif
