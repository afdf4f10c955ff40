/* SPDX-License-Identifier: Apache-2.0 */
/*
 * VolumeBinding: the volumes for a pod's claims on a node, for the filter and for the writes before
 * binding.
 */
#ifndef SCHED_PLUGINS_VOLUME_BINDING_H
#define SCHED_PLUGINS_VOLUME_BINDING_H

#include "sched/plugin.h"

/* A volume of a CSI driver: its handle, or the key of a claim without a volume. */
struct volume_use {
	struct bytes driver, id;
};
struct volume_uses { /* Without duplicates. */
	struct volume_use *items;
	uint32_t count, cap;
};

struct volumes_state {
	/* For each delayed claim: the volume that names it or was promised to it; NULL: none. */
	const struct object **reserved;
	/* For NodeVolumeLimits: of the pod, and of the node that is being checked. */
	struct volume_uses wanted, present;
	/* Volumes of bound claims; NULL if a volume does not exist. */
	const struct object **bound;
	uint32_t bound_count;
	/* Claims that wait for their first consumer. */
	const struct object **delayed;
	uint32_t delayed_count;
	/* Available volumes for these. */
	const struct object **free;
	uint32_t free_count;
	const struct symbol *label_for_copies; /* Nodes with it score higher; NULL = none. */
	/* CSIStorageCapacity objects. */
	const struct object **capacities;
	uint32_t capacity_count;
	/*
	 * For VolumeRestrictions: the number of pods that use a ReadWriteOncePod claim of this pod.
	 */
	uint32_t conflicts;
	const struct node_info
		*writer; /* Another pod uses a replicated volume of this pod there. */
};

/* The volume for a delayed claim on a node. */
struct volume_choice {
	const struct object *claim;
	const struct object *volume; /* NULL if it will be provisioned. */
	int64_t free_bytes;          /* Where it will be provisioned; 0 if unknown. */
};
/*
 * Selects a volume for every delayed claim, in the arena. Returns NULL, or the reason why that is
 * not possible on this node.
 */
const char *sched_volume_choose(struct cycle *c, const struct node_info *n,
				struct volume_choice **ret);

/* The claim of the pod's i-th reference; NULL if it does not exist. */
const struct object *sched_pod_claim(struct cycle *c, uint32_t i);

bool sched_pod_names_claim(const struct pod *pod, const struct object *claim);

bool sched_volume_is_accessible(const struct object *volume, const struct node *n);

#endif
