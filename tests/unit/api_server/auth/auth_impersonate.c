/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Impersonation by a table: the requestor, the headers and the requestor's rights; expected is the
 * resulting user or the error.
 */
#include "tests/unit/tables.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

/* "verb group/resource[/sub] name" lines that are allowed; "*" allows all. */
static enum decision authorize_from_list(void *data, const struct user *u,
					 const struct attributes *at, const char **ret_reason)
{
	const char *allowed = data;
	scoped_buf line = { 0 };

	*ret_reason = "";
	buf_printf(&line, "%s %s/%s%s%s%s%s %s;", at->verb, at->group, at->resource,
		   at->subresource[0] != '\0' ? "/" : "", at->subresource,
		   at->ns[0] != '\0' ? " " : "", at->ns, at->name);
	buf_add_byte(&line, '\0');
	return strcmp(allowed, "*") == 0 || strstr(allowed, (const char *)line.data) != NULL
		       ? DECISION_ALLOW
		       : DECISION_NO_OPINION;
}

#define USER_PODS "impersonate-on:user-info:list /pods NS ;"
#define A         "authentication.k8s.io"

static const struct {
	const char *headers; /* "name=value;..." */
	const char *allowed;
	const char *user; /* JSON; NULL = an error is expected. */
	const char *error;
} cases[] = {
	{ "", "", "-", NULL },
	{ "user=jo", "*", "{\"username\":\"jo\",\"groups\":[\"system:authenticated\"]}", NULL },
	{ "user=jo;group=devs;group=ops;uid=u-1", "*",
	  "{\"username\":\"jo\",\"uid\":\"u-1\",\"groups\":[\"devs\",\"ops\",\"system:"
	  "authenticated\"]}",
	  NULL },
	{ "user=system:anonymous", "*",
	  "{\"username\":\"system:anonymous\",\"groups\":[\"system:unauthenticated\"]}", NULL },
	/* Not a valid namespace, so this is an ordinary user. */
	{ "user=system:serviceaccount:NS:default", "*",
	  "{\"username\":\"system:serviceaccount:NS:default\",\"groups\":[\"system:authenticated\"]"
	  "}",
	  NULL },
	{ "user=system:serviceaccount:ns:default", "*",
	  "{\"username\":\"system:serviceaccount:ns:default\",\"groups\":[\"system:"
	  "serviceaccounts\",\"system:serviceaccounts:ns\",\"system:authenticated\"]}",
	  NULL },
	{ "user=system:node:n1", "*",
	  "{\"username\":\"system:node:n1\",\"groups\":[\"system:nodes\",\"system:authenticated\"]"
	  "}",
	  NULL },
	{ "user=jo;extra-scope=a", "*",
	  "{\"username\":\"jo\",\"groups\":[\"system:authenticated\"],\"extra\":{\"scope\":[\"a\"]}"
	  "}",
	  NULL },
	{ "user=jo;extra-acme.io%2fproject=a;extra-acme.io%2fproject=b", "*",
	  "{\"username\":\"jo\",\"groups\":[\"system:authenticated\"],\"extra\":{\"acme.io/"
	  "project\":[\"a\",\"b\"]}}",
	  NULL },
	{ "user=jo;group=system:unauthenticated", "*",
	  "{\"username\":\"jo\",\"groups\":[\"system:unauthenticated\"]}", NULL },
	{ "user=jo;group=system:masters", "*",
	  "{\"username\":\"jo\",\"groups\":[\"system:masters\",\"system:authenticated\"]}", NULL },
	/* Legacy impersonation. */
	{ "user=jo", "impersonate /users jo;",
	  "{\"username\":\"jo\",\"groups\":[\"system:authenticated\"]}", NULL },
	{ "user=jo;group=devs", "impersonate /users jo;", NULL,
	  "pods is forbidden: User \"boss\" cannot impersonate-on:user-info:list resource \"pods\" "
	  "in API group \"\" in the namespace \"NS\"" },
	{ "user=jo;group=devs;uid=7;extra-scope=a",
	  "impersonate /users jo;impersonate /groups devs;impersonate " A "/uids 7;impersonate " A
	  "/userextras/scope a;",
	  "{\"username\":\"jo\",\"uid\":\"7\",\"groups\":[\"devs\",\"system:authenticated\"],"
	  "\"extra\":{\"scope\":[\"a\"]}}",
	  NULL },
	{ "user=system:serviceaccount:ns:x", "impersonate /serviceaccounts ns x;",
	  "{\"username\":\"system:serviceaccount:ns:x\",\"groups\":[\"system:serviceaccounts\","
	  "\"system:serviceaccounts:ns\",\"system:authenticated\"]}",
	  NULL },
	{ "user=system:serviceaccount:ns:x", "impersonate /serviceaccounts other x;", NULL,
	  "pods is forbidden: User \"boss\" cannot impersonate-on:serviceaccount:list resource "
	  "\"pods\" in API group \"\" in the namespace \"NS\"" },
	/* Constrained impersonation. */
	{ "user=jo", USER_PODS "impersonate:user-info " A "/users jo;",
	  "{\"username\":\"jo\",\"groups\":[\"system:authenticated\"]}", NULL },
	{ "user=jo", "impersonate:user-info " A "/users jo;", NULL,
	  "pods is forbidden: User \"boss\" cannot impersonate-on:user-info:list resource \"pods\" "
	  "in API group \"\" in the namespace \"NS\"" },
	{ "user=jo", USER_PODS, NULL,
	  "users.authentication.k8s.io \"jo\" is forbidden: User \"boss\" cannot "
	  "impersonate:user-info resource \"users\" in API group \"authentication.k8s.io\" at the "
	  "cluster "
	  "scope" },
	{ "user=jo;group=system:masters",
	  USER_PODS "impersonate:user-info " A "/users jo;impersonate:user-info " A
		    "/groups system:masters;",
	  NULL,
	  "groups.authentication.k8s.io \"system:masters\" is forbidden: User \"boss\" cannot "
	  "impersonate:user-info resource \"groups\" in API group \"authentication.k8s.io\" at "
	  "the cluster scope: impersonating the system:masters group is not allowed" },
	{ "user=system:node:n1",
	  "impersonate-on:arbitrary-node:list /pods NS ;impersonate:arbitrary-node " A "/nodes n1;",
	  "{\"username\":\"system:node:n1\",\"groups\":[\"system:nodes\",\"system:authenticated\"]"
	  "}",
	  NULL },
	/* A node does not match the mode for other users. */
	{ "user=system:node:n1", USER_PODS "impersonate:user-info " A "/users system:node:n1;",
	  NULL,
	  "pods is forbidden: User \"boss\" cannot impersonate-on:arbitrary-node:list resource "
	  "\"pods\" in API group \"\" in the namespace \"NS\"" },
	/* No user name. */
	{ "group=devs", "*", NULL,
	  "requested &user.DefaultInfo{Name:\"\", UID:\"\", Groups:[]string{\"devs\"}, "
	  "Extra:map[string][]string(nil)} without impersonating a user name" },
	{ "uid=7;extra-b=1;extra-a=2", "*", NULL,
	  "requested &user.DefaultInfo{Name:\"\", UID:\"7\", Groups:[]string(nil), "
	  "Extra:map[string][]string{\"a\":[]string{\"2\"}, \"b\":[]string{\"1\"}}} without "
	  "impersonating a user name" },
};

