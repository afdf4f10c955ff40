/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: field management around a write (api/machinery/patch/managed_fields.h).
 *
 * A writer that uses another version of a custom kind owns the fields of that version. With a
 * conversion webhook, objects are converted first (webhook/conversion_retry.c).
 */
#include "api/server/verbs/ownership.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/convert.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/patch/managed_fields.h"
#include "api/server/custom_kinds.h"
#include "api/server/server_impl.h"
#include "api/server/strategy/semantic.h"
#include "api/server/webhook/conversion.h"
#include "base/map.h"

struct versions {
	struct managed_versions of;
	struct api_request *r;
	struct err *pending; /* Set if an object must be converted first. */
};

static struct err *convert_to_version(struct managed_versions *v, struct bytes api_version,
				      struct type from, const struct value *object,
				      struct type *ret_type, struct value *ret)
{
	struct versions *s = container_of(v, struct versions, of);
	struct api_request *r = s->r;
	size_t group = strlen(r->at.group);
	const char *text = arena_text(r->a, api_version);
	struct custom *custom = NULL;
	struct err *e;

	if (s->pending != NULL)
		return s->pending; /* Conversions are requested one by one. */
	if (strncmp(text, r->at.group, group) == 0 && text[group] == '/')
		custom = custom_kinds_defined(r->server->kinds, api_store(r->server), r->at.group,
					      text + group + 1, r->at.resource);
	api_keep_custom(r, custom);
	if (custom == NULL)
		return err_new(ERR_NOT_FOUND, "%s is not defined", text);
	*ret_type = kind_type(&custom->schema, custom->schema.kinds);
	*ret = value_copy(r->a, object);
	e = conversion_find(r, from, *ret_type, ret);
	if (conversion_is_first(e))
		s->pending = e;
	return e;
}

static struct managed_update make_update(struct api_request *r, struct type t,
					 const char *operation, struct versions *versions)
{
	bool converts = r->custom != NULL && r->custom->webhook.type != VALUE_NULL &&
			type_eq(t, r->resource_type);

	*versions = (struct versions){ .of = { convert_to_version }, .r = r };
	return (struct managed_update){
		.manager = api_manager_name(r),
		.operation = operation,
		.subresource = r->at.subresource,
		.time = api_now_text(r),
		.versions = converts ? &versions->of : NULL,
	};
}

struct err *ownership_update_of(struct api_request *r, struct type t, const struct value *old,
				struct value *object)
{
	struct versions versions;
	const struct managed_update update = make_update(r, t, "Update", &versions);

	managed_fields_track(r->a, t, old, object, &update);
	return versions.pending;
}

struct err *ownership_update(struct api_request *r)
{
	const struct value *old = r->old.type == VALUE_NULL ? NULL : &r->old;
	struct value shown;

	if (!type_eq(r->resource_type, type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER)))
		return ownership_update_of(r, r->resource_type, old, &r->object);
	TRY(convert_check_annotations(&r->object));
	/* The writer also owns the annotations that follow from its fields. */
	shown = value_copy(r->a, &r->object);
	convert_there_and_back(r->a, r->resource_type, kind_storage_type(r->schema, r->kind),
			       &shown);
	TRY(ownership_update_of(r, r->resource_type, old, &shown));
	value_take(r->a, value_need_object(r->a, &r->object, "metadata"),
		   value_get(&shown, "metadata"), "managedFields");
	return NULL;
}

struct err *ownership_apply(struct api_request *r, struct type t, const struct value *live,
			    const struct value *applied, struct value *ret)
{
	struct versions versions;
	const struct managed_update update = make_update(r, t, "Apply", &versions);
	struct err *e =
		managed_fields_apply(r->a, t, live, applied, &update, r->options.force, ret);

	if (versions.pending == NULL)
		return e;
	err_free(e);
	return versions.pending;
}

/* Shares all but the metadata that it changes. */
static struct value comparable_copy(struct api_request *r, const struct value *object)
{
	struct value v = value_copy_shallow(r->a, object), *meta, *entries;

