/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: records how a backup task has ended, for all of its claims or for none. [fields: unchecked]
 *
 *   the driver stores all outcomes in its Secret -> each sibling records its own
 *     -> the driver records its own, and removes them
 *
 * Each key writes only its own Secret and claim, and a new leader continues at any step. An outcome
 * names the state that it follows, so it is recorded once.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/provisioner.h"

#define SETTLE_POLL_MS 200

static bool is_done(const struct value *answer)
{
	return value_is(value_get(answer, "state"), "done");
}

static bool is_skipped(const struct value *outcome)
{
	return value_true(value_get(outcome, "skipped"));
}

const char *backup_outcome_base(const struct backup_repository *r)
{
	return arena_printf(r->rc->arena, "%lld+%lld",
			    (long long)backup_repository_number(r, "attemptMs"),
			    (long long)backup_repository_number(r, "recorded"));
}

/* ---- recording ---- */

static void note_store(struct backup_repository *r, const struct value *outcome)
{
	if (is_skipped(outcome))
		return;
	if (is_done(outcome))
		value_remove(&r->state, "storeFailures");
	else if (!value_empty(value_get(outcome, "damage")))
		value_take(r->rc->arena, &r->state, outcome, "damage");
	if (value_true(value_get(outcome, "unreachable")))
		backup_repository_count(r, "storeFailures");
	else /* A backup that fails may leave snapshots too. */
		value_set(r->rc->arena, &r->state, "pruneDue", value_bool(true));
}

static void record_outcome(struct backup_repository *r, struct backup_claim *c,
			   const struct value *outcome)
{
	struct arena *a = r->rc->arena;
	const char *message = value_get_cstr(a, outcome, "message");

	if (is_done(outcome)) {
		if (value_get(&r->state, "directory") != NULL)
			value_set_nonempty(a, &r->state, "host", r->target.directory_node);
		backup_list_add(r, c, outcome);
		backup_check_note_backup(r, outcome);
	}
	note_store(r, outcome);
	/* An extra backup leaves the claim's own schedule as it is. */
	if (!value_true(value_get(outcome, "extra"))) {
		value_take(a, &r->state, outcome, "attemptMs");
		if (is_done(outcome) || is_skipped(outcome))
			value_set(a, &r->state, "failures", value_int(0));
		else
			backup_repository_count(r, "failures");
	}
	if (is_skipped(outcome)) {
		backup_repository_count(r, "skips");
		value_set_str(a, &c->status, "skipped", message);
		message = "";
	} else {
		value_remove(&r->state, "skips");
		value_remove(&c->status, "skipped");
	}
	value_remove(&c->status, "empty");
	value_take(a, &c->status, outcome, "empty");
	backup_repository_count(r, "recorded");
	value_take(a, &r->state, outcome, "node");
	value_set_str(a, &r->state, "problem", message);
	backup_repository_save(r);
	c->request = value_get_cstr(a, outcome, "request");
	value_remove(&c->status, "suspended");
	backup_claim_report(r->rc, c, message);
	/* The backup of an empty volume fails. */
	if (is_done(outcome) && volume_claim_is_unverified(c->object)) {
		const struct value patch = volume_claim_verified_patch(a, c->object);

		plan_patch(r->rc->plan, c->row, "", CLIENT_MERGE_PATCH, arena_json_text(a, &patch));
	}
}

/* ---- from the answer of a node ---- */

/* Claims with the same interval fall into step, instead of each causing extra backups of the other. */
static bool is_own_attempt(const struct backup_member *m, const struct backup_member *driver)
{
	return backup_due_ms(&m->repository, &m->claim) <= m->repository.rc->now_ms ||
	       (driver->claim.request[0] == '\0' &&
		m->claim.interval_ms == driver->claim.interval_ms);
}

