/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics of volumes with kubelet's names. */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_METRICS_H
#define AGENT_STORAGE_VOLUME_VOLUME_METRICS_H

#include "agent/storage/volume/volume_claim.h"

#define VOLUME_PLUGIN_MAX 64

/* Writes the plugin's name as kubelet does: "kubernetes.io/secret". That of a claim is known once its
 * PersistentVolume has been read; before that it is "kubernetes.io/claim". */
void volume_plugin_name(const struct volume_claims *claims, const struct volume *v,
			char ret[VOLUME_PLUGIN_MAX]);
/* A volume has been set up, or that has failed. Any thread. */
void volume_count_mount(const char *plugin, bool succeeded, uint64_t us);

#endif
