/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adds Gateways to the routes of a node. As for Ingresses, the text of users is written to map files,
 * escaped. Directives get only numbers and checked DNS names. Pure.
 */
#ifndef AGENT_NETWORK_INGRESS_GATEWAY_ROUTES_H
#define AGENT_NETWORK_INGRESS_GATEWAY_ROUTES_H

#include "agent/network/ingress/gateway_rows.h"
#include "agent/network/ingress/guards/missing.h"
#include "agent/network/ingress/routes.h"
#include "api/machinery/tripod/gateway_table.h"

/* In the maps of hosts: Ingresses serve this host of a shared port. */
#define GATEWAY_CEDED "ingress/ingress/https"

struct gateway_node {
	const struct services *services;
	const struct map *busy_ports;      /* By number: those of other programs. */
	const char *system_authorities;    /* Path of the system's CAs; NULL = there are none. */
	uint16_t http_port, https_port;    /* Of Ingress; 0 = none. */
	struct certificate_list issued;    /* By ACME. Their files are among those of the routes. */
	struct ingress_problems *problems; /* Of Ingresses; needed only if the routes have any. */
	const struct ingress_missing
		*missing; /* From ingress_missing_add_for_routes; NULL = none. */
};

/* routes: from ingress_routes_make. What is added is in the arena, and refers to the rows. Returns why something
 * is not served; NULL: all is. */
const char *gateway_routes_add(struct arena *a, const struct gateway_rows *rows,
			       const struct gateway_node *node, struct ingress_routes *routes);

#endif
