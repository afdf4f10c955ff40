/* SPDX-License-Identifier: Apache-2.0 */
/* io: see flex.h. */
#include "agent/storage/volume/flex/flex.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/remove.h"
#include "agent/storage/volume/volume_host.h"
#include "api/machinery/codec/json.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "net/loop/loop_process.h"

#define CALL_MS    600000    /* kubelet's limit for waitforattach. */
#define RECORD_MAX (4 << 20) /* Above the size of an object. */
#define POLL_MS    200

static atomic_bool stopping;

/* Work on one volume. */
struct work {
	struct arena *a;
	const struct flex_volume *v;
	const char *pods, *program;
	const char *mount, *attached, *call; /* See flex.h. */
	struct flex_answer answer;           /* Of the last call. */
};

/* ---- Records ---- */

/* Null if there is none. */
static struct err *read_record(struct arena *a, const char *path, struct value *ret)
{
	scoped_err struct err *e =
		json_parse(a, BYTES_STR(file_read_text(a, path, RECORD_MAX)), ret);

	if (e == NULL)
		return NULL;
	*ret = value_null();
	return access(path, F_OK) != 0 && errno == ENOENT ? NULL
							  : err_new(ERR_IO, "cannot read %s", path);
}

static const char *read_boot_id(struct arena *a)
{
	return file_read_text(a, "/proc/sys/kernel/random/boot_id", 64);
}

static struct err *write_record(const char *path, const struct value *record)
{
	scoped_buf text = { 0 };

	json_write(&text, record);
	return file_replace_durably(path, buf_bytes(&text), 0600);
}

static const char *record_path(struct arena *a, const char *pod_dir, const char *pod_volume)
{
	return arena_printf(a, "%s/flex/%s.json", pod_dir, pod_volume);
}

/* dir: where the driver may have mounted it; "" = nowhere. [fields: unchecked] */
static struct err *write_use(struct arena *a, const char *pod_dir, const struct flex_volume *v,
			     const char *dir)
{
	struct value record = value_object();

	value_set_str(a, &record, "driver", v->driver);
	value_set_str(a, &record, "name", v->name);
	value_set_str(a, &record, "podVolume", v->pod_volume);
	value_set_str(a, &record, "node", v->node);
	value_set_str(a, &record, "dir", dir);
	TRY(dir_make(arena_printf(a, "%s/flex", pod_dir), 0700));
	return write_record(record_path(a, pod_dir, v->pod_volume), &record);
}

static struct err *list_paths(struct arena *a, const char *directory, const char *pattern,
			      struct value *ret)
{
	scoped_dir *dir = opendir(directory);

	*ret = value_list();
	if (dir == NULL)
		return errno == ENOENT || errno == ENOTDIR
			       ? NULL
			       : err_errno(errno, "cannot read %s", directory);
	DIR_FOR(d, dir)
		if (fnmatch(pattern, d->d_name, FNM_PERIOD) == 0)
			value_append(a, ret,
				     value_str(arena_printf(a, "%s/%s", directory, d->d_name)));
	return NULL;
}

static void keep_first(struct err **first, struct err *e)
{
	if (*first == NULL)
		*first = e;
	else
		err_free(e);
}

/* Like add_all_uses, it adds what it can read also if it fails. */
static struct err *add_uses(struct arena *a, const char *pod_dir, struct value *uses)
{
	struct value paths, record;
	struct err *e = list_paths(a, arena_printf(a, "%s/flex", pod_dir), "*.json", &paths);

	for (size_t i = 0; i < value_count(&paths); i++) {
		keep_first(&e, read_record(a, value_cstr(a, value_at(&paths, i)), &record));
		if (record.type == VALUE_OBJECT)
			value_append(a, uses, record);
	}
	return e;
}

static struct err *add_all_uses(struct arena *a, const char *pods, struct value *uses)
{
	struct value paths;
	struct err *e = list_paths(a, pods, "*", &paths);

	for (size_t i = 0; i < value_count(&paths); i++)
		keep_first(&e, add_uses(a, value_cstr(a, value_at(&paths, i)), uses));
	return e;
}

/* [fields: unchecked] */
static struct flex_volume volume_of_use(struct arena *a, const struct value *use)
{
	return (struct flex_volume){ .driver = value_get_cstr(a, use, "driver"),
				     .name = value_get_cstr(a, use, "name"),
				     .pod_volume = value_get_cstr(a, use, "podVolume"),
				     .node = value_get_cstr(a, use, "node") };
}

