/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: starts the listener when a client connects, and decides what the process of each connection gets.
 *
 *   client -> channel and nonce -> one signature -> proof or token -> socket to the server
 *
 * A client may have taken over its process, so that process is not trusted: the identity that the server sees
 * comes from a handshake that was verified here, and a token is reviewed again with each request. A message
 * out of order, or one that fails, ends the process.
 *
 * Every process has a record here, and is killed when that is dropped. So their number and their time are
 * bounded, whatever they do. The listener exits when it is idle, since a quiet node should not pay for it.
 */
#define LOG_COMPONENT "server"
#include "agent/server/port.h"

#include <errno.h>
#include <unistd.h>

#include "agent/edge/process.h"
#include "agent/server/port_step.h"
#include "agent/server/recheck.h"
#include "base/closing.h"
#include "base/limits.h"
#include "base/log.h"
#include "net/conn/handover.h"
#include "net/http/http_adopt.h"

#define ADMISSION_MS       ((uint64_t)3 * LIMIT_HANDSHAKE_MS) /* Handshake, header and review. */
#define ABORT_MS           200 /* For output that the server had written before it aborted. */
#define RELAY_BUFFER_BYTES (1024 * 1024)
#define PROCESSES_PART     "connections to the agent's port"

struct agent_port {
	struct agent_port_config config;
	struct edge_process *listener;
	struct edge_part part;
	struct port_socket {
		struct agent_port *port;
		int fd;
		struct loop_fd_watch watch; /* While there is no listener. */
	} sockets[2];
	size_t socket_count;
	struct tls_keeper *described; /* Has the files that the listener knows; NULL = none. */
	struct list clients;          /* The oldest first. */
	uint64_t last_id;
	struct closing closing;
};

struct port_client {
	struct list link;
	struct agent_port *port;
	struct sm sm;
	uint64_t id;
	struct edge_link process; /* Closed: the process has ended, or is being killed. */
	struct loop_timer deadline;
	struct loop_later release;
	struct tls_keeper *keeper;    /* Until it is admitted. */
	struct server_review *review; /* While PORT_REVIEWING; else NULL. */
	struct conn *conn;            /* While PORT_ADMITTED; the server owns it. */
	struct list rechecks;         /* Of the streams of `conn`. */
	struct conn_origin origin;
	struct arena arena; /* Of the origin. */
};

/* ---- the end of a connection ---- */

static void on_listener_closed(void *data)
{
	struct agent_port *p = data;
	const struct closing closing = p->closing;

	tls_keeper_free(p->described);
	free(p);
	closing_end(closing);
}

static void continue_close(struct agent_port *p)
{
	if (!p->closing.has_begun || !list_empty(&p->clients))
		return;
	edge_process_close(p->listener, on_listener_closed, p);
}

static void on_release(struct loop_later *later)
{
	struct port_client *c = container_of(later, struct port_client, release);
	struct agent_port *p = c->port;

	list_remove(&c->link);
	tls_keeper_free(c->keeper);
	arena_deinit(&c->arena);
	free(c);
	continue_close(p);
}

/*
 * The record stays while the server has its connection, which may still hold input. A server that has
 * paused does not see the end of that, so it gets a deadline. Idempotent.
 */
static void end_process(struct port_client *c)
{
	const struct edge_message kill = { .type = EDGE_PORT_KILL, .process = { c->id, "" } };

	edge_link_close(&c->process);
	edge_process_send(c->port->listener, &kill);
	loop_timer_stop(&c->deadline);
	if (c->review != NULL)
		server_review_cancel(c->review);
	c->review = NULL;
	if (c->conn == NULL)
		loop_later(c->port->config.loop, &c->release, on_release);
	else
		loop_timer_start(&c->deadline, c->port->config.drain_ms);
}

static void abort_client(struct port_client *c)
{
	if (c->conn != NULL)
		conn_abort(c->conn);
	end_process(c);
}

static void lose_process(struct port_client *c)
{
	if (sm_state(&c->sm) == PORT_NEW || sm_state(&c->sm) == PORT_SIGNED)
		conn_count_failed_handshake();
	end_process(c);
}

static void on_deadline(struct loop_timer *timer)
{
	struct port_client *c = container_of(timer, struct port_client, deadline);

	if (c->conn != NULL)
		conn_abort(c->conn);
	else
		lose_process(c);
}

