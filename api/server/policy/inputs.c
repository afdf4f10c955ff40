/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: inputs of expressions: the objects as JSON, the request as an AdmissionRequest, and the
 * namespace with the fields that Kubernetes exposes.
 */
#include "api/machinery/metadata.h"
#include "api/server/options.h"
#include "api/server/policy/policy.h"
#include "base/limits.h"

enum operation policy_seen_operation(const struct admission *ad)
{
	return strcmp(ad->r->at.subresource, "eviction") == 0 ? OPERATION_CREATE : ad->operation;
}

/* ---- options ---- */

static void set_delete_options(const struct request_options *o, struct arena *a, struct value *v)
{
	struct value *preconditions;

	if (o->grace_period_s >= 0)
		value_set(a, v, "gracePeriodSeconds", value_int(o->grace_period_s));
	if (o->precondition_uid != NULL || o->precondition_revision != NULL) {
		preconditions = value_need_object(a, v, "preconditions");
		if (o->precondition_uid != NULL)
			value_set_str(a, preconditions, "uid", o->precondition_uid);
		if (o->precondition_revision != NULL)
			value_set_str(a, preconditions, "resourceVersion",
				      o->precondition_revision);
	}
	if (o->propagation[0] != '\0')
		value_set_str(a, v, "propagationPolicy", o->propagation);
}

static struct value options_of(const struct admission *ad)
{
	const struct request_options *o = &ad->r->options;
	struct arena *a = ad->r->a;
	enum operation operation = policy_seen_operation(ad);
	struct value v = value_object();

	if (operation == OPERATION_CONNECT)
		return value_null();
	value_set_str(a, &v, "kind",
		      operation == OPERATION_DELETE   ? "DeleteOptions"
		      : operation == OPERATION_CREATE ? "CreateOptions"
						      : "UpdateOptions");
	value_set_str(a, &v, "apiVersion", "meta.k8s.io/v1");
	if (operation == OPERATION_DELETE)
		set_delete_options(o, a, &v);
	if (o->dry_run)
		value_append(a, value_need_list(a, &v, "dryRun"), value_str("All"));
	if (operation == OPERATION_DELETE)
		return v;
	if (o->field_manager[0] != '\0')
		value_set_str(a, &v, "fieldManager", o->field_manager);
	if (o->field_validation != VALIDATION_WARN)
		value_set_str(a, &v, "fieldValidation",
			      o->field_validation == VALIDATION_STRICT ? "Strict" : "Ignore");
	return v;
}

/* ---- request ---- */

static struct value describe_kind(struct arena *a, const char *group, const char *version,
				  const char *key, const char *name)
{
	struct value v = value_object();

	value_set_str(a, &v, "group", group);
	value_set_str(a, &v, "version", version);
	value_set_str(a, &v, key, name);
	return v;
}

static struct value user_of(const struct api_request *r)
{
	struct value v = value_object(), groups = value_list();

	value_set_nonempty(r->a, &v, "username", r->user.name);
	value_set_nonempty(r->a, &v, "uid", r->user.uid);
	for (size_t i = 0; i < r->user.group_count; i++)
		value_append(r->a, &groups, value_str(r->user.groups[i]));
	if (groups.len > 0)
		value_set(r->a, &v, "groups", groups);
	if (value_count(&r->user.extra) > 0)
		value_set(r->a, &v, "extra", r->user.extra);
	return v;
}

struct value *policy_describe(const struct admission *ad, const struct policy_view *view)
{
	const struct api_request *r = ad->r;
	struct arena *a = r->a;
	struct value *v = ARENA_NEW(a, struct value);
	struct value kind = describe_kind(a, type_group(r->type), type_version(r->type), "kind",
					  type_name(r->type));
	struct value resource =
		describe_kind(a, r->at.group, r->at.version, "resource", r->at.resource);
	const char *name = r->at.name, *ns = r->at.ns;

	if (name[0] == '\0')
		name = metadata_name(a, &r->object);
	if (r->at.group[0] == '\0' && strcmp(r->at.resource, "namespaces") == 0)
		ns = name;
	*v = value_object();
	value_set(a, v, "kind",
		  describe_kind(a, type_group(view->type), type_version(view->type), "kind",
				type_name(view->type)));
	value_set(a, v, "requestKind", kind);
	value_set(a, v, "resource",
		  describe_kind(a, view->group, view->version, "resource", r->at.resource));
	value_set(a, v, "requestResource", resource);
	value_set_nonempty(a, v, "subResource", r->at.subresource);
	value_set_nonempty(a, v, "requestSubResource", r->at.subresource);
	value_set_nonempty(a, v, "name", name);
	value_set_nonempty(a, v, "namespace", ns);
	value_set_str(a, v, "operation", policy_operation(policy_seen_operation(ad)));
	value_set(a, v, "userInfo", user_of(r));
	value_set(a, v, "dryRun", value_bool(r->options.dry_run));
	value_set(a, v, "options", options_of(ad));
	return v;
}

