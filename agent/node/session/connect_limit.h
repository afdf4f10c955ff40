/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits how many sessions of one process connect at the same time.
 *
 * A process with thousands of hollow nodes has one thread for all their TLS handshakes. If it began
 * them together, each would take longer than a master waits. One thread.
 */
#ifndef AGENT_NODE_SESSION_CONNECT_LIMIT_H
#define AGENT_NODE_SESSION_CONNECT_LIMIT_H

#include "base/list.h"
#include "base/mem.h"

struct connect_limit {
	size_t available; /* Further sessions that may connect now. */
	struct list urgent, waiting;
};

/* Part of a session; zero and list_init(&link) at first. */
struct connect_place {
	struct list link; /* In `urgent` or `waiting`. */
	bool taken;
	bool urgent; /* Goes before those that are not: a Lease has to be renewed. */
	void (*admit)(struct connect_place *p); /* The place is taken now. */
};

void connect_limit_init(struct connect_limit *l, size_t max_count);
/* Returns true if the session may connect now. Otherwise p->admit is called later, inside of another
 * session's connect_limit_leave. With a place, or without a limit (NULL), it always may. */
bool connect_limit_enter(struct connect_limit *l, struct connect_place *p);
/* The session is connected, failed or does not wait any more. Can be repeated. */
void connect_limit_leave(struct connect_limit *l, struct connect_place *p);

#endif
