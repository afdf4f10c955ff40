/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see link_check.h.
 *
 *   RESTING -> CHECKING: one question -> the answers fit the verdict -> RESTING
 *                                     -> they do not -> SURVEYING: many questions -> new verdict
 *
 * So a healthy link costs one question a second, and a single lost frame changes no verdict.
 */
#include "edge/announce/link_check.h"

#define REST_MS          1000
#define ANSWER_MS        500
#define SURVEY_QUESTIONS 96
#define SURVEY_PAUSE_MS  6
/*
 * The share of answers with which a verdict stays, and with which it improves. With a loss of 5 % in
 * each direction, 90 % come back; with one of 30 %, only half.
 */
#define KEEPING_PERCENT   62
#define IMPROVING_PERCENT 72
/* For a minute after a lost answer, others wait longer, and so ask more often. */
#define LOSSY_MS          60000
#define LOSSY_PATIENCE_MS 100

static bool has_router(const struct link_check *c)
{
	return c->neighbours.router.len != 0;
}

bool link_check_has_neighbours(const struct link_check *c)
{
	return has_router(c) || c->neighbours.nodes[0].len != 0;
}

static unsigned count_best_node(const struct link_check *c)
{
	unsigned best = 0;

	for (size_t i = 0; i < LINK_NODES_MAX; i++)
		best = max(best, c->node_answers[i]);
	return best;
}

bool link_check_add_answer(struct link_check *c, const struct ip *from, uint64_t now_ms)
{
	unsigned *answers = ip_eq(from, &c->neighbours.router) ? &c->router_answers : NULL;

	for (size_t i = 0; i < LINK_NODES_MAX && answers == NULL; i++)
		if (ip_eq(from, &c->neighbours.nodes[i]))
			answers = &c->node_answers[i];
	if (answers == NULL)
		return false;
	if (c->state == LINK_CHECKING && c->router_answers + count_best_node(c) == 0)
		c->round_trip_ms = max((uint32_t)(now_ms - c->asked_ms), c->round_trip_ms * 7 / 8);
	(*answers)++;
	c->trouble = min(c->trouble, (enum trouble)TROUBLE_ISOLATED);
	return true;
}

uint32_t link_check_patience_ms(const struct link_check *c, uint64_t now_ms)
{
	return 2 * c->round_trip_ms + (now_ms < c->lossy_until_ms ? LOSSY_PATIENCE_MS : 0);
}

static bool suffices_for(const struct link_check *c, unsigned answers, enum trouble trouble)
{
	return 100 * answers >=
	       c->asked * (trouble < c->trouble ? IMPROVING_PERCENT : KEEPING_PERCENT);
}

static enum trouble judge_answers(const struct link_check *c)
{
	const unsigned of_nodes = count_best_node(c);

	if (!link_check_has_neighbours(c) ||
	    suffices_for(c, has_router(c) ? c->router_answers : of_nodes, TROUBLE_NONE))
		return TROUBLE_NONE;
	if (c->router_answers + of_nodes == 0)
		return TROUBLE_DEAF;
	return has_router(c) && suffices_for(c, of_nodes, TROUBLE_NO_ROUTER) ? TROUBLE_NO_ROUTER
									     : TROUBLE_ISOLATED;
}

void link_check_assume(struct link_check *c, enum trouble trouble, uint64_t now_ms)
{
	c->trouble = trouble;
	c->state = LINK_RESTING;
	c->due_ms = now_ms;
}

static void forget_answers(struct link_check *c)
{
	c->asked = c->router_answers = 0;
	memset(c->node_answers, 0, sizeof(c->node_answers));
}

static enum link_question begin_check(struct link_check *c, uint64_t now_ms)
{
	forget_answers(c);
	c->state = LINK_CHECKING;
	c->asked = 1;
	c->asked_ms = now_ms;
	c->due_ms = now_ms + ANSWER_MS;
	return c->trouble == TROUBLE_NONE && has_router(c) ? LINK_ASK_ROUTER : LINK_ASK_ALL;
}

static enum link_question continue_survey(struct link_check *c, uint64_t now_ms)
{
	const bool awaits_answers =
		++c->asked == SURVEY_QUESTIONS && judge_answers(c) != TROUBLE_DEAF;

	c->due_ms = now_ms + (awaits_answers ? ANSWER_MS : SURVEY_PAUSE_MS);
	return LINK_ASK_ALL;
}

static enum link_question take_turn(struct link_check *c, uint64_t now_ms)
{
	if (c->state == LINK_RESTING)
		return begin_check(c, now_ms);
	if (c->state == LINK_CHECKING && judge_answers(c) != c->trouble) {
		if (c->trouble == TROUBLE_NONE)
			c->lossy_until_ms = now_ms + LOSSY_MS;
		forget_answers(c);
		c->state = LINK_SURVEYING;
	}
	if (c->state == LINK_SURVEYING && c->asked < SURVEY_QUESTIONS)
		return continue_survey(c, now_ms);
	c->trouble = judge_answers(c);
	c->state = LINK_RESTING;
	c->due_ms = now_ms + REST_MS - ANSWER_MS;
	return LINK_ASK_NOBODY;
}

enum link_question link_check_step(struct link_check *c, bool is_needed, uint64_t now_ms,
				   uint64_t *next_ms)
{
	enum link_question question = LINK_ASK_NOBODY;

	if (!is_needed) {
		c->state = LINK_UNUSED;
		c->trouble = TROUBLE_ISOLATED;
		return question;
	}
	if (c->state == LINK_UNUSED)
		link_check_assume(c, TROUBLE_ISOLATED, now_ms);
	if (now_ms >= c->due_ms)
		question = take_turn(c, now_ms);
	*next_ms = min(*next_ms, c->due_ms);
	return question;
}
