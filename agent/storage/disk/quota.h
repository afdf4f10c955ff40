/* SPDX-License-Identifier: Apache-2.0 */
/* Size limits of directories by project quotas (XFS, ext4 with the features project and quota). */
#ifndef AGENT_STORAGE_DISK_QUOTA_H
#define AGENT_STORAGE_DISK_QUOTA_H

#include "base/mem.h"

/*
 * Limits the directory and everything that is created in it to `bytes`; 0 removes the limit. The
 * directory should be empty the first time. Returns UNIMPLEMENTED if the file system has no project
 * quotas or is mounted without them (prjquota).
 */
struct err *disk_quota_set(const char *path, int64_t bytes) MUST_CHECK;

#endif
