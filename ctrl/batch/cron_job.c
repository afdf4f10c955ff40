/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: CronJobs create a Job at each time of their schedule (pkg/controller/cronjob).
 *
 * The name of a Job contains the minute for which it was scheduled, so a time never creates two
 * Jobs. After missed times only the latest one counts, unless it is older than
 * startingDeadlineSeconds.
 *
 * Schedules are evaluated in their time zone (ctrl/batch/cron_schedule.c).
 */
#include <stdlib.h>

#include "api/machinery/tripod/fencing.h"
#include "ctrl/batch/cron_schedule.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/namespaces.h"

#define SCHEDULED_AT "batch.kubernetes.io/cronjob-scheduled-timestamp"
#define SLACK_MS     100 /* nextScheduleDelta */
#define MANY_MISSED  100

struct cron_job_memory {
	uint64_t replacing; /* The active Jobs were deleted by concurrencyPolicy Replace. */
};

struct cron_job {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *object, *spec, *status;
	struct value old_status;
	const struct event_about *about;
	struct cron_schedule schedule;
	struct cron_zone zone;
	const struct cache_row **excess; /* Finished Jobs beyond the history limits. */
	size_t excess_count;
};

/* ---- existing Jobs ---- */

/* Returns "Complete", "Failed", or NULL if the Job is not finished. */
static const char *finished_as(const struct value *job)
{
	const struct value *status = value_get(job, "status");

	if (condition_is(status, "Complete", "True"))
		return "Complete";
	return condition_is(status, "Failed", "True") ? "Failed" : NULL;
}

static void record_finished(struct cron_job *c, const struct cache_row *row,
			    const struct value *job, const char *as, bool was_active)
{
	int64_t at = condition_seconds(value_path(job, "status.completionTime"));

	if (was_active)
		plan_event(c->rc->plan, c->about, EVENT_NORMAL, "SawCompletedJob",
			   arena_printf(c->rc->arena, "Saw completed job: %s, condition: %s",
					row->name, as));
	if (strcmp(as, "Complete") == 0 &&
	    at > condition_seconds(value_get(c->status, "lastSuccessfulTime")))
		value_set(c->rc->arena, c->status, "lastSuccessfulTime",
			  condition_time(c->rc->arena, at));
}

static bool is_active(const struct value *active, const char *uid)
{
	VALUE_FOR(item, active)
		if (value_is(value_get(item, "uid"), uid))
			return true;
	return false;
}

static bool is_excess(const struct cron_job *c, const struct cache_row *row)
{
	for (size_t i = 0; i < c->excess_count; i++)
		if (c->excess[i] == row)
			return true;
	return false;
}

/* Records all finished Jobs, except for events about those that this run deletes. */
static void record_finished_jobs(struct cron_job *c)
{
	const struct value *active = value_get(&c->old_status, "active");
	struct cache_cursor at;

	for (const struct cache_row *r =
		     cache_owned(reconcile_kind(c->rc, KIND_JOB), c->row->uid, &at);
	     r != NULL; r = cache_next(&at)) {
		const struct value *job = cache_read(c->rc->arena, r);
		const char *as = job == NULL ? NULL : finished_as(job);

		if (as != NULL)
			record_finished(c, r, job, as,
					is_active(active, r->uid) && !is_excess(c, r));
	}
}

