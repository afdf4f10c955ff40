/* SPDX-License-Identifier: Apache-2.0 */
/* What tests/e2e/api/login cannot reach: invalid settings in use, overload, and claims that no library writes. */
#include "api/server/auth/review.h"
#include "api/server/login/login.h"

#include "api/machinery/codec/yaml.h"
#include "api/server/login/attempt.h"
#include "api/server/login/id_token.h"
#include "base/limits.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

#define MALFORMED "the user's name, uid, groups or extra values are malformed"

TEST(login, a_setting_that_cannot_be_used_admits_nobody)
{
	const struct user anna = { .name = "anna" };
	const struct attributes at = ATTRIBUTES_NONE;
	struct value document = value_object();
	scoped_arena a = { 0 };
	struct login l = { 0 };
	const char *reason = "";

	login_init(&l, NULL);
	CHECK(login_allows_anonymous(&l, "/"));
	value_set_str(&a, &document, "ofALaterRelease", "x");
	for (int kind = 0; kind < LOGIN_REPORT; kind++) {
		CHECK_ERR(login_set(&l, (enum login_kind)kind, &document), ERR_BAD_REQUEST);
		CHECK_INT(login_copy(&l, (enum login_kind)kind, &a).type, VALUE_NULL);
	}
	CHECK(!login_allows_anonymous(&l, "/"));
	CHECK_INT(login_authorize(&l, &anna, &at, &a, DECISION_ALLOW, &reason), DECISION_DENY);
	CHECK_OK(login_set(&l, LOGIN_AUTHORIZATION, NULL));
	CHECK_INT(login_authorize(&l, &anna, &at, &a, DECISION_ALLOW, &reason), DECISION_ALLOW);
	login_deinit(&l);
}

static struct err *map_claims(struct login_document *d, const char *claims, struct user *ret)
{
	struct arena *a = &d->arena;
	const char *json = arena_printf(a, "{\"iss\":\"https://i\",\"aud\":\"k\",%s}", claims);
	scoped_buf text = { 0 };
	struct value info;
	struct token t;

	buf_add_str(&text, "e30.");
	base64url_encode(BYTES_STR(json), &text);
	buf_add_str(&text, ".");
	TRY(token_parse(a, buf_bytes(&text), &t));
	TRY(id_token_map(d, value_at(value_get(&d->root, "jwt"), 0), a, &t, 100, &info));
	return login_user_read(a, &info, ret);
}

TEST(login, claims_give_a_user_or_a_reason)
{
	static const char config[] =
		"{apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration, jwt: "
		"[{"
		"issuer: {url: 'https://i', audiences: [k]}, claimMappings: {"
		"username: {expression: claims.email}, groups: {claim: g, prefix: ''}},"
		"claimValidationRules: [{expression: 'claims.?email_verified.orValue(true) == "
		"true'}]}]}";
	static const struct {
		const char *claims, *result;
	} cases[] = {
		{ "\"exp\":101,\"nbf\":160,\"email\":\"a\"", "a" },
		{ "\"exp\":100,\"email\":\"a\"", "the token has expired" },
		{ "\"exp\":101,\"nbf\":161,\"email\":\"a\"", "the token is not valid yet" },
		{ "\"exp\":101,\"email\":\"a\",\"email\":\"b\"", "a claim occurs twice" },
		{ "\"exp\":101,\"email\":\"admin\\u0000a\"", MALFORMED },
		{ "\"exp\":101,\"email\":\"a\",\"g\":\"system:masters\\u0000\"", MALFORMED },
		{ "\"exp\":101,\"email\":\"a\",\"_claim_names\":{\"g\":\"s\"}",
		  "distributed claims are not supported" },
	};
	struct login_document d = { 0 };

	CHECK_OK(yaml_parse_config(&d.arena, BYTES_STR(config), &d.root));
	CHECK_OK(authentication_compile(&d));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct user u = { 0 };
		scoped_err struct err *e = map_claims(&d, cases[i].claims, &u);

		CHECK_STR(e != NULL ? e->message : u.name, cases[i].result);
	}
	login_document_deinit(&d);
}

static struct fetch_request calls[1024];
static size_t call_count;

/* The linker puts it in place of fetcher_submit. */
void record_call(struct fetcher *f, const struct fetch_request *r) __asm__("__wrap_fetcher_submit");
void record_call(struct fetcher *f, const struct fetch_request *r)
{
	ASSERT(call_count < ARRAY_SIZE(calls));
	calls[call_count++] = *r;
}

