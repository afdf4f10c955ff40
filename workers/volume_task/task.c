/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: prepares the volumes of a task, and runs its action. [fields: unchecked]
 *
 * The task runs as root on files that pods control. A pod could replace a directory by a link while
 * it is being read, so the volumes are bound with `nosymfollow`, in a mount namespace that ends with
 * the process. A target is emptied first, so that every action can be repeated.
 */
#include "workers/volume_task/task.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/disk/remove.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/mountinfo.h"
#include "base/release.h"
#include "master/backup/digest.h"

#define INPUT_BYTES_MAX     ((size_t)1 << 20)
#define MOUNTS_BYTES_MAX    ((size_t)64 << 20)
#define STATVFS_NOSYMFOLLOW 0x2000 /* ST_NOSYMFOLLOW, since glibc 2.37. */
#define ORIGINAL            "original"

/* ---- volumes ---- */

static struct err *bind_directory(const char *path, const char *name, bool writable)
{
	const unsigned long flags =
		MS_NOSYMFOLLOW | MS_NODEV | MS_NOSUID | (writable ? 0 : MS_RDONLY);
	struct statvfs fs;

	TRY(dir_make(name, 0700));
	if (mount(path, name, NULL, MS_BIND, NULL) != 0 ||
	    mount(NULL, name, NULL, MS_REMOUNT | MS_BIND | flags, NULL) != 0 ||
	    statvfs(name, &fs) != 0)
		return err_errno(errno, "cannot mount %s", path);
	if ((fs.f_flag & STATVFS_NOSYMFOLLOW) == 0)
		return err_new(ERR_UNIMPLEMENTED, "the node needs Linux 5.10 or later");
	return NULL;
}

const char *task_volume_path(struct arena *a, const struct task_volume *v)
{
	return v->is_device ? arena_printf(a, "/proc/self/fd/%d", v->fd)
			    : arena_printf(a, "%s/" TASK_VOLUME, v->dir);
}

struct err *task_volume_open(struct arena *a, const char *path, const char *dir, bool writable,
			     struct task_volume *ret)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return err_errno(errno, "cannot open the volume '%s'", path);
	*ret = (struct task_volume){ dir, -1, S_ISBLK(st.st_mode) };
	TRY(dir_make(dir, 0700));
	if (ret->is_device) {
		ret->fd = open(path, (writable ? O_WRONLY | O_EXCL : O_RDONLY) | O_CLOEXEC);
	} else {
		TRY(bind_directory(path, task_volume_path(a, ret), writable));
		ret->fd = open(task_volume_path(a, ret), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	return ret->fd < 0 ? err_errno(errno, "cannot open the volume '%s'", path) : NULL;
}

void task_volume_close(struct task_volume *v)
{
	scoped_arena a = { 0 };

	if (v->dir == NULL)
		return;
	if (!v->is_device)
		umount2(task_volume_path(&a, v), MNT_DETACH);
	fd_cleanup(&v->fd);
	v->dir = NULL;
}

/* Where unmounts do not propagate, this namespace would keep the devices of all pods busy. */
struct err *task_release_other_volumes(struct task *t)
{
	/* The working directory is volume-tasks/SLOT in that of the agent. */
	scoped_free char *own = realpath(".", NULL);
	scoped_free char *agent = realpath("../..", NULL);
	scoped_buf text = { 0 };
	struct mountinfo m;

	if (own == NULL || agent == NULL)
		return err_errno(errno, "cannot find the agent's directory");
	TRY(file_read("/proc/self/mountinfo", MOUNTS_BYTES_MAX, &text));
	for (char *lines = arena_text(t->a, buf_bytes(&text)); lines != NULL;) {
		if (!mountinfo_parse(strsep(&lines, "\n"), &m) ||
		    strncmp(m.point, own, min(strlen(own), strlen(m.point))) == 0)
			continue;
		if (strncmp(m.point, agent, strlen(agent)) == 0 ||
		    strstr(m.point, "/kubernetes.io") != NULL)
			umount2(m.point, MNT_DETACH | UMOUNT_NOFOLLOW);
	}
	return NULL;
}

struct err *task_volume_check_empty(const struct task_volume *v, bool *ret)
{
	scoped_free char *path = mem_printf("/proc/self/fd/%d", v->fd);

	return disk_check_empty(path, INT64_MAX, ret);
}

static struct err *empty_directory(void)
{
	scoped_dir *dir = opendir(TASK_VOLUME);

	if (dir == NULL)
		return err_errno(errno, "cannot read the volume");
	DIR_FOR(entry, dir)
		if (disk_entry_is_content(entry->d_name))
			TRY(disk_remove_at(dirfd(dir), entry->d_name));
	return NULL;
}

struct err *task_volume_sync(const struct task_volume *v)
{
	if ((v->is_device ? fsync(v->fd) : syncfs(v->fd)) != 0)
		return err_errno(errno, "cannot write the volume to its disk");
	if (v->is_device) /* Its users may bypass the page cache. */
		posix_fadvise(v->fd, 0, 0, POSIX_FADV_DONTNEED);
	return NULL;
}

struct err *task_copy_directory(struct arena *a, const char *from, const char *to,
				const char *reflink, uint64_t deadline_ms)
{
	/* With --archive alone, attributes that cannot be copied are no error. */
	struct task_program cp = {
		.argv = WORDS("cp", "--archive", "--preserve=xattr", "--no-target-directory",
			      arena_printf(a, "--reflink=%s", reflink), from, to),
		.environment = (const char *[]){ NULL },
		.deadline_ms = deadline_ms,
	};

	return task_program_run(a, &cp);
}

/* ---- actions ---- */

static struct err *write_piece(void *fd, struct bytes piece)
{
	return fd_write(*(const int *)fd, piece);
}

struct byte_sink task_sink_of_file(int *fd)
{
	return (struct byte_sink){ write_piece, fd };
}

static struct err *copy_volume(struct task *t, const char *source, struct task_volume *target)
{
	scoped_fd device = -1;

	if (value_count(t->users) > 0)
		return err_new(ERR_CONFLICT, "a pod still uses the claim");
	value_set(t->a, &t->answer, "consistent", value_bool(true));
	if (!target->is_device) {
		TRY(bind_directory(source, ORIGINAL, false));
		TRY(task_release_other_volumes(t));
		return task_copy_directory(t->a, ORIGINAL, TASK_VOLUME, "auto", 0);
	}
	device = open(source, O_RDONLY | O_CLOEXEC);
	if (device < 0)
		return err_errno(errno, "cannot open the volume '%s'", source);
	return task_release_other_volumes(t) ?: file_pour(device, task_sink_of_file(&target->fd));
}

static struct err *inspect_volume(struct task *t, const char *source)
{
	struct task_volume volume;
	bool is_empty;

	TRY(task_volume_open(t->a, source, ".", false, &volume));
	TRY(task_release_other_volumes(t));
	TRY(task_volume_check_empty(&volume, &is_empty));
	value_set(t->a, &t->answer, "empty", value_bool(is_empty));
	return NULL;
}

static struct err *run_action(struct task *t, const struct value *sources, const char *target)
{
	const char *source = value_cstr(t->a, value_at(sources, 0));
	const struct value *action = value_get(t->request, "action");
	struct task_volume volume;

	if (value_is(action, "erase"))
		return task_release_other_volumes(t) ?: task_erase(t);
	if (value_is(action, "check"))
		return task_release_other_volumes(t) ?: task_check(t);
	if (value_is(action, "prune"))
		return task_release_other_volumes(t) ?: task_prune(t);
	if (value_is(action, "inspect"))
		return inspect_volume(t, source);
	if (value_is(action, "backup"))
		return task_back_up(t, sources);
	if (!value_is(action, "copy") && !value_is(action, "restore"))
		return err_new(ERR_UNIMPLEMENTED, "this node does not know the action of the task");
	if (strcmp(source, target) == 0)
		return err_new(ERR_INVALID, "source and target are the same volume");
	TRY(task_volume_open(t->a, target, ".", true, &volume));
	if (!volume.is_device)
		TRY(empty_directory());
	if (value_is(action, "copy"))
		TRY(copy_volume(t, source, &volume));
	else
		TRY(task_release_other_volumes(t) ?: task_restore(t, &volume));
	return task_volume_sync(&volume);
}

/* ---- the process ---- */

static struct err *enter_directory(const char *dir)
{
	/* The agent is protected from the OOM killer, and its children inherit that. */
	scoped_fd score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	err_free(fd_write(score, BYTES_STR("1000")));
	TRY(disk_remove(dir));
	TRY(dir_make(dir, 0700));
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0)
		return err_errno(errno, "cannot create a mount namespace");
	return chdir(dir) != 0 ? err_errno(errno, "cannot enter %s", dir) : NULL;
}