/* Removes finished, deleted and repeated Jobs from status.active. */
static void update_active(struct cron_job *c)
{
	const struct cache_kind *jobs = reconcile_kind(c->rc, KIND_JOB);
	const struct value *old = value_get(&c->old_status, "active");
	struct value active = value_list(), seen = value_object();
	struct cron_job_memory *memory = reconcile_memory(c->rc, struct cron_job_memory);

	record_finished_jobs(c);
	VALUE_FOR(ref, old) {
		const char *uid = value_get_cstr(c->rc->arena, ref, "uid");
		const struct cache_row *row = cache_get_uid(jobs, uid);
		const struct value *job;

		if (value_get(&seen, uid) != NULL)
			continue;
		value_set(c->rc->arena, &seen, uid, value_null());
		job = row == NULL ? NULL : cache_read(c->rc->arena, row);
		if (job != NULL && finished_as(job) == NULL)
			value_append(c->rc->arena, &active, *ref);
		else if (job == NULL && memory->replacing == 0)
			plan_event(c->rc->plan, c->about, EVENT_NORMAL, "MissingJob",
				   arena_printf(c->rc->arena, "Active job went missing: %s",
						value_get_cstr(c->rc->arena, ref, "name")));
	}
	memory->replacing = 0;
	if (value_count(&active) > 0)
		value_set(c->rc->arena, c->status, "active", active);
	else
		value_remove(c->status, "active");
}

/* Reports active Jobs that somebody else created (kubectl create job --from). */
static void report_unexpected_jobs(struct cron_job *c)
{
	const struct value *active = value_get(c->status, "active");
	struct cache_cursor at;

	for (const struct cache_row *r =
		     cache_owned(reconcile_kind(c->rc, KIND_JOB), c->row->uid, &at);
	     r != NULL; r = cache_next(&at)) {
		const struct value *job = cache_read(c->rc->arena, r);

		if (job == NULL || finished_as(job) != NULL || is_active(active, r->uid))
			continue;
		plan_event(
			c->rc->plan, c->about, EVENT_WARNING, "UnexpectedJob",
			arena_printf(c->rc->arena,
				     "Saw a job that the controller did not create or forgot: %s",
				     r->name));
	}
}

struct ended {
	const struct cache_row *row;
	int64_t started;
};

static int older_first(const void *x, const void *y)
{
	const struct ended *a = x, *b = y;

	if (a->started != b->started)
		return a->started < b->started ? -1 : 1;
	return strcmp(a->row->name, b->row->name);
}

static struct plan_op *delete_job(struct cron_job *c, const struct cache_row *row,
				  const char *propagation)
{
	const struct plan_delete_options options = { .propagation = propagation, .grace_s = -1 };
	struct plan_op *op = plan_delete(c->rc->plan, row, &options);

	op->on_success =
		(struct plan_op_event){ c->about, EVENT_NORMAL, "SuccessfulDelete",
					arena_printf(c->rc->arena, "Deleted job %s", row->name) };
	op->on_failure = (struct plan_op_event){ c->about, EVENT_WARNING, "FailedDelete",
						 "Deleted job: %s" };
	return op;
}

static void find_excess(struct cron_job *c, const char *as, const char *limit_key)
{
	const struct cache_kind *jobs = reconcile_kind(c->rc, KIND_JOB);
	const struct value *limit = value_get(c->spec, limit_key);
	struct cache_cursor at;
	struct ended *list;
	size_t count = 0, cap = 0;

	if (limit == NULL)
		return;
	for (const struct cache_row *r = cache_owned(jobs, c->row->uid, &at); r != NULL;
	     r = cache_next(&at))
		cap++;
	list = arena_alloc(c->rc->arena, (cap + 1) * sizeof(*list));
	for (const struct cache_row *r = cache_owned(jobs, c->row->uid, &at); r != NULL;
	     r = cache_next(&at)) {
		const struct value *job = cache_read(c->rc->arena, r);
		const char *is = job == NULL ? NULL : finished_as(job);

		if (is != NULL && strcmp(is, as) == 0 && !r->deleting)
			list[count++] = (struct ended){ r, condition_seconds(value_path(
								   job, "status.startTime")) };
	}
	qsort(list, count, sizeof(*list), older_first);
	for (size_t i = 0; i + (size_t)value_integer(limit) < count; i++)
		c->excess[c->excess_count++] = list[i].row;
}

static void find_all_excess(struct cron_job *c)
{
	struct cache_cursor at;
	size_t cap = 0;

	for (const struct cache_row *r =
		     cache_owned(reconcile_kind(c->rc, KIND_JOB), c->row->uid, &at);
	     r != NULL; r = cache_next(&at))
		cap++;
	c->excess = arena_alloc(c->rc->arena, (cap + 1) * sizeof(struct cache_row *));
	find_excess(c, "Complete", "successfulJobsHistoryLimit");
	find_excess(c, "Failed", "failedJobsHistoryLimit");
}

