/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The event loop: timers, posts from other threads, jobs on worker threads, and the clock.
 *
 * There are two implementations: libuv (net/loop/loop.c) for the daemons, and a simulation
 * (net/loop/loop_virtual.c) in which a seed determines time, the order of ready callbacks and the
 * duration of jobs. Users of this header need not know which one runs.
 *
 * Rules for every callback: it runs on the loop's thread, never inside the call that submitted it,
 * exactly once for each submission, cancel included unless said otherwise. Structs are embedded in
 * the caller's request and found by container_of.
 */
#ifndef NET_LOOP_LOOP_H
#define NET_LOOP_LOOP_H

#include "base/heap.h"
#include "base/list.h"
#include "base/rand.h"

struct loop;

/* A loop over libuv. `name` (copied, <= 15 bytes) names its thread in loop_thread_start. */
struct loop *loop_new(const char *name);
/* Frees a loop that does not run and has no live timers, posts, jobs or connections. */
void loop_free(struct loop *loop);
/*
 * Runs until loop_stop; returns after the turn in which it was called. Before that, any one thread
 * may create timers, laters and connections. Virtual: runs the whole world. The caller must
 * register its thread with RCU if callbacks read RCU data.
 */
void loop_run(struct loop *loop);
/* Any thread; also before loop_run, which then runs one turn. */
void loop_stop(struct loop *loop);
/*
 * Runs the loop on a thread of its own; the thread is registered with RCU. loop_thread_join waits
 * for its end (after loop_stop). Threads of loops, workers and the pool block all signals; SIGPIPE
 * is ignored in the process: reset both before exec. Virtual: does nothing.
 */
void loop_thread_start(struct loop *loop);
void loop_thread_join(struct loop *loop);
/*
 * Before loop_thread_start: adds `nice` (setpriority(2)) to that of the loop's thread. A thread with
 * less than 0 also gets short time slices, so that it runs soon after it was woken, even if other
 * threads keep every CPU busy: for threads on which many requests wait. Without the right to it (root,
 * RLIMIT_NICE) only the time slices change. Virtual: does nothing.
 */
void loop_set_nice(struct loop *loop, int nice);
/* Returns whether this is the loop's thread. Virtual: whether a callback of this loop is
 * running. */
bool loop_is_current(const struct loop *loop);

/* Monotonic milliseconds, read once a turn: never goes back. Microseconds: read fresh. Wall clock:
 * Unix milliseconds. */
uint64_t loop_now_ms(const struct loop *loop);
uint64_t loop_now_us(const struct loop *loop);
int64_t loop_wall_ms(const struct loop *loop);
/* The loop's own generator: seeded by the kernel, or by the simulation. Loop's thread only. */
struct rng *loop_rng(struct loop *loop);

/* Timer: one shot. Starting a running timer moves it. Stopping is immediate: the callback does not
 * fire. Loop's thread only. */
struct loop_timer {
	struct heap_node node;
	struct loop *loop;
	void (*fn)(struct loop_timer *timer);
	/* Of its initialization, since many pods start the timers of the node (base/crash/owner.h). */
	uint64_t work_owner;
};
void loop_timer_init(struct loop_timer *t, struct loop *loop, void (*fn)(struct loop_timer *timer));
void loop_timer_start(struct loop_timer *t, uint64_t delay_ms);
void loop_timer_stop(struct loop_timer *t);
bool loop_timer_active(const struct loop_timer *t);

/*
 * Post: runs fn on the loop's thread. Any thread may post; posts of one thread run in order. The
 * loop owns the struct until fn is called; fn may free it or post it again. The caller must bound
 * the number of pending posts.
 */
struct loop_post {
	struct list link;
	void (*fn)(struct loop_post *post);
	uint64_t work_owner;
};
void loop_post(struct loop *loop, struct loop_post *p, void (*fn)(struct loop_post *post));

/*
 * Later: fn runs at the end of this turn, after all I/O callbacks and posts that were ready, before
 * the loop blocks. Loop's thread only. Used to process the results of a turn together: group
 * commit, one flush of output. A pending later is not queued twice.
 */
struct loop_later {
	struct list link;
	bool pending;
	void (*fn)(struct loop_later *later);
};
void loop_later(struct loop *loop, struct loop_later *l, void (*fn)(struct loop_later *later));
void loop_later_cancel(struct loop *loop, struct loop_later *l);

/*
 * Worker: a thread that carries out blocking jobs one after the other, in submission order (WAL
 * writer, SQLite writer). worker_submit is called on the home loop's thread; `work` runs on the
 * worker's thread (registered with RCU), then `done` on the home loop; `done` may free the job. All
 * `done` callbacks must have run before worker_free (or the home loop was killed).
 */
struct worker;
struct loop_job {
	struct list link;
	struct loop *home;
	void (*work)(struct loop_job *job);
	void (*done)(struct loop_job *job);
	struct worker *worker; /* Used by the loop, as the next: NULL for a job of the pool. */
	struct loop_post post;
	uint64_t work_owner;
};
struct worker *worker_new(struct loop *home, const char *name);
/* `nice` as in loop_set_nice. */
struct worker *worker_new_nice(struct loop *home, const char *name, int nice);
void worker_free(struct worker *w);
void worker_submit(struct worker *w, struct loop_job *job, void (*work)(struct loop_job *job),
		   void (*done)(struct loop_job *job));
/* The same on a small shared pool, in no particular order (name look-ups, hashing, signing). */
void loop_job_submit(struct loop *home, struct loop_job *job, void (*work)(struct loop_job *job),
		     void (*done)(struct loop_job *job));

/*
 * The simulation. A world has virtual time, one random generator and its loops. world_step runs one
 * ready callback, or moves time to the next one; which ready callback of which loop runs first is
 * random, from the seed. A job's work runs at a random later time, and its `done` later still. The
 * order that net/loop/loop.h guarantees is kept: posts of one loop or worker to one loop, jobs of one
 * worker, timers of one loop. Turns have a duration: laters run up to a quarter of post_us_max
 * after the first of them was queued, so that a turn can include several posts.
 */
struct world;
struct world *world_new(uint64_t seed);
void world_free(struct world *w);
struct loop *world_loop_new(struct world *w, const char *name);
/*
 * Simulates a power failure: everything pending on this loop is dropped, also what is submitted
 * later, and none of its callbacks runs again (the exception to "exactly once"). The caller owns
 * the memory of dropped requests. loop_free or world_free frees the loop.
 */
void world_loop_kill(struct loop *loop);
uint64_t world_now_ms(const struct world *w);
struct rng *world_rng(struct world *w);
bool world_step(struct world *w); /* False: nothing is pending. */
/* Time of the next event; UINT64_MAX = nothing is pending. */
uint64_t world_next_ms(const struct world *w);
void world_run_until(struct world *w, uint64_t time_ms); /* Virtual time. */
/* Duration of jobs and posts, uniformly distributed: job 0..job_ms_max, post 0..post_us_max.
 * Defaults 2 and 200. */
void world_set_delays(struct world *w, uint32_t job_ms_max, uint32_t post_us_max);
/* For the jobs of one loop (a slow disk); 0 = the world's again. */
void world_loop_set_job_delay(struct loop *loop, uint32_t job_ms_max);
/* fn is called once at this virtual time (for fault scripts). */
void world_at(struct world *w, uint64_t time_ms, void (*fn)(void *data), void *data);

#endif
