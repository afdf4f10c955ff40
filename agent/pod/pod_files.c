/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: files and directories of pods.
 *
 *   <dir>/pods/<uid>/pod             the desired pod, in storage encoding
 *   <dir>/pods/<uid>/record.json     state of the pod on this node (record.h)
 *   <dir>/pods/<uid>/sandbox/        pinned namespaces, shared memory
 *   <dir>/pods/<uid>/etc/            hosts, hostname, resolv.conf; copies in NAME.generated
 *   <dir>/pods/<uid>/containers/<name>/<restart>/    the bundle of an instance
 *   <logs>/<ns>_<name>_<uid>/<container>/<restart>.log
 *   <links>/<name>_<ns>_<container>-<id>.log          link to it, for log collectors
 */
#include <errno.h>
#include <limits.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/storage/disk/remove.h"
#include "agent/pod/pods_impl.h"
#include "base/log.h"
#include "base/os/directory.h"

char *pod_dir(struct arena *a, const struct pod_worker *w)
{
	return arena_printf(a, "%s/pods/%s", w->pods->config.dir, w->uid);
}

char *pod_bundle(struct arena *a, const struct pod_worker *w, const char *container, int restart)
{
	return arena_printf(a, "%s/pods/%s/containers/%s/%d", w->pods->config.dir, w->uid,
			    container, restart);
}

char *pod_log_dir(struct arena *a, const struct pod_worker *w)
{
	/* The name of a pod alone may have 253 bytes. */
	const int room = NAME_MAX - (int)(strlen(w->ns) + strlen("__") + strlen(w->uid));

	return arena_printf(a, "%s/%s_%.*s_%s", w->pods->config.log_dir, w->ns, room, w->name,
			    w->uid);
}

char *pod_log_link(struct arena *a, const struct pod_worker *w, const char *container,
		   const char *id)
{
	const char *links = w->pods->config.log_links;
	char *name = arena_printf(a, "%s_%s_%s-%s", w->name, w->ns, container, id);

	/* Like kubelet, truncates long names. */
	return links[0] == '\0' ? NULL
				: arena_printf(a, "%s/%.*s.log", links,
					       NAME_MAX - (int)strlen(".log"), name);
}

char *pod_log_path(struct arena *a, const struct pod_worker *w, const char *container, int restart)
{
	return arena_printf(a, "%s/%s/%d.log", pod_log_dir(a, w), container, restart);
}

char *pod_cgroup_parent(struct arena *a, const struct pod_worker *w)
{
	return arena_printf(a, "%s%s", w->pods->config.cgroup,
			    w->in_best_effort ? "/besteffort" : "");
}

char *pod_cgroup(struct arena *a, const struct pod_worker *w)
{
	return arena_printf(a, "%s/pod%s", pod_cgroup_parent(a, w), w->uid);
}

/*
 * The least CPU weight of cgroup v2 equals a request of 26m, so forty BestEffort pods side by side
 * would take as much as a pod that requests one CPU. They share one such weight instead, as with
 * kubelet. A pod that an earlier version has started stays where it is.
 */
void pod_cgroup_choose(struct pod_worker *w)
{
	struct runtime *r = w->pods->config.runtime;
	scoped_err struct err *e = NULL;
	struct runtime_stats stats;
	scoped_arena a = { 0 };

	w->in_best_effort = false;
	if (strcmp(oci_qos_class(&w->tree->pod), "BestEffort") != 0)
		return;
	e = r->ops->stats(r, pod_cgroup(&a, w), &stats);
	w->in_best_effort = e != NULL && e->code == ERR_NOT_FOUND;
}

char *pod_image_volume_id(struct arena *a, const struct pod_worker *w, const char *volume)
{
	return arena_printf(a, "%s-%s", w->uid, volume);
}

struct err *file_read_end(const char *path, size_t max, struct buf *out)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	ssize_t n;

	if (size < 0)
		return err_errno(errno, "cannot open %s", path);
	n = pread(fd, buf_reserve(out, max), max, max(size - (off_t)max, 0));
	if (n < 0)
		return err_errno(errno, "cannot read %s", path);
	out->len += (size_t)n;
	return NULL;
}

