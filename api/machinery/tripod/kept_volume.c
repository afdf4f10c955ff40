/* SPDX-License-Identifier: Apache-2.0 */
/* step: which volumes are kept, and which claim may have one back. */
#include "api/machinery/tripod/kept_volume.h"

#include <strings.h>

#include "api/machinery/quantity.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/machinery/tripod/volumes/default_class.h"

bool kept_volume_applies(const struct value *volume, const struct value *storage_class)
{
	scoped_arena a = { 0 };
	const char *choice =
		value_cstr(&a, metadata_annotation(storage_class, KEPT_VOLUME_CLASS_NOTE));

	if (strcasecmp(choice, "false") == 0 ||
	    !value_is(value_path(volume, "spec.persistentVolumeReclaimPolicy"), "Delete"))
		return false;
	return value_is(metadata_annotation(volume, "pv.kubernetes.io/provisioned-by"),
			LOCAL_PATH_PROVISIONED_BY) ||
	       value_is(value_path(volume, "spec.csi.driver"), REPLICATED_DRIVER);
}

static int64_t read_bytes(const struct value *object, const char *path)
{
	struct quantity q = { 0 };

	err_free(quantity_parse(value_bytes(value_path(object, path)), &q));
	return quantity_value(&q);
}

/* The API writes these times in UTC and with one length, so they compare as text. */
static struct bytes creation_time(const struct value *object)
{
	return value_bytes(value_path(object, "metadata.creationTimestamp"));
}

const char *kept_volume_obstacle(const struct value *kept, const struct value *claim,
				 const struct value *ns)
{
	const struct value *volume = value_path(kept, "spec.volume");
	const struct bytes uid = value_bytes(value_path(volume, "spec.claimRef.uid"));

	if (uid.len == 0)
		return NULL;
	if (!volume_claim_continues(claim, uid))
		return "the claim was not restored by 'tripod undo'";
	/* Another team may have the name of a deleted namespace by now. */
	if (creation_time(ns).len == 0 || bytes_cmp(creation_time(ns), creation_time(volume)) > 0)
		return "the namespace is newer than the volume";
	/* Quotas count what the claim asks for. */
	if (read_bytes(claim, "spec.resources.requests.storage") <
		    read_bytes(volume, "spec.capacity.storage") ||
	    !volume_class_suits(volume_class_name(volume), volume_class_name(claim)) ||
	    volume_claim_is_block(claim) != volume_claim_is_block(volume))
		return "the claim has another size, class or volumeMode than the volume";
	return NULL;
}
