/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: compares Raft ids and logs with each peer, from its connection on, and keeps the result
 * across restarts. standing.c decides.
 *
 *   MEMBER <-> RETIRED -> REPLACED: the process ends, and the next start joins again
 *   MEMBER, RETIRED -> CONTESTED -> MEMBER, with a leader
 *   any of those -> DIVERGED -> MEMBER, with a leader that proves to have all its committed entries
 */
#include "base/address.h"
#include "base/cause/cause.h"
#include "base/log.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

_Static_assert((int)HISTORY_CONTRADICTED == (int)TRIPOD__PEER__HISTORY__MATCH__CONTRADICTED &&
		       (int)MEMBER_REPLACED == (int)TRIPOD__PEER__HISTORY__LISTING__REPLACED,
	       "reports have the same numbers");

static const struct {
	const char *file, *text;
} standings[] = {
	[STANDING_RETIRED] = { STORE_RETIRED_FILE, "it was removed from the cluster or replaced" },
	[STANDING_CONTESTED] = { STORE_CONTESTED_FILE, "its log contradicts that of another "
						       "member, and neither has a leader" },
	[STANDING_DIVERGED] = { STORE_DIVERGED_FILE,
				"its log contradicts that of the leader, as after a rollback" },
};

/* ---- logs ---- */

static enum history_match match_peer(struct store *s, const struct store_peer *p)
{
	const struct log_point point = p->checks.history.applied;

	if (standing_contradicts(p))
		return HISTORY_CONTRADICTED;
	if (!p->checks.has_history)
		return HISTORY_UNASKED;
	return history_compare(point, points_find(s, point.index),
			       (struct log_end){ state_meta(s->state)->applied_term, s->applied });
}

bool standing_contradicts(const struct store_peer *p)
{
	return p->checks.history.match == HISTORY_CONTRADICTED;
}

static void note_contradiction(struct store *s, struct store_peer *p)
{
	p->checks.history.match = HISTORY_CONTRADICTED;
	p->checks.known = (struct peer_knowledge){ 0 };
	p->checks.hash_index = 0;
	log_error("the log of a peer contradicts that of this member: see 'tripod doctor'",
		  LOG_STR("member", s->config.name), LOG_STR("peer", p->name));
}

static bool replaces_committed(const struct store *s, uint64_t index, uint64_t term)
{
	const uint64_t own = index <= raft_core_commit(s->core) ? raft_log_term(s, index) : 0;

	return own != 0 && own != term;
}

/* libraft would end the process. */
static bool contradicts_log(const struct store *s, const struct raft_rpc *rpc)
{
	if (rpc->type == RAFT_RPC_INSTALL)
		return replaces_committed(s, rpc->install.index, rpc->install.index_term);
	for (size_t i = 0; i < rpc->append.count; i++) {
		if (replaces_committed(s, rpc->append.prev_index + 1 + i,
				       rpc->append.entries[i].term))
			return true;
	}
	return replaces_committed(s, rpc->append.prev_index, rpc->append.prev_term);
}

static bool reaches_voters(const struct store *s, struct log_end end)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		const struct store_peer *p = &s->peers[i];
		const struct conf_member *m = conf_find(&s->applied_conf, p->raft_id);
		const struct log_point point = p->checks.history.applied;

		if (p->up && m != NULL && m->role == CONF_VOTER && !standing_contradicts(p) &&
		    !log_end_reaches(end, (struct log_end){ point.term, point.index }))
			return false;
	}
	return true;
}

/*
 * A candidate that lacks a committed entry can win only by voters that have forgotten it. So this
 * hinders no valid election, and members that were rolled back elect a connected one that was not.
 */
static bool elects_outdated_log(const struct store *s, const struct raft_rpc *rpc)
{
	const uint64_t last = raft_core_last(s->core);
	const bool is_grant = rpc->type == RAFT_RPC_VOTE_RESULT && rpc->vote_result.granted;

	if ((!is_grant && rpc->type != RAFT_RPC_VOTE) ||
	    reaches_voters(s, (struct log_end){ raft_log_term(s, last), last }))
		return false;
	return is_grant ||
	       !reaches_voters(s, (struct log_end){ rpc->vote.last_term, rpc->vote.last_index });
}

