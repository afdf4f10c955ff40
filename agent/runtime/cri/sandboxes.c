/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: sandboxes. They are found by the pod's uid, so an interrupted call leaves none behind.
 *
 *   list -> one that is not wanted: stop -> remove -> list
 *        -> none: the runtime's conditions -> run -> status (addresses, network namespace)
 *        -> the known one: status
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/runtime/cri/cri_impl.h"
#include "agent/storage/disk/remove.h"
#include "api/machinery/metadata.h"

void cri_sandbox_note(struct cri *c, const char *uid, const char *id)
{
	struct cri_sandbox *s = map_remove(&c->sandboxes, BYTES_STR(uid));

	if (s != NULL) {
		free(s->uid);
		free(s->id);
		free(s);
	}
	if (id == NULL)
		return;
	s = NEW(struct cri_sandbox);
	*s = (struct cri_sandbox){ mem_strdup(uid), mem_strdup(id) };
	map_set(&c->sandboxes, BYTES_STR(s->uid), s);
}

bool cri_sandbox_exists(struct runtime *r, const struct runtime_sandbox *s)
{
	return map_get(&cri_of(r)->sandboxes, metadata_uid_bytes(s->pod)) != NULL;
}

static struct runtime_sandbox *sandbox_of(const struct cri_task *t)
{
	return container_of((struct runtime_op *)t->data, struct runtime_sandbox, op);
}

static void unlink_network(const char *dir)
{
	scoped_free char *path = mem_printf("%s/net", dir);

	(void)umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
	unlink(path);
}

/*
 * Port forwarding enters <dir>/net, as with the built-in runtime. If the runtime does not name the
 * namespace, that is a file for docker_pin_network. [fields: unchecked]
 */
static struct err *link_network(struct arena *a, const char *dir, const struct value *info)
{
	const struct value *list = value_path(info, "runtimeSpec.linux.namespaces");
	const char *link = arena_printf(a, "%s/net", dir);

