/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: pulls the images that a container needs: its own, then those of the image volumes that it
 * mounts (KEP-4639).
 *
 *   own image -> (image of a volume -> mounted, once for the pod) ... -> container_pulled
 *
 * Root file systems of image volumes stay mounted until the pod's volumes are torn down
 * (sandbox_flow.c). If any of the images cannot be pulled, the container waits with that reason.
 */
#include "agent/pod/confine/confine.h"
#include "agent/pod/container_start.h"
#include "api/machinery/timestamp.h"
#include "base/cause/cause.h"

#define RETRY_MS      (10 * 1000)
#define PULL_RETRY_MS 2000

struct image_look {
	struct pod_image_request request;
	struct pod_worker *worker;
	struct container_run *run; /* NULL: canceled. */
	struct pod_tree *tree;
	struct arena a;
};

static struct pod_worker *worker_of(const struct container_start *s)
{
	return s->c->worker;
}

static struct pod_images *container_store(const struct pod_worker *w)
{
	const struct pods_config *config = &w->pods->config;

	return runtime_is_cri(config->runtime) ? config->runtime->images : config->images;
}

/* Image volumes are in the agent's own store with every runtime. */
static struct pod_images *choose_store(const struct container_start *s,
				       const struct pod_image_request *r)
{
	return r == &s->image ? container_store(worker_of(s)) : worker_of(s)->pods->config.images;
}

static void request_image(struct container_start *s, struct pod_image_request *r)
{
	struct pods *pods = worker_of(s)->pods;
	struct pod_images *store = choose_store(s, r);

	s->began_ms = loop_now_ms(pods->config.loop);
	store->ops->ensure(store, r);
}

/* Takes ownership of e. */
static void record_pull_failure(struct container_start *s, const struct pod_image_request *r,
				struct err *e)
{
	struct pod_container *c = pod_worker_container(s->c);
	struct pod_worker *w = worker_of(s);
	const char *reason = r->reason != NULL ? r->reason : "ErrImagePull";
	bool registry_failed = strcmp(reason, "ErrImagePull") == 0;
	const struct cause *cause = e->code == ERR_NO_SPACE ? CAUSE(DiskFull) : e->cause;

	s->c->pull_cause = cause;
	if (registry_failed)
		pod_worker_warn(w, c, cause, "Failed", "Failed to pull image \"%s\": %s", r->image,
				e->message);
	else if (strcmp(reason, "ErrImageNeverPull") == 0)
		pod_worker_event(w, c, EVENT_WARNING, "ErrImageNeverPull", "%s", e->message);
	else
		pod_worker_event(w, c, EVENT_WARNING, "InspectFailed", "%s", e->message);
	pod_worker_warn(w, c, cause, "Failed", "Error: %s", reason);
	record_set(&c->waiting_reason, reason);
	record_set(&c->waiting_message, e->message);
	if (registry_failed) {
		pull_failed(c, pod_worker_now(w));
		s->c->awaits_image = r == &s->image;
		c->retry_ms = pod_worker_now(w) + PULL_RETRY_MS;
	} else
		c->retry_ms = pod_worker_now(w) + RETRY_MS;
	err_free(e);
	container_start_undo(s);
}

/* Returns false if the start was canceled or the image cannot be pulled; s is freed then. Takes
 * ownership of e. */
static bool check_image(struct container_start *s, const struct pod_image_request *r, struct err *e)
{
	if (container_start_abandoned(s)) {
		err_free(e);
		return false;
	}
	if (e == NULL)
		return true;
	record_pull_failure(s, r, e);
	return false;
}

/* The event is about the container, or about the pod (c NULL) for an image volume. */
static void emit_pulling(struct container_start *s, const struct pod_container *c,
			 const struct pod_image_request *r)
{
	if (!pod_worker_closing(worker_of(s)))
		pod_worker_event(worker_of(s), c, EVENT_NORMAL, "Pulling", "Pulling image \"%s\"",
				 r->image);
}

