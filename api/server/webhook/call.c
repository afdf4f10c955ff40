/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one HTTPS request to a webhook, with TLS 1.2 or newer. It uses an idle connection if there is
 * one, and is repeated once if the webhook has closed that. New connections resume the TLS session.
 *
 *   address: IP address, host name (resolved) or service (endpoint.c) -> POST -> response
 *
 * The deadline covers all steps. The caller gets its result then; operations that cannot be
 * cancelled, such as name resolution, finish in the background, and the loop waits for them when it
 * closes. Failures: name resolution, connection, a certificate that the caBundle does not verify,
 * invalid HTTP, a response above the limit. Each is passed to `done`.
 */
#include "api/server/flow.h"
#include "api/server/proxy/endpoint.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"
#include "base/cause/cause.h"
#include "base/limits.h"
#include "base/url.h"
#include "net/conn/name_lookup.h"
#include "net/http/http_client.h"
#include "net/tls/tls_identity.h"

#define PORT_HTTPS 443LL

struct call {
	struct api_request *r;
	struct list link;        /* In the list of the server until there is a result. */
	struct webhook *webhook; /* Set until `done` is called. */
	webhook_done *done;      /* NULL once it has returned. */
	void *data;
	struct tls *tls;
	uint64_t timeout_ms;
	struct arena arena;
	const char *url, *path, *host,
		*server_name; /* URL as in error messages of Go; path and Host header. */
	const char *pool_key;
	struct buf request, response;
	int status;
	struct request_timer deadline;
	struct http_request http;
	struct endpoint_tunnel *tunnel; /* Set while the tunnel is being established. */
	struct err *error;
	struct backlog_item delivery;
	struct err *result; /* For `done`. */
	bool looking, running, reported;
	bool repeated; /* An idle connection was found closed. */
};

static struct err *begin_call(struct call *c);

static void free_if_over(struct call *c)
{
	struct api_request *r = c->r;

	if (c->done != NULL || c->looking || c->running || c->tunnel != NULL)
		return;
	tls_unref(c->tls);
	buf_deinit(&c->request);
	buf_deinit(&c->response);
	err_free(c->error);
	arena_deinit(&c->arena);
	free(c);
	request_unref(r);
}

/* Takes ownership of e and returns the error with the URL. */
static struct err *wrap_error(struct call *c, struct err *e)
{
	struct err *shown = err_new(e->code, "Post \"%s\": %s", c->url,
				    webhook_call_error(&c->arena, e->message));

	shown->cause = e->cause;
	err_free(e);
	return shown;
}

static void deliver_result(struct backlog_item *delivery)
{
	struct call *c = container_of(delivery, struct call, delivery);

	c->webhook->calls--;
	c->done(c->data, c->status, buf_bytes(&c->response), c->result);
	c->done = NULL;
	free_if_over(c);
}

/* Takes ownership of e, and may free the call. The rest of a request is as expensive as its start, and
 * a webhook may answer hundreds at once. */
static void report_result(struct call *c, struct err *e)
{
	ASSERT(!c->reported);
	c->reported = true;
	list_remove(&c->link);
	loop_timer_stop(&c->deadline.plain);
	c->result = e == NULL ? NULL : wrap_error(c, e);
	flow_run(c->r, &c->delivery, deliver_result);
}

static void give_up(struct call *c, struct err *why)
{
	if (c->running)
		http_request_cancel(&c->http);
	if (c->tunnel != NULL)
		endpoint_tunnel_cancel(c->tunnel);
	report_result(c, why);
}

static void on_deadline(struct request_timer *timer)
{
	give_up(container_of(timer, struct call, deadline),
		err_because(CAUSE(ConnectionUnanswered),
			    err_new(ERR_TIMEOUT, "context deadline exceeded")));
}

void webhook_call_end_all(struct api_server *s)
{
	while (!list_empty(&s->calls))
		give_up(container_of(s->calls.next, struct call, link),
			err_new(ERR_CANCELED, "the server is shutting down"));
}

/* ---- HTTP request ---- */

static void on_header(struct http_request *http, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(http, struct call, http)->status = status;
}

static void on_body(struct http_request *http, struct bytes part)
{
	struct call *c = container_of(http, struct call, http);

	if (c->error != NULL || c->reported)
		return;
	if (c->response.len + part.len > (size_t)LIMIT_WEBHOOK_ANSWER_BYTES) {
		c->error = err_new(ERR_TOO_LARGE, "the response is longer than %lld bytes",
				   (long long)LIMIT_WEBHOOK_ANSWER_BYTES);
		http_request_cancel(http);
		return;
	}
	buf_add(&c->response, part.data, part.len);
}

