/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes over the keys that all masters share from the store, where `tripod certs` writes them
 * (cluster_keys.h). A master that was down does so when it has caught up.
 */
#ifndef MASTER_KEYS_KEY_SYNC_H
#define MASTER_KEYS_KEY_SYNC_H

#include "master/keys/cluster_keys.h"
#include "store/store.h"

struct key_sync;
/* `loop` does not run yet, or this is its thread. on_change(data) is called there when the stored keys may
 * have changed. `pki` is borrowed. */
struct key_sync *key_sync_start(struct store *store, struct loop *loop, const char *pki,
				void (*on_change)(void *data), void *data);
/* On the loop's thread, after it has run. */
void key_sync_stop(struct key_sync *s);
/*
 * Writes stored keys that are newer than the files to the pki directory. Returns their generation, or
 * that of the files if these are newer, as after a restore of an old backup. Blocks; not on a loop.
 */
struct err *key_sync_install(struct key_sync *s, int64_t *ret_generation) MUST_CHECK;

#endif
