/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes the timeline, in the transaction of each batch (docs/internals/store/timeline.md).
 *
 *   timeline        chunks of changes (timeline_chunk.h), by the id of their last one
 *   row 3 of meta   the revision up to which the timeline is complete, and a struct timeline_mark
 *   later rows      an owner, and the revision and time of its last change that was cut out
 *
 * The revision of row 3 differs from row 1 after anything else has changed the keys: an earlier release, here
 * or on the sender of a snapshot, or a restore. The timeline then starts empty.
 *
 * A statement or a page costs about 3 % of a write. So the newest changes collect in the mark, whose
 * page each transaction writes anyway, and which has a fixed size, so that SQLite overwrites it in
 * place. For the same reason, changes expire many at a time.
 *
 * Ids are offsets, so a value cannot grow by encryption. A chunk is encrypted as a whole if one of its values
 * must be, and such a value never stays in the mark.
 */
#include <endian.h>

#include "base/log.h"
#include "base/progress.h"
#include "store/encryption/keyring.h"
#include "store/database/database_sql.h"
#include "store/timeline_erasure.h"

#define LOG_COMPONENT "store"

#define CHUNK_CONTEXT BYTES_STR("a chunk of the timeline")

/*
 * The size of the mark while there are no holes. Releases that cannot read holes know only this size, so
 * they start an empty timeline instead of misreading one with holes.
 */
#define SHORT_MARK_BYTES offsetof(struct timeline_mark, cut_revision)

#define CHUNK_BYTES 32768 /* The change that exceeds it is the last. */
/* A transaction removes at most so much more than it adds. */
#define TRIM_BYTES (INT64_C(4) << 20)
/* It reads at most so much more than it adds, to count the shares or to find what to cut. */
#define SCAN_BYTES (INT64_C(16) << 20)
/* Cuts are slow if many owners share each chunk. At this multiple of the limit, the oldest changes go too. */
#define CEILING_FACTOR 2
/* Expiry frees this part of the bytes, and is late by this part of the age. */
#define SLACK_OF_BYTES  16
#define SLACK_BYTES_MAX (INT64_C(256) << 10)
#define SLACK_OF_AGE    4096

/* Of both layouts; see database_timeline_upgrade(). */
static const char drop_tables[] =
	"DROP TABLE IF EXISTS timeline; DROP TABLE IF EXISTS timeline_span";
static const char create_tables[] =
	"CREATE TABLE timeline(id INTEGER PRIMARY KEY, changes);"
	"INSERT INTO meta SELECT 3, format, 0, 0, 0, NULL, revision, 0, next_id, 0, 0 "
	"FROM meta WHERE id = 1";

/* ---- the mark ---- */

/* Between this machine's byte order and little-endian, in either direction. */
static void convert_bounds(struct timeline_bounds *b)
{
	uint64_t numbers[sizeof(*b) / sizeof(uint64_t)];

	memcpy(numbers, b, sizeof(*b));
	for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
		numbers[i] = htole64(numbers[i]);
	memcpy(b, numbers, sizeof(*b));
}

static struct bytes get_tail(const struct timeline_mark *m)
{
	return BYTES(m->tail, (size_t)(m->bounds.last_id - m->bounds.chunked_id));
}

struct err *database_timeline_mark(struct sql *s, struct timeline_mark *ret, int64_t *ret_revision)
{
	const struct timeline_bounds *b = &ret->bounds;
	sqlite3_stmt *stmt;
	struct bytes stored;
	bool row;

	*ret_revision = 0;
	TRY(sql_get(s, SQL_TIMELINE_MARK, &stmt));
	TRY(sql_step(s, stmt, &row));
	stored = row ? sql_column_bytes(stmt, 1) : BYTES_STR("");
	if (stored.len == sizeof(*ret) || stored.len == SHORT_MARK_BYTES) {
		ret->cut_revision = 0;
		memcpy(ret, stored.data, stored.len);
		convert_bounds(&ret->bounds);
		if (0 <= b->removed_id && b->removed_id <= b->chunked_id &&
		    b->chunked_id <= b->last_id &&
		    b->last_id - b->chunked_id <= TIMELINE_TAIL_BYTES)
			*ret_revision = sqlite3_column_int64(stmt, 0);
	}
	sqlite3_reset(stmt);
	return NULL;
}

