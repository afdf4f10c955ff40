/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see csi_mounted.h. */
#include "agent/storage/csi/csi_mounted.h"

#define LOG_COMPONENT "csi"
#include "agent/storage/csi/csi_expand.h"
#include "agent/storage/csi/csi_mounts.h"
#include "base/log.h"

#define TICK_MS      5000
#define CLAIM_MS     15000
#define STATS_MS     60000 /* kubelet's volumeStatsAggPeriod */
#define REPUBLISH_MS 60000

struct mounted {
	struct csi_mounts *all;
	struct list link;
	struct arena arena;
	struct value pod; /* Names and service account. */
	struct value spec;
	struct csi_volume volume;
	const char *path;
	int64_t group;
	bool read_only, republishes, gone;
	uint64_t claim_ms, stats_ms, publish_ms; /* When each is due. */
	struct csi_turn turn;
	struct csi_expand expand;
	struct csi_mount publish;
	struct csi_call call;
	bool expanding, publishing, measuring;
	bool measured;
	struct disk_space space;
	struct csi_health health;
};

static bool is_busy(const struct mounted *v)
{
	return v->expanding || v->publishing || v->measuring;
}

static void end_operation(struct mounted *v)
{
	struct csi_mounts *m = v->all;

	if (!v->gone || is_busy(v))
		return;
	list_remove(&v->link);
	arena_deinit(&v->arena);
	free(v);
	csi_mounts_try_close(m);
}

static void emit_event(struct mounted *v, const struct event_about *about, const char *type,
		       const char *reason, const char *message)
{
	if (v->all->events != NULL)
		events_emit(v->all->events, about, type, reason, message);
}

static void emit_pod_event(struct mounted *v, const char *type, const char *reason,
			   const char *message)
{
	const struct value *meta = value_get(&v->pod, "metadata");
	scoped_arena a = { 0 };

	arena_init(&a, 512);
	emit_event(v,
		   &(struct event_about){ .api_version = "v1",
					  .kind = "Pod",
					  .ns = value_get_cstr(&a, meta, "namespace"),
					  .name = value_get_cstr(&a, meta, "name"),
					  .uid = v->volume.pod },
		   type, reason, message);
}

static void emit_claim_event(struct mounted *v, const char *type, const char *reason,
			     const char *message)
{
	const struct value *ref = value_get(&v->spec, "claimRef");
	scoped_arena a = { 0 };

	arena_init(&a, 512);
	emit_event(v,
		   &(struct event_about){ .api_version = "v1",
					  .kind = "PersistentVolumeClaim",
					  .ns = value_get_cstr(&a, ref, "namespace"),
					  .name = value_get_cstr(&a, ref, "name"),
					  .uid = value_get_cstr(&a, ref, "uid") },
		   type, reason, message);
}

/* ---- expansion ---- */

static void on_expanded(struct csi_expand *x, struct err *e)
{
	struct mounted *v = container_of(x, struct mounted, expand);
	scoped_free char *text = mem_printf(
		"MountVolume.NodeExpandVolume succeeded for volume \"%s\"", v->volume.name);

	csi_turn_end(v->all, &v->turn);
	v->expanding = false;
	v->claim_ms = loop_now_ms(v->all->config.loop) + CLAIM_MS;
	if (x->expanded) {
		emit_pod_event(v, EVENT_NORMAL, "FileSystemResizeSuccessful", text);
		emit_claim_event(v, EVENT_NORMAL, "FileSystemResizeSuccessful", text);
	} else if (e != NULL && x->is_requested && !v->gone && !v->all->stopping) {
		log_warn("cannot expand a volume", LOG_STR("volume", v->volume.name), LOG_ERR(e));
		emit_pod_event(v, EVENT_WARNING, "VolumeResizeFailed", e->message);
	}
	err_free(e);
	end_operation(v);
}

static void on_turn(struct csi_turn *turn)
{
	struct mounted *v = container_of(turn, struct mounted, turn);

	if (!v->gone && !v->all->stopping) {
		csi_expand_begin(v->all, &v->expand);
		return;
	}
	csi_turn_end(v->all, turn);
	v->expanding = false;
	end_operation(v);
}

static void begin_expansion(struct mounted *v)
{
	scoped_arena a = { 0 };

	arena_init(&a, 512);
	v->expanding = true;
	v->expand.volume = &v->volume;
	v->expand.spec = &v->spec;
	v->expand.path = v->path;
	v->expand.done = on_expanded;
	v->turn.granted = on_turn;
	if (csi_turn_take(v->all, &v->turn, csi_volume_unique_name(&a, &v->volume)))
		on_turn(&v->turn);
}

