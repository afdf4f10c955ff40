/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod-fence, the guard. It kills pods whose deadline has passed, unmounts their volumes, and feeds a
 * watchdog device while that works (docs/internals/agent/fencing.md).
 *
 *   tripod-fence DIRECTORY DEVICE|none SECONDS CGROUP-DIRECTORY...
 *
 * It enters the cgroups and forks. The parent exits when the child is ready, or with status 1 and a message. From
 * then on the guard allocates nothing and touches no disk, until it has to unmount. SIGTERM and SIGINT make it stop
 * all pods and exit. Any other end leaves the watchdog running, for the next guard or for a reset.
 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "agent/node/fencing/guard.h"
#include "base/os/system_clock.h"

static const char *directory;
static struct guard_table *table;
static int table_fd = -1, timer = -1;

/* Only before the watchdog is opened. */
__attribute__((noreturn)) static void fail(const char *what, const char *path)
{
	dprintf(STDERR_FILENO, "cannot %s %s: %s\n", what, path, strerror(errno));
	_exit(1);
}

/* ---- passes ---- */

/* All signals are blocked. */
static bool is_terminated(void)
{
	sigset_t pending;

	sigpending(&pending);
	return sigismember(&pending, SIGTERM) || sigismember(&pending, SIGINT);
}

static void await_pass(void)
{
	uint64_t expirations;

	(void)!read(timer, &expirations, sizeof(expirations));
}

static void check_slot(struct guard_pass *pass, int index)
{
	struct guard_slot *slot = &table->slots[index];
	uint64_t deadline_ms = slot->deadline_ms;
	enum guard_processes processes;
	struct guard_pod pod;

	do { /* Meanwhile the agent may move the deadline, or give the slot to another pod. */
		if (deadline_ms == 0)
			return;
		if (!guard_must_kill(pass, deadline_ms)) {
			guard_add_pod(pass, deadline_ms, GUARD_RUNNING, slot->volumes);
			return;
		}
		pod = slot->pod;
	} while (!atomic_compare_exchange_strong(&slot->deadline_ms, &deadline_ms,
						 deadline_ms | GUARD_FINAL));
	processes = guard_kill(pod.cgroup);
	if (guard_add_pod(pass, deadline_ms, processes, slot->volumes))
		guard_unmount(directory, table, index);
}

static struct guard_pass run_pass(void)
{
	struct guard_pass pass = { .now_ms = system_boot_ms() };
	const int32_t self = getpid();

	/* Before the first kill, so that the agent starts nothing behind it. */
	if (is_terminated())
		table->ending_pid = self;
	pass.is_ending = table->ending_pid == self;
	for (int i = 0; i < GUARD_SLOTS; i++)
		check_slot(&pass, i);
	return pass;
}

static void run_passes(void)
{
	for (uint64_t starved_ms = 0;; await_pass()) {
		const struct guard_pass pass = run_pass();
		const enum guard_action action = guard_decide(&pass);

		if (action == GUARD_EXIT)
			return;
		starved_ms = action == GUARD_STARVE ? starved_ms + GUARD_PASS_MS : 0;
		if (action == GUARD_FEED)
			guard_watchdog_feed();
		else if (table->is_armed && starved_ms == table->watchdog_s * UINT64_C(500))
			guard_write(
				AT_FDCWD, "/dev/kmsg",
				"<2>tripod-fence: the lease has lapsed; the watchdog resets this "
				"machine unless its pods end and their volumes are unmounted\n");
	}
}

/* ---- start and end ---- */

/* Its descriptor stays open, for the lock. */
static void open_table(void)
{
	struct flock lock = { .l_type = F_WRLCK };
	struct stat st;

	if (chdir(directory) == 0)
		table_fd = open(GUARD_TABLE_FILE, O_RDWR | O_CLOEXEC);
	if (table_fd < 0 || fstat(table_fd, &st) != 0 || fcntl(table_fd, F_SETLK, &lock) != 0)
		fail("lock the table in", directory);
	table = mmap(NULL, sizeof(*table), PROT_READ | PROT_WRITE, MAP_SHARED, table_fd, 0);
	if (table == MAP_FAILED)
		fail("map the table in", directory);
	errno = EPROTO;
	if (st.st_size != (off_t)sizeof(*table) || table->format != GUARD_FORMAT)
		fail("read the table in", directory);
	table->ready_pid = table->ending_pid = 0;
	/* The lock was free, so the threads of an earlier guard have ended. */
	for (size_t i = 0; i < GUARD_SLOTS; i++)
		if (table->slots[i].volumes == GUARD_UNMOUNTING)
			table->slots[i].volumes = GUARD_MOUNTED;
}

