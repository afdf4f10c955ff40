/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the holder of a volume has the file <pod's directory>/volumes/held-<hash of the volume's name>. A
 * file, since after a restart of the agent the waiting pod may be resumed before the running one.
 */
#include "agent/storage/volume/volume_holder.h"

#include <errno.h>
#include <unistd.h>

#include "agent/storage/volume/volume_host.h"
#include "base/os/directory.h"
#include "base/os/file.h"

static bool has_mark(const char *pod_dir, const char *mark)
{
	scoped_free char *path = mem_printf("%s/volumes/%s", pod_dir, mark);

	return access(path, F_OK) == 0;
}

struct err *volume_mark_write(const char *pod_dir, const char *mark)
{
	scoped_free char *directory = mem_printf("%s/volumes", pod_dir);
	scoped_free char *path = mem_printf("%s/%s", directory, mark);

	if (has_mark(pod_dir, mark))
		return NULL;
	TRY(dir_make(directory, 0755));
	return file_write(path, BYTES(NULL, 0), 0600);
}

struct err *volume_mark_find(const char *pod_dir, const char *mark, bool *ret)
{
	const char *slash = strrchr(pod_dir, '/');
	scoped_free char *pods = mem_strndup(pod_dir, (size_t)(slash - pod_dir));
	scoped_dir *dir = opendir(pods);
	struct dirent *d;

	if (dir == NULL)
		return err_errno(errno, "cannot read %s", pods);
	*ret = false;
	while (!*ret && (d = readdir(dir)) != NULL) {
		scoped_free char *other = mem_printf("%s/%s", pods, d->d_name);

		*ret = d->d_name[0] != '.' && strcmp(other, pod_dir) != 0 && has_mark(other, mark);
	}
	return NULL;
}

static struct err *explain_conflict(const char *pod_dir, const char *volume, const char *label,
				    const char *label_mark)
{
	static const char in_use[] =
		"volume uses the ReadWriteOncePod access mode and is already in use by another pod";
	bool is_same = true;

	if (label[0] != '\0')
		TRY(volume_mark_find(pod_dir, label_mark, &is_same));
	if (is_same)
		return err_new(ERR_CONFLICT, "%s", in_use);
	return err_new(ERR_CONFLICT,
		       "%s; conflicting SELinux labels of volume %s: that pod lacks \"%s\"", in_use,
		       volume, label);
}

struct err *volume_holder_take(const char *pod_dir, const char *volume, const char *label)
{
	scoped_free char *mark =
		mem_printf("held-%016llx", (unsigned long long)volume_path_hash(volume));
	scoped_free char *label_mark =
		mem_printf("%s-as-%016llx", mark, (unsigned long long)volume_path_hash(label));
	bool is_held = false;

	if (!has_mark(pod_dir, mark))
		TRY(volume_mark_find(pod_dir, mark, &is_held));
	if (is_held)
		return explain_conflict(pod_dir, volume, label, label_mark);
	TRY(volume_mark_write(pod_dir, mark));
	return label[0] != '\0' ? volume_mark_write(pod_dir, label_mark) : NULL;
}
