/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: unstages volumes that no pod has any more.
 *
 *   WAIT -> TURN -> (no pod has it again: NodeUnstageVolume) -> remove the record
 *    ^---------------------------------- failure ----'
 *
 * As with kubelet the pod is gone by then. The volume stays in use, and so attached, until the driver
 * has succeeded. A new pod stages it again and takes over the duty to unstage it.
 */
#include <unistd.h>

#define LOG_COMPONENT "csi"
#include "agent/storage/csi/csi_mounts.h"
#include "base/backoff.h"
#include "base/log.h"

#define RETRY_MS     500 /* At first; doubled after each failure. */
#define RETRY_MS_MAX 15000

struct unstage {
	struct csi_mounts *all;
	struct list link;
	struct arena arena;
	struct csi_volume volume;
	const char *unique_name, *staging, *directory;
	struct loop_timer timer; /* Active in the state WAIT. */
	uint64_t wait_ms;
	struct csi_turn turn;
	struct mount_pass pass;
	struct csi_call call;
};

static void free_unstage(struct unstage *u)
{
	struct csi_mounts *m = u->all;

	loop_timer_stop(&u->timer);
	list_remove(&u->link);
	csi_use_check(m, &u->volume);
	csi_turn_end(m, &u->turn);
	arena_deinit(&u->arena);
	free(u);
	csi_mounts_try_close(m);
}

/* Takes ownership of e. */
static void end_attempt(struct unstage *u, struct err *e)
{
	if (e == NULL)
		e = csi_record_remove(u->directory);
	if (e == NULL || u->all->stopping) {
		err_free(e);
		free_unstage(u);
		return;
	}
	log_warn("cannot unstage a volume yet", LOG_STR("volume", u->volume.name), LOG_ERR(e));
	err_free(e);
	u->wait_ms = backoff_next(u->wait_ms, RETRY_MS, RETRY_MS_MAX);
	loop_timer_start(&u->timer, u->wait_ms);
	csi_turn_end(u->all, &u->turn);
}

static void on_unstaged(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct unstage *u = container_of(call, struct unstage, call);
	struct err *left = NULL;

	(void)answer;
	if (e != NULL)
		left = e->code == ERR_NOT_FOUND ? csi_unmount_path(u->staging)
						: err_new(e->code, "%s", e->message);
	mount_gate_leave(&u->pass, left);
	if (left == NULL)
		rmdir(u->staging);
	end_attempt(u, left);
}

static void on_turn(struct csi_turn *turn)
{
	struct unstage *u = container_of(turn, struct unstage, turn);
	struct csi_mounts *m = u->all;
	const struct csi_driver *d = csi_plugins_find(m->config.plugins, u->volume.driver);
	Csi__V1__NodeUnstageVolumeRequest r = CSI__V1__NODE_UNSTAGE_VOLUME_REQUEST__INIT;
	struct err *e;

	if (csi_has_users(m, &u->volume, false)) {
		end_attempt(u, NULL);
		return;
	}
	if (d == NULL || m->stopping) {
		end_attempt(
			u, err_new(ERR_UNAVAILABLE,
				   "driver name %s not found in the list of registered CSI drivers",
				   u->volume.driver));
		return;
	}
	e = mount_gate_enter(m->config.gate, u->volume.pod, NULL, &u->pass);
	if (e != NULL) {
		end_attempt(u, e);
		return;
	}
	r.volume_id = (char *)u->volume.handle;
	r.staging_target_path = (char *)u->staging;
	u->call = (struct csi_call){ .socket = d->socket,
				     .method = "/csi.v1.Node/NodeUnstageVolume",
				     .done = on_unstaged };
	csi_call_start(m->config.loop, &m->running, &u->call, &r.base);
}

static void on_timer(struct loop_timer *timer)
{
	struct unstage *u = container_of(timer, struct unstage, timer);

	if (csi_turn_take(u->all, &u->turn, u->unique_name))
		on_turn(&u->turn);
}

static void add_unstage(struct csi_mounts *m, const struct csi_volume *v)
{
	struct unstage *u = NEW(struct unstage);
	struct arena *a = &u->arena;

	u->all = m;
	arena_init(a, 1024);
	u->volume = csi_volume_copy(a, v);
	u->unique_name = csi_volume_unique_name(a, v);
	u->staging = csi_volume_staging(a, m->config.kubelet, v);
	u->directory = csi_volume_unstage_directory(a, m->config.kubelet, v);
	u->turn.granted = on_turn;
	list_push_back(&m->unstages, &u->link);
	loop_timer_init(&u->timer, m->config.loop, on_timer);
	loop_timer_start(&u->timer, 0);
}

static struct unstage *find_unstage(const struct csi_mounts *m, const char *unique_name)
{
	LIST_FOR(l, &m->unstages) {
		struct unstage *u = container_of(l, struct unstage, link);

		if (strcmp(u->unique_name, unique_name) == 0)
			return u;
	}
	return NULL;
}

bool csi_unstage_is_pending(const struct csi_mounts *m, const char *unique_name)
{
	return find_unstage(m, unique_name) != NULL;
}

bool csi_mounts_are_unstaging(const struct csi_mounts *m, const char *pod_uid)
{
	LIST_FOR(l, &m->unstages)
		if (strcmp(container_of(l, struct unstage, link)->volume.pod, pod_uid) == 0)
			return true;
	return false;
}

struct err *csi_unstage_later(struct csi_mounts *m, const struct csi_volume *v)
{
	scoped_arena a = { 0 };
	struct unstage *u = find_unstage(m, csi_volume_unique_name(&a, v));
	struct csi_staging *staging = csi_use_staging(m, v);

	if (staging != NULL)
		*staging = (struct csi_staging){ 0 };
	TRY(csi_record_link(csi_volume_directory(&a, m->config.kubelet, v),
			    csi_volume_unstage_directory(&a, m->config.kubelet, v)));
	if (m->stopping)
		return NULL; /* The next agent finds the record. */
	if (u == NULL) {
		add_unstage(m, v);
		return NULL;
	}
	u->volume.pod = arena_strdup(&u->arena, v->pod);
	if (loop_timer_active(&u->timer))
		loop_timer_start(&u->timer, 0);
	return NULL;
}

void csi_unstages_open(struct csi_mounts *m, const struct csi_volume *volumes, size_t count)
{
	list_init(&m->unstages);
	for (size_t i = 0; i < count; i++)
		add_unstage(m, &volumes[i]);
}

void csi_unstages_close(struct csi_mounts *m)
{
	LIST_FOR_SAFE(l, &m->unstages) {
		struct unstage *u = container_of(l, struct unstage, link);

		if (loop_timer_active(&u->timer))
			free_unstage(u);
	}
}
