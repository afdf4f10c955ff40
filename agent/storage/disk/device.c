/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs blkid, mkfs, fsck and mount in the same order as kubelet's SafeFormatAndMount.
 *
 * Unlike kubelet, it does not take a device for empty because blkid recognizes nothing: blkid gives
 * the same answer for a superblock with one wrong bit, and after a read error.
 */
#include "agent/storage/disk/device.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "volume"
#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/mount_adapter.h"
#include "base/log.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define EXPORT_MS      150000 /* mount.nfs itself gives up after two minutes. */
#define BLKID_NOTHING  2      /* No file system and no partitions. */
#define FSCK_CORRECTED 1
#define FSCK_LEFT      4 /* fsck: uncorrected errors. */
#define BLANK_BYTES    ((size_t)1 << 20)

/* After a crash, Linux before 5.15 cannot write to a file system with orphan_file. */
static struct err *format_portable(const char *device)
{
	const char *const argv[] = { "mkfs.ext4",      "-F",   "-m0", "-G256",
				     "-O^orphan_file", device, NULL };
	const char *const older[] = { "mkfs.ext4", "-F", "-m0", "-G256", device, NULL };
	scoped_buf out = { 0 };
	struct err *e = program_run((struct program){ argv }, &out, NULL);

	/* mke2fs before 1.47 lacks the feature, and quotes its name in every language. */
	if (e == NULL || out.len == 0 ||
	    memmem(out.data, out.len, "^orphan_file", strlen("^orphan_file")) == NULL)
		return e;
	err_free(e);
	return program_check(older, 0);
}

static struct err *format_device(const char *device, const char *fs_type, bool is_compact)
{
	scoped_free char *program = mem_printf("mkfs.%s", fs_type);
	const char *const ext[] = { program, "-F", "-m0", device, NULL };
	const char *const xfs[] = { program, "-f", device, NULL };
	const char *const other[] = { program, device, NULL };

	if (is_compact && strcmp(fs_type, "ext4") == 0)
		return format_portable(device);
	if (strncmp(fs_type, "ext", 3) == 0)
		return program_check(ext, 0);
	return program_check(strcmp(fs_type, "xfs") == 0 ? xfs : other, 0);
}

/* In the form of mount(8): "noatime,ro". */
static bool has_option(const char *options, const char *name)
{
	size_t len = strlen(name);

	for (const char *o = strstr(options, name); o != NULL; o = strstr(o + len, name))
		if ((o == options || o[-1] == ',') && (o[len] == ',' || o[len] == '\0'))
			return true;
	return false;
}

struct err *disk_require_zeros(const char *device, int64_t bytes)
{
	bool is_empty;

	TRY(disk_check_empty(device, bytes, &is_empty));
	if (is_empty)
		return NULL;
	return err_new(ERR_CORRUPT,
		       "%s has unrecognized data, perhaps with a damaged superblock, and is not "
		       "formatted%s",
		       device,
		       bytes == DISK_ZERO_BYTES ? "; repair the device, or discard its data by "
						  "writing zeros to the first MiB"
						: "");
}

static struct err *repair_device(const char *device, struct buf *corrections)
{
	const char *const fsck[] = { "fsck", "-a", device, NULL };
	scoped_free char *text = NULL;
	scoped_buf out = { 0 };
	int status = 0;

	TRY(program_run((struct program){ fsck }, &out, &status));
	text = mem_text(buf_bytes(&out));
	if ((status & FSCK_LEFT) != 0 && status < 128)
		return err_new(ERR_IO,
			       "'fsck' found errors on device %s but could not correct them: %s",
			       device, text);
	if ((status & FSCK_CORRECTED) == 0 || status >= 128)
		return NULL;
	if (corrections != NULL)
		buf_printf(corrections, "fsck has corrected the file system: %s", text);
	else
		log_warn("fsck has corrected a file system", LOG_STR("device", device),
			 LOG_STR("output", text));
	return NULL;
}

/* Checks the device's content; formats it if it is empty. Does not write if it is read-only. */
static struct err *prepare_device(const char *device, const char *fs_type, bool read_only,
				  struct disk_format format)
{
	const char *const blkid[] = { "blkid",  "-p", "-s",    "TYPE", "-s",
				      "PTTYPE", "-o", "value", device, NULL };
	scoped_buf out = { 0 };
	int status = 0;

	TRY(program_run((struct program){ blkid }, &out, &status));
	if (status == BLKID_NOTHING && read_only)
		return err_new(ERR_INVALID,
			       "cannot mount unformatted disk %s as we are manipulating it in "
			       "read-only mode",
			       device);
	if (status == BLKID_NOTHING)
		return disk_require_zeros(device, format.zero_bytes)
			       ?: format_device(device, fs_type, format.is_compact);
	if (status != 0)
		return err_new(ERR_IO, "cannot determine the contents of %s: %.*s", device,
			       BYTES_ARGS(out));
	if (read_only)
		return NULL;
	return repair_device(device, format.corrections);
}

bool disk_device_is_used(const char *device)
{
	scoped_fd fd = open(device, O_RDONLY | O_EXCL | O_CLOEXEC);

	return fd < 0 && errno == EBUSY;
}

