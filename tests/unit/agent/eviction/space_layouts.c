/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random nodes follow their accounts until nothing more happens. Each loss is checked against what the
 * disks really contain.
 */
#include "agent/node/eviction/node_space.h"
#include "base/rand.h"
#include "tests/lib/test.h"

#define LAYOUTS  4000
#define DISKS    4
#define ITEMS    4
#define ROUNDS   16
#define ROUND_MS 70000

/* Amounts are in the unit of the layout. The other unit is never short. */
struct layout {
	struct rng rng;
	enum space_unit unit;
	struct config_agent keys;
	struct disk {
		uint64_t capacity, available;
	} disks[DISKS], *of[SPACE_USES];
	uint64_t images, logs, pods[ITEMS];
	struct space_volume kept[SPACE_USES][ITEMS];
	struct node_space_facts facts;
	struct node_space space;
	size_t purges, evictions;
};

/* Every order of magnitude is as likely as any other. */
static uint64_t draw_amount(struct rng *rng, uint64_t most, uint64_t halvings)
{
	return rng_range(rng, 0, most >> rng_below(rng, halvings));
}

static uint64_t draw_content(struct layout *l, enum space_use use)
{
	const struct disk *d = l->of[use];

	return draw_amount(&l->rng, (d->capacity - d->available) / 14,
			   rng_chance(&l->rng, 700) ? 2 : 40);
}

static void draw_layout(struct layout *l, struct arena *a)
{
	const uint64_t count = rng_range(&l->rng, 1, DISKS);

	l->unit = (enum space_unit)rng_below(&l->rng, SPACE_UNITS);
	l->keys.eviction = eviction_defaults;
	for (size_t i = EVICTION_NODEFS; i <= EVICTION_IMAGEFS_INODES; i++)
		if (rng_chance(&l->rng, 300))
			l->keys.eviction.of[i].percent = (double)rng_below(&l->rng, 4) * 10;
	for (struct disk *d = l->disks; d < l->disks + count; d++) {
		d->capacity = (l->unit == SPACE_BYTES ? UINT64_C(50000000) : 5000)
			      << rng_below(&l->rng, 24);
		d->available = draw_amount(&l->rng, d->capacity, 10);
	}
	for (size_t use = 0; use < SPACE_USES; use++)
		l->of[use] = &l->disks[rng_below(&l->rng, count)];
	l->images = draw_content(l, SPACE_FOR_IMAGES);
	l->logs = draw_content(l, SPACE_FOR_LOGS);
	for (size_t i = 0; i < ITEMS; i++) {
		const enum space_use use =
			rng_chance(&l->rng, 500) ? SPACE_FOR_CLAIMS : SPACE_FOR_COPIES;
		struct space_volume *v = &l->kept[use][l->facts.of[use].kept_count++];

		v->name = arena_printf(a, "v%zu", i);
		v->amounts[l->unit] = draw_content(l, use);
		l->pods[i] = draw_content(l, SPACE_FOR_NODE);
	}
	l->facts.keys = &l->keys;
}

static void observe_layout(struct layout *l)
{
	struct eviction_observation seen[EVICTION_SIGNALS] = { 0 };

	for (size_t use = 0; use < SPACE_USES; use++) {
		struct space_storage *s = &l->facts.of[use];
		const struct disk *d = l->of[use];

		s->kept = l->kept[use];
		s->device = (uint64_t)(d - l->disks) + 1;
		s->disk = l->unit == SPACE_BYTES
				  ? (struct disk_space){ d->capacity, d->available }
				  : (struct disk_space){ .inodes = d->capacity,
							 .inodes_free = d->available };
	}
	node_space_measure(&l->space, &l->facts);
	node_space_observe(&l->space, seen);
	eviction_observe(&l->space.pressure, &l->keys.eviction, seen, (int64_t)l->facts.now_ms, 0);
	node_space_follow_pressure(&l->space, &l->keys.eviction, l->facts.now_ms);
}

/* ---- what is true, without the account ---- */

