/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: GET /containerLogs/<namespace>/<pod>/<container>: sends the log of a container, optionally
 * following it.
 *
 *   open -> (tail: find the start) -> read, filter lines, write -> end of file
 *                                        ^                        | follow: wait for inotify
 *                                        '------------------------'
 *
 * WebSocket clients receive the same text in messages, after an initial empty one
 * (wsstream.Reader). Reading pauses while the client is slow. A followed log ends when the
 * container has exited and everything was sent. After a rotation, reading continues with the new
 * file.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/server/channels.h"
#include "agent/server/log_lines.h"
#include "agent/server/server_impl.h"
#include "api/machinery/timestamp.h"
#include "base/limits.h"

#define READ_BYTES 65536
/* Data for one loop iteration, so that others are not delayed. */
#define TURN_BYTES (READ_BYTES * 4)

struct log {
	struct server_stream stream;
	struct agent_server *server;
	struct http_exchange *x; /* NULL: disconnected, or the client uses a WebSocket. */
	struct websocket *ws;
	const struct channels *channels;
	struct loop_later later;
	struct log_lines lines;
	struct buf in, out;
	char *path;
	int fd, inotify;
	int64_t tail;
	bool follow, blocked, ended; /* ended: the container exited. */
	/* The open file was renamed. Its remaining data is read first. */
	bool renamed;
	bool watched;
	struct loop_fd_watch changes;
	struct runtime_watch exit;
	struct runtime_container container;
	char *id, *bundle;
};

static void log_end(struct log *l)
{
	struct agent_server *s = l->server;

	loop_later_cancel(s->config.loop, &l->later);
	if (l->inotify >= 0) {
		loop_unwatch_fd(&l->changes);
		close(l->inotify);
	}
	if (l->watched)
		s->config.runtime->ops->unwatch(s->config.runtime, &l->exit);
	if (l->fd >= 0)
		close(l->fd);
	buf_deinit(&l->in);
	buf_deinit(&l->out);
	free(l->path);
	free(l->id);
	free(l->bundle);
	server_stream_end(s, &l->stream);
	free(l);
}

static void finish_log(struct log *l)
{
	if (l->ws != NULL) { /* on_ws_close frees l. */
		l->lines.full = true;
		websocket_close(l->ws, 1000);
		return;
	}
	if (l->x != NULL) {
		l->x->data = NULL;
		http_end(l->x, NULL, 0);
	}
	log_end(l);
}

static void read_and_send(struct loop_later *later);

static void schedule_read(struct log *l)
{
	loop_later(l->server->config.loop, &l->later, read_and_send);
}

/* A fast writer may have rotated its log several times since the reader has opened that file. */
static int open_successor(const char *path, const struct stat *open_one)
{
	scoped_arena a = { 0 };
	const char *next = path;

	for (int i = 1;; i++) {
		const char *older = arena_printf(&a, "%s.%d", path, i);
		struct stat st;

		if (stat(older, &st) != 0 ||
		    (st.st_ino == open_one->st_ino && st.st_dev == open_one->st_dev))
			return open(next, O_RDONLY | O_CLOEXEC);
		next = older;
	}
}

/* Switches to the new file after a rotation. conmon has then finished the old file, but may have
 * written to it since the last read, so it is read once more before the switch. */
static bool switch_to_new_file(struct log *l)
{
	struct stat named, open_one;
	int fd;

	if (stat(l->path, &named) != 0 || fstat(l->fd, &open_one) != 0 ||
	    (named.st_ino == open_one.st_ino && named.st_dev == open_one.st_dev))
		return false;
	if (!l->renamed) {
		l->renamed = true;
		return true;
	}
	fd = open_successor(l->path, &open_one);
	if (fd < 0)
		return false;
	close(l->fd);
	l->fd = fd;
	l->renamed = false;
	(void)inotify_add_watch(l->inotify, l->path, IN_MODIFY);
	return true;
}

/* Reads a part of the file. Returns false if there is no more data at the moment. */
static bool read_part(struct log *l)
{
	ssize_t n = read(l->fd, buf_reserve(&l->in, READ_BYTES), READ_BYTES);

	if (n <= 0)
		return n < 0 && errno == EINTR;
	l->in.len += (size_t)n;
	buf_consume(&l->in, log_lines_take(&l->lines, buf_bytes(&l->in), &l->out));
	/* Longer than any line that conmon writes: the file is damaged. */
	if (l->in.len > LIMIT_LOG_LINE_BYTES)
		buf_reset(&l->in);
	return true;
}

static bool write_output(struct log *l)
{
	return l->ws != NULL ? channels_send_only(l->ws, l->channels, buf_bytes(&l->out))
			     : http_write(l->x, buf_bytes(&l->out));
}

