/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The time until data may be erased. Leaders count it with their monotonic clocks and store the sum,
 * so that a wrong date erases nothing. A change of the leader or a failed write loses up to an hour
 * of the count. Pure.
 */
#ifndef CTRL_VOLUME_BACKUP_RETENTION_H
#define CTRL_VOLUME_BACKUP_RETENTION_H

#include "ctrl/core/controller.h"

enum retention {
	RETENTION_RUNS,    /* The key runs again in time. */
	RETENTION_COUNTED, /* The caller stores the new *elapsed_ms. */
	RETENTION_OVER,
};
/* *elapsed_ms is the stored sum. The rest of the count is in the state of the key. */
enum retention retention_count(struct reconcile *rc, int64_t limit_ms, int64_t *elapsed_ms);
/* Drops that rest, as reconcile_forget does. */
void retention_stop(struct reconcile *rc);

#endif
