/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of the libuv loop: the order of timers, posts from many threads, laters, workers and the
 * pool. Real threads, no sleeps: every test ends by loop_stop from the callback that it waits for.
 */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/resource.h>
#include <urcu/urcu-memb.h>

#include "base/crash/owner.h"
#include "net/loop/loop.h"
#include "net/loop/loop_process.h"
#include "tests/lib/test.h"

static struct buf transcript;

static void note(const char *text)
{
	if (transcript.len > 0)
		buf_add_byte(&transcript, ' ');
	buf_add_str(&transcript, text);
}

static void check_transcript(const char *want)
{
	buf_add_byte(&transcript, '\0');
	CHECK_STR((const char *)transcript.data, want);
	buf_deinit(&transcript);
}

struct named_timer {
	struct loop_timer timer;
	const char *name;
	bool last;
	struct named_timer *other; /* Stopped by the callback. */
};

static void on_named_timer(struct loop_timer *timer)
{
	struct named_timer *t = container_of(timer, struct named_timer, timer);

	CHECK(loop_is_current(timer->loop));
	CHECK(!loop_timer_active(timer));
	note(t->name);
	if (t->other != NULL)
		loop_timer_stop(&t->other->timer);
	if (t->last)
		loop_stop(timer->loop);
}

static void start(struct loop *loop, struct named_timer *t, const char *name, uint64_t delay_ms)
{
	t->name = name;
	loop_timer_init(&t->timer, loop, on_named_timer);
	loop_timer_start(&t->timer, delay_ms);
}

/* In one turn, in which the clock stands still: however slow the machine, the deadlines keep their
 * distances. */
struct race {
	struct loop_post post;
	struct loop *loop;
	struct named_timer t[6];
	uint64_t begin_ms;
};

static void on_race(struct loop_post *post)
{
	struct race *r = container_of(post, struct race, post);
	struct named_timer *t = r->t;

	r->begin_ms = loop_now_ms(r->loop);
	start(r->loop, &t[0], "c", 12);
	start(r->loop, &t[1], "a", 3);
	start(r->loop, &t[2], "b", 3);
	start(r->loop, &t[3], "never", 4);
	start(r->loop, &t[4], "moved", 1);
	loop_timer_start(&t[4].timer, 8);
	t[1].other = &t[3];
	start(r->loop, &t[5], "end", 15);
	t[5].last = true;
}

TEST(loop, timers_fire_by_deadline_then_by_start)
{
	struct race r = { .loop = loop_new("test") };

	loop_post(r.loop, &r.post, on_race);
	loop_run(r.loop);
	check_transcript("a b moved c end");
	CHECK(loop_now_ms(r.loop) >= r.begin_ms + 15);
	loop_free(r.loop);
}

/* A timer that starts itself again with delay 0 lets posts through. */

static void on_spin(struct loop_timer *timer)
{
	loop_timer_start(timer, 0);
}

static struct loop_timer spinning;

static void on_end_of_spin(struct loop_post *post)
{
	loop_timer_stop(&spinning);
	loop_stop(spinning.loop);
}

TEST(loop, timer_with_delay_zero_waits_for_the_next_turn)
{
	struct loop *loop = loop_new("test");
	struct loop_post post;

	loop_timer_init(&spinning, loop, on_spin);
	loop_timer_start(&spinning, 0);
	loop_post(loop, &post, on_end_of_spin);
	loop_run(loop);
	loop_free(loop);
}

/* ---- posts ---- */

#define POSTERS    8
#define POSTS_EACH 2000

struct poster {
	struct loop *loop;
	pthread_t thread;
	int number;
};

struct numbered_post {
	struct loop_post post;
	int poster;
	int number;
};

static int next_number[POSTERS];
static int posts_seen;
static struct loop *posts_loop;

static void on_numbered_post(struct loop_post *post)
{
	struct numbered_post *p = container_of(post, struct numbered_post, post);

	CHECK(loop_is_current(posts_loop));
	CHECK_INT(p->number, next_number[p->poster]);
	next_number[p->poster]++;
	free(p);
	if (++posts_seen == POSTERS * POSTS_EACH)
		loop_stop(posts_loop);
}

static void *poster_main(void *arg)
{
	struct poster *poster = arg;

	for (int i = 0; i < POSTS_EACH; i++) {
		struct numbered_post *p = NEW(struct numbered_post);

		p->poster = poster->number;
		p->number = i;
		loop_post(poster->loop, &p->post, on_numbered_post);
	}
	return NULL;
}

