/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the handlers of fatal signals, and of the signal by which a watchdog stops a thread.
 *
 *   signal -> record the crash -> print the stack -> end by that signal, or execute the program again
 *
 * They run on the thread's alternate stack (base/progress.c), so a stack overflow is recorded too. The
 * thread may hold any lock and its memory may be damaged, so an alarm ends a handler that blocks, and
 * the crash is first recorded without its work.
 */
#include "daemon/crash/handler.h"

#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <unistd.h>

#define LOG_COMPONENT "crash"
#include "base/crash/journal.h"
#include "base/crash/owner.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "base/panic.h"
#include "base/sm.h"
#include "daemon/crash/memory.h"
#include "daemon/daemon.h"
#include "daemon/version.h"

#define EXIT_STATUS   70
#define FRAMES_MAX    64
#define ARGUMENTS_MAX 32
#define STOP_MS       1000
#define RESTART_MS    1000 /* As RestartSec of the units. */
#define RECENT_MS     60000

static const struct {
	int number;
	const char *cause;
} fatal_signals[] = {
	{ SIGABRT, "SIGABRT" }, { SIGBUS, "SIGBUS" },   { SIGFPE, "SIGFPE" },
	{ SIGILL, "SIGILL" },   { SIGSEGV, "SIGSEGV" }, { SIGTRAP, "SIGTRAP" },
};

static struct {
	pid_t pid;
	pthread_t main_thread;
	atomic_bool restarts, is_noted;
	char command[4096]; /* What `arguments` point into. */
	char *arguments[ARGUMENTS_MAX + 1];
	char **environment;
	/* Of crash_stop_thread. */
	atomic_bool is_stopping;
	const char *stop_cause;
	uint64_t stop_serial;
	sem_t stopped;
} handler;

static void print_line(const char *label, const char *text)
{
	char line[256];
	char *end =
		mempcpy(stpcpy(line, label), text, strnlen(text, sizeof(line) - strlen(label) - 1));

	*end++ = '\n';
	(void)!write(STDERR_FILENO, line, (size_t)(end - line));
}

static void print_stack(void)
{
	void *frames[FRAMES_MAX];

	backtrace_symbols_fd(frames, backtrace(frames, FRAMES_MAX), STDERR_FILENO);
}

__attribute__((noreturn)) static void sleep_forever(void)
{
	for (;;)
		pause();
}

/* ---- the end ---- */

void crash_note(const char *cause, const struct work *work)
{
	if (atomic_exchange(&handler.is_noted, true))
		return;
	crash_journal_write(cause, NULL);
	if (work != NULL)
		crash_journal_write(cause, work);
	print_line("crashed: ", cause);
}

bool crash_is_noted(void)
{
	return handler.is_noted;
}

/* A request to stop that is pending ends the process when the signals are unblocked. */
void crash_end_process(void)
{
	sigset_t none;

	if (handler.restarts) {
		alarm(0); /* It would be delivered to the new program. */
		sigemptyset(&none);
		sigprocmask(SIG_SETMASK, &none, NULL);
		/* During execve(2), commands recognize the process only by this thread's name. */
		prctl(PR_SET_NAME, program_invocation_short_name);
		execve("/proc/self/exe", handler.arguments, handler.environment);
	}
	_exit(EXIT_STATUS);
}

static void on_alarm(int number)
{
	/* Other threads may have another priority or other namespaces, which the program would inherit. */
	if (pthread_equal(pthread_self(), handler.main_thread))
		crash_end_process();
	pthread_kill(handler.main_thread, SIGALRM);
}

static const char *name_signal(int number)
{
	size_t i = 0;

	while (fatal_signals[i].number != number)
		i++;
	return fatal_signals[i].cause;
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
	static atomic_int first_thread;
	const bool is_from_outside = info->si_code <= 0 && info->si_pid != handler.pid;
	int first = 0;

	/* A child that has not executed its program yet has this handler too. */
	if (getpid() == handler.pid) {
		if (atomic_compare_exchange_strong(&first_thread, &first, gettid())) {
			alarm(CRASH_END_WITHIN_S);
			crash_note(panic_cause() ?: name_signal(number),
				   is_from_outside ? NULL : work_to_blame(UINT64_MAX));
			print_stack();
		} else if (first != gettid()) {
			sleep_forever();
		}
		if (handler.restarts) {
			on_alarm(SIGALRM);
			sleep_forever();
		}
	}
	signal(number, SIG_DFL);
	raise(number);
}

