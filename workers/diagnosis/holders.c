/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: measures the directories of Tripod on a disk that is short of space. That visits all their files, so
 * each gets only a moment, and its size may then be too low. [fields: unchecked]
 */
#include <sys/stat.h>

#include "agent/storage/disk/usage.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "workers/diagnosis/examine.h"

#define DIRECTORY_MS 500

static bool is_less(const struct value *disk, const char *left, const char *right)
{
	return value_integer(value_get(disk, left)) < value_integer(value_get(disk, right));
}

static bool share_disk(const char *path, const char *other)
{
	struct stat x, y;

	return stat(path, &x) == 0 && stat(other, &y) == 0 && x.st_dev == y.st_dev;
}

static struct value measure_directory(struct arena *a, const char *path)
{
	struct disk_usage usage = { 0 };
	/* With the slash, the path may be a symbolic link. */
	const bool is_complete = disk_usage_add_until(arena_printf(a, "%s/", path),
						      system_monotonic_ms() + DIRECTORY_MS, &usage);

	return OBJECT_OF(a, { "path", value_str(arena_strdup(a, path)) },
			 { "usedBytes", value_int((int64_t)usage.bytes) },
			 { "usedInodes", value_int((int64_t)usage.inodes) },
			 { "partial", value_bool(!is_complete) });
}

void examine_holders(struct arena *a, const char *master_dir, struct value *disk)
{
	struct value holders = value_list();

	if (!is_less(disk, "freeBytes", "warningBytes") &&
	    !is_less(disk, "freeInodes", "warningInodes"))
		return;
	VALUE_FOR(dir, value_get(disk, "directories"))
		value_append(a, &holders, measure_directory(a, value_cstr(a, dir)));
	if (master_dir != NULL && share_disk(master_dir, value_get_cstr(a, disk, "path")))
		value_append(a, &holders, measure_directory(a, master_dir));
	value_set(a, disk, "holders", holders);
}