/* ---- publishing again ---- */

static void on_published(struct csi_mount *c, struct err *e)
{
	struct mounted *v = container_of(c, struct mounted, publish);

	csi_mount_deinit(c);
	v->publishing = false;
	v->publish_ms = loop_now_ms(v->all->config.loop) + REPUBLISH_MS;
	if (e != NULL && !v->gone && !v->all->stopping) {
		scoped_free char *text =
			mem_printf("%s for volume \"%s\"", e->message, v->volume.name);

		emit_pod_event(v, EVENT_WARNING, "FailedMount", text);
	}
	err_free(e);
	end_operation(v);
}

static void begin_publishing(struct mounted *v)
{
	const struct value *inlined = v->volume.inlined ? value_get(&v->spec, "csi") : NULL;

	v->publishing = true;
	v->publish.done = on_published;
	v->publish.group = v->group;
	v->publish.read_only = v->read_only;
	v->publish.again = true;
	csi_mount_begin(v->all, &v->publish, &v->pod, v->volume.name,
			inlined == NULL ? &v->spec : NULL, inlined);
}

/* ---- statistics ---- */

static uint64_t clamp_to_positive(int64_t n)
{
	return n > 0 ? (uint64_t)n : 0;
}

static void read_usage(struct mounted *v, const Csi__V1__NodeGetVolumeStatsResponse *r)
{
	struct disk_space *s = &v->space;

	*s = (struct disk_space){ 0 };
	for (size_t i = 0; i < r->n_usage; i++) {
		const Csi__V1__VolumeUsage *u = r->usage[i];

		if (u->unit == CSI__V1__VOLUME_USAGE__UNIT__BYTES) {
			s->capacity = clamp_to_positive(u->total);
			s->available = clamp_to_positive(u->available);
			s->used = clamp_to_positive(u->used);
		} else if (u->unit == CSI__V1__VOLUME_USAGE__UNIT__INODES) {
			s->inodes = clamp_to_positive(u->total);
			s->inodes_free = clamp_to_positive(u->available);
			s->inodes_used = clamp_to_positive(u->used);
		}
	}
	v->measured = r->n_usage > 0;
}

static void read_condition(struct mounted *v, const Csi__V1__VolumeCondition *c)
{
	bool was_abnormal = v->health.is_abnormal;

	v->health = (struct csi_health){ .is_known = c != NULL,
					 .is_abnormal = c != NULL && c->abnormal };
	if (v->health.is_abnormal && !was_abnormal) {
		scoped_free char *text = mem_printf("Volume %s: %s", v->volume.name, c->message);

		emit_pod_event(v, EVENT_WARNING, "VolumeConditionAbnormal", text);
	}
}

static void on_measured(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct mounted *v = container_of(call, struct mounted, call);
	Csi__V1__NodeGetVolumeStatsResponse *r =
		e != NULL ? NULL
			  : csi__v1__node_get_volume_stats_response__unpack(NULL, answer.len,
									    answer.data);

	v->measuring = false;
	v->stats_ms = loop_now_ms(v->all->config.loop) + STATS_MS;
	if (r != NULL) {
		read_usage(v, r);
		read_condition(v, r->volume_condition);
		csi__v1__node_get_volume_stats_response__free_unpacked(r, NULL);
	}
	end_operation(v);
}

static void begin_measuring(struct mounted *v, const struct csi_driver *d)
{
	Csi__V1__NodeGetVolumeStatsRequest r = CSI__V1__NODE_GET_VOLUME_STATS_REQUEST__INIT;
	const char *kubelet = v->all->config.kubelet;
	scoped_arena a = { 0 };

	arena_init(&a, 512);
	r.volume_id = (char *)v->volume.handle;
	r.volume_path = (char *)v->path;
	if (v->volume.staged)
		r.staging_target_path = (char *)csi_volume_staging(&a, kubelet, &v->volume);
	v->measuring = true;
	v->call = (struct csi_call){ .socket = d->socket,
				     .method = "/csi.v1.Node/NodeGetVolumeStats",
				     .done = on_measured };
	csi_call_start(v->all->config.loop, &v->all->running, &v->call, &r.base);
}

/* ---- all volumes ---- */