static uint64_t skipped_ms;

/* The linker puts it in place of system_monotonic_ms. */
uint64_t read_clock(void) __asm__("__wrap_system_monotonic_ms");
uint64_t read_clock(void)
{
	return 1000000 + skipped_ms;
}

static const char webhook_config[] =
	"{apiVersion: apiserver.config.k8s.io/v1, kind: AuthorizationConfiguration,"
	"authorizers: [{type: Webhook, name: w, webhook: {timeout: 1s,"
	"failurePolicy: NoOpinion, subjectAccessReviewVersion: v1, connectionInfo: {"
	"type: KubeConfigFile, kubeConfigFile: {server: 'https://127.0.0.1:1'}}}},"
	"{type: Node, name: node}, {type: RBAC, name: rbac}]}";

TEST(login, load_does_not_switch_a_webhook_off)
{
	const struct attributes at = ATTRIBUTES_NONE;
	struct user u = { 0 };
	scoped_arena a = { 0 };
	struct login l = { 0 };
	struct value document;
	const char *reason = "";

	login_init(&l, NULL);
	CHECK_OK(yaml_parse_config(&a, BYTES_STR(webhook_config), &document));
	CHECK_OK(login_set(&l, LOGIN_AUTHORIZATION, &document));
	for (int i = 0; i < 3 * LIMIT_LOGIN_CALLS; i++) {
		u.name = arena_printf(&a, "user-%d", i / 2);
		CHECK_INT(login_authorize(&l, &u, &at, &a, DECISION_ALLOW, &reason), DECISION_DENY);
		CHECK(reason == login_unanswered);
		CHECK_INT(call_count, min((int64_t)i / 2 + 1, (int64_t)LIMIT_LOGIN_CALLS));
	}
	calls[0].done(calls[0].data, BYTES_STR("{\"status\":{\"allowed\":true}}"), NULL);
	u.name = "user-0";
	CHECK_INT(login_authorize(&l, &u, &at, &a, DECISION_NO_OPINION, &reason), DECISION_ALLOW);
	/* Calls outlive their setting. */
	login_deinit(&l);
	for (size_t i = 1; i < call_count; i++)
		calls[i].done(calls[i].data, BYTES_STR("<html>"), NULL);
}

static void open_login(struct fixture *f, struct login *l, enum login_kind kind, const char *config)
{
	struct value document;

	fixture_open(f);
	login_init(l, NULL);
	CHECK_OK(yaml_parse_config(&f->arena, BYTES_STR(config), &document));
	CHECK_OK(login_set(l, kind, &document));
	f->server.config.login = l;
}

static void answer_call(size_t number, const char *body)
{
	calls[number].done(calls[number].data, BYTES_STR(body), NULL);
}

static const struct login_attempt *last_woken;
static int woken_count;

static void on_woken(struct login_attempt *t)
{
	last_woken = t;
	woken_count++;
}

/* A review about a user of its own. NULL: it does not wait. */
static struct login_attempt *send_review(struct fixture *f, const char *sender)
{
	static int count;
	const struct user u = { .name = arena_printf(&f->arena, "user-%d", count++) };
	struct login_attempt *t = ARENA_NEW(&f->arena, struct login_attempt);
	const struct attributes at = ATTRIBUTES_NONE;
	const char *reason = "";

	t->request = request_of(f, sender, NULL);
	login_attempt_begin(t);
	CHECK_INT(login_authorize(f->server.config.login, &u, &at, &f->arena, DECISION_ALLOW,
				  &reason),
		  DECISION_DENY);
	return login_attempt_wait(t, f->loop, on_woken) ? t : NULL;
}

