/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses between the direct route to a neighbour's pods and the tunnel.
 *
 *   DIRECT <--- echo ---- TESTING --- answers, but no echo ---> SWITCHING --- SWITCHED ---> TUNNEL
 *          --- due ----->                                                  any --- SWITCH --^
 *
 * Each round of a test sends an echo by the direct route, and ASK through the tunnel. The route changes only on proof that
 * the tunnel works in both directions. So it stays direct to a dead node, to one with host-gw, and behind a firewall that
 * closes the tunnel's port.
 *
 * Both nodes change together, since a strict rp_filter drops packets that arrive by another way than its node would
 * answer. There is no way back: only giving up a route that works could show whether the other one does.
 */
#include "agent/network/pod/path.h"

#include "base/backoff.h"

/* With a loss of 30 % in each direction, so many answers come before the first echo in 2 of 10,000 tests. */
#define ANSWERS_NEEDED 8
#define QUICK_ROUNDS   20
#define PAUSE_MAX_MS   60000
#define RETEST_MS      30000 /* Between tests of any two neighbours whose routes have worked. */

static void enter_state(struct path *p, enum path_state state, uint64_t due_ms)
{
	*p = (struct path){ .state = state, .due_ms = due_ms };
}

static struct path_action begin_round(struct path *p, uint64_t now_ms)
{
	if (p->state == PATH_TUNNEL)
		return (struct path_action){ 0 };
	if (p->state == PATH_DIRECT)
		enter_state(p, PATH_TESTING, now_ms);
	p->rounds++;
	p->due_ms =
		now_ms + (p->rounds <= QUICK_ROUNDS ? PATH_ROUND_MS
						    : backoff_after(p->rounds - QUICK_ROUNDS,
								    PATH_ROUND_MS, PAUSE_MAX_MS));
	return p->state == PATH_TESTING ? (struct path_action){ true, PATH_ASK }
					: (struct path_action){ false, PATH_SWITCH };
}

static struct path_action count_answer(struct path *p, uint64_t now_ms)
{
	if (p->state != PATH_TESTING)
		return (struct path_action){ 0 };
	if (++p->answers < ANSWERS_NEEDED) {
		p->rounds = 0;
		p->due_ms = min(p->due_ms, now_ms + PATH_ROUND_MS);
		return (struct path_action){ 0 };
	}
	enter_state(p, PATH_SWITCHING, now_ms);
	return begin_round(p, now_ms);
}

struct path_action path_step(struct path *p, enum path_event event, size_t neighbours,
			     uint64_t now_ms)
{
	switch (event) {
	case PATH_DUE:
		return begin_round(p, now_ms);
	case PATH_ECHOED:
		if (p->state == PATH_TESTING)
			enter_state(p, PATH_DIRECT, now_ms + RETEST_MS * (uint64_t)neighbours);
		break;
	case PATH_ASK: /* A neighbour that has rebooted need not find out again. */
		return (struct path_action){ .message = path_is_tunnel(p) ? PATH_SWITCH
									  : PATH_ANSWER };
	case PATH_ANSWER:
		return count_answer(p, now_ms);
	case PATH_SWITCH:
		enter_state(p, PATH_TUNNEL, UINT64_MAX);
		return (struct path_action){ .message = PATH_SWITCHED };
	case PATH_SWITCHED:
		if (p->state == PATH_SWITCHING)
			enter_state(p, PATH_TUNNEL, UINT64_MAX);
		break;
	case PATH_NOTHING:
		break;
	}
	return (struct path_action){ 0 };
}
