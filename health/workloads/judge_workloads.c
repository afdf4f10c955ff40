/* SPDX-License-Identifier: Apache-2.0 */
/* step: findings about controllers, Jobs, autoscalers and disruption budgets. [fields: unchecked] */
#include "api/machinery/cause/causes.h"
#include "api/machinery/cause/refusal_adapter.h"
#include "base/cause/cause.h"
#include "health/judge.h"
#include "health/workloads/conditions_adapter.h"

static void report_object(struct judge *j, const char *resource, const struct value *object,
			  struct finding f)
{
	f.level = FINDING_WARNING;
	f.advice = judge_describe(j, f.advice, resource, object);
	judge_add(j, judge_about(j, resource, object, f));
}

/* ---- controllers ---- */

static const struct {
	const char *resource, *wanted, *present;
} controllers[] = {
	{ "deployments", "spec.replicas", "status.updatedReplicas" },
	{ "statefulsets", "spec.replicas", "status.replicas" },
	{ "daemonsets", "status.desiredNumberScheduled", "status.currentNumberScheduled" },
	{ "jobs", "spec.parallelism", "status.active" },
};

/* `failure` is an Event, or a condition, which has no field for a cause. */
static void report_refusal(struct judge *j, const char *resource, const struct value *object,
			   const struct value *failure)
{
	const char *message = judge_text(j, failure, "message");
	const struct cause *cause = cause_of_event(failure) ?: refusal_find_cause(message);
	struct finding f = { CHECK_PodsRefused, .text = "the API refuses its pods",
			     .advice = "change the pod template, or what refuses it",
			     .detail = message, .cause = metadata_namespace(j->a, object) };

	f.is_effect = cause == CAUSE(WebhookFailed) && judge_has_error(j, "webhook");
	report_object(j, resource, object, judge_because(j, f, judge_explain_cause(cause)));
}

/* For one that has too few pods. */
static void judge_controller(struct judge *j, const char *resource, const struct value *object)
{
	const struct value *status = value_get(object, "status"),
			   *failure = condition_find(status, "ReplicaFailure");

	if (failure == NULL)
		failure = judge_event(j, object);
	if (value_true(value_path(object, "spec.paused")))
		JUDGE_ABOUT(j, resource, object, RolloutPaused, WARNING, "the rollout is paused",
			    "run 'kubectl rollout resume'");
	if (value_is(value_get(failure, "reason"), "FailedCreate") &&
	    value_get(status, "completionTime") == NULL)
		report_refusal(j, resource, object, failure);
}

/* Operators use these strategies to replace the pods themselves. */
static void judge_held_update(struct judge *j, const char *resource, const struct value *set)
{
	const struct value *strategy = value_path(set, "spec.updateStrategy");
	const long long pods = judge_number(set, "status.replicas") +
			       judge_number(set, "status.currentNumberScheduled");
	const long long updated = judge_number(set, "status.updatedReplicas") +
				  judge_number(set, "status.updatedNumberScheduled");

	if (updated >= pods || metadata_controller(set) != NULL)
		return;
	if (value_is(value_get(strategy, "type"), "OnDelete"))
		JUDGE_ABOUT(j, resource, set, RolloutPaused, WARNING,
			    "pods keep an old template, since the updateStrategy is OnDelete",
			    "delete them one by one, or use RollingUpdate");
	else if (judge_number(strategy, "rollingUpdate.partition") > 0)
		JUDGE_ABOUT(j, resource, set, RolloutPaused, WARNING,
			    "pods keep an old template, since the updateStrategy has a partition",
			    "set it to 0");
}

/* Charts and operators bring DaemonSets for platforms and devices that a cluster need not have. */
static void judge_daemon_set(struct judge *j, const struct value *set)
{
	const struct value *spec = value_path(set, "spec.template.spec"),
			   *selector = value_get(spec, "nodeSelector"),
			   *system = value_get(selector, "kubernetes.io/os");

	judge_held_update(j, "daemonsets", set);
	if (judge_number(set, "status.desiredNumberScheduled") > 0 || !judge_is_settled(j, set) ||
	    judge_number(set, "status.observedGeneration") == 0 ||
	    metadata_controller(set) != NULL || value_empty(judge_list(j, "nodes")) ||
	    value_is(system, "windows") || value_get(selector, "kubernetes.io/arch") != NULL ||
	    value_get(spec, "affinity") != NULL)
		return;
	report_object(
		j, "daemonsets", set,
		(struct finding){ CHECK_DaemonSetWithoutNodes,
				  .text = "the DaemonSet has no pods, since its nodeSelector or "
					  "the taints exclude every node",
				  .advice = "label a node, or add a toleration" });
}

