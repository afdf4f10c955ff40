/* SPDX-License-Identifier: Apache-2.0 */
/* step: why no node fits a pod: the scheduler's reason, with particulars from objects. [fields: unchecked] */
#include "base/cause/cause.h"
#include "health/judge.h"
#include "health/workloads/conditions_adapter.h"

static bool tolerates(const struct value *pod, const struct value *taint)
{
	VALUE_FOR(t, value_path(pod, "spec.tolerations")) {
		const bool has_effect =
			value_empty(value_get(t, "effect")) || value_same_text(t, taint, "effect");
		const bool has_key =
			value_empty(value_get(t, "key")) || value_same_text(t, taint, "key");
		const bool has_value = value_is(value_get(t, "operator"), "Exists") ||
				       value_same_text(t, taint, "value");

		if (has_effect && has_key && has_value)
			return true;
	}
	return value_is(value_get(taint, "effect"), "PreferNoSchedule");
}

/* The keys of the taints that keep the pod from nodes that its nodeSelector allows. */
static struct value list_taints(const struct judge *j, const struct value *pod)
{
	struct value keys = value_list();

	VALUE_FOR(node, judge_list(j, "nodes")) {
		if (!judge_has_labels(value_path(pod, "spec.nodeSelector"), metadata_labels(node)))
			continue;
		VALUE_FOR(taint, value_path(node, "spec.taints"))
			if (!tolerates(pod, taint) &&
			    !value_list_has(&keys, value_get_bytes(taint, "key")))
				value_append(j->a, &keys, value_str(judge_text(j, taint, "key")));
	}
	return keys;
}

static struct explanation explain_labels(const struct judge *j, const struct value *pod,
					 struct explanation why)
{
	const struct value *wanted = value_path(pod, "spec.nodeSelector");
	const char *near = judge_name_near_labels(j, wanted, judge_list(j, "nodes"));
	struct value keys = value_list();

	for (size_t i = 0; i < value_member_count(wanted); i++)
		value_append(j->a, &keys, value_text(member_key(value_member_at(wanted, i))));
	if (keys.len > 0)
		why.text = arena_printf(j->a, "%s (%s)", why.text, health_join_names(j->a, &keys));
	if (near != NULL)
		why.text = arena_printf(j->a, "%s; %s", why.text, near);
	return why;
}

/* The names of the cordoned nodes that the pod's nodeSelector allows. */
static struct value list_cordoned(const struct judge *j, const struct value *pod)
{
	struct value cordoned = value_list();

	VALUE_FOR(node, judge_list(j, "nodes"))
		if (value_true(value_path(node, "spec.unschedulable")) &&
		    judge_has_labels(value_path(pod, "spec.nodeSelector"), metadata_labels(node)))
			value_append(j->a, &cordoned, value_str(metadata_name(j->a, node)));
	return cordoned;
}

/* The filter for cordons comes first, so the message does not tell whether such a node has the labels. */
static struct explanation explain_cordons(const struct judge *j, const struct value *pod,
					  struct explanation why)
{
	const struct value *affinity = value_path(pod, "spec.affinity.nodeAffinity");
	const struct value cordoned = list_cordoned(j, pod);
	const char *names;

	if (cordoned.len == 0)
		return explain_labels(j, pod, why);
	names = health_join_names(j->a, &cordoned);
	if (value_get(affinity, "requiredDuringSchedulingIgnoredDuringExecution") != NULL)
		return (struct explanation){
			explain_labels(j, pod, why).text,
			arena_printf(j->a,
				     "if it is meant for %s, run 'kubectl uncordon'; otherwise %s",
				     names, why.advice)
		};
	return (struct explanation){
		arena_printf(j->a, "its nodeSelector asks for a node that is cordoned: %s", names),
		"after the maintenance, run 'kubectl uncordon', or let the pod use other nodes"
	};
}

/* A wrong unit, or the default of a LimitRange, shows in the amount. */
static struct explanation explain_request(const struct judge *j, const struct value *pod,
					  const char *resource, struct explanation why)
{
	struct value amounts = value_list();

	VALUE_FOR(c, value_path(pod, "spec.containers")) {
		const struct value *amount =
			value_get(value_path(c, "resources.requests"), resource);

		if (amount != NULL)
			value_append(j->a, &amounts, *amount);
	}
	if (amounts.len > 0)
		why.text =
			arena_printf(j->a, "%s (%s)", why.text, health_join_names(j->a, &amounts));
	if (metadata_annotation(pod, "kubernetes.io/limit-ranger") != NULL)
		why.text = arena_printf(j->a, "%s, with the defaults of a LimitRange", why.text);
	return why;
}

static struct explanation explain_verdict(const struct judge *j, const struct value *pod,
					  struct scheduler_verdict verdict)
{
	const struct explanation why = judge_explain_cause(verdict.cause);
	struct explanation missing = UNEXPLAINED;

	if (verdict.cause == CAUSE(NodesLackLabels))
		return verdict.has_cordons ? explain_cordons(j, pod, why)
					   : explain_labels(j, pod, why);
	if (verdict.cause == CAUSE(NodesLackCPU))
		return explain_request(j, pod, "cpu", why);
	if (verdict.cause == CAUSE(NodesLackMemory))
		return explain_request(j, pod, "memory", why);
	if (verdict.cause == CAUSE(ClaimAbsent))
		missing = judge_explain_missing(j, pod);
	return missing.text != NULL ? missing : why;
}

struct explanation judge_explain_unscheduled(const struct judge *j, const struct value *pod,
					     const char *message)
{
	struct scheduler_verdict verdict = conditions_read_scheduler(message);
	const struct value taints = verdict.has_taints ? list_taints(j, pod) : value_list();
	struct explanation why;

	/* A node has the labels, and the filter for taints has come first. */
	if (taints.len > 0 && verdict.cause == CAUSE(NodesLackLabels) &&
	    list_cordoned(j, pod).len == 0 && value_path(pod, "spec.affinity.nodeAffinity") == NULL)
		verdict.cause = CAUSE(NodesTainted);
	why = explain_verdict(j, pod, verdict);
	if (taints.len > 0)
		why.text = arena_printf(j->a, "%s; nodes that it could use have the taint %s",
					why.text, health_join_names(j->a, &taints));
	return why;
}
