/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: starts, stops and closes the controllers and the scheduler of a master. A lane is an
 * event loop with an API server without listener and the components that use it.
 *
 *   new -> start -> ready: components open and watch -> this master leads: lead(term)
 *                                                   <- it no longer leads, or the term changed: stop
 *   close: stop, components, clients, server; then the thread ends
 *
 * Each lane receives the store's role changes separately. Writes that a component sends after this
 * master lost leadership are rejected by their fence, so the notification may be late.
 */
#include "master/control/control.h"

#include <assert.h>
#include <semaphore.h>
#include <stdatomic.h>

#define LOG_COMPONENT "control"
#include "base/architecture.h"
#include "base/array.h"
#include "base/crash/journal.h"
#include "base/log.h"
#include "ctrl/core/manager.h"
#include "master/control/control_client.h"

#define COMPONENTS_MAX 13
#define DRAIN_MS       1000
/* The caches of masters that do not lead may be that old. They catch up before they are used. */
#define FOLLOWER_LAG_MS 500

struct running {
	const struct control_component *component;
	void *self; /* NULL: not open. */
};

struct lane {
	struct control_lane lane;
	struct running running[COMPONENTS_MAX];
	size_t count;
	enum { LANE_NEW, LANE_SAFE_MODE, LANE_OPEN, LANE_CLOSING } state;
	uint64_t term; /* Leader term of the running components; 0 = they are stopped. */
	struct loop_post ready_post, resume_post, close_post;
	atomic_bool is_resume_posted;
	size_t waiting; /* Number of components and clients that are still closing. */
	struct client **clients;
	size_t client_count, client_cap;
};

/* CAs to publish. Kept until the end, since plans of controllers may still refer to them. */
struct published_cas {
	struct control *control;
	struct published_cas *previous;
	struct loop_post post;
	char *root, *front_proxy;
};

struct control {
	struct control_config config; /* Only lanes[0] may read `keys`, which it replaces. */
	bool is_store_only;
	struct lane lanes[2];
	struct published_cas
		*cas; /* The newest; NULL: those of the start. On the loop of lanes[0]. */
	sem_t closed;
};

static const struct {
	const char *name;
	/* Duties of an API server, which safe mode keeps: nodes would be lost without their Leases. */
	const struct control_component *basic[COMPONENTS_MAX];
	const struct control_component *controllers[COMPONENTS_MAX];
} lane_table[] = {
	{ "control",
	  { &control_crashes, &control_service, &control_leases, &control_load, &control_fitness,
	    &control_token_uses, &control_rollouts },
	  { &control_manager, &control_gc, &control_events, &control_manifests } },
	{ "sched", { NULL }, { &control_sched } },
};
#define LANE_NAME(l) (lane_table[(l) - (l)->lane.control->lanes].name)
static_assert(ARRAY_SIZE(lane_table) == ARRAY_SIZE(((struct control *)NULL)->lanes), "lanes");

/* ---- leadership ---- */

static void stop_components(struct lane *l)
{
	if (l->term == 0)
		return;
	log_info("stopping components", LOG_STR("lane", LANE_NAME(l)), LOG_UINT("term", l->term));
	l->term = 0;
	for (size_t i = 0; i < l->count; i++) {
		if (l->running[i].component->stop != NULL)
			l->running[i].component->stop(l->running[i].self);
	}
}

static void start_components(struct lane *l, uint64_t term)
{
	if (l->term == term)
		return;
	log_info("starting components", LOG_STR("lane", LANE_NAME(l)), LOG_UINT("term", term));
	l->term = term;
	for (size_t i = 0; i < l->count; i++) {
		if (l->running[i].component == &control_failover &&
		    !l->lane.config->keys->fast_failover)
			continue;
		if (l->running[i].component->lead != NULL)
			l->running[i].component->lead(l->running[i].self, term);
	}
}

static void on_status(void *data)
{
	struct lane *l = data;
	struct store_status st;
	bool leads;

	if (l->state == LANE_NEW || l->state == LANE_CLOSING)
		return;
	store_status_get(l->lane.config->store, &st);
	leads = st.role == STORE_LEADER && st.ready;
	for (size_t i = 0; i < l->client_count; i++) {
		if (st.ready)
			control_client_wake(l->clients[i]);
		control_client_set_lag(l->clients[i], leads ? 0 : FOLLOWER_LAG_MS);
	}
	if (leads)
		start_components(l, st.term);
	else
		stop_components(l);
}

/* ---- opening ---- */

