/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: tries what the start of every pod needs, see preflight.h.
 *
 * The pods of a node that is not Ready are evicted. So a test fails only if the machine refuses the
 * operation itself, and not if the test cannot be prepared, as on a full disk.
 */
#include "agent/node/preflight/preflight.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "agent/runtime/cgroup.h"
#include "agent/runtime/selinux/selinux_host.h"
#include "base/os/processes.h"
#include "base/os/program.h"
#include "base/release.h"

/* ---- control groups ---- */

/* The name is unique to the process but not random, so that a lasting error keeps its message. */
static struct err *try_cgroup(struct arena *a, const struct cgroup_layout *l, const char *parent)
{
	struct stat pid_namespace = { 0 };
	const char *path;
	struct err *e;

	(void)stat("/proc/self/ns/pid", &pid_namespace);
	path = arena_printf(a, "%s/" PREFLIGHT_PREFIX "%llx-%d",
			    cgroup_exists(l, parent) ? parent : "",
			    (unsigned long long)pid_namespace.st_ino, (int)getpid());
	e = cgroup_set(l, path, &(struct runtime_limits){ 0 });
	err_free(cgroup_remove(l, path));
	return e;
}

static struct preflight_result test_cgroups(struct arena *a, const struct preflight_node *n)
{
	const char *remedy =
		"enable the controllers cpu, memory and pids: remove 'cgroup_disable' from the "
		"kernel's command line, or on Raspberry Pi OS add 'cgroup_enable=memory' to "
		"/boot/firmware/cmdline.txt, and reboot";
	struct cgroup_layout layout = { 0 };
	scoped_err struct err *e = cgroup_layout_read(&layout);

	if (e != NULL && layout.v1_count == 0 && layout.unified[0] == '\0')
		return (struct preflight_result){
			PREFLIGHT_FAILED, "no control groups are mounted",
			"with OpenRC, run 'rc-service cgroups start'; otherwise mount cgroup2 at "
			"/sys/fs/cgroup, also in /etc/fstab"
		};
	if (e == NULL)
		e = cgroup_check_controllers(&layout);
	if (e == NULL && geteuid() == 0) {
		e = try_cgroup(a, &layout, n->cgroup);
		remedy = "make /sys/fs/cgroup writable; if this machine is a container, delegate "
			 "the "
			 "controllers cpu, memory and pids to it";
	}
	if (e != NULL)
		return (struct preflight_result){ PREFLIGHT_FAILED, arena_strdup(a, e->message),
						  remedy };
	return (struct preflight_result){ PREFLIGHT_PASSED, layout.v2 ? "version 2" : "version 1",
					  NULL };
}

/* ---- overlay ---- */

const char *preflight_existing_directory(struct arena *a, const char *dir)
{
	char *path = arena_strdup(a, dir);

	while (access(path, F_OK) != 0 && strrchr(path, '/') != NULL && path[1] != '\0')
		strrchr(path, '/')[strrchr(path, '/') == path] = '\0';
	return path;
}

/* Returns 0 or an errno. The file system is attached nowhere, so it ends with its descriptor. */
static int create_overlay(const char *base, bool is_volatile)
{
	static const char *const layers[] = { "lowerdir", "upperdir", "workdir" };
	scoped_fd dir = open(base, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	scoped_fd fs = dir >= 0 ? fsopen("overlay", FSOPEN_CLOEXEC) : -1;

	if (fs < 0)
		return errno;
	for (size_t i = 0; i < ARRAY_SIZE(layers); i++) {
		char path[64];

		snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir, layers[i]);
		if ((mkdir(path, 0700) != 0 && errno != EEXIST) ||
		    fsconfig(fs, FSCONFIG_SET_STRING, layers[i], path, 0) != 0)
			return errno;
	}
	if (processes_in_user_namespace() &&
	    fsconfig(fs, FSCONFIG_SET_FLAG, "userxattr", NULL, 0) != 0)
		return errno;
	if (is_volatile && fsconfig(fs, FSCONFIG_SET_FLAG, "volatile", NULL, 0) != 0)
		return errno;
	return fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0 ? 0 : errno;
}

/* Returns 0 or an errno. */
static int try_overlay(const char *dir)
{
	scoped_free char *base = mem_printf("%s/" PREFLIGHT_PREFIX "XXXXXX", dir);
	int eno;

	if (mkdtemp(base) == NULL)
		return errno;
	/* Without "volatile" (Linux 5.10), the end of an overlay syncs the whole disk below it. */
	eno = create_overlay(base, true);
	if (eno == EINVAL)
		eno = create_overlay(base, false);
	err_free(disk_remove(base));
	return eno;
}

static struct preflight_result test_overlay(struct arena *a, const struct preflight_node *n)
{
	const char *dir, *text;
	int eno;

