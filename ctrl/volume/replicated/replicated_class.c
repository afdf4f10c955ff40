/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates the CSIDriver and the StorageClass of replicated volumes when the first node can use
 * them.
 *
 * The CSIDriver is restored if it is deleted. The class is created only together with it, so that a
 * user can delete or replace the class.
 */
#include "ctrl/controllers.h"
#include "ctrl/volume/replicated/replicated.h"

static struct err *replicated_class_reconcile(struct reconcile *rc)
{
	struct arena *a = rc->arena;
	struct value storage_class, driver = value_object(), *spec;

	if (cache_get(reconcile_kind(rc, KIND_CSI_DRIVER), "", REPLICATED_DRIVER) != NULL)
		return NULL;
	storage_class = provisioner_make_class(a, REPLICATED_CLASS, REPLICATED_DRIVER);
	plan_create(rc->plan, kind_resource(KIND_STORAGE_CLASS), kind_message(KIND_STORAGE_CLASS),
		    &storage_class)
		->tolerate = ERR_ALREADY_EXISTS;
	value_set_str(a, value_need_object(a, &driver, "metadata"), "name", REPLICATED_DRIVER);
	spec = value_need_object(a, &driver, "spec");
	value_set(a, spec, "attachRequired", value_bool(false));
	value_set(a, spec, "storageCapacity", value_bool(true));
	value_set_str(a, spec, "fsGroupPolicy", "File");
	plan_create(rc->plan, kind_resource(KIND_CSI_DRIVER), kind_message(KIND_CSI_DRIVER),
		    &driver)
		->tolerate = ERR_ALREADY_EXISTS;
	return NULL;
}

static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (row != NULL && cache_has_label(row, REPLICATED_NODE_LABEL, NULL) &&
	    (old == NULL || !cache_has_label(old, REPLICATED_NODE_LABEL, NULL)))
		enqueue_key(e, "", REPLICATED_DRIVER);
}

static void enqueue_of_driver(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	if (row == NULL && strcmp(old->name, REPLICATED_DRIVER) == 0)
		enqueue_key(e, "", REPLICATED_DRIVER);
}

const struct controller replicated_class_controller = {
	.name = REPLICATED_CONTROLLER,
	.account = REPLICATED_CONTROLLER,
	.watches = { { KIND_NODE, enqueue_of_node },
		     { KIND_CSI_DRIVER, enqueue_of_driver },
		     { KIND_STORAGE_CLASS, NULL } },
	.backoff_ms_max = 10000,
	.reconcile = replicated_class_reconcile,
};
