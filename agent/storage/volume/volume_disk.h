/* SPDX-License-Identifier: Apache-2.0 */
/* A volume of the type iscsi, fc or flexVolume: attached to the node and mounted for a pod. */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_DISK_H
#define AGENT_STORAGE_VOLUME_VOLUME_DISK_H

#include "agent/storage/san/scsi.h"
#include "agent/runtime/selinux/selinux_label.h"
#include "api/machinery/value.h"

/* spec: of a PersistentVolume, or a pod's volume. */
static inline bool volume_is_disk(const struct value *spec)
{
	return value_get(spec, "iscsi") != NULL || value_get(spec, "fc") != NULL ||
	       value_get(spec, "flexVolume") != NULL;
}

struct volume_disk;
struct volume_disk_config {
	const char *volume; /* Name of the PersistentVolume, or of the pod's volume. */
	/* Of the PersistentVolume, or a pod's volume. */
	const struct value *spec;
	bool read_only;
	const struct value *pod; /* Borrowed. */
	const char *pod_volume;  /* The volume's name in the pod. */
	const struct selinux_policy *selinux;
	const char *node;
	bool is_persistent; /* A pod's own disk needs no VolumeAttachment. */
};
/* Everything else is copied. Errors in it are errors of volume_disk_reserve. */
struct volume_disk *volume_disk_new(const struct volume_disk_config *config);
void volume_disk_free(struct volume_disk *d); /* Accepts NULL. */

/* Whether the caller has to label the files; otherwise the disk is mounted with a label. */
bool volume_disk_sets_label(const struct volume_disk *d);
/* Whether it may get the pod's fsGroup. Like the label, known once it is mounted. */
bool volume_disk_sets_group(const struct volume_disk *d);
/* False: the disk needs no Secret. *ret_ns is "" for a pod's volume. Borrowed from d. */
bool volume_disk_secret(const struct volume_disk *d, const char **ret_ns, const char **ret_name);
/* body: the Secret in storage encoding. */
struct err *volume_disk_set_secret(struct volume_disk *d, struct bytes body) MUST_CHECK;

/* The VolumeAttachment without which the disk must not be used; NULL = none. Borrowed from d. */
const char *volume_disk_attachment(const struct volume_disk *d);
/* Shows the disk as used by the node, before it is awaited or mounted. */
struct err *volume_disk_reserve(const struct volume_disk *d, const char *pod_dir) MUST_CHECK;

/*
 * *ret_path: dir, where the file system is mounted; or, borrowed from d, the directory of a flexVolume
 * or the device of volumeMode Block.
 * Can be repeated. Blocks; d must not be used meanwhile.
 */
struct err *volume_disk_mount(struct volume_disk *d, const struct scsi_roots *roots,
			      const char *pod_dir, const char *dir,
			      const char **ret_path) MUST_CHECK;
/* Only for a flexVolume that is mounted. Blocks. */
struct err *volume_disk_expand(const struct volume_disk *d, const char *pod_dir, int64_t old_bytes,
			       int64_t new_bytes) MUST_CHECK;

#endif
