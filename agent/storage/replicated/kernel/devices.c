/* SPDX-License-Identifier: Apache-2.0 */
/* io: direct I/O on block devices and files, and loop devices. */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/system_clock.h"

static uint8_t *align_to_block(uint8_t *space)
{
	return space + (-(uintptr_t)space & (LAYOUT_BLOCK - 1));
}

uint8_t *device_new_piece(struct arena *a)
{
	return align_to_block(arena_alloc(a, PIECE_BYTES + LAYOUT_BLOCK));
}

bool device_is_zeros(const uint8_t *data, size_t len)
{
	return data[0] == 0 && memcmp(data, data + 1, len - 1) == 0;
}

struct err *device_transfer(const char *path, bool writes, int64_t at, uint8_t *data, size_t len)
{
	scoped_free uint8_t *space = mem_alloc(len + LAYOUT_BLOCK);
	uint8_t *aligned = align_to_block(space);
	scoped_fd fd = open(path, (writes ? O_WRONLY : O_RDONLY) | O_DIRECT | O_CLOEXEC);
	ssize_t n;

	if (fd < 0)
		return err_errno(errno, "cannot open %s", path);
	n = writes ? pwrite(fd, memcpy(aligned, data, len), len, at) : pread(fd, aligned, len, at);
	if (n != (ssize_t)len)
		return err_errno(n < 0 ? errno : EIO, "cannot %s %s", writes ? "write" : "read",
				 path);
	memcpy(data, aligned, len);
	return !writes || fsync(fd) == 0 ? NULL : err_errno(errno, "cannot flush %s", path);
}

struct err *device_flush(const char *path)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && fsync(fd) == 0 ? NULL : err_errno(errno, "cannot flush %s", path);
}

struct err *device_measure(const char *path, dev_t *ret_number, int64_t *ret_bytes)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) != 0 || (*ret_bytes = lseek(fd, 0, SEEK_END)) < 0)
		return err_errno(errno, "cannot open %s", path);
	*ret_number = st.st_rdev;
	return NULL;
}

/* Time without transfers earns no credit. */
void device_limit_rate(int64_t bytes_per_s, uint64_t *due_us)
{
	const uint64_t now_us = system_monotonic_us();

	if (*due_us > now_us)
		poll(NULL, 0, (int)((*due_us - now_us) / 1000));
	*due_us = max(*due_us, now_us) + (uint64_t)(PIECE_BYTES * 1000000 / bytes_per_s);
}

const char *device_number_text(struct arena *a, dev_t number)
{
	return arena_printf(a, "%u:%u", major(number), minor(number));
}

static const char *device_dir(struct arena *a, const char *number)
{
	return arena_printf(a, "/sys/dev/block/%s", number);
}

struct err *device_find(struct arena *a, const char *number, const char **ret_path)
{
	scoped_free char *dir = realpath(device_dir(a, number), NULL);

	if (dir == NULL)
		return err_errno(errno, "cannot find the device %s", number);
	*ret_path = arena_printf(a, "/dev%s", strrchr(dir, '/'));
	return NULL;
}

int64_t device_bytes(struct arena *a, const char *number)
{
	return sysfs_number(a, device_dir(a, number), "size") * 512;
}

struct err *device_await_bytes(struct arena *a, const char *number, int64_t bytes)
{
	for (unsigned rounds = 0; device_bytes(a, number) < bytes;)
		if (!kernel_wait(&rounds))
			return err_new(ERR_TIMEOUT, "the device %s has not grown", number);
	return NULL;
}

struct err *device_attach_loop(struct arena *a, int file, const char **ret_device, int *ret_fd)
{
	scoped_fd control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	const struct loop_config config = { .fd = (uint32_t)file,
					    .block_size = LAYOUT_BLOCK,
					    .info.lo_flags =
						    LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO };
	unsigned rounds = 0;
	int error;

	do { /* Another process may take the free device first. */
		scoped_fd loop = -1;

		*ret_device = arena_printf(a, "/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
		loop = open(*ret_device, O_RDWR | O_CLOEXEC);
		if (loop >= 0 && ioctl(loop, LOOP_CONFIGURE, &config) == 0) {
			*ret_fd = loop;
			loop = -1;
			return NULL;
		}
		error = errno;
	} while (error == EBUSY && kernel_wait(&rounds));
	return err_errno(error, "cannot set up %s", *ret_device);
}
