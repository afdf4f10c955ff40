/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the server of the API port; dispatches requests.
 *
 * Health and version need no authentication. gRPC calls go to the services State, Agent and Join,
 * tunnels of nodes to their service, everything else to the pipeline.
 */
#include <stdio.h>

#include "api/server/aggregate/aggregate.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/lasting_rights.h"
#include "api/server/custom_kinds.h"
#include "api/server/fairness/fairness.h"
#include "api/server/login/login.h"
#include "api/server/verbs/event_cache.h"
#include "api/server/verbs/list_pieces.h"
#include "api/server/verbs/pod_index.h"
#include "api/server/dashboard/dashboard.h"
#include "api/server/documents.h"
#include "api/server/server_impl.h"
#include "api/server/join/join_service.h"
#include "api/server/orders/service.h"
#include "api/server/session/session.h"
#include "api/server/session/tunnel_service.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"
#include "base/limits.h"
#include "base/rand.h"
#include "net/http/http_guard.h"
#include "net/http/http_work.h"

bool api_peer_is_master(const struct tls_peer *peer)
{
	if (!peer->verified)
		return false;
	for (size_t i = 0; i < peer->organization_count; i++) {
		if (strcmp(peer->organizations[i], "system:masters") == 0)
			return true;
	}
	return false;
}

/* The HTTP status with which the caller is refused; 0: it is authenticated. */
static int check_caller(struct api_request *r)
{
	scoped_err struct err *e = api_authenticate(r);

	if (e != NULL && e->code == ERR_UNAVAILABLE)
		return 503;
	return e != NULL || user_in_group(&r->user, "system:unauthenticated") ? 401 : 0;
}

static bool has_large_messages(struct api_request *r)
{
	if (bytes_has_prefix(r->x->path, BYTES_STR("/tripod.v1.Agent/")))
		return user_node_name(&r->user) != NULL ||
		       user_in_group(&r->user, "system:masters");
	return bytes_has_prefix(r->x->path, BYTES_STR(MAINTENANCE_PATH)) &&
	       api_has_all_rights(r->server, &r->user, r->a);
}

/* gRPC's reflection and health services have no authorization, so anonymous callers are refused
 * here. State and Join check their callers themselves. Only agents, administrators and
 * authenticated callers of Apply send large messages. */
static void serve_call(struct api_server *s, struct http_exchange *x)
{
	struct api_request r = { .server = s, .x = x, .loop = x->loop, .a = &x->arena };
	int refusal;

	if (bytes_eq_str(x->path, "/tripod.v1.State/Apply") && check_caller(&r) == 0) {
		grpc_serve(s->grpc, x);
	} else if (bytes_has_prefix(x->path, BYTES_STR("/tripod.v1.State/")) ||
		   bytes_has_prefix(x->path, BYTES_STR("/tripod.v1.Join/"))) {
		grpc_serve_limited(s->grpc, x, (size_t)LIMIT_GRPC_API_MESSAGE_BYTES);
	} else if ((refusal = check_caller(&r)) != 0) {
		/* gRPC clients see UNAUTHENTICATED or UNAVAILABLE. */
		http_reply(x, refusal, "text/plain",
			   BYTES_STR(refusal == 401 ? "Unauthorized\n" : "Service Unavailable\n"));
	} else if (has_large_messages(&r)) {
		http_claim(x, HTTP_READER_PATIENT);
		grpc_serve(s->grpc, x);
	} else {
		grpc_serve_limited(s->grpc, x, (size_t)LIMIT_GRPC_API_MESSAGE_BYTES);
	}
}

static void serve_backups(struct api_server *s, struct http_exchange *x)
{
	struct api_request r = { .server = s, .x = x, .loop = x->loop, .a = &x->arena };
	const int refusal = check_caller(&r);

	if (refusal != 0)
		http_reply(x, refusal, "text/plain", BYTES_STR(""));
	else
		api_backups_serve(s, x);
}

/* The id by which a client finds its request in an audit log: taken from the request, else
 * generated. */
static void set_audit_id(struct http_exchange *x)
{
	struct bytes id = http_header_get(x, "audit-id");

	if (id.len == 0)
		id = BYTES_STR(arena_uuid(&x->arena));
	http_add_header(x, "audit-id", id);
}

/* Returns whether the exchange is set aside, and has its response. */
static bool refuse_exchange(struct http_exchange *x, const struct work *work)
{
	scoped_err struct err *e = http_check_work(work);

	if (e != NULL)
		http_reply(x, 500, "text/plain", BYTES_STR(e->message));
	return e != NULL;
}

static void serve_client(struct api_server *s, struct http_exchange *x)
{
	HTTP_WORK(x, NULL); /* The gate may have waited. */

	if (grpc_is_call(x))
		serve_call(s, x);
	else if (api_backups_are_meant(s, x))
		serve_backups(s, x);
	else if (!dashboard_serve(s, x) && !tunnel_service_serve(s, x))
		api_request_begin(s, x);
}

static void route_client(struct api_server *s, struct http_exchange *x)
{
	HTTP_WORK(x, NULL);

	if (!grpc_is_call(x))
		set_audit_id(x);
	if (refuse_exchange(x, &work))
		return;
	if (grpc_is_call(x) || (!api_health_serve(s, x) && !dashboard_allow_masters(s, x)))
		login_gate(s, x, serve_client);
}

static void on_request(void *data, struct http_exchange *x)
{
	if (x->conn != NULL)
		route_client(data, x);
	else if (!api_backups_take_grant(data, x))
		api_request_begin(data, x);
}

