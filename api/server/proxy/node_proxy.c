/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: requests that are served by a node's agent or by a pod (Kubernetes:
 * registry/core/pod/rest, apimachinery/pkg/util/proxy UpgradeAwareHandler).
 *
 *   barrier -> admission (webhooks) -> find the target
 *           -> connect to the agent, or through it to a pod -> forward the response
 *                                                           -> 101: splice the connections
 *
 * The agent trusts this server's certificate, so all authorization happens here. Errors of an agent
 * about a log become a Status, as in Kubernetes. A pod receives the original request without
 * headers that are meant for this server; its response is forwarded.
 *
 * A connection costs an agent a process, so that of a log is kept for the next one. If the agent has
 * closed it meanwhile, the request is repeated on a new one.
 */
#include "api/server/proxy/node_proxy.h"

#include <stdio.h>

#include "api/machinery/status.h"
#include "api/server/auth/auth.h"
#include "api/server/flow.h"
#include "api/server/proxy/proxy_headers.h"
#include "api/server/proxy/proxy_html.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/session/tunnel_service.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"
#include "base/limits.h"
#include "net/http/http_client.h"
#include "net/tls/tls.h"

#define ERROR_BODY_MAX 2048
/* For TCP and TLS together; client-go's dial timeout. A busy node needs seconds for a handshake. */
#define CONNECT_TIMEOUT_MS 30000

struct node_proxy {
	struct api_request *r;
	struct request_barrier barrier;
	struct proxy_target target;
	struct proxy_context context; /* For pods. */
	/* The connection to the pod, while it is being established. */
	struct endpoint_tunnel *tunnel;
	struct tls *tls; /* For pods that use TLS. */
	struct http_request request;
	const char *url;        /* In Go's error messages: Get "https://..." */
	int status;             /* Of the response. */
	bool passed;            /* The response is forwarded. */
	bool running;           /* on_done will be called. */
	struct buf body;        /* Of an error response. */
	struct proxy_html page; /* context NULL: the response is not an HTML page. */
	bool blocked;
};

static struct err *send_to_agent(struct node_proxy *p, bool may_reuse);

static void end_proxy(struct node_proxy *p)
{
	struct api_request *r = p->r;

	r->stream = NULL;
	tls_unref(p->tls);
	buf_deinit(&p->page.tag);
	buf_deinit(&p->body);
	request_unref(r);
}

static void fail_proxy(struct node_proxy *p, struct err *e)
{
	respond_error(p->r, e);
	end_proxy(p);
}

/* ---- response ---- */

/* Converts the agent's error to a Status (GenericHttpResponseChecker). */
static struct err *agent_error(struct node_proxy *p)
{
	const char *text = arena_strndup(
		p->r->a, p->body.len == 0 ? "" : (const char *)p->body.data, p->body.len);

	if (p->status == 400)
		return err_new(ERR_BAD_REQUEST, "%s", text);
	if (p->status == 404)
		return status_new(ERR_NOT_FOUND, 404, "NotFound", 0,
				  "the server could not find the requested resource ( %s %s)",
				  p->r->at.resource, p->r->at.name);
	if (p->status == 501)
		return err_new(ERR_UNIMPLEMENTED, "%s", text);
	return status_new(ERR_INTERNAL, 500, "InternalError", 0, "Internal error occurred: %s",
			  text);
}

/* The pod does not exist or does not speak HTTP. */
static struct err *pod_error(const char *why)
{
	return err_new(ERR_UNAVAILABLE, "error trying to reach service: %s", why);
}