static void on_broken(struct edge_link *link, const struct err *e)
{
	struct port_client *c = container_of(link, struct port_client, process);
	char text[IP_TEXT_MAX];

	if (e->code != ERR_CLOSED)
		log_warn("ending the process of a connection to the agent's port",
			 LOG_STR("client", ip_text(&c->origin.ip, text)), LOG_ERR(e));
	lose_process(c);
}

static void move_client(struct port_client *c, enum port_state state)
{
	sm_move(&c->sm, state);
	c->process.channel.accepts = port_accepts(state);
}

static void on_conn_gone(struct conn_origin *origin, const struct err *e)
{
	struct port_client *c = container_of(origin, struct port_client, origin);
	const bool is_aborted = e != NULL || c->port->closing.has_begun;

	c->conn = NULL;
	recheck_end_all(&c->rechecks);
	move_client(c, PORT_DRAINING);
	if (edge_link_is_open(&c->process))
		loop_timer_start(&c->deadline, is_aborted ? ABORT_MS : c->port->config.drain_ms);
	else
		end_process(c);
}

/* Only masters come through the tunnels, which have no origin. */
struct err *port_recheck_stream(struct http_exchange *x, const char *verb, const char *subresource)
{
	struct conn_origin *origin = conn_get_origin(x->conn);
	struct port_client *c;

	if (origin == NULL || server_client_is_master(x))
		return NULL;
	c = container_of(origin, struct port_client, origin);
	return recheck_begin(&c->rechecks, c->port->config.server, x, verb, subresource);
}

/* ---- admission ---- */

static struct err *make_pair(int ends[2])
{
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return err_errno(errno, "cannot create a pair of sockets");
	return NULL;
}

static struct err *admit_client(struct port_client *c)
{
	const struct agent_port_config *config = &c->port->config;
	scoped_fd theirs = -1;
	int ends[2];

	TRY(make_pair(ends));
	theirs = ends[1];
	/* As large as that of TCP becomes. Behind a small one, bulk output is copied again while it waits. */
	(void)setsockopt(ends[0], SOL_SOCKET, SO_SNDBUFFORCE, &(int){ RELAY_BUFFER_BYTES },
			 sizeof(int));
	/* Input pauses as soon as this one is full. It takes what a client sends before it leaves. */
	(void)setsockopt(theirs, SOL_SOCKET, SO_SNDBUFFORCE, &(int){ RELAY_BUFFER_BYTES / 2 },
			 sizeof(int));
	TRY(conn_adopt(config->loop, ends[0], NULL, NULL, 0, NULL, NULL, &c->conn));
	move_client(c, PORT_ADMITTED);
	loop_timer_stop(&c->deadline);
	tls_keeper_free(c->keeper);
	c->keeper = NULL;
	conn_set_origin(c->conn, &c->origin);
	http_server_adopt(config->server->http, c->conn);
	edge_link_send(&c->process, &(struct edge_message){ .type = EDGE_ADMITTED, .fd = theirs });
	return NULL;
}

static void refuse_client(struct port_client *c, const struct err *why)
{
	const struct edge_answer answer = { .status = (uint16_t)err_code_http(why->code),
					    .content_type = "",
					    .body = BYTES_STR(why->message) };

	move_client(c, PORT_REFUSED);
	edge_link_send(&c->process,
		       &(struct edge_message){ .type = EDGE_REFUSED, .answer = answer });
}

static void on_reviewed(void *data, struct err *result)
{
	struct port_client *c = data;
	scoped_err struct err *e = result;

	c->review = NULL;
	if (e == NULL)
		e = admit_client(c);
	if (e != NULL)
		refuse_client(c, e);
}

static struct err *sign_handshake(struct port_client *c, const struct tls_signing *request)
{
	scoped_buf signature = { 0 };

	TRY(tls_keeper_sign(c->keeper, request, &signature));
	move_client(c, PORT_SIGNED);
	edge_link_send(&c->process, &(struct edge_message){ .type = EDGE_SIGNATURE,
							    .text = buf_bytes(&signature) });
	return NULL;
}

