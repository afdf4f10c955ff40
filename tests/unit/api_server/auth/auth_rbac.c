/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RBAC: rules by a table, lookups in snapshots, error messages, escalation, and updates from the
 * store.
 */
#include "tests/unit/api_server/auth/auth_fixture.h"

static const struct {
	const char *rule, *verb, *group, *resource, *name;
	bool allowed;
} rule_cases[] = {
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}", "get", "", "pods",
	  "x", true },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}", "list", "", "pods",
	  "", false },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}", "get", "apps",
	  "pods", "x", false },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}", "get", "",
	  "pods/log", "x", false },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods/log\"]}", "get", "",
	  "pods/log", "x", true },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods/log\"]}", "get", "",
	  "pods", "x", false },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods/lo\"]}", "get", "",
	  "pods/log", "x", false },
	{ "{\"verbs\":[\"*\"],\"apiGroups\":[\"*\"],\"resources\":[\"*\"]}", "fly", "any",
	  "thing/sub", "x", true },
	{ "{\"verbs\":[\"*\"],\"apiGroups\":[\"*\"],\"resources\":[\"*\"]}", "get", "", "/version",
	  "", false },
	{ "{\"verbs\":[\"update\"],\"apiGroups\":[\"apps\"],\"resources\":[\"*/scale\"]}", "update",
	  "apps", "deployments/scale", "d", true },
	{ "{\"verbs\":[\"update\"],\"apiGroups\":[\"apps\"],\"resources\":[\"*/scale\"]}", "update",
	  "apps", "deployments/status", "d", false },
	{ "{\"verbs\":[\"update\"],\"apiGroups\":[\"apps\"],\"resources\":[\"*/scale\"]}", "update",
	  "apps", "deployments", "d", false },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],\"resourceNames\":"
	  "[\"a\",\"b\"]}",
	  "get", "", "secrets", "b", true },
	{ "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],\"resourceNames\":"
	  "[\"a\"]}",
	  "get", "", "secrets", "b", false },
	{ "{\"verbs\":[\"list\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],"
	  "\"resourceNames\":[\"a\"]}",
	  "list", "", "secrets", "", false },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/healthz\"]}", "get", "", "/healthz", "",
	  true },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/healthz\"]}", "get", "", "/healthz/etcd",
	  "", false },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/api/*\"]}", "get", "", "/api/v1", "",
	  true },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/api/*\"]}", "get", "", "/apis", "", false },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"*\"]}", "get", "", "/any", "", true },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"*\"]}", "post", "", "/any", "", false },
	{ "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"*\"]}", "get", "", "pods", "", false },
	{ "{\"verbs\":[],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}", "get", "", "pods", "",
	  false },
};

TEST(rbac_rule, allows_matching_requests)
{
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rule_cases); i++) {
		const char *list = arena_printf(&a, "[%s]", rule_cases[i].rule);
		const struct value v = parse_json(&a, list);
		const struct rbac_rules rules = rbac_rules_read(&a, &v);
		const struct attributes at =
			attributes_of(&a, rule_cases[i].verb, rule_cases[i].group,
				      rule_cases[i].resource, "", rule_cases[i].name);

		if (rbac_rules_allow(&rules, &at) != rule_cases[i].allowed)
			test_fail(__FILE__, __LINE__, "case %zu: %s, %s %s", i, rule_cases[i].rule,
				  rule_cases[i].verb, rule_cases[i].resource);
	}
}

static const struct {
	const char *held, *wanted, *missing;
} cover_cases[] = {
	{ "[]", "[{\"verbs\":[\"get\",\"list\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}]",
	  "{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"get\" \"list\"]}" },
	{ "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}]",
	  "[{\"verbs\":[\"get\",\"list\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}]",
	  "{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"list\"]}" },
	{ "[{\"verbs\":[\"*\"],\"apiGroups\":[\"*\"],\"resources\":[\"*\"]}]",
	  "[{\"verbs\":[\"get\"],\"apiGroups\":[\"apps\"],\"resources\":[\"deployments/"
	  "scale\"],\"resourceNames\":[\"x\"]}]",
	  "" },
	{ "[{\"verbs\":[\"*\"],\"apiGroups\":[\"*\"],\"resources\":[\"*\"]}]",
	  "[{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/x\"]}]",
	  "{NonResourceURLs:[\"/x\"], Verbs:[\"get\"]}" },
	{ "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],"
	  "\"resourceNames\":[\"a\"]}]",
	  "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],"
	  "\"resourceNames\":[\"a\",\"b\"]}]",
	  "{APIGroups:[\"\"], Resources:[\"secrets\"], ResourceNames:[\"b\"], Verbs:[\"get\"]}" },
	{ "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],"
	  "\"resourceNames\":[\"a\"]}]",
	  "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"]}]",
	  "{APIGroups:[\"\"], Resources:[\"secrets\"], Verbs:[\"get\"]}" },
	{ "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"*/log\"]}]",
	  "[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods/log\",\"pods\"]}]",
	  "{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"get\"]}" },
	{ "[{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/api/*\"]}]",
	  "[{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/api/v1\",\"/apis\"]}]",
	  "{NonResourceURLs:[\"/apis\"], Verbs:[\"get\"]}" },
};

