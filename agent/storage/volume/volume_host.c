/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: directories, mounts and owners of volumes.
 *
 * Containers control the content of their volumes and may create links there. So no link below a
 * volume is followed: paths are opened beneath the volume's directory with openat2, trees are
 * walked without following links and within one file system, and bind mounts use the opened file,
 * so that exchanging a link in between has no effect (CVE-2017-1002101, CVE-2021-25741).
 */
#include "agent/storage/volume/volume_host.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <mntent.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOG_COMPONENT "volume"
#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/remove.h"
#include "base/array.h"
#include "base/cause/cause.h"
#include "base/os/file.h"
#include "base/log.h"

#define SWAPS_MAX  65536
#define GIVE_DEPTH 512 /* Maximum depth of directories; each level needs a descriptor. */

static struct err *make_error(const char *what, const char *path)
{
	enum err_code code = errno == ENOSPC ? ERR_NO_SPACE : ERR_IO;

	return err_new(code, "cannot %s %s: %s", what, path, strerror(errno));
}

/* ---- Mounts ---- */

static bool has_swap(void)
{
	scoped_arena a = { 0 };

	/* The first line is a heading. */
	return strchr(file_read_text(&a, "/proc/swaps", SWAPS_MAX), '\n') != NULL;
}

/* Secrets must not be written to disk. The option noswap exists since Linux 6.3. */
static int mount_without_swap(const char *path, const char *options)
{
	static atomic_flag warned = ATOMIC_FLAG_INIT;
	scoped_free char *noswap = mem_printf("%s,noswap", options);

	if (mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV, noswap) == 0)
		return 0;
	if (errno != EINVAL)
		return -1;
	if (has_swap() && !atomic_flag_test_and_set(&warned))
		log_warn("this kernel lacks the tmpfs option noswap: Secrets and other volumes "
			 "in memory may be swapped to disk");
	return mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV, options);
}

struct err *host_make_empty_dir(const char *path)
{
	/* Renamed last, so that a killed agent leaves no directory with the umask's mode. */
	scoped_free char *fresh = mem_printf("%s.new", path);
	struct stat st;

	if (access(path, F_OK) == 0)
		return NULL;
	TRY(dir_make(fresh, 0777));
	if (stat(fresh, &st) != 0 || chmod(fresh, (st.st_mode & 07000) | 0777) != 0)
		return make_error("set the mode of", fresh);
	return rename(fresh, path) == 0 ? NULL : make_error("rename", fresh);
}

struct err *host_mount_tmpfs(const char *path, int64_t size_bytes, uint32_t mode)
{
	scoped_free char *options = NULL;

	TRY(dir_make(path, mode));
	if (disk_is_mount(path))
		return NULL;
	options = size_bytes > 0 ? mem_printf("mode=%o,size=%lld", mode, (long long)size_bytes)
				 : mem_printf("mode=%o", mode);
	if (mount_without_swap(path, options) != 0)
		return make_error("mount a tmpfs at", path);
	return NULL;
}

struct err *host_mount_huge_pages(const char *path, int64_t page_bytes)
{
	scoped_free char *options = mem_printf("mode=1777,pagesize=%lld", (long long)page_bytes);

	TRY(dir_make(path, 0777));
	if (disk_is_mount(path))
		return NULL;
	if (mount("nodev", path, "hugetlbfs", MS_NOSUID | MS_NODEV, options) != 0)
		return make_error("mount huge pages at", path);
	return NULL;
}

/* Mount points at or below dir, in the order of mounting, as strings in the arena. */
static size_t list_mounts(struct arena *a, const char *dir, const char ***ret)
{
	FILE *f = setmntent("/proc/self/mounts", "r");
	size_t count = 0, cap = 0, len = strlen(dir);
	const char **list = NULL;
	char text[8192];
	struct mntent m;

	while (f != NULL && getmntent_r(f, &m, text, sizeof(text)) != NULL) {
		if (strncmp(m.mnt_dir, dir, len) != 0 ||
		    (m.mnt_dir[len] != '/' && m.mnt_dir[len] != '\0'))
			continue;
		ARENA_GROW(a, list, count, cap);
		list[count++] = arena_strdup(a, m.mnt_dir);
	}
	if (f != NULL)
		endmntent(f);
	*ret = list;
	return count;
}

struct err *host_unmount_volumes(const char *dir)
{
	scoped_arena a = { 0 };
	const char **list;
	size_t count;

	count = list_mounts(&a, dir, &list);
	while (count-- > 0) {
		/* Detaches the mount even if a process still has files open there, so that the pod
		 * can be removed. */
		if (umount2(list[count], UMOUNT_NOFOLLOW | MNT_DETACH) != 0 && errno != EINVAL &&
		    errno != ENOENT)
			return make_error("unmount", list[count]);
	}
	return NULL;
}

