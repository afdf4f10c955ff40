/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Service account tokens from their request to authentication; forged, expired, truncated and huge
 * tokens; certificates; the issuer's documents.
 */
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdio.h>

#include "api/server/auth/authn_token.h"
#include "api/server/auth/review.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

#define ACCOUNT                                                                                    \
	"{\"apiVersion\":\"v1\",\"kind\":\"ServiceAccount\",\"metadata\":{\"name\":\"robot\","     \
	"\"namespace\":\"a\",\"uid\":\"u-sa\"}}"
#define POD(extra)                                                                                 \
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p\",\"namespace\":"      \
	"\"a\",\"uid\":\"u-pod\"" extra "},"                                                       \
	"\"spec\":{\"serviceAccountName\":\"robot\",\"nodeName\":\"n1\",\"containers\":[]}}"
#define NODE                                                                                       \
	"{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"n1\",\"uid\":\"u-"      \
	"node\"}}"

static struct api_request *token_request(struct fixture *f, const char *spec)
{
	struct api_request *r = request_of(f, "admin", NULL);

	r->at = attributes_of(&f->arena, "create", "", "serviceaccounts/token", "a", "robot");
	r->type = type_builtin(K8S_AUTHENTICATION_V1_TOKEN_REQUEST);
	CHECK_OK(codec_json_read(&f->arena, r->type,
				 BYTES_STR(arena_printf(&f->arena, "{\"spec\":%s}", spec)), NULL,
				 &r->object));
	return r;
}

static struct bytes new_token(struct fixture *f, const char *spec)
{
	struct api_request *r = token_request(f, spec);

	CHECK_OK(token_request_create(r));
	return value_bytes(value_path(&r->object, "status.token"));
}

static int64_t now_s(struct fixture *f)
{
	return loop_wall_ms(f->loop) / 1000;
}

static struct err *check_own_token(struct api_auth *auth, struct arena *a, struct bytes token,
				   struct rbac_texts audiences, int64_t now_s,
				   struct token_result *ret, bool *ret_known)
{
	const struct token_issuers own = { .current = auth_issuer(auth),
					   .audiences = auth_audiences(auth) };

	return auth_check_token_of(auth, &own, a, token, audiences, now_s, ret, ret_known);
}

/* The token's user as UserInfo in JSON, or the error message. */
static const char *authenticate(struct fixture *f, struct bytes token, int64_t now)
{
	struct token_result result;
	bool known = false;
	struct err *e = check_own_token(f->auth, &f->arena, token, auth_audiences(f->auth), now,
					&result, &known);
	struct value info;
	const char *text;

	if (e != NULL) {
		text = arena_strdup(&f->arena, e->message);
		err_free(e);
		return text;
	}
	if (!known)
		return "unknown";
	value_remove(&result.user.extra, "authentication.kubernetes.io/credential-id");
	info = user_info_value(&f->arena, &result.user);
	return print_json(&f->arena, &info);
}

static void open_with_objects(struct fixture *f)
{
	fixture_open(f);
	fake_put(f, ACCOUNT);
	fake_put(f, POD(""));
	fake_put(f, NODE);
	fixture_open_auth(f, NULL);
}

TEST(token, authenticates_the_service_account)
{
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = new_token(&f, "{\"audiences\":[],\"expirationSeconds\":3600}");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "{\"username\":\"system:serviceaccount:a:robot\",\"uid\":\"u-sa\",\"groups\":["
		  "\"system:serviceaccounts\","
		  "\"system:serviceaccounts:a\"]}");
	/* The signature is cached now, the times are still checked. */
	CHECK_STR(authenticate(&f, token, now_s(&f) + 3600 + 61),
		  "service account token has expired");
	CHECK_STR(authenticate(&f, token, now_s(&f) - 120),
		  "service account token is not valid yet");
	fake_delete(&f, "/registry/serviceaccounts/a/robot");
	CHECK_STR(authenticate(&f, token, now_s(&f)), "serviceaccounts \"robot\" not found");
	fake_put(&f, "{\"apiVersion\":\"v1\",\"kind\":\"ServiceAccount\",\"metadata\":{\"name\":"
		     "\"robot\",\"namespace\":\"a\",\"uid\":\"u-2\"}}");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "service account UID (u-2) does not match claim (u-sa)");
	fixture_close(&f);
}

TEST(token, of_a_pod_is_valid_while_the_pod_exists)
{
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = new_token(&f, "{\"expirationSeconds\":600,\"boundObjectRef\":{\"kind\":\"Pod\","
			      "\"apiVersion\":\"v1\",\"name\":\"p\",\"uid\":\"u-pod\"}}");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "{\"username\":\"system:serviceaccount:a:robot\",\"uid\":\"u-sa\",\"groups\":["
		  "\"system:serviceaccounts\",\"system:serviceaccounts:a\"],"
		  "\"extra\":{\"authentication.kubernetes.io/"
		  "node-name\":[\"n1\"],\"authentication.kubernetes.io/node-uid\":[\"u-node\"],"
		  "\"authentication.kubernetes.io/"
		  "pod-name\":[\"p\"],\"authentication.kubernetes.io/pod-uid\":[\"u-pod\"]}}");
	fake_put(&f, POD(",\"deletionTimestamp\":\"2001-01-01T00:00:00Z\""));
	CHECK_STR(authenticate(&f, token, now_s(&f)), "service account token has been invalidated");
	fake_delete(&f, "/registry/pods/a/p");
	CHECK_STR(authenticate(&f, token, now_s(&f)), "service account token has been invalidated");
	fake_put(&f, "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p\","
		     "\"namespace\":\"a\",\"uid\":\"other\"},\"spec\":{\"containers\":[]}}");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "pod UID (other) does not match service account pod ref claim (u-pod)");
	fixture_close(&f);
}

