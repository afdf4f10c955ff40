/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the journal of crashes and the fingerprints of their objects -> work that is set aside. */
#include "api/client/crashed_objects.h"

#include "base/crash/journal.h"

void crashed_objects_judge(int64_t now_ms)
{
	scoped_arena a = { 0 };
	size_t crash_count, count;
	const struct crash *crashes = crash_journal_list(&crash_count);
	const struct set_aside *items = verdict_set_aside(&a, crashes, crash_count, now_ms, &count);

	set_aside_replace(items, count);
}

void crashed_objects_observe(const struct object_work *object, bool is_current, int64_t now_ms)
{
	uint64_t fingerprint = object->stored.len > 0 ? FINGERPRINT_UNKNOWN : FINGERPRINT_ABSENT;
	size_t count;
	struct crash *crashes = crash_journal_list(&count);

	for (size_t i = 0; i < count; i++) {
		const struct work_name *n = &crashes[i].record.work;

		if (strcmp(n->resource, object->resource) != 0 || strcmp(n->ns, object->ns) != 0 ||
		    strcmp(n->name, object->name) != 0)
			continue;
		if (fingerprint == FINGERPRINT_UNKNOWN)
			fingerprint = object_fingerprint(object);
		if (is_current)
			crash_journal_observe(&crashes[i], fingerprint);
		else
			crashes[i].fingerprint = fingerprint;
	}
	if (count > 0)
		crashed_objects_judge(now_ms);
}
