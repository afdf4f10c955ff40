/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which devices exist and who has them: ResourceSlices by pool, and allocations by device. An
 * allocation is that of a ResourceClaim, or a hold: one that this scheduler is about to write.
 */
#ifndef SCHED_DEVICES_INVENTORY_H
#define SCHED_DEVICES_INVENTORY_H

#include "api/machinery/value.h"
#include "base/list.h"
#include "sched/match.h"

struct object;
struct parser;

/* Entry of an index with several entries for a key. The entries of a key are a ring without a head. */
struct device_link {
	struct list ring;
	struct bytes key;
	const void *item;
};

/* The nodes that can use a slice, a device or an allocation. Neither is set: all. */
struct device_reach {
	struct symbol *node;
	const struct node_selector *selector;
};

struct slice_device {
	struct bytes id; /* "driver/pool/device" */
	const struct value *tree;
	struct device_reach reach;
};

/* A ResourceClaim, DeviceClass or ResourceSlice. `ns` of a slice is the name of its node, or "". */
struct device_object {
	struct value tree;              /* Without the metadata that the scheduler does not read. */
	const struct value *allocation; /* Of a claim; NULL: none. */
	struct device_reach reach;      /* Of that allocation, or of a slice. */
	struct slice_device *devices;
	/* A claim has one for each device, a slice one for its pool. */
	struct device_link *links;
	uint32_t device_count, link_count;
};

/* While it is active, no other decision is made about the claim, and its devices are taken. */
struct device_hold {
	struct bytes claim_key;
	struct device_link *links;
	uint32_t link_count;
	bool active;
};

/* Zeroed: empty. */
struct inventory {
	struct map pools; /* "driver/pool" -> links to slices (struct object) */
	struct map uses;  /* Id of a device -> links to results of allocations (struct value) */
	struct map holds; /* By the key of the claim. */
	/* Does it have all allocations of earlier leaders? */
	enum { INVENTORY_CURRENT, INVENTORY_STALE, INVENTORY_LISTING } state;
};

void sched_inventory_deinit(struct inventory *v);
void sched_inventory_parse_class(struct parser *p, const struct value *tree, struct object *x);
void sched_inventory_parse_claim(struct parser *p, const struct value *tree, struct object *x);
void sched_inventory_parse_slice(struct parser *p, const struct value *tree, struct object *x);
/* A claim with an allocation ends its hold, if that has devices. */
void sched_inventory_add_claim(struct inventory *v, struct object *x);
void sched_inventory_remove_claim(struct inventory *v, struct object *x);
void sched_inventory_add_slice(struct inventory *v, struct object *x);
void sched_inventory_remove_slice(struct inventory *v, struct object *x);

/* The claim must have no hold. The arena and the arguments must outlive it; allocation may be NULL. */
void sched_inventory_hold(struct inventory *v, struct device_hold *h, struct arena *a,
			  struct bytes claim_key, const struct value *allocation);
/* Returns false if the hold was not active. */
bool sched_inventory_release(struct inventory *v, struct device_hold *h);

/* The entry after `at` in the ring that begins with `first`; NULL at the end. */
static inline const struct device_link *sched_device_link_next(const struct device_link *first,
							       const struct device_link *at)
{
	return at->ring.next == &first->ring
		       ? NULL
		       : container_of(at->ring.next, struct device_link, ring);
}

struct node;
bool sched_device_reaches(const struct device_reach *r, const struct node *n);

#endif
