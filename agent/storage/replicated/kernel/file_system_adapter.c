/* SPDX-License-Identifier: Apache-2.0 */
/* io: what ext4 and XFS say about their own state. Their checksums cover only metadata. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "base/crc32c.h"
#include "base/os/program.h"

#define E2FSCK_ERRORS      4
#define E2FSCK_ABORTED     8
#define XFS_REPAIR_ERRORS  1
#define EXT4_SUPERBLOCK_AT 1024
#define EXT4_CHECKSUM_AT   2044 /* s_checksum */
#define CHECK_MS           3600000
#define LOG_RECORD_BYTES   8192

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

/* mode: "ro" or "rw". *ret_error: why the kernel refuses the file system. */
static struct err *replay_journal(const char *device, const char *type, const char *mode,
				  int *ret_error)
{
	scoped_fd fs = fsopen(type, FSOPEN_CLOEXEC);

	if (fs < 0 || fsconfig(fs, FSCONFIG_SET_STRING, "source", device, 0) != 0 ||
	    fsconfig(fs, FSCONFIG_SET_FLAG, mode, NULL, 0) != 0 ||
	    (strcmp(type, "xfs") == 0
		     ? fsconfig(fs, FSCONFIG_SET_FLAG, "nouuid", NULL, 0)
		     : fsconfig(fs, FSCONFIG_SET_STRING, "errors", "continue", 0)) != 0)
		return err_errno(errno, "cannot use %s", type);
	*ret_error = fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0 ? 0 : errno;
	if (*ret_error == 0 || *ret_error == EINVAL || is_corruption(*ret_error))
		return NULL;
	return err_errno(*ret_error, "cannot open the file system");
}

bool file_system_is_refused(const char *device, const char *type)
{
	int error = 0;
	scoped_err struct err *e = replay_journal(device, type, "rw", &error);

	return e == NULL && error != 0;
}

static uint32_t sum_superblock(const uint8_t *block)
{
	return htole32(
		crc32c(0, block + EXT4_SUPERBLOCK_AT, EXT4_CHECKSUM_AT - EXT4_SUPERBLOCK_AT));
}

/*
 * ext4 records an error in all copies, and then no longer frees deleted files that were open. e2fsck
 * would take those for damage. A read-only replay first moves an error from the journal to the superblock.
 */
static struct err *clear_recorded_error(const char *device)
{
	uint8_t block[LAYOUT_BLOCK];
	scoped_err struct err *unreadable = NULL;
	uint32_t checksum;
	int unused;

	TRY(replay_journal(device, "ext4", "ro", &unused));
	unreadable = device_transfer(device, false, 0, block, sizeof(block));
	if (unreadable != NULL || (block[EXT4_STATE_AT] & EXT4_HAS_ERRORS) == 0)
		return NULL;
	memcpy(&checksum, block + EXT4_CHECKSUM_AT, sizeof(checksum));
	checksum ^= sum_superblock(block); /* A wrong checksum stays wrong. */
	block[EXT4_STATE_AT] ^= EXT4_HAS_ERRORS;
	checksum ^= sum_superblock(block);
	memcpy(block + EXT4_CHECKSUM_AT, &checksum, sizeof(checksum));
	return device_transfer(device, true, 0, block, sizeof(block));
}

/* e2fsck aborts at some damage, and at a feature that it does not know. Only the latter precedes its passes. */
static bool is_ext4_damage(const char *device, int status)
{
	const char *const argv[] = { "fsck.ext4", "-n", "-E", "journal_only", device, NULL };
	scoped_err struct err *e = NULL;

	if (status != (E2FSCK_ERRORS | E2FSCK_ABORTED))
		return status == E2FSCK_ERRORS;
	e = program_check(argv, CHECK_MS);
	return e == NULL;
}

/* xfs_repair has one status for all failures. At an unknown feature it ends in its first phase. */
static bool is_xfs_damage(struct bytes output, int status)
{
	scoped_free char *text = mem_text(output);

	return status == XFS_REPAIR_ERRORS && strstr(text, "Phase 2") != NULL;
}

/*
 * Neither program replays a journal when it only checks. The file system is opened for writing, since
 * ext4 otherwise accepts group descriptors with a wrong checksum.
 */
struct err *file_system_judge(const char *device, const char *type, struct buf *findings,
			      enum copy_verdict *ret)
{
	static char *const untranslated[] = { NULL };
	const char *const ext4[] = { "fsck.ext4", "-f", "-n", device, NULL };
	const char *const xfs[] = { "xfs_repair", "-n", device, NULL };
	const bool is_xfs = strcmp(type, "xfs") == 0;
	const struct program checker = { is_xfs ? xfs : ext4, is_xfs ? untranslated : NULL,
					 .timeout_ms = CHECK_MS };
	int error = 0, status = 0;
	scoped_buf out = { 0 };

	*ret = VERDICT_DAMAGED;
	if (!is_xfs)
		TRY(clear_recorded_error(device));
	TRY(replay_journal(device, type, "rw", &error));
	if (error != 0) {
		buf_printf(findings, "the file system cannot be mounted: %s", strerror(error));
		return NULL;
	}
	TRY(program_run(checker, &out, &status));
	if (status == 0)
		*ret = VERDICT_SOUND;
	else if (is_xfs ? is_xfs_damage(buf_bytes(&out), status) : is_ext4_damage(device, status))
		buf_printf(findings, "%.*s", BYTES_ARGS(out));
	else
		return err_new(ERR_IO, "the check has ended with status %d: %.*s", status,
			       BYTES_ARGS(out));
	return NULL;
}
