/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: forwards requests to aggregated API servers (kube-aggregator, pkg/apiserver/handler_proxy).
 *
 *   service -> external name -> address ----------> request, with what the client has sent
 *           -> endpoint -> pod -> its agent ------>   <-> parts of both bodies, with back-pressure
 *                       -> other address --------->   101 -> splice of both connections
 *
 * A GET uses an idle connection to its endpoint if there is one. Other requests cannot be repeated
 * if the server has just closed that connection, so they get a new one.
 *
 * Failure modes: no endpoint, no connection, a refused certificate (503); no response in time (504);
 * a redirect (502); too many requests at one server (429). None of them occupies flow control, so a server
 * that does not respond delays no other requests.
 */
#include "api/server/aggregate/aggregate.h"

#include "api/server/flow.h"
#include "api/server/local.h"
#include "api/server/proxy/endpoint.h"
#include "api/server/proxy/proxy_headers.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"
#include "base/limits.h"
#include "base/log.h"
#include "net/conn/name_lookup.h"
#include "net/http/http_client.h"

#define LOG_COMPONENT  "api"
#define LOG_PAUSE_MS   1000
#define CONNECT_MS     30000 /* For TCP and TLS together; client-go's dial timeout. */
#define DISCOVERY_MS   5000
#define RESPONSE_MS    60000 /* --request-timeout of kube-apiserver */
#define EARLY_BODY_MAX ((size_t)64 * 1024)

struct forwarding {
	struct api_request *r;
	struct backend *backend;
	struct http_request request;
	struct endpoint_tunnel *tunnel; /* Set while it is being established. */
	struct request_later begin;
	struct request_timer deadline;
	const char *server_name, *pool_key;
	const char *timeout; /* Why it was cancelled; NULL: it was not. */
	bool looking, running;
	bool repeated;   /* An idle connection was found closed. */
	bool answered;   /* The response has begun. */
	bool redirected; /* The server's response was a redirect, which the client does not get. */
	bool full;       /* The client waits until the server has read. */
	bool blocked;    /* The server waits until the client has read. */
};

static void on_begin(struct request_later *later);

static void end_forwarding(struct forwarding *f)
{
	struct api_request *r = f->r;

	if (f->looking || f->running || f->tunnel != NULL)
		return;
	r->stream = NULL;
	if (f->full && r->x != NULL)
		http_resume(r->x);
	loop_timer_stop(&f->deadline.plain);
	backend_unref(f->backend);
	request_unref(r);
}

/* Like http.Error of Go: clients see the status, people the text. */
static void respond_text(struct api_request *r, int status, const char *text)
{
	const char *line = arena_printf(r->a, "%s\n", text);
	const struct http_header headers[] = {
		{ BYTES_STR("content-type"), BYTES_STR("text/plain; charset=utf-8") },
		{ BYTES_STR("x-content-type-options"), BYTES_STR("nosniff") },
	};

	if (r->x == NULL)
		return;
	r->answered = true;
	http_respond(r->x, status, headers, ARRAY_SIZE(headers), false);
	http_write(r->x, BYTES_STR(line));
	http_end(r->x, NULL, 0);
}

static void respond_failure(struct forwarding *f, const char *why)
{
	struct api_request *r = f->r;

	if (f->timeout != NULL)
		respond_error(r, status_new(ERR_TIMEOUT, 504, "Timeout", 0, "%s", f->timeout));
	else if (f->redirected)
		respond_text(
			r, 502,
			"the backend attempted to redirect this request, which is not permitted");
	else
		respond_text(r, 503,
			     arena_printf(r->a, AGGREGATE_UNREACHABLE "%s",
					  webhook_call_error(r->a, why)));
}

/* ---- response ---- */

