/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: GET /stats/summary.
 *
 *   request -> (a summary is in progress: wait) -> list running containers -> measure (pool)
 *     -> answer all waiting requests
 *
 * Only one summary is computed at a time, for all clients. It reuses values of the previous one
 * that are still recent. A request that needs disk usage waits for the next summary if the current
 * one does not include it.
 */
#include "agent/runtime/oci_spec.h"
#include "agent/server/server_impl.h"
#include "agent/server/summary.h"
#include "agent/storage/volume/volume.h"
#include "api/machinery/metadata.h"
#include "base/array.h"

#define LAYERS_MS 60000

struct request {
	struct server_stream stream;
	struct list link;
	struct http_exchange *x; /* NULL: disconnected. */
	bool only;
};

struct summaries {
	struct agent_server *server;
	struct list waiting;
	uint64_t layers_ms; /* When summary_add_layers may have them counted again. */
	struct loop_job job;
	struct summary *now, *before; /* now: the summary being measured. */
};

/* ---- listing pods ---- */

static void add_pod(void *data, const struct value *pod, const struct value *status,
		    const char *cgroup)
{
	struct summary *s = data;
	struct summary_pod *p = &s->pods[s->pod_count];
	struct arena *a = &s->a;

	/* Init containers run in the phase Pending. */
	if (!value_is(value_get(status, "phase"), "Running") &&
	    !(s->devices && value_is(value_get(status, "phase"), "Pending")))
		return;
	s->pod_count++;
	p->object = pod;
	p->ns = metadata_namespace(a, pod);
	p->name = metadata_name(a, pod);
	p->uid = metadata_uid(a, pod);
	p->started = value_get_cstr(a, status, "startTime");
	p->volumes_dir = arena_printf(a, "%s/pods/%s/volumes", s->dir, p->uid);
	p->use.cgroup = arena_strdup(a, cgroup);
	p->container_capacity = value_count(value_path(pod, "spec.containers")) +
				value_count(value_path(pod, "spec.initContainers")) +
				value_count(value_path(pod, "spec.ephemeralContainers"));
	p->containers = arena_zalloc(a, (p->container_capacity + 1) * sizeof(*p->containers));
}

static const struct value *find_spec(const struct value *pod, const char *name)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_path(pod, lists[l]);

		for (size_t i = 0; i < value_count(list); i++)
			if (value_is(value_get(value_at(list, i), "name"), name))
				return value_at(list, i);
	}
	return NULL;
}

static void add_container(void *data, const struct pod_container_view *view)
{
	struct summary *s = data;
	struct summary_pod *p = NULL;
	struct summary_container *c;
	char *logs;

	for (size_t i = 0; i < s->pod_count && p == NULL; i++)
		if (strcmp(s->pods[i].uid, view->pod_uid) == 0)
			p = &s->pods[i];
	if (p == NULL || !view->running || p->container_count == p->container_capacity)
		return;
	c = &p->containers[p->container_count++];
	c->name = arena_strdup(&s->a, view->name);
	c->id = arena_strdup(&s->a, view->id);
	c->image = arena_strdup(&s->a, view->image);
	c->started_ms = view->started_ms;
	c->limits = oci_container_limits(p->object, find_spec(p->object, view->name));
	c->use.cgroup = arena_strdup(&s->a, view->cgroup);
	c->layer.path = arena_strdup(&s->a, view->layer);
	c->layer.bundle = arena_strdup(&s->a, view->bundle);
	logs = arena_strdup(&s->a, view->log_path);
	if (logs[0] != '\0')
		*strrchr(logs, '/') = '\0';
	c->logs.path = logs;
	/* "": the node's network. */
	if (view->netns != NULL && view->netns[0] != '\0')
		p->pidfile = arena_printf(&s->a, "%s/pidfile", view->bundle);
}

static void add_claim(void *data, const struct volume_usage *u)
{
	struct summary *s = data;
	struct summary_pod *p = NULL;

	for (size_t i = 0; i < s->pod_count && p == NULL; i++)
		if (strcmp(s->pods[i].uid, u->pod) == 0)
			p = &s->pods[i];
	if (p == NULL)
		return;
	ARENA_GROW(&s->a, p->claims, p->claim_count, p->claim_capacity);
	p->claims[p->claim_count++] =
		(struct summary_claim){ .volume = arena_strdup(&s->a, u->volume),
					.claim = arena_strdup(&s->a, u->claim),
					.space = u->space,
					.has_health = u->has_health,
					.is_abnormal = u->is_abnormal };
}

/* ---- measuring ---- */

static void measure_work(struct loop_job *job)
{
	struct summaries *all = container_of(job, struct summaries, job);

	summary_measure(all->now, all->before, all->server->config.runtime);
}

struct summary *summary_list(const struct agent_server *server, bool disks, bool devices)
{
	const struct agent_server_config *c = &server->config;
	struct summary *s = NEW(struct summary);

