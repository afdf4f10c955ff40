/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A load balancer or DNS name of the API, for a session that reaches none of the masters it knows.
 * It is not one of them, since a proxy in between hides that a master's machine is gone.
 *
 * The functions accept NULL for a session without one. Used on the loop's thread.
 */
#ifndef AGENT_NODE_SESSION_FALLBACK_H
#define AGENT_NODE_SESSION_FALLBACK_H

#include "net/conn/conn.h"

struct fallback;
/* server: "host:port"; NULL gives NULL. */
struct fallback *fallback_new(struct loop *loop, const char *server);
/* Frees it, and calls closed(data): at once, or when a lookup has ended. */
void fallback_close(struct fallback *f, void (*closed)(void *data), void *data);

/* All masters have failed once more: looks up the address for one attempt. */
void fallback_prepare(struct fallback *f);
/* A master has answered: an address that was found is not used. */
void fallback_cancel(struct fallback *f);
/* Begins that attempt if the address is there, and returns the name to verify; else NULL. */
const char *fallback_take(struct fallback *f, struct address *ret);

#endif
