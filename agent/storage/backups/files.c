/* SPDX-License-Identifier: Apache-2.0 */
/* io: see files.h. */
#include "agent/storage/backups/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/array.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "net/tls/file_signature.h"

#define DRAFTS          ".drafts"
#define SHA256_BYTES    32
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

bool stored_file_name_is_valid(const char *name)
{
	for (;; name++) {
		const size_t len = strspn(name, NAME_CHARACTERS);

		if (len == 0 || name[0] == '.')
			return false;
		name += len;
		if (*name != '/')
			return *name == '\0';
	}
}

static struct err *check_name(const char *name)
{
	return stored_file_name_is_valid(name)
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "that is not the name of a backup file");
}

/* ---- reading ---- */

static struct err *list_directory(struct arena *a, const char *path, bool descends,
				  struct stored_listing *out)
{
	scoped_dir *dir = opendir(path);
	const struct dirent *entry;
	struct stat st;

	if (dir == NULL)
		return errno == ENOENT ? NULL : err_errno(errno, "cannot read %s", path);
	/* A list that silently lacks files would make a client delete those that depend on them. */
	while (errno = 0, (entry = readdir(dir)) != NULL) {
		if (!stored_file_name_is_valid(entry->d_name))
			continue;
		if (fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0)
			break;
		if (S_ISDIR(st.st_mode) && descends)
			TRY(list_directory(a, arena_printf(a, "%s/%s", path, entry->d_name), false,
					   out));
		if (!S_ISREG(st.st_mode))
			continue;
		if (out->count == LIMIT_BACKUP_FOLDER_FILES)
			return err_new(ERR_TOO_LARGE, "%s has too many files", path);
		ARENA_GROW_BY_COUNT(a, out->files, out->count);
		out->files[out->count++] =
			(struct stored_file){ arena_strdup(a, entry->d_name), st.st_size };
	}
	return errno == 0 ? NULL : err_new(ERR_IO, "cannot read %s: %s", path, strerror(errno));
}

struct err *stored_files_list(struct arena *a, const char *root, const char *folder,
			      struct stored_listing *out)
{
	return check_name(folder)
		       ?: list_directory(a, arena_printf(a, "%s/%s", root, folder), true, out);
}

struct err *stored_file_open(const char *root, const char *name, int *ret_fd, int64_t *ret_bytes)
{
	scoped_free char *path = mem_printf("%s/%s", root, name);
	scoped_fd fd = -1;
	struct stat st;

	TRY(check_name(name));
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) != 0)
		return err_errno(errno, "cannot open %s", path);
	if (!S_ISREG(st.st_mode))
		return err_new(ERR_IO, "%s is not a file", path);
	*ret_bytes = st.st_size;
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

/* ---- writing ---- */

static struct err *sync_parent(const char *path)
{
	scoped_free char *parent = mem_printf("%.*s", (int)(strrchr(path, '/') - path), path);

	return dir_sync(parent);
}

/* Syncs also where the directory exists: its maker may have been killed before that. */
static struct err *make_directory(const char *path)
{
	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot create %s", path);
	return sync_parent(path);
}

static struct err *make_folders(const char *root, const char *name)
{
	TRY(make_directory(root));
	for (const char *end = strchr(name, '/'); end != NULL; end = strchr(end + 1, '/')) {
		scoped_free char *path = mem_printf("%s/%.*s", root, (int)(end - name), name);

		TRY(make_directory(path));
	}
	return NULL;
}

/* Durable, since clients delete a file only after those that refer to it. */
struct err *stored_files_remove(const char *root, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", root, name);

	TRY(check_name(name));
	if (access(path, F_OK) != 0 && errno == ENOENT)
		return NULL;
	return disk_remove(path) ?: sync_parent(path);
}

struct err *stored_draft_begin(const char *root, struct stored_draft *ret)
{
	scoped_free char *folder = mem_printf("%s/" DRAFTS, root);
	scoped_free char *path = mem_printf("%s/XXXXXX", folder);

	TRY(dir_make(root, 0700) ?: dir_make(folder, 0700));
	ret->fd = mkostemp(path, O_CLOEXEC);
	if (ret->fd < 0)
		return err_errno(errno, "cannot create a file in %s", folder);
	ret->path = mem_strdup(path);
	return NULL;
}

static struct err *hash_file(const char *path, char hex[static 2 * SHA256_BYTES + 1])
{
	uint8_t digest[SHA256_BYTES];

	TRY(file_signature_hash(path, digest));
	hex_encode(digest, sizeof(digest), hex);
	return NULL;
}

struct err *stored_draft_publish(const struct stored_draft *d, const char *root, const char *name,
				 const char *sha256)
{
	scoped_free char *path = mem_printf("%s/%s", root, name);
	char own[2 * SHA256_BYTES + 1], existing[2 * SHA256_BYTES + 1];

	TRY(check_name(name));
	TRY(hash_file(d->path, own));
	if (sha256 != NULL && strcmp(own, sha256) != 0)
		return err_new(ERR_BAD_REQUEST, "the content does not have the hash of its name");
	if (fsync(d->fd) != 0)
		return err_errno(errno, "cannot write %s", path);
	TRY(make_folders(root, name));
	if (renameat2(AT_FDCWD, d->path, AT_FDCWD, path, RENAME_NOREPLACE) != 0) {
		if (errno != EEXIST)
			return err_errno(errno, "cannot create %s", path);
		/* A client repeats a request whose answer was lost. */
		TRY(hash_file(path, existing));
		if (strcmp(own, existing) != 0)
			return err_new(ERR_ALREADY_EXISTS, "the file exists");
	}
	return sync_parent(path);
}

void stored_draft_end(struct stored_draft *d)
{
	if (d->path == NULL)
		return;
	unlink(d->path);
	close(d->fd);
	free(d->path);
	d->path = NULL;
}

struct err *stored_drafts_remove(const char *root)
{
	scoped_free char *folder = mem_printf("%s/" DRAFTS, root);

	return access(folder, F_OK) == 0 ? disk_remove(folder) : NULL;
}
