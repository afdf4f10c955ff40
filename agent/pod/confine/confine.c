/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: confinement of pods.
 *
 * A pod with a user namespace gets its IDs before its volumes are set up, and keeps them until it
 * has finished. The workers are the only list of ranges in use; a new agent reads each range from
 * the file "userns" of the pod before it assigns any.
 */
#define LOG_COMPONENT "pods"
#include "agent/pod/confine/confine.h"

#include <sys/sysinfo.h>
#include <unistd.h>

#include "api/machinery/kubelet/sysctls.h"
#include "agent/runtime/apparmor/apparmor.h"
#include "agent/runtime/userns/stage.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/os/processes.h"

METRIC_COUNTER(userns_starts, "kubelet_started_user_namespaced_pods_total",
	       "[ALPHA] Attempts to start a pod with a user namespace");
METRIC_COUNTER(userns_errors, "kubelet_started_user_namespaced_pods_errors_total",
	       "[ALPHA] Sandboxes and first containers of such pods that failed to start");

static bool is_built_in(const struct pods *p)
{
	return !p->config.runtime->confines;
}

static void warn_of_apparmor(const struct pods *p)
{
	if (p->config.keys->confine.apparmor_default && apparmor_is_enabled() &&
	    !apparmor_has_default())
		log_warn("containers get no default AppArmor profile",
			 LOG_STR("reason",
				 apparmor_obstacle() ?: "apparmor_parser is not installed"));
}

void confine_reconfigure(struct pods *p, const struct config_agent *before)
{
	if (!before->confine.apparmor_default)
		warn_of_apparmor(p);
}

static void open_memory_qos(struct pods *p)
{
	const struct memory_qos_policy policy = {
		.reserves = p->config.keys->confine.reserves_memory,
		.throttling_factor = p->config.keys->confine.memory_throttling_factor,
		.allocatable_bytes = p->config.allocatable.memory_bytes,
		.page_bytes = getpagesize(),
	};

	if (p->host.cgroup_v2)
		p->host.memory_qos = policy;
	else if (policy.reserves || policy.throttling_factor > 0)
		log_warn("memoryThrottlingFactor and memoryReservationPolicy have no effect: "
			 "they need cgroup v2");
}

void confine_open(struct pods *p)
{
	struct runtime *r = p->config.runtime;
	struct runtime_stats stats = { 0 };
	struct sysinfo info;

	/* Containers get their capabilities from the runtime's daemon, not from the agent. */
	if (runtime_is_cri(r))
		p->host.capabilities = UINT64_MAX;
	err_free(r->ops->stats(r, p->config.cgroup, &stats));
	p->host.limits_swap = stats.swap != RUNTIME_SWAP_NO_CONTROL;
	if (p->config.keys->confine.limited_swap && !p->host.limits_swap)
		log_warn("LimitedSwap has no effect: it needs cgroup v2 with swap accounting");
	else if (p->config.keys->confine.limited_swap && sysinfo(&info) == 0)
		p->host.swap_bytes = (uint64_t)info.totalswap * info.mem_unit;
	open_memory_qos(p);
	warn_of_apparmor(p);
}

bool confine_admit(struct arena *a, const struct pod_worker *w, struct admit_refusal *ret)
{
	const struct value *pod = &w->tree->pod;
	const char *obstacle = apparmor_is_required(pod) ? apparmor_obstacle() : NULL;

	if (obstacle != NULL) {
		ret->reason = "AppArmor";
		ret->message = arena_printf(a, "Cannot enforce AppArmor: %s", obstacle);
		return false;
	}
	ret->reason = "SysctlForbidden";
	ret->message = sysctls_refusal(a, pod, &w->pods->config.keys->confine);
	return ret->message == NULL;
}

struct err *confine_choose_profile(struct container_start *s)
{
	const struct pods *p = s->c->worker->pods;
	struct err *e;

