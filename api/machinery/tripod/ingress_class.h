/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether Tripod serves an Ingress. Agents configure it, a controller writes its status,
 * and the node authorizer allows access to its Secrets; all three must agree. */
#ifndef API_MACHINERY_TRIPOD_INGRESS_CLASS_H
#define API_MACHINERY_TRIPOD_INGRESS_CLASS_H

#include "api/machinery/value.h"

/* spec.controller of IngressClasses served by Tripod's agents. */
#define INGRESS_CONTROLLER "tripod.io/ingress"
/* Name of a class that Tripod serves even if there is no IngressClass of that name. */
#define INGRESS_CLASS "tripod"
/* Label of nodes that serve Ingress, set by their agents. */
#define INGRESS_NODE_LABEL "tripod.io/ingress"
/* Another one, with their ports of HTTP and HTTPS: "80-443". 0 = none. */
#define INGRESS_PORTS_LABEL "tripod.io/ingress-ports"
/* The Service that gives Ingresses an address of a LoadBalancerPool, and the label of it and its slices. */
#define INGRESS_SERVICE_NAMESPACE "kube-system"
#define INGRESS_SERVICE_NAME      "tripod-ingress"
#define INGRESS_SLICE_NAME(v6)    ((v6) ? INGRESS_SERVICE_NAME "-ipv6" : INGRESS_SERVICE_NAME "-ipv4")
#define INGRESS_SERVICE_LABEL     "tripod.io/ingress-address"
/* Annotation of an Ingress of a host's owner, or of its class: the other namespaces that may use the host. */
#define INGRESS_HOST_NAMESPACES "tripod.io/host-namespaces"

/* The class in the spec of an Ingress, or in the deprecated annotation; borrowed. Empty: no class,
 * so no controller serves it. */
struct bytes ingress_class_name(const struct value *ingress);
/* `ingress_class`: the IngressClass of that name, or NULL. */
bool ingress_class_is_ours(struct bytes name, const struct value *ingress_class);

#define INGRESS_NAMESPACES_BYTES 4096
/* An annotation that lists namespaces, as ",a,b,", in the arena; NULL = absent. A longer one names none. */
const char *ingress_namespaces_read(struct arena *a, const struct value *object, const char *key);
/* What is wrong with such an annotation, in the arena; NULL = nothing. Accepts NULL. */
const char *ingress_namespaces_check(struct arena *a, const struct value *annotation);
/* Whether such a list has the namespace, or "*". Accepts NULL. */
bool ingress_namespaces_have(const char *list, const char *ns);

#endif
