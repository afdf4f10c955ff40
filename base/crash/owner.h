/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Work that continues in callbacks, such as that for a pod (docs/internals/base/crashes.md).
 *
 * A dispatcher notes work_owner_current() when it accepts an operation, and runs the callback as
 * INHERITED_WORK. It keeps a number and no pointer, since the operation may outlast its owner.
 */
#ifndef BASE_CRASH_OWNER_H
#define BASE_CRASH_OWNER_H

#include "base/crash/work.h"

struct work_owner {
	const char *actor;
	/* As in struct work. */
	void (*describe)(const struct work_owner *o, struct work_name *ret);
	uint64_t id; /* Never 0, and never reused. */
};
void work_owner_add(struct work_owner *o);
void work_owner_remove(struct work_owner *o); /* No other thread may be working for it. */
uint64_t work_owner_current(void);            /* Of the innermost work; 0: it has none. */

void work_owner_describe(const struct work *w, struct work_name *ret);
#define OWNER_WORK(o) WORK(work, (o)->actor, work_owner_describe, o, NULL)

/* Declares nothing for 0, or if the owner was removed. */
#define INHERITED_WORK(id)                                                                         \
	struct work inherited, *const inherited_scope                                              \
			       __attribute__((cleanup(work_owner_end), unused)) =                  \
				       work_owner_begin(&inherited, id)
struct work *work_owner_begin(struct work *w, uint64_t id);
void work_owner_end(struct work *const *w);

/*
 * A job of this thread that serves no single object; NULL ends it. Its crashes are named, but unlike
 * other work it has no limit of memory: it may load the whole store.
 */
void work_set_shared_job(const char *actor);
/* work_since, or else the shared job. Async-signal-safe. */
const struct work *work_to_blame(uint64_t serial);

#endif
