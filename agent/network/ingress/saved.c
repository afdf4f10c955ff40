/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: supervises HAProxy in the standby. A start that fails is repeated. Requests are not counted,
 * since only an agent reads the log.
 */
#include "agent/network/ingress/saved.h"

#include <errno.h>
#include <fcntl.h>

#include "agent/network/ingress/haproxy.h"
#include "base/closing.h"
#include "base/fields.h"
#include "base/log.h"

#define LOG_COMPONENT "standby"
#define INSPECT_MS    2000
#define SOON_MS       50

struct ingress_saved {
	enum { WATCHING, STARTING } state;
	struct bytes text;
	struct arena arena; /* Has the files while STARTING. */
	struct haproxy *haproxy;
	struct loop_timer timer;
	struct closing closing;
};

static void describe_files(struct fields *f, struct ingress_file **files, size_t *count)
{
	FIELDS_ARRAY(f, *files, *count, SIZE_MAX);
	for (size_t i = 0; i < *count; i++) {
		fields_text(f, &(*files)[i].name);
		fields_bytes(f, &(*files)[i].content);
	}
}

void ingress_saved_write(struct standby *standby, struct ingress_file *files, size_t count)
{
	scoped_buf text = { 0 };

	describe_files(&(struct fields){ .out = &text }, &files, &count);
	standby_save(standby, buf_bytes(&text), NULL, 0);
}

static void on_timer(struct loop_timer *timer)
{
	struct ingress_saved *s = container_of(timer, struct ingress_saved, timer);
	struct fields f = { .a = &s->arena, .in = s->text };
	struct ingress_file *files = NULL;
	size_t count = 0;

	if (ingress_haproxy_adopt(s->haproxy)) {
		ingress_haproxy_continue(s->haproxy);
		loop_timer_start(timer, INSPECT_MS);
		return;
	}
	describe_files(&f, &files, &count);
	ASSERT(!f.failed);
	log_warn("no haproxy runs; starting one with the last known state");
	s->state = STARTING;
	ingress_haproxy_restore(s->haproxy, files, count);
}

static void on_done(void *data, const struct err *err)
{
	struct ingress_saved *s = data;

	s->state = WATCHING;
	arena_reset(&s->arena);
	if (err != NULL)
		log_warn("cannot start haproxy", LOG_ERR(err));
	if (s->closing.has_begun)
		closing_end(s->closing);
	else
		loop_timer_start(&s->timer, INSPECT_MS);
}

static void on_end(void *data)
{
	struct ingress_saved *s = data;

	loop_timer_start(&s->timer, SOON_MS);
}

struct err *ingress_saved_serve(const struct standby_input *input, struct ingress_saved **ret)
{
	scoped_free char *program = ingress_haproxy_find();
	struct ingress_saved *s;
	int null;

	if (program == NULL)
		return err_new(ERR_NOT_FOUND, "there is no program haproxy");
	null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	if (null < 0)
		return err_errno(errno, "cannot open /dev/null");
	s = NEW(struct ingress_saved);
	s->text = input->state;
	s->haproxy = ingress_haproxy_new(&(struct haproxy_config){ .loop = input->loop,
								   .dir = input->dir,
								   .on_done = on_done,
								   .on_end = on_end,
								   .data = s });
	ingress_haproxy_set_log(s->haproxy, null);
	loop_timer_init(&s->timer, input->loop, on_timer);
	loop_timer_start(&s->timer, 0);
	*ret = s;
	return NULL;
}

/* A start must end first, since it deletes the private keys from the disk. */
void ingress_saved_close(struct ingress_saved *s, void (*closed)(void *data), void *data)
{
	closing_begin(&s->closing, closed, data);
	if (s->state == WATCHING)
		closing_end(s->closing);
}
