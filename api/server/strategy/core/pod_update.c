/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: updates of pods. Images, a shorter deadline, additional tolerations and fewer scheduling
 * gates are allowed, and a narrower node selection while the pod is gated. To check all other
 * fields, the new spec with these fields reset must equal the old one.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/fencing.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/spec_diff.h"

static bool is_same(const struct value *a, const struct value *b)
{
	return a != NULL && b != NULL && bytes_eq(value_bytes(a), value_bytes(b));
}

void check_pod_annotation_changes(struct field_errors *e, const struct value *pod,
				  const struct value *old)
{
	const struct value *mine = metadata_annotations(pod), *before = metadata_annotations(old);
	const struct field_path *p = ROOT("metadata.annotations");

	for (EACH(i, before)) {
		struct bytes key = member_key(value_member_at(before, i));

		if (is_same(value_get_key(mine, key), &value_member_at(before, i)->value))
			continue;
		if (bytes_has_prefix(key, BYTES_STR(APP_ARMOR)))
			bad_forbidden(e, KEY(p, key),
				      "may not remove or update AppArmor annotations");
		if (bytes_eq_str(key, MIRROR))
			bad_forbidden(e, KEY(p, key),
				      "may not remove or update mirror pod annotation");
	}
	for (EACH(i, mine)) {
		struct bytes key = member_key(value_member_at(mine, i));

		if (value_get_key(before, key) != NULL)
			continue;
		if (bytes_has_prefix(key, BYTES_STR(APP_ARMOR)))
			bad_forbidden(e, KEY(p, key), "may not add AppArmor annotations");
		if (bytes_eq_str(key, MIRROR))
			bad_forbidden(e, KEY(p, key), "may not add mirror pod annotation");
	}
	if (fencing_is_requested(pod) != fencing_is_requested(old))
		bad_forbidden(e, KEY(p, BYTES_STR(FENCING_ANNOTATION)),
			      "may not turn fencing on or off for an existing pod");
	check_pod_annotations(e, p, value_get(pod, "metadata"), value_get(pod, "spec"));
}

/* Returns false if the containers cannot be compared. */
static bool check_containers(struct field_errors *e, const struct value *spec,
			     const struct value *old_spec, const char *list)
{
	const struct value *containers = value_get(spec, list);
	const struct field_path *p = IN(ROOT("spec"), list);

	if (value_count(containers) != value_count(value_get(old_spec, list))) {
		bad_forbidden(e, p, "pod updates may not add or remove containers");
		return false;
	}
	for (EACH(i, containers))
		check_required(e, AT(p, i), value_at(containers, i), "image");
	return true;
}

static bool check_deadline(struct field_errors *e, const struct value *spec,
			   const struct value *old_spec)
{
	const struct value *deadline = value_get(spec, "activeDeadlineSeconds"),
			   *old = value_get(old_spec, "activeDeadlineSeconds");
	const struct field_path *p = ROOT("spec.activeDeadlineSeconds");

	if (deadline == NULL) {
		if (old != NULL)
			bad_value(e, p, NULL,
				  "must not update from a positive integer to nil value");
		return true;
	}
	if (value_integer(deadline) < 0 || value_integer(deadline) > INT32_MAX) {
		bad_value(e, p, deadline, "must be between 0 and 2147483647, inclusive");
		return false;
	}
	if (old != NULL && value_integer(old) < value_integer(deadline)) {
		bad_value(e, p, deadline, "must be less than or equal to previous value");
		return false;
	}
	return true;
}

static void check_toleration_changes(struct field_errors *e, const struct value *list,
				     const struct value *old)
{
	struct value now = value_object();

	for (EACH(i, list))
		(void)text_once(e->arena, &now,
				BYTES_STR(toleration_key(e->arena, value_at(list, i))));
	for (EACH(i, old)) {
		if (value_get(&now, toleration_key(e->arena, value_at(old, i))) == NULL) {
			bad_forbidden(e, ROOT("spec.tolerations"),
				      "existing toleration can not be modified except its "
				      "tolerationSeconds");
			return;
		}
	}
	check_tolerations(e, ROOT("spec.tolerations"), list);
}

static void check_gate_changes(struct field_errors *e, const struct value *list,
			       const struct value *old)
{
	for (EACH(i, list)) {
		const struct value *name = value_get(value_at(list, i), "name");

		if (list_seek(e, old, "name", value_bytes(name)) == NULL)
			bad_forbidden(
				e, IN(AT(ROOT("spec.schedulingGates"), i), "name"),
				"only deletion is allowed, but found new scheduling gate '%s'",
				value_cstr(e->arena, name));
	}
}

/* ---- gated pods ---- */

static void check_node_selector_changes(struct field_errors *e, const struct value *mine,
					const struct value *old)
{
	static const struct value nothing = { .type = VALUE_OBJECT };

	for (EACH(i, old)) {
		if (is_same(value_get_key(mine, member_key(value_member_at(old, i))),
			    &value_member_at(old, i)->value))
			continue;
		bad_value(e, ROOT("spec.nodeSelector"), mine != NULL ? mine : &nothing,
			  "only additions to spec.nodeSelector are allowed (no mutations or "
			  "deletions)");
		return;
	}
}

#define TERMS                                                                                      \
	"spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."               \
	"nodeSelectorTerms"

static bool is_term_empty(const struct value *term)
{
	return value_empty(value_get(term, "matchExpressions")) &&
	       value_empty(value_get(term, "matchFields"));
}

