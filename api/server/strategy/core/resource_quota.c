/* SPDX-License-Identifier: Apache-2.0 */
/* step: ResourceQuota. admission/resource_quota.c enforces it. */
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/strategies.h"

static const char *const scopes[] = { "Terminating",
				      "NotTerminating",
				      "BestEffort",
				      "NotBestEffort",
				      "PriorityClass",
				      "VolumeAttributesClass",
				      "CrossNamespacePodAffinity",
				      NULL };

static bool has_slash(struct bytes t)
{
	return t.len > 0 && memchr(t.data, '/', t.len) != NULL;
}

static void check_amounts(struct field_errors *e, const struct field_path *p,
			  const struct value *map)
{
	for (EACH(i, map)) {
		struct bytes name = member_key(value_member_at(map, i));
		const struct field_path *at = KEY(p, name);

		check_resource_name(e, at, name);
		if (!has_slash(name) && !resource_is_standard_quota(name))
			bad_text(e, at, name, "must be a standard resource for quota");
		check_resource_amount(e, at, name, &value_member_at(map, i)->value);
	}
}

/* Returns true if the resource can be used with the scope. */
static bool scope_fits(const struct value *scope, struct bytes name)
{
	static const char *const of_ending[] = { "cpu",
						 "memory",
						 "ephemeral-storage",
						 "requests.cpu",
						 "requests.memory",
						 "requests.ephemeral-storage",
						 "limits.cpu",
						 "limits.memory",
						 "limits.ephemeral-storage",
						 "pods",
						 NULL };
	static const char *const of_best_effort[] = { "pods", NULL };
	static const char *const of_pods[] = { "pods",
					       "cpu",
					       "memory",
					       "requests.cpu",
					       "requests.memory",
					       "limits.cpu",
					       "limits.memory",
					       "ephemeral-storage",
					       "requests.ephemeral-storage",
					       "limits.ephemeral-storage",
					       NULL };
	static const char *const of_claims[] = { "persistentvolumeclaims", "requests.storage",
						 NULL };

	if (value_is(scope, "BestEffort"))
		return text_in(name, of_best_effort);
	if (value_is(scope, "Terminating") || value_is(scope, "NotTerminating"))
		return text_in(name, of_ending);
	if (value_is(scope, "VolumeAttributesClass"))
		return text_in(name, of_claims);
	return text_in(name, of_pods);
}

/* Returns the names that can be invalid for a scope. They are few, except for huge pages, of which
 * the first is already invalid for every scope, so that long lists are checked fast. */
static struct value standard_names(struct arena *a, const struct value *hard)
{
	struct value names = value_object();

	for (EACH(i, hard)) {
		if (resource_is_standard_quota(member_key(value_member_at(hard, i))))
			value_add_member(a, &names, member_key(value_member_at(hard, i)), SLOT_NONE,
					 value_null());
	}
	return names;
}

static bool fits_all(const struct value *scope, const struct value *names)
{
	if (!text_in(value_bytes(scope), scopes))
		return true;
	for (EACH(i, names)) {
		if (!scope_fits(scope, member_key(value_member_at(names, i))))
			return false;
	}
	return true;
}

static bool has_scope(const struct value *list, const char *member, const char *scope)
{
	return member == NULL ? value_list_has(list, BYTES_STR(scope))
			      : list_find(list, member, BYTES_STR(scope)) != NULL;
}

static bool has_conflicting_scopes(const struct value *list, const char *member)
{
	return (has_scope(list, member, "BestEffort") &&
		has_scope(list, member, "NotBestEffort")) ||
	       (has_scope(list, member, "Terminating") &&
		has_scope(list, member, "NotTerminating"));
}

static void check_scopes(struct field_errors *e, const struct value *spec)
{
	const struct value *list = value_get(spec, "scopes");
	const struct value names = standard_names(e->arena, value_get(spec, "hard"));
	const struct field_path *p = ROOT("spec.scopes");

	for (EACH(i, list)) {
		if (!text_in(value_bytes(value_at(list, i)), scopes))
			bad_value(e, p, list, "unsupported scope");
		if (!fits_all(value_at(list, i), &names))
			bad_value(e, p, list, "unsupported scope applied to resource");
	}
	if (has_conflicting_scopes(list, NULL))
		bad_value(e, p, list, "conflicting scopes");
}

