/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the first process (PID 1) of a process namespace that the containers of a pod share
 * (shareProcessNamespace). Also the only program of the image `pause` of a lab. It reaps orphaned
 * processes until it gets SIGTERM or SIGINT. It needs handlers for these, since the kernel
 * ignores unhandled signals for PID 1.
 *
 * With the argument "sandbox" it is a child of the agent instead of a container, and visible to the
 * pod's containers. It gives up its root directory and privileges first, so that they cannot reach
 * the node through it (/proc/1/root, ptrace). It reports on descriptor 4: a zero byte, or an error
 * message.
 */
#include <errno.h>
#include <grp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY_FD     4
#define NOBODY       65535 /* User of Kubernetes' pause image. */
#define MEMORY_BYTES (16 << 20)

static void on_child(int number)
{
	while (waitpid(-1, NULL, WNOHANG) > 0)
		;
}

static void on_signal(int number)
{
	_exit(0);
}

/* Changes to an empty read-only root directory and detaches the node's. The mounts are only visible
 * in this mount namespace, so any existing directory can serve as mount point. */
static const char *replace_root(void)
{
	const unsigned long flags = MS_NOSUID | MS_NODEV | MS_NOEXEC;

	if (unshare(CLONE_NEWNS) != 0)
		return "unshare";
	if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		return "make mounts private";
	if (mount("tmpfs", "/proc", "tmpfs", flags, "size=4k,mode=555") != 0 || chdir("/proc") != 0)
		return "mount an empty directory";
	/* pivot_root(2), "pivot_root(".", ".")": the old root is mounted on top of the new one. */
	if (syscall(SYS_pivot_root, ".", ".") != 0 || umount2(".", MNT_DETACH) != 0 ||
	    chdir("/") != 0)
		return "change the root";
	if (mount(NULL, "/", NULL, MS_REMOUNT | MS_RDONLY | flags, NULL) != 0)
		return "make the root read only";
	return NULL;
}

/* Processes with CAP_SYS_PTRACE in the pod can control this process, so it keeps no privileges. */
static const char *drop_privileges(void)
{
	const struct rlimit memory = { MEMORY_BYTES, MEMORY_BYTES }, none = { 0, 0 };

	if (setrlimit(RLIMIT_AS, &memory) != 0 || setrlimit(RLIMIT_NPROC, &none) != 0)
		return "set no_new_privs";
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || setgroups(0, NULL) != 0 ||
	    setresgid(NOBODY, NOBODY, NOBODY) != 0 || setresuid(NOBODY, NOBODY, NOBODY) != 0)
		return "drop privileges";
	return NULL;
}

static void isolate_process(void)
{
	const char *failed = replace_root();

	if (failed == NULL)
		failed = drop_privileges();
	if (failed != NULL) {
		dprintf(READY_FD, "cannot %s: %s", failed, strerror(errno));
		_exit(1);
	}
	(void)!write(READY_FD, "", 1);
	for (int fd = 0; fd <= READY_FD; fd++)
		close(fd);
}

int main(int argc, char **argv)
{
	struct sigaction action = { .sa_handler = on_child, .sa_flags = SA_NOCLDSTOP };
	struct sigaction terminate = { .sa_handler = on_signal };

	sigaction(SIGCHLD, &action, NULL);
	sigaction(SIGTERM, &terminate, NULL);
	sigaction(SIGINT, &terminate, NULL);
	if (argc > 1 && strcmp(argv[1], "sandbox") == 0)
		isolate_process();
	for (;;)
		pause();
}