	value_remove(&v, "kind");
	value_remove(&v, "apiVersion");
	meta = value_need_object(r->a, &v, "metadata");
	*meta = value_copy_shallow(r->a, meta);
	value_remove(meta, "resourceVersion");
	entries = value_get(meta, "managedFields");
	if (value_count(entries) > 0)
		*entries = value_copy_shallow(r->a, entries);
	for (size_t i = 0; i < value_item_count(entries); i++)
		*value_item(entries, i) = value_copy_shallow(r->a, value_item(entries, i));
	managed_fields_drop_times(r->a, &v);
	return v;
}

bool ownership_unchanged(struct api_request *r)
{
	/* Most writes change one of these, which is seen without copies. */
	static const char *const contents[] = { "status", "spec" };
	struct value a, b;

	for (size_t i = 0; i < ARRAY_SIZE(contents); i++)
		if (!value_equal(r->a, value_get(&r->object, contents[i]),
				 value_get(&r->old, contents[i])))
			return false;
	a = comparable_copy(r, &r->object);
	b = comparable_copy(r, &r->old);
	return value_equal(r->a, &a, &b);
}

static bool changes_only_managers(struct api_request *r)
{
	struct value a = comparable_copy(r, &r->object), b = comparable_copy(r, &r->old);

	value_remove(value_get(&a, "metadata"), "managedFields");
	value_remove(value_get(&b, "metadata"), "managedFields");
	return semantic_equal(r->resource_type, &a, &b);
}

struct bytes ownership_encode_alone(struct api_request *r)
{
	char version[API_VERSION_MAX];
	scoped_err struct err *e = NULL;
	scoped_buf out = { 0 };
	struct store_kv *kv;
	struct value stored;
	struct type t;

	if (!r->owned ||
	    !type_eq(r->resource_type,
		     type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER)) ||
	    !changes_only_managers(r))
		return BYTES(NULL, 0);
	/* If this is newer than r->old, the commit fails. */
	kv = store_get_now(api_store(r->server), BYTES_STR(request_key(r, r->at.name)), NULL);
	if (kv == NULL)
		return BYTES(NULL, 0);
	e = codec_storage_read(r->a, store_kv_value(kv), &t, &stored);
	if (e == NULL) {
		value_take(r->a, value_need_object(r->a, &stored, "metadata"),
			   value_get(&r->object, "metadata"), "managedFields");
		codec_storage_write(t, type_api_version(t, version), &stored, &out);
	}
	store_kv_unref(kv);
	return e == NULL ? BYTES(arena_dup(r->a, out.data, out.len), out.len) : BYTES(NULL, 0);
}

void ownership_drop_repeated_references(struct api_request *r, struct value *object)
{
	struct value *owners = value_path(object, "metadata.ownerReferences");
	struct value kept = value_list();
	struct map seen = { 0 };
	scoped_buf uids = { 0 };

	for (size_t i = 0; i < value_count(owners); i++) {
		struct value owner = value_copy(r->a, value_at(owners, i));
		scoped_buf words = { 0 };
		struct bytes key;

		if (owner.type == VALUE_OBJECT)
			value_sort(&owner);
		json_write(&words, &owner);
		key = BYTES(arena_dup(r->a, words.data, words.len), words.len);
		if (map_set(&seen, key, owners) == NULL)
			value_append(r->a, &kept, *value_at(owners, i));
		else
			buf_printf(&uids, "%s%s", uids.len == 0 ? "" : ", ",
				   value_get_cstr(r->a, &owner, "uid"));
	}
	map_deinit(&seen);
	if (kept.len == value_count(owners))
		return;
	*owners = kept;
	request_warn(r,
		     ".metadata.ownerReferences contains duplicate entries; API server dedups "
		     "owner references in 1.20+, and may reject such requests as early as 1.24; "
		     "please fix your requests; duplicate UID(s) observed: %.*s",
		     BYTES_ARGS(uids));
}
