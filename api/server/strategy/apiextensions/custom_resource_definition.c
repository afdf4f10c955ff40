/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: CustomResourceDefinition (apiextensions-apiserver, pkg/apis/apiextensions/validation and
 * pkg/registry/customresourcedefinition).
 *
 * Kubernetes validates the internal form of a definition. In it, a part that is equal in all
 * versions moves to the spec, and errors have that path ("spec.validation.openAPIV3Schema").
 */
#include "api/machinery/condition.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"
#include "api/server/strategy/admissionregistration/webhook_rules.h"
#include "api/server/strategy/apiextensions/custom_schema.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/warnings.h"
#include "api/server/verbs/verbs.h"
#include "base/url.h"

#define CLEANUP           "customresourcecleanup.apiextensions.k8s.io"
#define APPROVED          "api-approved.kubernetes.io"
#define SELECTABLE_MAX    8
#define WARNING_BYTES_MAX 256

/* ---- internal form ---- */

enum part { PART_SCHEMA, PART_SUBRESOURCES, PART_COLUMNS, PART_SELECTABLE, PART_COUNT };
static const char *const parts[] = { "schema", "subresources", "additionalPrinterColumns",
				     "selectableFields" };

struct versions {
	const struct value *list;
	bool shared[PART_COUNT]; /* The part is equal in all versions. */
};

static bool is_shared(struct arena *a, const struct value *versions, const char *name)
{
	static const struct value none = { .type = VALUE_NULL };
	const struct value *first = value_get(value_at(versions, 0), name);

	for (size_t i = 1; i < value_count(versions); i++) {
		const struct value *v = value_get(value_at(versions, i), name);

		if (!value_equal(a, first == NULL ? &none : first, v == NULL ? &none : v))
			return false;
	}
	return true;
}

static struct versions compare_versions(struct arena *a, const struct value *list)
{
	struct versions v = { .list = list };

	for (size_t i = 0; i < PART_COUNT; i++)
		v.shared[i] = is_shared(a, list, parts[i]);
	return v;
}

/* Path of a part of a version in the internal form: "spec.validation",
 * "spec.versions[0].schema". */
static const char *path_of_part(struct field_errors *e, const struct versions *versions, size_t i,
				enum part part)
{
	if (versions->shared[part])
		return part == PART_SCHEMA ? "spec.validation"
					   : path_child(e->arena, "spec", parts[part]);
	return path_child(e->arena, path_index(e->arena, "spec.versions", i), parts[part]);
}

/* ---- columns, subresources, selectable fields ---- */

static void check_json_path(struct field_errors *e, const char *path, const struct value *v,
			    const char *parents[2], const char *detail)
{
	struct bytes text = value_bytes(v);

	if (text.len == 0) {
		field_required(e, path, "");
		return;
	}
	if (text.data[0] != '.') {
		field_invalid(e, path, v, "must be a simple json path starting with .");
		return;
	}
	for (size_t i = 0; i < 2 && parents != NULL; i++) {
		if (parents[i] != NULL && bytes_has_prefix(text, BYTES_STR(parents[i])))
			return;
	}
	if (parents != NULL)
		field_invalid(e, path, v, "%s", detail);
}

static void check_column(struct field_errors *e, const char *path, const struct value *v)
{
	static const char *const types[] = {
		"boolean", "date", "integer", "number", "string", NULL
	};
	static const char *const formats[] = { "byte",  "date",  "date-time", "double", "float",
					       "int32", "int64", "password",  NULL };
	const struct value *type = value_get(v, "type"), *format = value_get(v, "format");

	if (value_empty(value_get(v, "name")))
		field_required(e, path_child(e->arena, path, "name"), "");
	if (value_empty(type))
		field_required(e, path_child(e->arena, path, "type"),
			       "must be one of boolean,date,integer,number,string");
	else if (!text_in(value_bytes(type), types))
		field_invalid(e, path_child(e->arena, path, "type"), type,
			      "must be one of boolean,date,integer,number,string");
	if (!value_empty(format) && !text_in(value_bytes(format), formats))
		field_invalid(e, path_child(e->arena, path, "format"), format,
			      "must be one of byte,date,date-time,double,float,int32,int64,"
			      "password");
	check_json_path(e, path_child(e->arena, path, "JSONPath"), value_get(v, "jsonPath"), NULL,
			"");
}

