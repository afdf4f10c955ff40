/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the event loop of the daemons, over libuv.
 *
 * libuv's turn is: timers, prepare, poll (I/O callbacks and the async handle), check, closing
 * callbacks. Our work runs in prepare, just before the poll that may block: due timers, laters,
 * then setting the time of the next wake-up. So for users of the loop a turn is one poll and
 * everything that it caused.
 *
 * - Timers: one heap (net/loop/loop_turn.c). The single uv_timer has an empty callback; it only bounds
 * how long poll may block. If a timer is already due or laters are left over, an idle handle makes
 * poll return at once. (A uv_timer restarted with 0 from its own callback would spin inside libuv
 * 1.44.)
 * - Posts: a list under a mutex, and one write to an eventfd when it was empty. A turn takes the
 * whole list. The kernel may run the woken thread at once instead of the sender, so neither waits for
 * the other: the mutex is free before the write. (After uv_async_send, the woken thread would spin
 * until the sender runs again.) A post may end the loop, so loop_free waits for senders.
 * - A loop wakes others at the end of its turn, or after WAKE_DELAY_US if the turn is long: many
 * requests that arrive together wake the store once, and output is sent before other threads get the
 * CPU.
 * - Stop: from another thread a flag beside the posts, so that posts before it run first; laters
 * run once more after uv_run.
 *
 * Failure modes: running out of descriptors or memory in loop_new ends the process (programs create
 * their loops at startup). Active timers or connections in loop_free are a bug and fail an
 * assertion.
 */
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/progress.h"
#include "base/os/system_clock.h"
#include "net/loop/loop_impl.h"
#include "net/loop/loop_uv.h"

#define WAKES_MAX     16
#define WAKE_DELAY_US 500

struct loop_real {
	struct loop base;
	uv_loop_t uv;
	uv_timer_t timer;
	uv_prepare_t prepare;
	uv_idle_t idle;
	uv_poll_t wake;
	int wake_fd;
	atomic_uint senders; /* Threads that are about to write to wake_fd. */
	uint64_t armed_ms;   /* Deadline of the uv_timer; UINT64_MAX = stopped. */

	/* Loops with posts of this turn, which are to be woken. */
	struct loop_real *wakes[WAKES_MAX];
	size_t wake_count;
	uint64_t wakes_since_us;

	pthread_mutex_t posts_lock;
	struct list posts; /* Under posts_lock. */
	bool woken;        /* The same: wake_fd was written and not yet read. */
	struct list posts_running;
	atomic_bool stop;
	atomic_bool running;

	struct loop_thread thread;
	bool has_thread;

	void *slot;
	void (*free_slot)(void *slot);
};

static const struct loop_impl real_impl;
static _Thread_local const struct loop *current_loop;

static struct loop_real *real_of(const struct loop *loop)
{
	return container_of(loop, struct loop_real, base);
}

/* ---- clocks ---- */

static bool real_is_current(const struct loop *loop)
{
	return current_loop == loop;
}

static bool real_may_touch(const struct loop *loop)
{
	return current_loop == loop ||
	       !atomic_load_explicit(&real_of(loop)->running, memory_order_relaxed);
}

static uint64_t real_now_us(const struct loop *loop)
{
	return uv_hrtime() / 1000;
}

static uint64_t real_now_ms(const struct loop *loop)
{
	/* Outside of loop_run the loop's cached time is outdated. */
	return current_loop == loop ? uv_now(&real_of(loop)->uv) : uv_hrtime() / 1000000;
}

static int64_t real_wall_ms(const struct loop *loop)
{
	return system_wall_ms();
}

/* ---- a turn ---- */

static void timer_cb(uv_timer_t *timer)
{
	container_of(timer, struct loop_real, timer)->armed_ms = UINT64_MAX;
}

static void idle_cb(uv_idle_t *idle)
{
}

/* Makes poll return at the next timer, or at once if there is more to do. */
static void set_wakeup(struct loop_real *r, bool more)
{
	uint64_t now_ms = uv_now(&r->uv);
	uint64_t next_ms = loop_next_timer_ms(&r->base);

	if (more || next_ms <= now_ms) {
		uv_idle_start(&r->idle, idle_cb);
		return;
	}
	uv_idle_stop(&r->idle);
	if (next_ms == r->armed_ms)
		return;
	r->armed_ms = next_ms;
	if (next_ms == UINT64_MAX)
		uv_timer_stop(&r->timer);
	else
		uv_timer_start(&r->timer, timer_cb, next_ms - now_ms, 0);
}

