/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the StorageClass replicated-or-local.
 *
 *   the class replicated exists -> the class is created -> local-path loses the mark of the default
 *     -> an annotation of kube-system ends this for good, so that a user can delete or change the class
 *
 * It takes the annotations of local-path, which govern backups and kept volumes. It takes the mark only if
 * no other class has one. A cluster whose local-path has settings of its own stays as it is.
 */
#include "api/machinery/tripod/volumes/default_class.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/replicated/replicated.h"

#define SYSTEM "kube-system"

static bool is_as_created(const struct value *local)
{
	return local_path_serves(local) && value_is(value_get(local, "reclaimPolicy"), "Delete") &&
	       value_is(value_get(local, "volumeBindingMode"), "WaitForFirstConsumer") &&
	       value_empty(value_get(local, "allowedTopologies")) &&
	       volume_note(local, "defaultVolumeType") == NULL;
}

static bool has_other_default(struct reconcile *rc)
{
	struct cache_cursor at;

	for (const struct cache_row *c = cache_first(reconcile_kind(rc, KIND_STORAGE_CLASS), &at);
	     c != NULL; c = cache_next(&at))
		if (strcmp(c->name, LOCAL_PATH_CLASS) != 0 &&
		    volume_class_is_default(cache_read(rc->arena, c)))
			return true;
	return false;
}

static void create_class(struct reconcile *rc, const struct value *local)
{
	struct arena *a = rc->arena;
	struct value made = provisioner_make_class(a, DEFAULT_CLASS, LOCAL_PATH_PROVISIONER);
	struct value *notes = value_need_object(a, value_get(&made, "metadata"), "annotations");
	const struct value *earlier = metadata_annotations(local);

	for (size_t i = 0; i < value_member_count(earlier); i++) {
		const struct member *m = value_member_at(earlier, i);

		if (bytes_has_prefix(member_key(m), BYTES_STR("tripod.io/")))
			value_set_key(a, notes, member_key(m), m->value);
	}
	if (value_is(volume_note(local, VOLUME_DEFAULT_CLASS_NOTE), "true") &&
	    !has_other_default(rc))
		value_set_str(a, notes, VOLUME_DEFAULT_CLASS_NOTE, "true");
	plan_create(rc->plan, kind_resource(KIND_STORAGE_CLASS), kind_message(KIND_STORAGE_CLASS),
		    &made);
}

static struct err *default_class_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NAMESPACE), "", SYSTEM);
	const struct value *ns = provisioner_read(rc, KIND_NAMESPACE, "", SYSTEM),
			   *replicated =
				   provisioner_read(rc, KIND_STORAGE_CLASS, "", REPLICATED_CLASS),
			   *made = provisioner_read(rc, KIND_STORAGE_CLASS, "", DEFAULT_CLASS);
	struct value *local = provisioner_read(rc, KIND_STORAGE_CLASS, "", LOCAL_PATH_CLASS);

	if (ns == NULL || volume_note(ns, DEFAULT_CLASS_CREATED_NOTE) != NULL ||
	    !value_is(value_get(replicated, "provisioner"), REPLICATED_DRIVER))
		return NULL;
	if (made == NULL) {
		if (is_as_created(local))
			create_class(rc, local);
		return NULL;
	}
	if (default_class_is(made) && volume_class_is_default(made) && local_path_serves(local) &&
	    value_is(volume_note(local, VOLUME_DEFAULT_CLASS_NOTE), "true")) {
		value_set_str(rc->arena, metadata_annotations(local), VOLUME_DEFAULT_CLASS_NOTE,
			      "false");
		plan_update(rc->plan, kind_resource(KIND_STORAGE_CLASS),
			    kind_message(KIND_STORAGE_CLASS), local);
	}
	plan_patch(rc->plan, row, "", CLIENT_MERGE_PATCH,
		   "{\"metadata\":{\"annotations\":{\"" DEFAULT_CLASS_CREATED_NOTE
		   "\":\"created\"}}}");
	return NULL;
}

static void enqueue_of_class(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	enqueue_key(e, "", DEFAULT_CLASS);
}

const struct controller default_class_controller = {
	.name = "local-path-provisioner",
	.account = "local-path-provisioner",
	.watches = { { KIND_STORAGE_CLASS, enqueue_of_class }, { KIND_NAMESPACE, NULL } },
	.backoff_ms_max = 10000,
	.reconcile = default_class_reconcile,
};
