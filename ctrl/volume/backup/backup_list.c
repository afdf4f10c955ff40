/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the list of a repository's backups, oldest first. [fields: unchecked]
 *
 * A backup is *extra* if only a sibling needs it. It does not count against what the claim keeps, and
 * stays for as long as a sibling has a backup of that moment that is not extra.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "base/limits.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/provisioner.h"

/* A clock that is ahead makes all backups look older than their minimum age at once. */
#define AGED_DROPS_MAX 2
#define DAY_S          86400
/* The annotations of the Secret hold 256 KiB, including the list of backups. */
#define TEMPLATE_BYTES_MAX (128 * 1024)
#define NOTE_BYTES_MAX     ((size_t)16 * 1024)

static const struct value *get_backups(const struct backup_repository *r)
{
	return value_get(&r->state, "backups");
}

static bool is_extra(const struct value *backup)
{
	return value_true(value_get(backup, "extra"));
}

static size_t count_extras(const struct backup_repository *r)
{
	size_t count = 0;

	VALUE_FOR(backup, get_backups(r))
		count += is_extra(backup);
	return count;
}

struct value backup_list_ids(const struct backup_repository *r)
{
	struct value ids = value_list();

	VALUE_FOR(backup, get_backups(r))
		value_append(r->rc->arena, &ids, value_text(value_get_bytes(backup, "id")));
	return ids;
}

const struct value *backup_list_newest(const struct backup_repository *r, bool consistent)
{
	const struct value *found = NULL;

	VALUE_FOR(backup, get_backups(r))
		if (!consistent || value_true(value_get(backup, "consistent")))
			found = backup;
	return found;
}

static bool is_protected(const struct value *backup, const struct backup_claim *c, int64_t now_ms)
{
	return c->min_age_ms > 0 &&
	       condition_seconds(value_get(backup, "time")) * 1000 > now_ms - c->min_age_ms;
}

static int64_t read_day(const struct value *backup)
{
	return condition_seconds(value_get(backup, "time")) / DAY_S;
}

/* `before` is the previous one that is not extra, or NULL. */
static bool is_daily(const struct value *backup, const struct value *before,
		     const struct backup_claim *c, int64_t now_ms)
{
	return c->daily_ms > 0 && (before == NULL || read_day(before) != read_day(backup)) &&
	       condition_seconds(value_get(backup, "time")) * 1000 > now_ms - c->daily_ms;
}

bool backup_list_is_full(const struct backup_repository *r, const struct backup_claim *c)
{
	size_t count = 0;

	VALUE_FOR(backup, get_backups(r))
		count += !is_extra(backup) && is_protected(backup, c, r->rc->now_ms);
	return count >= LIMIT_VOLUME_BACKUPS;
}

/* ---- dropping ---- */

/* Adds the moments for which this repository needs the backups of its siblings. */
static void add_needed_moments(struct arena *a, const struct cache_row *row, struct value *moments)
{
	scoped_arena scratch = { 0 };
	const struct value state =
		volume_document_get(&scratch, cache_read(&scratch, row), VOLUME_REPOSITORY_NOTE);
	const struct value *pending = value_get(value_get(&state, "outcomes"), row->name);

	if (pending != NULL)
		value_set(a, moments, value_get_cstr(a, pending, "moment"), value_bool(true));
	VALUE_FOR(backup, value_get(&state, "backups"))
		if (!is_extra(backup))
			value_set(a, moments, value_get_cstr(a, backup, "moment"),
				  value_bool(true));
}

/* Also those of deleted claims. */
static struct value find_needed_moments(const struct backup_repository *r)
{
	struct arena *a = r->rc->arena;
	const char *ns = arena_printf(a, "\"%s\"", value_get_cstr(a, &r->state, "namespace"));
	struct value moments = value_object();
	struct cache_cursor at;

	for (const struct cache_row *row =
		     cache_in_ns(reconcile_kind(r->rc, KIND_VOLUME_REPOSITORY),
				 VOLUME_REPOSITORY_NAMESPACE, &at);
	     row != NULL; row = cache_next(&at))
		if (row != r->row && provisioner_mentions(row, ns) &&
		    provisioner_mentions(row, "\"moment\""))
			add_needed_moments(a, row, &moments);
	value_remove(&moments, "");
	return moments;
}

