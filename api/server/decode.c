/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decodes the body of a request to an object of the expected kind. YAML is converted to JSON
 * first; protobuf comes in its envelope. Missing kind and apiVersion are taken from the URL; given
 * ones must match it.
 */

#include "api/machinery/custom/custom.h"
#include "api/machinery/go_print.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/negotiate.h"
#include "api/server/options.h"
#include "api/server/strategy/list_limits.h"
#include "api/server/value_limit.h"
#include "base/limits.h"

#define SUMMARY_MAX 30

/* An unreadable body in an error message: JSON as text, anything else in hexadecimal, both
 * truncated. */
static const char *summarize_body(struct arena *a, struct bytes body)
{
	size_t len = min(body.len, (size_t)SUMMARY_MAX);
	scoped_buf out = { 0 };

	if (body.len == 0)
		return "<empty>";
	for (size_t i = 0; i < len && body.data[0] != '{'; i++)
		buf_printf(&out, "%02x", body.data[i]);
	if (body.data[0] == '{')
		buf_add(&out, body.data, len);
	if (body.len > len)
		buf_add_str(&out, " ...");
	return arena_dup(a, out.data, out.len);
}

/* DeleteOptions and similar types are not API objects: their errors name no kind and no reason. */
static bool is_options(struct type t)
{
	return strcmp(type_group(t), "meta.k8s.io") == 0;
}

static struct err *unrecognized_error(struct api_request *r, struct type t, const char *why)
{
	if (is_options(t))
		return status_new(ERR_INTERNAL, 500, "", 0, "%s", why);
	return err_new(ERR_BAD_REQUEST,
		       "the object provided is unrecognized (must be of type %s): %s (%s)",
		       type_name(t), why, summarize_body(r->a, buf_bytes(&r->body)));
}

/* The Go package of a kind's unversioned type: "core", "networking". */
static struct bytes internal_package(struct type t)
{
	const char *group = type_group(t);

	if (group[0] == '\0' || strcmp(group, "events.k8s.io") == 0)
		return BYTES_STR("core");
	return BYTES(group, strcspn(group, "."));
}

const char *api_internal_name(struct arena *a, struct type t)
{
	struct bytes package = internal_package(t);

	return arena_printf(a, "%.*s.%s", BYTES_ARGS(package), type_name(t));
}

const char *api_type_problem(struct arena *a, struct type t, struct bytes api_version,
			     struct bytes kind)
{
	struct type given = schema_type_gvk(api_version, kind);
	struct bytes package = internal_package(t);
	scoped_buf name = { 0 };

	if (given.message == NULL)
		return arena_printf(a,
				    "no kind %s is registered for version %s in scheme "
				    "\"pkg/api/legacyscheme/scheme.go:30\"",
				    go_quoted(a, kind), go_quoted(a, api_version));
	if (strcmp(type_name(given), type_name(t)) == 0 &&
	    bytes_eq(internal_package(given), package))
		return NULL;
	type_go_message_name(given, &name);
	return arena_printf(a, "converting (%.*s) to (%s): unknown conversion", BYTES_ARGS(name),
			    api_internal_name(a, t));
}

/* kubectl before 1.22 uses policy/v1beta1 to drain nodes; the fields are the same. */
static bool is_older_eviction(struct type t, struct bytes api_version, struct bytes kind)
{
	return type_eq(t, type_builtin(K8S_POLICY_V1_EVICTION)) && bytes_eq_str(kind, "Eviction") &&
	       bytes_eq_str(api_version, "policy/v1beta1");
}

/* Compares the body's kind and apiVersion with the expected ones. Absent ones match. */
static struct err *check_type_meta(struct arena *a, struct type t, struct bytes api_version,
				   struct bytes kind)
{
	char expected[API_VERSION_MAX];
	struct bytes version;
	const char *problem;

