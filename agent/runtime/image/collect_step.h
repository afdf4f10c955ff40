/* SPDX-License-Identifier: Apache-2.0 */
/* Which unused images a node removes, for its own store and for that of a CRI runtime. Pure. */
#ifndef AGENT_RUNTIME_IMAGE_COLLECT_STEP_H
#define AGENT_RUNTIME_IMAGE_COLLECT_STEP_H

#include "daemon/config/config_agent.h"

/* An image that no container uses. Times before the agent's start are not known. */
struct unused_image {
	uint64_t unused_ms; /* Since its pull or last use, or else since the agent's start. */
	bool was_touched;   /* This agent has pulled or used it. */
};

/* The minimum age protects an image that was pulled for a container that does not exist yet. */
static inline bool image_is_removable(const struct config_agent *keys, struct unused_image image,
				      bool needs_space)
{
	if (keys->image_age_max_ms > 0 && image.unused_ms > (uint64_t)keys->image_age_max_ms)
		return true;
	if (!needs_space)
		return false;
	return !image.was_touched || image.unused_ms >= (uint64_t)keys->image_age_min_ms;
}

static inline bool image_collection_is_same(const struct config_agent *x,
					    const struct config_agent *y)
{
	return x->images_high_percent == y->images_high_percent &&
	       x->images_low_percent == y->images_low_percent &&
	       x->image_age_min_ms == y->image_age_min_ms &&
	       x->image_age_max_ms == y->image_age_max_ms;
}

#endif