static void check_scale(struct field_errors *e, const char *path, const struct value *scale)
{
	const char *spec[2] = { ".spec." }, *status[2] = { ".status." },
		   *both[2] = { ".spec.", ".status." };

	if (scale == NULL)
		return;
	check_json_path(e, path_child(e->arena, path, "scale.specReplicasPath"),
			value_get(scale, "specReplicasPath"), spec,
			"should be a json path under .spec");
	check_json_path(e, path_child(e->arena, path, "scale.statusReplicasPath"),
			value_get(scale, "statusReplicasPath"), status,
			"should be a json path under .status");
	if (!value_empty(value_get(scale, "labelSelectorPath")))
		check_json_path(e, path_child(e->arena, path, "scale.labelSelectorPath"),
				value_get(scale, "labelSelectorPath"), both,
				"should be a json path under either .spec or .status");
}

/* Returns the schema at ".spec.colour", or NULL. */
static const struct value *schema_at(const struct value *schema, const char *path)
{
	while (schema != NULL && *path == '.') {
		size_t n = strcspn(path + 1, ".");
		const struct value *p = value_get(schema, "properties");

		schema = p != NULL ? value_get_key(p, BYTES(path + 1, n))
				   : value_get(schema, "additionalProperties");
		path += n + 1;
	}
	return *path == '\0' ? schema : NULL;
}

static void check_selectable(struct field_errors *e, const char *path, const struct value *list,
			     const struct value *schema)
{
	static const char *const types[] = { "string", "boolean", "integer", NULL };

	struct value known = value_object();

	for (size_t i = 0; i < value_count(list); i++) {
		const struct value *v = value_get(value_at(list, i), "jsonPath");
		const char *text = value_cstr(e->arena, v);
		const char *at = path_child(e->arena, path_index(e->arena, path, i), "jsonPath");
		const struct value *found = schema_at(schema, text);

		if (text[0] == '\0') {
			field_required(e, at, "");
			continue;
		}
		if (strchr(text, '[') != NULL || text[0] != '.' || found == NULL) {
			field_invalid(e, at, v, "is an invalid path: %s",
				      strchr(text, '[') != NULL ? "array notation is not allowed"
				      : text[0] != '.'
					      ? arena_printf(e->arena,
							     "expected [ or . but got: %.*s",
							     (int)strcspn(text, "."), text)
					      : "does not refer to a valid field");
			continue;
		}
		if (strncmp(text, ".metadata", 9) == 0 && (text[9] == '.' || text[9] == '\0'))
			field_invalid(e, at, v, "must not point to fields in metadata");
		if (!text_in(value_get_bytes(found, "type"), types))
			field_invalid(e, at, v,
				      "must point to a field of type string, boolean or integer. "
				      "Enum string fields and strings with formats are allowed.");
		if (!text_once(e->arena, &known, value_bytes(v)))
			field_duplicate(e, at, v);
	}
	if (value_count(&known) > SELECTABLE_MAX)
		field_too_many(e, path, value_count(list), SELECTABLE_MAX);
}

/* ---- versions ---- */

static void check_deprecation(struct field_errors *e, const char *path, const struct value *v)
{
	const struct value *text = value_get(v, "deprecationWarning");
	const char *at = path_child(e->arena, path, "deprecationWarning");

	if (text == NULL)
		return;
	if (!value_true(value_get(v, "deprecated"))) {
		field_invalid(e, at, text, "can only be set for deprecated versions");
		return;
	}
	if (text->len > WARNING_BYTES_MAX)
		field_invalid(e, at, text, "must be <= 256 characters long");
	if (text->len == 0)
		field_invalid(e, at, text, "must not be an empty string");
	for (uint32_t i = 0; i < text->len; i++) {
		if ((uint8_t)value_chars(text)[i] < 0x20 || value_chars(text)[i] == 0x7f) {
			field_invalid(e, at, text,
				      "must only contain printable UTF-8 characters; non-printable "
				      "character found at index %u",
				      i);
			return;
		}
	}
}

