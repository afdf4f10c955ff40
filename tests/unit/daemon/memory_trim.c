/* SPDX-License-Identifier: Apache-2.0 */
/* When a process returns free memory. */
#include "daemon/memory_trim.h"

#include "tests/lib/test.h"

static struct memory_usage mebibytes(size_t free_mib, size_t unused_mib)
{
	return (struct memory_usage){ .free = free_mib << 20, .unused = unused_mib << 20 };
}

TEST(memory_trim, small_amounts_only_when_idle_and_large_ones_always)
{
	/* Checks of one process, in order. `left`: unused after the trim. */
	static const struct {
		size_t free, unused;
		enum memory_trim_reason want;
		size_t left;
	} table[] = {
		{ 3, 3, MEMORY_TRIM_NOT },
		{ 3, 3, MEMORY_TRIM_NOT },
		{ 10, 10, MEMORY_TRIM_NOT },
		{ 10, 10, MEMORY_TRIM_IDLE, 2 },
		{ 10, 2, MEMORY_TRIM_NOT },
		{ 42, 34, MEMORY_TRIM_NOT },
		{ 80, 70, MEMORY_TRIM_BUSY, 50 },
		/* What could not be returned is no reason to try again. */
		{ 85, 55, MEMORY_TRIM_NOT },
		/* Returned pages were used and freed again: the free bytes do not show it. */
		{ 80, 83, MEMORY_TRIM_BUSY, 50 },
		{ 20, 5, MEMORY_TRIM_NOT },
		{ 60, 40, MEMORY_TRIM_BUSY, 5 },
	};
	struct memory_trim_state s = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		CHECK_INT(memory_trim_decide(&s, mebibytes(table[i].free, table[i].unused)),
			  table[i].want);
		if (table[i].want != MEMORY_TRIM_NOT)
			memory_trim_record(&s, mebibytes(table[i].free, table[i].left));
	}
}
