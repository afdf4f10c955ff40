/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Attaches iSCSI and Fibre Channel disks to the node and detaches them (kubelet's pkg/volume/iscsi and
 * fc). iSCSI needs iscsiadm and its daemon (Debian: open-iscsi).
 *
 * <pod's directory>/san/<volume> is the record of a disk. It precedes the first command, so that the
 * disk is detached whatever happens. A disk or target that another record names stays. Everything can be
 * repeated after a failure. Blocks, for minutes if a target does not answer; any thread.
 */
#ifndef AGENT_STORAGE_SAN_SAN_H
#define AGENT_STORAGE_SAN_SAN_H

#include <pthread.h>

#include "agent/storage/san/san_disk.h"
#include "agent/storage/san/scsi.h"

extern const struct scsi_roots san_node_roots; /* The node's own. */

/* Writes the record before a controller is asked for the disk. */
struct err *san_reserve(const char *pod_dir, const struct san_disk *d) MUST_CHECK;
/* secret: member `data` of the disk's Secret, or NULL. *ret_device: "/dev/sdb", in the arena. */
struct err *san_attach(struct arena *a, const struct scsi_roots *r, const char *pod_dir,
		       const struct san_disk *d, const struct value *secret,
		       const char **ret_device) MUST_CHECK;

/* Adds the names of attachments that pods have: status.volumesInUse. pods: the directory of all pods. */
void san_add_in_use(struct arena *a, const char *pods, struct value *list);
/* Whether the pod has records of disks. Does not block. */
bool san_has_disks(const char *pod_dir);
/* The pod's volumes are unmounted. */
struct err *san_detach(const struct scsi_roots *r, const char *pod_dir) MUST_CHECK;

/* ---- between the files of this module ---- */

struct err *san_plan_run(const struct scsi_roots *r, const struct san_plan *p) MUST_CHECK;
/* Held for logins to the disk's target and logouts. */
pthread_mutex_t *san_lock_of(const struct san_disk *d);
/* The disk by a WWN or, behind these, a WWID: "sdb"; "" = there is none. */
const char *san_fc_disk(struct arena *a, const struct scsi_roots *r, const struct san_disk *d,
			size_t path);

#endif
