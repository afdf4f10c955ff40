/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: encrypted values in the database (docs/internals/store/encryption.md).
 *
 *   encryption(generation, from_start, rewritten, record)   one row; only once encryption has been on
 *
 * The row changes in the transaction that first uses its generation, so each state of the file, and each
 * copy, has the keys of all its values. A witness has no record.
 */
#include "store/encryption/vault.h"
#include "store/database/database_sql.h"

struct err *sql_open_value(struct sql *s, struct bytes context, struct bytes stored,
			   struct buf *room, struct bytes *ret)
{
	return keyring_open(vault_newest(s->vault), context, stored, room, ret);
}

struct err *sql_column_kv(struct sql *s, struct bytes key, sqlite3_stmt *stmt, int i,
			  struct store_kv **ret)
{
	scoped_buf room = { 0 };
	struct bytes value;

	TRY(sql_open_value(s, key, sql_column_bytes(stmt, i), &room, &value));
	*ret = kv_new(key, value);
	return NULL;
}

void sql_bind_value(sqlite3_stmt *stmt, int i, const struct keyring *ring, struct bytes key,
		    struct bytes value)
{
	struct buf room = { 0 };

	keyring_store(ring, key, value, &room);
	if (room.data == NULL)
		sql_bind_bytes(stmt, i, value);
	else
		sqlite3_bind_blob64(stmt, i, room.data, room.len, free);
}

struct err *database_keys_read(struct sql *s, bool without_keys, struct key_state *ret)
{
	struct err *e = NULL;
	sqlite3_stmt *stmt;
	bool row;

	*ret = (struct key_state){ 0 };
	TRY(sql_get(s, SQL_RECORD_TABLE, &stmt));
	TRY(sql_step(s, stmt, &row));
	sqlite3_reset(stmt);
	if (!row)
		return NULL;
	TRY(sql_get(s, SQL_RECORD, &stmt));
	TRY(sql_step(s, stmt, &row));
	if (!row)
		return err_new(ERR_CORRUPT, "the database lacks its encryption keys");
	ret->generation = (uint32_t)sqlite3_column_int64(stmt, 0);
	ret->from_start = sqlite3_column_int(stmt, 1) != 0;
	if (!without_keys)
		e = vault_open(s->vault, sql_column_bytes(stmt, 3), &ret->ring);
	sqlite3_reset(stmt);
	return e;
}

static struct err *write_record(struct sql *s, const struct key_state *keys, struct bytes record)
{
	scoped_free char *prepare = mem_printf(
		"CREATE TABLE IF NOT EXISTS encryption(generation, from_start, rewritten, record);"
		"DELETE FROM encryption; UPDATE meta SET format = %d WHERE id = 1",
		DATABASE_FORMAT_ENCRYPTED);
	sqlite3_stmt *stmt;

	TRY(sql_exec(s, prepare));
	TRY(sql_get(s, SQL_RECORD_ADD, &stmt));
	sqlite3_bind_int64(stmt, 1, keys->generation);
	sqlite3_bind_int(stmt, 2, keys->from_start);
	sqlite3_bind_int(stmt, 3, keys->from_start || keys->ring == NULL);
	sql_bind_bytes(stmt, 4, record);
	return sql_run(s, stmt);
}

struct err *database_keys_write(struct sql *s, const struct key_state *keys)
{
	if (keys->generation == 0)
		return NULL;
	return write_record(s, keys, keys->ring != NULL ? keys->ring->packed : BYTES(NULL, 0));
}

struct err *database_keys_check(const char *path, struct vault *vault)
{
	struct key_state keys;
	struct sql copy;
	struct err *e;

	TRY(sql_open(path, NULL, SQLITE_OPEN_READONLY, &copy));
	copy.vault = vault;
	e = database_keys_read(&copy, false, &keys);
	sql_close(&copy, false);
	return e;
}

static struct err *embed_key(struct sql *s, const char *pki)
{
	scoped_arena a = { 0 };
	struct key_state keys;
	struct bytes record;
	sqlite3_stmt *stmt;
	bool row;

	TRY(database_keys_read(s, true, &keys));
	if (keys.generation == 0)
		return NULL;
	TRY(sql_get(s, SQL_RECORD, &stmt));
	TRY(sql_step(s, stmt, &row));
	TRY(vault_export(pki, sql_column_bytes(stmt, 3), &a, &record));
	sqlite3_reset(stmt);
	TRY(sql_exec(s, "PRAGMA journal_mode = OFF"));
	return write_record(s, &keys, record);
}

struct err *database_keys_embed(const char *path, const char *pki)
{
	struct sql copy;
	struct err *e;

	/* The file is the caller's alone, and may be on a file system without locks. */
	TRY(sql_open(path, "unix-none", SQLITE_OPEN_READWRITE, &copy));
	e = embed_key(&copy, pki);
	sql_close(&copy, false);
	return e;
}