/* Whether a version that has the schema of version i has the subresource status. */
static bool schema_has_status(const struct versions *versions, size_t i)
{
	for (EACH(j, versions->list)) {
		if ((j == i || versions->shared[PART_SCHEMA]) &&
		    value_path(value_at(versions->list, j), "subresources.status") != NULL)
			return true;
	}
	return false;
}

/* Checks the parts of one version, or those that all versions share. */
static void check_parts(struct field_errors *e, const struct versions *versions, size_t i,
			bool shared)
{
	const struct value *v = value_at(versions->list, i), *subs = value_get(v, "subresources");
	const struct value *schema = value_path(v, "schema.openAPIV3Schema"),
			   *columns = value_get(v, "additionalPrinterColumns");

	if (schema != NULL && versions->shared[PART_SCHEMA] == shared)
		check_custom_schema(e,
				    path_child(e->arena, path_of_part(e, versions, i, PART_SCHEMA),
					       "openAPIV3Schema"),
				    schema, schema_has_status(versions, i));
	if (versions->shared[PART_SUBRESOURCES] == shared)
		check_scale(e, path_of_part(e, versions, i, PART_SUBRESOURCES),
			    value_get(subs, "scale"));
	for (size_t j = 0; j < value_count(columns) && versions->shared[PART_COLUMNS] == shared;
	     j++)
		check_column(e, path_index(e->arena, path_of_part(e, versions, i, PART_COLUMNS), j),
			     value_at(columns, j));
	if (versions->shared[PART_SELECTABLE] == shared)
		check_selectable(e, path_of_part(e, versions, i, PART_SELECTABLE),
				 value_get(v, "selectableFields"), schema);
}

/*
 * The versions in the internal form: without shared parts. [fields: unchecked]
 */
static struct value internal_versions(struct arena *a, const struct versions *all)
{
	static const char *const members[][2] = { { "Name", "name" },
						  { "Served", "served" },
						  { "Storage", "storage" },
						  { "Deprecated", "deprecated" },
						  { "DeprecationWarning", "deprecationWarning" } };
	static const char *const names[PART_COUNT] = { "Schema", "Subresources",
						       "AdditionalPrinterColumns",
						       "SelectableFields" };
	struct value list = value_list();

	VALUE_FOR(v, all->list) {
		struct value one = value_object();

		for (size_t j = 0; j < ARRAY_SIZE(members); j++) {
			const struct value *member = value_get(v, members[j][1]);
			struct value absent = j == 0   ? value_str("")
					      : j <= 3 ? value_bool(false)
						       : value_null();

			value_set(a, &one, members[j][0], member == NULL ? absent : *member);
		}
		for (size_t j = 0; j < PART_COUNT; j++) {
			const struct value *part = value_get(v, parts[j]);

			value_set(a, &one, names[j],
				  all->shared[j] || part == NULL ? value_null() : *part);
		}
		value_append(a, &list, one);
	}
	return all->list == NULL ? value_null() : list;
}

/* The internal form contains the name of the first version twice (spec.version), so it is reported
 * twice. */
static void check_first_name(struct field_errors *e, const struct value *name)
{
	const char *wrong = format_joined(e->arena, FORMAT_DNS1035_LABEL, value_bytes(name), ",");

	if (!value_empty(name) && wrong[0] != '\0')
		field_invalid(e, "spec.version", name, "%s", wrong);
}

static void check_versions(struct field_errors *e, const struct versions *all)
{
	const struct value *versions = all->list;
	struct value shown, names = value_object();
	size_t storage = 0;
	bool unique = true;

	for (size_t i = 0; i < value_count(versions); i++) {
		const struct value *v = value_at(versions, i), *name = value_get(v, "name");
		const char *path = path_index(e->arena, "spec.versions", i);
		const char *wrong =
			format_joined(e->arena, FORMAT_DNS1035_LABEL, value_bytes(name), ",");

		if (value_path(v, "schema.openAPIV3Schema") == NULL)
			field_required(e, path_child(e->arena, path, "schema.openAPIV3Schema"), "");
		storage += value_true(value_get(v, "storage"));
		unique = text_once(e->arena, &names, value_bytes(name)) && unique;
		if (wrong[0] != '\0')
			field_invalid_text(e, path_child(e->arena, path, "name"), value_bytes(name),
					   "%s", wrong);
		check_deprecation(e, path, v);
		check_parts(e, all, i, false);
	}
	if (!unique || storage != 1)
		shown = internal_versions(e->arena, all);
	if (!unique)
		field_invalid(e, "spec.versions", &shown, "must contain unique version names");
	if (storage != 1)
		field_invalid(e, "spec.versions", &shown,
			      "must have exactly one version marked as storage version");
	check_first_name(e, value_get(value_at(versions, 0), "name"));
}

