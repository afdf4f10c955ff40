/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the author of an admission policy or binding needs read access to its parameters, because
 * a message or a mutation can reveal them. Kubernetes checks this during validation (authz.go in
 * pkg/registry/admissionregistration), so a refusal is Invalid, and the check cannot be disabled.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/status.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/auth/auth.h"
#include "api/server/custom_kinds.h"
#include "api/server/policy/policy.h"

#define GROUP "admissionregistration.k8s.io"

/* A missing or unknown kind may be defined later, so it needs the right for the resource "*". */
static struct attributes attributes_of_kind(struct api_request *r, const struct value *kind)
{
	const char *api_version = value_get_cstr(r->a, kind, "apiVersion"),
		   *name = value_get_cstr(r->a, kind, "kind"), *slash = strchr(api_version, '/');
	const struct schema_kind *builtin = policy_builtin_kind(api_version, name);
	struct attributes at = ATTRIBUTES_NONE;
	struct custom *custom;

	at.is_resource = true;
	at.group = at.version = at.resource = "*";
	if (kind == NULL)
		return at;
	at.group = slash != NULL ? arena_strndup(r->a, api_version, (size_t)(slash - api_version))
				 : "";
	at.version = slash != NULL ? slash + 1 : api_version;
	if (builtin != NULL) {
		at.resource = schema_string(&schema_builtin, builtin->plural);
		return at;
	}
	custom = api_find_custom(r->server, api_version, name);
	api_keep_custom(r, custom);
	if (custom != NULL)
		at.resource = schema_string(&custom->schema, custom->schema.kinds->plural);
	return at;
}

static bool is_unchanged(struct api_request *r, const char *path)
{
	const struct value *old = value_path(&r->old, path);

	return old != NULL && value_equal(r->a, old, value_path(&r->object, path));
}

static struct err *require_right(struct api_request *r, const struct attributes *at,
				 const char *path)
{
	struct field_errors errors = { .arena = r->a };
	scoped_err struct err *denial = NULL;

	if (api_authorize(r->server, &r->user, at, r->a, NULL) == DECISION_ALLOW)
		return NULL;
	denial = forbidden_error(&r->user, at, "");
	field_forbidden(&errors, path, "the author must be allowed to read the parameters: %s",
			denial->message);
	return status_invalid(GROUP, type_name(r->resource_type), metadata_name(r->a, &r->object),
			      &errors);
}

static struct err *check_policy(struct api_request *r)
{
	const struct value *kind = value_path(&r->object, "spec.paramKind");
	struct attributes at;

	if (kind == NULL || is_unchanged(r, "spec.paramKind"))
		return NULL;
	at = attributes_of_kind(r, kind);
	at.verb = "get";
	at.ns = at.name = "*";
	return require_right(r, &at, "spec.paramKind");
}

static struct err *check_binding(struct admission *ad, const char *policies_prefix)
{
	struct api_request *r = ad->r;
	const struct value *ref = value_path(&r->object, "spec.paramRef");
	struct attributes at;
	struct value policy;

	/* Wider matching or other actions may also show the parameters to the author. */
	if (ref == NULL || is_unchanged(r, "spec"))
		return NULL;
	TRY(admission_lookup(ad, &policy, "%s%s", policies_prefix,
			     value_cstr(r->a, value_path(&r->object, "spec.policyName"))));
	at = attributes_of_kind(r, value_path(&policy, "spec.paramKind"));
	at.ns = value_get_cstr(r->a, ref, "namespace");
	at.name = value_get_cstr(r->a, ref, "name");
	at.verb = at.name[0] != '\0' ? "get" : "list";
	return require_right(r, &at, "spec.paramRef");
}

static bool is_write_of(const struct admission *ad, const char *resource)
{
	return admission_is(ad, OPERATION_CREATE, GROUP, resource) ||
	       admission_is(ad, OPERATION_UPDATE, GROUP, resource);
}

struct err *policy_param_access_validate(struct admission *ad)
{
	if (strcmp(ad->r->at.group, GROUP) != 0)
		return NULL;
	if (is_write_of(ad, "validatingadmissionpolicies") ||
	    is_write_of(ad, "mutatingadmissionpolicies"))
		return check_policy(ad->r);
	if (is_write_of(ad, "validatingadmissionpolicybindings"))
		return check_binding(ad, KEYS_VALIDATING_POLICIES);
	if (is_write_of(ad, "mutatingadmissionpolicybindings"))
		return check_binding(ad, KEYS_MUTATING_POLICIES);
	return NULL;
}
