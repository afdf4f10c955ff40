/* SPDX-License-Identifier: Apache-2.0 */
/* io: see directory.h. */
#include "agent/storage/backups/directory.h"

#include <errno.h>
#include <linux/magic.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/storage/backups/files.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/os/file.h"
#include "base/rand.h"

#define ID_BYTES_MAX 128

static struct err *enter_path(const char *path)
{
	if (path[0] != '/')
		return err_new(ERR_BAD_REQUEST, "'%s' is not an absolute path", path);
	if (unshare(CLONE_FS) != 0 || chdir(path) != 0)
		return err_new(ERR_UNAVAILABLE, "cannot enter '%s': %s", path, strerror(errno));
	return NULL;
}

static struct err *read_id(struct arena *a, const char **ret)
{
	scoped_buf text = { 0 };

	TRY(file_read(BACKUP_DIRECTORY_ID_FILE, ID_BYTES_MAX, &text));
	*ret = arena_text(a, bytes_trim(buf_bytes(&text), "\r\n"));
	return backup_repository_name_is_valid(*ret)
		       ? NULL
		       : err_new(ERR_CORRUPT, "the file " BACKUP_DIRECTORY_ID_FILE " is damaged");
}

static struct err *write_id(struct arena *a, const char *id)
{
	struct stored_draft d = { 0 };
	struct err *e = stored_draft_begin(".", &d)
				?: fd_write(d.fd, BYTES_STR(arena_printf(a, "%s\n", id)))
				?: stored_draft_publish(&d, ".", BACKUP_DIRECTORY_ID_FILE, NULL);

	stored_draft_end(&d);
	return e;
}

static bool is_on_file_system_of(const char *other)
{
	struct stat own, st;

	return stat(".", &own) != 0 || stat(other, &st) != 0 || own.st_dev == st.st_dev;
}

struct err *backup_directory_prepare(struct arena *a, const char *path, const char *own_dir,
				     const char **ret_id)
{
	struct statfs fs;
	struct err *e;

	TRY(enter_path(path));
	if (statfs(".", &fs) == 0 && fs.f_type == TMPFS_MAGIC)
		return err_new(ERR_BAD_REQUEST, "'%s' is in memory: mount the NAS or disk first",
			       path);
	if (is_on_file_system_of("/") || is_on_file_system_of(own_dir))
		return err_new(ERR_BAD_REQUEST,
			       "'%s' is on the node's own disk: mount the NAS or disk first", path);
	e = read_id(a, ret_id);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		return err_wrap(e, "%s", path);
	if (e != NULL)
		*ret_id = arena_printf(a, "%016llx", (unsigned long long)rand_secure_u64());
	err_free(e);
	return err_wrap(write_id(a, *ret_id), "%s", path); /* Also as a test. */
}

struct err *backup_directory_enter(struct arena *a, const char *target)
{
	const char *end = strchrnul(target, ':'), *path = end + (*end == ':'), *id = "";
	scoped_err struct err *e = NULL;

	TRY(enter_path(path));
	e = read_id(a, &id);
	if (e != NULL && e->code == ERR_NOT_FOUND)
		return err_new(ERR_UNAVAILABLE,
			       "'%s' is not mounted: it lacks the file " BACKUP_DIRECTORY_ID_FILE,
			       path);
	if (e != NULL)
		return err_new(ERR_UNAVAILABLE, "%s: %s", path, e->message);
	if (!bytes_eq_str(BYTES(target, (size_t)(end - target)), id))
		return err_new(ERR_UNAVAILABLE, "'%s' is another disk than the configured one",
			       path);
	return NULL;
}
