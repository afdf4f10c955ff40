/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: authentication and authorization of requests to the agent's port (kubelet's x509 and
 * webhook authentication, authorization mode Webhook; Kubernetes documentation "Kubelet
 * authentication/authorization").
 *
 * Clients present a certificate of the cluster's CA or a bearer token, which a TokenReview checks
 * (metrics-server, Prometheus). Anonymous requests are refused. The API server is recognized by its
 * certificate and needs no review, because it has already authorized what it forwards. For all
 * others a SubjectAccessReview checks access to the resource nodes/<subresource>. It also names
 * the certificate, which may be revoked.
 */
#include "agent/server/recheck.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/agent_node.h"
#include "edge/port/gate.h"
#include "net/conn/conn_peer_id.h"

/* Identity of the masters for this port only; see identity.h. */
#define API_SERVER_NAME  "kube-apiserver-kubelet-client"
#define API_SERVER_GROUP "tripod:apiserver"

struct server_review {
	struct agent_server *server;
	struct arena a;
	const char *verb, *subresource;
	struct value subject; /* user, groups, uid and extra of a SubjectAccessReview's spec. */
	uint64_t timeout_ms;
	struct client_call call;
	struct loop_later known; /* Reports a result that needed no review. */
	struct err *error;
	struct buf body;
	server_review_fn *then; /* NULL: canceled. */
	void *data;
};

static void report_result(struct server_review *r, struct err *e)
{
	server_review_fn *then = r->then;
	void *data = r->data;

	if (r->body.len > 0) /* The body may contain a token. */
		explicit_bzero(r->body.data, r->body.len);
	buf_deinit(&r->body);
	arena_deinit(&r->a);
	free(r);
	if (then != NULL)
		then(data, e);
	else
		err_free(e);
}

static void on_report(struct loop_later *later)
{
	struct server_review *r = container_of(later, struct server_review, known);

	report_result(r, r->error);
}

static void report_later(struct server_review *r, struct err *e)
{
	r->error = e;
	loop_later(r->server->config.loop, &r->known, on_report);
}

/* Creates a review of the given kind. Its text is in r->body. */
static void create_review(struct server_review *r, const char *group, const char *kind,
			  const char *resource, const struct value *spec,
			  void (*done)(struct client_call *call,
				       const struct client_answer *answer))
{
	struct value v = value_object();

	value_set_str(&r->a, &v, "apiVersion", arena_printf(&r->a, "%s/v1", group));
	value_set_str(&r->a, &v, "kind", kind);
	value_set(&r->a, &v, "spec", *spec);
	buf_reset(&r->body);
	json_write(&r->body, &v);
	r->call = (struct client_call){
		.verb = "create",
		.target = { .group = group, .version = "v1", .resource = resource },
		.content_type = CLIENT_JSON,
		.body = buf_bytes(&r->body),
		.timeout_ms = r->timeout_ms,
		.done = done
	};
	client_call(r->server->config.client, &r->call);
}

/* ---- authorization ---- */

static void review_access(struct server_review *r);

/* Permissions for parts of nodes/proxy are newer than nodes/proxy itself (KEP-2862), which is
 * therefore also accepted. */
static bool is_part_of_proxy(const char *subresource)
{
	return strcmp(subresource, "pods") == 0 || strcmp(subresource, "healthz") == 0 ||
	       strcmp(subresource, "configz") == 0;
}

static void on_reviewed(struct client_call *call, const struct client_answer *client_answer)
{
	struct server_review *r = container_of(call, struct server_review, call);
	struct value review;
	struct type type;
	struct err *e;

	if (client_answer->err != NULL) {
		report_result(r, err_new(ERR_INTERNAL, "Authorization error: %s",
					 client_answer->err->message));
		return;
	}
	e = codec_storage_read(&r->a, client_answer->body, &type, &review);
	if (e == NULL && !value_true(value_path(&review, "status.allowed"))) {
		if (is_part_of_proxy(r->subresource) && r->then != NULL) {
			r->subresource = "proxy";
			review_access(r);
			return;
		}
		e = err_new(ERR_FORBIDDEN, "Forbidden: %s",
			    value_cstr(&r->a, value_path(&review, "status.reason")));
	}
	report_result(r, e);
}

static void review_access(struct server_review *r)
{
	struct value spec = value_copy(&r->a, &r->subject), *at;

	at = value_need_object(&r->a, &spec, "resourceAttributes");
	value_set_str(&r->a, at, "verb", r->verb);
	value_set_str(&r->a, at, "version", "v1");
	value_set_str(&r->a, at, "resource", "nodes");
	value_set_str(&r->a, at, "subresource", r->subresource);
	value_set_str(&r->a, at, "name", r->server->config.node_name);
	create_review(r, "authorization.k8s.io", "SubjectAccessReview", "subjectaccessreviews",
		      &spec, on_reviewed);
}

/* ---- authentication ---- */

