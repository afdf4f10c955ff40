/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the space of a copy, as a file or as a logical volume of LVM.
 *
 * All space is allocated and reads as zeros before the label counts it, so a full disk fails here and
 * never in a write. Where fallocate reserves nothing, as on ZFS, the node's account does that.
 * A copy gets its name last, so that an interrupted creation begins again. Its checksums have a second
 * file or logical volume, which grows first, so that it always covers the copy.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/replicated.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "base/os/system_clock.h"
#include "base/rand.h"

#define GROUP_OF_DISK "tripod"
#define ZEROS_BYTES   (INT64_C(1) << 20)
#define ZEROS_MS      5000
/* LVM must not read what pods write, nor wait for a gate. */
#define LVM(command, ...)                                                                          \
	(const char *const[])                                                                      \
	{                                                                                          \
		"lvm", command, "--config",                                                        \
			"devices/filter=[\"r|^/dev/md_tripod|\",\"r|^/dev/mapper/"                 \
			"tripod-[0-9a-f]*-[0-9]*-[0-9]*$|\","                                      \
			"\"r|^/dev/mapper/" TOP_PREFIX "|\",\"r|^/dev/mapper/" SNAPSHOT_PREFIX     \
			"|\",\"r|^/dev/mapper/" INTEGRITY_PREFIX "|\"]",                           \
			__VA_ARGS__, NULL                                                          \
	}

enum storage_kind storage_kind_of(const char *storage)
{
	if (storage[0] == '/')
		return strncmp(storage, "/dev/", 5) == 0 ? STORAGE_DISK : STORAGE_DIRECTORY;
	return storage[0] == '\0' || strcmp(storage, "none") == 0 ? STORAGE_NONE : STORAGE_GROUP;
}

/* NULL: copies are files. */
static const char *group_of(const struct kernel_volume *k)
{
	const enum storage_kind kind = storage_kind_of(k->request->storage);

	return kind == STORAGE_DISK    ? GROUP_OF_DISK
	       : kind == STORAGE_GROUP ? k->request->storage
				       : NULL;
}

static const char *path_of(const struct kernel_volume *k, const char *suffix)
{
	const struct job_request *r = k->request;

	return arena_printf(k->a, "%s%s/%s.%lld%s", group_of(k) != NULL ? "/dev/" : "",
			    group_of(k) ?: r->storage, r->volume, (long long)r->job.number, suffix);
}

const char *storage_path(const struct kernel_volume *k)
{
	return path_of(k, "");
}

static const char *path_of_part(const struct kernel_volume *k, enum copy_part part)
{
	return path_of(k, part == PART_CHECKSUMS ? STORAGE_CHECKSUMS : "");
}

/* The standard output of a program; "" if it fails. */
static struct err *ask_program(struct arena *a, const char *const *argv, const char **ret)
{
	scoped_buf out = { 0 };
	int status = 0;

	TRY(program_run((struct program){ argv, .streams = PROGRAM_QUIET }, &out, &status));
	*ret = status == 0 ? arena_text(a, bytes_trim(buf_bytes(&out), " \n")) : "";
	return NULL;
}

static struct err *claim_disk(const struct kernel_volume *k)
{
	const char *disk = k->request->storage, *group = "";
	scoped_buf signatures = { 0 };

	TRY(ask_program(k->a, LVM("pvs", "--noheadings", "-o", "vg_name", disk), &group));
	if (strcmp(group, GROUP_OF_DISK) == 0)
		return NULL;
	TRY(program_run(
		(struct program){ (const char *const[]){ "wipefs", "--no-act", "--noheadings",
							 "--output", "TYPE", disk, NULL } },
		&signatures, NULL));
	if (signatures.len > 0)
		return err_new(ERR_CONFLICT,
			       "the disk %s is not used, since it has a signature: %.*s", disk,
			       BYTES_ARGS(signatures));
	TRY(disk_require_zeros(disk, DISK_ZERO_BYTES));
	return program_check(LVM("vgcreate", GROUP_OF_DISK, disk), 0);
}

