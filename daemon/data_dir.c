/* SPDX-License-Identifier: Apache-2.0 */
/* io: the data directory of a daemon, see data_dir.h. */
#include "daemon/data_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "data"
#include "base/cause/cause.h"
#include "base/os/broker.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/log.h"

#define OTHERS           (S_IRWXG | S_IRWXO)
#define FORMAT_BYTES_MAX 64

/* ---- format ---- */

static struct err *check_format(const char *dir, int newest, struct buf *text)
{
	char *end;
	long format;

	buf_add_byte(text, '\0');
	format = strtol((const char *)text->data, &end, 10);
	if (format >= DATA_FORMAT && format <= newest && (*end == '\n' || *end == '\0'))
		return NULL;
	if (end == (const char *)text->data || format < DATA_FORMAT)
		return err_new(ERR_CONFLICT,
			       "the data in '%s' has an unknown format; nothing was changed. If "
			       "the file *.format there is damaged, copy it from another machine "
			       "of the cluster, or move it away",
			       dir);
	return err_because(CAUSE(DataTooNew),
			   err_new(ERR_CONFLICT,
				   "the data in '%s' has format %ld, and this version supports up "
				   "to %d: start "
				   "the version that wrote it, or a later one; nothing was changed",
				   dir, format, newest));
}

/* Every version writes a positive number and a newline. */
static bool is_damaged(struct bytes text)
{
	text = bytes_trim(text, " \r\n");
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] < (i == 0 ? '1' : '0') || text.data[i] > '9')
			return true;
	}
	return text.len == 0;
}

/* A master can do without the file, since its database and log entries name their formats too. */
static struct err *set_aside(const char *path)
{
	scoped_free char *aside = mem_printf("%s.damaged", path);

	log_warn("replacing a damaged file", LOG_STR("file", path));
	return rename(path, aside) == 0 ? NULL : err_errno(errno, "cannot rename '%s'", path);
}

struct err *data_dir_check(const char *dir, const char *daemon)
{
	const bool is_master = strcmp(daemon, "master") == 0;
	scoped_free char *path = mem_printf("%s/%s.format", dir, daemon);
	scoped_buf text = { 0 };
	struct err *e = file_read(path, FORMAT_BYTES_MAX, &text);

	if (e == NULL && is_master && is_damaged(buf_bytes(&text)))
		TRY(set_aside(path));
	else if (e == NULL)
		return check_format(dir, is_master ? DATA_FORMAT_ENCRYPTED : DATA_FORMAT, &text);
	else if (e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	buf_reset(&text);
	buf_printf(&text, "%d\n", DATA_FORMAT);
	e = file_replace_durably(path, buf_bytes(&text), 0644);
	if (e == NULL || e->code != ERR_NO_SPACE)
		return e;
	err_free(e); /* Without the file it is the same. */
	return NULL;
}

struct err *data_dir_mark_encrypted(const char *dir)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/master.format", dir);
	const char *text = arena_printf(&a, "%d\n", DATA_FORMAT_ENCRYPTED);

	if (strtol(file_read_text(&a, path, FORMAT_BYTES_MAX), NULL, 10) == DATA_FORMAT_ENCRYPTED)
		return NULL;
	return file_replace_durably(path, BYTES_STR(text), 0600);
}

/* ---- access rights ---- */

static struct err *check_owner(const char *dir, const struct stat *st)
{
	if (st->st_uid != geteuid())
		return err_because(CAUSE(DataDirectoryUnsafe),
				   err_new(ERR_FORBIDDEN,
					   "the data directory '%s' belongs to another user", dir));
	if ((st->st_mode & S_ISVTX) != 0)
		return err_because(
			CAUSE(DataDirectoryUnsafe),
			err_new(ERR_FORBIDDEN,
				"'%s' is writable by all users: use a separate data directory",
				dir));
	return NULL;
}

struct err *data_dir_make_private(const char *dir)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
	struct err *e = NULL;
	struct dirent *entry;
	struct stat st;

	if (d == NULL || fstat(fd, &st) != 0) {
		e = err_errno(errno, "cannot read '%s'", dir);
	} else {
		e = check_owner(dir, &st);
		if (e == NULL && (st.st_mode & OTHERS) != 0 &&
		    fchmod(fd, st.st_mode & S_IRWXU) != 0)
			e = err_errno(errno, "cannot set the mode of '%s'", dir);
	}
	while (e == NULL && (entry = readdir(d)) != NULL) {
		if (fstatat(fd, entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		    S_ISREG(st.st_mode) && (st.st_mode & OTHERS) != 0 &&
		    fchmodat(fd, entry->d_name, st.st_mode & S_IRWXU, 0) != 0)
			e = err_errno(errno, "cannot set the mode of '%s/%s'", dir, entry->d_name);
	}
	if (d != NULL)
		closedir(d);
	else if (fd >= 0)
		close(fd);
	umask(OTHERS);
	return e;
}

void secret_file_check(const char *path)
{
	struct stat st;
	char mode[16];

	/* A group may have been given the right to read it. */
	if (broker_stat(path, &st) != 0 || (st.st_mode & (S_IRWXO | S_IWGRP)) == 0)
		return;
	snprintf(mode, sizeof(mode), "%04o", (unsigned)st.st_mode & 07777);
	log_warn("other users may be able to read a secret: its mode should be 0600",
		 LOG_STR("file", path), LOG_STR("mode", mode));
}

void secret_keys_check(const char *pki)
{
	scoped_dir *d = broker_opendir(pki);

	DIR_FOR(entry, d) {
		scoped_free char *path = mem_printf("%s/%s", pki, entry->d_name);

		if (fnmatch("?*.key", entry->d_name, 0) == 0)
			secret_file_check(path);
	}
}
