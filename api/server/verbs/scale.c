/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the scale subresource (ScaleREST in registry/apps/deployment/storage and similar). A
 * Scale is derived from the object and changed like any object (PUT, patch, apply). Its replicas,
 * their field manager and its resourceVersion are then copied to the object, which is updated.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/patch/managed_scale.h"
#include "api/machinery/selector.h"
#include "api/server/options.h"
#include "api/server/strategy/rules.h"
#include "api/server/verbs/ownership.h"
#include "api/server/verbs/subresource.h"
#include "base/limits.h"

/* status.selector of a Scale is a string. */
static const char *format_selector(struct api_request *r, const struct value *labels)
{
	struct selector *selector = NULL;
	scoped_buf out = { 0 };
	struct err *e;

	/* In custom objects it is a string already. */
	if (labels != NULL && labels->type == VALUE_STRING)
		return value_cstr(r->a, labels);
	/* The selector of a ReplicationController is a map of labels. */
	if (strcmp(r->at.resource, "replicationcontrollers") == 0) {
		selector_format(selector_from_map(r->a, labels), &out);
		return out.len == 0 ? "" : arena_dup(r->a, out.data, out.len);
	}
	e = selector_from_value(r->a, labels, &selector);
	if (e == NULL)
		selector_format(selector, &out);
	err_free(e);
	return out.len == 0 ? "" : arena_dup(r->a, out.data, out.len);
}

static const char *without_dot(const char *path)
{
	return path[0] == '.' ? path + 1 : path;
}

static const char *schema_path(const struct api_request *r, uint32_t at)
{
	return without_dot(schema_string(r->schema, at));
}

static const char *replicas_path(const struct api_request *r)
{
	return schema_path(r, r->kind->scale_replicas);
}

/* Each part of the path, which a definition chooses, becomes a level of the object and of a field set. */
static struct err *check_replicas_path(const char *path)
{
	int64_t levels = 1;

	for (const char *c = path; *c != '\0'; c++)
		levels += *c == '.';
	if (levels <= LIMIT_JSON_DEPTH)
		return NULL;
	return err_new(
		ERR_BAD_REQUEST,
		"exceeded max depth: specReplicasPath of the definition has more than %lld levels",
		(long long)LIMIT_JSON_DEPTH);
}

/* Each version of a custom kind has its own path, or none. */
static void add_version_path(struct api_request *r, const char *api_version, struct value *paths)
{
	const char *slash = strchr(api_version, '/'), *path = "";
	scoped_err struct err *too_deep = NULL;
	const struct schema_kind *kind;
	const struct schema *schema;
	struct custom *custom = NULL;

	if (slash == NULL || value_get(paths, api_version) != NULL)
		return;
	kind = api_find_kind(r->server, r->at.group, slash + 1, r->at.resource, &schema, &custom);
	api_keep_custom(r, custom);
	if (kind == NULL)
		return;
	if ((kind->flags & KIND_SCALE) != 0)
		path = without_dot(schema_string(schema, kind->scale_replicas));
	too_deep = check_replicas_path(path);
	if (too_deep == NULL && strcmp(path, replicas_path(r)) != 0)
		value_set_str(r->a, paths, api_version, path);
}

static struct replicas_paths find_replicas_paths(struct api_request *r)
{
	struct replicas_paths paths = { .own = replicas_path(r), .others = value_object() };

	if (r->custom == NULL)
		return paths;
	VALUE_FOR(entry, value_path(&r->old, "metadata.managedFields"))
		add_version_path(r, value_get_cstr(r->a, entry, "apiVersion"), &paths.others);
	return paths;
}

struct value api_scale_of(struct api_request *r, const struct value *object, int64_t revision)
{
	static const char *const copied[] = { "name", "namespace", "uid", "creationTimestamp" };
	struct value scale = value_object(), *meta, *status;
	const struct value *from = value_get(object, "metadata");
	const struct value *selector = value_path(object, schema_path(r, r->kind->scale_selector));

	value_set_str(r->a, &scale, "kind", "Scale");
	value_set_str(r->a, &scale, "apiVersion", "autoscaling/v1");
	meta = value_need_object(r->a, &scale, "metadata");
	for (size_t i = 0; i < ARRAY_SIZE(copied); i++) {
		if (value_get(from, copied[i]) != NULL)
			value_set(r->a, meta, copied[i], *value_get(from, copied[i]));
	}
	if (revision != 0)
		value_set_str(r->a, meta, "resourceVersion",
			      arena_printf(r->a, "%lld", (long long)revision));
	value_set(r->a, value_need_object(r->a, &scale, "spec"), "replicas",
		  value_int(value_integer(value_path(object, replicas_path(r)))));
	status = value_need_object(r->a, &scale, "status");
	value_set(
		r->a, status, "replicas",
		value_int(value_integer(value_path(object, schema_path(r, r->kind->scale_ready)))));
	if (selector != NULL)
		value_set_str(r->a, status, "selector", format_selector(r, selector));
	return scale;
}

