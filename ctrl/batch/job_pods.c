/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates and deletes the Pods of a running Job (manageJob in pkg/controller/job).
 *
 *   too many, or two for one index: remove the finalizer, so that they are not counted, then delete
 *   too few: create Pods; after failures with a delay of 10 s, 20 s ... 10 min
 *
 * With backoffLimitPerIndex each index has its own delay. The number of its failures is stored in
 * annotations of its Pod, so the last failed Pod keeps its finalizer until a replacement exists.
 */
#include "base/backoff.h"
#include "ctrl/batch/job.h"

#include <stdlib.h>

#include "base/map.h"
#include "ctrl/namespaces.h"
#include "ctrl/pods.h"

#define BURST          500 /* MaxPodCreateDeletePerSync */
#define BACKOFF_MS     (10 * 1000)
#define BACKOFF_MS_MAX (10 * 60 * 1000)
#define INDEX_ENV      "JOB_COMPLETION_INDEX"
#define PREFIX_MAX     58 /* names.MaxGeneratedNameLength */
#define HOSTNAME_MAX   63 /* A DNS label. */

/* ---- creation ---- */

static void add_index_env(struct arena *a, struct value *container)
{
	struct value *list = value_need_list(a, container, "env");
	struct value env = value_object(), *from;

	for (size_t i = 0; i < value_count(list); i++)
		if (value_is(value_get(value_at(list, i), "name"), INDEX_ENV))
			return;
	value_set_str(a, &env, "name", INDEX_ENV);
	from = value_need_object(a, &env, "valueFrom");
	from = value_need_object(a, from, "fieldRef");
	value_set_str(a, from, "fieldPath", "metadata.labels['" JOB_INDEX "']");
	value_append(a, list, env);
}

/* The failed Pod of this index that must be replaced, or NULL. */
static struct job_pod *find_awaited_pod(const struct job *j, int64_t index)
{
	return map_get_u64(&j->awaited, (uint64_t)index);
}

static void add_failures(struct job *j, struct value *annotations, const struct job_pod *before)
{
	struct arena *a = j->rc->arena;
	int64_t failures = 0, ignored = 0;

	if (before != NULL) {
		failures = before->failures + (before->action != JOB_IGNORE);
		ignored = before->ignored + (before->action == JOB_IGNORE);
	}
	value_set_str(a, annotations, JOB_FAILURES, arena_printf(a, "%lld", (long long)failures));
	if (ignored > 0)
		value_set_str(a, annotations, JOB_IGNORED_FAILURES,
			      arena_printf(a, "%lld", (long long)ignored));
}

static void add_index(struct job *j, struct value *pod, int64_t index)
{
	static const char *const lists[] = { "initContainers", "containers" };
	struct arena *a = j->rc->arena;
	const char *text = arena_printf(a, "%lld", (long long)index);
	struct value *meta = value_get(pod, "metadata"), *part, *spec;
	/* podGenerateNameWithIndex: truncates long names, but not the index. */
	int name_len = (int)(PREFIX_MAX - strlen("--") - strlen(text));
	int hostname_len = (int)(HOSTNAME_MAX - strlen("-") - strlen(text));
	const char *prefix = arena_printf(a, "%.*s-%s-", name_len, j->row->name, text);

	value_set_str(a, meta, "generateName", prefix);
	value_set_str(a, meta, "name", plan_name(j->rc->plan, prefix));
	part = value_need_object(a, meta, "labels");
	value_set_str(a, part, JOB_INDEX, text);
	part = value_need_object(a, meta, "annotations");
	value_set_str(a, part, JOB_INDEX, text);
	if (j->per_index)
		add_failures(j, part, find_awaited_pod(j, index));
	spec = value_need_object(a, pod, "spec");
	value_set_str(a, spec, "hostname",
		      arena_printf(a, "%.*s-%s", hostname_len, j->row->name, text));
	for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
		for (size_t i = 0; i < value_count(value_get(spec, lists[k])); i++)
			add_index_env(a, value_at(value_get(spec, lists[k]), i));
}

