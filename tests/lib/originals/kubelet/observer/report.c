/* SPDX-License-Identifier: Apache-2.0 */
/* io: collects what this process has inherited. It only reads; view.py interprets the records. */
#include "tests/lib/originals/kubelet/observer/report.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <limits.h>
#include <linux/keyctl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#define RECORD(format, ...) fprintf(out, format "%c", __VA_ARGS__, '\0')

static FILE *out;

static void add_content(const char *path)
{
	static char text[65536];
	FILE *file = fopen(path, "r");

	if (file == NULL) {
		RECORD("content %s\t%s", path, strerror(errno));
		return;
	}
	text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
	fclose(file);
	RECORD("content %s\t%s", path, text);
}

static void add_link(const char *path)
{
	char target[PATH_MAX] = "";

	if (readlink(path, target, sizeof(target) - 1) > 0)
		RECORD("link %s\t%s", path, target);
}

static void add_inode(const char *path)
{
	struct stat st;

	if (lstat(path, &st) != 0)
		return;
	RECORD("inode %s\t%o %u:%u", path, st.st_mode, st.st_uid, st.st_gid);
	add_link(path);
}

static int add_entry(const char *path, const struct stat *st, int type, struct FTW *place)
{
	add_inode(path);
	if (type == FTW_F && S_ISREG(st->st_mode))
		add_content(path);
	return 0;
}

static void add_each(void (*add)(const char *path), const char *pattern)
{
	glob_t found;

	if (glob(pattern, GLOB_BRACE, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		add(found.gl_pathv[i]);
	globfree(&found);
}

static void add_descriptors(void)
{
	struct stat st;
	char path[64];

	for (int fd = 0; fd < 64; fd++) {
		if (fd == fileno(out) || fstat(fd, &st) != 0)
			continue;
		snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
		RECORD("descriptor %d\ttype %o, terminal %d, nonblocking %d", fd,
		       st.st_mode & S_IFMT, isatty(fd), (fcntl(fd, F_GETFL) & O_NONBLOCK) != 0);
		RECORD("reopens %d\t%d", fd, access(path, fd == 0 ? R_OK : W_OK) == 0);
	}
}

static void add_call(const char *name, long result)
{
	RECORD("call %s\t%s", name, result >= 0 ? "works" : strerror(errno));
}

/* These arguments have no effect, so the result shows only whether a filter admits the call. */
static void add_calls(void)
{
	add_call("unshare", unshare(0));
	add_call("setns", setns(-1, 0));
	add_call("chroot", chroot(""));
	add_call("clone3", syscall(SYS_clone3, NULL, 0));
	add_call("keyctl", syscall(SYS_keyctl, KEYCTL_GET_KEYRING_ID, 0, 0));
	add_call("io_uring_setup", syscall(SYS_io_uring_setup, 0, NULL));
	add_call("pidfd_open", syscall(SYS_pidfd_open, -1, 0));
	add_call("process_vm_readv", syscall(SYS_process_vm_readv, getpid(), NULL, 0, NULL, 0, 0));
	add_call("get_mempolicy", syscall(SYS_get_mempolicy, NULL, NULL, 0, NULL, 0));
}

static void add_process(char **arguments)
{
	struct utsname names;

	for (int i = 0; arguments[i] != NULL; i++)
		RECORD("argument %d\t%s", i, arguments[i]);
	for (char **variable = environ; *variable != NULL; variable++)
		RECORD("variable %.*s\t%s", (int)strcspn(*variable, "="), *variable, *variable);
	uname(&names);
	RECORD("host name\t%s %s", names.nodename, names.domainname);
	RECORD("is process 1\t%d", getpid() == 1);
	RECORD("leads session\t%d", getsid(0) == getpid());
	RECORD("priority\t%d %d", getpriority(PRIO_PROCESS, 0), sched_getscheduler(0));
	add_each(add_content, "/proc/self/{status,limits,mountinfo,oom_score_adj,uid_map,cgroup}");
	add_each(add_link, "/proc/self/{cwd,ns/{net,pid,ipc,uts,cgroup,user}}");
}

static void add_files(void)
{
	add_each(add_content, "/etc/{hosts,hostname,resolv.conf}");
	add_each(add_content, "/proc/sys/{kernel/shm_rmid_forced,net/ipv4/{ping_group_range,"
			      "ip_unprivileged_port_start,ip_local_port_range,tcp_syncookies}}");
	add_each(add_content, "/sys/fs/cgroup/{cpu/cpu.{shares,cfs_quota_us,cfs_period_us},"
			      "memory/memory.{,memsw.,soft_}limit_in_bytes,pids/pids.max,"
			      "cpuset/cpuset.cpus,devices/devices.list}");
	add_each(add_content, "/sys/fs/cgroup/{cpu.{max,weight},pids.max,hugetlb.2MB.max,"
			      "memory.{max,min,low,high,swap.max,oom.group}}");
	add_each(add_inode, "{.,/,/*,/dev/*,/etc/*,/run/secrets/*/*/..data/*}");
	nftw("/volumes", add_entry, 8, FTW_PHYS);
}

void report_write(const char *path, char **arguments)
{
	char unfinished[PATH_MAX];

	snprintf(unfinished, sizeof(unfinished), "%s.new", path);
	out = fopen(unfinished, "w");
	if (out == NULL)
		abort();
	add_descriptors();
	add_process(arguments);
	add_calls();
	add_files();
	if (fclose(out) != 0 || rename(unfinished, path) != 0)
		abort();
}
