/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: has a node read a share of a repository each day. [fields: unchecked]
 *
 *   sound -> suspect: a check has found damage -> damaged: a backup has set the wrong data aside
 *     -> sound: no backup lacks data any more
 *
 * A suspect repository has the same share read again, since another one would say nothing about the
 * damage. A check that cannot run proves nothing either way.
 */
#include "ctrl/volume/backup/backups.h"

#define INTERVAL_MS (INT64_C(24) * 3600 * 1000)
#define RETRY_MS    (INT64_C(3600) * 1000)
#define BUSY_MS     60000
#define SHARE_BYTES (INT64_C(4) << 30)
#define SHARES_MIN  7
#define SHARES_MAX  256 /* restic divides packs by the first byte of their IDs. */

/* Replaces anything that is not an object. */
static struct value *need_check(struct backup_repository *r)
{
	if (value_member_count(value_get(&r->state, "check")) == 0)
		value_remove(&r->state, "check");
	return value_need_object(r->rc->arena, &r->state, "check");
}

static void set_number(struct backup_repository *r, const char *key, int64_t number)
{
	value_set(r->rc->arena, need_check(r), key, value_int(number));
}

bool backup_check_is_running(const struct backup_repository *r)
{
	return value_path(&r->state, "check.node") != NULL;
}

static bool is_due(const struct backup_repository *r)
{
	const int64_t last_ms = backup_repository_number(r, "check.timeMs"), now_ms = r->rc->now_ms;
	const int64_t pause_ms =
		backup_repository_number(r, "check.failures") > 0 ? RETRY_MS : INTERVAL_MS;

	if (last_ms <= now_ms - pause_ms || last_ms > now_ms + pause_ms)
		return true;
	plan_again(r->rc->plan, (uint64_t)(last_ms + pause_ms - now_ms));
	return false;
}

/* The number of shares changes only between rounds, so that each round reads everything. */
static void choose_share(struct backup_repository *r)
{
	const int64_t share = backup_repository_number(r, "check.share");
	const int64_t shares = backup_repository_number(r, "check.shares");
	const int64_t bytes = value_integer(value_get(backup_list_newest(r, false), "bytes"));

	if (share >= 1 && share <= shares && shares <= SHARES_MAX)
		return;
	set_number(r, "share", 1);
	set_number(r, "shares", min(max(bytes / SHARE_BYTES, SHARES_MIN), SHARES_MAX));
}

bool backup_check_begin(struct backup_repository *r, const struct backup_claim *c)
{
	if (backup_list_newest(r, false) == NULL || backup_store_is_gone(r) || !is_due(r))
		return false;
	if (backup_repository_node(r)[0] == '\0' || (c != NULL && backup_is_due_in_group(r, c))) {
		plan_again(r->rc->plan, BUSY_MS);
		return false;
	}
	choose_share(r);
	value_set_str(r->rc->arena, need_check(r), "node", backup_repository_node(r));
	backup_repository_save(r);
	return true;
}

/* `answer` is that of a check or backup that has ended well. */
static void note_damage(struct backup_repository *r, const struct value *answer)
{
	struct arena *a = r->rc->arena;

	value_remove(&r->state, "suspect");
	value_remove(&r->state, "damage");
	value_set_nonempty(a, &r->state, "damage",
			   arena_printf(a, "%.400s", value_get_cstr(a, answer, "damage")));
}

static void end_check(struct backup_repository *r, const struct value *answer)
{
	/* After a repair, checks go on to report what old backups lack. Only a wrong pack is news. */
	const bool is_known = value_get(&r->state, "damage") != NULL &&
			      value_get(&r->state, "suspect") == NULL &&
			      value_empty(value_get(answer, "wrongPacks"));
	struct arena *a = r->rc->arena;

	set_number(r, "timeMs", r->rc->now_ms);
	value_remove(need_check(r), "node");
	if (!value_is(value_get(answer, "state"), "done")) {
		set_number(r, "failures",
			   backup_repository_number(r, "check.failures") % INT32_MAX + 1);
		value_take(a, need_check(r), answer, "message");
		return;
	}
	value_remove(need_check(r), "failures");
	value_remove(need_check(r), "message");
	note_damage(r, answer);
	if (value_get(&r->state, "damage") != NULL && !is_known)
		value_set(a, &r->state, "suspect", value_bool(true));
	else
		set_number(r, "share", backup_repository_number(r, "check.share") + 1);
}

void backup_check_poll(struct backup_repository *r)
{
	struct value task = value_object(), answer;
	struct arena *a = r->rc->arena;
	const char *share;

	choose_share(r);
	share = arena_printf(a, "%d/%d", (int)backup_repository_number(r, "check.share"),
			     (int)backup_repository_number(r, "check.shares"));
	value_set_str(a, &task, "id",
		      arena_printf(a, "%s/%s/%lld/%s", r->row->uid, backup_outcome_base(r),
				   (long long)backup_repository_number(r, "check.timeMs"), share));
	value_set_str(a, &task, "action", "check");
	value_take(a, &task, &r->state, "namespace");
	value_set(a, &task, "keep", backup_list_ids(r));
	value_set_str(a, &task, "share", share);
	if (!backup_task_poll(r, value_get_cstr(a, need_check(r), "node"), task, &answer))
		return;
	end_check(r, &answer);
	backup_repository_save(r);
}

void backup_check_note_backup(struct backup_repository *r, const struct value *outcome)
{
	if (value_get(&r->state, "check") == NULL)
		set_number(r, "timeMs", r->rc->now_ms);
	note_damage(r, outcome);
}
