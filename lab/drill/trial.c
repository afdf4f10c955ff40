/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one step of the drill, in a prepared scene.
 *
 *   cause the fault -> watch until the cluster has recovered, or the time is over -> stop the clients -> undo -> count
 */
#include <stdio.h>
#include <unistd.h>

#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "lab/damaged_disk.h"
#include "lab/drill/drill_impl.h"

#define WORKING_MS      500  /* Without a failed request, before the fault is undone. */
#define GREY_WORKING_MS 5000 /* Through a machine that half works, many requests succeed by luck. */
#define RESET_MS        15000 /* A connection that is not reset by then counts as hanging. */

struct trial {
	struct drill *drill;
	struct scene *scene;
	struct drill_row *row;
	uint64_t begin_ms;     /* Before the fault. */
	uint64_t caused_ms;    /* When it was certain to have taken effect. */
	int64_t lease_wall_ms; /* A renewal after this Unix time shows that the Lease was kept. */
};

static uint64_t measure_elapsed_ms(const struct trial *t)
{
	return system_monotonic_ms() - t->begin_ms;
}

/* ---- causing and undoing ---- */

/* Powering off takes a while, during which the next machine would still answer. */
static struct err *break_machines(struct cluster *c, const struct step *step,
				  const struct topology_node *const *machines, size_t count)
{
	for (size_t i = 0; i < count && count > 1; i++)
		TRY(fault_cause(c, FAULT_PARTITION, machines[i]));
	for (size_t i = 0; i < count; i++)
		TRY(fault_cause_with(c, step->fault, machines[i],
				     &(struct fault_options){ .peers = step->peers }));
	return NULL;
}

static bool has_served_since(const struct scene *s, uint64_t since_ms)
{
	for (enum entry i = 0; i < ENTRY_COUNT; i++)
		if (s->clients[i] != NULL &&
		    traffic_sum_up(s->clients[i], since_ms, system_monotonic_ms()).succeeded == 0)
			return false;
	return true;
}

/* While the machines boot, nothing can be served. So the measurement begins when each client has had an answer. */
static struct err *cause_blackout(struct trial *t)
{
	struct cluster *c = &t->drill->cluster;
	const struct topology_node *machines[TOPOLOGY_NODES_MAX] = { NULL };
	size_t count = 0;
	uint64_t dark_ms;

	for (const struct topology_node *n = c->topology.nodes;
	     n < c->topology.nodes + c->topology.node_count; n++)
		if (strcmp(n->name, n->machine) == 0)
			machines[count++] = n;
	TRY(break_machines(c, t->scene->step, machines, count));
	dark_ms = system_monotonic_ms();
	for (size_t i = 0; i < count; i++)
		if (machines[i] != t->scene->node)
			TRY(fault_cause(c, FAULT_HEAL, machines[i]));
	while (!has_served_since(t->scene, dark_ms) &&
	       system_monotonic_ms() - dark_ms < t->drill->timeout_ms)
		TRY(drill_pause());
	t->begin_ms = system_monotonic_ms();
	return NULL;
}

static struct err *cause_fault(struct trial *t)
{
	struct application *app = &t->drill->app;
	const struct scene *s = t->scene;

	switch (s->step->kind) {
	case STEP_BLACKOUT:
		return cause_blackout(t);
	case STEP_ROLLOUT:
		return application_roll_out(app);
	case STEP_DRAIN:
		return application_drain(app, s->node->machine, &s->pods);
	default:
		return break_machines(&t->drill->cluster, s->step, s->hit, s->hit_count);
	}
}

static struct err *undo_fault(struct drill *d)
{
	const struct scene *s = &d->scene;

	if (s->step->kind == STEP_DRAIN)
		return application_uncordon(&d->app, s->node->machine);
	if (s->step->kind == STEP_ROLLOUT || s->step->kind == STEP_CALM)
		return NULL;
	return fault_heal_all(&d->cluster);
}

/* ---- watching ---- */

/* A leader with such a disk works as before until it notices. */
static bool has_reacted_to_disk(struct drill *d)
{
	const struct scene *s = &d->scene;
	const struct topology_node *leader = s->leader;
	scoped_err struct err *e = NULL;

	if (s->step->fault == FAULT_FULL_DISK) {
		e = fault_find_node(&d->cluster, "leader", &leader);
		return e == NULL && leader != s->leader;
	}
	if (s->step->fault != FAULT_DAMAGED_DISK)
		return true;
	if (damaged_disk_is_in_use(&d->cluster, s->leader))
		return false;
	e = drill_check_masters(d);
	return e == NULL;
}

