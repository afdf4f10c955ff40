/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: lease requests. Only the leader knows expiry times: it answers its own requests and those
 * of the other members.
 *
 * Requests wait in s->lease.waiting until there is a leader, then in s->lease.sent, each with a number.
 * Unanswered ones are sent again, since a repeated keep-alive is harmless. The leader checks for
 * expired leases when the state requires it, and revokes them through the log.
 *
 * Only times are requested from the leader. The list of leases and their keys are replicated, so a
 * member adds them from its own state, and messages do not grow with the number of keys.
 *
 * A deposed leader that does not know it yet could promise a TTL that its successor ignores. So an
 * answer becomes valid only after a round of ReadIndex that began later has succeeded in the same
 * term. Then no other leader was elected before the answer, and one elected afterwards extends
 * every lease to its full TTL.
 */
#include "store/store_private.h"

#define ASK_AGAIN_MS 300
#define CHECK_MS_MAX 500 /* A new lease may expire before all others. */
#define EXPIRED_MAX  512

static struct store_lease_request *lease_request_of(struct pending *p)
{
	return p->request;
}

/* The answer is there; it becomes valid after a round of reads (read_ready). */
static void await_read_round(struct store *s, struct pending *p)
{
	list_remove(&p->link);
	p->term = s->leader_term;
	list_push_back(&s->read.waiting, &p->link);
	raft_loop_turn(s);
}

static void answer_as_leader(struct store *s, struct pending *p)
{
	struct store_lease_request time = { .type = lease_request_of(p)->type,
					    .id = lease_request_of(p)->id };

	p->arena = NEW(struct arena);
	arena_init(p->arena, 0);
	if (time.type != STORE_LEASE_LIST)
		state_lease_answer(s->state, &time, p->arena, &p->lease);
	await_read_round(s, p);
}

/* Adds the replicated part, as of the round of reads that has just succeeded. */
static void add_replicated(struct store *s, struct pending *p)
{
	const struct store_lease_request *r = lease_request_of(p);
	struct store_lease_info own;

	if (p->lease.err != NULL || r->type == STORE_LEASE_KEEPALIVE)
		return;
	state_lease_answer(s->state, r, p->arena, &own);
	p->lease.keys = own.keys;
	p->lease.key_count = own.key_count;
	p->lease.leases = own.leases;
	p->lease.lease_count = own.lease_count;
}

void lease_confirmed(struct store *s, struct pending *p)
{
	if (p->term == s->leader_term) {
		add_replicated(s, p);
		pending_answer(p, NULL);
		return;
	}
	arena_deinit(p->arena);
	free(p->arena);
	p->arena = NULL;
	p->lease = (struct store_lease_info){ 0 };
	list_remove(&p->link);
	list_push_back(&s->lease.waiting, &p->link);
	raft_loop_turn(s);
}

static void send_to_leader(struct store *s, struct store_peer *leader, struct pending *p)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Lease l = TRIPOD__PEER__LEASE__INIT;
	const struct store_lease_request *r = lease_request_of(p);

	l.sequence = p->sequence;
	l.type = (Tripod__Peer__Lease__Type)r->type;
	l.id = r->id;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_LEASE;
	m.lease = &l;
	p->sent_ms = loop_now_ms(s->loop);
	raft_send_message(s, leader, &m);
}

void lease_submit(struct store *s, struct pending *p)
{
	list_push_back(&s->lease.waiting, &p->link);
}

void lease_turn(struct store *s)
{
	struct store_peer *leader = s->leader != 0 ? store_peer_by_id(s, s->leader) : NULL;
	bool here = store_leads(s) && s->applied >= s->floor;

	LIST_FOR_SAFE(l, &s->lease.waiting) {
		struct pending *p = container_of(l, struct pending, link);

		if (here || (leader != NULL && lease_request_of(p)->type == STORE_LEASE_LIST)) {
			answer_as_leader(s, p);
		} else if (leader != NULL) {
			list_remove(l);
			list_push_back(&s->lease.sent, l);
			p->sequence = ++s->lease.sequence;
			send_to_leader(s, leader, p);
		}
	}
}

void lease_leader_changed(struct store *s)
{
	list_splice_back(&s->lease.waiting, &s->lease.sent);
	if (store_leads(s))
		loop_timer_start(&s->lease.timer, 0);
	else
		loop_timer_stop(&s->lease.timer);
}

void lease_tick(struct store *s)
{
	struct store_peer *leader = s->leader != 0 ? store_peer_by_id(s, s->leader) : NULL;
	uint64_t now = loop_now_ms(s->loop);

	if (!list_empty(&s->lease.waiting))
		raft_loop_turn(s);
	if (leader == NULL)
		return;
	LIST_FOR(l, &s->lease.sent) {
		struct pending *p = container_of(l, struct pending, link);

		if (now - p->sent_ms >= ASK_AGAIN_MS)
			send_to_leader(s, leader, p);
	}
}