static size_t read_headers(struct arena *a, const char *text, struct http_header *headers)
{
	size_t n = 0;

	while (*text != '\0') {
		size_t name = strcspn(text, "="), len = strcspn(text, ";");
		const char *full = arena_printf(a, "impersonate-%.*s", (int)name, text);

		headers[n].name = BYTES_STR(full);
		headers[n++].value = BYTES(text + name + 1, len - name - 1);
		text += len + (text[len] == ';');
	}
	return n;
}

TEST(authn_impersonate, requires_the_rights_of_the_requestor)
{
	const struct user boss = { .name = "boss", .uid = "", .extra = value_null() };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct http_header headers[16];
		struct attributes at;
		struct value info;
		struct user user;
		struct err *e;
		bool impersonates = false;
		size_t n;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		n = read_headers(&a, cases[i].headers, headers);
		at = attributes_of(&a, "list", "", "pods", "NS", "");
		e = impersonate(&a, headers, n, &boss, &at, authorize_from_list,
				(void *)cases[i].allowed, &user, &impersonates);
		if (cases[i].user == NULL) {
			check_err_text(e,
				       cases[i].error[0] == 'r' ? ERR_BAD_REQUEST : ERR_FORBIDDEN,
				       cases[i].error, __FILE__, __LINE__);
			continue;
		}
		if (e != NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, e->message);
		CHECK(impersonates == (cases[i].user[0] != '-'));
		if (!impersonates)
			continue;
		info = user_info_value(&a, &user);
		if (strcmp(print_json(&a, &info), cases[i].user) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s, want %s", i,
				  print_json(&a, &info), cases[i].user);
	}
}

TEST(authn_impersonate, a_service_account_may_impersonate_its_node)
{
	static const char allowed[] =
		"impersonate-on:associated-node:list /pods NS ;impersonate:associated-node " A
		"/nodes *;";
	struct user robot = { .name = "system:serviceaccount:a:robot",
			      .uid = "",
			      .extra = value_null() };
	struct http_header header = { BYTES_STR("impersonate-user"), BYTES_STR("system:node:n1") };
	struct attributes at;
	struct user user;
	bool impersonates;
	scoped_arena a = { 0 };

	at = attributes_of(&a, "list", "", "pods", "NS", "");
	user_add_extra(&a, &robot, "authentication.kubernetes.io/node-name", "n1");
	CHECK_OK(impersonate(&a, &header, 1, &robot, &at, authorize_from_list, (void *)allowed,
			     &user, &impersonates));
	CHECK_STR(user.name, "system:node:n1");
	header.value = BYTES_STR("system:node:n2");
	CHECK_ERR(impersonate(&a, &header, 1, &robot, &at, authorize_from_list, (void *)allowed,
			      &user, &impersonates),
		  ERR_FORBIDDEN);
}