TEST(rbac_rule, finds_missing_permissions)
{
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cover_cases); i++) {
		const struct value held_value = parse_json(&a, cover_cases[i].held),
				   wanted_value = parse_json(&a, cover_cases[i].wanted);
		const struct rbac_rules held = rbac_rules_read(&a, &held_value),
					wanted = rbac_rules_read(&a, &wanted_value);
		const struct rbac_rules missing = rbac_rules_missing(&a, &held, &wanted, NULL);
		scoped_buf text = { 0 };

		for (size_t m = 0; m < missing.count; m++)
			rbac_rule_text(&missing.items[m], &text);
		buf_add_byte(&text, '\0');
		CHECK_STR((const char *)text.data, cover_cases[i].missing);
	}
}

#define RBAC "\"apiVersion\":\"rbac.authorization.k8s.io/v1\""

static void put_role(struct fixture *f, const char *kind, const char *ns, const char *name,
		     const char *rules)
{
	fake_put(f,
		 arena_printf(&f->arena,
			      "{" RBAC
			      ",\"kind\":\"%s\",\"metadata\":{\"name\":\"%s\"%s%s%s},\"rules\":%s}",
			      kind, name, ns[0] != '\0' ? ",\"namespace\":\"" : "", ns,
			      ns[0] != '\0' ? "\"" : "", rules));
}

static void put_binding(struct fixture *f, const char *ns, const char *name, const char *role_kind,
			const char *role, const char *subjects)
{
	fake_put(f, arena_printf(&f->arena,
				 "{" RBAC ",\"kind\":\"%s\",\"metadata\":{\"name\":\"%s\"%s%s%s},"
				 "\"roleRef\":{\"apiGroup\":"
				 "\"rbac.authorization.k8s.io\",\"kind\":\"%s\",\"name\":\"%s\"},"
				 "\"subjects\":%s}",
				 ns[0] != '\0' ? "RoleBinding" : "ClusterRoleBinding", name,
				 ns[0] != '\0' ? ",\"namespace\":\"" : "", ns,
				 ns[0] != '\0' ? "\"" : "", role_kind, role, subjects));
}

#define READ_PODS                                                                                  \
	"[{\"verbs\":[\"get\",\"list\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\",\"pods/"      \
	"log\"]}]"
#define USER(name)                                                                                 \
	"{\"kind\":\"User\",\"apiGroup\":\"rbac.authorization.k8s.io\",\"name\":\"" name "\"}"
#define GROUP(name)                                                                                \
	"{\"kind\":\"Group\",\"apiGroup\":\"rbac.authorization.k8s.io\",\"name\":\"" name "\"}"

