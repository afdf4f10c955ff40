/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see selinux_host.h.
 *
 * Containers may exchange files of their volumes at any time. An entry is therefore named by its opened
 * directory, and the call does not follow a link in its place.
 */
#include "agent/runtime/selinux/selinux_host.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "base/os/file.h"

#define ATTRIBUTE "security.selinux"
#define TEXT_MAX  65536
#define DEPTH_MAX 512 /* Each level needs a descriptor. */
#define IS_MOUNT  1

/* ---- the policy ---- */

/* SELINUXTYPE in /etc/selinux/config. */
static const char *read_type(struct arena *a)
{
	static const char key[] = "\nSELINUXTYPE=";
	const char *text =
		arena_printf(a, "\n%s", file_read_text(a, "/etc/selinux/config", TEXT_MAX));
	const char *found = strstr(text, key);

	if (found == NULL)
		return "targeted";
	found += strlen(key);
	return arena_strndup(a, found, strcspn(found, " \t\n"));
}

struct selinux_policy selinux_host_policy(struct arena *a)
{
	const char *path;

	if (access("/sys/fs/selinux/enforce", F_OK) != 0)
		return (struct selinux_policy){ .process = "", .file = "" };
	path = arena_printf(a, "/etc/selinux/%s/contexts/lxc_contexts", read_type(a));
	return selinux_policy_read(a, BYTES_STR(file_read_text(a, path, TEXT_MAX)));
}

/* The kernel validates what is written to this file. Other errors say nothing about the label. */
static bool is_unknown_label(const char *label)
{
	scoped_fd fd = open("/sys/fs/selinux/context", O_RDWR | O_CLOEXEC);

	return fd >= 0 && write(fd, label, strlen(label) + 1) < 0 && errno == EINVAL;
}

bool selinux_host_lacks_container_types(struct arena *a)
{
	const struct selinux_policy policy = selinux_host_policy(a);

	if (policy.process[0] == '\0')
		return access("/sys/fs/selinux/enforce", F_OK) == 0;
	return is_unknown_label(policy.process) || is_unknown_label(policy.file);
}

/* ---- labels of files ---- */

static bool has_label(const char *path, const char *label)
{
	char text[512];
	ssize_t len = lgetxattr(path, ATTRIBUTE, text, sizeof(text) - 1);

	if (len < 0)
		return false;
	text[len] = '\0'; /* The kernel may count a NUL. */
	return strcmp(text, label) == 0;
}

bool selinux_host_needs_module(struct arena *a)
{
	char label[512] = "";

	if (strcmp(file_read_text(a, "/sys/fs/selinux/enforce", TEXT_MAX), "1") != 0 ||
	    strcmp(read_type(a), "default") != 0)
		return false;
	return getxattr("/proc/self/exe", ATTRIBUTE, label, sizeof(label) - 1) < 0 ||
	       strstr(label, ":tripod_exec_t:") == NULL;
}

/* 0, or -1 with errno. */
static int label_entry(int directory, const char *name, const char *label)
{
	char path[NAME_MAX + 32];

	snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", directory, name);
	return has_label(path, label) || lsetxattr(path, ATTRIBUTE, label, strlen(label), 0) == 0 ||
			       errno == ENOENT
		       ? 0
		       : -1;
}

static int label_entries(int fd, const char *label, int depth);

/* 0, -1 with errno, or IS_MOUNT: nothing was changed. */
static int label_below(int directory, const char *name, const char *label, int depth)
{
	int fd = openat(directory, name,
			O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0) /* Not a directory, or gone. */
		return errno == ENOTDIR || errno == ENOENT || errno == ELOOP ? 0 : -1;
	if (depth > 0 && disk_is_mount_fd(fd)) {
		close(fd);
		return IS_MOUNT;
	}
	return label_entries(fd, label, depth);
}

/* Takes ownership of fd. */
static int label_entries(int fd, const char *label, int depth)
{
	DIR *dir = fdopendir(fd);
	int result = 0, eno = 0;
	struct dirent *d;

	if (dir == NULL || depth > DEPTH_MAX) {
		eno = dir == NULL ? errno : ENAMETOOLONG;
		result = -1;
	}
	while (result == 0 && (d = readdir(dir)) != NULL) {
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		result = label_below(fd, d->d_name, label, depth + 1);
		result = result == 0 ? label_entry(fd, d->d_name, label) : min(result, 0);
		eno = errno;
	}
	if (dir != NULL)
		closedir(dir);
	else
		close(fd);
	errno = eno;
	return result;
}

struct err *selinux_tree_label(const char *path, const char *label)
{
	if (has_label(path, label))
		return NULL;
	if (label_below(AT_FDCWD, path, label, 0) == 0 &&
	    lsetxattr(path, ATTRIBUTE, label, strlen(label), 0) == 0)
		return NULL;
	return errno == ENOTSUP || errno == EROFS
		       ? NULL
		       : err_errno(errno, "cannot change the SELinux label of %s", path);
}