static int64_t get_cut_revision(const struct timeline_mark *m)
{
	return (int64_t)le64toh(m->cut_revision);
}

static struct err *write_mark(struct database *db, const struct database_meta *meta)
{
	const bool has_holes = get_cut_revision(db->mark) > db->mark->bounds.first_revision;
	sqlite3_stmt *stmt;
	struct err *e;

	TRY(sql_get(&db->sql, SQL_TIMELINE_MARK_SET, &stmt));
	sqlite3_bind_int64(stmt, 1, meta->revision);
	sqlite3_bind_int64(stmt, 2, (int64_t)meta->next_id);
	convert_bounds(&db->mark->bounds);
	sql_bind_bytes(stmt, 3, BYTES(db->mark, has_holes ? sizeof(*db->mark) : SHORT_MARK_BYTES));
	e = sql_run(&db->sql, stmt);
	convert_bounds(&db->mark->bounds);
	return e;
}

void database_timeline_forget(struct database *db)
{
	free(db->mark);
	db->mark = NULL;
	timeline_shares_clear(&db->shares);
}

static struct err *remove_timeline(struct database *db)
{
	database_timeline_forget(db);
	TRY(sql_run_id(&db->sql, SQL_TIMELINE_UNMARK));
	return sqlite3_changes(db->sql.db) == 0 ? NULL : sql_exec(&db->sql, drop_tables);
}

static struct err *load_or_begin(struct database *db, int64_t now_ms)
{
	struct database_meta meta;
	int64_t revision, swept_revision;
	uint64_t swept_id;

	db->mark = NEW(struct timeline_mark);
	TRY(database_timeline_mark(&db->sql, db->mark, &revision));
	if (revision != 0)
		return NULL;
	TRY(database_meta_read(&db->sql, &meta, &swept_id, &swept_revision));
	blob_unref(meta.conf);
	*db->mark = (struct timeline_mark){ .bounds = { meta.revision, now_ms } };
	TRY(sql_run_id(&db->sql, SQL_TIMELINE_UNMARK));
	TRY(sql_exec(&db->sql, drop_tables));
	return sql_exec(&db->sql, create_tables);
}

/* ---- chunks ---- */

struct err *database_timeline_seek(struct sql *s, const struct timeline_mark *m, int64_t id,
				   struct timeline_chunk *c)
{
	scoped_buf room = { 0 };
	struct err *e = NULL;
	struct bytes changes;
	sqlite3_stmt *stmt;
	bool row;

	if (c->after_id < id && id <= c->last_id)
		return NULL;
	if (id > m->bounds.chunked_id)
		return timeline_chunk_decode(c, get_tail(m), m->bounds.last_id);
	TRY(sql_get(s, SQL_TIMELINE_CHUNK, &stmt));
	sqlite3_bind_int64(stmt, 1, id);
	TRY(sql_step(s, stmt, &row));
	if (row)
		e = sql_open_value(s, CHUNK_CONTEXT, sql_column_bytes(stmt, 1), &room, &changes);
	if (row && e == NULL)
		e = timeline_chunk_decode(c, changes, sqlite3_column_int64(stmt, 0));
	sqlite3_reset(stmt);
	if (e == NULL && (!row || c->after_id >= id || c->last_id > m->bounds.chunked_id))
		return err_new(ERR_CORRUPT, "the timeline has a gap");
	return e;
}

static bool is_secret(const struct database *db, const struct timeline_chunk *c)
{
	for (const struct timeline_entry *e = c->entries; e < c->entries + c->count; e++) {
		if (e->old_value.len > 0 && keyring_covers(db->keys.ring, e->change.key))
			return true;
	}
	return false;
}

static struct err *write_chunk(struct database *db, enum sql_id how, int64_t id,
			       struct bytes changes, bool secret)
{
	scoped_buf room = { 0 };
	sqlite3_stmt *stmt;

