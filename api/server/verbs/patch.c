/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: PATCH in its four forms. A patch is an update whose new object is computed from the
 * stored one. Unless the patch contains a resourceVersion, a conflict is resolved by applying it to
 * the newer object.
 */
#include "api/machinery/custom/custom.h"
#include "api/machinery/go_print.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/patch/managed_fields.h"
#include "api/machinery/patch/patch.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/negotiate.h"
#include "api/server/options.h"
#include "api/server/strategy/apiextensions/custom_resource.h"
#include "api/server/value_limit.h"
#include "api/server/verbs/ownership.h"

enum patch_form { FORM_JSON, FORM_MERGE, FORM_STRATEGIC, FORM_APPLY, FORM_UNKNOWN };

static const char *const forms[] = {
	[FORM_JSON] = "application/json-patch+json",
	[FORM_MERGE] = "application/merge-patch+json",
	[FORM_STRATEGIC] = "application/strategic-merge-patch+json",
	[FORM_APPLY] = "application/apply-patch+yaml",
};

static enum patch_form get_form(struct api_request *r)
{
	struct bytes parameters,
		type = media_type(http_header_get(r->x, "content-type"), &parameters);

	for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
		if (bytes_eq_str(type, forms[i]))
			return (enum patch_form)i;
	}
	return FORM_UNKNOWN;
}

static struct err *unknown_form_error(struct api_request *r)
{
	bool custom = (r->kind->flags & KIND_CUSTOM) != 0;

	/* For built-in kinds, go-restful responds. */
	if (!custom)
		return status_set_details(
			err_new(ERR_UNSUPPORTED_MEDIA_TYPE, "415: Unsupported Media Type"), "", "",
			"", "");
	return err_new(ERR_UNSUPPORTED_MEDIA_TYPE,
		       "the body of the request was in an unknown format - accepted media types "
		       "include: %s, %s, %s",
		       forms[FORM_JSON], forms[FORM_MERGE], forms[FORM_APPLY]);
}

static struct err *apply_patch(struct api_request *r, struct arena *a, enum patch_form form,
			       struct value *object)
{
	struct bytes patch = buf_bytes(&r->body);

	switch (form) {
	case FORM_JSON:
		return json_patch_apply(a, object, patch);
	case FORM_MERGE:
		return merge_patch_apply(a, object, patch);
	case FORM_STRATEGIC:
		return strategic_patch_apply(a, r->type, object, patch);
	case FORM_APPLY:
	case FORM_UNKNOWN:
		break;
	}
	return unknown_form_error(r);
}

/* The patch as shown in error messages: a strategic one as Go prints it, others by the patched
 * object. */
static void print_patch(struct api_request *r, enum patch_form form, struct bytes json,
			struct buf *out)
{
	scoped_arena a = { 0 };
	struct value patch, patched;
	struct err *e = json_parse(&a, buf_bytes(&r->body), &patch);

	ASSERT(e == NULL); /* It was parsed when it was applied. */
	if (form == FORM_STRATEGIC) {
		go_print(out, &patch);
		return;
	}
	e = json_parse(&a, json, &patched);
	ASSERT(e == NULL); /* It was parsed when it was decoded. */
	if (form == FORM_MERGE)
		patch_order_merged(&patched, &patch);
	else
		patch_order_operations(&a, &patched, &patch);
	json_write(out, &patched);
}

/* The patched object is invalid, so the patch is reported as the cause. */
static struct err *bad_patch_error(struct api_request *r, const char *shown, struct err *why)
{
	struct field_errors errors = { .arena = r->a };
	struct err *e;

	field_invalid_text(&errors, "patch", BYTES_STR(shown), "%s", why->message);
	e = status_invalid("", "", "", &errors);
	err_free(why);
	return e;
}

/* Reports unknown and duplicate fields as warnings or as an error, as the client requested. */
static struct err *report_problems(struct api_request *r, const struct codec_problems *problems,
				   const char *shown)
{
	if (problems->count == 0 || r->options.field_validation == VALIDATION_IGNORE)
		return NULL;
	if (r->options.field_validation == VALIDATION_STRICT)
		return bad_patch_error(r, shown, codec_problems_error(problems));
	for (size_t i = 0; i < problems->count; i++)
		request_warn(r, "%s", problems->items[i]);
	return NULL;
}

static bool is_struct(const char *go_type)
{
	const char *dot = strchr(go_type, '.');

	for (size_t i = 0; i < schema_builtin.message_count && dot != NULL; i++) {
		if (strcmp(schema_string(&schema_builtin, schema_builtin.messages[i].name),
			   dot + 1) == 0)
			return true;
	}
	return false;
}

