/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the election of the node that announces an address.
 *
 *              the holder is gone while neighbours answer, or it has more trouble than this node
 *   NOT_HELD ---------------------------------------------------------------------------> HELD
 *       |          nobody answers                      neighbours answer again             ^
 *       '-----------------------------> HELD_ALONE ----------------------------------------'
 *
 * A claim that wins, or the rank ELECTION_NOT, leads back to NOT_HELD.
 */
#include "edge/announce/election.h"

#include "base/array.h"

#define ANNOUNCEMENTS 3
#define ANNOUNCE_MS   100
#define OVERDUE_MS    (ELECTION_CLAIM_MS + 15)
#define ROUND_MS      10
/*
 * Rounds of questions before a takeover. They are counted, not timed, so that a pause of this process
 * counts for nothing. The first number is of rounds that a neighbour has answered and the holder has not.
 */
#define DEAD_ROUNDS     8
#define ALONE_ROUNDS    45
#define HUNG_ROUNDS     66 /* The holder's kernel answers, but its process does not. */
#define PATIENCE_MAX_MS 1000
/* Longer than a holder needs to notice that its trouble has ended, so that a repair moves no address. */
#define OUTDONE_MS 3000
/* The delay before a takeover: at random for each node and address, which also spreads addresses
 * over the nodes, and longer for nodes that serve it less well. */
#define DELAY_MS 30
static const uint64_t delays_ms[] = {
	[ELECTION_PREFERRED] = 0,
	[ELECTION_POSSIBLE] = 40,
	[ELECTION_LAST_RESORT] = 80,
};

void election_init(struct election *e, const struct ip *node)
{
	*e = (struct election){ .node = *node };
}

void election_deinit(struct election *e)
{
	free(e->addresses);
}

/* ---- effects ---- */

void election_effects_clear(struct election_effects *out)
{
	out->announce.count = out->probed.count = out->asked.count = out->missing.count = 0;
	out->echoes[0].count = out->echoes[1].count = 0;
	out->claim_count = out->change_count = 0;
}

void election_effects_deinit(struct election_effects *out)
{
	free(out->announce.items);
	free(out->probed.items);
	free(out->asked.items);
	free(out->missing.items);
	free(out->echoes[0].items);
	free(out->echoes[1].items);
	free(out->claims);
}

static void add_ip(struct ip_list *list, const struct ip *ip)
{
	ARRAY_GROW(list->items, list->count, list->cap);
	list->items[list->count++] = *ip;
}

static void add_machine(struct ip_list *list, const struct ip *ip)
{
	for (size_t i = 0; i < list->count; i++)
		if (ip_eq(&list->items[i], ip))
			return;
	if (ip->len != 0)
		add_ip(list, ip);
}

static void probe_neighbours(const struct election *e, enum link_question question,
			     struct election_effects *out)
{
	if (question != LINK_ASK_NOBODY)
		add_machine(&out->probed, &e->link.neighbours.router);
	for (size_t i = 0; i < LINK_NODES_MAX && question == LINK_ASK_ALL; i++)
		add_machine(&out->probed, &e->link.neighbours.nodes[i]);
}

static void ask_for_echoes(const struct election *e, enum mtu_question question,
			   struct election_effects *out)
{
	if (question == MTU_ASK_ONE)
		add_machine(&out->echoes[true], &e->link.neighbours.nodes[0]);
	for (size_t i = 0; i < LINK_NODES_MAX && question == MTU_ASK_ALL; i++) {
		add_machine(&out->echoes[false], &e->link.neighbours.nodes[i]);
		add_machine(&out->echoes[true], &e->link.neighbours.nodes[i]);
	}
}

static bool is_held(const struct election_address *a)
{
	return a->state != ADDRESS_NOT_HELD;
}

static uint64_t get_own_term(const struct election_address *a)
{
	return a->state == ADDRESS_HELD_ALONE ? 0 : a->term;
}

/* A new rank counts late for a holder that gets worse, and for another node that gets better. */
static enum trouble judge_rules(const struct election_address *a, uint64_t now_ms)
{
	const bool has_lasted = now_ms - a->rank_ms >= ELECTION_OUTDATED_MS;
	const bool is_last_resort = a->rank == ELECTION_LAST_RESORT;

	return (is_held(a) ? is_last_resort && has_lasted : is_last_resort || !has_lasted)
		       ? TROUBLE_OUTDATED
		       : TROUBLE_NONE;
}

static enum trouble judge_self(const struct election *e, const struct election_address *a,
			       uint64_t now_ms)
{
	const enum trouble of_mtu = mtu_check_has_hole(&e->mtu) ? TROUBLE_MTU_HOLE : TROUBLE_NONE;

	return max(max(e->link.trouble, of_mtu), judge_rules(a, now_ms));
}