static void create_pod(struct job *j, int64_t index)
{
	struct arena *a = j->rc->arena;
	struct value pod =
		pod_from_template(j->rc, value_get(j->spec, "template"), j->row, KIND_JOB, NULL);
	struct value *meta = value_get(&pod, "metadata");
	struct plan_op *op;

	value_append(a, value_need_list(a, meta, "finalizers"), value_str(JOB_FINALIZER));
	if (j->indexed)
		add_index(j, &pod, index);
	if (!pod_is_selected(j->selector, &pod)) {
		if (!j->selector_mismatch)
			plan_event(j->rc->plan, j->about, EVENT_WARNING, "FailedCreate",
				   "Error creating: " POD_NOT_SELECTED);
		j->selector_mismatch = true;
		return;
	}
	op = plan_create(j->rc->plan, kind_resource(KIND_POD), kind_message(KIND_POD), &pod);
	op->on_success =
		(struct plan_op_event){ j->about, EVENT_NORMAL, "SuccessfulCreate",
					arena_printf(a, "Created pod: %s", op->target.name) };
	op->on_failure = (struct plan_op_event){ j->about, EVENT_WARNING, "FailedCreate",
						 "Error creating: %s" };
	j->active++;
}

/* Milliseconds until the next Pod may be created after this number of failures. */
static uint64_t remaining_backoff(const struct job *j, int64_t failures, int64_t last_s)
{
	int64_t end_ms = last_s * 1000 +
			 (int64_t)backoff_after((uint64_t)failures, BACKOFF_MS, BACKOFF_MS_MAX);

	return failures > 0 && end_ms > j->rc->now_ms ? (uint64_t)(end_ms - j->rc->now_ms) : 0;
}

/*
 * Failures since the last success (backoffStore). Kept in memory, since failed Pods may be deleted
 * before they are replaced, and lost after a change of leader, as in Kubernetes. uid_hash detects a
 * new Job with the same name. The key's history has the hashes of the uids of failed Pods that count
 * here but not in the status yet, since a failed write makes the next run see them again.
 */
struct job_memory {
	int64_t failures, last_failure_s;
	uint64_t uid_hash;
};

static bool is_new_result(const struct job_pod *p)
{
	return p->tracked && !p->noted;
}

static void record_failures(struct job *j)
{
	struct job_memory *memory = reconcile_memory(j->rc, struct job_memory);
	uint64_t uid_hash = hash_bytes(BYTES_STR(j->row->uid)) | 1;
	struct buf *history = j->rc->history;
	struct map counted = { 0 };
	int64_t success_s = -1, failure_s = -1;

	for (size_t i = 0; i < j->count; i++)
		if (is_new_result(&j->pods[i]) && j->pods[i].succeeded)
			success_s = max(success_s, j->pods[i].ended_s);
	if (memory->uid_hash != uid_hash || success_s >= 0)
		reconcile_forget(j->rc);
	for (size_t at = 0; at < history->len; at += sizeof(uint64_t)) {
		uint64_t pod;

		memcpy(&pod, history->data + at, sizeof(pod));
		map_set_u64(&counted, pod, j);
	}
	buf_deinit(history);
	for (size_t i = 0; i < j->count; i++) {
		const struct job_pod *p = &j->pods[i];
		uint64_t pod;

		if (!is_new_result(p) || !p->failed || p->ended_s <= success_s)
			continue;
		pod = hash_bytes(BYTES_STR(p->row->uid));
		buf_add(history, &pod, sizeof(pod));
		memory->uid_hash = uid_hash;
		memory->failures += map_get_u64(&counted, pod) == NULL;
		failure_s = max(failure_s, p->ended_s);
		memory->last_failure_s = failure_s;
	}
	map_deinit(&counted);
}

/* ---- indexes ---- */

/* Completed and failed indexes, and those with a Pod. */
static struct job_indexes taken_indexes(const struct job *j)
{
	struct arena *a = j->rc->arena;
	struct job_indexes taken = { 0 };

