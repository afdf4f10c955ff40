/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: threads for blocking work. A worker is one thread with a queue; the pool is a few threads
 * with one queue.
 *
 * A job is queued by its home loop, `work` runs here, and `done` goes home as a post. All threads
 * are registered with RCU, so that work may read the published state, and with base/progress.h.
 * They block all signals except that header's; the main thread handles signals. (Programs that they
 * execute must reset the mask.) The pool starts with the first job and ends with the last loop, so
 * no thread is running at exit.
 *
 * Failure modes: a thread that cannot be created ends the process; workers are made at start.
 */
#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <urcu/urcu-memb.h>

#include "base/crash/owner.h"
#include "base/progress.h"
#include "net/loop/loop_impl.h"

#define POOL_THREADS  2
#define SLICE_NS      100000 /* The kernel's minimum. */
#define RESET_ON_FORK 1      /* Flag of sched_setattr(2). */

static_assert(sizeof(pthread_t) == sizeof(unsigned long), "struct loop_thread holds a pthread_t");

/* struct sched_attr of sched_setattr(2), which C libraries declare since 2025. */
struct scheduling {
	uint32_t size, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t slice_ns; /* Linux 6.12; older kernels ignore it. */
	uint64_t deadline_ns, period_ns;
};

/*
 * A thread that is woken waits until the running one has used its time slice, about 3 ms. Only a thread
 * with a shorter slice interrupts it. Children do not inherit this.
 */
static void set_nice(int nice)
{
	struct scheduling s = { .size = sizeof(s),
				.policy = (uint32_t)sched_getscheduler(0),
				.flags = RESET_ON_FORK };

	if (nice == 0)
		return;
	s.nice = max(getpriority(PRIO_PROCESS, 0) + nice, PRIO_MIN);
	s.slice_ns = nice < 0 ? SLICE_NS : 0;
	if (syscall(SYS_sched_setattr, 0, &s, 0) == 0 || errno != EPERM)
		return;
	s.nice = getpriority(PRIO_PROCESS, 0);
	(void)syscall(SYS_sched_setattr, 0, &s, 0);
}

static void *thread_enter(void *arg)
{
	struct loop_thread *t = arg;

	set_nice(t->nice);
	pthread_setname_np(pthread_self(), t->name);
	progress_register(t->name);
	urcu_memb_register_thread();
	t->main(t->data);
	urcu_memb_unregister_thread();
	progress_unregister();
	return NULL;
}

void loop_thread_spawn(struct loop_thread *t, const char *name, int nice, void (*main)(void *data),
		       void *data)
{
	pthread_t handle;
	sigset_t all, old;
	int rc;

	snprintf(t->name, sizeof(t->name), "%s", name);
	t->nice = nice;
	t->main = main;
	t->data = data;
	sigfillset(&all);
	sigdelset(&all, PROGRESS_SIGNAL);
	/* A fault whose signal is blocked ends the process without a record or a report. */
	sigdelset(&all, SIGSEGV);
	sigdelset(&all, SIGBUS);
	sigdelset(&all, SIGFPE);
	sigdelset(&all, SIGILL);
	sigdelset(&all, SIGTRAP);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	rc = pthread_create(&handle, NULL, thread_enter, t);
	ASSERT(rc == 0);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	t->handle = handle;
}

void loop_thread_wait(struct loop_thread *t)
{
	int rc = pthread_join(t->handle, NULL);

	ASSERT(rc == 0);
}

/* A queue of jobs and the threads that serve it. */
struct job_queue {
	pthread_mutex_t lock;
	pthread_cond_t filled;
	struct list jobs; /* Under lock, as is `stop`. */
	bool stop;
};

static void job_queue_init(struct job_queue *q)
{
	pthread_mutex_init(&q->lock, NULL);
	pthread_cond_init(&q->filled, NULL);
	list_init(&q->jobs);
	q->stop = false;
}

static void job_queue_deinit(struct job_queue *q)
{
	ASSERT(list_empty(&q->jobs));
	pthread_cond_destroy(&q->filled);
	pthread_mutex_destroy(&q->lock);
}

static void job_queue_push(struct job_queue *q, struct loop_job *job)
{
	pthread_mutex_lock(&q->lock);
	list_push_back(&q->jobs, &job->link);
	pthread_mutex_unlock(&q->lock);
	pthread_cond_signal(&q->filled);
}

static void job_queue_stop(struct job_queue *q)
{
	pthread_mutex_lock(&q->lock);
	q->stop = true;
	pthread_mutex_unlock(&q->lock);
	pthread_cond_broadcast(&q->filled);
}

/* Without the lock, which a hanging thread may hold; a missed wake-up is repeated. */
static void wake_workers(void *data)
{
	struct job_queue *q = data;

	pthread_cond_broadcast(&q->filled);
}

