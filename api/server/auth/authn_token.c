/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: authenticates bearer tokens: service account tokens of our issuer, then bootstrap tokens,
 * then the static token file.
 *
 *   parse -> our issuer? -> signature (result so far is cached) -> audiences -> times
 *         -> the objects it is bound to, from this member's memory
 *
 * Legacy tokens, which kube-controller-manager signs with the same key, are valid for the API
 * server itself while their Secret contains them.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/server/auth/auth.h"

#define EXTRA "authentication.kubernetes.io/"

static struct token_object describe_object(struct arena *a, const struct value *meta)
{
	struct token_object o = { .found = meta != NULL, .deleted_s = TOKEN_NO_TIME };
	struct bytes deleted = value_bytes(value_get(meta, "deletionTimestamp"));
	struct timestamp time;

	o.uid = value_cstr(a, value_get(meta, "uid"));
	if (deleted.len > 0) {
		struct err *e = timestamp_parse(deleted, false, &time);

		/* An unreadable time counts as long ago. */
		o.deleted_s = e == NULL ? time.seconds : 0;
		err_free(e);
	}
	return o;
}

static struct token_object look_up_ref(struct api_auth *auth, struct arena *a,
				       const struct token_ref *ref, const char *resource,
				       const char *ns)
{
	return describe_object(a, ref->given ? auth_object_meta(auth, a, resource, ns, ref->name)
					     : NULL);
}

static struct err *check_objects(struct api_auth *auth, struct arena *a,
				 const struct token_claims *c, int64_t now_s)
{
	const struct token_object service_account =
		look_up_ref(auth, a, &c->service_account, "serviceaccounts", c->ns);
	const struct token_object pod = look_up_ref(auth, a, &c->pod, "pods", c->ns);
	const struct token_object secret = look_up_ref(auth, a, &c->secret, "secrets", c->ns);
	const struct token_object node = look_up_ref(auth, a, &c->node, "nodes", "");

	return token_check_bound(c, &service_account, &pod, &secret, &node, now_s);
}

static const char *format_day(struct arena *a, int64_t seconds)
{
	const struct timestamp t = { .seconds = seconds };
	char text[TIMESTAMP_TEXT_MAX];

	timestamp_format(&t, false, text);
	return arena_strndup(a, text, strlen("2006-01-02"));
}

/* Another master's clock may already have the next day. */
static void record_use(struct api_auth *auth, struct arena *a, const struct token_claims *c,
		       const struct value *labels, const char *uid, int64_t now_s)
{
	const struct value *used = value_get(labels, TOKEN_LAST_USED);
	const struct token_use use = { c->ns, c->secret.name, uid };

	if (!value_is(used, format_day(a, now_s)) &&
	    !value_is(used, format_day(a, now_s + 24 * 60 * 60)))
		token_uses_add(auth_token_uses(auth), &use);
}

/* Was the Secret created by Kubernetes, before version 1.24? Its account lists it then. */
static bool is_generated(struct api_auth *auth, struct arena *a, const struct token_claims *c)
{
	const struct value *list = value_get(
		auth_object(auth, a, "", "serviceaccounts", c->ns, c->service_account.name),
		"secrets");

	for (size_t i = 0; i < value_count(list); i++)
		if (value_is(value_get(value_at(list, i), "name"), c->secret.name))
			return true;
	return false;
}

static struct err *check_legacy(struct api_auth *auth, struct arena *a, struct bytes text,
				const struct token_claims *c, int64_t now_s,
				const char **ret_warning)
{
	const struct token_object service_account =
		look_up_ref(auth, a, &c->service_account, "serviceaccounts", c->ns);
	const struct value *v =
		c->secret.given ? auth_object(auth, a, "", "secrets", c->ns, c->secret.name) : NULL;
	const struct value *labels = metadata_labels(v);
	struct token_secret secret = {
		.object = describe_object(a, value_get(v, "metadata")),
		.token = value_bytes(value_path(v, "data.token")),
	};

	/* A token that is refused only because of its label is in use as well. */
	TRY(token_check_legacy(c, text, &service_account, &secret));
	record_use(auth, a, c, labels, secret.object.uid, now_s);
	secret.invalid =
		!value_empty(value_get(labels, "kubernetes.io/legacy-token-invalid-since"));
	TRY(token_check_legacy(c, text, &service_account, &secret));
	if (is_generated(auth, a, c))
		*ret_warning = "Use tokens from the TokenRequest API or manually created "
			       "secret-based tokens instead of auto-generated secret-based tokens.";
	return NULL;
}

/* Returns the items of the list that are also in `requested`. */
static struct rbac_texts intersect_audiences(struct arena *a, const char *const *list, size_t count,
					     struct rbac_texts requested)
{
	const char **items = arena_alloc(a, (count + 1) * sizeof(*items));
	struct rbac_texts ret = { items, 0 };

