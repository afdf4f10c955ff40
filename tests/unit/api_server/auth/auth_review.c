/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reviews by a table: the posted object and the expected status or error.
 */
#include "api/server/auth/review.h"
#include "base/limits.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

#define AUTHORIZATION "\"apiVersion\":\"authorization.k8s.io/v1\""
#define BY_ROBOT                                                                                   \
	"RBAC: allowed by RoleBinding \\\"rb/a\\\" of Role \\\"r\\\" to ServiceAccount "           \
	"\\\"robot/a\\\""

static const struct {
	const char *object, *status; /* status NULL: */
	enum err_code code;
	const char *error;
} cases[] = {
	{ "{" AUTHORIZATION
	  ",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{\"resourceAttributes\":{\"namespace\":"
	  "\"a\",\"verb\":\"get\",\"resource\":\"pods\"}}}",
	  "{\"allowed\":true,\"reason\":\"" BY_ROBOT "\"}", 0, NULL },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{\"resourceAttributes\":{\"namespace\":"
	  "\"a\",\"verb\":\"get\",\"resource\":\"pods\",\"subresource\":\"log\"}}}",
	  "{\"allowed\":true,\"reason\":\"" BY_ROBOT "\"}", 0, NULL },
	{ "{" AUTHORIZATION ",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{"
	  "\"resourceAttributes\":{\"verb\":\"get\",\"resource\":\"pods\"}}}",
	  "{\"allowed\":false}", 0, NULL },
	{ "{" AUTHORIZATION ",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{"
	  "\"nonResourceAttributes\":{\"path\":\"/version\",\"verb\":\"get\"}}}",
	  "{\"allowed\":false}", 0, NULL },
	{ "{" AUTHORIZATION ",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{}}", NULL, ERR_INVALID,
	  ".authorization.k8s.io \"\" is invalid: spec.resourceAttributes: "
	  "Invalid value: null: exactly one of nonResourceAttributes or resourceAttributes "
	  "must be specified" },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"SubjectAccessReview\",\"spec\":{\"user\":\"system:serviceaccount:a:robot\","
	  "\"resourceAttributes\":{\"namespace\":\"a\",\"verb\":\"list\","
	  "\"resource\":\"pods\"}}}",
	  "{\"allowed\":true,\"reason\":\"" BY_ROBOT "\"}", 0, NULL },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"SubjectAccessReview\",\"spec\":{\"user\":\"x\",\"groups\":[\"system:"
	  "masters\"],\"resourceAttributes\":{\"verb\":\"fly\",\"resource\":\"pods\"}}}",
	  "{\"allowed\":true}", 0, NULL },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"SubjectAccessReview\",\"spec\":{\"user\":\"system:node:n1\",\"groups\":["
	  "\"system:nodes\"],\"resourceAttributes\":{\"verb\":\"list\",\"resource\":"
	  "\"pods\",\"fieldSelector\":{\"requirements\":[{\"key\":\"spec.nodeName\",\"operator\":"
	  "\"In\",\"values\":[\"n1\"]}]}}}}",
	  "{\"allowed\":true}", 0, NULL },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"SubjectAccessReview\",\"spec\":{\"user\":\"system:node:n1\",\"groups\":["
	  "\"system:nodes\"],\"resourceAttributes\":{\"verb\":\"list\",\"resource\":"
	  "\"pods\",\"fieldSelector\":{\"requirements\":[{\"key\":\"metadata.name\",\"operator\":"
	  "\"In\",\"values\":[\"x,spec.nodeName=n1\"]}]}}}}",
	  "{\"allowed\":false,\"reason\":\"can only list/watch pods with spec.nodeName field "
	  "selector\"}",
	  0, NULL },
	{ "{" AUTHORIZATION ",\"kind\":\"SubjectAccessReview\",\"spec\":{\"resourceAttributes\":{"
	  "\"verb\":\"get\",\"resource\":\"pods\"}}}",
	  NULL, ERR_INVALID,
	  ".authorization.k8s.io \"\" is invalid: spec.user: Invalid value: "
	  "\"\": at least one of user or group must be specified" },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"LocalSubjectAccessReview\",\"metadata\":{\"namespace\":\"a\"},\"spec\":{"
	  "\"user\":\"system:serviceaccount:a:robot\",\"resourceAttributes\":{"
	  "\"namespace\":\"a\",\"verb\":\"get\",\"resource\":\"pods\"}}}",
	  "{\"allowed\":true,\"reason\":\"" BY_ROBOT "\"}", 0, NULL },
	{ "{" AUTHORIZATION
	  ",\"kind\":\"LocalSubjectAccessReview\",\"metadata\":{\"namespace\":\"b\"},\"spec\":{"
	  "\"user\":\"x\",\"resourceAttributes\":{\"namespace\":\"a\",\"verb\":\"get\","
	  "\"resource\":\"pods\"}}}",
	  NULL, ERR_INVALID,
	  ".authorization.k8s.io \"\" is invalid: "
	  "spec.resourceAttributes.namespace: Invalid value: \"a\": must match "
	  "metadata.namespace" },
	{ "{" AUTHORIZATION ",\"kind\":\"SelfSubjectRulesReview\",\"spec\":{\"namespace\":\"a\"}}",
	  "{\"resourceRules\":[{\"verbs\":[\"get\",\"list\"],\"apiGroups\":[\"\"],\"resources\":["
	  "\"pods\",\"pods/log\"]}],\"nonResourceRules\":[],\"incomplete\":false}",
	  0, NULL },
	{ "{" AUTHORIZATION ",\"kind\":\"SelfSubjectRulesReview\",\"spec\":{\"namespace\":\"b\"}}",
	  "{\"resourceRules\":[],\"nonResourceRules\":[],\"incomplete\":false}", 0, NULL },
	{ "{" AUTHORIZATION ",\"kind\":\"SelfSubjectRulesReview\",\"spec\":{}}", NULL,
	  ERR_BAD_REQUEST, "no namespace on request" },
	{ "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"SelfSubjectReview\"}",
	  "{\"userInfo\":{\"username\":\"system:serviceaccount:a:robot\",\"groups\":[\"system:"
	  "authenticated\"]}}",
	  0, NULL },
	{ "{\"apiVersion\":\"authentication.k8s.io/"
	  "v1\",\"kind\":\"TokenReview\",\"spec\":{\"token\":\"nonsense\"}}",
	  "{\"error\":\"invalid bearer token\"}", 0, NULL },
	{ "{\"apiVersion\":\"authentication.k8s.io/"
	  "v1\",\"kind\":\"TokenReview\",\"spec\":{\"token\":\"\"}}",
	  NULL, ERR_BAD_REQUEST, "token is required for TokenReview in authentication" },
	{ "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\"}", NULL, ERR_UNIMPLEMENTED,
	  "ConfigMap is not supported by this build" },
};

