/* SPDX-License-Identifier: Apache-2.0 */
/* io: bind mounts and links below <kubelet>/pods. */
#include "agent/storage/volume/kubelet_paths.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "base/os/directory.h"
#include "base/os/file.h"

#define OWNER_LINK "tripod"
#define DIR_MODE   0750

static bool read_link(const char *path, char ret[PATH_MAX])
{
	const ssize_t len = readlink(path, ret, PATH_MAX - 1);

	ret[max(len, 0)] = '\0';
	return len > 0;
}

/* A device may have another name after a reboot. */
static struct err *set_link(const char *path, const char *target)
{
	scoped_free char *parent = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
	char present[PATH_MAX];

	if (read_link(path, present) && strcmp(present, target) == 0)
		return NULL;
	TRY(dir_make(parent, DIR_MODE));
	unlink(path);
	return symlink(target, path) == 0 ? NULL : err_errno(errno, "cannot make %s", path);
}

struct err *kubelet_paths_add_pod(const char *dir, const char *pod_dir)
{
	scoped_free char *link = mem_printf("%s/" OWNER_LINK, dir);
	scoped_free char *target = realpath(pod_dir, NULL);

	return target != NULL ? set_link(link, target)
			      : err_errno(errno, "cannot look at %s", pod_dir);
}

static struct err *unmount(const char *path)
{
	while (disk_is_mount(path))
		if (umount2(path, UMOUNT_NOFOLLOW | MNT_DETACH) != 0)
			return err_errno(errno, "cannot unmount %s", path);
	return NULL;
}

/* Does not wait for file servers. */
static bool shows(const char *path, const char *source)
{
	struct statx a, b;

	return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &a) == 0 &&
	       statx(AT_FDCWD, source, AT_STATX_DONT_SYNC, STATX_INO, &b) == 0 &&
	       a.stx_ino == b.stx_ino && a.stx_dev_major == b.stx_dev_major &&
	       a.stx_dev_minor == b.stx_dev_minor;
}

struct err *kubelet_paths_add_volume(const char *path, enum kubelet_path_kind kind,
				     const char *source)
{
	if (kind == KUBELET_PATH_DEVICE)
		return set_link(path, source);
	if (!shows(path, source)) {
		TRY(unmount(path));
		TRY(dir_make(path, DIR_MODE));
		if (mount(source, path, NULL, MS_BIND, NULL) != 0)
			return err_errno(errno, "cannot mount %s", path);
	}
	/* Otherwise its unmount would propagate to the mounts below the source. */
	if (kind == KUBELET_PATH_PERSISTENT &&
	    mount(NULL, path, NULL, MS_PRIVATE | MS_REC, NULL) != 0)
		return err_errno(errno, "cannot make %s a private mount", path);
	return NULL;
}

/* Visits all entries also after an error, and returns the first. */
static struct err *each_entry(const char *dir, struct err *(*fn)(const char *path, const char *arg),
			      const char *arg)
{
	scoped_dir *entries = opendir(dir);
	struct err *first = NULL;

	if (entries == NULL)
		return errno == ENOENT || errno == ENOTDIR
			       ? NULL
			       : err_errno(errno, "cannot read %s", dir);
	DIR_FOR(d, entries) {
		scoped_free char *path = mem_printf("%s/%s", dir, d->d_name);
		struct err *e = d->d_name[0] == '.' ? NULL : fn(path, arg);

		first = err_keep_first(first, e);
	}
	return first;
}

static struct err *remove_volume(const char *path, const char *unused)
{
	char target[PATH_MAX];

	TRY(unmount(path));
	/* rmdir also detaches the copies of the mount in containers that get no unmounts. */
	(void)!(read_link(path, target) ? unlink(path) : rmdir(path));
	return NULL;
}

static struct err *remove_plugin(const char *path, const char *except)
{
	if (strcmp(strrchr(path, '/') + 1, except) == 0)
		return NULL;
	TRY(each_entry(path, remove_volume, NULL));
	(void)!rmdir(path);
	return NULL;
}

struct err *kubelet_paths_remove_pod(const char *dir)
{
	scoped_free char *link = mem_printf("%s/" OWNER_LINK, dir);
	scoped_free char *volumes = mem_printf("%s/volumes", dir);
	scoped_free char *devices = mem_printf("%s/volumeDevices", dir);
	char owner[PATH_MAX];

	if (!read_link(link, owner))
		return NULL;
	TRY(each_entry(volumes, remove_plugin, "kubernetes.io~csi"));
	TRY(each_entry(devices, remove_plugin, ""));
	(void)!rmdir(volumes);
	(void)!rmdir(devices);
	unlink(link);
	(void)!rmdir(dir);
	return NULL;
}

static struct err *prune_pod(const char *dir, const char *prefix)
{
	scoped_free char *link = mem_printf("%s/" OWNER_LINK, dir);
	char owner[PATH_MAX];

	if (read_link(link, owner) &&
	    ((prefix != NULL && strncmp(owner, prefix, strlen(prefix)) == 0) ||
	     (access(owner, F_OK) != 0 && errno == ENOENT)))
		return kubelet_paths_remove_pod(dir);
	return NULL;
}

struct err *kubelet_paths_prune(const char *kubelet, const char *agent_dir)
{
	scoped_free char *pods = mem_printf("%s/pods", kubelet);
	scoped_free char *agent = agent_dir != NULL ? realpath(agent_dir, NULL) : NULL;
	scoped_free char *prefix = agent != NULL ? mem_printf("%s/pods/", agent) : NULL;

	return each_entry(pods, prune_pod, prefix);
}
