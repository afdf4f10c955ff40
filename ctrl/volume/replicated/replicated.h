/* SPDX-License-Identifier: Apache-2.0 */
/* What the controllers of replicated volumes share. Pure. */
#ifndef CTRL_VOLUME_REPLICATED_REPLICATED_H
#define CTRL_VOLUME_REPLICATED_REPLICATED_H

#include "ctrl/volume/provisioner.h"
#include "ctrl/volume/replicated/replicated_decide.h"

#define REPLICATED_CONTROLLER "replicated-volume-controller"

/* Whether a PersistentVolume, which may be NULL, is that of the ReplicatedVolume of its name. */
static inline bool replicated_made(const struct value *volume)
{
	return value_is(value_path(volume, "spec.csi.driver"), REPLICATED_DRIVER) &&
	       bytes_eq(value_bytes(value_path(volume, "spec.csi.volumeHandle")),
			metadata_name_bytes(volume));
}

/* ---- replicated_volume.c ---- */

/* All nodes, with the room that placement sees. Reads all ReplicatedVolumes. */
struct replicated_node *replicated_list_nodes(struct reconcile *rc, size_t *ret_count);

/* ---- replicated_pods.c ---- */

/* The Unix time since which the agent of a Node does not report; 0 if it does. */
int64_t replicated_lost_since(const struct value *node);
/* Sets `user` and `writer_has_pods`, and plans the deletion of the claim's pods on lost nodes. */
void replicated_follow_pods(struct reconcile *rc, const struct cache_row *claim,
			    const struct replicated_record *r, struct replicated_situation *s);

#endif
