/* SPDX-License-Identifier: Apache-2.0 */
/* `tripod master` with the configuration of a witness (docs/install/sites.md). */
#ifndef MASTER_WITNESS_WITNESS_DAEMON_H
#define MASTER_WITNESS_WITNESS_DAEMON_H

#include "daemon/config/config.h"
#include "daemon/daemon.h"

/* Runs until SIGTERM or SIGINT. After an error the process must exit. */
struct err *witness_daemon_run(const struct daemon_options *options,
			       const struct config *config) MUST_CHECK;

#endif
