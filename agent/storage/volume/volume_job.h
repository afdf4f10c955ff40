/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes of a replicated volume's files, each in a process of its own. Such a volume may wait for the
 * agent, so no thread of the agent may wait for the volume: it could not even be killed.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_JOB_H
#define AGENT_STORAGE_VOLUME_VOLUME_JOB_H

#include "base/mem.h"

/* As host_set_group and selinux_tree_label. They block; any thread. */
struct err *volume_job_set_group(const char *volume, int64_t group, bool root_only) MUST_CHECK;
struct err *volume_job_set_label(const char *volume, const char *label) MUST_CHECK;
/* The command for host_bind_sub_path, which borrows the strings. After a failure it prints why. */
const char *const *volume_job_sub_path_command(struct arena *a, const char *volume,
					       const char *sub_path, const char *target);
/* Such a process, which has four arguments, and exits. */
#define VOLUME_JOB_COMMAND "__volume-job"
int volume_job_main(char **args);

#endif