	TRY(sql_get(&db->sql, how, &stmt));
	sqlite3_bind_int64(stmt, 1, id);
	sql_bind_bytes(stmt, 2,
		       secret ? keyring_seal(db->keys.ring, CHUNK_CONTEXT, changes, &room)
			      : changes);
	return sql_run(&db->sql, stmt);
}

/* Writes the part of a chunk that has not expired. */
static struct err *replace_chunk(struct database *db, const struct timeline_chunk *c)
{
	int64_t kept = c->last_id - max(c->after_id, db->mark->bounds.removed_id);

	if (kept <= 0)
		return NULL;
	kept = min(kept, (int64_t)c->bytes.len); /* It may begin with a hole. */
	return write_chunk(db, SQL_TIMELINE_SET, c->last_id,
			   BYTES(c->bytes.data + c->bytes.len - kept, (size_t)kept),
			   is_secret(db, c));
}

/* `changes` begins with the tail. */
static struct err *add_chunk(struct database *db, struct bytes changes, bool secret)
{
	struct timeline_bounds *b = &db->mark->bounds;

	TRY(write_chunk(db, SQL_TIMELINE_ADD, b->chunked_id + (int64_t)changes.len, changes,
			secret));
	memset(db->mark->tail, 0, get_tail(db->mark).len); /* It may have a Secret. */
	b->chunked_id += (int64_t)changes.len;
	b->last_id = b->chunked_id;
	return NULL;
}

/* Scans all chunks. `changes` is what add_changes has not written yet, and is empty afterwards. */
static struct err *erase_changes(struct database *db, struct bytes key, struct buf *changes,
				 bool secret)
{
	const struct timeline_bounds *b = &db->mark->bounds;
	scoped_timeline_chunk c = { 0 };

	if (changes->len > 0)
		TRY(add_chunk(db, buf_bytes(changes), secret));
	buf_reset(changes);
	for (int64_t id = b->removed_id; id < b->chunked_id; id = c.last_id) {
		progress_beat();
		TRY(database_timeline_seek(&db->sql, db->mark, id + 1, &c));
		if (timeline_chunk_erase(&c, key))
			TRY(replace_chunk(db, &c));
	}
	return NULL;
}

static void encode_change(const struct change *c, const struct change_origin *origin,
			  int64_t applied_ms, struct buf *out)
{
	struct timeline_entry e = {
		.change = { .revision = c->kv->mod_revision,
			    .key = store_kv_key(c->kv),
			    .type = TIMELINE_CREATED,
			    .origin = { .type = origin->type,
					.time_ms = origin->time_ms,
					.user = origin->user,
					.undoes = origin->undoes } },
		.applied_ms = applied_ms,
	};

	if (timeline_orders_erasure(c->kv)) {
		e.change.key = store_kv_value(c->kv);
		e.change.origin.type = TIMELINE_ORIGIN_ERASURE;
	} else if (c->prev != NULL) {
		e.change.type = c->kv->version == 0 ? TIMELINE_DELETED : TIMELINE_MODIFIED;
		e.old_revision = c->prev->mod_revision;
		e.old_value = store_kv_value(c->prev);
	}
	timeline_entry_encode(&e, out);
}

static struct err *add_changes(struct database *db, const struct database_batch *b)
{
	static const struct change_origin unknown = { .user = (char *)"" };
	struct timeline_mark *m = db->mark;
	scoped_buf changes = { 0 };
	size_t next = 0;
	bool secret = false;

