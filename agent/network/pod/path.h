/* SPDX-License-Identifier: Apache-2.0 */
/*
 * podNetwork auto: whether packets for the pods of a neighbour, a node of the same subnet, need the tunnel. They do if the
 * network drops the addresses of pods, as clouds do. Pure.
 */
#ifndef AGENT_NETWORK_POD_PATH_H
#define AGENT_NETWORK_POD_PATH_H

#include "base/mem.h"

#define PATH_ROUND_MS 50

enum path_state {
	PATH_TESTING, /* The route is direct. */
	PATH_DIRECT,  /* An echo has shown that it works. */
	PATH_SWITCHING, /* The route leads through the tunnel, which the neighbour has not confirmed. */
	PATH_TUNNEL,
};

/* The last four are messages through the tunnel; their numbers are on the wire. */
enum path_event {
	PATH_NOTHING,
	PATH_DUE,
	PATH_ECHOED, /* The neighbour's kernel has answered an echo between addresses of pods. */
	PATH_ASK = 10,
	PATH_ANSWER = 11,
	PATH_SWITCH = 12,
	PATH_SWITCHED = 13,
};

/* Zeroed: a neighbour that has just become known. */
struct path {
	enum path_state state;
	unsigned rounds;  /* In this state. */
	unsigned answers; /* Through the tunnel, without an echo. */
	uint64_t due_ms;  /* Of the next PATH_DUE; UINT64_MAX = none. */
};

struct path_action {
	bool sends_echo;
	enum path_event message; /* PATH_NOTHING = none. */
};

/* `neighbours`: their number, by which repeated tests become rarer. */
struct path_action path_step(struct path *p, enum path_event event, size_t neighbours,
			     uint64_t now_ms);

static inline bool path_is_tunnel(const struct path *p)
{
	return p->state == PATH_SWITCHING || p->state == PATH_TUNNEL;
}

#endif
