/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: once a second, members tell each other the end of their log and the hash of their state.
 * judge.c decides by these reports whether a member may vote, and whether its state is right.
 * The first reports on a connection are those by which standing_loop.c admits the peer.
 */
#include <stdio.h>

#include "base/log.h"
#include "store/repair/repair.h"
#include "store/state_impl.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define REPORT_MS  1000
#define AWAIT_MS   3000
#define ABSENT_MS  10000 /* So long a majority waits for the others before a log counts as torn. */
#define ASK_MS     50
#define CONFIRM_MS 2000 /* The other masters may be too far behind for a comparison. */

struct knowledge {
	struct peer_knowledge peers[2 * CONF_MEMBERS_MAX];
	size_t count;
	size_t voters;
	bool is_voter;
};

static bool has_voter(const struct conf *conf, uint64_t id)
{
	const struct conf_member *m = conf_find(conf, id);

	return m != NULL && m->role == CONF_VOTER;
}

static struct knowledge collect_knowledge(const struct store *s, const struct conf *conf)
{
	struct knowledge k = { .voters = conf_voters(conf),
			       .is_voter = has_voter(conf, s->meta.raft_id) };
	size_t unmet_voters = k.voters - k.is_voter;

	for (size_t i = 0; i < s->peer_count; i++) {
		struct peer_knowledge *p = &k.peers[k.count++];

		*p = s->peers[i].checks.known;
		p->is_awaited = s->peers[i].up && loop_now_ms(s->loop) < s->checks.awaits_until_ms;
		p->is_voter = unmet_voters > 0 && has_voter(conf, s->peers[i].raft_id);
		unmet_voters -= p->is_voter;
	}
	for (; unmet_voters > 0; unmet_voters--)
		k.peers[k.count++].is_voter = true;
	ASSERT(k.count <= ARRAY_SIZE(k.peers));
	return k;
}

void reports_peer_up(struct store_peer *p, uint64_t raft_id, const Tripod__Peer__Hello *hello)
{
	if (p->raft_id != raft_id)
		p->checks = (struct peer_checks){ 0 };
	p->checks.has_history = false;
	p->checks.history = (struct peer_history){ .match = HISTORY_UNASKED };
	snprintf(p->checks.address, sizeof(p->checks.address), "%s", hello->address);
}

/* ---- a log whose end is in doubt ---- */

static struct err *open_doubt(struct store *s)
{
	const bool is_new = s->meta.formed != WAL_NEW && wal_end_is_doubtful(s->wal);
	bool is_lost = is_new && s->meta.formed == WAL_FORMED && wal_end_is_lost(s->wal), doubts;

	s->checks.first_term = s->meta.term;
	TRY(disk_find_file(s->disk, STORE_LOST_FILE, is_lost, &is_lost));
	TRY(disk_find_file(s->disk, STORE_DOUBT_FILE, is_new, &doubts));
	if (!doubts) /* Earlier formats could leave the other file behind. */
		return is_lost ? s->disk->ops->unlink(s->disk, STORE_LOST_FILE) : NULL;
	s->checks.doubt = is_lost ? DOUBT_LOST : DOUBT_AWAITS_MAJORITY;
	log_warn(
		"the end of the log may be missing, so this member asks the others before it votes",
		LOG_STR("member", s->config.name));
	return NULL;
}

static struct log_end end_at(const struct store *s, uint64_t index)
{
	return (struct log_end){ raft_log_term(s, index), index };
}

/* A member that has reported and left cannot be elected, and may never return. */
static struct knowledge collect_connected(const struct store *s, const struct conf *conf)
{
	struct knowledge k = collect_knowledge(s, conf);

	for (size_t i = 0; i < s->peer_count; i++) {
		if (!s->peers[i].up)
			k.peers[i].log = LOG_UNREPORTED;
	}
	return k;
}

