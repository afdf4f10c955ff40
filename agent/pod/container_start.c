/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: starts one container, like kubelet's startContainer.
 *
 *   PULL (container_pull.c) -> FETCH (ConfigMaps, Secrets) -> BUNDLE (directories; job)
 *     -> MOUNT (root file system) -> FILES (user, devices; job) -> CREATE -> RUN (postStart hook)
 *     -> END
 *
 * A failure before CREATE leaves no instance: the container waits with a reason and is retried
 * after 10 s (kubelet's backOffPeriod). A failure of create or start is recorded as an instance
 * that exited with 128 (StartError, like containerd), so that restart policy and back-off apply. If
 * the postStart hook fails, the container is killed.
 *
 * A canceled start ends before its next phase.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/pod/confine/confine.h"
#include "agent/pod/container_start.h"
#include "agent/pod/mount_points.h"
#include "agent/runtime/bundle_id.h"
#include "agent/runtime/selinux/selinux_host.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/sm.h"
#include "proto/kubernetes_version.h"

#define RETRY_MS           (10 * 1000)
#define SOON_RETRY_MS      1000 /* Retries a failure that ends by itself once a master is reachable. */
#define SLOW_HOOK_MS       30000
#define SLOW_HOOK_AGAIN_MS 300000
#define EXIT_CANNOT_RUN    128

enum {
	START_PULL,
	START_FETCH,
	START_BUNDLE,
	START_MOUNT,
	START_FILES,
	START_CREATE,
	START_RUN,
	START_END
};
static const struct sm_state start_states[] = {
	[START_PULL] = { "pull", SM_TO(START_FETCH) | SM_TO(START_END) },
	[START_FETCH] = { "fetch", SM_TO(START_BUNDLE) | SM_TO(START_END) },
	[START_BUNDLE] = { "bundle", SM_TO(START_MOUNT) | SM_TO(START_END) },
	[START_MOUNT] = { "mount", SM_TO(START_FILES) | SM_TO(START_END) },
	[START_FILES] = { "files", SM_TO(START_CREATE) | SM_TO(START_END) },
	[START_CREATE] = { "create", SM_TO(START_RUN) | SM_TO(START_END) },
	[START_RUN] = { "run", SM_TO(START_END) },
	[START_END] = { "end", 0, .final = true },
};
static const struct sm_conf start_conf = { "start", start_states, ARRAY_SIZE(start_states) };

static struct pod_worker *worker_of(const struct container_start *s)
{
	return s->c->worker;
}

/* ---- Results ---- */

static void finish_start(struct container_start *s)
{
	struct container_run *c = s->c;
	struct pod_worker *w = c->worker;

	sm_move(&s->sm, START_END);
	c->start = NULL;
	err_free(s->fetch_err);
	pod_tree_unref(s->tree);
	buf_deinit(&s->config);
	arena_deinit(&s->a);
	free(s);
	if (!pod_worker_closing(w))
		pod_worker_changed(w);
	pod_worker_release(w);
}

/* Restores the phase from before this start and removes the bundle. */
static void restore_phase(struct container_start *s)
{
	struct pod_container *c = pod_worker_container(s->c);

	if (s->bundled && !pod_worker_closing(worker_of(s)))
		instance_cleanup(worker_of(s), s->rootfs.container_id, s->bundle,
				 s->image.image_id);
	c->phase = c->end.exists ? CONTAINER_EXITED : CONTAINER_NONE;
}

void container_start_fail(struct container_start *s, const char *reason, struct err *e)
{
	struct pod_container *c = pod_worker_container(s->c);
	struct pod_worker *w = worker_of(s);

	if (pod_worker_closing(w) || s->canceled) {
		err_free(e);
		restore_phase(s);
		finish_start(s);
		return;
	}
	pod_worker_warn(w, c, e->cause, "Failed", "Error: %s", e->message);
	record_set(&c->waiting_reason, reason);
	record_set(&c->waiting_message, e->message);
	c->retry_ms = pod_worker_now(w) + (e->code == ERR_UNAVAILABLE ? SOON_RETRY_MS : RETRY_MS);
	err_free(e);
	restore_phase(s);
	finish_start(s);
}

/* Records an instance that exited because it could not be started. Takes ownership of e. */
static void record_start_error(struct container_start *s, struct err *e)
{
	struct pod_container *c = pod_worker_container(s->c);
	struct pod_worker *w = worker_of(s);

	if (!pod_worker_closing(w)) {
		pod_worker_warn(w, c, e->cause, "Failed", "Error: %s", e->message);
		container_end_clear(&c->end);
		c->end.exists = true;
		c->end.exit_code = EXIT_CANNOT_RUN;
		c->end.started_ms = 1; /* The epoch, as containerd reports it. */
		c->end.finished_ms = pod_worker_now(w);
		snprintf(c->end.id, sizeof(c->end.id), "%s", c->id);
		record_set(&c->end.reason, "StartError");
		record_set(&c->end.message, e->message);
		record_set(&c->waiting_reason, "RunContainerError");
		record_set(&c->waiting_message, e->message);
		if (!pod_restarts(&w->tree->pod, c)) {
			record_set(&c->waiting_reason, NULL);
			record_set(&c->waiting_message, NULL);
		}
		c->phase = CONTAINER_EXITED;
		container_count_exit(s->c);
		if (s->restart == 0)
			confine_count_error(w);
		err_free(pod_worker_save(w)); /* The cleanup syncs it. */
		instance_cleanup(w, c->id, s->bundle, c->image_id);
	}
	err_free(e);
	finish_start(s);
}

void container_start_undo(struct container_start *s)
{
	restore_phase(s);
	finish_start(s);
}

bool container_start_abandoned(struct container_start *s)
{
	if (!pod_worker_closing(worker_of(s)) && !s->canceled)
		return false;
	container_start_undo(s);
	return true;
}

/* ---- RUN ---- */

static void set_running(struct container_start *s)
{
	struct container_run *run = s->c;
	struct pod_container *c = pod_worker_container(run);

	c->post_started = true;
	if (c->phase == CONTAINER_STARTING) {
		c->phase = CONTAINER_RUNNING;
		probes_start(run, false);
	}
	finish_start(s);
}

/* The pod's status does not tell a running hook from any other part of the start. */
static void on_slow_hook(struct loop_timer *timer)
{
	struct container_start *s = container_of(timer, struct container_start, slow_hook);
	POD_WORK(s->c->worker);

	if (pod_worker_closing(worker_of(s)))
		return;
	pod_worker_warn(worker_of(s), pod_worker_container(s->c), CAUSE(PostStartRunning),
			"SlowPostStartHook", "PostStartHook is still running");
	loop_timer_start(timer, SLOW_HOOK_AGAIN_MS);
}

static void on_hook(struct handler *h, enum handler_result result, const char *message)
{
	struct container_start *s = container_of(h, struct container_start, hook);
	POD_WORK(s->c->worker);
	struct pod_container *c = pod_worker_container(s->c);
	struct pod_worker *w = worker_of(s);

	loop_timer_stop(&s->slow_hook);
	if (pod_worker_closing(w) || c->phase != CONTAINER_STARTING || s->canceled) {
		/* The container exited meanwhile or is being stopped. */
		if (c->phase == CONTAINER_STARTING)
			c->phase = CONTAINER_RUNNING;
		finish_start(s);
		return;
	}
	if (result == HANDLER_WARNING) {
		pod_worker_event(w, c, EVENT_WARNING, "LifecycleHTTPFallback", "%s", message);
	} else if (result != HANDLER_OK) {
		/* The hook's output may contain secrets and is not put into the event. */
		pod_worker_warn(w, c, CAUSE(PostStartFailed), "FailedPostStartHook",
				"PostStartHook failed");
		c->phase = CONTAINER_RUNNING;
		c->stop_reason = STOP_FOR_HOOK;
		finish_start(s);
		return;
	}
	set_running(s);
}

static void on_started(struct runtime_op *op, struct err *e)
{
	struct container_start *s = container_of(op, struct container_start, rc.op);
	POD_WORK(s->c->worker);
	struct pod_container *c = pod_worker_container(s->c);
	struct pod_worker *w = worker_of(s);
	const struct value *hook = value_path(s->spec, "lifecycle.postStart");

	if (e != NULL && e->code == ERR_UNAVAILABLE && container_uses_cri(s) &&
	    !pod_worker_closing(w)) {
		container_lost(s->c);
		container_start_fail(s, "RunContainerError", e);
		return;
	}
	if (e != NULL) {
		record_start_error(s, e);
		return;
	}
	c->started_ms = pod_worker_now(w);
	record_set(&c->waiting_reason, NULL);
	record_set(&c->waiting_message, NULL);
	if (pod_worker_closing(w)) {
		finish_start(s);
		return;
	}
	pod_worker_event(w, c, EVENT_NORMAL, "Started", "Container started");
	container_watch(s->c);
	if (hook == NULL || s->canceled) {
		set_running(s);
		return;
	}
	err_free(pod_worker_save(w));
	s->hooked = true;
	s->hook = (struct handler){
		.loop = w->pods->config.loop,
		.runtime = w->pods->config.runtime,
		.prober = w->pods->prober,
		.action = hook,
		.container = s->spec,
		.host = w->record.ip_count > 0 ? w->record.ips[0] : "127.0.0.1",
		.id = s->rc.id,
		.bundle = s->bundle,
		.user_agent = "kube-lifecycle/" KUBERNETES_RELEASE,
		.done = on_hook,
	};
	loop_timer_init(&s->slow_hook, w->pods->config.loop, on_slow_hook);
	loop_timer_start(&s->slow_hook, SLOW_HOOK_MS);
	handler_run(&s->hook);
}

/* ---- CREATE ---- */

static void on_created(struct runtime_op *op, struct err *e)
{
	struct container_start *s = container_of(op, struct container_start, rc.op);
	POD_WORK(s->c->worker);
	struct pod_container *c = pod_worker_container(s->c);
	struct pod_worker *w = worker_of(s);
	struct runtime *r = w->pods->config.runtime;

	if (e != NULL) {
		/* runc reports some errors at create that other runtimes report at start. The event
		 * Created is sent all the same. */
		if (!pod_worker_closing(w))
			pod_worker_event(w, c, EVENT_NORMAL, "Created", "Container created");
		record_start_error(s, e);
		return;
	}
	if (pod_worker_closing(w)) {
		finish_start(s);
		return;
	}
	/* Its process is in the pod's cgroup now: if `start` comes after the deadline, it has been killed. */
	if (s->canceled || !pod_fenced_may_run(w)) {
		instance_cleanup(w, c->id, s->bundle, c->image_id);
		s->bundled = false;
		restore_phase(s);
		finish_start(s);
		return;
	}
	pod_worker_event(w, c, EVENT_NORMAL, "Created", "Container created");
	sm_move(&s->sm, START_RUN);
	s->rc.op.done = on_started;
	r->ops->start(r, &s->rc);
}

/* ---- FILES: files of the node and the image ---- */

static struct err *read_seccomp(struct container_start *s)
{
	const struct value *profile = oci_security(&s->tree->pod, s->spec, "seccompProfile");
	const struct pods_config *config = &worker_of(s)->pods->config;
	scoped_buf text = { 0 };
	char *name, *path;

	if (!value_is(value_get(profile, "type"), "Localhost"))
		return NULL;
	name = value_get_cstr(&s->a, profile, "localhostProfile");
	path = arena_printf(&s->a, "%s/seccomp/%s", config->dir, name);
	if (access(path, F_OK) != 0)
		path = arena_printf(&s->a, "%s/%s", config->seccomp_dir, name);
	s->seccomp_path = path;
	TRY(err_because(CAUSE(SecurityProfileMissing),
			err_wrap(file_read(path, POD_FILE_BYTES_MAX, &text),
				 "failed to load seccomp profile")));
	s->seccomp = ARENA_NEW(&s->a, struct value);
	TRY(json_parse(&s->a, BYTES(arena_dup(&s->a, text.data, text.len), text.len), s->seccomp));
	json_numbers(s->seccomp);
	return NULL;
}

/* For pod_worker_recover, since the pod's status lacks the signal. A CRI runtime keeps it itself. */
static struct err *save_stop_signal(struct container_start *s)
{
	const char *name = s->rootfs.config.stop_signal;

	if (name == NULL || name[0] == '\0')
		return NULL;
	return file_write(arena_printf(&s->a, "%s/stop-signal", s->bundle), BYTES_STR(name), 0600);
}

struct err *container_refuse_as_runtime(struct container_start *s, struct err *e)
{
	s->runtime_refuses = e != NULL;
	return e;
}

static struct err *read_files(struct container_start *s)
{
	if (container_uses_cri(s))
		TRY(container_user_unresolved(&s->tree->pod, s->spec, s->image.user, &s->user));
	else
		TRY(container_refuse_as_runtime(s, container_user(&s->tree->pod, s->spec,
								  s->rootfs.config.user,
								  s->rootfs.rootfs, &s->user)));
	TRY(container_user_check(&s->tree->pod, s->spec, s->rootfs.config.user, &s->user));
	if (value_true(value_path(s->spec, "securityContext.privileged")))
		TRY(oci_devices_read(&s->a, &s->devices, &s->device_count));
	TRY(pod_host_paths_restore(&s->tree->pod, s->spec));
	TRY(container_grant_read(s));
	TRY(container_env_files_read(s));
	TRY(container_image_volumes_copy(s));
	TRY(confine_choose_profile(s));
	return container_refuse_as_runtime(s, read_seccomp(s));
}

static void run_read_files(struct loop_job *job)
{
	struct container_start *s = container_of(job, struct container_start, job);

	s->job_err = read_files(s) ?: save_stop_signal(s);
}

/* status.containerStatuses[].user (KEP-3619). */
static char *format_user(struct arena *a, const struct container_user *u)
{
	struct value user = value_object();
	struct value *l = value_set(a, &user, "linux", value_object()), *groups;

	value_set(a, l, "uid", value_int(u->uid));
	value_set(a, l, "gid", value_int(u->gid));
	groups = value_set(a, l, "supplementalGroups", value_list());
	for (size_t i = 0; i < u->group_count; i++)
		value_append(a, groups, value_int(u->groups[i]));
	return arena_json_text(a, &user);
}

/* From here on the record has a new instance. */
static void begin_instance(struct container_start *s)
{
	struct pod_container *c = pod_worker_container(s->c);
	struct bytes image = value_get_bytes(s->spec, "image");
	scoped_free char *image_text = mem_text(image);
	const struct runtime_limits limits =
		pod_container_limits(s->c->worker->pods, &s->tree->pod, s->spec);

	if (c->end.exists) {
		container_end_clear(&c->last);
		c->last = c->end;
		c->end = (struct container_end){ 0 };
	}
	snprintf(c->id, sizeof(c->id), "%s", s->rootfs.container_id);
	c->restart_count = s->restart;
	c->created_ms = pod_worker_now(worker_of(s));
	c->started_ms = 0;
	c->post_started = false;
	c->started = false;
	c->ready = false;
	c->must_restart = false;
	c->stop_reason = STOP_NOT_WANTED;
	record_set(&c->spec_image, image_text);
	record_set(&c->image, s->image.image_ref);
	record_set(&c->image_id, s->image.image_id);
	record_set(&c->stop_signal, s->rootfs.config.stop_signal);
	record_set(&c->resources, pod_resources_text(&s->a, s->spec));
	record_set(&c->limits, pod_limits_text(&s->a, &limits));
	record_set(&c->user, container_uses_cri(s) ? NULL : format_user(&s->a, &s->user));
}

static void link_log(struct container_start *s)
{
	char *dir = arena_strdup(&s->a, s->log_path);

	*strrchr(dir, '/') = '\0';
	if (s->log_link != NULL) {
		log_links_sweep(worker_of(s)->pods->config.log_links, dir);
		/* Only log collectors use the link. */
		if (symlink(s->log_path, s->log_link) != 0)
			log_warn("cannot link to a container log", LOG_STR("link", s->log_link),
				 LOG_STR("error", strerror(errno)));
	}
}

/* A CRI runtime chooses the id, so only now there is an instance. */
static void on_created_by_cri(struct runtime_op *op, struct err *e)
{
	struct container_start *s = container_of(op, struct container_start, rc.op);
	POD_WORK(s->c->worker);

	if (e != NULL) {
		container_start_fail(s, "CreateContainerError", e);
		return;
	}
	s->rc.id = s->rootfs.container_id = arena_strdup(&s->a, s->rc.id);
	s->log_link = pod_log_link(&s->a, worker_of(s), s->c->name, s->rc.id);
	link_log(s);
	begin_instance(s);
	err_free(pod_worker_save(worker_of(s)));
	on_created(op, NULL);
}

static void create_container(struct container_start *s)
{
	struct pod_worker *w = worker_of(s);
	struct runtime *r = w->pods->config.runtime;

	if (!container_uses_cri(s)) {
		begin_instance(s);
		err_free(pod_worker_save(w));
	}
	sm_move(&s->sm, START_CREATE);
	s->rc = (struct runtime_container){
		.op.done = container_uses_cri(s) ? on_created_by_cri : on_created,
		.id = s->rootfs.container_id,
		.bundle = s->bundle,
		.log_path = s->log_path,
		.sandbox_dir = arena_printf(&s->a, "%s/sandbox", pod_dir(&s->a, w)),
		.stage = confine_stage(&s->a, w, s->rootfs.container_id),
		.config = buf_bytes(&s->config),
		.tty = value_true(value_get(s->spec, "tty")),
		.stdin_open = value_true(value_get(s->spec, "stdin")),
		.stdin_once = value_true(value_get(s->spec, "stdinOnce")),
		.sandbox = &s->sandbox,
		.input = &s->input,
		.image = s->image.runtime_id,
		.user_name = s->user.name[0] != '\0' ? s->image.user : "",
		.seccomp_path = s->seccomp_path,
		.target_id = s->target_id,
		.attempt = s->restart,
	};
	r->ops->create(r, &s->rc);
}

static void run_mount_commands(struct container_start *s);

static void on_mount_command(struct loop_process *p, const struct loop_process_end *end)
{
	struct container_start *s = container_of(p, struct container_start, process);
	const struct bytes why = end->signal != 0
					 ? BYTES_STR("the mount of a volume was interrupted")
					 : bytes_trim(end->output, "\n");

	if (end->exit_code != 0)
		container_start_fail(s, "CreateContainerConfigError",
				     err_new(ERR_IO, "%.*s", BYTES_ARGS(why)));
	else if (!container_start_abandoned(s))
		run_mount_commands(s);
}

static void run_mount_commands(struct container_start *s)
{
	struct err *e;

	if (*s->mount_commands == NULL) {
		create_container(s);
		return;
	}
	s->process = (struct loop_process){ .argv = *s->mount_commands++,
					    .fds = { -1, -1, -1 },
					    .extra_fds = { -1, -1 },
					    .done = on_mount_command };
	e = loop_process_start(worker_of(s)->pods->config.loop, &s->process);
	if (e != NULL)
		container_start_fail(s, "CreateContainerConfigError", e);
}

static void on_files(struct loop_job *job)
{
	struct container_start *s = container_of(job, struct container_start, job);
	struct err *e = s->job_err;

	s->job_err = NULL;
	if (e == NULL && container_start_abandoned(s))
		return;
	if (e == NULL)
		e = container_config_write(s);
	if (e == NULL)
		run_mount_commands(s);
	else
		container_start_fail(s,
				     s->runtime_refuses ? "CreateContainerError"
							: "CreateContainerConfigError",
				     e);
}

/* ---- MOUNT ---- */

static const char *const *copy_list(struct arena *a, const char *const *list)
{
	size_t n = 0;
	const char **copy;

	while (list != NULL && list[n] != NULL)
		n++;
	copy = arena_zalloc(a, (n + 1) * sizeof(char *));
	for (size_t i = 0; i < n; i++)
		copy[i] = arena_strdup(a, list[i]);
	return copy;
}

static const char *copy_string(struct arena *a, const char *text)
{
	return arena_strdup(a, text != NULL ? text : "");
}

static void on_mounted(struct pod_rootfs_request *request, struct err *e)
{
	struct container_start *s = container_of(request, struct container_start, rootfs);
	POD_WORK(s->c->worker);
	struct pod_image_config *config = &request->config;

	if (e != NULL) {
		container_start_fail(s, "CreateContainerError", e);
		return;
	}
	request->rootfs = copy_string(&s->a, request->rootfs);
	config->entrypoint = copy_list(&s->a, config->entrypoint);
	config->command = copy_list(&s->a, config->command);
	config->env = copy_list(&s->a, config->env);
	config->volumes = copy_list(&s->a, config->volumes);
	config->user = copy_string(&s->a, config->user);
	config->working_dir = copy_string(&s->a, config->working_dir);
	config->stop_signal = copy_string(&s->a, config->stop_signal);
	if (container_start_abandoned(s))
		return;
	e = container_env_files_find(s);
	if (e != NULL) {
		container_start_fail(s, "CreateContainerConfigError", e);
		return;
	}
	container_grant_find(s);
	sm_move(&s->sm, START_FILES);
	loop_job_submit(worker_of(s)->pods->config.loop, &s->job, run_read_files, on_files);
}

/* ---- BUNDLE: saves the container's id first, so that every later phase can be cleaned up ---- */

/* The pod's containers may have different levels, so the files that they share get no categories. */
static struct err *label_agent_files(struct container_start *s, const char *message)
{
	if (s->rootfs.label[0] == '\0')
		return NULL;
	TRY(selinux_tree_label(arena_printf(&s->a, "%s/etc", s->pod_dir), s->shared_label));
	if (!container_uses_cri(s))
		TRY(selinux_tree_label(arena_printf(&s->a, "%s/sandbox/shm", s->pod_dir),
				       s->shared_label));
	return selinux_tree_label(message, s->rootfs.label);
}

static struct err *write_bundle(struct container_start *s)
{
	const char *message = arena_printf(&s->a, "%s/termination-log", s->bundle);
	char *dir = arena_strdup(&s->a, s->log_path);

	*strrchr(dir, '/') = '\0';
	TRY(dir_make(s->bundle, 0700));
	TRY(bundle_id_write(s->bundle, s->rootfs.container_id));
	TRY(dir_make(dir, 0755));
	/* kubelet keeps the log of one dead container (MaxPerPodContainer). */
	logs_remove_before(dir, s->restart - 1);
	if (!container_uses_cri(s))
		link_log(s);
	/* Any user in the container may write the termination message. */
	TRY(file_write(message, BYTES(NULL, 0), 0666));
	return label_agent_files(s, message);
}

static void run_write_bundle(struct loop_job *job)
{
	struct container_start *s = container_of(job, struct container_start, job);

	s->job_err = write_bundle(s);
}

static void on_bundle_written(struct loop_job *job)
{
	struct container_start *s = container_of(job, struct container_start, job);
	struct pod_images *i = worker_of(s)->pods->config.images;
	struct err *e = s->job_err;

	s->job_err = NULL;
	s->bundled = true;
	if (e != NULL) {
		container_start_fail(s, "CreateContainerError", e);
		return;
	}
	if (container_start_abandoned(s))
		return;
	sm_move(&s->sm, START_MOUNT);
	s->rootfs.done = on_mounted;
	if (container_uses_cri(s)) /* The runtime mounts it. */
		on_mounted(&s->rootfs, NULL);
	else
		i->ops->mount(i, &s->rootfs);
}

static void start_bundle(struct container_start *s)
{
	uint8_t random[CONTAINER_ID_LEN / 2];
	char id[CONTAINER_ID_LEN + 1];

	rand_secure(random, sizeof(random));
	hex_encode(random, sizeof(random), id);
	sm_move(&s->sm, START_BUNDLE);
	s->log_link = pod_log_link(&s->a, worker_of(s), s->c->name, id);
	s->rootfs = (struct pod_rootfs_request){
		.image_id = s->image.image_id,
		.container_id = arena_strdup(&s->a, id),
		.label = container_labels(s).file,
		.idmap = confine_idmap(&s->a, worker_of(s)),
		.is_volatile = !pod_has_durable_volume(&worker_of(s)->tree->pod),
	};
	if (s->rootfs.label[0] != '\0') {
		s->pod_dir = pod_dir(&s->a, worker_of(s));
		s->shared_label = worker_of(s)->pods->config.selinux->file;
	}
	loop_job_submit(worker_of(s)->pods->config.loop, &s->job, run_write_bundle,
			on_bundle_written);
}

/* ---- FETCH ---- */

static void on_fetched(struct client_call *call, const struct client_answer *answer)
{
	struct fetch *f = container_of(call, struct fetch, call);
	POD_WORK(f->s->c->worker);
	struct container_start *s = f->s;
	struct bytes body;
	struct type type;

	if (known_object(worker_of(s)->pods->known, &call->target, answer, &body)) {
		void *copy = arena_dup(&s->a, body.data, body.len);
		struct err *e = codec_storage_read(&s->a, BYTES(copy, body.len), &type, &f->object);

		f->found = e == NULL;
		s->fetch_err = err_keep_first(s->fetch_err, e);
	} else if (answer->err->code != ERR_NOT_FOUND && s->fetch_err == NULL)
		s->fetch_err = err_new(answer->err->code, "cannot get %s \"%s\": %s",
				       f->need.resource, f->need.name, answer->err->message);
	if (--s->fetch_pending > 0)
		return;
	if (s->fetch_err != NULL) {
		struct err *e = s->fetch_err;

		s->fetch_err = NULL;
		container_start_fail(s, "CreateContainerConfigError", e);
		return;
	}
	if (!container_start_abandoned(s))
		start_bundle(s);
}

void container_pulled(struct container_start *s)
{
	struct pod_worker *w = worker_of(s);
	struct env_need needs[ENV_NEEDS_MAX];
	size_t count = 0;
	struct err *e;

	sm_move(&s->sm, START_FETCH);
	pod_worker_container(s->c)->pull_delay_ms = 0;
	pod_worker_container(s->c)->phase = CONTAINER_STARTING;
	e = env_needs(&s->a, s->spec, needs, &count);
	if (e == NULL &&
	    value_count(value_get(s->spec, "volumeMounts")) > (size_t)LIMIT_CONTAINER_MOUNTS)
		e = err_new(ERR_TOO_LARGE, "the container has more than %d volumeMounts",
			    (int)LIMIT_CONTAINER_MOUNTS);
	if (e != NULL) {
		container_start_fail(s, "CreateContainerConfigError", e);
		return;
	}
	if (count == 0) {
		start_bundle(s);
		return;
	}
	s->fetches = arena_zalloc(&s->a, count * sizeof(struct fetch));
	s->fetch_count = count;
	s->fetch_pending = count;
	for (size_t i = 0; i < count; i++) {
		struct fetch *f = &s->fetches[i];

		f->s = s;
		f->need = needs[i];
		f->call = (struct client_call){
			.verb = "get",
			.target = { .group = "",
				    .version = "v1",
				    .resource = needs[i].resource,
				    .ns = w->ns,
				    .name = needs[i].name,
				    .subresource = "" },
			.done = on_fetched,
		};
		f->call.timeout_ms = known_timeout_ms(w->pods->known, &f->call.target);
		client_call(w->pods->config.client, &f->call);
	}
}

/* ---- Start and cancel ---- */

/* Number of the next instance. */
static int next_restart(const struct pod_container *c)
{
	return c->id[0] != '\0' ? c->restart_count + 1 : c->restart_count;
}

/* Whether no cleanup of an earlier instance still uses the bundle's directory. */
static bool bundle_is_free(const struct container_run *run)
{
	const struct pod_container *c = pod_worker_container(run);
	scoped_arena a = { 0 };

	return !instance_cleanup_runs(run->worker,
				      pod_bundle(&a, run->worker, c->name, next_restart(c)));
}

void container_start(struct container_run *run)
{
	struct pod_worker *w = run->worker;
	struct pod_container *c = pod_worker_container(run);
	struct container_start *s;

	/* The last start or stop has not finished; pod_step requests the start again. */
	if (run->start != NULL || run->stop != NULL || !bundle_is_free(run) ||
	    instance_cleanup_blocks_starts(w) || w->pods->config.runtime->is_down)
		return;
	if (pod_worker_lost_sandbox(w) || pod_worker_lost_files(w))
		return;
	if (!pod_devices_pre_start(w, run->name))
		return;
	if (c->phase == CONTAINER_EXITED)
		crash_next(c, pod_worker_now(w));
	s = NEW(struct container_start);
	pod_worker_hold(w);
	run->start = s;
	s->c = run;
	sm_init(&s->sm, &start_conf, START_PULL);
	s->tree = pod_tree_ref(w->tree);
	s->spec = c->spec;
	s->restart = next_restart(c);
	s->bundle = pod_bundle(&s->a, w, c->name, s->restart);
	s->log_path = pod_log_path(&s->a, w, c->name, s->restart);
	c->phase = CONTAINER_PULLING;
	c->retry_ms = 0;
	container_pull(s);
}

void container_start_cancel(struct container_run *c)
{
	struct container_start *s = c->start;

	if (s == NULL || s->canceled)
		return;
	s->canceled = true;
	if (sm_state(&s->sm) == START_PULL)
		container_pull_cancel(s);
	if (s->hooked)
		handler_cancel(&s->hook);
}
