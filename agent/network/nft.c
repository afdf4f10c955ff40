/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs nftables commands.
 *
 * libnftables is used instead of netlink because the encoding of intervals, concatenations and
 * verdict maps depends on the kernel. It runs in a child process, which serves a series of transactions
 * and ends after IDLE_MS without one.
 *
 * Notifications about the transactions of other programs are read on the same thread: before each of
 * ours, and when there are any, at most every PAUSE_MS.
 */
#include <unistd.h>

#include "agent/network/nft.h"
#include "agent/network/nft_child.h"
#include "agent/network/proxy/conntrack.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/loop/loop_process.h"

METRIC_HISTOGRAM(sync_proxy_rules, "kubeproxy_sync_proxy_rules_duration_seconds",
		 "Time of one nftables transaction");
METRIC_COUNTER(sync_failures, "kubeproxy_sync_proxy_rules_nftables_sync_failures_total",
	       "nftables transactions that failed");
METRIC_COUNTER(flows_forgotten, "tripod_proxy_udp_flows_deleted_total",
	       "UDP flows deleted because their endpoint went away");

#define LOG_COMPONENT "network"
#define IDLE_MS       5000
#define PAUSE_MS      250
#define RETRY_MS      3000
/* A large table that the kernel refuses is tried less often: the pause is this many times its transaction. */
#define RETRY_FACTOR 10

struct nft {
	struct worker *worker;
	struct nft_child child;   /* Of the worker. */
	struct nft_events events; /* Of the worker; fd -1 = none. */
	/* From nft_watch on. */
	struct loop *loop;
	struct setup *setup;
	struct owner {
		void (*restore)(void *data); /* NULL: the table is not in use. */
		void *data;
		struct loop_timer
			retry; /* Its own, so that the pause of a large table delays no other. */
	} owners[NFT_TABLE_COUNT], iptables;
	struct loop_fd_watch watch;
	struct loop_timer pause;
	struct nft_run reading; /* Has no commands. */
	bool is_reading;
	/* The deletion of unanswered flows follows each change of the rules of Services. */
	enum { SWEEP_IDLE, SWEEP_WAITING, SWEEP_RUNNING } sweep;
	bool sweep_is_outdated; /* The rules changed again after the wait had begun. */
	struct loop_timer sweep_timer;
	struct loop_job sweep_job;
	struct loop_timer idle_timer;
	struct loop_job stop_job;
	enum { STOP_NONE, STOP_RUNNING } stop; /* Of the idle child. */
	struct loop_later later;
	struct closing closing;
};

static const char *const parts[NFT_TABLE_COUNT] = {
	[NFT_TABLE_SERVICES] = "rules of Services",
	[NFT_TABLE_POLICIES] = "rules of NetworkPolicies",
	[NFT_TABLE_BRIDGE] = "rules that apply NetworkPolicies between pods of this node",
	[NFT_TABLE_SOURCES] = "rules for the source addresses of pods",
	[NFT_TABLE_WIREGUARD] = "rules against unencrypted pod traffic",
	[NFT_TABLE_REPLICATED] = "rules for the ports of replicated volumes",
	[NFT_TABLE_REACH] = "rules that watch the traffic to other nodes",
};

struct nft *nft_new(struct worker *worker)
{
	struct nft *n = NEW(struct nft);

	n->worker = worker;
	n->events.fd = -1;
	return n;
}

void nft_free(struct nft *n)
{
	if (n == NULL)
		return;
	nft_child_stop(&n->child);
	if (n->events.fd >= 0)
		close(n->events.fd);
	free(n);
}

static struct err *commit_text(struct nft *n, struct bytes text, struct nft_changes *changes)
{
	scoped_buf output = { 0 };
	struct err *e;

	if (n->events.fd >= 0)
		nft_events_pause(&n->events, changes);
	e = nft_child_run(&n->child, text, NFT_SCOPE_OWN, &output);
	if (n->events.fd >= 0)
		nft_events_resume(&n->events, e == NULL, changes);
	return e;
}

static struct err *run_commands(struct nft *n, struct bytes commands, struct nft_changes *changes)
{
	const char *rest = (const char *)commands.data, *end;

