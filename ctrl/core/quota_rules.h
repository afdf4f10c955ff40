/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calculates how much of a ResourceQuota objects use. The API server implements it for admission
 * and passes it to the quota controller through this table. Pure; any thread.
 */
#ifndef CTRL_CORE_QUOTA_RULES_H
#define CTRL_CORE_QUOTA_RULES_H

#include "api/machinery/value.h"

struct quota_rules {
	/* Can objects of this resource use this entry of a quota? */
	bool (*concerns)(struct bytes name, const char *group, const char *resource);
	/* Starts the calculation for a quota with this spec. Memory is in the arena. */
	void *(*begin)(struct arena *a, const struct value *spec, int64_t now_s);
	/* Adds an object of the quota's namespace, if the quota's scopes select it. Keeps no
	 * pointer into it. */
	void (*add)(void *count, const char *group, const char *resource,
		    const struct value *object);
	/* Returns status.used: the amount for each name in spec.hard. */
	struct value (*end)(void *count);
	/* False: all objects of this resource use the same, so only their number matters. */
	bool (*reads_objects)(const char *group, const char *resource);
	/* `add` for a ResourceClaim, with the extendedResourceName of each class, and its Pod or NULL. */
	void (*add_claim)(void *count, const struct value *claim, const struct value *names,
			  const struct value *pod);
};

#endif
