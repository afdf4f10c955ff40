/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods that a ReplicaSet or ReplicationController replaces because their machine is lost
 * (docs/internals/ctrl/failover.md). Pure; needs the kinds Node, Deployment and PersistentVolumeClaim.
 */
#ifndef CTRL_APPS_LOST_PODS_H
#define CTRL_APPS_LOST_PODS_H

#include "ctrl/core/owner_refs.h"

/* Moves them from `pods` to the result, and has the key run again when further ones are due. */
struct claims lost_pods_take(struct reconcile *rc, const struct cache_row *owner,
			     const struct value *pod_template, struct claims *pods);
/* For a change of a Node: enqueues the owners of this kind whose Pods may be lost, or be so no longer. */
void lost_pods_enqueue(struct enqueue *e, enum controller_kind kind, const struct cache_row *old,
		       const struct cache_row *node);

#endif
