/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the worker of one pod. Calls pod_step and starts the operations that it returns.
 *
 *   something exited or changed -> record -> pod_worker_changed -> (end of the loop iteration)
 *     -> save, report to the cluster, pod_step -> actions -> flow_start, container_start, ...
 *
 * Nothing here waits; each operation ends with a change of the record. The worker lives until the
 * pod's directory and object are gone, or the agent closes (pod_worker_detach).
 */
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/storage/disk/remove.h"
#include "agent/pod/pod_devices.h"
#include "agent/pod/pods_impl.h"
#include "agent/runtime/bundle_id.h"
#include "agent/storage/volume/volume_plan.h"
#include "api/client/events.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/test_pod.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/os/directory.h"

#define GRACE_DEFAULT_S 30

static const struct sm_state worker_states[] = {
	[WORKER_ARRIVED] = { "arrived", SM_TO(WORKER_MANAGING) | SM_TO(WORKER_DETACHED) },
	[WORKER_RECOVERING] = { "recovering", SM_TO(WORKER_MANAGING) | SM_TO(WORKER_DETACHED) },
	[WORKER_MANAGING] = { "managing", SM_TO(WORKER_DETACHED) },
	[WORKER_PASSIVE] = { "passive", SM_TO(WORKER_DETACHED) },
	[WORKER_DETACHED] = { "detached", 0, .final = true },
};
static const struct sm_conf worker_conf = { "pod", worker_states, ARRAY_SIZE(worker_states) };

static const struct sm_state object_states[] = {
	[OBJECT_SAVED] = { "saved", SM_TO(OBJECT_CURRENT) | SM_TO(OBJECT_DELETED) },
	[OBJECT_CURRENT] = { "current", SM_TO(OBJECT_RELISTING) | SM_TO(OBJECT_DELETED) },
	[OBJECT_RELISTING] = { "relisting", SM_TO(OBJECT_CURRENT) | SM_TO(OBJECT_DELETED) },
	[OBJECT_DELETED] = { "deleted", 0, .final = true },
};
static const struct sm_conf object_conf = { "pod object", object_states,
					    ARRAY_SIZE(object_states) };

/* ---- Pod objects ---- */

struct pod_tree *pod_tree_ref(struct pod_tree *t)
{
	t->refs++;
	return t;
}

void pod_tree_unref(struct pod_tree *t)
{
	if (t == NULL || --t->refs > 0)
		return;
	arena_deinit(&t->arena);
	free(t);
}

struct err *pod_tree_new(struct bytes stored, struct pod_tree **ret)
{
	struct pod_tree *t = NEW(struct pod_tree);
	struct type type;
	struct err *e;
	void *copy;

	t->refs = 1;
	copy = arena_dup(&t->arena, stored.data, stored.len);
	t->stored = BYTES(copy, stored.len);
	e = codec_storage_read(&t->arena, t->stored, &type, &t->pod);
	if (e != NULL) {
		pod_tree_unref(t);
		return e;
	}
	t->desired = pod_allocation_text(&t->arena, &t->pod);
	*ret = t;
	return NULL;
}

/* ---- Accessors ---- */

int64_t pod_worker_now(const struct pod_worker *w)
{
	return loop_wall_ms(w->pods->config.loop);
}

int64_t pod_worker_clock(const struct pod_worker *w)
{
	return (int64_t)loop_now_ms(w->pods->config.loop);
}

bool pod_worker_closing(const struct pod_worker *w)
{
	return w->pods->closing.has_begun || pod_worker_is(w, WORKER_DETACHED);
}

struct pod_container *pod_worker_container(const struct container_run *c)
{
	return pod_record_find(&c->worker->record, c->name);
}

struct container_run *pod_worker_run(const struct pod_worker *w, const struct pod_container *c)
{
	size_t place = (size_t)(c - w->record.containers);

	ASSERT(place < w->run_count);
	return w->runs[place];
}

