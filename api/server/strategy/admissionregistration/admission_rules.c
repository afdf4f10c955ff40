/* SPDX-License-Identifier: Apache-2.0 */
/* step: validation of rules and match conditions of policies and webhooks. */
#include "api/server/strategy/admissionregistration/admission_rules.h"

#include "api/server/strategy/object_meta.h"

#define CONDITIONS_MAX 64

const char *const match_policies[] = { "Equivalent", "Exact", NULL };
const char *const failure_policies[] = { "Fail", "Ignore", NULL };

static void check_operations(struct field_errors *e, const struct field_path *p,
			     const struct value *list)
{
	static const char *const operations[] = {
		"*", "CONNECT", "CREATE", "DELETE", "UPDATE", NULL
	};

	if (value_count(list) == 0)
		bad_required(e, p, "");
	if (value_count(list) > 1 && value_list_has(list, BYTES_STR("*")))
		bad_value(e, p, list, "if '*' is present, must not specify other operations");
	for (EACH(i, list)) {
		if (!text_in(value_bytes(value_at(list, i)), operations))
			bad_unsupported(e, AT(p, i), value_at(list, i), operations);
	}
}

static void check_list(struct field_errors *e, const struct field_path *p, const struct value *list,
		       const char *what)
{
	if (value_count(list) == 0)
		bad_required(e, p, "");
	if (value_count(list) > 1 && value_list_has(list, BYTES_STR("*")))
		bad_value(e, p, list, "if '*' is present, must not specify other %s", what);
}

/* Splits "pods/log" into "pods" and "log". The text must contain a slash. */
static struct bytes split_subresource(struct bytes text, struct bytes *ret_sub)
{
	const uint8_t *slash = memchr(text.data, '/', text.len);
	size_t len = (size_t)(slash - text.data);

	*ret_sub = BYTES(slash + 1, text.len - len - 1);
	return BYTES(text.data, len);
}

/* Resources with all subresources, and subresources of all resources. */
struct covered {
	struct value names, subs; /* Sets. */
};

static void check_covered(struct field_errors *e, const struct field_path *p,
			  struct covered *covered, struct bytes text)
{
	struct bytes sub, name = split_subresource(text, &sub);

	if (value_get_key(&covered->names, name) != NULL)
		bad_text(e, p, text, "if '%.*s/*' is present, must not specify %.*s",
			 BYTES_ARGS(name), BYTES_ARGS(text));
	if (value_get_key(&covered->subs, sub) != NULL)
		bad_text(e, p, text, "if '*/%.*s' is present, must not specify %.*s",
			 BYTES_ARGS(sub), BYTES_ARGS(text));
	if (bytes_eq_str(sub, "*"))
		text_once(e->arena, &covered->names, name);
	if (bytes_eq_str(name, "*"))
		text_once(e->arena, &covered->subs, sub);
}

static void check_resources(struct field_errors *e, const struct field_path *p,
			    const struct value *list)
{
	struct covered covered = { value_object(), value_object() };
	bool plain = false; /* As in Kubernetes, the last entry without a slash decides. */

	if (value_count(list) == 0)
		bad_required(e, p, "");
	for (EACH(i, list)) {
		struct bytes text = value_bytes(value_at(list, i));

		if (text.len == 0)
			bad_required(e, AT(p, i), "");
		else if (memchr(text.data, '/', text.len) != NULL)
			check_covered(e, AT(p, i), &covered, text);
		else
			plain = !bytes_eq_str(text, "*");
	}
	if (value_count(list) > 1 && value_list_has(list, BYTES_STR("*/*")))
		bad_value(e, p, list, "if '*/*' is present, must not specify other resources");
	if (plain && value_list_has(list, BYTES_STR("*")))
		bad_value(e, p, list,
			  "if '*' is present, must not specify other resources without "
			  "subresources");
}

void check_admission_rule(struct field_errors *e, const struct field_path *p,
			  const struct value *rule)
{
	static const char *const scopes[] = { "*", "Cluster", "Namespaced", NULL };
	const struct value *versions = value_get(rule, "apiVersions"),
			   *scope = value_get(rule, "scope");

	check_operations(e, IN(p, "operations"), value_get(rule, "operations"));
	check_list(e, IN(p, "apiGroups"), value_get(rule, "apiGroups"), "API groups");
	check_list(e, IN(p, "apiVersions"), versions, "API versions");
	for (EACH(i, versions)) {
		if (value_empty(value_at(versions, i)))
			bad_required(e, AT(IN(p, "apiVersions"), i), "");
	}
	check_resources(e, IN(p, "resources"), value_get(rule, "resources"));
	if (scope != NULL && !text_in(value_bytes(scope), scopes))
		bad_unsupported(e, IN(p, "scope"), scope, scopes);
}

void check_compiled(struct field_errors *e, const struct field_path *p,
		    struct field_errors *compiled)
{
	const char *path = compiled->count == 0 ? "" : field_path_text(e->arena, p);

	for (; compiled->count > 0; compiled->items++, compiled->count--) {
		const struct field_error *f = compiled->items;

		if (strncmp(f->path, path, strlen(path)) != 0)
			return;
		field_error_add(e, f->type, f->path, f->value, f->detail);
	}
}

