/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: from a write on any member to a log entry.
 *
 *   queue --this is the leader--> one entry for all commands --> PROPOSED  --applied--> answer
 *   queue --leader is known-----> one Forward message to it ---> FORWARDED --applied--> answer
 *
 * A command is always answered when this member applies it, which it recognizes by the request id.
 * So a client that has its answer can read its own write here.
 *
 * While a few entries are uncommitted, new commands are collected, unless there are many. Under
 * load, entries become few and large, so that disks and processors work in batches.
 *
 * Failure modes: a forwarded command may be lost with the leader, the connection, or a dropped
 * message. It is sent again with the same id until it is answered or times out; only its first copy
 * is applied. A proposed command is lost when another leader overwrites its entry, which shows in
 * the log. A fenced command belongs to one term of this member and is neither forwarded nor sent
 * again. If a command times out after it was sent, its outcome is unknown (TIMEOUT).
 */
#include "base/array.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "proto/out/store_numbers.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

/* With so many uncommitted entries, wait for more commands, */
#define UNCOMMITTED_EASY     2
#define UNCOMMITTED_BYTES    (64 * 1024) /* unless there are so many bytes; */
#define UNCOMMITTED_MAX      256         /* never exceed this number. */
#define FORWARD_BYTES_MAX    (1024 * 1024)
#define FORWARD_COMMANDS_MAX 1024
#define HOLD_MS              20
#define TAG_ENTRY_COMMAND    ((NUMBER_OF(log_Entry, command) << 3) | 2)
#define TAG_COMMAND_ID       ((NUMBER_OF(Command, id) << 3) | 2)
#define TAG_MESSAGE_FORWARD  ((NUMBER_OF(Message, forward) << 3) | 2)
#define TAG_FORWARD_TERM     ((NUMBER_OF(Forward, term) << 3) | 0)
#define TAG_FORWARD_COMMAND  ((NUMBER_OF(Forward, command) << 3) | 2)
#define ID_BYTES_MAX         64

METRIC_COUNTER(proposed_entries, "tripod_store_proposed_entries_total",
	       "Log entries proposed by this member");
METRIC_COUNTER(proposed_commands, "tripod_store_proposed_commands_total", "Commands in them");
METRIC_COUNTER(sent_again, "tripod_store_commands_sent_again_total",
	       "Commands sent to a leader again");

/* ---- packing ---- */

/* A packed command in two parts: the request id, and the rest, which the caller's thread packed. */
struct piece {
	uint8_t id[ID_BYTES_MAX]; /* Including tag and length; empty if the body contains it. */
	size_t id_len;
	const uint8_t *body;
	size_t body_len;
};

static void pack_id(const struct store *s, const struct pending *p, struct piece *ret)
{
	Tripod__Log__RequestId id = TRIPOD__LOG__REQUEST_ID__INIT;
	size_t len;

	id.member = s->meta.raft_id;
	id.session = s->meta.session;
	id.sequence = p->sequence;
	id.low_water = s->forward.window.low_water;
	len = tripod__log__request_id__get_packed_size(&id);
	ASSERT(len + 2 <= ID_BYTES_MAX);
	ret->id[0] = TAG_COMMAND_ID;
	ret->id[1] = (uint8_t)len;
	tripod__log__request_id__pack(&id, ret->id + 2);
	ret->id_len = len + 2;
}

static size_t piece_bytes(const struct piece *p)
{
	size_t len = p->id_len + p->body_len;

	return 1 + varint_size(len) + len;
}

static uint8_t *append_piece(uint8_t *at, uint8_t tag, const struct piece *p)
{
	*at++ = tag;
	at += varint_encode(p->id_len + p->body_len, at);
	memcpy(at, p->id, p->id_len);
	memcpy(at + p->id_len, p->body, p->body_len);
	return at + p->id_len + p->body_len;
}

static struct blob *pack_entry(const struct piece *pieces, size_t n, size_t bytes)
{
	struct blob *b = blob_new_uninit(2 + bytes);
	uint8_t *at = b->data;

	*at++ = (NUMBER_OF(log_Entry, format) << 3) | 0;
	*at++ = 1;
	for (size_t i = 0; i < n; i++)
		at = append_piece(at, TAG_ENTRY_COMMAND, &pieces[i]);
	ASSERT(at == b->data + b->len);
	return b;
}

/* ---- queues ---- */