	for (size_t i = 0; i < b->row_count; i++) {
		const struct change *c = &b->rows[i];
		const struct change_origin *origin = &unknown;

		while (next < b->origin_count && b->origins[next].end_id <= c->id)
			next++;
		if (next < b->origin_count && b->origins[next].first_id <= c->id)
			origin = &b->origins[next];
		if (origin->type == TRIPOD__LOG__ORIGIN__TYPE__HEARTBEAT ||
		    (c->prev == NULL && !database_timeline_keeps(b, c->kv) &&
		     !timeline_orders_erasure(c->kv)))
			continue;
		if (changes.len == 0) {
			buf_reserve(&changes, CHUNK_BYTES);
			buf_add(&changes, m->tail, get_tail(m).len);
		}
		if (timeline_orders_erasure(c->kv)) {
			TRY(erase_changes(db, store_kv_value(c->kv), &changes, secret));
			secret = false;
		}
		encode_change(c, origin, b->applied_ms, &changes);
		secret |= c->prev != NULL && keyring_covers(db->keys.ring, store_kv_key(c->kv));
		if (changes.len > CHUNK_BYTES) {
			TRY(add_chunk(db, buf_bytes(&changes), secret));
			secret = false;
			buf_reset(&changes);
		}
	}
	if (changes.len > sizeof(m->tail) || secret)
		return add_chunk(db, buf_bytes(&changes), secret);
	if (changes.len > 0) {
		memcpy(m->tail, changes.data, changes.len);
		m->bounds.last_id = m->bounds.chunked_id + (int64_t)changes.len;
	}
	return NULL;
}

/* ---- shares ---- */

/* The size of the timeline. Holes count as changes until count_shares has passed them. */
static int64_t count_bytes(const struct database *db)
{
	return db->mark->bounds.last_id - db->mark->bounds.removed_id - db->shares.hole_bytes;
}

/* Only a full timeline needs the shares, so they are counted late and are not stored. */
static struct err *count_shares(struct database *db, int64_t scan_bytes)
{
	struct timeline_shares *s = &db->shares;
	scoped_timeline_chunk c = { 0 };

	s->counted_id = max(s->counted_id, db->mark->bounds.removed_id);
	while (s->counted_id < db->mark->bounds.last_id && scan_bytes > 0) {
		TRY(database_timeline_seek(&db->sql, db->mark, s->counted_id + 1, &c));
		timeline_shares_count(s, &c);
		scan_bytes -= (int64_t)c.bytes.len;
	}
	return NULL;
}

static struct err *write_cut(struct database *db, struct bytes owner,
			     const struct timeline_entry *last)
{
	sqlite3_stmt *stmt;

	if (last->change.revision > get_cut_revision(db->mark))
		db->mark->cut_revision = htole64((uint64_t)last->change.revision);
	TRY(sql_get(&db->sql, SQL_TIMELINE_CUT_REMOVE, &stmt));
	sql_bind_bytes(stmt, 1, owner);
	sqlite3_bind_int64(stmt, 2, db->mark->bounds.first_revision);
	TRY(sql_run(&db->sql, stmt));
	TRY(sql_get(&db->sql, SQL_TIMELINE_CUT_ADD, &stmt));
	sql_bind_bytes(stmt, 1, owner);
	sqlite3_bind_int64(stmt, 2, last->change.revision);
	sqlite3_bind_int64(stmt, 3, timeline_entry_time(last));
	return sql_run(&db->sql, stmt);
}

/* Removes the changes of an owner from the next chunk that may have some. May free the share. */
static struct err *cut_chunk(struct database *db, struct timeline_share *share, struct bytes owner,
			     int64_t *scan_bytes)
{
	const struct timeline_bounds *b = &db->mark->bounds;
	const int64_t id = max(share->after_id, b->removed_id) + 1;
	scoped_timeline_chunk before = { 0 }, c = { 0 };
	const struct timeline_entry *last;
	scoped_buf rest = { 0 };
	sqlite3_stmt *stmt;
	bool joins;

	if (id > b->last_id)
		return err_new(ERR_CORRUPT, "the timeline lacks changes that were counted");
	if (id > b->chunked_id)
		TRY(add_chunk(db, get_tail(db->mark), false));
	TRY(database_timeline_seek(&db->sql, db->mark, id, &c));
	*scan_bytes -= (int64_t)c.bytes.len;
	joins = share->is_after_small && c.after_id == share->after_id &&
		c.after_id > b->removed_id;
	if (joins)
		TRY(database_timeline_seek(&db->sql, db->mark, c.after_id, &before));
	last = joins ? timeline_shares_cut(&db->shares, (struct timeline_chunk[]){ before, c }, 2,
					   owner, &rest)
		     : timeline_shares_cut(&db->shares, &c, 1, owner, &rest);
	share = map_get(&db->shares.by_owner, owner);
	if (share != NULL) {
		share->after_id = c.last_id;
		share->is_after_small = last != NULL && rest.len < TIMELINE_TAIL_BYTES;
	}
	if (last == NULL)
		return NULL;
	if (joins) {
		TRY(sql_get(&db->sql, SQL_TIMELINE_REMOVE, &stmt));
		sqlite3_bind_int64(stmt, 1, before.last_id);
		TRY(sql_run(&db->sql, stmt));
	}
	TRY(write_chunk(db, SQL_TIMELINE_SET, c.last_id, buf_bytes(&rest),
			is_secret(db, &c) || (joins && is_secret(db, &before))));
	return write_cut(db, owner, last);
}

