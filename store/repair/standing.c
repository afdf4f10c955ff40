/* SPDX-License-Identifier: Apache-2.0 */
/* step: see standing.h. */
#include "store/repair/standing.h"

static bool checksums_differ(uint32_t a, uint32_t b)
{
	return a != 0 && b != 0 && a != b;
}

enum history_match history_compare(struct log_point committed, struct log_point own,
				   struct log_end applied)
{
	ASSERT(own.index == committed.index);
	if (committed.index == 0)
		return HISTORY_PRESENT;
	if (own.term == committed.term && !checksums_differ(own.checksum, committed.checksum) &&
	    !checksums_differ(own.term_checksum, committed.term_checksum))
		return own.checksum != 0 && committed.checksum != 0 ? HISTORY_PRESENT
								    : HISTORY_UNPROVEN;
	if (committed.index > applied.index)
		return HISTORY_MISSING;
	/* Terms never decrease along a log. */
	if (own.term != 0 || committed.term > applied.term)
		return HISTORY_CONTRADICTED;
	return HISTORY_UNPROVEN;
}

void history_learn(struct peer_history *known, struct peer_history report, uint64_t term)
{
	/* The entry was committed in `term` or before, so Leader Completeness (5.4) is violated. */
	if (report.match == HISTORY_MISSING && report.leading_term >= max(term, 1))
		report.match = HISTORY_CONTRADICTED;
	report.match = max(report.match, known->match);
	if (report.applied.index >=
	    known->applied.index) /* Else a later report has overtaken it. */
		*known = report;
	known->match = report.match;
}

static bool shows_divergence(const struct standing_view *v, const struct peer_history *p)
{
	/* Then its files are from before the others joined. */
	const bool has_missed_growth =
		v->contact == CONTACT_ALONE && !p->is_member && p->conf_index > v->conf_index;

	return p->leading_term != 0 && p->listing == MEMBER_LISTED &&
	       (p->match == HISTORY_CONTRADICTED || has_missed_growth);
}

static bool shows_retirement(const struct standing_view *v, const struct peer_history *p)
{
	if (!v->has_joined || p->listing == MEMBER_LISTED)
		return false;
	if (!p->is_member) /* The others may have been restored, with new ids and an older state. */
		return p->leading_term != 0;
	return (v->is_listed && p->conf_index > v->applied) || p->leading_term >= max(v->term, 1);
}

/*
 * No write is lost if the leader's log continues that of this member. An equal entry proves that. For
 * a compacted one, a member that both sides know shows that no restore lies between them, since a
 * restore changes all ids.
 */
static bool allows_rejoin(const struct standing_view *v, const struct peer_history *p,
			  bool has_common_member)
{
	return v->is_listed && p->leading_term != 0 && p->listing == MEMBER_REPLACED &&
	       p->conf_index > v->applied &&
	       (p->match == HISTORY_PRESENT || (p->match == HISTORY_UNPROVEN && has_common_member));
}

/*
 * Raft remembers the leader that has removed this member until an election timeout, and what that
 * leader has sent before the removal can arrive late.
 */
static bool is_retirement_confirmed(const struct standing_view *v)
{
	for (size_t i = 0; i < v->count; i++) {
		const struct peer_history *p = &v->peers[i];
		const bool is_current = p->leading_term == max(v->term, 1) ||
					(p->is_member && p->conf_index >= v->conf_index);

		if (is_current && p->listing != MEMBER_LISTED && p->match != HISTORY_CONTRADICTED)
			return true;
	}
	return false;
}

enum standing standing_step(const struct standing_view *v)
{
	bool has_diverged = v->standing == STANDING_DIVERGED;
	bool is_contested = v->standing == STANDING_CONTESTED;
	bool is_retired = false, has_common_member = false;

	ASSERT(v->standing != STANDING_REPLACED && v->count <= CONF_MEMBERS_MAX);
	if (v->contact == CONTACT_LEADER && v->standing == STANDING_RETIRED &&
	    is_retirement_confirmed(v))
		return STANDING_RETIRED;
	/* A leader sends its log only to members, and standing_admits has let it pass. */
	if (v->contact == CONTACT_LEADER)
		return STANDING_MEMBER;
	for (size_t i = 0; i < v->count; i++) {
		const struct peer_history *p = &v->peers[i];

		has_diverged |= shows_divergence(v, p);
		is_contested |= p->match == HISTORY_CONTRADICTED && p->is_member &&
				v->contact == CONTACT_LOST;
		is_retired |= shows_retirement(v, p);
		has_common_member |= shows_retirement(v, p) && p->is_member;
	}
	if (has_diverged)
		return STANDING_DIVERGED;
	if (v->contact == CONTACT_ALONE)
		return STANDING_MEMBER;
	if (is_contested)
		return STANDING_CONTESTED;
	if (!is_retired)
		return v->standing;
	for (size_t i = 0; i < v->count; i++) {
		if (allows_rejoin(v, &v->peers[i], has_common_member))
			return STANDING_REPLACED;
	}
	return STANDING_RETIRED;
}

/* Raft tolerates lost messages, so no refusal can harm its safety. */
bool standing_admits(enum standing own, enum history_match match, bool can_change_log)
{
	if (match == HISTORY_MISSING)
		return !can_change_log;
	/* Otherwise a snapshot would replace the diverged state once the evidence is compacted. */
	if (match == HISTORY_UNPROVEN)
		return own != STANDING_DIVERGED;
	return match == HISTORY_PRESENT;
}

/* A name that the configuration lacks may be the new name of the same member. */
const struct conf_member *standing_find_owner(const struct conf *conf, uint64_t id,
					      const char *name)
{
	const struct conf_member *named = conf_voter_named(conf, name),
				 *owner = conf_find(conf, id);

	return named != NULL && owner != NULL && strcmp(owner->name, name) != 0 ? owner : NULL;
}
