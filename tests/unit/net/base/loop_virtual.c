/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of the virtual loop: the same seed gives the same transcript, another seed another one,
 * promised orders hold under every seed, a killed loop is silent.
 */
#include <assert.h>
#include <stdio.h>

#include "net/loop/loop_world.h"
#include "tests/lib/test.h"

#define NODES        3
#define WORLD_END_MS 400

/* A small system: three loops that post to each other, run timers, jobs and laters, and note
 * everything. */
struct node {
	struct system *system;
	struct loop *loop;
	struct worker *worker;
	struct loop_timer timer;
	struct loop_later later;
	int number;
	int ticks;
	int messages_sent[NODES];
	int messages_seen[NODES];
	int jobs_sent;
	int jobs_done;
};

struct system {
	struct world *world;
	struct node nodes[NODES];
	struct buf transcript;
	struct list under_way; /* Pending messages and jobs, which a dead loop never completes. */
	bool silent;           /* Anything of node 0 fails the test. */
};

struct message {
	struct list link;
	struct loop_post post;
	struct node *from, *to;
	int number;
};

struct work {
	struct list link;
	struct loop_job job;
	struct node *node;
	int number;
	bool worked;
};

static void note(struct node *n, const char *what, int number)
{
	CHECK(!(n->system->silent && n->number == 0));
	buf_printf(&n->system->transcript, "[%llu] %d %s %d\n",
		   (unsigned long long)loop_now_us(n->loop), n->number, what, number);
}

static void on_message(struct loop_post *post)
{
	struct message *m = container_of(post, struct message, post);

	CHECK(loop_is_current(m->to->loop));
	CHECK(!loop_is_current(m->from->loop) || m->from == m->to);
	CHECK_INT(m->number, m->to->messages_seen[m->from->number]);
	m->to->messages_seen[m->from->number]++;
	note(m->to, "message", m->number);
	list_remove(&m->link);
	free(m);
}

static void on_turn(struct loop_later *later)
{
	struct node *n = container_of(later, struct node, later);

	note(n, "turn", n->ticks);
}

static void work(struct loop_job *job)
{
	struct work *wk = container_of(job, struct work, job);

	CHECK(!loop_is_current(wk->node->loop));
	wk->worked = true;
	note(wk->node, "work", wk->number);
}

static void work_done(struct loop_job *job)
{
	struct work *wk = container_of(job, struct work, job);

	CHECK(wk->worked);
	CHECK_INT(wk->number, wk->node->jobs_done);
	wk->node->jobs_done++;
	note(wk->node, "done", wk->number);
	list_remove(&wk->link);
	free(wk);
}

static void on_tick(struct loop_timer *timer)
{
	struct node *n = container_of(timer, struct node, timer);
	struct work *wk;

	CHECK(loop_is_current(n->loop));
	note(n, "tick", n->ticks++);
	for (int i = 0; i < NODES; i++) {
		struct message *m = NEW(struct message);

		list_push_back(&n->system->under_way, &m->link);
		m->from = n;
		m->to = &n->system->nodes[i];
		m->number = n->messages_sent[i]++;
		loop_post(m->to->loop, &m->post, on_message);
	}
	loop_later(n->loop, &n->later, on_turn);
	wk = NEW(struct work);
	list_push_back(&n->system->under_way, &wk->link);
	wk->node = n;
	wk->number = n->jobs_sent++;
	worker_submit(n->worker, &wk->job, work, work_done);
	loop_timer_start(timer, 1 + rng_below(loop_rng(n->loop), 20));
}

static void system_init(struct system *s, uint64_t seed)
{
	*s = (struct system){ .world = world_new(seed) };
	list_init(&s->under_way);
	for (int i = 0; i < NODES; i++) {
		struct node *n = &s->nodes[i];

		n->system = s;
		n->number = i;
		n->loop = world_loop_new(s->world, "node");
		n->worker = worker_new(n->loop, "worker");
		loop_timer_init(&n->timer, n->loop, on_tick);
		loop_timer_start(&n->timer, 10);
	}
}

static void system_run(struct system *s)
{
	world_run_until(s->world, WORLD_END_MS);
	CHECK_INT(world_now_ms(s->world), WORLD_END_MS);
	/* What is under way arrives. */
	for (int i = 0; i < NODES; i++)
		loop_timer_stop(&s->nodes[i].timer);
	while (world_step(s->world))
		;
}

static void system_deinit(struct system *s)
{
	struct list *link;

	for (int i = 0; i < NODES; i++) {
		world_loop_kill(s->nodes[i].loop); /* Jobs may be under way. */
		worker_free(s->nodes[i].worker);
	}
	world_free(s->world);
	static_assert(offsetof(struct message, link) == 0 && offsetof(struct work, link) == 0,
		      "freed by the link");
	while ((link = list_pop_front(&s->under_way)) != NULL)
		free(link);
	buf_deinit(&s->transcript);
}

