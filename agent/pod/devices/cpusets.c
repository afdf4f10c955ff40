/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: gives CPUs to the containers of a pod, and keeps all other containers off them.
 *
 * A container is created with its set of that moment. Shortly after any change of a pod, and every
 * 10 s, the cgroups of running containers are corrected. [fields: unchecked]
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define LOG_COMPONENT "devices"
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/pod.h"
#include "agent/runtime/cgroup.h"
#include "base/os/file.h"
#include "base/log.h"

#define SOON_MS        100
#define PERIOD_MS      10000 /* kubelet's cpuManagerReconcilePeriod. */
#define LIST_BYTES_MAX 8192

struct cpusets {
	struct devices *d;
	struct cpu_policy policy;
	char *mount; /* Of the controller. */
	struct loop_timer soon, period;
	struct loop_job job;
	struct arena arena;
	struct value wanted; /* CPUs by cgroup while the job runs, otherwise null. */
	const char *shared;
};

cpu_set_t cpusets_held(const struct holder *h, const char *container)
{
	const struct value *held =
		h != NULL && h->d->cpusets != NULL ? value_get(&h->record, "cpus") : NULL;
	scoped_arena a = { 0 };
	cpu_set_t all = { 0 }, set;

	for (size_t i = 0; i < value_member_count(held) && held->type == VALUE_OBJECT; i++) {
		if (container != NULL &&
		    !bytes_eq_str(member_key(value_member_at(held, i)), container))
			continue;
		err_free(cpu_list_parse(value_cstr(&a, &value_member_at(held, i)->value), &set));
		CPU_OR(&all, &all, &set);
	}
	return all;
}

static cpu_set_t list_taken(const struct devices *d)
{
	cpu_set_t taken = { 0 };

	LIST_FOR(l, &d->holders) {
		const cpu_set_t held = cpusets_held(HOLDER_OF(l), NULL);

		if (sm_state(&HOLDER_OF(l)->sm) != HOLDER_RELEASING)
			CPU_OR(&taken, &taken, &held);
	}
	return taken;
}

cpu_set_t cpusets_allocatable(const struct devices *d)
{
	cpu_set_t set = { 0 };

	if (d->cpusets != NULL) {
		set = d->cpusets->policy.topology.cpus;
		cpu_set_remove(&set, &d->cpusets->policy.settings.reserved);
	}
	return set;
}

static const char *format_shared(const struct devices *d, struct arena *a)
{
	const cpu_set_t taken = list_taken(d);
	const cpu_set_t shared = cpu_policy_shared(&d->cpusets->policy, &taken);

	return cpu_list_format(a, &shared);
}

void cpusets_grant(const struct devices *d, const struct holder *h, const char *container,
		   struct arena *a, struct oci_grant *grant)
{
	const cpu_set_t own = cpusets_held(h, container);

	grant->exclusive_cpus = CPU_COUNT(&own) > 0;
	if (d->cpusets != NULL)
		grant->cpus =
			grant->exclusive_cpus ? cpu_list_format(a, &own) : format_shared(d, a);
}

/* ---- Assignment ---- */

bool cpusets_are_wanted(const struct devices *d, const struct value *pod)
{
	for (size_t i = 0; d->cpusets != NULL && requests_container(pod, i) != NULL; i++)
		if (cpu_policy_count(pod, requests_container(pod, i)) > 0)
			return true;
	return false;
}

static bool are_being_freed(const struct devices *d)
{
	LIST_FOR(l, &d->holders) {
		const struct holder *h = HOLDER_OF(l);

		if (sm_state(&h->sm) != HOLDER_RELEASING &&
		    !value_empty(value_get(&h->record, "cpus")) &&
		    agent_pods_is_ending(d->pods, h->uid))
			return true;
	}
	return false;
}

bool cpusets_acquire(struct holder *h)
{
	cpu_set_t available = cpusets_allocatable(h->d), taken;
	struct value cpus;
	struct err *e;

	if (value_get(&h->record, "cpus") != NULL || !cpusets_are_wanted(h->d, &h->pod))
		return true;
	taken = list_taken(h->d);
	cpu_set_remove(&available, &taken);
	e = requests_cpus(&h->scratch, &h->pod, &h->d->cpusets->policy, available, &cpus);
	if (e == NULL) {
		value_set(&h->scratch, &h->record, "cpus", cpus);
		holder_changed(h);
	} else if (are_being_freed(h->d)) {
		holder_wait(h, "FailedAllocate", e);
	} else {
		holder_reject(h,
			      e->code == ERR_INVALID ? "SMTAlignmentError"
						     : "UnexpectedAdmissionError",
			      e);
	}
	return false;
}

/* ---- Cgroups ---- */

static struct err *write_cpus(const struct cpusets *c, const char *cgroup, struct bytes cpus)
{
	struct runtime *r = c->d->config.runtime;
	scoped_arena a = { 0 };
	const char *path =
		arena_printf(&a, "%s%s/cpuset.cpus", c->mount, runtime_cgroup_path(r, &a, cgroup));
	scoped_fd fd = -1;

