/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: operations on containers. The runtime chooses the id; a container whose id the agent never
 * learned is found by a label. A start whose answer is lost waits until the runtime can tell its result.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>

#define LOG_COMPONENT "cri"
#include "agent/runtime/cri/cri_impl.h"
#include "agent/runtime/cri/docker.h"
#include "api/machinery/metadata.h"
#include "base/log.h"

#define RETRY_MS 2000

static struct runtime_container *subject_of(const struct cri_task *t)
{
	return container_of((struct runtime_op *)t->data, struct runtime_container, op);
}

static void on_created(struct cri_task *t, void *response, struct err *e)
{
	struct runtime_container *c = subject_of(t);
	const Cri__Id *r = response;
	const char *id = e == NULL ? cri_cgroup_container(arena_printf(&t->a, "/%s", r->id)) : NULL;

	if (id != NULL)
		c->id = id;
	else if (e == NULL)
		e = err_new(ERR_PROTOCOL,
			    "the runtime's id of the container is not 64 hexadecimal digits");
	cri_task_end_op(t, NULL, e);
}

static struct err *build_request(struct cri_task *t, const struct runtime_container *c,
				 Cri__CreateRequest *ret)
{
	const struct cri_sandbox *s =
		map_get(&t->cri->sandboxes, metadata_uid_bytes(c->sandbox->pod));

	if (s == NULL)
		return err_new(ERR_UNAVAILABLE, "the pod's sandbox has ended");
	ret->sandbox_id = s->id;
	TRY(cri_sandbox_config(&t->a, &t->cri->peer, c->sandbox, &ret->sandbox_config));
	return cri_container_config(&t->a, &t->cri->peer, c, &ret->config);
}

void cri_create(struct runtime *r, struct runtime_container *c)
{
	struct cri_task *t = cri_task_new(cri_of(r), &c->op, NULL);
	Cri__CreateRequest request = CRI__CREATE_REQUEST__INIT;
	struct err *e = build_request(t, c, &request);

	runtime_op_begin(&c->op, RUNTIME_CREATE_CONTAINER);
	if (e == NULL && cri_is_docker(&t->cri->peer))
		e = docker_link_log(c->bundle, c->log_path);
	if (e != NULL) {
		cri_pause(t, 0, e, cri_task_end_op);
		return;
	}
	cri_mark_creation(t, c->sandbox, value_get_cstr(&t->a, c->input->container, "name"));
	cri_ask(t, CRI_CREATE, &request, on_created);
}

static cri_step on_start_inspected;

static void inspect_start(struct cri_task *t, void *response, struct err *e)
{
	if (t->cri->base.observer == NULL) {
		cri_task_end_op(t, NULL, e);
		return;
	}
	err_free(e);
	cri_ask_id(t, CRI_CONTAINER_STATUS, on_start_inspected);
}

static void on_start_inspected(struct cri_task *t, void *response, struct err *e)
{
	const Cri__ContainerStatusResponse *r = response;

	if (e != NULL &&
	    (e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT || t->cri->base.is_down))
		cri_pause(t, RETRY_MS, e, inspect_start);
	else if (e == NULL && r->status != NULL &&
		 r->status->state == CRI__CONTAINER_STATE__CREATED)
		cri_task_end_op(
			t, NULL,
			err_new(ERR_UNAVAILABLE,
				"the runtime was interrupted while it started the container"));
	else
		cri_task_end_op(t, NULL, e);
}

static void on_started(struct cri_task *t, void *response, struct err *e)
{
	if (e == NULL || e->code != ERR_UNAVAILABLE) {
		cri_task_end_op(t, NULL, e);
		return;
	}
	cri_pause(t, RETRY_MS, e, inspect_start);
}

void cri_start(struct runtime *r, struct runtime_container *c)
{
	runtime_op_begin(&c->op, RUNTIME_START_CONTAINER);
	cri_ask_id(cri_task_new(cri_of(r), &c->op, c->id), CRI_START, on_started);
}

static void on_found(struct cri_task *t, void *response, struct err *e)
{
	const Cri__Containers *list = response;

	if (e != NULL || list->n_items == 0) {
		cri_task_end_op(t, NULL, e);
		return;
	}
	t->id = arena_strdup(&t->a, list->items[0]->id);
	cri_ask_id(t, CRI_REMOVE, cri_task_end_op);
}

static void find_by_bundle(struct cri_task *t, void *response, struct err *e)
{
	if (e != NULL)
		log_warn("cannot keep the log of a container", LOG_ERR(e));
	err_free(e);
	cri_ask(t, CRI_LIST_CONTAINERS,
		cri_select_containers(&t->a, CRI_LABEL_BUNDLE, subject_of(t)->bundle), on_found);
}

struct log_job {
	struct loop_job job;
	struct cri_task *task;
	struct err *error;
};

static void run_keep_log(struct loop_job *job)
{
	struct log_job *j = container_of(job, struct log_job, job);

	j->error = docker_keep_log(subject_of(j->task)->bundle);
}

static void on_log_kept(struct loop_job *job)
{
	struct log_job *j = container_of(job, struct log_job, job);

	cri_pause(j->task, 0, j->error, find_by_bundle);
}

void cri_remove(struct runtime *r, struct runtime_container *c)
{
	struct cri_task *t = cri_task_new(cri_of(r), &c->op, NULL);
	struct log_job *j;

	runtime_op_begin(&c->op, RUNTIME_REMOVE_CONTAINER);
	if (!cri_is_docker(&t->cri->peer)) {
		find_by_bundle(t, NULL, NULL);
		return;
	}
	j = arena_zalloc(&t->a, sizeof(*j));
	j->task = t;
	loop_job_submit(t->cri->config.loop, &j->job, run_keep_log, on_log_kept);
}