static bool is_complete(const struct store *s, struct log_end end)
{
	struct knowledge k;
	struct conf conf;

	ASSERT(store_doubts_log(s));
	raft_core_conf(s->core, &conf);
	k = collect_knowledge(s, &conf);
	if (judge_log_is_complete(end, k.peers, k.count, k.voters > 0))
		return true;
	k = collect_connected(s, &conf);
	return s->checks.doubt == DOUBT_TAKEN_AS_TORN &&
	       judge_majority_has_reported(k.peers, k.count, k.is_voter) &&
	       judge_torn_log_is_complete(end, k.peers, k.count);
}

/* The wait counts only while it is the doubt that keeps the cluster from working. */
static void await_absent_voters(struct store *s)
{
	struct store_checks *c = &s->checks;
	struct knowledge k;
	struct conf conf;

	raft_core_conf(s->core, &conf);
	k = collect_connected(s, &conf);
	if (!s->contact_lost || !judge_majority_has_reported(k.peers, k.count, k.is_voter)) {
		c->doubt = DOUBT_AWAITS_MAJORITY;
	} else if (c->doubt == DOUBT_AWAITS_MAJORITY) {
		c->doubt = DOUBT_AWAITS_ABSENT;
		c->torn_from_ms = loop_now_ms(s->loop) + ABSENT_MS;
	} else if (c->doubt == DOUBT_AWAITS_ABSENT && loop_now_ms(s->loop) >= c->torn_from_ms) {
		c->doubt = DOUBT_TAKEN_AS_TORN;
		log_warn("a member stays absent, so the last write of the log counts as torn",
			 LOG_STR("member", s->config.name));
	}
}

static void check_doubt(struct store *s)
{
	struct err *e;

	if (!store_doubts_log(s))
		return;
	if (s->checks.doubt != DOUBT_LOST)
		await_absent_voters(s);
	if (!is_complete(s, end_at(s, raft_core_last_stored(s->core))))
		return;
	s->checks.doubt = DOUBT_NONE;
	s->publication.dirty = true;
	log_info("the log is complete", LOG_STR("member", s->config.name));
	e = s->disk->ops->unlink(s->disk, STORE_LOST_FILE)
		    ?: s->disk->ops->unlink(s->disk, STORE_DOUBT_FILE);
	if (e != NULL)
		store_fail(s, e);
}

static void note_log(const struct store *s, struct store_peer *p, struct log_end end,
		     uint64_t leader_term)
{
	bool leads = leader_term != 0 && leader_term >= s->checks.first_term;

	p->checks.known.log = leads ? LOG_OF_LEADER : LOG_OF_FOLLOWER;
	p->checks.known.log_end = end;
}

bool reports_admit(struct store *s, const struct raft_rpc *rpc)
{
	struct store_peer *p = store_peer_by_id(s, rpc->peer);
	struct log_end end;

	if (p == NULL || !standing_admit(s, p, rpc))
		return false;
	if (!store_doubts_log(s))
		return true;
	if (rpc->type != RAFT_RPC_VOTE)
		return rpc->type != RAFT_RPC_TIMEOUT_NOW;
	end = (struct log_end){ rpc->vote.last_term, rpc->vote.last_index };
	return is_complete(s, end);
}

/* ---- hashes of the state ---- */

void reports_applied(struct store *s)
{
	const struct machine *m = state_machine(s->state);
	const uint64_t index = state_meta(s->state)->applied_index;
	struct store_checks *c = &s->checks;

	/* Within an idle period, the state at an index depends on the steps that were applied. */
	if (s->config.witness || m->idle.begin != NULL)
		return;
	if (index - c->last_hashed >= RECENT_HASHES)
		c->first_hashed = c->last_hashed = index;
	while (c->last_hashed < index)
		c->hashes[++c->last_hashed % RECENT_HASHES] = 0;
	c->hashes[index % RECENT_HASHES] = machine_content_hash(m);
}

