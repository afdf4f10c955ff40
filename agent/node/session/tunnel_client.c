/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a control connection to each master, and the data connections that it asks for.
 *
 *   control: WAITING -> DIALING -> OPEN -> WAITING ...; every state can lead to CLOSING
 *   data:    ticket -> dial that master -> splice with a connection to the agent's server
 *
 * Failure modes: a control connection is tried again for as long as its master is a member, in turns
 * with the fallback server. Data connections outlive it. One that fails is not repeated; the master's
 * request times out.
 */
#define LOG_COMPONENT "tunnel"
#include "agent/node/session/tunnel_client.h"

#include <stdio.h>

#include "agent/node/session/tunnel_dial.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "base/backoff.h"
#include "base/closing.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/sm.h"
#include "net/conn/splice.h"

#define RETRY_MS     250
#define RETRY_MAX_MS 2000
#define WARN_MS      60000
/* Short, since TCP's growing pauses would delay the tunnel to a master that returns. */
#define CONTROL_CONNECT_MS 4000
/* A third of each is the interval of keepalives, which keep the mappings of a NAT. */
#define CONTROL_DEAD_MS 6000
#define FILLER_MS       20000 /* For proxies, whose idle timeouts ignore keepalives. */
/* Attempts at a load balancer. One that picks among five masters at random misses once in 40,000. */
#define DATA_REPEATS    47
#define CONTROL_REPEATS 7

enum { WAITING, DIALING, OPEN, CLOSING };
static const struct sm_state states[] = {
	[WAITING] = { "waiting", SM_TO(DIALING) | SM_TO(CLOSING) },
	[DIALING] = { "dialing", SM_TO(OPEN) | SM_TO(WAITING) | SM_TO(CLOSING) },
	[OPEN] = { "open", SM_TO(WAITING) | SM_TO(CLOSING) },
	[CLOSING] = { "closing", 0, .final = true },
};
static const struct sm_conf control_conf = { "tunnel", states, ARRAY_SIZE(states) };

struct control {
	struct tunnel_client *client;
	struct list link;
	struct sm sm;
	char *master;
	struct tunnel_route direct;
	const struct tunnel_route *route; /* `direct`, or the client's fallback. */
	struct tunnel_dial dial;
	struct conn *conn;       /* While OPEN. */
	struct loop_timer timer; /* WAITING: the next attempt. OPEN: the next filler. */
	uint64_t retry_ms;
	uint64_t quiet_until_ms; /* No warning before. */
};

struct data_dial {
	struct tunnel_client *client;
	struct list link;
	struct tunnel_dial dial;
};

struct tunnel_client {
	struct loop *loop;
	struct tls *tls;
	struct address server;
	struct tunnel_route fallback; /* Zeroed: none. */
	struct list controls;         /* Without those that are CLOSING. */
	struct list dials;
	struct splices splices;
	size_t control_count, data_count; /* Until they are freed. */
	uint64_t quiet_until_ms;          /* No warning about data connections before. */
	struct loop_later later;
	struct closing closing;
};

static void on_closed(struct loop_later *later)
{
	struct tunnel_client *t = container_of(later, struct tunnel_client, later);

	closing_end(t->closing);
	free(t);
}

static void check_closed(struct tunnel_client *t)
{
	if (t->closing.has_begun && t->control_count == 0 && t->data_count == 0)
		loop_later(t->loop, &t->later, on_closed);
}

static bool may_warn(const struct tunnel_client *t, uint64_t *quiet_until_ms)
{
	if (t->closing.has_begun || loop_now_ms(t->loop) < *quiet_until_ms)
		return false;
	*quiet_until_ms = loop_now_ms(t->loop) + WARN_MS;
	return true;
}

/* ---- data connections ---- */

static void end_data(struct tunnel_client *t, const struct err *e)
{
	if (e != NULL && may_warn(t, &t->quiet_until_ms))
		log_warn("cannot open a connection that a master has asked for", LOG_ERR(e));
	t->data_count--;
	check_closed(t);
}

static void on_splice_ended(struct splices *splices, void *error)
{
	end_data(container_of(splices, struct tunnel_client, splices), error);
	err_free(error);
}

