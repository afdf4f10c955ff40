/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the top device of a volume, which pods use. It passes all requests to the array: by the target
 * snapshot-origin while the volume has snapshots, and otherwise by the cheaper target linear.
 *
 * Whoever changes the top device or creates a snapshot holds a lock on the array's device file. What
 * the next holder finds suspended or unused was therefore left by a process that has died.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"

struct top_state {
	struct mapper_device device;
	struct mapper_table wanted;
	const char **snapshots;
	const char *abandoned; /* A snapshot that no process has open; NULL = none. */
};

const char *top_name(const struct kernel_volume *k)
{
	return arena_printf(k->a, TOP_PREFIX "%s", k->id);
}

static struct err *read_top(const struct kernel_volume *k, struct top_state *ret)
{
	const char *disk = arena_printf(k->a, "/sys/block/%s", k->array);
	const char *number = sysfs_read(k->a, disk, "dev");
	const int64_t bytes = sysfs_number(k->a, disk, "size") * 512;

	*ret = (struct top_state){ .wanted = { "linear", arena_printf(k->a, "%s 0", number),
					       bytes } };
	TRY(mapper_read(k->a, top_name(k), &ret->device));
	TRY(mapper_list(k->a, arena_printf(k->a, SNAPSHOT_PREFIX "%s-", k->id), &ret->snapshots));
	for (const char **name = ret->snapshots; *name != NULL; name++) {
		struct mapper_device snapshot;

		TRY(mapper_read(k->a, *name, &snapshot));
		if (snapshot.is_open)
			ret->wanted = (struct mapper_table){ SNAPSHOT_ORIGIN, number, bytes };
		else
			ret->abandoned = *name;
	}
	return NULL;
}

static bool needs_table(const struct top_state *s)
{
	const struct mapper_device *d = &s->device;

	return d->exists &&
	       (d->is_suspended || d->has_loaded_table || d->table.bytes != s->wanted.bytes ||
		strcmp(d->table.type, s->wanted.type) != 0);
}

static const char *path_of(const struct kernel_volume *k, const struct mapper_device *top)
{
	return top->exists ? mapper_path(k->a, top->number)
			   : arena_printf(k->a, "/dev/%s", k->array);
}

struct err *top_observe(const struct kernel_volume *k, struct volume_facts *facts)
{
	struct top_state s;

	TRY(read_top(k, &s));
	facts->is_top_outdated = needs_table(&s) || s.abandoned != NULL;
	return NULL;
}

static struct err *lock_array(const struct kernel_volume *k, int *ret_fd)
{
	*ret_fd = open(arena_printf(k->a, "/dev/%s", k->array), O_RDONLY | O_CLOEXEC);
	if (*ret_fd < 0 || flock(*ret_fd, LOCK_EX) != 0)
		return err_errno(errno, "cannot lock %s", k->array);
	return NULL;
}

struct err *top_lock(const struct kernel_volume *k, int *ret_fd)
{
	TRY(lock_array(k, ret_fd));
	return array_restore_bitmap(k);
}

struct err *top_update_locked(const struct kernel_volume *k)
{
	struct top_state s;

	TRY(read_top(k, &s));
	if (needs_table(&s)) {
		TRY(mapper_load(top_name(k), s.wanted));
		TRY(mapper_resume(top_name(k)));
	}
	return s.abandoned != NULL ? mapper_remove_when_closed(s.abandoned) : NULL;
}

struct err *top_update(const struct kernel_volume *k)
{
	scoped_fd lock = -1;

	TRY(top_lock(k, &lock));
	return top_update_locked(k);
}

struct err *top_find(const struct kernel_volume *k, const char **ret_device)
{
	struct mapper_device d;

	TRY(mapper_read(k->a, top_name(k), &d));
	*ret_device = path_of(k, &d);
	return NULL;
}

struct err *top_need(const struct kernel_volume *k, const char **ret_device)
{
	bool is_mounted = false;
	struct mapper_device d;
	scoped_fd lock = -1;

	TRY(top_lock(k, &lock));
	TRY(mapper_read(k->a, top_name(k), &d));
	if (!d.exists)
		TRY(mounts_exist(k, &is_mounted));
	if (is_mounted) /* Writes through that mount would bypass the new device. */
		return err_new(ERR_PRECONDITION, MOUNTED_WITHOUT_TOP);
	if (!d.exists)
		TRY(mapper_create(top_name(k)));
	TRY(top_update_locked(k));
	return top_find(k, ret_device);
}

struct err *top_pause(const struct kernel_volume *k, int *ret_fd)
{
	const char *device = "";

	TRY(top_need(k, &device));
	TRY(top_lock(k, ret_fd));
	return mapper_suspend(top_name(k));
}

/* The target error releases the array, whoever still has the snapshot open. */
static struct err *break_snapshot(const char *name, int64_t bytes)
{
	TRY(mapper_load(name, (struct mapper_table){ "error", "", bytes }));
	TRY(mapper_resume(name));
	return mapper_remove_when_closed(name);
}

struct err *top_remove(const struct kernel_volume *k)
{
	scoped_fd lock = -1;
	struct top_state s;

	TRY(read_top(k, &s));
	if (!s.device.exists)
		return mounts_remove_all(k);
	TRY(lock_array(k, &lock));
	err_free(array_restore_bitmap(k)); /* With failing gates, nothing is written anyway. */
	TRY(read_top(k, &s));
	if (s.device.is_suspended)
		TRY(mapper_resume(top_name(k)));
	for (const char **name = s.snapshots; *name != NULL; name++)
		TRY(break_snapshot(*name, s.wanted.bytes));
	TRY(mounts_remove_all(k));
	return mapper_remove(top_name(k));
}
