/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: prepares the mounts of a container with a user namespace.
 *
 * The OCI runtime mounts as the pod's root, which is unprivileged on the node and cannot enter the agent's
 * directories, and runc 1.1 makes no idmapped mounts. So the agent binds each source, idmapped if
 * requested, in a directory that only this user can enter. The mounts are removed as soon as the
 * container has its copies. [fields: unchecked]
 */
#include "agent/runtime/userns/stage.h"

#include <errno.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/remove.h"
#include "api/machinery/codec/json.h"
#include "base/os/directory.h"
#include "base/os/file.h"

static struct err *make_stage(struct arena *a, const char *dir, gid_t root)
{
	TRY(dir_make(STAGE_DIR, 0711));
	TRY(dir_make(arena_strndup(a, dir, (size_t)(strrchr(dir, '/') - dir)), 0711));
	TRY(dir_make(dir, 0710));
	return chown(dir, 0, root) == 0 ? NULL
					: err_errno(errno, "cannot set the group of %s", dir);
}

static bool has_option(const struct value *mount, const char *name)
{
	return value_list_has(value_get(mount, "options"), BYTES_STR(name));
}

/* A user namespace cannot clear the flags of a mount that it inherits (mount_namespaces(7)), so the
 * runtime has to repeat them when it changes another. */
static struct err *rewrite_options(struct arena *a, const char *source, struct value *mount)
{
	static const struct {
		unsigned long flag;
		const char *name;
	} locked[] = { { ST_RDONLY, "ro" },
		       { ST_NOSUID, "nosuid" },
		       { ST_NODEV, "nodev" },
		       { ST_NOEXEC, "noexec" } };
	const struct value *old = value_get(mount, "options");
	struct value options = value_list();
	struct statvfs fs;

	if (statvfs(source, &fs) != 0)
		return err_errno(errno, "cannot read the flags of %s", source);
	VALUE_FOR(item, old)
		if (!value_is(item, "idmap"))
			value_append(a, &options, *item);
	for (size_t i = 0; i < ARRAY_SIZE(locked); i++)
		if ((fs.f_flag & locked[i].flag) != 0)
			value_append(a, &options, value_str(locked[i].name));
	value_set(a, mount, "options", options);
	return NULL;
}

static struct err *bind_source(struct arena *a, const char *target, const char *userns,
			       struct value *mount)
{
	const struct disk_bind bind = {
		.source = value_get_cstr(a, mount, "source"),
		.target = target,
		.userns = has_option(mount, "idmap") ? userns : NULL,
		.read_only = has_option(mount, "ro") || has_option(mount, "rro"),
	};

	TRY(err_wrap(disk_bind(&bind), "cannot mount %s", value_get_cstr(a, mount, "destination")));
	value_set_str(a, mount, "source", target);
	return rewrite_options(a, target, mount);
}

struct err *stage_mount(const char *dir, const char *userns, struct bytes config, struct buf *out)
{
	scoped_arena a = { 0 };
	struct disk_bind root = { .target = arena_printf(&a, "%s/rootfs", dir) };
	const struct value *groups;
	struct value spec, *mounts;

	TRY(json_parse(&a, config, &spec));
	groups = value_at(value_path(&spec, "linux.gidMappings"), 0);
	json_numbers(value_get(groups, "hostID"));
	TRY(make_stage(&a, dir, (gid_t)value_integer(value_get(groups, "hostID"))));
	root.source = value_cstr(&a, value_path(&spec, "root.path"));
	TRY(disk_bind(&root));
	value_set_str(&a, value_get(&spec, "root"), "path", root.target);
	mounts = value_get(&spec, "mounts");
	for (size_t i = 0; i < value_count(mounts); i++) {
		struct value *m = value_at(mounts, i);

		if (has_option(m, "rbind") || has_option(m, "bind"))
			TRY(bind_source(&a, arena_printf(&a, "%s/%zu", dir, i), userns, m));
	}
	json_write(out, &spec);
	return NULL;
}

static void for_each_entry(const char *dir, void (*fn)(const char *path))
{
	scoped_dir *d = opendir(dir);

	DIR_FOR(entry, d) {
		scoped_free char *path = mem_printf("%s/%s", dir, entry->d_name);

		if (entry->d_name[0] != '.')
			fn(path);
	}
}

static void unmount_entry(const char *path)
{
	if (!disk_is_mount(path))
		stage_unmount(path);
	/* Otherwise the removal of mounts below it would propagate into the container. */
	else if (mount(NULL, path, NULL, MS_REC | MS_PRIVATE, NULL) == 0)
		umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
}

void stage_unmount(const char *dir)
{
	for_each_entry(dir, unmount_entry);
}

struct err *stage_remove(const char *dir)
{
	stage_unmount(dir);
	return disk_remove(dir);
}
