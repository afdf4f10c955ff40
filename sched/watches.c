/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one watch for each kind. Objects are decoded into an arena that is reused. The server
 * filters out finished pods.
 */
#define LOG_COMPONENT "sched"
#include "api/client/cache_row.h"
#include "sched/sched_impl.h"

#include "api/machinery/codec/projection.h"
#include "base/log.h"

static const struct {
	const char *group, *resource, *fields;
} kinds[WATCH_COUNT] = {
	[OBJECT_CLAIM] = { "", "persistentvolumeclaims", NULL },
	[OBJECT_VOLUME] = { "", "persistentvolumes", NULL },
	[OBJECT_CLASS] = { "storage.k8s.io", "storageclasses", NULL },
	[OBJECT_CAPACITY] = { "storage.k8s.io", "csistoragecapacities", NULL },
	[OBJECT_DRIVER] = { "storage.k8s.io", "csidrivers", NULL },
	[OBJECT_CSI_NODE] = { "storage.k8s.io", "csinodes", NULL },
	[OBJECT_ATTACHMENT] = { "storage.k8s.io", "volumeattachments", NULL },
	[OBJECT_BUDGET] = { "policy", "poddisruptionbudgets", NULL },
	[OBJECT_NAMESPACE] = { "", "namespaces", NULL },
	[OBJECT_SERVICE] = { "", "services", NULL },
	[OBJECT_REPLICA_SET] = { "apps", "replicasets", NULL },
	[OBJECT_STATEFUL_SET] = { "apps", "statefulsets", NULL },
	[OBJECT_REPLICATION_CONTROLLER] = { "", "replicationcontrollers", NULL },
	[OBJECT_DEVICE_CLAIM] = { "resource.k8s.io", "resourceclaims", NULL },
	[OBJECT_DEVICE_CLASS] = { "resource.k8s.io", "deviceclasses", NULL },
	[OBJECT_DEVICE_SLICE] = { "resource.k8s.io", "resourceslices", NULL },
	[OBJECT_DEVICE_RULE] = { "resource.k8s.io", "devicetaintrules", NULL },
	[WATCH_PODS] = { "", "pods", "status.phase!=Succeeded,status.phase!=Failed" },
	[WATCH_NODES] = { "", "nodes", NULL },
};

/* Usual fields of a pod that sched_pod_new does not read. Every master decodes every pod. */
static const char *const unread_of_pods[] = {
	"metadata.annotations",
	"metadata.creationTimestamp",
	"metadata.managedFields",
	"spec.containers.args",
	"spec.containers.command",
	"spec.containers.env",
	"spec.containers.imagePullPolicy",
	"spec.containers.livenessProbe",
	"spec.containers.readinessProbe",
	"spec.containers.securityContext",
	"spec.containers.terminationMessagePath",
	"spec.containers.terminationMessagePolicy",
	"spec.containers.volumeMounts",
	"spec.dnsPolicy",
	"spec.enableServiceLinks",
	"spec.restartPolicy",
	"spec.securityContext",
	"spec.serviceAccount",
	"spec.serviceAccountName",
	"spec.terminationGracePeriodSeconds",
	"spec.tolerations.tolerationSeconds",
	"spec.volumes.projected",
	"status.conditions.lastProbeTime",
	"status.conditions.lastTransitionTime",
	"status.containerStatuses.lastState",
	"status.containerStatuses.state",
	"status.containerStatuses.user",
	"status.containerStatuses.volumeMounts",
	"status.hostIPs",
	"status.podIPs",
	NULL,
};

static struct undecodable *get_undecodable(struct sched *s, int kind)
{
	if (kind == WATCH_PODS)
		return &s->cache.undecodable_pods;
	return kind == WATCH_NODES ? &s->cache.undecodable_nodes : &s->cache.undecodable[kind];
}

static void on_begin(struct sched *s, int kind)
{
	sched_undecodable_begin(get_undecodable(s, kind));
	if (kind == WATCH_PODS)
		sched_follow_pods_begin(&s->follow);
	else if (kind == WATCH_NODES)
		sched_follow_nodes_begin(&s->follow);
	else
		sched_objects_begin(&s->cache.objects, (enum object_kind)kind);
}

