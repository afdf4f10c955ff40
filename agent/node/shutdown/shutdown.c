/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: logind announces a shutdown -> no new pods, the node is not ready -> shutdown_step every STEP_MS stops
 * pods -> all have ended or had their time -> volumes are released -> the delay lock is released.
 *
 * Without logind, the same steps delay the end of the agent, for which the service manager waits.
 */
#include <unistd.h>

#define LOG_COMPONENT "shutdown"
#include "agent/node/shutdown/shutdown.h"
#include "agent/node/shutdown/logind.h"
#include "api/machinery/metadata.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/os/own_machine.h"
#include "daemon/config/config_agent.h"
#include "net/loop/loop_process.h"

#define STEP_MS            100
#define NODE_CRITICAL      2000001000 /* The priority class system-node-critical, for static pods. */
#define DEFAULT_TOTAL_S    30
#define DEFAULT_CRITICAL_S 10
#define RELEASE_MS         10000
#define SYSTEMCTL_MS       25000
#define QUIESCE_MS         60000 /* The agent is killed after 90 s, and replicated volumes need 25. */

struct shutdown {
	struct shutdown_config config;
	struct logind *logind; /* NULL = no delay lock. */
	struct loop_timer timer;
	struct shutdown_state state;
	bool active;
	struct shutdown_plan plan;
	struct loop_process systemctl;
	uint64_t quiesce_until_ms;
	uint64_t release_until_ms;    /* 0: pods may still run. */
	void (*quiesced)(void *data); /* Set once the agent stops. */
	void *quiesced_data;
	struct loop_later later;
	struct closing closing;
};

struct survey {
	struct arena arena;
	struct shutdown_pod *pods;
	const char **uids;
	bool *is_static;
	size_t count;
};

static void survey_pod(void *data, const struct value *pod, const struct value *status,
		       const char *cgroup)
{
	struct survey *v = data;
	const struct value *phase = value_get(status, "phase");
	bool is_static = agent_pod_is_static(pod);

	v->uids[v->count] = metadata_uid(&v->arena, pod);
	v->is_static[v->count] = is_static;
	v->pods[v->count++] = (struct shutdown_pod){
		.priority =
			is_static ? NODE_CRITICAL : value_integer(value_path(pod, "spec.priority")),
		.ended = value_is(phase, "Succeeded") || value_is(phase, "Failed"),
	};
}

static void stop_pod(struct shutdown *s, const struct survey *v, size_t i)
{
	struct err *e;

	if (v->is_static[i]) { /* It starts again with the machine. */
		agent_pods_remove(s->config.pods, v->uids[i]);
		return;
	}
	e = agent_pods_end_for_shutdown(s->config.pods, v->uids[i], v->pods[i].grace_s);
	if (e != NULL)
		log_warn("cannot stop a pod", LOG_STR("uid", v->uids[i]), LOG_ERR(e));
	err_free(e);
}

/* Returns whether the machine may stop. */
static bool stop_pods(struct shutdown *s)
{
	size_t max_count = agent_pods_count(s->config.pods) + 1;
	struct survey v = { 0 };
	bool done;

	arena_init(&v.arena, 0);
	v.pods = arena_alloc(&v.arena, max_count * sizeof(*v.pods));
	v.uids = arena_alloc(&v.arena, max_count * sizeof(*v.uids));
	v.is_static = arena_alloc(&v.arena, max_count * sizeof(*v.is_static));
	agent_pods_each_pod(s->config.pods, survey_pod, &v);
	done = shutdown_step(&s->plan, &s->state, v.pods, v.count, loop_now_ms(s->config.loop));
	for (size_t i = 0; i < v.count; i++) {
		if (v.pods[i].stop)
			stop_pod(s, &v, i);
	}
	arena_deinit(&v.arena);
	if (done && s->plan.count > 0)
		log_info("all pods have ended or reached their time limit");
	return done;
}

static bool prepare_machine(struct shutdown *s)
{
	const uint64_t now_ms = loop_now_ms(s->config.loop);

	if (s->release_until_ms == 0 && !stop_pods(s))
		return false;
	s->release_until_ms = s->release_until_ms ?: now_ms + RELEASE_MS;
	return s->config.release_volumes(s->config.data) || now_ms >= s->release_until_ms;
}

