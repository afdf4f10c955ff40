/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads the manifests of a directory that are new or have changed. A file that is being written keeps its
 * previous content meanwhile. One that cannot be read counts as a file with an error, and so does an empty one:
 * `command > FILE` leaves it while the command works, and when it fails.
 */
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <sys/stat.h>

#include "api/machinery/tripod/helm_chart.h"
#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/limits.h"
#include "master/manifests/manifest.h"

#define SKIP ".skip"

static bool has_suffix(struct bytes name, const char *suffix)
{
	size_t len = strlen(suffix);

	return name.len > len &&
	       strncasecmp((const char *)name.data + name.len - len, suffix, len) == 0;
}

/* Also NAME.skip for such a name. */
static bool is_manifest(const char *path)
{
	struct bytes name = BYTES_STR(path);

	if (has_suffix(name, SKIP))
		name.len -= strlen(SKIP);
	return has_suffix(name, ".yaml") || has_suffix(name, ".yml") || has_suffix(name, ".json") ||
	       helm_static_is_archive(name);
}

/* ---- files ---- */

static void drop_objects(struct manifest_file *f)
{
	for (size_t i = 0; i < f->count; i++)
		free(f->objects[i].problem);
	f->count = 0;
}

void manifest_file_free(struct manifest_file *f)
{
	if (f == NULL)
		return;
	drop_objects(f);
	arena_deinit(&f->arena);
	free(f);
}

static void hash_content(struct bytes content, char ret[65])
{
	uint8_t hash[EVP_MAX_MD_SIZE];

	ASSERT(EVP_Digest(content.data, content.len, hash, NULL, EVP_sha256(), NULL) == 1);
	for (int i = 0; i < 32; i++)
		snprintf(ret + 2 * i, 3, "%02x", hash[i]);
}

static struct err *read_content(const char *path, const struct file_stamp *stamp, struct buf *ret)
{
	if (stamp->error == ENOENT)
		return err_new(ERR_NOT_FOUND,
			       "the target of the symbolic link does not exist, or is in a home "
			       "directory, which the systemd unit hides");
	if (stamp->error == ETXTBSY)
		return err_new(ERR_UNAVAILABLE, "a process is still writing the file");
	if (stamp->error != 0)
		return err_errno(stamp->error, "cannot read '%s'", path);
	TRY(file_read(path, (size_t)LIMIT_MANIFEST_BYTES, ret));
	if ((int64_t)ret->len != stamp->size)
		return err_new(ERR_UNAVAILABLE, "the file changed while it was read");
	if (bytes_trim(buf_bytes(ret), " \t\r\n").len == 0)
		return err_new(ERR_BAD_REQUEST, "the file is empty");
	return NULL;
}

static struct manifest_file *new_file(const char *path)
{
	struct manifest_file *f = NEW(struct manifest_file);

	f->path = arena_strdup(&f->arena, path);
	return f;
}

static void read_devices(const char *directory, const char *path, uint64_t *ret)
{
	const char *end = path;

	for (size_t i = 0; i <= MANIFEST_DEPTH_MAX && end != NULL; i++) {
		scoped_free char *parent =
			mem_printf("%s/%.*s", directory, (int)(end - path), path);
		struct stat st;

		ret[i] = broker_stat(parent, &st) == 0 ? st.st_dev : 0;
		end = strchr(end + 1, '/');
	}
}

/* For a file that has disappeared. True: it went with its file system, and stays with an error. */
static bool keep_unmounted(const char *directory, struct manifest_file *f)
{
	uint64_t now[ARRAY_SIZE(f->devices)] = { 0 };
	bool is_unmounted = false;

	read_devices(directory, f->path, now);
	for (size_t i = 0; i < ARRAY_SIZE(now); i++)
		is_unmounted |= now[i] != 0 && f->devices[i] != 0 && now[i] != f->devices[i];
	if (is_unmounted && f->stamp.error != ENODEV) {
		drop_objects(f);
		f->stamp.error = ENODEV;
		f->error = "the file system that had the file is no longer mounted there";
		f->has_report = true;
	}
	return is_unmounted;
}

