/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: checks open streams again. A stream ends when its authorization is refused, its ServiceAccount
 * is deleted, or its static token is removed. As in Kubernetes, it outlasts the expiry of a credential.
 *
 * A missing answer of a webhook ends nothing, and the check is repeated. Nodes and certificates of
 * system:masters are not checked, so an idle cluster has no timer for this.
 */
#include "api/server/auth/lasting_rights.h"

#include "api/machinery/storage_keys.h"
#include "api/server/auth/auth.h"
#include "api/server/login/attempt.h"
#include "api/server/login/login.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"
#include "api/server/state/state_call.h"
#include "base/array.h"

#define CHECK_MS   2000
#define WEBHOOK_MS 60000 /* Nothing tells when an authorization webhook changes its mind. */

struct lasting_rights {
	struct list link; /* In the server's `lasting`. */
	struct api_request *r;
	struct attributes at;
	struct http_header *impersonation; /* Copies, since an upgrade ends the exchange. */
	size_t impersonation_count;
	struct bytes static_token;
	const char *account_key; /* Of the sender's ServiceAccount; NULL: it is none. */
	int64_t account_revision;
	uint64_t rbac_version, authorized_ms; /* Of the last decision. */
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

static struct err *check_credential(const struct lasting_rights *l)
{
	struct api_server *s = l->r->server;

	if ((l->account_key != NULL && read_creation(s, l->account_key) != l->account_revision) ||
	    (l->static_token.len > 0 && !login_has_static_token(s, l->static_token)))
		return status_new(ERR_UNAUTHORIZED, 401, "Unauthorized", 0, "Unauthorized");
	return NULL;
}

struct decider {
	struct api_server *server;
	struct arena *a;
};

static enum decision decide_right(void *data, const struct user *u, const struct attributes *at,
				  const char **ret_reason)
{
	const struct decider *d = data;

	return api_authorize(d->server, u, at, d->a, ret_reason);
}

static struct err *authorize_stream(const struct lasting_rights *l)
{
	scoped_arena a = { 0 };
	struct decider decider = { l->r->server, &a };
	const char *reason;
	struct user wanted;
	bool impersonates;

	TRY(impersonate(&a, l->impersonation, l->impersonation_count, find_sender(l->r), &l->at,
			decide_right, &decider, &wanted, &impersonates));
	if (decide_right(&decider, &l->r->user, &l->at, &reason) == DECISION_ALLOW)
		return NULL;
	return forbidden_error(&l->r->user, &l->at, reason);
}

struct err *lasting_rights_check(struct api_request *r)
{
	struct lasting_rights *l = r->rights;
	uint64_t version, missed, now_ms;
	struct err *e;

	if (l == NULL)
		return NULL;
	version = auth_rbac_version(auth_of(r->server));
	now_ms = loop_now_ms(r->loop);
	if (version == l->rbac_version && now_ms < l->authorized_ms + WEBHOOK_MS)
		return NULL;
	missed = login_missed_answers();
	e = authorize_stream(l);
	if (login_missed_answers() != missed) {
		err_free(e);
		return NULL;
	}
	TRY(e);
	l->rbac_version = version;
	l->authorized_ms = now_ms;
	return NULL;
}

static void check_stream(struct api_request *r)
{
	REQUEST_WORK(r);
	struct err *e = check_credential(r->rights) ?: lasting_rights_check(r);

	if (e == NULL)
		return;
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

/* The end of one request may free others, and the last one a server that closes. */
static void on_check(struct loop_timer *timer)
{
	struct api_server *s = container_of(timer, struct api_server, lasting_timer);
	struct api_request **requests = NULL;
	scoped_arena a = { 0 };
	size_t count = 0;

	loop_timer_start(timer, CHECK_MS);
	LIST_FOR(link, &s->lasting) {
		ARENA_GROW_BY_COUNT(&a, requests, count);
		requests[count++] = request_ref(container_of(link, struct lasting_rights, link)->r);
	}
	for (size_t i = 0; i < count; i++) {
		check_stream(requests[i]);
		request_unref(requests[i]);
	}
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

static void note_credential(struct lasting_rights *l, struct api_request *r)
{
	const struct bytes token = auth_bearer_token(http_header_get(r->x, "authorization"));
	struct arena *a = &r->arena;
	const char *ns, *name;

	if (token.len > 0 && login_has_static_token(r->server, token)) {
		l->static_token = copy_bytes(a, token);
	} else if (user_is_service_account(a, find_sender(r)->name, &ns, &name)) {
		l->account_key = arena_printf(a, KEYS_SERVICE_ACCOUNTS "%s/%s", ns, name);
		l->account_revision = read_creation(r->server, l->account_key);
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

	ASSERT(r->rights == NULL);
	if (r->x->conn == NULL || auth_of(s) == NULL || user_node_name(sender) != NULL ||
	    (user_in_group(sender, "system:masters") && r->impersonator.name == NULL &&
	     http_header_get(r->x, "authorization").len == 0))
		return;
	r->rights = ARENA_NEW(&r->arena, struct lasting_rights);
	/* RBAC may have changed since the decision, so the first check repeats it. */
	*r->rights = (struct lasting_rights){ .r = r, .at = r->at };
	note_credential(r->rights, r);
	if (list_empty(&s->lasting))
		loop_timer_start(&s->lasting_timer, CHECK_MS);
	list_push_back(&s->lasting, &r->rights->link);
}

void lasting_rights_end(struct api_request *r)
{
	if (r->rights == NULL)
		return;
	list_remove(&r->rights->link);
	r->rights = NULL;
	if (list_empty(&r->server->lasting))
		loop_timer_stop(&r->server->lasting_timer);
}

/* ---- earlier namespaces ---- */

bool rights_reach_revision(const struct api_request *r, struct attributes at, int64_t revision)
{
	scoped_arena a = { 0 };
	struct store_kv *ns;

	if (at.ns[0] == '\0' || user_node_name(&r->user) != NULL)
		return true;
	ns = store_get_now(api_store(r->server),
			   BYTES_STR(arena_printf(&a, KEYS_NAMESPACES "%s", at.ns)), NULL);
	/* Without the Namespace, the right is checked again: its RoleBindings may just have been deleted. */
	if (ns != NULL) {
		const int64_t created = ns->create_revision;

		store_kv_unref(ns);
		if (revision >= created)
			return true;
		at.ns = "";
	}
	if (at.version[0] == '\0')
		at.version = state_authorized_version(r->server, &a, &at);
	return api_authorize(r->server, &r->user, &at, &a, NULL) == DECISION_ALLOW;
}

struct err *rights_check_revision(const struct api_request *r, int64_t revision)
{
	if (rights_reach_revision(r, r->rights != NULL ? r->rights->at : r->at, revision))
		return NULL;
	return status_new(
		ERR_COMPACTED, 410, "Expired", 0,
		"too old resource version: %lld is from before the namespace %s was created",
		(long long)revision, r->at.ns);
}