PRINTF_LIKE(6, 0)
static void emit_event(struct pod_worker *w, const struct pod_container *c, const char *type,
		       const struct cause *cause, const char *reason, const char *fmt, va_list args)
{
	static const char *const lists[] = { "initContainers", "containers",
					     "ephemeralContainers" };
	char message[1024], field[300] = "";
	struct event_about about = {
		.api_version = "v1",
		.kind = "Pod",
		.ns = w->ns,
		.name = w->name,
		.uid = w->uid,
		.field_path = field,
	};

	if (w->is_placeholder || w->is_test)
		return;
	vsnprintf(message, sizeof(message), fmt, args);
	if (c != NULL)
		snprintf(field, sizeof(field), "spec.%s{%s}", lists[c->kind], c->name);
	events_emit_because(w->pods->events, &about, type, reason, message, cause);
}

void pod_worker_event(struct pod_worker *w, const struct pod_container *c, const char *type,
		      const char *reason, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	emit_event(w, c, type, NULL, reason, fmt, args);
	va_end(args);
}

void pod_worker_warn(struct pod_worker *w, const struct pod_container *c, const struct cause *cause,
		     const char *reason, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	emit_event(w, c, EVENT_WARNING, cause, reason, fmt, args);
	va_end(args);
}

/* ---- Lifetime ---- */

void pod_worker_hold(struct pod_worker *w)
{
	w->holds++;
}

static void free_run(struct container_run *c)
{
	free(c->name);
	free(c);
}

/* Removes the directory with the two files that pod_dir_clear left. */
static void remove_dir(const struct pod_worker *w)
{
	scoped_arena a = { 0 };
	struct err *e;

	e = disk_remove(pod_dir(&a, w));
	if (e != NULL)
		log_warn("cannot remove a pod directory", LOG_STR("pod", w->name), LOG_ERR(e));
	err_free(e);
}

static void free_worker(struct pod_worker *w)
{
	struct pods *p = w->pods;
	struct pod_tree *successor = w->successor;
	const bool has_remains =
		w->is_placeholder && !w->has_no_remains && w->record.stage != POD_STAGE_CLEARED;

	work_owner_remove(&w->owner);
	pod_worker_take_back(w);
	if (w->record.stage == POD_STAGE_CLEARED && !p->closing.has_begun)
		remove_dir(w);
	loop_later_cancel(p->config.loop, &w->later);
	loop_timer_stop(&w->wake);
	if (map_get(&p->workers, BYTES_STR(w->uid)) == w)
		map_remove(&p->workers, BYTES_STR(w->uid));
	for (size_t i = 0; i < w->run_count; i++)
		free_run(w->runs[i]);
	free(w->runs);
	pod_fenced_free(w);
	report_free(w);
	pod_record_deinit(&w->record);
	pod_tree_unref(w->tree);
	free(w->uid);
	free(w->ns);
	free(w->name);
	free(w->mirror_uid);
	free(w->flow_error);
	free(w);
	if (successor != NULL && !p->closing.has_begun)
		pods_add(p, successor, has_remains);
	pod_tree_unref(successor);
	pods_capacity_changed(p);
	reservation_update(p);
	pods_worker_gone(p);
}

void pod_worker_release(struct pod_worker *w)
{
	ASSERT(w->holds > 0);
	w->holds--;
	if (pod_worker_is(w, WORKER_DETACHED) && w->holds == 0)
		free_worker(w);
}

/* A pod or an agent that ends does not wait minutes for a volume that it will not use. */
static void cancel_volumes(struct pod_worker *w)
{
	struct pod_volumes *v = w->pods->config.volumes;

	if (w->record.busy && !w->record.volumes_ready && v->ops->cancel != NULL &&
	    (w->pods->closing.has_begun || pod_is_deleted(&w->record) ||
	     pod_is_finished(&w->tree->pod, &w->record)))
		v->ops->cancel(v, w->uid);
}

void pod_worker_detach(struct pod_worker *w)
{
	struct runtime *r = w->pods->config.runtime;

	if (pod_worker_is(w, WORKER_DETACHED))
		return;
	pod_worker_hold(w);
	sm_move(&w->sm, WORKER_DETACHED);
	report_stop(w);
	cancel_volumes(w);
	for (size_t i = 0; i < w->run_count; i++) {
		struct container_run *c = w->runs[i];

		probes_stop(c);
		container_start_cancel(c);
		container_look_cancel(c);
		container_stop_shorten(c);
		r->ops->unwatch(r, &c->watch);
	}
	loop_timer_stop(&w->wake);
	pod_worker_release(w);
}

