/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: takes the place of agent/node/hollow on nodes with machines (linked with --wrap).
 *
 *   WAITING -> RUNNING -> STOPPING -> STOPPED      a power cut: back to WAITING
 *
 * Pods are never freed, so that a request in flight needs no owner.
 */
#include "tests/sim/cluster_pods.h"

#include "agent/node/fencing/lease_call.h"
#include "agent/node/hollow/hollow.h"
#include "agent/node/node.h"
#include "api/machinery/tripod/fencing.h"

#define TICK_MS  100
#define LEASE_MS 10000
#define READY_MS 4000 /* At most, after the start. */
#define STOP_MS  1000

struct pod {
	struct list link;
	struct node_pods *machine;
	struct arena arena;
	struct value object; /* As the agent saw it last. */
	const char *name, *uid, *app;
	enum { WAITING, RUNNING, STOPPING, STOPPED } state;
	uint64_t due_ms; /* When it is ready, or has stopped. */
	/* The rest belongs to the agent, except for the deadline. */
	bool is_listed, is_reporting;
	struct fencing_pod fencing;
	struct client_call report, binding;
};

struct node_pods {
	struct cluster_node *node;
	struct list pods;
	struct arena arena;
	/* Of the agent. */
	struct hollow *hollow;
	struct client *client;
	struct clock_timer tick;
	bool is_synced;
	struct fencing_lease lease;
	struct client_call renewal;
};

static struct cluster *cluster; /* NULL: its nodes are plain hollow ones. */

struct node_pods *node_pods_new(struct cluster_node *n)
{
	struct node_pods *m = NEW(struct node_pods);

	cluster = n->cluster;
	m->node = n;
	list_init(&m->pods);
	return m;
}

/* ---- processes ---- */

static bool is_running(const struct pod *p)
{
	const uint64_t reset_ms =
		p->fencing.deadline_ms + 3 * UINT64_C(1000) * fencing_watchdog_s(LEASE_MS);

	return (p->state == RUNNING || p->state == STOPPING) &&
	       (p->fencing.deadline_ms == 0 || cluster_ms(cluster) < reset_ms);
}

static void start_pod(struct pod *p)
{
	cluster_trace(cluster, "%s starts on %s", p->name, p->machine->node->name);
	for (size_t i = 0; fencing_is_requested(&p->object) && i < cluster->shape.nodes; i++) {
		LIST_FOR(l, &cluster->nodes[i].pods->pods) {
			const struct pod *other = container_of(l, struct pod, link);

			if (is_running(other) && strcmp(other->app, p->app) == 0)
				cluster_fail(cluster, "two copies: %s starts while %s runs on %s",
					     p->name, other->name, cluster->nodes[i].name);
		}
	}
	p->state = RUNNING;
	p->due_ms = cluster_ms(cluster) + rng_below(&cluster->rng, READY_MS);
}

static void advance_pod(struct pod *p, uint64_t now_ms)
{
	const bool is_unwanted = !p->is_listed || metadata_is_deleting(&p->object) ||
				 value_is(value_path(&p->object, "status.phase"), "Failed");

	if (p->state == WAITING && (is_unwanted || p->fencing.state == FENCING_POD_LAPSED)) {
		p->state = STOPPED;
	} else if (p->state == WAITING) {
		if (!fencing_is_requested(&p->object) || fencing_pod_may_run(&p->fencing, now_ms))
			start_pod(p);
	} else if (!is_running(p) || (p->state == STOPPING && now_ms >= p->due_ms)) {
		p->state = STOPPED;
	} else if (p->state == RUNNING && is_unwanted) {
		p->state = STOPPING;
		p->due_ms = now_ms + STOP_MS;
	}
}

void node_pods_lose_power(struct node_pods *m)
{
	list_init(&m->pods);
}

const char *node_pods_choose(const struct node_pods *m, uint64_t which)
{
	const char *names[16];
	size_t count = 0;

	LIST_FOR(l, &m->pods)
		if (is_running(container_of(l, struct pod, link)) && count < ARRAY_SIZE(names))
			names[count++] = container_of(l, struct pod, link)->name;
	return count == 0 ? NULL : names[which % count];
}

