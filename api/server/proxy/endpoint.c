/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects to an endpoint of a service (k8s.io/apiserver/pkg/util/proxy).
 *
 *   service -> port -> a ready endpoint -> its node's agent: GET /tunnel/<ns>/<pod>/<port>
 *   -> 101: splices that connection with one end of a socket pair; the caller gets the other end
 *
 * TLS to a webhook is end to end: the agent and the splice only see encrypted data.
 */
#include "api/server/proxy/endpoint.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/machinery/metadata.h"
#include "api/machinery/status.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/text_format.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/verbs/prefix_state.h"
#include "api/server/server_impl.h"
#include "api/server/session/tunnel_service.h"
#include "api/server/verbs/verbs.h"
#include "net/http/http_client.h"

/* ---- choosing an endpoint ---- */

struct err *endpoint_port_name(struct arena *a, const struct value *service, int64_t number,
			       const char **ret)
{
	VALUE_FOR(port, value_path(service, "spec.ports")) {
		if (value_integer(value_get(port, "port")) != number)
			continue;
		*ret = value_get_cstr(a, port, "name");
		return NULL;
	}
	return err_new(ERR_UNAVAILABLE, "no service port %lld found for service \"%s\"",
		       (long long)number, metadata_name(a, service));
}

static int64_t slice_port(const struct value *slice, const char *name)
{
	VALUE_FOR(port, value_get(slice, "ports")) {
		if (bytes_eq_str(value_get_bytes(port, "name"), name))
			return value_integer(value_get(port, "port"));
	}
	return 0;
}

static bool is_valid_name(const struct value *v)
{
	return format_ok(FORMAT_DNS1123_SUBDOMAIN, value_bytes(v));
}

/* The API accepts any text in a targetRef, so names are validated. */
static bool is_pod(const struct value *endpoint)
{
	const struct value *target = value_get(endpoint, "targetRef");

	return value_is(value_get(target, "kind"), "Pod") &&
	       is_valid_name(value_get(endpoint, "nodeName")) &&
	       is_valid_name(value_get(target, "name")) &&
	       is_valid_name(value_get(target, "namespace"));
}

static struct err *read_endpoint(struct api_request *r, const struct value *endpoint, int64_t port,
				 struct endpoint *ret)
{
	const struct value *target = value_get(endpoint, "targetRef");
	const char *address = value_cstr(r->a, value_at(value_get(endpoint, "addresses"), 0));

	*ret = (struct endpoint){ .port = (uint16_t)port };
	if (is_pod(endpoint)) {
		ret->pod = value_get_cstr(r->a, target, "name");
		ret->ns = value_get_cstr(r->a, target, "namespace");
		ret->node = value_get_cstr(r->a, endpoint, "nodeName");
		return NULL;
	}
	return address_from_host(address, port, &ret->address);
}

/* Otherwise, users who may write EndpointSlices could direct requests to any address. */
static bool is_allowed(const struct endpoint_search *search, const struct value *endpoint)
{
	return !search->only_pods ||
	       (is_pod(endpoint) &&
		value_is(value_path(endpoint, "targetRef.namespace"), search->ns));
}

/* Reservoir sampling: each endpoint is chosen with the same probability. */
static struct err *choose_endpoint(struct api_request *r, const struct endpoint_search *search,
				   const struct value *slice, uint64_t *seen, struct endpoint *ret)
{
	const struct value *endpoints = value_get(slice, "endpoints");
	int64_t number = slice_port(slice, search->port);

	for (size_t i = 0; i < value_count(endpoints) && number > 0 && number < 65536; i++) {
		const struct value *endpoint = value_at(endpoints, i),
				   *ready = value_path(endpoint, "conditions.ready");

		if ((ready != NULL && !value_true(ready)) || !is_allowed(search, endpoint))
			continue;
		if (rng_below(loop_rng(r->loop), ++*seen) == 0)
			TRY(read_endpoint(r, endpoint, number, ret));
	}
	return NULL;
}

struct err *endpoint_find(struct api_request *r, const struct endpoint_search *search,
			  struct endpoint *ret)
{
	struct store_range_result slices;
	uint64_t seen = 0;
	struct err *e = NULL;

	prefix_range(api_store(r->server), r->a,
		     arena_printf(r->a, KEYS_ENDPOINT_SLICES "%s/", search->ns), &slices);
	for (size_t i = 0; i < slices.kv_count; i++) {
		struct bytes stored = store_kv_value(slices.kvs[i]);
		struct value slice;
		struct type t;

		if (e == NULL)
			e = codec_storage_read(
				r->a, BYTES(arena_dup(r->a, stored.data, stored.len), stored.len),
				&t, &slice);
		if (e == NULL &&
		    value_is(metadata_label(&slice, "kubernetes.io/service-name"), search->service))
			e = choose_endpoint(r, search, &slice, &seen, ret);
		store_kv_unref(slices.kvs[i]);
	}
	if (e == NULL && seen == 0)
		e = err_new(ERR_UNAVAILABLE, "no endpoints available for service \"%s\"",
			    search->service);
	return e;
}