static void store_roles(struct fixture *f)
{
	put_role(f, "Role", "a", "r", READ_PODS);
	put_role(f, "ClusterRole", "", "cr", READ_PODS);
	put_binding(f, "a", "rb", "Role", "r",
		    "[{\"kind\":\"ServiceAccount\",\"name\":\"robot\",\"namespace\":\"a\"}]");
	put_binding(f, "b", "of-cluster", "ClusterRole", "cr",
		    "[" USER("ann") "," GROUP("devs") "]");
	put_binding(f, "", "everywhere", "ClusterRole", "cr", "[" GROUP("ops") "," USER("bob") "]");
	put_binding(f, "a", "absent", "Role", "gone", "[" USER("cy") "]");
	put_binding(f, "a", "own-namespace", "Role", "r",
		    "[{\"kind\":\"ServiceAccount\",\"name\":\"local\"}]");
	fixture_open_auth(f, NULL);
}

static const struct {
	const char *user, *group, *verb, *ns, *reason;
	bool allowed;
} decide_cases[] = {
	{ "system:serviceaccount:a:robot", NULL, "get", "a",
	  "RBAC: allowed by RoleBinding \"rb/a\" of Role \"r\" to ServiceAccount \"robot/a\"",
	  true },
	{ "system:serviceaccount:a:robot", NULL, "get", "b", "", false },
	{ "system:serviceaccount:a:robot", NULL, "get", "", "", false },
	{ "system:serviceaccount:a:robot", NULL, "delete", "a", "", false },
	{ "system:serviceaccount:b:robot", NULL, "get", "a", "", false },
	{ "system:serviceaccount:a:local", NULL, "get", "a",
	  "RBAC: allowed by RoleBinding \"own-namespace/a\" of Role \"r\" to ServiceAccount "
	  "\"local/a\"",
	  true },
	{ "ann", NULL, "list", "b",
	  "RBAC: allowed by RoleBinding \"of-cluster/b\" of ClusterRole \"cr\" to User \"ann\"",
	  true },
	{ "ann", NULL, "list", "a", "", false },
	{ "zoe", "devs", "list", "b",
	  "RBAC: allowed by RoleBinding \"of-cluster/b\" of ClusterRole \"cr\" to Group \"devs\"",
	  true },
	{ "zoe", "ops", "list", "",
	  "RBAC: allowed by ClusterRoleBinding \"everywhere\" of ClusterRole \"cr\" to Group "
	  "\"ops\"",
	  true },
	{ "bob", NULL, "list", "any",
	  "RBAC: allowed by ClusterRoleBinding \"everywhere\" of ClusterRole \"cr\" to User "
	  "\"bob\"",
	  true },
	{ "bobby", NULL, "list", "any", "", false },
	{ "ops", NULL, "list", "any", "", false },
	{ "cy", NULL, "list", "a", "RBAC: role.rbac.authorization.k8s.io \"gone\" not found",
	  false },
	{ "zoe", "system:masters", "delete", "a", "", true },
};

TEST(rbac_index, finds_rules_by_user_group_and_service_account)
{
	struct fixture f;

	fixture_open(&f);
	store_roles(&f);
	for (size_t i = 0; i < ARRAY_SIZE(decide_cases); i++) {
		const char *groups[] = { decide_cases[i].group, NULL };
		const struct api_request *r = request_of(&f, decide_cases[i].user, groups);
		const struct attributes at = attributes_of(&f.arena, decide_cases[i].verb, "",
							   "pods", decide_cases[i].ns, "");
		const char *reason = NULL;
		bool allowed = api_authorize(&f.server, &r->user, &at, &f.arena, &reason) ==
			       DECISION_ALLOW;

		if (allowed != decide_cases[i].allowed)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, decide_cases[i].user);
		CHECK_STR(reason, decide_cases[i].reason);
		CHECK((api_authorize(&f.server, &r->user, &at, &f.arena, NULL) == DECISION_ALLOW) ==
		      allowed);
	}
	fixture_close(&f);
}

