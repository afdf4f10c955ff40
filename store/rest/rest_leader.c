/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the leader begins a rest, makes its steps one at a time, and ends it
 * (docs/internals/rest.md).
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
/* In units of quiet_ms: how long a key stays known, and how often a busy log is examined. */
#define KEY_QUIETS      20
#define LOOKS_PER_QUIET 8
/* For the fields of End and for zlib. */
#define END_MARGIN_BYTES 4096

void rest_leader_deinit(struct rest_leader *l)
{
	for (size_t i = 0; i < l->key_count; i++)
		blob_unref(l->keys[i].key);
	free(l->keys);
	*l = (struct rest_leader){ 0 };
}

/* An End has at most this for the values at Begin, and as much for those of steps. */
static size_t get_bytes_max(const struct store *s)
{
	return min((size_t)LIMIT_REST_BYTES, (size_t)wal_entry_bytes_max(s->wal) / 2) -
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

static bool may_be_rest_entry(struct store *s, uint64_t index)
{
	struct log_entry entry = { 0 };
	scoped_err struct err *e = wal_get(s->wal, index, &entry);
	bool found =
		e != NULL || (entry.kind == WAL_COMMAND && rest_is_entry(blob_bytes(entry.data)));

	blob_unref(entry.data);
	return found;
}

static void enter_term(struct store *s)
{
	struct rest_leader *l = &s->rest.leader;
	uint64_t last = wal_last(s->wal);

	if (l->term == raft_core_term(s->core))
		return;
	rest_leader_deinit(l);
	l->term = raft_core_term(s->core);
	l->busy_ms = loop_now_ms(s->loop);
	l->wait_index = last;
	while (l->wait_index > s->applied && last - l->wait_index < SEARCH_ENTRIES &&
	       !may_be_rest_entry(s, l->wait_index))
		l->wait_index--;
	for (size_t i = 0; i < s->peer_count; i++)
		s->peers[i].rest.state = REST_PEER_UNKNOWN;
}

/* The state rests, and this leader has made no End for it. */
static bool is_resting(const struct store *s)
{
	return rest_of(s)->begin != NULL && rest_of(s)->begin->index != s->rest.leader.ended_index;
}

/* Nothing follows this leader's own Begin in the log. So the members are still the same. */
static bool makes_steps(const struct store *s)
{
	const struct machine_rest *r = rest_of(s);

	return r->holder && r->begin->term == raft_core_term(s->core) &&
	       r->begin->index == raft_core_last(s->core);
}

static bool may_rest(struct store *s)
{
	for (size_t i = 0; i < s->applied_conf.count; i++) {
		uint64_t id = s->applied_conf.members[i].id;
		const struct store_peer *p = store_peer_by_id(s, id);

		if (id != s->meta.raft_id && (p == NULL || p->rest.state != REST_PEER_AGREES))
			return false;
	}
	return !s->closing && !space_is_short(s);
}

/* ---- keys ---- */

static void forget_old_keys(struct store *s)
{
	struct rest_leader *l = &s->rest.leader;
	uint64_t age_ms = (uint64_t)KEY_QUIETS * s->rest.renewals.quiet_ms;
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
static bool note_keys(struct store *s, const struct rest_puts *puts)
{
	struct rest_leader *l = &s->rest.leader;

	forget_old_keys(s);
	for (size_t i = 0; i < puts->count; i++) {
		size_t k = 0;

		while (k < l->key_count && !bytes_eq(blob_bytes(l->keys[k].key), puts->keys[i]))
			k++;
		if (k == LIMIT_REST_KEYS)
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

/* ---- Begin and End ---- */

static bool add_keys(struct store *s, struct arena *a, Tripod__Rest__Begin *begin)
{
	const struct rest_leader *l = &s->rest.leader;
	size_t bytes = 0;

	for (size_t i = 0; i < l->key_count; i++) {
		struct store_kv *kv =
			tree_get(state_machine(s->state)->tree.node, blob_bytes(l->keys[i].key));

		/* End is not encrypted. */
		if (kv == NULL || kv->lease != 0 ||
		    keyring_covers(state_key_state(s->state)->ring, store_kv_key(kv)))
			continue;
		bytes += rest_row_bytes(kv);
		ARENA_GROW_BY_COUNT(a, begin->key, begin->n_key);
		begin->key[begin->n_key++] = (ProtobufCBinaryData){ kv->key_len, kv->data };
	}
	return begin->n_key > 0 && bytes <= get_bytes_max(s);
}

static void add_holders(struct store *s, struct arena *a, Tripod__Rest__Begin *begin)
{
	for (size_t i = 0; i < s->applied_conf.count; i++) {
		Tripod__Rest__Holder *h = ARENA_NEW(a, Tripod__Rest__Holder);
		struct store_peer *p = store_peer_by_id(s, s->applied_conf.members[i].id);

		if (p != NULL && p->witness)
			continue;
		if (p != NULL)
			p->rest.held = 0;
		tripod__rest__holder__init(h);
		h->member = s->applied_conf.members[i].id;
		h->session = p != NULL ? p->rest.session : s->meta.session;
		ARENA_GROW_BY_COUNT(a, begin->holder, begin->n_holder);
		begin->holder[begin->n_holder++] = h;
	}
}

static void begin_if_quiet(struct store *s)
{
	Tripod__Rest__Begin begin = TRIPOD__REST__BEGIN__INIT;
	struct rest_leader *l = &s->rest.leader;
	scoped_arena a = { 0 };

	if (l->renewed_ms <= l->busy_ms + s->rest.renewals.quiet_ms ||
	    s->applied != raft_core_last(s->core) || !may_rest(s) || !can_submit(s))
		return;
	l->renewed_ms = 0;
	begin.revisions = s->rest.renewals.revisions;
	add_holders(s, &a, &begin);
	if (!add_keys(s, &a, &begin) || !submit_entry(s, rest_pack_begin(&begin)))
		return;
	l->wait_index = raft_core_last(s->core);
	l->begun_ms = loop_now_ms(s->loop);
	s->rest.part = REST_AGREED;
}

static void end_rest(struct store *s)
{
	if (!can_submit(s) ||
	    !submit_entry(s, rest_pack_end(state_machine(s->state), &s->rest.renewals,
					   loop_wall_ms(s->loop))))
		return;
	s->rest.leader.ended_index = rest_of(s)->begin->index;
	if (rest_is_unknown(s))
		log_warn("renewals in memory are lost: extending their Leases",
			 LOG_UINT("keys", rest_of(s)->begin->n_key));
}

/* ---- steps ---- */

/* Returns the number of other holders whose newest step is before `before`. */
static size_t find_holders(struct store *s, uint64_t before, struct store_peer **ret)
{
	const Tripod__Rest__Begin *begin = rest_of(s)->begin;
	size_t count = 0;

	for (size_t i = 0; i < begin->n_holder; i++) {
		struct store_peer *p = store_peer_by_id(s, begin->holder[i]->member);

		if (begin->holder[i]->member != s->meta.raft_id &&
		    (p == NULL || p->rest.held < before))
			ret[count++] = p;
	}
	return count;
}

static void send_step(struct store *s)
{
	struct store_peer *peers[CONF_MEMBERS_MAX];
	uint64_t number = rest_of(s)->held->number;

	for (size_t i = find_holders(s, number, peers); i-- > 0;)
		rest_send(s, peers[i], TRIPOD__PEER__REST__TYPE__STEP, number);
}

static void apply_if_all_hold(struct store *s)
{
	struct store_peer *peers[CONF_MEMBERS_MAX];
	const struct machine_rest *r = rest_of(s);

	if (r->held == NULL || find_holders(s, r->held->number, peers) > 0)
		return;
	rest_apply_held(s);
	for (size_t i = find_holders(s, UINT64_MAX, peers); !s->failed && i-- > 0;)
		rest_send(s, peers[i], TRIPOD__PEER__REST__TYPE__APPLY, r->steps);
}

static bool fits_rest(const struct store *s, struct bytes entry, const struct rest_puts *puts)
{
	const struct machine *m = state_machine(s->state);
	const Tripod__Rest__Begin *begin = m->rest.begin;

	for (size_t i = 0; i < puts->count; i++) {
		size_t k = 0;

		while (k < begin->n_key && !bytes_eq(proto_bytes(&begin->key[k]), puts->keys[i]))
			k++;
		if (k == begin->n_key)
			return false;
	}
	return m->revision + (int64_t)puts->count <= begin->revision + begin->revisions &&
	       m->rest.row_bytes + entry.len + puts->count * REST_ROW_BYTES <= get_bytes_max(s) &&
	       loop_now_ms(s->loop) - s->rest.leader.begun_ms < LIMIT_REST_MS;
}

static void make_step(struct store *s, struct bytes entry)
{
	Tripod__Rest__Step step = TRIPOD__REST__STEP__INIT;
	struct blob *packed;
	bool held;

	step.number = rest_of(s)->steps + 1;
	step.revision = state_machine(s->state)->revision;
	step.entry = (ProtobufCBinaryData){ entry.len, (uint8_t *)entry.data };
	packed = rest_pack(&step.base);
	held = state_rest_hold(s->state, blob_bytes(packed));
	ASSERT(held);
	blob_unref(packed);
	s->rest.leader.step_ms = loop_now_ms(s->loop);
	send_step(s);
	raft_loop_turn(s);
}

/* ---- the store's calls ---- */

bool rest_leader_turn(struct store *s)
{
	const struct rest_leader *l = &s->rest.leader;

	if (s->config.witness) /* It proposes nothing about keys. */
		return true;
	enter_term(s);
	if (s->applied < l->wait_index)
		return false;
	if (!is_resting(s)) {
		begin_if_quiet(s);
		return s->applied >= l->wait_index && !s->failed;
	}
	if (!makes_steps(s) || !may_rest(s)) {
		end_rest(s);
		return !is_resting(s);
	}
	apply_if_all_hold(s);
	return rest_of(s)->held == NULL;
}

bool rest_leader_is_awake(struct store *s)
{
	raft_core_now(s->core, loop_now_ms(s->loop));
	return rest_leader_turn(s) && !is_resting(s);
}

static void ask_peers(struct store *s)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].up && s->peers[i].rest.state == REST_PEER_UNKNOWN)
			rest_send(s, &s->peers[i], TRIPOD__PEER__REST__TYPE__ASK, 0);
	}
}

