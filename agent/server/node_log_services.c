/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: answers a query for the logs of services, as fast as the client reads.
 *
 *   UNITS    journalctl lists the units that it knows; none if it is missing
 *   JOURNAL  journalctl prints the entries of those services
 *   FILES    the other services' files below /var/log
 *   ENDING   waits for journalctl's end
 *
 * As in kubelet, problems are lines in a response with status 200. A response that takes too long is
 * aborted, so that the client does not take it for complete.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/server/node_log_query.h"
#include "base/limits.h"
#include "base/sm.h"
#include "net/loop/loop_process.h"

#define READ_BYTES  65536
#define UNITS_BYTES (4 << 20)

enum { UNITS, JOURNAL, FILES, ENDING };
static const struct sm_state states[] = {
	[UNITS] = { "units", SM_TO(JOURNAL) | SM_TO(FILES) | SM_TO(ENDING) },
	[JOURNAL] = { "journal", SM_TO(FILES) | SM_TO(ENDING) },
	[FILES] = { "files", SM_TO(ENDING) },
	[ENDING] = { "ending", 0, .final = true },
};
static const struct sm_conf machine = { "node log query", states, ARRAY_SIZE(states) };

struct service_logs {
	struct server_stream stream;
	struct sm sm;
	struct agent_server *server;
	struct http_exchange *x; /* NULL while ENDING. */
	struct arena arena;
	struct node_log_query query;
	const char **command; /* For JOURNAL; NULL = none. */
	size_t next_service;  /* For FILES. */
	int fd;               /* The pipe or file that is being sent; -1 = none. */
	struct loop_process journalctl;
	bool is_running, is_blocked;
	struct loop_fd_watch readable;
	struct loop_later later;
	struct loop_timer deadline;
};

static void service_logs_tick(struct loop_later *later);

static void tick_later(struct service_logs *l)
{
	loop_later(l->server->config.loop, &l->later, service_logs_tick);
}

static void close_source(struct service_logs *l)
{
	loop_unwatch_fd(&l->readable);
	if (l->fd >= 0)
		close(l->fd);
	l->fd = -1;
}

/* Returns the exchange, which calls back no more. */
static struct http_exchange *begin_ending(struct service_logs *l)
{
	struct http_exchange *x = l->x;

	sm_move(&l->sm, ENDING);
	x->data = NULL;
	l->x = NULL;
	loop_timer_stop(&l->deadline);
	close_source(l);
	if (l->is_running)
		loop_process_kill(&l->journalctl, SIGKILL);
	tick_later(l);
	return x;
}

static void send_problem(struct service_logs *l, struct err *e)
{
	l->is_blocked = !http_write(l->x, BYTES_STR(arena_printf(&l->arena, "\n%s\n", e->message)));
	err_free(e);
}

/* ---- the journal ---- */

static void on_journalctl_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct service_logs *l = container_of(p, struct service_logs, journalctl);

	l->is_running = false;
	if (l->sm.state == UNITS && end->exit_code == 0)
		l->command = node_log_query_take_units(&l->arena, &l->query, end->output);
	else if (l->sm.state == JOURNAL && end->signal != 0)
		http_abort(begin_ending(l));
	tick_later(l);
}

/* output: -1 = captured. */
static struct err *run_journalctl(struct service_logs *l, const char *const *argv, int output)
{
	l->journalctl = (struct loop_process){ .argv = argv,
					       .fds = { -1, output, output },
					       .extra_fds = { -1, -1 },
					       .output_max = UNITS_BYTES,
					       .done = on_journalctl_end };
	TRY(loop_process_start(l->server->config.loop, &l->journalctl));
	l->is_running = true;
	return NULL;
}

static struct err *open_journal(struct service_logs *l)
{
	struct err *e;
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot make a pipe");
	l->fd = ends[0];
	e = fcntl(l->fd, F_SETFL, O_NONBLOCK) == 0 ? run_journalctl(l, l->command, ends[1])
						   : err_errno(errno, "cannot set up a pipe");
	close(ends[1]);
	return e;
}

/* ---- files ---- */

static struct err *open_file(struct service_logs *l, const char *service)
{
	const char *const paths[] = { service, arena_printf(&l->arena, "%s.log", service),
				      arena_printf(&l->arena, "%s/%s.log", service, service) };
	struct stat st;

