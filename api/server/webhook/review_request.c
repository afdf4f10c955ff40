/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: creates the AdmissionReview for a request, and applies the patch of the response
 * (request/admissionreview.go, mutating/dispatcher.go). Members are in the order of Kubernetes, and
 * empty ones are omitted.
 */
#include "api/machinery/convert.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/patch.h"
#include "api/server/admission.h"
#include "api/server/options.h"
#include "api/server/respond.h"
#include "api/server/verbs/subresource.h"
#include "api/server/webhook/conversion.h"

static bool is_sub(const struct admission *ad, const char *name)
{
	return strcmp(ad->r->at.subresource, name) == 0;
}

/* ---- objects ---- */

/* Converts between the versions of request and webhook. */
static struct err *change_version(struct api_request *r, struct type from, struct type to,
				  struct value *object)
{
	char version[API_VERSION_MAX];

	if (type_eq(from, to))
		return NULL;
	if (r->custom == NULL)
		return convert_value(r->a, from, to, object);
	if (r->custom->webhook.type != VALUE_NULL)
		return conversion_find(r, from, to, object);
	/* Without a conversion webhook, versions of a custom kind only differ in apiVersion and
	 * schema. */
	value_set(r->a, object, "apiVersion",
		  value_str(arena_strdup(r->a, type_api_version(to, version))));
	return NULL;
}

/* Mutating webhooks of Kubernetes do not see a name generated from generateName. */
static void hide_name(const struct admission *ad, struct value *object)
{
	if (admission_name_is_made(ad))
		value_remove(value_need_object(ad->r->a, object, "metadata"), "name");
}

static struct err *convert_for_webhook(const struct admission *ad, const struct webhook_view *view,
				       const struct value *object, int64_t revision,
				       struct value *ret)
{
	struct api_request *r = ad->r;

	if (is_sub(ad, "scale")) {
		*ret = api_scale_of(r, object, revision);
		return NULL;
	}
	*ret = value_copy(r->a, object);
	api_set_revision(r, ret, (uint64_t)revision);
	/* Kinds of subresources, such as Binding and the options of a CONNECT, have a single version. */
	return !type_eq(r->type, r->resource_type)
		       ? NULL
		       : change_version(r, r->resource_type, view->type, ret);
}

static struct value write_json(struct arena *a, struct type t, struct value *object)
{
	scoped_buf text = { 0 };

	codec_json_write(t, object, NULL, &text);
	return value_raw(BYTES(arena_dup(a, text.data, text.len), text.len));
}

static struct err *new_object(const struct admission *ad, const struct webhook_view *view,
			      struct value *ret)
{
	struct value object;

	*ret = value_null();
	if (is_sub(ad, "eviction"))
		TRY(api_decode_body(ad->r, ad->r->type, &object));
	else if (ad->operation == OPERATION_DELETE || ad->r->object.type == VALUE_NULL)
		return NULL;
	else
		TRY(convert_for_webhook(ad, view, &ad->r->object, 0, &object));
	hide_name(ad, &object);
	*ret = write_json(ad->r->a, view->type, &object);
	return NULL;
}

static struct err *old_object(const struct admission *ad, const struct webhook_view *view,
			      struct value *ret)
{
	struct value object;

	*ret = value_null();
	if (ad->r->old.type == VALUE_NULL || policy_seen_operation(ad) == OPERATION_CREATE)
		return NULL;
	TRY(convert_for_webhook(ad, view, &ad->r->old, ad->r->old_revision, &object));
	*ret = write_json(ad->r->a, view->type, &object);
	return NULL;
}

/* ---- AdmissionReview ---- */

static void copy_member(struct arena *a, struct value *to, const struct value *from,
			const char *name)
{
	const struct value *v = value_get(from, name);

	if (!value_empty(v))
		value_set(a, to, name, *v);
}

/* Adds the requested kind and resource, next to those in the version of the webhook. */
static void set_request_kind(const struct admission *ad, const struct webhook_view *view,
			     struct value *request, const struct value *about)
{
	struct arena *a = ad->r->a;
	struct value kind = value_object(), resource = value_copy(a, value_get(about, "resource"));

	value_set(a, &kind, "group", value_str(type_group(view->type)));
	value_set(a, &kind, "version", value_str(type_version(view->type)));
	value_set(a, &kind, "kind", value_str(type_name(view->type)));
	value_set(a, &resource, "version", value_str(view->version));
	value_set(a, request, "kind", kind);
	value_set(a, request, "resource", resource);
	copy_member(a, request, about, "subResource");
	value_set(a, request, "requestKind", *value_get(about, "requestKind"));
	value_set(a, request, "requestResource", *value_get(about, "requestResource"));
	copy_member(a, request, about, "requestSubResource");
}