static void begin_response(struct node_proxy *p, int status, const struct http_header *headers,
			   size_t n)
{
	struct api_request *r = p->r;
	struct http_header of_agent[] = {
		{ BYTES_STR("content-type"), BYTES_STR("text/plain") },
		{ BYTES_STR("cache-control"), BYTES_STR("no-cache, private") },
	};
	struct proxy_headers out = { of_agent, ARRAY_SIZE(of_agent) };

	for (size_t i = 0; i < n; i++) {
		if (bytes_eq_str(headers[i].name, "content-type"))
			of_agent[0].value = headers[i].value;
	}
	if (p->target.pod.pod != NULL)
		out = proxy_headers_response(r->a, &p->context, headers, n);
	if (p->target.pod.pod != NULL && proxy_is_page(headers, n) &&
	    strcmp(r->x->method, "HEAD") != 0) {
		p->page.context = &p->context;
		proxy_drop_length(&out);
	}
	if (proxy_needs_sandbox(r->x->headers, r->x->header_count))
		http_add_header(r->x, "content-security-policy", BYTES_STR("sandbox"));
	r->answered = true;
	http_respond(r->x, status, out.items, out.count, false);
}

static void on_header(struct http_request *request, int status, const struct http_header *headers,
		      size_t n)
{
	struct node_proxy *p = container_of(request, struct node_proxy, request);

	p->status = status;
	/* Only errors about a log become a Status: a client that requested an upgrade gets the
	 * agent's response. */
	p->passed = status < 300 || strcmp(p->r->at.resource, "nodes") == 0 ||
		    strcmp(p->r->at.subresource, "log") != 0;
	if (p->passed && p->r->x != NULL)
		begin_response(p, status, headers, n);
}

/* False: the client's socket is full. */
static bool forward_part(struct node_proxy *p, struct bytes part)
{
	scoped_buf changed = { 0 };

	if (p->page.context == NULL)
		return http_write(p->r->x, part);
	proxy_html_feed(&p->page, part, &changed);
	return changed.len == 0 || http_write(p->r->x, buf_bytes(&changed));
}

static void end_response(struct node_proxy *p)
{
	scoped_buf rest = { 0 };

	proxy_html_end(&p->page, &rest);
	if (rest.len > 0)
		http_write(p->r->x, buf_bytes(&rest));
	http_end(p->r->x, NULL, 0);
}

static void on_body(struct http_request *request, struct bytes part)
{
	struct node_proxy *p = container_of(request, struct node_proxy, request);

	if (!p->passed) {
		buf_add(&p->body, part.data,
			min(part.len, ERROR_BODY_MAX - min(p->body.len, (size_t)ERROR_BODY_MAX)));
	} else if (p->r->x != NULL && !forward_part(p, part) && !p->blocked) {
		p->blocked = true;
		http_request_pause(&p->request);
	}
}

static void on_done(struct http_request *request, const struct err *e)
{
	struct node_proxy *p = container_of(request, struct node_proxy, request);
	struct api_request *r = p->r;

	p->running = false;
	if (e != NULL && r->x != NULL && http_request_is_stale(request, e)) {
		struct err *failure = send_to_agent(p, false);

		if (failure != NULL)
			fail_proxy(p, failure);
		return;
	}
	if (e == NULL && p->passed && r->x != NULL)
		end_response(p);
	else if (e == NULL && !p->passed)
		respond_error(r, agent_error(p));
	else if (e != NULL && p->status == 0 && p->target.pod.pod != NULL)
		respond_error(r, pod_error(e->message));
	else if (e != NULL && p->status == 0)
		respond_error(r,
			      err_because(e->cause, status_new(ERR_INTERNAL, 500, "InternalError",
							       0, "%s: %s", p->url, e->message)));
	else if (r->x != NULL)
		http_abort(r->x); /* Shows the client that the response is incomplete. */
	end_proxy(p);
}

/* Headers of an upgrade that are forwarded. From a pod, all of them. */
static bool is_forwarded(const struct node_proxy *p, struct bytes name)
{
	static const char *const of_agent[] = { "upgrade", "sec-websocket-accept",
						"sec-websocket-protocol",
						"x-stream-protocol-version" };

	if (p->target.pod.pod != NULL)
		return !bytes_eq_str(name, "connection");
	for (size_t i = 0; i < ARRAY_SIZE(of_agent); i++) {
		if (bytes_eq_str(name, of_agent[i]))
			return true;
	}
	return false;
}

