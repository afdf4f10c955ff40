/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of haproxy.cfg for Gateways. Pure. */
#ifndef AGENT_NETWORK_INGRESS_CONFIG_GATEWAYS_H
#define AGENT_NETWORK_INGRESS_CONFIG_GATEWAYS_H

#include "agent/network/ingress/config.h"

enum ingress_frontend {
	INGRESS_FRONTEND_HTTP,   /* Requests. */
	INGRESS_FRONTEND_STREAM, /* Connections of TCP, and those whose TLS ends here. */
	INGRESS_FRONTEND_NAMES,  /* Connections that are routed by SNI, before their handshake. */
};

/* Appends to the section "global". */
void ingress_config_gateway_global(struct buf *out);
/* Begins a frontend. False: no port needs it, and nothing was written. */
bool ingress_config_gateway_binds(const struct ingress_settings *s,
				  const struct ingress_routes *routes,
				  enum ingress_frontend frontend, struct buf *out);
/* Ends a frontend. That of requests must have set txn.path. */
void ingress_config_gateway_rules(const struct ingress_settings *s,
				  const struct ingress_routes *routes,
				  enum ingress_frontend frontend, struct buf *out);
/* Appends to the backend of a pool, before its servers. */
void ingress_config_gateway_pool(const struct ingress_pool *pool, struct buf *out);

#endif
