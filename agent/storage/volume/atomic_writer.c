/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes a volume in the layout of kubelet's AtomicWriter, so that a container always sees one
 * version of all files, never a mixture:
 *
 *   ..2026_11_28_12_30_00.123456789/   the files of one version
 *   ..data -> ..2026_11_28_...         replaced atomically by rename(2)
 *   name   -> ..data/name              one link for each first component of a path
 *
 *   unchanged? -> write the new version -> link "..data_tmp" -> rename to "..data"
 *              -> add links for new files, remove those of old ones -> remove the old version
 *
 * A crash leaves at most an unused version, which the next write removes.
 */
#include "agent/storage/volume/atomic_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/map.h"
#include "base/os/directory.h"

static struct err *make_error(const char *what, const char *path)
{
	return err_new(ERR_IO, "cannot %s %s: %s", what, path, strerror(errno));
}

static bool has_content(int dir, const struct volume_file *file, int64_t group, uint32_t root_id)
{
	scoped_fd fd = openat(dir, file->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	scoped_free uint8_t *have = NULL;
	struct stat st;
	ssize_t n;

	if (fd < 0 || fstat(fd, &st) != 0 || (size_t)st.st_size != file->data.len ||
	    st.st_uid < root_id)
		return false;
	if (group < 0 && (st.st_mode & 0777) != file->mode)
		return false;
	have = mem_alloc(file->data.len + 1);
	n = read(fd, have, file->data.len + 1);
	return n == (ssize_t)file->data.len &&
	       (n == 0 || memcmp(have, file->data.data, file->data.len) == 0);
}

static size_t count_files(int dir)
{
	int copy = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	scoped_dir *d = copy < 0 ? NULL : fdopendir(copy);
	size_t n = 0;

	if (d == NULL) {
		if (copy >= 0)
			close(copy);
		return 0;
	}
	DIR_FOR(e, d) {
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
			continue;
		if (e->d_type == DT_DIR) {
			scoped_fd below = openat(dir, e->d_name,
						 O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

			n += below < 0 ? 0 : count_files(below);
		} else {
			n++;
		}
	}
	return n;
}

static bool is_current(int dir, const struct volume_files *files, int64_t group)
{
	scoped_fd data = openat(dir, "..data", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (data < 0)
		return false;
	for (size_t i = 0; i < files->count; i++) {
		if (!has_content(data, &files->items[i], group, files->root_id))
			return false;
	}
	return count_files(data) == files->count;
}

static struct err *give_to_root(int dir, const char *name, uint32_t root_id)
{
	if (root_id != 0 && fchownat(dir, name, root_id, root_id, AT_SYMLINK_NOFOLLOW) != 0)
		return make_error("change the owner of", name);
	return NULL;
}

/* Creates the parent directories of a file. The components of its path were validated by the
 * API. */
static struct err *make_parents(int dir, const char *path, uint32_t root_id)
{
	scoped_free char *copy = mem_strdup(path);

	for (char *slash = strchr(copy, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		if (mkdirat(dir, copy, 0755) != 0 && errno != EEXIST)
			return make_error("make", copy);
		TRY(give_to_root(dir, copy, root_id));
		*slash = '/';
	}
	return NULL;
}

static struct err *write_file(int dir, const struct volume_file *file, int64_t group,
			      uint32_t root_id)
{
	scoped_fd fd = -1;
	size_t done = 0;

	TRY(make_parents(dir, file->path, root_id));
	fd = openat(dir, file->path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return make_error("make", file->path);
	while (done < file->data.len) {
		ssize_t n = write(fd, file->data.data + done, file->data.len - done);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return make_error("write", file->path);
		done += (size_t)n;
	}
	TRY(give_to_root(dir, file->path, root_id));
	if ((group >= 0 || file->user >= 0) &&
	    fchown(fd, file->user >= 0 ? root_id + (uid_t)file->user : (uid_t)-1,
		   group >= 0 ? root_id + (gid_t)group : (gid_t)-1) != 0)
		return make_error("change the owner of", file->path);
	/* kubelet's SetVolumeOwnership for read-only volumes: the group may read. */
	if (fchmod(fd, group >= 0 ? (file->mode | 0440) : file->mode) != 0)
		return make_error("set the mode of", file->path);
	return NULL;
}

static void first_part(const char *path, char part[256])
{
	snprintf(part, 256, "%.*s", (int)strcspn(path, "/"), path);
}

static struct err *link_names(int dir, const struct volume_files *files)
{
	for (size_t i = 0; i < files->count; i++) {
		char name[256], target[300];
		ssize_t n;

		first_part(files->items[i].path, name);
		n = readlinkat(dir, name, target, sizeof(target));
		if (n >= 0)
			continue;
		snprintf(target, sizeof(target), "..data/%s", name);
		if (symlinkat(target, dir, name) != 0 && errno != EEXIST)
			return make_error("link", name);
		TRY(give_to_root(dir, name, files->root_id));
	}
	return NULL;
}

static bool is_link(int dir, const char *name)
{
	struct stat st;

	return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode);
}

/* Removes links of removed files and all versions except the current one. Other entries are mount
 * points, whose removal would take a mount from a container. */
static void remove_old_versions(int dir, const struct volume_files *files, const char *current)
{
	int copy = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	scoped_dir *d = copy < 0 ? NULL : fdopendir(copy);
	struct map wanted = { 0 }; /* The first components of the paths. */

	if (d == NULL) {
		if (copy >= 0)
			close(copy);
		return;
	}
	for (size_t i = 0; i < files->count; i++) {
		const char *path = files->items[i].path;

		map_set(&wanted, BYTES(path, strcspn(path, "/")), (void *)path);
	}
	DIR_FOR(e, d) {
		const char *name = e->d_name;

		if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
		    strcmp(name, "..data") == 0 || strcmp(name, current) == 0)
			continue;
		if (strncmp(name, "..", 2) == 0)
			err_free(disk_remove_at(dir, name)); /* The next write tries again. */
		else if (map_get(&wanted, BYTES_STR(name)) == NULL && is_link(dir, name))
			unlinkat(dir, name, 0);
	}
	map_deinit(&wanted);
}

/* Creates a new directory; adds a counter if there was another change in the same millisecond. */
static struct err *make_version(int dir, int64_t wall_ms, char name[64])
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm tm;

	gmtime_r(&seconds, &tm);
	for (int64_t ns = wall_ms % 1000 * 1000000;; ns++) {
		snprintf(name, 64, "..%04d_%02d_%02d_%02d_%02d_%02d.%09d", tm.tm_year + 1900,
			 tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec, (int)ns);
		if (mkdirat(dir, name, 0755) == 0)
			return NULL;
		if (errno != EEXIST)
			return make_error("make", name);
	}
}

struct err *atomic_write(const char *dir, const struct volume_files *files, int64_t group,
			 int64_t wall_ms)
{
	scoped_fd fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	scoped_fd version = -1;
	char name[64];

	if (fd < 0)
		return make_error("open", dir);
	if (is_current(fd, files, group)) {
		ssize_t len = readlinkat(fd, "..data", name, sizeof(name) - 1);

		if (len < 0)
			return make_error("read the link", "..data");
		name[len] = '\0';
		remove_old_versions(fd, files, name); /* Of a write that was interrupted. */
		return link_names(fd, files);
	}
	TRY(make_version(fd, wall_ms, name));
	version = openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (version < 0)
		return make_error("open", name);
	for (size_t i = 0; i < files->count; i++)
		TRY(write_file(version, &files->items[i], group, files->root_id));
	TRY(give_to_root(fd, name, files->root_id));
	if (fchmod(version, 0755) != 0)
		return make_error("set the mode of", name);
	unlinkat(fd, "..data_tmp", 0);
	if (symlinkat(name, fd, "..data_tmp") != 0)
		return make_error("link", "..data_tmp");
	TRY(give_to_root(fd, "..data_tmp", files->root_id));
	if (renameat(fd, "..data_tmp", fd, "..data") != 0)
		return make_error("rename", "..data_tmp");
	TRY(link_names(fd, files));
	remove_old_versions(fd, files, name);
	return NULL;
}
