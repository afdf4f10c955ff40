/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings that only Events and conditions show: frequent elections, settings that nodes have
 * refused, and lasting complaints about objects that no other judge has named. An Event outlives its
 * cause, so only a recent one counts.
 * [fields: unchecked]
 */
#include "health/judge.h"

#define RECENT_MS   (INT64_C(10) * 60000)
#define REPEATS_MIN 3
#define LASTING_MS  60000

void judge_elections(struct judge *j)
{
	bool is_recent = false;
	long long count = 0;

	VALUE_FOR(event, judge_list(j, "elections")) {
		if (!value_is(value_path(event, "involvedObject.name"),
			      "kube-controller-manager") ||
		    !judge_is_within(j, event, "firstTimestamp", 6 * RECENT_MS))
			continue;
		count += min(judge_number(event, "count"), 1000000LL);
		is_recent |= judge_is_within(j, event, "lastTimestamp", RECENT_MS);
	}
	if (is_recent && count >= HEALTH_ELECTIONS_AN_HOUR)
		JUDGE(j, LeaderUnsteady, WARNING, NULL,
		      arena_printf(j->a, "the leader has changed %lld times within an hour", count),
		      "check the disks, load and network of the masters, or raise heartbeatMs and "
		      "electionMs");
}

static bool has_changed_since(const struct judge *j, const struct value *object,
			      const struct value *event)
{
	const char *time = judge_text(j, event, "lastTimestamp");

	VALUE_FOR(entry, value_path(object, "metadata.managedFields"))
		if (strcmp(judge_text(j, entry, "time"), time) > 0)
			return true;
	return false;
}

/* Nodes report these once, when they read the object. */
static bool is_refused_setting(const struct judge *j, const struct value *event)
{
	static const char *const kinds[][2] = { { "ConfigMap", "configmaps" },
						{ "NetworkPolicy", "networkpolicies" },
						{ "BGPPeer", "bgppeers" } };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const struct value *object =
			judge_find(j, kinds[i][1], judge_text(j, event, "involvedObject.namespace"),
				   judge_text(j, event, "involvedObject.name"));

		if (value_is(value_path(event, "involvedObject.kind"), kinds[i][0]))
			return object != NULL && !has_changed_since(j, object, event);
	}
	return false;
}

/* The status of the Service lists the node all the same. */
static bool is_port_left_out(const struct judge *j, const struct value *event)
{
	return value_is(value_get(event, "reason"), "PortInUse") &&
	       judge_find(j, "services", judge_text(j, event, "involvedObject.namespace"),
			  judge_text(j, event, "involvedObject.name")) != NULL;
}

/* Built-in kinds have judges of their own. Their groups have no dot, or end with k8s.io. */
static bool is_complaint_of_operator(const struct judge *j, const struct value *event)
{
	const char *version = judge_text(j, event, "involvedObject.apiVersion");

	return strchr(version, '.') != NULL && strstr(version, "k8s.io/") == NULL &&
	       strstr(version, "tripod.io/") == NULL &&
	       strstr(version, "helm.cattle.io/") == NULL &&
	       judge_number(event, "count") >= REPEATS_MIN &&
	       judge_is_old(j, event, "firstTimestamp");
}

/* The object of the event, if it is of a list that was read, and still exists. */
static const struct value *find_subject(const struct judge *j, const struct value *event)
{
	const struct value *about = value_get(event, "involvedObject");
	const char *plural = arena_printf(j->a, "%ss", judge_text(j, about, "kind"));

	for (size_t i = 0; i < health_list_count; i++) {
		const struct value *object;

		if (strcasecmp(health_lists[i].name, plural) != 0)
			continue;
		object = judge_find(j, health_lists[i].name, judge_text(j, about, "namespace"),
				    judge_text(j, about, "name"));
		return value_same_text(about, value_get(object, "metadata"), "uid") ? object : NULL;
	}
	return NULL;
}

/* "" if the object of the event is in no list that was read. */
static const char *find_resource(const struct judge *j, const struct value *event)
{
	const struct value *about = value_get(event, "involvedObject");
	const char *ns = judge_text(j, about, "namespace"), *name = judge_text(j, about, "name");

	for (size_t i = 0; i < health_list_count; i++) {
		const struct value *object = judge_find(j, health_lists[i].name, ns, name);

		if (object != NULL && value_same_text(about, value_get(object, "metadata"), "uid"))
			return health_list_resource(j->a, &health_lists[i]);
	}
	return "";
}

/* It has come back for a minute, is not overdue, and no condition of its object has changed since. */
static bool is_lasting(const struct judge *j, const struct value *event)
{
	const long long count = judge_number(event, "count");
	const int64_t quiet_ms = judge_age_ms(j, event, "lastTimestamp"),
		      lasted_ms = judge_age_ms(j, event, "firstTimestamp") - quiet_ms;
	const struct value *object;

	if (count < REPEATS_MIN || lasted_ms < LASTING_MS || quiet_ms > 2 * lasted_ms / count)
		return false;
	object = find_subject(j, event);
	VALUE_FOR(condition, value_path(object, "status.conditions"))
		if (judge_is_within(j, condition, "lastTransitionTime", quiet_ms + 1))
			return false;
	return object != NULL && !metadata_is_deleting(object);
}

static void judge_condition(struct judge *j, const struct value *trouble)
{
	const char *resource = judge_text(j, trouble, "resource");

	if (!value_empty(value_get(trouble, "lastTransitionTime")) &&
	    !judge_is_old(j, trouble, "lastTransitionTime"))
		return;
	JUDGE_ABOUT(
		j, resource, trouble, ObjectNotReady, WARNING,
		arena_printf(j->a, "this object of %s has the condition %s=%s", resource,
			     judge_text(j, trouble, "type"), judge_text(j, trouble, "status")),
		judge_describe(j, "remove the cause that its operator names", resource, trouble),
		arena_printf(j->a, "%s: %s", judge_text(j, trouble, "reason"),
			     judge_text(j, trouble, "message")),
		judge_text(j, trouble, "message"), .part = resource);
}

void judge_events(struct judge *j)
{
	struct value named = value_object();

	VALUE_FOR(trouble, value_get(j->facts, "troubled"))
		judge_condition(j, trouble);
	for (size_t i = 0; i < j->found.count; i++)
		value_set(j->a, &named, j->found.items[i].where, value_bool(true));
	VALUE_FOR(event, judge_list(j, "events")) {
		const char *ns = judge_text(j, event, "involvedObject.namespace"),
			   *name = judge_text(j, event, "involvedObject.name"),
			   *kind = judge_text(j, event, "involvedObject.kind");
		const char *where =
			arena_printf(j->a, "%s%s%s", ns, ns[0] != '\0' ? "/" : "", name);

		if (!value_is(value_get(event, "type"), "Warning") ||
		    !judge_is_within(j, event, "lastTimestamp", RECENT_MS) ||
		    !(is_refused_setting(j, event) || is_port_left_out(j, event) ||
		      is_complaint_of_operator(j, event) ||
		      (value_get(&named, where) == NULL && is_lasting(j, event))))
			continue;
		JUDGE(j, ObjectRefused, WARNING, where,
		      arena_printf(j->a, "the %s has had the warning %s in the last ten minutes",
				   kind, judge_text(j, event, "reason")),
		      "unless that has passed, correct the object; see 'kubectl get events -A'",
		      judge_text(j, event, "message"), .resource = find_resource(j, event),
		      .quotes = ns[0] == '\0' || judge_is_foreign_event(event) ? QUOTES_CLUSTER
									       : QUOTES_OBJECTS);
	}
}
