/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of the status of a Job. A rule applies only if the fields it concerns changed,
 * so that an existing invalid status can still be updated (Kubernetes: JobStatusValidationOptions).
 */
#include "api/machinery/timestamp.h"
#include "api/machinery/condition.h"
#include "api/server/strategy/batch/job_rules.h"

struct job_view {
	struct arena *arena;
	const struct value *spec, *status, *old;
	bool complete, failed, failure_target, criteria_met;
	bool was_complete, was_failed, was_failure_target, was_criteria_met;
};

static bool has_condition(const struct value *status, const char *type)
{
	VALUE_FOR(condition, value_get(status, "conditions")) {
		if (value_is(value_get(condition, "type"), type) &&
		    value_is(value_get(condition, "status"), "True"))
			return true;
	}
	return false;
}

static bool is_field_changed(const struct job_view *v, const char *name)
{
	const struct value *x = value_get(v->status, name), *y = value_get(v->old, name);

	if (value_empty(x) && value_empty(y))
		return false;
	return x == NULL || y == NULL || !value_equal(v->arena, x, y);
}

static void bad_field(struct field_errors *e, const char *path, const char *detail)
{
	bad_printed(e, ROOT(path), NULL, detail);
}

/* ---- counts and uncounted pods ---- */

static void check_uncounted(struct field_errors *e, const struct value *status)
{
	static const char *const lists[] = { "succeeded", "failed" };
	const struct value *pods = value_get(status, "uncountedTerminatedPods");
	struct value seen = value_object();

	for (size_t which = 0; which < ARRAY_SIZE(lists); which++) {
		const struct value *list = value_get(pods, lists[which]);

		for (EACH(i, list)) {
			const struct field_path *p =
				AT(IN(ROOT("status.uncountedTerminatedPods"), lists[which]), i);
			const struct value *uid = value_at(list, i), empty = value_str("");

			if (value_empty(uid))
				bad_value(e, p, &empty, "must not be empty");
			else if (!text_once(e->arena, &seen, value_bytes(uid)))
				bad_duplicate(e, p, uid);
		}
	}
}

static void check_counts(struct field_errors *e, const struct job_view *v)
{
	static const char *const counts[] = { "active", "succeeded", "failed", "ready",
					      "terminating" };

	for (size_t i = 0; i < ARRAY_SIZE(counts); i++)
		check_not_negative(e, ROOT("status"), v->status, counts[i]);
	check_uncounted(e, v->status);
}

/* ---- conditions ---- */

static bool is_before(const struct value *a, const struct value *b)
{
	struct timestamp x, y;
	struct err *e = timestamp_parse(value_bytes(a), false, &x);

	if (e == NULL)
		e = timestamp_parse(value_bytes(b), false, &y);
	if (e == NULL)
		return x.seconds < y.seconds;
	err_free(e);
	return false;
}

static void check_end(struct field_errors *e, const struct job_view *v)
{
	const struct value *end = value_get(v->status, "completionTime"),
			   *start = value_get(v->status, "startTime");
	bool newly_complete = v->complete && !v->was_complete,
	     newly_failed = v->failed && !v->was_failed;

	if (v->complete && v->failed && (newly_complete || newly_failed))
		bad_field(e, "status.conditions",
			  "cannot set Complete=True and Failed=true conditions");
	if (v->complete && v->failure_target && (newly_complete || !v->was_failure_target))
		bad_field(e, "status.conditions",
			  "cannot set Complete=True and FailureTarget=true conditions");
	if (end != NULL && !v->complete &&
	    (v->was_complete || is_field_changed(v, "completionTime")))
		bad_value(e, ROOT("status.completionTime"), end,
			  "cannot set completionTime when there is no Complete=True condition");
	if (end == NULL && v->complete && (newly_complete || is_field_changed(v, "completionTime")))
		bad_required(e, ROOT("status.completionTime"),
			     "completionTime is required for Complete jobs");
	if (end != NULL && start != NULL &&
	    (is_field_changed(v, "completionTime") || is_field_changed(v, "startTime")) &&
	    is_before(end, start))
		bad_value(e, ROOT("status.completionTime"), end,
			  "must be equal to or after `startTime`");
	if (newly_failed && !v->failure_target)
		bad_field(e, "status.conditions",
			  "cannot set Failed=True condition without the FailureTarget=true "
			  "condition");
	if (newly_complete && !v->criteria_met)
		bad_field(e, "status.conditions",
			  "cannot set Complete=True condition without the SuccessCriteriaMet=true "
			  "condition");
}

