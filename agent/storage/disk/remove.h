/* SPDX-License-Identifier: Apache-2.0 */
/* Removes untrusted directory trees: images, volumes, writable layers of containers. */
#ifndef AGENT_STORAGE_DISK_REMOVE_H
#define AGENT_STORAGE_DISK_REMOVE_H

#include "base/mem.h"

/*
 * Removes a file or directory with everything below, at any depth. Does not follow links or enter
 * mounts; a mount is an error (CONFLICT), and its content stays. Idempotent. Blocks; any thread.
 */
struct err *disk_remove(const char *path) MUST_CHECK;
/* The same for an entry of an open directory (O_PATH is sufficient). `name` has no "/". */
struct err *disk_remove_at(int directory, const char *name) MUST_CHECK;

#endif
