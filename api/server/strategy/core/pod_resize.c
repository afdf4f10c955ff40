/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the subresources ephemeralcontainers, which can only add containers, and resize, which
 * changes CPU and memory. The strategy has reset all other fields before (pod.c).
 */
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/spec_diff.h"

void validate_ephemeral_containers(const struct value *object, const struct value *old,
				   struct field_errors *e)
{
	const struct value *list = value_path(object, "spec.ephemeralContainers"),
			   *before = value_path(old, "spec.ephemeralContainers");
	const struct field_path *p = ROOT("spec.ephemeralContainers");

	check_object_meta_update(e, object, old);
	check_pod(e, object, old);
	check_pod_annotation_changes(e, object, old);
	if (is_mirror_pod(value_get(object, "metadata"))) {
		bad_forbidden(e, ROOT("[]"), "static pods do not support ephemeral containers");
		return;
	}
	for (EACH(i, before)) {
		const struct value *name = value_get(value_at(before, i), "name");
		const struct value *mine = list_seek(e, list, "name", value_bytes(name));

		if (mine == NULL)
			bad_forbidden(e, p,
				      "existing ephemeral containers \"%s\" may not be removed\n",
				      value_cstr(e->arena, name));
		else if (!semantic_equal(type_builtin(K8S_CORE_V1_EPHEMERAL_CONTAINER),
					 value_at(before, i), mine))
			bad_forbidden(e, p,
				      "existing ephemeral containers \"%s\" may not be changed\n%s",
				      value_cstr(e->arena, name),
				      spec_diff(e->arena, K8S_CORE_V1_EPHEMERAL_CONTAINER,
						value_at(before, i), mine));
	}
}

/* ---- resize ---- */

static bool is_any_removed(const struct value *mine, const struct value *old)
{
	for (EACH(i, old)) {
		if (value_get_key(mine, member_key(value_member_at(old, i))) == NULL)
			return true;
	}
	return false;
}

/* Returns true if resources other than CPU and memory differ. */
static bool is_other_changed(const struct value *mine, const struct value *old)
{
	const struct value *const maps[] = { mine, old };

	for (size_t which = 0; which < 2; which++) {
		for (EACH(i, maps[which])) {
			struct bytes name = member_key(value_member_at(maps[which], i));
			const struct value *a = value_get_key(mine, name),
					   *b = value_get_key(old, name);

			if (!bytes_eq_str(name, "cpu") && !bytes_eq_str(name, "memory") &&
			    (a == NULL || b == NULL || amount_cmp(a, b) != 0))
				return true;
		}
	}
	return false;
}

static bool is_other_resource_changed(const struct value *mine, const struct value *old)
{
	return !semantic_list_equal(type_builtin(K8S_CORE_V1_RESOURCE_CLAIM),
				    value_get(mine, "claims"), value_get(old, "claims")) ||
	       is_other_changed(value_get(mine, "requests"), value_get(old, "requests")) ||
	       is_other_changed(value_get(mine, "limits"), value_get(old, "limits"));
}

static void check_pod_level(struct field_errors *e, const struct value *spec,
			    const struct value *old_spec)
{
	const struct value *mine = value_get(spec, "resources"),
			   *old = value_get(old_spec, "resources");

	if (old != NULL && mine == NULL) {
		bad_forbidden(e, ROOT("spec.resources"), "pod-level resources cannot be removed");
		return;
	}
	if (is_any_removed(value_get(mine, "requests"), value_get(old, "requests")))
		bad_forbidden(e, ROOT("spec.resources.requests"),
			      "pod-level resource requests cannot be removed");
	if (is_any_removed(value_get(mine, "limits"), value_get(old, "limits")))
		bad_forbidden(e, ROOT("spec.resources.limits"),
			      "pod-level resource limits cannot be removed");
	if (is_other_resource_changed(mine, old))
		bad_forbidden(e, ROOT("spec"),
			      "only cpu and memory resources are mutable at pod-level");
}

/* Returns false if the lists contain different containers and cannot be compared. */
static bool check_order(struct field_errors *e, const struct value *spec,
			const struct value *old_spec, const char *list)
{
	const struct value *containers = value_get(spec, list), *old = value_get(old_spec, list);
	const struct field_path *p = IN(ROOT("spec"), list);
	bool same = true;

	if (value_count(containers) != value_count(old)) {
		bad_forbidden(e, p, "%s may not be added or removed on resize", list);
		return false;
	}
	for (EACH(i, old)) {
		if (bytes_eq(value_get_bytes(value_at(containers, i), "name"),
			     value_get_bytes(value_at(old, i), "name")))
			continue;
		bad_forbidden(e, IN(AT(p, i), "name"),
			      "%s may not be renamed or reordered on resize", list);
		same = false;
	}
	return same;
}

