/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: once a second, members tell each other the end of their log and the hash of their state.
 * judge.c decides by these reports whether a member may vote, and whether its state is right.
 */
#include "base/log.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define REPORT_MS  1000
#define AWAIT_MS   3000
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
	return k;
}

void reports_peer_up(struct store_peer *p, uint64_t raft_id, const Tripod__Peer__Hello *hello)
{
	if (p->raft_id != raft_id)
		p->checks = (struct peer_checks){ 0 };
	p->checks.sends_reports = hello->sends_reports;
}

/* ---- a log whose end is in doubt ---- */

static struct err *open_doubt(struct store *s)
{
	bool is_new_doubt = s->meta.formed != WAL_NEW && wal_end_is_doubtful(s->wal);

	s->checks.first_term = s->meta.term;
	TRY(disk_find_file(s->disk, STORE_DOUBT_FILE, is_new_doubt, &s->checks.doubts_log));
	if (s->checks.doubts_log)
		log_warn("the end of the log may be missing, so this member votes only after it "
			 "has heard from a leader or from all other members",
			 LOG_STR("member", s->config.name));
	return NULL;
}

static struct log_end end_at(const struct store *s, uint64_t index)
{
	return (struct log_end){ raft_log_term(s, index), index };
}

static bool is_complete(const struct store *s, struct log_end end)
{
	struct knowledge k;
	struct conf conf;

	raft_core_conf(s->core, &conf);
	k = collect_knowledge(s, &conf);
	return judge_log_is_complete(end, k.peers, k.count, k.voters > 0);
}