static bool may_list(struct fixture *f, const char *user)
{
	const struct api_request *r = request_of(f, user, NULL);
	const struct attributes at = attributes_of(&f->arena, "list", "", "pods", "b", "");

	return api_authorize(&f->server, &r->user, &at, &f->arena, NULL) == DECISION_ALLOW;
}

TEST(auth, follows_roles_and_bindings_in_the_store)
{
	struct fixture f;

	fixture_open(&f);
	store_roles(&f);
	CHECK(may_list(&f, "ann"));
	fake_delete(&f, "/registry/rolebindings/b/of-cluster");
	fixture_settle(&f);
	CHECK(!may_list(&f, "ann"));
	put_binding(&f, "", "new", "ClusterRole", "cr", "[" USER("ann") "]");
	fixture_settle(&f);
	CHECK(may_list(&f, "ann"));
	put_role(&f, "ClusterRole", "", "cr", "[]");
	fixture_settle(&f);
	CHECK(!may_list(&f, "ann"));
	CHECK(!may_list(&f, "bob"));
	fixture_close(&f);
}

TEST(auth, lists_again_when_the_store_ends_its_watches)
{
	struct fixture f;

	fixture_open(&f);
	store_roles(&f);
	fake_cancel_watches(&f);
	fake_delete(&f, "/registry/rolebindings/b/of-cluster");
	put_binding(&f, "b", "later", "ClusterRole", "cr", "[" USER("dan") "]");
	fixture_settle(&f);
	CHECK(!may_list(&f, "ann"));
	CHECK(may_list(&f, "dan"));
	put_binding(&f, "b", "later", "ClusterRole", "cr", "[" USER("eve") "]");
	fixture_settle(&f);
	CHECK(!may_list(&f, "dan"));
	CHECK(may_list(&f, "eve"));
	fixture_close(&f);
}

static const struct {
	const char *verb, *group, *resource, *ns, *name, *text;
} denials[] = {
	{ "list", "", "pods", "NS", "",
	  "pods is forbidden: User \"nobody\" cannot list resource \"pods\" in API group \"\" in "
	  "the namespace \"NS\"" },
	{ "get", "", "pods", "NS", "mypod",
	  "pods \"mypod\" is forbidden: User \"nobody\" cannot get resource \"pods\" in API group "
	  "\"\" in the namespace \"NS\"" },
	{ "delete", "apps", "deployments", "NS", "d",
	  "deployments.apps \"d\" is forbidden: User \"nobody\" cannot delete resource "
	  "\"deployments\" in API group \"apps\" in the namespace \"NS\"" },
	{ "list", "", "nodes", "", "",
	  "nodes is forbidden: User \"nobody\" cannot list resource \"nodes\" in API group \"\" at "
	  "the cluster scope" },
	{ "get", "", "services/status", "NS", "s",
	  "services \"s\" is forbidden: User \"nobody\" cannot get resource \"services/status\" in "
	  "API group \"\" in the namespace \"NS\"" },
	{ "get", "", "/metrics", "", "",
	  "forbidden: User \"nobody\" cannot get path \"/metrics\"" },
};

TEST(authz, denies_with_the_messages_of_kubernetes)
{
	struct fixture f;

	fixture_open(&f);
	fixture_open_auth(&f, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(denials); i++) {
		struct api_request *r = request_of(&f, "nobody", NULL);

		r->at = attributes_of(&f.arena, denials[i].verb, denials[i].group,
				      denials[i].resource, denials[i].ns, denials[i].name);
		CHECK_ERR_TEXT(api_check_authorized(r), ERR_FORBIDDEN, denials[i].text);
	}
	fixture_close(&f);
}

/* ---- escalation ---- */