struct err *endpoint_service(struct api_request *r, const char *ns, const char *name,
			     struct value *ret)
{
	struct err *e = api_look_up(r, "services", ns, name, ret);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return err_new(ERR_NOT_FOUND, "service \"%s\" not found", name);
}

struct err *endpoint_of_service(struct api_request *r, const struct value *service, int64_t port,
				struct endpoint *ret)
{
	struct endpoint_search search = { .ns = metadata_namespace(r->a, service),
					  .service = metadata_name(r->a, service) };

	TRY(endpoint_port_name(r->a, service, port, &search.port));
	return endpoint_find(r, &search, ret);
}

const char *endpoint_pool_key(struct arena *a, const struct endpoint *at, const char *server_name)
{
	if (at->pod == NULL)
		return arena_printf(a, "%s %s", server_name, at->address.text);
	return arena_printf(a, "%s %s/%s/%s:%u", server_name, at->node, at->ns, at->pod,
			    (unsigned)at->port);
}

/* ---- the tunnel ---- */

struct endpoint_tunnel {
	struct api_server *server;
	struct loop *loop;
	void (*done)(void *data, int connected, const struct err *e);
	void *data;
	struct http_request http;
	struct buf why; /* The agent's error message. */
	int status;
};

static void on_header(struct http_request *http, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(http, struct endpoint_tunnel, http)->status = status;
}

static void on_body(struct http_request *http, struct bytes part)
{
	struct endpoint_tunnel *t = container_of(http, struct endpoint_tunnel, http);

	if (t->why.len < 1024)
		buf_add(&t->why, part.data, min(part.len, (size_t)1024));
}

static void finish_tunnel(struct endpoint_tunnel *t, int connected, struct err *e)
{
	t->done(t->data, connected, e);
	err_free(e);
	buf_deinit(&t->why);
	free(t);
}

static void on_done(struct http_request *http, const struct err *e)
{
	struct endpoint_tunnel *t = container_of(http, struct endpoint_tunnel, http);

	finish_tunnel(t, 0,
		      e != NULL
			      ? err_copy(e)
			      : err_new(ERR_UNAVAILABLE, "the node's agent responded with %d: %.*s",
					t->status, BYTES_ARGS(t->why)));
}

static void on_upgraded(struct http_request *http, const struct http_header *headers, size_t n,
			struct conn *conn, struct bytes rest)
{
	static const struct conn_ops none = { 0 }; /* The splice sets its own. */
	struct endpoint_tunnel *t = container_of(http, struct endpoint_tunnel, http);
	struct conn *near = NULL;
	struct err *e = NULL;
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0)
		e = err_errno(errno, "cannot create a socket pair");
	else
		e = conn_adopt(t->loop, pair[1], NULL, NULL, 0, &none, NULL, &near);
	api_splice(t->server, NULL, near, conn, BYTES(NULL, 0), rest);
	finish_tunnel(t, e == NULL ? pair[0] : 0, e);
}

struct err *endpoint_tunnel_begin(struct api_request *r, const struct endpoint *to,
				  void (*done)(void *data, int connected, const struct err *e),
				  void *data, struct endpoint_tunnel **ret)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done,
						     .on_upgraded = on_upgraded };
	const struct http_header headers[] = {
		{ BYTES_STR("connection"), BYTES_STR("upgrade") },
		{ BYTES_STR("upgrade"), BYTES_STR("tcp") },
	};
	struct endpoint_tunnel *t;
	struct value node;
	const char *host;
	uint16_t port;
	struct err *e;

	if (r->server->config.agents == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server has no connection to agents");
	TRY(api_look_up(r, "nodes", NULL, to->node, &node));
	TRY(node_location_of(r->a, &node, &host, &port));
	if (node_uses_tunnel(&node) && node_tunnel_verifies_name(to->node))
		host = to->node;
	t = NEW(struct endpoint_tunnel);
	t->server = r->server;
	t->loop = r->loop;
	t->done = done;
	t->data = data;
	t->http = (struct http_request){
		.tls = r->server->config.agents,
		.server_name = host,
		.method = "GET",
		.path = node_location_tunnel(r->a, to->ns, to->pod, to->port),
		.headers = headers,
		.header_count = ARRAY_SIZE(headers),
		.ops = &ops,
	};
	if (node_uses_tunnel(&node))
		e = tunnel_service_dial(r->server, to->node, &t->http.connected);
	else
		e = address_from_host(host, port, &t->http.to);
	if (e == NULL)
		e = http_request_start(r->loop, &t->http);
	if (e != NULL) {
		free(t);
		return e;
	}
	*ret = t;
	return NULL;
}

void endpoint_tunnel_cancel(struct endpoint_tunnel *t)
{
	http_request_cancel(&t->http);
}

void endpoint_tunnel_drop(int connected)
{
	close(connected);
}
