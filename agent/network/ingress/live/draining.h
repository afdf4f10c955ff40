/* SPDX-License-Identifier: Apache-2.0 */
/* Ends one of too many replaced HAProxy processes, at the cost of the namespaces that keep the most of them. */
#ifndef AGENT_NETWORK_INGRESS_LIVE_DRAINING_H
#define AGENT_NETWORK_INGRESS_LIVE_DRAINING_H

#include "edge/services/services.h"

#define DRAINING_MAX 64 /* The bits of a set of processes. */

/* Zeroed but for the pids and their count: no connections. */
struct draining {
	struct arena arena;
	int pids[DRAINING_MAX];
	size_t count;
	size_t sockets[DRAINING_MAX];
	struct map peers;
	struct buf aborts[DRAINING_MAX]; /* Requests of sock_diag(7). */
};

/* ---- draining.c: pure ---- */

void draining_deinit(struct draining *d);
/* Notes a connection that the process with this index has opened. A zeroed address: to an unknown pod. */
void draining_add_peer(struct draining *d, size_t process, const struct ip *address);
/* Returns the index of the process to end. services may be NULL. */
size_t draining_choose(const struct draining *d, const struct services *services);

/* ---- draining_io.c: these block ---- */

/* Finds the connections of the processes. */
void draining_inspect(struct draining *d);
/* Returns whether the process has exited. */
bool draining_end(const struct draining *d, size_t process);

#endif
