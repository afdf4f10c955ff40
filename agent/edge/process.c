/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: supervises a process of edge/.
 *
 *   idle -> waiting -> starting -> running -> ending -> resting -> waiting or idle
 *                         |   first pong        ^   its end
 *                         +---------------------+
 *
 * The process is this program file, also if an upgrade has replaced it on the disk. It gets a channel,
 * a pipe for its error output, and of the environment only what libraries read. A closed channel asks it
 * to exit, and the kernel or the standby kills it if the agent dies (base/os/jail.h).
 *
 * Pings are counted and not timed, so that a pause of the whole machine kills nothing. A process may
 * answer the first and then fail on its tables, so repeated early exits are reported too.
 */
#include "agent/edge/process.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "agent/edge/journal.h"
#include "base/backoff.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/sm.h"
#include "edge/link/metrics.h"

#define LOG_COMPONENT    "edge"
#define PING_MS          1000
#define PINGS_MISSED_MAX 5
#define RESTART_FIRST_MS 10
#define RESTART_LAST_MS  500
#define STEADY_MS        10000 /* A process that ran this long resets the restart delay. */

METRIC_COUNTER(failures, "tripod_edge_failures_total",
	       "Confined processes of a node that crashed, hung or broke the protocol");

enum state { IDLE, WAITING, STARTING, RUNNING, ENDING, RESTING };
static const struct sm_state states[] = {
	[IDLE] = { "idle", SM_TO(WAITING) | SM_TO(RESTING), false },
	[WAITING] = { "waiting", SM_TO(RESTING) | SM_TO(STARTING), false },
	[RESTING] = { "resting", SM_TO(RESTING) | SM_TO(WAITING) | SM_TO(IDLE), false },
	[STARTING] = { "starting", SM_TO(RUNNING) | SM_TO(ENDING), false },
	[RUNNING] = { "running", SM_TO(ENDING), false },
	[ENDING] = { "ending", SM_TO(RESTING), false },
};
static const struct sm_conf conf = { "edge", states, ARRAY_SIZE(states) };

struct edge_process {
	struct edge_process_config config;
	struct sm sm;
	struct list parts;
	struct loop_process child;
	struct edge_link link;
	struct loop_timer timer; /* To the start, the next ping or SIGKILL, by state. */
	unsigned pings_missed;
	uint64_t started_ms, delay_ms;
	uint64_t pongs;  /* Of the present process. */
	char *complaint; /* Why the agent has ended it; NULL = it has not. */
	int64_t counts[EDGE_COUNTS];
	struct edge_journal journal;
	struct loop_later save;
	struct edge_snapshot *snapshot; /* If set, messages go there and not to the process. */
	struct closing closing;
};

static void start_parts(const struct edge_process *p)
{
	LIST_FOR(l, &p->parts) {
		struct edge_part *part = container_of(l, struct edge_part, link);

		part->on_start(part);
	}
}

static void save_snapshot(struct loop_later *later)
{
	struct edge_process *p = container_of(later, struct edge_process, save);
	struct edge_snapshot snapshot;

	if (p->journal.standby == NULL || sm_state(&p->sm) != RUNNING)
		return;
	edge_snapshot_init(&snapshot, p->child.pid);
	p->snapshot = &snapshot;
	start_parts(p);
	p->snapshot = NULL;
	edge_journal_replace(&p->journal, &snapshot);
}

/* ---- the end of a process ---- */

static bool is_steady(const struct edge_process *p)
{
	return loop_now_ms(p->config.loop) - p->started_ms >= STEADY_MS;
}

/* The process has exited early so often that the restart delay is at its maximum. */
static bool keeps_ending(const struct edge_process *p)
{
	return p->delay_ms == RESTART_LAST_MS && !is_steady(p);
}

static void begin_rest(struct edge_process *p)
{
	if (is_steady(p))
		p->delay_ms = 0;
	p->delay_ms = backoff_next(p->delay_ms, RESTART_FIRST_MS, RESTART_LAST_MS);
	sm_move(&p->sm, RESTING);
	loop_timer_start(&p->timer, p->closing.has_begun ? 0 : p->delay_ms);
}

static void begin_ending(struct edge_process *p)
{
	if (sm_state(&p->sm) == ENDING)
		return;
	sm_move(&p->sm, ENDING);
	edge_link_close(&p->link);
	loop_timer_start(&p->timer, EDGE_EXIT_MS);
}

