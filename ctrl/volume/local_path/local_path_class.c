/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the StorageClass local-path.
 *
 * The class is created once, in a cluster that has neither a default class nor one of this name. An
 * annotation of the namespace kube-system remembers that, so that a user can delete or change it.
 * It is the default unless the cluster has PersistentVolumes already, to which claims without a
 * class are bound.
 */
#include "api/machinery/metadata.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/local_path/local_path.h"

#define SYSTEM "kube-system"

static bool needs_class(struct reconcile *rc)
{
	const struct cache_kind *classes = reconcile_kind(rc, KIND_STORAGE_CLASS);
	struct cache_cursor at;

	for (const struct cache_row *c = cache_first(classes, &at); c != NULL; c = cache_next(&at))
		if (strcmp(c->name, LOCAL_PATH_CLASS) == 0 ||
		    volume_class_is_default(cache_read(rc->arena, c)))
			return false;
	return true;
}

static void create_class(struct reconcile *rc)
{
	struct arena *a = rc->arena;
	struct value storage_class =
			     provisioner_make_class(a, LOCAL_PATH_CLASS, LOCAL_PATH_PROVISIONER),
		     *meta = value_need_object(a, &storage_class, "metadata");
	struct value *notes = value_need_object(a, meta, "annotations");
	struct cache_cursor at;
	bool has_volumes = cache_first(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), &at) != NULL;

	value_set_str(a, notes, VOLUME_DEFAULT_CLASS_NOTE, has_volumes ? "false" : "true");
	value_set_str(a, notes, LOCAL_PATH_CLASS_NOTE, LOCAL_PATH_CLASS_VALUE);
	plan_create(rc->plan, kind_resource(KIND_STORAGE_CLASS), kind_message(KIND_STORAGE_CLASS),
		    &storage_class)
		->tolerate = ERR_ALREADY_EXISTS;
}

static struct err *local_path_class_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NAMESPACE), "", SYSTEM);
	const struct value *ns = row == NULL ? NULL : cache_read(rc->arena, row);
	bool creates;

	if (ns == NULL || volume_note(ns, LOCAL_PATH_CREATED_NOTE) != NULL)
		return NULL;
	creates = needs_class(rc);
	if (creates)
		create_class(rc);
	plan_patch(rc->plan, row, "", CLIENT_MERGE_PATCH,
		   creates ? "{\"metadata\":{\"annotations\":{\"" LOCAL_PATH_CREATED_NOTE
			     "\":\"created\"}}}"
			   : "{\"metadata\":{\"annotations\":{\"" LOCAL_PATH_CREATED_NOTE
			     "\":\"not needed\"}}}");
	return NULL;
}

static void enqueue_system(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	(void)old;
	if (row != NULL && strcmp(row->name, SYSTEM) == 0)
		enqueue_key(e, "", SYSTEM);
}

const struct controller local_path_class_controller = {
	.name = "local-path-provisioner",
	.account = "local-path-provisioner",
	.watches = { { KIND_NAMESPACE, enqueue_system },
		     { KIND_STORAGE_CLASS, NULL },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.reconcile = local_path_class_reconcile,
};
