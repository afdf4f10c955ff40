/* SPDX-License-Identifier: Apache-2.0 */
/* Admission webhooks: validation of configurations, matching, and interpretation of responses. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"
#include "base/url.h"
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define V    "admissionregistration.k8s.io/v1 ValidatingWebhookConfiguration"
#define M    "admissionregistration.k8s.io/v1 MutatingWebhookConfiguration"
#define URL  "clientConfig: {url: 'https://h/x'}"
#define REST "sideEffects: None, admissionReviewVersions: [v1]"
#define HOOK "name: a.b.c, " URL ", " REST
#define RULE "operations: [CREATE], apiGroups: [''], apiVersions: [v1]"
#define AT   "webhooks[0]."

static const struct strategy_case configurations[] = {
	{ V, NULL, "{webhooks: [{" HOOK "}]}", "", NULL },
	{ M, NULL, "{webhooks: [{" HOOK ", reinvocationPolicy: IfNeeded}]}", "", NULL },
	{ M, NULL, "{webhooks: [{" HOOK ", reinvocationPolicy: Often}]}",
	  AT "reinvocationPolicy: Unsupported value: \"Often\": supported values: \"IfNeeded\", "
	     "\"Never\"",
	  NULL },
	{ V, NULL, "{webhooks: [{name: b.c, " URL ", " REST "}]}",
	  AT "name: Invalid value: \"b.c\": should be a domain with at least three segments "
	     "separated by dots",
	  NULL },
	{ V, NULL, "{webhooks: [{" HOOK "}, {" HOOK "}]}",
	  "webhooks[1].name: Duplicate value: \"a.b.c\"", NULL },
	{ V, NULL, "{webhooks: [{name: a.b.c, " URL "}]}",
	  "[" AT "sideEffects: Required value: must specify one of None, NoneOnDryRun, " AT
	  "admissionReviewVersions: Required value: must specify one of v1, v1beta1]",
	  NULL },
	{ V, NULL,
	  "{webhooks: [{name: a.b.c, " URL ", sideEffects: Some, admissionReviewVersions: [v2, "
	  "v2]}]}",
	  "[" AT "sideEffects: Unsupported value: \"Some\": supported values: \"None\", "
	  "\"NoneOnDryRun\", " AT
	  "admissionReviewVersions[1]: Invalid value: \"v2\": duplicate version, " AT
	  "admissionReviewVersions: Invalid value: [\"v2\",\"v2\"]: must include at least one of "
	  "v1, v1beta1]",
	  NULL },
	/* Existing violations are accepted. */
	{ V,
	  "{webhooks: [{name: a.b.c, " URL ", sideEffects: Some, admissionReviewVersions: [v1]}]}",
	  "{webhooks: [{name: a.b.c, " URL ", sideEffects: Unknown, admissionReviewVersions: "
	  "[v1]}]}",
	  "", NULL },
	{ V, NULL, "{webhooks: [{" HOOK ", timeoutSeconds: 31}]}",
	  AT "timeoutSeconds: Invalid value: 31: the timeout value must be between 1 and 30 "
	     "seconds",
	  NULL },
	{ V, NULL, "{webhooks: [{name: a.b.c, clientConfig: {}, " REST "}]}",
	  AT "clientConfig: Required value: exactly one of url or service is required", NULL },
	{ V, NULL,
	  "{webhooks: [{name: a.b.c, clientConfig: {url: 'http://u@h/?a=b#c'}, " REST "}]}",
	  "[" AT
	  "clientConfig.url: Invalid value: \"http\": 'https' is the only allowed URL scheme; "
	  "desired format: https://host[/path], " AT
	  "clientConfig.url: Invalid value: \"u\": user information is not permitted in the "
	  "URL, " AT
	  "clientConfig.url: Invalid value: \"c\": fragments are not permitted in the URL, " AT
	  "clientConfig.url: Invalid value: \"a=b\": query parameters are not permitted in the "
	  "URL]",
	  NULL },
	{ V, NULL,
	  "{webhooks: [{name: a.b.c, clientConfig: {service: {name: s, namespace: d, port: 70000, "
	  "path: /a//b}}, " REST "}]}",
	  "[" AT
	  "clientConfig.service.port: Invalid value: 70000: port is not valid: must be between 1 "
	  "and 65535, inclusive, " AT
	  "clientConfig.service.path: Invalid value: \"/a//b\": segment[1] may not be empty]",
	  NULL },
	{ V, NULL, "{webhooks: [{" HOOK ", rules: [{" RULE ", resources: [pods/*, pods/log]}]}]}",
	  AT "rules[0].resources[1]: Invalid value: \"pods/log\": if 'pods/*' is present, must not "
	     "specify pods/log",
	  NULL },
	{ V, NULL, "{webhooks: [{" HOOK ", rules: [{" RULE ", resources: ['*', pods]}]}]}",
	  AT "rules[0].resources: Invalid value: [\"*\",\"pods\"]: if '*' is present, must not "
	     "specify other resources without subresources",
	  NULL },
	{ V, NULL, "{webhooks: [{" HOOK ", matchConditions: [{name: x, expression: '1'}]}]}",
	  AT
	  "matchConditions[0].expression: Invalid value: \"1\": must evaluate to bool but got int",
	  NULL },
};