struct room {
	int64_t free_bytes;
	int64_t unit_bytes; /* Each size is rounded up to a multiple of this. */
};

static int64_t round_up_to_unit(const struct room *room, int64_t bytes)
{
	return (bytes + room->unit_bytes - 1) / room->unit_bytes * room->unit_bytes;
}

static struct err *measure_room(const struct kernel_volume *k, struct room *ret)
{
	const char *text = "";
	char *rest;

	*ret = (struct room){ .unit_bytes = LAYOUT_BLOCK };
	if (group_of(k) == NULL) {
		ret->free_bytes = replicated_directory_bytes(k->request->storage,
							     k->request->storage_threshold);
		return NULL;
	}
	TRY(ask_program(k->a,
			LVM("vgs", "--noheadings", "--nosuffix", "--units", "b", "-o",
			    "vg_free,vg_extent_size", "--", group_of(k)),
			&text));
	ret->free_bytes = strtoll(text, &rest, 10);
	ret->unit_bytes = max(strtoll(rest, NULL, 10), LAYOUT_BLOCK);
	return text[0] != '\0' ? NULL
			       : err_new(ERR_NOT_FOUND, "there is no volume group %s", group_of(k));
}

struct err *storage_measure_group(const struct kernel_volume *k, int64_t *ret_bytes)
{
	struct room room;
	int64_t checksums;

	if (storage_kind_of(k->request->storage) == STORAGE_DISK)
		TRY(claim_disk(k));
	TRY(measure_room(k, &room));
	checksums = round_up_to_unit(&room, checksum_file_bytes(room.free_bytes));
	*ret_bytes = max(room.free_bytes - checksums - LAYOUT_DATA_AT, 0);
	return NULL;
}

/* A logical volume has no device until it is activated. */
static bool exists(const struct kernel_volume *k, const char *path)
{
	if (group_of(k) != NULL && access(path, F_OK) != 0)
		err_free(program_check(LVM("lvchange", "--activate", "y", path), 0));
	return access(path, F_OK) == 0 || errno != ENOENT;
}

static struct err *remove_copy(const struct kernel_volume *k, const char *path)
{
	if (!exists(k, path))
		return NULL;
	if (group_of(k) != NULL)
		return program_check(LVM("lvremove", "--yes", path), 0);
	return unlink(path) == 0 ? dir_sync(k->request->storage)
				 : err_errno(errno, "cannot delete %s", path);
}

/* A file system refuses all flags if it lacks one. */
static void try_flag(int fd, int flag)
{
	int flags = 0;

	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0)
		(void)ioctl(fd, FS_IOC_SETFLAGS, &(int){ flags | flag });
}

/*
 * The first write to a block that is only allocated also commits the journal of the node's file
 * system. Zeros do that in advance, but only briefly: a pod waits, and each data map must read them.
 * One small request at a time leaves the disk to a master's log. Returns 0, or -1 with errno.
 */
