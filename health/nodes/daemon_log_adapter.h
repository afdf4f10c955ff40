/* SPDX-License-Identifier: Apache-2.0 */
/* Finds errors in the log of a daemon of any release, between the lines of systemd. Pure. */
#ifndef HEALTH_NODES_DAEMON_LOG_ADAPTER_H
#define HEALTH_NODES_DAEMON_LOG_ADAPTER_H

#include "base/mem.h"

struct logged_error {
	const char *message; /* "": there is none. */
	const char *cause;   /* Its name, or "". */
};
/* The error with which the daemon has ended, unless it has run since. */
struct logged_error daemon_log_find_end(struct arena *a, const char *log);
/* The error that keeps a running agent from a master, or from creating its Node. */
struct logged_error daemon_log_find_obstacle(struct arena *a, const char *log);

#endif