static void kill_child(struct edge_process *p, const char *complaint)
{
	ASSERT(p->complaint == NULL);
	p->complaint = mem_strdup(complaint);
	begin_ending(p);
	loop_process_kill(&p->child, SIGKILL);
}

static void report_failure(struct edge_process *p, const struct loop_process_end *end)
{
	const struct bytes output = bytes_trim(end->output, "\n");
	scoped_free char *cause = NULL;

	if (p->complaint != NULL)
		cause = mem_strdup(p->complaint);
	else if (end->signal != 0)
		cause = mem_printf("it ended by signal %d", end->signal);
	else
		cause = mem_printf("it ended with status %d", end->exit_code);
	metric_add(&failures, 1);
	if (p->config.setup == NULL || !setup_is_missing(p->config.setup, p->config.title))
		log_warn("a confined process has failed, and is replaced",
			 LOG_STR("process", p->config.title), LOG_STR("cause", cause),
			 LOG_BYTES("output", output));
	/* What it wrote may be hostile, and stays out of the Node. */
	if (p->pongs == 0)
		setup_report(p->config.setup, p->config.title,
			     "it does not start, see the agent's log");
	else if (keeps_ending(p))
		setup_report(p->config.setup, p->config.title,
			     "it keeps ending, see the agent's log");
}

static void on_child_end(struct loop_process *child, const struct loop_process_end *end)
{
	static const int64_t zeros[EDGE_COUNTS];
	struct edge_process *p = container_of(child, struct edge_process, child);
	const bool is_idle =
		p->config.on_idle != NULL && end->exit_code == 0 && p->complaint == NULL;

	begin_ending(p);
	edge_metrics_add(p->counts, zeros);
	if (!p->closing.has_begun && !is_idle)
		report_failure(p, end);
	if (!p->closing.has_begun && is_idle)
		setup_report(p->config.setup, p->config.title, NULL);
	free(p->complaint);
	p->complaint = NULL;
	begin_rest(p);
}

/* ---- messages ---- */

static void on_broken(struct edge_link *link, const struct err *e)
{
	struct edge_process *p = container_of(link, struct edge_process, link);

	if (e->code != ERR_CLOSED) {
		kill_child(p, e->message);
		return;
	}
	/* It is exiting, and its own status says more than that of SIGKILL would. */
	begin_ending(p);
}

static void on_pong(struct edge_process *p, const struct edge_message *m)
{
	p->pings_missed = 0;
	p->pongs++;
	edge_metrics_add(p->counts, m->counts);
	if (sm_state(&p->sm) == STARTING) {
		sm_move(&p->sm, RUNNING);
		save_snapshot(&p->save);
	}
	if (!keeps_ending(p))
		setup_report(p->config.setup, p->config.title, NULL);
}

static void on_message(struct edge_link *link, const struct edge_message *m)
{
	struct edge_process *p = container_of(link, struct edge_process, link);

	if (m->type == EDGE_PONG && p->pings_missed == 0) {
		kill_child(p, "it answered a ping that was not sent");
		return;
	}
	if (m->type == EDGE_PONG) {
		on_pong(p, m);
		return;
	}
	LIST_FOR(l, &p->parts) {
		struct edge_part *part = container_of(l, struct edge_part, link);

		if ((part->accepts & EDGE_TYPE(m->type)) != 0)
			part->on_message(part, m);
	}
}

/* One ping is on its way at a time. */
static void check_child(struct edge_process *p)
{
	if (p->pings_missed == PINGS_MISSED_MAX) {
		kill_child(p, "it does not answer");
		return;
	}
	if (p->pings_missed++ == 0)
		edge_link_send(&p->link, &(struct edge_message){ .type = EDGE_PING });
	loop_timer_start(&p->timer, PING_MS);
}

/* ---- the start ---- */

/* Others may hold secrets, such as the password of a proxy. */
static const char *const *choose_environment(struct arena *a)
{
	static const char *const prefixes[] = {
		"LD_",           "OPENSSL_",       "GLIBC_TUNABLES=",
		"ASAN_OPTIONS=", "UBSAN_OPTIONS=", "TSAN_OPTIONS="
	};
	const char **chosen =
		arena_zalloc(a, (texts_count((const char *const *)environ) + 1) * sizeof(*chosen));
	size_t count = 0;

	for (char **variable = environ; *variable != NULL; variable++) {
		for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
			if (bytes_has_prefix(BYTES_STR(*variable), BYTES_STR(prefixes[i])))
				chosen[count++] = *variable;
		}
	}
	return chosen;
}