/* ---- schedule ---- */

static bool read_zone(struct cron_job *c)
{
	const char *zone = value_get_cstr(c->rc->arena, c->spec, "timeZone");
	int64_t ignored;

	if (zone[0] == '\0' || strcmp(zone, "UTC") == 0 || strcmp(zone, "Etc/UTC") == 0)
		return true;
	c->zone = (struct cron_zone){ zone, c->rc->zone_offset };
	if (c->zone.offset != NULL && c->zone.offset(zone, reconcile_now_s(c->rc), &ignored))
		return true;
	plan_event(c->rc->plan, c->about, EVENT_WARNING, "UnknownTimeZone",
		   arena_printf(c->rc->arena, "invalid timeZone: \"%s\": unknown time zone %s",
				zone, zone));
	return false;
}

static bool read_schedule(struct cron_job *c)
{
	const char *text = value_get_cstr(c->rc->arena, c->spec, "schedule");
	const char *why = cron_parse(c->rc->arena, text, &c->schedule);

	if (why != NULL)
		plan_event(
			c->rc->plan, c->about, EVENT_WARNING, "UnparseableSchedule",
			arena_printf(c->rc->arena, "unparseable schedule: \"%s\" : %s", text, why));
	return why == NULL;
}

/* The last scheduled time, or the creation of the CronJob. */
static int64_t last_schedule_time(const struct cron_job *c)
{
	int64_t last = condition_seconds(value_get(c->status, "lastScheduleTime"));

	return last != 0 ? last : c->row->created_s;
}

/*
 * Returns false for a schedule without a next time, such as February 30. Kubernetes detects this by
 * the distance of the next two times; the event has its text.
 */
static bool schedule_next_run(struct cron_job *c)
{
	int64_t now_s = reconcile_now_s(c->rc), after = now_s, next;

	/*
	 * "@every" counts from the last scheduled time, so that other reconciles do not delay it.
	 */
	if (c->schedule.every_s > 0)
		after = max(
			last_schedule_time(c),
			cron_schedule_last(&c->schedule, &c->zone, last_schedule_time(c), now_s));
	next = cron_schedule_next(&c->schedule, &c->zone, after);
	if (next == 0) {
		plan_event(c->rc->plan, c->about, EVENT_WARNING, "InvalidSchedule",
			   arena_printf(c->rc->arena,
					"invalid schedule: %s : time difference between two "
					"schedules is less than 1 second",
					value_get_cstr(c->rc->arena, c->spec, "schedule")));
		return false;
	}
	plan_again(c->rc->plan, (uint64_t)max(next * 1000 - c->rc->now_ms, INT64_C(0)) + SLACK_MS);
	return true;
}

/* Estimates the number of missed times from the distance of the first two, like Kubernetes. */
static bool missed_many(const struct cron_job *c, int64_t from, int64_t now_s)
{
	int64_t first = cron_schedule_next(&c->schedule, &c->zone, from);
	int64_t second = first == 0 ? 0 : cron_schedule_next(&c->schedule, &c->zone, first);

	return second != 0 && (now_s - first) / (second - first) + 1 > MANY_MISSED;
}

/* Returns the latest time that is due and not older than the deadline, or 0. */
static int64_t find_due_time(struct cron_job *c)
{
	const struct value *deadline = value_get(c->spec, "startingDeadlineSeconds");
	int64_t now_s = reconcile_now_s(c->rc), from = last_schedule_time(c);
	int64_t at = cron_schedule_last(&c->schedule, &c->zone, from, now_s);

	if (deadline != NULL)
		from = max(from, now_s - value_integer(deadline));
	if (at <= from)
		return 0;
	if (missed_many(c, from, now_s))
		plan_event(c->rc->plan, c->about, EVENT_WARNING, "TooManyMissedTimes",
			   "too many missed start times. Set or decrease "
			   ".spec.startingDeadlineSeconds or check clock skew");
	return at;
}