static void open_robot(struct fixture *f)
{
	fixture_open(f);
	fake_put(f, "{\"apiVersion\":\"v1\",\"kind\":\"ServiceAccount\",\"metadata\":{\"name\":"
		    "\"robot\",\"namespace\":\"a\",\"uid\":\"u-sa\"}}");
	fake_put(f, "{\"apiVersion\":\"rbac.authorization.k8s.io/"
		    "v1\",\"kind\":\"Role\",\"metadata\":{\"name\":\"r\",\"namespace\":\"a\"},"
		    "\"rules\":[{\"verbs\":[\"get\",\"list\"],"
		    "\"apiGroups\":[\"\"],\"resources\":[\"pods\",\"pods/log\"]}]}");
	fake_put(f, "{\"apiVersion\":\"rbac.authorization.k8s.io/"
		    "v1\",\"kind\":\"RoleBinding\",\"metadata\":{\"name\":\"rb\",\"namespace\":"
		    "\"a\"},\"roleRef\":{\"apiGroup\":"
		    "\"rbac.authorization.k8s.io\",\"kind\":\"Role\",\"name\":\"r\"},\"subjects\":["
		    "{\"kind\":\"ServiceAccount\",\"name\":\"robot\",\"namespace\":\"a\"}]}");
	fixture_open_auth(f, NULL);
}