static void judge_stateful_set(struct judge *j, const struct value *set)
{
	const char *ns = metadata_namespace(j->a, set),
		   *name = judge_text(j, set, "spec.serviceName");
	const char *text = arena_printf(j->a,
					"the pods of the StatefulSet have no DNS names, since its "
					"Service %s does not exist",
					name);

	if (judge_number(set, "spec.replicas") > 1 && name[0] != '\0' && judge_is_settled(j, set) &&
	    judge_is_missing(j, "services", ns, name))
		report_object(j, "statefulsets", set,
			      (struct finding){ CHECK_StatefulSetWithoutNames, .text = text,
						.advice = "create it with 'clusterIP: None'" });
	judge_held_update(j, "statefulsets", set);
}

/* ---- Jobs ---- */

static void index_completions(struct judge *j)
{
	VALUE_FOR(job, judge_list(j, "jobs")) {
		const struct bytes owner = value_get_bytes(metadata_controller(job), "uid");
		const struct value *time = value_path(job, "status.completionTime");

		if (time != NULL &&
		    bytes_cmp(value_bytes(time),
			      value_bytes(value_get_key(&j->completions, owner))) > 0)
			value_set_key(j->a, &j->completions, owner, *time);
	}
}

/* A CronJob keeps a failed Job after later ones have succeeded. Other owners report for theirs. */
static bool is_superseded(const struct judge *j, const struct value *job)
{
	const struct value *owner = metadata_controller(job);
	const struct value *completed =
		value_get_key(&j->completions, value_get_bytes(owner, "uid"));

	if (!value_is(value_get(owner, "kind"), "CronJob"))
		return owner != NULL;
	return bytes_cmp(value_bytes(completed),
			 value_bytes(value_path(job, "metadata.creationTimestamp"))) > 0;
}

static void judge_job(struct judge *j, const struct value *job)
{
	const struct value *failed = condition_find(value_get(job, "status"), "Failed");
	const struct value *pod = value_at(
		value_get(&j->owned, arena_printf(j->a, "%s/%s", metadata_namespace(j->a, job),
						  metadata_uid(j->a, job))),
		0);
	struct finding f = { CHECK_JobFailed, .text = "the Job has failed",
			     .advice = "read the logs of its pods, then delete it",
			     .detail = judge_text(j, failed, "message"),
			     .cause = judge_text(j, metadata_controller(job), "uid") };
	struct explanation why = { NULL, NULL };

	if (!value_is(value_get(failed, "status"), "True") || !judge_is_settled(j, job) ||
	    is_superseded(j, job))
		return;
	if (pod == NULL)
		f.advice = "its pods are deleted, and their logs with them; run it again with "
			   "restartPolicy Never, which keeps failed pods";
	VALUE_FOR(c, value_path(pod, "status.containerStatuses")) {
		const char *words;

		if (why.text != NULL || judge_number(c, "state.terminated.exitCode") == 0)
			continue;
		why = judge_explain_exit(j, pod, c, &words);
		if (words[0] != '\0')
			f.detail = arena_printf(j->a, "%s\n%s", f.detail, words);
		else
			f.log = judge_last_words(j, pod);
	}
	if (value_is(value_get(failed, "reason"), "DeadlineExceeded"))
		why = (struct explanation){ "it took longer than its activeDeadlineSeconds",
					    "raise that, or find what it waits for" };
	report_object(j, "jobs", job, judge_because(j, f, why));
}

