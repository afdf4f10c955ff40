/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: disk usage like du: allocated blocks of files and directories, without following links.
 * Files may disappear meanwhile; they are not counted.
 */
#include "agent/storage/disk/usage.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "base/os/file.h"
#include "base/map.h"
#include "base/os/directory.h"
#include "base/os/system_clock.h"

#define DEPTH       128
#define BLOCK_BYTES 512 /* Unit of st_blocks. */
#define MARK        ".usage"
#define LINKED_MAX  100000 /* Bounds the memory of a walk. Further files count once for each name. */

struct walk {
	struct disk_usage *usage;
	struct map linked; /* Inode numbers of counted files with several names. */
	uint64_t end_ms;
	bool is_late;
};

static void add_stat(const struct stat *st, struct walk *walk)
{
	if (!S_ISDIR(st->st_mode) && st->st_nlink > 1) {
		if (map_get_u64(&walk->linked, st->st_ino) != NULL)
			return;
		if (walk->linked.count < LINKED_MAX)
			map_set_u64(&walk->linked, st->st_ino, walk);
	}
	walk->usage->bytes += (uint64_t)st->st_blocks * BLOCK_BYTES;
	walk->usage->inodes++;
}

/* Takes ownership of fd. */
static void add_entries(int fd, int depth, struct walk *walk)
{
	scoped_dir *dir = fdopendir(fd);
	struct stat st;

	if (dir == NULL) {
		close(fd);
		return;
	}
	DIR_FOR(d, dir) {
		int inner;

		walk->is_late = system_monotonic_ms() >= walk->end_ms;
		if (walk->is_late)
			return;
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0 ||
		    fstatat(dirfd(dir), d->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0)
			continue;
		if (!S_ISDIR(st.st_mode)) {
			add_stat(&st, walk);
			continue;
		}
		inner = openat(dirfd(dir), d->d_name,
			       O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (inner < 0)
			continue;
		if (disk_is_mount_fd(inner) || depth >= DEPTH) {
			close(inner);
			continue;
		}
		add_stat(&st, walk);
		add_entries(inner, depth + 1, walk);
	}
}

bool disk_usage_add_until(const char *path, uint64_t end_ms, struct disk_usage *usage)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct walk walk = { .usage = usage, .end_ms = end_ms };
	struct stat st;

	if (fd < 0)
		return true;
	if (fstat(fd, &st) == 0)
		add_stat(&st, &walk);
	add_entries(fd, 0, &walk);
	map_deinit(&walk.linked);
	return !walk.is_late;
}

void disk_usage_add(const char *path, struct disk_usage *usage)
{
	disk_usage_add_until(path, UINT64_MAX, usage);
}

struct err *disk_usage_mark(const char *path)
{
	scoped_free char *file = mem_printf("%s" MARK, path), *text = NULL;
	struct disk_usage usage = { 0 };

	disk_usage_add(path, &usage);
	text = mem_printf("%" PRIu64 " %" PRIu64 "\n", usage.bytes, usage.inodes);
	return file_write(file, BYTES_STR(text), 0600);
}

static void add_tree_growth(const char *mark, struct disk_usage *usage)
{
	scoped_free char *path = mem_strndup(mark, strlen(mark) - strlen(MARK));
	struct disk_usage then, now = { 0 };
	scoped_arena a = { 0 };
	const char *text = file_read_text(&a, mark, 64);

	if (text == NULL || sscanf(text, "%" SCNu64 " %" SCNu64, &then.bytes, &then.inodes) != 2)
		return;
	disk_usage_add(path, &now);
	usage->bytes += now.bytes - min(then.bytes, now.bytes);
	usage->inodes += now.inodes - min(then.inodes, now.inodes);
}

void disk_usage_add_growth(const char *directory, struct disk_usage *usage)
{
	scoped_dir *dir = opendir(directory);

	DIR_FOR(d, dir) {
		scoped_free char *path = mem_printf("%s/%s", directory, d->d_name);
		const char *suffix = strrchr(d->d_name, '.');

		if (suffix != NULL && strcmp(suffix, MARK) == 0)
			add_tree_growth(path, usage);
	}
}
