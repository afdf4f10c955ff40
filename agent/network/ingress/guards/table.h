/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the guards of Ingresses in the table of Gateways (docs/internals/ctrl/guards.md). Pure. */
#ifndef AGENT_NETWORK_INGRESS_GUARDS_TABLE_H
#define AGENT_NETWORK_INGRESS_GUARDS_TABLE_H

#include "agent/network/ingress/gateway_rows.h"

/* Sets the member `guards` of all rows, which is valid until the table changes. */
void ingress_guards_find(struct ingress_rows *rows, const struct gateway_rows *table);
/* Whether an Ingress would be closed without the table. */
bool ingress_guards_are_needed(const struct ingress_rows *rows);
/*
 * The steps of a changed Ingress arrive a little after it, and it would be closed in between. Returns the time
 * until which routes should therefore stay as they are; 0 = no wait. until_ms is the previous result, which
 * further changes do not extend.
 */
uint64_t ingress_guards_wait(struct ingress_rows *rows, const struct ingress_row *const *served,
			     size_t count, uint64_t until_ms, uint64_t now_ms);

#endif
