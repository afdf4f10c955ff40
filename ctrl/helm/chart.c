/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: keeps the release of a HelmChart as the chart says. A key is a chart. [fields: unchecked]
 *
 *   finalizer -> input -> an outdated Job ends -> Job -> it ends: its rights are revoked
 *   deleted: the installing Job ends -> uninstalling Job -> all is removed -> no finalizer
 *
 * The finished Job is the record of what was installed. Whatever is wrong with the input is reported
 * in the status, and leaves the release alone.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/loss.h"
#include "ctrl/conditions.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/helm/helm.h"
#include "ctrl/status_adapter.h"

#define FINALIZER    "tripod.io/helm-release"
#define CLOCK_SKEW_S 2 /* Between masters. */
#define HISTORY_MAX  10

struct chart {
	struct reconcile *rc;
	struct arena *a;
	const struct cache_row *row; /* These two are NULL if the chart is gone. */
	const struct value *object;
	const struct cache_row *job; /* The one that the status is about, or NULL. */
	const char *adopted_hash;    /* The content that was installed before an import, or "". */
};

/* ---- the chart's status and finalizer ---- */

enum outcome { WORKING, RETRYING, FAILED, DIVERGED, READY };

static void add_condition(struct arena *a, struct value *status, const char *type, bool holds,
			  const char *reason, const char *message)
{
	struct value *v = value_append(a, value_need_list(a, status, "conditions"), value_object());

	value_set_str(a, v, "type", type);
	value_set_str(a, v, "status", holds ? "True" : "False");
	value_set_nonempty(a, v, "reason", reason);
	value_set_nonempty(a, v, "message", message);
}

static void report_outcome(struct chart *c, enum outcome outcome, const char *reason,
			   const char *message)
{
	struct arena *a = c->a;
	struct value status = value_object();
	const bool failed = outcome == FAILED;

	value_set_str(a, &status, "jobName", c->job != NULL ? c->job->name : "");
	value_set_str(a, &status, "adoptedHash", c->job != NULL ? "" : c->adopted_hash);
	value_set(a, &status, "observedGeneration", value_int(c->row->generation));
	add_condition(a, &status, "JobCreated", c->job != NULL, "", "");
	add_condition(a, &status, "Failed", failed, failed ? reason : "", failed ? message : "");
	add_condition(a, &status, "Ready", outcome == READY, reason, message);
	if (value_equal(a, &status, value_get(c->object, "status")))
		return;
	plan_patch(c->rc->plan, c->row, "status", CLIENT_MERGE_PATCH,
		   arena_printf(a, "{\"metadata\":{\"uid\":\"%s\"},\"status\":%s}", c->row->uid,
				arena_json_text(a, &status)));
	/* helm's errors may quote values, and more users can read events than charts. */
	if (outcome != WORKING)
		plan_event(c->rc->plan, owner_refs_about(a, c->row, KIND_HELM_CHART),
			   outcome == READY ? EVENT_NORMAL : EVENT_WARNING, reason,
			   outcome == READY ? message : "see the condition Ready");
}

/* Returns whether that is a change. */
static bool set_finalizer(struct chart *c, bool wanted)
{
	struct value list = value_list();

	if (metadata_has_finalizer(c->object, FINALIZER) == wanted)
		return false;
	VALUE_FOR(item, value_path(c->object, "metadata.finalizers")) {
		if (!value_is(item, FINALIZER))
			value_append(c->a, &list, *item);
	}
	if (wanted)
		value_append(c->a, &list, value_str(FINALIZER));
	plan_patch(c->rc->plan, c->row, "", CLIENT_MERGE_PATCH,
		   arena_printf(c->a,
				"{\"metadata\":{\"resourceVersion\":\"%lld\",\"finalizers\":%s}}",
				(long long)c->row->revision, arena_json_text(c->a, &list)));
	return true;
}

/* ---- helm's records of the release ---- */

/* Admission keeps the author of a lesser chart from the records of such a release, and so must we. */
static bool release_is_protected(struct chart *c)
{
	struct cache_cursor at;

	if (helm_role_of(c->object) == HELM_CLUSTER_ADMIN)
		return false;
	for (const struct cache_row *r = cache_first(reconcile_kind(c->rc, KIND_HELM_CHART), &at);
	     r != NULL; r = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *other;

		if (strcmp(r->name, c->rc->name) != 0)
			continue;
		other = helm_object_read(&a, r->object);
		if (other == NULL) /* Its role and target are unknown. */
			return true;
		if (helm_role_of(other) == HELM_CLUSTER_ADMIN && !helm_chart_is_foreign(other) &&
		    strcmp(helm_chart_target(&a, other), c->rc->ns) == 0)
			return true;
	}
	return false;
}