	for (size_t i = 0; i < count; i++) {
		for (size_t j = 0; j < requested.count; j++) {
			if (strcmp(list[i], requested.items[j]) == 0) {
				items[ret.count++] = list[i];
				break;
			}
		}
	}
	return ret;
}

static struct err *audience_error(const char *const *list, size_t count,
				  struct rbac_texts requested)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "token audiences ");
	rbac_texts_text((struct rbac_texts){ list, count }, &text);
	buf_add_str(&text, " is invalid for the target audiences ");
	rbac_texts_text(requested, &text);
	return err_new(ERR_UNAUTHORIZED, "%.*s", (int)text.len, (const char *)text.data);
}

static void set_user(struct arena *a, const struct token_claims *c, struct user *u)
{
	*u = (struct user){ .extra = value_null() };
	u->name = arena_printf(a, "system:serviceaccount:%s:%s", c->ns, c->service_account.name);
	u->uid = c->service_account.uid;
	user_add_group(a, u, "system:serviceaccounts");
	user_add_group(a, u, arena_printf(a, "system:serviceaccounts:%s", c->ns));
	if (c->id[0] != '\0')
		user_add_extra(a, u, EXTRA "credential-id", arena_printf(a, "JTI=%s", c->id));
	if (c->node.given && c->node.name[0] != '\0') {
		user_add_extra(a, u, EXTRA "node-name", c->node.name);
		if (c->node.uid[0] != '\0')
			user_add_extra(a, u, EXTRA "node-uid", c->node.uid);
	}
	if (c->pod.given) {
		user_add_extra(a, u, EXTRA "pod-name", c->pod.name);
		user_add_extra(a, u, EXTRA "pod-uid", c->pod.uid);
	}
}

/* Reads the claims of a token signed by us. *ret_ours = false: another issuer's token, or none. */
static struct err *read_token(struct api_auth *auth, struct arena *a, struct bytes text,
			      struct token_keys *keys, struct token_claims *ret, bool *ret_ours)
{
	struct token token;
	struct err *e;

	*ret_ours = true;
	if (token_cache_find(auth_token_cache(auth), keys, text, a, ret))
		return NULL;
	e = token_parse(a, text, &token);
	if (e != NULL ||
	    (!token.claims.legacy && strcmp(token.claims.issuer, auth_issuer(auth)) != 0)) {
		err_free(e);
		*ret_ours = false;
		return NULL;
	}
	TRY(token_keys_verify(keys, &token));
	token_cache_add(auth_token_cache(auth), keys, text, &token.claims);
	*ret = token.claims;
	return NULL;
}

static struct err *check_service_account_token(struct api_auth *auth, struct arena *a,
					       struct bytes text, struct rbac_texts audiences,
					       int64_t now_s, struct token_result *ret,
					       bool *ret_known)
{
	struct token_keys *keys = auth_keys(auth);
	struct token_claims claims;
	struct rbac_texts good_for;
	bool ours;
	struct err *e = read_token(auth, a, text, keys, &claims, &ours);

	token_keys_unref(keys);
	if (e != NULL || !ours)
		return e;
	good_for = claims.legacy ? auth_audiences(auth)
				 : (struct rbac_texts){ claims.audiences, claims.audience_count };
	ret->audiences = intersect_audiences(a, good_for.items, good_for.count, audiences);
	if (ret->audiences.count == 0)
		return audience_error(good_for.items, good_for.count, audiences);
	if (claims.legacy) {
		TRY(check_legacy(auth, a, text, &claims, now_s, &ret->warning));
	} else {
		TRY(token_check_times(&claims, now_s));
		TRY(check_objects(auth, a, &claims, now_s));
	}
	set_user(a, &claims, &ret->user);
	*ret_known = true;
	return NULL;
}

static bool check_bootstrap_token(struct api_auth *auth, struct arena *a, struct bytes token,
				  int64_t now_s, struct user *ret)
{
	struct bytes id, secret;

	return bootstrap_token_parse(token, &id, &secret) &&
	       bootstrap_token_check(a,
				     auth_object(auth, a, "", "secrets", BOOTSTRAP_TOKEN_NAMESPACE,
						 arena_printf(a, BOOTSTRAP_TOKEN_NAME "%.*s",
							      (int)id.len, id.data)),
				     id, secret, now_s, ret);
}

struct err *auth_check_token(struct api_auth *auth, struct arena *a, struct bytes token,
			     struct rbac_texts audiences, int64_t now_s, struct token_result *ret,
			     bool *ret_known)
{
	struct rbac_texts own = auth_audiences(auth);

	ret->warning = NULL;
	TRY(check_service_account_token(auth, a, token, audiences, now_s, ret, ret_known));
	if (*ret_known)
		return NULL;
	/* The others are valid for the API server's own audiences. */
	ret->audiences = intersect_audiences(a, own.items, own.count, audiences);
	*ret_known = ret->audiences.count > 0 &&
		     (check_bootstrap_token(auth, a, token, now_s, &ret->user) ||
		      auth_token_file_find(auth, token, a, &ret->user));
	return NULL;
}
