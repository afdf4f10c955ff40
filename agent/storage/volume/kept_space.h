/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The space of kept volumes counts as free, and the node asks for it only when it is really needed.
 * local-path and replicated volumes may share a file system. Pure.
 */
#ifndef AGENT_STORAGE_VOLUME_KEPT_SPACE_H
#define AGENT_STORAGE_VOLUME_KEPT_SPACE_H

#include "agent/node/eviction/eviction_step.h"
#include "base/os/disk_space.h"

/* Of one of the two types. */
struct kept_space {
	const char *directory; /* NULL: the volumes are not files. */
	int64_t kept_bytes;
	int64_t lacking_bytes; /* The least that would let a failed allocation succeed; 0 = none. */
	bool lacks_ports;
	bool is_erasing; /* Space is about to become free. */
	uint64_t kept_inodes;
	/* Of the directory; zero without one. */
	uint64_t device;
	struct disk_space disk;
};

/* The file systems to which the thresholds of eviction apply. */
struct kept_pressure {
	const struct eviction_thresholds *thresholds;
	uint64_t node_device, image_device;
	bool outlasts_images; /* Removing the unused images has not ended the disk pressure. */
};

/* What the kept volumes of the other type add to the free space. */
int64_t kept_space_shared(const struct kept_space *s, const struct kept_space *other);
bool kept_space_is_needed(const struct kept_space *s, const struct kept_space *other,
			  const struct kept_pressure *p);

#endif
