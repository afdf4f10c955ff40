/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: authentication: a verified client certificate, else a bearer token, else anonymous
 * (Kubernetes: the union of its authenticators).
 *
 * An invalid token causes 401 "Unauthorized" without a reason; only TokenReview shows the reason. A
 * certificate takes precedence over a token.
 */
#include <strings.h>

#include "api/server/auth/auth.h"
#include "api/server/auth/removed.h"
#include "api/server/credentials/check.h"
#include "api/server/local.h"
#include "api/server/login/login.h"
#include "api/server/server_impl.h"
#include "api/server/state/health_report.h"
#include "base/encoding.h"

static void set_certificate_user(struct arena *a, const struct tls_peer *peer, struct user *u)
{
	static const char kind[] = "X509SHA256=";
	char *id = arena_alloc(a, sizeof(kind) + 2 * sizeof(peer->fingerprint));

	hex_encode(peer->fingerprint, sizeof(peer->fingerprint), strcpy(id, kind) + strlen(kind));
	u->name = arena_strdup(a, peer->common_name);
	for (size_t i = 0; i < peer->organization_count; i++)
		user_add_group(a, u, arena_strdup(a, peer->organizations[i]));
	user_add_extra(a, u, CREDENTIAL_ID_EXTRA, id);
}

struct bytes auth_bearer_token(struct bytes header)
{
	static const char bearer[] = "bearer ";
	const size_t n = sizeof(bearer) - 1;
	const uint8_t *end;

	header = bytes_trim(header, " \t");
	if (header.len <= n || strncasecmp((const char *)header.data, bearer, n) != 0)
		return BYTES(NULL, 0);
	header = BYTES(header.data + n, header.len - n);
	end = memchr(header.data, ' ', header.len);
	return end == NULL ? header : BYTES(header.data, end - header.data);
}

static struct err *unauthorized_error(void)
{
	return status_new(ERR_UNAUTHORIZED, 401, "Unauthorized", 0, "Unauthorized");
}

static struct err *authenticate_token(struct api_request *r, struct bytes token)
{
	struct api_auth *auth = auth_of(r->server);
	struct token_result result;
	bool known = false;
	struct err *e;

	if (auth == NULL)
		return unauthorized_error();
	e = login_check_token(r, token, (struct rbac_texts){ 0 }, &result, &known);
	r->token_notes = result.notes;
	if (e != NULL && e->code == ERR_TOO_MANY_REQUESTS)
		return e;
	err_free(e);
	if (e != NULL || !known)
		return unauthorized_error();
	if (result.warning != NULL)
		request_warn(r, "%s", result.warning);
	r->user = result.user;
	return NULL;
}

/* Copies the user, since the request may outlive the caller's data. */
static void copy_local_user(struct api_request *r, const struct user *stated)
{
	r->user.name = arena_strdup(r->a, stated->name);
	r->user.uid = arena_strdup(r->a, stated->uid == NULL ? "" : stated->uid);
	for (size_t i = 0; i < stated->group_count; i++)
		user_add_group(r->a, &r->user, arena_strdup(r->a, stated->groups[i]));
	if (stated->extra.type == VALUE_OBJECT)
		r->user.extra = value_copy_deep(r->a, &stated->extra);
}

static struct err *authenticate_certificate(struct api_request *r, const struct tls_peer *peer)
{
	const int64_t now_s = loop_wall_ms(r->loop) / 1000;
	struct api_auth *auth = auth_of(r->server);

	/* The connection may have outlived the certificate. */
	if (peer->not_after_s != 0 && now_s > peer->not_after_s)
		return unauthorized_error();
	set_certificate_user(r->a, peer, &r->user);
	TRY(removed_check_node(r->server->config.store, &r->user, peer->not_before_s));
	if (auth != NULL)
		TRY(credential_check_certificate(auth_credentials(auth), r->x->conn, false, now_s));
	/* `tripod status` reads this while a CA is replaced, and is no user of the old one. */
	if (!bytes_eq_str(r->x->path, HEALTH_FACTS_PATH))
		auth_note_certificate(r->server, peer, now_s);
	return NULL;
}

