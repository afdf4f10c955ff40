/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the process of a judgement. It decodes and keeps the objects that it gets, and runs each step
 * on those and the further facts of that step. Any error ends it. [fields: unchecked]
 */
#include <errno.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <unistd.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "health/process/confine.h"
#include "health/process/steps.h"

#define BLOCK_BYTES 65536

struct child {
	struct arena a;
	struct value objects, secrets;
	uint64_t cpu_us; /* When the last step ended. */
	uint8_t block[BLOCK_BYTES];
	struct bytes unread; /* In `block`. */
};

static void require_success(struct err *e)
{
	if (e != NULL)
		health_confine_fail(e->message);
}

static void *read_input(struct child *c, void *to, size_t len)
{
	for (size_t done = 0, part; done < len; done += part) {
		if (c->unread.len == 0) {
			const ssize_t n =
				TEMP_FAILURE_RETRY(read(STDIN_FILENO, c->block, sizeof(c->block)));

			if (n <= 0)
				_exit(0);
			c->unread = BYTES(c->block, (size_t)n);
		}
		part = min(len - done, c->unread.len);
		memcpy((uint8_t *)to + done, c->unread.data, part);
		c->unread = BYTES(c->unread.data + part, c->unread.len - part);
	}
	return to;
}

/* An object that cannot be decoded is left out. */
static void take_object(struct child *c, const struct frame *f, struct bytes key, struct bytes data)
{
	scoped_arena scratch = { 0 };
	struct value object;
	struct type type;
	scoped_err struct err *e = f->type == FRAME_JSON
					   ? json_parse(&scratch, data, &object)
					   : codec_storage_read(&scratch, data, &type, &object);

	if (e != NULL || object.type != VALUE_OBJECT)
		return;
	if (f->index == JUDGEMENT_SECRETS) {
		object = health_describe_secret(&scratch, &object);
		value_set(&c->a, &c->secrets, arena_text(&c->a, key),
			  value_copy_deep(&c->a, &object));
		return;
	}
	if (f->type == FRAME_STORED)
		health_drop_unread_parts(&object);
	json_numbers(&object);
	value_append(&c->a, value_need_list(&c->a, &c->objects, health_lists[f->index].name),
		     value_copy_deep(&c->a, &object));
}

static void add_members(struct arena *a, struct value *facts, const char *name,
			const struct value *from)
{
	for (size_t i = 0; i < value_member_count(from); i++)
		value_set_key(a, value_need_object(a, facts, name),
			      member_key(value_member_at(from, i)),
			      value_member_at(from, i)->value);
}

static void run_step(struct child *c, enum judgement_step step, struct bytes json)
{
	const uint64_t begun_us = c->cpu_us;
	struct frame frame = { FRAME_RESULT };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value facts, reply;

	require_success(json_parse(&a, json, &facts));
	json_numbers(&facts);
	add_members(&a, &facts, "objects", &c->objects);
	add_members(&a, &facts, "secrets", &c->secrets);
	reply = OBJECT_OF(&a, { "result", judgement_step(&a, step, &facts) });
	c->cpu_us = system_thread_cpu_us(pthread_self());
	value_set(&a, &reply, "cpuUs", value_int((int64_t)(c->cpu_us - begun_us)));
	json_write(&out, &reply);
	frame.data_len = (uint32_t)out.len;
	require_success(fd_write(STDIN_FILENO, BYTES(&frame, sizeof(frame))));
	require_success(fd_write(STDIN_FILENO, buf_bytes(&out)));
}

static void serve_frame(struct child *c)
{
	struct frame f = { 0 };
	scoped_free uint8_t *payload = NULL;
	struct bytes data;
	size_t len;

	health_confine_next_frame();
	read_input(c, &f, sizeof(f));
	len = (size_t)f.key_len + f.data_len;
	payload = read_input(c, mem_zalloc(len + 1), len);
	data = BYTES(payload + f.key_len, f.data_len);
	if (f.type == FRAME_LIST && f.index < health_list_count)
		value_need_list(&c->a, &c->objects, health_lists[f.index].name);
	else if ((f.type == FRAME_STORED || f.type == FRAME_JSON) && f.index <= JUDGEMENT_SECRETS)
		take_object(c, &f, BYTES(payload, f.key_len), data);
	else if (f.type == FRAME_STEP && f.index < JUDGEMENT_STEPS)
		run_step(c, f.index, data);
	else
		health_confine_fail("an unknown frame");
}

int health_process_serve(enum health_parent parent)
{
	struct child *c = NEW(struct child);

	c->objects = c->secrets = value_object();
	/* It could not be opened later, and certificates are only parsed. */
	OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
	health_confine_process(parent);
	c->cpu_us = system_thread_cpu_us(pthread_self());
	for (;;)
		serve_frame(c);
}

int health_process_main(char **args)
{
	return health_process_serve(HEALTH_PARENT_MASTER);
}