static void on_complete(struct sched *s, int kind)
{
	if (sched_undecodable_complete(get_undecodable(s, kind)))
		sched_queue_activate_all(&s->queue, s->follow.now_ms);
	if (kind == WATCH_PODS)
		sched_follow_pods_complete(&s->follow);
	else if (kind == WATCH_NODES)
		sched_follow_nodes_complete(&s->follow);
	else
		sched_follow_objects_complete(&s->follow, (enum object_kind)kind);
}

static struct bytes write_key(const struct client_event *event, struct buf *out)
{
	if (event->ns[0] != '\0')
		buf_printf(out, "%s/", event->ns);
	buf_add_str(out, event->name);
	return buf_bytes(out);
}

static void remove_object(struct sched *s, int kind, const struct client_event *event)
{
	scoped_buf text = { 0 };
	const struct bytes key = write_key(event, &text);

	if (kind == WATCH_PODS)
		sched_follow_pod_delete(&s->follow, key);
	else if (kind == WATCH_NODES)
		sched_follow_node_delete(&s->follow, key);
	else
		sched_follow_object_delete(&s->follow, (enum object_kind)kind, key);
}

static void note_undecodable(struct sched *s, int kind, const struct client_event *event)
{
	scoped_buf text = { 0 };
	const struct bytes key = write_key(event, &text);
	const struct pod *old = kind == WATCH_PODS ? sched_cache_pod(&s->cache, key) : NULL;
	struct cache_row *row =
		cache_row_new(event->ns, event->name, event->object, event->revision);
	const char *node = row->node;

	if (node[0] == '\0' && old != NULL && old->node != NULL)
		node = old->node->name->text;
	sched_undecodable_add(get_undecodable(s, kind), key, node);
	cache_row_free(row);
	remove_object(s, kind, event);
}

static void forget_undecodable(struct sched *s, int kind, const struct client_event *event)
{
	struct undecodable *u = get_undecodable(s, kind);
	scoped_buf text = { 0 };

	if (u->by_key.count > 0 && sched_undecodable_remove(u, write_key(event, &text)))
		sched_queue_activate_all(&s->queue, s->follow.now_ms);
}

/* Leaves of a pod that is set aside what it takes of its node: resources and ports. */
static void reduce_pod(struct arena *a, struct value *pod)
{
	static const char *const kept[] = { "nodeName", "containers", "initContainers",
					    "overhead", "resources",  "priority" };
	struct value spec = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
		value_take(a, &spec, value_get(pod, "spec"), kept[i]);
	value_set(a, pod, "spec", spec);
	value_remove(pod, "status");
}

static void put_object(struct sched *s, int kind, const struct client_event *event, bool reduces)
{
	struct arena *a = &s->read_arena;
	struct type type;
	struct value tree;
	scoped_err struct err *e = NULL;

	arena_reset(a);
	e = projection_read(a, s->watches[kind].projection, event->object, &type, &tree);
	if (e != NULL) {
		log_error("cannot read an object", LOG_STR("kind", kinds[kind].resource),
			  LOG_STR("ns", event->ns), LOG_STR("name", event->name), LOG_ERR(e));
		note_undecodable(s, kind, event);
		return;
	}
	forget_undecodable(s, kind, event);
	if (reduces)
		reduce_pod(a, &tree);
	if (kind == WATCH_PODS)
		sched_follow_pod_put(&s->follow, &tree, event->revision);
	else if (kind == WATCH_NODES)
		sched_follow_node_put(&s->follow, &tree);
	else
		sched_follow_object_put(&s->follow, (enum object_kind)kind, &tree, event->revision);
}

