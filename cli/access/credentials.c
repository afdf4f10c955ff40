/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod credentials list` and `revoke`.
 *
 *   revoke: dry run -> question -> revocation -> what its holders must do
 */
#include <stdio.h>

#include "cli/access/credential_client.h"
#include "cli/grammar/confirm.h"
#include "daemon/client/terminal.h"

static void select_user(struct call *call, Tripod__V1__CredentialsRequest *r)
{
	const char *user = call_text(call, "user");

	r->user = arena_dup(call->a, &user, sizeof(user));
	r->n_user = user != NULL;
}

struct err *run_credentials_list(struct call *call)
{
	Tripod__V1__CredentialsRequest r = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;
	Tripod__V1__CredentialList *list;
	scoped_client c = { 0 };

	r.all = call_has(call, "all");
	select_user(call, &r);
	TRY(state_client_init(&c, call));
	TRY(credentials_call(&c, call->a, &r, &list));
	credentials_print(call->a, list, call_wants_json(call));
	if (list->full)
		progress("warning: the list is full, so new tokens may be missing. Deleting a "
			 "service account takes its tokens off the list");
	return NULL;
}

static struct err *read_selection(struct call *call, Tripod__V1__CredentialsRequest *r)
{
	r->id = call->arguments;
	while (r->id[r->n_id] != NULL)
		r->n_id++;
	select_user(call, r);
	if (call_has(call, "file"))
		TRY(credentials_read_file(call->a, call_text(call, "file"), r));
	if (r->n_id + r->n_user + r->n_held == 0)
		return err_new(ERR_BAD_REQUEST, "name an id of 'tripod credentials list', or give "
						"'--file' or '--user'");
	return NULL;
}

static const char *describe_loss(struct arena *a, const Tripod__V1__CredentialsRequest *r,
				 const Tripod__V1__CredentialList *found)
{
	if (r->n_user > 0)
		return arena_printf(a,
				    "this revokes for good all certificates and tokens that %s has "
				    "now (credentials in the list: %zu)",
				    r->user[0], found->n_credential);
	if (found->n_credential == 1)
		return arena_printf(a, "this revokes for good a credential of %s",
				    terminal_printable(a, found->credential[0]->user));
	return arena_printf(a, "this revokes %zu credentials for good", found->n_credential);
}

static void advise_on_masters(struct arena *a, const Tripod__V1__CredentialList *revoked)
{
	for (size_t i = 0; i < revoked->n_credential; i++) {
		const Tripod__V1__Credential *c = revoked->credential[i];

		if (c->machine[0] != '\0')
			progress("%s gives itself a new %s: renew your copies of that",
				 terminal_printable(a, c->machine),
				 c->kind == CREDENTIAL_KIND(ADMIN)
					 ? "admin.conf"
					 : "etcd-client.crt and etcd-client.key");
	}
}

struct err *run_credentials_revoke(struct call *call)
{
	Tripod__V1__CredentialsRequest r = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;
	Tripod__V1__CredentialList *found;
	struct arena *a = call->a;
	scoped_client c = { 0 };

	TRY(read_selection(call, &r));
	TRY(state_client_init(&c, call));
	r.dry_run = true;
	TRY(credentials_revoke(&c, a, &r, &found));
	if (found->n_credential == 0 && r.n_user == 0)
		return err_new(ERR_NOT_FOUND,
			       "no CA or key of this cluster has signed what is in '%s'",
			       call_text(call, "file"));
	if (found->n_credential == 0)
		progress("warning: the list has no valid credential of %s", r.user[0]);
	r.dry_run = call_has(call, "dry-run");
	if (!r.dry_run) {
		TRY(confirm_destruction(call, describe_loss(a, &r, found)));
		TRY(credentials_revoke(&c, a, &r, &found));
		advise_on_masters(a, found);
	}
	credentials_print(a, found, call_wants_json(call));
	return NULL;
}