static void on_done(struct http_request *http, const struct err *e)
{
	struct call *c = container_of(http, struct call, http);
	struct err *error = c->error;

	c->running = false;
	c->error = NULL;
	if (c->reported) {
		err_free(error);
		free_if_over(c);
		return;
	}
	if (http_request_is_stale(http, e)) {
		c->repeated = true;
		error = begin_call(c);
		if (error == NULL)
			return;
	}
	if (error == NULL && e != NULL)
		error = err_copy(e);
	report_result(c, error);
}

/* One of `to`, `connected` and `reused` is set. */
static struct err *send_request(struct call *c, const struct address *to, int connected,
				struct conn *reused)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };
	const struct bytes authorization = c->webhook->credentials.authorization;
	const struct http_header headers[] = {
		{ BYTES_STR("accept"), BYTES_STR("application/json, */*") },
		{ BYTES_STR("content-type"), BYTES_STR("application/json") },
		{ BYTES_STR("user-agent"), BYTES_STR("kube-apiserver-admission") },
		{ BYTES_STR("authorization"), authorization },
	};

	c->http = (struct http_request){ .connected = connected,
					 .reused = reused,
					 .pool = &c->r->server->pool,
					 .pool_key = c->pool_key,
					 .tls = c->tls,
					 .server_name = c->server_name,
					 .host = c->host,
					 .method = "POST",
					 .path = c->path,
					 .headers = headers,
					 .header_count =
						 ARRAY_SIZE(headers) - (authorization.len == 0),
					 .body = buf_bytes(&c->request),
					 .connect_timeout_ms = c->webhook->timeout_ms,
					 .ops = &ops };
	if (to != NULL)
		c->http.to = *to;
	TRY(http_request_start(c->r->loop, &c->http));
	c->running = true;
	return NULL;
}

/* The address was resolved or failed. After the deadline the result is ignored. */
static void continue_call(struct call *c, const struct address *to, int connected,
			  const struct err *e)
{
	struct err *error = NULL;

	if (c->reported) {
		if (connected != 0)
			endpoint_tunnel_drop(connected);
		free_if_over(c);
	} else {
		error = e != NULL ? err_copy(e) : send_request(c, to, connected, NULL);
		if (error != NULL)
			report_result(c, error);
	}
}

static void on_address(void *data, const struct address *to, const struct err *e)
{
	struct call *c = data;

	c->looking = false;
	continue_call(c, to, 0, e);
}

static void on_tunnel(void *data, int connected, const struct err *e)
{
	struct call *c = data;

	c->tunnel = NULL;
	continue_call(c, NULL, connected, e);
}

/* ---- address ---- */

static struct conn *take_connection(struct call *c, const char *key)
{
	c->pool_key = key;
	return c->repeated ? NULL : http_pool_take(&c->r->server->pool, c->tls, key);
}

static const char *with_timeout(struct call *c, const char *path)
{
	return arena_printf(&c->arena, "%s?timeout=%llus", url_request_path(&c->arena, path),
			    (unsigned long long)((c->timeout_ms + 999) / 1000));
}

static struct err *begin_url(struct call *c, struct bytes text)
{
	struct url u;
	const char *wrong = url_parse(text, &u);
	struct conn *reused;
	struct address to;
	struct err *e;

	if (wrong != NULL)
		return err_new(ERR_INVALID, "Unparsable URL: %s", wrong);
	c->server_name = arena_text(&c->arena, u.host);
	c->host = arena_text(&c->arena, u.authority);
	c->path = with_timeout(c, arena_text(&c->arena, u.path));
	c->url = arena_printf(&c->arena, "https://%s%s", c->host, c->path);
	reused = take_connection(c, c->host);
	if (reused != NULL)
		return send_request(c, NULL, 0, reused);
	e = address_from_host(c->server_name, u.port, &to);
	if (e == NULL)
		return send_request(c, &to, 0, NULL);
	err_free(e);
	TRY(name_lookup(c->r->loop, c->server_name, u.port, on_address, c));
	c->looking = true;
	return NULL;
}

/* The certificate must have the name of the service all the same. */
static struct err *connect_external_name(struct call *c, const char *host, uint16_t port)
{
	struct conn *reused = take_connection(c, arena_printf(&c->arena, "%s %s", c->host, host));

