/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the method Credentials of tripod.v1.Maintenance.
 *
 *   REVOKE: the selection is checked -> its users are revoked -> the list is read again -> its credentials are revoked
 *
 * The second list has all that was issued before the users' revocation. Each step can be repeated.
 */
#define LOG_COMPONENT "credentials"
#include "api/server/request.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "daemon/version.h"
#include "master/credentials/keeper.h"
#include "master/orders/keeper.h"

#define USER_BYTES_MAX  400
#define RECORDS_AT_ONCE 100

struct answer {
	struct orders_keeper *keeper;
	struct arena *a;
	const Tripod__V1__CredentialsRequest *request;
	const char *caller;
	struct credential_inventory inventory;
	Tripod__V1__CredentialList *reply;
};

static struct err *check_request(const Tripod__V1__CredentialsRequest *r)
{
	if ((int64_t)max(r->n_id, max(r->n_user, r->n_held)) > LIMIT_NAMED_CREDENTIALS)
		return err_new(ERR_BAD_REQUEST, "at most %d credentials can be named",
			       (int)LIMIT_NAMED_CREDENTIALS);
	for (size_t i = 0; i < r->n_id; i++) {
		if (!credential_id_is_valid(r->id[i], CREDENTIAL_ID_PREFIX_MIN))
			return err_new(ERR_BAD_REQUEST,
				       "an id has %d to %d hexadecimal digits in lower case: "
				       "'tripod credentials list' shows it",
				       CREDENTIAL_ID_PREFIX_MIN, CREDENTIAL_ID_LEN);
	}
	for (size_t i = 0; i < r->n_held; i++) {
		if (!credential_id_is_valid(r->held[i]->id, CREDENTIAL_ID_LEN))
			return err_new(ERR_BAD_REQUEST, "a held credential lacks its whole id");
	}
	for (size_t i = 0; i < r->n_user; i++) {
		if (r->user[i][0] == '\0' || strlen(r->user[i]) > USER_BYTES_MAX)
			return err_new(ERR_BAD_REQUEST, "the name of a user has 1 to %d bytes",
				       USER_BYTES_MAX);
		if (r->verb == CREDENTIALS_VERB(REVOKE) &&
		    bytes_has_prefix(BYTES_STR(r->user[i]), BYTES_STR("system:node:")))
			return err_new(ERR_BAD_REQUEST, "'tripod machines remove' revokes the "
							"certificates of a node");
	}
	return NULL;
}

/* ---- the selection ---- */

static void select_credential(struct answer *w, Tripod__V1__Credential *c)
{
	ARENA_GROW_BY_COUNT(w->a, w->reply->credential, w->reply->n_credential);
	w->reply->credential[w->reply->n_credential++] = c;
}

static size_t count_matches(const Tripod__V1__CredentialList *list, const char *prefix)
{
	size_t count = 0;

	for (size_t i = 0; i < list->n_credential; i++)
		count += strncmp(list->credential[i]->id, prefix, strlen(prefix)) == 0;
	return count;
}

static bool is_selected(const Tripod__V1__CredentialsRequest *r, const Tripod__V1__Credential *c)
{
	const bool is_wanted = r->all || c->state == CREDENTIAL_STATE(VALID);

	for (size_t i = 0; i < r->n_id; i++) {
		if (strncmp(c->id, r->id[i], strlen(r->id[i])) == 0)
			return true;
	}
	for (size_t i = 0; i < r->n_held; i++) {
		if (strcmp(c->id, r->held[i]->id) == 0)
			return true;
	}
	for (size_t i = 0; i < r->n_user; i++) {
		if (strcmp(c->user, r->user[i]) == 0)
			return is_wanted;
	}
	return is_wanted && r->n_id + r->n_held + r->n_user == 0;
}

/* A kubeconfig may also have the credentials of other clusters. */
static void select_unlisted(struct answer *w, const Tripod__V1__Credential *held)
{
	Tripod__V1__Credential *c = credential_copy_stated(w->a, held);
	const struct credential_facts facts = credential_inventory_facts(&w->inventory, c);

	c->state = credential_judge(c, &facts);
	if (facts.has_signer && count_matches(w->reply, c->id) == 0)
		select_credential(w, c);
}

static struct err *select_credentials(struct answer *w)
{
	const Tripod__V1__CredentialList *all = &w->inventory.list;
	const Tripod__V1__CredentialsRequest *r = w->request;

	TRY(credential_inventory_read(w->keeper->credentials, w->a, &w->inventory));
	for (size_t i = 0; i < r->n_id; i++) {
		const size_t count = count_matches(all, r->id[i]);

		if (count == 0)
			return err_new(ERR_NOT_FOUND,
				       "no credential has the id %s: see 'tripod credentials list'",
				       r->id[i]);
		if (count > 1)
			return err_new(ERR_CONFLICT,
				       "several ids begin with %s: 'tripod credentials list -o "
				       "json' shows all their digits",
				       r->id[i]);
	}
	w->reply->credential = NULL;
	w->reply->n_credential = 0;
	for (size_t i = 0; i < all->n_credential; i++) {
		if (is_selected(r, all->credential[i]))
			select_credential(w, all->credential[i]);
	}
	for (size_t i = 0; i < r->n_held; i++)
		select_unlisted(w, r->held[i]);
	return NULL;
}

