/* SPDX-License-Identifier: Apache-2.0 */
/* Files that are replaced atomically while containers read them. */
#ifndef AGENT_STORAGE_VOLUME_ATOMIC_WRITER_H
#define AGENT_STORAGE_VOLUME_ATOMIC_WRITER_H

#include "agent/storage/volume/volume_payload.h"

/*
 * Makes the directory contain exactly these files (paths from API objects: relative, without "..").
 * group: owner group of all files, which gets read permission; -1 = none. wall_ms: names the
 * directory of this version. The volume's directory must exist. Does nothing if the files are the
 * same. Blocks; any thread.
 */
struct err *atomic_write(const char *dir, const struct volume_files *files, int64_t group,
			 int64_t wall_ms) MUST_CHECK;

#endif
