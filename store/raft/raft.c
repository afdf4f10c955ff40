/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the adapter for libraft 0.22.
 *
 * The library's core is a step function: event in, update out. This file uses functions, events and
 * updates. Of struct raft it reads two fields that raft.h documents, the current configuration and the
 * index of an uncommitted one, and sets the tracer, which the application may choose but for which
 * there is no function: the default one formats every message, in memory that all threads share. It
 * also replaces the configuration while a vote is decided (step_as_voter).
 * Everything else that the core does not report is kept in struct raft_core.
 *
 * The header does not document ownership, and the packaged library has no assertions. These are the
 * assumptions, which raft_library.c checks at start:
 *
 *   - structs are cleared before raft_init, events before use;
 *   - the entries of an AppendEntries need a `batch` from raft_malloc, which the core frees unless
 *     the update has entries. It gets a dummy of one byte, which is freed here exactly when the core
 *     does not; the real data are in our blobs;
 *   - the no-op of a new leader is allocated by the core, and its batch must be freed here; it is the
 *     only entry in an update that was not in the event;
 *   - the core takes ownership of configurations passed with START, CONFIGURATION, SNAPSHOT and
 *     INSTALL; that of an install returns in the update and is passed again with PERSISTED_SNAPSHOT;
 *   - arrays passed with an event must live until the update was handled: they are kept here;
 *   - messages in an update are valid until the next step: they are converted at once.
 *
 * Defects of the core are avoided: it never sees malformed messages, appends that overlap the
 * marker, configurations in the middle of a message, or commit and match indexes that go back
 * (raft_check.c); it is made to repeat snapshot requests (keep_install), and to transfer leadership
 * only to a member with the whole log (hold_transfer); vote results are dropped unless this member is
 * a candidate, because the core reads the wrong member of a union; a denied pre-vote has the voter's
 * term (tell_newer_term). Around changes of membership, a standby votes (step_as_voter), a
 * configuration is committed before the next one arrives (commit_previous_conf), and a sole voter
 * starts in a new term (is_sole_voter). Callers change at most one voter at a time. A timeout may be
 * reported late, never early.
 */
#include "base/array.h"
#include "store/raft/raft_message.h"

_Static_assert(RAFT_VERSION_NUMBER >= 2201 && RAFT_VERSION_NUMBER < 2300,
	       "this adapter knows the step interface of libraft 0.22 only");
_Static_assert((int)RAFT_COMMAND == (int)WAL_COMMAND && (int)RAFT_BARRIER == (int)WAL_BARRIER &&
		       (int)RAFT_CHANGE == (int)WAL_CHANGE,
	       "the log uses libraft's numbers");
_Static_assert((int)RAFT_STANDBY == (int)CONF_STANDBY && (int)RAFT_VOTER == (int)CONF_VOTER &&
		       (int)RAFT_SPARE == (int)CONF_SPARE,
	       "so do configurations");

#define INFLIGHT_ENTRIES_MAX 4096
/* The sender supervises transfers; the core must not abort them. */
#define INSTALL_TIMEOUT_MS (6u * 3600 * 1000)
/* Further election timeouts that a witness waits for a master to win. */
#define WITNESS_TIMEOUTS 4

/* The core copies and compares it; nothing reads it. */
static const char peer_address[] = "peer";

/* The marker last requested as a snapshot by a follower; 0 = none, or already refused. */
struct install_request {
	uint64_t peer;
	uint64_t term;
	uint64_t index;
};

struct raft_core {
	struct raft raft;
	struct raft_core_config config;
	uint64_t now;
	uint64_t heard;
	uint64_t leader_commit; /* The newest that a leader has sent. */
	/* The first append of the newest leader: its term, and the entry before its own. */
	uint64_t first_append_term, first_append_index;
	/* The core still has a leader from which no message arrives: others may get our vote. */
	bool leader_forgotten;
	uint32_t election_ms;         /* In use: config.election_ms, or a shorter one. */
	uint64_t election_not_before; /* A follower becomes candidate at this time or later. */
	uint64_t deferred_until;      /* By raft_core_defer_election. */
	uint64_t marker;
	uint64_t marker_term;
	uint64_t trail_offset; /* Entries up to this one left the log. */
	uint64_t last_stored;
	struct raft_rpc held_transfer; /* TimeoutNow; peer 0 = none. */
	uint16_t capacity;
	struct raft_entry *entries; /* Of the current event: */
	size_t entry_cap;
	struct raft_rpc *messages; /* Of the last update: */
	size_t message_cap;
	struct log_entry barrier; /* Entry with which this leader's term began. */
	struct install_request installs[CONF_MEMBERS_MAX];
	struct raft_snapshot_metadata install; /* Of the last update. */
	bool installing;                       /* Until raft_core_installed. */
};

