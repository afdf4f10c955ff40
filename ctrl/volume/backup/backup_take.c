/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: takes the backups of a claim. [fields: unchecked]
 *
 *   due -> a pod has the claim mounted -> task on its node, with its siblings -> outcome
 *
 * An unused claim gets a holder, which gives way to any other pod. A task deletes only backups that
 * have left the list before, so a lost answer never leaves a listed backup without its data.
 */
#include "ctrl/volume/backup/backups.h"

#define SIBLING_POLL_MS 2000

/* ---- the pod ---- */

static const struct cache_row *find_holder(const struct backup_repository *r)
{
	return cache_get(reconcile_kind(r->rc, KIND_POD),
			 value_get_cstr(r->rc->arena, &r->state, "namespace"), r->row->name);
}

void backup_remove_holder(struct backup_repository *r)
{
	const struct cache_row *holder = find_holder(r);

	if (holder != NULL && !holder->deleting)
		plan_delete(r->rc->plan, holder, NULL);
}

static void avoid_store(const struct backup_repository *r, struct value *pod)
{
	struct arena *a = r->rc->arena;
	const char *store = backup_store_name(r);
	struct value affinity;

	if (store == NULL || backup_store_is_gone(r))
		return;
	affinity = volume_document_parse(
		a, BYTES_STR(arena_printf(
			   a,
			   "{\"nodeAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":"
			   "{\"nodeSelectorTerms\":[{\"matchFields\":[{\"key\":\"metadata.name\","
			   "\"operator\":\"NotIn\",\"values\":[\"%s\"]}]}]}}}",
			   store)));
	value_set(a, value_get(pod, "spec"), "affinity", affinity);
}

/* Returns why it was refused, or NULL. */
static const char *create_holder(struct backup_repository *r, const struct backup_claim *c)
{
	const struct plan_op *refused = plan_result(r->rc->results, "holder with resources");
	bool with_resources = plan_result(r->rc->results, "holder") != NULL;
	struct arena *a = r->rc->arena;
	struct value pod;

	if (refused != NULL)
		return arena_printf(a, "cannot create a pod to mount the claim: %s",
				    refused->message ?: "");
	pod = volume_holder_pod(a, r->row->name, (const struct value *[]){ c->object, NULL },
				with_resources);
	avoid_store(r, &pod);
	owner_refs_add(a, value_get(&pod, "metadata"), c->row, KIND_PERSISTENT_VOLUME_CLAIM);
	plan_create(r->rc->plan, kind_resource(KIND_POD), kind_message(KIND_POD), &pod)->tag =
		with_resources ? "holder with resources" : "holder";
	r->rc->plan->rerun = true;
	return NULL;
}

/* ---- the task ---- */

static struct value describe_source(const struct backup_member *m)
{
	const struct backup_repository *r = &m->repository;
	struct value source = value_object();
	struct arena *a = r->rc->arena;

	backup_task_add_access(r, &source);
	value_set_str(a, &source, "source", m->claim.row->name);
	value_set(a, &source, "keep", backup_list_ids(r));
	value_set_str(a, &source, "parent", value_get_cstr(a, backup_list_newest(r, false), "id"));
	value_set_str(a, &source, "consistentParent",
		      value_get_cstr(a, backup_list_newest(r, true), "id"));
	value_take(a, &source, &r->state, "damage");
	value_take(a, &source, &r->state, "suspect");
	return source;
}

/*
 * The ID changes with each outcome and request, so no answer is taken for that of a later attempt. It also
 * changes with each prune, which may have deleted the backup of a task that ran beside it.
 */
static struct value make_task(struct arena *a, const struct backup_group *g,
			      const struct cache_row *pod)
{
	struct value task = describe_source(&g->members[0]), siblings = value_list();
	const char *id = pod->uid;
	int64_t freeze_ms = 0;

	for (const struct backup_member *m = g->members; m < g->members + g->count; m++) {
		id = arena_printf(a, "%s/%s/%s/%s", id, m->repository.row->uid,
				  backup_outcome_base(&m->repository), m->claim.request);
		if (backup_store_name(&m->repository) != NULL)
			id = arena_printf(
				a, "%s/%lld", id,
				(long long)backup_repository_number(&m->repository, "prunes"));
		freeze_ms = max(freeze_ms, m->claim.freeze_ms);
		if (m != g->members)
			value_append(a, &siblings, describe_source(m));
	}
	value_set_str(a, &task, "id", id);
	value_set_str(a, &task, "action", "backup");
	value_set_str(a, &task, "namespace", pod->ns);
	value_set_str(a, &task, "pod", pod->uid);
	value_set(a, &task, "freezeMs", value_int(freeze_ms));
	value_set(a, &task, "siblings", siblings);
	return task;
}

