/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the content of the writer's next transaction, collected from the machine's effects at each
 * publish.
 *
 * Rows are appended, since every revision is kept. Rows that exist once for each member (request
 * ids, description) are replaced, so that a batch of a thousand commands writes them once.
 */
#include "base/array.h"
#include "store/database/database_sql.h"
#include "store/timeline_erasure.h"

/* The timeline expires changes by the time of their batch. */
#define BATCHES_PER_TIMELINE 16

void database_batch_free(struct database_batch *b)
{
	if (b == NULL)
		return;
	for (size_t i = 0; i < b->row_count; i++) {
		store_kv_unref(b->rows[i].kv);
		store_kv_unref(b->rows[i].prev);
	}
	for (size_t i = 0; i < b->origin_count; i++)
		free(b->origins[i].user);
	for (size_t i = 0; i < b->member_count; i++) {
		blob_unref(b->members[i].requests);
		blob_unref(b->members[i].info);
	}
	blob_unref(b->meta.conf);
	blob_unref(b->idle);
	free(b->rows);
	free(b->origins);
	free(b->leases);
	free(b->members);
	free(b);
}

static struct member_row *member_row(struct database_batch *b, uint64_t member)
{
	for (size_t i = 0; i < b->member_count; i++)
		if (b->members[i].member == member)
			return &b->members[i];
	ARRAY_GROW(b->members, b->member_count, b->member_cap);
	b->members[b->member_count] = (struct member_row){ .member = member };
	return &b->members[b->member_count++];
}

static void add_members(struct database_batch *b, struct machine *m)
{
	for (size_t i = 0; i < m->effects.member_count; i++) {
		struct member_row *row = member_row(b, m->effects.members_gone[i]);

		blob_unref(row->requests);
		blob_unref(row->info);
		*row = (struct member_row){ .member = row->member, .gone = true };
	}
	for (size_t i = 0; i < m->requests.count; i++) {
		struct request_member *r = m->requests.members[i];
		scoped_buf data = { 0 };
		struct member_row *row;

		if (!r->dirty)
			continue;
		r->dirty = false;
		request_member_encode(r, &data);
		row = member_row(b, r->member);
		blob_unref(row->requests);
		row->requests = blob_new(data.data, data.len);
	}
	for (size_t i = 0; i < m->member_count; i++) {
		struct member_row *row;

		if (!m->members[i].dirty)
			continue;
		m->members[i].dirty = false;
		row = member_row(b, m->members[i].member);
		blob_unref(row->info);
		row->info = blob_ref(m->members[i].packed);
	}
}

static void add_row(struct database_batch *b, struct change row)
{
	if (row.prev != NULL && database_timeline_keeps(b, row.kv)) {
		b->bytes += (int64_t)kv_bytes(row.prev);
	} else {
		store_kv_unref(row.prev);
		row.prev = NULL;
	}
	ARRAY_GROW(b->rows, b->row_count, b->row_cap);
	b->rows[b->row_count++] = row;
	b->bytes += (int64_t)kv_bytes(row.kv) + (int64_t)sizeof(row);
}

/* All steps of an idle period share one. */
static void add_origin(struct database_batch *b, const struct change_origin *origin)
{
	if (b->urge == DATABASE_ON_DEMAND && b->origin_count > 0) {
		b->origins[0].end_id = origin->end_id;
		free(origin->user);
		return;
	}
	ARRAY_GROW(b->origins, b->origin_count, b->origin_cap);
	b->origins[b->origin_count++] = *origin;
}

static void add_effects(struct database_batch *b, struct machine *m)
{
	struct effects *fx = &m->effects;

	for (size_t i = 0; i < fx->change_count; i++)
		add_row(b, fx->changes[i]);
	for (size_t i = 0; i < fx->origin_count; i++)
		add_origin(b, &fx->origins[i]);
	for (size_t i = 0; i < fx->lease_count; i++) {
		ARRAY_GROW(b->leases, b->lease_count, b->lease_cap);
		b->leases[b->lease_count++] = fx->leases[i];
		b->bytes += (int64_t)sizeof(struct lease_change);
	}
	add_members(b, m);
	b->keys = m->keys;
	if (fx->alarms) {
		b->alarms_changed = true;
		b->alarm_count = m->alarm_count;
		memcpy(b->alarms, m->alarms, sizeof(b->alarms));
	}
	if (m->idle.dirty) {
		blob_unref(b->idle);
		b->idle = machine_idle_save(&m->idle);
		b->idle_changed = true;
		m->idle.dirty = false;
	}
	fx->change_count = 0;
	fx->origin_count = 0;
	fx->lease_count = 0;
	fx->member_count = 0;
	fx->alarms = false;
	fx->urgent = false;
}

