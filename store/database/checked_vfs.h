/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A layer between SQLite and its VFS that gives each page a checksum (docs/internals/store/damage.md). A
 * read of a damaged page fails with SQLITE_IOERR_DATA. One struct serves one connection.
 */
#ifndef STORE_DATABASE_CHECKED_VFS_H
#define STORE_DATABASE_CHECKED_VFS_H

#include <sqlite3.h>

#include "base/mem.h"

#define PAGE_BYTES          4096
#define PAGE_CHECKSUM_BYTES 4 /* At the end of a page; SQLite's "reserved space". */
/* Where the page of a frame is in SQLite's write-ahead log. */
#define FRAME_HEADER_BYTES 24
#define FRAME_BYTES        (FRAME_HEADER_BYTES + PAGE_BYTES)
#define FIRST_FRAME_PAGE   (32 + FRAME_HEADER_BYTES)

struct checked_vfs {
	sqlite3_vfs super; /* Registered under its zName. */
	sqlite3_vfs *base;
	/* Set when the database is opened, from its header. An empty file gets checksums. */
	bool has_checksums;
	bool is_only_writer; /* Set by the caller: a page must stay as this process has read it. */
	bool keeps_log_blocks; /* The log is emptied without being cut. */
	char name[32];
	bool accepts_damage; /* Pages are not verified. For a reader that checks the state's hash. */
};

struct checked_vfs *checked_vfs_new(sqlite3_vfs *base);
void checked_vfs_free(struct checked_vfs *v); /* After its connection is closed. NULL is fine. */

/*
 * For the database file of the only connection, which has nothing in its write-ahead log and is closed
 * next. They return a code of SQLite. After a crash the file has all checksums or none.
 */
int checked_file_add_checksums(sqlite3_file *file);
int checked_file_ignore_checksums(sqlite3_file *file);

#endif
