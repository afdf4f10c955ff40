/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the namespaces of a pod, pinned as files (bind mounts of /proc/.../ns/x, namespaces(7)).
 *
 * Other runtimes keep a pause process whose namespaces the containers join. A bind mount also keeps
 * a namespace, needs no process or start time, and outlives the agent. A temporary thread unshares,
 * sets host name and sysctls and pins the namespaces, so that the agent's own are not affected.
 * Only a shared process namespace needs a process: its PID 1. Other sandboxes get one only with
 * always_pause, and stay usable if it ends.
 *
 * Files in <dir>: net, ipc, uts, pid and user (if requested), shm (a tmpfs that all containers mount
 * as /dev/shm), pause (PID and start time of the pause process).
 *
 * If a step fails, the earlier ones are undone. After a reboot the files exist without mounts;
 * sandbox_is_there then returns false, and everything is created again.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <net/if.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/runtime/runtime_impl.h"
#include "agent/runtime/sandbox.h"
#include "agent/runtime/userns/userns.h"
#include "base/os/file.h"
#include "base/os/processes.h"
#include "base/os/program_copy.h"

#define NSFS_MAGIC_NUMBER 0x6e736673
#define SHM_OPTIONS       "mode=1777,size=65536k" /* Like containerd and Docker. */
#define ENDS_OPTIONS      "mode=0700,size=16m"
#define PAUSE_END_MS      1000
#define PAUSE_CPU_SHARES  2

struct pin {
	const char *name;
	int flag;
};
static const struct pin pins[] = {
	{ "net", CLONE_NEWNET }, { "ipc", CLONE_NEWIPC },   { "uts", CLONE_NEWUTS },
	{ "pid", CLONE_NEWPID }, { "user", CLONE_NEWUSER },
};

static int wanted_flags(const struct runtime_sandbox *s)
{
	return (s->host_network ? 0 : CLONE_NEWNET | CLONE_NEWUTS) |
	       (s->host_ipc ? 0 : CLONE_NEWIPC) | (s->share_pid ? CLONE_NEWPID : 0) |
	       (s->own_users ? CLONE_NEWUSER : 0);
}

static void set_path(char path[1024], const char *dir, const char *name)
{
	snprintf(path, 1024, "%s/%s", dir, name);
}

static bool is_pinned(const char *dir, const char *name)
{
	char path[1024];
	struct statfs fs;

	set_path(path, dir, name);
	return statfs(path, &fs) == 0 && fs.f_type == NSFS_MAGIC_NUMBER;
}

/* ---- Pause process ---- */

static bool read_pause(const char *dir, int *ret_pid)
{
	char path[1024];
	unsigned long long start;
	FILE *f;
	int got;

	set_path(path, dir, "pause");
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	got = fscanf(f, "%d %llu", ret_pid, &start);
	fclose(f);
	return got == 2 && loop_process_start_time(*ret_pid) == start;
}

/* Runs the program with descriptor 4 for its report (pause.c) and no other descriptor of this
 * process. */
static int spawn_pause(const struct runtime_sandbox *s, int image, int ready, int *ret_pid)
{
	static char name[] = "tripod-pause", how[] = "sandbox", *const argv[] = { name, how, NULL };
	static char *const no_environment[] = { NULL };
	/* Avoids the numbers 3 and 4, which are assigned below. */
	scoped_fd from = fcntl(image, F_DUPFD_CLOEXEC, 10),
		  notify = fcntl(ready, F_DUPFD_CLOEXEC, 10);
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attr;
	sigset_t none;
	int rc;

	if (from < 0 || notify < 0)
		return EMFILE;
	if (s->own_users && s->share_pid) {
		scoped_free char *userns = mem_printf("%s/user", s->dir);

		return userns_spawn_init(userns, image, ready, argv, ret_pid);
	}
	sigemptyset(&none);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
	posix_spawnattr_setsigmask(&attr, &none);
	posix_spawn_file_actions_init(&actions);
	for (int fd = 0; fd < 3; fd++)
		posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
	posix_spawn_file_actions_adddup2(&actions, from, 3);
	posix_spawn_file_actions_adddup2(&actions, notify, 4);
	posix_spawn_file_actions_addclosefrom_np(&actions, 5);
	rc = posix_spawn(ret_pid, "/proc/self/fd/3", &actions, &attr, argv, no_environment);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attr);
	return rc;
}

