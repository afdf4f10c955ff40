/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gives up the privileges of the agent.
 *
 *   limit memory -> change the root or the user -> drop capabilities -> filter system calls
 *
 * Each of these steps must succeed; there is no weaker fallback.
 */
#include "workers/image/jail.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/limits.h"

#define NOBODY 65534
/* CAP_SYS_ADMIN is for extended attributes; the filter leaves it no other use. */
#define DIRECTORY_CAPABILITIES                                                                     \
	(1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER | 1U << CAP_FSETID |          \
	 1U << CAP_MKNOD | 1U << CAP_SETFCAP | 1U << CAP_SYS_ADMIN)

/* In addition to what is mapped already, which is terabytes with a sanitizer. */
static struct err *limit_memory(void)
{
	scoped_fd score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	scoped_arena a = { 0 };
	const rlim_t pages = strtoull(file_read_text(&a, "/proc/self/statm", 256), NULL, 10);
	struct rlimit limit;

	/* The agent's protection from the OOM killer is inherited. */
	if (score >= 0)
		err_free(fd_write(score, BYTES_STR("0")));
	if (getrlimit(RLIMIT_DATA, &limit) != 0)
		return err_errno(errno, "cannot read the limit of memory");
	limit.rlim_cur = limit.rlim_max = min(
		limit.rlim_cur, pages * (rlim_t)getpagesize() + (rlim_t)LIMIT_IMAGE_PARSER_BYTES);
	return setrlimit(RLIMIT_DATA, &limit) == 0 ? NULL : err_errno(errno, "cannot limit memory");
}

static struct err *become_nobody(void)
{
	if (geteuid() == 0 && (setgroups(0, NULL) != 0 || setresgid(NOBODY, NOBODY, NOBODY) != 0 ||
			       setresuid(NOBODY, NOBODY, NOBODY) != 0))
		return err_errno(errno, "cannot become user %d", NOBODY);
	return NULL;
}

static struct err *keep_capabilities(uint32_t wanted)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct have[2] = { 0 }, keep[2] = { 0 };

	if (syscall(SYS_capget, &header, have) != 0)
		return err_errno(errno, "cannot read capabilities");
	keep[0].effective = keep[0].permitted = have[0].permitted & wanted;
	if (syscall(SYS_capset, &header, keep) != 0)
		return err_errno(errno, "cannot drop capabilities");
	return NULL;
}

static struct err *drop_privileges(enum jail jail)
{
	TRY(limit_memory());
	if (jail != JAIL_DIRECTORY)
		TRY(become_nobody());
	else if (chroot(".") != 0 || chdir("/") != 0)
		return err_errno(errno, "cannot change the root directory");
	TRY(keep_capabilities(jail == JAIL_DIRECTORY ? DIRECTORY_CAPABILITIES : 0));
	/* A change of the user resets the first two. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || prctl(PR_SET_DUMPABLE, 0) != 0 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
		return err_errno(errno, "cannot set attributes of the process");
	return jail_filter_install(jail);
}

struct err *jail_enter(enum jail jail)
{
	scoped_err struct err *e = drop_privileges(jail);

	/* IO: a fault of this node, whatever errno says. */
	return e == NULL ? NULL
			 : err_new(ERR_IO, "cannot confine the parser of images: %s", e->message);
}
