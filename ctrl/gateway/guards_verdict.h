/* SPDX-License-Identifier: Apache-2.0 */
/* What guards.c can say about Traefik's Middlewares without a cluster. Pure. */
#ifndef CTRL_GATEWAY_GUARDS_VERDICT_H
#define CTRL_GATEWAY_GUARDS_VERDICT_H

#include "api/machinery/value.h"

/* Whether the text ends in "@kubernetescrd", and so names an object. */
bool guards_is_reference(const char *text);

/* Texts in the arena; NULL = none. */
struct guards_verdict {
	const char *fault, *warning;
};
/* What the spec of a Middleware shows by itself, without the objects that it names. */
struct guards_verdict guards_judge_spec(struct arena *a, const struct value *spec);

#endif
