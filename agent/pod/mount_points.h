/* SPDX-License-Identifier: Apache-2.0 */
/* The paths on the node that a container's mounts need. */
#ifndef AGENT_POD_MOUNT_POINTS_H
#define AGENT_POD_MOUNT_POINTS_H

#include "agent/runtime/oci_spec.h"

/* Creates a hostPath again that has vanished since the pod's start, if its type allows that. Blocks. */
struct err *pod_host_paths_restore(const struct value *pod,
				   const struct value *container) MUST_CHECK;
/* For volumes within volumes. `mounts` has an item for each of the volumeMounts, in order. */
struct err *pod_mount_points_make(const struct value *pod, const struct value *container,
				  const struct oci_mount *mounts) MUST_CHECK;

#endif