/* ---- reports ---- */

static void on_reported(struct client_call *call, const struct client_answer *answer)
{
	container_of(call, struct pod, report)->is_reporting = false;
}

static void send_report(struct pod *p, const char *verb, const char *body)
{
	const bool is_patch = strcmp(verb, "patch") == 0;

	p->is_reporting = true;
	p->report = (struct client_call){
		.verb = verb,
		.target = { "", "v1", "pods", "n", p->name, is_patch ? "status" : NULL },
		.content_type = is_patch ? CLIENT_STRATEGIC_PATCH : CLIENT_JSON,
		.body = BYTES_STR(body),
		.done = on_reported
	};
	client_call(p->machine->client, &p->report);
}

static void report_phase(struct pod *p, const char *phase)
{
	if (!value_is(value_path(&p->object, "status.phase"), phase))
		send_report(p, "patch",
			    arena_printf(&p->arena,
					 "{\"metadata\":{\"uid\":\"%s\"},"
					 "\"status\":{\"phase\":\"%s\"}}",
					 p->uid, phase));
}

static void report_pod(struct pod *p, uint64_t now_ms)
{
	const struct value *container = value_at(value_path(&p->object, "spec.containers"), 0);
	scoped_buf patch = { 0 };

	if (p->is_reporting || !p->is_listed || p->state == WAITING || p->state == STOPPING)
		return;
	if (p->state == STOPPED && metadata_is_deleting(&p->object)) {
		send_report(p, "delete",
			    arena_printf(&p->arena,
					 "{\"gracePeriodSeconds\":0,"
					 "\"preconditions\":{\"uid\":\"%s\"}}",
					 p->uid));
		return;
	}
	if (p->state == STOPPED) {
		report_phase(p, "Failed");
	} else if (now_ms < p->due_ms || value_is(value_get(container, "image"), "broken")) {
		report_phase(p, "Running");
	} else if (!hollow_status_done(&p->object)) {
		hollow_status_patch(&p->arena, &p->object, "10.2.0.2", p->machine->node->ip,
				    clock_wall_ms(&p->machine->node->clock.clock), &patch);
		send_report(p, "patch", arena_text(&p->arena, buf_bytes(&patch)));
	}
}

/* ---- fencing ---- */

static void on_renewed(struct client_call *call, const struct client_answer *answer)
{
	struct node_pods *m = container_of(call, struct node_pods, renewal);
	const struct fencing_answer result = fencing_read_lease(&m->arena, answer);

	fencing_lease_answer(&m->lease, &result);
	arena_reset(&m->arena);
}

static void on_bound(struct client_call *call, const struct client_answer *answer)
{
	struct pod *p = container_of(call, struct pod, binding);
	const struct fencing_answer result = fencing_read_pod(&p->arena, answer, p->uid);

	fencing_pod_answer(&p->fencing, &result, cluster_ms(cluster));
}

static void fence_pod(struct pod *p, uint64_t now_ms)
{
	struct node_pods *m = p->machine;
	const int64_t wall_ms = clock_wall_ms(&m->node->clock.clock);

	if (fencing_pod_next(&p->fencing, &m->lease, now_ms) != FENCING_NO_REQUEST) {
		fencing_call_pod(&p->arena, &p->fencing, &m->lease, "n", p->name, wall_ms,
				 &p->binding);
		p->binding.timeout_ms = fencing_timeout_ms(LEASE_MS);
		p->binding.done = on_bound;
		client_call(m->client, &p->binding);
	}
	fencing_pod_update(&p->fencing, &m->lease, now_ms);
	if (p->fencing.state == FENCING_POD_LAPSED ||
	    fencing_lease_next(&m->lease, now_ms) == FENCING_NO_REQUEST)
		return;
	fencing_call_lease(&m->arena, &m->lease, m->node->name,
			   fencing_duration_s(LEASE_MS, fencing_watchdog_s(LEASE_MS)), wall_ms,
			   &m->renewal);
	m->renewal.timeout_ms = fencing_timeout_ms(LEASE_MS);
	m->renewal.done = on_renewed;
	client_call(m->client, &m->renewal);
}