bool standing_admit(struct store *s, struct store_peer *p, const struct raft_rpc *rpc)
{
	struct peer_history *h = &p->checks.history;
	const bool can_change_log =
		(rpc->type == RAFT_RPC_APPEND || rpc->type == RAFT_RPC_INSTALL) &&
		rpc->term >= raft_core_term(s->core);

	if (can_change_log && !standing_contradicts(p) && contradicts_log(s, rpc)) {
		h->leading_term = rpc->term;
		note_contradiction(s, p);
	}
	if (can_change_log && h->match == HISTORY_MISSING) /* It may have caught up since. */
		reports_ask(s, p);
	return standing_admits(s->checks.standing, h->match, can_change_log) &&
	       !elects_outdated_log(s, rpc);
}

/* ---- Raft ids ---- */

/* Of two machines with one name, each would replace the other again and again. */
static bool takes_place_of(const struct store *s, const struct conf_member *m,
			   const struct store_peer *p)
{
	const Tripod__Log__MemberInfo *info = state_member_info(s->state, m->id);

	return strcmp(m->name, p->name) == 0 && info != NULL && !info->leaving &&
	       (info->n_peer_url == 0 ||
		strcmp(address_of_url(info->peer_url[0]) ?: "", p->checks.address) == 0);
}

static enum member_listing find_listing(struct store *s, const struct store_peer *p)
{
	struct conf newest;

	if (conf_find(&s->applied_conf, p->raft_id) != NULL)
		return MEMBER_LISTED;
	raft_core_conf(s->core, &newest);
	if (conf_find(&newest, p->raft_id) != NULL)
		return MEMBER_LISTED;
	for (size_t i = 0; !s->config.witness && i < newest.count; i++) {
		if (takes_place_of(s, &newest.members[i], p) && !form_loop_was_removed(s, p->name))
			return MEMBER_REPLACED;
	}
	return MEMBER_UNLISTED;
}

struct err *standing_check_own_id(const struct store *s)
{
	const struct conf_member *self = conf_find(&s->applied_conf, s->meta.raft_id);
	bool is_copy =
		standing_find_owner(&s->applied_conf, s->meta.raft_id, s->config.name) != NULL;

	if (self == NULL || strcmp(self->name, s->config.name) == 0)
		return NULL;
	for (size_t i = 0; i < s->config.peer_count; i++)
		is_copy |= strcmp(s->config.peers[i].name, self->name) == 0;
	if (!is_copy)
		return NULL;
	/* One id would vote twice. The repair waits for a majority without this copy. */
	return err_because(CAUSE(DuplicateRaftID),
			   err_new(ERR_CORRUPT,
				   "the data directory is a copy of that of %s, with its Raft id",
				   self->name));
}

bool standing_refuses_id(struct store *s, const struct store_peer *p, uint64_t raft_id)
{
	if (raft_id != s->meta.raft_id &&
	    standing_find_owner(&s->applied_conf, raft_id, p->name) == NULL)
		return false;
	log_error(
		"ignoring a peer with the Raft id of another member: move its data directory away",
		LOG_STR("peer", p->name), LOG_HEX("raft_id", raft_id));
	return true;
}

/* ---- reports ---- */

void standing_describe(struct store *s, const struct store_peer *p, Tripod__Peer__History *ret)
{
	const struct log_point applied = points_find(s, s->applied);

	ret->index = applied.index;
	ret->term = applied.term;
	ret->checksum = applied.checksum;
	ret->term_checksum = applied.term_checksum;
	ret->match = (Tripod__Peer__History__Match)match_peer(s, p);
	ret->leading_term = store_leads(s) ? raft_core_term(s->core) : 0;
	ret->listing = (Tripod__Peer__History__Listing)find_listing(s, p);
	ret->configuration_index = state_meta(s->state)->conf_index;
}