void flex_add_in_use(struct arena *a, const char *pods, struct value *list)
{
	scoped_arena scratch = { 0 };
	struct value uses = value_list();

	err_free(add_all_uses(&scratch, pods, &uses));
	for (size_t i = 0; i < value_count(&uses); i++) {
		struct flex_volume v = volume_of_use(&scratch, value_at(&uses, i));
		const char *name = arena_printf(a, "%s/%s", v.driver, v.name);

		if (!value_list_has(list, BYTES_STR(name)))
			value_append(a, list, value_str(name));
	}
}

bool flex_has_volumes(const char *pod_dir)
{
	scoped_free char *directory = mem_printf("%s/flex", pod_dir);

	return access(directory, F_OK) == 0;
}

static const char *escape_driver(struct arena *a, const struct flex_volume *v)
{
	char *name = arena_strdup(a, v->driver);

	for (char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash, '/'))
		*slash = '~';
	return name;
}

const char *flex_directory(struct arena *a, const char *pod_dir, const struct flex_volume *v)
{
	return arena_printf(a, "%s/volumes/%s/%s", pod_dir, escape_driver(a, v), v->name);
}

struct err *flex_reserve(const char *pod_dir, const struct flex_volume *v)
{
	scoped_arena a = { 0 };
	const char *program;

	if (access(record_path(&a, pod_dir, v->pod_volume), F_OK) == 0)
		return NULL;
	TRY(flex_program(&a, v->driver, &program));
	if (access(program, X_OK) != 0)
		return err_new(ERR_UNIMPLEMENTED, "no volume plugin matched: cannot run %s: %s",
			       program, strerror(errno));
	return write_use(&a, pod_dir, v, "");
}

/* ---- Calls ---- */

void flex_set_stopping(bool is_stopping)
{
	atomic_store(&stopping, is_stopping);
}

static struct err *check_stopping(void)
{
	return atomic_load(&stopping) ? err_new(ERR_CANCELED, "the agent is closing") : NULL;
}

/* Unique, also over reboots; "" if it has ended. */
static const char *name_process(struct arena *a, int pid)
{
	unsigned long long start = loop_process_start_time(pid);

	return start == 0 ? "" : arena_printf(a, "%d %llu %s", pid, start, read_boot_id(a));
}

/* A call of the previous agent may still attach or format the disk. */
static struct err *await_earlier_call(struct work *w)
{
	const char *process = file_read_text(w->a, w->call, 128);
	int pid = (int)strtol(process, NULL, 10);
	scoped_fd fd = (int)syscall(SYS_pidfd_open, pid, 0);
	struct pollfd end = { .fd = fd, .events = POLLIN };

	for (int ms = 0; pid > 1 && strcmp(process, name_process(w->a, pid)) == 0; ms += POLL_MS) {
		TRY(check_stopping());
		if (ms >= CALL_MS) {
			kill(-pid, SIGKILL);
			return err_new(ERR_IO, "an earlier call of the driver has not ended");
		}
		(void)poll(&end, 1, POLL_MS);
	}
	return disk_remove(w->call);
}

/* Waits for the volume's turn, which lasts until *ret_lock is closed: each volume has a byte of one lock file. */
static struct err *begin_work(struct work *w, const char *pod_dir, int *ret_lock)
{
	struct flock range = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1 };
	unsigned long long hash = volume_path_hash(w->v->name);
	const char *root;

	TRY(flex_program(w->a, w->v->driver, &w->program));
	w->pods = dirname(arena_strdup(w->a, pod_dir));
	root = arena_printf(w->a, "%s/flex/%s", dirname(arena_strdup(w->a, w->pods)),
			    escape_driver(w->a, w->v));
	w->mount = arena_printf(w->a, "%s/mounts/%s", root, w->v->name);
	w->attached = arena_printf(w->a, "%s/%016llx.attached", root, hash);
	w->call = arena_printf(w->a, "%s/%016llx.call", root, hash);
	TRY(dir_make(root, 0700));
	*ret_lock = open(arena_printf(w->a, "%s/.lock", root), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	range.l_start = (off_t)(hash % INT32_MAX);
	if (*ret_lock < 0 || TEMP_FAILURE_RETRY(fcntl(*ret_lock, F_OFD_SETLKW, &range)) != 0)
		return err_errno(errno, "cannot lock %s", root);
	return await_earlier_call(w);
}

static struct err *run_driver(struct work *w, const char *const *argv)
{
	struct program p = { .argv = argv, .timeout_ms = CALL_MS, .abandon = &stopping };
	scoped_buf output = { 0 };
	const char *process;
	int status = 0;

