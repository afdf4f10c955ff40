/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see request_wait.h. */
#include "api/server/request_wait.h"

#include "api/server/request_work.h"
#include "api/server/verbs/verbs.h"

static void on_barrier(struct store_barrier *plain, const struct err *e, int64_t revision)
{
	struct request_barrier *own = container_of(plain, struct request_barrier, plain);
	REQUEST_WORK(own->r);

	own->done(own, e, revision);
}

void request_await_revision(struct api_request *r, struct request_barrier *b, int64_t revision,
			    void (*done)(struct request_barrier *b, const struct err *e,
					 int64_t revision))
{
	*b = (struct request_barrier){ { .loop = r->loop, .done = on_barrier }, r, done };
	if (revision > 0)
		store_wait_revision(api_store(r->server), revision, &b->plain);
	else
		store_barrier_submit(api_store(r->server), &b->plain);
}

static void on_timer(struct loop_timer *plain)
{
	struct request_timer *own = container_of(plain, struct request_timer, plain);
	REQUEST_WORK(own->r);

	own->fn(own);
}

void request_timer_init(struct request_timer *t, struct api_request *r,
			void (*fn)(struct request_timer *t))
{
	loop_timer_init(&t->plain, r->loop, on_timer);
	t->r = r;
	t->fn = fn;
}

static void on_later(struct loop_later *plain)
{
	struct request_later *own = container_of(plain, struct request_later, plain);
	REQUEST_WORK(own->r);

	own->fn(own);
}

void request_later(struct api_request *r, struct request_later *l,
		   void (*fn)(struct request_later *l))
{
	l->r = r;
	l->fn = fn;
	loop_later(r->loop, &l->plain, on_later);
}

static void run_task(struct loop_job *plain)
{
	struct request_task *own = container_of(plain, struct request_task, plain);
	REQUEST_WORK(own->r);

	own->work(own);
}

static void on_task_done(struct loop_job *plain)
{
	struct request_task *own = container_of(plain, struct request_task, plain);
	REQUEST_WORK(own->r);

	own->done(own);
}

void request_task_submit(struct api_request *r, struct request_task *job,
			 void (*work)(struct request_task *job),
			 void (*done)(struct request_task *job))
{
	*job = (struct request_task){ .r = r, .work = work, .done = done };
	loop_job_submit(r->loop, &job->plain, run_task, on_task_done);
}
