/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: probes of one container. Each has a timer and a handler; probe_step.c decides.
 *
 *   due -> handler -> probe_step -> verdict: started, ready, or to be restarted -> worker
 */
#define LOG_COMPONENT "pods"
#include "agent/pod/pods_impl.h"
#include "proto/kubernetes_version.h"

#include "agent/runtime/freezer.h"

static const struct {
	const char *member, *name;
} kinds[PROBE_KINDS] = {
	[PROBE_STARTUP] = { "startupProbe", "Startup" },
	[PROBE_LIVENESS] = { "livenessProbe", "Liveness" },
	[PROBE_READINESS] = { "readinessProbe", "Readiness" },
};

static enum probe_kind get_kind(const struct container_probe *p)
{
	return (enum probe_kind)(p - p->c->probes);
}

static const struct value *get_spec(const struct pod_container *c, enum probe_kind kind)
{
	return value_get(c->spec, kinds[kind].member);
}

static void schedule_probe(struct container_probe *p)
{
	struct pod_worker *w = p->c->worker;
	struct pod_container *c = pod_worker_container(p->c);
	enum probe_kind kind = get_kind(p);
	const struct value *spec = get_spec(c, kind);
	struct probe_timing timing;
	int64_t since =
		p->last_ms < 0 ? -1 : (int64_t)loop_now_ms(w->pods->config.loop) - p->last_ms;
	int64_t next;

	if (spec == NULL || p->running || p->timer.fn == NULL)
		return;
	timing = probe_timing_of(spec);
	next = probe_next_ms(kind, &timing, &p->state, c->started,
			     max(pod_worker_now(w) - c->started_ms, 0), since);
	if (next < 0)
		loop_timer_stop(&p->timer);
	else
		loop_timer_start(&p->timer, (uint64_t)next);
}

static void handle_outcome(struct container_probe *p)
{
	struct pod_container *c = pod_worker_container(p->c);
	enum probe_kind kind = get_kind(p);

	switch (kind) {
	case PROBE_STARTUP:
		if (p->state.verdict) {
			c->started = true;
			c->ready = get_spec(c, PROBE_READINESS) == NULL;
			probes_wake(p->c);
		} else
			c->stop_reason = STOP_FOR_STARTUP_PROBE;
		break;
	case PROBE_LIVENESS:
		if (!p->state.verdict)
			c->stop_reason = STOP_FOR_LIVENESS_PROBE;
		break;
	default:
		c->ready = p->state.verdict;
		break;
	}
	pod_worker_changed(p->c->worker);
}

static void start_probe(struct container_probe *p, bool adopted);

static void count_result(struct container_probe *p, enum handler_result result)
{
	if (result == HANDLER_FAILED)
		p->counts.failed++;
	else if (result == HANDLER_ERROR)
		p->counts.unknown++;
	else
		p->counts.successful++;
}

/* A pod cannot answer while it is frozen for a backup. */
static bool was_frozen(const struct container_probe *p)
{
	const struct pod_worker *w = p->c->worker;
	scoped_arena a = { 0 };

	return freezer_was_frozen(pod_dir(&a, w),
				  (int64_t)loop_now_ms(w->pods->config.loop) - p->last_ms);
}

static void on_result(struct handler *h, enum handler_result result, const char *message)
{
	struct container_probe *p = container_of(h, struct container_probe, handler);
	POD_WORK(p->c->worker);
	struct pod_worker *w = p->c->worker;
	struct pod_container *c = pod_worker_container(p->c);
	enum probe_kind kind = get_kind(p);
	struct probe_timing timing;

	p->running = false;
	pod_tree_unref(p->tree);
	p->tree = NULL;
	arena_deinit(&p->a);
	if (p->canceled || pod_worker_closing(w)) {
		if (p->wanted && !pod_worker_closing(w))
			start_probe(p, false);
		pod_worker_release(w);
		return;
	}
	timing = probe_timing_of(get_spec(c, kind));
	if (((result == HANDLER_FAILED || result == HANDLER_ERROR) && was_frozen(p)) ||
	    (result == HANDLER_FAILED && probe_excuse_failure(kind, &timing, &p->state))) {
		schedule_probe(p);
		pod_worker_release(w);
		return;
	}
	count_result(p, result);
	if (result == HANDLER_FAILED)
		pod_worker_warn(w, c, h->cause, "Unhealthy", "%s probe failed: %s",
				kinds[kind].name, message);
	else if (result == HANDLER_WARNING)
		pod_worker_event(w, c, EVENT_WARNING, "ProbeWarning", "%s probe warning: %s",
				 kinds[kind].name, message);
	else if (result == HANDLER_ERROR)
		pod_worker_event(w, c, EVENT_WARNING, "Unhealthy",
				 "%s probe errored and resulted in unknown state: %s",
				 kinds[kind].name, message);
	/* HANDLER_ERROR: the state of the container is unknown. */
	if (result != HANDLER_ERROR &&
	    probe_step(kind, &timing, result != HANDLER_FAILED, &p->state))
		handle_outcome(p);
	schedule_probe(p);
	pod_worker_release(w);
}

