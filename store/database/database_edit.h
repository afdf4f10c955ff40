/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys of a store's database, for a process that runs no store: `tripod cluster import` and
 * `export`.
 * No call keeps more than one value in memory. All block, and must not be made on a loop's thread.
 * `pki` is the directory with the keys of an encrypted database.
 */
#ifndef STORE_DATABASE_DATABASE_EDIT_H
#define STORE_DATABASE_DATABASE_EDIT_H

#include "store/database/database_rows.h"

struct database_edit;

/* Only for reading. If a member uses the database, each call sees what that has committed by then. */
struct err *database_edit_inspect(const char *path, const char *pki,
				  struct database_edit **ret) MUST_CHECK;
/*
 * Locks the data directory of a stopped member and begins a transaction. CONFLICT: the member runs,
 * or is not the only one. PRECONDITION: its log has entries that it has not applied.
 */
struct err *database_edit_begin(const char *dir, const char *cluster, const char *pki,
				struct database_edit **ret) MUST_CHECK;
/* Begins a transaction in a database that no member has yet. */
struct err *database_edit_begin_file(const char *path, const char *pki,
				     struct database_edit **ret) MUST_CHECK;
/* Discards what was not committed. Accepts NULL. */
void database_edit_free(struct database_edit *db);

int64_t database_edit_revision(const struct database_edit *db);
size_t database_edit_members(const struct database_edit *db);
/* The value is in the arena; its data is NULL if the key does not exist. */
struct err *database_edit_get(struct database_edit *db, const char *key, struct arena *a,
			      struct bytes *ret) MUST_CHECK;
/* Calls fn for the live rows, in the order of their revisions, until it fails. No lease_ttl_s. */
struct err *database_edit_each(struct database_edit *db, database_row_fn *fn,
			       void *data) MUST_CHECK;

/* Continues far above this revision, as a restored store does. */
void database_edit_jump(struct database_edit *db, int64_t revision);
/* Creates the key with the next revision, in place of an existing one. */
struct err *database_edit_put(struct database_edit *db, const char *key,
			      struct bytes value) MUST_CHECK;
/* Makes all puts durable, or none. Earlier revisions count as compacted: clients list again. */
struct err *database_edit_commit(struct database_edit *db) MUST_CHECK;

#endif
