/* SPDX-License-Identifier: Apache-2.0 */
/*
 * I/O: the holder of a volume has the file <pod's directory>/volumes/held-<hash of the volume's name>. A
 * file, since after a restart of the agent the waiting pod may be resumed before the running one.
 */
#include "agent/volume/volume_holder.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#include "agent/volume/volume_host.h"
#include "base/file.h"

static struct err *check_other_pods(const char *pod_dir, const char *file)
{
	scoped_free char *pods = mem_printf("%s/..", pod_dir);
	DIR *dir = opendir(pods);
	bool is_held = false;
	struct dirent *d;

	if (dir == NULL)
		return err_errno(errno, "cannot read %s", pods);
	while (!is_held && (d = readdir(dir)) != NULL) {
		scoped_free char *path = mem_printf("%s/%s/%s", pods, d->d_name, file);

		is_held = d->d_name[0] != '.' && access(path, F_OK) == 0;
	}
	closedir(dir);
	return is_held ? err_new(ERR_CONFLICT, "volume uses the ReadWriteOncePod access mode and "
					       "is already in use by another pod")
		       : NULL;
}

struct err *volume_holder_take(const char *pod_dir, const char *volume)
{
	scoped_free char *file =
		mem_printf("volumes/held-%016llx", (unsigned long long)volume_path_hash(volume));
	scoped_free char *directory = mem_printf("%s/volumes", pod_dir);
	scoped_free char *own = mem_printf("%s/%s", pod_dir, file);

	if (access(own, F_OK) == 0)
		return NULL;
	TRY(check_other_pods(pod_dir, file));
	TRY(dir_make(directory, 0755));
	return file_write(own, BYTES(NULL, 0), 0600);
}
