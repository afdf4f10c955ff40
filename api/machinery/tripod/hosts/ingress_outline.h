/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The outline of an Ingress has only what decides which requests it gets. It replaces an Ingress that has
 * crashed the agent, so that these requests are refused and reach no other Ingress or route. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_HOSTS_INGRESS_OUTLINE_H
#define API_MACHINERY_TRIPOD_HOSTS_INGRESS_OUTLINE_H

#include "api/machinery/value.h"

/* The result refers to the Ingress. */
struct value ingress_outline_make(struct arena *a, const struct value *ingress);
/* The same in storage encoding. Appends nothing if the Ingress cannot be decoded. */
void ingress_outline_write(struct bytes stored, struct buf *out);
bool ingress_is_outline(const struct value *ingress);

#endif
