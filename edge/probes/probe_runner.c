/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: message of the agent -> probe_call -> result.
 *
 * While this process stands still, time limits run out although pods have answered. So a timer ticks
 * during each call. A call that fails after a late tick says nothing about the pod, and is repeated.
 */
#include "edge/probes/probe_runner.h"

#include "base/map.h"
#include "edge/probes/probe_call.h"

#define TICK_MS  100
#define STALL_MS 400   /* Between two ticks. The shortest time limit of a probe is a second. */
#define IDLE_MS  90000 /* Longer than the usual periods of probes. */

struct probe_runner {
	struct loop *loop;
	struct edge_link *agent;
	struct map jobs; /* Id -> struct job. */
	struct loop_timer idle;
};

struct job {
	struct probe_runner *owner;
	struct arena a;
	struct edge_probe probe;
	struct probe_call *call;
	enum { JOB_RUNNING, JOB_STALLED, JOB_CANCELED } state;
	struct loop_timer tick;
	uint64_t tick_ms; /* The time of the last one. */
};

static void start_call(struct job *job);

static void check_for_stall(struct job *job)
{
	const uint64_t now_ms = loop_now_ms(job->owner->loop);

	if (job->state == JOB_RUNNING && now_ms - job->tick_ms >= STALL_MS)
		job->state = JOB_STALLED;
	job->tick_ms = now_ms;
}

static void on_tick(struct loop_timer *timer)
{
	check_for_stall(container_of(timer, struct job, tick));
	loop_timer_start(timer, TICK_MS);
}

static void end_job(struct job *job)
{
	struct probe_runner *r = job->owner;

	map_remove_u64(&r->jobs, job->probe.id);
	loop_timer_stop(&job->tick);
	arena_deinit(&job->a);
	free(job);
	if (r->jobs.count == 0)
		loop_timer_start(&r->idle, IDLE_MS);
}

static void on_done(void *data, enum edge_verdict verdict, const struct cause *cause,
		    const char *reason)
{
	struct job *job = data;
	const struct edge_message m = {
		.type = EDGE_PROBE_RESULT,
		.result = { job->probe.id, verdict,
			    BYTES(reason, strnlen(reason, EDGE_REASON_BYTES)), cause },
	};

	check_for_stall(job);
	if (job->state == JOB_STALLED && (verdict == EDGE_FAILURE || verdict == EDGE_UNREACHED)) {
		start_call(job);
		return;
	}
	if (job->state != JOB_CANCELED)
		edge_link_send(job->owner->agent, &m);
	end_job(job);
}

static void start_call(struct job *job)
{
	job->state = JOB_RUNNING;
	job->tick_ms = loop_now_ms(job->owner->loop);
	loop_timer_start(&job->tick, TICK_MS);
	job->call = probe_call_start(job->owner->loop, &job->probe, on_done, job);
}

static struct edge_probe copy_probe(struct arena *a, const struct edge_message *m)
{
	scoped_buf bytes = { 0 };
	struct edge_message copy;

	edge_message_write(m, &bytes);
	ASSERT(edge_message_read(a, buf_bytes(&bytes), EDGE_TYPE(m->type), &copy) == NULL);
	return copy.probe;
}

static void start_job(struct probe_runner *r, const struct edge_message *m)
{
	struct job *job = NEW(struct job);

	job->owner = r;
	job->probe = copy_probe(&job->a, m);
	loop_timer_init(&job->tick, r->loop, on_tick);
	map_set_u64(&r->jobs, job->probe.id, job);
	loop_timer_stop(&r->idle);
	start_call(job);
}

static void cancel_job(const struct probe_runner *r, uint64_t id)
{
	struct job *job = map_get_u64(&r->jobs, id);

	if (job == NULL)
		return;
	job->state = JOB_CANCELED;
	probe_call_cancel(job->call);
}

static void on_idle(struct loop_timer *timer)
{
	loop_stop(container_of(timer, struct probe_runner, idle)->loop);
}

struct probe_runner *probe_runner_new(struct loop *loop, struct edge_link *agent)
{
	struct probe_runner *r = NEW(struct probe_runner);

	r->loop = loop;
	r->agent = agent;
	loop_timer_init(&r->idle, loop, on_idle);
	loop_timer_start(&r->idle, IDLE_MS);
	return r;
}

struct err *probe_runner_apply(struct probe_runner *r, const struct edge_message *m)
{
	if (m->type == EDGE_PROBE_START)
		start_job(r, m);
	else if (m->type == EDGE_PROBE_CANCEL)
		cancel_job(r, m->probe_id);
	else
		return err_new(ERR_PROTOCOL, "the message is not about probes");
	return NULL;
}
