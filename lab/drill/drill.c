/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod lab drill` causes one fault after the other in a cluster of `up`, and measures what users notice.
 *
 *   steps.c chooses the faults. For each: scene.c starts the clients -> trial.c measures. report.c prints the rows.
 *
 * After an error or a signal too, the machines are healed and the application is deleted; after SIGKILL, by the next drill.
 */
#include <signal.h>
#include <stdio.h>

#include "base/os/program.h"
#include "daemon/client/terminal.h"
#include "lab/drill/drill_impl.h"

#define POLL_MS       100
#define REQUEST_MS    5000
#define PARTS_DEFAULT "daemons,partitions,power,majority,rollout,drain,"

struct plan {
	const struct step *steps;
	size_t step_count;
	struct drill_row *rows;
	size_t row_count; /* Of the steps that were measured. */
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
	interrupted = 1;
}

struct err *drill_pause(void)
{
	request_pause(POLL_MS);
	return interrupted ? err_new(ERR_CANCELED, "interrupted") : NULL;
}

static struct err *start_application(struct drill *d)
{
	const struct topology *t = &d->cluster.topology;
	const char *network = t->family == TOPOLOGY_IPV6
				      ? arena_printf(&d->cluster.arena, "%s::", t->prefix_v6)
				      : arena_printf(&d->cluster.arena, "%s.", t->prefix);

	progress("starting a Deployment of web servers with a Service");
	TRY(application_create(&d->app));
	if (d->uses_ingress)
		TRY(application_add_ingress(&d->app));
	if (!d->uses_balancer)
		return NULL;
	/* No machine has one of these addresses, see topology.h. */
	return application_add_balancer(
		&d->app, arena_printf(&d->cluster.arena, "%s240-%s254", network, network),
		&d->balancer_address);
}

static struct err *run_step(struct drill *d, const struct step *step, struct plan *plan)
{
	struct drill_row *row = &plan->rows[plan->row_count];
	struct err *e = scene_prepare(d, step) ?: trial_run(d, row);

	if (e == NULL) {
		plan->row_count++;
		e = trial_await_repair(d, row);
	}
	scene_clear(&d->scene);
	if (e == NULL || e->code != ERR_UNIMPLEMENTED)
		return e;
	progress("%s is left out: %s", step_name(step), e->message);
	err_free(e);
	return application_delete_writes(&d->app);
}

static struct err *run_steps(struct drill *d, struct plan *plan)
{
	TRY(fault_heal_all(&d->cluster));
	TRY(application_delete(&d->app));
	TRY(start_application(d));
	for (size_t i = 0; i < plan->step_count; i++) {
		if (plan->steps[i].is_fenced && (i == 0 || !plan->steps[i - 1].is_fenced)) {
			progress("starting a %s", workload_fenced.kind);
			TRY(application_add_workload(&d->app, &workload_fenced));
		}
		TRY(run_step(d, &plan->steps[i], plan));
	}
	return NULL;
}

static struct err *run_on_cluster(struct drill *d, struct plan *plan)
{
	const struct topology *t = &d->cluster.topology;
	scoped_free char *haproxy = program_find("haproxy");
	struct err *e;

	if (t->master_count + t->has_witness < 3 || t->agent_count < 2 || t->hollow_count > 0)
		return err_new(ERR_CONFLICT, "a drill needs at least 3 masters and 2 agents, as "
					     "'tripod lab up' has by default, and no hollow nodes");
	if (d->uses_ingress && haproxy == NULL)
		return err_new(
			ERR_NOT_FOUND,
			"option '--ingress' needs the program haproxy: install its Debian package");
	d->app = (struct application){ .arena = &d->cluster.arena, .node_count = t->agent_count };
	TRY(masters_open(d->cluster.dir, NULL, &d->masters));
	TRY(masters_target(&d->masters, MASTERS_REST, t->virtual_ip, &d->app.api));
	d->app.api.timeout_ms = REQUEST_MS;
	signal(SIGINT, on_signal);
	signal(SIGTERM, on_signal);
	if (signal(SIGHUP, on_signal) == SIG_IGN) /* nohup */
		signal(SIGHUP, SIG_IGN);
	e = run_steps(d, plan);
	if (e != NULL) /* Ctrl-C also ends the programs that were healing a machine. */
		e = err_keep_first(e, fault_heal_all(&d->cluster));
	return err_keep_first(e, application_delete(&d->app));
}

static struct err *make_plan(struct call *call, struct plan *ret)
{
	const char *parts = arena_printf(call->a, "%s%s", call_text(call, "part") ?: PARTS_DEFAULT,
					 call_has(call, "fencing") ? STEPS_FENCING "," : "");
	scoped_buf steps = { 0 };

	TRY(steps_select(parts, (unsigned)call_number(call, "rounds"), &steps));
	*ret = (struct plan){ .steps = arena_dup(call->a, steps.data, steps.len),
			      .step_count = steps.len / sizeof(struct step) };
	ret->rows = arena_zalloc(call->a, ret->step_count * sizeof(*ret->rows));
	return NULL;
}

struct err *run_lab_drill(struct call *call)
{
	struct drill d = { .uses_ingress = call_has(call, "ingress"),
			   .uses_balancer = call_has(call, "load-balancer"),
			   .timeout_ms = (uint64_t)call_number(call, "timeout"),
			   .duration_ms = (uint64_t)call_number(call, "duration") };
	scoped_buf text = { 0 };
	struct plan plan = { 0 };
	struct err *e;

	TRY(make_plan(call, &plan));
	TRY(fault_open_cluster(&d.cluster, masters_lab_dir(call)));
	e = run_on_cluster(&d, &plan);
	if (plan.row_count > 0) {
		(call_wants_json(call) ? drill_report_json
				       : drill_report_table)(plan.rows, plan.row_count, &text);
		fwrite(text.data, 1, text.len, stdout);
	}
	call->status = drill_has_failed(plan.rows, plan.row_count);
	masters_deinit(&d.masters);
	cluster_close(&d.cluster);
	return e;
}