/* ---- Changes of the object ---- */

static void update_containers(struct pod_worker *w)
{
	struct container_run **old = w->runs;
	size_t old_count = w->run_count;

	pod_record_update(&w->record, &w->tree->pod);
	w->runs = mem_zalloc((w->record.count + 1) * sizeof(struct container_run *));
	w->run_count = w->record.count;
	for (size_t i = 0; i < w->run_count; i++) {
		const char *name = w->record.containers[i].name;

		/* The search begins where the container usually is. */
		for (size_t k = 0; k < old_count && w->runs[i] == NULL; k++) {
			struct container_run **run = &old[(i + k) % old_count];

			if (*run != NULL && strcmp((*run)->name, name) == 0) {
				w->runs[i] = *run;
				*run = NULL;
			}
		}
		if (w->runs[i] == NULL) {
			w->runs[i] = NEW(struct container_run);
			w->runs[i]->worker = w;
			w->runs[i]->name = mem_strdup(name);
		}
	}
	/* The API does not allow containers to be removed from a pod. */
	for (size_t k = 0; k < old_count; k++)
		ASSERT(old[k] == NULL || old[k]->start == NULL);
	for (size_t k = 0; k < old_count; k++) {
		if (old[k] == NULL)
			continue;
		container_look_cancel(old[k]);
		free_run(old[k]);
	}
	free(old);
}

static void on_later(struct loop_later *later);
static void on_wake(struct loop_timer *timer);

static char *copy_member(const struct pod_tree *t, const char *path)
{
	return mem_text(value_bytes(value_path(&t->pod, path)));
}

static bool has_final_phase(const struct pod_tree *t)
{
	const struct value *phase = value_path(&t->pod, "status.phase");

	return value_is(phase, "Succeeded") || value_is(phase, "Failed");
}

static void init_callbacks(struct pod_worker *w)
{
	POD_WORK(w);

	w->later.fn = on_later;
	loop_timer_init(&w->wake, w->pods->config.loop, on_wake);
	report_open(w);
}

struct pod_worker *pod_worker_new(struct pods *p, struct pod_tree *tree, enum object_state object)
{
	struct pod_worker *w = NEW(struct pod_worker);
	const int if_new = has_final_phase(tree) ? WORKER_PASSIVE : WORKER_ARRIVED;

	w->pods = p;
	sm_init(&w->sm, &worker_conf, object == OBJECT_SAVED ? WORKER_RECOVERING : if_new);
	sm_init(&w->object, &object_conf, (int)object);
	w->tree = pod_tree_ref(tree);
	w->uid = copy_member(tree, "metadata.uid");
	w->ns = copy_member(tree, "metadata.namespace");
	w->name = copy_member(tree, "metadata.name");
	w->family = object_family(tree->stored);
	w->is_static = agent_pod_is_static(&tree->pod);
	w->is_test = strcmp(w->uid, TEST_POD_UID) == 0;
	pod_cgroup_choose(w);
	w->grace_s = -1;
	list_init(&w->cleanups);
	w->owner = (struct work_owner){ ACTOR_AGENT, pod_worker_describe };
	work_owner_add(&w->owner);
	init_callbacks(w);
	record_set(&w->record.allocated, tree->desired);
	update_containers(w);
	map_set(&p->workers, BYTES_STR(w->uid), w);
	return w;
}

static void check_volumes(struct pod_worker *w, const struct pod_tree *next)
{
	/* For a pod that is over, volumes_ready says that the teardown is still due. */
	if (pod_is_deleted(&w->record) || pod_is_finished(&w->tree->pod, &w->record))
		return;
	if (w->record.volumes_ready && !volume_plan_is_current(&w->tree->pod, &next->pod))
		w->record.volumes_ready = false;
}