struct raft_core *raft_core_new(const struct raft_core_config *config)
{
	struct raft_core *c = NEW(struct raft_core);
	int rv;

	c->config = *config;
	c->election_ms = config->election_ms;
	rv = raft_init(&c->raft, NULL, NULL, config->id, config->name);
	ASSERT(rv == 0);
	c->raft.tracer = NULL;
	raft_seed(&c->raft, config->seed);
	raft_set_election_timeout(&c->raft, config->election_ms);
	raft_set_heartbeat_timeout(&c->raft, config->heartbeat_ms);
	raft_set_install_snapshot_timeout(&c->raft, INSTALL_TIMEOUT_MS);
	raft_set_pre_vote(&c->raft, true);
	raft_set_max_inflight_entries(&c->raft, INFLIGHT_ENTRIES_MAX);
	return c;
}

void raft_core_free(struct raft_core *c)
{
	if (c == NULL)
		return;
	raft_close(&c->raft, NULL);
	free(c->entries);
	free(c->messages);
	free(c);
}

void raft_core_now(struct raft_core *c, uint64_t now_ms)
{
	c->now = max(c->now, now_ms);
}

void raft_core_capacity(struct raft_core *c, uint16_t capacity)
{
	c->capacity = capacity;
}

/* ---- conversion ---- */

/* The bytes have been checked by conf_decode; the core's decoder does not check them. */
static void decode_conf(struct bytes conf, struct raft_configuration *ret)
{
	struct raft_buffer buf = { .base = (void *)conf.data, .len = conf.len };
	int rv = raft_configuration_decode(&buf, ret);

	ASSERT(rv == 0);
}

static struct raft_entry *translate_entries(struct raft_core *c, const struct log_entry *entries,
					    size_t n, void *batch)
{
	if (n > c->entry_cap) {
		c->entry_cap = max(n, 2 * c->entry_cap);
		ARRAY_RESIZE(c->entries, c->entry_cap);
	}
	for (size_t i = 0; i < n; i++) {
		const struct log_entry *from = &entries[i];
		struct raft_entry *to = &c->entries[i];

		*to = (struct raft_entry){ .term = from->term,
					   .type = (enum raft_entry_type)from->kind,
					   .batch = batch };
		if (from->kind == WAL_CHANGE)
			to->buf = (struct raft_buffer){ .base = from->data->data,
							.len = from->data->len };
	}
	return c->entries;
}

static void record_install(struct raft_core *c, const struct raft_rpc *rpc)
{
	struct install_request *place = &c->installs[0];

	for (size_t i = 0; i < ARRAY_SIZE(c->installs); i++) {
		struct install_request *a = &c->installs[i];

		if (a->peer == rpc->peer) {
			place = a;
			break;
		}
		if (a->index == 0 || a->term < rpc->term)
			place = a;
	}
	*place = (struct install_request){ rpc->peer, rpc->term, rpc->install.index };
}

/*
 * "The prior leader updates the target server's log to match its own [...]. The prior leader sends a
 * TimeoutNow request to the target server" (Raft thesis, section 3.10). The core sends it when the
 * target has acknowledged any entry; the target would ignore it then, and the transfer would fail
 * after an election timeout. So the message is kept until the target has the whole log, which does
 * not grow during a transfer.
 */
static bool hold_transfer(struct raft_core *c, const struct raft_rpc *rpc)
{
	if (rpc->type != RAFT_RPC_TIMEOUT_NOW || raft_core_match(c, rpc->peer) == raft_core_last(c))
		return false;
	c->held_transfer = *rpc;
	return true;
}

/* Adds the kept TimeoutNow to fx when it is due. Drops it when the transfer has ended. */
static void release_transfer(struct raft_core *c, struct raft_fx *fx)
{
	const struct raft_rpc *held = &c->held_transfer;

	if (held->peer == 0)
		return;
	if (raft_transferee(&c->raft) == held->peer) {
		if (raft_core_match(c, held->peer) != raft_core_last(c))
			return;
		c->messages[fx->message_count++] = *held;
		fx->messages = c->messages;
	}
	c->held_transfer.peer = 0;
}

/* For n messages and a kept TimeoutNow. */
static void reserve_messages(struct raft_core *c, size_t n)
{
	if (n + 1 <= c->message_cap)
		return;
	c->message_cap = n + 1;
	ARRAY_RESIZE(c->messages, c->message_cap);
}

