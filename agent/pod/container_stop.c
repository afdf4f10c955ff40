/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: stops one container, like kubelet's killContainer.
 *
 *   HOOK (preStop, within the grace period) -> TRAFFIC -> (WAIT) -> TERM (the stop signal)
 *     -> grace period over -> KILL
 *
 * When a pod ends, its containers wait after their hook until its traffic has left. That wait ends
 * with the grace period, and POD_DEPARTURE_MS after the hook began. Sidecars then wait until their
 * turn comes or the grace period is over.
 *
 * The stop ends when the container exits (container_exited ends it), in any state. After the
 * hook a container has at least two seconds (kubelet's minimumGracePeriodInSeconds).
 * While the runtime is down no stop runs, and afterwards it begins again.
 */
#include <signal.h>
#include <stdio.h>

#define LOG_COMPONENT "pods"
#include "agent/pod/pod_traffic.h"
#include "agent/pod/pods_impl.h"
#include "base/log.h"
#include "base/sm.h"
#include "proto/kubernetes_version.h"

#define HOOK_MIN_MS     1000
#define GRACE_MIN_MS    2000
#define GRACE_DEFAULT_S 30
#define EXIT_EVENT_MS   10000

enum { STOP_HOOK, STOP_TRAFFIC, STOP_WAIT, STOP_TERM, STOP_KILL, STOP_END };
static const struct sm_state stop_states[] = {
	[STOP_HOOK] = { "hook", SM_TO(STOP_TRAFFIC) | SM_TO(STOP_END) },
	[STOP_TRAFFIC] = { "traffic", SM_TO(STOP_WAIT) | SM_TO(STOP_TERM) | SM_TO(STOP_END) },
	[STOP_WAIT] = { "wait", SM_TO(STOP_TERM) | SM_TO(STOP_END) },
	[STOP_TERM] = { "term", SM_TO(STOP_KILL) | SM_TO(STOP_END) },
	[STOP_KILL] = { "kill", SM_TO(STOP_END) },
	[STOP_END] = { "end", 0, .final = true },
};
static const struct sm_conf stop_conf = { "stop", stop_states, ARRAY_SIZE(stop_states) };

struct container_stop {
	struct container_run *c;
	struct sm sm;
	struct arena a;
	struct pod_tree *tree;
	const struct value *spec;
	struct runtime_container rc;
	struct loop_timer timer;
	int64_t by_ms; /* Deadline, in time of the loop's clock. */
	struct handler hook;
	struct pod_departure departure;
	int64_t departure_by_ms; /* Like by_ms; 0: it does not wait for the traffic. */
	bool hooked;             /* The hook is running. */
	bool waits;              /* A sidecar that waits for other containers to exit first. */
};

/* ---- End ---- */

static void stop_free(struct container_stop *s)
{
	struct pod_worker *w = s->c->worker;

	s->c->stop = NULL;
	loop_timer_stop(&s->timer);
	sm_move(&s->sm, STOP_END);
	pod_tree_unref(s->tree);
	arena_deinit(&s->a);
	free(s);
	pod_worker_release(w);
}

/* The container has exited, or the agent is closing. */
static void stop_end(struct container_stop *s)
{
	loop_timer_stop(&s->timer);
	if (s->hooked)
		handler_cancel(&s->hook); /* on_hook frees s. */
	else
		stop_free(s);
}

/* ---- States ---- */

/* Returns false if the runtime knows no process of the container. */
static bool send_signal(struct container_stop *s, int number)
{
	struct runtime *r = s->c->worker->pods->config.runtime;
	scoped_err struct err *e = r->ops->signal(r, &s->rc, number);

	/* NOT_FOUND: the process has exited, and its exit event follows. */
	if (e != NULL && e->code != ERR_NOT_FOUND)
		log_warn("cannot signal a container", LOG_STR("container", s->c->name),
			 LOG_INT("signal", number), LOG_ERR(e));
	return e == NULL || e->code != ERR_NOT_FOUND;
}

static void enter_kill(struct container_stop *s)
{
	sm_move(&s->sm, STOP_KILL);
	if (!send_signal(s, SIGKILL))
		loop_timer_start(&s->timer, EXIT_EVENT_MS);
}

/* No exit is reported if the bundle was deleted or conmon hangs. The cleanup kills by the cgroup. */
static void give_up_container(struct container_run *run)
{
	struct runtime *r = run->worker->pods->config.runtime;

	r->ops->unwatch(r, &run->watch);
	container_exited(run, &(struct runtime_exit){ .finished_ms = pod_worker_now(run->worker) });
}

static void enter_term(struct container_stop *s)
{
	struct pod_container *c = pod_worker_container(s->c);
	int64_t left = s->by_ms - pod_worker_clock(s->c->worker);

	sm_move(&s->sm, STOP_TERM);
	loop_timer_start(&s->timer, (uint64_t)max(left, GRACE_MIN_MS));
	send_signal(s, stop_signal_number(c->stop_signal));
}

static void after_traffic(struct container_stop *s)
{
	int64_t left = s->by_ms - pod_worker_clock(s->c->worker);

	if (!s->waits || left <= 0) {
		enter_term(s);
		return;
	}
	sm_move(&s->sm, STOP_WAIT);
	loop_timer_start(&s->timer, (uint64_t)left);
}

static void await_traffic(struct container_stop *s)
{
	struct pod_traffic *traffic = s->c->worker->pods->config.traffic;
	const int64_t left = min(s->by_ms, s->departure_by_ms) - pod_worker_clock(s->c->worker);

	if (left <= 0 || traffic->has_left(traffic, &s->departure))
		after_traffic(s);
	else
		loop_timer_start(&s->timer, (uint64_t)min(left, POD_DEPARTURE_POLL_MS));
}

/* After the hook, if there was one. */
static void after_hook(struct container_stop *s)
{
	sm_move(&s->sm, STOP_TRAFFIC);
	await_traffic(s);
}

static void on_timer(struct loop_timer *timer)
{
	struct container_stop *s = container_of(timer, struct container_stop, timer);

	if (sm_state(&s->sm) == STOP_HOOK)
		handler_cancel(&s->hook);
	else if (sm_state(&s->sm) == STOP_TRAFFIC)
		await_traffic(s);
	else if (sm_state(&s->sm) == STOP_WAIT)
		enter_term(s);
	else if (sm_state(&s->sm) == STOP_TERM)
		enter_kill(s);
	else
		give_up_container(s->c);
}

static void on_hook(struct handler *h, enum handler_result result, const char *message)
{
	struct container_stop *s = container_of(h, struct container_stop, hook);
	POD_WORK(s->c->worker);
	struct pod_worker *w = s->c->worker;
	struct pod_container *c = pod_worker_container(s->c);

	s->hooked = false;
	if (pod_worker_closing(w) || c->phase != CONTAINER_STOPPING) {
		stop_free(s);
		if (!pod_worker_closing(w))
			pod_worker_tick_soon(w);
		return;
	}
	loop_timer_stop(&s->timer);
	if (result == HANDLER_WARNING)
		pod_worker_event(w, c, EVENT_WARNING, "LifecycleHTTPFallback", "%s", message);
	else if (result != HANDLER_OK)
		pod_worker_event(w, c, EVENT_WARNING, "FailedPreStopHook", "PreStopHook failed");
	after_hook(s);
}

static void begin_stop(struct container_stop *s)
{
	struct pod_worker *w = s->c->worker;
	const struct value *hook = value_path(s->spec, "lifecycle.preStop");
	int64_t left = s->by_ms - pod_worker_clock(w);

	sm_init(&s->sm, &stop_conf, STOP_HOOK);
	/* kubelet ends a pod with a grace period of at least a second, also after a forced deletion. */
	if (pod_is_deleted(&w->record))
		left = max(left, HOOK_MIN_MS);
	if (hook == NULL || left <= 0) {
		after_hook(s);
		return;
	}
	s->hook = (struct handler){
		.loop = w->pods->config.loop,
		.runtime = w->pods->config.runtime,
		.prober = w->pods->prober,
		.action = hook,
		.container = s->spec,
		.host = w->record.ip_count > 0 ? w->record.ips[0] : "127.0.0.1",
		.id = s->rc.id,
		.bundle = s->rc.bundle,
		.user_agent = "kube-lifecycle/" KUBERNETES_RELEASE,
		.done = on_hook,
	};
	s->hooked = true;
	loop_timer_start(&s->timer, (uint64_t)left);
	handler_run(&s->hook);
}

/* Probes can have a grace period of their own for the restart that they cause. */
static int64_t get_grace_ms(const struct pod_worker *w, const struct pod_container *c)
{
	const struct value *grace = value_path(&w->tree->pod, "spec.terminationGracePeriodSeconds");
	const struct value *own = NULL;

	if (pod_is_deleted(&w->record))
		return w->record.terminate_by_ms - pod_worker_clock(w);
	if (w->record.restart_all) /* preStop hooks are skipped as well (KEP-5532). */
		return 0;
	if (c->stop_reason == STOP_FOR_LIVENESS_PROBE)
		own = value_path(c->spec, "livenessProbe.terminationGracePeriodSeconds");
	if (c->stop_reason == STOP_FOR_STARTUP_PROBE)
		own = value_path(c->spec, "startupProbe.terminationGracePeriodSeconds");
	if (own != NULL)
		grace = own;
	if (w->grace_s >= 0)
		return w->grace_s * 1000;
	return (grace != NULL ? min(value_integer(grace), INT32_MAX) : GRACE_DEFAULT_S) * 1000;
}

/* A pod that has finished by itself or starts anew has no traffic that could be moved in time. */
static void plan_departure(struct container_stop *s)
{
	const struct pod_worker *w = s->c->worker;
	struct pod_departure *d = &s->departure;

	if (w->pods->config.traffic == NULL ||
	    (!pod_is_deleted(&w->record) && w->record.fail_reason == NULL))
		return;
	d->name = w->name;
	for (int i = 0; i < w->record.ip_count && d->ip_count < ARRAY_SIZE(d->ips); i++)
		d->ip_count += ip_parse(BYTES_STR(w->record.ips[i]), &d->ips[d->ip_count]);
	s->departure_by_ms = pod_worker_clock(w) + POD_DEPARTURE_MS;
}

/* The messages are those of kubelet. */
static void emit_killing(struct pod_worker *w, const struct pod_container *c,
			 enum stop_reason reason)
{
	static const char *const phrases[] = {
		[STOP_FOR_STARTUP_PROBE] = "failed startup probe",
		[STOP_FOR_LIVENESS_PROBE] = "failed liveness probe",
		[STOP_FOR_NEW_IMAGE] = "definition changed",
	};

	ASSERT(reason != STOP_NOT_WANTED);
	if (reason == STOP_WITH_POD)
		pod_worker_event(w, c, EVENT_NORMAL, "Killing", "Stopping container %s", c->name);
	else if (reason == STOP_FOR_HOOK)
		pod_worker_event(w, c, EVENT_NORMAL, "Killing", "FailedPostStartHook");
	else if (reason == STOP_FOR_RESIZE)
		pod_worker_event(w, c, EVENT_NORMAL, "Killing",
				 "Container %s resize requires restart", c->name);
	else if (c->kind == CONTAINER_INIT)
		pod_worker_event(w, c, EVENT_NORMAL, "Killing", "Init container %s %s", c->name,
				 phrases[reason]);
	else
		pod_worker_event(w, c, EVENT_NORMAL, "Killing", "Container %s %s%s", c->name,
				 phrases[reason], c->must_restart ? ", will be restarted" : "");
}

void container_stop(struct container_run *run, enum stop_reason reason)
{
	struct pod_worker *w = run->worker;
	struct pod_container *c = pod_worker_container(run);
	struct container_stop *s;

	if (run->start != NULL) {
		container_start_cancel(run);
		return;
	}
	if (run->stop != NULL || c->phase != CONTAINER_RUNNING || w->pods->config.runtime->is_down)
		return;
	s = NEW(struct container_stop);
	pod_worker_hold(w);
	run->stop = s;
	s->c = run;
	s->tree = pod_tree_ref(w->tree);
	s->spec = c->spec;
	container_runtime_args(run, &s->rc, &s->a);
	s->by_ms = pod_worker_clock(w) + max(get_grace_ms(w, c), 0);
	loop_timer_init(&s->timer, w->pods->config.loop, on_timer);
	c->phase = CONTAINER_STOPPING;
	c->must_restart = reason != STOP_WITH_POD
				  ? pod_restarts_after_stop(&w->tree->pod, c)
				  : pod_restarts_in_new_sandbox(&w->tree->pod, &w->record, c);
	probes_stop_restarting(run);
	s->waits = c->sidecar && reason == STOP_WITH_POD;
	emit_killing(w, c, reason);
	plan_departure(s);
	begin_stop(s);
}

void container_stop_now(struct container_run *run)
{
	struct container_stop *s = run->stop;

	if (s == NULL || !s->waits || pod_worker_container(run)->phase != CONTAINER_STOPPING)
		return;
	s->waits = false;
	if (sm_state(&s->sm) == STOP_WAIT)
		enter_term(s);
}

void container_stop_abandon(struct container_run *run)
{
	struct pod_container *c = pod_worker_container(run);

	if (run->stop == NULL || c->phase != CONTAINER_STOPPING)
		return;
	c->phase = CONTAINER_RUNNING;
	stop_end(run->stop);
}

void container_stop_shorten(struct container_run *run)
{
	struct container_stop *s = run->stop;
	struct pod_worker *w = run->worker;
	int64_t left;

	if (s == NULL)
		return;
	if (pod_worker_closing(w) || pod_worker_container(run)->phase != CONTAINER_STOPPING) {
		stop_end(s);
		return;
	}
	s->by_ms = min(s->by_ms, w->record.terminate_by_ms);
	left = s->by_ms - pod_worker_clock(w);
	if (sm_state(&s->sm) != STOP_KILL && sm_state(&s->sm) != STOP_TRAFFIC)
		loop_timer_start(&s->timer, (uint64_t)max(left, 0));
}
