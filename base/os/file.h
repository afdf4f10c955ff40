/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Small files as a whole: configuration, keys, records. All calls block; any thread. Errors name
 * the path. The replicated store has a disk of its own (store/wal/disk.h).
 */
#ifndef BASE_OS_FILE_H
#define BASE_OS_FILE_H

#include "base/mem.h"

/* Appends a file's content to `out`. More than `max` bytes: TOO_LARGE, and `out` holds a part. Also
 * for files without a size, as those of /proc are. */
struct err *file_read(const char *path, size_t max, struct buf *out) MUST_CHECK;
/* The content without blanks around it, in the arena; "" if it cannot be read or has more than `max` bytes. */
const char *file_read_text(struct arena *a, const char *path, size_t max);
/* Writes everything at the current offset. */
struct err *fd_write(int fd, struct bytes content) MUST_CHECK;
/* Creates or overwrites the file. The mode is independent of the umask. */
struct err *file_write(const char *path, struct bytes content, mode_t mode) MUST_CHECK;
/* The same, and it is on the disk when this returns. A power loss before that may leave it empty. */
struct err *file_write_durably(const char *path, struct bytes content, mode_t mode) MUST_CHECK;
/*
 * Writes a temporary file and renames it to `path`: readers see the old or the new file, also if
 * the process is killed. After a power loss the file may be empty.
 */
struct err *file_replace(const char *path, struct bytes content, mode_t mode) MUST_CHECK;
/* The same, and it is on the disk when this returns: also a power loss leaves the old or the new.
 */
struct err *file_replace_durably(const char *path, struct bytes content, mode_t mode) MUST_CHECK;
/* Gives a draft, whose content the caller has synced, its name in a way that survives a power loss. */
struct err *file_publish(const char *draft, const char *path) MUST_CHECK;
/* Makes the names in a directory survive a power loss. */
struct err *dir_sync(const char *path) MUST_CHECK;
/* Creates a directory with this mode, and parents with 0755. An existing one keeps its mode. */
struct err *dir_make(const char *path, mode_t mode) MUST_CHECK;

#endif
