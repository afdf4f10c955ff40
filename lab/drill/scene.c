/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: prepares a step of the drill. It waits until all is well, chooses the machines whose failure is worst, and starts the
 * clients. If masters run no pods, a machine that is both is imitated by a leader and a node that fail together.
 */
#include "base/os/system_clock.h"
#include "daemon/client/query.h"
#include "daemon/client/terminal.h"
#include "lab/drill/drill_impl.h"

#define RESTARTS_MAX 20
#define CHOICES_MAX  5
#define WORKING_MS   500 /* Without a failed request, before a fault. */
#define INGRESS_PORT 80
#define API_PORT     443
#define CALM_WRITES  10 /* Over a slow network, deleting more would take too long. */
#define LARGE_BYTES  2000

/* ---- a healthy cluster ---- */

struct err *drill_check_masters(struct drill *d)
{
	scoped_query q = { 0 };

	TRY(query_masters(&d->masters, &q));
	return query_check_healthy(&q);
}

static struct err *check_cluster(struct drill *d, const struct workload *w,
				 struct application_pods *ret)
{
	const struct topology *t = &d->cluster.topology;

	TRY(drill_check_masters(d));
	for (size_t i = t->master_count; i < t->master_count + t->agent_count; i++)
		if (!application_may_use(&d->app, t->nodes[i].machine))
			return err_new(ERR_UNAVAILABLE, "%s is not ready, or has a taint",
				       t->nodes[i].machine);
	TRY(application_find_pods(&d->app, w, ret));
	return ret->count == ret->replicas && application_count_ready(ret, NULL) == ret->replicas
		       ? NULL
		       : err_new(ERR_UNAVAILABLE, "the pods in the namespace %s are not ready",
				 d->app.ns);
}

struct err *drill_await_cluster(struct drill *d, const struct workload *w,
				struct application_pods *ret)
{
	struct wait wait = { DRILL_SETTLE_MS, 0, "the cluster" };

	for (;;) {
		struct err *e = check_cluster(d, w, ret);

		if (!wait_retry(&wait, e))
			return e;
		TRY(drill_pause());
	}
}

/* Pods do not move back after a fault. */
static struct err *spread_pods(struct drill *d)
{
	struct application_pods pods;

	TRY(drill_await_cluster(d, &workload_web, &pods));
	for (size_t i = 0; i < pods.replicas && application_find_crowded(&pods) != NULL; i++) {
		TRY(application_delete_pod(&d->app, application_find_crowded(&pods)));
		TRY(drill_await_cluster(d, &workload_web, &pods));
	}
	return NULL;
}

/* `what`: a subject for the error. */
static struct err *await_traffic(struct traffic *t, const char *what)
{
	for (uint64_t end_ms = system_monotonic_ms() + DRILL_SETTLE_MS;
	     t != NULL && !traffic_is_working(t, WORKING_MS);) {
		if (system_monotonic_ms() > end_ms)
			return err_new(ERR_TIMEOUT, "%s fail even without a fault", what);
		TRY(drill_pause());
	}
	return NULL;
}

/* ---- the machines ---- */

bool scene_hits(const struct scene *s, const char *machine)
{
	for (size_t i = 0; i < s->hit_count; i++)
		if (strcmp(s->hit[i]->machine, machine) == 0)
			return true;
	return false;
}

static void add_hit(struct scene *s, const struct topology_node *n)
{
	if (n != NULL && !scene_hits(s, n->machine))
		s->hit[s->hit_count++] = n;
}

/* The worst case for a load balancer's address is the loss of the node that announces it. */
static struct err *choose_node(struct drill *d)
{
	struct scene *s = &d->scene;
	const struct topology_node *announcer = NULL;

	if (s->leader != NULL && application_has_pod_on(&s->pods, s->leader->machine)) {
		s->node = s->leader;
		return NULL;
	}
	TRY(fault_find_node(&d->cluster, s->pods.list[0].node, &s->node));
	if (!d->uses_balancer || s->step->is_fenced)
		return NULL;
	TRY(fault_find_neighbour(&d->cluster, d->balancer_address, &announcer));
	if (application_has_pod_on(&s->pods, announcer->machine))
		s->node = announcer;
	else
		progress("%s announces the load balancer's address, but has no pod and keeps "
			 "running",
			 announcer->machine);
	return NULL;
}

/* Of the machines that are not hit. `last`: the last one rather than the first. */
static const struct topology_node *find_other_node(const struct drill *d, bool last)
{
	const struct topology *t = &d->cluster.topology;

	for (size_t i = 0; i < t->agent_count; i++) {
		const struct topology_node *n =
			&t->nodes[t->master_count + (last ? t->agent_count - 1 - i : i)];

		if (!scene_hits(&d->scene, n->machine))
			return n;
	}
	return NULL;
}

