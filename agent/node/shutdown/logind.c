/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the delay lock and the signal PrepareForShutdown of logind, through sd-bus.
 *
 *   worker: connect, take the lock, wait for the signal -> loop: on_shutdown -> worker: wait again
 *        after a failure                                -> loop: again after RETRY_MS
 *
 * Calls are asynchronous although the worker may block, so that logind_close can interrupt them.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "shutdown"
#include "agent/node/shutdown/bus_library.h"
#include "agent/node/shutdown/logind.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/log.h"

#define RETRY_MS    30000
#define ANSWER_MS   10000
#define RELOAD_MS   100 /* Until logind is asked again whether it has read its configuration. */
#define RELOADS_MAX 50

#define LOGIND         "org.freedesktop.login1"
#define LOGIND_PATH    "/org/freedesktop/login1"
#define LOGIND_MANAGER LOGIND ".Manager"

struct method {
	const char *destination, *path, *interface, *member;
};

enum announcement { ANNOUNCED_NOTHING, ANNOUNCED_SHUTDOWN, ANNOUNCED_CANCELLATION };

/* Belongs to the worker while it has the job, otherwise to the loop. */
struct connection {
	const struct bus_library *sd; /* NULL = not loaded yet. */
	sd_bus *bus;                  /* NULL = not connected. */
	sd_bus_message *reply;        /* To the last call; NULL = none yet. */
	int lock;                     /* -1 = none. */
	enum announcement announced;
	struct err *error; /* Of the job. */
};

struct logind {
	struct logind_config config;
	struct worker *worker;
	struct loop_job job;
	struct loop_timer retry;
	struct connection connection;
	int held_lock; /* From the beginning of a shutdown until logind_release; -1 = none. */
	int wake[2];   /* A pipe whose end interrupts the worker. */
	bool working;
	bool reported; /* The error was logged. */
	struct loop_later later;
	struct closing closing;
};

/* ---- the bus, on the worker ---- */

/* sd-bus returns negative errno values. */
static struct err *check_result(int result, const char *what)
{
	return result >= 0 ? NULL : err_errno(-result, "%s", what);
}

/* Handles one message, or waits until there may be one. */
static struct err *process_bus(struct logind *l, int timeout_ms)
{
	struct connection *c = &l->connection;
	struct pollfd fds[2] = { { .fd = l->wake[0], .events = POLLIN } };
	int n = c->sd->sd_bus_process(c->bus, NULL);

	if (n != 0)
		return check_result(n, "the connection to the system bus failed");
	fds[1].fd = c->sd->sd_bus_get_fd(c->bus);
	fds[1].events = (short)c->sd->sd_bus_get_events(c->bus);
	if (poll(fds, ARRAY_SIZE(fds), timeout_ms) == 0)
		return err_new(ERR_TIMEOUT, "no answer on the system bus");
	return fds[0].revents != 0 ? err_new(ERR_CLOSED, "closing") : NULL;
}

static int on_reply(sd_bus_message *m, void *data, sd_bus_error *ret_error)
{
	struct connection *c = data;

	c->reply = c->sd->sd_bus_message_ref(m);
	return 1;
}

/* After success the result is in the connection's `reply`. */
static struct err *call_method(struct logind *l, const struct method *m, const char *types, ...)
{
	struct connection *c = &l->connection;
	const sd_bus_error *refusal;
	sd_bus_slot *slot = NULL;
	va_list arguments;
	struct err *e;

	c->reply = c->sd->sd_bus_message_unref(c->reply);
	va_start(arguments, types);
	e = check_result(c->sd->sd_bus_call_method_asyncv(c->bus, &slot, m->destination, m->path,
							  m->interface, m->member, on_reply, c,
							  types, arguments),
			 "cannot write to the system bus");
	va_end(arguments);
	while (e == NULL && c->reply == NULL)
		e = process_bus(l, ANSWER_MS);
	c->sd->sd_bus_slot_unref(slot);
	if (e == NULL && (refusal = c->sd->sd_bus_message_get_error(c->reply)) != NULL)
		e = err_new(ERR_FORBIDDEN, "%s",
			    refusal->message != NULL ? refusal->message : refusal->name);
	return err_wrap(e, "%s of %s", m->member, m->destination);
}

