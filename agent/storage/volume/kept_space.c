/* SPDX-License-Identifier: Apache-2.0 */
/* step: decides when a node needs the room of its kept volumes. */
#include "agent/storage/volume/kept_space.h"

#define MARGIN_PERCENT                                                                             \
	2 /* Above the thresholds of eviction, so that kept volumes go before pods. */

static bool is_shared(const struct kept_space *s, const struct kept_space *other)
{
	return s->device != 0 && s->device == other->device;
}

int64_t kept_space_shared(const struct kept_space *s, const struct kept_space *other)
{
	return is_shared(s, other) ? other->kept_bytes : 0;
}

static bool is_near(const struct eviction_thresholds *t, enum eviction_signal signal,
		    uint64_t available, uint64_t capacity)
{
	const uint64_t threshold = max(eviction_threshold_amount(&t->of[signal], capacity),
				       eviction_threshold_amount(&t->soft[signal], capacity));

	return capacity > 0 && available < threshold + capacity / 100 * MARGIN_PERCENT;
}

/* A request that cannot be met anyway must not cost the kept volumes. */
static bool would_fit(const struct kept_space *s, const struct kept_space *other)
{
	return s->lacking_bytes > 0 &&
	       s->lacking_bytes <= s->kept_bytes + kept_space_shared(s, other);
}

bool kept_space_is_needed(const struct kept_space *s, const struct kept_space *other,
			  const struct eviction_thresholds *t)
{
	const struct disk_space *d = &s->disk;

	if (s->kept_bytes == 0 || s->is_erasing || (is_shared(s, other) && other->is_erasing))
		return false;
	if (s->lacks_ports || would_fit(s, other) || (is_shared(s, other) && would_fit(other, s)))
		return true;
	return is_near(t, EVICTION_NODEFS, d->available, d->capacity) ||
	       is_near(t, EVICTION_IMAGEFS, d->available, d->capacity) ||
	       is_near(t, EVICTION_NODEFS_INODES, d->inodes_free, d->inodes) ||
	       is_near(t, EVICTION_IMAGEFS_INODES, d->inodes_free, d->inodes);
}