static void on_upgraded(struct http_request *request, const struct http_header *headers, size_t n,
			struct conn *conn, struct bytes rest)
{
	struct node_proxy *p = container_of(request, struct node_proxy, request);
	struct http_header *out = arena_alloc(p->r->a, (n + 1) * sizeof(*out));
	struct conn *client = NULL;
	struct bytes early = BYTES(NULL, 0);
	size_t count = 0;

	p->running = false;
	for (size_t i = 0; i < n; i++) {
		if (is_forwarded(p, headers[i].name))
			out[count++] = headers[i];
	}
	if (p->r->x != NULL)
		client = http_upgrade(p->r->x, out, count, &early);
	api_splice(p->r->server, p->r, client, conn, early, rest);
	if (client == NULL)
		respond_error(p->r, err_new(ERR_BAD_REQUEST, "Upgrade request required"));
	p->r->answered = true;
	end_proxy(p);
}

static void on_client_writable(struct api_request *r)
{
	struct node_proxy *p = r->stream;

	if (!p->blocked)
		return;
	p->blocked = false;
	http_request_resume(&p->request);
}

static void on_client_gone(struct api_request *r)
{
	struct node_proxy *p = r->stream;

	if (p->running)
		http_request_cancel(&p->request);
	if (p->tunnel != NULL)
		endpoint_tunnel_cancel(p->tunnel);
}

/* ---- request ---- */

static const struct http_request_ops request_ops = {
	.on_header = on_header, .on_body = on_body, .on_done = on_done, .on_upgraded = on_upgraded
};

static const char *const passed_on[] = { "connection",
					 "upgrade",
					 "content-type",
					 "accept",
					 "sec-websocket-key",
					 "sec-websocket-version",
					 "sec-websocket-protocol",
					 "x-stream-protocol-version" };

static size_t copy_headers(struct api_request *r, struct http_header *to, size_t capacity)
{
	size_t n = 0;

	for (size_t i = 0; i < r->x->header_count && n < capacity; i++) {
		for (size_t j = 0; j < ARRAY_SIZE(passed_on); j++) {
			if (bytes_eq_str(r->x->headers[i].name, passed_on[j]))
				to[n++] = r->x->headers[i];
		}
	}
	return n;
}

/* The response may take any time, so the request no longer counts for flow control. */
static void wait_for_response(struct node_proxy *p)
{
	struct api_request *r = p->r;

	r->stream = p;
	r->on_writable = on_client_writable;
	r->on_gone = on_client_gone;
	flow_leave(r);
}

static void use_pool(struct node_proxy *p, const char *address, bool may_reuse)
{
	struct http_request *request = &p->request;

	request->pool = &p->r->server->pool;
	request->pool_key = address;
	if (may_reuse)
		request->reused = http_pool_take(request->pool, request->tls, address);
	/* There is no connect that would time out if the node has gone. */
	if (request->reused != NULL)
		conn_set_liveness(request->reused, CONN_LIVENESS_OF_STREAMS);
}

static struct err *send_to_agent(struct node_proxy *p, bool may_reuse)
{
	struct api_request *r = p->r;
	const struct proxy_target *t = &p->target;
	const char *text = arena_address(r->a, t->host, t->port);
	struct http_header headers[16];

	p->url = arena_printf(r->a, "%s \"https://%s%s\"",
			      strcmp(r->x->method, "POST") == 0 ? "Post" : "Get", text, t->path);
	p->request = (struct http_request){
		.tls = r->server->config.agents,
		.server_name = t->host,
		.method = r->x->method,
		.path = t->path,
		.headers = headers,
		.header_count = copy_headers(r, headers, ARRAY_SIZE(headers)),
		.body = buf_bytes(&r->body),
		.connect_timeout_ms = CONNECT_TIMEOUT_MS,
		.ops = &request_ops,
	};
	if (t->tunnel_of != NULL) {
		p->request.connect_timeout_ms = (uint64_t)LIMIT_HANDSHAKE_MS;
		TRY(tunnel_service_dial(r->server, t->tunnel_of, &p->request.connected));
	} else {
		TRY(address_parse(text, &p->request.to));
		if (strcmp(r->at.subresource, "log") == 0)
			use_pool(p, text, may_reuse);
	}
	TRY(http_request_start(r->loop, &p->request));
	p->running = true;
	return NULL;
}

