/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the leader begins an idle period, makes its steps one at a time, and ends it
 * (docs/internals/store/idle.md).
 *
 * Failure modes: all have the same answer, End, after which the log does the work. That includes
 * another write, a member that is missing or slow, a new term, and each limit.
 */
#define LOG_COMPONENT "store"
#include "base/array.h"
#include "base/limits.h"
#include "base/log.h"
#include "store/encryption/keyring.h"
#include "store/range.h"
#include "store/store_private.h"

/* So many entries are read after an election; for earlier ones it waits until they are applied. */
#define SEARCH_ENTRIES 16
/* How long a key stays known, in units of quiet_ms, and how often a busy log is examined. */
#define KEY_QUIETS     20
#define LOOKS_PER_WAIT 2
/* In log entries: the price of an idle period, and the savings from which the wait is brief. */
#define PERIOD_COST 4
#define SAVINGS_MIN 100
#define SAVINGS_MAX 200
/* All writes wait for a step, also those of fencing, so its timeout adapts only so far. */
#define STEP_ADAPTED_MS_MAX 1000u
/* For the fields of End and for zlib. */
#define END_MARGIN_BYTES 4096

void idle_leader_deinit(struct idle_leader *l)
{
	for (size_t i = 0; i < l->key_count; i++)
		blob_unref(l->keys[i].key);
	free(l->keys);
	*l = (struct idle_leader){ 0 };
}

/* An End has at most this for the values at Begin, and as much for those of steps. */
static size_t get_bytes_max(const struct store *s)
{
	return min((size_t)LIMIT_IDLE_BYTES, (size_t)wal_entry_bytes_max(s->wal) / 2) -
	       END_MARGIN_BYTES;
}

static bool submit_entry(struct store *s, struct blob *data)
{
	struct log_entry entry = { .kind = WAL_COMMAND, .data = data };
	struct raft_fx fx;
	bool ok = raft_loop_handle(s, raft_core_submit(s->core, &entry, 1, &fx), &fx);

	blob_unref(data);
	return ok;
}

static bool can_submit(const struct store *s)
{
	return !raft_core_transferring(s->core) && wal_fits(s->wal, 2 * get_bytes_max(s), 1);
}

/* ---- a new term ---- */

static bool may_be_idle_entry(struct store *s, uint64_t index)
{
	struct log_entry entry = { 0 };
	scoped_err struct err *e = wal_get(s->wal, index, &entry);
	bool found =
		e != NULL || (entry.kind == WAL_COMMAND && idle_is_entry(blob_bytes(entry.data)));

	blob_unref(entry.data);
	return found;
}

static void enter_term(struct store *s)
{
	struct idle_leader *l = &s->idle.leader;
	uint64_t last = wal_last(s->wal);

	if (l->term == raft_core_term(s->core))
		return;
	idle_leader_deinit(l);
	l->term = raft_core_term(s->core);
	l->busy_ms = loop_now_ms(s->loop);
	l->wait_index = last;
	while (l->wait_index > s->applied && last - l->wait_index < SEARCH_ENTRIES &&
	       !may_be_idle_entry(s, l->wait_index))
		l->wait_index--;
	for (size_t i = 0; i < s->peer_count; i++)
		s->peers[i].idle.state = IDLE_PEER_UNKNOWN;
}

/* The state is idle, and this leader has made no End for it. */
static bool is_idle(const struct store *s)
{
	return idle_of(s)->begin != NULL && idle_of(s)->begin->index != s->idle.leader.ended_index;
}

/* Nothing follows this leader's own Begin in the log. So the members are still the same. */
static bool makes_steps(const struct store *s)
{
	const struct machine_idle *r = idle_of(s);

	return r->holder && r->begin->term == raft_core_term(s->core) &&
	       r->begin->index == raft_core_last(s->core);
}

static bool may_idle(struct store *s)
{
	for (size_t i = 0; i < s->applied_conf.count; i++) {
		uint64_t id = s->applied_conf.members[i].id;
		const struct store_peer *p = store_peer_by_id(s, id);

		if (id != s->meta.raft_id && (p == NULL || p->idle.state != IDLE_PEER_AGREES))
			return false;
		if (p != NULL && !p->witness && space_peer_is_full(p))
			return false;
	}
	return !s->stopping && !space_is_short(s);
}

