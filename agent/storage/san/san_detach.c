/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: detaches the disks of a pod, see san.h.
 *
 *   multipath -f -> remove the disks from the kernel -> log out if nothing else uses the target
 *   -> remove the record
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "san"
#include "agent/storage/disk/remove.h"
#include "agent/storage/san/san.h"
#include "base/array.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/os/directory.h"
#include "base/os/program.h"

#define RECORD_MAX 65536

struct record {
	const char *path;
	struct san_disk disk;
};

struct records {
	struct arena *a;
	struct record *items;
	size_t count, cap;
};

/* ---- records ---- */

static void add_record(struct records *r, const char *path, const struct san_disk *d)
{
	ARENA_GROW(r->a, r->items, r->count, r->cap);
	r->items[r->count++] = (struct record){ .path = path, .disk = *d };
}

/* A record can only be damaged by a power loss, which also ended the sessions. */
static void read_record(struct records *r, const char *path)
{
	scoped_buf text = { 0 };
	struct san_disk d;
	struct err *e = file_read(path, RECORD_MAX, &text);

	if (e == NULL)
		e = san_record_read(r->a, BYTES(arena_dup(r->a, text.data, text.len), text.len),
				    &d);
	if (e == NULL)
		add_record(r, path, &d);
	else if (e->code != ERR_NOT_FOUND)
		log_warn("cannot read the record of a disk", LOG_STR("file", path), LOG_ERR(e));
	err_free(e);
}

static void read_pod(struct records *r, const char *pod_dir)
{
	const char *directory = arena_printf(r->a, "%s/san", pod_dir);
	scoped_dir *dir = opendir(directory);

	DIR_FOR(d, dir)
		if (d->d_name[0] != '.')
			read_record(r, arena_printf(r->a, "%s/%s", directory, d->d_name));
}

/* Of all pods of the node. */
static void read_node(struct records *r, const char *pods)
{
	scoped_dir *dir = opendir(pods);

	DIR_FOR(d, dir)
		if (d->d_name[0] != '.')
			read_pod(r, arena_printf(r->a, "%s/%s", pods, d->d_name));
}

void san_add_in_use(struct arena *a, const char *pods, struct value *list)
{
	struct records all = { .a = a };

	read_node(&all, pods);
	for (size_t i = 0; i < all.count; i++) {
		struct bytes name = BYTES_STR(all.items[i].disk.attachment);

		if (name.len > 0 && !value_list_has(list, name))
			value_append(a, list, value_text(name));
	}
}

static bool is_disk_shared(const struct records *all, const struct record *own)
{
	for (size_t i = 0; i < all->count; i++)
		if (strcmp(all->items[i].path, own->path) != 0 &&
		    san_disk_eq(&all->items[i].disk, &own->disk))
			return true;
	return false;
}

static bool is_target_shared(const struct records *all, const struct record *own)
{
	for (size_t i = 0; i < all->count; i++)
		if (strcmp(all->items[i].path, own->path) != 0 && !all->items[i].disk.is_fc &&
		    strcmp(all->items[i].disk.target, own->disk.target) == 0)
			return true;
	return false;
}

/* ---- disks ---- */

static struct err *remove_disk(struct arena *a, const struct scsi_roots *r, const char *disk)
{
	const char *device = scsi_multipath_of(a, r, disk), **paths = &disk;
	const char *const flush[] = { "multipath", "-f", arena_printf(a, "/dev/%s", device), NULL };
	size_t count = 1;

	if (device[0] != '\0') {
		count = scsi_multipath_disks(a, r, device, &paths);
		TRY(program_check(flush, 0));
	}
	for (size_t i = 0; i < count; i++)
		TRY(scsi_remove(r, paths[i]));
	return NULL;
}

static struct err *remove_fc(struct arena *a, const struct scsi_roots *r, const struct san_disk *d)
{
	for (size_t i = 0; i < d->wwn_count + d->wwid_count; i++) {
		const char *disk = san_fc_disk(a, r, d, i);

		if (disk[0] != '\0')
			TRY(remove_disk(a, r, disk));
	}
	return NULL;
}

/* ---- iSCSI ---- */

static struct err *remove_lun(struct arena *a, const struct scsi_roots *r, const struct san_disk *d)
{
	const struct iscsi_session *sessions;
	size_t count = iscsi_sessions_list(a, r, d->target, &sessions);
	const char **disks;

	for (size_t i = 0; i < count; i++)
		/* With several paths, the first one has removed the others. */
		if (iscsi_session_disks(a, &sessions[i], d->lun, &disks) > 0)
			TRY(remove_disk(a, r, disks[0]));
	return NULL;
}

/* Something else than a pod may have mounted another LUN of the target. */
static bool is_target_used(struct arena *a, const struct scsi_roots *r, const char *target)
{
	const struct iscsi_session *sessions;
	size_t count = iscsi_sessions_list(a, r, target, &sessions);

	for (size_t i = 0; i < count; i++) {
		const char **disks;
		size_t disk_count = iscsi_session_disks(a, &sessions[i], -1, &disks);

		for (size_t k = 0; k < disk_count; k++)
			if (scsi_is_used(r, disks[k]))
				return true;
	}
	return false;
}

static struct err *log_out(struct arena *a, const struct scsi_roots *r, const struct san_disk *d)
{
	bool has_session[SAN_PORTALS_MAX + 1], has_any = false;
	struct san_plan plan;

	for (size_t i = 0; i < d->portal_count; i++) {
		has_session[i] = iscsi_session_find(a, r, d->target, d->portals[i]) != NULL;
		has_any |= has_session[i];
	}
	/* After a reboot there is nothing to do. */
	if (!has_any || is_target_used(a, r, d->target))
		return NULL;
	san_plan_logout(a, d, has_session, &plan);
	return san_plan_run(r, &plan);
}

/* ---- the pod ---- */

static struct err *detach_disk(struct arena *a, const struct scsi_roots *r, const char *pod_dir,
			       const struct record *own)
{
	char *pods = arena_strdup(a, pod_dir);
	struct records all = { .a = a };

	*strrchr(pods, '/') = '\0';
	read_node(&all, pods);
	if (is_disk_shared(&all, own))
		return NULL;
	if (own->disk.is_fc)
		return remove_fc(a, r, &own->disk);
	TRY(remove_lun(a, r, &own->disk));
	return is_target_shared(&all, own) ? NULL : log_out(a, r, &own->disk);
}

struct err *san_detach(const struct scsi_roots *r, const char *pod_dir)
{
	scoped_arena a = { 0 };
	struct records own = { .a = &a };

	arena_init(&a, 8192);
	read_pod(&own, pod_dir);
	for (size_t i = 0; i < own.count; i++) {
		pthread_mutex_t *lock = san_lock_of(&own.items[i].disk);
		struct err *e;

		pthread_mutex_lock(lock);
		e = detach_disk(&a, r, pod_dir, &own.items[i]);
		if (e == NULL && unlink(own.items[i].path) != 0 && errno != ENOENT)
			e = err_errno(errno, "cannot remove %s", own.items[i].path);
		pthread_mutex_unlock(lock);
		if (e != NULL)
			return err_wrap(e, "UnmountDevice failed for volume \"%s\" ",
					own.items[i].disk.volume);
	}
	return disk_remove(arena_printf(&a, "%s/san", pod_dir));
}