static struct api_request *post_object(struct fixture *f, const char *object)
{
	static const char *const groups[] = { "system:authenticated", NULL };
	struct api_request *r = request_of(f, "system:serviceaccount:a:robot", groups);
	struct value v = parse_json(&f->arena, object);

	r->type = schema_type_gvk(value_bytes(value_get(&v, "apiVersion")),
				  value_bytes(value_get(&v, "kind")));
	CHECK_OK(codec_json_read(&f->arena, r->type, BYTES_STR(object), NULL, &r->object));
	return r;
}

TEST(review, fills_the_status)
{
	struct fixture f;

	open_robot(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct api_request *r = post_object(&f, cases[i].object);
		struct err *e = review_create(r);

		if (cases[i].status == NULL) {
			check_err_text(e, cases[i].code, cases[i].error, __FILE__, __LINE__);
			continue;
		}
		if (e != NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, e->message);
		if (strcmp(print_json(&f.arena, value_get(&r->object, "status")),
			   cases[i].status) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i,
				  print_json(&f.arena, value_get(&r->object, "status")));
	}
	fixture_close(&f);
}

TEST(review, refuses_too_many_groups)
{
	scoped_buf text = { 0 };
	struct fixture f;

	open_robot(&f);
	buf_add_str(&text, "{" AUTHORIZATION ",\"kind\":\"SubjectAccessReview\",\"spec\":{"
			   "\"resourceAttributes\":{\"verb\":\"get\",\"resource\":\"pods\"},"
			   "\"groups\":[\"a\"");
	for (int i = 0; i < LIMIT_REVIEW_GROUPS; i++)
		buf_add_str(&text, ",\"a\"");
	buf_add_str(&text, "]}}");
	buf_add_byte(&text, '\0');
	CHECK_ERR(review_create(post_object(&f, (const char *)text.data)), ERR_INVALID);
	fixture_close(&f);
}

TEST(review, of_a_token_returns_user_and_audiences)
{
	struct fixture f;
	struct api_request *r;
	const char *token;

	open_robot(&f);
	r = request_of(&f, "admin", NULL);
	r->at = attributes_of(&f.arena, "create", "", "serviceaccounts/token", "a", "robot");
	r->type = type_builtin(K8S_AUTHENTICATION_V1_TOKEN_REQUEST);
	CHECK_OK(codec_json_read(
		&f.arena, r->type,
		BYTES_STR(
			"{\"spec\":{\"audiences\":[\"vault\",\"api\"],\"expirationSeconds\":600}}"),
		NULL, &r->object));
	CHECK_OK(token_request_create(r));
	token = value_cstr(&f.arena, value_path(&r->object, "status.token"));
	r = post_object(&f, arena_printf(&f.arena,
					 "{\"apiVersion\":\"authentication.k8s.io/"
					 "v1\",\"kind\":\"TokenReview\",\"spec\":{\"token\":\"%s\","
					 "\"audiences\":[\"x\",\"vault\"]}}",
					 token));
	CHECK_OK(review_create(r));
	value_remove(value_path(&r->object, "status.user.extra"),
		     "authentication.kubernetes.io/credential-id");
	CHECK_STR(print_json(&f.arena, value_get(&r->object, "status")),
		  "{\"authenticated\":true,\"user\":{\"username\":\"system:serviceaccount:a:"
		  "robot\",\"uid\":\"u-sa\",\"groups\":[\"system:serviceaccounts\","
		  "\"system:serviceaccounts:a\",\"system:authenticated\"],\"extra\":{}},"
		  "\"audiences\":[\"vault\"]}");
	r = post_object(&f,
			arena_printf(&f.arena,
				     "{\"apiVersion\":\"authentication.k8s.io/"
				     "v1\",\"kind\":\"TokenReview\",\"spec\":{\"token\":\"%s\"}}",
				     token));
	CHECK_OK(review_create(r));
	CHECK_STR(value_cstr(&f.arena, value_path(&r->object, "status.error")),
		  "[invalid bearer token, token audiences [\"vault\" \"api\"] is invalid for the "
		  "target audiences [\"https://kubernetes.default.svc.cluster.local\"]]");
	CHECK(!value_true(value_path(&r->object, "status.authenticated")));
	fixture_close(&f);
}