/* The member that takes a write checks the share, because a forwarded command does not say what is charged. */
static struct err *check_share(const struct store *s, const struct pending *p)
{
	const struct store_write *w = p->request;
	const int64_t all_bytes = __atomic_load_n(&s->requests.bytes, __ATOMIC_RELAXED);

	if (w == NULL || w->charged == NULL || state_over_quota(s->state))
		return NULL;
	return state_check_share(s->state, w->charged, all_bytes - (int64_t)p->body_len);
}

void forward_submit(struct store *s, struct pending *p)
{
	p->place = WRITE_QUEUED;
	s->forward.queue_bytes += p->body_len;
	if (p->body_len + 2 * ID_BYTES_MAX > wal_entry_bytes_max(s->wal)) {
		pending_answer(p, &store_err_too_large);
		return;
	}
	if (store_refuses_requests(s)) {
		pending_answer(p, &store_err_no_leader);
		return;
	}
	p->error = check_share(s, p);
	if (p->error != NULL)
		pending_answer(p, p->error);
	else
		list_push_back(&s->forward.queue, &p->link);
}

/* Removes a write that was sent or answered from the queue. */
static void leave_queue(struct store *s, struct pending *p, enum write_place place)
{
	s->forward.queue_bytes -= p->place == WRITE_QUEUED ? p->body_len : 0;
	p->place = place;
}

void forward_remove(struct store *s, struct pending *p)
{
	leave_queue(s, p, WRITE_FORWARDED);
	if (p->sequence != 0)
		forward_window_remove(&s->forward.window, p->sequence);
}

static void queue_again(struct store *s, struct pending *p)
{
	list_remove(&p->link);
	p->place = WRITE_QUEUED;
	s->forward.queue_bytes += p->body_len;
	p->tries++;
	metric_add(&sent_again, 1);
	list_push_front(&s->forward.queue, &p->link);
}

void forward_again(struct store *s)
{
	/* From the back, so that they keep their order in the queue. */
	while (!list_empty(&s->forward.forwarded))
		queue_again(s, container_of(s->forward.forwarded.prev, struct pending, link));
	raft_loop_turn(s);
}

static bool is_overwritten(const struct store *s, const struct pending *p)
{
	uint64_t term = wal_term(s->wal, p->index);

	if (p->fence != 0 && p->index > s->applied)
		/* A later leader may still have the entry. Sending the command again is harmless
		 * then, but refusing it would be wrong. */
		return false;
	if (p->index > wal_last(s->wal))
		return true;
	return term != 0 && term != p->term;
}

/* Finds our entries that were replaced by those of another leader. */
static void find_overwritten(struct store *s)
{
	struct list lost;
	struct list *link;

	list_init(&lost);
	LIST_FOR_SAFE(l, &s->forward.proposed) {
		if (!is_overwritten(s, container_of(l, struct pending, link)))
			continue;
		list_remove(l);
		list_push_front(&lost, l);
	}
	while ((link = list_first(&lost)) != NULL) {
		struct pending *p = container_of(link, struct pending, link);

		if (p->fence != 0)
			pending_answer(p, &store_err_fenced);
		else
			queue_again(s, p);
	}
}

void forward_leader_changed(struct store *s)
{
	s->forward.hold_ms = 0;
	find_overwritten(s);
	if (s->leader != 0)
		forward_again(s);
}

void forward_after_apply(struct store *s)
{
	struct list *first = list_first(&s->forward.proposed);

	if (first != NULL && container_of(first, struct pending, link)->index <= s->applied)
		find_overwritten(s);
	if (s->encryption.held)
		raft_loop_turn(s);
	s->encryption.held = false;
}

void forward_result(void *data, uint64_t sequence, const struct store_result *result)
{
	struct store *s = data;
	struct pending *p = forward_window_find(&s->forward.window, sequence);

	if (p == NULL)
		return;
	if (p->request != NULL)
		p->result = result_copy(result);
	pending_answer(p, NULL);
}

/* ---- on the leader: proposing ---- */

static bool puts_refused(struct store *s, struct bytes body)
{
	ProtobufCAllocator allocator = { .alloc = arena_protobuf_alloc,
					 .free = arena_protobuf_free,
					 .allocator_data = &s->scratch };
	Tripod__Log__Command *command;

	if (!space_is_short(s))
		return false;
	command = tripod__log__command__unpack(&allocator, body.len, body.data);
	return command != NULL && state_refuses(s->state, command);
}

/*
 * Whether one of our own commands may be proposed now; otherwise it has been answered. A command
 * that was sent before may already be in the log and must not be refused any more, because the
 * refusal could be wrong.
 */
