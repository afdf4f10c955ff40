/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see mtu_check.h.
 *
 *   CHECKING: one large echo a second -> it is missing -> COMPARING, until a large echo comes
 *
 * Where nobody echoes, as beside nodes that run no announcer, the verdict is that there is no hole.
 */
#include "edge/announce/mtu_check.h"

#define ROUND_MS       1000
#define QUICK_ROUND_MS 250
#define HOLE_MISSES    7

void mtu_check_add_echo(struct mtu_check *c, bool is_large)
{
	if (is_large)
		c->misses = 0;
	else
		c->has_small_echo = true;
}

bool mtu_check_has_hole(const struct mtu_check *c)
{
	return c->state == MTU_UNUSED || c->misses >= HOLE_MISSES;
}

static enum mtu_question begin_round(struct mtu_check *c, uint64_t now_ms)
{
	if (c->state == MTU_UNUSED)
		c->misses = HOLE_MISSES;
	else if (c->state == MTU_COMPARING && !c->has_small_echo)
		c->misses = 0;
	c->state = c->misses == 0 ? MTU_CHECKING : MTU_COMPARING;
	c->misses += c->misses < HOLE_MISSES;
	c->has_small_echo = false;
	c->due_ms = now_ms + (c->state == MTU_COMPARING && c->misses < HOLE_MISSES ? QUICK_ROUND_MS
										   : ROUND_MS);
	return c->state == MTU_CHECKING ? MTU_ASK_ONE : MTU_ASK_ALL;
}

enum mtu_question mtu_check_step(struct mtu_check *c, bool is_needed, uint64_t now_ms,
				 uint64_t *next_ms)
{
	enum mtu_question question = MTU_ASK_NOBODY;

	if (!is_needed) {
		*c = (struct mtu_check){ .state = MTU_UNUSED };
		return question;
	}
	if (now_ms >= c->due_ms)
		question = begin_round(c, now_ms);
	*next_ms = min(*next_ms, c->due_ms);
	return question;
}