static enum controller_kind record_kind(const struct chart *c)
{
	return strcmp(helm_chart_records(c->object), "secrets") == 0 ? KIND_SECRET
								     : KIND_CONFIG_MAP;
}

struct history {
	const struct cache_row *first, *last;
	size_t count;
};

static struct history read_history(struct chart *c)
{
	const struct cache_kind *records = reconcile_kind(c->rc, record_kind(c));
	struct history h = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *r =
		     cache_in_ns(records, helm_chart_target(c->a, c->object), &at);
	     r != NULL; r = cache_next(&at)) {
		if (!bytes_eq_str(cache_label(r, "owner"), "helm") ||
		    !bytes_eq_str(cache_label(r, "name"), c->rc->name))
			continue;
		if (h.first == NULL || strverscmp(r->name, h.first->name) < 0)
			h.first = r;
		if (h.last == NULL || strverscmp(r->name, h.last->name) > 0)
			h.last = r;
		h.count++;
	}
	return h.count > 0 && release_is_protected(c) ? (struct history){ 0 } : h;
}

static const struct cache_row *find_last_record(struct chart *c)
{
	return read_history(c).last;
}

/* helm limits the history when it upgrades, but not when it repeats an installation. */
static void limit_history(struct chart *c)
{
	const struct history h = read_history(c);

	if (h.count > HISTORY_MAX && !h.first->deleting &&
	    bytes_eq_str(cache_label(h.first, "status"), "failed"))
		plan_delete(c->rc->plan, h.first, NULL);
}

/* The record may be the only list of the release's objects, so deleting it is the last resort. */
static void fail_record(struct chart *c, const struct cache_row *row)
{
	struct value *record = cache_read(c->a, row);

	if (helm_record_mark_failed(c->a, record))
		plan_update(c->rc->plan, kind_resource(record_kind(c)),
			    kind_message(record_kind(c)), record);
	else
		plan_delete(
			c->rc->plan, row,
			&(struct plan_delete_options){ .grace_s = -1, .revision = row->revision });
}

/*
 * A killed helm leaves a pending revision, which blocks every later one. One that is younger than the
 * timeout may be that of a user's helm. idle_s: a time at which the Job's did not run.
 */
static void fail_abandoned_revision(struct chart *c, int64_t idle_s)
{
	const struct cache_row *record = find_last_record(c);
	int64_t left_s;

	/* A pending revision can be uninstalled as it is. */
	if (c->row->deleting || record == NULL || record->created_s >= idle_s ||
	    !bytes_has_prefix(cache_label(record, "status"), BYTES_STR("pending-")))
		return;
	left_s = record->created_s + helm_chart_timeout_s(c->object) - reconcile_now_s(c->rc);
	if (left_s > 0)
		plan_again(c->rc->plan, (uint64_t)left_s * 1000);
	else
		fail_record(c, record);
}

/* A user's helm may have changed the release. installed_s: when the Job ended; 0 = unknown. */
static void report_release(struct chart *c, int64_t installed_s, const char *reason,
			   const char *message)
{
	const struct cache_row *record = find_last_record(c);
	const char *change = NULL;

	if (record == NULL)
		change = "has been uninstalled";
	else if (!bytes_eq_str(cache_label(record, "status"), "deployed"))
		change = arena_printf(c->a, "has the status %s",
				      arena_text(c->a, cache_label(record, "status")));
	else if (installed_s != 0 && record->created_s > installed_s + CLOCK_SKEW_S)
		change = "has been upgraded or rolled back by somebody else";
	if (change == NULL)
		report_outcome(c, READY, reason, message);
	else
		report_outcome(
			c, DIVERGED, "ReleaseChanged",
			arena_printf(c->a, "the release %s; to run helm again, %s", change,
				     c->job != NULL ? "delete the Job" : "change the chart"));
}

/* ---- Jobs ---- */