/* A pod must survive, so the master that has one of the others is spared. */
static void end_majority(struct drill *d)
{
	const struct topology *t = &d->cluster.topology;
	struct scene *s = &d->scene;
	const char *spared;
	size_t running;

	ASSERT(s->node != NULL);
	spared = s->pods.list[strcmp(s->pods.list[0].node, s->node->machine) == 0].node;
	running = t->master_count + t->has_witness - s->node->master;
	for (size_t i = 0; i < t->master_count && 2 * running > t->master_count + t->has_witness;
	     i++) {
		if (scene_hits(s, t->nodes[i].machine) || strcmp(t->nodes[i].machine, spared) == 0)
			continue;
		add_hit(s, &t->nodes[i]);
		running--;
	}
}

/* A master stays out of the Service for up to two minutes after a fault, and its next one would then hurt nobody. */
static struct err *choose_follower(struct drill *d, const struct topology_node *leader)
{
	const struct topology *t = &d->cluster.topology;

	for (struct wait w = { 2 * DRILL_SETTLE_MS, DRILL_HOLDER_MS,
			       "a follower that serves clients" };
	     wait_again(&w);) {
		for (const struct topology_node *n = t->nodes; n < t->nodes + t->master_count;
		     n++) {
			if (n != leader && application_may_reach(&d->app, n->address)) {
				add_hit(&d->scene, n);
				return NULL;
			}
		}
		TRY(drill_pause());
	}
	return err_new(ERR_TIMEOUT, "no follower is an endpoint of the Service kubernetes");
}

static struct err *choose_machines(struct drill *d)
{
	const struct topology_node *leader = NULL;
	struct scene *s = &d->scene;

	TRY(fault_find_node(&d->cluster, "leader", &leader));
	s->leader = s->step->of_leader ? leader : NULL;
	if (s->step->of_node)
		TRY(choose_node(d));
	add_hit(s, s->node);
	add_hit(s, s->leader);
	if (s->step->of_follower)
		TRY(choose_follower(d, leader));
	if (s->step->kind == STEP_MAJORITY)
		end_majority(d);
	s->entry = find_other_node(d, false);
	return s->entry != NULL ? NULL
				: err_new(ERR_CONFLICT, "no node would be left for the clients");
}

static bool has_session_at_leader(struct drill *d, const char *node)
{
	scoped_query q = { 0 };
	scoped_err struct err *e = query_masters(&d->masters, &q);
	bool found = false;

	for (size_t i = 0; e == NULL && i < q.count; i++) {
		const Tripod__V1__ClusterStatus *s = q.masters[i].answer;

		if (s == NULL || s->self == NULL || strcmp(s->self->role, "leader") != 0)
			continue;
		for (size_t j = 0; j < s->n_agent; j++)
			found |= strcmp(s->agent[j]->name, node) == 0;
	}
	return found;
}

/* The worst case for clients: their node must find another master first. An agent starts with a random one. */
static struct err *move_session_to_leader(struct drill *d, const struct topology_node *n)
{
	struct application_pods pods;

	for (int i = 0; i < RESTARTS_MAX && !has_session_at_leader(d, n->machine); i++) {
		TRY(drill_pause());
		if (i == 0)
			progress("restarting %s until it is connected to the leader", n->name);
		TRY(fault_cause(&d->cluster, FAULT_KILL, n));
		TRY(fault_cause(&d->cluster, FAULT_HEAL, n));
	}
	return drill_await_cluster(d, &workload_web, &pods);
}

/* ---- the clients ---- */

static struct err *start_client(struct drill *d, enum entry entry, const char *address,
				int64_t port)
{
	struct traffic_config config = { .path = APPLICATION_PAGE, .host = d->app.ns };

	TRY(address_from_host(address, port, &config.to.address));
	d->scene.clients[entry] = traffic_start(&config);
	return NULL;
}

static void start_writer(struct drill *d)
{
	struct scene *s = &d->scene;

	s->writer = traffic_start(&(struct traffic_config){
		.to = d->app.api,
		.path = d->app.writes_path,
		.writes = true,
		.write_bytes = s->step->kind == STEP_GREY ? LARGE_BYTES : 0,
		.interval_ms = s->step->kind == STEP_CALM ? s->duration_ms / CALM_WRITES : 0 });
}

/* If possible on a node without other clients, whose requests would show it the failure. */
static struct err *start_waiters(struct drill *d)
{
	const char *netns = find_other_node(d, true)->netns;
	struct waiters_config pods = { netns, .path = APPLICATION_WAIT, .posts = true },
			      api = { netns, d->app.api, d->app.watch_path };

