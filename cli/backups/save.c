/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod backup save` writes a snapshot of the store to a file. A master that
 * is cut off from the majority is asked only after a confirmation.
 *
 *   FILE.part --complete, checksum verified, synced--> FILE
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "cli/client/find.h"
#include "cli/grammar/confirm.h"
#include "daemon/client/snapshot_download.h"
#include "daemon/client/terminal.h"
#include "store/database/backup.h"

static struct err *save_snapshot(const struct call *call, struct masters *m, const char *part,
				 int fd)
{
	static const char loss[] = "no master of a majority has sent a snapshot, and that of "
				   "another may lack acknowledged writes, which 'tripod cluster "
				   "recover' keeps";
	scoped_err struct err *e = download_snapshot(m, DOWNLOAD_FROM_MAJORITY, part, fd);

	if (e != NULL) {
		TRY(err_wrap(confirm_destruction(call, loss), "%s", e->message));
		TRY(download_snapshot(m, DOWNLOAD_FROM_ANY, part, fd));
		progress("warning: %s", loss);
	}
	return fsync(fd) == 0 ? backup_embed_key(part, m->pki)
			      : err_errno(errno, "cannot sync '%s'", part);
}

/* One that a killed call left is used again. File systems without locks or modes are accepted. */
static struct err *open_part(const char *part, int *ret_fd)
{
	struct stat opened, named;

	*ret_fd = open(part, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*ret_fd < 0)
		return err_errno(errno, "cannot create '%s'", part);
	if ((flock(*ret_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) ||
	    fstat(*ret_fd, &opened) != 0 || stat(part, &named) != 0 ||
	    opened.st_ino != named.st_ino)
		return err_new(ERR_CONFLICT, "another 'tripod backup save' is writing '%s'", part);
	(void)!fchmod(*ret_fd, 0600);
	return NULL;
}

/* The directory is not created: it may be that of a disk that is not mounted. */
static struct err *open_directory(const char *file, int *ret_fd)
{
	scoped_free char *copy = mem_strdup(file);
	const char *dir = dirname(copy);
	struct stat st;

	if (stat(file, &st) == 0 && !S_ISREG(st.st_mode))
		return err_new(ERR_BAD_REQUEST,
			       "'%s' is not a regular file: name the file of the backup", file);
	*ret_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*ret_fd < 0 && errno == ENOENT)
		return err_new(ERR_NOT_FOUND, "the directory '%s' does not exist: create it first",
			       dir);
	return *ret_fd < 0 ? err_errno(errno, "cannot open '%s'", dir) : NULL;
}

struct err *run_backup_save(struct call *call)
{
	const char *file = call->arguments[0];
	scoped_free char *part = mem_printf("%s.part", file);
	scoped_fd dir = -1, fd = -1;
	scoped_masters m = { 0 };
	struct err *e;

	TRY(masters_find_local(call, DOWNLOAD_REASON, &m));
	TRY(open_directory(file, &dir));
	TRY(open_part(part, &fd));
	e = save_snapshot(call, &m, part, fd);
	if (e == NULL)
		e = file_publish(part, file);
	if (e != NULL) {
		unlink(part);
		return e;
	}
	printf("%s: %lld bytes, checksum verified\n", file, (long long)lseek(fd, 0, SEEK_CUR));
	return NULL;
}