static const struct cache_row *find_job(struct chart *c, bool uninstalls)
{
	const struct cache_row *job = cache_get(reconcile_kind(c->rc, KIND_JOB), HELM_JOB_NAMESPACE,
						helm_job_name(c->rc, uninstalls));

	return job != NULL && bytes_eq_str(cache_label(job, HELM_NAMESPACE_LABEL), c->rc->ns)
		       ? job
		       : NULL;
}

static bool job_is(struct chart *c, const char *condition)
{
	return c->job != NULL &&
	       condition_is(value_get(cache_read(c->a, c->job), "status"), condition, "True");
}

/* The Job stays until its pod has ended. Returns whether there is one to wait for. */
static bool remove_job(struct chart *c, const struct cache_row *job)
{
	if (job != NULL && !job->deleting)
		plan_delete(c->rc->plan, job,
			    &(struct plan_delete_options){ .propagation = "Foreground",
							   .grace_s = -1 });
	return job != NULL;
}

static const struct value *read_pod_status(struct chart *c)
{
	const struct cache_row *last = NULL;
	struct cache_cursor at;

	for (const struct cache_row *r =
		     cache_owned(reconcile_kind(c->rc, KIND_POD), c->job->uid, &at);
	     r != NULL; r = cache_next(&at)) {
		if (strcmp(r->ns, HELM_JOB_NAMESPACE) == 0 &&
		    (last == NULL || r->created_s > last->created_s))
			last = r;
	}
	return last != NULL ? value_get(cache_read(c->a, last), "status") : NULL;
}

/* Why an attempt of the Job has failed; "" if none has. The status remembers it when the pod is gone. */
static const char *find_last_error(struct chart *c, const struct value *container)
{
	const struct value *ends[] = { value_path(container, "state.terminated"),
				       value_path(container, "lastState.terminated") };
	const struct value *ready = condition_find(value_get(c->object, "status"), "Ready"),
			   *reason = value_get(ready, "reason");
	const char *cause = "";

	for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
		if (value_integer(value_get(ends[i], "exitCode")) == 0 ||
		    value_is(value_get(ends[i], "reason"), "ContainerStatusUnknown"))
			continue;
		if (!value_empty(value_get(ends[i], "message")))
			return value_get_cstr(c->a, ends[i], "message");
		cause = value_get_cstr(c->a, ends[i], "reason");
	}
	if (value_is(reason, "HelmFailed") || value_is(reason, "JobFailed"))
		return value_get_cstr(c->a, ready, "message");
	return cause;
}

static void follow_job(struct chart *c)
{
	const struct value *pod = read_pod_status(c),
			   *container = value_at(value_get(pod, "containerStatuses"), 0);
	const struct value *end = value_path(container, "state.terminated")
					  ?: value_path(container, "lastState.terminated");
	const struct value *wait =
		value_path(container, "state.waiting") ?: condition_find(pod, "PodScheduled");
	const char *error = find_last_error(c, container);

	if (job_is(c, "Complete")) {
		/* Reported once, since this run deletes the Secret. */
		if (status_tells_of_reinstall(end) && helm_job_secret(c->rc) != NULL)
			plan_event(c->rc->plan, owner_refs_about(c->a, c->row, KIND_HELM_CHART),
				   EVENT_WARNING, "Reinstalled", HELM_REINSTALLED);
		report_release(c,
			       condition_seconds(value_path(cache_read(c->a, c->job),
							    "status.completionTime")),
			       "Installed", "helm has installed the chart");
		return;
	}
	limit_history(c);
	fail_abandoned_revision(c, end != NULL ? condition_seconds(value_get(end, "finishedAt"))
					       : c->job->created_s);
	if (job_is(c, "Failed"))
		report_outcome(c, FAILED, "JobFailed", error);
	else if (error[0] != '\0')
		report_outcome(c, RETRYING, "HelmFailed", error);
	else
		report_outcome(c, WORKING, "JobRunning", value_get_cstr(c->a, wait, "message"));
}

static struct err *start_job(struct chart *c, const struct helm_input *input)
{
	const struct plan_op *failure = plan_failure(c->rc->results);

	if (failure != NULL) {
		helm_job_revoke(c->rc);
		report_outcome(c, RETRYING, "JobNotCreated", failure->message);
		plan_retry(c->rc->plan, arena_strdup(c->a, failure->message));
		return NULL;
	}
	TRY(helm_job_create(c->rc, c->object, input));
	c->rc->plan->rerun = true;
	return NULL;
}