TEST(login, calls_beyond_a_share_wait_and_the_client_with_the_fewest_goes_first)
{
	static const char answer[] = "{\"status\":{}}";
	const struct login_attempt *modest;
	struct login l = { 0 };
	struct fixture f;
	int waiting = 0;

	open_login(&f, &l, LOGIN_AUTHORIZATION, webhook_config);
	for (int i = 0; i < 1000; i++)
		waiting += send_review(&f, "busy") != NULL;
	CHECK_INT(call_count, LIMIT_LOGIN_CALLS / 2);
	CHECK_INT(waiting, LIMIT_LOGIN_CALLS / 2 + 512);
	answer_call(0, answer);
	CHECK_INT(call_count, LIMIT_LOGIN_CALLS / 2 + 1);
	for (int i = 0; i < LIMIT_LOGIN_CALLS / 2; i++)
		waiting += send_review(&f, arena_printf(&f.arena, "other-%d", i)) != NULL;
	modest = send_review(&f, "modest");
	CHECK_INT(call_count, LIMIT_LOGIN_CALLS + 1);
	answer_call(1, answer);
	answer_call(--call_count, answer);
	fixture_settle(&f);
	CHECK(last_woken == modest);
	/* The rest of the queue is dropped when its time is over. */
	skipped_ms += (uint64_t)LIMIT_API_QUEUE_MS;
	for (size_t i = 2; i < call_count; i++)
		answer_call(i, answer);
	fixture_settle(&f);
	CHECK_INT(call_count, LIMIT_LOGIN_CALLS + 1);
	CHECK_INT(woken_count, waiting + 1);
	login_deinit(&l);
	fixture_close(&f);
}

/* Logs in with an ID token that has so much padding. */
static struct err *send_id_token(struct fixture *f, int padding)
{
	const char *claims = arena_printf(
		&f->arena,
		"{\"iss\":\"https://i\",\"aud\":\"k\",\"exp\":9999999999,\"sub\":\"a\"%*s}",
		padding, "");
	struct token_keys *keys = auth_keys(f->auth);
	struct token_result result = { 0 };
	scoped_buf token = { 0 };
	bool known = false;

	CHECK_OK(token_keys_sign(keys, BYTES_STR(claims), &token));
	token_keys_unref(keys);
	TRY(login_check_token(request_of(f, "", NULL), buf_bytes(&token), (struct rbac_texts){ 0 },
			      &result, &known));
	CHECK(known);
	return NULL;
}

TEST(login, a_token_of_a_known_key_does_not_wait_for_the_issuer)
{
	struct login l = { 0 };
	struct fixture f;

	open_login(&f, &l, LOGIN_AUTHENTICATION,
		   "{apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration,"
		   "jwt: [{issuer: {url: 'https://i', audiences: [k]},"
		   "claimMappings: {username: {claim: sub, prefix: ''}}}]}");
	fixture_open_auth(&f, NULL);
	CHECK_ERR(send_id_token(&f, 0), ERR_TOO_MANY_REQUESTS);
	answer_call(0, "{\"issuer\":\"https://i\",\"jwks_uri\":\"https://i/keys\"}");
	CHECK_ERR(send_id_token(&f, 0), ERR_TOO_MANY_REQUESTS);
	answer_call(1, arena_text(&f.arena, auth_openid_keys(f.auth, &f.arena)));
	skipped_ms += 600000;
	CHECK_OK(send_id_token(&f, 0));
	/* Both documents are fetched meanwhile, and a key that was withdrawn is refused afterwards. */
	CHECK_INT(call_count, 4);
	answer_call(2, "<html>");
	answer_call(3, "{\"keys\":[]}");
	CHECK_ERR(send_id_token(&f, 0), ERR_UNAUTHORIZED);
	login_deinit(&l);
	fixture_close(&f);
}

/* ---- refusals and failures ---- */

#define AUTHENTICATION "apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration, "
#define CONNECTION     "kubeConfigFile: {server: 'https://127.0.0.1:1'}"
#define ADMITS_ANN     "authenticated: true, user: {username: ann}"

/* NULL: the call fails. */
static void answer_last_call(struct arena *a, const char *yaml)
{
	static const struct err down = ERR_STATIC(ERR_UNAVAILABLE, "no connection");
	const struct fetch_request *call = &calls[call_count - 1];
	struct value v;

	if (yaml == NULL) {
		call->done(call->data, BYTES(NULL, 0), &down);
		return;
	}
	CHECK_OK(yaml_parse_config(a, BYTES_STR(yaml), &v));
	answer_call(call_count - 1, print_json(a, &v));
}

/* The user's name, "unknown", "waits", or the reason of the refusal. */
static const char *review_for(struct fixture *f, const char *token, const char *audience)
{
	struct token_result result = { 0 };
	bool known = false;
	scoped_err struct err *e = login_check_token(
		request_of(f, "", NULL), BYTES_STR(token),
		(struct rbac_texts){ &audience, audience != NULL }, &result, &known);

	if (e == NULL)
		return known ? result.user.name : "unknown";
	return e->code == ERR_TOO_MANY_REQUESTS ? "waits" : arena_strdup(&f->arena, e->message);
}

