/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: opens and closes the CRI back end, and follows the runtime's conditions and features. */
#include <stdio.h>

#define LOG_COMPONENT "cri"
#include "agent/runtime/cri/cri_impl.h"
#include "base/log.h"

#define READY_POLL_MS     5000 /* As kubelet. */
#define NOT_READY_POLL_MS 1000
#define UNLISTED_MAX_MS   180000 /* As kubelet's "PLEG is not healthy". */

static const struct runtime_ops runtime_ops = {
	.sandbox_create = cri_sandbox_create,
	.sandbox_remove = cri_sandbox_remove,
	.sandbox_exists = cri_sandbox_exists,
	.create = cri_create,
	.start = cri_start,
	.remove = cri_remove,
	.signal = cri_signal,
	.status = cri_status,
	.find_pods = cri_find_pods,
	.find_latest = cri_find_latest,
	.watch = cri_watch,
	.unwatch = cri_unwatch,
	.exec = cri_exec,
	.exec_cancel = cri_exec_cancel,
	.stats = cri_stats,
	.disks = cri_disks,
	.cgroup_set = cri_cgroup_set,
	.cgroup_set_share = cri_cgroup_set_share,
	.cgroup_protect = cri_cgroup_protect,
	.cgroup_remove = cri_cgroup_remove,
	.leave_unit = cri_leave_unit,
	.log_reopen = cri_log_reopen,
	.set_cpus = cri_set_cpus,
	.stream = cri_stream,
	.cgroup_path = cri_locate_cgroup,
	.reclaim_images = cri_reclaim_images,
};
static const struct pod_image_ops image_ops = { .ensure = cri_ensure_image,
						.cancel = cri_cancel_image };

/* ---- Status ---- */

static int compare_handlers(const void *a, const void *b)
{
	return strcmp(((const struct runtime_handler *)a)->name,
		      ((const struct runtime_handler *)b)->name);
}

static void take_features(struct runtime_features *f, const Cri__StatusResponse *r)
{
	f->strict_groups = r->features != NULL && r->features->supplemental_groups_policy;
	f->handler_count = min(r->n_handlers, ARRAY_SIZE(f->handlers));
	for (size_t i = 0; i < f->handler_count; i++) {
		const Cri__HandlerFeatures *has = r->handlers[i]->features;
		struct runtime_handler *h = &f->handlers[i];

		snprintf(h->name, sizeof(h->name), "%s", r->handlers[i]->name);
		h->recursive_read_only = has != NULL && has->recursive_read_only_mounts;
		h->user_namespaces = has != NULL && has->user_namespaces;
	}
	qsort(f->handlers, f->handler_count, sizeof(f->handlers[0]), compare_handlers);
}

static char *describe_conditions(const Cri__Conditions *list)
{
	for (size_t i = 0; list != NULL && i < list->n_conditions; i++) {
		const Cri__Condition *c = list->conditions[i];
		const bool of_network = strcmp(c->type, "NetworkReady") == 0;

		if (!c->status && (of_network || strcmp(c->type, "RuntimeReady") == 0))
			return mem_printf("container runtime %snot ready: %s=false reason:%.200s "
					  "message:%.1000s",
					  of_network ? "network " : "", c->type, c->reason,
					  c->message);
	}
	return NULL;
}

void cri_take_status(struct cri *c, const Cri__StatusResponse *r, struct err *e)
{
	scoped_free char *before = c->not_ready;

	if (e == NULL)
		take_features(&c->base.features, r);
	c->not_ready = e != NULL ? mem_printf("container runtime is down: %s", e->message)
				 : describe_conditions(r->status);
	err_free(e);
	if (c->not_ready == NULL && loop_now_ms(c->config.loop) - c->listed_ms > UNLISTED_MAX_MS)
		c->not_ready = mem_strdup("container runtime does not list its containers");
	if (strcmp(before ?: "", c->not_ready ?: "") != 0) {
		log_info("the state of the runtime has changed",
			 LOG_STR("state", c->not_ready ?: "ready"));
		c->config.on_change(c->config.data);
	}
}

