/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: notices the end of containers and sandboxes. Not every runtime has events, so both are listed
 * each second, as by kubelet. A runtime that does not answer says nothing about its containers.
 */
#include <errno.h>
#include <unistd.h>

#define LOG_COMPONENT "cri"
#include "agent/runtime/cri/cri_impl.h"
#include "agent/runtime/cri/docker.h"
#include "base/log.h"

#define RELIST_MS      1000
#define IDLE_RELIST_MS 30000 /* Without pods, only unknown sandboxes are to be found. */
#define MOUNTINFO_MAX  ((size_t)64 * 1024)

struct watch {
	struct list link;
	struct runtime_watch *owner;
	char *id;
};

static struct watch *find_watch(struct cri *c, const char *id)
{
	LIST_FOR(link, &c->watches) {
		struct watch *w = container_of(link, struct watch, link);

		if (strcmp(w->id, id) == 0)
			return w;
	}
	return NULL;
}

bool cri_is_watched(struct cri *c, const char *id)
{
	return find_watch(c, id) != NULL;
}

static const Cri__Container *find_container(const Cri__Containers *list, const char *id)
{
	for (size_t i = 0; i < list->n_items; i++)
		if (strcmp(list->items[i]->id, id) == 0)
			return list->items[i];
	return NULL;
}

void cri_status(struct runtime *r, const struct runtime_container *c, struct runtime_status *ret)
{
	const Cri__Container *found = find_container(cri_of(r)->adopted, c->id);

	*ret = (struct runtime_status){ .state = RUNTIME_ABSENT };
	if (found == NULL || found->state == CRI__CONTAINER_STATE__CREATED)
		return;
	ret->begun = true;
	ret->state =
		found->state == CRI__CONTAINER_STATE__EXITED ? RUNTIME_EXITED : RUNTIME_RUNNING;
}

void cri_find_latest(struct runtime *r, const char *bundles, struct runtime_instance *latest)
{
	const Cri__Containers *list = cri_of(r)->adopted;

	for (size_t i = 0; i < list->n_items; i++)
		for (size_t k = 0; k < list->items[i]->n_labels; k++) {
			const Cri__Entry *label = list->items[i]->labels[k];

			if (strcmp(label->key, CRI_LABEL_BUNDLE) == 0 &&
			    bytes_has_prefix(BYTES_STR(label->value), BYTES_STR(bundles)))
				runtime_note_instance(latest, label->value + strlen(bundles),
						      list->items[i]->id);
		}
}

static void report_exit(struct cri *c, const char *id, const struct runtime_exit *end)
{
	struct watch *w;

	while ((w = find_watch(c, id)) != NULL) {
		struct runtime_watch *owner = w->owner;

		cri_unwatch(&c->base, owner);
		owner->on_exit(owner, end);
	}
}

static void on_inspected(struct cri_task *t, void *response, struct err *e)
{
	const Cri__ContainerStatus *s =
		e == NULL ? ((Cri__ContainerStatusResponse *)response)->status : NULL;

	if (s != NULL && s->state == CRI__CONTAINER_STATE__EXITED)
		report_exit(t->cri, t->id,
			    &(struct runtime_exit){ .known = true,
						    .exit_code = s->exit_code,
						    .oom = strcmp(s->reason, "OOMKilled") == 0,
						    .finished_ms = s->finished_at / 1000000 });
	/* The cleanup kills what is left of a container in an unknown state. */
	else if (s != NULL ? s->state == CRI__CONTAINER_STATE__UNKNOWN
			   : e != NULL && e->code == ERR_NOT_FOUND)
		report_exit(
			t->cri, t->id,
			&(struct runtime_exit){ .finished_ms = loop_wall_ms(t->cri->config.loop) });
	cri_task_end(t, NULL, e);
}

void cri_inspect(struct cri *c, const char *id)
{
	cri_ask_id(cri_task_new(c, NULL, id), CRI_CONTAINER_STATUS, on_inspected);
}

struct places {
	const char *bundle, *sandbox_dir;
};

/* Statistics and eviction find the network by <bundle>/pidfile, the writable layer by <bundle>/layer. */
static struct err *note_process(struct arena *a, const struct places *at, int pid)
{
	scoped_buf mounts = { 0 };
	const char *number = arena_printf(a, "%d", pid);
	char *upper;

