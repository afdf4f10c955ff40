/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts Traefik's Middlewares and the filter ExternalAuth to the steps that the proxy executes, for an
 * Ingress or for a rule of a route (docs/internals/ctrl/guards.md). Pure.
 *
 * A step is NAME,FIRST,SECOND with percent-encoded arguments. Blanks separate steps.
 *
 *   step                 arguments                   effect
 *   with                 name, value                 a parameter of the next step
 *   allow                ranges, status              refuses other addresses
 *   rate                 name of the bucket          counts the request, or answers 429
 *   password             Secret of the table, realm  asks edge/logins
 *   server               host, port                  finds the address for the next question, in the name of the
 *                                                    parameter `namespace`
 *   forward_auth         origin, target              asks as Traefik does
 *   external_auth        prefix                      asks as Gateway API specifies
 *   set, response_set    header, value               an empty value removes the header
 *   secure_response_set  header, value               only with TLS, or if a secure_if has matched
 *   secure_if            header, value               compares a header of the request
 *   hosts                hosts, headers              refuses other hosts
 *   cors                                             adds headers, and answers a preflight
 *   redirect             scheme, port                unless the request has both
 *   redirect_like        expression, replacement     if that changes the URL
 *   prefix, strip        prefix                      strip removes the first that matches
 *   admit                                            the last step; limits the body to body_bytes
 */
#ifndef CTRL_GATEWAY_GUARDS_H
#define CTRL_GATEWAY_GUARDS_H

#include "ctrl/gateway/gateway.h"

/* Annotation of a Middleware: the other namespaces that may use it. */
#define MIDDLEWARE_NAMESPACES "tripod.io/middleware-namespaces"

/* The caller sets the first four members. */
struct guards {
	struct gateway_run *r; /* NULL in guards_judge_spec: no budget, events or rows. */
	struct arena *a;
	const struct cache_row *owner; /* The Ingress or route. */
	enum controller_kind kind;
	const struct cache_row *middleware; /* The one that is being read; NULL = none. */
	struct buf steps;
	size_t middleware_count, rate_count, server_count;
	bool has_allow_list;
	int64_t body_bytes;  /* The lowest limit for the body of a request; 0 = none. */
	const char *warning; /* The last one. */
	struct fault fault;  /* With one, all requests must be refused. */
};

/* ---- guards.c ---- */

void guards_add_middleware(struct guards *g, const char *ns, const char *name);
/* A reference as in Traefik's annotation: "NAMESPACE-NAME@kubernetescrd". */
void guards_add_reference(struct guards *g, const char *reference);
/* Must be called last. Returns the steps, in the arena; NULL: there is a fault. */
const char *guards_finish(struct guards *g);

void guards_add_step(struct guards *g, const char *name, const char *first, const char *second);
/* A parameter of the next step that takes any. Adds nothing for "". */
void guards_add_parameter(struct guards *g, const char *name, const char *value);
void guards_add_number(struct guards *g, const char *name, int64_t value);
/* The parameter `name`, if the value is true. */
void guards_add_flag(struct guards *g, const char *name, const struct value *flag);
/* As gateway_spend, but with a fault. False after any fault. */
bool guards_spend(struct guards *g, size_t cost);
void guards_refuse(struct guards *g, const char *format, ...) PRINTF_LIKE(2, 3);
/* Reports by an event what has no effect, and admits no client that should be refused. */
void guards_warn(struct guards *g, const char *format, ...) PRINTF_LIKE(2, 3);

/* ---- guards_fields.c ---- */

enum guard_type {
	GUARD_FLAG,
	GUARD_NUMBER, /* Not negative. */
	GUARD_TEXT,   /* Fit for the value of a header. */
	GUARD_TEXTS,
	GUARD_HEADER, /* The name of one, or "". */
	GUARD_HEADERS,
	GUARD_HEADER_MAP,
	GUARD_OBJECT,
	GUARD_OTHER,   /* The caller checks it. */
	GUARD_IGNORED, /* It has no effect. */
};
struct guard_field {
	const char *name; /* NULL ends a list. */
	enum guard_type type;
};
/* Refuses wrong types, and unknown fields that are not empty. Returns whether there is no fault. Accepts NULL. */
bool guards_check_fields(struct guards *g, const struct value *object,
			 const struct guard_field *fields);
/* The value of a field of the type GUARD_TEXT, in one line. */
const char *guards_read_text(struct guards *g, const struct value *v);
/* The items, separated by commas. */
const char *guards_join(struct guards *g, const struct value *list);
void guards_check_pattern(struct guards *g, struct bytes pattern);
/* An expression for whole texts that contain a match of this one, which has been checked. */
const char *guards_widen_pattern(struct guards *g, const struct value *v);

/* ---- guards_auth.c, guards_clients.c, guards_headers.c: a member of a Middleware's spec ---- */

/* These need only the spec, and must use neither `r` nor a row. */
void guards_read_basic_auth(struct guards *g, const struct value *v);
void guards_read_forward_auth(struct guards *g, const struct value *v);
void guards_read_allow_list(struct guards *g, const struct value *v);
void guards_read_rate_limit(struct guards *g, const struct value *v);
void guards_read_headers(struct guards *g, const struct value *v);
void guards_read_redirect_regex(struct guards *g, const struct value *v);
void guards_read_redirect_scheme(struct guards *g, const struct value *v);
void guards_read_strip_prefix(struct guards *g, const struct value *v);
/* After a read without a fault, these add the steps that depend on objects of the cluster. */
void guards_resolve_basic_auth(struct guards *g, const struct value *v);
void guards_resolve_forward_auth(struct guards *g, const struct value *v);
void guards_resolve_rate_limit(struct guards *g, const struct value *v);
/* The member "externalAuth" of a filter. backend: its Service, as in the table. */
void guards_read_external_auth(struct guards *g, const struct value *v,
			       const struct value *backend);

#endif
