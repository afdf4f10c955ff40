/* SPDX-License-Identifier: Apache-2.0 */
/* An agent that crashes at each start may never report its status, so it reports the crashes first. */
#ifndef DAEMON_CRASH_AGENT_REPORT_H
#define DAEMON_CRASH_AGENT_REPORT_H

#include "daemon/config/config.h"
#include "net/conn/conn.h"

/* Does nothing without repeated crashes, and otherwise blocks for up to a second. Before other threads start. */
void agent_report_crashes(const struct config_agent *c, const struct address *masters,
			  size_t count);

#endif
