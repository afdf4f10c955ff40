/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: counts every Pod of a Job exactly once, also after interruptions (KEP 2307).
 *
 *   finished, with the finalizer       -> add its uid to status.uncountedTerminatedPods
 *   in the stored list                 -> remove the finalizer
 *   in the list, without the finalizer -> remove it from the list and count it
 *
 * A missing Pod was counted, since only this controller removes the finalizer. Completed indexes
 * need no list, because they are a set.
 */
#include "ctrl/batch/job.h"
#include "ctrl/pods.h"

#include <stdlib.h>

#include "api/machinery/metadata.h"

#define UNCOUNTED_MAX 500 /* MaxUncountedPods: further Pods are added when these are counted. */

/* ---- Pods ---- */

bool job_pod_is_tracked(const struct cache_row *pod, struct arena *scratch)
{
	return pod->has_finalizers &&
	       value_list_has(value_path(cache_read(scratch, pod), "metadata.finalizers"),
			      BYTES_STR(JOB_FINALIZER));
}

/* isPodFailed: a Pod that is being deleted may never finish by itself. */
static bool counts_as_failed(const struct job *j, const struct cache_row *pod)
{
	if (pod->phase == POD_FAILED)
		return true;
	return !j->only_failed && pod->deleting && pod->phase != POD_SUCCEEDED;
}

/* 0 if one has no such time. Sidecars end after the other containers. */
static int64_t find_end_of_containers(const struct value *status)
{
	int64_t last = 0;

	VALUE_FOR(item, value_get(status, "containerStatuses")) {
		int64_t at = condition_seconds(value_path(item, "state.terminated.finishedAt"));

		if (at == 0)
			return 0;
		last = max(last, at);
	}
	VALUE_FOR(item, value_get(status, "initContainerStatuses"))
		last = max(last,
			   condition_seconds(value_path(item, "state.terminated.finishedAt")));
	return last;
}

/*
 * getFinishedTime: end of the last container, otherwise the time when the Pod became unready,
 * otherwise its deletion.
 */
static int64_t find_end_time(const struct value *pod, const struct cache_row *row)
{
	const struct value *status = value_get(pod, "status");
	const struct value *grace = value_path(pod, "metadata.deletionGracePeriodSeconds");
	int64_t last = find_end_of_containers(status);

	if (last == 0 && condition_is(status, "Ready", "False"))
		last = condition_seconds(
			value_get(condition_find(status, "Ready"), "lastTransitionTime"));
	if (last == 0 && row->deleting)
		last = row->deleted_s - value_integer(grace);
	return last != 0 ? last : row->created_s;
}

/* Returns 0 for anything but a non-negative int32. */
static int64_t read_failure_count(const struct value *pod, const char *annotation,
				  struct arena *scratch)
{
	const char *text = value_cstr(scratch, metadata_annotation(pod, annotation));
	char *end;
	long long n = strtoll(text, &end, 10);

	return *end == '\0' && n >= 0 && n <= INT32_MAX ? n : 0;
}

static void read_pod(struct job *j, const struct cache_row *row, struct arena *scratch)
{
	struct job_pod *p = &j->pods[j->count++];
	struct bytes index = cache_label(row, JOB_INDEX);
	const struct value *pod;

	*p = (struct job_pod){ .row = row, .index = -1 };
	p->tracked = job_pod_is_tracked(row, scratch);
	p->succeeded = row->phase == POD_SUCCEEDED;
	p->failed = counts_as_failed(j, row);
	if (j->indexed && index.len > 0)
		p->index = strtoll(arena_text(scratch, index), NULL, 10);
	if (pod_is_active(row)) {
		j->active++;
		j->ready += row->ready;
	}
	j->terminating += pod_is_terminating(row);
	j->awaiting_fencing += pod_awaits_fencing(row);
	if (!p->tracked || pod_is_active(row))
		return;
	pod = cache_read(scratch, row);
	p->ended_s = find_end_time(pod, row);
	if (p->succeeded)
		return;
	/* Also for a Pod that is still terminating: it is counted if the Job fails meanwhile. */
	p->action = job_policy(j, row, pod, &p->message);
	p->failures = read_failure_count(pod, JOB_FAILURES, scratch);
	p->ignored = read_failure_count(pod, JOB_IGNORED_FAILURES, scratch);
}

