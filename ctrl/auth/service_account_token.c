/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: fills Secrets of type kubernetes.io/service-account-token with a token for the service
 * account in their annotation, the root CA and the namespace, and deletes them with the account
 * (pkg/controller/serviceaccount/tokens_controller.go). A key is such a Secret.
 *
 *   account not in the cache: live read -> does not exist: delete the Secret
 *   no token: sign one -> update the Secret
 *
 * The key "SECRET/ACCOUNT/UID" removes a deleted Secret from the list of its account.
 *
 * These legacy tokens do not expire. They are valid while the Secret contains them and the account
 * exists.
 */
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "ctrl/controllers.h"
#include "ctrl/core/signer.h"

#define ACCOUNT_NAME "kubernetes.io/service-account.name"
#define ACCOUNT_UID  "kubernetes.io/service-account.uid"
#define CLAIM        "kubernetes.io/serviceaccount/"

static struct value bytes_value(const char *text)
{
	struct value v = value_str(text);

	v.type = VALUE_BYTES;
	return v;
}

static const char *read_annotation(struct arena *a, const struct value *secret, const char *key)
{
	return value_cstr(a, metadata_annotation(secret, key));
}

/*
 * Checks with a live read whether the account is gone. Returns false if the result is not known
 * yet.
 */
static bool check_account(struct reconcile *rc, const char *name, const char *uid, bool *ret_gone)
{
	const struct plan_op *live = plan_result(rc->results, "account");
	const struct client_target target = { .group = "",
					      .version = "v1",
					      .resource = "serviceaccounts",
					      .ns = rc->ns,
					      .name = name,
					      .subresource = "" };
	struct value account = value_null();
	struct type t;
	struct err *e;

	if (live == NULL) {
		struct plan_op *op = plan_get(rc->plan, &target);

		op->tag = "account";
		rc->plan->rerun = true;
		return false;
	}
	if (live->code != ERR_OK && live->code != ERR_NOT_FOUND) {
		plan_retry(rc->plan, live->message);
		return false;
	}
	*ret_gone = live->code == ERR_NOT_FOUND;
	if (*ret_gone)
		return true;
	e = codec_storage_read(rc->arena, live->answer, &t, &account);
	*ret_gone =
		e == NULL && uid[0] != '\0' && !value_is(value_path(&account, "metadata.uid"), uid);
	err_free(e);
	return true;
}

/*
 * pkg/serviceaccount/legacy.go. Returns NULL after a failure; the key is retried. [fields: unchecked]
 */
static const char *make_token(struct reconcile *rc, const struct cache_row *secret,
			      const struct cache_row *account)
{
	struct arena *a = rc->arena;
	struct value claims = value_object();
	scoped_buf payload = { 0 }, token = { 0 };
	struct err *e;

	value_set_str(a, &claims, "iss", "kubernetes/serviceaccount");
	value_set_str(a, &claims, CLAIM "namespace", rc->ns);
	value_set_str(a, &claims, CLAIM "secret.name", secret->name);
	value_set_str(a, &claims, CLAIM "service-account.name", account->name);
	value_set_str(a, &claims, CLAIM "service-account.uid", account->uid);
	value_set_str(a, &claims, "sub",
		      arena_printf(a, "system:serviceaccount:%s:%s", rc->ns, account->name));
	json_write(&payload, &claims);
	e = rc->signer->sign_token(rc->signer, buf_bytes(&payload), &token);
	if (e != NULL) {
		plan_retry(rc->plan, arena_strdup(a, e->message));
		err_free(e);
		return NULL;
	}
	return arena_text(a, buf_bytes(&token));
}

static bool set_data(struct arena *a, struct value *data, const char *key, const char *text)
{
	const struct value *stored = value_get(data, key);

	if (stored != NULL && bytes_eq_str(value_bytes(stored), text))
		return false;
	value_set(a, data, key, bytes_value(text));
	return true;
}