/* A legacy token as kube-controller-manager signs it for a Secret. */
static struct bytes make_legacy_token(struct fixture *f, const char *subject)
{
	const char *payload = arena_printf(
		&f->arena,
		"{\"iss\":\"kubernetes/serviceaccount\",\"kubernetes.io/serviceaccount/namespace\":"
		"\"a\",\"kubernetes.io/serviceaccount/secret.name\":\"t\","
		"\"kubernetes.io/serviceaccount/service-account.name\":\"robot\","
		"\"kubernetes.io/serviceaccount/service-account.uid\":\"u-sa\",\"sub\":\"%s\"}",
		subject);
	struct token_keys *keys = auth_keys(f->auth);
	scoped_buf out = { 0 };

	CHECK_OK(token_keys_sign(keys, BYTES_STR(payload), &out));
	token_keys_unref(keys);
	return BYTES(arena_dup(&f->arena, out.data, out.len), out.len);
}

static void put_token_secret(struct fixture *f, struct bytes token, const char *labels)
{
	uint8_t *text = arena_alloc(&f->arena, 4 * ((token.len + 2) / 3) + 1);

	EVP_EncodeBlock(text, token.data, (int)token.len);
	fake_put(f,
		 arena_printf(&f->arena,
			      "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":"
			      "\"t\",\"namespace\":\"a\",\"uid\":\"u-t\",\"labels\":{%s}},"
			      "\"data\":{\"token\":\"%s\"}}",
			      labels, (const char *)text));
}

TEST(token, legacy_token_is_valid_while_its_secret_contains_it)
{
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = make_legacy_token(&f, "system:serviceaccount:a:robot");
	CHECK_STR(authenticate(&f, token, now_s(&f)), "Token has been invalidated");
	put_token_secret(&f, token, "");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "{\"username\":\"system:serviceaccount:a:robot\",\"uid\":\"u-sa\",\"groups\":["
		  "\"system:serviceaccounts\",\"system:serviceaccounts:a\"]}");
	CHECK_STR(
		authenticate(&f, make_legacy_token(&f, "system:serviceaccount:a:admin"), now_s(&f)),
		"sub claim is invalid");
	put_token_secret(&f, token, "\"kubernetes.io/legacy-token-invalid-since\":\"2026-01-01\"");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "the token in secret a/t for service account a/robot has been marked invalid");
	put_token_secret(&f, BYTES_STR("another"), "");
	CHECK_STR(authenticate(&f, token, now_s(&f)), "Token does not match server's copy");
	put_token_secret(&f, token, "");
	fake_delete(&f, "/registry/serviceaccounts/a/robot");
	CHECK_STR(authenticate(&f, token, now_s(&f)), "serviceaccounts \"robot\" not found");
	fixture_close(&f);
}

TEST(token, use_of_a_legacy_token_is_recorded_once_a_day)
{
	static const char today[] = "\"kubernetes.io/legacy-token-last-used\":\"2026-01-02\"";
	const int64_t now = 1767312000; /* 2026-01-02T00:00:00Z */
	struct token_use use;
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = make_legacy_token(&f, "system:serviceaccount:a:robot");
	put_token_secret(&f, token, "");
	authenticate(&f, token, now);
	authenticate(&f, token, now);
	CHECK(token_uses_take(auth_token_uses(f.auth), &f.arena, &use));
	CHECK_STR(use.ns, "a");
	CHECK_STR(use.name, "t");
	CHECK_STR(use.uid, "u-t");
	CHECK(!token_uses_take(auth_token_uses(f.auth), &f.arena, &use));
	/* With the day of the last use. */
	put_token_secret(&f, token, today);
	authenticate(&f, token, now);
	authenticate(&f, token, now - 24 * 60 * 60);
	CHECK(!token_uses_take(auth_token_uses(f.auth), &f.arena, &use));
	authenticate(&f, token, now + 24 * 60 * 60);
	CHECK(token_uses_take(auth_token_uses(f.auth), &f.arena, &use));
	/* A token that is refused only because of its label is still in use. */
	put_token_secret(&f, token, "\"kubernetes.io/legacy-token-invalid-since\":\"2026-01-01\"");
	authenticate(&f, token, now);
	CHECK(token_uses_take(auth_token_uses(f.auth), &f.arena, &use));
	authenticate(&f, make_legacy_token(&f, "system:serviceaccount:a:admin"), now);
	CHECK(!token_uses_take(auth_token_uses(f.auth), &f.arena, &use));
	fixture_close(&f);
}

