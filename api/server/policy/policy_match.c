/* SPDX-License-Identifier: Apache-2.0 */
/* step: checks whether a policy or binding matches a request
 * (pkg/admission/plugin/policy/matching). */
#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/server/local.h"
#include "api/server/policy/policy.h"
#include "api/server/verbs/verbs.h"

static const char *const operations[] = { [OPERATION_CREATE] = "CREATE",
					  [OPERATION_UPDATE] = "UPDATE",
					  [OPERATION_DELETE] = "DELETE",
					  [OPERATION_CONNECT] = "CONNECT" };

const char *policy_operation(enum operation o)
{
	return operations[o];
}

/* Kubernetes removes these objects directly from its storage. Their operator may be gone. */
static bool is_cleanup_of_definition(const struct api_request *r)
{
	return r->custom != NULL && r->custom->terminating && api_local_of(r) != NULL &&
	       strcmp(r->at.verb, "deletecollection") == 0 &&
	       strcmp(r->user.name, "system:apiserver") == 0;
}

bool policy_is_exempt(const struct admission *ad)
{
	return strcmp(ad->r->at.group, "admissionregistration.k8s.io") == 0 ||
	       is_cleanup_of_definition(ad->r);
}

static bool is_namespace(const struct api_request *r)
{
	return r->at.group[0] == '\0' && strcmp(r->at.resource, "namespaces") == 0;
}

static bool list_matches(const struct value *list, const char *text)
{
	VALUE_FOR(item, list) {
		if (value_is(item, "*") || value_is(item, text))
			return true;
	}
	return false;
}

/* Patterns: "pods", "pods/status", and either part can be "*". */
static bool resource_matches(const struct value *list, const struct attributes *at)
{
	VALUE_FOR(item, list) {
		struct bytes text = value_bytes(item);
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

/* Everything except group and version. */
static bool rule_matches(const struct admission *ad, const struct value *rule)
{
	const struct api_request *r = ad->r;
	const struct value *names = value_get(rule, "resourceNames");
	const char *name = r->at.name;

	if (name[0] == '\0')
		name = metadata_name(r->a, &r->object);
	return list_matches(value_get(rule, "operations"), operations[ad->operation]) &&
	       resource_matches(value_get(rule, "resources"), &r->at) &&
	       scope_matches(value_get(rule, "scope"), r) &&
	       (value_count(names) == 0 || list_matches(names, name));
}

/* Sets the view if the request's resource is served in this group and version. */
static bool find_view(struct api_request *r, const char *group, const char *version,
		      struct policy_view *ret)
{
	const struct schema *schema;
	struct custom *custom;
	const struct schema_kind *kind =
		api_find_kind(r->server, group, version, r->at.resource, &schema, &custom);

	api_keep_custom(r, custom);
	if (kind == NULL)
		return false;
	/* A Scale has the same type for all versions of the scaled resource. */
	*ret = (struct policy_view){ type_eq(r->type, r->resource_type) ? kind_type(schema, kind)
									: r->type,
				     group, version };
	return true;
}

/* Events are the same objects in two groups. NULL: there is no other group. */
static const char *other_group(const struct attributes *at)
{
	if (strcmp(at->resource, "events") != 0)
		return NULL;
	if (at->group[0] == '\0')
		return "events.k8s.io";
	return strcmp(at->group, "events.k8s.io") == 0 ? "" : NULL;
}

/* The first served version that the rule names. */
static bool find_equivalent(struct api_request *r, const struct value *rule,
			    struct policy_view *ret)
{
	const struct value *groups = value_get(rule, "apiGroups"),
			   *versions = value_get(rule, "apiVersions");
	const char *other = other_group(&r->at);
	const bool has_group = list_matches(groups, r->at.group);

	for (size_t i = 0; has_group && i < value_count(versions); i++) {
		if (find_view(r, r->at.group, value_cstr(r->a, value_at(versions, i)), ret))
			return true;
	}
	return other != NULL && list_matches(groups, other) && list_matches(versions, "v1") &&
	       find_view(r, other, "v1", ret);
}

bool policy_rules_match(const struct admission *ad, const struct value *rules, bool equivalent,
			struct policy_view *ret)
{
	const struct attributes *at = &ad->r->at;

	*ret = (struct policy_view){ ad->r->type, at->group, at->version };
	VALUE_FOR(rule, rules) {
		if (list_matches(value_get(rule, "apiGroups"), at->group) &&
		    list_matches(value_get(rule, "apiVersions"), at->version) &&
		    rule_matches(ad, rule))
			return true;
	}
	for (size_t i = 0; equivalent && i < value_count(rules); i++) {
		if (rule_matches(ad, value_at(rules, i)) &&
		    find_equivalent(ad->r, value_at(rules, i), ret))
			return true;
	}
	return false;
}

/* An invalid selector exempts nothing from its policy or webhook. */
static bool selector_matches(struct arena *a, const struct value *selector,
			     const struct value *object)
{
	struct selector *s = NULL;
	struct err *e = selector_of_guard(a, selector, &s);
	bool matches = e != NULL || selector_match_labels(s, metadata_labels(object));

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

bool policy_matches(struct admission *ad, const struct value *c, const struct value *ns,
		    struct policy_view *ret)
{
	bool equivalent = !value_is(value_get(c, "matchPolicy"), "Exact");
	const struct value *rules = value_get(c, "resourceRules");

	return policy_selectors_match(ad, c, ns) &&
	       !policy_rules_match(ad, value_get(c, "excludeResourceRules"), equivalent, ret) &&
	       (value_count(rules) == 0 || policy_rules_match(ad, rules, equivalent, ret));
}
