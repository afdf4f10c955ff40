/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ingress on this node: forwards external requests by host and path to the endpoints of Services.
 *
 * Every node with HAProxy installed serves all Ingresses of Tripod's class
 * (api/machinery/tripod/ingress_class.h) on ports 80 and 443. HAProxy runs only while there are such
 * Ingresses or Gateways (gateways.h), and continues when the agent ends. One loop's thread.
 */
#ifndef AGENT_NETWORK_INGRESS_INGRESS_H
#define AGENT_NETWORK_INGRESS_INGRESS_H

#include "edge/services/services.h"
#include "agent/network/setup.h"
#include "api/client/client.h"
#include "api/client/clock.h"
#include "daemon/config/config_agent.h"
#include "net/loop/loop.h"

struct ingress_config {
	struct loop *loop;
	struct client *client;
	struct clock *clock; /* For events. */
	struct setup *setup; /* Learns when the Ingress is missing. */
	const struct services *services;
	struct traffic_meter *meter;
	struct policies *policies; /* They learn where HAProxy listens, and limit its targets. */
	/* Both are borrowed until closed. At least one port of Ingress must be set. */
	const struct config_agent *keys;
	const char *dir;
	bool v6; /* Also on the IPv6 addresses of the node. */
};

struct ingress;
/* Requires HAProxy (ingress_haproxy_find). */
struct ingress *ingress_open(const struct ingress_config *config);
/* The value for PROXY_HEALTH_NOTE, or NULL. It changes only together with a report to `setup`. */
const char *ingress_closed_ports(const struct ingress *i);
/* Must be called after Services, endpoints or policies changed. */
void ingress_services_changed(struct ingress *i);
/* Whether HAProxy follows the EndpointSlices up to this revision, or does not run. */
bool ingress_has_applied(const struct ingress *i, int64_t revision);
/* Leaves HAProxy running. Calls closed(data) last, never inside this function. */
void ingress_close(struct ingress *i, void (*closed)(void *data), void *data);

#endif
