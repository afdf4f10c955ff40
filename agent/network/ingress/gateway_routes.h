/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adds Gateways to the routes of a node. As for Ingresses, the text of users is written to map files,
 * escaped. Directives get only numbers and checked DNS names. Pure.
 */
#ifndef AGENT_NETWORK_INGRESS_GATEWAY_ROUTES_H
#define AGENT_NETWORK_INGRESS_GATEWAY_ROUTES_H

#include "agent/network/ingress/gateway_rows.h"
#include "agent/network/ingress/routes.h"
#include "api/machinery/tripod/gateway_table.h"

struct gateway_node {
	const struct services *services;
	const struct map *busy_ports;   /* By number: those of other programs. */
	const char *system_authorities; /* Path of the system's CAs; NULL = there are none. */
};

/* routes: from ingress_routes_make. What is added is in the arena, and refers to the rows. Returns why something
 * is not served; NULL: all is. */
const char *gateway_routes_add(struct arena *a, const struct gateway_rows *rows,
			       const struct gateway_node *node, struct ingress_routes *routes);

#endif
