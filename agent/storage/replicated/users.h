/* SPDX-License-Identifier: Apache-2.0 */
/* The pods that use a replicated volume, according to the records of agent/storage/csi. The loop's thread. */
#ifndef AGENT_STORAGE_REPLICATED_USERS_H
#define AGENT_STORAGE_REPLICATED_USERS_H

#include "agent/storage/csi/csi_mounts.h"
#include "agent/pod/pod.h"

bool replicated_has_users(struct csi_mounts *mounts, const char *volume);
/* As kill_pods of struct replicated_config. */
bool replicated_kill_users(struct pods *pods, const char *kubelet, const char *volume,
			   const char *message);

#endif
