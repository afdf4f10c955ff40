/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the directory of a pod's logs.
 *
 * conmon keeps writing to the path that it was started with, possibly on another file system than a
 * new setting names. So the logs stay where they began, which the link <pod's directory>/logs notes.
 */
#include "agent/pod/log_place.h"

#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/os/file.h"

/* Returns false if there is no note. */
static bool read_note(const char *pod_dir, char ret[PATH_MAX])
{
	scoped_free char *note = mem_printf("%s/logs", pod_dir);
	ssize_t n = readlink(note, ret, PATH_MAX - 1);

	ret[max(n, 0)] = '\0';
	return n > 0;
}

struct err *log_place_open(const char *pod_dir, const char *logs, const char *earlier)
{
	scoped_free char *note = mem_printf("%s/logs", pod_dir);
	char noted[PATH_MAX];
	const char *place = logs;

	if (read_note(pod_dir, noted) && access(noted, F_OK) == 0)
		place = noted;
	else if (earlier != NULL && access(earlier, F_OK) == 0)
		place = earlier;
	if (access(logs, F_OK) != 0) {
		unlink(logs); /* A link to logs that no longer exist. */
		if (place == logs)
			TRY(dir_make(logs, 0755));
		else if (symlink(place, logs) != 0)
			return err_errno(errno, "cannot link %s to %s", logs, place);
	}
	if (place == noted)
		return NULL;
	unlink(note);
	return symlink(place, note) == 0 ? NULL : err_errno(errno, "cannot make %s", note);
}

struct err *log_place_remove(const char *pod_dir, const char *logs)
{
	char noted[PATH_MAX];

	if (read_note(pod_dir, noted))
		TRY(disk_remove(noted));
	return disk_remove(logs);
}