/* ---- requests to a pod ---- */

static struct err *send_to_pod(struct node_proxy *p, int connected)
{
	struct api_request *r = p->r;
	struct http_exchange *x = r->x;
	struct proxy_headers headers;

	p->context = (struct proxy_context){
		.prefix = arena_strndup(r->a, (const char *)x->path.data,
					node_location_prefix(x->path, true)),
		.path = p->target.path,
		.client = x->conn == NULL ? "" : arena_strdup(r->a, conn_remote(x->conn)),
		.host = BYTES(arena_dup(r->a, x->authority.data, x->authority.len),
			      x->authority.len),
	};
	headers = proxy_headers_request(r->a, &p->context, x->headers, x->header_count);
	p->request = (struct http_request){
		.connected = connected,
		.tls = p->tls,
		.host = (const char *)p->context.host.data,
		.method = x->method,
		.path = p->target.path,
		.headers = headers.items,
		.header_count = headers.count,
		.body = buf_bytes(&r->body),
		.ops = &request_ops,
	};
	TRY(http_request_start(r->loop, &p->request));
	p->running = true;
	return NULL;
}

static void on_tunnel(void *data, int connected, const struct err *e)
{
	struct node_proxy *p = data;
	struct err *error = NULL;

	p->tunnel = NULL;
	if (e != NULL) {
		error = pod_error(e->message);
	} else if (p->r->x == NULL) {
		endpoint_tunnel_drop(connected);
		error = err_new(ERR_CANCELED, "the client disconnected");
	} else {
		error = send_to_pod(p, connected);
	}
	if (error != NULL)
		fail_proxy(p, error);
}

/* A GET that opens a stream requires the right to create, like the POST (KEP-2862,
 * AuthorizePodWebsocketUpgradeCreatePermission). For nodes/proxy that is an upgrade, which could
 * reach /exec. */
static struct err *check_stream(struct api_request *r)
{
	bool proxy = strcmp(r->at.subresource, "proxy") == 0;
	bool opens = proxy ? strcmp(r->at.resource, "nodes") == 0 &&
				     http_header_get(r->x, "upgrade").data != NULL
			   : strcmp(r->at.subresource, "log") != 0;
	struct attributes at = r->at;
	const char *reason;

	if (strcmp(r->at.verb, "get") != 0 || !opens)
		return NULL;
	at.verb = "create";
	if (api_authorize(r->server, &r->user, &at, r->a, &reason) == DECISION_ALLOW)
		return NULL;
	return forbidden_error(&r->user, &at, reason);
}

static struct err *admit_connect(struct api_request *r)
{
	struct admission ad = { .r = r, .operation = OPERATION_CONNECT };
	const char *path = r->at.path;

	if (strcmp(r->at.subresource, "log") == 0)
		return NULL;
	if (strcmp(r->at.subresource, "proxy") == 0)
		path += node_location_prefix(BYTES_STR(path), r->at.ns[0] != '\0');
	r->object = node_location_options(r->a, r->type, &r->query, path);
	TRY(api_admit_mutate(&ad));
	return api_admit_validate(&ad);
}

static struct err *connect_pod(struct node_proxy *p)
{
	static const char *const alpn[] = { "http/1.1", NULL };
	/* Accepts any certificate, as Kubernetes does: the agent ensures that it is this pod. */
	const struct tls_config any = { .any_peer = true, .alpn = alpn };

