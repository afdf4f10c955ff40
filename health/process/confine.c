/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see confine.h. The process keeps its user, since a broker cannot change it. That may be root, so
 * it drops all capabilities, and its filter lets it use only the descriptors that it has.
 *
 * An object is blamed for time or memory only if it has taken half of the limit. Otherwise it may just
 * have come last.
 */
#include "health/process/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/crash/work.h"
#include "base/os/file.h"
#include "base/os/jail.h"
#include "base/os/seccomp.h"
#include "base/panic.h"
#include "health/process/frame.h"

#define MEMORY_BYTES ((size_t)512 << 20)
#define CPU_MS       10000
#define TICK_MS      500
#define TICKS_MAX    (CPU_MS / TICK_MS)
#define STACK_BYTES  ((size_t)64 << 10)

static volatile struct {
	int of_frame, of_work;
	uint64_t work; /* Its serial at the last tick. */
} ticks;

/* Async-signal-safe. */
__attribute__((noreturn)) static void send_fault(const char *cause, bool blames_work)
{
	const struct work *work = blames_work ? work_since(UINT64_MAX) : NULL;
	struct frame frame = { FRAME_FAULT, .data_len = (uint32_t)strlen(cause) };
	struct work_name name;
	char key[sizeof(name)];

	if (work != NULL) {
		char *end;

		work_describe(work, &name);
		end = stpcpy(stpcpy(stpcpy(key, name.resource), " "), name.ns);
		frame.key_len = (uint32_t)(stpcpy(stpcpy(end, "/"), name.name) - key);
	}
	(void)!writev(STDIN_FILENO,
		      (struct iovec[]){ { &frame, sizeof(frame) },
					{ key, frame.key_len },
					{ (char *)cause, frame.data_len } },
		      3);
	_exit(1);
}

void health_confine_fail(const char *cause)
{
	send_fault(cause, false);
}

static void on_tick(int number)
{
	ticks.of_work = ticks.work == work_thread.outermost ? ticks.of_work + 1 : 0;
	ticks.work = work_thread.outermost;
	if (++ticks.of_frame >= TICKS_MAX)
		send_fault("computed for too long", ticks.of_work >= TICKS_MAX / 2);
}

void health_confine_next_frame(void)
{
	ticks.of_frame = 0;
}

/* The filter refuses raise(3), so abort(3) ends in an invalid instruction. */
static void on_fatal_signal(int number)
{
	const bool lacks_memory = (intptr_t)sbrk(WORK_MEMORY_STEP) == -1;

	send_fault(panic_cause() ?: "a fatal signal",
		   !lacks_memory || work_thread.allocated >= MEMORY_BYTES / 2);
}

static void handle_signals(void)
{
	static const int fatal[] = { SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP };
	const struct sigaction crash = { .sa_handler = on_fatal_signal, .sa_flags = SA_ONSTACK };
	const struct sigaction tick = { .sa_handler = on_tick,
					.sa_flags = SA_ONSTACK | SA_RESTART };
	const stack_t stack = { .ss_sp = mem_alloc(STACK_BYTES), .ss_size = STACK_BYTES };
	const struct timeval period = { .tv_usec = TICK_MS * 1000L };

	for (size_t i = 0; i < ARRAY_SIZE(fatal); i++)
		sigaction(fatal[i], &crash, NULL);
	sigaltstack(&stack, NULL);
	sigaction(SIGPROF, &tick, NULL);
	setitimer(ITIMER_PROF, &(struct itimerval){ period, period }, NULL);
}

/*
 * A fork of a command already has all objects, and needs as much again for its own copy. On a machine
 * with less memory than the limit, the OOM killer takes this process first.
 */
static void limit_memory(void)
{
	scoped_arena a = { 0 };
	const char *data = strstr(file_read_text(&a, "/proc/self/status", 16384), "VmData:");
	const rlim_t used = data != NULL ? strtoull(data + strlen("VmData:"), NULL, 10) << 10 : 0;
	scoped_fd score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	struct rlimit limit = { RLIM_INFINITY };

	if (score >= 0)
		err_free(fd_write(score, BYTES_STR("1000")));
	(void)getrlimit(RLIMIT_DATA, &limit);
	limit.rlim_cur = limit.rlim_max = min(limit.rlim_cur, 2 * used + MEMORY_BYTES);
	(void)setrlimit(RLIMIT_DATA, &limit);
}

/* Where there are no filters, masters have none either, and keep the user root. */
static struct err *drop_rights(void)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct none[2] = { 0 };

	if (syscall(SYS_capset, &header, none) != 0 || prctl(PR_SET_DUMPABLE, 0) != 0 ||
	    prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
		return err_errno(errno, "cannot drop the rights of the process");
	return seccomp_is_available() ? jail_filter_install(JAIL_STREAMS) : NULL;
}

/* Some sandboxes lack the calls for limits. The parent's deadline and the OOM killer then remain. */
void health_confine_process(enum health_parent parent)
{
	scoped_err struct err *e = NULL;

	prctl(PR_SET_NAME, "tripod-health");
	handle_signals();
	limit_memory();
	e = drop_rights();
	/* A broker's child has more rights than the master that sends its input; a command's has not. */
	if (e != NULL && parent == HEALTH_PARENT_MASTER)
		health_confine_fail(e->message);
}