/* Patches the Scale, or takes the one in the body, and updates its managedFields. */
static struct err *change_scale(struct api_request *r, const struct replicas_paths *paths,
				struct value *scale)
{
	struct value before = api_scale_of(r, &r->old, r->old_revision);

	managed_scale_from(r->a, r->resource_type, paths, &r->old, value_get(&before, "metadata"));
	if (strcmp(r->at.verb, "patch") == 0)
		return api_patch_any(r, &before, scale);
	return ownership_update_of(r, r->type, &before, scale);
}

static struct err *check_scale(struct api_request *r, const struct value *scale)
{
	struct field_errors errors = { .arena = r->a };
	int64_t wanted = value_integer(value_path(scale, "spec.replicas"));
	const char *uid = metadata_uid(r->a, scale);
	const char *old_uid = metadata_uid(r->a, &r->old);

	if (r->custom == NULL)
		validate_object_meta(value_get(scale, "metadata"), true, name_dns_subdomain,
				     "metadata", &errors);
	if (wanted < 0)
		field_invalid_int(&errors, "spec.replicas", wanted,
				  "must be greater than or equal to 0");
	if (errors.count > 0)
		return status_invalid("autoscaling", "Scale", r->at.name, &errors);
	if (uid[0] != '\0' && strcmp(uid, old_uid) != 0)
		return status_conflict(
			r->at.group, r->at.resource, r->at.name,
			"Precondition failed: UID in precondition: %s, UID in object meta: %s", uid,
			old_uid);
	return NULL;
}

/* Custom objects may contain any type on the path to the replicas. */
struct err *api_scale_set(struct api_request *r, struct value *object, const struct value *scale)
{
	const char *path = replicas_path(r);
	const char *dot;

	for (; (dot = strchr(path, '.')) != NULL; path = dot + 1) {
		const char *name = arena_strndup(r->a, path, (size_t)(dot - path));
		const struct value *there = value_get(object, name);

		if (there != NULL && there->type != VALUE_OBJECT && there->type != VALUE_NULL)
			return status_new(ERR_INTERNAL, 500, "", 0,
					  "value cannot be set because .%.*s is not a "
					  "map[string]interface{}",
					  (int)(dot - replicas_path(r)), replicas_path(r));
		object = value_need_object(r->a, object, name);
	}
	value_set(r->a, object, path, value_int(value_integer(value_path(scale, "spec.replicas"))));
	return NULL;
}

/* Copies the Scale's changes to the object. */
static struct err *apply_scale(struct api_request *r, const struct replicas_paths *paths,
			       const struct value *scale)
{
	const struct value *revision = value_path(scale, "metadata.resourceVersion");

	r->object = value_copy(r->a, &r->old);
	managed_scale_to(r->a, r->resource_type, paths, &r->object, value_get(scale, "metadata"));
	r->owned = true;
	TRY(api_scale_set(r, &r->object, scale));
	if (!value_empty(revision))
		value_set(r->a, value_need_object(r->a, &r->object, "metadata"), "resourceVersion",
			  *revision);
	return NULL;
}

static struct err *prepare_scale(struct api_request *r, bool *ret_done)
{
	struct replicas_paths paths;
	struct value scale;

	/* The body is checked before the object is read. */
	if (strcmp(r->at.verb, "update") == 0) {
		TRY(api_decode_body(r, r->type, &scale));
		TRY(api_check_names(r, &scale));
	}
	if (r->old.type == VALUE_NULL)
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	if (strcmp(r->at.verb, "get") == 0) {
		if (r->custom != NULL && value_path(&r->old, replicas_path(r)) == NULL)
			return status_new(
				ERR_INTERNAL, 500, "InternalError", 0,
				"Internal error occurred: the spec replicas field %s does not "
				"exist",
				go_quoted(r->a, BYTES_STR(schema_string(r->schema,
									r->kind->scale_replicas))));
		r->object = r->old;
		*ret_done = true;
		return NULL;
	}
	TRY(check_replicas_path(replicas_path(r)));
	paths = find_replicas_paths(r);
	TRY(change_scale(r, &paths, &scale));
	ownership_drop_repeated_references(r, &scale);
	TRY(check_scale(r, &scale));
	TRY(apply_scale(r, &paths, &scale));
	TRY(api_check_revision(r, false));
	return api_commit_update(r, ret_done);
}

static void respond_scale(struct api_request *r, int64_t revision)
{
	struct value scale =
		api_scale_of(r, &r->object, r->options.dry_run ? r->old_revision : revision);

	respond_object(r, 200, r->type, &scale, 0);
}

void scale_run(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_scale,
					    .respond = respond_scale,
					    .retry_conflict = true };

	write_begin(r, &write, request_key(r, r->at.name));
}