TEST(authn_impersonate, a_request_continues_as_the_impersonated_user)
{
	static const struct tls_peer anonymous = { .common_name = "" };
	static const char *const masters[] = { "system:masters" };
	const struct tls_peer admin = { .verified = true,
					.common_name = "admin",
					.organizations = masters,
					.organization_count = 1 };
	const struct http_header header = { BYTES_STR("impersonate-user"), BYTES_STR("jo") };
	struct fixture f;
	struct api_request *r;

	fixture_open(&f);
	fixture_open_auth(&f, NULL);
	r = request_over(&f, &admin, &header, 1);
	CHECK_OK(api_authenticate(r));
	CHECK_OK(api_impersonate(r));
	CHECK_STR(r->user.name, "jo");
	CHECK_STR(r->impersonator.name, "admin");
	CHECK_ERR(api_check_authorized(r), ERR_FORBIDDEN);
	r = request_over(&f, &anonymous, &header, 1);
	CHECK_OK(api_authenticate(r));
	CHECK_ERR(api_impersonate(r), ERR_FORBIDDEN);
	fixture_close(&f);
}

#define AS_JO     USER_PODS "impersonate:user-info " A "/users jo;impersonate:user-info " A
#define LEGACY_JO "impersonate /users jo;impersonate "
#define GROUPS_3  "user=jo;group=a;group=b;group=c"
#define EXTRAS_3  "user=jo;extra-a.io/a=1;extra-a.io/a=2;extra-a.io/b=3"

/* The authorizer of these rows takes "*" for an ordinary name, as a webhook may. */
TEST(authn_impersonate, each_attribute_needs_a_right_and_four_can_share_a_wildcard)
{
	static const char *const rows[][3] = {
		{ GROUPS_3 ";group=d", AS_JO "/groups *;" },
		{ GROUPS_3, AS_JO "/groups *;", "\"a\" is forbidden" },
		{ GROUPS_3 ";group=d", AS_JO "/groups a;", "\"b\" is forbidden" },
		{ GROUPS_3 ";group=", AS_JO "/groups *;", "empty string group" },
		{ GROUPS_3 ";group=d", LEGACY_JO "/groups *;", "forbidden" },
		{ EXTRAS_3 ";extra-a.io/b=4", AS_JO "/userextras/* *;" },
		{ EXTRAS_3, AS_JO "/userextras/* *;", "\"1\" is forbidden" },
		{ EXTRAS_3 ";extra-a.io/b=4", AS_JO "/userextras/a.io/a 1;", "\"2\" is forbidden" },
		{ EXTRAS_3 ";extra-a.io/b=4", LEGACY_JO A "/userextras/* *;", "forbidden" },
		{ EXTRAS_3 ";extra-a.io/b=", AS_JO "/userextras/* *;", "empty string value" },
		{ EXTRAS_3 ";extra-=4", AS_JO "/userextras/* *;", "empty string key" },
		{ EXTRAS_3 ";extra-a_b/a=4", AS_JO "/userextras/* *;", "invalid key" },
		{ EXTRAS_3 ";extra-a.io/=4", AS_JO "/userextras/* *;", "invalid key" },
		{ EXTRAS_3 ";extra-a.io/%41=4", AS_JO "/userextras/* *;", "invalid key" },
		{ EXTRAS_3 ";extra-b=4", AS_JO "/userextras/* *;", "invalid key" },
		{ "user=jo;uid=7", AS_JO "/uids 7;" },
		{ "user=jo;uid=7", AS_JO "/uids 8;", "\"7\" is forbidden" },
		{ "user=system:node:n1;uid=7", "", "cannot impersonate resource" },
		{ "user=system:serviceaccount:a:b;group=a", "", "cannot impersonate resource" },
	};
	const struct user boss = { .name = "boss", .uid = "" };
	scoped_arena a = { 0 };
	const struct attributes at = attributes_of(&a, "list", "", "pods", "NS", "");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct http_header headers[8];
		const size_t n = read_headers(&a, rows[i][0], headers);
		bool impersonates;
		struct user user;

		CHECK_REFUSAL(i,
			      impersonate(&a, headers, n, &boss, &at, authorize_from_list,
					  (void *)rows[i][1], &user, &impersonates),
			      rows[i][2]);
	}
}