struct client *control_lane_client(struct control_lane *lane, const char *user,
				   const char *const *groups, const char *agent, const char *detail)
{
	struct lane *l = container_of(lane, struct lane, lane);
	scoped_free char *user_agent =
		mem_printf("%s/%s (linux/" ARCHITECTURE ") tripod/%s%s%s", agent,
			   lane->config->kubernetes_version, lane->config->version,
			   detail[0] != '\0' ? "/" : "", detail);
	const struct control_client_config config = { .loop = lane->loop,
						      .store = lane->config->store,
						      .server = lane->server,
						      .user = user,
						      .groups = groups,
						      .user_agent = user_agent };

	ARRAY_GROW(l->clients, l->client_count, l->client_cap);
	l->clients[l->client_count] = control_client_new(&config);
	return l->clients[l->client_count++];
}

static void lane_init(struct control *c, size_t i)
{
	struct lane *l = &c->lanes[i];
	const struct api_server_config server = { .store = c->config.store,
						  .auth = c->config.auth,
						  .sessions = c->config.sessions,
						  .kinds = c->config.kinds,
						  .agents = c->config.agents,
						  .front_proxy_cert = c->config.front_proxy_cert,
						  .front_proxy_key = c->config.front_proxy_key,
						  .aggregated = c->config.aggregated,
						  .audit = c->config.audit,
						  .backups = c->config.backups,
						  .local_only = true,
						  .cluster = c->config.cluster,
						  .version = c->config.version,
						  .kubernetes_version =
							  c->config.kubernetes_version };
	struct err *e;

	l->lane = (struct control_lane){ .control = c,
					 .config = &c->config,
					 .loop = loop_new(lane_table[i].name) };
	control_clock_init(&l->lane.clock, l->lane.loop);
	e = api_server_open(l->lane.loop, &server, &l->lane.server);
	ASSERT(e == NULL); /* Only a listener can fail. */
	store_status_watch(c->config.store, l->lane.loop, on_status, l);
}

struct control *control_new(const struct control_config *config)
{
	struct control *c = NEW(struct control);

	c->config = *config;
	c->is_store_only = config->keys->store_only;
	sem_init(&c->closed, 0, 0);
	for (size_t i = 0; i < ARRAY_SIZE(c->lanes); i++)
		lane_init(c, i);
	return c;
}

void control_start(struct control *c)
{
	for (size_t i = 0; i < ARRAY_SIZE(c->lanes); i++)
		loop_thread_start(c->lanes[i].lane.loop);
}

static void on_cas(struct loop_post *post)
{
	struct published_cas *p = container_of(post, struct published_cas, post);
	struct control *c = p->control;

	p->previous = c->cas;
	c->cas = p;
	c->config.root_ca = p->root;
	c->config.front_proxy_ca = p->front_proxy;
	if (c->lanes[0].lane.manager != NULL)
		manager_set_root_ca(c->lanes[0].lane.manager, p->root);
}

void control_set_cas(struct control *c, const char *root_ca, const char *front_proxy_ca)
{
	struct published_cas *p = NEW(struct published_cas);

	p->control = c;
	p->root = mem_strdup(root_ca);
	p->front_proxy = mem_strdup(front_proxy_ca);
	loop_post(c->lanes[0].lane.loop, &p->post, on_cas);
}

static void open_component(struct lane *l, const struct control_component *component)
{
	struct running *r = &l->running[l->count++];

	ASSERT(l->count <= COMPONENTS_MAX);
	r->component = component;
	r->self = component->open(&l->lane);
}

static void open_components(struct lane *l, const struct control_component *const *components)
{
	for (size_t i = 0; i < COMPONENTS_MAX && components[i] != NULL; i++)
		open_component(l, components[i]);
}

static void open_controllers(struct lane *l)
{
	scoped_arena a = { 0 };

	if (l->state == LANE_OPEN || l->lane.control->is_store_only || safe_mode_cause(&a) != NULL)
		return;
	open_components(l, lane_table[l - l->lane.control->lanes].controllers);
	if (l == &l->lane.control->lanes[0] && l->lane.config->cloud != NULL)
		open_component(l, l->lane.config->cloud);
	if (l == &l->lane.control->lanes[0] && l->lane.config->keys->fast_failover)
		open_component(l, &control_failover);
	l->state = LANE_OPEN;
}

static void on_ready(struct loop_post *post)
{
	struct lane *l = container_of(post, struct lane, ready_post);

	if (l->state == LANE_CLOSING)
		return;
	/* A mere store leaves the objects to another control plane, but upgrades its own masters. */
	if (!l->lane.control->is_store_only)
		open_components(l, lane_table[l - l->lane.control->lanes].basic);
	else if (l == &l->lane.control->lanes[0])
		open_component(l, &control_rollouts);
	l->state = LANE_SAFE_MODE;
	open_controllers(l);
	on_status(l);
}

