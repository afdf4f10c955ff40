/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: linearizable reads on any member, without disk I/O.
 *
 *   reads --this is the leader--> a round (read_round.c): ConfirmTerm to the voters, majority --> index
 *   reads --leader is known-----> one ReadIndex to the leader, whose round answers it ----------> index
 *   index -> wait until it is applied here -> read memory, on the caller's thread
 *
 * One round or ReadIndex request runs at a time; reads that arrive meanwhile share the next one.
 * The first round of a leader waits until all entries that it had when it was elected are committed
 * (floor); before that it does not know which entries were acknowledged.
 *
 * Messages may be lost, so the current round or request is repeated with each tick, under the same
 * number.
 */
#include "store/store_private.h"

#define AGAIN_MS 60

/* ---- delivering ---- */

/* The index of a read is applied. */
static void range_ready(struct pending *p)
{
	struct store *s = p->s;
	struct store_read *r = p->request;

	if (r->range.revision <= 0) {
		pending_answer(p, NULL); /* read_deliver_range on the caller's loop. */
		return;
	}
	/* The state answers it itself, from the database. */
	p->request = NULL;
	pending_answer(p, NULL);
	state_read_old(s->state, r);
}

void read_ready(struct pending *p)
{
	if (!idle_delays_read(p->s, p))
		read_answer(p);
}

void read_answer(struct pending *p)
{
	struct store *s = p->s;

	if (p->kind == PENDING_READ) {
		range_ready(p);
		return;
	}
	if (p->kind == PENDING_LEASE) {
		lease_confirmed(s, p);
		return;
	}
	p->revision = state_revision(s->state);
	pending_answer(p, NULL);
}

void read_deliver_range(struct pending *p)
{
	struct store_read *r = p->request;
	struct store_range_result result = { .err = p->err };
	struct arena arena;

	if (p->err != NULL) {
		r->done(r, &result);
		return;
	}
	arena_init(&arena, 0);
	state_range_now(p->s->state, &r->range, &arena, &result);
	r->done(r, &result);
	for (size_t i = 0; i < result.kv_count; i++)
		store_kv_unref(result.kvs[i]);
	arena_deinit(&arena);
}

void read_submit(struct store *s, struct pending *p)
{
	if (p->kind == PENDING_READ && ((struct store_read *)p->request)->range.serializable &&
	    !store_hides_state(s)) {
		range_ready(p);
		return;
	}
	if (s->contact_lost || store_refuses_requests(s)) {
		pending_answer(p, &store_err_no_leader);
		return;
	}
	list_push_back(&s->read.waiting, &p->link);
}

/* ---- results of a round or ReadIndex request ---- */

static void answer_foreign(struct store *s, struct pending *p, bool ok, uint64_t index)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__ReadIndexResult r = TRIPOD__PEER__READ_INDEX_RESULT__INIT;

	r.sequence = p->index;
	r.ok = ok;
	r.index = index;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_READ_INDEX_RESULT;
	m.read_index_result = &r;
	raft_send_message(s, p->peer, &m);
	pending_answer(p, NULL);
}

static void release_reads(struct store *s, struct list *reads, uint64_t index)
{
	struct list *link;

	while ((link = list_pop_front(reads)) != NULL) {
		struct pending *p = container_of(link, struct pending, link);

		if (p->kind == PENDING_FOREIGN_READ)
			answer_foreign(s, p, true, index);
		else
			pending_wait_applied(p, index);
	}
}

/* Moves reads back to the front of the queue. */
static void requeue_reads(struct store *s, struct list *reads)
{
	list_splice_back(reads, &s->read.waiting);
	list_splice_back(&s->read.waiting, reads);
}

static void refuse_foreign_reads(struct store *s)
{
	LIST_FOR_SAFE(l, &s->read.waiting) {
		struct pending *p = container_of(l, struct pending, link);

		if (p->kind == PENDING_FOREIGN_READ)
			answer_foreign(s, p, false, 0);
	}
}

/* ---- requests ---- */

static void send_confirm(struct store *s)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__ConfirmTerm c = TRIPOD__PEER__CONFIRM_TERM__INIT;

	c.term = s->read.round.term;
	c.sequence = s->read.round.sequence;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_CONFIRM_TERM;
	m.confirm_term = &c;
	s->read.sent_ms = loop_now_ms(s->loop);
	for (size_t i = 0; i < s->read.round.count; i++) {
		struct store_peer *p = store_peer_by_id(s, s->read.round.voters[i].id);

		if (p != NULL && !s->read.round.voters[i].confirmed)
			raft_send_message(s, p, &m);
	}
}

