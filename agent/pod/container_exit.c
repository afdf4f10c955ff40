/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: handles the exit of a container instance. Exit code and termination message are saved in
 * the pod's record first, which is synced; then the runtime's state, the root file system and the
 * bundle are removed.
 */
#include <stdio.h>

#define LOG_COMPONENT "pods"
#include "agent/storage/disk/remove.h"
#include "agent/pod/confine/confine.h"
#include "agent/pod/pods_impl.h"
#include "agent/runtime/userns/stage.h"
#include "base/log.h"

#define LOG_TAIL_MAX (64 * 1024)

void container_runtime_args(const struct container_run *run, struct runtime_container *rc,
			    struct arena *a)
{
	const struct pod_worker *w = run->worker;
	const struct pod_container *c = pod_worker_container(run);

	rc->id = arena_strdup(a, c->id);
	rc->bundle = pod_bundle(a, w, c->name, c->restart_count);
	rc->log_path = pod_log_path(a, w, c->name, c->restart_count);
}

/* ---- Cleanup ---- */

struct cleanup {
	struct pod_worker *w;
	struct list link;
	char *cgroup;
	const char *unsynced_dir; /* The pod's directory, until its sync has ended. */
	struct arena a;
	struct runtime_container rc;
	bool may_run;      /* Its exit was not seen, and its cgroup is not removed yet. */
	bool remove_again; /* From the runtime, once its cgroup has no process. */
	struct pod_rootfs_request rootfs;
	struct loop_job job;
	struct err *err;
};

static void finish_cleanup(struct cleanup *c)
{
	struct pod_worker *w = c->w;

	list_remove(&c->link);
	arena_deinit(&c->a);
	free(c);
	pod_worker_tick_soon(w);
	pod_worker_release(w);
}

static void log_failure(struct cleanup *c, const char *what, struct err *e)
{
	if (e != NULL)
		log_warn("cannot clean up after a container", LOG_STR("part", what),
			 LOG_STR("pod", c->w->name), LOG_STR("id", c->rc.id), LOG_ERR(e));
	err_free(e);
}

static void run_remove_bundle(struct loop_job *job)
{
	struct cleanup *c = container_of(job, struct cleanup, job);

	c->err = c->rc.stage != NULL ? stage_remove(c->rc.stage) : NULL;
	if (c->err == NULL)
		c->err = disk_remove(c->rc.bundle);
}

static void on_bundle_removed(struct loop_job *job)
{
	struct cleanup *c = container_of(job, struct cleanup, job);

	log_failure(c, "bundle", c->err);
	finish_cleanup(c);
}

static void remove_bundle(struct cleanup *c)
{
	if (c->rc.id[0] != '\0')
		c->rc.stage = confine_stage(&c->a, c->w, c->rc.id);
	loop_job_submit(c->w->pods->config.loop, &c->job, run_remove_bundle, on_bundle_removed);
}

static void on_unmounted(struct pod_rootfs_request *request, struct err *e)
{
	struct cleanup *c = container_of(request, struct cleanup, rootfs);

	log_failure(c, "root file system", e);
	remove_bundle(c);
}

/* Kills processes that the runtime does not know, because the agent was killed while it created the
 * container. */
static void run_remove_cgroup(struct loop_job *job)
{
	struct cleanup *c = container_of(job, struct cleanup, job);
	struct runtime *r = c->w->pods->config.runtime;

	c->err = r->ops->cgroup_remove(r, c->cgroup);
}

static void unmount_rootfs(struct cleanup *c)
{
	struct pod_images *i = c->w->pods->config.images;

	c->rootfs.done = on_unmounted;
	i->ops->unmount(i, &c->rootfs);
}

static void on_removed_again(struct runtime_op *op, struct err *e)
{
	struct cleanup *c = container_of(op, struct cleanup, rc.op);

	log_failure(c, "container", e);
	unmount_rootfs(c);
}