/* ---- creation of a Job ---- */

/* With the offset of the schedule's time zone: "2026-01-01T03:00:00+01:00". */
static struct value local_time(const struct cron_job *c, int64_t at)
{
	struct arena *a = c->rc->arena;
	int64_t offset = 0, minutes;
	struct value utc;

	if (c->zone.offset == NULL || !c->zone.offset(c->zone.name, at, &offset) || offset == 0)
		return condition_time(a, at);
	utc = condition_time(a, at + offset);
	minutes = (offset < 0 ? -offset : offset) / 60;
	return value_str(arena_printf(a, "%.*s%c%02d:%02d", (int)value_bytes(&utc).len - 1,
				      value_cstr(a, &utc), offset < 0 ? '-' : '+',
				      (int)(minutes / 60), (int)(minutes % 60)));
}

static struct value make_job(struct cron_job *c, int64_t at)
{
	const struct value *job_template = value_get(c->spec, "jobTemplate");
	const struct value *from = value_get(job_template, "metadata");
	static const char *const copied[] = { "labels", "annotations" };
	struct arena *a = c->rc->arena;
	struct value job = value_object(), *meta = value_need_object(a, &job, "metadata"), *part;

	for (size_t i = 0; i < ARRAY_SIZE(copied); i++)
		if (value_get(from, copied[i]) != NULL)
			value_set(a, meta, copied[i], value_copy(a, value_get(from, copied[i])));
	value_set_str(a, meta, "name",
		      arena_printf(a, "%s-%lld", c->row->name, (long long)(at / 60)));
	value_set_str(a, meta, "namespace", c->row->ns);
	part = value_need_object(a, meta, "annotations");
	value_set(a, part, SCHEDULED_AT, local_time(c, at));
	owner_refs_add(a, meta, c->row, KIND_CRON_JOB);
	if (value_get(job_template, "spec") != NULL)
		value_set(a, &job, "spec", value_copy(a, value_get(job_template, "spec")));
	return job;
}

static void create_job(struct cron_job *c, int64_t at)
{
	struct value job = make_job(c, at);
	struct plan_op *op =
		plan_create(c->rc->plan, kind_resource(KIND_JOB), kind_message(KIND_JOB), &job);

	op->tag = "job";
	op->on_success = (struct plan_op_event){ c->about, EVENT_NORMAL, "SuccessfulCreate",
						 arena_printf(c->rc->arena, "Created job %s",
							      op->target.name) };
	op->on_failure = (struct plan_op_event){ c->about, EVENT_WARNING, "FailedCreate",
						 "Error creating job: %s" };
	c->rc->plan->rerun = true;
}

/* Returns true if the Job for this time exists, and records it in the status. */
static bool record_started_job(struct cron_job *c, int64_t at)
{
	struct arena *a = c->rc->arena;
	const char *name = arena_printf(a, "%s-%lld", c->row->name, (long long)(at / 60));
	const struct cache_row *row = cache_get(reconcile_kind(c->rc, KIND_JOB), c->row->ns, name);
	struct value ref = value_object(), *active;

	if (row == NULL || row->controller == NULL ||
	    strcmp(row->controller->uid, c->row->uid) != 0)
		return false;
	value_set(a, c->status, "lastScheduleTime", condition_time(a, at));
	if (finished_as(cache_read(a, row)) != NULL ||
	    is_active(value_get(c->status, "active"), row->uid))
		return true;
	value_set_str(a, &ref, "kind", "Job");
	value_set_str(a, &ref, "namespace", row->ns);
	value_set_str(a, &ref, "name", row->name);
	value_set_str(a, &ref, "uid", row->uid);
	value_set_str(a, &ref, "apiVersion", "batch/v1");
	value_set_str(a, &ref, "resourceVersion",
		      arena_printf(a, "%lld", (long long)row->revision));
	active = value_need_list(a, c->status, "active");
	value_append(a, active, ref);
	return true;
}