static void on_header(struct http_request *request, int status, const struct http_header *headers,
		      size_t n)
{
	struct forwarding *f = container_of(request, struct forwarding, request);
	struct forward_headers out;

	loop_timer_stop(&f->deadline.plain);
	/* The client would follow it with its credentials (CVE-2022-3172). */
	if (status / 100 == 3 && proxy_header_find(headers, n, "location").len > 0) {
		f->redirected = true;
		http_request_cancel(request);
		return;
	}
	f->answered = true;
	if (f->r->x == NULL)
		return;
	if (proxy_needs_sandbox(f->r->x->headers, f->r->x->header_count))
		http_add_header(f->r->x, "content-security-policy", BYTES_STR("sandbox"));
	out = forward_headers_response(f->r->a, headers, n, false);
	f->r->answered = true;
	http_respond(f->r->x, status, out.items, out.count, false);
}

static void on_response_part(struct http_request *request, struct bytes part)
{
	struct forwarding *f = container_of(request, struct forwarding, request);

	if (f->r->x != NULL && !http_write(f->r->x, part) && !f->blocked) {
		f->blocked = true;
		http_request_pause(request);
	}
}

static void on_done(struct http_request *request, const struct err *e)
{
	struct forwarding *f = container_of(request, struct forwarding, request);
	struct api_request *r = f->r;

	f->running = false;
	if (http_request_is_stale(request, e)) {
		f->repeated = f->looking = true;
		request_later(r, &f->begin, on_begin);
	} else if (r->x != NULL && f->answered && e == NULL) {
		http_end(r->x, NULL, 0);
	} else if (r->x != NULL && f->answered) {
		http_abort(r->x); /* Shows the client that the response is incomplete. */
	} else if (r->x != NULL) {
		respond_failure(f, e == NULL ? "EOF" : e->message);
	}
	end_forwarding(f);
}

static void on_upgraded(struct http_request *request, const struct http_header *headers, size_t n,
			struct conn *conn, struct bytes rest)
{
	struct forwarding *f = container_of(request, struct forwarding, request);
	struct forward_headers out = forward_headers_response(f->r->a, headers, n, true);
	struct bytes early = BYTES(NULL, 0);
	struct conn *client = NULL;

	f->running = false;
	if (f->r->x != NULL)
		client = http_upgrade(f->r->x, out.items, out.count, &early);
	api_splice(f->r->server, f->r, client, conn, early, rest);
	if (client == NULL)
		respond_error(f->r, err_new(ERR_BAD_REQUEST, "Upgrade request required"));
	f->r->answered = true;
	end_forwarding(f);
}

static void on_request_writable(struct http_request *request)
{
	struct forwarding *f = container_of(request, struct forwarding, request);

	if (!f->full || f->r->x == NULL)
		return;
	f->full = false;
	http_resume(f->r->x);
}

/* ---- the client ---- */

static void on_client_writable(struct api_request *r)
{
	struct forwarding *f = r->stream;

	if (!f->blocked)
		return;
	f->blocked = false;
	http_request_resume(&f->request);
}

static void cancel_forwarding(struct forwarding *f)
{
	if (f->running)
		http_request_cancel(&f->request);
	if (f->tunnel != NULL)
		endpoint_tunnel_cancel(f->tunnel);
}

static void on_client_gone(struct api_request *r)
{
	cancel_forwarding(r->stream);
}

static void hold_client(struct forwarding *f)
{
	if (f->full)
		return;
	f->full = true;
	http_pause(f->r->x);
}

static void on_request_part(struct api_request *r, struct bytes part)
{
	struct forwarding *f = r->stream;

	if (f == NULL || f->answered)
		return;
	if (f->running) {
		if (!http_request_write(&f->request, part))
			hold_client(f);
		return;
	}
	buf_add(&r->body, part.data, part.len);
	if (r->body.len > EARLY_BODY_MAX)
		hold_client(f);
}

static void on_request_end(struct api_request *r)
{
	struct forwarding *f = r->stream;

	r->ended = true;
	if (f != NULL && f->running)
		http_request_end(&f->request);
}