	TRY(dir_make(at->bundle, 0700));
	TRY(file_write(arena_printf(a, "%s/pidfile", at->bundle), BYTES_STR(number), 0600));
	TRY(docker_pin_network(at->sandbox_dir, pid));
	err_free(file_read(arena_printf(a, "/proc/%d/mounts", pid), MOUNTINFO_MAX, &mounts));
	upper = strstr(arena_text(a, buf_bytes(&mounts)), " / overlay ");
	if (upper != NULL)
		upper = strstr(strsep(&upper, "\n"), ",upperdir=/");
	if (upper == NULL)
		return NULL;
	upper += strlen(",upperdir=");
	if (symlink(strsep(&upper, ", "), arena_printf(a, "%s/layer", at->bundle)) != 0 &&
	    errno != EEXIST)
		return err_errno(errno, "cannot make a link in %s", at->bundle);
	return NULL;
}

/* [fields: unchecked] */
static void on_details(struct cri_task *t, void *response, struct err *e)
{
	const Cri__ContainerStatusResponse *r = response;

	if (e == NULL && cri_is_watched(t->cri, t->id)) {
		const struct value info = cri_read_info(&t->a, r->info, r->n_info, "info");
		const int pid = (int)value_integer(value_get(&info, "pid"));
		scoped_err struct err *failure = pid > 0 ? note_process(&t->a, t->data, pid) : NULL;

		if (failure != NULL)
			log_warn("a container may lack statistics or port forwarding",
				 LOG_ERR(failure));
	}
	on_inspected(t, response, e);
}

void cri_watch(struct runtime *r, struct runtime_watch *owner, const struct runtime_container *c)
{
	struct cri_task *t = cri_task_new(cri_of(r), NULL, c->id);
	struct watch *w = NEW(struct watch);
	Cri__Id request = CRI__ID__INIT;
	struct places at;

	w->owner = owner;
	w->id = request.id = mem_strdup(c->id);
	owner->internal = w;
	list_push_back(&t->cri->watches, &w->link);
	if (c->sandbox_dir == NULL) { /* A reader of the log watches it. */
		cri_ask(t, CRI_CONTAINER_STATUS, &request, on_inspected);
		return;
	}
	at = (struct places){ arena_strdup(&t->a, c->bundle), arena_strdup(&t->a, c->sandbox_dir) };
	t->data = arena_dup(&t->a, &at, sizeof(at));
	request.verbose = true;
	cri_ask(t, CRI_CONTAINER_STATUS, &request, on_details);
}

void cri_unwatch(struct runtime *r, struct runtime_watch *owner)
{
	struct watch *w = owner->internal;

	if (w == NULL)
		return;
	owner->internal = NULL;
	list_remove(&w->link);
	free(w->id);
	free(w);
}

static void on_containers(struct cri_task *t, void *response, struct err *e)
{
	cri_pause(t, RELIST_MS, e, cri_relist);
	if (e == NULL || e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT)
		cri_set_down(t->cri, e != NULL);
	if (e != NULL)
		return;
	t->cri->listed_ms = loop_now_ms(t->cri->config.loop);
	LIST_FOR(link, &t->cri->watches) {
		const char *id = container_of(link, struct watch, link)->id;
		const Cri__Container *found = find_container(response, id);

		if (found == NULL || found->state != CRI__CONTAINER_STATE__RUNNING)
			cri_inspect(t->cri, id);
	}
}

static void on_sandboxes(struct cri_task *t, void *response, struct err *e)
{
	if (e == NULL)
		cri_sandboxes_compare(t->cri, response);
	err_free(e);
	cri_ask(t, CRI_LIST_CONTAINERS,
		cri_select_containers(&t->a, CRI_LABEL_NODE, t->cri->config.node), on_containers);
}

void cri_relist(struct cri_task *t, void *response, struct err *e)
{
	err_free(e); /* The Node's condition reports a runtime that is down. */
	arena_reset(&t->a);
	if (t->cri->sandboxes.count == 0 && list_empty(&t->cri->watches) && !t->cri->base.is_down &&
	    loop_now_ms(t->cri->config.loop) - t->cri->listed_ms < IDLE_RELIST_MS) {
		cri_pause(t, RELIST_MS, NULL, cri_relist);
		return;
	}
	cri_ask(t, CRI_LIST_SANDBOXES, cri_select_sandboxes(&t->a, t->cri->config.node),
		on_sandboxes);
}
