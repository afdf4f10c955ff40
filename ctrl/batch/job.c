/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: Jobs run Pods until enough of them have succeeded (pkg/controller/job).
 *
 *   count finished Pods (job_track.c) -> is the Job finished (job_end.c)?
 *     yes: delete running Pods; set the final condition when all of them are gone
 *     no:  create Pods up to parallelism (job_pods.c)
 *
 * The conditions SuccessCriteriaMet and FailureTarget announce the result; Complete or Failed
 * follow when no Pod is running any more (KEP 4368).
 */
#include "ctrl/batch/job.h"

#include "ctrl/controllers.h"

#define MANAGED_BY "kubernetes.io/job-controller"

/* ---- conditions ---- */

static void set_condition(struct job *j, const char *type, const char *status, const char *reason,
			  const char *message)
{
	const struct condition c = { .type = type,
				     .status = status,
				     .reason = reason,
				     .message = message,
				     .updated_key = "lastProbeTime",
				     .now_s = reconcile_now_s(j->rc) };

	condition_set(j->rc->arena, j->status, &c, false);
}

static bool has_ended(const struct job *j)
{
	return condition_is(&j->old_status, "Complete", "True") ||
	       condition_is(&j->old_status, "Failed", "True");
}

static void set_start_time(struct job *j)
{
	value_set(j->rc->arena, j->status, "startTime",
		  condition_time(j->rc->arena, reconcile_now_s(j->rc)));
}

static void finish_job(struct job *j)
{
	bool failed = strcmp(j->end.type, JOB_FAILING) == 0;

	set_condition(j, j->end.type, "True", j->end.reason, j->end.message);
	if (j->active > 0 || j->terminating > 0 ||
	    value_count(value_get(j->status, "uncountedTerminatedPods")) > 0)
		return;
	set_condition(j, failed ? "Failed" : "Complete", "True", j->end.reason, j->end.message);
	/* A suspension removes startTime. A finished Job needs one, unless completions is 0. */
	if (value_get(j->status, "startTime") == NULL && j->completions != 0)
		set_start_time(j);
	if (failed) {
		j->event = (struct plan_op_event){ j->about, EVENT_WARNING, j->end.reason,
						   j->end.message };
		return;
	}
	value_set(j->rc->arena, j->status, "completionTime",
		  condition_time(j->rc->arena, reconcile_now_s(j->rc)));
	if (j->completions >= 0 && j->succeeded > j->completions)
		plan_event(j->rc->plan, j->about, EVENT_WARNING, "TooManySucceededPods",
			   "Too many succeeded pods running after completion count reached");
	j->event = (struct plan_op_event){ j->about, EVENT_NORMAL, "Completed", "Job completed" };
}

static void suspend_or_resume(struct job *j)
{
	bool was = condition_is(&j->old_status, "Suspended", "True");

	if (j->suspended && !was) {
		set_condition(j, "Suspended", "True", "JobSuspended", "Job suspended");
		j->event = (struct plan_op_event){ j->about, EVENT_NORMAL, "Suspended",
						   "Job suspended" };
		value_remove(j->status, "startTime");
	} else if (!j->suspended && was) {
		set_condition(j, "Suspended", "False", "JobResumed", "Job resumed");
		j->event =
			(struct plan_op_event){ j->about, EVENT_NORMAL, "Resumed", "Job resumed" };
		set_start_time(j);
	}
}

/* ---- reconcile ---- */

static void manage_pods(struct job *j, const struct plan_op *failure)
{
	bool enough;

	/*
	 * After a failure only the status is updated, and Pods wait for the back-off. The Pods of a
	 * Job that is being deleted belong to the garbage collector.
	 */
	job_manage(j, failure == NULL && !j->row->deleting);
	/* Without completions one success is sufficient, once all other Pods have finished. */
	enough = j->completions < 0 ? j->succeeded > 0 : j->succeeded >= j->completions;
	if (enough && j->active == 0)
		j->end = (struct job_end){ JOB_SUCCEEDING, "CompletionsReached",
					   "Reached expected number of succeeded pods" };
	else
		suspend_or_resume(j);
}