	if (p->target.tls)
		TRY(tls_open(&any, &p->tls));
	TRY(endpoint_tunnel_begin(p->r, &p->target.pod, on_tunnel, p, &p->tunnel));
	wait_for_response(p);
	return NULL;
}

/* Relative links in a page need a path that ends with a slash (proxyRedirectsforRootPath). */
static bool needs_slash(const struct api_request *r)
{
	struct bytes path = r->x->path;
	size_t before = node_location_prefix(path, r->at.ns[0] != '\0');

	return strcmp(r->at.subresource, "proxy") == 0 && strcmp(r->at.verb, "get") == 0 &&
	       (before == path.len || path.data[before] == '?') &&
	       http_header_get(r->x, "upgrade").len == 0;
}

static void redirect_to_slash(struct api_request *r)
{
	struct bytes path = r->x->path;
	int before = (int)node_location_prefix(path, r->at.ns[0] != '\0');
	const struct http_header location = {
		BYTES_STR("location"),
		BYTES_STR(arena_printf(r->a, "%.*s/%.*s", before, (const char *)path.data,
				       (int)path.len - before, (const char *)path.data + before))
	};

	r->answered = true;
	http_respond(r->x, 301, &location, 1, true);
}

/* The agent refuses streams beyond its limit, whoever has opened them. */
static struct err *take_stream(struct node_proxy *p)
{
	struct api_request *r = p->r;
	const char *node = p->target.pod.pod != NULL ? p->target.pod.node : p->target.host;

	if (node == NULL || flow_take(r, arena_printf(r->a, "node %s", node), LIMIT_SERVER_STREAMS,
				      &r->flow.stream))
		return NULL;
	return flow_error("Too many streams to node %s", node);
}

static struct err *connect_target(struct node_proxy *p)
{
	struct api_request *r = p->r;

	TRY(proxy_target_find(r, &p->target));
	if (needs_slash(r)) {
		redirect_to_slash(r);
		end_proxy(p);
		return NULL;
	}
	TRY(take_stream(p));
	if (p->target.pod.pod != NULL)
		return connect_pod(p);
	if (p->target.host == NULL) { /* The log of a pod without a node is empty. */
		respond_bytes(r, 200, "text/plain", BYTES_STR(""));
		end_proxy(p);
		return NULL;
	}
	TRY(send_to_agent(p, true));
	wait_for_response(p);
	return NULL;
}

static struct err *start_proxy(struct node_proxy *p);

static void on_webhooks_done(void *data, bool again, struct err *e)
{
	struct node_proxy *p = data;

	if (e == NULL && p->r->x == NULL)
		e = err_new(ERR_CANCELED, "the client disconnected while webhooks were called");
	if (e == NULL)
		e = again ? start_proxy(p) : connect_target(p);
	if (e != NULL)
		fail_proxy(p, e);
}

static struct err *start_proxy(struct node_proxy *p)
{
	struct err *e;

	TRY(check_stream(p->r));
	e = admit_connect(p->r);
	if (webhooks_wait(p->r, e)) {
		err_free(e);
		webhooks_call(p->r, on_webhooks_done, p);
		return NULL;
	}
	TRY(e);
	return connect_target(p);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct node_proxy *p = container_of(b, struct node_proxy, barrier);
	struct err *error;

	if (p->r->x == NULL) {
		end_proxy(p);
		return;
	}
	error = e != NULL ? api_read_error(p->r, e) : start_proxy(p);
	if (error != NULL)
		fail_proxy(p, error);
}

void node_proxy_run(struct api_request *r)
{
	struct node_proxy *p;

	if (r->server->config.agents == NULL) {
		respond_error(
			r, err_new(ERR_UNIMPLEMENTED, "this server has no connection to agents"));
		return;
	}
	p = ARENA_NEW(r->a, struct node_proxy);
	p->r = request_ref(r);
	request_await_revision(r, &p->barrier, 0, on_barrier);
}