static struct err *cut_largest(struct database *db, int64_t limit_bytes, int64_t bytes_max,
			       int64_t scan_bytes)
{
	scoped_arena a = { 0 };

	while (count_bytes(db) > bytes_max && scan_bytes > 0) {
		struct timeline_share *share = timeline_shares_choose(&db->shares, limit_bytes);

		if (share == NULL)
			break;
		arena_reset(&a);
		TRY(cut_chunk(
			db, share,
			BYTES(arena_dup(&a, share->owner.data, share->owner.len), share->owner.len),
			&scan_bytes));
	}
	return NULL;
}

/* ---- expiry ---- */

/* Changes go while they are older than since_ms or exceed bytes_max, and more than bytes_min are left. */
struct expiry {
	int64_t since_ms, bytes_max, bytes_min;
};

/* Moves the bounds over whole revisions. */
static struct err *pass_expired(struct database *db, const struct expiry *x,
				struct timeline_chunk *c)
{
	struct timeline_bounds *b = &db->mark->bounds;

	while (b->removed_id < b->last_id) {
		TRY(database_timeline_seek(&db->sql, db->mark, b->removed_id + 1, c));
		for (const struct timeline_entry *e = c->entries; e < c->entries + c->count; e++) {
			bool due = count_bytes(db) > x->bytes_max || e->applied_ms < x->since_ms;

			b->oldest_ms = e->applied_ms;
			if (e->change.revision != b->first_revision &&
			    (!due || count_bytes(db) <= x->bytes_min))
				return NULL;
			timeline_shares_subtract(&db->shares, e);
			b->first_revision = e->change.revision;
			b->first_ms = timeline_entry_time(e);
			b->removed_id = e->change.id;
		}
	}
	return NULL;
}

static struct err *trim_oldest(struct database *db, const struct expiry *x)
{
	struct timeline_bounds *b = &db->mark->bounds;
	scoped_timeline_chunk c = { 0 };
	sqlite3_stmt *stmt;

	TRY(pass_expired(db, x, &c));
	if (b->removed_id > b->chunked_id)
		TRY(add_chunk(db, get_tail(db->mark), false));
	TRY(sql_get(&db->sql, SQL_TIMELINE_TRIM, &stmt));
	sqlite3_bind_int64(stmt, 1, b->removed_id);
	TRY(sql_run(&db->sql, stmt));
	return replace_chunk(db, &c);
}

