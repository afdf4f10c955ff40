/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The account of a file system: all levels of free space, and what is given up when it runs short
 * (docs/internals/agent/space.md). Bytes and inodes follow the same rules. Pure.
 */
#ifndef API_MACHINERY_SPACE_ACCOUNT_H
#define API_MACHINERY_SPACE_ACCOUNT_H

#include "base/mem.h"

/* For so long, a copy waits for the room of unused images before it asks for that of kept volumes. */
#define SPACE_KEPT_MIN_MS 600000

enum space_unit { SPACE_BYTES, SPACE_INODES, SPACE_UNITS };
enum space_use {
	SPACE_FOR_NODE, /* The agent's directory: kubelet's nodefs. */
	SPACE_FOR_COPIES,
	SPACE_FOR_IMAGES, /* Also writable layers: imagefs. */
	SPACE_FOR_LOGS,
	SPACE_FOR_CLAIMS, /* Of local-path. */
	SPACE_USES,
};
/* The cheapest loss comes first. Kept volumes go by space_find_need. */
enum space_action {
	SPACE_REMOVE_IMAGES,
	SPACE_REMOVE_LOGS,     /* Of finished pods. */
	SPACE_OFFER_BACKUPS,   /* Measures those that it stores. The masters choose what goes. */
	SPACE_EVICT_EXCEEDING, /* A pod whose claims have more than their size. */
	SPACE_EVICT_HOLDER,    /* A pod that has files there. */
	SPACE_EVICT_ANY,       /* It may write where nothing is measured, such as a hostPath. */
	SPACE_NO_ACTION,
};

struct space_account {
	enum space_unit unit;
	uint64_t capacity, available; /* A capacity of 0 is unknown, and never short. */
	uint64_t threshold;           /* The highest one of eviction for this file system. */
	uint64_t target;   /* What must be available for evictions to end; 0: none is due. */
	uint64_t reserved; /* What the node does not count as allocatable. */
	uint64_t kept;     /* What erasing all kept volumes would free. */
	uint64_t wanted;   /* What a copy lacks that could not be created or expanded. */
	uint64_t backups;  /* What the stored backups of volumes take, once they are offered. */
	bool uses[SPACE_USES];
	bool stores_backups;
	bool keeps_images;  /* The periodic collection is turned off. */
	bool awaits_images; /* Unused ones cannot be removed yet. */
	bool is_erasing;    /* Space is about to become free. */
	bool awaits_victim; /* The files of an evicted pod may not be gone yet. */
	/* For how long it has been short, about to fill with no victim to await, and erasing. */
	uint64_t short_ms, critical_ms, erasing_ms;
	uint64_t offering_ms; /* For how long space_need_of_backups has had an amount. */
};

/* Amounts that are available. */
struct space_levels {
	uint64_t copies, claims, snapshots; /* New ones leave so much. */
	uint64_t warning;
	uint64_t critical; /* Below it, the file system is about to fill. */
	uint64_t full;
};
struct space_levels space_find_levels(const struct space_account *s);
/* For the saved blocks of a snapshot. No number of snapshots costs a pod or a kept volume. */
uint64_t space_for_snapshot(const struct space_account *s);
/* What must be available for the periodic collection of images to end; 0: it does not begin. */
uint64_t space_images_target(const struct space_account *s, int high_percent, int low_percent);

uint64_t space_lacking(const struct space_account *s); /* 0: it is not short. */
bool space_is_critical(const struct space_account *s);
/* As little as any pod or directory has. */
bool space_is_negligible(enum space_unit unit, uint64_t amount);

/* `from`: the actions before this one have been tried, and have left the account as it is now. */
enum space_action space_next_action(const struct space_account *s, enum space_action from);

/* What kept volumes are to free: for a disk that is about to fill, or for a copy. */
struct space_need {
	uint64_t amount; /* 0 = nothing. */
	bool is_urgent;  /* A part of the amount helps too, and their data may be erased. */
};
struct space_need space_find_need(const struct space_account *s, enum space_action from);
/* What stored backups are to free, so that no pod and no kept volume has to go. */
struct space_need space_need_of_backups(const struct space_account *s);
bool space_would_help(struct space_need need, uint64_t freed);

struct space_item {
	uint64_t amount;
	void *data;
};
/*
 * Of items that are ordered from the cheapest loss on, moves those that must go to the front, and
 * returns their number. If all together are too small, it still spares those that hardly count.
 */
size_t space_choose(struct space_item *items, size_t count, uint64_t lacking);
/* Of items for pods, moves those whose eviction would help to the front, and returns their number. */
size_t space_find_holders(const struct space_account *s, struct space_item *items, size_t count);
void space_sort_largest_first(struct space_item *items, size_t count);

#endif
