/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the certificate by which peers identify this member. It contains the Raft id, and the member
 * issues it itself from the peers' CA. A witness gets one from the masters (witness_identity.c).
 *
 * It is renewed at each start, and while the member runs whenever it is due, because a member that
 * is not restarted for a year must still be able to connect. Existing connections keep the old one.
 */

#include "base/os/system_clock.h"
#include "net/tls/pki.h"
#include "store/store_private.h"

static const char *pem_path(const struct store_config *c, struct arena *a, const char *name)
{
	return arena_printf(a, "%s/%s", c->dir, name);
}

static const char *format_san(const struct store_config *c, struct arena *a, uint64_t raft_id)
{
	return arena_printf(a, "URI:tripod://%s/%s/%016llx", c->cluster, c->name,
			    (unsigned long long)raft_id);
}

static struct err *issue_certificate(const struct store_config *c, uint64_t raft_id)
{
	scoped_arena a = { 0 };
	const char *sans[2] = { 0 };
	struct pki_request request = { .common_name = c->name,
				       .sans = sans,
				       .server = true,
				       .client = true,
				       .cross_file = c->peer_ca_cross };

	sans[0] = format_san(c, &a, raft_id);
	return pki_issue(c->peer_ca_cert, c->peer_ca_key, &request, pem_path(c, &a, "peer.crt"),
			 pem_path(c, &a, "peer.key"));
}

static bool has_certificate(const struct store_config *c, uint64_t raft_id)
{
	scoped_arena a = { 0 };
	const char *cert = pem_path(c, &a, "peer.crt");
	struct pki_names names = { 0 };
	scoped_err struct err *e = pki_read_certificate(cert, &a, &names);

	return e == NULL && names.san_count == 1 &&
	       strcmp(names.sans[0], format_san(c, &a, raft_id)) == 0 &&
	       names.not_after_s > system_wall_s() && pki_is_signed_by(cert, c->peer_ca_cert);
}

/* A member must start on a full disk too. */
static struct err *issue_or_keep(const struct store_config *c, uint64_t raft_id)
{
	struct err *e = issue_certificate(c, raft_id);

	if (e == NULL || e->code != ERR_NO_SPACE || !has_certificate(c, raft_id))
		return e;
	err_free(e);
	return NULL;
}

struct err *identity_open(const struct store_config *c, uint64_t raft_id,
			  struct store_identity *ret)
{
	scoped_arena a = { 0 };
	struct store_identity id = { 0 };
	struct tls_config tls = { .ca_file = c->peer_ca_cert, .server = true };
	struct err *e;

	tls.cert_file = c->witness ? c->witness_cert : pem_path(c, &a, "peer.crt");
	tls.key_file = c->witness ? c->witness_key : pem_path(c, &a, "peer.key");
	if (!c->witness)
		TRY(issue_or_keep(c, raft_id));
	TRY(tls_open(&tls, &id.server));
	tls.server = false;
	e = tls_open(&tls, &id.client);
	if (e != NULL)
		identity_close(&id);
	else
		*ret = id;
	return e;
}

void identity_close(struct store_identity *id)
{
	tls_unref(id->server);
	tls_unref(id->client);
	*id = (struct store_identity){ 0 };
}

static struct err *issue_if_due(struct store *s, bool *ret_issued)
{
	const struct store_config *c = &s->config;
	scoped_arena a = { 0 };
	const char *cert;

	cert = pem_path(c, &a, "peer.crt");
	*ret_issued = pki_is_due(cert, system_wall_s()) || !pki_is_signed_by(cert, c->peer_ca_cert);
	return *ret_issued ? issue_certificate(c, s->meta.raft_id) : NULL;
}

struct err *identity_reload(struct store_identity *id)
{
	TRY(tls_reload(id->server));
	return tls_reload(id->client);
}

struct err *store_identity_renew(struct store *s, bool *ret_renewed)
{
	TRY(issue_if_due(s, ret_renewed));
	return *ret_renewed ? identity_reload(&s->identity) : NULL;
}

struct err *store_identity_replace(struct store *s)
{
	bool issued;

	TRY(issue_if_due(s, &issued));
	return identity_reload(&s->identity);
}
