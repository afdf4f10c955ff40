/* SPDX-License-Identifier: Apache-2.0 */
/* io: the repair that an administrator has asked for. It writes to the array, and so to all copies. */
#include <errno.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/program.h"

#define E2FSCK_FAILED 4 /* Lower statuses mean that no error is left. */
#define E2FSCK_RUNS   4
#define XFS_DIRTY_LOG 2

static struct err *repair_ext4(const struct kernel_volume *k, const char *device)
{
	const char *const argv[] = { "fsck.ext4", "-f", "-y", device, NULL };
	scoped_buf out = { 0 };
	int status = E2FSCK_FAILED, runs = 0;

	/* One run leaves errors after shared blocks, or with a spare superblock that an expansion wrote. */
	for (; status != 0 && runs < E2FSCK_RUNS; runs++)
		TRY(program_run((struct program){ argv }, &out, &status));
	if (status >= E2FSCK_FAILED)
		return err_new(ERR_CORRUPT, "e2fsck has ended with status %d: %.*s", status,
			       BYTES_ARGS(out));
	if (status == 0 && runs == 1)
		buf_add_str(k->warning, "; e2fsck has found no errors");
	else
		buf_printf(k->warning,
			   "; e2fsck has corrected errors, so look into lost+found and the agent's "
			   "log: %.*s",
			   BYTES_ARGS(out));
	return NULL;
}

/* Only a mount replays the log. Returns errno. */
static int replay_xfs_log(const char *device)
{
	char dir[] = "/run/tripod-repair-XXXXXX";
	int error = 0;

	if (mkdtemp(dir) == NULL)
		return errno;
	if (mount(device, dir, "xfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "nouuid") != 0 ||
	    umount(dir) != 0)
		error = errno;
	(void)!rmdir(dir);
	return error;
}

static struct err *repair_xfs(const struct kernel_volume *k, const char *device)
{
	const char *const argv[] = { "xfs_repair", device, NULL };
	scoped_buf out = { 0 };
	int status = 0;

	TRY(program_run((struct program){ argv }, &out, &status));
	if (status == XFS_DIRTY_LOG) {
		const char *const without_log[] = { "xfs_repair", "-L", device, NULL };
		const int error = replay_xfs_log(device);

		if (error != 0 && error != EUCLEAN && error != EBADMSG)
			return err_errno(error, "cannot replay the log of %s", device);
		if (error != 0)
			buf_add_str(k->warning,
				    "; the log could not be replayed, and was discarded");
		buf_reset(&out);
		TRY(program_run((struct program){ error != 0 ? without_log : argv }, &out, NULL));
	} else if (status != 0) {
		return err_new(ERR_CORRUPT, "xfs_repair has ended with status %d: %.*s", status,
			       BYTES_ARGS(out));
	}
	buf_printf(k->warning,
		   "; xfs_repair has left no errors, but look for lost+found and into the agent's "
		   "log: %.*s",
		   BYTES_ARGS(out));
	return NULL;
}

struct err *repair_volume(const struct kernel_volume *k)
{
	const char *device = "", *type = k->request->fs_type;
	int64_t blocks = 0;
	struct err *e;

	TRY(mounts_require_none(k));
	TRY(top_need(k, &device));
	e = blocks_overwrite_unreadable(k, &blocks);
	buf_printf(k->warning, "unreadable blocks overwritten: %lld", (long long)blocks);
	if (e == NULL && type[0] != '\0')
		e = strcmp(type, "xfs") == 0 ? repair_xfs(k, device) : repair_ext4(k, device);
	return blocks > 0
		       ? err_wrap(e, "after overwriting %lld unreadable blocks", (long long)blocks)
		       : e;
}