static bool check_own_command(struct store *s, struct pending *p)
{
	if (p->tries > 0)
		return true;
	if (p->fence != 0 && p->fence != raft_core_term(s->core)) {
		pending_answer(p, &store_err_fenced);
		return false;
	}
	if (puts_refused(s, BYTES(p->body, p->body_len))) {
		pending_answer(p, &store_err_no_space);
		return false;
	}
	return true;
}

struct batch {
	struct piece *pieces;
	size_t count;
	size_t cap;
	size_t bytes;
	struct list own;     /* Taken from the queue. */
	struct list foreign; /* Taken from the proposals. */
};

static struct piece *batch_next(struct batch *b)
{
	ARRAY_GROW(b->pieces, b->count, b->cap);
	return &b->pieces[b->count];
}

static bool batch_take(struct batch *b, size_t bytes_max)
{
	size_t bytes = piece_bytes(&b->pieces[b->count]);

	if (b->count > 0 && b->bytes + bytes > bytes_max)
		return false;
	b->bytes += bytes;
	b->count++;
	return true;
}

static void set_body(struct store *s, struct piece *piece, struct bytes plain)
{
	struct bytes body = encryption_seal_command(s, plain);

	piece->body = body.data;
	piece->body_len = body.len;
}

/* Adds waiting commands to b; false if it is full. */
static bool gather_own(struct store *s, struct batch *b, size_t bytes_max)
{
	LIST_FOR_SAFE(l, &s->forward.queue) {
		struct pending *p = container_of(l, struct pending, link);
		struct piece *piece;

		if (p->sequence == 0 && forward_window_full(&s->forward.window))
			return true;
		if (!check_own_command(s, p))
			continue;
		if (p->sequence == 0)
			p->sequence = forward_window_add(&s->forward.window, p);
		piece = batch_next(b);
		pack_id(s, p, piece);
		set_body(s, piece, BYTES(p->body, p->body_len));
		if (!batch_take(b, bytes_max))
			return false;
		list_remove(l);
		list_push_back(&b->own, l);
	}
	return true;
}

static void proposal_free(struct store *s, struct proposal *p)
{
	list_remove(&p->link);
	s->forward.proposal_bytes -= p->len;
	s->forward.internal_count -= p->from == NULL;
	free(p);
}

/*
 * Commands of a member that is not in the newest configuration are dropped. The ids of its applied
 * requests are forgotten with its removal, so that one that it repeats would be applied again.
 */
static bool gather_foreign(struct store *s, struct batch *b, size_t bytes_max)
{
	struct conf conf;

	if (list_empty(&s->forward.proposals))
		return true;
	raft_core_conf(s->core, &conf);
	LIST_FOR_SAFE(l, &s->forward.proposals) {
		struct proposal *p = container_of(l, struct proposal, link);
		struct piece *piece;

		if (p->from != NULL && conf_find(&conf, p->member) == NULL) {
			proposal_free(s, p);
			continue;
		}
		piece = batch_next(b);
		piece->id_len = 0;
		set_body(s, piece, BYTES(p->data, p->len));
		if (!batch_take(b, bytes_max))
			return false;
		list_remove(l);
		list_push_back(&b->foreign, l);
	}
	return true;
}

static void batch_submitted(struct store *s, struct batch *b, uint64_t index, bool ok)
{
	struct list *link;

	metric_add(&proposed_entries, ok);
	metric_add(&proposed_commands, ok ? (int64_t)b->count : 0);
	if (!ok)
		list_splice_back(&b->own, &s->forward.queue);
	while ((link = list_pop_front(&b->own)) != NULL) {
		struct pending *p = container_of(link, struct pending, link);

		list_push_back(ok ? &s->forward.proposed : &s->forward.queue, link);
		if (!ok)
			continue;
		leave_queue(s, p, WRITE_PROPOSED);
		p->index = index;
		p->term = raft_core_term(s->core);
	}
	while ((link = list_first(&b->foreign)) != NULL)
		proposal_free(s, container_of(link, struct proposal, link));
	b->count = 0;
	b->bytes = 0;
}

static void batch_held(struct store *s, struct batch *b)
{
	LIST_FOR(l, &b->own)
		leave_queue(s, container_of(l, struct pending, link), WRITE_PROPOSED);
	list_splice_back(&s->idle.writes, &b->own);
	LIST_FOR_SAFE(l, &b->foreign)
		proposal_free(s, container_of(l, struct proposal, link));
}

