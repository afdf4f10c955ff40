/* SPDX-License-Identifier: Apache-2.0 */
/* The nodes that serve Ingress, and their addresses. Pure. */
#ifndef CTRL_LOAD_BALANCER_INGRESS_NODES_H
#define CTRL_LOAD_BALANCER_INGRESS_NODES_H

#include "ctrl/core/controller.h"

/* Accepts NULL. */
bool ingress_node_serves(const struct cache_row *node);
/* Whether the administrator has given it an address that clients use instead of its own. */
bool ingress_node_is_external(const struct value *node);
/* The addresses for clients, one of each IP family. Returns their number. */
size_t ingress_node_read_addresses(struct arena *a, const struct cache_row *node,
				   struct bytes ret[2]);
/* The first `max` nodes by name that pass the test, so that the selection is stable when others come and go. */
size_t ingress_nodes_choose(struct reconcile *rc, bool (*test)(const struct cache_row *node),
			    size_t max, const struct cache_row ***ret);
/* Whether a change of a Node can change these results, or its labels about Ingress. Accepts NULL. */
bool ingress_nodes_differ(const struct cache_row *old, const struct cache_row *row);

/* Whether the Ingress is of a class that Tripod serves. */
bool ingress_is_served(struct reconcile *rc, const struct value *ingress);

#endif