/* ---- names ---- */

static void check_name(struct field_errors *e, const char *path, const struct value *v, bool mixed)
{
	struct bytes text = value_bytes(v);
	const char *wrong;

	wrong = format_joined(e->arena, FORMAT_DNS1035_LABEL,
			      mixed ? lower_case(e->arena, text) : text, ",");
	if (wrong[0] != '\0')
		field_invalid(e, path, v, "%s%s",
			      mixed ? "may have mixed case, but should otherwise match: " : "",
			      wrong);
}

static void check_names(struct field_errors *e, const char *path, const struct value *names)
{
	static const char *const texts[] = { "plural", "singular", "kind", "listKind" };
	static const char *const lists[] = { "shortNames", "categories" };
	const struct value *kind = value_get(names, "kind"), *list = value_get(names, "listKind");

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		if (!value_empty(value_get(names, texts[i])))
			check_name(e, path_child(e->arena, path, texts[i]),
				   value_get(names, texts[i]), i >= 2);
	}
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		const struct value *v = value_get(names, lists[i]);

		if (i == 1 && !value_empty(kind) && bytes_eq(value_bytes(kind), value_bytes(list)))
			field_invalid(e, path_child(e->arena, path, "listKind"), list,
				      "kind and listKind may not be the same");
		for (size_t j = 0; j < value_count(v); j++)
			check_name(e, path_index(e->arena, path_child(e->arena, path, lists[i]), j),
				   value_at(v, j), false);
	}
}

/* ---- spec ---- */

static void check_group(struct field_errors *e, const struct value *group)
{
	struct bytes text = value_bytes(group);
	const char *wrong;

	if (text.len == 0) {
		field_required(e, "spec.group", "");
		return;
	}
	wrong = format_joined(e->arena, FORMAT_DNS1123_SUBDOMAIN, text, ",");
	if (wrong[0] != '\0')
		field_invalid(e, "spec.group", group, "%s", wrong);
	else if (memchr(text.data, '.', text.len) == NULL)
		field_invalid(e, "spec.group", group, "should be a domain with at least one dot");
}

/* The paths are those of the internal type. */
static void check_conversion_webhook(struct field_errors *e, const struct field_path *p,
				     const struct value *webhook)
{
	const struct value *client = value_get(webhook, "clientConfig"),
			   *versions = value_get(webhook, "conversionReviewVersions");

	if (client == NULL)
		bad_required(e, IN(p, "webhookClientConfig"),
			     "required when strategy is set to Webhook");
	else
		check_client_config(e, IN(p, "webhookClientConfig"), client);
	if (value_count(versions) == 0)
		bad_required(e, IN(p, "conversionReviewVersions"), "");
	else
		check_review_versions(e, IN(p, "conversionReviewVersions"), versions, false);
}

static void check_conversion(struct field_errors *e, const struct value *conversion)
{
	static const char *const strategies[] = { "None", "Webhook", NULL };
	static const char alone[] = "should not be set when strategy is not set to Webhook";
	const struct field_path *p = ROOT("spec.conversion");
	const struct value *webhook = value_get(conversion, "webhook");

	if (conversion == NULL)
		return;
	check_required_enum(e, p, conversion, "strategy", strategies);
	if (value_is(value_get(conversion, "strategy"), "Webhook")) {
		check_conversion_webhook(e, p, webhook);
		return;
	}
	if (value_get(webhook, "clientConfig") != NULL)
		bad_forbidden(e, IN(p, "webhookClientConfig"), "%s", alone);
	if (value_count(value_get(webhook, "conversionReviewVersions")) > 0)
		bad_forbidden(e, IN(p, "conversionReviewVersions"), "%s", alone);
}

