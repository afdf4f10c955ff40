/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: `tripod drill` causes one fault after the other in a cluster of `up`, and measures what users notice.
 *
 *   for each fault: wait until all is well -> start writer and client -> fault -> until whole -> heal -> count
 *
 * After an error or SIGINT too, the machine is healed and the application is deleted.
 */
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/system_clock.h"
#include "cli/drill/application.h"
#include "cli/drill/report.h"
#include "cli/drill/traffic.h"
#include "cli/status.h"
#include "cli/up/fault.h"
#include "cli/verb.h"

#define POLL_MS    100
#define REQUEST_MS 5000
#define FAULT_MS   3000 /* Each fault lasts at least this long. */
#define SETTLE_MS  120000
#define TIMEOUT_S  60
#define WORKING_MS 500 /* Without a failed request, before a fault. */

static const struct {
	enum fault fault;
	bool of_leader; /* Otherwise of a node with a pod of the application. */
} steps[] = {
	{ FAULT_KILL, true },       { FAULT_PAUSE, true }, { FAULT_PARTITION, true },
	{ FAULT_POWER_OFF, true },  { FAULT_KILL, false }, { FAULT_PARTITION, false },
	{ FAULT_POWER_OFF, false },
};

struct drill {
	struct cluster cluster;
	struct masters masters;
	struct application app;
	long timeout_s;
	/* Of the current step. */
	const struct topology_node *victim;
	struct traffic *writer, *client;
	struct drill_row rows[ARRAY_SIZE(steps)];
	size_t count;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
	interrupted = 1;
}

static struct err *pause_briefly(void)
{
	request_pause(POLL_MS);
	return interrupted ? err_new(ERR_CANCELED, "interrupted") : NULL;
}

/* ---- before a fault ---- */

static struct err *check_cluster(struct drill *d, struct application_pods *ret)
{
	const struct topology *t = &d->cluster.topology;
	struct query q;
	struct err *e = query_masters(&d->masters, &q);

	if (e == NULL)
		e = query_check_healthy(&q);
	query_free(&q);
	TRY(e);
	for (size_t i = t->master_count; i < t->master_count + t->agent_count; i++)
		if (!application_may_use(&d->app, t->nodes[i].name))
			return err_new(ERR_UNAVAILABLE, "%s is not ready, or has a taint",
				       t->nodes[i].name);
	TRY(application_find_pods(&d->app, NULL, ret));
	return ret->ready == APPLICATION_REPLICAS
		       ? NULL
		       : err_new(ERR_UNAVAILABLE, "the pods in the namespace %s are not ready",
				 d->app.ns);
}

static struct err *wait_for_cluster(struct drill *d, struct application_pods *ret)
{
	for (uint64_t end_ms = system_monotonic_ms() + SETTLE_MS;;) {
		struct err *e = check_cluster(d, ret);

		if (e == NULL || system_monotonic_ms() > end_ms)
			return e;
		err_free(e);
		TRY(pause_briefly());
	}
}

/* The client enters by the node port of a node that keeps running. */
static struct err *start_traffic(struct drill *d)
{
	const struct topology_node *entry =
		&d->cluster.topology.nodes[d->cluster.topology.master_count];
	struct traffic_config client = { .path = "/hostname" };

	TRY(address_from_host(entry[entry == d->victim].address, d->app.node_port,
			      &client.to.address));
	d->client = traffic_start(&client);
	d->writer = traffic_start(&(struct traffic_config){
		.to = d->app.api, .path = d->app.writes_path, .writes = true });
	return NULL;
}

static bool is_working(struct traffic *t)
{
	uint64_t end_ms = system_monotonic_ms() - TRAFFIC_TIMEOUT_MS;
	struct sample_figures f = traffic_sum_up(t, end_ms - WORKING_MS, end_ms);

	return f.failed == 0 && f.succeeded > 0;
}

static struct err *wait_for_traffic(struct drill *d)
{
	for (uint64_t end_ms = system_monotonic_ms() + SETTLE_MS; system_monotonic_ms() < end_ms;) {
		if (is_working(d->writer) && is_working(d->client))
			return NULL;
		TRY(pause_briefly());
	}
	if (!is_working(d->writer))
		return err_new(ERR_TIMEOUT, "writes to the API fail even without a fault");
	return err_new(ERR_TIMEOUT, "the application does not answer at its node port %lld",
		       (long long)d->app.node_port);
}