/* The channel lets only those types through that port_accepts names. */
static struct err *apply_message(struct port_client *c, const struct edge_message *m)
{
	switch (m->type) {
	case EDGE_SIGN:
		setup_report(c->port->config.setup, PROCESSES_PART, NULL);
		return sign_handshake(c, &m->signing);
	case EDGE_PROOF:
		TRY(tls_keeper_verify(c->keeper, m->text, &c->arena, &c->origin.peer,
				      &c->origin.peer_id));
		return admit_client(c);
	case EDGE_ANONYMOUS:
		move_client(c, PORT_ANONYMOUS);
		return NULL;
	default:
		ASSERT(m->type == EDGE_REQUEST);
		move_client(c, PORT_REVIEWING);
		c->review = server_review_first_request(c->port->config.server, &m->request,
							on_reviewed, c);
		return NULL;
	}
}

static void on_process_message(struct edge_link *link, const struct edge_message *m)
{
	scoped_err struct err *e =
		apply_message(container_of(link, struct port_client, process), m);

	if (e != NULL)
		on_broken(link, e);
}

/* ---- new connections ---- */

static void make_room(struct agent_port *p)
{
	struct port_client *clients[PORT_CONNECTIONS_MAX];
	struct port_place places[PORT_CONNECTIONS_MAX] = { 0 };
	size_t count = 0, victim;

	LIST_FOR(link, &p->clients) {
		struct port_client *c = container_of(link, struct port_client, link);

		if (!edge_link_is_open(&c->process))
			continue;
		ASSERT(count < PORT_CONNECTIONS_MAX);
		clients[count] = c;
		places[count++] =
			(struct port_place){ conn_source_of(&c->origin.ip), sm_state(&c->sm) };
	}
	victim = port_choose_victim(places, count);
	if (victim < count)
		abort_client(clients[victim]);
}

/* Gives the listener the certificates, if it has none or they were reloaded. */
static struct err *make_keeper(struct agent_port *p, struct tls_keeper **ret)
{
	scoped_buf chain = { 0 }, authorities = { 0 };
	struct edge_message m = { .type = EDGE_PORT_IDENTITY };

	TRY(tls_keeper_new(p->config.tls, ret));
	if (p->described != NULL && tls_keeper_has_same_files(p->described, *ret))
		return NULL;
	tls_keeper_describe(*ret, &chain, &authorities);
	m.identity.chain = buf_bytes(&chain);
	m.identity.authorities = buf_bytes(&authorities);
	edge_process_send(p->listener, &m);
	tls_keeper_free(p->described);
	p->described = tls_keeper_copy(*ret);
	return NULL;
}

static struct err *add_client(struct agent_port *p, const struct edge_message *m)
{
	struct edge_message serve = { .type = EDGE_PORT_SERVE };
	struct tls_keeper *keeper;
	struct port_client *c;
	struct err *e;
	int ends[2];

	if (p->closing.has_begun)
		return err_new(ERR_CLOSED, "the agent is stopping");
	make_room(p);
	TRY(make_keeper(p, &keeper));
	e = make_pair(ends);
	if (e != NULL) {
		tls_keeper_free(keeper);
		return e;
	}
	c = NEW(struct port_client);
	c->port = p;
	c->id = ++p->last_id;
	c->keeper = keeper;
	list_init(&c->rechecks);
	c->origin = (struct conn_origin){ .ip = m->client.ip,
					  .port = m->client.port,
					  .peer.common_name = "",
					  .on_gone = on_conn_gone };
	c->process.on_message = on_process_message;
	c->process.on_broken = on_broken;
	sm_init(&c->sm, &port_states, PORT_NEW);
	edge_link_open(&c->process, p->config.loop, ends[0], true, port_accepts(PORT_NEW));
	loop_timer_init(&c->deadline, p->config.loop, on_deadline);
	loop_timer_start(&c->deadline, ADMISSION_MS);
	list_push_back(&p->clients, &c->link);
	serve.fd = ends[1];
	serve.process.id = c->id;
	serve.process.nonce = tls_keeper_nonce(keeper);
	edge_process_send(p->listener, &serve);
	close(ends[1]);
	return NULL;
}

static void on_client(struct agent_port *p, const struct edge_message *m)
{
	scoped_err struct err *e = add_client(p, m);

	conn_count_accepted();
	if (e == NULL)
		return;
	log_debug("dropping a connection to the agent's port", LOG_ERR(e));
	edge_process_send(p->listener, &(struct edge_message){ .type = EDGE_PORT_DROP });
}

/* ---- the listener ---- */