/* ---- decisions ---- */

static struct err *read_config(struct chart *c, const struct value **ret)
{
	const struct cache_row *definition = helm_definition_find(
		reconcile_kind(c->rc, KIND_CUSTOM_RESOURCE_DEFINITION), HELM_CONFIGS);
	const struct cache_kind *configs = c->rc->kinds[KIND_HELM_CHART_CONFIG];
	const enum helm_role role = helm_role_of(c->object);
	const struct cache_row *row;

	if (definition == NULL || definition->deleting || configs == NULL)
		return err_new(ERR_NOT_FOUND,
			       "HelmChartConfig is not defined; turn on the setting helmCharts");
	row = cache_get(configs, c->rc->ns, c->rc->name);
	*ret = row != NULL ? helm_object_read(c->a, row->object) : NULL;
	if (row != NULL && *ret == NULL)
		return err_new(ERR_CORRUPT, "the HelmChartConfig cannot be decoded");
	if (row != NULL && helm_role_of(*ret) < role)
		return err_new(ERR_FORBIDDEN,
			       "the HelmChartConfig is not approved for the chart's role; review "
			       "it, and annotate it with " HELM_ROLE "=%s",
			       helm_role_name(role));
	return NULL;
}

/* An import upgrades nothing: a release counts as current until its content changes. */
static bool adopt_release(struct chart *c, const struct helm_input *input)
{
	if (strcmp(c->adopted_hash, HELM_IMPORTED) == 0) {
		const struct cache_row *record = find_last_record(c);

		if (record != NULL && bytes_eq_str(cache_label(record, "status"), "deployed"))
			c->adopted_hash = input->content_hash;
	}
	return !c->row->deleting && strcmp(c->adopted_hash, input->content_hash) == 0;
}

static bool is_current(struct chart *c, const struct helm_input *input)
{
	if (c->job->deleting)
		return false;
	if (job_is(c, "Complete"))
		return bytes_eq_str(cache_label(c->job, HELM_CONTENT_LABEL), input->content_hash);
	/* start_job() also revokes after a request that has timed out, and yet created the Job. */
	if (!job_is(c, "Failed") && helm_job_secret(c->rc) == NULL)
		return false;
	return bytes_eq_str(cache_label(c->job, HELM_INPUT_LABEL), input->input_hash);
}

static struct err *run_helm(struct chart *c)
{
	const char *problem = helm_chart_problem(c->a, c->object);
	const struct value *config = NULL;
	struct helm_input input;

	if (problem != NULL)
		return err_new(ERR_BAD_REQUEST, "%s", problem);
	if (!c->row->deleting)
		TRY(read_config(c, &config));
	TRY(helm_input_gather(c->rc, c->object, config, &input));
	if (c->job != NULL && is_current(c, &input))
		follow_job(c);
	else if (remove_job(c, c->job))
		report_outcome(c, WORKING, "JobOutdated", "waiting for the previous Job to end");
	else if (adopt_release(c, &input))
		report_release(c, 0, "Imported", "the release was installed before the import");
	else if (input.missing_file != NULL)
		return err_new(ERR_NOT_FOUND,
			       "copy the file %.253s into the manifests directory of the masters",
			       input.missing_file);
	else
		return start_job(c, &input);
	return NULL;
}

static void manage_chart(struct chart *c)
{
	const bool ended = job_is(c, "Complete") || job_is(c, "Failed");
	scoped_err struct err *e = NULL;

	if (ended)
		helm_job_revoke(c->rc);
	e = run_helm(c);
	if (e == NULL)
		return;
	/* A Job that still tries would install what is no longer asked for. */
	if (!ended && !remove_job(c, c->job))
		helm_job_revoke(c->rc);
	report_outcome(c, FAILED, "InvalidInput", e->message);
}

/* Leaves the release as it is. */
static void let_go(struct chart *c)
{
	if (remove_job(c, find_job(c, false)) || remove_job(c, find_job(c, true)))
		return;
	helm_job_revoke(c->rc);
	set_finalizer(c, false);
}

/* In a namespace that is being deleted, helm loses its records and cannot run hooks. */
static bool has_release(struct chart *c)
{
	const struct cache_row *target = cache_get(reconcile_kind(c->rc, KIND_NAMESPACE), "",
						   helm_chart_target(c->a, c->object));

	return target != NULL && !target->deleting && find_last_record(c) != NULL;
}