/* The running Job that has made the CronJob skip a run; NULL: there is none. */
static const struct value *find_blocking_job(const struct judge *j, const struct value *cron)
{
	const struct value *job =
		judge_find(j, "jobs", metadata_namespace(j->a, cron),
			   judge_text(j, value_at(value_path(cron, "status.active"), 0), "name"));

	if (job == NULL || !judge_is_settled(j, job))
		return NULL;
	VALUE_FOR(event, judge_list(j, "blockedjobs"))
		if (value_same_text(value_get(event, "involvedObject"), value_get(cron, "metadata"),
				    "uid") &&
		    strcmp(judge_text(j, event, "lastTimestamp"),
			   judge_text(j, job, "metadata.creationTimestamp")) > 0)
			return job;
	return NULL;
}

static void judge_cron_job(struct judge *j, const struct value *cron)
{
	const struct value *event = judge_event(j, cron), *job = find_blocking_job(j, cron);
	struct finding f = { CHECK_CronJobBlocked };

	if (value_true(value_path(cron, "spec.suspend")))
		return;
	if (job != NULL) {
		f.text = arena_printf(
			j->a,
			"the CronJob skips its runs, since its Job %s has not ended and "
			"concurrencyPolicy is Forbid",
			metadata_name(j->a, job));
		f.advice = "delete that Job, and give Jobs activeDeadlineSeconds";
	} else if (event != NULL && !value_is(value_get(event, "reason"), "TooManyMissedTimes") &&
		   judge_age_ms(j, event, "lastTimestamp") + 1000 <
			   judge_age_ms(j, cron,
					value_path(cron, "status.lastScheduleTime") != NULL
						? "status.lastScheduleTime"
						: "metadata.creationTimestamp")) {
		f.text = "the CronJob could not start its last run";
		f.advice = "remove the cause";
		f.detail = judge_text(j, event, "message");
		f = judge_because(j, f, judge_explain_cause(cause_of_event(event)));
	} else {
		return;
	}
	report_object(j, "cronjobs", cron, f);
}

static void judge_chart(struct judge *j, const struct value *chart)
{
	const struct value *failed = condition_find(value_get(chart, "status"), "Failed");

	if (value_is(value_get(failed, "status"), "True") && judge_is_settled(j, chart))
		report_object(j, "helmcharts", chart,
			      (struct finding){ CHECK_ChartFailed,
						.text = "the HelmChart has failed",
						.advice = "correct the chart or its values",
						.detail = judge_text(j, failed, "message") });
}

/* ---- autoscalers and budgets ---- */

static void judge_autoscaler(struct judge *j, const struct value *hpa)
{
	const struct value *status = value_get(hpa, "status"),
			   *active = condition_find(status, "ScalingActive"),
			   *limited = condition_find(status, "ScalingLimited");
	struct finding f = { CHECK_AutoscalerStuck };

	if (!judge_is_settled(j, hpa))
		return;
	if (condition_is(status, "AbleToScale", "False")) {
		f.text = "the autoscaler cannot scale its target";
		f.advice = "correct scaleTargetRef";
		f.detail = judge_text(j, condition_find(status, "AbleToScale"), "message");
	} else if (value_is(value_get(active, "status"), "False") &&
		   !value_is(value_get(active, "reason"), "ScalingDisabled")) {
		f.text = "the autoscaler gets no metrics";
		f.advice = "give the pods requests, or repair the source of the metric";
		f.detail = judge_text(j, active, "message");
		f = judge_because(j, f,
				  judge_explain_cause(conditions_read_autoscaler(j->a, active)));
	} else if (value_is(value_get(limited, "reason"), "TooManyReplicas") &&
		   judge_is_old(j, limited, "lastTransitionTime") &&
		   judge_number(hpa, "spec.minReplicas") < judge_number(hpa, "spec.maxReplicas")) {
		f.text = "the autoscaler wants more pods than maxReplicas allows";
		f.advice = "raise that, or the requests of the pods";
	} else {
		return;
	}
	report_object(j, "horizontalpodautoscalers", hpa, f);
}