	arena_init(&s->a, 65536);
	s->node_name = c->node_name;
	s->dir = c->dir;
	s->disks = disks;
	s->devices = devices;
	s->now_ms = loop_wall_ms(c->loop);
	s->pods = arena_zalloc(&s->a, (agent_pods_count(c->pods) + 1) * sizeof(*s->pods));
	agent_pods_each_pod(c->pods, add_pod, s);
	agent_pods_each(c->pods, add_container, s);
	for (struct summary_pod *p = s->pods; p < s->pods + s->pod_count; p++)
		for (size_t i = 0; i < p->container_count; i++)
			p->containers[i].oom_kills =
				agent_pods_oom_kills(c->pods, p->uid, p->containers[i].name);
	if (c->volumes != NULL && disks)
		volumes_each_usage(c->volumes, add_claim, s);
	return s;
}

static void on_measured(struct loop_job *job);

static void begin_summary(struct summaries *all, bool disks)
{
	const struct agent_server_config *c = &all->server->config;

	all->now = summary_list(all->server, disks, false);
	all->now->system.pods.cgroup = c->cgroup;
	if (c->counter != NULL)
		worker_submit(c->counter, &all->job, measure_work, on_measured);
	else
		loop_job_submit(c->loop, &all->job, measure_work, on_measured);
}

static void send_summary(struct request *r, const struct summary *s)
{
	struct http_exchange *x = r->x;
	scoped_buf text = { 0 };

	if (x == NULL)
		return;
	r->x = NULL;
	x->data = NULL;
	x->ops = NULL;
	summary_write(s, r->only, &text);
	http_reply(x, 200, "application/json", buf_bytes(&text));
}

static void on_measured(struct loop_job *job)
{
	struct summaries *all = container_of(job, struct summaries, job);
	struct agent_server *server = all->server;
	struct summary *s = all->now;
	struct list done;
	bool more = false;

	summary_free(all->before);
	all->before = s;
	all->now = NULL;
	list_init(&done);
	LIST_FOR_SAFE(link, &all->waiting) {
		struct request *r = container_of(link, struct request, link);

		if (r->x != NULL && !r->only && !s->disks) {
			more = true;
			continue;
		}
		send_summary(r, s);
		list_remove(link);
		list_push_back(&done, link);
	}
	if (more)
		begin_summary(all, true);
	/* The server may be freed with its last request. */
	LIST_FOR_SAFE(link, &done) {
		struct request *r = container_of(link, struct request, link);

		server_stream_end(server, &r->stream);
		free(r);
	}
}

/* ---- requests ---- */

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct request *r = x->data;

	if (r != NULL)
		r->x = NULL;
}

static void on_abort(struct server_stream *stream)
{
	struct request *r = container_of(stream, struct request, stream);

	if (r->x == NULL)
		return;
	r->x->data = NULL;
	http_abort(r->x);
	r->x = NULL;
}

void server_summary(struct agent_server *s, struct http_exchange *x, const struct server_target *t)
{
	static const struct http_ops ops = { .on_done = on_done };
	struct summaries *all = s->summaries;
	struct request *r;

	if (strcmp(t->parts[1], "summary") != 0) {
		server_fail(x, err_new(ERR_NOT_FOUND, "404 page not found"));
		return;
	}
	r = NEW(struct request);
	r->x = x;
	r->only = server_target_flag(t, "only_cpu_and_memory");
	r->stream.abort = on_abort;
	x->ops = &ops;
	x->data = r;
	server_stream_begin(s, &r->stream);
	list_push_back(&all->waiting, &r->link);
	if (all->now == NULL)
		begin_summary(all, !r->only);
}

/* A scrape does not wait for that, since counting files can take longer than Prometheus waits. */
void summary_add_layers(struct agent_server *server, struct summary *s)
{
	struct summaries *all = server->summaries;
	uint64_t now_ms = loop_now_ms(server->config.loop);
	struct request *r;

	for (size_t i = 0; all->before != NULL && i < s->pod_count; i++) {
		for (size_t k = 0; k < s->pods[i].container_count; k++) {
			struct summary_tree *layer = &s->pods[i].containers[k].layer;
			const struct summary_tree *was =
				map_get(&all->before->trees, BYTES_STR(layer->path));

			if (was == NULL)
				continue;
			layer->at_ms = was->at_ms;
			layer->usage = was->usage;
		}
	}
	if (all->now != NULL || now_ms < all->layers_ms)
		return;
	all->layers_ms = now_ms + LAYERS_MS;
	r = NEW(struct request); /* Without a client; it keeps the server open. */
	r->stream.abort = on_abort;
	server_stream_begin(server, &r->stream);
	list_push_back(&all->waiting, &r->link);
	begin_summary(all, true);
}

struct summaries *summaries_new(struct agent_server *s)
{
	struct summaries *all = NEW(struct summaries);

	all->server = s;
	list_init(&all->waiting);
	return all;
}

void summaries_free(struct summaries *all)
{
	summary_free(all->before);
	free(all);
}