void pod_worker_allocate(struct pod_worker *w)
{
	struct pod_tree *tree = NULL;
	struct err *e = pod_tree_new(w->tree->stored, &tree);

	ASSERT(e == NULL); /* The same bytes were decoded before. */
	record_set(&w->record.allocated, tree->desired);
	check_volumes(w, tree);
	pod_back_offs_reset(&w->record, &tree->pod);
	pod_tree_unref(w->tree);
	w->tree = tree;
	update_containers(w);
}

/* Compares the given fields of two pods. */
static bool any_member_differs(const struct pod_tree *a, const struct pod_tree *b,
			       const char *const *parts, size_t count)
{
	scoped_arena scratch = { 0 };
	struct value none = value_object();

	for (size_t i = 0; i < count; i++) {
		const struct value *x = value_path(&a->pod, parts[i]);
		const struct value *y = value_path(&b->pod, parts[i]);

		if (!value_equal(&scratch, x != NULL ? x : &none, y != NULL ? y : &none))
			return true;
	}
	return false;
}

/* Everything except the status, which this node writes itself. */
static const char *const desired_members[] = { "metadata.labels", "metadata.annotations", "spec",
					       "metadata.deletionTimestamp",
					       "metadata.deletionGracePeriodSeconds" };

/* A restarted agent begins with the saved object. An outdated one would restart containers with an
 * old image, or resume a deleted pod. */
static void save_object(struct pod_worker *w)
{
	struct err *e = w->has_dir ? pod_worker_save_object(w) : NULL;

	if (e != NULL)
		log_error("cannot save the object of a pod", LOG_STR("pod", w->name),
			  LOG_STR("namespace", w->ns), LOG_ERR(e));
	err_free(e);
}

/* A pod that the cluster considers finished is stopped (kubelet: podWorkers.UpdatePod). */
static void check_declared_phase(struct pod_worker *w)
{
	const struct value *phase = value_path(&w->tree->pod, "status.phase");

	if (pod_worker_is(w, WORKER_PASSIVE) || pod_is_deleted(&w->record) ||
	    pod_is_finished(&w->tree->pod, &w->record) || !has_final_phase(w->tree))
		return;
	record_set(&w->record.declared_phase, value_is(phase, "Failed") ? "Failed" : "Succeeded");
	pod_worker_changed(w);
}

static void check_ephemeral_count(struct pod_worker *w, const struct pod_tree *next)
{
	static const char path[] = "spec.ephemeralContainers";
	size_t count = value_count(value_path(&next->pod, path));

	if (count > (size_t)LIMIT_POD_EPHEMERAL_CONTAINERS &&
	    count != value_count(value_path(&w->tree->pod, path)))
		pod_worker_event(w, NULL, EVENT_WARNING, "PodTooLarge",
				 "Only the first %d ephemeral containers are started",
				 (int)LIMIT_POD_EPHEMERAL_CONTAINERS);
}

void pod_worker_set_tree(struct pod_worker *w, struct pod_tree *tree)
{
	bool changed;
	POD_WORK(w);

	if (strcmp(tree->desired, w->record.allocated) != 0)
		pod_allocation_put(&tree->arena, &tree->pod, w->record.allocated);
	changed = any_member_differs(w->tree, tree, desired_members, ARRAY_SIZE(desired_members)) ||
		  strcmp(w->tree->desired, tree->desired) != 0;

	check_volumes(w, tree);
	check_ephemeral_count(w, tree);
	pod_back_offs_reset(&w->record, &tree->pod);
	pod_tree_unref(w->tree);
	w->tree = pod_tree_ref(tree);
	if (pod_object_is(w, OBJECT_SAVED) || pod_object_is(w, OBJECT_RELISTING))
		sm_move(&w->object, OBJECT_CURRENT);
	update_containers(w);
	if (pod_worker_is(w, WORKER_RECOVERING))
		pod_worker_recover(w);
	if (changed)
		save_object(w);
	if (metadata_is_deleting(&tree->pod))
		pod_worker_terminate(w);
	check_declared_phase(w);
	pod_worker_allocate_desired(w);
	for (size_t i = 0; i < w->run_count; i++)
		probes_wake(w->runs[i]);
	if (!w->is_static)
		report_observe(w, value_get(&tree->pod, "status"));
	report_soon(w); /* The conditions of readiness gates may have changed. */
	pod_worker_tick_soon(w);
}

