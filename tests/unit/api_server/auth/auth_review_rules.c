/* SPDX-License-Identifier: Apache-2.0 */
/* Selectors in access reviews (Kubernetes: apis/authorization/validation), and reviews with several sources. */
#include "api/server/auth/review.h"
#include "api/server/login/login.h"
#include "tests/unit/tables.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

static struct fixture f;

static struct api_request *make_review(const char *user, const char *spec)
{
	struct api_request *r = request_of(&f, user, (const char *[]){ "system:nodes", NULL });

	r->object = *YAML(r->a, "{spec: {%s}}", spec);
	return r;
}

#define SELECTOR(kind, content)                                                                    \
	"resourceAttributes: {verb: list, resource: pods, " kind "Selector: {" content "}}"
#define FIELDS(list)          SELECTOR("field", "requirements: [" list "]")
#define LABELS(list)          SELECTOR("label", "requirements: [" list "]")
#define NODE_NAME(op, values) "{key: spec.nodeName, operator: " op ", values: [" values "]}"

TEST(review_access, selectors_are_validated_and_narrow_a_request_only_by_equality)
{
	static const struct {
		const char *spec, *refusal;
		bool allowed;
	} rows[] = {
		{ FIELDS(NODE_NAME("In", "n1")), NULL, true },
		{ FIELDS("{key: a, operator: In, values: [b]}, " NODE_NAME("In", "n1")), NULL,
		  true },
		{ SELECTOR("field", "rawSelector: spec.nodeName=n1"), NULL, true },
		{ FIELDS(NODE_NAME("In", "n1, n2")) },
		{ FIELDS(NODE_NAME("NotIn", "n1")) },
		{ FIELDS(NODE_NAME("Exists", "")) },
		{ FIELDS(NODE_NAME("OfALaterVersion", "")) },
		{ FIELDS(NODE_NAME("In", "")), "values: Required" },
		{ FIELDS(NODE_NAME("NotIn", "")), "values: Required" },
		{ FIELDS(NODE_NAME("Exists", "n1")), "values: Forbidden" },
		{ FIELDS(NODE_NAME("DoesNotExist", "n1")), "values: Forbidden" },
		{ FIELDS("{operator: Exists}"), "key: Required" },
		{ FIELDS(""), "requirements or rawSelector is required" },
		{ LABELS(NODE_NAME("In", "n1")) },
		{ LABELS(NODE_NAME("OfALaterVersion", "")) },
		{ LABELS(NODE_NAME("In", "a b")), "values[0]: Invalid" },
		{ SELECTOR("label", "rawSelector: a, requirements: [{}]"), "at the same time" },
		{ "resourceAttributes: {}, nonResourceAttributes: {}", "in combination" },
	};

	fixture_open(&f);
	fixture_open_auth(&f, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct api_request *r = make_review("system:node:n1", rows[i].spec);

		CHECK_REFUSAL(i, review_access(r, true, false), rows[i].refusal);
		CHECK_INT(value_true(value_path(&r->object, "status.allowed")), rows[i].allowed);
	}
	fixture_close(&f);
}

#define RBAC  "{apiVersion: rbac.authorization.k8s.io/v1, "
#define PODS  "{verbs: [get], apiGroups: [''], resources: [pods], resourceNames: [p]}"
#define PATHS "{verbs: [get], nonResourceURLs: [/a]}"

/* The user is named twice, which must not repeat the rules. */
static void bind_role(const char *kind, const char *metadata, const char *role)
{
	const struct value *binding =
		YAML(&f.arena,
		     RBAC "kind: %s, metadata: {%s}, roleRef: {kind: ClusterRole, name: %s}, "
			  "subjects: [{kind: User, name: jo}, {kind: User, name: jo}]}",
		     kind, metadata, role);

	fake_put(&f, table_json(&f.arena, binding));
}

TEST(review_rules, lists_each_rule_once_and_names_missing_roles)
{
	struct api_request *r;

	fixture_open(&f);
	fake_put(&f,
		 table_json(&f.arena, YAML(&f.arena, RBAC "kind: ClusterRole, metadata: {name: r}, "
							  "rules: [" PODS ", " PATHS "]}")));
	bind_role("ClusterRoleBinding", "name: a", "r");
	bind_role("ClusterRoleBinding", "name: b", "x");
	bind_role("RoleBinding", "name: a, namespace: a", "x");
	bind_role("RoleBinding", "name: b, namespace: a", "z");
	fixture_open_auth(&f, NULL);
	r = make_review("jo", "namespace: a");
	CHECK_OK(review_rules(r));
	CHECK_VALUE(&r->object,
		    "{status: {resourceRules: [" PODS "], nonResourceRules: [" PATHS "], "
		    "incomplete: false, evaluationError: '["
		    "clusterrole.rbac.authorization.k8s.io \"x\" not found, "
		    "clusterrole.rbac.authorization.k8s.io \"z\" not found]'}}");
	r = make_review("jo", "nonResourceAttributes: {verb: get, path: /a}");
	CHECK_OK(review_access(r, true, false));
	CHECK(value_true(value_path(&r->object, "status.allowed")));
	fixture_close(&f);
}

TEST(review_rules, other_authorizers_make_it_incomplete_and_can_deny)
{
	static const char *const rows[][2] = { { "system:node:n1", "node" }, { "jo", "webhook" } };
	struct login l = { 0 };
	struct api_request *r;

	fixture_open(&f);
	login_init(&l, NULL);
	f.server.config.login = &l;
	fixture_open_auth(&f, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		r = make_review(rows[i][0], "namespace: a");
		CHECK_OK(review_rules(r));
		CHECK(value_true(value_path(&r->object, "status.incomplete")));
		CHECK_STR(value_cstr(r->a, value_path(&r->object, "status.evaluationError")),
			  arena_printf(r->a, "%s authorizer does not support user rule resolution",
				       rows[i][1]));
		/* A setting that cannot be used denies everything. */
		CHECK_ERR(login_set(&l, LOGIN_AUTHORIZATION, YAML(r->a, "{a: b}")),
			  ERR_BAD_REQUEST);
	}
	r = make_review("jo", "nonResourceAttributes: {verb: get, path: /a}");
	CHECK_OK(review_access(r, true, false));
	CHECK(value_true(value_path(&r->object, "status.denied")));
	CHECK(!value_true(value_path(&r->object, "status.allowed")));
	login_deinit(&l);
	fixture_close(&f);
}
