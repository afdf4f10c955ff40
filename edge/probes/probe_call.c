/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the HTTP and gRPC clients of probes and hooks.
 *
 * The response, the end of the connection or the timer determines the result, whichever is first.
 * The call is freed when its connection has ended. Redirects to the same host are followed
 * (probe_url.c), and the start of the body is awaited, since a server may send its header before its
 * work. For a probe the status counts; for a hook any response is a success. Like kubelet, HTTPS
 * does not verify the server's certificate.
 */
#include "edge/probes/probe_call.h"

#include "base/address.h"
#include "base/cause/cause.h"
#include "edge/probes/probe_headers.h"
#include "edge/probes/probe_text.h"
#include "net/grpc/grpc.h"
#include "net/http/http_client.h"
#include "net/tls/tls_old_servers.h"
#include "proto/out/grpc/health.pb-c.h"

#define BODY_MAX      10240 /* kubelet's maxRespBodyLength. */
#define REDIRECTS_MAX 10
#define CONNECT_MS    30000 /* For a hook, which has no time limit. */

struct probe_call {
	struct loop *loop;
	const struct edge_probe *probe;
	probe_done_fn *done;
	void *data;
	struct arena a;
	struct probe_peer peer;  /* Changes with each redirect. */
	struct loop_timer timer; /* The time limit, or a result that is reported later. */
	bool settled;
	enum edge_verdict verdict;
	const struct cause *cause;
	const char *reason;

	struct http_request request;
	enum {
		HTTP_NONE,
		HTTP_WAITING,    /* For the header of the response. */
		HTTP_REDIRECTED, /* `peer` is requested when the present request has ended. */
		HTTP_READING,    /* The body. */
	} http;
	int status; /* While reading. */
	struct tls *tls;
	int redirects;
	bool fallback; /* The server of an HTTPS hook answered in HTTP. */
	struct buf body;

	struct grpc_client *grpc;
	Grpc__Health__V1__HealthCheckResponse__ServingStatus serving;
};

static void finish_if_idle(struct probe_call *c)
{
	if (!c->settled || c->http != HTTP_NONE || c->grpc != NULL)
		return;
	loop_timer_stop(&c->timer);
	c->done(c->data, c->verdict, c->cause, c->reason);
	buf_deinit(&c->body);
	tls_unref(c->tls);
	arena_deinit(&c->a);
	free(c);
}

static void set_result(struct probe_call *c, enum edge_verdict verdict, const char *reason)
{
	if (c->settled)
		return;
	c->settled = true;
	c->verdict = verdict;
	c->reason = arena_strdup(&c->a, reason);
	if (c->http != HTTP_NONE)
		http_request_cancel(&c->request);
	if (c->grpc != NULL)
		grpc_client_close(c->grpc);
}

static void set_failure(struct probe_call *c, enum edge_verdict verdict, const struct cause *cause,
			const char *reason)
{
	if (!c->settled)
		c->cause = cause;
	set_result(c, verdict, reason);
}

static const struct cause *find_status_cause(int status)
{
	if (status == 401 || status == 403)
		return CAUSE(ProbeDenied);
	return status == 404 ? CAUSE(ProbePathMissing) : NULL;
}

/* ---- HTTP ---- */

static struct err *start_http(struct probe_call *c);

static bool is_hook(const struct probe_call *c)
{
	return c->probe->kind == EDGE_HTTP_HOOK;
}

/* For a redirect that is not followed. */
static void warn_with_body(struct probe_call *c)
{
	set_result(c, EDGE_WARNING,
		   arena_printf(&c->a, "Probe terminated redirects, Response body: %s",
				arena_text(&c->a, buf_bytes(&c->body))));
}

static void judge_status(struct probe_call *c, int status)
{
	if (c->fallback)
		set_result(
			c, EDGE_WARNING,
			arena_printf(&c->a,
				     "request to HTTPS lifecycle hook %s got HTTP response, retry "
				     "with HTTP succeeded",
				     arena_address(&c->a, c->peer.url.host, c->peer.url.port)));
	else if (is_hook(c) || (status >= 200 && status < 300))
		set_result(c, EDGE_SUCCESS, "");
	else if (status / 100 == 3)
		warn_with_body(c);
	else
		set_failure(c, EDGE_FAILURE, find_status_cause(status),
			    arena_printf(&c->a, "HTTP probe failed with statuscode: %d", status));
}

/* A probe without its body changes no state, unless the status shows a failure. */
static void judge_broken_body(struct probe_call *c, const char *why)
{
	if (is_hook(c) || c->status >= 400)
		judge_status(c, c->status);
	else
		set_result(c, EDGE_UNKNOWN, probe_text_cause(&c->a, &c->peer, why));
}

