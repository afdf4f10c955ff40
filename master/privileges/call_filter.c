/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see call_filter.h. A call that is not listed fails with ENOSYS, as on an older kernel. So a newer
 * C library falls back from clone3, openat2 or fchmodat2 to calls whose arguments a filter can read.
 *
 * The broker and root's commands rely on the absence of link, symlink, mknod and new processes.
 */
#include "master/privileges/call_filter.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/os/seccomp.h"

#ifdef SECCOMP_SUPPORTED

/* clang-format off */
static const uint16_t allowed[] = {
	/* Descriptors. The frequent ones are first: before Linux 5.11 each call runs the filter. */
	SYS_read, SYS_write, SYS_epoll_pwait, SYS_futex, SYS_writev, SYS_readv, SYS_pread64,
	SYS_pwrite64, SYS_preadv, SYS_pwritev, SYS_preadv2, SYS_pwritev2, SYS_epoll_ctl,
	SYS_epoll_create1, SYS_ppoll, SYS_pselect6, SYS_close, SYS_dup, SYS_dup3, SYS_fcntl,
	SYS_pipe2, SYS_eventfd2, SYS_sendfile, SYS_splice,
	/* Sockets. */
	SYS_recvfrom, SYS_sendto, SYS_recvmsg, SYS_sendmsg, SYS_recvmmsg, SYS_sendmmsg,
	SYS_accept, SYS_accept4, SYS_bind, SYS_listen, SYS_connect, SYS_shutdown,
	SYS_getsockname, SYS_getpeername, SYS_getsockopt, SYS_setsockopt,
	/* Files. */
	SYS_fdatasync, SYS_fsync, SYS_sync_file_range, SYS_fallocate, SYS_ftruncate,
	SYS_fadvise64, SYS_lseek, SYS_flock, SYS_copy_file_range, SYS_fstat, SYS_newfstatat,
	SYS_statx, SYS_statfs, SYS_fstatfs, SYS_faccessat, SYS_getdents64, SYS_readlinkat,
	SYS_getcwd, SYS_mkdirat, SYS_renameat, SYS_unlinkat, SYS_utimensat, SYS_umask,
	SYS_inotify_init1, SYS_inotify_add_watch, SYS_inotify_rm_watch,
	/* Memory. */
	SYS_brk, SYS_mmap, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_msync,
	SYS_mincore, SYS_membarrier,
	/* Threads and signals. */
	SYS_exit, SYS_exit_group, SYS_rseq, SYS_set_robust_list, SYS_set_tid_address,
	SYS_sched_yield, SYS_sched_getaffinity, SYS_sched_getattr, SYS_sched_setattr,
	SYS_sched_getparam, SYS_sched_getscheduler, SYS_sched_get_priority_min,
	SYS_sched_get_priority_max, SYS_getpriority, SYS_setpriority, SYS_getcpu, SYS_prctl,
	SYS_tgkill, SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_rt_sigpending,
	SYS_rt_sigtimedwait, SYS_rt_sigsuspend, SYS_sigaltstack, SYS_signalfd4,
	SYS_restart_syscall,
	/* Time. */
	SYS_clock_gettime, SYS_clock_getres, SYS_clock_nanosleep, SYS_nanosleep,
	SYS_gettimeofday, SYS_setitimer, SYS_timerfd_create, SYS_timerfd_settime,
	SYS_timerfd_gettime,
	/* Facts about process and machine. */
	SYS_getpid, SYS_getppid, SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid,
	SYS_getrlimit, SYS_prlimit64, SYS_getrusage, SYS_times, SYS_sysinfo, SYS_uname,
	SYS_getrandom,
#ifdef __x86_64__
	/* arm64 has only their successors. */
	SYS_epoll_wait, SYS_poll, SYS_select, SYS_dup2, SYS_pipe, SYS_stat, SYS_lstat,
	SYS_access, SYS_readlink, SYS_mkdir, SYS_rmdir, SYS_rename, SYS_unlink, SYS_alarm,
	SYS_pause, SYS_time, SYS_arch_prctl,
#endif
};
/* clang-format on */

