/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: publishes the free space of a node for each class of the built-in provisioners, as
 * CSIStorageCapacity objects, which the scheduler reads. A key is a node.
 */
#include <stdlib.h>

#include "api/machinery/tripod/replicated.h"
#include "base/stable_hash.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/local_path/local_path.h"

#define SYSTEM "kube-system"

/* Names have at most 253 characters, those of nodes and classes together may have more. */
static const char *capacity_name(struct reconcile *rc, const char *storage_class)
{
	const uint64_t hash = stable_hash(BYTES_STR(rc->name));

	return arena_printf(rc->arena, "%.120s-%.100s-%08x", storage_class, rc->name,
			    (unsigned)(hash ^ hash >> 32));
}

static struct value make_capacity(struct reconcile *rc, const struct cache_row *node,
				  const char *storage_class, const char *bytes)
{
	static const char label[] = "kubernetes.io/hostname";
	struct arena *a = rc->arena;
	struct value v = value_object(), *meta = value_need_object(a, &v, "metadata"), *owner;

	value_set_str(a, meta, "name", capacity_name(rc, storage_class));
	value_set_str(a, meta, "namespace", SYSTEM);
	owner = value_append(a, value_need_list(a, meta, "ownerReferences"), value_object());
	value_set_str(a, owner, "apiVersion", "v1");
	value_set_str(a, owner, "kind", "Node");
	value_set_str(a, owner, "name", node->name);
	value_set_str(a, owner, "uid", node->uid);
	value_set_str(a, &v, "storageClassName", storage_class);
	value_set(a, value_need_object(a, value_need_object(a, &v, "nodeTopology"), "matchLabels"),
		  label, value_text(cache_label(node, label)));
	value_set_str(a, &v, "capacity", bytes);
	return v;
}

static void put_capacity(struct reconcile *rc, const struct cache_row *node,
			 const struct cache_row *storage_class, const char *bytes)
{
	struct value wanted = make_capacity(rc, node, storage_class->name, bytes);
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_STORAGE_CAPACITY), SYSTEM,
						metadata_name(rc->arena, &wanted));
	struct value *stored = row == NULL ? NULL : cache_read(rc->arena, row);

	if (stored == NULL) {
		plan_create(rc->plan, kind_resource(KIND_STORAGE_CAPACITY),
			    kind_message(KIND_STORAGE_CAPACITY), &wanted);
	} else if (provisioner_bytes(value_get(stored, "capacity")) != strtoll(bytes, NULL, 10)) {
		value_set_str(rc->arena, stored, "capacity", bytes);
		plan_update(rc->plan, kind_resource(KIND_STORAGE_CAPACITY),
			    kind_message(KIND_STORAGE_CAPACITY), stored);
	}
}

/* The annotation of the node that applies to this class, which may be NULL; NULL = none. */
static const struct value *find_free_bytes(const struct value *node,
					   const struct value *storage_class)
{
	if (local_path_serves(storage_class))
		return volume_note(node, LOCAL_PATH_FREE_NOTE);
	return value_is(value_get(storage_class, "provisioner"), REPLICATED_DRIVER)
		       ? volume_note(node, REPLICATED_FREE_NOTE)
		       : NULL;
}

/* For classes that the node no longer serves. Objects of CSI drivers have labels. */
static void drop_capacities(struct reconcile *rc, const struct cache_row *row,
			    const struct value *node)
{
	struct cache_cursor at;

	for (const struct cache_row *c =
		     cache_owned(reconcile_kind(rc, KIND_STORAGE_CAPACITY), row->uid, &at);
	     c != NULL; c = cache_next(&at)) {
		const struct value *capacity = cache_read(rc->arena, c);
		const char *name = value_get_cstr(rc->arena, capacity, "storageClassName");

		if (value_empty(metadata_labels(capacity)) &&
		    find_free_bytes(node, provisioner_read(rc, KIND_STORAGE_CLASS, "", name)) ==
			    NULL)
			plan_delete(rc->plan, c, NULL);
	}
}

static struct err *storage_capacity_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	const struct value *node;
	struct cache_cursor at;

	if (row == NULL)
		return NULL;
	node = cache_read(rc->arena, row);
	drop_capacities(rc, row, node);
	for (const struct cache_row *c = cache_first(reconcile_kind(rc, KIND_STORAGE_CLASS), &at);
	     c != NULL; c = cache_next(&at)) {
		const struct value *free_bytes = find_free_bytes(node, cache_read(rc->arena, c));

		if (free_bytes != NULL)
			put_capacity(rc, row, c, value_cstr(rc->arena, free_bytes));
	}
	return NULL;
}

static void enqueue_nodes(struct enqueue *e, const struct cache_row *old,
			  const struct cache_row *row)
{
	struct cache_cursor at;

	(void)old;
	if (row == NULL || e->all)
		return;
	for (const struct cache_row *n = cache_first(e->kinds[KIND_NODE], &at); n != NULL;
	     n = cache_next(&at))
		enqueue_key(e, "", n->name);
}

const struct controller storage_capacity_controller = {
	.name = "local-path-provisioner",
	.account = "local-path-provisioner",
	.watches = { { KIND_NODE, enqueue_self },
		     { KIND_STORAGE_CLASS, enqueue_nodes },
		     { KIND_STORAGE_CAPACITY, NULL } },
	.reconcile = storage_capacity_reconcile,
};
