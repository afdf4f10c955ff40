/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the election of the node that announces an address.
 *
 *              free, and this node's delay is over
 *   not held --------------------------------------> held: announced three times, then claimed
 *            <--------------------------------------       every ELECTION_CLAIM_MS
 *              a claim with a greater term, or the
 *              node can no longer serve the address
 */
#include "edge/announce/election.h"

#include "base/array.h"

#define ANNOUNCEMENTS 3
#define ANNOUNCE_MS   100
/* The delay before a takeover: at random for each node and address, which also spreads addresses
 * over the nodes, and longer for nodes without endpoints. */
#define DELAY_MS 100
static const uint64_t delays_ms[] = {
	[ELECTION_PREFERRED] = 0,
	[ELECTION_POSSIBLE] = 120,
	[ELECTION_LAST_RESORT] = ELECTION_OFFER_MS + ELECTION_DEAD_MS - ELECTION_CLAIM_MS,
};

void election_init(struct election *e, const struct ip *node)
{
	*e = (struct election){ .node = *node };
}

void election_deinit(struct election *e)
{
	free(e->addresses);
}

void election_effects_deinit(struct election_effects *out)
{
	free(out->announce);
	free(out->claims);
}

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

	return a != NULL && a->held;
}

static void add_claim(struct election_effects *out, const struct election_address *a)
{
	ARRAY_GROW(out->claims, out->claim_count, out->claim_cap);
	out->claims[out->claim_count++] =
		(struct election_claim){ .ip = a->ip, .term = a->term, .released = !a->held };
}

static void add_announcement(struct election_effects *out, const struct ip *ip)
{
	ARRAY_GROW(out->announce, out->announce_count, out->announce_cap);
	out->announce[out->announce_count++] = *ip;
}

static void release_address(struct election_address *a, uint64_t now_ms,
			    struct election_effects *out)
{
	a->held = false;
	a->announcements = 0;
	a->free_ms = now_ms;
	add_claim(out, a);
}

void election_set(struct election *e, const struct election_address *list, size_t count,
		  uint64_t now_ms, struct election_effects *out)
{
	struct election_address *next = mem_alloc((count + 1) * sizeof(*next));
	size_t old = 0;

	for (size_t i = 0; i < count; i++) {
		next[i] = (struct election_address){ .ip = list[i].ip,
						     .free_ms = now_ms + ELECTION_LISTEN_MS };
		for (; old < e->count && ip_cmp(&e->addresses[old].ip, &list[i].ip) < 0; old++)
			if (e->addresses[old].held)
				release_address(&e->addresses[old], now_ms, out);
		if (old < e->count && ip_cmp(&e->addresses[old].ip, &list[i].ip) == 0)
			next[i] = e->addresses[old++];
		next[i].rank = list[i].rank;
	}
	for (; old < e->count; old++)
		if (e->addresses[old].held)
			release_address(&e->addresses[old], now_ms, out);
	free(e->addresses);
	e->addresses = next;
	e->count = count;
}

void election_receive(struct election *e, const struct ip *from, const struct election_claim *claim,
		      uint64_t now_ms)
{
	struct election_address *a = find_address(e, &claim->ip);

	if (a == NULL)
		return;
	if (a->held) {
		if (claim->released)
			return;
		if (claim->term < a->term ||
		    (claim->term == a->term && ip_cmp(from, &e->node) < 0)) {
			/* Neighbours may have seen its announcement last. */
			a->announcements = 1;
			a->announce_ms = now_ms;
			return;
		}
		a->held = false;
		a->announcements = 0;
	}
	a->term = max(a->term, claim->term);
	a->free_ms = claim->released ? now_ms : now_ms + ELECTION_DEAD_MS;
}

void election_resume(struct election *e, const struct election_claim *claim)
{
	struct election_address *a = find_address(e, &claim->ip);

	if (a == NULL)
		return;
	a->held = true;
	a->term = claim->term;
}

void election_rejoin(struct election *e, uint64_t now_ms)
{
	for (size_t i = 0; i < e->count; i++) {
		struct election_address *a = &e->addresses[i];

		if (a->held && a->announcements == 0) {
			a->announcements = 1;
			a->announce_ms = now_ms + ELECTION_LISTEN_MS;
		}
	}
}

/* FNV-1a of the node's and the load balancer's address: equal in every run, so that tests can rely
 * on it. */
static uint64_t takeover_ms(const struct election *e, const struct election_address *a)
{
	uint32_t h = 2166136261u;

	for (size_t i = 0; i < e->node.len; i++)
		h = (h ^ e->node.bytes[i]) * 16777619u;
	for (size_t i = 0; i < a->ip.len; i++)
		h = (h ^ a->ip.bytes[i]) * 16777619u;
	h ^= h >> 15;
	return a->free_ms + h % DELAY_MS + delays_ms[a->rank];
}

static void take_address(struct election_address *a, uint64_t now_ms, struct election_effects *out)
{
	a->held = true;
	a->term++;
	a->announcements = ANNOUNCEMENTS;
	a->announce_ms = now_ms;
	add_claim(out, a);
}

static void step_address(const struct election *e, struct election_address *a, uint64_t now_ms,
			 struct election_effects *out)
{
	if (a->held && a->rank == ELECTION_NOT)
		release_address(a, now_ms, out);
	if (!a->held && a->rank != ELECTION_NOT) {
		uint64_t due_ms = takeover_ms(e, a);

		if (now_ms >= due_ms)
			take_address(a, now_ms, out);
		else
			out->next_ms = min(out->next_ms, due_ms);
	}
	if (a->announcements > 0 && now_ms >= a->announce_ms) {
		add_announcement(out, &a->ip);
		a->announcements--;
		a->announce_ms = now_ms + ANNOUNCE_MS;
	}
	if (a->announcements > 0)
		out->next_ms = min(out->next_ms, a->announce_ms);
}

void election_step(struct election *e, uint64_t now_ms, struct election_effects *out)
{
	out->next_ms = UINT64_MAX;
	for (size_t i = 0; i < e->count; i++)
		step_address(e, &e->addresses[i], now_ms, out);
}

void election_claims(const struct election *e, struct election_effects *out)
{
	for (size_t i = 0; i < e->count; i++)
		if (e->addresses[i].held)
			add_claim(out, &e->addresses[i]);
}

void election_offer(const struct election *e, struct election_effects *out)
{
	const size_t first = out->claim_count;

	election_claims(e, out);
	for (size_t i = first; i < out->claim_count; i++)
		out->claims[i].released = true;
}
