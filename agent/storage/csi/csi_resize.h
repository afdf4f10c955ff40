/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a volume has to be expanded on this node, and what its claim shows of that (kubelet's
 * NodeExpander, KEP-1790). Pure; values are in the arena.
 *
 *   claim.status.allocatedResourceStatuses.storage:
 *     NodeResizePending (set by the external-resizer) -> NodeResizeInProgress -> removed, with the
 *     new status.capacity; or NodeResizeInfeasible, which the external-resizer handles
 */
#ifndef AGENT_STORAGE_CSI_CSI_RESIZE_H
#define AGENT_STORAGE_CSI_CSI_RESIZE_H

#include "api/machinery/quantity.h"
#include "api/machinery/value.h"

enum csi_resize {
	CSI_RESIZE_NONE,
	CSI_RESIZE_FIRST,   /* Expand, and report progress in the claim. */
	CSI_RESIZE_OLD,     /* Likewise for an external-resizer that sets no statuses. */
	CSI_RESIZE_ANOTHER, /* Another node has reported it already (ReadWriteMany). */
};
/* wanted: capacity of the PersistentVolume. known: its size on this node. */
enum csi_resize csi_resize_decide(const struct value *claim, const struct quantity *wanted,
				  const struct quantity *known);
/* "spec.capacity.storage" as a number; 0 if it is missing or malformed. */
struct quantity csi_resize_read(const struct value *object, const char *path);

/* Merge patches for the status of the claim. */
struct value csi_resize_begun(struct arena *a);
struct value csi_resize_finished(struct arena *a, const struct value *claim,
				 const struct value *capacity);
/* infeasible: the size is not tried again. */
struct value csi_resize_failed(struct arena *a, const struct value *claim, const char *message,
			       bool infeasible, int64_t wall_ms);

/* Kinds of errors of NodeExpandVolume. A final one leaves no operation behind in the driver. */
bool csi_error_is_final(const struct err *e);
bool csi_error_is_infeasible(const struct err *e);

#endif