TEST(loop, posts_of_many_threads_arrive_each_in_order)
{
	struct poster posters[POSTERS];

	posts_loop = loop_new("test");
	loop_thread_start(posts_loop);
	CHECK(!loop_is_current(posts_loop));
	for (int i = 0; i < POSTERS; i++) {
		posters[i] = (struct poster){ .loop = posts_loop, .number = i };
		CHECK_INT(pthread_create(&posters[i].thread, NULL, poster_main, &posters[i]), 0);
	}
	for (int i = 0; i < POSTERS; i++)
		pthread_join(posters[i].thread, NULL);
	loop_thread_join(posts_loop);
	CHECK_INT(posts_seen, POSTERS * POSTS_EACH);
	loop_free(posts_loop);
}

#define ANSWERERS 40 /* More than a loop remembers to wake. */

struct question {
	struct loop_post post;
	struct loop *to;
};

static struct loop *asker;
static struct question questions[2 * ANSWERERS];
static size_t answers;

static void on_answer(struct loop_post *post)
{
	CHECK(loop_is_current(asker));
	if (++answers < ARRAY_SIZE(questions))
		return;
	for (size_t i = 0; i < ANSWERERS; i++)
		loop_stop(questions[i].to);
	loop_stop(asker);
}

static void on_question(struct loop_post *post)
{
	CHECK(loop_is_current(container_of(post, struct question, post)->to));
	loop_post(asker, post, on_answer);
}

static void ask_all(struct loop_timer *timer)
{
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++)
		loop_post(questions[i].to, &questions[i].post, on_question);
}

TEST(loop, every_loop_wakes_to_which_a_turn_posted)
{
	struct loop_timer timer;

	asker = loop_new("asker");
	for (size_t i = 0; i < ANSWERERS; i++) {
		questions[i].to = questions[i + ANSWERERS].to = loop_new("answerer");
		loop_thread_start(questions[i].to);
	}
	loop_timer_init(&timer, asker, ask_all);
	loop_timer_start(&timer, 0);
	loop_run(asker);
	CHECK_INT(answers, 2 * ANSWERERS);
	for (size_t i = 0; i < ANSWERERS; i++) {
		loop_thread_join(questions[i].to);
		loop_free(questions[i].to);
	}
	loop_free(asker);
}

static void on_stop_post(struct loop_post *post)
{
	note("post");
}

TEST(loop, stop_before_run_makes_one_turn_with_the_posts_before_it)
{
	struct loop *loop = loop_new("test");
	struct loop_post post;

	loop_post(loop, &post, on_stop_post);
	loop_stop(loop);
	loop_run(loop);
	check_transcript("post");
	loop_free(loop);
}

/* ---- laters ---- */

struct turn_test {
	struct loop *loop;
	struct loop_post post_a, post_b;
	struct loop_later later, cancelled, chained;
	int self_rounds;
	struct loop_later self;
	struct named_timer end;
};

static void on_chained(struct loop_later *later)
{
	note("chained");
}

static void on_later(struct loop_later *later)
{
	struct turn_test *t = container_of(later, struct turn_test, later);

	note("later");
	loop_later(t->loop, &t->chained, on_chained);
}

static void on_post_b(struct loop_post *post)
{
	struct turn_test *t = container_of(post, struct turn_test, post_b);

	note("b");
	loop_later(t->loop, &t->later, on_later); /* Pending already. */
	loop_later_cancel(t->loop, &t->cancelled);
	loop_stop(t->loop);
}

static void on_post_a(struct loop_post *post)
{
	struct turn_test *t = container_of(post, struct turn_test, post_a);

	note("a");
	loop_later(t->loop, &t->later, on_later);
	loop_later(t->loop, &t->cancelled, on_later);
}

TEST(loop, laters_run_once_after_the_posts_of_the_turn)
{
	struct turn_test t = { .loop = loop_new("test") };

	loop_post(t.loop, &t.post_a, on_post_a);
	loop_post(t.loop, &t.post_b, on_post_b);
	loop_run(t.loop);
	check_transcript("a b later chained");
	CHECK(!t.later.pending);
	loop_free(t.loop);
}

static void on_self(struct loop_later *later)
{
	struct turn_test *t = container_of(later, struct turn_test, self);

	/* Only now, since the timer could end before the first round on a slow machine. */
	if (++t->self_rounds == 2) {
		start(t->loop, &t->end, "end", 5);
		t->end.last = true;
	}
	if (t->self_rounds < 2 || loop_timer_active(&t->end.timer))
		loop_later(t->loop, later, on_self);
}