static uint32_t hash_at(const struct store_checks *c, uint64_t index)
{
	if (index < c->first_hashed || c->last_hashed - index >= RECENT_HASHES)
		return 0;
	return c->hashes[index % RECENT_HASHES];
}

static void compare_hash(struct store *s, struct store_peer *p)
{
	struct peer_knowledge *known = &p->checks.known;
	const uint64_t index = p->checks.hash_index;
	const uint32_t own = hash_at(&s->checks, index);

	if (index == 0 || index > s->checks.last_hashed)
		return;
	p->checks.hash_index = 0;
	if (own == 0 || index < known->state_index ||
	    (own != p->checks.hash && known->state == STATE_DIFFERENT))
		return;
	known->state = own == p->checks.hash ? STATE_EQUAL : STATE_DIFFERENT;
	known->state_index = index;
	if (known->state == STATE_EQUAL)
		return;
	s->checks.awaits_until_ms = loop_now_ms(s->loop) + AWAIT_MS;
	log_error("another master has a different state", LOG_STR("member", s->config.name),
		  LOG_STR("peer", p->name), LOG_UINT("index", index));
}

void reports_give_up_files(struct store *s, const char *reason)
{
	store_fail(s, damage_note(s->disk, reason) ?: err_new(ERR_CORRUPT, "%s", reason));
}

static struct err *read_dispute(struct store *s)
{
	char text[24] = "";
	struct disk_file *f;
	struct err *e;
	size_t len;

	TRY(s->disk->ops->open(s->disk, STORE_DISPUTE_FILE, false, &f));
	e = f->ops->read(f, 0, text, sizeof(text) - 1, &len);
	f->ops->close(f);
	s->checks.opponent_id = strtoull(text, NULL, 16);
	return e;
}

static uint64_t find_opponent(const struct store *s)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		const struct store_peer *p = &s->peers[i];

		if (p->checks.known.state == STATE_DIFFERENT &&
		    has_voter(&s->applied_conf, p->raft_id))
			return p->raft_id;
	}
	return 0;
}

static struct err *write_dispute(struct store *s)
{
	scoped_free char *line = mem_printf("%016llx\n", (unsigned long long)find_opponent(s));
	struct disk_file *f;
	struct err *e;

	TRY(s->disk->ops->open(s->disk, STORE_DISPUTE_FILE, true, &f));
	e = f->ops->write(f, 0, line, strlen(line)) ?: f->ops->sync(f);
	f->ops->close(f);
	return e;
}

/* It has returned with a new id, so its state is gone. */
static bool is_opponent_replaced(const struct store *s)
{
	const struct conf_member *m = conf_find(&s->applied_conf, s->checks.opponent_id);

	for (size_t i = 0; m != NULL && i < s->peer_count; i++) {
		if (s->peers[i].up && strcmp(s->peers[i].name, m->name) == 0)
			return s->peers[i].raft_id != m->id;
	}
	return false;
}

static struct err *open_origin(struct store *s)
{
	bool is_unverified = !s->config.witness && state_meta(s->state)->applied_index > 0 &&
			     !database_was_verified(s->state->database);

	TRY(disk_find_file(s->disk, STORE_UNVERIFIED_FILE, is_unverified, &is_unverified));
	s->checks.origin = is_unverified ? ORIGIN_UNVERIFIED : ORIGIN_VERIFIED;
	return NULL;
}

static void verify_origin(struct store *s)
{
	s->checks.origin = ORIGIN_VERIFIED;
	/* If the file stays, the next start compares again. */
	err_free(s->disk->ops->unlink(s->disk, STORE_UNVERIFIED_FILE));
}

/* With a witness, no third master will ever decide. */
static enum state_verdict break_tie(const struct store *s)
{
	const struct conf *conf = &s->applied_conf;
	const uint64_t opponent = find_opponent(s);
	bool has_witness = false;