static uint64_t find_threshold(const struct layout *l, const struct disk *d)
{
	const struct eviction_threshold *t = l->keys.eviction.of + l->unit;
	const uint64_t node = eviction_threshold_amount(&t[EVICTION_NODEFS], d->capacity),
		       images = eviction_threshold_amount(&t[EVICTION_IMAGEFS], d->capacity);

	return max(d == l->of[SPACE_FOR_NODE] ? node : 0,
		   d == l->of[SPACE_FOR_IMAGES] ? images : 0);
}

static uint64_t find_critical(const struct layout *l, const struct disk *d)
{
	return min(d->capacity / 50, l->unit == SPACE_BYTES ? UINT64_C(8) << 30 : 200000);
}

static uint64_t sum_kept(const struct layout *l, const struct disk *d)
{
	uint64_t sum = 0;

	for (size_t use = 0; use < SPACE_USES; use++)
		for (size_t i = 0; i < ITEMS && l->of[use] == d; i++)
			sum += l->kept[use][i].amounts[l->unit];
	return space_is_negligible(l->unit, sum) ? 0 : sum;
}

static uint64_t *find_holder(struct layout *l, const struct disk *d)
{
	for (size_t i = 0; i < ITEMS && d == l->of[SPACE_FOR_NODE]; i++)
		if (!space_is_negligible(l->unit, l->pods[i]))
			return &l->pods[i];
	return NULL;
}

static void check_nothing_is_cheaper(const struct layout *l, const struct disk *d)
{
	CHECK(d != l->of[SPACE_FOR_IMAGES] || l->images == 0);
	CHECK(d != l->of[SPACE_FOR_LOGS] || l->logs == 0);
}

/* ---- the agent and the masters ---- */

static void free_content(struct disk *d, uint64_t *content)
{
	d->available += *content;
	*content = 0;
}

/* Returns whether a pod was evicted, which ends a round. */
static bool take_action(struct layout *l, struct disk *d, enum space_action action)
{
	CHECK(d->available < max(find_threshold(l, d), find_critical(l, d)));
	if (action == SPACE_REMOVE_IMAGES) {
		CHECK(d == l->of[SPACE_FOR_IMAGES]);
		free_content(d, &l->images);
		return false;
	}
	if (action == SPACE_REMOVE_LOGS) {
		CHECK(d == l->of[SPACE_FOR_LOGS]);
		free_content(d, &l->logs);
		check_nothing_is_cheaper(l, d);
		return false;
	}
	check_nothing_is_cheaper(l, d);
	if (action == SPACE_EVICT_EXCEEDING) { /* The pods of these layouts have no claims. */
		CHECK(d->available < find_critical(l, d));
		return false;
	}
	CHECK(d->available < find_threshold(l, d));
	if (action == SPACE_EVICT_ANY)
		CHECK(d->available < find_critical(l, d) && find_holder(l, d) == NULL);
	if (find_holder(l, d) == NULL)
		return false;
	free_content(d, find_holder(l, d));
	l->evictions++;
	return true;
}

static void run_round(struct layout *l, enum space_use use)
{
	const struct space_account *s = &l->space.disks.items[use].accounts[l->unit];
	enum space_action from = SPACE_REMOVE_IMAGES, action;

	while ((action = space_next_action(s, from)) != SPACE_NO_ACTION &&
	       !take_action(l, l->of[use], action)) {
		from = action + 1;
		observe_layout(l);
	}
	l->space.shortages[use][l->unit].reached = from;
	observe_layout(l);
}

static void purge_volumes(struct layout *l, struct disk *d, const struct space_request *r)
{
	const uint64_t goal = 2 * find_critical(l, d), before = d->available;
	struct space_item items[ITEMS];
	size_t count = 0;

	check_nothing_is_cheaper(l, d);
	CHECK(r->need.is_urgent && before < find_critical(l, d));
	CHECK(before >= find_threshold(l, d) || find_holder(l, d) == NULL);
	for (size_t use = 0; use < SPACE_USES; use++) {
		for (size_t i = 0; i < l->facts.of[use].kept_count; i++) {
			struct space_volume *v = &l->kept[use][i];
			const uint64_t amount = space_request_amount(r, v->name);

			CHECK_INT(amount, l->of[use] == d ? v->amounts[l->unit] : 0);
			items[count++] = (struct space_item){ amount, &v->amounts[l->unit] };
		}
	}
	count = space_choose(items, count, r->need.amount);
	for (size_t i = 0; i < count; i++)
		free_content(d, items[i].data);
	/* It has helped, and no volume could have been spared. */
	CHECK(d->available >= before + goal / 128);
	for (size_t i = 0; i < count; i++)
		CHECK(items[i].amount > 0 && d->available - items[i].amount < goal);
	l->purges++;
}