static int write_zeros(int fd, int64_t from, int64_t to)
{
	const uint64_t end_ms = system_monotonic_ms() + ZEROS_MS;
	void *zeros = mmap(NULL, ZEROS_BYTES, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	ssize_t n = 1;

	if (zeros == MAP_FAILED)
		return -1;
	for (; n > 0 && from < to && system_monotonic_ms() < end_ms; from += n)
		n = pwrite(fd, zeros, (size_t)min(to - from, ZEROS_BYTES), from);
	munmap(zeros, ZEROS_BYTES);
	return n < 0 ? -1 : 0;
}

static struct err *extend_file(const struct kernel_volume *k, const char *path, int64_t from,
			       int64_t to)
{
	const enum copy_origin origin = k->request->job.origin;
	const bool gets_data = origin == ORIGIN_NEW_STALE || origin == ORIGIN_NEW_FILLED;
	scoped_fd fd = open(path, O_RDWR | O_CREAT | O_DIRECT | O_CLOEXEC, 0600);
	struct stat st;
	int error;

	if (fd < 0 || fstat(fd, &st) != 0)
		return err_errno(errno, "cannot create %s", path);
	if (from == 0) {
		try_flag(fd, FS_NOCOW_FL); /* Btrfs would need new space for each write. */
		try_flag(fd, FS_NOATIME_FL);
	}
	if (fallocate(fd, 0, from, to - from) == 0 &&
	    (gets_data || write_zeros(fd, from, to) == 0) && fsync(fd) == 0)
		return NULL;
	error = errno;
	(void)!ftruncate(fd, st.st_size);
	return err_errno(error, "cannot allocate %s", path);
}

static struct err *extend_logical_volume(const struct kernel_volume *k, const char *path,
					 int64_t from, int64_t to)
{
	const char *size = arena_printf(k->a, "%lldb", (long long)to);
	const uint64_t range[2] = { (uint64_t)from, (uint64_t)(to - from) };
	scoped_fd fd = -1;
	int64_t has = 0;
	dev_t number;

	if (from == 0)
		TRY(program_check(LVM("lvcreate", "--wipesignatures", "n", "--size", size, "--name",
				      strrchr(path, '/') + 1, "--", group_of(k)),
				  0));
	TRY(device_measure(path, &number, &has));
	if (has < to)
		TRY(program_check(LVM("lvextend", "--size", size, path), 0));
	fd = open(path, O_WRONLY | O_CLOEXEC);
	return fd >= 0 && ioctl(fd, BLKZEROOUT, range) == 0 && fsync(fd) == 0
		       ? NULL
		       : err_errno(errno, "cannot erase %s", path);
}

/* Allocates and erases this range. */
static struct err *extend_storage(const struct kernel_volume *k, const char *path, int64_t from,
				  int64_t to)
{
	return (group_of(k) != NULL ? extend_logical_volume : extend_file)(k, path, from, to);
}

struct label {
	int64_t bytes; /* 0: the copy is being created. */
	uint64_t checksums_id;
	int64_t allocated_bytes; /* With the first megabyte. Not stored. */
};

static struct err *read_label(const char *path, struct label *ret)
{
	uint8_t block[LAYOUT_BLOCK];
	dev_t number;

	TRY(device_measure(path, &number, &ret->allocated_bytes));
	TRY(device_transfer(path, false, 0, block, sizeof(block)));
	ret->bytes = layout_read_label(block);
	ret->checksums_id = layout_read_checksums_id(block);
	if (ret->bytes == 0 || ret->allocated_bytes < LAYOUT_DATA_AT + ret->bytes)
		return err_new(ERR_CORRUPT, "%s is damaged", path);
	return NULL;
}

static struct err *write_label(const char *path, const struct label *label)
{
	uint8_t block[LAYOUT_BLOCK];

	layout_write_label(block, label->bytes);
	layout_add_checksums_id(block, label->checksums_id);
	return device_transfer(path, true, 0, block, sizeof(block));
}

/* Zeros if the file is missing, or was made for another copy of this name. */
static struct err *read_checksums_header(const struct kernel_volume *k, const struct label *label,
					 struct checksum_header *ret)
{
	const char *path = path_of_part(k, PART_CHECKSUMS);

	*ret = (struct checksum_header){ 0 };
	if (exists(k, path))
		TRY(checksum_file_read_header(path, ret));
	if (ret->id == 0 || ret->id != label->checksums_id)
		*ret = (struct checksum_header){ 0 };
	return NULL;
}

/* The caller writes the label, which may have got a new ID. */
static struct err *extend_checksums(const struct kernel_volume *k, struct label *label,
				    int64_t copy_bytes)
{
	const char *path = path_of_part(k, PART_CHECKSUMS);
	const int64_t bytes = checksum_file_bytes(copy_bytes);
	struct checksum_header header;

	TRY(read_checksums_header(k, label, &header));
	if (header.bytes >= bytes)
		return NULL;
	if (header.id == 0) {
		TRY(remove_copy(k, path));
		rand_secure(&header.id, sizeof(header.id));
		header.id |= 1;
	}
	TRY(extend_storage(k, path, header.bytes, bytes));
	TRY(checksum_file_extend(k->a, path, header, bytes));
	label->checksums_id = header.id;
	return group_of(k) != NULL ? NULL : dir_sync(k->request->storage);
}

/* In a directory, the checksums may take their thousandth from the space that copies leave free. */
static struct err *extend_copy(const struct kernel_volume *k, const char *path, struct label *label)
{
	const int64_t from = label->bytes > 0 ? LAYOUT_DATA_AT + label->bytes : 0;
	struct room room;
	int64_t to;

	TRY(measure_room(k, &room));
	to = round_up_to_unit(&room, LAYOUT_DATA_AT + k->request->job.bytes);
	if (to - label->allocated_bytes > max(room.free_bytes, 0))
		return err_new(ERR_NO_SPACE, "%s has no space for %lld MiB more",
			       k->request->storage, (long long)((to - from) >> 20));
	TRY(extend_checksums(k, label, max(to, label->allocated_bytes)));
	TRY(extend_storage(k, path, from, to));
	label->bytes = k->request->job.bytes;
	return write_label(path, label);
}

/* For a copy of an earlier release, or one that has lost this file. Its writer computes the checksums. */
static struct err *add_room_for_checksums(const struct kernel_volume *k, const char *path,
					  struct label *label)
{
	struct checksum_header header;

	TRY(read_checksums_header(k, label, &header));
	if (header.id != 0)
		return NULL;
	/* A logical volume may have old data beyond the copy, which an expansion would erase unnoticed. */
	if (label->allocated_bytes > LAYOUT_DATA_AT + label->bytes)
		TRY(extend_storage(k, path, LAYOUT_DATA_AT + label->bytes, label->allocated_bytes));
	TRY(extend_checksums(k, label, label->allocated_bytes));
	return write_label(path, label);
}

/* Without a data map a later copy gets every chunk, and is otherwise treated like one that returns. */
static struct err *set_all_bits(const struct kernel_volume *k, const char *path, bool is_empty)
{
	uint8_t *bitmap = arena_alloc(k->a, LAYOUT_BITMAP_BYTES);

	memset(bitmap, 0xff, LAYOUT_BITMAP_BYTES);
	if (is_empty)
		layout_mark_empty(bitmap);
	return device_transfer(path, true, LAYOUT_BITMAP_AT, bitmap, LAYOUT_BITMAP_BYTES);
}

static struct err *create_copy(const struct kernel_volume *k)
{
	const char *draft = path_of(k, STORAGE_DRAFT);

	if (k->request->makes_directory) {
		TRY(dir_make(k->request->storage, 0700));
		TRY(dir_sync(arena_printf(k->a, "%s/..", k->request->storage)));
	}
	TRY(remove_copy(k, draft));
	TRY(extend_copy(k, draft, &(struct label){ 0 }));
	if (k->request->job.origin == ORIGIN_NEW_STALE)
		TRY(set_all_bits(k, draft, true));
	TRY(checksum_file_begin(k->a, path_of_part(k, PART_CHECKSUMS), draft));
	return group_of(k) != NULL ? program_check(LVM("lvrename", draft, path_of(k, "")), 0)
				   : file_publish(draft, path_of(k, ""));
}

/* A later copy may exist already with other data: a restored store gives its numbers again. */
static struct err *reuse_as_later_copy(const struct kernel_volume *k, const char *path)
{
	uint8_t head[LAYOUT_BLOCK];

	TRY(device_transfer(path, false, LAYOUT_BITMAP_AT, head, sizeof(head)));
	if (layout_is_marked_empty(head))
		return NULL;
	TRY(remove_copy(k, path_of_part(k, PART_CHECKSUMS)));
	return set_all_bits(k, path, false);
}

static struct err *grow_loop_devices(struct arena *a, const char *path)
{
	scoped_free char *real = realpath(path, NULL);
	scoped_dir *dir = opendir("/sys/block");

	DIR_FOR(d, dir) {
		scoped_fd fd = -1;

		if (strcmp(sysfs_read(a, arena_printf(a, "/sys/block/%s", d->d_name),
				      "loop/backing_file"),
			   real ?: path) != 0)
			continue;
		fd = open(arena_printf(a, "/dev/%s", d->d_name), O_RDONLY | O_CLOEXEC);
		if (fd < 0 || ioctl(fd, LOOP_SET_CAPACITY) != 0)
			return err_errno(errno, "cannot grow %s", d->d_name);
	}
	return NULL;
}

struct err *storage_prepare(const struct kernel_volume *k, int64_t *ret_bytes)
{
	const struct volume_job *job = &k->request->job;
	const char *path = path_of(k, "");
	scoped_err struct err *no_checksums = NULL;
	struct label label = { 0 };

	*ret_bytes = job->origin == ORIGIN_EXISTING ? COPY_BYTES_LOST : 0;
	if (storage_kind_of(k->request->storage) == STORAGE_NONE)
		return err_new(ERR_PRECONDITION, "replicatedStorage is none");
	if (!exists(k, path) && job->origin != ORIGIN_EXISTING)
		TRY(create_copy(k));
	if (job->origin == ORIGIN_NEW_STALE)
		TRY(reuse_as_later_copy(k, path));
	TRY(read_label(path, &label));
	*ret_bytes = label.bytes;
	no_checksums = add_room_for_checksums(k, path, &label);
	if (no_checksums != NULL)
		buf_printf(k->warning, "the copy gets no checksums: %s", no_checksums->message);
	if (label.bytes < job->bytes)
		TRY(extend_copy(k, path, &label));
	TRY(grow_loop_devices(k->a, path_of_part(k, PART_CHECKSUMS)));
	TRY(grow_loop_devices(k->a, path));
	*ret_bytes = max(*ret_bytes, job->bytes);
	return NULL;
}

struct err *storage_require_checksums(const struct kernel_volume *k)
{
	struct checksum_header header;
	struct label label = { 0 };

	TRY(read_label(path_of(k, ""), &label));
	TRY(read_checksums_header(k, &label, &header));
	return header.id != 0 ? NULL : err_errno(ENOENT, "the copy has no checksums");
}

struct err *storage_read_stamp(const struct kernel_volume *k, int64_t *ret_stamp)
{
	uint8_t block[LAYOUT_BLOCK];

	TRY(device_transfer(path_of(k, ""), false, LAYOUT_STAMP_AT, block, sizeof(block)));
	*ret_stamp = (int64_t)min(layout_read_stamp(block).number, (uint64_t)INT64_MAX - 1) + 1;
	return NULL;
}

struct err *storage_delete(const struct kernel_volume *k)
{
	if (storage_kind_of(k->request->storage) == STORAGE_NONE)
		return NULL;
	TRY(remove_copy(k, path_of(k, STORAGE_DRAFT)));
	TRY(remove_copy(k, path_of_part(k, PART_CHECKSUMS)));
	return remove_copy(k, path_of(k, ""));
}

/* The target takes its sector size from the file system's blocks, up to 4 KiB. */
const char *storage_direct_file(const struct kernel_volume *k, enum copy_part part)
{
	const char *path = path_of_part(k, part);
	struct statfs fs;

	if (group_of(k) != NULL || statfs(path, &fs) != 0 || fs.f_bsize < LAYOUT_BLOCK)
		return NULL;
	return fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ? path : NULL;
}

struct err *storage_attach(const struct kernel_volume *k, enum copy_part part,
			   const char **ret_device)
{
	const char *path = path_of_part(k, part);
	scoped_fd file = -1;
	int loop;

	if (part == PART_CHECKSUMS)
		TRY(storage_require_checksums(k));
	file = open(path, O_RDWR | O_DIRECT | O_NOATIME | O_CLOEXEC);
	if (file < 0)
		return err_errno(errno, "cannot open %s", path);
	return device_attach_loop(k->a, file, ret_device, &loop);
}