void pod_worker_terminate(struct pod_worker *w)
{
	const struct value *pod = &w->tree->pod;
	const struct value *grace = value_path(pod, "metadata.deletionGracePeriodSeconds");
	int64_t grace_s = GRACE_DEFAULT_S, by_ms;

	if (grace == NULL)
		grace = value_path(pod, "spec.terminationGracePeriodSeconds");
	if (grace != NULL)
		grace_s = min(value_integer(grace), INT32_MAX);
	if (w->grace_s >= 0)
		grace_s = min(w->grace_s, grace_s);
	by_ms = pod_worker_clock(w) + grace_s * 1000;
	if (pod_is_deleted(&w->record) && w->record.terminate_by_ms != 0 &&
	    by_ms >= w->record.terminate_by_ms)
		return;
	w->record.terminate_by_ms = by_ms;
	/* Also those that are being restarted because of a probe: their grace period can be
	 * longer. */
	for (size_t i = 0; i < w->run_count; i++)
		container_stop_shorten(w->runs[i]);
	if (w->record.stage == POD_STAGE_ACTIVE)
		w->record.stage = POD_STAGE_TERMINATING;
	pod_worker_changed(w);
}

void pod_worker_runtime_changed(struct pod_worker *w)
{
	if (!pod_worker_is(w, WORKER_MANAGING))
		return;
	for (size_t i = 0; i < w->run_count && w->pods->config.runtime->is_down; i++)
		container_stop_abandon(w->runs[i]);
	pod_worker_tick_soon(w);
}

/* The grace period of a deleted pod begins again when the runtime can stop its containers. */
static void update_grace_period(struct pod_worker *w)
{
	if (w->pods->config.runtime->is_down)
		w->record.terminate_by_ms = 0;
	else if (pod_is_deleted(&w->record) && w->record.terminate_by_ms == 0)
		pod_worker_terminate(w);
}

/* ---- Actions ---- */

static void set_waiting(struct pod_worker *w, struct pod_container *c, const char *reason,
			const char *message)
{
	record_set(&c->waiting_reason, reason);
	record_set(&c->waiting_message, message);
	report_soon(w);
}

static void wait_crash(struct pod_worker *w, struct pod_container *c)
{
	char delay[TIMESTAMP_TEXT_MAX];
	scoped_arena a = { 0 };

	if (c->waiting_reason != NULL && strcmp(c->waiting_reason, "CrashLoopBackOff") == 0)
		return;
	duration_format(c->crash_delay_ms * INT64_C(1000000), delay);
	set_waiting(w, c, "CrashLoopBackOff",
		    arena_printf(&a, "back-off %s restarting failed container=%s pod=%s_%s(%s)",
				 delay, c->name, w->name, w->ns, w->uid));
	pod_worker_event(w, c, EVENT_WARNING, "BackOff",
			 "Back-off restarting failed container %s in pod %s_%s(%s)", c->name,
			 w->name, w->ns, w->uid);
}

static void wait_pull(struct pod_worker *w, struct pod_container *c)
{
	scoped_arena a = { 0 };
	const char *image;

	if (c->waiting_reason != NULL && strcmp(c->waiting_reason, "ImagePullBackOff") == 0)
		return;
	image = value_get_cstr(&a, c->spec, "image");
	set_waiting(w, c, "ImagePullBackOff",
		    arena_printf(&a, "Back-off pulling image \"%s\": %s: %s", image,
				 c->waiting_reason != NULL ? c->waiting_reason : "ErrImagePull",
				 c->waiting_message != NULL ? c->waiting_message : ""));
	pod_worker_event(w, c, EVENT_NORMAL, "BackOff", "Back-off pulling image \"%s\"", image);
	pod_worker_warn(w, c, pod_worker_run(w, c)->pull_cause, "Failed",
			"Error: ImagePullBackOff");
}