static struct value make_outcome(const struct backup_group *g, const struct backup_member *m,
				 const struct value *answer)
{
	const struct reconcile *rc = m->repository.rc;
	struct value outcome = value_object(), missing = value_list();
	const struct value ids = backup_list_ids(&m->repository);
	struct arena *a = rc->arena;

	value_set_str(a, &outcome, "base", backup_outcome_base(&m->repository));
	value_set_str(a, &outcome, "request", m->claim.request);
	value_set(a, &outcome, "attemptMs", value_int(rc->now_ms));
	value_take(a, &outcome, &g->members[0].repository.state, "node");
	if (!is_own_attempt(m, g->members))
		value_set(a, &outcome, "extra", value_bool(true));
	value_set_str(a, &outcome, "message",
		      arena_printf(a, "%.1300s", value_get_cstr(a, answer, "message")));
	if (value_get(answer, "damage") != NULL)
		value_set_str(a, &outcome, "damage",
			      arena_printf(a, "%.400s", value_get_cstr(a, answer, "damage")));
	if (!is_done(answer) && value_true(value_get(answer, "unreachable")))
		value_set(a, &outcome, "unreachable", value_bool(true));
	if (!is_done(answer) && is_skipped(answer) && m->claim.is_default)
		value_set(a, &outcome, "skipped", value_bool(true));
	if (!is_done(answer) && value_true(value_get(answer, "empty")))
		value_set(a, &outcome, "empty", value_bool(true));
	if (!is_done(answer))
		return outcome;
	value_set_str(a, &outcome, "state", "done");
	value_set_str(a, &outcome, "id", arena_printf(a, "%.8s", value_get_cstr(a, answer, "id")));
	value_set(a, &outcome, "bytes", value_int(value_integer(value_get(answer, "bytes"))));
	value_set(a, &outcome, "consistent",
		  value_bool(value_true(value_get(answer, "consistent")) &&
			     !backup_claim_is_shared(&m->claim)));
	VALUE_FOR(id, &ids)
		if (value_list_has(value_get(answer, "missing"), value_bytes(id)))
			value_append(a, &missing, *id);
	value_set(a, &outcome, "missing", missing);
	return outcome;
}

/* The moment is named after the driver's backup. */
static void date_outcomes(const struct backup_repository *r, const struct value *answer,
			  struct value *outcomes)
{
	const int64_t told_ms = value_integer(value_get(answer, "timeMs"));
	const int64_t time_ms =
		min(max(told_ms, backup_repository_number(r, "attemptMs")), r->rc->now_ms);
	struct arena *a = r->rc->arena;
	const char *moment = value_get_cstr(a, value_get(outcomes, r->row->name), "id");
	int64_t saved = 0;

	for (size_t i = 0; i < value_member_count(outcomes); i++)
		saved += is_done(&value_member_at(outcomes, i)->value);
	for (size_t i = 0; i < value_member_count(outcomes); i++) {
		struct value *outcome = &value_member_at(outcomes, i)->value;

		value_set_str(a, outcome, "time", arena_time_text(a, time_ms));
		if (saved > 1) {
			value_set_str(a, outcome, "moment", moment);
			value_set(a, outcome, "claims", value_int(saved));
		}
	}
}

/*
 * A task that has failed, or ran on an agent that knows no siblings, counts only for the driver. Siblings
 * that are due then drive their own.
 */
void backup_outcome_commit(struct backup_group *g, const struct value *answer)
{
	struct backup_repository *r = &g->members[0].repository;
	struct value outcomes = value_object();
	struct arena *a = r->rc->arena;

	value_set(a, &outcomes, r->row->name, make_outcome(g, g->members, answer));
	for (size_t i = 1; i < g->count && is_done(answer); i++) {
		const struct value *part = value_at(value_get(answer, "siblings"), i - 1);
		const struct backup_member *m = &g->members[i];

		if (is_done(part) || (part != NULL && is_own_attempt(m, g->members)))
			value_set(a, &outcomes, m->repository.row->name, make_outcome(g, m, part));
	}
	date_outcomes(r, answer, &outcomes);
	if (value_count(&outcomes) == 1) {
		record_outcome(r, &g->members[0].claim, value_get(&outcomes, r->row->name));
		return;
	}
	value_set(a, &r->state, "outcomes", outcomes);
	backup_repository_save(r);
}