/* Aggregated API servers and the store of backups have limits of their own. */
static bool is_streamed(void *data, const struct http_exchange *x)
{
	scoped_free char *path = NULL;
	struct backend *b;

	if (api_backups_are_meant(data, x))
		return true;
	if (!bytes_has_prefix(x->path, BYTES_STR("/apis/")) || strcmp(x->method, "GET") == 0)
		return false;
	path = mem_text(x->path);
	b = backend_of_path(data, path);
	backend_unref(b);
	return b != NULL;
}

static bool refuses_connection(void *data, const struct conn *conn)
{
	const struct api_server *s = data;

	return s->config.refuses != NULL && s->config.refuses(s->config.refuses_data, conn);
}

size_t api_server_abort_connections(struct api_server *s,
				    bool (*is_chosen)(void *data, const struct conn *conn),
				    void *data)
{
	return http_server_abort_connections(s->http, is_chosen, data);
}

static void on_splice_end(struct splices *splices, void *upgraded)
{
	struct api_server *s = container_of(splices, struct api_server, splices);

	if (upgraded != NULL)
		request_unref(upgraded);
	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

void api_splice(struct api_server *s, struct api_request *r, struct conn *a, struct conn *b,
		struct bytes rest_a, struct bytes rest_b)
{
	s->requests++;
	splice_begin(&s->splices, a, b, rest_a, rest_b, r == NULL ? NULL : request_ref(r));
}

struct err *api_server_open(struct loop *loop, const struct api_server_config *config,
			    struct api_server **ret)
{
	static const struct grpc_service *const services[] = {
		&api_state_service, &api_agent_service, &api_join_service, &api_maintenance_service
	};
	struct api_server *s = NEW(struct api_server);
	const struct http_server_config http = {
		.listener = { .address = config->address,
			      .tls = config->tls,
			      .shared = !config->unlimited,
			      .freebind = config->freebind },
		.also = { config->also[0], config->also[1] },
		.no_listener = config->local_only,
		.on_request = on_request,
		.is_streamed = is_streamed,
		.refuses = refuses_connection,
		.claims = true,
		.data = s,
		.too_large_json = s->too_large,
		.sees_too_large = true, /* For the audit log. */
		.name = config->local_only ? "local" : "api",
	};
	struct err *e;

	s->config = *config;
	s->loop = loop;
	snprintf(
		s->too_large, sizeof(s->too_large),
		"{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"metadata\":{},\"status\":\"Failure\","
		"\"message\":\"Request entity too large: limit is %lld\","
		"\"reason\":\"RequestEntityTooLarge\",\"code\":413}\n",
		(long long)LIMIT_HTTP_BODY_BYTES);
	s->kinds = config->kinds != NULL ? config->kinds : custom_kinds_new();
	s->pieces = list_pieces_new(loop);
	s->events = event_cache_new(loop);
	s->backlog = backlog_new(loop);
	list_init(&s->sessions);
	list_init(&s->splices.all);
	list_init(&s->watch_sockets);
	lasting_rights_init(s);
	list_init(&s->calls);
	list_init(&s->converters);
	http_pool_init(&s->pool);
	s->splices.ended = on_splice_end;
	list_init(&s->documents);
	s->grpc = grpc_server_new(services, ARRAY_SIZE(services), s);
	grpc_server_set_health(s->grpc, "", true);
	e = http_server_open(loop, &http, &s->http);
	if (e != NULL) {
		grpc_server_free(s->grpc);
		if (config->kinds == NULL)
			custom_kinds_free(s->kinds);
		backlog_free(s->backlog);
		list_pieces_free(s->pieces);
		event_cache_free(s->events);
		arena_deinit(&s->scratch);
		free(s);
		return err_wrap(e, "cannot serve the API");
	}
	*ret = s;
	return NULL;
}

/* Requests may wait for the store after the listener is closed: the last one frees the server. */
void api_server_end(struct api_server *s)
{
	const struct closing closing = s->closing;

	grpc_server_free(s->grpc);
	documents_free(&s->documents);
	policies_free(s->policies[0]);
	policies_free(s->policies[1]);
	webhooks_unref(s->webhooks[0]);
	webhooks_unref(s->webhooks[1]);
	backend_free_all(s);
	MAP_FOR(void, hash, &s->hashes)
		free(hash);
	map_deinit(&s->hashes);
	map_deinit(&s->committing);
	flow_deinit(&s->flow);
	fairness_free(s->fairness);
	backlog_free(s->backlog);
	if (s->config.kinds == NULL)
		custom_kinds_free(s->kinds);
	list_pieces_free(s->pieces);
	event_cache_free(s->events);
	pod_index_free(s->pod_index);
	arena_deinit(&s->scratch);
	free(s);
	closing_end(closing);
}

static void on_closed(void *data)
{
	struct api_server *s = data;

	s->stopping = true;
	/* These calls have no waiting request any more. The extra count keeps the server until all
	 * have ended. */
	s->requests++;
	webhook_call_end_all(s);
	/* Only now can no connection be upgraded any more. */
	tunnel_service_end_all(s);
	splice_abort_all(&s->splices);
	if (--s->requests == 0)
		api_server_end(s);
}

void api_server_close(struct api_server *s, uint64_t grace_ms, void (*closed)(void *data),
		      void *data)
{
	closing_begin(&s->closing, closed, data);
	session_end_all(s);
	http_pool_close(&s->pool, s->loop, NULL, NULL);
	splice_abort_all(&s->splices);
	watch_abort_sockets(s);
	http_server_close(s->http, grace_ms, on_closed, s);
}