/*
 * For concurrencyPolicy Replace. Returns whether the next Job may start now. A Job with fencing
 * stays until its Pods are known to have stopped, and the next Job waits for that.
 */
static bool delete_active(struct cron_job *c)
{
	const struct value *active = value_get(c->status, "active");
	bool may_start = true;

	VALUE_FOR(item, active) {
		const char *uid = value_get_cstr(c->rc->arena, item, "uid");
		const struct cache_row *row = cache_get_uid(reconcile_kind(c->rc, KIND_JOB), uid);
		const struct value *job = row == NULL ? NULL : cache_read(c->rc->arena, row);
		const bool has_fencing = fencing_is_requested(value_path(job, "spec.template"));

		if (row != NULL && !row->deleting)
			delete_job(c, row, has_fencing ? "Foreground" : "Background");
		may_start &= !has_fencing;
	}
	reconcile_memory(c->rc, struct cron_job_memory)->replacing = value_count(active) > 0;
	return may_start;
}

static void start_job(struct cron_job *c, int64_t at)
{
	const struct value *policy = value_get(c->spec, "concurrencyPolicy");
	size_t active = value_count(value_get(c->status, "active"));

	if (record_started_job(c, at))
		return;
	if (active > 0 && value_is(policy, "Forbid")) {
		plan_event(c->rc->plan, c->about, EVENT_NORMAL, "JobAlreadyActive",
			   "Not starting job because prior execution is running and concurrency "
			   "policy is Forbid");
		return;
	}
	if (value_is(policy, "Replace") && !delete_active(c))
		return;
	create_job(c, at);
}

/* ---- reconcile ---- */

/*
 * `failure` is the one of the previous run. The next time is always scheduled first, so that a Job
 * that keeps failing does not block later times.
 */
static void start_due_job(struct cron_job *c, const struct plan_op *failure)
{
	int64_t at;

	if (c->row->deleting || namespace_ends(c->rc) || !read_zone(c) ||
	    value_true(value_get(c->spec, "suspend")) || !read_schedule(c) || !schedule_next_run(c))
		return;
	if (failure != NULL && !failure->alone) {
		plan_retry_failed(c->rc->plan, failure);
		return;
	}
	at = find_due_time(c);
	if (at != 0)
		start_job(c, at);
}

static struct err *cron_job_reconcile(struct reconcile *rc)
{
	struct cron_job c = { .rc = rc };

	c.row = cache_get(reconcile_kind(rc, KIND_CRON_JOB), rc->ns, rc->name);
	c.object = c.row == NULL ? NULL : cache_read(rc->arena, c.row);
	if (c.object == NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	value_need_object(rc->arena, c.object, "status");
	c.spec = value_need_object(rc->arena, c.object, "spec");
	c.status = value_get(c.object, "status");
	c.old_status = value_copy(rc->arena, c.status);
	c.about = owner_refs_about(rc->arena, c.row, KIND_CRON_JOB);
	find_all_excess(&c);
	update_active(&c);
	start_due_job(&c, plan_failure(rc->results));
	report_unexpected_jobs(&c);
	/* Without the status that follows, concurrencyPolicy would not see the active Jobs. */
	for (size_t i = 0; i < c.excess_count; i++)
		delete_job(&c, c.excess[i], "Background")->alone = true;
	if (!value_equal(rc->arena, &c.old_status, c.status))
		plan_update_status(rc->plan, kind_resource(KIND_CRON_JOB),
				   kind_message(KIND_CRON_JOB), c.object);
	return NULL;
}

static void enqueue_of_job(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	owner_refs_enqueue(e, KIND_CRON_JOB, old, row);
}

const struct controller cron_job_controller = {
	.name = "cronjob-controller",
	.account = "cronjob-controller",
	.watches = { { KIND_CRON_JOB, enqueue_self },
		     { KIND_JOB, enqueue_of_job },
		     { KIND_NAMESPACE, NULL } },
	.reconcile = cron_job_reconcile,
};