void standing_receive(struct store *s, struct store_peer *p, const Tripod__Peer__History *h)
{
	const bool was_known = standing_contradicts(p);
	const struct peer_history report = { .match = (enum history_match)h->match,
					     .listing = (enum member_listing)h->listing,
					     .leading_term = h->leading_term,
					     .conf_index = h->configuration_index,
					     .applied = { h->term, h->index, h->checksum,
							  h->term_checksum } };

	if ((unsigned)h->match > HISTORY_CONTRADICTED || (unsigned)h->listing > MEMBER_REPLACED)
		return; /* Of a later version. */
	p->checks.has_history = true;
	history_learn(&p->checks.history, report, raft_core_term(s->core));
	if (was_known || match_peer(s, p) != HISTORY_CONTRADICTED)
		return;
	note_contradiction(s, p);
	reports_ask(s, p);
}

/* ---- the standing ---- */

static void log_standing(const struct store *s)
{
	if (s->checks.standing != STANDING_MEMBER)
		log_error("this member serves nothing: keep its data, and see 'tripod doctor'",
			  LOG_STR("member", s->config.name),
			  LOG_STR("reason", standings[s->checks.standing].text));
}

struct err *standing_open(struct store *s)
{
	for (enum standing i = STANDING_RETIRED; i <= STANDING_DIVERGED; i++) {
		bool found;

		TRY(disk_find_file(s->disk, standings[i].file, false, &found));
		if (found)
			s->checks.standing = i;
	}
	points_load(s);
	log_standing(s);
	return NULL;
}

static struct err *record_standing(struct store *s)
{
	bool found;

	if (s->checks.standing != STANDING_MEMBER)
		return disk_find_file(s->disk, standings[s->checks.standing].file, true, &found);
	for (enum standing i = STANDING_RETIRED; i <= STANDING_DIVERGED; i++)
		TRY(s->disk->ops->unlink(s->disk, standings[i].file));
	return NULL;
}

static void enter_standing(struct store *s, enum standing next)
{
	scoped_err struct err *e = NULL;

	ASSERT(next < ARRAY_SIZE(standings));
	if (next == s->checks.standing)
		return;
	s->checks.standing = next;
	s->publication.dirty = s->publication.urgent = true;
	if (next != STANDING_MEMBER)
		status_end_watches(s);
	log_standing(s);
	e = record_standing(s);
	if (e != NULL) /* To end the process would be to forget it. */
		log_warn("cannot record for the next start whether this member serves", LOG_ERR(e));
}

static enum leader_contact find_contact(struct store *s)
{
	const uint64_t leader = raft_core_leader(s->core);
	const struct store_peer *p = store_peer_by_id(s, leader);

	if (store_leads(s))
		return conf_voters(&s->applied_conf) == 1 ? CONTACT_ALONE : CONTACT_LEADER;
	if (s->contact_lost)
		return CONTACT_LOST;
	return p != NULL && standing_admits(s->checks.standing, p->checks.history.match, true)
		       ? CONTACT_LEADER
		       : CONTACT_ELECTION;
}

void standing_check(struct store *s)
{
	struct peer_history peers[CONF_MEMBERS_MAX];
	struct standing_view v = {
		.standing = s->checks.standing,
		.contact = find_contact(s),
		.has_joined = s->meta.formed == WAL_FORMED,
		.is_listed = conf_find(&s->applied_conf, s->meta.raft_id) != NULL,
		.term = raft_core_term(s->core),
		.applied = s->applied,
		.conf_index = state_meta(s->state)->conf_index,
		.peers = peers,
	};
	enum standing next;

	for (size_t i = 0; i < s->peer_count; i++) {
		if (!s->peers[i].up)
			continue;
		peers[v.count] = s->peers[i].checks.history;
		peers[v.count++].is_member =
			conf_find(&s->applied_conf, s->peers[i].raft_id) != NULL;
	}
	next = standing_step(&v);
	enter_standing(s, next == STANDING_REPLACED ? STANDING_RETIRED : next);
	if (next == STANDING_REPLACED && s->maintenance.repairs < STORE_REPAIRS_MAX)
		reports_give_up_files(s,
				      "the files of this member are from before its replacement");
}
