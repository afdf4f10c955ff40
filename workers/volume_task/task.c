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

static struct err *open_volume(struct task *t, const char *path, bool writable)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return err_errno(errno, "cannot open the volume '%s'", path);
	t->is_device = S_ISBLK(st.st_mode);
	if (t->is_device) {
		t->volume = open(path, (writable ? O_WRONLY | O_EXCL : O_RDONLY) | O_CLOEXEC);
	} else {
		TRY(bind_directory(path, TASK_VOLUME, writable));
		t->volume = open(TASK_VOLUME, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	return t->volume < 0 ? err_errno(errno, "cannot open the volume '%s'", path) : NULL;
}

/* Where unmounts do not propagate, this namespace would keep the devices of all pods busy. */
static struct err *release_other_volumes(struct task *t)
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

struct err *task_check_empty(const struct task *t, bool *ret)
{
	return disk_check_empty(arena_printf(t->a, "/proc/self/fd/%d", t->volume), INT64_MAX, ret);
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

struct err *task_sync_volume(const struct task *t)
{
	if ((t->is_device ? fsync(t->volume) : syncfs(t->volume)) != 0)
		return err_errno(errno, "cannot write the volume to its disk");
	if (t->is_device) /* Its users may bypass the page cache. */
		posix_fadvise(t->volume, 0, 0, POSIX_FADV_DONTNEED);
	return NULL;
}

/* ---- actions ---- */

static struct err *write_piece(void *task, struct bytes piece)
{
	return fd_write(((const struct task *)task)->volume, piece);
}

static struct err *copy_volume(struct task *t, const char *source)
{
	/* With --archive alone, attributes that cannot be copied are no error. */
	static const char *const argv[] = {
		"cp",        "--archive", "--preserve=xattr", "--no-target-directory", ORIGINAL,
		TASK_VOLUME, NULL
	};
	scoped_fd device = -1;

	if (value_count(t->users) > 0)
		return err_new(ERR_CONFLICT, "a pod still uses the claim");
	value_set(t->a, &t->answer, "consistent", value_bool(true));
	if (!t->is_device)
		return bind_directory(source, ORIGINAL, false) ?: release_other_volumes(t)
			       ?: task_program_run(t->a, &(struct task_program){
								 argv, (const char *[]){ NULL } });
	device = open(source, O_RDONLY | O_CLOEXEC);
	if (device < 0)
		return err_errno(errno, "cannot open the volume '%s'", source);
	return release_other_volumes(t) ?: file_pour(device, (struct byte_sink){ write_piece, t });
}

static struct err *inspect_volume(struct task *t)
{
	bool is_empty;

	TRY(task_check_empty(t, &is_empty));
	value_set(t->a, &t->answer, "empty", value_bool(is_empty));
	return NULL;
}

static struct err *run_action(struct task *t, const char *source, const char *target)
{
	const struct value *action = value_get(t->request, "action");

	if (value_is(action, "erase"))
		return release_other_volumes(t) ?: task_erase(t);
	if (value_is(action, "inspect"))
		return open_volume(t, source, false) ?: release_other_volumes(t) ?: inspect_volume(t);
	if (value_is(action, "backup"))
		return open_volume(t, source, false) ?: release_other_volumes(t) ?: task_back_up(t);
	if (!value_is(action, "copy") && !value_is(action, "restore"))
		return err_new(ERR_UNIMPLEMENTED, "this node does not know the action of the task");
	if (strcmp(source, target) == 0)
		return err_new(ERR_INVALID, "source and target are the same volume");
	TRY(open_volume(t, target, true));
	if (!t->is_device)
		TRY(empty_directory());
	TRY(value_is(action, "copy") ? copy_volume(t, source) : release_other_volumes(t) ?: task_restore(t));
	return task_sync_volume(t);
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
	TRY(enter_directory(value_get_cstr(t->a, input, "dir")));
	e = run_action(t, value_get_cstr(t->a, input, "source"),
		       value_get_cstr(t->a, input, "target"));
	umount2(TASK_VOLUME, MNT_DETACH);
	umount2(ORIGINAL, MNT_DETACH);
	err_free(disk_remove(value_get_cstr(t->a, input, "dir"))); /* It never enters a mount. */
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
