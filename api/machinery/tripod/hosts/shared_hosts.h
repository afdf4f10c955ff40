/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Divides the hosts at a port that a Gateway shares with Ingress. Agents route by these rules, and the
 * controller of Gateways reports by them. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_HOSTS_SHARED_HOSTS_H
#define API_MACHINERY_TRIPOD_HOSTS_SHARED_HOSTS_H

#include "api/machinery/tripod/hosts/host_dates.h"

/* A host of Ingresses. */
struct ingress_claim {
	const char *name;
	struct host_user owner;
	const char *namespaces; /* For ingress_namespaces_have; NULL: it lists none. */
};

/* The hostname of a listener or of its routes. */
struct gateway_claim {
	const char *name, *listener_host;
	bool is_exclusive; /* The listener does not admit all namespaces. */
	struct host_user listener;
	struct host_user route; /* That with the earliest date; zeroed if there is none. */
	int64_t agreed_until_s; /* Up to this date, a name below a wildcard needs no consent. */
};

enum host_verdict {
	HOST_UNCONTESTED,      /* The Ingress gets it. */
	HOST_OF_OLDER_INGRESS, /* The same, although a route has that name. */
	HOST_OF_OLDER_ROUTE,
	HOST_RESERVED, /* By the allowedRoutes of the listener. */
};
/* nearest: the most specific one that covers the host of the Ingress. */
enum host_verdict shared_host_decide(const struct ingress_claim *ingress,
				     const struct gateway_claim *nearest);
bool shared_host_excludes(const struct ingress_claim *ingress, const char *ns);
/* Whether an Ingress that has got its wildcard also gets this name, which is one label below. */
bool shared_host_is_kept(const struct ingress_claim *wildcard, const struct gateway_claim *below);

#endif
