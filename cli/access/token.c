/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod token` creates, lists and revokes the tokens by which machines join. They are
 * bootstrap tokens, so that kubeadm's and kubectl's commands work on them as well.
 */
#include <stdio.h>

#include "api/machinery/timestamp.h"
#include "base/os/system_clock.h"
#include "cli/access/credential_client.h"
#include "cli/client/find.h"
#include "cli/join/token_secret.h"
#include "daemon/client/terminal.h"
#include "cli/output/listing.h"

#define API_PORT 6443

/* ---- create ---- */

/* An address of the masters' IP family: a machine joins with the address from which it reaches this one. */
static const char *choose_host(const struct config *c)
{
	const char *const virtual_ips[] = { c->virtual_ip, c->other_virtual_ip };

	for (size_t i = 0; i < ARRAY_SIZE(virtual_ips); i++) {
		if (virtual_ips[i] != NULL &&
		    host_is_v6(virtual_ips[i]) == host_is_v6(c->self->address))
			return virtual_ips[i];
	}
	return c->self->address;
}

struct err *run_token_create(struct call *call)
{
	const char *role = call_text(call, "role"), *host;
	const struct token_properties properties = { .role = strcmp(role, "master") == 0
								     ? TOKEN_MASTER
							     : strcmp(role, "witness") == 0
								     ? TOKEN_WITNESS
								     : TOKEN_NODE,
						     .ttl_s = call_seconds(call, "ttl"),
						     .note = call_text(call, "description") };
	char text[JOIN_TOKEN_TEXT_MAX];
	scoped_masters m = { 0 };
	struct request_target to;
	struct join_token token;

	if (properties.ttl_s == 0 && call_number(call, "ttl") != 0)
		return err_new(ERR_BAD_REQUEST, "option '--ttl' must be at least 1s, or 0");
	TRY(masters_find(call, &m));
	TRY(masters_open_api(&m, &to));
	if (m.ca_file == NULL)
		return err_new(ERR_NOT_FOUND, "the kubeconfig lacks the CA of the cluster");
	TRY(pki_key_hash(m.ca_file, token.hash));
	TRY(token_secret_create(&to, &properties, &token));
	join_token_format(&token, text);
	/* A witness may not reach the virtual IP, and the server of a kubeconfig may be a tunnel. */
	host = properties.role == TOKEN_WITNESS || m.pki == NULL ? m.own_address
								 : choose_host(&m.own);
	printf("tripod join %s --token %s%s\n",
	       m.api_port == API_PORT ? host : arena_address(call->a, host, m.api_port), text,
	       properties.role == TOKEN_WITNESS ? " --role witness" : "");
	return NULL;
}

/* ---- list ---- */

/* "23h" until it expires, "expired" or "never". */
static const char *expiry_of(struct arena *a, const struct value *secret)
{
	const char *text = token_secret_text(a, secret, "expiration");
	char left[TIMESTAMP_TEXT_MAX];
	struct timestamp until;
	scoped_err struct err *e = timestamp_parse(BYTES_STR(text), false, &until);

	if (text[0] == '\0')
		return "never";
	if (e != NULL || until.seconds <= system_wall_s())
		return "expired";
	duration_human(until.seconds - system_wall_s(), left);
	return arena_printf(a, "in %s", left);
}

static const char *role_of(struct arena *a, const struct value *secret)
{
	const char *groups = token_secret_text(a, secret, "auth-extra-groups");

	return strstr(groups, JOIN_GROUP_MASTER) != NULL    ? "master"
	       : strstr(groups, JOIN_GROUP_WITNESS) != NULL ? "witness"
	       : strstr(groups, JOIN_GROUP_NODE) != NULL ||
			       strstr(groups, JOIN_GROUP_KUBEADM) != NULL
		       ? "node"
		       : "other";
}

struct err *run_token_list(struct call *call)
{
	struct arena *a = call->a;
	struct value list, tokens = value_list();
	struct listing l = { .a = a };
	scoped_masters m = { 0 };
	struct request_target to;

	TRY(masters_find(call, &m));
	TRY(masters_open_api(&m, &to));
	TRY(request_api(&to, "GET",
			TOKEN_SECRETS "?fieldSelector=type%3Dbootstrap.kubernetes.io%2Ftoken", NULL,
			a, &list));
	LISTING_ROW(&l, "ID", "ROLE", "EXPIRES", "DESCRIPTION");
	VALUE_FOR(secret, value_get(&list, "items")) {
		const char *id = token_secret_text(a, secret, "token-id");
		const char *note = token_secret_text(a, secret, "description");

		LISTING_ROW(&l, id, role_of(a, secret), expiry_of(a, secret), note);
		value_append(a, &tokens,
			     OBJECT_OF(a, { "id", value_str(id) },
				       { "role", value_str(role_of(a, secret)) },
				       { "expires",
					 value_str(token_secret_text(a, secret, "expiration")) },
				       { "description", value_str(note) }));
	}
	listing_print_as(&l, call_wants_json(call), tokens);
	return NULL;
}

/* ---- revoke ---- */

/* So that it stays revoked if its Secret returns. */
static struct err *revoke_for_good(struct state_client *c, struct arena *a, struct bytes id)
{
	Tripod__V1__CredentialsRequest r = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;
	char *user = arena_printf(a, "system:bootstrap:%.*s", BYTES_ARGS(id));
	Tripod__V1__CredentialList *found;

	r.user = &user;
	r.n_user = 1;
	TRY(credentials_call(c, a, &r, &found));
	if (found->n_credential == 0)
		return NULL;
	r.verb = CREDENTIALS_VERB(REVOKE);
	r.n_user = 0;
	r.held = found->credential;
	r.n_held = found->n_credential;
	return credentials_call(c, a, &r, &found);
}

/* Accepts the id, the token, or the whole text for `join`. */
struct err *run_token_revoke(struct call *call)
{
	const char *text = call->arguments[0];
	scoped_client c = { 0 };
	struct request_target to;
	struct bytes id = BYTES(text, min(strcspn(text, "."), strlen(text)));
	scoped_err struct err *unrecorded = NULL;
	struct value answer;
	const char *path;

	if (id.len != BOOTSTRAP_TOKEN_ID_LEN ||
	    strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789") != id.len)
		return err_new(ERR_BAD_REQUEST,
			       "the id of a token has %d lower-case letters or digits: 'tripod "
			       "token list' shows it",
			       BOOTSTRAP_TOKEN_ID_LEN);
	path = arena_printf(call->a, TOKEN_SECRETS "/" BOOTSTRAP_TOKEN_NAME "%.*s", (int)id.len,
			    id.data);
	TRY(state_client_init(&c, call));
	TRY(masters_open_api(&c.masters, &to));
	/* The deletion also works on a full store, and for a user who is no administrator. */
	unrecorded = revoke_for_good(&c, call->a, id);
	TRY(err_wrap(request_api(&to, "DELETE", path, NULL, call->a, &answer),
		     "cannot revoke the token"));
	if (unrecorded != NULL)
		progress("warning: the token is valid again if its Secret is restored: %s",
			 unrecorded->message);
	printf("token %.*s is revoked\n", (int)id.len, id.data);
	return NULL;
}