	TRY(check_stopping());
	TRY(program_start(&p));
	process = name_process(w->a, p.pid);
	/* A full disk must not prevent unmounting. */
	err_free(file_write(w->call, BYTES_STR(process), 0600));
	TRY(program_wait(&p, &output, &status));
	unlink(w->call);
	return flex_answer_read(w->a, argv[1], buf_bytes(&output), status, &w->answer);
}
#define CALL(w, ...) run_driver(w, (const char *const[]){ (w)->program, __VA_ARGS__, NULL })

/* ---- Mounting ---- */

static struct err *attach_device(struct work *w, const char *options, const char **ret)
{
	TRY(CALL(w, "attach", options, w->v->node));
	*ret = w->answer.device;
	TRY(CALL(w, "waitforattach", *ret, options));
	if (w->answer.is_supported)
		*ret = w->answer.device;
	return NULL;
}

/* [fields: unchecked] */
static struct err *mount_device(struct work *w)
{
	const char *options = flex_options(w->a, w->v, false), *device;
	struct value record;
	struct flex_volume writable = *w->v;
	const char *source;

	TRY(read_record(w->a, w->attached, &record));
	writable.read_only = false;
	source = flex_options(w->a, &writable, false);
	/* Pods choose the names of their own volumes, and must not get another pod's disk by that. */
	if (record.type == VALUE_OBJECT && !value_is(value_get(&record, "source"), source))
		return err_new(ERR_CONFLICT, "another volume with this name and driver, but other "
					     "options, is attached to the node");
	if (disk_is_mount(w->mount))
		return NULL;
	record = value_object();
	value_set_str(w->a, &record, "source", source);
	TRY(dir_make(w->mount, 0750));
	TRY(write_record(w->attached, &record));
	TRY(attach_device(w, options, &device));
	value_set_str(w->a, &record, "device", device);
	value_set_str(w->a, &record, "boot", read_boot_id(w->a));
	TRY(write_record(w->attached, &record));
	TRY(CALL(w, "mountdevice", w->mount, device, options));
	if (w->answer.is_supported || device[0] == '\0')
		return NULL;
	return disk_mount_device(device, w->mount, value_get_cstr(w->a, w->v->source, "fsType"),
				 w->v->read_only ? "ro" : "", DISK_FORMAT_USUAL);
}

static struct err *mount_for_pod(struct work *w, const char *dir)
{
	TRY(dir_make(dir, 0750));
	TRY(CALL(w, "mount", dir, flex_options(w->a, w->v, true)));
	if (w->answer.is_supported)
		return NULL;
	return disk_bind(&(struct disk_bind){ .source = w->mount, .target = dir });
}

struct err *flex_mount(const char *pod_dir, const struct flex_volume *v, const char *dir,
		       struct flex_capabilities *ret)
{
	scoped_arena a = { 0 };
	struct work w = { .a = &a, .v = v };
	scoped_fd lock = -1;
	struct err *e;

	TRY(begin_work(&w, pod_dir, &lock));
	TRY(CALL(&w, "init"));
	*ret = w.answer.capabilities;
	if (disk_is_mount(dir))
		return NULL;
	if (ret->attach)
		TRY(mount_device(&w));
	TRY(write_use(&a, pod_dir, v, dir));
	e = mount_for_pod(&w, dir);
	if (e != NULL && e->code != ERR_CANCELED)
		rmdir(dir); /* Then no `unmount` follows. */
	return e;
}

struct err *flex_expand(const char *pod_dir, const struct flex_volume *v, const char *dir,
			int64_t old_bytes, int64_t new_bytes)
{
	scoped_arena a = { 0 };
	struct work w = { .a = &a, .v = v };
	const char *options = flex_options(&a, v, false);
	const char *old_size = arena_printf(&a, "%lld", (long long)old_bytes);
	const char *new_size = arena_printf(&a, "%lld", (long long)new_bytes);
	struct flex_capabilities capabilities;
	struct value record;
	scoped_fd lock = -1;

	TRY(begin_work(&w, pod_dir, &lock));
	TRY(CALL(&w, "init"));
	capabilities = w.answer.capabilities;
	TRY(CALL(&w, "expandvolume", options, w.mount, new_size, old_size));
	if (!capabilities.requires_fs_resize)
		return NULL;
	TRY(read_record(&a, w.attached, &record));
	TRY(CALL(&w, "expandfs", options, value_get_cstr(&a, &record, "device"), dir, new_size,
		 old_size));
	return w.answer.is_supported ? NULL : disk_grow_mounted(dir);
}

