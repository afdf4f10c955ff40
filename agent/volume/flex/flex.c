/* SPDX-License-Identifier: Apache-2.0 */
/* I/O: see flex.h. */
#include "agent/volume/flex/flex.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/disk/device.h"
#include "agent/disk/mount.h"
#include "agent/disk/program.h"
#include "agent/disk/remove.h"
#include "agent/volume/volume_host.h"
#include "api/machinery/codec/json.h"
#include "base/file.h"

#define CALL_MS    600000    /* kubelet's limit for waitforattach. */
#define RECORD_MAX (4 << 20) /* Above the size of an object. */

/* Work on one volume. */
struct work {
	struct arena *a;
	const struct flex_volume *v;
	const char *pods, *program;
	const char *home, *mount, *attached; /* See flex.h. */
	struct flex_answer answer;           /* Of the last call. */
};

/* ---- Records ---- */

/* Null if there is none. */
static struct value read_record(struct arena *a, const char *path)
{
	struct value record;
	scoped_err struct err *e =
		json_parse(a, BYTES_STR(file_read_text(a, path, RECORD_MAX)), &record);

	return e == NULL ? record : value_null();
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

/* dir: where the driver may have mounted it; "" = nowhere. A use is not an API object. */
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

static struct value list_paths(struct arena *a, const char *directory, const char *pattern)
{
	struct value paths = value_list();
	DIR *dir = opendir(directory);
	struct dirent *d;

	if (dir == NULL)
		return paths;
	while ((d = readdir(dir)) != NULL)
		if (fnmatch(pattern, d->d_name, FNM_PERIOD) == 0)
			value_append(a, &paths,
				     value_str(arena_printf(a, "%s/%s", directory, d->d_name)));
	closedir(dir);
	return paths;
}

static void add_uses(struct arena *a, const char *pod_dir, struct value *uses)
{
	struct value paths = list_paths(a, arena_printf(a, "%s/flex", pod_dir), "*.json");

	for (size_t i = 0; i < value_count(&paths); i++) {
		struct value record = read_record(a, value_cstr(a, value_at(&paths, i)));

		if (record.type == VALUE_OBJECT)
			value_append(a, uses, record);
	}
}

static struct value list_uses(struct arena *a, const char *pods)
{
	struct value paths = list_paths(a, pods, "*"), uses = value_list();

