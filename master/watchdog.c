/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the watchdog's thread.
 *
 * It reads every thread's progress counter. Threads without progress are woken once a second, the
 * store's at once. If one still makes none, it is checked more often, and the time that it ran or slept is added up
 * (progress_stall_step). Time in which the whole process was stopped (SIGSTOP, debugger, suspended
 * machine) is excluded: one check counts at most twice the planned interval.
 *
 *   the store hangs STORE_MS    the virtual IP is released and clients are sent away; the others elect a leader
 *   half of the limit           a warning, /livez fails, leadership is transferred
 *   the limit                   the process ends
 *
 * A thread that is in a slow operation, such as fdatasync, or that hardly gets a CPU has more time
 * (progress_stall_judge). A leader whose log writes hang transfers leadership earlier (store.c:
 * STALL_MS). For the store's thread, the health checks fail as usual.
 *
 * Even a thread with much CPU time may only be starved, since a virtual machine can count the time
 * that its host withholds. While the other members have no majority without this one, such a thread
 * has more time too. A sole master gets no such time: it is back a second later, without an election.
 *
 * To end the process it first shuts down the sockets, so that clients and members reconnect
 * elsewhere even if a thread hangs in the kernel and keeps the process alive. Then it logs which
 * thread hangs and where, records the crash and ends (daemon/crash/handler.h). The hanging thread
 * may hold any lock, also malloc's, so any step may block; then SIGALRM, which only the main thread
 * handles, performs the last one.
 */
#include "master/watchdog.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define LOG_COMPONENT "watchdog"
#include "base/os/broker.h"
#include "base/log.h"
#include "base/progress.h"
#include "base/os/system_clock.h"
#include "daemon/crash/handler.h"

#define WAKE_MS       1000
#define CHECK_MS      200 /* Interval of checks. */
#define CHECK_FAST_MS 100 /* While a thread makes no progress. */
#define STORE_MS      1000
#define WAKES         9 /* Their median shows a starved process, and ignores one pause. */
#define CPU_PERIOD_US 2000000

static struct {
	struct watchdog_config config;
	pthread_t thread;
	sem_t stop;
	atomic_bool closing;
	pthread_mutex_t store_lock; /* The store is open, or `closing` is set. */
	struct store_transfer transfer;
	atomic_bool transferring;
	uint32_t late_ms[WAKES]; /* Of the last wake-ups of this thread, a ring. */
	size_t wakes;
	uint64_t cpu_us, cpu_read_us;
	bool is_busy;
} w = { .store_lock = PTHREAD_MUTEX_INITIALIZER };

/* Result of one check of all threads. */
struct check {
	uint64_t passed_us;
	bool wakes;  /* Also threads that may just be idle are examined. */
	bool faster; /* A thread seems to hang. */
	bool late;
	bool store_hangs;
	bool hand_over;
};

/* ---- ending the process ---- */

/* shutdown and not close: a new file could get the descriptor's number, and running threads
 * would write into it. */
static void shut_sockets(void)
{
	int dir = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	_Alignas(struct dirent64) char entries[4096];
	ssize_t n;

	while ((n = getdents64(dir, entries, sizeof(entries))) > 0) {
		for (ssize_t at = 0; at < n;) {
			const struct dirent64 *entry = (const void *)(entries + at);
			int fd = (int)strtol(entry->d_name, NULL, 10);

			if (fd > STDERR_FILENO && fd != broker_socket())
				shutdown(fd, SHUT_RDWR);
			at += entry->d_reclen;
		}
	}
}

static int wait_until(sem_t *sem, uint64_t ms)
{
	const struct timespec until = system_deadline(ms);
	int rv;

	while ((rv = sem_clockwait(sem, CLOCK_MONOTONIC, &until)) != 0 && errno == EINTR)
		;
	return rv;
}

/* The work of a sleeping thread is not blamed: it may wait for the lock of another. A disk is no bug. */
static void stop_thread(const struct progress *p, char state)
{
	if (progress_stall_is_runnable(&p->stall))
		crash_stop_thread(p, CRASH_CAUSE_COMPUTING, p->stall.serial);
	else if (state == 'D' || __atomic_load_n(&p->slow, __ATOMIC_RELAXED) > 0)
		crash_stop_thread(p, NULL, 0);
	else
		crash_stop_thread(p, "a thread waited for too long", 0);
}

