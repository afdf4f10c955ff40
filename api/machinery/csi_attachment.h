/* SPDX-License-Identifier: Apache-2.0 */
/* Volumes that are attached to nodes, and names of their VolumeAttachments,
 * which controllers create and agents read. */
#ifndef API_MACHINERY_CSI_ATTACHMENT_H
#define API_MACHINERY_CSI_ATTACHMENT_H

#include "api/machinery/value.h"

#define FLEX_ATTACHER "flexvolume.tripod.io"

/*
 * driver: of a CSI volume. Disks of a storage network and flexVolumes have one of our own,
 * because their node attaches them: the VolumeAttachment only says which node
 * may use the disk. "" = other volumes.
 */
struct attachable {
	const char *driver, *handle;
	bool is_disk;
};
/* From name and spec of a PersistentVolume; strings are in the arena. */
struct attachable attachable_read(struct arena *a, const char *name, const struct value *spec);
/* "csi-" and the SHA-256 of the three texts; in the arena. */
const char *csi_attachment_name(struct arena *a, const char *handle, const char *driver,
				const char *node);
/* "kubernetes.io/csi/<driver>^<handle>", as in the status of Nodes; in the arena. */
const char *csi_unique_name(struct arena *a, const char *driver, const char *handle);
/* The same, and for disks "kubernetes.io/iscsi/<handle>" or "<FlexVolume driver>/<name>". */
const char *attachable_name(struct arena *a, const struct attachable *v);
/* The reverse; false: not such a name. */
bool attachable_parse(struct arena *a, const char *name, struct attachable *ret);

#endif
