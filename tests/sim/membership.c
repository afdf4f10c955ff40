/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a cluster that grows from one member to five, replaces lost disks and shrinks again, with
 * faults at the steps of each change.
 *
 * A step is any member's receiving, applying or undoing a configuration. A fault follows it within
 * milliseconds, so that messages and writes of that step are lost in part.
 *
 * In an outage only a bare majority runs, of the committed configuration and of each newer one
 * (Raft thesis, section 4.1). It must elect a leader and commit a new entry. Each change must end.
 */
#include "store/store_private.h"
#include "tests/sim/sim.h"

#define POLL_MS           20
#define OUTAGE_MS         30000
#define CHANGE_MS         60000
#define FAULTS_PER_CHANGE 4
#define REPLACE           0

/* The number of voters after each change. REPLACE: one of them loses its disk. */
static const int plan[] = { 1, 2, 3, REPLACE, 5, REPLACE, 4, 3, 2, 1, 3 };

/* A configuration in a member's log. */
struct logged_conf {
	uint64_t index;
	struct conf conf;
};

struct sim_membership {
	struct sim *sim;
	struct rng rng;
	enum { CHANGING, FAULT_DUE, PARTITIONED, OUTAGE, DONE } state;
	size_t change;   /* In plan. */
	unsigned voters; /* After this change, a bit for each member. */
	uint64_t change_began_ms;
	unsigned faults_left;
	size_t stepped;        /* FAULT_DUE: the member whose step it follows. */
	uint64_t until_ms;     /* PARTITIONED, OUTAGE */
	uint64_t last_index;   /* The highest that any log has had. */
	uint64_t outage_index; /* last_index when the outage began. */
	unsigned running;      /* OUTAGE: the members that are not kept down. */
	uint64_t steps[SIM_MEMBERS_MAX];
	struct logged_conf committed;
	struct logged_conf newest[SIM_MEMBERS_MAX];
	struct {
		struct sim_call call;
		struct store_write write;
		uint64_t raft_id;
		bool busy;
	} removal;
};

/* One of the members in a set that is not empty. */
static size_t pick_member(struct sim_membership *c, unsigned set)
{
	size_t index;

	do {
		index = (size_t)rng_below(&c->rng, SIM_MEMBERS_MAX);
	} while (!(set & 1u << index));
	return index;
}

static unsigned installed_members(const struct sim *s)
{
	unsigned set = 0;

	for (size_t i = 0; i < s->member_count; i++)
		set |= (unsigned)(s->members[i].peers != 0) << i;
	return set;
}

/* ---- the administrator ---- */

static void on_removal_answered(struct store_write *write, const struct store_result *result)
{
	struct sim_membership *c = container_of(write, struct sim_membership, removal.write);

	sim_call_ended(&c->removal.call);
	c->removal.busy = false;
}

static void on_removal_lost(struct sim_call *call)
{
	container_of(call, struct sim_membership, removal.call)->removal.busy = false;
}

static void submit_removal(struct sim_call *call)
{
	struct sim_membership *c = container_of(call, struct sim_membership, removal.call);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__MemberInfo info = TRIPOD__LOG__MEMBER_INFO__INIT;

	info.member = c->removal.raft_id;
	info.leaving = true;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
	command.member_info = &info;
	c->removal.write = (struct store_write){ .command = &command,
						 .loop = call->member->api,
						 .timeout_ms = 1000,
						 .done = on_removal_answered };
	store_write_submit(call->member->store, &c->removal.write);
}

/* Repeated until the member is removed, since a request can be lost. */
static void request_removal(struct sim_membership *c)
{
	struct sim_member *at = sim_member_pick(c->sim);

	if (at == NULL || c->removal.busy ||
	    conf_find(&c->committed.conf, c->removal.raft_id) == NULL)
		return;
	c->removal.busy = true;
	c->removal.call = (struct sim_call){ .submit = submit_removal, .lost = on_removal_lost };
	sim_call_start(&c->removal.call, at);
}

/* A new member is configured with one of the members in `others`, or with all of them. */
static void configure_member(struct sim_membership *c, size_t index, unsigned others)
{
	struct sim_member *m = &c->sim->members[index];

	m->join_only = others != 0;
	if (others != 0 && rng_chance(&c->rng, 500))
		others = 1u << pick_member(c, others);
	m->peers = others | 1u << index;
	c->newest[index].index = 0;
}

/* The first and the last member are masters. */
static unsigned without_witness(const struct sim *s, unsigned set)
{
	return s->witness != NULL ? set & ~(1u << s->witness->index) : set;
}

