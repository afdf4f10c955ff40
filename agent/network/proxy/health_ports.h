/* SPDX-License-Identifier: Apache-2.0 */
/*
 * healthCheckNodePort of a Service with externalTrafficPolicy Local: responds to load
 * balancers whether this node has endpoints (200 with their number, or 503). Port 10256 reports the health of
 * the proxy itself (KEP-3836).
 */
#ifndef AGENT_NETWORK_PROXY_HEALTH_PORTS_H
#define AGENT_NETWORK_PROXY_HEALTH_PORTS_H

#include "agent/edge/process.h"
#include "agent/network/proxy/rules.h"

struct health_ports;
/* All arguments are borrowed until health_ports_free. v6: also listens on IPv6 addresses. */
struct health_ports *health_ports_new(struct loop *loop, struct edge_process *edge,
				      const struct standby *standby, struct services *services,
				      const struct rules *rules, struct setup *setup, bool v6);
#define HEALTH_PROXY_PORT 10256
/* The node is being deleted: load balancers should use others. */
void health_ports_set_leaving(struct health_ports *h, bool leaving);
/* Services may have changed. Ports are opened and closed at the end of the loop iteration. */
void health_ports_update(struct health_ports *h);
/* Tries again to open ports that could not be opened, and follows the health of the rules. */
void health_ports_check(struct health_ports *h);
/* After edge_process_close, in the same turn. Accepts NULL. */
void health_ports_free(struct health_ports *h);

#endif
