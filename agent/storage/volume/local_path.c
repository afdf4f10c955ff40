/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: creates, measures and removes the directories of local volumes.
 *
 * A volume is on the disk before the answer, since a PersistentVolume then refers to it. A deleted
 * volume is only renamed; its files, which may be many, are removed afterwards, also by the next
 * agent.
 */
#include "agent/storage/volume/local_path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "volume"
#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/quota.h"
#include "agent/storage/disk/remove.h"
#include "agent/storage/disk/usage.h"
#include "base/array.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/map.h"
#include "base/os/directory.h"
#include "base/os/disk_space.h"

#define MEASURE_MS    60000
#define MEASURE_SHARE 20 /* Measuring takes at most this part of the time. */
#define RECORD_MAX    32
#define LIST_MAX      1000
#define RECORD_KEPT   "kept" /* read_record takes it for the size 0. */

struct measurement {
	struct arena arena;
	struct space_storage storage;
	int64_t kept_bytes;
};

struct local_paths {
	struct local_paths_config config;
	int64_t free_bytes, measured_bytes;
	struct measurement last, next; /* The second belongs to the job. */
	uint64_t began_ms;
	struct loop_timer timer;
	struct loop_job measure, clean;
	bool measuring, cleaning, clean_again;
	/* Volumes were created or removed during the measurement, so its result is old. */
	bool changed;
	struct loop_post close_post;
	struct closing closing;
};

static void try_close(struct local_paths *l);

static char *make_path(const struct local_paths *l, const char *directory, const char *name)
{
	return mem_printf("%s/%s%s", l->config.root, directory, name);
}

/* ---- measuring ---- */

static int64_t read_record(const char *path)
{
	scoped_arena a = { 0 };
	const char *text = file_read_text(&a, path, RECORD_MAX);

	return text[0] != '\0' ? strtoll(text, NULL, 10) : -1;
}

int64_t local_path_read_size(const char *path)
{
	const char *name = strrchr(path, '/');
	scoped_free char *record = NULL;

	if (name == NULL)
		return -1;
	record = mem_printf("%.*s/.volumes%s", (int)(name - path), path, name);
	return read_record(record);
}

static void add_kept(struct measurement *m, const char *name, struct disk_usage used)
{
	struct space_storage *s = &m->storage;

	ARENA_GROW_BY_COUNT(&m->arena, s->kept, s->kept_count);
	s->kept[s->kept_count++] =
		(struct space_volume){ arena_strdup(&m->arena, name), { used.bytes, used.inodes } };
}

/* Leaves out mounted directories, which cannot be erased, and names the others by their volumes. */
static void select_erasable(struct measurement *m)
{
	struct space_storage *s = &m->storage;
	const size_t count = s->kept_count;
	scoped_arena a = { 0 };
	struct map bound = { 0 };
	scoped_err struct err *e = count > 0 ? disk_find_bound(&a, s->path, &bound) : NULL;

	s->kept_count = 0;
	for (size_t i = 0; i < count && e == NULL; i++) {
		const struct space_volume v = s->kept[i];

		if (map_get(&bound, BYTES_STR(v.name)) != NULL ||
		    disk_is_mount(arena_printf(&a, "%s/%s", s->path, v.name)))
			continue;
		/* The name of a directory begins with that of its volume and an underscore. */
		v.name[strcspn(v.name, "_")] = '\0';
		s->kept[s->kept_count++] = v;
		m->kept_bytes += (int64_t)v.amounts[SPACE_BYTES];
	}
	map_deinit(&bound);
}

/* The next measurement may take long, and the volume must not be offered meanwhile. */
static void forget_kept(struct space_storage *s, const char *name)
{
	for (size_t i = s->kept_count; i-- > 0;)
		if (bytes_eq_str(BYTES(name, strcspn(name, "_")), s->kept[i].name))
			s->kept[i] = s->kept[--s->kept_count];
}

/* Returns what a volume may still fill up, and counts a kept one. */
static int64_t measure_volume(struct local_paths *l, const char *name)
{
	scoped_free char *record = make_path(l, ".volumes/", name);
	scoped_free char *path = make_path(l, "", name);
	struct disk_usage used = { 0 };
	scoped_arena a = { 0 };

	disk_usage_add(path, &used);
	if (strncmp(file_read_text(&a, record, RECORD_MAX), RECORD_KEPT, strlen(RECORD_KEPT)) == 0)
		add_kept(&l->next, name, used);
	return max(read_record(record) - (int64_t)used.bytes, (int64_t)0);
}