static void check_spec(struct field_errors *e, const struct value *spec)
{
	static const char *const scopes[] = { "Cluster", "Namespaced", NULL };
	static const char *const needed[] = { "plural", "singular", "kind", "listKind" };
	const struct value *names = value_get(spec, "names"), *scope = value_get(spec, "scope"),
			   *versions = value_get(spec, "versions");
	struct versions all;

	check_group(e, value_get(spec, "group"));
	if (value_empty(scope))
		field_required(e, "spec.scope", "");
	else if (!text_in(value_bytes(scope), scopes))
		field_not_supported(e, "spec.scope", value_bytes(scope), scopes);
	all = compare_versions(e->arena, versions);
	check_versions(e, &all);
	for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
		if (value_empty(value_get(names, needed[i])))
			field_required(e, path_child(e->arena, "spec.names", needed[i]), "");
	}
	check_names(e, "spec.names", names);
	if (value_count(versions) > 0)
		check_parts(e, &all, 0, true);
	check_conversion(e, value_get(spec, "conversion"));
	if (value_true(value_get(spec, "preserveUnknownFields")))
		field_invalid(
			e, "spec.preserveUnknownFields", value_get(spec, "preserveUnknownFields"),
			"cannot set to true, set x-kubernetes-preserve-unknown-fields to true "
			"in spec.versions[*].schema instead");
}

/* ---- versions that objects are stored as ---- */

static void check_stored(struct field_errors *e, const struct value *object)
{
	const struct value *stored = value_path(object, "status.storedVersions"),
			   *versions = value_path(object, "spec.versions");

	if (value_count(stored) == 0) {
		field_invalid(e, "status.storedVersions", NULL,
			      "must have at least one stored version");
		return;
	}
	VALUE_FOR(v, versions) {
		const struct value *name = value_get(v, "name");

		/* Each name counts once, so a duplicate is reported as missing. */
		if (value_true(value_get(v, "storage")) &&
		    (!value_list_has(stored, value_bytes(name)) ||
		     list_seek(e, versions, "name", value_bytes(name)) != v))
			field_invalid(e, "status.storedVersions", stored,
				      "must have the storage version %s",
				      value_cstr(e->arena, name));
	}
	for (size_t i = 0; i < value_count(stored); i++) {
		const char *name = value_cstr(e->arena, value_at(stored, i));

		if (list_seek(e, versions, "name", BYTES_STR(name)) == NULL)
			field_invalid(
				e, path_index(e->arena, "status.storedVersions", i),
				value_at(stored, i),
				"missing from spec.versions; %s was previously a storage "
				"version, and must remain in spec.versions until a storage "
				"migration ensures no data remains persisted in %s and removes "
				"%s from status.storedVersions",
				name, name, name);
	}
}

/* ---- protected API groups ---- */

static bool is_protected(const char *group)
{
	return strcmp(group, "k8s.io") == 0 || strcmp(group, "kubernetes.io") == 0 ||
	       text_ends_with(BYTES_STR(group), ".k8s.io") ||
	       text_ends_with(BYTES_STR(group), ".kubernetes.io");
}

static void check_approval(struct field_errors *e, const struct value *object,
			   const struct value *old)
{
	const char *group = value_cstr(e->arena, value_path(object, "spec.group"));
	const struct value *text = metadata_annotation(object, APPROVED),
			   *before = metadata_annotation(old, APPROVED);
	const char *approval = value_cstr(e->arena, text);
	static const char path[] = "metadata.annotations[" APPROVED "]";

	if (!is_protected(group) ||
	    (old != NULL && bytes_eq(value_bytes(text), value_bytes(before))))
		return;
	if (approval[0] == '\0')
		field_required(e, path,
			       "protected groups must have approval annotation "
			       "\"" APPROVED "\", see "
			       "https://github.com/kubernetes/enhancements/pull/1111");
	else if (strncmp(approval, "unapproved", 10) != 0 &&
		 url_split(value_bytes(text)).scheme.len == 0)
		field_invalid(e, path, text,
			      "protected groups must have approval annotation \"" APPROVED
			      "\" with either a URL or a reason starting with \"unapproved\", see "
			      "https://github.com/kubernetes/enhancements/pull/1111");
}