TEST(webhook, configurations_are_validated)
{
	STRATEGY_CHECK_ALL(configurations);
}

/* ---- matching ---- */

/* Replaces the function of registry.c, for built-in kinds. */
const struct schema_kind *api_find_kind(struct api_server *s, const char *group,
					const char *version, const char *resource,
					const struct schema **ret_schema,
					struct custom **ret_custom)
{
	*ret_schema = &schema_builtin;
	*ret_custom = NULL;
	return schema_resource(group, version, resource);
}

struct custom *api_find_custom(struct api_server *s, const char *api_version, const char *kind)
{
	return NULL;
}

void api_keep_custom(struct api_request *r, struct custom *custom)
{
}

static struct value yaml(struct arena *a, const char *text)
{
	struct bytes json;
	struct value v;

	CHECK_OK(yaml_to_json(a, BYTES_STR(text), &json));
	CHECK_OK(json_parse(a, json, &v));
	return v;
}

TEST(webhook, rules_and_selectors_match_requests)
{
	static const char scaler[] = "autoscaling/v2 HorizontalPodAutoscaler", pod[] = "v1 Pod";
	static const struct {
		const char *gvk, *resource, *subresource;
		enum operation operation;
		const char *webhook,
			*want; /* Version that the webhook receives; NULL: not called. */
	} cases[] = {
		{ pod, "pods", "", OPERATION_CREATE, "{}", NULL },
		{ pod, "pods", "", OPERATION_CREATE, "{rules: [{" RULE ", resources: [pods]}]}",
		  "v1" },
		{ pod, "pods", "", OPERATION_UPDATE, "{rules: [{" RULE ", resources: [pods]}]}",
		  NULL },
		{ pod, "pods", "", OPERATION_CREATE, "{rules: [{" RULE ", resources: [nodes]}]}",
		  NULL },
		{ pod, "pods", "status", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: [pods]}]}", NULL },
		{ pod, "pods", "status", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: ['*/status']}]}", "v1" },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: ['*'], scope: Cluster}]}", NULL },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: ['*'], scope: Namespaced}]}", "v1" },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: [pods]}], objectSelector: {matchLabels: {a: b}}}",
		  "v1" },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: [pods]}], objectSelector: {matchLabels: {a: c}}}",
		  NULL },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: [pods]}], namespaceSelector: {matchLabels: {k: "
		  "s}}}",
		  "v1" },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: [pods]}], namespaceSelector: {matchExpressions: "
		  "[{key: k, operator: DoesNotExist}]}}",
		  NULL },
		{ pod, "pods", "", OPERATION_CREATE,
		  "{rules: [{" RULE ", resources: [pods]}], objectSelector: {matchExpressions: "
		  "[{key: a, operator: Near}]}}",
		  "v1" },
		{ scaler, "horizontalpodautoscalers", "", OPERATION_CREATE,
		  "{matchPolicy: Exact, rules: [{operations: ['*'], apiGroups: [autoscaling], "
		  "apiVersions: [v1], resources: ['*']}]}",
		  NULL },
		{ scaler, "horizontalpodautoscalers", "", OPERATION_CREATE,
		  "{matchPolicy: Equivalent, rules: [{operations: ['*'], apiGroups: [autoscaling], "
		  "apiVersions: [v7, v1], resources: ['*']}]}",
		  "v1" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct strategy_case c = { cases[i].gvk, NULL, "{metadata: {labels: {a: b}}}",
						 "", NULL };
		struct api_request r;
		struct admission ad = { .r = &r, .operation = cases[i].operation };
		struct value spec, ns;
		struct webhook w = { .name = "a.b.c", .spec = &spec };
		struct policy_view view;
		bool matches;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		strategy_begin(&r, &c, &a);
		r.at.resource = cases[i].resource;
		r.at.subresource = cases[i].subresource;
		r.at.ns = "d";
		spec = yaml(&a, cases[i].webhook);
		ns = yaml(&a, "{metadata: {labels: {k: s}}}");
		matches = webhook_matches(&ad, &w, &ns, &view);
		if (matches != (cases[i].want != NULL))
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, cases[i].webhook);
		if (!matches)
			continue;
		CHECK_STR(view.version, cases[i].want);
		CHECK_STR(type_version(view.type), cases[i].want);
	}
}

