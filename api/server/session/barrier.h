/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out when all nodes have applied the EndpointSlices up to a revision. Pure; times are monotonic.
 *
 *   an agent wants R -> all masters want R -> each asks its nodes, in a round -> each reports R to the others
 *                    -> R is applied everywhere -> the agent is told
 *
 * A master runs one round at a time, for the highest revision that is wanted. So a node gets at most one question
 * for each change that it gets anyway, and none while nobody waits. Nothing is repeated: an agent that lacks an answer
 * asks again, and stops waiting after BARRIER_MS.
 */
#ifndef API_SERVER_SESSION_BARRIER_H
#define API_SERVER_SESSION_BARRIER_H

#include "api/server/session/session_balance.h"

#define BARRIER_MS 2000 /* A round that is older gives way to the next. */

/* Zeroed before barrier_add_node. */
struct barrier_node {
	uint64_t asked_round, answered_round;
	int64_t wanted, told; /* For its own pods. */
};

/* Revisions for a message; 0 = none. */
struct barrier_message {
	int64_t wanted, applied;
};

/* Zeroed: no nodes, and nothing is wanted. */
struct barrier {
	size_t nodes;
	/* The last round. It runs while nodes are missing. */
	uint64_t round, began_ms;
	int64_t asked;
	size_t missing;
	int64_t next;             /* For the following round; 0 = none. */
	int64_t here, everywhere; /* Applied by the nodes of this master, and by all. */
	struct barrier_master {
		char name[SESSION_BALANCE_NAME_MAX];
		int64_t applied;
	} masters[SESSION_BALANCE_MASTERS];
	struct barrier_message to_masters;
	bool has_news; /* For some node. */
};

/* ---- Inputs ---- */

void barrier_add_node(struct barrier *b);
void barrier_remove_node(struct barrier *b, struct barrier_node *node, uint64_t now_ms);
void barrier_from_node(struct barrier *b, struct barrier_node *node, struct barrier_message m,
		       uint64_t now_ms);
void barrier_from_master(struct barrier *b, const char *master, struct barrier_message m,
			 uint64_t now_ms);

/* ---- Outputs, after each input ---- */

/* `others`: the masters whose nodes count. Returns whether barrier_take_for_node is due for all nodes. */
bool barrier_conclude(struct barrier *b, const char *const *others, size_t count);
struct barrier_message barrier_take_for_masters(struct barrier *b);
struct barrier_message barrier_take_for_node(const struct barrier *b, struct barrier_node *node);

#endif
