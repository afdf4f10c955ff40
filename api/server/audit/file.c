/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes audit events to a file, one on each line, on a thread of its own.
 *
 *   any thread: queue -> this thread: write -> file is full: rename it, begin a new one
 *
 * No thread waits for the disk. While that is slow, the queue fills, and new requests are refused
 * until it has room (record.c). Events whose write fails are lost. They are counted in a metric, and
 * a log message says so.
 */
#include "api/server/audit/file.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/server/audit/queue.h"
#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/metrics.h"

#define LOG_COMPONENT "audit"
#include "base/log.h"
#include "base/os/system_clock.h"

#define REPORT_S 60 /* Between messages about lost events. */

METRIC_COUNTER_L(lost_total, "apiserver_audit_error_total", "Audit events that were lost",
		 "plugin=\"log\"");

struct audit_file {
	struct audit_file_config config;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t ready;
	/* With the lock. */
	struct audit_queue queue;
	bool closing;
	/* Used by the writing thread only. */
	int fd;
	int64_t bytes;
	int64_t reported_s;
};

/* ---- the file ---- */

/* The file may be one that the administrator has created, with another mode. */
struct err *audit_file_create(const char *path, int *ret_fd)
{
	scoped_free char *dir = mem_strndup(path, (size_t)(strrchr(path, '/') - path) + 1);
	struct stat st;
	int fd;

	TRY(dir_make(dir, 0700));
	/* A FIFO without a reader would block. */
	fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
	if (fd < 0)
		return err_errno(errno, "cannot open the audit log '%s'", path);
	if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || fchmod(fd, 0600) != 0) {
		close(fd);
		return err_new(ERR_BAD_REQUEST,
			       "the audit log '%s' must be a regular file of this user", path);
	}
	*ret_fd = fd;
	return NULL;
}

static struct err *open_file(struct audit_file *f)
{
	const char *path = f->config.path;
	const struct broker_request request = { .verb = BROKER_AUDIT_OPEN, .subject = path };
	struct broker_result result = { .fd = -1 };

	TRY(broker_writes(path) ? broker_call(request, &result)
				: audit_file_create(path, &result.fd));
	f->fd = result.fd;
	f->bytes = lseek(f->fd, 0, SEEK_END);
	return NULL;
}

static void close_file(struct audit_file *f)
{
	if (f->fd >= 0)
		close(f->fd);
	f->fd = -1;
}

static void count_lost(struct audit_file *f, struct bytes lines, const char *why)
{
	int64_t now_s = system_wall_s();
	int64_t n = 0;

	for (size_t i = 0; i < lines.len; i++)
		n += lines.data[i] == '\n';
	metric_add(&lost_total, n);
	if (now_s < f->reported_s + REPORT_S)
		return;
	f->reported_s = now_s;
	log_error("audit events are lost", LOG_STR("file", f->config.path), LOG_STR("why", why));
}

/* The lines that still fit into the file, at least one for an empty file. */
static struct bytes choose_lines(const struct audit_file *f, struct bytes text)
{
	int64_t room = f->config.megabytes_max * 1024 * 1024 - f->bytes;
	size_t fitting = room <= 0 ? 0 : min(text.len, (size_t)room);
	const uint8_t *end = fitting == 0 ? NULL : memrchr(text.data, '\n', fitting);

	if (end == NULL && f->bytes == 0)
		end = memchr(text.data, '\n', text.len);
	return BYTES(text.data, end == NULL ? 0 : (size_t)(end - text.data) + 1);
}

/* Appends whole lines; what a full disk has cut off is removed again. */
static struct err *write_lines(struct audit_file *f, struct bytes lines, size_t *ret_written)
{
	size_t done = 0;
	int problem = 0;

