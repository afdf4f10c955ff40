/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: in-place resize of running pods (KEP-1287, KEP-5419).
 *
 *   desired resources differ from the allocated ones (allocation.c)
 *     -> no room on the node: condition PodResizePending, retried when resources become available,
 *        in the order of resize_rank_compare
 *     -> allocated, condition PodResizeInProgress
 *   limits of a container's or the pod's cgroup differ from the allocated resources
 *     -> write the cgroups (job) -> when all match, the condition is removed
 *
 * The second half compares the actual with the allocated limits on every tick. It therefore does
 * not matter when containers exit, start or restart meanwhile.
 *
 * A container whose resizePolicy requires a restart is stopped, and its next instance gets the
 * allocated resources. The pod's cgroup is unlimited while the cgroups below it change, since none
 * of these may exceed it.
 */
#include <stdio.h>

#include "agent/pod/admit.h"
#include "agent/pod/confine/swap.h"
#include "agent/pod/pod_devices.h"
#include "agent/pod/pods_impl.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"

#define RETRY_MS (10 * 1000)

struct resized {
	const char *name, *id, *cgroup, *resources;
	struct runtime_limits limits;
	bool own_cpus;
};

struct pod_resize {
	struct pod_worker *w;
	struct arena a;
	struct loop_job job;
	const char *cgroup, *resources;
	struct runtime_limits limits;
	bool lowers; /* The pod's memory limit is being lowered. */
	bool lifts;  /* The limits of a container change. */
	struct resized *items;
	size_t count;
	bool is_retry;
	struct err *err;
};

/* ---- Differences ---- */

char *pod_limits_text(struct arena *a, const struct runtime_limits *l)
{
	char *text = arena_printf(a, "%llu %lld %lld", (unsigned long long)l->cpu_shares,
				  (long long)l->cpu_quota_us, (long long)l->memory_bytes);

	if (!memory_qos_is_set(&l->qos))
		return text;
	return arena_printf(a, "%s %lld %lld %lld", text, (long long)l->qos.min,
			    (long long)l->qos.low, (long long)l->qos.high);
}

struct runtime_limits pod_container_limits(const struct pods *p, const struct value *pod,
					   const struct value *container)
{
	struct runtime_limits limits = oci_container_limits(pod, container);

	limits.swap_bytes = swap_of_container(pod, container, &p->host);
	limits.qos = memory_qos_of_container(&p->host.memory_qos, pod, container);
	return limits;
}

static struct runtime_limits parse_limits(const char *text)
{
	struct runtime_limits l = { 0 };
	unsigned long long shares = 0;
	long long quota = 0, memory = 0, hard = 0, low = 0, high = 0;

	if (text != NULL && sscanf(text, "%llu %lld %lld %lld %lld %lld", &shares, &quota, &memory,
				   &hard, &low, &high) >= 3)
		l = (struct runtime_limits){ .cpu_shares = shares,
					     .cpu_quota_us = quota,
					     .memory_bytes = memory,
					     .qos = { hard, low, high } };
	return l;
}

/* Memory QoS is written only to a cgroup that gets some, or that has got some from the agent. */
static bool owns_qos(const struct memory_qos *wanted, const char *recorded)
{
	const struct memory_qos had = parse_limits(recorded).qos;

	return memory_qos_is_set(wanted) || memory_qos_is_set(&had);
}

/* Memory QoS also changes with the agent's settings, which is no reason to lift a pod's limits. */
enum comparison { WITH_QOS, WITHOUT_QOS };

/* Whether an instance exists, or is being created, with other resources than the allocated ones. */
static bool container_differs(struct arena *a, const struct pod_worker *w,
			      const struct pod_container *c, enum comparison how)
{
	struct runtime_limits limits = pod_container_limits(w->pods, &w->tree->pod, c->spec);

	if (c->id[0] == '\0' || c->end.exists || c->resources == NULL ||
	    c->kind == CONTAINER_EPHEMERAL)
		return false;
	if (how == WITHOUT_QOS)
		limits.qos = parse_limits(c->limits).qos;
	/* Records of older agents have no limits; the container has those of its resources. */
	return strcmp(c->resources, pod_resources_text(a, c->spec)) != 0 ||
	       (c->limits != NULL && strcmp(c->limits, pod_limits_text(a, &limits)) != 0);
}