	for (size_t i = 0; i < conf->count; i++)
		has_witness |=
			conf->members[i].role == CONF_VOTER && witness_is(s, conf->members[i].id);
	if (!has_witness || conf_voters(conf) != 3 || !has_voter(conf, s->meta.raft_id))
		return STATE_DISPUTED;
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].raft_id == opponent)
			return judge_tie(s->checks.origin, s->peers[i].checks.origin);
	}
	return STATE_DISPUTED;
}

struct err *reports_open(struct store *s)
{
	TRY(disk_find_file(s->disk, STORE_DISPUTE_FILE, false, &s->checks.inherits_dispute));
	if (s->checks.inherits_dispute) {
		TRY(read_dispute(s));
		s->checks.verdict = STATE_DISPUTED;
		log_error(STORE_DISPUTE_ADVICE, LOG_STR("member", s->config.name));
	}
	TRY(standing_open(s));
	TRY(open_origin(s));
	return open_doubt(s);
}

static void begin_dispute(struct store *s)
{
	scoped_err struct err *e = NULL;

	log_error(STORE_DISPUTE_ADVICE, LOG_STR("member", s->config.name));
	status_end_watches(s);
	e = write_dispute(s) ?: key_list_write(s);
	if (e != NULL) /* To end the process would be to forget the dispute. */
		log_warn("cannot record the dispute", LOG_ERR(e));
}

static void end_dispute(struct store *s)
{
	struct err *e = s->disk->ops->unlink(s->disk, STORE_KEY_LIST_FILE)
				?: s->disk->ops->unlink(s->disk, STORE_DISPUTE_FILE);

	s->checks.inherits_dispute = false;
	state_lease_lead(s->state, store_leads(s)); /* No lease could be renewed meanwhile. */
	if (e != NULL)
		store_fail(s, e);
}

static void check_state(struct store *s)
{
	const enum state_verdict before = s->checks.verdict;
	struct knowledge k;

	for (size_t i = 0; i < s->peer_count; i++)
		compare_hash(s, &s->peers[i]);
	k = collect_knowledge(s, &s->applied_conf);
	s->checks.verdict = judge_state(k.peers, k.count, k.is_voter);
	if (s->checks.verdict == STATE_DISPUTED)
		s->checks.verdict = break_tie(s);
	if (s->checks.verdict == STATE_CONFIRMED && s->checks.origin == ORIGIN_UNVERIFIED)
		verify_origin(s);
	if (s->checks.verdict == STATE_UNCONFIRMED && s->checks.inherits_dispute &&
	    !is_opponent_replaced(s))
		s->checks.verdict = STATE_DISPUTED;
	if (s->checks.verdict == before)
		return;
	s->publication.dirty = s->publication.urgent = true;
	if (s->checks.verdict == STATE_OUTVOTED)
		reports_give_up_files(s,
				      "the state of this master differs from that of the majority");
	else if (s->checks.verdict == STATE_DISPUTED)
		begin_dispute(s);
	else if (before == STATE_DISPUTED)
		end_dispute(s);
}

/* ---- messages ---- */

static void send_report(struct store *s, struct store_peer *p, bool wants_answer)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Report report = TRIPOD__PEER__REPORT__INIT;
	Tripod__Peer__History history = TRIPOD__PEER__HISTORY__INIT;
	const struct log_end end = end_at(s, raft_core_last(s->core));
	const struct knowledge k = collect_knowledge(s, &s->applied_conf);

	report.leader_term = s->checks.led_term;
	report.last_log_index = end.index;
	report.last_log_term = end.term;
	report.hash_index = s->checks.last_hashed;
	report.hash = hash_at(&s->checks, report.hash_index);
	report.agreed_index = judge_agreed_index(k.peers, k.count, k.is_voter, report.hash_index);
	report.wants_answer = wants_answer;
	report.origin = (Tripod__Peer__Report__Origin)s->checks.origin;
	standing_describe(s, p, &history);
	report.history = &history;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_REPORT;
	m.report = &report;
	raft_send_message(s, p, &m);
}

void reports_ask(struct store *s, struct store_peer *p)
{
	if (s->core != NULL)
		send_report(s, p, true);
}