static void add_claim(const struct election *e, const struct election_address *a, uint64_t now_ms,
		      struct election_effects *out)
{
	ARRAY_GROW(out->claims, out->claim_count, out->claim_cap);
	out->claims[out->claim_count++] =
		(struct election_claim){ .ip = a->ip,
					 .term = get_own_term(a),
					 .released = !is_held(a),
					 .trouble = judge_self(e, a, now_ms),
					 .patience_ms = link_check_patience_ms(&e->link, now_ms) };
}

static void add_change(const struct election *e, const struct election_address *a, uint64_t now_ms,
		       struct election_effects *out)
{
	add_claim(e, a, now_ms, out);
	out->change_count = out->claim_count;
}

/* ---- addresses ---- */

static struct election_address *find_address(const struct election *e, const struct ip *ip)
{
	size_t low = 0, high = e->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int c = ip_cmp(ip, &e->addresses[middle].ip);

		if (c == 0)
			return &e->addresses[middle];
		if (c < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

bool election_holds(const struct election *e, const struct ip *ip)
{
	const struct election_address *a = find_address(e, ip);

	return a != NULL && is_held(a);
}

static void release_address(const struct election *e, struct election_address *a, uint64_t now_ms,
			    struct election_effects *out)
{
	a->state = ADDRESS_NOT_HELD;
	a->announcements = 0;
	a->holder = (struct election_holder){ .doubt_ms = now_ms };
	add_change(e, a, now_ms, out);
}

void election_set(struct election *e, const struct election_address *list, size_t count,
		  uint64_t now_ms, struct election_effects *out)
{
	struct election_address *next = mem_alloc((count + 1) * sizeof(*next));
	size_t old = 0;

	for (size_t i = 0; i < count; i++) {
		next[i] =
			(struct election_address){ .ip = list[i].ip,
						   .rank_ms = now_ms,
						   .holder.doubt_ms = now_ms + ELECTION_LISTEN_MS };
		for (; old < e->count && ip_cmp(&e->addresses[old].ip, &list[i].ip) < 0; old++)
			if (is_held(&e->addresses[old]))
				release_address(e, &e->addresses[old], now_ms, out);
		if (old < e->count && ip_cmp(&e->addresses[old].ip, &list[i].ip) == 0)
			next[i] = e->addresses[old++];
		if ((next[i].rank == ELECTION_LAST_RESORT) !=
		    (list[i].rank == ELECTION_LAST_RESORT))
			next[i].rank_ms = now_ms;
		next[i].rank = list[i].rank;
	}
	for (; old < e->count; old++)
		if (is_held(&e->addresses[old]))
			release_address(e, &e->addresses[old], now_ms, out);
	free(e->addresses);
	e->addresses = next;
	e->count = count;
}

void election_resume(struct election *e, const struct election_claim *claim, uint64_t now_ms)
{
	struct election_address *a = find_address(e, &claim->ip);

	if (a == NULL)
		return;
	a->state = claim->term == 0 ? ADDRESS_HELD_ALONE : ADDRESS_HELD;
	a->term = claim->term;
	link_check_assume(&e->link, claim->term == 0 ? TROUBLE_ISOLATED : TROUBLE_NONE, now_ms);
}

void election_rejoin(struct election *e, uint64_t now_ms)
{
	e->claim_ms = 0;
	for (size_t i = 0; i < e->count; i++) {
		struct election_address *a = &e->addresses[i];

		if (is_held(a) && a->announcements == 0) {
			a->announcements = 1;
			a->announce_ms = now_ms + ELECTION_LISTEN_MS;
		}
	}
}

/* ---- what other machines say ---- */

static void end_doubt(struct election_holder *h, uint64_t now_ms)
{
	h->doubt_ms = now_ms + OVERDUE_MS;
	h->rounds = h->answered_rounds = 0;
	h->runs = false;
}

static bool beats_own_claim(const struct election *e, const struct election_address *a,
			    const struct ip *from, const struct election_claim *claim)
{
	return claim->term > get_own_term(a) ||
	       (claim->term == get_own_term(a) && ip_cmp(from, &e->node) > 0);
}

/* A former holder that hears nothing keeps claiming. */
static bool is_superseded(const struct election_address *a, const struct ip *from,
			  const struct election_claim *claim, uint64_t now_ms)
{
	return claim->term < a->term && a->holder.ip.len != 0 && !ip_eq(from, &a->holder.ip) &&
	       now_ms < a->holder.doubt_ms;
}

void election_receive(struct election *e, const struct ip *from, const struct election_claim *claim,
		      uint64_t now_ms)
{
	struct election_address *a = find_address(e, &claim->ip);

	if (a == NULL || (is_held(a) ? claim->released : is_superseded(a, from, claim, now_ms)))
		return;
	if (is_held(a) && !beats_own_claim(e, a, from, claim)) {
		/* Neighbours may have seen its announcement last. */
		a->announcements = 1;
		a->announce_ms = now_ms;
		return;
	}
	if (is_held(a) || claim->released || !ip_eq(from, &a->holder.ip))
		a->holder = (struct election_holder){ .doubt_ms = now_ms };
	a->state = ADDRESS_NOT_HELD;
	a->announcements = 0;
	a->term = max(a->term, claim->term);
	if (claim->released)
		return;
	if (claim->trouble != a->holder.trouble)
		a->holder.is_deaf_alone = claim->trouble == TROUBLE_DEAF && a->holder.ip.len != 0 &&
					  now_ms - a->holder.heard_ms < 2 * OVERDUE_MS;
	a->holder.ip = *from;
	a->holder.heard_ms = now_ms;
	a->holder.trouble = claim->trouble;
	a->holder.patience_ms = min(claim->patience_ms, (uint32_t)PATIENCE_MAX_MS);
	end_doubt(&a->holder, now_ms);
}

bool election_vouches_for(const struct election *e, const struct ip *ip, uint64_t now_ms)
{
	const struct election_address *a = find_address(e, ip);

	return a != NULL && (is_held(a) || (a->holder.ip.len != 0 &&
					    now_ms - a->holder.heard_ms < ELECTION_CLAIM_MS));
}

void election_receive_relayed(struct election *e, const struct ip *ip, uint64_t now_ms)
{
	struct election_address *a = find_address(e, ip);

	if (a != NULL && !is_held(a))
		end_doubt(&a->holder, now_ms);
}

static bool is_missing(const struct election_address *a, uint64_t now_ms)
{
	return !is_held(a) && a->rank != ELECTION_NOT && now_ms >= a->holder.doubt_ms;
}

static void count_answered_round(struct election *e)
{
	e->round_is_open = false;
	for (size_t i = 0; i < e->count; i++)
		if (e->addresses[i].holder.rounds > 0)
			e->addresses[i].holder.answered_rounds++;
}

void election_add_answer(struct election *e, const struct ip *from, uint64_t now_ms)
{
	if (link_check_add_answer(&e->link, from, now_ms) && e->round_is_open)
		count_answered_round(e);
	for (size_t i = 0; i < e->count; i++) {
		struct election_holder *h = &e->addresses[i].holder;

		h->runs |= h->rounds > 0 && ip_eq(from, &h->ip);
	}
}

/* ---- the step ---- */

/* Asks the holders of missing claims, and the neighbours: their answers show that this node is not
 * the one that is cut off. */
static void ask_about_missing(struct election *e, uint64_t now_ms, struct election_effects *out)
{
	for (size_t i = 0; i < e->count; i++) {
		struct election_address *a = &e->addresses[i];

		if (!is_missing(a, now_ms))
			continue;
		if (a->holder.rounds++ == 0) /* This process may have been paused. */
			a->holder.doubt_ms = now_ms;
		add_machine(&out->probed, &a->holder.ip);
		add_machine(&out->asked, &a->holder.ip);
		if (out->missing.count < ELECTION_QUESTIONS_MAX)
			add_ip(&out->missing, &a->ip);
	}
	if (out->missing.count == 0)
		return;
	probe_neighbours(e, LINK_ASK_ALL, out);
	for (size_t i = 0; i < LINK_NODES_MAX; i++)
		add_machine(&out->asked, &e->link.neighbours.nodes[i]);
	e->round_ms = now_ms + ROUND_MS;
	e->round_is_open = true;
	if (!link_check_has_neighbours(&e->link))
		count_answered_round(e);
}

/* FNV-1a of the node's and the load balancer's address: equal in every run, so that tests can rely
 * on it. */
static uint64_t choose_delay_ms(const struct election *e, const struct election_address *a)
{
	uint32_t h = 2166136261u;

	for (size_t i = 0; i < e->node.len; i++)
		h = (h ^ e->node.bytes[i]) * 16777619u;
	for (size_t i = 0; i < a->ip.len; i++)
		h = (h ^ a->ip.bytes[i]) * 16777619u;
	h ^= h >> 15;
	return h % DELAY_MS + delays_ms[a->rank];
}

static void take_address(struct election *e, struct election_address *a, bool is_alone,
			 uint64_t now_ms, struct election_effects *out)
{
	a->state = is_alone ? ADDRESS_HELD_ALONE : ADDRESS_HELD;
	a->term += !is_alone;
	a->holder = (struct election_holder){ 0 };
	a->announcements = ANNOUNCEMENTS;
	a->announce_ms = now_ms;
	if (is_alone || e->link.state == LINK_UNUSED)
		link_check_assume(&e->link, is_alone ? TROUBLE_ISOLATED : TROUBLE_NONE, now_ms);
	add_change(e, a, now_ms, out);
}

static bool is_due(uint64_t due_ms, uint64_t now_ms, struct election_effects *out)
{
	if (now_ms < due_ms)
		out->next_ms = min(out->next_ms, due_ms);
	return now_ms >= due_ms;
}

static void replace_missing(struct election *e, struct election_address *a, uint64_t now_ms,
			    struct election_effects *out)
{
	const struct election_holder *h = &a->holder;
	const unsigned needed = h->runs ? HUNG_ROUNDS : h->ip.len != 0 ? DEAD_ROUNDS : 1;
	const bool is_alone = h->answered_rounds < min(needed, (unsigned)DEAD_ROUNDS);
	const unsigned rounds = is_alone ? max(needed, (unsigned)ALONE_ROUNDS) : needed;
	const uint64_t waits_ms = (rounds - 1) * ROUND_MS + h->patience_ms + choose_delay_ms(e, a);

	if (h->rounds >= rounds && is_due(h->doubt_ms + waits_ms, now_ms, out))
		take_address(e, a, is_alone, now_ms, out);
}

static bool may_outdo_holder(const struct election_address *a, uint64_t now_ms)
{
	return !is_held(a) && a->rank != ELECTION_NOT && judge_rules(a, now_ms) < a->holder.trouble;
}

static void replace_troubled(struct election *e, struct election_address *a, uint64_t now_ms,
			     struct election_effects *out)
{
	struct election_holder *h = &a->holder;

	if (judge_self(e, a, now_ms) >= h->trouble) {
		h->outdone_ms = 0;
		return;
	}
	h->outdone_ms = h->outdone_ms ?: now_ms;
	/* Only a claim from after the wait shows that the trouble has lasted. */
	if ((h->is_deaf_alone || h->heard_ms >= h->outdone_ms + OUTDONE_MS) &&
	    is_due(h->heard_ms + choose_delay_ms(e, a), now_ms, out))
		take_address(e, a, false, now_ms, out);
}

static void step_address(struct election *e, struct election_address *a, uint64_t now_ms,
			 struct election_effects *out)
{
	if (a->rank == ELECTION_NOT) {
		if (is_held(a))
			release_address(e, a, now_ms, out);
		return;
	}
	if (a->state == ADDRESS_HELD_ALONE && e->link.trouble < TROUBLE_ISOLATED)
		take_address(e, a, false, now_ms, out);
	else if (!is_held(a) && is_due(a->holder.doubt_ms, now_ms, out))
		replace_missing(e, a, now_ms, out);
	else if (!is_held(a))
		replace_troubled(e, a, now_ms, out);
	if (a->announcements > 0 && is_due(a->announce_ms, now_ms, out)) {
		add_ip(&out->announce, &a->ip);
		a->announcements--;
		a->announce_ms = now_ms + ANNOUNCE_MS;
		out->next_ms = min(out->next_ms, a->announce_ms);
	}
}

void election_step(struct election *e, uint64_t now_ms, struct election_effects *out)
{
	bool needs_link_check = false, has_missing = false;

	out->next_ms = UINT64_MAX;
	for (size_t i = 0; i < e->count; i++) {
		struct election_address *a = &e->addresses[i];

		step_address(e, a, now_ms, out);
		needs_link_check |= is_held(a) || may_outdo_holder(a, now_ms);
		has_missing |= is_missing(a, now_ms);
	}
	if (has_missing && now_ms >= e->round_ms)
		ask_about_missing(e, now_ms, out);
	if (has_missing)
		out->next_ms = min(out->next_ms, e->round_ms);
	probe_neighbours(e, link_check_step(&e->link, needs_link_check, now_ms, &out->next_ms),
			 out);
	ask_for_echoes(e, mtu_check_step(&e->mtu, needs_link_check, now_ms, &out->next_ms), out);
	if (now_ms >= e->claim_ms) {
		for (size_t i = 0; i < e->count; i++)
			if (is_held(&e->addresses[i]))
				add_claim(e, &e->addresses[i], now_ms, out);
		e->claim_ms = now_ms + ELECTION_CLAIM_MS;
	}
	out->next_ms = min(out->next_ms, e->claim_ms);
}
