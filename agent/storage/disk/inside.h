/* SPDX-License-Identifier: Apache-2.0 */
/* Files in an untrusted directory tree, such as an image or a volume. */
#ifndef AGENT_STORAGE_DISK_INSIDE_H
#define AGENT_STORAGE_DISK_INSIDE_H

#include "base/mem.h"

/*
 * Opens a regular file with `root` as root directory, so that links cannot lead outside. Returns -1
 * if it does not exist or is not a regular file; opening a FIFO could block for ever. *ret_size may
 * be NULL.
 */
int disk_open_inside(const char *root, const char *path, int64_t *ret_size);
/*
 * The real path of a directory below `root`, with all links resolved inside it; the caller frees
 * it. Missing directories are created. NULL: it cannot be created, or is not a directory. Only safe
 * while no other process changes the tree.
 */
char *disk_dir_inside(const char *root, const char *path);

#endif
