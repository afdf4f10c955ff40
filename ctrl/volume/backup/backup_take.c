/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: takes the backups of a claim. [fields: unchecked]
 *
 *   due -> a pod has the claim mounted -> task on its node, with its siblings -> outcome
 *
 * An unused claim gets a holder, which gives way to any other pod. A task deletes only backups that
 * have left the list before, so a lost answer never leaves a listed backup without its data.
 */
#include "api/machinery/taints.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/provisioner.h"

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

/*
 * A holder tolerates the taints of nodes that are down or being drained. On the first it could not be
 * deleted, and would hold up its claim. On the second it would return after each eviction.
 */
static bool is_avoided(const struct backup_repository *r, const struct backup_claim *c,
		       const struct cache_row *node)
{
	return !node->ready || value_is(value_get(&r->state, "store"), node->name) ||
	       (c->is_default && provisioner_mentions(node, TAINT_UNSCHEDULABLE));
}

static void avoid_nodes(const struct backup_repository *r, const struct backup_claim *c,
			struct value *pod)
{
	struct value rules = value_list(), *at = value_get(pod, "spec");
	struct arena *a = r->rc->arena;
	struct cache_cursor cursor;

	for (const struct cache_row *n = cache_first(reconcile_kind(r->rc, KIND_NODE), &cursor);
	     n != NULL; n = cache_next(&cursor)) {
		struct value *rule;

		if (!is_avoided(r, c, n))
			continue;
		rule = value_append(a, &rules, value_object());
		value_set_str(a, rule, "key", "metadata.name");
		value_set_str(a, rule, "operator", "NotIn");
		value_append(a, value_need_list(a, rule, "values"), value_str(n->name));
	}
	if (value_empty(&rules))
		return;
	at = value_need_object(a, value_need_object(a, at, "affinity"), "nodeAffinity");
	at = value_need_object(a, at, "requiredDuringSchedulingIgnoredDuringExecution");
	at = value_append(a, value_need_list(a, at, "nodeSelectorTerms"), value_object());
	value_set(a, at, "matchFields", rules);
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
	avoid_nodes(r, c, &pod);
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

static bool has_earlier_agent(const struct reconcile *rc, const struct cache_row *pod)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", pod->node);

	return node != NULL && !backup_node_knows_stores(node);
}

/* An annotation of any claim overrides the default. An earlier agent would report each lapse of that. */
static void add_freeze(struct arena *a, const struct backup_group *g, const struct cache_row *pod,
		       struct value *task)
{
	bool is_default = !has_earlier_agent(g->members[0].repository.rc, pod);
	int64_t freeze_ms = 0;

	for (const struct backup_member *m = g->members; m < g->members + g->count; m++) {
		is_default &= m->claim.has_default_freeze;
		if (!m->claim.has_default_freeze)
			freeze_ms = max(freeze_ms, m->claim.freeze_ms);
	}
	value_set(a, task, "freezeMs",
		  value_int(is_default ? g->members[0].claim.freeze_ms : freeze_ms));
	value_set(a, task, "mayLapse", value_bool(is_default));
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

	for (const struct backup_member *m = g->members; m < g->members + g->count; m++) {
		id = arena_printf(a, "%s/%s/%s/%s", id, m->repository.row->uid,
				  backup_outcome_base(&m->repository), m->claim.request);
		if (!has_earlier_agent(m->repository.rc, pod))
			id = arena_printf(
				a, "%s/%lld", id,
				(long long)backup_repository_number(&m->repository, "prunes"));
		if (m != g->members)
			value_append(a, &siblings, describe_source(m));
	}
	value_set_str(a, &task, "id", id);
	value_set_str(a, &task, "action", "backup");
	value_set_str(a, &task, "namespace", pod->ns);
	value_set_str(a, &task, "pod", pod->uid);
	add_freeze(a, g, pod, &task);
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

/* For a claim with default backups, that is no problem to report. */
static bool skip_attempt(struct backup_repository *r, const char *why, struct value *ret)
{
	backup_task_fail(r, why, ret);
	value_set(r->rc->arena, ret, "skipped", value_bool(true));
	return true;
}

/* A single machine never had a place. A claim that has lost its place needs attention. */
static bool fail_for_place(struct backup_repository *r, const struct backup_claim *c,
			   struct value *ret)
{
	static const char why[] =
		"the cluster has no bucket, and no other node with room for the backups";

	if (backup_state_last(backup_newest_state(r->rc, c->row)) == NULL)
		return skip_attempt(r, why, ret);
	return backup_task_fail(r, why, ret);
}

static bool wait_for_holder(struct backup_repository *r, struct value *ret)
{
	static const char why[] = "no pod uses the claim, and no node can mount it now";

	return backup_task_wait(r, why, ret) && skip_attempt(r, why, ret);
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
		return fail_for_place(r, c, ret);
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
	if (g->pod == NULL && pod->node[0] == '\0')
		return wait_for_holder(r, ret);
	if (pod->node[0] == '\0' || pod->deleting || backup_pod_has_ended(pod))
		return backup_task_wait(
			r, arena_printf(a, "pod %s has not mounted the claim", pod->name), ret);
	if (c->is_default && has_earlier_agent(r->rc, pod))
		return skip_attempt(r, arena_printf(a, "node %s is not upgraded yet", pod->node),
				    ret);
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