__attribute__((noreturn)) static void give_up(const struct progress *p, char state)
{
	const char text[] = { state, '\0' };

	alarm(CRASH_END_WITHIN_S);
	if (w.config.vip != NULL)
		vip_suspend(w.config.vip, true);
	shut_sockets();
	log_error("a thread hangs: ending the process", LOG_STR("thread", p->name),
		  LOG_UINT("ms", progress_stall_ms(&p->stall)), LOG_STR("state", text),
		  LOG_BOOL("restarts_itself", crash_handler_restarts()));
	stop_thread(p, state);
	crash_end_process();
}

/* ---- checks ---- */

/* As in proc(5): R runs or waits for a processor, D waits for a disk, S sleeps. */
static char thread_state(pid_t tid)
{
	char path[64], text[128];
	const char *end;
	ssize_t n;
	int fd;

	snprintf(path, sizeof(path), "/proc/self/task/%d/stat", (int)tid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return '?';
	n = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[max(n, 0)] = '\0';
	end = strrchr(text, ')'); /* Behind the name. */
	return end != NULL && end[1] == ' ' ? end[2] : '?';
}

static void log_thread(struct progress *p, char state, struct check *check)
{
	const char text[] = { state, '\0' };

	p->stall.reported = true;
	p->stall.serial = __atomic_load_n(&p->work->serial, __ATOMIC_RELAXED);
	check->hand_over = true;
	log_warn("a thread hangs", LOG_STR("thread", p->name),
		 LOG_UINT("ms", progress_stall_ms(&p->stall)), LOG_STR("state", text));
}

/* Whether there are other voters, but too few of them are connected to form a majority. */
static bool is_needed_for_majority(void)
{
	struct store_status st = { 0 };
	size_t voters = 0, others = 0;

	alarm(CRASH_END_WITHIN_S); /* The hanging thread may hold one of the locks. */
	pthread_mutex_lock(&w.store_lock);
	if (!atomic_load(&w.closing))
		store_status_get(w.config.store, &st);
	pthread_mutex_unlock(&w.store_lock);
	alarm(0);
	for (size_t i = 0; i < st.member_count; i++) {
		const struct store_member *m = &st.members[i];

		voters += m->voter;
		others += m->voter && m->reachable && m->id != st.member_id;
	}
	return voters > 1 && others * 2 <= voters;
}

static bool deserves_more_time(const struct progress_stall *s)
{
	return progress_stall_is_runnable(s) &&
	       progress_stall_ms(s) < w.config.limit_ms * PROGRESS_SLOW_FACTOR &&
	       is_needed_for_majority();
}

static void check_thread(void *data, struct progress *p)
{
	struct check *check = data;
	uint32_t beats = __atomic_load_n(&p->beats, __ATOMIC_RELAXED);
	bool silent = beats == p->stall.beats, was_reported = p->stall.reported;
	bool is_store = strcmp(p->name, "store") == 0;
	char state = silent && p->stall.woken ? thread_state(p->tid) : 'R';
	bool slow = __atomic_load_n(&p->slow, __ATOMIC_RELAXED) > 0;
	enum progress_verdict verdict;
	uint64_t ms;

	if (__atomic_load_n(&p->unwatched, __ATOMIC_RELAXED) > 0) {
		p->stall = (struct progress_stall){ .beats = beats,
						    .cpu_us = system_thread_cpu_us(p->thread) };
		return;
	}
	if (silent && !p->stall.woken && !check->wakes && !is_store)
		return;
	progress_stall_step(&p->stall,
			    &(struct progress_sample){ .beats = beats,
						       .cpu_us = system_thread_cpu_us(p->thread),
						       .passed_us = check->passed_us,
						       .runnable = state == 'R',
						       .slow = slow });
	ms = progress_stall_ms(&p->stall);
	if (was_reported && !silent)
		log_info("the thread responds again", LOG_STR("thread", p->name));
	if (!silent)
		return;
	check->faster = check->faster || ms > 0;
	if (p->wake != NULL)
		p->wake(p->wake_data);
	verdict = progress_stall_judge(&p->stall, w.config.limit_ms);
	if (verdict == PROGRESS_HANGS && !deserves_more_time(&p->stall))
		give_up(p, state);
	check->store_hangs = check->store_hangs || (ms >= STORE_MS && is_store);
	if (verdict != PROGRESS_IN_TIME && !p->stall.reported)
		log_thread(p, state, check);
	/* All requests wait for the store's thread, also while that only waits for the disk. */
	check->late = check->late || p->stall.reported || (is_store && ms >= w.config.limit_ms / 2);
}

static void on_transferred(struct store_transfer *t, const struct err *e)
{
	atomic_store(&w.transferring, false);
}

/* A hanging store accepts no request, and its leadership expires anyway. */
static void transfer_leadership(void)
{
	pthread_mutex_lock(&w.store_lock);
	if (!atomic_load(&w.closing) && !atomic_exchange(&w.transferring, true)) {
		w.transfer = (struct store_transfer){ .loop = w.config.store_loop,
						      .done = on_transferred };
		store_transfer_submit(w.config.store, &w.transfer);
	}
	pthread_mutex_unlock(&w.store_lock);
}

/* ---- vitals ---- */

static uint32_t find_median_lateness(void)
{
	uint32_t median = 0;

	for (size_t i = 0; i < WAKES; i++) {
		size_t as_late = 0;

		for (size_t k = 0; k < WAKES; k++)
			as_late += w.late_ms[k] >= w.late_ms[i];
		if (as_late > WAKES / 2)
			median = max(median, w.late_ms[i]);
	}
	return median;
}

static void measure_cpu(uint64_t now_us)
{
	uint64_t cpu_us;

	if (now_us - w.cpu_read_us < CPU_PERIOD_US)
		return;
	cpu_us = system_process_cpu_us();
	w.is_busy = 2 * (cpu_us - w.cpu_us) >= now_us - w.cpu_read_us;
	w.cpu_us = cpu_us;
	w.cpu_read_us = now_us;
}

/* This thread has no work that grows with the load or the role, so only the machine can delay it. */
static void report_vitals(uint64_t now_us, uint64_t late_ms, bool store_hangs)
{
	w.late_ms[w.wakes++ % WAKES] = (uint32_t)min(late_ms, (uint64_t)UINT32_MAX);
	measure_cpu(now_us);
	pthread_mutex_lock(&w.store_lock);
	if (!atomic_load(&w.closing))
		fitness_table_set_vitals(
			w.config.fitness,
			(struct fitness_vitals){ find_median_lateness(), w.is_busy }, store_hangs);
	pthread_mutex_unlock(&w.store_lock);
}

static void *watchdog_run(void *data)
{
	uint64_t pause_ms = CHECK_MS, last_us = system_monotonic_us(), woken_us = 0;

	while (wait_until(&w.stop, pause_ms) != 0) {
		uint64_t now = system_monotonic_us();
		const uint64_t late_ms = max((now - last_us) / 1000, pause_ms) - pause_ms;
		struct check check = { .passed_us = min(now - last_us, 2000 * pause_ms) };

		last_us = now;
		check.wakes = (now - woken_us) / 1000 >= WAKE_MS;
		if (check.wakes)
			woken_us = now;
		progress_each(check_thread, &check);
		progress_set_stalled(check.late);
		if (w.config.vip != NULL)
			vip_suspend(w.config.vip, check.store_hangs);
		if (w.config.fitness != NULL)
			report_vitals(now, late_ms, check.store_hangs);
		if (check.hand_over && !check.store_hangs)
			transfer_leadership();
		pause_ms = check.faster ? CHECK_FAST_MS : CHECK_MS;
	}
	return NULL;
}

/* ---- starting and stopping ---- */

void watchdog_start(const struct watchdog_config *config)
{
	sigset_t all, old;
	int rc;

	w.config = *config;
	if (config->limit_ms == 0)
		return;
	sem_init(&w.stop, 0, 0);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	rc = pthread_create(&w.thread, NULL, watchdog_run, NULL);
	ASSERT(rc == 0);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	pthread_setname_np(w.thread, "watchdog");
}

void watchdog_closing(void)
{
	pthread_mutex_lock(&w.store_lock);
	atomic_store(&w.closing, true);
	pthread_mutex_unlock(&w.store_lock);
}

void watchdog_stop(void)
{
	if (w.config.limit_ms == 0)
		return;
	sem_post(&w.stop);
	pthread_join(w.thread, NULL);
	sem_destroy(&w.stop);
}