/* ---- a thread that hangs ---- */

static void on_stop(int number)
{
	const struct progress *p = progress_self();

	if (!handler.is_stopping)
		return;
	if (handler.stop_cause != NULL)
		crash_note(handler.stop_cause, work_to_blame(handler.stop_serial));
	for (uint32_t i = 1; i <= min(p->note_count, PROGRESS_NOTES); i++)
		print_line("request: ", p->notes[(p->note_count - i) % PROGRESS_NOTES]);
	trace_dump(STDERR_FILENO);
	print_stack();
	sem_post(&handler.stopped);
	sleep_forever();
}

void crash_stop_thread(const struct progress *p, const char *cause, uint64_t serial)
{
	const struct timespec until = system_deadline(STOP_MS);

	handler.stop_cause = cause;
	handler.stop_serial = serial;
	handler.is_stopping = true;
	if (pthread_kill(p->thread, PROGRESS_SIGNAL) != 0)
		return;
	while (sem_clockwait(&handler.stopped, CLOCK_MONOTONIC, &until) != 0 && errno == EINTR)
		;
}

/* ---- the start ---- */

static bool read_arguments(void)
{
	scoped_fd fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
	const ssize_t n = read(fd, handler.command, sizeof(handler.command));
	size_t count = 0;

	if (n <= 0 || n == sizeof(handler.command))
		return false;
	for (char *at = handler.command; at < handler.command + n; at += strlen(at) + 1) {
		if (count == ARGUMENTS_MAX)
			return false;
		handler.arguments[count++] = at;
	}
	return true;
}

/* setenv and unsetenv change the array, but not its strings. */
static char **copy_environment(void)
{
	size_t count = 1;

	while (environ[count - 1] != NULL)
		count++;
	return memcpy(mem_alloc(count * sizeof(*environ)), environ, count * sizeof(*environ));
}

static void handle_signals(void)
{
	const struct sigaction crash = { .sa_sigaction = on_fatal_signal,
					 .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER };
	const struct sigaction stop = { .sa_handler = on_stop,
					.sa_flags = SA_RESTART | SA_ONSTACK };
	const struct sigaction end = { .sa_handler = on_alarm, .sa_flags = SA_ONSTACK };
	struct sigaction former;

	for (size_t i = 0; i < ARRAY_SIZE(fatal_signals); i++) {
		sigaction(fatal_signals[i].number, NULL, &former);
		if (former.sa_handler == SIG_DFL) /* The report of a sanitizer says more. */
			sigaction(fatal_signals[i].number, &crash, NULL);
	}
	sigaction(PROGRESS_SIGNAL, &stop, NULL);
	sigaction(SIGALRM, &end, NULL);
}

static void follow_crash(const struct crash_record *last)
{
	const int64_t age_ms = max(system_wall_ms() - last->time_ms, 0);
	scoped_arena a = { 0 };

	if (age_ms < RECENT_MS)
		log_error("starting after a crash", LOG_STR("cause", crash_text(&a, last)));
	if (age_ms < RESTART_MS && handler.restarts)
		daemon_pause((uint64_t)(RESTART_MS - age_ms));
}

void crash_handler_open(const char *dir, const char *role, bool restarts)
{
	scoped_free char *path = mem_printf("%s/%s.crashes", dir, role);
	const struct crash *crashes;
	size_t count;

	handler.pid = getpid();
	handler.main_thread = pthread_self();
	handler.restarts = restarts && read_arguments();
	handler.environment = copy_environment();
	sem_init(&handler.stopped, 0, 0);
	crash_journal_open(path, tripod_version);
	crashes = crash_journal_list(&count);
	if (count > 0)
		follow_crash(&crashes[count - 1].record);
	crash_memory_watch();
	handle_signals();
}

void crash_handler_closing(void)
{
	handler.restarts = false;
}

bool crash_handler_restarts(void)
{
	return handler.restarts;
}