/* As after a move of the chart to another namespace. A lesser chart cannot keep the release. */
static bool release_is_shared(struct chart *c)
{
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(reconcile_kind(c->rc, KIND_HELM_CHART), &at);
	     r != NULL; r = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *other;

		if (r->deleting || strcmp(r->name, c->rc->name) != 0)
			continue;
		other = helm_object_read(&a, r->object);
		if (other == NULL ||
		    (helm_role_of(other) == HELM_CLUSTER_ADMIN &&
		     strcmp(helm_chart_target(&a, other), helm_chart_target(&a, c->object)) == 0))
			return true;
	}
	return false;
}

static void uninstall_chart(struct chart *c)
{
	const struct loss loss = { LOSS_OF_DATA, LOSS_REQUESTED,
				   .is_in_use = release_is_shared(c) };

	if (remove_job(c, find_job(c, false)))
		return;
	c->job = find_job(c, true);
	if (!metadata_has_finalizer(c->object, FINALIZER) || !has_release(c)) {
		let_go(c);
	} else if (job_is(c, "Complete")) {
		helm_job_revoke(c->rc);
		set_finalizer(c, false);
	} else if (c->job == NULL && loss_judge(&loss) != LOSS_ALLOWED) {
		plan_event(c->rc->plan, owner_refs_about(c->a, c->row, KIND_HELM_CHART),
			   EVENT_WARNING, "ReleaseKept",
			   "the release stays, since another HelmChart names it");
		let_go(c);
	} else {
		manage_chart(c);
	}
}

static struct err *helm_chart_reconcile(struct reconcile *rc)
{
	const struct cache_row *definition = helm_definition_find(
		reconcile_kind(rc, KIND_CUSTOM_RESOURCE_DEFINITION), HELM_CHARTS);
	struct chart c = { rc, rc->arena,
			   cache_get(reconcile_kind(rc, KIND_HELM_CHART), rc->ns, rc->name) };

	if (rc->kinds[KIND_SECRET] == NULL) /* There is no chart; see needs_kind(). */
		return NULL;
	c.object = c.row != NULL ? helm_object_read(c.a, c.row->object) : NULL;
	if (c.row != NULL && c.object == NULL)
		return err_new(ERR_CORRUPT, "the HelmChart cannot be decoded");
	c.adopted_hash = value_cstr(c.a, value_path(c.object, "status.adoptedHash"));
	if (c.object == NULL || definition == NULL || definition->deleting ||
	    helm_chart_is_foreign(c.object)) {
		let_go(&c);
	} else if (helm_role_of(c.object) == HELM_NO_ROLE) {
		let_go(&c);
		report_outcome(&c, FAILED, "NotApproved",
			       "the chart's author is unknown; review it, and annotate it "
			       "with " HELM_ROLE);
	} else if (c.row->deleting) {
		uninstall_chart(&c);
	} else if (!set_finalizer(&c, true) && !remove_job(&c, find_job(&c, true))) {
		c.job = find_job(&c, false);
		manage_chart(&c);
	}
	return NULL;
}

/* ---- watches ---- */

static void enqueue_by_labels(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	const struct cache_row *r = row ?: old;
	scoped_arena a = { 0 };
	struct bytes ns;

	if (strcmp(r->ns, HELM_JOB_NAMESPACE) == 0 && cache_has_label(r, HELM_NAMESPACE_LABEL, &ns))
		enqueue_key(e, arena_text(&a, ns), arena_text(&a, cache_label(r, HELM_JOB_LABEL)));
}

/* Searching the stored text is cheaper than parsing it, and a needless run changes nothing. */
static void enqueue_mentioning(struct enqueue *e, const struct cache_kind *kind,
			       const struct cache_row *input)
{
	struct cache_cursor at;

	if (kind == NULL)
		return;
	for (const struct cache_row *r = cache_in_ns(kind, input->ns, &at); r != NULL;
	     r = cache_next(&at)) {
		if (memmem(r->object.data, r->object.len, input->name, strlen(input->name)) != NULL)
			enqueue_self(e, NULL, r);
	}
}

static void enqueue_charts(struct enqueue *e, bool only_deleting)
{
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(e->kinds[KIND_HELM_CHART], &at); r != NULL;
	     r = cache_next(&at)) {
		if (r->deleting || !only_deleting)
			enqueue_self(e, NULL, r);
	}
}