/* ---- Unmounting ---- */

/* Only an empty directory is removed: what a driver has left may be the user's data. */
static struct err *unmount_path(struct work *w, const char *call, const char *path)
{
	TRY(CALL(w, call, path));
	if (!w->answer.is_supported)
		TRY(host_unmount_volumes(path));
	if (remove(path) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", path);
	return NULL;
}

/* After a reboot the directory is empty. Some drivers still have a lock to release; others refuse the call. */
static struct err *unmount_for_pod(struct work *w, const char *dir)
{
	bool was_mounted = disk_is_mount(dir);
	struct err *e;

	if (!was_mounted && faccessat(AT_FDCWD, dir, F_OK, AT_SYMLINK_NOFOLLOW) != 0 &&
	    errno == ENOENT)
		return NULL;
	e = unmount_path(w, "unmount", dir);
	if (e == NULL || e->code == ERR_CANCELED || was_mounted || rmdir(dir) != 0)
		return e;
	err_free(e);
	return NULL;
}

/* Counts the uses that may have a mount. [fields: unchecked] */
static struct err *count_users(struct work *w, size_t *count)
{
	struct value uses = value_list();

	TRY(add_all_uses(w->a, w->pods, &uses));
	VALUE_FOR(use, &uses)
		*count += value_is(value_get(use, "driver"), w->v->driver) &&
			  value_is(value_get(use, "name"), w->v->name) &&
			  !value_empty(value_get(use, "dir"));
	return NULL;
}

/* A file system that is still mounted somewhere would lose data. [fields: unchecked] */
static struct err *check_unused(struct work *w)
{
	struct value record;
	const char *device;
	struct stat st;

	TRY(read_record(w->a, w->attached, &record));
	device = value_get_cstr(w->a, &record, "device");
	/* After a reboot, another disk may have that name. */
	if (value_is(value_get(&record, "boot"), read_boot_id(w->a)) && stat(device, &st) == 0 &&
	    S_ISBLK(st.st_mode) && disk_device_is_used(device))
		return err_new(ERR_CONFLICT, "%s is still in use on the node", device);
	return NULL;
}

static struct err *detach_device(struct work *w)
{
	if (disk_is_mount(w->mount))
		TRY(unmount_path(w, "unmountdevice", w->mount));
	TRY(check_unused(w));
	TRY(CALL(w, "detach", w->v->name, w->v->node));
	rmdir(w->mount);
	return disk_remove(w->attached);
}

/* [fields: unchecked] */
static struct err *release_use(const char *pod_dir, const struct value *use)
{
	scoped_arena a = { 0 };
	const struct flex_volume v = volume_of_use(&a, use);
	const char *dir = value_get_cstr(&a, use, "dir");
	struct work w = { .a = &a, .v = &v };
	size_t users = 0;
	scoped_fd lock = -1;

	TRY(begin_work(&w, pod_dir, &lock));
	if (dir[0] != '\0')
		TRY(unmount_for_pod(&w, dir));
	if (access(w.attached, F_OK) == 0) {
		TRY(count_users(&w, &users));
		if (users == (dir[0] != '\0' ? 1 : 0))
			TRY(detach_device(&w));
	}
	return disk_remove(record_path(&a, pod_dir, v.pod_volume));
}

struct err *flex_release(const char *pod_dir)
{
	struct value uses = value_list();
	scoped_arena a = { 0 };

	TRY(add_uses(&a, pod_dir, &uses));
	for (size_t i = 0; i < value_count(&uses); i++)
		TRY(err_wrap(release_use(pod_dir, value_at(&uses, i)),
			     "UnmountVolume.TearDown failed for volume \"%s\" ",
			     value_get_cstr(&a, value_at(&uses, i), "name")));
	return disk_remove(arena_printf(&a, "%s/flex", pod_dir));
}

struct err *flex_release_all(const char *pods)
{
	scoped_arena a = { 0 };
	struct value paths;
	struct err *e = list_paths(&a, pods, "*", &paths);

	for (size_t i = 0; i < value_count(&paths); i++) {
		const char *pod_dir = value_cstr(&a, value_at(&paths, i));

		keep_first(&e,
			   host_unmount_volumes(arena_printf(&a, "%s/volume-subpaths", pod_dir)));
		keep_first(&e, flex_release(pod_dir));
	}
	return e;
}
