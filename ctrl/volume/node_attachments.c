/* SPDX-License-Identifier: Apache-2.0 */
/* step: shows the attached volumes of a node in its status.volumesAttached. A key is a node. */
#include "api/machinery/codec/json.h"
#include "api/machinery/csi_attachment.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/attachments.h"
#include "proto/out/k8s_numbers.h"

static void add_name(struct arena *a, struct value *list, const char *name)
{
	struct value *v = value_append(a, list, value_object());

	value_set_str(a, v, "name", name);
	value_set_str(a, v, "devicePath", "");
}

/* The node attaches these itself, and those of pods have no VolumeAttachment. */
static void add_flex_volumes(struct arena *a, struct value *list, const struct value *node)
{
	struct attachable v;

	VALUE_FOR(item, value_path(node, "status.volumesInUse"))
		if (attachable_parse(a, value_cstr(a, item), &v) &&
		    strcmp(v.driver, FLEX_ATTACHER) == 0)
			add_name(a, list, v.handle);
}

static void add_attached(struct reconcile *rc, struct value *list, const struct cache_row *row)
{
	const struct value *attachment = cache_read(rc->arena, row);
	const struct cache_row *volume = cache_get(
		reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "",
		value_cstr(rc->arena, value_path(attachment, "spec.source.persistentVolumeName")));
	struct attachable of;

	if (volume == NULL)
		return;
	of = attachable_read(rc->arena, volume->name,
			     value_get(cache_read(rc->arena, volume), "spec"));
	if (of.driver[0] == '\0' || strcmp(of.driver, FLEX_ATTACHER) == 0 ||
	    (!of.is_disk && !value_true(value_path(attachment, "status.attached"))))
		return;
	add_name(rc->arena, list, attachable_name(rc->arena, &of));
}

static bool same_names(const struct value *a, const struct value *b)
{
	if (value_count(a) != value_count(b))
		return false;
	VALUE_FOR(item, a) {
		bool found = false;

		for (size_t k = 0; k < value_count(b) && !found; k++)
			found = bytes_eq(value_get_bytes(item, "name"),
					 value_get_bytes(value_at(b, k), "name"));
		if (!found)
			return false;
	}
	return true;
}

static struct err *node_attachments_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	struct value list = value_list(), patch = value_object();
	const struct value *node;
	struct cache_cursor at;

	if (row == NULL)
		return NULL;
	for (const struct cache_row *r =
		     cache_first(reconcile_kind(rc, KIND_VOLUME_ATTACHMENT), &at);
	     r != NULL; r = cache_next(&at))
		if (bytes_eq_str(attachment_node(r), rc->name))
			add_attached(rc, &list, r);
	node = cache_read(rc->arena, row);
	add_flex_volumes(rc->arena, &list, node);
	if (same_names(&list, value_path(node, "status.volumesAttached")))
		return NULL;
	value_set(rc->arena, value_need_object(rc->arena, &patch, "status"), "volumesAttached",
		  list);
	plan_patch(rc->plan, row, "status", CLIENT_MERGE_PATCH, arena_json_text(rc->arena, &patch))
		->tolerate = ERR_NOT_FOUND;
	return NULL;
}

static void enqueue_node_of(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	struct bytes name = attachment_node(row != NULL ? row : old);
	scoped_free char *node = mem_text(name);

	enqueue_key(e, "", node);
}

static void enqueue_with_volumes(struct enqueue *e, const struct cache_row *old,
				 const struct cache_row *row)
{
	struct bytes status = row != NULL
				      ? wire_payload(cache_message(row), NUMBER_OF(Node, status))
				      : BYTES_STR("");

	if (wire_payload(status, NUMBER_OF(NodeStatus, volumesInUse)).len > 0 ||
	    wire_payload(status, NUMBER_OF(NodeStatus, volumesAttached)).len > 0)
		enqueue_self(e, old, row);
}

const struct controller node_attachments_controller = {
	.name = "attachdetach-controller",
	.account = "attachdetach-controller",
	.watches = { { KIND_VOLUME_ATTACHMENT, enqueue_node_of },
		     { KIND_NODE, enqueue_with_volumes },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.reconcile = node_attachments_reconcile,
};
