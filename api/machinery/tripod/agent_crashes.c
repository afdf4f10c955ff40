/* SPDX-License-Identifier: Apache-2.0 */
/* step: decides whether an agent crashes repeatedly. [fields: unchecked] */
#include "api/machinery/tripod/agent_crashes.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"

/* Times are rounded down, so that a crash each second changes the Node only once a minute. */
#define TIME_STEP_MS 60000

const struct crash_record *agent_crashes_find(const struct crash *crashes, size_t count,
					      int64_t now_ms)
{
	const struct crash_record *last = NULL;
	size_t recent = 0;

	for (size_t i = 0; i < count; i++) {
		const struct crash_record *r = &crashes[i].record;

		if (!crash_counts(r, now_ms) || now_ms - r->time_ms >= AGENT_CRASHES_MS)
			continue;
		recent++;
		if (last == NULL || r->time_ms > last->time_ms)
			last = r;
	}
	return recent >= AGENT_CRASHES_MIN ? last : NULL;
}

const char *agent_crashes_note(struct arena *a, const struct crash_record *last)
{
	struct value note = value_object();

	if (last == NULL)
		return NULL;
	value_set_str(a, &note, "cause", crash_text(a, last));
	value_set_str(a, &note, "version", last->version);
	value_set_str(a, &note, "time",
		      arena_time_text(a, last->time_ms - last->time_ms % TIME_STEP_MS));
	return arena_json_text(a, &note);
}
