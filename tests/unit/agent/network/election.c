/* SPDX-License-Identifier: Apache-2.0 */
/* edge/announce/election.c and link_check.c: nodes and a router on a simulated link, in virtual time. */
#include "edge/announce/election.h"

#include <stdio.h>

#include "base/array.h"
#include "base/rand.h"
#include "tests/lib/test.h"

#define NODES     3
#define ROUTER    NODES
#define MACHINES  (NODES + 1)
#define ADDRESSES 8
#define SLOTS     1024 /* Of frames under way, one for each millisecond. */
#define GOAL_MS   450

struct frame {
	enum { CLAIM, PROBE, ANSWER, MISSING, RELAYED, ECHO_REQUEST, ECHO } type;
	size_t from, to;
	struct election_claim claim;
	bool is_large;
};

struct frames {
	struct frame *items;
	size_t count, cap;
};

struct machine {
	struct election election;
	struct election_effects effects;
	struct frames unread;
	bool is_deaf, is_mute, has_mtu_hole;
	bool is_cut_from[MACHINES];
	unsigned loss_percent, delay_ms; /* Of its link, in each direction. */
	uint64_t paused_until_ms;        /* Its process. The kernel runs. */
	unsigned announcements[ADDRESSES];
};

struct link {
	struct machine machines[MACHINES];
	struct frames slots[SLOTS];
	struct rng rng;
	uint64_t now_ms;
	/* In the last run_link: time in which address 0 had several holders or none, changes of any
	 * holder, and probes. */
	unsigned both_ms, nobody_ms, changes, probes;
};

static struct ip machine_ip(size_t i)
{
	return (struct ip){ .len = 4, .bytes = { 10, 0, 0, (uint8_t)(i + 1) } };
}

static struct ip balanced_ip(size_t i)
{
	return (struct ip){ .len = 4, .bytes = { 10, 0, 1, (uint8_t)i } };
}

static void set_rank(struct link *l, size_t node, enum election_rank rank)
{
	struct machine *m = &l->machines[node];
	struct election_address list[ADDRESSES] = { 0 };

	for (size_t i = 0; i < ADDRESSES; i++) {
		list[i].ip = balanced_ip(i);
		list[i].rank = rank;
	}
	election_set(&m->election, list, ADDRESSES, l->now_ms, &m->effects);
	m->effects.next_ms = 0;
}

static void start_process(struct link *l, size_t node, bool has_router)
{
	struct election *e = &l->machines[node].election;
	const struct ip ip = machine_ip(node);

	election_init(e, &ip);
	for (size_t i = 1; i < NODES; i++)
		e->link.neighbours.nodes[i - 1] = machine_ip((node + i) % NODES);
	if (has_router)
		e->link.neighbours.router = machine_ip(ROUTER);
	set_rank(l, node, ELECTION_PREFERRED);
}

static struct link *link_new(bool has_router)
{
	struct link *l = NEW(struct link);

	l->now_ms = 1000;
	rng_seed(&l->rng, test_seed());
	for (size_t i = 0; i < NODES; i++)
		start_process(l, i, has_router);
	return l;
}

static void link_free(struct link *l)
{
	for (size_t i = 0; i < MACHINES; i++) {
		election_deinit(&l->machines[i].election);
		election_effects_deinit(&l->machines[i].effects);
		free(l->machines[i].unread.items);
	}
	for (size_t i = 0; i < SLOTS; i++)
		free(l->slots[i].items);
	free(l);
}

static void add_frame(struct frames *list, struct frame frame)
{
	ARRAY_GROW(list->items, list->count, list->cap);
	list->items[list->count++] = frame;
}

static bool leaves(struct link *l, size_t from)
{
	return !l->machines[from].is_mute &&
	       rng_range(&l->rng, 0, 99) >= l->machines[from].loss_percent;
}

static bool arrives(struct link *l, size_t from, size_t to)
{
	const struct machine *m = &l->machines[to];

	return to != from && !m->is_deaf && !m->is_cut_from[from] &&
	       !l->machines[from].is_cut_from[to] && rng_range(&l->rng, 0, 99) >= m->loss_percent;
}