static size_t pick_leaving(struct sim_membership *c)
{
	unsigned masters = without_witness(c->sim, c->voters);

	return pick_member(c, __builtin_popcount(masters) > 1 ? c->voters : c->voters & ~masters);
}

/* A witness is the third member. */
static size_t pick_joining(struct sim_membership *c, unsigned set)
{
	unsigned masters = without_witness(c->sim, set);

	return pick_member(c, masters != set && __builtin_popcount(c->voters) == 2 ? set & ~masters
										   : masters);
}

static void begin_change(struct sim_membership *c)
{
	const unsigned all = (1u << SIM_MEMBERS_MAX) - 1, before = c->voters;
	struct sim *s = c->sim;
	int count = plan[c->change];
	size_t index;

	sim_trace(s, "change %zu: to %d voters", c->change, count);
	c->change_began_ms = sim_ms(s);
	c->faults_left = s->options.quiet ? 0 : FAULTS_PER_CHANGE;
	if (count == REPLACE) {
		index = pick_member(c, before);
		sim_member_wipe(&s->members[index], rng_range(&c->rng, 100, 1000));
		configure_member(c, index, before & ~(1u << index));
	} else if (count < __builtin_popcount(before)) {
		index = pick_leaving(c);
		c->voters &= ~(1u << index);
		c->removal.raft_id = s->members[index].raft_id;
	}
	while (count > __builtin_popcount(c->voters)) {
		index = pick_joining(c, all & ~c->voters);
		c->voters |= 1u << index;
		configure_member(c, index, before);
		sim_member_start(&s->members[index]);
	}
}

static void end_change(struct sim_membership *c)
{
	struct sim *s = c->sim;
	unsigned removed = installed_members(s) & ~c->voters;

	for (size_t i = 0; i < s->member_count; i++) {
		if (removed & 1u << i) {
			s->members[i].peers = 0;
			sim_member_wipe(&s->members[i], 0);
		}
	}
	if (++c->change == ARRAY_SIZE(plan))
		c->state = DONE;
	else
		begin_change(c);
}

/* ---- faults ---- */

static void crash_members(struct sim_membership *c, unsigned set)
{
	for (size_t i = 0; i < c->sim->member_count; i++) {
		if (set & 1u << i)
			sim_member_crash(&c->sim->members[i],
					 rng_chance(&c->rng, 600) ? SIM_CRASH_POWER
								  : SIM_CRASH_PROCESS,
					 rng_range(&c->rng, 5, 1200));
	}
}

static bool is_majority(const struct sim *s, unsigned set, const struct conf *conf)
{
	size_t votes = 0;

	for (size_t i = 0; i < s->member_count; i++) {
		const struct conf_member *m = conf_find(conf, s->members[i].raft_id);

		votes += (set & 1u << i) && m != NULL && m->role == CONF_VOTER;
	}
	return votes > conf_voters(conf) / 2;
}

static bool is_majority_of_all(const struct sim_membership *c, unsigned set)
{
	for (size_t i = 0; i < c->sim->member_count; i++) {
		if (c->newest[i].index > c->committed.index &&
		    !is_majority(c->sim, set, &c->newest[i].conf))
			return false;
	}
	return is_majority(c->sim, set, &c->committed.conf);
}

/* Keeps as many members down as a majority can do without. */
static void begin_outage(struct sim_membership *c)
{
	struct sim *s = c->sim;
	unsigned running = installed_members(s);

	for (unsigned untried = running; untried != 0;) {
		size_t index = pick_member(c, untried);

		untried &= ~(1u << index);
		if (!is_majority_of_all(c, running & ~(1u << index)))
			continue;
		running &= ~(1u << index);
		s->members[index].held = true;
		sim_trace(s, "%s stays down", s->members[index].name);
	}
	crash_members(c, ~running);
	c->state = OUTAGE;
	c->running = running;
	c->until_ms = sim_ms(s) + OUTAGE_MS;
	c->outage_index = c->last_index;
}

static void end_outage(struct sim_membership *c)
{
	for (size_t i = 0; i < c->sim->member_count; i++) {
		struct sim_member *m = &c->sim->members[i];

		if (m->held)
			sim_member_start(m);
		m->held = false;
	}
	c->state = CHANGING;
}

static void begin_partition(struct sim_membership *c, unsigned side)
{
	struct sim *s = c->sim;

	sim_trace(s, "partition %#x", side);
	s->counts.partitions++;
	for (size_t i = 0; i < s->member_count; i++) {
		for (size_t j = 0; j < s->member_count; j++)
			sim_net_block(s->net, i, j, (side >> i & 1) != (side >> j & 1));
	}
	c->state = PARTITIONED;
	c->until_ms = sim_ms(s) + rng_range(&c->rng, 100, 2500);
}