static void check_doubt(struct store *s)
{
	struct err *e;

	if (!s->checks.doubts_log || !is_complete(s, end_at(s, raft_core_last_stored(s->core))))
		return;
	s->checks.doubts_log = false;
	s->publication.dirty = true;
	log_info("the log is complete", LOG_STR("member", s->config.name));
	e = s->disk->ops->unlink(s->disk, STORE_DOUBT_FILE);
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

/* Of an earlier version, a heartbeat that follows all committed entries has to do for a report. */
static void note_heartbeat(const struct store *s, struct store_peer *p, const struct raft_rpc *rpc)
{
	if (!p->checks.sends_reports && rpc->append.count == 0 &&
	    rpc->append.prev_index >= raft_core_leader_commit(s->core) &&
	    rpc->append.prev_index >= rpc->append.commit)
		note_log(s, p, (struct log_end){ rpc->append.prev_term, rpc->append.prev_index },
			 rpc->term);
}

bool reports_admit(struct store *s, const struct raft_rpc *rpc)
{
	struct store_peer *p = s->checks.doubts_log ? store_peer_by_id(s, rpc->peer) : NULL;
	struct log_end end;

	if (p == NULL)
		return !s->checks.doubts_log;
	if (rpc->type == RAFT_RPC_APPEND)
		note_heartbeat(s, p, rpc);
	if (rpc->type != RAFT_RPC_VOTE)
		return rpc->type != RAFT_RPC_TIMEOUT_NOW;
	end = (struct log_end){ rpc->vote.last_term, rpc->vote.last_index };
	if (!p->checks.sends_reports)
		note_log(s, p, end, 0);
	return is_complete(s, end);
}

/* ---- a Raft id that is no longer a member ---- */

static bool knows_as_retired(const struct store *s, const struct store_peer *p)
{
	struct conf conf;

	if (!store_leads(s) || conf_find(&s->applied_conf, p->raft_id) != NULL)
		return false;
	raft_core_conf(s->core, &conf);
	return conf_find(&conf, p->raft_id) == NULL;
}

/* The files stay as they are: after a restore of the others, they may have the newest data. */
static void begin_retirement(struct store *s, const struct store_peer *leader, uint64_t term)
{
	/* A deposed leader does not know the members that have joined since. */
	const bool is_deposed = term < s->meta.term && has_voter(&s->applied_conf, leader->raft_id);
	scoped_err struct err *e = NULL;
	bool exists;

	if (s->checks.is_retired || is_deposed || s->leader != 0 || s->meta.formed != WAL_FORMED ||
	    s->config.witness)
		return;
	s->checks.is_retired = true;
	s->publication.dirty = s->publication.urgent = true;
	status_end_watches(s);
	log_error("this master was removed or replaced, and serves nothing: with an empty data "
		  "directory it joins again",
		  LOG_STR("member", s->config.name), LOG_HEX("raft_id", s->meta.raft_id));
	e = disk_find_file(s->disk, STORE_RETIRED_FILE, true, &exists);
	if (e != NULL)
		log_warn("cannot record the removal for the next start", LOG_ERR(e));
}

/* A leader sends its log only to members. */
static void check_retirement(struct store *s)
{
	if (!s->checks.is_retired || s->leader == 0)
		return;
	s->checks.is_retired = false;
	s->publication.dirty = s->publication.urgent = true;
	/* A file that stays only makes the next start wait for a leader. */
	err_free(s->disk->ops->unlink(s->disk, STORE_RETIRED_FILE));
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

static void give_up_state(struct store *s)
{
	static const char reason[] = "the state of this master differs from that of the majority";

	/* Its files may be intact, so the next start would find nothing. */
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

struct err *reports_open(struct store *s)
{
	TRY(disk_find_file(s->disk, STORE_DISPUTE_FILE, false, &s->checks.inherits_dispute));
	if (s->checks.inherits_dispute) {
		TRY(read_dispute(s));
		s->checks.verdict = STATE_DISPUTED;
		log_error(STORE_DISPUTE_ADVICE, LOG_STR("member", s->config.name));
	}
	TRY(disk_find_file(s->disk, STORE_RETIRED_FILE, false, &s->checks.is_retired));
	return open_doubt(s);
}

static void begin_dispute(struct store *s)
{
	scoped_err struct err *e = NULL;

	log_error(STORE_DISPUTE_ADVICE, LOG_STR("member", s->config.name));
	status_end_watches(s);
	e = write_dispute(s);
	if (e != NULL) /* To end the process would be to forget the dispute. */
		log_warn("cannot record the dispute for the next start", LOG_ERR(e));
}

static void end_dispute(struct store *s)
{
	struct err *e = s->disk->ops->unlink(s->disk, STORE_DISPUTE_FILE);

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
	if (s->checks.verdict == STATE_UNCONFIRMED && s->checks.inherits_dispute &&
	    !is_opponent_replaced(s))
		s->checks.verdict = STATE_DISPUTED;
	if (s->checks.verdict == before)
		return;
	s->publication.dirty = s->publication.urgent = true;
	if (s->checks.verdict == STATE_OUTVOTED)
		give_up_state(s);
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
	const struct log_end end = end_at(s, raft_core_last(s->core));
	const struct knowledge k = collect_knowledge(s, &s->applied_conf);

	report.leader_term = s->checks.led_term;
	report.last_log_index = end.index;
	report.last_log_term = end.term;
	report.hash_index = s->checks.last_hashed;
	report.hash = hash_at(&s->checks, report.hash_index);
	report.agreed_index = judge_agreed_index(k.peers, k.count, k.is_voter, report.hash_index);
	report.wants_answer = wants_answer;
	report.is_retired = knows_as_retired(s, p);
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_REPORT;
	m.report = &report;
	raft_send_message(s, p, &m);
}

static bool compares_state(const struct store *s, const struct store_peer *p)
{
	return p->up && p->checks.sends_reports && !p->witness && !s->config.witness;
}

static void send_reports(struct store *s, bool wants_answer)
{
	s->checks.reported_ms = loop_now_ms(s->loop);
	for (size_t i = 0; i < s->peer_count; i++) {
		struct store_peer *p = &s->peers[i];

		if (compares_state(s, p) || (p->up && s->checks.doubts_log))
			send_report(s, p, wants_answer);
	}
}

void reports_tick(struct store *s)
{
	const struct store_checks *c = &s->checks;
	const bool asks = c->doubts_log || (c->unconfirmed_from_ms != 0 && !s->caught_up);

	if (loop_now_ms(s->loop) - c->reported_ms >= (asks ? ASK_MS : REPORT_MS))
		send_reports(s, asks);
	if (asks)
		raft_loop_turn(s);
	check_retirement(s);
	check_doubt(s);
	if (!s->failed)
		check_state(s);
}

void reports_message(struct store *s, struct store_peer *p, const Tripod__Peer__Report *report)
{
	if (s->core == NULL)
		return;
	if (report->is_retired)
		begin_retirement(s, p, report->leader_term);
	if (report->wants_answer)
		send_report(s, p, false);
	/* A busy leader is always ahead, so its first report stands until this log has reached it. */
	if (p->checks.known.log != LOG_OF_LEADER || report->leader_term == 0 ||
	    report->last_log_term != p->checks.known.log_end.term)
		note_log(s, p, (struct log_end){ report->last_log_term, report->last_log_index },
			 report->leader_term);
	p->checks.known.agreed_index = report->agreed_index;
	if (p->checks.hash_index == 0 && report->hash != 0) {
		p->checks.hash_index = report->hash_index;
		p->checks.hash = report->hash;
	}
	check_doubt(s);
	if (!s->failed)
		check_state(s);
}

void reports_tell_retired(struct store *s, struct store_peer *p)
{
	if (compares_state(s, p) && knows_as_retired(s, p))
		send_report(s, p, false);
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
