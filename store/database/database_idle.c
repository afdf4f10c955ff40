/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the table `rest`, which exists from Begin to End (docs/internals/store/idle.md).
 *
 * Meanwhile a meta row of format 1 has DATABASE_FORMAT_IDLE: a version that ignored the table
 * would use the revisions of forgotten steps again.
 */
#include "store/database/database_sql.h"

static const char end_sql[] =
	"DROP TABLE IF EXISTS rest; UPDATE meta SET format = 1 WHERE id = 1 AND format = 2";
static const char begin_sql[] = "CREATE TABLE rest(begin_entry BLOB NOT NULL); "
				"UPDATE meta SET format = 2 WHERE id = 1 AND format = 1";

struct err *database_idle_write(struct sql *s, const struct blob *saved)
{
	sqlite3_stmt *stmt;

	TRY(sql_exec(s, end_sql));
	if (saved == NULL)
		return NULL;
	TRY(sql_exec(s, begin_sql));
	TRY(sql_get(s, SQL_IDLE_ADD, &stmt));
	sql_bind_bytes(stmt, 1, blob_bytes(saved));
	return sql_run(s, stmt);
}

struct err *database_idle_forget(const char *path, const char *vfs)
{
	struct sql copy = { 0 };
	struct err *e;

	TRY(sql_open(path, vfs, SQLITE_OPEN_READWRITE, &copy));
	e = database_idle_write(&copy, NULL);
	sql_close(&copy, false);
	return e;
}
