/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: reduces each request to its port and one of a few paths, and asks the agent.
 *
 *   request -> question -> answer -> response
 *
 * No byte of a request reaches the agent. The answer for a client that has left is dropped. While the
 * agent is silent, questions pile up to a limit; further requests get 503.
 */
#include "edge/health/health_server.h"

#include "base/map.h"
#include "base/metrics_protobuf.h"
#include "edge/link/metrics.h"
#include "net/conn/handover.h"
#include "net/http/http.h"

#define CONNECTIONS_MAX 64 /* Of one port. */
#define QUESTIONS_MAX   1024

struct health_server {
	struct loop *loop;
	struct edge_link *agent;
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
};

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
	const struct port *port = data;
	struct health_server *s = port->owner;
	struct edge_message m = { .type = EDGE_HEALTH_QUESTION };
	struct request *r;

	if (s->last_id - s->answered_id >= QUESTIONS_MAX) {
		http_reply(x, 503, "text/plain", BYTES_STR("too many requests\n"));
		return;
	}
	r = ARENA_NEW(&x->arena, struct request);
	*r = (struct request){ s, ++s->last_id };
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
	if (x == NULL)
		return;
	if (answer->weight != NULL)
		http_add_header(x, "x-load-balancing-endpoint-weight",
				BYTES_STR(arena_strdup(&x->arena, answer->weight)));
	http_reply(x, answer->status, arena_strdup(&x->arena, answer->content_type), answer->body);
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
	return http_server_open(s->loop, &config, &port->http);
}

static void close_port(struct health_server *s, uint16_t number)
{
	struct port *port = map_remove_u64(&s->ports, number);

	if (port != NULL)
		http_server_close(port->http, 0, free, port);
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
	if (m->type == EDGE_HEALTH_CLOSE)
		close_port(s, m->port);
	else
		send_response(s, &m->answer);
	return NULL;
}
