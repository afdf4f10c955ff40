/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads the timeline. A view is one read transaction on a connection of its own, which is closed
 * afterwards to return its memory. Everything here blocks.
 *
 * At a revision a key had the old value of its first later change, or else its present value. There
 * is no index of keys, which every write would pay for; a search scans the chunks.
 */
#include "base/array.h"
#include "base/map.h"
#include "store/database/database_sql.h"

/* A command gets its time before it is committed, so times are out of order by up to its timeout. */
#define DISORDER_MS 10000

struct timeline {
	struct sql sql;
	struct timeline_span span;
	struct timeline_mark mark;
	int64_t after_id;                        /* The view has the changes after this one. */
	struct timeline_chunk walked, looked_up; /* A walk looks values up. */
};

const struct timeline_span *timeline_span(const struct timeline *t)
{
	return &t->span;
}

static struct err *refuse_too_old(const struct timeline *t)
{
	return err_new(ERR_COMPACTED, "the history of this master begins at revision %lld",
		       (long long)t->span.first_revision);
}

/* The last change up to this revision; after_id if there is none. */
static struct err *find_last_id(struct timeline *t, int64_t revision, int64_t *ret)
{
	int64_t low = t->after_id, high = t->mark.bounds.last_id;
	struct timeline_chunk *c = &t->looked_up;

	while (low < high) {
		size_t i;

		TRY(database_timeline_seek(&t->sql, &t->mark, high - (high - low) / 2, c));
		for (i = 0; i < c->count && c->entries[i].change.revision <= revision; i++)
			low = max(low, c->entries[i].change.id);
		if (i < c->count)
			high = i > 0 ? low : c->after_id;
	}
	*ret = low;
	return NULL;
}

static bool has_key(struct timeline_keys keys, struct bytes key)
{
	return bytes_cmp(key, keys.low) >= 0 && bytes_cmp(key, keys.high) < 0;
}

/* The change with the byte before this offset; NULL beyond either end. Valid while `c` is. */
static struct err *find_entry(struct timeline *t, struct timeline_chunk *c, int64_t id,
			      const struct timeline_entry **ret)
{
	size_t low = 0;

	*ret = NULL;
	if (id <= t->after_id || id > t->mark.bounds.last_id)
		return NULL;
	TRY(database_timeline_seek(&t->sql, &t->mark, id, c));
	for (size_t high = c->count - 1; low < high;) {
		size_t middle = low + (high - low) / 2;

		if (c->entries[middle].change.id < id)
			low = middle + 1;
		else
			high = middle;
	}
	*ret = &c->entries[low];
	return NULL;
}

static struct err *step_forwards(struct timeline *t, const struct timeline_entry **e)
{
	return ++*e < t->walked.entries + t->walked.count
		       ? NULL
		       : find_entry(t, &t->walked, t->walked.last_id + 1, e);
}

static struct err *step_backwards(struct timeline *t, const struct timeline_entry **e)
{
	if (*e == t->walked.entries)
		return find_entry(t, &t->walked, t->walked.after_id, e);
	*e = (*e)[-1].change.id > t->after_id ? *e - 1 : NULL;
	return NULL;
}

struct err *timeline_walk(struct timeline *t, const struct timeline_walk *w)
{
	int64_t id = w->backwards ? t->mark.bounds.last_id : t->after_id;
	const struct timeline_entry *e;

	if (w->revision > 0)
		TRY(find_last_id(t, w->backwards ? w->revision : w->revision - 1, &id));
	TRY(find_entry(t, &t->walked, w->backwards ? id : id + 1, &e));
	for (bool stop = false; e != NULL && !stop;) {
		if (e->hole_bytes == 0 && !timeline_entry_is_erased(e) &&
		    has_key(w->keys, e->change.key))
			TRY(w->visit(w->data, &e->change, &stop));
		TRY(w->backwards ? step_backwards(t, &e) : step_forwards(t, &e));
	}
	return NULL;
}

static struct err *read_live_value(struct timeline *t, struct bytes key, struct store_kv **ret)
{
	sqlite3_stmt *stmt;
	bool row;

