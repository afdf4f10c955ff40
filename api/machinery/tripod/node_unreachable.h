/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The condition by which masters say that the machine of a node does not answer (docs/internals/ctrl/failover.md). It
 * exists only while it is true. The leader or the node's agent removes it.
 */
#ifndef API_MACHINERY_TRIPOD_NODE_UNREACHABLE_H
#define API_MACHINERY_TRIPOD_NODE_UNREACHABLE_H

#include "api/machinery/condition.h"

/* Annotation of a Node: a rollout has cordoned it, and ends that after its reboot. */
#define NODE_REBOOT_CORDON_NOTE "tripod.io/cordoned-for-reboot"

#define NODE_UNREACHABLE "Unreachable"
/* Its reasons. lastTransitionTime changes with them. */
#define NODE_AWAITED       "Awaited"      /* Its pods leave their Services. */
#define NODE_NOT_ANSWERING "NotAnswering" /* Those that may run twice are also replaced. */
#define NODE_MACHINE_LOST  "MachineLost"  /* The node is not Ready, and its volumes move. */

/* The condition of a Node; NULL if it has none. */
static inline const struct value *node_unreachable(const struct value *node)
{
	const struct value *c = condition_find(value_get(node, "status"), NODE_UNREACHABLE);

	return value_is(value_get(c, "status"), "True") ? c : NULL;
}

static inline bool node_machine_is_lost(const struct value *node)
{
	return value_is(value_get(node_unreachable(node), "reason"), NODE_MACHINE_LOST);
}

/* Nothing is heard of it, so its pods may not run any more. */
static inline bool node_is_silent(const struct value *node)
{
	return node_unreachable(node) != NULL ||
	       condition_is(value_get(node, "status"), "Ready", "Unknown");
}

#endif
