/* SPDX-License-Identifier: Apache-2.0 */
/* Runs batches of iproute2 commands sequentially, in the network namespace of the process. */
#ifndef AGENT_NETWORK_POD_IPROUTE_H
#define AGENT_NETWORK_POD_IPROUTE_H

#include "agent/network/pod/routes.h"
#include "net/loop/loop_process.h"

struct iproute;
/* Calls done(data, failure) when the last waiting batch has ended. failure: the output of the first
 * batch that failed, borrowed; NULL = none. */
struct iproute *iproute_new(struct loop *loop, void (*done)(void *data, const char *failure),
			    void *data);
bool iproute_is_busy(const struct iproute *i);
/* Runs `ip -j route show proto 84` for IPv4 or IPv6 and calls learned(data, list) once, with NULL if
 * the routes could not be read. Must precede the first iproute_run. */
void iproute_list(struct iproute *i, bool v6, void (*learned)(void *data, const struct value *list),
		  void *data);
/* Takes ownership of the commands. Those after a failed one are still executed. */
void iproute_run(struct iproute *i, struct route_commands *commands);
/* Executes the waiting batches first, then calls `closed` and frees i. */
void iproute_close(struct iproute *i, void (*closed)(void *data), void *data);

#endif