static void queue_frame(struct link *l, struct frame f)
{
	const uint64_t at_ms =
		l->now_ms + 1 + l->machines[f.from].delay_ms + l->machines[f.to].delay_ms;

	add_frame(&l->slots[at_ms % SLOTS], f);
}

static void send_frame(struct link *l, struct frame f)
{
	if (f.is_large && (l->machines[f.from].has_mtu_hole || l->machines[f.to].has_mtu_hole))
		return;
	if (leaves(l, f.from) && arrives(l, f.from, f.to))
		queue_frame(l, f);
}

/* All claims of a turn share a datagram, and so do all questions. */
static void send_effects(struct link *l, size_t from)
{
	struct machine *m = &l->machines[from];
	const struct election_effects *out = &m->effects;
	const bool claims_leave = out->claim_count > 0 && leaves(l, from);

	for (size_t to = 0; to < NODES; to++) {
		const bool arrive = claims_leave && arrives(l, from, to);

		for (size_t i = 0; i < out->claim_count && arrive; i++)
			queue_frame(l, (struct frame){ CLAIM, from, to, out->claims[i] });
	}
	for (size_t i = 0; i < out->asked.count; i++) {
		const size_t to = out->asked.items[i].bytes[3] - 1u;
		const bool arrive = leaves(l, from) && arrives(l, from, to);

		for (size_t j = 0; j < out->missing.count && arrive; j++)
			queue_frame(l,
				    (struct frame){ MISSING, from, to, { out->missing.items[j] } });
	}
	for (size_t i = 0; i < out->probed.count; i++)
		send_frame(l, (struct frame){ PROBE, from, out->probed.items[i].bytes[3] - 1u });
	for (int large = 0; large < 2; large++) {
		const struct ip_list *nodes = &out->echoes[large];

		for (size_t i = 0; i < nodes->count; i++)
			send_frame(l, (struct frame){ ECHO_REQUEST, from,
						      nodes->items[i].bytes[3] - 1u,
						      .is_large = large });
		l->probes += (unsigned)nodes->count;
	}
	for (size_t i = 0; i < out->announce.count; i++)
		m->announcements[out->announce.items[i].bytes[3]]++;
	l->changes += (unsigned)out->change_count;
	l->probes += (unsigned)out->probed.count;
	election_effects_clear(&m->effects);
}

static void read_frame(struct link *l, const struct frame *f)
{
	struct election *e = &l->machines[f->to].election;
	const struct ip from = machine_ip(f->from);

	if (f->type == CLAIM)
		election_receive(e, &from, &f->claim, l->now_ms);
	else if (f->type == ANSWER)
		election_add_answer(e, &from, l->now_ms);
	else if (f->type == ECHO_REQUEST)
		send_frame(l, (struct frame){ ECHO, f->to, f->from, .is_large = f->is_large });
	else if (f->type == ECHO)
		mtu_check_add_echo(&e->mtu, f->is_large);
	else if (f->type == RELAYED)
		election_receive_relayed(e, &f->claim.ip, l->now_ms);
	else if (election_vouches_for(e, &f->claim.ip, l->now_ms))
		send_frame(l, (struct frame){ RELAYED, f->to, f->from, f->claim });
}

/* As in the announcer, a step happens only after input or at next_ms. */
static void run_process(struct link *l, size_t node)
{
	struct machine *m = &l->machines[node];

	if (l->now_ms < m->paused_until_ms ||
	    (m->unread.count == 0 && l->now_ms < m->effects.next_ms))
		return;
	for (size_t i = 0; i < m->unread.count; i++)
		read_frame(l, &m->unread.items[i]);
	m->unread.count = 0;
	election_step(&m->election, l->now_ms, &m->effects);
	send_effects(l, node);
}

static bool serves(const struct link *l, size_t node, size_t address)
{
	const struct machine *m = &l->machines[node];
	const struct ip ip = balanced_ip(address);

	return !m->is_deaf && !m->is_mute && election_holds(&m->election, &ip);
}

