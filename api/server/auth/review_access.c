/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the three access reviews, which evaluate the authorization of a user (Kubernetes:
 * registry/authorization, apis/authorization/validation).
 */
#include "api/machinery/authorizer_reason.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/review.h"
#include "api/server/credentials/check.h"
#include "api/server/login/login.h"
#include "api/server/strategy/rules.h"
#include "base/limits.h"

/* metadata must be empty; `with_namespace`: except for the namespace. */
static bool is_empty_meta(const struct value *meta, bool with_namespace)
{
	for (size_t i = 0; i < value_member_count(meta); i++) {
		const struct member *m = value_member_at(meta, i);

		if (value_empty(&m->value) || bytes_eq_str(member_key(m), "managedFields"))
			continue;
		if (!with_namespace || !bytes_eq_str(member_key(m), "namespace"))
			return false;
	}
	return true;
}

static void check_field_requirement(struct field_errors *e, const struct field_path *p,
				    const struct value *v)
{
	const struct value *op = value_get(v, "operator"), *values = value_get(v, "values");

	if (value_empty(value_get(v, "key")))
		bad_required(e, IN(p, "key"), "must be specified");
	if ((value_is(op, "In") || value_is(op, "NotIn")) && value_count(values) == 0)
		bad_required(e, IN(p, "values"),
			     "must be specified when `operator` is 'In' or 'NotIn'");
	if ((value_is(op, "Exists") || value_is(op, "DoesNotExist")) && value_count(values) > 0)
		bad_forbidden(e, IN(p, "values"),
			      "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
}

static void check_selector(struct field_errors *e, const struct value *resource, const char *name)
{
	const struct value *selector = value_get(resource, name),
			   *raw = value_get(selector, "rawSelector"),
			   *requirements = value_get(selector, "requirements");
	const struct field_path *p = IN(ROOT("spec.resourceAttributes"), name);

	if (selector == NULL)
		return;
	if (!value_empty(raw) && value_count(requirements) > 0)
		bad_value(e, IN(p, "rawSelector"), raw,
			  "may not specified at the same time as requirements");
	if (value_empty(raw) && value_count(requirements) == 0)
		bad_required(e, IN(p, "requirements"),
			     arena_printf(e->arena,
					  "when spec.resourceAttributes.%s is specified, "
					  "requirements or rawSelector is required",
					  name));
	for (EACH(i, requirements)) {
		const struct field_path *at = AT(IN(p, "requirements"), i);

		if (strcmp(name, "fieldSelector") == 0)
			check_field_requirement(e, at, value_at(requirements, i));
		else
			check_label_requirement(e, at, value_at(requirements, i), false, true);
	}
}

static void path_error(struct field_errors *e, const struct value *path, const char *why)
{
	bad_object(e, ROOT("spec.nonResourceAttributes"),
		   K8S_AUTHORIZATION_V1_NON_RESOURCE_ATTRIBUTES, true, path, why);
}

static void validate_spec(struct api_request *r, bool self, struct field_errors *errors)
{
	const struct value *spec = value_get(&r->object, "spec");
	const struct value *resource = value_get(spec, "resourceAttributes"),
			   *path = value_get(spec, "nonResourceAttributes");

	if (resource != NULL && path != NULL)
		path_error(errors, path,
			   "cannot be specified in combination with resourceAttributes");
	if (resource == NULL && path == NULL)
		field_invalid(errors, "spec.resourceAttributes", NULL,
			      "exactly one of nonResourceAttributes or resourceAttributes must be "
			      "specified");
	if (value_count(value_get(spec, "groups")) > (size_t)LIMIT_REVIEW_GROUPS)
		field_too_many(errors, "spec.groups", value_count(value_get(spec, "groups")),
			       (size_t)LIMIT_REVIEW_GROUPS);
	if (!self && value_get_cstr(r->a, spec, "user")[0] == '\0' &&
	    value_count(value_get(spec, "groups")) == 0)
		field_invalid_text(errors, "spec.user", BYTES("", 0),
				   "at least one of user or group must be specified");
	check_selector(errors, resource, "fieldSelector");
	check_selector(errors, resource, "labelSelector");
}

static void validate_review(struct api_request *r, bool self, bool local,
			    struct field_errors *errors)
{
	const struct value *meta = value_get(&r->object, "metadata");
	const struct value *resource = value_path(&r->object, "spec.resourceAttributes");
	const struct value *path = value_path(&r->object, "spec.nonResourceAttributes");

	validate_spec(r, self, errors);
	if (!is_empty_meta(meta, local))
		field_invalid(errors, "metadata", meta,
			      local ? "must be empty except for namespace" : "must be empty");
	if (!local)
		return;
	if (resource != NULL && strcmp(value_get_cstr(r->a, resource, "namespace"),
				       value_get_cstr(r->a, meta, "namespace")) != 0)
		field_invalid_text(errors, "spec.resourceAttributes.namespace",
				   value_get_bytes(resource, "namespace"),
				   "must match metadata.namespace");
	if (path != NULL)
		path_error(errors, path, "disallowed on this kind of request");
}

/* Converts a selector to text. Requirements that are not an equality are dropped, which only makes
 * the request broader. */
static const char *format_field_selector(struct api_request *r, const struct value *selector)
{
	const struct value *requirements = value_get(selector, "requirements");
	scoped_buf text = { 0 };

	if (value_count(requirements) == 0)
		return value_get_cstr(r->a, selector, "rawSelector");
	VALUE_FOR(one, requirements) {
		const struct value *values = value_get(one, "values");
		struct bytes value = value_bytes(value_at(values, 0));

		if (value_count(values) != 1 || !value_is(value_get(one, "operator"), "In"))
			continue;
		buf_printf(&text, "%s%s=", text.len > 0 ? "," : "",
			   value_get_cstr(r->a, one, "key"));
		for (size_t j = 0; j < value.len; j++) {
			if (strchr(",=\\", value.data[j]) != NULL)
				buf_add_byte(&text, '\\');
			buf_add_byte(&text, value.data[j]);
		}
	}
	return arena_dup(r->a, text.len > 0 ? (const char *)text.data : "", text.len);
}

static struct attributes read_attributes(struct api_request *r)
{
	const struct value *resource = value_path(&r->object, "spec.resourceAttributes");
	const struct value *path = value_path(&r->object, "spec.nonResourceAttributes");
	struct attributes at = ATTRIBUTES_NONE;

	if (resource == NULL) {
		at.path = value_get_cstr(r->a, path, "path");
		at.verb = value_get_cstr(r->a, path, "verb");
		return at;
	}
	at.is_resource = true;
	at.verb = value_get_cstr(r->a, resource, "verb");
	at.ns = value_get_cstr(r->a, resource, "namespace");
	at.group = value_get_cstr(r->a, resource, "group");
	at.version = value_get_cstr(r->a, resource, "version")[0] == '\0'
			     ? "*"
			     : value_get_cstr(r->a, resource, "version");
	at.resource = value_get_cstr(r->a, resource, "resource");
	at.subresource = value_get_cstr(r->a, resource, "subresource");
	at.name = value_get_cstr(r->a, resource, "name");
	at.field_selector = format_field_selector(r, value_get(resource, "fieldSelector"));
	at.label_selector = value_cstr(r->a, value_path(resource, "labelSelector.rawSelector"));
	return at;
}

static struct user read_user(struct api_request *r)
{
	const struct value *spec = value_get(&r->object, "spec"), *extra = value_get(spec, "extra");
	struct rbac_texts groups = rbac_texts_read(r->a, value_get(spec, "groups"));

	return (struct user){
		.name = value_get_cstr(r->a, spec, "user"),
		.uid = value_get_cstr(r->a, spec, "uid"),
		.groups = groups.items,
		.group_count = groups.count,
		.extra = extra == NULL ? value_null() : *extra,
	};
}

/* A review can be about the client of a node's port, whose certificate only a master knows to be revoked. */
static enum decision decide_review(struct api_request *r, struct user *user,
				   const struct attributes *at, const char **ret_reason)
{
	struct api_auth *auth = auth_of(r->server);
	scoped_err struct err *e = NULL;

	if (auth != NULL)
		e = credential_check_subject(auth_credentials(auth), r->a, user,
					     user_node_name(&r->user) != NULL,
					     loop_wall_ms(r->loop) / 1000);
	if (e == NULL)
		return api_authorize(r->server, user, at, r->a, ret_reason);
	*ret_reason = arena_strdup(r->a, e->message);
	return DECISION_DENY;
}

struct err *review_access(struct api_request *r, bool self, bool local)
{
	struct field_errors errors = { .arena = r->a };
	struct value status = value_object();
	const char *reason = "";
	struct attributes at;
	struct user user;
	struct authorizer_reason why;
	enum decision decision;

	validate_review(r, self, local, &errors);
	if (errors.count > 0)
		return status_invalid("authorization.k8s.io", "", "", &errors);
	at = read_attributes(r);
	user = self ? r->user : read_user(r);
	decision = decide_review(r, &user, &at, &reason);
	if (reason == login_unanswered)
		return login_unanswered_error();
	value_set(r->a, &status, "allowed", value_bool(decision == DECISION_ALLOW));
	if (decision == DECISION_DENY)
		value_set(r->a, &status, "denied", value_bool(true));
	why = authorizer_reason_split(r->a, reason);
	if (why.reason[0] != '\0')
		value_set_str(r->a, &status, "reason", why.reason);
	if (why.error[0] != '\0')
		value_set_str(r->a, &status, "evaluationError", why.error);
	value_set(r->a, &r->object, "status", status);
	return NULL;
}