static const char *find_header(struct arena *a, const struct http_header *headers, size_t n,
			       const char *name)
{
	for (size_t i = 0; i < n; i++)
		if (bytes_eq_str(headers[i].name, name))
			return arena_text(a, bytes_trim(headers[i].value, " \t"));
	return "";
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	struct probe_call *c = container_of(r, struct probe_call, request);
	const char *location = find_header(&c->a, headers, n, "location");
	const char *length = find_header(&c->a, headers, n, "content-length");
	struct probe_url next;

	c->http = HTTP_READING;
	c->status = status;
	if (!probe_url_is_redirect(status) ||
	    !probe_url_follow(&c->a, &c->peer.url, BYTES_STR(location), &next) ||
	    strcmp(next.host, c->peer.url.host) != 0) {
		/* kubelet does not begin to read such a body. */
		if (is_hook(c) && strtoull(length, NULL, 10) > BODY_MAX)
			judge_status(c, status);
		return;
	}
	c->http = HTTP_REDIRECTED;
	c->peer.url = next;
	http_request_cancel(r);
	if (++c->redirects >= REDIRECTS_MAX)
		set_result(c, EDGE_FAILURE,
			   probe_text_cause(&c->a, &c->peer,
					    arena_printf(&c->a, "stopped after %d redirects",
							 REDIRECTS_MAX)));
}

static void on_body(struct http_request *r, struct bytes part)
{
	struct probe_call *c = container_of(r, struct probe_call, request);

	buf_add(&c->body, part.data, min(part.len, BODY_MAX - c->body.len));
	if (c->body.len == BODY_MAX)
		judge_status(c, c->status);
}

static void on_response_end(struct http_request *r, const struct err *e)
{
	struct probe_call *c = container_of(r, struct probe_call, request);
	scoped_err struct err *failure = NULL;

	if (c->peer.url.tls && is_hook(c) && !r->opened && e != NULL && e->code == ERR_PROTOCOL) {
		c->fallback = true;
		c->peer.url.tls = false;
		c->peer.url.authorization = NULL; /* It was meant for TLS. */
	} else if (c->http == HTTP_READING && e != NULL) {
		judge_broken_body(c, e->message);
	} else if (c->http == HTTP_READING) {
		judge_status(c, c->status);
	} else if (c->http == HTTP_WAITING && (r->status >= 200 || r->status == 101) && e != NULL &&
		   e->code == ERR_PROTOCOL) {
		/* Go accepts headers that llhttp refuses. */
		judge_status(c, r->status);
	} else if (c->http == HTTP_WAITING) {
		set_failure(c, r->opened || c->redirects > 0 ? EDGE_FAILURE : EDGE_UNREACHED,
			    probe_broken_cause(r->opened || c->redirects > 0, e),
			    probe_text_broken(&c->a, &c->peer, r->opened, e));
	}
	c->http = HTTP_NONE;
	if (!c->settled)
		failure = start_http(c);
	if (failure != NULL)
		set_result(c, EDGE_UNKNOWN, failure->message);
	finish_if_idle(c);
}

/* A redirect can change only the port, so the address that the agent has looked up remains valid. */
static const char *replace_port(struct arena *a, const char *address, int port)
{
	const char *colon = strrchr(address, ':');

	ASSERT(colon != NULL);
	return arena_printf(a, "%.*s:%d", (int)(colon - address), address, port);
}

/* Without a final dot (RFC 6066, 3). The TLS client sends no addresses. */
static const char *format_server_name(struct arena *a, const char *host)
{
	return arena_text(a, bytes_trim(BYTES_STR(host), "."));
}

static struct err *start_http(struct probe_call *c)
{
	static const struct http_request_ops ops = { on_header, on_body, on_response_end };
	const struct probe_url *url = &c->peer.url;
	const struct probe_headers headers = probe_headers_make(&c->a, c->probe, url, c->fallback);
	scoped_buf path = { 0 };

	if (url->tls && c->tls == NULL) {
		TRY(tls_open(&(struct tls_config){ .any_peer = true }, &c->tls));
		tls_allow_old_servers(c->tls);
	}
	probe_url_escape_path(BYTES_STR(url->path), &path);
	c->request = (struct http_request){
		.tls = url->tls ? c->tls : NULL,
		.server_name = format_server_name(&c->a, url->host),
		.host = headers.host,
		.headers = headers.list,
		.header_count = headers.count,
		.method = "GET",
		.path = arena_text(&c->a, buf_bytes(&path)),
		.connect_timeout_ms = is_hook(c) ? CONNECT_MS : c->probe->timeout_ms,
		.lenient = true,
		.ops = &ops,
	};
	c->peer.address = replace_port(&c->a, c->probe->address, url->port);
	TRY(address_parse(c->peer.address, &c->request.to));
	TRY(http_request_start(c->loop, &c->request));
	c->http = HTTP_WAITING;
	return NULL;
}