static void set_count(struct job *j, const char *key, int64_t n, bool always)
{
	if (n != 0 || always)
		value_set(j->rc->arena, j->status, key, value_int(n));
	else
		value_remove(j->status, key);
}

static void write_status(struct job *j)
{
	set_count(j, "active", j->active, false);
	set_count(j, "ready", j->ready, true);
	set_count(j, "terminating", j->terminating, true);
	if (!value_equal(j->rc->arena, &j->old_status, j->status))
		plan_update_status(j->rc->plan, kind_resource(KIND_JOB), kind_message(KIND_JOB),
				   j->object)
			->on_success = j->event;
}

static void sync_job(struct job *j)
{
	const struct plan_op *failure = plan_failure(j->rc->results);

	if (!j->suspended && value_get(j->status, "startTime") == NULL)
		set_start_time(j);
	job_tally(j);
	/*
	 * Finishing deletes the Pods, but those of a Job that is being deleted may be orphaned on
	 * purpose.
	 */
	if (!j->row->deleting)
		job_evaluate(j);
	if (j->end.type != NULL)
		job_end_pods(j);
	else
		manage_pods(j, failure);
	job_note(j);
	if (j->end.type != NULL)
		finish_job(j);
	write_status(j);
	job_release_pods(j);
	if (failure != NULL)
		plan_retry_failed(j->rc->plan, failure);
}

static int64_t number_or(const struct value *object, const char *key, int64_t otherwise)
{
	const struct value *v = value_get(object, key);

	return v == NULL ? otherwise : value_integer(v);
}

static struct err *job_reconcile(struct reconcile *rc)
{
	struct job j = { .rc = rc };
	const struct value *by;

	if (job_orphan_reconcile(rc))
		return NULL;
	j.row = cache_get(reconcile_kind(rc, KIND_JOB), rc->ns, rc->name);
	j.object = j.row == NULL ? NULL : cache_read(rc->arena, j.row);
	if (j.object == NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	value_need_object(rc->arena, j.object, "status");
	j.spec = value_need_object(rc->arena, j.object, "spec");
	j.status = value_get(j.object, "status");
	j.old_status = value_copy(rc->arena, j.status);
	j.about = owner_refs_about(rc->arena, j.row, KIND_JOB);
	by = value_get(j.spec, "managedBy");
	if (by != NULL && !value_is(by, MANAGED_BY))
		return NULL; /* Managed by another controller. */
	j.indexed = value_is(value_get(j.spec, "completionMode"), "Indexed");
	j.suspended = value_true(value_get(j.spec, "suspend"));
	j.parallelism = number_or(j.spec, "parallelism", 1);
	j.completions = number_or(j.spec, "completions", -1);
	j.per_index = j.indexed && value_get(j.spec, "backoffLimitPerIndex") != NULL;
	j.only_failed = value_is(value_get(j.spec, "podReplacementPolicy"), "Failed") ||
			value_get(j.spec, "podFailurePolicy") != NULL;
	TRY(job_observe(&j));
	if (has_ended(&j)) {
		reconcile_forget(rc);
		job_release_pods(&j);
		return NULL;
	}
	sync_job(&j);
	return NULL;
}

/*
 * Ignores updates of the status, which only this controller writes. Otherwise a rejected Pod would
 * be retried immediately.
 */
static void enqueue_of_job(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (old == NULL || row == NULL || old->generation != row->generation ||
	    old->deleting != row->deleting)
		enqueue_self(e, old, row);
	job_orphan_enqueue_of_job(e, old, row);
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	owner_refs_enqueue(e, KIND_JOB, old, row);
	job_orphan_enqueue_of_pod(e, row);
}

const struct controller job_controller = {
	.name = "job-controller",
	.account = "job-controller",
	.watches = { { KIND_JOB, enqueue_of_job },
		     { KIND_POD, enqueue_of_pod },
		     { KIND_NAMESPACE, NULL } },
	.reconcile = job_reconcile,
	.backoff_ms = 1000,
	.backoff_ms_max = 60 * 1000,
};