/* The API refuses to evict a pod that two budgets select. */
static const struct value *find_rival(const struct judge *j, const struct value *budget)
{
	const char *ns = metadata_namespace(j->a, budget);
	const struct value *selector = value_path(budget, "spec.selector");
	const struct selector *parsed;
	scoped_arena a = { 0 };

	if (selector == NULL || value_count(judge_list_in(j, "poddisruptionbudgets", ns)) < 2)
		return NULL;
	parsed = judge_read_selector(&a, selector);
	VALUE_FOR(pod, judge_list_in(j, "pods", ns)) {
		if (!judge_may_compare(j, selector))
			return NULL;
		if (!selector_match_labels(parsed, metadata_labels(pod)))
			continue;
		VALUE_FOR(other, judge_list_in(j, "poddisruptionbudgets", ns))
			if (!bytes_eq(metadata_name_bytes(other), metadata_name_bytes(budget)) &&
			    value_path(other, "spec.selector") != NULL &&
			    judge_may_compare(j, value_path(other, "spec.selector")) &&
			    judge_selects(j, value_path(other, "spec.selector"), pod))
				return other;
		return NULL; /* One pod stands for the others. */
	}
	return NULL;
}

static bool is_any_node_cordoned(const struct judge *j)
{
	VALUE_FOR(node, judge_list(j, "nodes"))
		if (value_true(value_path(node, "spec.unschedulable")))
			return true;
	return false;
}

static void judge_budget(struct judge *j, const struct value *budget)
{
	const long long pods = judge_number(budget, "status.expectedPods");
	const struct value *allowed =
		condition_find(value_get(budget, "status"), "DisruptionAllowed");
	/* An operator may guard a primary this way, and move that role when its node is cordoned. */
	const bool is_left_to_operator =
		metadata_controller(budget) != NULL && !is_any_node_cordoned(j);

	if (pods > 0 && judge_number(budget, "status.desiredHealthy") >= pods &&
	    !is_left_to_operator)
		JUDGE_ABOUT(j, "poddisruptionbudgets", budget, BudgetBlocksDrain, WARNING,
			    "the PodDisruptionBudget never allows an eviction, so nodes cannot be "
			    "drained",
			    "add a replica, or relax the budget");
	else if (find_rival(j, budget) != NULL)
		JUDGE_ABOUT(j, "poddisruptionbudgets", budget, BudgetBlocksDrain, WARNING,
			    "several PodDisruptionBudgets select the same pods, so those cannot be "
			    "evicted",
			    "delete one, or narrow their selectors",
			    .cause = metadata_namespace(j->a, budget));
	else if (value_is(value_get(allowed, "reason"), "SyncFailed"))
		JUDGE_ABOUT(
			j, "poddisruptionbudgets", budget, BudgetBlocksDrain, WARNING,
			"the PodDisruptionBudget cannot count its pods, so it allows no eviction",
			"give it a number as minAvailable", judge_text(j, allowed, "message"));
	else if (pods > 0 && value_is(value_get(allowed, "status"), "False") &&
		 judge_is_old(j, allowed, "lastTransitionTime") && is_any_node_cordoned(j))
		JUDGE_ABOUT(j, "poddisruptionbudgets", budget, BudgetBlocksDrain, WARNING,
			    "the PodDisruptionBudget allows no eviction while its pods are not "
			    "ready, so "
			    "a drain waits",
			    "repair those pods, or relax the budget");
}

void judge_workloads(struct judge *j)
{
	static const struct {
		const char *resource;
		void (*judge)(struct judge *j, const struct value *object);
	} kinds[] = {
		{ "daemonsets", judge_daemon_set },
		{ "statefulsets", judge_stateful_set },
		{ "jobs", judge_job },
		{ "cronjobs", judge_cron_job },
		{ "helmcharts", judge_chart },
		{ "horizontalpodautoscalers", judge_autoscaler },
		{ "poddisruptionbudgets", judge_budget },
	};

	index_completions(j);
	for (size_t i = 0; i < ARRAY_SIZE(controllers); i++)
		JUDGE_FOR(object, j, controllers[i].resource)
			if (judge_number(object, controllers[i].present) <
			    judge_number(object, controllers[i].wanted))
				judge_controller(j, controllers[i].resource, object);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		JUDGE_FOR(object, j, kinds[i].resource)
			kinds[i].judge(j, object);
}