static void translate_messages(struct raft_core *c, const struct raft_update *update,
			       struct raft_fx *fx)
{
	size_t n = update->flags & (RAFT_UPDATE_MESSAGES) ? update->messages.n : 0;

	reserve_messages(c, n);
	for (size_t i = 0; i < n; i++) {
		struct raft_rpc *rpc = &c->messages[fx->message_count];

		*rpc = raft_message_read(&update->messages.batch[i]);
		if (hold_transfer(c, rpc))
			continue;
		fx->message_count++;
		if (rpc->type == RAFT_RPC_INSTALL)
			record_install(c, rpc);
	}
	fx->messages = c->messages;
	release_transfer(c, fx);
}

/* ---- stepping ---- */

static struct err *submit_error(int rv)
{
	static struct err not_leader = ERR_STATIC(ERR_NOT_LEADER, "not the leader");
	static struct err cannot = ERR_STATIC(ERR_UNAVAILABLE, "raft cannot do this now");

	return rv == RAFT_NOTLEADER ? &not_leader : &cannot;
}

/* Finds the entries that the core appends to the log: a part of `ours`, those of the event, or the
 * no-op of a new leader. */
static void translate_entry_update(struct raft_core *c, const struct raft_update *update,
				   const struct log_entry *ours, struct raft_fx *fx)
{
	if (!(update->flags & (RAFT_UPDATE_ENTRIES)))
		return;
	fx->append_index = update->entries.index;
	fx->append_count = update->entries.n;
	/* Entries in their place were removed. */
	c->last_stored = min(c->last_stored, fx->append_index - 1);
	if (ours != NULL) {
		fx->append = ours + (update->entries.batch - c->entries);
		return;
	}
	c->barrier = (struct log_entry){ .term = update->entries.batch->term, .kind = WAL_BARRIER };
	fx->append = &c->barrier;
	raft_free(update->entries.batch->batch);
}

/* `ours` are the entries of the event (RECEIVE, SUBMIT). */
/*
 * The core draws a timeout from T to 2 T, and the virtual IP is silent for as long as the quickest
 * follower waits. So the first of them, by id, waits at most 1.4 T, and each further one 0.2 T more.
 * Pauses of the leader below that cause no more elections than without this limit.
 */
static void limit_election_timeout(struct raft_core *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned *timeout_ms = &c->raft.follower_state.randomized_election_timeout;
	unsigned rank = 0;

	if (raft_state(&c->raft) != RAFT_FOLLOWER ||
	    c->raft.follower_state.current_leader.id == 0 ||
	    c->election_ms != c->config.election_ms)
		return;
	for (unsigned i = 0; i < conf->n; i++)
		rank += conf->servers[i].role == RAFT_VOTER && conf->servers[i].id < c->config.id &&
			conf->servers[i].id != c->raft.follower_state.current_leader.id;
	*timeout_ms = min(*timeout_ms, c->election_ms * (7 + rank) / 5);
}

static struct err *run_step(struct raft_core *c, struct raft_event *event,
			    const struct log_entry *ours, struct raft_fx *fx)
{
	struct raft_update update;
	int rv;

	memset(fx, 0, sizeof(*fx));
	memset(&update, 0, sizeof(update));
	event->time = c->now;
	event->capacity = c->capacity;
	rv = raft_step(&c->raft, event, &update);
	if (rv != 0 && (event->type == RAFT_SUBMIT || event->type == RAFT_TRANSFER) &&
	    rv != RAFT_NOMEM)
		return submit_error(rv);
	if (rv != 0)
		return err_new(ERR_CORRUPT, "raft failed at event %d: %s", event->type,
			       raft_strerror(rv));
	fx->term_changed =
		(update.flags & ((RAFT_UPDATE_CURRENT_TERM) | (RAFT_UPDATE_VOTED_FOR))) != 0;
	fx->role_changed = (update.flags & (RAFT_UPDATE_STATE)) != 0;
	translate_entry_update(c, &update, ours, fx);
	if (update.flags & (RAFT_UPDATE_SNAPSHOT))
		c->install = update.snapshot.metadata;
	translate_messages(c, &update, fx);
	if (fx->role_changed && raft_state(&c->raft) == RAFT_LEADER)
		raft_core_election_normal(c);
	limit_election_timeout(c);
	return NULL;
}

/*
 * The only voter makes itself leader at its start, in its old term. A standby may have entries of
 * that term that this member lost in a crash, and would keep them in place of the new ones with the
 * same index and term. So it needs a new term, like any other leader.
 */