static void on_due(struct loop_timer *timer)
{
	struct container_probe *p = container_of(timer, struct container_probe, timer);
	struct pod_worker *w = p->c->worker;
	struct pod_container *c = pod_worker_container(p->c);
	const struct value *spec = get_spec(c, get_kind(p));
	struct probe_timing timing = probe_timing_of(spec);

	if (c->phase != CONTAINER_RUNNING && c->phase != CONTAINER_STOPPING)
		return;
	p->last_ms = (int64_t)loop_now_ms(w->pods->config.loop);
	/* A rebuilt record may lack the address until the pod's network has been set up again. */
	if (w->record.ip_count == 0 && value_get(spec, "exec") == NULL) {
		schedule_probe(p);
		return;
	}
	p->running = true;
	p->canceled = false;
	p->tree = pod_tree_ref(w->tree);
	arena_init(&p->a, 1024);
	container_runtime_args(p->c, &p->rc, &p->a);
	p->handler = (struct handler){
		.loop = w->pods->config.loop,
		.runtime = w->pods->config.runtime,
		.prober = w->pods->prober,
		.action = spec,
		.container = c->spec,
		.host = w->record.ips[0],
		.id = p->rc.id,
		.bundle = p->rc.bundle,
		.probe = true,
		.user_agent = "kube-probe/" KUBERNETES_RELEASE,
		.timeout_ms = (uint64_t)timing.timeout_s * 1000,
		.done = on_result,
	};
	pod_worker_hold(w);
	handler_run(&p->handler);
}

static void start_probe(struct container_probe *p, bool adopted)
{
	struct pod_container *c = pod_worker_container(p->c);
	struct loop *loop = p->c->worker->pods->config.loop;

	p->wanted = false;
	p->last_ms = -1;
	p->state = (struct probe_state){ 0 };
	/* Readiness known before a restart of the agent stays valid. */
	if (adopted && get_kind(p) == PROBE_READINESS)
		p->state = (struct probe_state){ .verdict_known = true, .verdict = c->ready };
	loop_timer_init(&p->timer, loop, on_due);
	/* Spreads the probes of all containers after a restart (kubelet: a random part of the
	 * period). */
	if (adopted) {
		struct probe_timing timing = probe_timing_of(get_spec(c, get_kind(p)));

		p->last_ms = (int64_t)loop_now_ms(loop) -
			     (int64_t)rng_below(loop_rng(loop), (uint64_t)timing.period_s * 1000);
	}
	schedule_probe(p);
}

void probes_start(struct container_run *run, bool adopted)
{
	struct pod_container *c = pod_worker_container(run);

	if (!adopted) {
		c->started = get_spec(c, PROBE_STARTUP) == NULL;
		c->ready = c->started && get_spec(c, PROBE_READINESS) == NULL;
	}
	for (int kind = 0; kind < PROBE_KINDS; kind++) {
		struct container_probe *p = &run->probes[kind];

		if (get_spec(c, (enum probe_kind)kind) == NULL)
			continue;
		p->c = run;
		p->wanted = p->running; /* A probe of the previous instance is still running. */
		if (!p->running)
			start_probe(p, adopted);
	}
}

static void stop_probe(struct container_probe *p)
{
	p->wanted = false;
	if (p->timer.fn == NULL)
		return;
	loop_timer_stop(&p->timer);
	p->timer.fn = NULL;
	if (p->running) {
		p->canceled = true;
		handler_cancel(&p->handler);
	}
}

void probes_stop(struct container_run *run)
{
	for (int kind = 0; kind < PROBE_KINDS; kind++)
		stop_probe(&run->probes[kind]);
}

void probes_stop_restarting(struct container_run *run)
{
	stop_probe(&run->probes[PROBE_STARTUP]);
	stop_probe(&run->probes[PROBE_LIVENESS]);
}

void probes_wake(struct container_run *run)
{
	for (int kind = 0; kind < PROBE_KINDS; kind++)
		if (run->probes[kind].timer.fn != NULL)
			schedule_probe(&run->probes[kind]);
}
