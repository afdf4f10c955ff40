/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects routes (step), link_state, link_change and path_sockets (io).
 *
 *   nodes changed ---------------------------------> changes for the difference
 *   probe of a neighbour -> another path? ---------> changes for its route
 *   notification -> read the state -> incomplete? -> changes for everything
 *
 * After the changes the state is read again. What still is missing, such as a route through
 * a link that is down, is tried again after the next notification, at the latest after RETRY_MS.
 */
#include "agent/network/pod/routing.h"

#include <stdio.h>
#include <unistd.h>

#include "agent/network/pod/link_state.h"
#include "agent/network/pod/path_sockets.h"
#include "base/log.h"
#include "net/link/link_change.h"

#define LOG_COMPONENT "network"
#define PART          "routes and devices"
#define RETRY_MS      30000
#define TURN_CHANGES  256 /* For all of 5,000 nodes the kernel needs more than a second. */

struct routing {
	struct routing_config config;
	bool is_set_up; /* False until the nodes are known, and with VXLAN the podCIDR. */
	struct routes routes;
	char own_cidrs[2][CIDR_TEXT_MAX];
	/* As last seen. A new bridge gets it again, since pods have it in their caches. */
	uint8_t bridge_mac[6];
	int changes_fd;     /* -1: every check reads the state. */
	uint64_t check_ms;  /* Time of a check without notification; UINT64_MAX = none. */
	size_t port_count;  /* At the last check. */
	struct buf waiting; /* struct link_change, for later turns of the loop. */
	struct loop_timer next_turn;
	struct err *failure;          /* The first one since `waiting` was empty. */
	struct path_sockets *sockets; /* NULL with other backends than NETWORK_AUTO. */
	struct loop_timer next_probes;
};

/* Returns what is missing, or NULL. */
static const char *find_missing(struct routing *r, struct arena *a, struct route_state *state)
{
	struct map ports = { 0 };
	const char *missing;
	struct err *e;

	pod_sources_ports(r->config.pods, &ports);
	r->port_count = ports.count;
	e = link_state_read(&ports, a, state);
	state->has_pods = ports.count > 0;
	map_deinit(&ports);
	missing = e != NULL ? arena_strdup(a, e->message)
			    : routes_missing(&r->routes, &r->config.routes, state);
	err_free(e);
	if (state->bridge.exists)
		memcpy(r->bridge_mac, state->bridge.mac, sizeof(r->bridge_mac));
	r->check_ms = missing == NULL ? UINT64_MAX : loop_now_ms(r->config.loop) + RETRY_MS;
	return missing;
}

static void send_probes(struct routing *r, const struct buf *probes)
{
	struct route_probe probe;

	for (size_t at = 0; at < probes->len; at += sizeof(probe)) {
		memcpy(&probe, probes->data + at, sizeof(probe));
		path_sockets_send(r->sockets, &probe);
	}
}

static void on_next_probes(struct loop_timer *timer)
{
	struct routing *r = container_of(timer, struct routing, next_probes);
	const uint64_t now_ms = loop_now_ms(r->config.loop);
	scoped_buf probes = { 0 };
	uint64_t next_ms;

	if (r->waiting.len >
	    0) /* An echo needs its route. The last change starts this timer again. */
		return;
	next_ms = routes_test_paths(&r->routes, now_ms, &probes);
	send_probes(r, &probes);
	if (next_ms != UINT64_MAX)
		loop_timer_start(timer, next_ms - now_ms);
}

static void on_path_event(void *data, const char *cidr, enum path_event event)
{
	struct routing *r = data;
	const size_t len = r->waiting.len;
	scoped_buf probes = { 0 };

	routes_step_path(&r->routes, &r->config.routes, cidr, event, loop_now_ms(r->config.loop),
			 &probes, &r->waiting);
	send_probes(r, &probes);
	if (r->waiting.len > len) {
		log_info("packets between pods do not arrive by the direct route; using the tunnel",
			 LOG_STR("pods", cidr));
		loop_timer_start(&r->next_turn, 0);
	} else if (event == PATH_ANSWER && !loop_timer_active(&r->next_turn)) {
		loop_timer_start(&r->next_probes, PATH_ROUND_MS);
	}
}

/* Fails while the tunnel lacks its addresses, which is reported as missing. */
static void open_sockets(struct routing *r)
{
	scoped_err struct err *e =
		r->sockets == NULL ? NULL : path_sockets_bind(r->sockets, &r->config.routes);

	if (e != NULL)
		log_debug("cannot test the paths to other nodes", LOG_ERR(e));
}

/* Continues after an error, so that one unreachable node does not block routes to the others. */
static void apply_waiting(struct loop_timer *timer)
{
	struct routing *r = container_of(timer, struct routing, next_turn);
	const struct link_change *changes = (const void *)r->waiting.data;
	const size_t count = min(r->waiting.len / sizeof(*changes), (size_t)TURN_CHANGES);
	struct route_state state;
	const char *missing;
	scoped_arena a = { 0 };

	for (size_t i = 0; i < count; i++)
		r->failure = err_keep_first(r->failure, link_change_apply(changes[i]));
	buf_consume(&r->waiting, count * sizeof(*changes));
	if (r->waiting.len > 0) {
		loop_timer_start(timer, 1);
		return;
	}
	buf_deinit(&r->waiting);
	open_sockets(r);
	if (r->sockets != NULL)
		loop_timer_start(&r->next_probes, 0);
	if (r->changes_fd >= 0)
		(void)link_state_changed(r->changes_fd);
	missing = find_missing(r, &a, &state);
	if (missing != NULL && r->failure != NULL)
		missing = arena_printf(&a, "%s: %s", missing, r->failure->message);
	else if (missing != NULL)
		r->check_ms = 0; /* It was lost meanwhile. */
	else if (r->failure != NULL)
		log_warn("cannot change the routes", LOG_ERR(r->failure));
	err_free(r->failure);
	r->failure = NULL;
	setup_report(r->config.setup, PART, missing);
}

