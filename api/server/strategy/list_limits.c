/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: walks an object beside its schema and notes the lists that are too long. Only if there is
 * one, the stored object is measured too. docs/reference/differences.md repeats the tables.
 */
#include "api/server/strategy/list_limits.h"

#include "base/limits.h"

struct list_name {
	const char *type, *field; /* NULL matches all. */
};

/* These grow with a cluster or an application. Code that reads them needs an index or a limit of its own. */
static const struct list_name long_lists[] = {
	{ NULL, "args" },
	{ NULL, "command" },
	{ NULL, "containers" },
	{ NULL, "initContainers" },
	{ NULL, "ephemeralContainers" },
	{ NULL, "env" },
	{ NULL, "volumeMounts" },
	{ NULL, "hostAliases" },
	{ NULL, "hostnames" },
	{ NULL, "supplementalGroups" },
	{ NULL, "items" },
	{ NULL, "values" },
	{ NULL, "namespaces" },
	{ NULL, "nodeSelectorTerms" },
	{ NULL, "ports" },
	{ NULL, "rules" },
	{ NULL, "subjects" },
	{ NULL, "secrets" },
	{ NULL, "ownerReferences" },
	{ NULL, "managedFields" },
	{ NULL, "images" },
	{ NULL, "enum" },
	{ NULL, "paths" },
	{ NULL, "tls" },
	{ NULL, "hosts" },
	{ NULL, "except" },
	{ NULL, "loadBalancerSourceRanges" },
	{ NULL, "subsets" },
	{ "EndpointSubset", NULL },
	{ "NetworkPolicySpec", NULL },
	{ "NetworkPolicyIngressRule", NULL },
	{ "NetworkPolicyEgressRule", NULL },
	{ "PolicyRule", NULL },
	{ "UncountedTerminatedPods", NULL },
};

/* Each of their items causes a pass over a whole object, or over many objects. */
static const struct list_name short_lists[] = {
	{ NULL, "accessModes" },
	{ NULL, "additionalPrinterColumns" },
	{ NULL, "metrics" },
	{ NULL, "scopes" },
	{ NULL, "topologySpreadConstraints" },
	{ NULL, "volumeClaimTemplates" },
	{ NULL, "x-kubernetes-list-map-keys" },
	{ "CustomResourceDefinitionSpec", "versions" },
	{ "ScopeSelector", "matchExpressions" },
};

struct survey {
	struct arena *arena;
	/* By the names of the lists that are too long: their greatest length, and their limit. */
	struct value lengths, limits;
	struct value resources; /* A set of names. */
};

static bool is_listed(const struct list_name *names, size_t count, struct type t,
		      struct bytes field)
{
	for (size_t i = 0; i < count; i++) {
		if ((names[i].type == NULL || strcmp(names[i].type, type_name(t)) == 0) &&
		    (names[i].field == NULL || bytes_eq_str(field, names[i].field)))
			return true;
	}
	return false;
}

static void note_list(struct survey *s, struct type t, struct bytes field, int64_t length)
{
	int64_t limit = LIMIT_SHORT_LIST_ITEMS;

	if (length <= limit || is_listed(long_lists, ARRAY_SIZE(long_lists), t, field))
		return;
	if (!is_listed(short_lists, ARRAY_SIZE(short_lists), t, field))
		limit = LIMIT_LIST_ITEMS;
	if (length <= limit || length <= value_integer(value_get_key(&s->lengths, field)))
		return;
	value_set_key(s->arena, &s->lengths, field, value_int(length));
	value_set_key(s->arena, &s->limits, field, value_int(limit));
}

static void survey_message(struct survey *s, struct type t, const struct value *object);

static void survey_element(struct survey *s, struct type t, const struct schema_field *f,
			   const struct value *v)
{
	if (f->type == FIELD_MESSAGE)
		survey_message(s, type_of_field(t, f), v);
	else if (f->type == FIELD_SCHEMA_OR_ARRAY || f->type == FIELD_SCHEMA_OR_BOOL)
		survey_message(s, t, v);
}

static void survey_field(struct survey *s, struct type t, const struct schema_field *f,
			 const struct member *m)
{
	if (f->shape == SHAPE_SINGLE) {
		survey_element(s, t, f, &m->value);
		return;
	}
	note_list(s, t, member_key(m), value_item_count(&m->value));
	VALUE_FOR(item, &m->value)
		survey_element(s, t, f, item);
	for (uint32_t i = 0; i < value_member_count(&m->value); i++) {
		const struct member *entry = value_member_at(&m->value, i);

		if (f->type == FIELD_QUANTITY)
			value_set_key(s->arena, &s->resources, member_key(entry), value_null());
		survey_element(s, t, f, &entry->value);
	}
}

static void survey_message(struct survey *s, struct type t, const struct value *object)
{
	for (uint32_t i = 0; i < value_member_count(object); i++) {
		const struct member *m = value_member_at(object, i);
		const struct schema_field *f;
		uint16_t slot = m->slot;

		if (value_count(&m->value) == 0)
			continue;
		f = type_find_hinted(t, member_key(m), &slot);
		if (f != NULL)
			survey_field(s, t, f, m);
	}
}

static struct survey survey_object(struct arena *a, struct type t, const struct value *object)
{
	struct survey s = { a, value_object(), value_object(), value_object() };

	if (t.schema == &schema_builtin)
		survey_message(&s, t, object);
	else
		survey_message(&s, type_builtin(K8S_META_V1_OBJECT_META),
			       value_get(object, "metadata"));
	return s;
}

struct err *list_limits_check(struct arena *a, struct type t, const struct value *old,
			      const struct value *object)
{
	const struct survey now = survey_object(a, t, object);
	const bool many_resources = now.resources.len > LIMIT_OBJECT_RESOURCES;
	struct survey before;

	if (now.lengths.len == 0 && !many_resources)
		return NULL;
	before = survey_object(a, t, old);
	for (uint32_t i = 0; i < value_member_count(&now.lengths); i++) {
		const struct member *m = value_member_at(&now.lengths, i);
		const struct bytes name = member_key(m);

		if (m->value.integer > value_integer(value_get_key(&before.lengths, name)))
			return err_new(ERR_TOO_LARGE, "the list %.*s has more than %lld items",
				       BYTES_ARGS(name),
				       (long long)value_integer(value_get_key(&now.limits, name)));
	}
	if (many_resources && now.resources.len > before.resources.len)
		return err_new(ERR_TOO_LARGE, "the object names more than %lld different resources",
			       (long long)LIMIT_OBJECT_RESOURCES);
	return NULL;
}