TEST(token, legacy_token_that_kubernetes_generated_has_a_warning)
{
	struct token_result result;
	struct fixture f;
	struct bytes token;
	bool known;

	open_with_objects(&f);
	token = make_legacy_token(&f, "system:serviceaccount:a:robot");
	put_token_secret(&f, token, "");
	CHECK_OK(check_own_token(f.auth, &f.arena, token, auth_audiences(f.auth), now_s(&f),
				 &result, &known));
	CHECK(known && result.warning == NULL);
	fake_put(&f,
		 "{\"apiVersion\":\"v1\",\"kind\":\"ServiceAccount\",\"metadata\":{\"name\":"
		 "\"robot\",\"namespace\":\"a\",\"uid\":\"u-sa\"},\"secrets\":[{\"name\":\"t\"}]}");
	CHECK_OK(check_own_token(f.auth, &f.arena, token, auth_audiences(f.auth), now_s(&f),
				 &result, &known));
	CHECK(known && strstr(result.warning, "instead of auto-generated") != NULL);
	fixture_close(&f);
}

/* The annotations for the audit log, as JSON. */
static const char *print_notes(struct fixture *f, struct bytes token, int64_t now)
{
	struct token_result result;
	bool known;

	err_free(check_own_token(f->auth, &f->arena, token, auth_audiences(f->auth), now, &result,
				 &known));
	return print_json(&f->arena, &result.notes);
}

#define LEGACY_NOTE                                                                                \
	"{\"authentication.k8s.io/legacy-token\":\"system:serviceaccount:a:robot\","               \
	"\"authentication.k8s.io/legacy-token-"

TEST(token, legacy_token_has_audit_annotations)
{
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = make_legacy_token(&f, "system:serviceaccount:a:robot");
	put_token_secret(&f, token, "");
	CHECK_STR(print_notes(&f, token, now_s(&f)), LEGACY_NOTE "manual-secret\":\"t\"}");
	fake_put(&f,
		 "{\"apiVersion\":\"v1\",\"kind\":\"ServiceAccount\",\"metadata\":{\"name\":"
		 "\"robot\",\"namespace\":\"a\",\"uid\":\"u-sa\"},\"secrets\":[{\"name\":\"t\"}]}");
	CHECK_STR(print_notes(&f, token, now_s(&f)), LEGACY_NOTE "autogenerated-secret\":\"t\"}");
	put_token_secret(&f, token, "\"kubernetes.io/legacy-token-invalid-since\":\"2026-01-01\"");
	CHECK_STR(print_notes(&f, token, now_s(&f)), LEGACY_NOTE "invalidated\":\"t/a\"}");
	fixture_close(&f);
}

TEST(token, projected_token_that_was_not_renewed_has_an_audit_annotation)
{
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = new_token(&f, "{\"expirationSeconds\":3607,\"boundObjectRef\":{\"kind\":\"Pod\","
			      "\"apiVersion\":\"v1\",\"name\":\"p\",\"uid\":\"u-pod\"}}");
	CHECK_STR(print_notes(&f, token, now_s(&f) + 3607), "{}");
	CHECK_STR(
		print_notes(&f, token, now_s(&f) + 3617),
		"{\"authentication.k8s.io/stale-token\":\"subject: system:serviceaccount:a:robot, "
		"seconds after warning threshold: 10\"}");
	fixture_close(&f);
}

/* A Secret of a bootstrap token; NULL: the value of a usable one. */
struct bootstrap_case {
	const char *what;
	const char *token;
	const char *type, *id, *expiration, *usage, *groups;
	const char *user; /* As UserInfo, or "unknown". */
};

#define BOOTSTRAP_USER(groups)                                                                     \
	"{\"username\":\"system:bootstrap:abcdef\",\"groups\":[\"system:bootstrappers\"" groups "]}"

static const struct bootstrap_case bootstrap_cases[] = {
	{ "valid", .user = BOOTSTRAP_USER("") },
	{ "with groups",
	  .groups = "system:bootstrappers:kubeadm:default-node-token,system:bootstrappers:x",
	  .user = BOOTSTRAP_USER(",\"system:bootstrappers:kubeadm:default-node-token\","
				 "\"system:bootstrappers:x\"") },
	{ "group outside of its prefix", .groups = "system:masters", .user = "unknown" },
	{ "group that only begins like it", .groups = "system:bootstrappersx", .user = "unknown" },
	{ "group that ends with a colon", .groups = "system:bootstrappers:x:", .user = "unknown" },
	{ "empty group", .groups = "system:bootstrappers:x,,", .user = "unknown" },
	{ "other secret", .token = "abcdef.0123456789abcdee", .user = "unknown" },
	{ "other id", .token = "abcdeg.0123456789abcdef", .user = "unknown" },
	{ "too short", .token = "abcdef.0123456789abcde", .user = "unknown" },
	{ "upper case", .token = "abcdef.0123456789ABCDEF", .user = "unknown" },
	{ "id differs from the name", .id = "abcdeg", .user = "unknown" },
	{ "other type", .type = "Opaque", .user = "unknown" },
	{ "not for authentication", .usage = "false", .user = "unknown" },
	{ "expired", .expiration = "2001-01-01T00:00:00Z", .user = "unknown" },
	{ "expires later", .expiration = "2999-01-01T00:00:00Z", .user = BOOTSTRAP_USER("") },
	{ "unreadable expiration", .expiration = "never", .user = "unknown" },
};