struct err *job_observe(struct job *j)
{
	struct owner owner = { .row = j->row, .kind = KIND_JOB, .finalizer = JOB_FINALIZER };
	struct selector *selector;
	scoped_arena scratch = { 0 };
	struct claims claims;

	TRY(selector_from_value(j->rc->arena, value_get(j->spec, "selector"), &selector));
	owner.selector = j->selector = selector;
	owner_refs_claim(j->rc, &owner, KIND_POD, &claims);
	j->pods = arena_zalloc(j->rc->arena, (claims.count + 1) * sizeof(*j->pods));
	for (size_t i = 0; i < claims.count; i++) {
		read_pod(j, claims.rows[i], &scratch);
		arena_reset(&scratch);
	}
	return NULL;
}

/* ---- counts ---- */

/* Counts the Pods of the list that have lost the finalizer, and keeps the others. */
static int64_t count_recorded(struct job *j, const char *which, struct value *keep)
{
	const struct value *list =
		value_get(value_get(&j->old_status, "uncountedTerminatedPods"), which);
	int64_t counted = value_integer(value_get(&j->old_status, which));
	struct map by_uid = { 0 };

	for (size_t i = 0; i < j->count && value_count(list) > 0; i++)
		map_set(&by_uid, BYTES_STR(j->pods[i].row->uid), &j->pods[i]);
	*keep = value_list();
	VALUE_FOR(uid, list) {
		struct job_pod *p = map_get(&by_uid, value_bytes(uid));

		if (p != NULL)
			p->noted = true;
		if (p == NULL || !p->tracked)
			counted++;
		else
			value_append(j->rc->arena, keep, *uid);
	}
	map_deinit(&by_uid);
	return counted;
}

/* True for a finished Pod that the Job has not recorded yet. */
static bool is_unrecorded(const struct job *j, const struct job_pod *p)
{
	return p->tracked && !p->noted &&
	       (!j->indexed || (p->index >= 0 && p->index < j->completions));
}

static struct job_indexes read_indexes(const struct job *j, const char *which)
{
	return job_indexes_parse(j->rc->arena, value_get_cstr(j->rc->arena, &j->old_status, which),
				 j->completions);
}

static void count_indexes(struct job *j)
{
	int64_t limit = value_integer(value_get(j->spec, "backoffLimitPerIndex"));

	j->completed = read_indexes(j, "completedIndexes");
	j->failed_indexes = read_indexes(j, "failedIndexes");
	for (size_t i = 0; i < j->count; i++) {
		const struct job_pod *p = &j->pods[i];

		if (!is_unrecorded(j, p))
			continue;
		if (p->succeeded)
			job_indexes_push(j->rc->arena, &j->completed, p->index, p->index);
		else if (j->per_index && p->failed &&
			 (p->action == JOB_FAIL_INDEX ||
			  (p->action != JOB_IGNORE && p->failures >= limit)))
			job_indexes_push(j->rc->arena, &j->failed_indexes, p->index, p->index);
	}
	job_indexes_order(&j->completed);
	job_indexes_order(&j->failed_indexes);
	j->succeeded = job_indexes_size(&j->completed);
}