static void answer_request(struct layout *l, enum space_use use)
{
	scoped_arena a = { 0 };
	const char *text = node_space_request(&l->space, &a, &l->facts, use);
	struct space_request r;

	if (text == NULL)
		return;
	r = space_request_parse(&a, BYTES_STR(text));
	purge_volumes(l, l->of[use], &r);
	observe_layout(l);
}

/* A pod takes all that is left, between two rounds. */
static void fill_node(struct layout *l)
{
	struct disk *d = l->of[SPACE_FOR_NODE];

	if (d->available < find_critical(l, d))
		return;
	l->pods[0] += d->available;
	d->available = 0;
}

static void check_end(struct layout *l, enum space_use use)
{
	struct space_account s = space_disk_of(&l->space.disks, use)->accounts[l->unit];
	const struct space_levels levels = space_find_levels(&s);
	const struct disk *d = l->of[use];
	const uint64_t first_loss = max(find_threshold(l, d), find_critical(l, d));

	/* A disk stays short only if nothing is left that would help. */
	if (d->available < first_loss)
		check_nothing_is_cheaper(l, d);
	if (d->available < find_threshold(l, d))
		CHECK(find_holder(l, d) == NULL);
	if (d->available < find_critical(l, d))
		CHECK(sum_kept(l, d) <= find_critical(l, d) / 25);
	/* A warning precedes any loss, and copies and snapshots cause none. */
	CHECK(levels.copies > levels.warning && levels.warning > first_loss);
	for (int i = 0; i < 20; i++)
		s.available -= space_for_snapshot(&s);
	CHECK(s.available >= min(first_loss, d->available));
}

TEST(space_layouts, the_cheapest_goes_first_and_only_what_helps)
{
	size_t purges = 0, evictions = 0;

	for (uint64_t i = 0; i < LAYOUTS; i++) {
		struct layout l = { 0 };
		scoped_arena a = { 0 };

		rng_seed(&l.rng, test_seed() * LAYOUTS + i);
		draw_layout(&l, &a);
		for (int round = 0; round < ROUNDS; round++) {
			l.facts.now_ms += ROUND_MS;
			if (round == ROUNDS / 2)
				fill_node(&l);
			observe_layout(&l);
			answer_request(&l, SPACE_FOR_CLAIMS);
			answer_request(&l, SPACE_FOR_COPIES);
			for (enum space_use use = 0; use < SPACE_USES; use++)
				run_round(&l, use);
		}
		for (enum space_use use = 0; use < SPACE_USES; use++)
			check_end(&l, use);
		purges += l.purges;
		evictions += l.evictions;
	}
	CHECK(purges > LAYOUTS / 10 && evictions > LAYOUTS / 10);
}

TEST(space, what_sparse_copies_may_take_is_not_free_for_other_uses)
{
	const struct config_agent keys = { .eviction = eviction_defaults };
	struct node_space_facts facts = { .keys = &keys };
	struct node_space space = { 0 };

	for (size_t use = 0; use < SPACE_USES; use++)
		facts.of[use] = (struct space_storage){ .device = 1, .disk = { 1000, 700 } };
	facts.of[SPACE_FOR_COPIES].promised_bytes = 600;
	node_space_measure(&space, &facts);
	CHECK_INT(space_disk_of(&space.disks, SPACE_FOR_IMAGES)->accounts[SPACE_BYTES].available,
		  100);
	facts.of[SPACE_FOR_COPIES].promised_bytes = 800;
	node_space_measure(&space, &facts);
	CHECK_INT(space_disk_of(&space.disks, SPACE_FOR_IMAGES)->accounts[SPACE_BYTES].available,
		  0);
}