static void batch_put_back(struct store *s, struct batch *b)
{
	list_splice_back(&b->own, &s->forward.queue);
	list_splice_back(&s->forward.queue, &b->own);
	list_splice_back(&b->foreign, &s->forward.proposals);
	list_splice_back(&s->forward.proposals, &b->foreign);
}

static bool should_wait(const struct store *s)
{
	uint64_t uncommitted = raft_core_last(s->core) - raft_core_commit(s->core);

	if (raft_core_transferring(s->core) || uncommitted >= UNCOMMITTED_MAX)
		return true;
	if (state_database_backlog(s->state) >= LIMIT_DATABASE_BACKLOG_BYTES)
		return true; /* on_database calls again. */
	return uncommitted >= UNCOMMITTED_EASY &&
	       s->forward.queue_bytes + s->forward.proposal_bytes < UNCOMMITTED_BYTES;
}

static void propose_one(struct store *s, struct batch *b, size_t bytes_max)
{
	struct log_entry entry = { .kind = WAL_COMMAND };
	uint64_t index = raft_core_last(s->core) + 1;
	struct raft_fx fx;
	bool ok;

	if (!gather_foreign(s, b, bytes_max) || !gather_own(s, b, bytes_max))
		raft_loop_turn(s); /* Not all fitted: propose the rest. */
	if (b->count == 0)
		return;
	entry.data = pack_entry(b->pieces, b->count, b->bytes);
	switch (idle_leader_route(s, blob_bytes(entry.data))) {
	case IDLE_TO_LOG:
		ok = raft_loop_handle(s, raft_core_submit(s->core, &entry, 1, &fx), &fx);
		if (!s->failed)
			batch_submitted(s, b, index, ok);
		break;
	case IDLE_TO_MEMORY:
		batch_held(s, b);
		break;
	case IDLE_LATER:
		batch_put_back(s, b);
		break;
	}
	blob_unref(entry.data);
}

/* The disk is completely full: neither log nor database can accept more. */
static bool disk_is_full(const struct store *s)
{
	if (wal_short(s->wal) && !wal_fits(s->wal, wal_entry_bytes_max(s->wal), 1))
		return true;
	return s->space.capacity == 0 &&
	       state_database_backlog(s->state) >= LIMIT_DATABASE_BACKLOG_BYTES;
}

static void refuse_all_for_space(struct store *s)
{
	LIST_FOR_SAFE(l, &s->forward.queue) {
		struct pending *p = container_of(l, struct pending, link);

		if (p->tries == 0)
			pending_answer(p, &store_err_no_space);
	}
}

static void propose_all(struct store *s)
{
	size_t bytes_max = wal_entry_bytes_max(s->wal) - 16;
	struct batch b = { 0 };
	bool may_propose = idle_leader_turn(s);

	if (list_empty(&s->forward.queue) && list_empty(&s->forward.proposals))
		return;
	if (disk_is_full(s))
		refuse_all_for_space(s);
	s->encryption.held = encryption_holds_writes(s);
	if (!may_propose || s->encryption.held || should_wait(s))
		return;
	if (!wal_fits(s->wal, bytes_max, 1)) {
		wal_space_check(s->wal);
		return;
	}
	arena_reset(&s->scratch);
	list_init(&b.own);
	list_init(&b.foreign);
	propose_one(s, &b, encryption_begin(s) ? 0 : bytes_max);
	free(b.pieces);
}

/* ---- on a follower: forwarding ---- */

static struct blob *pack_forward(uint64_t term, const struct piece *pieces, size_t n, size_t bytes)
{
	size_t inner = 1 + varint_size(term) + bytes;
	struct blob *b = blob_new_uninit(1 + varint_size(inner) + inner);
	uint8_t *at = b->data;

	*at++ = TAG_MESSAGE_FORWARD;
	at += varint_encode(inner, at);
	*at++ = TAG_FORWARD_TERM;
	at += varint_encode(term, at);
	for (size_t i = 0; i < n; i++)
		at = append_piece(at, TAG_FORWARD_COMMAND, &pieces[i]);
	ASSERT(at == b->data + b->len);
	return b;
}

