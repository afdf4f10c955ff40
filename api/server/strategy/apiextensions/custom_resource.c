/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of custom resources (apiextensions-apiserver, pkg/registry/customresource):
 * metadata, the schema of the definition, the paths of the scale subresource, embedded objects,
 * lists of type set and map, and CEL rules. CEL rules run only on structurally valid objects.
 */
#include "api/server/strategy/apiextensions/custom_resource.h"

#include "api/machinery/custom/custom.h"
#include "api/machinery/custom/custom_rules.h"
#include "api/machinery/go_print.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/rules.h"

/* ---- embedded objects ---- */

static void check_api_version(struct field_errors *e, const char *path, const struct value *v)
{
	struct bytes text = value_bytes(v);
	size_t slashes = 0;

	if (v->type != VALUE_STRING) {
		field_invalid(e, path, v, "must be a string");
		return;
	}
	for (size_t i = 0; i < text.len; i++)
		slashes += text.data[i] == '/';
	if (text.len == 0)
		field_invalid(e, path, v, "must not be empty");
	else if (slashes > 1)
		field_invalid(e, path, v, "unexpected GroupVersion string: %.*s", BYTES_ARGS(text));
}

static void check_kind(struct field_errors *e, const char *path, const struct value *v)
{
	const char *wrong;

	if (v->type != VALUE_STRING) {
		field_invalid(e, path, v, "must be a string");
		return;
	}
	if (v->len == 0) {
		field_invalid(e, path, v, "must not be empty");
		return;
	}
	wrong = format_joined(e->arena, FORMAT_DNS1035_LABEL, lower_case(e->arena, value_bytes(v)),
			      ",");
	if (wrong[0] != '\0')
		field_invalid(e, path, v, "may have mixed case, but should otherwise match: %s",
			      wrong);
}

/* Errors have paths relative to the object. */
static void check_own_meta(struct field_errors *e, const struct value *v)
{
	const struct value *api_version = value_get(v, "apiVersion"), *kind = value_get(v, "kind"),
			   *meta = value_get(v, "metadata");
	struct value named;

	if (api_version == NULL)
		field_required(e, "apiVersion", "");
	else
		check_api_version(e, "apiVersion", api_version);
	if (kind == NULL)
		field_required(e, "kind", "");
	else
		check_kind(e, "kind", kind);
	if (meta == NULL || meta->type != VALUE_OBJECT)
		return;
	named = value_copy(e->arena, meta);
	if (value_empty(value_get(&named, "name")))
		value_set_str(e->arena, &named, "name", "fakename");
	validate_generic_meta(&named, !value_empty(value_get(&named, "namespace")),
			      name_path_segment, "metadata", e);
}

static void check_embedded_object(struct field_errors *e, const struct field_path *p,
				  const struct value *v)
{
	struct field_errors own = { .arena = e->arena };

	check_own_meta(&own, v);
	for (size_t i = 0; i < own.count && !field_errors_full(e); i++) {
		const struct field_error *f = &own.items[i];

		field_error_add(e, f->type, field_path_text(e->arena, IN(p, f->path)), f->value,
				f->detail);
	}
}

void custom_resource_check_embedded(struct field_errors *e, const struct structural *s,
				    const struct field_path *p, const struct value *v)
{
	bool root = p->up == NULL;

	if (s == NULL || field_errors_full(e))
		return;
	if (!root && s->embedded && v->type == VALUE_OBJECT)
		check_embedded_object(e, p, v);
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		custom_resource_check_embedded(e, s->items, AT(p, i), value_item(v, i));
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++) {
		struct bytes name = member_key(value_member_at(v, i));
		const struct structural *inner = structural_property(s, name);

		if (root && structural_is_meta(name))
			continue;
		if (inner != NULL)
			custom_resource_check_embedded(e, inner, MEMBER(p, name),
						       &value_member_at(v, i)->value);
		else
			custom_resource_check_embedded(e, s->additional, KEY(p, name),
						       &value_member_at(v, i)->value);
	}
}

/* ---- scale ---- */

static void bad_access(struct field_errors *e, const char *path, const struct value *v,
		       const char *wanted)
{
	scoped_buf shown = { 0 };

	go_print(&shown, v);
	field_invalid_int(e, path, 0, "%s accessor error: %.*s is of the type %s, expected %s",
			  path, BYTES_ARGS(shown), go_type_name(v), wanted);
}