static void enqueue_for_record(struct enqueue *e, const struct cache_row *record)
{
	struct cache_cursor at;

	if (e->all || !bytes_eq_str(cache_label(record, "owner"), "helm"))
		return;
	for (const struct cache_row *r = cache_first(e->kinds[KIND_HELM_CHART], &at); r != NULL;
	     r = cache_next(&at)) {
		if (bytes_eq_str(cache_label(record, "name"), r->name))
			enqueue_self(e, NULL, r);
	}
}

static bool is_static_archive(const struct cache_row *row)
{
	return strcmp(row->ns, HELM_JOB_NAMESPACE) == 0 &&
	       bytes_has_prefix(BYTES_STR(row->name), BYTES_STR(HELM_STATIC_PREFIX));
}

static void enqueue_for_input(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	enqueue_for_record(e, row ?: old);
	/* Later changes of a Job's Secret are our own, and would defeat the back-off. */
	if (e->all) {
		enqueue_by_labels(e, old, row);
	} else if (is_static_archive(row ?: old)) {
		enqueue_charts(e, false);
	} else if (!cache_has_label(row ?: old, HELM_NAMESPACE_LABEL, NULL)) {
		enqueue_mentioning(e, e->kinds[KIND_HELM_CHART], row ?: old);
		enqueue_mentioning(e, e->kinds[KIND_HELM_CHART_CONFIG], row ?: old);
	}
}

static void enqueue_for_deletion(struct enqueue *e, const struct cache_row *old,
				 const struct cache_row *row)
{
	if (row == NULL || row->deleting)
		enqueue_charts(e, true);
}

static void enqueue_for_masters(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	if (row != NULL && strcmp(row->name, "kubernetes") == 0 && strcmp(row->ns, "default") == 0)
		enqueue_charts(e, false);
}

static bool has_objects_of_jobs(const struct cache_kind *kind)
{
	struct cache_cursor at;

	if (kind == NULL)
		return false;
	for (const struct cache_row *r = cache_in_ns(kind, HELM_JOB_NAMESPACE, &at); r != NULL;
	     r = cache_next(&at)) {
		if (cache_has_label(r, HELM_NAMESPACE_LABEL, NULL))
			return true;
	}
	return false;
}

/* A Job and its rights outlast a chart whose finalizer a user has removed. */
static bool is_in_use(struct cache_kind *const *kinds)
{
	return (kinds[KIND_HELM_CHART] != NULL && kinds[KIND_HELM_CHART]->count > 0) ||
	       has_objects_of_jobs(kinds[KIND_JOB]) ||
	       has_objects_of_jobs(kinds[KIND_SERVICE_ACCOUNT]) ||
	       has_objects_of_jobs(kinds[KIND_SECRET]);
}

static bool needs_kind(struct cache_kind *const *kinds, enum controller_kind kind)
{
	const struct cache_kind *definitions = kinds[KIND_CUSTOM_RESOURCE_DEFINITION];

	if (helm_definition_find(definitions, HELM_CHARTS) == NULL)
		return false;
	if (kind == KIND_SECRET || kind == KIND_CONFIG_MAP)
		return is_in_use(kinds);
	return kind != KIND_HELM_CHART_CONFIG ||
	       helm_definition_find(definitions, HELM_CONFIGS) != NULL;
}

const struct controller helm_chart_controller = {
	.name = "helm-controller",
	.account = HELM_ACCOUNT,
	.watches = { { KIND_HELM_CHART, enqueue_self, .affects_needs = true },
		     { KIND_HELM_CHART_CONFIG, enqueue_self },
		     { KIND_SECRET, enqueue_for_input, .affects_needs = true },
		     { KIND_CONFIG_MAP, enqueue_for_input },
		     { KIND_JOB, enqueue_by_labels, .affects_needs = true },
		     { KIND_SERVICE_ACCOUNT, NULL, .affects_needs = true },
		     { KIND_POD, enqueue_by_labels },
		     { KIND_NAMESPACE, enqueue_for_deletion },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, enqueue_for_deletion },
		     { KIND_ENDPOINTS, enqueue_for_masters } },
	.needs = needs_kind,
	.backoff_ms = 500,
	.backoff_ms_max = 60000,
	.reconcile = helm_chart_reconcile,
};
