/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: `down` removes what an agent leaves behind when it ends: containers with their monitors, the
 * Ingress' haproxy, standbys, mounts, pinned namespaces, control groups.
 *
 * An agent that stops keeps its containers running on purpose. Containers are found by their
 * control group, monitors and haproxy by the agent's directory in their arguments, so that other
 * clusters on this machine are not affected.
 */
#include <errno.h>
#include <signal.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/edge/standby.h"
#include "agent/node/fencing/guard_link.h"
#include "agent/network/pod/netns_name.h"
#include "agent/runtime/cgroup.h"
#include "agent/runtime/userns/stage.h"
#include "agent/storage/volume/kubelet_paths.h"
#include "base/array.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/mountinfo.h"
#include "base/os/processes.h"
#include "cli/host/host.h"

#define PROC_BYTES_MAX ((size_t)64 << 20)

/* A standby that is just starting has no name yet, but exits without its socket file. */
static void remove_standby_files(const char *directory, const char *part)
{
	scoped_free char *path = mem_printf("%s/%s", directory, part);
	scoped_dir *files = opendir(path);

	DIR_FOR(entry, files) {
		scoped_free char *file = mem_printf("%s/%s", path, entry->d_name);

		if (strstr(entry->d_name, STANDBY_SUFFIX) != NULL)
			standby_remove(file);
	}
}

static void kill_programs(const char *directory)
{
	static const char *const names[] = { STANDBY_NAME, "conmon", "haproxy" };
	scoped_free char *below = mem_printf("%s/", directory);

	for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
		struct processes found = processes_find(names[n], below);

		for (size_t i = 0; i < found.count; i++)
			kill(found.pids[i], SIGKILL);
		free(found.pids);
	}
}

/* In reverse order of mounting, since mounts may be nested. */
struct err *host_unmount_below(const char *directory)
{
	scoped_free const char **points = NULL;
	size_t len = strlen(directory), count = 0, cap = 0;
	scoped_buf text = { 0 };
	struct mountinfo m;

	TRY(file_read("/proc/self/mountinfo", PROC_BYTES_MAX, &text));
	buf_add_byte(&text, 0);
	for (char *rest = (char *)text.data; rest != NULL;) {
		if (!mountinfo_parse(strsep(&rest, "\n"), &m) ||
		    strncmp(m.point, directory, len) != 0 || m.point[len] != '/')
			continue;
		ARRAY_GROW(points, count, cap);
		points[count++] = m.point;
	}
	while (count-- > 0) {
		if (umount2(points[count], MNT_DETACH) != 0 && errno != EINVAL && errno != ENOENT)
			return err_errno(errno, "cannot unmount '%s'", points[count]);
	}
	return NULL;
}

static struct err *remove_stages(const char *directory)
{
	scoped_arena a = { 0 };
	scoped_dir *pods = opendir(arena_printf(&a, "%s/pods", directory));

	DIR_FOR(entry, pods)
		if (entry->d_name[0] != '.')
			TRY(stage_remove(arena_printf(&a, STAGE_DIR "/%s", entry->d_name)));
	return NULL;
}

struct err *host_pods_end(const char *directory, const char *cgroup)
{
	struct guard_link *guard = NULL;
	struct cgroup_layout layout;
	struct err *e;

	if (cgroup[strspn(cgroup, "/.")] == '\0' || strstr(cgroup, "/..") != NULL)
		return err_new(ERR_BAD_REQUEST,
			       "the cgroup '%s' may hold all processes of this machine: name that "
			       "of the pods in the agent's configuration",
			       cgroup);
	e = cgroup_layout_read(&layout);
	if (e == NULL)
		e = cgroup_remove(&layout, cgroup);
	remove_standby_files(directory, "network");
	remove_standby_files(directory, "ingress");
	kill_programs(directory);
	/* Again: a monitor may just have started a container. */
	if (e == NULL)
		e = cgroup_remove(&layout, cgroup);
	if (e != NULL)
		return err_wrap(e, "cannot end the processes of '%s'", directory);
	/* Before its table is unmounted, without which a second call would not find it. */
	err_free(guard_link_open(directory, cgroup, false, &guard));
	if (guard != NULL)
		e = guard_link_end(guard);
	guard_link_free(guard);
	netns_names_remove(directory);
	if (e == NULL)
		e = kubelet_paths_prune(KUBELET_DEFAULT_DIR, directory);
	if (e == NULL)
		e = remove_stages(directory);
	return e;
}

struct err *host_leftovers_remove(const char *directory, const char *cgroup)
{
	TRY(host_pods_end(directory, cgroup));
	return host_unmount_below(directory);
}

void host_cgroup_parents_remove(const char *cgroup)
{
	scoped_free char *parent = mem_strdup(cgroup);
	struct cgroup_layout layout;
	scoped_err struct err *e = cgroup_layout_read(&layout);
	char *slash;

	while (e == NULL && (slash = strrchr(parent, '/')) != NULL && slash != parent) {
		*slash = '\0';
		for (size_t i = 0; i <= layout.v1_count; i++) {
			const char *mount =
				i < layout.v1_count ? layout.v1[i].path : layout.unified;
			scoped_free char *path = mem_printf("%s%s", mount, parent);

			if (mount[0] != '\0')
				(void)!rmdir(path);
		}
	}
}