/* ---- expiry, on the leader ---- */

static void revoke_expired(struct loop_timer *timer)
{
	struct store *s = container_of(timer, struct store, lease.timer);
	int64_t ids[EXPIRED_MAX];
	uint64_t next_ms = 0;
	uint64_t delay;
	uint64_t now;
	size_t n;

	if (s->failed || !store_leads(s))
		return;
	if (store_is_disputed(s)) {
		loop_timer_start(&s->lease.timer, CHECK_MS_MAX);
		return;
	}
	/* Revocations must not accumulate while nothing can be proposed. */
	n = state_lease_expired(
		s->state, ids, EXPIRED_MAX - min(s->forward.internal_count, EXPIRED_MAX), &next_ms);
	for (size_t i = 0; i < n; i++) {
		Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
		Tripod__Log__LeaseRevoke revoke = TRIPOD__LOG__LEASE_REVOKE__INIT;

		revoke.id = ids[i];
		command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_REVOKE;
		command.lease_revoke = &revoke;
		forward_internal(s, &command);
	}
	now = loop_now_ms(s->loop);
	delay = next_ms > now ? next_ms - now : 0;
	loop_timer_start(&s->lease.timer, max(min(delay, CHECK_MS_MAX), 20));
}

void lease_init(struct store *s)
{
	list_init(&s->lease.waiting);
	list_init(&s->lease.sent);
	loop_timer_init(&s->lease.timer, s->loop, revoke_expired);
}

/* ---- messages ---- */

static void send_result(struct store *s, struct store_peer *p, uint64_t sequence,
			const struct store_lease_info *info, bool leader)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__LeaseResult r = TRIPOD__PEER__LEASE_RESULT__INIT;

	r.sequence = sequence;
	if (!leader) {
		r.code = TRIPOD__PEER__LEASE_RESULT__CODE__NOT_LEADER;
	} else if (info->err != NULL) {
		r.code = info->err->code == ERR_NOT_FOUND
				 ? TRIPOD__PEER__LEASE_RESULT__CODE__NOT_FOUND
				 : TRIPOD__PEER__LEASE_RESULT__CODE__FAILED;
		r.message = info->err->message;
	} else {
		r.id = info->id;
		r.ttl = info->ttl;
		r.granted_ttl = info->granted_ttl;
	}
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_LEASE_RESULT;
	m.lease_result = &r;
	raft_send_message(s, p, &m);
}

static void on_lease(struct store *s, struct store_peer *p, const Tripod__Peer__Lease *l)
{
	struct store_lease_request request = { .id = l->id };
	struct store_lease_info info = { 0 };
	bool leader = store_serves_as_leader(s) && s->applied >= s->floor && !store_is_disputed(s);

	switch (l->type) {
	case TRIPOD__PEER__LEASE__TYPE__KEEPALIVE:
		request.type = STORE_LEASE_KEEPALIVE;
		break;
	case TRIPOD__PEER__LEASE__TYPE__TTL:
		request.type = STORE_LEASE_TTL;
		break;
	default:
		return;
	}
	if (leader)
		state_lease_answer(s->state, &request, &s->scratch, &info);
	send_result(s, p, l->sequence, &info, leader);
}

static void unpack_info(struct pending *p, const Tripod__Peer__LeaseResult *r)
{
	static struct err not_found =
		ERR_STATIC(ERR_NOT_FOUND, "etcdserver: requested lease not found");
	static struct err failed = ERR_STATIC(ERR_INTERNAL, "the leader could not answer");
	struct store_lease_info *info = &p->lease;

	p->arena = NEW(struct arena);
	arena_init(p->arena, 0);
	if (r->code != TRIPOD__PEER__LEASE_RESULT__CODE__OK) {
		info->err = r->code == TRIPOD__PEER__LEASE_RESULT__CODE__NOT_FOUND ? &not_found
										   : &failed;
		return;
	}
	info->id = r->id;
	info->ttl = r->ttl;
	info->granted_ttl = r->granted_ttl;
}

static void on_result(struct store *s, struct store_peer *p, const Tripod__Peer__LeaseResult *r)
{
	LIST_FOR(l, &s->lease.sent) {
		struct pending *request = container_of(l, struct pending, link);

		if (request->sequence != r->sequence)
			continue;
		if (r->code == TRIPOD__PEER__LEASE_RESULT__CODE__NOT_LEADER)
			return; /* It will be sent again. */
		unpack_info(request, r);
		await_read_round(s, request);
		return;
	}
}

void lease_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m)
{
	if (s->core == NULL)
		return;
	if (m->body_case == TRIPOD__PEER__MESSAGE__BODY_LEASE)
		on_lease(s, p, m->lease);
	else
		on_result(s, p, m->lease_result);
}
