/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The documents of login (Kubernetes: apis/apiserver/validation), and the users that they make of
 * claims (plugin/pkg/authenticator/token/oidc). Each row changes one field of a valid document.
 */
#include "api/server/auth/auth.h"
#include "api/server/login/id_token.h"
#include "tests/unit/tables.h"

#define GROUP_V1 "apiVersion: apiserver.config.k8s.io/v1, "
#define JWT(url)                                                                                   \
	"{issuer: {url: '" url                                                                     \
	"', audiences: [k]}, claimMappings: {username: {claim: sub, prefix: ''}}}"
#define ISSUER      "jwt.0.issuer."
#define MAP         "jwt.0.claimMappings."
#define CLAIM_RULES "jwt.0.claimValidationRules"
#define USER_RULES  "jwt.0.userValidationRules"
#define HOOK        "authorizers.0.webhook."
#define EXTRA(key)  "{key: '" key "', valueExpression: claims.x}"
#define TWICE(item) "[" item ", " item "]"

static const char authentication[] =
	"{" GROUP_V1 "kind: AuthenticationConfiguration, jwt: [" JWT("https://i") "]}";
static const char authorization[] =
	"{" GROUP_V1 "kind: AuthorizationConfiguration, authorizers: [{type: Webhook, name: w, "
	"webhook: {timeout: 1s, failurePolicy: Deny, subjectAccessReviewVersion: v1, "
	"matchConditionSubjectAccessReviewVersion: v1, matchConditions: [{expression: 'true'}], "
	"connectionInfo: {type: KubeConfigFile, kubeConfigFile: {server: s}}}}, "
	"{type: Node, name: node}, {type: RBAC, name: rbac}]}";
static struct arena a;

struct row {
	const char *path, *value, *refusal;
};

/* Digits in the path select items. */
static struct login_document change_field(const char *document, const char *path, const char *value)
{
	struct login_document d = { .root = *table_parse(&a, document) };
	char *rest = arena_strdup(&a, path), *name;
	struct value *v = &d.root;

	for (name = strsep(&rest, "."); rest != NULL; name = strsep(&rest, "."))
		v = v->type == VALUE_LIST ? value_at(v, (size_t)(name[0] - '0'))
					  : value_get(v, name);
	value_set(&a, v, name, *value_get(YAML(&a, "{v: %s}", value), "v"));
	return d;
}

static void check_rows(const char *document, const struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct login_document d = change_field(document, rows[i].path, rows[i].value);

		CHECK_REFUSAL(i,
			      document == authentication ? authentication_compile(&d)
							 : authorization_compile(&d),
			      rows[i].refusal);
		login_document_deinit(&d);
	}
}

/* A list of `first` and of items that differ in the number between `before` and `after`. */
static const char *make_list(const char *first, int count, const char *before, const char *after)
{
	for (int i = 0; i < count; i++)
		first = arena_printf(&a, "%s, %s%d%s", first, before, i, after);
	return arena_printf(&a, "[%s]", first);
}