	for (size_t i = 0; i < j->completed.count; i++)
		job_indexes_push(a, &taken, j->completed.items[i].first,
				 j->completed.items[i].last);
	for (size_t i = 0; i < j->failed_indexes.count; i++)
		job_indexes_push(a, &taken, j->failed_indexes.items[i].first,
				 j->failed_indexes.items[i].last);
	for (size_t i = 0; i < j->count; i++) {
		const struct job_pod *p = &j->pods[i];

		if (p->index >= 0 && (pod_is_active(p->row) || pod_awaits_fencing(p->row) ||
				      (j->only_failed && pod_is_terminating(p->row))))
			job_indexes_push(a, &taken, p->index, p->index);
	}
	job_indexes_order(&taken);
	return taken;
}

/* Marks the last failed Pod of each index that has no replacement yet. */
static void mark_awaited_pods(struct job *j)
{
	struct job_indexes taken = taken_indexes(j);

	for (size_t i = 0; i < j->count; i++) {
		struct job_pod *p = &j->pods[i], *other;

		if (!p->tracked || !p->failed || p->index < 0 || p->index >= j->completions ||
		    job_indexes_has(&taken, p->index))
			continue;
		other = find_awaited_pod(j, p->index);
		if (other != NULL && (other->failures + other->ignored > p->failures + p->ignored ||
				      other->ended_s > p->ended_s))
			continue;
		if (other != NULL)
			other->awaited = false;
		p->awaited = true;
		map_set_u64(&j->awaited, (uint64_t)p->index, p);
	}
}

static void create_indexes(struct job *j, int64_t count)
{
	struct job_indexes taken = taken_indexes(j);
	uint64_t soonest = UINT64_MAX;
	int64_t looked_at = 0, made = 0;
	size_t at = 0;

	for (int64_t index = 0; index < j->completions && looked_at < count; index++) {
		const struct job_pod *before;
		uint64_t left;

		while (at < taken.count && taken.items[at].last < index)
			at++;
		if (at < taken.count && taken.items[at].first <= index) {
			index = taken.items[at].last;
			continue;
		}
		looked_at++;
		before = j->per_index ? find_awaited_pod(j, index) : NULL;
		left = before == NULL ? 0
				      : remaining_backoff(j, before->failures + before->ignored + 1,
							  before->ended_s);
		if (left > 0) {
			soonest = min(soonest, left);
			continue;
		}
		create_pod(j, index);
		made++;
	}
	if (made == 0 && soonest != UINT64_MAX)
		plan_again(j->rc->plan, soonest);
}

static void create_pods(struct job *j, int64_t count)
{
	const struct job_memory *memory = reconcile_memory(j->rc, struct job_memory);
	uint64_t left = remaining_backoff(j, memory->failures, memory->last_failure_s);

	if (namespace_ends(j->rc))
		return;
	if (left > 0) {
		plan_again(j->rc->plan, left);
		return;
	}
	count = min(count, (int64_t)pod_burst(j->row, BURST));
	plan_group_begin(j->rc->plan, true);
	if (j->indexed)
		create_indexes(j, count);
	for (int64_t i = 0; i < count && !j->indexed; i++)
		create_pod(j, -1);
	plan_group_end(j->rc->plan);
}

/* ---- deletion ---- */

static void delete_pod(struct job *j, const struct cache_row *row)
{
	struct plan_op *op = plan_delete(j->rc->plan, row, NULL);

	op->on_success =
		(struct plan_op_event){ j->about, EVENT_NORMAL, "SuccessfulDelete",
					arena_printf(j->rc->arena, "Deleted pod: %s", row->name) };
	op->on_failure = (struct plan_op_event){ j->about, EVENT_WARNING, "FailedDelete",
						 "Error deleting: %s" };
	j->active--;
	j->terminating++;
	j->ready -= row->ready;
}

void job_end_pods(struct job *j)
{
	plan_group_begin(j->rc->plan, false);
	for (size_t i = 0; i < j->count; i++)
		if (pod_is_active(j->pods[i].row))
			delete_pod(j, j->pods[i].row);
	plan_group_end(j->rc->plan);
}

/*
 * Moves the surplus Pods to the front: those without a valid index, and all but one of each index.
 * Returns their number.
 */
