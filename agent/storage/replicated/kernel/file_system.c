/* SPDX-License-Identifier: Apache-2.0 */
/* io: what ext4 and XFS say about their own state. Their checksums cover only metadata. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/program.h"

#define E2FSCK_ERRORS     4
#define E2FSCK_ABORTED    8
#define XFS_REPAIR_ERRORS 1
#define LOG_RECORD_BYTES  8192

void file_system_observe(struct arena *a, const char *device, struct volume_facts *facts)
{
	const char *name = strrchr(device, '/'), *ext4 = arena_printf(a, "/sys/fs/ext4%s", name);

	facts->errors = sysfs_number(a, ext4, "errors_count");
	facts->is_mounted = access(ext4, F_OK) == 0 ||
			    access(arena_printf(a, "/sys/fs/xfs%s", name), F_OK) == 0;
}

static bool is_corruption(int error)
{
	return error == EUCLEAN || error == EBADMSG || error == EIO;
}

/* XFS counts no errors, and its health reports forget an inode that it could not read. */
bool file_system_has_xfs_errors(struct arena *a, const char *device)
{
	const char *name = strrchr(device, '/') + 1, *prefix = arena_printf(a, ";XFS (%s): ", name);
	char record[LOG_RECORD_BYTES];
	bool has_errors = false;
	scoped_fd log = -1;
	ssize_t n;

	if (access(arena_printf(a, "/sys/fs/xfs/%s", name), F_OK) != 0)
		return false;
	log = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	/* EPIPE: the kernel has overwritten records meanwhile. */
	while ((n = read(log, record, sizeof(record) - 1)) > 0 || (n < 0 && errno == EPIPE)) {
		record[max(n, 0)] = '\0';
		if (strstr(record, prefix) == NULL)
			continue;
		if (strstr(record, "Mounting V") != NULL) /* Names of devices are reused. */
			has_errors = false;
		has_errors |= strcasestr(record, "corruption") != NULL ||
			      strstr(record, "xfs_repair") != NULL;
	}
	return has_errors;
}

/*
 * Neither program replays a journal when it only checks. The file system is opened for writing, since
 * ext4 otherwise accepts group descriptors with a wrong checksum. *ret_error: why the kernel refuses it.
 */
static struct err *replay_journal(const char *device, const char *type, int *ret_error)
{
	scoped_fd fs = fsopen(type, FSOPEN_CLOEXEC);

	if (fs < 0 || fsconfig(fs, FSCONFIG_SET_STRING, "source", device, 0) != 0 ||
	    (strcmp(type, "xfs") == 0
		     ? fsconfig(fs, FSCONFIG_SET_FLAG, "nouuid", NULL, 0)
		     : fsconfig(fs, FSCONFIG_SET_STRING, "errors", "continue", 0)) != 0)
		return err_errno(errno, "cannot use %s", type);
	*ret_error = fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0 ? 0 : errno;
	if (*ret_error == 0 || *ret_error == EINVAL || is_corruption(*ret_error))
		return NULL;
	return err_errno(*ret_error, "cannot open the file system");
}

struct err *file_system_judge(const char *device, const char *type, struct buf *findings,
			      enum copy_verdict *ret)
{
	const char *const ext4[] = { "fsck.ext4", "-f", "-n", device, NULL };
	const char *const xfs[] = { "xfs_repair", "-n", device, NULL };
	const bool is_xfs = strcmp(type, "xfs") == 0;
	int error = 0, status = 0;
	scoped_buf out = { 0 };

	*ret = VERDICT_DAMAGED;
	TRY(replay_journal(device, type, &error));
	if (error != 0) {
		buf_printf(findings, "the file system cannot be mounted: %s", strerror(error));
		return NULL;
	}
	TRY(program_run((struct program){ is_xfs ? xfs : ext4 }, &out, &status));
	if (status == 0)
		*ret = VERDICT_SOUND;
	else if (is_xfs ? status == XFS_REPAIR_ERRORS : (status & ~E2FSCK_ABORTED) == E2FSCK_ERRORS)
		buf_printf(findings, "%.*s", BYTES_ARGS(out));
	else
		return err_new(ERR_IO, "the check has ended with status %d: %.*s", status,
			       BYTES_ARGS(out));
	return NULL;
}