/* ---- changes ---- */

static struct err *write_commit(struct answer *w, struct commit *commit, size_t at_least)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	if (commit->txn.n_success < at_least)
		return NULL;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit->txn;
	TRY(orders_submit(w->keeper, &command));
	commit_init(commit);
	return NULL;
}

static struct err *revoke_users(struct answer *w)
{
	struct commit commit;

	commit_init(&commit);
	for (size_t i = 0; i < w->request->n_user; i++) {
		Tripod__V1__Credential c = TRIPOD__V1__CREDENTIAL__INIT;

		c.user = w->request->user[i];
		c.revoked_s =
			max(system_wall_s(), credentials_user_revoked_s(w->keeper->store, c.user));
		c.revoked_by = (char *)w->caller;
		commit_put(w->a, &commit, arena_printf(w->a, REVOKED_USERS_PREFIX "%s", c.user),
			   credential_pack(w->a, &c));
		TRY(write_commit(w, &commit, 1));
		log_info("revoked the credentials of a user", LOG_STR("of", c.user),
			 LOG_STR("user", w->caller));
	}
	return NULL;
}

static struct err *revoke_selected(struct answer *w)
{
	struct commit commit;

	commit_init(&commit);
	for (size_t i = 0; i < w->reply->n_credential; i++) {
		Tripod__V1__Credential *c = w->reply->credential[i];

		if (c->revoked_by[0] != '\0')
			continue;
		c->revoked_s = system_wall_s();
		c->revoked_by = (char *)w->caller;
		commit_put(w->a, &commit,
			   arena_printf(w->a, REVOKED_CREDENTIALS_PREFIX "%s", c->id),
			   credential_pack(w->a, c));
		c->state = CREDENTIAL_STATE(REVOKED);
		log_info("revoking a credential", LOG_STR("id", c->id), LOG_STR("of", c->user),
			 LOG_STR("user", w->caller));
		TRY(write_commit(w, &commit, RECORDS_AT_ONCE));
	}
	return write_commit(w, &commit, 1);
}

static struct err *answer_revoke(struct answer *w)
{
	const Tripod__V1__CredentialsRequest *r = w->request;

	if (r->n_id + r->n_user + r->n_held == 0)
		return err_new(ERR_BAD_REQUEST, "no credential is named");
	TRY(select_credentials(w));
	if (r->dry_run)
		return NULL;
	if (r->n_user > 0) {
		TRY(revoke_users(w));
		TRY(select_credentials(w));
	}
	return revoke_selected(w);
}

static struct err *answer_record(struct answer *w)
{
	const Tripod__V1__CredentialsRequest *r = w->request;
	Tripod__V1__Credential *c;
	struct commit commit;

	if (r->n_held != 1 || r->n_id + r->n_user > 0 || r->dry_run ||
	    r->held[0]->kind != CREDENTIAL_KIND(CERTIFICATE))
		return err_new(ERR_BAD_REQUEST,
			       "RECORD takes one held certificate, and nothing else");
	c = credential_copy_stated(w->a, r->held[0]);
	c->issuer = (char *)w->caller;
	c->recorded_s = system_wall_s();
	select_credential(w, c);
	commit_init(&commit);
	credential_commit(w->keeper->store, w->a, &commit, c);
	return write_commit(w, &commit, 1);
}

static void name_other_versions(struct answer *w)
{
	Tripod__V1__CredentialList *reply = w->reply;
	struct store_status st;

	store_status_get(w->keeper->store, &st);
	for (const struct store_member *m = st.members; m < st.members + st.member_count; m++) {
		if (m->witness || m->version[0] == '\0' || strcmp(m->version, tripod_version) == 0)
			continue;
		ARENA_GROW_BY_COUNT(w->a, reply->other_version, reply->n_other_version);
		reply->other_version[reply->n_other_version++] = arena_strdup(w->a, m->name);
	}
}

struct err *credentials_answer(struct orders_keeper *k, struct orders_call *c)
{
	struct answer w = { k, &c->arena, (const void *)c->request, c->user,
			    .reply = ARENA_NEW(&c->arena, Tripod__V1__CredentialList) };

	tripod__v1__credential_list__init(w.reply);
	c->reply = &w.reply->base;
	w.reply->full = credentials_are_full(k->store);
	name_other_versions(&w);
	TRY(check_request(w.request));
	switch (w.request->verb) {
	case CREDENTIALS_VERB(LIST):
		return select_credentials(&w);
	case CREDENTIALS_VERB(REVOKE):
		return answer_revoke(&w);
	case CREDENTIALS_VERB(RECORD):
		return answer_record(&w);
	default:
		return err_new(ERR_BAD_REQUEST, "this release does not know the request");
	}
}
