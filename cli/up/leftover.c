/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: `down` removes what an agent leaves behind when it ends: containers with their monitors, the
 * Ingress' haproxy, mounts, pinned namespaces, control groups.
 *
 * An agent that stops keeps its containers running on purpose. Containers are found by their
 * control group, monitors and haproxy by the agent's directory in their arguments, so that other
 * clusters on this machine are not affected.
 */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/runtime/cgroup.h"
#include "base/file.h"
#include "base/processes.h"
#include "cli/up/host.h"

#define PROC_BYTES_MAX ((size_t)64 << 20)

static void kill_programs(const char *directory)
{
	static const char *const names[] = { "conmon", "haproxy" };
	scoped_free char *below = mem_printf("%s/", directory);

	for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
		struct processes found = processes_find(names[n], below);

		for (size_t i = 0; i < found.count; i++)
			kill(found.pids[i], SIGKILL);
		free(found.pids);
	}
}

/* proc(5): the fifth field of a line is the mount point, with \040 for a space. */
static void decode_octal_escapes(char *text)
{
	char *out = text;

	for (; *text != '\0'; text++) {
		if (text[0] == '\\' && isdigit((unsigned char)text[1])) {
			*out++ = (char)strtol((char[]){ text[1], text[2], text[3], 0 }, NULL, 8);
			text += 3;
		} else {
			*out++ = *text;
		}
	}
	*out = '\0';
}

/* In reverse order of mounting, since mounts may be nested. */
struct err *host_unmount_below(const char *directory)
{
	scoped_buf text = { 0 };
	size_t len = strlen(directory);
	const char *lines[8192];
	size_t n = 0;

	TRY(file_read("/proc/self/mountinfo", PROC_BYTES_MAX, &text));
	buf_add_byte(&text, 0);
	for (char *line = (char *)text.data;
	     line != NULL && *line != '\0' && n < ARRAY_SIZE(lines);) {
		char *next = strchr(line, '\n'), *point = line;

		if (next != NULL)
			*next++ = '\0';
		for (int field = 0; field < 4 && point != NULL; field++)
			point = (point = strchr(point, ' ')) == NULL ? NULL : point + 1;
		if (point != NULL) {
			point[strcspn(point, " ")] = '\0';
			decode_octal_escapes(point);
			if (strncmp(point, directory, len) == 0 && point[len] == '/')
				lines[n++] = point;
		}
		line = next;
	}
	while (n-- > 0) {
		if (umount2(lines[n], MNT_DETACH) != 0 && errno != EINVAL && errno != ENOENT)
			return err_errno(errno, "cannot unmount '%s'", lines[n]);
	}
	return NULL;
}

struct err *host_leftovers_remove(const char *directory, const char *cgroup)
{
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
	kill_programs(directory);
	/* Again: a monitor may just have started a container. */
	if (e == NULL)
		e = cgroup_remove(&layout, cgroup);
	if (e != NULL)
		return err_wrap(e, "cannot end the processes of '%s'", directory);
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