TEST(login, a_webhook_admits_only_by_a_complete_answer)
{
	static const struct {
		const char *answer, *audience, *result;
	} cases[] = {
		{ "status: {" ADMITS_ANN "}", NULL, "ann" },
		{ "status: {" ADMITS_ANN "}", "vault", "unknown" },
		{ "status: {" ADMITS_ANN ", audiences: [vault]}", "vault", "ann" },
		{ "status: {" ADMITS_ANN ", audiences: [vault]}", NULL, "unknown" },
		{ "status: {" ADMITS_ANN ", audiences: vault}", NULL, "unknown" },
		{ "status: {authenticated: true}", NULL, MALFORMED },
		{ "status: {authenticated: 'true', user: {username: ann}}", NULL, "unknown" },
		{ "status: {authenticated: true, user: ann}", NULL, MALFORMED },
		{ "status: {user: {username: ann}, error: locked}", NULL, "locked" },
		{ "status: [true]", NULL, "unknown" },
		{ "{" ADMITS_ANN "}", NULL,
		  "token webhook: the answer is not JSON with \"status\"" },
		{ NULL, NULL, "token webhook: no connection" },
	};
	struct login l = { 0 };
	struct fixture f;

	open_login(&f, &l, LOGIN_TOKEN_WEBHOOK, CONNECTION);
	fixture_open_auth(&f, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *token = arena_printf(&f.arena, "token-%zu", i);

		CHECK_STR(review_for(&f, token, cases[i].audience), "waits");
		answer_last_call(&f.arena, cases[i].answer);
		CHECK_STR(review_for(&f, token, cases[i].audience), cases[i].result);
	}
	CHECK_STR(
		review_for(&f, arena_printf(&f.arena, "%0*d", (int)LIMIT_TOKEN_BYTES + 1, 0), NULL),
		"the token has more than 65536 bytes");
	/* An expired admission does not bridge an outage. */
	skipped_ms += 180000;
	CHECK_STR(review_for(&f, "token-0", NULL), "waits");
	answer_last_call(&f.arena, NULL);
	CHECK_STR(review_for(&f, "token-0", NULL), "token webhook: no connection");
	login_deinit(&l);
	fixture_close(&f);
}

static void open_authorizer(struct fixture *f, struct login *l, const char *policy,
			    const char *conditions)
{
	scoped_free char *config = mem_printf(
		"{apiVersion: apiserver.config.k8s.io/v1, kind: AuthorizationConfiguration,"
		"authorizers: [{type: Webhook, name: w, webhook: {timeout: 1s, failurePolicy: %s,"
		"subjectAccessReviewVersion: v1, matchConditionSubjectAccessReviewVersion: v1,"
		"matchConditions: [%s], connectionInfo: {type: KubeConfigFile, " CONNECTION "}}},"
		"{type: Node, name: node}, {type: RBAC, name: rbac}]}",
		policy, conditions);

	open_login(f, l, LOGIN_AUTHORIZATION, config);
}

/* "waits", or whom the authorizers admit: "all", "nobody", or only those of "RBAC". */
static const char *find_admitted(struct fixture *f)
{
	const struct user u = { .name = "ann" };
	const struct attributes at = ATTRIBUTES_NONE;
	struct login *l = f->server.config.login;
	const char *reason = "";

	if (login_authorize(l, &u, &at, &f->arena, DECISION_NO_OPINION, &reason) == DECISION_ALLOW)
		return "all";
	if (login_authorize(l, &u, &at, &f->arena, DECISION_ALLOW, &reason) == DECISION_ALLOW)
		return "RBAC";
	return reason == login_unanswered ? "waits" : "nobody";
}

static const struct {
	const char *name, *admitted;
} failure_policies[] = { { "Deny", "nobody" }, { "NoOpinion", "RBAC" } };

