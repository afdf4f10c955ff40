/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table in which the controller of Gateways tells agents what to serve, with all references resolved and
 * permitted (docs/internals/ctrl/gateways.md). The controller checks its records to write
 * conditions, and agents check them again before they use them. Pure.
 *
 *   name after tripod-gateway-  entries           content
 *   ports-UID                   gateway           the record of one Gateway
 *   routes-0 to routes-31       routes            one record in each line, placed by the route's uid
 *   hosts                       hosts, agreedUntil  only for the controller (ctrl/gateway/host_dates.c)
 *   identity-UID                tls.crt, tls.key  a copy from the Secret with this uid
 *   ca-UID                      ca.crt            a copy from the ConfigMap or Secret with this uid
 *
 * Records are JSON with these members, where SECRET is a name in the table:
 *
 *   Gateway   name, identity: SECRET, ports: [port]
 *   port      port, proxyPort, clients: [SECRET], anyClient, shared, sources: [CIDR],
 *             owners: {HOST: {namespace, created, exclusive}}, agreedUntil, listeners: [listener]
 *   listener  id, host, protocol: http | https | tls | passthrough | tcp, certificates: [SECRET],
 *             acmeNamespace, acme, redirect
 *   route     name, created, grpc, listeners: [{id, hosts, since: {HOST: date}}], rules: [rule]
 *   rule      matches, filters, timeout (ms), backends: [backend], guarded, session
 *   guarded   steps, filters, backends: [backend]
 *   session   name, lifetime (s), permanent
 *   backend   weight, namespace, name, port, h2, filters, tls: {hostname, system, authorities: [SECRET]}
 *
 * At a shared port, `created` of an owner and `since` are the dates by which hosts compete with Ingresses. A host
 * without `since` has the route's `created`.
 *
 * Matches and filters have the form of HTTPRoute, also for other kinds. A gRPC method without a
 * service is the match's `suffix`. An invalid backend has no `name`.
 */
#ifndef API_MACHINERY_TRIPOD_GATEWAY_TABLE_H
#define API_MACHINERY_TRIPOD_GATEWAY_TABLE_H

#include "api/machinery/value.h"

/* The table consists of all Secrets of this type in this namespace. Only this account writes them. */
#define GATEWAY_TABLE_NAMESPACE "kube-system"
#define GATEWAY_TABLE_TYPE      "tripod.io/gateway-table"
#define GATEWAY_ACCOUNT         "gateway-controller"

/* Label of the Services and EndpointSlices of Gateways. */
#define GATEWAY_MANAGED_LABEL "tripod.io/gateway"

/* Label of nodes that serve Gateways, set by their agents. */
#define GATEWAY_NODE_LABEL "tripod.io/gateway-proxy"

/* The ports of nodes at which HAProxy listens for Gateways: above the ephemeral ports of Linux. */
#define GATEWAY_PROXY_PORT_FIRST 61000
#define GATEWAY_PROXY_PORTS      4096
/* Among the files of HAProxy. One line for each port in use, which begins with its number. */
#define GATEWAY_PORTS_FILE "gateway-ports.list"

/* Annotation of an EndpointSlice: each of its endpoints gets so many shares of UDP flows. */
#define GATEWAY_SLICE_WEIGHT     "tripod.io/udp-weight"
#define GATEWAY_SLICE_SHARES_MAX 1000 /* The weight times the endpoints. */

#define GATEWAY_TIMEOUT_MS_MAX (INT64_C(24) * 24 * 3600 * 1000) /* HAProxy's timers have 31 bits. */

/* The Secrets of the table for Ingresses with Middlewares. The uid of an Ingress follows the second. */
#define GATEWAY_GUARDS_PREFIX     "tripod-guards-"
#define GATEWAY_GUARDS_OF_INGRESS GATEWAY_GUARDS_PREFIX "ingress-"
/* The steps of an Ingress or rule must fit into one entry of a map. */
#define GATEWAY_GUARD_BYTES_MAX ((size_t)16 * 1024)
/* Steps that need rules of haproxy.cfg. HAProxy has so many counters for a request. */
#define GATEWAY_GUARD_PAUSES_MAX 3
#define GATEWAY_USERS_BYTES_MAX  ((size_t)1000 * 1000)

/* Appends " NAME,FIRST,SECOND", a step for the proxy's scripts. The arguments are percent-encoded. */
void gateway_step_write(struct buf *out, const char *name, struct bytes first, struct bytes second);
/* Whether the text is safe as an entry of a map. The proxy refuses requests at a step that it does not know. */
bool gateway_steps_are_valid(struct bytes steps);

/* A host is "a.example", "*.example" for any number of labels, or "*". */
bool gateway_host_is_valid(struct bytes host);
/* The next less specific host: "*.example" of "a.example" and of "*.a.example". NULL for "*". */
const char *gateway_host_parent(struct arena *a, const char *host);
/* The names that both match, which is one of the arguments; NULL = none. */
const char *gateway_hosts_intersect(const char *x, const char *y);

/* These return why the proxy cannot serve it, in the arena or constant; NULL: it can. Matches and filters
 * have the form of HTTPRoute, with defaults. */
const char *gateway_match_check(struct arena *a, const struct value *match);
const char *gateway_filters_check(struct arena *a, const struct value *filters);
const char *gateway_header_name_check(const struct value *name); /* Of one that is modified. */
const char *gateway_route_check(struct arena *a, const struct value *route);
const char *gateway_ports_check(const struct value *ports);

/* What a route's record of this size counts for LIMIT_GATEWAY_MATCHES. */
size_t gateway_route_weight(const struct value *route, size_t bytes);

#endif