static void on_cgroup_removed(struct loop_job *job)
{
	struct cleanup *c = container_of(job, struct cleanup, job);
	struct runtime *r = c->w->pods->config.runtime;

	log_failure(c, "control group", c->err);
	c->err = NULL;
	c->may_run = false;
	pod_worker_tick_soon(c->w);
	if (!c->remove_again) {
		unmount_rootfs(c);
		return;
	}
	c->rc.op.done = on_removed_again;
	r->ops->remove(r, &c->rc);
}

static void on_removed(struct runtime_op *op, struct err *e)
{
	struct cleanup *c = container_of(op, struct cleanup, rc.op);

	c->remove_again |= e != NULL;
	log_failure(c, "container", e);
	loop_job_submit(c->w->pods->config.loop, &c->job, run_remove_cgroup, on_cgroup_removed);
}

static void remove_instance(struct cleanup *c)
{
	struct runtime *r = c->w->pods->config.runtime;

	c->rc.op.done = on_removed;
	r->ops->remove(r, &c->rc);
}

static void run_sync(struct loop_job *job)
{
	struct cleanup *c = container_of(job, struct cleanup, job);

	c->err = pod_dir_sync(c->unsynced_dir);
}

/* The exit is reported after a failure too, or no pod could leave a node with a broken disk. */
static void on_synced(struct loop_job *job)
{
	struct cleanup *c = container_of(job, struct cleanup, job);

	log_failure(c, "record", c->err);
	c->err = NULL;
	c->unsynced_dir = NULL;
	report_soon(c->w);
	remove_instance(c);
}

bool instance_cleanup_syncs(const struct pod_worker *w)
{
	LIST_FOR(link, &w->cleanups) {
		if (container_of(link, struct cleanup, link)->unsynced_dir != NULL)
			return true;
	}
	return false;
}

bool instance_cleanup_runs(const struct pod_worker *w, const char *bundle)
{
	LIST_FOR(link, &w->cleanups) {
		if (strcmp(container_of(link, struct cleanup, link)->rc.bundle, bundle) == 0)
			return true;
	}
	return false;
}

bool instance_cleanup_has_id(const struct pod_worker *w, const char *id)
{
	LIST_FOR(link, &w->cleanups) {
		if (strcmp(container_of(link, struct cleanup, link)->rc.id, id) == 0)
			return true;
	}
	return false;
}

bool instance_cleanup_blocks_starts(const struct pod_worker *w)
{
	LIST_FOR(link, &w->cleanups) {
		if (container_of(link, struct cleanup, link)->may_run)
			return true;
	}
	return false;
}

static void begin_cleanup(struct pod_worker *w, const char *id, const char *bundle,
			  const char *image_id, bool remove_again)
{
	struct cleanup *c = NEW(struct cleanup);
	struct runtime *r = w->pods->config.runtime;

	pod_worker_hold(w);
	list_push_back(&w->cleanups, &c->link);
	c->w = w;
	c->may_run = c->remove_again = remove_again;
	arena_init(&c->a, 1024);
	c->cgroup = arena_printf(&c->a, "%s/%s", pod_cgroup(&c->a, w), id);
	c->rc.id = arena_strdup(&c->a, id);
	c->rc.bundle = arena_strdup(&c->a, bundle);
	c->rootfs.container_id = c->rc.id;
	c->rootfs.image_id = arena_strdup(&c->a, image_id != NULL ? image_id : "");
	if (id[0] == '\0') {
		remove_bundle(c);
	} else if (runtime_is_cri(r)) {
		remove_instance(c);
	} else {
		c->unsynced_dir = pod_dir(&c->a, w);
		loop_job_submit(w->pods->config.loop, &c->job, run_sync, on_synced);
	}
}

void instance_cleanup(struct pod_worker *w, const char *id, const char *bundle,
		      const char *image_id)
{
	begin_cleanup(w, id, bundle, image_id, false);
}

/* Commands of the killed agent may still write the container's state, and runc's `delete` succeeds even so. */
void instance_cleanup_adopted(struct pod_worker *w, const char *id, const char *bundle,
			      const char *image_id)
{
	begin_cleanup(w, id, bundle, image_id, true);
}

/* ---- Termination message and record ---- */