TEST(loop, later_that_queues_itself_does_not_starve_timers)
{
	struct turn_test t = { .loop = loop_new("test") };

	loop_later(t.loop, &t.self, on_self);
	loop_run(t.loop);
	check_transcript("end");
	CHECK(t.self_rounds > 1);
	loop_free(t.loop);
}

/* ---- jobs ---- */

#define JOBS 500

struct job_test {
	struct loop *loop;
	struct worker *worker;
	struct numbered_job {
		struct loop_job job;
		struct job_test *test;
		int number;
	} jobs[JOBS];
	atomic_int worked;
	int done;
	bool ordered;
};

static void job_work(struct loop_job *job)
{
	struct numbered_job *j = container_of(job, struct numbered_job, job);
	int before = atomic_fetch_add(&j->test->worked, 1);

	CHECK(!loop_is_current(j->test->loop));
	if (j->test->ordered)
		CHECK_INT(before, j->number);
	urcu_memb_read_lock(); /* Registered. */
	urcu_memb_read_unlock();
}

static void job_done(struct loop_job *job)
{
	struct numbered_job *j = container_of(job, struct numbered_job, job);

	CHECK(loop_is_current(j->test->loop));
	if (j->test->ordered)
		CHECK_INT(j->number, j->test->done);
	if (++j->test->done == JOBS)
		loop_stop(j->test->loop);
}

TEST(loop, worker_runs_jobs_in_order_and_done_runs_on_the_loop)
{
	struct job_test *t = NEW(struct job_test);

	t->loop = loop_new("test");
	t->worker = worker_new(t->loop, "worker");
	t->ordered = true;
	for (int i = 0; i < JOBS; i++) {
		t->jobs[i].test = t;
		t->jobs[i].number = i;
		worker_submit(t->worker, &t->jobs[i].job, job_work, job_done);
	}
	loop_run(t->loop);
	CHECK_INT(t->done, JOBS);
	worker_free(t->worker);
	loop_free(t->loop);
	free(t);
}

TEST(loop, pool_runs_jobs_of_several_loops)
{
	struct job_test *t[3];

	for (int n = 0; n < 3; n++) {
		t[n] = NEW(struct job_test);
		t[n]->loop = loop_new("test");
		for (int i = 0; i < JOBS; i++) {
			t[n]->jobs[i].test = t[n];
			loop_job_submit(t[n]->loop, &t[n]->jobs[i].job, job_work, job_done);
		}
		loop_thread_start(t[n]->loop);
	}
	for (int n = 0; n < 3; n++) {
		loop_thread_join(t[n]->loop);
		CHECK_INT(t[n]->done, JOBS);
		loop_free(t[n]->loop);
		free(t[n]);
	}
}

struct work_test {
	struct loop_job job;
	struct work_name seen;
};

static void describe_text(const struct work *w, struct work_name *ret)
{
	WORK_TEXT_SET(ret->name, w->subject);
}

static void note_work(struct loop_job *job)
{
	work_describe(work_since(UINT64_MAX), &container_of(job, struct work_test, job)->seen);
}

static void stop_home(struct loop_job *job)
{
	loop_stop(job->home);
}

TEST(loop, pool_runs_a_job_as_the_work_that_submits_it)
{
	struct loop *loop = loop_new("test");
	struct work_test t = { 0 };

	{
		WORK(work, "the agent", describe_text, "web", NULL);

		loop_job_submit(loop, &t.job, note_work, stop_home);
	}
	loop_run(loop);
	CHECK_STR(t.seen.actor, "the agent");
	CHECK_STR(t.seen.name, "web");
	loop_free(loop);
}

/* Each callback notes who would be blamed, and starts the next. */
static struct {
	struct loop *loop;
	struct worker *worker;
	struct work_owner owner;
	struct loop_timer own, shared;
	struct loop_post post;
	struct loop_job job;
	struct loop_process process;
	struct buf blamed;
} chain;

static void describe_owner(const struct work_owner *o, struct work_name *ret)
{
	WORK_TEXT_SET(ret->name, "web");
}

static void note_blame(const char *place)
{
	const struct work *w = work_to_blame(UINT64_MAX);

	buf_printf(&chain.blamed, "%s=%s%s ", place, w != NULL ? w->actor : "",
		   w != NULL && w->is_essential ? "!" : "");
}

static void on_chain_shared(struct loop_timer *t)
{
	note_blame("shared");
	loop_stop(chain.loop);
}

static void on_chain_exit(struct loop_process *p, const struct loop_process_end *end)
{
	note_blame("exit");
	loop_timer_start(&chain.shared, 0);
}