static void on_fault_due(void *data)
{
	struct sim_membership *c = data;
	unsigned hit = (unsigned)rng_below(&c->rng, 1u << SIM_MEMBERS_MAX);

	if (rng_chance(&c->rng, 400))
		hit = 1u << c->stepped;
	if (rng_chance(&c->rng, 250)) {
		begin_partition(c, hit);
		return;
	}
	crash_members(c, hit);
	c->state = CHANGING;
	if (rng_chance(&c->rng, 600))
		begin_outage(c);
}

/* ---- observation ---- */

static void record_configurations(struct sim_membership *c, size_t index)
{
	const struct store *store = c->sim->members[index].store;
	struct logged_conf *newest = &c->newest[index];

	if (store->raft.conf_index > c->committed.index)
		c->committed = (struct logged_conf){ store->raft.conf_index, store->applied_conf };
	newest->index = wal_last(store->wal);
	while (newest->index > store->raft.conf_index &&
	       wal_kind(store->wal, newest->index) != WAL_CHANGE)
		newest->index--;
	raft_core_conf(store->core, &newest->conf);
}

void sim_membership_look(struct sim_membership *c)
{
	struct sim *s = c->sim;

	for (size_t i = 0; i < s->member_count; i++) {
		const struct store *store = s->members[i].store;
		uint64_t step;

		if (!sim_member_serves(&s->members[i]) || store->core == NULL)
			continue;
		c->last_index = max(c->last_index, raft_core_last(store->core));
		step = store->raft.conf_index * 2 + raft_core_conf_pending(store->core);
		if (step == c->steps[i])
			continue;
		c->steps[i] = step;
		record_configurations(c, i);
		if (c->state != CHANGING || c->faults_left == 0 || !rng_chance(&c->rng, 250))
			continue;
		c->faults_left--;
		c->state = FAULT_DUE;
		c->stepped = i;
		world_at(s->w, sim_ms(s) + rng_below(&c->rng, 4), on_fault_due, c);
	}
}

static bool has_committed_since_outage(const struct sim_membership *c)
{
	for (size_t i = 0; i < c->sim->member_count; i++) {
		const struct sim_member *m = &c->sim->members[i];

		if (sim_member_serves(m) && store_serves_as_leader(m->store) &&
		    m->store->applied > c->outage_index)
			return true;
	}
	return false;
}

static void on_poll(void *data)
{
	struct sim_membership *c = data;
	struct sim *s = c->sim;

	request_removal(c);
	switch (c->state) {
	case CHANGING:
		if (sim_voters_are(s, c->voters))
			end_change(c);
		else if (sim_ms(s) > c->change_began_ms + CHANGE_MS)
			sim_fail(s, "change %zu of the membership does not end", c->change);
		break;
	case PARTITIONED:
		if (sim_ms(s) >= c->until_ms) {
			sim_net_heal(s->net);
			c->state = CHANGING;
		}
		break;
	case OUTAGE:
		/* A leader may begin a change before it notices that members are down. */
		if (has_committed_since_outage(c) || !is_majority_of_all(c, c->running))
			end_outage(c);
		else if (sim_ms(s) >= c->until_ms)
			sim_fail(s,
				 "a majority runs and commits nothing, in change %zu of the "
				 "membership",
				 c->change);
		break;
	case FAULT_DUE:
		break;
	case DONE:
		return;
	}
	world_at(s->w, sim_ms(s) + POLL_MS, on_poll, c);
}

bool sim_membership_done(const struct sim_membership *c)
{
	return c->state == DONE;
}

struct sim_membership *sim_membership_new(struct sim *s)
{
	struct sim_membership *c = NEW(struct sim_membership);

	c->sim = s;
	rng_seed(&c->rng, rng_u64(&s->rng));
	/* Slow disks and links keep members at different steps for longer. */
	if (rng_chance(&c->rng, 500)) {
		world_set_delays(s->w, (uint32_t)rng_range(&c->rng, 3, 40), 200);
		sim_net_quality(s->net, &(struct sim_quality){
						.delay_ms = (uint32_t)rng_range(&c->rng, 1, 10) });
	}
	begin_change(c);
	world_at(s->w, sim_ms(s) + POLL_MS, on_poll, c);
	return c;
}

void sim_membership_free(struct sim_membership *c)
{
	free(c);
}
