/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A master's full examination is that of `tripod doctor`. It is rare, so its findings are kept, and
 * joined with the current ones from memory. Pure.
 */
#ifndef MASTER_HEALTH_FULL_STEP_H
#define MASTER_HEALTH_FULL_STEP_H

#include "health/finding.h"

#define FULL_INTERVALS       3 /* It is repeated after so many intervals of the probes. */
#define FULL_KEPT_OF_A_CHECK 200

/* Starts zeroed. */
struct full_result {
	struct findings further;   /* Memory did not show them. */
	struct findings explained; /* Memory showed them too, but with less of their causes. */
	uint64_t digest;           /* Of JUDGEMENT_DIGEST. */
};
/* `quick`: the findings from memory when the examination began. All texts are copied. */
struct full_result full_compare(struct arena *a, const struct findings *quick,
				const struct findings *full);
/*
 * The current findings with those of the result, whose texts are borrowed. Each master sends the alerts
 * about itself, so only a dashboard wants those `of_other_masters`.
 */
struct findings full_join(struct arena *a, const struct findings *quick,
			  const struct full_result *result, bool of_other_masters);

/* While the digest stays, limits connections to Services to the namespaces in which some have failed. */
void full_spare_services(struct arena *a, const struct full_result *last, uint64_t digest,
			 struct value *facts);
/* Adds what another master's `status` says about that master and its agents. Borrows from it. */
void full_add_peer(struct arena *a, const struct value *other, struct value *status);

/* Adds sessions to a list of agents. A second one of a name becomes the `otherAddress` of the first. */
void full_add_sessions(struct arena *a, const struct value *sessions, struct value *agents);

#endif
