/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: looks up CDI devices. The files are read for each container that has such devices, since
 * drivers write them just before it starts. A broken file does not affect the devices of others,
 * and is named if a device is missing. [fields: unchecked]
 */
#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "agent/pod/cdi/cdi.h"
#include "base/os/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/os/directory.h"

struct spec_file {
	const char *path, *dir;
	struct value edits; /* For all its devices; null once they are in the result. */
};

struct wanted {
	const char *name;
	struct spec_file *file;
	const char *conflict; /* Another file of the same directory that has it. */
	struct value edits;
};

struct search {
	struct arena *a;
	struct wanted *items;
	size_t count;
	struct map by_name;
	const char *broken; /* About a file that cannot be read; "" = none. */
};

static struct err *search_file(struct search *s, const char *dir, const char *path)
{
	const struct value *devices, *common;
	struct spec_file *file = NULL;
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct value spec;
	const char *kind;

	TRY(file_read(path, LIMIT_CDI_FILE_BYTES, &text));
	TRY(err_wrap(cdi_spec_parse(&a, buf_bytes(&text), &spec), "%s", path));
	kind = value_get_cstr(&a, &spec, "kind");
	devices = value_get(&spec, "devices");
	common = value_get(&spec, "containerEdits");
	VALUE_FOR(device, devices) {
		scoped_free char *name =
			mem_printf("%s=%s", kind, value_get_cstr(&a, device, "name"));
		struct wanted *w = map_get(&s->by_name, BYTES_STR(name));

		if (w == NULL)
			continue;
		if (file == NULL) {
			file = ARENA_NEW(s->a, struct spec_file);
			file->path = arena_strdup(s->a, path);
			file->dir = dir;
			file->edits = common != NULL ? value_copy_deep(s->a, common) : value_null();
		}
		w->conflict = w->file != NULL && w->file->dir == dir ? w->file->path : NULL;
		w->file = file;
		w->edits = value_copy_deep(s->a, value_get(device, "containerEdits"));
	}
	return NULL;
}

static void search_dir(struct search *s, const char *dir)
{
	scoped_dir *d = opendir(dir);

	DIR_FOR(entry, d) {
		scoped_free char *path = mem_printf("%s/%s", dir, entry->d_name);
		const char *suffix = strrchr(entry->d_name, '.') ?: "";
		scoped_err struct err *e = NULL;
		struct stat st;

		if ((strcmp(suffix, ".json") == 0 || strcmp(suffix, ".yaml") == 0) &&
		    stat(path, &st) == 0 && S_ISREG(st.st_mode))
			e = search_file(s, dir, path);
		if (e != NULL && s->broken[0] == '\0')
			s->broken = arena_printf(s->a, "; a file was skipped: %s", e->message);
	}
}

static const char *get_node_type(mode_t mode)
{
	if (S_ISFIFO(mode))
		return "p";
	if (S_ISBLK(mode))
		return "b";
	return S_ISCHR(mode) ? "c" : NULL;
}

/* What the file leaves out is taken from the device of the machine. */
static struct err *complete_node(struct arena *a, struct value *node)
{
	const char *key = value_empty(value_get(node, "hostPath")) ? "path" : "hostPath";
	const char *path = value_get_cstr(a, node, key);
	const char *type = value_get_cstr(a, node, "type"), *actual;
	const bool has_numbers = !value_empty(value_get(node, "major"));
	const bool complete = type[0] == 'p' || (type[0] != '\0' && has_numbers);
	struct stat st;

	if (stat(path, &st) != 0)
		return complete ? NULL : err_errno(errno, "cannot find %s", path);
	actual = get_node_type(st.st_mode);
	if (actual != NULL && value_get(node, "fileMode") == NULL)
		value_set(a, node, "fileMode", value_int(st.st_mode & 07777));
	if (complete)
		return NULL;
	if (actual == NULL)
		return err_new(ERR_INVALID, "%s is not a device", path);
	if (type[0] != '\0' && type[0] != actual[0])
		return err_new(ERR_INVALID, "%s has the type %s, not %s", path, actual, type);
	value_set_str(a, node, "type", actual);
	if (!has_numbers) {
		value_set(a, node, "major", value_int(major(st.st_rdev)));
		value_set(a, node, "minor", value_int(minor(st.st_rdev)));
	}
	return NULL;
}

