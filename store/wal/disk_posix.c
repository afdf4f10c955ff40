/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the disk of store/wal/disk.h on a POSIX directory.
 *
 * Most functions are one system call. In addition: a created, renamed or unlinked name is durable
 * only after an fsync of its directory, so these three sync the directory; a short write is
 * continued (signal, nearly full disk); EINTR is retried. Nothing else is: after a failed fdatasync
 * the kernel may have dropped the dirty pages, and a second call that succeeds proves nothing about
 * them. The callers end the process.
 *
 * A lock file keeps other processes out of the directory. It is an open file description lock,
 * which ends with the process in any case and is not kept by children.
 */
#include "base/os/directory.h"
#include "store/wal/disk.h"

#include "base/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/disk_space.h"

struct posix_disk {
	struct disk super;
	int dir;
	int lock;
	char *path;
};

struct posix_file {
	struct disk_file super;
	int fd;
	char *name; /* For error messages. */
};

static struct posix_disk *disk_of(struct disk *d)
{
	return container_of(d, struct posix_disk, super);
}

static struct posix_file *file_of(struct disk_file *f)
{
	return container_of(f, struct posix_file, super);
}

static struct err *sync_dir(struct posix_disk *pd)
{
	int rv;

	progress_slow_begin();
	rv = fsync(pd->dir);
	progress_slow_end();
	if (rv != 0)
		return err_errno(errno, "cannot sync directory '%s'", pd->path);
	return NULL;
}

static const struct disk_ops posix_ops;

static struct err *posix_open(struct disk *d, const char *name, bool create, struct disk_file **ret)
{
	struct posix_disk *pd = disk_of(d);
	struct posix_file *pf;
	int fd;

	fd = openat(pd->dir, name, O_RDWR | O_CLOEXEC);
	if (fd < 0 && errno == ENOENT && create) {
		struct err *e;

		fd = openat(pd->dir, name, O_RDWR | O_CLOEXEC | O_CREAT, 0600);
		if (fd < 0)
			return err_errno(errno, "cannot create '%s/%s'", pd->path, name);
		e = sync_dir(pd);
		if (e != NULL) {
			close(fd);
			return e;
		}
	}
	if (fd < 0)
		return err_errno(errno, "cannot open '%s/%s'", pd->path, name);
	fcntl(fd, F_SETFL, O_NOATIME); /* Or a scrub would write the inode. Only the owner may. */
	pf = NEW(struct posix_file);
	pf->super.ops = &posix_ops;
	pf->fd = fd;
	pf->name = mem_strdup(name);
	*ret = &pf->super;
	return NULL;
}

static void posix_close(struct disk_file *f)
{
	struct posix_file *pf = file_of(f);

	close(pf->fd);
	free(pf->name);
	free(pf);
}

static struct err *posix_read(struct disk_file *f, uint64_t offset, void *p, size_t len,
			      size_t *ret_len)
{
	struct posix_file *pf = file_of(f);
	size_t got = 0;

	while (got < len) {
		ssize_t n;

		progress_slow_begin();
		n = pread(pf->fd, (uint8_t *)p + got, len - got, (off_t)(offset + got));
		progress_slow_end();
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EIO)
			return err_new(ERR_CORRUPT, "the disk cannot read '%s' at %llu", pf->name,
				       (unsigned long long)offset + got);
		if (n < 0)
			return err_errno(errno, "cannot read '%s' at %llu", pf->name,
					 (unsigned long long)(offset + got));
		if (n == 0)
			break;
		got += (size_t)n;
	}
	*ret_len = got;
	return NULL;
}

static struct err *posix_write(struct disk_file *f, uint64_t offset, const void *p, size_t len)
{
	struct posix_file *pf = file_of(f);
	size_t put = 0;

	while (put < len) {
		ssize_t n;

		progress_slow_begin();
		n = pwrite(pf->fd, (const uint8_t *)p + put, len - put, (off_t)(offset + put));
		progress_slow_end();
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(errno, "cannot write '%s' at %llu", pf->name,
					 (unsigned long long)(offset + put));
		put += (size_t)n;
	}
	return NULL;
}

static struct err *posix_sync(struct disk_file *f)
{
	struct posix_file *pf = file_of(f);
	int rv;

	progress_slow_begin();
	rv = fdatasync(pf->fd);
	progress_slow_end();
	if (rv != 0)
		return err_errno(errno, "cannot sync '%s'", pf->name);
	return NULL;
}

static struct err *posix_size(struct disk_file *f, uint64_t *ret_size)
{
	struct posix_file *pf = file_of(f);
	struct stat st;

	if (fstat(pf->fd, &st) != 0)
		return err_errno(errno, "cannot stat '%s'", pf->name);
	*ret_size = (uint64_t)st.st_size;
	return NULL;
}

static void posix_drop_cache(struct disk_file *f, uint64_t offset, uint64_t len)
{
	posix_fadvise(file_of(f)->fd, (off_t)offset, (off_t)len, POSIX_FADV_DONTNEED);
}

static bool posix_has_lost_name(struct disk *d, const char *name, struct disk_file *f)
{
	struct stat named, opened;

	if (fstatat(disk_of(d)->dir, name, &named, 0) != 0)
		return errno == ENOENT;
	return fstat(file_of(f)->fd, &opened) == 0 && opened.st_ino != named.st_ino;
}