static bool is_sole_voter(const struct raft_core *c, const struct conf *conf)
{
	const struct conf_member *self = conf_find(conf, c->config.id);

	return self != NULL && self->role == CONF_VOTER && conf_voters(conf) == 1;
}

struct err *raft_core_start(struct raft_core *c, uint64_t term, uint64_t voted_for,
			    const struct raft_marker *marker, uint64_t first,
			    const struct log_entry *entries, size_t n, struct raft_fx *fx)
{
	struct raft_snapshot_metadata metadata = { 0 };
	struct raft_event event;
	struct conf conf = { 0 };

	memset(&event, 0, sizeof(event));
	event.type = RAFT_START;
	event.start.term = term;
	event.start.voted_for = voted_for;
	event.start.start_index = first;
	event.start.n_entries = (unsigned)n;
	if (marker->index > 0) {
		TRY(conf_decode(marker->conf, &conf));
		metadata.index = marker->index;
		metadata.term = marker->term;
		metadata.configuration_index = marker->conf_index;
		decode_conf(marker->conf, &metadata.configuration);
		event.start.metadata = &metadata;
	}
	for (size_t i = 0; i < n; i++) {
		if (entries[i].kind == WAL_CHANGE && first + i > marker->conf_index)
			TRY(conf_decode(blob_bytes(entries[i].data), &conf));
	}
	if (is_sole_voter(c, &conf)) {
		event.start.term++;
		event.start.voted_for = c->config.id;
	}
	event.start.entries = translate_entries(c, entries, n, NULL);
	c->marker = marker->index;
	c->marker_term = marker->term;
	c->trail_offset = first - 1;
	c->last_stored = first - 1 + n;
	TRY(run_step(c, &event, NULL, fx));
	fx->term_changed |= event.start.term != term;
	free(c->entries); /* No later event has as many. */
	c->entries = NULL;
	c->entry_cap = 0;
	return NULL;
}

static struct raft_view get_view(const struct raft_core *c)
{
	return (struct raft_view){
		.term = raft_current_term(&c->raft),
		.role = raft_core_role(c),
		.trail_offset = c->trail_offset,
		.marker = c->marker,
		.marker_term = c->marker_term,
	};
}

static struct err *receive_append(struct raft_core *c, struct raft_rpc *rpc,
				  struct raft_event *event, struct raft_fx *fx)
{
	struct raft_message *m = event->receive.message;
	void *dummy = NULL;
	struct err *e;

	ASSERT(!c->installing || rpc->append.count == 0);
	m->type = RAFT_APPEND_ENTRIES;
	m->append_entries.term = rpc->term;
	m->append_entries.prev_log_index = rpc->append.prev_index;
	m->append_entries.prev_log_term = rpc->append.prev_term;
	m->append_entries.leader_commit = rpc->append.commit;
	m->append_entries.n_entries = (unsigned)rpc->append.count;
	if (rpc->append.count > 0) {
		dummy = raft_malloc(1);
		m->append_entries.entries =
			translate_entries(c, rpc->append.entries, rpc->append.count, dummy);
	}
	e = run_step(c, event, rpc->append.entries, fx);
	if (e == NULL && fx->append_count > 0)
		raft_free(dummy);
	return e;
}

/*
 * The core keeps the newest configuration and the last committed one. If a second change arrives
 * before the first was applied, and is then removed from the log, the core returns to the
 * configuration before both. A leader appends a change only after the previous one is committed, so
 * that one is reported here, if a heartbeat shows that the leader's log has it.
 */
static struct err *commit_previous_conf(struct raft_core *c, const struct raft_rpc *rpc,
					struct raft_event *event, struct raft_fx *fx)
{
	uint64_t index = c->raft.configuration_uncommitted_index;
	struct raft_rpc heartbeat = *rpc;
	struct raft_buffer encoded;
	struct raft_fx nothing;
	struct err *e;
	int rv;

	if (index == 0 || rpc->append.prev_index < index || rpc->append.count == 0 ||
	    rpc->append.entries[0].kind != WAL_CHANGE)
		return NULL;
	heartbeat.append.count = 0;
	heartbeat.append.commit = 0;
	TRY(receive_append(c, &heartbeat, event, fx));
	if (fx->message_count == 0 || c->messages[0].append_result.rejected != 0)
		return NULL;
	rv = raft_configuration_encode(&c->raft.configuration, &encoded);
	ASSERT(rv == 0);
	e = raft_core_configuration(c, index, BYTES(encoded.base, encoded.len), &nothing);
	raft_free(encoded.base);
	return e;
}

