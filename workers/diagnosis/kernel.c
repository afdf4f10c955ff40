/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: how much of the kernel's limited tables is used. A limit that cannot be read is 0.
 *
 * The kernel counts inotify for each user, and shows no sum. So this adds up the descriptors of all
 * processes, and also tries to get one, which works where other processes are hidden.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "workers/diagnosis/examine.h"

#define SCAN_MS    2000 /* After this time, the processes so far stand for all. */
#define PROC_BYTES (64 << 10)

/* The number that follows `after` in a file below /proc; 0 if there is none. */
static int64_t read_number(struct arena *a, const char *file, const char *after, int base)
{
	const char *at =
		strstr(file_read_text(a, arena_printf(a, "/proc/%s", file), PROC_BYTES), after);

	return at != NULL ? strtoll(at + strlen(after), NULL, base) : 0;
}

static struct value describe_table(struct arena *a, const char *sysctl, int64_t used)
{
	char *file = arena_printf(a, "sys/%s", sysctl);

	for (char *dot; (dot = strchr(file, '.')) != NULL;)
		*dot = '/';
	return OBJECT_OF(a, { "name", value_str(sysctl) },
			 { "limit", value_int(read_number(a, file, "", 10)) },
			 { "used", value_int(used) });
}

/* ---- inotify ---- */

static int64_t count_watches(const char *pid, const char *fd)
{
	scoped_free char *path = mem_printf("/proc/%s/fdinfo/%s", pid, fd);
	FILE *f = fopen(path, "re");
	char line[512];
	int64_t count = 0;

	if (f == NULL)
		return 0;
	while (fgets(line, sizeof(line), f) != NULL)
		count += strncmp(line, "inotify ", 8) == 0;
	fclose(f);
	return count;
}

static bool is_inherited(struct arena *a, const char *pid, const char *fd)
{
	const int64_t parent = read_number(a, arena_printf(a, "%s/status", pid), "\nPPid:", 10);

	return syscall(SYS_kcmp, atoi(pid), (pid_t)parent, KCMP_FILE, atoi(fd), atoi(fd)) == 0;
}

static void add_count(struct arena *a, struct value *counts, uid_t user, int64_t more)
{
	const char *key = arena_printf(a, "%u", user);

	value_set(a, counts, key, value_int(value_integer(value_get(counts, key)) + more));
}

/* Both objects map users to counts. */
static void scan_process(struct arena *a, const char *pid, struct value *instances,
			 struct value *watches)
{
	static const char kind[] = "anon_inode:inotify";
	scoped_arena scratch = { 0 };
	scoped_dir *d = opendir(arena_printf(&scratch, "/proc/%s/fd", pid));
	struct stat process;

	if (d == NULL || stat(arena_printf(&scratch, "/proc/%s", pid), &process) != 0)
		return;
	DIR_FOR(entry, d) {
		char target[sizeof(kind) + 1] = "";

		if (readlinkat(dirfd(d), entry->d_name, target, sizeof(kind)) < 0 ||
		    strcmp(target, kind) != 0 || is_inherited(&scratch, pid, entry->d_name))
			continue;
		add_count(a, instances, process.st_uid, 1);
		add_count(a, watches, process.st_uid, count_watches(pid, entry->d_name));
	}
}

static void scan_processes(struct arena *a, struct value *instances, struct value *watches)
{
	const uint64_t end_ms = system_monotonic_ms() + SCAN_MS;
	scoped_dir *d = opendir("/proc");

	DIR_FOR(entry, d)
		if (atoi(entry->d_name) > 0 && system_monotonic_ms() < end_ms)
			scan_process(a, entry->d_name, instances, watches);
}

/* For the user who has most. `is_used_up`: this process has been refused one. */
static struct value describe_inotify(struct arena *a, const char *sysctl,
				     const struct value *counts, bool is_used_up)
{
	struct value table = describe_table(a, sysctl, 0);

	for (size_t i = 0; i < value_member_count(counts); i++) {
		const struct member *m = value_member_at(counts, i);

		if (value_integer(&m->value) <= value_integer(value_get(&table, "used")))
			continue;
		value_set(a, &table, "used", m->value);
		value_set_str(a, &table, "user",
			      arena_printf(a, "processes of the user %.*s have %lld",
					   BYTES_ARGS(member_key(m)), (long long)m->value.integer));
	}
	if (is_used_up)
		value_set(a, &table, "used", *value_get(&table, "limit"));
	return table;
}

static void add_inotify(struct arena *a, bool is_brief, struct value *tables)
{
	struct value instances = value_object(), watches = value_object();
	bool lacks_instances, lacks_watches;
	scoped_fd fd = -1;

	if (!is_brief)
		scan_processes(a, &instances, &watches);
	fd = inotify_init1(IN_CLOEXEC);
	lacks_instances = fd < 0 && errno == EMFILE;
	lacks_watches =
		fd >= 0 && inotify_add_watch(fd, "/", IN_DELETE_SELF) < 0 && errno == ENOSPC;
	value_append(
		a, tables,
		describe_inotify(a, "fs.inotify.max_user_instances", &instances, lacks_instances));
	value_append(a, tables,
		     describe_inotify(a, "fs.inotify.max_user_watches", &watches, lacks_watches));
}

struct value examine_kernel_tables(struct arena *a, bool is_brief)
{
	static const struct {
		const char *sysctl, *used, *after;
		int base;
	} tables[] = {
		{ "net.netfilter.nf_conntrack_max", "sys/net/netfilter/nf_conntrack_count", "",
		  10 },
		{ "net.ipv4.neigh.default.gc_thresh3", "net/stat/arp_cache", "\n", 16 },
		{ "fs.file-max", "sys/fs/file-nr", "", 10 },
		{ "fs.aio-max-nr", "sys/fs/aio-nr", "", 10 },
		{ "kernel.pid_max", "loadavg", "/", 10 },
		{ "kernel.threads-max", "loadavg", "/", 10 },
	};
	struct value list = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		value_append(a, &list,
			     describe_table(a, tables[i].sysctl,
					    read_number(a, tables[i].used, tables[i].after,
							tables[i].base)));
	add_inotify(a, is_brief, &list);
	return list;
}
