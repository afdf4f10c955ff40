/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see resets.h.
 *
 * A client accepts a reset only with the exact sequence number, which the kernel of this node does not
 * tell. So the client gets a SYN in the server's name, and the ACK with which it answers has the number.
 *
 *   IDLE -> LISTING -> CHALLENGING -> FORGETTING -> IDLE, or LISTING if there may be more
 *           (worker)   (3 rounds)     (worker)
 *
 * At the end the connections are deleted from conntrack. The next segment of a client that has missed
 * all this thus goes to another endpoint, which resets it.
 */
#include "agent/network/reach/resets.h"

#include "agent/network/reach/segment_socket.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/metrics.h"

METRIC_COUNTER(connections_reset, "tripod_proxy_connections_reset_total",
	       "TCP connections that were reset because their server's machine is lost");

#define LOG_COMPONENT "network"
#define BATCH_MAX     16384
#define ROUNDS        3
#define ROUND_MS      600 /* Linux answers one challenge of a connection in 500 ms. */
/* Keeps the answers below the rate that nftables reports, and a turn of the loop short. */
#define BURST    64
#define BURST_MS 10

enum resets_state { RESETS_IDLE, RESETS_LISTING, RESETS_CHALLENGING, RESETS_FORGETTING };

struct resets {
	struct resets_config config;
	enum resets_state state;
	struct buf lost;    /* Of struct cidr. */
	bool is_outdated;   /* `lost` was set after the listing had begun, or that was cut short. */
	struct buf listing; /* The worker's copy of `lost`. */
	struct tracked_connection *batch;
	size_t count;
	struct map open; /* By ends: those of the batch that have not been reset. */
	unsigned round;
	size_t next; /* In the batch, for this round. */
	struct loop_timer timer;
	struct loop_job job;
	struct loop_later later;
	struct closing closing;
};

static void list_if_outdated(struct resets *r);

static bool is_doomed(const struct resets *r, const struct tracked_connection *c)
{
	return r->config.is_doomed(r->config.data, c);
}

static void finish_close(struct loop_later *later)
{
	struct resets *r = container_of(later, struct resets, later);
	const struct closing closing = r->closing;

	buf_deinit(&r->lost);
	buf_deinit(&r->listing);
	map_deinit(&r->open);
	free(r->batch);
	free(r);
	closing_end(closing);
}

static void become_idle(struct resets *r)
{
	r->state = RESETS_IDLE;
	free(r->batch);
	r->batch = NULL;
	r->count = 0;
	if (r->closing.has_begun)
		loop_later(r->config.loop, &r->later, finish_close);
	else
		list_if_outdated(r);
}

static void forget_batch(struct loop_job *job)
{
	const struct resets *r = container_of(job, struct resets, job);

	conntrack_delete_connections(r->batch, r->count);
}

static void on_forgotten(struct loop_job *job)
{
	become_idle(container_of(job, struct resets, job));
}

static void keep_doomed(struct resets *r)
{
	size_t kept = 0;

	for (size_t i = 0; i < r->count; i++)
		if (is_doomed(r, &r->batch[i]))
			r->batch[kept++] = r->batch[i];
	r->count = kept;
}

static void end_rounds(struct resets *r)
{
	log_info("connections to lost machines were reset",
		 LOG_UINT("connections", r->count - r->open.count),
		 LOG_UINT("left", r->open.count));
	map_deinit(&r->open);
	r->open = (struct map){ 0 };
	keep_doomed(r);
	r->state = RESETS_FORGETTING;
	worker_submit(r->config.worker, &r->job, forget_batch, on_forgotten);
}

static struct bytes get_key(const struct tcp_ends *ends)
{
	return BYTES(ends, sizeof(*ends));
}

/* A client that cannot be reached is left to the deletion at the end. */
static void challenge_clients(struct resets *r)
{
	for (size_t sent = 0; r->next < r->count && sent < BURST; r->next++) {
		const struct tracked_connection *c = &r->batch[r->next];
		const struct tcp_ends to_client = tcp_ends_reverse(&c->ends);

		if (map_get(&r->open, get_key(&c->ends)) == NULL || !is_doomed(r, c))
			continue;
		err_free(segment_challenge(&to_client, 0));
		sent++;
	}
}

static void on_timer(struct loop_timer *timer)
{
	struct resets *r = container_of(timer, struct resets, timer);

	if (r->round == ROUNDS || r->open.count == 0) {
		end_rounds(r);
		return;
	}
	challenge_clients(r);
	if (r->next < r->count) {
		loop_timer_start(timer, BURST_MS);
		return;
	}
	r->round++;
	r->next = 0;
	loop_timer_start(timer, ROUND_MS);
}

void resets_note_segment(struct resets *r, const struct segment *s)
{
	const struct tracked_connection *c = map_get(&r->open, get_key(&s->ends));
	const struct segment reset = { .ends = tcp_ends_reverse(&s->ends),
				       .sequence = s->acknowledgment,
				       .flags = SEGMENT_RST };
	scoped_err struct err *e = NULL;

	if (c == NULL || !is_doomed(r, c))
		return;
	e = segment_send(&reset);
	if (e != NULL)
		return;
	map_remove(&r->open, get_key(&s->ends));
	metric_add(&connections_reset, 1);
}

static void list_batch(struct loop_job *job)
{
	struct resets *r = container_of(job, struct resets, job);

	r->batch = mem_alloc(BATCH_MAX * sizeof(*r->batch));
	r->count = conntrack_list_connections((const struct cidr *)r->listing.data,
					      r->listing.len / sizeof(struct cidr), r->batch,
					      BATCH_MAX);
}

static void on_listed(struct loop_job *job)
{
	struct resets *r = container_of(job, struct resets, job);
	const bool is_full = r->count == BATCH_MAX;

	if (!r->closing.has_begun)
		keep_doomed(r);
	if (r->closing.has_begun || r->count == 0) {
		become_idle(r);
		return;
	}
	r->is_outdated |= is_full;
	for (size_t i = 0; i < r->count; i++)
		map_set(&r->open, get_key(&r->batch[i].ends), &r->batch[i]);
	r->state = RESETS_CHALLENGING;
	r->round = 0;
	r->next = 0;
	loop_timer_start(&r->timer, 0);
}

static void list_if_outdated(struct resets *r)
{
	if (r->state != RESETS_IDLE || !r->is_outdated)
		return;
	r->is_outdated = false;
	buf_reset(&r->listing);
	buf_add(&r->listing, r->lost.data, r->lost.len);
	r->state = RESETS_LISTING;
	worker_submit(r->config.worker, &r->job, list_batch, on_listed);
}

void resets_start(struct resets *r, const struct cidr *lost, size_t count)
{
	buf_reset(&r->lost);
	buf_add(&r->lost, lost, count * sizeof(*lost));
	r->is_outdated = count > 0;
	list_if_outdated(r);
}

struct resets *resets_open(const struct resets_config *config)
{
	struct resets *r = NEW(struct resets);

	r->config = *config;
	loop_timer_init(&r->timer, config->loop, on_timer);
	return r;
}

void resets_close(struct resets *r, void (*closed)(void *data), void *data)
{
	closing_begin(&r->closing, closed, data);
	loop_timer_stop(&r->timer);
	if (r->state == RESETS_IDLE || r->state == RESETS_CHALLENGING)
		loop_later(r->config.loop, &r->later, finish_close);
}