static struct err *run_mount(const char *device, const char *path, const char *fs_type,
			     const char *options)
{
	const char *mount[9] = { "mount" };
	size_t n = 1;

	if (fs_type[0] != '\0') {
		mount[n++] = "-t";
		mount[n++] = fs_type;
	}
	if (options[0] != '\0') {
		mount[n++] = "-o";
		mount[n++] = options;
	}
	mount[n++] = "--";
	mount[n++] = device;
	mount[n++] = path;
	mount[n] = NULL;
	return program_check(mount, 0);
}

/* The mounts of a device share one file system. If that is writable, only a mount can be read-only. */
static struct err *mount_beside_writer(const char *device, const char *path, const char *fs_type,
				       const char *options)
{
	const char *const protect[] = { "mount", "-o", "remount,bind,ro", "--", path, NULL };
	scoped_free char *writable = mem_printf("%s,rw", options);
	struct err *e;

	TRY(run_mount(device, path, fs_type, writable));
	e = program_check(protect, 0);
	if (e != NULL)
		umount2(path, MNT_DETACH);
	return e;
}

struct err *disk_mount_device(const char *device, const char *path, const char *fs_type,
			      const char *options, struct disk_format format)
{
	bool read_only = has_option(options, "ro");
	struct err *e;

	TRY(dir_make(path, 0750));
	if (disk_is_mount(path))
		return NULL;
	if (!disk_device_is_used(device))
		TRY(prepare_device(device, fs_type[0] != '\0' ? fs_type : "ext4", read_only,
				   format));
	e = run_mount(device, path, fs_type, options);
	if (e == NULL || !read_only || !disk_device_is_used(device))
		return e;
	err_free(e);
	return mount_beside_writer(device, path, fs_type, options);
}

static struct err *grow_file_system(const struct mntent *m)
{
	const char *const ext[] = { "resize2fs", m->mnt_fsname, NULL };
	const char *const xfs[] = { "xfs_growfs", "-d", m->mnt_dir, NULL };
	const char *const btrfs[] = { "btrfs", "filesystem", "resize", "max", m->mnt_dir, NULL };

	if (strncmp(m->mnt_type, "ext", 3) == 0)
		return program_check(ext, 0);
	if (strcmp(m->mnt_type, "xfs") == 0)
		return program_check(xfs, 0);
	if (strcmp(m->mnt_type, "btrfs") == 0)
		return program_check(btrfs, 0);
	return err_new(ERR_UNIMPLEMENTED, "a file system of type %s cannot be expanded",
		       m->mnt_type);
}

struct err *disk_grow_mounted(const char *path)
{
	scoped_free char *real = realpath(path, NULL);
	FILE *f = real != NULL ? setmntent("/proc/self/mounts", "re") : NULL;
	bool found = false;
	char text[8192];
	struct mntent m;

	while (f != NULL && !found && getmntent_r(f, &m, text, sizeof(text)) != NULL)
		found = strcmp(m.mnt_dir, real) == 0;
	if (f != NULL)
		endmntent(f);
	return found ? grow_file_system(&m)
		     : err_new(ERR_UNAVAILABLE, "nothing is mounted at %s", path);
}

struct err *disk_mount_export(const char *type, const char *source, const char *path,
			      const char *options)
{
	const char *const with[] = { "mount", "-t", type, "-o", options, "--", source, path, NULL };
	const char *const without[] = { "mount", "-t", type, "--", source, path, NULL };
	struct err *e;

	TRY(dir_make(path, 0750));
	if (disk_is_mount(path))
		return NULL;
	e = program_check(options[0] != '\0' ? with : without, EXPORT_MS);
	return e != NULL ? err_because(disk_export_cause(e->message), e) : NULL;
}

struct err *disk_make_root_plain(const char *path)
{
	scoped_fd root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (root < 0 || fchmod(root, 0777) != 0 ||
	    (unlinkat(root, "lost+found", AT_REMOVEDIR) != 0 && errno != ENOENT &&
	     errno != ENOTEMPTY) ||
	    syncfs(root) != 0)
		return err_errno(errno, "cannot prepare the new file system");
	return NULL;
}

bool disk_entry_is_content(const char *name)
{
	return strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lost+found") != 0;
}

static struct err *check_blank(const char *path, int64_t bytes_max, bool *ret)
{
	scoped_free uint8_t *block = mem_alloc(BLANK_BYTES);
	scoped_fd device = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t n = 0;

	if (device < 0)
		return err_errno(errno, "cannot open the volume");
	for (off_t at = 0;
	     *ret && at < bytes_max && (n = pread(device, block, BLANK_BYTES, at)) > 0; at += n)
		*ret = block[0] == 0 && memcmp(block, block + 1, (size_t)n - 1) == 0;
	return n < 0 ? err_errno(errno, "cannot read the volume") : NULL;
}

struct err *disk_check_empty(const char *path, int64_t bytes_max, bool *ret)
{
	scoped_dir *dir = opendir(path);

	*ret = true;
	if (dir == NULL)
		return errno == ENOTDIR ? check_blank(path, bytes_max, ret)
					: err_errno(errno, "cannot open the volume");
	errno = 0;
	DIR_FOR(entry, dir) {
		*ret = !disk_entry_is_content(entry->d_name);
		if (!*ret)
			break;
	}
	return errno != 0 ? err_errno(errno, "cannot read the volume") : NULL;
}