static void on_tick(struct clock_timer *timer)
{
	struct node_pods *m = container_of(timer, struct node_pods, tick);
	const uint64_t now_ms = cluster_ms(cluster);

	clock_timer_start(timer, TICK_MS);
	LIST_FOR(l, &m->pods) {
		struct pod *p = container_of(l, struct pod, link);

		if (p->state != STOPPED && fencing_is_requested(&p->object))
			fence_pod(p, now_ms);
		if (m->is_synced) {
			advance_pod(p, now_ms);
			report_pod(p, now_ms);
		}
	}
}

/* ---- the agent ---- */

static void put_pod(struct node_pods *m, const struct client_event *event)
{
	struct client_event kept = *event;
	struct pod *p = NULL;
	scoped_arena a = { 0 };
	struct value object;

	ASSERT(client_event_read(&a, event, &object));
	LIST_FOR(l, &m->pods)
		if (bytes_eq_str(metadata_uid_bytes(&object),
				 container_of(l, struct pod, link)->uid))
			p = container_of(l, struct pod, link);
	if (p == NULL) {
		p = NEW(struct pod);
		p->machine = m;
		list_push_back(&m->pods, &p->link);
	}
	kept.object.data = arena_dup(&p->arena, event->object.data, event->object.len);
	ASSERT(client_event_read(&p->arena, &kept, &p->object));
	p->name = metadata_name(&p->arena, &p->object);
	p->uid = metadata_uid(&p->arena, &p->object);
	p->app = value_cstr(&p->arena, value_get(metadata_labels(&p->object), "app"));
	p->is_listed = true;
}

static void take_event(struct node_pods *m, const struct client_event *event)
{
	LIST_FOR(l, &m->pods) {
		struct pod *p = container_of(l, struct pod, link);

		if (event->type == CLIENT_RESET || strcmp(event->name, p->name) == 0)
			p->is_listed = false;
	}
	if (event->type == CLIENT_PUT)
		put_pod(m, event);
	if (event->type == CLIENT_RESET || event->type == CLIENT_SYNCED)
		m->is_synced = event->type == CLIENT_SYNCED;
}

static void adopt_pods(struct node_pods *m, struct hollow *h, const struct hollow_config *config)
{
	m->hollow = h;
	m->client = config->client;
	m->is_synced = false;
	m->lease = (struct fencing_lease){ .lease_ms = LEASE_MS };
	LIST_FOR(l, &m->pods) {
		struct pod *p = container_of(l, struct pod, link);

		p->is_reporting = false;
		p->fencing = (struct fencing_pod){ .deadline_ms = p->fencing.deadline_ms };
	}
	clock_timer_init(&m->tick, config->clock, on_tick);
	clock_timer_start(&m->tick, TICK_MS);
}

__typeof__(hollow_open) __real_hollow_open, __wrap_hollow_open;
__typeof__(hollow_event) __real_hollow_event, __wrap_hollow_event;
__typeof__(node_open) __real_node_open, __wrap_node_open;

struct hollow *__wrap_hollow_open(const struct hollow_config *config)
{
	struct hollow *h = __real_hollow_open(config);

	for (size_t i = 0; cluster != NULL && i < cluster->shape.nodes; i++)
		if (strcmp(cluster->nodes[i].name, config->node) == 0)
			adopt_pods(cluster->nodes[i].pods, h, config);
	return h;
}

void __wrap_hollow_event(struct hollow *h, const struct client_event *event)
{
	if (cluster == NULL)
		__real_hollow_event(h, event);
	for (size_t i = 0; cluster != NULL && i < cluster->shape.nodes; i++)
		if (cluster->nodes[i].pods->hollow == h)
			take_event(cluster->nodes[i].pods, event);
}

/* Masters probe only nodes that have a port. */
struct node *__wrap_node_open(const struct node_config *config)
{
	if (cluster != NULL)
		((struct node_identity *)config->identity)->port = 10250;
	return __real_node_open(config);
}
