/* SPDX-License-Identifier: Apache-2.0 */
/* What a node ignores or refuses of Ingresses, collected during one update. Pure. */
#ifndef AGENT_NETWORK_INGRESS_PROBLEMS_H
#define AGENT_NETWORK_INGRESS_PROBLEMS_H

#include "agent/network/ingress/rows.h"

struct ingress_problem {
	const struct ingress_row *row;
	const char *reason, *message; /* Of an event. */
	const struct cause *cause;    /* May be NULL. */
};

/* Zeroed but for the arena: none. */
struct ingress_problems {
	struct arena *a; /* For the messages. */
	struct ingress_problem *items;
	size_t count;
	struct map counts; /* Key of an Ingress -> the number of its problems. */
};
void ingress_problems_deinit(struct ingress_problems *p);
/* Keeps only the first few of each Ingress. Returns the item, until the next call; or NULL. */
struct ingress_problem *ingress_problems_add(struct ingress_problems *p,
					     const struct ingress_row *row, const char *reason,
					     const char *format, ...) PRINTF_LIKE(4, 5);

#endif
