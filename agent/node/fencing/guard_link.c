/* SPDX-License-Identifier: Apache-2.0 */
/* io: creates and removes the table and the cgroup of the guard, and writes its slots. */
#include "agent/node/fencing/guard_link.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/node/fencing/guard_step.h"
#include "agent/runtime/cgroup.h"
#include "base/os/file.h"
#include "base/limits.h"

#define END_MS          30000
#define PATHS_BYTES_MAX ((size_t)8 << 20)

/* ---- the table ---- */

/* Deadlines count from the boot and must not survive it. And a disk may stall. */
static struct err *mount_tmpfs(const char *dir)
{
	TRY(dir_make(dir, 0700));
	if (!disk_is_mount(dir) && mount("tmpfs", dir, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC,
					 "size=64m,mode=700") != 0)
		return err_errno(errno, "cannot mount a tmpfs at %s", dir);
	return NULL;
}

static struct err *map_table(struct guard_link *g, bool create)
{
	scoped_free char *path = mem_printf("%s/" GUARD_TABLE_FILE, g->dir);
	struct stat st;
	void *memory;

	if (create)
		TRY(mount_tmpfs(g->dir));
	else if (!disk_is_mount(g->dir))
		return err_new(ERR_NOT_FOUND, "%s is not mounted", g->dir);
	g->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (g->fd < 0 || fstat(g->fd, &st) != 0 ||
	    (st.st_size == 0 && ftruncate(g->fd, sizeof(struct guard_table)) != 0))
		return err_errno(errno, "cannot open %s", path);
	if (st.st_size != 0 && st.st_size != (off_t)sizeof(struct guard_table))
		return err_new(ERR_CORRUPT, "%s is of another version", path);
	memory = mmap(NULL, sizeof(struct guard_table), PROT_READ | PROT_WRITE, MAP_SHARED, g->fd,
		      0);
	if (memory == MAP_FAILED)
		return err_errno(errno, "cannot map %s", path);
	g->table = memory;
	if (g->table->format == 0)
		g->table->format = GUARD_FORMAT;
	if (g->table->format != GUARD_FORMAT)
		return err_new(ERR_CORRUPT, "%s is of another version", path);
	return NULL;
}

static struct err *find_hierarchy(struct guard_link *g)
{
	struct cgroup_layout l;

	TRY(cgroup_layout_read(&l));
	g->hierarchy = mem_strdup(l.v2 ? l.unified : cgroup_v1_mount(&l, "pids"));
	return NULL;
}

struct err *guard_link_open(const char *dir, const char *cgroup, bool create,
			    struct guard_link **ret)
{
	struct guard_link *g = NEW(struct guard_link);
	size_t len = strlen(cgroup);
	struct err *e;

	while (len > 1 && cgroup[len - 1] == '/')
		len--;
	g->fd = -1;
	g->dir = mem_printf("%s/fencing", dir);
	g->cgroup = mem_printf("%.*s_fence", (int)len, cgroup); /* No node has this name. */
	e = map_table(g, create);
	if (e == NULL)
		e = find_hierarchy(g);
	if (e != NULL) {
		guard_link_free(g);
		return e;
	}
	*ret = g;
	return NULL;
}

void guard_link_free(struct guard_link *g)
{
	if (g == NULL)
		return;
	if (g->table != NULL)
		munmap(g->table, sizeof(struct guard_table));
	if (g->fd >= 0)
		close(g->fd);
	free(g->dir);
	free(g->cgroup);
	free(g->hierarchy);
	free(g);
}

static char *paths_file(const struct guard_link *g, const struct guard_slot *slot)
{
	return mem_printf("%s/" GUARD_PATHS_FILE, g->dir, (int)(slot - g->table->slots));
}

struct err *guard_link_add(struct guard_link *g, const char *uid, const char *cgroup,
			   uint64_t deadline_ms, struct guard_slot **ret)
{
	struct guard_pod pod = { 0 };

	ASSERT(LIMIT_NODE_FENCED_PODS <= GUARD_SLOTS);
	if ((size_t)snprintf(pod.uid, sizeof(pod.uid), "%s", uid) >= sizeof(pod.uid) ||
	    (size_t)snprintf(pod.cgroup, sizeof(pod.cgroup), "%s%s", g->hierarchy, cgroup) >=
		    sizeof(pod.cgroup))
		return err_new(ERR_TOO_LARGE, "the name of the cgroup %s is too long", cgroup);
	for (int64_t i = 0; i < LIMIT_NODE_FENCED_PODS; i++) {
		struct guard_slot *slot = &g->table->slots[i];
		scoped_free char *file = NULL;

		if (slot->deadline_ms != 0)
			continue;
		file = paths_file(g, slot);
		TRY(file_write(file, BYTES_STR(""), 0600));
		atomic_thread_fence(memory_order_release);
		slot->pod = pod;
		slot->deadline_ms = deadline_ms;
		*ret = slot;
		return NULL;
	}
	return err_new(ERR_TOO_MANY_REQUESTS, "the node has %d pods with fencing already",
		       (int)LIMIT_NODE_FENCED_PODS);
}