static bool forward_batch(struct store *s, struct store_peer *leader)
{
	struct batch b = { 0 };
	struct transport_part part;
	struct list *link;
	bool more = false;
	bool sent = false;

	list_init(&b.own);
	LIST_FOR_SAFE(l, &s->forward.queue) {
		struct pending *p = container_of(l, struct pending, link);
		struct piece *piece;

		if (p->fence != 0) {
			pending_answer(p, &store_err_fenced);
			continue;
		}
		if (b.count == FORWARD_COMMANDS_MAX ||
		    (p->sequence == 0 && forward_window_full(&s->forward.window))) {
			more = b.count == FORWARD_COMMANDS_MAX;
			break;
		}
		if (p->sequence == 0)
			p->sequence = forward_window_add(&s->forward.window, p);
		piece = batch_next(&b);
		pack_id(s, p, piece);
		piece->body = p->body;
		piece->body_len = p->body_len;
		if (!batch_take(&b, FORWARD_BYTES_MAX)) {
			more = true;
			break;
		}
		list_remove(l);
		list_push_back(&b.own, l);
	}
	if (b.count > 0) {
		part.blob = pack_forward(s->leader_term, b.pieces, b.count, b.bytes);
		part.bytes = blob_bytes(part.blob);
		sent = s->transport->ops->send(s->transport, leader->name, &part, 1, true);
		blob_unref(part.blob);
	}
	if (!sent)
		list_splice_back(&b.own, &s->forward.queue);
	while ((link = list_pop_front(&b.own)) != NULL) {
		struct pending *p = container_of(link, struct pending, link);

		list_push_back(sent ? &s->forward.forwarded : &s->forward.queue, link);
		if (sent)
			leave_queue(s, p, WRITE_FORWARDED);
		p->sent_ms = loop_now_ms(s->loop);
	}
	free(b.pieces);
	return more && sent;
}

static void send_refused(struct store *s, struct store_peer *p, uint64_t session,
			 uint64_t *sequences, size_t n, Tripod__Peer__ForwardRefused__Code code)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__ForwardRefused r = TRIPOD__PEER__FORWARD_REFUSED__INIT;

	if (n == 0)
		return;
	r.session = session;
	r.code = code;
	r.sequence = sequences;
	r.n_sequence = n;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_FORWARD_REFUSED;
	m.forward_refused = &r;
	raft_send_message(s, p, &m);
}

/* Drops commands that peers sent while this member was the leader. */
static void drop_proposals(struct store *s)
{
	LIST_FOR_SAFE(link, &s->forward.proposals) {
		struct proposal *p = container_of(link, struct proposal, link);

		if (p->from != NULL && p->from->up)
			send_refused(s, p->from, p->session, &p->sequence, 1,
				     TRIPOD__PEER__FORWARD_REFUSED__CODE__NOT_LEADER);
		proposal_free(s, p);
	}
}

void forward_turn(struct store *s)
{
	struct store_peer *leader;

	if (store_leads(s)) {
		propose_all(s);
		return;
	}
	drop_proposals(s);
	leader = s->leader != 0 ? store_peer_by_id(s, s->leader) : NULL;
	if (leader == NULL || list_empty(&s->forward.queue) ||
	    loop_now_ms(s->loop) < s->forward.hold_ms)
		return;
	if (leader->witness && s->publication.status.key_generation != 0)
		return; /* It would refuse the commands, and must not see them. */
	while (forward_batch(s, leader))
		;
}

void forward_tick(struct store *s)
{
	uint64_t now = loop_now_ms(s->loop);
	uint64_t patience = 2 * (uint64_t)s->raft.election_ms;
	struct list *first = list_first(&s->forward.forwarded);

	if (first != NULL && now - container_of(first, struct pending, link)->sent_ms > patience)
		forward_again(s);
	if (!list_empty(&s->forward.queue) || !list_empty(&s->forward.proposals))
		raft_loop_turn(s);
}

/* ---- messages ---- */