/* ---- connecting ---- */

/* One of `to`, `connected` and `reused` is set. */
static struct err *send_request(struct forwarding *f, const struct address *to, int connected,
				struct conn *reused)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_response_part,
						     .on_done = on_done,
						     .on_upgraded = on_upgraded,
						     .on_writable = on_request_writable };
	struct api_request *r = f->r;
	const struct backend *b = f->backend;
	struct http_exchange *x = r->x;
	struct forward_headers headers =
		forward_headers_request(r->a, &r->user, x->conn == NULL ? "" : conn_remote(x->conn),
					x->headers, x->header_count);

	/* So the events of both servers have one id. */
	for (size_t i = 0; i < x->extra_count && http_header_get(x, "audit-id").len == 0; i++) {
		if (bytes_eq_str(x->extra[i].name, "audit-id"))
			headers.items[headers.count++] = x->extra[i];
	}
	f->request = (struct http_request){
		.connected = connected,
		.tls = b->tls,
		.reused = reused,
		.pool = &r->server->pool,
		.pool_key = f->pool_key,
		.server_name = f->server_name,
		.host = arena_printf(r->a, "%s:%u", f->server_name, (unsigned)b->port),
		.method = x->method,
		.path = arena_text(r->a, x->path),
		.headers = headers.items,
		.header_count = headers.count,
		.body = buf_bytes(&r->body),
		.streams = !r->ended,
		.body_length = x->content_length,
		.connect_timeout_ms = CONNECT_MS,
		.ops = &ops,
	};
	if (to != NULL)
		f->request.to = *to;
	TRY(http_request_start(r->loop, &f->request));
	f->running = true;
	buf_deinit(&r->body);
	on_request_writable(&f->request);
	return NULL;
}

/* The address is known or could not be found. */
static void continue_forwarding(struct forwarding *f, const struct address *to, int connected,
				struct conn *reused, const struct err *e)
{
	struct err *failure = NULL;

	if (f->r->x == NULL || f->timeout != NULL || e != NULL) {
		if (connected != 0)
			endpoint_tunnel_drop(connected);
		respond_failure(f, e == NULL ? "" : e->message);
		end_forwarding(f);
		return;
	}
	failure = send_request(f, to, connected, reused);
	if (failure != NULL) {
		respond_failure(f, failure->message);
		err_free(failure);
		end_forwarding(f);
	}
}

static void on_address(void *data, const struct address *to, const struct err *e)
{
	struct forwarding *f = data;

	f->looking = false;
	continue_forwarding(f, to, 0, NULL, e);
}

static void on_tunnel(void *data, int connected, const struct err *e)
{
	struct forwarding *f = data;

	f->tunnel = NULL;
	continue_forwarding(f, NULL, connected, NULL, e);
}

static struct conn *take_connection(struct forwarding *f)
{
	struct api_request *r = f->r;

	if (f->repeated || strcmp(r->x->method, "GET") != 0 || !r->ended || r->body.len > 0)
		return NULL;
	return http_pool_take(&r->server->pool, f->backend->tls, f->pool_key);
}

static struct err *connect_backend(struct forwarding *f)
{
	struct api_request *r = f->r;
	const struct backend *b = f->backend;
	const char *external = NULL;
	struct conn *reused;
	struct value service;
	struct endpoint at = { 0 };

	TRY(endpoint_service(r, b->ns, b->service, &service));
	if (value_is(value_path(&service, "spec.type"), "ExternalName")) {
		external = value_cstr(r->a, value_path(&service, "spec.externalName"));
		f->pool_key = arena_printf(r->a, "%s %s", f->server_name, external);
	} else {
		TRY(endpoint_of_service(r, &service, b->port, &at));
		f->pool_key = endpoint_pool_key(r->a, &at, f->server_name);
	}
	reused = take_connection(f);
	if (reused != NULL) {
		continue_forwarding(f, NULL, 0, reused, NULL);
	} else if (external != NULL) {
		TRY(name_lookup(r->loop, external, b->port, on_address, f));
		f->looking = true;
	} else if (at.pod != NULL) {
		return endpoint_tunnel_begin(r, &at, on_tunnel, f, &f->tunnel);
	} else {
		continue_forwarding(f, &at.address, 0, NULL, NULL);
	}
	return NULL;
}

