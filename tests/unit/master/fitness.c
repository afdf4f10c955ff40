/* SPDX-License-Identifier: Apache-2.0 */
/* api/server/fitness/fitness.c, in a model of machines whose links delay and lose packets. */
#include "api/server/fitness/fitness.h"

#include "base/rand.h"
#include "tests/unit/tables.h"

#define MACHINES 12
#define SEEDS    20
#define HOUR_S   3600

static const char *const names[MACHINES] = { "a", "b", "c", "d", "e", "f",
					     "g", "h", "i", "j", "k", "l" };

/* The first machines are masters, and those from `first_node` on are nodes. A name is also an address. */
struct shape {
	size_t masters, first_node, machines;
};
static const struct shape shapes[] = { { 3, 3, 3 }, { 3, 3, 4 }, { 3, 3, 5 }, { 3, 0, 3 },
				       { 3, 0, 6 }, { 5, 5, 9 }, { 2, 2, 4 }, { 3, 3, 12 } };

struct world {
	struct shape shape;
	struct rng rng;
	unsigned loss_percent[MACHINES][MACHINES], delay_ms;
	struct fitness_vitals vitals[MACHINES];
	bool is_absent[MACHINES];
	bool leader_is_slow; /* Whichever master leads. */
	struct fitness fitness[FITNESS_MASTERS];
	size_t leader, hand_overs, trials;
	size_t out_s[FITNESS_MASTERS]; /* By the leader's verdict. */
	uint64_t now_ms;
};

static struct world *world_new(struct shape shape, uint64_t seed)
{
	struct world *w = NEW(struct world);

	w->shape = shape;
	w->now_ms = 1000;
	rng_seed(&w->rng, seed);
	return w;
}

static void set_loss(struct world *w, size_t x, size_t y, unsigned percent)
{
	w->loss_percent[x][y] = w->loss_percent[y][x] = x == y ? 0 : percent;
}

static void set_machine_loss(struct world *w, size_t machine, unsigned percent)
{
	for (size_t i = 0; i < MACHINES; i++)
		set_loss(w, machine, i, percent);
}

static bool is_lost(struct world *w, unsigned percent, unsigned packets)
{
	bool lost = false;

	while (packets-- > 0)
		lost |= rng_u64(&w->rng) % 100 < percent;
	return lost;
}

/* TCP repeats a SYN after a second, and data after 200 ms, doubled each time. */
static uint32_t time_trial(struct world *w, size_t from, size_t to)
{
	const unsigned percent = w->loss_percent[from][to];
	uint32_t ms = from == to ? 3 : 3 + 6 * w->delay_ms;

	if (w->leader_is_slow && to == w->leader)
		return UINT32_MAX;
	while (ms < 2000 && is_lost(w, percent, 2))
		ms += 1000;
	for (size_t flight = 0; flight < 4; flight++)
		for (uint32_t wait_ms = 200 + 2 * w->delay_ms; ms < 2000 && is_lost(w, percent, 2);
		     wait_ms *= 2)
			ms += wait_ms;
	return ms < 2000 ? ms : UINT32_MAX;
}

static void try_masters(struct world *w, size_t from, bool is_master)
{
	for (size_t to = 0; to < w->shape.masters; to++) {
		const struct fitness_trial t = { names[from], names[from], is_master, names[to],
						 time_trial(w, from, to) };

		w->trials++;
		for (size_t i = 0; i < w->shape.masters; i++)
			fitness_note_trial(&w->fitness[i], &t, w->now_ms);
	}
}

/* A node has its session with a master that it reaches. */
static size_t find_session(const struct world *w, size_t node)
{
	for (size_t i = 0; i < w->shape.masters; i++)
		if (w->loss_percent[node][(node + i) % w->shape.masters] < 100)
			return (node + i) % w->shape.masters;
	return MACHINES;
}

static void run_round(struct world *w, size_t master, bool is_calm)
{
	size_t asked = 0;

	for (size_t node = w->shape.first_node; node < w->shape.machines; node++) {
		if (find_session(w, node) != master || asked == (is_calm ? 1 : FITNESS_AGENTS))
			continue;
		try_masters(w, node, false);
		asked++;
	}
	if (!is_calm || asked == 0)
		try_masters(w, master, true);
}

