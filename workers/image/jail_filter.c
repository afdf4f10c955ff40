/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the system calls of each jail, as a seccomp filter.
 *
 * Root leaves a chroot by another chroot, a mount, a file handle, a device, a descriptor from outside
 * or another process. None of the calls for these is listed. Layers contain devices, so mknodat is,
 * but openat only with flags that cannot open one.
 *
 * ENOSYS makes the C library fall back from calls whose arguments a filter cannot see, such as clone3.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "workers/image/jail.h"
#include "base/os/seccomp.h"

#ifdef SECCOMP_SUPPORTED

#define ALL             (JAIL_STREAMS | JAIL_NETWORK | JAIL_DIRECTORY)
#define FILES           (JAIL_NETWORK | JAIL_DIRECTORY)
#define EQUALS(n, v)    .argument = (n), .mask = UINT32_MAX, .value = (v)
#define HAS(n, flags)   .argument = (n), .mask = (flags), .value = (flags)
#define LACKS(n, flags) .argument = (n), .mask = (flags)

/* A call is allowed if one of its rules matches. */
static const struct rule {
	unsigned jails;
	uint16_t call;
	uint32_t argument, mask, value; /* Of its lower 32 bits; mask 0 = any. */
} rules[] = {
	{ ALL, SYS_read },
	{ ALL, SYS_write },
	{ ALL, SYS_writev },
	{ ALL, SYS_recvfrom },
	{ ALL, SYS_sendto },
	{ ALL, SYS_ppoll },
#ifdef SYS_poll
	{ ALL, SYS_poll },
	{ JAIL_NETWORK, SYS_access },
#endif
	{ ALL, SYS_close },
	{ ALL, SYS_lseek },
	{ ALL, SYS_fstat },
	{ ALL, SYS_newfstatat },
	{ ALL, SYS_brk },
	{ ALL, SYS_mmap },
	{ ALL, SYS_mremap },
	{ ALL, SYS_munmap },
	{ ALL, SYS_madvise, EQUALS(2, MADV_DONTNEED) },
	{ ALL, SYS_futex },
	{ ALL, SYS_getpid },
	{ ALL, SYS_gettid },
	{ ALL, SYS_getrandom },
	{ ALL, SYS_clock_gettime },
	{ ALL, SYS_gettimeofday },
	{ ALL, SYS_rt_sigaction },
	{ ALL, SYS_rt_sigprocmask },
	{ ALL, SYS_rt_sigreturn },
	{ ALL, SYS_sigaltstack },
	{ ALL, SYS_restart_syscall },
	{ ALL, SYS_exit },
	{ ALL, SYS_exit_group },

	{ FILES, SYS_fcntl, EQUALS(1, F_GETFD) },
	{ FILES, SYS_fcntl, EQUALS(1, F_SETFD) },
	{ FILES, SYS_fcntl, EQUALS(1, F_GETFL) },
	{ FILES, SYS_fcntl, EQUALS(1, F_SETFL) },
	{ FILES, SYS_getdents64 },
	{ FILES, SYS_readlinkat },
	{ FILES, SYS_statx },

	{ JAIL_DIRECTORY, SYS_openat, HAS(2, O_CREAT | O_EXCL) },
	{ JAIL_DIRECTORY, SYS_openat, HAS(2, O_PATH) },
	{ JAIL_DIRECTORY, SYS_openat, HAS(2, O_DIRECTORY) },
	{ JAIL_DIRECTORY, SYS_pwrite64 },
	{ JAIL_DIRECTORY, SYS_ftruncate },
	{ JAIL_DIRECTORY, SYS_sync_file_range },
	{ JAIL_DIRECTORY, SYS_fchdir },
	{ JAIL_DIRECTORY, SYS_fchmodat },
	{ JAIL_DIRECTORY, SYS_fchownat },
	{ JAIL_DIRECTORY, SYS_utimensat },
	{ JAIL_DIRECTORY, SYS_lsetxattr },
	{ JAIL_DIRECTORY, SYS_mkdirat },
	{ JAIL_DIRECTORY, SYS_mknodat },
	{ JAIL_DIRECTORY, SYS_linkat },
	{ JAIL_DIRECTORY, SYS_symlinkat },
	{ JAIL_DIRECTORY, SYS_unlinkat },
	{ JAIL_DIRECTORY, SYS_renameat },
	{ JAIL_DIRECTORY, SYS_renameat2 },

	{ JAIL_NETWORK, SYS_openat, LACKS(2, O_ACCMODE | O_CREAT | O_TRUNC) },
	{ JAIL_NETWORK, SYS_faccessat },
	{ JAIL_NETWORK, SYS_pread64 },
	/* No Unix sockets: the daemons behind them write files on request. */
	{ JAIL_NETWORK, SYS_socket, EQUALS(0, AF_INET) },
	{ JAIL_NETWORK, SYS_socket, EQUALS(0, AF_INET6) },
	/* A pair for datagrams could send to any address. */
	{ JAIL_NETWORK, SYS_socketpair, 1, ~(uint32_t)(SOCK_CLOEXEC | SOCK_NONBLOCK), SOCK_STREAM },
	{ JAIL_NETWORK, SYS_connect },
	{ JAIL_NETWORK, SYS_shutdown },
	{ JAIL_NETWORK, SYS_getsockname },
	{ JAIL_NETWORK, SYS_getpeername },
	{ JAIL_NETWORK, SYS_getsockopt },
	{ JAIL_NETWORK, SYS_setsockopt },
	{ JAIL_NETWORK, SYS_sendmsg },
	{ JAIL_NETWORK, SYS_sendmmsg },
	{ JAIL_NETWORK, SYS_recvmsg },
	{ JAIL_NETWORK, SYS_ioctl, EQUALS(1, FIONREAD) },
	{ JAIL_NETWORK, SYS_pipe2 },
	{ JAIL_NETWORK, SYS_eventfd2 },
	{ JAIL_NETWORK, SYS_pselect6 },
	{ JAIL_NETWORK, SYS_clock_nanosleep },
	{ JAIL_NETWORK, SYS_clone, HAS(0, CLONE_THREAD) },
	{ JAIL_NETWORK, SYS_mprotect },
	{ JAIL_NETWORK, SYS_rseq },
	{ JAIL_NETWORK, SYS_set_robust_list },
	{ JAIL_NETWORK, SYS_sched_getaffinity },
	{ JAIL_NETWORK, SYS_sched_yield },
	{ JAIL_NETWORK, SYS_sysinfo },
	{ JAIL_NETWORK, SYS_uname },
	{ JAIL_NETWORK, SYS_getuid },
	{ JAIL_NETWORK, SYS_geteuid },
	{ JAIL_NETWORK, SYS_getgid },
	{ JAIL_NETWORK, SYS_getegid },
};

struct err *jail_filter_install(enum jail jail)
{
	struct seccomp_program p = { .count = 0 };

	for (const struct rule *r = rules; r < rules + ARRAY_SIZE(rules); r++) {
		const struct seccomp_rule rule = { r->call,
						   { { r->argument, r->mask, r->value } } };

		if ((r->jails & jail) != 0)
			seccomp_program_add(&p, rule, SECCOMP_RET_ALLOW);
	}
	return seccomp_program_install(&p, SECCOMP_RET_ERRNO | ENOSYS, 0);
}

#else

struct err *jail_filter_install(enum jail jail)
{
	return err_new(ERR_UNIMPLEMENTED, "there is a seccomp filter only for amd64 and arm64");
}

#endif