/* A quota would throttle containers on their own CPUs. */
static struct runtime_limits get_allocated_limits(const struct pod_worker *w)
{
	struct runtime_limits limits = oci_pod_limits(&w->tree->pod);

	limits.qos = memory_qos_of_pod(&w->pods->host.memory_qos, &w->tree->pod);
	limits.sets_qos = owns_qos(&limits.qos, w->record.limits);
	if (pod_has_cpus(w, NULL))
		limits.cpu_quota_us = 0;
	return limits;
}

static struct runtime_limits lift_limits(const struct runtime_limits *l)
{
	return (struct runtime_limits){ .cpu_shares = l->cpu_shares,
					.swap_bytes = l->swap_bytes,
					.sets_qos = l->sets_qos,
					.qos = { .min = l->qos.min, .low = l->qos.low },
					.pids = l->pids };
}

/* The allocated limits of the pod; only cpu.shares while another container of the pod still has to
 * change. */
static struct runtime_limits pod_limits(struct arena *a, const struct pod_worker *w,
					const struct pod_resize *but)
{
	struct runtime_limits limits = get_allocated_limits(w);

	limits.swap_bytes = swap_of_pod(&w->tree->pod, &w->pods->host);
	limits.pids = max(w->pods->config.keys->pod_pids_limit, 0);
	oci_pod_huge_pages(&w->tree->pod, &w->pods->host, &limits);
	for (size_t i = 0; i < w->record.count; i++) {
		const struct pod_container *c = &w->record.containers[i];
		bool changes = false;

		for (size_t k = 0; but != NULL && k < but->count; k++)
			changes |= strcmp(but->items[k].name, c->name) == 0;
		if (!changes && container_differs(a, w, c, WITHOUT_QOS))
			return lift_limits(&limits);
	}
	return limits;
}

struct runtime_limits pod_worker_limits(const struct pod_worker *w)
{
	scoped_arena a = { 0 };

	return pod_limits(&a, w, NULL);
}

static bool pod_differs(struct arena *a, const struct pod_worker *w,
			const struct runtime_limits *limits)
{
	return w->record.limits != NULL &&
	       strcmp(w->record.limits, pod_limits_text(a, limits)) != 0;
}

static bool any_differs(struct arena *a, const struct pod_worker *w)
{
	const struct runtime_limits limits = get_allocated_limits(w);

	for (size_t i = 0; i < w->record.count; i++)
		if (container_differs(a, w, &w->record.containers[i], WITH_QOS))
			return true;
	return pod_differs(a, w, &limits);
}

/* Whether the resizePolicy of a changed resource requires a restart. */
static bool needs_restart(struct arena *a, const struct pod_worker *w,
			  const struct pod_container *c)
{
	const struct value *policies = value_get(c->spec, "resizePolicy");
	const struct runtime_limits now = oci_container_limits(&w->tree->pod, c->spec);
	struct runtime_limits had = parse_limits(c->limits);
	char *text = arena_printf(a, "{\"resources\":%s}", c->resources);
	struct value old;
	struct err *e = json_parse(a, BYTES_STR(text), &old);

	if (e != NULL) {
		err_free(e);
		return true;
	}
	if (c->limits == NULL)
		had = oci_container_limits(NULL, &old);
	VALUE_FOR(p, policies) {
		const char *name = value_get_cstr(a, p, "resourceName");
		bool limit = strcmp(name, "cpu") == 0 ? had.cpu_quota_us != now.cpu_quota_us
						      : had.memory_bytes != now.memory_bytes;

		if (value_is(value_get(p, "restartPolicy"), "RestartContainer") &&
		    (limit || oci_resource(&old, "requests", name) !=
				      oci_resource(c->spec, "requests", name)))
			return true;
	}
	return false;
}

/* ---- Events: kubelet's podResizeMessage ---- */

