/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A local volume that several pods of the node use. As with kubelet, only a pod that finds it unused
 * gives it its fsGroup: another group could take the files away from a pod that is running.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_SHARE_H
#define AGENT_STORAGE_VOLUME_VOLUME_SHARE_H

#include "base/mem.h"

struct volume_share {
	const char *pod_dir;
	const char *source; /* local.path of the PersistentVolume: a directory or device. */
	const char *path;   /* Where its files are. */
	int64_t group;      /* -1 = no change. */
	bool root_only;     /* See host_set_group. */
};
/*
 * Makes the pod a user of the volume until its volumes are removed. *ret_kept: the group that the volume
 * has instead of the requested one; -1 = none. Idempotent. Blocks, also while another pod sets the group;
 * any thread.
 */
struct err *volume_share_join(const struct volume_share *s, int64_t *ret_kept) MUST_CHECK;

#endif
