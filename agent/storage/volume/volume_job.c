/* SPDX-License-Identifier: Apache-2.0 */
/* io: the command `tripod __volume-job VERB VOLUME VALUE OPTION`, and its callers. */
#include "agent/storage/volume/volume_job.h"

#include <stdio.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/runtime/selinux/selinux_host.h"
#include "agent/storage/volume/volume_host.h"
#include "base/os/program.h"

static const char *const *make_command(struct arena *a, const char *verb, const char *volume,
				       const char *value, const char *option)
{
	const char *const argv[] = {
		"/proc/self/exe", VOLUME_JOB_COMMAND, verb, volume, value, option, NULL
	};

	return memcpy(arena_alloc(a, sizeof(argv)), argv, sizeof(argv));
}

struct err *volume_job_set_group(const char *volume, int64_t group, bool root_only)
{
	scoped_arena a = { 0 };

	return program_check(make_command(&a, "group", volume,
					  arena_printf(&a, "%lld", (long long)group),
					  root_only ? "root-only" : ""),
			     0);
}

struct err *volume_job_set_label(const char *volume, const char *label)
{
	scoped_arena a = { 0 };

	return program_check(make_command(&a, "label", volume, label, ""), 0);
}

const char *const *volume_job_sub_path_command(struct arena *a, const char *volume,
					       const char *sub_path, const char *target)
{
	return make_command(a, "sub-path", volume, sub_path, target);
}

static struct err *run_job(const char *verb, const char *volume, const char *value,
			   const char *option)
{
	if (!disk_is_mount(volume))
		return err_new(ERR_PRECONDITION, "the volume is no longer mounted at %s", volume);
	if (strcmp(verb, "group") == 0)
		return host_set_group(volume, strtoll(value, NULL, 10), option[0] != '\0');
	if (strcmp(verb, "label") == 0)
		return selinux_tree_label(volume, value);
	if (strcmp(verb, "sub-path") == 0)
		return err_wrap(host_bind_sub_path(volume, value, true, option),
				"failed to prepare subPath");
	return err_new(ERR_BAD_REQUEST, "only an agent runs this command");
}

int volume_job_main(char **args)
{
	struct err *e = run_job(args[0], args[1], args[2], args[3]);

	if (e != NULL)
		dprintf(STDERR_FILENO, "%s\n", e->message);
	_exit(e != NULL);
}