static struct err *receive_entries(struct raft_core *c, struct raft_rpc *rpc,
				   struct raft_event *event, struct raft_fx *fx)
{
	struct raft_fx before = { 0 };

	TRY(commit_previous_conf(c, rpc, event, &before));
	TRY(receive_append(c, rpc, event, fx));
	fx->term_changed |= before.term_changed;
	fx->role_changed |= before.role_changed;
	return NULL;
}

/*
 * The core would replace its log at once, and deny votes until the snapshot is installed, which can
 * take minutes. So it gets a heartbeat that ends with the snapshot's last entry. If it rejects that,
 * it needs the snapshot, and gets the INSTALL only in raft_core_installed.
 */
static struct err *receive_install(struct raft_core *c, const struct raft_rpc *rpc,
				   const struct raft_view *view, struct raft_event *event,
				   struct raft_fx *fx)
{
	struct raft_rpc heartbeat = {
		.type = RAFT_RPC_APPEND,
		.peer = rpc->peer,
		.term = rpc->term,
		.append = { .prev_index = rpc->install.index,
			    .prev_term = rpc->install.index_term },
	};

	raft_rpc_trim(&heartbeat, view);
	TRY(receive_append(c, &heartbeat, event, fx));
	if (c->installing || rpc->term < view->term || fx->message_count == 0 ||
	    c->messages[0].append_result.rejected == 0)
		return NULL;
	fx->message_count = 0; /* The leader gets its answer when the snapshot is installed. */
	fx->install = true;
	c->installing = true;
	return NULL;
}

/*
 * A follower without its snapshot rejects heartbeats, which start at the marker. The core then
 * requests the snapshot again, but only if the marker is still that of its last request; after a
 * compaction it would wait for INSTALL_TIMEOUT_MS. So the rejection is changed to that marker, once
 * for each request.
 */
static void keep_install(struct raft_core *c, struct raft_rpc *rpc)
{
	for (size_t i = 0; i < ARRAY_SIZE(c->installs); i++) {
		struct install_request *a = &c->installs[i];

		if (a->peer != rpc->peer || a->term != rpc->term || a->index == 0 ||
		    rpc->append_result.rejected < a->index)
			continue;
		rpc->append_result.rejected = a->index;
		rpc->append_result.last_index = min(rpc->append_result.last_index, a->index - 1);
		a->index = 0;
	}
}

/*
 * A server answers requests without consulting its own configuration (Raft thesis, section 4.1):
 * the candidate may have the entry that makes this member a voter, and need its vote before it can
 * send that entry. The core denies the vote unless it finds itself a voter. A follower reads the
 * configuration for nothing else in this step.
 */
static struct err *step_as_voter(struct raft_core *c, struct raft_event *event, struct raft_fx *fx)
{
	struct raft_configuration real = c->raft.configuration;
	struct raft_server self = { .id = c->config.id, .role = RAFT_VOTER };
	struct err *e;

	c->raft.configuration = (struct raft_configuration){ .servers = &self, .n = 1 };
	e = run_step(c, event, NULL, fx);
	c->raft.configuration = real;
	return e;
}

/*
 * "If a server receives a RequestVote request within the minimum election timeout of hearing from a
 * current leader, it does not [...] grant its vote" (Raft thesis, section 4.2.3). The core denies
 * until its own randomised timeout, up to twice that. So the request of another member gets the flag
 * that a leadership transfer sets, when the leader has been silent for the minimum timeout.
 */
static struct err *receive_vote(struct raft_core *c, const struct raft_rpc *rpc,
				struct raft_event *event, struct raft_fx *fx)
{
	struct raft_message *m = event->receive.message;
	uint32_t silence_ms = c->config.witness ? c->config.witness_vote_ms : c->config.election_ms;

	raft_message_fill(m, rpc);
	if (raft_core_role(c) != RAFT_ROLE_FOLLOWER)
		return run_step(c, event, NULL, fx);
	c->leader_forgotten |= c->now - c->heard >= silence_ms;
	m->request_vote.disrupt_leader |= c->leader_forgotten;
	return step_as_voter(c, event, fx);
}

/*
 * The core answers a pre-vote with the term of the request, also when it denies it for that term. A
 * member with the newer log and the older term would never learn the other one's, and neither of
 * the two could win.
 */
static void tell_newer_term(struct raft_core *c, const struct raft_fx *fx)
{
	for (size_t i = 0; i < fx->message_count; i++)
		c->messages[i].term = max(c->messages[i].term, raft_core_term(c));
}