/* On this clock it fires at once when the machine resumes. */
static void start_timer(void)
{
	const struct timespec interval = { .tv_nsec = GUARD_PASS_MS * 1000000L };

	timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	if (timer < 0 ||
	    timerfd_settime(timer, 0, &(struct itimerspec){ interval, interval }, NULL) != 0)
		fail("start", "a timer");
}

/* Without these a starved guard is late, and the watchdog acts instead: they are not needed for safety. */
static void raise_priority(void)
{
	const struct sched_param highest = { .sched_priority = sched_get_priority_max(SCHED_FIFO) };

	if (sched_setscheduler(0, SCHED_FIFO, &highest) != 0)
		setpriority(PRIO_PROCESS, 0, -20);
	guard_write(AT_FDCWD, "/proc/self/oom_score_adj", "-1000");
}

static void prepare_process(void)
{
	sigset_t all;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	open_table();
	start_timer();
	mallopt(M_ARENA_MAX, 1); /* That of each thread would be locked too. */
	if (mlockall(MCL_CURRENT | MCL_FUTURE) != 0)
		fail("lock", "its memory");
	raise_priority();
}

/* Returns false after a message. */
static bool start_watchdog(const char *device, int timeout_s)
{
	const bool takes_over = table->is_armed;
	const char *problem;

	if (!takes_over || table->watchdog_s == 0)
		table->watchdog_s = (uint32_t)timeout_s;
	if (strcmp(device, GUARD_NO_DEVICE) == 0)
		return true;
	for (; takes_over; await_pass()) {
		const struct guard_pass pass = run_pass();

		if (guard_may_take_over(&pass, table->watchdog_s))
			break;
	}
	table->is_armed = true;
	problem = guard_watchdog_start(device, (int)table->watchdog_s, &table->watchdog_s);
	if (problem == NULL)
		return true;
	dprintf(STDERR_FILENO, "cannot use the watchdog %s: %s\n", device, problem);
	if (takes_over) /* Pods may depend on the reset. */
		_exit(1);
	return false;
}

/* A watchdog that cannot be stopped is fed until the machine shuts down, out of reach of any cleanup. */
static void end_watchdog(char **cgroups)
{
	const bool is_stopped = guard_watchdog_stop();

	for (; !is_stopped && *cgroups != NULL; cgroups++)
		for (int r = chdir(*cgroups); r == 0; r = chdir(".."))
			if (access("../cgroup.procs", F_OK) != 0) {
				guard_write(AT_FDCWD, "cgroup.procs", "0");
				break;
			}
	table->is_armed = false;
	close(table_fd);
	for (; !is_stopped && !is_terminated(); await_pass())
		guard_watchdog_feed();
}

int main(int argc, char **argv)
{
	long timeout_s = argc < 4 ? 0 : strtol(argv[3], NULL, 10);
	int ready[2];
	bool is_ready;
	char byte;
	pid_t child;

	if (timeout_s < 1 || timeout_s > GUARD_TIMEOUT_MAX_S) {
		dprintf(STDERR_FILENO, "tripod-fence is started by 'tripod agent'\n");
		return 2;
	}
	for (int i = 4; i < argc; i++)
		if (chdir(argv[i]) != 0 || !guard_write(AT_FDCWD, "cgroup.procs", "0"))
			fail("enter the cgroup", argv[i]);
	if (chdir("/") != 0 || pipe(ready) != 0)
		fail("start", "a process");
	child = fork();
	if (child < 0)
		fail("start", "a process");
	if (child > 0) {
		close(ready[1]);
		return read(ready[0], &byte, 1) == 1 ? 0 : 1;
	}
	directory = argv[1];
	prepare_process();
	is_ready = start_watchdog(argv[2], (int)timeout_s);
	if (is_ready) {
		table->ready_pid = getpid();
		(void)!write(ready[1], "", 1);
	}
	close(ready[1]);
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		close(fd);
	if (is_ready)
		run_passes();
	end_watchdog(argv + 4);
	return 0;
}
