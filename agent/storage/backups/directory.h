/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directory that an administrator has chosen as the target of backups. A file in it has its identity,
 * so that an empty mount point or another disk is never taken for it. All calls block, perhaps for ever.
 */
#ifndef AGENT_STORAGE_BACKUPS_DIRECTORY_H
#define AGENT_STORAGE_BACKUPS_DIRECTORY_H

#include "base/mem.h"

/*
 * Returns the identity of an existing directory, which gets one if it has none. Refuses tmpfs, and the
 * file systems of the root and of `own_dir`.
 */
struct err *backup_directory_prepare(struct arena *a, const char *path, const char *own_dir,
				     const char **ret_id) MUST_CHECK;
/*
 * Makes it the working directory of this thread alone, so that later calls cannot reach the disk below
 * a mount that goes away. `target` is "IDENTITY:PATH". UNAVAILABLE: it is not there.
 */
struct err *backup_directory_enter(struct arena *a, const char *target) MUST_CHECK;

#endif