/* ---- responses ---- */

#define REVIEW  "\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\""
#define YES     "\"uid\":\"u\",\"allowed\":true"
#define INVALID "received invalid webhook response: "
#define CALL    "failed to call webhook: "
#define PATCH   "W3sib3AiOiJyZW1vdmUiLCJwYXRoIjoiL2EifV0=" /* [{"op":"remove","path":"/a"}] */

#define NO_KIND(word)                                                                              \
	"couldn't get version/kind; json parse error: json: cannot unmarshal " word                \
	" into Go value of type struct { APIVersion string "                                       \
	"\"json:\\\"apiVersion,omitempty\\\"\"; "                                                  \
	"Kind string \"json:\\\"kind,omitempty\\\"\" }"

TEST(webhook, responses_are_validated)
{
	static const struct {
		bool mutating;
		const char *json, *want; /* Returns the error, "yes", "no" or the patch. */
	} cases[] = {
		{ false, "{" REVIEW ",\"response\":{" YES "}}", "yes" },
		{ false, "{" REVIEW ",\"response\":{\"uid\":\"u\"}}", "no" },
		{ false, "{" REVIEW ",\"response\":{\"uid\":\"x\",\"allowed\":true}}",
		  INVALID "expected response.uid=\"u\", got \"x\"" },
		{ false, "{" REVIEW "}", INVALID "webhook response was absent" },
		{ false, "{\"response\":{" YES "}}",
		  INVALID "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, "
			  "got /, Kind=" },
		{ false, "", CALL "unexpected end of JSON input" },
		{ false, "[]", CALL NO_KIND("array") },
		{ false, "it works!", CALL NO_KIND("string") },
		{ false, "{", CALL "unexpected end of JSON input" },
		{ false, "{" REVIEW ",\"response\":{\"uid\":\"u\",\"allowed\":\"yes\"}}",
		  CALL "json: cannot unmarshal string into Go struct field "
		       "AdmissionResponse.response.allowed of type bool" },
		{ false, "{" REVIEW ",\"response\":{" YES ",\"patch\":\"" PATCH "\"}}",
		  INVALID "validating webhook may not return response.patch" },
		{ true, "{" REVIEW ",\"response\":{" YES ",\"patch\":\"" PATCH "\"}}",
		  INVALID "webhook returned response.patch but not response.patchType" },
		{ true,
		  "{" REVIEW ",\"response\":{" YES ",\"patchType\":\"JSONPatch\",\"patch\":\"" PATCH
		  "\"}}",
		  "[{\"op\":\"remove\",\"path\":\"/a\"}]" },
		{ true,
		  "{" REVIEW ",\"response\":{" YES ",\"patchType\":\"Merge\",\"patch\":\"" PATCH
		  "\"}}",
		  "unsupported patch type \"Merge\"" },
		{ true,
		  "{" REVIEW ",\"response\":{" YES
		  ",\"patchType\":\"JSONPatch\",\"patch\":\"e30=\"}}",
		  "received undecodable patch in webhook response: json: cannot unmarshal object "
		  "into Go value of type jsonpatch.Patch" },
		{ true,
		  "{" REVIEW ",\"response\":{" YES
		  ",\"patchType\":\"JSONPatch\",\"patch\":\"%%%\"}}",
		  "received undecodable patch in webhook response: illegal base64 data in "
		  "response.patch" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct webhook w = { .name = "a.b.c", .mutating = cases[i].mutating };
		struct webhook_response answer;
		scoped_buf patch = { 0 };
		struct err *e;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		e = webhook_review_read(&a, &w, "v1", "u", BYTES_STR(cases[i].json), &answer);
		if (e == NULL && answer.patch.type != VALUE_NULL)
			json_write(&patch, &answer.patch);
		else if (e == NULL)
			buf_add_str(&patch, answer.allowed ? "yes" : "no");
		else
			buf_add_str(&patch, e->message);
		buf_add_byte(&patch, 0);
		CHECK_STR((const char *)patch.data, cases[i].want);
		err_free(e);
	}
}

TEST(webhook, rejections_have_the_message_and_code_of_the_webhook)
{
	static const struct {
		const char *status, *want;
		int http;
	} cases[] = {
		{ "{}", "admission webhook \"a.b.c\" denied the request without explanation", 400 },
		{ "{message: never, code: 403}",
		  "admission webhook \"a.b.c\" denied the request: never", 403 },
		{ "{reason: Forbidden, code: 200}",
		  "admission webhook \"a.b.c\" denied the request: Forbidden", 400 },
		{ "{message: never, code: 99999, details: {causes: [{}, 1], retryAfterSeconds: x}}",
		  "admission webhook \"a.b.c\" denied the request: never", 599 },
	};
	const struct webhook w = { .name = "a.b.c" };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value status;
		struct err *e;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		status = yaml(&a, cases[i].status);
		e = webhook_denied(&a, &w, &status);
		CHECK_STR(e->message, cases[i].want);
		CHECK_INT(status_http(e), cases[i].http);
		err_free(e);
	}
}