/* ---- strategy ---- */

static void validate_definition(const struct value *object, struct field_errors *e)
{
	const struct value *name = value_path(object, "metadata.name");
	const char *wanted = arena_printf(
		e->arena, "%s.%s", value_cstr(e->arena, value_path(object, "spec.names.plural")),
		value_cstr(e->arena, value_path(object, "spec.group")));

	validate_generic_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			      e);
	if (!value_empty(name) && !value_is(name, wanted))
		field_invalid(e, "metadata.name", name,
			      "must be spec.names.plural+\".\"+spec.group");
	check_spec(e, value_get(object, "spec"));
	check_stored(e, object);
	check_approval(e, object, NULL);
}

static void validate_definition_update(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	/* The first two are immutable only once the definition is established. */
	static const char *const fixed[] = { "spec.scope", "spec.names.kind", "spec.group",
					     "spec.names.plural" };
	const bool spec_changes =
		!value_equal(e->arena, value_get(object, "spec"), value_get(old, "spec"));

	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
	/* An unchanged spec was validated when it was stored. The stored object is compared with
	 * itself to find the errors that an earlier release has let pass (verbs/validate.c). */
	if (spec_changes || object == old)
		check_spec(e, value_get(object, "spec"));
	for (size_t i = condition_is(value_get(old, "status"), "Established", "True") ? 0 : 2;
	     i < ARRAY_SIZE(fixed); i++)
		check_immutable_text(e, ROOT(fixed[i]), value_path(object, fixed[i]),
				     value_path(old, fixed[i]));
	/* A status update may list any version. That must not prevent the removal of a finalizer. */
	if (spec_changes || !metadata_is_deleting(old))
		check_stored(e, object);
	check_approval(e, object, old);
}

static void validate_definition_status(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
	check_names(e, "status.acceptedNames", value_path(object, "status.acceptedNames"));
}

/* status.storedVersions keeps every version that objects may be stored in, until someone has
 * migrated them and removes it. */
static void prepare_definition_update(struct api_request *r)
{
	const struct value *versions = value_path(&r->object, "spec.versions");
	struct value *stored = value_need_list(r->a, value_need_object(r->a, &r->object, "status"),
					       "storedVersions");

	VALUE_FOR(v, versions) {
		const struct value *name = value_get(v, "name");

		if (value_true(value_get(v, "storage")) &&
		    !value_list_has(stored, value_bytes(name)))
			value_append(r->a, stored, name == NULL ? value_str("") : *name);
	}
}

/* The finalizer keeps the definition until its objects are deleted
 * (ctrl/cluster/custom_resource_definition.c). */
static void prepare_definition_delete(struct api_request *r)
{
	struct value *meta = value_need_object(r->a, &r->object, "metadata"), *finalizers, *list;
	struct value condition = value_object();

	if (value_get(meta, "deletionTimestamp") != NULL)
		return;
	finalizers = value_need_list(r->a, meta, "finalizers");
	if (!value_list_has(finalizers, BYTES_STR(CLEANUP)))
		value_append(r->a, finalizers, value_str(CLEANUP));
	list = value_need_list(r->a, value_need_object(r->a, &r->object, "status"), "conditions");
	value_set_str(r->a, &condition, "type", "Terminating");
	value_set_str(r->a, &condition, "status", "True");
	value_set_str(r->a, &condition, "lastTransitionTime", api_now_text(r));
	value_set_str(r->a, &condition, "reason", "InstanceDeletionPending");
	value_set_str(r->a, &condition, "message",
		      "CustomResourceDefinition marked for deletion; CustomResource deletion "
		      "will begin soon");
	value_append(r->a, list, condition);
}

const struct strategy custom_resource_definition_strategy = {
	.group = "apiextensions.k8s.io",
	.kind = "CustomResourceDefinition",
	.prepare_update = prepare_definition_update,
	.prepare_delete = prepare_definition_delete,
	.validate = validate_definition,
	.validate_update = validate_definition_update,
	.validate_status = validate_definition_status,
	.warn = warn_custom_resource_definition,
};