static int64_t measure_unreserved(const struct local_paths_config *c,
				  const struct space_storage *root)
{
	struct space_account s = space_account_of(&root->disk, SPACE_BYTES);
	struct stat node;

	s.reserved = (uint64_t)c->reserved_bytes;
	s.uses[SPACE_FOR_NODE] =
		c->node_dir == NULL || stat(c->node_dir, &node) != 0 || node.st_dev == root->device;
	return (int64_t)s.available - (int64_t)space_find_levels(&s).claims;
}

static void run_measure(struct loop_job *job)
{
	struct local_paths *l = container_of(job, struct local_paths, measure);
	scoped_free char *directory = make_path(l, ".volumes", "");
	struct space_storage *root = &l->next.storage;
	struct stat st;
	int64_t bytes;
	scoped_dir *dir = NULL;

	l->measured_bytes = -1;
	arena_deinit(&l->next.arena);
	l->next = (struct measurement){ 0 };
	if (l->config.make_root) {
		struct err *e = dir_make(l->config.root, 0700);

		err_free(e); /* Reported below. */
	}
	if (stat(l->config.root, &st) != 0 || !disk_space_read(l->config.root, &root->disk)) {
		log_warn("this node offers no local volumes", LOG_STR("path", l->config.root),
			 LOG_STR("err", strerror(errno)));
		return;
	}
	root->path = l->config.root;
	root->device = st.st_dev;
	bytes = measure_unreserved(&l->config, root);
	dir = opendir(directory);
	DIR_FOR(d, dir)
		if (d->d_name[0] != '.')
			bytes -= measure_volume(l, d->d_name);
	select_erasable(&l->next);
	l->measured_bytes = max(bytes, (int64_t)0);
}

static void begin_measure(struct local_paths *l);

static void on_measured(struct loop_job *job)
{
	struct local_paths *l = container_of(job, struct local_paths, measure);
	uint64_t took_ms = loop_now_ms(l->config.loop) - l->began_ms;
	bool moved = l->free_bytes != l->measured_bytes || l->last.kept_bytes != l->next.kept_bytes;

	l->measuring = false;
	if (l->closing.has_begun) {
		try_close(l);
		return;
	}
	if (l->changed) {
		begin_measure(l);
		return;
	}
	loop_timer_start(&l->timer, max((uint64_t)MEASURE_MS, took_ms * MEASURE_SHARE));
	l->free_bytes = l->measured_bytes;
	arena_deinit(&l->last.arena);
	l->last = l->next;
	l->next = (struct measurement){ 0 };
	if (moved)
		l->config.on_change(l->config.data);
}

static void begin_measure(struct local_paths *l)
{
	l->changed = l->measuring;
	if (l->measuring || l->closing.has_begun)
		return;
	loop_timer_stop(&l->timer);
	l->measuring = true;
	l->began_ms = loop_now_ms(l->config.loop);
	worker_submit(l->config.counter, &l->measure, run_measure, on_measured);
}

static void on_timer(struct loop_timer *timer)
{
	begin_measure(container_of(timer, struct local_paths, timer));
}

/* ---- removing files ---- */

