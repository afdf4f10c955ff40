/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: unmounts volumes of pods that this agent does not know: their record is there, but the
 * agent's own directory was lost or replaced. Without this they would stay mounted, and attached, for
 * ever. A failure is tried again.
 */
#define LOG_COMPONENT "csi"
#include "agent/storage/csi/csi_mounts.h"
#include "base/log.h"

#define RETRY_MS 5000

struct orphan {
	struct csi_mounts *all;
	struct list link;
	char *pod;
	struct csi_unmount unmount;
	struct loop_timer timer;
	bool busy;
};

static void free_orphan(struct orphan *o)
{
	struct csi_mounts *m = o->all;

	loop_timer_stop(&o->timer);
	list_remove(&o->link);
	free(o->pod);
	free(o);
	csi_mounts_try_close(m);
}

static void on_unmounted(struct csi_unmount *unmount, struct err *e)
{
	struct orphan *o = container_of(unmount, struct orphan, unmount);

	o->busy = false;
	if (e == NULL || o->all->stopping) {
		err_free(e);
		free_orphan(o);
		return;
	}
	log_warn("cannot unmount the volumes of an unknown pod yet", LOG_STR("pod", o->pod),
		 LOG_ERR(e));
	err_free(e);
	loop_timer_start(&o->timer, RETRY_MS);
}

static void on_timer(struct loop_timer *timer)
{
	struct orphan *o = container_of(timer, struct orphan, timer);

	o->busy = true;
	o->unmount = (struct csi_unmount){ .pod = o->pod, .done = on_unmounted };
	csi_unmount_begin(o->all, &o->unmount);
}

static bool is_listed(const struct csi_mounts *m, const char *pod)
{
	LIST_FOR(l, &m->orphans) {
		if (strcmp(container_of(l, struct orphan, link)->pod, pod) == 0)
			return true;
	}
	return false;
}

void csi_orphans_unmount(struct csi_mounts *m, bool (*is_known)(void *data, const char *pod_uid),
			 void *data)
{
	struct csi_volume *volumes;
	scoped_arena a = { 0 };
	size_t count;

	count = csi_records_read(&a, m->config.kubelet, NULL, &volumes);
	for (size_t i = 0; i < count; i++) {
		struct orphan *o;

		if (m->stopping || !volumes[i].is_own || is_listed(m, volumes[i].pod) ||
		    is_known(data, volumes[i].pod))
			continue;
		o = NEW(struct orphan);
		o->all = m;
		o->pod = mem_strdup(volumes[i].pod);
		loop_timer_init(&o->timer, m->config.loop, on_timer);
		list_push_back(&m->orphans, &o->link);
		log_info("unmounting the volumes of an unknown pod", LOG_STR("pod", o->pod));
		loop_timer_start(&o->timer, 0);
	}
}

void csi_orphans_close(struct csi_mounts *m)
{
	LIST_FOR_SAFE(l, &m->orphans) {
		struct orphan *o = container_of(l, struct orphan, link);

		if (!o->busy)
			free_orphan(o);
	}
}
