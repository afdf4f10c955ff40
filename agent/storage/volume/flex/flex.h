/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volumes of FlexVolume drivers. The agent also makes the calls of kube-controller-manager, since masters run no
 * programs of others.
 *
 *   init -> (attach -> waitforattach -> mountdevice, for the node's first pod) -> mount
 *   unmount -> (unmountdevice -> detach, for its last pod)
 *
 *   <pod's directory>/flex/<volume>.json                   the pod uses the volume
 *   <pod's directory>/volumes/<driver>/<name>              of mount
 *   <agent's directory>/flex/<driver>/mounts/<name>        of mountdevice
 *   <agent's directory>/flex/<driver>/<hash>.attached      its source and device
 *   <agent's directory>/flex/<driver>/<hash>.call          the process of a call in progress
 *
 * Both mount points end like kubelet's: a driver learns only from the path what it is to unmount.
 *
 * Records precede the calls that they describe, so everything can be repeated or undone after a failure. Any thread.
 */
#ifndef AGENT_STORAGE_VOLUME_FLEX_FLEX_H
#define AGENT_STORAGE_VOLUME_FLEX_FLEX_H

#include "agent/storage/volume/flex/flex_protocol.h"

/* Shows the volume as used by the node. UNIMPLEMENTED: its driver is not installed. */
struct err *flex_reserve(const char *pod_dir, const struct flex_volume *v) MUST_CHECK;
/* Adds "<driver>/<name>" for status.volumesInUse. pods: the directory of all pods. */
void flex_add_in_use(struct arena *a, const char *pods, struct value *list);
bool flex_has_volumes(const char *pod_dir);
const char *flex_directory(struct arena *a, const char *pod_dir, const struct flex_volume *v);
/* While the agent stops, calls end with CANCELED. Their drivers go on, and the next agent waits for them. */
void flex_set_stopping(bool is_stopping);

/* These block while the driver works, also for another pod of the volume. */
struct err *flex_mount(const char *pod_dir, const struct flex_volume *v, const char *dir,
		       struct flex_capabilities *ret) MUST_CHECK;
struct err *flex_expand(const char *pod_dir, const struct flex_volume *v, const char *dir,
			int64_t old_bytes, int64_t new_bytes) MUST_CHECK;
struct err *flex_release(const char *pod_dir) MUST_CHECK;
/* For all pods, whose containers have ended. Tries each, and returns the first error. */
struct err *flex_release_all(const char *pods) MUST_CHECK;

#endif
