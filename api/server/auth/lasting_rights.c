/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: checks open streams again. A stream ends when its credential is revoked, or when its authorization
 * has been refused for GRACE_MS. Tools replace a binding by deleting and creating it, so a watch
 * only pauses during that time. As in Kubernetes, a stream outlasts the expiry of a credential.
 *
 * While a webhook fails or has not answered, only RBAC can withdraw a right: one that it had granted.
 * Nodes are not checked. Certificates of system:masters are checked only after a revocation, so an idle cluster
 * has no timer for this.
 */
#include "api/server/auth/lasting_rights.h"

#include "api/machinery/authorizer_reason.h"
#include "api/machinery/storage_keys.h"
#include "api/server/auth/auth.h"
#include "api/server/credentials/records.h"
#include "api/server/login/attempt.h"
#include "api/server/login/login.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "base/array.h"
#include "net/conn/conn_peer_id.h"

#define CHECK_MS   2000
#define GRACE_MS   5000
#define WEBHOOK_MS 60000 /* A webhook does not announce that its answer has changed. */

/* An object whose deletion revokes the credential. */
struct bound_object {
	const char *key; /* NULL: none. */
	int64_t created;
};

struct lasting_rights {
	struct list link; /* In the server's `lasting`. */
	struct api_request *r;
	struct attributes at;
	struct http_header *impersonation; /* Copies, since an upgrade ends the exchange. */
	size_t impersonation_count;
	bool has_all_rights; /* No authorizer can refuse it. */
	struct credential credential;
	struct bytes static_token;
	struct bound_object account, secret;
	uint64_t rbac_version;
	bool is_granted_by_rbac; /* At that version. */
	uint64_t due_ms;         /* When to ask all authorizers again. */
	struct err *refusal;     /* NULL: the stream has its right. */
	uint64_t refused_ms;
	bool is_refused_by_rbac;               /* Rather than by a webhook. */
	void (*resume)(struct api_request *r); /* Of a watch that has paused. */
};

static const struct user *find_sender(const struct api_request *r)
{
	return r->impersonator.name != NULL ? &r->impersonator : &r->user;
}

/* 0: there is no such key. */
static int64_t read_creation(const struct api_server *s, const char *key)
{
	struct store_kv *kv = store_get_now(api_store(s), BYTES_STR(key), NULL);
	const int64_t revision = kv != NULL ? kv->create_revision : 0;

	store_kv_unref(kv);
	return revision;
}

/* ---- checks ---- */

static bool is_deleted(const struct api_server *s, const struct bound_object *o)
{
	return o->key != NULL && read_creation(s, o->key) != o->created;
}

static struct err *check_credential(const struct lasting_rights *l)
{
	struct api_server *s = l->r->server;

	if (credential_is_revoked(api_store(s), &l->credential) || is_deleted(s, &l->account) ||
	    is_deleted(s, &l->secret) ||
	    (l->static_token.len > 0 && !login_has_static_token(s, l->static_token)))
		return status_new(ERR_UNAUTHORIZED, 401, "Unauthorized", 0, "Unauthorized");
	return NULL;
}

struct decider {
	struct api_server *server;
	struct arena *a;
	struct rbac_snapshot *only_rbac; /* NULL: all authorizers decide. */
	bool has_failed_webhook;
};

static enum decision decide_right(void *data, const struct user *u, const struct attributes *at,
				  const char **ret_reason)
{
	struct decider *d = data;
	const char *reason = "";
	enum decision decision;

	if (d->only_rbac != NULL) {
		decision = rbac_decide(d->only_rbac, u, at, d->a, NULL);
	} else {
		decision = api_authorize(d->server, u, at, d->a, &reason);
		d->has_failed_webhook |= authorizer_reason_split(d->a, reason).error[0] != '\0';
	}
	if (ret_reason != NULL)
		*ret_reason = reason;
	return decision;
}

static struct err *authorize_stream(const struct lasting_rights *l, struct decider *d)
{
	const char *reason;
	struct user wanted;
	bool impersonates;

	TRY(impersonate(d->a, l->impersonation, l->impersonation_count, find_sender(l->r), &l->at,
			decide_right, d, &wanted, &impersonates));
	if (decide_right(d, &l->r->user, &l->at, &reason) == DECISION_ALLOW)
		return NULL;
	return forbidden_error(&l->r->user, &l->at, reason);
}

/* Takes e. NULL restores the right. */
static void set_refusal(struct lasting_rights *l, struct err *e, bool is_by_rbac)
{
	if (l->refusal == NULL) {
		l->refused_ms = loop_now_ms(l->r->loop);
		l->is_refused_by_rbac = is_by_rbac;
	}
	err_free(l->refusal);
	l->refusal = e;
}

