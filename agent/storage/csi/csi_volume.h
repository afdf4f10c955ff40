/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a CSI volume is on this node: names, paths, the record on disk, and the messages to its
 * driver. Paths and names are kubelet's, so that drivers and tools find them. Pure.
 *
 *   <kubelet>/pods/<uid>/volumes/kubernetes.io~csi/<name>/mount           for the pod
 *   <kubelet>/pods/<uid>/volumes/kubernetes.io~csi/<name>/vol_data.json   the record
 *   <kubelet>/plugins/kubernetes.io/csi/<driver>/<hash>/globalmount       shared by all pods
 *   <kubelet>/plugins/kubernetes.io/csi/volumeDevices/{staging,publish}/  the same for devices
 *   <kubelet>/plugins/tripod.io/unstage/<hash>/vol_data.json              no pod has it, still staged
 */
#ifndef AGENT_STORAGE_CSI_CSI_VOLUME_H
#define AGENT_STORAGE_CSI_CSI_VOLUME_H

#include "api/machinery/value.h"
#include "proto/out/csi/node.pb-c.h"

enum csi_ability { /* Bits; numbers of NodeServiceCapability.RPC.Type. */
		   CSI_STAGE = 1 << 1,
		   CSI_STATS = 1 << 2,
		   CSI_EXPAND = 1 << 3,
		   CSI_MULTI_WRITER = 1 << 5,
		   CSI_MOUNT_GROUP = 1 << 6,
};

struct csi_volume {
	const char *name;    /* Of the PersistentVolume, or of the pod's volume if inline. */
	const char *driver;  /* "hostpath.csi.k8s.io" */
	const char *handle;  /* The driver's id of the volume. */
	const char *pod;     /* uid */
	bool block, inlined; /* volumeMode Block; volume.csi of the pod. */
	bool staged;         /* NodeStageVolume was called or will be. */
	bool is_own;         /* The record is an agent's; a kubelet has others in the same form. */
};

struct csi_volume csi_volume_copy(struct arena *a, const struct csi_volume *v);

/* Strings are in the arena. The volume's name and handle are checked by the API server. */
const char *csi_volume_directory(struct arena *a, const char *kubelet, const struct csi_volume *v);
const char *csi_volume_target(struct arena *a, const char *kubelet, const struct csi_volume *v);
const char *csi_volume_staging(struct arena *a, const char *kubelet, const struct csi_volume *v);
#define CSI_UNSTAGE_DIRECTORY "plugins/tripod.io/unstage"
const char *csi_volume_unstage_directory(struct arena *a, const char *kubelet,
					 const struct csi_volume *v);
/* "kubernetes.io/csi/<driver>^<handle>", as in the status of the Node. */
const char *csi_volume_unique_name(struct arena *a, const struct csi_volume *v);
const char *csi_inline_handle(struct arena *a, const char *pod_uid, const char *volume);

/* vol_data.json. */
void csi_record_write(struct buf *out, const struct csi_volume *v, const char *node);
struct err *csi_record_read(struct arena *a, struct bytes json, struct csi_volume *ret) MUST_CHECK;

/* ---- messages; everything in the arena ---- */

struct csi_entries {
	Csi__V1__Entry **items;
	size_t count, cap;
};
/* From an object with string members; of a Secret's data the decoded bytes. */
struct csi_entries csi_entries_of(struct arena *a, const struct value *object);
/* Replaces the entry with this key, or appends one. */
void csi_entries_set(struct arena *a, struct csi_entries *e, const char *key, const char *value);
/* From the spec of a PersistentVolume. group: volume_mount_group, or -1. */
Csi__V1__VolumeCapability *csi_capability(struct arena *a, const struct value *modes,
					  const struct value *mount_options, const char *fs_type,
					  const struct csi_volume *v, uint32_t abilities,
					  int64_t group);
/* kubelet's supportsFSGroup: may the files get the pod's group? modes: NULL for an inline volume. */
bool csi_sets_group(const struct value *driver, const struct value *modes, const char *fs_type);
/* Checks volumeLifecycleModes. driver: null if there is no CSIDriver. */
struct err *csi_check_lifecycle(const struct value *driver, const struct csi_volume *v) MUST_CHECK;
/* The attacher says that the node has no place for the volume, and the driver corrects its limit (KEP-4876). */
bool csi_attach_limit_exceeded(const struct value *driver, const struct value *attachment);

#endif
