/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: saves and loads the Services and EndpointSlices behind the names of the cluster.
 *
 * The file has the lines of dns_text.h, and a last line
 * that shows it to be complete. It is not synced, and a damaged one is ignored: the names are then
 * unknown until a master answers.
 */
#include "agent/network/dns/dns_saved.h"

#include "edge/services/dns_text.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/log.h"

#define LOG_COMPONENT  "dns"
#define LAST_LINE      "end"
#define FILE_BYTES_MAX ((size_t)64 * 1024 * 1024)
/* From a change to the write. A large file waits longer, which bounds the wear of the disk. */
#define DELAY_MS     2000
#define BYTES_PER_MS 10

enum state { IDLE, WAITING, WRITING };

struct dns_saved {
	struct loop *loop;
	char *path;
	const struct services *live;
	struct services *loaded; /* NULL: there was no file, or `live` is known. */
	enum state state;
	bool changed;    /* Since `text` was made. */
	struct buf text; /* While WRITING. */
	size_t size;     /* Of the file, */
	uint64_t hash;   /* and of its text. */
	struct err *err;
	struct loop_timer timer;
	struct loop_job job;
	struct closing closing;
};

/* ---- text ---- */

static void write_services(struct buf *out, const struct services *services)
{
	MAP_FOR(const struct service, row, &services->services) {
		if (!row->present)
			continue;
		dns_text_write_service(out, row);
		LIST_FOR(link, &row->slices) {
			dns_text_write_slice(out, container_of(link, struct slice, link));
		}
	}
	buf_add_str(out, LAST_LINE);
}

static struct err *read_services(struct bytes text, struct services *services)
{
	while (!bytes_eq_str(text, LAST_LINE)) {
		const uint8_t *end = text.len == 0 ? NULL : memchr(text.data, '\n', text.len);
		size_t len;

		if (end == NULL)
			return err_new(ERR_INVALID, "the file is incomplete");
		len = (size_t)(end - text.data);
		TRY(dns_text_read(BYTES(text.data, len), services));
		text = BYTES(end + 1, text.len - len - 1);
	}
	return NULL;
}

/* ---- the file ---- */

static void drop_loaded(struct dns_saved *s)
{
	if (s->loaded != NULL)
		services_deinit(s->loaded);
	free(s->loaded);
	s->loaded = NULL;
}

static void load_file(struct dns_saved *s)
{
	scoped_buf text = { 0 };
	scoped_err struct err *e = file_read(s->path, FILE_BYTES_MAX, &text);

	if (e == NULL) {
		s->loaded = NEW(struct services);
		services_init(s->loaded, s->live->node);
		s->loaded->known = true;
		e = read_services(buf_bytes(&text), s->loaded);
	}
	if (e == NULL || e->code == ERR_NOT_FOUND)
		return;
	log_warn("names of the cluster are unknown until a master answers",
		 LOG_STR("file", s->path), LOG_ERR(e));
	drop_loaded(s);
}

static void write_file(struct loop_job *job)
{
	struct dns_saved *s = container_of(job, struct dns_saved, job);

	s->err = file_replace(s->path, buf_bytes(&s->text), 0600);
}

/* Enters the state that follows a change, a write or dns_saved_close. */
static void schedule_next(struct dns_saved *s)
{
	if (s->state == WRITING)
		return;
	if (s->closing.has_begun)
		loop_timer_start(&s->timer, 0);
	else if (s->changed && s->state == IDLE)
		loop_timer_start(&s->timer, DELAY_MS + s->size / BYTES_PER_MS);
	s->state = loop_timer_active(&s->timer) ? WAITING : IDLE;
}

static void on_written(struct loop_job *job)
{
	struct dns_saved *s = container_of(job, struct dns_saved, job);

	if (s->err != NULL) {
		log_warn("cannot save the names of the cluster", LOG_ERR(s->err));
		s->hash = 0;
	}
	err_free(s->err);
	buf_deinit(&s->text);
	s->state = IDLE;
	schedule_next(s);
}

/* Returns false if the file is up to date. */
static bool start_write(struct dns_saved *s)
{
	uint64_t before = s->hash;

	if (!s->changed)
		return false;
	s->changed = false;
	write_services(&s->text, s->live);
	s->size = s->text.len;
	s->hash = hash_bytes(buf_bytes(&s->text));
	if (s->hash == before) {
		buf_deinit(&s->text);
		return false;
	}
	loop_job_submit(s->loop, &s->job, write_file, on_written);
	return true;
}

static void on_timer(struct loop_timer *timer)
{
	struct dns_saved *s = container_of(timer, struct dns_saved, timer);
	const struct closing closing = s->closing;

	s->state = start_write(s) ? WRITING : IDLE;
	if (s->state == WRITING || !closing.has_begun)
		return;
	drop_loaded(s);
	free(s->path);
	free(s);
	closing_end(closing);
}

struct dns_saved *dns_saved_open(struct loop *loop, const char *dir, const struct services *live)
{
	struct dns_saved *s = NEW(struct dns_saved);

	s->loop = loop;
	s->path = mem_printf("%s/names", dir);
	s->live = live;
	loop_timer_init(&s->timer, loop, on_timer);
	load_file(s);
	return s;
}

const struct services *dns_saved_services(const struct dns_saved *s)
{
	return s->loaded != NULL ? s->loaded : s->live;
}

void dns_saved_changed(struct dns_saved *s)
{
	if (!s->live->known)
		return;
	drop_loaded(s);
	s->changed = true;
	schedule_next(s);
}

void dns_saved_close(struct dns_saved *s, void (*closed)(void *data), void *data)
{
	closing_begin(&s->closing, closed, data);
	schedule_next(s);
}
