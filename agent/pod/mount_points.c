/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: creates the paths that the runtime needs for a container's volumeMounts.
 *
 * A volume with files from the API is always mounted read-only, so runc cannot create mount points in
 * it (kubelet: MakeNestedMountpoints). For the same reason it has no links that a container has made.
 */
#include "agent/pod/mount_points.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/volume/volume_host.h"
#include "base/os/file.h"

static const struct value *find_volume(const struct value *pod, const struct value *mount)
{
	VALUE_FOR(volume, value_path(pod, "spec.volumes"))
		if (bytes_eq(value_get_bytes(volume, "name"), value_get_bytes(mount, "name")))
			return volume;
	return NULL;
}

struct err *pod_host_paths_restore(const struct value *pod, const struct value *container)
{
	VALUE_FOR(mount, value_get(container, "volumeMounts")) {
		const struct value *source = value_get(find_volume(pod, mount), "hostPath");
		scoped_arena a = { 0 };
		const char *path = value_get_cstr(&a, source, "path");

		if (source != NULL && access(path, F_OK) != 0)
			TRY(host_path_check(path, value_get_cstr(&a, source, "type")));
	}
	return NULL;
}

static bool has_files_of_api(const struct value *pod, const struct value *mount)
{
	static const char *const kinds[] = { "configMap", "secret", "downwardAPI", "projected" };
	const struct value *volume = find_volume(pod, mount);

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (value_get(volume, kinds[i]) != NULL)
			return true;
	return false;
}

/* The innermost other mount that contains `inner`; NULL = none. */
static const struct oci_mount *find_outer(const struct oci_mount *mounts, size_t count,
					  const struct oci_mount *inner)
{
	const struct oci_mount *outer = NULL;

	for (const struct oci_mount *m = mounts; m < mounts + count; m++) {
		if (m == inner || !oci_path_is_in(inner->destination, m->destination))
			continue;
		if (outer == NULL || strlen(m->destination) > strlen(outer->destination))
			outer = m;
	}
	return outer;
}

/* A missing source becomes a directory. A file server is not asked, since it may not answer. */
static bool is_directory(const char *source)
{
	struct statx st;

	return statx(AT_FDCWD, source, AT_STATX_DONT_SYNC, STATX_TYPE, &st) != 0 ||
	       S_ISDIR(st.stx_mode);
}

struct err *pod_mount_points_make(const struct value *pod, const struct value *container,
				  const struct oci_mount *mounts)
{
	const struct value *list = value_get(container, "volumeMounts");
	const size_t count = value_count(list);

	for (size_t i = 0; i < count; i++) {
		const struct oci_mount *outer = find_outer(mounts, count, &mounts[i]);
		scoped_free char *point = NULL;

		if (outer == NULL ||
		    !has_files_of_api(pod, value_at(list, (size_t)(outer - mounts))) ||
		    !is_directory(mounts[i].source))
			continue;
		point = mem_printf("%s/%s", outer->source,
				   mounts[i].destination + strlen(outer->destination));
		if (access(point, F_OK) != 0)
			TRY(dir_make(point, 0755));
	}
	return NULL;
}