static void add_data(struct fixture *f, struct value *secret, const char *key, const char *text,
		     const char *otherwise)
{
	struct value v = value_str(text != NULL ? text : otherwise);

	v.type = VALUE_BYTES;
	if (v.len > 0)
		value_set(&f->arena, value_need_object(&f->arena, secret, "data"), key, v);
}

static void put_bootstrap_secret(struct fixture *f, const struct bootstrap_case *c)
{
	struct value secret = parse_json(
		&f->arena, "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":"
			   "\"bootstrap-token-abcdef\",\"namespace\":\"kube-system\"}}");

	value_set(&f->arena, &secret, "type",
		  value_str(c->type != NULL ? c->type : "bootstrap.kubernetes.io/token"));
	add_data(f, &secret, "token-id", c->id, "abcdef");
	add_data(f, &secret, "token-secret", NULL, "0123456789abcdef");
	add_data(f, &secret, "expiration", c->expiration, "");
	add_data(f, &secret, "usage-bootstrap-authentication", c->usage, "true");
	add_data(f, &secret, "auth-extra-groups", c->groups, "");
	fake_put(f, print_json(&f->arena, &secret));
}

TEST(token, bootstrap_token_is_valid_by_its_secret)
{
	struct fixture f;

	open_with_objects(&f);
	for (size_t i = 0; i < ARRAY_SIZE(bootstrap_cases); i++) {
		const struct bootstrap_case *c = &bootstrap_cases[i];
		const char *token = c->token != NULL ? c->token : "abcdef.0123456789abcdef";
		const char *user;

		put_bootstrap_secret(&f, c);
		user = authenticate(&f, BYTES_STR(token), now_s(&f));
		if (strcmp(user, c->user) != 0)
			test_fail(__FILE__, __LINE__, "%s: %s", c->what, user);
	}
	fake_delete(&f, "/registry/secrets/kube-system/bootstrap-token-abcdef");
	CHECK_STR(authenticate(&f, BYTES_STR("abcdef.0123456789abcdef"), now_s(&f)), "unknown");
	fixture_close(&f);
}

TEST(token, is_valid_for_its_audiences_only)
{
	struct fixture f;
	struct bytes token;

	open_with_objects(&f);
	token = new_token(&f, "{\"audiences\":[\"vault\"],\"expirationSeconds\":600}");
	CHECK_STR(authenticate(&f, token, now_s(&f)),
		  "token audiences [\"vault\"] is invalid for the target audiences "
		  "[\"https://kubernetes.default.svc.cluster.local\"]");
	fixture_close(&f);
}

static const struct {
	const char *spec;
	enum err_code code;
	const char *text;
} request_cases[] = {
	{ "{\"expirationSeconds\":599}", ERR_INVALID,
	  "TokenRequest.authentication.k8s.io \"\" is invalid: spec.expirationSeconds: Invalid "
	  "value: 599: may not specify a duration less than 10 minutes" },
	{ "{\"expirationSeconds\":4294967297}", ERR_INVALID,
	  "TokenRequest.authentication.k8s.io \"\" is invalid: spec.expirationSeconds: Invalid "
	  "value: 4294967297: may not specify a duration larger than 2^32 "
	  "seconds" },
	{ "{\"expirationSeconds\":600,\"boundObjectRef\":{\"kind\":\"Pod\",\"apiVersion\":\"v1\","
	  "\"name\":\"none\"}}",
	  ERR_NOT_FOUND, "pods \"none\" not found" },
	{ "{\"expirationSeconds\":600,\"boundObjectRef\":{\"kind\":\"Job\",\"apiVersion\":\"batch/"
	  "v1\",\"name\":\"none\"}}",
	  ERR_BAD_REQUEST, "cannot bind token to object of type batch/v1, Kind=Job" },
	{ "{\"expirationSeconds\":600,\"boundObjectRef\":{\"kind\":\"Pod\",\"apiVersion\":\"v1\","
	  "\"name\":\"p\",\"uid\":\"old\"}}",
	  ERR_CONFLICT,
	  "Operation cannot be fulfilled on Pod \"p\": the UID in the bound object reference (old) "
	  "does not match the UID in record. The object might have "
	  "been deleted and then recreated" },
	{ "{\"expirationSeconds\":600,\"boundObjectRef\":{\"kind\":\"Pod\",\"apiVersion\":\"v1\","
	  "\"name\":\"q\"}}",
	  ERR_BAD_REQUEST,
	  "cannot bind token for serviceaccount \"robot\" to pod running with different "
	  "serviceaccount name." },
};

TEST(token, requests_are_validated)
{
	struct fixture f;

	open_with_objects(&f);
	fake_put(&f,
		 "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"q\","
		 "\"namespace\":\"a\",\"uid\":\"u-q\"},\"spec\":{\"serviceAccountName\":\"other\","
		 "\"containers\":[]}}");
	for (size_t i = 0; i < ARRAY_SIZE(request_cases); i++)
		CHECK_ERR_TEXT(token_request_create(token_request(&f, request_cases[i].spec)),
			       request_cases[i].code, request_cases[i].text);
	fixture_close(&f);
}

