/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about pods, in the order of their lives: scheduled, started, ready, ended. That of a
 * pod whose node, claim or namespace is blamed is an effect.
 */
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/cause/causes.h"
#include "base/cause/cause.h"
#include "health/judge.h"
#include "health/workloads/conditions_adapter.h"

/* A pod that has failed stays for a long time, but says something about the present only so long. */
#define FAILURE_MS (INT64_C(15) * 60000)

static bool is_explained(const struct judge *j, const struct value *pod)
{
	const char *ns = metadata_namespace(j->a, pod);

	VALUE_FOR(volume, value_path(pod, "spec.volumes"))
		if (judge_is_blamed(
			    j, "claim",
			    arena_printf(j->a, "%s/%s", ns,
					 judge_text(j, volume, "persistentVolumeClaim.claimName"))))
			return true;
	return judge_is_blamed(j, "node", judge_text(j, pod, "spec.nodeName")) ||
	       judge_is_blamed(j, "namespace", ns);
}

static const struct value *find_running_init(const struct value *pod)
{
	VALUE_FOR(c, value_path(pod, "status.initContainerStatuses"))
		if (value_path(c, "state.running") != NULL && !value_true(value_get(c, "ready")))
			return c;
	return NULL;
}

/* With the default policy, a StatefulSet replaces no pod while one is not ready. */
static bool blocks_own_update(const struct judge *j, const struct value *pod)
{
	const struct value *owner = metadata_controller(pod);
	const struct value *set = judge_find(j, "statefulsets", metadata_namespace(j->a, pod),
					     judge_text(j, owner, "name"));
	const char *wanted = judge_text(j, set, "status.updateRevision");

	return value_is(value_get(owner, "kind"), "StatefulSet") && wanted[0] != '\0' &&
	       !condition_is(value_get(pod, "status"), "Ready", "True") &&
	       !value_is(metadata_label(pod, "controller-revision-hash"), wanted);
}

void judge_report_pod(struct judge *j, const struct value *pod, struct finding f)
{
	const struct value *owner = metadata_controller(pod);
	const bool has_run = f.check == CHECK_PodCrashes || f.check == CHECK_PodNotReady ||
			     (f.check == CHECK_PodNotStarted && find_running_init(pod) != NULL);
	const char *policy = has_run ? judge_find_egress_policy(j, pod) : NULL;

	f.level = FINDING_WARNING;
	f = judge_about(j, "pods", pod, f);
	f.machine = judge_text(j, pod, "spec.nodeName");
	if (f.check != CHECK_PodLimited && f.check != CHECK_PodReferenceBroken &&
	    !metadata_is_deleting(pod) && blocks_own_update(j, pod)) {
		f.text = arena_printf(j->a,
				      "%s; its StatefulSet has a newer template, but does not "
				      "replace a pod that is not ready",
				      f.text);
		f.advice = arena_printf(j->a, "delete the pod; otherwise %s", f.advice);
	}
	if (policy != NULL)
		f.advice =
			arena_printf(j->a, "%s; the NetworkPolicy %s limits what it may connect to",
				     f.advice, policy);
	f.advice = judge_describe(j, f.advice, "pod", pod);
	if (f.cause == NULL)
		f.cause = owner != NULL ? judge_text(j, owner, "uid") : f.where;
	f.is_effect |= is_explained(j, pod);
	judge_add(j, f);
}

static bool wants_blamed_node(const struct judge *j, const struct value *pod)
{
	VALUE_FOR(node, judge_list(j, "nodes"))
		if (!value_empty(value_path(node, "spec.taints")) &&
		    judge_has_labels(value_path(pod, "spec.nodeSelector"), metadata_labels(node)) &&
		    judge_is_blamed(j, "node", metadata_name(j->a, node)))
			return true;
	return false;
}

static void judge_unscheduled(struct judge *j, const struct value *pod)
{
	const struct value *condition = condition_find(value_get(pod, "status"), "PodScheduled");
	const char *message = judge_text(j, condition, "message");
	struct finding f = { CHECK_PodUnscheduled, .text = "cannot be scheduled",
			     .advice =
				     "change its requests, selectors or tolerations, or the nodes",
			     .detail = message, .cause = message };

	/* Gates are intended. */
	if (!judge_is_settled(j, pod) || !value_empty(value_path(pod, "spec.schedulingGates")))
		return;
	if (condition == NULL) {
		f.text = "no scheduler has looked at it";
		f.advice = "start its scheduler, or correct schedulerName";
		f.detail = judge_text(j, pod, "spec.schedulerName");
	}
	/* A node that is lost or under pressure has a taint. */
	f.is_effect = conditions_read_scheduler(message).has_taints &&
		      (judge_has_error(j, "node") || wants_blamed_node(j, pod));
	judge_report_pod(j, pod, judge_because(j, f, judge_explain_unscheduled(j, pod, message)));
}

