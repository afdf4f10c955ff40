/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the simulated event loop. A seed determines time, the order of ready callbacks and the
 * duration of jobs. The same seed gives the same run, callback by callback.
 *
 * All future events of a world are in one heap. The key is (virtual microsecond << 16 | 16 random
 * bits), so events at the same time run in random order. Where the contract guarantees an order, an
 * event gets a key after its predecessor's: posts from one source (a loop, a worker, or the
 * outside) to one loop, and jobs of one worker. A loop has one event for its earliest timer and one
 * for the laters of its turn.
 *
 * Normal path: world_step takes the first event, advances the clock and runs it. world_loop_kill
 * removes every event of that loop; events of other loops remain, also those that it has posted to
 * them, like packets that a machine has already sent.
 *
 * One thread. Nothing here reads a clock or the kernel's generator.
 */
#include <assert.h>

#include "base/array.h"
#include "net/loop/loop_impl.h"
#include "net/loop/loop_world.h"

#define KEY_ORDER_BITS 16
#define WALL_BASE_MS   INT64_C(1767225600000) /* 2026-01-01T00:00:00Z is virtual time 0. */
enum { SOURCE_OUTSIDE, SOURCE_POOL, SOURCE_FIRST };

struct event;
struct world {
	uint64_t now_us;
	struct rng rng;
	struct heap events;
	struct list loops;
	size_t source_count; /* Loops and workers are numbered as sources of posts. */
	size_t source;       /* The running source. */
	struct loop_virtual *current;
	uint32_t job_ms_max;
	uint32_t post_us_max;
};

struct event {
	struct heap_node node;
	struct list link;                                  /* In loop_virtual.events or alone. */
	void (*run)(struct world *w, struct event *event); /* Owns the event. */
	struct loop_virtual *loop;                         /* NULL: world_at. */
};

struct loop_virtual {
	struct loop base;
	struct world *world;
	struct list link;
	struct list events; /* All that would call into this loop; timer and turn events only while
			       they are in the heap. */
	size_t source;
	uint64_t *last_keys; /* By source: key of its last post to this loop. */
	size_t last_key_count;
	struct event timer;
	struct event turn;
	bool stopped;
	uint32_t job_ms_max; /* 0: the world's. */
	uint64_t paused_until_us;
};

struct worker_virtual {
	struct worker base;
	size_t source;
	uint64_t last_key; /* When its last job will have been done. */
};

struct post_event {
	struct event event;
	struct loop_post *post;
};

struct job_event {
	struct event event;
	struct loop_job *job;
	size_t source;
};

struct at_event {
	struct event event;
	void (*fn)(void *data);
	void *data;
};

static const struct loop_impl virtual_impl;

static struct loop_virtual *virtual_of(const struct loop *loop)
{
	ASSERT(loop->impl == &virtual_impl);
	return container_of(loop, struct loop_virtual, base);
}

/* ---- events ---- */

static uint64_t key_at(struct world *w, uint64_t us)
{
	uint64_t order = rng_below(&w->rng, UINT64_C(1) << KEY_ORDER_BITS);

	us = max(us, w->now_us);
	return min(us, UINT64_MAX >> KEY_ORDER_BITS) << KEY_ORDER_BITS | order;
}

static void event_init(struct event *event, struct loop_virtual *loop,
		       void (*run)(struct world *w, struct event *event))
{
	event->node = (struct heap_node)HEAP_NODE_INIT;
	list_init(&event->link);
	event->loop = loop;
	event->run = run;
}

static void event_push(struct world *w, struct event *event, uint64_t key)
{
	heap_push(&w->events, &event->node, key);
	if (event->loop != NULL)
		list_push_back(&event->loop->events, &event->link);
}

static void event_unlink(struct world *w, struct event *event)
{
	if (!heap_contains(&event->node))
		return;
	heap_remove(&w->events, &event->node);
	list_remove(&event->link);
}

static bool event_is_embedded(const struct event *event)
{
	return event->loop != NULL && (event == &event->loop->timer || event == &event->loop->turn);
}

static uint64_t draw_post_us(struct world *w)
{
	return rng_range(&w->rng, 0, w->post_us_max);
}

/* ---- running a callback ---- */
static void enter_source(struct world *w, struct loop_virtual *loop, size_t source)
{
	w->current = loop;
	w->source = source;
}

static void leave_source(struct world *w)
{
	enter_source(w, NULL, SOURCE_OUTSIDE);
}

