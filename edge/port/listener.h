/* SPDX-License-Identifier: Apache-2.0 */
/* The listener of the agent's port. It gives each connection a process of its own, and reads none. */
#ifndef EDGE_PORT_LISTENER_H
#define EDGE_PORT_LISTENER_H

#include "base/err.h"

/* In JAIL_LISTENER, with the channel at EDGE_CHANNEL_FD. Returns when it has been idle for some seconds, or
 * the agent has closed the channel. */
struct err *port_listener_run(void) MUST_CHECK;

#endif