static struct err *run_task(struct task *t)
{
	struct value *input = ARENA_NEW(t->a, struct value), *users = ARENA_NEW(t->a, struct value);
	const struct value *pods;
	scoped_buf text = { 0 };
	struct err *e;

	TRY(file_read("/proc/self/fd/0", INPUT_BYTES_MAX, &text));
	*input = volume_document_parse(t->a, buf_bytes(&text));
	t->request = value_get(input, "request");
	pods = value_get(input, "users");
	if (t->request == NULL || pods == NULL || pods->type != VALUE_OBJECT)
		return err_new(ERR_BAD_REQUEST, "the input is not a task");
	*users = value_list();
	for (size_t i = 0; i < value_member_count(pods); i++)
		if (!value_empty(&value_member_at(pods, i)->value))
			value_append(t->a, users, value_member_at(pods, i)->value);
	t->users = users;
	t->dir = value_get_cstr(t->a, input, "dir");
	t->pki = value_get_cstr(t->a, input, "pki");
	t->node = value_get_cstr(t->a, input, "node");
	t->places[0] =
		(struct space_place){ t->dir,
				      (uint64_t)value_integer(value_get(input, "dirThreshold")) };
	t->places[1] = (struct space_place){ value_get_cstr(t->a, input, "storage"),
					     (uint64_t)value_integer(
						     value_get(input, "storageThreshold")) };
	TRY(enter_directory(t->dir));
	e = run_action(t, value_get(input, "sources"), value_get_cstr(t->a, input, "target"));
	umount2(TASK_VOLUME, MNT_DETACH);
	umount2(ORIGINAL, MNT_DETACH);
	err_free(disk_remove(t->dir)); /* It never enters a mount. */
	return e;
}

int volume_task_main(void)
{
	scoped_arena a = { 0 };
	struct task t = { &a, .answer = value_object() };
	scoped_err struct err *e = NULL;

	prctl(PR_SET_NAME, "tripod-volume");
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	release_init();
	/* The write fails if the agent has died before the signal was set. */
	e = fd_write(STDOUT_FILENO, BYTES_STR("\n")) ?: run_task(&t);
	value_set_str(&a, &t.answer, "state", e == NULL ? "done" : "failed");
	if (e != NULL)
		value_set_str(&a, &t.answer, "message", e->message);
	return puts(arena_json_text(&a, &t.answer)) < 0;
}