/* Waits until the process has isolated itself, before any container can see it. */
static struct err *wait_for_pause(int ready, int pid)
{
	char why[200];
	ssize_t n;

	do
		n = read(ready, why, sizeof(why) - 1);
	while (n < 0 && errno == EINTR);
	if (n == 1 && why[0] == '\0')
		return NULL;
	why[max(n, 0)] = '\0';
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
	return err_new(ERR_INTERNAL, "cannot start the pause process: %s", why);
}

/* Called by the thread whose children are created in the pod's namespaces. */
static struct err *start_pause(const struct runtime_sandbox *s, const char *program, int *ret_pid)
{
	char path[1024];
	scoped_fd image = -1, ready = -1, notify = -1;
	int ends[2], rc, pid;
	scoped_free char *text = NULL;
	struct err *e;

	/* Containers can open the program of the pause process through /proc/1/exe, and must not be
	 * able to change it for later pods (CVE-2019-5736). */
	if (s->share_pid)
		TRY(program_copy(program, "pause", &image));
	else /* The containers do not see it, so all pods can share the program's memory. */
		image = open(program, O_RDONLY | O_CLOEXEC);
	if (image < 0)
		return err_errno(errno, "cannot open %s", program);
	if (pipe2(ends, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot make a pipe");
	ready = ends[0];
	notify = ends[1];
	rc = spawn_pause(s, image, notify, &pid);
	if (rc != 0)
		return err_errno(rc, "cannot run %s", program);
	close(notify);
	notify = -1;
	TRY(wait_for_pause(ready, pid));
	*ret_pid = pid;
	set_path(path, s->dir, "pause");
	text = mem_printf("%d %llu\n", pid, (unsigned long long)loop_process_start_time(pid));
	e = file_write(path, BYTES_STR(text), 0644);
	if (e != NULL) { /* stop_pause would not find it. */
		kill(pid, SIGKILL);
		waitpid(pid, NULL, 0);
	}
	return e;
}

/*
 * With cgroup v1, one hierarchy is enough to show the pod's UID. It must not be `pids`: that counts
 * zombies, so the fencing guard would take a killed pause process for a running pod.
 */
static struct err *start_pause_in_cgroup(const struct runtime_sandbox *s,
					 const struct runtime_oci *r)
{
	const struct cgroup_layout *l = &r->cgroups;
	scoped_free char *cgroup = mem_printf("%s/pause", s->cgroup);
	scoped_free char *procs = mem_printf(
		"%s%s/cgroup.procs", l->v2 ? l->unified : cgroup_v1_mount(l, "cpu"), cgroup);
	scoped_fd fd = -1;
	int pid = 0;

	TRY(cgroup_set_share(l, cgroup, PAUSE_CPU_SHARES, NULL));
	TRY(start_pause(s, r->pause, &pid));
	fd = open(procs, O_WRONLY | O_CLOEXEC);
	if (fd < 0 || dprintf(fd, "%d", pid) < 0)
		return err_errno(errno, "cannot write %s", procs);
	return NULL;
}

static void stop_pause(const char *dir)
{
	char path[1024];
	int pid;

	if (read_pause(dir, &pid)) {
		scoped_fd fd = pidfd_open(pid, 0);
		struct pollfd poll_fd = { .fd = fd, .events = POLLIN };

		if (fd >= 0 && pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0) {
			siginfo_t info;

			poll(&poll_fd, 1, PAUSE_END_MS);
			waitid(P_PIDFD, (id_t)fd, &info, WEXITED | WNOHANG);
		}
	}
	set_path(path, dir, "pause");
	unlink(path);
}

/* ---- Set-up in the new namespaces ---- */

static struct err *set_loopback_up(void)
{
	struct ifreq request = { .ifr_name = "lo" };
	scoped_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || ioctl(fd, SIOCGIFFLAGS, &request) != 0)
		return err_errno(errno, "cannot read the state of lo");
	request.ifr_flags |= IFF_UP | IFF_RUNNING;
	if (ioctl(fd, SIOCSIFFLAGS, &request) != 0)
		return err_errno(errno, "cannot bring lo up");
	return NULL;
}

static struct err *write_sysctl(const struct runtime_sandbox *s, const char *name,
				const char *value)
{
	char path[512] = "/proc/sys/";
	size_t len = strlen(path);
	scoped_fd fd = -1;

	/* sysctl.d(5): dots are separators, unless a slash comes first. */
	bool slashes = strcspn(name, "/") < strcspn(name, ".");

	for (const char *p = name; *p != '\0' && len < sizeof(path) - 1; p++)
		path[len++] = slashes ? *p : *p == '.' ? '/' : *p == '/' ? '.' : *p;
	path[len] = '\0';
	if (strstr(path, "/../") != NULL)
		return err_new(ERR_INVALID, "no sysctl is called %s", name);
	if (s->own_users) {
		scoped_free char *userns = mem_printf("%s/user", s->dir);
		int rc = userns_write_sysctl(userns, path, value);

		return rc == 0 ? NULL
			       : err_errno(rc, "cannot set sysctl %s to %s in a user namespace",
					   name, value);
	}
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return err_errno(errno, "cannot open sysctl %s", name);
	if (write(fd, value, strlen(value)) < 0)
		return err_errno(errno, "cannot set sysctl %s to %s", name, value);
	return NULL;
}

static struct err *configure_namespaces(const struct runtime_sandbox *s)
{
	if (!s->host_network) {
		TRY(set_loopback_up());
		if (strlen(s->hostname) > HOST_NAME_MAX)
			return err_new(ERR_INVALID,
				       "failed to construct FQDN from pod hostname and cluster "
				       "domain, FQDN %s is too long (%d characters is the max, %zu "
				       "characters requested)",
				       s->hostname, HOST_NAME_MAX, strlen(s->hostname));
		if (sethostname(s->hostname, strlen(s->hostname)) != 0)
			return err_errno(errno, "cannot set the host name");
		/* containerd's defaults: ping and low ports without capabilities. */
		TRY(write_sysctl(s, "net.ipv4.ping_group_range",
				 s->own_users || processes_in_user_namespace() ? "0 65535"
									       : "0 2147483647"));
		TRY(write_sysctl(s, "net.ipv4.ip_unprivileged_port_start", "0"));
	}
	for (size_t i = 0; i < s->sysctl_count; i++)
		TRY(write_sysctl(s, s->sysctls[i].name, s->sysctls[i].value));
	return NULL;
}

static struct err *pin_namespace(const char *dir, const char *name, const char *source)
{
	char path[1024];
	int fd;