static void emit_pulled(struct container_start *s, const struct pod_container *c,
			const struct pod_image_request *r)
{
	struct pod_worker *w = worker_of(s);
	uint64_t now_ms = loop_now_ms(w->pods->config.loop);
	char took[TIMESTAMP_TEXT_MAX];

	duration_format((int64_t)(now_ms - s->began_ms) * INT64_C(1000000), took);
	if (r->pulled && r->holder != NULL)
		pod_worker_event(w, c, EVENT_NORMAL, "Pulled",
				 "Successfully pulled image \"%s\" from node %s in %s, since its "
				 "registry is unavailable. Image size: %lld bytes.",
				 r->image, r->holder, took, (long long)r->size_bytes);
	else if (r->pulled)
		pod_worker_event(w, c, EVENT_NORMAL, "Pulled",
				 "Successfully pulled image \"%s\" in %s (%s including waiting). "
				 "Image size: %lld bytes.",
				 r->image, took, took, (long long)r->size_bytes);
	else
		pod_worker_event(w, c, EVENT_NORMAL, "Pulled",
				 "Container image \"%s\" already present on machine and can be "
				 "accessed by the pod",
				 r->image);
}

/* ---- Image volumes ---- */

const char *container_image_volume(const struct container_start *s, const char *name)
{
	for (size_t i = 0; i < s->image_volume_count; i++)
		if (strcmp(s->image_volumes[i].name, name) == 0)
			return s->image_volumes[i].rootfs;
	return NULL;
}

/* The `image` source of the pod's volume with that name; NULL: it has another source. */
static const struct value *find_volume_image(const struct value *pod, const char *name)
{
	VALUE_FOR(item, value_path(pod, "spec.volumes"))
		if (value_is(value_get(item, "name"), name))
			return value_get(item, "image");
	return NULL;
}

static void mount_next_volume(struct container_start *s);

static void on_volume_mounted(struct pod_rootfs_request *r, struct err *e)
{
	struct container_start *s = container_of(r, struct container_start, volume_rootfs);
	POD_WORK(s->c->worker);

	if (e != NULL) {
		container_start_fail(s, "CreateContainerError", e);
		return;
	}
	s->image_volumes[s->image_volume_count++].rootfs = arena_strdup(&s->a, r->rootfs);
	if (!container_start_abandoned(s))
		mount_next_volume(s);
}

static void on_volume_image(struct pod_image_request *r, struct err *e)
{
	struct container_start *s = container_of(r, struct container_start, volume_image);
	POD_WORK(s->c->worker);
	struct pod_images *i = worker_of(s)->pods->config.images;
	const char *name = s->image_volumes[s->image_volume_count].name;

	if (!check_image(s, r, e))
		return;
	emit_pulled(s, NULL, r);
	s->volume_rootfs = (struct pod_rootfs_request){
		.is_volatile = true,
		.done = on_volume_mounted,
		.image_id = arena_strdup(&s->a, r->image_id),
		.container_id = pod_image_volume_id(&s->a, worker_of(s), name),
		.idmap = confine_idmap(&s->a, worker_of(s)),
	};
	i->ops->mount(i, &s->volume_rootfs);
}

static void on_volume_pulling(struct pod_image_request *r)
{
	emit_pulling(container_of(r, struct container_start, volume_image), NULL, r);
}

static void mount_next_volume(struct container_start *s)
{
	const struct value *mounts = value_get(s->spec, "volumeMounts");

	while (s->next_mount < value_count(mounts)) {
		const struct value *mount = value_at(mounts, s->next_mount++);
		const char *name = value_get_cstr(&s->a, mount, "name");
		const struct value *image = find_volume_image(&s->tree->pod, name);

		if (image == NULL || container_image_volume(s, name) != NULL)
			continue;
		s->image_volumes[s->image_volume_count].name = name;
		s->volume_image = (struct pod_image_request){
			.done = on_volume_image,
			.on_pulling = on_volume_pulling,
			.pod = &s->tree->pod,
			.image = value_get_cstr(&s->a, image, "reference"),
			.policy = value_get_cstr(&s->a, image, "pullPolicy"),
		};
		request_image(s, &s->volume_image);
		return;
	}
	container_pulled(s);
}

