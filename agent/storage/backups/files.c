/* SPDX-License-Identifier: Apache-2.0 */
/* io: see files.h. */
#include "agent/storage/backups/files.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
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
#include "base/rand.h"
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
		if (fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
			if (errno == ENOENT)
				continue;
			break;
		}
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
	if (strcmp(root, ".") != 0)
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

/* The drafts of this process begin with it. */
static char own_prefix[sizeof("0123456789abcdef-")];

static void choose_own_prefix(void)
{
	snprintf(own_prefix, sizeof(own_prefix), "%016llx-", (unsigned long long)rand_secure_u64());
}

static const char *get_own_prefix(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, choose_own_prefix);
	return own_prefix;
}

struct err *stored_draft_begin(const char *root, struct stored_draft *ret)
{
	scoped_free char *folder = mem_printf("%s/" DRAFTS, root);
	scoped_free char *path = mem_printf("%s/%sXXXXXX", folder, get_own_prefix());

	TRY(dir_make(root, 0700));
	/* dir_make would set the mode, which FAT refuses. */
	if (mkdir(folder, 0700) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot create %s", folder);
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

/*
 * NFS, SMB and FUSE may know no flags. There, of two puts at the same moment the later one wins. Both
 * have the same content where the name is its hash.
 */
static int rename_unless_present(const char *from, const char *to)
{
	if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
		return 0;
	if (errno != EINVAL)
		return -1;
	if (access(to, F_OK) == 0)
		errno = EEXIST;
	return errno == ENOENT ? rename(from, to) : -1;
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
	if (rename_unless_present(d->path, path) != 0) {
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
	close(d->fd); /* First, since NFS and SMB keep a file that is open. */
	unlink(d->path);
	free(d->path);
	d->path = NULL;
}

struct err *stored_drafts_remove(const char *root)
{
	scoped_free char *folder = mem_printf("%s/" DRAFTS, root);

	return access(folder, F_OK) == 0 ? disk_remove(folder) : NULL;
}

struct err *stored_drafts_remove_stale(const char *root)
{
	scoped_free char *folder = mem_printf("%s/" DRAFTS, root);
	scoped_dir *dir = opendir(folder);

	if (dir == NULL)
		return errno == ENOENT ? NULL : err_errno(errno, "cannot read %s", folder);
	DIR_FOR(entry, dir)
		if (stored_file_name_is_valid(entry->d_name) &&
		    !bytes_has_prefix(BYTES_STR(entry->d_name), BYTES_STR(get_own_prefix())) &&
		    unlinkat(dirfd(dir), entry->d_name, 0) != 0 && errno != ENOENT)
			return err_errno(errno, "cannot remove a file in %s", folder);
	return NULL;
}
