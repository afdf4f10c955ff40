/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: interprets the response of an admission webhook (request/admissionreview.go,
 * errors/statuserror.go). Error messages are those of Kubernetes. The response is not trusted: each
 * part is validated before use.
 */
#include <openssl/evp.h>

#include "api/machinery/go_print.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/cause/causes.h"
#include "api/server/webhook/webhook.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define REVIEW_GROUP "admission.k8s.io/"

const char *webhook_review_version(const struct webhook *w)
{
	static const char *const known[] = { "v1", "v1beta1" };
	const struct value *versions = value_get(w->spec, "admissionReviewVersions");

	if (versions == NULL)
		versions = value_get(w->spec, "conversionReviewVersions");
	VALUE_FOR(version, versions) {
		for (size_t j = 0; j < ARRAY_SIZE(known); j++) {
			if (value_is(version, known[j]))
				return known[j];
		}
	}
	return NULL;
}

/* ---- validation of the response ---- */

static const struct {
	const char *member;
	enum value_type type;
	const char *go_type;
} members[] = {
	{ "uid", VALUE_STRING, "types.UID" },
	{ "allowed", VALUE_BOOL, "bool" },
	{ "status", VALUE_OBJECT, "v1.Status" },
	{ "patch", VALUE_STRING, "[]uint8" },
	{ "patchType", VALUE_STRING, "v1.PatchType" },
	{ "auditAnnotations", VALUE_OBJECT, "map[string]string" },
	{ "warnings", VALUE_LIST, "[]string" },
};

static struct err *wrong_type(const struct value *v, const char *where, const char *go_type)
{
	return err_new(ERR_PROTOCOL, "json: cannot unmarshal %s into Go struct field %s of type %s",
		       go_json_word(v), where, go_type);
}

static struct err *check_form(struct arena *a, const struct value *review)
{
	const struct value *response = value_get(review, "response");

	if (response == NULL || response->type == VALUE_NULL)
		return NULL;
	if (response->type != VALUE_OBJECT)
		return wrong_type(response, "AdmissionReview.response", "v1.AdmissionResponse");
	for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
		const struct value *v = value_get(response, members[i].member);

		if (v != NULL && v->type != VALUE_NULL && v->type != members[i].type)
			return wrong_type(
				v,
				arena_printf(a, "AdmissionResponse.response.%s", members[i].member),
				members[i].go_type);
	}
	return NULL;
}

static struct err *check_review(struct arena *a, const struct value *review, const char *version,
				const char *uid)
{
	const struct value *response = value_get(review, "response");
	const char *given = value_get_cstr(a, response, "uid"),
		   *api_version = value_get_cstr(a, review, "apiVersion"),
		   *kind = value_get_cstr(a, review, "kind");

	if (response == NULL || response->type == VALUE_NULL)
		return err_new(ERR_PROTOCOL, "webhook response was absent");
	if (strcmp(version, "v1") != 0)
		return NULL;
	if (strcmp(given, uid) != 0)
		return err_new(ERR_PROTOCOL, "expected response.uid=\"%s\", got %s", uid,
			       go_quoted(a, BYTES_STR(given)));
	if (strcmp(api_version, REVIEW_GROUP "v1") != 0 || strcmp(kind, "AdmissionReview") != 0)
		return err_new(ERR_PROTOCOL,
			       "expected webhook response of admission.k8s.io/v1, "
			       "Kind=AdmissionReview, got %s%s, Kind=%s",
			       strchr(api_version, '/') == NULL ? "/" : "", api_version, kind);
	return NULL;
}

/* ---- patch ---- */

static struct err *decode_base64(struct arena *a, struct bytes text, struct bytes *ret)
{
	uint8_t *out = arena_alloc(a, text.len / 4 * 3 + 3);
	size_t padding = 0;
	int len = text.len % 4 == 0 ? EVP_DecodeBlock(out, text.data, (int)text.len) : -1;

	while (padding < 2 && padding < text.len && text.data[text.len - 1 - padding] == '=')
		padding++;
	if (len < 0)
		return err_new(ERR_PROTOCOL, "illegal base64 data in response.patch");
	*ret = BYTES(out, (size_t)len - padding);
	return NULL;
}

/* Patch and patchType must be set together, and not by validating webhooks. */
static struct err *check_patch(const struct webhook *w, const struct value *response)
{
	const struct value *type = value_get(response, "patchType");
	bool has_patch = !value_empty(value_get(response, "patch")),
	     has_type = type != NULL && type->type != VALUE_NULL;