void job_tally(struct job *j)
{
	j->counted_succeeded = count_recorded(j, "succeeded", &j->uncounted_succeeded);
	j->counted_failed = count_recorded(j, "failed", &j->uncounted_failed);
	j->succeeded = j->counted_succeeded + (int64_t)value_count(&j->uncounted_succeeded);
	j->failed = j->counted_failed + (int64_t)value_count(&j->uncounted_failed);
	for (size_t i = 0; i < j->count; i++) {
		if (!is_unrecorded(j, &j->pods[i]))
			continue;
		j->succeeded += j->pods[i].succeeded;
		j->failed += j->pods[i].failed && j->pods[i].action != JOB_IGNORE;
	}
	if (j->indexed)
		count_indexes(j);
}

static void record_pod(struct job *j, struct job_pod *p)
{
	bool ends = j->end.type != NULL;
	/* When a Job has failed, its unfinished Pods count as failed. */
	bool failed = p->failed || (ends && strcmp(j->end.type, JOB_FAILING) == 0);
	struct value uid = value_str(p->row->uid);

	if (!ends && !p->succeeded && (!p->failed || p->awaited))
		return;
	if (is_unrecorded(j, p)) {
		if (p->succeeded && !j->indexed)
			value_append(j->rc->arena, &j->uncounted_succeeded, uid);
		else if (!p->succeeded && failed && p->action != JOB_IGNORE)
			value_append(j->rc->arena, &j->uncounted_failed, uid);
	}
	p->noted = true;
}

static void set_text(struct job *j, const char *key, const struct job_indexes *x, bool always)
{
	if (x->count > 0 || always)
		value_set_str(j->rc->arena, j->status, key, job_indexes_format(j->rc->arena, x));
	else
		value_remove(j->status, key);
}

static void set_number(struct job *j, const char *key, int64_t n)
{
	if (n > 0)
		value_set(j->rc->arena, j->status, key, value_int(min(n, INT32_MAX)));
	else
		value_remove(j->status, key);
}

void job_note(struct job *j)
{
	struct arena *a = j->rc->arena;
	struct value *uncounted;

	for (size_t i = 0; i < j->count; i++)
		if (j->pods[i].tracked && !j->pods[i].noted &&
		    value_count(&j->uncounted_succeeded) + value_count(&j->uncounted_failed) <
			    UNCOUNTED_MAX)
			record_pod(j, &j->pods[i]);
	value_set(a, j->status, "uncountedTerminatedPods", value_object());
	uncounted = value_get(j->status, "uncountedTerminatedPods");
	if (value_count(&j->uncounted_succeeded) > 0)
		value_set(a, uncounted, "succeeded", j->uncounted_succeeded);
	if (value_count(&j->uncounted_failed) > 0)
		value_set(a, uncounted, "failed", j->uncounted_failed);
	set_number(j, "succeeded", j->indexed ? j->succeeded : j->counted_succeeded);
	set_number(j, "failed", j->counted_failed);
	if (!j->indexed)
		return;
	set_text(j, "completedIndexes", &j->completed, false);
	if (j->per_index)
		set_text(j, "failedIndexes", &j->failed_indexes, true);
}

/* ---- finalizers ---- */

void job_release_pod(struct reconcile *rc, const struct cache_row *row)
{
	const char *json = arena_printf(rc->arena,
					"{\"metadata\":{\"uid\":\"%s\",\"$deleteFromPrimitiveList/"
					"finalizers\":[\"%s\"]}}",
					row->uid, JOB_FINALIZER);

	plan_patch(rc->plan, row, "", CLIENT_STRATEGIC_PATCH, json)->tolerate = ERR_NOT_FOUND;
}

/*
 * The plan writes the status first, so that recorded Pods can lose the finalizer. If the Job is
 * finished, all Pods can.
 */
void job_release_pods(struct job *j)
{
	bool ended = condition_is(j->status, "Complete", "True") ||
		     condition_is(j->status, "Failed", "True") || j->row->deleting;

	plan_group_begin(j->rc->plan, false);
	for (size_t i = 0; i < j->count; i++)
		if (j->pods[i].tracked && (j->pods[i].noted || ended))
			job_release_pod(j->rc, j->pods[i].row);
	plan_group_end(j->rc->plan);
}
