/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a judgement has left out, and which findings a short list keeps. Pure.
 *
 * The keys of the fact `unjudged` are "NAMESPACE", whose objects the judges do not get, or
 * "RESOURCE NAMESPACE/NAME", which they skip but can look up. Each value has a `cause`.
 */
#ifndef HEALTH_PROCESS_COVERAGE_H
#define HEALTH_PROCESS_COVERAGE_H

#include "health/finding.h"

static inline bool unjudged_has_namespace(const struct value *unjudged, struct bytes ns)
{
	return ns.len > 0 && value_get_key(unjudged, ns) != NULL;
}
struct finding unjudged_describe(struct arena *a, const struct member *m);

/* The places about which the findings say nothing, for coverage_lacks. */
struct value coverage_list_gaps(struct arena *a, const struct findings *found);
bool coverage_lacks(const struct value *gaps, struct bytes instance);
/* Adds the earlier findings about those places, and borrows their texts. */
void coverage_keep_findings(struct arena *a, const struct findings *earlier,
			    struct findings *found);

/* Each check has `most` places, and as many again for the first finding of each namespace. */
struct finding_places {
	size_t most;
	size_t taken[CHECKS];
	struct value namespaces;
};
bool finding_take_place(struct arena *a, struct finding_places *p, const struct finding *f);

#endif