static void ask_authorizers(struct lasting_rights *l)
{
	const uint64_t missed = login_missed_answers();
	scoped_arena a = { 0 };
	struct decider all = { l->r->server, &a };
	struct err *e = authorize_stream(l, &all);
	const bool lacks_answer = login_missed_answers() != missed;

	if (e != NULL && (lacks_answer || all.has_failed_webhook))
		err_free(e);
	else
		set_refusal(l, e, false);
	l->due_ms = lacks_answer || l->refusal != NULL ? 0 : loop_now_ms(l->r->loop) + WEBHOOK_MS;
}

static struct err *ask_rbac(struct lasting_rights *l)
{
	struct api_auth *auth = auth_of(l->r->server);
	scoped_arena a = { 0 };
	struct decider rbac = { l->r->server, &a };
	struct err *e;

	l->rbac_version = auth_rbac_version(auth);
	rbac.only_rbac = auth_rbac(auth);
	e = authorize_stream(l, &rbac);
	rbac_snapshot_unref(rbac.only_rbac);
	l->is_granted_by_rbac = e == NULL;
	return e;
}

/* Any team can change RBAC, so webhooks are asked only if the change concerns this stream. */
static void follow_rbac(struct lasting_rights *l)
{
	const bool was_granted = l->is_granted_by_rbac;
	struct err *e;

	if (auth_rbac_version(auth_of(l->r->server)) == l->rbac_version)
		return;
	e = ask_rbac(l);
	if (l->is_granted_by_rbac == was_granted) {
		err_free(e);
		return;
	}
	if (e != NULL || l->is_refused_by_rbac)
		set_refusal(l, e, true);
	ask_authorizers(l);
}

bool lasting_rights_may_send(struct api_request *r, void (*resume)(struct api_request *r))
{
	struct lasting_rights *l = r->rights;

	if (l == NULL || l->has_all_rights)
		return true;
	follow_rbac(l);
	if (l->refusal != NULL)
		l->resume = resume;
	return l->refusal == NULL;
}

/* Takes e. */
static void end_stream(struct api_request *r, struct err *e)
{
	if (r->on_revoked != NULL) {
		r->on_revoked(r, e);
		return;
	}
	err_free(e);
	if (r->x != NULL)
		http_abort(r->x);
	else
		splice_abort(&r->server->splices, r);
}

static void check_stream(struct api_request *r)
{
	REQUEST_WORK(r);
	const uint64_t now_ms = loop_now_ms(r->loop);
	struct lasting_rights *l = r->rights;
	void (*const resume)(struct api_request * r) = l->resume;
	struct err *e = check_credential(l);

	if (!l->has_all_rights)
		follow_rbac(l);
	if (!l->has_all_rights && now_ms >= l->due_ms)
		ask_authorizers(l);
	if (e == NULL && l->refusal != NULL && now_ms >= l->refused_ms + GRACE_MS)
		e = status_new(ERR_FORBIDDEN, 403, "Forbidden", 0, "%s", l->refusal->message);
	if (e != NULL) {
		end_stream(r, e);
	} else if (l->refusal == NULL && resume != NULL) {
		l->resume = NULL;
		resume(r);
	}
}

/* The end of one request may free others, and the last one a server that closes. */
void lasting_rights_review(struct api_server *s)
{
	struct api_request **requests = NULL;
	scoped_arena a = { 0 };
	size_t count = 0;

	LIST_FOR(link, &s->lasting) {
		const struct lasting_rights *l = container_of(link, struct lasting_rights, link);

		if (!l->has_all_rights && !loop_timer_active(&s->lasting_timer))
			loop_timer_start(&s->lasting_timer, CHECK_MS);
		ARENA_GROW_BY_COUNT(&a, requests, count);
		requests[count++] = request_ref(l->r);
	}
	for (size_t i = 0; i < count; i++) {
		check_stream(requests[i]);
		request_unref(requests[i]);
	}
}

static void on_check(struct loop_timer *timer)
{
	lasting_rights_review(container_of(timer, struct api_server, lasting_timer));
}

/* ---- the list ---- */

void lasting_rights_init(struct api_server *s)
{
	list_init(&s->lasting);
	loop_timer_init(&s->lasting_timer, s->loop, on_check);
}

static struct bytes copy_bytes(struct arena *a, struct bytes text)
{
	return BYTES(arena_dup(a, text.data, text.len), text.len);
}

/* A certificate or a webhook may name an account that does not exist. */
static struct bound_object bind_object(struct api_request *r, const char *prefix, const char *ns,
				       const char *name)
{
	const char *key = arena_printf(&r->arena, "%s%s/%s", prefix, ns, name);
	const int64_t created = read_creation(r->server, key);

	return (struct bound_object){ created != 0 ? key : NULL, created };
}