static bool is_api_server(const struct tls_peer *peer)
{
	if (strcmp(peer->common_name, API_SERVER_NAME) != 0)
		return false;
	for (size_t i = 0; i < peer->organization_count; i++) {
		if (strcmp(peer->organizations[i], API_SERVER_GROUP) == 0)
			return true;
	}
	return false;
}

bool server_client_is_master(const struct http_exchange *x)
{
	const struct tls_peer *peer = conn_peer(x->conn);

	return peer->verified && is_api_server(peer);
}

static void set_user_from_certificate(struct server_review *r, const struct conn *conn)
{
	const struct tls_peer *peer = conn_peer(conn);
	struct value *groups, *certificate;

	value_set_str(&r->a, &r->subject, "user", arena_strdup(&r->a, peer->common_name));
	groups = value_need_list(&r->a, &r->subject, "groups");
	for (size_t i = 0; i < peer->organization_count; i++)
		value_append(&r->a, groups, value_str(arena_strdup(&r->a, peer->organizations[i])));
	value_append(&r->a, groups, value_str("system:authenticated"));
	certificate = value_need_list(&r->a, value_need_object(&r->a, &r->subject, "extra"),
				      PORT_CERTIFICATE_EXTRA);
	value_append(&r->a, certificate, value_str(arena_strdup(&r->a, conn_peer_id(conn))));
	value_append(&r->a, certificate,
		     value_str(arena_printf(&r->a, "%lld", (long long)peer->not_before_s)));
}

static void on_token(struct client_call *call, const struct client_answer *client_answer)
{
	static const char *const parts[] = { "groups", "uid", "extra" };
	struct server_review *r = container_of(call, struct server_review, call);
	const struct value *user;
	struct bytes body = client_answer->body;
	struct value review;
	struct type type;
	struct err *e = client_answer->err != NULL
				? err_new(ERR_INTERNAL, "Authentication error: %s",
					  client_answer->err->message)
				: NULL;

	/* The values read from the answer are used in the next request, so they must outlive it. */
	if (e == NULL)
		e = codec_storage_read(&r->a,
				       BYTES(arena_dup(&r->a, body.data, body.len), body.len),
				       &type, &review);
	if (e == NULL && !value_true(value_path(&review, "status.authenticated")))
		e = err_new(ERR_UNAUTHORIZED, "Unauthorized");
	if (e != NULL || r->then == NULL) {
		report_result(r, e);
		return;
	}
	user = value_path(&review, "status.user");
	value_set_str(&r->a, &r->subject, "user", value_get_cstr(&r->a, user, "username"));
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (value_get(user, parts[i]) != NULL)
			value_set(&r->a, &r->subject, parts[i], *value_get(user, parts[i]));
	review_access(r);
}

static struct server_review *make_review(struct agent_server *s, const char *verb,
					 const char *subresource, server_review_fn *then,
					 void *data)
{
	struct server_review *r = NEW(struct server_review);

	arena_init(&r->a, 4096);
	r->server = s;
	r->verb = verb;
	r->subresource = subresource;
	r->then = then;
	r->data = data;
	r->subject = value_object();
	return r;
}

struct server_review *server_review_known(struct agent_server *s, struct err *result,
					  server_review_fn *then, void *data)
{
	struct server_review *r = make_review(s, "", "", then, data);

	report_later(r, result);
	return r;
}

struct server_review *server_review_token(struct agent_server *s, struct bytes token,
					  const char *verb, const char *subresource,
					  server_review_fn *then, void *data)
{
	struct server_review *r = make_review(s, verb, subresource, then, data);
	struct value spec = value_object();

	if (token.len == 0) {
		report_later(r, err_new(ERR_UNAUTHORIZED, "Unauthorized"));
		return r;
	}
	value_set_str(&r->a, &spec, "token", arena_text(&r->a, token));
	create_review(r, "authentication.k8s.io", "TokenReview", "tokenreviews", &spec, on_token);
	return r;
}

struct server_review *server_review_certificate(struct agent_server *s, const struct conn *conn,
						const char *verb, const char *subresource,
						uint64_t timeout_ms, server_review_fn *then,
						void *data)
{
	struct server_review *r = make_review(s, verb, subresource, then, data);

	r->timeout_ms = timeout_ms;
	set_user_from_certificate(r, conn);
	review_access(r);
	return r;
}

struct server_review *server_review_begin(struct agent_server *s, struct http_exchange *x,
					  const char *verb, const char *subresource,
					  server_review_fn *then, void *data)
{
	const struct tls_peer *peer = conn_peer(x->conn);

	if (!peer->verified)
		return server_review_token(s, gate_find_token(http_header_get(x, "authorization")),
					   verb, subresource, then, data);
	if (!server_client_is_master(x))
		return server_review_certificate(s, x->conn, verb, subresource, 0, then, data);
	return server_review_known(s, NULL, then, data);
}

void server_review_cancel(struct server_review *r)
{
	r->then = NULL;
}
