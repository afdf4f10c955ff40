/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes the entries of a layer's tar into a directory.
 *
 * That directory is the root of the process, so absolute names, symbolic links and ".." cannot leave
 * it. Hard links must refer to an entry of the same layer. Names are bytes: the locale is "C", in
 * which libarchive leaves those of pax headers as they are.
 *
 * Whiteouts are converted to those of overlayfs: ".wh.x" to a character device 0/0 named x,
 * ".wh..wh..opq" to the attribute overlay.opaque of its directory (OCI image-spec,
 * layer.md; overlayfs.rst).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_attributes.h"
#include "agent/runtime/image/image_library.h"
#include "base/limits.h"
#include "base/os/processes.h"

#define PATH_BYTES IMAGE_PATH_MAX
#define LINKS_MAX  40
#define WHITEOUT   ".wh."
#define TAR_BLOCK  512
/* Larger files go to the disk at once, which shortens the sync after the last layer. */
#define WRITE_BACK_BYTES 65536

struct unpack {
	const struct archive_library *lib;
	struct archive *tar;
	struct channel *channel;
	uint8_t *chunk;
	const char *opaque; /* The name of the attribute. */
	bool in_user_namespace;
	bool ended; /* The whole tar has been read. */
	int64_t bytes, entries;
	int64_t file_bytes; /* Includes the holes of sparse files, which are not part of the tar. */
};

static struct err *entry_error(const char *what, const char *path)
{
	return err_new(errno == ENOSPC || errno == EDQUOT ? ERR_NO_SPACE : ERR_IO,
		       "cannot %s %s of a layer: %s", what, path, strerror(errno));
}

/* ---- reading ---- */

static la_ssize_t read_tar(struct archive *tar, void *data, const void **ret)
{
	struct unpack *u = data;
	la_ssize_t n;

	*ret = u->chunk;
	if (u->ended)
		return 0;
	n = read(JOB_FD(0), u->chunk, CHANNEL_CHUNK_BYTES);
	if (n == 0) {
		/* Some builders end with the last byte of a file, which Go accepts. */
		u->ended = true;
		memset(u->chunk, 0, TAR_BLOCK);
		return u->bytes < TAR_BLOCK ? 0 : (la_ssize_t)(-u->bytes & (TAR_BLOCK - 1));
	}
	u->bytes += max(n, 0);
	return n;
}

static struct err *tar_error(struct unpack *u)
{
	const char *text = u->lib->archive_error_string(u->tar);

	return err_new(ERR_BAD_REQUEST, "the layer is not a tar archive: %s",
		       text != NULL ? text : "unknown error");
}

/* ---- paths ---- */

static int open_in(const char *path, int flags)
{
	char absolute[2 * PATH_BYTES];

	snprintf(absolute, sizeof(absolute), "/%s", path);
	return open(absolute, flags | O_CLOEXEC);
}

/* Converts "./a//b/", "a/c/../b" and "../a/b" to "a/b". */
static struct err *clean_path(const char *path, char out[PATH_BYTES])
{
	size_t len = 0;

	if (path == NULL)
		return err_new(ERR_BAD_REQUEST, "an entry of the layer has no name");
	while (*path != '\0') {
		size_t n = strcspn(path, "/");

		if (n > 255 || len + n + 2 > PATH_BYTES)
			return err_new(ERR_BAD_REQUEST,
				       "an entry of the layer has too long a name");
		if (n == 2 && strncmp(path, "..", 2) == 0) {
			while (len > 0 && out[--len] != '/')
				;
		} else if (n > 0 && !(n == 1 && path[0] == '.')) {
			if (len > 0)
				out[len++] = '/';
			memcpy(out + len, path, n);
			len += n;
		}
		path += n;
		path += *path == '/';
	}
	out[len] = '\0';
	return NULL;
}

/* Undoes the change of a directory's time by an entry in it. */
static void restore_time(int directory, const struct stat *before)
{
	const struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, before->st_mtim };

	utimensat(directory, ".", times, 0);
}

