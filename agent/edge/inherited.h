/* SPDX-License-Identifier: Apache-2.0 */
/* An agent that restarts itself after a crash is still the parent of its confined processes. */
#ifndef AGENT_EDGE_INHERITED_H
#define AGENT_EDGE_INHERITED_H

/* Kills them and waits for them, so that their sockets can be bound again. Call it before any is started. */
void edge_inherited_end(void);

#endif
