/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the agent's HTTP server. Its connections come from port.c, or from the tunnels of masters.
 *
 *   request -> route -> authentication, authorization (auth.c) -> handler
 *
 * Requests without a route are authorized too before they are refused, as in kubelet, so that
 * clients without permissions learn nothing about the routes.
 *
 * Stored backups have rights of their own (backup_store.c). Any other body is read only from a master,
 * for a route that takes one. Whatever outlives its exchange (a followed log, upgraded connections) is a
 * server_stream and is aborted when the server closes.
 */
#include "agent/server/kubelet_config.h"
#include "agent/server/server_impl.h"

#include "agent/runtime/image/sharing/holder.h"
#include "agent/server/masters.h"
#include "agent/server/recheck.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/tripod/diagnosis.h"
#include "api/machinery/tripod/image_sharing.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/limits.h"
#include "edge/link/messages.h"
#include "net/http/http_guard.h"

struct pending {
	struct agent_server *server;
	struct http_exchange *x;
	struct server_target target;
	struct server_review *review; /* NULL: answered. */
	void (*run)(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
	const char *verb, *subresource; /* Of the review. */
	bool is_stream;
	struct err *no_route; /* Used instead of `run`. */
	bool takes_body;
	struct buf body;
};

void server_fail(struct http_exchange *x, struct err *e)
{
	http_reply(x, err_code_http(e->code), "text/plain; charset=utf-8", BYTES_STR(e->message));
	err_free(e);
}

/* ---- streams ---- */

static void check_closed(struct agent_server *s)
{
	const struct closing closing = s->closing;

	if (s->http != NULL || !list_empty(&s->streams))
		return;
	server_volume_tasks_deinit(s);
	server_backup_store_deinit(s);
	summaries_free(s->summaries);
	free(s);
	closing_end(closing);
}

void server_stream_begin(struct agent_server *s, struct server_stream *stream)
{
	list_push_back(&s->streams, &stream->link);
	s->stream_count++;
}

void server_stream_end(struct agent_server *s, struct server_stream *stream)
{
	list_remove(&stream->link);
	s->stream_count--;
	if (s->closing.has_begun)
		check_closed(s);
}

/* ---- simple handlers ---- */

static void answer_healthz(struct agent_server *s, struct http_exchange *x,
			   const struct server_target *t)
{
	http_reply(x, 200, "text/plain; charset=utf-8", BYTES_STR("ok"));
}

static void answer_configz(struct agent_server *s, struct http_exchange *x,
			   const struct server_target *t)
{
	const char *json = arena_printf(&x->arena, "{\"kubeletconfig\":%s}",
					kubelet_config_format(&x->arena, s->config.keys));

	http_reply(x, 200, "application/json", BYTES_STR(json));
}

struct pod_list {
	struct arena arena;
	struct buf json;
	size_t count;
};

static void add_pod(void *data, const struct value *pod, const struct value *status,
		    const char *cgroup)
{
	struct pod_list *list = data;
	struct value v = value_copy(&list->arena, pod);

	if (status != NULL)
		value_set(&list->arena, &v, "status", value_copy(&list->arena, status));
	if (list->count++ > 0)
		buf_add_byte(&list->json, ',');
	codec_json_write(type_builtin(K8S_CORE_V1_POD), &v,
			 &(struct codec_json_options){ .no_type_meta = true }, &list->json);
	arena_reset(&list->arena);
}

static void add_running_containers(struct arena *a, const struct value *statuses,
				   struct value *list)
{
	VALUE_FOR(status, statuses) {
		struct value *c;

		if (value_path(status, "state.running") == NULL)
			continue;
		c = value_append(a, list, value_object());
		value_take(a, c, status, "name");
		value_take(a, c, status, "image");
	}
}

/* Only what a container runtime knows of a pod: its names and running containers. */
static void add_running_pod(void *data, const struct value *pod, const struct value *status,
			    const char *cgroup)
{
	static const char *const names[] = { "name", "namespace", "uid" };
	static const char *const lists[] = { "initContainerStatuses", "containerStatuses",
					     "ephemeralContainerStatuses" };
	struct value v = value_object(), meta = value_object(), containers = value_list();
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		add_running_containers(&a, value_get(status, lists[i]), &containers);
	if (value_count(&containers) == 0)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		value_take(&a, &meta, value_get(pod, "metadata"), names[i]);
	value_set(&a, &v, "metadata", meta);
	value_set(&a, value_need_object(&a, &v, "spec"), "containers", containers);
	add_pod(data, &v, NULL, cgroup);
}

/* /pods: those assigned to this node with their current status. Also /runningpods. */
static void answer_pods(struct agent_server *s, struct http_exchange *x,
			const struct server_target *t)
{
	struct pod_list list = { 0 };

	arena_init(&list.arena, 0);
	buf_add_str(&list.json,
		    "{\"kind\":\"PodList\",\"apiVersion\":\"v1\",\"metadata\":{},\"items\":[");
	agent_pods_each_pod(s->config.pods,
			    strcmp(t->parts[0], "pods") == 0 ? add_pod : add_running_pod, &list);
	buf_add_str(&list.json, "]}\n");
	http_reply(x, 200, "application/json", buf_bytes(&list.json));
	buf_deinit(&list.json);
	arena_deinit(&list.arena);
}

/* Offers have the hashes of passwords, so no permission for nodes/proxy is enough. */
static void answer_images(struct agent_server *s, struct http_exchange *x,
			  const struct server_target *t)
{
	struct err *e;

	if (!server_client_is_master(x) || http_header_get(x, IMAGE_RELAY_HEADER).len == 0)
		e = err_new(ERR_FORBIDDEN, "images are sent only to masters, for other nodes");
	else if (strcmp(t->parts[1], "offer") == 0)
		e = images_send_offer(s->config.images, x, server_target_get(t, "image"));
	else if (strcmp(t->parts[1], "blob") == 0)
		e = images_send_blob(s->config.images, x, server_target_get(t, "digest"),
				     server_target_get(t, "blob"));
	else
		e = err_new(ERR_NOT_FOUND, "404 page not found");
	if (e != NULL)
		server_fail(x, e);
}

/* ---- routes ---- */

static const struct {
	const char *method; /* NULL = GET and POST, as for streams. */
	const char *path;   /* First component of the path. */
	size_t parts;       /* Number of components; 0 = any. */
	const char *subresource;
	/* The request has effects, so it requires the verb create, whatever its method. */
	bool has_effects;
	void (*run)(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
	/* The handler sends only as fast as the client reads, which may pause for any time. */
	bool is_stream;
	bool takes_body;
} routes[] = {
	{ "GET", "healthz", 1, "healthz", false, answer_healthz },
	{ "GET", "containerLogs", 4, "proxy", false, server_log, .is_stream = true },
	{ NULL, "exec", 4, "proxy", true, server_exec, .is_stream = true },
	{ NULL, "attach", 4, "proxy", true, server_attach, .is_stream = true },
	{ NULL, "portForward", 3, "proxy", true, server_port_forward, .is_stream = true },
	{ "GET", "tunnel", 4, "proxy", true, server_tunnel, .is_stream = true },
	{ "GET", "pods", 1, "pods", false, answer_pods },
	{ "GET", "runningpods", 1, "pods", false, answer_pods },
	{ "GET", "configz", 1, "configz", false, answer_configz },
	{ "GET", "stats", 2, "stats", false, server_summary },
	{ "GET", "metrics", 1, "metrics", false, server_metrics },
	{ "GET", "metrics", 2, "metrics", false, server_metrics },
	{ "GET", "logs", 0, "log", false, server_node_log, .is_stream = true },
	{ "GET", "images", 2, "proxy", false, answer_images },
	{ "POST", DIAGNOSIS_PATH, 1, "proxy", true, server_diagnosis, .takes_body = true },
	{ "POST", "localVolumes", 2, "proxy", true, server_local_volume },
	{ "POST", VOLUME_TASK_PATH, 1, "proxy", true, server_volume_task, .takes_body = true },
	{ "POST", BACKUP_GRANT_PATH, 1, "proxy", true, server_backup_grant, .takes_body = true },
	{ "POST", BACKUP_DIRECTORY_PATH, 1, "proxy", true, server_backup_directory,
	  .takes_body = true },
};

/* The verb for a path without a route (pkg/kubelet/server/auth.go). */
static const char *default_verb(const char *method)
{
	static const char *const verbs[][2] = { { "POST", "create" },
						{ "PUT", "update" },
						{ "PATCH", "patch" },
						{ "DELETE", "delete" } };

	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
		if (strcmp(method, verbs[i][0]) == 0)
			return verbs[i][1];
	return "get";
}

/* Among several routes for a path, prefers one that accepts the method. */
static void find_route(struct pending *p, const char *method, const char **subresource,
		       const char **verb)
{
	bool found = false;

	*subresource = "proxy";
	*verb = default_verb(method);
	for (size_t i = 0; i < ARRAY_SIZE(routes) && p->run == NULL; i++) {
		if (p->target.part_count == 0 ||
		    (routes[i].parts != 0 && p->target.part_count != routes[i].parts) ||
		    strcmp(p->target.parts[0], routes[i].path) != 0)
			continue;
		found = true;
		*subresource = routes[i].subresource;
		if (routes[i].method != NULL
			    ? strcmp(routes[i].method, method) != 0
			    : strcmp(method, "GET") != 0 && strcmp(method, "POST") != 0)
			continue;
		*verb = routes[i].has_effects ? "create" : "get";
		p->run = routes[i].run;
		p->is_stream = routes[i].is_stream;
		p->takes_body = routes[i].takes_body;
	}
	if (p->run == NULL)
		p->no_route = found ? err_new(ERR_METHOD_NOT_ALLOWED, "405: Method Not Allowed")
				    : err_new(ERR_NOT_FOUND, "404 page not found");
}

struct server_review *server_review_first_request(struct agent_server *s,
						  const struct edge_request *request,
						  server_review_fn *then, void *data)
{
	struct pending p = { .target = { .parts = { request->route },
					 .part_count = request->part_count } };
	const char *subresource, *verb;

	if (strcmp(request->route, BACKUP_STORE_PATH) == 0)
		return server_review_known(
			s, server_backup_check_reader(s, BYTES_STR(request->token)), then, data);
	find_route(&p, request->method, &subresource, &verb);
	err_free(p.no_route);
	return server_review_token(s, BYTES_STR(request->token), verb, subresource, then, data);
}

static void on_reviewed(void *data, struct err *e)
{
	struct pending *p = data;
	struct http_exchange *x = p->x;

	p->review = NULL;
	x->data = NULL;
	x->ops = NULL;
	if (e == NULL && p->server->stream_count >= LIMIT_SERVER_STREAMS)
		e = err_new(ERR_TOO_MANY_REQUESTS, "too many streams of this node are open");
	if (e == NULL && p->no_route != NULL) {
		e = p->no_route;
		p->no_route = NULL;
	}
	err_free(p->no_route);
	if (e == NULL && p->is_stream)
		e = port_recheck_stream(x, p->verb, p->subresource);
	if (e != NULL) {
		server_fail(x, e);
		return;
	}
	/* Other responses to clients with a token stay within the limits for unknown clients. */
	if (p->is_stream) {
		http_claim(x, HTTP_READER_PATIENT);
		conn_set_liveness(x->conn, CONN_LIVENESS_OF_STREAMS);
		if (http_header_get(x, "upgrade").len > 0)
			conn_set_long_linger(x->conn);
	}
	p->run(p->server, x, &p->target);
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct pending *p = x->data;

	if (p == NULL || p->review == NULL)
		return;
	server_review_cancel(p->review);
	err_free(p->no_route);
}

static void on_body(struct http_exchange *x, struct bytes part)
{
	struct pending *p = x->data;

	if (p->body.len <= LIMIT_VOLUME_TASK_BYTES)
		buf_add(&p->body, part.data, part.len);
}

/* A master needs no review. */
static void on_body_end(struct http_exchange *x)
{
	struct pending *p = x->data;
	scoped_buf body = p->body;

	p->target.body = buf_bytes(&body);
	on_reviewed(p, body.len > LIMIT_VOLUME_TASK_BYTES
			       ? err_new(ERR_TOO_LARGE, "the body is too large")
			       : NULL);
}

static void on_body_lost(struct http_exchange *x, const struct err *e)
{
	struct pending *p = x->data;

	buf_deinit(&p->body);
}

static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops ops = { .on_done = on_done };
	static const struct http_ops body_ops = { .on_body = on_body,
						  .on_end = on_body_end,
						  .on_done = on_body_lost };
	struct pending *p = ARENA_NEW(&x->arena, struct pending);

	if (server_masters_answer(data, x))
		return;
	if (server_is_for_backup_store(data, x)) {
		server_backup_store(data, x);
		return;
	}
	*p = (struct pending){ .server = data, .x = x, .verb = "get", .subresource = "proxy" };
	if (server_target_parse(&x->arena, x->path, &p->target))
		find_route(p, x->method, &p->subresource, &p->verb);
	else
		p->no_route = err_new(ERR_BAD_REQUEST, "the path has too many components");
	x->ops = &ops;
	x->data = p;
	if (p->takes_body && server_client_is_master(x)) {
		x->ops = &body_ops;
		return;
	}
	if (p->takes_body)
		p->no_route = err_new(ERR_FORBIDDEN, "this request must come through a master");
	p->review = server_review_begin(p->server, x, p->verb, p->subresource, on_reviewed, p);
}

/* ---- open and close ---- */

struct err *agent_server_open(const struct agent_server_config *config, struct agent_server **ret)
{
	struct agent_server *s = NEW(struct agent_server);
	const struct http_server_config http = {
		.listener = { .address = config->tunnel_socket, .tls = config->tls },
		.no_listener = config->tunnel_socket.text[0] == '\0',
		.on_request = on_request,
		.is_streamed = server_is_for_backup_store,
		.data = s,
		.name = "agent",
	};
	struct err *e;

	s->config = *config;
	list_init(&s->streams);
	s->summaries = summaries_new(s);
	e = http_server_open(config->loop, &http, &s->http);
	if (e != NULL) {
		summaries_free(s->summaries);
		free(s);
		return err_wrap(e, "cannot serve the tunnels of the masters");
	}
	server_volume_tasks_init(s);
	*ret = s;
	return NULL;
}

static void on_closed(void *data)
{
	struct agent_server *s = data;

	s->http = NULL;
	check_closed(s);
}

void agent_server_close(struct agent_server *s, void (*closed)(void *data), void *data)
{
	closing_begin(&s->closing, closed, data);
	LIST_FOR_SAFE(l, &s->streams) {
		struct server_stream *stream = container_of(l, struct server_stream, link);

		stream->abort(stream);
	}
	http_server_close(s->http, 0, on_closed, s);
}

void agent_server_reconfigure(struct agent_server *s, const struct config_agent *keys)
{
	s->config.keys = keys;
}
