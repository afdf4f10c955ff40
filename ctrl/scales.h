/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the scale subresource of an object by its kind, built-in, custom or aggregated. Pure. */
#ifndef CTRL_SCALES_H
#define CTRL_SCALES_H

#include "ctrl/core/controller.h"

struct scale_place {
	struct client_target target; /* In the namespace of the key. */
	bool is_served;              /* False if the kind has no scale subresource. */
	bool is_aggregated;          /* The group is that of an aggregated API. */
};
enum scale_search {
	SCALE_FOUND,
	SCALE_NO_KIND,
	SCALE_UNDISCOVERED, /* Call scale_plan_get, and search again in the rerun. */
};
/*
 * Finds a kind by group, in a served version whatever version is requested. The controller must watch
 * KIND_CUSTOM_RESOURCE_DEFINITION and KIND_API_SERVICE.
 */
enum scale_search scale_find(struct reconcile *rc, const char *api_version, const char *kind,
			     const char *name, struct scale_place *ret);
/*
 * Plans the read of the scale with this tag, as far as its place is known, and for an aggregated API also
 * the discovery that scale_find needs in the rerun.
 */
void scale_plan_get(struct reconcile *rc, const struct scale_place *place, const char *tag);
/* scale: as read, with the new number of replicas. */
struct plan_op *scale_plan_update(struct reconcile *rc, const struct scale_place *place,
				  struct value *scale);
/* "apps" for "apps/v1", "" for "v1". In the arena. */
const char *scale_group(struct arena *a, const char *api_version);

#endif