TEST(login, a_failing_authorizer_grants_nothing_whatever_it_has_answered_before)
{
	static const struct {
		const char *answer, *admitted; /* NULL: the policy decides. */
	} cases[] = {
		{ NULL },
		{ "allowed: true" },
		{ "[]" },
		{ "status: Failure" },
		{ "status: {allowed: 'true'}" },
		{ "status: {allowed: true, denied: 1}" },
		{ "status: {allowed: true, denied: true}", "nobody" },
		{ "status: {evaluationError: broken}", "RBAC" },
	};

	for (size_t p = 0; p < ARRAY_SIZE(failure_policies); p++) {
		struct login l = { 0 };
		struct fixture f;

		open_authorizer(&f, &l, failure_policies[p].name, "");
		for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
			CHECK_STR(find_admitted(&f), "waits");
			answer_last_call(&f.arena, "status: {allowed: true}");
			CHECK_STR(find_admitted(&f), "all");
			skipped_ms += 306000;
			CHECK_STR(find_admitted(&f), "waits");
			answer_last_call(&f.arena, cases[i].answer);
			CHECK_STR(find_admitted(&f),
				  cases[i].admitted ?: failure_policies[p].admitted);
			/* A failure is not cached. */
			skipped_ms += cases[i].admitted == NULL ? 6000 : 306000;
		}
		CHECK_STR(find_admitted(&f), "waits");
		l.fetcher.stopped = true;
		answer_last_call(&f.arena, NULL);
		CHECK_STR(find_admitted(&f), "waits");
		login_deinit(&l);
		fixture_close(&f);
	}
}

TEST(login, a_failing_match_condition_counts_unless_another_is_false)
{
	static const char *const conditions[] = {
		"{expression: 'int(request.user) > 0'}",
		"{expression: 'int(request.user) > 0'}, {expression: 'false'}",
	};

	for (size_t p = 0; p < ARRAY_SIZE(failure_policies); p++) {
		for (size_t i = 0; i < ARRAY_SIZE(conditions); i++) {
			struct login l = { 0 };
			struct fixture f;

			open_authorizer(&f, &l, failure_policies[p].name, conditions[i]);
			CHECK_STR(find_admitted(&f),
				  i == 0 ? failure_policies[p].admitted : "RBAC");
			login_deinit(&l);
			fixture_close(&f);
		}
	}
	CHECK_INT(call_count, 0);
}

