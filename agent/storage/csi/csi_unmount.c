/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: unmounts the CSI volumes of a pod, one after the other, from their records.
 *
 *   TURN -> UNPUBLISH -> (the last pod of the volume: csi_unstage.c) -> remove the record -> next volume
 *
 * The record is removed last, so that a failure or a restart repeats the rest.
 */
#include "agent/storage/csi/csi_mounts.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/csi/csi_mounted.h"
#include "agent/storage/disk/mount.h"

enum { TURN, UNPUBLISH, REMOVE };

static void tick_unmount(struct csi_unmount *c);

static void finish_unmount(struct csi_unmount *c, struct err *e)
{
	csi_turn_end(c->all, &c->turn);
	arena_deinit(&c->arena);
	c->done(c, e);
}

struct err *csi_unmount_path(const char *path)
{
	while (disk_is_mount(path))
		if (umount2(path, UMOUNT_NOFOLLOW | MNT_DETACH) != 0)
			return err_errno(errno, "cannot unmount %s", path);
	return NULL;
}

static void on_unpublished(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct csi_unmount *c = container_of(call, struct csi_unmount, call);
	const struct csi_volume *v = &c->volumes[c->at];
	struct err *left = NULL;

	(void)answer;
	if (e != NULL && e->code == ERR_NOT_FOUND)
		left = csi_unmount_path(csi_volume_target(&c->arena, c->all->config.kubelet, v));
	else if (e != NULL)
		left = err_new(e->code, "UnmountVolume.TearDown failed for volume \"%s\" : %s",
			       v->name, e->message);
	mount_gate_leave(&c->pass, left);
	if (left != NULL) {
		finish_unmount(c, left);
		return;
	}
	c->state = REMOVE;
	tick_unmount(c);
}

static void unpublish_volume(struct csi_unmount *c, const struct csi_volume *v)
{
	const struct csi_driver *d = csi_plugins_find(c->all->config.plugins, v->driver);
	Csi__V1__NodeUnpublishVolumeRequest r = CSI__V1__NODE_UNPUBLISH_VOLUME_REQUEST__INIT;
	struct err *e;

	if (d == NULL) {
		finish_unmount(
			c, err_new(ERR_UNAVAILABLE,
				   "UnmountVolume.TearDown failed for volume \"%s\" : driver name "
				   "%s not found in the list of registered CSI drivers",
				   v->name, v->driver));
		return;
	}
	e = mount_gate_enter(c->all->config.gate, c->pod, NULL, &c->pass);
	if (e != NULL) {
		finish_unmount(c, e);
		return;
	}
	r.volume_id = (char *)v->handle;
	r.target_path = (char *)csi_volume_target(&c->arena, c->all->config.kubelet, v);
	c->call = (struct csi_call){ .socket = d->socket,
				     .method = "/csi.v1.Node/NodeUnpublishVolume",
				     .done = on_unpublished };
	csi_call_start(c->all->config.loop, &c->all->running, &c->call, &r.base);
}

/* Only empty directories: whatever a driver left mounted is never deleted. */
static struct err *remove_directories(struct csi_unmount *c, const struct csi_volume *v)
{
	const char *kubelet = c->all->config.kubelet;
	const char *target = csi_volume_target(&c->arena, kubelet, v);

	if (remove(target) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", target);
	if (v->block) /* The directory of all pods that use the device. */
		rmdir(arena_printf(&c->arena, "%.*s", (int)(strrchr(target, '/') - target),
				   target));
	if (v->staged && !csi_has_users(c->all, v, true))
		TRY(csi_unstage_later(c->all, v));
	return csi_record_remove(csi_volume_directory(&c->arena, kubelet, v));
}

static void end_volume(struct csi_unmount *c, const struct csi_volume *v)
{
	struct err *e = remove_directories(c, v);
	struct csi_staging *staging = csi_use_staging(c->all, v);

	if (e != NULL) {
		finish_unmount(c, e);
		return;
	}
	if (staging != NULL && staging->next_pod == hash_bytes(BYTES_STR(c->pod)))
		staging->next_pod = 0;
	csi_use_check(c->all, v);
	csi_turn_end(c->all, &c->turn);
	c->at++;
	c->state = TURN;
	tick_unmount(c);
}

static void end_pod(struct csi_unmount *c)
{
	static const char *const directories[] = { "/volumes/kubernetes.io~csi", "/volumes", "" };

	for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
		rmdir(arena_printf(&c->arena, "%s/pods/%s%s", c->all->config.kubelet, c->pod,
				   directories[i]));
	finish_unmount(c, NULL);
}

static void on_turn(struct csi_turn *turn)
{
	struct csi_unmount *c = container_of(turn, struct csi_unmount, turn);

	csi_mounted_remove(c->all, &c->volumes[c->at]);
	c->state = UNPUBLISH;
	tick_unmount(c);
}

static void tick_unmount(struct csi_unmount *c)
{
	const struct csi_volume *v = &c->volumes[c->at];

	if (c->all->stopping) {
		finish_unmount(c, err_new(ERR_CANCELED, "the agent is closing"));
		return;
	}
	if (c->at == c->count) {
		end_pod(c);
		return;
	}
	switch (c->state) {
	case TURN:
		if (csi_turn_take(c->all, &c->turn, csi_volume_unique_name(&c->arena, v)))
			on_turn(&c->turn);
		return;
	case UNPUBLISH:
		unpublish_volume(c, v);
		return;
	default:
		end_volume(c, v);
		return;
	}
}

static void on_begin(struct loop_post *post)
{
	tick_unmount(container_of(post, struct csi_unmount, post));
}

void csi_unmount_begin(struct csi_mounts *m, struct csi_unmount *c)
{
	c->all = m;
	arena_init(&c->arena, 1024);
	c->at = 0;
	c->state = TURN;
	c->turn = (struct csi_turn){ .granted = on_turn };
	c->pass = (struct mount_pass){ 0 };
	c->post = (struct loop_post){ 0 };
	c->count = csi_records_read(&c->arena, m->config.kubelet, c->pod, &c->volumes);
	loop_post(m->config.loop, &c->post, on_begin);
}