	set_path(path, dir, name);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0444);
	if (fd < 0)
		return err_errno(errno, "cannot make %s", path);
	close(fd);
	if (mount(source, path, NULL, MS_BIND, NULL) != 0)
		return err_errno(errno, "cannot pin a namespace at %s", path);
	return NULL;
}

static struct err *pin_namespaces(const struct runtime_sandbox *s, const char *pause, int flags)
{
	char source[64];

	for (size_t i = 0; i < ARRAY_SIZE(pins); i++) {
		if ((flags & pins[i].flag) == 0)
			continue;
		snprintf(source, sizeof(source), "/proc/thread-self/ns/%s", pins[i].name);
		if (pins[i].flag == CLONE_NEWPID) {
			int pid = 0;

			/* A PID namespace exists once it has a first process. */
			TRY(start_pause(s, pause, &pid));
			snprintf(source, sizeof(source), "/proc/%d/ns/pid", pid);
		}
		TRY(pin_namespace(s->dir, pins[i].name, source));
	}
	return NULL;
}

/* The user namespace is pinned at once, since the following steps enter it by its path. */
static struct err *unshare_with_users(const struct runtime_sandbox *s, int flags)
{
	scoped_fd userns = -1;
	char source[64];

	TRY(userns_unshare(s->users, flags & ~CLONE_NEWPID, &userns));
	snprintf(source, sizeof(source), "/proc/self/fd/%d", userns);
	return pin_namespace(s->dir, "user", source);
}

struct making {
	const struct runtime_sandbox *s;
	const struct runtime_oci *r;
	struct err *err;
};

static void *make_in_thread(void *data)
{
	struct making *m = data;
	int flags = wanted_flags(m->s) & ~CLONE_NEWUSER;

	if (m->s->own_users)
		m->err = unshare_with_users(m->s, flags);
	else if (flags != 0 && unshare(flags) != 0)
		m->err = err_errno(errno, "cannot make namespaces");
	if (m->err == NULL)
		m->err = configure_namespaces(m->s);
	if (m->err == NULL)
		m->err = pin_namespaces(m->s, m->r->pause, flags);
	if (m->err == NULL && m->r->always_pause && !m->s->host_network && !m->s->share_pid)
		m->err = start_pause_in_cgroup(m->s, m->r);
	return NULL;
}