void check_match_conditions(struct field_errors *e, const struct field_path *p,
			    const struct value *list, struct field_errors *compiled)
{
	struct value names = value_object();

	if (value_count(list) > CONDITIONS_MAX)
		bad_too_many(e, p, value_count(list), CONDITIONS_MAX);
	for (size_t i = 0; i < min(value_count(list), (size_t)CONDITIONS_MAX); i++) {
		const struct value *v = value_at(list, i), *name = value_get(v, "name");

		if (expression_is_blank(value_get(v, "expression")))
			bad_required(e, IN(AT(p, i), "expression"), "");
		else
			check_compiled(e, IN(AT(p, i), "expression"), compiled);
		if (value_empty(name))
			bad_required(e, IN(AT(p, i), "name"), "");
		else
			check_text(e, IN(AT(p, i), "name"), value_bytes(name), FORMAT_LABEL_KEY);
		if (!value_empty(name) && !text_once(e->arena, &names, value_bytes(name)))
			bad_duplicate(e, IN(AT(p, i), "name"), name);
	}
}

/* ---- policies ---- */

bool expression_is_blank(const struct value *v)
{
	return text_is_blank(value_bytes(v));
}

static void check_named_rule(struct field_errors *e, const struct field_path *p,
			     const struct value *rule)
{
	const struct value *names = value_get(rule, "resourceNames");
	struct value seen = value_object();

	for (EACH(i, names)) {
		name_path_segment(e, field_path_text(e->arena, AT(IN(p, "resourceNames"), i)),
				  value_bytes(value_at(names, i)), false);
		if (!text_once(e->arena, &seen, value_bytes(value_at(names, i))))
			bad_duplicate(e, AT(IN(p, "resourceNames"), i), value_at(names, i));
	}
	check_admission_rule(e, p, rule);
}

void check_match_resources(struct field_errors *e, const struct field_path *p,
			   const struct value *v)
{
	static const char *const lists[] = { "resourceRules", "excludeResourceRules" };
	const struct value *policy = value_get(v, "matchPolicy");

	if (policy == NULL)
		bad_required(e, IN(p, "matchPolicy"), "");
	else if (!text_in(value_bytes(policy), match_policies))
		bad_unsupported(e, IN(p, "matchPolicy"), policy, match_policies);
	check_label_selector(e, IN(p, "namespaceSelector"), value_get(v, "namespaceSelector"),
			     false);
	check_label_selector(e, IN(p, "objectSelector"), value_get(v, "objectSelector"), false);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		const struct value *rules = value_get(v, lists[i]);

		for (EACH(j, rules))
			check_named_rule(e, AT(IN(p, lists[i]), j), value_at(rules, j));
	}
}

/* Accepts "apps/v1" and "v1". */
static void check_api_version(struct field_errors *e, const struct field_path *p, struct bytes text)
{
	const uint8_t *slash = memchr(text.data, '/', text.len);
	struct bytes group = BYTES(text.data, slash == NULL ? 0 : (size_t)(slash - text.data)),
		     version = text;
	const char *wrong;

	if (slash != NULL)
		version = BYTES(slash + 1, text.len - group.len - 1);
	if (version.len > 0 && memchr(version.data, '/', version.len) != NULL) {
		bad_text(e, p, text, "unexpected GroupVersion string: %.*s", BYTES_ARGS(text));
		return;
	}
	wrong = group.len == 0 ? "" : format_joined(e->arena, FORMAT_DNS1123_SUBDOMAIN, group, ",");
	if (wrong[0] != '\0')
		bad_text(e, p, group, "%s", wrong);
	wrong = version.len == 0 ? "version must be specified"
				 : format_joined(e->arena, FORMAT_DNS1035_LABEL, version, ",");
	if (wrong[0] != '\0')
		bad_text(e, p, version.len == 0 ? text : version, "%s", wrong);
}

void check_param_kind(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	const struct value *kind = value_get(v, "kind");
	const char *wrong;

	if (check_required(e, p, v, "apiVersion"))
		check_api_version(e, IN(p, "apiVersion"), value_get_bytes(v, "apiVersion"));
	if (!check_required(e, p, v, "kind"))
		return;
	wrong = format_joined(e->arena, FORMAT_DNS1035_LABEL,
			      lower_case(e->arena, value_bytes(kind)), ",");
	if (wrong[0] != '\0')
		bad_value(e, IN(p, "kind"), kind,
			  "may have mixed case, but should otherwise match: %s", wrong);
}

void check_param_ref(struct field_errors *e, const struct field_path *p, const struct value *ref)
{
	static const char *const actions[] = { "Deny", "Allow", NULL };
	static const char both[] = "name and selector are mutually exclusive";
	const struct value *name = value_get(ref, "name"), *selector = value_get(ref, "selector");

	if (ref == NULL)
		return;
	if (value_empty(name) && selector == NULL)
		bad_required(e, p, "one of name or selector must be specified");
	if (!value_empty(name))
		check_text(e, IN(p, "name"), value_bytes(name), FORMAT_PATH_SEGMENT);
	if (!value_empty(name) && selector != NULL) {
		bad_forbidden(e, IN(p, "name"), "%s", both);
		bad_forbidden(e, IN(p, "selector"), "%s", both);
	}
	check_label_selector(e, IN(p, "selector"), selector, false);
	check_required_enum(e, p, ref, "parameterNotFoundAction", actions);
}