/* Both are like "runc://1.4". False for different programs. */
static bool is_older(const char *runtime, const char *other)
{
	return strncmp(runtime, other, strcspn(other, "/")) == 0 && strverscmp(runtime, other) < 0;
}

/* An OCI runtime ignores fields that are newer than it is. */
static struct err *check_runtime(const char *runtime, const struct value *edits)
{
	static const struct {
		const char *field, *runc, *crun;
	} first[] = {
		{ "netDevices", "runc://1.4", "crun://1.22" },
		{ "intelRdt.schemata", "runc://1.4", "crun://1.22" },
		{ "intelRdt.enableMonitoring", "runc://1.4", "crun://1.24" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(first); i++)
		if (!value_empty(value_path(edits, first[i].field)) &&
		    (is_older(runtime, first[i].runc) || is_older(runtime, first[i].crun)))
			return err_new(ERR_UNIMPLEMENTED, "%s needs a newer runtime than %s",
				       first[i].field, runtime);
	return NULL;
}

/* The OCI configuration has one entry for each interface, so a repeated one would be lost. */
static struct err *check_interfaces(const struct value *list, const char *key)
{
	struct map seen = { 0 };
	bool repeated = false;

	for (size_t i = 0; !repeated && i < value_count(list); i++) {
		struct value *name = value_get(value_at(list, i), key);

		repeated = map_set(&seen, value_bytes(name), name) != NULL;
	}
	map_deinit(&seen);
	return repeated ? err_new(ERR_INVALID, "two netDevices have the same %s", key) : NULL;
}

static struct err *move_edits(struct arena *a, const struct cdi_host *host, struct value *edits,
			      struct value *list)
{
	struct value *nodes = value_get(edits, "deviceNodes");

	TRY(check_interfaces(value_get(edits, "netDevices"), "hostInterfaceName"));
	TRY(check_interfaces(value_get(edits, "netDevices"), "name"));
	TRY(check_runtime(host->runtime, edits));
	for (size_t i = 0; i < value_count(nodes); i++)
		TRY(complete_node(a, value_at(nodes, i)));
	if (!value_empty(edits))
		value_append(a, list, *edits);
	*edits = value_null();
	return NULL;
}

static struct err *add_device(struct search *s, const struct cdi_host *host, struct wanted *w,
			      struct value *list)
{
	if (w->file == NULL)
		return err_new(ERR_NOT_FOUND, "no CDI file of the node has it%s", s->broken);
	if (w->conflict != NULL)
		return err_new(ERR_CONFLICT, "it is in both %s and %s", w->conflict, w->file->path);
	TRY(move_edits(s->a, host, &w->file->edits, list));
	return move_edits(s->a, host, &w->edits, list);
}

static size_t count_edits(const struct value *list)
{
	size_t count = 0;

	for (size_t i = 0; i < value_item_count(list); i++)
		for (size_t k = 0; k < value_count(value_item(list, i)); k++)
			count += value_count(&value_member_at(value_item(list, i), k)->value);
	return count;
}

struct err *cdi_resolve(struct arena *a, const struct cdi_host *host, const struct value *names,
			struct value *ret)
{
	struct search s = { .a = a, .broken = "" };

	*ret = value_list();
	if (value_count(names) == 0)
		return NULL;
	s.items = arena_zalloc(a, value_count(names) * sizeof(*s.items));
	for (size_t i = 0; i < value_count(names); i++) {
		const char *name = value_cstr(a, value_at(names, i));

		if (map_get(&s.by_name, BYTES_STR(name)) != NULL)
			continue;
		s.items[s.count].name = name;
		map_set(&s.by_name, BYTES_STR(name), &s.items[s.count++]);
	}
	for (size_t i = 0; i < host->dir_count; i++)
		search_dir(&s, host->dirs[i]);
	map_deinit(&s.by_name);
	for (size_t i = 0; i < s.count; i++)
		TRY(err_wrap(add_device(&s, host, &s.items[i], ret),
			     "unresolvable CDI device %.256s", s.items[i].name));
	if (count_edits(ret) > LIMIT_CONTAINER_DEVICE_EDITS)
		return err_new(ERR_TOO_LARGE, "the CDI devices have more than %d edits",
			       (int)LIMIT_CONTAINER_DEVICE_EDITS);
	return NULL;
}