/* As in Kubernetes, the client is not told the cause. */
static void respond_unresolved(struct forwarding *f, const struct err *e)
{
	uint64_t now_ms = loop_now_ms(f->r->loop);

	if (now_ms >= f->backend->quiet_until_ms) {
		f->backend->quiet_until_ms = now_ms + LOG_PAUSE_MS;
		log_warn("cannot reach the server of an aggregated API",
			 LOG_STR("name", f->backend->name), LOG_ERR(e));
	}
	respond_text(f->r, 503, "service unavailable");
}

/* Runs at the end of the turn, when it is known whether the request has a body. */
static void on_begin(struct request_later *later)
{
	struct forwarding *f = container_of(later, struct forwarding, begin);
	scoped_err struct err *e = NULL;

	f->looking = false;
	if (f->r->x == NULL || f->timeout != NULL) {
		respond_failure(f, "");
		end_forwarding(f);
		return;
	}
	e = connect_backend(f);
	if (e != NULL) {
		respond_unresolved(f, e);
		end_forwarding(f);
	}
}

static void on_deadline(struct request_timer *timer)
{
	struct forwarding *f = container_of(timer, struct forwarding, deadline);

	f->timeout = "Timeout: request did not complete within the allotted timeout";
	cancel_forwarding(f);
}

/* ---- taking requests ---- */

/* Discovery must be fast for all clients. Streams have no deadline. */
static uint64_t deadline_of(const struct api_request *r)
{
	if (strcmp(r->at.verb, "watch") == 0 ||
	    proxy_headers_upgrade(r->x->headers, r->x->header_count))
		return 0;
	return r->at.is_resource ? RESPONSE_MS : DISCOVERY_MS;
}

static void begin_forwarding(struct api_request *r, struct backend *b)
{
	struct forwarding *f = ARENA_NEW(r->a, struct forwarding);
	uint64_t deadline_ms = deadline_of(r);

	f->r = request_ref(r);
	f->backend = b;
	r->stream = f;
	r->on_writable = on_client_writable;
	r->on_gone = on_client_gone;
	r->on_part = on_request_part;
	r->on_last_part = on_request_end;
	flow_leave(r);
	request_timer_init(&f->deadline, r, on_deadline);
	if (deadline_ms > 0)
		loop_timer_start(&f->deadline.plain, deadline_ms);
	f->server_name = arena_printf(r->a, "%s.%s.svc", b->service, b->ns);
	f->looking = true;
	request_later(r, &f->begin, on_begin);
}

bool aggregate_take(struct api_request *r)
{
	const struct api_local *local = api_local_of(r);
	const char *named = local == NULL ? NULL : local->api_service;
	struct backend *b = named != NULL ? backend_of_service(r->server, named)
					  : backend_of_path(r->server, r->at.path);

	if (b == NULL && named == NULL)
		return false;
	if (b == NULL || (!b->available && named == NULL)) {
		respond_text(r, 503, "service unavailable");
	} else if (b->invalid != NULL) {
		respond_text(r, 500, b->invalid->message);
	} else if (!flow_take(r, arena_printf(r->a, "apiservice %s", b->name),
			      LIMIT_AGGREGATED_REQUESTS, &r->flow.stream)) {
		respond_error(r, flow_error("Too many requests to the server of %s", b->name));
	} else {
		begin_forwarding(r, b);
		return true;
	}
	backend_unref(b);
	return true;
}
