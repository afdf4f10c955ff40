/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether this node's link drops large packets, judged by the echoes of other nodes. It does if small
 * echoes come back from some node, and large ones from none. Pure; one thread.
 */
#ifndef EDGE_ANNOUNCE_MTU_CHECK_H
#define EDGE_ANNOUNCE_MTU_CHECK_H

#include "base/mem.h"

/* Zeroed at first. */
struct mtu_check {
	enum { MTU_UNUSED, MTU_CHECKING, MTU_COMPARING } state;
	unsigned misses; /* Rounds since the last large echo, including the open one. */
	bool has_small_echo;
	uint64_t due_ms;
};

enum mtu_question {
	MTU_ASK_NOBODY,
	MTU_ASK_ONE, /* For a large echo. */
	MTU_ASK_ALL, /* For a large and a small one. */
};

void mtu_check_add_echo(struct mtu_check *c, bool is_large);
/* Also true from a new need until the first echo. */
bool mtu_check_has_hole(const struct mtu_check *c);
/* Nothing is asked unless the verdict is needed. Lowers *next_ms to the time of the next call. */
enum mtu_question mtu_check_step(struct mtu_check *c, bool is_needed, uint64_t now_ms,
				 uint64_t *next_ms);

#endif