/* A directory that the archive does not contain gets the attributes that it has in lower layers,
 * so that /tmp remains writable for everyone. */
static struct err *make_dir(const char *in, const char *name, const struct image_lower *lower)
{
	scoped_fd parent = open_in(in, O_PATH | O_DIRECTORY);
	struct stat st;

	if (parent < 0 || fstat(parent, &st) != 0 || mkdirat(parent, name, 0755) != 0 ||
	    fchmodat(parent, name, 0755, 0) != 0)
		return entry_error("create the directory", name);
	restore_time(parent, &st);
	if (lower->is_directory &&
	    (fchdir(parent) != 0 || !image_attributes_apply(&lower->attributes, name)))
		return entry_error("set the attributes of", name);
	return NULL;
}

/* State of resolving a path with symbolic links. */
struct walk {
	char done[PATH_BYTES]; /* Existing directories, without links. */
	char rest[2 * PATH_BYTES];
	unsigned links;
};

/* Removes the first component of the remaining path. */
static bool next_part(struct walk *w, char part[256])
{
	char *from = w->rest + strspn(w->rest, "/");
	size_t n = strcspn(from, "/");

	if (n == 0 || n > 255)
		return false;
	memcpy(part, from, n);
	part[n] = '\0';
	memmove(w->rest, from + n, strlen(from + n) + 1);
	return true;
}

static struct err *follow_link(struct walk *w, const char *link)
{
	size_t len = strlen(link), rest = strlen(w->rest) + 1;

	if (++w->links > LINKS_MAX || len + 1 + rest > sizeof(w->rest))
		return err_new(ERR_BAD_REQUEST,
			       "an entry of the layer has too many levels of symbolic links");
	memmove(w->rest + len + 1, w->rest, rest);
	memcpy(w->rest, link, len);
	w->rest[len] = '/';
	if (link[0] == '/')
		w->done[0] = '\0';
	return NULL;
}

static struct err *ask_for_lower(struct unpack *u, struct arena *a, const char *path,
				 struct image_lower *ret)
{
	struct fields f = { .a = a };

	TRY(channel_send(u->channel, CHANNEL_REQUEST, BYTES_STR(path)));
	TRY(channel_expect(u->channel, CHANNEL_DONE));
	f.in = buf_bytes(&u->channel->body);
	message_lower(&f, ret);
	return fields_end(&f);
}

/* Enters one directory. Creates it if only lower layers contain it, or none. */
static struct err *enter_directory(struct unpack *u, struct walk *w, const char *part)
{
	char path[PATH_BYTES + 256], link[IMAGE_PATH_MAX];
	scoped_fd fd = -1;
	struct stat st = { 0 };

	snprintf(path, sizeof(path), "%s%s%s", w->done, w->done[0] != '\0' ? "/" : "", part);
	if (strlen(path) >= PATH_BYTES)
		return err_new(ERR_BAD_REQUEST, "an entry of the layer has too long a name");
	fd = open_in(path, O_PATH | O_NOFOLLOW);
	if (fd >= 0 && fstat(fd, &st) == 0 && S_ISLNK(st.st_mode)) {
		ssize_t n = readlinkat(fd, "", link, sizeof(link) - 1);

		link[max(n, 0)] = '\0';
		return follow_link(w, link);
	}
	if (fd < 0) {
		struct image_lower lower = { .link = "" };
		scoped_arena a = { 0 };

		TRY(ask_for_lower(u, &a, path, &lower));
		if (lower.link[0] != '\0')
			return follow_link(w, lower.link);
		TRY(make_dir(w->done, part, &lower));
	}
	strcpy(w->done, path);
	return NULL;
}

/* Creates the missing parent directories of an entry. Links in lower layers are followed as a
 * running program would: "bin/x" becomes "usr/bin/x" if /bin is a link. */
static struct err *make_parents(struct unpack *u, const char *path, int *ret_fd)
{
	struct walk w = { 0 };
	char part[256];

