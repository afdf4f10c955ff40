/* SPDX-License-Identifier: Apache-2.0 */
/* What follows from the crashes of daemons (docs/internals/base/crashes.md). Pure; times are Unix milliseconds. */
#ifndef BASE_CRASH_VERDICT_H
#define BASE_CRASH_VERDICT_H

#include "base/crash/record.h"

struct crash {
	struct crash_record record;
	uint64_t fingerprint; /* That the work's object has now. */
};

/* Whether the crash is recent enough to count. */
bool crash_counts(const struct crash_record *r, int64_t now_ms);
/* From the crashes of all masters, or of one agent, in any order. */
const struct set_aside *verdict_set_aside(struct arena *a, const struct crash *crashes,
					  size_t count, int64_t now_ms, size_t *ret_count);
/* From the crashes of one master, the oldest first: the one that keeps it in safe mode, or NULL. */
const struct crash *verdict_safe_mode(const struct crash *crashes, size_t count, int64_t now_ms);

enum memory_verdict {
	MEMORY_USUAL,
	MEMORY_SUSPECT, /* If the kernel kills the process now, this work is the likely cause. */
	MEMORY_EXCESSIVE,
};
/* `taken`: bytes by which one piece of work has made the process grow. `available`: what the machine has left. */
enum memory_verdict verdict_memory(uint64_t taken, uint64_t available);

#endif
