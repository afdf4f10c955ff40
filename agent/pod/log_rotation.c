/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: rotates the logs of containers.
 *
 *   listening -> logs were written: check those -> pause -> listening
 *
 * A container can write many times its limit between two periodic checks, and frequent checks would
 * keep an idle node busy. So inotify reports the writes. The periodic check finds deleted logs, and is
 * the only one where inotify fails.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/pod/pods_impl.h"
#include "base/log.h"

#define PAUSE_MS  50
#define REOPEN_MS 2000 /* For the runtime to create the next file. */

/* Renames x.log.3 to x.log.4 and so on, and x.log to x.log.1. With the new x.log, `files_max` stay. */
static struct err *rename_logs(struct arena *a, const char *path, int files_max)
{
	/* Without x.log.1, an earlier attempt has shifted the older files already. */
	const int last = access(arena_printf(a, "%s.1", path), F_OK) == 0 ? files_max - 1 : 1;
	int excess = files_max;

	/* These files are from the time of a higher limit. */
	while (unlink(arena_printf(a, "%s.%d", path, excess)) == 0)
		excess++;
	for (int i = last; i >= 1; i--) {
		const char *from = i == 1 ? path : arena_printf(a, "%s.%d", path, i - 1);

		if (rename(from, arena_printf(a, "%s.%d", path, i)) != 0 && errno != ENOENT)
			return err_errno(errno, "cannot rename %s", from);
	}
	return NULL;
}

static char *make_directory_path(struct arena *a, const struct container_run *c)
{
	return arena_printf(a, "%s/%s", pod_log_dir(a, c->worker), c->name);
}

/* The watch ends with the directory. */
void logs_watch(struct container_run *c)
{
	const int inotify = c->worker->pods->log_writes.inotify;
	scoped_arena a = { 0 };

	if (inotify < 0)
		return;
	c->log_watch = inotify_add_watch(inotify, make_directory_path(&a, c), IN_MODIFY);
	if (c->log_watch < 0 && errno != ENOENT)
		log_warn("a log is checked only periodically", LOG_STR("pod", c->worker->name),
			 LOG_STR("err", strerror(errno)));
}

static struct err *check_log(struct container_run *c)
{
	const struct pods_config *config = &c->worker->pods->config;
	const uint64_t now_ms = loop_now_ms(config->loop);
	struct runtime *r = config->runtime;
	struct runtime_container rc = { 0 };
	scoped_arena a = { 0 };
	struct stat st;

	container_runtime_args(c, &rc, &a);
	/* A link leads to a file of Docker, which only Docker can rotate. */
	if (lstat(rc.log_path, &st) != 0) {
		/* The runtime keeps writing to a deleted file, so it must open a new one. */
		if (errno != ENOENT)
			return err_errno(errno, "cannot read %s", rc.log_path);
		/* A second request would replace the file that the first one creates. */
		if (now_ms < c->log_reopened_ms + REOPEN_MS)
			return NULL;
		c->log_reopened_ms = now_ms;
		TRY(dir_make(make_directory_path(&a, c), 0755));
		logs_watch(c);
		return r->ops->log_reopen(r, &rc, NULL);
	}
	if (st.st_size < config->keys->log_bytes_max)
		return NULL;
	c->log_reopened_ms = now_ms;
	TRY(rename_logs(&a, rc.log_path, (int)config->keys->log_files_max));
	return r->ops->log_reopen(r, &rc, arena_printf(&a, "%s.1", rc.log_path));
}

/* written: the numbers of watches; NULL = check all logs. */
static void check_logs(struct pods *p, const struct map *written)
{
	MAP_FOR(struct pod_worker, w, &p->workers) {
		POD_WORK(w);

		if (p->config.runtime->is_down)
			return;
		for (size_t i = 0; i < w->run_count; i++) {
			struct container_run *run = w->runs[i];
			const struct pod_container *c;
			scoped_err struct err *e = NULL;

			if (written != NULL &&
			    map_get(written, BYTES(&run->log_watch, sizeof(int))) == NULL)
				continue;
			c = pod_worker_container(run);
			/* Also while a hook runs at start or stop, which may take hours. */
			if (c == NULL || c->started_ms == 0 ||
			    (c->phase != CONTAINER_STARTING && c->phase != CONTAINER_RUNNING &&
			     c->phase != CONTAINER_STOPPING))
				continue;
			e = check_log(run);
			/* The periodic check reports what lasts. */
			if (e != NULL && written == NULL)
				log_warn("cannot rotate a log", LOG_STR("pod", w->name),
					 LOG_ERR(e));
		}
	}
}

void logs_rotate(struct pods *p)
{
	check_logs(p, NULL);
}

/* Returns false if the kernel has dropped events. */
static bool read_events(struct pods *p, struct arena *a, struct map *written)
{
	char events[4096];
	bool is_complete = true;
	ssize_t n;

	/* A short read has emptied the queue, which a container may refill for ever. */
	do {
		struct inotify_event event;

		n = read(p->log_writes.inotify, events, sizeof(events));
		for (ssize_t at = 0; at < n; at += (ssize_t)(sizeof(event) + event.len)) {
			memcpy(&event, events + at, sizeof(event));
			is_complete &= (event.mask & IN_Q_OVERFLOW) == 0;
			if (map_get(written, BYTES(&event.wd, sizeof(int))) == NULL)
				map_set(written,
					BYTES(arena_dup(a, &event.wd, sizeof(int)), sizeof(int)),
					p);
		}
	} while (n > (ssize_t)sizeof(events) / 2);
	return is_complete;
}

static void on_written(struct loop_fd_watch *watch)
{
	struct pods *p = container_of(watch, struct pods, log_writes.watch);
	struct map written = { 0 };
	scoped_arena a = { 0 };

	check_logs(p, read_events(p, &a, &written) ? &written : NULL);
	map_deinit(&written);
	loop_unwatch_fd(watch);
	loop_timer_start(&p->log_writes.pause, PAUSE_MS);
}

static void on_pause_ended(struct loop_timer *timer)
{
	struct pods *p = container_of(timer, struct pods, log_writes.pause);
	scoped_err struct err *e =
		loop_watch_fd(p->config.loop, &p->log_writes.watch, p->log_writes.inotify);

	if (e != NULL)
		log_warn("logs are checked only periodically", LOG_ERR(e));
}

void logs_open(struct pods *p)
{
	p->log_writes.watch.on_readable = on_written;
	loop_timer_init(&p->log_writes.pause, p->config.loop, on_pause_ended);
	p->log_writes.inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (p->log_writes.inotify < 0)
		log_warn("logs are checked only periodically", LOG_STR("err", strerror(errno)));
	else
		loop_timer_start(&p->log_writes.pause, 0);
}

void logs_close(struct pods *p)
{
	loop_timer_stop(&p->log_writes.pause);
	loop_unwatch_fd(&p->log_writes.watch);
	if (p->log_writes.inotify >= 0)
		close(p->log_writes.inotify);
	p->log_writes.inotify = -1;
}
