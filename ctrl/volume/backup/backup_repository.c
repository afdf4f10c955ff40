/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the life of a restic repository. A key is its Secret. [fields: unchecked]
 *
 *   current: gets backups -> retired: its claim is gone, or has backups in a newer repository
 *     -> erasing -> deleted
 *
 * It is checked and serves restores until it is erased. Only a repository of the cluster's present
 * epoch is written to, so a restored cluster leaves those of the original as they are.
 */
#include "ctrl/controllers.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/backup/retention.h"

#define ERASE_MS 3600000 /* Between attempts. */
#define RUNS_MAX 8       /* Each call to an agent is a TLS connection. */

bool backup_repository_read(struct reconcile *rc, const struct cache_row *row,
			    struct backup_repository *ret)
{
	*ret = (struct backup_repository){ rc, row };
	if (row != NULL && strcmp(row->ns, VOLUME_REPOSITORY_NAMESPACE) == 0)
		ret->secret = cache_read(rc->arena, row);
	ret->state = volume_document_get(rc->arena, ret->secret, VOLUME_REPOSITORY_NOTE);
	return ret->secret != NULL && value_get(&ret->state, "repository") != NULL;
}

const struct cache_row *backup_repository_find(const struct backup_repository *r,
					       const struct cache_row *claim)
{
	return cache_get(reconcile_kind(r->rc, KIND_VOLUME_REPOSITORY), VOLUME_REPOSITORY_NAMESPACE,
			 backup_current_name(r->rc, claim->uid, r->target.epoch));
}

bool backup_repository_is_current(const struct backup_repository *r)
{
	const char *uid = value_get_cstr(r->rc->arena, &r->state, "uid");

	return strcmp(backup_current_name(r->rc, uid, r->target.epoch), r->row->name) == 0;
}

/* A class may be deleted only to be created again. Its absence must not make backups expire. */
static void apply_last_policy(const struct backup_repository *r, struct backup_claim *c)
{
	if (c->has_class || value_get(&r->state, "keep") == NULL)
		return;
	c->keep = max(c->keep, value_integer(value_get(&r->state, "keep")));
	c->retain_ms = max(c->retain_ms, value_integer(value_get(&r->state, "retainMs")));
	c->min_age_ms = value_integer(value_get(&r->state, "minAgeMs"));
	c->daily_ms = value_integer(value_get(&r->state, "dailyMs"));
}

bool backup_repository_claim(const struct backup_repository *r, struct backup_claim *ret)
{
	const struct cache_row *row =
		cache_get_uid(reconcile_kind(r->rc, KIND_PERSISTENT_VOLUME_CLAIM),
			      value_get_cstr(r->rc->arena, &r->state, "uid"));

	if (!backup_claim_read(r->rc, row, ret))
		return false;
	apply_last_policy(r, ret);
	return true;
}

void backup_repository_count(struct backup_repository *r, const char *key)
{
	value_set(r->rc->arena, &r->state, key,
		  value_int(backup_repository_number(r, key) % INT32_MAX + 1));
}

void backup_repository_save(struct backup_repository *r)
{
	volume_document_set(r->rc->arena, r->secret, VOLUME_REPOSITORY_NOTE, &r->state);
	plan_update(r->rc->plan, kind_resource(KIND_VOLUME_REPOSITORY),
		    kind_message(KIND_VOLUME_REPOSITORY), r->secret);
}

/* ---- restores ---- */

bool backup_repository_is_restoring(const struct backup_repository *r)
{
	const struct value request =
		volume_document_get(r->rc->arena, r->secret, VOLUME_RESTORE_NOTE);

	return value_is(value_get(&request, "action"), "restore") &&
	       value_get(&request, "state") == NULL;
}