/* Modifies a copy, because the caller uses the follower's real answer. */
static struct err *receive_result(struct raft_core *c, const struct raft_rpc *rpc,
				  struct raft_event *event, struct raft_fx *fx)
{
	struct raft_rpc kept = *rpc;

	if (rpc->term == raft_current_term(&c->raft)) {
		raft_rpc_keep_match(&kept, raft_core_match(c, rpc->peer));
		keep_install(c, &kept);
	}
	raft_message_fill(event->receive.message, &kept);
	return run_step(c, event, NULL, fx);
}

static void note_leader_position(struct raft_core *c, const struct raft_rpc *rpc)
{
	c->leader_commit = max(c->leader_commit, rpc->append.commit);
	if (c->first_append_term == rpc->term)
		return;
	c->first_append_term = rpc->term;
	c->first_append_index = rpc->append.prev_index;
}

struct err *raft_core_receive(struct raft_core *c, struct raft_rpc *rpc, struct raft_fx *fx)
{
	struct raft_view view = get_view(c);
	struct raft_message message;
	struct raft_event event;
	bool stale;
	struct err *e = NULL;

	memset(fx, 0, sizeof(*fx));
	TRY(raft_rpc_check(rpc, &view));
	memset(&message, 0, sizeof(message));
	memset(&event, 0, sizeof(event));
	event.type = RAFT_RECEIVE;
	event.receive.message = &message;
	message.server_id = rpc->peer;
	message.server_address = peer_address;
	stale = rpc->term < view.term;
	switch (rpc->type) {
	case RAFT_RPC_APPEND:
		if (!stale)
			note_leader_position(c, rpc);
		raft_rpc_trim(rpc, &view);
		raft_rpc_keep_commit(rpc, raft_commit_index(&c->raft));
		e = receive_entries(c, rpc, &event, fx);
		break;
	case RAFT_RPC_INSTALL:
		e = receive_install(c, rpc, &view, &event, fx);
		break;
	case RAFT_RPC_APPEND_RESULT:
		e = receive_result(c, rpc, &event, fx);
		break;
	case RAFT_RPC_VOTE_RESULT:
		if (view.role != RAFT_ROLE_CANDIDATE)
			return NULL;
		raft_message_fill(&message, rpc);
		e = run_step(c, &event, NULL, fx);
		break;
	case RAFT_RPC_VOTE:
		e = receive_vote(c, rpc, &event, fx);
		tell_newer_term(c, fx);
		break;
	case RAFT_RPC_TIMEOUT_NOW:
		if (c->installing || c->config.witness)
			return NULL;
		raft_message_fill(&message, rpc);
		e = run_step(c, &event, NULL, fx);
		break;
	}
	if (e != NULL || (rpc->type != RAFT_RPC_APPEND && rpc->type != RAFT_RPC_INSTALL))
		return e;
	if (!stale) {
		c->heard = c->now;
		c->leader_forgotten = false;
	}
	/* The core leaves a field unset in the answer to a message of an old term. */
	for (size_t i = 0; stale && i < fx->message_count; i++) {
		if (c->messages[i].type == RAFT_RPC_APPEND_RESULT)
			c->messages[i].append_result.last_index = 0;
	}
	return NULL;
}

struct err *raft_core_persisted(struct raft_core *c, uint64_t index, struct raft_fx *fx)
{
	struct raft_event event;

	memset(fx, 0, sizeof(*fx));
	if (index <= c->last_stored || index > raft_core_last(c))
		return NULL;
	memset(&event, 0, sizeof(event));
	event.type = RAFT_PERSISTED_ENTRIES;
	event.persisted_entries.index = index;
	TRY(run_step(c, &event, NULL, fx));
	c->last_stored = index;
	if (raft_core_leader(c) == 0)
		fx->message_count = 0; /* The answer to a leader that was forgotten meanwhile. */
	return NULL;
}

struct err *raft_core_installed(struct raft_core *c, const struct raft_marker *marker,
				struct raft_fx *fx)
{
	uint64_t leader = raft_core_leader(c);
	struct raft_message message;
	struct raft_event event;
	struct conf checked;