	if (faccessat(AT_FDCWD, link, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		return NULL; /* From an earlier run of the agent. */
	VALUE_FOR(item, list) {
		const char *path = value_get_cstr(a, item, "path");

		if (value_is(value_get(item, "type"), "network") && path[0] == '/')
			return symlink(path, link) == 0 ? NULL
							: err_errno(errno, "cannot make %s", link);
	}
	return file_write(link, BYTES(NULL, 0), 0600);
}

static struct err *take_status(struct cri_task *t, const Cri__SandboxStatusResponse *r)
{
	const Cri__SandboxNetwork *network = r->status != NULL ? r->status->network : NULL;
	const struct value info = cri_read_info(&t->a, r->info, r->n_info, "info");
	struct runtime_sandbox *s = sandbox_of(t);

	if (!s->host_network && (network == NULL || network->ip[0] == '\0')) {
		cri_sandbox_note(t->cri, metadata_uid(&t->a, s->pod), NULL); /* It is replaced. */
		return err_new(ERR_INTERNAL, "the runtime reports no address of the sandbox");
	}
	cri_sandbox_note(t->cri, metadata_uid(&t->a, s->pod), t->id);
	if (s->host_network)
		return NULL;
	snprintf(s->ips[s->ip_count++], sizeof(s->ips[0]), "%s", network->ip);
	for (size_t i = 0; i < network->n_additional_ips && s->ip_count == 1; i++)
		if (host_is_v6(network->additional_ips[i]->ip) != host_is_v6(network->ip))
			snprintf(s->ips[s->ip_count++], sizeof(s->ips[0]), "%s",
				 network->additional_ips[i]->ip);
	return link_network(&t->a, s->dir, &info);
}

static void on_status(struct cri_task *t, void *response, struct err *e)
{
	cri_task_end_op(t, NULL, e != NULL ? e : take_status(t, response));
}

static void ask_status(struct cri_task *t, const char *id)
{
	Cri__Id request = CRI__ID__INIT;

	t->id = request.id = arena_strdup(&t->a, id);
	request.verbose = true;
	cri_ask(t, CRI_SANDBOX_STATUS, &request, on_status);
}

static void on_run(struct cri_task *t, void *response, struct err *e)
{
	if (e != NULL)
		cri_task_end_op(t, NULL, e);
	else
		ask_status(t, ((Cri__Id *)response)->id);
}

/*
 * containerd 1.6 keeps a sandbox that has failed for lack of a network, and cannot remove it until it has
 * one. So the conditions of the last poll are too old for this decision.
 */
static void run_if_ready(struct cri_task *t, void *response, struct err *e)
{
	Cri__RunSandboxRequest request = CRI__RUN_SANDBOX_REQUEST__INIT;

	cri_take_status(t->cri, response, e);
	e = cri_sandbox_config(&t->a, &t->cri->peer, sandbox_of(t), &request.config);
	request.handler = (char *)sandbox_of(t)->handler;
	if (e == NULL && t->cri->not_ready != NULL && !sandbox_of(t)->host_network)
		e = err_new(ERR_UNAVAILABLE, "%s", t->cri->not_ready);
	if (e != NULL) {
		cri_task_end_op(t, NULL, e);
		return;
	}
	cri_mark_creation(t, sandbox_of(t), "");
	cri_ask(t, CRI_RUN_SANDBOX, &request, on_run);
}

static cri_step list_sandboxes;

static void on_stopped(struct cri_task *t, void *response, struct err *e)
{
	if (e != NULL)
		cri_task_end_op(t, NULL, e);
	else
		cri_ask_id(t, CRI_REMOVE_SANDBOX, list_sandboxes);
}

static bool is_ready_in(const Cri__Sandboxes *list, const char *id)
{
	for (size_t i = 0; i < list->n_items; i++)
		if (strcmp(list->items[i]->id, id) == 0)
			return list->items[i]->state == CRI__SANDBOX_STATE__READY;
	return false;
}

static void on_listed(struct cri_task *t, void *response, struct err *e)
{
	const struct runtime_sandbox *s = sandbox_of(t);
	const bool is_wanted = s->op.kind == RUNTIME_RUN_SANDBOX;
	const struct cri_sandbox *known = map_get(&t->cri->sandboxes, metadata_uid_bytes(s->pod));
	const Cri__Sandboxes *list = response;

	if (e != NULL) {
		cri_task_end_op(t, NULL, e);
	} else if (known != NULL && is_ready_in(list, known->id)) {
		ask_status(t, known->id);
	} else if (known != NULL) { /* The pod has to stop its containers first. */
		cri_sandbox_note(t->cri, metadata_uid(&t->a, s->pod), NULL);
		cri_task_end_op(t, NULL, err_new(ERR_UNAVAILABLE, "the pod's sandbox has ended"));
	} else if (list->n_items == 0 && is_wanted) {
		unlink_network(s->dir);
		cri_ask(t, CRI_STATUS, NULL, run_if_ready);
	} else if (list->n_items == 0) {
		unlink_network(s->dir);
		cri_task_end_op(t, NULL, disk_remove(s->dir));
	} else if (t->id != NULL && strcmp(t->id, list->items[0]->id) == 0) {
		cri_task_end_op(t, NULL,
				err_new(ERR_CONFLICT,
					"the runtime still lists the removed sandbox %s", t->id));
	} else {
		t->id = arena_strdup(&t->a, list->items[0]->id);
		cri_ask_id(t, CRI_STOP_SANDBOX, on_stopped);
	}
}

static void list_sandboxes(struct cri_task *t, void *response, struct err *e)
{
	Cri__ListSandboxesRequest *request = cri_select_sandboxes(&t->a, t->cri->config.node);

	CRI_PUT(&t->a, request->filter, labels, CRI_LABEL_UID,
		metadata_uid(&t->a, sandbox_of(t)->pod));
	if (e != NULL)
		cri_pause(t, 0, e, cri_task_end_op);
	else
		cri_ask(t, CRI_LIST_SANDBOXES, request, on_listed);
}

void cri_sandbox_create(struct runtime *r, struct runtime_sandbox *s)
{
	runtime_op_begin(&s->op, RUNTIME_RUN_SANDBOX);
	list_sandboxes(cri_task_new(cri_of(r), &s->op, NULL), NULL, dir_make(s->dir, 0700));
}

void cri_sandbox_remove(struct runtime *r, struct runtime_sandbox *s)
{
	struct cri_task *t = cri_task_new(cri_of(r), &s->op, NULL);

	runtime_op_begin(&s->op, RUNTIME_REMOVE_SANDBOX);
	cri_sandbox_note(t->cri, metadata_uid(&t->a, s->pod), NULL);
	list_sandboxes(t, NULL, NULL);
}

/* ---- Sandboxes of an earlier run ---- */

static bool has_running_container(const struct cri *c, const char *id)
{
	for (size_t i = 0; i < c->adopted->n_items; i++)
		if (strcmp(c->adopted->items[i]->sandbox_id, id) == 0 &&
		    c->adopted->items[i]->state == CRI__CONTAINER_STATE__RUNNING)
			return true;
	return false;
}

/* Of several sandboxes of a pod only that with its containers counts, even if it has ended. */
void cri_sandboxes_adopt(struct cri *c, const Cri__Sandboxes *list)
{
	for (size_t i = 0; i < list->n_items; i++)
		if (list->items[i]->state == CRI__SANDBOX_STATE__READY &&
		    list->items[i]->metadata != NULL)
			cri_sandbox_note(c, list->items[i]->metadata->uid, list->items[i]->id);
	for (size_t i = 0; i < list->n_items; i++) {
		const Cri__Sandbox *s = list->items[i];

		if (s->metadata != NULL && has_running_container(c, s->id))
			cri_sandbox_note(c, s->metadata->uid,
					 s->state == CRI__SANDBOX_STATE__READY ? s->id : NULL);
	}
}

void cri_find_pods(struct runtime *r, const char *cgroup)
{
	MAP_FOR(const struct cri_sandbox, s, &cri_of(r)->sandboxes)
		r->observer->on_pod(r->observer, s->uid);
}

/* ---- Sandboxes that end or appear by themselves ---- */

static void on_suspect_status(struct cri_task *t, void *response, struct err *e)
{
	const char *uid = t->data;
	const struct cri_sandbox *known = map_get(&t->cri->sandboxes, BYTES_STR(uid));
	const Cri__SandboxStatusResponse *r = response;
	const bool is_lost =
		e != NULL ? e->code == ERR_NOT_FOUND
			  : r->status != NULL && r->status->state != CRI__SANDBOX_STATE__READY;

	err_free(e);
	if (is_lost && known != NULL && strcmp(known->id, t->id) == 0) {
		cri_sandbox_note(t->cri, uid, NULL);
		cri_announce_change(t->cri);
	}
	cri_task_end(t, NULL, NULL);
}

static void on_duplicate_stopped(struct cri_task *t, void *response, struct err *e)
{
	if (e != NULL) /* The next list has it again. */
		cri_task_end(t, NULL, e);
	else
		cri_ask_id(t, CRI_REMOVE_SANDBOX, cri_task_end);
}

static void remove_duplicate(struct cri *c, const char *id)
{
	LIST_FOR(link, &c->tasks) {
		if (strcmp(container_of(link, struct cri_task, link)->id ?: "", id) == 0)
			return;
	}
	cri_ask_id(cri_task_new(c, NULL, id), CRI_STOP_SANDBOX, on_duplicate_stopped);
}

static void check_listed(struct cri *c, const char *uid, const char *id)
{
	const struct cri_sandbox *known = map_get(&c->sandboxes, BYTES_STR(uid));

	if (known == NULL && c->base.observer != NULL)
		c->base.observer->on_pod(c->base.observer, uid);
	else if (known != NULL && strcmp(known->id, id) != 0)
		remove_duplicate(c, id);
}

/* The list may be older than a sandbox, so only its status decides. */
void cri_sandboxes_compare(struct cri *c, const Cri__Sandboxes *list)
{
	for (size_t i = 0; i < list->n_items; i++)
		if (list->items[i]->metadata != NULL)
			check_listed(c, list->items[i]->metadata->uid, list->items[i]->id);
	MAP_FOR(const struct cri_sandbox, s, &c->sandboxes) {
		struct cri_task *t;

		if (is_ready_in(list, s->id))
			continue;
		t = cri_task_new(c, NULL, s->id);
		t->data = arena_strdup(&t->a, s->uid);
		cri_ask_id(t, CRI_SANDBOX_STATUS, on_suspect_status);
	}
}