static void step_master(struct world *w, size_t self)
{
	struct fitness_view view = { .count = w->shape.masters,
				     .self = self,
				     .leads = self == w->leader,
				     .now_ms = w->now_ms };
	struct fitness_plan plan;

	for (size_t i = 0; i < w->shape.masters; i++) {
		view.members[i] = (struct fitness_member){
			names[i], names[i],
			i != self && (w->is_absent[i] || w->is_absent[self]) ? MEMBER_ABSENT
									     : MEMBER_PRESENT,
			true
		};
		fitness_note_report(&w->fitness[self], names[i], w->vitals[i], w->now_ms);
	}
	plan = fitness_step(&w->fitness[self], &view);
	if (plan.round != FITNESS_NO_ROUND)
		run_round(w, self, plan.round == FITNESS_CALM_ROUND);
	if (plan.successor != NULL) {
		w->leader = (size_t)(plan.successor[0] - 'a');
		w->hand_overs++;
	}
}

static enum fitness_state state_of(const struct world *w, size_t master)
{
	return fitness_state_of(&w->fitness[w->leader], names[master]);
}

static void run_world(struct world *w, size_t seconds)
{
	while (seconds-- > 0) {
		w->now_ms += FITNESS_STEP_MS;
		for (size_t i = 0; i < w->shape.masters; i++)
			step_master(w, i);
		for (size_t i = 0; i < w->shape.masters; i++)
			w->out_s[i] += state_of(w, i) != FITNESS_FIT;
	}
}

/* The time that the masters from `first` on were out, and all changes of the leader. */
static size_t count_changes(const struct world *w, size_t first)
{
	size_t sum = w->hand_overs;

	for (size_t i = first; i < w->shape.masters; i++)
		sum += w->out_s[i];
	return sum;
}

#define FOR_WORLDS(w, seeds)                                                                       \
	for (size_t n_ = 0; n_ < (seeds)*ARRAY_SIZE(shapes); n_++)                                 \
		for (struct world *w = world_new(shapes[n_ % ARRAY_SIZE(shapes)], n_); w != NULL;  \
		     free(w), w = NULL)

TEST(fitness, what_all_share_changes_nothing_in_an_hour)
{
	static const struct {
		unsigned loss_percent, delay_ms, late_ms;
	} rows[] = { { 5, 0, 0 }, { 0, 100, 0 }, { 5, 100, 150 }, { 0, 300, 0 }, { 50, 0, 0 } };

	for (size_t row = 0; row < ARRAY_SIZE(rows); row++) {
		FOR_WORLDS(w, 1)
		{
			w->delay_ms = rows[row].delay_ms;
			for (size_t i = 0; i < MACHINES; i++) {
				set_machine_loss(w, i, rows[row].loss_percent);
				w->vitals[i].late_ms = rows[row].late_ms * (1 + i % 3);
			}
			run_world(w, HOUR_S);
			CHECK_INT(count_changes(w, 0), 0);
		}
	}
}

TEST(fitness, a_sick_node_expels_no_master)
{
	static const unsigned percents[] = { 5, 30, 100 };

	for (size_t row = 0; row < ARRAY_SIZE(percents); row++) {
		FOR_WORLDS(w, 1)
		{
			if (w->shape.machines == w->shape.masters)
				continue;
			set_machine_loss(w, w->shape.masters, percents[row]);
			run_world(w, HOUR_S / 2);
			CHECK_INT(count_changes(w, 0), 0);
		}
	}
}

TEST(fitness, a_lossy_or_deaf_leader_hands_over_once_and_stays_out)
{
	FOR_WORLDS(w, SEEDS)
	{
		run_world(w, 30);
		set_machine_loss(w, 0, n_ / ARRAY_SIZE(shapes) % 2 == 0 ? 30 : 100);
		run_world(w, 60);
		CHECK(w->leader != 0);
		w->out_s[0] = 0;
		run_world(w, 300);
		CHECK(w->out_s[0] >= 290);
		CHECK_INT(count_changes(w, 1), 1);
		set_machine_loss(w, 0, 0);
		run_world(w, 140);
		CHECK_INT(state_of(w, 0), FITNESS_FIT);
		CHECK_INT(count_changes(w, 1), 1);
	}
}

TEST(fitness, a_master_that_only_the_nodes_miss_is_found)
{
	FOR_WORLDS(w, 1)
	{
		if (w->shape.first_node == 0 || w->shape.machines == w->shape.masters)
			continue;
		run_world(w, 30);
		for (size_t node = w->shape.first_node; node < MACHINES; node++)
			set_loss(w, 0, node, 100);
		run_world(w, 40);
		CHECK_INT(state_of(w, 0), FITNESS_FAILING);
		CHECK(fitness_is_replaceable(&w->fitness[0], "a"));
		CHECK_INT(count_changes(w, 1), 1);
	}
}

