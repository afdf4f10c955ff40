/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: every member's part in an idle period (docs/internals/store/idle.md).
 *
 *   ASK -> AGREE        before Begin
 *   STEP -> HELD -> APPLY
 *   LEAVE -> RELEASE    before an orderly stop
 *
 * Failure modes: a message that is lost or comes too early is repeated at the next tick, and the
 * leader ends the idle period if that does not help.
 */
#include "base/metrics.h"
#include "store/store_private.h"

METRIC_GAUGE(resting, "tripod_store_resting", "1 while renewals of Leases stay in memory");

void store_renewals_set(struct store *s, struct store_renewals renewals)
{
	s->idle.renewals = renewals;
}

struct store_idle_periods store_idle_periods_get(struct store *s)
{
	struct store_idle_periods idle_periods;

	pthread_mutex_lock(&s->publication.lock);
	idle_periods = s->idle.published;
	pthread_mutex_unlock(&s->publication.lock);
	return idle_periods;
}

const struct machine_idle *idle_of(const struct store *s)
{
	return &state_machine(s->state)->idle;
}

static uint64_t get_index(const struct store *s)
{
	return idle_of(s)->begin != NULL ? idle_of(s)->begin->index : 0;
}

bool idle_is_unknown(const struct store *s)
{
	return idle_of(s)->begin != NULL && !idle_of(s)->holder;
}

/* ---- reads and applying ---- */

bool idle_delays_read(struct store *s, struct pending *p)
{
	const struct machine_idle *r = idle_of(s);
	/* The leader that has made a step is the first to apply it. */
	bool may_lag =
		r->held != NULL && !(store_leads(s) && raft_core_term(s->core) == r->begin->term);

	if (!may_lag && !idle_is_unknown(s))
		return false;
	list_push_back(&s->idle.reads, &p->link);
	return true;
}

static void release_reads(struct store *s)
{
	struct list *link;

	while ((link = list_pop_front(&s->idle.reads)) != NULL)
		read_answer(container_of(link, struct pending, link));
}

void idle_after_apply(struct store *s)
{
	const struct store_idle_periods *spans = &idle_of(s)->spans;

	if (s->idle.index == get_index(s) && s->idle.published.latest.to == spans->latest.to)
		return;
	pthread_mutex_lock(&s->publication.lock);
	s->idle.published = *spans;
	pthread_mutex_unlock(&s->publication.lock);
	if (s->idle.index == get_index(s))
		return;
	s->idle.index = get_index(s);
	metric_set(&resting, s->idle.index != 0);
	release_reads(s);
	LIST_FOR_SAFE(l, &s->idle.writes)
		pending_answer(container_of(l, struct pending, link), &store_err_timeout);
	raft_loop_turn(s);
}

void idle_apply_held(struct store *s)
{
	struct err *e = state_idle_apply_held(s->state);

	if (e != NULL) {
		store_fail(s, err_wrap(e, "cannot apply renewals"));
		return;
	}
	idle_after_apply(s);
	release_reads(s);
	pending_release_waiting(s);
	s->publication.dirty = true;
}

/* ---- messages ---- */

void idle_send(struct store *s, struct store_peer *p, Tripod__Peer__Idle__Type type,
	       uint64_t number)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Idle idle = TRIPOD__PEER__IDLE__INIT;
	struct blob *step = NULL;

	if (p == NULL)
		return;
	idle.type = type;
	idle.session = s->meta.session;
	idle.index = get_index(s);
	idle.number = number;
	if (type == TRIPOD__PEER__IDLE__TYPE__STEP) {
		step = idle_pack(&idle_of(s)->held->base);
		idle.step = (ProtobufCBinaryData){ step->len, step->data };
	}
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_IDLE;
	m.idle = &idle;
	raft_send_message(s, p, &m);
	blob_unref(step);
}

/* In a later term this member may have made an End, which must have every step that it holds. */
static bool takes_steps(const struct store *s, const Tripod__Peer__Idle *m)
{
	const struct machine_idle *r = idle_of(s);

	return r->holder && m->index == r->begin->index &&
	       raft_core_term(s->core) == r->begin->term && s->snapshot_in == NULL;
}

static void apply_up_to(struct store *s, uint64_t number)
{
	if (idle_of(s)->held != NULL && idle_of(s)->held->number <= number)
		idle_apply_held(s);
}

static void on_step(struct store *s, struct store_peer *p, const Tripod__Peer__Idle *m)
{
	apply_up_to(s, m->number - 1);
	if (!s->failed && state_idle_hold(s->state, BYTES(m->step.data, m->step.len)))
		idle_send(s, p, TRIPOD__PEER__IDLE__TYPE__HELD, m->number);
}

static void on_ask(struct store *s, struct store_peer *p)
{
	if (s->stopping || !(s->config.witness || s->idle.renewals.in_memory))
		return;
	s->idle.part = IDLE_AGREED;
	idle_send(s, p, TRIPOD__PEER__IDLE__TYPE__AGREE, 0);
}

static void release_at(struct store *s, uint64_t index)
{
	s->idle.part = IDLE_RELEASED;
	s->idle.released_index = index;
}

void idle_message(struct store *s, struct store_peer *p, const Tripod__Peer__Idle *m)
{
	if (s->core == NULL || m->session != p->idle.session)
		return;
	if (store_serves_as_leader(s))
		idle_leader_message(s, p, m);
	else if (m->type == TRIPOD__PEER__IDLE__TYPE__ASK)
		on_ask(s, p);
	else if (m->type == TRIPOD__PEER__IDLE__TYPE__STEP && takes_steps(s, m))
		on_step(s, p, m);
	else if (m->type == TRIPOD__PEER__IDLE__TYPE__APPLY && takes_steps(s, m))
		apply_up_to(s, m->number);
	else if (m->type == TRIPOD__PEER__IDLE__TYPE__RELEASE && s->stopping)
		release_at(s, m->number);
}

void idle_tick(struct store *s)
{
	const struct machine_idle *r = idle_of(s);

	if (store_serves_as_leader(s))
		idle_leader_tick(s);
	else if (r->held != NULL)
		idle_send(s, store_peer_by_id(s, s->leader), TRIPOD__PEER__IDLE__TYPE__HELD,
			  r->held->number);
}

bool idle_leave(struct store *s)
{
	struct store_peer *leader = store_peer_by_id(s, s->leader);

	if (s->core == NULL || (s->idle.part == IDLE_UNINVOLVED && get_index(s) == 0))
		return true;
	if (s->idle.part != IDLE_RELEASED && store_serves_as_leader(s) && idle_leader_is_awake(s))
		release_at(s, get_index(s) != 0 ? raft_core_last(s->core) : 0);
	if (s->idle.part == IDLE_RELEASED)
		return s->applied >= s->idle.released_index;
	idle_send(s, leader, TRIPOD__PEER__IDLE__TYPE__LEAVE, 0);
	return leader == NULL && get_index(s) == 0 && !store_serves_as_leader(s);
}