static unsigned count_holders(const struct link *l, size_t address)
{
	unsigned n = 0;

	for (size_t i = 0; i < NODES; i++)
		n += serves(l, i, address);
	return n;
}

static size_t find_holder(const struct link *l)
{
	for (size_t i = 0; i < NODES; i++)
		if (serves(l, i, 0))
			return i;
	return NODES;
}

static void run_link(struct link *l, unsigned ms)
{
	l->both_ms = l->nobody_ms = l->changes = l->probes = 0;
	for (unsigned t = 0; t < ms; t++) {
		struct frames *due = &l->slots[++l->now_ms % SLOTS];

		for (const struct frame *f = due->items; f < due->items + due->count; f++) {
			if (f->type == PROBE)
				send_frame(l, (struct frame){ ANSWER, f->to, f->from });
			else
				add_frame(&l->machines[f->to].unread, *f);
		}
		due->count = 0;
		for (size_t i = 0; i < NODES; i++)
			run_process(l, i);
		l->both_ms += count_holders(l, 0) > 1;
		l->nobody_ms += count_holders(l, 0) == 0;
	}
}

static void check_one_holder(const struct link *l)
{
	for (size_t i = 0; i < ADDRESSES; i++)
		CHECK_INT(count_holders(l, i), 1);
}

/* Runs until all ranks count, and to a random moment between two claims. Returns the holder of address 0. */
static size_t settle_link(struct link *l)
{
	run_link(l, ELECTION_OUTDATED_MS + (unsigned)rng_range(&l->rng, 1000, 2000));
	check_one_holder(l);
	ASSERT(find_holder(l) < NODES);
	return find_holder(l);
}

static void set_power(struct machine *m, bool is_on)
{
	m->is_deaf = m->is_mute = !is_on;
}

TEST(election, each_address_has_one_holder_and_nodes_share_them)
{
	struct link *l = link_new(true);
	unsigned of_node[NODES] = { 0 };

	run_link(l, 1000);
	check_one_holder(l);
	CHECK(l->nobody_ms < ELECTION_LISTEN_MS + 150);
	for (size_t i = 0; i < NODES * ADDRESSES; i++) {
		if (!serves(l, i % NODES, i / NODES))
			continue;
		of_node[i % NODES]++;
		CHECK(l->machines[i % NODES].announcements[i / NODES] >= 3);
	}
	for (size_t i = 0; i < NODES; i++)
		CHECK(of_node[i] < ADDRESSES);
	link_free(l);
}

TEST(election, a_healthy_holder_asks_twice_a_second)
{
	struct link *l = link_new(true);

	settle_link(l);
	run_link(l, 60000);
	CHECK(l->probes <= 2 * 60 * NODES);
	CHECK_INT(l->changes, 0);
	link_free(l);
}

TEST(election, a_dead_holder_is_replaced_in_time_with_any_rank)
{
	for (unsigned round = 0; round < 60; round++) {
		struct link *l = link_new(round % 2 == 0);
		size_t first;

		run_link(l, 1000 + 7 * round);
		for (size_t i = 0; i < NODES; i++)
			set_rank(l, i, ELECTION_LAST_RESORT + round % 3);
		first = find_holder(l);
		set_power(&l->machines[first], false);
		run_link(l, 1000);
		check_one_holder(l);
		CHECK(l->nobody_ms <= GOAL_MS - 30);
		/* It was only disconnected: the last takeover counts, and the address does not move again. */
		run_link(l, 100 * round);
		set_power(&l->machines[first], true);
		run_link(l, 20000);
		check_one_holder(l);
		CHECK(find_holder(l) != first);
		CHECK(l->both_ms <= ELECTION_CLAIM_MS + 5);
		link_free(l);
	}
}

TEST(election, the_last_node_takes_all_addresses)
{
	for (int has_router = 0; has_router < 2; has_router++) {
		struct link *l = link_new(has_router);
		const size_t last = (settle_link(l) + 1) % NODES;

		for (size_t i = 0; i < NODES; i++)
			set_power(&l->machines[i], i == last);
		run_link(l, 1000);
		check_one_holder(l);
		CHECK(l->nobody_ms <= (has_router ? GOAL_MS : 750));
		link_free(l);
	}
}