/* The requirements of the old term must be a prefix of the new ones. */
static bool is_term_extended(const struct value *term, const struct value *old)
{
	static const char *const lists[] = { "matchExpressions", "matchFields" };

	if (is_term_empty(old)) /* It selects no node, so a requirement would widen it. */
		return is_term_empty(term);
	for (size_t list = 0; list < ARRAY_SIZE(lists); list++) {
		const struct value *before = value_get(old, lists[list]),
				   *after = value_get(term, lists[list]);

		if (value_count(before) > value_count(after))
			return false;
		for (EACH(i, before)) {
			if (!semantic_equal(type_builtin(K8S_CORE_V1_NODE_SELECTOR_REQUIREMENT),
					    value_at(before, i), value_at(after, i)))
				return false;
		}
	}
	return true;
}

static void check_node_affinity_changes(struct field_errors *e, const struct value *pod,
					const struct value *old_pod)
{
	const struct value *terms = value_path(pod, TERMS), *old = value_path(old_pod, TERMS);

	if (value_count(old) == 0)
		return;
	if (value_count(old) != value_count(terms)) {
		bad_object(
			e, ROOT(TERMS), K8S_CORE_V1_NODE_SELECTOR_TERM, true, terms,
			"no additions/deletions to non-empty NodeSelectorTerms list are allowed");
		return;
	}
	for (EACH(i, terms)) {
		if (!is_term_extended(value_at(terms, i), value_at(old, i)))
			bad_object(e, AT(ROOT(TERMS), i), K8S_CORE_V1_NODE_SELECTOR_TERM, true,
				   value_at(terms, i),
				   "only additions are allowed (no mutations or deletions)");
	}
}

/* ---- immutable fields ---- */

static void reset_images(struct arena *a, struct value *spec, const struct value *old_spec,
			 const char *list)
{
	const struct value *containers = value_get(spec, list);

	for (EACH(i, containers))
		value_take(a, value_at(containers, i), value_at(value_get(old_spec, list), i),
			   "image");
}

/* Only node affinity may change, not the rest of the affinity. */
static void reset_node_affinity(struct arena *a, struct value *spec, const struct value *old_spec)
{
	const struct value *old = value_get(old_spec, "affinity");
	struct value *affinity = value_get(spec, "affinity");

	if (value_get(affinity, "nodeAffinity") == NULL && value_get(old, "nodeAffinity") == NULL)
		return;
	if (affinity == NULL)
		affinity = value_need_object(a, spec, "affinity");
	value_take(a, affinity, old, "nodeAffinity");
	if (old == NULL && value_count(affinity) == 0)
		value_remove(spec, "affinity");
}

static struct value reset_mutable_fields(struct arena *a, const struct value *spec,
					 const struct value *old_spec)
{
	static const char *const fields[] = { "activeDeadlineSeconds", "schedulingGates",
					      "tolerations" };
	struct value copy = value_copy(a, spec);

	reset_images(a, &copy, old_spec, "containers");
	reset_images(a, &copy, old_spec, "initContainers");
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		value_take(a, &copy, old_spec, fields[i]);
	if (value_integer(value_get(old_spec, "terminationGracePeriodSeconds")) < 0 &&
	    value_integer(value_get(spec, "terminationGracePeriodSeconds")) == 1)
		value_take(a, &copy, old_spec, "terminationGracePeriodSeconds");
	if (value_count(value_get(old_spec, "schedulingGates")) > 0) {
		value_take(a, &copy, old_spec, "nodeSelector");
		reset_node_affinity(a, &copy, old_spec);
	}
	return copy;
}

void validate_pod_update(const struct value *object, const struct value *old,
			 struct field_errors *e)
{
	static const char text[] = "pod updates may not change fields other than "
				   "`spec.containers[*].image`,`spec.initContainers[*].image`,"
				   "`spec.activeDeadlineSeconds`,`spec.tolerations` (only "
				   "additions to existing tolerations),"
				   "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 "
				   "if it was previously negative)";
	const struct value *spec = value_get(object, "spec"), *old_spec = value_get(old, "spec");
	struct type t = type_builtin(K8S_CORE_V1_POD_SPEC);
	struct value munged;

	check_object_meta_update(e, object, old);
	check_pod(e, object, old);
	check_pod_annotation_changes(e, object, old);
	if (!check_containers(e, spec, old_spec, "containers") ||
	    !check_containers(e, spec, old_spec, "initContainers") ||
	    !check_deadline(e, spec, old_spec))
		return;
	check_toleration_changes(e, value_get(spec, "tolerations"),
				 value_get(old_spec, "tolerations"));
	check_gate_changes(e, value_get(spec, "schedulingGates"),
			   value_get(old_spec, "schedulingGates"));
	if (semantic_equal(t, spec, old_spec))
		return;
	if (value_count(value_get(old_spec, "schedulingGates")) > 0) {
		check_node_selector_changes(e, value_get(spec, "nodeSelector"),
					    value_get(old_spec, "nodeSelector"));
		check_node_affinity_changes(e, object, old);
	}
	munged = reset_mutable_fields(e->arena, spec, old_spec);
	if (!semantic_equal(t, &munged, old_spec))
		bad_forbidden(e, ROOT("spec"), "%s\n%s", text,
			      spec_diff(e->arena, K8S_CORE_V1_POD_SPEC, old_spec, &munged));
}