static struct err *expire_changes(struct database *db, const struct database_batch *b,
				  int64_t added_bytes)
{
	const struct store_timeline_config *limits = &b->timeline;
	const int64_t goal =
		limits->bytes_max - min(limits->bytes_max / SLACK_OF_BYTES, SLACK_BYTES_MAX);
	struct expiry x = { .since_ms = b->applied_ms - limits->age_ms, .bytes_max = INT64_MAX };

	if (count_bytes(db) > limits->bytes_max)
		TRY(count_shares(db, added_bytes + SCAN_BYTES));
	x.bytes_min = count_bytes(db) - added_bytes - TRIM_BYTES;
	if (count_bytes(db) > limits->bytes_max &&
	    db->shares.counted_id == db->mark->bounds.last_id) {
		/* The timeline may be larger already, if the limit was lowered. */
		x.bytes_max =
			max(CEILING_FACTOR * limits->bytes_max, count_bytes(db) - added_bytes);
		TRY(cut_largest(db, limits->bytes_max, max(goal, x.bytes_min),
				added_bytes + SCAN_BYTES));
		if (timeline_shares_choose(&db->shares, limits->bytes_max) == NULL)
			x.bytes_max = goal;
	}
	if (count_bytes(db) > x.bytes_max ||
	    db->mark->bounds.oldest_ms < x.since_ms - limits->age_ms / SLACK_OF_AGE)
		return trim_oldest(db, &x);
	return NULL;
}

struct err *database_timeline_write(struct database *db, const struct database_batch *b)
{
	const struct store_timeline_config *limits = &b->timeline;
	struct err *e;
	int64_t old_bytes;

	if (limits->age_ms == 0 || __atomic_load_n(&db->timeline_suspended, __ATOMIC_RELAXED))
		return remove_timeline(db);
	if (db->mark == NULL)
		TRY(load_or_begin(db, b->applied_ms));
	old_bytes = count_bytes(db);
	if (old_bytes == 0)
		db->mark->bounds.oldest_ms = b->applied_ms;
	e = add_changes(db, b);
	if (e == NULL)
		e = expire_changes(db, b, count_bytes(db) - old_bytes);
	if (e == NULL || e->code != ERR_CORRUPT)
		return e ?: write_mark(db, &b->meta);
	if (sqlite3_get_autocommit(db->sql.db)) /* A damaged page has ended the transaction. */
		return e;
	log_warn("dropping the history of changes", LOG_ERR(e)); /* The store works without it. */
	err_free(e);
	return remove_timeline(db);
}

void database_timeline_limit(struct database *db, struct store_timeline_config limits)
{
	if (limits.age_ms != db->config.timeline.age_ms ||
	    limits.bytes_max != db->config.timeline.bytes_max)
		database_hurry(db);
	db->config.timeline = limits;
}

void database_timeline_suspend(struct database *db, bool suspended)
{
	bool was = __atomic_exchange_n(&db->timeline_suspended, suspended, __ATOMIC_RELAXED);

	if (suspended && !was && db->config.timeline.age_ms > 0)
		log_warn("disk space is short, dropping the history of changes");
}

/* ---- a new generation of encryption ---- */

/* Makes the tail a chunk. Drops what is left of a timeline that is incomplete; there is no mark then. */
static struct err *flush_tail(struct database *db)
{
	struct database_meta meta;
	int64_t revision, swept_revision;
	uint64_t swept_id;

	database_timeline_forget(db);
	db->mark = NEW(struct timeline_mark);
	TRY(database_timeline_mark(&db->sql, db->mark, &revision));
	if (revision == 0) {
		TRY(remove_timeline(db));
		return sql_exec(&db->sql, drop_tables);
	}
	if (get_tail(db->mark).len == 0)
		return NULL;
	TRY(add_chunk(db, get_tail(db->mark), false));
	TRY(database_meta_read(&db->sql, &meta, &swept_id, &swept_revision));
	blob_unref(meta.conf);
	return write_mark(db, &meta);
}

struct err *database_timeline_rewrite(struct database *db, int64_t *id, size_t *bytes)
{
	scoped_timeline_chunk c = { 0 };

	if (*id == 0 || db->mark == NULL)
		TRY(flush_tail(db));
	if (db->mark == NULL ||
	    max(*id, db->mark->bounds.removed_id) >= db->mark->bounds.chunked_id) {
		*id = 0;
		return NULL;
	}
	TRY(database_timeline_seek(&db->sql, db->mark, max(*id, db->mark->bounds.removed_id) + 1,
				   &c));
	*id = c.last_id;
	*bytes += c.bytes.len;
	return replace_chunk(db, &c);
}

/* ---- the earlier layout: a row for each change, timeline_span, and the mark in row 2 ---- */

