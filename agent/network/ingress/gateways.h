/* SPDX-License-Identifier: Apache-2.0 */
/* The Gateways of a node: the watch of their table, and their ports. One loop's thread. */
#ifndef AGENT_NETWORK_INGRESS_GATEWAYS_H
#define AGENT_NETWORK_INGRESS_GATEWAYS_H

#include "agent/network/ingress/gateway_routes.h"
#include "agent/network/ingress/ingress.h"

struct ingress_gateways {
	struct client_watch watch;
	const struct ingress_config *config;
	struct gateway_rows rows;
	bool synced;
	bool was_used; /* By the adopted HAProxy. */
	/* Ports by number: those of the running HAProxy, of the last routes, and of other programs. */
	struct map held, next, busy;
	char *closed_ports; /* Those that are not served: "61000 61001"; NULL = none. */
	void (*on_change)(void *data);
	void *data;
};

/* trials: see gateway_rows. on_change is not called inside other functions. */
void ingress_gateways_init(struct ingress_gateways *g, const struct ingress_config *config,
			   struct map *trials, void (*on_change)(void *data), void *data);
void ingress_gateways_deinit(struct ingress_gateways *g);
/* Learns the ports of a HAProxy that an earlier agent has started. */
void ingress_gateways_adopt(struct ingress_gateways *g);
/* False while a load would take Gateways or certificates from that HAProxy, because the table has not arrived.
 * Otherwise Ingress does not wait for the table. */
bool ingress_gateways_are_known(const struct ingress_gateways *g);
/* Adds the Gateways to the routes, and reports what cannot be served. runs: HAProxy does. */
void ingress_gateways_add(struct ingress_gateways *g, bool runs,
			  const struct certificate_list *issued,
			  const struct ingress_missing *missing, struct ingress_problems *problems,
			  struct ingress_routes *routes);
/* The last routes were loaded. */
void ingress_gateways_loaded(struct ingress_gateways *g);
/* Whether HAProxy has lost one of its ports, and whether another program has released one. */
bool ingress_gateways_lost_port(const struct ingress_gateways *g);
bool ingress_gateways_gained_port(const struct ingress_gateways *g);

#endif