/* ---- The container's own image ---- */

static void on_pulling(struct pod_image_request *r)
{
	struct container_start *s = container_of(r, struct container_start, image);
	POD_WORK(s->c->worker);

	emit_pulling(s, pod_worker_container(s->c), r);
}

static void on_image(struct pod_image_request *r, struct err *e)
{
	struct container_start *s = container_of(r, struct container_start, image);
	POD_WORK(s->c->worker);
	struct pod_container *c = pod_worker_container(s->c);

	if (!check_image(s, r, e))
		return;
	r->image_ref = arena_strdup(&s->a, r->image_ref);
	r->image_id = arena_strdup(&s->a, r->image_id);
	r->runtime_id = arena_strdup(&s->a, r->runtime_id ?: "");
	r->user = arena_strdup(&s->a, r->user ?: "");
	emit_pulled(s, c, r);
	mount_next_volume(s);
}

void container_pull(struct container_start *s)
{
	size_t mounts = value_count(value_get(s->spec, "volumeMounts"));

	s->image_volumes = arena_zalloc(&s->a, (mounts + 1) * sizeof(*s->image_volumes));
	s->image = (struct pod_image_request){
		.done = on_image,
		.on_pulling = on_pulling,
		.pod = &s->tree->pod,
		.image = value_get_cstr(&s->a, s->spec, "image"),
		.policy = value_get_cstr(&s->a, s->spec, "imagePullPolicy"),
	};
	request_image(s, &s->image);
}

void container_pull_cancel(struct container_start *s)
{
	struct pod_images *i = worker_of(s)->pods->config.images, *own = choose_store(s, &s->image);

	/* At most one of them is in progress. */
	own->ops->cancel(own, &s->image);
	i->ops->cancel(i, &s->volume_image);
}

/* ---- During a back-off ---- */

static void on_looked(struct pod_image_request *r, struct err *e)
{
	struct image_look *look = container_of(r, struct image_look, request);
	struct pod_worker *w = look->worker;
	POD_WORK(w);

	if (look->run != NULL) {
		look->run->look = NULL;
		if (e == NULL && !pod_worker_closing(w)) {
			look->run->awaits_image = false;
			pod_worker_container(look->run)->pull_delay_ms = 0;
			pod_worker_changed(w);
		}
	}
	err_free(e);
	pod_tree_unref(look->tree);
	arena_deinit(&look->a);
	free(look);
	pod_worker_release(w);
}

void container_look_for_image(struct container_run *run)
{
	struct pod_worker *w = run->worker;
	const struct value *spec = pod_worker_container(run)->spec;
	struct pod_images *store = container_store(w);
	struct image_look *look;

	if (!run->awaits_image || run->look != NULL)
		return;
	pod_worker_hold(w);
	run->look = look = NEW(struct image_look);
	look->worker = w;
	look->run = run;
	look->tree = pod_tree_ref(w->tree);
	arena_init(&look->a, 256);
	look->request = (struct pod_image_request){
		.done = on_looked,
		.pod = &look->tree->pod,
		.image = value_get_cstr(&look->a, spec, "image"),
		.policy = value_get_cstr(&look->a, spec, "imagePullPolicy"),
		.only_present = true,
	};
	store->ops->ensure(store, &look->request);
}

void container_look_cancel(struct container_run *run)
{
	struct image_look *look = run->look;

	if (look == NULL)
		return;
	look->run = NULL;
	run->look = NULL;
	container_store(run->worker)->ops->cancel(container_store(run->worker), &look->request);
}
