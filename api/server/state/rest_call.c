/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: sends a request into the API server for a gRPC call, and collects the response.
 *
 * A Status becomes the call's error. If the call ends first, the request is abandoned like one whose
 * client has left: a write may still be applied.
 */
#include "api/server/state/rest_call.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/cause/causes.h"
#include "api/server/server_impl.h"
#include "base/cause/cause.h"
#include "base/limits.h"
#include "net/http/http_local.h"

/* Clients drop a status whose header exceeds 8 KiB, and its encoding may triple a text. */
#define MESSAGE_BYTES_MAX ((size_t)2048)
#define WARNING_PREFIX    "299 - \""

struct rest_call {
	struct grpc_call *call;
	struct rest_request request;
	struct http_local local;
	struct rest_response response;
	struct buf body;
};

/* ---- the response ---- */

static enum err_code choose_code(int status, const struct value *refusal)
{
	static const enum err_code codes[] = {
		ERR_UNAUTHORIZED,  ERR_FORBIDDEN,    ERR_NOT_FOUND,         ERR_METHOD_NOT_ALLOWED,
		ERR_CONFLICT,      ERR_PRECONDITION, ERR_TOO_MANY_REQUESTS, ERR_NO_SPACE,
		ERR_UNIMPLEMENTED, ERR_UNAVAILABLE,  ERR_TIMEOUT,
	};

	/* Kubernetes answers a misspelled field with 500, but calling again cannot help. */
	if (cause_of_status(refusal) == CAUSE(SchemaMismatch))
		return ERR_BAD_REQUEST;
	if (value_is(value_get(refusal, "reason"), err_code_reason(ERR_ALREADY_EXISTS)))
		return ERR_ALREADY_EXISTS;
	for (size_t i = 0; i < ARRAY_SIZE(codes); i++) {
		if (err_code_http(codes[i]) == status)
			return codes[i];
	}
	return status / 100 == 4 ? ERR_BAD_REQUEST : ERR_INTERNAL;
}

static struct err *read_refusal(const struct rest_response *r)
{
	const enum err_code code = choose_code(r->status, &r->object);
	const struct cause *cause = cause_of_status(&r->object);
	struct bytes text = value_get_bytes(&r->object, "message");

	if (text.len == 0)
		text = BYTES_STR(status_explain(r->a, r->status, r->json));
	if (text.len <= MESSAGE_BYTES_MAX)
		return err_because(cause, err_new(code, "%.*s", BYTES_ARGS(text)));
	text.len = MESSAGE_BYTES_MAX;
	while (text.len > 0 && (text.data[text.len] & 0xc0) == 0x80)
		text.len--; /* Not inside a character. */
	return err_because(cause, err_new(code, "%.*s...", BYTES_ARGS(text)));
}

/* The reverse of request_warn. */
static char *unquote_warning(struct arena *a, struct bytes header)
{
	scoped_buf text = { 0 };

	for (size_t i = strlen(WARNING_PREFIX); i + 1 < header.len; i++) {
		if (header.data[i] == '\\')
			i++;
		buf_add_byte(&text, header.data[i]);
	}
	return arena_text(a, buf_bytes(&text));
}

static void on_header(struct http_local *local, int status, const struct http_header *headers,
		      size_t count)
{
	struct rest_call *c = container_of(local, struct rest_call, local);
	struct rest_response *r = &c->response;

	r->status = status;
	r->warnings = arena_alloc(c->call->arena, count * sizeof(*r->warnings));
	for (size_t i = 0; i < count; i++) {
		if (bytes_eq_str(headers[i].name, "warning") &&
		    bytes_has_prefix(headers[i].value, BYTES_STR(WARNING_PREFIX)))
			r->warnings[r->warning_count++] =
				unquote_warning(c->call->arena, headers[i].value);
	}
}

static void on_body(struct http_local *local, struct bytes part)
{
	struct rest_call *c = container_of(local, struct rest_call, local);

	if (c->body.len + part.len <= (size_t)LIMIT_LOCAL_ANSWER_BYTES)
		buf_add(&c->body, part.data, part.len);
	else
		http_local_cancel(local);
}

static struct err *deliver_response(struct rest_call *c)
{
	struct rest_response r = c->response;
	scoped_err struct err *invalid = NULL;
	scoped_arena a = { 0 };

	r.a = &a;
	r.json = buf_bytes(&c->body);
	if (r.json.len > 0 && r.json.data[r.json.len - 1] == '\n')
		r.json.len--;
	invalid = json_parse(&a, r.json, &r.object);
	if (r.status >= 300)
		return read_refusal(&r);
	if (invalid != NULL)
		return err_new(ERR_INTERNAL, "the response is not JSON: %s", invalid->message);
	return c->request.on_success(c->call, &r, c->request.data);
}

static void on_done(struct http_local *local, const struct err *incomplete)
{
	struct rest_call *c = container_of(local, struct rest_call, local);
	struct err *e;

	if (incomplete != NULL)
		e = err_new(ERR_UNAVAILABLE, "the response is incomplete: %s", incomplete->message);
	else
		e = deliver_response(c);
	buf_deinit(&c->body);
	if (e != NULL)
		grpc_finish(c->call, e);
}

/* ---- the request ---- */

static bool describes_client(struct bytes header)
{
	static const char *const names[] = { "audit-id",   "authorization",   "origin",
					     "user-agent", "x-forwarded-for", "x-real-ip" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (bytes_eq_str(header, names[i]))
			return true;
	}
	return bytes_has_prefix(header, BYTES_STR("impersonate-"));
}

static void set_headers(struct rest_call *c)
{
	const struct http_exchange *x = c->call->exchange;
	struct http_header *headers =
		arena_alloc(c->call->arena, (x->header_count + 2) * sizeof(*headers));
	size_t count = 0;

	for (size_t i = 0; i < x->header_count; i++) {
		if (describes_client(x->headers[i].name))
			headers[count++] = x->headers[i];
	}
	headers[count++] =
		(struct http_header){ BYTES_STR("accept"), BYTES_STR(c->request.accept) };
	if (c->request.content_type != NULL)
		headers[count++] = (struct http_header){ BYTES_STR("content-type"),
							 BYTES_STR(c->request.content_type) };
	c->local.headers = headers;
	c->local.header_count = count;
}

void rest_call_submit(struct grpc_call *call, const struct rest_request *request)
{
	static const struct http_local_ops ops = { .on_header = on_header,
						   .on_body = on_body,
						   .on_done = on_done };
	const struct api_server *s = call->user;
	struct rest_call *c = ARENA_NEW(call->arena, struct rest_call);

	c->call = call;
	c->request = *request;
	c->local = (struct http_local){ .method = request->method,
					.path = BYTES_STR(request->path),
					.body = request->body,
					.outer = call->exchange,
					.ops = &ops };
	set_headers(c);
	call->data = c;
	http_local_submit(s->http, &c->local);
}

void rest_call_done(struct grpc_call *call)
{
	struct rest_call *c = call->data;

	if (c == NULL)
		return;
	http_local_abandon(&c->local);
	buf_deinit(&c->body);
}