static void reset_containers(struct pod_worker *w)
{
	struct pod_record *r = &w->record;
	struct pod_container *source = pod_restart_all_source(r);

	if (source != NULL)
		crash_next(source, pod_worker_now(w));
	for (size_t i = 0; i < r->count; i++)
		if (r->containers[i].kind != CONTAINER_EPHEMERAL)
			pod_container_reset(&r->containers[i]);
	r->restarted_all |= r->initialized;
	r->initialized = false;
	r->restart_all = false;
	pod_worker_changed(w);
}

static bool needs_lease(enum pod_action_type type)
{
	return type == POD_SET_UP_VOLUMES || type == POD_CREATE_SANDBOX || type == POD_START;
}

static bool needs_devices(enum pod_action_type type)
{
	return type == POD_CREATE_SANDBOX || type == POD_START;
}

static void execute_action(struct pod_worker *w, const struct pod_action *action)
{
	struct pod_container *c = action->container;
	struct container_run *run = c != NULL ? pod_worker_run(w, c) : NULL;

	if (needs_lease(action->type) && !pod_fenced_may_run(w))
		return;
	switch (action->type) {
	case POD_START:
		container_start(run);
		break;
	case POD_STOP:
		container_stop(run, action->reason);
		break;
	case POD_STOP_NOW:
		container_stop_now(run);
		break;
	case POD_WAIT_CRASH:
		ASSERT(c != NULL);
		wait_crash(w, c);
		break;
	case POD_WAIT_PULL:
		ASSERT(c != NULL);
		wait_pull(w, c);
		container_look_for_image(pod_worker_run(w, c));
		break;
	case POD_FAIL:
		record_set(&w->record.fail_reason, "DeadlineExceeded");
		record_set(&w->record.fail_message,
			   "Pod was active on the node longer than the specified deadline");
		pod_worker_event(w, NULL, EVENT_NORMAL, "DeadlineExceeded", "%s",
				 w->record.fail_message);
		pod_worker_changed(w);
		break;
	case POD_RESTART_ALL:
		reset_containers(w);
		break;
	case POD_REMOVE_SANDBOX:
		/* Namespaces are removed after the cleanup of the last instances. */
		if (!list_empty(&w->cleanups))
			break;
		flow_start(w, action->type);
		break;
	case POD_SET_UP_VOLUMES:
		w->record.volumes_begun = true;
		flow_start(w, action->type);
		break;
	case POD_TEAR_DOWN_VOLUMES:
		w->record.volumes_begun = false;
		w->record.volumes_ready = true; /* Until the teardown has succeeded. */
		flow_start(w, action->type);
		break;
	case POD_CREATE_SANDBOX:
	case POD_REMOVE:
		if (!list_empty(&w->cleanups) && action->type == POD_REMOVE)
			break;
		flow_start(w, action->type);
		break;
	}
}

static void update_initialized(struct pod_worker *w)
{
	if (!w->record.initialized && w->record.sandbox == SANDBOX_READY &&
	    pod_init_is_complete(&w->record)) {
		w->record.initialized = true;
		w->changed = true;
	}
}

/* Recorded, and thus reported, before the first container exits. */
static void update_restart_all(struct pod_worker *w)
{
	struct pod_record *r = &w->record;

	if (r->restart_all || pod_is_deleted(r) || pod_restart_all_source(r) == NULL)
		return;
	r->restart_all = true;
	w->changed = true;
}

static void save_record(struct pod_worker *w)
{
	struct err *e;

	if (!w->has_dir || w->is_placeholder)
		return;
	e = pod_worker_save(w);
	if (e != NULL)
		log_error("cannot save the record of a pod", LOG_STR("pod", w->name),
			  LOG_STR("namespace", w->ns), LOG_ERR(e));
	err_free(e);
}

static bool has_former_address(const struct pod_worker *w)
{
	struct ip ip;

	for (int i = 0; w->record.sandbox == SANDBOX_READY && i < w->record.ip_count; i++)
		if (ip_parse(BYTES_STR(w->record.ips[i]), &ip) &&
		    cidr_has(&w->pods->former_ranges[ip_is_v6(&ip)], &ip))
			return !value_true(value_path(&w->tree->pod, "spec.hostNetwork"));
	return false;
}