/* ---- during a fault ---- */

static bool is_whole(struct drill *d, enum fault fault, uint64_t begin_ms)
{
	bool is_gone = fault == FAULT_PARTITION || fault == FAULT_POWER_OFF;
	scoped_err struct err *e = NULL;
	struct application_pods pods;

	if (traffic_sum_up(d->writer, begin_ms, system_monotonic_ms()).succeeded == 0)
		return false;
	e = application_find_pods(&d->app, is_gone ? d->victim->name : NULL, &pods);
	return e == NULL && pods.ready == APPLICATION_REPLICAS;
}

static void show_progress(struct drill *d, const struct drill_row *row, uint64_t begin_ms)
{
	struct sample_figures writes = traffic_sum_up(d->writer, begin_ms, system_monotonic_ms()),
			      requests = traffic_sum_up(d->client, begin_ms, system_monotonic_ms());

	if (on_terminal(STDERR_FILENO))
		fprintf(stderr, "\r\033[K%4.1f s  writes: %zu  requests: %zu, failed %zu  %s",
			(double)(system_monotonic_ms() - begin_ms) / 1000, writes.succeeded,
			requests.succeeded + requests.failed, requests.failed,
			row->is_whole ? "whole" : "recovering");
}

/* begin_ms: before the fault; caused_ms: when it was certain to have taken effect. */
static struct err *watch_fault(struct drill *d, enum fault fault, struct drill_row *row,
			       uint64_t begin_ms, uint64_t caused_ms)
{
	while (system_monotonic_ms() <
	       begin_ms + (row->is_whole ? FAULT_MS : (uint64_t)d->timeout_s * 1000)) {
		if (!row->is_whole) {
			row->is_whole = is_whole(d, fault, caused_ms);
			row->whole_ms = system_monotonic_ms() - begin_ms;
		}
		show_progress(d, row, begin_ms);
		TRY(pause_briefly());
	}
	return NULL;
}

static struct err *keep_first(struct err *first, struct err *second)
{
	if (first == NULL)
		return second;
	err_free(second);
	return first;
}

static struct err *measure_fault(struct drill *d, enum fault fault, struct drill_row *row)
{
	struct err *e = wait_for_traffic(d);
	uint64_t begin_ms = system_monotonic_ms(), end_ms;

	if (e == NULL) {
		progress("%s %s%s", row->fault, row->machine, row->of_leader ? ", the leader" : "");
		e = fault_cause(&d->cluster, fault, d->victim);
	}
	if (e == NULL)
		e = watch_fault(d, fault, row, begin_ms, system_monotonic_ms());
	if (on_terminal(STDERR_FILENO))
		fputc('\n', stderr);
	end_ms = system_monotonic_ms();
	traffic_stop(d->writer);
	traffic_stop(d->client);
	row->writes = traffic_sum_up(d->writer, begin_ms, end_ms);
	row->requests = traffic_sum_up(d->client, begin_ms, end_ms);
	return keep_first(e, fault_cause(&d->cluster, FAULT_HEAL, d->victim));
}

static struct err *run_step(struct drill *d, enum fault fault, bool of_leader)
{
	struct drill_row *row = &d->rows[d->count];
	const struct sample *writes;
	struct application_pods pods;
	struct err *e;
	size_t count;

	TRY(wait_for_cluster(d, &pods));
	if (pods.crowded[0] != '\0') { /* Pods do not move back after a fault. */
		TRY(application_delete_pod(&d->app, pods.crowded));
		TRY(wait_for_cluster(d, &pods));
	}
	TRY(fault_find_node(&d->cluster, of_leader ? "leader" : pods.node, &d->victim));
	*row = (struct drill_row){ .fault = fault_name(fault),
				   .machine = d->victim->name,
				   .of_leader = of_leader };
	TRY(start_traffic(d));
	e = measure_fault(d, fault, row);
	writes = traffic_samples(d->writer, &count);
	if (e == NULL)
		e = application_count_lost(&d->app, writes, count, &row->lost);
	traffic_free(d->writer);
	traffic_free(d->client);
	d->count += e == NULL;
	return e;
}