	snprintf(w.rest, sizeof(w.rest), "%s", path);
	while (next_part(&w, part)) {
		if (strcmp(part, "..") == 0) {
			char *slash = strrchr(w.done, '/');

			*(slash != NULL ? slash : w.done) = '\0';
		} else if (strcmp(part, ".") != 0) {
			TRY(enter_directory(u, &w, part));
		}
	}
	*ret_fd = open_in(w.done, O_PATH | O_DIRECTORY);
	return *ret_fd >= 0 ? NULL : entry_error("open the directory", path);
}

static struct err *open_parent(struct unpack *u, char *path, int *ret_fd, const char **ret_name)
{
	char *slash = strrchr(path, '/');
	struct err *e = NULL;

	*ret_name = slash != NULL ? slash + 1 : path;
	if (slash != NULL)
		*slash = '\0';
	*ret_fd = open_in(slash != NULL ? path : "", O_PATH | O_DIRECTORY);
	if (*ret_fd < 0 && errno == ENOENT && slash != NULL)
		e = make_parents(u, path, ret_fd);
	else if (*ret_fd < 0)
		e = entry_error("open the directory", path);
	if (slash != NULL)
		*slash = '/';
	return e;
}

/* ---- entries ---- */

static bool is_whiteout(const struct stat *st)
{
	return S_ISCHR(st->st_mode) && st->st_rdev == makedev(0, 0);
}

/* Removes an earlier entry with the same name, but keeps a directory for a directory.
 * *ret_hidden: the earlier entry was a whiteout. */
static struct err *remove_existing(int parent, const char *name, bool for_dir, bool *ret_hidden)
{
	struct stat st;

	*ret_hidden = false;
	if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
		return errno == ENOENT ? NULL : entry_error("read", name);
	if (S_ISDIR(st.st_mode))
		return for_dir ? NULL : disk_remove_at(parent, name);
	*ret_hidden = is_whiteout(&st);
	return unlinkat(parent, name, 0) == 0 ? NULL : entry_error("replace", name);
}

/* Hides the content that lower layers have in this directory. */
static struct err *make_opaque(const struct unpack *u, int directory, const char *name)
{
	if (fchdir(directory) != 0 || lsetxattr(name, u->opaque, "y", 1, 0) != 0)
		return entry_error("mark as opaque the directory", name);
	return NULL;
}

static bool write_at(int fd, const uint8_t *data, size_t len, int64_t offset)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = pwrite(fd, data + done, len - done, offset + (int64_t)done);

		if (n < 0)
			return false;
		done += (size_t)n;
	}
	return true;
}

static struct err *write_data(struct unpack *u, int parent, const char *name, int64_t size)
{
	scoped_fd fd =
		openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	la_int64_t offset, end = 0;
	const void *data;
	size_t len;
	int rc;

	if (fd < 0)
		return entry_error("make", name);
	while ((rc = u->lib->archive_read_data_block(u->tar, &data, &len, &offset)) == ARCHIVE_OK) {
		if (!write_at(fd, data, len, offset))
			return entry_error("write", name);
		if (len > 0)
			end = offset + (int64_t)len;
	}
	if (rc != ARCHIVE_EOF)
		return tar_error(u);
	if (end != size && ftruncate(fd, size) != 0) /* A sparse file may end with a hole. */
		return entry_error("write", name);
	if (size >= WRITE_BACK_BYTES)
		sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	return NULL;
}

static struct err *link_entry(struct unpack *u, int parent, const char *name, const char *target)
{
	char path[PATH_BYTES];
	scoped_fd fd = -1;
	const char *last;
	scoped_fd directory = -1;
	struct stat st, old;
	bool hidden;