/*
 * For strategic patches Kubernetes converts a map to a struct instead of decoding JSON, with other
 * error messages (runtime.DefaultUnstructuredConverter, fromUnstructured).
 */
static struct err *converter_error(struct err *e)
{
	static const char begin[] = "json: cannot unmarshal ", type_mark[] = " of type ";
	static const char *const words[][2] = { { "string ", "string" },
						{ "bool ", "bool" },
						{ "array ", "slice" },
						{ "object ", "map" },
						{ "number ", "int64" } };
	const char *type = strstr(e->message, type_mark), *from = NULL;
	struct err *shown;

	if (strncmp(e->message, begin, sizeof(begin) - 1) != 0 || type == NULL)
		return e;
	type += sizeof(type_mark) - 1;
	for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
		if (strncmp(e->message + sizeof(begin) - 1, words[i][0], strlen(words[i][0])) == 0)
			from = words[i][1];
	}
	if (from == NULL)
		return e;
	if (strncmp(type, "[]", 2) == 0)
		shown = err_new(ERR_BAD_REQUEST, "cannot restore slice from %s", from);
	else if (strncmp(type, "map[", 4) == 0)
		shown = err_new(ERR_BAD_REQUEST, "cannot restore map from %s", from);
	else if (is_struct(type))
		shown = err_new(ERR_BAD_REQUEST, "cannot restore struct from: %s", from);
	else if (strcmp(from, "int64") == 0 &&
		 (strcmp(type, "string") == 0 || strchr(type, '.') != NULL))
		shown = err_new(ERR_BAD_REQUEST, "cannot convert int64 to %s", type);
	else
		shown = err_new(ERR_BAD_REQUEST, "unrecognized type: %s",
				strchr(type, '.') != NULL ? "string" : type);
	err_free(e);
	return shown;
}

/* Patched JSON is decoded as the kind that it states; the result of a strategic patch is decoded as
 * the kind of the resource. */
static struct err *check_patched_type(struct api_request *r, enum patch_form form,
				      const struct value *v)
{
	const char *problem;

	if (form == FORM_STRATEGIC || (r->kind->flags & KIND_CUSTOM) != 0)
		return NULL;
	problem = api_type_problem(r->a, r->type, value_get_bytes(v, "apiVersion"),
				   value_get_bytes(v, "kind"));
	return problem == NULL ? NULL : err_new(ERR_BAD_REQUEST, "%s", problem);
}

static void check_patch_fields(struct api_request *r, enum patch_form form,
			       struct codec_problems *problems)
{
	scoped_arena scratch = { 0 };
	struct value patch;
	struct err *e;

	if (r->options.field_validation == VALIDATION_IGNORE)
		return;
	e = json_parse(&scratch, buf_bytes(&r->body), &patch);
	ASSERT(e == NULL); /* It was parsed when it was applied. */
	patch_problems(r->a, &patch, form == FORM_JSON, problems);
}

/* A patch sees the revision, unless it is 0. Shares all but the metadata. */
static struct value with_revision(struct api_request *r, const struct value *object,
				  int64_t revision)
{
	struct value v = value_copy_shallow(r->a, object);
	struct value *meta = value_need_object(r->a, &v, "metadata");

	*meta = value_copy_shallow(r->a, meta);
	api_set_revision(r, &v, (uint64_t)revision);
	return v;
}

/* Writes the patched object as JSON. The trees of object and patch, and what merging leaves behind,
 * do not stay in the request's arena. */
static struct err *write_patched(struct api_request *r, enum patch_form form, struct value v,
				 struct buf *out)
{
	scoped_arena scratch = { 0 };
	struct err *e;

	TRY(codec_json_form(&scratch, r->type, &v));
	e = apply_patch(r, &scratch, form, &v);
	if (e != NULL && form == FORM_JSON && e->code == ERR_INVALID) {
		/* Kubernetes does not report the reason. */
		err_free(e);
		e = status_set_details(
			err_new(ERR_INVALID,
				"the server rejected our request due to an error in our request"),
			"", "", "", "");
	}
	if (e == NULL)
		json_write(out, &v);
	return e;
}