/* ---- forgeries ---- */

static const char *encode_text(struct arena *a, const char *text)
{
	scoped_buf out = { 0 };

	base64url_encode(BYTES_STR(text), &out);
	return arena_dup(a, out.data, out.len);
}

static char *replace_part(struct fixture *f, struct bytes token, int part, const char *with)
{
	char *copy = arena_strndup(&f->arena, (const char *)token.data, token.len), *parts[3];

	parts[0] = copy;
	parts[1] = strchr(copy, '.') + 1;
	parts[2] = strchr(parts[1], '.') + 1;
	parts[1][-1] = parts[2][-1] = '\0';
	parts[part] = (char *)with;
	return arena_printf(&f->arena, "%s.%s.%s", parts[0], parts[1], parts[2]);
}

/* A valid token's claims with an HMAC signature whose secret is the public key's file (algorithm
 * confusion). */
static char *hmac_token(struct fixture *f, struct bytes good)
{
	char *forged = replace_part(f, good, 0, encode_text(&f->arena, "{\"alg\":\"HS256\"}"));
	size_t signed_len = (size_t)(strrchr(forged, '.') - forged);
	scoped_buf mac_text = { 0 };
	uint8_t mac[32], pem[4096];
	size_t mac_len = sizeof(mac), pem_len;
	FILE *file = fopen(f->sa_pub, "r");
	EVP_MAC *hmac = EVP_MAC_fetch(NULL, "HMAC", NULL);
	EVP_MAC_CTX *ctx = EVP_MAC_CTX_new(hmac);
	OSSL_PARAM params[] = { OSSL_PARAM_construct_utf8_string("digest", (char *)"SHA256", 0),
				OSSL_PARAM_construct_end() };

	pem_len = fread(pem, 1, sizeof(pem), file);
	fclose(file);
	CHECK(EVP_MAC_init(ctx, pem, pem_len, params) == 1);
	CHECK(EVP_MAC_update(ctx, (const uint8_t *)forged, signed_len) == 1);
	CHECK(EVP_MAC_final(ctx, mac, &mac_len, sizeof(mac)) == 1);
	EVP_MAC_CTX_free(ctx);
	EVP_MAC_free(hmac);
	base64url_encode(BYTES(mac, mac_len), &mac_text);
	return arena_printf(&f->arena, "%.*s.%.*s", (int)signed_len, forged, (int)mac_text.len,
			    (const char *)mac_text.data);
}

TEST(token, forged_tokens_are_refused)
{
	struct fixture f, other;
	struct bytes good, foreign;
	struct token parsed;
	const char *payload, *masters;

	open_with_objects(&f);
	good = new_token(&f, "{\"expirationSeconds\":600}");
	CHECK_OK(token_parse(&f.arena, good, &parsed));
	masters = arena_printf(
		&f.arena,
		"{\"iss\":\"%s\",\"aud\":[\"%s\"],\"exp\":%lld,\"kubernetes.io\":{\"namespace\":"
		"\"a\",\"serviceaccount\":{\"name\":\"admin\",\"uid\":\"u\"}}}",
		AUTH_ISSUER, AUTH_ISSUER, (long long)now_s(&f) + 600);
	payload = encode_text(&f.arena, masters);
	/* Changed claims with the old signature. */
	CHECK_STR(authenticate(&f, BYTES_STR(replace_part(&f, good, 1, payload)), now_s(&f)),
		  "invalid signature");
	/* No algorithm, no signature; with and without the key's id. */
	CHECK_STR(authenticate(&f,
			       BYTES_STR(arena_printf(&f.arena, "%s.%s.",
						      encode_text(&f.arena, "{\"alg\":\"none\"}"),
						      payload)),
			       now_s(&f)),
		  "invalid signature");
	CHECK_STR(authenticate(&f,
			       BYTES_STR(arena_printf(
				       &f.arena, "%s.%s.",
				       encode_text(&f.arena,
						   arena_printf(&f.arena,
								"{\"alg\":\"none\",\"kid\":\"%s\"}",
								parsed.key_id)),
				       payload)),
			       now_s(&f)),
		  "invalid signature");
	CHECK_STR(authenticate(&f, BYTES_STR(hmac_token(&f, good)), now_s(&f)),
		  "invalid signature");
	CHECK_STR(authenticate(&f,
			       BYTES_STR(replace_part(
				       &f, good, 0,
				       encode_text(&f.arena,
						   "{\"alg\":\"ES256\",\"kid\":\"another\"}"))),
			       now_s(&f)),
		  "invalid signature, no keys found");
	CHECK_STR(authenticate(
			  &f,
			  BYTES_STR(replace_part(
				  &f, good, 0,
				  encode_text(&f.arena, "{\"alg\":\"ES256\",\"crit\":[\"b64\"]}"))),
			  now_s(&f)),
		  "unknown");
	/* r and s are zero (CVE-2022-21449). */
	CHECK_STR(authenticate(&f,
			       BYTES_STR(replace_part(
				       &f, good, 2,
				       "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
				       "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA")),
			       now_s(&f)),
		  "invalid signature");
	CHECK_STR(authenticate(&f, BYTES_STR(replace_part(&f, good, 2, "AA")), now_s(&f)),
		  "invalid signature");
	/* Tokens of other issuers are not checked here. */
	CHECK_STR(authenticate(&f,
			       BYTES_STR(replace_part(
				       &f, good, 1,
				       encode_text(&f.arena, "{\"iss\":\"https://example.org\"}"))),
			       now_s(&f)),
		  "unknown");
	/* Valid claims signed by another key. */
	open_with_objects(&other);
	foreign = new_token(&other, "{\"expirationSeconds\":600}");
	CHECK_STR(authenticate(&f, foreign, now_s(&f)), "invalid signature, no keys found");
	fixture_close(&other);
	CHECK(strncmp(authenticate(&f, good, now_s(&f)), "{\"username\"", 11) == 0);
	fixture_close(&f);
}