	if (!w->mutating && has_patch)
		return err_new(ERR_PROTOCOL, "validating webhook may not return response.patch");
	if (!w->mutating && has_type)
		return err_new(ERR_PROTOCOL,
			       "validating webhook may not return response.patchType");
	if (has_patch && !has_type)
		return err_new(ERR_PROTOCOL,
			       "webhook returned response.patch but not response.patchType");
	if (!has_patch && has_type)
		return err_new(ERR_PROTOCOL,
			       "webhook returned response.patchType but not response.patch");
	if (has_type && value_empty(type))
		return err_new(ERR_PROTOCOL, "webhook returned invalid response.patchType of \"\"");
	return NULL;
}

static struct err *read_patch(struct arena *a, const struct value *response, struct value *ret)
{
	const struct value *patch = value_get(response, "patch"),
			   *type = value_get(response, "patchType");
	struct bytes json;
	struct err *e;

	if (value_empty(patch))
		return NULL;
	e = decode_base64(a, value_bytes(patch), &json);
	if (e == NULL)
		e = json_parse(a, json, ret);
	if (e == NULL && ret->type != VALUE_LIST && ret->type != VALUE_NULL)
		e = err_new(ERR_PROTOCOL,
			    "json: cannot unmarshal %s into Go value of type jsonpatch.Patch",
			    go_json_word(ret));
	if (e != NULL)
		return err_wrap(e, "received undecodable patch in webhook response");
	if (value_count(ret) > 0 && type != NULL && !value_is(type, "JSONPatch"))
		return err_new(ERR_PROTOCOL, "unsupported patch type %s",
			       go_quoted(a, value_bytes(type)));
	return NULL;
}

struct err *webhook_review_parse(struct arena *a, struct bytes body, struct value *ret)
{
	struct err *e = json_parse(a, body, ret), *e_yaml;
	struct bytes json;
	const char *wrong;

	if (e !=
	    NULL) { /* The client of Kubernetes also accepts YAML, in which any text is a string. */
		e_yaml = yaml_to_json(a, body, &json);
		if (e_yaml == NULL)
			e_yaml = json_parse(a, json, ret);
		if (e_yaml != NULL || ret->type == VALUE_NULL) {
			err_free(e_yaml);
			return e;
		}
		err_free(e);
	}
	wrong = ret->type == VALUE_NULL ? NULL : go_type_meta_error(a, ret);
	return wrong == NULL ? NULL
			     : err_new(ERR_PROTOCOL,
				       "couldn't get version/kind; json parse error: %s", wrong);
}

struct err *webhook_review_read(struct arena *a, const struct webhook *w, const char *version,
				const char *uid, struct bytes json, struct webhook_response *ret)
{
	struct value review;
	const struct value *response, *v;
	struct err *e = webhook_review_parse(a, json, &review);

	*ret = (struct webhook_response){ .status = value_null(),
					  .patch = value_null(),
					  .warnings = value_list() };
	if (e == NULL)
		e = check_form(a, &review);
	if (e != NULL)
		return err_wrap(e, "failed to call webhook");
	response = value_get(&review, "response");
	e = check_review(a, &review, version, uid);
	if (e == NULL && strcmp(version, "v1") == 0)
		e = check_patch(w, response);
	if (e != NULL)
		return err_wrap(e, "received invalid webhook response");
	ret->allowed = value_true(value_get(response, "allowed"));
	v = value_get(response, "status");
	if (v != NULL)
		ret->status = *v;
	v = value_get(response, "auditAnnotations");
	if (v != NULL)
		ret->annotations = *v;
	v = value_get(response, "warnings");
	if (v != NULL && v->type == VALUE_LIST)
		ret->warnings = *v;
	return ret->allowed && w->mutating ? read_patch(a, response, &ret->patch) : NULL;
}

/* ---- connection errors ---- */