	while ((end = strstr(rest, PROXY_COMMIT)) != NULL) {
		TRY(commit_text(n, BYTES(rest, (size_t)(end - rest)), changes));
		rest = end + strlen(PROXY_COMMIT);
	}
	return commit_text(n, BYTES_STR(rest), changes);
}

struct err *nft_now(struct nft *n, struct bytes commands)
{
	struct nft_changes unwatched = { 0 };

	return run_commands(n, commands, &unwatched);
}

struct err *nft_list(struct nft *n, struct buf *out)
{
	return nft_child_run(&n->child, BYTES_STR("list ruleset"), NFT_SCOPE_ALL, out);
}

/* ---- restoring tables ---- */

static void restore_later(struct nft *n, struct owner *owner, uint64_t delay_ms)
{
	if (!n->closing.has_begun && !loop_timer_active(&owner->retry))
		loop_timer_start(&owner->retry, delay_ms);
}

static void on_retry(struct loop_timer *timer)
{
	const struct owner *o = container_of(timer, struct owner, retry);

	if (o->restore != NULL)
		o->restore(o->data);
}

/* Unknown changes rarely concern our tables. The delay keeps a busy program from causing one
 * rewrite after the other. */
static void handle_changes(struct nft *n, const struct nft_changes *changes)
{
	if (n->closing.has_begun)
		return;
	if (changes->unknown)
		log_info(
			"changes of nftables by another program were missed; rewriting all tables");
	for (size_t i = 0; i < NFT_TABLE_COUNT; i++) {
		struct owner *o = &n->owners[i];

		if (changes->tables[i] && o->restore != NULL) {
			setup_report(n->setup, parts[i],
				     "another program changed or deleted the nftables table");
			o->restore(o->data);
		} else if (changes->unknown) {
			restore_later(n, o, RETRY_MS);
		}
	}
	if (changes->iptables || changes->unknown)
		n->iptables.restore(n->iptables.data);
}

static void on_closed(struct loop_later *later)
{
	struct nft *n = container_of(later, struct nft, later);

	closing_end(n->closing);
}

static void close_when_idle(struct nft *n)
{
	if (!n->is_reading && n->sweep != SWEEP_RUNNING && n->stop != STOP_RUNNING)
		loop_later(n->loop, &n->later, on_closed);
}

static void read_events(struct loop_job *job)
{
	struct nft *n = container_of(job, struct nft, reading.job);

	nft_events_read(&n->events, &n->reading.changes);
}

static void on_events_read(struct loop_job *job)
{
	struct nft *n = container_of(job, struct nft, reading.job);

	n->is_reading = false;
	handle_changes(n, &n->reading.changes);
	if (n->closing.has_begun)
		close_when_idle(n);
	else
		loop_timer_start(&n->pause, PAUSE_MS);
}

static void on_readable(struct loop_fd_watch *watch)
{
	struct nft *n = container_of(watch, struct nft, watch);

	loop_unwatch_fd(watch);
	n->is_reading = true;
	n->reading.changes = (struct nft_changes){ 0 };
	worker_submit(n->worker, &n->reading.job, read_events, on_events_read);
}

static void on_pause_over(struct loop_timer *timer)
{
	struct nft *n = container_of(timer, struct nft, pause);
	struct err *e = loop_watch_fd(n->loop, &n->watch, n->events.fd);

	if (e != NULL)
		on_readable(&n->watch); /* Polls instead. */
	err_free(e);
}

static void request_sweep(struct nft *n)
{
	n->sweep_is_outdated = n->sweep != SWEEP_IDLE;
	if (n->sweep != SWEEP_IDLE || n->loop == NULL || n->closing.has_begun)
		return;
	n->sweep = SWEEP_WAITING;
	loop_timer_start(&n->sweep_timer, CONNTRACK_UNANSWERED_MS);
}

static void run_sweep(struct loop_job *job)
{
	conntrack_delete_unanswered();
}

static void on_swept(struct loop_job *job)
{
	struct nft *n = container_of(job, struct nft, sweep_job);

	n->sweep = SWEEP_IDLE;
	if (n->closing.has_begun)
		close_when_idle(n);
	else if (n->sweep_is_outdated)
		request_sweep(n);
}

