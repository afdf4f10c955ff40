/* SPDX-License-Identifier: Apache-2.0 */
/* What the process of a connection may ask of the agent, and which connection gives way to a new one. Pure. */
#ifndef AGENT_SERVER_PORT_STEP_H
#define AGENT_SERVER_PORT_STEP_H

#include "base/sm.h"
#include "edge/link/messages.h"

#define PORT_CONNECTIONS_MAX 1024 /* Each is a process. */
#define PORT_STRANGERS_MAX   256  /* Of them, those that are not admitted. */

/*
 *   new -> signed -> anonymous -> reviewing -> refused
 *            |                        |
 *            +------ proof ------> admitted -> draining
 */
enum port_state {
	PORT_NEW,
	PORT_SIGNED, /* The agent has made its one signature. */
	PORT_ANONYMOUS,
	PORT_REVIEWING, /* The masters are asked about its token. */
	PORT_REFUSED,
	PORT_ADMITTED, /* It has a connection to the agent's server. */
	PORT_DRAINING, /* That has ended, and the process sends the rest of the output. */
};
extern const struct sm_conf port_states;
/* The set of types of messages that are valid in a state. */
uint64_t port_accepts(enum port_state state);

struct port_place {
	uint64_t source; /* conn_source_of */
	enum port_state state;
};
/*
 * Given all connections, the oldest first, returns the index of the one that must end before another
 * begins, or `count` if there is room. It is the oldest of the source that has the most, so a flood from
 * other addresses does not lock a master out. Strangers displace only strangers, unless all places are taken.
 */
size_t port_choose_victim(const struct port_place *places, size_t count);

#endif