/* ---- Stops, which are repeated until the container has exited or the runtime is down ---- */

struct stop {
	Cri__StopRequest request;
	unsigned failures;
};

static cri_step send_stop;

static void on_stop_answered(struct cri_task *t, void *response, struct err *e)
{
	struct stop *s = t->data;

	if (e == NULL || !cri_is_watched(t->cri, t->id) || t->cri->base.is_down) {
		cri_inspect(t->cri, t->id);
		cri_task_end(t, NULL, e);
		return;
	}
	if (s->failures++ == 0)
		log_warn("cannot stop a container, retrying", LOG_STR("container", t->id),
			 LOG_ERR(e));
	cri_pause(t, RETRY_MS, NULL, send_stop);
	if (e->code == ERR_UNAVAILABLE)
		cri_set_down(t->cri, true);
	err_free(e);
}

static void send_stop(struct cri_task *t, void *response, struct err *e)
{
	const struct stop *s = t->data;

	if (t->cri->base.is_down)
		cri_task_end(t, NULL, NULL);
	else
		cri_ask(t, CRI_STOP, &s->request, on_stop_answered);
}

/* The runtime chooses the stop signal. The agent keeps the time, since a grace period can shrink. */
struct err *cri_signal(struct runtime *r, const struct runtime_container *c, int signal)
{
	struct cri_task *t = cri_task_new(cri_of(r), NULL, c->id);
	struct stop s = { .request = CRI__STOP_REQUEST__INIT };

	s.request.id = (char *)t->id;
	s.request.timeout = signal == SIGKILL ? 0 : INT32_MAX;
	t->data = arena_dup(&t->a, &s, sizeof(s));
	send_stop(t, NULL, NULL);
	return NULL;
}

/* ---- Logs ---- */

struct log_names {
	const char *path, *renamed;
};

static void on_reopened(struct cri_task *t, void *response, struct err *e)
{
	const struct log_names *log = t->data;

	if (e != NULL)
		log_warn("cannot reopen a log", LOG_STR("path", log->path), LOG_ERR(e));
	/* If only the answer was lost, the new file stays. */
	if (e != NULL && log->renamed != NULL)
		renameat2(AT_FDCWD, log->renamed, AT_FDCWD, log->path, RENAME_NOREPLACE);
	cri_task_end(t, NULL, e);
}

struct err *cri_log_reopen(struct runtime *r, const struct runtime_container *c,
			   const char *renamed)
{
	struct cri_task *t = cri_task_new(cri_of(r), NULL, c->id);
	const struct log_names log = { arena_strdup(&t->a, c->log_path),
				       renamed != NULL ? arena_strdup(&t->a, renamed) : NULL };

	t->data = arena_dup(&t->a, &log, sizeof(log));
	cri_ask_id(t, CRI_REOPEN_LOG, on_reopened);
	return NULL;
}

/* ---- Commands ---- */

static size_t count_words(const char *const *command)
{
	size_t n = 0;

	while (command[n] != NULL)
		n++;
	return n;
}

static void on_executed(struct cri_task *t, void *response, struct err *e)
{
	struct runtime_exec *exec = t->data;
	const Cri__ExecSyncResponse *r = response;
	struct loop_process_end end = { .exit_code = e != NULL ? -1 : r->exit_code };
	scoped_buf output = { 0 };

	exec->refused = e != NULL;
	if (e != NULL) {
		buf_printf(&output, "%s", e->message);
	} else {
		buf_add(&output, r->out.data, min(r->out.len, exec->process.output_max));
		buf_add(&output, r->err.data,
			min(r->err.len, exec->process.output_max - output.len));
	}
	end.output = buf_bytes(&output);
	cri_task_end(t, NULL, e);
	exec->process.done(&exec->process, &end);
}

struct err *cri_exec(struct runtime *r, struct runtime_exec *e)
{
	Cri__ExecSyncRequest request = CRI__EXEC_SYNC_REQUEST__INIT;

	request.id = (char *)e->id;
	request.command = (char **)e->command;
	request.n_command = count_words(e->command);
	/* The caller's own timer comes first. This one ends the command if the cancellation does not. */
	request.timeout = e->cancel_ms != 0 ? (int64_t)(e->cancel_ms / 1000) + 2 : 0;
	e->internal = cri_task_new(cri_of(r), e, NULL);
	cri_ask(e->internal, CRI_EXEC_SYNC, &request, on_executed);
	return NULL;
}

void cri_exec_cancel(struct runtime *r, struct runtime_exec *e)
{
	cri_task_cancel(e->internal);
}

static void on_stream_url(struct cri_task *t, void *response, struct err *e)
{
	struct runtime_stream *s = t->data;

	s->done(s, e == NULL ? ((Cri__StreamResponse *)response)->url : NULL, e);
	cri_task_end(t, NULL, NULL);
}

void cri_stream(struct runtime *r, struct runtime_stream *s)
{
	struct cri_task *t = cri_task_new(cri_of(r), s, NULL);
	Cri__AttachRequest attach = CRI__ATTACH_REQUEST__INIT;
	Cri__ExecRequest exec = CRI__EXEC_REQUEST__INIT;

	exec.id = attach.id = (char *)s->id;
	exec.in = attach.in = s->in;
	exec.out = attach.out = s->out;
	exec.err = attach.err = s->err;
	exec.tty = attach.tty = s->tty;
	if (s->command == NULL) {
		cri_ask(t, CRI_ATTACH, &attach, on_stream_url);
		return;
	}
	exec.command = (char **)s->command;
	exec.n_command = count_words(s->command);
	cri_ask(t, CRI_EXEC, &exec, on_stream_url);
}
