/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: bearer tokens by the cluster's settings.
 *
 *   our own tokens -> static tokens -> issuer: discovery, keys, signature, claims -> webhook
 *
 * While an issuer is down its last keys stay in use. A webhook that fails admits nobody. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/server/auth/authn_file.h"
#include "api/server/credentials/check.h"
#include "api/server/login/attempt.h"
#include "api/server/login/id_token.h"
#include "api/server/login/login.h"
#include "api/server/server_impl.h"
#include "base/limits.h"

#define TIMEOUT_MS     10000
#define KEYS_TTL_MS    300000
#define WEBHOOK_TTL_MS 120000
/* Anybody can send a token with an unknown key, so an issuer is not asked more often. */
#define RETRY_MS 1000

struct check {
	const struct api_request *r;
	struct login *login;
	struct arena *scratch;
	struct bytes token;
	int64_t now_s;
	struct value info; /* The UserInfo; null while the token is unknown. */
};

struct err *login_unanswered_error(void)
{
	return status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", 1,
			  "%s, please try again later.", login_unanswered);
}

struct err *login_require_answers(uint64_t missed_before, struct err *result)
{
	if (login_missed_answers() == missed_before)
		return result;
	err_free(result);
	return login_unanswered_error();
}

/* ---- the issuer of service-account tokens ---- */

static void add_once(struct arena *a, struct value *list, struct value text)
{
	if (!value_list_has(list, value_bytes(&text)))
		value_append(a, list, text);
}

struct token_issuers login_issuers(const struct api_server *s, struct arena *a)
{
	struct token_issuers ret = { .current = auth_issuer(s->config.auth),
				     .audiences = auth_audiences(s->config.auth) };
	struct value setting = login_copy(s->config.login, LOGIN_ISSUER, a), all = value_list();
	const struct value *former;

	if (setting.type == VALUE_NULL)
		return ret;
	former = value_get(&setting, "formerIssuers");
	add_once(a, &all, *value_get(&setting, "issuer"));
	add_once(a, &all, value_str(ret.current));
	VALUE_FOR(item, former)
		add_once(a, &all, *item);
	ret.former = ret.audiences = rbac_texts_read(a, &all);
	ret.current = ret.audiences.items[0];
	return ret;
}

struct bytes login_openid_configuration(const struct api_server *s, struct arena *a)
{
	struct value setting = login_copy(s->config.login, LOGIN_ISSUER, a), document;
	struct bytes own = auth_openid_configuration(s->config.auth, a);
	scoped_err struct err *e = json_parse(a, own, &document);
	scoped_buf text = { 0 };

	if (e != NULL || setting.type == VALUE_NULL)
		return own;
	value_take(a, &document, &setting, "issuer");
	if (value_get(&setting, "jwksURI") != NULL)
		value_set(a, &document, "jwks_uri", *value_get(&setting, "jwksURI"));
	json_write(&text, &document);
	return BYTES(arena_dup(a, text.data, text.len), text.len);
}

/* ---- OpenID Connect ---- */

/* An earlier answer is used while a new one is fetched, so a slow issuer delays no known key. */
static struct err *get_document(const struct question *q, struct arena *a, struct answer *ret)
{
	*ret = remote_recall(q, a);
	if (ret->age_ms > (ret->error != NULL ? RETRY_MS : KEYS_TTL_MS)) {
		if (ret->body.type == VALUE_NULL) {
			remote_await(q);
			return login_unanswered_error();
		}
		remote_refresh(q);
	}
	return ret->body.type != VALUE_NULL ? NULL : LOGIN_REFUSAL("%s: %s", q->url, ret->error);
}

/* The answer does not fit the token; a newer one might. */
static struct err *doubt_document(const struct question *q, const struct answer *answer,
				  const char *why)
{
	if (answer->age_ms <= RETRY_MS)
		return LOGIN_REFUSAL("%s", why);
	remote_await(q);
	return login_unanswered_error();
}

