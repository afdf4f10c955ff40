/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volumes of the node's pods. Implements struct pod_volumes (agent/pod/pod.h) for emptyDir,
 * hostPath, configMap, secret, downwardAPI, projected, image, csi, nfs, iscsi, fc, flexVolume, and claims bound to
 * volumes on the node, in the network or of a CSI driver.
 *
 *   <pod's directory>/volumes/<plugin>/<volume>/   content of a volume; plugin is kubelet's name:
 *                                                  "kubernetes.io~empty-dir"
 *   <pod's directory>/volume-subpaths/<n>          bind mounts of subPaths
 *
 * Mounted ConfigMaps and Secrets are watched, so that changes reach their files; tokens are renewed
 * after 80% of their lifetime. Unsupported requests fail in setup instead of giving an empty
 * directory.
 *
 * Everything runs on one loop's thread; files are written in jobs.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_H
#define AGENT_STORAGE_VOLUME_VOLUME_H

#include "agent/pod/pod.h"
#include "agent/storage/volume/downward.h"
#include "agent/storage/volume/volume_usage.h"

struct csi_mounts;
struct mount_gate;
struct scsi_roots;
struct selinux_policy;
struct volumes_config {
	struct loop *loop;
	struct client *client; /* Must outlive the volumes. */
	/* Value of resourceFieldRef for unset limits. */
	struct downward_node allocatable;
	/* Thread that removes files, which may take minutes, so that it does not delay the start of
	 * pods. NULL = the loop's job pool. */
	struct worker *remover;
	struct csi_mounts *csi;  /* Must outlive the volumes; NULL = no CSI volumes. */
	struct mount_gate *gate; /* Likewise; NULL = none. */
	const char *kubelet;     /* Likewise; see kubelet_paths.h. */
	/* Where iSCSI and Fibre Channel disks appear; NULL = /sys and /dev. */
	const struct scsi_roots *disks;
	const struct selinux_policy *selinux; /* NULL = off. */
	void (*on_change)(void *data); /* san_add_in_use returns something else. May be NULL. */
	/* An event about a volume that the pod can use nevertheless. May be NULL. */
	void (*on_warning)(void *data, const char *pod_uid, const char *reason,
			   const char *message);
	void *data;
};
struct pod_volumes *volumes_open(const struct volumes_config *config);
/* The Node object, copied; PersistentVolumes can require labels of it. */
void volumes_set_node(struct pod_volumes *v, const struct value *node);
/* Requests new tokens for all pods, since the key of the present ones may be dropped soon. */
void volumes_renew_tokens(struct pod_volumes *v);
/* How full the claims of running pods were at most half a minute ago. u is borrowed for the call. */
void volumes_each_usage(const struct pod_volumes *v,
			void (*fn)(void *data, const struct volume_usage *u), void *data);
/* The directories that the pod with this uid may write to as claims. Returns their number. */
size_t volumes_list_directories(const struct pod_volumes *v, const char *uid, struct arena *a,
				struct volume_directory **ret);
/* Appends the number of volumes by plugin (volume_metrics.c). */
void volumes_write_metrics(const struct pod_volumes *v, struct buf *out);
/* Ends the watches; mounts stay for the next start. Waiting requests fail with CANCELED. Calls
 * `closed` when no job or call is in progress; the volumes are freed then. */
void volumes_close(struct pod_volumes *v, void (*closed)(void *data), void *data);

#endif