static struct err *patch_object(struct api_request *r, enum patch_form form,
				const struct value *before, int64_t revision, struct value *ret)
{
	const struct value seen = with_revision(r, before, revision);
	struct codec_problems problems = { 0 };
	scoped_buf json = { 0 }, shown = { 0 };
	struct err *e;

	TRY(value_limit_check_json(&r->old, buf_bytes(&r->body)));
	if (form != FORM_JSON && strcmp(r->at.subresource, "status") == 0 &&
	    patch_status(r->a, r->type, &seen, buf_bytes(&r->body), form == FORM_STRATEGIC, ret))
		return NULL;
	TRY(write_patched(r, form, seen, &json));
	check_patch_fields(r, form, &problems);
	TRY(json_parse(r->a, buf_bytes(&json), ret));
	e = check_patched_type(r, form, ret);
	if (e == NULL)
		e = codec_normalize(r->a, r->type, ret, &problems);
	if (e == NULL && problems.count == 0)
		return NULL;
	if (e != NULL && form == FORM_STRATEGIC)
		e = converter_error(e);
	print_patch(r, form, buf_bytes(&json), &shown);
	buf_add_byte(&shown, 0);
	return e != NULL ? bad_patch_error(r, (const char *)shown.data, e)
			 : report_problems(r, &problems, (const char *)shown.data);
}

/* Decodes the applied configuration to a tree of its type. */
static struct err *decode_applied(struct api_request *r, struct value *ret)
{
	struct bytes json;
	struct value v;
	const struct value *owners;
	char version[API_VERSION_MAX];
	struct codec_problems repeated = { 0 };
	scoped_arena scratch = { 0 };
	struct err *e =
		value_limit_read_yaml(&scratch, &r->old, buf_bytes(&r->body), &repeated, &json);

	if (e != NULL)
		return err_wrap(e, "error decoding YAML: error converting YAML to JSON");
	if (repeated.count > 0 && r->options.field_validation == VALIDATION_STRICT)
		return err_new(ERR_BAD_REQUEST,
			       "error strict decoding YAML: error converting YAML to JSON: %s",
			       yaml_repeated_text(r->a, &repeated));
	for (size_t i = 0; i < repeated.count; i++) {
		if (r->options.field_validation == VALIDATION_WARN)
			request_warn(r, "%s", repeated.items[i]);
	}
	TRY(json_parse(r->a, json, &v));
	if (v.type != VALUE_OBJECT && v.type != VALUE_NULL)
		return err_new(ERR_BAD_REQUEST,
			       "error decoding YAML: error unmarshaling JSON: while decoding JSON: "
			       "json: cannot unmarshal %s into Go value of type "
			       "map[string]interface {}",
			       go_json_word(&v));
	if (!value_is(value_get(&v, "kind"), type_name(r->type)) ||
	    !value_is(value_get(&v, "apiVersion"), type_api_version(r->type, version)))
		return err_new(
			ERR_BAD_REQUEST, "invalid object type: %s%s, Kind=%s",
			strchr(value_get_cstr(r->a, &v, "apiVersion"), '/') == NULL ? "/" : "",
			value_get_cstr(r->a, &v, "apiVersion"), value_get_cstr(r->a, &v, "kind"));
	owners = value_path(&v, "metadata.managedFields");
	if (owners != NULL && owners->type != VALUE_NULL)
		return err_new(ERR_BAD_REQUEST, "metadata.managedFields must be nil");
	if (owners != NULL)
		value_remove(value_get(&v, "metadata"), "managedFields");
	TRY(managed_fields_check(r->a, r->type, &v));
	e = codec_normalize_applied(r->a, r->type, &v);
	if (e != NULL)
		return status_new(ERR_INTERNAL, 500, "", 0,
				  "failed to convert new object (%s/%s; %s) to proper version: %s",
				  r->at.ns, r->at.name, version, e->message);
	*ret = v;
	return NULL;
}

/*
 * Checks nulls, which the stored form does not contain. Reports other errors of the object with
 * them.
 */
static struct err *check_nulls(struct api_request *r, const struct value *before,
			       const struct value *merged)
{
	struct field_errors errors = { .arena = r->a };
	scoped_arena scratch = { 0 };
	struct value v;

	if (!custom_has_wrong_null(r->custom->root, merged))
		return NULL;
	v = value_copy(&scratch, merged);
	/* What the write does not change is not checked. */
	if (strcmp(r->at.subresource, "status") == 0) {
		v = value_copy(&scratch, before);
		if (value_get(merged, "status") != NULL &&
		    !value_equal(&scratch, value_get(merged, "status"),
				 value_get(before, "status")))
			value_set(&scratch, &v, "status",
				  value_copy(&scratch, value_get(merged, "status")));
	} else if ((r->kind->flags & KIND_STATUS) != 0) {
		value_remove(&v, "status");
	}
	custom_default(&scratch, r->custom, &v);
	if (!custom_has_wrong_null(r->custom->root, &v))
		return NULL;
	custom_check_value(r->custom->root, "", &v, before, &errors);
	if (errors.count > 0 && r->custom->root->has_rules)
		custom_resource_skip_rules(&errors);
	return errors.count == 0
		       ? NULL
		       : status_invalid(r->at.group, type_name(r->type), r->at.name, &errors);
}