	ASSERT(c->installing && raft_core_role(c) == RAFT_ROLE_FOLLOWER);
	c->installing = false;
	memset(fx, 0, sizeof(*fx));
	if (marker == NULL)
		return NULL;
	TRY(conf_decode(marker->conf, &checked));
	memset(&message, 0, sizeof(message));
	message.type = RAFT_INSTALL_SNAPSHOT;
	message.server_id = leader != 0 ? leader : c->config.id;
	message.server_address = peer_address;
	message.install_snapshot.term = raft_current_term(&c->raft);
	message.install_snapshot.last_index = marker->index;
	message.install_snapshot.last_term = marker->term;
	message.install_snapshot.conf_index = marker->conf_index;
	decode_conf(marker->conf, &message.install_snapshot.conf);
	memset(&event, 0, sizeof(event));
	event.type = RAFT_RECEIVE;
	event.receive.message = &message;
	c->install.index = 0;
	TRY(run_step(c, &event, NULL, fx));
	/* It lacked this entry, and has got none since. */
	ASSERT(c->install.index == marker->index);
	memset(&event, 0, sizeof(event));
	event.type = RAFT_PERSISTED_SNAPSHOT;
	event.persisted_snapshot.metadata = c->install;
	event.persisted_snapshot.last = true;
	TRY(run_step(c, &event, NULL, fx));
	c->marker = marker->index;
	c->marker_term = marker->term;
	c->trail_offset = marker->index;
	c->last_stored = marker->index;
	if (leader == 0) {
		c->leader_forgotten = true;
		fx->message_count = 0;
	}
	return NULL;
}

struct err *raft_core_configuration(struct raft_core *c, uint64_t index, struct bytes conf,
				    struct raft_fx *fx)
{
	struct raft_event event;
	struct conf checked;

	TRY(conf_decode(conf, &checked));
	memset(&event, 0, sizeof(event));
	event.type = RAFT_CONFIGURATION;
	event.configuration.index = index;
	decode_conf(conf, &event.configuration.conf);
	return run_step(c, &event, NULL, fx);
}

struct err *raft_core_compact(struct raft_core *c, const struct raft_marker *marker,
			      uint32_t trailing, struct raft_fx *fx)
{
	struct raft_event event;
	struct conf checked;

	ASSERT(marker->index >= 2);
	ASSERT(marker->index > c->marker);
	ASSERT(marker->index <= c->last_stored && marker->index > c->trail_offset);
	TRY(conf_decode(marker->conf, &checked));
	memset(&event, 0, sizeof(event));
	event.type = RAFT_SNAPSHOT;
	event.snapshot.metadata.index = marker->index;
	event.snapshot.metadata.term = marker->term;
	event.snapshot.metadata.configuration_index = marker->conf_index;
	decode_conf(marker->conf, &event.snapshot.metadata.configuration);
	event.snapshot.trailing = trailing;
	TRY(run_step(c, &event, NULL, fx));
	c->marker = marker->index;
	c->marker_term = marker->term;
	if (marker->index > trailing)
		c->trail_offset = max(c->trail_offset, marker->index - trailing);
	return NULL;
}

struct err *raft_core_timeout(struct raft_core *c, struct raft_fx *fx)
{
	struct raft_event event;

	memset(fx, 0, sizeof(*fx));
	if (c->installing) { /* It stays follower. */
		c->election_not_before = c->now + c->config.election_ms;
		return NULL;
	}
	memset(&event, 0, sizeof(event));
	event.type = RAFT_TIMEOUT;
	return run_step(c, &event, NULL, fx);
}

struct err *raft_core_submit(struct raft_core *c, struct log_entry *entries, size_t n,
			     struct raft_fx *fx)
{
	struct raft_event event;
	static uint8_t batch; /* Only used by an assertion. */

	ASSERT(n > 0);
	for (size_t i = 0; i < n; i++) {
		ASSERT(entries[i].kind != WAL_CHANGE || n == 1);
		entries[i].term = raft_current_term(&c->raft);
	}
	memset(&event, 0, sizeof(event));
	event.type = RAFT_SUBMIT;
	event.submit.entries = translate_entries(c, entries, n, &batch);
	event.submit.n = (unsigned)n;
	return run_step(c, &event, entries, fx);
}

struct err *raft_core_transfer(struct raft_core *c, uint64_t to, struct raft_fx *fx)
{
	struct raft_event event;

	memset(&event, 0, sizeof(event));
	event.type = RAFT_TRANSFER;
	event.transfer.server_id = to;
	return run_step(c, &event, NULL, fx);
}

/* ---- state ---- */

static bool is_hurried(const struct raft_core *c)
{
	return c->election_ms != c->config.election_ms;
}

uint64_t raft_core_deadline(const struct raft_core *c)
{
	uint64_t due = raft_timeout(&c->raft);

	if (raft_core_role(c) == RAFT_ROLE_LEADER)
		return due;
	if (c->config.witness && !is_hurried(c))
		due += WITNESS_TIMEOUTS * (uint64_t)c->config.election_ms;
	due = max(due, c->deferred_until);
	return raft_core_role(c) == RAFT_ROLE_FOLLOWER ? max(due, c->election_not_before) : due;
}

