/* SPDX-License-Identifier: Apache-2.0 */
/* step: ties a finding to its object, and continues its words with what other facts show. */
#include "health/judge.h"

/* A Deployment names each ReplicaSet after itself and the hash of the template. */
static const char *name_workload(const struct judge *j, const struct value *pod)
{
	static const char *const kinds[][2] = { { "ReplicaSet", "replicasets.apps" },
						{ "StatefulSet", "statefulsets.apps" },
						{ "DaemonSet", "daemonsets.apps" },
						{ "Job", "jobs.batch" } };
	const struct value *owner = metadata_controller(pod), *kind = value_get(owner, "kind");
	const char *name = judge_text(j, owner, "name"), *dash = strrchr(name, '-');

	if (value_is(kind, "ReplicaSet") && dash != NULL &&
	    value_is(metadata_label(pod, "pod-template-hash"), dash + 1))
		return arena_printf(j->a, "deployments.apps/%.*s", (int)(dash - name), name);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (value_is(kind, kinds[i][0]))
			return arena_printf(j->a, "%s/%s", kinds[i][1], name);
	return "";
}

const char *judge_name_resource(const struct judge *j, const char *list)
{
	for (size_t i = 0; i < health_list_count; i++)
		if (strcmp(health_lists[i].name, list) == 0)
			return health_list_resource(j->a, &health_lists[i]);
	return list;
}

struct finding judge_about(const struct judge *j, const char *list, const struct value *object,
			   struct finding f)
{
	f.where = health_name_object(j->a, object);
	f.resource = judge_name_resource(j, list);
	if (strcmp(list, "pods") == 0)
		f.workload = name_workload(j, object);
	if (metadata_namespace_bytes(object).len == 0)
		f.quotes = QUOTES_CLUSTER;
	return f;
}

enum quotes judge_rate_quote(const struct value *about, const struct value *quoted)
{
	return quoted == NULL || bytes_eq(metadata_namespace_bytes(about),
					  metadata_namespace_bytes(quoted))
		       ? QUOTES_OBJECTS
		       : QUOTES_CLUSTER;
}

struct finding judge_continue(const struct judge *j, struct finding f,
			      const struct explanation *more)
{
	for (; more != NULL; more = more->more) {
		f = finding_quote(f, more->quotes);
		f.text = arena_printf(j->a, "%s%s", f.text, more->text);
		f.advice = more->advice ?: f.advice;
	}
	return f;
}

struct finding judge_because(const struct judge *j, struct finding f, struct explanation why)
{
	if (why.text == NULL)
		return f;
	why.text = arena_printf(j->a, " because %s", why.text);
	return judge_continue(j, f, &why);
}

const struct explanation *judge_remark(const struct judge *j, struct explanation remark)
{
	struct explanation *kept = ARENA_NEW(j->a, struct explanation);

	*kept = remark;
	return kept;
}
