/* SPDX-License-Identifier: Apache-2.0 */
/* The judgement of fitness.h, and what this master knows about itself, for all threads of a process. */
#ifndef API_SERVER_FITNESS_FITNESS_TABLE_H
#define API_SERVER_FITNESS_FITNESS_TABLE_H

#include "api/server/fitness/fitness.h"
#include "proto/out/tripod/agent.pb-c.h"

struct fitness_table;
struct fitness_table *fitness_table_new(void);
void fitness_table_free(struct fitness_table *t);
/* Calls changed(data), on any thread, after a change of fitness_table_own. Before other threads run. */
void fitness_table_watch(struct fitness_table *t, void (*changed)(void *data), void *data);

/* A trial of this master or of one of its agents. The next report passes it on. */
void fitness_table_add_trial(struct fitness_table *t, const struct fitness_trial *trial,
			     uint64_t now_ms);
void fitness_table_hint(struct fitness_table *t);
/* What the watchdog measures. */
void fitness_table_set_vitals(struct fitness_table *t, struct fitness_vitals vitals,
			      bool store_hangs);

/* Completes this master's report, in the arena. */
void fitness_table_report(struct fitness_table *t, struct arena *a, Tripod__V1__MasterLoad *load);
void fitness_table_receive(struct fitness_table *t, const Tripod__V1__MasterLoad *load,
			   uint64_t now_ms);

/* The successor is in the arena. */
struct fitness_plan fitness_table_step(struct fitness_table *t, struct arena *a,
				       const struct fitness_view *view);
enum fitness_state fitness_table_state(struct fitness_table *t, const char *master);
void fitness_table_verdicts(struct fitness_table *t, struct fitness_verdict ret[FITNESS_MASTERS]);

struct own_fitness {
	bool is_replaceable; /* See fitness_is_replaceable. */
	bool store_hangs;    /* Its thread stands still, so its status is out of date. */
};
struct own_fitness fitness_table_own(struct fitness_table *t);

#endif