bool world_step(struct world *w)
{
	struct heap_node *min = heap_min(&w->events);
	struct event *event;

	if (min == NULL)
		return false;
	ASSERT(w->current == NULL); /* No stepping from inside a callback. */
	event = container_of(min, struct event, node);
	w->now_us = max(w->now_us, min->key >> KEY_ORDER_BITS);
	event_unlink(w, event);
	event->run(w, event);
	return true;
}

uint64_t world_next_ms(const struct world *w)
{
	const struct heap_node *min = heap_min(&w->events);

	return min == NULL ? UINT64_MAX : ((min->key >> KEY_ORDER_BITS) + 999) / 1000;
}

void world_run_until(struct world *w, uint64_t time_ms)
{
	struct heap_node *min;

	while ((min = heap_min(&w->events)) != NULL && min->key >> KEY_ORDER_BITS <= time_ms * 1000)
		world_step(w);
	w->now_us = max(w->now_us, time_ms * 1000);
}

/* Timers: one event for the earliest of the loop. */

static uint64_t due_us(const struct loop_virtual *loop, uint64_t us)
{
	return max(us, loop->paused_until_us);
}

static void timer_arm(struct loop_virtual *loop)
{
	struct world *w = loop->world;
	uint64_t next_ms = loop_next_timer_ms(&loop->base);

	event_unlink(w, &loop->timer);
	if (next_ms <= UINT64_MAX / 1000)
		event_push(w, &loop->timer, key_at(w, due_us(loop, next_ms * 1000)));
}

static void timer_event_run(struct world *w, struct event *event)
{
	struct loop_virtual *loop = event->loop;

	enter_source(w, loop, loop->source);
	loop_timer_run_one(&loop->base, w->now_us / 1000, UINT64_MAX);
	leave_source(w);
	if (!loop->base.dead)
		timer_arm(loop);
}

static void virtual_timers_changed(struct loop *base)
{
	struct loop_virtual *loop = virtual_of(base);
	const struct event *armed = &loop->timer;

	/* An armed event that still fits keeps its place. */
	if (heap_contains(&armed->node) &&
	    armed->node.key >> KEY_ORDER_BITS == due_us(loop, loop_next_timer_ms(base) * 1000))
		return;
	timer_arm(loop);
}

/* Laters: the end of the turn. */

static void virtual_laters_changed(struct loop *base)
{
	struct loop_virtual *loop = virtual_of(base);
	struct world *w = loop->world;

	if (heap_contains(&loop->turn.node))
		return;
	event_push(w, &loop->turn,
		   key_at(w, due_us(loop, w->now_us + rng_range(&w->rng, 0, w->post_us_max / 4))));
}

static void turn_event_run(struct world *w, struct event *event)
{
	struct loop_virtual *loop = event->loop;

	enter_source(w, loop, loop->source);
	loop_laters_run(&loop->base);
	leave_source(w);
	/* Callbacks queued by these callbacks ran too, up to the limit of rounds; the rest runs in
	 * another event. */
	if (list_empty(&loop->base.laters))
		event_unlink(w, event);
}

/* ---- posts ---- */

static void post_event_run(struct world *w, struct event *event)
{
	struct post_event *pe = container_of(event, struct post_event, event);
	struct loop_virtual *loop = event->loop;
	struct loop_post *post = pe->post;

	free(pe);
	enter_source(w, loop, loop->source);
	loop_post_run(post);
	leave_source(w);
}

static uint64_t *last_key(struct loop_virtual *loop, size_t source)
{
	if (source >= loop->last_key_count) {
		size_t count = loop->world->source_count;

		ARRAY_RESIZE(loop->last_keys, count);
		memset(loop->last_keys + loop->last_key_count, 0,
		       (count - loop->last_key_count) * sizeof(uint64_t));
		loop->last_key_count = count;
	}
	return &loop->last_keys[source];
}

static void virtual_post(struct loop *base, struct loop_post *post)
{
	struct loop_virtual *loop = virtual_of(base);
	struct world *w = loop->world;
	struct post_event *pe;
	uint64_t *last;
	uint64_t key;

	if (base->dead)
		return;
	key = key_at(w, due_us(loop, w->now_us + draw_post_us(w)));
	last = last_key(loop, w->source);
	/* Behind its predecessor, with a gap in which another source's may come. */
	key = max(key, *last + 1 + rng_below(&w->rng, UINT64_C(1) << KEY_ORDER_BITS));
	*last = key;
	pe = NEW(struct post_event);
	pe->post = post;
	event_init(&pe->event, loop, post_event_run);
	event_push(w, &pe->event, key);
}

