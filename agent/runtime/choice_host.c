/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads what choice_step.c needs to know. What cannot be read speaks against that program. */
#include "agent/runtime/cgroup.h"
#include "agent/runtime/choice.h"
#include "base/os/processes.h"
#include "base/os/program.h"

#define VERSION_MS 60000

static const char *read_version_text(struct arena *a, const char *program)
{
	const char *const argv[] = { program, "--version", NULL };
	scoped_buf text = { 0 };
	scoped_err struct err *e = program_run(
		(struct program){ argv, .streams = PROGRAM_QUIET, .timeout_ms = VERSION_MS }, &text,
		NULL);

	return e == NULL ? arena_text(a, buf_bytes(&text)) : "";
}

bool crun_suits_machine(void)
{
	scoped_arena a = { 0 };
	struct cgroup_layout cgroups;
	scoped_err struct err *e = cgroup_layout_read(&cgroups);

	return crun_suits_step(
		&(struct crun_facts){ .version_text = read_version_text(&a, "crun"),
				      .cgroup_v2 = e == NULL && cgroups.v2,
				      .in_user_namespace = processes_in_user_namespace() });
}

bool crun_yields_on_machine(void)
{
	scoped_arena a = { 0 };

	return crun_yields_step(read_version_text(&a, "crun"), read_version_text(&a, "runc"));
}