/* ---- authorizer ---- */

bool policy_authorize(void *data, const struct value *check, const char **ret_reason)
{
	struct api_request *r = data;
	struct arena *a = r->a;
	const char *path = value_get_cstr(a, check, "path"),
		   *user = value_get_cstr(a, check, "user");
	struct attributes at = { .is_resource = path[0] == '\0',
				 .verb = value_get_cstr(a, check, "verb"),
				 .path = path,
				 .prefix = "",
				 .group = value_get_cstr(a, check, "group"),
				 .version = "*",
				 .ns = value_get_cstr(a, check, "namespace"),
				 .resource = value_get_cstr(a, check, "resource"),
				 .subresource = value_get_cstr(a, check, "subresource"),
				 .name = value_get_cstr(a, check, "name"),
				 .field_selector = value_get_cstr(a, check, "fieldSelector"),
				 .label_selector = value_get_cstr(a, check, "labelSelector") };
	struct user other = r->user;
	const char *groups[3] = { "system:serviceaccounts", NULL, "system:authenticated" };

	if (user[0] != '\0') { /* system:serviceaccount:<namespace>:<name> */
		const char *ns = user + strlen("system:serviceaccount:");

		groups[1] =
			arena_printf(a, "system:serviceaccounts:%.*s", (int)strcspn(ns, ":"), ns);
		other = (struct user){
			.name = user, .uid = "", .groups = groups, .group_count = 3
		};
	}
	return api_authorize(r->server, &other, &at, a, ret_reason) == DECISION_ALLOW;
}

static struct cel_value resource_check(const struct api_request *r)
{
	struct value *check = ARENA_NEW(r->a, struct value);

	*check = value_object();
	value_set_str(r->a, check, "group", r->at.group);
	value_set_str(r->a, check, "resource", r->at.resource);
	value_set_str(r->a, check, "subresource", r->at.subresource);
	value_set_str(r->a, check, "namespace", r->at.ns);
	value_set_str(r->a, check, "name", r->at.name);
	return (struct cel_value){ .kind = CEL_OPAQUE,
				   .opaque = check,
				   .type = cel_resource_check() };
}

/* ---- all inputs ---- */

static struct err *as_json(const struct admission *ad, const struct policy_view *view,
			   const struct value *object, int64_t revision, struct cel_value *ret)
{
	struct arena *a = ad->r->a;
	struct value *copy;

	*ret = (struct cel_value){ .kind = CEL_NULL };
	if (object->type == VALUE_NULL)
		return NULL;
	copy = ARENA_NEW(a, struct value);
	TRY(policy_view_read(ad, view, object, revision, copy));
	TRY(codec_json_form(a, view->type, copy));
	*ret = cel_from_json(a, copy, NULL);
	return NULL;
}

struct err *policy_check_memory(const struct api_request *r)
{
	if (r->a->used <= (size_t)LIMIT_ADMISSION_BYTES)
		return NULL;
	return err_new(ERR_TOO_LARGE, "the object is too large for the number of admission "
				      "webhooks and policies that match it");
}

struct err *policy_inputs(struct admission *ad, const struct policy_view *view,
			  const struct value *ns, struct cel_value inputs[POLICY_INPUTS])
{
	struct api_request *r = ad->r;
	enum operation operation = policy_seen_operation(ad);
	struct value object = r->object;

	TRY(policy_check_memory(r));
	for (size_t i = 0; i < POLICY_INPUTS; i++)
		inputs[i] = (struct cel_value){ .kind = CEL_NULL };
	if (strcmp(r->at.subresource, "eviction") == 0)
		TRY(api_decode_body(r, r->type, &object));
	if (operation != OPERATION_DELETE)
		TRY(as_json(ad, view, &object, 0, &inputs[POLICY_OBJECT]));
	if (operation != OPERATION_CREATE)
		TRY(as_json(ad, view, &r->old, r->old_revision, &inputs[POLICY_OLD_OBJECT]));
	inputs[POLICY_REQUEST] =
		cel_from_json(r->a, policy_describe(ad, view), &policy_request_type);
	inputs[POLICY_NAMESPACE] = cel_from_json(r->a, ns, &policy_namespace_type);
	inputs[POLICY_AUTHORIZER] =
		(struct cel_value){ .kind = CEL_OPAQUE, .type = cel_authorizer() };
	inputs[POLICY_AUTHORIZER_RESOURCE] = resource_check(r);
	return NULL;
}