TEST(webhook, connection_errors_have_the_messages_of_go)
{
	static const char *const cases[][2] = {
		{ "cannot connect to 127.0.0.1:1: connection refused",
		  "dial tcp 127.0.0.1:1: connect: connection refused" },
		{ "TLS handshake with 1.2.3.4:5: the peer's certificate is refused: self-signed "
		  "certificate",
		  "tls: failed to verify certificate: x509: certificate signed by unknown "
		  "authority" },
		{ "TLS handshake with 1.2.3.4:5: the peer's certificate is refused: hostname "
		  "mismatch",
		  "tls: failed to verify certificate: x509: hostname mismatch" },
		{ "lookup none: no such host", "dial tcp: lookup none: no such host" },
		{ "the peer closed without close_notify", "EOF" },
		{ "context deadline exceeded", "context deadline exceeded" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_STR(webhook_call_error(&a, cases[i][0]), cases[i][1]);
	}
}

TEST(webhook, the_requested_path_is_clean)
{
	static const char *const cases[][2] = {
		{ "", "/" },         { "//check", "/check" },
		{ "a/b/", "/a/b" },  { "/a/./b/../c", "/a/c" },
		{ "/a/../..", "/" }, { "/a../.b", "/a../.b" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(url_request_path(&a, cases[i][0]), cases[i][1]);
}
