/* SPDX-License-Identifier: Apache-2.0 */
/* Between the files of the program tripod-fence, see guard.c. */
#ifndef AGENT_NODE_FENCING_GUARD_H
#define AGENT_NODE_FENCING_GUARD_H

#include "agent/node/fencing/guard_step.h"

#define GUARD_TIMEOUT_MAX_S 600

/* ---- guard_kill.c ---- */
bool guard_write(int dir, const char *path, const char *text);
char guard_read_first(int dir, const char *path); /* Its first byte, or 0. */
/* Kills the processes of a cgroup and of those below it, without waiting for them. */
enum guard_processes guard_kill(const char *cgroup);

/* ---- guard_unmount.c ---- */
/* Takes the slot's volumes from MOUNTED to UNMOUNTING. A thread takes them to UNMOUNTED, or back. */
void guard_unmount(const char *dir, struct guard_table *table, int slot);

/* ---- guard_watchdog.c: the others do nothing unless the first has opened a watchdog ---- */
/* Returns NULL and the timeout that the device has accepted, or what is wrong with it. */
const char *guard_watchdog_start(const char *device, int wanted_s, uint32_t *ret_timeout_s);
void guard_watchdog_feed(void);
/* False: it keeps running, with its longest timeout. */
bool guard_watchdog_stop(void);

#endif