static void tick_volume(struct mounted *v, uint64_t now_ms)
{
	const struct csi_driver *d = csi_plugins_find(v->all->config.plugins, v->volume.driver);

	if (d == NULL || v->gone)
		return;
	if (!v->measuring && (d->abilities & CSI_STATS) != 0 && now_ms >= v->stats_ms)
		begin_measuring(v, d);
	if (!v->publishing && v->republishes && now_ms >= v->publish_ms)
		begin_publishing(v);
	/* A driver that expands no volume in use does so at the next mount. */
	if (!v->expanding && (d->abilities & CSI_EXPAND) != 0 && !v->volume.inlined &&
	    !v->read_only && !v->expand.is_refused && now_ms >= v->claim_ms)
		begin_expansion(v);
}

static void on_tick(struct loop_timer *timer)
{
	struct csi_mounts *m = container_of(timer, struct csi_mounts, tick);

	LIST_FOR_SAFE(l, &m->mounted) {
		tick_volume(container_of(l, struct mounted, link), loop_now_ms(m->config.loop));
	}
	loop_timer_start(timer, TICK_MS);
}

static struct mounted *find_mounted(const struct csi_mounts *m, const char *pod, const char *name)
{
	LIST_FOR(l, &m->mounted) {
		struct mounted *v = container_of(l, struct mounted, link);

		if (!v->gone && strcmp(v->volume.pod, pod) == 0 &&
		    strcmp(v->volume.name, name) == 0)
			return v;
	}
	return NULL;
}

/* What csi_mount needs of the pod. */
static struct value copy_names(struct arena *a, const struct value *pod)
{
	static const char *const names[] = { "name", "namespace", "uid" };
	struct value copy = value_object(), *meta = value_need_object(a, &copy, "metadata");
	const struct value *account = value_path(pod, "spec.serviceAccountName");

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		value_take(a, meta, value_get(pod, "metadata"), names[i]);
	if (account != NULL)
		value_set(a, value_need_object(a, &copy, "spec"), "serviceAccountName", *account);
	return value_copy_deep(a, &copy);
}

void csi_mounted_add(struct csi_mounts *m, const struct csi_mount *c)
{
	struct mounted *v = find_mounted(m, c->volume.pod, c->volume.name);
	uint64_t now_ms = loop_now_ms(m->config.loop);
	struct arena *a;

	if (v != NULL) {
		v->republishes = value_true(value_path(&c->driver, "spec.requiresRepublish"));
		return;
	}
	v = NEW(struct mounted);
	v->all = m;
	a = &v->arena;
	arena_init(a, 2048);
	v->pod = copy_names(a, c->pod);
	v->spec = value_copy_deep(a, &c->spec);
	v->volume = csi_volume_copy(a, &c->volume);
	v->group = c->group;
	v->read_only = c->read_only;
	v->path = arena_strdup(a, c->path);
	v->republishes = value_true(value_path(&c->driver, "spec.requiresRepublish"));
	/* After a restart of the agent, the age of the driver's tokens is not known. */
	v->publish_ms = c->has_published ? now_ms + REPUBLISH_MS : now_ms;
	v->claim_ms = now_ms + CLAIM_MS;
	list_push_back(&m->mounted, &v->link);
}

void csi_mounted_remove(struct csi_mounts *m, const struct csi_volume *volume)
{
	struct mounted *v = find_mounted(m, volume->pod, volume->name);

	if (v == NULL)
		return;
	v->gone = true;
	if (v->measuring)
		csi_call_cancel(&v->call);
	end_operation(v);
}

bool csi_mounted_usage(const struct csi_mounts *m, const char *pod_uid, const char *volume,
		       struct disk_space *ret, struct csi_health *ret_health)
{
	const struct mounted *v = find_mounted(m, pod_uid, volume);

	if (v == NULL || !v->measured)
		return false;
	*ret = v->space;
	*ret_health = v->health;
	return true;
}

/* ---- open and close ---- */

void csi_mounted_open(struct csi_mounts *m)
{
	list_init(&m->mounted);
	loop_timer_init(&m->tick, m->config.loop, on_tick);
	loop_timer_start(&m->tick, TICK_MS);
}

void csi_mounted_close(struct csi_mounts *m)
{
	loop_timer_stop(&m->tick);
	LIST_FOR_SAFE(l, &m->mounted) {
		struct mounted *v = container_of(l, struct mounted, link);

		v->gone = true;
		end_operation(v);
	}
}

bool csi_mounted_busy(const struct csi_mounts *m)
{
	return !list_empty(&m->mounted);
}
