/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shows the volumes of pods where backup tools and log collectors expect kubelet to have them:
 *
 *   <kubelet>/pods/<uid>/volumes/<plugin>/<name>         a bind mount of the volume
 *   <kubelet>/pods/<uid>/volumeDevices/<plugin>/<name>   a link to the raw device
 *   <kubelet>/pods/<uid>/tripod                          a link to the pod's directory
 *
 * The data stays in the agent's directory, whose disk is the one that eviction watches. Links would
 * not do for volumes, since those programs see only <kubelet>/pods. volumes/kubernetes.io~csi belongs
 * to agent/storage/csi. All functions can be repeated, block, and run on any thread.
 */
#ifndef AGENT_STORAGE_VOLUME_KUBELET_PATHS_H
#define AGENT_STORAGE_VOLUME_KUBELET_PATHS_H

#include "base/mem.h"

#define KUBELET_DEFAULT_DIR "/var/lib/kubelet"

enum kubelet_path_kind {
	KUBELET_PATH_OWN,        /* Ends with the pod; mounts below it are shared both ways. */
	KUBELET_PATH_PERSISTENT, /* Mounts below it are the administrator's, and are not shown. */
	KUBELET_PATH_DEVICE,
};

/* dir: <kubelet>/pods/<uid>. */
struct err *kubelet_paths_add_pod(const char *dir, const char *pod_dir) MUST_CHECK;
struct err *kubelet_paths_add_volume(const char *path, enum kubelet_path_kind kind,
				     const char *source) MUST_CHECK;
/* Never deletes content. A directory without the link "tripod" is left alone. */
struct err *kubelet_paths_remove_pod(const char *dir) MUST_CHECK;
/* The same for pods whose directory is gone, and for those of agent_dir unless it is NULL. */
struct err *kubelet_paths_prune(const char *kubelet, const char *agent_dir) MUST_CHECK;

#endif
