/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the object of a finding. Mostly that is the one being judged; otherwise the check
 * tells its kind. A finding in doubt gets none, since its object decides who may read it.
 * [fields: unchecked]
 */
#include "health/attribution.h"

const char *health_list_resource(struct arena *a, const struct health_list *list)
{
	if (list->group[0] == '\0')
		return list->resource;
	return arena_printf(a, "%s.%s", list->resource, list->group);
}

static const struct value *find_place(const struct judge *j, const char *resource,
				      const char *where)
{
	scoped_free char *key = mem_printf("%.*s %s%s", (int)strcspn(resource, "."), resource,
					   strchr(where, '/') == NULL ? "/" : "", where);

	return value_get(&j->names, key);
}

static const char *find_resource(const struct judge *j, const struct finding *f)
{
	static const struct {
		const char *subject, *resource;
	} kinds[] = {
		{ "pod", "pods" },
		{ "Service", "services" },
		{ "volume", "persistentvolumeclaims" },
		{ "volume", "persistentvolumes" },
		{ "namespace", "namespaces" },
		{ "ACME", "ingresses.networking.k8s.io" },
		{ "ACME", "gateways.gateway.networking.k8s.io" },
		{ "ACME", "httproutes.gateway.networking.k8s.io" },
		{ "ACME", "grpcroutes.gateway.networking.k8s.io" },
		{ "ACME", "tlsroutes.gateway.networking.k8s.io" },
		{ "APIService", "apiservices.apiregistration.k8s.io" },
	};
	const struct check_row *row = &check_rows[f->check];
	const struct judge_cursor *c = j->effort->cursor;
	const char *found = "";

	if (row->about != ABOUT_OBJECT)
		return f->machine[0] != '\0' && find_place(j, "nodes", f->where) != NULL ? "nodes"
											 : "";
	if (f->check == CHECK_ObjectNotReady)
		return f->part;
	if (f->check == CHECK_AccessDenied)
		return "serviceaccounts";
	if (c != NULL &&
	    strcmp(health_name_object(j->a, value_at(c->items.of, c->items.at - 1)), f->where) == 0)
		return health_list_resource(j->a, c->list);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (strcmp(kinds[i].subject, row->subject) != 0 ||
		    find_place(j, kinds[i].resource, f->where) == NULL)
			continue;
		if (found[0] != '\0')
			return "";
		found = kinds[i].resource;
	}
	return found;
}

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

void judge_attribute(const struct judge *j, struct finding *f)
{
	if (f->resource[0] == '\0')
		f->resource = find_resource(j, f);
	if (strcmp(f->resource, "pods") == 0)
		f->workload = name_workload(j, find_place(j, "pods", f->where));
}

static void note_deletion(struct arena *a, const struct value *object, const char *resource,
			  struct value *resources)
{
	const char *where = health_name_object(a, object);

	value_set_str(a, resources, where, value_get(resources, where) == NULL ? resource : "");
}

void judge_attribute_deletions(struct judge *j)
{
	struct value resources = value_object();

	for (size_t i = 0; i < health_list_count; i++)
		VALUE_FOR(object, judge_list(j, health_lists[i].name))
			if (metadata_is_deleting(object))
				note_deletion(j->a, object,
					      health_list_resource(j->a, &health_lists[i]),
					      &resources);
	VALUE_FOR(object, value_get(j->facts, "deletions"))
		note_deletion(j->a, object, judge_text(j, object, "resource"), &resources);
	for (size_t i = 0; i < j->found.count; i++) {
		struct finding *f = &j->found.items[i];

		if (f->check == CHECK_FinalizerStuck)
			f->resource = value_get_cstr(j->a, &resources, f->where);
	}
}
