/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: start of a daemon and its main thread, which waits for signals while event loops do the work.
 *
 * The main thread is registered for the watchdog (base/progress.h): a reload or check that hangs is
 * detected as in any other thread.
 */
#define LOG_COMPONENT "daemon"
#include "daemon/daemon.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/cause/cause.h"
#include "base/cause/daemon_error.h"
#include "base/os/broker.h"
#include "base/progress.h"
#include "base/os/system_clock.h"
#include "daemon/config/config_file.h"
#include "daemon/crash/handler.h"
#include "daemon/host.h"

#define MINUTE_MS 60000

/* ---- start ---- */

static sigset_t handled_signals(void)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGHUP);
	return signals;
}

/* Up to the hard limit, since every connection needs a file. */
static void raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
		limit.rlim_cur = limit.rlim_max;
		setrlimit(RLIMIT_NOFILE, &limit);
	}
}

bool daemon_log_level_parse(const char *text, enum log_level *ret)
{
	static const char *const names[] = { "debug", "info", "warn", "error" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(names[i], text) == 0) {
			*ret = (enum log_level)i;
			return true;
		}
	}
	return false;
}

static void log_findings(struct err *e)
{
	char *rest = NULL;

	for (char *line = e == NULL ? NULL : strtok_r(e->message, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest))
		log_warn("the configuration has a mistake", LOG_STR("err", line));
	err_free(e);
}

void daemon_process_init(const struct daemon_options *options, const char *log_format,
			 const char *log_level)
{
	struct config_findings found = config_file_review(options->config);
	sigset_t signals = handled_signals();

	if (options->debug || !daemon_log_level_parse(log_level, &log_level_min))
		log_level_min = options->debug ? LOG_DEBUG : LOG_INFO;
	log_set_format(strcmp(log_format, "json") == 0 ? LOG_JSON : LOG_LOGFMT);
	log_findings(found.lost);
	log_findings(found.doubtful);
	raise_file_limit();
	/* A process that the watchdog has started again would be named "exe". */
	prctl(PR_SET_NAME, program_invocation_short_name);
	/* Only daemon_wait receives them. */
	pthread_sigmask(SIG_BLOCK, &signals, NULL);
}

/* ---- signals ---- */

static atomic_bool woken, restart_requested;
static atomic_int main_fd = -1; /* The eventfd of daemon_wait. */

static void wake_main(void *data)
{
	const int *fd = data;
	uint64_t one = 1;

	(void)!write(*fd, &one, sizeof(one));
}

void daemon_wake(void)
{
	int fd;

	atomic_store(&woken, true);
	fd = atomic_load(&main_fd);
	if (fd >= 0)
		wake_main(&fd);
}

/* Returns the next signal; 0: none arrived within the timeout, or the watchdog woke this thread. */
static int wait_signal(int signal_fd, int wake_fd, int64_t timeout_ms)
{
	struct pollfd fds[] = { { .fd = signal_fd, .events = POLLIN },
				{ .fd = wake_fd, .events = POLLIN } };
	struct signalfd_siginfo info;
	uint64_t wakes;

	progress_beat();
	if (poll(fds, ARRAY_SIZE(fds), (int)max(timeout_ms, 0)) <= 0)
		return 0;
	if (fds[1].revents != 0)
		(void)!read(wake_fd, &wakes, sizeof(wakes));
	if (fds[0].revents == 0 || read(signal_fd, &info, sizeof(info)) != sizeof(info))
		return 0;
	log_info("received a signal", LOG_STR("signal", sigabbrev_np((int)info.ssi_signo)),
		 LOG_UINT("from_pid", info.ssi_pid));
	return (int)info.ssi_signo;
}

void daemon_pause(uint64_t ms)
{
	const sigset_t signals = handled_signals();
	scoped_fd fd = signalfd(-1, &signals, SFD_CLOEXEC);

	poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, (int)ms);
}

enum daemon_end daemon_wait(const struct daemon_events *events)
{
	enum daemon_end end = DAEMON_EXITS;
	sigset_t signals = handled_signals();
	int signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
	int wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	int64_t minute_ms = (int64_t)system_monotonic_ms() + MINUTE_MS;

	ASSERT(signal_fd >= 0 && wake_fd >= 0);
	progress_register("main");
	progress_set_wake(wake_main, &wake_fd);
	atomic_store(&main_fd, wake_fd);
	for (;;) {
		/* Woken before the descriptor was known: does not wait. */
		int64_t wait_ms = atomic_load(&woken) || atomic_load(&restart_requested)
					  ? 0
					  : minute_ms - (int64_t)system_monotonic_ms();
		int number = wait_signal(signal_fd, wake_fd, wait_ms);

		if (number != 0 && number != SIGHUP)
			break;
		if (atomic_load(&restart_requested)) {
			end = DAEMON_RESTARTS;
			break;
		}
		progress_slow_begin();
		if (number == SIGHUP)
			events->on_reload(events->data);
		if (atomic_exchange(&woken, false) && events->on_wake != NULL)
			events->on_wake(events->data);
		if ((int64_t)system_monotonic_ms() >= minute_ms) {
			if (events->on_minute != NULL)
				events->on_minute(events->data);
			minute_ms = (int64_t)system_monotonic_ms() + MINUTE_MS;
		}
		progress_slow_end();
	}
	if (end == DAEMON_EXITS) {
		crash_handler_closing();
		prctl(PR_SET_NAME, DAEMON_STOPPING);
	}
	progress_set_wake(NULL, NULL);
	atomic_store(&main_fd, -1);
	close(signal_fd);
	close(wake_fd);
	return end;
}

/* ---- restart ---- */

void daemon_restart_request(void)
{
	atomic_store(&restart_requested, true);
	daemon_wake();
}

struct err *daemon_restart(const char *verb, const struct daemon_options *options)
{
	const char *argv[7] = { program_invocation_name, verb };
	sigset_t signals;
	size_t n = 2;

	if (options->restart)
		argv[n++] = "--restart";
	if (options->debug)
		argv[n++] = "--debug";
	argv[n++] = "--config";
	argv[n] = options->config;
	sigpending(&signals);
	if (sigismember(&signals, SIGTERM) || sigismember(&signals, SIGINT))
		return NULL;
	if (broker_is_attached() && !options->restart)
		return err_new(ERR_UNAVAILABLE, "the configuration has changed: exiting, so that "
						"the service manager restarts it");
	log_info("restarting with the changed configuration");
	host_notify_restore();
	signals = handled_signals();
	sigdelset(&signals, SIGHUP); /* A reload must not end the process. */
	pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
	execv("/proc/self/exe", (char *const *)argv);
	return err_errno(errno, "cannot restart");
}

/* ---- certificates ---- */

void daemon_loop_end(struct loop *loop)
{
	loop_stop(loop);
	loop_thread_join(loop);
	loop_free(loop);
}

bool daemon_certificates_reload(struct tls *const *contexts, size_t n)
{
	bool all = true;

	for (size_t i = 0; i < n; i++) {
		struct err *e = contexts[i] == NULL ? NULL : tls_reload(contexts[i]);

		if (e != NULL)
			log_error("cannot reload certificates", LOG_ERR(e));
		all = all && e == NULL;
		err_free(e);
	}
	return all;
}

struct err *daemon_log_end(struct err *e)
{
	const struct cause *cause = e != NULL ? cause_of_daemon_error(e) : NULL;

	if (cause != NULL)
		log_error("ending", LOG_STR("cause", cause->name));
	return e;
}