TEST(login, a_faulty_issuer_admits_nobody_and_is_asked_again)
{
	static const char good[] = "{issuer: 'https://i', jwks_uri: 'https://i/keys'}";
	static const struct {
		const char *discovery, *keys, *refusal;
	} cases[] = {
		{ NULL, NULL, "https://i" OPENID_CONFIGURATION_PATH ": no connection" },
		{ "{issuer: 'https://j', jwks_uri: 'https://j/keys'}", NULL,
		  "the discovery document names another issuer" },
		{ good, NULL, "https://i/keys: no connection" },
		{ good, "{}", "https://i/keys: the answer is not JSON with \"keys\"" },
		{ good, "keys: [1, {kty: EC}]", "no key of the issuer has signed the token" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct login l = { 0 };
		struct fixture f;

		open_login(&f, &l, LOGIN_AUTHENTICATION,
			   "{" AUTHENTICATION "jwt: [{issuer: {url: 'https://i', audiences: [k]},"
			   "claimMappings: {username: {claim: sub, prefix: ''}}}]}");
		fixture_open_auth(&f, NULL);
		CHECK_ERR(send_id_token(&f, 0), ERR_TOO_MANY_REQUESTS);
		answer_last_call(&f.arena, cases[i].discovery);
		if (cases[i].discovery == good) {
			CHECK_ERR(send_id_token(&f, 0), ERR_TOO_MANY_REQUESTS);
			answer_last_call(&f.arena, cases[i].keys);
		}
		CHECK_ERR_TEXT(send_id_token(&f, 0), ERR_UNAUTHORIZED, cases[i].refusal);
		skipped_ms += 60000;
		CHECK_ERR(send_id_token(&f, 0), ERR_TOO_MANY_REQUESTS);
		answer_last_call(&f.arena, NULL);
		login_deinit(&l);
		fixture_close(&f);
	}
}

TEST(login, an_invalid_setting_is_refused_with_its_field)
{
	static const struct {
		enum login_kind kind;
		const char *document, *field;
	} cases[] = {
		{ LOGIN_TOKEN_WEBHOOK, "{version: v2, " CONNECTION "}", "version" },
		{ LOGIN_TOKEN_WEBHOOK, "{cacheTTL: soon, " CONNECTION "}", "cacheTTL" },
		{ LOGIN_TOKEN_WEBHOOK, "version: v1", "kubeConfigFile" },
		{ LOGIN_TOKEN_WEBHOOK, "kubeConfigFile: {server: 'http://w'}", "server" },
		{ LOGIN_TOKEN_WEBHOOK, "kubeConfigFile: {server: 'https://ann@w'}", "server" },
		{ LOGIN_TOKEN_WEBHOOK, "kubeConfigFile: {server: 'https://w', token: \"a\\nb\"}",
		  "token" },
		{ LOGIN_TOKENS, "csv: a,b,c", "csv" },
		{ LOGIN_TOKENS, "csv: dXNlcix0b2tlbix1aWQK", "header row" }, /* user,token,uid */
		{ LOGIN_ISSUER, "issuer: i", "issuer" },
		{ LOGIN_ISSUER, "{issuer: 'https://i', jwksURI: keys}", "jwksURI" },
		{ LOGIN_ISSUER, "{issuer: 'https://i', formerIssuers: ['']}", "formerIssuers" },
		{ LOGIN_DASHBOARD, "issuer: https://i/;a", "issuer" },
		{ LOGIN_DASHBOARD, "issuer: http://i", "issuer" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_err struct err *e = NULL;
		scoped_arena a = { 0 };
		struct value document;

		CHECK_OK(yaml_parse_config(&a, BYTES_STR(cases[i].document), &document));
		e = login_check(cases[i].kind, &document);
		CHECK(e != NULL && strstr(e->message, cases[i].field) != NULL);
	}
}

TEST(login, a_request_needs_a_valid_certificate_and_usable_settings)
{
	static const struct {
		const char *name, *group, *path, *result;
		int64_t not_after_s;
		bool unknown, unaudited;
	} cases[] = {
		{ "ann", "devs", "/api", "ann" },
		{ "ann", "system:masters", "/livez", "Unauthorized", .not_after_s = 1 },
		{ "", "system:masters", "/api", "Unauthorized" },
		{ "", "system:masters", "/livez", "system:anonymous" },
		{ "", "devs", "/livez/etcd", "Unauthorized" },
		{ "ann", "devs", "/api", "this master cannot open its audit log",
		  .unaudited = true },
		{ "system:node:n", "devs", "/api",
		  "this master does not have the cluster's settings yet", .unknown = true },
		{ "system:node:n", "system:nodes", "/api", "system:node:n", .unknown = true },
		{ "ann", "system:masters", "/api", "ann", .unaudited = true },
	};
	struct login l = { 0 };
	struct fixture f;

	open_login(&f, &l, LOGIN_AUTHENTICATION,
		   "{" AUTHENTICATION "anonymous: {enabled: true, conditions: [{path: /livez}]}}");
	fixture_open_auth(&f, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct tls_peer peer = { .verified = true,
					       .common_name = cases[i].name,
					       .organizations = &cases[i].group,
					       .organization_count = 1,
					       .not_after_s = cases[i].not_after_s };
		struct api_request *r = request_over(&f, &peer, NULL, 0);
		scoped_err struct err *e = NULL;

		r->at.path = cases[i].path;
		l.unknown = cases[i].unknown;
		l.unaudited = cases[i].unaudited;
		e = api_authenticate(r);
		CHECK_STR(e != NULL ? e->message : r->user.name, cases[i].result);
	}
	login_deinit(&l);
	fixture_close(&f);
}

TEST(login, a_missing_answer_is_not_reported_as_a_bad_token)
{
	static const struct tls_peer nobody = { .common_name = "" };
	const struct http_header header = { BYTES_STR("authorization"), BYTES_STR("Bearer t") };
	struct login l = { 0 };
	struct api_request *r;
	struct fixture f;

	open_login(&f, &l, LOGIN_TOKEN_WEBHOOK, CONNECTION);
	r = request_over(&f, &nobody, &header, 1);
	r->object = parse_json(&f.arena, "{\"spec\":{\"token\":\"t\"}}");
	CHECK_ERR(review_token(r), ERR_UNAVAILABLE);
	fixture_open_auth(&f, NULL);
	CHECK_ERR(review_token(r), ERR_TOO_MANY_REQUESTS);
	CHECK_ERR(api_authenticate(r), ERR_TOO_MANY_REQUESTS);
	answer_last_call(&f.arena, "status: {error: locked}");
	CHECK_ERR_TEXT(api_authenticate(r), ERR_UNAUTHORIZED, "Unauthorized");
	login_deinit(&l);
	fixture_close(&f);
}
