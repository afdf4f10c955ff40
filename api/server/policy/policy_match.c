/* SPDX-License-Identifier: Apache-2.0 */
/* Step: checks whether a policy or binding matches a request
 * (pkg/admission/plugin/policy/matching). */
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/server/policy/policy.h"

static const char *const operations[] = { [OPERATION_CREATE] = "CREATE",
					  [OPERATION_UPDATE] = "UPDATE",
					  [OPERATION_DELETE] = "DELETE",
					  [OPERATION_CONNECT] = "CONNECT" };

const char *policy_operation(enum operation o)
{
	return operations[o];
}

bool policy_is_exempt(const struct admission *ad)
{
	return strcmp(ad->r->at.group, "admissionregistration.k8s.io") == 0;
}

static bool is_namespace(const struct api_request *r)
{
	return r->at.group[0] == '\0' && strcmp(r->at.resource, "namespaces") == 0;
}

static bool list_matches(const struct value *list, const char *text)
{
	for (size_t i = 0; i < value_count(list); i++) {
		if (value_is(value_at(list, i), "*") || value_is(value_at(list, i), text))
			return true;
	}
	return false;
}

/* Patterns: "pods", "pods/status", and either part can be "*". */
static bool resource_matches(const struct value *list, const struct attributes *at)
{
	for (size_t i = 0; i < value_count(list); i++) {
		struct bytes text = value_bytes(value_at(list, i));
		const uint8_t *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);
		struct bytes name =
			BYTES(text.data, slash == NULL ? text.len : (size_t)(slash - text.data));
		struct bytes sub =
			slash == NULL ? BYTES(NULL, 0) : BYTES(slash + 1, text.len - name.len - 1);

		if ((bytes_eq_str(name, "*") || bytes_eq_str(name, at->resource)) &&
		    (bytes_eq_str(sub, "*") || bytes_eq_str(sub, at->subresource)))
			return true;
	}
	return false;
}

static bool scope_matches(const struct value *scope, const struct api_request *r)
{
	bool namespaced = r->at.ns[0] != '\0' && !is_namespace(r);

	if (value_is(scope, "Namespaced"))
		return namespaced;
	return value_is(scope, "Cluster") ? !namespaced : true;
}

/* version: NULL: any. */
static bool rule_matches(const struct admission *ad, const struct value *rule, const char *version)
{
	const struct api_request *r = ad->r;
	const struct value *names = value_get(rule, "resourceNames");
	const char *name = r->at.name;

	if (name[0] == '\0')
		name = metadata_name(r->a, &r->object);
	return list_matches(value_get(rule, "operations"), operations[ad->operation]) &&
	       list_matches(value_get(rule, "apiGroups"), r->at.group) &&
	       (version == NULL || list_matches(value_get(rule, "apiVersions"), version)) &&
	       resource_matches(value_get(rule, "resources"), &r->at) &&
	       scope_matches(value_get(rule, "scope"), r) &&
	       (value_count(names) == 0 || list_matches(names, name));
}

bool policy_rules_match(const struct admission *ad, const struct value *rules, const char *version)
{
	for (size_t i = 0; i < value_count(rules); i++) {
		if (rule_matches(ad, value_at(rules, i), version))
			return true;
	}
	return false;
}

static bool selector_matches(struct arena *a, const struct value *selector,
			     const struct value *object)
{
	struct selector *s = NULL;
	struct err *e = selector_from_value(a, selector, &s);
	bool matches = e == NULL && selector_match_labels(s, metadata_labels(object));

	err_free(e);
	return matches;
}

static bool namespace_matches(const struct admission *ad, const struct value *selector,
			      const struct value *ns)
{
	const struct api_request *r = ad->r;

	if (value_count(selector) == 0)
		return true;
	if (is_namespace(r))
		return selector_matches(r->a, selector,
					r->object.type != VALUE_NULL ? &r->object : &r->old);
	return r->at.ns[0] == '\0' || selector_matches(r->a, selector, ns);
}

static bool object_matches(const struct admission *ad, const struct value *selector)
{
	const struct api_request *r = ad->r;

	return value_count(selector) == 0 ||
	       (r->object.type != VALUE_NULL && selector_matches(r->a, selector, &r->object)) ||
	       (ad->operation != OPERATION_CREATE && r->old.type != VALUE_NULL &&
		selector_matches(r->a, selector, &r->old));
}

bool policy_selectors_match(const struct admission *ad, const struct value *selectors,
			    const struct value *ns)
{
	return namespace_matches(ad, value_get(selectors, "namespaceSelector"), ns) &&
	       object_matches(ad, value_get(selectors, "objectSelector"));
}

/* A resource has the same objects in all versions, so matchPolicy Equivalent ignores the
 * version. */
bool policy_matches(struct admission *ad, const struct value *c, const struct value *ns)
{
	const char *version =
		value_is(value_get(c, "matchPolicy"), "Exact") ? ad->r->at.version : NULL;
	const struct value *rules = value_get(c, "resourceRules");

	if (c == NULL)
		return true;
	return policy_selectors_match(ad, c, ns) &&
	       !policy_rules_match(ad, value_get(c, "excludeResourceRules"), version) &&
	       (value_count(rules) == 0 || policy_rules_match(ad, rules, version));
}