static struct err *check_signature(struct check *c, struct remote *remote,
				   const struct value *issuer, const struct token *t)
{
	struct arena *a = c->scratch;
	const char *url = value_get_cstr(a, issuer, "url");
	struct question q = { .fetcher = &c->login->fetcher,
			      .remote = remote,
			      .url = value_get_cstr(a, issuer, "discoveryURL"),
			      .member = "jwks_uri",
			      .timeout_ms = TIMEOUT_MS,
			      .client = flow_client_of_sender(c->r) };
	struct answer answer;

	if (q.url[0] == '\0')
		q.url = arena_printf(a, "%s" OPENID_CONFIGURATION_PATH,
				     arena_text(a, bytes_trim(BYTES_STR(url), "/")));
	TRY(get_document(&q, a, &answer));
	if (!value_is(value_get(&answer.body, "issuer"), url))
		return doubt_document(&q, &answer, "the discovery document names another issuer");
	q.url = value_get_cstr(a, &answer.body, "jwks_uri");
	q.member = "keys";
	TRY(get_document(&q, a, &answer));
	if (!id_token_is_signed(t, &answer.body))
		return doubt_document(&q, &answer, "no key of the issuer has signed the token");
	return NULL;
}

static struct err *check_revocation(struct check *c, const struct token *t,
				    const struct value *info)
{
	const struct credential credential =
		credential_of_id_token(&t->claims, value_get_cstr(c->scratch, info, "username"));

	return credential_check_token(auth_credentials(auth_of(c->r->server)), &credential,
				      c->token, c->now_s);
}

static struct err *check_id_token(struct check *c)
{
	scoped_part *p = login_get(c->login, LOGIN_AUTHENTICATION);
	scoped_err struct err *malformed = NULL;
	const struct value *list;
	struct token t;

	if (p == NULL)
		return NULL;
	list = value_get(&p->document.root, "jwt");
	malformed = token_parse(c->scratch, c->token, &t);
	for (size_t i = 0; malformed == NULL && i < value_count(list); i++) {
		const struct value *jwt = value_at(list, i);
		struct value info;

		if (!id_token_is_of(jwt, BYTES_STR(t.claims.issuer)))
			continue;
		TRY(check_signature(c, p->remotes[i], value_get(jwt, "issuer"), &t));
		TRY(id_token_map(&p->document, jwt, c->scratch, &t, c->now_s, &info));
		TRY(check_revocation(c, &t, &info));
		c->info = value_copy_deep(c->scratch, &info);
	}
	return NULL;
}

/* ---- the webhook ---- */

static void write_review(struct check *c, const struct value *setting, struct rbac_texts audiences,
			 struct buf *out)
{
	struct arena *a = c->scratch;
	struct value review = value_object(), *spec;

	value_set_str(a, &review, "kind", "TokenReview");
	value_set_str(a, &review, "apiVersion",
		      value_is(value_get(setting, "version"), "v1")
			      ? "authentication.k8s.io/v1"
			      : "authentication.k8s.io/v1beta1");
	spec = value_need_object(a, &review, "spec");
	value_set(a, spec, "token", value_text(c->token));
	value_set(a, spec, "audiences", rbac_texts_value(a, audiences));
	json_write(out, &review);
}

/* *ret_status stays as it is without a webhook. */
static struct err *ask_webhook(struct check *c, struct rbac_texts audiences,
			       const struct value **ret_status)
{
	scoped_part *p = login_get(c->login, LOGIN_TOKEN_WEBHOOK);
	const struct value *setting = p != NULL ? &p->document.root : NULL;
	scoped_buf review = { 0 };
	struct answer answer;
	struct question q;

	if (value_empty(setting) || p == NULL)
		return NULL;
	write_review(c, setting, audiences, &review);
	q = (struct question){ .fetcher = &c->login->fetcher,
			       .remote = p->remotes[0],
			       .url = value_cstr(c->scratch,
						 value_path(setting, "kubeConfigFile.server")),
			       .body = buf_bytes(&review),
			       .member = "status",
			       .timeout_ms = TIMEOUT_MS,
			       .client = flow_client_of_sender(c->r) };
	answer = remote_recall(&q, c->scratch);
	if (answer.age_ms >
	    (answer.error != NULL
		     ? 0
		     : setting_duration_ms(value_get(setting, "cacheTTL"), WEBHOOK_TTL_MS))) {
		remote_await(&q);
		return login_unanswered_error();
	}
	*ret_status = value_get(&answer.body, "status");
	return answer.error == NULL ? NULL : LOGIN_REFUSAL("token webhook: %s", answer.error);
}