void cri_announce_change(struct cri *c)
{
	if (c->base.observer != NULL)
		c->base.observer->on_change(c->base.observer);
}

void cri_set_down(struct cri *c, bool is_down)
{
	if (c->base.is_down == is_down)
		return;
	c->base.is_down = is_down;
	/* A signal must not arrive before the preStop hook of the stop that is repeated. */
	LIST_FOR(link, &c->tasks) {
		struct cri_task *t = container_of(link, struct cri_task, link);

		if (is_down && t->method == CRI_STOP)
			cri_task_cancel(t);
	}
	cri_announce_change(c);
}

static cri_step poll_status;

static void on_status(struct cri_task *t, void *response, struct err *e)
{
	cri_take_status(t->cri, response, e);
	cri_pause(t, t->cri->not_ready != NULL ? NOT_READY_POLL_MS : READY_POLL_MS, NULL,
		  poll_status);
}

static void poll_status(struct cri_task *t, void *response, struct err *e)
{
	cri_ask(t, CRI_STATUS, NULL, on_status);
}

const char *cri_not_ready(const struct cri *c)
{
	return c->not_ready;
}

/* ---- Open and close ---- */

struct err *cri_read_version(struct arena *a, const char *socket, const char **ret)
{
	Cri__VersionResponse *r = NULL;
	struct err *e;

	if (socket[0] != '/')
		return err_new(ERR_BAD_REQUEST, "unix:// must be followed by an absolute path, as "
						"in unix:///run/containerd/containerd.sock");
	e = cri_ask_now(a, socket, CRI_VERSION, NULL, &r);
	if (e != NULL && e->code == ERR_UNIMPLEMENTED)
		return err_wrap(e,
				"%s does not serve CRI v1 (see disabled_plugins in containerd's "
				"configuration)",
				socket);
	TRY(err_wrap(e, "no container runtime answers at %s", socket));
	*ret = arena_printf(a, "%s://%s", r->runtime_name,
			    r->runtime_version + (r->runtime_version[0] == 'v'));
	return NULL;
}

/* containerd before 2.0 tells its driver only in its configuration. [fields: unchecked] */
static struct err *read_cgroup_driver(struct cri *c, struct arena *a, const struct value *config)
{
	const struct value *runtime =
		value_get_key(value_path(config, "containerd.runtimes"),
			      value_bytes(value_path(config, "containerd.defaultRuntimeName")));
	Cri__RuntimeConfigResponse *r = NULL;
	struct err *e = cri_ask_now(a, c->config.socket, CRI_RUNTIME_CONFIG, NULL, &r);

	if (e != NULL && (e->code != ERR_UNIMPLEMENTED || runtime == NULL))
		return err_wrap(e, "%s does not tell its cgroup driver", c->peer.version);
	err_free(e);
	c->peer.systemd = r != NULL && r->on_linux != NULL
				  ? r->on_linux->cgroup_driver == CRI__CGROUP_DRIVER__SYSTEMD
				  : value_true(value_path(runtime, "options.SystemdCgroup"));
	if (c->peer.systemd && !c->cgroups.v2)
		return err_new(
			ERR_UNIMPLEMENTED,
			"%s uses the cgroup driver systemd, for which Tripod needs cgroup v2",
			c->peer.version);
	return NULL;
}

/* [fields: unchecked] */
static struct err *read_settings(struct cri *c, struct arena *a)
{
	Cri__StatusRequest request = CRI__STATUS_REQUEST__INIT;
	Cri__StatusResponse *status = NULL;
	Cri__Filesystems *disks = NULL;
	scoped_err struct err *unnamed = NULL;
	struct image_ref pause;
	struct value config;

