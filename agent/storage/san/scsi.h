/* SPDX-License-Identifier: Apache-2.0 */
/* SCSI disks of the node, as the kernel shows them in /sys. Blocks; any thread. */
#ifndef AGENT_STORAGE_SAN_SCSI_H
#define AGENT_STORAGE_SAN_SCSI_H

#include "base/mem.h"

/* Where the directories of the kernel, udev and open-iscsi are; tests have their own. */
struct scsi_roots {
	const char *sys, *dev;    /* "/sys", "/dev" */
	const char *databases[2]; /* Distributions have one or the other. May be NULL. */
};

/* An iSCSI session has a SCSI host of its own. */
struct iscsi_session {
	int host;
	const char *directory;
	const char *portals[2]; /* The present one, and the requested one. */
};
/* Sessions with this target, in the arena. */
size_t iscsi_sessions_list(struct arena *a, const struct scsi_roots *r, const char *target,
			   const struct iscsi_session **ret);
/* The session with this portal, "192.0.2.1:3260"; NULL = none. */
const struct iscsi_session *iscsi_session_find(struct arena *a, const struct scsi_roots *r,
					       const char *target, const char *portal);
/* The disks of a session, such as "sdb"; lun -1 = of all LUNs. */
size_t iscsi_session_disks(struct arena *a, const struct iscsi_session *s, int64_t lun,
			   const char ***ret);

/* Disks by udev's names: part of a name in /dev/disk/by-path, or a name in /dev/disk/by-id. "" = none. */
const char *scsi_disk_by_path(struct arena *a, const struct scsi_roots *r, const char *part);
const char *scsi_disk_by_id(struct arena *a, const struct scsi_roots *r, const char *name);

/* The multipath device that has this disk, such as "dm-0"; "" = none. */
const char *scsi_multipath_of(struct arena *a, const struct scsi_roots *r, const char *disk);
size_t scsi_multipath_disks(struct arena *a, const struct scsi_roots *r, const char *device,
			    const char ***ret);

/* Looks for new disks. what: "0 0 3" = LUN 3, "- - -" = all. host -1 = all hosts. */
struct err *scsi_scan(const struct scsi_roots *r, int host, const char *what) MUST_CHECK;
/* Whether a mount, a multipath device or a program has the disk for itself. */
bool scsi_is_used(const struct scsi_roots *r, const char *disk);
/* Removes the disk from the kernel after its data is written. UNAVAILABLE: it is used. */
struct err *scsi_remove(const struct scsi_roots *r, const char *disk) MUST_CHECK;

#endif
