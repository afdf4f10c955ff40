/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see order_launch.h. Under systemd the worker is a transient unit. Otherwise it is the child of a
 * shell, which a broker starts in advance and wakes through a pipe. Both repeat a worker that is killed.
 */
#define LOG_COMPONENT "orders"
#include "daemon/order_launch.h"

#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "base/os/system_clock.h"
#include "daemon/order_restart.h"

#define REPEAT_MS 5000
#define LAUNCH_MS 10000

/* For sh -c, with the program, the daemon and its file as $0, $1 and $2. */
#define WORKER   "\"$0\" " ORDER_WORKER_COMMAND " \"$1\" \"$2\""
#define AS_CHILD "(exec </dev/null >&2; for _ in 1 2 3; do " WORKER " && break; done) &"
#define AS_UNIT                                                                                    \
	"(exec >&2; systemctl --quiet is-active tripod-$1-orders || exec systemd-run --quiet "     \
	"--collect "                                                                               \
	"--unit tripod-$1-orders -p Restart=on-abnormal -p OOMScoreAdjust=-999 " WORKER ") &"

static struct {
	const char *daemon, *config;
	char *program;
	bool is_release, is_unit;
	int pipe; /* To the shell that waits; -1 = none. */
	uint64_t last_id, last_ms;
} launch = { .pipe = -1 };

const char *release_of_process(struct arena *a, pid_t pid)
{
	scoped_free char *path = realpath(arena_printf(a, "/proc/%d/exe", (int)pid), NULL);
	scoped_free char *releases = realpath(RELEASES_DIR, NULL);
	const char *prefix = arena_printf(a, "%s/", releases ?: RELEASES_DIR), *name, *end;

	if (path == NULL || strncmp(path, prefix, strlen(prefix)) != 0)
		return "";
	name = path + strlen(prefix);
	end = strchrnul(name, '/');
	return strcmp(end, "/bin/tripod") == 0 ? arena_strndup(a, name, (size_t)(end - name)) : "";
}

void order_launch_init(const char *daemon, const char *config)
{
	scoped_arena a = { 0 };

	launch.daemon = daemon;
	launch.config = config;
	launch.is_release = release_of_process(&a, getpid())[0] != '\0';
	launch.is_unit = getppid() == 1 && getenv("INVOCATION_ID") != NULL && config[0] == '/' &&
			 access("/run/systemd/system", F_OK) == 0;
	/* Not this program, which may be on trial. */
	launch.program = launch.is_release ? mem_strdup(RELEASES_CURRENT "/bin/tripod")
					   : realpath("/proc/self/exe", NULL);
}

void order_launch_reserve(void)
{
	int ends[2];

	if (!launch.is_release || launch.is_unit || pipe2(ends, O_CLOEXEC) != 0)
		return;
	if (fork() == 0) {
		dup2(ends[0], STDIN_FILENO);
		execl("/bin/sh", "sh", "-c", "while read -r _; do " AS_CHILD " done",
		      launch.program, launch.daemon, launch.config, NULL);
		_exit(127);
	}
	close(ends[0]);
	launch.pipe = ends[1];
}

static struct err *start_worker(void)
{
	const char *const argv[] = { "/bin/sh",
				     "-c",
				     launch.is_unit ? AS_UNIT : AS_CHILD,
				     launch.program,
				     launch.daemon,
				     launch.config,
				     NULL };
	scoped_buf output = { 0 };

	if (broker_is_attached())
		return broker_call((struct broker_request){ .verb = BROKER_START_WORKER }, NULL);
	if (launch.program == NULL)
		return err_new(ERR_NOT_FOUND, "cannot find this program");
	if (launch.pipe >= 0)
		return fd_write(launch.pipe, BYTES_STR("\n"));
	return program_run(
		(struct program){ argv, .streams = PROGRAM_VISIBLE, .timeout_ms = LAUNCH_MS },
		&output, NULL);
}

void order_launch(void)
{
	scoped_err struct err *e = start_worker();

	if (e != NULL)
		log_error("cannot start a step of a rollout", LOG_ERR(e));
}

void order_launch_for(uint64_t id)
{
	order_restart_check();
	if (id == launch.last_id && system_monotonic_ms() < launch.last_ms + REPEAT_MS)
		return;
	launch.last_id = id;
	launch.last_ms = system_monotonic_ms();
	order_launch();
}