/* The bus checks the sender of a broadcast only: any user can address a signal to the agent. */
static int on_prepare(sd_bus_message *m, void *data, sd_bus_error *ret_error)
{
	struct connection *c = data;
	int begins;

	if (c->sd->sd_bus_message_get_destination(m) == NULL &&
	    c->sd->sd_bus_message_read(m, "b", &begins) > 0)
		c->announced = begins ? ANNOUNCED_SHUTDOWN : ANNOUNCED_CANCELLATION;
	return 1;
}

/* ---- the lock, on the worker ---- */

static struct err *take_lock(struct logind *l)
{
	static const struct method inhibit = { LOGIND, LOGIND_PATH, LOGIND_MANAGER, "Inhibit" };
	struct connection *c = &l->connection;
	int fd;

	TRY(call_method(l, &inhibit, "ssss", "shutdown", "tripod", "Pods are being stopped",
			"delay"));
	if (c->sd->sd_bus_message_read(c->reply, "h", &fd) <= 0)
		return err_new(ERR_PROTOCOL, "logind returned no lock");
	c->lock = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (c->lock < 0)
		return err_errno(errno, "cannot keep the lock of logind");
	c->reply = c->sd->sd_bus_message_unref(c->reply); /* Its descriptor holds the lock too. */
	return NULL;
}

/* UINT64_MAX: not known. */
static uint64_t read_delay_ms(struct logind *l)
{
	static const struct method get = { LOGIND, LOGIND_PATH, "org.freedesktop.DBus.Properties",
					   "Get" };
	scoped_err struct err *e =
		call_method(l, &get, "ss", LOGIND_MANAGER, "InhibitDelayMaxUSec");
	struct connection *c = &l->connection;
	uint64_t max_us;

	if (e != NULL || c->sd->sd_bus_message_read(c->reply, "v", "t", &max_us) <= 0)
		return UINT64_MAX;
	return max_us / 1000;
}

/* logind reads its configuration after SIGHUP. */
static struct err *raise_delay(struct logind *l)
{
	static const struct method kill_unit = { "org.freedesktop.systemd1",
						 "/org/freedesktop/systemd1",
						 "org.freedesktop.systemd1.Manager", "KillUnit" };
	scoped_free char *text =
		mem_printf("# Written by the Tripod agent, for its shutdownGracePeriod.\n"
			   "[Login]\nInhibitDelayMaxSec=%llu\n",
			   (unsigned long long)(l->config.need_ms + 999) / 1000);

	TRY(dir_make(LOGIND_DELAY_DIR, 0755));
	TRY(file_replace(LOGIND_DELAY_FILE, BYTES_STR(text), 0644));
	return call_method(l, &kill_unit, "ssi", "systemd-logind.service", "all", SIGHUP);
}

static void check_delay(struct logind *l)
{
	struct pollfd closing = { .fd = l->wake[0], .events = POLLIN };
	uint64_t max_ms = read_delay_ms(l);
	scoped_err struct err *e = NULL;

	/* The name that earlier versions used. */
	rename(LOGIND_DELAY_DIR "/99-tripod.conf", LOGIND_DELAY_FILE);
	if (max_ms < l->config.need_ms)
		e = raise_delay(l);
	for (int i = 0; e == NULL && i < RELOADS_MAX && max_ms < l->config.need_ms; i++) {
		if (poll(&closing, 1, RELOAD_MS) > 0)
			return;
		max_ms = read_delay_ms(l);
	}
	if (max_ms < l->config.need_ms)
		log_warn("logind does not wait long enough for pods to end: set InhibitDelayMaxSec "
			 "in the last file that `systemd-analyze cat-config systemd/logind.conf` "
			 "shows",
			 LOG_UINT("now_s", max_ms / 1000),
			 LOG_UINT("needed_s", l->config.need_ms / 1000), LOG_ERR(e));
}

static struct err *connect_bus(struct logind *l)
{
	struct connection *c = &l->connection;