static void wake_loop(void *data)
{
	struct loop_real *r = data;
	const uint64_t one = 1;
	ssize_t n = write(r->wake_fd, &one, sizeof(one));

	ASSERT(n == sizeof(one) || errno == EAGAIN); /* Full: it is awake. */
}

/* The last access to the loop by a thread that holds a count of `senders`. */
static void wake_and_leave(struct loop_real *r)
{
	wake_loop(r);
	atomic_fetch_sub(&r->senders, 1);
}

static void send_wakes(struct loop_real *sender)
{
	for (size_t i = 0; i < sender->wake_count; i++) {
		struct loop_real *r = sender->wakes[i];
		bool wake;

		pthread_mutex_lock(&r->posts_lock);
		wake = !r->woken && !list_empty(&r->posts);
		r->woken |= wake;
		pthread_mutex_unlock(&r->posts_lock);
		if (wake)
			wake_and_leave(r);
		else
			atomic_fetch_sub(&r->senders, 1);
	}
	sender->wake_count = 0;
}

static void prepare_cb(uv_prepare_t *prepare)
{
	struct loop_real *r = container_of(prepare, struct loop_real, prepare);
	uint64_t now_ms = uv_now(&r->uv);
	uint64_t seq_limit = r->base.timers.seq;

	progress_beat();
	while (loop_timer_run_one(&r->base, now_ms, seq_limit))
		;
	set_wakeup(r, loop_laters_run(&r->base));
	send_wakes(r);
}

static void wake_cb(uv_poll_t *wake, int status, int events)
{
	struct loop_real *r = container_of(wake, struct loop_real, wake);
	struct list *link;
	uint64_t count;

	if (read(r->wake_fd, &count, sizeof(count)) < 0)
		ASSERT(errno == EAGAIN);
	pthread_mutex_lock(&r->posts_lock);
	list_splice_back(&r->posts_running, &r->posts);
	r->woken = false;
	pthread_mutex_unlock(&r->posts_lock);
	while ((link = list_pop_front(&r->posts_running)) != NULL) {
		struct loop_post *post = container_of(link, struct loop_post, link);

		loop_post_run(post);
	}
	if (atomic_exchange(&r->stop, false))
		uv_stop(&r->uv);
}

static bool wakes_later(const struct loop_real *sender, const struct loop_real *r)
{
	for (size_t i = 0; i < sender->wake_count; i++) {
		if (sender->wakes[i] == r)
			return true;
	}
	return false;
}

static void real_post(struct loop *loop, struct loop_post *post)
{
	struct loop_real *r = real_of(loop);
	struct loop_real *sender = current_loop != NULL ? real_of(current_loop) : NULL;
	bool wake;

	if (sender != NULL && sender->wake_count > 0 &&
	    (sender->wake_count == WAKES_MAX ||
	     loop_now_us(loop) - sender->wakes_since_us >= WAKE_DELAY_US))
		send_wakes(sender);
	pthread_mutex_lock(&r->posts_lock);
	list_push_back(&r->posts, &post->link);
	wake = !r->woken && (sender == NULL || !wakes_later(sender, r));
	if (wake)
		atomic_fetch_add(&r->senders, 1);
	r->woken |= wake && sender == NULL;
	pthread_mutex_unlock(&r->posts_lock);
	if (wake && sender == NULL) {
		wake_and_leave(r);
	} else if (wake) {
		if (sender->wake_count == 0)
			sender->wakes_since_us = loop_now_us(loop);
		sender->wakes[sender->wake_count++] = r;
	}
}

static void real_run(struct loop *loop)
{
	struct loop_real *r = real_of(loop);
	bool was_running = atomic_exchange(&r->running, true);
	/* A job of a worker may run a loop, and the watchdog must still wake that worker afterwards. */
	void (*const wake)(void *data) = progress_self()->wake;
	void *const wake_data = progress_self()->wake_data;

	ASSERT(!was_running);
	ASSERT(current_loop == NULL);
	current_loop = loop;
	progress_set_wake(wake_loop, r);
	uv_run(&r->uv, UV_RUN_DEFAULT);
	progress_set_wake(wake, wake_data);
	/* Completes the turn in which the loop was stopped. */
	while (loop_laters_run(loop))
		;
	send_wakes(r);
	current_loop = NULL;
	atomic_store(&r->running, false);
}