/* ---- grpc: grpc.health.v1.Health/Check ---- */

static void on_grpc_message(struct grpc_client_call *call, struct bytes packed)
{
	struct probe_call *c = grpc_client_call_data(call);
	Grpc__Health__V1__HealthCheckResponse *response =
		grpc__health__v1__health_check_response__unpack(NULL, packed.len, packed.data);

	if (response == NULL)
		return;
	c->serving = response->status;
	grpc__health__v1__health_check_response__free_unpacked(response, NULL);
}

static void on_grpc_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct probe_call *c = grpc_client_call_data(call);

	if (status == 0 &&
	    c->serving == GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING)
		set_result(c, EDGE_SUCCESS, "");
	else if (status == 0)
		set_result(c, EDGE_FAILURE, "service unhealthy (responded with \"NOT_SERVING\")");
	else
		set_result(c, EDGE_FAILURE,
			   probe_text_grpc(&c->a, &c->peer, status, e != NULL ? e->message : ""));
}

static void on_grpc_down(void *data, const struct err *e)
{
	struct probe_call *c = data;

	c->grpc = NULL;
	set_failure(c, EDGE_FAILURE, probe_broken_cause(false, e),
		    probe_text_broken(&c->a, &c->peer, false, e));
	finish_if_idle(c);
}

static const struct grpc_client_call_ops grpc_ops = {
	.on_message = on_grpc_message,
	.on_done = on_grpc_done,
};

static struct err *start_grpc(struct probe_call *c)
{
	struct grpc_client_config config = { .connect_timeout_ms = c->probe->timeout_ms,
					     .metadata_name = "user-agent",
					     .metadata_value = c->probe->user_agent,
					     .on_down = on_grpc_down,
					     .data = c };
	Grpc__Health__V1__HealthCheckRequest request = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;
	struct grpc_client_call *call;

	TRY(address_parse(c->probe->address, &config.address));
	TRY(grpc_client_open(c->loop, &config, &c->grpc));
	request.service = arena_strdup(&c->a, c->probe->service);
	call = grpc_client_call(c->grpc, "/grpc.health.v1.Health/Check", c->probe->timeout_ms,
				&grpc_ops, c);
	grpc_client_send(call, &request.base);
	grpc_client_half_close(call);
	return NULL;
}

/* ---- start and end ---- */

static void on_timer(struct loop_timer *timer)
{
	struct probe_call *c = container_of(timer, struct probe_call, timer);

	if (c->http == HTTP_READING)
		judge_broken_body(c, "timeout while reading the body");
	else
		set_failure(c, EDGE_FAILURE, CAUSE(ProbeTimedOut),
			    probe_text_timeout(&c->a, &c->peer));
	finish_if_idle(c);
}

static void give_up(struct probe_call *c, const char *reason)
{
	set_result(c, EDGE_UNKNOWN, reason);
	loop_timer_start(&c->timer, 0);
}

struct probe_call *probe_call_start(struct loop *loop, const struct edge_probe *probe,
				    probe_done_fn *done, void *data)
{
	const bool is_grpc = probe->kind == EDGE_GRPC_PROBE;
	struct probe_call *c = NEW(struct probe_call);
	scoped_err struct err *e = NULL;

	c->loop = loop;
	c->probe = probe;
	c->done = done;
	c->data = data;
	c->peer = (struct probe_peer){
		.protocol = is_grpc ? PROBE_BY_GRPC : PROBE_BY_HTTP,
		.url = { .tls = probe->tls,
			 .has_port = true,
			 .host = probe->host,
			 .port = probe->port,
			 .path = is_grpc ? "" : probe_url_first_path(&c->a, probe->path) },
		.address = probe->address,
		.timeout_ms = probe->timeout_ms,
	};
	loop_timer_init(&c->timer, loop, on_timer);
	if (probe->timeout_ms != 0)
		loop_timer_start(&c->timer, probe->timeout_ms);
	e = is_grpc ? start_grpc(c) : start_http(c);
	if (e != NULL)
		give_up(c, e->message);
	return c;
}

void probe_call_cancel(struct probe_call *c)
{
	give_up(c, "canceled");
}