/* Runs jobs until the queue was stopped and is empty. */
static void job_queue_serve(void *data)
{
	struct job_queue *q = data;
	char actor[2 * LOOP_NAME_BYTES + 8];

	snprintf(actor, sizeof(actor), "a job of the thread %.15s", progress_self()->name);
	progress_set_wake(wake_workers, q);
	for (;;) {
		struct list *link;
		struct loop_job *job;

		pthread_mutex_lock(&q->lock);
		while ((link = list_pop_front(&q->jobs)) == NULL && !q->stop) {
			progress_beat();
			pthread_cond_wait(&q->filled, &q->lock);
		}
		pthread_mutex_unlock(&q->lock);
		if (link == NULL)
			break;
		job = container_of(link, struct loop_job, link);
		progress_beat();
		progress_slow_begin(); /* Jobs of workers may block. */
		work_set_shared_job(actor);
		job->work(job);
		work_set_shared_job(NULL);
		progress_slow_end();
		loop_post(job->home, &job->post, loop_job_finish);
	}
	progress_set_wake(NULL, NULL);
}

/* ---- a job that runs as the work that has submitted it ---- */

struct named_job {
	struct loop_job outer, *inner;
	struct work_name name;
	bool is_essential;
};

static void describe_job(const struct work *w, struct work_name *ret)
{
	*ret = ((const struct named_job *)w->subject)->name;
}

static void run_named_job(struct loop_job *outer)
{
	struct named_job *j = container_of(outer, struct named_job, outer);
	WORK(work, j->name.actor, describe_job, j, NULL);

	work.is_essential = j->is_essential;
	j->inner->work(j->inner);
}

static void on_named_job_done(struct loop_job *outer)
{
	struct named_job *j = container_of(outer, struct named_job, outer);
	struct loop_job *inner = j->inner;

	free(j);
	loop_job_finish(&inner->post);
}

static struct loop_job *inherit_work(struct loop_job *job)
{
	const struct work *work = work_since(UINT64_MAX);
	struct named_job *j;

	if (work == NULL)
		return job;
	j = NEW(struct named_job);
	j->outer = (struct loop_job){ .home = job->home,
				      .work = run_named_job,
				      .done = on_named_job_done };
	j->inner = job;
	j->is_essential = work->is_essential;
	work_describe(work, &j->name);
	return &j->outer;
}

/* ---- a worker ---- */

struct worker_thread {
	struct worker base;
	struct job_queue queue;
	struct loop_thread thread;
};

/* Other work is not inherited: a write of the log serves many requests, whichever has started it. */
static void worker_thread_submit(struct worker *w, struct loop_job *job)
{
	job_queue_push(&container_of(w, struct worker_thread, base)->queue,
		       work_owner_current() != 0 ? inherit_work(job) : job);
}

static void worker_thread_free(struct worker *base)
{
	struct worker_thread *w = container_of(base, struct worker_thread, base);

	job_queue_stop(&w->queue);
	loop_thread_wait(&w->thread);
	job_queue_deinit(&w->queue);
	free(w);
}

static const struct worker_impl worker_thread_impl = {
	.submit = worker_thread_submit,
	.free = worker_thread_free,
};

struct worker *worker_thread_new(struct loop *home, const char *name, int nice)
{
	struct worker_thread *w = NEW(struct worker_thread);

	w->base.impl = &worker_thread_impl;
	w->base.home = home;
	job_queue_init(&w->queue);
	loop_thread_spawn(&w->thread, name, nice, job_queue_serve, &w->queue);
	return &w->base;
}

/* ---- the pool of the process ---- */

static struct {
	pthread_mutex_t lock;
	unsigned int loops; /* Under lock, as is `started`. */
	bool started;
	struct job_queue queue;
	struct loop_thread threads[POOL_THREADS];
} pool = { .lock = PTHREAD_MUTEX_INITIALIZER };

void worker_pool_ref(void)
{
	pthread_mutex_lock(&pool.lock);
	pool.loops++;
	pthread_mutex_unlock(&pool.lock);
}

void worker_pool_unref(void)
{
	pthread_mutex_lock(&pool.lock);
	ASSERT(pool.loops > 0);
	if (--pool.loops == 0 && pool.started) {
		job_queue_stop(&pool.queue);
		for (int i = 0; i < POOL_THREADS; i++)
			loop_thread_wait(&pool.threads[i]);
		job_queue_deinit(&pool.queue);
		pool.started = false;
	}
	pthread_mutex_unlock(&pool.lock);
}

static void pool_start(void)
{
	job_queue_init(&pool.queue);
	for (int i = 0; i < POOL_THREADS; i++) {
		char name[LOOP_NAME_BYTES];

		snprintf(name, sizeof(name), "pool-%d", i);
		loop_thread_spawn(&pool.threads[i], name, 0, job_queue_serve, &pool.queue);
	}
	pool.started = true;
}

void worker_pool_submit(struct loop *home, struct loop_job *job)
{
	pthread_mutex_lock(&pool.lock);
	if (!pool.started)
		pool_start();
	pthread_mutex_unlock(&pool.lock);
	job_queue_push(&pool.queue, inherit_work(job));
}