/* Whether the lack of an object only makes pods wait, or changes a score. */
static bool may_lack(int kind)
{
	return kind == OBJECT_CLAIM || kind == OBJECT_VOLUME || kind == OBJECT_CAPACITY ||
	       kind == OBJECT_SERVICE || kind == OBJECT_REPLICA_SET ||
	       kind == OBJECT_STATEFUL_SET || kind == OBJECT_REPLICATION_CONTROLLER ||
	       kind == OBJECT_DEVICE_SLICE || kind == WATCH_NODES;
}

static bool is_bound(const struct client_event *event)
{
	struct cache_row *row =
		cache_row_new(event->ns, event->name, event->object, event->revision);
	const bool has_node = row->node[0] != '\0';

	cache_row_free(row);
	return has_node;
}

static void on_put(struct sched *s, int kind, const struct client_event *event)
{
	const struct object_work object = { kinds[kind].group, kinds[kind].resource, event->ns,
					    event->name, event->object };
	WORK(work, ACTOR_SCHEDULER, object_work_describe, &object, NULL);

	/* Without a budget or a device's claim, for example, the scheduler would decide wrongly. */
	work.is_essential = kind != WATCH_PODS && !may_lack(kind);
	if (!work_is_set_aside(&work)) {
		put_object(s, kind, event, false);
		return;
	}
	s->watches[kind].has_skipped = true;
	work.is_essential = true;
	if (kind == WATCH_PODS && is_bound(event))
		put_object(s, kind, event, true);
	else
		remove_object(s, kind, event);
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct sched_watch *w = container_of(watch, struct sched_watch, watch);
	struct sched *s = w->sched;

	s->follow.now_ms = clock_now_ms(s->clock);
	switch (event->type) {
	case CLIENT_RESET:
		on_begin(s, w->kind);
		return;
	case CLIENT_PUT:
		on_put(s, w->kind, event);
		break;
	case CLIENT_DELETE:
		forget_undecodable(s, w->kind, event);
		remove_object(s, w->kind, event);
		break;
	case CLIENT_SYNCED:
		on_complete(s, w->kind);
		w->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	s->bindings_due |= w->kind == OBJECT_CLAIM || w->kind == OBJECT_VOLUME ||
			   w->kind == OBJECT_DEVICE_CLAIM || event->type != CLIENT_PUT;
	sched_wake(s);
}

void sched_watches_open(struct sched *s)
{
	for (int i = 0; i < WATCH_COUNT; i++) {
		struct sched_watch *w = &s->watches[i];

		*w = (struct sched_watch){
			.watch = {
				.target = {
					.group = kinds[i].group,
					.version = "v1",
					.resource = kinds[i].resource,
					.ns = "",
					.name = "",
					.subresource = "",
				},
				.field_selector = kinds[i].fields,
				.on_event = on_event,
			},
			.sched = s,
			.kind = i,
		};
		if (i == WATCH_PODS)
			w->projection = projection_without(&w->arena, type_builtin(K8S_CORE_V1_POD),
							   unread_of_pods);
		client_watch(s->client, &w->watch);
	}
}

void sched_confirm_term(struct sched *s)
{
	struct sched_watch *w = &s->watches[OBJECT_DEVICE_CLAIM];

	if (s->term == 0 || s->cache.objects.devices.state != INVENTORY_STALE)
		return;
	s->cache.objects.devices.state = INVENTORY_LISTING;
	client_unwatch(s->client, &w->watch);
	client_watch(s->client, &w->watch);
}

void sched_retry(struct sched *s)
{
	for (struct sched_watch *w = s->watches; w < s->watches + WATCH_COUNT; w++) {
		if (!w->has_skipped)
			continue;
		w->has_skipped = false;
		client_unwatch(s->client, &w->watch);
		client_watch(s->client, &w->watch);
	}
}

void sched_watches_close(struct sched *s)
{
	for (int i = 0; i < WATCH_COUNT; i++) {
		client_unwatch(s->client, &s->watches[i].watch);
		arena_deinit(&s->watches[i].arena);
	}
}

bool sched_watches_synced(const struct sched *s)
{
	for (int i = 0; i < WATCH_COUNT; i++) {
		if (!s->watches[i].synced)
			return false;
	}
	return true;
}
