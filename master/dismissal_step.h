/* SPDX-License-Identifier: Apache-2.0 */
/* Which clients a master sends away, so that they turn to another. Pure; times are monotonic. */
#ifndef MASTER_DISMISSAL_STEP_H
#define MASTER_DISMISSAL_STEP_H

#include "api/server/fitness/fitness_table.h"

struct dismissal_facts {
	bool has_other_masters;
	bool is_ready; /* As in struct store_status. */
	bool holds_virtual_ip;
	struct own_fitness own;
	uint64_t now_ms;
};

/* A fact that counts only after some time, since an election or a short stall must cost no connection. */
struct lasting_fact {
	enum { FACT_FALSE, FACT_NEW, FACT_LASTING } state;
	uint64_t since_ms;
};

/* Zeroed at first. */
struct dismissal_state {
	struct lasting_fact lacks_virtual_ip, is_useless, hangs;
	bool was_replaceable;
};

struct dismissal_plan {
	bool refuses_virtual_ip, refuses_streams; /* Until the next step. */
	bool ends_virtual_ip, ends_streams, ends_all;
	uint64_t again_ms; /* A step is due after this time, also if no fact changes; 0 = none. */
};

struct dismissal_plan dismissal_step(struct dismissal_state *s, const struct dismissal_facts *f);

#endif