static struct err *try_write(struct fixture *f, const char *user, const char *group,
			     const char *resource, const char *ns, const char *object,
			     const char *old)
{
	const char *groups[] = { group, "system:authenticated", NULL };
	struct api_request *r = request_of(f, user, group == NULL ? groups + 1 : groups);

	r->at = attributes_of(&f->arena, old == NULL ? "create" : "update", RBAC_GROUP, resource,
			      ns, old == NULL ? "" : "x");
	r->object = parse_json(&f->arena, object);
	if (old != NULL)
		r->old = parse_json(&f->arena, old);
	return rbac_check_escalation(r);
}

#define ROLE(rules) "{\"metadata\":{\"name\":\"x\"},\"rules\":" rules "}"
#define ROLE_REF(kind, name)                                                                       \
	"\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\",\"kind\":\"" kind                 \
	"\",\"name\":\"" name "\"}"

TEST(rbac_escalation, users_can_only_grant_what_they_hold)
{
	static const char more[] = ROLE("[{\"verbs\":[\"get\",\"delete\"],\"apiGroups\":[\"\"],"
					"\"resources\":[\"pods\",\"secrets\"]}]");
	struct fixture f;

	fixture_open(&f);
	put_role(&f, "ClusterRole", "", "escalator",
		 "[{\"verbs\":[\"escalate\",\"bind\"],\"apiGroups\":[\"" RBAC_GROUP
		 "\"],\"resources\":[\"clusterroles\"]}]");
	put_binding(&f, "", "escalators", "ClusterRole", "escalator", "[" USER("esc") "]");
	put_role(&f, "ClusterRole", "", "root",
		 "[{\"verbs\":[\"*\"],\"apiGroups\":[\"*\"],\"resources\":[\"*\"]},{\"verbs\":[\"*"
		 "\"],\"nonResourceURLs\":[\"*\"]}]");
	put_binding(&f, "", "roots", "ClusterRole", "root", "[" USER("root") "]");
	store_roles(&f);
	CHECK_OK(try_write(&f, "bob", NULL, "clusterroles", "", ROLE(READ_PODS), NULL));
	CHECK_ERR_TEXT(try_write(&f, "bob", NULL, "clusterroles", "", more, NULL), ERR_FORBIDDEN,
		       "clusterroles.rbac.authorization.k8s.io \"x\" is forbidden: user \"bob\" "
		       "(groups=[\"system:authenticated\"]) is attempting to grant "
		       "RBAC permissions not currently held:\n{APIGroups:[\"\"], "
		       "Resources:[\"pods\"], Verbs:[\"delete\"]}\n"
		       "{APIGroups:[\"\"], Resources:[\"secrets\"], Verbs:[\"get\" \"delete\"]}");
	CHECK_OK(try_write(&f, "bob", "system:masters", "clusterroles", "", more, NULL));
	CHECK_OK(try_write(&f, "esc", NULL, "clusterroles", "", more, NULL));
	CHECK_ERR(try_write(&f, "esc", NULL, "roles", "b", more, NULL), ERR_FORBIDDEN);
	/* For a Role, permissions in its namespace are sufficient, for a ClusterRole they are not.
	 */
	CHECK_OK(try_write(&f, "ann", NULL, "roles", "b", ROLE(READ_PODS), NULL));
	CHECK_ERR(try_write(&f, "ann", NULL, "roles", "a", ROLE(READ_PODS), NULL), ERR_FORBIDDEN);
	CHECK_ERR(try_write(&f, "ann", NULL, "clusterroles", "", ROLE(READ_PODS), NULL),
		  ERR_FORBIDDEN);
	/* An aggregation rule requires all permissions. */
	CHECK_ERR_TEXT(try_write(&f, "bob", NULL, "clusterroles", "",
				 "{\"metadata\":{\"name\":\"x\"},\"aggregationRule\":{"
				 "\"clusterRoleSelectors\":[{}]}}",
				 NULL),
		       ERR_FORBIDDEN,
		       "clusterroles.rbac.authorization.k8s.io \"x\" is forbidden: must have "
		       "cluster-admin privileges to use the aggregationRule");
	CHECK_OK(try_write(&f, "root", NULL, "clusterroles", "",
			   "{\"metadata\":{\"name\":\"x\"},\"aggregationRule\":{"
			   "\"clusterRoleSelectors\":[{}]}}",
			   NULL));
	/* Updates by the garbage collector. */
	CHECK_OK(try_write(
		&f, "gc", NULL, "clusterroles", "", more,
		"{\"metadata\":{\"name\":\"x\",\"finalizers\":[\"a/"
		"b\"],\"resourceVersion\":\"5\"},\"rules\":[{\"verbs\":[\"get\",\"delete\"]"
		",\"apiGroups\":[\"\"],"
		"\"resources\":[\"pods\",\"secrets\"]}]}"));
	CHECK_ERR(try_write(&f, "gc", NULL, "clusterroles", "", more, ROLE("[]")), ERR_FORBIDDEN);
	fixture_close(&f);
}

