/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: reduces each request to its port and one of a few paths, and asks the agent.
 *
 *   request -> question -> answer -> response
 *
 * No byte of a request reaches the agent. The answer for a client that has left is dropped. While the
 * agent is silent, questions pile up to a limit; further requests get 503. Without an agent, each port
 * gives its last known answer.
 */
#include "edge/health/health_server.h"

#include "base/map.h"
#include "base/metrics_protobuf.h"
#include "edge/link/metrics.h"
#include "net/conn/handover.h"
#include "net/http/http.h"
#include "net/http/http_trials.h"

#define CONNECTIONS_MAX 64 /* Of one port. */
#define QUESTIONS_MAX   1024

struct health_server {
	struct loop *loop;
	struct edge_link *agent;       /* NULL = none. */
	struct map fallbacks;          /* Number of a port -> struct fallback. */
	size_t port_count;             /* Including those that are being closed. */
	struct map ports;              /* Number -> struct port. */
	struct map waiting;            /* Id of a question -> struct http_exchange. */
	uint64_t last_id, answered_id; /* The agent answers in order. */
};

struct port {
	struct health_server *owner;
	struct http_server *http;
	uint16_t number;
};

struct request {
	struct health_server *owner;
	uint64_t id;
	uint16_t port;
};

struct fallback {
	struct arena arena;
	struct edge_answer answer;
};

static void write_response(struct http_exchange *x, const struct edge_answer *answer)
{
	if (answer->weight != NULL)
		http_add_header(x, "x-load-balancing-endpoint-weight",
				BYTES_STR(arena_strdup(&x->arena, answer->weight)));
	http_reply(x, answer->status, arena_strdup(&x->arena, answer->content_type), answer->body);
}

static void write_fallback(const struct health_server *s, struct http_exchange *x, uint16_t port)
{
	const struct fallback *f = map_get_u64(&s->fallbacks, port);

	if (f != NULL)
		write_response(x, &f->answer);
	else
		http_reply(x, 503, "text/plain", BYTES_STR("the agent is not ready\n"));
}

static void drop_fallback(struct health_server *s, uint64_t port)
{
	struct fallback *f = map_remove_u64(&s->fallbacks, port);

	if (f != NULL)
		arena_deinit(&f->arena);
	free(f);
}

static void set_fallback(struct health_server *s, const struct edge_answer *answer)
{
	struct fallback *f = NEW(struct fallback);

	arena_init(&f->arena, 256);
	f->answer.status = answer->status;
	f->answer.content_type = arena_strdup(&f->arena, answer->content_type);
	f->answer.body = BYTES_STR(arena_text(&f->arena, answer->body));
	if (answer->weight != NULL)
		f->answer.weight = arena_strdup(&f->arena, answer->weight);
	drop_fallback(s, answer->id);
	map_set_u64(&s->fallbacks, answer->id, f);
}

static enum edge_health_path classify_path(struct bytes path)
{
	static const struct {
		const char *text;
		enum edge_health_path path;
	} paths[] = {
		{ "/healthz", EDGE_PATH_HEALTHZ },
		{ "/livez", EDGE_PATH_LIVEZ },
		{ "/metrics", EDGE_PATH_METRICS },
		{ "/proxyMode", EDGE_PATH_PROXY_MODE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		if (bytes_eq_str(path, paths[i].text))
			return paths[i].path;
	}
	return EDGE_PATH_OTHER;
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	const struct request *r = x->data;

	map_remove_u64(&r->owner->waiting, r->id);
}

static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops ops = { .on_done = on_done };
	static const uint8_t padding[HTTP_TRIAL_BYTES];
	const struct port *port = data;
	struct health_server *s = port->owner;
	struct edge_message m = { .type = EDGE_HEALTH_QUESTION };
	struct request *r;

	/* Other nodes judge the machine by it, so it must not wait for the agent. */
	if (bytes_eq_str(x->path, HTTP_TRIAL_PATH)) {
		http_reply(x, 200, "application/octet-stream", BYTES(padding, sizeof(padding)));
		return;
	}
	if (s->agent == NULL) {
		write_fallback(s, x, port->number);
		return;
	}
	if (s->last_id - s->answered_id >= QUESTIONS_MAX) {
		http_reply(x, 503, "text/plain", BYTES_STR("too many requests\n"));
		return;
	}
	r = ARENA_NEW(&x->arena, struct request);
	*r = (struct request){ s, ++s->last_id, port->number };
	x->ops = &ops;
	x->data = r;
	map_set_u64(&s->waiting, r->id, x);
	m.question = (struct edge_question){
		.id = r->id,
		.port = port->number,
		.path = classify_path(x->path),
		.prefers_protobuf = metrics_prefers_protobuf(http_header_get(x, "accept")),
	};
	edge_link_send(s->agent, &m);
}

static void send_response(struct health_server *s, const struct edge_answer *answer)
{
	struct http_exchange *x = map_remove_u64(&s->waiting, answer->id);

	s->answered_id = answer->id;
	if (x != NULL)
		write_response(x, answer);
}

static struct err *open_port(struct health_server *s, uint16_t number, int fd)
{
	struct port *port = NEW(struct port);
	const struct http_server_config config = {
		.listener = { .address = address_of_descriptor(fd),
			      .max_connections = CONNECTIONS_MAX },
		.on_request = on_request,
		.data = port,
		.name = EDGE_HEALTH_SERVER,
	};

	*port = (struct port){ .owner = s, .number = number };
	map_set_u64(&s->ports, number, port);
	s->port_count++;
	return http_server_open(s->loop, &config, &port->http);
}

static void on_port_closed(void *data)
{
	struct port *port = data;

	port->owner->port_count--;
	free(port);
}

static void close_port(struct health_server *s, uint16_t number, uint64_t grace_ms)
{
	struct port *port = map_remove_u64(&s->ports, number);

	if (port != NULL)
		http_server_close(port->http, grace_ms, on_port_closed, port);
}

struct health_server *health_server_new(struct loop *loop, struct edge_link *agent)
{
	struct health_server *s = NEW(struct health_server);

	s->loop = loop;
	s->agent = agent;
	return s;
}

struct err *health_server_apply(struct health_server *s, const struct edge_message *m)
{
	if (m->type == EDGE_HEALTH_OPEN)
		return open_port(s, m->port, m->fd);
	if (m->type == EDGE_HEALTH_CLOSE) {
		close_port(s, m->port, 0);
		drop_fallback(s, m->port);
	} else if (m->type == EDGE_HEALTH_FALLBACK) {
		set_fallback(s, &m->answer);
	} else {
		send_response(s, &m->answer);
	}
	return NULL;
}

void health_server_lose_agent(struct health_server *s)
{
	s->agent = NULL;
	while (s->answered_id < s->last_id) {
		struct http_exchange *x = map_remove_u64(&s->waiting, ++s->answered_id);

		if (x != NULL)
			write_fallback(s, x, ((const struct request *)x->data)->port);
	}
}

void health_server_drain(struct health_server *s)
{
	health_server_lose_agent(s);
	MAP_FOR(const struct port, port, &s->ports)
		close_port(s, port->number, EDGE_EXIT_MS);
}

bool health_server_is_idle(const struct health_server *s)
{
	return s->port_count == 0;
}
