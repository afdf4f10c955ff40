/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: HAProxy -> pipe -> tripod-traffic -> totals.
 *
 * The agent holds both ends of the pipe, so it outlasts the processes on either side, but never reads it.
 * HAProxy drops a line if the pipe is full or the agent is gone.
 */
#include "agent/network/traffic/meter.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/edge/process.h"
#include "base/closing.h"

#define PIPE_BYTES (1 << 20) /* The kernel allocates only what is in use. */
#define MINUTE_MS  60000

struct traffic_meter {
	struct setup *setup;
	struct edge_process *edge;
	struct edge_part part;
	int ends[2]; /* -1 = no pipe yet. */
	struct traffic_totals totals;
	struct loop_timer minute;
	struct closing closing;
};

static void on_start(struct edge_part *part)
{
	struct traffic_meter *m = container_of(part, struct traffic_meter, part);

	edge_process_send(m->edge,
			  &(struct edge_message){ .type = EDGE_TRAFFIC_PIPE, .fd = m->ends[0] });
}

static void on_counts(struct edge_part *part, const struct edge_message *message)
{
	struct traffic_meter *m = container_of(part, struct traffic_meter, part);

	traffic_totals_add(&m->totals, &message->traffic);
}

static void on_minute(struct loop_timer *timer)
{
	struct traffic_meter *m = container_of(timer, struct traffic_meter, minute);

	traffic_totals_next_minute(&m->totals);
	loop_timer_start(timer, MINUTE_MS);
}

struct traffic_meter *traffic_meter_new(struct loop *loop, struct setup *setup)
{
	const struct edge_process_config config = { .loop = loop,
						    .setup = setup,
						    .role = EDGE_TRAFFIC,
						    .title = "process that counts requests" };
	struct traffic_meter *m = NEW(struct traffic_meter);

	m->setup = setup;
	m->ends[0] = m->ends[1] = -1;
	m->edge = edge_process_new(&config);
	m->part = (struct edge_part){ .on_start = on_start,
				      .accepts = EDGE_TYPE(EDGE_TRAFFIC_COUNTS),
				      .on_message = on_counts };
	edge_process_add(m->edge, &m->part);
	loop_timer_init(&m->minute, loop, on_minute);
	return m;
}

static struct err *start_counting(struct traffic_meter *m)
{
	if (pipe2(m->ends, O_CLOEXEC | O_NONBLOCK) != 0)
		return err_errno(errno, "cannot create a pipe");
	(void)fcntl(m->ends[0], F_SETPIPE_SZ,
		    PIPE_BYTES); /* A smaller one only overflows sooner. */
	edge_process_start(m->edge);
	loop_timer_start(&m->minute, MINUTE_MS);
	return NULL;
}

int traffic_meter_pipe(struct traffic_meter *m)
{
	scoped_err struct err *e = m->ends[1] < 0 ? start_counting(m) : NULL;

	setup_report_error(m->setup, "log of the proxy", e);
	return m->ends[1];
}

const struct traffic_totals *traffic_meter_totals(const struct traffic_meter *m)
{
	return &m->totals;
}

static void on_edge_closed(void *data)
{
	struct traffic_meter *m = data;
	const struct closing closing = m->closing;

	fd_cleanup(&m->ends[0]);
	fd_cleanup(&m->ends[1]);
	traffic_totals_deinit(&m->totals);
	free(m);
	closing_end(closing);
}

void traffic_meter_close(struct traffic_meter *m, void (*closed)(void *data), void *data)
{
	closing_begin(&m->closing, closed, data);
	loop_timer_stop(&m->minute);
	edge_process_close(m->edge, on_edge_closed, m);
}
