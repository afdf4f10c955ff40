/* SPDX-License-Identifier: Apache-2.0 */
/* The facts of an examination, as the judgement of a claim's risk needs them. Pure. */
#ifndef HEALTH_STORAGE_VOLUME_FACTS_H
#define HEALTH_STORAGE_VOLUME_FACTS_H

#include "api/machinery/tripod/volumes/volume_risk.h"

/* [fields: unchecked] */
static inline struct volume_index health_index_volumes(struct arena *a, const struct value *facts)
{
	const struct value *objects = value_get(facts, "objects");
	const struct volume_lists lists = { value_get(objects, "persistentvolumes"),
					    value_get(objects, "replicatedvolumes"),
					    value_get(objects, "storageclasses"),
					    value_get(objects, "nodes") };

	return volume_index_make(a, lists, value_integer(value_get(facts, "nowMs")) / 1000);
}

#endif
