/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a master knows about the machine of one node, and what it concludes (docs/internals/ctrl/failover.md). Pure.
 *
 *   UNPROVEN -> ANSWERING -> SUSPECT -> SILENT --> LOST      any sign of life: back to ANSWERING
 *                                   '-> AWAITED -'
 *
 * An UNPROVEN machine that is known to have answered earlier masters becomes SUSPECT directly.
 * Silence is counted in probes without an answer, not in time, so that a pause of this process counts for nothing.
 */
#ifndef MASTER_FAILOVER_LIVENESS_H
#define MASTER_FAILOVER_LIVENESS_H

#include "base/mem.h"

#define LIVENESS_TICK_MS 250
/* Probes in a row, one in each tick and each with a second for its answer: 1.25 s and 5.75 s. */
#define LIVENESS_SILENT_MISSES 2
#define LIVENESS_LOST_MISSES   20
/* After a power cut of all, machines boot at different speeds. 30 s, since later probes are rarer. */
#define LIVENESS_BOOT_MISSES 60

enum liveness_state {
	LIVENESS_UNPROVEN, /* Probes are not known to reach it, so its silence means nothing. */
	LIVENESS_ANSWERING,
	LIVENESS_SUSPECT, /* A probe has had no answer for a tick. Observers are asked. */
	LIVENESS_AWAITED, /* They have no answer either, but it may be booting, or many are missing. */
	LIVENESS_SILENT, /* They have no answer either, and nothing explains that. */
	LIVENESS_LOST,   /* For so long that it is no stutter of a link. */
};

/* Zeroed at first. Times are monotonic and above 0. */
struct liveness {
	enum liveness_state state;
	uint64_t probed_ms;  /* The last probe; 0 = one is due. */
	uint64_t waiting_ms; /* The first probe since the last sign of life; 0 = none. */
	uint64_t asked_ms;   /* When observers were last asked, */
	uint64_t
		agreed_ms; /* and when one last had no answer; 0 = none since the last sign of life. */
	uint32_t misses;  /* Own probes without an answer since then. */
	uint32_t refuted; /* Times that others had an answer, since this master had one. */
	/* It answered probes before this master started, and has given no sign of life since. */
	bool recalled;
};

/* Of all nodes, in one tick. */
struct liveness_view {
	uint64_t now_ms;
	bool leads;
	size_t nodes;
	size_t missing; /* Those for which liveness_is_missing is true, */
	size_t lost;    /* and of these, those that are LOST. */
};

struct liveness_actions {
	bool probe;
	bool ask_observers;
};

/* Draws conclusions, and says what to do now. may_probe: the limit of probes in this tick is not reached. */
struct liveness_actions liveness_tick(struct liveness *l, const struct liveness_view *view,
				      bool may_probe);
bool liveness_is_missing(const struct liveness *l);
/* Whether so many nodes are missing that the cause is probably not theirs. None is then declared lost. */
bool liveness_too_many_missing(const struct liveness_view *view);
/* The time in which each node that answers gets a probe. */
uint64_t liveness_interval_ms(size_t nodes);

/* Whether later masters may believe its silence. `stored` is what they would find now. */
bool liveness_is_proven(const struct liveness *l, bool stored);

/* The result of a probe of this master. */
void liveness_add_own(struct liveness *l, bool answered, uint64_t now_ms);
/* This master has no means to probe. A suspicion ends; a conclusion stays until a sign of life. */
void liveness_add_unknown(struct liveness *l);
/* That of an observer, or another sign of life. */
void liveness_add_observer(struct liveness *l, bool answered, uint64_t now_ms);
/* This master has become the leader, and finds what earlier ones concluded: ANSWERING for nothing. */
void liveness_adopt(struct liveness *l, enum liveness_state concluded);

#endif