/* ---- jobs ---- */

static void job_event_run(struct world *w, struct event *event)
{
	struct job_event *je = container_of(event, struct job_event, event);
	struct loop_job *job = je->job;

	enter_source(w, NULL, je->source);
	free(je);
	job->work(job);
	loop_post(job->home, &job->post, loop_job_finish);
	leave_source(w);
}

static void job_push(struct world *w, struct loop_job *job, size_t source, uint64_t key)
{
	struct job_event *je = NEW(struct job_event);

	je->job = job;
	je->source = source;
	event_init(&je->event, virtual_of(job->home), job_event_run);
	event_push(w, &je->event, key);
}

static uint64_t draw_job_us(const struct loop_virtual *home)
{
	struct world *w = home->world;
	uint64_t max_ms = home->job_ms_max > 0 ? home->job_ms_max : w->job_ms_max;

	return rng_range(&w->rng, 0, max_ms * 1000);
}

static void worker_virtual_submit(struct worker *base, struct loop_job *job)
{
	struct worker_virtual *worker = container_of(base, struct worker_virtual, base);
	struct world *w = virtual_of(base->home)->world;
	uint64_t start_us = max(w->now_us, worker->last_key >> KEY_ORDER_BITS);
	uint64_t key;

	if (base->home->dead)
		return;
	key = key_at(w, start_us + draw_job_us(virtual_of(base->home)));
	key = max(key, worker->last_key + 1);
	worker->last_key = key;
	job_push(w, job, worker->source, key);
}

static void worker_virtual_free(struct worker *base)
{
	free(container_of(base, struct worker_virtual, base));
}

static const struct worker_impl worker_virtual_impl = {
	.submit = worker_virtual_submit,
	.free = worker_virtual_free,
};

static struct worker *virtual_worker_new(struct loop *home, const char *name, int nice)
{
	struct worker_virtual *worker = NEW(struct worker_virtual);

	worker->base.impl = &worker_virtual_impl;
	worker->base.home = home;
	worker->source = virtual_of(home)->world->source_count++;
	return &worker->base;
}

static void virtual_pool_submit(struct loop *home, struct loop_job *job)
{
	struct world *w = virtual_of(home)->world;

	if (!home->dead)
		job_push(w, job, SOURCE_POOL, key_at(w, w->now_us + draw_job_us(virtual_of(home))));
}

/* ---- clocks and the rest of the table ---- */

static uint64_t virtual_now_ms(const struct loop *loop)
{
	return virtual_of(loop)->world->now_us / 1000;
}

static uint64_t virtual_now_us(const struct loop *loop)
{
	return virtual_of(loop)->world->now_us;
}

static int64_t virtual_wall_ms(const struct loop *loop)
{
	return WALL_BASE_MS + (int64_t)virtual_now_ms(loop);
}

static bool virtual_is_current(const struct loop *base)
{
	const struct loop_virtual *loop = virtual_of(base);

	return loop->world->current == loop;
}

/* The test may access a loop between two steps; callbacks of other loops and jobs may not. */
static bool virtual_may_touch(const struct loop *base)
{
	const struct loop_virtual *loop = virtual_of(base);

	return loop->world->current == loop || loop->world->source == SOURCE_OUTSIDE;
}

static void virtual_run(struct loop *base)
{
	struct loop_virtual *loop = virtual_of(base);

	while (!loop->stopped && world_step(loop->world))
		;
	loop->stopped = false;
}

static void virtual_stop(struct loop *base)
{
	virtual_of(base)->stopped = true;
}

static void virtual_thread(struct loop *base)
{
	/* The world runs it. */
}

/* Drops everything pending on the loop. Timers, laters and posts belong to their owners. */
static void drop_all(struct loop_virtual *loop)
{
	struct loop *base = &loop->base;
	struct list *link;

	while ((link = list_first(&loop->events)) != NULL) {
		struct event *event = container_of(link, struct event, link);

		event_unlink(loop->world, event);
		if (!event_is_embedded(event))
			free(event); /* Post and job events begin with the event. */
	}
	while (heap_pop(&base->timers) != NULL)
		;
	list_splice_back(&base->laters, &base->laters_running);
	while ((link = list_pop_front(&base->laters)) != NULL)
		container_of(link, struct loop_later, link)->pending = false;
}

static_assert(offsetof(struct post_event, event) == 0 && offsetof(struct job_event, event) == 0 &&
		      offsetof(struct at_event, event) == 0,
	      "an event is freed by its address");