TEST(token, truncated_and_changed_tokens_are_refused)
{
	struct fixture f;
	struct bytes good;
	uint8_t *copy;

	open_with_objects(&f);
	good = new_token(&f, "{\"expirationSeconds\":600}");
	for (size_t len = 0; len < good.len; len++)
		CHECK(authenticate(&f, BYTES(good.data, len), now_s(&f))[0] != '{');
	copy = arena_dup(&f.arena, good.data, good.len);
	for (size_t i = 0; i < good.len; i++) {
		copy[i] ^= 1;
		CHECK(authenticate(&f, BYTES(copy, good.len), now_s(&f))[0] != '{');
		copy[i] ^= 1;
	}
	fixture_close(&f);
}

TEST(token, huge_and_deeply_nested_tokens_are_refused)
{
	struct fixture f;
	scoped_buf text = { 0 };

	open_with_objects(&f);
	for (size_t i = 0; i < 1000000; i++)
		buf_add_byte(&text, i % 400000 == 399999 ? '.' : 'A');
	CHECK_STR(authenticate(&f, buf_bytes(&text), now_s(&f)), "unknown");
	buf_reset(&text);
	for (size_t i = 0; i < 9000; i++)
		buf_add_byte(&text, '[');
	buf_add_byte(&text, '\0');
	CHECK_STR(authenticate(
			  &f,
			  BYTES_STR(arena_printf(&f.arena, "e30.%s.AA",
						 encode_text(&f.arena, (const char *)text.data))),
			  now_s(&f)),
		  "unknown");
	/* Times out of range. */
	CHECK_STR(authenticate(&f,
			       BYTES_STR(arena_printf(
				       &f.arena, "e30.%s.AA",
				       encode_text(&f.arena, "{\"iss\":\"" AUTH_ISSUER
							     "\",\"exp\":1e300,\"nbf\":-9e99,"
							     "\"iat\":99999999999999999999999}"))),
			       now_s(&f)),
		  "invalid signature");
	fixture_close(&f);
}