struct err *guard_link_add_paths(const struct guard_link *g, const struct guard_slot *slot,
				 const char *const *paths)
{
	scoped_free char *file = paths_file(g, slot);
	scoped_buf text = { 0 };
	size_t old_len;

	TRY(file_read(file, PATHS_BYTES_MAX, &text));
	old_len = text.len;
	for (; *paths != NULL; paths++)
		if (text.len == 0 ||
		    memmem(text.data, text.len, *paths, strlen(*paths) + 1) == NULL)
			buf_add(&text, *paths, strlen(*paths) + 1);
	return text.len == old_len ? NULL : file_replace(file, buf_bytes(&text), 0600);
}

bool guard_slot_set_deadline(struct guard_slot *slot, uint64_t deadline_ms)
{
	uint64_t old = slot->deadline_ms & ~GUARD_FINAL;

	return atomic_compare_exchange_strong(&slot->deadline_ms, &old, deadline_ms);
}

bool guard_slot_set_volumes(struct guard_slot *slot, enum guard_volumes volumes)
{
	enum guard_volumes old = slot->volumes;

	return old != GUARD_UNMOUNTING &&
	       atomic_compare_exchange_strong(&slot->volumes, &old, volumes);
}

/* ---- the process ---- */

enum guard_state guard_link_state(const struct guard_link *g)
{
	struct flock lock = { .l_type = F_WRLCK };

	if (fcntl(g->fd, F_GETLK, &lock) != 0)
		return GUARD_CHANGING;
	if (lock.l_type == F_UNLCK)
		return GUARD_ABSENT;
	return lock.l_pid == g->table->ready_pid && lock.l_pid != g->table->ending_pid
		       ? GUARD_READY
		       : GUARD_CHANGING;
}

/* The guard enters every hierarchy, since systemd finds the processes of a unit in one of its own. */
struct err *guard_link_command(const struct guard_link *g, struct arena *a, const char *program,
			       const char *device, unsigned timeout_s, const char ***ret)
{
	const char **argv = arena_zalloc(a, (CGROUP_MOUNTS_MAX + 6) * sizeof(char *));
	struct cgroup_layout l;
	size_t n = 0;

	TRY(cgroup_layout_read(&l));
	TRY(cgroup_set(&l, g->cgroup, &(struct runtime_limits){ 0 }));
	argv[n++] = program;
	argv[n++] = g->dir;
	argv[n++] = device;
	argv[n++] = arena_printf(a, "%u", timeout_s);
	for (size_t i = 0; i <= l.v1_count; i++) {
		const char *mount = i < l.v1_count ? l.v1[i].path : l.unified;

		if (mount[0] == '\0')
			continue;
		argv[n] = arena_printf(a, "%s%s", mount, g->cgroup);
		TRY(dir_make(argv[n++], 0755));
	}
	*ret = argv;
	return NULL;
}

void guard_link_dismiss(struct guard_link *g)
{
	g->table->ending_pid = g->table->ready_pid;
}

struct err *guard_link_remove(const struct guard_link *g)
{
	struct cgroup_layout l;

	TRY(cgroup_layout_read(&l));
	TRY(cgroup_remove(&l, g->cgroup));
	if (disk_is_mount(g->dir) && umount2(g->dir, MNT_DETACH) != 0)
		return err_errno(errno, "cannot unmount %s", g->dir);
	rmdir(g->dir);
	return NULL;
}

struct err *guard_link_end(struct guard_link *g)
{
	/* The agent and the pods of its drivers have ended, and with them what they were doing. */
	for (size_t i = 0; i < GUARD_SLOTS; i++)
		if (g->table->slots[i].volumes == GUARD_WITH_AGENT)
			g->table->slots[i].volumes = GUARD_MOUNTED;
	for (int ms = 0;; ms += GUARD_PASS_MS) {
		const enum guard_state state = guard_link_state(g);

		/* The removal kills, which a watchdog would answer. */
		if (state == GUARD_ABSENT ||
		    (!g->table->is_armed && (state == GUARD_READY || ms >= END_MS)))
			return guard_link_remove(g);
		if (ms >= END_MS)
			return err_new(ERR_TIMEOUT,
				       "tripod-fence cannot unmount the volumes of its pods");
		guard_link_dismiss(g);
		poll(NULL, 0, GUARD_PASS_MS);
	}
}