	if (c->sd == NULL)
		TRY(bus_library_load(&c->sd));
	TRY(check_result(c->sd->sd_bus_open_system(&c->bus), "cannot connect to the system bus"));
	/* If the bus refuses this, sd-bus closes the connection. */
	TRY(check_result(c->sd->sd_bus_match_signal_async(c->bus, NULL, LOGIND, LOGIND_PATH,
							  LOGIND_MANAGER, "PrepareForShutdown",
							  on_prepare, NULL, c),
			 "cannot subscribe to the signals of logind"));
	check_delay(l);
	return NULL;
}

static struct err *wait_announcement(struct logind *l)
{
	struct connection *c = &l->connection;
	const bool in_shutdown = c->announced == ANNOUNCED_SHUTDOWN;

	c->announced = ANNOUNCED_NOTHING;
	if (c->bus == NULL)
		TRY(connect_bus(l));
	if (c->lock < 0 && !in_shutdown)
		TRY(take_lock(l));
	while (c->announced == ANNOUNCED_NOTHING)
		TRY(process_bus(l, -1));
	return NULL;
}

static void run_job(struct loop_job *job)
{
	struct logind *l = container_of(job, struct logind, job);

	l->connection.error = wait_announcement(l);
}

/* ---- on the loop ---- */

static void on_job_done(struct loop_job *job);

static void start_work(struct logind *l)
{
	l->working = true;
	worker_submit(l->worker, &l->job, run_job, on_job_done);
}

static void close_fd(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

static void disconnect_bus(struct connection *c)
{
	if (c->bus != NULL) {
		c->reply = c->sd->sd_bus_message_unref(c->reply);
		c->bus = c->sd->sd_bus_close_unref(c->bus);
	}
	close_fd(&c->lock);
	c->announced = ANNOUNCED_NOTHING;
}

static void on_retry(struct loop_timer *timer)
{
	start_work(container_of(timer, struct logind, retry));
}

static void announce_change(struct logind *l)
{
	struct connection *c = &l->connection;
	const bool begins = c->announced == ANNOUNCED_SHUTDOWN;

	if (!begins)
		close_fd(&l->held_lock);
	if (begins && l->held_lock < 0) {
		l->held_lock = c->lock;
		c->lock = -1;
	}
	l->config.on_shutdown(l->config.data, begins);
}

static void on_job_done(struct loop_job *job)
{
	struct logind *l = container_of(job, struct logind, job);
	scoped_err struct err *e = l->connection.error;

	l->working = false;
	l->connection.error = NULL;
	if (l->closing.has_begun) {
		logind_close(l, l->closing.closed, l->closing.data);
		return;
	}
	if (e == NULL) {
		l->reported = false;
		announce_change(l);
		start_work(l);
		return;
	}
	if (!l->reported)
		log_warn("the delay lock of logind is not available", LOG_ERR(e));
	l->reported = true;
	disconnect_bus(&l->connection);
	loop_timer_start(&l->retry, RETRY_MS);
}

struct logind *logind_open(const struct logind_config *config)
{
	struct logind *l = NEW(struct logind);

	l->config = *config;
	l->connection.lock = l->held_lock = -1;
	if (pipe2(l->wake, O_CLOEXEC) != 0)
		fatal(err_errno(errno, "cannot create a pipe"));
	l->worker = worker_new(config->loop, "logind");
	loop_timer_init(&l->retry, config->loop, on_retry);
	start_work(l);
	return l;
}

void logind_release(struct logind *l)
{
	close_fd(&l->held_lock);
}

static void on_closed(struct loop_later *later)
{
	struct logind *l = container_of(later, struct logind, later);
	const struct closing closing = l->closing;

	worker_free(l->worker);
	disconnect_bus(&l->connection);
	close_fd(&l->held_lock);
	close_fd(&l->wake[0]);
	close_fd(&l->wake[1]);
	free(l);
	closing_end(closing);
}

void logind_close(struct logind *l, void (*closed)(void *data), void *data)
{
	closing_begin(&l->closing, closed, data);
	loop_timer_stop(&l->retry);
	if (l->working)
		close_fd(&l->wake[1]); /* Ends the poll of the worker. */
	else
		loop_later(l->config.loop, &l->later, on_closed);
}