TEST(token, times_have_a_minute_of_leeway)
{
	const struct {
		int64_t expires, not_before, issued;
		const char *text; /* NULL = valid at 1000. */
	} cases[] = {
		{ 1000, 1000, 1000, NULL },
		{ 940, TOKEN_NO_TIME, TOKEN_NO_TIME, NULL },
		{ 939, TOKEN_NO_TIME, TOKEN_NO_TIME, "service account token has expired" },
		{ 2000, 1060, TOKEN_NO_TIME, NULL },
		{ 2000, 1061, TOKEN_NO_TIME, "service account token is not valid yet" },
		{ 2000, 0, 1061,
		  "service account token claims could not be validated due to unexpected "
		  "validation error" },
		{ TOKEN_NO_TIME, 0, 0, "service account token has no expiry" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct token_claims c = { .expires_s = cases[i].expires,
						.not_before_s = cases[i].not_before,
						.issued_s = cases[i].issued };
		struct err *e = token_check_times(&c, 1000);

		if (cases[i].text == NULL)
			CHECK_OK(e);
		else
			CHECK_ERR_TEXT(e, ERR_UNAUTHORIZED, cases[i].text);
	}
}

/* ---- RSA, rotation, documents ---- */

static char *rsa_key(void)
{
	char *path = mem_printf("%s/rsa.key", test_dir());
	EVP_PKEY *key = EVP_RSA_gen(2048);
	FILE *file = fopen(path, "w");

	CHECK(PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1);
	fclose(file);
	EVP_PKEY_free(key);
	return path;
}

TEST(token, several_keys_and_rsa_are_supported)
{
	scoped_free char *rsa = rsa_key();
	struct fixture f;
	struct token_keys *ec_only, *both;
	struct token token;
	scoped_buf text = { 0 };
	scoped_buf document = { 0 };

	open_with_objects(&f);
	{
		const char *files[] = { rsa, f.sa_pub, NULL };
		const char *ec_files[] = { f.sa_pub, NULL };

		CHECK_OK(token_keys_open(rsa, files, &both));
		CHECK_OK(token_keys_open(NULL, ec_files, &ec_only));
	}
	CHECK_OK(token_keys_sign(both, BYTES_STR("{}"), &text));
	CHECK_OK(token_parse(&f.arena, buf_bytes(&text), &token));
	CHECK_STR(token.algorithm, "RS256");
	CHECK_OK(token_keys_verify(both, &token));
	CHECK_ERR(token_keys_verify(ec_only, &token), ERR_UNAUTHORIZED);
	token.key_id = "";
	CHECK_OK(token_keys_verify(both, &token));
	CHECK_ERR(token_keys_sign(ec_only, BYTES_STR("{}"), &text), ERR_INTERNAL);
	/* A token cannot choose the algorithm of a key. */
	CHECK_OK(token_parse(&f.arena, new_token(&f, "{\"expirationSeconds\":600}"), &token));
	CHECK_STR(token.algorithm, "ES256");
	CHECK_OK(token_keys_verify(both, &token));
	token.algorithm = "RS256";
	CHECK_ERR(token_keys_verify(both, &token), ERR_UNAUTHORIZED);
	openid_configuration_write(&f.arena, "https://i", "10.0.0.1:6443", both, &document);
	buf_add_byte(&document, '\0');
	CHECK_STR((const char *)document.data,
		  "{\"issuer\":\"https://i\",\"jwks_uri\":\"https://10.0.0.1:6443/openid/v1/"
		  "jwks\",\"response_types_supported\":[\"id_token\"],"
		  "\"subject_types_supported\":[\"public\"],\"id_token_signing_alg_values_"
		  "supported\":[\"ES256\",\"RS256\"]}");
	token_keys_unref(ec_only);
	token_keys_unref(both);
	fixture_close(&f);
}

TEST(token, reload_removes_a_key)
{
	struct fixture f;
	struct bytes token;
	struct value keys;

	open_with_objects(&f);
	token = new_token(&f, "{\"expirationSeconds\":600}");
	CHECK(authenticate(&f, token, now_s(&f))[0] == '{');
	keys = parse_json(&f.arena,
			  arena_strndup(&f.arena,
					(const char *)auth_openid_keys(f.auth, &f.arena).data,
					auth_openid_keys(f.auth, &f.arena).len));
	CHECK_INT(value_count(value_get(&keys, "keys")), 1);
	CHECK_STR(value_cstr(&f.arena, value_get(value_at(value_get(&keys, "keys"), 0), "crv")),
		  "P-256");
	CHECK_INT(value_bytes(value_get(value_at(value_get(&keys, "keys"), 0), "x")).len, 43);
	fixture_close(&f);

	/* The cached signature belongs to the old keys. */
	open_with_objects(&f);
	token = new_token(&f, "{\"expirationSeconds\":600}");
	CHECK(authenticate(&f, token, now_s(&f))[0] == '{');
	CHECK(truncate(f.sa_pub, 0) == 0);
	CHECK_ERR(auth_reload(f.auth), ERR_INVALID);
	CHECK(authenticate(&f, token, now_s(&f))[0] == '{');
	{
		scoped_free char *rsa = rsa_key();

		CHECK(rename(rsa, f.sa_pub) == 0);
		CHECK_OK(auth_reload(f.auth));
	}
	CHECK_STR(authenticate(&f, token, now_s(&f)), "invalid signature, no keys found");
	fixture_close(&f);
}

TEST(token, unusable_key_files_leave_the_former_keys_in_use)
{
	/* NULL: the file has no PEM block. */
	EVP_PKEY *keys[] = { NULL, EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384"),
			     EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)1024) };

	for (size_t i = 0; i < 2 * ARRAY_SIZE(keys); i++) {
		struct fixture f;
		struct bytes token;
		FILE *file;

		open_with_objects(&f);
		token = new_token(&f, "{\"expirationSeconds\":600}");
		file = fopen(i % 2 == 0 ? f.sa_key : f.sa_pub, "w");
		fputs("text\n", file);
		if (keys[i / 2] != NULL)
			CHECK(PEM_write_PrivateKey(file, keys[i / 2], NULL, NULL, 0, NULL, NULL));
		fclose(file);
		CHECK_ERR(auth_reload(f.auth), ERR_INVALID);
		CHECK(strstr(authenticate(&f, token, now_s(&f)), "serviceaccount:a:robot") != NULL);
		fixture_close(&f);
	}
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		EVP_PKEY_free(keys[i]);
}

TEST(token, ends_with_its_node_or_secret)
{
	static const struct {
		const char *kind, *name, *key;
	} cases[] = { { "Node", "n1", "/registry/minions/n1" },
		      { "Secret", "s", "/registry/secrets/a/s" } };
	struct fixture f;

	open_with_objects(&f);
	fake_put(&f, "{\"apiVersion\":\"v1\",\"kind\":\"Secret\","
		     "\"metadata\":{\"name\":\"s\",\"namespace\":\"a\",\"uid\":\"u\"}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct bytes token =
			new_token(&f, arena_printf(&f.arena,
						   "{\"expirationSeconds\":600,\"boundObjectRef\":"
						   "{\"kind\":\"%s\",\"name\":\"%s\"}}",
						   cases[i].kind, cases[i].name));

		CHECK(strstr(authenticate(&f, token, now_s(&f)), "serviceaccount:a:robot") != NULL);
		fake_delete(&f, cases[i].key);
		CHECK_STR(authenticate(&f, token, now_s(&f)),
			  "service account token has been invalidated");
	}
	fixture_close(&f);
}

