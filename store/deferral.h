/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Raft log makes a write durable, so the database may get its row minutes later, in one
 * transaction with many others (docs/internals/store/store.md).
 */
#ifndef STORE_DEFERRAL_H
#define STORE_DEFERRAL_H

#include "base/mem.h"

struct database_backlog;
struct store;

#define STORE_DEFERRAL_MS (15 * 60 * 1000)

/* Before the store's loop runs. Without this call nothing is deferred. */
void store_deferral_set(struct store *s, uint32_t delay_ms);

/* For database_rows_extend: what the database file may lack. On the store's loop. */
struct database_backlog *store_backlog_copy(struct store *s);
/* The same on another thread, which waits for that loop. */
struct database_backlog *store_backlog_fetch(struct store *s);

#endif