/* A request is a task. It is in the Secret, so only who can read the password can make one. */
static bool serve_restore(struct backup_repository *r, const char *problem)
{
	struct arena *a = r->rc->arena;
	struct value request = volume_document_get(a, r->secret, VOLUME_RESTORE_NOTE), answer;
	const struct cache_row *pod =
		cache_get_uid(reconcile_kind(r->rc, KIND_POD), value_get_cstr(a, &request, "pod"));

	if (!backup_repository_is_restoring(r))
		return false;
	problem = problem ?: backup_store_check(r);
	if (problem != NULL || pod == NULL || pod->deleting)
		backup_task_fail(r, problem ?: "the pod that held the new volume is gone", &answer);
	else if (!backup_task_poll(r, pod->node, value_copy(a, &request), &answer))
		return true;
	value_take(a, &request, &answer, "state");
	value_take(a, &request, &answer, "message");
	volume_document_set(a, r->secret, VOLUME_RESTORE_NOTE, &request);
	backup_repository_save(r);
	return true;
}

/* ---- expiry ---- */

/* If possible the node of the last backup, which has had the password before. The host of a directory
 * comes last. */
const char *backup_repository_node(const struct backup_repository *r)
{
	const char *best = "", *store = backup_store_name(r), *host = backup_store_host(r) ?: "";
	struct cache_cursor at;

	for (const struct cache_row *n = cache_first(reconcile_kind(r->rc, KIND_NODE), &at);
	     n != NULL; n = cache_next(&at)) {
		if (!n->ready || (store != NULL && strcmp(n->name, store) == 0))
			continue;
		if (value_is(value_get(&r->state, "node"), n->name) && backup_task_can_run_on(r, n))
			return n->name;
		if (backup_node_knows_stores(n) &&
		    (best[0] == '\0' || strcmp(best, host) == 0 ||
		     (strcmp(n->name, host) != 0 && strcmp(n->name, best) > 0)))
			best = n->name;
	}
	return best;
}

static void erase_repository(struct backup_repository *r)
{
	struct value task = value_object(), answer;
	struct reconcile *rc = r->rc;

	if (backup_store_is_gone(r)) {
		plan_delete(rc->plan, r->row, NULL);
		return;
	}
	value_set_str(rc->arena, &task, "id", r->row->uid);
	value_set_str(rc->arena, &task, "action", "erase");
	if (!backup_task_poll(r, backup_store_host(r) ?: backup_repository_node(r), task, &answer))
		return;
	if (value_is(value_get(&answer, "state"), "done")) {
		plan_delete(rc->plan, r->row, NULL);
		return;
	}
	plan_event(rc->plan, owner_refs_about(rc->arena, r->row, KIND_VOLUME_REPOSITORY),
		   EVENT_WARNING, "BackupsNotErased",
		   value_get_cstr(rc->arena, &answer, "message"));
	plan_again(rc->plan, ERASE_MS);
}

static bool has_backups(struct reconcile *rc, const char *name)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_VOLUME_REPOSITORY),
						VOLUME_REPOSITORY_NAMESPACE, name);
	const struct value state = volume_document_get(
		rc->arena, row != NULL ? cache_read(rc->arena, row) : NULL, VOLUME_REPOSITORY_NOTE);

	return value_count(value_get(&state, "backups")) > 0;
}

/* Was the claim moved or restored to one that has no backup of its own yet? */
static bool serves_successor(const struct backup_repository *r)
{
	struct arena *a = r->rc->arena;
	const struct cache_row *row = cache_get(reconcile_kind(r->rc, KIND_PERSISTENT_VOLUME_CLAIM),
						value_get_cstr(a, &r->state, "namespace"),
						value_get_cstr(a, &r->state, "claim"));

	return row != NULL &&
	       volume_claim_continues(cache_read(a, row), value_get_bytes(&r->state, "uid")) &&
	       !has_backups(r->rc, backup_current_name(r->rc, row->uid, r->target.epoch));
}

static bool is_claim_gone(const struct backup_repository *r)
{
	struct arena *a = r->rc->arena;
	struct value ref = value_object();

	value_take(a, &ref, &r->state, "namespace");
	value_take(a, &ref, &r->state, "uid");
	value_set_str(a, &ref, "name", value_get_cstr(a, &r->state, "claim"));
	return volume_claim_is_gone(r->rc, &ref);
}

static void save_retired_time(struct backup_repository *r, int64_t elapsed_ms)
{
	value_set(r->rc->arena, &r->state, "retiredForMs", value_int(elapsed_ms));
	backup_repository_save(r);
}

/* False: it was not retired. */
static bool end_retirement(struct backup_repository *r)
{
	value_remove(&r->state, "retiredForMs");
	return value_remove(&r->state, "retiredMs");
}