/* By its last warning. One about volumes or the sandbox is outdated once the sandbox exists. */
static struct explanation explain_setup(const struct judge *j, const struct value *pod)
{
	const struct value *event = judge_event(j, pod), *reason = value_get(event, "reason");
	struct explanation why = UNEXPLAINED;

	if (condition_is(value_get(pod, "status"), "PodReadyToStartContainers", "True"))
		return why;
	if (value_is(reason, "FailedMount") || value_is(reason, "FailedAttachVolume")) {
		why = judge_explain_sources(j, pod, cause_of_event(event));
		if (why.text == NULL)
			why = (struct explanation){
				"a volume cannot be mounted",
				"check the volume, and whether another node uses it"
			};
	} else if (value_is(reason, "FailedCreatePodSandBox")) {
		why = judge_explain_cause(cause_of_event(event));
		if (why.text == NULL)
			why = (struct explanation){ "its network or sandbox cannot be set up",
						    "run 'tripod check' on its node" };
	}
	return why;
}

static void judge_unstarted(struct judge *j, const struct value *pod)
{
	const struct value *init = find_running_init(pod);
	struct finding f = { CHECK_PodNotStarted, .text = "has not started",
			     .advice = "read its Events",
			     .detail = judge_text(j, judge_event(j, pod), "message") };

	if (!judge_is_settled(j, pod))
		return;
	if (init == NULL) {
		judge_report_pod(j, pod, judge_because(j, f, explain_setup(j, pod)));
		return;
	}
	f.text = arena_printf(j->a, "has not started: its init container %s does not finish",
			      judge_text(j, init, "name"));
	f.advice = "read its log, which may say what it waits for";
	f.detail = "";
	f.log = judge_last_words(j, pod);
	judge_report_pod(j, pod, f);
}

static bool has_waiting_container(const struct value *pod)
{
	VALUE_FOR(c, value_path(pod, "status.containerStatuses"))
		if (value_path(c, "state.running") == NULL)
			return true;
	return false;
}

/* Adds what the node says about the first container that fails its readiness or startup probe. */
static struct finding mention_probe(const struct judge *j, const struct value *pod,
				    struct finding f)
{
	VALUE_FOR(c, value_path(pod, "status.containerStatuses")) {
		const bool has_started = value_true(value_get(c, "started"));
		const char *field = has_started ? "readinessProbe" : "startupProbe";
		const struct value *event = judge_container_event(j, pod, c, field);

		if (event == NULL || value_true(value_get(c, "ready")))
			continue;
		f.text = arena_printf(j->a, "runs, but fails its %s probe",
				      has_started ? "readiness" : "startup");
		f.detail = judge_text(j, event, "message");
		return judge_because(j, f, judge_explain_probe(j, pod, c, field));
	}
	return f;
}

static void judge_unready(struct judge *j, const struct value *pod)
{
	const struct value *ready = condition_find(value_get(pod, "status"), "Ready"),
			   *event = judge_event(j, pod);
	const char *message = judge_text(j, event, "message"), *words = judge_last_words(j, pod);
	struct finding f = { CHECK_PodNotReady, .text = "runs, but is not ready",
			     .advice = "check its readiness probe and its log", .detail = message };
	struct explanation why = UNEXPLAINED;

	if (!value_is(value_get(ready, "status"), "False") ||
	    !judge_is_old(j, ready, "lastTransitionTime"))
		return;
	if (node_is_silent(judge_find(j, "nodes", "", judge_text(j, pod, "spec.nodeName")))) {
		f = (struct finding){ CHECK_PodNotReady, .text = "is on a node that is down",
				      .advice = "start that machine, or remove it" };
	} else if (value_is(value_get(ready, "reason"), "ReadinessGatesNotReady")) {
		why = (struct explanation){ "no controller has opened its readiness gate",
					    "start that controller, or remove the gate" };
		f.detail = judge_text(j, ready, "message");
	} else if (event != NULL && !value_is(value_get(event, "reason"), "Unhealthy") &&
		   has_waiting_container(pod)) {
		f = (struct finding){ CHECK_PodNotStarted, .text = "has not started again",
				      .advice = "read its Events", .detail = message };
		why = explain_setup(j, pod);
	} else if (!judge_is_blamed(j, "node", judge_text(j, pod, "spec.nodeName"))) {
		f = mention_probe(j, pod, f);
		if (words[0] != '\0')
			f.log = arena_printf(j->a, "a log of this workload ends: %s", words);
	}
	if (f.check == CHECK_PodNotReady && judge_may_search(j))
		judge_references(j, pod);
	f.is_effect = judge_is_blamed(j, "network of", judge_text(j, pod, "spec.nodeName"));
	judge_report_pod(j, pod, judge_because(j, f, why));
}

/* ---- pods that have ended ---- */

/* A shutdown of its node and a deadline end a pod by intention. */
static bool was_expelled(const struct judge *j, const struct value *pod)
{
	const struct value *reason = value_path(pod, "status.reason");

	return !value_empty(reason) && !value_is(reason, "Terminated") &&
	       !value_is(reason, "NodeShutdown") && !value_is(reason, "DeadlineExceeded");
}