static bool take_command(struct store *s, struct store_peer *p, ProtobufCBinaryData packed,
			 uint64_t *ret_session, uint64_t *ret_sequence,
			 Tripod__Peer__ForwardRefused__Code *ret_code)
{
	ProtobufCAllocator allocator = { .alloc = arena_protobuf_alloc,
					 .free = arena_protobuf_free,
					 .allocator_data = &s->scratch };
	/* Every member must be able to decode the log, so commands are checked before they are
	 * appended. */
	const Tripod__Log__Command *c =
		tripod__log__command__unpack(&allocator, packed.len, packed.data);
	struct proposal *proposal;

	*ret_sequence = 0;
	if (c == NULL || c->body_case == TRIPOD__LOG__COMMAND__BODY__NOT_SET || c->id == NULL ||
	    c->id->member != p->raft_id || c->leader_term != 0 ||
	    packed.len + ID_BYTES_MAX > wal_entry_bytes_max(s->wal))
		return false;
	*ret_session = c->id->session;
	*ret_sequence = c->id->sequence;
	*ret_code = TRIPOD__PEER__FORWARD_REFUSED__CODE__NOT_LEADER;
	if (!store_serves_as_leader(s) || raft_core_transferring(s->core) || s->stopping)
		return false;
	*ret_code = TRIPOD__PEER__FORWARD_REFUSED__CODE__BUSY;
	if (s->forward.proposal_bytes + packed.len > (size_t)LIMIT_STORE_PENDING_BYTES)
		return false;
	*ret_code = TRIPOD__PEER__FORWARD_REFUSED__CODE__NO_SPACE;
	if ((space_is_short(s) && state_refuses(s->state, c)) || disk_is_full(s))
		return false;
	proposal = mem_alloc(sizeof(*proposal) + packed.len);
	proposal->from = p;
	proposal->member = p->raft_id;
	proposal->session = c->id->session;
	proposal->sequence = c->id->sequence;
	proposal->len = packed.len;
	memcpy(proposal->data, packed.data, packed.len);
	s->forward.proposal_bytes += packed.len;
	list_push_back(&s->forward.proposals, &proposal->link);
	return true;
}

static void on_forward(struct store *s, struct store_peer *p, const Tripod__Peer__Forward *f)
{
	uint64_t *refused = arena_alloc(&s->scratch, f->n_command * sizeof(*refused) + 1);
	Tripod__Peer__ForwardRefused__Code last = TRIPOD__PEER__FORWARD_REFUSED__CODE__NOT_LEADER;
	uint64_t session = 0;
	size_t n = 0;

	if (s->core == NULL)
		return;
	for (size_t i = 0; i < f->n_command; i++) {
		Tripod__Peer__ForwardRefused__Code code = last;
		uint64_t sequence;

		if (take_command(s, p, f->command[i], &session, &sequence, &code))
			continue;
		if (code != last) {
			send_refused(s, p, session, refused, n, last);
			n = 0;
		}
		last = code;
		if (sequence != 0)
			refused[n++] = sequence;
	}
	send_refused(s, p, session, refused, n, last);
}

static void on_refused(struct store *s, const Tripod__Peer__ForwardRefused *r)
{
	if (r->session != s->meta.session)
		return;
	for (size_t i = r->n_sequence; i > 0; i--) {
		struct pending *p = forward_window_find(&s->forward.window, r->sequence[i - 1]);

		if (p == NULL || p->place != WRITE_FORWARDED)
			continue;
		if (p->tries > 0 && r->code != TRIPOD__PEER__FORWARD_REFUSED__CODE__NOT_LEADER) {
			/* An earlier copy may be in the log: wait for it or for the timeout. */
			continue;
		} else if (r->code == TRIPOD__PEER__FORWARD_REFUSED__CODE__NO_SPACE) {
			pending_answer(p, &store_err_no_space);
		} else if (r->code == TRIPOD__PEER__FORWARD_REFUSED__CODE__BUSY) {
			pending_answer(p, &store_err_too_many);
		} else {
			queue_again(s, p);
			s->forward.hold_ms = loop_now_ms(s->loop) + HOLD_MS;
		}
	}
}

void forward_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m)
{
	if (m->body_case == TRIPOD__PEER__MESSAGE__BODY_FORWARD)
		on_forward(s, p, m->forward);
	else
		on_refused(s, m->forward_refused);
}

/* ---- commands of the store itself ---- */

void forward_internal(struct store *s, const Tripod__Log__Command *command)
{
	size_t len = tripod__log__command__get_packed_size(command);
	struct proposal *p = mem_alloc(sizeof(*p) + len);

	p->from = NULL;
	p->session = 0;
	p->sequence = 0;
	p->len = len;
	tripod__log__command__pack(command, p->data);
	s->forward.proposal_bytes += len;
	s->forward.internal_count++;
	list_push_back(&s->forward.proposals, &p->link);
	raft_loop_turn(s);
}

void forward_own(struct store *s, const Tripod__Log__Command *command)
{
	struct pending *p = pending_new(s, PENDING_WRITE, NULL, s->loop);

	p->body_len = tripod__log__command__get_packed_size(command);
	p->body = mem_alloc(p->body_len);
	tripod__log__command__pack(command, p->body);
	pending_submit(p, 7000);
}

void forward_free(struct store *s)
{
	struct list *link;

	while ((link = list_first(&s->forward.proposals)) != NULL)
		proposal_free(s, container_of(link, struct proposal, link));
	forward_window_deinit(&s->forward.window);
}
