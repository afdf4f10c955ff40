/* SPDX-License-Identifier: Apache-2.0 */
/* The process `tripod agent`. */
#ifndef AGENT_MAIN_H
#define AGENT_MAIN_H

#include "daemon/daemon.h"

/* Returns after SIGTERM or SIGINT. Containers keep running. */
struct err *agent_main(const struct daemon_options *options) MUST_CHECK;

#endif
