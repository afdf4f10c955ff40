/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: unmounts the CSI volumes of a pod, one after the other, from their records.
 *
 *   TURN -> UNPUBLISH -> (the last pod of the volume: UNSTAGE) -> remove the record -> next volume
 *
 * The record is removed last, so that a failure or a restart repeats the rest.
 */
#include "agent/csi/csi_mounts.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/csi/csi_mounted.h"
#include "agent/disk/mount.h"

enum { TURN, UNPUBLISH, UNSTAGE, REMOVE };

static void tick_unmount(struct csi_unmount *c);

static void finish_unmount(struct csi_unmount *c, struct err *e)
{
	csi_turn_end(c->all, &c->turn);
	arena_deinit(&c->arena);
	c->done(c, e);
}

/* Another pod, or this one under another name, has the same volume. */
static bool is_shared(struct csi_unmount *c, const struct csi_volume *v)
{
	struct csi_volume *all;
	scoped_arena a = { 0 };
	size_t count = v->inlined ? 0 : csi_records_read(&a, c->all->config.kubelet, NULL, &all);

	for (size_t i = 0; i < count; i++)
		if (strcmp(all[i].driver, v->driver) == 0 &&
		    strcmp(all[i].handle, v->handle) == 0 &&
		    (strcmp(all[i].pod, v->pod) != 0 || strcmp(all[i].name, v->name) != 0))
			return true;
	return false;
}

/* The driver does not know the volume any more, and will never unmount it. */
static struct err *unmount_deleted(struct csi_unmount *c)
{
	const struct csi_volume *v = &c->volumes[c->at];
	const char *kubelet = c->all->config.kubelet;
	const char *path = c->state == UNPUBLISH ? csi_volume_target(&c->arena, kubelet, v)
						 : csi_volume_staging(&c->arena, kubelet, v);

	while (disk_is_mount(path))
		if (umount2(path, UMOUNT_NOFOLLOW | MNT_DETACH) != 0)
			return err_errno(errno, "cannot unmount %s", path);
	return NULL;
}

static void on_called(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct csi_unmount *c = container_of(call, struct csi_unmount, call);
	struct err *left = e != NULL && e->code == ERR_NOT_FOUND ? unmount_deleted(c) : NULL;

	(void)answer;
	if (left != NULL) {
		finish_unmount(c, left);
		return;
	}
	if (e != NULL && e->code != ERR_NOT_FOUND) {
		finish_unmount(c, err_new(e->code, "%s failed for volume \"%s\" : %s",
					  c->state == UNPUBLISH ? "UnmountVolume.TearDown"
								: "UnmountDevice",
					  c->volumes[c->at].name, e->message));
		return;
	}
	c->state++;
	tick_unmount(c);
}

static void call_driver(struct csi_unmount *c, const char *method, const ProtobufCMessage *request)
{
	const struct csi_volume *v = &c->volumes[c->at];
	const struct csi_driver *d = csi_plugins_find(c->all->config.plugins, v->driver);

	if (d == NULL) {
		finish_unmount(
			c, err_new(ERR_UNAVAILABLE,
				   "UnmountVolume.TearDown failed for volume \"%s\" : driver name "
				   "%s not found in the list of registered CSI drivers",
				   v->name, v->driver));
		return;
	}
	c->call = (struct csi_call){ .socket = arena_strdup(&c->arena, d->socket),
				     .method = method,
				     .done = on_called };
	csi_call_start(c->all->config.loop, &c->all->running, &c->call, request);
}

static void unpublish_volume(struct csi_unmount *c, const struct csi_volume *v)
{
	Csi__V1__NodeUnpublishVolumeRequest r = CSI__V1__NODE_UNPUBLISH_VOLUME_REQUEST__INIT;

	r.volume_id = (char *)v->handle;
	r.target_path = (char *)csi_volume_target(&c->arena, c->all->config.kubelet, v);
	call_driver(c, "/csi.v1.Node/NodeUnpublishVolume", &r.base);
}

static void unstage_volume(struct csi_unmount *c, const struct csi_volume *v)
{
	Csi__V1__NodeUnstageVolumeRequest r = CSI__V1__NODE_UNSTAGE_VOLUME_REQUEST__INIT;

	r.volume_id = (char *)v->handle;
	r.staging_target_path = (char *)csi_volume_staging(&c->arena, c->all->config.kubelet, v);
	call_driver(c, "/csi.v1.Node/NodeUnstageVolume", &r.base);
}

/* Only empty directories: whatever a driver left mounted is never deleted. */
static struct err *remove_directories(struct csi_unmount *c, const struct csi_volume *v,
				      bool shared)
{
	const char *kubelet = c->all->config.kubelet;
	const char *directory = csi_volume_directory(&c->arena, kubelet, v);
	const char *target = csi_volume_target(&c->arena, kubelet, v);

	if (remove(target) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", target);
	if (v->block) /* The directory of all pods that use the device. */
		rmdir(arena_printf(&c->arena, "%.*s", (int)(strrchr(target, '/') - target),
				   target));
	if (!shared && v->staged)
		rmdir(csi_volume_staging(&c->arena, kubelet, v));
	if (unlink(arena_printf(&c->arena, "%s/vol_data.json", directory)) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove the record in %s", directory);
	rmdir(directory);
	return NULL;
}

static void end_volume(struct csi_unmount *c, const struct csi_volume *v)
{
	bool shared = is_shared(c, v);
	struct err *e = remove_directories(c, v, shared);

	if (e != NULL) {
		finish_unmount(c, e);
		return;
	}
	if (!shared && !v->inlined)
		csi_mounts_remove(c->all, csi_volume_unique_name(&c->arena, v));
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

	if (c->all->closing) {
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
	case UNSTAGE:
		if (v->staged && !is_shared(c, v)) {
			unstage_volume(c, v);
			return;
		}
		c->state = REMOVE;
		/* fallthrough */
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
	c->post = (struct loop_post){ 0 };
	c->count = csi_records_read(&c->arena, m->config.kubelet, c->pod, &c->volumes);
	loop_post(m->config.loop, &c->post, on_begin);
}