	while (done < lines.len && problem == 0) {
		ssize_t n = write(f->fd, lines.data + done, lines.len - done);

		if (n >= 0)
			done += (size_t)n;
		else if (errno != EINTR)
			problem = errno;
	}
	if (done < lines.len) {
		const uint8_t *end = done == 0 ? NULL : memrchr(lines.data, '\n', done);

		done = end == NULL ? 0 : (size_t)(end - lines.data) + 1;
		if (ftruncate(f->fd, f->bytes + (int64_t)done) != 0)
			close_file(f); /* Its size is read again. */
	}
	f->bytes += (int64_t)done;
	*ret_written = done;
	return problem == 0 ? NULL : err_errno(problem, "cannot write");
}

static struct err *begin_new_file(struct audit_file *f)
{
	struct err *e = audit_backup_make(f->config.path);

	/* Somebody else may have moved the file. */
	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	close_file(f);
	TRY(open_file(f));
	audit_backups_delete(&f->config);
	return NULL;
}

static void write_events(struct audit_file *f, struct bytes text)
{
	struct err *e = NULL;

	while (text.len > 0 && e == NULL) {
		struct bytes lines;
		size_t written = 0;

		if (f->fd < 0)
			e = open_file(f);
		if (e != NULL)
			break;
		lines = choose_lines(f, text);
		if (lines.len == 0)
			e = begin_new_file(f);
		else
			e = write_lines(f, lines, &written);
		text = BYTES(text.data + written, text.len - written);
	}
	if (e != NULL)
		count_lost(f, text, e->message);
	err_free(e);
}

/* ---- the queue ---- */

static void *run_file(void *data)
{
	struct audit_file *f = data;
	bool closing = false;

	while (!closing) {
		struct buf taken;

		pthread_mutex_lock(&f->lock);
		while (f->queue.lines.len == 0 && !f->closing)
			pthread_cond_wait(&f->ready, &f->lock);
		taken = audit_queue_take(&f->queue);
		closing = f->closing;
		pthread_mutex_unlock(&f->lock);
		write_events(f, buf_bytes(&taken));
		buf_deinit(&taken);
	}
	return NULL;
}

bool audit_file_has_room(struct audit_file *f, const char *user)
{
	bool has_room;

	if (f == NULL)
		return true;
	pthread_mutex_lock(&f->lock);
	has_room = audit_queue_has_room(&f->queue, user, 0);
	pthread_mutex_unlock(&f->lock);
	return has_room;
}

void audit_file_add(struct audit_file *f, const char *user, struct bytes line)
{
	if (f == NULL)
		return;
	pthread_mutex_lock(&f->lock);
	audit_queue_append(&f->queue, user, line);
	pthread_cond_signal(&f->ready);
	pthread_mutex_unlock(&f->lock);
}

/* ---- open and close ---- */

static struct err *start_file(struct audit_file *f)
{
	TRY(open_file(f));
	audit_backups_delete(&f->config);
	return pthread_create(&f->thread, NULL, run_file, f) == 0
		       ? NULL
		       : err_new(ERR_INTERNAL, "cannot start the thread of the audit log");
}

static void free_file(struct audit_file *f)
{
	close_file(f);
	pthread_mutex_destroy(&f->lock);
	pthread_cond_destroy(&f->ready);
	audit_queue_deinit(&f->queue);
	free(f);
}

struct err *audit_file_open(const struct audit_file_config *config, struct audit_file **ret)
{
	struct audit_file *f = NEW(struct audit_file);
	struct err *e;

	f->config = *config;
	f->fd = -1;
	pthread_mutex_init(&f->lock, NULL);
	pthread_cond_init(&f->ready, NULL);
	e = start_file(f);
	if (e != NULL) {
		free_file(f);
		return e;
	}
	*ret = f;
	return NULL;
}

void audit_file_close(struct audit_file *f)
{
	if (f == NULL)
		return;
	pthread_mutex_lock(&f->lock);
	f->closing = true;
	pthread_cond_signal(&f->ready);
	pthread_mutex_unlock(&f->lock);
	pthread_join(f->thread, NULL);
	free_file(f);
}
