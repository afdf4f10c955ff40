/* SPDX-License-Identifier: Apache-2.0 */
/* step: decides when a node needs the room of its kept volumes. */
#include "agent/storage/volume/kept_space.h"

#define FULL_SHARE  50   /* A file system with less than this part free is about to fill. */
#define WORTH_SHARE 1000 /* Freeing less than this part does not help such a file system. */

/* Bytes or inodes of a file system. */
struct amounts {
	uint64_t capacity, available, kept;
	enum eviction_signal node_signal, image_signal;
};

static bool is_shared(const struct kept_space *s, const struct kept_space *other)
{
	return s->device != 0 && s->device == other->device;
}

int64_t kept_space_shared(const struct kept_space *s, const struct kept_space *other)
{
	return is_shared(s, other) ? other->kept_bytes : 0;
}

/* What must be available for evictions to end. */
static uint64_t find_target(const struct eviction_thresholds *t, enum eviction_signal signal,
			    uint64_t capacity)
{
	return max(eviction_threshold_amount(&t->of[signal], capacity),
		   eviction_threshold_amount(&t->soft[signal], capacity)) +
	       eviction_threshold_amount(&t->reclaim[signal], capacity);
}

static bool would_relieve(const struct kept_pressure *p, uint64_t device, struct amounts r)
{
	const uint64_t for_node = device == p->node_device
					  ? find_target(p->thresholds, r.node_signal, r.capacity)
					  : 0;
	const uint64_t for_images = device == p->image_device
					    ? find_target(p->thresholds, r.image_signal, r.capacity)
					    : 0;
	const uint64_t target = max(for_node, for_images);

	if (r.available < target && !p->outlasts_images)
		return false;
	if (r.available < target && r.available + r.kept >= target)
		return true;
	return r.available < r.capacity / FULL_SHARE && r.kept > r.capacity / WORTH_SHARE;
}

/* A request that cannot be met anyway must not cost the kept volumes. */
static bool would_fit(const struct kept_space *s, const struct kept_space *other)
{
	return s->lacking_bytes > 0 &&
	       s->lacking_bytes <= s->kept_bytes + kept_space_shared(s, other);
}

bool kept_space_is_needed(const struct kept_space *s, const struct kept_space *other,
			  const struct kept_pressure *p)
{
	const struct amounts bytes = { s->disk.capacity, s->disk.available,
				       (uint64_t)(s->kept_bytes + kept_space_shared(s, other)),
				       EVICTION_NODEFS, EVICTION_IMAGEFS };
	const struct amounts inodes = { s->disk.inodes, s->disk.inodes_free, s->kept_inodes,
					EVICTION_NODEFS_INODES, EVICTION_IMAGEFS_INODES };

	if (s->kept_bytes == 0 || s->is_erasing || (is_shared(s, other) && other->is_erasing))
		return false;
	if (s->lacks_ports || would_fit(s, other) || (is_shared(s, other) && would_fit(other, s)))
		return true;
	return s->device != 0 &&
	       (would_relieve(p, s->device, bytes) || would_relieve(p, s->device, inodes));
}