static void emit_resize_event(struct pod_worker *w, const char *type, const char *reason,
			      const char *what, const struct value *pod, const char *error)
{
	scoped_arena a = { 0 };
	scoped_buf more = { 0 };

	if (error != NULL) {
		buf_add_str(&more, ",\"error\":");
		json_write_string(&more, BYTES_STR(error));
	}
	buf_add_byte(&more, '\0');
	pod_worker_event(w, NULL, type, reason, "Pod resize %s: {%s,\"generation\":%lld%s}", what,
			 pod_container_resources_text(&a, pod),
			 (long long)metadata_generation(&w->tree->pod), more.data);
}

/* ---- Cgroups ---- */

/* Fails if the usage is above the new limit, since the kernel would then kill processes. `what`:
 * "pod", "container \"c\"". */
static struct err *check_memory(struct runtime *r, const char *cgroup, const char *what,
				int64_t bytes)
{
	struct runtime_stats stats;

	if (bytes == 0)
		return NULL;
	TRY(r->ops->stats(r, cgroup, &stats));
	if (stats.memory_limit_bytes != 0 && stats.memory_limit_bytes <= (uint64_t)bytes)
		return NULL;
	if (stats.memory_usage_bytes < (uint64_t)bytes)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "cannot decrease memory limits: attempting to set %s memory limit (%lld) "
		       "below current usage (%llu)",
		       what, (long long)bytes, (unsigned long long)stats.memory_usage_bytes);
}

/* Ignores a container that has exited meanwhile. */
static struct err *write_container_cgroup(struct runtime *r, const struct resized *c)
{
	struct runtime_limits limits = c->limits;
	struct runtime_stats stats;
	struct err *e = r->ops->stats(r, c->cgroup, &stats);

	if (e != NULL && e->code == ERR_NOT_FOUND) {
		err_free(e);
		return NULL;
	}
	err_free(e);
	if (c->own_cpus)
		limits.cpu_quota_us = 0;
	return r->ops->cgroup_set(r, c->cgroup, &limits);
}

static struct err *write_cgroups(struct pod_resize *z)
{
	struct runtime *r = z->w->pods->config.runtime;
	const struct runtime_limits without = lift_limits(&z->limits);

	for (size_t i = 0; i < z->count; i++) {
		const struct resized *c = &z->items[i];
		scoped_free char *what = mem_printf("container \"%s\"", c->name);
		struct err *e = check_memory(r, c->cgroup, what, c->limits.memory_bytes);

		if (e != NULL && e->code != ERR_NOT_FOUND)
			return e;
		err_free(e);
	}
	if (z->lowers)
		TRY(check_memory(r, z->cgroup, "pod", z->limits.memory_bytes));
	if (z->lifts)
		TRY(r->ops->cgroup_set(r, z->cgroup, &without));
	for (size_t i = 0; i < z->count; i++)
		TRY(write_container_cgroup(r, &z->items[i]));
	return r->ops->cgroup_set(r, z->cgroup, &z->limits);
}

static void run_write_cgroups(struct loop_job *job)
{
	struct pod_resize *z = container_of(job, struct pod_resize, job);

	z->err = write_cgroups(z);
}

static void record_results(struct pod_resize *z)
{
	struct pod_record *r = &z->w->record;

	record_set(&r->resize_error, NULL);
	record_set(&r->resources, z->resources);
	record_set(&r->limits, pod_limits_text(&z->a, &z->limits));
	for (size_t i = 0; i < z->count; i++) {
		struct pod_container *c = pod_record_find(r, z->items[i].name);

		/* A new instance has its own resources. */
		if (c == NULL || strcmp(c->id, z->items[i].id) != 0)
			continue;
		record_set(&c->resources, z->items[i].resources);
		record_set(&c->limits, pod_limits_text(&z->a, &z->items[i].limits));
	}
}

static void record_failure(struct pod_resize *z)
{
	struct pod_worker *w = z->w;
	struct pod_record *r = &w->record;

	/* With cgroup v1, the quota of a removed container binds its pod for another moment. */
	if (z->err->code != ERR_CONFLICT && !z->is_retry)
		return;
	if (r->resize_error == NULL || strcmp(r->resize_error, z->err->message) != 0)
		emit_resize_event(w, EVENT_WARNING, "ResizeError", "error", &w->tree->pod,
				  z->err->message);
	record_set(&r->resize_error, z->err->message);
}