static void encode_row(sqlite3_stmt *row, struct buf *out)
{
	const struct timeline_entry e = {
		.change = { .key = sql_column_bytes(row, 1),
			    .revision = sqlite3_column_int64(row, 2),
			    .type = sqlite3_column_int(row, 3),
			    .origin = { .type = sqlite3_column_int(row, 4),
					.time_ms = sqlite3_column_int64(row, 5),
					.undoes = sqlite3_column_int64(row, 6),
					.user = (char *)sqlite3_column_text(row, 7) } },
		.applied_ms = sqlite3_column_int64(row, 8),
		.old_revision = sqlite3_column_int64(row, 9),
		.old_value = sql_column_bytes(row, 10),
	};

	timeline_entry_encode(&e, out);
}

/* The rows go before their chunk comes, so that it reuses their pages. */
static struct err *convert_oldest_rows(struct database *db, bool *ret_more)
{
	scoped_buf changes = { 0 };
	sqlite3_stmt *rows, *trim;

	TRY(sql_get(&db->sql, SQL_TIMELINE_OLD_TRIM, &trim));
	TRY(sql_get(&db->sql, SQL_TIMELINE_OLD_ROWS, &rows));
	TRY(sql_step(&db->sql, rows, ret_more));
	while (*ret_more && changes.len <= CHUNK_BYTES) {
		encode_row(rows, &changes);
		sqlite3_bind_int64(trim, 1, sqlite3_column_int64(rows, 0));
		TRY(sql_step(&db->sql, rows, ret_more));
	}
	sqlite3_reset(rows);
	if (changes.len == 0)
		return NULL;
	TRY(sql_run(&db->sql, trim));
	return add_chunk(db, buf_bytes(&changes), false);
}

/* Leaves oldest_ms 0, so that the next write looks for expired changes. */
static struct err *convert_layout(struct database *db, const struct database_meta *meta)
{
	struct sql *s = &db->sql;
	sqlite3_stmt *span;
	bool row;

	TRY(sql_begin_write(s));
	TRY(sql_get(s, SQL_TIMELINE_OLD_SPAN, &span));
	TRY(sql_step(s, span, &row));
	if (!row)
		return err_new(ERR_CORRUPT, "the timeline has no span");
	db->mark = NEW(struct timeline_mark);
	db->mark->bounds.first_revision = sqlite3_column_int64(span, 0);
	db->mark->bounds.first_ms = sqlite3_column_int64(span, 1);
	sqlite3_reset(span);
	TRY(sql_run_id(s, SQL_TIMELINE_UNMARK));
	TRY(sql_exec(s, "ALTER TABLE timeline RENAME TO timeline_old"));
	TRY(sql_exec(s, create_tables));
	for (bool more = true; more;)
		TRY(convert_oldest_rows(db, &more));
	TRY(sql_exec(s, "DROP TABLE timeline_old; DROP TABLE timeline_span"));
	TRY(write_mark(db, meta));
	return sql_run_id(s, SQL_COMMIT);
}

struct err *database_timeline_upgrade(struct database *db)
{
	struct database_meta meta = { 0 };
	sqlite3_stmt *mark;
	struct err *e;
	bool complete;

	if (db->config.timeline.age_ms == 0)
		return NULL;
	TRY(sql_get(&db->sql, SQL_TIMELINE_OLD_MARK, &mark));
	TRY(sql_step(&db->sql, mark, &complete));
	if (!complete)
		return NULL;
	meta.revision = sqlite3_column_int64(mark, 0);
	meta.next_id = (uint64_t)sqlite3_column_int64(mark, 1);
	sqlite3_reset(mark);
	log_info("converting the history of changes");
	e = database_rollback(&db->sql, convert_layout(db, &meta));
	database_timeline_forget(db);
	if (e == NULL || (e->code != ERR_NO_SPACE && e->code != ERR_CORRUPT))
		return e;
	log_warn("dropping the history of changes", LOG_ERR(e)); /* With the next write. */
	err_free(e);
	return NULL;
}