TEST(authentication_config, each_rule_of_validation_applies)
{
	static const char before[] = "{issuer: {audiences: [k], url: 'https://i",
			  after[] = "'}, claimMappings: {username: {expression: claims.sub}}}";
	const struct row rows[] = {
		{ "apiVersion", "apiserver.config.k8s.io/v1beta1" },
		{ "apiVersion", "v1", "apiVersion: must be one of" },
		{ "kind", "Other", "kind: must be Auth" },
		{ "other", "1", "unknown field" },
		{ "jwt", "{}", "must be a list" },
		{ "jwt", TWICE(JWT("https://i")), "occurs twice" },
		{ "jwt", TWICE("{issuer: {discoveryURL: d}}"), "occurs twice" },
		{ "jwt", make_list(JWT("https://i"), 63, before, after) },
		{ "jwt", make_list(JWT("https://i"), 64, before, after), "more than 64" },
		{ "anonymous", "{enabled: false}" },
		{ "anonymous", "{enabled: true, conditions: [{path: /a}]}" },
		{ "anonymous", "{conditions: [{path: /a}]}", "need enabled" },
		{ ISSUER "url", "null", "with https" },
		{ ISSUER "url", "'http://i'", "with https" },
		{ ISSUER "url", "'https:///a'", "with https" },
		{ ISSUER "url", "'https://i/a b'", "with https" },
		{ ISSUER "url", "'https://u@i'", "must not have" },
		{ ISSUER "url", "'https://i?q'", "must not have" },
		{ ISSUER "url", "'https://i#f'", "must not have" },
		{ ISSUER "discoveryURL", "'https://d'" },
		{ ISSUER "discoveryURL", "'http://d'", "with https" },
		{ ISSUER "discoveryURL", "'https://i/'", "must differ" },
		{ ISSUER "audiences", "[]", "one is required" },
		{ ISSUER "audiences", "['']", "one is required" },
		{ ISSUER "audiences", "[1]", "must be a string" },
		{ ISSUER "audiences", "[\"k\\0\"]", "NUL" },
		{ ISSUER "audiences", "[k, k]", "the item \"k\" occurs twice" },
		{ ISSUER "audiences", "[k, l]", "MatchAny" },
		{ ISSUER "audienceMatchPolicy", "MatchAny" },
		{ ISSUER "audienceMatchPolicy", "MatchAll", "MatchAny" },
		{ ISSUER "egressSelectorType", "cluster", "not supported" },
		{ MAP "username", "{}", "either claim or expression" },
		{ MAP "username", "{claim: a, prefix: null}", "prefix: required" },
		{ MAP "username", "{claim: a, expression: claims.a}", "excludes" },
		{ MAP "username", "{prefix: '', expression: claims.a}", "excludes" },
		{ MAP "username", "{expression: user.uid}", "claimMappings.username" },
		{ MAP "username", "{expression: claims.email}", "email_verified" },
		{ MAP "username",
		  "{expression: 'claims.email_verified ? claims.email : claims.a'}" },
		{ "jwt.0.claimMappings",
		  "{username: {expression: claims.email}, "
		  "extra: [{key: a.b/c, valueExpression: claims.email_verified}]}" },
		{ MAP "groups", "{claim: a}", "prefix: required" },
		{ MAP "extra", "[" EXTRA("notk8s.io/c") "]" },
		{ MAP "extra", "[" EXTRA("a.b") "]", "key: must be" },
		{ MAP "extra", "[" EXTRA("a.b/") "]", "key: must be" },
		{ MAP "extra", "[" EXTRA("a.b/C") "]", "key: must be" },
		{ MAP "extra", "[" EXTRA("a_b/c") "]", "key: must be" },
		{ MAP "extra", "[" EXTRA("k8s.io/c") "]", "reserved" },
		{ MAP "extra", "[" EXTRA("a.kubernetes.io/c") "]", "reserved" },
		{ MAP "extra", TWICE(EXTRA("a.b/c")), "occurs twice" },
		{ MAP "extra", "[{key: a.b/c}]", "expression is required" },
		{ CLAIM_RULES, "[{}]", "either claim or expression" },
		{ CLAIM_RULES, "[{claim: a, expression: 'true'}]", "either claim or expression" },
		{ CLAIM_RULES, "[{claim: a, message: m}]", "needs an expression" },
		{ CLAIM_RULES, "[{expression: 'true', requiredValue: v}]", "needs a claim" },
		{ CLAIM_RULES, "[{expression: '1'}]", "bool" },
		{ CLAIM_RULES, TWICE("{claim: a}"), "occurs twice" },
		{ CLAIM_RULES, TWICE("{expression: 'true'}"), "occurs twice" },
		{ USER_RULES, TWICE("{expression: 'true'}"), "occurs twice" },
		{ USER_RULES, "[{expression: has(claims.a)}]", "userValidationRules[0]" },
	};

	check_rows(authentication, rows, ARRAY_SIZE(rows));
}