/* path: ".spec.replicas" */
static void check_replicas(struct field_errors *e, const struct value *object, const char *path)
{
	const struct value *v = object;

	for (const char *at = path; *at == '.' && v != NULL && v->type != VALUE_NULL;) {
		size_t n = strcspn(at + 1, ".");

		if (v->type != VALUE_OBJECT) {
			bad_access(e, path, v, "map[string]interface{}");
			return;
		}
		v = value_get_key(v, BYTES(at + 1, n));
		at += n + 1;
	}
	if (path[0] == '\0' || v == NULL || v->type == VALUE_NULL)
		return;
	if (v->type != VALUE_INT)
		bad_access(e, path, v, "int64");
	else if (v->integer < 0)
		field_invalid(e, path, v, "should be a non-negative integer");
	else if (v->integer > INT32_MAX)
		field_invalid(e, path, v, "should be less than or equal to %d", INT32_MAX);
}

static void check_scale(struct field_errors *e, const struct api_request *r, bool status)
{
	const struct schema *s = r->schema;

	if ((r->kind->flags & KIND_SCALE) == 0)
		return;
	if (!status)
		check_replicas(e, &r->object, schema_string(s, r->kind->scale_replicas));
	check_replicas(e, &r->object, schema_string(s, r->kind->scale_ready));
}

/* ---- validation of an object ---- */

void custom_resource_check_kind(struct api_request *r, struct field_errors *e)
{
	const struct value *kind = value_get(&r->object, "kind"),
			   *version = value_get(&r->object, "apiVersion");

	if (!value_empty(kind) && !value_is(kind, type_name(r->resource_type)))
		field_invalid(e, "kind", kind, "must be %s", type_name(r->resource_type));
	if (!value_empty(version) && !value_is(version, r->custom->api_version))
		field_invalid(e, "apiVersion", version, "must be %s", r->custom->api_version);
}

static void check_lists(struct field_errors *e, const struct api_request *r, bool update)
{
	struct field_errors old = { .arena = e->arena };

	/* Violations in the old object are accepted (ratcheting). */
	if (update)
		custom_check_lists(r->custom->root, "", &r->old, &old);
	if (old.count == 0)
		custom_check_lists(r->custom->root, "", &r->object, e);
}

/* Errors after which CEL rules would only repeat the problem. */
static bool has_structural_error(const struct field_errors *e)
{
	for (size_t i = 0; i < e->count; i++) {
		enum field_error_type type = e->items[i].type;

		if (type == FIELD_ERROR_REQUIRED || type == FIELD_ERROR_NOT_SUPPORTED ||
		    type == FIELD_ERROR_TOO_LONG || type == FIELD_ERROR_TOO_MANY ||
		    type == FIELD_ERROR_TYPE_INVALID)
			return true;
	}
	return false;
}

void custom_resource_skip_rules(struct field_errors *e)
{
	field_error_add(e, FIELD_ERROR_INVALID, "<nil>", "null",
			"some validation rules were not checked because the object was "
			"invalid; correct the existing errors to complete validation");
}

static void check_rules(struct field_errors *e, struct api_request *r, bool update)
{
	struct field_errors warnings = { .arena = e->arena };

	if (r->custom->root == NULL || !r->custom->root->has_rules)
		return;
	if (has_structural_error(e)) {
		custom_resource_skip_rules(e);
		return;
	}
	custom_rules_check(r->custom->root, &r->object, update ? &r->old : NULL, e, &warnings);
	for (size_t i = 0; i < warnings.count; i++)
		request_warn(r, "%s: %s", warnings.items[i].path,
			     field_error_text(r->a, &warnings.items[i]));
}

void custom_resource_validate(struct api_request *r, struct field_errors *errors)
{
	const struct value *meta = value_get(&r->object, "metadata");
	const struct structural *root = r->custom->root;
	bool update = r->old.type != VALUE_NULL;
	bool status = update && strcmp(r->at.subresource, "status") == 0;

	custom_resource_check_kind(r, errors);
	if (errors->count > 0)
		return; /* The other rules assume the requested kind. */
	if (update)
		validate_generic_meta_update(meta, value_get(&r->old, "metadata"), "metadata",
					     errors);
	else
		validate_generic_meta(meta, (r->kind->flags & KIND_NAMESPACED) != 0,
				      name_dns_subdomain, "metadata", errors);
	if (status) {
		const struct value *v = value_get(&r->object, "status");

		if (v != NULL)
			custom_check_value(structural_property(root, BYTES_STR("status")), "status",
					   v, value_get(&r->old, "status"), errors);
	} else {
		custom_check_value(root, "", &r->object, update ? &r->old : NULL, errors);
	}
	check_scale(errors, r, status);
	custom_resource_check_embedded(errors, root, ROOT(""), &r->object);
	check_lists(errors, r, update);
	check_rules(errors, r, update);
}