bool file_has_content(const char *path, struct bytes content)
{
	scoped_buf old = { 0 };
	scoped_err struct err *e = file_read(path, content.len, &old);

	return e == NULL && bytes_eq(buf_bytes(&old), content);
}

/*
 * ext4 and Btrfs write a file to the disk at once when it is renamed over another, and the next rename
 * waits for that. An exchange is just as atomic, but a power cut can leave the file empty.
 */
static struct err *exchange_file(const char *path, struct bytes content)
{
	scoped_free char *draft = mem_printf("%s.tmp", path);
	struct err *e = file_write(draft, content, 0600);

	if (e == NULL && renameat2(AT_FDCWD, draft, AT_FDCWD, path, RENAME_EXCHANGE) != 0 &&
	    rename(draft, path) != 0)
		e = err_errno(errno, "cannot replace %s", path);
	unlink(draft);
	return e;
}

static struct err *save_file(const struct pod_worker *w, const char *name, struct bytes content)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/%s", pod_dir(&a, w), name);

	if (file_has_content(path, content))
		return NULL;
	if (pod_files_are_dispensable(&w->tree->pod, &w->record))
		return exchange_file(path, content);
	return file_replace(path, content, 0600);
}

struct err *pod_worker_save(struct pod_worker *w)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };

	pod_record_save(&a, &w->record, &text);
	return save_file(w, "record.json", buf_bytes(&text));
}

struct err *pod_worker_save_object(struct pod_worker *w)
{
	return save_file(w, "pod", w->tree->stored);
}

static struct err *sync_file(const char *dir, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 ? errno != ENOENT : fsync(fd) != 0)
		return err_errno(errno, "cannot sync %s", path);
	return NULL;
}

struct err *pod_dir_sync(const char *dir)
{
	/* The object is first: its sync commits the journal, usually with all the rest. */
	static const char *const names[] = { "pod", "record.json", ".", ".." };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		TRY(sync_file(dir, names[i]));
	return NULL;
}

struct err *pod_dir_prune(const char *dir)
{
	scoped_free char *containers = mem_printf("%s/containers", dir);
	scoped_free char *etc = mem_printf("%s/etc", dir);
	scoped_dir *d = opendir(containers);

	DIR_FOR(entry, d)
		if (entry->d_name[0] != '.')
			unlinkat(dirfd(d), entry->d_name, AT_REMOVEDIR);
	rmdir(containers);
	return disk_remove(etc);
}

struct err *pod_dir_clear(const char *dir)
{
	scoped_dir *d = opendir(dir);
	struct dirent *entry;
	struct err *e = NULL;

	while (e == NULL && d != NULL && (entry = readdir(d)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
		    strcmp(entry->d_name, "pod") != 0 && strcmp(entry->d_name, "record.json") != 0)
			e = disk_remove_at(dirfd(d), entry->d_name);
	return e;
}

/* ---- Logs ---- */

void logs_remove_before(const char *dir, int first)
{
	scoped_dir *d = opendir(dir);

	DIR_FOR(entry, d) {
		char *end;
		long n = strtol(entry->d_name, &end, 10);

		/* "3.log", "3.log.1" */
		if (end != entry->d_name && strncmp(end, ".log", 4) == 0 && n < first)
			unlinkat(dirfd(d), entry->d_name, 0);
	}
}

void log_links_sweep(const char *links, const char *dir)
{
	scoped_dir *d = links[0] != '\0' ? opendir(links) : NULL;
	size_t len = strlen(dir);

	DIR_FOR(entry, d) {
		char target[4096];
		ssize_t n = readlinkat(dirfd(d), entry->d_name, target, sizeof(target));

		if (n > (ssize_t)len && memcmp(target, dir, len) == 0 && target[len] == '/' &&
		    faccessat(dirfd(d), entry->d_name, F_OK, 0) != 0)
			unlinkat(dirfd(d), entry->d_name, 0);
	}
}
