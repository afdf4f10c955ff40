/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: records messages in the agent, and replays them in the standby.
 *
 *   pid, start time, messages of the snapshot, appended messages
 *
 * The last message is incomplete if the agent was killed while it appended that one.
 */
#include "agent/edge/journal.h"

#include <signal.h>

#include "agent/edge/process.h"
#include "base/closing.h"

#define APPEND_MIN_BYTES ((size_t)32 * 1024)

struct process_id {
	uint64_t pid, start_time;
};

/* ---- in the agent ---- */

static void write_message(struct buf *out, const struct edge_message *m)
{
	scoped_buf text = { 0 };
	struct bytes bytes;

	edge_message_write(m, &text);
	bytes = buf_bytes(&text);
	fields_bytes(&(struct fields){ .out = out }, &bytes);
}

void edge_snapshot_init(struct edge_snapshot *s, int pid)
{
	const struct process_id id = { (uint64_t)pid, loop_process_start_time(pid) };

	*s = (struct edge_snapshot){ 0 };
	buf_add(&s->text, &id, sizeof(id));
}

void edge_snapshot_add(struct edge_snapshot *s, const struct edge_message *m)
{
	if (edge_type_has_socket(m->type)) {
		if (s->socket_count == ARRAY_SIZE(s->sockets))
			return;
		s->sockets[s->socket_count++] = m->fd;
	}
	write_message(&s->text, m);
}

void edge_journal_replace(struct edge_journal *j, struct edge_snapshot *s)
{
	standby_save(j->standby, buf_bytes(&s->text), s->sockets, s->socket_count);
	j->bytes_left = max(s->text.len, APPEND_MIN_BYTES);
	buf_deinit(&s->text);
}

bool edge_journal_append(struct edge_journal *j, const struct edge_message *m)
{
	scoped_buf text = { 0 };

	if (m->type == EDGE_HEALTH_ANSWER)
		return true;
	if (edge_type_has_socket(m->type) || m->type == EDGE_HEALTH_CLOSE)
		return false;
	write_message(&text, m);
	j->bytes_left -= min(j->bytes_left, text.len);
	return standby_append(j->standby, buf_bytes(&text)) && j->bytes_left > 0;
}

/* ---- in the standby ---- */

struct edge_replay {
	const struct standby_input *input;
	struct bytes messages;
	struct edge_process *process;
	struct edge_part part;
	struct process_id orphan;
	struct loop_timer deadline; /* For its exit. */
	struct closing closing;
};

static void send_messages(const struct edge_replay *r, bool with_socket)
{
	struct bytes rest = r->messages;
	size_t sockets = 0;

	while (rest.len > 0) {
		scoped_arena a = { 0 };
		struct fields f = { .a = &a, .in = rest };
		scoped_err struct err *e = NULL;
		struct bytes text = { 0 };
		struct edge_message m;

		fields_bytes(&f, &text);
		e = edge_message_read(&a, text, EDGE_ANY_TYPE, &m);
		if (e != NULL)
			return;
		rest = f.in;
		if (edge_type_has_socket(m.type) != with_socket)
			continue;
		if (with_socket) {
			ASSERT(sockets < r->input->socket_count);
			m.fd = r->input->sockets[sockets++];
		}
		edge_process_send(r->process, &m);
	}
}

/* The sockets come last, so that no request is answered from an earlier state. */
static void on_start(struct edge_part *part)
{
	const struct edge_replay *r = container_of(part, struct edge_replay, part);

	edge_process_send(r->process, &(struct edge_message){ .type = EDGE_NO_AGENT });
	send_messages(r, false);
	send_messages(r, true);
}

static bool has_orphan(const struct edge_replay *r)
{
	return r->orphan.start_time != 0 &&
	       loop_process_start_time((int)r->orphan.pid) == r->orphan.start_time;
}

static void on_part_closed(void *data)
{
	struct edge_replay *r = data;

	if (closing_release(&r->closing))
		closing_end(r->closing);
}

static void on_deadline(struct loop_timer *timer)
{
	struct edge_replay *r = container_of(timer, struct edge_replay, deadline);

	if (has_orphan(r))
		kill((int)r->orphan.pid, SIGKILL);
	if (r->closing.has_begun)
		on_part_closed(r);
}

struct edge_replay *edge_replay_open(const struct standby_input *input)
{
	struct edge_replay *r = NEW(struct edge_replay);
	struct fields f = { .in = input->state };

	FIELDS_NUMBER(&f, &r->orphan);
	r->input = input;
	r->messages = f.in;
	r->part.on_start = on_start;
	r->process = edge_process_new(&(struct edge_process_config){
		.loop = input->loop, .role = input->role, .title = input->role });
	edge_process_add(r->process, &r->part);
	edge_process_start(r->process);
	loop_timer_init(&r->deadline, input->loop, on_deadline);
	loop_timer_start(&r->deadline, EDGE_EXIT_MS);
	return r;
}

void edge_replay_close(struct edge_replay *r, void (*closed)(void *data), void *data)
{
	closing_begin(&r->closing, closed, data);
	if (loop_timer_active(&r->deadline) && has_orphan(r))
		closing_hold(&r->closing);
	else
		loop_timer_stop(&r->deadline);
	closing_hold(&r->closing);
	edge_process_close(r->process, on_part_closed, r);
}