	if (reused != NULL)
		return send_request(c, NULL, 0, reused);
	TRY(name_lookup(c->r->loop, host, port, on_address, c));
	c->looking = true;
	return NULL;
}

static struct err *connect_service(struct call *c, const struct value *service)
{
	const struct value *port = value_get(service, "port");
	const char *name = value_get_cstr(c->r->a, service, "name"),
		   *ns = value_get_cstr(c->r->a, service, "namespace");
	int64_t number = port == NULL ? PORT_HTTPS : value_integer(port);
	struct conn *reused;
	struct value found;
	struct endpoint at;

	TRY(endpoint_service(c->r, ns, name, &found));
	if (value_is(value_path(&found, "spec.type"), "ExternalName"))
		return connect_external_name(
			c, value_cstr(c->r->a, value_path(&found, "spec.externalName")),
			(uint16_t)number);
	TRY(endpoint_of_service(c->r, &found, number, &at));
	reused = take_connection(c, endpoint_pool_key(&c->arena, &at, c->server_name));
	if (reused != NULL)
		return send_request(c, NULL, 0, reused);
	if (at.pod == NULL)
		return send_request(c, &at.address, 0, NULL);
	return endpoint_tunnel_begin(c->r, &at, on_tunnel, c, &c->tunnel);
}

static struct err *begin_service(struct call *c, const struct value *service)
{
	const char *name = value_get_cstr(&c->arena, service, "name"),
		   *ns = value_get_cstr(&c->arena, service, "namespace");
	const struct value *port = value_get(service, "port");
	struct arena *keep = c->r->a;
	struct err *e;

	c->server_name = arena_printf(&c->arena, "%s.%s.svc", name, ns);
	c->host = arena_printf(&c->arena, "%s:%lld", c->server_name,
			       port == NULL ? PORT_HTTPS : (long long)value_integer(port));
	c->path = with_timeout(c, value_get_cstr(&c->arena, service, "path"));
	c->url = arena_printf(&c->arena, "https://%s%s", c->host, c->path);
	/* The arena of a watch lives long, so memory of the lookup belongs to the call. */
	c->r->a = &c->arena;
	e = connect_service(c, service);
	c->r->a = keep;
	return e;
}

/* ---- start ---- */

static struct err *begin_call(struct call *c)
{
	const struct value *url = value_path(c->webhook->spec, "clientConfig.url");

	if (url != NULL)
		return begin_url(c, value_bytes(url));
	return begin_service(c, value_path(c->webhook->spec, "clientConfig.service"));
}

/* Only the caBundle is trusted; without one, the CAs of the system. */
struct err *webhook_open(struct webhook *w)
{
	struct bytes bundle = value_bytes(value_path(w->spec, "clientConfig.caBundle"));
	static const char *const alpn[] = { "http/1.1", NULL };
	const struct tls_config config = {
		.ca_pem = bundle, .system_ca = bundle.len == 0, .resumes = true, .alpn = alpn
	};
	const struct webhook_credentials *as = &w->credentials;
	struct err *e;

	if (w->tls != NULL)
		return NULL;
	e = as->key.len > 0 ? tls_open_as(&config, as->certificate, as->key, &w->tls)
			    : tls_open(&config, &w->tls);
	return e == NULL ? NULL : err_wrap(e, "could not get REST client");
}

struct err *webhook_call(struct api_request *r, struct webhook *w, uint64_t timeout_ms,
			 struct buf *request, webhook_done *done, void *data)
{
	struct call *c;
	struct err *e;

	c = NEW(struct call);
	c->r = request_ref(r);
	c->webhook = w;
	c->done = done;
	c->data = data;
	c->timeout_ms = timeout_ms;
	c->tls = tls_ref(w->tls);
	c->request = *request;
	*request = (struct buf){ 0 };
	c->url = "";
	w->calls++;
	list_push_back(&r->server->calls, &c->link);
	request_timer_init(&c->deadline, r, on_deadline);
	loop_timer_start(&c->deadline.plain, timeout_ms);
	e = begin_call(c);
	if (e == NULL)
		return NULL;
	/* The call did not start, so the error is returned and `done` is not called. */
	e = wrap_error(c, e);
	loop_timer_stop(&c->deadline.plain);
	list_remove(&c->link);
	w->calls--;
	c->done = NULL;
	free_if_over(c);
	return e;
}