void reports_announce_leader(struct store *s)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].up && s->peers[i].checks.has_history)
			send_report(s, &s->peers[i], false);
	}
}

static bool compares_state(const struct store *s, const struct store_peer *p)
{
	return p->up && !p->witness && !s->config.witness && !standing_contradicts(p);
}

static void send_reports(struct store *s, bool wants_answer)
{
	s->checks.reported_ms = loop_now_ms(s->loop);
	for (size_t i = 0; i < s->peer_count; i++) {
		struct store_peer *p = &s->peers[i];

		if (compares_state(s, p))
			send_report(s, p, wants_answer);
		else if (p->up && (store_doubts_log(s) || s->contact_lost ||
				   s->checks.standing == STANDING_RETIRED ||
				   p->checks.history.match == HISTORY_MISSING))
			reports_ask(s, p);
	}
}

static void check_all(struct store *s)
{
	standing_check(s);
	if (!s->failed)
		check_doubt(s);
	if (!s->failed)
		check_state(s);
}

void reports_tick(struct store *s)
{
	const struct store_checks *c = &s->checks;
	const bool asks = store_doubts_log(s) || (c->unconfirmed_from_ms != 0 && !s->caught_up);

	if (loop_now_ms(s->loop) - c->reported_ms >= (asks ? ASK_MS : REPORT_MS))
		send_reports(s, asks);
	if (asks)
		raft_loop_turn(s);
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].up && s->peers[i].checks.history.match == HISTORY_UNASKED)
			reports_ask(s, &s->peers[i]);
	}
	check_all(s);
}

static void note_report(struct store *s, struct store_peer *p, const Tripod__Peer__Report *report)
{
	/* A busy leader is always ahead, so its first report stands until this log has reached it. */
	if (p->checks.known.log != LOG_OF_LEADER || report->leader_term == 0 ||
	    report->last_log_term != p->checks.known.log_end.term)
		note_log(s, p, (struct log_end){ report->last_log_term, report->last_log_index },
			 report->leader_term);
	p->checks.known.agreed_index = report->agreed_index;
	p->checks.origin = (unsigned)report->origin <= ORIGIN_UNVERIFIED
				   ? (enum state_origin)report->origin
				   : ORIGIN_UNKNOWN;
	/* A state that follows from another log is not wrong, and must not be outvoted. */
	if (p->checks.hash_index == 0 && report->hash != 0 &&
	    standing_admits(s->checks.standing, p->checks.history.match, false)) {
		p->checks.hash_index = report->hash_index;
		p->checks.hash = report->hash;
	}
}

void reports_message(struct store *s, struct store_peer *p, const Tripod__Peer__Report *report)
{
	if (s->core == NULL)
		return;
	if (report->history != NULL)
		standing_receive(s, p, report->history);
	if (report->wants_answer)
		send_report(s, p, false);
	if (!standing_contradicts(p))
		note_report(s, p, report);
	check_all(s);
}

bool reports_allow_snapshot(const struct store *s)
{
	return !store_is_disputed(s) && loop_now_ms(s->loop) >= s->checks.awaits_until_ms;
}

bool reports_confirm_state(struct store *s)
{
	const uint64_t now = max(loop_now_ms(s->loop), 1);
	struct store_checks *c = &s->checks;
	bool can_compare = false;

	check_state(s);
	if (c->verdict != STATE_UNCONFIRMED)
		return c->verdict == STATE_CONFIRMED;
	for (size_t i = 0; i < s->peer_count; i++)
		can_compare |= compares_state(s, &s->peers[i]) &&
			       has_voter(&s->applied_conf, s->peers[i].raft_id);
	if (can_compare && c->unconfirmed_from_ms == 0) {
		c->unconfirmed_from_ms = now;
		send_reports(s, true);
	}
	return !can_compare || now - c->unconfirmed_from_ms >= CONFIRM_MS;
}
