/* SPDX-License-Identifier: Apache-2.0 */
/* io: the guard kills the processes of a pod, by cgroups of version 2 or the hierarchy `pids` of version 1. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/node/fencing/guard.h"

#define DEPTH_MAX 32 /* Of cgroups below a pod's. Deeper ones count as running. */

bool guard_write(int dir, const char *path, const char *text)
{
	int fd = openat(dir, path, O_WRONLY | O_CLOEXEC);
	bool ok = fd >= 0 && write(fd, text, strlen(text)) >= 0;

	if (fd >= 0)
		close(fd);
	return ok;
}

/* The beginning of a file; "" if it cannot be read. */
static void read_text(int dir, const char *path, char *text, size_t size)
{
	int fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? 0 : read(fd, text, size - 1);

	text[n > 0 ? n : 0] = '\0';
	if (fd >= 0)
		close(fd);
}

char guard_read_first(int dir, const char *path)
{
	char text[2];

	read_text(dir, path, text, sizeof(text));
	return text[0];
}

/* The cgroup was removed meanwhile. */
static bool means_empty(int error)
{
	return error == ENOENT || error == ENODEV;
}

/* These three return whether each process has got the signal. */
static bool kill_thread(int id)
{
	if (id == 0) /* It is in another PID namespace. */
		return false;
	if (kill(id, SIGKILL) != 0)
		return errno == ESRCH;
	/* It needs a processor to exit, also on a busy machine. */
	sched_setscheduler(id, SCHED_FIFO, &(struct sched_param){ .sched_priority = 1 });
	return true;
}

static bool kill_processes(int dir)
{
	int fd = openat(dir, "cgroup.threads", O_RDONLY | O_CLOEXEC), pid = 0;
	bool is_done = true;
	char text[512];
	ssize_t n;

	if (fd < 0 && errno == ENOENT)
		fd = openat(dir, "tasks", O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return means_empty(errno);
	while ((n = read(fd, text, sizeof(text))) > 0) {
		for (ssize_t i = 0; i < n; i++) {
			if (text[i] != '\n') {
				pid = pid * 10 + (text[i] - '0');
				continue;
			}
			is_done &= kill_thread(pid);
			pid = 0;
		}
	}
	is_done = is_done && (n == 0 || means_empty(errno));
	close(fd);
	return is_done;
}

static bool kill_cgroup(int parent, const char *path, int depth)
{
	int dir = openat(parent, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	_Alignas(struct dirent64) char entries[1024];
	bool is_done;
	ssize_t n;

	if (dir < 0)
		return means_empty(errno);
	is_done = kill_processes(dir);
	guard_write(dir, "cpu.max", "max"); /* With a low limit, an exit can take minutes. */
	while ((n = getdents64(dir, entries, sizeof(entries))) > 0) {
		for (ssize_t at = 0; at < n;) {
			const struct dirent64 *e = (const void *)(entries + at);

			at += e->d_reclen;
			if (e->d_type == DT_DIR && strcmp(e->d_name, ".") != 0 &&
			    strcmp(e->d_name, "..") != 0)
				is_done &=
					depth < DEPTH_MAX && kill_cgroup(dir, e->d_name, depth + 1);
		}
	}
	is_done = is_done && (n == 0 || means_empty(errno));
	close(dir);
	return is_done;
}

/* cgroup.procs leaves out a process that exits, which may still have files and mounts. */
static bool is_empty(int dir)
{
	char events[128];

	read_text(dir, "cgroup.events", events, sizeof(events));
	return strstr(events, "populated 0") != NULL ||
	       guard_read_first(dir, "pids.current") == '0';
}

/* No fork escapes cgroup.kill, which version 2 has since Linux 5.14. */
static bool kill_all(int dir)
{
	const bool is_closed =
		guard_write(dir, "cgroup.kill", "1") || guard_write(dir, "pids.max", "0");

	/* The second round is for the children of forks that had begun. */
	for (int round = 0; round < 2; round++)
		if (!kill_cgroup(dir, ".", 0))
			return false;
	return is_closed;
}

enum guard_processes guard_kill(const char *cgroup)
{
	int dir = open(cgroup, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	enum guard_processes result = GUARD_GONE;

	if (dir < 0)
		return means_empty(errno) ? GUARD_GONE : GUARD_RUNNING;
	if (!is_empty(dir))
		result = kill_all(dir) ? GUARD_KILLED : GUARD_RUNNING;
	close(dir);
	return result;
}