TEST(authorization_config, each_rule_of_validation_applies)
{
	const struct row rows[] = {
		{ "kind", "Other", "kind: must be" },
		{ "other", "1", "unknown field" },
		{ "authorizers", "[{type: Node, name: a}]", "once each" },
		{ "authorizers", "[{type: RBAC, name: a}]", "once each" },
		{ "authorizers",
		  make_list("{type: Node, name: a}", 63, "{type: RBAC, name: a", "}"),
		  "once each" },
		{ "authorizers", make_list("{}", 64, "{name: a", "}"), "more than 64" },
		{ "authorizers.1.type", "ABAC", "type: must be" },
		{ "authorizers.1.type", "Webhook", "webhook: required" },
		{ "authorizers.0.type", "Node", "only there" },
		{ "authorizers.1.name", "rbac", "occurs twice" },
		{ "authorizers.1.name", "Node", "DNS name" },
		{ "authorizers.1.name", "null", "DNS name" },
		{ HOOK "timeout", "30s" },
		{ HOOK "timeout", "1ns" },
		{ HOOK "timeout", "30001ms", "timeout" },
		{ HOOK "timeout", "null", "timeout" },
		{ HOOK "authorizedTTL", "0s" },
		{ HOOK "authorizedTTL", "-1ns", "must be times" },
		{ HOOK "unauthorizedTTL", "soon", "must be times" },
		{ HOOK "subjectAccessReviewVersion", "v1beta1" },
		{ HOOK "subjectAccessReviewVersion", "v2", "must be one of" },
		{ HOOK "failurePolicy", "Allow", "failurePolicy" },
		{ HOOK "connectionInfo.type", "InClusterConfig", "KubeConfigFile" },
		{ HOOK "connectionInfo.kubeConfigFile", "null", "required" },
		{ HOOK "matchConditionSubjectAccessReviewVersion", "null", "must be v1" },
		{ HOOK "matchConditions", "[{expression: request.user}]", "bool" },
		{ HOOK "matchConditions", TWICE("{expression: 'true'}"), "occurs twice" },
		{ HOOK "matchConditions",
		  make_list("{expression: 'true'}", 63, "{expression: 1 < ", "}") },
		{ HOOK "matchConditions", make_list("{}", 64, "{expression: a", "}"),
		  "more than 64" },
	};

	check_rows(authorization, rows, ARRAY_SIZE(rows));
}

/* Returns the defaults with these members in place of theirs. */
static const char *override_members(const char *defaults, const char *members)
{
	struct value *v = table_parse(&a, defaults), *own = YAML(&a, "{%s}", members);

	for (size_t i = 0; i < value_member_count(own); i++)
		value_set_key(&a, v, member_key(value_member_at(own, i)),
			      value_member_at(own, i)->value);
	return table_json(&a, v);
}

#define PLAIN               "anonymous", "{}"
#define EMAIL               MAP "username.claim", "email"
#define GROUPS              MAP "groups", "{claim: g, prefix: g-}"
#define NAME_BY(expression) MAP "username", "{expression: '" expression "'}"