	if (l->query.option_count > 0)
		return err_new(ERR_INVALID, "%s is not in the journal, and files allow no options",
			       service);
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		l->fd = node_log_open(paths[i]);
		if (l->fd < 0 && errno != ENOENT && errno != ENOTDIR)
			return err_errno(errno, "error getting log for %s", service);
		if (l->fd >= 0 && fstat(l->fd, &st) == 0 && S_ISREG(st.st_mode))
			return NULL;
		close_source(l);
	}
	return err_new(ERR_NOT_FOUND, "log not found for %s", service);
}

/* ---- the response ---- */

static void open_next_source(struct service_logs *l)
{
	struct err *e = NULL;

	if (l->sm.state == UNITS && l->command != NULL) {
		sm_move(&l->sm, JOURNAL);
		e = open_journal(l);
	} else if (l->sm.state != FILES) {
		sm_move(&l->sm, FILES);
	} else if (l->next_service < l->query.service_count) {
		e = open_file(l, l->query.services[l->next_service++]);
	} else {
		http_end(begin_ending(l), NULL, 0);
	}
	if (e != NULL)
		send_problem(l, e);
	tick_later(l);
}

static void send_part(struct service_logs *l)
{
	uint8_t part[READ_BYTES];
	ssize_t n = read(l->fd, part, sizeof(part));
	struct err *e = NULL;

	if (n > 0) {
		l->is_blocked = !http_write(l->x, BYTES(part, (size_t)n));
		tick_later(l);
		return;
	}
	if (n < 0) {
		e = errno == EAGAIN ? loop_watch_fd(l->server->config.loop, &l->readable, l->fd)
				    : err_errno(errno, "cannot read the log");
		if (e == NULL)
			return;
		send_problem(l, e);
	}
	close_source(l);
	tick_later(l);
}

static void service_logs_tick(struct loop_later *later)
{
	struct service_logs *l = container_of(later, struct service_logs, later);

	loop_unwatch_fd(&l->readable);
	if (l->fd >= 0 && !l->is_blocked)
		send_part(l);
	if (l->fd >= 0 || l->is_running)
		return;
	if (l->sm.state != ENDING) {
		open_next_source(l);
		return;
	}
	l->server->log_queries--;
	server_stream_end(l->server, &l->stream);
	arena_deinit(&l->arena);
	free(l);
}

static void on_readable(struct loop_fd_watch *w)
{
	tick_later(container_of(w, struct service_logs, readable));
}

static void on_writable(struct http_exchange *x)
{
	struct service_logs *l = x->data;

	if (l == NULL)
		return;
	l->is_blocked = false;
	tick_later(l);
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	if (x->data != NULL)
		begin_ending(x->data);
}

static void on_abort(struct server_stream *stream)
{
	struct service_logs *l = container_of(stream, struct service_logs, stream);

	if (l->sm.state != ENDING)
		http_abort(begin_ending(l));
}

static void on_deadline(struct loop_timer *timer)
{
	http_abort(begin_ending(container_of(timer, struct service_logs, deadline)));
}

void node_log_send_services(struct agent_server *s, struct http_exchange *x, struct arena *a,
			    const struct node_log_query *q)
{
	static const char *const list_units[] = { "journalctl", "--field=_SYSTEMD_UNIT", NULL };
	static const struct http_ops ops = { .on_writable = on_writable, .on_done = on_done };
	const struct http_header type = { BYTES_STR("content-type"),
					  BYTES_STR("text/plain; charset=utf-8") };
	struct service_logs *l;
	struct err *e;

	if (s->log_queries == LIMIT_NODE_LOG_QUERIES) {
		server_fail(x, err_new(ERR_TOO_MANY_REQUESTS, "%d queries of logs are running",
				       (int)LIMIT_NODE_LOG_QUERIES));
		return;
	}
	s->log_queries++;
	l = NEW(struct service_logs);
	*l = (struct service_logs){ .stream.abort = on_abort,
				    .server = s,
				    .x = x,
				    .arena = *a,
				    .query = *q,
				    .fd = -1,
				    .readable.on_readable = on_readable };
	*a = (struct arena){ 0 };
	sm_init(&l->sm, &machine, UNITS);
	server_stream_begin(s, &l->stream);
	loop_timer_init(&l->deadline, s->config.loop, on_deadline);
	loop_timer_start(&l->deadline, LIMIT_NODE_LOG_QUERY_MS);
	x->ops = &ops;
	x->data = l;
	http_respond(x, 200, &type, 1, false);
	e = run_journalctl(l, list_units, -1);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		send_problem(l, e);
	else
		err_free(e);
	tick_later(l);
}