	if (bytes_eq_str(cpus, file_read_text(&a, path, LIST_BYTES_MAX)))
		return NULL;
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0) /* The container may have exited. */
		return errno == ENOENT ? NULL : err_errno(errno, "cannot open it");
	/* A CRI runtime would restore the set that it knows when the container is resized. */
	return runtime_is_cri(r) ? r->ops->set_cpus(r, cgroup, arena_text(&a, cpus))
				 : fd_write(fd, cpus);
}

static void run_write(struct loop_job *job)
{
	const struct cpusets *c = container_of(job, struct cpusets, job);
	const struct value *wanted = &c->wanted;

	for (size_t i = 0; i < value_member_count(wanted); i++) {
		scoped_free char *path = mem_text(member_key(value_member_at(wanted, i)));
		scoped_err struct err *e =
			write_cpus(c, path, value_bytes(&value_member_at(wanted, i)->value));

		if (e != NULL)
			log_warn("cannot set the CPUs of a container", LOG_STR("cgroup", path),
				 LOG_ERR(e));
	}
}

static void on_written(struct loop_job *job)
{
	struct cpusets *c = container_of(job, struct cpusets, job);

	c->wanted = value_null();
	arena_reset(&c->arena);
	devices_end_operation(c->d);
}

static void add_container(void *data, const struct pod_container_view *view)
{
	struct cpusets *c = data;
	const cpu_set_t own = cpusets_held(holder_find(c->d, BYTES_STR(view->pod_uid)), view->name);

	if (view->running && view->cgroup[0] != '\0')
		value_set_str(&c->arena, &c->wanted, arena_strdup(&c->arena, view->cgroup),
			      CPU_COUNT(&own) > 0 ? cpu_list_format(&c->arena, &own) : c->shared);
}

static void on_soon(struct loop_timer *timer)
{
	struct cpusets *c = container_of(timer, struct cpusets, soon);

	if (c->d->pods == NULL)
		return;
	if (c->wanted.type != VALUE_NULL) {
		cpusets_update_soon(c->d);
		return;
	}
	c->wanted = value_object();
	c->shared = format_shared(c->d, &c->arena);
	agent_pods_each(c->d->pods, add_container, c);
	closing_hold(&c->d->closing);
	loop_job_submit(c->d->config.loop, &c->job, run_write, on_written);
	loop_timer_start(&c->period, PERIOD_MS);
}

static void on_period(struct loop_timer *timer)
{
	cpusets_update_soon(container_of(timer, struct cpusets, period)->d);
}

void cpusets_update_soon(struct devices *d)
{
	if (d->cpusets != NULL && !loop_timer_active(&d->cpusets->soon))
		loop_timer_start(&d->cpusets->soon, SOON_MS);
}

/* ---- Open and close ---- */

/* The CPUs of the pods' cgroup count, not the agent's own: it may be confined to the reserved ones. */
static struct err *read_machine(struct cpusets *c)
{
	scoped_arena a = { 0 };
	struct cgroup_layout layout;
	const char *mount, *path;

	TRY(cgroup_layout_read(&layout));
	mount = layout.v2 ? layout.unified : cgroup_v1_mount(&layout, "cpuset");
	c->mount = mem_strdup(mount ?: "");
	path = arena_printf(&a, "%s%s/cpuset.%s", c->mount,
			    runtime_cgroup_path(c->d->config.runtime, &a, c->d->config.cgroup),
			    layout.v2 ? "cpus.effective" : "cpus");
	if (!layout.v2 && access(path, F_OK) != 0) /* It is created with the first pod. */
		path = arena_printf(&a, "%s/cpuset.cpus", c->mount);
	TRY(err_wrap(
		cpu_list_parse(file_read_text(&a, path, LIST_BYTES_MAX), &c->policy.topology.cpus),
		"%s", path));
	if (CPU_COUNT(&c->policy.topology.cpus) == 0)
		return err_new(ERR_UNIMPLEMENTED,
			       "the cgroup of the pods has no cpuset controller");
	cpu_topology_read("/sys/devices/system", &c->policy.topology);
	return cpu_policy_reserve(&c->policy, c->d->config.reserved_cpu_milli);
}

struct err *devices_manage_cpus(struct devices *d, const struct cpu_settings *settings)
{
	struct cpusets *c;

	if (!settings->is_static)
		return NULL;
	c = NEW(struct cpusets);
	c->d = d;
	c->policy.settings = *settings;
	loop_timer_init(&c->soon, d->config.loop, on_soon);
	loop_timer_init(&c->period, d->config.loop, on_period);
	d->cpusets = c;
	d->base.static_cpus = true;
	return err_wrap(read_machine(c), "cpuManagerPolicy static");
}

void cpusets_free(struct cpusets *c)
{
	if (c == NULL)
		return;
	loop_timer_stop(&c->soon);
	loop_timer_stop(&c->period);
	arena_deinit(&c->arena);
	free(c->mount);
	free(c);
}