/* Nodes find out by themselves that a master is behind. The paths describe and repair such a master. */
static struct err *check_informed(const struct api_request *r)
{
	static const char *const paths[] = { "/tripod.v1.State/Status", "/tripod.v1.Join/Move",
					     HEALTH_FACTS_PATH, "/metrics" };
	struct api_auth *auth = auth_of(r->server);
	struct err *e = auth != NULL ? credential_check_informed(auth_credentials(auth),
								 loop_now_ms(r->loop))
				     : NULL;
	bool is_exempt;

	if (e == NULL)
		return NULL;
	is_exempt = auth_is_local(r->server) || user_node_name(&r->user) != NULL;
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		is_exempt |= bytes_eq_str(r->x->path, paths[i]);
	if (!is_exempt)
		return e;
	err_free(e);
	return NULL;
}

static struct err *authenticate_peer(struct api_request *r)
{
	const struct tls_peer *peer = conn_peer(r->x->conn);
	struct bytes token = auth_bearer_token(http_header_get(r->x, "authorization"));

	if (token.len == 0)
		token = auth_websocket_token(r->a, r->x);
	if (auth_is_local(r->server)) {
		/* Access to the socket file is the credential. */
		r->user.name = "system:local-socket";
		user_add_group(r->a, &r->user, "system:masters");
	} else if (peer->verified && peer->common_name[0] != '\0' &&
		   !auth_is_foreign_page(r->server, r->x)) {
		TRY(authenticate_certificate(r, peer));
	} else if (token.len > 0) {
		TRY(authenticate_token(r, token));
	} else if (!login_allows_anonymous(login_of(r->server), r->at.path)) {
		return unauthorized_error();
	} else {
		r->user.name = "system:anonymous";
		user_add_group(r->a, &r->user, "system:unauthenticated");
		return NULL;
	}
	if (!user_in_group(&r->user, "system:authenticated") &&
	    !user_in_group(&r->user, "system:unauthenticated"))
		user_add_group(r->a, &r->user, "system:authenticated");
	return check_informed(r);
}

/* No user is served without the audit log and the webhooks that the cluster demands. */
static struct err *check_settings_in_use(const struct api_request *r)
{
	const struct login *login = login_of(r->server);

	if (login == NULL || (!login->unknown && !login->unaudited) ||
	    user_in_group(&r->user, "system:masters") || user_node_name(&r->user) != NULL)
		return NULL;
	return status_new(ERR_UNAVAILABLE, 503, "ServiceUnavailable", 1, "this master %s",
			  login->unaudited ? "cannot open its audit log"
					   : "does not have the cluster's settings yet");
}

struct err *api_authenticate(struct api_request *r)
{
	const struct api_local *local = api_local_of(r);

	r->user = (struct user){ .name = "", .uid = "", .extra = value_null() };
	r->impersonator = (struct user){ .name = NULL, .extra = value_null() };
	if (local == NULL) {
		TRY(authenticate_peer(r));
		return check_settings_in_use(r);
	}
	copy_local_user(r, local->user);
	return NULL;
}

static enum decision authorize_requestor(void *data, const struct user *u,
					 const struct attributes *at, const char **ret_reason)
{
	struct api_request *r = data;

	return api_authorize(r->server, u, at, r->a, ret_reason);
}

struct err *api_impersonate(struct api_request *r)
{
	struct user wanted;
	bool impersonates = false;

	TRY(impersonate(r->a, r->x->headers, r->x->header_count, &r->user, &r->at,
			authorize_requestor, r, &wanted, &impersonates));
	if (impersonates) {
		r->impersonator = r->user;
		r->user = wanted;
	}
	return NULL;
}
