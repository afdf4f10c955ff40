/* SPDX-License-Identifier: Apache-2.0 */
/* step: the containers of a pod, and the objects that they name. */
#include "daemon/client/terminal.h"
#include "health/examine/plan.h"

#define CONTAINERS_MAX 16
#define REFERENCES_MAX 128

struct value health_list_containers(struct arena *a, const struct value *pod)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };
	struct value all = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(c, value_path(pod, lists[i]))
			if (all.len < CONTAINERS_MAX)
				value_append(a, &all, *c);
	return all;
}

struct lister {
	struct arena *a;
	struct bytes container;
	struct value list;
};

static void add_reference(struct lister *l, const char *kind, const char *use,
			  const struct value *source, const struct value *key)
{
	const struct value *name = value_get(source, "name");

	if (name == NULL)
		name = value_get(source, "secretName");
	if (name == NULL || l->list.len == REFERENCES_MAX)
		return;
	value_append(
		l->a, &l->list,
		OBJECT_OF(l->a, { "kind", value_str(kind) }, { "name", *name },
			  { "use", value_str(use) }, { "key", value_text(value_bytes(key)) },
			  { "container", value_text(l->container) },
			  { "optional", value_bool(value_true(value_get(source, "optional"))) }));
}

static void add_variables(struct lister *l, const struct value *container)
{
	VALUE_FOR(from, value_get(container, "envFrom")) {
		add_reference(l, "ConfigMap", "variable", value_get(from, "configMapRef"), NULL);
		add_reference(l, "Secret", "variable", value_get(from, "secretRef"), NULL);
	}
	VALUE_FOR(variable, value_get(container, "env")) {
		const struct value *map = value_path(variable, "valueFrom.configMapKeyRef");
		const struct value *secret = value_path(variable, "valueFrom.secretKeyRef");

		add_reference(l, "ConfigMap", "variable", map, value_get(map, "key"));
		add_reference(l, "Secret", "variable", secret, value_get(secret, "key"));
	}
}

struct value health_list_references(struct arena *a, const struct value *pod)
{
	const struct value containers = health_list_containers(a, pod);
	struct lister l = { a, .list = value_list() };
	struct value volumes = value_object();

	VALUE_FOR(volume, value_path(pod, "spec.volumes"))
		value_set(a, &volumes, value_get_cstr(a, volume, "name"), *volume);
	VALUE_FOR(c, &containers) {
		l.container = value_get_bytes(c, "name");
		add_variables(&l, c);
		VALUE_FOR(mount, value_get(c, "volumeMounts")) {
			const struct value *volume =
				value_get_key(&volumes, value_get_bytes(mount, "name"));
			const struct value *file = value_get(mount, "subPath");
			const char *use = value_empty(file) ? "volume" : "subPath";

			add_reference(&l, "ConfigMap", use, value_get(volume, "configMap"), file);
			add_reference(&l, "Secret", use, value_get(volume, "secret"), file);
		}
	}
	return l.list;
}