/* "X509SHA256=..." or "JTI=...", as authentication has noted it; else "". */
static const char *find_credential_id(struct api_request *r)
{
	return value_cstr(&r->arena,
			  value_at(value_get(&find_sender(r)->extra, CREDENTIAL_ID_EXTRA), 0));
}

static void note_account_token(struct lasting_rights *l, const char *ns, struct bytes text)
{
	struct api_request *r = l->r;
	const char *id = find_credential_id(r);
	scoped_arena a = { 0 };
	struct token token;
	scoped_err struct err *e = token_parse(&a, text, &token);

	if (e == NULL) {
		l->credential = credential_of_claims(&token.claims, text, find_sender(r)->name);
		if (token.claims.secret.given)
			l->secret = bind_object(r, KEYS_SECRETS, ns, token.claims.secret.name);
	} else if (bytes_has_prefix(BYTES_STR(id), BYTES_STR("JTI="))) {
		/* Authentication has taken the token of a WebSocket out of the request. */
		credential_set_token_id(&l->credential, id + strlen("JTI="));
	}
}

static void note_credential(struct lasting_rights *l, struct api_request *r)
{
	const struct bytes token = auth_bearer_token(http_header_get(r->x, "authorization"));
	const char *sender = find_sender(r)->name, *ns, *name;
	struct arena *a = &r->arena;
	struct bytes id, secret;

	l->credential.issued_s = CREDENTIAL_NO_TIME;
	if (bytes_has_prefix(BYTES_STR(find_credential_id(r)), BYTES_STR("X509SHA256="))) {
		l->credential =
			credential_of_certificate(conn_peer(r->x->conn), conn_peer_id(r->x->conn));
		l->credential.user = sender; /* The request may outlive its connection. */
		if (user_is_service_account(a, sender, &ns, &name))
			l->account = bind_object(r, KEYS_SERVICE_ACCOUNTS, ns, name);
	} else if (token.len > 0 && login_has_static_token(r->server, token)) {
		l->static_token = copy_bytes(a, token);
	} else if (bootstrap_token_parse(token, &id, &secret)) {
		l->credential = credential_of_join_token(token, sender);
		l->secret =
			bind_object(r, KEYS_SECRETS, BOOTSTRAP_TOKEN_NAMESPACE,
				    arena_printf(a, BOOTSTRAP_TOKEN_NAME "%.*s", BYTES_ARGS(id)));
	} else if (user_is_service_account(a, sender, &ns, &name)) {
		l->account = bind_object(r, KEYS_SERVICE_ACCOUNTS, ns, name);
		note_account_token(l, ns, token);
	} else {
		/* An identity provider's token has passed all earlier revocations of its user. */
		l->credential.user = sender;
		l->credential.issued_s = loop_wall_ms(r->loop) / 1000;
	}
	for (size_t i = 0; i < r->x->header_count; i++) {
		const struct http_header *h = &r->x->headers[i];

		if (!bytes_has_prefix(h->name, BYTES_STR("impersonate-")))
			continue;
		ARENA_GROW_BY_COUNT(a, l->impersonation, l->impersonation_count);
		l->impersonation[l->impersonation_count++] =
			(struct http_header){ copy_bytes(a, h->name), copy_bytes(a, h->value) };
	}
}

void lasting_rights_begin(struct api_request *r)
{
	const struct user *sender = find_sender(r);
	struct api_server *s = r->server;
	struct lasting_rights *l;

	ASSERT(r->rights == NULL);
	if (r->x->conn == NULL || auth_of(s) == NULL || user_node_name(sender) != NULL)
		return;
	l = r->rights = ARENA_NEW(&r->arena, struct lasting_rights);
	/* RBAC may have changed since the decision, so the first check repeats it. */
	*l = (struct lasting_rights){ .r = r, .at = r->at };
	l->has_all_rights = user_in_group(sender, "system:masters") &&
			    r->impersonator.name == NULL &&
			    http_header_get(r->x, "authorization").len == 0;
	note_credential(l, r);
	list_push_back(&s->lasting, &l->link);
	if (l->has_all_rights)
		return;
	err_free(ask_rbac(l));
	if (!loop_timer_active(&s->lasting_timer))
		loop_timer_start(&s->lasting_timer, CHECK_MS);
}

void lasting_rights_end(struct api_request *r)
{
	if (r->rights == NULL)
		return;
	list_remove(&r->rights->link);
	err_free(r->rights->refusal);
	r->rights = NULL;
	if (list_empty(&r->server->lasting))
		loop_timer_stop(&r->server->lasting_timer);
}