static struct manifest_file *read_file(const char *directory, const struct dir_file *found)
{
	scoped_free char *whole = mem_printf("%s/%s", directory, found->path);
	struct manifest_file *f = new_file(found->path);
	scoped_buf content = { 0 };
	struct err *e;

	f->stamp = found->stamp;
	read_devices(directory, f->path, f->devices);
	e = read_content(whole, &found->stamp, &content);
	if (e == NULL) {
		hash_content(buf_bytes(&content), f->hash);
		if (helm_static_is_archive(BYTES_STR(f->path)))
			e = manifest_read_archive(&f->arena, f->path, buf_bytes(&content),
						  &f->objects, &f->count);
		else
			e = manifest_read(&f->arena, buf_bytes(&content), &f->objects, &f->count);
	}
	if (e != NULL) {
		f->error = arena_strdup(&f->arena, e->message);
		f->count = 0;
		f->has_report = true;
	}
	err_free(e);
	return f;
}

static struct manifest_file *take_file(struct manifest_files *files, const char *path)
{
	for (size_t i = 0; i < files->count; i++) {
		struct manifest_file *f = files->items[i];

		if (f != NULL && strcmp(f->path, path) == 0) {
			files->items[i] = NULL;
			return f;
		}
	}
	return NULL;
}

static bool has_skip_file(const struct dir_scan *scan, size_t i)
{
	const char *path = scan->files[i].path;
	size_t len = strlen(path);

	while (++i < scan->count && strncmp(scan->files[i].path, path, len) == 0) {
		if (strcasecmp(scan->files[i].path + len, SKIP) == 0)
			return true;
	}
	return false;
}

/* As with k3s, NAME.skip stands for a file NAME that is neither applied nor removed. */
static struct manifest_file *take_skipped(struct manifest_files *files, const char *directory,
					  const char *skip_path)
{
	scoped_free char *path = mem_strndup(skip_path, strlen(skip_path) - strlen(SKIP));
	struct manifest_file *f = take_file(files, path);

	if (f != NULL && f->skipped && f->error == NULL)
		return f;
	manifest_file_free(f);
	f = new_file(path);
	read_devices(directory, path, f->devices);
	f->skipped = f->tried = f->has_report = true;
	return f;
}

/* NULL: not settled yet. */
static struct manifest_file *take_current(struct manifest_files *files, const char *directory,
					  const struct dir_file *found)
{
	struct manifest_file *f = take_file(files, found->path);

	if (!found->settled || (f != NULL && file_stamp_eq(&f->stamp, &found->stamp)))
		return f;
	manifest_file_free(f);
	return read_file(directory, found);
}

struct err *manifest_files_scan(struct manifest_files *files, const char *directory)
{
	struct manifest_file **items;
	size_t count = 0;

	TRY(dir_scan_run(&files->scan, directory, MANIFEST_DEPTH_MAX, (size_t)LIMIT_MANIFEST_FILES,
			 is_manifest));
	items = mem_alloc((files->scan.count + files->count + 1) * sizeof(struct manifest_file *));
	for (size_t i = 0; i < files->scan.count; i++) {
		const struct dir_file *found = &files->scan.files[i];
		struct manifest_file *f = NULL;

		if (has_suffix(BYTES_STR(found->path), SKIP))
			f = take_skipped(files, directory, found->path);
		else if (!has_skip_file(&files->scan, i))
			f = take_current(files, directory, found);
		if (f != NULL)
			items[count++] = f;
	}
	for (size_t i = 0; i < files->count; i++) {
		if (files->items[i] != NULL && keep_unmounted(directory, files->items[i]))
			items[count++] = files->items[i];
		else
			manifest_file_free(files->items[i]);
	}
	free(files->items);
	files->items = items;
	files->count = count;
	return NULL;
}

void manifest_files_deinit(struct manifest_files *files)
{
	for (size_t i = 0; i < files->count; i++)
		manifest_file_free(files->items[i]);
	free(files->items);
	dir_scan_deinit(&files->scan);
	*files = (struct manifest_files){ 0 };
}
