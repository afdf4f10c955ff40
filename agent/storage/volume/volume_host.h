/* SPDX-License-Identifier: Apache-2.0 */
/* File system operations for volumes. All functions block; any thread. */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_HOST_H
#define AGENT_STORAGE_VOLUME_VOLUME_HOST_H

#include "base/mem.h"

/* Mounts a tmpfs at path, which is created; an existing mount stays. Not swapped if the kernel
 * supports that. size_bytes 0 = the kernel's default. */
struct err *host_mount_tmpfs(const char *path, int64_t size_bytes, uint32_t mode) MUST_CHECK;
/* Mounts a hugetlbfs with the given page size; an existing mount stays. */
struct err *host_mount_huge_pages(const char *path, int64_t page_bytes) MUST_CHECK;
/* Checks the type of a hostPath; "" checks nothing. Creates the path for "DirectoryOrCreate" and
 * "FileOrCreate". Errors: kubelet's "hostPath type check failed: ...". */
struct err *host_path_check(const char *path, const char *type) MUST_CHECK;
/* Changes the group of a writable volume, like kubelet's SetVolumeOwnership: files g+rw,
 * directories g+rwxs. root_only: does nothing if the top directory is right already
 * (OnRootMismatch). */
struct err *host_set_group(const char *path, int64_t group, bool root_only) MUST_CHECK;
/*
 * Bind-mounts <volume>/<sub_path> at `target`. Links that leave the volume are an error, as in
 * kubelet (openat2 with RESOLVE_BENEATH; RESOLVE_IN_ROOT would redirect them), and the opened file
 * is mounted. With `make`, missing directories are created. Idempotent.
 */
struct err *host_bind_sub_path(const char *volume, const char *sub_path, bool make,
			       const char *target) MUST_CHECK;
/* FNV-1a hash that names the mount of a subPath; stable across restarts of the agent. Pure. */
uint64_t volume_path_hash(const char *path);
/* Unmounts everything below a directory and removes it, without following links or touching the
 * content of mounts. Idempotent. */
struct err *host_remove_volumes(const char *dir) MUST_CHECK;
struct err *host_unmount_volumes(const char *dir) MUST_CHECK; /* Only the first half. */

/* A directory that everyone may write to. An existing one keeps the mode that containers gave it. */
struct err *host_make_empty_dir(const char *path) MUST_CHECK;

#endif