static bool needs_no_start(const struct value *spec)
{
	const struct value *completions = value_get(spec, "completions");

	return value_true(value_get(spec, "suspend")) && completions != NULL &&
	       value_integer(completions) == 0;
}

static void check_finished(struct field_errors *e, const struct job_view *v)
{
	bool newly = (v->complete && !v->was_complete) || (v->failed && !v->was_failed);
	const struct value *active = value_get(v->status, "active"),
			   *terminating = value_get(v->status, "terminating");
	const struct value *uncounted = value_get(v->status, "uncountedTerminatedPods");

	if (!v->complete && !v->failed)
		return;
	if (value_integer(active) > 0 && (newly || is_field_changed(v, "active")))
		bad_value(e, ROOT("status.active"), active, "active>0 is invalid for finished job");
	if (value_get(v->status, "startTime") == NULL && !needs_no_start(v->spec) &&
	    (newly || is_field_changed(v, "startTime")))
		bad_required(e, ROOT("status.startTime"), "startTime is required for finished job");
	if ((value_count(value_get(uncounted, "succeeded")) > 0 ||
	     value_count(value_get(uncounted, "failed")) > 0) &&
	    (newly || is_field_changed(v, "uncountedTerminatedPods")))
		bad_object(e, ROOT("status.uncountedTerminatedPods"),
			   K8S_BATCH_V1_UNCOUNTED_TERMINATED_PODS, true, uncounted,
			   "must be empty for finished job");
	if (value_integer(terminating) > 0 && (newly || is_field_changed(v, "terminating")))
		bad_value(e, ROOT("status.terminating"), terminating,
			  "terminating>0 is invalid for finished job");
}

/* ---- indexes ---- */

static void check_index_list(struct field_errors *e, const struct job_view *v, const char *name,
			     const struct value *list)
{
	int64_t completions = value_integer(value_get(v->spec, "completions"));
	const char *why = NULL;

	if (list == NULL || !is_field_changed(v, name))
		return;
	parse_indexes(e->arena, value_bytes(list), completions, &why);
	if (why != NULL)
		bad_value(e, IN(ROOT("status"), name), list, "error parsing %s: %s", name, why);
}

static void check_indexes(struct field_errors *e, const struct job_view *v)
{
	const struct value *completed = value_get(v->status, "completedIndexes"),
			   *failed = value_get(v->status, "failedIndexes");
	bool per_index = value_get(v->spec, "backoffLimitPerIndex") != NULL;
	int64_t both;

	if (value_get(v->spec, "completions") != NULL)
		check_index_list(e, v, "completedIndexes", completed);
	if (value_get(v->spec, "completions") != NULL && per_index)
		check_index_list(e, v, "failedIndexes", failed);
	if (!job_is_indexed(v->spec) && !value_empty(completed) &&
	    is_field_changed(v, "completedIndexes"))
		bad_value(e, ROOT("status.completedIndexes"), completed,
			  "cannot set non-empty completedIndexes when non-indexed completion mode");
	if (!per_index && failed != NULL &&
	    !value_equal(v->arena, failed, value_get(v->old, "failedIndexes")))
		bad_value(e, ROOT("status.failedIndexes"), failed,
			  "cannot set non-null failedIndexes when backoffLimitPerIndex is null");
	if (failed == NULL ||
	    (!is_field_changed(v, "failedIndexes") && !is_field_changed(v, "completedIndexes")))
		return;
	both = indexes_overlap(e->arena, value_bytes(failed), value_bytes(completed));
	if (both >= 0)
		bad_value(e, ROOT("status.failedIndexes"), failed,
			  "failedIndexes and completedIndexes overlap at index: %lld",
			  (long long)both);
}

/* ---- changes of the status ---- */

