/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a process of edge/, and replaces it when it ends, hangs or breaks the protocol. The parts of the
 * agent that use it keep their sockets and tables, and give them to each new process. One loop's thread.
 */
#ifndef AGENT_EDGE_PROCESS_H
#define AGENT_EDGE_PROCESS_H

#include "agent/network/setup.h"
#include "edge/link/link.h"

/* Embedded in each part of the agent that sends sockets or tables to the process. */
struct edge_part {
	struct list link;
	/* There is a new process, which knows nothing yet; or all messages are saved for a standby. */
	void (*on_start)(struct edge_part *part);
	uint64_t accepts; /* The set of types for on_message. Their content may be hostile. */
	void (*on_message)(struct edge_part *part, const struct edge_message *m);
};

struct edge_process;
struct edge_process_config {
	struct loop *loop;
	struct setup *
		setup; /* Gets a report if the process cannot start or keeps exiting. May be NULL. */
	const char *role;  /* EDGE_SERVICES and so on. Static, like the next. */
	const char *title; /* For the setup and the log. */
	/* If set, it gets all messages, once a process has answered. Borrowed until edge_process_close. */
	struct standby *standby;
	/* If set, the process may exit when it has nothing to do, and is never replaced unasked. This is
	 * called after each end; the owner calls edge_process_start when there is work. */
	void (*on_idle)(void *data);
	void *data;
};
struct edge_process *edge_process_new(const struct edge_process_config *config);
/* Before edge_process_start. The part is borrowed until edge_process_close. */
void edge_process_add(struct edge_process *p, struct edge_part *part);
/* Starts it soon, unless it runs or is about to. */
void edge_process_start(struct edge_process *p);
/* False: messages are dropped, and on_start will follow. */
bool edge_process_runs(const struct edge_process *p);
void edge_process_send(struct edge_process *p, const struct edge_message *m);
/* No part is called any more. Calls closed(data) when the process has ended, never inside this function. */
void edge_process_close(struct edge_process *p, void (*closed)(void *data), void *data);

#endif
