/* SPDX-License-Identifier: Apache-2.0 */
/* io: see issuing.h. */
#include "api/server/credentials/issuing.h"

#include "api/server/auth/auth.h"
#include "api/server/credentials/records.h"
#include "api/server/history/content.h"
#include "api/server/server_impl.h"

/* Other signers have other CAs, and the certificates of kubelet-serving authenticate no client. */
static bool is_for_api_clients(const struct value *signer)
{
	return value_is(signer, "kubernetes.io/kube-apiserver-client") ||
	       value_is(signer, "kubernetes.io/kube-apiserver-client-kubelet") ||
	       value_is(signer, "kubernetes.io/legacy-unknown");
}

static void record_certificate(struct api_request *r)
{
	const struct bytes pem = value_bytes(value_path(&r->object, "status.certificate"));
	scoped_err struct err *e = NULL;
	Tripod__V1__Credential *c;
	struct tls_peer_id id;
	struct tls_peer peer;

	if (pem.len == 0 || !value_empty(value_path(&r->old, "status.certificate")) ||
	    !is_for_api_clients(value_path(&r->old, "spec.signerName")))
		return;
	e = tls_peer_parse(pem, r->a, &peer, &id);
	if (e != NULL) /* Validation lets a text without any certificate pass. */
		return;
	c = credential_describe_certificate(r->a, &peer, id.text, false);
	c->issuer = (char *)value_cstr(r->a, value_path(&r->old, "spec.username"));
	c->recorded_s = loop_wall_ms(r->loop) / 1000;
	credential_commit(r->server->config.store, r->a, &r->commit, c);
}

void credential_record_signed(struct api_request *r)
{
	if (strcmp(r->at.resource, "certificatesigningrequests") == 0 &&
	    strcmp(r->at.group, "certificates.k8s.io") == 0)
		record_certificate(r);
}

/* ---- tokens ---- */

struct token_write {
	struct api_request *r;
	void (*done)(struct api_request *r);
	struct store_write write;
};

static void on_written(struct store_write *write, const struct store_result *result)
{
	struct token_write *w = container_of(write, struct token_write, write);

	w->done(w->r);
}

/* A token that somebody has only bound to a pod has a record, unlike one that a node has requested. */
static bool is_pod(struct api_request *r, const struct user *u)
{
	const char *id = value_cstr(r->a, value_at(value_get(&u->extra, CREDENTIAL_ID_EXTRA), 0));
	struct credential token = { 0 };

	if (value_get(&u->extra, "authentication.kubernetes.io/pod-name") == NULL ||
	    !bytes_has_prefix(BYTES_STR(id), BYTES_STR("JTI=")))
		return false;
	credential_set_token_id(&token, id + strlen("JTI="));
	return !credential_is_known(r->server->config.store, token.id);
}

/* Pods and components ask for short tokens all day, and a record of each would cost a write. */
static bool renews_tokens(struct api_request *r, const struct user *u)
{
	const char *ns, *name;

	if (user_is_service_account(r->a, u->name, &ns, &name))
		return is_pod(r, u);
	return !content_user_is_person(u->name);
}

/* Anybody but a node could keep a token for long by binding it to a pod. */
static bool needs_record(struct api_request *r, struct bytes text)
{
	struct token token;
	scoped_err struct err *e = NULL;

	if (user_node_name(&r->user) != NULL)
		return false;
	if (!renews_tokens(r, r->impersonator.name != NULL ? &r->impersonator : &r->user))
		return true;
	e = token_parse(r->a, text, &token);
	token.claims.pod.given = false;
	return e == NULL && !credential_of_claims(&token.claims, text, "").is_routine;
}

void credential_record_token(struct api_request *r, void (*done)(struct api_request *r))
{
	const struct bytes text = value_bytes(value_path(&r->object, "status.token"));
	Tripod__V1__Credential *c =
		needs_record(r, text) ? credential_describe_token(r->a, text) : NULL;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct store *store = r->server->config.store;
	struct token_write *w;
	struct commit commit;

	if (c == NULL || credentials_are_full(store)) {
		done(r);
		return;
	}
	c->issuer = (char *)(r->impersonator.name ?: r->user.name);
	c->recorded_s = loop_wall_ms(r->loop) / 1000;
	commit_init(&commit);
	credential_commit(store, r->a, &commit, c);
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit.txn;
	w = ARENA_NEW(&r->arena, struct token_write);
	*w = (struct token_write){ r, done, { &command, .loop = r->loop, .done = on_written } };
	store_write_submit(store, &w->write);
}
