/* SPDX-License-Identifier: Apache-2.0 */
/* An agent's verdict on its own crashes (docs/internals/base/crashes.md). On its loop. */
#ifndef API_CLIENT_CRASHED_OBJECTS_H
#define API_CLIENT_CRASHED_OBJECTS_H

#include "api/machinery/tripod/object_work.h"

#define ACTOR_NODE_WATCH "the agent's watch"

void crashed_objects_judge(int64_t now_ms); /* Replaces the list of work that is set aside. */
/*
 * Tells the journal a version of an object, which is empty after its deletion, and judges again.
 * `is_current` false: it may be older than the version that was fatal.
 */
void crashed_objects_observe(const struct object_work *object, bool is_current, int64_t now_ms);

#endif
