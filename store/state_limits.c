/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: limits of the state: backlog and durability of the database, quota and alarms, and when to
 * compact.
 *
 * Automatic compaction needs the revision that the store had some minutes ago. Samples of (time,
 * revision, bytes superseded so far) are taken while it changes. When the array is full, the sample
 * goes whose neighbours differ least in age, in proportion: a few cover any age, whatever the rate
 * of changes.
 */
#include <math.h>

#include "store/state_impl.h"

#define SAMPLE_PAUSE_MS  100
#define SAMPLES_PER_AGE  16 /* Resolution of the compaction age. */
#define COMPACT_PAUSE_MS 1000

void state_samples_begin(struct state *st)
{
	st->superseded = st->machine.database_bytes;
	st->database_bytes_seen = st->machine.database_bytes;
	st->samples[0] = (struct sample){ loop_now_ms(st->config.loop), st->machine.revision,
					  st->superseded };
	st->sample_count = 1;
}

/* Samples below the compacted revision select nothing any more. */
static void drop_compacted_samples(struct state *st)
{
	size_t old = 0;

	while (old < st->sample_count - 1 &&
	       st->samples[old].revision < st->machine.compact_revision)
		old++;
	st->sample_count -= old;
	memmove(st->samples, st->samples + old, st->sample_count * sizeof(*st->samples));
}

/* The first and the last sample stay. */
static void drop_closest_sample(struct state *st, uint64_t now_ms)
{
	double closest = INFINITY;
	size_t dropped = 1;

	for (size_t i = 1; i + 1 < st->sample_count; i++) {
		double ratio = (double)(now_ms - st->samples[i - 1].time_ms + SAMPLE_PAUSE_MS) /
			       (double)(now_ms - st->samples[i + 1].time_ms + SAMPLE_PAUSE_MS);

		if (ratio < closest) {
			closest = ratio;
			dropped = i;
		}
	}
	st->sample_count--;
	memmove(st->samples + dropped, st->samples + dropped + 1,
		(st->sample_count - dropped) * sizeof(*st->samples));
}

void state_sample(struct state *st)
{
	const struct sample *last = &st->samples[st->sample_count - 1];
	uint64_t now_ms = loop_now_ms(st->config.loop);

	st->superseded += st->machine.database_bytes - st->database_bytes_seen;
	st->database_bytes_seen = st->machine.database_bytes;
	if (st->machine.revision == last->revision || now_ms < last->time_ms + SAMPLE_PAUSE_MS)
		return;
	if (st->sample_count == SAMPLES_MAX)
		drop_compacted_samples(st);
	if (st->sample_count == SAMPLES_MAX)
		drop_closest_sample(st, now_ms);
	st->samples[st->sample_count++] =
		(struct sample){ now_ms, st->machine.revision, st->superseded };
}

int64_t state_database_backlog(const struct state *st)
{
	return database_backlog(st->database);
}

uint64_t state_durable_index(const struct state *st)
{
	return database_durable_index(st->database);
}

void state_make_durable(struct state *st)
{
	database_make_durable(st->database);
}

int64_t state_live_bytes(const struct state *st)
{
	return st->machine.live_bytes;
}

int64_t state_db_bytes(const struct state *st, int64_t *ret_used)
{
	return database_db_bytes(st->database, ret_used);
}

int64_t state_used_bytes(const struct state *st)
{
	return st->machine.live_bytes + st->machine.database_bytes;
}

void state_shrink(struct state *st, bool requested)
{
	database_shrink(st->database, requested);
}

const struct key_state *state_key_state(const struct state *st)
{
	return &st->machine.keys;
}

bool state_rewrite(struct state *st, int64_t free_bytes)
{
	return database_rewrite(st->database, st->machine.keys.generation, free_bytes);
}

bool state_is_shrinking(const struct state *st)
{
	return database_is_shrinking(st->database);
}

int64_t state_keys(const struct state *st)
{
	return st->machine.tree.count;
}

/* The newest sample that is old enough. */
static int64_t floor_by_age(const struct state *st, int64_t age_ms)
{
	uint64_t now_ms = loop_now_ms(st->config.loop);
	int64_t revision = 0;

	for (size_t i = 0; i < st->sample_count; i++)
		if (st->samples[i].time_ms + (uint64_t)age_ms <= now_ms)
			revision = st->samples[i].revision;
	return revision;
}

/* The part of the quota that live keys leave. Old revisions use some of it until they are compacted. */
static int64_t free_bytes_of(const struct state *st)
{
	return st->config.quota_bytes - st->machine.live_bytes;
}

/*
 * Too many old revisions: the oldest sample that leaves half of the allowed bytes. A quarter of the
 * quota is allowed, but at most half of what is free, and nothing while the quota blocks puts.
 */