static void on_cgroups_written(struct loop_job *job)
{
	struct pod_resize *z = container_of(job, struct pod_resize, job);
	struct pod_worker *w = z->w;

	w->resize = NULL;
	if (z->err != NULL) {
		record_failure(z);
		w->resize_retry_ms = pod_worker_now(w) + RETRY_MS;
	} else
		record_results(z);
	err_free(z->err);
	arena_deinit(&z->a);
	free(z);
	pod_worker_changed(w);
	pod_worker_release(w);
}

/* Selects the containers that can be resized while running and marks the others for a restart. */
static void choose_items(struct pod_resize *z)
{
	struct pod_worker *w = z->w;
	struct pod_record *r = &w->record;

	z->items = arena_zalloc(&z->a, (r->count + 1) * sizeof(*z->items));
	for (size_t i = 0; i < r->count; i++) {
		struct pod_container *c = &r->containers[i];
		struct runtime_limits limits;

		if (c->phase != CONTAINER_RUNNING || !container_differs(&z->a, w, c, WITH_QOS))
			continue;
		if (needs_restart(&z->a, w, c)) {
			c->stop_reason = STOP_FOR_RESIZE;
			continue;
		}
		limits = pod_container_limits(w->pods, &w->tree->pod, c->spec);
		limits.sets_qos = owns_qos(&limits.qos, c->limits);
		limits.former_cpu_shares = parse_limits(c->limits).cpu_shares;
		z->lifts |= container_differs(&z->a, w, c, WITHOUT_QOS);
		z->items[z->count++] = (struct resized){
			.name = arena_strdup(&z->a, c->name),
			.id = arena_strdup(&z->a, c->id),
			.own_cpus = pod_has_cpus(w, c->name),
			.cgroup = arena_printf(&z->a, "%s/%s", z->cgroup, c->id),
			.resources = pod_resources_text(&z->a, c->spec),
			.limits = limits,
		};
	}
}

static void begin_resize(struct pod_worker *w)
{
	struct pod_resize *z = NEW(struct pod_resize);
	int64_t had = parse_limits(w->record.limits).memory_bytes;

	z->w = w;
	z->cgroup = pod_cgroup(&z->a, w);
	z->resources = pod_effective_resources_text(&z->a, &w->tree->pod);
	choose_items(z);
	z->limits = pod_limits(&z->a, w, z);
	z->lowers = z->limits.memory_bytes != 0 && (had == 0 || z->limits.memory_bytes < had);
	z->is_retry = w->resize_retry_ms != 0;
	w->resize_retry_ms = 0;
	if (z->count == 0 && !pod_differs(&z->a, w, &z->limits)) {
		/* Other containers have to exit or start first; their change causes the next
		 * tick. */
		arena_deinit(&z->a);
		free(z);
		return;
	}
	w->resize = z;
	pod_worker_hold(w);
	loop_job_submit(w->pods->config.loop, &z->job, run_write_cgroups, on_cgroups_written);
}

/* ---- Allocation ---- */

static bool check_room(struct pod_worker *w, struct arena *a)
{
	struct pods *p = w->pods;
	struct pod_record *r = &w->record;
	struct value wanted = value_copy_deep(a, &w->tree->pod);
	struct admit_refusal refusal = { 0 };
	size_t count = 0;
	const struct value **others = pods_admitted(p, w, a, &count);

	pod_allocation_put(a, &wanted, w->tree->desired);
	if (swap_admit_resize(&w->tree->pod, &wanted, &p->host, &refusal) &&
	    pod_cpus_admit_resize(w, &wanted, &refusal) &&
	    pod_admit_resize(a, &wanted, &p->node, others, count, &refusal))
		return true;
	if (r->resize_reason != NULL && strcmp(r->resize_reason, refusal.reason) == 0 &&
	    strcmp(r->resize_message, refusal.message) == 0)
		return false;
	if (r->resize_reason == NULL)
		r->resize_since_ms = pod_worker_clock(w);
	record_set(&r->resize_reason, refusal.reason);
	record_set(&r->resize_message, refusal.message);
	emit_resize_event(w, EVENT_WARNING, arena_printf(a, "Resize%s", refusal.reason),
			  refusal.reason, &wanted, refusal.message);
	report_soon(w);
	return false;
}

