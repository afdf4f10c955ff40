/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon of a master: store, API and etcd servers, controllers, scheduler and virtual IP. */
#ifndef MASTER_MASTER_H
#define MASTER_MASTER_H

#include "daemon/daemon.h"

/* Returns after SIGTERM or SIGINT. After an error threads may still run, and the process must exit. */
struct err *master_run(const struct daemon_options *options) MUST_CHECK;

#endif
