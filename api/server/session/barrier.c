/* SPDX-License-Identifier: Apache-2.0 */
/* step: the rounds in which a master asks its nodes what they have applied. */
#include "api/server/session/barrier.h"

#include <stdio.h>

static void end_round(struct barrier *b)
{
	b->here = max(b->here, b->asked);
	b->to_masters.applied = b->here;
}

static void begin_round_if_due(struct barrier *b, uint64_t now_ms)
{
	if (b->next == 0 || (b->missing > 0 && now_ms < b->began_ms + BARRIER_MS))
		return;
	b->round++;
	b->began_ms = now_ms;
	b->asked = b->next;
	b->next = 0;
	b->missing = b->nodes;
	b->has_news = true;
	if (b->missing == 0)
		end_round(b);
}

static void want_revision(struct barrier *b, int64_t revision, uint64_t now_ms)
{
	const bool is_in_round =
		b->missing > 0 && revision <= b->asked && now_ms < b->began_ms + BARRIER_MS;

	if (revision <= b->here) /* The asking master may have missed the report. */
		b->to_masters.applied = b->here;
	else if (!is_in_round)
		b->next = max(b->next, revision);
	begin_round_if_due(b, now_ms);
}

static void count_node(struct barrier *b, struct barrier_node *node, uint64_t now_ms)
{
	if (b->missing == 0 || node->answered_round == b->round)
		return;
	node->answered_round = b->round;
	if (--b->missing > 0)
		return;
	end_round(b);
	begin_round_if_due(b, now_ms);
}

void barrier_add_node(struct barrier *b)
{
	b->nodes++;
	b->here = 0;
	b->missing += b->missing > 0;
}

void barrier_remove_node(struct barrier *b, struct barrier_node *node, uint64_t now_ms)
{
	b->nodes--;
	count_node(b, node, now_ms);
}

void barrier_from_node(struct barrier *b, struct barrier_node *node, struct barrier_message m,
		       uint64_t now_ms)
{
	if (m.applied >= b->asked)
		count_node(b, node, now_ms);
	if (m.wanted <= 0)
		return;
	node->wanted = m.wanted;
	node->told = 0;
	if (m.wanted <= b->everywhere)
		return;
	b->to_masters.wanted = max(b->to_masters.wanted, m.wanted);
	want_revision(b, m.wanted, now_ms);
}

/* An unknown master replaces the one with the oldest report. */
static struct barrier_master *find_master(struct barrier *b, const char *name)
{
	struct barrier_master *oldest = &b->masters[0];

	for (size_t i = 0; i < ARRAY_SIZE(b->masters); i++) {
		if (strcmp(b->masters[i].name, name) == 0)
			return &b->masters[i];
		if (b->masters[i].applied < oldest->applied)
			oldest = &b->masters[i];
	}
	return oldest;
}

void barrier_from_master(struct barrier *b, const char *master, struct barrier_message m,
			 uint64_t now_ms)
{
	if (m.applied > 0) {
		struct barrier_master *found = find_master(b, master);

		snprintf(found->name, sizeof(found->name), "%s", master);
		found->applied = m.applied;
	}
	if (m.wanted > 0)
		want_revision(b, m.wanted, now_ms);
}

bool barrier_conclude(struct barrier *b, const char *const *others, size_t count)
{
	int64_t applied = b->here;
	bool has_news;

	for (size_t i = 0; i < count; i++) {
		const struct barrier_master *found = find_master(b, others[i]);

		applied = min(applied, strcmp(found->name, others[i]) == 0 ? found->applied : 0);
	}
	has_news = b->has_news || applied > b->everywhere;
	b->everywhere = max(b->everywhere, applied);
	b->has_news = false;
	return has_news;
}

struct barrier_message barrier_take_for_masters(struct barrier *b)
{
	const struct barrier_message m = b->to_masters;

	b->to_masters = (struct barrier_message){ 0 };
	return m;
}

struct barrier_message barrier_take_for_node(const struct barrier *b, struct barrier_node *node)
{
	struct barrier_message m = { 0 };

	if (b->missing > 0 && node->asked_round != b->round) {
		node->asked_round = b->round;
		m.wanted = b->asked;
	}
	/* Also a part of what it wants: its other pods may wait for less. */
	if (node->told < node->wanted && node->told < b->everywhere)
		m.applied = node->told = b->everywhere;
	return m;
}