static void splice_with_server(struct tunnel_client *t, struct conn *master, struct bytes rest)
{
	static const struct conn_ops none = { 0 }; /* The splice sets its own. */
	struct conn *server = NULL;
	struct err *e = conn_connect(t->loop, &t->server, NULL, NULL, 0, &none, NULL, &server);

	if (e == NULL)
		splice_begin(&t->splices, master, server, rest, BYTES(NULL, 0), NULL);
	else
		splice_begin(&t->splices, NULL, master, BYTES(NULL, 0), rest, e);
}

static void on_data_dialed(struct tunnel_dial *dial, struct conn *conn, struct bytes rest,
			   const struct err *e)
{
	struct data_dial *d = container_of(dial, struct data_dial, dial);

	list_remove(&d->link);
	if (e == NULL)
		splice_with_server(d->client, conn, rest);
	else
		end_data(d->client, e);
	free(d);
}

static void open_data(const struct control *c, uint8_t ticket)
{
	struct tunnel_client *t = c->client;
	struct data_dial *d = NEW(struct data_dial);
	scoped_err struct err *e = NULL;

	d->client = t;
	d->dial = (struct tunnel_dial){ .loop = t->loop,
					.tls = t->tls,
					.route = c->dial.route,
					.repeats = c->route == &c->direct ? 0 : DATA_REPEATS,
					.done = on_data_dialed };
	snprintf(d->dial.path, sizeof(d->dial.path), NODE_TUNNEL_PATH "/%s/%u", c->master, ticket);
	list_push_back(&t->dials, &d->link);
	if (++t->data_count > (size_t)LIMIT_TUNNEL_CONNECTIONS)
		e = err_new(ERR_TOO_MANY_REQUESTS, "%lld connections are open",
			    (long long)LIMIT_TUNNEL_CONNECTIONS);
	else
		e = tunnel_dial_start(&d->dial);
	if (e != NULL)
		on_data_dialed(&d->dial, NULL, BYTES(NULL, 0), e);
}

/* ---- control connections ---- */

static void free_control(struct control *c)
{
	c->client->control_count--;
	check_closed(c->client);
	free(c->master);
	free(c);
}

static void handle_loss(struct control *c, const char *why)
{
	struct tunnel_client *t = c->client;

	if (sm_state(&c->sm) == CLOSING) {
		free_control(c);
		return;
	}
	if (may_warn(t, &c->quiet_until_ms))
		log_warn("no tunnel to a master", LOG_STR("master", c->master),
			 LOG_STR("why", why));
	if (sm_state(&c->sm) == DIALING && t->fallback.server_name[0] != '\0')
		c->route = c->route == &c->direct ? &t->fallback : &c->direct;
	sm_move(&c->sm, WAITING);
	loop_timer_start(&c->timer, backoff_jitter(c->retry_ms, rng_u64(loop_rng(t->loop))));
	c->retry_ms = backoff_next(c->retry_ms, 0, RETRY_MAX_MS);
}

static void on_tickets(struct conn *conn, struct bytes tickets)
{
	for (size_t i = 0; i < tickets.len; i++)
		open_data(conn_data(conn), tickets.data[i]);
}

static void on_control_closed(struct conn *conn, const struct err *e)
{
	handle_loss(conn_data(conn), e != NULL ? e->message : "the master has closed it");
}

static void on_control_dialed(struct tunnel_dial *dial, struct conn *conn, struct bytes rest,
			      const struct err *e)
{
	static const struct conn_ops ops = { .on_data = on_tickets, .on_close = on_control_closed };
	struct control *c = container_of(dial, struct control, dial);

	if (e != NULL) {
		handle_loss(c, e->message);
		return;
	}
	sm_move(&c->sm, OPEN);
	c->conn = conn;
	c->retry_ms = RETRY_MS;
	c->quiet_until_ms = 0;
	conn_set(conn, &ops, c);
	conn_set_liveness(conn, (struct conn_liveness){ .dead_after_ms = CONTROL_DEAD_MS });
	loop_timer_start(&c->timer, FILLER_MS);
	log_info("opened a tunnel", LOG_STR("master", c->master),
		 LOG_STR("address", dial->route.address.text));
	on_tickets(conn, rest);
}

