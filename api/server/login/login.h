/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The settings of login that a master uses, one instance for the API servers that have clients. Each
 * part is immutable and is replaced as a whole. Any thread.
 */
#ifndef API_SERVER_LOGIN_LOGIN_H
#define API_SERVER_LOGIN_LOGIN_H

#include <pthread.h>

#include "api/server/auth/authn_token.h"
#include "api/server/login/document.h"
#include "api/server/login/remote.h"

enum login_kind {
	LOGIN_AUTHENTICATION,
	LOGIN_TOKEN_WEBHOOK,
	LOGIN_TOKENS,
	LOGIN_AUTHORIZATION,
	LOGIN_ISSUER,
	LOGIN_DASHBOARD,
	LOGIN_REPORT, /* What the master has made of all settings. */
	LOGIN_KINDS,
};

struct login_part {
	_Atomic uint32_t refs;
	struct login_document document; /* With a null root it admits nobody. */
	struct remote **remotes;        /* For each issuer or authorizer, or for the one webhook. */
	size_t remote_count;
	struct token_file *tokens;
};
void login_part_release(struct login_part **part);
#define scoped_part __attribute__((cleanup(login_part_release))) struct login_part

struct login {
	struct fetcher fetcher;
	const struct settings_authority *authority;
	/* A master with an empty store does not know the settings yet, and refuses users. */
	_Atomic bool unknown;
	/* So does one that has no audit log although the settings demand one. */
	_Atomic bool unaudited;
	pthread_mutex_t lock;
	struct login_part *_Atomic parts[LOGIN_KINDS];
};
/* Other servers are called from `loop`. login_deinit follows fetcher_stop and the end of that loop. */
void login_init(struct login *l, struct loop *loop);
void login_deinit(struct login *l);
/* Checks a document as login_set does. */
struct err *login_check(enum login_kind kind, const struct value *document) MUST_CHECK;
/* Copies the document; NULL: none. After an error the part admits nobody. */
struct err *login_set(struct login *l, enum login_kind kind,
		      const struct value *document) MUST_CHECK;

struct login *login_of(const struct api_server *s);
/* From here on `l` may be NULL: nothing is set. */
static inline bool login_has(const struct login *l, enum login_kind kind)
{
	return l != NULL && l->parts[kind] != NULL;
}
/* A reference, or NULL. */
struct login_part *login_get(struct login *l, enum login_kind kind);
/* A copy of the part's document; null: none. */
struct value login_copy(struct login *l, enum login_kind kind, struct arena *a);

/* ---- authentication (tokens.c) ---- */

/* Of service-account tokens; valid as long as the arena. */
struct token_issuers login_issuers(const struct api_server *s, struct arena *a);
/* The discovery document of the first of them. */
struct bytes login_openid_configuration(const struct api_server *s, struct arena *a);
/*
 * auth_check_token_of, then the cluster's static tokens, OpenID Connect and the webhook. No audiences:
 * those of the API. TOO_MANY_REQUESTS: an answer is missing (attempt.h).
 */
struct err *login_check_token(struct api_request *r, struct bytes token,
			      struct rbac_texts audiences, struct token_result *ret,
			      bool *ret_known) MUST_CHECK;
/* Of the token file, or of the cluster's settings. */
bool login_has_static_token(const struct api_server *s, struct bytes token);
bool login_allows_anonymous(struct login *l, const char *path);
struct err *login_unanswered_error(void);

/* ---- authorization (authorizers.c) ---- */

/* The reason of a denial because an answer is missing; compare the address. */
extern const char login_unanswered[];
/* Asks the authorizers in order. `rbac` and *reason are the result of RBAC; *reason is replaced. */
enum decision login_authorize(struct login *l, const struct user *u, const struct attributes *at,
			      struct arena *a, enum decision rbac, const char **reason);

/* ---- gate.c ---- */

/* Calls serve(s, x), at once or when other servers have answered about the client, unless it leaves. */
void login_gate(struct api_server *s, struct http_exchange *x,
		void (*serve)(struct api_server *s, struct http_exchange *x));
/*
 * For requests whose rights the gate cannot know. True: `refusal` only says that an answer about r->at is missing;
 * done(r) is called when a new check will find it, also if the client has left.
 */
bool login_await_decision(struct api_request *r, const struct err *refusal,
			  void (*done)(struct api_request *r));

#endif