struct err *webhook_review_write(const struct admission *ad, const struct webhook *w,
				 const struct webhook_view *view, const char *uid, struct buf *out)
{
	struct arena *a = ad->r->a;
	const struct value *about = policy_describe(ad);
	struct value review = value_object(), request = value_object(), object, old;

	TRY(new_object(ad, view, &object));
	TRY(old_object(ad, view, &old));
	value_set(a, &request, "uid", value_str(uid));
	set_request_kind(ad, view, &request, about);
	if (!admission_name_is_made(ad))
		copy_member(a, &request, about, "name");
	copy_member(a, &request, about, "namespace");
	value_set(a, &request, "operation", value_str(policy_operation(policy_seen_operation(ad))));
	value_set(a, &request, "userInfo", *value_get(about, "userInfo"));
	value_set(a, &request, "object", object);
	value_set(a, &request, "oldObject", old);
	value_set(a, &request, "dryRun", value_bool(ad->r->options.dry_run));
	value_set(a, &request, "options", *value_get(about, "options"));
	value_set(a, &review, "kind", value_str("AdmissionReview"));
	value_set(a, &review, "apiVersion",
		  value_str(arena_printf(a, "admission.k8s.io/%s", webhook_review_version(w))));
	value_set(a, &review, "request", request);
	json_write(out, &review);
	return NULL;
}

/* ---- patch ---- */

static struct err *wrap_internal_error(struct err *e)
{
	struct err *shown;

	if (e == NULL || conversion_is_first(e))
		return e;
	shown = status_new(ERR_INTERNAL, 500, "InternalError", 0, "Internal error occurred: %s",
			   e->message);
	err_free(e);
	return shown;
}

/* The patch applies to the JSON that was sent to the webhook. */
static struct err *apply_patch(const struct admission *ad, const struct webhook_view *view,
			       const struct value *patch, struct value *ret)
{
	const struct defaults d = { .arena = ad->r->a, .now = loop_wall_ms(ad->r->loop) / 1000 };
	struct api_request *r = ad->r;
	char version[API_VERSION_MAX];

	TRY(convert_for_webhook(ad, view, &r->object, 0, ret));
	hide_name(ad, ret);
	TRY(codec_json_form(r->a, view->type, ret));
	TRY(patch_json(r->a, ret, patch));
	if (ret->type != VALUE_OBJECT)
		return err_new(ERR_INVALID, "the result of the patch is not an object");
	TRY(codec_normalize(r->a, view->type, ret, NULL));
	value_set(r->a, ret, "kind", value_str(type_name(view->type)));
	value_set(r->a, ret, "apiVersion",
		  value_str(arena_strdup(r->a, type_api_version(view->type, version))));
	defaults_apply(&d, view->type, ret);
	return !type_eq(r->type, r->resource_type)
		       ? NULL
		       : change_version(r, view->type, r->resource_type, ret);
}

struct err *admission_settle(const struct admission *ad, struct value *patched)
{
	struct api_request *r = ad->r;
	const struct value *before = value_get(&r->object, "metadata"),
			   *managed = value_get(before, "managedFields"),
			   *name = value_get(before, "name");
	struct value *meta = value_need_object(r->a, patched, "metadata");

	if (managed != NULL)
		value_set(r->a, meta, "managedFields", *managed);
	else
		value_remove(meta, "managedFields");
	if (value_empty(value_get(meta, "name")) && name != NULL)
		value_set(r->a, meta, "name", *name);
	if ((r->kind->flags & KIND_NAMESPACED) == 0)
		value_remove(meta, "namespace");
	else if (!value_is(value_get(meta, "namespace"), r->at.ns))
		return err_new(ERR_BAD_REQUEST, "the namespace of the provided object does not "
						"match the namespace sent on the request");
	return NULL;
}

struct err *webhook_patch(const struct admission *ad, const struct webhook *w,
			  const struct webhook_view *view, const struct value *patch,
			  bool *ret_changed)
{
	struct api_request *r = ad->r;
	struct value patched, before = r->object;

	*ret_changed = false;
	if (value_count(patch) == 0)
		return NULL;
	if (is_sub(ad, "eviction") || ad->operation == OPERATION_DELETE ||
	    ad->operation == OPERATION_CONNECT)
		return wrap_internal_error(
			err_new(ERR_INVALID,
				"admission webhook \"%s\" attempted to modify the object, "
				"which is not supported for this operation",
				w->name));
	TRY(wrap_internal_error(apply_patch(ad, view, patch, &patched)));
	if (is_sub(ad, "scale")) {
		r->object = value_copy(r->a, &before);
		TRY(api_scale_set(r, &r->object, &patched));
	} else {
		TRY(admission_settle(ad, &patched));
		r->object = patched;
	}
	*ret_changed = !value_equal(r->a, &r->object, &before);
	return NULL;
}
