/* SPDX-License-Identifier: Apache-2.0 */
/* step: see master_presence.h. A new name takes the entry that expires first, such as that of a removed master. */
#include "api/server/session/master_presence.h"

#include <stdio.h>

void presence_note(struct presence_table *t, const char *master, struct master_presence reported,
		   uint64_t now_ms)
{
	struct presence_entry *chosen = t->entries;

	for (size_t i = 0; i < ARRAY_SIZE(t->entries); i++) {
		if (strcmp(t->entries[i].master, master) == 0) {
			chosen = &t->entries[i];
			break;
		}
		if (t->entries[i].until_ms < chosen->until_ms)
			chosen = &t->entries[i];
	}
	snprintf(chosen->master, sizeof(chosen->master), "%s", master);
	chosen->reported = reported;
	chosen->until_ms = now_ms + reported.valid_ms;
}

struct master_presence presence_find(const struct presence_table *t, const char *master,
				     uint64_t now_ms)
{
	for (size_t i = 0; i < ARRAY_SIZE(t->entries); i++) {
		struct master_presence found = t->entries[i].reported;

		if (strcmp(t->entries[i].master, master) != 0)
			continue;
		if (now_ms >= t->entries[i].until_ms)
			found.state = PRESENCE_SILENT;
		return found;
	}
	return (struct master_presence){ PRESENCE_UNKNOWN };
}