struct err *host_remove_volumes(const char *dir)
{
	TRY(host_unmount_volumes(dir));
	return disk_remove(dir);
}

/* ---- hostPath ---- */

struct err *host_path_check(const char *path, const char *type)
{
	static const struct {
		const char *type;
		mode_t format;
		const char *is_not;
	} types[] = {
		{ "DirectoryOrCreate", S_IFDIR, "a directory" },
		{ "Directory", S_IFDIR, "a directory" },
		{ "FileOrCreate", S_IFREG, "a file" },
		{ "File", S_IFREG, "a file" },
		{ "Socket", S_IFSOCK, "a socket file" },
		{ "CharDevice", S_IFCHR, "a character device" },
		{ "BlockDevice", S_IFBLK, "a block device" },
	};
	struct stat st;
	bool there = stat(path, &st) == 0;

	/* An empty type checks nothing; missing directories are created, as by other runtimes. */
	if (type[0] == '\0')
		return there ? NULL : dir_make(path, 0755);
	if (!there && strcmp(type, "DirectoryOrCreate") == 0)
		return dir_make(path, 0755);
	if (!there && strcmp(type, "FileOrCreate") == 0) {
		scoped_fd fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);

		return fd >= 0 ? NULL : make_error("make", path);
	}
	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		if (strcmp(types[i].type, type) != 0)
			continue;
		if (there && (st.st_mode & S_IFMT) == types[i].format)
			return NULL;
		return err_because(CAUSE(HostPathWrong),
				   err_new(ERR_BAD_REQUEST,
					   "hostPath type check failed: %s is not %s", path,
					   types[i].is_not));
	}
	return err_new(ERR_BAD_REQUEST, "%s is an invalid volume type", type);
}

/* ---- Ownership ---- */

/* Immutable files, snapshots of a file server, root_squash and FAT. kubelet starts the pod anyway. */
static bool forbids_changes(int error)
{
	return error == EPERM || error == EACCES || error == EROFS || error == EOPNOTSUPP;
}

/*
 * A running container may exchange parts of a path at any time. Each entry is therefore opened
 * once, relative to its opened directory, and changed through its descriptor.
 */
static int set_entry_group(int fd, const struct stat *st, gid_t group)
{
	bool is_dir = S_ISDIR(st->st_mode);
	char path[32];

	if (fchownat(fd, "", (uid_t)-1, group, AT_EMPTY_PATH) != 0 && !forbids_changes(errno))
		return -1;
	if (S_ISLNK(st->st_mode))
		return 0;
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (chmod(path, (st->st_mode & 07777) | (is_dir ? 02770 : 0660)) != 0 &&
	    !forbids_changes(errno))
		return -1;
	return 0;
}

static int set_tree_group(int parent, const char *name, gid_t group, int depth);

/* Takes ownership of fd. */
static int set_entries_group(int fd, gid_t group, int depth)
{
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	struct dirent *d;
	int result = 0, eno;

	if (dir == NULL) {
		if (fd >= 0)
			close(fd);
		return -1;
	}
	while (result == 0 && (d = readdir(dir)) != NULL) {
		if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0)
			result = set_tree_group(dirfd(dir), d->d_name, group, depth + 1);
	}
	eno = errno;
	closedir(dir);
	errno = eno;
	return result;
}

static int set_tree_group(int parent, const char *name, gid_t group, int depth)
{
	/* The volume's own path is not a container's to change, and that of a local volume may be a link. */
	scoped_fd fd = openat(parent, name, O_PATH | O_CLOEXEC | (depth > 0 ? O_NOFOLLOW : 0));
	struct stat st;

	if (fd < 0)
		return errno == ENOENT ? 0 : -1;
	if (depth > 0 && disk_is_mount_fd(fd))
		return 0;
	if (depth > GIVE_DEPTH) {
		errno = ENAMETOOLONG;
		return -1;
	}
	if (fstat(fd, &st) != 0)
		return -1;
	/* A directory is last, or OnRootMismatch would take an interrupted change for complete. */
	if (S_ISDIR(st.st_mode) &&
	    set_entries_group(openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), group, depth) !=
		    0)
		return -1;
	return set_entry_group(fd, &st, group);
}

struct err *host_set_group(const char *path, int64_t group, bool root_only)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return make_error("inspect", path);
	if (root_only && st.st_gid == (gid_t)group && (st.st_mode & 02770) == 02770)
		return NULL;
	return set_tree_group(AT_FDCWD, path, (gid_t)group, 0) == 0
		       ? NULL
		       : make_error("change the group of", path);
}

/* ---- subPath ---- */

static int open_beneath(int dir, const char *path, uint64_t flags)
{
	struct open_how how = { .flags = flags | O_CLOEXEC,
				.resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS };

	return (int)syscall(SYS_openat2, dir, path, &how, sizeof(how));
}