/* Four lists of 200 are 1.6 billion permissions. */
TEST(rbac_escalation, a_role_with_too_many_permissions_is_refused)
{
	static const char *const lists[] = { "verbs", "apiGroups", "resources", "resourceNames" };
	scoped_buf role = { 0 };
	struct fixture f;

	fixture_open(&f);
	store_roles(&f);
	buf_add_str(&role, "{\"metadata\":{\"name\":\"x\"},\"rules\":[{");
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		buf_printf(&role, "%s\"%s\":[\"a\"", i > 0 ? "," : "", lists[i]);
		for (int n = 1; n < 200; n++)
			buf_printf(&role, ",\"a%d\"", n);
		buf_add_byte(&role, ']');
	}
	buf_add_str(&role, "}]}");
	buf_add_byte(&role, '\0');
	CHECK_ERR(try_write(&f, "bob", NULL, "clusterroles", "", (const char *)role.data, NULL),
		  ERR_FORBIDDEN);
	fixture_close(&f);
}

TEST(rbac_escalation, a_binding_requires_bind_or_the_permissions_of_the_role)
{
	struct fixture f;

	fixture_open(&f);
	put_role(&f, "ClusterRole", "", "binder",
		 "[{\"verbs\":[\"bind\"],\"apiGroups\":[\"" RBAC_GROUP
		 "\"],\"resources\":[\"clusterroles\"],\"resourceNames\":[\"cr\"]}]");
	put_binding(&f, "a", "binders", "ClusterRole", "binder", "[" USER("dan") "]");
	store_roles(&f);
	CHECK_OK(try_write(&f, "dan", NULL, "rolebindings", "a",
			   "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("ClusterRole", "cr") "}",
			   NULL));
	CHECK_ERR(try_write(&f, "dan", NULL, "rolebindings", "b",
			    "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("ClusterRole", "cr") "}",
			    NULL),
		  ERR_FORBIDDEN);
	CHECK_ERR(try_write(&f, "dan", NULL, "clusterrolebindings", "",
			    "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("ClusterRole", "cr") "}",
			    NULL),
		  ERR_FORBIDDEN);
	CHECK_OK(try_write(&f, "bob", NULL, "clusterrolebindings", "",
			   "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("ClusterRole", "cr") "}",
			   NULL));
	CHECK_ERR_TEXT(try_write(&f, "bob", NULL, "rolebindings", "a",
				 "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("Role", "gone") "}",
				 NULL),
		       ERR_NOT_FOUND, "rolebindings.rbac.authorization.k8s.io \"gone\" not found");
	CHECK_ERR_TEXT(try_write(&f, "bob", NULL, "rolebindings", "a",
				 "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("Pod", "p") "}", NULL),
		       ERR_INTERNAL, "unsupported role reference kind: \"Pod\"");
	CHECK_ERR(try_write(&f, "zoe", NULL, "rolebindings", "a",
			    "{\"metadata\":{\"name\":\"x\"}," ROLE_REF("Role", "r") "}", NULL),
		  ERR_FORBIDDEN);
	fixture_close(&f);
}
