/* SPDX-License-Identifier: Apache-2.0 */
/* io: see stored_backups.h. Those on a disk of their own count as none, since they free nothing here. */
#include "agent/node/eviction/stored_backups.h"

#include <sys/stat.h>

#include "agent/storage/disk/usage.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/array.h"
#include "base/os/directory.h"

static char *make_path(const char *dir)
{
	return mem_printf("%s/" BACKUP_STORE_PATH "/" BACKUP_STORE_VOLUMES, dir);
}

bool stored_backups_exist(const char *dir)
{
	scoped_free char *path = make_path(dir);
	struct stat node, store;

	return stat(path, &store) == 0 && stat(dir, &node) == 0 && store.st_dev == node.st_dev;
}

void stored_backups_measure(const char *dir, struct stored_backups *out)
{
	scoped_free char *root = make_path(dir);
	scoped_dir *entries = opendir(root);

	DIR_FOR(d, entries) {
		scoped_free char *path = mem_printf("%s/%s", root, d->d_name);
		struct disk_usage used = { 0 };

		if (d->d_name[0] == '.')
			continue;
		disk_usage_add(path, &used);
		ARENA_GROW_BY_COUNT(&out->arena, out->repositories, out->count);
		out->repositories[out->count++] =
			(struct space_volume){ arena_strdup(&out->arena, d->d_name),
					       { used.bytes, used.inodes } };
	}
}

void stored_backups_deinit(struct stored_backups *b)
{
	arena_deinit(&b->arena);
	*b = (struct stored_backups){ 0 };
}
