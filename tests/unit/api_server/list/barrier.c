/* SPDX-License-Identifier: Apache-2.0 */
/* The rounds in which masters find out what all nodes have applied. */
#include "api/server/session/barrier.h"
#include "tests/lib/test.h"

#define WANTED(revision)  ((struct barrier_message){ .wanted = revision })
#define APPLIED(revision) ((struct barrier_message){ .applied = revision })

static void add_nodes(struct barrier *b, size_t count)
{
	while (count-- > 0)
		barrier_add_node(b);
}

/* What the node is sent next, by a master that has `other` beside it (NULL: none). */
static struct barrier_message take(struct barrier *b, const char *other, struct barrier_node *node)
{
	barrier_conclude(b, &other, other != NULL);
	return barrier_take_for_node(b, node);
}

TEST(barrier, waits_for_the_nodes_of_all_masters)
{
	struct barrier m1 = { 0 }, m2 = { 0 };
	struct barrier_node a = { 0 }, b = { 0 }, c = { 0 };

	add_nodes(&m1, 2);
	add_nodes(&m2, 1);
	barrier_from_node(&m1, &a, WANTED(7), 0);
	barrier_from_master(&m2, "m1", barrier_take_for_masters(&m1), 0);
	CHECK_INT(take(&m1, "m2", &a).wanted, 7);
	CHECK_INT(take(&m1, "m2", &b).wanted, 7);
	CHECK_INT(take(&m2, "m1", &c).wanted, 7);
	barrier_from_node(&m1, &a, APPLIED(7), 0);
	barrier_from_node(&m1, &a, APPLIED(7), 0); /* It counts once. */
	barrier_from_node(&m1, &b, APPLIED(6), 0);
	CHECK_INT(barrier_take_for_masters(&m1).applied, 0);
	barrier_from_node(&m1, &b, APPLIED(7), 0);
	CHECK_INT(barrier_take_for_masters(&m1).applied, 7);
	CHECK_INT(take(&m1, "m2", &a).applied, 0);
	barrier_from_node(&m2, &c, APPLIED(7), 0);
	barrier_from_master(&m1, "m2", barrier_take_for_masters(&m2), 0);
	CHECK_INT(take(&m1, "m2", &a).applied, 7);
	CHECK_INT(take(&m1, "m2", &b).applied, 0); /* It has not asked. */
}

TEST(barrier, many_waiting_pods_share_a_round_and_then_it_is_quiet)
{
	struct barrier b = { 0 };
	struct barrier_node nodes[100] = { 0 };
	size_t questions = 0;

	add_nodes(&b, ARRAY_SIZE(nodes));
	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
		barrier_from_node(&b, &nodes[i], WANTED((int64_t)i + 1), 0);
	for (int pass = 0; pass < 5; pass++) {
		for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
			const int64_t wanted = take(&b, NULL, &nodes[i]).wanted;

			questions += wanted != 0;
			barrier_from_node(&b, &nodes[i], APPLIED(wanted), 0);
		}
	}
	CHECK_INT(questions, 2 * ARRAY_SIZE(nodes));
	CHECK_INT(nodes[99].told, 100);
	CHECK(!barrier_conclude(&b, NULL, 0));
}

TEST(barrier, a_node_counts_while_it_has_a_session)
{
	struct barrier b = { 0 };
	struct barrier_node a = { 0 }, late = { 0 };

	add_nodes(&b, 1);
	barrier_from_node(&b, &a, WANTED(7), 0);
	add_nodes(&b, 1);
	CHECK_INT(take(&b, NULL, &late).wanted, 7);
	barrier_from_node(&b, &a, APPLIED(7), 0);
	CHECK_INT(take(&b, NULL, &a).applied, 0);
	barrier_remove_node(&b, &late, 0);
	CHECK_INT(take(&b, NULL, &a).applied, 7);
}

TEST(barrier, a_master_without_nodes_reports_at_once)
{
	struct barrier b = { 0 };

	barrier_from_master(&b, "m1", WANTED(7), 0);
	CHECK_INT(barrier_take_for_masters(&b).applied, 7);
}

TEST(barrier, a_revision_that_never_comes_blocks_one_round)
{
	struct barrier b = { 0 };
	struct barrier_node a = { 0 };

	add_nodes(&b, 1);
	barrier_from_node(&b, &a, WANTED(INT64_MAX), 0);
	CHECK_INT(take(&b, NULL, &a).wanted, INT64_MAX);
	barrier_from_node(&b, &a, WANTED(7), BARRIER_MS);
	CHECK_INT(take(&b, NULL, &a).wanted, 7);
	barrier_from_node(&b, &a, APPLIED(7), BARRIER_MS);
	CHECK_INT(take(&b, NULL, &a).applied, 7);
}