static void run_clean(struct loop_job *job)
{
	struct local_paths *l = container_of(job, struct local_paths, clean);
	scoped_free char *directory = make_path(l, ".removed", "");
	scoped_dir *dir = opendir(directory);

	DIR_FOR(d, dir) {
		scoped_err struct err *e = NULL;
		scoped_fd lock = -1;

		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		/* A backup locks the clone that it reads (workers/volume_task/clone.c). */
		lock = openat(dirfd(dir), d->d_name,
			      O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
			continue;
		e = disk_remove_at(dirfd(dir), d->d_name);
		if (e != NULL)
			log_warn("cannot remove a deleted volume", LOG_ERR(e));
	}
}

static void begin_clean(struct local_paths *l);

static void on_cleaned(struct loop_job *job)
{
	struct local_paths *l = container_of(job, struct local_paths, clean);

	l->cleaning = false;
	if (l->closing.has_begun)
		try_close(l);
	else if (l->clean_again)
		begin_clean(l);
	else
		begin_measure(l);
}

static void begin_clean(struct local_paths *l)
{
	l->clean_again = l->cleaning;
	if (l->cleaning || l->closing.has_begun)
		return;
	l->cleaning = true;
	worker_submit(l->config.remover, &l->clean, run_clean, on_cleaned);
}

/* ---- calls ---- */

static bool is_plain_name(const char *name)
{
	size_t len = strlen(name);

	return len > 0 && len < 256 && name[0] != '.' &&
	       strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == len;
}

static void set_quota(const char *path, int64_t bytes)
{
	struct err *e = disk_quota_set(path, bytes);

	if (e != NULL && e->code != ERR_UNIMPLEMENTED)
		log_warn("a local volume has no size limit", LOG_STR("path", path), LOG_ERR(e));
	err_free(e);
}

/* Containers run as any user, and only root can enter the root directory. */
static struct err *make_volume(const struct local_paths *l, const char *path)
{
	if (mkdir(path, 0777) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot make %s", path);
	if (chmod(path, 0777) != 0)
		return err_errno(errno, "cannot open %s to all users", path);
	return dir_sync(l->config.root);
}

static struct err *ensure_volume(struct local_path_call *c)
{
	struct local_paths *l = c->all;
	scoped_free char *directory = make_path(l, ".volumes", "");
	scoped_free char *record = make_path(l, ".volumes/", c->name);
	scoped_free char *text = mem_printf("%lld\n", (long long)c->bytes);
	int64_t had = read_record(record);
	struct stat st;
	bool exists = lstat(c->path, &st) == 0;

	if (c->action == LOCAL_PATH_GROW && !exists)
		return err_new(ERR_NOT_FOUND, "path \"%s\" does not exist", c->path);
	c->added_bytes = max(c->bytes - max(had, (int64_t)0), (int64_t)0);
	if (c->added_bytes > c->free_bytes)
		return err_new(ERR_NO_SPACE,
			       "not enough free space: %lld bytes requested, %lld available",
			       (long long)c->added_bytes, (long long)c->free_bytes);
	TRY(dir_make(directory, 0700));
	if (c->bytes > had)
		TRY(file_replace_durably(record, BYTES_STR(text), 0600));
	if (!exists)
		TRY(make_volume(l, c->path));
	set_quota(c->path, c->bytes);
	return NULL;
}

static struct err *rewrite_record(struct local_path_call *c)
{
	scoped_free char *directory = make_path(c->all, ".volumes", "");
	scoped_free char *record = make_path(c->all, ".volumes/", c->name);
	char text[RECORD_MAX] = RECORD_KEPT "\n";

	if (access(c->path, F_OK) != 0)
		return err_errno(errno, "cannot find %s", c->path);
	TRY(dir_make(directory, 0700));
	if (c->action == LOCAL_PATH_RESUME)
		snprintf(text, sizeof(text), "%lld\n", (long long)c->bytes);
	/* In place, which also works on a full disk. A torn record only falsifies the free space.
	 * The controller does not repeat the call after an answer, so the record must be on the disk. */
	return file_write_durably(record, BYTES_STR(text), 0600);
}

static struct err *move_to_removed(const struct local_path_call *c)
{
	scoped_free char *directory = make_path(c->all, ".removed", "");
	scoped_free char *removed = make_path(c->all, ".removed/", c->name);

	TRY(dir_make(directory, 0700));
	return rename(c->path, removed) == 0 ? NULL : err_errno(errno, "cannot remove %s", c->path);
}

/* The rename can fail on a full disk; the removal must still run, since it frees space. */
static struct err *remove_directory(const struct local_path_call *c, mode_t mode)
{
	struct err *e;

	if (S_ISDIR(mode))
		TRY(disk_require_unbound(c->path));
	err_free(disk_quota_set(c->path, 0)); /* The quota of a missing project has no effect. */
	e = move_to_removed(c);
	if (e != NULL && e->code == ERR_NO_SPACE) {
		err_free(e);
		e = disk_remove(c->path);
	}
	return e ?: dir_sync(c->all->config.root);
}

static struct err *remove_volume(struct local_path_call *c)
{
	struct local_paths *l = c->all;
	scoped_free char *record = make_path(l, ".volumes/", c->name);
	struct stat st;

	/* A missing root means that its disk is not mounted, not that the volume is gone. */
	if (stat(l->config.root, &st) != 0)
		return err_errno(errno, "cannot open %s", l->config.root);
	if (lstat(c->path, &st) == 0)
		TRY(remove_directory(c, st.st_mode));
	else if (errno != ENOENT)
		return err_errno(errno, "cannot examine %s", c->path);
	if (unlink(record) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", record);
	return NULL;
}

static struct err *remove_empty_volume(struct local_path_call *c)
{
	scoped_free char *record = make_path(c->all, ".volumes/", c->name);

	if (rmdir(c->path) != 0 && errno != ENOENT)
		return errno == ENOTEMPTY || errno == EEXIST
			       ? NULL
			       : err_errno(errno, "cannot remove %s", c->path);
	if (unlink(record) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", record);
	return NULL;
}

static bool is_empty(const char *path)
{
	DIR *dir = opendir(path);
	struct dirent *d;
	size_t count = 0;

	if (dir == NULL)
		return false;
	while (count < 3 && (d = readdir(dir)) != NULL)
		count++;
	closedir(dir);
	return count == 2; /* "." and ".." */
}

static struct err *list_empty_volumes(struct local_path_call *c)
{
	scoped_free char *records = make_path(c->all, ".volumes", "");
	scoped_dir *dir = opendir(records);
	struct dirent *d;
	size_t count = 0;

	while (dir != NULL && count < LIST_MAX && (d = readdir(dir)) != NULL) {
		scoped_free char *path = make_path(c->all, "", d->d_name);

		if (d->d_name[0] == '.' || !is_empty(path))
			continue;
		buf_printf(&c->empty, "%s\n", d->d_name);
		count++;
	}
	return NULL;
}

static struct err *carry_out(struct local_path_call *c)
{
	switch (c->action) {
	case LOCAL_PATH_REMOVE:
		return remove_volume(c);
	case LOCAL_PATH_REMOVE_EMPTY:
		return remove_empty_volume(c);
	case LOCAL_PATH_LIST:
		return list_empty_volumes(c);
	case LOCAL_PATH_KEEP:
	case LOCAL_PATH_RESUME:
		return rewrite_record(c);
	case LOCAL_PATH_CREATE:
	case LOCAL_PATH_GROW:
		return c->free_bytes < 0 ? err_new(ERR_UNAVAILABLE, "%s is not available",
						   c->all->config.root)
					 : ensure_volume(c);
	}
	return NULL;
}

static void run_call(struct loop_job *job)
{
	struct local_path_call *c = container_of(job, struct local_path_call, job);

	if (c->action != LOCAL_PATH_LIST && !is_plain_name(c->name))
		c->error = err_new(ERR_INVALID, "invalid name of a volume");
	else if (c->bytes < 0)
		c->error = err_new(ERR_INVALID, "invalid size of a volume");
	else
		c->error = carry_out(c);
}

static void on_called(struct loop_job *job)
{
	struct local_path_call *c = container_of(job, struct local_path_call, job);
	struct local_paths *l = c->all;
	struct err *e = c->error;

	c->error = NULL;
	if (e == NULL && (c->action == LOCAL_PATH_REMOVE || c->action == LOCAL_PATH_RESUME)) {
		forget_kept(&l->last.storage, c->name);
		l->changed = l->measuring;
	}
	if (e == NULL && c->action == LOCAL_PATH_REMOVE) {
		begin_clean(l);
		l->config.on_change(l->config.data);
	} else if (e == NULL && (c->action == LOCAL_PATH_REMOVE_EMPTY ||
				 c->action == LOCAL_PATH_KEEP || c->action == LOCAL_PATH_RESUME)) {
		begin_measure(l);
	} else if (e == NULL && c->added_bytes > 0) {
		l->free_bytes = max(l->free_bytes - c->added_bytes, (int64_t)0);
		l->changed = l->measuring;
		l->config.on_change(l->config.data);
	}
	c->done(c, e);
}

void local_paths_call(struct local_paths *l, struct local_path_call *call)
{
	call->all = l;
	call->path = make_path(l, "", call->name);
	call->free_bytes = local_paths_free_bytes(l);
	loop_job_submit(l->config.loop, &call->job, run_call, on_called);
}

void local_path_call_deinit(struct local_path_call *call)
{
	free(call->path);
	call->path = NULL;
	buf_deinit(&call->empty);
}

int64_t local_paths_free_bytes(const struct local_paths *l)
{
	return l->free_bytes;
}

/* A file server may hang, so the loop measures this disk only while there is something to decide. */
struct space_storage local_paths_storage(const struct local_paths *l)
{
	struct space_storage s = l->last.storage;

	if (s.kept_count > 0)
		s = (struct space_storage){ s.path, .kept = s.kept, .kept_count = s.kept_count };
	s.is_erasing = l->cleaning;
	/* After a start, evictions wait for the first count of the kept volumes. */
	if (l->config.make_root && s.path == NULL && (l->cleaning || l->measuring))
		return (struct space_storage){ l->config.root, .is_erasing = true };
	return s;
}

/* ---- open and close ---- */

struct local_paths *local_paths_open(const struct local_paths_config *config)
{
	struct local_paths *l = NEW(struct local_paths);

	l->config = *config;
	l->free_bytes = -1;
	loop_timer_init(&l->timer, config->loop, on_timer);
	begin_clean(l); /* Measures afterwards. */
	return l;
}

static void on_close(struct loop_post *post)
{
	struct local_paths *l = container_of(post, struct local_paths, close_post);
	const struct closing closing = l->closing;

	arena_deinit(&l->last.arena);
	arena_deinit(&l->next.arena);
	free(l);
	closing_end(closing);
}

static void try_close(struct local_paths *l)
{
	if (!l->measuring && !l->cleaning)
		loop_post(l->config.loop, &l->close_post, on_close);
}

void local_paths_close(struct local_paths *l, void (*closed)(void *data), void *data)
{
	closing_begin(&l->closing, closed, data);
	loop_timer_stop(&l->timer);
	try_close(l);
}
