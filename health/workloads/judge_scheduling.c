/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: why no node fits a pod. The scheduler's message counts the nodes for each reason. The reason that
 * comes last in its filters is the one that the most suitable nodes have failed, so that is named.
 * [fields: unchecked]
 */
#include "health/judge.h"

#define LACKS_LABELS      "no usable node has the labels of its nodeSelector or affinity"
#define LACKS_CPU         "no node has as much unrequested CPU as it requests"
#define LACKS_MEMORY      "no node has as much unrequested memory as it requests"
#define LACKS_CLAIM       "its claim does not exist or is being deleted"
#define LACKS_TOLERATION  "it does not tolerate the taints of the nodes"
#define TOLERATION_ADVICE "add a toleration, or remove the taint"

/* In the reverse order of the filters. */
static const struct {
	const char *words;
	struct explanation why;
} reasons[] = {
	{ "no nodes available", { "the cluster has no node", "add one with 'tripod join'" } },
	{ "persistentvolumeclaim \"",
	  { LACKS_CLAIM, "create it in the pod's namespace, or correct claimName" } },
	{ "unbound immediate", { "its claim has no volume", "see 'kubectl describe pvc'" } },
	{ "anti-affinity",
	  { "anti-affinity keeps it from the nodes that have similar pods",
	    "add nodes, lower replicas or maxSurge, or make the rule a preference" } },
	{ "pod affinity rules",
	  { "no node has the pods that its affinity asks for",
	    "start those, or change the rule" } },
	{ "missing required label",
	  { "the nodes lack the label of its topologySpreadConstraints",
	    "label the nodes, or change topologyKey" } },
	{ "topology spread",
	  { "its topologySpreadConstraints allow no node",
	    "add nodes, or set whenUnsatisfiable to ScheduleAnyway" } },
	{ "PersistentVolume's node affinity",
	  { "its volume is on a node that it cannot use",
	    "bring that node back or make room there, or see 'tripod volumes move'" } },
	{ "find available persistent volumes",
	  { "no PersistentVolume fits its claim on any node",
	    "create one with the claim's class, size and access modes" } },
	{ "enough free storage",
	  { "no node has room for its volume", "add disks, or ask for less" } },
	{ "ReadWriteOncePod",
	  { "another pod uses its claim", "end that pod, or use the strategy Recreate" } },
	{ "in use on another node",
	  { "its volume is in use on another node",
	    "end that pod, or use the strategy Recreate" } },
	{ "Too many pods",
	  { "the nodes have as many pods as they may", "raise 'maxPods', or add nodes" } },
	{ "Insufficient cpu",
	  { LACKS_CPU, "lower its requests or those of other pods, or add nodes" } },
	{ "Insufficient memory",
	  { LACKS_MEMORY, "lower its requests or those of other pods, or add nodes" } },
	{ "Insufficient ",
	  { "no node has enough of a resource that it requests",
	    "lower the request, or start the device plugin that offers the resource" } },
	{ "free ports",
	  { "other pods have its hostPort on the nodes",
	    "use a Service instead, or lower replicas and maxSurge" } },
	{ "node affinity/selector", { LACKS_LABELS, "label a node, or correct the pod" } },
	{ "untolerated taint", { LACKS_TOLERATION, TOLERATION_ADVICE } },
	{ "were unschedulable", { "the nodes are cordoned", "run 'kubectl uncordon'" } },
};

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

/* The filter for cordons comes first, so the message does not tell whether such a node has the labels. */
static struct explanation explain_cordons(const struct judge *j, const struct value *pod,
					  struct explanation why)
{
	const struct value *affinity = value_path(pod, "spec.affinity.nodeAffinity");
	struct value cordoned = value_list();
	const char *names;

	VALUE_FOR(node, judge_list(j, "nodes"))
		if (value_true(value_path(node, "spec.unschedulable")) &&
		    judge_has_labels(value_path(pod, "spec.nodeSelector"), metadata_labels(node)))
			value_append(j->a, &cordoned, value_str(metadata_name(j->a, node)));
	if (cordoned.len == 0)
		return why;
	names = health_join_names(j->a, &cordoned);
	if (value_get(affinity, "requiredDuringSchedulingIgnoredDuringExecution") != NULL)
		return (struct explanation){
			why.text,
			arena_printf(j->a,
				     "if it is meant for %s, run 'kubectl uncordon'; otherwise %s",
				     names, why.advice)
		};
	return (struct explanation){
		arena_printf(j->a, "its nodeSelector asks for a node that is cordoned: %s", names),
		"after the maintenance, run 'kubectl uncordon', or let the pod use other nodes"
	};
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

static struct explanation add_particulars(const struct judge *j, const struct value *pod,
					  struct explanation why)
{
	struct explanation missing = UNEXPLAINED;

	if (explain_is(why, LACKS_LABELS))
		return explain_labels(j, pod, why);
	if (explain_is(why, LACKS_CPU))
		return explain_request(j, pod, "cpu", why);
	if (explain_is(why, LACKS_MEMORY))
		return explain_request(j, pod, "memory", why);
	if (explain_is(why, LACKS_CLAIM))
		missing = judge_explain_missing(j, pod);
	return missing.text != NULL ? missing : why;
}

struct explanation judge_explain_unscheduled(const struct judge *j, const struct value *pod,
					     const char *message)
{
	/* What follows is about pods that could make room. */
	const char *end = strstr(message, "preemption:");
	struct explanation why = { NULL, NULL };
	struct value taints;

	if (end != NULL)
		message = arena_strndup(j->a, message, (size_t)(end - message));
	for (size_t i = 0; i < ARRAY_SIZE(reasons) && why.text == NULL; i++)
		if (strstr(message, reasons[i].words) != NULL)
			why = reasons[i].why;
	if (why.text != NULL && strcmp(why.text, LACKS_LABELS) == 0 &&
	    strstr(message, "were unschedulable") != NULL)
		why = explain_cordons(j, pod, why);
	if (why.text == NULL || strstr(message, "untolerated taint") == NULL)
		return add_particulars(j, pod, why);
	taints = list_taints(j, pod);
	/* A node has the labels, and the filter for taints has come first. */
	if (taints.len > 0 && strcmp(why.text, LACKS_LABELS) == 0 &&
	    value_path(pod, "spec.affinity.nodeAffinity") == NULL)
		why = (struct explanation){ LACKS_TOLERATION, TOLERATION_ADVICE };
	why = add_particulars(j, pod, why);
	if (taints.len > 0)
		why.text = arena_printf(j->a, "%s; nodes that it could use have the taint %s",
					why.text, health_join_names(j->a, &taints));
	return why;
}