static void fill_secret(struct reconcile *rc, const struct cache_row *row, struct value *secret,
			const struct cache_row *account)
{
	struct arena *a = rc->arena;
	struct value *data = value_need_object(a, secret, "data");
	struct value *notes =
		value_need_object(a, value_need_object(a, secret, "metadata"), "annotations");
	bool changed = false;

	if (value_empty(value_get(data, "token"))) {
		const char *token = make_token(rc, row, account);

		if (token == NULL)
			return;
		changed = set_data(a, data, "token", token);
	}
	if (rc->root_ca != NULL)
		changed |= set_data(a, data, "ca.crt", rc->root_ca);
	changed |= set_data(a, data, "namespace", rc->ns);
	if (!value_is(value_get(notes, ACCOUNT_UID), account->uid)) {
		value_set_str(a, notes, ACCOUNT_UID, account->uid);
		changed = true;
	}
	if (changed)
		plan_update(rc->plan, kind_resource(KIND_TOKEN_SECRET),
			    kind_message(KIND_TOKEN_SECRET), secret);
}

static void remove_reference(struct reconcile *rc)
{
	char *secret = arena_strdup(rc->arena, rc->name), *name = strchr(secret, '/'), *uid;
	const struct cache_row *row;
	struct value *account, *list, kept = value_list();

	*name++ = '\0';
	uid = strchr(name, '/');
	*uid++ = '\0';
	row = cache_get(reconcile_kind(rc, KIND_SERVICE_ACCOUNT), rc->ns, name);
	if (row == NULL || (uid[0] != '\0' && strcmp(row->uid, uid) != 0) ||
	    cache_get(reconcile_kind(rc, KIND_TOKEN_SECRET), rc->ns, secret) != NULL)
		return;
	account = cache_read(rc->arena, row);
	list = value_get(account, "secrets");
	VALUE_FOR(item, list) {
		if (!value_is(value_get(item, "name"), secret))
			value_append(rc->arena, &kept, *item);
	}
	if (list == NULL || kept.len == list->len)
		return;
	*list = kept;
	plan_update(rc->plan, kind_resource(KIND_SERVICE_ACCOUNT),
		    kind_message(KIND_SERVICE_ACCOUNT), account)
		->tolerate = ERR_NOT_FOUND;
}

static struct err *service_account_token_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_TOKEN_SECRET), rc->ns, rc->name);
	struct value *secret = row == NULL || row->deleting ? NULL : cache_read(rc->arena, row);
	const struct cache_row *account;
	const char *name, *uid;
	bool gone = false;

	if (strchr(rc->name, '/') != NULL)
		remove_reference(rc);
	if (secret == NULL || rc->signer == NULL)
		return NULL;
	name = read_annotation(rc->arena, secret, ACCOUNT_NAME);
	uid = read_annotation(rc->arena, secret, ACCOUNT_UID);
	if (name[0] == '\0')
		return NULL;
	account = cache_get(reconcile_kind(rc, KIND_SERVICE_ACCOUNT), rc->ns, name);
	if (account != NULL && (uid[0] == '\0' || strcmp(account->uid, uid) == 0)) {
		fill_secret(rc, row, secret, account);
		return NULL;
	}
	if (check_account(rc, name, uid, &gone)) {
		const struct plan_delete_options o = { .grace_s = -1, .revision = row->revision };

		if (gone)
			plan_delete(rc->plan, row, &o);
		else
			plan_retry(rc->plan, "the account is not in the cache yet");
	}
	return NULL;
}

static void enqueue_of_secret(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const struct value *secret;

	enqueue_self(e, old, row);
	if (row != NULL)
		return;
	secret = cache_read(&a, old);
	enqueue_key(e, old->ns,
		    arena_printf(&a, "%s/%s/%s", old->name,
				 read_annotation(&a, secret, ACCOUNT_NAME),
				 read_annotation(&a, secret, ACCOUNT_UID)));
}

/* Enqueues the Secrets of a new or deleted account. */
static void enqueue_secrets(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	const struct cache_row *account = row == NULL ? old : row;
	struct cache_cursor at;

	if (old != NULL && row != NULL)
		return;
	for (const struct cache_row *s = cache_in_ns(e->kinds[KIND_TOKEN_SECRET], account->ns, &at);
	     s != NULL; s = cache_next(&at))
		enqueue_key(e, s->ns, s->name);
}

const struct controller service_account_token_controller = {
	.name = "serviceaccount-token-controller",
	.account = "", /* Like Kubernetes, runs as kube-controller-manager itself. */
	.watches = { { KIND_TOKEN_SECRET, enqueue_of_secret },
		     { KIND_SERVICE_ACCOUNT, enqueue_secrets } },
	.reconcile = service_account_token_reconcile,
	.uses_root_ca = true,
};
