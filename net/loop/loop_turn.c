/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: shared by the libuv loop and the simulated one: the timer heap, the list of laters, and
 * the functions of net/loop/loop.h that call the implementation.
 *
 * Timers are in one heap and are not uv_timers: a timer is 40 bytes inside its owner, starting and
 * stopping need no library call, and both kinds of loop run timers with equal deadlines in the
 * order in which they were started.
 *
 * A turn: I/O callbacks and posts, then due timers, then laters until none is left (a later may
 * queue another, for example a group commit that queues a flush), then the loop blocks. The number
 * of rounds is bounded, so that a later that always queues itself does not starve I/O.
 */
#include <stdio.h>

#include "base/crash/owner.h"
#include "net/loop/loop_impl.h"

#define LATER_ROUNDS 16

void loop_base_init(struct loop *loop, const struct loop_impl *impl, const char *name,
		    uint64_t seed)
{
	loop->impl = impl;
	snprintf(loop->name, sizeof(loop->name), "%s", name);
	list_init(&loop->laters);
	list_init(&loop->laters_running);
	rng_seed(&loop->rng, seed);
}

void loop_base_deinit(struct loop *loop)
{
	ASSERT(loop->timers.count == 0);
	ASSERT(list_empty(&loop->laters));
	ASSERT(list_empty(&loop->laters_running));
	heap_deinit(&loop->timers);
}

void loop_free(struct loop *loop)
{
	if (loop != NULL)
		loop->impl->free(loop);
}

void loop_run(struct loop *loop)
{
	loop->impl->run(loop);
}

void loop_stop(struct loop *loop)
{
	loop->impl->stop(loop);
}

void loop_thread_start(struct loop *loop)
{
	loop->impl->thread_start(loop);
}

void loop_set_nice(struct loop *loop, int nice)
{
	loop->nice = nice;
}

void loop_thread_join(struct loop *loop)
{
	loop->impl->thread_join(loop);
}

bool loop_is_current(const struct loop *loop)
{
	return loop->impl->is_current(loop);
}

uint64_t loop_now_ms(const struct loop *loop)
{
	return loop->impl->now_ms(loop);
}

uint64_t loop_now_us(const struct loop *loop)
{
	return loop->impl->now_us(loop);
}

int64_t loop_wall_ms(const struct loop *loop)
{
	return loop->impl->wall_ms(loop);
}

struct rng *loop_rng(struct loop *loop)
{
	return &loop->rng;
}

/* ---- timers ---- */

static void run_timer(struct loop_timer *t)
{
	INHERITED_WORK(t->work_owner);

	t->fn(t);
}

void loop_timer_init(struct loop_timer *t, struct loop *loop, void (*fn)(struct loop_timer *timer))
{
	t->node = (struct heap_node)HEAP_NODE_INIT;
	t->work_owner = work_owner_current();
	t->loop = loop;
	t->fn = fn;
}

void loop_timer_start(struct loop_timer *t, uint64_t delay_ms)
{
	struct loop *loop = t->loop;
	uint64_t now_ms = loop_now_ms(loop);

	ASSERT(loop->impl->may_touch(loop));
	if (loop->dead)
		return;
	heap_remove(&loop->timers, &t->node);
	heap_push(&loop->timers, &t->node,
		  delay_ms < UINT64_MAX - now_ms ? now_ms + delay_ms : UINT64_MAX);
	if (loop->impl->timers_changed != NULL)
		loop->impl->timers_changed(loop);
}

void loop_timer_stop(struct loop_timer *t)
{
	struct loop *loop = t->loop;

	if (!heap_contains(&t->node))
		return;
	ASSERT(loop->impl->may_touch(loop));
	heap_remove(&loop->timers, &t->node);
	if (loop->impl->timers_changed != NULL)
		loop->impl->timers_changed(loop);
}

bool loop_timer_active(const struct loop_timer *t)
{
	return heap_contains(&t->node);
}

uint64_t loop_next_timer_ms(const struct loop *loop)
{
	const struct heap_node *min = heap_min(&loop->timers);

	return min == NULL ? UINT64_MAX : min->key;
}

bool loop_timer_run_one(struct loop *loop, uint64_t now_ms, uint64_t seq_limit)
{
	struct heap_node *min = heap_min(&loop->timers);
	struct loop_timer *t;

	/* A timer that a callback starts with delay 0 waits for the next turn. */
	if (min == NULL || min->key > now_ms || min->seq >= seq_limit)
		return false;
	t = container_of(heap_pop(&loop->timers), struct loop_timer, node);
	run_timer(t);
	return true;
}

/* ---- posts and laters ---- */

void loop_post(struct loop *loop, struct loop_post *p, void (*fn)(struct loop_post *post))
{
	const uint64_t owner = work_owner_current();

	p->fn = fn;
	p->work_owner = owner != 0 && loop->impl->may_touch(loop) ? owner : 0;
	loop->impl->post(loop, p);
}

void loop_post_run(struct loop_post *post)
{
	INHERITED_WORK(post->work_owner);

	post->fn(post);
}

/* It inherits no owner, since it collects the results of many. */
void loop_later(struct loop *loop, struct loop_later *l, void (*fn)(struct loop_later *later))
{
	ASSERT(loop->impl->may_touch(loop));
	if (l->pending || loop->dead)
		return;
	l->pending = true;
	l->fn = fn;
	list_push_back(&loop->laters, &l->link);
	if (loop->impl->laters_changed != NULL)
		loop->impl->laters_changed(loop);
}

void loop_later_cancel(struct loop *loop, struct loop_later *l)
{
	ASSERT(loop->impl->may_touch(loop));
	if (!l->pending)
		return;
	l->pending = false;
	list_remove(&l->link);
}

bool loop_laters_run(struct loop *loop)
{
	for (int round = 0; round < LATER_ROUNDS && !list_empty(&loop->laters); round++) {
		struct list *link;

		list_splice_back(&loop->laters_running, &loop->laters);
		while ((link = list_pop_front(&loop->laters_running)) != NULL) {
			struct loop_later *later = container_of(link, struct loop_later, link);

			later->pending = false;
			later->fn(later);
		}
	}
	return !list_empty(&loop->laters);
}

/* ---- jobs ---- */

void loop_job_finish(struct loop_post *post)
{
	struct loop_job *job = container_of(post, struct loop_job, post);
	INHERITED_WORK(job->work_owner);

	if (job->worker != NULL)
		job->worker->outstanding--;
	job->done(job);
}

struct worker *worker_new(struct loop *home, const char *name)
{
	return worker_new_nice(home, name, 0);
}

struct worker *worker_new_nice(struct loop *home, const char *name, int nice)
{
	return home->impl->worker_new(home, name, nice);
}

void worker_free(struct worker *w)
{
	if (w == NULL)
		return;
	ASSERT(w->outstanding == 0 || w->home->dead);
	w->impl->free(w);
}

void worker_submit(struct worker *w, struct loop_job *job, void (*work)(struct loop_job *job),
		   void (*done)(struct loop_job *job))
{
	ASSERT(w->home->impl->may_touch(w->home));
	job->home = w->home;
	job->worker = w;
	job->work = work;
	job->done = done;
	job->work_owner = work_owner_current();
	w->outstanding++;
	w->impl->submit(w, job);
}

void loop_job_submit(struct loop *home, struct loop_job *job, void (*work)(struct loop_job *job),
		     void (*done)(struct loop_job *job))
{
	ASSERT(home->impl->may_touch(home));
	job->home = home;
	job->worker = NULL;
	job->work = work;
	job->done = done;
	job->work_owner = work_owner_current();
	home->impl->pool_submit(home, job);
}