	TRY(address_from_host(d->app.cluster_ip, APPLICATION_PORT, &pods.to.address));
	TRY(address_from_host(d->app.api_cluster_ip, API_PORT, &api.to.address));
	TRY(waiters_start(&pods, &d->scene.waiters[WAIT_PODS]));
	return waiters_start(&api, &d->scene.waiters[WAIT_API]);
}

static struct err *await_waiters(struct waiters *w)
{
	for (uint64_t end_ms = system_monotonic_ms() + DRILL_SETTLE_MS;
	     w != NULL && !waiters_are_open(w);) {
		if (system_monotonic_ms() > end_ms)
			return err_new(ERR_TIMEOUT,
				       "connections from a node fail even without a fault");
		TRY(drill_pause());
	}
	return NULL;
}

static struct err *await_holder(struct drill *d)
{
	for (struct wait w = { DRILL_SETTLE_MS, DRILL_HOLDER_MS, "a pod to take its Lease" };
	     !application_holder_has_renewed(&d->app, 0);) {
		TRY(drill_pause());
		if (!wait_again(&w))
			return err_new(ERR_TIMEOUT,
				       "a pod on %s takes no Lease even without a fault; if the "
				       "cluster runs an older program, run 'tripod lab up'",
				       d->scene.entry->machine);
	}
	return NULL;
}

static bool has_waiters(const struct step *step)
{
	return step->kind != STEP_ROLLOUT && step->kind != STEP_DRAIN &&
	       step->kind != STEP_BLACKOUT;
}

static struct err *start_clients(struct drill *d)
{
	struct scene *s = &d->scene;

	if (s->leader != NULL && s->node != NULL)
		TRY(move_session_to_leader(d, s->entry));
	/* The worst case for a Lease: its holder is connected to the master that fails. */
	if (s->leader != NULL)
		TRY(application_add_holder(&d->app, s->entry->machine, s->leader->address));
	TRY(start_client(d, ENTRY_NODE_PORT, s->entry->address, d->app.node_port));
	if (d->uses_ingress)
		TRY(start_client(d, ENTRY_INGRESS, s->entry->address, INGRESS_PORT));
	start_writer(d);
	TRY(await_traffic(s->clients[ENTRY_NODE_PORT], "requests to the node port"));
	if (has_waiters(s->step))
		TRY(start_waiters(d));
	TRY(await_traffic(s->writer, "writes to the API"));
	TRY(await_traffic(s->clients[ENTRY_INGRESS], "requests to the Ingress"));
	for (enum wait_target i = 0; i < WAIT_COUNT; i++)
		TRY(await_waiters(s->waiters[i]));
	return s->leader == NULL ? NULL : await_holder(d);
}

/* ---- a scene ---- */

static struct err *set_scene(struct drill *d, const struct step *step)
{
	struct scene *s = &d->scene;

	*s = (struct scene){ .step = step,
			     .workload = step->is_fenced ? &workload_fenced : &workload_web,
			     .duration_ms = d->duration_ms ?: step_duration_ms(step) };
	if (step->kind != STEP_ROLLOUT)
		TRY(spread_pods(d));
	TRY(drill_await_cluster(d, s->workload, &s->pods));
	if (d->uses_balancer)
		TRY(start_client(d, ENTRY_BALANCER, d->balancer_address, APPLICATION_PORT));
	TRY(await_traffic(s->clients[ENTRY_BALANCER], "requests to the load balancer"));
	TRY(choose_machines(d));
	return start_clients(d);
}

struct err *scene_prepare(struct drill *d, const struct step *step)
{
	struct scene *s = &d->scene;

	for (int i = 0; i < CHOICES_MAX; i++) {
		const struct topology_node *leader = NULL;

		TRY(set_scene(d, step));
		TRY(fault_find_node(&d->cluster, "leader", &leader));
		if (step->of_leader ? leader == s->leader
				    : !step->of_follower || !scene_hits(s, leader->machine))
			return NULL;
		scene_clear(s);
		TRY(application_delete_writes(&d->app));
	}
	return err_new(ERR_UNAVAILABLE, "the leader keeps changing even without a fault");
}

void scene_stop(struct scene *s)
{
	traffic_stop(s->writer);
	for (enum entry i = 0; i < ENTRY_COUNT; i++)
		traffic_stop(s->clients[i]);
}

void scene_clear(struct scene *s)
{
	traffic_free(s->writer);
	for (enum entry i = 0; i < ENTRY_COUNT; i++)
		traffic_free(s->clients[i]);
	for (enum wait_target i = 0; i < WAIT_COUNT; i++)
		waiters_free(s->waiters[i]);
	*s = (struct scene){ 0 };
}