static void on_later(struct loop_later *later)
{
	struct pod_worker *w = container_of(later, struct pod_worker, later);
	struct pod_actions actions;
	int64_t now = pod_worker_now(w), resize_ms;
	bool has_devices;
	POD_WORK(w);

	if (pod_worker_closing(w) || pod_worker_is(w, WORKER_ARRIVED) ||
	    pod_worker_is(w, WORKER_RECOVERING))
		return;
	/* Otherwise the sandbox is checked only before a container starts. */
	if (runtime_is_cri(w->pods->config.runtime) || has_former_address(w))
		(void)pod_worker_lost_sandbox(w);
	update_grace_period(w);
	pod_fenced_update(w);
	update_initialized(w);
	update_restart_all(w);
	if (w->changed) {
		w->changed = false;
		save_record(w);
		if (w->record.stage == POD_STAGE_CLEARED ||
		    pod_is_finished(&w->tree->pod, &w->record))
			pods_capacity_changed(w->pods);
		reservation_update(w->pods);
		report_soon(w);
	}
	if (pod_worker_is(w, WORKER_PASSIVE) && !pod_is_deleted(&w->record))
		return;
	if (pod_worker_awaits_victims(w)) /* pods_capacity_changed wakes it. */
		return;
	cancel_volumes(w);
	has_devices = pod_devices_update(w);
	resize_ms = pod_worker_resize(w);
	pod_step(&w->tree->pod, &w->record, now, &actions);
	loop_timer_stop(&w->wake);
	if (resize_ms != 0 && (actions.wake_ms == 0 || resize_ms < actions.wake_ms))
		actions.wake_ms = resize_ms;
	if (actions.wake_ms != 0)
		loop_timer_start(&w->wake, (uint64_t)max(actions.wake_ms - now, 1));
	for (size_t i = 0; i < actions.count; i++)
		if (has_devices || !needs_devices(actions.items[i].type))
			execute_action(w, &actions.items[i]);
}

static void on_wake(struct loop_timer *timer)
{
	struct pod_worker *w = container_of(timer, struct pod_worker, wake);

	/* No file has claimed the remains of this static pod. */
	if (w->is_placeholder && pod_object_is(w, OBJECT_SAVED)) {
		agent_pods_remove(w->pods, w->uid);
		return;
	}
	if (pod_worker_is(w, WORKER_RECOVERING)) /* No master has answered. */
		pod_worker_recover(w);
	pod_worker_tick_soon(w);
}

void pod_worker_tick_soon(struct pod_worker *w)
{
	if (!pod_worker_closing(w))
		loop_later(w->pods->config.loop, &w->later, on_later);
}

void pod_worker_changed(struct pod_worker *w)
{
	w->changed = true;
	pod_worker_tick_soon(w);
}

/* ---- Adoption after a restart of the agent ---- */

/* Cleans up the bundles of all instances except the running one. */
static void adopt_instances(struct pod_worker *w, struct container_run *run)
{
	struct pod_container *c = pod_worker_container(run);
	scoped_arena a = { 0 };
	scoped_dir *d = opendir(arena_printf(&a, "%s/containers/%s", pod_dir(&a, w), c->name));

	DIR_FOR(entry, d) {
		int n = atoi(entry->d_name);
		char *bundle = pod_bundle(&a, w, c->name, n);

		if (entry->d_name[0] == '.' || instance_cleanup_runs(w, bundle) ||
		    (n == c->restart_count && run->watch.internal != NULL))
			continue;
		instance_cleanup_adopted(w, bundle_id_read(&a, bundle), bundle, c->image_id);
	}
}

static void adopt_container(struct pod_worker *w, struct container_run *run)
{
	struct pod_container *c = pod_worker_container(run);
	struct runtime *r = w->pods->config.runtime;
	struct runtime_container rc = { 0 };
	struct runtime_status status;
	scoped_arena a = { 0 };

	if (c->phase == CONTAINER_RUNNING) {
		container_runtime_args(run, &rc, &a);
		r->ops->status(r, &rc, &status);
		/* It was started, but the agent was killed before recording that. It must not run
		 * twice. */
		if (c->started_ms == 0 && status.begun)
			c->started_ms = c->created_ms;
		if (status.state == RUNTIME_ABSENT || c->started_ms == 0)
			container_lost(run);
		else {
			container_watch(run);
			/* An interrupted postStart hook counts as complete; no probe has run
			 * before. */
			if (status.state == RUNTIME_RUNNING)
				probes_start(run, c->post_started);
			else /* Its exit follows, and it needs no hook or signal. */
				c->phase = CONTAINER_STOPPING;
			c->post_started = true;
		}
	}
	adopt_instances(w, run);
}

