/* SPDX-License-Identifier: Apache-2.0 */
/* io: files of sysfs and configfs, and kernel modules. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/file.h"
#include "base/os/kernel_module.h"
#include "base/os/program.h"
#include "base/stable_hash.h"

#define SYSFS_BYTES 4096
#define WAIT_MS     20
#define WAIT_ROUNDS 500

static const char *const modules[] = { "nvmet-tcp",    "nvme-tcp",       "raid1",
				       "dm-multipath", "dm-round-robin", "loop" };

struct kernel_volume kernel_volume_with_id(struct arena *a, const char *id)
{
	return (struct kernel_volume){ a, id, arena_printf(a, "md_tripod%s", id) };
}

struct kernel_volume kernel_volume_of(struct arena *a, const char *name)
{
	return kernel_volume_with_id(
		a, arena_printf(a, "%016llx", (unsigned long long)stable_hash(BYTES_STR(name))));
}

const char *sysfs_read(struct arena *a, const char *dir, const char *file)
{
	return file_read_text(a, arena_printf(a, "%s/%s", dir, file), SYSFS_BYTES);
}

int64_t sysfs_number(struct arena *a, const char *dir, const char *file)
{
	return strtoll(sysfs_read(a, dir, file), NULL, 10);
}

struct err *sysfs_write(const char *dir, const char *file, const char *fmt, ...)
{
	scoped_free char *path = mem_printf("%s/%s", dir, file);
	scoped_fd fd = -1;
	char text[SYSFS_BYTES];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	return fd >= 0 && write(fd, text, strlen(text)) >= 0
		       ? NULL
		       : err_errno(errno, "cannot write '%.40s' to %s", text, path);
}

bool kernel_wait(unsigned *rounds)
{
	if (++*rounds > WAIT_ROUNDS)
		return false;
	poll(NULL, 0, WAIT_MS);
	return true;
}

const char *kernel_missing_module(void)
{
	for (size_t i = 0; i < ARRAY_SIZE(modules); i++)
		if (!kernel_module_is_available(modules[i]))
			return modules[i];
	return NULL;
}

struct err *kernel_load_module(const char *name)
{
	if (kernel_module_is_loaded(name))
		return NULL;
	return program_check((const char *const[]){ "modprobe", name, NULL }, 0);
}

struct err *kernel_load_modules(void)
{
	for (size_t i = 0; i < ARRAY_SIZE(modules); i++)
		TRY(kernel_load_module(modules[i]));
	if (access("/sys/kernel/config/nvmet", F_OK) != 0 &&
	    mount("configfs", "/sys/kernel/config", "configfs", 0, NULL) != 0 && errno != EBUSY)
		return err_errno(errno, "cannot mount /sys/kernel/config");
	return NULL;
}