enum rest_route rest_leader_route(struct store *s, struct bytes entry)
{
	const struct store_renewals *renewals = &s->rest.renewals;
	struct rest_leader *l = &s->rest.leader;
	uint64_t now = loop_now_ms(s->loop);
	struct rest_puts puts = { 0 };
	scoped_arena a = { 0 };
	bool renews;

	if (!is_resting(s) &&
	    (!renewals->in_memory || now - l->busy_ms < renewals->quiet_ms / LOOKS_PER_QUIET))
		return REST_TO_LOG;
	renews = rest_find_renewals(state_machine(s->state), renewals, &a, entry, &puts) &&
		 note_keys(s, &puts);
	if (!renews)
		l->busy_ms = now;
	if (is_resting(s) && renews && fits_rest(s, entry, &puts)) {
		make_step(s, entry);
		return REST_TO_MEMORY;
	}
	if (is_resting(s)) {
		end_rest(s);
		return REST_LATER;
	}
	if (now > l->busy_ms + renewals->quiet_ms) {
		l->renewed_ms = now;
		ask_peers(s);
	}
	return REST_TO_LOG;
}

void rest_leader_message(struct store *s, struct store_peer *p, const Tripod__Peer__Rest *m)
{
	enter_term(s);
	if (m->type == TRIPOD__PEER__REST__TYPE__AGREE && p->rest.state == REST_PEER_UNKNOWN &&
	    !is_resting(s) && s->applied >= s->rest.leader.wait_index) {
		p->rest.state = REST_PEER_AGREES;
	} else if (m->type == TRIPOD__PEER__REST__TYPE__LEAVE) {
		p->rest.state = REST_PEER_LEAVES;
		if (conf_find(&s->applied_conf, p->raft_id) == NULL)
			rest_send(s, p, TRIPOD__PEER__REST__TYPE__RELEASE, 0);
		else if (rest_leader_is_awake(s))
			rest_send(s, p, TRIPOD__PEER__REST__TYPE__RELEASE, raft_core_last(s->core));
	} else if (m->type == TRIPOD__PEER__REST__TYPE__HELD && makes_steps(s) &&
		   m->index == rest_of(s)->begin->index) {
		p->rest.held = max(p->rest.held, m->number);
		if (m->number <= rest_of(s)->steps)
			rest_send(s, p, TRIPOD__PEER__REST__TYPE__APPLY, m->number);
	}
}

void rest_leader_tick(struct store *s)
{
	struct rest_leader *l = &s->rest.leader;
	uint64_t now = loop_now_ms(s->loop);

	if (!makes_steps(s) || rest_of(s)->held == NULL)
		return;
	if (now - l->step_ms >= s->config.election_ms) {
		l->busy_ms = now;
		raft_core_now(s->core, now);
		end_rest(s);
	} else if (now - l->step_ms >= s->config.heartbeat_ms / 2) {
		send_step(s);
	}
}