/* Libraries try these and do without. */
static const uint16_t probed[] = { SYS_clone3, SYS_faccessat2, SYS_fchown, SYS_io_uring_setup };

#define ALL_BITS UINT32_MAX
#define SET_ID   (S_ISUID | S_ISGID)
#define NAMESPACES                                                                                 \
	(CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER |             \
	 CLONE_NEWPID | CLONE_NEWNET)

/* These calls are allowed with certain arguments. */
static const struct seccomp_rule rules[] = {
	{ SYS_clone, { { 0, CLONE_THREAD | NAMESPACES, CLONE_THREAD } } },
	{ SYS_openat, { { 3, SET_ID, 0 } } },
	{ SYS_fchmod, { { 1, SET_ID, 0 } } },
	{ SYS_fchmodat, { { 2, SET_ID, 0 } } },
#ifdef __x86_64__
	{ SYS_open, { { 2, SET_ID, 0 } } },
	{ SYS_chmod, { { 1, SET_ID, 0 } } },
#endif
	{ SYS_renameat2, { { 4, ALL_BITS, 0 } } },
	{ SYS_socketpair, { { 0, ALL_BITS, AF_UNIX } } },
	{ SYS_socket, { { 0, ALL_BITS, AF_UNIX } } },
	{ SYS_socket, { { 0, ALL_BITS, AF_INET } } },
	{ SYS_socket, { { 0, ALL_BITS, AF_INET6 } } },
	{ SYS_socket, { { 0, ALL_BITS, AF_PACKET } } },
	{ SYS_socket, { { 0, ALL_BITS, AF_NETLINK }, { 2, ALL_BITS, NETLINK_ROUTE } } },
	{ SYS_ioctl, { { 1, ~0xffU, SIOCGIFINDEX & ~0xffU } } }, /* Those of sockets. */
	{ SYS_ioctl, { { 1, ALL_BITS, FIONBIO } } },
	{ SYS_ioctl, { { 1, ALL_BITS, FIONREAD } } },
	{ SYS_ioctl, { { 1, ALL_BITS, FIOCLEX } } },
	{ SYS_ioctl, { { 1, ALL_BITS, TIOCOUTQ } } },
	{ SYS_ioctl, { { 1, ALL_BITS, TCGETS } } },
};

/*
 * The kernel logs all refusals of a filter or none. So the calls that libraries probe pass the filter
 * that logs, and a second, silent filter refuses them.
 */
struct err *call_filter_install(enum call_filter kind)
{
	/* Otherwise Linux before 5.16 turns on slow mitigations that are meant for untrusted code. */
	const unsigned long flags = SECCOMP_FILTER_FLAG_SPEC_ALLOW;
	const uint32_t allow = SECCOMP_RET_ALLOW, refuse = SECCOMP_RET_ERRNO | ENOSYS;
	struct seccomp_program logged = { .count = 0 }, silent = { .count = 0 };

	for (size_t i = 0; i < ARRAY_SIZE(allowed); i++)
		seccomp_program_add(&logged, (struct seccomp_rule){ allowed[i] }, allow);
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		seccomp_program_add(&logged, rules[i], allow);
	for (size_t i = 0; i < ARRAY_SIZE(probed); i++) {
		seccomp_program_add(&logged, (struct seccomp_rule){ probed[i] }, allow);
		seccomp_program_add(&silent, (struct seccomp_rule){ probed[i] }, refuse);
	}
	if (kind == CALL_FILTER_WITH_EXEC)
		seccomp_program_add(&logged, (struct seccomp_rule){ SYS_execve }, allow);
	TRY(seccomp_program_install(&silent, allow, flags));
	return seccomp_program_install(&logged, refuse, flags | SECCOMP_FILTER_FLAG_LOG);
}

#else

struct err *call_filter_install(enum call_filter kind)
{
	return err_new(ERR_UNAVAILABLE, "there is no system call filter for this architecture");
}

#endif
