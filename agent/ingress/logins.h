/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies names and passwords for Ingresses with basic authentication. HAProxy sends them over a local
 * socket, since it would verify them on the thread that serves all connections. One loop's thread.
 */
#ifndef AGENT_INGRESS_LOGINS_H
#define AGENT_INGRESS_LOGINS_H

#include "agent/ingress/rows.h"
#include "agent/network/setup.h"
#include "api/client/client.h"
#include "net/loop.h"

struct ingress_logins;
/* name: of the abstract Unix socket, copied. It is open while an Ingress needs it. */
struct ingress_logins *ingress_logins_new(struct loop *loop, struct client *client,
					  struct setup *setup, const char *name);
/* Sets the served Ingresses. Watches the Secrets with their users and no others. */
void ingress_logins_update(struct ingress_logins *l, const struct ingress_row *const *rows,
			   size_t count);
/* Opens the socket if it is needed and could not be opened so far. */
void ingress_logins_restore(struct ingress_logins *l);
/* Calls closed(data) last, never inside this function. */
void ingress_logins_close(struct ingress_logins *l, void (*closed)(void *data), void *data);

#endif