/* ---- keys ---- */

static void forget_old_keys(struct store *s)
{
	struct idle_leader *l = &s->idle.leader;
	uint64_t age_ms = (uint64_t)KEY_QUIETS * s->idle.renewals.quiet_ms;
	size_t kept = 0;

	for (size_t i = 0; i < l->key_count; i++) {
		if (loop_now_ms(s->loop) - l->keys[i].renewed_ms <= age_ms)
			l->keys[kept++] = l->keys[i];
		else
			blob_unref(l->keys[i].key);
	}
	l->key_count = kept;
}

/* False: there are too many. */
static bool note_keys(struct store *s, const struct idle_puts *puts)
{
	struct idle_leader *l = &s->idle.leader;

	forget_old_keys(s);
	for (size_t i = 0; i < puts->count; i++) {
		size_t k = 0;

		while (k < l->key_count && !bytes_eq(blob_bytes(l->keys[k].key), puts->keys[i]))
			k++;
		if (k == LIMIT_IDLE_KEYS)
			return false;
		if (k == l->key_count) {
			l->key_count++;
			ARRAY_RESIZE(l->keys, l->key_count);
			l->keys[k].key = blob_new(puts->keys[i].data, puts->keys[i].len);
		}
		l->keys[k].renewed_ms = loop_now_ms(s->loop);
	}
	return true;
}

/* ---- when to begin: this affects only the cost ---- */

static uint32_t pick_quiet_ms(const struct store *s)
{
	const struct store_renewals *r = &s->idle.renewals;

	return r->brief_ms > 0 && s->idle.leader.savings >= SAVINGS_MIN ? r->brief_ms : r->quiet_ms;
}

static void count_renewal(struct store *s)
{
	struct idle_leader *l = &s->idle.leader;

	if (loop_now_ms(s->loop) <= l->busy_ms + s->idle.renewals.brief_ms)
		return;
	l->run++;
	l->savings = min(l->savings + 1, (uint32_t)SAVINGS_MAX);
}

static void count_interruption(struct store *s, uint32_t cost)
{
	struct idle_leader *l = &s->idle.leader;

	if (l->run > 0)
		l->savings -= min(l->savings, cost);
	l->run = 0;
	l->busy_ms = loop_now_ms(s->loop);
}

/* ---- Begin and End ---- */

static bool add_keys(struct store *s, struct arena *a, Tripod__Idle__Begin *begin)
{
	const struct idle_leader *l = &s->idle.leader;
	size_t bytes = 0;

	for (size_t i = 0; i < l->key_count; i++) {
		struct store_kv *kv =
			tree_get(state_machine(s->state)->tree.node, blob_bytes(l->keys[i].key));

		/* End is not encrypted. */
		if (kv == NULL || kv->lease != 0 ||
		    keyring_covers(state_key_state(s->state)->ring, store_kv_key(kv)))
			continue;
		bytes += idle_row_bytes(kv);
		ARENA_GROW_BY_COUNT(a, begin->key, begin->n_key);
		begin->key[begin->n_key++] = (ProtobufCBinaryData){ kv->key_len, kv->data };
	}
	return begin->n_key > 0 && bytes <= get_bytes_max(s);
}

static void add_holders(struct store *s, struct arena *a, Tripod__Idle__Begin *begin)
{
	for (size_t i = 0; i < s->applied_conf.count; i++) {
		Tripod__Idle__Holder *h = ARENA_NEW(a, Tripod__Idle__Holder);
		struct store_peer *p = store_peer_by_id(s, s->applied_conf.members[i].id);

		if (p != NULL && p->witness)
			continue;
		if (p != NULL)
			p->idle.held = 0;
		tripod__idle__holder__init(h);
		h->member = s->applied_conf.members[i].id;
		h->session = p != NULL ? p->idle.session : s->meta.session;
		ARENA_GROW_BY_COUNT(a, begin->holder, begin->n_holder);
		begin->holder[begin->n_holder++] = h;
	}
}