static int64_t floor_by_size(const struct state *st)
{
	int64_t allowed =
		state_over_quota(st) ? 0 : min(st->config.quota_bytes / 4, free_bytes_of(st) / 2);

	if (st->config.quota_bytes <= 0 || st->machine.database_bytes <= allowed)
		return 0;
	for (size_t i = 0; i < st->sample_count; i++)
		if (st->superseded - st->samples[i].superseded <= allowed / 2)
			return st->samples[i].revision;
	return 0;
}

int64_t state_compact_wanted(struct state *st, int64_t age_ms)
{
	uint64_t now_ms = loop_now_ms(st->config.loop);
	bool is_urgent =
		st->config.quota_bytes > 0 && 2 * st->machine.database_bytes > free_bytes_of(st);
	uint64_t pause_ms =
		is_urgent ? COMPACT_PAUSE_MS
			  : max((uint64_t)max(age_ms, 0) / SAMPLES_PER_AGE, COMPACT_PAUSE_MS);
	int64_t revision;

	state_sample(st); /* Records the last change before an idle period. */
	if (age_ms < 0 || (st->compacted_ms != 0 && now_ms < st->compacted_ms + pause_ms))
		return 0;
	revision = max(floor_by_age(st, age_ms), floor_by_size(st));
	if (revision <= max(st->machine.compact_revision, (int64_t)1))
		return 0; /* An empty store has revision 1. */
	st->compacted_ms = now_ms;
	return revision;
}

void state_set_limits(struct state *st, int64_t quota_bytes, const char *const *exempt_prefixes,
		      struct store_timeline_config timeline)
{
	st->config.quota_bytes = quota_bytes;
	st->config.exempt_prefixes = exempt_prefixes;
	database_timeline_limit(st->database, timeline);
}

bool state_over_quota(const struct state *st)
{
	return st->config.quota_bytes > 0 && state_used_bytes(st) > st->config.quota_bytes;
}

bool state_alarm_nospace(const struct state *st, uint64_t *ret_member)
{
	for (size_t i = 0; i < st->machine.alarm_count; i++) {
		if (st->machine.alarms[i].type != TRIPOD__LOG__ALARM__TYPE__NOSPACE)
			continue;
		*ret_member = st->machine.alarms[i].member;
		return true;
	}
	return false;
}

static bool txn_has_put(const Tripod__Log__Txn *txn);

static bool ops_have_put(Tripod__Log__Op *const *ops, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (ops[i]->op_case == TRIPOD__LOG__OP__OP_PUT)
			return true;
		if (ops[i]->op_case == TRIPOD__LOG__OP__OP_TXN && txn_has_put(ops[i]->txn))
			return true;
	}
	return false;
}

static bool txn_has_put(const Tripod__Log__Txn *txn)
{
	return ops_have_put(txn->success, txn->n_success) ||
	       ops_have_put(txn->failure, txn->n_failure);
}

static bool is_exempt(const struct state *st, const Tripod__Log__Txn *txn)
{
	const Tripod__Log__Op *op =
		txn->n_success >= 1 && txn->n_failure == 0 ? txn->success[0] : NULL;

	if (st->config.exempt_prefixes == NULL || op == NULL ||
	    op->op_case != TRIPOD__LOG__OP__OP_PUT)
		return false;
	for (const char *const *prefix = st->config.exempt_prefixes; *prefix != NULL; prefix++)
		if (bytes_has_prefix(BYTES(op->put->key.data, op->put->key.len),
				     BYTES_STR(*prefix)))
			return true;
	return false;
}

bool state_refuses(const struct state *st, const Tripod__Log__Command *c)
{
	uint64_t member;

	if (!state_over_quota(st) && !state_alarm_nospace(st, &member))
		return false;
	if (c->body_case == TRIPOD__LOG__COMMAND__BODY_TXN)
		return txn_has_put(c->txn) && !is_exempt(st, c->txn);
	for (size_t i = 0; c->body_case == TRIPOD__LOG__COMMAND__BODY_BATCH && i < c->batch->n_txn;
	     i++)
		if (txn_has_put(c->batch->txn[i]))
			return true;
	return false;
}

struct err *state_check_share(const struct state *st, const Tripod__Log__Put *put,
			      int64_t pending_bytes)
{
	struct quota_put p = { .key = BYTES(put->key.data, put->key.len),
			       .new_bytes = (int64_t)put->value.len };
	const struct store_kv *old = tree_get(st->machine.tree.node, p.key);

	p.old_bytes = old == NULL ? 0 : (int64_t)old->value_len;
	p.free_bytes = free_bytes_of(st) - pending_bytes - (p.new_bytes - p.old_bytes);
	return quota_shares_check(&st->machine.shares, p);
}