static struct err *spawn_child(struct edge_process *p, int *ret_fd)
{
	const char *const argv[] = { "/proc/self/exe", EDGE_COMMAND, p->config.role, NULL };
	scoped_arena a = { 0 };
	struct err *e;
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return err_errno(errno, "cannot create a pair of sockets");
	p->child = (struct loop_process){ .argv = argv,
					  .env = choose_environment(&a),
					  .dir = "/",
					  .fds = { -1, -1, -1 },
					  .extra_fds = { ends[1], -1 },
					  .done = on_child_end };
	e = loop_process_start(p->config.loop, &p->child);
	close(ends[1]);
	if (e != NULL)
		close(ends[0]);
	else
		*ret_fd = ends[0];
	return e;
}

static void start_child(struct edge_process *p)
{
	uint64_t accepts = EDGE_TYPE(EDGE_PONG);
	int fd = -1;
	scoped_err struct err *e = spawn_child(p, &fd);

	p->started_ms = loop_now_ms(p->config.loop);
	if (e != NULL) {
		setup_report_error(p->config.setup, p->config.title, e);
		begin_rest(p);
		return;
	}
	sm_move(&p->sm, STARTING);
	p->pings_missed = 0;
	p->pongs = 0;
	LIST_FOR(l, &p->parts)
		accepts |= container_of(l, struct edge_part, link)->accepts;
	edge_link_open(&p->link, p->config.loop, fd, true, accepts);
	check_child(p);
	start_parts(p);
}

static void finish_close(struct edge_process *p)
{
	const struct closing closing = p->closing;

	free(p);
	closing_end(closing);
}

static void end_rest(struct edge_process *p)
{
	if (p->closing.has_begun) {
		finish_close(p);
	} else if (p->config.on_idle != NULL) {
		sm_move(&p->sm, IDLE);
		p->config.on_idle(p->config.data);
	} else {
		sm_move(&p->sm, WAITING);
		start_child(p);
	}
}

static void on_timer(struct loop_timer *timer)
{
	struct edge_process *p = container_of(timer, struct edge_process, timer);

	if (sm_state(&p->sm) == WAITING)
		start_child(p);
	else if (sm_state(&p->sm) == ENDING)
		loop_process_kill(&p->child, SIGKILL);
	else if (sm_state(&p->sm) == RESTING)
		end_rest(p);
	else
		check_child(p);
}

/* ---- calls of the owner ---- */

struct edge_process *edge_process_new(const struct edge_process_config *config)
{
	struct edge_process *p = NEW(struct edge_process);

	p->config = *config;
	p->journal.standby = config->standby;
	p->link.on_message = on_message;
	p->link.on_broken = on_broken;
	sm_init(&p->sm, &conf, IDLE);
	list_init(&p->parts);
	loop_timer_init(&p->timer, config->loop, on_timer);
	return p;
}

void edge_process_add(struct edge_process *p, struct edge_part *part)
{
	ASSERT(sm_state(&p->sm) == IDLE);
	list_push_back(&p->parts, &part->link);
}

void edge_process_start(struct edge_process *p)
{
	if (sm_state(&p->sm) != IDLE)
		return;
	sm_move(&p->sm, WAITING);
	loop_timer_start(&p->timer, 0);
}

bool edge_process_runs(const struct edge_process *p)
{
	return edge_link_is_open(&p->link);
}

void edge_process_send(struct edge_process *p, const struct edge_message *m)
{
	if (p->snapshot != NULL) {
		edge_snapshot_add(p->snapshot, m);
		return;
	}
	edge_link_send(&p->link, m);
	if (p->journal.standby != NULL && sm_state(&p->sm) == RUNNING &&
	    !edge_journal_append(&p->journal, m))
		loop_later(p->config.loop, &p->save, save_snapshot);
}

void edge_process_close(struct edge_process *p, void (*closed)(void *data), void *data)
{
	closing_begin(&p->closing, closed, data);
	loop_later_cancel(p->config.loop, &p->save);
	list_init(&p->parts);
	if (sm_state(&p->sm) == IDLE || sm_state(&p->sm) == WAITING || sm_state(&p->sm) == RESTING)
		begin_rest(p);
	else
		begin_ending(p);
}
