/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validates a write, in Kubernetes' order (rest.BeforeCreate, BeforeUpdate).
 *
 * Create: the rules of the kind; if they find no error, the generic rules of ObjectMeta, which only
 * require a name that can be part of a path. Update: first the generic rules, then those of the
 * kind, which include them: details.causes contains such errors twice, the message once. Kinds
 * without a strategy are validated by their schema.
 */
#include "api/server/strategy/apiextensions/custom_resource.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/strategies.h"
#include "api/server/verbs/verbs.h"
#include "base/limits.h"

static bool is_namespaced(const struct api_request *r)
{
	return (r->kind->flags & KIND_NAMESPACED) != 0;
}

/* Beyond Kubernetes: keys are C strings, and a request to delete the object must have room for its name. */
static void check_new_name(struct field_errors *errors, const char *path, struct bytes name,
			   bool prefix)
{
	name_path_segment(errors, path, name, prefix);
	if (name.len > (size_t)LIMIT_NAME_BYTES)
		field_invalid_text(errors, path, name, "must be no more than %lld bytes",
				   (long long)LIMIT_NAME_BYTES);
	else if (memchr(name.data, '\0', name.len) != NULL)
		field_invalid_text(errors, path, name, "may not contain NUL");
}

void api_validate_create(struct api_request *r, const struct strategy *st,
			 struct field_errors *errors)
{
	const struct value *meta = value_get(&r->object, "metadata");
	size_t before = errors->count;

	if (r->custom != NULL) {
		custom_resource_validate(r, errors);
	} else if (st->validate != NULL) {
		st->validate(&r->object, errors);
	} else {
		validate_object_meta(meta, is_namespaced(r), name_dns_subdomain, "metadata",
				     errors);
		check_by_schema(errors, ROOT(""), r->resource_type, &r->object);
	}
	if (errors->count == before)
		validate_generic_meta(meta, is_namespaced(r), check_new_name, "metadata", errors);
}

typedef void update_check(struct api_request *r, const struct strategy *st,
			  const struct value *object, struct field_errors *errors);

static void validate_update_of_kind(struct api_request *r, const struct strategy *st,
				    const struct value *object, struct field_errors *errors)
{
	if (st->validate_update != NULL) {
		st->validate_update(object, &r->old, errors);
		return;
	}
	if (st->validate != NULL)
		st->validate(object, errors);
	else
		check_by_schema(errors, ROOT(""), r->resource_type, object);
	check_object_meta_update(errors, object, &r->old);
	check_update_by_schema(errors, ROOT(""), r->resource_type, object, &r->old);
}

static void validate_status_of_kind(struct api_request *r, const struct strategy *st,
				    const struct value *object, struct field_errors *errors)
{
	if (st->validate_status != NULL)
		st->validate_status(object, &r->old, errors);
	else
		check_object_meta_update(errors, object, &r->old);
}

static struct bytes describe_error(struct arena *a, const struct field_error *e)
{
	const char *text = arena_printf(a, "%d %s\n%s\n%s", (int)e->type, e->path,
					e->value == NULL ? "" : e->value, e->detail);

	return BYTES_STR(text);
}

/*
 * An earlier release may have stored an object that breaks a newer rule. It must stay writable, so
 * an update passes if the unchanged object has each of its errors too.
 */
static void check_sparing_stored(struct api_request *r, const struct strategy *st,
				 update_check *check, struct field_errors *errors)
{
	struct field_errors stored = { .arena = r->a };
	struct value known = value_object();

	check(r, st, &r->object, errors);
	if (errors->count == 0 || field_errors_full(errors))
		return;
	check(r, st, &r->old, &stored);
	for (size_t i = 0; i < stored.count; i++)
		text_once(r->a, &known, describe_error(r->a, &stored.items[i]));
	for (size_t i = 0; i < errors->count; i++) {
		if (value_get_key(&known, describe_error(r->a, &errors->items[i])) == NULL)
			return;
	}
	errors->count = 0;
}

static void validate_status(struct api_request *r, const struct strategy *st,
			    struct field_errors *errors)
{
	check_sparing_stored(r, st, validate_status_of_kind, errors);
	if (st->validate_status_request != NULL && errors->count == 0)
		st->validate_status_request(r, errors);
}

void api_validate_update(struct api_request *r, const struct strategy *st,
			 struct field_errors *errors)
{
	const struct value *meta = value_get(&r->object, "metadata");

	validate_generic_meta(meta, is_namespaced(r), name_path_segment, "metadata", errors);
	validate_generic_meta_update(meta, value_get(&r->old, "metadata"), "metadata", errors);
	if (r->custom != NULL)
		custom_resource_validate(r, errors);
	else if (strcmp(r->at.subresource, "status") == 0)
		validate_status(r, st, errors);
	else if (strcmp(r->at.subresource, "ephemeralcontainers") == 0)
		validate_ephemeral_containers(&r->object, &r->old, errors);
	else if (strcmp(r->at.subresource, "resize") == 0)
		validate_resize(&r->object, &r->old, errors);
	else
		check_sparing_stored(r, st, validate_update_of_kind, errors);
}