/* ---- the command ---- */

static struct err *run_steps(struct drill *d)
{
	struct application_pods pods;

	progress("starting a Deployment of %d web servers with a Service", APPLICATION_REPLICAS);
	TRY(application_create(&d->app));
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		TRY(run_step(d, steps[i].fault, steps[i].of_leader));
	return wait_for_cluster(d, &pods);
}

static struct err *open_api(struct drill *d)
{
	struct cluster *c = &d->cluster;
	const struct tls_config tls = { .cert_file = cluster_path(c, "pki/admin.crt"),
					.key_file = cluster_path(c, "pki/admin.key"),
					.ca_file = cluster_path(c, "pki/ca.crt") };

	d->app = (struct application){ .arena = &c->arena,
				       .api = { .server_name = c->topology.virtual_ip,
						.timeout_ms = REQUEST_MS } };
	TRY(address_from_host(c->topology.virtual_ip, d->masters.api_port, &d->app.api.address));
	return tls_open(&tls, &d->app.api.tls);
}

static struct err *run_on_cluster(struct drill *d)
{
	const struct topology *t = &d->cluster.topology;
	struct err *e;

	if (t->master_count < 3 || t->agent_count < 2 || t->hollow_count > 0)
		return err_new(ERR_CONFLICT, "a drill needs at least 3 masters and 2 agents, as "
					     "'tripod up' has by default, and no hollow nodes");
	TRY(masters_find(d->cluster.dir, NULL, &d->masters));
	e = open_api(d);
	if (e == NULL) {
		signal(SIGINT, on_signal);
		signal(SIGTERM, on_signal);
		e = run_steps(d);
		e = keep_first(e, application_delete(&d->app));
		tls_unref(d->app.api.tls);
	}
	masters_deinit(&d->masters);
	return e;
}

static struct err *run_drill(int argc, char **argv, int *ret_status)
{
	const char *dir = CLUSTER_DIR_DEFAULT, *output = "table";
	struct drill d = { .timeout_s = TIMEOUT_S };
	const struct option_value options[] = {
		{ "dir", 'd', .text = &dir },
		{ "output", 'o', .text = &output },
		{ "timeout", 0, .number = &d.timeout_s, .min = FAULT_MS / 1000, .max = 3600 },
		{ 0 },
	};
	scoped_buf text = { 0 };
	struct err *e;
	bool done;

	TRY(options_parse(&verb_drill, argc, argv, options, 0, NULL, &done));
	if (done)
		return NULL;
	if (strcmp(output, "table") != 0 && strcmp(output, "json") != 0)
		return err_new(ERR_BAD_REQUEST, "option '--output' must be table or json, not '%s'",
			       output);
	TRY(fault_open_cluster(&d.cluster, dir));
	e = run_on_cluster(&d);
	if (d.count > 0) {
		(strcmp(output, "json") == 0 ? drill_report_json
					     : drill_report_table)(d.rows, d.count, &text);
		fwrite(text.data, 1, text.len, stdout);
	}
	*ret_status = drill_has_failed(d.rows, d.count);
	cluster_close(&d.cluster);
	return e;
}

const struct command verb_drill = {
	.name = "drill",
	.summary = "break its machines in turn and measure what users notice",
	.usage = "usage: tripod drill [--dir DIR] [--timeout SECONDS] [-o table|json]\n\n"
		 "Runs a small application in a cluster of 'tripod up', and causes the faults\n"
		 "of 'tripod fault' at the leader and at a node, one after the other. Meanwhile\n"
		 "it writes to the API and requests a page, each 40 times a second. Takes about\n"
		 "a minute.\n\n"
		 "Prints for each fault the longest pause of the API, the failed requests, the\n"
		 "time until all pods were ready again, and acknowledged writes that were lost.\n"
		 "The exit status is 1 if a write was lost or the pods did not return in time.\n\n"
		 "  -d, --dir DIR          the cluster's directory (default " CLUSTER_DIR_DEFAULT
		 ")\n"
		 "      --timeout SECONDS  how long to wait for the pods (default 60)\n"
		 "  -o, --output FORMAT    table (default) or json\n"
		 "  -h, --help             show this help\n",
	.run = run_drill,
};