TEST(loop_virtual, same_seed_gives_the_same_transcript)
{
	uint64_t seed = test_seed();
	struct system a, b;

	system_init(&a, seed);
	system_run(&a);
	system_init(&b, seed);
	system_run(&b);
	CHECK(a.transcript.len > 1000);
	CHECK(bytes_eq(buf_bytes(&a.transcript), buf_bytes(&b.transcript)));
	for (int i = 0; i < NODES; i++) {
		struct node *n = &a.nodes[i];

		CHECK_INT(n->jobs_done, n->jobs_sent);
		for (int j = 0; j < NODES; j++)
			CHECK_INT(n->messages_seen[j], a.nodes[j].messages_sent[i]);
	}
	system_deinit(&a);
	system_deinit(&b);
}

TEST(loop_virtual, different_seeds_give_different_orders)
{
	struct system a, b;

	system_init(&a, 1);
	system_run(&a);
	system_init(&b, 2);
	system_run(&b);
	CHECK(!bytes_eq(buf_bytes(&a.transcript), buf_bytes(&b.transcript)));
	system_deinit(&a);
	system_deinit(&b);
}

struct once {
	struct loop_timer timer;
	struct buf *out;
	char name;
};

static void on_once(struct loop_timer *timer)
{
	struct once *o = container_of(timer, struct once, timer);

	buf_add_byte(o->out, (uint8_t)o->name);
}

/* Two loops with a timer at the same time: both orders occur. One loop with two: only the order of
 * their start. */
TEST(loop_virtual, ready_callbacks_of_two_loops_run_in_both_orders)
{
	int ab = 0, ba = 0;

	for (uint64_t seed = 0; seed < 64; seed++) {
		struct world *w = world_new(seed);
		scoped_buf out = { 0 };
		struct once o[3] = { { .name = 'a' }, { .name = 'b' }, { .name = 'c' } };
		struct loop *loops[2];

		for (int i = 0; i < 2; i++)
			loops[i] = world_loop_new(w, "loop");
		for (int i = 0; i < 3; i++) {
			o[i].out = &out;
			loop_timer_init(&o[i].timer, loops[i == 1], on_once);
			loop_timer_start(&o[i].timer, 7);
		}
		world_run_until(w, 6);
		CHECK_INT(out.len, 0);
		CHECK_INT(world_next_ms(w), 7);
		world_run_until(w, 7);
		CHECK_INT(out.len, 3);
		CHECK(memchr(out.data, 'a', 3) < memchr(out.data, 'c', 3));
		if (memchr(out.data, 'a', 3) < memchr(out.data, 'b', 3))
			ab++;
		else
			ba++;
		CHECK(!world_step(w));
		world_free(w);
	}
	CHECK(ab > 0);
	CHECK(ba > 0);
}

static void kill_node_0(void *data)
{
	struct system *s = data;

	world_loop_kill(s->nodes[0].loop);
	s->silent = true;
}

TEST(loop_virtual, killed_loop_runs_no_callback)
{
	struct system s;
	struct loop_later later = { 0 };
	struct loop_timer timer;
	int before, after;

	system_init(&s, test_seed());
	world_at(s.world, 100, kill_node_0, &s);
	world_run_until(s.world, 99);
	before = s.nodes[0].ticks;
	CHECK(before > 0);
	world_run_until(s.world, 101);
	CHECK(s.silent);
	after = s.nodes[0].ticks;
	CHECK(!loop_timer_active(&s.nodes[0].timer));
	CHECK(!s.nodes[0].later.pending);
	loop_timer_init(&timer, s.nodes[0].loop, on_tick);
	loop_timer_start(&timer, 0);
	CHECK(!loop_timer_active(&timer));
	loop_later(s.nodes[0].loop, &later, on_turn);
	CHECK(!later.pending);
	world_run_until(s.world, WORLD_END_MS);
	CHECK_INT(s.nodes[0].ticks, after);
	CHECK(s.nodes[1].ticks > before);
	/* Messages that node 0 had sent arrive; messages to it do not. */
	CHECK_INT(s.nodes[1].messages_seen[0], s.nodes[0].messages_sent[1]);
	CHECK(s.nodes[0].messages_seen[1] < s.nodes[1].messages_sent[0]);
	system_deinit(&s);
}

static void on_stop(struct loop_timer *timer)
{
	loop_stop(timer->loop);
}

TEST(loop_virtual, loop_run_runs_all_loops_until_stop)
{
	struct world *w = world_new(1);
	struct loop *loop = world_loop_new(w, "main");
	struct loop_timer timer;

	loop_timer_init(&timer, loop, on_stop);
	loop_timer_start(&timer, 3600 * 1000);
	loop_run(loop);
	CHECK_INT(world_now_ms(w), 3600 * 1000);
	loop_free(loop);
	world_free(w);
}