static struct err *mount_shm(const struct runtime_sandbox *s)
{
	char path[1024];

	set_path(path, s->dir, "shm");
	if (mkdir(path, 0755) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot make %s", path);
	if (!s->host_ipc &&
	    mount("shm", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, SHM_OPTIONS) != 0)
		return err_errno(errno, "cannot mount %s", path);
	if (s->own_users && chown(path, s->users.first, s->users.first) != 0)
		return err_errno(errno, "cannot set the owner of %s", path);
	return NULL;
}

static bool is_mounted(const char *dir, const char *path)
{
	struct stat above, st;

	return stat(dir, &above) == 0 && stat(path, &st) == 0 && above.st_dev != st.st_dev;
}

static struct err *mount_exit_dir(const struct runtime_sandbox *s)
{
	char path[1024];

	set_path(path, s->dir, "ends");
	if (is_mounted(s->dir, path))
		return NULL;
	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot make %s", path);
	if (mount("ends", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, ENDS_OPTIONS) != 0)
		return err_errno(errno, "cannot mount %s", path);
	return NULL;
}

char *sandbox_end_dir(const char *dir, const char *id)
{
	scoped_free char *ends = mem_printf("%s/ends", dir);
	char *path = mem_printf("%s/%s", ends, id);

	if (is_mounted(dir, ends) && (mkdir(path, 0700) == 0 || errno == EEXIST))
		return path;
	free(path);
	return NULL;
}

/* Unmounts and removes one of the sandbox's directories. */
static struct err *remove_dir(const struct runtime_sandbox *s, const char *name)
{
	char path[1024];

	set_path(path, s->dir, name);
	while (umount2(path, MNT_DETACH) == 0)
		;
	if (errno != EINVAL && errno != ENOENT)
		return err_errno(errno, "cannot unmount %s", path);
	if (rmdir(path) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", path);
	return NULL;
}

/* ---- Create and remove ---- */

bool sandbox_is_there(const struct runtime_sandbox *s)
{
	int flags = wanted_flags(s);
	char path[1024];
	struct stat st;
	int pid;

	for (size_t i = 0; i < ARRAY_SIZE(pins); i++)
		if ((flags & pins[i].flag) != 0 && !is_pinned(s->dir, pins[i].name))
			return false;
	if (s->share_pid && !read_pause(s->dir, &pid))
		return false;
	/* Without any namespace, only this mount shows a reboot. Old sandboxes lack its directory. */
	set_path(path, s->dir, "ends");
	if (flags == 0 && stat(path, &st) == 0 && !is_mounted(s->dir, path))
		return false;
	set_path(path, s->dir, "shm");
	return stat(path, &st) == 0;
}

struct err *sandbox_make(const struct runtime_sandbox *s, const struct runtime_oci *r)
{
	struct making m = { .s = s, .r = r };
	pthread_t thread;
	int rc;

	if (s->share_pid && r->pause == NULL)
		return err_new(ERR_UNIMPLEMENTED,
			       "shareProcessNamespace needs the pause program, which is missing");
	if (sandbox_is_there(s))
		/* Sandboxes of older versions do not have this directory. */
		return mount_exit_dir(s);
	TRY(sandbox_drop(s));
	if (mkdir(s->dir, 0711) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot make %s", s->dir);
	rc = pthread_create(&thread, NULL, make_in_thread, &m);
	if (rc != 0)
		return err_errno(rc, "cannot start a thread");
	pthread_join(thread, NULL);
	if (m.err == NULL)
		m.err = mount_shm(s);
	if (m.err == NULL)
		m.err = mount_exit_dir(s);
	if (m.err != NULL)
		err_free(sandbox_drop(s));
	return m.err;
}

struct err *sandbox_drop(const struct runtime_sandbox *s)
{
	char path[1024];

	stop_pause(s->dir);
	for (size_t i = 0; i < ARRAY_SIZE(pins); i++) {
		set_path(path, s->dir, pins[i].name);
		while (is_pinned(s->dir, pins[i].name))
			if (umount2(path, MNT_DETACH) != 0)
				return err_errno(errno, "cannot unmount %s", path);
		if (unlink(path) != 0 && errno != ENOENT)
			return err_errno(errno, "cannot remove %s", path);
	}
	TRY(remove_dir(s, "shm"));
	TRY(remove_dir(s, "ends"));
	if (rmdir(s->dir) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", s->dir);
	return NULL;
}
