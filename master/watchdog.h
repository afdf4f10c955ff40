/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The watchdog of a master: a thread that detects hanging threads (base/progress.h).
 *
 * A master whose store or API hangs keeps its connections, the lock of its data directory and
 * possibly the virtual IP, so that clients wait although other masters could serve them. The
 * watchdog releases the virtual IP, transfers leadership and ends the process.
 */
#ifndef MASTER_WATCHDOG_H
#define MASTER_WATCHDOG_H

#include "api/server/fitness/fitness_table.h"
#include "master/vip.h"
#include "store/store.h"

struct watchdog_config {
	uint64_t limit_ms;   /* Time after which the process is ended. */
	struct store *store; /* Open until watchdog_stop. */
	struct loop *store_loop;
	struct fitness_table
		*fitness; /* Gets the vitals, until watchdog_closing. NULL: a witness. */
	struct vip *vip;  /* NULL: none. */
};
/* One for each process, after crash_handler_open. Its thread blocks all signals. */
void watchdog_start(const struct watchdog_config *config);
/* The process is shutting down: the store is no longer accessed. */
void watchdog_closing(void);
void watchdog_stop(void);

#endif