static void read_and_send(struct loop_later *later)
{
	struct log *l = container_of(later, struct log, later);
	size_t done = 0;
	bool more = true;

	if (l->x == NULL && l->ws == NULL) {
		finish_log(l);
		return;
	}
	while (!l->blocked && !l->lines.full && more && done < TURN_BYTES) {
		more = read_part(l);
		done += READ_BYTES;
		if (l->out.len > 0)
			l->blocked = !write_output(l);
		buf_reset(&l->out);
		if (!more && l->follow)
			more = switch_to_new_file(l);
	}
	/* When the exit of the container is reported, its output is complete in the file. */
	if (l->lines.full || (!more && (!l->follow || l->ended)))
		finish_log(l);
	else if (more && !l->blocked)
		schedule_read(l);
}

/* ---- events ---- */

static void on_writable(struct http_exchange *x)
{
	struct log *l = x->data;

	if (l == NULL)
		return;
	l->blocked = false;
	schedule_read(l);
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct log *l = x->data;

	if (l == NULL)
		return;
	l->x = NULL;
	schedule_read(l);
}

static void on_change(struct loop_fd_watch *w)
{
	struct log *l = container_of(w, struct log, changes);
	char events[4096];

	while (read(l->inotify, events, sizeof(events)) > 0)
		;
	if (!l->blocked)
		schedule_read(l);
}

static void on_exit_(struct runtime_watch *w, const struct runtime_exit *exit)
{
	struct log *l = container_of(w, struct log, exit);

	l->ended = true;
	l->watched = false;
	schedule_read(l);
}

static void on_abort(struct server_stream *stream)
{
	struct log *l = container_of(stream, struct log, stream);

	if (l->ws != NULL) {
		websocket_abort(l->ws);
		return;
	}
	if (l->x != NULL) {
		l->x->data = NULL;
		http_abort(l->x);
		l->x = NULL;
	}
	schedule_read(l);
}

/* ---- WebSocket ---- */

static void on_ws_message(struct websocket *ws, struct bytes message)
{
}

static void on_ws_writable(struct websocket *ws)
{
	struct log *l = websocket_data(ws);

	l->blocked = false;
	schedule_read(l);
}

static void on_ws_close(struct websocket *ws, const struct err *e)
{
	struct log *l = websocket_data(ws);

	l->ws = NULL;
	log_end(l);
}

/* Returns false after an error response. */
static bool accept_websocket(struct log *l, struct http_exchange *x)
{
	static const struct channels protocols[] = { { "binary.k8s.io", 1, false },
						     { "base64.binary.k8s.io", 1, true },
						     { NULL, 1, false } };
	static const struct websocket_ops ops = { .on_message = on_ws_message,
						  .on_writable = on_ws_writable,
						  .on_close = on_ws_close };

	l->channels = channels_choose(x, protocols, ARRAY_SIZE(protocols));
	if (l->channels == NULL) {
		server_fail(x, err_new(ERR_BAD_REQUEST,
				       "no common protocol: binary.k8s.io is required"));
		return false;
	}
	l->ws = websocket_accept(x, l->channels->name, &ops, l);
	if (l->ws == NULL) {
		server_fail(x, err_new(ERR_BAD_REQUEST, "Upgrade request required"));
		return false;
	}
	(void)channels_send_only(l->ws, l->channels, BYTES(NULL, 0));
	return true;
}

/* ---- opening ---- */

/* Seeks to the start of the last lines, reading blocks from the end backwards. */
static void seek_tail(struct log *l)
{
	off_t end = lseek(l->fd, 0, SEEK_END), at = end, begin = 0;
	uint8_t *block = mem_alloc(READ_BYTES);
	int64_t found = 0, offset = -1;

	if (l->tail == 0)
		at = 0, begin = end;
	while (at > 0 && offset < 0) {
		off_t from = at > READ_BYTES ? at - READ_BYTES : 0;
		ssize_t n = pread(l->fd, block, (size_t)(at - from), from);

		if (n <= 0)
			break;
		offset = log_lines_tail(BYTES(block, (size_t)n), from == 0, l->tail, &found);
		if (offset >= 0)
			begin = from + offset;
		at = from;
	}
	free(block);
	(void)lseek(l->fd, begin, SEEK_SET);
}

static struct err *watch_changes(struct log *l)
{
	struct runtime *r = l->server->config.runtime;
	char *slash = strrchr(l->path, '/');
	struct err *e;

	l->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (l->inotify < 0)
		return err_errno(errno, "cannot follow the log");
	*slash = '\0';
	(void)inotify_add_watch(l->inotify, l->path, IN_CREATE | IN_MOVED_TO);
	*slash = '/';
	(void)inotify_add_watch(l->inotify, l->path, IN_MODIFY);
	l->changes.on_readable = on_change;
	e = loop_watch_fd(l->server->config.loop, &l->changes, l->inotify);
	if (e != NULL)
		return e;
	l->exit.on_exit = on_exit_;
	l->container.id = l->id;
	l->container.bundle = l->bundle;
	l->watched = true;
	r->ops->watch(r, &l->exit, &l->container);
	return NULL;
}

