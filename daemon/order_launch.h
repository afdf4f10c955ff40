/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the worker that carries out orders (workers/order/worker.h): as root, outside of the daemon's
 * sandbox, and so that it outlives the daemon.
 */
#ifndef DAEMON_ORDER_LAUNCH_H
#define DAEMON_ORDER_LAUNCH_H

#include "base/mem.h"

#define ORDER_WORKER_COMMAND "__orders"
#define RELEASES_DIR         "/opt/tripod"
#define RELEASES_CURRENT     RELEASES_DIR "/current"

/* Before any thread starts. `daemon` is "master" or "agent"; both texts are borrowed. */
void order_launch_init(const char *daemon, const char *config);
/* For the broker, before it drops the capabilities that the worker needs. */
void order_launch_reserve(void);
/* A second worker ends at once. Blocks, and logs errors. One thread at a time. */
void order_launch(void);
/* The same, but at most every few seconds for one order. Also calls order_restart_check. */
void order_launch_for(uint64_t id);

/* The release whose program the process runs, such as "0.2.0-1a2b3c4d"; "" = none. */
const char *release_of_process(struct arena *a, pid_t pid);

#endif
