/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: copies a volume of local-path with reflinks.
 *
 * The copy is among the deleted volumes of agent/storage/volume/local_path.c, where the agent removes
 * whatever is not locked. So a task that is killed leaves nothing for ever.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/os/file.h"
#include "workers/volume_task/source.h"

static bool has_reflinks(const char *dir)
{
	scoped_fd from = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	scoped_fd to = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

	return from >= 0 && to >= 0 && ioctl(to, FICLONE, from) == 0;
}

static struct err *make_locked_directory(struct task_source *s, const char *removed)
{
	const char *dir = arena_printf(s->a, "%s/removed", s->volume.dir);

	TRY(dir_make(removed, 0700));
	TRY(task_volume_open(s->a, removed, dir, true, &s->clone.parent));
	TRY(disk_remove_at(s->clone.parent.fd, s->clone.name));
	if (mkdirat(s->clone.parent.fd, s->clone.name, 0700) != 0)
		return err_errno(errno, "cannot create a directory in %s", removed);
	s->clone.fd = openat(s->clone.parent.fd, s->clone.name, O_RDONLY | O_CLOEXEC);
	if (s->clone.fd < 0 || flock(s->clone.fd, LOCK_EX | LOCK_NB) != 0)
		return err_errno(errno, "cannot lock a directory in %s", removed);
	return NULL;
}

void source_prepare_clone(struct task_source *s, const char *path)
{
	const char *root = dirname(arena_strdup(s->a, path));
	const char *name = basename(arena_strdup(s->a, path));
	const char *record = arena_printf(s->a, "%s/.volumes/%s", root, name);
	scoped_err struct err *e = NULL;

	if (access(record, F_OK) != 0 || !has_reflinks(root))
		return;
	s->clone.name = arena_printf(s->a, "clone-of-%s", name);
	e = make_locked_directory(s, arena_printf(s->a, "%s/.removed", root));
	if (e != NULL)
		source_remove_clone(s);
}

struct task_volume source_clone_volume(const struct task_source *s)
{
	const char *parent = task_volume_path(s->a, &s->clone.parent);

	return (struct task_volume){ arena_printf(s->a, "%s/%s", parent, s->clone.name), -1 };
}

struct err *source_take_clone(const struct task_source *s, uint64_t deadline_ms)
{
	const struct task_volume clone = source_clone_volume(s);

	return task_copy_directory(s->a, task_volume_path(s->a, &s->volume),
				   task_volume_path(s->a, &clone), "always", deadline_ms);
}

void source_remove_clone(struct task_source *s)
{
	if (s->clone.fd > 0) {
		err_free(disk_remove_at(s->clone.parent.fd, s->clone.name));
		close(s->clone.fd);
	}
	s->clone.fd = 0;
	task_volume_close(&s->clone.parent);
}