/* ---- stored outcomes ---- */

static bool has_outcomes(const struct cache_row *row)
{
	return row != NULL && provisioner_mentions(row, "\"outcomes\":");
}

/* What the driver has stored for the repository, unless that has recorded it. */
static const struct value *get_unrecorded(const struct backup_repository *driver,
					  const struct backup_repository *r)
{
	const struct value *outcome =
		value_get(value_get(&driver->state, "outcomes"), r->row->name);

	return value_is(value_get(outcome, "base"), backup_outcome_base(r)) ? outcome : NULL;
}

/* The pod may be gone by now, so the driver can be any claim of the namespace. */
static const struct value *find_at_siblings(const struct backup_repository *r)
{
	struct reconcile *rc = r->rc;
	const char *ns = value_get_cstr(rc->arena, &r->state, "namespace");
	struct cache_cursor at;

	for (const struct cache_row *claim =
		     cache_in_ns(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), ns, &at);
	     claim != NULL; claim = cache_next(&at)) {
		const struct cache_row *row = backup_repository_find(r, claim);
		struct backup_repository driver;

		if (row != r->row && has_outcomes(row) &&
		    backup_repository_read(rc, row, &driver) && get_unrecorded(&driver, r) != NULL)
			return get_unrecorded(&driver, r);
	}
	return NULL;
}

bool backup_outcome_is_pending(const struct backup_repository *r)
{
	return value_get(&r->state, "outcomes") != NULL || find_at_siblings(r) != NULL;
}

static bool awaits_sibling(const struct backup_repository *r)
{
	const struct value *outcomes = value_get(&r->state, "outcomes");

	for (size_t i = 0; i < value_member_count(outcomes); i++) {
		const char *name =
			arena_text(r->rc->arena, member_key(value_member_at(outcomes, i)));
		const struct cache_row *row =
			cache_get(reconcile_kind(r->rc, KIND_VOLUME_REPOSITORY),
				  VOLUME_REPOSITORY_NAMESPACE, name);
		struct backup_member m;

		if (row != r->row && backup_repository_read(r->rc, row, &m.repository) &&
		    get_unrecorded(r, &m.repository) != NULL &&
		    backup_repository_claim(&m.repository, &m.claim))
			return true;
	}
	return false;
}

bool backup_outcome_settle(struct backup_repository *r, struct backup_claim *c)
{
	const struct value *outcome = find_at_siblings(r);

	if (outcome != NULL) {
		record_outcome(r, c, outcome);
		return true;
	}
	if (value_get(&r->state, "outcomes") == NULL)
		return false;
	if (awaits_sibling(r)) {
		plan_again(r->rc->plan, SETTLE_POLL_MS);
		return true;
	}
	outcome = get_unrecorded(r, r);
	value_remove(&r->state, "outcomes");
	if (outcome != NULL)
		record_outcome(r, c, outcome);
	else
		backup_repository_save(r);
	return true;
}

/* When the outcomes are removed, the siblings may have extra backups to drop. */
void backup_outcome_enqueue(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	const struct cache_row *driver = has_outcomes(row) ? row : old;
	const struct value *outcomes;
	scoped_arena a = { 0 };
	struct value state;

	enqueue_self(e, old, row);
	if (!has_outcomes(driver))
		return;
	state = volume_document_get(&a, cache_read(&a, driver), VOLUME_REPOSITORY_NOTE);
	outcomes = value_get(&state, "outcomes");
	for (size_t i = 0; i < value_member_count(outcomes) && i < VOLUME_GROUP_MAX; i++)
		enqueue_key(e, driver->ns,
			    arena_text(&a, member_key(value_member_at(outcomes, i))));
}