static void on_listener_message(struct edge_part *part, const struct edge_message *m)
{
	struct agent_port *p = container_of(part, struct agent_port, part);

	if (m->type == EDGE_PORT_CLIENT)
		on_client(p, m);
	else
		setup_report(p->config.setup, PROCESSES_PART,
			     "no process can be created for one, because memory or process IDs "
			     "are used up (TasksMax, ulimit -u, kernel.pid_max)");
}

static void on_listener_start(struct edge_part *part)
{
	struct agent_port *p = container_of(part, struct agent_port, part);

	tls_keeper_free(p->described);
	p->described = NULL;
	for (size_t i = 0; i < p->socket_count; i++)
		edge_process_send(p->listener, &(struct edge_message){ .type = EDGE_PORT_SOCKET,
								       .fd = p->sockets[i].fd });
}

static void start_listener(struct agent_port *p)
{
	for (size_t i = 0; i < p->socket_count; i++)
		loop_unwatch_fd(&p->sockets[i].watch);
	edge_process_start(p->listener);
}

static void on_knock(struct loop_fd_watch *watch)
{
	start_listener(container_of(watch, struct port_socket, watch)->port);
}

static void await_knock(void *data)
{
	struct agent_port *p = data;
	scoped_err struct err *e = NULL;

	for (size_t i = 0; i < p->socket_count && e == NULL; i++)
		e = loop_watch_fd(p->config.loop, &p->sockets[i].watch, p->sockets[i].fd);
	if (e != NULL) /* A listener that runs needs no watch. */
		start_listener(p);
}

/* ---- open and close ---- */

static struct err *bind_socket(struct agent_port *p, const struct address *address)
{
	struct port_socket *socket = &p->sockets[p->socket_count];

	TRY(listener_bind(&(struct listener_config){ .address = *address }, &socket->fd));
	socket->port = p;
	socket->watch.on_readable = on_knock;
	p->socket_count++;
	return NULL;
}

/* Programs of the node, and pods in its network, expect kubelet at 127.0.0.1. The port may be taken there,
 * by another agent for example; the node works without it. */
static void bind_loopback(struct agent_port *p)
{
	const char *own = p->config.address.text;
	scoped_err struct err *e = NULL;
	struct address address;

	if (strncmp(own, "127.", 4) == 0)
		return;
	e = address_from_host("127.0.0.1", strtol(strrchr(own, ':') + 1, NULL, 10), &address);
	if (e == NULL)
		e = bind_socket(p, &address);
	if (e != NULL)
		log_warn("the agent's port is not served on the loopback address", LOG_ERR(e));
}

struct err *agent_port_open(const struct agent_port_config *config, struct agent_port **ret)
{
	struct agent_port *p = NEW(struct agent_port);
	struct err *e;

	p->config = *config;
	e = bind_socket(p, &config->address);
	if (e != NULL) {
		free(p);
		return err_wrap(e, "cannot serve the agent's port");
	}
	bind_loopback(p);
	list_init(&p->clients);
	p->listener = edge_process_new(
		&(struct edge_process_config){ .loop = config->loop,
					       .setup = config->setup,
					       .role = EDGE_LISTENER,
					       .title = "listener of the agent's port",
					       .on_idle = await_knock,
					       .data = p });
	p->part = (struct edge_part){ .on_start = on_listener_start,
				      .accepts = EDGE_TYPE(EDGE_PORT_CLIENT) |
						 EDGE_TYPE(EDGE_PORT_NO_PROCESS),
				      .on_message = on_listener_message };
	edge_process_add(p->listener, &p->part);
	await_knock(p);
	*ret = p;
	return NULL;
}

void agent_port_close(struct agent_port *p, void (*closed)(void *data), void *data)
{
	closing_begin(&p->closing, closed, data);
	for (size_t i = 0; i < p->socket_count; i++) {
		loop_unwatch_fd(&p->sockets[i].watch);
		close(p->sockets[i].fd);
	}
	p->socket_count = 0;
	LIST_FOR(link, &p->clients) {
		struct port_client *c = container_of(link, struct port_client, link);

		if (c->conn != NULL)
			conn_abort(c->conn);
		else if (sm_state(&c->sm) == PORT_DRAINING && edge_link_is_open(&c->process))
			loop_timer_start(&c->deadline, ABORT_MS);
		else
			end_process(c);
	}
	continue_close(p);
}
