/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: logs and network namespaces under cri-dockerd.
 *
 * It makes the log path of a request a link to Docker's file, and deletes both with the container. A log
 * must outlive its container, so the name that readers use belongs to the agent:
 *
 *   <bundle>/log -> 0.log -> 0.log.docker -> Docker's file
 */
#include "agent/runtime/cri/docker.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

static struct err *replace_link(const char *target, const char *path)
{
	unlink(path);
	return symlink(target, path) == 0 ? NULL : err_errno(errno, "cannot make %s", path);
}

struct err *docker_link_log(const char *bundle, const char *log_path)
{
	scoped_free char *note = mem_printf("%s/log", bundle);
	scoped_free char *target = mem_printf("%s" DOCKER_LOG_SUFFIX, strrchr(log_path, '/') + 1);

	TRY(replace_link(log_path, note));
	return replace_link(target, log_path);
}

static struct err *copy_end(const char *from, off_t size, const char *to)
{
	scoped_fd in = open(from, O_RDONLY | O_CLOEXEC);
	scoped_fd out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
	off_t at = max(size - DOCKER_LOG_COPY_MAX, 0);
	ssize_t n = out < 0 ? -1 : 1;

	while (n > 0 && at < size)
		n = sendfile(out, in, &at, (size_t)(size - at));
	return n >= 0 ? NULL : err_errno(errno, "cannot copy %s", from);
}

struct err *docker_keep_log(const char *bundle)
{
	scoped_free char *note = mem_printf("%s/log", bundle);
	scoped_free char *kept = NULL;
	char path[PATH_MAX] = "";
	struct stat st;

	if (readlink(note, path, sizeof(path) - 1) < 0 || lstat(path, &st) != 0 ||
	    !S_ISLNK(st.st_mode) || stat(path, &st) != 0)
		return NULL; /* It has no log, or this was done before. */
	kept = mem_printf("%s.kept", path);
	unlink(kept);
	if (linkat(AT_FDCWD, path, AT_FDCWD, kept, AT_SYMLINK_FOLLOW) != 0)
		TRY(copy_end(path, st.st_size, kept));
	return rename(kept, path) == 0 ? NULL : err_errno(errno, "cannot replace %s", path);
}

/* A link into /proc would lead to another network once the pid is reused. */
struct err *docker_pin_network(const char *sandbox_dir, int pid)
{
	scoped_free char *path = mem_printf("%s/net", sandbox_dir);
	scoped_free char *source = mem_printf("/proc/%d/ns/net", pid);
	struct statfs fs;
	struct stat st;

	if (lstat(path, &st) != 0 || !S_ISREG(st.st_mode) || statfs(path, &fs) != 0 ||
	    fs.f_type == NSFS_MAGIC)
		return NULL;
	/* If the process has already exited, the next container provides the namespace. */
	if (mount(source, path, NULL, MS_BIND, NULL) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot mount %s", path);
	return NULL;
}
