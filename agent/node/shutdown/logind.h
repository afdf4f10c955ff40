/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shutdowns of the machine, as systemd-logind announces them (systemd.io/INHIBITOR_LOCKS): a delay lock keeps the
 * machine up until it is released, at most for logind's InhibitDelayMaxSec. As kubelet does, the agent raises that time
 * in a file of its own if it is too short.
 */
#ifndef AGENT_NODE_SHUTDOWN_LOGIND_H
#define AGENT_NODE_SHUTDOWN_LOGIND_H

#include "net/loop/loop.h"

#define LOGIND_DELAY_DIR "/etc/systemd/logind.conf.d"
/* The last file by name applies, and Debian has unattended-upgrades-logind-maxdelay.conf. */
#define LOGIND_DELAY_FILE LOGIND_DELAY_DIR "/zz-tripod.conf"

struct logind;
struct logind_config {
	struct loop *loop;
	uint64_t need_ms; /* InhibitDelayMaxSec has to be at least this. */
	/* true: the machine is about to stop; false: that was cancelled. Not called inside a call of this
	 * module. */
	void (*on_shutdown)(void *data, bool begins);
	void *data;
};
/* Connects to the system bus (DBUS_SYSTEM_BUS_ADDRESS, or /run/dbus/system_bus_socket) on a thread of its own, and
 * again after every failure. */
struct logind *logind_open(const struct logind_config *config);
void logind_release(struct logind *l); /* The machine may stop. */
void logind_close(struct logind *l, void (*closed)(void *data), void *data);

#endif