	request.verbose = true;
	TRY(cri_ask_now(a, c->config.socket, CRI_STATUS, &request, &status));
	take_features(&c->base.features, status);
	c->not_ready = describe_conditions(status->status);
	config = cri_read_info(a, status->info, status->n_info, "config");
	unnamed = image_ref_parse(&c->arena, value_get_cstr(&c->arena, &config, "sandboxImage"),
				  &pause);
	c->sandbox_image = unnamed == NULL ? pause.name : "";
	TRY(cri_ask_now(&c->arena, c->config.socket, CRI_FILESYSTEMS, NULL, &disks));
	if (disks->n_of_images == 0 || disks->of_images[0]->id == NULL)
		return err_new(ERR_PROTOCOL, "%s does not tell where its images are",
			       c->peer.version);
	c->base.image_dir = disks->of_images[0]->id->mountpoint;
	return read_cgroup_driver(c, a, &config);
}

static struct err *read_runtime(struct cri *c)
{
	const struct cri_config *config = &c->config;
	Cri__Sandboxes *list = NULL;
	scoped_arena a = { 0 };

	TRY(cgroup_layout_read(&c->cgroups));
	TRY(cri_read_version(&c->arena, config->socket, &c->peer.version));
	c->base.version = c->peer.version;
	TRY(read_settings(c, &a));
	TRY(cri_ask_now(&c->arena, config->socket, CRI_LIST_CONTAINERS,
			cri_select_containers(&a, CRI_LABEL_NODE, config->node), &c->adopted));
	TRY(cri_ask_now(&a, config->socket, CRI_LIST_SANDBOXES,
			cri_select_sandboxes(&a, config->node), &list));
	cri_sandboxes_adopt(c, list);
	return NULL;
}

static void cri_free(struct cri *c)
{
	struct bytes key;
	void *entry;

	for (size_t pos = 0; map_next(&c->sandboxes, &pos, &key, &entry); pos = 0)
		cri_sandbox_note(c, ((struct cri_sandbox *)entry)->uid, NULL);
	for (size_t pos = 0; map_next(&c->image_uses, &pos, &key, &entry);)
		free(entry);
	map_deinit(&c->sandboxes);
	map_deinit(&c->image_uses);
	arena_deinit(&c->image_arena);
	arena_deinit(&c->arena);
	free(c->not_ready);
	free(c);
}

struct err *cri_open(const struct cri_config *config, struct cri **ret)
{
	struct cri *c = NEW(struct cri);
	struct err *e;

	c->base = (struct runtime){ .ops = &runtime_ops, .confines = true, .images = &c->images };
	c->images.ops = &image_ops;
	c->config = *config;
	c->peer = (struct cri_peer){ .node = config->node, .features = &c->base.features };
	list_init(&c->tasks);
	list_init(&c->calls);
	list_init(&c->watches);
	e = read_runtime(c);
	if (e != NULL) {
		cri_free(c);
		return e;
	}
	log_info("using a CRI runtime; Tripod's mirrors and imported images apply only to image "
		 "volumes",
		 LOG_STR("runtime", c->peer.version),
		 LOG_STR("cgroup_driver", c->peer.systemd ? "systemd" : "cgroupfs"));
	c->listed_ms = loop_now_ms(config->loop);
	poll_status(cri_task_new(c, NULL, NULL), NULL, NULL);
	cri_relist(cri_task_new(c, NULL, NULL), NULL, NULL);
	cri_refresh_images(c);
	*ret = c;
	return NULL;
}

static void on_tasks_ended(struct loop_timer *timer)
{
	struct cri *c = container_of(timer, struct cri, end);
	const struct closing closing = c->closing;

	cri_free(c);
	closing_end(closing);
}

void cri_close(struct cri *c, void (*closed)(void *data), void *data)
{
	closing_begin(&c->closing, closed, data);
	loop_timer_init(&c->end, c->config.loop, on_tasks_ended);
	cri_tasks_cancel(c);
}

struct runtime *cri_runtime(struct cri *c)
{
	return &c->base;
}

void cri_set_store(struct cri *c, struct pod_images *store, cri_credentials_fn *find)
{
	c->find_credentials = find;
	c->store = store;
}
