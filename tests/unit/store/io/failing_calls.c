/* SPDX-License-Identifier: Apache-2.0 */
/* See failing_calls.h. The linker's --wrap would not reach a shared library. */
#include "tests/unit/store/io/failing_calls.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

enum access { READS, WRITES };

static _Atomic int calls_left, failures_left, failure;
static const char *_Atomic first_failed;

void failing_calls_begin(int n, int count, int error)
{
	first_failed = NULL;
	calls_left = n;
	failure = error;
	failures_left = count;
}

const char *failing_calls_end(void)
{
	failures_left = 0;
	return first_failed;
}

static bool should_fail(const char *name, enum access access)
{
	if (failures_left <= 0 || (access == READS && failure != EIO) || --calls_left > 0)
		return false;
	failures_left--;
	if (first_failed == NULL)
		first_failed = name;
	errno = failure;
	return true;
}

#define REPLACE(name, access, type, failed, parameters, ...)                                       \
	type replace_##name parameters __asm__(#name);                                             \
	type replace_##name parameters                                                             \
	{                                                                                          \
		__typeof__(replace_##name) *real = dlsym(RTLD_NEXT, #name);                        \
		return should_fail(#name, access) ? (failed) : real(__VA_ARGS__);                  \
	}
/* Programs use either name, depending on _FILE_OFFSET_BITS. */
#define REPLACE_BOTH(name, ...) REPLACE(name, __VA_ARGS__) REPLACE(name##64, __VA_ARGS__)

REPLACE_BOTH(open, READS, int, -1, (const char *path, int flags, mode_t mode), path, flags, mode)
REPLACE_BOTH(openat, READS, int, -1, (int dir, const char *path, int flags, mode_t mode), dir, path,
	     flags, mode)
REPLACE_BOTH(readdir, READS, void *, NULL, (void *dir), dir)
REPLACE_BOTH(pread, READS, ssize_t, -1, (int fd, void *p, size_t len, off_t at), fd, p, len, at)
REPLACE_BOTH(pwrite, WRITES, ssize_t, -1, (int fd, const void *p, size_t len, off_t at), fd, p, len,
	     at)
REPLACE_BOTH(ftruncate, WRITES, int, -1, (int fd, off_t len), fd, len)
REPLACE_BOTH(posix_fallocate, WRITES, int, errno, (int fd, off_t at, off_t len), fd, at, len)
REPLACE(rename, WRITES, int, -1, (const char *from, const char *to), from, to)
REPLACE(renameat, WRITES, int, -1, (int a, const char *from, int b, const char *to), a, from, b, to)
REPLACE(unlink, WRITES, int, -1, (const char *path), path)
REPLACE(unlinkat, WRITES, int, -1, (int dir, const char *path, int flags), dir, path, flags)

/* No power is cut here, so a sync that succeeds need not wait for the disk. */
int replace_fsync(int fd) __asm__("fsync");
int replace_fsync(int fd)
{
	return should_fail("fsync", WRITES) ? -1 : 0;
}

int replace_fdatasync(int fd) __asm__("fdatasync");
int replace_fdatasync(int fd)
{
	return should_fail("fdatasync", WRITES) ? -1 : 0;
}