/* is_superseded: the claim exists, and has backups in a newer repository. */
static void retire_repository(struct backup_repository *r, bool is_superseded)
{
	const int64_t retain_ms = value_integer(value_get(&r->state, "retainMs"));
	int64_t elapsed_ms = value_integer(value_get(&r->state, "retiredForMs"));
	struct reconcile *rc = r->rc;
	enum retention retention;

	if (value_get(&r->state, "retiredMs") == NULL) {
		reconcile_forget(rc);
		value_set(rc->arena, &r->state, "retiredMs", value_int(rc->now_ms));
		save_retired_time(r, 0);
		return;
	}
	/* An earlier release has stored only the date. */
	if (value_get(&r->state, "retiredForMs") == NULL) {
		save_retired_time(
			r, rc->now_ms - max(value_integer(value_get(&r->state, "retiredMs")), 0));
		return;
	}
	if (retain_ms <= 0)
		return;
	retention = retention_count(rc, retain_ms, &elapsed_ms);
	if (retention == RETENTION_COUNTED) {
		save_retired_time(r, elapsed_ms);
	} else if (retention == RETENTION_OVER && (is_superseded || is_claim_gone(r))) {
		value_remove(&r->state, "backups");
		value_set(rc->arena, &r->state, "erasing", value_bool(true));
		backup_repository_save(r);
	}
}

/* ---- the controller ---- */

/* Of several repositories of a claim, the one that gets its backups does this. */
static void correct_status(struct backup_repository *r)
{
	struct reconcile *rc = r->rc;
	const char *uid = value_get_cstr(rc->arena, &r->state, "uid");
	const struct cache_row *current =
		cache_get(reconcile_kind(rc, KIND_VOLUME_REPOSITORY), rc->ns,
			  backup_current_name(rc, uid, r->target.epoch ?: ""));
	const bool is_newest = current != NULL && value_count(value_get(&r->state, "backups")) > 0;
	struct backup_claim c;

	if ((current != NULL && current != r->row) ||
	    !backup_claim_read(
		    rc, cache_get_uid(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), uid), &c))
		return;
	if (current != NULL && c.interval_ms > 0 && value_empty(value_get(&c.status, "problem")))
		value_set_nonempty(rc->arena, &c.status, "problem",
				   value_get_cstr(rc->arena, &r->state, "problem"));
	backup_claim_correct(rc, &c, is_newest ? &r->state : backup_newest_state(rc, c.row));
}

static bool serve_claim(struct backup_repository *r, struct backup_claim *c)
{
	if (backup_outcome_settle(r, c) || backup_take(r, c))
		return true;
	if (!backup_list_drop_extras(r))
		return backup_prune_begin(r, c) || backup_check_begin(r, c);
	backup_repository_save(r);
	return true;
}

/* It has a successor in its epoch, and never got a backup. Its files may fill their node. */
static bool is_abandoned(const struct backup_repository *r, const char *current)
{
	struct arena *a = r->rc->arena;
	const char *first =
		backup_repository_name(a, value_get_cstr(a, &r->state, "uid"), r->target.epoch);

	return strcmp(current, r->row->name) != 0 &&
	       bytes_has_prefix(BYTES_STR(r->row->name), BYTES_STR(first)) &&
	       value_get(&r->state, "backups") == NULL;
}

