/* SPDX-License-Identifier: Apache-2.0 */
/* step: see local_volume.h. */
#include "api/machinery/tripod/local_volume.h"

#include "api/machinery/tripod/loss.h"

/* Drivers have their own labels for the name of a node, so any key counts. */
static bool requires_node(const struct value *requirements, const char *node)
{
	VALUE_FOR(r, requirements) {
		const struct value *values = value_get(r, "values");

		if (value_is(value_get(r, "operator"), "In") && value_item_count(values) == 1 &&
		    value_is(value_item(values, 0), node))
			return true;
	}
	return false;
}

const char *local_volume_find_loss(struct arena *a, const char *node, const struct value *volume)
{
	const struct value *terms =
		value_path(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
	const struct value *claim = value_path(volume, "spec.claimRef");
	struct loss loss = { LOSS_OF_DATA, LOSS_IMPLIED };

	if (claim == NULL || value_item_count(terms) == 0)
		return NULL;
	VALUE_FOR(term, terms) {
		if (!requires_node(value_get(term, "matchExpressions"), node) &&
		    !requires_node(value_get(term, "matchFields"), node))
			loss.other_copies++;
	}
	if (value_is(value_path(volume, "status.phase"), "Released") &&
	    value_is(value_path(volume, "spec.persistentVolumeReclaimPolicy"), "Delete"))
		loss.content = LOSS_OF_DELETED_DATA;
	if (loss_judge(&loss) == LOSS_ALLOWED)
		return NULL;
	return arena_printf(a, "%s/%s", value_cstr(a, value_get(claim, "namespace")),
			    value_cstr(a, value_get(claim, "name")));
}