static void begin_rounds(struct store *s)
{
	struct conf conf;

	while (!s->read.round.active && !list_empty(&s->read.waiting) &&
	       raft_core_commit(s->core) >= s->floor) {
		raft_core_conf(s->core, &conf);
		list_splice_back(&s->read.in_round, &s->read.waiting);
		if (read_round_begin(&s->read.round, raft_core_term(s->core),
				     raft_core_commit(s->core), s->meta.raft_id, &conf))
			release_reads(s, &s->read.in_round, s->read.round.index);
		else
			send_confirm(s);
	}
}

static void send_read_index(struct store *s, struct store_peer *leader)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__ReadIndex r = TRIPOD__PEER__READ_INDEX__INIT;

	r.sequence = s->read.sequence;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_READ_INDEX;
	m.read_index = &r;
	s->read.sent_ms = loop_now_ms(s->loop);
	raft_send_message(s, leader, &m);
}

void read_turn(struct store *s)
{
	struct store_peer *leader;

	if (store_leads(s)) {
		begin_rounds(s);
		return;
	}
	refuse_foreign_reads(s);
	leader = s->leader != 0 ? store_peer_by_id(s, s->leader) : NULL;
	if (leader == NULL || list_empty(&s->read.waiting) || !list_empty(&s->read.sent))
		return;
	list_splice_back(&s->read.sent, &s->read.waiting);
	s->read.sequence++;
	send_read_index(s, leader);
}

void read_tick(struct store *s)
{
	struct store_peer *leader = s->leader != 0 ? store_peer_by_id(s, s->leader) : NULL;

	if (s->contact_lost) {
		/* Refused peers try another member, which may know a leader. */
		requeue_reads(s, &s->read.sent);
		LIST_FOR_SAFE(l, &s->read.waiting)
			pending_answer(container_of(l, struct pending, link), &store_err_no_leader);
		return;
	}
	if (loop_now_ms(s->loop) - s->read.sent_ms < AGAIN_MS)
		return;
	if (s->read.round.active)
		send_confirm(s);
	else if (!list_empty(&s->read.sent) && leader != NULL)
		send_read_index(s, leader);
	else if (!list_empty(&s->read.waiting))
		raft_loop_turn(s);
}

void read_leader_changed(struct store *s)
{
	read_round_abort(&s->read.round);
	requeue_reads(s, &s->read.in_round);
	requeue_reads(s, &s->read.sent);
	s->read.sequence++; /* Late answers are ignored. */
}

/* ---- messages ---- */

static void on_read_index(struct store *s, struct store_peer *p, const Tripod__Peer__ReadIndex *r)
{
	struct pending *read;

	LIST_FOR(l, &s->read.waiting) {
		read = container_of(l, struct pending, link);
		if (read->kind == PENDING_FOREIGN_READ && read->peer == p) {
			read->index = r->sequence; /* A repeated request. */
			return;
		}
	}
	read = pending_new(s, PENDING_FOREIGN_READ, NULL, s->loop);
	read->peer = p;
	read->index = r->sequence;
	__atomic_add_fetch(&s->requests.count, 1, __ATOMIC_RELAXED);
	list_push_back(&s->requests.all, &read->all);
	list_push_back(&s->read.waiting, &read->link);
}

static void on_read_index_result(struct store *s, struct store_peer *p,
				 const Tripod__Peer__ReadIndexResult *r)
{
	if (p->raft_id != s->leader || r->sequence != s->read.sequence || list_empty(&s->read.sent))
		return;
	if (r->ok)
		release_reads(s, &s->read.sent, r->index);
	else
		requeue_reads(s, &s->read.sent);
}

static void on_confirm(struct store *s, struct store_peer *p, const Tripod__Peer__ConfirmTerm *c)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__ConfirmTermResult r = TRIPOD__PEER__CONFIRM_TERM_RESULT__INIT;

	/* The term in memory is also on disk, because it is written before any message of its
	 * step is sent. */
	r.term = c->term;
	r.sequence = c->sequence;
	r.ok = s->core != NULL && raft_core_term(s->core) == c->term;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_CONFIRM_TERM_RESULT;
	m.confirm_term_result = &r;
	raft_send_message(s, p, &m);
}

static void on_confirmed(struct store *s, struct store_peer *p,
			 const Tripod__Peer__ConfirmTermResult *r)
{
	if (!store_leads(s) || raft_core_term(s->core) != r->term)
		return;
	if (read_round_confirm(&s->read.round, p->raft_id, r->term, r->sequence, r->ok))
		release_reads(s, &s->read.in_round, s->read.round.index);
}

void read_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m)
{
	if (s->core == NULL)
		return;
	switch (m->body_case) {
	case TRIPOD__PEER__MESSAGE__BODY_READ_INDEX:
		on_read_index(s, p, m->read_index);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_READ_INDEX_RESULT:
		on_read_index_result(s, p, m->read_index_result);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_CONFIRM_TERM:
		on_confirm(s, p, m->confirm_term);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_CONFIRM_TERM_RESULT:
		on_confirmed(s, p, m->confirm_term_result);
		break;
	default:
		break;
	}
}