	s->apparmor = apparmor_profile_of(&s->a, &s->tree->pod, s->spec,
					  p->config.keys->confine.apparmor_default &&
						  apparmor_has_default());
	if (s->apparmor == NULL)
		return NULL;
	/* Without AppArmor, CRI-O and Docker ignore the profile. Ephemeral containers pass no admission. */
	e = is_built_in(p) ? apparmor_provide(s->apparmor, s->bundle) : apparmor_check();
	s->runtime_refuses = e != NULL;
	return e;
}

/* ---- User namespaces ---- */

static struct err *read_if_present(const char *path, struct buf *out)
{
	struct err *e = file_read(path, POD_FILE_BYTES_MAX, out);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return NULL;
}

static const char *get_range_path(struct arena *a, const struct pod_worker *w)
{
	return arena_printf(a, "%s/userns", pod_dir(a, w));
}

/* A power failure can leave the file empty. Another range will do then: no volume on a disk has
 * owners from it. */
static struct err *read_range(struct pod_worker *w)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	const char *path = get_range_path(&a, w);

	TRY(read_if_present(path, &text));
	return text.len == 0 ? NULL
			     : err_wrap(id_range_parse(buf_bytes(&text), &w->users), "%s", path);
}

void confine_adopt_users(struct pod_worker *w)
{
	if (oci_has_own_users(&w->tree->pod))
		err_free(read_range(w)); /* confine_assign_users reports it. */
}

static struct err *choose_range(struct arena *a, const struct pods *p, struct id_range *ret)
{
	const uint32_t per_pod = p->config.keys->confine.ids_per_pod ?: ID_RANGE_UNIT;
	struct id_range pool, *used = arena_alloc(a, p->workers.count * sizeof(*used));
	scoped_buf subuid = { 0 }, subgid = { 0 };
	size_t count = 0;

	if (processes_in_user_namespace())
		return err_new(ERR_UNIMPLEMENTED,
			       "the node itself runs in a user namespace, and "
			       "cannot make idmapped mounts of the host's disks");
	TRY(read_if_present("/etc/subuid", &subuid));
	TRY(read_if_present("/etc/subgid", &subgid));
	TRY(id_range_pool(buf_bytes(&subuid), buf_bytes(&subgid), per_pod, &pool));
	MAP_FOR(const struct pod_worker, w, &p->workers) {
		/* A finished pod may stay in the cluster for long. */
		if (w->record.sandbox != SANDBOX_NONE ||
		    !pod_is_finished(&w->tree->pod, &w->record))
			used[count++] = w->users;
	}
	return id_range_choose(pool, per_pod, used, count, rand_secure_u64(), ret);
}

struct err *confine_assign_users(struct pod_worker *w)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct id_range range;

	if (!oci_has_own_users(&w->tree->pod) || w->users.count != 0)
		return NULL;
	TRY(read_range(w));
	if (w->users.count != 0)
		return NULL;
	TRY(err_wrap(choose_range(&a, w->pods, &range), "hostUsers: false"));
	id_range_write(range, &text);
	TRY(file_replace(get_range_path(&a, w), buf_bytes(&text), 0600));
	w->users = range;
	return NULL;
}

struct disk_idmap confine_idmap(struct arena *a, const struct pod_worker *w)
{
	if (w->users.count == 0 || !is_built_in(w->pods))
		return (struct disk_idmap){ .root = w->users.first };
	return (struct disk_idmap){ arena_printf(a, "%s/sandbox/user", pod_dir(a, w)),
				    w->users.first };
}

const char *confine_stage(struct arena *a, const struct pod_worker *w, const char *id)
{
	if (!oci_has_own_users(&w->tree->pod))
		return NULL;
	return id != NULL ? arena_printf(a, STAGE_DIR "/%s/%s", w->uid, id)
			  : arena_printf(a, STAGE_DIR "/%s", w->uid);
}

void confine_count_start(const struct pod_worker *w)
{
	metric_add(&userns_starts, oci_has_own_users(&w->tree->pod));
}

void confine_count_error(const struct pod_worker *w)
{
	metric_add(&userns_errors, oci_has_own_users(&w->tree->pod));
}