	for (size_t i = 0; i < value_count(&paths); i++)
		add_uses(a, value_cstr(a, value_at(&paths, i)), &uses);
	return uses;
}

/* A use is not an API object. */
static struct flex_volume volume_of_use(struct arena *a, const struct value *use)
{
	return (struct flex_volume){ .driver = value_cstr(a, value_get(use, "driver")),
				     .name = value_cstr(a, value_get(use, "name")),
				     .pod_volume = value_cstr(a, value_get(use, "podVolume")),
				     .node = value_cstr(a, value_get(use, "node")) };
}

void flex_add_in_use(struct arena *a, const char *pods, struct value *list)
{
	scoped_arena scratch = { 0 };
	struct value uses = list_uses(&scratch, pods);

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

/* Waits for the volume's turn, which lasts until *ret_lock is closed: each volume has a byte of one lock file. */
static struct err *begin_work(struct work *w, const char *pod_dir, int *ret_lock)
{
	struct flock range = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1 };
	const char *root;

	TRY(flex_program(w->a, w->v->driver, &w->program));
	w->pods = dirname(arena_strdup(w->a, pod_dir));
	root = arena_printf(w->a, "%s/flex", dirname(arena_strdup(w->a, w->pods)));
	w->home = arena_printf(w->a, "%s/%s/%s", root,
			       basename(dirname(arena_strdup(w->a, w->program))), w->v->name);
	w->mount = arena_printf(w->a, "%s/mount", w->home);
	w->attached = arena_printf(w->a, "%s/attached", w->home);
	TRY(dir_make(root, 0700));
	*ret_lock = open(arena_printf(w->a, "%s/.lock", root), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	range.l_start = (off_t)(volume_path_hash(w->home) % INT32_MAX);
	if (*ret_lock < 0 || TEMP_FAILURE_RETRY(fcntl(*ret_lock, F_OFD_SETLKW, &range)) != 0)
		return err_errno(errno, "cannot lock %s", root);
	return NULL;
}

static struct err *run_driver(struct work *w, const char *const *argv)
{
	scoped_buf output = { 0 };
	int status = 0;

	TRY(disk_program_run(argv, CALL_MS, &output, &status));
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

static struct err *mount_device(struct work *w)
{
	const char *options = flex_options(w->a, w->v, false), *device;
	struct value record = read_record(w->a, w->attached);
	struct flex_volume writable = *w->v;
	const char *source;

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
	TRY(write_record(w->attached, &record));
	TRY(CALL(w, "mountdevice", w->mount, device, options));
	if (w->answer.is_supported || device[0] == '\0')
		return NULL;
	return disk_mount_device(device, w->mount,
				 value_cstr(w->a, value_get(w->v->source, "fsType")),
				 w->v->read_only ? "ro" : "");
}

struct err *flex_mount(const char *pod_dir, const struct flex_volume *v, const char *dir,
		       struct flex_capabilities *ret)
{
	scoped_arena a = { 0 };
	struct work w = { .a = &a, .v = v };
	scoped_fd lock = -1;

	TRY(begin_work(&w, pod_dir, &lock));
	TRY(CALL(&w, "init"));
	*ret = w.answer.capabilities;
	if (disk_is_mount(dir))
		return NULL;
	if (ret->attach)
		TRY(mount_device(&w));
	TRY(write_use(&a, pod_dir, v, dir));
	TRY(dir_make(dir, 0750));
	TRY(CALL(&w, "mount", dir, flex_options(&a, v, true)));
	if (w.answer.is_supported)
		return NULL;
	return disk_bind(&(struct disk_bind){ .source = w.mount, .target = dir });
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
	record = read_record(&a, w.attached);
	TRY(CALL(&w, "expandfs", options, value_cstr(&a, value_get(&record, "device")), dir,
		 new_size, old_size));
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

/* Counts the uses that may have a mount. A use is not an API object. */
static size_t count_users(struct work *w)
{
	struct value uses = list_uses(w->a, w->pods);
	size_t count = 0;

	for (size_t i = 0; i < value_count(&uses); i++) {
		const struct value *use = value_at(&uses, i);

		count += value_is(value_get(use, "driver"), w->v->driver) &&
			 value_is(value_get(use, "name"), w->v->name) &&
			 !value_empty(value_get(use, "dir"));
	}
	return count;
}

static struct err *detach_device(struct work *w)
{
	if (disk_is_mount(w->mount))
		TRY(unmount_path(w, "unmountdevice", w->mount));
	TRY(CALL(w, "detach", w->v->name, w->v->node));
	TRY(disk_remove(w->attached));
	rmdir(w->mount);
	rmdir(w->home);
	return NULL;
}

/* A use is not an API object. */
static struct err *release_use(const char *pod_dir, const struct value *use)
{
	scoped_arena a = { 0 };
	const struct flex_volume v = volume_of_use(&a, use);
	const char *dir = value_cstr(&a, value_get(use, "dir"));
	struct work w = { .a = &a, .v = &v };
	scoped_fd lock = -1;

	TRY(begin_work(&w, pod_dir, &lock));
	/* A mount that failed leaves an empty directory, and drivers refuse to unmount that. */
	if (dir[0] != '\0' && rmdir(dir) != 0 && errno != ENOENT)
		TRY(unmount_path(&w, "unmount", dir));
	if (access(w.attached, F_OK) == 0 && count_users(&w) == (dir[0] != '\0' ? 1 : 0))
		TRY(detach_device(&w));
	return disk_remove(record_path(&a, pod_dir, v.pod_volume));
}

struct err *flex_release(const char *pod_dir)
{
	struct value uses = value_list();
	scoped_arena a = { 0 };

	add_uses(&a, pod_dir, &uses);
	for (size_t i = 0; i < value_count(&uses); i++)
		TRY(err_wrap(release_use(pod_dir, value_at(&uses, i)),
			     "UnmountVolume.TearDown failed for volume \"%s\" ",
			     value_cstr(&a, value_get(value_at(&uses, i), "name"))));
	return disk_remove(arena_printf(&a, "%s/flex", pod_dir));
}
