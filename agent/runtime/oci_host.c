/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads properties of the machine and limits of this process once at start, for oci_spec.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/runtime/cgroup.h"
#include "agent/runtime/oci_spec.h"
#include "base/array.h"
#include "base/os/directory.h"
#include "base/os/processes.h"

#define CAPABILITY_SYS_RESOURCE 24

static uint64_t bounding_set(void)
{
	uint64_t mask = 0;

	for (int i = 0; oci_capability_name(i) != NULL; i++)
		if (prctl(PR_CAPBSET_READ, i, 0, 0, 0) == 1)
			mask |= UINT64_C(1) << i;
	return mask;
}

static int own_oom_score_adj(void)
{
	scoped_fd fd = open("/proc/self/oom_score_adj", O_RDONLY | O_CLOEXEC);
	char text[16] = "";

	if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
		return 0;
	return atoi(text);
}

/*
 * The kernel asks for the capability in the initial user namespace. Root of an unprivileged
 * container has all capabilities, but only in its own.
 */
static bool may_lower_oom_score_adj(uint64_t capabilities)
{
	if (processes_in_user_namespace())
		return false;
	return (capabilities & (UINT64_C(1) << CAPABILITY_SYS_RESOURCE)) != 0;
}

/* Converts the kernel's directories "hugepages-2048kB" to the sizes of the hugetlb controller:
 * "2MB". */
static void read_huge_pages(const struct cgroup_layout *cgroups, struct oci_host *host)
{
	scoped_dir *d =
		cgroup_bounds_huge_pages(cgroups) ? opendir("/sys/kernel/mm/hugepages") : NULL;
	struct dirent *entry;
	unsigned long long kib;

	while (d != NULL && (entry = readdir(d)) != NULL &&
	       host->huge_page_count < RUNTIME_HUGE_PAGES_MAX) {
		char *text = host->huge_pages[host->huge_page_count];
		const size_t size = sizeof(host->huge_pages[0]);

		if (sscanf(entry->d_name, "hugepages-%llukB", &kib) != 1)
			continue;
		if (kib >= 1024 * 1024)
			snprintf(text, size, "%lluGB", kib / 1024 / 1024);
		else if (kib >= 1024)
			snprintf(text, size, "%lluMB", kib / 1024);
		else
			snprintf(text, size, "%lluKB", kib);
		host->huge_page_count++;
	}
}

static unsigned count_throttle_cpus(void)
{
	for (unsigned n = (unsigned)get_nprocs_conf(); n > 0; n--) {
		scoped_free char *path =
			mem_printf("/sys/devices/system/cpu/cpu%u/thermal_throttle", n - 1);

		if (access(path, F_OK) == 0)
			return n;
	}
	return 0;
}

struct err *oci_host_read(struct oci_host *ret)
{
	struct rlimit nofile;
	struct sysinfo info;
	struct oci_host host = { 0 };
	struct cgroup_layout cgroups;

	TRY(cgroup_layout_read(&cgroups));
	host.cgroup_v2 = cgroups.v2;
	if (cgroups.v2)
		memcpy(host.cgroup_options, cgroups.options, sizeof(host.cgroup_options));
	host.throttle_cpus = count_throttle_cpus();
	read_huge_pages(&cgroups, &host);
	if (getrlimit(RLIMIT_NOFILE, &nofile) != 0 || sysinfo(&info) != 0)
		return err_errno(errno, "cannot read the limits of this process");
	host.capabilities = bounding_set();
	host.oom_score_adj_min =
		may_lower_oom_score_adj(host.capabilities) ? -1000 : own_oom_score_adj();
	host.nofile_max = nofile.rlim_max == RLIM_INFINITY ? 1048576 : nofile.rlim_max;
	host.memory_bytes = (uint64_t)info.totalram * info.mem_unit;
	*ret = host;
	return NULL;
}

static struct err *read_devices(struct arena *a, const char *dir, int depth,
				struct oci_device **list, size_t *count, size_t *cap)
{
	scoped_dir *d = opendir(dir);

	if (d == NULL)
		return err_errno(errno, "cannot read %s", dir);
	DIR_FOR(entry, d) {
		/* Every container has its own of these; containerd excludes them too. */
		static const char *const own[] = { ".",  "..",     "pts",    "shm",
						   "fd", "mqueue", "console" };
		char *path = arena_printf(a, "%s/%s", dir, entry->d_name);
		struct stat st;
		bool skip = false;

		for (size_t i = 0; i < ARRAY_SIZE(own); i++)
			skip |= strcmp(entry->d_name, own[i]) == 0;
		if (skip || lstat(path, &st) != 0)
			continue;
		if (S_ISDIR(st.st_mode) && depth > 0) {
			struct err *e = read_devices(a, path, depth - 1, list, count, cap);

			err_free(e); /* It was removed meanwhile. */
			continue;
		}
		if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode))
			continue;
		ARENA_GROW(a, *list, *count, *cap);
		(*list)[(*count)++] = (struct oci_device){
			.path = path,
			.type = S_ISBLK(st.st_mode) ? 'b' : 'c',
			.major = major(st.st_rdev),
			.minor = minor(st.st_rdev),
			.mode = st.st_mode & 07777,
			.uid = st.st_uid,
			.gid = st.st_gid,
		};
	}
	return NULL;
}

struct err *oci_devices_read(struct arena *a, struct oci_device **ret, size_t *ret_count)
{
	struct oci_device *list = NULL;
	size_t count = 0, cap = 0;

	TRY(read_devices(a, "/dev", 4, &list, &count, &cap));
	*ret = list;
	*ret_count = count;
	return NULL;
}