static bool awaits_allocation(const struct pod_worker *w)
{
	const struct pod_record *r = &w->record;

	return (r->resize_reason != NULL || strcmp(w->tree->desired, r->allocated) != 0) &&
	       pod_worker_is(w, WORKER_MANAGING) && !pod_is_deleted(r) && !pod_worker_closing(w) &&
	       !pod_is_finished(&w->tree->pod, r);
}

static void try_allocation(struct pod_worker *w)
{
	struct pod_record *r = &w->record;
	bool wished = strcmp(w->tree->desired, r->allocated) != 0;
	scoped_arena a = { 0 };

	if (wished && !check_room(w, &a))
		return;
	record_set(&r->resize_reason, NULL);
	record_set(&r->resize_message, NULL);
	if (wished) {
		pod_worker_allocate(w);
		record_set(&r->resize_error, NULL);
		r->resizing = true;
		w->resize_retry_ms = 0;
		emit_resize_event(w, EVENT_NORMAL, "ResizeStarted", "started", &w->tree->pod, NULL);
	}
	pod_worker_changed(w);
}

struct waiting_resize {
	struct pod_worker *w;
	struct resize_rank rank;
};

static struct waiting_resize rank_resize(struct pod_worker *w)
{
	const struct pod_record *r = &w->record;
	scoped_arena a = { 0 };
	struct value desired = value_copy(&a, &w->tree->pod);

	pod_allocation_put(&a, &desired, w->tree->desired);
	return (struct waiting_resize){
		w, resize_rank_of(&w->tree->pod, &desired,
				  r->resize_reason != NULL ? r->resize_since_ms : INT64_MAX)
	};
}

static int compare_resizes(const void *a, const void *b)
{
	return resize_rank_compare(&((const struct waiting_resize *)a)->rank,
				   &((const struct waiting_resize *)b)->rank);
}

/* Decides for all pods of the node, so that room does not go to whichever pod looks first. */
void pod_worker_allocate_desired(struct pod_worker *w)
{
	scoped_free struct waiting_resize *list = NULL;
	size_t count = 0;

	/* After a start, allocatable resources are unknown until the Node arrives. */
	if (w->pods->node.type != VALUE_OBJECT || !awaits_allocation(w))
		return;
	list = mem_alloc(w->pods->workers.count * sizeof(*list));
	MAP_FOR(void, entry, &w->pods->workers)
		if (awaits_allocation(entry))
			list[count++] = rank_resize(entry);
	qsort(list, count, sizeof(*list), compare_resizes);
	for (size_t i = 0; i < count; i++)
		try_allocation(list[i].w);
}

static void finish_resize(struct pod_worker *w)
{
	struct pod_record *r = &w->record;

	if (!r->resizing && r->resize_error == NULL)
		return;
	if (r->resizing)
		emit_resize_event(w, EVENT_NORMAL, "ResizeCompleted", "completed", &w->tree->pod,
				  NULL);
	r->resizing = false;
	record_set(&r->resize_error, NULL);
	pod_worker_changed(w);
}

int64_t pod_worker_resize(struct pod_worker *w)
{
	struct pod_record *r = &w->record;
	scoped_arena a = { 0 };

	pod_worker_allocate_desired(w);
	if (w->resize != NULL || r->busy || pod_is_deleted(r) || r->sandbox != SANDBOX_READY ||
	    pod_is_finished(&w->tree->pod, r))
		return 0;
	if (!any_differs(&a, w)) {
		w->resize_retry_ms = 0;
		finish_resize(w);
	} else if (w->resize_retry_ms <= pod_worker_now(w) ||
		   w->resize_retry_ms > pod_worker_now(w) + RETRY_MS) /* The clock was set back. */
		begin_resize(w);
	return w->resize_retry_ms;
}

void pods_capacity_changed(struct pods *p)
{
	bool woke_resize = false;

	MAP_FOR(struct pod_worker, w, &p->workers) {
		if (w->record.start_ms == 0 && admit_is_critical(&w->tree->pod))
			pod_worker_tick_soon(w);
		if (!woke_resize && awaits_allocation(w)) {
			pod_worker_tick_soon(w); /* It decides for the others too. */
			woke_resize = true;
		}
	}
}