/* The time is 100. */
static const struct {
	const char *path, *value, *claims, *refusal, *user;
} tokens[] = {
	{ PLAIN, "iss: 'https://j'", "another issuer" },
	{ ISSUER "url", "'https://accounts.google.com'", "iss: accounts.google.com" },
	{ PLAIN, "aud: [j, k, l]" },
	{ PLAIN, "aud: j", "another audience" },
	{ PLAIN, "aud: [j]", "another audience" },
	{ PLAIN, "aud: [k, 1]", "not a string" },
	{ PLAIN, "exp: '101', nbf: '160'" },
	{ PLAIN, "exp: 100.5, nbf: null" },
	{ PLAIN, "exp: '100'", "expired" },
	{ PLAIN, "exp: 101s", "expired" },
	{ PLAIN, "exp: null", "expired" },
	{ PLAIN, "nbf: '161'", "not valid yet" },
	{ PLAIN, "nbf: ''", "not valid yet" },
	{ PLAIN, "sub: ''", "no user name" },
	{ PLAIN, "sub: [jo]", "no user name" },
	{ PLAIN, "email_verified: false, jti: ''" },
	{ PLAIN, "jti: j", NULL, "extra: {authentication.kubernetes.io/credential-id: [JTI=j]}" },
	{ EMAIL, "email: jo" },
	{ EMAIL, "email: jo, email_verified: true" },
	{ EMAIL, "email: jo, email_verified: false", "not verified" },
	{ EMAIL, "email: jo, email_verified: 'true'", "not verified" },
	{ MAP "username.prefix", "u-", "", NULL, "username: u-jo" },
	{ MAP "uid", "{claim: id}", "id: u", NULL, "uid: u" },
	{ MAP "uid", "{claim: id}", "", "no uid" },
	{ GROUPS, "" },
	{ GROUPS, "g: a", NULL, "groups: [g-a]" },
	{ GROUPS, "g: [a, b]", NULL, "groups: [g-a, g-b]" },
	{ GROUPS, "g: [a, 1]", "must be strings" },
	{ MAP "extra", "[" EXTRA("a.b/c") "]", "x: [a, '', b]", NULL, "extra: {a.b/c: [a, b]}" },
	{ MAP "extra", "[" EXTRA("a.b/c") "]", "x: null" },
	{ MAP "extra", "[" EXTRA("a.b/c") "]", "x: true", "must be strings" },
	{ NAME_BY("claims.a__dot__b"), "a.b: jo" },
	{ NAME_BY("claims.a__dot__b"), "a.b: other, a__dot__b: jo" },
	{ NAME_BY("claims.a[0].b__dash__c"), "a: [{b-c: jo}], '?': 1" },
	{ NAME_BY("claims.a"), "", "no such key" },
	{ NAME_BY("claims.a"), "a: 1", "wrong type" },
	{ CLAIM_RULES, "[{claim: a, requiredValue: b}]", "a: b" },
	{ CLAIM_RULES, "[{claim: a, requiredValue: b}]", "a: c", "required value" },
	{ CLAIM_RULES, "[{claim: a}]", "", "required value" },
	{ CLAIM_RULES, "[{expression: claims.a / 2.0 == 1.5}]", "a: 3" },
	{ CLAIM_RULES, "[{expression: has(claims.a), message: why}]", "", "failed: why" },
	{ USER_RULES, "[{expression: size(user.username) == 2}]", "" },
	{ USER_RULES, "[{expression: size(user.username) == 2}]", "sub: joe", "failed" },
};

TEST(id_token, claims_are_checked_and_mapped)
{
	for (size_t i = 0; i < ARRAY_SIZE(tokens); i++) {
		struct login_document d =
			change_field(authentication, tokens[i].path, tokens[i].value);
		const char *claims = override_members(
			"{iss: 'https://i', aud: k, exp: 101, sub: jo}", tokens[i].claims);
		scoped_buf text = { 0 };
		struct token t = { 0 };
		struct value info;

		CHECK_OK(authentication_compile(&d));
		buf_add_str(&text, "e30.");
		base64url_encode(BYTES_STR(claims), &text);
		t.signed_part = buf_bytes(&text);
		CHECK_REFUSAL(i,
			      id_token_map(&d, value_at(value_get(&d.root, "jwt"), 0), &a, &t, 100,
					   &info),
			      tokens[i].refusal);
		if (tokens[i].refusal == NULL)
			CHECK_VALUE(&info, override_members(
						   "{username: jo, uid: '', groups: [], extra: {}}",
						   tokens[i].user ?: ""));
		login_document_deinit(&d);
	}
}

TEST(id_token, the_user_of_another_server_must_consist_of_names)
{
	static const char whole[] = "{username: jo, uid: u, groups: [a, b], extra: {k: [v, '']}}";
	static const char *const faults[] = { "username: ''",   "uid: 1",   "groups: a",
					      "groups: [1]",    "extra: a", "extra: {k: ''}",
					      "extra: {k: [1]}" };
	struct value info;
	struct user u;

	CHECK_OK(login_user_read(&a, table_parse(&a, whole), &u));
	info = user_info_value(&a, &u);
	CHECK_VALUE(&info, whole);
	for (size_t i = 0; i < ARRAY_SIZE(faults); i++)
		CHECK_REFUSAL(i,
			      login_user_read(
				      &a, table_parse(&a, override_members(whole, faults[i])), &u),
			      "malformed");
}
