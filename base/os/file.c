/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes whole files. A replacement is written under a random name with O_EXCL and the
 * final mode, so that a secret is never readable by others, and concurrent writers do not
 * interfere.
 */
#include "base/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/broker.h"
#include "base/rand.h"

#define STEP_BYTES 4096

struct err *file_read(const char *path, size_t max, struct buf *out)
{
	scoped_fd fd = broker_open(path, O_RDONLY);
	size_t got = 0;

	if (fd < 0)
		return err_errno(errno, "cannot open '%s'", path);
	for (;;) {
		ssize_t n = read(fd, buf_reserve(out, STEP_BYTES), STEP_BYTES);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(errno, "cannot read '%s'", path);
		if (n == 0)
			return NULL;
		out->len += (size_t)n;
		got += (size_t)n;
		if (got > max)
			return err_new(ERR_TOO_LARGE, "'%s' is larger than %zu bytes", path, max);
	}
}

const char *file_read_text(struct arena *a, const char *path, size_t max)
{
	scoped_buf text = { 0 };
	struct err *e = file_read(path, max, &text);

	if (e != NULL)
		buf_reset(&text);
	err_free(e);
	return arena_text(a, bytes_trim(buf_bytes(&text), " \n"));
}

struct err *fd_write(int fd, struct bytes content)
{
	while (content.len > 0) {
		ssize_t n = write(fd, content.data, content.len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(errno, "cannot write");
		content = BYTES(content.data + n, content.len - (size_t)n);
	}
	return NULL;
}

static struct err *write_new(const char *path, int flags, struct bytes content, mode_t mode,
			     bool sync)
{
	scoped_fd fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, mode);

	if (fd < 0)
		return err_errno(errno, "cannot create '%s'", path);
	if (fchmod(fd, mode) != 0) /* Independent of the umask. */
		return err_errno(errno, "cannot set the mode of '%s'", path);
	TRY(err_wrap(fd_write(fd, content), "%s", path));
	if (sync && fsync(fd) != 0)
		return err_errno(errno, "cannot sync '%s'", path);
	return NULL;
}

struct err *file_write(const char *path, struct bytes content, mode_t mode)
{
	return write_new(path, O_TRUNC, content, mode, false);
}

struct err *dir_sync(const char *path)
{
	scoped_fd fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	/* EINVAL: the file system, such as CIFS, has no sync for directories. */
	if (fd < 0 || (fsync(fd) != 0 && errno != EINVAL))
		return err_errno(errno, "cannot sync directory '%s'", path);
	return NULL;
}

struct err *file_write_durably(const char *path, struct bytes content, mode_t mode)
{
	scoped_free char *copy = mem_strdup(path);

	TRY(write_new(path, O_TRUNC, content, mode, true));
	return dir_sync(dirname(copy));
}

static struct err *rename_draft(const char *draft, const char *path)
{
	return rename(draft, path) == 0
		       ? NULL
		       : err_errno(errno, "cannot rename '%s' to '%s'", draft, path);
}

struct err *file_publish(const char *draft, const char *path)
{
	scoped_free char *copy = mem_strdup(path);

	TRY(rename_draft(draft, path));
	return dir_sync(dirname(copy));
}

static struct err *replace_file(const char *path, struct bytes content, mode_t mode, bool sync)
{
	/* The suffix must fit also behind a name that is as long as the file system allows. */
	const size_t name_len = strlen(strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : path);
	const size_t excess = name_len - min(name_len, NAME_MAX - strlen(".0123456789abcdef.tmp"));
	scoped_free char *temporary = mem_printf("%.*s.%016llx.tmp", (int)(strlen(path) - excess),
						 path, (unsigned long long)rand_secure_u64());
	struct err *e = write_new(temporary, O_EXCL, content, mode, sync);

	if (e == NULL)
		e = sync ? file_publish(temporary, path) : rename_draft(temporary, path);
	if (e != NULL)
		unlink(temporary);
	return e;
}

struct err *file_replace(const char *path, struct bytes content, mode_t mode)
{
	return broker_writes(path) ? file_replace_durably(path, content, mode)
				   : replace_file(path, content, mode, false);
}

struct err *file_replace_durably(const char *path, struct bytes content, mode_t mode)
{
	const struct broker_request request = { .verb = BROKER_REPLACE,
						.subject = path,
						.content = content };

	if (broker_writes(path))
		return broker_call(request, NULL);
	return replace_file(path, content, mode, true);
}

struct err *dir_make(const char *path, mode_t mode)
{
	scoped_free char *part = mem_strdup(path);
	struct stat st;

	for (char *p = part + 1; *p != '\0'; p++) {
		if (*p != '/')
			continue;
		*p = '\0';
		if (mkdir(part, 0755) != 0 && errno != EEXIST)
			return err_errno(errno, "cannot create directory '%s'", part);
		*p = '/';
	}
	if (mkdir(path, mode) == 0)
		return chmod(path, mode) == 0
			       ? NULL
			       : err_errno(errno, "cannot set the mode of '%s'", path);
	if (errno != EEXIST)
		return err_errno(errno, "cannot create directory '%s'", path);
	if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode))
		return err_new(ERR_BAD_REQUEST, "'%s' is not a directory", path);
	return NULL;
}