enum fault { DEAF, MUTE, LOSSY, SLOW, MTU_HOLE, WITHOUT_ROUTER, WITHOUT_MASTER, FAULTS };

/* Runs the link meanwhile. */
static void suffer(struct link *l, size_t node, enum fault fault, unsigned seconds)
{
	struct machine *m = &l->machines[node];
	unsigned changes = 0;

	m->is_deaf = fault == DEAF;
	m->is_mute = fault == MUTE;
	m->has_mtu_hole = fault == MTU_HOLE;
	m->loss_percent = fault == LOSSY ? 30 : 0;
	m->is_cut_from[ROUTER] = fault == WITHOUT_ROUTER;
	set_rank(l, node, fault == WITHOUT_MASTER ? ELECTION_LAST_RESORT : ELECTION_PREFERRED);
	for (unsigned i = 0; i < seconds; i++) {
		m->paused_until_ms = fault == SLOW ? l->now_ms + 980 : 0;
		run_link(l, 1000);
		changes += l->changes;
	}
	l->changes = changes;
}

TEST(election, a_sick_holder_loses_its_address_for_good)
{
	static const unsigned seconds[FAULTS] = {
		[DEAF] = 3,      [MUTE] = 1,           [LOSSY] = 30,         [SLOW] = 3,
		[MTU_HOLE] = 10, [WITHOUT_ROUTER] = 9, [WITHOUT_MASTER] = 16
	};

	for (enum fault fault = 0; fault < FAULTS; fault++) {
		struct link *l = link_new(true);
		const size_t sick = settle_link(l);
		size_t successor;

		suffer(l, sick, fault, seconds[fault]);
		successor = find_holder(l);
		printf("fault %d\n", fault);
		CHECK(successor != sick && successor < NODES);
		suffer(l, sick, FAULTS, 20);
		check_one_holder(l);
		CHECK_INT(find_holder(l), successor);
		link_free(l);
	}
}

TEST(election, a_healthy_holder_keeps_its_address_beside_a_sick_node)
{
	for (unsigned i = 0; i < 2 * FAULTS; i++) {
		struct link *l = link_new(i < FAULTS);
		const size_t holder = settle_link(l), sick = (holder + 1) % NODES;

		printf("case %u\n", i);
		for (int phase = 0; phase < 2; phase++) {
			for (int second = 0; second < 30; second++) {
				suffer(l, sick, phase == 0 ? i % FAULTS : FAULTS, 1);
				CHECK(serves(l, holder, 0));
			}
		}
		check_one_holder(l);
		link_free(l);
	}
}

TEST(election, a_node_that_misses_only_the_holder_learns_of_it_from_others)
{
	struct link *l = link_new(true);
	const size_t holder = settle_link(l);

	l->machines[holder].is_cut_from[(holder + 1) % NODES] = true;
	run_link(l, 60000);
	CHECK_INT(l->changes, 0);
	link_free(l);
}

TEST(election, trouble_that_all_share_moves_nothing)
{
	struct link *l = link_new(true);

	settle_link(l);
	set_power(&l->machines[ROUTER], false);
	run_link(l, 30000);
	CHECK_INT(l->changes, 0);
	set_power(&l->machines[ROUTER], true);
	run_link(l, 30000);
	CHECK_INT(l->changes, 0);
	for (int phase = 0; phase < 2; phase++) {
		for (size_t i = 0; i < NODES; i++)
			l->machines[i].has_mtu_hole = phase == 0;
		run_link(l, 30000);
		CHECK_INT(l->changes, 0);
	}
	for (size_t i = 0; i < NODES; i++)
		set_rank(l, i, ELECTION_LAST_RESORT);
	run_link(l, 30000);
	CHECK_INT(l->changes, 0);
	/* The masters return, and the nodes find them one after the other. */
	for (size_t i = 0; i < NODES; i++) {
		set_rank(l, i, ELECTION_PREFERRED);
		run_link(l, i + 1 < NODES ? 4000 : 30000);
		CHECK_INT(l->changes, 0);
	}
	link_free(l);
}

