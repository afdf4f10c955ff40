/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reconstructs the state of a damaged database from its readable rows and those of a backup.
 *
 * The newest row of each key is collected in a temporary table `history`. That hides the damaged
 * table from database_load, which compares the result with the stored hash. So a wrong choice of
 * rows leads to a refusal, and not to another state.
 */
#include "store/database/database_merge.h"

#include "store/database/database_sql.h"

/* Ids can be billions apart, so steps over unreadable ones grow by 1 for so many of them. */
#define IDS_PER_STEP 4096

static const char prepare_sql[] =
	"PRAGMA writable_schema = ON;" /* Otherwise SQLite refuses a file that is cut short. */
	"PRAGMA cell_size_check = ON; PRAGMA temp_store = MEMORY;"
	"CREATE TEMP TABLE history(id INTEGER PRIMARY KEY, revision, key UNIQUE, create_revision, "
	"version, lease, value)";
static const char scan_sql[] = "SELECT id, revision, key, create_revision, version, lease, value "
			       "FROM main.history WHERE id >= ?1 ORDER BY id";
/* With ?7, the row must be a later version of a known key. */
static const char offer_sql[] =
	"REPLACE INTO temp.history SELECT NULL, ?1, ?2, ?3, ?4, ?5, ?6 WHERE ifnull((SELECT "
	"revision < ?1 AND (NOT ?7 OR version < ?4) FROM temp.history WHERE key = ?2), NOT ?7)";

struct merge {
	struct sql sql;
	sqlite3_stmt *scan, *offer;
	struct database_meta meta;
	struct key_state keys;
	int64_t complete_revision; /* Up to here the backup lacks nothing, */
	int64_t saved_revision;    /* and up to here only renewals. */
};

static struct err *offer_saved_row(void *data, const struct database_row *row)
{
	struct merge *m = data;

	m->saved_revision = max(m->saved_revision, row->revision);
	if (row->revision > m->meta.revision)
		return NULL;
	sqlite3_bind_int64(m->offer, 1, row->revision);
	sql_bind_bytes(m->offer, 2, row->key);
	sqlite3_bind_int64(m->offer, 3, row->create_revision);
	sqlite3_bind_int64(m->offer, 4, row->version);
	sqlite3_bind_int64(m->offer, 5, row->lease);
	sql_bind_value(m->offer, 6, m->keys.ring, row->key, row->value);
	sqlite3_bind_int(m->offer, 7, false);
	return sql_run(&m->sql, m->offer);
}

/* A damaged page may have wrong keys, so it only supplies what the backup cannot have. */
static struct err *offer_scanned_row(struct merge *m)
{
	int64_t revision = sqlite3_column_int64(m->scan, 1);

	if (revision <= m->complete_revision || revision > m->meta.revision)
		return NULL;
	for (int i = 1; i < sqlite3_column_count(m->scan); i++)
		sqlite3_bind_value(m->offer, i, sqlite3_column_value(m->scan, i));
	sqlite3_bind_int(m->offer, 7, m->sql.vfs->accepts_damage && revision <= m->saved_revision);
	return sql_run(&m->sql, m->offer);
}

static struct err *offer_readable_rows(struct merge *m, bool of_damaged_pages)
{
	const uint64_t end = min(m->meta.next_id, (uint64_t)INT64_MAX);
	uint64_t last = 0;

	m->sql.vfs->accepts_damage = of_damaged_pages;
	for (uint64_t from = 1; from < end; from += 1 + (from - last) / IDS_PER_STEP) {
		sqlite3_bind_int64(m->scan, 1, (int64_t)from);
		while (sqlite3_step(m->scan) == SQLITE_ROW) {
			uint64_t id = (uint64_t)sqlite3_column_int64(m->scan, 0);

			if (id < from || id == last || id >= end)
				break;
			TRY(offer_scanned_row(m));
			from = last = id;
		}
		sqlite3_reset(m->scan);
	}
	return NULL;
}

static struct err *collect_rows(struct merge *m, const struct saved_rows *saved)
{
	uint64_t swept_id;
	int64_t swept_revision;
	int rc;

	m->sql.vfs->accepts_damage = true;
	TRY(sql_exec(&m->sql, prepare_sql));
	TRY(database_meta_read(&m->sql, &m->meta, &swept_id, &swept_revision));
	TRY(database_keys_read(&m->sql, false, &m->keys));
	rc = sqlite3_prepare_v2(m->sql.db, scan_sql, -1, &m->scan, NULL)
		     ?: sqlite3_prepare_v2(m->sql.db, offer_sql, -1, &m->offer, NULL);
	if (rc != SQLITE_OK)
		return sql_err(m->sql.db, rc, "read the database");
	/* A later full backup lacks the rows that were replaced in between. */
	if (saved->full_revision <= m->meta.revision)
		m->complete_revision = saved->full_revision;
	TRY(saved->read(saved->data, offer_saved_row, m));
	TRY(offer_readable_rows(m, false));
	return offer_readable_rows(m, true);
}

static struct err *write_if_verified(struct sql *s, const char *path)
{
	struct database_meta meta = { 0 };
	struct machine machine;
	uint64_t swept_id;
	int64_t swept_revision;
	struct err *e;

	machine_init(&machine, 0, 0);
	machine.vault = s->vault;
	e = database_load(s, &machine, &meta, &swept_id, &swept_revision);
	if (e == NULL && (!s->has_verified_hash || meta.conf == NULL))
		e = err_new(ERR_CORRUPT, "the database has no hash to verify its rows");
	meta.hash = machine_content_hash(&machine);
	if (e == NULL)
		e = database_rebuild(path, NULL, &machine, meta);
	blob_unref(meta.conf);
	machine_deinit(&machine);
	return e;
}

struct err *database_merge(const char *damaged, struct vault *vault, const struct saved_rows *saved,
			   const char *path)
{
	struct merge m = { 0 };
	struct err *e;

	TRY(sql_open(damaged, NULL, SQLITE_OPEN_READONLY, &m.sql));
	m.sql.vault = vault;
	e = collect_rows(&m, saved) ?: write_if_verified(&m.sql, path);
	sqlite3_finalize(m.scan);
	sqlite3_finalize(m.offer);
	sql_close(&m.sql, true);
	blob_unref(m.meta.conf);
	return e;
}
