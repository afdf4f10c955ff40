/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: what the kernel knows about the running pods: their sockets and the counters of their cgroups.
 * It reads only /proc and the cgroups, and enters no pod. A pod that it does not find is left out.
 * [fields: unchecked]
 */
#include "agent/runtime/cgroup.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/config/config.h"
#include "health/examine/sockets.h"
#include "workers/diagnosis/examine.h"

#define SCAN_MS       2000
#define PODS_MAX      256
#define CGROUP_BYTES  (16 << 10)
#define SOCKETS_BYTES (4 << 20)

/* Of the network namespace of a process. Null: there are too many, or it has ended. */
static struct value list_sockets(struct arena *a, const char *pid)
{
	static const char *const tables[] = { "tcp", "tcp6", "udp", "udp6" };
	struct value sockets = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
		scoped_free char *path = mem_printf("/proc/%s/net/%s", pid, tables[i]);
		scoped_buf text = { 0 };
		scoped_err struct err *e = file_read(path, SOCKETS_BYTES, &text);

		if (e != NULL && e->code == ERR_NOT_FOUND && strchr(tables[i], '6') != NULL)
			continue;
		if (e != NULL || !sockets_parse(a, buf_bytes(&text), tables[i][0] == 'u', &sockets))
			return value_null();
	}
	return sockets;
}

/* "ROOT/podUID/CONTAINER", perhaps with a class after the root. NULL: the process is in no container. */
static char *find_cgroup(struct arena *a, const char *pid, const char *root)
{
	const char *text = file_read_text(a, arena_printf(a, "/proc/%s/cgroup", pid), CGROUP_BYTES);
	const char *start = strstr(text, arena_printf(a, "%s/", root)), *pod;
	char *path;

	if (start == NULL)
		return NULL;
	path = arena_strndup(a, start, strcspn(start, "\n"));
	pod = strstr(path + strlen(root), "/pod");
	return pod != NULL && strchr(pod + 1, '/') != NULL ? path : NULL;
}

static int64_t read_counter(const char *mount, const char *cgroup, const char *file,
			    const char *key)
{
	scoped_arena a = { 0 };
	const char *at;

	if (mount == NULL)
		return 0;
	at = strstr(
		file_read_text(&a, arena_printf(&a, "%s%s/%s", mount, cgroup, file), CGROUP_BYTES),
		key);
	return at != NULL ? strtoll(at + strlen(key), NULL, 10) : 0;
}

/* The pod's own limit may apply before that of a container, so the worst cgroup counts. */
static void add_throttling(struct arena *a, const struct cgroup_layout *l, const char *cgroup,
			   struct value *pod)
{
	const char *mount = l->v2 ? l->unified : cgroup_v1_mount(l, "cpu");
	const int64_t throttled = read_counter(mount, cgroup, "cpu.stat", "nr_throttled ");

	if (throttled <= value_integer(value_get(pod, "throttled")))
		return;
	value_set(a, pod, "throttled", value_int(throttled));
	value_set(a, pod, "periods",
		  value_int(read_counter(mount, cgroup, "cpu.stat", "nr_periods ")));
}

static void add_memory_kills(struct arena *a, const struct cgroup_layout *l, const char *cgroup,
			     struct value *pod)
{
	const char *mount = l->v2 ? l->unified : cgroup_v1_mount(l, "memory");
	const int64_t kills = read_counter(
		mount, cgroup, l->v2 ? "memory.events" : "memory.oom_control", "oom_kill ");

	if (kills > value_integer(value_get(pod, "memoryKills")))
		value_set(a, pod, "memoryKills", value_int(kills));
}

void examine_pods(struct arena *a, const struct config_agent *agent, struct value *facts)
{
	const uint64_t end_ms = system_monotonic_ms() + SCAN_MS;
	struct value pods = value_object(), seen = value_object();
	struct cgroup_layout layout;
	scoped_err struct err *e = cgroup_layout_read(&layout);
	scoped_dir *processes = opendir("/proc");

	if (e != NULL)
		return;
	DIR_FOR(entry, processes) {
		scoped_arena scratch = { 0 };
		const char *cgroup, *uid;
		struct value *pod;

		if (atoi(entry->d_name) <= 0 || pods.len == PODS_MAX ||
		    system_monotonic_ms() > end_ms)
			continue;
		cgroup = find_cgroup(&scratch, entry->d_name, agent->cgroup);
		if (cgroup == NULL || value_get(&seen, cgroup) != NULL)
			continue;
		value_set(a, &seen, arena_strdup(a, cgroup), value_bool(true));
		uid = strstr(cgroup + strlen(agent->cgroup), "/pod") + strlen("/pod");
		pod = value_need_object(a, &pods, arena_strndup(a, uid, strcspn(uid, "/")));
		if (value_get(pod, "sockets") == NULL)
			value_set(a, pod, "sockets", list_sockets(a, entry->d_name));
		add_memory_kills(a, &layout, cgroup, pod);
		add_throttling(a, &layout, cgroup, pod);
		add_throttling(a, &layout,
			       arena_strndup(&scratch, cgroup, (size_t)(strchr(uid, '/') - cgroup)),
			       pod);
	}
	value_set(a, facts, "pods", pods);
	value_set(a, facts, "sockets", list_sockets(a, "self"));
}