static void run_chain_job(struct loop_job *job)
{
	note_blame("job");
}

static void on_chain_done(struct loop_job *job)
{
	static const char *const argv[] = { "true", NULL };

	note_blame("done");
	chain.process = (struct loop_process){
		.argv = argv, .fds = { -1, -1, -1 }, .extra_fds = { -1, -1 }, .done = on_chain_exit
	};
	CHECK(loop_process_start(chain.loop, &chain.process) == NULL);
}

static void on_chain_post(struct loop_post *post)
{
	note_blame("post");
	worker_submit(chain.worker, &chain.job, run_chain_job, on_chain_done);
}

static void on_chain_timer(struct loop_timer *t)
{
	note_blame("timer");
	loop_post(chain.loop, &chain.post, on_chain_post);
}

static void check_chain(const char *blamed)
{
	loop_run(chain.loop);
	buf_add(&chain.blamed, "", 1);
	CHECK_STR((const char *)chain.blamed.data, blamed);
	buf_reset(&chain.blamed);
}

TEST(loop, callbacks_inherit_an_owner_until_it_is_removed)
{
	chain.loop = loop_new("test");
	chain.worker = worker_new(chain.loop, "pull");
	chain.owner = (struct work_owner){ "pod", describe_owner };
	work_owner_add(&chain.owner);
	loop_timer_init(&chain.shared, chain.loop, on_chain_shared);
	{
		OWNER_WORK(&chain.owner);

		loop_timer_init(&chain.own, chain.loop, on_chain_timer);
	}
	for (int round = 0; round < 2; round++) {
		loop_timer_start(&chain.own, 1000);
		loop_timer_stop(&chain.own);
		loop_timer_start(&chain.own, 1000);
		loop_timer_start(&chain.own, 0);
		check_chain("timer=pod post=pod job=pod done=pod exit=pod shared= ");
	}
	loop_timer_start(&chain.own, 0);
	work_owner_remove(&chain.owner);
	check_chain("timer= post= job=a job of the thread pull! done= exit= shared= ");
	buf_deinit(&chain.blamed);
	worker_free(chain.worker);
	loop_free(chain.loop);
}

struct nice_test {
	struct loop_post post;
	struct loop_job job;
	struct loop *loop;
	int of_loop, of_worker;
};

static void read_nice_of_worker(struct loop_job *job)
{
	container_of(job, struct nice_test, job)->of_worker = getpriority(PRIO_PROCESS, 0);
}

static void stop_after_job(struct loop_job *job)
{
	loop_stop(job->home);
}

static void read_nice_of_loop(struct loop_post *post)
{
	struct nice_test *t = container_of(post, struct nice_test, post);

	t->of_loop = getpriority(PRIO_PROCESS, 0);
	CHECK((sched_getscheduler(0) & SCHED_RESET_ON_FORK) != 0); /* Not for children. */
}

static struct nice_test run_with_nice(int loop_nice, int worker_nice)
{
	struct nice_test t = { .loop = loop_new("test") };
	struct worker *worker = worker_new_nice(t.loop, "worker", worker_nice);

	loop_set_nice(t.loop, loop_nice);
	loop_post(t.loop, &t.post, read_nice_of_loop);
	worker_submit(worker, &t.job, read_nice_of_worker, stop_after_job);
	loop_thread_start(t.loop);
	loop_thread_join(t.loop);
	worker_free(worker);
	loop_free(t.loop);
	return t;
}

TEST(loop, nice_is_added_to_that_of_the_process_as_far_as_allowed)
{
	int before = getpriority(PRIO_PROCESS, 0);
	struct nice_test t = run_with_nice(2, 3);

	CHECK_INT(t.of_loop, min(before + 2, 19));
	CHECK_INT(t.of_worker, min(before + 3, 19));
	t = run_with_nice(-2, 0);
	CHECK(t.of_loop == before - 2 || t.of_loop == before); /* It needs a right. */
	CHECK_INT(t.of_worker, before);
	CHECK_INT(getpriority(PRIO_PROCESS, 0), before);
}

TEST(loop, clocks_do_not_go_back)
{
	struct loop *loop = loop_new("test");
	uint64_t us = loop_now_us(loop);

	for (int i = 0; i < 1000; i++) {
		uint64_t next_us = loop_now_us(loop);

		CHECK(next_us >= us);
		us = next_us;
	}
	CHECK(loop_now_ms(loop) >= us / 1000);
	CHECK(loop_wall_ms(loop) > INT64_C(1600000000000));
	loop_free(loop);
}