/* A sibling that has no place stays behind. */
static enum backup_place place_members(struct backup_group *g, const char *reader)
{
	for (size_t i = 0; i < g->count; i++) {
		const enum backup_place place = backup_place(&g->members[i], reader);

		if (place == PLACE_CHANGES || (place == PLACE_NONE && i == 0))
			return place;
		if (place == PLACE_NONE)
			g->members[i--] = g->members[--g->count];
	}
	return PLACE_FITS;
}

static void note_full_store(struct backup_group *g, const struct value *answer)
{
	for (struct backup_member *m = g->members; m < g->members + g->count; m++) {
		if (!value_is(value_get(answer, "full"),
			      value_get_cstr(m->repository.rc->arena, &m->repository.state,
					     "repository")))
			continue;
		backup_store_note_full(&m->repository);
		if (m != g->members)
			backup_repository_save(&m->repository);
	}
}

static bool advance_attempt(struct backup_group *g, struct value *ret)
{
	struct backup_repository *r = &g->members[0].repository;
	const struct backup_claim *c = &g->members[0].claim;
	const struct cache_row *pod = g->pod ?: find_holder(r);
	struct arena *a = r->rc->arena;
	enum backup_place place;

	if (backup_list_is_full(r, c))
		return backup_task_fail(r,
					"the list of backups is full, and all are younger "
					"than " VOLUME_BACKUP_MIN_AGE_NOTE,
					ret);
	place = place_members(g, pod != NULL && !pod->deleting ? pod->node : "");
	if (place == PLACE_NONE)
		return backup_task_fail(
			r, "the cluster has no bucket, and no other node with room for the backups",
			ret);
	if (place == PLACE_CHANGES) {
		plan_again(r->rc->plan, 0); /* The write may be a sibling's. */
		return false;
	}
	if (pod == NULL) {
		const char *why = create_holder(r, c);

		return why != NULL && backup_task_wait(r, why, ret);
	}
	if (g->pod != NULL || backup_pod_has_ended(pod))
		backup_remove_holder(r);
	if (pod->node[0] == '\0' || pod->deleting || backup_pod_has_ended(pod))
		return backup_task_wait(
			r, arena_printf(a, "pod %s has not mounted the claim", pod->name), ret);
	value_set_str(a, &r->state, "node", pod->node);
	return backup_task_poll(r, pod->node, make_task(a, g, pod), ret);
}

/* A backup deletes data, which would disturb a restore, a check, or a backup that is not listed yet. */
static const char *find_obstacle(struct arena *a, const struct backup_group *g)
{
	const struct backup_member *driver = backup_group_driver(g);

	for (const struct backup_member *m = g->members; m < g->members + g->count; m++) {
		const char *name = m->claim.row->name;

		if (backup_repository_is_restoring(&m->repository))
			return arena_printf(a, "it waits for a restore of claim %s", name);
		if (backup_check_is_running(&m->repository))
			return arena_printf(a, "it waits for a check of the backups of claim %s",
					    name);
		if (backup_prune_is_running(&m->repository))
			return arena_printf(a, "it waits while old backups of claim %s are deleted",
					    name);
		if (backup_outcome_is_pending(&m->repository))
			return arena_printf(a, "it waits for the last backup of claim %s", name);
	}
	if (driver != g->members)
		return arena_printf(a, "it is saved together with claim %s",
				    driver->claim.row->name);
	return NULL;
}

/* `why` is NULL if the backup does not wait. */
static void report_waiting(struct reconcile *rc, struct backup_claim *c, const char *why)
{
	value_remove(&c->status, "waiting");
	value_set_nonempty(rc->arena, &c->status, "waiting", why);
	backup_claim_save(rc, c);
}

bool backup_take(struct backup_repository *r, struct backup_claim *c)
{
	const int64_t due_ms = backup_due_ms(r, c);
	struct value answer = value_null();
	struct reconcile *rc = r->rc;
	struct backup_group g;
	const char *why;

	if (due_ms > rc->now_ms) {
		if (due_ms != INT64_MAX)
			plan_again(rc->plan, (uint64_t)(due_ms - rc->now_ms));
		report_waiting(rc, c, NULL);
		return false;
	}
	backup_group_find(r, c, &g);
	why = find_obstacle(rc->arena, &g);
	if (why != NULL) {
		plan_again(rc->plan, SIBLING_POLL_MS);
		report_waiting(rc, c, why);
		return false;
	}
	if (advance_attempt(&g, &answer)) {
		note_full_store(&g, &answer);
		backup_outcome_commit(&g, &answer);
	} else if (answer.type != VALUE_NULL) {
		if (value_is(value_get(&answer, "state"), "queued"))
			why = arena_printf(
				rc->arena, "it waits for other backups on node %s",
				value_get_cstr(rc->arena, &g.members[0].repository.state, "node"));
		report_waiting(rc, c, why);
	}
	return true;
}