static bool has_ended_recently(const struct judge *j, const struct value *pod)
{
	VALUE_FOR(condition, value_path(pod, "status.conditions"))
		if (judge_is_within(j, condition, "lastTransitionTime", FAILURE_MS))
			return true;
	return judge_is_within(j, pod, "metadata.creationTimestamp", FAILURE_MS);
}

/* A controller replaces such a pod. That is a fault only if it happens again. */
static bool is_repeated(struct judge *j, const struct value *pod)
{
	const char *owner = judge_text(j, metadata_controller(pod), "uid");
	size_t count = 0;

	if (owner[0] == '\0' || judge_is_blamed(j, "evictions of", owner))
		return true;
	VALUE_FOR(other, value_get(&j->owned, health_name_log(j->a, pod)))
		count += was_expelled(j, other) && has_ended_recently(j, other);
	if (count > 1)
		judge_blame(j, "evictions of", owner);
	return count > 1;
}

/* Admission has a reason for each of its causes. */
static const struct cause *find_expulsion_cause(const struct judge *j, const struct value *pod)
{
	const struct value *reason = value_path(pod, "status.reason");

	if (value_is(reason, "SysctlForbidden"))
		return CAUSE(SysctlForbidden);
	if (value_is(reason, "NodeAffinity") || value_is(reason, "NodePorts") ||
	    bytes_has_prefix(value_bytes(reason), BYTES_STR("OutOf")))
		return CAUSE(NodeDoesNotFit);
	return cause_of_event(judge_container_event(j, pod, NULL, "Evicted"));
}

static void judge_expelled(struct judge *j, const struct value *pod)
{
	const char *message = judge_text(j, pod, "status.message");
	const bool was_evicted = value_is(value_path(pod, "status.reason"), "Evicted");
	const struct finding f = { CHECK_PodEvicted,
				   .text = was_evicted ? "was evicted" : "was refused by its node",
				   .advice = "remove the cause, and delete the failed pods",
				   .detail = message };

	if (has_ended_recently(j, pod) && is_repeated(j, pod))
		judge_report_pod(
			j, pod,
			judge_because(j, f, judge_explain_cause(find_expulsion_cause(j, pod))));
}

/* A Job reports for its pods. */
static void judge_failed(struct judge *j, const struct value *pod)
{
	if (was_expelled(j, pod)) {
		judge_expelled(j, pod);
		return;
	}
	if (metadata_controller(pod) != NULL || !value_empty(value_path(pod, "status.reason")) ||
	    !has_ended_recently(j, pod))
		return;
	VALUE_FOR(c, value_path(pod, "status.containerStatuses")) {
		struct finding f = { CHECK_PodCrashes, .text = "has failed",
				     .advice = "correct the pod, and create it again" };
		struct explanation why;

		if (judge_number(c, "state.terminated.exitCode") == 0)
			continue;
		why = judge_explain_exit(j, pod, c, &f.detail);
		if (f.detail[0] == '\0')
			f.log = judge_last_words(j, pod);
		/* Any other may be a command that someone has tried. */
		if (why.text != NULL ||
		    value_is(value_path(c, "state.terminated.reason"), "StartError"))
			judge_report_pod(j, pod, judge_because(j, f, why));
		return;
	}
}

static void judge_terminating(struct judge *j, const struct value *pod)
{
	const struct finding f = { CHECK_PodStuck, .text = "is stuck in Terminating",
				   .advice = "look for a hanging mount in the log of its agent",
				   .detail = judge_text(j, judge_event(j, pod), "message") };

	if (value_empty(value_path(pod, "metadata.finalizers")) &&
	    judge_is_old(j, pod, "metadata.deletionTimestamp"))
		judge_report_pod(j, pod, f);
}

static bool judge_containers(struct judge *j, const struct value *pod)
{
	VALUE_FOR(c, value_path(pod, "status.initContainerStatuses"))
		if (judge_container(j, pod, c))
			return true;
	VALUE_FOR(c, value_path(pod, "status.containerStatuses"))
		if (judge_container(j, pod, c))
			return true;
	return false;
}

void judge_pods(struct judge *j)
{
	JUDGE_FOR(pod, j, "pods") {
		const struct value *phase = value_path(pod, "status.phase");

		judge_limits(j, pod);
		judge_connections(j, pod);
		if (value_is(phase, "Failed"))
			judge_failed(j, pod);
		else if (metadata_is_deleting(pod))
			judge_terminating(j, pod);
		else if (value_empty(value_path(pod, "spec.nodeName")))
			judge_unscheduled(j, pod);
		else if (judge_containers(j, pod))
			continue;
		else if (value_is(phase, "Pending"))
			judge_unstarted(j, pod);
		else if (condition_is(value_get(pod, "status"), "Ready", "True"))
			judge_client(j, pod);
		else
			judge_unready(j, pod);
	}
}