static struct err *parse_number(const struct server_target *t, const char *name, int64_t min,
				int64_t *ret)
{
	const char *text = server_target_get(t, name);
	char *end;
	long long n = strtoll(text, &end, 10);

	if (text[0] == '\0')
		return NULL;
	if (*end != '\0' || n < min)
		return err_new(ERR_BAD_REQUEST, "Unable to decode query.");
	*ret = n;
	return NULL;
}

static struct err *read_options(const struct server_target *t, int64_t now_s, int64_t *ret_tail,
				struct log_options *ret)
{
	const char *since = server_target_get(t, "sinceTime");
	int64_t since_s = -1;
	struct timestamp time;

	*ret = (struct log_options){ .limit_bytes = -1,
				     .timestamps = server_target_flag(t, "timestamps"),
				     .since_s = INT64_MIN };
	*ret_tail = -1;
	TRY(parse_number(t, "tailLines", 0, ret_tail));
	TRY(parse_number(t, "limitBytes", 1, &ret->limit_bytes));
	TRY(parse_number(t, "sinceSeconds", 1, &since_s));
	if (since_s > 0)
		ret->since_s = now_s - since_s;
	if (since[0] == '\0')
		return NULL;
	TRY(timestamp_parse(BYTES_STR(since), false, &time));
	ret->since_s = time.seconds;
	ret->since_ns = time.nanos;
	return NULL;
}

/* kubelet's messages for the most frequent reasons. */
static const char *waiting_reason(const char *reason)
{
	if (strcmp(reason, "ErrImagePull") == 0)
		return "image can't be pulled";
	if (strcmp(reason, "ImagePullBackOff") == 0)
		return "trying and failing to pull image";
	return reason;
}

/* Selects the log file from the container's status. */
static struct err *choose_file(struct agent_server *s, const struct server_target *t,
			       struct pod_container_view *view, const char **ret_path)
{
	bool previous = server_target_flag(t, "previous");

	TRY(agent_pods_find(s->config.pods, t->parts[1], t->parts[2], NULL, t->parts[3], view));
	*ret_path = previous ? view->previous_log_path : view->log_path;
	if ((*ret_path)[0] != '\0')
		return NULL;
	if (previous)
		return err_new(ERR_BAD_REQUEST,
			       "previous terminated container \"%s\" in pod \"%s\" not found",
			       view->name, view->pod_name);
	return err_new(ERR_BAD_REQUEST, "container \"%s\" in pod \"%s\" is waiting to start: %s",
		       view->name, view->pod_name, waiting_reason(view->waiting_reason));
}

static struct err *log_open(struct log *l, const struct server_target *t)
{
	struct agent_server *s = l->server;
	struct pod_container_view view;
	struct log_options options;
	const char *path;

	TRY(read_options(t, loop_wall_ms(s->config.loop) / 1000, &l->tail, &options));
	TRY(choose_file(s, t, &view, &path));
	log_lines_init(&l->lines, &options);
	/* Docker rotates the file behind the link, in its own directory. */
	l->path = realpath(path, NULL) ?: mem_strdup(path);
	l->id = mem_strdup(view.id);
	l->bundle = mem_strdup(view.bundle);
	l->fd = open(path, O_RDONLY | O_CLOEXEC);
	if (l->fd < 0 && errno == ENOENT) { /* It is being rotated, or has ended meanwhile. */
		scoped_free char *renamed = mem_printf("%s.1", path);

		l->fd = open(renamed, O_RDONLY | O_CLOEXEC);
	}
	if (l->fd < 0)
		return err_errno(errno, "failed to try resolving symlinks in path \"%s\"", path);
	if (l->tail >= 0)
		seek_tail(l);
	/* A container that is not running writes no more, whichever instance is requested. */
	l->follow = server_target_flag(t, "follow") && !server_target_flag(t, "previous") &&
		    view.running;
	return l->follow ? watch_changes(l) : NULL;
}

void server_log(struct agent_server *s, struct http_exchange *x, const struct server_target *t)
{
	static const struct http_ops ops = { .on_writable = on_writable, .on_done = on_done };
	static const struct http_header type = { { (const uint8_t *)"content-type", 12 },
						 { (const uint8_t *)"text/plain", 10 } };
	struct log *l = NEW(struct log);
	struct err *e;

	l->server = s;
	l->fd = l->inotify = -1;
	l->stream.abort = on_abort;
	server_stream_begin(s, &l->stream);
	e = log_open(l, t);
	if (e != NULL) {
		log_end(l);
		server_fail(x, e);
		return;
	}
	if (websocket_requested(x)) {
		if (accept_websocket(l, x))
			schedule_read(l);
		else
			log_end(l);
		return;
	}
	l->x = x;
	x->ops = &ops;
	x->data = l;
	http_respond(x, 200, &type, 1, false);
	schedule_read(l);
}
