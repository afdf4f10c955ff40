/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads the agent's journal of crashes. crash_journal_open is for its owner, and may delete it. */
#include "api/machinery/tripod/agent_crashes.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/version.h"
#include "workers/diagnosis/machine/tests.h"

const struct crash_record *check_find_crashes(struct check *c)
{
	const size_t size = sizeof(struct crash_record);
	scoped_buf file = { 0 };
	struct crash *crashes;
	size_t count = 0;

	if (c->agent == NULL)
		return NULL;
	/* The file exists only after a crash, and only root can read it. */
	err_free(file_read(arena_printf(&c->arena, "%s/agent.crashes", c->agent->dir),
			   (size_t)LIMIT_CRASH_RECORDS * size, &file));
	crashes = arena_zalloc(&c->arena, file.len / size * sizeof(*crashes));
	for (size_t i = 0; i < file.len / size; i++)
		if (crash_record_read(buf_bytes(&file), i, tripod_version, &crashes[count].record))
			count++;
	return agent_crashes_find(crashes, count, system_wall_ms());
}

void check_crashes(struct check *c)
{
	const struct crash_record *last = check_find_crashes(c);

	if (last != NULL)
		check_add(c, FINDING_ERROR, "crash", AGENT_CRASHES_ADVICE,
			  AGENT_CRASHES_TEXT " (%s)", crash_text(&c->arena, last));
}
