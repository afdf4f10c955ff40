/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: cgroups under the names of the runtime's driver. Those of containers belong to the runtime, the
 * others to the agent. systemd gets the limits of slices, since it resets those that it does not know.
 * Any thread; changes block.
 */
#include "agent/runtime/cri/cri_impl.h"
#include "base/os/program.h"

#define SYSTEMCTL_MS 30000

char *cri_locate_cgroup(struct runtime *r, struct arena *a, const char *cgroup)
{
	return cri_cgroup_path(a, &cri_of(r)->peer, cgroup);
}

struct err *cri_stats(struct runtime *r, const char *cgroup, struct runtime_stats *ret)
{
	scoped_arena a = { 0 };

	return cgroup_stats(&cri_of(r)->cgroups, cri_cgroup_path(&a, &cri_of(r)->peer, cgroup),
			    ret);
}

size_t cri_disks(struct runtime *r, const char *cgroup, struct runtime_disk *ret, size_t max)
{
	scoped_arena a = { 0 };

	return cgroup_disks(&cri_of(r)->cgroups, cri_cgroup_path(&a, &cri_of(r)->peer, cgroup), ret,
			    max);
}

static const char *format_limit(struct arena *a, const char *property, int64_t limit)
{
	return limit > 0 ? arena_printf(a, "%s=%lld", property, (long long)limit)
			 : arena_printf(a, "%s=infinity", property);
}

/* The weight is the one that the cgroup has just got. A limit that is NULL stays as it is. */
static struct err *tell_systemd(struct arena *a, const struct cri *c, const char *path,
				const int64_t *memory_bytes, const struct runtime_limits *limits)
{
	const char *argv[12] = { "systemctl", "set-property", "--runtime", strrchr(path, '/') + 1 };
	size_t n = 4;

	if (!c->peer.systemd)
		return NULL;
	argv[n++] = arena_printf(
		a, "CPUWeight=%s",
		file_read_text(a, arena_printf(a, "%s%s/cpu.weight", c->cgroups.unified, path),
			       32));
	if (memory_bytes != NULL)
		argv[n++] = format_limit(a, "MemoryMax", *memory_bytes);
	if (limits != NULL && limits->sets_qos) {
		argv[n++] = arena_printf(a, "MemoryMin=%lld", (long long)limits->qos.min);
		argv[n++] = arena_printf(a, "MemoryLow=%lld", (long long)limits->qos.low);
		argv[n++] = format_limit(a, "MemoryHigh", limits->qos.high);
	}
	if (limits != NULL) {
		/* systemd stores whole percents. */
		const long long percent = (limits->cpu_quota_us + OCI_CPU_PERIOD_US / 100 - 1) /
					  (OCI_CPU_PERIOD_US / 100);

		argv[n++] = format_limit(a, "TasksMax", limits->pids);
		argv[n] = percent > 0 ? arena_printf(a, "CPUQuota=%lld%%", percent) : "CPUQuota=";
	}
	return program_check(argv, SYSTEMCTL_MS);
}

static struct err *update_container(struct arena *a, const struct cri *c, const char *id,
				    const char *path, const struct runtime_limits *limits)
{
	Cri__UpdateRequest request = CRI__UPDATE_REQUEST__INIT;
	struct value unified = value_object();
	struct runtime_stats stats = { 0 };

	request.id = (char *)id;
	request.resources = cri_resources(a, limits);
	if (limits->cpu_quota_us == 0)
		request.resources->cpu_quota = -1; /* 0 would keep the present one. */
	/* The runtime would keep the old memory.swap.max, which overrides memory_swap_limit. */
	err_free(cgroup_stats(&c->cgroups, path, &stats));
	if (stats.swap != RUNTIME_SWAP_NO_CONTROL)
		value_set_str(a, &unified, "memory.swap.max",
			      arena_printf(a, "%lld", (long long)limits->swap_bytes));
	if (limits->sets_qos)
		memory_qos_put(a, &unified, &limits->qos);
	cri_put_members(a, &unified, &request.resources->unified, &request.resources->n_unified);
	return cri_ask_now(a, c->config.socket, CRI_UPDATE, &request, NULL);
}

struct err *cri_set_cpus(struct runtime *r, const char *cgroup, const char *cpus)
{
	Cri__UpdateRequest request = CRI__UPDATE_REQUEST__INIT;
	scoped_arena a = { 0 };

	request.id = (char *)cri_cgroup_container(cgroup);
	request.resources = CRI_NEW(&a, resources);
	request.resources->cpuset_cpus = (char *)cpus;
	return cri_ask_now(&a, cri_of(r)->config.socket, CRI_UPDATE, &request, NULL);
}

struct err *cri_cgroup_set(struct runtime *r, const char *cgroup,
			   const struct runtime_limits *limits)
{
	const struct cri *c = cri_of(r);
	scoped_arena a = { 0 };
	const char *path = cri_cgroup_path(&a, &c->peer, cgroup),
		   *id = cri_cgroup_container(cgroup);

	if (id != NULL)
		return update_container(&a, c, id, path, limits);
	TRY(cgroup_set(&c->cgroups, path, limits));
	return tell_systemd(&a, c, path, &limits->memory_bytes, limits);
}

struct err *cri_cgroup_set_share(struct runtime *r, const char *cgroup, uint64_t cpu_shares,
				 const int64_t *memory_bytes)
{
	const struct cri *c = cri_of(r);
	scoped_arena a = { 0 };
	const char *path = cri_cgroup_path(&a, &c->peer, cgroup);

	TRY(cgroup_set_share(&c->cgroups, path, cpu_shares, memory_bytes));
	return tell_systemd(&a, c, path, memory_bytes, NULL);
}

struct err *cri_cgroup_protect(struct runtime *r, const char *cgroup, const struct memory_qos *qos)
{
	const struct cri *c = cri_of(r);
	scoped_arena a = { 0 };
	const char *path = cri_cgroup_path(&a, &c->peer, cgroup);
	const char *hard = arena_printf(&a, "MemoryMin=%lld", (long long)qos->min);
	const char *soft = arena_printf(&a, "MemoryLow=%lld", (long long)qos->low);
	const char *unit = strrchr(path, '/') + 1;
	const char *argv[] = { "systemctl", "set-property", "--runtime", unit, hard, soft, NULL };

	TRY(cgroup_protect(&c->cgroups, path, qos));
	return c->peer.systemd ? program_check(argv, SYSTEMCTL_MS) : NULL;
}

struct err *cri_cgroup_remove(struct runtime *r, const char *cgroup)
{
	const struct cri *c = cri_of(r);
	scoped_arena a = { 0 };
	const char *path = cri_cgroup_path(&a, &c->peer, cgroup), *unit = strrchr(path, '/') + 1;

	if (c->peer.systemd && cri_cgroup_container(cgroup) == NULL &&
	    cgroup_exists(&c->cgroups, path)) {
		TRY(program_check(
			(const char *const[]){ "systemctl", "revert", "--no-reload", unit, NULL },
			SYSTEMCTL_MS));
		TRY(program_check((const char *const[]){ "systemctl", "stop", unit, NULL },
				  SYSTEMCTL_MS));
	}
	return cgroup_remove(&c->cgroups, path);
}

struct err *cri_leave_unit(struct runtime *r, const char *cgroup)
{
	return runtime_leave_unit(&cri_of(r)->cgroups, cgroup);
}