void database_defer(struct database *db, uint32_t delay_ms)
{
	db->deferral_ms = delay_ms;
}

/* Not while disk space is short, which suspends the timeline. Nor an erasure, which database_sift could drop. */
static bool may_defer(const struct database *db, const struct machine *m)
{
	const struct effects *fx = &m->effects;
	bool may = db->deferral_ms > 0 && db->pace == &database_pace_quiet && !fx->urgent &&
		   fx->member_count == 0 &&
		   !__atomic_load_n(&db->timeline_suspended, __ATOMIC_RELAXED);

	for (size_t i = 0; may && i < fx->change_count; i++)
		may = !timeline_orders_erasure(fx->changes[i].kv);
	return may;
}

static void raise_urge(struct database *db, const struct machine *m, enum database_urge urge)
{
	struct database_batch *b = db->pending;
	uint64_t delay_ms = db->deferral_ms;

	if (urge == DATABASE_DEFERRED && !may_defer(db, m))
		urge = DATABASE_SOON;
	if (urge >= b->urge)
		return;
	b->urge = urge;
	if (b->timeline.age_ms > 0)
		delay_ms = min(delay_ms, (uint64_t)b->timeline.age_ms / BATCHES_PER_TIMELINE);
	if (urge == DATABASE_DEFERRED)
		loop_timer_start(&db->deferral_timer, delay_ms);
}

void database_add(struct database *db, struct machine *m, const struct database_meta *meta,
		  enum database_urge urge)
{
	struct database_batch *b = db->pending;
	int64_t before;

	if (b == NULL) {
		b = NEW(struct database_batch);
		b->timeline = db->config.timeline;
		b->bytes = (int64_t)sizeof(*b);
		db->backlog += b->bytes;
		b->urge = DATABASE_ON_DEMAND;
		db->pending = b;
	}
	raise_urge(db, m, urge);
	b->additions = ++db->additions;
	before = b->bytes;
	add_effects(b, m);
	b->applied_ms = loop_wall_ms(db->config.loop);
	blob_unref(b->meta.conf);
	b->meta = *meta;
	if (meta->conf != NULL)
		blob_ref(meta->conf);
	db->backlog += b->bytes - before;
	db->added_index = meta->applied_index;
	database_kick(db);
}

int64_t database_sift(struct database *db)
{
	struct database_batch *b = db->pending;
	int64_t dropped = 0;
	size_t kept;

	if (b == NULL || b->urge == DATABASE_SOON)
		return 0;
	kept = idle_rows_sift(
		b->rows, b->row_count, b->meta.compact_revision,
		b->urge == DATABASE_DEFERRED && b->timeline.age_ms > 0 ? b->timeline.keeps : NULL);
	while (b->row_count > kept) {
		struct change *row = &b->rows[--b->row_count];
		size_t bytes = sizeof(*row) + kv_bytes(row->kv) +
			       (row->prev != NULL ? kv_bytes(row->prev) : 0);

		b->bytes -= (int64_t)bytes;
		db->backlog -= (int64_t)bytes;
		dropped += (int64_t)kv_bytes(row->kv);
		store_kv_unref(row->kv);
		store_kv_unref(row->prev);
	}
	return dropped;
}

static void copy_batch(const struct database_batch *b, const struct leases *leases,
		       struct database_backlog *to)
{
	to->position = (struct database_position){ b->meta.applied_index, b->meta.applied_term,
						   b->meta.revision, b->meta.compact_revision };
	for (size_t i = 0; i < b->row_count; i++) {
		struct store_kv *kv = store_kv_ref(b->rows[i].kv);
		const struct lease *lease = kv->lease != 0 ? lease_get(leases, kv->lease) : NULL;

		ARRAY_GROW(to->rows, to->count, to->cap);
		to->rows[to->count++] = (struct backlog_row){ kv, lease != NULL ? lease->ttl : 0 };
	}
}

struct database_backlog *database_backlog_copy(const struct database *db,
					       const struct leases *leases)
{
	struct database_backlog *copy = NEW(struct database_backlog);

	if (db->retry != NULL)
		copy_batch(db->retry, leases, copy);
	if (db->job != NULL && db->job->batch != NULL)
		copy_batch(db->job->batch, leases, copy);
	if (db->pending != NULL && db->pending->urge != DATABASE_ON_DEMAND)
		copy_batch(db->pending, leases, copy);
	return copy;
}

void database_backlog_free(struct database_backlog *b)
{
	if (b == NULL)
		return;
	for (size_t i = 0; i < b->count; i++)
		store_kv_unref(b->rows[i].kv);
	free(b->rows);
	free(b);
}