static bool has_all_pods(const struct scene *s, const struct application_pods *now)
{
	size_t ready = application_count_ready(now, NULL);

	if (s->step->kind == STEP_ROLLOUT)
		return ready == now->replicas && application_count_common(&s->pods, now) == 0;
	if (s->step->kind == STEP_DRAIN)
		return ready == now->replicas && !application_has_pod_on(now, s->node->machine);
	for (size_t i = 0; i < s->hit_count && step_silences(s->step); i++)
		ready -= application_count_ready(now, s->hit[i]->machine);
	return ready == now->replicas;
}

static bool is_whole(const struct trial *t)
{
	const struct scene *s = t->scene;
	scoped_err struct err *e = NULL;
	struct application_pods pods;

	if (traffic_sum_up(s->writer, t->caused_ms, system_monotonic_ms()).succeeded == 0 ||
	    !has_reacted_to_disk(t->drill))
		return false;
	e = application_find_pods(&t->drill->app, s->workload, &pods);
	return e == NULL && has_all_pods(s, &pods);
}

/* Under a grey fault the cluster can fall apart late, so the last recovery counts. */
static void judge_wholeness(struct trial *t)
{
	struct drill_row *row = t->row;

	if (row->wholeness == DRILL_NO_MAJORITY ||
	    (row->wholeness == DRILL_WHOLE && t->scene->step->kind != STEP_GREY))
		return;
	if (!is_whole(t)) {
		row->wholeness = DRILL_NOT_WHOLE;
	} else if (row->wholeness == DRILL_NOT_WHOLE) {
		row->wholeness = DRILL_WHOLE;
		row->whole_ms = measure_elapsed_ms(t);
	}
}

/* The holder exits when it has lost its Lease, so a renewal after the recovery shows that it has kept it. */
static void judge_lease(struct trial *t)
{
	struct application *app = &t->drill->app;

	if (t->row->lease != DRILL_LEASE_UNDECIDED || t->row->wholeness != DRILL_WHOLE ||
	    (t->scene->step->kind == STEP_GREY && measure_elapsed_ms(t) < t->scene->duration_ms))
		return;
	t->lease_wall_ms = t->lease_wall_ms ?: system_wall_ms();
	if (application_holder_has_renewed(app, t->lease_wall_ms))
		t->row->lease = DRILL_LEASE_KEPT;
	else if (application_holder_has_exited(app))
		t->row->lease = DRILL_LEASE_LOST;
	else
		request_pause(DRILL_HOLDER_MS);
}

static bool hits_a_master(const struct scene *s)
{
	for (size_t i = 0; i < s->hit_count; i++)
		if (s->hit[i]->master)
			return true;
	return false;
}

static void judge_waiters(struct trial *t)
{
	const struct scene *s = t->scene;
	const char *names[ARRAY_SIZE(s->hit)];
	struct waiter_sample samples[WAITERS_COUNT];

	if (s->waiters[WAIT_PODS] == NULL)
		return;
	for (size_t i = 0; i < s->hit_count; i++)
		names[i] = s->hit[i]->machine;
	waiters_read(s->waiters[WAIT_PODS], samples);
	t->row->waits[WAIT_PODS] =
		waiters_sum_up_pods(samples, WAITERS_COUNT, names, s->hit_count, t->begin_ms);
	waiters_read(s->waiters[WAIT_API], samples);
	t->row->waits[WAIT_API] =
		waiters_sum_up_api(samples, WAITERS_COUNT, hits_a_master(s), t->begin_ms);
}

static bool is_serving(const struct scene *s)
{
	const bool is_grey = s->step->kind == STEP_GREY;
	bool serves = !is_grey || traffic_is_working(s->writer, GREY_WORKING_MS);

	for (enum entry i = 0; i < ENTRY_COUNT; i++)
		serves &= s->clients[i] == NULL ||
			  traffic_is_working(s->clients[i], is_grey ? GREY_WORKING_MS : WORKING_MS);
	return serves;
}

/* Undoing the fault while requests still fail would make their figure too good. */
static bool is_over(const struct trial *t)
{
	const struct drill_row *row = t->row;
	const uint64_t elapsed_ms = measure_elapsed_ms(t);
	const bool awaits_reset = row->is_silent && elapsed_ms < RESET_MS &&
				  (row->waits[WAIT_PODS].state == WAIT_HANGS ||
				   row->waits[WAIT_API].state == WAIT_HANGS);

	if (elapsed_ms < t->scene->duration_ms)
		return false;
	if (t->scene->step->kind == STEP_CALM && row->wholeness == DRILL_WHOLE)
		return true;
	return elapsed_ms >= t->drill->timeout_ms ||
	       (row->wholeness != DRILL_NOT_WHOLE && row->is_serving &&
		row->lease != DRILL_LEASE_UNDECIDED && !awaits_reset);
}