void world_loop_kill(struct loop *base)
{
	struct loop_virtual *loop = virtual_of(base);

	base->dead = true;
	drop_all(loop);
}

static void loop_virtual_end(struct loop_virtual *loop)
{
	ASSERT(loop->world->current != loop);
	list_remove(&loop->link);
	loop_base_deinit(&loop->base);
	free(loop->last_keys);
	free(loop);
}

static void virtual_free(struct loop *base)
{
	struct loop_virtual *loop = virtual_of(base);

	ASSERT(list_empty(&loop->events));
	loop_virtual_end(loop);
}

static const struct loop_impl virtual_impl = {
	.now_ms = virtual_now_ms,
	.now_us = virtual_now_us,
	.wall_ms = virtual_wall_ms,
	.is_current = virtual_is_current,
	.may_touch = virtual_may_touch,
	.timers_changed = virtual_timers_changed,
	.laters_changed = virtual_laters_changed,
	.post = virtual_post,
	.worker_new = virtual_worker_new,
	.pool_submit = virtual_pool_submit,
	.run = virtual_run,
	.stop = virtual_stop,
	.thread_start = virtual_thread,
	.thread_join = virtual_thread,
	.free = virtual_free,
};

/* ---- the world ---- */

struct world *world_new(uint64_t seed)
{
	struct world *w = NEW(struct world);

	rng_seed(&w->rng, seed);
	list_init(&w->loops);
	w->source_count = SOURCE_FIRST;
	w->job_ms_max = 2;
	w->post_us_max = 200;
	return w;
}

struct loop *world_loop_new(struct world *w, const char *name)
{
	struct loop_virtual *loop = NEW(struct loop_virtual);

	loop_base_init(&loop->base, &virtual_impl, name, rng_u64(&w->rng));
	loop->world = w;
	list_init(&loop->events);
	list_push_back(&w->loops, &loop->link);
	loop->source = w->source_count++;
	event_init(&loop->timer, loop, timer_event_run);
	event_init(&loop->turn, loop, turn_event_run);
	return &loop->base;
}

void world_free(struct world *w)
{
	struct list *link;
	struct heap_node *node;

	if (w == NULL)
		return;
	while ((link = list_first(&w->loops)) != NULL) {
		struct loop_virtual *loop = container_of(link, struct loop_virtual, link);

		drop_all(loop);
		loop_virtual_end(loop);
	}
	while ((node = heap_pop(&w->events)) != NULL) /* world_at */
		free(container_of(node, struct event, node));
	heap_deinit(&w->events);
	free(w);
}

uint64_t world_now_ms(const struct world *w)
{
	return w->now_us / 1000;
}

struct rng *world_rng(struct world *w)
{
	return &w->rng;
}

void world_set_delays(struct world *w, uint32_t job_ms_max, uint32_t post_us_max)
{
	w->job_ms_max = job_ms_max;
	w->post_us_max = post_us_max;
}

void world_loop_set_job_delay(struct loop *loop, uint32_t job_ms_max)
{
	virtual_of(loop)->job_ms_max = job_ms_max;
}

void world_loop_pause(struct loop *base, uint64_t ms)
{
	struct loop_virtual *loop = virtual_of(base);
	uint64_t shift = (ms * 1000) << KEY_ORDER_BITS;
	struct world *w = loop->world;
	struct list events, *link;

	loop->paused_until_us = w->now_us + ms * 1000;
	for (size_t i = 0; i < loop->last_key_count; i++)
		loop->last_keys[i] += shift;
	list_init(&events);
	list_splice_back(&events, &loop->events);
	while ((link = list_first(&events)) != NULL) {
		struct event *event = container_of(link, struct event, link);
		uint64_t key = event->node.key;

		event_unlink(w, event);
		if (event->run == post_event_run)
			key += shift;
		else if (event_is_embedded(event))
			key = max(key, key_at(w, loop->paused_until_us));
		event_push(w, event, key);
	}
}

static void at_event_run(struct world *w, struct event *event)
{
	struct at_event *at = container_of(event, struct at_event, event);
	void (*fn)(void *data) = at->fn;
	void *data = at->data;

	free(at);
	fn(data);
}

void world_at(struct world *w, uint64_t time_ms, void (*fn)(void *data), void *data)
{
	struct at_event *at = NEW(struct at_event);

	at->fn = fn;
	at->data = data;
	event_init(&at->event, NULL, at_event_run);
	event_push(w, &at->event, key_at(w, time_ms * 1000));
}
