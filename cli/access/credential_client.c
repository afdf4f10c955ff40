/* SPDX-License-Identifier: Apache-2.0 */
/* io: see credential_client.h. */
#include "cli/access/credential_client.h"

#include "api/server/orders/service.h"
#include "daemon/client/terminal.h"

#define ELECTION_MS 10000

struct err *credentials_call(struct state_client *c, struct arena *a,
			     const Tripod__V1__CredentialsRequest *r,
			     Tripod__V1__CredentialList **ret)
{
	struct err *e = state_client_retry(c, MAINTENANCE_PATH "Credentials", &r->base, ELECTION_MS,
					   &tripod__v1__credential_list__descriptor, a, ret);

	if (e != NULL && e->code == ERR_UNIMPLEMENTED)
		return err_wrap(e, "this master keeps no list of credentials: upgrade it first");
	return e;
}

struct err *credentials_list(struct state_client *c, struct arena *a, bool all,
			     Tripod__V1__CredentialList **ret)
{
	Tripod__V1__CredentialsRequest r = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;

	r.all = all;
	return credentials_call(c, a, &r, ret);
}

static const char *escape_name(struct arena *a, struct bytes name)
{
	scoped_buf text = { 0 };

	buf_add_escaped(&text, name, "");
	return arena_text(a, buf_bytes(&text));
}

/* By the API, so that the history has it. */
static struct err *delete_secret(struct state_client *c, struct arena *a, const char *place)
{
	const char *slash = strchr(place, '/');
	struct request_target api;
	struct value answer;
	struct err *e;

	if (slash == NULL)
		return state_client_bad_response();
	TRY(masters_open_rest(&c->masters, &api));
	e = request_api(&api, "DELETE",
			arena_printf(a, "/api/v1/namespaces/%s/secrets/%s",
				     escape_name(a, BYTES(place, (size_t)(slash - place))),
				     escape_name(a, BYTES_STR(slash + 1))),
			NULL, a, &answer);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return NULL;
}

struct err *credentials_revoke(struct state_client *c, struct arena *a,
			       Tripod__V1__CredentialsRequest *r, Tripod__V1__CredentialList **ret)
{
	r->verb = CREDENTIALS_VERB(REVOKE);
	TRY(credentials_call(c, a, r, ret));
	if (r->dry_run)
		return NULL;
	for (size_t i = 0; i < (*ret)->n_credential; i++) {
		const Tripod__V1__Credential *one = (*ret)->credential[i];
		scoped_err struct err *e =
			one->is_in_secret ? delete_secret(c, a, one->secret) : NULL;

		if (e != NULL)
			progress("warning: the Secret %s stays, with its revoked token: %s",
				 terminal_printable(a, one->secret), e->message);
	}
	for (size_t i = 0; i < (*ret)->n_other_version; i++)
		progress("warning: %s runs another version, and may accept revoked credentials "
			 "until it is upgraded",
			 terminal_printable(a, (*ret)->other_version[i]));
	return NULL;
}

struct err *credentials_record(const struct request_target *master, struct arena *a,
			       const char *cert_file)
{
	Tripod__V1__CredentialsRequest r = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;

	r.verb = CREDENTIALS_VERB(RECORD);
	TRY(credentials_read_file(a, cert_file, &r));
	return request_send(master, MAINTENANCE_PATH "Credentials", &r.base);
}