static void on_resume(struct loop_post *post)
{
	struct lane *l = container_of(post, struct lane, resume_post);

	l->is_resume_posted = false;
	if (l->state == LANE_SAFE_MODE) {
		stop_components(l);
		open_controllers(l);
		on_status(l);
	}
	for (size_t i = 0; i < l->count && l->state == LANE_OPEN; i++) {
		if (l->running[i].component->retry != NULL)
			l->running[i].component->retry(l->running[i].self);
	}
}

void control_resume(struct control *c)
{
	for (struct lane *l = c->lanes; l < c->lanes + ARRAY_SIZE(c->lanes); l++) {
		if (!atomic_exchange(&l->is_resume_posted, true))
			loop_post(l->lane.loop, &l->resume_post, on_resume);
	}
}

void control_ready(struct control *c)
{
	for (size_t i = 0; i < ARRAY_SIZE(c->lanes); i++)
		loop_post(c->lanes[i].lane.loop, &c->lanes[i].ready_post, on_ready);
}

struct reconfiguration {
	struct loop_post post;
	struct control *control;
	const struct config *keys;
};

static bool is_same_text(const char *x, const char *y)
{
	return x == NULL || y == NULL ? x == y : strcmp(x, y) == 0;
}

/* The keys by which components judge objects. */
static bool are_same_for_components(const struct config *x, const struct config *y)
{
	return x->event_ttl_ms == y->event_ttl_ms && x->fast_failover == y->fast_failover &&
	       x->traefik_middlewares == y->traefik_middlewares &&
	       x->gateway_api == y->gateway_api && x->ended_pods_max == y->ended_pods_max &&
	       x->helm_charts == y->helm_charts && x->history_ms == y->history_ms &&
	       x->volume_snapshots == y->volume_snapshots &&
	       x->recycle_volumes == y->recycle_volumes &&
	       is_same_text(x->recycler_image, y->recycler_image) &&
	       is_same_text(x->reboot_window, y->reboot_window);
}

/* The components begin to lead anew, so that they judge every object by the new values. */
static void on_reconfiguration(struct loop_post *post)
{
	scoped_free struct reconfiguration *r = container_of(post, struct reconfiguration, post);
	const bool same = are_same_for_components(r->control->config.keys, r->keys);
	struct lane *l = &r->control->lanes[0];

	r->control->config.keys = r->keys;
	if (same || l->state != LANE_OPEN)
		return;
	stop_components(l);
	manager_set_settings(l->lane.manager, control_manager_settings(r->keys));
	if (r->keys->fast_failover && l->running[l->count - 1].component != &control_failover)
		open_component(l, &control_failover);
	on_status(l);
}

void control_reconfigure(struct control *c, const struct config *keys)
{
	struct reconfiguration *r = NEW(struct reconfiguration);

	*r = (struct reconfiguration){ .control = c, .keys = keys };
	loop_post(c->lanes[0].lane.loop, &r->post, on_reconfiguration);
}

/* ---- closing ---- */

static void on_server_closed(void *data)
{
	struct lane *l = data;

	sem_post(&l->lane.control->closed);
}

static void on_client_closed(void *data)
{
	struct lane *l = data;

	if (--l->waiting == 0)
		api_server_close(l->lane.server, DRAIN_MS, on_server_closed, l);
}

static void close_clients(struct lane *l)
{
	l->waiting = l->client_count + 1;
	for (size_t i = 0; i < l->client_count; i++)
		control_client_close(l->clients[i], on_client_closed, l);
	on_client_closed(l);
}

static void on_component_closed(void *data)
{
	struct lane *l = data;

	if (--l->waiting == 0)
		close_clients(l);
}

static void on_close(struct loop_post *post)
{
	struct lane *l = container_of(post, struct lane, close_post);

	l->state = LANE_CLOSING;
	stop_components(l);
	l->lane.closed = on_component_closed;
	l->waiting = l->count + 1;
	for (size_t i = 0; i < l->count; i++)
		l->running[i].component->close(l->running[i].self);
	on_component_closed(l);
}

void control_close(struct control *c)
{
	size_t left = ARRAY_SIZE(c->lanes);

	if (c == NULL)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(c->lanes); i++)
		loop_post(c->lanes[i].lane.loop, &c->lanes[i].close_post, on_close);
	while (left > 0) {
		if (sem_wait(&c->closed) == 0)
			left--;
	}
}

void control_free(struct control *c)
{
	if (c == NULL)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(c->lanes); i++) {
		loop_stop(c->lanes[i].lane.loop);
		loop_thread_join(c->lanes[i].lane.loop);
		loop_free(c->lanes[i].lane.loop);
		free(c->lanes[i].clients);
	}
	while (c->cas != NULL) {
		struct published_cas *p = c->cas;

		c->cas = p->previous;
		free(p->root);
		free(p->front_proxy);
		free(p);
	}
	sem_destroy(&c->closed);
	free(c);
}