	if (n->cri)
		return (struct preflight_result){ .verdict = PREFLIGHT_NOT_NEEDED };
	dir = preflight_existing_directory(a, arena_printf(a, "%s/images", n->dir));
	eno = try_overlay(dir);
	if (eno == 0)
		return (struct preflight_result){ PREFLIGHT_PASSED,
						  arena_printf(a, "works in %s", dir), NULL };
	text = arena_printf(a, "cannot mount an overlay in %s: %s", dir, strerrordesc_np(eno));
	if (eno == ENODEV)
		return (struct preflight_result){ PREFLIGHT_FAILED, text,
						  "install the kernel's module 'overlay'" };
	if (eno == EINVAL)
		return (struct preflight_result){
			PREFLIGHT_FAILED, text,
			"put the data directory on a local file system such as ext4 or XFS, not on "
			"NFS or another overlay; 'dmesg' has the kernel's reason"
		};
	return (struct preflight_result){ PREFLIGHT_DOUBTFUL, text,
					  "run as root, and check the disk" };
}

/* ---- network ---- */

static struct preflight_result test_plugins(struct arena *a, const struct preflight_node *n)
{
	static const char *const plugins[] = { "bridge", "host-local" };

	if (n->cri || !n->own_bridge)
		return (struct preflight_result){ .verdict = PREFLIGHT_NOT_NEEDED };
	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
		scoped_free char *found = program_find_in(release_cni_path(), plugins[i]);

		if (found == NULL)
			return (struct preflight_result){
				PREFLIGHT_FAILED,
				arena_printf(a, "the CNI plugin %s is missing in %s", plugins[i],
					     release_cni_path()),
				"install the package containernetworking-plugins"
			};
	}
	return (struct preflight_result){ PREFLIGHT_PASSED, "are installed", NULL };
}

const struct preflight_address *preflight_list_addresses(struct arena *a)
{
	struct preflight_address *first = NULL;
	struct ifaddrs *list;

	if (getifaddrs(&list) != 0)
		return NULL;
	for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
		struct preflight_address found = { .next = first };
		struct ip mask;

		if (!ip_from_socket(i->ifa_addr, &found.cidr.ip) ||
		    !ip_from_socket(i->ifa_netmask, &mask))
			continue;
		for (size_t j = 0; j < mask.len; j++)
			found.cidr.bits += (uint8_t)__builtin_popcount(mask.bytes[j]);
		snprintf(found.device, sizeof(found.device), "%s", i->ifa_name);
		first = arena_dup(a, &found, sizeof(found));
	}
	freeifaddrs(list);
	return first;
}

static struct preflight_result test_bridge(struct arena *a, const struct preflight_node *n)
{
	scoped_arena addresses = { 0 };

	return preflight_judge_bridge(a, n, preflight_list_addresses(&addresses));
}

static struct preflight_result test_ranges(struct arena *a, const struct preflight_node *n)
{
	scoped_arena addresses = { 0 };

	return preflight_judge_ranges(a, n, preflight_list_addresses(&addresses));
}

/* ---- SELinux ---- */

static struct preflight_result test_container_types(struct arena *a)
{
	if (!selinux_host_lacks_container_types(a))
		return (struct preflight_result){ .verdict = PREFLIGHT_NOT_NEEDED };
	return (struct preflight_result){
		PREFLIGHT_DOUBTFUL,
		"the policy lacks the types for containers, which pods with seLinuxOptions need",
		"install the package container-selinux (docs/reference/nodes.md#selinux)"
	};
}

/* Only doubtful: an administrator may have written other rules. */
static struct preflight_result test_selinux(struct arena *a, const struct preflight_node *n)
{
	if (!selinux_host_needs_module(a))
		return test_container_types(a);
	return (struct preflight_result){
		PREFLIGHT_DOUBTFUL,
		"is enforcing without Tripod's module, so runc and "
		"HAProxy may be denied their files",
		"install tripod.cil with 'semodule -i', and run "
		"'restorecon' on this program (docs/reference/nodes.md#selinux)"
	};
}

/* ---- all tests ---- */

static const struct {
	const char *subject;
	struct preflight_result (*run)(struct arena *a, const struct preflight_node *n);
	bool settles; /* An agent does not repeat the test after it has not failed. */
} tests[PREFLIGHT_TESTS] = {
	[PREFLIGHT_CGROUPS] = { "control groups", test_cgroups, true },
	[PREFLIGHT_OVERLAY] = { "overlay", test_overlay, true },
	[PREFLIGHT_PLUGINS] = { "CNI plugins", test_plugins, true },
	[PREFLIGHT_BRIDGE] = { "bridge", test_bridge, false },
	[PREFLIGHT_RANGES] = { "address ranges", test_ranges, false },
	[PREFLIGHT_SELINUX] = { "SELinux", test_selinux, true },
};

const char *preflight_subject(enum preflight_test test)
{
	return tests[test].subject;
}

struct preflight_result preflight_run(struct arena *a, const struct preflight_node *n,
				      enum preflight_test test)
{
	return tests[test].run(a, n);
}

const char *preflight_find_obstacles(struct arena *a, const struct preflight_node *n,
				     struct preflight_progress *progress)
{
	const char *message = NULL;

	for (enum preflight_test t = 0; t < PREFLIGHT_TESTS; t++) {
		struct preflight_result r;

		if (progress->settled[t])
			continue;
		r = preflight_run(a, n, t);
		if (r.verdict == PREFLIGHT_FAILED)
			message = arena_printf(a, "%s %s (remedy: %s)",
					       message == NULL ? "pods cannot start:"
							       : arena_printf(a, "%s;", message),
					       r.text, r.remedy);
		else
			progress->settled[t] = tests[t].settles;
	}
	return message;
}