static char *read_termination_message(const struct pod_container *c, const char *bundle,
				      const char *log_path, size_t max)
{
	scoped_free char *path = mem_printf("%s/termination-log", bundle);
	scoped_buf text = { 0 }, log = { 0 };
	bool fall_back =
		value_is(value_get(c->spec, "terminationMessagePolicy"), "FallbackToLogsOnError");

	err_free(file_read_end(path, termination_message_max(1), &text));
	if (text.len == 0 && fall_back && c->end.exit_code != 0) {
		err_free(file_read_end(log_path, LOG_TAIL_MAX, &log));
		log_tail(buf_bytes(&log), log.len == LOG_TAIL_MAX, &text);
	}
	return mem_strndup((const char *)text.data, min(text.len, max));
}

static const char *exit_reason(const struct runtime_exit *end)
{
	if (!end->known)
		return CONTAINER_LOST_REASON;
	if (end->exit_code == 0)
		return "Completed";
	return end->oom ? "OOMKilled" : "Error";
}

static void record_exit(struct container_run *run, const struct runtime_exit *end)
{
	struct pod_container *c = pod_worker_container(run);
	struct runtime_container rc = { 0 };
	scoped_free char *message = NULL;
	scoped_arena a = { 0 };

	container_runtime_args(run, &rc, &a);
	container_end_clear(&c->end);
	c->end.exists = true;
	c->end.exit_code = end->known ? end->exit_code : CONTAINER_LOST_CODE;
	c->end.started_ms = c->started_ms;
	c->end.finished_ms = end->finished_ms;
	snprintf(c->end.id, sizeof(c->end.id), "%s", c->id);
	record_set(&c->end.reason, exit_reason(end));
	message = end->known ? read_termination_message(
				       c, rc.bundle, rc.log_path,
				       termination_message_max(run->worker->record.count))
			     : mem_strdup(CONTAINER_LOST_MESSAGE);
	record_set(&c->end.message, message[0] != '\0' ? message : NULL);
	c->phase = CONTAINER_EXITED;
	c->started = false;
	c->ready = false;
	c->replaced_ms = c->must_restart ? pod_worker_now(run->worker) : 0;
	/* Unless the policy is Always, the API refuses to see a terminated container run again. */
	record_set(&c->waiting_reason,
		   c->must_restart && !value_is(value_path(&run->worker->tree->pod,
							   "spec.restartPolicy"),
						"Always")
			   ? "ContainerCreating"
			   : NULL);
	record_set(&c->waiting_message, NULL);
	container_count_exit(run);
	err_free(pod_worker_save(run->worker));
	begin_cleanup(run->worker, c->id, rc.bundle, c->image_id, !end->known);
}

void container_exited(struct container_run *run, const struct runtime_exit *end)
{
	struct pod_worker *w = run->worker;
	POD_WORK(run->worker);

	probes_stop(run);
	record_exit(run, end);
	container_start_cancel(run); /* Cancels a postStart hook that still runs. */
	/* Finishes a stop that is in progress, since the phase is EXITED now. */
	container_stop_shorten(run);
	pod_worker_changed(w);
}

void container_lost(struct container_run *run)
{
	struct pod_container *c = pod_worker_container(run);
	struct runtime_exit end = { .finished_ms = pod_worker_now(run->worker) };

	if (c->started_ms != 0) {
		record_exit(run, &end);
		return;
	}
	/* It never started, so it does not count as an instance; the next one gets its number. */
	c->id[0] = '\0';
	c->phase = c->end.exists ? CONTAINER_EXITED : CONTAINER_NONE;
}

static void on_exit_seen(struct runtime_watch *watch, const struct runtime_exit *end)
{
	container_exited(container_of(watch, struct container_run, watch), end);
}

void container_watch(struct container_run *run)
{
	struct runtime *r = run->worker->pods->config.runtime;
	struct runtime_container rc = { 0 };
	scoped_arena a = { 0 };

	arena_init(&a, 1024);
	container_runtime_args(run, &rc, &a);
	rc.sandbox_dir = arena_printf(&a, "%s/sandbox", pod_dir(&a, run->worker));
	run->watch.on_exit = on_exit_seen;
	logs_watch(run);
	r->ops->watch(r, &run->watch, &rc);
}
