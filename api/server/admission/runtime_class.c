/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: RuntimeClass. Sets overhead, node selector and tolerations of a pod from its RuntimeClass
 * (KEP-585, KEP-688), and rejects a different overhead.
 */
#include "api/machinery/defaults.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/strategy/semantic.h"
#include "base/cause/cause.h"

static bool is_pod_with_class(const struct admission *ad)
{
	return admission_is(ad, OPERATION_CREATE, "", "pods") &&
	       value_path(&ad->r->object, "spec.runtimeClassName") != NULL;
}

static struct err *find_class(struct admission *ad, struct value *ret)
{
	struct api_request *r = ad->r;
	const char *name = value_cstr(r->a, value_path(&r->object, "spec.runtimeClassName"));

	TRY(admission_lookup(ad, ret, KEYS_RUNTIME_CLASSES "%s", name));
	if (ret->type != VALUE_NULL)
		return NULL;
	return err_because(
		CAUSE(RuntimeClassMissing),
		admission_forbid(ad, "pod rejected: RuntimeClass \"%s\" not found", name));
}

static struct err *merge_selector(struct admission *ad, struct value *spec,
				  const struct value *wanted)
{
	struct api_request *r = ad->r;
	struct value *selector;

	if (value_count(wanted) == 0)
		return NULL;
	selector = value_need_object(r->a, spec, "nodeSelector");
	for (uint32_t i = 0; i < value_member_count(wanted); i++) {
		struct bytes key = member_key(value_member_at(wanted, i));
		const struct value *v = &value_member_at(wanted, i)->value;
		const struct value *own = value_get_key(selector, key);

		if (own != NULL && !bytes_eq(value_bytes(own), value_bytes(v)))
			return admission_forbid(
				ad,
				"conflict: runtimeClass.scheduling.nodeSelector[%.*s] "
				"= %s; pod.spec.nodeSelector[%.*s] = %s",
				BYTES_ARGS(key), value_cstr(r->a, v), BYTES_ARGS(key),
				value_cstr(r->a, own));
		value_set_key(r->a, selector, key, *v);
	}
	return NULL;
}

/* Returns true if `wide` tolerates at least the taints that `t` tolerates
 * (tolerations.isSuperset). */
static bool is_superset(struct arena *a, const struct value *wide, const struct value *t)
{
	const struct value *seconds = value_get(wide, "tolerationSeconds");
	const struct value *own = value_get(t, "tolerationSeconds");
	bool exists = value_is(value_get(wide, "operator"), "Exists");

	if (value_equal(a, wide, t))
		return true;
	if (!value_same_text(wide, t, "key") && !(exists && value_empty(value_get(wide, "key"))))
		return false;
	if (!value_same_text(wide, t, "effect") && !value_empty(value_get(wide, "effect")))
		return false;
	if (value_is(value_get(wide, "effect"), "NoExecute") && seconds != NULL &&
	    (own == NULL || own->integer > seconds->integer))
		return false;
	return exists ||
	       (!value_is(value_get(t, "operator"), "Exists") && value_same_text(wide, t, "value"));
}

#define COMPARED_MAX 512

/* Merges the tolerations of pod and class without redundant ones. Of equal ones the first is
 * kept. */
static void merge_tolerations(struct arena *a, struct value *spec, const struct value *more)
{
	struct value *own = value_need_list(a, spec, "tolerations");
	struct value merged = value_list();

	for (uint32_t i = 0; i < value_item_count(more); i++)
		value_append(a, own, value_copy(a, value_item(more, i)));
	/* The comparison takes quadratic time, and redundant tolerations are harmless. */
	if (own->len > COMPARED_MAX)
		return;
	for (uint32_t i = 0; i < value_item_count(own); i++) {
		bool covered = false;

		for (uint32_t j = 0; j < value_item_count(&merged) && !covered; j++)
			covered = is_superset(a, value_item(&merged, j), value_item(own, i));
		for (uint32_t j = i + 1; j < value_item_count(own) && !covered; j++)
			covered = !value_equal(a, value_item(own, j), value_item(own, i)) &&
				  is_superset(a, value_item(own, j), value_item(own, i));
		if (!covered)
			value_append(a, &merged, *value_item(own, i));
	}
	*own = merged;
}

/* The overhead as a pod stores it, rounded to thousandths, in a message that can be compared. */
static struct value as_limits(struct arena *a, const struct value *overhead)
{
	struct value resources = value_object();

	value_set(a, &resources, "limits", value_copy(a, overhead));
	defaults_apply(&(struct defaults){ .arena = a },
		       type_builtin(K8S_CORE_V1_RESOURCE_REQUIREMENTS), &resources);
	return resources;
}

static bool is_same_overhead(struct arena *a, const struct value *of_pod,
			     const struct value *of_class)
{
	const struct value given = as_limits(a, of_pod), wanted = as_limits(a, of_class);

	return semantic_equal(type_builtin(K8S_CORE_V1_RESOURCE_REQUIREMENTS), &given, &wanted);
}

struct err *runtime_class_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct value *spec = value_get(&r->object, "spec"), runtime_class;
	const struct value *overhead;

	if (!is_pod_with_class(ad))
		return NULL;
	TRY(find_class(ad, &runtime_class));
	overhead = value_path(&runtime_class, "overhead.podFixed");
	if (overhead != NULL) {
		if (!value_empty(value_get(spec, "overhead")) &&
		    !is_same_overhead(r->a, value_get(spec, "overhead"), overhead))
			return admission_forbid(ad, "pod rejected: Pod's Overhead doesn't match "
						    "RuntimeClass's defined Overhead");
		value_set(r->a, spec, "overhead", value_copy(r->a, overhead));
	}
	TRY(merge_selector(ad, spec, value_path(&runtime_class, "scheduling.nodeSelector")));
	if (value_count(value_path(&runtime_class, "scheduling.tolerations")) > 0)
		merge_tolerations(r->a, spec, value_path(&runtime_class, "scheduling.tolerations"));
	return NULL;
}

struct err *runtime_class_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	const struct value *own = value_path(&r->object, "spec.overhead"), *overhead = NULL;
	struct value runtime_class;

	if (!admission_is(ad, OPERATION_CREATE, "", "pods"))
		return NULL;
	if (is_pod_with_class(ad)) {
		TRY(find_class(ad, &runtime_class));
		overhead = value_path(&runtime_class, "overhead.podFixed");
	}
	if (overhead == NULL && own != NULL)
		return admission_forbid(ad, "pod rejected: Pod Overhead set without corresponding "
					    "RuntimeClass defined Overhead");
	if (overhead != NULL && (own == NULL || !is_same_overhead(r->a, own, overhead)))
		return admission_forbid(ad, "pod rejected: Pod's Overhead doesn't match "
					    "RuntimeClass's defined Overhead");
	return NULL;
}