static struct err *apply_configuration(struct api_request *r, const struct value *before,
				       struct value *ret)
{
	struct value applied;
	char version[API_VERSION_MAX];

	TRY(decode_applied(r, &applied));
	TRY(ownership_apply(r, r->type, before, &applied, ret));
	if (type_is_custom(r->type)) {
		TRY(check_nulls(r, before, ret));
		if (strcmp(r->at.subresource, "status") == 0) /* It ignores the applied spec. */
			value_take(r->a, ret, before, "spec");
		TRY(codec_normalize(r->a, r->type, ret, NULL));
	}
	TRY(api_check_names(r, ret));
	value_set_str(r->a, ret, "kind", type_name(r->type));
	value_set_str(r->a, ret, "apiVersion",
		      arena_strdup(r->a, type_api_version(r->type, version)));
	return NULL;
}

/* Checks whether the kind accepts this form of patch, and its options. */
static struct err *check_form(struct api_request *r, enum patch_form *ret)
{
	struct field_errors errors = { .arena = r->a };

	if (r->x == NULL)
		return err_new(ERR_CANCELED, "the client has disconnected");
	*ret = get_form(r);
	if (*ret == FORM_UNKNOWN || (*ret == FORM_STRATEGIC && (r->kind->flags & KIND_CUSTOM) != 0))
		return unknown_form_error(r);
	if (r->options.force && *ret != FORM_APPLY)
		field_forbidden(&errors, "force", "may not be specified for non-apply patch");
	if (r->options.field_manager[0] == '\0' && *ret == FORM_APPLY)
		field_required(&errors, "fieldManager", "is required for apply patch");
	return errors.count == 0 ? NULL
				 : status_invalid("meta.k8s.io", "PatchOptions", "", &errors);
}

struct err *api_patch_any(struct api_request *r, const struct value *before, struct value *ret)
{
	enum patch_form form;

	TRY(check_form(r, &form));
	if (form == FORM_APPLY)
		return apply_configuration(r, before, ret);
	TRY(patch_object(r, form, before, 0, ret));
	TRY(api_check_names(r, ret));
	return ownership_update_of(r, r->type, before, ret);
}

static struct err *patch_existing(struct api_request *r, enum patch_form form, bool *ret_done)
{
	TRY(patch_object(r, form, &r->old, r->old_revision, &r->object));
	TRY(api_check_names(r, &r->object));
	TRY(api_check_revision(r, false));
	return api_commit_update(r, ret_done);
}

/* An apply creates a missing object if the client has the right to create it. */
static struct err *apply_new(struct api_request *r)
{
	const char *key = request_key(r, r->at.name);

	if (r->at.subresource[0] != '\0')
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	TRY(apply_configuration(r, NULL, &r->object));
	if (!value_empty(value_path(&r->object, "metadata.uid")))
		return status_conflict(r->at.group, r->at.resource, r->at.name,
				       "uid mismatch: the provided object specified uid %s, and no "
				       "existing object was found",
				       metadata_uid(r->a, &r->object));
	TRY(api_check_may_create(r));
	TRY(object_create(r));
	commit_expect_absent(r->a, &r->commit, key);
	commit_put(r->a, &r->commit, key, encode_for_store(r, &r->object));
	return NULL;
}

static struct err *prepare_patch(struct api_request *r, bool *ret_done)
{
	enum patch_form form;

	TRY(check_form(r, &form));
	if (form == FORM_APPLY) {
		r->owned = true;
		if (r->old.type == VALUE_NULL)
			return apply_new(r);
		TRY(apply_configuration(r, &r->old, &r->object));
		TRY(api_check_revision(r, false));
		return api_commit_update(r, ret_done);
	}
	if (r->old.type == VALUE_NULL)
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	return patch_existing(r, form, ret_done);
}

void verb_patch(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_patch,
					    .respond = api_respond_updated,
					    .retry_conflict = true };

	write_begin(r, &write, request_key(r, r->at.name));
}