const char *webhook_call_error(struct arena *a, const char *message)
{
	static const char unknown[] = "x509: certificate signed by unknown authority",
			  connect[] = "cannot connect to ";
	static const struct {
		const char *ours, *go;
	} certificates[] = {
		{ "self-signed certificate", unknown },
		{ "self signed certificate", unknown },
		{ "unable to get local issuer certificate", unknown },
		{ "unable to verify the first certificate", unknown },
		{ "certificate has expired", "x509: certificate has expired or is not yet valid" },
		{ "certificate is not yet valid",
		  "x509: certificate has expired or is not yet valid" },
	};
	const char *refused = strstr(message, "certificate is refused: "), *why;

	for (size_t i = 0; i < ARRAY_SIZE(certificates) && refused != NULL; i++) {
		if (strstr(refused, certificates[i].ours) != NULL)
			return arena_printf(a, "tls: failed to verify certificate: %s",
					    certificates[i].go);
	}
	if (refused != NULL)
		return arena_printf(a, "tls: failed to verify certificate: x509: %s",
				    strstr(refused, ": ") + 2);
	if (strncmp(message, connect, strlen(connect)) == 0) {
		message += strlen(connect);
		why = strstr(message, ": ");
		return arena_printf(a, "dial tcp %.*s: connect%s", (int)(why - message), message,
				    why);
	}
	if (strncmp(message, "lookup ", 7) == 0)
		return arena_printf(a, "dial tcp: %s", message);
	return strcmp(message, "the peer closed without close_notify") == 0 ? "EOF" : message;
}

struct err *webhook_status_error(struct arena *a, int status, struct bytes body)
{
	const char *text = NULL;
	struct value v;
	struct err *e = json_parse(a, body, &v);

	/* A Status has a message of its own. */
	if (e == NULL && value_is(value_get(&v, "kind"), "Status") &&
	    !value_empty(value_get(&v, "message")))
		text = value_get_cstr(a, &v, "message");
	err_free(e);
	if (text == NULL)
		text = status_explain(a, status, body);
	return err_new(ERR_PROTOCOL, "%s", text);
}

/* ---- errors for the client ---- */

static enum err_code code_of(int http)
{
	for (int code = ERR_OK + 1; code < ERR_CODE_COUNT; code++) {
		if (err_code_http((enum err_code)code) == http)
			return (enum err_code)code;
	}
	return http >= 500 ? ERR_INTERNAL : ERR_FORBIDDEN;
}

static struct err *add_details(struct arena *a, struct err *e, const struct value *details)
{
	const struct value *causes = value_get(details, "causes");

	if (details == NULL || details->type != VALUE_OBJECT)
		return e;
	e = status_set_details(
		e, value_get_cstr(a, details, "group"), value_get_cstr(a, details, "kind"),
		value_get_cstr(a, details, "name"), value_get_cstr(a, details, "uid"));
	for (size_t i = 0; i < min(value_count(causes), (size_t)LIMIT_FIELD_ERRORS); i++) {
		const struct value *cause = value_at(causes, i);

		e = status_add_cause(e, value_get_cstr(a, cause, "reason"),
				     value_get_cstr(a, cause, "message"),
				     value_get_cstr(a, cause, "field"));
	}
	return e;
}

struct err *webhook_denied(struct arena *a, const struct webhook *w, const struct value *status)
{
	const char *message = value_get_cstr(a, status, "message"),
		   *reason = value_get_cstr(a, status, "reason");
	struct value code = status->type == VALUE_OBJECT && value_get(status, "code") != NULL
				    ? *value_get(status, "code")
				    : value_int(0);
	const struct value *details = value_get(status, "details");
	struct value wait = value_get(details, "retryAfterSeconds") != NULL
				    ? *value_get(details, "retryAfterSeconds")
				    : value_int(0);
	int64_t http, wait_s;
	struct err *e;

	json_numbers(&code);
	json_numbers(&wait);
	http = value_integer(&code);
	http = http < 400 ? 400 : min(http, INT64_C(599));
	wait_s = min(max(value_integer(&wait), 0), INT64_C(86400));
	e = status_new(code_of((int)http), (int)http, reason, (int)wait_s,
		       "admission webhook \"%s\" denied the request%s%s", w->name,
		       message[0] != '\0' || reason[0] != '\0' ? ": " : " without explanation",
		       message[0] != '\0' ? message : reason);
	return err_because(CAUSE(PolicyDenied), add_details(a, e, details));
}

struct err *webhook_failed(const struct webhook *w, struct err *why)
{
	struct err *e = err_wrap(why, "failed calling webhook \"%s\"", w->name), *shown;

	shown = status_new(ERR_INTERNAL, 500, "InternalError", 0, "Internal error occurred: %s",
			   e->message);
	shown = status_add_cause(shown, "", e->message, "");
	shown = cause_add_of_webhook(shown, e->cause);
	err_free(e);
	return err_because(CAUSE(WebhookFailed), shown);
}
