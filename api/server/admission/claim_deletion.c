/* SPDX-License-Identifier: Apache-2.0 */
/* step: tells whoever deletes a claim that a node with its data is short of space. */
#include "api/server/admission/claim_deletion.h"

#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/kept_volume.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"

static struct err *warn_of_nodes(struct admission *ad, const struct value *names, const char *class)
{
	struct arena *a = ad->r->a;

	for (char *rest = value_cstr(a, names); rest != NULL && rest[0] != '\0';) {
		const char *name = strsep(&rest, ",");
		struct value meta;

		TRY(admission_lookup_metadata(ad, &meta, KEYS_NODES "%s", name));
		if (strstr(value_cstr(a, value_get(value_get(&meta, "annotations"),
						   KEPT_LOW_SPACE_NOTE)),
			   class) != NULL)
			request_warn(ad->r,
				     "node %s is low on disk space, so the data of this claim may "
				     "be erased early",
				     name);
	}
	return NULL;
}

static struct err *warn_of_volume(struct admission *ad, const char *name)
{
	struct value volume;

	TRY(admission_lookup(ad, &volume, KEYS_VOLUMES "%s", name));
	if (!kept_volume_applies(&volume, NULL))
		return NULL;
	TRY(warn_of_nodes(ad, metadata_annotation(&volume, LOCAL_PATH_NODE_NOTE),
			  LOCAL_PATH_CLASS));
	return warn_of_nodes(ad, metadata_annotation(&volume, REPLICATED_NODES_NOTE),
			     REPLICATED_CLASS);
}

struct err *claim_deletion_warn(struct admission *ad)
{
	const struct value *claim = &ad->r->old;

	/* An object that cannot be read must not prevent the deletion. */
	if (admission_is(ad, OPERATION_DELETE, "", "persistentvolumeclaims") &&
	    value_is(value_path(claim, "status.phase"), "Bound"))
		err_free(warn_of_volume(
			ad, value_cstr(ad->r->a, value_path(claim, "spec.volumeName"))));
	return NULL;
}
