/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: reports that a claim which requests more than the capacity of its volume has to wait for an
 * external driver (pkg/controller/volume/expand). A key is a claim.
 */
#include "ctrl/controllers.h"
#include "ctrl/volume/local_path.h"

struct expander_memory {
	int64_t reported_bytes; /* Requested size of the last event. */
};

static struct err *volume_expander_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, rc->name);
	struct expander_memory *memory = reconcile_memory(rc, struct expander_memory);
	const struct value *claim = row == NULL ? NULL : cache_read(rc->arena, row);
	int64_t wanted = local_path_bytes(value_path(claim, "spec.resources.requests.storage"));

	if (claim == NULL || !row->ready ||
	    wanted <= local_path_bytes(value_path(claim, "status.capacity.storage")) ||
	    local_path_class_of(rc, claim) != NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	if (memory->reported_bytes == wanted)
		return NULL;
	memory->reported_bytes = wanted;
	plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_PERSISTENT_VOLUME_CLAIM),
		   EVENT_NORMAL, "ExternalExpanding",
		   "waiting for an external controller to expand this PVC");
	return NULL;
}

const struct controller volume_expander_controller = {
	.name = "volume_expand",
	.account = "expand-controller",
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_self }, { KIND_STORAGE_CLASS, NULL } },
	.reconcile = volume_expander_reconcile,
};
