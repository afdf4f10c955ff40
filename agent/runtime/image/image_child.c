/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: starts and ends confined processes.
 *
 * They execute the agent's own program anew, so they have none of its memory, and the same version
 * during an upgrade. Their standard streams are a pipe: the log and /dev/null are files outside.
 */
#include "agent/runtime/image/image_child.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define FDS_MAX 16

/* Other variables may hold secrets for credential providers. */
static bool is_inherited(const char *name)
{
	static const char *const patterns[] = { "*_proxy",     "SSL_CERT_*",  "OPENSSL_*",
						"RES_OPTIONS", "LOCALDOMAIN", "LD_LIBRARY_PATH" };

	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++)
		if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
			return true;
	return false;
}

static char **select_environment(struct arena *a)
{
	char **list = NULL;
	size_t count = 0, cap = 0;

	for (char **v = environ;; v++) {
		if (*v != NULL && !is_inherited(arena_strndup(a, *v, strcspn(*v, "="))))
			continue;
		ARENA_GROW(a, list, count, cap);
		list[count++] = *v;
		if (*v == NULL)
			return list;
	}
}

/* fds[i] becomes descriptor i. Returns 0 or an errno value. */
static int spawn_job(const char *job, const int *fds, int count, int *ret_pid)
{
	const char *const argv[] = { JOB_PROGRAM, job, NULL };
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	scoped_arena a = { 0 };
	int spare = count, rc = 0;

	for (int i = 0; i < count; i++)
		spare = max(spare, fds[i] + 1);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
	posix_spawn_file_actions_init(&actions);
	/* In two steps, since one may have the number that another gets. */
	for (int i = 0; rc == 0 && i < count; i++)
		rc = posix_spawn_file_actions_adddup2(&actions, fds[i], spare + i);
	for (int i = 0; rc == 0 && i < count; i++)
		rc = posix_spawn_file_actions_adddup2(&actions, spare + i, i);
	if (rc == 0)
		rc = posix_spawn_file_actions_addclosefrom_np(&actions, count);
	if (rc == 0)
		rc = posix_spawn(ret_pid, "/proc/self/exe", &actions, &attributes,
				 (char *const *)argv, select_environment(&a));
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return rc;
}

static struct err *start_error(int eno)
{
	return err_new(ERR_IO, "cannot start a parser of images: %s", strerror(eno));
}

struct err *image_child_start(struct image_child *c, const char *job, const int *fds, size_t count)
{
	scoped_fd ours = -1, theirs = -1, output = -1, streams = -1;
	int ends[2], all[FDS_MAX], pid = 0, rc;

	ASSERT(JOB_FD(count) <= FDS_MAX);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return start_error(errno);
	ours = ends[0];
	theirs = ends[1];
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
		return start_error(errno);
	output = ends[0];
	streams = ends[1];
	all[STDIN_FILENO] = all[STDOUT_FILENO] = all[STDERR_FILENO] = streams;
	all[JOB_CHANNEL_FD] = theirs;
	for (size_t i = 0; i < count; i++)
		all[JOB_FD(i)] = fds[i];
	rc = spawn_job(job, all, (int)JOB_FD(count), &pid);
	if (rc != 0)
		return start_error(rc);
	c->pid = pid;
	c->channel.fd = ours;
	c->output = output;
	ours = output = -1;
	return NULL;
}

void image_child_end(struct image_child *c)
{
	char text[1024];
	int status = 0;
	ssize_t n;

	if (c->pid == 0)
		return;
	kill(c->pid, SIGKILL);
	while (waitpid(c->pid, &status, 0) < 0 && errno == EINTR)
		;
	n = read(c->output, text, sizeof(text));
	if (n > 0 || (WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL))
		log_warn("a parser of images has failed",
			 LOG_INT("signal", WIFSIGNALED(status) ? WTERMSIG(status) : 0),
			 LOG_BYTES("output", BYTES(text, (size_t)max(n, 0))));
	close(c->output);
	close(c->channel.fd);
	buf_deinit(&c->channel.body);
	c->pid = 0;
}
