/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of net/loop/loop.h: members that both kinds of loop share, and the table of functions in
 * which they differ. Included by net/loop*.c only.
 */
#ifndef NET_LOOP_LOOP_IMPL_H
#define NET_LOOP_LOOP_IMPL_H

#include "net/loop/loop.h"

struct loop_impl {
	uint64_t (*now_ms)(const struct loop *loop);
	uint64_t (*now_us)(const struct loop *loop);
	int64_t (*wall_ms)(const struct loop *loop);
	bool (*is_current)(const struct loop *loop);
	/* Whether the caller may access the loop's data: on its thread, or while the loop does
	 * not run. */
	bool (*may_touch)(const struct loop *loop);
	/* Called when the earliest timer may have changed or a later was queued. NULL: checked
	 * at the end of the turn. */
	void (*timers_changed)(struct loop *loop);
	void (*laters_changed)(struct loop *loop);
	void (*post)(struct loop *loop, struct loop_post *post);
	struct worker *(*worker_new)(struct loop *home, const char *name, int nice);
	void (*pool_submit)(struct loop *home, struct loop_job *job);
	void (*run)(struct loop *loop);
	void (*stop)(struct loop *loop);
	void (*thread_start)(struct loop *loop);
	void (*thread_join)(struct loop *loop);
	void (*free)(struct loop *loop);
};

#define LOOP_NAME_BYTES 16

struct loop {
	const struct loop_impl *impl;
	char name[LOOP_NAME_BYTES];
	int nice;           /* Of its thread. */
	bool dead;          /* Virtual: killed. Everything submitted is dropped. */
	struct heap timers; /* Keys are loop_now_ms. */
	struct list laters;
	/* The laters that are being run; cancel and kill apply to them too. */
	struct list laters_running;
	struct rng rng;
};

struct worker_impl {
	void (*submit)(struct worker *w, struct loop_job *job);
	void (*free)(struct worker *w);
};
struct worker {
	const struct worker_impl *impl;
	struct loop *home;
	size_t outstanding; /* Submitted and not yet done. Home loop's thread only. */
};

/* net/loop/loop_turn.c */
void loop_base_init(struct loop *loop, const struct loop_impl *impl, const char *name,
		    uint64_t seed);
void loop_base_deinit(struct loop *loop);
/* Earliest timer in loop_now_ms, or UINT64_MAX. */
uint64_t loop_next_timer_ms(const struct loop *loop);
/* Runs at most one timer that is due and was started before `seq_limit` (heap.seq); false: there is
 * none. */
bool loop_timer_run_one(struct loop *loop, uint64_t now_ms, uint64_t seq_limit);
/* Runs queued laters, and those that they queue, up to a bound; true: some are left for the next
 * turn. */
bool loop_laters_run(struct loop *loop);
void loop_post_run(struct loop_post *post);
/* Calls job->done on the home loop's thread. For loop_post. */
void loop_job_finish(struct loop_post *post);

/* net/loop/loop_worker.c: threads of the libuv loop. */
struct worker *worker_thread_new(struct loop *home, const char *name, int nice);
void worker_pool_submit(struct loop *home, struct loop_job *job);
/* The pool lives from the first job to the end of the last loop. */
void worker_pool_ref(void);
void worker_pool_unref(void);
/* A thread with all signals blocked, registered with RCU, named. */
struct loop_thread {
	unsigned long handle; /* pthread_t */
	char name[LOOP_NAME_BYTES];
	int nice;
	void (*main)(void *data);
	void *data;
};
void loop_thread_spawn(struct loop_thread *t, const char *name, int nice, void (*main)(void *data),
		       void *data);
void loop_thread_wait(struct loop_thread *t);

#endif