static void show_progress(const struct trial *t)
{
	const uint64_t now_ms = system_monotonic_ms();
	const struct sample_figures writes = traffic_sum_up(t->scene->writer, t->begin_ms, now_ms),
				    requests = traffic_sum_up(t->scene->clients[ENTRY_NODE_PORT],
							      t->begin_ms, now_ms);

	fprintf(stderr, "\r\033[K%4.1f s  writes: %zu  requests: %zu, failed %zu  %s",
		(double)(now_ms - t->begin_ms) / 1000, writes.succeeded,
		requests.succeeded + requests.failed, requests.failed,
		t->row->wholeness == DRILL_WHOLE ? "whole" : "recovering");
}

static struct err *watch_fault(struct trial *t)
{
	const bool shows_progress = terminal_has_color(STDERR_FILENO);
	struct err *e;

	do {
		judge_wholeness(t);
		judge_lease(t);
		judge_waiters(t);
		t->row->is_serving = is_serving(t->scene);
		if (shows_progress)
			show_progress(t);
		e = drill_pause();
	} while (e == NULL && !is_over(t));
	if (shows_progress)
		fputc('\n', stderr);
	return e;
}

/* ---- counting ---- */

static void explain_false_alarms(const struct trial *t)
{
	struct waiter_sample samples[WAITERS_COUNT];

	for (enum wait_target i = 0; i < WAIT_COUNT; i++) {
		waiters_read(t->scene->waiters[i], samples);
		for (const struct waiter_sample *s = samples; s < samples + WAITERS_COUNT; s++)
			if (s->state == WAITER_ENDED)
				progress("a connection to %s ended after %.1f s: %s",
					 i == WAIT_API ? "the API" : s->node,
					 ((double)s->ended_ms - (double)t->begin_ms) / 1000,
					 s->cause);
	}
}

static struct err *sum_up(const struct trial *t, uint64_t end_ms)
{
	struct application *app = &t->drill->app;
	const struct scene *s = t->scene;
	struct drill_row *row = t->row;
	size_t count;
	const struct sample *writes = traffic_samples(s->writer, &count);

	row->writes = traffic_sum_up(s->writer, t->begin_ms, end_ms);
	for (enum entry i = 0; i < ENTRY_COUNT; i++) {
		row->has_client[i] = s->clients[i] != NULL;
		if (row->has_client[i])
			row->requests[i] = traffic_sum_up(s->clients[i], t->begin_ms, end_ms);
	}
	TRY(application_count_lost(app, writes, count, &row->lost));
	TRY(application_delete_writes(app));
	return application_delete_holder(app);
}

struct err *trial_await_repair(struct drill *d, struct drill_row *row)
{
	const struct scene *s = &d->scene;
	struct application_pods pods;

	TRY(drill_await_cluster(d, s->workload, &pods));
	row->replaced = s->pods.count - application_count_common(&s->pods, &pods);
	return NULL;
}

static struct drill_row begin_row(struct drill *d)
{
	const struct scene *s = &d->scene;
	struct arena *a = &d->cluster.arena;
	const char *peers = s->step->peers, *names = "";

	for (size_t i = 0; i < s->hit_count; i++)
		names = arena_printf(a, "%s%s%s", names, i > 0 ? "+" : "", s->hit[i]->machine);
	return (struct drill_row){
		.part = s->step->part,
		.fault = step_name(s->step),
		.machine = names,
		.towards = peers == NULL ? NULL : arena_strndup(a, peers, strlen(peers) - 1),
		.workload = s->workload->kind,
		.of_leader = s->step->of_leader,
		.is_calm = s->step->kind == STEP_CALM,
		.is_silent = step_silences(s->step),
		.wholeness = s->step->kind == STEP_MAJORITY ? DRILL_NO_MAJORITY : DRILL_NOT_WHOLE,
		.lease = s->step->of_leader ? DRILL_LEASE_UNDECIDED : DRILL_LEASE_NONE,
	};
}

struct err *trial_run(struct drill *d, struct drill_row *row)
{
	struct trial t = { d, &d->scene, row };
	uint64_t end_ms;
	struct err *e;

	*row = begin_row(d);
	progress("%s %s", row->fault, drill_row_machines(&d->cluster.arena, row));
	t.begin_ms = system_monotonic_ms();
	e = cause_fault(&t);
	t.caused_ms = system_monotonic_ms();
	e = e ?: watch_fault(&t);
	end_ms = system_monotonic_ms();
	if (d->scene.step->kind == STEP_CALM)
		explain_false_alarms(&t);
	scene_stop(&d->scene);
	e = err_keep_first(e, undo_fault(d));
	return e ?: sum_up(&t, end_ms);
}
