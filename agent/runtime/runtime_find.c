/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds the pods and containers of the built-in runtime by their cgroups and bundles. */
#include "agent/runtime/bundle_id.h"
#include "agent/runtime/runtime_impl.h"
#include "base/os/directory.h"

void runtime_each_cgroup(struct runtime *r, const char *cgroup,
			 void (*fn)(void *data, const char *name), void *data)
{
	const struct cgroup_layout *l = &runtime_oci_of(r)->cgroups;
	scoped_free char *path =
		mem_printf("%s%s", l->v2 ? l->unified : cgroup_v1_mount(l, "pids"), cgroup);
	scoped_dir *d = opendir(path);

	DIR_FOR(entry, d)
		if (entry->d_type == DT_DIR && entry->d_name[0] != '.')
			fn(data, entry->d_name);
}

static void on_cgroup(void *data, const char *name)
{
	struct runtime_observer *o = data;

	if (bytes_has_prefix(BYTES_STR(name), BYTES_STR("pod")))
		o->on_pod(o, name + strlen("pod"));
}

void runtime_find_pods(struct runtime *r, const char *cgroup)
{
	scoped_free char *best_effort = mem_printf("%s/besteffort", cgroup);

	runtime_each_cgroup(r, cgroup, on_cgroup, r->observer);
	runtime_each_cgroup(r, best_effort, on_cgroup, r->observer);
}

void runtime_find_latest(struct runtime *r, const char *bundles, struct runtime_instance *latest)
{
	scoped_dir *d = opendir(bundles);
	scoped_arena a = { 0 };

	DIR_FOR(entry, d) {
		const char *bundle = arena_printf(&a, "%s%s", bundles, entry->d_name);
		struct runtime_pids pids;

		if (runtime_pids_read(bundle, &pids))
			runtime_note_instance(latest, entry->d_name, bundle_id_read(&a, bundle));
	}
}
