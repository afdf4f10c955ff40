/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: Raft, log and state on the store's loop.
 *
 * On a leader, requests wait in a queue. At the end of the loop iteration they become one entry
 * (forward_loop.c), which Raft accepts and the log buffers. Messages to the followers are sent and
 * the write of the log starts, all in the same iteration, so that the disks of leader and followers
 * work in parallel. When a majority has stored the entry (by a follower's answer, or our own
 * completed write), the commit index advances, and at the end of that iteration everything
 * committed is applied, published and answered together.
 *
 * The effects of a Raft step are handled in the order that Raft requires: term and vote are durable
 * before any message of the same step is sent (figure 2, "Persistent state [...] updated on stable
 * storage before responding to RPCs"); entries are in the log before messages with them are built.
 *
 * Failure modes: any error of disk, Raft or state ends the process (store_fail). A member whose log
 * has no space accepts no entries from the leader, which retries; it still answers, so that there
 * is no election. A database writer that falls behind slows down applying.
 */
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define APPLY_BYTES_TURN     (4u * 1024 * 1024)
#define APPLY_ENTRIES_TURN   2048
#define COMPACT_ENTRIES      8192                /* Move the marker after so many entries */
#define COMPACT_BYTES        (32u * 1024 * 1024) /* or so many bytes; */
#define TRAILING_ENTRIES     50000
#define TRAILING_BYTES       (192u * 1024 * 1024)
#define TRAILING_SHORT       1000 /* with a full disk already after so many. */
#define LOST_TAIL_REJECTIONS 20
#define INPUT_MS             5
#define HURRY_MS             1000
#define HURRIED_ELECTION_MS  8
#define DURABLE_EVERY_MS     200

METRIC_COUNTER(applied_entries, "tripod_raft_applied_entries_total", "Log entries applied");
METRIC_COUNTER(elections, "tripod_raft_leader_terms_total",
	       "Terms in which this member became leader");
METRIC_GAUGE(election_timeout, "tripod_raft_election_timeout_milliseconds",
	     "The election timeout in use");
METRIC_COUNTER(dropped_messages, "tripod_raft_messages_refused_total",
	       "Malformed messages of peers");

void raft_loop_turn(struct store *s)
{
	if (!s->failed)
		loop_later(s->loop, &s->raft.turn, s->raft.turn.fn);
}

/* ---- effects of a step ---- */

static void on_role(struct store *s)
{
	enum raft_role role = raft_core_role(s->core);
	static const char *const names[] = { "follower", "candidate", "leader" };

	log_info("role changed", LOG_STR("member", s->config.name), LOG_STR("role", names[role]),
		 LOG_UINT("term", raft_core_term(s->core)));
	if (role != RAFT_ROLE_LEADER)
		return;
	metric_add(&elections, 1);
	s->checks.led_term = raft_core_term(s->core);
	/* Reads wait for this entry: only when it is committed are all entries that were ever
	 * acknowledged known to be committed here. */
	s->floor = raft_core_last(s->core);
	for (size_t i = 0; i < s->peer_count; i++) {
		send_window_reset(&s->peers[i].window);
		s->peers[i].sent_commit = 0;
		s->peers[i].lost_tail = 0;
		s->peers[i].kept_up_ms = loop_now_ms(s->loop);
	}
}

/*
 * An election takes three writes of term and vote, one after the other: the candidate's, the voters',
 * and that of the members that learn of the new leader. On a slow disk they outlast the timeout, and
 * each election would be abandoned for the next one. So it would with the short timers after a
 * leader's end, when the vote comes from a distant witness.
 */
static struct err *write_term_and_vote(struct store *s)
{
	uint64_t began_us = loop_now_us(s->loop), ms, wait_ms;

	s->meta.term = raft_core_term(s->core);
	s->meta.voted_for = raft_core_voted_for(s->core);
	TRY(err_wrap(wal_meta_write(&s->meta), "cannot write term and vote"));
	ms = (loop_now_us(s->loop) - began_us) / 1000;
	wait_ms = min(3 * ms, PACE_TIMEOUT_MAX_MS);
	if (witness_takes_part(s))
		wait_ms = max(wait_ms, s->raft.election_ms);
	raft_core_defer_election(s->core, loop_now_ms(s->loop) + ms + wait_ms);
	return NULL;
}

bool raft_loop_handle(struct store *s, struct err *e, const struct raft_fx *fx)
{
	if (e != NULL) {
		bool expected = e->code == ERR_NOT_LEADER || e->code == ERR_UNAVAILABLE;

		if (e->code == ERR_PROTOCOL) {
			metric_add(&dropped_messages, 1);
			log_warn("refused a message", LOG_STR("member", s->config.name),
				 LOG_ERR(e));
			err_free(e);
		} else if (expected) {
			err_free(e);
		} else {
			store_fail(s, e);
		}
		return false;
	}
	e = fx->term_changed ? write_term_and_vote(s) : NULL;
	if (e != NULL) {
		store_fail(s, e);
		return false;
	}
	if (fx->role_changed)
		on_role(s);
	if (fx->append_count > 0)
		wal_append(s->wal, fx->append_index, fx->append, fx->append_count);
	wal_commit(s->wal, raft_core_commit(s->core));
	if (fx->role_changed && store_leads(s))
		reports_announce_leader(s);
	for (size_t i = 0; i < fx->message_count && !s->failed; i++)
		raft_send(s, &fx->messages[i]);
	raft_loop_turn(s);
	return !s->failed;
}

/* ---- messages ---- */

/* Drops entries for which the log has no space, or which follow a snapshot that is still being
 * installed. The message still counts as a heartbeat. */
static void drop_excess_entries(struct store *s, struct raft_rpc *rpc)
{
	size_t bytes = 0;
	size_t n = 0;

	while (n < rpc->append.count && s->snapshot_in == NULL) {
		const struct blob *data = rpc->append.entries[n].data;

		bytes += data != NULL ? data->len : 0;
		if (!wal_fits(s->wal, bytes, n + 1))
			break;
		n++;
	}
	if (n < rpc->append.count && wal_short(s->wal))
		wal_space_check(s->wal);
	rpc->append.count = n;
}

static void receive_append(struct store *s, const struct raft_rpc *rpc, bool quiet)
{
	struct raft_rpc rest = *rpc;
	struct raft_rpc part;
	struct raft_fx fx;
	bool begun = false;

	drop_excess_entries(s, &rest);
	while (!s->failed && raft_rpc_split(&rest, &begun, &part)) {
		struct err *e = raft_core_receive(s->core, &part, &fx);

		if (e == NULL && quiet)
			fx.message_count = 0;
		if (!raft_loop_handle(s, e, &fx))
			return;
	}
}

/* Raft knows no other way to end a term than news of a later one. */
static void step_down(struct store *s, const struct raft_rpc *answer)
{
	struct raft_rpc later = *answer;
	struct raft_fx fx;

	later.term = raft_core_term(s->core) + 1;
	raft_loop_handle(s, raft_core_receive(s->core, &later, &fx), &fx);
}

/*
 * A follower that rejects entries it had acknowledged has lost a part of its log. Raft's core would
 * wait for them forever. A new leader, which has not seen the acknowledgements, finds out what the
 * follower has.
 */
static void check_lost_tail(struct store *s, const struct raft_rpc *rpc)
{
	struct store_peer *p = store_peer_by_id(s, rpc->peer);

	if (p == NULL || !store_leads(s))
		return;
	if (rpc->append_result.rejected == 0 ||
	    rpc->append_result.last_index >= raft_core_match(s->core, rpc->peer)) {
		p->lost_tail = 0;
		return;
	}
	if (++p->lost_tail % LOST_TAIL_REJECTIONS == 0) {
		log_error("a member lost entries that it had acknowledged; giving up leadership",
			  LOG_STR("peer", p->name),
			  LOG_UINT("acknowledged", raft_core_match(s->core, rpc->peer)),
			  LOG_UINT("has", rpc->append_result.last_index));
		if (p->lost_tail > LOST_TAIL_REJECTIONS || !membership_hand_over(s))
			step_down(s, rpc);
	}
}

static void note_stored(struct store *s, struct store_peer *p, uint64_t index)
{
	if (index > p->stored_index || index == raft_core_last(s->core))
		p->kept_up_ms = loop_now_ms(s->loop);
	p->stored_index = index;
	send_window_acked(&p->window, index);
}

static void receive_result(struct store *s, const struct raft_rpc *rpc)
{
	struct store_peer *p = store_peer_by_id(s, rpc->peer);

	check_lost_tail(s, rpc);
	if (p == NULL)
		return;
	s->publication.dirty |= space_peer_is_full(p) != (rpc->append_result.capacity == 0);
	p->capacity = rpc->append_result.capacity;
	p->capacity_known = true;
	if (store_leads(s) && rpc->term == raft_core_term(s->core) &&
	    rpc->append_result.rejected == 0)
		note_stored(s, p, rpc->append_result.last_index);
	raft_send_more(s, p);
}

/*
 * Within a term, appends and their answers follow each other at the interval of heartbeats. A bad
 * link to the witness must not delay the next failover, so it counts only while a majority needs it.
 */
static void measure_silence(struct store *s, const struct raft_rpc *rpc)
{
	struct store_peer *p = store_peer_by_id(s, rpc->peer);
	uint64_t now = loop_now_ms(s->loop);

	if (p == NULL || (rpc->type != RAFT_RPC_APPEND && rpc->type != RAFT_RPC_APPEND_RESULT))
		return;
	if (p->heard_term == rpc->term && now - p->heard_ms > s->config.heartbeat_ms &&
	    (!p->witness || witness_is_needed(s)))
		election_pace_delay(&s->raft.pace, now, now - p->heard_ms - s->config.heartbeat_ms);
	p->heard_term = rpc->term;
	p->heard_ms = now;
}

/* Before the core gets the answer, since it requests the missing entries at once. */
static void note_rejection(struct store *s, const struct raft_rpc *rpc)
{
	struct store_peer *p = store_peer_by_id(s, rpc->peer);

	if (p != NULL && rpc->type == RAFT_RPC_APPEND_RESULT && rpc->append_result.rejected != 0)
		p->window.rejected = true;
}

void raft_loop_receive(struct store *s, struct raft_rpc *rpc, bool quiet)
{
	struct raft_fx fx;

	if (s->core == NULL || s->failed || !reports_admit(s, rpc))
		return;
	raft_core_now(s->core, loop_now_ms(s->loop));
	measure_silence(s, rpc);
	note_rejection(s, rpc);
	if (rpc->type == RAFT_RPC_APPEND) {
		receive_append(s, rpc, quiet);
		return;
	}
	if (!raft_loop_handle(s, raft_core_receive(s->core, rpc, &fx), &fx))
		return;
	if (rpc->type == RAFT_RPC_APPEND_RESULT)
		receive_result(s, rpc);
	else if (rpc->type == RAFT_RPC_VOTE && s->config.witness)
		witness_vote_requested(s, rpc);
}

void raft_loop_written(struct store *s, uint64_t index)
{
	struct raft_fx fx;

	if (s->core == NULL || s->failed)
		return;
	raft_core_now(s->core, loop_now_ms(s->loop));
	raft_loop_handle(s, raft_core_persisted(s->core, index, &fx), &fx);
}

/* ---- time ---- */

/*
 * After a stall of this process, timers fire before the messages that arrived meanwhile are read. A
 * follower would take its leader for silent, and a leader its followers. So the timeout waits for
 * them, but once only, since the process may stall again and again.
 */
static bool wait_for_input(struct store *s, uint64_t now)
{
	bool stalled = now > s->raft.timer_due_ms + s->config.heartbeat_ms;

	s->raft.waited_for_input = stalled && !s->raft.waited_for_input;
	if (!s->raft.waited_for_input)
		return false;
	s->raft.timer_due_ms = now + INPUT_MS;
	loop_timer_start(&s->raft.timer, INPUT_MS);
	return true;
}

static void raft_timer_fired(struct loop_timer *timer)
{
	struct store *s = container_of(timer, struct store, raft.timer);
	uint64_t now = loop_now_ms(s->loop);
	struct raft_fx fx;

	if (s->failed || s->core == NULL || wait_for_input(s, now))
		return;
	s->raft.timer_due_ms = 0;
	raft_core_now(s->core, now);
	if (store_doubts_log(s)) /* A candidate votes for itself. */
		raft_core_defer_election(
			s->core, now + rng_range(loop_rng(s->loop), 1, s->raft.election_ms));
	if (raft_core_deadline(s->core) <= now) {
		s->raft.last_timeout_ms = now;
		raft_loop_handle(s, raft_core_timeout(s->core, &fx), &fx);
	}
	if (!s->failed)
		raft_loop_arm(s);
}

/*
 * An early timeout would make the leader treat followers as silent. A timer that fires too early
 * only costs a wake-up, so it is restarted only when it would fire too late, not at each heartbeat.
 */
void raft_loop_arm(struct store *s)
{
	uint64_t now = loop_now_ms(s->loop);
	uint64_t due = raft_core_deadline(s->core);

	if (store_leads(s))
		due = max(due, s->raft.last_timeout_ms + s->config.heartbeat_ms / 2);
	if (s->raft.waited_for_input || (s->raft.timer_due_ms != 0 && s->raft.timer_due_ms <= due))
		return;
	s->raft.timer_due_ms = max(max(due, now), 1);
	loop_timer_start(&s->raft.timer, due > now ? due - now : 0);
}

static void begin_hurry(struct store *s)
{
	s->raft.hurried_until_ms = loop_now_ms(s->loop) + HURRY_MS;
	raft_loop_arm(s);
	raft_loop_turn(s);
}

void raft_loop_campaign(struct store *s)
{
	raft_core_campaign(s->core, HURRIED_ELECTION_MS);
	begin_hurry(s);
}

/*
 * The leader's process has ended, as its kernel reported. All masters start an election at once,
 * the one with the smallest name first, so that they rarely split the vote. A witness only becomes
 * ready to vote.
 */
void raft_loop_leader_gone(struct store *s)
{
	uint32_t rank = 0, ms;
	struct conf conf;

	raft_core_conf(s->core, &conf);
	for (size_t i = 0; i < conf.count; i++)
		rank += conf.members[i].role == CONF_VOTER && conf.members[i].id != s->leader &&
			!witness_is(s, conf.members[i].id) &&
			strcmp(conf.members[i].name, s->config.name) < 0;
	ms = min(s->config.election_ms, HURRIED_ELECTION_MS + 50 * rank);
	raft_core_now(s->core, loop_now_ms(s->loop));
	raft_core_leader_gone(s->core, s->config.witness ? s->raft.election_ms : ms);
	begin_hurry(s);
}

/* ---- applying ---- */

struct applied_conf {
	uint64_t index;
	struct blob *encoded;
};

static void forget_members(struct store *s, const struct conf *conf)
{
	for (size_t i = 0; i < s->applied_conf.count; i++) {
		uint64_t id = s->applied_conf.members[i].id;

		if (conf_find(conf, id) == NULL)
			state_member_forget(s->state, id);
	}
	s->applied_conf = *conf;
}

static struct err *apply_entry(struct store *s, uint64_t index, const struct log_entry *entry,
			       struct applied_conf *ret_conf)
{
	struct conf conf;

	if (entry->kind != WAL_CHANGE)
		return state_apply(s->state, index, entry->term,
				   entry->kind == WAL_COMMAND ? blob_bytes(entry->data)
							      : BYTES(NULL, 0));
	TRY(conf_decode(blob_bytes(entry->data), &conf));
	state_apply_configuration(s->state, index, entry->term, blob_bytes(entry->data));
	forget_members(s, &conf);
	*ret_conf = (struct applied_conf){ .index = index, .encoded = blob_ref(entry->data) };
	return NULL;
}

static bool may_apply(const struct store *s, uint64_t commit)
{
	return s->snapshot_in == NULL && s->applied < commit && s->applied < wal_last(s->wal) &&
	       state_database_backlog(s->state) < 2 * LIMIT_DATABASE_BACKLOG_BYTES;
}

/* Applies and publishes as many entries as fit into one iteration. A configuration is the last one. */
static struct err *apply_some(struct store *s, uint64_t commit, struct applied_conf *ret_conf)
{
	const uint64_t last = min(commit, s->applied + APPLY_ENTRIES_TURN);
	size_t bytes = 0;

	while (may_apply(s, last) && bytes < APPLY_BYTES_TURN && ret_conf->encoded == NULL) {
		const uint64_t index = s->applied + 1;
		struct log_entry entry = { 0 };
		struct err *e =
			wal_get(s->wal, index, &entry) ?: apply_entry(s, index, &entry, ret_conf);

		bytes += entry.data != NULL ? entry.data->len : 0;
		blob_unref(entry.data);
		if (e != NULL)
			return err_wrap(e, "cannot apply entry %llu", (unsigned long long)index);
		s->applied = index;
		reports_applied(s);
	}
	state_publish(s->state);
	return NULL;
}

static void configuration_applied(struct store *s, const struct applied_conf *c)
{
	struct conf conf;
	struct raft_fx fx;
	struct err *e = conf_decode(blob_bytes(c->encoded), &conf);

	if (e == NULL)
		e = raft_core_configuration(s->core, c->index, blob_bytes(c->encoded), &fx);
	if (!raft_loop_handle(s, e, &fx))
		return;
	s->raft.conf_index = c->index;
	for (size_t i = 0; i < conf.count; i++)
		log_info("configuration", LOG_STR("member", s->config.name),
			 LOG_UINT("index", c->index), LOG_STR("name", conf.members[i].name),
			 LOG_HEX("raft_id", conf.members[i].id),
			 LOG_STR("role", conf.members[i].role == CONF_VOTER ? "voter" : "standby"));
	form_loop_configuration(s, &conf);
}

/* Applies committed entries, up to a limit for each iteration, publishes the result and answers
 * requests. */
static void apply_committed(struct store *s)
{
	struct applied_conf conf = { 0 };
	uint64_t first = s->applied + 1;
	struct err *e = apply_some(s, raft_core_commit(s->core), &conf);

	if (e != NULL)
		store_fail(s, e);
	if (e != NULL || s->applied < first)
		return;
	metric_add(&applied_entries, (int64_t)(s->applied - first + 1));
	if (conf.encoded != NULL)
		configuration_applied(s, &conf);
	blob_unref(conf.encoded);
	if (s->failed)
		return;
	wal_release(s->wal, s->applied);
	idle_after_apply(s);
	forward_after_apply(s);
	pending_release_waiting(s);
	s->publication.dirty = true;
	if (may_apply(s, raft_core_commit(s->core)) || first <= s->idle.leader.wait_index)
		raft_loop_turn(s);
}

void raft_loop_applied_jump(struct store *s)
{
	const struct state_meta *meta = state_meta(s->state);
	struct conf conf;
	struct err *e = conf_decode(blob_bytes(meta->conf), &conf);

	if (e != NULL) {
		store_fail(s, e);
		return;
	}
	s->applied = meta->applied_index;
	s->raft.conf_index = meta->conf_index;
	s->applied_conf = conf;
	reports_applied(s);
	s->publication.dirty = true;
	form_loop_configuration(s, &conf);
	idle_after_apply(s);
	pending_release_waiting(s);
	raft_loop_turn(s);
}

/* ---- compaction of the log ---- */

static uint32_t pick_trailing(struct store *s, uint64_t marker)
{
	uint64_t first = wal_first(s->wal);
	uint64_t bytes_max = min((uint64_t)TRAILING_BYTES, (uint64_t)s->space.disk_total / 8);
	uint64_t low = 0;
	uint64_t high = marker > first ? marker - first : 0;

	high = min(high, wal_short(s->wal) ? TRAILING_SHORT : TRAILING_ENTRIES);
	if (wal_short(s->wal) &&
	    space_is_only_held(s)) /* So that a segment becomes a spare again. */
		bytes_max = min(bytes_max, (uint64_t)wal_entry_bytes_max(s->wal) / 2);
	if (s->environment.log_entries_max > 0)
		high = min(high, s->environment.log_entries_max);
	while (low < high) { /* The longest tail within the limit. */
		uint64_t mid = (low + high + 1) / 2;

		if (wal_bytes(s->wal, marker - mid) <= bytes_max)
			low = mid;
		else
			high = mid - 1;
	}
	return (uint32_t)low;
}

static bool compact_core(struct store *s, const struct raft_marker *m, uint32_t trailing)
{
	struct raft_fx fx;

	points_save(s);
	return raft_loop_handle(s, raft_core_compact(s->core, m, trailing, &fx), &fx);
}

static void move_marker(struct store *s, const struct raft_marker *m)
{
	uint32_t trailing;

	if (s->config.witness) {
		uint64_t from = min(witness_keep_from(s), m->index);

		/* The marker stays too: it may have the only term of the entry before the log. */
		if (from <= raft_core_first(s->core))
			return;
		trailing = (uint32_t)(m->index - from + 1);
	} else {
		trailing = pick_trailing(s, m->index);
	}
	if (!compact_core(s, m, trailing))
		return;
	wal_remove_prefix(s->wal, raft_core_first(s->core));
	if (s->config.witness)
		witness_log_removed(s);
}

/* The last durable entry of the state. False: the marker cannot move there. */
static bool find_marker(struct store *s, struct raft_marker *ret)
{
	const struct state_meta *meta = state_meta(s->state);
	uint64_t durable = min(state_durable_index(s->state), s->applied);

	durable = min(durable, raft_core_last_stored(s->core));
	durable = min(durable, raft_snapshot_needed(s));
	if (durable < 2 || durable <= raft_core_marker(s->core) || durable < meta->conf_index ||
	    wal_term(s->wal, durable) == 0 || durable < raft_core_first(s->core))
		return false;
	*ret = (struct raft_marker){
		.index = durable,
		.term = wal_term(s->wal, durable),
		.conf_index = meta->conf_index,
		.conf = blob_bytes(meta->conf),
	};
	return true;
}

/*
 * Moves the marker to the last durable entry of the state and removes the log before it, except for
 * a tail from which members that were briefly away can catch up without a snapshot.
 */
void raft_loop_compact(struct store *s)
{
	uint64_t marker = s->core != NULL ? raft_core_marker(s->core) : 0;
	uint64_t due = max(marker, wal_first(s->wal));
	uint64_t entries = COMPACT_ENTRIES;
	uint64_t durable;
	struct raft_marker m;

	if (s->core == NULL || s->applied <= due + 1)
		return;
	if (s->environment.log_entries_max > 0)
		entries = min(entries, s->environment.log_entries_max / 2);
	if (s->applied - due < entries && wal_bytes(s->wal, due) < COMPACT_BYTES &&
	    !wal_short(s->wal))
		return;
	durable = min(state_durable_index(s->state), s->applied);
	if (durable <= due + (s->applied - due) / 2 &&
	    loop_now_ms(s->loop) >= s->raft.durable_requested_ms + DURABLE_EVERY_MS) {
		s->raft.durable_requested_ms = loop_now_ms(s->loop);
		state_make_durable(s->state); /* on_database calls again. */
	}
	if (find_marker(s, &m))
		move_marker(s, &m);
}

void raft_loop_compact_before(struct store *s, uint64_t first)
{
	struct raft_marker m;

	if (!find_marker(s, &m) || m.index < first) {
		state_make_durable(s->state);
		return;
	}
	first = max(first, raft_core_first(s->core));
	if (compact_core(s, &m, (uint32_t)(m.index - first + 1)))
		wal_remove_prefix(s->wal, raft_core_first(s->core));
}

/* ---- end of the loop iteration ---- */

void raft_loop_pace(struct store *s)
{
	uint32_t ms = election_pace_tick(&s->raft.pace, loop_now_ms(s->loop));

	if (ms == s->raft.election_ms)
		return;
	s->raft.election_ms = ms;
	metric_set(&election_timeout, ms);
	if (s->transport->ops->set_dead_after != NULL)
		s->transport->ops->set_dead_after(s->transport, 2 * ms);
	log_info("election timeout changed", LOG_STR("member", s->config.name),
		 LOG_UINT("ms", s->raft.election_ms));
	if (s->core != NULL)
		raft_core_election_ms(s->core, s->raft.election_ms);
}

static void leader_changed(struct store *s, uint64_t leader, uint64_t term)
{
	bool leads = store_leads(s);

	if (s->leader != 0 && s->raft.hurried_until_ms == 0 && !s->stopping &&
	    !witness_is(s, s->leader))
		election_pace_lost(&s->raft.pace, loop_now_ms(s->loop));

	s->leader = leader;
	s->leader_term = term;
	if (leads != s->raft.leading) {
		s->raft.leading = leads;
		state_lease_lead(s->state, leads);
		s->maintenance.compact_sent = 0;
	}
	if (leader != 0 && s->raft.hurried_until_ms != 0) {
		s->raft.hurried_until_ms = 0;
		raft_core_election_normal(s->core);
	}
	log_info("leader changed", LOG_STR("member", s->config.name), LOG_HEX("leader", leader),
		 LOG_UINT("term", term));
	forward_leader_changed(s);
	read_leader_changed(s);
	lease_leader_changed(s);
	store_maintenance_leader_changed(s);
	s->publication.dirty = true;
}

static void check_leader(struct store *s)
{
	uint64_t leader = raft_core_leader(s->core);
	uint64_t term = raft_core_term(s->core);

	if (leader != s->leader || (leader != 0 && term != s->leader_term) ||
	    store_leads(s) != s->raft.leading)
		leader_changed(s, leader, term);
	if (leader != 0)
		s->contact_ms = store_leads(s) ? loop_now_ms(s->loop) : raft_core_heard(s->core);
	/* A member without a vote remembers a silent leader. */
	if (leader != 0 && s->contact_lost &&
	    loop_now_ms(s->loop) - s->contact_ms <= 2 * (uint64_t)s->raft.election_ms) {
		s->contact_lost = false;
		s->publication.dirty = s->publication.urgent = true;
	}
	if (!s->caught_up && leader != 0 && !idle_is_unknown(s) &&
	    raft_core_leader_commit(s->core) > 0 &&
	    s->applied >= raft_core_leader_commit(s->core) &&
	    (!store_leads(s) || s->applied >= s->floor) && reports_confirm_state(s)) {
		s->caught_up = true;
		s->space.fell_behind = false;
		s->maintenance.tick_ms =
			0; /* The others learn about this member at the next tick. */
		s->publication.dirty = s->publication.urgent = true;
	}
}

static void on_turn(struct loop_later *later)
{
	struct store *s = container_of(later, struct store, raft.turn);

	if (s->failed)
		return;
	if (s->core != NULL) {
		raft_core_now(s->core, loop_now_ms(s->loop));
		check_leader(s);
		if (!s->failed)
			forward_turn(s);
		if (!s->failed)
			wal_flush(s->wal);
		if (!s->failed)
			apply_committed(s);
		if (!s->failed)
			check_leader(s);
		if (!s->failed && store_leads(s))
			raft_send_hints(s);
		if (!s->failed && store_leads(s) && s->config.witness)
			witness_hand_over(s);
		if (!s->failed)
			read_turn(s);
		if (!s->failed)
			lease_turn(s);
		if (!s->failed)
			store_pace(s);
		if (!s->failed)
			raft_loop_arm(s);
	}
	if (!s->failed)
		wal_flush(s->wal);
	if (!s->failed && s->publication.dirty)
		status_publish(s);
}

/* ---- start ---- */

/*
 * A master that has installed the snapshot of a witness needs the entries after it, for which Raft
 * must know the term of its last entry. If the log lacks that one, Raft gets an empty one in its
 * place. The first entry of a log is never sent.
 */
static uint64_t find_first_entry(const struct store *s)
{
	uint64_t first = wal_first(s->wal), kept = s->witness.snapshot.index;

	return kept != 0 && kept + 1 == first && kept < state_meta(s->state)->applied_index ? kept
											    : first;
}

static struct err *load_entries(struct store *s, uint64_t first, size_t n,
				struct log_entry *entries)
{
	for (size_t i = 0; i < n; i++) {
		uint64_t index = first + i;

		entries[i] = (struct log_entry){ .term = wal_term(s->wal, index),
						 .kind = wal_kind(s->wal, index) };
		if (entries[i].term == 0) /* See find_first_entry. */
			entries[i] = (struct log_entry){ .term = s->witness.snapshot.term,
							 .kind = WAL_BARRIER };
		if (entries[i].kind == WAL_CHANGE)
			TRY(wal_get(s->wal, index, &entries[i]));
	}
	return NULL;
}

void raft_loop_init(struct store *s)
{
	s->raft.turn.fn = on_turn;
	s->raft.election_ms = s->config.election_ms;
	metric_set(&election_timeout, s->raft.election_ms);
	election_pace_init(&s->raft.pace, s->config.election_ms, loop_now_ms(s->loop));
	loop_timer_init(&s->raft.timer, s->loop, raft_timer_fired);
	s->contact_ms = loop_now_ms(s->loop);
}

/* What the only voter has stored is committed, as far as it stays the only one. */
static uint64_t find_replay_end(const struct store *s)
{
	const struct conf_member *self = conf_find(&s->applied_conf, s->meta.raft_id);
	const bool is_sole_voter =
		self != NULL && self->role == CONF_VOTER && conf_voters(&s->applied_conf) == 1;
	uint64_t end = s->applied;

	while (is_sole_voter && end < wal_last(s->wal) && wal_kind(s->wal, end + 1) != WAL_CHANGE)
		end++;
	end = max(end, wal_committed(s->wal));
	if (s->meta.conf_len >
	    0) /* All members that form a cluster write the same first entries. */
		end = max(end, FORM_FIRST_ENTRIES);
	return end >= FORM_FIRST_ENTRIES ? end : 0; /* It becomes Raft's marker (form_loop.c). */
}

struct err *raft_loop_replay(struct store *s)
{
	const struct state_meta *meta = state_meta(s->state);

	s->applied = meta->applied_index;
	if (meta->conf != NULL)
		TRY(conf_decode(blob_bytes(meta->conf), &s->applied_conf));
	reports_applied(s);
	while (may_apply(s, find_replay_end(s))) {
		struct applied_conf conf = { 0 };

		TRY(apply_some(s, find_replay_end(s), &conf));
		blob_unref(conf.encoded);
	}
	s->has_replayed = s->meta.formed == WAL_FORMED && !store_doubts_log(s) &&
			  s->applied >= wal_committed(s->wal);
	return NULL;
}

struct err *raft_loop_start(struct store *s)
{
	const struct state_meta *meta = state_meta(s->state);
	struct raft_core_config config = {
		.id = s->meta.raft_id,
		.name = s->config.name,
		.election_ms = s->raft.election_ms,
		.heartbeat_ms = s->config.heartbeat_ms,
		.seed = (uint32_t)rng_u64(loop_rng(s->loop)),
		.witness = s->config.witness,
		.witness_vote_ms = s->config.election_ms,
	};
	struct raft_marker marker = {
		.index = meta->applied_index,
		.term = meta->applied_term,
		.conf_index = meta->conf_index,
		.conf = blob_bytes(meta->conf),
	};
	uint64_t last = wal_last(s->wal);
	uint64_t first = find_first_entry(s);
	size_t n = last >= first ? (size_t)(last - first + 1) : 0;
	struct log_entry *entries = mem_zalloc(n * sizeof(*entries));
	struct raft_fx fx;
	struct err *e;

	s->core = raft_core_new(&config);
	raft_core_now(s->core, loop_now_ms(s->loop));
	raft_core_capacity(s->core, s->space.capacity);
	e = load_entries(s, first, n, entries);
	if (e == NULL)
		e = raft_core_start(s->core, s->meta.term, s->meta.voted_for, &marker, first,
				    entries, n, &fx);
	for (size_t i = 0; i < n; i++)
		blob_unref(entries[i].data);
	free(entries);
	if (e != NULL)
		return err_wrap(e, "cannot start raft");
	s->raft.conf_index = meta->conf_index;
	s->contact_ms = loop_now_ms(s->loop);
	raft_loop_handle(s, NULL, &fx);
	if (!s->failed)
		raft_loop_arm(s);
	return NULL;
}
