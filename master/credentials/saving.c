/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes the uses in memory to the store, and deletes the records of credentials that have ended. Revocations
 * are never deleted: a wrong clock would bring their credentials back.
 *
 * A transaction fails if another master was faster. What is missing then stays in memory for the next time.
 */
#define LOG_COMPONENT "credentials"
#include <urcu/urcu-memb.h>

#include "api/server/request.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "master/blocking_write.h"
#include "master/credentials/keeper.h"

#define SAVE_S          600
#define RECORDS_AT_ONCE 100

struct saving {
	struct credentials_keeper *keeper;
	struct arena *a;
	struct commit commit;
};

static struct err *write_records(struct saving *s, size_t at_least)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	if (s->commit.txn.n_success < at_least)
		return NULL;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &s->commit.txn;
	TRY(blocking_write(s->keeper->store, s->keeper->loop, &command));
	commit_init(&s->commit);
	return NULL;
}

/* Not if the credential was renewed after the inventory. */
static void delete_record(struct saving *s, const Tripod__V1__Credential *c)
{
	const char *key = arena_printf(s->a, KNOWN_CREDENTIALS_PREFIX "%s", c->id);
	struct store_kv *kv = store_get_now(s->keeper->store, BYTES_STR(key), NULL);
	const Tripod__V1__Credential *now =
		kv != NULL ? credential_unpack(s->a, store_kv_value(kv)) : NULL;

	if (now != NULL && now->expires_s <= c->expires_s) {
		commit_expect_revision(s->a, &s->commit, key, kv->mod_revision);
		commit_delete(s->a, &s->commit, key);
	}
	store_kv_unref(kv);
	credential_uses_forget(s->keeper->uses, c->id, c->used_s);
}

static struct err *save_records(struct saving *s)
{
	struct credentials_keeper *k = s->keeper;
	const bool is_full = credentials_are_full(k->store);
	struct credential_inventory v;

	TRY(credential_inventory_read(k, s->a, &v));
	commit_init(&s->commit);
	for (size_t i = 0; i < v.list.n_credential; i++) {
		Tripod__V1__Credential *c = v.list.credential[i];
		const struct credential_facts facts = credential_inventory_facts(&v, c);

		if (credential_is_obsolete(c, &facts))
			delete_record(s, c);
		else if (c->state == CREDENTIAL_STATE(VALID) && c->used_s != 0 &&
			 (!is_full || credential_is_known(k->store, c->id)))
			credential_commit(k->store, s->a, &s->commit, c);
		TRY(write_records(s, RECORDS_AT_ONCE));
	}
	return write_records(s, 1);
}

/* Uses that the store lacks are told again. The others need no memory. */
static void review_uses(struct credentials_keeper *k, struct arena *a)
{
	const Tripod__V1__CredentialList uses = credential_uses_list(k->uses, a);

	for (size_t i = 0; i < uses.n_credential; i++) {
		const Tripod__V1__Credential *c = uses.credential[i];
		Tripod__V1__Credential *known = credential_read_known(k->store, a, c->id);

		if (known == NULL || credential_merge(known, c))
			credential_uses_add(k->uses, c, true);
		else
			credential_uses_forget(k->uses, c->id, c->used_s);
	}
}

void credentials_save(struct credentials_keeper *k)
{
	const uint64_t now_ms = system_monotonic_ms();
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct store_status st;

	store_status_get(k->store, &st);
	urcu_memb_register_thread();
	if (st.ready && !k->config->store_only && now_ms >= k->saved_ms + SAVE_S * 1000) {
		k->saved_ms = now_ms;
		e = save_records(&(struct saving){ k, &a });
	}
	review_uses(k, &a);
	urcu_memb_unregister_thread();
	if (e != NULL)
		log_warn("cannot save when credentials were used", LOG_ERR(e));
}