TEST(election, the_holder_stays_after_an_outage_of_the_whole_link)
{
	for (unsigned outage_ms = 100; outage_ms < 5000; outage_ms += 70) {
		struct link *l = link_new(true);
		const size_t holder = settle_link(l);

		for (int is_on = 0; is_on < 2; is_on++) {
			for (size_t i = 0; i < MACHINES; i++)
				set_power(&l->machines[i], is_on);
			run_link(l, is_on ? 10000 : outage_ms);
		}
		printf("outage of %u ms\n", outage_ms);
		check_one_holder(l);
		CHECK_INT(find_holder(l), holder);
		link_free(l);
	}
}

/* Each combination of loss, delay and pauses of the processes, at one node or at all. */
TEST(election, a_poor_network_moves_nothing_in_an_hour)
{
	for (unsigned kinds = 1; kinds < 16; kinds++) {
		struct link *l = link_new(true);
		const size_t count = kinds & 8 ? NODES : 1;
		unsigned changes = 0;

		for (size_t i = 0; i < count; i++) {
			l->machines[i].loss_percent = kinds & 1 ? 5 : 0;
			l->machines[i].delay_ms = kinds & 2 ? 100 : 0;
		}
		settle_link(l);
		for (int second = 0; second < (kinds == 15 ? 3600 : 120); second++) {
			for (size_t i = 0; i < count && (kinds & 4); i++)
				l->machines[i].paused_until_ms =
					l->now_ms + rng_range(&l->rng, 0, 400);
			run_link(l, (unsigned)rng_range(&l->rng, 900, 1100));
			changes += l->changes;
		}
		printf("kinds %u\n", kinds);
		CHECK_INT(changes, 0);
		link_free(l);
	}
}

/* Returns whether the holder of an address has it again after its process was absent for this time. */
static bool keeps_address_after_crash(unsigned absent_ms)
{
	struct link *l = link_new(true);
	const size_t first = settle_link(l);
	struct machine *m = &l->machines[first];
	const struct election_claim claim = { balanced_ip(0), m->election.addresses[0].term };
	bool keeps;

	m->paused_until_ms = l->now_ms + absent_ms;
	run_link(l, absent_ms - 1);
	election_deinit(&m->election);
	m->unread.count = m->announcements[0] = 0;
	start_process(l, first, true);
	election_resume(&m->election, &claim, l->now_ms);
	election_rejoin(&m->election, l->now_ms);
	run_link(l, 2000);
	check_one_holder(l);
	CHECK_INT(l->nobody_ms, 0);
	keeps = find_holder(l) == first;
	CHECK_INT(m->announcements[0], keeps ? 1 : 0);
	link_free(l);
	return keeps;
}

TEST(election, a_new_process_resumes_an_address_unless_another_node_has_taken_it)
{
	CHECK(keeps_address_after_crash(400));
	CHECK(!keeps_address_after_crash(5000));
}

TEST(election, a_released_address_is_taken_at_once)
{
	struct link *l = link_new(true);
	const size_t first = settle_link(l);

	set_rank(l, first, ELECTION_NOT);
	run_link(l, 1000);
	check_one_holder(l);
	CHECK(find_holder(l) != first);
	CHECK(l->nobody_ms <= 100);
	link_free(l);
}

TEST(election, nodes_with_endpoints_are_preferred_but_do_not_take_an_address_away)
{
	struct link *l = link_new(true);

	set_rank(l, 0, ELECTION_POSSIBLE);
	set_rank(l, 1, ELECTION_POSSIBLE);
	CHECK_INT(settle_link(l), 2);
	set_rank(l, 0, ELECTION_PREFERRED);
	set_rank(l, 2, ELECTION_POSSIBLE);
	CHECK_INT(settle_link(l), 2);
	link_free(l);
}

TEST(election, an_address_without_endpoints_has_no_holder)
{
	struct link *l = link_new(true);

	for (size_t i = 0; i < NODES; i++)
		set_rank(l, i, ELECTION_NOT);
	run_link(l, 2000);
	CHECK_INT(count_holders(l, 0), 0);
	link_free(l);
}
