/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the leader deletes expired Events (api/server/verbs/event_expiry.h).
 *
 *   every master, each round: records the store's revision
 *   the leader, each round:   checks all Events, SLICE in each iteration of the loop
 *                                 -> expired ones: one command of independent transactions
 *                                 -> applied: the next slice
 *
 * The interval is 1/60 of the lifetime. The next round retries what failed.
 */
#define LOG_COMPONENT "control"
#include "base/log.h"
#include "api/server/verbs/event_expiry.h"
#include "master/control/control.h"

#define TTL_MS_DEFAULT (3600 * 1000)
#define SLICE          500
#define SLICE_PAUSE_MS 1    /* Bounds the work of one loop iteration. */
#define LEAD_PAUSE_MS  1000 /* Delay after a change of leader, which has more urgent work. */

struct event_sweep {
	struct control_lane *lane;
	struct event_clock clock;
	struct loop_timer round, slice;
	uint64_t term;   /* 0: another master leads. */
	struct buf next; /* The first key of the next slice; empty: no sweep is running. */
	struct store_write write;
	bool writing;
	struct loop_later later;
};

static void on_closed(struct loop_later *later)
{
	struct event_sweep *s = container_of(later, struct event_sweep, later);

	buf_deinit(&s->next);
	s->lane->closed(s->lane);
	free(s);
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	struct event_sweep *s = container_of(w, struct event_sweep, write);

	s->writing = false;
	if (s->lane->closed != NULL) {
		loop_later(s->lane->loop, &s->later, on_closed);
		return;
	}
	if (result->err != NULL) {
		if (result->err->code != ERR_CONFLICT) /* Another master is the leader now. */
			log_warn("cannot delete expired events", LOG_ERR(result->err));
		buf_reset(&s->next);
	}
	loop_timer_start(&s->slice, 0);
}

static void submit_deletes(struct event_sweep *s, Tripod__Log__TxnBatch *batch)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	command.leader_term = s->term;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_BATCH;
	command.batch = batch;
	s->writing = true;
	s->write = (struct store_write){ .command = &command,
					 .loop = s->lane->loop,
					 .done = on_written };
	store_write_submit(s->lane->config->store, &s->write);
}

/* The next slice begins behind the last key of this one. */
static void advance_sweep(struct event_sweep *s, const struct store_range_result *slice)
{
	struct bytes last;

	buf_reset(&s->next);
	if (!slice->more || slice->kv_count == 0)
		return;
	last = store_kv_key(slice->kvs[slice->kv_count - 1]);
	buf_add(&s->next, last.data, last.len);
	buf_add_byte(&s->next, 0);
}

static void on_slice(struct loop_timer *timer)
{
	struct event_sweep *s = container_of(timer, struct event_sweep, slice);
	Tripod__Log__TxnBatch batch = TRIPOD__LOG__TXN_BATCH__INIT;
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result slice;
	uint64_t now_ms = loop_now_ms(s->lane->loop);
	int64_t wall_ms = loop_wall_ms(s->lane->loop);
	scoped_arena a = { 0 };
	char *end;

	if (s->next.len == 0)
		return;
	arena_init(&a, 65536);
	end = arena_strdup(&a, event_expiry_prefix(&a));
	range.key = (ProtobufCBinaryData){ .len = s->next.len, .data = s->next.data };
	range.range_end = (ProtobufCBinaryData){ .len = strlen(end), .data = (uint8_t *)end };
	end[strlen(end) - 1]++;
	range.limit = SLICE;
	store_range_now(s->lane->config->store, &range, &a, &slice);
	batch.txn = arena_alloc(&a, (slice.kv_count + 1) * sizeof(void *));
	for (size_t i = 0; i < slice.kv_count; i++)
		if (event_expired(&s->clock, slice.kvs[i], now_ms, wall_ms))
			batch.txn[batch.n_txn++] = event_expiry_delete(&a, slice.kvs[i]);
	advance_sweep(s, &slice);
	for (size_t i = 0; i < slice.kv_count; i++)
		store_kv_unref(slice.kvs[i]);
	if (batch.n_txn > 0)
		submit_deletes(s, &batch);
	else
		loop_timer_start(&s->slice, SLICE_PAUSE_MS);
}

/* Does nothing while a sweep is running. */
static void begin_sweep(struct event_sweep *s, uint64_t delay_ms)
{
	scoped_arena a = { 0 };

	if (s->term == 0 || s->writing || s->next.len > 0)
		return;
	arena_init(&a, 256);
	buf_add_str(&s->next, event_expiry_prefix(&a));
	loop_timer_start(&s->slice, delay_ms);
}

static void on_round(struct loop_timer *timer)
{
	struct event_sweep *s = container_of(timer, struct event_sweep, round);

	loop_timer_start(timer, max(s->clock.ttl_ms / EVENT_ROUNDS, (uint64_t)1));
	event_clock_add(&s->clock, loop_now_ms(s->lane->loop),
			store_revision(s->lane->config->store));
	begin_sweep(s, 0);
}

/* ---- the component ---- */

/* The samples were spaced for the former lifetime, so a new one begins without them. */
static void follow_ttl(struct event_sweep *s)
{
	const int64_t ttl_ms = s->lane->config->keys->event_ttl_ms ?: (int64_t)TTL_MS_DEFAULT;

	if ((uint64_t)ttl_ms == s->clock.ttl_ms)
		return;
	s->clock = (struct event_clock){ .ttl_ms = (uint64_t)ttl_ms };
	loop_timer_stop(&s->round);
	if (ttl_ms > 0)
		on_round(&s->round);
}

static void *sweep_open(struct control_lane *l)
{
	struct event_sweep *s = NEW(struct event_sweep);

	s->lane = l;

	loop_timer_init(&s->round, l->loop, on_round);
	loop_timer_init(&s->slice, l->loop, on_slice);
	follow_ttl(s);
	return s;
}

static void sweep_lead(void *component, uint64_t term)
{
	struct event_sweep *s = component;

	follow_ttl(s);
	s->term = term;
	if (s->lane->config->keys->event_ttl_ms >= 0)
		begin_sweep(s, LEAD_PAUSE_MS);
}

static void sweep_stop(void *component)
{
	struct event_sweep *s = component;

	s->term = 0;
	buf_reset(&s->next);
	loop_timer_stop(&s->slice);
}

static void sweep_close(void *component)
{
	struct event_sweep *s = component;

	sweep_stop(s);
	loop_timer_stop(&s->round);
	if (!s->writing)
		loop_later(s->lane->loop, &s->later, on_closed);
}

const struct control_component control_events = { .name = "event-expiry",
						  .open = sweep_open,
						  .lead = sweep_lead,
						  .stop = sweep_stop,
						  .close = sweep_close };