/* True: a task or the time of retention runs, so the key keeps its state. */
static bool maintain_repository(struct backup_repository *r)
{
	struct reconcile *rc = r->rc;
	const char *uid = value_get_cstr(rc->arena, &r->state, "uid");
	const char *current = backup_current_name(rc, uid, r->target.epoch);
	const struct cache_row *row =
		cache_get_uid(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), uid);
	bool is_current = strcmp(current, r->row->name) == 0;
	struct backup_claim c;

	if (r->target.is_copy &&
	    value_integer(value_get(&r->state, "lineage")) != r->target.lineage)
		return false;
	if (backup_store_check(r) != NULL || (backup_store_host(r) == NULL && r->target.uses_nodes))
		return false;
	if (value_true(value_get(&r->state, "erasing"))) {
		erase_repository(r);
		return true;
	}
	if (is_abandoned(r, current) ||
	    (row == NULL && value_is(value_get(&r->state, "store"), ""))) {
		backup_remove_holder(r);
		value_set(rc->arena, &r->state, "erasing", value_bool(true));
		backup_repository_save(r);
		return true;
	}
	if (backup_check_is_running(r)) {
		backup_remove_holder(r);
		backup_check_poll(r);
		return true;
	}
	if ((row == NULL || row->deleting || !is_current) && backup_check_begin(r, NULL))
		return true;
	if (row == NULL && serves_successor(r)) {
		if (end_retirement(r))
			backup_repository_save(r);
		plan_again(rc->plan, ERASE_MS);
		return false;
	}
	if (row == NULL || (!is_current && has_backups(rc, current))) {
		retire_repository(r, row != NULL);
		backup_remove_holder(r);
		return true;
	}
	if (!backup_repository_claim(r, &c))
		return false;
	if (end_retirement(r) ||
	    (c.retain_ms > 0 && c.retain_ms != value_integer(value_get(&r->state, "retainMs")))) {
		if (c.retain_ms > 0)
			value_set(rc->arena, &r->state, "retainMs", value_int(c.retain_ms));
		backup_repository_save(r);
		return true;
	}
	return is_current && serve_claim(r, &c);
}

static struct err *backup_repository_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_VOLUME_REPOSITORY), rc->ns, rc->name);
	struct backup_repository r;
	const char *problem;

	if (!backup_repository_read(rc, row, &r)) {
		reconcile_forget(rc);
		return NULL;
	}
	problem = backup_target_read(rc, &r.target);
	if (problem == NULL && backup_prune_is_running(&r)) {
		backup_remove_holder(&r);
		backup_prune_poll(&r);
	} else if (serve_restore(&r, problem)) {
		backup_remove_holder(&r);
	} else if (problem != NULL || r.target.refusal != NULL || !maintain_repository(&r)) {
		backup_remove_holder(&r);
		reconcile_forget(rc);
	}
	if (rc->plan->op_count == 0)
		correct_status(&r);
	return NULL;
}

static void enqueue_repositories_of(struct enqueue *e, const struct cache_row *claim)
{
	struct cache_cursor at;

	if (claim == NULL || e->all)
		return;
	for (const struct cache_row *r =
		     backup_repositories_of(e->kinds[KIND_VOLUME_REPOSITORY], claim->uid, &at);
	     r != NULL; r = cache_next(&at))
		enqueue_key(e, r->ns, r->name);
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	enqueue_repositories_of(e, old);
	enqueue_repositories_of(e, row);
}

/* A holder gives way to a new pod without waiting for the next poll, as a failover demands. */
static void enqueue_with_holder(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	struct cache_cursor at;

	if (old != NULL || row == NULL || e->all)
		return;
	for (const struct cache_row *r = cache_first(e->kinds[KIND_VOLUME_REPOSITORY], &at);
	     r != NULL; r = cache_next(&at))
		if (cache_get(e->kinds[KIND_POD], row->ns, r->name) != NULL)
			enqueue_key(e, r->ns, r->name);
}

static void enqueue_repositories(struct enqueue *e, const struct cache_row *old,
				 const struct cache_row *row)
{
	backup_enqueue_all(e, KIND_VOLUME_REPOSITORY);
}

static void enqueue_if_node_left(struct enqueue *e, const struct cache_row *old,
				 const struct cache_row *row)
{
	if (row == NULL)
		backup_enqueue_all(e, KIND_VOLUME_REPOSITORY);
}

const struct controller backup_repository_controller = {
	.name = "volume-backup-controller",
	.account = BACKUP_ACCOUNT,
	.watches = { { KIND_VOLUME_REPOSITORY, backup_outcome_enqueue },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_STORAGE_CLASS, enqueue_repositories },
		     { KIND_BACKUP_SETTINGS, enqueue_repositories },
		     { KIND_POD, enqueue_with_holder },
		     { KIND_NODE, enqueue_if_node_left },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.backoff_ms = 1000,
	.backoff_ms_max = 30000,
	.runs_max = RUNS_MAX,
	.reconcile = backup_repository_reconcile,
};