static void on_control_timer(struct loop_timer *timer)
{
	struct control *c = container_of(timer, struct control, timer);
	scoped_err struct err *e = NULL;

	if (sm_state(&c->sm) == OPEN) {
		conn_write(c->conn, BYTES_STR("\n"));
		loop_timer_start(timer, FILLER_MS);
		return;
	}
	sm_move(&c->sm, DIALING);
	c->dial = (struct tunnel_dial){ .loop = c->client->loop,
					.tls = c->client->tls,
					.route = *c->route,
					.connect_ms = CONTROL_CONNECT_MS,
					.repeats = c->route == &c->direct ? 0 : CONTROL_REPEATS,
					.done = on_control_dialed };
	snprintf(c->dial.path, sizeof(c->dial.path), NODE_TUNNEL_PATH "/%s", c->master);
	e = tunnel_dial_start(&c->dial);
	if (e != NULL)
		handle_loss(c, e->message);
}

static void close_control(struct control *c)
{
	int state = sm_state(&c->sm);

	sm_move(&c->sm, CLOSING);
	list_remove(&c->link);
	loop_timer_stop(&c->timer);
	if (state == DIALING)
		tunnel_dial_cancel(&c->dial);
	else if (state == OPEN)
		conn_abort(c->conn);
	else
		free_control(c);
}

/* ---- masters ---- */

static struct control *need_control(struct tunnel_client *t, const char *master)
{
	struct control *c;

	LIST_FOR(link, &t->controls) {
		c = container_of(link, struct control, link);
		if (strcmp(c->master, master) == 0)
			return c;
	}
	c = NEW(struct control);
	*c = (struct control){ .client = t, .master = mem_strdup(master), .retry_ms = RETRY_MS };
	c->route = &c->direct;
	sm_init(&c->sm, &control_conf, WAITING);
	loop_timer_init(&c->timer, t->loop, on_control_timer);
	loop_timer_start(&c->timer, 0);
	list_push_back(&t->controls, &c->link);
	t->control_count++;
	return c;
}

static void set_route(struct tunnel_route *r, const struct address *address, const char *name)
{
	r->address = *address;
	snprintf(r->server_name, sizeof(r->server_name), "%s", name);
}

static void learn_master(struct tunnel_client *t, const Tripod__V1__Master *m)
{
	const char *text = address_of_url(m->api);
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct address address;

	if (text == NULL) /* It has not published its address yet. */
		return;
	e = address_parse(text, &address);
	if (e == NULL)
		set_route(&need_control(t, m->name)->direct, &address, arena_host(&a, text));
}

static bool has_master(const Tripod__V1__ClusterView *view, const char *name)
{
	for (size_t i = 0; i < view->n_master; i++)
		if (strcmp(view->master[i]->name, name) == 0)
			return true;
	return false;
}

void tunnel_client_set_masters(struct tunnel_client *t, const Tripod__V1__ClusterView *view)
{
	if (!view->leader_contact) /* Its list may be old. */
		return;
	LIST_FOR_SAFE(link, &t->controls) {
		struct control *c = container_of(link, struct control, link);

		if (!has_master(view, c->master))
			close_control(c);
	}
	for (size_t i = 0; i < view->n_master && i < SESSION_MASTERS_MAX; i++)
		learn_master(t, view->master[i]);
}

void tunnel_client_set_fallback(struct tunnel_client *t, const struct address *address,
				const char *server_name)
{
	set_route(&t->fallback, address, server_name);
}

/* ---- open and close ---- */

struct tunnel_client *tunnel_client_open(struct loop *loop, struct tls *tls,
					 const struct address *server)
{
	struct tunnel_client *t = NEW(struct tunnel_client);

	*t = (struct tunnel_client){
		.loop = loop, .tls = tls, .server = *server, .splices.ended = on_splice_ended
	};
	list_init(&t->controls);
	list_init(&t->dials);
	list_init(&t->splices.all);
	return t;
}

void tunnel_client_close(struct tunnel_client *t, void (*closed)(void *data), void *data)
{
	closing_begin(&t->closing, closed, data);
	LIST_FOR_SAFE(link, &t->controls)
		close_control(container_of(link, struct control, link));
	LIST_FOR(link, &t->dials)
		tunnel_dial_cancel(&container_of(link, struct data_dial, link)->dial);
	splice_abort_all(&t->splices);
	check_closed(t);
}