	/* Options are registered in every group, in a scheme of their own. */
	if (is_options(t) && (kind.len == 0 || bytes_eq_str(kind, type_name(t))))
		return NULL;
	if (is_options(t))
		return status_new(ERR_INTERNAL, 500, "", 0,
				  "no kind %s is registered for version %s in scheme "
				  "\"pkg/apis/meta/internalversion/scheme/register.go:27\"",
				  go_quoted(a, kind),
				  go_quoted(a, api_version.len > 0 ? api_version
								   : BYTES_STR("meta.k8s.io/v1")));
	type_api_version(t, expected);
	/* A wrong kind of a custom object is reported by validation. */
	if (type_is_custom(t) && (api_version.len == 0 || bytes_eq_str(api_version, expected)))
		return NULL;
	if (kind.len == 0)
		kind = BYTES_STR(type_name(t));
	if (api_version.len == 0)
		api_version = BYTES_STR(expected);
	if ((bytes_eq_str(kind, type_name(t)) && bytes_eq_str(api_version, expected)) ||
	    is_older_eviction(t, api_version, kind))
		return NULL;
	problem = type_is_custom(t) ? NULL : api_type_problem(a, t, api_version, kind);
	version = api_version;
	for (size_t i = 0; i < api_version.len; i++) {
		if (api_version.data[i] == '/')
			version = BYTES(api_version.data + i + 1, api_version.len - i - 1);
	}
	if (problem != NULL)
		return err_new(ERR_BAD_REQUEST, "%.*s in version %s cannot be handled as a %s: %s",
			       BYTES_ARGS(kind), go_quoted(a, version), type_name(t), problem);
	return err_new(
		ERR_BAD_REQUEST,
		"the API version in the data (%.*s) does not match the expected API version (%s)",
		BYTES_ARGS(api_version), expected);
}

static void set_type_meta(struct arena *a, struct type t, struct value *object)
{
	char expected[API_VERSION_MAX];

	if (value_empty(value_get(object, "kind")))
		value_set_str(a, object, "kind", type_name(t));
	if (value_empty(value_get(object, "apiVersion")))
		value_set_str(a, object, "apiVersion",
			      arena_strdup(a, type_api_version(t, expected)));
}

/* "ConfigMap in version "v1" cannot be handled as a ConfigMap: ..." */
static struct err *not_handled_error(struct type t, struct err *e)
{
	return is_options(t) || e->code == ERR_TOO_LARGE
		       ? e
		       : err_wrap(e, "%s in version \"%s\" cannot be handled as a %s", type_name(t),
				  type_version(t), type_name(t));
}

static struct err *report_problems(struct api_request *r, struct type t,
				   const struct codec_problems *problems)
{
	struct err *e;

	if (problems->count == 0 || r->options.field_validation == VALIDATION_IGNORE)
		return NULL;
	if (r->options.field_validation == VALIDATION_WARN) {
		for (size_t i = 0; i < problems->count; i++)
			request_warn(r, "%s", problems->items[i]);
		return NULL;
	}
	e = codec_problems_error(problems);
	return not_handled_error(t, e);
}

static struct err *parse_of_type(struct api_request *r, struct type t, struct bytes json,
				 struct value *ret)
{
	struct err *e = json_parse(r->a, json, ret);
	const char *bad =
		e != NULL ? arena_strdup(r->a, e->message) : go_type_meta_error(r->a, ret);

	err_free(e);
	if (bad != NULL)
		return unrecognized_error(
			r, t,
			arena_printf(r->a, "couldn't get version/kind; json parse error: %s", bad));
	/* Only the kind of a built-in object can be inferred from the URL. */
	if (type_is_custom(t) && value_empty(value_get(ret, "kind")))
		return unrecognized_error(
			r, t,
			arena_printf(r->a, "Object 'Kind' is missing in '%.*s'", BYTES_ARGS(json)));
	return check_type_meta(r->a, t, value_get_bytes(ret, "apiVersion"),
			       value_get_bytes(ret, "kind"));
}

struct err *api_decode_json(struct api_request *r, struct type t, struct bytes json,
			    struct value *ret)
{
	struct codec_problems problems = { 0 };
	struct value v;
	struct err *e;

	TRY(value_limit_check_json(&r->old, json));
	TRY(parse_of_type(r, t, json, &v));
	e = codec_normalize(r->a, t, &v, &problems);
	if (e != NULL)
		return not_handled_error(t, e);
	*ret = v;
	set_type_meta(r->a, t, ret);
	return report_problems(r, t, &problems);
}

static struct err *decode_protobuf(struct api_request *r, struct type t, struct bytes body,
				   struct value *ret)
{
	struct codec_envelope envelope;
	struct err *e = codec_envelope_open(body, &envelope);

	if (e != NULL) {
		struct err *shown = unrecognized_error(r, t, e->message);

		err_free(e);
		return shown;
	}
	TRY(check_type_meta(r->a, t, envelope.api_version, envelope.kind));
	e = value_limit_read_protobuf(r->a, &r->old, t, envelope.raw, ret);
	if (e != NULL)
		return not_handled_error(t, e);
	set_type_meta(r->a, t, ret);
	return NULL;
}

