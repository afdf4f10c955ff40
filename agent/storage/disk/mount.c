/* SPDX-License-Identifier: Apache-2.0 */
/* io: mount points. */
#include "agent/storage/disk/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define LOG_COMPONENT "disk"
#include "base/log.h"
#include "base/map.h"
#include "base/os/directory.h"
#include "base/os/mountinfo.h"

static bool is_root(int directory, const char *path, int flags)
{
	struct statx sx;

	return statx(directory, path, flags | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, STATX_INO,
		     &sx) == 0 &&
	       (sx.stx_attributes & sx.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool disk_is_mount(const char *path)
{
	return is_root(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

bool disk_is_mount_fd(int fd)
{
	return is_root(fd, "", AT_EMPTY_PATH);
}

/* *ret points into *ret_line, which the caller frees in any case. */
static bool find_mount(uint64_t mount_id, char **ret_line, struct mountinfo *ret)
{
	FILE *f = fopen("/proc/self/mountinfo", "re");
	bool found = false;
	size_t cap = 0;

	if (f == NULL)
		return false;
	while (!found && getline(ret_line, &cap, f) > 0)
		found = mountinfo_parse(*ret_line, ret) && ret->id == mount_id;
	fclose(f);
	return found;
}

/* Whether the mount gets mounts from others, and unless a slave is enough, also passes them on. */
static bool propagates(uint64_t mount_id, bool slave_is_enough)
{
	scoped_free char *line = NULL;
	struct mountinfo m;

	return find_mount(mount_id, &line, &m) && (m.is_shared || (slave_is_enough && m.is_slave));
}

/* "/b" for "/a/b" in "/a", "" for the directory itself, and NULL for a path outside. */
static const char *find_below(const char *path, const char *directory)
{
	const size_t len = strcmp(directory, "/") == 0 ? 0 : strlen(directory);

	return strncmp(path, directory, len) == 0 && (path[len] == '/' || path[len] == '\0')
		       ? path + len
		       : NULL;
}

static void add_bound(struct arena *a, const char *pid, const char *device, const char *root,
		      struct map *bound)
{
	scoped_free char *path = mem_printf("/proc/%s/mountinfo", pid);
	scoped_free char *line = NULL;
	FILE *f = fopen(path, "re");
	struct mountinfo m;
	size_t cap = 0;

	if (f == NULL) /* The process has ended. */
		return;
	while (getline(&line, &cap, f) > 0) {
		const char *below = mountinfo_parse(line, &m) && strcmp(m.device, device) == 0
					    ? find_below(m.root, root)
					    : NULL;

		if (below == NULL)
			continue;
		below += below[0] == '/';
		map_set(bound, BYTES(arena_strdup(a, below), strcspn(below, "/")),
			arena_strdup(a, pid));
	}
	fclose(f);
}

/* Looks at one process of each mount namespace. */
static struct err *search_processes(struct arena *results, const char *device, const char *root,
				    struct map *bound)
{
	scoped_dir *processes = opendir("/proc");
	struct map seen = { 0 };
	scoped_arena a = { 0 };

	if (processes == NULL)
		return err_errno(errno, "cannot list the processes");
	DIR_FOR(d, processes) {
		struct stat ns;

		if (strspn(d->d_name, "0123456789") == 0)
			continue;
		if (stat(arena_printf(&a, "/proc/%s/ns/mnt", d->d_name), &ns) == 0 &&
		    map_set(&seen,
			    BYTES(arena_dup(&a, &ns.st_ino, sizeof(ns.st_ino)), sizeof(ns.st_ino)),
			    &seen) != NULL)
			continue;
		add_bound(results, d->d_name, device, root, bound);
	}
	map_deinit(&seen);
	return NULL;
}

struct err *disk_find_bound(struct arena *a, const char *path, struct map *ret)
{
	scoped_free char *real = realpath(path, NULL);
	scoped_free char *line = NULL;
	scoped_free char *root = NULL;
	const char *below;
	struct mountinfo m;
	struct statx sx;

	if (real == NULL || statx(AT_FDCWD, real, AT_NO_AUTOMOUNT, STATX_MNT_ID, &sx) != 0)
		return err_errno(errno, "cannot look at %s", path);
	below = find_mount(sx.stx_mnt_id, &line, &m) ? find_below(real, m.point) : NULL;
	if (below == NULL)
		return err_new(ERR_IO, "cannot find the mount that has %s", path);
	root = mem_printf("%s%s", strcmp(m.root, "/") == 0 ? "" : m.root, below);
	return search_processes(a, m.device, root, ret);
}

struct err *disk_require_unbound(const char *path)
{
	scoped_arena a = { 0 };
	struct map bound = { 0 };
	struct err *e = disk_find_bound(&a, path, &bound);

	MAP_FOR(const char, pid, &bound)
		e = e ?: err_new(ERR_CONFLICT, "process %s has the directory mounted", pid);
	map_deinit(&bound);
	return e;
}

struct err *disk_share_mount(const char *path, bool slave_is_enough)
{
	scoped_free char *point = realpath(path, NULL);
	struct statx sx;

	if (point == NULL || statx(AT_FDCWD, point, AT_NO_AUTOMOUNT, STATX_MNT_ID, &sx) != 0)
		return err_errno(errno, "cannot look at %s", path);
	if (propagates(sx.stx_mnt_id, slave_is_enough))
		return NULL;
	while (strcmp(point, "/") != 0 && !disk_is_mount(point)) {
		char *slash = strrchr(point, '/');

		slash[slash == point] = '\0';
	}
	if (mount(NULL, point, NULL, MS_SHARED, NULL) != 0)
		return err_errno(errno,
				 "path \"%s\" is mounted on \"%s\" but it is not a shared mount, "
				 "and cannot become one",
				 path, point);
	log_info("a mount is shared with containers now", LOG_STR("mount", point));
	return NULL;
}

static struct err *map_owners(int tree, const struct disk_bind *b)
{
	scoped_fd userns = open(b->userns, O_RDONLY | O_CLOEXEC);
	struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)userns };

	if (userns < 0)
		return err_errno(errno, "cannot open %s", b->userns);
	if (mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr)) == 0)
		return NULL;
	if (errno == EINVAL)
		return err_new(ERR_UNIMPLEMENTED,
			       "hostUsers: false needs idmapped mounts, which this kernel "
			       "lacks for the file system of %s",
			       b->source);
	return err_errno(errno, "cannot make an idmapped mount of %s", b->source);
}

struct err *disk_bind(const struct disk_bind *b)
{
	scoped_fd tree =
		open_tree(AT_FDCWD, b->source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
	struct mount_attr all = { .propagation = MS_SLAVE };
	struct mount_attr top = { .attr_set = b->read_only ? MOUNT_ATTR_RDONLY : 0 };
	struct stat st;
	int rc;

	if (tree < 0 || fstat(tree, &st) != 0 ||
	    mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &all, sizeof(all)) != 0 ||
	    mount_setattr(tree, "", AT_EMPTY_PATH, &top, sizeof(top)) != 0)
		return errno == ENOSYS
			       ? err_new(ERR_UNIMPLEMENTED, "this kernel has no idmapped mounts")
			       : err_errno(errno, "cannot bind %s", b->source);
	if (b->userns != NULL)
		TRY(map_owners(tree, b));
	rc = S_ISDIR(st.st_mode) ? mkdir(b->target, 0700) : mknod(b->target, S_IFREG | 0600, 0);
	if ((rc != 0 && errno != EEXIST) ||
	    move_mount(tree, "", AT_FDCWD, b->target, MOVE_MOUNT_F_EMPTY_PATH) != 0)
		return err_errno(errno, "cannot mount %s", b->target);
	return NULL;
}