static struct err *change_device(struct routing *r, struct link_change c)
{
	struct err *e = link_change_apply(c);

	if (c.kind == LINK_DEVICE && strcmp(c.device, ROUTES_VXLAN) == 0)
		r->routes.lacks_vxlan = e != NULL;
	return e;
}

/* Only the entries for other nodes are many. The names of their devices outlast this call. */
static void apply_changes(struct routing *r, const struct buf *changes)
{
	struct link_change c;

	for (size_t at = 0; at < changes->len; at += sizeof(c)) {
		memcpy(&c, changes->data + at, sizeof(c));
		if (c.kind == LINK_ROUTE || c.kind == LINK_NEIGHBOUR || c.kind == LINK_FORWARDING)
			buf_add(&r->waiting, &c, sizeof(c));
		else
			r->failure = err_keep_first(r->failure, change_device(r, c));
	}
	if (changes->len > 0 && !loop_timer_active(&r->next_turn))
		apply_waiting(&r->next_turn);
}

void routing_check(struct routing *r)
{
	scoped_buf changes = { 0 };
	struct route_state state;
	const char *missing;
	scoped_arena a = { 0 };

	if (!r->is_set_up || r->waiting.len > 0)
		return;
	open_sockets(r);
	if (r->changes_fd >= 0 && !link_state_changed(r->changes_fd) &&
	    loop_now_ms(r->config.loop) < r->check_ms &&
	    r->port_count == pod_sources_count(r->config.pods))
		return;
	missing = find_missing(r, &a, &state);
	/* A failed attempt has left the more exact cause. */
	if (missing == NULL || !setup_is_missing(r->config.setup, PART))
		setup_report(r->config.setup, PART, missing);
	if (missing == NULL)
		return;
	routes_restore(&r->routes, &r->config.routes, &state, r->bridge_mac, &changes);
	apply_changes(r, &changes);
}

void routing_set_nodes(struct routing *r, const char *own_cidr, const char *own_cidr_v6,
		       const struct route_node *nodes, size_t count)
{
	scoped_buf changes = { 0 };
	bool same = r->is_set_up && strcmp(r->own_cidrs[0], own_cidr) == 0 &&
		    strcmp(r->own_cidrs[1], own_cidr_v6) == 0;

	if (own_cidr[0] == '\0' && own_cidr_v6[0] == '\0' &&
	    (r->is_set_up || network_has_vxlan(r->config.routes.backend)))
		same = true; /* The Node may have been deleted; its pods still run. */
	if (!same) {
		snprintf(r->own_cidrs[0], sizeof(r->own_cidrs[0]), "%s", own_cidr);
		snprintf(r->own_cidrs[1], sizeof(r->own_cidrs[1]), "%s", own_cidr_v6);
		routes_base(&r->config.routes, &changes);
		r->is_set_up = true;
	}
	if (r->is_set_up)
		routes_update(&r->routes, &r->config.routes, nodes, count, &changes);
	apply_changes(r, &changes);
}

struct routing *routing_new(const struct routing_config *config)
{
	struct routing *r = NEW(struct routing);
	struct route_state state;
	scoped_arena a = { 0 };
	struct err *e;

	r->config = *config;
	r->config.routes.own_cidr = r->own_cidrs[0];
	r->config.routes.own_cidr_v6 = r->own_cidrs[1];
	r->changes_fd = -1;
	loop_timer_init(&r->next_turn, config->loop, apply_waiting);
	loop_timer_init(&r->next_probes, config->loop, on_next_probes);
	if (config->routes.backend == NETWORK_AUTO)
		r->sockets = path_sockets_new(config->loop, on_path_event, r);
	e = link_state_subscribe(network_has_vxlan(config->routes.backend), &r->changes_fd);
	if (e != NULL)
		log_warn("cannot watch routes; polling them", LOG_ERR(e));
	err_free(e);
	e = link_state_read(&(struct map){ 0 }, &a, &state);
	if (e != NULL)
		log_warn("cannot list the routes of the previous run", LOG_ERR(e));
	err_free(e);
	for (size_t i = 0; i < state.route_count; i++)
		routes_learn(&r->routes, arena_cidr_text(&a, &state.routes[i].to),
			     state.routes[i].is_tunnel, &r->config.routes);
	return r;
}

void routing_free(struct routing *r)
{
	if (r == NULL)
		return;
	if (r->changes_fd >= 0)
		close(r->changes_fd);
	loop_timer_stop(&r->next_turn);
	loop_timer_stop(&r->next_probes);
	path_sockets_free(r->sockets);
	buf_deinit(&r->waiting);
	err_free(r->failure);
	routes_deinit(&r->routes);
	free(r);
}