	TRY(sql_get(&t->sql, SQL_TIMELINE_LIVE_VALUE, &stmt));
	sql_bind_bytes(stmt, 1, key);
	TRY(sql_step(&t->sql, stmt, &row));
	if (!row)
		return NULL;
	TRY(sql_column_kv(&t->sql, key, stmt, 1, ret));
	(*ret)->mod_revision = sqlite3_column_int64(stmt, 0);
	sqlite3_reset(stmt);
	return NULL;
}

struct err *timeline_value(struct timeline *t, struct bytes key, int64_t id, struct store_kv **ret)
{
	const struct timeline_entry *e;

	*ret = NULL;
	if (id == 0)
		return read_live_value(t, key, ret);
	TRY(find_entry(t, &t->looked_up, id, &e));
	if (e == NULL || e->change.id != id || e->old_revision == 0)
		return NULL;
	*ret = kv_new(key, e->old_value);
	(*ret)->mod_revision = e->old_revision;
	return NULL;
}

/* ---- times ---- */

/* Fails if a change of the keys may belong on the other side of `id`, the last up to this time. */
static struct err *check_order(struct timeline *t, struct timeline_keys keys, int64_t id,
			       int64_t time_ms)
{
	const struct timeline_entry *e;

	TRY(find_entry(t, &t->walked, t->after_id + 1, &e));
	while (e != NULL && (e->change.id <= id || e->change.origin.time_ms == 0)) {
		const struct timeline_change *c = &e->change;

		if ((c->id > id || c->origin.time_ms > time_ms + DISORDER_MS) &&
		    has_key(keys, c->key))
			return err_new(ERR_PRECONDITION,
				       "it is unknown whether revision %lld was before that time, "
				       "since %s; ask for a revision instead",
				       (long long)c->revision,
				       c->id > id ? "a master without history wrote it"
						  : "the masters' clocks disagreed");
		TRY(step_forwards(t, &e));
	}
	return NULL;
}

struct err *timeline_revision_at(struct timeline *t, struct timeline_keys keys, int64_t time_ms,
				 int64_t *ret)
{
	const struct timeline_entry *e;

	if (time_ms < t->span.first_ms)
		return refuse_too_old(t);
	TRY(find_entry(t, &t->walked, t->mark.bounds.last_id, &e));
	while (e != NULL && timeline_entry_time(e) > time_ms)
		TRY(step_backwards(t, &e));
	*ret = e != NULL ? e->change.revision : t->span.first_revision;
	return check_order(t, keys, e != NULL ? e->change.id : 0, time_ms);
}

/* ---- past states ---- */

struct first_change {
	struct bytes key;
	int64_t id; /* 0: it has created the key. */
};
struct changed_keys {
	struct arena arena;
	struct map seen;
	struct first_change *items;
	size_t count, cap;
};

static struct err *note_key(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct changed_keys *k = data;
	struct bytes key;

	if (map_get(&k->seen, c->key) != NULL)
		return NULL;
	key = BYTES(arena_dup(&k->arena, c->key.data, c->key.len), c->key.len);
	map_set(&k->seen, key, k);
	ARRAY_GROW(k->items, k->count, k->cap);
	k->items[k->count++] =
		(struct first_change){ key, c->type == TIMELINE_CREATED ? 0 : c->id };
	return NULL;
}

static int compare_changes(const void *a, const void *b)
{
	return bytes_cmp(((const struct first_change *)a)->key,
			 ((const struct first_change *)b)->key);
}

/* Both are in the order of keys: those with later changes, and the present ones. */
static struct err *merge_keys(struct timeline *t, const struct changed_keys *changed,
			      sqlite3_stmt *live, bool (*take)(void *data, struct store_kv *kv),
			      void *data)
{
	bool has_live;

	TRY(sql_step(&t->sql, live, &has_live));
	for (size_t i = 0; i < changed->count || has_live;) {
		int order = i < changed->count ? -1 : 1;
		struct store_kv *kv = NULL;

		if (i < changed->count && has_live)
			order = bytes_cmp(changed->items[i].key, sql_column_bytes(live, 0));
		if (order > 0)
			TRY(read_live_value(t, sql_column_bytes(live, 0), &kv));
		else if (changed->items[i].id != 0)
			TRY(timeline_value(t, changed->items[i].key, changed->items[i].id, &kv));
		if (kv != NULL && !take(data, kv))
			break;
		i += order <= 0;
		if (order >= 0)
			TRY(sql_step(&t->sql, live, &has_live));
	}
	return NULL;
}