/* A new directory of a subPath has this mode until it has that of its volume. */
#define UNFINISHED_MODE (S_ISVTX | S_IRWXU)

static bool is_empty_dir(int fd)
{
	DIR *d = fdopendir(openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	size_t entries = 0; /* With "." and "..". */

	if (d == NULL)
		return false;
	while (entries < 3 && readdir(d) != NULL)
		entries++;
	closedir(d);
	return entries < 3;
}

/* Whether an agent was killed while it created this directory. */
static bool is_unfinished(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && (st.st_mode & 01777) == UNFINISHED_MODE && is_empty_dir(fd);
}

/* Creates a directory with the owner and mode of the volume, so that its group can write there. */
static struct err *make_component(int above, const char *name, const struct stat *like)
{
	bool made = mkdirat(above, name, UNFINISHED_MODE) == 0;
	scoped_fd fd = -1;

	if (!made && errno != EEXIST)
		return make_error("make subPath", name);
	fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (!made && !is_unfinished(fd))
		return NULL;
	/* An NFS server with root_squash refuses another owner. kubelet only sets the mode. */
	if (fd < 0 || (fchown(fd, like->st_uid, like->st_gid) != 0 && errno != EPERM) ||
	    fchmod(fd, like->st_mode & 07777) != 0)
		return make_error("set the owner of subPath", name);
	return NULL;
}

/* Opens the path; with `make`, missing directories are created one after the other. */
static struct err *open_sub_path(int volume, const char *sub_path, bool make, int *ret_fd)
{
	scoped_free char *copy = mem_strdup(sub_path);
	int fd = open_beneath(volume, sub_path, O_PATH);
	char *saved = NULL;
	struct stat st;

	if (fd >= 0 && make && is_unfinished(fd)) {
		close(fd);
	} else if (fd >= 0 || errno != ENOENT || !make) {
		*ret_fd = fd;
		return fd >= 0 ? NULL : make_error("open subPath", sub_path);
	}
	if (fstat(volume, &st) != 0)
		return make_error("inspect the volume of", sub_path);
	fd = open_beneath(volume, ".", O_PATH | O_DIRECTORY);
	for (char *part = strtok_r(copy, "/", &saved); part != NULL && fd >= 0;
	     part = strtok_r(NULL, "/", &saved)) {
		scoped_fd above = fd;
		struct err *e = make_component(above, part, &st);

		fd = -1;
		if (e != NULL)
			return e;
		/* Starts at the volume's directory again, so that links can point anywhere inside
		 * it. */
		fd = open_beneath(volume, copy, O_PATH);
		if (saved != NULL && *saved != '\0' && fd >= 0)
			saved[-1] = '/';
	}
	if (fd < 0)
		return make_error("open subPath", sub_path);
	*ret_fd = fd;
	return NULL;
}

uint64_t volume_path_hash(const char *path)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);

	for (; *path != '\0'; path++)
		hash = (hash ^ (uint8_t)*path) * UINT64_C(0x100000001b3);
	return hash;
}

static bool is_same_file(const struct stat *a, const char *path)
{
	struct stat b;

	return stat(path, &b) == 0 && a->st_dev == b.st_dev && a->st_ino == b.st_ino;
}

/*
 * The target may be a mount of a file that was replaced since, for example by an update of a
 * ConfigMap. Nothing can be mounted over a deleted file, so the old mount is removed first; running
 * containers have their own mount.
 */
static struct err *clear_target(const char *target)
{
	while (disk_is_mount(target)) {
		if (umount2(target, UMOUNT_NOFOLLOW | MNT_DETACH) != 0)
			return make_error("unmount", target);
	}
	/* A former file may be a directory now. */
	if (unlink(target) != 0 && errno != ENOENT && rmdir(target) != 0)
		return make_error("remove", target);
	return NULL;
}

struct err *host_bind_sub_path(const char *volume, const char *sub_path, bool make,
			       const char *target)
{
	scoped_fd root = open(volume, O_PATH | O_DIRECTORY | O_CLOEXEC);
	scoped_fd fd = -1;
	scoped_free char *name = NULL;
	struct stat st;

	if (root < 0)
		return make_error("open", volume);
	TRY(open_sub_path(root, sub_path, make, &fd));
	if (fstat(fd, &st) != 0)
		return make_error("inspect", sub_path);
	if (is_same_file(&st, target))
		return NULL;
	TRY(clear_target(target));
	if (S_ISDIR(st.st_mode)) {
		TRY(dir_make(target, 0750));
	} else {
		scoped_fd made = open(target, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0640);

		if (made < 0)
			return make_error("make", target);
	}
	name = mem_printf("/proc/self/fd/%d", fd);
	if (mount(name, target, NULL, MS_BIND | MS_REC, NULL) != 0)
		return make_error("bind", sub_path);
	return NULL;
}
