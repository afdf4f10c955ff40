/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: Priority. Sets priority and preemptionPolicy of a pod from its PriorityClass or the global
 * default, and allows only one global default.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "base/cause/cause.h"

struct chosen {
	const char *name;
	int64_t value;
	const char *policy;
	bool found;
};

static void select_class(struct admission *ad, struct chosen *c, const struct value *priority_class)
{
	const struct value *policy = value_get(priority_class, "preemptionPolicy");

	c->found = true;
	c->name = metadata_name(ad->r->a, priority_class);
	c->value = value_integer(value_get(priority_class, "value"));
	c->policy = value_empty(policy) ? "PreemptLowerPriority" : value_cstr(ad->r->a, policy);
}

struct search {
	struct admission *ad;
	struct chosen *chosen;
};

/* If there are several global defaults, the one with the lowest value is used. */
static bool visit_class(void *data, const char *key, int64_t revision, struct value *priority_class)
{
	struct search *s = data;

	if (value_true(value_get(priority_class, "globalDefault")) &&
	    (!s->chosen->found ||
	     value_integer(value_get(priority_class, "value")) < s->chosen->value))
		select_class(s->ad, s->chosen, priority_class);
	return true;
}

static struct err *find_class(struct admission *ad, const char *name, struct chosen *c)
{
	struct search search = { ad, c };
	struct value priority_class;

	if (name[0] == '\0')
		return admission_each(ad, KEYS_PRIORITY_CLASSES, visit_class, &search);
	TRY(admission_lookup(ad, &priority_class, KEYS_PRIORITY_CLASSES "%s", name));
	if (priority_class.type == VALUE_NULL)
		return err_because(
			CAUSE(PriorityClassMissing),
			admission_forbid(ad, "no PriorityClass with name %s was found", name));
	select_class(ad, c, &priority_class);
	return NULL;
}

static struct err *set_pod_priority(struct admission *ad, const struct chosen *c,
				    struct value *spec)
{
	struct api_request *r = ad->r;
	const struct value *given = value_get(spec, "priority"),
			   *policy = value_get(spec, "preemptionPolicy");

	if (given != NULL && value_integer(given) != c->value)
		return admission_forbid(ad,
					"the integer value of priority (%lld) must not be provided "
					"in pod spec; priority admission controller "
					"computed %lld from the given PriorityClass name",
					(long long)value_integer(given), (long long)c->value);
	if (policy != NULL && !value_is(policy, c->policy))
		return admission_forbid(ad,
					"the string value of PreemptionPolicy (%s) must not be "
					"provided in pod spec; priority admission "
					"controller computed %s from the given PriorityClass name",
					value_cstr(r->a, policy), c->policy);
	value_set(r->a, spec, "priority", value_int(c->value));
	value_set_str(r->a, spec, "preemptionPolicy", c->policy);
	if (c->found)
		value_set_str(r->a, spec, "priorityClassName", c->name);
	return NULL;
}

struct err *priority_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct chosen c = { .policy = "PreemptLowerPriority" };
	struct value *spec;

	if (admission_is(ad, OPERATION_UPDATE, "", "pods")) {
		static const char *const kept[] = { "priority", "preemptionPolicy" };

		spec = value_need_object(r->a, &r->object, "spec");
		for (size_t i = 0; i < ARRAY_SIZE(kept); i++) {
			const struct value *old = value_get(value_get(&r->old, "spec"), kept[i]);

			if (value_get(spec, kept[i]) == NULL && old != NULL)
				value_set(r->a, spec, kept[i], *old);
		}
		return NULL;
	}
	if (!admission_is(ad, OPERATION_CREATE, "", "pods"))
		return NULL;
	spec = value_need_object(r->a, &r->object, "spec");
	TRY(find_class(ad, value_get_cstr(r->a, spec, "priorityClassName"), &c));
	return set_pod_priority(ad, &c, spec);
}

struct others {
	struct admission *ad;
	const char *name; /* Name of another global default. */
};

static bool visit_default(void *data, const char *key, int64_t revision,
			  struct value *priority_class)
{
	struct others *o = data;
	const struct value *name = value_path(priority_class, "metadata.name");

	if (value_true(value_get(priority_class, "globalDefault")) &&
	    !bytes_eq(value_bytes(name), metadata_name_bytes(&o->ad->r->object)))
		o->name = value_cstr(o->ad->r->a, name);
	return true;
}

struct err *priority_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct others others = { .ad = ad };

	if (!type_eq(r->type, type_builtin(K8S_SCHEDULING_V1_PRIORITY_CLASS)) ||
	    ad->operation == OPERATION_DELETE ||
	    !value_true(value_get(&r->object, "globalDefault")))
		return NULL;
	TRY(admission_each(ad, KEYS_PRIORITY_CLASSES, visit_default, &others));
	if (others.name != NULL)
		return admission_forbid(
			ad,
			"PriorityClass %s is already marked as default. Only one default can exist",
			others.name);
	return NULL;
}
