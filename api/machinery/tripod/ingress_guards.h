/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Annotations with which other Ingress controllers restrict access. Tripod enforces Traefik's Middlewares, and
 * refuses the requests of an Ingress with any other. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_INGRESS_GUARDS_H
#define API_MACHINERY_TRIPOD_INGRESS_GUARDS_H

#include "api/machinery/value.h"

/* "ignore" from a user who accepts that all clients are served. Any other value, or none, means "refuse". */
#define INGRESS_GUARDS "tripod.io/unsupported-guards"

enum ingress_guard {
	INGRESS_GUARD_NONE,
	INGRESS_GUARD_TLS, /* No plain HTTP. */
	INGRESS_GUARD_MIDDLEWARES,
	INGRESS_GUARD_UNKNOWN, /* It may admit only some clients. */
};
enum ingress_guard ingress_guard_of(const struct member *annotation);
/* Whether the key has the domain of an Ingress controller, including ingress-nginx. */
bool ingress_annotation_is_of_a_proxy(struct bytes key);
/* Writes "refuse" on an Ingress with guards. Agents of the previous release enforce guards only with it. */
void ingress_guards_mark(struct arena *a, struct value *ingress);
/* The key of an annotation because of which all requests are refused; empty: none. */
struct bytes ingress_guards_find_closing(const struct value *ingress);

#endif
