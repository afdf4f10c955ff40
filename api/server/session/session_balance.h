/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how many agents a master sends to other masters that have fewer. Pure. */
#ifndef API_SERVER_SESSION_SESSION_BALANCE_H
#define API_SERVER_SESSION_SESSION_BALANCE_H

#include "base/mem.h"

#define SESSION_BALANCE_NAME_MAX 64
#define SESSION_BALANCE_MASTERS  7

/* What another master has reported. */
struct session_load {
	const char *master;
	uint32_t sessions;
	uint32_t masters; /* In the cluster. */
};

struct session_move {
	char master[SESSION_BALANCE_NAME_MAX];
	uint32_t count;    /* Agents still to send there, */
	uint64_t until_ms; /* until this time. */
};

/* Zeroed: no agent is to move. */
struct session_balance {
	struct session_move moves[SESSION_BALANCE_MASTERS];
};

/* Replaces what followed from the previous report of that master. `own`: the sessions of this one. */
void session_balance_note(struct session_balance *b, size_t own, const struct session_load *load,
			  uint64_t now_ms, uint32_t valid_ms);
/* The master to which the next agent is to move, borrowed until the next call; NULL: it stays. */
const char *session_balance_take(struct session_balance *b, uint64_t now_ms);

#endif