static void on_sweep_due(struct loop_timer *timer)
{
	struct nft *n = container_of(timer, struct nft, sweep_timer);

	n->sweep = SWEEP_RUNNING;
	worker_submit(n->worker, &n->sweep_job, run_sweep, on_swept);
}

static void stop_child(struct loop_job *job)
{
	nft_child_stop(&container_of(job, struct nft, stop_job)->child);
}

static void on_child_stopped(struct loop_job *job)
{
	struct nft *n = container_of(job, struct nft, stop_job);

	n->stop = STOP_NONE;
	if (n->closing.has_begun)
		close_when_idle(n);
}

static void on_idle(struct loop_timer *timer)
{
	struct nft *n = container_of(timer, struct nft, idle_timer);

	if (n->stop == STOP_RUNNING)
		return;
	n->stop = STOP_RUNNING;
	worker_submit(n->worker, &n->stop_job, stop_child, on_child_stopped);
}

void nft_watch(struct nft *n, struct loop *loop, struct setup *setup,
	       void (*on_iptables)(void *data), void *data)
{
	struct err *e = nft_events_open(&n->events);

	n->loop = loop;
	n->setup = setup;
	n->iptables = (struct owner){ .restore = on_iptables, .data = data };
	n->watch.on_readable = on_readable;
	loop_timer_init(&n->sweep_timer, loop, on_sweep_due);
	loop_timer_init(&n->idle_timer, loop, on_idle);
	loop_timer_init(&n->pause, loop, on_pause_over);
	for (size_t i = 0; i < NFT_TABLE_COUNT; i++)
		loop_timer_init(&n->owners[i].retry, loop, on_retry);
	if (e == NULL)
		loop_timer_start(&n->pause, 0);
	else
		setup_report_error(setup, "watch of the nftables tables", e);
	err_free(e);
}

void nft_keep(struct nft *n, enum nft_table table, void (*restore)(void *data), void *data)
{
	n->owners[table].restore = restore;
	n->owners[table].data = data;
}

void nft_unwatch(struct nft *n, void (*closed)(void *data), void *data)
{
	closing_begin(&n->closing, closed, data);
	loop_unwatch_fd(&n->watch);
	loop_timer_stop(&n->pause);
	loop_timer_stop(&n->idle_timer);
	loop_timer_stop(&n->sweep_timer);
	for (size_t i = 0; i < NFT_TABLE_COUNT; i++)
		loop_timer_stop(&n->owners[i].retry);
	close_when_idle(n);
}

/* ---- transactions ---- */

static void run_transaction(struct loop_job *job)
{
	struct nft_run *run = container_of(job, struct nft_run, job);
	uint64_t start = loop_now_us(job->home);

	if (run->commands.len > 0)
		run->err = run_commands(run->nft, run->commands, &run->changes);
	run->took_us = loop_now_us(job->home) - start;
	if (run->err == NULL && run->avoided_count > 0)
		conntrack_delete_unanswered_by(run->avoided, run->avoided_count);
	if (run->err == NULL && run->flows.count > 0)
		run->forgotten = conntrack_delete_stale(&run->flows);
}

static void on_transaction_done(struct loop_job *job)
{
	struct nft_run *run = container_of(job, struct nft_run, job);
	struct nft *n = run->nft;

	metric_observe_us(&sync_proxy_rules, run->took_us);
	metric_add(&flows_forgotten, (int64_t)run->forgotten);
	setup_report_error(n->setup, parts[run->table], run->err);
	if (run->err != NULL) {
		metric_add(&sync_failures, 1);
		restore_later(n, &n->owners[run->table],
			      max((uint64_t)RETRY_MS, RETRY_FACTOR * run->took_us / 1000));
	} else if (run->table == NFT_TABLE_SERVICES) {
		request_sweep(n);
	}
	if (n->loop != NULL && !n->closing.has_begun)
		loop_timer_start(&n->idle_timer, IDLE_MS);
	handle_changes(n, &run->changes);
	run->done(run, run->err);
}

void nft_submit(struct nft *n, struct nft_run *run)
{
	run->nft = n;
	run->err = NULL;
	run->forgotten = 0;
	run->changes = (struct nft_changes){ 0 };
	worker_submit(n->worker, &run->job, run_transaction, on_transaction_done);
}
