/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reports that a claim which requests more than the capacity of its volume has to wait for an
 * external driver (pkg/controller/volume/expand). A key is a claim.
 */
#include "api/machinery/metadata.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/local_path/local_path.h"
#include "ctrl/volume/replicated/replicated.h"

struct expander_memory {
	int64_t reported_bytes; /* Requested size of the last event. */
};

/* A flexVolume has no external driver. Its node expands it when the PersistentVolume has the new capacity. */
static bool enlarge_flex_volume(struct reconcile *rc, const struct value *claim, int64_t wanted)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "",
			  value_cstr(rc->arena, value_path(claim, "spec.volumeName")));
	const struct value *spec =
		row == NULL ? NULL : value_get(cache_read(rc->arena, row), "spec");

	if (value_get(spec, "flexVolume") == NULL ||
	    !value_is(value_path(spec, "claimRef.uid"), metadata_uid(rc->arena, claim)))
		return false;
	if (provisioner_bytes(value_path(spec, "capacity.storage")) < wanted)
		plan_patch(rc->plan, row, "", CLIENT_MERGE_PATCH,
			   arena_printf(rc->arena, "{\"spec\":{\"capacity\":{\"storage\":\"%s\"}}}",
					value_cstr(rc->arena,
						   value_path(claim,
							      "spec.resources.requests.storage"))));
	return true;
}

static struct err *volume_expander_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, rc->name);
	struct expander_memory *memory = reconcile_memory(rc, struct expander_memory);
	const struct value *claim = row == NULL ? NULL : cache_read(rc->arena, row);
	int64_t wanted = provisioner_bytes(value_path(claim, "spec.resources.requests.storage"));

	if (claim == NULL || !row->ready ||
	    wanted <= provisioner_bytes(value_path(claim, "status.capacity.storage")) ||
	    local_path_class_of(rc, claim) != NULL ||
	    replicated_made(provisioner_read(
		    rc, KIND_PERSISTENT_VOLUME, "",
		    value_cstr(rc->arena, value_path(claim, "spec.volumeName")))) ||
	    enlarge_flex_volume(rc, claim, wanted)) {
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
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_self },
		     { KIND_PERSISTENT_VOLUME, NULL },
		     { KIND_STORAGE_CLASS, NULL } },
	.reconcile = volume_expander_reconcile,
};