static size_t find_surplus_pods(struct job *j, const struct cache_row **active, size_t count)
{
	const struct cache_row **kept =
		arena_alloc(j->rc->arena, (count + 1) * sizeof(struct cache_row *));
	size_t surplus_count = 0, kept_count = 0;
	struct map seen = { 0 };

	for (size_t i = 0; i < count; i++) {
		/* Starts with the Pods that should be deleted last. */
		const struct cache_row *row = active[count - 1 - i];
		struct bytes index = cache_label(row, JOB_INDEX);
		const char *text = arena_text(j->rc->arena, index);

		if (index.len > 0 && strtoll(text, NULL, 10) < j->completions &&
		    map_set(&seen, BYTES_STR(text), (void *)row) == NULL)
			kept[kept_count++] = row;
		else
			active[count - ++surplus_count] = row;
	}
	map_deinit(&seen);
	memmove(active, active + count - surplus_count, surplus_count * sizeof(struct cache_row *));
	for (size_t i = 0; i < kept_count; i++)
		active[surplus_count + i] = kept[kept_count - 1 - i];
	return surplus_count;
}

/* True if every active Pod has a valid index of its own. */
static bool indexes_are_unique(struct job *j)
{
	struct job_indexes x = { 0 };
	int64_t pushed = 0;

	for (size_t i = 0; i < j->count; i++) {
		if (!pod_is_active(j->pods[i].row))
			continue;
		if (j->pods[i].index < 0 || j->pods[i].index >= j->completions)
			return false;
		job_indexes_push(j->rc->arena, &x, j->pods[i].index, j->pods[i].index);
		pushed++;
	}
	job_indexes_order(&x);
	return job_indexes_size(&x) == pushed;
}

/* Deletes at least this number of Pods. Returns false if there was nothing to delete. */
static bool remove_pods(struct job *j, int64_t at_least)
{
	const struct cache_row **active;
	size_t active_count = 0, delete_count = at_least > 0 ? (size_t)at_least : 0;

	if (delete_count == 0 && (!j->indexed || indexes_are_unique(j)))
		return false;
	active = arena_alloc(j->rc->arena, (j->count + 1) * sizeof(struct cache_row *));
	for (size_t i = 0; i < j->count; i++)
		if (pod_is_active(j->pods[i].row))
			active[active_count++] = j->pods[i].row;
	pods_rank(j->rc->arena, active, active_count, NULL, j->rc->now_ms);
	if (j->indexed)
		delete_count = max(delete_count, find_surplus_pods(j, active, active_count));
	delete_count = min(min(delete_count, active_count), (size_t)BURST);
	plan_group_begin(j->rc->plan, false);
	for (size_t i = 0; i < delete_count; i++)
		job_release_pod(j->rc, active[i]);
	plan_group_end(j->rc->plan);
	plan_group_begin(j->rc->plan, false);
	for (size_t i = 0; i < delete_count; i++)
		delete_pod(j, active[i]);
	plan_group_end(j->rc->plan);
	/* They must not be counted. */
	for (size_t i = 0; i < delete_count; i++)
		for (size_t k = 0; k < j->count; k++)
			if (j->pods[k].row == active[i])
				j->pods[k].tracked = false;
	return true;
}

void job_manage(struct job *j, bool change_pods)
{
	int64_t expected = j->parallelism, missing;
	uint32_t before = j->rc->plan->op_count;

	/* Also when no Pod can be created: the failures would be forgotten. */
	if (j->per_index)
		mark_awaited_pods(j);
	else
		record_failures(j);
	if (j->completions >= 0)
		expected = min(expected, j->completions - j->succeeded);
	else if (j->succeeded > 0)
		expected = j->active;
	expected = j->suspended ? 0 : max(expected, (int64_t)0);
	if (change_pods && !remove_pods(j, j->active - expected)) {
		missing = expected - j->active -
			  (j->only_failed ? j->terminating : j->awaiting_fencing);
		if (missing > 0 && !j->suspended)
			create_pods(j, missing);
	}
	map_deinit(&j->awaited);
	/* Run again to write the status, even after a failure. */
	if (j->rc->plan->op_count > before)
		j->rc->plan->rerun = true;
}