static void on_step(struct loop_timer *timer)
{
	struct shutdown *s = container_of(timer, struct shutdown, timer);
	const bool is_late = s->quiesced != NULL && loop_now_ms(timer->loop) >= s->quiesce_until_ms;

	if (s->active && !prepare_machine(s) && !is_late) {
		loop_timer_start(timer, STEP_MS);
		return;
	}
	if (s->logind != NULL)
		logind_release(s->logind);
	if (s->quiesced != NULL)
		s->quiesced(s->quiesced_data);
}

static void set_active(struct shutdown *s, bool begins)
{
	if (begins == s->active)
		return;
	log_info(begins ? "the machine is about to stop" : "the shutdown was cancelled");
	s->active = begins;
	s->release_until_ms = 0;
	s->state = (struct shutdown_state){ 0 };
	agent_pods_refuse(s->config.pods, begins && s->plan.count > 0);
	static_pods_pause(s->config.static_pods, begins);
	loop_timer_stop(&s->timer);
	if (begins)
		loop_timer_start(&s->timer, 0);
	if (s->plan.count > 0)
		s->config.on_change(s->config.data);
}

static void on_shutdown(void *data, bool begins)
{
	struct shutdown *s = data;

	if (s->quiesced == NULL && (s->plan.count > 0 || !begins))
		set_active(s, begins);
	else
		logind_release(s->logind);
}

void shutdown_reconfigure(struct shutdown *s, const struct config_agent *keys)
{
	const bool by_default = keys->graceful_shutdown;

	s->config.keys = keys;
	if (s->config.keys->shutdown.count == 0 && !s->active)
		shutdown_plan_set(&s->plan, by_default ? DEFAULT_TOTAL_S : 0, DEFAULT_CRITICAL_S);
	/* The lock may change the configuration of logind, which a mere default must not do to a host. */
	if (s->logind == NULL &&
	    (s->config.keys->shutdown.count > 0 || (by_default && process_owns_machine())))
		s->logind = logind_open(&(struct logind_config){
			.loop = s->config.loop,
			.need_ms = (uint64_t)shutdown_plan_total_s(&s->plan) * 1000,
			.on_shutdown = on_shutdown,
			.data = s });
}

static void on_system_state(struct loop_process *p, const struct loop_process_end *end)
{
	struct shutdown *s = container_of(p, struct shutdown, systemctl);

	set_active(s, bytes_has_prefix(end->output, BYTES_STR("stopping")));
	loop_timer_start(&s->timer, 0);
}

void shutdown_quiesce(struct shutdown *s, void (*done)(void *data), void *data)
{
	static const char *const argv[] = { "systemctl", "is-system-running", NULL };
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };

	s->quiesced = done;
	s->quiesced_data = data;
	s->quiesce_until_ms = loop_now_ms(s->config.loop) + QUIESCE_MS;
	s->systemctl = (struct loop_process){ .argv = argv,
					      .fds = { -1, -1, -1 },
					      .extra_fds = { -1, -1 },
					      .timeout_ms = SYSTEMCTL_MS,
					      .done = on_system_state };
	if (strcmp(file_read_text(&a, "/run/openrc/softlevel", 64), "shutdown") == 0)
		set_active(s, true);
	if (s->active || access("/run/systemd/system", F_OK) != 0 ||
	    (e = loop_process_start(s->config.loop, &s->systemctl)) != NULL)
		loop_timer_start(&s->timer, 0);
}

struct shutdown *shutdown_open(const struct shutdown_config *config)
{
	struct shutdown *s = NEW(struct shutdown);

	s->config = *config;
	loop_timer_init(&s->timer, config->loop, on_step);
	s->plan = config->keys->shutdown;
	shutdown_reconfigure(s, config->keys);
	return s;
}

bool shutdown_is_active(const struct shutdown *s)
{
	return s->active;
}

static void on_logind_closed(void *data)
{
	struct shutdown *s = data;
	const struct closing closing = s->closing;

	free(s);
	closing_end(closing);
}

static void on_later(struct loop_later *later)
{
	on_logind_closed(container_of(later, struct shutdown, later));
}

void shutdown_close(struct shutdown *s, void (*closed)(void *data), void *data)
{
	closing_begin(&s->closing, closed, data);
	loop_timer_stop(&s->timer);
	if (s->logind != NULL)
		logind_close(s->logind, on_logind_closed, s);
	else
		loop_later(s->config.loop, &s->later, on_later);
}