uint64_t raft_core_term(const struct raft_core *c)
{
	return raft_current_term(&c->raft);
}

uint64_t raft_core_voted_for(const struct raft_core *c)
{
	return raft_voted_for(&c->raft);
}

enum raft_role raft_core_role(const struct raft_core *c)
{
	switch (raft_state((struct raft *)&c->raft)) { /* It does not modify it. */
	case RAFT_LEADER:
		return RAFT_ROLE_LEADER;
	case RAFT_CANDIDATE:
		return RAFT_ROLE_CANDIDATE;
	default:
		return RAFT_ROLE_FOLLOWER;
	}
}

uint64_t raft_core_leader(const struct raft_core *c)
{
	const char *address;
	raft_id id;

	if (raft_core_role(c) == RAFT_ROLE_LEADER)
		return c->config.id;
	if (c->leader_forgotten)
		return 0;
	raft_leader((struct raft *)&c->raft, &id, &address);
	return id;
}

bool raft_core_transferring(const struct raft_core *c)
{
	return raft_transferee(&c->raft) != 0;
}

uint64_t raft_core_commit(const struct raft_core *c)
{
	return raft_commit_index(&c->raft);
}

uint64_t raft_core_leader_commit(const struct raft_core *c)
{
	if (raft_core_role(c) == RAFT_ROLE_LEADER)
		return raft_core_commit(c);
	/* After a restart, a leader's commit index is that of its database until its first commit. */
	return max(c->leader_commit, c->first_append_index);
}

uint64_t raft_core_last(const struct raft_core *c)
{
	return raft_last_index((struct raft *)&c->raft);
}

uint64_t raft_core_last_stored(const struct raft_core *c)
{
	return c->last_stored;
}

uint64_t raft_core_first(const struct raft_core *c)
{
	return c->trail_offset + 1;
}

uint64_t raft_core_marker(const struct raft_core *c)
{
	return c->marker;
}

uint64_t raft_core_marker_term(const struct raft_core *c)
{
	return c->marker_term;
}

uint64_t raft_core_match(const struct raft_core *c, uint64_t id)
{
	raft_index index;

	return raft_match_index(&c->raft, id, &index) == 0 ? index : 0;
}

void raft_core_conf(const struct raft_core *c, struct conf *ret)
{
	struct raft_buffer buf;
	struct err *e;
	int rv;

	if (c->raft.configuration.n == 0) {
		*ret = (struct conf){ 0 };
		return;
	}
	rv = raft_configuration_encode(&c->raft.configuration, &buf);
	ASSERT(rv == 0);
	e = conf_decode(BYTES(buf.base, buf.len), ret);
	ASSERT(e == NULL);
	raft_free(buf.base);
}

bool raft_core_conf_pending(const struct raft_core *c)
{
	return c->raft.configuration_uncommitted_index != 0;
}

uint64_t raft_core_heard(const struct raft_core *c)
{
	return c->heard;
}

/*
 * Both remaining members must forget the leader, because a follower that knows one denies its vote.
 * Timers are spread by the rank of the members' names, so that the members rarely become candidates
 * at the same time.
 */
void raft_core_leader_gone(struct raft_core *c, uint32_t election_ms)
{
	if (raft_core_role(c) != RAFT_ROLE_FOLLOWER)
		return;
	c->leader_forgotten = true;
	c->election_ms = election_ms;
	raft_set_election_timeout(&c->raft, election_ms);
	c->election_not_before = c->now + election_ms;
}

void raft_core_campaign(struct raft_core *c, uint32_t election_ms)
{
	if (is_hurried(c))
		return;
	c->election_ms = election_ms;
	raft_set_election_timeout(&c->raft, election_ms);
	c->election_not_before = 0;
}

void raft_core_election_normal(struct raft_core *c)
{
	if (!is_hurried(c))
		return;
	c->election_ms = c->config.election_ms;
	raft_set_election_timeout(&c->raft, c->election_ms);
}

void raft_core_defer_election(struct raft_core *c, uint64_t until_ms)
{
	c->deferred_until = max(c->deferred_until, until_ms);
}

void raft_core_election_ms(struct raft_core *c, uint32_t election_ms)
{
	bool hurried = is_hurried(c);

	c->config.election_ms = election_ms;
	if (!hurried)
		raft_core_election_normal(c);
}

void raft_core_heartbeat_ms(struct raft_core *c, uint32_t heartbeat_ms)
{
	raft_set_heartbeat_timeout(&c->raft, heartbeat_ms);
}