/* ---- size ---- */

static bool is_list_of_containers(const struct member *m)
{
	return m->value.type == VALUE_LIST && (bytes_eq_str(member_key(m), "containers") ||
					       bytes_eq_str(member_key(m), "initContainers") ||
					       bytes_eq_str(member_key(m), "ephemeralContainers"));
}

static struct err *count_items(const struct value *v, size_t *items)
{
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++) {
		if (value_item(v, i)->type == VALUE_OBJECT && ++*items > (size_t)LIMIT_OBJECT_ITEMS)
			return err_new(ERR_TOO_LARGE,
				       "the lists of the object have more than %lld items",
				       (long long)LIMIT_OBJECT_ITEMS);
		TRY(count_items(value_item(v, i), items));
	}
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++) {
		const struct member *m = value_member_at(v, i);

		if (m->value.len > LIMIT_OBJECT_CONTAINERS && is_list_of_containers(m))
			return err_new(ERR_TOO_LARGE, "the object has more than %lld containers",
				       (long long)LIMIT_OBJECT_CONTAINERS);
		if (value_count(&m->value) > 0)
			TRY(count_items(&m->value, items));
	}
	return NULL;
}

/* Cheap to measure, and spares ordinary objects the exact checks. */
struct rough_size {
	size_t values, raw_bytes;
	uint32_t longest; /* Of its lists and maps. */
};

static void measure_roughly(const struct value *v, struct rough_size *size)
{
	size->values += v->len;
	size->longest = max(size->longest, v->len);
	for (uint32_t i = 0; i < v->len; i++) {
		const struct value *inner =
			v->type == VALUE_LIST ? value_item(v, i) : &value_member_at(v, i)->value;

		if (inner->type > VALUE_RAW)
			measure_roughly(inner, size);
		else if (inner->type == VALUE_RAW)
			size->raw_bytes += inner->len;
	}
}

struct err *api_check_size(const struct api_request *r, struct type t)
{
	struct rough_size size = { 0 };
	size_t items = 0;

	measure_roughly(&r->object, &size);
	/* The lowest of these limits. Raw JSON has at most one value for each byte. */
	if (size.values + size.raw_bytes >= (size_t)LIMIT_OBJECT_CONTAINERS) {
		TRY(value_limit_check_object(&r->old, &r->object));
		if (r->custom == NULL)
			TRY(count_items(&r->object, &items));
	}
	if (size.longest <= LIMIT_SHORT_LIST_ITEMS && size.values <= (size_t)LIMIT_OBJECT_RESOURCES)
		return NULL;
	/* The leader's controllers, whose writes have a fence, must be able to add a taint or a
	 * condition to a full list, and to copy a template that an earlier release has stored. */
	if (r->fence != 0)
		return NULL;
	return list_limits_check(r->a, t, &r->old, &r->object);
}

/* ---- any encoding ---- */

struct err *api_decode_body(struct api_request *r, struct type t, struct value *ret)
{
	struct bytes body = buf_bytes(&r->body);
	struct bytes json = body;

	TRY(negotiate_content(r, r->x == NULL ? BYTES(NULL, 0)
					      : http_header_get(r->x, "content-type")));
	if (r->in == MEDIA_PROTOBUF && type_is_custom(t))
		return err_new(ERR_UNSUPPORTED_MEDIA_TYPE,
			       "the body of the request was in an unknown format - accepted media "
			       "types include: application/json, application/yaml");
	if (r->in == MEDIA_PROTOBUF)
		return decode_protobuf(r, t, body, ret);
	if (r->in == MEDIA_YAML) {
		struct codec_problems repeated = { 0 };
		scoped_err struct err *e =
			value_limit_read_yaml(r->a, &r->old, body, &repeated, &json);

		if (e != NULL && e->code == ERR_TOO_LARGE)
			return err_copy(e);
		if (e != NULL)
			return unrecognized_error(r, t, e->message);
		if (repeated.count > 0 && r->options.field_validation == VALIDATION_STRICT)
			return not_handled_error(t, err_new(ERR_BAD_REQUEST,
							    "strict decoding error: %s",
							    yaml_repeated_text(r->a, &repeated)));
		TRY(report_problems(r, t, &repeated));
	}
	return api_decode_json(r, t, json, ret);
}
