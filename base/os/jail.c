/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives up the privileges of the agent.
 *
 *   limit memory -> change the root or the user -> drop capabilities -> filter system calls
 *
 * Each of these steps must succeed; there is no weaker fallback.
 */
#include "base/os/jail.h"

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
/* What a process may allocate: names of the largest cluster twice, or the buffers of one connection. */
#define SERVICES_BYTES ((rlim_t)2 << 30)
#define LOGINS_BYTES   ((rlim_t)1 << 30)
#define TRAFFIC_BYTES  ((rlim_t)32 << 20)
#define PROBES_BYTES   ((rlim_t)1 << 30)
#define ANNOUNCE_BYTES ((rlim_t)64 << 20)
#define LISTENER_BYTES ((rlim_t)32 << 20)
/* CAP_SYS_ADMIN is for extended attributes; the filter leaves it no other use. */
#define DIRECTORY_CAPABILITIES                                                                     \
	(1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER | 1U << CAP_FSETID |          \
	 1U << CAP_MKNOD | 1U << CAP_SETFCAP | 1U << CAP_SYS_ADMIN)

static const struct inmate {
	enum jail jail;
	const char *name;
	uid_t id; /* Of user and group; 0: it stays root. */
	rlim_t bytes;
} inmates[] = {
	{ JAIL_STREAMS, "the parser of images", NOBODY, LIMIT_IMAGE_PARSER_BYTES },
	{ JAIL_NETWORK, "the parser of images", NOBODY, LIMIT_IMAGE_PARSER_BYTES },
	{ JAIL_DIRECTORY, "the parser of images", 0, LIMIT_IMAGE_PARSER_BYTES },
	{ JAIL_SERVICES, "the server of DNS and health ports", JAIL_SERVICES_ID, SERVICES_BYTES },
	{ JAIL_LOGINS, "the password check", JAIL_LOGINS_ID, LOGINS_BYTES },
	{ JAIL_LISTENER, "the listener of the agent's port", JAIL_LISTENER_ID, LISTENER_BYTES },
	{ JAIL_TRAFFIC, "the counter of requests", JAIL_TRAFFIC_ID, TRAFFIC_BYTES },
	{ JAIL_PROBES, "the client of probes and hooks", JAIL_PROBES_ID, PROBES_BYTES },
	{ JAIL_ANNOUNCE, "the announcer of load balancers", JAIL_ANNOUNCE_ID, ANNOUNCE_BYTES },
};

/* In addition to what is mapped already, which is terabytes with a sanitizer. */
static struct err *limit_memory(rlim_t bytes)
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
	limit.rlim_cur = limit.rlim_max =
		min(limit.rlim_cur, pages * (rlim_t)getpagesize() + bytes);
	return setrlimit(RLIMIT_DATA, &limit) == 0 ? NULL : err_errno(errno, "cannot limit memory");
}

static struct err *become_user(uid_t id)
{
	if (geteuid() == 0 &&
	    (setgroups(0, NULL) != 0 || setresgid(id, id, id) != 0 || setresuid(id, id, id) != 0))
		return err_errno(errno, "cannot become user %u", id);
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

static struct err *drop_privileges(const struct inmate *inmate)
{
	const enum jail jail = inmate->jail;

	TRY(limit_memory(inmate->bytes));
	if (inmate->id != 0)
		TRY(become_user(inmate->id));
	else if (chroot(".") != 0 || chdir("/") != 0)
		return err_errno(errno, "cannot change the root directory");
	TRY(keep_capabilities(jail == JAIL_DIRECTORY ? DIRECTORY_CAPABILITIES : 0));
	/* A change of the user resets the first two. */
	if (prctl(PR_SET_PDEATHSIG, jail == JAIL_SERVICES ? 0 : SIGKILL) != 0 ||
	    prctl(PR_SET_DUMPABLE, 0) != 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
		return err_errno(errno, "cannot set attributes of the process");
	return jail_filter_install(jail);
}

struct err *jail_enter(enum jail jail)
{
	const struct inmate *inmate = inmates;
	scoped_err struct err *e = NULL;

	while (inmate->jail != jail) {
		inmate++;
		ASSERT(inmate < inmates + ARRAY_SIZE(inmates));
	}
	e = drop_privileges(inmate);
	if (e == NULL)
		return NULL;
	/* IO: a fault of this node, whatever errno says. */
	return err_new(ERR_IO, "cannot confine %s: %s", inmate->name, e->message);
}

struct err *jail_narrow(enum jail jail, int parent)
{
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
		return err_errno(errno, "cannot set attributes of the process");
	if (getppid() != parent)
		return err_new(ERR_CLOSED, "the parent process has ended");
	return jail_filter_install(jail);
}
