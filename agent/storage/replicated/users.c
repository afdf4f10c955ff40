/* SPDX-License-Identifier: Apache-2.0 */
/* io: kills pods by their cgroups, since the runtime would wait for processes that wait for a gate. */
#include "agent/storage/replicated/users.h"

#include "agent/storage/disk/mount.h"
#include "agent/node/fencing/guard.h"
#include "agent/runtime/cgroup.h"
#include "api/machinery/tripod/replicated.h"

bool replicated_has_users(struct csi_mounts *mounts, const char *volume)
{
	return csi_use_staging(mounts, &(struct csi_volume){ .driver = REPLICATED_DRIVER,
							     .handle = volume }) != NULL;
}

static bool kill_cgroup(struct arena *a, const char *cgroup)
{
	struct cgroup_layout l;
	scoped_err struct err *e = cgroup_layout_read(&l);

	return e == NULL &&
	       guard_kill(arena_printf(a, "%s%s", l.v2 ? l.unified : cgroup_v1_mount(&l, "pids"),
				       cgroup)) != GUARD_RUNNING;
}

bool replicated_kill_users(struct pods *pods, const char *kubelet, const char *volume,
			   const char *message)
{
	struct csi_volume *records;
	scoped_arena a = { 0 };
	const size_t count = csi_records_read(&a, kubelet, NULL, &records);
	bool are_killed = true;

	for (size_t i = 0; i < count; i++) {
		const struct csi_volume *v = &records[i];
		const char *cgroup;

		if (strcmp(v->driver, REPLICATED_DRIVER) != 0 || strcmp(v->handle, volume) != 0 ||
		    !disk_is_mount(csi_volume_target(&a, kubelet, v)))
			continue;
		cgroup = agent_pods_abort(pods, &a, v->pod, "VolumeLost", message);
		are_killed &= cgroup == NULL || kill_cgroup(&a, cgroup);
	}
	return are_killed;
}