static void lose_sandbox(struct pod_worker *w)
{
	if (w->record.initialized && !pod_is_deleted(&w->record))
		pod_worker_event(w, NULL, EVENT_NORMAL, "SandboxChanged",
				 "Pod sandbox changed, it will be killed and re-created.");
	w->record.sandbox = SANDBOX_LOST;
	pod_worker_changed(w);
}

/* An existing sandbox is NONE while its set-up is repeated. */
static bool expects_sandbox(const struct pod_record *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->containers[i].phase == CONTAINER_RUNNING)
			return true;
	return r->sandbox == SANDBOX_READY || r->initialized;
}

bool pod_worker_has_sandbox(const struct pod_worker *w)
{
	struct runtime *r = w->pods->config.runtime;
	struct runtime_sandbox s = { 0 };
	scoped_arena a = { 0 };

	pod_worker_sandbox(w, &s, &a);
	/* No container can join a user namespace whose range of IDs is lost. */
	return !w->is_placeholder && (!s.own_users || s.users.count != 0) &&
	       r->ops->sandbox_exists(r, &s);
}

bool pod_worker_lost_sandbox(struct pod_worker *w)
{
	const struct pod_record *r = &w->record;

	if (r->sandbox != SANDBOX_LOST && !r->busy && expects_sandbox(r) && !pod_is_deleted(r) &&
	    !pod_is_finished(&w->tree->pod, r) &&
	    (has_former_address(w) || !pod_worker_has_sandbox(w)))
		lose_sandbox(w);
	return r->sandbox == SANDBOX_LOST;
}

/* Records of older agents have no allocation; the containers have the resources of the spec. */
static void adopt_allocation(struct pod_worker *w)
{
	struct pod_record *r = &w->record;
	scoped_arena a = { 0 };

	if (r->allocated == NULL)
		record_set(&r->allocated, pod_allocation_of_record(&a, &w->tree->pod, r));
	if (strcmp(w->tree->desired, r->allocated) != 0)
		pod_allocation_put(&w->tree->arena, &w->tree->pod, r->allocated);
}

void pod_worker_adopt(struct pod_worker *w)
{
	POD_WORK(w);
	const bool sandbox_exists = pod_worker_has_sandbox(w);
	scoped_arena a = { 0 };

	sm_move(&w->sm, WORKER_MANAGING);
	w->has_dir = true;
	if (metadata_is_deleting(&w->tree->pod))
		w->record.stage = POD_STAGE_TERMINATING;
	adopt_allocation(w);
	for (size_t i = 0; i < w->run_count; i++)
		adopt_container(w, w->runs[i]);
	pod_worker_remove_unknown(w);
	if (pod_is_finished(&w->tree->pod, &w->record)) {
		/* The agent may have been killed before it released the address and mounts. */
		w->record.volumes_ready =
			access(arena_printf(&a, "%s/volumes", pod_dir(&a, w)), F_OK) == 0;
		if (sandbox_exists ||
		    access(arena_printf(&a, "%s/sandbox", pod_dir(&a, w)), F_OK) == 0)
			w->record.sandbox = SANDBOX_READY;
	} else if (sandbox_exists) {
		w->record.sandbox = SANDBOX_READY;
		flow_start(w, POD_CREATE_SANDBOX);
	} else {
		w->record.volumes_begun = true;
		w->needs_admission = !w->pods->is_synced;
		lose_sandbox(w);
	}
	pod_fenced_adopt(w, sandbox_exists);
	if (pod_is_deleted(&w->record))
		pod_worker_terminate(w);
	pod_worker_changed(w);
}
