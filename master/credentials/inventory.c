/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: lists the credentials that this master knows, from four sources: the tokens in Secrets, the records,
 * the uses in memory, and the revocations.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/storage_keys.h"
#include "api/server/auth/auth.h"
#include "api/server/state/stored_objects.h"
#include "api/server/verbs/prefix_state.h"
#include "base/array.h"
#include "base/map.h"
#include "base/os/system_clock.h"
#include "master/credentials/keeper.h"

struct collection {
	struct credential_inventory *v;
	struct map by_id;
};

static void add_credential(struct collection *all, Tripod__V1__Credential *c)
{
	Tripod__V1__CredentialList *list = &all->v->list;
	Tripod__V1__Credential *same;

	if (c == NULL || !credential_id_is_valid(c->id, CREDENTIAL_ID_LEN))
		return;
	same = map_get(&all->by_id, BYTES_STR(c->id));
	if (same != NULL) {
		credential_merge(same, c);
		return;
	}
	map_set(&all->by_id, BYTES_STR(c->id), c);
	ARENA_GROW_BY_COUNT(all->v->a, list->credential, list->n_credential);
	list->credential[list->n_credential++] = c;
}

static void visit_secret(void *data, const struct value *secret)
{
	struct collection *all = data;
	scoped_arena scratch = { 0 };
	const Tripod__V1__Credential *c = credential_describe_secret(&scratch, secret);
	Tripod__V1__Credential *copy;

	if (c == NULL)
		return;
	copy = credential_copy_stated(all->v->a, c);
	copy->is_in_secret = true;
	add_credential(all, copy);
}

static void add_stored(struct collection *all, const char *prefix)
{
	struct store_range_result range = { 0 };

	prefix_range(all->v->keeper->store, all->v->a, prefix, &range);
	for (size_t i = 0; i < range.kv_count; i++) {
		add_credential(all, credential_unpack(all->v->a, store_kv_value(range.kvs[i])));
		store_kv_unref(range.kvs[i]);
	}
}

static void add_authority(void *data, uint64_t id)
{
	struct credential_inventory *v = data;

	value_append(v->a, &v->signers, value_str(credential_signer_text(v->a, id)));
}

/* [fields: unchecked] */
static struct err *read_signers(struct credential_inventory *v)
{
	const char *pki = v->keeper->config->pki;
	struct value keys;

	TRY(tls_authorities_visit(arena_printf(v->a, "%s/ca.crt", pki), add_authority, v));
	TRY(tls_authorities_visit(arena_printf(v->a, "%s/etcd-ca.crt", pki), add_authority, v));
	TRY(json_parse(v->a, auth_openid_keys(v->keeper->auth, v->a), &keys));
	VALUE_FOR(key, value_get(&keys, "keys"))
		value_append(v->a, &v->signers, value_str(value_get_cstr(v->a, key, "kid")));
	return NULL;
}

static bool has_account(const struct credential_inventory *v, const Tripod__V1__Credential *c)
{
	const char *ns, *name;
	scoped_arena a = { 0 };

	return user_is_service_account(&a, c->user, &ns, &name) &&
	       value_is(
		       value_get(auth_object_meta(v->keeper->auth, &a, "serviceaccounts", ns, name),
				 "uid"),
		       c->account_uid);
}

struct credential_facts credential_inventory_facts(const struct credential_inventory *v,
						   const Tripod__V1__Credential *c)
{
	return (struct credential_facts){
		.now_s = v->now_s,
		.has_signer =
			c->signer[0] == '\0' || value_list_has(&v->signers, BYTES_STR(c->signer)),
		.has_holder = (c->account_uid[0] == '\0' || has_account(v, c)) &&
			      (c->secret[0] == '\0' || c->is_in_secret),
	};
}

/* One that was first used around the revocation of its user has no revocation of its own. */
static void judge_credential(const struct credential_inventory *v, Tripod__V1__Credential *c)
{
	const struct credential_facts facts = credential_inventory_facts(v, c);
	const int64_t user_s = credentials_user_revoked_s(v->keeper->store, c->user);

	if (c->revoked_s == 0 && user_s != 0 && c->secret[0] == '\0' &&
	    credential_precedes(c->issued_s, c, user_s))
		c->revoked_s = user_s;
	c->state = credential_judge(c, &facts);
}

static int compare_ids(const void *a, const void *b)
{
	const Tripod__V1__Credential *const *x = a, *const *y = b;

	return strcmp((*x)->id, (*y)->id);
}

struct err *credential_inventory_read(struct credentials_keeper *k, struct arena *a,
				      struct credential_inventory *ret)
{
	const Tripod__V1__CredentialList uses = credential_uses_list(k->uses, a);
	struct collection all = { ret };

	*ret = (struct credential_inventory){ k, a, system_wall_s(), value_list(),
					      TRIPOD__V1__CREDENTIAL_LIST__INIT };
	TRY(read_signers(ret));
	stored_objects_visit(k->store, KEYS_SECRETS BOOTSTRAP_TOKEN_NAMESPACE "/",
			     "bootstrap.kubernetes.io/token", visit_secret, &all);
	stored_objects_visit(k->store, KEYS_SECRETS, "kubernetes.io/service-account-token",
			     visit_secret, &all);
	add_stored(&all, KNOWN_CREDENTIALS_PREFIX);
	for (size_t i = 0; i < uses.n_credential; i++)
		add_credential(&all, uses.credential[i]);
	add_stored(&all, REVOKED_CREDENTIALS_PREFIX);
	map_deinit(&all.by_id);
	for (size_t i = 0; i < ret->list.n_credential; i++)
		judge_credential(ret, ret->list.credential[i]);
	if (ret->list.n_credential > 0)
		qsort(ret->list.credential, ret->list.n_credential, sizeof(void *), compare_ids);
	return NULL;
}
