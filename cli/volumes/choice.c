/* SPDX-License-Identifier: Apache-2.0 */
/* step: see choice.h. [fields: unchecked] */
#include "cli/volumes/choice.h"

#include "api/machinery/tripod/volume_tasks.h"

bool backups_share_moment(const struct value *one, const struct value *other)
{
	return value_get(one, "moment") != NULL && value_same_text(one, other, "moment") &&
	       value_same_text(one, other, "namespace") && value_same_text(one, other, "time");
}

static bool is_consistent(const struct value *backup)
{
	return value_true(value_get(backup, "consistent"));
}

/* The list is sorted by time, so those of one moment are neighbours. */
static bool has_consistent_siblings(const struct value *backups, size_t at)
{
	const struct value *own = value_item(backups, at);

	while (at > 0 && value_same_text(value_item(backups, at - 1), own, "time"))
		at--;
	for (; at < backups->len && value_same_text(value_item(backups, at), own, "time"); at++)
		if (backups_share_moment(value_item(backups, at), own) &&
		    !is_consistent(value_item(backups, at)))
			return false;
	return true;
}

static bool precedes(const struct value *backup, const struct value *last)
{
	return value_same_text(backup, last, "claim") &&
	       value_same_text(backup, last, "namespace") &&
	       (value_same_text(backup, last, "uid") ||
		volume_claim_continues(value_get(last, "template"),
				       value_get_bytes(backup, "uid")));
}

const struct value *backups_choose(const struct value *backups, size_t newest)
{
	const struct value *last, *consistent = NULL;

	ASSERT(newest < value_item_count(backups));
	last = value_item(backups, newest);
	for (size_t i = newest + 1; i-- > 0;) {
		const struct value *backup = value_item(backups, i);

		if (!is_consistent(backup) || !precedes(backup, last))
			continue;
		if (has_consistent_siblings(backups, i))
			return backup;
		consistent = consistent ?: backup;
	}
	return consistent ?: last;
}
