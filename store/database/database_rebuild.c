/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes a new database from a machine, without reading the old one.
 *
 * The stored hash is the one that the machine has kept up to date with each write. So a value that
 * has changed in memory since is found when the file is loaded.
 */
#include "base/progress.h"
#include "store/database/database_sql.h"

static int compare_revisions(const void *a, const void *b)
{
	const struct store_kv *x = ((const struct change *)a)->kv,
			      *y = ((const struct change *)b)->kv;

	progress_beat();
	if (x->mod_revision != y->mod_revision)
		return x->mod_revision < y->mod_revision ? -1 : 1;
	return bytes_cmp(store_kv_key(x), store_kv_key(y));
}

/* Readers rely on ids in the order of revisions. */
static void add_rows(struct database_batch *b, const struct machine *m)
{
	struct tree_iter it;
	struct store_kv *kv;

	b->rows = mem_zalloc(((size_t)m->tree.count + 1) * sizeof(*b->rows));
	tree_seek(&it, m->tree.node, BYTES_STR(""));
	while ((kv = tree_next(&it)) != NULL) {
		ASSERT(b->row_count < (size_t)m->tree.count);
		b->rows[b->row_count++].kv = store_kv_ref(kv);
	}
	qsort(b->rows, b->row_count, sizeof(*b->rows), compare_revisions);
	for (size_t i = 0; i < b->row_count; i++)
		b->rows[i].id = i + 1;
}

static void add_small_tables(struct database_batch *b, const struct machine *m)
{
	b->leases = mem_zalloc((m->leases.by_id.count + 1) * sizeof(*b->leases));
	MAP_FOR(struct lease, lease, &m->leases.by_id)
		b->leases[b->lease_count++] = (struct lease_change){ lease->id, lease->ttl };
	b->members = mem_zalloc((m->requests.count + m->member_count + 1) * sizeof(*b->members));
	for (size_t i = 0; i < m->requests.count; i++) {
		scoped_buf data = { 0 };

		request_member_encode(m->requests.members[i], &data);
		b->members[b->member_count++] =
			(struct member_row){ .member = m->requests.members[i]->member,
					     .requests = blob_new(data.data, data.len) };
	}
	for (size_t i = 0; i < m->member_count; i++)
		b->members[b->member_count++] =
			(struct member_row){ .member = m->members[i].member,
					     .info = blob_ref(m->members[i].packed) };
	b->alarms_changed = b->idle_changed = true;
	b->alarm_count = m->alarm_count;
	memcpy(b->alarms, m->alarms, sizeof(b->alarms));
	b->idle = machine_idle_save(&m->idle);
}

static struct err *write_file(struct sql *s, const struct database_batch *b)
{
	sql_reserve_checksums(s);
	TRY(sql_exec(s, "PRAGMA auto_vacuum = INCREMENTAL; PRAGMA synchronous = FULL; "
			"PRAGMA temp_store = MEMORY"));
	TRY(sql_begin_write(s));
	TRY(database_create_tables(s));
	TRY(database_keys_write(s, &b->keys));
	return database_commit_batch(s, b);
}

struct err *database_rebuild(const char *path, const char *vfs, const struct machine *m,
			     struct database_meta meta)
{
	struct database_batch *b;
	struct sql s = { 0 };
	struct err *e;

	ASSERT(meta.conf != NULL && meta.revision == m->revision);
	TRY(sql_open(path, vfs, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, &s));
	b = NEW(struct database_batch);
	b->keys = m->keys;
	b->meta = meta;
	blob_ref(meta.conf);
	add_rows(b, m);
	add_small_tables(b, m);
	progress_unwatched_begin();
	e = write_file(&s, b);
	progress_unwatched_end();
	sql_close(&s, false);
	database_batch_free(b);
	return e;
}