static void check_removals(struct field_errors *e, const struct value *spec,
			   const struct value *old_spec, const char *list)
{
	static const struct {
		const char *name, *text;
	} maps[] = { { "requests", "resource requests cannot be removed" },
		     { "limits", "resource limits cannot be removed" } };
	const struct value *containers = value_get(spec, list);

	for (EACH(i, containers)) {
		const struct value *mine = value_get(value_at(containers, i), "resources");
		const struct value *old =
			value_get(value_at(value_get(old_spec, list), i), "resources");

		for (size_t j = 0; j < ARRAY_SIZE(maps); j++) {
			if (is_any_removed(value_get(mine, maps[j].name),
					   value_get(old, maps[j].name)))
				bad_forbidden(e,
					      IN(IN(AT(IN(ROOT("spec"), list), i), "resources"),
						 maps[j].name),
					      "%s", maps[j].text);
		}
	}
}

/* Other fields were reset before (pod.c). */
static bool is_container_changed(const struct value *mine, const struct value *old)
{
	return is_other_resource_changed(value_get(mine, "resources"),
					 value_get(old, "resources")) ||
	       !semantic_list_equal(type_builtin(K8S_CORE_V1_CONTAINER_RESIZE_POLICY),
				    value_get(mine, "resizePolicy"),
				    value_get(old, "resizePolicy"));
}

static void check_changes(struct field_errors *e, const struct value *spec,
			  const struct value *old_spec)
{
	const struct value *containers = value_get(spec, "containers"),
			   *inits = value_get(spec, "initContainers");

	for (EACH(i, containers)) {
		if (is_container_changed(value_at(containers, i),
					 value_at(value_get(old_spec, "containers"), i)))
			bad_forbidden(e, ROOT("spec"), "only cpu and memory resources are mutable");
	}
	for (EACH(i, inits)) {
		const struct value *mine = value_at(inits, i),
				   *old = value_at(value_get(old_spec, "initContainers"), i);
		const struct field_path *p = AT(ROOT("spec.initContainers"), i);

		if (is_container_changed(mine, old))
			bad_forbidden(e, p,
				      "only cpu and memory resources for init or sidecar "
				      "containers are mutable");
		if (!value_is(value_get(mine, "restartPolicy"), "Always") &&
		    list_seek(e, value_get(mine, "resizePolicy"), "restartPolicy",
			      BYTES_STR("RestartContainer")) != NULL &&
		    !semantic_equal(type_builtin(K8S_CORE_V1_RESOURCE_REQUIREMENTS),
				    value_get(mine, "resources"), value_get(old, "resources")))
			bad_forbidden(e, p,
				      "non-sidecar init containers with a resize policy of "
				      "RestartContainer cannot be resized");
	}
}

static bool node_can_resize(const struct value *pod)
{
	const struct value *list = value_path(pod, "status.containerStatuses");

	for (EACH(i, list)) {
		if (value_path(value_at(list, i), "state.running") != NULL)
			return value_get(value_at(list, i), "resources") != NULL;
	}
	return true;
}

void validate_resize(const struct value *object, const struct value *old, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *old_spec = value_get(old, "spec"),
			   *qos = value_path(object, "status.qosClass");
	bool same;

	check_object_meta_update(e, object, old);
	check_pod(e, object, old);
	if (is_mirror_pod(value_get(object, "metadata"))) {
		bad_forbidden(e, ROOT("[]"), "static pods cannot be resized");
		return;
	}
	if (value_is(value_path(spec, "os.name"), "windows")) {
		bad_forbidden(e, ROOT("[]"), "windows pods cannot be resized");
		return;
	}
	if (strcmp(pod_qos_class(e->arena, spec), pod_qos_class(e->arena, old_spec)) != 0)
		bad_value(e, ROOT("spec"), qos,
			  "Pod QOS Class may not change as a result of resizing");
	if (!node_can_resize(old))
		bad_forbidden(e, ROOT("spec"), "Pod running on node without support for resize");
	check_pod_level(e, spec, old_spec);
	same = check_order(e, spec, old_spec, "containers");
	if (!check_order(e, spec, old_spec, "initContainers") || !same)
		return;
	check_removals(e, spec, old_spec, "initContainers");
	check_removals(e, spec, old_spec, "containers");
	check_changes(e, spec, old_spec);
}
