/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a claim of the default class gets a replicated volume or a local one. Pure. */
#ifndef CTRL_VOLUME_DEFAULT_CLASS_KIND_CHOICE_H
#define CTRL_VOLUME_DEFAULT_CLASS_KIND_CHOICE_H

#include "base/mem.h"

/* For so long a claim waits for a node that reboots, or for its copies. */
#define KIND_WAIT_S 300

struct kind_node {
	bool can_replicate;
	bool works;         /* It takes new copies, if it can replicate. */
	bool is_restarting; /* It is going to work soon, or has only just begun. */
	bool is_cut_off;    /* Its WireGuard reaches no other node, perhaps since those restart. */
	bool is_selected;   /* For the claim's pod. */
	bool is_outdated;   /* Its agent is of an earlier release. */
	int64_t free_bytes, kept_bytes; /* For copies; the second is not a part of the first. */
	int64_t local_bytes;
};

struct kind_situation {
	int64_t bytes;
	bool is_ephemeral;
	bool needs_local; /* It asks for something that replicated volumes lack. */
	const struct kind_node *nodes;
	size_t node_count;
	int64_t waiting_bytes, largest_waiting_bytes; /* What other new claims are going to take. */
	/* Of its ReplicatedVolume, once that has been placed. */
	bool is_placed, has_problem;
	int64_t placed_copies, placed_s;
};

enum volume_kind { VOLUME_KIND_REPLICATED, VOLUME_KIND_UNDECIDED, VOLUME_KIND_LOCAL };
struct kind_choice {
	enum volume_kind kind;
	const char *reason; /* NULL if it is replicated. */
};
struct kind_choice kind_choose(const struct kind_situation *s);

#endif
