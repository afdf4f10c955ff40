/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volumes that are mounted for pods, and what is done with them at intervals:
 *
 *   their claim became larger   -> csi_expand
 *   the driver measures volumes -> NodeGetVolumeStats, once a minute
 *   CSIDriver requiresRepublish -> csi_mount again, with new tokens, once a minute
 *
 * Calls for one volume do not delay others. The loop's thread.
 */
#ifndef AGENT_STORAGE_CSI_CSI_MOUNTED_H
#define AGENT_STORAGE_CSI_CSI_MOUNTED_H

#include "agent/storage/csi/csi_volume.h"
#include "base/os/disk_space.h"

struct csi_mount;
struct csi_mounts;

/* After csi_mount; also for a volume that is known already. */
void csi_mounted_add(struct csi_mounts *m, const struct csi_mount *c);
/* Before NodeUnpublishVolume, by the owner of the volume's turn. */
void csi_mounted_remove(struct csi_mounts *m, const struct csi_volume *v);

struct csi_health {
	bool is_known, is_abnormal;
};
/* What the driver measured last. False: nothing yet. volume: name in the record. */
bool csi_mounted_usage(const struct csi_mounts *m, const char *pod_uid, const char *volume,
		       struct disk_space *ret, struct csi_health *ret_health);

/* ---- between the files of this module ---- */
void csi_mounted_open(struct csi_mounts *m);
void csi_mounted_close(struct csi_mounts *m); /* csi_mounts_try_close follows. */
bool csi_mounted_busy(const struct csi_mounts *m);

#endif