/* A webhook that names no audiences means those of the API, which are in *granted. */
static struct err *check_at_webhook(struct check *c, struct arena *a, struct rbac_texts wanted,
				    struct rbac_texts *granted)
{
	const struct value *status = NULL, *named, *error;
	struct value shared = value_list();

	TRY(ask_webhook(c, wanted, &status));
	error = value_get(status, "error");
	if (!value_true(value_get(status, "authenticated")))
		return value_empty(error) ? NULL : LOGIN_REFUSAL("%s", value_cstr(a, error));
	named = value_get(status, "audiences");
	for (size_t i = 0; i < wanted.count; i++) {
		if (value_list_has(named, BYTES_STR(wanted.items[i])))
			value_append(a, &shared, value_str(wanted.items[i]));
	}
	if (!value_empty(named))
		*granted = rbac_texts_read(a, &shared);
	if (granted->count > 0)
		c->info = value_copy(c->scratch, value_get(status, "user"));
	return NULL;
}

/* ---- all of them ---- */

static bool find_static_token(struct check *c, struct arena *a, struct user *ret)
{
	scoped_part *p = login_get(c->login, LOGIN_TOKENS);

	return p != NULL && p->tokens != NULL && token_file_find(p->tokens, c->token, a, ret);
}

struct err *login_check_token(struct api_request *r, struct bytes token,
			      struct rbac_texts audiences, struct token_result *ret,
			      bool *ret_known)
{
	const struct token_issuers issuers = login_issuers(r->server, r->a);
	scoped_arena scratch = { 0 };
	struct check c = { .r = r,
			   .login = r->server->config.login,
			   .scratch = &scratch,
			   .token = token,
			   .now_s = loop_wall_ms(r->loop) / 1000 };

	if (audiences.count == 0)
		audiences = issuers.audiences;
	TRY(auth_check_token_of(auth_of(r->server), &issuers, r->a, token, audiences, c.now_s, ret,
				ret_known));
	if (!*ret_known && ret->audiences.count > 0)
		*ret_known = find_static_token(&c, r->a, &ret->user);
	if (*ret_known)
		return NULL;
	if (token.len > (size_t)LIMIT_TOKEN_BYTES)
		return LOGIN_REFUSAL("the token has more than %lld bytes",
				     (long long)LIMIT_TOKEN_BYTES);
	if (ret->audiences.count > 0)
		TRY(check_id_token(&c));
	if (c.info.type == VALUE_NULL)
		TRY(check_at_webhook(&c, r->a, audiences, &ret->audiences));
	if (c.info.type == VALUE_NULL)
		return NULL;
	TRY(login_user_read(r->a, &c.info, &ret->user));
	*ret_known = true;
	return NULL;
}

bool login_has_static_token(const struct api_server *s, struct bytes token)
{
	struct check c = { .login = s->config.login, .token = token };
	scoped_arena a = { 0 };
	struct user user;

	return auth_token_file_find(auth_of(s), token, &a, &user) ||
	       find_static_token(&c, &a, &user);
}

bool login_allows_anonymous(struct login *l, const char *path)
{
	scoped_part *p = login_get(l, LOGIN_AUTHENTICATION);
	const struct value *anonymous, *conditions;

	if (p == NULL)
		return true;
	anonymous = value_get(&p->document.root, "anonymous");
	if (anonymous == NULL)
		return p->document.root.type != VALUE_NULL;
	conditions = value_get(anonymous, "conditions");
	for (size_t i = 0; path != NULL && i < value_count(conditions); i++) {
		if (value_is(value_get(value_at(conditions, i), "path"), path))
			return true;
	}
	return value_true(value_get(anonymous, "enabled")) && value_count(conditions) == 0;
}