TEST(fitness, one_node_counts_among_few_but_not_among_many)
{
	scoped_free struct world *few = world_new((struct shape){ 3, 3, 5 }, 1);
	scoped_free struct world *many = world_new((struct shape){ 3, 3, 12 }, 1);

	set_loss(few, 0, 4, 100);
	set_loss(many, 0, 4, 100);
	run_world(few, 60);
	run_world(many, 60);
	CHECK_INT(state_of(few, 0), FITNESS_FAILING);
	CHECK_STR(few->fitness[1].masters[0].verdict.complainers, "e");
	CHECK_INT(count_changes(many, 0), 0);
}

TEST(fitness, a_cut_between_two_masters_blames_neither)
{
	scoped_free struct world *w = world_new((struct shape){ 3, 3, 5 }, 1);

	set_loss(w, 0, 1, 100);
	run_world(w, 300);
	CHECK_INT(count_changes(w, 0), 0);
}

TEST(fitness, the_leader_stays_if_all_are_failing)
{
	scoped_free struct world *w = world_new((struct shape){ 3, 3, 6 }, 1);

	for (size_t i = 0; i < 3; i++)
		set_loss(w, i, 3 + i, 100);
	run_world(w, 60);
	w->hand_overs = 0;
	run_world(w, 600);
	CHECK_INT(w->hand_overs, 0);
	for (size_t i = 0; i < 3; i++) {
		CHECK_INT(state_of(w, i), FITNESS_FAILING);
		CHECK(!fitness_is_replaceable(&w->fitness[i], names[i]));
	}
}

TEST(fitness, a_starved_leader_hands_over_unless_it_is_alone)
{
	for (size_t masters = 1; masters <= 3; masters++) {
		scoped_free struct world *w =
			world_new((struct shape){ masters, masters, masters }, 1);

		w->vitals[0].late_ms = 700;
		run_world(w, 60);
		CHECK_INT(count_changes(w, 1), masters > 1);
		CHECK_INT(state_of(w, 0), masters > 1 ? FITNESS_FAILING : FITNESS_FIT);
	}
}

TEST(fitness, a_fault_that_follows_the_leader_is_not_passed_on_and_on)
{
	scoped_free struct world *busy = world_new((struct shape){ 3, 3, 5 }, 1);
	scoped_free struct world *idle = world_new((struct shape){ 3, 3, 5 }, 1);

	busy->leader_is_slow = idle->leader_is_slow = busy->vitals[0].is_busy = true;
	run_world(busy, HOUR_S);
	CHECK_INT(count_changes(busy, 0), 0);
	run_world(idle, 2 * HOUR_S);
	idle->hand_overs = 0;
	run_world(idle, HOUR_S);
	CHECK(idle->hand_overs <= 3);
}

TEST(fitness, a_master_that_relapses_stays_out_for_longer)
{
	scoped_free struct world *w = world_new((struct shape){ 3, 3, 5 }, 1);
	size_t before_s = 0;

	for (size_t round = 0; round < 4; round++) {
		set_machine_loss(w, 1, 100);
		run_world(w, 40);
		set_machine_loss(w, 1, 0);
		w->out_s[1] = 0;
		run_world(w, 100);
		CHECK(w->out_s[1] > before_s);
		before_s = w->out_s[1];
	}
	CHECK(before_s >= 40);
}

TEST(fitness, a_flapping_master_stays_out_but_not_one_that_restarts)
{
	scoped_free struct world *w = world_new((struct shape){ 3, 3, 3 }, 1);

	run_world(w, 5);
	for (size_t i = 0; i < 20; i++) {
		if (i == 4)
			CHECK_INT(count_changes(w, 0), 0);
		if (i == 6)
			w->out_s[1] = 0;
		w->is_absent[1] = !w->is_absent[1];
		run_world(w, 2);
	}
	CHECK_INT(w->out_s[1], 28);
	CHECK_INT(fitness_state_of(&w->fitness[1], "a"), FITNESS_FIT);
}

TEST(fitness, a_calm_cluster_makes_few_trials)
{
	scoped_free struct world *w = world_new((struct shape){ 3, 3, 12 }, 1);

	set_machine_loss(w, 3, 100);
	run_world(w, 60);
	w->trials = 0;
	run_world(w, 600);
	CHECK_INT(w->trials, 600 / 30 * 3 * 3);
}