static void real_stop(struct loop *loop)
{
	struct loop_real *r = real_of(loop);

	if (current_loop == loop) {
		uv_stop(&r->uv);
		return;
	}
	atomic_fetch_add(&r->senders, 1);
	atomic_store(&r->stop, true);
	wake_and_leave(r);
}

/* ---- threads ---- */

static void thread_main(void *data)
{
	loop_run(data);
}

static void real_thread_start(struct loop *loop)
{
	struct loop_real *r = real_of(loop);

	ASSERT(!r->has_thread);
	r->has_thread = true;
	loop_thread_spawn(&r->thread, loop->name, loop->nice, thread_main, loop);
}

static void real_thread_join(struct loop *loop)
{
	struct loop_real *r = real_of(loop);

	ASSERT(r->has_thread);
	loop_thread_wait(&r->thread);
	r->has_thread = false;
}

/* ---- creation ---- */

static void abort_on_uv_error(int rc)
{
	ASSERT(rc == 0);
}

/* Writing to a closed socket must return EPIPE and not end the process by a signal. */
static void ignore_sigpipe(void)
{
	struct sigaction old;

	if (sigaction(SIGPIPE, NULL, &old) == 0 && old.sa_handler == SIG_DFL)
		signal(SIGPIPE, SIG_IGN);
}

struct loop *loop_new(const char *name)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct loop_real *r = NEW(struct loop_real);

	pthread_once(&once, ignore_sigpipe);
	worker_pool_ref();
	loop_base_init(&r->base, &real_impl, name, rand_secure_u64());
	pthread_mutex_init(&r->posts_lock, NULL);
	list_init(&r->posts);
	list_init(&r->posts_running);
	r->armed_ms = UINT64_MAX;
	abort_on_uv_error(uv_loop_init(&r->uv));
	abort_on_uv_error(uv_timer_init(&r->uv, &r->timer));
	abort_on_uv_error(uv_idle_init(&r->uv, &r->idle));
	abort_on_uv_error(uv_prepare_init(&r->uv, &r->prepare));
	abort_on_uv_error(uv_prepare_start(&r->prepare, prepare_cb));
	r->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	ASSERT(r->wake_fd >= 0);
	abort_on_uv_error(uv_poll_init(&r->uv, &r->wake, r->wake_fd));
	abort_on_uv_error(uv_poll_start(&r->wake, UV_READABLE, wake_cb));
	return &r->base;
}

static void real_free(struct loop *loop)
{
	struct loop_real *r = real_of(loop);

	ASSERT(!atomic_load(&r->running));
	ASSERT(!r->has_thread);
	ASSERT(list_empty(&r->posts));
	while (atomic_load(&r->senders) > 0)
		sched_yield();
	uv_close((uv_handle_t *)&r->timer, NULL);
	uv_close((uv_handle_t *)&r->idle, NULL);
	uv_close((uv_handle_t *)&r->prepare, NULL);
	uv_close((uv_handle_t *)&r->wake, NULL);
	uv_run(&r->uv, UV_RUN_NOWAIT);
	/* Fails if connections or listeners are still open. */
	abort_on_uv_error(uv_loop_close(&r->uv));
	close(r->wake_fd);
	if (r->free_slot != NULL)
		r->free_slot(r->slot);
	loop_base_deinit(loop);
	pthread_mutex_destroy(&r->posts_lock);
	free(r);
	worker_pool_unref();
}

uv_loop_t *loop_uv(struct loop *loop)
{
	return loop->impl == &real_impl ? &real_of(loop)->uv : NULL;
}

void *loop_uv_slot(struct loop *loop)
{
	return real_of(loop)->slot;
}

void loop_uv_set_slot(struct loop *loop, void *slot, void (*free_slot)(void *slot))
{
	struct loop_real *r = real_of(loop);

	ASSERT(r->slot == NULL);
	r->slot = slot;
	r->free_slot = free_slot;
}

static const struct loop_impl real_impl = {
	.now_ms = real_now_ms,
	.now_us = real_now_us,
	.wall_ms = real_wall_ms,
	.is_current = real_is_current,
	.may_touch = real_may_touch,
	.post = real_post,
	.worker_new = worker_thread_new,
	.pool_submit = worker_pool_submit,
	.run = real_run,
	.stop = real_stop,
	.thread_start = real_thread_start,
	.thread_join = real_thread_join,
	.free = real_free,
};