static void begin_if_quiet(struct store *s)
{
	Tripod__Idle__Begin begin = TRIPOD__IDLE__BEGIN__INIT;
	struct idle_leader *l = &s->idle.leader;
	scoped_arena a = { 0 };

	if (l->renewed_ms <= l->busy_ms + pick_quiet_ms(s) ||
	    s->applied != raft_core_last(s->core) || !may_idle(s) || !can_submit(s))
		return;
	l->renewed_ms = 0;
	begin.revisions = s->idle.renewals.revisions;
	add_holders(s, &a, &begin);
	if (!add_keys(s, &a, &begin) || !submit_entry(s, idle_pack_begin(&begin)))
		return;
	l->wait_index = raft_core_last(s->core);
	l->begun_ms = loop_now_ms(s->loop);
	s->idle.part = IDLE_AGREED;
}

static void end_idle(struct store *s)
{
	if (!can_submit(s) ||
	    !submit_entry(s, idle_pack_end(state_machine(s->state), &s->idle.renewals,
					   loop_wall_ms(s->loop))))
		return;
	s->idle.leader.ended_index = idle_of(s)->begin->index;
	if (idle_is_unknown(s))
		log_warn("renewals in memory are lost: extending their Leases",
			 LOG_UINT("keys", idle_of(s)->begin->n_key));
}

/* ---- steps ---- */

/* Returns the number of other holders whose newest step is before `before`. */
static size_t find_holders(struct store *s, uint64_t before, struct store_peer **ret)
{
	const Tripod__Idle__Begin *begin = idle_of(s)->begin;
	size_t count = 0;

	for (size_t i = 0; i < begin->n_holder; i++) {
		struct store_peer *p = store_peer_by_id(s, begin->holder[i]->member);

		if (begin->holder[i]->member != s->meta.raft_id &&
		    (p == NULL || p->idle.held < before))
			ret[count++] = p;
	}
	return count;
}

static void send_step(struct store *s)
{
	struct store_peer *peers[CONF_MEMBERS_MAX];
	uint64_t number = idle_of(s)->held->number;

	for (size_t i = find_holders(s, number, peers); i-- > 0;)
		idle_send(s, peers[i], TRIPOD__PEER__IDLE__TYPE__STEP, number);
}

static void apply_if_all_hold(struct store *s)
{
	struct store_peer *peers[CONF_MEMBERS_MAX];
	const struct machine_idle *r = idle_of(s);

	if (r->held == NULL || find_holders(s, r->held->number, peers) > 0)
		return;
	idle_apply_held(s);
	for (size_t i = find_holders(s, UINT64_MAX, peers); !s->failed && i-- > 0;)
		idle_send(s, peers[i], TRIPOD__PEER__IDLE__TYPE__APPLY, r->steps);
}

static bool fits_idle(const struct store *s, struct bytes entry, const struct idle_puts *puts)
{
	const struct machine *m = state_machine(s->state);
	const Tripod__Idle__Begin *begin = m->idle.begin;

	for (size_t i = 0; i < puts->count; i++) {
		size_t k = 0;

		while (k < begin->n_key && !bytes_eq(proto_bytes(&begin->key[k]), puts->keys[i]))
			k++;
		if (k == begin->n_key)
			return false;
	}
	return m->revision + (int64_t)puts->count <= begin->revision + begin->revisions &&
	       m->idle.row_bytes + entry.len + puts->count * IDLE_ROW_BYTES <= get_bytes_max(s) &&
	       loop_now_ms(s->loop) - s->idle.leader.begun_ms < LIMIT_IDLE_MS;
}

static void make_step(struct store *s, struct bytes entry)
{
	Tripod__Idle__Step step = TRIPOD__IDLE__STEP__INIT;
	struct blob *packed;
	bool held;

	step.number = idle_of(s)->steps + 1;
	step.revision = state_machine(s->state)->revision;
	step.entry = (ProtobufCBinaryData){ entry.len, (uint8_t *)entry.data };
	packed = idle_pack(&step.base);
	held = state_idle_hold(s->state, blob_bytes(packed));
	ASSERT(held);
	blob_unref(packed);
	s->idle.leader.step_ms = loop_now_ms(s->loop);
	send_step(s);
	raft_loop_turn(s);
}

/* ---- the store's calls ---- */