	TRY(clean_path(target, path));
	TRY(open_parent(u, path, &directory, &last));
	fd = openat(directory, last, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return entry_error("find the target of the link", name);
	if (fstat(fd, &st) != 0 || S_ISDIR(st.st_mode) || is_whiteout(&st))
		return err_new(ERR_BAD_REQUEST,
			       "a hard link of the layer does not refer to a file");
	if (fstatat(parent, name, &old, AT_SYMLINK_NOFOLLOW) == 0 && old.st_ino == st.st_ino &&
	    old.st_dev == st.st_dev)
		return NULL; /* The link refers to itself. */
	TRY(remove_existing(parent, name, false, &hidden));
	if (linkat(directory, last, parent, name, 0) != 0)
		return entry_error("link", name);
	return NULL;
}

static struct err *make_entry(struct unpack *u, struct archive_entry *entry, int parent,
			      const char *name)
{
	const struct archive_library *lib = u->lib;
	mode_t type = lib->archive_entry_filetype(entry);
	dev_t device = makedev((unsigned)lib->archive_entry_rdevmajor(entry),
			       (unsigned)lib->archive_entry_rdevminor(entry));
	bool hidden;

	TRY(remove_existing(parent, name, type == AE_IFDIR, &hidden));
	switch (type) {
	case AE_IFDIR:
		if (mkdirat(parent, name, 0755) != 0 && errno != EEXIST)
			return entry_error("make", name);
		return hidden ? make_opaque(u, parent, name) : NULL;
	case AE_IFREG:
		if (lib->archive_entry_size(entry) > LIMIT_IMAGE_LAYER_BYTES - u->file_bytes)
			return err_new(ERR_TOO_LARGE, "the layer's files have more than %lld bytes",
				       (long long)LIMIT_IMAGE_LAYER_BYTES);
		u->file_bytes += lib->archive_entry_size(entry);
		return write_data(u, parent, name, lib->archive_entry_size(entry));
	case AE_IFLNK:
		if (lib->archive_entry_symlink(entry) == NULL ||
		    symlinkat(lib->archive_entry_symlink(entry), parent, name) != 0)
			return entry_error("link", name);
		return NULL;
	case AE_IFIFO:
	case AE_IFCHR:
	case AE_IFBLK:
		if (mknodat(parent, name, type | 0600, device) != 0)
			return entry_error("create the device", name);
		return NULL;
	}
	return err_new(ERR_BAD_REQUEST, "an entry of the layer has an unknown type");
}

/* Sets the owner first, since changing it clears the set-uid bit and the capabilities. The header
 * of a hard link applies to its target too. */
static struct err *set_attributes(struct unpack *u, struct archive_entry *entry, int parent,
				  const char *name)
{
	const struct archive_library *lib = u->lib;
	const uid_t uid = (uid_t)lib->archive_entry_uid(entry);
	const gid_t gid = (gid_t)lib->archive_entry_gid(entry);
	struct timespec times[2] = { { .tv_nsec = UTIME_OMIT },
				     { .tv_sec = lib->archive_entry_mtime(entry),
				       .tv_nsec = lib->archive_entry_mtime_nsec(entry) } };
	const char *attribute;
	const void *value;
	struct stat st;
	size_t size;

	if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
	    ((st.st_uid != uid || st.st_gid != gid) &&
	     fchownat(parent, name, uid, gid, AT_SYMLINK_NOFOLLOW) != 0))
		return entry_error("set the owner of", name);
	lib->archive_entry_xattr_reset(entry);
	while (lib->archive_entry_xattr_next(entry, &attribute, &value, &size) == 0)
		if (attribute != NULL &&
		    (fchdir(parent) != 0 ||
		     !image_attribute_set(name, st.st_mode, attribute, BYTES(value, size))))
			return entry_error("set an attribute of", name);
	if (!S_ISLNK(st.st_mode) &&
	    fchmodat(parent, name, lib->archive_entry_perm(entry) & 07777, 0) != 0)
		return entry_error("set the mode of", name);
	utimensat(parent, name, times, AT_SYMLINK_NOFOLLOW);
	return NULL;
}

/* Hides an entry of lower layers. An entry with the same name in this layer remains, whichever
 * comes first (OCI image-spec layer.md, "Whiteouts"). */
static struct err *white_out(const struct unpack *u, int parent, const char *name)
{
	const char *hidden = name + strlen(WHITEOUT);
	struct stat st;