void backup_list_drop(struct backup_repository *r, const struct value *ids)
{
	struct value kept = value_list();

	VALUE_FOR(backup, get_backups(r))
		if (!value_list_has(ids, value_get_bytes(backup, "id")))
			value_append(r->rc->arena, &kept, *backup);
	value_set(r->rc->arena, &r->state, "backups", kept);
}

/* The newest backup and the newest consistent one stay in any case. */
bool backup_list_drop_extras(struct backup_repository *r)
{
	const struct value *newest = backup_list_newest(r, false),
			   *consistent = backup_list_newest(r, true);
	const size_t before = value_count(get_backups(r));
	struct value kept = value_list(), needed;
	size_t count = before;

	if (count_extras(r) == 0)
		return false;
	needed = find_needed_moments(r);
	VALUE_FOR(backup, get_backups(r)) {
		const bool is_needed =
			value_get_key(&needed, value_get_bytes(backup, "moment")) != NULL;

		if (!is_extra(backup) || backup == newest || backup == consistent ||
		    (is_needed && count <= LIMIT_VOLUME_BACKUPS))
			value_append(r->rc->arena, &kept, *backup);
		else
			count--;
	}
	value_set(r->rc->arena, &r->state, "backups", kept);
	return count < before;
}

/* The last consistent backup stays if the claim asks for such, or if a snapshot may have failed. */
static void trim_backups(struct backup_repository *r, const struct backup_claim *c,
			 bool has_problem)
{
	const struct value *spared =
		c->freeze_ms > 0 || has_problem ? backup_list_newest(r, true) : NULL;
	const struct value *before = NULL;
	int64_t left = (int64_t)(value_count(get_backups(r)) - count_extras(r));
	int64_t drops = c->min_age_ms > 0 ? AGED_DROPS_MAX : left;
	struct value kept = value_list();
	struct arena *a = r->rc->arena;

	VALUE_FOR(backup, get_backups(r)) {
		const bool is_first_of_day = is_daily(backup, before, c, r->rc->now_ms);

		before = is_extra(backup) ? before : backup;
		if (is_extra(backup) || left-- <= c->keep || backup == spared || is_first_of_day ||
		    is_protected(backup, c, r->rc->now_ms) || drops == 0) {
			value_append(a, &kept, *backup);
			continue;
		}
		drops--;
		if (value_get(backup, "moment") != NULL)
			value_set(a, value_append(a, &kept, value_copy(a, backup)), "extra",
				  value_bool(true));
	}
	value_set(a, &r->state, "backups", kept);
}

/* ---- adding ---- */

static bool is_small(const struct value *note)
{
	return value_bytes(note).len <= NOTE_BYTES_MAX;
}

static struct value make_template(struct arena *a, const struct value *claim)
{
	struct value template = volume_claim_template(a, claim);

	value_filter(metadata_annotations(&template), is_small);
	if (strlen(arena_json_text(a, &template)) > TEMPLATE_BYTES_MAX)
		value_remove(&template, "metadata");
	return template;
}

void backup_list_add(struct backup_repository *r, struct backup_claim *c,
		     const struct value *outcome)
{
	static const char *const fields[] = { "id",     "time",   "bytes", "consistent",
					      "moment", "claims", "extra" };
	struct value backup = value_object();
	struct arena *a = r->rc->arena;

	/* On a node, that is for the task `prune` to say. */
	backup_list_drop(r, backup_store_name(r) == NULL ? value_get(outcome, "missing") : NULL);
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		value_take(a, &backup, outcome, fields[i]);
	value_append(a, value_get(&r->state, "backups"), backup);
	value_set(a, &r->state, "template", make_template(a, c->object));
	backup_claim_set_last(a, c, &r->state);
	/* Its annotations may have become invalid, or its class forbids backups, since the task ended. */
	if (c->problem != NULL || c->keep == 0)
		return;
	trim_backups(r, c, !value_empty(value_get(outcome, "message")));
	backup_list_drop_extras(r);
	if (c->has_class) {
		value_set(a, &r->state, "keep", value_int(c->keep));
		value_set(a, &r->state, "minAgeMs", value_int(c->min_age_ms));
		value_set(a, &r->state, "dailyMs", value_int(c->daily_ms));
	}
}
