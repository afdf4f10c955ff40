/* SPDX-License-Identifier: Apache-2.0 */
/* step: counts the time for which data has been kept. */
#include "ctrl/volume/backup/retention.h"

#define STORE_EVERY_MS INT64_C(3600000)
#define DELAY_NAME     "retention"

enum retention retention_count(struct reconcile *rc, int64_t limit_ms, int64_t *elapsed_ms)
{
	const uint64_t since_ms = delays_since(rc->delays, DELAY_NAME, rc->monotonic_ms);
	const int64_t stored_ms = max(*elapsed_ms, 0),
		      unstored_ms = (int64_t)(rc->monotonic_ms - since_ms);
	uint64_t next_ms;

	ASSERT(limit_ms > 0);
	if (unstored_ms >= limit_ms - stored_ms)
		return RETENTION_OVER;
	if (unstored_ms >= STORE_EVERY_MS) {
		*elapsed_ms = stored_ms + unstored_ms;
		retention_stop(rc);
		return RETENTION_COUNTED;
	}
	next_ms = since_ms + (uint64_t)min(limit_ms - stored_ms, STORE_EVERY_MS);
	delays_until(rc->delays, DELAY_NAME, rc->monotonic_ms, next_ms);
	plan_again(rc->plan, next_ms - rc->monotonic_ms);
	return RETENTION_RUNS;
}

void retention_stop(struct reconcile *rc)
{
	delays_drop(rc->delays, DELAY_NAME);
}
