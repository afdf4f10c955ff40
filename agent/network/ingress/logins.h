/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's half of basic authentication for Ingresses: it binds the socket on which HAProxy asks, and
 * supplies the process that answers there (edge/logins) with users. One loop's thread.
 */
#ifndef AGENT_NETWORK_INGRESS_LOGINS_H
#define AGENT_NETWORK_INGRESS_LOGINS_H

#include "agent/network/ingress/gateway_rows.h"
#include "agent/network/ingress/ingress.h"
#include "agent/network/ingress/problems.h"

struct ingress_logins;
/* name: of the abstract Unix socket, copied. It is open while an Ingress needs it.
 * on_change: the problems may have changed. Not called inside other functions. */
struct ingress_logins *ingress_logins_new(const struct ingress_config *config, const char *name,
					  void (*on_change)(void *data), void *data);
/* Sets the served Ingresses. Watches the Secrets with their users and no others. Also
 * copies the users of Middlewares from the table. Returns when to call it again, so that
 * it drops those that are no longer used; UINT64_MAX = never. */
uint64_t ingress_logins_update(struct ingress_logins *l, const struct ingress_row *const *rows,
			       size_t count, const struct gateway_rows *table, uint64_t now_ms);
/* Adds why users of a served Ingress cannot log in. */
void ingress_logins_problems(struct ingress_logins *l, const struct ingress_row *row,
			     struct ingress_problems *problems);
/* Opens the socket if it is needed and could not be opened so far. */
void ingress_logins_restore(struct ingress_logins *l);
/* Calls closed(data) last, never inside this function. */
void ingress_logins_close(struct ingress_logins *l, void (*closed)(void *data), void *data);

#endif