struct err *timeline_range(struct timeline *t, struct timeline_keys keys, int64_t revision,
			   bool (*take)(void *data, struct store_kv *kv), void *data)
{
	struct changed_keys changed = { 0 };
	sqlite3_stmt *live;
	struct err *e;

	if (revision < t->span.first_revision)
		return refuse_too_old(t);
	if (revision > t->span.last_revision)
		return err_new(ERR_FUTURE_REVISION, "the newest revision is %lld",
			       (long long)t->span.last_revision);
	TRY(sql_get(&t->sql, SQL_TIMELINE_LIVE_KEYS, &live));
	sql_bind_bytes(live, 1, keys.low);
	sql_bind_bytes(live, 2, keys.high);
	e = timeline_walk(t, &(struct timeline_walk){ keys, revision + 1, .visit = note_key,
						      .data = &changed });
	map_deinit(&changed.seen);
	if (changed.count > 0)
		qsort(changed.items, changed.count, sizeof(*changed.items), compare_changes);
	if (e == NULL)
		e = merge_keys(t, &changed, live, take, data);
	free(changed.items);
	arena_deinit(&changed.arena);
	return e;
}

/* ---- the view ---- */

/* No owners: all of them. */
static struct err *pass_cuts(struct timeline *t, const struct bytes *owners, size_t count)
{
	sqlite3_stmt *cuts;
	bool row;

	TRY(sql_get(&t->sql, SQL_TIMELINE_CUTS, &cuts));
	TRY(sql_step(&t->sql, cuts, &row));
	while (row) {
		bool applies = count == 0;

		for (size_t i = 0; i < count; i++)
			applies |= bytes_eq(owners[i], sql_column_bytes(cuts, 0));
		if (applies && sqlite3_column_int64(cuts, 1) > t->span.first_revision) {
			t->span.first_revision = sqlite3_column_int64(cuts, 1);
			t->span.first_ms = sqlite3_column_int64(cuts, 2);
		}
		TRY(sql_step(&t->sql, cuts, &row));
	}
	return NULL;
}

struct err *timeline_focus(struct timeline *t, const struct bytes *owners, size_t count)
{
	struct timeline_span *span = &t->span;
	const struct timeline_entry *oldest;

	t->after_id = t->mark.bounds.removed_id;
	span->first_revision = t->mark.bounds.first_revision;
	span->first_ms = t->mark.bounds.first_ms;
	TRY(pass_cuts(t, owners, count));
	if (span->first_revision > t->mark.bounds.first_revision)
		return find_last_id(t, span->first_revision, &t->after_id);
	TRY(find_entry(t, &t->walked, t->after_id + 1, &oldest));
	/* A member that replays the log has changes from before its start. */
	if (oldest != NULL && oldest->change.origin.time_ms != 0)
		span->first_ms = min(span->first_ms, oldest->change.origin.time_ms);
	return NULL;
}

static struct err *begin_view(struct timeline *t)
{
	struct timeline_span *span = &t->span;

	TRY(sql_exec(&t->sql, "PRAGMA cache_size = -256; PRAGMA temp_store = MEMORY; PRAGMA "
			      "query_only = ON; BEGIN"));
	TRY(database_timeline_mark(&t->sql, &t->mark, &span->last_revision));
	if (span->last_revision == 0)
		return err_new(
			ERR_COMPACTED,
			"this master has no history yet, or has dropped it for lack of disk space");
	return timeline_focus(t, NULL, 0);
}

struct err *database_timeline_read(struct database *db, struct store_timeline_read *r)
{
	struct timeline t = { 0 };
	struct err *e;

	TRY(sql_open(db->path, db->vfs, SQLITE_OPEN_READWRITE, &t.sql));
	t.sql.vault = db->sql.vault;
	e = begin_view(&t);
	if (e == NULL)
		e = r->work(r, &t);
	timeline_chunk_deinit(&t.walked);
	timeline_chunk_deinit(&t.looked_up);
	sql_close(&t.sql, true);
	return e;
}
