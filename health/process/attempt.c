/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one attempt at a step: start the process -> send the objects that it lacks -> send the facts ->
 * read the answer. The process limits its own CPU time; the deadline is for one that does not run.
 * [fields: unchecked]
 */
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#include "api/machinery/codec/json.h"
#include "base/os/system_clock.h"
#include "health/examine/plan.h"
#include "health/process/coverage.h"
#include "health/process/judgement.h"

#define ATTEMPT_MS   120000
#define POLL_MS      100
#define BATCH_BYTES  65536
#define ANSWER_BYTES ((size_t)16 << 20)

struct attempt {
	struct judgement *j;
	uint64_t end_ms;
	struct buf out;
};

struct bytes judgement_owner(const struct judgement_input *input)
{
	const uint8_t *slash =
		input->key.len > 0 ? memchr(input->key.data, '/', input->key.len) : NULL;
	const struct health_list *list =
		input->list < health_list_count ? &health_lists[input->list] : NULL;

	if (slash == NULL || (list != NULL && list->only != NULL))
		return BYTES("", 0);
	/* The checks of nodes need this Service. */
	if (list != NULL && bytes_eq_str(input->key, HEALTH_API_SERVICE) &&
	    (strcmp(list->name, "services") == 0 || strcmp(list->name, "endpointslices") == 0))
		return BYTES("", 0);
	return BYTES(input->key.data, (size_t)(slash - input->key.data));
}

/* `direction`: POLLIN or POLLOUT. */
static struct err *transfer_bytes(const struct attempt *t, short direction, void *data, size_t len)
{
	const int fd = t->j->process.socket, flags = MSG_DONTWAIT | MSG_NOSIGNAL;

	for (size_t done = 0; done < len;) {
		uint8_t *at = (uint8_t *)data + done;
		const ssize_t n = direction == POLLIN ? recv(fd, at, len - done, flags)
						      : send(fd, at, len - done, flags);

		if (n > 0)
			done += (size_t)n;
		else if (n == 0 || (errno != EAGAIN && errno != EINTR))
			return err_new(ERR_CLOSED, "the process was killed");
		else if (t->j->abandon != NULL && atomic_load(t->j->abandon))
			return err_new(ERR_CANCELED, "the master stops");
		else if (system_monotonic_ms() >= t->end_ms)
			return err_new(ERR_TIMEOUT, "the process does not answer");
		else
			poll(&(struct pollfd){ fd, direction }, 1, POLL_MS);
	}
	return NULL;
}

static struct err *send_frame(struct attempt *t, const struct judgement_input *in)
{
	const struct frame frame = { in->type, (uint32_t)in->list, (uint32_t)in->key.len,
				     (uint32_t)in->data.len };

	buf_add(&t->out, &frame, sizeof(frame));
	buf_add(&t->out, in->key.data, in->key.len);
	buf_add(&t->out, in->data.data, in->data.len);
	if (in->type != FRAME_STEP && t->out.len < BATCH_BYTES)
		return NULL;
	TRY(transfer_bytes(t, POLLOUT, t->out.data, t->out.len));
	t->out.len = 0;
	return NULL;
}

static struct err *send_step(struct attempt *t, enum judgement_step step, const struct value *facts)
{
	struct judgement *j = t->j;
	scoped_arena a = { 0 };
	scoped_buf json = { 0 };
	struct value others = value_copy_shallow(&a, facts), *lists = value_get(&others, "objects");

	for (; j->sent_count < j->input_count; j->sent_count++)
		if (!unjudged_has_namespace(&j->unjudged,
					    judgement_owner(&j->inputs[j->sent_count])))
			TRY(send_frame(t, &j->inputs[j->sent_count]));
	if (lists != NULL) {
		*lists = value_copy_shallow(&a, lists);
		for (size_t i = 0; i < health_list_count; i++)
			value_remove(lists, health_lists[i].name);
	}
	value_set(&a, &others, "unjudged", j->unjudged);
	json_write(&json, &others);
	return send_frame(t,
			  &(struct judgement_input){ FRAME_STEP, step, .data = buf_bytes(&json) });
}

static struct err *read_answer(const struct attempt *t, struct value *ret, const char **ret_object)
{
	scoped_free uint8_t *payload = NULL;
	struct arena *a = t->j->a;
	struct frame f = { 0 };
	struct value reply;
	struct bytes data;
	size_t len;

	TRY(transfer_bytes(t, POLLIN, &f, sizeof(f)));
	len = (size_t)f.key_len + f.data_len;
	if (len > ANSWER_BYTES)
		return err_new(ERR_TOO_LARGE, "the result has more than %zu MiB",
			       ANSWER_BYTES >> 20);
	payload = mem_alloc(len);
	TRY(transfer_bytes(t, POLLIN, payload, len));
	data = BYTES(payload + f.key_len, f.data_len);
	if (f.type != FRAME_RESULT) {
		*ret_object = arena_text(a, BYTES(payload, f.key_len));
		return err_new(ERR_INTERNAL, "%.*s", BYTES_ARGS(data));
	}
	TRY(json_parse(a, data, &reply));
	json_numbers(&reply);
	if (value_get(&reply, "result") == NULL)
		return err_new(ERR_CORRUPT, "the answer has no result");
	t->j->cpu_us += (uint64_t)value_integer(value_get(&reply, "cpuUs"));
	*ret = *value_get(&reply, "result");
	return NULL;
}

bool judgement_attempt(struct judgement *j, enum judgement_step step, const struct value *facts,
		       struct value *ret, struct judgement_fault *ret_fault)
{
	const uint64_t begun_ms = system_monotonic_ms();
	struct attempt t = { j, begun_ms + ATTEMPT_MS };
	scoped_err struct err *e = NULL;
	const char *object = NULL;

	if (j->process.pid == 0)
		e = j->abandon != NULL ? health_process_spawn(&j->process)
				       : health_process_fork(&j->process);
	if (e == NULL) {
		/* If sending fails, so does reading, but perhaps with the cause. */
		err_free(send_step(&t, step, facts));
		buf_deinit(&t.out);
		e = read_answer(&t, ret, &object);
	}
	if (e == NULL)
		return true;
	*ret_fault = (struct judgement_fault){ arena_strdup(j->a, e->message), object,
					       system_monotonic_ms() - begun_ms };
	judgement_end(j);
	return false;
}

void judgement_end(struct judgement *j)
{
	health_process_end(&j->process);
	j->sent_count = 0;
}