TEST(token, needs_one_existing_account)
{
	static const char *const fields[] = { "name", "namespace" };
	const struct token_object found = { .found = true };
	struct fixture f;

	open_with_objects(&f);
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		struct api_request *r = token_request(&f, "{\"expirationSeconds\":600}");

		value_set_str(r->a, value_need_object(r->a, &r->object, "metadata"), fields[i],
			      "other");
		CHECK_ERR(token_request_create(r), ERR_INVALID);
	}
	fake_delete(&f, "/registry/serviceaccounts/a/robot");
	CHECK_ERR(token_request_create(token_request(&f, "{}")), ERR_NOT_FOUND);
	CHECK_ERR(token_check_bound(&(struct token_claims){ .ns = "a" }, &found, &found, &found,
				    &found, 0),
		  ERR_UNAUTHORIZED);
	fixture_close(&f);
}

/* ---- requests ---- */

static const char *static_tokens(void)
{
	static char path[512];
	FILE *file;

	snprintf(path, sizeof(path), "%s/tokens.csv", test_dir());
	file = fopen(path, "w");
	fputs("secret-1,ann,7,\"devs,ops\"\nsecret-2,boss,8,system:masters\n", file);
	fclose(file);
	return path;
}

static const char *user_text(struct fixture *f, struct api_request *r)
{
	struct value info;

	value_remove(&r->user.extra, "authentication.kubernetes.io/credential-id");
	info = user_info_value(&f->arena, &r->user);
	return print_json(&f->arena, &info);
}

static const struct {
	const char *authorization, *user; /* NULL user: 401 is expected. */
} header_cases[] = {
	{ NULL, "{\"username\":\"system:anonymous\",\"groups\":[\"system:unauthenticated\"]}" },
	{ "Basic YTpi",
	  "{\"username\":\"system:anonymous\",\"groups\":[\"system:unauthenticated\"]}" },
	{ "Bearer", "{\"username\":\"system:anonymous\",\"groups\":[\"system:unauthenticated\"]}" },
	{ "Bearer secret-1", "{\"username\":\"ann\",\"uid\":\"7\",\"groups\":[\"devs\",\"ops\","
			     "\"system:authenticated\"]}" },
	{ " bEaRer secret-1 x", "{\"username\":\"ann\",\"uid\":\"7\",\"groups\":[\"devs\",\"ops\","
				"\"system:authenticated\"]}" },
	{ "Bearer secret-2", "{\"username\":\"boss\",\"uid\":\"8\",\"groups\":[\"system:masters\","
			     "\"system:authenticated\"]}" },
	{ "Bearer secret-", NULL },
	{ "Bearer secret-1x", NULL },
	{ "Bearer a.b.c", NULL },
};

TEST(authn, authenticates_bearer_tokens)
{
	static const struct tls_peer anonymous = { .common_name = "" };
	struct fixture f;

	fixture_open(&f);
	fixture_open_auth(&f, static_tokens());
	for (size_t i = 0; i < ARRAY_SIZE(header_cases); i++) {
		const struct http_header header = {
			BYTES_STR("authorization"),
			header_cases[i].authorization == NULL
				? BYTES(NULL, 0)
				: BYTES_STR(header_cases[i].authorization)
		};
		struct api_request *r = request_over(&f, &anonymous, &header, 1);
		struct err *e = api_authenticate(r);

		if (header_cases[i].user == NULL) {
			CHECK_ERR_TEXT(e, ERR_UNAUTHORIZED, "Unauthorized");
			continue;
		}
		CHECK_OK(e);
		CHECK_STR(user_text(&f, r), header_cases[i].user);
		CHECK(r->impersonator.name == NULL);
	}
	fixture_close(&f);
}

TEST(authn, a_certificate_takes_precedence)
{
	static const char *const groups[] = { "system:nodes" };
	const struct tls_peer node = { .verified = true,
				       .common_name = "system:node:n1",
				       .organizations = groups,
				       .organization_count = 1 };
	const struct tls_peer unverified = { .verified = false,
					     .common_name = "root",
					     .organizations = groups,
					     .organization_count = 1 };
	const struct http_header header = { BYTES_STR("authorization"),
					    BYTES_STR("Bearer nonsense") };
	struct fixture f;
	struct api_request *r;

	fixture_open(&f);
	fixture_open_auth(&f, NULL);
	r = request_over(&f, &node, &header, 1);
	CHECK_OK(api_authenticate(r));
	CHECK_STR(user_text(&f, r), "{\"username\":\"system:node:n1\",\"groups\":[\"system:nodes\","
				    "\"system:authenticated\"]}");
	CHECK_STR(user_node_name(&r->user), "n1");
	CHECK_ERR(api_authenticate(request_over(&f, &unverified, &header, 1)), ERR_UNAUTHORIZED);
	fixture_close(&f);
}
