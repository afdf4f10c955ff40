/* SPDX-License-Identifier: Apache-2.0 */
/* io: the watchdog device of the guard. Opening it starts it; closing it feeds it once more. */
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/node/fencing/guard.h"

#define WATCHDOG_MINOR 130 /* /dev/watchdog, a second name of watchdog0. */

static int watchdog = -1;

/* A kernel without CONFIG_WATCHDOG_SYSFS does not tell. */
static bool has_no_way_out(dev_t device)
{
	char path[64] = "/sys/class/watchdog/watchdog0/nowayout";

	if (device != makedev(MISC_MAJOR, WATCHDOG_MINOR))
		snprintf(path, sizeof(path), "/sys/dev/char/%u:%u/nowayout", major(device),
			 minor(device));
	return guard_read_first(AT_FDCWD, path) == '1';
}

static const char *open_device(const char *device)
{
	struct watchdog_info info;
	struct stat st;
	int fd;

	if (stat(device, &st) != 0 || !S_ISCHR(st.st_mode))
		return "it is not a character device";
	if (has_no_way_out(st.st_rdev))
		return "it could never be stopped: load its module with nowayout=0";
	fd = open(device, O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return errno == EBUSY
			       ? "another program has it, such as systemd with RuntimeWatchdogSec"
			       : strerror(errno);
	if (ioctl(fd, WDIOC_GETSUPPORT, &info) != 0) {
		close(fd);
		return "it is another kind of device";
	}
	watchdog = fd;
	if ((info.options & WDIOF_ALARMONLY) != 0)
		return "it does not reset the machine";
	return (info.options & WDIOF_MAGICCLOSE) == 0 ? "it stops when its process dies" : NULL;
}

/* Devices refuse a timeout that is out of their range, or round it, or have a fixed one. */
static void set_timeout(int from_s, int step_s)
{
	for (int s = from_s; s > 0 && s <= GUARD_TIMEOUT_MAX_S; s += step_s)
		if (ioctl(watchdog, WDIOC_SETTIMEOUT, &(int){ s }) == 0 || errno != EINVAL)
			return;
}

static int get_timeout(void)
{
	int timeout_s = 0;

	return ioctl(watchdog, WDIOC_GETTIMEOUT, &timeout_s) == 0 ? timeout_s : 0;
}

const char *guard_watchdog_start(const char *device, int wanted_s, uint32_t *ret_timeout_s)
{
	const char *problem = open_device(device);
	int timeout_s;

	if (problem != NULL)
		return problem;
	if (get_timeout() != wanted_s) /* A guard that takes over must not feed twice. */
		set_timeout(wanted_s, 1);
	timeout_s = get_timeout();
	if (timeout_s < 1 || timeout_s > GUARD_TIMEOUT_MAX_S)
		return "its timeout is unknown or too long";
	*ret_timeout_s = (uint32_t)timeout_s;
	return NULL;
}

/* Not every driver has WDIOC_KEEPALIVE. */
void guard_watchdog_feed(void)
{
	if (watchdog >= 0)
		(void)!write(watchdog, "", 1);
}

/* The timeout outlasts this process, and the next user of the device does not expect a short one. */
bool guard_watchdog_stop(void)
{
	if (watchdog < 0)
		return true;
	set_timeout(GUARD_TIMEOUT_MAX_S, -1);
	if (ioctl(watchdog, WDIOC_SETOPTIONS, &(int){ WDIOS_DISABLECARD }) != 0)
		return false;
	(void)!write(watchdog, "V", 1);
	close(watchdog);
	watchdog = -1;
	return true;
}