static bool takes_values(const struct value *scope)
{
	return value_is(scope, "PriorityClass") || value_is(scope, "VolumeAttributesClass");
}

static void check_selector_item(struct field_errors *e, const struct field_path *p,
				const struct value *spec, const struct value *names,
				const struct value *item)
{
	const struct value *scope = value_get(item, "scopeName"), *op = value_get(item, "operator"),
			   *values = value_get(item, "values");

	bool known = text_in(value_bytes(scope), scopes);

	if (!known)
		bad_text(e, IN(p, "scopeName"), value_bytes(scope), "unsupported scope");
	if (!fits_all(scope, names))
		bad_object(e, p, K8S_CORE_V1_SCOPE_SELECTOR, true, value_get(spec, "scopeSelector"),
			   "unsupported scope applied to resource");
	if (known && !takes_values(scope) && !value_is(op, "Exists"))
		bad_value(e, IN(p, "operator"), op,
			  "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, "
			  "ResourceQuotaScopeNotTerminating, "
			  "ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or "
			  "ResourceQuotaScopeCrossNamespacePodAffinity");
	if (value_is(op, "In") || value_is(op, "NotIn")) {
		if (value_count(values) == 0)
			bad_required(e, IN(p, "values"),
				     "must be at least one value when `operator` is 'In' or "
				     "'NotIn' for scope selector");
	} else if (value_is(op, "Exists") || value_is(op, "DoesNotExist")) {
		if (value_count(values) > 0)
			bad_value(e, IN(p, "values"), values,
				  "must be no value when `operator` is 'Exist' or 'DoesNotExist' "
				  "for scope selector");
	} else {
		bad_value(e, IN(p, "operator"), text_or_empty(op), "not a valid selector operator");
	}
}

static void check_scope_selector(struct field_errors *e, const struct value *spec)
{
	static const struct value none = { .type = VALUE_NULL };
	const struct value *list = value_path(spec, "scopeSelector.matchExpressions"),
			   *own = value_get(spec, "scopes");
	const struct value names = standard_names(e->arena, value_get(spec, "hard"));
	const struct field_path *p = ROOT("spec.scopeSelector.matchExpressions");

	for (EACH(i, list))
		check_selector_item(e, p, spec, &names, value_at(list, i));
	if (has_conflicting_scopes(list, "scopeName"))
		bad_value(e, p, own != NULL ? own : &none, "conflicting scopes");
}

static void check_quota(struct field_errors *e, const struct value *object)
{
	const struct value *spec = value_get(object, "spec");

	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_amounts(e, ROOT("spec.hard"), value_get(spec, "hard"));
	check_scopes(e, spec);
	check_scope_selector(e, spec);
}

static void validate_quota(const struct value *object, struct field_errors *e)
{
	check_quota(e, object);
	check_amounts(e, ROOT("status.hard"), value_path(object, "status.hard"));
	check_amounts(e, ROOT("status.used"), value_path(object, "status.used"));
}

static bool is_subset(struct arena *a, const struct value *part, const struct value *whole)
{
	struct value set = value_object();

	VALUE_FOR(item, whole)
		value_set_key(a, &set, value_bytes(item), value_null());
	VALUE_FOR(item, part) {
		if (value_get_key(&set, value_bytes(item)) == NULL)
			return false;
	}
	return true;
}

static void validate_quota_update(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	static const struct value none = { .type = VALUE_NULL };
	const struct value *mine = value_path(object, "spec.scopes");
	const struct value *before = value_path(old, "spec.scopes");

	check_object_meta_update(e, object, old);
	check_amounts(e, ROOT("spec.hard"), value_path(object, "spec.hard"));
	check_scopes(e, value_get(object, "spec"));
	check_scope_selector(e, value_get(object, "spec"));
	if (!is_subset(e->arena, mine, before) || !is_subset(e->arena, before, mine))
		bad_value(e, ROOT("spec.scopes"), mine != NULL ? mine : &none, IMMUTABLE);
}

static void validate_quota_status(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_amounts(e, ROOT("status.hard"), value_path(object, "status.hard"));
	check_amounts(e, ROOT("status.used"), value_path(object, "status.used"));
}

const struct strategy resource_quota_strategy = {
	.group = "",
	.kind = "ResourceQuota",
	.validate = validate_quota,
	.validate_update = validate_quota_update,
	.validate_status = validate_quota_status,
};
