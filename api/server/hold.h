/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hold of a cluster whose objects come from another one, which may still run
 * (docs/internals/master/master.md). A command writes the key while no master runs, so a running
 * master only ever sees a hold end.
 */
#ifndef API_SERVER_HOLD_H
#define API_SERVER_HOLD_H

#include "store/store.h"

#define HOLD_KEY "/tripod/hold"
/* Its values. An empty one is no hold. */
#define HOLD_AFTER_IMPORT  "import"
#define HOLD_AFTER_RESTORE "restore"

enum hold {
	HOLD_NONE,
	HOLD_IMPORT, /* The masters serve no node, and run neither controllers nor scheduler. */
	HOLD_RESTORE, /* They also leave the bucket, the virtual IP and the webhook of alerts alone. */
};
/* Any thread with RCU. */
enum hold hold_read(struct store *store);
const char *hold_name(enum hold hold); /* The value of the key. */
enum hold hold_parse(struct bytes name);

#endif