static void check_success_criteria(struct field_errors *e, const struct job_view *v)
{
	bool newly_met = v->criteria_met && !v->was_criteria_met;

	if (v->criteria_met && v->failed && (newly_met || !v->was_failed))
		bad_field(e, "status.conditions",
			  "cannot set SuccessCriteriaMet=True and Failed=true conditions");
	if (v->criteria_met && v->failure_target && (newly_met || !v->was_failure_target))
		bad_field(e, "status.conditions",
			  "cannot set SuccessCriteriaMet=True and FailureTarget=true conditions");
	if (value_get(v->spec, "successPolicy") != NULL && v->complete && !v->was_complete &&
	    !v->criteria_met)
		bad_field(e, "status.conditions",
			  "cannot set Complete=True for Job with SuccessPolicy unless "
			  "SuccessCriteriaMet=True");
}

static void check_against_old(struct field_errors *e, const struct job_view *v,
			      const struct value *old_job)
{
	const struct {
		bool was, is;
		const char *type;
	} terminal[] = {
		{ v->was_failed, v->failed, "Failed" },
		{ v->was_complete, v->complete, "Complete" },
		{ v->was_failure_target, v->failure_target, "FailureTarget" },
	};
	const struct value *end = value_get(v->status, "completionTime"),
			   *start = value_get(v->status, "startTime");
	/* Such a Job can be scaled down, and then forgets its higher indexes. */
	bool is_elastic =
		job_is_indexed(v->spec) && value_equal(v->arena, value_get(v->spec, "completions"),
						       value_get(v->spec, "parallelism"));
	bool resumes =
		has_condition(v->old, "Suspended") && condition_is(v->status, "Suspended", "False");

	for (size_t i = 0; i < ARRAY_SIZE(terminal); i++) {
		if (terminal[i].was && !terminal[i].is)
			bad_field(e, "status.conditions",
				  arena_printf(e->arena,
					       "cannot disable the terminal %s=True condition",
					       terminal[i].type));
	}
	if (value_integer(value_get(v->status, "failed")) <
	    value_integer(value_get(v->old, "failed")))
		bad_int(e, ROOT("status.failed"), value_integer(value_get(v->status, "failed")),
			"cannot decrease the failed counter");
	if (!is_elastic && value_integer(value_get(v->status, "succeeded")) <
				   value_integer(value_get(v->old, "succeeded")))
		bad_int(e, ROOT("status.succeeded"),
			value_integer(value_get(v->status, "succeeded")),
			"cannot decrease the succeeded counter");
	if (value_get(v->old, "completionTime") != NULL && end != NULL &&
	    is_field_changed(v, "completionTime"))
		bad_value(e, ROOT("status.completionTime"), end, IMMUTABLE);
	if (value_get(v->old, "startTime") != NULL && is_field_changed(v, "startTime") &&
	    !resumes && !value_true(value_path(old_job, "spec.suspend")))
		bad_value(e, ROOT("status.startTime"), start,
			  "field is immutable for unsuspended job once set");
	if (v->was_criteria_met && !v->criteria_met)
		bad_field(e, "status.conditions",
			  "cannot disable the SuccessCriteriaMet=True condition");
	if (v->was_complete && v->criteria_met && !v->was_criteria_met)
		bad_field(e, "status.conditions",
			  "cannot set SuccessCriteriaMet=True for Job already has Complete=true "
			  "conditions");
}

void validate_job_status(const struct value *object, const struct value *old,
			 struct field_errors *e)
{
	const struct value *status = value_get(object, "status"),
			   *before = value_get(old, "status");
	const struct job_view v = {
		.arena = e->arena,
		.spec = value_get(object, "spec"),
		.status = status,
		.old = before,
		.complete = has_condition(status, "Complete"),
		.failed = has_condition(status, "Failed"),
		.failure_target = has_condition(status, "FailureTarget"),
		.criteria_met = has_condition(status, "SuccessCriteriaMet"),
		.was_complete = has_condition(before, "Complete"),
		.was_failed = has_condition(before, "Failed"),
		.was_failure_target = has_condition(before, "FailureTarget"),
		.was_criteria_met = has_condition(before, "SuccessCriteriaMet"),
	};
	const struct value *ready = value_get(status, "ready");

	check_object_meta_update(e, object, old);
	check_counts(e, &v);
	check_end(e, &v);
	check_finished(e, &v);
	check_indexes(e, &v);
	if (value_integer(ready) > value_integer(value_get(status, "active")) &&
	    (is_field_changed(&v, "ready") || is_field_changed(&v, "active")))
		bad_value(e, ROOT("status.ready"), ready, "cannot set more ready pods than active");
	check_success_criteria(e, &v);
	check_against_old(e, &v, old);
}