/* Several posts, each of which requests the same callback: with delays, some runs join them. */
struct gather {
	struct loop *loop;
	struct loop_post posts[8];
	struct loop_later later;
	int turns;
};

static void on_gather_turn(struct loop_later *later)
{
	container_of(later, struct gather, later)->turns++;
}

static struct gather *gathering;
static void on_gather_post(struct loop_post *post)
{
	loop_later(gathering->loop, &gathering->later, on_gather_turn);
}

TEST(loop_virtual, a_turn_can_run_several_posts)
{
	struct world *w = world_new(test_seed());
	struct gather g = { .loop = world_loop_new(w, "loop") };

	gathering = &g;
	for (int i = 0; i < 200; i++) {
		for (size_t k = 0; k < ARRAY_SIZE(g.posts); k++)
			loop_post(g.loop, &g.posts[k], on_gather_post);
		while (world_step(w))
			;
	}
	CHECK(g.turns >= 200);
	CHECK(g.turns < 200 * (int)ARRAY_SIZE(g.posts));
	world_free(w);
}

/* Posts of one source arrive in order, whatever delays are drawn; those of two sources may mix. */

struct burst {
	struct loop *from, *to;
	struct burst_post {
		struct loop_post post;
		struct burst *burst;
		int number;
	} posts[50];
	struct loop_timer timer;
	struct burst *other;
	int arrived;
	bool mixed; /* One arrived while the other's were half done. */
};

static void on_burst_post(struct loop_post *post)
{
	struct burst_post *p = container_of(post, struct burst_post, post);
	struct burst *b = p->burst;

	CHECK_INT(p->number, b->arrived);
	b->arrived++;
	if (b->other->arrived > 0 && b->other->arrived < (int)ARRAY_SIZE(b->posts))
		b->mixed = true;
}

static void on_burst(struct loop_timer *timer)
{
	struct burst *b = container_of(timer, struct burst, timer);

	for (size_t i = 0; i < ARRAY_SIZE(b->posts); i++) {
		b->posts[i].burst = b;
		b->posts[i].number = (int)i;
		loop_post(b->to, &b->posts[i].post, on_burst_post);
	}
}

/* Returns whether the posts of the two sources were interleaved. */
static bool run_two_bursts(uint64_t seed)
{
	struct world *w = world_new(seed);
	struct loop *to = world_loop_new(w, "to");
	struct burst b[2] = { { .other = &b[1] }, { .other = &b[0] } };

	for (int i = 0; i < 2; i++) {
		b[i].from = world_loop_new(w, "from");
		b[i].to = to;
		loop_timer_init(&b[i].timer, b[i].from, on_burst);
		loop_timer_start(&b[i].timer, 1);
	}
	while (world_step(w))
		;
	CHECK_INT(b[0].arrived, ARRAY_SIZE(b[0].posts));
	CHECK_INT(b[1].arrived, ARRAY_SIZE(b[1].posts));
	world_free(w);
	return b[0].mixed || b[1].mixed;
}

TEST(loop_virtual, posts_of_one_source_keep_their_order)
{
	int mixed = 0;

	/* With a few seeds, one source is done before the other begins. */
	for (uint64_t i = 0; i < 4; i++)
		mixed += run_two_bursts(test_seed() + i);
	CHECK(mixed > 0);
}

#define PAUSE_MS 500

static void on_late(struct loop_timer *timer)
{
	CHECK(loop_now_ms(timer->loop) >= PAUSE_MS);
}

TEST(loop_virtual, a_paused_loop_continues_later_and_in_order)
{
	struct world *w = world_new(test_seed());
	struct burst b[2] = { { .other = &b[1] }, { .other = &b[0] } };
	struct loop *to = world_loop_new(w, "to");
	struct loop_timer due;

	loop_timer_init(&due, to, on_late);
	loop_timer_start(&due, 3);
	for (int i = 0; i < 2; i++) {
		b[i].from = world_loop_new(w, "from");
		b[i].to = to;
		loop_timer_init(&b[i].timer, b[i].from, on_burst);
		loop_timer_start(&b[i].timer, i == 0 ? 1 : PAUSE_MS);
	}
	while (b[0].arrived < 5)
		CHECK(world_step(w));
	world_loop_pause(to, PAUSE_MS);
	world_run_until(w, PAUSE_MS);
	CHECK_INT(b[0].arrived, 5);
	CHECK_INT(b[1].arrived, 0);
	while (world_step(w))
		;
	CHECK_INT(b[0].arrived, ARRAY_SIZE(b[0].posts));
	CHECK_INT(b[1].arrived, ARRAY_SIZE(b[1].posts));
	world_free(w);
}