bool idle_leader_turn(struct store *s)
{
	const struct idle_leader *l = &s->idle.leader;

	if (s->config.witness) /* It proposes nothing about keys. */
		return true;
	enter_term(s);
	if (s->applied < l->wait_index)
		return false;
	if (!is_idle(s)) {
		begin_if_quiet(s);
		return s->applied >= l->wait_index && !s->failed;
	}
	if (!makes_steps(s) || !may_idle(s)) {
		end_idle(s);
		return !is_idle(s);
	}
	apply_if_all_hold(s);
	return idle_of(s)->held == NULL;
}

bool idle_leader_is_awake(struct store *s)
{
	raft_core_now(s->core, loop_now_ms(s->loop));
	return idle_leader_turn(s) && !is_idle(s);
}

static void ask_peers(struct store *s)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].up && s->peers[i].idle.state == IDLE_PEER_UNKNOWN)
			idle_send(s, &s->peers[i], TRIPOD__PEER__IDLE__TYPE__ASK, 0);
	}
}

enum idle_route idle_leader_route(struct store *s, struct bytes entry)
{
	const struct store_renewals *renewals = &s->idle.renewals;
	struct idle_leader *l = &s->idle.leader;
	uint64_t now = loop_now_ms(s->loop);
	struct idle_puts puts = { 0 };
	scoped_arena a = { 0 };
	bool renews;

	if (!is_idle(s) &&
	    (!renewals->in_memory ||
	     now - l->busy_ms < (renewals->brief_ms ?: renewals->quiet_ms) / LOOKS_PER_WAIT))
		return IDLE_TO_LOG;
	renews = idle_find_renewals(state_machine(s->state), renewals, &a, entry, &puts) &&
		 note_keys(s, &puts);
	if (renews)
		count_renewal(s);
	else
		count_interruption(s, PERIOD_COST);
	if (is_idle(s) && renews && fits_idle(s, entry, &puts)) {
		make_step(s, entry);
		return IDLE_TO_MEMORY;
	}
	if (is_idle(s)) {
		end_idle(s);
		return IDLE_LATER;
	}
	if (now > l->busy_ms + pick_quiet_ms(s)) {
		l->renewed_ms = now;
		ask_peers(s);
	}
	return IDLE_TO_LOG;
}

void idle_leader_message(struct store *s, struct store_peer *p, const Tripod__Peer__Idle *m)
{
	enter_term(s);
	if (m->type == TRIPOD__PEER__IDLE__TYPE__AGREE && p->idle.state == IDLE_PEER_UNKNOWN &&
	    !is_idle(s) && s->applied >= s->idle.leader.wait_index) {
		p->idle.state = IDLE_PEER_AGREES;
	} else if (m->type == TRIPOD__PEER__IDLE__TYPE__LEAVE) {
		p->idle.state = IDLE_PEER_LEAVES;
		if (conf_find(&s->applied_conf, p->raft_id) == NULL)
			idle_send(s, p, TRIPOD__PEER__IDLE__TYPE__RELEASE, 0);
		else if (idle_leader_is_awake(s))
			idle_send(s, p, TRIPOD__PEER__IDLE__TYPE__RELEASE, raft_core_last(s->core));
	} else if (m->type == TRIPOD__PEER__IDLE__TYPE__HELD && makes_steps(s) &&
		   m->index == idle_of(s)->begin->index) {
		p->idle.held = max(p->idle.held, m->number);
		if (m->number <= idle_of(s)->steps)
			idle_send(s, p, TRIPOD__PEER__IDLE__TYPE__APPLY, m->number);
	}
}

void idle_leader_tick(struct store *s)
{
	struct idle_leader *l = &s->idle.leader;
	uint64_t now = loop_now_ms(s->loop);
	uint32_t limit_ms = max(s->config.election_ms, STEP_ADAPTED_MS_MAX);

	if (!makes_steps(s) || idle_of(s)->held == NULL)
		return;
	/* After a stall of this process, the answers are still to be read. */
	if (now - l->step_ms >= min(s->raft.election_ms, limit_ms) && !s->tick_skipped) {
		log_info("a master is slow: renewals go to disk", LOG_UINT("ms", now - l->step_ms));
		/* Clients have waited, so twice in a row brings the long wait back. */
		count_interruption(s, SAVINGS_MAX - SAVINGS_MIN);
		raft_core_now(s->core, now);
		end_idle(s);
	} else if (now - l->step_ms >= s->config.heartbeat_ms / 2) {
		send_step(s);
	}
}
