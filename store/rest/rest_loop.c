/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: every member's part in a rest (docs/internals/rest.md).
 *
 *   ASK -> AGREE        before Begin
 *   STEP -> HELD -> APPLY
 *   LEAVE -> RELEASE    before an orderly stop
 *
 * Failure modes: a message that is lost or comes too early is repeated at the next tick, and the
 * leader ends the rest if that does not help.
 */
#include "base/metrics.h"
#include "store/store_private.h"

METRIC_GAUGE(resting, "tripod_store_resting", "1 while renewals of Leases stay in memory");

void store_renewals_set(struct store *s, struct store_renewals renewals)
{
	s->rest.renewals = renewals;
}

struct store_rests store_rests_get(struct store *s)
{
	struct store_rests rests;

	pthread_mutex_lock(&s->publication.lock);
	rests = s->rest.published;
	pthread_mutex_unlock(&s->publication.lock);
	return rests;
}

const struct machine_rest *rest_of(const struct store *s)
{
	return &state_machine(s->state)->rest;
}

static uint64_t get_index(const struct store *s)
{
	return rest_of(s)->begin != NULL ? rest_of(s)->begin->index : 0;
}

bool rest_is_unknown(const struct store *s)
{
	return rest_of(s)->begin != NULL && !rest_of(s)->holder;
}

/* ---- reads and applying ---- */

bool rest_delays_read(struct store *s, struct pending *p)
{
	const struct machine_rest *r = rest_of(s);
	/* The leader that has made a step is the first to apply it. */
	bool may_lag =
		r->held != NULL && !(store_leads(s) && raft_core_term(s->core) == r->begin->term);

	if (!may_lag && !rest_is_unknown(s))
		return false;
	list_push_back(&s->rest.reads, &p->link);
	return true;
}

static void release_reads(struct store *s)
{
	struct list *link;

	while ((link = list_pop_front(&s->rest.reads)) != NULL)
		read_answer(container_of(link, struct pending, link));
}

void rest_after_apply(struct store *s)
{
	const struct store_rests *spans = &rest_of(s)->spans;

	if (s->rest.index == get_index(s) && s->rest.published.latest.to == spans->latest.to)
		return;
	pthread_mutex_lock(&s->publication.lock);
	s->rest.published = *spans;
	pthread_mutex_unlock(&s->publication.lock);
	if (s->rest.index == get_index(s))
		return;
	s->rest.index = get_index(s);
	metric_set(&resting, s->rest.index != 0);
	release_reads(s);
	LIST_FOR_SAFE(l, &s->rest.writes)
		pending_answer(container_of(l, struct pending, link), &store_err_timeout);
	raft_loop_turn(s);
}

void rest_apply_held(struct store *s)
{
	struct err *e = state_rest_apply_held(s->state);

	if (e != NULL) {
		store_fail(s, err_wrap(e, "cannot apply renewals"));
		return;
	}
	rest_after_apply(s);
	release_reads(s);
	pending_release_waiting(s);
	s->publication.dirty = true;
}

/* ---- messages ---- */

void rest_send(struct store *s, struct store_peer *p, Tripod__Peer__Rest__Type type,
	       uint64_t number)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Rest rest = TRIPOD__PEER__REST__INIT;
	struct blob *step = NULL;

	if (p == NULL)
		return;
	rest.type = type;
	rest.session = s->meta.session;
	rest.index = get_index(s);
	rest.number = number;
	if (type == TRIPOD__PEER__REST__TYPE__STEP) {
		step = rest_pack(&rest_of(s)->held->base);
		rest.step = (ProtobufCBinaryData){ step->len, step->data };
	}
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_REST;
	m.rest = &rest;
	raft_send_message(s, p, &m);
	blob_unref(step);
}

/* In a later term this member may have made an End, which must have every step that it holds. */
static bool takes_steps(const struct store *s, const Tripod__Peer__Rest *m)
{
	const struct machine_rest *r = rest_of(s);

	return r->holder && m->index == r->begin->index &&
	       raft_core_term(s->core) == r->begin->term && s->snapshot_in == NULL;
}

static void apply_up_to(struct store *s, uint64_t number)
{
	if (rest_of(s)->held != NULL && rest_of(s)->held->number <= number)
		rest_apply_held(s);
}

static void on_step(struct store *s, struct store_peer *p, const Tripod__Peer__Rest *m)
{
	apply_up_to(s, m->number - 1);
	if (!s->failed && state_rest_hold(s->state, BYTES(m->step.data, m->step.len)))
		rest_send(s, p, TRIPOD__PEER__REST__TYPE__HELD, m->number);
}

static void on_ask(struct store *s, struct store_peer *p)
{
	if (s->closing || !(s->config.witness || s->rest.renewals.in_memory))
		return;
	s->rest.part = REST_AGREED;
	rest_send(s, p, TRIPOD__PEER__REST__TYPE__AGREE, 0);
}

static void release_at(struct store *s, uint64_t index)
{
	s->rest.part = REST_RELEASED;
	s->rest.released_index = index;
}

void rest_message(struct store *s, struct store_peer *p, const Tripod__Peer__Rest *m)
{
	if (s->core == NULL || m->session != p->rest.session)
		return;
	if (store_serves_as_leader(s))
		rest_leader_message(s, p, m);
	else if (m->type == TRIPOD__PEER__REST__TYPE__ASK)
		on_ask(s, p);
	else if (m->type == TRIPOD__PEER__REST__TYPE__STEP && takes_steps(s, m))
		on_step(s, p, m);
	else if (m->type == TRIPOD__PEER__REST__TYPE__APPLY && takes_steps(s, m))
		apply_up_to(s, m->number);
	else if (m->type == TRIPOD__PEER__REST__TYPE__RELEASE && s->closing)
		release_at(s, m->number);
}

void rest_tick(struct store *s)
{
	const struct machine_rest *r = rest_of(s);

	if (store_serves_as_leader(s))
		rest_leader_tick(s);
	else if (r->held != NULL)
		rest_send(s, store_peer_by_id(s, s->leader), TRIPOD__PEER__REST__TYPE__HELD,
			  r->held->number);
	/* After a downgrade, a new member could not apply a log with Begin from its first entry. */
	if (!s->failed && r->steps > 1 && wal_first(s->wal) == 1)
		raft_loop_drop_log(s);
}

bool rest_leave(struct store *s)
{
	struct store_peer *leader = store_peer_by_id(s, s->leader);

	if (s->core == NULL || (s->rest.part == REST_UNINVOLVED && get_index(s) == 0))
		return true;
	if (s->rest.part != REST_RELEASED && store_serves_as_leader(s) && rest_leader_is_awake(s))
		release_at(s, get_index(s) != 0 ? raft_core_last(s->core) : 0);
	if (s->rest.part == REST_RELEASED)
		return s->applied >= s->rest.released_index;
	rest_send(s, leader, TRIPOD__PEER__REST__TYPE__LEAVE, 0);
	return leader == NULL && get_index(s) == 0 && !store_serves_as_leader(s);
}
