/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: has old backups deleted from a repository. [fields: unchecked]
 *
 *   a backup has ended -> due -> a task on a third node -> ended
 *
 * The node that takes the backups may neither delete any, nor have one taken off the list by calling it
 * missing. A task that fails is repeated after the next backup.
 */
#include "ctrl/volume/backup/backups.h"

#define BUSY_MS      60000
#define FAILURES_MAX 2 /* The first may be the reboot of a node. */

bool backup_prune_is_running(const struct backup_repository *r)
{
	return value_get(&r->state, "pruner") != NULL;
}

bool backup_prune_begin(struct backup_repository *r, const struct backup_claim *c)
{
	struct arena *a = r->rc->arena;
	const struct backup_node *chosen;
	struct backup_node *nodes;
	size_t count;

	if (!value_true(value_get(&r->state, "pruneDue")) || backup_store_is_gone(r) ||
	    backup_list_newest(r, false) == NULL)
		return false;
	nodes = backup_list_nodes(r, c, value_get_cstr(a, &r->state, "node"), &count);
	for (size_t i = 0; i < count; i++)
		nodes[i].has_failed = value_is(value_get(&r->state, "failedPruner"), nodes[i].name);
	chosen = backup_choose_pruner(nodes, count, backup_store_name(r) == NULL);
	if (chosen == NULL || backup_is_due_in_group(r, c)) {
		plan_again(r->rc->plan, BUSY_MS);
		return false;
	}
	value_set_str(a, &r->state, "pruner", chosen->name);
	backup_repository_save(r);
	return true;
}

static void note_failure(struct backup_repository *r, const struct value *answer)
{
	struct arena *a = r->rc->arena;

	value_set_str(a, &r->state, "failedPruner", value_get_cstr(a, &r->state, "pruner"));
	backup_repository_count(r, "pruneFailures");
	if (backup_repository_number(r, "pruneFailures") >= FAILURES_MAX &&
	    value_empty(value_get(&r->state, "problem")))
		value_set_str(a, &r->state, "problem",
			      arena_printf(a, "old backups were not deleted: %s",
					   value_get_cstr(a, answer, "message")));
}

static void end_prune(struct backup_repository *r)
{
	value_remove(&r->state, "pruner");
	value_remove(&r->state, "pruneDue");
	backup_repository_count(r, "prunes");
	backup_repository_save(r);
}

void backup_prune_poll(struct backup_repository *r)
{
	struct value task = value_object(), answer;
	struct arena *a = r->rc->arena;

	/* The list of a restored cluster lacks the later backups, which must stay. */
	if (!backup_repository_is_current(r) || r->target.refusal != NULL) {
		end_prune(r);
		return;
	}
	value_set_str(a, &task, "id",
		      arena_printf(a, "%s/%s/prune/%lld", r->row->uid, backup_outcome_base(r),
				   (long long)backup_repository_number(r, "prunes")));
	value_set_str(a, &task, "action", "prune");
	value_take(a, &task, &r->state, "namespace");
	value_set(a, &task, "keep", backup_list_ids(r));
	if (!backup_task_poll(r, value_get_cstr(a, &r->state, "pruner"), task, &answer))
		return;
	if (value_is(value_get(&answer, "state"), "done")) {
		value_remove(&r->state, "pruneFailures");
		backup_list_drop(r, value_get(&answer, "missing"));
	} else {
		note_failure(r, &answer);
	}
	end_prune(r);
}