static struct err *posix_allocate(struct disk_file *f, uint64_t size)
{
	struct posix_file *pf = file_of(f);
	int rv;

	/* Not fallocate: on file systems without it (some network ones) the C library writes
	 * zeros instead. */
	do {
		rv = posix_fallocate(pf->fd, 0, (off_t)size);
	} while (rv == EINTR);
	if (rv != 0)
		return err_errno(rv, "cannot allocate %llu bytes for '%s'",
				 (unsigned long long)size, pf->name);
	return NULL;
}

static int64_t posix_hold_blocks(struct disk_file *f, int64_t more)
{
	const int fd = file_of(f)->fd;
	struct statfs fs;
	struct stat st;

	/* Others, such as Btrfs and ZFS, need a new block for each write. */
	if (fstatfs(fd, &fs) != 0 || fstat(fd, &st) != 0 ||
	    (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC &&
	     fs.f_type != TMPFS_MAGIC))
		return 0;
	if (more > 0) {
		/* A failure shows in the result. */
		(void)!fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, st.st_blocks * S_BLKSIZE + more);
		(void)!fstat(fd, &st);
	}
	return st.st_blocks * S_BLKSIZE;
}

static struct err *posix_rename(struct disk *d, const char *from, const char *to)
{
	struct posix_disk *pd = disk_of(d);

	if (renameat(pd->dir, from, pd->dir, to) != 0)
		return err_errno(errno, "cannot rename '%s/%s' to '%s'", pd->path, from, to);
	return sync_dir(pd);
}

static struct err *posix_unlink(struct disk *d, const char *name)
{
	struct posix_disk *pd = disk_of(d);

	if (unlinkat(pd->dir, name, 0) != 0) {
		if (errno == ENOENT)
			return NULL;
		return err_errno(errno, "cannot remove '%s/%s'", pd->path, name);
	}
	return sync_dir(pd);
}

static struct err *posix_list(struct disk *d, struct arena *a, const char ***ret_names,
			      size_t *ret_count)
{
	struct posix_disk *pd = disk_of(d);
	const char **names = NULL;
	size_t count = 0;
	size_t cap = 0;
	scoped_dir *dir = NULL;
	int fd;

	fd = openat(pd->dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	dir = fd >= 0 ? fdopendir(fd) : NULL;
	if (dir == NULL) {
		struct err *e = err_errno(errno, "cannot list '%s'", pd->path);

		if (fd >= 0)
			close(fd);
		return e;
	}
	for (;;) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(dir);
		if (entry == NULL && errno != 0) /* The other files must not count as missing. */
			return err_errno(errno, "cannot list '%s'", pd->path);
		if (entry == NULL)
			break;
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		ARENA_GROW(a, names, count, cap);
		names[count++] = arena_strdup(a, entry->d_name);
	}
	if (count > 0)
		qsort(names, count, sizeof(*names), text_compare);
	*ret_names = names;
	*ret_count = count;
	return NULL;
}

static struct err *posix_space(struct disk *d, int64_t *ret_free_bytes, int64_t *ret_total_bytes)
{
	struct posix_disk *pd = disk_of(d);
	struct disk_space disk;

	if (!disk_space_read_fd(pd->dir, &disk))
		return err_errno(errno, "cannot get the free space of '%s'", pd->path);
	*ret_free_bytes = (int64_t)disk.available;
	*ret_total_bytes = (int64_t)disk.capacity;
	return NULL;
}

static void posix_free(struct disk *d)
{
	struct posix_disk *pd = disk_of(d);

	if (pd->lock >= 0)
		close(pd->lock);
	if (pd->dir >= 0)
		close(pd->dir);
	free(pd->path);
	free(pd);
}

static const struct disk_ops posix_ops = {
	.open = posix_open,
	.close = posix_close,
	.read = posix_read,
	.write = posix_write,
	.sync = posix_sync,
	.size = posix_size,
	.drop_cache = posix_drop_cache,
	.has_lost_name = posix_has_lost_name,
	.allocate = posix_allocate,
	.hold_blocks = posix_hold_blocks,
	.rename = posix_rename,
	.unlink = posix_unlink,
	.list = posix_list,
	.space = posix_space,
	.free = posix_free,
};

static struct err *take_lock(struct posix_disk *pd)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

	pd->lock = openat(pd->dir, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (pd->lock < 0)
		return err_errno(errno, "cannot open '%s/lock'", pd->path);
	if (fcntl(pd->lock, F_OFD_SETLK, &lock) != 0) {
		if (errno == EAGAIN || errno == EACCES)
			return err_new(ERR_CONFLICT, "another process uses '%s'", pd->path);
		return err_errno(errno, "cannot lock '%s/lock'", pd->path);
	}
	return NULL;
}

struct err *disk_posix_open(const char *dir, struct disk **ret)
{
	struct posix_disk *pd = NEW(struct posix_disk);
	struct err *e = NULL;

	pd->super.ops = &posix_ops;
	pd->lock = -1;
	pd->path = mem_strdup(dir);
	pd->dir = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (pd->dir < 0)
		e = err_errno(errno, "cannot open directory '%s'", dir);
	if (e == NULL)
		e = take_lock(pd);
	if (e != NULL) {
		posix_free(&pd->super);
		return e;
	}
	*ret = &pd->super;
	return NULL;
}
