/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The SQLite database in which k3s keeps its objects through kine, for `tripod cluster import`.
 * Blocks.
 */
#ifndef STORE_DATABASE_DATABASE_KINE_H
#define STORE_DATABASE_DATABASE_KINE_H

#include "store/database/database_rows.h"

/* Calls fn with key and value of the live keys of one state. BAD_REQUEST: it is another database. */
struct err *database_kine_each(const char *path, database_row_fn *fn, void *data) MUST_CHECK;

#endif
