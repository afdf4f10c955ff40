/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: strace attaches to the threads of a daemon, and delays or changes their calls for the disk. It runs like a
 * daemon of the cluster, with a pid file and a log of those calls, and ends with the process that it traces.
 *
 * A limit of the cgroup's io controller would not stay with one daemon: the journal of the file system waits for the
 * throttled writes, and every other process waits for the journal. It also needs a block device.
 * Nothing is really filled, since the daemons share their file system with the rest of this machine.
 */
#include "lab/traced_disk.h"

#include <errno.h>
#include <stddef.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "daemon/client/request.h"
#include "lab/fault.h"

#define SPACE_CALLS      "statfs,fstatfs"
#define SYNC_CALLS       "fsync,fdatasync,syncfs"
#define ATTACH_MS        30000
#define DETACH_MS        10000
#define POLL_MS          10
#define STATUS_BYTES_MAX 65536

struct injection {
	enum fault fault;
	const char *options[3]; /* Of strace; the unused ones are NULL. */
};

/* The last argument, by which the process is found again, is its log. */
static struct host_daemon describe_tracer(struct cluster *c, const struct topology_node *n,
					  const char *program, pid_t traced,
					  const struct injection *injection)
{
	struct arena *a = &c->arena;
	const char *name = arena_printf(a, "%s.%s", n->name, fault_name(injection->fault));
	const char *log = cluster_path(c, "log/%s.log", name);
	const char *const first[] = {
		program,
		arena_printf(a, "--attach=%d", (int)traced),
		"--follow-forks",
		"--detach-on=execve", /* Threads, but not the containers of an agent. */
		"--quiet=attach,exit",
		"--signal=none",
		"--output-append-mode",
	};
	const char *const last[] = { "--output", log, NULL };
	const char **argv =
		arena_alloc(a, sizeof(first) + sizeof(injection->options) + sizeof(last));
	size_t count = ARRAY_SIZE(first);

	memcpy(argv, first, sizeof(first));
	for (size_t i = 0; i < ARRAY_SIZE(injection->options) && injection->options[i] != NULL; i++)
		argv[count++] = injection->options[i];
	memcpy(argv + count, last, sizeof(last));
	return (struct host_daemon){ .name = "strace",
				     .pid_file = cluster_path(c, "run/%s.pid", name),
				     .log_file = log,
				     .argv = argv };
}

static bool traces_all_threads(pid_t tracer, pid_t traced)
{
	scoped_free char *path = mem_printf("/proc/%d/task", (int)traced);
	scoped_free char *line = mem_printf("\nTracerPid:\t%d\n", (int)tracer);
	scoped_dir *threads = opendir(path);
	scoped_arena a = { 0 };

	DIR_FOR(entry, threads) {
		const char *status;

		if (entry->d_name[0] == '.')
			continue;
		status = file_read_text(&a, arena_printf(&a, "%s/%s/status", path, entry->d_name),
					STATUS_BYTES_MAX);
		if (strstr(status, line) == NULL)
			return false;
	}
	return threads != NULL;
}

static struct err *wait_for_tracer(struct cluster *c, const struct host_daemon *d, pid_t tracer,
				   pid_t traced)
{
	for (struct wait w = { ATTACH_MS, POLL_MS, "strace" }; wait_again(&w);) {
		if (traces_all_threads(tracer, traced))
			return NULL;
		if (waitpid(tracer, NULL, WNOHANG) == tracer) {
			const char *text = host_tail(&c->arena, d->log_file, 500);

			return err_new(ERR_UNIMPLEMENTED,
				       "this fault needs ptrace, which is forbidden here or in use "
				       "by a debugger: %.*s",
				       (int)strcspn(text, "\n"), text);
		}
	}
	return err_new(ERR_TIMEOUT, "strace has not attached to the daemon, see '%s'", d->log_file);
}

static struct err *start_tracer(struct cluster *c, const struct topology_node *n,
				const struct injection *injection)
{
	const struct host_daemon daemon = cluster_daemon(c, n, NULL);
	scoped_free char *program = program_find("strace");
	pid_t traced = host_daemon_pid(&daemon, NULL), pid = 0;
	struct host_daemon tracer;
	struct err *e;

	if (traced == 0)
		return err_new(ERR_NOT_FOUND, "%s does not run", n->name);
	if (program == NULL)
		return err_new(ERR_UNIMPLEMENTED,
			       "this fault needs the program strace: install its Debian package");
	TRY(traced_disk_end(c, n));
	tracer = describe_tracer(c, n, program, traced, injection);
	unlink(tracer.log_file);
	TRY(host_daemon_start(&tracer, &pid));
	e = wait_for_tracer(c, &tracer, pid, traced);
	if (e != NULL)
		err_free(traced_disk_end(c, n));
	return e;
}

struct err *traced_disk_slow(struct cluster *c, const struct topology_node *n, long delay_ms)
{
	const char *delay =
		arena_printf(&c->arena, "--inject=" SYNC_CALLS ":delay_enter=%ldms", delay_ms);

	return start_tracer(
		c, n, &(struct injection){ FAULT_SLOW_DISK, { "--trace=" SYNC_CALLS, delay } });
}

struct err *traced_disk_fill(struct cluster *c, const struct topology_node *n)
{
	struct injection full = { FAULT_FULL_DISK,
				  { "--trace=fallocate," SPACE_CALLS,
				    "--inject=fallocate:error=ENOSPC" } };
	scoped_buf poke = { 0 };
	struct statfs fs;

	if (statfs(cluster_path(c, "%s", n->name), &fs) != 0)
		return err_errno(errno, "cannot examine the directory of %s", n->name);
	/* strace can overwrite a result only from its beginning. */
	fs.f_bfree = fs.f_bavail = 0;
	buf_add_str(&poke, "--inject=" SPACE_CALLS ":poke_exit=@arg2=");
	for (size_t i = 0; i < offsetof(struct statfs, f_files); i++)
		buf_printf(&poke, "%02x", ((const uint8_t *)&fs)[i]);
	full.options[2] = arena_text(&c->arena, buf_bytes(&poke));
	return start_tracer(c, n, &full);
}

struct err *traced_disk_end(struct cluster *c, const struct topology_node *n)
{
	const struct host_daemon tracers[] = {
		describe_tracer(c, n, "strace", 0, &(struct injection){ FAULT_SLOW_DISK }),
		describe_tracer(c, n, "strace", 0, &(struct injection){ FAULT_FULL_DISK }),
	};

	return host_daemons_stop(tracers, ARRAY_SIZE(tracers), DETACH_MS);
}
