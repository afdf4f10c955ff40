/* SPDX-License-Identifier: Apache-2.0 */
/* The scheduled backups of a master. Without their Secret they cost a watch and no thread. */
#ifndef MASTER_BACKUP_SCHEDULE_H
#define MASTER_BACKUP_SCHEDULE_H

#include "daemon/config/config.h"
#include "store/store.h"

struct backup_schedule;
/*
 * `loop` does not run yet. Everything is borrowed; the configuration and `agents`, the
 * identity towards nodes, until backup_schedule_end.
 */
struct backup_schedule *backup_schedule_start(struct store *store, struct vault *vault,
					      struct loop *loop, const struct config *config,
					      const char *config_path, struct tls *agents);
/* Cancels what runs and waits for it. Not on the loop, which must run; before the store is closed. */
void backup_schedule_stop(struct backup_schedule *s);
/* After the store was closed: saves the last changes, within seconds, and frees. */
void backup_schedule_end(struct backup_schedule *s);

#endif