	if (strcmp(name, ".wh..wh..opq") == 0)
		return make_opaque(u, parent, ".");
	if (strncmp(hidden, WHITEOUT, strlen(WHITEOUT)) == 0)
		return NULL; /* Metadata of AUFS. */
	if (hidden[0] == '\0' || strcmp(hidden, ".") == 0 || strcmp(hidden, "..") == 0)
		return err_new(ERR_BAD_REQUEST, "a whiteout of the layer has no name");
	if (fstatat(parent, hidden, &st, AT_SYMLINK_NOFOLLOW) == 0)
		return S_ISDIR(st.st_mode) ? make_opaque(u, parent, hidden) : NULL;
	if (errno != ENOENT || mknodat(parent, hidden, S_IFCHR, makedev(0, 0)) != 0)
		return entry_error("white out", hidden);
	return NULL;
}

/* A user namespace cannot create devices. containerd leaves them out too. */
static bool can_create(const struct unpack *u, struct archive_entry *entry)
{
	const mode_t type = u->lib->archive_entry_filetype(entry);

	return !u->in_user_namespace || (type != AE_IFCHR && type != AE_IFBLK);
}

static struct err *unpack_entry(struct unpack *u, struct archive_entry *entry)
{
	const char *target = u->lib->archive_entry_hardlink(entry);
	char path[PATH_BYTES];
	scoped_fd parent = -1;
	struct stat before;
	const char *name;

	if (++u->entries > LIMIT_IMAGE_LAYER_ENTRIES)
		return err_new(ERR_TOO_LARGE, "the layer has more than %lld entries",
			       (long long)LIMIT_IMAGE_LAYER_ENTRIES);
	TRY(clean_path(u->lib->archive_entry_pathname(entry), path));
	if (path[0] == '\0')
		return NULL; /* The directory itself. */
	TRY(open_parent(u, path, &parent, &name));
	if (fstat(parent, &before) != 0)
		return entry_error("read the directory of", path);
	if (strncmp(name, WHITEOUT, strlen(WHITEOUT)) == 0) {
		TRY(white_out(u, parent, name));
	} else if (can_create(u, entry)) {
		TRY(target != NULL ? link_entry(u, parent, name, target)
				   : make_entry(u, entry, parent, name));
		TRY(set_attributes(u, entry, parent, name));
	}
	restore_time(parent, &before);
	return NULL;
}

static struct err *unpack_entries(struct unpack *u)
{
	struct archive_entry *entry;
	int rc;

	while ((rc = u->lib->archive_read_next_header(u->tar, &entry)) == ARCHIVE_OK ||
	       rc == ARCHIVE_WARN)
		TRY(unpack_entry(u, entry));
	return rc == ARCHIVE_EOF ? NULL : tar_error(u);
}

/* ---- layer ---- */

static struct err *open_tar(struct unpack *u)
{
	const struct archive_library *lib = u->lib;

	u->tar = lib->archive_read_new();
	lib->archive_read_support_format_tar(u->tar);
	lib->archive_read_support_format_empty(u->tar);
	if (lib->archive_read_open(u->tar, u, NULL, read_tar, NULL) != ARCHIVE_OK)
		return tar_error(u);
	return NULL;
}

struct err *job_extract(struct channel *c, struct buf *result)
{
	scoped_free uint8_t *chunk = mem_alloc(CHANNEL_CHUNK_BYTES);
	struct unpack u = { .channel = c,
			    .chunk = chunk,
			    .opaque = image_opaque_attribute(),
			    .in_user_namespace = processes_in_user_namespace() };
	struct err *e;

	TRY(archive_library_load(&u.lib));
	if (fchdir(JOB_FD(1)) != 0)
		return entry_error("enter", "the directory");
	close(JOB_FD(1));
	TRY(jail_enter(JAIL_DIRECTORY));
	e = open_tar(&u) ?: unpack_entries(&u);
	u.lib->archive_read_free(u.tar);
	/* The digest also covers what follows the end mark. */
	while (e == NULL && read(JOB_FD(0), chunk, CHANNEL_CHUNK_BYTES) > 0)
		;
	return e;
}
